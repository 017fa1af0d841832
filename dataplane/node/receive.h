// Receiving: frames of nodes and clients.
#ifndef CONCLAVE_NODE_RECEIVE_H
#define CONCLAVE_NODE_RECEIVE_H

#include "packet.h"
#include "raft/raft.h"
#include "wire.h"

// A frame is taken only if all events that it can cause still fit into this round. The smallest
// message has 16 bytes.
#define INBOX_FRAME_EVENTS ((WIRE_FRAME_MAX - 48u) / 16u)
// The log entries in a burst of frames. The smallest entry has 24 bytes.
#define INBOX_ENTRIES (PACKET_BURST * (WIRE_APPEND_ENTRY_BYTES / 24u))

struct consensus_inbox { // of this round
    uint32_t entry_count;
    struct raft_entry entries[INBOX_ENTRIES];
};

struct stage_consensus;

// Takes frames from the port stage and turns their messages into events. Returns the number of
// frames.
uint32_t consensus_receive(struct stage_consensus *stage);

#endif
