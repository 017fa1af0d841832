// Orphans: claims that the caller no longer waits for, but that the cluster may have, or may still
// get. Their acquires have ended as WIRE_UNKNOWN. If one is granted, the lock would stay held for
// as long as its lease is renewed. So the engine finds out what has become of it, and ends it:
//
//   FENCE --> QUEUE --not there--> HOLDERS --not there--> settled
//     ^         |                    |  |
//     |       waits                holds +--a list was too long for one answer--> TRY
//     |         v                    v                                            | |
//     |       CANCEL ---granted---> RELEASE <----------------holds----------------+ |
//     +------------------------------------------------------no reply---------------+
//
// FENCE waits until a delayed copy of the request can't be executed any more (requests/abandoned.c).
// The request itself is never sent again: it could take a lock, or replace a leader, that nobody
// wants any more. TRY acquires without waiting, which ends a wait and tells the token of a grant.
// Of several locks, some may have been taken away since they were granted. So HOLDERS is repeated
// for each name until one is found.
//
// The engine must never end a grant that a caller knows of:
//   - New acquires of the name under the same lease wait until the orphan is settled.
//   - A grant that is older than the request is left alone.
//   - So is a claim that another session has requested since: handles can share a lease.
#include "private.h"

#define STEP_TIMEOUT_NS (5 * SECOND_NS) // then the step is repeated, and frees its session's window

static void go_to(struct engine_orphan *orphan, enum orphan_step step) {
    orphan->step = (uint8_t)step;
    list_append(&orphan->locks->due_orphans, &orphan->due);
}

static void fence(struct engine_orphan *orphan, const struct engine_result *unknown) {
    orphan->session = unknown->session;
    orphan->sequence = unknown->sequence;
    abandoned_add(orphan->locks->requests, unknown->session, unknown->sequence);
    go_to(orphan, ORPHAN_FENCE);
}

// The first ORPHANS_SPARE have slots of their own. Each further one keeps the slots of its
// operation.
void orphan_create(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *end) {
    struct engine_orphan *orphan = OBJECT_OF(list_pop(&locks->free_orphans), engine_orphan, link);
    assert(orphan);
    if (locks->orphans.count >= ORPHANS_SPARE) locks->requests->owned++;
    uint64_t session = claim->id ? claim->session : end->session;
    *orphan = (struct engine_orphan){
        .mode = claim->mode,
        .permits = claim->permits,
        .keeps = claim->acquire_flags.bits & WIRE_ACQUIRE_KEEP,
        .wanted = claim->wanted,
        .wanted_length = claim->wanted_length,
        .lease = claim->lease,
        .claim = claim->id,
        .session = session,
        // The id of a session is a revision, too. The first acquire of a handle knows no other.
        .before = claim->known_revision > session ? claim->known_revision : session,
        .locks = locks,
        .name = claim->name,
    };
    claim->wanted = NULL;
    claim->orphaned = true;
    list_append(&locks->orphans, &orphan->link);
    locks->requests->unsettled++;
    if (claim->id) // it was executed
        go_to(orphan, ORPHAN_QUEUE);
    else
        fence(orphan, end);
    requests_count(locks->requests, ENGINE_COUNT_ORPHANS);
}

static void end_orphan(struct engine_orphan *orphan) {
    struct engine_locks *locks = orphan->locks;
    if (orphan->request) request_cancel(locks->requests, orphan->request);
    if (orphan->wanted) requests_free_block(locks->requests, orphan->wanted);
    if (locks->orphans.count > ORPHANS_SPARE) locks->requests->owned--;
    list_remove(&orphan->due);
    list_append(&locks->free_orphans, &orphan->link);
    locks->requests->unsettled--;
    EACH(engine_request, blocked, &orphan->blocked, queue) admit_enqueue(locks->requests, blocked);
}

void orphan_drop_all(struct engine_locks *locks) {
    EACH(engine_orphan, orphan, &locks->orphans, link) end_orphan(orphan);
}

