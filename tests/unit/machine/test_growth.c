// Full disks: what does not enlarge the state continues, and nothing else does. test_random.c compares
// all commands with the model under such a limit.
#include "harness.h"
#include "suite.h"

#define SMALL "small"
#define LARGE "a value of more than sixty bytes, which therefore needs a second piece"

static const struct machine_limits limits = {
    .sessions = 4096, .leases = 8, .locks = 8, .claims = 8, .keys = 4096, .pieces = 1u << 17};
static char longest[WIRE_VALUE_MAX - sizeof(struct wire_result) + 1];
static struct lab *lab;
static struct client client;
static uint64_t lease;

static void limit_state(uint64_t kib) {
    lab_apply(lab, &(struct ask){.op = WIRE_OP_LIMIT_STATE, .amount = kib});
}

static int set_up_at(uint32_t level) {
    memset(longest, 'x', sizeof longest - 1);
    lab = lab_open(&limits);
    lab_raise_to(lab, level, 0);
    client = client_open(lab);
    lease = grant(lab, &client, 600000);
    must_hold(lab, &client, "lock", lease);
    put(lab, &client, "a", SMALL);
    put(lab, &client, "b", SMALL);
    put(lab, &client, "long", longest);
    limit_state(1);
    return 0;
}

static int set_up(void **state) {
    return set_up_at(FEATURE_GROWTH_RULES);
}

static int set_up_older(void **state) {
    return set_up_at(FEATURE_GROWTH_RULES - 1);
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

// False: the answer is OK.
static bool disk_is_full(struct machine_reply reply) {
    if (reply.status == WIRE_OK) return false;
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, WIRE_TABLE_DISK);
    return true;
}

struct action {
    uint8_t op;
    const char *name, *value;
};
#define TXN(who, ...) txn(who, (const struct action[]){__VA_ARGS__, {0}})

static struct machine_reply txn(struct client *who, const struct action *actions) {
    _Alignas(8) uint8_t bytes[WIRE_VALUE_MAX] = {0};
    struct wire_txn head = {0};
    uint32_t length = sizeof head;
    for (const struct action *a = actions; a->op != 0; a++, head.thens++) {
        const char *value = a->value != NULL ? a->value : "";
        memcpy(bytes + length,
               &(struct wire_action){.op = a->op,
                                     .name_length = (uint8_t)strlen(a->name),
                                     .value_length = (uint16_t)strlen(value)},
               sizeof(struct wire_action));
        length += sizeof(struct wire_action);
        length += (uint32_t)(sprintf((char *)bytes + length, "%s%s", a->name, value) + 7) & ~7u;
    }
    memcpy(bytes, &head, sizeof head);
    return client_do(lab, who,
                     (struct ask){.op = WIRE_OP_TXN, .value = bytes, .value_length = length});
}

static struct machine_reply open_session(uint64_t flags) {
    static uint64_t nonce = 1ull << 40;
    return lab_apply(
        lab, &(struct ask){.op = WIRE_OP_SESSION_OPEN, .sequence = 1 | flags, .token = ++nonce});
}

static struct machine_reply renew_with_note(void) {
    return client_do(lab, &client,
                     (struct ask){.op = WIRE_OP_LEASE_KEEPALIVE,
                                  .lease = lease,
                                  .value = SMALL,
                                  .value_length = strlen(SMALL)});
}

static void what_needs_no_more_room_continues(void **state) {
    assert_false(disk_is_full(put(lab, &client, "a", "other")));
    assert_false(disk_is_full(put(lab, &client, "long", LARGE)));
    assert_false(disk_is_full(acquire(lab, &client, "lock", lease, 0)));
    assert_false(disk_is_full(TXN(&client, {WIRE_OP_GET, "a"})));
    assert_false(disk_is_full(TXN(&client, {WIRE_OP_PUT, "c", SMALL}, {WIRE_OP_DELETE, "a"})));
    assert_false(disk_is_full(TXN(&client, {WIRE_OP_DELETE, "b"}, {WIRE_OP_DELETE, "c"})));
    assert_false(disk_is_full(del(lab, &client, "long")));
    assert_int_equal(machine_sizes(lab->machine).keys, 0);
}

