// Writes that a grant fences. The holds of a kept lock share one token, so the cluster would accept
// a late write of one hold during the next. Therefore a grant gets no further user once a write may
// still be on its way after its hold. The grant goes back, and the next acquire gets a new token.
#include "private.h"

void fence_close(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->state == GRANT_OPEN) requests_count(locks->requests, ENGINE_COUNT_KEPT_CLOSED);
    keep_give_back(locks, grant);
}

// Readers under different leases can have the same token. A fence follows only one of their grants.
enum engine_standing fence_begin(struct engine_locks *locks, const char *name, uint32_t length,
                                 uint64_t token, struct grant_reference *fence) {
    const struct engine_grant *used = NULL, *unused = NULL;
    *fence = (struct grant_reference){0};
    const struct name_view view = name_view(WIRE_SPACE_LOCK, name, length);
    CLIST_EACH(engine_grant, grant, grant_bucket(locks, view.hash), by_name) {
        if (grant->token != token || !name_is(&grant->name, view)) continue;
        bool is_used = grant_users(grant) > 0;
        *(is_used ? &used : &unused) = grant;
        if (!is_used || (grant->acquire_flags.bits == 0 && !grant->holds.first)) continue;
        if (fence->grant) {
            fence_close(locks, grant);
        } else {
            *fence = grant_refer(grant);
            grant->open_writes++;
        }
    }
    if (used)
        return used->used_mode == WIRE_MODE_EXCLUSIVE ? ENGINE_STANDING_EXCLUSIVE
                                                      : ENGINE_STANDING_OTHER;
    if (!unused) return ENGINE_STANDING_OTHER;
    requests_count(locks->requests, ENGINE_COUNT_FENCES_VOIDED);
    return ENGINE_STANDING_RELEASED;
}

void fence_end(struct engine_locks *locks, struct grant_reference fence,
               enum wire_status_code status) {
    if (!grant_is_there(fence)) return;
    fence.grant->open_writes--;
    if (status == WIRE_UNKNOWN) fence_close(locks, fence.grant);
}