static bool is_wanted_by(const struct engine_orphan *orphan, const struct engine_claim *claim) {
    if (!orphan->wanted) return claim_wants(claim, name_view_of(&orphan->name));
    struct wanted_lock lock;
    for (uint32_t at = 0; wanted_next(orphan->wanted, orphan->wanted_length, &at, &lock);) {
        if (claim_wants(claim, name_view_of(&lock.name))) return true;
    }
    return false;
}

bool orphan_blocks(struct engine_locks *locks, struct engine_request *acquire) {
    if (acquire->is_cleanup) return false;
    EACH(engine_orphan, orphan, &locks->orphans, link) {
        if (orphan->lease != acquire->wire.lease || !is_wanted_by(orphan, acquire->context))
            continue;
        list_append(&orphan->blocked, &acquire->queue);
        return true;
    }
    return false;
}

// ---------------------------------------------------------------- answers

// For several locks, which are settled one after the other. False: none is left.
static bool take_next_name(struct engine_orphan *orphan, uint32_t *bytes) {
    struct wanted_lock lock;
    if (!wanted_next(orphan->wanted, orphan->wanted_length, bytes, &lock)) return false;
    orphan->name = lock.name;
    return true;
}

static void search_next_name(struct engine_orphan *orphan) {
    orphan->unlisted = false;
    if (take_next_name(orphan, &orphan->searched_bytes))
        go_to(orphan, ORPHAN_HOLDERS);
    else
        end_orphan(orphan);
}

// token: what the lease holds; 0: nothing.
static void release_if_late(struct engine_orphan *orphan, uint64_t token) {
    if (token <= orphan->before) {
        search_next_name(orphan);
        return;
    }
    requests_count(orphan->locks->requests, ENGINE_COUNT_ORPHANS_GRANTED);
    orphan->token = token;
    (void)take_next_name(orphan, &orphan->released_bytes);
    go_to(orphan, ORPHAN_RELEASE);
}

static bool find_claim(const struct engine_result *list, uint64_t lease, struct wire_claim *found) {
    for (size_t at = 0; at + sizeof *found <= list->value_length; at += sizeof *found) {
        memcpy(found, (const uint8_t *)list->value + at, sizeof *found);
        if (found->lease == lease) return true;
    }
    return false;
}

uint64_t orphan_find_token(const struct engine_orphan *orphan,
                           const struct engine_result *holders) {
    struct wire_claim found;
    if (!find_claim(holders, orphan->lease, &found)) return 0;
    return found.session == orphan->session && found.token > orphan->before ? found.token : 0;
}

// A claim only moves from the queue to the holders, so reading them in this order can't miss it.
static void on_listed(struct engine_orphan *orphan, const struct engine_result *list) {
    struct wire_claim found;
    if (!find_claim(list, orphan->lease, &found)) {
        orphan->unlisted |= list->total > list->value_length / sizeof found;
        if (orphan->step == ORPHAN_QUEUE)
            go_to(orphan, ORPHAN_HOLDERS);
        else if (orphan->unlisted)
            go_to(orphan, orphan->claim ? ORPHAN_CANCEL : ORPHAN_TRY);
        else
            search_next_name(orphan);
    } else if (found.session != orphan->session) {
        end_orphan(orphan);
    } else if (found.token != 0) {
        release_if_late(orphan, found.token);
    } else {
        orphan->claim = found.claim;
        go_to(orphan, ORPHAN_CANCEL);
    }
}

// A grant that is to be kept is refused to all other sessions, and the try may have used another
// one.
static bool is_own_token(const struct engine_orphan *orphan, const struct engine_result *answer) {
    return answer->status == WIRE_OK || (answer->status == WIRE_MISMATCH && orphan->keeps);
}

static void on_executed(struct engine_orphan *orphan, const struct engine_result *answer) {
    switch (orphan->step) {
    case ORPHAN_QUEUE:
    case ORPHAN_HOLDERS:
        on_listed(orphan, answer);
        return;
    case ORPHAN_RELEASE:
        if (take_next_name(orphan, &orphan->released_bytes))
            go_to(orphan, ORPHAN_RELEASE);
        else
            end_orphan(orphan);
        return;
    default:
        release_if_late(orphan, is_own_token(orphan, answer) ? answer->token : 0);
    }
}

