// Long entries run in slices: each is short, and together they do what the whole entry does.
#include "steps.h"
#include "suite.h"

#define MANY  400u
#define SLICE 16u
#define STEP  4u // the work of the step that ends a slice

static const struct machine_limits limits = {
    .sessions = 8, .leases = 1024, .locks = 1024, .claims = 2048, .keys = 2048, .pieces = 8192};

static struct lab *lab, *whole; // `whole` follows, and is never interrupted
static struct client client;

static int open_labs(void **state) {
    lab = lab_open(&limits);
    lab_raise(lab, 0);
    lab->slice = SLICE;
    client = client_open(lab);
    whole = lab_bare(&limits);
    whole->silent = true;
    whole->slice = UINT32_MAX;
    return 0;
}

static int close_labs(void **state) {
    lab_close(lab);
    lab_close(whole);
    return 0;
}

static const char *name_of(char letter, uint32_t number) {
    static char name[16];
    snprintf(name, sizeof name, "%c%04u", letter, number);
    return name;
}

static uint64_t put_keys(char letter, uint64_t lease) {
    for (uint32_t i = 0; i < MANY; i++) {
        const struct ask ask = {.op = WIRE_OP_PUT, .name = name_of(letter, i), .lease = lease};
        assert_int_equal(client_do(lab, &client, ask).status, WIRE_OK);
    }
    return lease;
}

static void add_readers(uint64_t wait_ms) {
    for (uint32_t i = 0; i < MANY; i++) {
        const struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE,
                                .mode = WIRE_MODE_SHARED,
                                .token = WIRE_ACQUIRE_LISTEN,
                                .name = "x",
                                .lease = grant(lab, &client, 3600000),
                                .amount = wait_ms};
        assert_in_range(client_do(lab, &client, ask).status, WIRE_OK, WIRE_QUEUED);
    }
}

// For the newest entry, which has given this reply.
static void assert_sliced(struct machine_reply reply) {
    struct machine_reply same = {0};
    assert_true(lab->slices >= MANY / 4 / (SLICE + STEP));
    assert_in_range(lab->most_work, 1, SLICE + STEP);
    assert_in_range(lab->most_gone, 0, SLICE + STEP);
    while (whole->index < lab->index) same = lab_follow(whole, lab);
    assert_int_equal(whole->slices, 1);
    assert_same_reply(&reply, &same);
    assert_same_notices(lab, whole);
    assert_same_events(lab, whole);
    assert_equal_machines(lab, whole);
}

static void a_revocation_ends_keys_and_claims(void **state) {
    uint64_t lease = put_keys('k', grant(lab, &client, 1000)), other = grant(lab, &client, 1000);
    for (uint32_t i = 0; i < MANY; i++) must_hold(lab, &client, name_of('l', i), lease);
    for (uint32_t i = 0; i < MANY; i += 3)
        must_queue(lab, &client, name_of('l', i), other, WIRE_WAIT_FOREVER);
    assert_int_equal(machine_weigh(lab->machine, &(struct wire_request){.op = WIRE_OP_LEASE_REVOKE,
                                                                        .lease = lease}),
                     1 + 2 * MANY);
    assert_sliced(revoke(lab, &client, lease));
    struct machine_reply again = client_again(
        lab, &client, (struct ask){.op = WIRE_OP_LEASE_REVOKE, .lease = lease}, client.sequence);
    assert_true(again.duplicate && again.status == WIRE_OK);
}

// Older leaders and faulty primaries put many such leases into one entry.
static void an_expiry_has_one_heavy_lease_but_can_end_many(void **state) {
    struct wire_expiry due[8];
    for (char letter = 'a'; letter < 'd'; letter++) put_keys(letter, grant(lab, &client, 1000));
    lab_later(lab, 2 * SECOND);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(machine_due_leases(lab->machine, lab->time_ns, due + i, 8 - i), 1);
        due[i].term = lab->term;
    }
    due[3] = due[0];
    assert_sliced(expire_leases(lab, due, 4));
    assert_int_equal(machine_sizes(lab->machine).keys, 0);
}

static void a_commit_tests_and_deletes_ranges(void **state) {
    put_keys('a', 0);
    uint64_t revision = machine_number(lab->machine);
    put_keys('b', 0);
    const struct step guard = {WIRE_GUARD_RANGE, "a", "b", .number = revision, .amount = MANY};
    struct machine_reply reply =
        WITH_RESULTS(lab, &client, guard, {WIRE_ACTION_PUT, "a0100", "new"},
                     {WIRE_ACTION_DELETE_RANGE, "a", "b"}, {WIRE_ACTION_GET, "b0007"},
                     {WIRE_ACTION_DELETE_RANGE, "b", "c"}, {WIRE_ACTION_GET, "b0008"});
    assert_int_equal(reply.total, 2 * MANY);
    assert_sliced(reply);
    assert_value(lab, "a0100", "new");
}

