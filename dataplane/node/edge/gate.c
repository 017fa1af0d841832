// The *gate* of a node with [security]: it decrypts (opens) the frames that arrive, encrypts
// (seals) those that leave, and limits the rate of each client's requests. See gate.h.
#include "gate.h"

#include "address.h"
#include "gateway_identity.h"
#include "operations.h"

#define BURST_NS             (SECOND_NS / 10) // an identity may use its rate this far ahead
#define CHANNELS_PER_SESSION 4u

// What an identity can always send, apart from its quota. Each kind has a budget of its own, so that
// nothing else takes the place of a renewal, or of the session that it needs. Without barriers and
// its feed, a gateway would take its own quota for the loss of the cluster. It needs a user's rights
// before it renews a lease for that user, and only they tell it of the user's quota.
enum budget {
    BUDGET_QUOTA,
    BUDGET_RENEWALS,
    BUDGET_RELEASES,
    BUDGET_SESSIONS,
    BUDGET_BARRIERS,
    BUDGET_FEEDS,
    BUDGET_RIGHTS,
    BUDGETS
};
static const uint32_t budget_per_second[BUDGETS] = {
    [BUDGET_RENEWALS] = 10000, [BUDGET_RELEASES] = 10000, [BUDGET_SESSIONS] = 100,
    [BUDGET_BARRIERS] = 100,   [BUDGET_FEEDS] = 100,      [BUDGET_RIGHTS] = 100};
static_assert(sizeof((struct account){0}.busy_until_ns) == BUDGETS * sizeof(uint64_t),
              "an account has a time for each");

static_assert(ENDPOINT_CHANNEL == 1ull << ACCEPTOR_ID_BITS,
              "an endpoint has room for a channel's id");
static_assert(sizeof((struct packet_sender){0}.name) == WIRE_IDENTITY_MAX,
              "and a packet for a name");

static void count(struct gate *gate, enum gate_counter counter) {
    COUNTER_ADD(gate->counters[counter], 1);
}

static void send_control(void *context, uint64_t to, const void *bytes, uint32_t length) {
    struct gate *gate = context;
    struct packet *packet = &gate->control;
    packet->endpoint = to;
    packet->length = (uint16_t)length;
    memcpy(packet->data, bytes, length);
    packet->to_node = dialer_node_at(&gate->dialer, to);
    if (gate->hold == NULL || packet->to_node != 0 ||
        !gate->hold(gate->hold_context, gate->now_ns, packet))
        gate->port->ops->tx_burst(gate->port, gate->now_ns, &packet, 1);
}

static void queue_step(struct gate *gate, const struct handshake_step *step, bool of_node) {
    if (!handshake_queue_put(gate->handshakes, step, of_node))
        count(gate, GATE_COUNT_DROP_HANDSHAKE);
}

static void want_ticket(void *gate, struct dialer_peer peer) {
    queue_step(gate, &(struct handshake_step){.address = peer.address, .node = peer.node}, true);
}

// ---------------------------------------------------------------- opening

static uint32_t channels_for(uint32_t sessions) {
    uint32_t channels = CHANNELS_PER_SESSION * sessions, most = (1u << ACCEPTOR_SLOT_BITS) - 1;
    return channels < 256 ? 256 : channels < most ? channels : most;
}

static void begin_dialer(struct gate *gate) {
    struct acceptor *acceptor = &gate->acceptor;
    struct dialer *dialer = &gate->dialer;
    dialer->cipher = acceptor->options.cipher;
    dialer->send = send_control;
    dialer->want_ticket = want_ticket;
    dialer->context = gate;
    dialer->incarnation = acceptor->options.incarnation;
    dialer->accepts_open = gate->accepts_open;
    cipher_draw(&acceptor->random, dialer->random.seed, sizeof dialer->random.seed);
}

