// A node of the cluster: three stages (port, consensus and wal) that are connected by rings.
//
//   port --port_to_consensus--> consensus --consensus_to_wal--> wal
//        <--consensus_to_port--           <--wal_to_consensus--
//
// A stage is not a thread. It is a poll function that does a limited amount of work, never waits,
// and returns how much it did. The caller chooses threads, CPUs and idling: the server can give
// each stage its own CPU, a laptop runs all three on one thread, and tests run them in a simulator.
// The caller also chooses the port (network card or socket) and the disk.
//
// Only one thread at a time may poll a stage. `now_ns` is node_clock_ns() or simulated time. The
// caller reads the clock once per round.
//
// open.c opens the consensus stage, and stage/stage_consensus.h lists that stage's modules.
#ifndef CONCLAVE_NODE_H
#define CONCLAVE_NODE_H

#include "core/options.h"
#include "core/timings.h"
#include "counters.h"
#include "handshaker.h"
#include "machine/journal.h"
#include "persist/write_budget.h"
#include "reports/member_reports.h"
#include "reports/scoped_keys.h"
#include "store.h"

struct node; // opaque

enum node_stage { STAGE_PORT, STAGE_CONSENSUS, STAGE_WAL };
#define STAGES 3u

// Recovers the node's state from its disk. The node can then be polled. On failure, returns NULL
// and writes a sentence for the operator to `error`.
struct node *node_open(const struct node_options *options, uint64_t now_ns, char error[256]);
// The three steps of node_open(), for a caller with a second thread. If the second or third step
// fails, the caller must close the node.
struct node *node_create(const struct node_options *options, char error[256]);
bool node_read_disk(struct node *node, char error[256]);
bool node_recover(struct node *node, uint64_t now_ns, char error[256]);
// The second thread calls this again and again, from node_create() until before node_recover(). It
// provides the pages that the snapshot is about to fill, and indexes its objects while the log is
// read. False: there is nothing more to do at the moment.
bool node_help(struct node *node);
// Calls fn for each large region of memory of an open node, with the stage that uses it most.
typedef void (*node_region_fn)(void *context, enum node_stage stage, void *start, size_t bytes);
void node_each_region(struct node *node, node_region_fn fn, void *context);
// For an orderly stop, after the last poll: writes to disk that the log ends here. Blocks.
void node_rest(struct node *node);
// After the last poll. The caller still owns the port and the disk.
void node_close(struct node *node);

uint32_t node_poll_port(struct node *node, uint64_t now_ns);
uint32_t node_poll_consensus(struct node *node, uint64_t now_ns);
uint32_t node_poll_wal(struct node *node, uint64_t now_ns);
// Promises that one thread polls both port and consensus. Consensus then sends the frames that
// requests wait for in the middle of its round. Call it before the first poll.
void node_share_thread(struct node *node);
// For a thread that runs all three stages. After it has polled them, it need not wait for the next
// round to send the packets that consensus has made, and to handle the writes that wal has
// finished.
uint32_t node_send_port(struct node *node, uint64_t now_ns);
uint32_t node_complete_consensus(struct node *node, uint64_t now_ns);

// For a caller that does not poll all the time: the time at which a stage next has something to do
// if no datagram arrives and no disk operation completes. (Port and disk report those.) Now or
// earlier: at once. UINT64_MAX: never. A poll before that time changes nothing.
//
// The result is valid until a stage is polled. Ask while no stage is being polled: the result also
// depends on values that the wal stage shares with consensus outside the rings.
uint64_t node_wake_port(const struct node *node);
uint64_t node_wake_consensus(const struct node *node);
uint64_t node_wake_wal(const struct node *node);

// A sentence for the operator if the node has failed, otherwise NULL. The reasons are a disk error,
// a state that differs from the other nodes', and no memory for the cluster's limits. A failed node
// does nothing any more, and the caller must close it.
const char *node_failure(const struct node *node);
// Call these on the thread that polls consensus.
bool node_leads(const struct node *node);
struct node_leader node_followed_leader(const struct node *node);
uint64_t node_endpoint_of(const struct node *node, uint16_t id); // 0: not known
// The process of this term's leader has ended. Call it at most once between two polls.
void node_tell_leader_gone(struct node *node, uint64_t term);
void node_count_unreachable_beacon(struct node *node); // the leader's liveness port
uint64_t node_requests(const struct node *node);       // of clients, since the start
void node_status(const struct node *node, struct wire_status *status);
void node_health(const struct node *node, struct wire_health *health);
struct wire_release node_version(const struct node *node);        // its software version and levels
const struct wire_members *node_members(const struct node *node); // committed. NULL: none yet
void node_cluster(const struct node *node,
                  struct handshaker_cluster *cluster); // for its handshaker
