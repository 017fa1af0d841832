// The state of raft_protocol.h, for stage_raft.c and receive.c.
#ifndef CONCLAVE_NODE_STAGE_RAFT_H
#define CONCLAVE_NODE_STAGE_RAFT_H

#include "raft/serve/raft_service.h"

// The log entries in a burst of frames. The smallest entry has 24 bytes.
#define INBOX_ENTRIES (PACKET_BURST * (WIRE_APPEND_ENTRY_BYTES / 24u))

struct raft_inbox { // of this round
    uint32_t entry_count;
    struct raft_entry entries[INBOX_ENTRIES];
};

struct stage_raft {
    struct stage_consensus *shared;
    struct core *core;
    struct raft *raft;
    struct comms *comms;
    struct tracer *tracer;
    struct membership *membership;
    struct raft_snapshots *snapshots;
    struct raft_service *service;
    struct {               // watches and relayed frames
        uint64_t count;    // since the start
        uint64_t until_ns; // more are expected until then
    } served;
    struct raft_io io;
    struct raft_inbox inbox;
};

// Takes frames from the port stage, and returns their number.
uint32_t stage_raft_receive(struct stage_raft *stage);

#endif