struct gate *gate_open(const struct node_options *options, struct node_memory *memory,
                       char error[256]) {
    const struct node_security *security = &options->security;
    struct acceptor_options accepting = {.cluster = options->cluster,
                                         .group = options->group,
                                         .node = options->id,
                                         .channels = channels_for(options->limits.sessions),
                                         .send = send_control};
    struct gate *gate = node_memory_reserve(
        memory, sizeof *gate + acceptor_bytes(accepting.channels), false, error);
    if (gate == NULL || (accepting.cipher = cipher_create(security->cipher, error)) == NULL)
        return NULL;
    gate->channels = accepting.channels;
    gate->port = options->port;
    gate->security = security;
    gate->counters[GATE_COUNT_OPEN] = gate->accepts_open = security->accepts_open;
    gate->handshakes = security->handshakes;
    accepting.context = gate;
    cipher_derive(security->seed, "acceptor", "", 0, accepting.seed, sizeof accepting.seed);
    cipher_derive(security->seed, "incarnation", "", 0, &accepting.incarnation,
                  sizeof accepting.incarnation);
    acceptor_begin(&gate->acceptor, gate + 1, &accepting);
    explicit_bzero(&accepting, sizeof accepting);
    begin_dialer(gate);
    return gate;
}

// Old memory stays until the node closes. So each step at least doubles it, and there are few.
bool gate_grow(struct gate *gate, uint32_t sessions, struct node_memory *memory, char error[256]) {
    if (channels_for(sessions) <= gate->channels) return true;
    gate->channels = channels_for(max_u32(sessions, 2 * gate->channels / CHANNELS_PER_SESSION));
    struct gate_room *room =
        node_memory_reserve(memory, sizeof *room + acceptor_bytes(gate->channels), false, error);
    if (room == NULL) return false;
    room->channels = gate->channels;
    gate->larger = room;
    return true;
}

static void take_larger_room(struct gate *gate) {
    struct gate_room *room = gate->larger != NULL ? atomic_exchange(&gate->larger, NULL) : NULL;
    if (room != NULL) acceptor_move(&gate->acceptor, room + 1, room->channels);
}

void gate_close(struct gate *gate) {
    if (gate == NULL) return;
    cipher_destroy(gate->dialer.cipher);
    explicit_bzero(&gate->acceptor.keys, sizeof gate->acceptor.keys);
}

// ---------------------------------------------------------------- handshakes

// Only other nodes answer this node's own handshakes.
static void queue_handshake(struct gate *gate, const struct packet *packet, bool is_answer) {
    bool of_node = dialer_node_at(&gate->dialer, packet->endpoint) != 0;
    if (is_answer && !of_node) {
        count(gate, GATE_COUNT_DROP_KIND);
        return;
    }
    struct handshake_step step = {packet->endpoint, endpoint_network(packet->endpoint),
                                  .length = packet->length};
    memcpy(&step.datagram, packet->data, packet->length);
    queue_step(gate, &step, of_node);
}

uint32_t gate_send_handshakes(struct gate *gate, uint64_t now_ns) {
    if (!handshake_queue_has_output(gate->handshakes)) return 0;
    struct handshake_step step;
    uint32_t work = 1;
    gate->now_ns = now_ns;
    for (; work <= PACKET_BURST &&
           handshake_queue_take_output(gate->handshakes, &gate->acceptor.keys, &step);
         work++) {
        if (step.node == 0)
            send_control(gate, step.address, &step.datagram, step.length);
        else
            dialer_set_link_ticket(&gate->dialer, now_ns,
                                   (struct dialer_peer){step.address, step.node},
                                   &step.held_ticket);
    }
    explicit_bzero(&step.held_ticket, sizeof step.held_ticket);
    return work;
}

// ---------------------------------------------------------------- receiving

static void note_refusal(struct gate *gate, enum node_refusal refusal, uint64_t from) {
    atomic_store_explicit(&gate->refused[refusal], from, memory_order_relaxed);
}

static void note_refused_ticket(struct gate *gate, uint64_t from) {
    if (gate->acceptor.expired.name_length == 0) {
        note_refusal(gate, NODE_REFUSED_TICKET, from);
    } else if (gate->handshakes->expired_address == 0) {
        gate->handshakes->expired = gate->acceptor.expired;
        gate->handshakes->expired_address = from;
    }
}

