// Holds: acquires that have an id of their own. The users of a grant share its token, so only an id
// can tell whose acquire a release ends, and who must hear of a loss. Each hold ends once: with its
// release, or with one notice. Its id is invalid from then on.
//
//   RESERVED --granted--> HELD --release--> RELEASING --answered--> FREE
//                          |                   ^
//                          +--> LOST --release-+
//                                 +--told, and it has no lock left--> FREE
#include "private.h"

static uint64_t id_of(const struct engine_hold *hold) {
    return (uint64_t)hold->generation << 32 | (uint64_t)(hold - hold->locks->holds + 1);
}

struct engine_hold *hold_find(const struct engine_locks *locks, uint64_t id) {
    uint32_t slot = (uint32_t)id - 1;
    if (slot >= holds_max(&locks->requests->options)) return NULL;
    struct engine_hold *hold = &locks->holds[slot];
    return hold->state != HOLD_FREE && hold->generation == id >> 32 ? hold : NULL;
}

OUT_OF_LINE uint64_t hold_reserve(struct engine_locks *locks, uint32_t count,
                                  const struct engine_user *user) {
    struct engine_hold *first = OBJECT_OF(locks->free_holds.last, engine_hold, link);
    for (struct engine_hold *before = NULL; count > 0; count--) {
        struct engine_hold *part = OBJECT_OF(list_pop(&locks->free_holds), engine_hold, link);
        part->first = first;
        part->next = NULL;
        if (before) before->next = part;
        before = part;
    }
    first->state = HOLD_RESERVED;
    first->told_wanted = false;
    first->status = WIRE_OK;
    first->user = *user;
    first->locks = locks;
    return id_of(first);
}

OUT_OF_LINE void hold_attach(struct engine_hold *hold, struct engine_grant *grant) {
    struct engine_hold *part = hold;
    while (part->grant) part = part->next;
    part->grant = grant;
    list_append(&grant->holds, &part->link);
    hold->state = HOLD_HELD;
    hold->token = grant->token;
}

void hold_free(struct engine_hold *hold) {
    assert(hold->state != HOLD_FREE);
    hold->state = HOLD_FREE;
    hold->generation++;
    for (struct engine_hold *part = hold; part; part = part->next)
        list_append(&hold->locks->free_holds, &part->link);
}

static void detach(struct engine_hold *part) {
    part->grant = NULL;
    list_remove(&part->link);
}

static uint32_t count_grants(const struct engine_hold *hold) {
    uint32_t count = 0;
    for (const struct engine_hold *part = hold; part; part = part->next)
        count += part->grant != NULL;
    return count;
}

// ---------------------------------------------------------------- notices

// Queues the hold, so that the next tick runs its on_lost or on_wanted.
static void tell_soon(struct engine_hold *hold) {
    struct engine_requests *requests = hold->locks->requests;
    list_append(&hold->locks->untold_holds, &hold->untold);
    requests_wake_at(requests, requests->now_ns);
}

static void lose(struct engine_hold *hold, enum wire_status_code reason) {
    hold->state = HOLD_LOST;
    hold->status = reason;
    tell_soon(hold);
}

OUT_OF_LINE void hold_lose_all(struct engine_grant *grant, enum wire_status_code reason) {
    EACH(engine_hold, part, &grant->holds, link) {
        struct engine_hold *hold = part->first;
        detach(part);
        if (hold->state == HOLD_HELD) {
            lose(hold, reason);
        } else if (!hold->untold.list && count_grants(hold) == 0) {
            hold_free(hold);
        }
    }
}

void hold_want_all(struct engine_grant *grant) {
    EACH(engine_hold, hold, &grant->holds, link) {
        if (hold != hold->first || !hold->user.on_wanted || hold->told_wanted) continue;
        if (hold->state == HOLD_LOST) continue; // a deputy has left it attached
        hold->told_wanted = true;
        tell_soon(hold);
    }
}

static void tell(struct engine_hold *hold) { // reports that the hold is lost or wanted
    const struct engine_options *options = &hold->locks->requests->options;
    const struct engine_hold told = *hold;
    uint64_t id = id_of(hold);
    list_remove(&hold->untold);
    if (hold->state == HOLD_LOST) hold->user.on_lost = NULL; // its grant may still be wanted
    if (count_grants(hold) == 0) hold_free(hold);
    options->tell_user(options->context, &told.user, id, told.token,
                       told.state == HOLD_LOST ? told.status : WIRE_WANTED);
}

void hold_tell(struct engine_locks *locks) {
    while (locks->untold_holds.first)
        tell(OBJECT_OF(locks->untold_holds.first, engine_hold, untold));
}

void hold_note_losses(struct engine_locks *locks, bool closes) {
    for (uint32_t i = 0; i < holds_max(&locks->requests->options); i++) {
        struct engine_hold *hold = &locks->holds[i];
        if (hold->state != HOLD_HELD) continue;
        if (lease_is_overdue(locks, hold->grant->lease))
            lose(hold, lease_overdue_reason(lease_find_lease(locks, hold->grant->lease)));
        else if (closes)
            lose(hold, ENGINE_CLOSED);
    }
}

void hold_note_taken(struct engine_grant *grant, enum wire_status_code reason) {
    EACH(engine_hold, part, &grant->holds, link) {
        if (part->first->state == HOLD_HELD) lose(part->first, reason);
    }
}

