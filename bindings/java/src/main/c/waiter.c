// Lets a Java thread wait for the result of one call. See waiter.h.
#include "waiter.h"

#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include "frames.h"

struct java_waiter {
    sem_t woken;
    uint64_t *large; // an answer that does not fit into `small`
    uint64_t small[2 * ANSWER_SLOTS];
    char reason[CONCLAVE_MESSAGE_BYTES];
};

struct java_waiter *waiter_new(void) {
    struct java_waiter *waiter = malloc(sizeof *waiter);
    if (!waiter) return NULL;
    (void)sem_init(&waiter->woken, 0, 0);
    waiter->large = NULL;
    return waiter;
}

void waiter_free(struct java_waiter *waiter) {
    (void)sem_destroy(&waiter->woken);
    free(waiter->large);
    free(waiter);
}

uint64_t *waiter_answer(struct java_waiter *waiter) {
    return waiter->small[ANSWER_SIZE] <= sizeof waiter->small ? waiter->small : waiter->large;
}

void waiter_done(void *context, const struct conclave_completion *completion) {
    struct java_waiter *waiter = context;
    frame_answer(waiter->small, sizeof waiter->small, completion);
    size_t bytes = waiter->small[ANSWER_SIZE];
    if (bytes > sizeof waiter->small && (waiter->large = malloc(bytes)) != NULL)
        frame_answer(waiter->large, bytes, completion);
    uint64_t *answer = waiter_answer(waiter);
    if (answer && completion->result->reason) {
        (void)snprintf(waiter->reason, sizeof waiter->reason, "%s", completion->result->reason);
        answer[ANSWER_REASON] = (uintptr_t)waiter->reason;
    }
    waiter_wake(waiter);
}

void waiter_wake(struct java_waiter *waiter) {
    (void)sem_post(&waiter->woken);
}

void waiter_await(struct java_waiter *waiter) {
    while (sem_wait(&waiter->woken) != 0) continue; // a signal has come
}
