// Long entries run in slices: each is short, and together they do what the whole entry does.
#include "steps.h"
#include "suite.h"

#define MANY  400u
#define SLICE 16u
#define STEP  4u // the work of the step that ends a slice

static const struct machine_limits limits = {
    .sessions = 1024, .leases = 1024, .locks = 1024, .claims = 2048, .keys = 2048, .pieces = 8192};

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

// Many clients cache the key "x". Each command has to wait for them.
static void cache_key(void) {
    for (uint32_t i = 0; i < MANY; i++) {
        struct ask ask = {WIRE_OP_LOCK_ACQUIRE, WIRE_MODE_SHARED, .token = WIRE_ACQUIRE_LISTEN,
                          .name = "x", .lease = grant(lab, &client, 3600000)};
        ask.token = client_do(lab, &client, ask).token;
        ask.op = WIRE_OP_CACHE;
        ask.mode = 0;
        assert_int_equal(client_do(lab, &client, ask).status, WIRE_OK);
    }
}

static void assert_recalls(struct machine_reply reply) {
    assert_int_equal(reply.status, WIRE_BUSY);
    assert_int_equal(lab->notice_count, MANY);
    assert_sliced(reply);
    lab_later(lab, 100 * MS); // the next writer tells them again
}

static struct machine_reply fenced_add(uint64_t token, enum wire_relation relation) {
    const struct {
        struct wire_txn txn;
        struct wire_compare fence;
        char lock[8];
        struct wire_action action;
        char key[8];
    } txn = {{.compares = 1, .thens = 1},
             {WIRE_COMPARE_LOCK, relation, .name_length = 1, .number = token},
             "x",
             {WIRE_OP_ADD, .name_length = 1, .amount = 1},
             "x"};
    return client_do(lab, &client,
                     (struct ask){WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn});
}

static void each_change_of_a_key_recalls_many_caches(void **state) {
    uint64_t lease = grant(lab, &client, 60000);
    assert_int_equal(COMMIT(lab, &client, {WIRE_ACTION_PUT, "x", "1", lease}).status, WIRE_OK);
    cache_key();
    assert_recalls(put(lab, &client, "x", "2"));
    assert_recalls(del(lab, &client, "x"));
    assert_recalls(client_do(lab, &client, (struct ask){WIRE_OP_ADD, .name = "x", .amount = 1}));
    assert_recalls(fenced_add(1, WIRE_NOT_EQUAL));
    assert_recalls(COMMIT(lab, &client, {WIRE_ACTION_PUT, "x"}, {WIRE_ACTION_PUT, "y"}));
    assert_recalls(COMMIT(lab, &client, {WIRE_ACTION_DELETE_RANGE, "a", "z"}));
    assert_recalls(revoke(lab, &client, lease));
    assert_value(lab, "x", "1");
}

static void an_expiry_recalls_many_caches_between_other_keys(void **state) {
    static const uint8_t due[] = {WIRE_SPACE_KEY, 1, 'w', WIRE_SPACE_KEY, 1, 'x',
                                  WIRE_SPACE_KEY, 1, 'y'};
    for (const char *const *name = (const char *[]){"w", "x", "y", NULL}; *name != NULL; name++)
        (void)COMMIT(lab, &client, {WIRE_ACTION_PUT, *name, "1", .amount = 100});
    cache_key();
    lab_later(lab, SECOND);
    assert_recalls(lab_apply(
        lab, &(struct ask){WIRE_OP_EXPIRE_KEYS, .value = due, .value_length = sizeof due}));
    assert_int_equal(machine_sizes(lab->machine).keys, 1);
    assert_value(lab, "x", "1");
}

static void a_key_changes_after_a_search_among_dead_caches(void **state) {
    cache_key();
    lab_later(lab, 7200 * SECOND);
    assert_sliced(put(lab, &client, "x", "1"));
    struct machine_reply reply = fenced_add(1, WIRE_NOT_EQUAL);
    assert_true(reply.succeeded);
    assert_sliced(reply);
    assert_value(lab, "x", "2");
}

