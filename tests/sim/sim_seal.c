// Security. Seven of eight runs are sealed. In most of them, the nodes have only certificates.
//
// Rules: a party opens only frames that a party with keys has sent, unchanged, and each at most once. A
// node opens another node's frame only if it was meant for it. A node sends nothing unsealed but refusals.
#include <stdlib.h>
#include <string.h>

#include "address.h"
#include "edge/edge.h"
#include "sim_security.h"
#include "wire.h"

const struct secrets sim_secrets = {1, {"the secret of the simulation"}};
static const struct identity client = {.issued_s = 1, .name_length = 6, .name = "client"};

static struct sim_seal *current; // for the functions that the linker puts in the gate's place

struct sim_seal *sim_seal_create(struct sim *sim) {
    static struct cipher *cipher;
    char error[256];
    if (cipher == NULL && (cipher = cipher_create(CIPHER_FASTEST, error)) == NULL)
        sim_broken(sim, "%s", error);
    current = aligned_alloc(_Alignof(struct sim_seal), sizeof *current);
    *current = (struct sim_seal){sim, .cipher = cipher, .identity = client, .mask = 4095,
                                 .sent = calloc(4096, sizeof(uint64_t))};
    if (sim->options.seed % 8 == 5)
        current->keying = sim->options.seed % 32 == 5 ? KEYING_SECRET : KEYING_MIXED;
    memcpy(current->random.seed, &sim->options.seed, sizeof sim->options.seed);
    if (current->keying == KEYING_CERTIFICATES) current->thief = sim_thief_create(current);
    sim_handshake_begin(current);
    return current;
}

void sim_seal_destroy(struct sim_seal *seal) {
    for (uint32_t i = 0; i < SIM_MACHINES_MAX; i++) sim_handshaker_destroy(seal->handshakers[i]);
    free(seal->thief);
    free(seal->sent);
    free(seal);
    current = NULL;
}

void sim_seal_configure(struct sim_machine *machine, struct node_options *options) {
    struct node_security *security = &options->security;
    *security = (struct node_security){sim_handshaker_create(machine, options),
                                       .administrator_count = 1, .administrators = {client}};
    cipher_draw(&machine->sim->seal->random, security->seed, sizeof security->seed);
}

void sim_seal_step(struct sim_seal *seal) {
    if (seal->thief != NULL) sim_thief_step(seal->thief);
}

void sim_seal_use_secret(struct sim_seal *seal) {
    seal->keying = KEYING_SECRET;
}

void sim_seal_name_clients(struct sim_seal *seal, const char *name) {
    seal->identity.name_length = (uint8_t)strlen(name);
    memcpy(seal->identity.name, name, seal->identity.name_length);
}

// ---------------------------------------------------------------- rules

uint64_t sim_seal_hash(const void *bytes, uint32_t length) {
    uint64_t tag = 0;
    if (length >= sizeof(struct sealed_frame))
        memcpy(&tag, (const uint8_t *)bytes + offsetof(struct sealed_frame, tag), sizeof tag);
    return (tag ^ (uint64_t)wire_crc32c(length, bytes, length) << 32) << 2 | 2;
}

// The same set also has what each node meant to tell which other one. The frame is not sealed.
static uint64_t hash_of_intent(const void *frame, uint16_t receiver) {
    const struct wire_frame *head = frame;
    uint64_t sum = wire_crc32c(head->length, head + 1, head->length - (uint32_t)sizeof *head);
    return (sum << 32 | (uint64_t)head->source << 16 | receiver) * 0x9e3779b97f4a7c15ull << 2 | 2;
}

static uint64_t *place_of(const struct sim_seal *seal, uint64_t hash) {
    uint32_t at = (uint32_t)(hash >> 34) & seal->mask;
    while (seal->sent[at] != 0 && seal->sent[at] >> 1 != hash >> 1) at = (at + 1) & seal->mask;
    return &seal->sent[at];
}

static void grow(struct sim_seal *seal) {
    uint64_t *old = seal->sent;
    uint32_t size = seal->mask + 1;
    seal->mask = 4 * size - 1;
    seal->sent = calloc(4 * (size_t)size, sizeof *old);
    for (uint32_t i = 0; i < size; i++)
        if (old[i] != 0) *place_of(seal, old[i]) = old[i];
    free(old);
}

