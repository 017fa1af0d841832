// This folder implements the public API of conclave.h. A handle is the engine with a transport, a
// clock and the caller's callbacks. Begin with handle.c (opening) and drive.c (the event loop).
#ifndef CONCLAVE_CLIENT_HANDLE_H
#define CONCLAVE_CLIENT_HANDLE_H

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "alarm.h"
#include "background.h"
#include "base.h"
#include "cancel.h"
#include "common/name.h"
#include "endpoints.h"
#include "engine.h"
#include "gateway_api.h"
#include "sealing.h"
#include "sized.h"
#include "standby.h"
#include "transport.h"
#include "voters.h"
#include "yielding.h"

// A longer batch is sent in portions. The cluster then works while the program starts the rest, and
// the requests are still in the cache when they are sent.
#define HANDLE_GATHERED_MAX 256u
#define HANDLE_USER_BYTES   33u

// ---- owner.c: does a handle belong to this process, or did fork() copy it from the parent?
// The kernel fills a page with zeros in every child process (MADV_WIPEONFORK, Linux 4.14). So one
// read answers the question, while getpid() would be a system call. The page also works after
// clone(), which pthread_atfork() does not notice.
struct handle_owner {
    atomic_uint *mark; // 1, or 0 in a child; NULL: the kernel does not support this
    pid_t process;
};

// This process becomes the owner.
void owner_take(struct handle_owner *owner);
void owner_end(struct handle_owner *owner);

static inline bool owner_is_here(const struct handle_owner *owner) {
    if (owner->mark) return atomic_load_explicit(owner->mark, memory_order_relaxed) != 0;
    return owner->process == getpid();
}

struct handle_call { // an operation of the caller, until its callback
    conclave_t *handle;
    struct handle_call *next_free;
    conclave_done_fn done;
    void *context;
    pthread_t waiter;      // the thread whose blocking call waits for the operation; 0: none
    bool abandoned;        // the program has given it up, and gets no callback
    uint8_t gain;          // enum queue_gain: what its result gives the program
    struct key_task *task; // NULL: the operation is no task
};

// As an id: the watch is closed, but a request still uses its slot.
#define HANDLE_WATCH_CLOSING UINT64_MAX

struct handle_watch {
    conclave_t *handle;
    pthread_t waiter; // as in handle_call
    uint64_t id;      // as the engine calls it; 0: this slot is free
    void (*on_event)(void *context, const struct conclave_event *event);
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void (*on_quorum)(void *context, bool has_answered); // after each check; or NULL
    void *context;
    bool queued;          // the watch's events go to the queue
    bool held_back;       // paused by an agent (conclave/agent.h), whose program lags
    bool of_keys;         // key_watch.c has opened the watch, and chosen its id
    bool requires_quorum; // the watch ends if the cluster loses its quorum
    bool awaits_quorum;   // requires_quorum or on_quorum was set when the open check began
};

