// How a holder learns that another client wants its lock.
//
// The cluster *recalls* the grant, and sends an event. The event may be lost, and a new leader does
// not know where to send it. So a lease with such grants is renewed at least every LISTEN_NS. That
// tells the leader the address, and its answer has a sum over the recalled grants. If the engine's
// own sum differs, it asks for each grant of the lease.
#include "private.h"

OUT_OF_LINE void wanted_listen(struct engine_locks *locks, struct engine_grant *grant) {
    list_append(hash_bucket(&locks->kept.by_token, grant->token), &grant->by_token);
    lease_listen(locks, grant->lease);
}

void wanted_note(struct engine_locks *locks, struct engine_grant *grant) {
    list_append(&locks->kept.recalled, &grant->recalled);
    if (grant->told == TOLD_WANTED) return;
    grant->told = TOLD_WANTED;
    requests_count(locks->requests, ENGINE_COUNT_WANTED);
    if (grant_is_kept(grant)) keep_give_back(locks, grant);
    convert_for_readers(locks, grant);
    hold_want_all(grant);
}

void wanted_locally(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->told != TOLD_NOTHING) return;
    grant->told = TOLD_LOCALLY;
    hold_want_all(grant);
}

bool wanted_event(struct engine_locks *locks, const struct wire_event *event) {
    EACH(engine_grant, grant, hash_bucket(&locks->kept.by_token, event->token), by_token) {
        if (grant->token != event->token || grant->lease != event->lease ||
            grant->state == GRANT_INHERITED)
            continue;
        if (grant->claim != event->claim) {
            // It was acquired twice, so its id is not known. One entry can grant several locks.
            if (grant->claim == grant->token) grant_suspect(locks, grant);
            continue;
        }
        wanted_note(locks, grant);
        return true;
    }
    return false;
}

void wanted_compare(struct engine_locks *locks, uint64_t lease, uint32_t sum) {
    EACH(engine_grant, grant, &locks->kept.recalled, recalled) {
        if (grant->lease == lease) sum -= wire_recall_mark(grant->token);
    }
    if (sum == 0) return;
    requests_count(locks->requests, ENGINE_COUNT_WANTED_SEARCHES);
    grant_suspect_lease(locks, lease);
}
