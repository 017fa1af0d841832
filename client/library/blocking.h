// What the blocking calls share: they start the asynchronous call, drive the handle until the
// result is there, and copy the result to the caller's variables.
#ifndef CONCLAVE_CLIENT_BLOCKING_H
#define CONCLAVE_CLIENT_BLOCKING_H

#include "handle.h"

struct waiter {
    bool done;
    bool too_small; // the caller's room was
    struct conclave_result result;
    struct conclave_node node;
    void *list; // the caller's room for at most `max` records
    uint32_t max;
    char *room; // the caller's room for the texts of the records, or for one value
    size_t room_bytes;
};

void waiter_done(void *context, const struct conclave_result *result);
enum conclave_status waiter_wait(conclave_t *handle, struct waiter *waiter,
                                 enum conclave_status status);
// Starts a call that reports to the local variable `waiter`, and waits for it. Inside a callback
// this is an error: the call could never finish, because the handle is not driven until the
// callback returns.
#define WAIT_FOR(handle, start)                                                                    \
    ({                                                                                             \
        struct handle_turn waiting = handle_take_turn(handle);                                     \
        enum conclave_status waited =                                                              \
            waiting.refused ? CONCLAVE_OTHER_THREAD                                                \
            : handle_calls_back(handle)                                                            \
                ? CONCLAVE_BAD_REQUEST                                                             \
                : waiter_wait(handle, &waiter, (handle->starts_blocking = true, start));           \
        handle_end_turn(&waiting);                                                                 \
        waited;                                                                                    \
    })

// Stores the value if the caller wants it.
static inline void store(uint64_t *to, uint64_t value) {
    if (to) *to = value;
}
static inline void store_list(const struct waiter *waiter, uint32_t *listed, uint64_t *count) {
    if (listed) *listed = waiter->result.listed;
    store(count, waiter->result.count);
}

#endif
