// What a node is opened with, and what it reports to its caller. Programs include node.h.
#ifndef CONCLAVE_NODE_OPTIONS_H
#define CONCLAVE_NODE_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "conclave_ops.h"
#include "handshake_queue.h"
#include "machine/machine.h"
#include "replica/replica.h"
#include "signer.h"

struct port;
struct disk;

// The log on disk is at least this many times as large as the log in memory. A snapshot is due when
// the log on disk is half full, and then the other half still has room for everything in memory.
#define NODE_WAL_PER_LOG 4u

// A poll of the consensus stage skips its round unless something has arrived or is due. But a round
// is due at least this often. So a wrong wake time, or a value that another thread has changed,
// delays a polling node by no more than this.
#define NODE_QUIET_MAX_NS (100 * US_NS)

struct node_peer {
    uint16_t id;
    uint64_t endpoint; // address.h. 0: its name does not resolve
};
#define NODE_ADDRESSES_MAX 4u // of one name

// Provides the memory of a node, for callers that run many nodes one after the other. The memory
// must be zeroed and aligned to 4096. A node allocates only when it opens or adopts larger limits,
// and returns everything in node_close() at the latest.
struct node_allocator {
    void *(*allocate)(struct node_allocator *allocator, size_t bytes); // NULL: no memory left
    void (*take_back)(struct node_allocator *allocator, void *memory);
};

// The last frame with the id of a known node, but from another address.
struct node_misplaced {
    uint64_t from, expected; // endpoints
    uint64_t heard_ns;       // 0: there was none
    uint64_t id;
};

struct node_leader { // the leader that this node follows
    uint16_t id;     // 0: this node follows none
    uint64_t term;
    uint64_t overdue_ns; // from then on, the leader has failed to answer. UINT64_MAX: not asked
    bool defers;         // it sends this node batches, and no commit waits for this node
};

struct node_hand_over { // the last transfer of leadership that the members' ranks have caused
    uint32_t count;
    uint16_t to;
};

struct node_byzantine_faults { // in the Byzantine mode
    uint64_t accused;          // a bit for each voter that was caught lying in the last hour
    uint64_t repairs;          // of this node's state, which had differed from that of the others
};

#define NODE_ADMINISTRATORS_MAX 16u // and as many gateways

struct node_security {
    // To the node's handshaker (security/handshaker.h). NULL: the node is open, and the other
    // fields do not count.
    struct handshake_queue *handshakes;
    uint8_t seed[CIPHER_SECRET_BYTES]; // random, and never the same twice. The node wipes its copy
    bool accepts_open;                 // unsealed frames are served too, without any check
    enum cipher_choice cipher;
    uint32_t administrator_count; // identities that may do everything
    struct identity administrators[NODE_ADMINISTRATORS_MAX];
    uint32_t gateway_count; // identities that may get tickets in their clients' names
    struct identity gateways[NODE_ADMINISTRATORS_MAX];
};

struct node_bft {                  // the Byzantine mode. It is safe only with sealed frames
    const struct voter_keys *keys; // owned by the caller. NULL: the node runs Raft
    struct signer *signer;         // likewise. NULL: the node signs no proofs
    uint64_t tenure_ns;            // a primary's tenure
};

enum node_refusal { NODE_REFUSED_CLIENT, NODE_REFUSED_NODE, NODE_REFUSED_TICKET, NODE_REFUSALS };

