// The consensus stage owns the Raft core and the state machine of a group, and connects the parts that
// work on them. Each part is a folder with one header. A part calls only parts in the rows below it:
//
//   reports/                                what the members say about themselves, for the status port
//   serve/                                  requests of clients, and committed entries
//   members/   snapshot/   watch/           who votes; snapshots and backups; waiting for events
//   audit/     trace/                       what the node records about itself
//   comms/     persist/                     the ways to the port stage and to the wal stage
//   core/                                   options, time, events and counters
//
// In the Byzantine mode, order/ takes the place of members/. Shared parts see either core as core->replica.
//
// open.c creates the parts, stage_raft.c and stage_bft.c have the rounds, and receive.c gives out Raft's
// messages. After stage_consensus_recover(), no part allocates memory, waits, or makes a system call.
#ifndef CONCLAVE_NODE_STAGE_CONSENSUS_H
#define CONCLAVE_NODE_STAGE_CONSENSUS_H

#include "reports/reports.h"

struct consensus_links { // to the other two stages, and to the node
    struct comms_links comms;
    struct stage_wal *wal;
    _Atomic uint32_t *port_traced; // the port stage notes when packets pass it
    const struct counters *counters;
};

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

struct protocol { // what differs between Raft and the Byzantine mode, in the order of its use
    bool (*open_core)(struct stage_consensus *stage, const struct store_recovered *found,
                      char error[256]);
    bool (*open_parts)(struct stage_consensus *stage, char error[256]); // those that only it has
    void (*restore_snapshot)(struct stage_consensus *stage, const struct store_recovered *found);
    bool (*restore_entry)(struct stage_consensus *stage, uint64_t index,
                          const struct raft_entry *entry);
    void (*start)(struct stage_consensus *stage, struct store *store,
                  const struct store_recovered *found);
    uint32_t (*poll)(struct stage_consensus *stage);
    uint64_t (*wake_ns)(const struct stage_consensus *stage);
    const char *(*check)(const struct stage_consensus *stage);
};
extern const struct protocol protocol_raft, protocol_bft;

#define STAGE_COMMAND_TRANSFER (1u << 16) // to the node in the lower bits; 0: to any
#define STAGE_COMMAND_REMOVED  (1u << 17) // then there is nothing to transfer

struct stage_consensus {
    const struct protocol *protocol;
    struct raft *raft;
    struct machine *machine;
    struct comms *comms;
    struct writer *writer;
    struct audit *audit;
    struct tracer *tracer;
    struct watches *watches;
    struct snapshots *snapshots;
    struct membership *membership;
    struct service *service;
    struct raft_snapshots *raft_snapshots;
    struct checkpoints *checkpoints;
    struct raft_service *raft_service;
    struct bft_service *bft_service;
    struct reports reports;
    _Atomic uint32_t command; // of another thread. 0: none
    struct core core;
    struct consensus_inbox inbox;

    // stage_bft.c. It has neither `raft` nor `membership`
    struct order *order;
    bool has_more; // the state has changed after the requests were looked at
    struct cipher_hash load_hash;
    struct bft_checkpoint checkpoint; // that was loaded

    // open.c
    uint64_t load_began_ns, load_ns;                    // how long the snapshot took at the start
    bool loaded;                                        // another thread may now index its objects
    size_t provided[MACHINE_REGIONS + SERVICE_REGIONS]; // bytes that have pages
};

// Creates the state machine. False, here and below: `error` says what to do. In either case, the
// caller must close the stage.
bool stage_consensus_create(struct stage_consensus *stage, const struct node_options *options,
                            char error[256]);
struct store_loader stage_consensus_loader(struct stage_consensus *stage); // for store_open()
bool stage_consensus_index(struct stage_consensus *stage);                 // see node_help()
// Takes all other memory that the stage will ever need.
bool stage_consensus_open(struct stage_consensus *stage, const struct consensus_links *links,
                          const struct store_recovered *found, char error[256]);
// Rebuilds log and state from the disk. The stage can then be polled.
bool stage_consensus_recover(struct stage_consensus *stage, struct store *store,
                             const struct store_recovered *found, uint64_t now_ns, char error[256]);
void stage_consensus_close(struct stage_consensus *stage);

uint32_t stage_consensus_poll(struct stage_consensus *stage, uint64_t now_ns);
// Before this time, a poll does nothing unless something arrives through a ring. 0: poll now.
// UINT64_MAX: only a ring can bring work.
uint64_t stage_consensus_wake_ns(const struct stage_consensus *stage);

const char *
stage_consensus_check(const struct stage_consensus *stage); // see node_broken_invariant()

// These two are for other threads.
void stage_consensus_provide_memory(struct stage_consensus *stage);
void stage_consensus_transfer_leadership(struct stage_consensus *stage, uint16_t to);
void stage_consensus_tell_removed(struct stage_consensus *stage);

// For the rounds. Read the clock again after the last message was taken.
void stage_consensus_read_clock(struct stage_consensus *stage);
// Raft: takes frames from the port stage, and returns their number.
uint32_t stage_consensus_receive(struct stage_consensus *stage);

#endif