static void check_refusals(struct sim *sim, const void *bytes, uint32_t length) {
    uint32_t offset = 0;
    if (wire_check(bytes, length) != WIRE_VALID)
        sim_broken(sim, "a node sends a malformed datagram");
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        const struct wire_reply *reply = (const struct wire_reply *)head;
        if (head->type != WIRE_REPLY || reply->status != WIRE_UNAUTHENTICATED)
            sim_broken(sim, "a node sends a message of type %u unsealed", head->type);
    }
}

void sim_seal_sent(struct sim_seal *seal, const void *bytes, uint32_t length) {
    enum sealed_kind kind = sealed_kind_of(bytes, length);
    if (kind == 0) check_refusals(seal->sim, bytes, length);
    if (kind != SEALED_INWARD && kind != SEALED_OUTWARD) return;
    if (++seal->count > seal->mask / 2) grow(seal);
    uint64_t hash = sim_seal_hash(bytes, length), *place = place_of(seal, hash);
    if (*place != 0) sim_broken(seal->sim, "the same sealed frame is sent twice");
    *place = hash;
}

void sim_seal_opened(struct sim_seal *seal, uint64_t hash) {
    uint64_t *place = place_of(seal, hash);
    if (*place == 0) sim_broken(seal->sim, "a frame is accepted that nobody with keys has sent");
    if (*place & 1) sim_broken(seal->sim, "a frame is accepted twice");
    *place |= 1;
    seal->sim->stats.opened++;
}

static void note_intent(struct sim_seal *seal, const struct packet *packet) {
    if (++seal->count > seal->mask / 2) grow(seal);
    uint64_t hash = hash_of_intent(packet->data, packet->to_node);
    *place_of(seal, hash) = hash;
}

static void check_intent(struct sim_seal *seal, uint16_t receiver, const struct packet *packet) {
    uint16_t source = ((const struct wire_frame *)packet->data)->source;
    if (source != 0 && *place_of(seal, hash_of_intent(packet->data, receiver)) == 0)
        sim_broken(seal->sim, "node %u opens a frame that node %u has meant for another", receiver,
                   source);
}

// ---------------------------------------------------------------- between a node and its gate

static const struct sim_machine *machine_of(const struct gate *gate) {
    const struct sim_machine *machine = current->sim->machines;
    while (machine->port != gate->port) machine++;
    return machine;
}

static void check_open(struct gate *gate, const struct sealed_open *open) {
    struct ticket ticket;
    if (ticket_open(&gate->acceptor.keys, current->cipher, &open->ticket, &ticket))
        sim_handshaker_check_ticket(machine_of(gate), &ticket);
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(gate_seal) __real_gate_seal, __wrap_gate_seal;
__typeof__(gate_receive) __real_gate_receive, __wrap_gate_receive;
__typeof__(gate_admits_plain) __real_gate_admits_plain, __wrap_gate_admits_plain;

bool __wrap_gate_seal(struct gate *gate, uint64_t now_ns, struct packet *packet) {
    if (packet->to_node != 0 || endpoint_is_channel(packet->endpoint))
        sim_check_sent(current->sim, gate->port->endpoint, gate_address_of(gate, packet->endpoint),
                       packet->data, packet->length);
    if (!sim_net_passes(current->sim->net, gate->port->endpoint, packet->endpoint, packet->data,
                        packet->length))
        return false;
    if (packet->to_node != 0) note_intent(current, packet);
    return __real_gate_seal(gate, now_ns, packet);
}

enum gate_verdict __wrap_gate_receive(struct gate *gate, uint64_t now_ns, struct packet *packet,
                                      struct account **account) {
    uint64_t hash = sim_seal_hash(packet->data, packet->length);
    uint64_t opens = gate->acceptor.counters[ACCEPTOR_COUNT_OPENS];
    enum gate_verdict verdict = __real_gate_receive(gate, now_ns, packet, account);
    if (gate->acceptor.counters[ACCEPTOR_COUNT_OPENS] != opens)
        check_open(gate, (const struct sealed_open *)packet->data);
    if (verdict != GATE_OPENED) return verdict;
    sim_seal_opened(current, hash);
    check_intent(current, gate->acceptor.options.node, packet);
    sim_handshaker_check_frame(machine_of(gate), ((const struct wire_frame *)packet->data)->source);
    return verdict;
}

bool __wrap_gate_admits_plain(struct gate *gate, uint64_t now_ns, const struct packet *packet) {
    if (__real_gate_admits_plain(gate, now_ns, packet))
        sim_broken(current->sim, "an unsealed frame is accepted");
    return false;
}
// NOLINTEND(bugprone-reserved-identifier)
