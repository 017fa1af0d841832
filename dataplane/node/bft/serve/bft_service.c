// Sets up the module that serves clients in the Byzantine mode. See bft_service.h.
#include "bft_service_internal.h"

static void *own_command(void *context, uint32_t length) {
    struct bft_service *service = context;
    return order_own_entry(service->order, RAFT_ENTRY_COMMAND, length);
}

// No node holds the feature level in this mode.
static struct wire_release release(const void *context) {
    return core_own_version();
}

static const struct wire_members *members(const void *context) {
    const struct bft_service *service = context;
    return replica_members(&service->core->replica);
}

// Every node sends its state to every other.
static bool knows_progress(const void *context) {
    return true;
}

// A node cannot tell a lost message from one that a faulty node has kept back.
static bool is_lossy(const void *context, const struct wire_members *table, uint32_t voter) {
    return false;
}

static void order_founding(void *context) {
    struct bft_service *service = context;
    bft_order_founding(service->io->bft);
}

static const struct service_hooks hooks = {
    .admit = bft_service_admit,
    .route = bft_service_route,
    .own_command = own_command,
    .order_founding = order_founding,
    .status_flags = WIRE_STATUS_BFT,
    .health = bft_service_health,
    .release = release,
    .members = members,
    .knows_progress = knows_progress,
    .progress = bft_service_progress,
    .is_silent = bft_service_is_silent,
    .is_lossy = is_lossy,
};

struct bft_service *bft_service_open(struct stage_consensus *stage,
                                     const struct bft_service_parts *parts, char error[256]) {
    struct bft_service *service = core_take(&stage->core, sizeof *service, error);
    if (service == NULL) return NULL;
    *service = (struct bft_service){.shared = stage->service,
                                    .core = &stage->core,
                                    .machine = stage->machine,
                                    .comms = stage->comms,
                                    .audit = stage->audit,
                                    .watches = stage->watches,
                                    .checkpoints = parts->checkpoints,
                                    .io = parts->io,
                                    .order = parts->order};
    service_set_hooks(stage->service, &hooks, service);
    return service;
}
