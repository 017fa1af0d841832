// The port stage gets requests for the wrong group, or more than it has packets for. It must reply,
// because a silent node looks like a dead one. It must not pass these requests on to consensus.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "address.h"
#include "edge/edge.h"
#include "edge/gate.h"
#include "rings/rings.h"
#include "suite.h"

#define CLUSTER        7u
#define CLIENT         wire_endpoint_encode(0x0a000009, 999)
#define MEMBER         wire_endpoint_encode(0x0a000002, 999)
#define RELAYED_CLIENT wire_endpoint_encode(0x0a00000a, 999)

static struct {
    struct stage_port stage;
    struct port port;
    struct packet in; // the port delivers it once
    bool waits;
    bool renews;       // a client's second request is a renewal
    struct packet out; // the last packet that was sent
    struct packet busy;
    uint32_t sent;
    uint64_t sender; // 0: CLIENT
    bool congested;
    bool is_slow; // each burst congests the port
    struct node_memory memory;
    uint32_t next; // number of the next frame for a client that the port expects, if it is not 0
} f;

static uint32_t receive(struct port *port, uint64_t now_ns, struct packet *const *packets,
                        uint32_t count) {
    (void)port, (void)now_ns;
    assert_true(count > 0);
    if (!f.waits) return 0;
    *packets[0] = f.in;
    f.waits = false;
    return 1;
}

static uint32_t send(struct port *port, uint64_t now_ns, struct packet *const *packets,
                     uint32_t count) {
    (void)port, (void)now_ns;
    f.out = *packets[count - 1];
    f.sent += count;
    f.congested |= f.is_slow;
    for (uint32_t i = 0; i < count && f.next != 0; i++)
        assert_int_equal(packets[i]->length, f.next++);
    return count;
}

static bool is_congested(struct port *port, uint64_t now_ns) {
    return f.congested;
}

static const struct port_ops ops = {
    .rx_burst = receive, .tx_burst = send, .is_congested = is_congested};

static int begin(void **state) {
    (void)state;
    memset(&f, 0, sizeof f);
    f.port.ops = &ops;
    f.stage.port = &f.port;
    f.stage.cluster = CLUSTER;
    f.stage.group = wire_group_encode(1, 2);
    f.stage.node = 1;
    f.stage.busy = &f.busy;
    f.stage.to_consensus = ring_create("a", STAGE_RX_PACKETS);
    f.stage.from_consensus_empty = ring_create("b", STAGE_RX_PACKETS);
    f.stage.from_consensus = ring_create("c", STAGE_RX_PACKETS);
    f.stage.to_consensus_empty = ring_create("d", STAGE_RX_PACKETS);
    if (!packet_pool_create(&f.stage.held.copies, STAGE_HELD_COPIES)) return -1;
    return packet_pool_create(&f.stage.pool, STAGE_RX_PACKETS) ? 0 : -1;
}

static int end(void **state) {
    (void)state;
    ring_destroy(f.stage.to_consensus);
    ring_destroy(f.stage.from_consensus_empty);
    ring_destroy(f.stage.from_consensus);
    ring_destroy(f.stage.to_consensus_empty);
    packet_pool_destroy(&f.stage.pool);
    packet_pool_destroy(&f.stage.held.copies);
    return 0;
}

// The port stage receives a frame of this sender, with two requests for this group.
// Between nodes they are relayed, and the second one is a renewal with a stamp.
static void arrive(uint16_t source, uint32_t group) {
    struct wire_writer writer;
    wire_begin(&writer, f.in.data, WIRE_FRAME_MAX, CLUSTER, group, source);
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_request *request = wire_add(&writer, WIRE_REQUEST, 0, sizeof *request);
        request->op = WIRE_OP_LEASE_GRANT;
        request->session = 5;
        request->sequence = 10 + i;
        if (i == 0 || (source == 0 && !f.renews)) continue;
        request->op = WIRE_OP_LEASE_KEEPALIVE;
        request->head.flags = source != 0 ? WIRE_OWNER_FIRST : 0;
    }
    if (source != 0) {
        ((struct wire_frame *)f.in.data)->flags = WIRE_FRAME_RELAY;
        ((struct wire_frame *)f.in.data)->counter = RELAYED_CLIENT;
    }
    f.in.length = (uint16_t)wire_finish(&writer);
    f.in.endpoint = f.sender != 0 ? f.sender : CLIENT;
    f.waits = true;
    stage_port_poll(&f.stage, 1);
}

