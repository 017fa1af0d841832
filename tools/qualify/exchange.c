// Shares one network port among the parts of `conclave qualify`: the hosts' coordination (the
// *meeting*), the network probes, and the temporary cluster's node and client. See exchange.h.
#include "exchange.h"

#include <string.h>

#include "clocks.h"

// The node knows the client by this address, with the place of its host in the meeting as the port.
// The address is reserved for benchmarks (RFC 2544), and appears on no wire.
#define CLIENT_ADDRESS 0xc6130001u
#define CLIENT_HERE    HOSTS_MAX
#define BURSTS_MAX     4u // in one poll, so that a flood cannot hold up the other stages

static uint32_t magic_of(const struct packet *packet) {
    return packet->length >= sizeof(uint32_t) ? *(const uint32_t *)packet->data : 0;
}

static void set_magic(struct packet *packet, uint32_t magic) {
    memcpy(packet->data, &magic, sizeof magic);
}

static struct packet *fill(struct packet *packet, uint64_t endpoint, const void *data,
                           uint32_t bytes) {
    packet->endpoint = endpoint;
    packet->length = (uint16_t)bytes;
    memcpy(packet->data, data, bytes);
    return packet;
}

// The place of a host among the peers, from 1. 0: it is none of them. Their endpoints never change.
static uint16_t place_of(const struct exchange *exchange, uint64_t endpoint) {
    for (uint32_t i = 0; i < exchange->meeting.peer_count; i++)
        if (exchange->meeting.peers[i].endpoint == endpoint) return (uint16_t)(i + 1);
    return 0;
}

// ---------------------------------------------------------------- sending

static uint32_t transmit(struct exchange *exchange, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    struct port *port = exchange->groups[0];
    return count > 0 ? port->ops->tx_burst(port, now_ns, packets, count) : 0;
}

static void send_single(struct exchange *exchange, uint16_t place) {
    struct packet *packet = &exchange->single;
    packet->to_node = exchange->meeting.peers[place - 1].node;
    (void)transmit(exchange, node_clock_ns(), &packet, 1);
}

static void send_message(void *context, uint64_t endpoint, const void *data, uint32_t bytes) {
    struct exchange *exchange = context;
    (void)fill(&exchange->single, endpoint, data, bytes);
    send_single(exchange, place_of(exchange, endpoint));
}

void exchange_tick(struct exchange *exchange, uint64_t now_ns) {
    exchange->tick_ns = now_ns + MEETING_TICK_NS;
    pthread_mutex_lock(&exchange->lock);
    meeting_tick(&exchange->meeting, now_ns, send_message, exchange);
    pthread_mutex_unlock(&exchange->lock);
}

void exchange_send_request(void *context, uint64_t endpoint, const void *data, uint32_t bytes) {
    struct exchange *exchange = context;
    uint16_t place = place_of(exchange, endpoint);
    if (place != 0) {
        set_magic(fill(&exchange->single, endpoint, data, bytes), MESSAGE_MAGIC_REQUEST);
        send_single(exchange, place);
    } else if (endpoint == exchange->own_endpoint && exchange->loop_count < PACKET_BURST) {
        (void)fill(&exchange->loop[exchange->loop_count++],
                   wire_endpoint_encode(CLIENT_ADDRESS, CLIENT_HERE), data, bytes);
    } else {
        COUNTER_ADD(exchange->ignored, 1);
    }
}

static bool send_reply(struct exchange *exchange, const struct packet *reply) {
    uint16_t place = (uint16_t)reply->endpoint;
    if (place == CLIENT_HERE)
        return exchange->locker != NULL &&
               locker_deliver(exchange->locker, exchange->own_endpoint, reply->data, reply->length);
    if (place == 0 || place > exchange->meeting.peer_count) return false;
    uint64_t endpoint = exchange->meeting.peers[place - 1].endpoint;
    set_magic(fill(&exchange->single, endpoint, reply->data, reply->length), MESSAGE_MAGIC_REPLY);
    send_single(exchange, place);
    return true;
}