void hold_tell_losses(struct engine_locks *locks) {
    for (uint32_t i = 0; i < holds_max(&locks->requests->options); i++) {
        struct engine_hold *hold = &locks->holds[i];
        if (hold->state == HOLD_LOST && hold->untold.list) tell(hold);
    }
}

// ---------------------------------------------------------------- questions

bool hold_is_held(const struct engine_locks *locks, uint64_t now_ns, uint64_t id) {
    const struct engine_hold *hold = hold_find(locks, id);
    return hold && hold->state == HOLD_HELD &&
           lease_remaining_ns(locks, now_ns, hold->grant->lease) > 0;
}

uint64_t hold_token(const struct engine_locks *locks, uint64_t now_ns, uint64_t id,
                    uint32_t index) {
    const struct engine_hold *part = hold_find(locks, id);
    for (; part && index > 0; index--) part = part->next;
    if (!part || !part->grant) return 0;
    return lease_remaining_ns(locks, now_ns, part->grant->lease) > 0 ? part->grant->token : 0;
}

bool hold_describe(const struct engine_locks *locks, uint64_t id, uint32_t index,
                   struct engine_release_options *grant) {
    // Its state changes only with the next tick. The first call after fork() comes before that.
    if (!hold_is_held(locks, locks->requests->now_ns, id)) return false;
    const struct engine_hold *part = hold_find(locks, id);
    for (; part && index > 0; index--) part = part->next;
    if (!part) return false;
    const struct engine_name *name = &part->grant->name;
    *grant = (struct engine_release_options){name->space, name->length, name->text,
                                             part->grant->token, part->grant->lease};
    return true;
}

// ---------------------------------------------------------------- releasing

// The first failure counts.
static void note_failure(const struct engine_hold *part, enum wire_status_code status) {
    struct engine_hold *hold = part->first;
    if (hold->status != WIRE_OK || status == WIRE_OK) return;
    hold->status = status;
    for (const struct engine_hold *each = hold; each != part; each = each->next)
        hold->failed_part++;
}

static void on_released(void *context, const struct engine_result *answer) {
    const struct engine_hold *part = context;
    struct engine_hold *hold = part->first;
    note_failure(part, answer->status);
    if (--hold->releases > 0) return;
    struct engine_result result = *answer;
    engine_done_fn done = hold->done;
    void *done_context = hold->user.context;
    result.status = hold->status;
    result.blocking = hold->failed_part;
    hold_free(hold);
    done(done_context, &result);
}

static void release_one_lock(struct engine_hold *part, uint64_t id) {
    struct engine_hold *hold = part->first;
    struct engine_locks *locks = hold->locks;
    struct engine_grant *grant = part->grant;
    bool is_alive = lease_remaining_ns(locks, locks->requests->now_ns, grant->lease) > 0;
    // A grant that does not listen never hears of a waiting writer. Readers could pass it on for
    // ever, so they can join only its first hold.
    if (grant->acquire_flags.bits == 0 && grant->depth > 1 && grant->holds.first == &part->link)
        keep_give_back(locks, grant);
    detach(part);
    if (!is_alive) note_failure(part, WIRE_NOT_HOLDER);
    if (grant->upgrade && grant->upgrade->hold == id) {
        grant->upgrade->ends_hold = true;
        claim_wake_at(grant->upgrade, locks->requests->now_ns);
    } else if (!hold->done || !is_alive || grant->depth > 1 || grant_is_kept(grant)) {
        keep_leave(locks, grant);
    } else {
        struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
        request_create(locks->requests, &call, true, on_released, part)->persists = true;
        hold->releases++;
        grant_drop(locks, grant);
    }
}

enum wire_status_code hold_release(struct engine_locks *locks, uint64_t id, engine_done_fn done,
                                   void *context) {
    struct engine_requests *requests = locks->requests;
    struct engine_hold *hold = hold_find(locks, id);
    if (!hold || hold->state == HOLD_RESERVED) return WIRE_NOT_HOLDER;
    if (done && requests->owned + max_u32(count_grants(hold), 1) > requests->options.operations) {
        requests_count(requests, ENGINE_COUNT_LIMIT);
        return ENGINE_LIMIT;
    }
    hold->status = WIRE_OK;
    hold->failed_part = 0;
    if (hold->state == HOLD_LOST && !hold->next) note_failure(hold, WIRE_NOT_HOLDER);
    hold->state = HOLD_RELEASING;
    hold->generation++;
    hold->done = done;
    hold->user.context = context;
    list_remove(&hold->untold);
    for (struct engine_hold *part = hold; part; part = part->next) {
        if (part->grant)
            release_one_lock(part, id);
        else
            note_failure(part, WIRE_NOT_HOLDER);
    }
    if (hold->releases > 0) return WIRE_OK;
    const struct engine_result result = {
        .op = WIRE_OP_RELEASE, .status = hold->status, .blocking = hold->failed_part};
    hold_free(hold);
    return done ? request_finish_later(requests, &result, done, context) : result.status;
}

bool hold_release_kept(struct engine_locks *locks, uint64_t id, bool *goes_back) {
    if (!hold_is_held(locks, locks->requests->now_ns, id)) return false;
    struct engine_hold *hold = hold_find(locks, id);
    struct engine_grant *grant = hold->grant;
    if (!grant_is_kept(grant) || grant->upgrade) return false;
    detach(hold);
    list_remove(&hold->untold);
    hold_free(hold);
    keep_end_hold(locks, grant);
    *goes_back = grant->state == GRANT_CLOSED;
    return true;
}
