// Searches for the locks that are waited for longest: always if the node has a status port, and
// otherwise while a client asks for them. Each step is so small that requests do not notice it.
#include "serve_internal.h"

#define STEP_SLOTS 128u // about a microsecond
// A million locks then take four seconds.
#define STEP_PAUSE_NS   (500 * US_NS)
#define SEARCH_PAUSE_NS (250 * MS_NS)
#define LINGER_NS       (2 * SECOND_NS)

// A follower's time is that of its last entry. The leader writes four a second while leases exist.
static uint64_t cluster_time_ns(const struct service *service) {
    return replica_role(&service->core->replica) == WIRE_ROLE_LEADER
               ? replica_time(&service->core->replica, service->core->now_ns)
               : machine_time(service->machine);
}

static void end_search(struct service *service) {
    struct wait_search *search = &service->search;
    uint64_t now_ns = service->core->now_ns;
    bool wanted = service->core->options.monitored || now_ns < search->wanted_until_ns;
    search->last = search->found;
    if (!wanted) search->last.count = 0;
    search->found.count = search->slot = 0;
    search->due_ns = wanted ? now_ns + SEARCH_PAUSE_NS : UINT64_MAX;
}

void service_search_waits(struct service *service) {
    struct wait_search *search = &service->search;
    search->due_ns = service->core->now_ns + STEP_PAUSE_NS;
    if (search->slot == 0) search->time_ns = cluster_time_ns(service);
    if (service->core->restoring || !machine_find_waits(service->machine, search->time_ns,
                                                        &search->slot, STEP_SLOTS, &search->found))
        end_search(service);
}

const struct waited_locks *service_waits(const struct service *service) {
    return &service->search.last;
}

uint32_t service_write_waits(struct service *service, uint32_t stamp, void *value) {
    struct wait_search *search = &service->search;
    struct wire_waited_lock *list = value;
    search->wanted_until_ns = service->core->now_ns + LINGER_NS;
    if (search->due_ns == UINT64_MAX) search->due_ns = 0;
    if (service->core->restoring) return 0;
    for (uint32_t i = 0; i < search->last.count; i++) {
        list[i] = search->last.list[i];
        if (machine_may_read(service->machine, stamp, WIRE_SPACE_LOCK, list[i].name,
                             min_u32(list[i].name_length, WIRE_WAIT_NAME_BYTES)))
            continue;
        list[i].name_length = 0;
        memset(list[i].name, 0, sizeof list[i].name);
    }
    return (uint32_t)(search->last.count * sizeof *list);
}