static void a_range_guard_fails_at_its_last_key(void **state) {
    put_keys('a', 0);
    const struct step guard = {WIRE_GUARD_RANGE, "a", "b", machine_number(lab->machine) - 1, MANY};
    struct machine_reply reply = COMMIT(lab, &client, guard, {WIRE_ACTION_DELETE_RANGE, "a", "b"});
    assert_int_equal(reply.status, WIRE_CONFLICT);
    assert_sliced(reply);
}

static void a_release_grants_to_many_readers(void **state) {
    uint64_t token = must_hold(lab, &client, "x", grant(lab, &client, 1000));
    add_readers(WIRE_WAIT_FOREVER);
    assert_sliced(release(lab, &client, "x", token));
    assert_int_equal(lab->notice_count, MANY);
}

static void a_wait_ends_in_front_of_many_readers(void **state) {
    struct wire_wait_expiry due[8];
    (void)acquire_as(lab, &client, "x", grant(lab, &client, 60000), 0, WIRE_MODE_SHARED, 0);
    must_queue(lab, &client, "x", grant(lab, &client, 60000), 100);
    add_readers(WIRE_WAIT_FOREVER);
    lab_later(lab, SECOND);
    assert_sliced(expire_waits(lab, due, due_waits(lab, due, 8)));
    assert_int_equal(lab->notice_count, 1 + MANY);
}

static void a_writer_that_gives_up_lets_many_readers_in(void **state) {
    uint64_t writer = grant(lab, &client, 60000);
    (void)acquire_as(lab, &client, "x", grant(lab, &client, 60000), 0, WIRE_MODE_SHARED, 0);
    must_queue(lab, &client, "x", writer, WIRE_WAIT_FOREVER);
    add_readers(WIRE_WAIT_FOREVER);
    assert_sliced(acquire(lab, &client, "x", writer, 0));
    assert_int_equal(lab->notice_count, 1 + MANY);
}

static void a_writer_recalls_many_readers(void **state) {
    add_readers(0);
    assert_sliced(acquire(lab, &client, "x", grant(lab, &client, 60000), WIRE_WAIT_FOREVER));
    assert_int_equal(lab->notice_count, MANY);
}

static void many_readers_lose_their_lock_by_force(void **state) {
    add_readers(0);
    struct machine_reply reply =
        client_do(lab, &client, (struct ask){.op = WIRE_OP_FORCE_RELEASE, .name = "x"});
    assert_int_equal(reply.total, MANY);
    assert_sliced(reply);
}

static void a_restore_replaces_an_unfinished_entry(void **state) {
    static const uint32_t piece = 4096;
    uint64_t lease = put_keys('k', grant(lab, &client, 1000));
    struct stream stream = stream_of(lab);
    struct machine_reply reply;
    union command command;
    command_build(&command, &(struct ask){WIRE_OP_LEASE_REVOKE, .session = client.session,
                                          .sequence = client.sequence + 1, .lease = lease});
    machine_apply(lab->machine, lab->index + 1, lab->term, lab->time_ns, RAFT_ENTRY_COMMAND,
                  &command, command.request.head.length, &reply);
    assert_true(reply.unfinished);
    assert_true(lab_restore(lab, &stream, &piece, 1));
    assert_false(machine_is_unfinished(lab->machine));
    assert_int_equal(machine_sizes(lab->machine).keys, MANY);
    assert_sliced(revoke(lab, &client, lease));
    stream_free(&stream);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, open_labs, close_labs)

SUITE(machine_slices) {
    const struct CMUnitTest tests[] = {
        TEST(a_revocation_ends_keys_and_claims),
        TEST(an_expiry_has_one_heavy_lease_but_can_end_many),
        TEST(a_commit_tests_and_deletes_ranges),
        TEST(a_range_guard_fails_at_its_last_key),
        TEST(a_release_grants_to_many_readers),
        TEST(a_wait_ends_in_front_of_many_readers),
        TEST(a_writer_that_gives_up_lets_many_readers_in),
        TEST(a_writer_recalls_many_readers),
        TEST(many_readers_lose_their_lock_by_force),
        TEST(a_restore_replaces_an_unfinished_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
