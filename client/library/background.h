// The thread of conclave_options.background, which drives a set of handles (a *ring*), and the lock
// that lets other threads use them.
//
// The thread holds the lock while it processes, and sleeps without it. Other threads hold it for each
// call. Blocking calls give it up while they wait, and each is woken only for its own result.
//
// The program's callbacks can do anything: use other handles, wait for a mutex, call fork() or exit(). So
// the lock has two levels. Its mutex is held only while code of the library runs, and nobody waits for
// anything while holding it. During a callback the mutex is free, and the lock is reserved for the
// callback's thread. The state of the handles is consistent then, because a callback may use them.
// So a thread can ignore the reservation where waiting for it could last for ever:
//
//   - If callbacks of several rings wait for each other in a circle, one of them goes ahead.
//   - fork() takes all mutexes, but waits only a moment for callbacks. In the child they never end.
//   - Another thread, a *notifier*, reports losses as if the blocked callback did so. That callback
//     can't change the handles or return meanwhile.
//   - The standby thread (standby.h) renews leases.
//
// Waking a thread costs as much as a request on a fast network. So one blocking call at a time is
// the ring's *receiver*: it sleeps on its handle's socket and runs the rounds, while the ring's
// thread sleeps on. If a round reaches a callback of the program, the receiver passes it to the
// ring's thread, and waits for its end. A signal handler can hold the receiver up, so the ring's
// thread takes the socket back if it wakes up after HANDLE_ROUND_NS.
//
// A ring without `background` gets such a lock too, with its first lease, but no thread to drive it.
#ifndef CONCLAVE_CLIENT_BACKGROUND_H
#define CONCLAVE_CLIENT_BACKGROUND_H

#include <poll.h>
#include <pthread.h>

#include "conclave.h"

struct background;

// Only the lock. NULL: errno says why.
struct background *background_open(conclave_t *ring);
// Sets `background` in all handles of the ring. CONCLAVE_OK, or CONCLAVE_SYSTEM with a sentence.
enum conclave_status background_start(conclave_t *ring, char *error);
// Waits for all threads, and clears `background` in all handles. False: the handles are in use by a call
// or callback that may never return, so they can't be freed. The thread goes on.
bool background_stop(struct background *background);
// True: background_stop() has begun to tell the program that all its leases and grants are lost.
bool background_tells_close(const struct background *background);

// A thread that has the lock can take it again.
void background_lock(struct background *background);
// The same for a call that changes nothing, and so need not wait for the end of a callback.
void background_lock_to_read(struct background *background);
bool background_is_locked(const struct background *background); // by this thread
bool background_is_own_thread(const struct background *background);
// Also wakes the background thread if a handle now needs it earlier.
void background_unlock(struct background *background);
void background_unlock_all(struct background *background); // however often this thread has taken it
// With the lock: starts the thread in a child process that lacks it. False: that failed.
bool background_revive(struct background *background);
// With the lock: waits until the thread has processed once more, at most wait_ns.
void background_wait(struct background *background, uint64_t wait_ns);
// The same, but waits for background_wake(), which takes effect when the present round or
// callback has ended. False: a signal came.
bool background_await(struct background *background, uint64_t wait_ns);
void background_wake(struct background *background, pthread_t thread); // if it waits
// With the lock: call these around code of the program that is no callback, so that other threads
// can use the handles meanwhile. Pass the result of the first as `depth`.
uint32_t background_leave(struct background *background);
void background_return(struct background *background, uint32_t depth);

// With the lock, before a blocking call on this handle sends its request: makes this thread the
// receiver, unless there is one or it would not pay. Only an agent `runs_callbacks`, because none
// of its callbacks is code of the program.
void background_begin_receiving(conclave_t *handle, bool runs_callbacks);
void background_end_receiving(struct background *background); // if this thread is the receiver
bool background_is_receiver(const struct background *background);
// For the receiver: waits for a packet, a timer or background_wake(), at most wait_ns, and runs a
// round. With wait_ns 0, it only yields the CPU. Afterwards the thread may no longer be the
// receiver. False: a signal came.
bool background_receive(struct background *background, uint64_t wait_ns);
// With the lock. If this thread is a receiver that must not run callbacks, has the ring's thread
// call the function with the lock, and returns true after its end.
bool background_pass(struct background *background, void (*function)(void *), void *context);

// With the lock: call these around a callback. Pass the result of the first as `depth`.
uint32_t background_begin_callback(struct background *background, bool is_loss);
void background_end_callback(struct background *background, uint32_t depth);

// Starts the standby thread, unless it runs. `run` has the mutex. False: errno says why not.
bool background_start_standby(struct background *background, void (*run)(conclave_t *ring));
// For `run`: frees the mutex until this time, or until one of the descriptors is readable. Without
// descriptors, background_wake_standby() also ends the sleep. False: `run` must return.
bool background_standby_sleep(struct background *background, struct pollfd *polls, nfds_t count,
                              uint64_t until_ns);
void background_wake_standby(struct background *background);     // with the mutex
void background_tell_losses_soon(struct background *background); // the same

// Waits until each thread that now runs code of the library under such a lock has left that code.
void background_synchronize(void);

#endif
