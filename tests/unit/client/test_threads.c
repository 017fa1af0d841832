// Handles with a background thread, handles that two threads use by mistake, and structs with a size.
#include <pthread.h>
#include <setjmp.h>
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
    uint64_t token;
    ok(conclave_lock_acquire(c, "busy", live_lease(c, 3000), 0, &token));
    sleep(4);
    assert_true(conclave_lock_held(c, "busy", NULL));
    ok(conclave_lock_check(c, "busy", token, NULL));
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
    conclave_t *c = conclave_handles_for(work->all, "turns");
    uint64_t lease, token;
    work->failures += conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 20000},
                                          &lease) != CONCLAVE_OK;
    for (int i = 0; i < ROUNDS && !work->failures; i++) {
        work->failures += conclave_lock_acquire(c, "turns", lease, 20000, &token) != CONCLAVE_OK;
        work->failures += ++work->inside != 1;
        work->failures +=
            conclave_add(conclave_handles_for(work->all, "sum"), "sum", 1, NULL) != CONCLAVE_OK;
        work->inside--;
        work->failures += conclave_lock_release(c, "turns", token) != CONCLAVE_OK;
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

static bool child_works(conclave_handles_t *all) {
    conclave_t *c = conclave_handles_for(all, "parent");
    uint64_t lease;
    bool works = !conclave_lock_held(c, "parent", NULL) &&
                 conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 5000}, &lease) ==
                     CONCLAVE_OK &&
                 conclave_lock_acquire(c, "parent", lease, 0, NULL) == CONCLAVE_WOULD_BLOCK;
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
    ok(conclave_lock_acquire(c, "parent", live_lease(c, 60000), 0, NULL));
    assert_int_equal(pthread_create(&thread, NULL, keep_writing, &work), 0);
    for (int i = 0, status; i < 30; i++) {
        pid_t child = fork();
        if (child == 0) _exit(!child_works(work.all));
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
    work.stop = true;
    pthread_join(thread, NULL);
    assert_int_equal(work.failures, 0);
    assert_true(conclave_lock_held(c, "parent", NULL));
    conclave_handles_close(work.all);
}

static void *intrude(void *handle) {
    conclave_pump(handle, 0);
    return (void *)(uintptr_t)conclave_put(handle, "intruder", "", 0, NULL, NULL, NULL);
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
    ok(conclave_lease_grant(c, 1000, NULL));
    conclave_close(c);
}

// ---------------------------------------------------------------- sizes

enum conclave_status open_as_released(const void *options, conclave_t **handle,
                                      char *error) __asm__("conclave_open");

static void structs_of_other_releases(void **state) {
    struct {
        struct conclave_options options;
        uint64_t later;
    } newer = {.options = {.endpoints = live_endpoints(), .size = sizeof newer}};
    conclave_t *c;
    ok(conclave_open(&newer.options, &c, NULL));
    conclave_close(c);
    newer.later = 1;
    is(CONCLAVE_BAD_REQUEST, conclave_open(&newer.options, &c, NULL));
    newer.options.size = 8;
    is(CONCLAVE_BAD_REQUEST, conclave_open(&newer.options, &c, NULL));

    // The struct of the first release ends where `size` begins, and anything may follow.
    size_t end = offsetof(struct conclave_options, size);
    assert_int_equal(end, 80);
    memset((char *)&newer + end, 0xff, sizeof newer - end);
    ok(open_as_released(&newer, &c, NULL));
    assert_true(conclave_fd(c) >= 0);
    conclave_close(c);
}

SUITE(client_threads) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_that_is_busy_keeps_its_lock),
        cmocka_unit_test(threads_share_a_handle),
        cmocka_unit_test(fork_while_another_thread_is_in_a_call),
        cmocka_unit_test(a_second_thread_is_refused_without_background),
        cmocka_unit_test(structs_of_other_releases),
    };
    live_conclave = argv[1];
    live_groups = 2;
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
