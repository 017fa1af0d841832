// Frames of clients that can't reach the leader.
// Followers don't probe their paths, so relayed frames always count as narrow between nodes.
#include "comms_internal.h"
#include "rings/rings.h"

static void address_to(struct packet *packet, struct route route, uint64_t counter) {
    struct wire_frame *frame = (struct wire_frame *)packet->data;
    frame->flags = WIRE_FRAME_RELAY;
    frame->target = route.node;
    frame->counter = counter;
    packet->endpoint = route.endpoint | (route.node != 0 ? ENDPOINT_NARROW : 0);
    packet->to_node = route.node;
}

static void pass_on(struct comms *comms, const struct packet *from, struct route route,
                    uint64_t counter) {
    struct packet *packet = outbox_take(&comms->outbox, false);
    if (packet == NULL) {
        core_count(comms->core, CONSENSUS_COUNT_DROP_TX_FULL, 1);
        return;
    }
    struct wire_frame *frame = memcpy(packet->data, from->data, from->length);
    frame->source = comms->core->options.id;
    address_to(packet, route, counter);
    packet->length =
        (uint16_t)wire_finish(&(struct wire_writer){packet->data, WIRE_FRAME_MAX, from->length});
    void *out = packet;
    ring_put(comms->links.to_port, &out, 1);
    core_count(comms->core, CONSENSUS_COUNT_RELAYED, 1);
}

bool comms_can_relay(const struct comms *comms) {
    return comms_route_to(comms, replica_leader(&comms->core->replica)).endpoint != 0;
}

void comms_relay_to_leader(struct comms *comms, const struct packet *packet) {
    pass_on(comms, packet, comms_route_to(comms, replica_leader(&comms->core->replica)),
            packet->endpoint);
}

void comms_relay_to_client(struct comms *comms, const struct packet *packet) {
    uint64_t client = ((const struct wire_frame *)packet->data)->counter & ~ENDPOINT_RELAY;
    pass_on(comms, packet, (struct route){client}, 0);
}

uint64_t comms_relayed_client(const struct comms *comms, const struct peer *follower,
                              const struct packet *packet) {
    uint64_t client = ((const struct wire_frame *)packet->data)->counter & ~ENDPOINT_RELAY;
    return client | (uint64_t)(follower - comms->peers.list + 1) << ENDPOINT_RELAY_SHIFT;
}

void comms_relay_reply(const struct comms *comms, struct packet *packet) {
    uint64_t number = (packet->endpoint & ENDPOINT_RELAY) >> ENDPOINT_RELAY_SHIFT;
    address_to(packet, peer_route(&comms->peers.list[number - 1]),
               packet->endpoint & ~ENDPOINT_RELAY);
}
