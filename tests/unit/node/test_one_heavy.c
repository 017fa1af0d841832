// Which client's heavy command a leader admits next (raft/serve/heavy.c).
#include <stdio.h>

#include "commit.h"
#include "core/work_ahead.h"
#include "one_fixture.h"
#include "suite.h"

#define KEYS   64u
#define RANGES 32u // of a command, each with all keys
#define ROOM   (WORK_AHEAD_SLICES * NODE_SLICE_WORK / (KEYS * RANGES)) // for so many commands

enum { EAGER = ONE_CLIENT, WAITER }; // further waiters have the next numbers

static uint64_t session, sequence;

// The ranges are in the branch that does not run, so the next command weighs the same.
static bool is_admitted(uint32_t client) {
    struct wire_request *request =
        one_say(client, WIRE_REQUEST, 0, sizeof *request + RANGES * sizeof(struct wire_step));
    struct wire_step *steps = (struct wire_step *)(request + 1);
    *request = (struct wire_request){request->head,
                                     session,
                                     ++sequence,
                                     WIRE_OP_COMMIT,
                                     .mode = WIRE_COMMIT_RESULTS,
                                     .value_length = RANGES * sizeof *steps};
    for (uint32_t i = 0; i < RANGES; i++)
        steps[i] = (struct wire_step){.kind = WIRE_ACTION_DELETE_RANGE, .flags = WIRE_STEP_ELSE};
    uint64_t last = raft_last(raft());
    one_run(3);
    const struct wire_reply *reply = one_newest(client, WIRE_REPLY);
    bool is_refused = reply != NULL && reply->sequence == sequence;
    assert_true(is_refused ? reply->status == WIRE_BUSY : raft_last(raft()) > last);
    return !is_refused;
}

static uint32_t admitted_of(uint32_t commands) {
    uint32_t count = 0;
    while (count < commands && is_admitted(EAGER)) count++;
    return count;
}

// The followers answer, but the commit index stays.
static void stall(uint32_t ms) {
    for (; ms > 0; ms--) {
        one_ack(2, term, raft_commit(raft()));
        one_wait(1);
    }
}

static void apply_all(void) {
    uint64_t last = raft_last(raft());
    one_ack_all(term);
    one_run(10);
    assert_true(machine_applied(node_machine(one_node())) >= last);
}

// A client has used all room for heavy commands.
static int open_busy_leader(void **state) {
    one_open(3);
    one_lead(&term);
    session = open_session(7);
    for (uint32_t i = 0; i < KEYS; i++) {
        char name[8];
        snprintf(name, sizeof name, "%u", i);
        (void)do_request(
            &(struct wire_request){.session = session, .sequence = ++sequence, .op = WIRE_OP_PUT},
            name);
    }
    assert_int_equal(admitted_of(ROOM), ROOM);
    return 0;
}

static void a_client_that_asks_first_leaves_room_for_one_that_waits(void **state) {
    assert_false(is_admitted(WAITER));
    assert_int_equal(one_counter("node.heavy_waits"), 1);
    stall(10);
    apply_all();
    assert_int_equal(admitted_of(ROOM), ROOM - 1);
    assert_true(is_admitted(WAITER));
    apply_all();
    assert_int_equal(admitted_of(ROOM), ROOM); // the waiter has left the line
}

static void a_client_keeps_its_place_while_it_asks_ever_less_often(void **state) {
    for (uint32_t pause_ms = 10; pause_ms <= 80; pause_ms += 10) {
        assert_false(is_admitted(WAITER));
        stall(pause_ms);
    }
    apply_all();
    assert_int_equal(admitted_of(ROOM), ROOM - 1);
}

static void a_client_that_has_given_up_costs_no_room(void **state) {
    assert_false(is_admitted(WAITER));
    stall(60);
    apply_all();
    assert_int_equal(admitted_of(ROOM), ROOM);
}

// The first ones in the line would need all room.
static void a_client_overtakes_only_if_it_has_waited_half_as_long(void **state) {
    const uint32_t early = WAITER + ROOM, late = early + 1;
    for (uint32_t client = WAITER; client <= early; client++) assert_false(is_admitted(client));
    stall(20);
    assert_false(is_admitted(late));
    stall(10);
    apply_all();
    assert_false(is_admitted(late));
    assert_true(is_admitted(early));
    stall(15);
    assert_true(is_admitted(late));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, open_busy_leader, close_node)

SUITE(one_heavy) {
    const struct CMUnitTest tests[] = {
        TEST(a_client_that_asks_first_leaves_room_for_one_that_waits),
        TEST(a_client_keeps_its_place_while_it_asks_ever_less_often),
        TEST(a_client_that_has_given_up_costs_no_room),
        TEST(a_client_overtakes_only_if_it_has_waited_half_as_long),
    };
    return cmocka_run_group_tests_name("one_heavy", tests, NULL, NULL);
}