struct conclave {
    struct engine *engine;
    conclave_t *next; // ring of the handles that are driven together; alone: itself
    void *memory;     // of the engine
    struct transport *transport;
    conclave_queue_t *queue;       // or NULL
    struct voter_list voters;      // count 0: the cluster runs Raft
    struct sealing *sealing;       // encrypts frames. NULL: the handle has no credentials
    struct background *background; // NULL: the program drives the handle
    struct standby *standby;       // the own_standby of one handle of the ring
    struct revoker *revoker;       // revokes our leases after our exit. NULL: no revoke_on_exit
    _Atomic pthread_t user;        // without `background`: the thread that is in a call; 0: none
    atomic_bool contested;         // a second thread has been refused
    atomic_bool interrupted;       // conclave_interrupt()
    // conclave_close() could not free the handle, because it was in use. The next round ends its work.
    atomic_bool abandoned;
    _Atomic uint32_t watchdog_ms; // these two: conclave_watchdog()
    _Atomic uint64_t alive_ns;
    atomic_bool has_kept; // an acquire has had keep_ms, so locks may outlast their release
    bool closing; // conclave_close() gives back locks, and callbacks hear only CONCLAVE_CLOSED
    bool closed;
    bool is_polled;            // by its options, or because it is on a DPDK port
    bool accepts_open;         // as in the options
    struct handle_owner owner; // the process that uses this handle
    bool shares_transport;     // the transport still belongs to the parent process: don't use it
    bool calling_back;         // inside conclave_process(), which sends at its end
    bool batching;             // after conclave_batch_begin()
    // A blocking call is starting its operation or watch, so the context is on its thread's stack.
    bool starts_blocking;
    bool refused;      // operations have failed because no node accepts the credentials
    bool unread;       // the last round has left datagrams in the transport
    uint32_t gathered; // operations that were started since the last packet was sent
    uint32_t call_count;
    struct handle_call *calls;
    struct handle_call *free_calls;
    char *tasks; // engine_task_bytes() for each call
    uint64_t timeout_ns;
    uint64_t processed_ns;          // when the last round began
    _Atomic uint64_t holder_due_ns; // engine_next_timeout_of_holder() after that round
    uint64_t start_ns, start_tick;  // a cached clock reading, and the coarse clock then
    uint64_t polls_until_ns;        // until then, rounds poll instead of sleeping
    struct yielding yielding;
    bool has_had_lease; // only then is a sleep worth the descriptor of an alarm
    struct alarm alarm; // for the sleeps of the whole ring
    bool has_epoll;
    int epoll_fd; // stands for the socket in those sleeps: see background_begin_receiving()
    struct {
        void (*function)(void *context); // NULL: nothing is planned
        void *context;
        uint64_t time_ns;
    } planned; // the agent's timer, which handle_call_at() sets
    uint32_t watch_count;
    struct handle_watch *watches;
    struct key_watch *key_watches; // one for each watch
    uint64_t key_watches_opened;
    // Of the next check. 0: no watch needs one; UINT64_MAX: a check is open.
    uint64_t quorum_check_ns;
    void (*on_notice)(void *context, enum conclave_notice notice, uint64_t value);
    void (*on_taken)(void *context, const char *name, uint64_t token, enum conclave_status reason);
    void *context;                      // for both
    uint64_t guarded_token;             // of the `conclave lock` or `elect` that runs us; or 0
    struct conclave_result lock_result; // reused for successful acquires and releases, for speed
    struct standby own_standby;
    conclave_t *deputy; // of the standby thread; or NULL
    struct handle_endpoints endpoints;
    char user_name[HANDLE_USER_BYTES];
};

// ---- the guard, which lets only one thread use a handle at a time
// A public function begins with HANDLE_USE(), or with HANDLE_READ() if its handle is const.
struct handle_guard {
    bool refused;
    _Atomic pthread_t *user; // the field to clear at the release; or NULL
    struct background *background;
    struct standby *standby; // whose biased lock was taken; or NULL
};
static inline struct handle_guard handle_guard_take(conclave_t *handle) {
    struct standby *standby = handle->standby;
    if (handle->background) {
        background_lock(handle->background);
        (void)background_revive(handle->background);
        return (struct handle_guard){.background = handle->background};
    }
    pthread_t self = pthread_self(), none = 0;
    bool is_nested = atomic_load_explicit(&handle->user, memory_order_relaxed) == self;
    if (is_nested && standby_depth(standby) > 0) return (struct handle_guard){};
    if (standby_is_shared(standby) && background_is_own_thread(standby->lock)) { // in on_lost
        background_lock(standby->lock);
        return (struct handle_guard){.background = standby->lock};
    }
    if (!is_nested && !atomic_compare_exchange_strong(&handle->user, &none, self)) {
        atomic_store(&handle->contested, true);
        return (struct handle_guard){.refused = true};
    }
    standby_enter(standby);
    return (struct handle_guard){.user = is_nested ? NULL : &handle->user, .standby = standby};
}
static inline void handle_guard_release(const struct handle_guard *guard) {
    if (guard->standby) standby_leave(guard->standby);
    if (guard->user) atomic_store_explicit(guard->user, 0, memory_order_release);
    if (guard->background) background_unlock(guard->background);
}

