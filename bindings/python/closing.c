// The two questions that any Python thread may ask while another one closes the handles. Other
// languages would hold a mutex for that. Python cannot: a signal handler may interrupt the holder
// and call the package. So the mutex is here, where no handler of Python runs.
#include <pthread.h>

#include "conclave.h"

// After this, *handles is NULL, and the answer to both questions is 0.
void conclave_python_close(conclave_handles_t **handles);
uint64_t conclave_python_remaining_ms(conclave_handles_t *const *handles, uint32_t group,
                                      uint64_t lease);
uint64_t conclave_python_kept(conclave_handles_t *const *handles, uint32_t group, const char *name,
                              uint64_t lease);

static pthread_mutex_t closing = PTHREAD_MUTEX_INITIALIZER;

static void unlock_in_child(void) {
    closing = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

__attribute__((constructor)) static void begin(void) {
    pthread_atfork(NULL, NULL, unlock_in_child);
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
