// What goes into the Raft core and what comes out of it. The other modules add events for its next
// step, and read the effects of the last one. This module sends messages and writes entries.
//
// In the core, this module changes only the progress of writes. It never sees the state machine.
#ifndef CONCLAVE_NODE_RAFT_IO_H
#define CONCLAVE_NODE_RAFT_IO_H

#include "stage/stage_consensus.h"

struct raft_io {
    struct core *core;
    struct comms *comms;
    struct writer *writer;
    struct raft *raft;

    uint32_t event_count;
    uint16_t own_log_size;       // wire_log_size()
    uint16_t own_fitness;        // flags: how well it could lead. 0 unless members have ranks
    struct raft_effects effects; // of the last raft_step()
    struct raft_event events[RAFT_EVENTS_MAX]; // for the next raft_step()
};

// Call this after core->replica has its Raft core. `io` must be zeroed.
void raft_io_open(struct raft_io *io, struct stage_consensus *stage);
// The caller fills the event in.
struct raft_event *raft_io_add_event(struct raft_io *io, enum raft_event_type type);

// ---- To the other nodes

// `room_kib` is what this node reports about its disk.
void raft_io_send(struct raft_io *io, const struct raft_message *m, uint32_t room_kib);
// Call this after each heartbeat. It probes the paths to members that receive no more entries.
void raft_io_probe_paths(struct raft_io *io);

// ---- To the disk

struct log_rules {        // what snapshots mean for the log at the moment
    bool log_is_replaced; // by a received snapshot
    // All applied entries are in the newest snapshot, so another snapshot frees no room.
    bool waits_for_commit;
};

// Begins to write a changed hard state and new log entries. Returns the number of log writes.
uint32_t raft_io_persist(struct raft_io *io, struct log_rules rules);
// When the next log write can begin. UINT64_MAX: there is none, or it waits for the disk.
uint64_t raft_io_write_due_ns(const struct raft_io *io, struct log_rules rules);

#endif
