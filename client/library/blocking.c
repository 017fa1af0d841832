// The blocking calls for leases, locks, elections and nodes. Those for numbers and decisions are in
// keys.c.
#include "blocking.h"

#include "result_copy.h"

static void move_value(struct blocking_waiter *waiter, const struct conclave_result *result) {
    uint32_t bytes = result->value_length;
    if (bytes > waiter->room_bytes) bytes = (uint32_t)waiter->room_bytes;
    if (bytes) memcpy(waiter->room, result->value, bytes);
}

#define REASON_BYTES 512u

static _Thread_local char reason[REASON_BYTES];

const char *conclave_reason(void) {
    return reason[0] ? reason : NULL;
}

enum conclave_status blocking_refuse(enum conclave_status status) {
    reason[0] = 0;
    return status;
}

enum conclave_status blocking_explain(enum conclave_status status, const char *sentence) {
    if (!reason[0] && sentence) (void)snprintf(reason, sizeof reason, "%s", sentence);
    return status;
}

void waiter_done(void *context, const struct conclave_result *result) {
    struct blocking_waiter *waiter = context;
    waiter->done = true;
    waiter->result = *result;
    if (result->reason && waiter->reason)
        (void)snprintf(waiter->reason, REASON_BYTES, "%s", result->reason);
    if (waiter->copy) *waiter->copy = copy_result_to_heap(result);
    if (result->entries && waiter->key_copy)
        *waiter->key_copy = copy_entry_to_heap(result->entries);
    if (result->node) waiter->node = *result->node;
    if (result->value) move_value(waiter, result);
    if (waiter->result.listed > waiter->max) waiter->result.listed = waiter->max;
    const struct {
        const void *records;
        size_t bytes;
    } lists[] = {
        {result->claims, sizeof *result->claims},
        {result->counters, sizeof *result->counters},
        {result->leases, sizeof *result->leases},
        {result->traces, sizeof *result->traces},
    };
    uint32_t listed = waiter->result.listed;
    for (uint32_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        if (lists[i].records && listed)
            memcpy(waiter->list, lists[i].records, listed * lists[i].bytes);
    }
}

#define CLEAN_UP_NS (100 * MS_NS)

static _Thread_local struct interruptible recipe;

struct interruptible interruptible_begin(const conclave_t *handle) {
    struct interruptible before = recipe;
    if (recipe.handle != handle) recipe = (struct interruptible){.handle = handle};
    return before;
}

void interruptible_end(const struct interruptible *before) {
    if (recipe.handle != before->handle) recipe = *before;
}

// For how long the present call still waits, now that it is interrupted.
static uint64_t blocking_timeout_ns(const conclave_t *handle) {
    if (recipe.handle != handle) return HANDLE_ROUND_NS;
    uint64_t now_ns = handle_now_ns();
    if (recipe.end_ns == 0) recipe.end_ns = now_ns + CLEAN_UP_NS;
    return recipe.end_ns > now_ns ? recipe.end_ns - now_ns : 0;
}

static bool wait_interrupted(conclave_t *handle, const struct blocking_waiter *waiter) {
    handle_give_up(handle, false);
    for (uint64_t wait_ns; !waiter->done && (wait_ns = blocking_timeout_ns(handle)) != 0;)
        (void)handle_await(handle, wait_ns);
    if (waiter->done) return true;
    handle_drop_blocking(handle, pthread_self());
    handle_give_up(handle, true);
    return false;
}

enum conclave_status waiter_wait(conclave_t *handle, struct blocking_waiter *waiter,
                                 enum conclave_status status) {
    handle->starts_blocking = false;
    waiter->reason = reason;
    if (status == CONCLAVE_OK) handle_begin_polling(handle);
    while (status == CONCLAVE_OK && !waiter->done && !atomic_load(&handle->interrupted))
        (void)handle_await(handle, HANDLE_ROUND_NS);
    handle_end_waiting(handle);
    if (status != CONCLAVE_OK) return status;
    if (!waiter->done && !wait_interrupted(handle, waiter)) return CONCLAVE_CANCELLED;
    return waiter->result.status;
}

// ---------------------------------------------------------------- raw engine results

struct raw_waiter {
    struct blocking_waiter waiter; // first, so that both have the same address
    struct engine_result result;
};

