// Conversions between shared and exclusive.
//
// A conversion down counts at once, because it only takes rights away. A conversion up is a claim.
// It waits for the grant's other users in this engine, ahead of the local queue, and then for those
// at the cluster.
#include "private.h"

static enum wire_status_code convert_down(struct engine_locks *locks, struct engine_grant *grant,
                                          engine_done_fn done, void *context) {
    if (grant->granted_mode != WIRE_MODE_EXCLUSIVE) {
        struct engine_result result = {.op = WIRE_OP_CONVERT_DOWN, .token = grant->token};
        return request_finish_later(locks->requests, &result, done, context);
    }
    struct engine_call call = grant_call(grant, WIRE_OP_CONVERT_DOWN);
    if (!request_create(locks->requests, &call, true, done, context)) return ENGINE_LIMIT;
    if (grant->open_writes > 0)
        fence_close(locks, grant); // its readers would not wait for the cluster
    if (grant->mode == WIRE_MODE_EXCLUSIVE) list_remove(&grant->recalled); // as at the cluster
    if (grant->used_mode == WIRE_MODE_EXCLUSIVE) {
        grant->told = TOLD_NOTHING;
        EACH(engine_hold, hold, &grant->holds, link) hold->told_wanted = false;
    }
    grant->mode = grant->used_mode = WIRE_MODE_SHARED;
    local_wake_next(locks, &grant->name, grant->lease);
    return WIRE_OK;
}

void convert_for_readers(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->told == TOLD_WANTED && grant->depth > 0 && grant->used_mode != grant->mode &&
        !grant->upgrade && !lease_is_copied(locks, grant->lease))
        (void)convert_down(locks, grant, NULL, NULL);
}

// A caller cannot know when the cluster has cancelled the conversion that it abandoned. So its next
// one waits for that, and shares the success if the cancellation comes too late.
static enum wire_status_code follow_abandoned(struct engine_locks *locks,
                                              struct engine_claim *claim,
                                              const struct engine_convert_options *options,
                                              engine_done_fn done, void *context) {
    if (!claim->has_no_caller || claim->hold != options->hold) return WIRE_CONFLICT;
    claim_set_caller(locks, claim, options->wait_ms, done, context);
    claim->has_no_caller = false;
    claim->begins_again = true;
    return WIRE_OK;
}

static enum wire_status_code convert_up(struct engine_locks *locks, struct engine_grant *grant,
                                        const struct engine_convert_options *options,
                                        engine_done_fn done, void *context) {
    uint64_t wait_ms = options->wait_ms;
    if (wait_ms != WIRE_WAIT_FOREVER && wait_ms > WIRE_WAIT_MS_MAX) return WIRE_BAD_REQUEST;
    if (grant->upgrade) return follow_abandoned(locks, grant->upgrade, options, done, context);
    const struct name_view name = name_view_of(&grant->name);
    struct engine_claim *claim = claim_new(locks, &name, 0, grant->lease, NULL);
    if (!claim) return ENGINE_LIMIT;
    claim_set_caller(locks, claim, wait_ms, done, context);
    claim->converts = grant->token;
    claim->hold = options->hold;
    claim->acquire_flags = grant->acquire_flags;
    grant->upgrade = claim;
    claim_put_first(locks, claim);
    local_begin(locks, claim);
    return WIRE_OK;
}

static enum wire_status_code find_by_hold(const struct engine_locks *locks, uint64_t id,
                                          struct engine_grant **found) {
    if (!hold_is_held(locks, locks->requests->now_ns, id)) return WIRE_NOT_HOLDER;
    const struct engine_hold *hold = hold_find(locks, id);
    *found = hold->grant;
    return hold->next || hold->grant->name.space != WIRE_SPACE_LOCK ? WIRE_MISMATCH : WIRE_OK;
}

enum wire_status_code convert_start(struct engine_locks *locks,
                                    const struct engine_convert_options *options,
                                    engine_done_fn done, void *context) {
    struct engine_grant *grant = NULL;
    enum wire_status_code status = find_by_hold(locks, options->hold, &grant);
    if (status != WIRE_OK) return status;
    if (grant->mode == WIRE_MODE_PERMIT) return WIRE_MISMATCH;
    if (options->mode == WIRE_MODE_SHARED)
        return grant->upgrade ? WIRE_BUSY : convert_down(locks, grant, done, context);
    return convert_up(locks, grant, options, done, context);
}

// The orphan will release the exclusive grant, if there is one. Then no shared grant is left
// either.
void convert_ended(struct engine_locks *locks, const struct engine_claim *claim,
                   struct engine_result *result) {
    struct engine_grant *grant = grant_find(locks, &claim->name, claim->lease);
    if (claim->orphaned) result->status = WIRE_UNKNOWN;
    if (result->hold && !hold_find(locks, result->hold)) { // it was released or lost a moment ago
        if (grant) keep_leave(locks, grant);
        *result = (struct engine_result){.op = result->op, .status = WIRE_CANCELLED};
        return;
    }
    if (!grant || grant->token != claim->converts) return;
    grant->upgrade = NULL;
    if (claim->orphaned) {
        hold_lose_all(grant, WIRE_UNKNOWN);
        keep_give_back(locks, grant);
        keep_end_hold(locks, grant);
    } else if (claim->ends_hold) {
        keep_leave(locks, grant);
    } else { // checks have meant nothing while it was being converted
        grant_suspect(locks, grant);
        if (result->status != WIRE_OK) convert_for_readers(locks, grant);
        requests_wake_at(locks->requests, locks->requests->now_ns);
    }
}

// WIRE_FORCED is also what a poll makes of a wait that has ended before that of the new caller.
static bool may_differ_next_time(enum wire_status_code status) {
    return status == WIRE_CANCELLED || status == WIRE_WAIT_TIMEOUT || status == WIRE_WOULD_BLOCK ||
           status == WIRE_CONFLICT || status == WIRE_FORCED || status == WIRE_FULL;
}

// The claim is free by now, and the new one takes its slot.
bool convert_begin_again(struct engine_locks *locks, const struct engine_claim *claim,
                         struct engine_result *result) {
    if (!claim->begins_again || claim->ends_hold || !may_differ_next_time(result->status))
        return false;
    const struct engine_convert_options options = {
        .hold = claim->hold,
        .mode = WIRE_MODE_EXCLUSIVE,
        .wait_ms = claim_late_wait_ms(locks, claim),
    };
    result->status = convert_start(locks, &options, claim->done, claim->context);
    return result->status == WIRE_OK;
}
