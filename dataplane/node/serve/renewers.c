// Where each session has last renewed a lease. A client's address and channel change while it holds
// a lock, and it renews its leases as soon as it notices that. Several clients can share a lease,
// so only the session tells which of them holds a grant.
//
// A lease that has a listener is here too, under its id, which no session has.
//
// This is a cache. A set has the sessions with the same hash, the newest first.
#include "serve_internal.h"

bool renewers_size_table(struct service *service, uint32_t sessions, char error[256]) {
    struct renewers *all = &service->renewers;
    struct node_memory *memory = &service->core->memory;
    uint32_t sets = 1 + 2 * sessions / RENEWERS_IN_SET;
    if (sets == all->count) return true;
    struct renewer_set *block = node_memory_reserve(memory, sets * sizeof *block, false, error);
    if (block == NULL) return false;
    const struct renewers old = *all;
    *all = (struct renewers){block, sets};
    for (uint32_t i = 0; i < old.count; i++)
        for (const struct service_renewer *one = old.sets[i].all + RENEWERS_IN_SET;
             one > old.sets[i].all;)
            if ((--one)->session != 0) renewers_note(service, one->session, one->endpoint);
    if (old.sets != NULL) node_memory_return(memory, old.sets);
    return true;
}

static struct service_renewer *set_of(const struct renewers *all, uint64_t session) {
    return all->sets[(uint64_t)(uint32_t)index_hash(session) * all->count >> 32].all;
}

void renewers_note(struct service *service, uint64_t session, uint64_t endpoint) {
    struct service_renewer *set = set_of(&service->renewers, session);
    uint32_t at = 0;
    while (at < RENEWERS_IN_SET - 1 && set[at].session != session) at++;
    for (; at > 0; at--) set[at] = set[at - 1];
    set[0] = (struct service_renewer){session, endpoint};
}

uint64_t renewers_find(const struct service *service, uint64_t session) {
    const struct service_renewer *set = set_of(&service->renewers, session);
    for (uint32_t at = 0; at < RENEWERS_IN_SET; at++)
        if (set[at].session == session) return set[at].endpoint;
    return 0;
}