struct handle_reader { // one of the two is NULL
    atomic_bool *is_reading;
    struct background *lock;
};
static inline struct handle_reader handle_begin_reading(const conclave_t *handle) {
    struct standby *standby = handle->standby;
    if (!handle->background) {
        atomic_store_explicit(&standby->is_reading, true, memory_order_relaxed);
        atomic_signal_fence(memory_order_seq_cst); // as in standby_try_enter()
        if (!standby_is_shared(standby)) return (struct handle_reader){&standby->is_reading};
        atomic_store_explicit(&standby->is_reading, false, memory_order_release);
    }
    background_lock_to_read(standby->lock);
    return (struct handle_reader){.lock = standby->lock};
}
static inline void handle_end_reading(const struct handle_reader *reader) {
    if (reader->lock)
        background_unlock(reader->lock);
    else
        atomic_store_explicit(reader->is_reading, false, memory_order_release);
}
// This thread has the handle until the end of the block. If another thread has the handle, the
// enclosing function returns the second argument.
#define HANDLE_USE(handle, ...)                                                                    \
    __attribute__((cleanup(handle_guard_release))) struct handle_guard guard =                     \
        handle_guard_take(handle);                                                                 \
    if (guard.refused) return __VA_ARGS__
#define HANDLE_READ(handle)                                                                        \
    __attribute__((cleanup(handle_end_reading), unused)) struct handle_reader reader =             \
        handle_begin_reading(handle)

// ---- queue.c: the completion queue of conclave/queue.h
// The queue's callbacks get only the program's context. So HANDLE_CALLBACK() leaves a queue_filler
// in a thread-local variable, which tells the callbacks their queue.
enum queue_gain : uint8_t { // what must be given up if a result with CONCLAVE_OK is withdrawn
    QUEUE_GAIN_NOTHING = 0,
    QUEUE_GAIN_HOLD,
    QUEUE_GAIN_LEASE,
    QUEUE_GAIN_ADOPTION, // an adopted lease, which must not be revoked
    QUEUE_GAIN_TOKEN,    // the result does not name its lock, so it can't be withdrawn
};

struct queue_filler {
    conclave_queue_t *queue;
    conclave_t *handle;
    enum queue_gain gain;
    bool has_added;
    struct queue_filler *outer; // a callback may drive another handle
};
void queue_begin_filling(struct queue_filler *filler);
void queue_end_filling(const struct queue_filler *filler);

void queue_add(conclave_queue_t *queue, const struct conclave_completion *completion);
bool queue_is_full(const conclave_queue_t *queue);

struct queue_gains { // what a withdrawn result would have given the program. 0: nothing
    uint64_t hold, lease, adopted;
};
// Removes the result of this handle with this context. False: there is none that can be removed.
bool queue_withdraw(conclave_queue_t *queue, const conclave_t *handle, const void *context,
                    struct queue_gains *gains);

// ---- callbacks: the library calls them only in a block with HANDLE_CALLBACK()
struct handle_callback {
    struct background *lock; // NULL: the thread had only the biased lock
    struct standby *standby;
    uint32_t depth;
    struct queue_filler filler;
};
static inline void handle_begin_callback(struct handle_callback *callback, bool is_loss) {
    if (callback->filler.queue) queue_begin_filling(&callback->filler);
    if (!callback->lock && standby_is_locked(callback->standby))
        callback->lock = callback->standby->lock;
    callback->depth = callback->lock ? background_begin_callback(callback->lock, is_loss)
                                     : standby_step_out(callback->standby);
}
static inline void handle_end_callback(struct handle_callback *callback) {
    if (callback->filler.queue) queue_end_filling(&callback->filler);
    if (callback->lock)
        background_end_callback(callback->lock, callback->depth);
    else
        standby_step_in(callback->standby, callback->depth);
}
#define HANDLE_CALLBACK_OF(handle, is_loss)                                                        \
    __attribute__((cleanup(handle_end_callback))) struct handle_callback callback = {              \
        (handle)->background, (handle)->standby, .filler = {(handle)->queue, (handle)}};           \
    handle_begin_callback(&callback, is_loss)
#define HANDLE_CALLBACK(handle) HANDLE_CALLBACK_OF(handle, false)

// Calls a function with such a block, on the thread to which the program's callbacks belong.
static inline void handle_call_back(const conclave_t *handle, void (*function)(void *),
                                    void *context) {
    if (!handle->background || !background_pass(handle->background, function, context))
        function(context);
}

// Call these around a sleep, or code of the program that is no callback.
struct handle_absence {
    conclave_t *handle;
    struct background *lock; // as in handle_callback
    uint32_t depth;
};
static inline struct handle_absence handle_step_out(conclave_t *handle) {
    struct standby *standby = handle->standby;
    if (handle->background || standby_is_locked(standby))
        return (struct handle_absence){handle, standby->lock, background_leave(standby->lock)};
    return (struct handle_absence){handle, NULL, standby_step_out(standby)};
}
static inline void handle_step_in(struct handle_absence absence) {
    if (absence.lock)
        background_return(absence.lock, absence.depth);
    else
        standby_step_in(absence.handle->standby, absence.depth);
}