// Instead of handle_tell(): keeps the engine's result unconverted, for blocking_request().
static void keep_raw_result(void *context, const struct engine_result *result) {
    struct raw_waiter *raw = ((struct handle_call *)context)->context;
    if (raw) raw->result = *result; // NULL: the waiting thread has left the call
    handle_report(context, &(struct conclave_result){.status = (enum conclave_status)result->status,
                                                     .value = result->value,
                                                     .value_length = result->value_length});
}

static enum conclave_status start_raw_request(conclave_t *handle, const struct engine_call *call,
                                              conclave_done_fn done, void *context) {
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_start(handle->engine, handle_now_ns(), call, keep_raw_result, target.call));
}

struct engine_result blocking_request(conclave_t *handle, const struct engine_call *call,
                                      void *value, size_t room) {
    struct raw_waiter raw = {.waiter = {.room = value, .room_bytes = room}};
    enum conclave_status status = WAIT_FOR(&raw.waiter, start_raw_request, handle, call);
    raw.result.status = (enum wire_status_code)status;
    return raw.result;
}

// ---------------------------------------------------------------- leases

enum conclave_status conclave_lease_grant_with(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               uint64_t *lease) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lease_grant_with_start, handle, options);
    return store_if_ok(status, lease, waiter.result.lease);
}

enum conclave_status conclave_lease_keepalive(conclave_t *handle, uint64_t lease,
                                              uint64_t *ttl_ms) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lease_keepalive_start, handle, lease);
    return store_if_ok(status, ttl_ms, waiter.result.ttl_ms);
}

enum conclave_status conclave_lease_revoke(conclave_t *handle, uint64_t lease) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_lease_revoke_start, handle, lease);
}

enum conclave_status conclave_lease_ttl(conclave_t *handle, uint64_t lease, uint64_t *remaining_ms,
                                        uint64_t *ttl_ms) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lease_ttl_start, handle, lease);
    if (status != CONCLAVE_OK) return status;
    store(remaining_ms, waiter.result.remaining_ms);
    store(ttl_ms, waiter.result.ttl_ms);
    return status;
}

enum conclave_status conclave_lease_open(conclave_t *handle,
                                         const struct conclave_lease_options *options,
                                         uint64_t *lease) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct blocking_waiter waiter = {0};
    // A lease that was lost while the program was busy frees its slot first.
    if (!handle_calls_back(handle)) handle_process(handle);
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lease_open_start, handle, options);
    return store_if_ok(status, lease, waiter.result.lease);
}

enum conclave_status conclave_lease_adopt(conclave_t *handle, uint64_t lease,
                                          const struct conclave_lease_options *options,
                                          uint64_t *ttl_ms) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lease_adopt_start, handle, lease, options);
    return store_if_ok(status, ttl_ms, waiter.result.ttl_ms);
}

enum conclave_status conclave_lease_close(conclave_t *handle, uint64_t lease) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_lease_close_start, handle, lease);
}

enum conclave_status conclave_lease_keepalive_many(conclave_t *handle, const uint64_t *leases,
                                                   uint32_t count, uint64_t renewed[2]) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lease_keepalive_many_start, handle, leases, count);
    if (status == CONCLAVE_OK) memcpy(renewed, waiter.result.renewed, sizeof waiter.result.renewed);
    return status;
}

// The leases come in pages if the caller has no room for all of them.
enum conclave_status conclave_lease_list(conclave_t *handle, uint64_t *next,
                                         struct conclave_lease *leases, uint32_t max,
                                         uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = leases, .max = max};
    bool may_fit = *next == 0 && max > CONCLAVE_LIST_MAX;
    enum conclave_status status =
        may_fit ? WAIT_FOR(&waiter, conclave_lease_list_start, handle, 0) : CONCLAVE_OK;
    if (status == CONCLAVE_OK && (!may_fit || waiter.result.count > max)) {
        const struct engine_call page = {.op = WIRE_OP_LEASE_LIST, .page = *next};
        waiter = (struct blocking_waiter){.list = leases, .max = max};
        status = WAIT_FOR(&waiter, handle_start, handle, &page);
    }
    if (status == CONCLAVE_OK) *next = waiter.result.next;
    return return_list(&waiter, status, listed, count);
}

// ---------------------------------------------------------------- locks and elections

enum conclave_status conclave_lock_release(conclave_t *handle, const char *name, uint64_t token) {
    return conclave_lock_release_under(handle, name, token, 0);
}

enum conclave_status conclave_lock_release_under(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t lease) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_lock_release_under_start, handle, name, token, lease);
}

