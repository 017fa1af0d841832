// Sets up the consensus stage's messaging, and takes the packets of each round. See comms.h.
#include <stdio.h>

#include "comms_internal.h"
#include "edge/edge.h"
#include "rings/rings.h"

struct comms *comms_open(struct core *core, const struct machine *machine,
                         const struct comms_links *links, char error[256]) {
    struct comms *comms = core_take(core, sizeof *comms, error);
    if (comms == NULL) return NULL;
    *comms = (struct comms){.core = core, .machine = machine, .links = *links};
    if (packet_pool_create(&comms->outbox.packets, OUTBOX_PACKETS)) return comms;
    comms_close(comms);
    snprintf(error, 256, "not enough memory for the packets that this node sends");
    return NULL;
}

void comms_close(struct comms *comms) {
    if (comms != NULL) packet_pool_destroy(&comms->outbox.packets);
}

void comms_begin_round(struct comms *comms) {
    packet_reclaim(&comms->outbox.packets, comms->links.from_port_empty);
}

bool comms_has_packets(const struct comms *comms) {
    return !ring_is_empty(comms->links.from_port);
}

struct packet *comms_next_packet(struct comms *comms) {
    void *packet;
    if (comms->packet_count == PACKET_BURST || ring_take(comms->links.from_port, &packet, 1) == 0)
        return NULL;
    return comms->packets[comms->packet_count++] = packet;
}

const struct packet *comms_current_packet(const struct comms *comms) {
    return comms->packets[comms->packet_count - 1];
}

void comms_share_thread(struct comms *comms, void (*send)(void *context), void *context) {
    comms->send = send;
    comms->context = context;
}

void comms_send_now(struct comms *comms) {
    if (comms->outbox.open == 0) return;
    comms_flush(comms);
    if (comms->send != NULL) comms->send(comms->context);
}

void comms_end_round(struct comms *comms) {
    comms_flush(comms);
    if (comms->packet_count == 0) return;
    ring_put(comms->links.to_port_empty, (void *const *)comms->packets, comms->packet_count);
    comms->packet_count = 0;
}

void comms_tell_gate_who_leads(const struct comms *comms) {
    const struct peer *leader = peers_find(&comms->peers, replica_leader(&comms->core->replica));
    gate_name_leader(comms->links.gate, leader != NULL ? leader->endpoint : 0);
}

uint64_t comms_client_address(const struct comms *comms, uint64_t endpoint) {
    uint64_t relay = (endpoint & ENDPOINT_RELAY) >> ENDPOINT_RELAY_SHIFT;
    return relay != 0 ? comms->peers.list[relay - 1].endpoint
                      : gate_address_of(comms->links.gate, endpoint);
}

const char *comms_check(const struct comms *comms) {
    const struct peers *peers = &comms->peers;
    const struct wire_members *table = replica_members(&comms->core->replica);
    if (comms->outbox.open != 0 || comms->packet_count != 0) return "a round has kept a frame";
    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->list[i];
        if (peer->id == comms->core->options.id) return "the node is its own peer";
        if (peers_find(peers, peer->id) != peer) return "two peers have the same id";
        if (peer->heard_ns > comms->core->now_ns) return "a peer was heard in the future";
    }
    for (uint32_t i = 0; i < table->count; i++) {
        uint16_t id = table->list[i].id;
        if (id != comms->core->options.id && peers_find(peers, id) == NULL)
            return "a member is not a peer";
    }
    return NULL;
}
