// The library's background thread, and the lock that lets other threads use the same handles.
// A *ring* is the set of handles that one such thread drives. See background.h.
#include "background.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <time.h>

#include "clocks.h"
#include "common/list.h"
#include "futex.h"
#include "handle.h"

// fork() waits this long for a moment without callbacks, so that the child does not inherit a mutex that
// one of them has locked. A callback that takes longer may be waiting for the thread that forks.
#define FORK_TIMEOUT_NS SECOND_NS
#define FORK_PAUSE_NS   100000
#define CIRCLE_PAUSE_NS MS_NS
#define CIRCLE_MAX      64u // a longer chain of waiting callbacks counts as a circle

#define STACK_MIN_BYTES (1u << 20)

#define SLEEPER_BUCKETS 256u

#define BACKGROUND_BLOCKED_NS (5 * MS_NS) // after this time, losses no longer wait for a callback
#define NOTIFIERS_MAX         256u

struct sleeper {           // a thread in background_await()
    struct list_link link; // in background.sleepers or .woken
    pthread_t thread;
    _Atomic uint32_t sleeps; // a futex. Unlike the wait for a condition, a signal ends its wait
};

struct receiver {
    pthread_t thread;   // 0: there is none
    conclave_t *handle; // whose socket the ring's thread does not watch
    uint64_t end_ns;
    uint64_t sleeps_until_ns; // 0: it is awake, and will see new timers
    bool runs_callbacks;
    bool is_in_round;
    void (*passed)(void *context); // for the ring's thread to call; or NULL
    void *context;
};

// The threads that report losses behind a blocked callback, or while the program is away. They start
// with the first loss. One of them is always outside on_lost, so that it can report the next loss.
struct notifiers {
    bool have_work;   // the standby thread has found a loss
    bool closes;      // the handles are being closed
    uint32_t count;   // of `threads`
    uint32_t telling; // of them, report losses
    uint32_t idle;    // of them, wait for the next loss
    pthread_t threads[NOTIFIERS_MAX];
    pthread_cond_t woken;
    // Counts the rounds of the ring's thread, and the callbacks of tellers. Other callbacks don't
    // count, because many short ones delay a loss as much as a long one.
    uint64_t progress;
};

struct background {
    pthread_mutex_t mutex;
    pthread_cond_t processed;
    _Atomic pthread_t user; // holds the mutex; 0: nobody
    uint32_t depth;
    pthread_t caller;           // is in a callback, so the lock is reserved for it; 0: nobody
    pthread_t teller;           // reports losses, and has taken that reservation over; 0: nobody
    struct background *awaited; // that callback waits for this ring. Guarded by awaited_mutex
    atomic_bool in_fork;        // that callback waits in fork()
    uint32_t waiters; // threads that wait for `processed`, or have left in the middle of a call
    struct list sleepers[SLEEPER_BUCKETS]; // by thread
    struct list woken;
    bool forking; // before_fork() has taken the mutex
    conclave_t *ring;
    pthread_t thread;
    bool running, stopping;
    int wake_fd;
    uint64_t sleeps_until_ns; // 0: the thread is awake, or has been woken
    uint64_t woken_for_ns;    // the timer for which it was last woken
    struct receiver receiver;
    int receiver_wake_fd;
    bool has_called_back; // since the last blocking call began
    struct notifiers notifiers;
    struct {
        void (*run)(conclave_t *ring); // NULL: the thread does not exist
        pthread_t thread;
        pthread_cond_t woken;
    } standby;
    struct background *next; // in `all`
};

static pthread_mutex_t all_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct background *all;
// It is taken only with the mutex of a ring, so it is free during fork().
static pthread_mutex_t awaited_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_key_t driven; // what the present thread drives; NULL in the program's threads
static int setup_error;

// ---------------------------------------------------------------- the lock

static bool is_reserved(const struct background *background) {
    return background->caller != 0 && background->caller != pthread_self();
}