struct node_options {
    uint64_t cluster; // the configured id, which each frame carries
    // From wire_group_encode(). Each node belongs to one group. 0: there is only one group.
    uint32_t group;
    uint16_t id;
    // The nodes of a new cluster, or where to look for an existing one. Includes this node.
    uint16_t node_count;
    struct node_peer nodes[RAFT_NODES_MAX];
    uint64_t election_ns;
    uint64_t heartbeat_ns;
    uint32_t log_entries;
    uint32_t log_bytes;
    uint32_t window_entries; // commands that a follower may have not acknowledged yet
    uint32_t slice_work;     // see work_ahead.h. 0: NODE_SLICE_WORK, which only tests change
    uint64_t pause_ns;  // a longer gap between rounds means that the node stood still. 0: never
    uint64_t answer_ns; // a leader's time to answer a follower that suspects it. 0: none asks
    uint64_t late_ns;   // an acknowledgement is late after this. 0: no follower is deferred
    bool lease_reads;   // the leader answers reads without asking a majority
    uint64_t steady_ns; // how long a preferred leader must be healthy first. 0: the default
    // If the cluster has larger limits, the node adopts them. It fails instead if the full tables
    // of all groups would need more than `memory_max` bytes (0: no limit). Afterwards it calls
    // `adopted`, unless that is NULL, on the thread that polls consensus or opens the node. `text`
    // names the larger limits.
    struct machine_limits limits;
    uint64_t memory_max;
    void (*adopted)(void *context, const struct machine_limits *limits, const char *text);
    void *adopted_context;
    // Size of the history of events for watches: a power of two, at least JOURNAL_BYTES_MIN. 0:
    // that minimum.
    uint32_t history_bytes;
    bool history_grows;     // the history takes memory as it fills, at the price of page faults
    uint32_t watches;       // watches that can wait at the same time. 0: the node refuses all
    bool memory;            // durability = memory: there is no log on disk
    uint32_t segment_bytes; // segment_bytes * segment_count >= NODE_WAL_PER_LOG * log_bytes
    uint32_t segment_count;
    uint32_t write_budget;     // of all groups together: a setting of persist/write_budget.h
    uint32_t snapshot_percent; // take a snapshot when the log or the WAL is this full, 1 to 90
    // Share of the log that may keep entries that a snapshot already covers. Followers that are a
    // little behind then need no snapshot.
    uint32_t keep_percent;
    // From this size of the state on, the leader keeps a backlog for followers that are further
    // behind. A smaller state is sent sooner than their entries. 0: every state counts as small.
    uint32_t large_state_bytes;
    uint32_t merge_bytes, merge_percent; // unchanged data in each snapshot part: machine_merging
    uint64_t scrub_ns;        // pause between two passes over snapshot and log. 0: no scrub
    uint64_t scrub_step_ns;   // pause between two reads of a pass
    uint64_t seed;            // for timeouts and other random choices
    uint64_t watch_secret[2]; // truly random, because others can work out `seed`
    // For a cluster that begins with this node: tokens and revisions start here, or at the number
    // of the date if that is higher (number_clock.h). So they are higher than those of an earlier
    // cluster whose data is lost.
    uint64_t first_number;
    uint64_t (*date_ns)(void); // since 1970. NULL: the date does not count
    // The operator says that nodes which do not answer have never had data. So the first start does
    // not wait for them.
    bool all_new;
    bool never_founds; // [cluster] bootstrap = off: only WIRE_OP_INIT lets it found a cluster
    // The node has a status port. It always traces requests, and collects the reports of all members.
    bool monitored;
    // The answer to WIRE_OP_SETTINGS, at most WIRE_VALUE_MAX bytes. Owned by the caller; may be NULL.
    const char *settings;
    struct node_security security;
    struct node_bft bft;
    struct port *port; // owned by the caller
    struct disk *disk; // owned by the caller
    // The counter for the moments in traces (trace.h). Any constant rate is fine. NULL: the
    // processor's time stamp counter.
    uint64_t (*ticks)(void);
    // The clock that now_ns comes from. The consensus stage reads it again after it has taken the
    // received messages, see raft_step(). NULL: the caller is never interrupted between reading the
    // clock and polling.
    uint64_t (*clock)(void *context);
    void *clock_context;
    // NULL: the memory comes from the process. See node_provide_memory().
    struct node_allocator *allocator;
};

// For the audit log: a forced release, a use of another identity's lease, a change of roles, identities,
// members or the leader, a backup, tracing, or a request that was denied. A request without an
// operation says that `who` has held up other clients, see audit_doubt().
struct node_audit {
    uint64_t index;      // of the log entry. 0: there is none
    uint64_t address;    // of the client. 0: not known, because another node has taken the request
    bool relayed;        // `address` is that of the follower that has relayed the request
    bool foreign;        // the lease is another identity's
    uint16_t denial;     // the `detail` of WIRE_DENIED. 0: the request was carried out
    uint64_t holders;    // FORCE_RELEASE: how many have lost the lock
    struct identity who; // without a name: the request was not sealed
    struct wire_request request;
    uint8_t text[WIRE_NAME_MAX + WIRE_VALUE_MAX]; // the request's name and value
};

#endif
