// Handles with a background thread, handles that two threads use by mistake, and structs with a size.
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

#define THREADS 6
#define ROUNDS  100

// Like soon(), but it does not drive any handle.
#define AWAIT(condition)                                                                           \
    do {                                                                                           \
        for (int ms = 0; ms < 30000 && !(condition); ms++) (void)usleep(1000);                     \
        assert_true(condition);                                                                    \
    } while (0)

static conclave_handles_t *open_shared(void) {
    struct conclave_options options = {.endpoints = live_endpoints(), .background = true};
    conclave_handles_t *all;
    ok(conclave_handles_open(&options, &all, NULL));
    return all;
}

static void a_program_that_is_busy_keeps_its_lock(void **state) {
    conclave_t *c;
    ok(conclave_open(&(struct conclave_options){.endpoints = live_endpoints(),
                                                .name = "busy",
                                                .background = true},
                     &c, NULL));
    struct conclave_grant grant;
    ok(live_lock(c, "busy", live_lease(c, 3000), 0, &grant));
    sleep(4);
    assert_true(conclave_grant_held(&grant));
    ok(conclave_lock_check(c, "busy", grant.token, NULL));
    assert_int_equal(conclave_fd(c), -1);
    assert_int_equal(conclave_timeout_ms(c), -1);
    conclave_close(c);
}

struct work {
    conclave_handles_t *all;
    atomic_int inside, failures;
    atomic_bool stop;
};

static void *take_turns(void *context) {
    struct work *work = context;
    conclave_t *c = conclave_handles_for(work->all, "mutex");
    uint64_t lease;
    struct conclave_grant grant;
    work->failures += conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 20000},
                                          &lease) != CONCLAVE_OK;
    for (int i = 0; i < ROUNDS && !work->failures; i++) {
        work->failures += live_lock(c, "mutex", lease, 20000, &grant) != CONCLAVE_OK;
        work->failures += ++work->inside != 1;
        work->failures +=
            conclave_add(conclave_handles_for(work->all, "sum"), "sum", 1, NULL) != CONCLAVE_OK;
        work->inside--;
        work->failures += conclave_grant_release(&grant) != CONCLAVE_OK;
    }
    return NULL;
}

static void threads_share_a_handle(void **state) {
    struct work work = {.all = open_shared()};
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, take_turns, &work), 0);
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    assert_int_equal(work.failures, 0);
    int64_t sum;
    ok(conclave_count(conclave_handles_for(work.all, "sum"), "sum", &sum));
    assert_int_equal(sum, THREADS * ROUNDS);
    conclave_handles_close(work.all);
}

static void *keep_writing(void *context) {
    struct work *work = context;
    while (!work->stop)
        work->failures +=
            conclave_add(conclave_handles_for(work->all, "x"), "x", 1, NULL) != CONCLAVE_OK;
    return NULL;
}

static bool child_works(conclave_handles_t *all, const struct conclave_grant *parents) {
    conclave_t *c = conclave_handles_for(all, "parent");
    uint64_t lease;
    bool works = !conclave_grant_held(parents) &&
                 conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 5000}, &lease) ==
                     CONCLAVE_OK &&
                 live_lock(c, "parent", lease, 0, NULL) == CONCLAVE_WOULD_BLOCK;
    conclave_handles_close(all);
    return works;
}

