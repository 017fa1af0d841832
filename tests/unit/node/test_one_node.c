// What a node may reply, and when. The test plays the other nodes and the clients.
// test_one_snapshot.c has the tests of snapshots.
#include "one_fixture.h"
#include "suite.h"

// ---------------------------------------------------------------- answers to clients

static void an_answer_waits_for_commit(void **state) {
    (void)state;
    one_lead(&term);
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 5},
                NULL);
    one_run(10); // durable only on this node
    assert_int_equal(raft_durable(raft()), raft_last(raft()));
    assert_null(answer());
    one_ack(2, term, raft_last(raft()));
    one_run(3);
    assert_non_null(answer());
    assert_int_equal(answer()->status, WIRE_OK);
    assert_int_equal(answer()->index, raft_last(raft()));
}

// The leader counts its own copy of an entry only when it is on its disk.
// Found by the simulator: a leader was interrupted after it had read the clock, and before it took
// its messages. With the old time, a renewed lease would end too early, while its owner still
// relies on it.
static void a_request_is_of_no_earlier_time_than_it_came(void **state) {
    (void)state;
    one_lead(&term);
    uint64_t before = raft_last(raft());
    one_hold_up(500 * ONE_MS);
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 1},
                NULL);
    one_run(1);
    assert_int_equal(raft_last(raft()), before + 1);
    assert_true(raft_entry_at(raft(), before + 1).time_ns >=
                raft_entry_at(raft(), before).time_ns + 500 * ONE_MS);
}

static void a_write_under_way_does_not_count(void **state) {
    (void)state;
    one_lead(&term);
    one_forget();
    one_hold_disk(true);
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 5},
                NULL);
    one_run(3);
    one_ack(2, term, raft_last(raft()));
    one_run(3);
    assert_null(answer());
    one_hold_disk(false);
    one_run(6);
    assert_non_null(answer());
}

// The leader would take any other message for this node's.
static void only_requests_are_relayed(void **state) {
    one_append(2, 1, 0, 0, 0, NULL);
    one_run(5);
    struct wire_vote *vote = one_say(ONE_CLIENT, WIRE_VOTE, 0, sizeof *vote);
    vote->term = 9;
    ((struct wire_frame *)vote - 1)->flags = WIRE_FRAME_RELAY;
    one_run(5);
    assert_int_equal(one_counter("node.relayed"), 0);
    struct wire_request *request = one_say(ONE_CLIENT, WIRE_REQUEST, 0, sizeof *request);
    request->op = WIRE_OP_LEASE_LIST;
    ((struct wire_frame *)request - 1)->flags = WIRE_FRAME_RELAY;
    one_run(5);
    assert_int_equal(one_counter("node.relayed"), 1);
}

static void a_vote_waits_for_the_disk(void **state) {
    (void)state;
    one_hold_disk(true);
    struct wire_vote *vote = one_say(2, WIRE_VOTE, 0, sizeof *vote);
    vote->term = 1;
    one_run(5);
    assert_int_equal(one_count(2, WIRE_VOTE_REPLY), 0);
    one_hold_disk(false);
    one_run(5);
    const struct wire_vote_reply *reply = one_newest(2, WIRE_VOTE_REPLY);
    assert_non_null(reply);
    assert_int_equal(reply->head.flags, WIRE_VOTE_GRANTED);
}

// Node 2 leads in `term` + 1, and replaces the newest entry of this node.
static void be_replaced(const void *data, uint16_t length, uint8_t type) {
    uint64_t prev = raft_last(raft()) - 1, prev_term = raft_term_at(raft(), prev);
    struct raft_entry entry = {
        .term = term + 1, .time_ns = 10000 * ONE_MS, .data = data, .length = length, .type = type};
    one_append(2, term + 1, prev, prev_term, prev + 1, &entry);
    one_run(6);
    assert_int_equal(raft_role(raft()), WIRE_ROLE_FOLLOWER);
    assert_int_equal(machine_applied(node_machine(one_node())), prev + 1);
}

