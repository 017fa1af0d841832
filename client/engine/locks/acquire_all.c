// Several locks at once: the cluster grants all of them in one log entry, or none.
//
//   REQUESTED --OK--> granted
//     ^  |
//     |  +--QUEUED--> the cluster will grant all of them at once; as for one lock, see claim.c
//     |  |
//     |  +--would_block--> WATCHING the lock that another client holds
//     |                       |
//     +--it may be free now---+     until the wait is over
//
// A cluster of the first release can't queue for several locks and answers WIRE_BAD_REQUEST. Then
// the engine requests them again and again without waiting. A watch tells it when this may succeed.
// Whatever the watch answers, and also if it does not answer, the next attempt follows within about
// a second.
#include "private.h"

#define WATCH_MS 1000u

// The name at this position becomes the name of the claim.
static void set_claim_name(struct engine_claim *claim, uint64_t position) {
    struct wanted_lock lock;
    uint32_t at = 0;
    for (uint64_t i = 0; wanted_next(claim->wanted, claim->wanted_length, &at, &lock); i++) {
        if (i == position) claim->name = lock.name;
    }
}

static void on_lock_changed(void *context, const struct engine_result *answer);

static void watch_lock(struct engine_locks *locks, struct engine_claim *claim, uint64_t revision,
                       uint64_t number) {
    uint64_t left_ms = claim->wait_ends_ns == NEVER
                           ? WATCH_MS
                           : (claim->wait_ends_ns - locks->requests->now_ns) / MS_NS + 1;
    struct watch_question question = {
        .name = &claim->name,
        .endpoint = locks->requests->leader, // it has just answered
        .revision = revision,
        .number = number,
        .wait_ms = left_ms < WATCH_MS ? left_ms : WATCH_MS,
    };
    claim->request = watch_ask(locks->requests, &question, on_lock_changed, claim);
    claim->state = CLAIM_WATCHING;
    claim_wake_at(claim, claim->wait_ends_ns);
}

static void on_lock_changed(void *context, const struct engine_result *answer) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    claim->poll_ns = locks->requests->now_ns;
    claim_wake_at(claim, claim->poll_ns);
    if (answer->status != WIRE_OK) {
        claim->poll_ns += requests_jitter(locks->requests, POLL_NS_FIRST);
        return;
    }
    uint8_t last = 0;
    uint32_t at = 0;
    for (const struct wire_happened *event; (event = answer_next_event(answer, &at)) != NULL;) {
        last = event->what;
    }
    // The next client in the queue already has the lock.
    if (last == WIRE_WHAT_GRANTED && locks->requests->now_ns < claim->wait_ends_ns) {
        watch_lock(locks, claim, answer->revision, answer->next_event);
    }
}

static void request_all(struct engine_locks *locks, struct engine_claim *claim,
                        uint64_t timeout_ns);

static void on_all_answered(void *context, const struct engine_result *answer) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    if (answer->status == WIRE_OK) {
        claim_granted(locks, claim, answer);
        return;
    }
    if (answer->status == WIRE_QUEUED) {
        claim->blocking = (uint8_t)answer->blocking;
        claim_queued(locks, claim, answer);
        return;
    }
    if (answer->status == WIRE_BAD_REQUEST && !claim->tries_once && !claim->tries_repeatedly) {
        claim->tries_repeatedly = true;
        request_all(locks, claim, 0);
        return;
    }
    if (keep_relieve_cluster(locks, answer)) {
        request_all(locks, claim, 0);
        return;
    }
    if (answer->status != WIRE_WOULD_BLOCK || claim->tries_once) {
        claim_refused(locks, claim, answer);
        return;
    }
    claim->blocking = (uint8_t)answer->blocking;
    if (claim->cancelled) {
        claim_fail(locks, claim, WIRE_CANCELLED);
    } else if (claim->wait_ends_ns <= locks->requests->now_ns) {
        claim_fail(locks, claim, WIRE_WAIT_TIMEOUT);
    } else {
        set_claim_name(claim, answer->blocking);
        watch_lock(locks, claim, answer->index + 1, 0);
    }
}

