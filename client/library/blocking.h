// What the blocking calls share: they start the asynchronous call, drive the handle until the
// result is there, and copy the result to the caller's variables.
#ifndef CONCLAVE_CLIENT_BLOCKING_H
#define CONCLAVE_CLIENT_BLOCKING_H

#include "handle.h"

struct blocking_waiter {
    // Set by the caller: where to copy what is valid only during the callback.
    void *list; // room for at most `max` elements of a result's list
    uint32_t max;
    char *room; // room for the result's value
    size_t room_bytes;
    const struct conclave_result **copy; // this and key_copy get a copy that the caller frees
    const struct conclave_entry **key_copy;

    char *reason; // the waiting thread's buffer for conclave_reason()
    bool done;
    struct conclave_result result;
    struct conclave_node node;
};

// The answer can come before the call has begun to wait, and must not wake the library's thread.
static inline void waiter_begin(conclave_t *handle) {
    if (handle->background) background_begin_receiving(handle, false);
    handle->starts_blocking = true;
}
void waiter_done(void *context, const struct conclave_result *result);
enum conclave_status waiter_wait(conclave_t *handle, struct blocking_waiter *waiter,
                                 enum conclave_status status);
// Every blocking call is built from this macro. The macro calls the _start function with the
// handle, the further arguments and a callback that fills the waiter. Then it waits, and returns
// the status. Inside a callback this is an error: the call could never finish, because the handle
// is not driven until the callback returns.
#define WAIT_FOR(waiter, start, handle, ...)                                                       \
    ({                                                                                             \
        struct handle_guard waiting = handle_guard_take(handle);                                   \
        enum conclave_status waited =                                                              \
            blocking_refuse(waiting.refused ? CONCLAVE_OTHER_THREAD : CONCLAVE_BAD_REQUEST);       \
        if (!waiting.refused && !handle_calls_back(handle)) {                                      \
            waiter_begin(handle);                                                                  \
            waited = waiter_wait(handle, waiter, start(handle, __VA_ARGS__, waiter_done, waiter)); \
        } else if (!waiting.refused) {                                                             \
            (void)blocking_explain(waited, "A callback cannot wait: use the _start function.");    \
        }                                                                                          \
        handle_guard_release(&waiting);                                                            \
        waited;                                                                                    \
    })

// For operations whose answers have no place in struct conclave_result: runs one request, and returns the
// engine's result. Copies at most `room` bytes of the result's value.
struct engine_result blocking_request(conclave_t *handle, const struct engine_call *call,
                                      void *value, size_t room);

// For a blocking call that fails before it waits: forgets the last reason, and returns the status.
enum conclave_status blocking_refuse(enum conclave_status status);
// Sets the reason unless the call has one already, and returns the status. NULL is allowed.
enum conclave_status blocking_explain(enum conclave_status status, const char *sentence);
// Were the arguments refused before the call started? Then no result has given a reason.
static inline bool waiter_was_refused(const struct blocking_waiter *waiter,
                                      enum conclave_status status) {
    return status == CONCLAVE_BAD_REQUEST && !waiter->done;
}
#define BLOCKING_BAD_NAME "A name must have 1 to 255 bytes."
#define BLOCKING_BAD_SIZE "The options are NULL, or their `size` does not fit this release."

// Stores the value if the caller wants it.
static inline void store(uint64_t *to, uint64_t value) {
    if (to) *to = value;
}
// These two store only after CONCLAVE_OK, and return the status.
static inline enum conclave_status store_if_ok(enum conclave_status status, uint64_t *to,
                                               uint64_t value) {
    if (status == CONCLAVE_OK) store(to, value);
    return status;
}
static inline enum conclave_status return_list(const struct blocking_waiter *waiter,
                                               enum conclave_status status, uint32_t *listed,
                                               uint64_t *count) {
    if (status == CONCLAVE_OK && listed) *listed = waiter->result.listed;
    return store_if_ok(status, count, waiter->result.count);
}

#endif