static void fork_while_another_thread_is_in_a_call(void **state) {
#ifdef LIVE_SANITIZED
    skip(); // their own locks do not survive this
#endif
    struct work work = {.all = open_shared()};
    conclave_t *c = conclave_handles_for(work.all, "parent");
    pthread_t thread;
    struct conclave_grant grant;
    ok(live_lock(c, "parent", live_lease(c, 60000), 0, &grant));
    assert_int_equal(pthread_create(&thread, NULL, keep_writing, &work), 0);
    for (int i = 0, status; i < 30; i++) {
        pid_t child = fork();
        if (child == 0) _exit(!child_works(work.all, &grant));
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
    work.stop = true;
    pthread_join(thread, NULL);
    assert_int_equal(work.failures, 0);
    assert_true(conclave_grant_held(&grant));
    conclave_handles_close(work.all);
}

static void *intrude(void *handle) {
    conclave_pump(handle, 0);
    return (void *)(uintptr_t)live_put(handle, "intruder", "");
}

static void start_intruder(void *handle, const struct conclave_result *result) {
    pthread_t thread;
    void *status;
    assert_int_equal(pthread_create(&thread, NULL, intrude, handle), 0);
    pthread_join(thread, &status);
    assert_int_equal((uintptr_t)status, CONCLAVE_OTHER_THREAD);
}

static void a_second_thread_is_refused_without_background(void **state) {
    conclave_t *c = live_open();
    ok(conclave_node_status_start(c, 0, start_intruder, c));
    soon(c, conclave_problem(c) && strstr(conclave_problem(c), "Two threads"));
    ok(conclave_time(c, NULL));
    conclave_close(c);
}

// ---------------------------------------------------------------- the receiver

struct locker {
    conclave_t *handle;
    const char *name;
    uint64_t lease;
};

static struct locker locker_of(conclave_handles_t *all, const char *name) {
    conclave_t *handle = conclave_handles_for(all, name);
    return (struct locker){handle, name, live_lease(handle, 600000)};
}

static void lock_and_release(void *context) {
    const struct locker *locker = context;
    struct conclave_grant grant;
    ok(live_lock(locker->handle, locker->name, locker->lease, 0, &grant));
    ok(conclave_grant_release(&grant));
}

static void *wait_for_lock(void *context) {
    const struct locker *locker = context;
    struct conclave_grant grant;
    enum conclave_status status =
        live_lock(locker->handle, locker->name, locker->lease, CONCLAVE_WAIT_FOREVER, &grant);
    return (void *)(uintptr_t)(status ?: conclave_grant_release(&grant));
}

static void join_ok(pthread_t thread) {
    void *status;
    assert_int_equal(pthread_join(thread, &status), 0);
    assert_null(status);
}

static void a_lone_caller_wakes_no_thread(void **state) {
    conclave_handles_t *all = open_shared();
    char name[] = "lone a";
    for (uint32_t group = 0; group < 2; group++) {
        while (conclave_group_of(name, 2) != group) name[5]++;
        struct locker locker = locker_of(all, name);
        assert_true(live_pairs_wake_no_thread(lock_and_release, &locker));
    }
    conclave_handles_close(all);
}

static void a_long_wait_lets_another_caller_receive(void **state) {
    conclave_handles_t *all = open_shared();
    struct locker waiter = locker_of(all, "{l}long"), locker = locker_of(all, "{l}short");
    struct conclave_grant grant;
    pthread_t thread;
    ok(live_lock(locker.handle, waiter.name, locker.lease, 0, &grant));
    assert_int_equal(pthread_create(&thread, NULL, wait_for_lock, &waiter), 0);
    (void)usleep(150000);
    assert_true(live_pairs_wake_no_thread(lock_and_release, &locker));
    ok(conclave_grant_release(&grant));
    join_ok(thread);
    conclave_handles_close(all);
}

struct record {
    conclave_t *handle;
    pthread_t caller;
    char *stack; // of the caller
    size_t stack_bytes;
    atomic_int callbacks, on_caller, passed;
};

static void record_callback(struct record *record) {
    record->on_caller += pthread_self() == record->caller;
    record->callbacks++;
}

// A result lies on the stack of the thread that runs the round.
static void record_done(void *context, const struct conclave_result *result) {
    struct record *record = context;
    record->passed += (uintptr_t)result - (uintptr_t)record->stack < record->stack_bytes;
    if (conclave_time(record->handle, NULL) == CONCLAVE_BAD_REQUEST) record_callback(record);
}

static void record_event(void *context, const struct conclave_event *event) {
    record_callback(context);
}

static void record_lost(void *context, uint64_t lease, enum conclave_status reason) {
    record_callback(context);
}

static void record_grant_lost(void *context, const struct conclave_grant *grant,
                              enum conclave_status reason) {
    record_callback(context);
}

// The first call after a callback does not receive, but those that follow it do.
static void call_until_callbacks(struct record *record, int count) {
    count += record->callbacks;
    for (int i = 0; i < 2; i++) ok(conclave_time(record->handle, NULL));
    ok(conclave_time_start(record->handle, record_done, record));
    for (int i = 0; i < 100000 && record->callbacks < count; i++)
        ok(conclave_time(record->handle, NULL));
}

static void callbacks_stay_on_the_librarys_thread(void **state) {
    conclave_handles_t *all = open_shared();
    conclave_t *c = conclave_handles_for(all, "{s}");
    struct record record = {c, pthread_self()};
    pthread_attr_t attributes;
    assert_int_equal(pthread_getattr_np(pthread_self(), &attributes), 0);
    (void)pthread_attr_getstack(&attributes, (void **)&record.stack, &record.stack_bytes);
    (void)pthread_attr_destroy(&attributes);
    const struct conclave_keys_watch_options watch = {.name = "{s}key",
                                                      .name_length = 6,
                                                      .on_event = record_event,
                                                      .context = &record,
                                                      .present = true};
    const struct conclave_lease_options lease = {60000, .on_lost = record_lost, .context = &record};
    struct conclave_grant_options lock = {.on_lost = record_grant_lost, .context = &record};
    struct conclave_grant grant;
    uint64_t id;
    ok(conclave_keys_watch(c, &watch, &id));
    for (int round = 0; round < 50; round++) {
        ok(conclave_lease_open(c, &lease, &lock.lease));
        ok(conclave_grant_acquire(c, "{s}lock", &lock, &grant));
        ok(live_put(c, "{s}key", ""));
        call_until_callbacks(&record, 1);
        ok(conclave_lease_revoke(c, lock.lease));
        call_until_callbacks(&record, 1);
    }
    AWAIT(record.callbacks >= 50 * 4);
    assert_int_equal(record.on_caller, 0);
#ifndef LIVE_SANITIZED // which moves variables off the stack
    assert_true(record.passed > 0);
#endif
    conclave_handles_close(all);
}

static atomic_bool is_held_up, is_served, has_seen_it;

static void hold_up(int number) {
    is_held_up = true;
    for (int ms = 0; ms < 3000 && !is_served; ms++) (void)usleep(1000);
    has_seen_it = is_served;
}

// The signal can also come while its thread has the mutex, which stops all. Hence the repetition.
static void a_signal_handler_in_the_receiver_stops_no_other_call(void **state) {
    conclave_handles_t *all = open_shared();
    struct locker waiter = locker_of(all, "held up"), holder = locker_of(all, "held up");
    (void)signal(SIGUSR1, hold_up);
    for (int i = 0; i < 5 && !has_seen_it; i++) {
        struct conclave_grant grant;
        pthread_t thread;
        is_held_up = is_served = false;
        ok(live_lock(holder.handle, holder.name, holder.lease, 0, &grant));
        assert_int_equal(pthread_create(&thread, NULL, wait_for_lock, &waiter), 0);
        (void)usleep(20000);
        assert_int_equal(pthread_kill(thread, SIGUSR1), 0);
        AWAIT(is_held_up);
        ok(conclave_grant_release(&grant));
        is_served = true;
        join_ok(thread);
    }
    assert_true(has_seen_it);
    conclave_handles_close(all);
}

// ---------------------------------------------------------------- losses behind a callback

struct leader {
    struct conclave_grant_options options;
    atomic_int grant_losses, lease_losses, reason;
    atomic_bool leads, was_held, has_stopped;
};

static void note_grant_lost(void *context, const struct conclave_grant *grant,
                            enum conclave_status reason) {
    struct leader *leader = context;
    leader->was_held = conclave_grant_held(grant);
    leader->reason = reason;
    (void)conclave_grant_release_start(grant, NULL, NULL);
    leader->grant_losses++;
}

static void note_lease_lost(void *context, uint64_t lease, enum conclave_status reason) {
    ((struct leader *)context)->lease_losses++;
}

static void lead_until_lost(void *context, const struct conclave_result *result) {
    struct leader *leader = context;
    leader->leads = result->status == CONCLAVE_OK;
    for (int i = 0; i < 30000 && !leader->grant_losses; i++) (void)usleep(1000);
    leader->has_stopped = leader->grant_losses != 0;
}

// The name belongs to the second of two groups.
static conclave_handles_t *lead_in_a_callback(struct leader *leader, char name[2],
                                              uint64_t ttl_ms) {
    conclave_handles_t *all = open_shared();
    while (conclave_group_of(name, 2) != 1) name[0]++;
    conclave_t *c = conclave_handles_for(all, name);
    leader->options =
        (struct conclave_grant_options){.on_lost = note_grant_lost, .context = leader};
    const struct conclave_lease_options lease = {ttl_ms, .on_lost = note_lease_lost,
                                                 .context = leader};
    ok(conclave_lease_open(c, &lease, &leader->options.lease));
    ok(conclave_grant_acquire_start(c, name, &leader->options, lead_until_lost, leader));
    AWAIT(leader->leads);
    return all;
}

static void assert_told_once(const struct leader *leader, enum conclave_status reason) {
    assert_true(leader->has_stopped && !leader->was_held);
    assert_int_equal(leader->reason, reason);
    assert_int_equal(leader->grant_losses, 1);
    assert_int_equal(leader->lease_losses, 1);
}

static void a_loss_passes_a_blocked_callback(void **state) {
    struct leader leader = {0};
    conclave_handles_t *all = lead_in_a_callback(&leader, (char[]){"a"}, 1500);
    conclave_t *c = conclave_handles_at(all, 1);
    conclave_watchdog(c, 1);
    AWAIT(leader.has_stopped);
    ok(conclave_time(c, NULL)); // the handle goes on
    conclave_handles_close(all);
    assert_told_once(&leader, CONCLAVE_UNKNOWN);
}

#define SHORT_CALLBACKS 4000

struct crowd {
    conclave_t *handle;
    struct conclave_grant_options kept;
    struct leader leader;
    atomic_int ended, before_loss;
};

static void work_briefly(void *context, const struct conclave_result *result) {
    struct crowd *crowd = context;
    if (!crowd->leader.lease_losses) {
        (void)usleep(1000);
        crowd->before_loss++;
    }
    crowd->ended++;
}

// These acquires need no packet, so all their results come in one tick of the engine.
static void start_crowd(void *context, const struct conclave_result *result) {
    struct crowd *crowd = context;
    for (int i = 0; i < SHORT_CALLBACKS; i++)
        (void)conclave_grant_acquire_start(crowd->handle, "crowd", &crowd->kept, work_briefly,
                                           crowd);
}

static void a_loss_passes_a_run_of_short_callbacks(void **state) {
    struct crowd crowd = {.kept = {.kind = CONCLAVE_SHARED, .keep_ms = 600000}};
    const struct conclave_options options = {
        .endpoints = live_endpoints(), .name = "crowd", .operations = 4096, .background = true};
    const struct conclave_lease_options lease = {2000, .on_lost = note_lease_lost,
                                                 .context = &crowd.leader};
    uint64_t brief;
    ok(conclave_open(&options, &crowd.handle, NULL));
    conclave_watchdog(crowd.handle, 1);
    crowd.kept.lease = live_lease(crowd.handle, 600000);
    ok(conclave_lease_open(crowd.handle, &lease, &brief));
    ok(conclave_grant_acquire_start(crowd.handle, "crowd", &crowd.kept, start_crowd, &crowd));
    soon(crowd.handle, crowd.ended == SHORT_CALLBACKS);
    conclave_close(crowd.handle);
    assert_true(crowd.before_loss < SHORT_CALLBACKS);
}

static void a_close_tells_losses_before_it_waits_for_a_callback(void **state) {
    struct leader leader = {0};
    conclave_handles_close(lead_in_a_callback(&leader, (char[]){"A"}, 600000));
    assert_told_once(&leader, CONCLAVE_CLOSED);
}

struct latecomer {
    conclave_handles_t *handles;
    conclave_t *handle;
    struct leader leader;
    atomic_bool is_inside, may_go_on, has_second;
};

static void note_second(void *context, const struct conclave_result *result) {
    ((struct latecomer *)context)->has_second = result->status == CONCLAVE_OK;
}

// The second hold of a kept lock needs no packet, so it is granted before the handle's next round.
static void acquire_after_the_close(void *context, const struct conclave_result *result) {
    struct latecomer *late = context;
    late->is_inside = true;
    for (int i = 0; i < 30000 && !late->may_go_on; i++) (void)usleep(1000);
    (void)conclave_grant_acquire_start(late->handle, "late", &late->leader.options, note_second,
                                       late);
}

static void count_loss(void *context, const struct conclave_grant *grant,
                       enum conclave_status reason) {
    ((struct leader *)context)->grant_losses += reason == CONCLAVE_CLOSED;
}

static void *wait_for_handle(void *handle) {
    (void)conclave_time(handle, NULL);
    return NULL;
}

// A handle that is in use is never freed, so its callbacks' state must stay too.
static void a_grant_during_a_close_is_told_lost(void **state) {
    static struct latecomer late;
    pthread_t waiter;
    late.handles = open_shared();
    late.handle = conclave_handles_for(late.handles, "late");
    late.leader.options = (struct conclave_grant_options){
        .kind = CONCLAVE_SHARED, .keep_ms = 600000, .on_lost = count_loss, .context = &late.leader};
    late.leader.options.lease = live_lease(late.handle, 600000);
    ok(conclave_grant_acquire_start(late.handle, "late", &late.leader.options,
                                    acquire_after_the_close, &late));
    for (int i = 0; i < 30000 && !late.is_inside; i++) (void)usleep(1000);
    assert_int_equal(pthread_create(&waiter, NULL, wait_for_handle, late.handle), 0);
    (void)usleep(200000);
    conclave_close(late.handle);
    late.may_go_on = true;
    assert_int_equal(pthread_join(waiter, NULL), 0);
    for (int i = 0; i < 5000 && late.leader.grant_losses < 2; i++) (void)usleep(1000);
    assert_true(late.has_second);
    assert_int_equal(late.leader.grant_losses, 2);
}

#define CHAIN 4

struct chain {
    atomic_int told, met;
};

static void wait_for_all_losses(void *context, uint64_t lease, enum conclave_status reason) {
    struct chain *chain = context;
    chain->told++;
    for (int i = 0; i < 10000 && chain->told < CHAIN; i++) (void)usleep(1000);
    chain->met += chain->told == CHAIN;
}

// While the first on_lost blocks, the watchdog lets the other leases run out.
static void a_loss_passes_other_blocked_losses(void **state) {
    for (int closes = 0; closes < 2; closes++) {
        struct chain chain = {0};
        conclave_handles_t *all = open_shared();
        conclave_t *c = conclave_handles_at(all, 0), *other = live_open();
        const struct conclave_lease_options options = {
            closes ? 600000 : 1500, .on_lost = wait_for_all_losses, .context = &chain};
        uint64_t lease;
        for (int i = 0; i < CHAIN; i++) ok(conclave_lease_open(c, &options, &lease));
        if (!closes) {
            ok(conclave_lease_revoke(other, lease));
            conclave_watchdog(c, 1);
            for (int i = 0; i < 30000 && chain.met < CHAIN; i++) (void)usleep(1000);
        }
        conclave_handles_close(all);
        conclave_close(other);
        assert_int_equal(chain.met, CHAIN);
    }
}

// ---------------------------------------------------------------- the standby thread

#define BUSY_TTL_MS 3000

enum occupation { ONLY_WORKS, HAS_A_LOOP, BLOCKS_ITS_LOOP, BLOCKS_THE_BACKGROUND, OCCUPATIONS };

struct worker {
    enum occupation occupation;
    char name[8], kept[8];
    conclave_t *handle;
    uint64_t lease;
    struct conclave_grant grant;
    pthread_t thread;
    _Atomic pthread_t told_on;
    atomic_int losses, reason;
    atomic_bool is_busy, may_go_on;
};

static void note_worker_lost(void *context, const struct conclave_grant *grant,
                             enum conclave_status reason) {
    struct worker *worker = context;
    (void)conclave_grant_release_start(grant, NULL, NULL);
    worker->told_on = pthread_self();
    worker->reason = reason;
    worker->losses++;
}

static void be_busy(void *context, const struct conclave_result *result) {
    struct worker *worker = context;
    worker->is_busy = true;
    while (!worker->may_go_on && usleep(1000) == 0) (void)conclave_grant_held(&worker->grant);
}

static void *run_worker(void *context) {
    struct worker *worker = context;
    if (worker->occupation == HAS_A_LOOP) conclave_pump(worker->handle, 0);
    if (worker->occupation <= HAS_A_LOOP)
        be_busy(worker, NULL);
    else if (conclave_time_start(worker->handle, be_busy, worker) == CONCLAVE_OK)
        while (!worker->may_go_on) conclave_pump(worker->handle, 10);
    (void)conclave_time(worker->handle, NULL);
    for (int i = 0; i < 1000 && !worker->losses; i++) conclave_pump(worker->handle, 10);
    return NULL;
}

// It holds one lock, and keeps another that it has released.
static void start_worker(struct worker *worker, enum occupation occupation) {
    *worker = (struct worker){occupation, {"{w}a"}, {"{w}A"}};
    worker->name[3] += (char)occupation, worker->kept[3] += (char)occupation;
    const struct conclave_options options = {live_endpoints(), .name = worker->name,
                                             .background = occupation == BLOCKS_THE_BACKGROUND};
    ok(conclave_open(&options, &worker->handle, NULL));
    worker->lease = live_lease(worker->handle, BUSY_TTL_MS);
    struct conclave_grant_options lock = {.lease = worker->lease, .keep_ms = 600000};
    ok(conclave_grant_acquire(worker->handle, worker->kept, &lock, &worker->grant));
    ok(conclave_grant_release(&worker->grant));
    lock = (struct conclave_grant_options){
        .lease = worker->lease, .on_lost = note_worker_lost, .context = worker};
    ok(conclave_grant_acquire(worker->handle, worker->name, &lock, &worker->grant));
    assert_int_equal(pthread_create(&worker->thread, NULL, run_worker, worker), 0);
    AWAIT(worker->is_busy);
}

static void end_worker(struct worker *worker) {
    bool has_loop = worker->occupation == HAS_A_LOOP || worker->occupation == BLOCKS_ITS_LOOP;
    if (has_loop)
        assert_int_equal(worker->losses, 0);
    else
        AWAIT(worker->losses);
    worker->may_go_on = true;
    assert_int_equal(pthread_join(worker->thread, NULL), 0);
    assert_int_equal(worker->told_on == worker->thread, has_loop);
    assert_true(conclave_lease_remaining_ms(worker->handle, worker->lease) > 0);
    assert_true(live_counter(worker->handle, "standby_renewals") > 0);
    conclave_close(worker->handle);
    assert_int_equal(worker->losses, 1);
    assert_int_equal(worker->reason, CONCLAVE_FORCED);
}

// Renewals alone would not do: the holder would miss a forced release, and keep unused locks.
static void a_busy_holder_keeps_only_what_it_uses_and_hears_of_a_loss(void **state) {
    static struct worker workers[OCCUPATIONS];
    conclave_t *other;
    ok(conclave_open(&(struct conclave_options){live_endpoints(), .name = "{w}"}, &other, NULL));
    for (enum occupation i = 0; i < OCCUPATIONS; i++) start_worker(&workers[i], i);
    (void)usleep(BUSY_TTL_MS * 1100);
    uint64_t lease = live_lease(other, 60000);
    for (struct worker *worker = workers; worker < workers + OCCUPATIONS; worker++) {
        ok(live_lock(other, worker->kept, lease, 20000, NULL));
        is(CONCLAVE_WOULD_BLOCK, live_lock(other, worker->name, lease, 0, NULL));
        ok(conclave_lock_force_release(other, worker->name, 0, NULL));
    }
    (void)usleep(BUSY_TTL_MS * 500);
    for (struct worker *worker = workers; worker < workers + OCCUPATIONS; worker++) {
        AWAIT(!conclave_grant_held(&worker->grant));
        end_worker(worker);
    }
    conclave_close(other);
}

static void note_reason(void *reason, uint64_t lease, enum conclave_status status) {
    *(atomic_int *)reason = status;
}

static void a_holder_that_only_works_hears_that_its_lease_has_ended(void **state) {
    conclave_t *c = live_open(), *other = live_open();
    atomic_int expired = 0, revoked = 0;
    uint64_t lease;
    struct conclave_lease_options options = {1500, .on_lost = note_reason, .context = &revoked};
    ok(conclave_lease_open(c, &options, &lease));
    ok(conclave_lease_revoke(other, lease));
    options.context = &expired;
    ok(conclave_lease_open(other, &options, &lease));
    conclave_watchdog(other, 1);
    AWAIT(revoked && expired);
    assert_int_not_equal(revoked, CONCLAVE_CLOSED);
    assert_int_equal(expired, CONCLAVE_UNKNOWN);
    ok(conclave_time(c, NULL));
    conclave_close(c);
    conclave_close(other);
}

static void every_handle_tells_its_close(void **state) {
    for (int kind = 0; kind < 3; kind++) {
        const struct conclave_options options = {live_endpoints(), .background = kind == 1,
                                                 .polled = kind == 2};
        atomic_int reason = 0;
        const struct conclave_lease_options lease = {60000, .on_lost = note_reason,
                                                     .context = &reason};
        conclave_t *c;
        ok(conclave_open(&options, &c, NULL));
        ok(conclave_lease_open(c, &lease, NULL));
        conclave_close(c);
        assert_int_equal(reason, CONCLAVE_CLOSED);
    }
}

// ---------------------------------------------------------------- sizes

static void structs_of_other_releases(void **state) {
    struct {
        struct conclave_options options;
        uint64_t later;
    } newer = {.options = {.endpoints = live_endpoints(), .size = sizeof newer}};
    conclave_t *c;
    ok(conclave_open(&newer.options, &c, NULL));
    ok(conclave_report_all_losses(c));
    conclave_close(c);
    newer.later = 1;
    is(CONCLAVE_BAD_REQUEST, conclave_open(&newer.options, &c, NULL));
    newer.options.size = 8;
    is(CONCLAVE_BAD_REQUEST, conclave_open(&newer.options, &c, NULL));
}

SUITE(client_threads) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_that_is_busy_keeps_its_lock),
        cmocka_unit_test(threads_share_a_handle),
        cmocka_unit_test(fork_while_another_thread_is_in_a_call),
        cmocka_unit_test(a_second_thread_is_refused_without_background),
        cmocka_unit_test(a_lone_caller_wakes_no_thread),
        cmocka_unit_test(a_long_wait_lets_another_caller_receive),
        cmocka_unit_test(callbacks_stay_on_the_librarys_thread),
        cmocka_unit_test(a_signal_handler_in_the_receiver_stops_no_other_call),
        cmocka_unit_test(a_loss_passes_a_blocked_callback),
        cmocka_unit_test(a_loss_passes_a_run_of_short_callbacks),
        cmocka_unit_test(a_close_tells_losses_before_it_waits_for_a_callback),
        cmocka_unit_test(a_grant_during_a_close_is_told_lost),
        cmocka_unit_test(a_loss_passes_other_blocked_losses),
        cmocka_unit_test(a_busy_holder_keeps_only_what_it_uses_and_hears_of_a_loss),
        cmocka_unit_test(a_holder_that_only_works_hears_that_its_lease_has_ended),
        cmocka_unit_test(every_handle_tells_its_close),
        cmocka_unit_test(structs_of_other_releases),
    };
    live_conclave = argv[1];
    live_groups = 2;
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