// One reader has waited, so its token is not its id.
static void a_fence_does_not_pass_the_newer_readers(void **state) {
    uint64_t writer = must_hold(lab, &client, "x", grant(lab, &client, 1000));
    (void)acquire_as(lab, &client, "x", grant(lab, &client, 60000), 1000, WIRE_MODE_SHARED, 0);
    must_release(lab, &client, "x", writer);
    uint64_t reader = holder_token(lab, "x");
    add_readers(0);
    for (const uint64_t *token = (uint64_t[]){writer, reader, 0}; *token != 0; token++) {
        assert_int_equal(fenced_add(*token, WIRE_EQUAL).succeeded, *token == reader);
        assert_int_equal(lab->slices, 1);
        struct machine_reply reply = COMMIT(lab, &client, {WIRE_GUARD_LOCK, "x", .number = *token});
        assert_int_equal(reply.status, *token == reader ? WIRE_OK : WIRE_CONFLICT);
        assert_int_equal(lab->slices, 1);
    }
}

// All readers have the same token, and the only living one comes last in the list.
static void a_fence_is_searched_among_many_dead_readers(void **state) {
    uint64_t writer = must_hold(lab, &client, "x", grant(lab, &client, 1000));
    (void)acquire_as(lab, &client, "x", grant(lab, &client, 9000000), 1000, WIRE_MODE_SHARED, 0);
    add_readers(WIRE_WAIT_FOREVER);
    assert_int_equal(release(lab, &client, "x", writer).status, WIRE_OK);
    uint64_t token = lab->notices[0].token;
    lab_later(lab, 7200 * SECOND);
    struct machine_reply reply = fenced_add(token, WIRE_EQUAL);
    assert_true(reply.succeeded);
    assert_sliced(reply);
    reply = COMMIT(lab, &client, {WIRE_GUARD_LOCK, "x", .number = token});
    assert_int_equal(reply.status, WIRE_OK);
    assert_sliced(reply);
}

static void a_long_commit_is_refused_at_its_last_step(void **state) {
    static char names[MANY][8];
    static struct step steps[MANY];
    for (uint32_t i = 0; i < MANY; i++)
        steps[i] = (struct step){WIRE_ACTION_PUT, strcpy(names[i], name_of('k', i))};
    steps[MANY - 1].flags = WIRE_STEP_KEEP_VALUE;
    struct machine_reply reply = commit_steps(lab, &client, steps, MANY);
    assert_answer(reply, WIRE_NOT_FOUND, 0, MANY - 1);
    assert_sliced(reply);
}

static void locks_open_for_many_waiters(void **state) {
    struct wire_wait_expiry due[MANY + 1];
    while (whole->index < lab->index) (void)lab_follow(whole, lab);
    const struct machine_rebuild rebuild = {.cluster_uid = 7, .skip = 1, .closed_ms = 3600000};
    machine_rebuild_cluster(lab->machine, &rebuild);
    machine_rebuild_cluster(whole->machine, &rebuild);
    client = client_open(lab);
    add_readers(WIRE_WAIT_FOREVER);
    assert_sliced(client_do(lab, &client, (struct ask){WIRE_OP_OPEN_LOCKS}));
    lab_later(lab, MS);
    assert_int_equal(due_waits(lab, due, MANY + 1), MANY);
}

static struct client administrator;

static struct machine_reply change_access(uint8_t kind, const char *name, const void *value,
                                          uint32_t length) {
    return client_do(lab, &administrator,
                     (struct ask){WIRE_OP_ACCESS_CHANGE, kind, .name = name, .value = value,
                                  .value_length = length});
}