bool node_has_members(const struct node *node);        // a table in its log, applied or not
// According to this node's log, no id from the returned one on was removed. 0: the log can't tell,
// because the node lacks data, or no other ids can become members.
uint32_t node_unretired_from(const struct node *node);
// The ids of the members that do not answer, padded with zeros. False: only the leader knows them.
bool node_find_silent(const struct node *node, uint16_t ids[WIRE_MEMBERS_MAX]);
// The same for the members whose links lose packets.
void node_find_lossy(const struct node *node, uint16_t ids[WIRE_MEMBERS_MAX]);
struct node_misplaced node_misplaced(const struct node *node); // a known id from another address
uint64_t node_state_bytes(const struct node *node);
uint64_t node_damages(const struct node *node);       // that the scrub has found
int32_t node_snapshot_error(const struct node *node); // errno of a recently failed snapshot, or 0
// Writes per second. 0: there is no budget. Any thread may call it.
uint64_t node_write_budget(const struct node *node);

struct node_hand_over node_hand_over(const struct node *node); // the last one to a preferred leader
// The last member whose release has kept the cluster at a level that is not served. 0: none.
uint16_t node_too_old_member(const struct node *node);
// Who was caught lying in the last hour, and how often this node's state was wrong. Raft: zeros.
struct node_byzantine_faults node_byzantine_faults(const struct node *node);
// Takes the next record for the audit log. Each is returned once. False: there is none. Only one
// thread may call this.
bool node_next_audit(struct node *node, struct node_audit *audit);

// Takes the last node that has sent packets of another cluster, or of another group of this
// cluster. False: there was none since the last call. Only one thread may call this.
bool node_take_stranger(struct node *node, uint64_t *endpoint, uint64_t *cluster);

// Asks this leader to transfer leadership to node `to` (0: to the healthy follower with the best
// rank, or else the most up-to-date one). Any thread may call this. It returns at once, and does
// not report whether the transfer succeeds.
void node_transfer_leadership(struct node *node, uint16_t to);

// While a node declines, its rank does not attract the leadership. Any thread may call this. The
// leader learns it within two heartbeats.
void node_decline_lead(struct node *node, bool declines);

// Whether this node keeps the cluster's feature level from rising by itself
// (raft/members/release.c). Any thread may call this, also before the first poll.
void node_hold_level(struct node *node, bool holds);

// Large tables get their pages as they fill. Call this every few milliseconds on one thread that does
// not poll. It provides the pages ahead of their use, so that no stage waits for a page fault.
void node_provide_memory(struct node *node);
// The same thread also calls the next three functions. This one reserves disk space for snapshots,
// and blocks. It returns how many bytes the disk lacks for that.
uint64_t node_reserve_space(struct node *node, uint64_t state_bytes);
// The name of one of options.nodes now resolves to these endpoints: at most NODE_ADDRESSES_MAX.
void node_set_addresses(struct node *node, uint16_t id, const uint64_t *endpoints, uint32_t count);
// Operators change the members of the first group. Keep passing its node_members() to the others.
void node_follow_members(struct node *node, const struct wire_members *first);

// ---- Only with options.security, and for any thread.

void node_set_risks(struct node *node, uint32_t risks); // enum wire_risk, for its report
// Tickets end by this clock: seconds since 1970. Set it before the first poll, and then every second.
void node_set_wall_clock(struct node *node, uint64_t wall_s);
// For the node's status: when its certificate is valid, in seconds since 1970. 0: it has none.
void node_set_certificate(struct node *node, uint64_t begin_s, uint64_t end_s);
void node_set_trust(struct node *node, struct wire_trust trust); // for its report
// Another member has proved that this node was removed. A removed node gets no frames that would say so.
void node_tell_removed(struct node *node);
// The last address that was refused for this reason. 0: none since the last call.
uint64_t node_take_refused(struct node *node, enum node_refusal refusal);
const char *node_cipher(const struct node *node); // see cipher_name()

const struct counters *node_counters(const struct node *node);
// Only with options.monitored, and for any thread. The copy is at most REPORTS_EVERY_NS old while
// the node runs.
void node_read_reports(const struct node *node, struct member_reports *copy);
void node_read_scoped_keys(const struct node *node, struct scoped_keys *copy); // likewise
const struct timings *node_timings(const struct node *node); // any thread may read them
// What node_open() found on the disk.
const struct store_recovered *node_recovered(const struct node *node);
// For tests with one thread, between two polls: each module checks its own state. Returns what is
// wrong, or NULL. machine_check_locks() takes longer, and is not included.
const char *node_broken_invariant(const struct node *node);
// For tests of the wake times: runs a round even if node_poll_consensus() would skip it.
uint32_t node_force_consensus(struct node *node, uint64_t now_ns);
const struct replica *node_replica(const struct node *node); // for tests, and before the first poll
const struct machine *node_machine(const struct node *node); // for tests

static inline const struct raft *node_raft(const struct node *node) { // for tests
    return node_replica(node)->raft;                                  // NULL in the Byzantine mode
}

#endif
