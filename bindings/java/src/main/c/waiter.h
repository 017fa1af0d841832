// A thread that waits for the DONE of one call. The thread that receives the answer wakes it
// directly, which saves the change to the dispatcher's thread.
#ifndef CONCLAVE_JAVA_WAITER_H
#define CONCLAVE_JAVA_WAITER_H

#include "conclave/agent.h"

struct java_waiter;

struct java_waiter *waiter_new(void); // NULL: there is no memory
// Only after the waiter was woken, or if its call has not started.
void waiter_free(struct java_waiter *waiter);

// A waiter is woken exactly once: by waiter_done() as the `done` of its call, with the waiter as
// the context, or by waiter_wake() after conclave_agent_end() has cancelled that call.
void waiter_done(void *context, const struct conclave_completion *completion);
void waiter_wake(struct java_waiter *waiter);

void waiter_await(struct java_waiter *waiter);
// After waiter_done(): the whole frame of frame_answer(). The frame and its reason stay valid until
// waiter_free(). NULL: there was no memory for a large answer.
uint64_t *waiter_answer(struct java_waiter *waiter);

#endif