// Stores the token that holds, or that of the newest holder.
static enum conclave_status store_newest(const struct blocking_waiter *waiter,
                                         enum conclave_status status, uint64_t *newest) {
    if (status == CONCLAVE_OK || status == CONCLAVE_STALE_TOKEN)
        store(newest, waiter->result.token);
    return status;
}

enum conclave_status conclave_lock_check(conclave_t *handle, const char *name, uint64_t token,
                                         uint64_t *newest) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lock_check_start, handle, name, token);
    return store_newest(&waiter, status, newest);
}

enum conclave_status conclave_lock_force_release(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t *lost) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_force_release_start, handle, name, token);
    return store_if_ok(status, lost, waiter.result.count);
}

enum conclave_status conclave_lock_holders(conclave_t *handle, const char *name,
                                           struct conclave_claim *claims, uint32_t max,
                                           uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = claims, .max = claims ? max : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lock_holders_start, handle, name);
    return return_list(&waiter, status, listed, count);
}

enum conclave_status conclave_lock_queue(conclave_t *handle, const char *name, uint64_t skip,
                                         struct conclave_claim *claims, uint32_t max,
                                         uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = claims, .max = claims ? max : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lock_queue_start, handle, name, skip);
    return return_list(&waiter, status, listed, count);
}

enum conclave_status conclave_election_check(conclave_t *handle, const char *name, uint64_t token,
                                             uint64_t *newest) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_election_check_start, handle, name, token);
    return store_newest(&waiter, status, newest);
}

enum conclave_status conclave_election_force_release(conclave_t *handle, const char *name,
                                                     uint64_t token, uint64_t *lost) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_election_force_release_start, handle, name, token);
    return store_if_ok(status, lost, waiter.result.count);
}

enum conclave_status conclave_election_holders(conclave_t *handle, const char *name,
                                               struct conclave_claim *claims, uint32_t max,
                                               uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = claims, .max = claims ? max : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_election_holders_start, handle, name);
    return return_list(&waiter, status, listed, count);
}

enum conclave_status conclave_election_queue(conclave_t *handle, const char *name, uint64_t skip,
                                             struct conclave_claim *claims, uint32_t max,
                                             uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = claims, .max = claims ? max : 0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_election_queue_start, handle, name, skip);
    return return_list(&waiter, status, listed, count);
}

enum conclave_status conclave_proclaim(conclave_t *handle, const char *name, uint64_t token,
                                       const void *value, uint32_t value_length) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_proclaim_start, handle, name, token, value, value_length);
}

enum conclave_status conclave_resign(conclave_t *handle, const char *name, uint64_t token) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_resign_start, handle, name, token);
}

enum conclave_status conclave_leader(conclave_t *handle, const char *name, uint64_t *token,
                                     uint64_t *lease, void *value, uint32_t *value_length) {
    struct blocking_waiter waiter = {.room = value, .room_bytes = value_length ? *value_length : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_leader_start, handle, name);
    if (status != CONCLAVE_OK) return status;
    store(token, waiter.result.token);
    store(lease, waiter.result.lease);
    if (value_length) *value_length = waiter.result.value_length;
    return status;
}

// ---------------------------------------------------------------- nodes

enum conclave_status conclave_node_status(conclave_t *handle, uint32_t endpoint,
                                          struct conclave_node *node) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_node_status_start, handle, endpoint);
    if (status == CONCLAVE_OK && node) *node = waiter.node;
    return status;
}

enum conclave_status conclave_node_counters(conclave_t *handle, uint32_t endpoint, uint64_t skip,
                                            struct conclave_counter *counters, uint32_t max,
                                            uint32_t *listed, uint64_t *count) {
    struct blocking_waiter waiter = {.list = counters, .max = counters ? max : 0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_node_counters_start, handle, endpoint, skip);
    return return_list(&waiter, status, listed, count);
}

enum conclave_status conclave_node_traces(conclave_t *handle, uint32_t endpoint, uint64_t from,
                                          struct conclave_trace *traces, uint32_t max,
                                          uint32_t *listed, uint64_t *next) {
    struct blocking_waiter waiter = {.list = traces, .max = traces ? max : 0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_node_traces_start, handle, endpoint, from);
    if (status != CONCLAVE_OK) return status;
    // The caller can read the traces that did not fit with the next call.
    if (next != NULL) *next = waiter.result.next - (waiter.result.count - waiter.result.listed);
    return return_list(&waiter, status, listed, NULL);
}
