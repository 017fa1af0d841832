// What Python cannot do itself. Mostly these are the calls that any thread may make while another
// one closes the handles. Other languages would hold a mutex for that. Python cannot: a signal
// handler may interrupt the holder and call the package. So the mutex is here, where no handler of
// Python runs.
#include <pthread.h>

#include "conclave.h"

// Takes a completion, unless *next still has one. A result would be lost if ctypes had no memory
// to wrap it.
void conclave_python_take(conclave_queue_t *queue, uint64_t wait_ms,
                          const struct conclave_completion **next);
// After this, *handles is NULL, and the calls below do nothing and return 0.
void conclave_python_close(conclave_handles_t **handles);
uint64_t conclave_python_remaining_ms(conclave_handles_t *const *handles, uint32_t group,
                                      uint64_t lease);
uint64_t conclave_python_kept(conclave_handles_t *const *handles, uint32_t group, const char *name,
                              uint64_t lease);
void conclave_python_watchdog(conclave_handles_t *const *handles, uint32_t limit_ms);

static pthread_mutex_t closing = PTHREAD_MUTEX_INITIALIZER;

static void unlock_in_child(void) {
    closing = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

__attribute__((constructor)) static void begin(void) {
    pthread_atfork(NULL, NULL, unlock_in_child);
}

void conclave_python_take(conclave_queue_t *queue, uint64_t wait_ms,
                          const struct conclave_completion **next) {
    if (!*next) *next = conclave_queue_take(queue, wait_ms);
}

void conclave_python_close(conclave_handles_t **handles) {
    pthread_mutex_lock(&closing);
    conclave_handles_t *open = *handles;
    *handles = NULL;
    pthread_mutex_unlock(&closing);
    conclave_handles_close(open);
}

uint64_t conclave_python_remaining_ms(conclave_handles_t *const *handles, uint32_t group,
                                      uint64_t lease) {
    pthread_mutex_lock(&closing);
    uint64_t remaining_ms =
        *handles ? conclave_lease_remaining_ms(conclave_handles_at(*handles, group), lease) : 0;
    pthread_mutex_unlock(&closing);
    return remaining_ms;
}

uint64_t conclave_python_kept(conclave_handles_t *const *handles, uint32_t group, const char *name,
                              uint64_t lease) {
    pthread_mutex_lock(&closing);
    uint64_t token =
        *handles ? conclave_lock_kept(conclave_handles_at(*handles, group), name, lease) : 0;
    pthread_mutex_unlock(&closing);
    return token;
}

void conclave_python_watchdog(conclave_handles_t *const *handles, uint32_t limit_ms) {
    pthread_mutex_lock(&closing);
    if (*handles) conclave_watchdog(conclave_handles_at(*handles, 0), limit_ms);
    pthread_mutex_unlock(&closing);
}