static void an_entry_of_another_term_answers_nobody(void **state) {
    (void)state;
    one_lead(&term);
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 5},
                NULL);
    one_run(3);
    struct machine_limits limits = one_limits();
    be_replaced(&limits, sizeof limits, RAFT_ENTRY_NOOP);
    assert_null(answer());
}

// Two clients with leases of their own: one holds "a", and the other one waits for it.
struct pair {
    uint64_t session, token, claim;
};

static struct pair holder_and_waiter(void) {
    struct pair pair = {.session = open_session(5)};
    struct wire_request grant = {
        .op = WIRE_OP_LEASE_GRANT, .session = pair.session, .sequence = 1, .amount = 60000};
    uint64_t first = do_request(&grant, NULL);
    grant.sequence = 2;
    uint64_t second = do_request(&grant, NULL);
    struct wire_request acquire = {.op = WIRE_OP_LOCK_ACQUIRE,
                                   .session = pair.session,
                                   .sequence = 3,
                                   .lease = first,
                                   .amount = WIRE_WAIT_FOREVER};
    pair.token = do_request(&acquire, "a");
    assert_int_equal(answer()->status, WIRE_OK);
    acquire.sequence = 4;
    acquire.lease = second;
    pair.claim = do_request(&acquire, "a");
    assert_int_equal(answer()->status, WIRE_QUEUED);
    return pair;
}

static void the_next_waiter_is_told(void **state) {
    (void)state;
    one_lead(&term);
    struct pair pair = holder_and_waiter();
    do_request(
        &(struct wire_request){
            .op = WIRE_OP_RELEASE, .session = pair.session, .sequence = 5, .token = pair.token},
        "a");
    assert_int_equal(one_count(ONE_CLIENT, WIRE_EVENT), 1);
    const struct wire_event *event = one_newest(ONE_CLIENT, WIRE_EVENT);
    assert_int_equal(event->claim, pair.claim);
    assert_int_equal(event->status, WIRE_OK);
    assert_int_equal(event->token, raft_last(raft()));
}

// A candidate of an election gets two events: that it leads, and that another one has taken over.
static void a_leader_that_is_turned_out_is_told(void **state) {
    (void)state;
    one_lead(&term);
    uint64_t session = open_session(5), leases[3], tokens[3];
    struct wire_request grant = {.op = WIRE_OP_LEASE_GRANT, .session = session, .amount = 60000};
    struct wire_request campaign = {.op = WIRE_OP_CAMPAIGN,
                                    .session = session,
                                    .mode = WIRE_POLICY_PREEMPT,
                                    .amount = WIRE_WAIT_FOREVER};
    for (uint32_t i = 0; i < 3; i++) {
        grant.sequence = 1 + i;
        leases[i] = do_request(&grant, NULL);
    }
    for (uint32_t i = 0; i < 2; i++) {
        campaign.sequence = 4 + i;
        campaign.lease = leases[i];
        tokens[i] = do_request(&campaign, "a");
    }
    do_request(&(struct wire_request){.op = WIRE_OP_RELEASE,
                                      .mode = WIRE_SPACE_ELECTION,
                                      .session = session,
                                      .sequence = 6,
                                      .token = tokens[0]},
               "a");
    const struct wire_event *event = one_newest(ONE_CLIENT, WIRE_EVENT);
    assert_int_equal(event->claim, tokens[1]);
    assert_int_equal(event->status, WIRE_OK);
    uint64_t led = event->token;
    one_forget();
    campaign.sequence = 7;
    campaign.lease = leases[2];
    campaign.token = 1;
    do_request(&campaign, "a");
    assert_int_equal(one_count(ONE_CLIENT, WIRE_EVENT), 1);
    event = one_newest(ONE_CLIENT, WIRE_EVENT);
    assert_int_equal(event->claim, tokens[1]);
    assert_int_equal(event->status, WIRE_PREEMPTED);
    assert_int_equal(event->token, led);
}