// The program exits, and OpenSSL has cleaned up. Handles with credentials are silent from then on.
__attribute__((visibility("hidden"))) extern atomic_bool handle_openssl_is_gone;

const char *handle_problem(const conclave_t *handle); // conclave_problem() under the guard
// The caller flushes the transport.
static inline void handle_transmit(conclave_t *handle, uint64_t now_ns,
                                   const struct engine_datagram *datagram) {
    if (!handle->sealing)
        handle->transport->ops->send(handle->transport, now_ns, datagram);
    else if (!atomic_load(&handle_openssl_is_gone))
        sealing_send(handle->sealing, now_ns, datagram);
}
// Starts the background thread for the handle and its ring. After a failure, close the handles.
enum conclave_status handle_start_background(conclave_t *handle, char *error);

// ---- drive.c
// Every function that drives or changes a handle calls this first. In a child process after fork(),
// the first call makes the handle the child's own: see client/engine/requests/session.c.
void handle_enter(conclave_t *handle);
void handle_send(conclave_t *handle); // like handle_flush(), but also in a batch
// For the agent that owns the handle, under the guard: a round calls the function once, as a
// callback, at the earliest time that was given since its last call.
void handle_call_at(conclave_t *handle, uint64_t time_ns, void (*function)(void *), void *context);
// From now on, drives this handle together with `other` and its ring.
void handle_join(conclave_t *handle, conclave_t *other);
// Is a callback of this handle running, or of another one in its ring?
bool handle_calls_back(const conclave_t *handle);
// Waits for a packet or a timer of any handle in the ring, at most wait_ns, and processes all of
// them. False: a signal interrupted the wait. If the thread is cancelled, the function does not
// return: it drops the thread's blocking calls, and releases its guard.
bool handle_round(conclave_t *handle, uint64_t wait_ns);
// The same for a thread that waits only for its own blocking call or watch. With a background
// thread, a caller that is not the receiver sleeps until handle_wake() or for wait_ns.
bool handle_await(conclave_t *handle, uint64_t wait_ns);
// If the cluster is near, this thread's rounds of the next moment poll instead of sleeping.
void handle_begin_polling(conclave_t *handle);
void handle_end_waiting(conclave_t *handle); // the thread no longer polls or receives
void handle_close_epoll(conclave_t *handle);
static inline void handle_wake(const conclave_t *handle, pthread_t waiter) {
    if (handle->background && waiter != 0) background_wake(handle->background, waiter);
}
// Blocking calls notice conclave_interrupt() and pthread_cancel() after this time at the latest.
#define HANDLE_ROUND_NS (100 * MS_NS)
void handle_process(conclave_t *handle); // conclave_process() for the library's own calls
// The steps of handle_round(). A time of 0 means at once, and UINT64_MAX never.
uint64_t handle_ring_due_ns(const conclave_t *handle);
#define HANDLE_POLLS_MAX (CONCLAVE_GROUPS_MAX + 1)
nfds_t handle_ring_polls(conclave_t *handle, struct pollfd polls[HANDLE_POLLS_MAX],
                         uint64_t until_ns);
uint64_t handle_sleep_ns(uint64_t time_ns); // how long to sleep in order to be awake then
bool handle_sleep(struct pollfd *polls, nfds_t count, uint64_t until_ns); // false: a signal came
void handle_process_ring(conclave_t *handle);

// ---- start.c: starting operations
struct handle_target { // what the engine calls at the end of the operation
    engine_done_fn done;
    struct handle_call *call;
};
// The time for an operation that starts now. Operations that are sent together share one reading of
// the clock, for as long as the kernel's coarse clock stands still. The coarse clock is much
// cheaper, and ticks every 1 to 10 ms. So timeouts may begin that much too early. Releases must not
// use this time: a release that is answered locally must notice that its lease has run out.
uint64_t handle_start_ns(conclave_t *handle);
// Reserves a slot for the caller's callback. False: all slots are in use.
bool handle_take_call(conclave_t *handle, conclave_done_fn done, void *context,
                      struct handle_target *target);
