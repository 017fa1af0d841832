// The consensus stage owns the Raft core and the state machine of a group.
//
// stage_consensus.c has the round that a poll makes. The other files are the parts of the stage:
//
//   receive.c    messages of nodes, requests of clients    send.c      frames to nodes and clients
//   propose.c    commands for the log                      persist.c   writes to the disk
//   apply.c      committed entries                         reads.c     linearizable reads
//   upkeep.c     what the leader proposes by itself        watch.c     watches
//   snapshot.c   snapshots: taken, sent and received       pace.c      commands that wait for room
//   roll_call.c  what the disks of all nodes contain       mend.c      repair of a damaged log
//   seek.c       clients that miss their leader            audit.c     forced releases
//   trace.c      where requests spend their time           status.c    answers about this node
//   open.c       memory, and recovery at the start         wake.c      when to poll again
//   peers.c      addresses of the other nodes              probes.c    paths that lose long frames
//   relay.c      clients that can't reach the leader       space.c     full disks
//   backup.c     snapshots for clients                     scrub.c     damage on the disk
//   member_changes.c  members that come and go              readmission.c  may this node vote again?
//   witness.c    what other nodes are known to have had
//
// Each part has a header and a struct of its own. The rest of the stage uses it through functions.
// After stage_consensus_open(), no part allocates memory, waits, or makes a system call.
//
// Functions that begin with stage_consensus_ are for node.c. Those that begin with consensus_ are
// for the stage itself.
#ifndef CONCLAVE_STAGE_CONSENSUS_H
#define CONCLAVE_STAGE_CONSENSUS_H

#include <stdatomic.h>

#include "apply.h"
#include "audit/audit.h"
#include "callers.h"
#include "comms/comms.h"
#include "core/core.h"
#include "members/membership.h"
#include "pace.h"
#include "persist/persist.h"
#include "propose.h"
#include "reads.h"
#include "receive.h"
#include "seek.h"
#include "snapshot/snapshot.h"
#include "trace/trace.h"
#include "upkeep.h"
#include "watch/watch.h"

struct consensus_links { // to the other two stages, and to the node
    struct comms_links comms;
    struct stage_wal *wal;
    _Atomic uint32_t *port_traced; // the port stage notes when packets pass it
    const struct counters *counters;
};

struct stage_consensus {
    struct core core;
    struct raft *raft;
    struct machine *machine;
    _Atomic uint32_t transfer_to; // another thread asks for a leadership transfer. 0: no
    struct consensus_links links;

    // Owned by one part each, the small ones first.
    struct consensus_reads reads;
    struct consensus_waiter *waiters; // apply.c, by the slots of claims
    uint64_t warmed; // apply.c: the last entry that was prefetched before its commit
    struct writer *writer;
    struct consensus_upkeep upkeep;
    struct state_limit limit;
    struct membership *membership;
    struct comms *comms;
    struct consensus_pace pace;
    struct consensus_inbox inbox;
    struct consensus_proposals proposals;
    struct watches *watches;
    struct snapshots *snapshots;
    struct consensus_seekers seekers;
    struct audit *audit;
    struct tracer *tracer;

    uint64_t load_began_ns, load_ns;      // open.c: how long the snapshot took at the start
    bool loaded;                          // open.c: another thread may now index its objects
    size_t provided[MACHINE_REGIONS + 1]; // open.c: bytes that have pages, the last for `waiters`
};

// ---- for node.c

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

void stage_consensus_status(const struct stage_consensus *stage, struct wire_status *status);
// These are for other threads.
void stage_consensus_provide_memory(struct stage_consensus *stage);
void stage_consensus_transfer_leadership(struct stage_consensus *stage, uint16_t to);

// ---- for all parts

void consensus_answer_locally(struct stage_consensus *stage, uint64_t endpoint,
                              const struct wire_request *request); // wire_op_is_local()

#endif
