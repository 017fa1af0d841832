// Each operation that can use a lease marks its reply if that is another identity's.
#include "steps.h"
#include "suite.h"

#define OK(reply) assert_int_equal((reply).status, WIRE_OK)

static const struct machine_limits limits = {
    .sessions = 8, .leases = 8, .locks = 8, .claims = 8, .keys = 64, .pieces = 4096};

static struct lab *lab;
static struct client admin, owner;
static uint64_t lease; // the owner's

static int set_up(void **state) {
    const struct wire_rule rule = {WIRE_MAY_READ | WIRE_MAY_WRITE | WIRE_MAY_LOCK};
    const uint8_t roles[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, 'o'};
    lab = lab_open(&limits);
    lab_raise(lab, 0);
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    OK(client_do(lab, &admin,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = "o", .value = &rule,
                              .value_length = sizeof rule}));
    OK(client_do(lab, &admin,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = "o",
                              .value = roles, .value_length = sizeof roles}));
    owner = client_open_as(lab, machine_find_identity(lab->machine, "o", 1).stamp);
    lease = grant(lab, &owner, 5000);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

static bool can_name_a_lease(const struct wire_operation *operation) {
    if (operation->names == WIRE_CLUSTER) return false; // that field has another meaning there
    return (operation->must | operation->may) & WIRE_FIELD_LEASE ||
           operation->names == WIRE_OWN_LEASES || operation->names == WIRE_TXN_PARTS ||
           operation->names == WIRE_COMMIT_STEPS;
}

static struct machine_reply put_in_txn(struct client *user) {
    const struct {
        struct wire_txn head;
        struct wire_action put;
        char name[8];
    } txn = {{.thens = 1}, {.op = WIRE_OP_PUT, .name_length = 1, .lease = lease}, "a"};
    return client_do(lab, user,
                     (struct ask){WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn});
}

// The owner prepares what the operation needs, and then `user` runs it.
static struct machine_reply use_lease(struct client *user, uint16_t op) {
    static const struct {
        struct wire_wanted head;
        char name[4];
    } wanted = {{.name_length = 4}, {'l', 'o', 'c', 'k'}};
    struct ask ask = {op, .name = "a", .lease = lease};
    switch (op) {
    case WIRE_OP_TXN:
        return put_in_txn(user);
    case WIRE_OP_COMMIT:
        return COMMIT(lab, user, {WIRE_ACTION_PUT, "a", .number = lease}, {WIRE_ACTION_PUT, "b"});
    case WIRE_OP_LEASE_KEEPALIVE:
    case WIRE_OP_LEASE_REVOKE:
        ask.name = NULL;
        break;
    case WIRE_OP_KEEPALIVE_MANY:
        ask = (struct ask){op, .value = &lease, .value_length = sizeof lease};
        break;
    case WIRE_OP_ACQUIRE_ALL:
        ask = (struct ask){op, .lease = lease, .value = &wanted, .value_length = sizeof wanted};
        break;
    case WIRE_OP_RELEASE:
    case WIRE_OP_CONVERT_DOWN:
        ask.token = must_hold(lab, &owner, "a", lease);
        break;
    case WIRE_OP_CONVERT_UP:
        ask.token = acquire_as(lab, &owner, "a", lease, 0, WIRE_MODE_SHARED, 0).token;
        break;
    case WIRE_OP_CACHE:
        ask.op = WIRE_OP_LOCK_ACQUIRE;
        ask.token = WIRE_ACQUIRE_LISTEN;
        ask = (struct ask){op, .name = "a", .lease = lease,
                           .token = client_do(lab, &owner, ask).token};
        break;
    case WIRE_OP_CANCEL:
        must_hold(lab, &admin, "a", grant(lab, &admin, 5000));
        ask.token = must_queue(lab, &owner, "a", lease, 1000);
        break;
    case WIRE_OP_PROCLAIM:
        ask.op = WIRE_OP_CAMPAIGN;
        ask = (struct ask){op, .name = "a", .token = client_do(lab, &owner, ask).token};
        break;
    default:
        break;
    }
    return client_do(lab, user, ask);
}

// A new operation with a lease fails here until it marks its reply.
static void every_operation_with_a_lease_marks_a_foreign_one(void **state) {
    uint32_t tried = 0;
    for (uint16_t op = 1; wire_operation_exists(op) && wire_op_is_logged(op); op++) {
        if (!can_name_a_lease(wire_operation(op)) && op != WIRE_OP_PROCLAIM) continue;
        for (int is_foreign = 0; is_foreign < 2; is_foreign++, tried++) {
            set_up(state);
            struct machine_reply reply = use_lease(is_foreign ? &admin : &owner, op);
            if (reply.status != WIRE_OK || reply.foreign != (is_foreign ? lease : 0))
                fail_msg("%s, foreign: %d", wire_operation_name(op), is_foreign);
            assert_int_equal(put(lab, &admin, "next", "").foreign, 0);
            tear_down(state);
        }
    }
    assert_true(tried >= 2 * 14);
}

static void a_wait_is_a_use_too(void **state) {
    must_hold(lab, &admin, "a", grant(lab, &admin, 5000));
    struct machine_reply wait = acquire(lab, &admin, "a", lease, 1000);
    assert_true(wait.status == WIRE_QUEUED && wait.foreign == lease);
}

static void a_put_that_keeps_the_lease_or_does_not_run_is_no_use(void **state) {
    OK(COMMIT(lab, &owner, {WIRE_ACTION_PUT, "a", .number = lease}));
    struct machine_reply kept =
        COMMIT(lab, &admin, {WIRE_ACTION_PUT, "a", .flags = WIRE_STEP_KEEP_LEASE});
    struct machine_reply other_branch =
        WITH_RESULTS(lab, &admin, {WIRE_ACTION_PUT, "a", .number = lease, .flags = WIRE_STEP_ELSE});
    assert_true(kept.status == WIRE_OK && kept.foreign == 0);
    assert_true(other_branch.status == WIRE_OK && other_branch.foreign == 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(machine_foreign) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_operation_with_a_lease_marks_a_foreign_one),
        TEST(a_wait_is_a_use_too),
        TEST(a_put_that_keeps_the_lease_or_does_not_run_is_no_use),
    };
    return cmocka_run_group_tests_name("machine_foreign", tests, NULL, NULL);
}