static void its_own_group_goes_on(void **state) {
    (void)state;
    arrive(0, wire_group_encode(1, 2));
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 1);
    assert_int_equal(f.sent, 0);
}

static void another_division_is_refused_by_name(void **state) {
    (void)state;
    static const uint32_t others[] = {0, 1, 2 << 16 | 1, 1 << 16};
    for (uint32_t i = 0; i < 4; i++) {
        arrive(0, others[i]);
        assert_int_equal(f.sent, i + 1);
        assert_true(f.out.endpoint == CLIENT);
        assert_int_equal(wire_check_for(f.out.data, f.out.length, CLUSTER, others[i]), WIRE_VALID);
        uint32_t offset = 0;
        for (uint32_t k = 0; k < 2; k++) {
            const struct wire_reply *reply = (const void *)wire_next(f.out.data, &offset);
            assert_non_null(reply);
            assert_int_equal(reply->status, WIRE_OTHER_GROUP);
            assert_int_equal(reply->sequence, 10 + k);
        }
    }
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 0);
    assert_int_equal(f.stage.pool.free_count, STAGE_RX_PACKETS);
}

static void
nodes_are_not_answered(void **state) { // otherwise, two nodes could reply to each other for ever
    (void)state;
    arrive(2, wire_group_encode(1, 3));
    assert_int_equal(f.sent, 0);
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 0);
}

static void leave_packets(uint32_t count) {
    while (f.stage.pool.free_count > count) (void)packet_take(&f.stage.pool);
}

static void assert_relayed_busy(uint32_t replies) {
    const struct wire_frame *frame = (const struct wire_frame *)f.out.data;
    uint32_t offset = 0;
    assert_int_equal(wire_check_for(frame, f.out.length, CLUSTER, f.stage.group), WIRE_VALID);
    assert_true(frame->flags == WIRE_FRAME_RELAY && frame->counter == RELAYED_CLIENT);
    assert_true(f.out.to_node == 2 && f.out.endpoint == CLIENT);
    for (uint32_t k = 0; k < replies; k++) {
        const struct wire_reply *reply = (const void *)wire_next(frame, &offset);
        assert_non_null(reply);
        assert_true(reply->status == WIRE_BUSY && reply->sequence == 10 + k);
    }
    assert_null(wire_next(frame, &offset));
}

static void relayed_requests_are_shed_like_those_of_clients(void **state) {
    arrive(2, f.stage.group);
    assert_int_equal(f.sent, 0);
    leave_packets(STAGE_RX_RESERVE);
    arrive(2, f.stage.group);
    assert_relayed_busy(1); // the renewal goes on
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 2);
    leave_packets(STAGE_RX_RESERVE / 2);
    arrive(2, f.stage.group);
    assert_relayed_busy(2);
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 2);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_RX_SHED_CLIENT], 3);
}

static void an_open_cluster_spares_renewals_too(void **state) {
    leave_packets(STAGE_RX_RESERVE);
    f.renews = true;
    arrive(0, f.stage.group);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_RX_SHED_CLIENT], 1);
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 1);
}

static void hand_over(uint16_t to_node, uint8_t flags, uint16_t type, uint32_t number) {
    void *out = packet_take(&f.stage.pool);
    struct packet *packet = out;
    *packet = (struct packet){CLIENT, (uint16_t)number, .to_node = to_node};
    ((struct wire_frame *)packet->data)->flags = flags;
    ((struct wire_head *)(packet->data + sizeof(struct wire_frame)))->type = type;
    ring_put(f.stage.from_consensus, &out, 1);
}