// Records which ring this ring's thread waits for, so that circles of waiting callbacks are found.
static void note_awaited(struct background *awaited) {
    struct background *own = pthread_getspecific(driven);
    if (!own) return;
    (void)pthread_mutex_lock(&awaited_mutex);
    own->awaited = awaited;
    (void)pthread_mutex_unlock(&awaited_mutex);
}

// Does its callback wait for the present thread's, directly or through others? fork() waits for all.
static bool closes_circle(const struct background *background) {
    const struct background *own = pthread_getspecific(driven), *at = background;
    if (!own) return false;
    (void)pthread_mutex_lock(&awaited_mutex);
    for (uint32_t i = 0; at && at != own && !atomic_load(&at->in_fork) && i < CIRCLE_MAX; i++)
        at = at->awaited;
    (void)pthread_mutex_unlock(&awaited_mutex);
    return at != NULL;
}

static struct timespec time_after(uint64_t wait_ns) {
    return clock_timespec(clock_read_ns(CLOCK_MONOTONIC) + wait_ns);
}

// With the mutex, as are the next two functions.
static void wait_on(struct background *background, pthread_cond_t *condition, uint64_t wait_ns) {
    POSTPONE_CANCEL();
    const struct timespec end = time_after(min_u64(wait_ns, SECOND_NS));
    note_awaited(background);
    background->waiters++;
    (void)pthread_cond_timedwait(condition, &background->mutex, &end);
    background->waiters--;
    note_awaited(NULL);
}

// The thread does not count in `waiters`, because background_stop() waits for it anyway.
static void wait_for_teller(struct background *background) {
    POSTPONE_CANCEL();
    while (background->teller != 0 && background->teller != pthread_self())
        (void)pthread_cond_wait(&background->processed, &background->mutex);
}

// Nobody tells a callback when a circle closes, so it looks again and again.
static void wait_for_callback(struct background *background) {
    if (pthread_getspecific(driven) == background) wait_for_teller(background);
    while (is_reserved(background) && !closes_circle(background))
        wait_on(background, &background->processed,
                pthread_getspecific(driven) ? CIRCLE_PAUSE_NS : SECOND_NS);
}

OUT_OF_LINE void background_lock(struct background *background) {
    if (atomic_load(&background->user) != pthread_self()) {
        (void)pthread_mutex_lock(&background->mutex);
        if (is_reserved(background)) wait_for_callback(background);
        atomic_store_explicit(&background->user, pthread_self(), memory_order_relaxed);
    }
    background->depth++;
}

void background_lock_to_read(struct background *background) {
    if (atomic_load(&background->user) != pthread_self()) {
        (void)pthread_mutex_lock(&background->mutex);
        atomic_store_explicit(&background->user, pthread_self(), memory_order_relaxed);
    }
    background->depth++;
}

OUT_OF_LINE bool background_is_locked(const struct background *background) {
    return atomic_load(&background->user) == pthread_self();
}

OUT_OF_LINE bool background_is_own_thread(const struct background *background) {
    return pthread_getspecific(driven) == background;
}

static void wake_thread(struct background *background) {
    POSTPONE_CANCEL();
    background->sleeps_until_ns = 0;
    (void)eventfd_write(background->wake_fd, 1);
}

static bool receiver_is_awake_at(const struct background *background, uint64_t time_ns) {
    return background->receiver.thread != 0 && background->receiver.sleeps_until_ns <= time_ns;
}

static void wake_if_needed(struct background *background) {
    if (background->sleeps_until_ns == 0) return;
    uint64_t due_ns = handle_ring_due_ns(background->ring);
    if (due_ns >= background->sleeps_until_ns || receiver_is_awake_at(background, due_ns)) return;
    background->woken_for_ns = due_ns;
    wake_thread(background);
}

static void announce_progress(struct background *background) {
    for (struct list_link *link; (link = list_pop(&background->woken)) != NULL;) {
        struct sleeper *sleeper = OBJECT_OF(link, sleeper, link);
        sleeper->sleeps = 0;
        futex_wake(&sleeper->sleeps);
    }
    (void)pthread_cond_broadcast(&background->processed);
}

