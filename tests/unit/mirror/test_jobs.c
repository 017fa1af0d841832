// Jobs and upstreams without a cluster. The simulator of gateways has the rest.
#include "commit/job.h"
#include "filling.h"

#define JOBS 1000u

static uint64_t read_clock(void *now_ns) {
    return *(uint64_t *)now_ns;
}

static void a_stall_is_no_lost_leader(void **state) {
    uint64_t now_ns = SECOND_NS;
    struct keyspace keyspace = {
        .now_ns = read_clock, .context = &now_ns, .barrier.cluster_uid = 1, .awake_ns = now_ns};
    now_ns += 60 * SECOND_NS;
    assert_true(keyspace_has_leader(&keyspace));
    keyspace_tick(&keyspace);
    uint64_t awake_ns = now_ns;
    for (; keyspace_has_leader(&keyspace); keyspace_tick(&keyspace)) now_ns += 50 * MS_NS;
    assert_in_range(now_ns - awake_ns, 2 * SECOND_NS, 3 * SECOND_NS);
}

static uint32_t jobs_ended;
static uintptr_t lowest_frame = UINTPTR_MAX, highest_frame;

static void plan_large_put(struct job *job) {
    static const uint8_t value[MIB];
    plan_put(&job->plan, TEXT("k"), (struct bytes){value, sizeof value}, 0, 0);
}

static void note_frame(struct job *job, enum wire_status_code status) {
    assert_int_equal(status, ENGINE_TIMEOUT);
    lowest_frame = MIN(lowest_frame, (uintptr_t)__builtin_frame_address(0));
    highest_frame = MAX(highest_frame, (uintptr_t)__builtin_frame_address(0));
    jobs_ended++;
}

// All wait for a commit that is on its way. It ends after their deadlines.
static void queued_commits_that_time_out_need_no_deep_stack(void **state) {
    uint64_t now_ns = 1;
    struct keyspace keyspace = {open_mirror(MIB), NULL, SECOND_NS, read_clock, &now_ns};
    struct upstream upstream = {&keyspace};
    g_autofree struct job *jobs = g_new(struct job, 1 + JOBS);
    keyspace.upload_bytes = MIB;
    for (uint32_t i = 0; i < JOBS; i++) {
        jobs[i] = (struct job){&upstream, plan_large_put, note_frame};
        job_run(&jobs[i]);
    }
    work(keyspace.mirror);
    assert_int_equal(fair_length(&keyspace.uploaders), JOBS);
    now_ns += 2 * SECOND_NS;
    jobs[JOBS] =
        (struct job){&upstream, plan_large_put, note_frame, .upload_bytes = MIB, .deadline_ns = 1};
    job_run(&jobs[JOBS]);
    work(keyspace.mirror);
    assert_int_equal(jobs_ended, 1 + JOBS);
    assert_in_range(highest_frame - lowest_frame, 0, 8 * KIB);
    mirror_free(keyspace.mirror);
}

SUITE(mirror_jobs) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stall_is_no_lost_leader),
        cmocka_unit_test(queued_commits_that_time_out_need_no_deep_stack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