static void members_pass_the_clients_that_wait_for_a_congested_port(void **state) {
    f.congested = true;
    for (uint32_t i = 1; i <= STAGE_HELD_COPIES + 5; i++)
        hand_over(i % 2 ? 0 : 2, i % 2 ? 0 : WIRE_FRAME_RELAY, WIRE_REPLY, i);
    hand_over(0, 0, WIRE_EVENT, STAGE_HELD_COPIES + 1);
    hand_over(2, 0, WIRE_VOTE, 0);
    stage_port_send(&f.stage, 1);
    assert_true(f.sent == 1 && f.out.to_node == 2 && f.out.length == 0);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_TX_SHED_CLIENT], 5);
    // Consensus has all packets back, except that of the event.
    assert_int_equal(rte_ring_count(f.stage.to_consensus_empty), STAGE_HELD_COPIES + 6);
    assert_int_equal(stage_port_send(&f.stage, 2), 0);
    f.congested = false;
    f.next = 1;
    stage_port_send(&f.stage, 3);
    assert_int_equal(f.sent, STAGE_HELD_COPIES + 2);
    assert_int_equal(rte_ring_count(f.stage.to_consensus_empty), STAGE_HELD_COPIES + 7);
    assert_int_equal(f.stage.held.copies.free_count, STAGE_HELD_COPIES);
}

static void ask_watch(uint64_t sequence) {
    struct wire_writer writer;
    wire_begin(&writer, f.in.data, WIRE_FRAME_MAX, CLUSTER, f.stage.group, 0);
    struct wire_request *request = wire_add(&writer, WIRE_REQUEST, 0, sizeof *request);
    request->op = WIRE_OP_WATCH;
    request->sequence = sequence;
    f.in.length = (uint16_t)wire_finish(&writer);
    f.in.endpoint = CLIENT;
    f.waits = true;
    stage_port_poll(&f.stage, 1);
}

static void a_question_whose_answer_waits_gets_no_second_one(void **state) {
    struct packet *answer = *packet_peek(&f.stage.pool);
    f.congested = true;
    hand_over(0, 0, WIRE_REPLY, 200);
    struct wire_reply *reply = (void *)(answer->data + sizeof(struct wire_frame));
    reply->op = WIRE_OP_WATCH;
    reply->sequence = 7;
    ask_watch(7);
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 0);
    ask_watch(8);
    assert_int_equal(rte_ring_count(f.stage.to_consensus), 1);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_RX_REPEATS], 1);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_TX_SHED_CLIENT], 0); // nothing is lost
}

static void refusals_do_not_fill_a_congested_port(void **state) {
    f.congested = true;
    leave_packets(STAGE_RX_RESERVE);
    arrive(0, f.stage.group);
    assert_int_equal(f.sent, 0);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_TX_SHED_CLIENT], 1);
}

static int begin_with_gate(void **state) {
    static struct handshake_queue queue;
    static struct node_options options;
    char error[256];
    if (begin(state) != 0) return -1;
    options = (struct node_options){.port = &f.port, .id = 1, .security.handshakes = &queue};
    struct stage_handshakes *held = node_memory_take(&f.memory, sizeof *held, error);
    struct gate *gate = gate_open(&options, &f.memory, error);
    if (held == NULL || gate == NULL) return -1;
    stage_port_set_gate(&f.stage, gate, held);
    gate->accepts_open = true;
    gate->dialer.peers[gate->dialer.link_count++] = (struct dialer_peer){MEMBER, 2};
    return 0;
}

static int end_with_gate(void **state) {
    gate_close(f.stage.gate);
    node_memory_return_all(&f.memory);
    return end(state);
}

static void knock(uint64_t from, uint64_t id) { // the gate answers with a cookie
    *(struct sealed_cookie *)f.in.data = (struct sealed_cookie){sealed_head(SEALED_KNOCK, id)};
    f.in.length = sizeof(struct sealed_cookie);
    f.in.endpoint = from;
    f.waits = true;
    stage_port_poll(&f.stage, 1);
}

