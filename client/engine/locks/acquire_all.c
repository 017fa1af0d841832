// Several locks at once: the cluster grants all of them in one log entry, or none.
// While it waits, such a claim has the same states as that of one lock (claim.c).
#include "private.h"

static void request_all(struct engine_locks *locks, struct engine_claim *claim);

static void on_all_answered(void *context, const struct engine_result *answer) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    if (answer->status == WIRE_OK) {
        claim_granted(locks, claim, answer);
    } else if (answer->status == WIRE_QUEUED) {
        claim->blocking = (uint8_t)answer->blocking;
        claim_queued(locks, claim, answer);
    } else if (keep_relieve_cluster(locks, answer)) {
        request_all(locks, claim);
    } else {
        claim_refused(locks, claim, answer);
    }
}

static void request_all(struct engine_locks *locks, struct engine_claim *claim) {
    struct engine_call call = {
        .op = WIRE_OP_ACQUIRE_ALL,
        .value = claim->wanted,
        .value_length = claim->wanted_length,
        .value_stays = true,
        .lease = claim->lease,
        .wait_ms = claim_late_wait_ms(locks, claim),
    };
    claim->state = CLAIM_REQUESTED;
    claim->request = request_create(locks->requests, &call, false, on_all_answered, claim);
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
static enum wire_status_code clear_names(struct engine_locks *locks, const void *list,
                                         uint32_t length, uint64_t lease) {
    struct wanted_lock lock;
    for (uint32_t at = 0; wanted_next(list, length, &at, &lock);) {
        struct engine_grant *grant = grant_find(locks, &lock.name, lease);
        if ((grant && grant->depth > 0) || claim_for(locks, &lock.name, lease)) return WIRE_BUSY;
        if (grant && !keep_evict(locks, grant)) return ENGINE_LIMIT;
    }
    return WIRE_OK;
}

enum wire_status_code acquire_all_start(struct engine_locks *locks, const void *list,
                                        uint32_t length, uint64_t lease, uint64_t wait_ms,
                                        const struct engine_user *user, engine_done_fn done,
                                        void *context) {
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
    enum wire_status_code status = lease_status(locks, lease);
    if (status == WIRE_OK) status = clear_names(locks, list, length, lease);
    if (status != WIRE_OK) return status;
    struct engine_claim *claim = claim_new(locks, NULL, count, lease, user);
    if (!claim) return ENGINE_LIMIT;
    claim->wanted = requests_take_block(locks->requests);
    claim->wanted_length = (uint16_t)length;
    memcpy(claim->wanted, list, length);
    claim_set_caller(locks, claim, wait_ms, done, context);
    struct wanted_lock first = {};
    (void)wanted_next(list, length, &(uint32_t){0}, &first);
    claim->name = first.name; // CLAIM and CANCEL accept any of the names
    request_all(locks, claim);
    return WIRE_OK;
}
