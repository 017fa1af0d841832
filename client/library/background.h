// The thread that drives a ring of handles (conclave_options.background), and the lock that lets other
// threads use them.
//
// The thread holds the lock while it processes, and sleeps without it. Other threads hold it for each
// call. Blocking calls give it up while they wait for the next round. fork() takes all these locks, so
// a child gets its handles in a consistent state.
#ifndef CONCLAVE_CLIENT_BACKGROUND_H
#define CONCLAVE_CLIENT_BACKGROUND_H

#include "conclave.h"

struct background;

// Sets `background` in all handles of the ring. CONCLAVE_OK, or CONCLAVE_SYSTEM with a sentence.
enum conclave_status background_start(conclave_t *ring, char *error);
// Waits for the thread, and clears `background` in all handles.
void background_stop(struct background *background);

// A thread that has the lock can take it again.
void background_lock(struct background *background);
// Also wakes the thread if a handle now needs it earlier.
void background_unlock(struct background *background);
// With the lock: starts a thread if this is a child process without one. False: that failed.
bool background_revive(struct background *background);
// With the lock: waits until the thread has processed once more, at most wait_ns.
void background_wait(struct background *background, uint64_t wait_ns);

#endif