static void only_the_handshakes_of_clients_wait_for_a_congested_port(void **state) {
    knock(CLIENT, 1);
    assert_int_equal(f.sent, 1);
    f.congested = true;
    for (uint32_t id = 1; id <= STAGE_HELD_HANDSHAKES + 3; id++) knock(CLIENT, id);
    assert_true(f.sent == 1 && stage_port_holds_frames(&f.stage));
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_TX_SHED_CLIENT], 3);
    knock(MEMBER, 1);
    assert_true(f.sent == 2 && f.out.endpoint == MEMBER && f.out.to_node == 2);
    f.congested = false;
    assert_int_equal(stage_port_send(&f.stage, 2), STAGE_HELD_HANDSHAKES);
    assert_int_equal(sealed_kind_of(f.out.data, f.out.length), SEALED_COOKIE);
    assert_int_equal(((const struct sealed_head *)f.out.data)->id, STAGE_HELD_HANDSHAKES);
    assert_true(f.out.endpoint == CLIENT && !stage_port_holds_frames(&f.stage));
    assert_int_equal(f.out.to_node, 0);
}

static void handshakes_and_replies_alternate(void **state) {
    f.congested = f.is_slow = true;
    for (uint32_t i = 1; i <= STAGE_HELD_HANDSHAKES; i++) knock(CLIENT, i);
    for (uint32_t i = 1; i <= STAGE_HELD_COPIES; i++) hand_over(0, 0, WIRE_REPLY, 200);
    stage_port_send(&f.stage, 1);
    assert_int_equal(f.stage.counters[STAGE_PORT_COUNT_TX_SHED_CLIENT], 0);
    for (uint32_t burst = 0; burst < 6; burst++) {
        f.congested = false;
        assert_int_equal(stage_port_send(&f.stage, 2), PACKET_BURST);
        assert_int_equal(f.out.length, burst % 2 ? 200 : sizeof(struct sealed_cookie));
    }
}

// How many such requests pass at one moment.
static uint32_t passing(struct account *account, struct wire_request request) {
    static struct gate gate;
    uint32_t count = 0;
    while (count < 100000 && gate_allows_request(&gate, account, SECOND_NS, &request, false))
        count++;
    return count;
}

static void nothing_takes_the_place_of_a_renewal_or_its_session(void **state) {
    struct account account = {.per_second = 10};
    const struct wire_request optional = {.op = WIRE_OP_SESSION_OPEN,
                                          .sequence = WIRE_SESSION_OPTIONAL};
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_PUT}), 1, 2);
    assert_int_equal(passing(&account, optional), 0);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_BARRIER}), 10, 11);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_FEED}), 10, 11);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_RIGHTS}), 10, 11);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_RELEASE}), 1000, 1001);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_SESSION_OPEN}), 10, 11);
    assert_in_range(passing(&account, (struct wire_request){.op = WIRE_OP_LEASE_KEEPALIVE}), 1000,
                    1001);
}

static bool is_paced(struct gate *gate, const char *name, uint64_t secret, bool is_accepted) {
    struct packet_sender sender = {.name_length = (uint8_t)strlen(name)};
    memcpy(sender.name, name, sender.name_length);
    bool passes = gate_is_paced(gate, &sender, secret);
    if (sender.pacers != NULL && is_accepted)
        pacers_note(sender.pacers, gate->now_ns, sender.pacing_secret);
    return passes;
}