// The next waiter gets the lock or the election, and an event. Every node reports the release for
// its log.
static void a_forced_release_is_told(void **state) {
    (void)state;
    one_lead(&term);
    struct pair pair = holder_and_waiter();
    struct wire_request force = {
        .op = WIRE_OP_FORCE_RELEASE, .session = pair.session, .sequence = 5, .token = pair.token};
    do_request(&force, "a");
    assert_int_equal(answer()->amount, 1);
    force.sequence = 6;
    force.token = 0;
    do_request(&force, "a");
    const struct wire_event *event = one_newest(ONE_CLIENT, WIRE_EVENT);
    assert_non_null(event);
    assert_int_equal(event->claim, pair.claim);
    assert_int_equal(event->status, WIRE_FORCED);
    do_request(&force, "a"); // repeats the request
    force.sequence = 7;
    do_request(&force, "a"); // there is no holder
    struct node_audit forced;
    for (uint32_t i = 0; i < 2; i++) {
        assert_true(node_next_audit(one_node(), &forced));
        assert_int_equal(forced.request.token, i == 0 ? pair.token : 0);
        assert_int_equal(forced.holders, 1);
        assert_int_equal(forced.request.session, pair.session);
        assert_int_equal(forced.request.name_length, 1);
        assert_int_equal(forced.text[0], 'a');
        assert_true(forced.index > pair.claim);
    }
    assert_false(node_next_audit(one_node(), &forced));
    assert_int_equal(one_counter("node.forced_releases"), 2);
}

// Any client can cause these records, so they must leave room for the others.
static void releases_by_other_clients_are_logged_up_to_a_rate(void **state) {
    (void)state;
    one_lead(&term);
    uint64_t holder = open_session(5), other = open_session(6), logged = 0;
    struct wire_request ask = {
        .op = WIRE_OP_LEASE_GRANT, .session = holder, .sequence = 1, .amount = 60000};
    ask = (struct wire_request){
        .op = WIRE_OP_LOCK_ACQUIRE, .session = holder, .lease = do_request(&ask, NULL)};
    for (uint64_t i = 0; i < 40; i++) {
        one_forget();
        ask.sequence = 2 + i;
        struct wire_request release = {.op = WIRE_OP_RELEASE, .session = other, .sequence = 1 + i};
        release.token = do_request(&ask, "a");
        do_request(&release, "a");
        for (struct node_audit record; node_next_audit(one_node(), &record); logged++)
            assert_int_equal(record.request.token, release.token);
    }
    assert_in_range(logged, 20, 22);
    assert_int_equal(one_counter("node.foreign_releases"), 40);
    assert_int_equal(one_counter("node.audit_untold"), 40 - logged);
}

static void only_a_leader_tells_waiters(void **state) {
    (void)state;
    one_lead(&term);
    struct pair pair = holder_and_waiter();
    // The release will replace this entry.
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 6},
                NULL);
    one_run(3);
    struct {
        struct wire_request request;
        char name[8];
    } release = {.request = {.head = {.type = WIRE_REQUEST, .length = sizeof release},
                             .op = WIRE_OP_RELEASE,
                             .session = pair.session,
                             .sequence = 5,
                             .name_length = 1,
                             .token = pair.token},
                 .name = "a"};
    one_forget();
    be_replaced(&release, sizeof release, RAFT_ENTRY_COMMAND);
    assert_int_equal(machine_sizes(node_machine(one_node())).claims,
                     1); // the former waiter is the holder now
    assert_int_equal(one_count(ONE_CLIENT, WIRE_EVENT), 0);
}

static void a_read_waits_for_a_majority(void **state) {
    (void)state;
    one_lead(&term);
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_HOLDERS, .sequence = 77}, "a");
    one_run(5);
    assert_null(answer());
    one_ack(2, term, raft_last(raft()));
    one_run(3);
    assert_non_null(answer());
    assert_int_equal(answer()->sequence, 77);
}

static uint16_t read_without_commit(const struct wire_request *request, const char *name) {
    one_forget();
    one_request(request, name);
    one_run(3);
    one_ack(2, term, raft_commit(raft()));
    one_run(3);
    assert_non_null(answer());
    return answer()->status;
}