// Such a refusal can pass: credentials are replaced, or the table of sessions gets room.
static bool is_refused_for_now(const struct engine_result *answer) {
    return reply_refuses_client(answer->status, answer->detail) ||
           (answer->status == WIRE_FULL && answer->attempts == 0);
}

static void on_step_done(void *context, const struct engine_result *answer) {
    struct engine_orphan *orphan = context;
    struct engine_locks *locks = orphan->locks;
    enum wire_status_code status = answer->status;
    orphan->request = NULL;
    if (status == WIRE_UNKNOWN && orphan->step == ORPHAN_TRY) { // it may be executed late, too
        fence(orphan, answer);
    } else if (status == WIRE_UNKNOWN || status == ENGINE_TIMEOUT) {
        go_to(orphan, orphan->step);
    } else if (is_refused_for_now(answer)) {
        orphan->next_ns = locks->requests->now_ns + requests_jitter(locks->requests, RETRY_NS_MAX);
        go_to(orphan, orphan->step);
    } else if (status == WIRE_OK || (orphan->step >= ORPHAN_TRY && status != WIRE_DENIED)) {
        on_executed(orphan, answer);
    } else {
        requests_count(locks->requests, ENGINE_COUNT_ORPHANS_REFUSED);
        end_orphan(orphan);
    }
}

// ---------------------------------------------------------------- requests

// A candidate with priority 0 replaces no leader.
static void describe_try(const struct engine_orphan *orphan, struct engine_call *call) {
    if (orphan->wanted) {
        *call = (struct engine_call){.op = WIRE_OP_ACQUIRE_ALL,
                                     .value = orphan->wanted,
                                     .value_length = orphan->wanted_length,
                                     .value_stays = true,
                                     .lease = call->lease,
                                     .timeout_ns = call->timeout_ns};
        return;
    }
    call->op = orphan->name.space == WIRE_SPACE_ELECTION ? WIRE_OP_CAMPAIGN : WIRE_OP_LOCK_ACQUIRE;
    call->mode = orphan->mode;
    call->count = orphan->permits;
}

static struct engine_call describe_step(const struct engine_orphan *orphan) {
    struct engine_call call = {
        .mode = orphan->name.space,
        .name = orphan->name.text,
        .name_length = orphan->name.length,
        .lease = orphan->lease,
        .timeout_ns = STEP_TIMEOUT_NS,
    };
    switch (orphan->step) {
    case ORPHAN_QUEUE:
    case ORPHAN_HOLDERS:
        call.op = orphan->step == ORPHAN_QUEUE ? WIRE_OP_QUEUE : WIRE_OP_HOLDERS;
        call.lease = 0;
        break;
    case ORPHAN_TRY:
        describe_try(orphan, &call);
        break;
    case ORPHAN_CANCEL:
        call.op = WIRE_OP_CANCEL;
        call.claim = orphan->claim;
        break;
    default:
        call.op = WIRE_OP_RELEASE;
        call.token = orphan->token;
        call.timeout_ns = NEVER; // like every release that nobody waits for
    }
    return call;
}

static void start_step(struct engine_locks *locks, struct engine_orphan *orphan) {
    if (orphan->step == ORPHAN_FENCE) {
        if (abandoned_may_run(locks->requests, orphan->session, orphan->sequence)) return;
        orphan->step = ORPHAN_QUEUE;
        orphan->unlisted = false;
    }
    struct engine_call call = describe_step(orphan);
    call.is_cleanup = true;
    list_remove(&orphan->due);
    orphan->request = request_create(locks->requests, &call, false, on_step_done, orphan);
}

void orphan_start_steps(struct engine_locks *locks) {
    EACH(engine_orphan, orphan, &locks->due_orphans, due) {
        if (requests_is_due(locks->requests, orphan->next_ns)) start_step(locks, orphan);
    }
}