static void only_the_secret_of_an_accepted_gateway_lifts_a_quota(void **state) {
    static const struct node_security security;
    static struct gate gate = {.security = &security};
    for (int times = 0; times < 2; times++) {
        assert_false(is_paced(&gate, "shop", 7, true) || is_paced(&gate, "shop", 0, true));
        assert_false(is_paced(&gate, "conclave://gateway", 7, false));
        assert_false(is_paced(&gate, "conclave://gateway", 8, true)); // its own quota holds
    }
    assert_true(is_paced(&gate, "shop", 8, true));
    gate.now_ns += PACER_NS;
    assert_false(is_paced(&gate, "shop", 8, true));
    for (uint64_t secret = 0; secret <= PACERS_MAX; secret++, gate.now_ns++)
        (void)is_paced(&gate, "conclave://gateway", 100 + secret, true);
    assert_true(is_paced(&gate, "shop", 101, true) && !is_paced(&gate, "shop", 100, true));
}

// The gate proves only the sender of each half.
static void halves_cannot_name_another_sender(void **state) {
    static struct stage_narrow narrow;
    static struct packet whole;
    struct wire_writer writer;
    f.stage.narrow = &narrow;
    wire_begin(&writer, whole.data, WIRE_FRAME_MAX, CLUSTER, f.stage.group, 2);
    ((struct wire_vote *)wire_add(&writer, WIRE_VOTE, 0, sizeof(struct wire_vote)))->term = 1;
    wire_fill(&writer);
    wire_finish(&writer);
    for (uint32_t i = 0; i < 4; i++) {
        f.in.length = (uint16_t)path_cut(whole.data, i % 2, f.in.data);
        ((struct wire_frame *)f.in.data)->source = i < 2 ? 0 : 2;
        wire_finish(&(struct wire_writer){f.in.data, WIRE_FRAME_MAX, f.in.length});
        f.in.endpoint = CLIENT;
        f.waits = true;
        stage_port_poll(&f.stage, 1);
        assert_int_equal(rte_ring_count(f.stage.to_consensus), i == 3);
    }
}

static void only_a_valid_frame_protects_its_address(void **state) {
    uint64_t ip[2] = {0x20, 1}, client = endpoint_of_sender((uint8_t *)ip, 999);
    f.sender = client;
    arrive(0, wire_group_encode(1, 2));
    ip[1]++;
    f.sender = endpoint_of_sender((uint8_t *)ip, 999);
    arrive(0, wire_group_encode(0, 3));
    while (++ip[1] < 1000000) endpoint_of_sender((uint8_t *)ip, (uint16_t)ip[1]);
    assert_true(endpoint_ip(client, (uint8_t *)ip));
    assert_false(endpoint_ip(f.sender, (uint8_t *)ip));
}

SUITE(stage_port) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(its_own_group_goes_on, begin, end),
        cmocka_unit_test(only_the_secret_of_an_accepted_gateway_lifts_a_quota),
        cmocka_unit_test_setup_teardown(another_division_is_refused_by_name, begin, end),
        cmocka_unit_test_setup_teardown(nodes_are_not_answered, begin, end),
        cmocka_unit_test_setup_teardown(relayed_requests_are_shed_like_those_of_clients, begin,
                                        end),
        cmocka_unit_test_setup_teardown(an_open_cluster_spares_renewals_too, begin, end),
        cmocka_unit_test_setup_teardown(members_pass_the_clients_that_wait_for_a_congested_port,
                                        begin, end),
        cmocka_unit_test_setup_teardown(refusals_do_not_fill_a_congested_port, begin, end),
        cmocka_unit_test_setup_teardown(a_question_whose_answer_waits_gets_no_second_one, begin,
                                        end),
        cmocka_unit_test_setup_teardown(only_the_handshakes_of_clients_wait_for_a_congested_port,
                                        begin_with_gate, end_with_gate),
        cmocka_unit_test_setup_teardown(handshakes_and_replies_alternate, begin_with_gate,
                                        end_with_gate),
        cmocka_unit_test(nothing_takes_the_place_of_a_renewal_or_its_session),
        cmocka_unit_test_setup_teardown(halves_cannot_name_another_sender, begin, end),
        cmocka_unit_test_setup_teardown(only_a_valid_frame_protects_its_address, begin, end),
    };
    return cmocka_run_group_tests_name("stage_port", tests, NULL, NULL);
}