static void nothing_else_does(void **state) {
    uint64_t before = machine_state_bytes(lab->machine);
    assert_true(disk_is_full(put(lab, &client, "new", "")));
    assert_true(disk_is_full(put(lab, &client, "a", LARGE)));
    assert_true(disk_is_full(acquire(lab, &client, "other", lease, 0)));
    assert_true(disk_is_full(TXN(&client, {WIRE_OP_DELETE, "a"}, {WIRE_OP_PUT, "c", LARGE})));
    assert_true(disk_is_full(
        client_do(lab, &client, (struct ask){.op = WIRE_OP_DECIDE, .name = "d", .value = SMALL})));
    assert_false(disk_is_full(renew_with_note())); // but the note is left out
    assert_int_equal(machine_state_bytes(lab->machine), before);
    limit_state(0);
    assert_false(disk_is_full(put(lab, &client, "new", LARGE)));
}

static void results_of_transactions_leave_room_for_new_clients(void **state) {
    struct client reader;
    bool full = false;
    while (!full) {
        reader = client_open(lab);
        for (uint32_t i = 0; i < WIRE_SESSION_WINDOW && !full; i++)
            full = disk_is_full(TXN(&reader, {WIRE_OP_GET, "long"}));
        assert_true(machine_state_bytes(lab->machine) < MACHINE_SPARE_BYTES * 3 / 4);
    }
    assert_true(disk_is_full(open_session(WIRE_SESSION_OPTIONAL)));
    struct client cleaner = client_open(lab);
    assert_false(disk_is_full(TXN(&cleaner, {WIRE_OP_DELETE, "a"})));
    lab_later(lab, MACHINE_SESSION_IDLE_NS); // then idle sessions make room
    assert_false(disk_is_full(TXN(&reader, {WIRE_OP_GET, "long"})));
}

static void sessions_stay_within_the_spare_room(void **state) {
    while (!disk_is_full(open_session(0)))
        assert_true(machine_state_bytes(lab->machine) < MACHINE_SPARE_BYTES + 4096);
    uint32_t sessions = machine_sizes(lab->machine).sessions;
    assert_true(sessions > 1000);
    lab_later(lab, MACHINE_SESSION_IDLE_NS);
    struct client cleaner = client_open(lab);
    assert_false(disk_is_full(del(lab, &cleaner, "a")));
    assert_int_equal(machine_sizes(lab->machine).sessions, sessions);
}

static void a_client_can_clean_up_far_beyond_the_limit(void **state) {
    char name[16];
    limit_state(0);
    for (uint32_t i = 0; machine_state_bytes(lab->machine) < 2 * MACHINE_SPARE_BYTES; i++) {
        sprintf(name, "k/%u", i);
        assert_false(disk_is_full(put(lab, &client, name, longest)));
    }
    limit_state(1);
    struct client cleaner = client_open(lab);
    assert_false(disk_is_full(TXN(&cleaner, {WIRE_OP_GET, "k/1"}, {WIRE_OP_DELETE, "a"})));
}

static void older_nodes_and_new_ones_agree(void **state) {
    assert_true(disk_is_full(put(lab, &client, "a", SMALL)));
    assert_true(disk_is_full(TXN(&client, {WIRE_OP_DELETE, "a"})));
    uint32_t pieces = machine_sizes(lab->machine).pieces;
    assert_false(disk_is_full(renew_with_note()));
    assert_int_equal(machine_sizes(lab->machine).pieces, pieces + 1);
    while (machine_state_bytes(lab->machine) < MACHINE_SPARE_BYTES + 8192)
        assert_false(disk_is_full(open_session(0)));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

SUITE(machine_growth) {
    const struct CMUnitTest tests[] = {
        TEST(what_needs_no_more_room_continues),
        TEST(nothing_else_does),
        TEST(results_of_transactions_leave_room_for_new_clients),
        TEST(sessions_stay_within_the_spare_room),
        TEST(a_client_can_clean_up_far_beyond_the_limit),
        cmocka_unit_test_setup_teardown(older_nodes_and_new_ones_agree, set_up_older, tear_down),
    };
    return cmocka_run_group_tests_name("machine_growth", tests, NULL, NULL);
}
