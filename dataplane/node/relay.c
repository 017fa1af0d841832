// See relay.h. Followers don't probe their paths, so relayed frames always count as narrow between nodes.
#include <string.h>

#include "stage_consensus.h"

static void address_to(struct packet *packet, struct consensus_route route, uint64_t counter) {
    struct wire_frame *frame = (struct wire_frame *)packet->data;
    frame->flags = WIRE_FRAME_RELAY;
    frame->target = route.named ? route.node : 0;
    frame->counter = counter;
    packet->endpoint = route.endpoint | (route.node != 0 ? ENDPOINT_NARROW : 0);
    packet->to_node = route.node;
}

static void pass_on(struct stage_consensus *stage, const struct packet *from,
                    struct consensus_route route, uint64_t counter) {
    struct packet *packet = packet_take(&stage->outbox.packets);
    if (packet == NULL) {
        core_count(&stage->core, CONSENSUS_COUNT_DROP_TX_FULL, 1);
        return;
    }
    struct wire_frame *frame = memcpy(packet->data, from->data, from->length);
    frame->source = stage->core.options.id;
    address_to(packet, route, counter);
    packet->length =
        (uint16_t)wire_finish(&(struct wire_writer){packet->data, WIRE_FRAME_MAX, from->length});
    void *out = packet;
    ring_put(stage->links.to_port, &out, 1);
    core_count(&stage->core, CONSENSUS_COUNT_RELAYED, 1);
}

bool consensus_relay_to_leader(struct stage_consensus *stage, struct packet *packet) {
    const struct consensus_peer *leader = peers_find(&stage->peers, raft_leader(stage->raft));
    if (leader == NULL || leader->endpoint == 0 || !consensus_stamp_frame(stage, packet))
        return false;
    pass_on(stage, packet, peer_route(leader), packet->endpoint);
    return true;
}

void consensus_relay_to_client(struct stage_consensus *stage, const struct packet *packet) {
    uint64_t client = ((const struct wire_frame *)packet->data)->counter & ~ENDPOINT_RELAY;
    pass_on(stage, packet, (struct consensus_route){client}, 0);
}

uint64_t consensus_relayed_client(const struct stage_consensus *stage,
                                  const struct consensus_peer *follower,
                                  const struct packet *packet) {
    uint64_t client = ((const struct wire_frame *)packet->data)->counter & ~ENDPOINT_RELAY;
    return client | (uint64_t)(follower - stage->peers.list + 1) << ENDPOINT_RELAY_SHIFT;
}

void consensus_relay_reply(const struct stage_consensus *stage, struct packet *packet) {
    uint64_t number = (packet->endpoint & ENDPOINT_RELAY) >> ENDPOINT_RELAY_SHIFT;
    address_to(packet, peer_route(&stage->peers.list[number - 1]),
               packet->endpoint & ~ENDPOINT_RELAY);
}
