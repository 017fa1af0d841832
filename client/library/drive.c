// Drives a handle: sends, receives and runs its timers. It never waits, except in conclave_pump() and
// in the blocking calls.
#include <assert.h>
#include <errno.h>
#include <time.h>

#include "clocks.h"
#include "handle.h"

// Datagrams received in one round. The limit keeps a flood of them from delaying the timers.
#define RECEIVE_MAX 256u
// After this time, a child process that could not open a socket tries again.
#define UNSHARE_RETRY_NS (20 * MS_NS)
// Without an alarm, a sleep can be this much too long after a pause or a suspend.
#define SLEEP_NS_MAX SECOND_NS
// Waking a thread takes about 10 us, which is a fifth of an acquire on one machine. That matters
// only if answers come within NEAR_NS. A blocking call then polls for POLL_NS before it sleeps.
#define NEAR_NS (150 * US_NS)
#define POLL_NS (2 * NEAR_NS)

void handle_close_epoll(conclave_t *handle) {
    if (handle->has_epoll) (void)close(handle->epoll_fd);
    handle->has_epoll = false;
}

OUT_OF_LINE static void take_over(conclave_t *handle) {
    POSTPONE_CANCEL();
    if (!owner_is_here(&handle->owner)) {
        engine_forked(handle->engine, handle_now_ns(), handle_draw_random(NULL));
        names_end(&handle->endpoints.lookup); // its threads are in the parent
        alarm_close(&handle->alarm);
        handle_close_epoll(handle);
        owner_take(&handle->owner);
    }
    // After a failure, the next call tries again.
    handle->shares_transport = (handle->sealing && !sealing_unshare(handle->sealing)) ||
                               !handle->transport->ops->unshare(handle->transport);
}

void handle_enter(conclave_t *handle) {
    if (!handle->calling_back && (!owner_is_here(&handle->owner) || handle->shares_transport))
        take_over(handle);
}

// A DPDK port makes no system calls, and can't afford the time that postponing takes.
static bool can_be_cancelled(const conclave_t *handle) {
    return handle->transport->fd >= 0;
}

OUT_OF_LINE void handle_send(conclave_t *handle) {
    if (handle->shares_transport) return;
    POSTPONE_CANCEL_IF(can_be_cancelled(handle) && !handle->calling_back);
    handle->gathered = 0;
    uint64_t now_ns = handle_now_ns();
    struct engine_datagram datagram;
    while (engine_send(handle->engine, now_ns, &datagram))
        if (datagram.endpoint >> 16 != 0) handle_transmit(handle, now_ns, &datagram);
    handle->transport->ops->flush(handle->transport, now_ns);
}

OUT_OF_LINE void handle_flush(conclave_t *handle) {
    handle_enter(handle);
    if (!handle->calling_back && !handle->batching) handle_send(handle);
}

static void receive_packets(conclave_t *handle, uint64_t now_ns) {
    if (handle->shares_transport) return;
    struct engine_datagram burst[TRANSPORT_BURST];
    handle->unread = true;
    for (uint32_t bursts = 0, count; handle->unread && bursts < RECEIVE_MAX / TRANSPORT_BURST;
         bursts++) {
        count = handle->transport->ops->receive(handle->transport, now_ns, burst);
        handle->unread = count == TRANSPORT_BURST || handle->transport->more;
        if (count > 0 && handle->sealing)
            count = atomic_load(&handle_openssl_is_gone)
                        ? 0
                        : sealing_receive(handle->sealing, now_ns, burst, count);
        for (uint32_t i = 0; i < count; i++) {
            engine_take(handle->engine, handle_now_ns(), &burst[i]);
        }
        if (handle->gathered >= HANDLE_GATHERED_MAX) handle_send(handle);
    }
}

static bool can_seal(const conclave_t *handle) {
    return handle->sealing && !handle->shares_transport && !atomic_load(&handle_openssl_is_gone);
}

static void note_loop(const conclave_t *handle) {
    if (!handle->background)
        atomic_store_explicit(&handle->standby->has_loop, true, memory_order_relaxed);
}