static void request_all(struct engine_locks *locks, struct engine_claim *claim,
                        uint64_t timeout_ns) {
    struct engine_call call = {
        .op = WIRE_OP_ACQUIRE_ALL,
        .value = claim->wanted,
        .value_length = claim->wanted_length,
        .value_stays = true,
        .lease = claim->lease,
        .wait_ms = claim->tries_repeatedly ? 0 : claim_wait_left_ms(locks, claim),
        .timeout_ns = timeout_ns,
    };
    claim->state = CLAIM_REQUESTED;
    claim->request = request_create(locks->requests, &call, false, on_all_answered, claim);
}

void acquire_all_tick(struct engine_locks *locks, struct engine_claim *claim) {
    if (claim_is_due(claim, claim->wait_ends_ns)) {
        claim_fail(locks, claim, WIRE_WAIT_TIMEOUT);
    } else if (!claim->request && claim_is_due(claim, claim->poll_ns)) {
        requests_count(locks->requests, ENGINE_COUNT_RETRIES_ALL);
        // The request may stay open until the wait is over, so that it survives a time without a
        // leader, as a place in a queue does.
        uint64_t left_ns =
            claim->wait_ends_ns == NEVER ? NEVER : claim->wait_ends_ns - locks->requests->now_ns;
        request_all(locks, claim, time_add(locks->requests->options.timeout_ns, left_ns));
    }
}

// ---------------------------------------------------------------- starting

// The number of locks in the list. 0: the list is malformed, contains a name twice, or has too few
// or too many names.
static uint32_t count_locks(const void *list, uint32_t length) {
    struct wanted_lock lock;
    struct wanted_lock other;
    uint32_t at = 0;
    uint32_t count = 0;
    for (; wanted_next(list, length, &at, &lock); count++) {
        uint32_t before = 0;
        for (uint32_t i = 0; i < count && wanted_next(list, length, &before, &other); i++) {
            if (name_equal(&lock.name, &other.name)) return 0;
        }
        if (lock.head.mode >= WIRE_MODES) return 0;
        if ((lock.head.mode == WIRE_MODE_PERMIT) != (lock.head.count != 0)) return 0;
    }
    return at == length && count >= 2 && count <= WIRE_WANTED_MAX ? count : 0;
}

// WIRE_BUSY: the caller already holds one of these locks under this lease, or waits for it. Those
// that the engine only keeps go back first.
static uint16_t clear_names(struct engine_locks *locks, const void *list, uint32_t length,
                            uint64_t lease) {
    struct wanted_lock lock;
    for (uint32_t at = 0; wanted_next(list, length, &at, &lock);) {
        struct engine_grant *grant = grant_find(locks, &lock.name, lease);
        if ((grant && grant->depth > 0) || claim_for(locks, &lock.name, lease)) return WIRE_BUSY;
        if (grant && !keep_evict(locks, grant)) return ENGINE_LIMIT;
    }
    return WIRE_OK;
}

uint16_t acquire_all_start(struct engine_locks *locks, const void *list, uint32_t length,
                           uint64_t lease, uint64_t wait_ms, const struct engine_user *user,
                           engine_done_fn done, void *context) {
    bool bounded = wait_ms != WIRE_WAIT_FOREVER;
    uint32_t count = length <= WIRE_VALUE_MAX ? count_locks(list, length) : 0;
    if (count == 0 || lease == 0 || (bounded && wait_ms > WIRE_WAIT_MS_MAX)) {
        return WIRE_BAD_REQUEST;
    }
    if (lease_is_lost(locks, lease)) {
        struct engine_result lost = {
            .op = WIRE_OP_ACQUIRE_ALL, .status = WIRE_LEASE_EXPIRED, .lease = lease};
        return request_finish_later(locks->requests, &lost, done, context);
    }
    uint16_t status = user ? lease_status(locks, lease) : WIRE_OK;
    if (status == WIRE_OK) status = clear_names(locks, list, length, lease);
    if (status != WIRE_OK) return status;
    struct engine_claim *claim = claim_new(locks, NULL, count, lease, user);
    if (!claim) return ENGINE_LIMIT;
    claim->wanted = requests_take_block(locks->requests);
    claim->wanted_length = (uint16_t)length;
    memcpy(claim->wanted, list, length);
    claim_set_caller(locks, claim, wait_ms, done, context);
    set_claim_name(claim, 0); // CLAIM and CANCEL accept any of the names
    request_all(locks, claim, 0);
    return WIRE_OK;
}
