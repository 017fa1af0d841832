// What a gateway does when no leader answers.
#include "../mirror/filling.h"
#include "commit/backlog.h"
#include "commit/job.h"
#include "mirror/work.h"

#define SECRET 77u

static struct keyspace keyspace;
static struct upstream own;
static struct job jobs[3];
static struct engine_task open_task;
static uint64_t clock_ns, marked, sent, timed_out;

__typeof__(engine_mark_paced) __wrap_engine_mark_paced;
void __wrap_engine_mark_paced(struct engine *engine, uint64_t secret) {
    marked = secret;
}

__typeof__(engine_counter) __wrap_engine_counter;
uint64_t __wrap_engine_counter(const struct engine *engine, enum engine_counter counter) {
    return 0;
}

__typeof__(backlog_transact) __wrap_backlog_transact;
enum wire_status_code __wrap_backlog_transact(struct upstream *upstream,
                                              const struct conclave_step *steps, size_t count,
                                              const struct engine_task *task) {
    open_task = *task;
    sent++;
    return WIRE_OK;
}

static uint64_t now_ns(void *context) {
    return clock_ns;
}

static int set_up(void **state) {
    keyspace = (struct keyspace){open_mirror(MIB),
                                 &own,
                                 .timeout_ns = 10 * SECOND_NS,
                                 .now_ns = now_ns,
                                 .pacing_secret = SECRET,
                                 .barrier = {.cluster_uid = 1}};
    own = (struct upstream){&keyspace, .requests_per_s = 1}; // one commit at a time
    clock_ns = 1;
    sent = timed_out = 0;
    return 0;
}

static int tear_down(void **state) {
    mirror_free(keyspace.mirror);
    return 0;
}

static void lose_leader(void) {
    for (int tick = 0; tick < 50; tick++) {
        clock_ns += 100 * MS_NS;
        keyspace_tick(&keyspace);
    }
    assert_false(keyspace_has_leader(&keyspace));
}

// The next leader must not apply the quota again.
static void the_pacing_secret_is_still_sent(void **state) {
    struct upstream user = {&keyspace, .share = share_open("user")};
    lose_leader();
    marked = SECRET;
    upstream_flush(&user);
    assert_int_equal(marked, 0);
    share_set_quotas(user.share, (struct share_quotas){.requests_per_s = 1});
    struct upstream *both[] = {&own, &user};
    for (size_t i = 0; i < G_N_ELEMENTS(both); i++) {
        marked = 0;
        upstream_flush(both[i]);
        assert_int_equal(marked, SECRET);
    }
    share_close(user.share);
}

static void plan_write(struct job *job) {
    plan_put(&job->plan, TEXT("key"), TEXT("value"), 0, 0);
}

static void expect_timeout(struct job *job, enum wire_status_code status) {
    assert_int_equal(status, ENGINE_TIMEOUT);
    timed_out++;
}

static void time_out_open_commit(void) {
    open_task.done(open_task.context, &(struct conclave_result){.status = CONCLAVE_TIMEOUT}, 0);
    for (size_t i = 0; i < G_N_ELEMENTS(jobs); i++) mirror_work(keyspace.mirror);
}

static void commits_that_wait_for_the_quota_fail_together(void **state) {
    for (size_t i = 0; i < G_N_ELEMENTS(jobs); i++) {
        jobs[i] = (struct job){&own, plan_write, expect_timeout};
        job_run(&jobs[i]);
    }
    assert_int_equal(sent, 1);
    time_out_open_commit(); // with a leader, the next one is tried
    assert_int_equal(sent, 2);
    assert_int_equal(timed_out, 1);
    lose_leader();
    time_out_open_commit();
    assert_int_equal(sent, 2);
    assert_int_equal(timed_out, 3);
}

SUITE(commit_leaderless) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_pacing_secret_is_still_sent, set_up, tear_down),
        cmocka_unit_test_setup_teardown(commits_that_wait_for_the_quota_fail_together, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
