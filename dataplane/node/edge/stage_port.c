// The port stage: checks frames for the consensus stage, sheds load, and sends frames. See edge.h.
#include "edge.h"

#include "address.h"
#include "counters.h"
#include "rings/rings.h"

static void count_frames(struct stage_port *stage, uint32_t counter, uint64_t n) {
    COUNTER_ADD(stage->counters[counter], n);
}

// All packets of a burst get the same time. The time that the port itself takes counts as part of
// the network.
static void note_time(struct stage_port *stage, void *const *packets, uint32_t count) {
    if (!atomic_load_explicit(&stage->traced, memory_order_relaxed)) return;
    uint64_t ticks = trace_ticks(stage->ticks);
    for (uint32_t i = 0; i < count; i++)
        atomic_store_explicit(&((struct packet *)packets[i])->ticks, ticks, memory_order_relaxed);
}

static void transmit(struct stage_port *stage, uint64_t now_ns, struct packet *const *packets,
                     uint32_t count) {
    struct packet *sealed[PACKET_BURST];
    uint32_t kept = 0;
    if (stage->gate == NULL) {
        stage->port->ops->tx_burst(stage->port, now_ns, packets, count);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        if (gate_seal(stage->gate, now_ns, packets[i])) sealed[kept++] = packets[i];
    stage->port->ops->tx_burst(stage->port, now_ns, sealed, kept);
}

static void send_narrow(struct stage_port *stage, uint64_t now_ns, struct packet *const *packets,
                        uint32_t count) {
    struct packet *out[PACKET_BURST];
    uint32_t filled = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct packet *packet = packets[i];
        bool cuts = endpoint_is_narrow(packet->endpoint) && packet->length > PATH_NARROW_MAX;
        packet->endpoint &= ~ENDPOINT_NARROW;
        if (!cuts) out[filled++] = packet;
        for (uint32_t half = 0; cuts && half < 2; half++, filled++) {
            out[filled] = &stage->narrow->sending[filled];
            out[filled]->endpoint = packet->endpoint;
            out[filled]->to_node = packet->to_node;
            out[filled]->length = (uint16_t)path_cut(packet->data, half, out[filled]->data);
        }
        count_frames(stage, STAGE_PORT_COUNT_CUT, cuts);
        if (filled + 2 <= PACKET_BURST && i + 1 < count) continue;
        transmit(stage, now_ns, out, filled);
        filled = 0;
    }
}

static void send_packets(struct stage_port *stage, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    uint64_t endpoints = 0;
    for (uint32_t i = 0; i < count; i++) endpoints |= packets[i]->endpoint;
    if (endpoint_is_narrow(endpoints))
        send_narrow(stage, now_ns, packets, count);
    else
        transmit(stage, now_ns, packets, count);
}

// A frame that is relayed between nodes belongs to a client.
static bool is_for_member(const struct packet *packet) {
    return packet->to_node != 0 &&
           !(((const struct wire_frame *)packet->data)->flags & WIRE_FRAME_RELAY);
}

static bool is_congested(const struct stage_port *stage, uint64_t now_ns) {
    return stage->port->ops->is_congested != NULL &&
           stage->port->ops->is_congested(stage->port, now_ns);
}

// Whether consensus sends such frames only while it has many packets.
static bool is_pushed(const struct packet *packet) {
    const struct wire_reply *first = (const void *)(packet->data + sizeof(struct wire_frame));
    return first->head.type == WIRE_EVENT ||
           (first->head.type == WIRE_REPLY && first->status == WIRE_OK &&
            (first->op == WIRE_OP_WATCH || first->op == WIRE_OP_FEED));
}

static void hold_frame(struct stage_port *stage, struct packet *packet) {
    struct packet *held = is_pushed(packet) ? packet : packet_take(&stage->held.copies);
    if (held != packet) {
        if (held != NULL) memcpy(held, packet, offsetof(struct packet, data) + packet->length);
        ring_put(stage->to_consensus_empty, &(void *){packet}, 1);
    }
    count_frames(stage, held != NULL ? STAGE_PORT_COUNT_TX_HELD : STAGE_PORT_COUNT_TX_SHED_CLIENT,
                 1);
    if (held == NULL) return;
    assert(stage->held.count < STAGE_HELD_PACKETS);
    stage->held.packets[(stage->held.first + stage->held.count++) % STAGE_HELD_PACKETS] = held;
}