int conclave_fd(const conclave_t *handle) {
    note_loop(handle);
    return handle->background ? -1 : handle->transport->fd;
}

static uint64_t planned_ns(const conclave_t *handle) {
    return handle->planned.function ? handle->planned.time_ns : UINT64_MAX;
}

void handle_call_at(conclave_t *handle, uint64_t time_ns, void (*function)(void *), void *context) {
    if (time_ns >= planned_ns(handle)) return;
    handle->planned.time_ns = time_ns;
    handle->planned.function = function;
    handle->planned.context = context;
}

OUT_OF_LINE static void call_planned(conclave_t *handle) {
    void (*function)(void *) = handle->planned.function;
    if (handle->planned.time_ns > handle_now_ns()) return;
    handle->planned.function = NULL;
    HANDLE_CALLBACK(handle);
    function(handle->planned.context);
}

static uint64_t due_ns(const conclave_t *handle) {
    if (atomic_load(&handle->abandoned)) return handle->closed ? UINT64_MAX : 0;
    if (!owner_is_here(&handle->owner)) return 0;
    if (handle->shares_transport) return handle_now_ns() + UNSHARE_RETRY_NS;
    if (handle->transport->fd < 0) return 0; // the transport must be polled
    if (handle->unread || handle->batching) return 0;
    uint64_t own_ns = min_u64(planned_ns(handle), handle->quorum_check_ns ?: UINT64_MAX);
    return min_u64(min_u64(engine_next_timeout(handle->engine), own_ns),
                   can_seal(handle) ? sealing_due_ns(handle->sealing) : UINT64_MAX);
}

uint64_t handle_sleep_ns(uint64_t time_ns) {
    uint64_t now_ns = time_ns != 0 ? handle_now_ns() : 0;
    return time_ns > now_ns ? min_u64(clock_safe_wait_ns(time_ns - now_ns), SLEEP_NS_MAX) : 0;
}

int conclave_timeout_ms(const conclave_t *handle) {
    if (handle->background) return -1;
    note_loop(handle);
    HANDLE_READ(handle);
    uint64_t time_ns = due_ns(handle);
    if (time_ns == UINT64_MAX) return -1;
    return (int)((handle_sleep_ns(time_ns) + MS_NS - 1) /
                 MS_NS); // rounded up, or the caller would spin
}

// Ends the open operations, so that nothing is renewed, and threads that wait for them return.
static void drive_finish_closing(conclave_t *handle) {
    if (handle->closed) return;
    handle->calling_back = true;
    // The calls that kept the handle in use may have got grants since conclave_close().
    if (handle->background && background_tells_close(handle->background))
        engine_tell_losses(handle->engine, handle_now_ns(), true);
    handle->closed = true;
    engine_close(handle->engine);
    handle->calling_back = false;
}

// A timeout in the past means at once.
static void note_holder_due(conclave_t *handle, uint64_t now_ns) {
    uint64_t time_ns = max_u64(engine_next_timeout_of_holder(handle->engine), now_ns);
    atomic_store_explicit(&handle->holder_due_ns, time_ns, memory_order_relaxed);
}

static void process(conclave_t *handle) {
    HANDLE_USE(handle);
    POSTPONE_CANCEL_IF(can_be_cancelled(handle));
    assert(!handle->calling_back);
    if (atomic_load(&handle->abandoned)) {
        drive_finish_closing(handle);
        return;
    }
    handle_enter(handle);
    handle->calling_back = true;
    uint64_t now_ns = handle->processed_ns = handle_now_ns();
    if (handle->endpoints.has_names) endpoints_refresh(&handle->endpoints, handle->engine, now_ns);
    if (engine_next_timeout(handle->engine) <= now_ns) engine_tick(handle->engine, now_ns);
    receive_packets(handle, now_ns);
    if (can_seal(handle) && sealing_tick(handle->sealing, now_ns)) handle->refused = true;
    engine_tick(handle->engine, handle_now_ns());
    if (handle->planned.function) call_planned(handle);
    if (handle->quorum_check_ns != 0 && handle->quorum_check_ns <= now_ns)
        handle_check_quorum(handle);
    handle->calling_back = false;
    conclave_batch_end(handle);
    if (handle->standby->lock) note_holder_due(handle, now_ns);
}

