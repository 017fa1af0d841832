// Runs `conclave dev` with three real nodes, for tests of the library.
#ifndef CLIENT_LIVE_H
#define CLIENT_LIVE_H

#include "conclave.h"

#if defined(__SANITIZE_THREAD__) || defined(__SANITIZE_ADDRESS__)
#define LIVE_SANITIZED
#endif

// Group setup and teardown for cmocka. The first argument of each test program is the path of
// conclave; main() stores it in live_conclave.
extern const char *live_conclave;
extern uint32_t live_groups; // number of groups in the cluster, 1 or 2
int live_start(void **state);
int live_stop(void **state);
conclave_t *live_open(void); // a new handle
const char *live_endpoints(void);
// Opens a lease that the handle renews.
uint64_t live_lease(conclave_t *handle, uint64_t ttl_ms);
// Acquires an exclusive lock. `grant` may be NULL.
enum conclave_status live_lock(conclave_t *handle, const char *name, uint64_t lease,
                               uint64_t wait_ms, struct conclave_grant *grant);
// The same for a shared lock, without waiting.
enum conclave_status live_share(conclave_t *handle, const char *name, uint64_t lease,
                                struct conclave_grant *grant);
// Tries an acquire of conclave_call(), which has no grant and allows re-entry. `token` may be NULL.
// With CONCLAVE_WOULD_BLOCK, *token is a holder's.
enum conclave_status live_try_token(conclave_t *handle, const char *name, uint64_t lease,
                                    enum conclave_lock_mode mode, uint64_t *token);
// The library's counter with this name.
uint64_t live_counter(const conclave_t *handle, const char *name);
enum conclave_status live_put(conclave_t *handle, const char *name, const char *text);
enum conclave_status live_get_start(conclave_t *handle, const char *name, conclave_done_fn done,
                                    void *context);
// A callback that stores the status in its context, an enum conclave_status.
void live_note_status(void *context, const struct conclave_result *result);

// True if there is a run of five pairs of blocking calls in which no other thread of the process
// wakes up, and this one sleeps at most once for each call. A timer or a slow node can spoil any
// run, so it tries many. If each answer wakes a second thread, all of them fail.
bool live_pairs_wake_no_thread(void (*make_pair)(void *context), void *context);

struct live_outcome {
    _Atomic enum conclave_status status; // start with CONCLAVE_QUEUED. It is written last
    uint64_t token;
    uint64_t count;
    struct conclave_grant grant;
};
// A callback whose context is a struct live_outcome.
void live_note_outcome(void *context, const struct conclave_result *result);

// Asserts the status, and prints the call if it is different.
#define ok(call)           live_expect(call, CONCLAVE_OK, #call, __FILE__, __LINE__)
#define is(expected, call) live_expect(call, expected, #call, __FILE__, __LINE__)
// Drives the handle until the condition is true, for at most 10 s.
#define soon(handle, condition)                                                                    \
    do {                                                                                           \
        for (int round = 0; round < 1000 && !(condition); round++) conclave_pump(handle, 10);      \
        assert_true(condition);                                                                    \
    } while (0)
void live_expect(enum conclave_status status, enum conclave_status expected, const char *what,
                 const char *file, int line);

#endif