// Holds the frames for clients. Returns the number of the others, which are now at the front.
static uint32_t hold_for_clients(struct stage_port *stage, void **packets, uint32_t count) {
    uint32_t others = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (is_for_member(packets[i]))
            packets[others++] = packets[i];
        else
            hold_frame(stage, packets[i]);
    }
    return others;
}

static void return_held(struct stage_port *stage, struct packet *packet) {
    struct packet_pool *copies = &stage->held.copies;
    if ((uintptr_t)packet - (uintptr_t)copies->packets < copies->total * sizeof *packet)
        packet_give(copies, packet);
    else
        ring_put(stage->to_consensus_empty, &(void *){packet}, 1);
}

static uint32_t send_held_frames(struct stage_port *stage, uint64_t now_ns) { // one burst
    struct packet **packets = stage->held.packets + stage->held.first;
    uint32_t count =
        min_u32(min_u32(stage->held.count, PACKET_BURST), STAGE_HELD_PACKETS - stage->held.first);
    send_packets(stage, now_ns, packets, count);
    for (uint32_t i = 0; i < count; i++) return_held(stage, packets[i]);
    stage->held.first = (stage->held.first + count) % STAGE_HELD_PACKETS;
    stage->held.count -= count;
    return count;
}

static bool hold_handshake(void *context, uint64_t now_ns, const struct packet *packet) {
    struct stage_port *stage = context;
    struct stage_handshakes *held = stage->handshakes;
    if (held->count == 0 && !is_congested(stage, now_ns)) return false;
    bool fits = held->count < STAGE_HELD_HANDSHAKES;
    count_frames(stage, fits ? STAGE_PORT_COUNT_TX_HELD : STAGE_PORT_COUNT_TX_SHED_CLIENT, 1);
    if (fits)
        memcpy(&held->packets[(held->first + held->count++) % STAGE_HELD_HANDSHAKES], packet,
               offsetof(struct packet, data) + packet->length);
    stage->held.retry_ns = now_ns + STAGE_HELD_RETRY_NS;
    return true;
}

static uint32_t send_held_handshakes(struct stage_port *stage, uint64_t now_ns) { // one burst
    struct stage_handshakes *held = stage->handshakes;
    struct packet *packets[PACKET_BURST];
    uint32_t count = min_u32(held->count, PACKET_BURST);
    for (uint32_t i = 0; i < count; i++)
        packets[i] = &held->packets[(held->first + i) % STAGE_HELD_HANDSHAKES];
    stage->port->ops->tx_burst(stage->port, now_ns, packets, count);
    held->first = (held->first + count) % STAGE_HELD_HANDSHAKES;
    held->count -= count;
    return count;
}

static bool holds_handshakes(const struct stage_port *stage) {
    return stage->handshakes != NULL && stage->handshakes->count > 0;
}

static bool choose_handshakes(struct stage_port *stage) {
    if (!holds_handshakes(stage)) return false;
    return stage->handshakes->went_last = stage->held.count == 0 || !stage->handshakes->went_last;
}

void stage_port_set_gate(struct stage_port *stage, struct gate *gate,
                         struct stage_handshakes *handshakes) {
    stage->gate = gate;
    stage->handshakes = handshakes;
    gate->hold = hold_handshake;
    gate->hold_context = stage;
}

bool stage_port_holds_frames(const struct stage_port *stage) {
    return stage->held.count > 0 || holds_handshakes(stage);
}

static uint32_t send_held(struct stage_port *stage, uint64_t now_ns) {
    uint32_t sent = 0;
    while (stage_port_holds_frames(stage) && !is_congested(stage, now_ns))
        sent += choose_handshakes(stage) ? send_held_handshakes(stage, now_ns)
                                         : send_held_frames(stage, now_ns);
    if (stage_port_holds_frames(stage)) stage->held.retry_ns = now_ns + STAGE_HELD_RETRY_NS;
    return sent;
}

// Consensus on another thread can refill the ring for ever, and the stage must also receive.
#define TAKEN_AT_ONCE_MAX 1024u