// Returns the stamp of the identity "i", which may write.
static uint32_t allow_sessions(uint64_t most) {
    const struct wire_rule rule = {WIRE_MAY_WRITE};
    uint8_t value[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, 'r'};
    memcpy(value, (uint64_t[WIRE_QUOTAS]){[WIRE_QUOTA_SESSIONS] = most}, WIRE_QUOTA_BYTES_ALL);
    administrator = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    assert_int_equal(change_access(WIRE_ACCESS_ROLE, "r", &rule, sizeof rule).status, WIRE_OK);
    assert_int_equal(change_access(WIRE_ACCESS_IDENTITY, "i", value, sizeof value).status, WIRE_OK);
    return machine_find_identity(lab->machine, "i", 1).stamp;
}

static void a_lower_quota_ends_many_idle_sessions(void **state) {
    uint32_t stamp = allow_sessions(0);
    for (uint32_t i = 0; i < MANY; i++) (void)client_open_as(lab, stamp);
    stamp = allow_sessions(1);
    uint32_t before = machine_sizes(lab->machine).sessions;
    lab_later(lab, MACHINE_SESSION_IDLE_NS);
    assert_sliced(lab_apply(lab, &(struct ask){WIRE_OP_SESSION_OPEN, .token = 1, .stamp = stamp}));
    assert_int_equal(machine_sizes(lab->machine).sessions, before - MANY + 1);
}

static void a_new_role_ends_many_sessions_of_a_removed_identity(void **state) {
    uint32_t stamp = allow_sessions(0);
    for (uint32_t i = 0; i < MANY; i++) (void)client_open_as(lab, stamp);
    assert_int_equal(change_access(WIRE_ACCESS_REMOVE_IDENTITY, "i", NULL, 0).status, WIRE_OK);
    uint32_t before = machine_sizes(lab->machine).sessions;
    struct machine_reply reply;
    for (uint32_t i = 0; machine_sizes(lab->machine).sessions >= before; i++) {
        reply = change_access(WIRE_ACCESS_ROLE, name_of('r', i), NULL, 0);
        assert_int_equal(reply.status, WIRE_OK);
    }
    assert_sliced(reply);
    assert_int_equal(machine_sizes(lab->machine).sessions, before - MANY);
}

static void a_pack_stops_between_searches_for_idle_sessions(void **state) {
    enum { OPENS = 32 };
    uint8_t pack[WIRE_PACK_BYTES];
    struct wire_pack_writer writer;
    struct machine_reply reply;
    while (machine_sizes(lab->machine).sessions < limits.sessions) (void)client_open(lab);
    wire_pack_begin(&writer, pack);
    for (uint32_t i = 1; i <= OPENS; i++) {
        union command command;
        command_build(&command, &(struct ask){WIRE_OP_SESSION_OPEN, .token = i});
        assert_true(wire_pack_add(&writer, &command.request));
    }
    assert_non_null(machine_begin_pack(lab->machine, lab->index + 1, lab->term,
                                       lab->time_ns + MACHINE_SESSION_IDLE_NS, pack,
                                       writer.length));
    uint32_t stops = 0;
    for (uint32_t i = 0; i < OPENS; i++) {
        machine_apply_packed(lab->machine, &reply);
        for (; reply.unfinished; stops++) (void)machine_resume(lab->machine, &reply);
        assert_true(reply.status == WIRE_OK && !reply.duplicate);
    }
    assert_true(stops > 0);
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
        TEST(each_change_of_a_key_recalls_many_caches),
        TEST(an_expiry_recalls_many_caches_between_other_keys),
        TEST(a_key_changes_after_a_search_among_dead_caches),
        TEST(a_fence_does_not_pass_the_newer_readers),
        TEST(a_fence_is_searched_among_many_dead_readers),
        TEST(a_long_commit_is_refused_at_its_last_step),
        TEST(locks_open_for_many_waiters),
        TEST(a_lower_quota_ends_many_idle_sessions),
        TEST(a_new_role_ends_many_sessions_of_a_removed_identity),
        TEST(a_pack_stops_between_searches_for_idle_sessions),
        TEST(a_restore_replaces_an_unfinished_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