// If this leader is replaced, its uncommitted entries and their times can be lost. The next leader
// may then renew the lease.
static void a_lease_is_not_read_as_expired_before_that_is_committed(void **state) {
    (void)state;
    one_lead(&term);
    uint64_t session = open_session(5);
    struct wire_request request = {
        .op = WIRE_OP_LEASE_GRANT, .session = session, .sequence = 1, .ttl_ms = 20};
    uint64_t lease = do_request(&request, NULL);
    request = (struct wire_request){
        .op = WIRE_OP_LOCK_ACQUIRE, .session = session, .sequence = 2, .lease = lease};
    const struct wire_request check = {.op = WIRE_OP_CHECK, .token = do_request(&request, "a")};
    const struct wire_request ttl = {.op = WIRE_OP_LEASE_TTL, .lease = lease};
    assert_int_equal(read_without_commit(&ttl, NULL), WIRE_OK);
    assert_int_equal(read_without_commit(&check, "a"), WIRE_OK);
    one_wait(25);
    assert_int_equal(read_without_commit(&ttl, NULL), WIRE_BUSY);
    assert_int_equal(read_without_commit(&check, "a"), WIRE_BUSY);
    assert_int_equal(read_without_commit(&check, "b"), WIRE_STALE_TOKEN);
    assert_int_equal(one_counter("node.busy_expiring"), 2);
    one_ack_all(term);
    one_run(3);
    assert_int_equal(read_without_commit(&ttl, NULL), WIRE_NO_LEASE);
    assert_int_equal(read_without_commit(&check, "a"), WIRE_STALE_TOKEN);
}

// A read of a late page of a queue passes over all claims before it. A thousand such reads at the
// same time must not delay the leader's heartbeats. So each round answers only some of them.
static void reads_that_look_far_take_turns(void **state) {
    (void)state;
    one_lead(&term);
    one_forget();
    for (uint64_t i = 1; i <= 12; i++)
        one_request(&(struct wire_request){.op = WIRE_OP_QUEUE, .sequence = i, .amount = 100000},
                    "a");
    one_run(3);
    one_ack_all(term);
    uint32_t before = 0, rounds = 0;
    for (uint32_t i = 0; i < 100 && before < 12; i++) {
        one_run(1);
        uint32_t now = one_count(ONE_CLIENT, WIRE_REPLY);
        assert_true(now - before <= 2);
        rounds += now > before;
        before = now;
    }
    assert_int_equal(before, 12);
    assert_true(rounds >= 6);
}

static void reads_of_a_deposed_leader_are_refused_in_order(void **state) {
    (void)state;
    one_lead(&term);
    for (uint32_t round = 0; round < 3; round++) {
        one_forget();
        for (uint64_t i = 1; i <= 5; i++)
            one_request(&(struct wire_request){.op = WIRE_OP_HOLDERS, .sequence = i}, "a");
        one_run(3);
        assert_null(answer());
        one_append(2, ++term, 0, 0, 0, NULL);
        one_run(3);
        assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 5);
        assert_int_equal(answer()->status, WIRE_NOT_LEADER);
        one_lead(&term);
        one_forget();
        one_request(&(struct wire_request){.op = WIRE_OP_HOLDERS, .sequence = 99}, "a");
        one_run(3);
        one_ack_all(term);
        one_run(3);
        assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 1);
        assert_int_equal(answer()->sequence, 99);
        assert_int_equal(answer()->status, WIRE_OK);
    }
}

// When the log is almost full, a leader applies entries only after they are on its own disk, even
// if they are committed. Reads and snapshots that need these entries wait.
static void read_while_the_log_fills(uint16_t op, const char *name) {
    one_lead(&term);
    one_run(3);
    one_hold_disk(true);
    uint64_t durable = raft_durable(raft());
    for (uint64_t i = 0; i < 110; i++) {
        one_request(
            &(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 1 + i},
            NULL);
        one_run(1); // so that it gets an entry of its own
    }
    for (uint32_t i = 0; i < 8; i++) {
        one_run(3);
        one_ack(2, term, raft_last(raft()));
        one_ack(3, term, raft_last(raft()));
    }
    one_run(3);
    assert_true(raft_commit(raft()) > durable + 100);
    assert_int_equal(machine_applied(node_machine(one_node())), durable);
    one_forget();
    one_request(&(struct wire_request){.op = op, .sequence = 77}, name);
    one_run(3);
    one_ack(2, term, raft_last(raft()));
    one_run(3);
    assert_null(answer());
}