// The node reaches only the other hosts, whatever it is told.
static uint32_t send_for_node(struct port *port, uint64_t now_ns, struct packet *const *packets,
                              uint32_t count) {
    struct exchange *exchange = (struct exchange *)port;
    struct packet *frames[PACKET_BURST];
    uint32_t sent = 0, kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (place_of(exchange, packets[i]->endpoint) != 0)
            frames[kept++] = packets[i];
        else if (packets[i]->endpoint >> 16 == CLIENT_ADDRESS && send_reply(exchange, packets[i]))
            sent++;
        else
            COUNTER_ADD(exchange->ignored, 1);
        if (kept < PACKET_BURST && i + 1 < count) continue;
        sent += transmit(exchange, now_ns, frames, kept);
        kept = 0;
    }
    return sent;
}

static void send_probes(struct exchange *exchange) {
    struct packet *packets[PROBES_BURST];
    uint64_t now_ns = node_clock_ns();
    uint32_t count = probes_next(&exchange->probes, now_ns, exchange->burst);
    for (uint32_t i = 0; i < count; i++) packets[i] = &exchange->burst[i];
    exchange->handled += transmit(exchange, now_ns, packets, count);
}

// ---------------------------------------------------------------- receiving

enum fate { IGNORED, TAKEN, FOR_NODE, TO_ANSWER };

static enum fate handle_qualify_message(struct exchange *exchange, struct packet *packet) {
    const struct message_head *head = (const struct message_head *)packet->data;
    enum message_verdict verdict = message_check(packet->data, packet->length);
    uint64_t now_ns = node_clock_ns();
    if (verdict == MESSAGE_GARBAGE) return IGNORED;
    if (verdict == MESSAGE_VALID && (head->type == MESSAGE_PROBE || head->type == MESSAGE_ANSWER)) {
        enum probes_reaction reaction = probes_receive(&exchange->probes, now_ns, packet);
        return reaction == PROBES_ANSWER ? TO_ANSWER : reaction == PROBES_COUNTED ? TAKEN : IGNORED;
    }
    pthread_mutex_lock(&exchange->lock);
    bool taken = meeting_receive(&exchange->meeting, now_ns, packet->endpoint, head);
    pthread_mutex_unlock(&exchange->lock);
    return taken ? TAKEN : IGNORED;
}

// Only the other hosts reach the node. So no real client can find it, or get a lock from it.
static enum fate dispatch_packet(struct exchange *exchange, struct packet *packet) {
    uint32_t magic = magic_of(packet);
    uint16_t place = place_of(exchange, packet->endpoint);
    if (magic == MESSAGE_MAGIC) return handle_qualify_message(exchange, packet);
    if (place == 0) return IGNORED;
    if (magic == WIRE_MAGIC && exchange->has_node) return FOR_NODE;
    if (magic == WIRE_MAGIC) {
        pthread_mutex_lock(&exchange->lock);
        meeting_note_node(&exchange->meeting, packet->endpoint);
        pthread_mutex_unlock(&exchange->lock);
        return TAKEN;
    }
    set_magic(packet, WIRE_MAGIC);
    if (magic == MESSAGE_MAGIC_REQUEST && exchange->has_node) {
        packet->endpoint = wire_endpoint_encode(CLIENT_ADDRESS, place);
        return FOR_NODE;
    }
    return magic == MESSAGE_MAGIC_REPLY && exchange->locker != NULL &&
                   locker_deliver(exchange->locker, packet->endpoint, packet->data, packet->length)
               ? TAKEN
               : IGNORED;
}