static inline void handle_free_call(struct handle_call *call) {
    call->waiter = 0;
    call->done = NULL;
    call->abandoned = false;
    call->task = NULL;
    call->gain = QUEUE_GAIN_NOTHING;
    call->next_free = call->handle->free_calls;
    call->handle->free_calls = call;
}
// To be called with the status of the engine's start function. Frees the slot if the operation was
// not started, and sends packets.
enum conclave_status handle_started(conclave_t *handle, const struct handle_target *target,
                                    enum wire_status_code status);
// Does all these steps for engine_start(), and takes the guard.
enum conclave_status handle_start(conclave_t *handle, const struct engine_call *engine_call,
                                  conclave_done_fn done, void *context);
// Drops the blocking calls and watches of a thread that will not return to them, because its stack
// may get reused. 0: of all threads.
void handle_drop_blocking(conclave_t *handle, pthread_t thread);
// Ends the acquire that this thread waits for, if any, with CONCLAVE_CANCELLED. With leases_too, also a
// lease that it is opening.
void handle_give_up(conclave_t *handle, bool leases_too);
void handle_close_unwanted(conclave_t *handle, uint64_t lease); // the lease's opening was abandoned
bool handle_take_name(const char *name, uint32_t *length);      // false: its length is invalid

// ---- keys.c: like handle_start(), for names that are C strings
enum conclave_status handle_start_named(conclave_t *handle, struct engine_call *call,
                                        const char *name, const void *value, uint32_t value_length,
                                        conclave_done_fn done, void *context);

// ---- locks.c: like handle_start(), for locks and leaderships
enum conclave_status handle_acquire(conclave_t *handle,
                                    const struct engine_acquire_options *acquire,
                                    conclave_done_fn done, void *context);
enum conclave_status handle_acquire_all(conclave_t *handle, const char *const *names,
                                        uint32_t count, uint64_t lease, uint64_t wait_ms,
                                        const struct engine_user *user, conclave_done_fn done,
                                        void *context);
enum conclave_status handle_release(conclave_t *handle, uint8_t space, const char *name,
                                    uint64_t token, uint64_t lease, conclave_done_fn done,
                                    void *context);

static inline bool handle_is_fence(uint8_t kind) { // of a step, as the program gives it
    return kind == CONCLAVE_IF_GRANT || kind == CONCLAVE_IF_LOCK || kind == CONCLAVE_IF_EXCLUSIVE ||
           kind == CONCLAVE_IF_LEADER;
}

// ---- grants.c: acquire and release a kept lock without a request (see kept.c), under the guard.
// But these do not drive the handle, so no callback runs. False: nothing has happened.
bool handle_reuse_grant(conclave_t *handle, const struct engine_acquire_options *acquire,
                        struct conclave_grant *grant);
bool handle_leave_kept_grant(const struct conclave_grant *grant);

// ---- kept.c: locks that stay with the handle after their release, for the next acquire
// Before the handle is closed: gives back the locks that are only kept, and waits for a moment.
void handle_give_back_all(conclave_t *handle);
static inline bool handle_times_fit(uint64_t wait_ms, uint64_t keep_ms) {
    return (wait_ms == CONCLAVE_WAIT_FOREVER || wait_ms <= CONCLAVE_TTL_MS_MAX) &&
           (keep_ms == CONCLAVE_KEEP_FOREVER || keep_ms <= CONCLAVE_TTL_MS_MAX);
}
static inline uint64_t handle_keep_ns(uint64_t keep_ms) {
    return keep_ms == CONCLAVE_KEEP_FOREVER ? UINT64_MAX : keep_ms * MS_NS;
}
// The fast path of a blocking acquire or release of a kept lock. 0 or false: nothing happened.
uint64_t handle_reuse_kept(conclave_t *handle, const struct engine_acquire_options *acquire,
                           uint64_t *hold);
bool handle_release_kept_hold(conclave_t *handle, uint64_t hold);