uint32_t stage_port_send(struct stage_port *stage, uint64_t now_ns) {
    void *packets[PACKET_BURST];
    uint32_t taken = 0;
    for (uint32_t count; taken < TAKEN_AT_ONCE_MAX &&
                         (count = ring_take(stage->from_consensus, packets, PACKET_BURST)) > 0;) {
        taken += count;
        note_time(stage, packets, count);
        if (stage->held.copies.free_count < count) (void)send_held(stage, now_ns);
        if (stage_port_holds_frames(stage) || is_congested(stage, now_ns))
            count = hold_for_clients(stage, packets, count);
        if (count == 0) continue;
        send_packets(stage, now_ns, (struct packet *const *)packets, count);
        ring_put(stage->to_consensus_empty, packets, count);
    }
    return taken + send_held(stage, now_ns);
}

// This stage's own answers to clients don't wait for a congested port. A client asks again anyway.
static bool may_answer(struct stage_port *stage, uint64_t now_ns) {
    if (!stage_port_holds_frames(stage) && !is_congested(stage, now_ns)) return true;
    count_frames(stage, STAGE_PORT_COUNT_TX_SHED_CLIENT, 1);
    return false;
}

// Whether a request goes on although others of its frame may get BUSY. A follower has checked the rate
// of the requests that it has stamped.
static bool is_spared(struct stage_port *stage, uint64_t now_ns, const struct wire_request *request,
                      struct account *account) {
    uint32_t packets = stage->pool.free_count;
    if (packets < STAGE_RX_RESERVE / 2) return false;
    if (account == NULL) return wire_op_is_vital(request->op);
    return gate_allows_request(stage->gate, account, now_ns, request, packets < STAGE_RX_RESERVE);
}

// Replies to relayed requests return through their follower (relay.h).
static void address_refusals(struct packet *refusals, const struct packet *asked) {
    const struct wire_frame *in = (const struct wire_frame *)asked->data;
    struct wire_frame *out = (struct wire_frame *)refusals->data;
    refusals->endpoint = asked->endpoint;
    refusals->to_node = in->source;
    if (in->source == 0) return;
    refusals->endpoint |= ENDPOINT_NARROW;
    out->flags = WIRE_FRAME_RELAY;
    out->target = in->source;
    out->counter = in->counter;
}

// Replies to the requests of a frame with this status, removes them from it, and returns their number.
// With BUSY, some may be spared. A reply is never longer than its request.
static uint32_t write_refusals(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                               enum wire_status_code status, struct account *account) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    struct wire_writer writer;
    uint32_t offset = 0, requests = 0;
    // A client ignores frames of other groups than its own, even if that is wrong. One without credentials
    // learns the number of groups from the refusal.
    wire_begin(&writer, stage->busy->data, WIRE_FRAME_MAX, stage->cluster,
               status == WIRE_UNAUTHENTICATED ? stage->group : frame->group, stage->node);
    for (const struct wire_head *head; (head = wire_next(packet->data, &offset)) != NULL;) {
        struct wire_request *request =
            (struct wire_request *)(packet->data + offset - head->length);
        if (head->type != WIRE_REQUEST ||
            (status == WIRE_BUSY && is_spared(stage, now_ns, request, account)))
            continue;
        requests++;
        struct wire_reply *reply = wire_add(&writer, WIRE_REPLY, 0, sizeof *reply);
        reply->session = request->session;
        reply->sequence = request->sequence;
        reply->op = request->op;
        reply->status = status;
        request->head.type = WIRE_PADDING;
        memset(&request->session, 0, head->length - sizeof *head);
    }
    address_refusals(stage->busy, packet);
    stage->busy->length = (uint16_t)wire_finish(&writer);
    return requests;
}

static uint32_t refuse_requests(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                                enum wire_status_code status, struct account *account) {
    uint32_t requests = write_refusals(stage, now_ns, packet, status, account);
    if (requests > 0 && may_answer(stage, now_ns)) send_packets(stage, now_ns, &stage->busy, 1);
    return requests;
}

// Notes a node whose configuration is probably wrong. Clients don't count: they may ask any node.
static void note_stranger(struct stage_port *stage, const struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    if (frame->source == 0) return;
    atomic_store_explicit(&stage->stranger_cluster, frame->cluster, memory_order_relaxed);
    atomic_store_explicit(&stage->stranger, packet->endpoint, memory_order_release);
}

static bool check_target(struct stage_port *stage, const struct packet *packet) {
    uint16_t target = ((const struct wire_frame *)packet->data)->target;
    if (target == 0 || target == stage->node) return true;
    count_frames(stage, STAGE_PORT_COUNT_MISDELIVERED, 1);
    return false;
}