// Returns how many frames for the node are now at the beginning of `packets`.
static uint32_t dispatch_burst(struct exchange *exchange, uint64_t now_ns,
                               struct packet *const *packets, uint32_t count) {
    struct packet *answers[PACKET_BURST];
    enum fate fates[PACKET_BURST];
    uint32_t kept = 0, answered = 0;
    for (uint32_t i = 0; i < count; i++) {
        fates[i] = dispatch_packet(exchange, packets[i]);
        if (fates[i] == TO_ANSWER) answers[answered++] = packets[i];
        if (fates[i] == IGNORED) COUNTER_ADD(exchange->ignored, 1);
    }
    if (answered > 0) (void)transmit(exchange, now_ns, answers, answered);
    for (uint32_t i = 0; i < count; i++) {
        if (fates[i] != FOR_NODE) continue;
        if (kept != i)
            (void)fill(packets[kept], packets[i]->endpoint, packets[i]->data, packets[i]->length);
        kept++;
    }
    exchange->handled += count - kept;
    return kept;
}

static uint32_t receive_loopback(struct exchange *exchange, struct packet *const *packets,
                                 uint32_t room) {
    uint32_t count = min_u32(exchange->loop_count, room);
    for (uint32_t i = 0; i < count; i++) {
        const struct packet *packet = &exchange->loop[i];
        (void)fill(packets[i], packet->endpoint, packet->data, packet->length);
    }
    exchange->loop_count -= count;
    memmove(exchange->loop, exchange->loop + count, exchange->loop_count * sizeof *exchange->loop);
    return count;
}

void exchange_discard(struct exchange *exchange, uint32_t group, uint64_t now_ns) {
    struct port *port = exchange->groups[group];
    struct packet *packets[PACKET_BURST];
    for (uint32_t i = 0; i < PACKET_BURST; i++) packets[i] = &exchange->spare[i];
    (void)port->ops->rx_burst(port, now_ns, packets, PACKET_BURST);
}

static uint32_t receive_for_node(struct port *port, uint64_t now_ns, struct packet *const *packets,
                                 uint32_t count) {
    struct exchange *exchange = (struct exchange *)port;
    struct port *real = exchange->groups[0];
    uint32_t room = min_u32(count, PACKET_BURST), filled = 0;
    // A socket gets only its own datagrams.
    for (uint32_t i = 1; i < exchange->group_count && real->link_count > 0; i++)
        exchange_discard(exchange, i, now_ns);
    for (uint32_t i = 0; i < BURSTS_MAX && filled < room; i++) {
        uint32_t asked = room - filled;
        uint32_t received = real->ops->rx_burst(real, now_ns, packets + filled, asked);
        filled += dispatch_burst(exchange, now_ns, packets + filled, received);
        if (received < asked) break;
    }
    if (now_ns >= exchange->tick_ns) exchange_tick(exchange, now_ns);
    if (now_ns < exchange->probes_until_ns) send_probes(exchange);
    if (exchange->locker != NULL) locker_poll(exchange->locker, now_ns);
    return filled + receive_loopback(exchange, packets + filled, room - filled);
}

uint32_t exchange_poll(void *context, uint64_t now_ns) {
    struct exchange *exchange = context;
    struct packet *packets[PACKET_BURST];
    for (uint32_t i = 0; i < PACKET_BURST; i++) packets[i] = &exchange->spare[i];
    exchange->handled = 0;
    (void)receive_for_node(&exchange->port, now_ns, packets, PACKET_BURST);
    return exchange->handled;
}

static int descriptor(struct port *port) { // to sleep on: that of the real port
    struct port *real = ((struct exchange *)port)->groups[0];
    return real->ops->wait_fd(real);
}

static void stay_open(struct port *port) {} // the real ports outlive the temporary node

void exchange_begin(struct exchange *exchange) {
    static const struct port_ops ops = {.rx_burst = receive_for_node,
                                        .tx_burst = send_for_node,
                                        .wait_fd = descriptor,
                                        .close = stay_open};
    exchange->port.ops = &ops;
    exchange->port.endpoint = exchange->groups[0]->endpoint;
    pthread_mutex_init(&exchange->lock, NULL);
}