static void a_read_waits_until_its_index_is_applied(void **state) {
    (void)state;
    read_while_the_log_fills(WIRE_OP_HOLDERS, "a");
    uint64_t last = raft_last(raft());
    one_hold_disk(false);
    one_run(20);
    assert_non_null(answer());
    assert_int_equal(answer()->sequence, 77);
    assert_int_equal(answer()->index, last);
}

static void assert_deposed_leader_refuses(uint16_t op) {
    read_while_the_log_fills(op, NULL);
    one_append(2, term + 1, 0, 0, 0, NULL);
    one_hold_disk(false);
    one_run(20);
    assert_non_null(answer());
    assert_int_equal(answer()->sequence, 77);
    assert_int_equal(answer()->status, WIRE_NOT_LEADER);
}

// A page of LEASE_LIST refers to the table of one node, and another node can't continue it.
static void a_deposed_leader_lists_no_leases(void **state) {
    assert_deposed_leader_refuses(WIRE_OP_LEASE_LIST);
}

static void a_deposed_leader_tells_no_time(void **state) {
    assert_deposed_leader_refuses(WIRE_OP_BARRIER);
}

// After a failed log write, the node stops and says why.
static void a_failed_log_write_stops_the_node(void **state) {
    (void)state;
    one_lead(&term);
    one_hold_disk(true);
    one_may_fail();
    uint64_t durable = raft_durable(raft());
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 5},
                NULL);
    one_run(3);
    disk_memory_fail(one_disk(), 0, -EIO);
    one_run(5);
    assert_int_equal(raft_durable(raft()), durable);
    assert_non_null(node_failure(one_node()));
}

// More frames than the node has packets, one by one and in bursts. The node must not lose any
// packet.
static void every_packet_comes_back(void **state) {
    (void)state;
    for (uint32_t i = 0; i < 1200; i++) {
        one_forget();
        for (uint32_t k = 0; k < 40; k++) {
            one_request(&(struct wire_request){.op = WIRE_OP_STATUS, .sequence = k}, NULL);
            one_run(0); // each in a frame of its own
        }
        one_run(4);
        assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 40);
        assert_int_equal(one_counter("frame.rx_shed_client"), 0); // no client got BUSY
    }
}

static void further_sessions_leave_room_for_new_clients(void **state) {
    one_lead(&term);
    struct wire_request open = {.op = WIRE_OP_SESSION_OPEN, .sequence = WIRE_SESSION_OPTIONAL};
    for (open.nonce = 1; open.nonce <= one_limits().sessions / 2; open.nonce++) {
        do_request(&open, NULL);
        assert_int_equal(answer()->status, WIRE_OK);
    }
    one_request(&open, NULL);
    one_run(3);
    assert_int_equal(answer()->status, WIRE_FULL);
    open_session(1000);
    assert_int_equal(answer()->status, WIRE_OK);
}

SUITE(one_node) {
    const struct CMUnitTest tests[] = {
        THREE(further_sessions_leave_room_for_new_clients),
        THREE(an_answer_waits_for_commit),
        THREE(a_request_is_of_no_earlier_time_than_it_came),
        THREE(a_vote_waits_for_the_disk),
        THREE(only_requests_are_relayed),
        THREE(an_entry_of_another_term_answers_nobody),
        THREE(a_forced_release_is_told),
        THREE(releases_by_other_clients_are_logged_up_to_a_rate),
        THREE(only_a_leader_tells_waiters),
        THREE(a_read_waits_for_a_majority),
        THREE(a_lease_is_not_read_as_expired_before_that_is_committed),
        THREE(reads_that_look_far_take_turns),
        THREE(reads_of_a_deposed_leader_are_refused_in_order),
        THREE(a_read_waits_until_its_index_is_applied),
        THREE(a_deposed_leader_lists_no_leases),
        THREE(a_deposed_leader_tells_no_time),
        THREE(a_failed_log_write_stops_the_node),
        THREE(every_packet_comes_back),
        THREE(the_next_waiter_is_told),
        THREE(a_leader_that_is_turned_out_is_told),
        THREE(a_write_under_way_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