static enum gate_verdict open_frame(struct gate *gate, uint64_t now_ns, struct packet *packet,
                                    struct account **account) {
    const struct accepted *one =
        acceptor_on_frame(&gate->acceptor, now_ns, packet->endpoint, packet->data, packet->length);
    if (one == NULL) return GATE_DONE;
    if (one->channel.source != 0) {
        dialer_note_node(&gate->dialer, (struct dialer_peer){packet->endpoint, one->channel.source},
                         one->incarnation);
        return GATE_OPENED;
    }
    packet->endpoint =
        ENDPOINT_CHANNEL | one->id | (endpoint_is_narrow(packet->endpoint) ? ENDPOINT_NARROW : 0);
    packet->sender.issued_s = one->identity.issued_s;
    packet->sender.fingerprint = one->fingerprint;
    packet->sender.gateway_issued_s = one->origin.gateway.issued_s;
    packet->sender.gateway_fingerprint = one->origin.gateway.fingerprint;
    packet->sender.gateway_mark = one->origin.gateway.mark;
    packet->sender.pacers = NULL;
    packet->sender.per_second = &one->account->per_second;
    packet->sender.name_length = one->identity.name_length;
    memcpy(packet->sender.name, one->identity.name, one->identity.name_length);
    *account = one->account;
    return GATE_OPENED;
}

enum gate_verdict gate_receive(struct gate *gate, uint64_t now_ns, struct packet *packet,
                               struct account **account) {
    const void *data = packet->data;
    uint64_t from = packet->endpoint;
    gate->now_ns = now_ns;
    switch ((int)sealed_kind_of(data, packet->length)) {
    case 0:
        return GATE_PLAIN;
    case SEALED_INWARD:
    case SEALED_CLOSE:
        return open_frame(gate, now_ns, packet, account);
    case SEALED_OPEN:
        take_larger_room(gate);
        if (!acceptor_on_open(&gate->acceptor, now_ns, from, data)) note_refused_ticket(gate, from);
        break;
    case SEALED_ACCEPT:
    case SEALED_RESET:
    case SEALED_REFUSE:
        (void)dialer_receive(&gate->dialer, now_ns, from, packet->data, packet->length);
        break;
    case SEALED_KNOCK:
        acceptor_on_knock(&gate->acceptor, now_ns, from, data);
        break;
    case SEALED_TLS_ASK:
        if (acceptor_admits_handshake(&gate->acceptor, now_ns, from, data))
            queue_handshake(gate, packet, false);
        break;
    case SEALED_COOKIE:
    case SEALED_TLS_ANSWER:
        queue_handshake(gate, packet, true);
        break;
    default:
        count(gate, GATE_COUNT_DROP_KIND);
    }
    return GATE_DONE;
}

bool gate_admits_plain(struct gate *gate, uint64_t now_ns, const struct packet *packet) {
    uint16_t node = ((const struct wire_frame *)packet->data)->source;
    count(gate, gate->accepts_open ? GATE_COUNT_UNSEALED : GATE_COUNT_DROP_UNSEALED);
    if (!gate->accepts_open)
        note_refusal(gate, node != 0 ? NODE_REFUSED_NODE : NODE_REFUSED_CLIENT, packet->endpoint);
    else if (node != 0)
        dialer_note_plain(&gate->dialer, now_ns, (struct dialer_peer){packet->endpoint, node});
    return gate->accepts_open;
}

bool gate_is_paced(struct gate *gate, struct packet_sender *sender, uint64_t secret) {
    struct identity identity = {.name_length = sender->name_length};
    memcpy(identity.name, sender->name, sender->name_length);
    if (!gateway_identity_is(gate->security->gateways, gate->security->gateway_count, &identity))
        return pacers_know(&gate->pacers, gate->now_ns, secret);
    sender->pacers = &gate->pacers;
    sender->pacing_secret = secret;
    return false;
}

// Each request makes the identity busy for its share of a second.
static bool take_turn(uint64_t *busy_until_ns, uint64_t now_ns, uint32_t per_second) {
    if (*busy_until_ns > now_ns + BURST_NS) return false;
    *busy_until_ns = (*busy_until_ns > now_ns ? *busy_until_ns : now_ns) + SECOND_NS / per_second;
    return true;
}

