// The thread that keeps leases alive while nobody drives their handles. See standby.h.
#include <linux/membarrier.h>
#include <sys/syscall.h>

#include "handle.h"

#define SLACK_PARTS       4u          // of a lease's slack, after which a round is overdue
#define DEPUTY_OPERATIONS 256u        // more renewals wait for a moment
#define DEPUTY_ROUND_NS   (5 * MS_NS) // conclave_close() can't interrupt the wait for a packet

// ---------------------------------------------------------------- the biased lock

static bool run_membarrier(int command) {
    return syscall(SYS_membarrier, command, 0, 0) == 0;
}

// Afterwards the program's thread sees `is_shared`, or this one sees its `depth`. Where the call is
// forbidden, a pause has to do: no processor holds back a store for a millisecond.
static void force_barrier(void) {
    if (!run_membarrier(MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED) ||
        !run_membarrier(MEMBARRIER_CMD_PRIVATE_EXPEDITED))
        (void)usleep(1000);
}

// With the lock. False: the program's thread is still in a call that has begun without the lock.
static bool revoke_bias(struct standby *standby) {
    if (!standby->is_biased) return true;
    if (!atomic_exchange(&standby->is_shared, true)) force_barrier();
    standby->is_biased = atomic_load(&standby->depth) > 0 || atomic_load(&standby->is_reading);
    return !standby->is_biased;
}

// ---------------------------------------------------------------- deputies

static void open_deputy(conclave_t *handle) {
    const struct conclave_options options = {
        .cluster = engine_cluster(handle->engine),
        .groups = engine_groups(handle->engine),
        .group = engine_group(handle->engine),
        .timeout_ms = (uint32_t)(handle->timeout_ns / MS_NS),
        .operations = DEPUTY_OPERATIONS,
        .leases = 1,
        .locks = 1,
        .watches = 1,
        .polled = true,
        .credentials = handle->sealing ? sealing_path(handle->sealing) : "",
        .accept_open = handle->accepts_open,
    };
    if (handle_open_for(handle, NULL, &options, &handle->deputy, NULL) == CONCLAVE_OK)
        engine_appoint_deputy(handle->engine, handle->deputy->engine);
    else
        engine_note(handle->engine, ENGINE_COUNT_STANDBY_FAILURES);
}

struct standby_round {
    uint64_t next_ns;
    bool has_losses;
    nfds_t count; // of deputies that wait for a packet
    struct pollfd polls[CONCLAVE_GROUPS_MAX];
};

static void cover_handle(conclave_t *handle, bool is_overdue, struct standby_round *round) {
    conclave_t *deputy = handle->deputy;
    struct engine *engine = deputy ? deputy->engine : NULL;
    if (deputy) {
        handle_enter(deputy);
        // A lease that is overdue by now must stay lost, whatever the deputy receives.
        (void)engine_cover(handle->engine, is_overdue ? engine : NULL, handle_now_ns());
        conclave_process(deputy);
    }
    if (is_overdue) {
        const struct engine_cover cover = engine_cover(handle->engine, engine, handle_now_ns());
        round->next_ns = min_u64(round->next_ns, cover.next_ns);
        round->has_losses |= cover.has_losses;
        if (cover.has_renewals && !deputy) open_deputy(handle);
    }
    if (!deputy || !engine_has_operations(engine)) return;
    handle_send(deputy);
    round->polls[round->count++] = (struct pollfd){.fd = deputy->transport->fd, .events = POLLIN};
}

// ---------------------------------------------------------------- the thread

// When the handle's next round counts as overdue. The program's thread may be using the handle.
static uint64_t overdue_ns(const conclave_t *handle) {
    if (!owner_is_here(&handle->owner) || atomic_load(&handle->abandoned)) return UINT64_MAX;
    uint64_t due_ns = atomic_load_explicit(&handle->holder_due_ns, memory_order_relaxed);
    return due_ns == UINT64_MAX ? due_ns : due_ns + handle->standby->timeout_ns;
}

static void run_standby_round(conclave_t *ring, struct standby_round *round) {
    struct standby *standby = ring->standby;
    uint64_t now_ns = handle_now_ns();
    *round = (struct standby_round){.next_ns = now_ns + SECOND_NS};
    conclave_t *handle = ring;
    do {
        uint64_t time_ns = overdue_ns(handle);
        bool is_overdue = time_ns <= now_ns;
        bool has_work = handle->deputy && engine_has_operations(handle->deputy->engine);
        round->next_ns =
            min_u64(round->next_ns, is_overdue ? now_ns + standby->timeout_ns : time_ns);
        if (is_overdue && !revoke_bias(standby))
            round->next_ns = min_u64(round->next_ns, now_ns + MS_NS);
        else if (is_overdue || (has_work && time_ns != UINT64_MAX))
            cover_handle(handle, is_overdue, round);
    } while ((handle = handle->next) != ring);
}

static void run_standby(conclave_t *ring) {
    struct standby *standby = ring->standby;
    struct standby_round round;
    do {
        run_standby_round(ring, &round);
        if (round.has_losses) background_tell_losses_soon(standby->lock);
        if (round.count > 0)
            round.next_ns = min_u64(round.next_ns, handle_now_ns() + DEPUTY_ROUND_NS);
        standby->sleeps_until_ns = round.next_ns;
    } while (background_standby_sleep(standby->lock, round.polls, round.count, round.next_ns));
}

void standby_note_opened(void *context, uint64_t renew_ns, uint64_t slack_ns, bool is_only) {
    conclave_t *handle = context;
    struct standby *standby = handle->standby;
    if (handle->is_polled || !standby->lock) return;
    background_lock_to_read(standby->lock);
    uint64_t timeout_ns = max_u64(slack_ns / SLACK_PARTS, 1);
    if (standby->timeout_ns == 0 || timeout_ns < standby->timeout_ns ||
        (is_only && handle->next == handle))
        standby->timeout_ns = timeout_ns;
    if (renew_ns < atomic_load(&handle->holder_due_ns))
        atomic_store(&handle->holder_due_ns, renew_ns);
    if (overdue_ns(handle) < standby->sleeps_until_ns) background_wake_standby(standby->lock);
    background_unlock(standby->lock);
}

bool standby_start(conclave_t *handle) {
    struct standby *standby = handle->standby;
    if (handle->is_polled) return true;
    if (!standby->lock) {
        standby->is_biased = true;
        standby->lock = background_open(handle);
    }
    return standby->lock && background_start_standby(standby->lock, run_standby);
}

// The guard waits for an on_lost on another thread, which would look like one on this thread.
static bool is_inside_callback(conclave_t *handle) {
    __attribute__((cleanup(handle_guard_release), unused)) struct handle_guard guard =
        handle_guard_take(handle);
    return handle_calls_back(handle);
}

bool standby_stop(conclave_t *handle) {
    struct standby *standby = handle->standby;
    if (!handle->background && is_inside_callback(handle)) return false;
    if (standby->lock && !handle->background) atomic_store(&standby->is_shared, true);
    if (standby->lock && !background_stop(standby->lock)) return false;
    conclave_t *each = handle;
    do {
        conclave_close(each->deputy);
        each->deputy = NULL;
        each->own_standby = (struct standby){};
        each->standby = &each->own_standby;
    } while ((each = each->next) != handle);
    return true;
}
