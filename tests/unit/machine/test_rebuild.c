// A new cluster with an old state, while the clients of the old cluster keep running.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 64, .locks = 64, .claims = 128, .keys = 64, .pieces = 8192};

#define SKIP   (1ull << 40)
#define TTL_MS 600000u

// As a node finds it: in a snapshot.
static struct lab *restarted(struct lab *lab) {
    struct stream stream = stream_of(lab);
    struct lab *next = lab_restored(&limits, &stream);
    assert_equal_machines(lab, next);
    next->time_ns = lab->time_ns;
    stream_free(&stream);
    lab_close(lab);
    return next;
}

static struct lab *rebuilt(struct lab *lab, uint64_t closed_ms) {
    machine_rebuild_cluster(
        lab->machine,
        &(struct machine_rebuild){.cluster_uid = 77, .skip = SKIP, .closed_ms = closed_ms});
    return restarted(lab);
}

// What the leader proposes after this time.
static void pass(struct lab *lab, uint64_t ns) {
    struct wire_expiry leases[64];
    struct wire_wait_expiry waits[64];
    lab_later(lab, ns);
    uint32_t count = due_leases(lab, leases, 64);
    if (count > 0) expire_leases(lab, leases, count);
    count = due_waits(lab, waits, 64);
    if (count > 0) expire_waits(lab, waits, count);
}

static void numbers_go_on_higher(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    uint64_t token = must_hold(lab, &client, "a", grant(lab, &client, TTL_MS));
    lab = rebuilt(lab, 0);
    assert_int_equal(machine_level(lab->machine), 1); // cluster UIDs need it
    assert_int_equal(machine_cluster_uid(lab->machine), 77);
    must_release(lab, &client, "a", token);
    token = acquire(lab, &client, "a", grant(lab, &client, TTL_MS), 0).token;
    assert_int_equal(token, SKIP + lab->index);
    lab_close(lab);
}

// The client may have taken other locks under it since the backup.
static void no_client_keeps_its_lease(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    uint64_t lease = grant(lab, &client, TTL_MS);
    lab = rebuilt(lab, 0);
    assert_int_equal(keepalive(lab, &client, lease).status, WIRE_NO_LEASE);
    assert_int_equal(acquire(lab, &client, "a", lease, 0).status, WIRE_NO_LEASE);
    lab_close(lab);
}

// The client may have renewed it since the backup, and believes in it for a whole TTL.
static void an_old_lease_keeps_its_locks_and_keys_for_a_whole_ttl(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    uint64_t lease = grant(lab, &client, 1000), token = must_hold(lab, &client, "a", lease);
    client_do(lab, &client,
              (struct ask){
                  .op = WIRE_OP_PUT, .name = "k", .value = "v", .value_length = 1, .lease = lease});
    lab_later(lab, 990 * MS);
    tick(lab);
    lab = rebuilt(lab, 0);
    pass(lab, 990 * MS);
    assert_int_equal(holder_token(lab, "a"), token);
    assert_value(lab, "k", "v");
    pass(lab, 20 * MS);
    assert_sizes(lab, 1, 0, 0, 0);
    assert_value(lab, "k", NULL);
    lab_close(lab);
}

static struct machine_reply acquire_two(struct lab *lab, struct client *client, uint64_t lease,
                                        uint64_t wait) {
    const struct {
        struct wire_wanted wanted;
        char name;
    } __attribute__((packed)) names[] = {{{.name_length = 1}, 'x'}, {{.name_length = 1}, 'y'}};
    return client_do(lab, client,
                     (struct ask){.op = WIRE_OP_ACQUIRE_ALL,
                                  .lease = lease,
                                  .amount = wait,
                                  .value = names,
                                  .value_length = sizeof names});
}

static struct machine_reply campaign(struct lab *lab, struct client *client, uint64_t lease,
                                     uint64_t priority, uint64_t wait) {
    return client_do(lab, client,
                     (struct ask){.op = WIRE_OP_CAMPAIGN,
                                  .name = "e",
                                  .mode = WIRE_POLICY_PREEMPT,
                                  .lease = lease,
                                  .token = priority,
                                  .amount = wait});
}

static uint64_t leader_lease(struct lab *lab) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct machine_reply reply =
        lab_query(lab, &(struct ask){.op = WIRE_OP_LEADER, .name = "e"}, value, &bytes);
    return reply.status == WIRE_OK ? reply.leader_lease : 0;
}

static void closed_locks_refuse_every_kind_of_try(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    uint64_t old = grant(lab, &client, TTL_MS);
    acquire_as(lab, &client, "shared", old, 0, WIRE_MODE_SHARED, 0);
    campaign(lab, &client, old, 1, 0);
    lab = rebuilt(lab, 5000);
    uint64_t lease = grant(lab, &client, TTL_MS);
    assert_int_equal(acquire(lab, &client, "a", lease, 0).status, WIRE_WOULD_BLOCK);
    assert_int_equal(acquire_as(lab, &client, "shared", lease, 0, WIRE_MODE_SHARED, 0).status,
                     WIRE_WOULD_BLOCK);
    assert_int_equal(acquire_as(lab, &client, "s", lease, 0, WIRE_MODE_PERMIT, 3).status,
                     WIRE_WOULD_BLOCK);
    assert_int_equal(acquire_two(lab, &client, lease, 0).status, WIRE_WOULD_BLOCK);
    assert_int_equal(campaign(lab, &client, lease, 2, 0).status, WIRE_WOULD_BLOCK);
    assert_sizes(lab, 1, 2, 2, 2);
    assert_int_equal(put(lab, &client, "k", "v").status, WIRE_OK);
    pass(lab, 5010 * MS);
    assert_int_equal(acquire(lab, &client, "a", lease, 0).status, WIRE_OK);
    lab_close(lab);
}

