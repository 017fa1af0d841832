// Opening. See serve.h.
#include "serve_internal.h"

struct service *service_create(struct core *core, struct machine *machine, char error[256]) {
    struct service *service = core_take(core, sizeof *service, error);
    if (service == NULL) return NULL;
    service->core = core;
    service->machine = machine;
    service->waiters = node_memory_reserve(
        &core->memory, core->options.limits.claims * sizeof *service->waiters, true, error);
    service->lease_users = node_memory_reserve(
        &core->memory, core->options.limits.leases * sizeof *service->lease_users, false, error);
    machine_set_notice(machine, service_on_notice, service);
    machine_set_gateways(machine, service_is_gateway, service);
    return service->waiters != NULL && service->lease_users != NULL ? service : NULL;
}

void service_open(struct service *service, const struct service_parts *parts) {
    service->comms = parts->comms;
    service->audit = parts->audit;
    service->watches = parts->watches;
    service->snapshots = parts->snapshots;
    service->counters = parts->counters;
    service->search.due_ns = service->core->options.monitored ? 0 : UINT64_MAX;
}

void service_set_hooks(struct service *service, const struct service_hooks *hooks, void *context) {
    service->hooks = hooks;
    service->context = context;
}

void service_regions(const struct service *service, struct machine_slots slots,
                     struct machine_region regions[SERVICE_REGIONS]) {
    regions[0] = (struct machine_region){service->waiters, slots.claims * sizeof *service->waiters};
    regions[1] =
        (struct machine_region){service->lease_users, slots.leases * sizeof *service->lease_users};
}