static bool check_frame(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                        bool opened) {
    enum wire_verdict verdict = wire_check_as(packet->data, packet->length, opened);
    if (verdict == WIRE_VALID)
        verdict = wire_check_place(packet->data, stage->cluster, stage->group);
    if (verdict == WIRE_VALID) return check_target(stage, packet);
    count_frames(stage, STAGE_PORT_COUNT_VERDICTS + verdict - 1, 1);
    if (verdict == WIRE_BAD_CLUSTER || verdict == WIRE_BAD_GROUP) note_stranger(stage, packet);
    if (verdict == WIRE_BAD_GROUP && ((const struct wire_frame *)packet->data)->source == 0)
        refuse_requests(stage, now_ns, packet, WIRE_OTHER_GROUP, NULL);
    return false;
}

static void answer_probe(struct stage_port *stage, uint64_t now_ns, struct packet *packet) {
    struct wire_frame *frame = (struct wire_frame *)packet->data;
    if (frame->source == 0 && !may_answer(stage, now_ns)) return;
    packet->to_node = frame->source;
    packet->endpoint &= ~ENDPOINT_NARROW;
    frame->target = frame->source;
    frame->source = stage->node;
    ((struct wire_head *)(frame + 1))->flags = WIRE_PROBE_ANSWER;
    wire_finish(&(struct wire_writer){packet->data, WIRE_FRAME_MAX, packet->length});
    transmit(stage, now_ns, &packet, 1);
}

// For a frame that begins with a probe or a half. True: there is a whole frame for consensus.
static bool handle_path_frame(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                              const struct wire_head *first) {
    if (first->type == WIRE_PROBE) {
        if (first->flags == WIRE_PROBE_ANSWER) return true;
        answer_probe(stage, now_ns, packet);
        return false;
    }
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    uint16_t source = frame->source; // only this one is proved, not the one inside
    packet->length =
        (uint16_t)path_join(stage->narrow->waiting, STAGE_HALVES, packet->endpoint, packet->data);
    count_frames(stage, STAGE_PORT_COUNT_JOINED, packet->length != 0);
    if (packet->length == 0 || !check_frame(stage, now_ns, packet, false)) return false;
    if (frame->source != source)
        count_frames(stage, STAGE_PORT_COUNT_VERDICTS + WIRE_BAD_MESSAGE - 1, 1);
    return frame->source == source;
}

// Opens and checks a frame at a node with a gate. A client without credentials is told so.
static bool pass_gate(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                      struct account **account) {
    enum gate_verdict verdict = gate_receive(stage->gate, now_ns, packet, account);
    if (verdict == GATE_DONE || !check_frame(stage, now_ns, packet, verdict == GATE_OPENED))
        return false;
    if (verdict == GATE_OPENED || gate_admits_plain(stage->gate, now_ns, packet)) return true;
    if (((const struct wire_frame *)packet->data)->source == 0 &&
        write_refusals(stage, now_ns, packet, WIRE_UNAUTHENTICATED, NULL) > 0 &&
        may_answer(stage, now_ns))
        stage->port->ops->tx_burst(stage->port, now_ns, &stage->busy, 1);
    return false;
}

static bool has_requests(const struct packet *packet) {
    uint32_t offset = 0;
    const struct wire_head *first = wire_next(packet->data, &offset);
    return first != NULL && first->type == WIRE_REQUEST;
}

// True: some requests are left in the frame.
static bool limit_requests(struct stage_port *stage, uint64_t now_ns, struct packet *packet,
                           struct account *account) {
    uint32_t refused = refuse_requests(stage, now_ns, packet, WIRE_BUSY, account);
    if (stage->pool.free_count < STAGE_RX_RESERVE)
        count_frames(stage, STAGE_PORT_COUNT_RX_SHED_CLIENT, refused);
    return has_requests(packet);
}

// Removes the frame's first message, which is WIRE_PACED. True: no quota applies to the frame.
static bool take_pacing(struct stage_port *stage, struct packet *packet,
                        const struct account *account) {
    struct wire_frame *frame = (struct wire_frame *)packet->data;
    struct wire_paced *paced = (struct wire_paced *)(frame + 1);
    uint64_t secret = paced->secret;
    *paced = (struct wire_paced){{WIRE_PADDING, sizeof *paced}};
    return account != NULL && frame->source == 0 &&
           gate_is_paced(stage->gate, &packet->sender, secret);
}