OUT_OF_LINE void background_unlock(struct background *background) {
    if (--background->depth > 0) return;
    if (background->woken.first && background->caller == 0) announce_progress(background);
    wake_if_needed(background);
    atomic_store_explicit(&background->user, 0, memory_order_relaxed);
    (void)pthread_mutex_unlock(&background->mutex);
}

void background_unlock_all(struct background *background) {
    background->depth = 1;
    background_unlock(background);
}

// Before the mutex is unlocked in the middle of a call. Returns the depth.
static uint32_t step_out(struct background *background) {
    uint32_t depth = background->depth;
    background->depth = 0;
    atomic_store_explicit(&background->user, 0, memory_order_relaxed);
    return depth;
}

static void step_in(struct background *background, uint32_t depth) {
    atomic_store_explicit(&background->user, pthread_self(), memory_order_relaxed);
    background->depth = depth;
}

static void init_condition(pthread_cond_t *condition) {
    pthread_condattr_t monotonic;
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(condition, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
}

void background_wait(struct background *background, uint64_t wait_ns) {
    wake_if_needed(background);
    uint32_t depth = step_out(background);
    wait_on(background, &background->processed, wait_ns);
    if (is_reserved(background)) wait_for_callback(background);
    step_in(background, depth);
}

static struct list *sleepers_like(struct background *background, pthread_t thread) {
    return hash_bucket(&(struct hash_table){background->sleepers, SLEEPER_BUCKETS},
                       hash_mix((uintptr_t)thread));
}

bool background_await(struct background *background, uint64_t wait_ns) {
    struct sleeper sleeper = {.thread = pthread_self(), .sleeps = 1};
    list_append(sleepers_like(background, sleeper.thread), &sleeper.link);
    note_awaited(background);
    uint32_t depth = background_leave(background);
    bool uninterrupted = futex_sleep(&sleeper.sleeps, min_u64(wait_ns, SECOND_NS));
    background_return(background, depth);
    note_awaited(NULL);
    list_remove(&sleeper.link);
    return uninterrupted;
}

void background_wake(struct background *background, pthread_t thread) {
    if (thread == background->receiver.thread && background->receiver.sleeps_until_ns != 0) {
        POSTPONE_CANCEL();
        (void)eventfd_write(background->receiver_wake_fd, 1);
    }
    EACH(sleeper, sleeper, sleepers_like(background, thread), link) {
        if (sleeper->thread == thread) list_append(&background->woken, &sleeper->link);
    }
}

uint32_t background_leave(struct background *background) {
    uint32_t depth = background->depth;
    background->waiters++;
    background_unlock_all(background);
    return depth;
}

void background_return(struct background *background, uint32_t depth) {
    background_lock(background);
    background->depth = depth;
    if (background->waiters > 0) background->waiters--; // a child process begins with none
}

static void alert_notifiers(struct background *background);

static bool must_pass_callbacks(const struct background *background) {
    return background_is_receiver(background) && background->receiver.is_in_round &&
           !background->receiver.runs_callbacks && background->teller == 0;
}

uint32_t background_begin_callback(struct background *background, bool is_loss) {
    assert(!must_pass_callbacks(background) && "use handle_call_back()");
    background->caller = pthread_self();
    background->has_called_back = true;
    if (background->teller != 0) background->notifiers.progress++;
    if (is_loss) alert_notifiers(background);
    uint32_t depth = step_out(background);
    (void)pthread_mutex_unlock(&background->mutex);
    return depth;
}

void background_end_callback(struct background *background, uint32_t depth) {
    (void)pthread_mutex_lock(&background->mutex);
    if (background->teller != 0) wait_for_teller(background);
    background->caller = 0;
    step_in(background, depth);
    // These two threads do this at the end of their round.
    if (background->thread != pthread_self() && !background_is_receiver(background))
        announce_progress(background);
}

// Takes the mutex, whoever the lock is reserved for. False: this thread has it already, because a signal
// handler has interrupted one of its calls.
static bool take_mutex(struct background *background) {
    return atomic_load(&background->user) != pthread_self() &&
           pthread_mutex_lock(&background->mutex) == 0;
}

void background_synchronize(void) {
    (void)pthread_mutex_lock(&all_mutex);
    for (struct background *each = all; each; each = each->next) {
        if (take_mutex(each)) (void)pthread_mutex_unlock(&each->mutex);
    }
    (void)pthread_mutex_unlock(&all_mutex);
}

static void init_lock(struct background *background) {
    init_condition(&background->processed);
    init_condition(&background->notifiers.woken);
    init_condition(&background->standby.woken);
    (void)pthread_mutex_init(&background->mutex, NULL);
}

// The program's callbacks run on the thread, and musl's default stack has only 128 KiB. The thread
// blocks all signals, so that they go to the program's own threads.
static bool start_thread(pthread_t *thread, void *(*run)(void *), struct background *background) {
    pthread_attr_t attributes;
    sigset_t everything, before;
    size_t bytes = 0;
    int failed = pthread_getattr_default_np(&attributes);
    if (!failed) {
        (void)pthread_attr_getstacksize(&attributes, &bytes);
        if (bytes < STACK_MIN_BYTES) (void)pthread_attr_setstacksize(&attributes, STACK_MIN_BYTES);
        (void)sigfillset(&everything);
        (void)pthread_sigmask(SIG_SETMASK, &everything, &before);
        failed = pthread_create(thread, &attributes, run, background);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
        (void)pthread_attr_destroy(&attributes);
    }
    if (failed) errno = failed;
    return !failed;
}

// ---------------------------------------------------------------- losses behind a callback

// With the mutex, which is free during each on_lost. The thread takes the reservation over from the
// blocked callback, which may itself be an on_lost of another teller, and then gives it back.
static void tell_losses(struct background *background) {
    pthread_t blocked = background->caller, earlier_teller = background->teller;
    background->teller = pthread_self();
    step_in(background, 1);
    conclave_t *handle = background->ring;
    do {
        bool was_calling_back = handle->calling_back;
        handle->calling_back = true;
        if (owner_is_here(&handle->owner))
            engine_tell_losses(handle->engine, handle_now_ns(), background->notifiers.closes);
        handle->calling_back = was_calling_back;
    } while ((handle = handle->next) != background->ring);
    (void)step_out(background);
    background->caller = blocked;
    background->teller = earlier_teller;
    announce_progress(background);
}

static void *notify(void *context);

// If that fails, the standby thread tries again.
static void keep_spare_notifier(struct background *background) {
    struct notifiers *notifiers = &background->notifiers;
    if (notifiers->count <= notifiers->telling && notifiers->count < NOTIFIERS_MAX &&
        start_thread(&notifiers->threads[notifiers->count], notify, background))
        notifiers->count++;
}

static bool may_notify(const struct background *background) {
    return !background->stopping && !atomic_load(&background->ring->standby->has_loop);
}

static void alert_notifiers(struct background *background) {
    if (!may_notify(background)) return;
    keep_spare_notifier(background);
    if (background->notifiers.idle > 0) (void)pthread_cond_broadcast(&background->notifiers.woken);
}

void background_tell_losses_soon(struct background *background) {
    background->notifiers.have_work = true;
    alert_notifiers(background);
}

static void *notify(void *context) {
    struct background *background = context;
    struct notifiers *notifiers = &background->notifiers;
    (void)pthread_setspecific(driven, background);
    (void)pthread_setname_np(pthread_self(), "conclave-losses");
    (void)pthread_mutex_lock(&background->mutex);
    while (!background->stopping) {
        uint64_t before = notifiers->progress;
        const struct timespec end = time_after(BACKGROUND_BLOCKED_NS);
        (void)pthread_cond_timedwait(&notifiers->woken, &background->mutex, &end);
        if (notifiers->progress != before || background->stopping) continue;
        if ((background->caller == 0 && !notifiers->have_work) || !may_notify(background)) {
            notifiers->idle++;
            (void)pthread_cond_wait(&notifiers->woken, &background->mutex);
            notifiers->idle--;
        } else {
            notifiers->telling++;
            notifiers->have_work = false;
            tell_losses(background);
            notifiers->telling--;
        }
    }
    (void)pthread_mutex_unlock(&background->mutex);
    return NULL;
}

// ---------------------------------------------------------------- the receiver

// The ring's thread polls an epoll descriptor with only the socket in it. So another thread can
// switch the socket off and on without waking it.
static bool watch_socket(const conclave_t *handle, int operation, uint32_t events) {
    return epoll_ctl(handle->epoll_fd, operation, handle->transport->fd,
                     &(struct epoll_event){.events = events}) == 0;
}

// A program without blocking calls never needs these descriptors.
OUT_OF_LINE static bool prepare_receiving(struct background *background, conclave_t *handle) {
    POSTPONE_CANCEL();
    if (background->receiver_wake_fd < 0)
        background->receiver_wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (background->receiver_wake_fd < 0) return false;
    if (handle->has_epoll) return true;
    handle->has_epoll = (handle->epoll_fd = epoll_create1(EPOLL_CLOEXEC)) >= 0;
    if (handle->has_epoll && watch_socket(handle, EPOLL_CTL_ADD, EPOLLIN))
        wake_thread(background); // it still polls the socket itself
    else
        handle_close_epoll(handle);
    return handle->has_epoll;
}

// Passing a callback costs two thread switches, so it does not pay while callbacks keep coming. A
// callback of another ring never receives, so that circles consist only of the rings' threads.
void background_begin_receiving(conclave_t *handle, bool runs_callbacks) {
    struct background *background = handle->background;
    bool expects_callbacks = background->has_called_back && !runs_callbacks;
    background->has_called_back = false;
    if (background->receiver.thread != 0 || expects_callbacks || pthread_getspecific(driven))
        return;
    handle_enter(handle);
    if (!background->running || handle->shares_transport || handle->closed) return;
    if (!(handle->has_epoll && background->receiver_wake_fd >= 0) &&
        !prepare_receiving(background, handle))
        return;
    if (!watch_socket(handle, EPOLL_CTL_MOD, 0)) return;
    background->receiver = (struct receiver){.thread = pthread_self(),
                                             .handle = handle,
                                             .end_ns = handle_now_ns() + HANDLE_ROUND_NS,
                                             .runs_callbacks = runs_callbacks};
}

static void take_socket_back(struct background *background) {
    (void)watch_socket(background->receiver.handle, EPOLL_CTL_MOD, EPOLLIN);
    background->receiver = (struct receiver){};
}

OUT_OF_LINE bool background_is_receiver(const struct background *background) {
    return background->receiver.thread == pthread_self();
}

void background_end_receiving(struct background *background) {
    if (background_is_receiver(background)) take_socket_back(background);
}

// The alarm stays with the ring's thread, which therefore notices the end of a suspend.
static bool sleep_on_socket(struct background *background, uint64_t until_ns) {
    struct pollfd polls[] = {{.fd = background->receiver_wake_fd, .events = POLLIN},
                             {.fd = background->receiver.handle->transport->fd, .events = POLLIN}};
    background->receiver.sleeps_until_ns = until_ns;
    uint32_t depth = background_leave(background);
    bool uninterrupted = true;
    if (until_ns == 0)
        (void)sched_yield();
    else
        uninterrupted = handle_sleep(polls, 2, until_ns);
    background_return(background, depth);
    if (!background_is_receiver(background)) return uninterrupted;
    background->receiver.sleeps_until_ns = 0;
    if (polls[0].revents) (void)eventfd_read(polls[0].fd, &(eventfd_t){0});
    return uninterrupted;
}

bool background_receive(struct background *background, uint64_t wait_ns) {
    POSTPONE_CANCEL();
    struct receiver *receiver = &background->receiver;
    uint64_t now_ns = handle_now_ns();
    uint64_t until_ns = min_u64(handle_ring_due_ns(background->ring), receiver->end_ns);
    until_ns = wait_ns == 0 ? 0 : min_u64(max_u64(until_ns, now_ns), now_ns + wait_ns);
    bool uninterrupted = sleep_on_socket(background, until_ns);
    if (!background_is_receiver(background)) return uninterrupted;
    receiver->is_in_round = true;
    background->waiters++;
    background->notifiers.progress++;
    handle_process_ring(background->ring);
    if (background->waiters > 0) background->waiters--; // a child process begins with none
    receiver->is_in_round = false;
    bool serves_others = background->woken.first != NULL; // which is the job of the ring's thread
    announce_progress(background);
    if (serves_others || max_u64(now_ns, background->ring->processed_ns) >= receiver->end_ns)
        background_end_receiving(background);
    return uninterrupted;
}

// The lock stays reserved until the round goes on, so that nobody else begins a round.
bool background_pass(struct background *background, void (*function)(void *), void *context) {
    struct receiver *receiver = &background->receiver;
    if (!must_pass_callbacks(background)) return false;
    receiver->passed = function;
    receiver->context = context;
    receiver->end_ns = 0; // more callbacks may come, so this is the last round
    background->caller = pthread_self();
    if (background->sleeps_until_ns != 0) wake_thread(background);
    (void)pthread_cond_broadcast(&background->processed);
    uint32_t depth = step_out(background);
    while (receiver->passed || background->teller != 0)
        (void)pthread_cond_wait(&background->processed, &background->mutex);
    background->caller = 0;
    step_in(background, depth);
    return true;
}

// For the ring's thread, which gets the lock whenever a receiver's round has reached a callback.
static void follow_receivers_round(struct background *background) {
    struct receiver *receiver = &background->receiver;
    while (receiver->is_in_round) {
        if (receiver->passed && background->teller == 0) {
            background->caller = 0;
            receiver->passed(receiver->context);
            receiver->passed = NULL;
            background->caller = receiver->thread;
            (void)pthread_cond_broadcast(&background->processed);
        }
        uint32_t depth = step_out(background);
        (void)pthread_cond_wait(&background->processed, &background->mutex);
        if (!receiver->is_in_round && is_reserved(background)) wait_for_callback(background);
        step_in(background, depth);
    }
}

// The thread leaves the timers to the receiver. But it keeps the one that it was woken for, or the
// end of each call would wake it for that timer again.
static uint64_t plan_sleep(struct background *background) {
    const struct receiver *receiver = &background->receiver;
    uint64_t due_ns = handle_ring_due_ns(background->ring);
    if (receiver->thread == 0) return due_ns;
    uint64_t now_ns = handle_now_ns();
    if (now_ns >= receiver->end_ns) take_socket_back(background);
    if (!receiver_is_awake_at(background, due_ns))
        return min_u64(due_ns, receiver->end_ns ?: UINT64_MAX);
    return min_u64(receiver->end_ns,
                   background->woken_for_ns > now_ns ? background->woken_for_ns : UINT64_MAX);
}

// ---------------------------------------------------------------- the threads

static void *background_drive(void *context) {
    struct background *background = context;
    struct pollfd polls[1 + HANDLE_POLLS_MAX];
    (void)pthread_setspecific(driven, background);
    (void)pthread_setname_np(pthread_self(), "conclave");
    background_lock(background);
    while (!background->stopping) {
        background->sleeps_until_ns = 0;
        follow_receivers_round(background);
        if (background->stopping) break;
        background->notifiers.progress++;
        handle_process_ring(background->ring);
        announce_progress(background);
        polls[0] = (struct pollfd){.fd = background->wake_fd, .events = POLLIN};
        uint64_t due_ns = background->sleeps_until_ns = plan_sleep(background);
        nfds_t count = 1 + handle_ring_polls(background->ring, polls + 1, due_ns);
        background_unlock(background);
        eventfd_t wakes;
        (void)handle_sleep(polls, count, due_ns);
        if (polls[0].revents) (void)eventfd_read(polls[0].fd, &wakes);
        background_lock(background);
    }
    background_unlock(background);
    return NULL;
}

OUT_OF_LINE static bool start_again(struct background *background) {
    if (background->wake_fd < 0) background->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (background->wake_fd < 0) return false;
    if (background->running) return true;
    return background->running = start_thread(&background->thread, background_drive, background);
}

OUT_OF_LINE bool background_revive(struct background *background) {
    return (background->wake_fd >= 0 && background->running) || start_again(background);
}

static void *background_stand_by(void *context) {
    struct background *background = context;
    (void)pthread_setname_np(pthread_self(), "conclave-leases");
    (void)pthread_mutex_lock(&background->mutex);
    if (!background->stopping) background->standby.run(background->ring);
    (void)pthread_mutex_unlock(&background->mutex);
    return NULL;
}

bool background_start_standby(struct background *background, void (*run)(conclave_t *ring)) {
    if (background->standby.run) return true;
    background->standby.run = run;
    if (start_thread(&background->standby.thread, background_stand_by, background)) return true;
    background->standby.run = NULL;
    return false;
}

bool background_standby_sleep(struct background *background, struct pollfd *polls, nfds_t count,
                              uint64_t until_ns) {
    if (count > 0) {
        (void)pthread_mutex_unlock(&background->mutex);
        (void)handle_sleep(polls, count, until_ns);
        (void)pthread_mutex_lock(&background->mutex);
    } else {
        const struct timespec end = time_after(handle_sleep_ns(until_ns));
        (void)pthread_cond_timedwait(&background->standby.woken, &background->mutex, &end);
    }
    return !background->stopping;
}

void background_wake_standby(struct background *background) {
    (void)pthread_cond_signal(&background->standby.woken);
}

// ---------------------------------------------------------------- fork()

static void take_all_mutexes(void) {
    (void)pthread_mutex_lock(&all_mutex);
    for (struct background *each = all; each; each = each->next) each->forking = take_mutex(each);
}

static void release_all_mutexes(void) {
    for (struct background *each = all; each; each = each->next) {
        if (each->forking) (void)pthread_mutex_unlock(&each->mutex);
    }
    (void)pthread_mutex_unlock(&all_mutex);
}

static bool fork_should_wait(bool in_callback) {
    for (struct background *each = all; each; each = each->next) {
        if (is_reserved(each) && !(in_callback && atomic_load(&each->in_fork))) return true;
    }
    return false;
}

static void before_fork(void) {
    POSTPONE_CANCEL();
    struct background *own = pthread_getspecific(driven);
    uint64_t end_ns = handle_now_ns() + FORK_TIMEOUT_NS;
    if (own) atomic_store(&own->in_fork, true);
    take_all_mutexes();
    while (fork_should_wait(own != NULL) && handle_now_ns() < end_ns) {
        release_all_mutexes();
        (void)nanosleep(&(struct timespec){.tv_nsec = FORK_PAUSE_NS}, NULL);
        take_all_mutexes();
    }
    if (own) atomic_store(&own->in_fork, false);
}

static void close_eventfds(struct background *background) {
    if (background->wake_fd >= 0) (void)close(background->wake_fd);
    if (background->receiver_wake_fd >= 0) (void)close(background->receiver_wake_fd);
    background->wake_fd = background->receiver_wake_fd = -1;
}

// The child has only the thread that has called fork().
static void forget_other_threads(struct background *background) {
    close_eventfds(background);
    background->receiver = (struct receiver){};
    background->running &= background->thread == pthread_self();
    background->sleeps_until_ns = 0;
    background->waiters = 0;
    memset(background->sleepers, 0, sizeof background->sleepers);
    background->woken = (struct list){0};
    background->awaited = NULL;
    background->notifiers.count = background->notifiers.telling = background->notifiers.idle = 0;
    background->teller = 0;
    background->standby.run = NULL;
    atomic_store(&background->in_fork, false);
    conclave_t *handle = background->ring;
    do {
        if (handle->background) handle_drop_blocking(handle, 0);
        if (is_reserved(background)) handle->calling_back = false;
    } while ((handle = handle->next) != background->ring);
    if (is_reserved(background)) background->caller = 0;
    // The old condition still counts the parent's threads as waiting.
    if (background->forking) init_lock(background);
}

static void after_fork_in_child(void) {
    POSTPONE_CANCEL();
    release_all_mutexes();
    for (struct background *each = all; each; each = each->next) forget_other_threads(each);
}

static void set_up(void) {
    setup_error = pthread_key_create(&driven, NULL);
    if (setup_error == 0)
        setup_error = pthread_atfork(before_fork, release_all_mutexes, after_fork_in_child);
}

// ---------------------------------------------------------------- starting and stopping

static void assign(conclave_t *ring, struct background *background) {
    conclave_t *each = ring;
    do {
        each->background = background;
        each = each->next;
    } while (each != ring);
}

struct background *background_open(conclave_t *ring) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, set_up);
    errno = setup_error;
    struct background *background = setup_error ? NULL : calloc(1, sizeof *background);
    if (!background) return NULL;
    background->ring = ring;
    background->wake_fd = background->receiver_wake_fd = -1;
    init_lock(background);
    (void)pthread_mutex_lock(&all_mutex);
    background->next = all;
    all = background;
    (void)pthread_mutex_unlock(&all_mutex);
    return background;
}

