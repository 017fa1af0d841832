// pthread_cancel() must not end a thread in the middle of the library's work. So code that reaches a
// cancellation point, such as a system call or a callback, postpones the cancellation.
// handle_round() lets it happen.
#ifndef CONCLAVE_CLIENT_CANCEL_H
#define CONCLAVE_CLIENT_CANCEL_H

#include <pthread.h>

static inline int cancel_postpone(bool needed) {
    int before = PTHREAD_CANCEL_DISABLE;
    if (needed) (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    return before;
}
static inline void cancel_restore(const int *before) {
    int ignored;
    if (*before == PTHREAD_CANCEL_ENABLE) (void)pthread_setcancelstate(*before, &ignored);
}
// Both last until the end of the block.
#define POSTPONE_CANCEL_IF(needed)                                                                 \
    __attribute__((cleanup(cancel_restore), unused)) int cancel_state = cancel_postpone(needed)
#define POSTPONE_CANCEL() POSTPONE_CANCEL_IF(true)

#endif