static enum budget budget_of(const struct wire_request *request) {
    if (request->op == WIRE_OP_SESSION_OPEN && !(request->sequence & WIRE_SESSION_OPTIONAL))
        return BUDGET_SESSIONS;
    if (request->op == WIRE_OP_BARRIER) return BUDGET_BARRIERS;
    if (request->op == WIRE_OP_FEED) return BUDGET_FEEDS;
    if (request->op == WIRE_OP_RIGHTS) return BUDGET_RIGHTS;
    if (!wire_op_is_vital(request->op)) return BUDGET_QUOTA;
    return wire_operation(request->op)->urgency == WIRE_RENEWAL ? BUDGET_RENEWALS : BUDGET_RELEASES;
}

bool gate_allows_request(struct gate *gate, struct account *account, uint64_t now_ns,
                         const struct wire_request *request, bool scarce) {
    uint32_t per_second = atomic_load_explicit(&account->per_second, memory_order_relaxed);
    uint64_t *busy_until_ns = account->busy_until_ns;
    enum budget budget = budget_of(request);
    if (budget != BUDGET_QUOTA &&
        take_turn(&busy_until_ns[budget], now_ns, budget_per_second[budget]))
        return true;
    if (!scarce && (per_second == 0 || take_turn(&busy_until_ns[BUDGET_QUOTA], now_ns, per_second)))
        return true;
    if (!scarce) count(gate, GATE_COUNT_OVER_RATE);
    return false;
}

// ---------------------------------------------------------------- sending

bool gate_seal(struct gate *gate, uint64_t now_ns, struct packet *packet) {
    gate->now_ns = now_ns;
    if (endpoint_is_channel(packet->endpoint)) {
        packet->endpoint = acceptor_seal(&gate->acceptor, packet->endpoint & (ENDPOINT_CHANNEL - 1),
                                         packet->data, packet->length);
        return packet->endpoint != 0;
    }
    if (packet->to_node == 0) return gate->accepts_open;
    struct dialer_peer to = {packet->endpoint, packet->to_node};
    return dialer_seal(&gate->dialer, now_ns, to, packet->data, packet->length, packet->data) !=
           DIALER_TAKEN;
}

// ---------------------------------------------------------------- for other threads

uint64_t gate_address_of(const struct gate *gate, uint64_t endpoint) {
    if (gate == NULL || !endpoint_is_channel(endpoint)) return endpoint & ~ENDPOINT_NARROW;
    return acceptor_address_of(&gate->acceptor, endpoint & (ENDPOINT_CHANNEL - 1));
}

const char *gate_counter_name(uint32_t counter) {
    static const char *const names[GATE_OWN_COUNTERS] = {GATE_COUNTER_ROWS(COUNTER_NAME)};
    if (counter < GATE_OWN_COUNTERS) return names[counter];
    counter -= GATE_OWN_COUNTERS;
    if (counter < ACCEPTOR_COUNTERS) return acceptor_counter_name(counter);
    counter -= ACCEPTOR_COUNTERS;
    return counter < DIALER_COUNTERS ? dialer_counter_name(counter)
                                     : handshaker_counter_name(counter - DIALER_COUNTERS);
}

uint64_t gate_counter(const void *owner, uint32_t counter) {
    const struct gate *gate = owner;
    if (gate == NULL) return counter == GATE_COUNT_OPEN;
    if (counter < GATE_OWN_COUNTERS) return gate->counters[counter];
    counter -= GATE_OWN_COUNTERS;
    if (counter < ACCEPTOR_COUNTERS) return gate->acceptor.counters[counter];
    counter -= ACCEPTOR_COUNTERS;
    return counter < DIALER_COUNTERS ? gate->dialer.counters[counter]
                                     : gate->handshakes->counters[counter - DIALER_COUNTERS];
}

void gate_set_wall_clock(struct gate *gate, uint64_t wall_s) {
    atomic_store_explicit(&gate->acceptor.wall_s, wall_s, memory_order_relaxed);
}

uint64_t gate_take_refused(struct gate *gate, enum node_refusal refusal) {
    return atomic_exchange(&gate->refused[refusal], 0);
}

const char *gate_cipher(const struct gate *gate) {
    return cipher_name(gate->dialer.cipher);
}