static uint64_t queue(struct lab *lab, struct client *client, const char *name, uint64_t lease,
                      uint64_t wait) {
    struct machine_reply reply = acquire(lab, client, name, lease, wait);
    assert_int_equal(reply.status, WIRE_QUEUED);
    return reply.token;
}

static void waiters_get_closed_locks_when_they_open(bool restart) {
    struct lab *lab = rebuilt(lab_open(&limits), 5000);
    struct client client = client_open(lab);
    struct wire_wait_expiry waits[4];
    uint64_t first = grant(lab, &client, TTL_MS), second = grant(lab, &client, TTL_MS);
    queue(lab, &client, "a", first, WIRE_WAIT_FOREVER);
    queue(lab, &client, "a", second, 8000);
    queue(lab, &client, "short", first, 1000);
    uint64_t claim = queue(lab, &client, "cancelled", first, WIRE_WAIT_FOREVER);
    client_do(
        lab, &client,
        (struct ask){.op = WIRE_OP_CANCEL, .name = "cancelled", .lease = first, .token = claim});
    assert_int_equal(acquire_two(lab, &client, first, WIRE_WAIT_FOREVER).status, WIRE_QUEUED);
    assert_int_equal(campaign(lab, &client, first, 1, WIRE_WAIT_FOREVER).status, WIRE_QUEUED);
    assert_int_equal(campaign(lab, &client, second, 2, WIRE_WAIT_FOREVER).status, WIRE_QUEUED);
    if (restart) lab = restarted(lab);
    pass(lab, 4990 * MS);
    assert_sizes(lab, 1, 2, 4, 6);
    assert_int_equal(holder_token(lab, "a") | holder_token(lab, "x") | leader_lease(lab), 0);
    pass(lab, 20 * MS);
    assert_true(holder_token(lab, "a") && holder_token(lab, "x") && holder_token(lab, "y"));
    assert_int_equal(leader_lease(lab), second);
    lab_later(lab, SECOND);
    assert_int_equal(due_waits(lab, waits, 4), 0);
    pass(lab, 2000 * MS); // the second wait for "a" still ends in time
    assert_sizes(lab, 1, 2, 4, 5);
    lab_close(lab);
}

static void waiters_get_closed_locks(void **state) {
    waiters_get_closed_locks_when_they_open(false);
}

static void waiters_get_closed_locks_after_a_restart(void **state) {
    waiters_get_closed_locks_when_they_open(true);
}

// The old leader's lease outlasts the delay, and the best candidate has come during the delay.
static void no_candidate_overtakes_a_better_one_when_locks_open(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    campaign(lab, &client, grant(lab, &client, 8000), 1, 0);
    lab = rebuilt(lab, 5000);
    uint64_t best = grant(lab, &client, TTL_MS), later = grant(lab, &client, TTL_MS);
    assert_int_equal(campaign(lab, &client, best, 9, WIRE_WAIT_FOREVER).status, WIRE_QUEUED);
    pass(lab, 5010 * MS);
    campaign(lab, &client, later, 5, WIRE_WAIT_FOREVER);
    pass(lab, 3010 * MS);
    assert_int_equal(leader_lease(lab), best);
    lab_close(lab);
}

static void a_second_restore_has_only_its_own_delay(void **state) {
    struct lab *lab = rebuilt(lab_open(&limits), TTL_MS);
    struct client client = client_open(lab);
    queue(lab, &client, "a", grant(lab, &client, TTL_MS), WIRE_WAIT_FOREVER);
    lab = rebuilt(lab, 0);
    pass(lab, 10 * MS);
    assert_true(holder_token(lab, "a") != 0);
    assert_int_equal(acquire(lab, &client, "b", grant(lab, &client, TTL_MS), 0).status, WIRE_OK);
    lab_close(lab);
}

static void an_operator_ends_the_longest_delay(void **state) {
    for (int restarts = 0; restarts < 2; restarts++) {
        struct lab *lab = rebuilt(lab_open(&limits), MACHINE_CLOSED_MS_MAX);
        struct client client = client_open(lab);
        uint64_t lease = grant(lab, &client, TTL_MS);
        queue(lab, &client, "a", lease, WIRE_WAIT_FOREVER);
        queue(lab, &client, "b", lease, 8000);
        struct machine_reply reply = client_do(lab, &client, (struct ask){WIRE_OP_OPEN_LOCKS});
        assert_true(reply.status == WIRE_OK && reply.remaining_ms >= MACHINE_CLOSED_MS_MAX);
        if (restarts) lab = restarted(lab);
        pass(lab, MS);
        assert_true(holder_token(lab, "a") && holder_token(lab, "b"));
        assert_int_equal(client_do(lab, &client, (struct ask){WIRE_OP_OPEN_LOCKS}).remaining_ms, 0);
        assert_int_equal(acquire(lab, &client, "c", lease, 0).status, WIRE_OK);
        lab_close(lab);
    }
}

SUITE(machine_rebuild) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_go_on_higher),
        cmocka_unit_test(no_client_keeps_its_lease),
        cmocka_unit_test(an_old_lease_keeps_its_locks_and_keys_for_a_whole_ttl),
        cmocka_unit_test(closed_locks_refuse_every_kind_of_try),
        cmocka_unit_test(waiters_get_closed_locks),
        cmocka_unit_test(an_operator_ends_the_longest_delay),
        cmocka_unit_test(a_second_restore_has_only_its_own_delay),
        cmocka_unit_test(waiters_get_closed_locks_after_a_restart),
        cmocka_unit_test(no_candidate_overtakes_a_better_one_when_locks_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
