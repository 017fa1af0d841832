// The queue inside the engine. A lease has only one claim on a name at the cluster, so holds
// queue here. Their order is that of locks.claims_by_name. Only the first one
// acts: it uses the grant that the engine has, or goes to the cluster if there is none.
#include "private.h"

// A reader's try waits this long for the readers before it, which do not exclude it.
#define TRY_NS (50 * MS_NS)

void local_begin(struct engine_locks *locks, struct engine_claim *claim) {
    claim->state = CLAIM_LOCAL;
    claim->was_local = true;
    locks->kept.local_claims++;
    claim_wake_at(claim, locks->requests->now_ns);
}

OUT_OF_LINE void local_wake_first(struct engine_locks *locks, const struct engine_name *name,
                                  uint64_t lease) {
    struct engine_claim *first = claim_for(locks, name, lease);
    if (first && first->state == CLAIM_LOCAL) claim_wake_at(first, locks->requests->now_ns);
}

static bool can_be_told(const struct engine_claim *claim, const struct engine_grant *grant) {
    const struct engine_user *user =
        claim->hold ? &hold_find(claim->locks, claim->hold)->user : NULL;
    return keep_can_tell(grant, user);
}

static void join(struct engine_locks *locks, struct engine_claim *claim,
                 struct engine_grant *grant) {
    keep_begin_hold(locks, grant, claim->mode, claim->acquire_flags.keep_ns);
    if (claim->hold) hold_attach(hold_find(locks, claim->hold), grant);
    claim_finish(locks, claim, &(struct engine_result){.token = grant->token});
}

// True: the claim has left the queue.
static bool take_turn(struct engine_locks *locks, struct engine_claim *claim,
                      struct engine_grant *grant) {
    if (claim->converts && (!grant || grant->token != claim->converts)) {
        claim_fail(locks, claim, WIRE_NOT_HOLDER);
    } else if (!grant || (claim->converts && grant->depth == 1)) {
        claim_request_late(locks, claim);
    } else if (!claim->converts && keep_admits(grant, claim->mode) && can_be_told(claim, grant)) {
        join(locks, claim, grant);
    } else {
        return false;
    }
    return true;
}

static bool is_waiting_reader(const struct engine_claim *claim) {
    return claim && claim->state == CLAIM_LOCAL && claim->mode == WIRE_MODE_SHARED &&
           !claim->lease_closing;
}

// With leases of their own, these readers would have been granted together. The next message may
// say that the grant is wanted, so they can't wait for a tick. One more user keeps the grant
// meanwhile. They get in even if a reader before them has closed it.
void local_finish_with_readers(struct engine_locks *locks, struct engine_claim *claim,
                               struct engine_grant *grant, const struct engine_result *answer) {
    const struct grant_reference same = grant_refer(grant);
    grant->depth++;
    grant->admitting = true;
    claim_finish(locks, claim, answer);
    for (uint32_t left = locks->kept.local_claims; left > 0 && grant_is_there(same); left--) {
        struct engine_claim *next = claim_for(locks, &grant->name, grant->lease);
        if (!is_waiting_reader(next) || !can_be_told(next, grant) ||
            lease_status(locks, grant->lease) != WIRE_OK)
            break;
        join(locks, next, grant);
    }
    if (!grant_is_there(same)) return;
    grant->admitting = false;
    if (grant->depth > 1)
        grant->depth--;
    else
        keep_leave(locks, grant);
}

void local_tick(struct engine_locks *locks, struct engine_claim *claim) {
    struct engine_grant *grant = grant_find(locks, &claim->name, claim->lease);
    const struct engine_claim *first = claim_for(locks, &claim->name, claim->lease);
    bool renewed = lease_remaining_ns(locks, locks->requests->now_ns, claim->lease) > 0;
    if (claim->lease_closing || (claim->hold && !renewed)) {
        claim_fail(locks, claim, WIRE_LEASE_EXPIRED);
        return;
    }
    if (claim == first && take_turn(locks, claim, grant)) return;
    if (claim == first && grant->depth == 0) { // nobody uses it, so even a try waits for its return
        keep_give_back(locks, grant);
        if (claim_is_due(claim, claim->deadline_ns)) claim_fail(locks, claim, ENGINE_TIMEOUT);
        return;
    }
    bool among_readers =
        claim != first && claim->mode == WIRE_MODE_SHARED && first->mode == WIRE_MODE_SHARED;
    uint64_t end_ns = claim->wait_ends_ns + (claim->tries_once && among_readers ? TRY_NS : 0);
    if (!claim_is_due(claim, end_ns)) {
        if (claim == first) wanted_locally(locks, grant);
        return;
    }
    struct engine_result end = {.status = claim->tries_once ? WIRE_WOULD_BLOCK : WIRE_WAIT_TIMEOUT,
                                .token = grant ? grant->token : 0};
    claim_finish(locks, claim, &end);
}
