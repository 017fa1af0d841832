// Sending: replies and events to clients, and messages to other nodes.
#ifndef CONCLAVE_NODE_SEND_H
#define CONCLAVE_NODE_SEND_H

#include "base.h"
#include "machine/machine.h"
#include "peers.h"
#include "raft/raft.h"
#include "rings/rings.h"
#include "wire.h"

#define OUTBOX_PACKETS 1024u
// Frames that are being filled at the same time, each for another endpoint. If a round needs more,
// the oldest is closed early, and frames carry fewer messages.
#define OUTBOX_FRAMES 16u

struct consensus_frame {
    struct wire_writer writer;
    struct packet *packet; // NULL: this slot is free
};

struct consensus_outbox {
    struct packet_pool packets;
    uint32_t open;        // frames that are being filled
    uint32_t next_closed; // slot of the frame that is closed next if all slots are in use. Endless
    struct consensus_frame frames[OUTBOX_FRAMES];
};

struct stage_consensus;

// Adds a message of `length` bytes to the frame for this client, and fills in its head. The
// caller writes the rest. NULL: there is no packet left.
void *consensus_new_message(struct stage_consensus *stage, uint64_t endpoint, uint16_t type,
                            uint32_t flags, uint32_t length);
// The same for another node. Also NULL if the route has no endpoint.
void *consensus_node_message(struct stage_consensus *stage, struct consensus_route route,
                             uint16_t type, uint32_t flags, uint32_t length);
void consensus_send_reply(struct stage_consensus *stage, uint64_t endpoint,
                          const struct machine_reply *from, uint64_t index, const void *value,
                          uint32_t bytes);
// Replies with this status, and without a result. NOT_LEADER tells the client who leads.
void consensus_refuse(struct stage_consensus *stage, uint64_t endpoint,
                      const struct wire_request *request, uint16_t status);
void consensus_send_raft_messages(struct stage_consensus *stage);
// Closes all frames and hands them to the port stage.
void consensus_flush(struct stage_consensus *stage);
// Sends all frames, and begins an empty one for another node. NULL: there is no packet left.
struct wire_writer *consensus_own_frame(struct stage_consensus *stage,
                                        struct consensus_route route);
struct consensus_route consensus_route_to(const struct stage_consensus *stage, uint16_t node);
// The packet of the frame that is being filled for this endpoint. NULL: there is none.
struct packet *consensus_packet_for(struct stage_consensus *stage, uint64_t endpoint);

// Log entries in a frame: each is a struct wire_entry and its data.
static inline uint32_t consensus_entry_bytes(uint32_t length) {
    return (uint32_t)sizeof(struct wire_entry) + PADDED(length);
}
void consensus_write_entry(uint8_t *at, const struct raft_entry *entry);
// Writes `count` entries of the log, beginning with index `first`.
void consensus_write_entries(const struct raft *raft, void *at, uint64_t first, uint32_t count);

#endif