// Whether the frame only repeats a watch's question whose answer waits here. A second answer would
// make the others wait longer, so that their clients would repeat their questions too.
static bool awaits_held_answer(const struct stage_port *stage, const struct packet *packet) {
    uint32_t offset = 0;
    const struct wire_request *asked = (const void *)wire_next(packet->data, &offset);
    if (asked == NULL || asked->head.type != WIRE_REQUEST ||
        (asked->op != WIRE_OP_WATCH && asked->op != WIRE_OP_FEED) ||
        wire_next(packet->data, &offset) != NULL)
        return false;
    for (uint32_t i = 0; i < stage->held.count; i++) {
        const struct packet *held =
            stage->held.packets[(stage->held.first + i) % STAGE_HELD_PACKETS];
        const struct wire_reply *reply = (const void *)(held->data + sizeof(struct wire_frame));
        if (held->endpoint == packet->endpoint && reply->head.type == WIRE_REPLY &&
            reply->op == asked->op && reply->sequence == asked->sequence)
            return true;
    }
    return false;
}

// True: the packet goes to consensus. False: it stays in this stage.
static bool admit_frame(struct stage_port *stage, uint64_t now_ns, struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    const struct wire_head *first = (const struct wire_head *)(frame + 1);
    struct account *account = NULL;
    uint64_t from = packet->endpoint; // the gate replaces it by the channel
    if (packet->length == 0) {
        count_frames(stage, STAGE_PORT_COUNT_KNOCKS, 1);
        return false;
    }
    if (stage->gate == NULL ? !check_frame(stage, now_ns, packet, false)
                            : !pass_gate(stage, now_ns, packet, &account))
        return false;
    endpoint_keep(from);
    if ((first->type == WIRE_PROBE || first->type == WIRE_HALF) &&
        !handle_path_frame(stage, now_ns, packet, first))
        return false;
    if (frame->flags & WIRE_FRAME_NARROW && frame->source == 0) packet->endpoint |= ENDPOINT_NARROW;
    count_frames(stage, STAGE_PORT_COUNT_FRAMES, 1);
    if (stage->held.count > 0 && frame->source == 0 && awaits_held_answer(stage, packet)) {
        count_frames(stage, STAGE_PORT_COUNT_RX_REPEATS, 1);
        return false;
    }
    bool is_paced = first->type == WIRE_PACED && take_pacing(stage, packet, account);
    if (stage->pool.free_count >= STAGE_RX_RESERVE &&
        (account == NULL || is_paced || !gate_limits(account)))
        return true;
    if (frame->source == 0 || (frame->flags & WIRE_FRAME_RELAY && has_requests(packet)))
        return limit_requests(stage, now_ns, packet, account);
    if (stage->pool.free_count > 0) return true;
    count_frames(stage, STAGE_PORT_COUNT_RX_SHED_PEER, 1);
    return false;
}

static uint32_t receive_frames(struct stage_port *stage, uint64_t now_ns) {
    struct packet_pool *pool = &stage->pool;
    void *packets[PACKET_BURST];
    uint32_t room = pool->free_count < PACKET_BURST ? pool->free_count : PACKET_BURST, admitted = 0;
    if (room == 0) return 0;
    uint32_t received = stage->port->ops->rx_burst(stage->port, now_ns, packet_peek(pool), room);
    if (received == 0) return 0;
    for (uint32_t i = 0; i < received; i++) packets[i] = packet_take(pool);
    for (uint32_t i = 0; i < received; i++) {
        if (admit_frame(stage, now_ns, packets[i]))
            packets[admitted++] = packets[i];
        else
            packet_give(pool, packets[i]);
    }
    if (admitted == 0) return received;
    note_time(stage, packets, admitted);
    ring_put(stage->to_consensus, packets, admitted);
    return received;
}

uint32_t stage_port_poll(struct stage_port *stage, uint64_t now_ns) {
    packet_reclaim(&stage->pool, stage->from_consensus_empty);
    uint32_t work = stage_port_send(stage, now_ns);
    if (stage->gate != NULL) work += gate_send_handshakes(stage->gate, now_ns);
    return work + receive_frames(stage, now_ns);
}

const char *stage_port_counter_name(uint32_t counter) {
    static const char *const names[] = {FRAME_COUNTER_ROWS(COUNTER_NAME)};
    if (counter < STAGE_PORT_COUNT_VERDICTS) return names[counter];
    return wire_verdict_name((enum wire_verdict)(counter - STAGE_PORT_COUNT_VERDICTS + 1));
}