void handle_process(conclave_t *handle) {
    if (!handle->background && can_be_cancelled(handle) && handle->user != pthread_self())
        pthread_testcancel();
    if (handle->background)
        conclave_batch_end(handle);
    else
        process(handle);
}

void conclave_process(conclave_t *handle) {
    note_loop(handle);
    handle_process(handle);
}

// ---------------------------------------------------------------- rings of handles

void handle_join(conclave_t *handle, conclave_t *other) {
    if (handle == other) return;
    handle->next = other->next;
    other->next = handle;
    handle->standby = other->standby;
}

bool handle_calls_back(const conclave_t *handle) {
    const conclave_t *each = handle;
    do {
        if (each->calling_back) return true;
        each = each->next;
    } while (each != handle);
    return false;
}

void handle_process_ring(conclave_t *handle) {
    conclave_t *each = handle;
    do {
        process(each);
        each = each->next;
    } while (each != handle);
}

uint64_t handle_ring_due_ns(const conclave_t *handle) {
    uint64_t first_ns = due_ns(handle);
    for (const conclave_t *each = handle->next; each != handle; each = each->next) {
        first_ns = min_u64(first_ns, due_ns(each));
    }
    return first_ns;
}

nfds_t handle_ring_polls(conclave_t *handle, struct pollfd polls[HANDLE_POLLS_MAX],
                         uint64_t until_ns) {
    nfds_t count = 0;
    bool has_had_lease = false;
    const conclave_t *each = handle;
    do {
        int fd = each->has_epoll ? each->epoll_fd : each->transport->fd;
        polls[count++] = (struct pollfd){.fd = each->closed ? -1 : fd, .events = POLLIN};
        has_had_lease |= each->has_had_lease;
        each = each->next;
    } while (each != handle);
    if (!has_had_lease || until_ns == 0) return count;
    uint64_t now_ns = alarm_now_ns();
    int fd = alarm_set(&handle->alarm, now_ns, handle_sleep_ns(until_ns));
    polls[count] = (struct pollfd){.fd = fd, .events = POLLIN};
    return count + 1;
}

bool handle_sleep(struct pollfd *polls, nfds_t count, uint64_t until_ns) {
    const struct timespec time = clock_timespec(handle_sleep_ns(until_ns));
    return ppoll(polls, count, &time, NULL) >= 0 || errno != EINTR;
}

static void drive_on_cancelled(void *context) {
    const struct handle_absence *absence = context;
    conclave_t *handle = absence->handle;
    if (absence->lock) handle_step_in(*absence);
    handle_drop_blocking(handle, pthread_self());
    handle_give_up(handle, true);
    handle_end_waiting(handle);
    if (handle->background || standby_is_locked(handle->standby))
        background_unlock_all(handle->standby->lock);
    else
        standby_set_depth(handle->standby, 0);
    atomic_store_explicit(&handle->user, 0, memory_order_release);
}

// Like handle_sleep() for the whole ring; with until_ns 0 it only acts on a cancellation.
static bool sleep_or_cancel(conclave_t *handle, uint64_t until_ns) {
    struct pollfd polls[HANDLE_POLLS_MAX];
    const nfds_t count = until_ns != 0 ? handle_ring_polls(handle, polls, until_ns) : 0;
    struct handle_absence absence = {handle};
    if (until_ns != 0 && standby_is_locked(handle->standby)) absence = handle_step_out(handle);
    volatile bool uninterrupted = true; // pthread_cleanup_push() is a setjmp()
    pthread_cleanup_push(drive_on_cancelled, &absence);
    if (until_ns == 0)
        pthread_testcancel();
    else
        uninterrupted = handle_sleep(polls, count, until_ns);
    pthread_cleanup_pop(0);
    if (absence.lock) handle_step_in(absence);
    return uninterrupted;
}