enum conclave_status background_start(conclave_t *ring, char *error) {
    struct background *background = ring->standby->lock = background_open(ring);
    if (background) {
        assign(ring, background);
        background_lock(background); // or the thread would find `running` false, and start another
        bool started = background_revive(background);
        background_unlock(background);
        if (started) return CONCLAVE_OK;
    }
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Cannot start the background thread: %s.",
                   strerror(errno));
    return CONCLAVE_SYSTEM;
}

// With the mutex. Must the caller of conclave_close() leave the handles as they are? A callback never
// waits for another one here, because that one may be in exit(), too.
static bool is_in_use(const struct background *background) {
    return background->waiters > 0 || background->caller == pthread_self() ||
           (background->caller != 0 && pthread_getspecific(driven));
}

bool background_tells_close(const struct background *background) {
    return background->notifiers.closes;
}

bool background_stop(struct background *background) {
    if (!take_mutex(background)) return false;
    bool in_use = is_in_use(background);
    bool tells = background->caller != pthread_self() && !pthread_getspecific(driven);
    background->notifiers.closes |= tells;
    if (tells) tell_losses(background); // the callback may be waiting for that
    if (!in_use && is_reserved(background)) wait_for_callback(background);
    if (tells) tell_losses(background); // the rest of its round may have brought grants
    background->stopping = !in_use;
    if (background->running && !in_use) wake_thread(background);
    (void)pthread_cond_broadcast(&background->notifiers.woken);
    background_wake_standby(background);
    (void)pthread_mutex_unlock(&background->mutex);
    if (in_use) return false;
    if (background->standby.run) (void)pthread_join(background->standby.thread, NULL);
    if (background->running) (void)pthread_join(background->thread, NULL);
    for (uint32_t i = 0; i < background->notifiers.count; i++)
        (void)pthread_join(background->notifiers.threads[i], NULL);
    (void)pthread_mutex_lock(&all_mutex);
    struct background **link = &all;
    while (*link != background) link = &(*link)->next;
    *link = background->next;
    (void)pthread_mutex_unlock(&all_mutex);
    assign(background->ring, NULL);
    close_eventfds(background);
    (void)pthread_cond_destroy(&background->processed);
    (void)pthread_cond_destroy(&background->notifiers.woken);
    (void)pthread_cond_destroy(&background->standby.woken);
    (void)pthread_mutex_destroy(&background->mutex);
    free(background);
    return true;
}
