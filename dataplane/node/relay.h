// Clients that can't reach the leader. A follower passes their frames on, and the leader's replies back.
// Neither node keeps any state for that: the frames between them contain the client's endpoint, and in
// the leader that endpoint also names the follower (address.h).
#ifndef CONCLAVE_NODE_RELAY_H
#define CONCLAVE_NODE_RELAY_H

#include "packet.h"

struct stage_consensus;
struct consensus_peer;

// For a client's frame with WIRE_FRAME_RELAY. False: this node must answer it itself.
bool consensus_relay_to_leader(struct stage_consensus *stage, struct packet *packet);
// For the leader's frame with WIRE_FRAME_RELAY.
void consensus_relay_to_client(struct stage_consensus *stage, const struct packet *packet);
// Leader: the endpoint of the client whose frame this follower has passed on.
uint64_t consensus_relayed_client(const struct stage_consensus *stage,
                                  const struct consensus_peer *follower,
                                  const struct packet *packet);
// Leader: addresses an unfinished frame for such a client to its follower.
void consensus_relay_reply(const struct stage_consensus *stage, struct packet *packet);

#endif