static bool runs_rounds(const conclave_t *handle) {
    return !handle->background || background_is_receiver(handle->background);
}

void handle_begin_polling(conclave_t *handle) {
    if (!runs_rounds(handle)) return;
    bool is_near = engine_round_trip_ns(handle->engine) <= NEAR_NS;
    handle->polls_until_ns = is_near ? handle_now_ns() + POLL_NS : 0;
}

void handle_end_waiting(conclave_t *handle) {
    if (!runs_rounds(handle)) return;
    handle->polls_until_ns = 0;
    if (handle->background) background_end_receiving(handle->background);
}

static bool polls_at(const conclave_t *handle, uint64_t now_ns) {
    return now_ns < handle->polls_until_ns && !yielding_is_paused(&handle->yielding, now_ns);
}

static void note_poll(conclave_t *handle, uint64_t began_ns) {
    (void)yielding_note(&handle->yielding, began_ns, max_u64(handle->processed_ns, began_ns));
}

// A round that yields instead of sleeping, because a node may need this CPU for the answer.
static void poll_ring(conclave_t *handle, uint64_t now_ns) {
    (void)sleep_or_cancel(handle, 0);
    (void)sched_yield();
    handle_process_ring(handle);
    note_poll(handle, now_ns);
}

static bool run_round(conclave_t *handle, uint64_t wait_ns) {
    bool uninterrupted = true;
    uint64_t until_ns = handle_ring_due_ns(handle), now_ns = until_ns != 0 ? handle_now_ns() : 0;
    if (until_ns > now_ns && polls_at(handle, now_ns)) {
        poll_ring(handle, now_ns);
        return true;
    }
    if (until_ns > now_ns)
        uninterrupted =
            sleep_or_cancel(handle, until_ns - now_ns > wait_ns ? now_ns + wait_ns : until_ns);
    handle_process_ring(handle);
    return uninterrupted;
}

// False: the ring has no thread. A thread is cancelled only while its result is not known yet.
// Otherwise it might leave a lock behind.
static bool prepare_background_wait(conclave_t *handle) {
    if (!handle->background || !background_revive(handle->background)) return false;
    if (!engine_has_results(handle->engine)) (void)sleep_or_cancel(handle, 0);
    return true;
}

bool handle_round(conclave_t *handle, uint64_t wait_ns) {
    if (!prepare_background_wait(handle)) return run_round(handle, wait_ns);
    background_wait(handle->background, wait_ns);
    return true;
}

bool handle_await(conclave_t *handle, uint64_t wait_ns) {
    if (!prepare_background_wait(handle)) return run_round(handle, wait_ns);
    if (!runs_rounds(handle)) return background_await(handle->background, wait_ns);
    uint64_t now_ns = handle_now_ns();
    if (!polls_at(handle, now_ns)) return background_receive(handle->background, wait_ns);
    (void)background_receive(handle->background, 0);
    note_poll(handle, now_ns);
    return true;
}

// The kernel keeps the end of this sleep through a pause. False: a signal came.
static bool sleep_for(uint64_t ns) {
    const struct timespec time = clock_timespec(ns);
    return clock_nanosleep(CLOCK_BOOTTIME, 0, &time, NULL) != EINTR;
}

void conclave_pump(conclave_t *handle, uint32_t wait_ms) {
    uint64_t end_ns = handle_now_ns() + wait_ms * MS_NS;
    pthread_testcancel();
    if (handle->background) {
        conclave_batch_end(handle);
        while (handle_now_ns() < end_ns && sleep_for(handle_sleep_ns(end_ns))) continue;
        return;
    }
    note_loop(handle);
    HANDLE_USE(handle);
    handle_process_ring(handle);
    for (uint64_t now_ns; (now_ns = handle_now_ns()) < end_ns;) {
        if (!handle_round(handle, end_ns - now_ns)) return;
    }
}
