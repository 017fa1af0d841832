// Which events a leader sends to a holder whose grants end without its doing (serve/apply.c).
#include "one_fixture.h"
#include "suite.h"

static uint64_t holder, other, sequence, lease, token;

static uint64_t run(uint64_t session, struct wire_request request, const char *name) {
    request.session = session;
    request.sequence = ++sequence;
    return do_request(&request, name);
}

// The holder has two plain locks, for which it never waited.
static int hold_two(void **state) {
    one_open(3);
    one_lead(&term);
    holder = open_session(7);
    other = open_session(8);
    lease = run(holder, (struct wire_request){.op = WIRE_OP_LEASE_GRANT, .ttl_ms = 60000}, NULL);
    (void)run(holder, (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = lease}, "a");
    token = run(holder, (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = lease}, "b");
    return 0;
}

static void assert_one_event(uint16_t status) {
    const struct wire_event *event = one_newest(ONE_CLIENT, WIRE_EVENT);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_EVENT), 1);
    assert_int_equal(event->status, status);
    assert_true(event->lease == lease && event->token == token && event->claim == token);
}

static void one_event_tells_of_a_revoked_lease(void **state) {
    (void)run(other, (struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = lease}, NULL);
    assert_one_event(WIRE_NO_LEASE);
}

static void a_holder_that_never_waited_hears_of_a_forced_release(void **state) {
    (void)run(other, (struct wire_request){.op = WIRE_OP_FORCE_RELEASE}, "b");
    assert_one_event(WIRE_FORCED);
}

enum { MOVED = 10, SHARER }; // more addresses of clients

static void renew_at(uint32_t who, uint64_t session) {
    struct wire_request *request = one_say(who, WIRE_REQUEST, 0, sizeof *request);
    *request = (struct wire_request){request->head, session, ++sequence, WIRE_OP_LEASE_KEEPALIVE,
                                     .lease = lease};
    one_run(3);
    one_ack_all(term);
    one_run(3);
}

// The node remembers the address of each claim that has waited.
static void wait_for_c(void) {
    const struct wire_request grant = {.op = WIRE_OP_LEASE_GRANT, .ttl_ms = 60000};
    uint64_t first = run(other, grant, NULL);
    (void)run(other, (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = first}, "c");
    (void)run(holder,
              (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = lease, .wait_ms = 9000},
              "c");
    (void)run(other, (struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = first}, NULL);
}

static void a_holder_that_has_moved_hears_of_a_loss_although_it_shares_its_lease(void **state) {
    wait_for_c();
    renew_at(MOVED, holder);
    renew_at(SHARER, other);
    (void)run(other, (struct wire_request){.op = WIRE_OP_FORCE_RELEASE}, "c");
    assert_int_equal(one_count(MOVED, WIRE_EVENT), 1);
    (void)run(other, (struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = lease}, NULL);
    assert_true(one_count(MOVED, WIRE_EVENT) == 1 && one_count(SHARER, WIRE_EVENT) == 1);
}

static void a_holder_that_has_moved_may_renew_in_another_session(void **state) {
    wait_for_c();
    renew_at(ONE_CLIENT, holder);
    renew_at(MOVED, open_session(9));
    (void)run(other, (struct wire_request){.op = WIRE_OP_FORCE_RELEASE}, "c");
    assert_int_equal(one_count(MOVED, WIRE_EVENT), 1);
}

static void a_holder_that_has_moved_may_have_listened_before(void **state) {
    const struct wire_request listen = {
        .op = WIRE_OP_LEASE_KEEPALIVE, .lease = lease, .acquire_flags = WIRE_ACQUIRE_LISTEN};
    (void)run(holder, listen, NULL);
    a_holder_that_has_moved_may_renew_in_another_session(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, hold_two, close_node)
SUITE(one_notice) {
    const struct CMUnitTest tests[] = {
        TEST(one_event_tells_of_a_revoked_lease),
        TEST(a_holder_that_never_waited_hears_of_a_forced_release),
        TEST(a_holder_that_has_moved_hears_of_a_loss_although_it_shares_its_lease),
        TEST(a_holder_that_has_moved_may_renew_in_another_session),
        TEST(a_holder_that_has_moved_may_have_listened_before),
    };
    return cmocka_run_group_tests_name("one_notice", tests, NULL, NULL);
}