// ---- blocking.c
// A recipe that waits begins with RECIPE_INTERRUPTIBLE(). After conclave_interrupt(), all its blocking
// calls together get a moment more, in which the recipe can clean up if the cluster answers. Then
// the calls return CONCLAVE_CANCELLED, and their requests go on without them.
struct interruptible {
    const conclave_t *handle;
    uint64_t end_ns; // 0: no interruption has been noticed
};
struct interruptible interruptible_begin(const conclave_t *handle); // returns what to restore
void interruptible_end(const struct interruptible *before);
#define RECIPE_INTERRUPTIBLE(handle)                                                               \
    __attribute__((cleanup(interruptible_end), unused)) struct interruptible outer_recipe =        \
        interruptible_begin(handle)

// ---- holders.c
void holder_find_user(char name[HANDLE_USER_BYTES]);
// Writes the note of a lease that this program holds. Returns its length, or 0 if the options are wrong.
uint16_t holder_write(const conclave_t *handle, const struct conclave_lease_options *options,
                      char note[WIRE_NOTE_MAX]);
// The texts of the result point into `note`, which ends with a zero.
struct conclave_holder holder_read(const char *note, uint32_t length);

// ---- revocation.c
// The message for credentials that were issued before the time up to which their name is revoked.
// Valid until this thread's next call.
const char *revocation_sentence(uint64_t issued_s, uint64_t before_s);

// ---- revoker.c: a helper process that revokes the handle's leases when the program has ended
// Sets handle->revoker, and starts its process. After a failure, `error` contains a sentence.
enum conclave_status revoker_open(conclave_t *handle, uint32_t lease_count, bool accepts_open,
                                  char error[CONCLAVE_ERROR_BYTES]);
// Starts a revoker process for a child of fork(), which needs its own. Elsewhere, does nothing.
enum conclave_status revoker_start(conclave_t *handle, char error[CONCLAVE_ERROR_BYTES]);
// For engine_options.note_lease. context: the handle.
void revoker_note_lease(void *context, uint32_t slot, uint64_t lease, uint64_t deadline_ns);
void revoker_close(struct revoker *revoker); // NULL is allowed. The process ends within a second
// For a binding that deletes the library's file after loading it: keeps that file open.
void conclave_private_keep_code(void);

// ---- results.c
// Reports the result of an operation to the caller. context: its struct handle_call.
void handle_tell(void *context, const struct engine_result *from);
const char *handle_table_name(enum wire_status_code status,
                              uint16_t detail); // for conclave_result.table
// Adds the reason, runs the callback, and frees the call.
void handle_report(struct handle_call *call, struct conclave_result *result);

// ---- key_watch.c: watches of keys with values of any size
struct key_watch_name {
    uint8_t length;
    char bytes[WIRE_NAME_MAX];
};

struct key_watch_joining { // the upload whose parts are gathered in the buffer
    uint64_t upload;       // 0: none
    uint32_t length;
    uint32_t missing;                                    // parts
    uint64_t seen[WIRE_LARGE_MAX / WIRE_VALUE_MAX / 64]; // a bit for each part
};

struct key_watch { // the state beside the watch's struct handle_watch
    struct handle_watch *slot;
    uint64_t id;       // as the program calls it
    uint64_t watching; // the engine's watch; 0: there is none at present
    bool prefix;
    bool listing; // the watch still reads the keys that exist
    bool asking;  // a page or a fetch is open
    bool reads_large;
    char *buffer; // allocated for each large value
    size_t buffer_bytes;
    uint64_t revision; // the next event has this revision or a later one ...
    uint32_t number;   // ... and this number in it, or a later one
    struct key_watch_joining joining;
    struct conclave_event fetched; // the event whose value is being fetched ...
    struct wire_large large;       // ... from here
    struct key_watch_name last;    // the watch's key, or the last key that was listed
    struct key_watch_name name;
};

void key_watch_close(struct key_watch *watch);

// ---- watch.c
struct handle_watch *handle_find_watch(const conclave_t *handle, uint64_t id); // 0: a free slot
void handle_close_watch(struct handle_watch *watch);                           // without a callback
// The texts of the event need no zero after them, unless the value is large.
void handle_tell_event(struct handle_watch *watch, struct conclave_event event);
void handle_check_quorum(conclave_t *handle); // in a round, if quorum_check_ns has come
// The watch gets the result of each such check.
void handle_tell_quorum(conclave_t *handle, uint64_t id, void (*on_quorum)(void *, bool));
bool handle_watch_is_paused(const struct handle_watch *watch);
// Reports the end, and frees the watch's slot.
void handle_end_watch(struct handle_watch *watch, enum wire_status_code status, uint64_t revision);

#endif
