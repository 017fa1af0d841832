// What a leader does for commits: it ends keys by itself (serve/own.c), and tells the time.
#include "feed.h"
#include "one_fixture.h"
#include "operations.h"
#include "suite.h"

static uint64_t session, sequence;

static void lead_for(uint32_t ms) {
    for (uint32_t i = 0; i < ms; i += 10) {
        one_wait(10);
        one_ack_all(term);
        one_run(5);
    }
}

static int open_leader(void **state) {
    one_open(3);
    one_lead(&term);
    session = open_session(7);
    return 0;
}

static uint16_t put_with_ttl(uint64_t ttl_ms) {
    const struct {
        struct wire_step step;
        char name[8];
    } put = {{WIRE_ACTION_PUT, .name_length = 1, .amount = ttl_ms}, "a"};
    struct wire_request *request =
        one_say(ONE_CLIENT, WIRE_REQUEST, 0, sizeof *request + sizeof put);
    *request = (struct wire_request){request->head, session, ++sequence, WIRE_OP_COMMIT,
                                     .value_length = sizeof put};
    memcpy(request + 1, &put, sizeof put);
    lead_for(10);
    return answer()->status;
}

static uint32_t keys(void) {
    return machine_sizes(node_machine(one_node())).keys;
}

// Without ticks, a new leader would count the time since the last entry again.
static void the_leader_ticks_until_it_has_ended_a_key(void **state) {
    assert_int_equal(put_with_ttl(2000), WIRE_OK);
    uint64_t ticks = one_counter("node.ticks_proposed");
    lead_for(1900);
    assert_true(one_counter("node.ticks_proposed") >= ticks + 6);
    assert_int_equal(keys(), 1);
    lead_for(150);
    assert_int_equal(keys(), 0);
    assert_int_equal(one_counter("node.expiries_proposed"), 1);
}

static uint64_t time_of_barrier(uint64_t acknowledged) {
    one_request(&(struct wire_request){.op = WIRE_OP_BARRIER, .sequence = ++sequence}, NULL);
    one_run(3);
    one_ack(2, term, acknowledged);
    one_run(3);
    assert_int_equal(answer()->sequence, sequence);
    assert_int_equal(answer()->status, WIRE_OK);
    return ((const struct wire_barrier *)(answer() + 1))->time_ns;
}

// A gateway would take the wait for time that the cluster has missed, and move its clock forward.
static void the_time_of_barriers_goes_on_while_an_entry_waits(void **state) {
    uint64_t last = raft_last(raft());
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 8},
                NULL);
    uint64_t before_ns = time_of_barrier(last);
    assert_true(raft_last(raft()) > last);
    one_wait(10);
    assert_in_range(time_of_barrier(last) - before_ns, 10 * ONE_MS, 11 * ONE_MS);
}

SUITE(one_commit) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_leader_ticks_until_it_has_ended_a_key, open_leader,
                                        close_node),
        cmocka_unit_test_setup_teardown(the_time_of_barriers_goes_on_while_an_entry_waits,
                                        open_leader, close_node),
    };
    return cmocka_run_group_tests_name("one_commit", tests, NULL, NULL);
}
