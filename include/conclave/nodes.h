// What each node reports about itself. admin.h changes the members.
#ifndef CONCLAVE_NODES_H
#define CONCLAVE_NODES_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

struct conclave_node { // what one node reports about itself
    uint64_t cluster;
    uint16_t node;    // the node's id
    uint16_t leader;  // id of the leader, 0: unknown
    uint16_t nodes;   // number of voters
    const char *role; // "follower", "precandidate", "candidate", "leader"
    bool memory;      // durability = memory: nothing is on disk
    bool recovering;  // does not vote yet
    uint64_t term;
    uint64_t commit;   // log index, as are the next four
    uint64_t applied;  // executed up to here
    uint64_t durable;  // on this node's disk up to here
    uint64_t first;    // oldest entry in the log
    uint64_t snapshot; // newest snapshot, 0: none
    uint64_t uptime_ms;
    uint32_t sessions;
    uint32_t leases;
    uint32_t locks;
    uint32_t claims;
    uint32_t keys;
    uint32_t watches; // requests of watches that wait at this node
    uint64_t state_hash;
};

#define CONCLAVE_NODES_MAX 9u
struct conclave_health { // what a node reports about its disk and the other nodes
    uint64_t birth;      // the cluster UID, which is chosen at its first start; 0: unknown
    uint64_t disk;       // id of the node's data directory
    uint32_t level;      // feature level of the cluster: rises when all nodes support it
    // Why the node does not vote: "first_start", "copied_disk", "needs_leader", "most_disks_lost",
    // "other_nodes" (the nodes are configured with different lists), "other_cluster", "not_added",
    // "removed", "other_address", "damaged_entries", "other_log_size", "quorum_lost" or
    // "bootstrap_off". NULL: none
    // of these.
    const char *waits;
    uint16_t waits_for[CONCLAVE_NODES_MAX]; // nodes it waits for or disagrees with; 0: end
    uint16_t repairs[CONCLAVE_NODES_MAX];   // leader only: ids of nodes that it brings up to date
    bool disk_full;                         // the node's disk has no room for a larger state
    bool certificate_ends_soon; // within 30 days and a quarter of its lifetime, or within an hour
    const char *security;       // "open", "both" or "sealed": the frames that it serves
    uint32_t closed_ms;         // leader only: after a restore, no lock is granted for this time
    uint32_t certificate_end_s; // in seconds since 1970. 0: it has none
};

struct conclave_release { // the program that a node runs
    char version[16];     // such as "0.2.0". Nodes that do not say it run "0.1.0"
    // The highest feature level that it supports, and the level up to which it lets the cluster
    // rise. Both are 0 for "0.1.0".
    uint32_t level_newest, level_allowed;
    // The node keeps the cluster at its feature level until an operator confirms the upgrade.
    bool holds;
};

struct conclave_counter {
    uint64_t value;
    char name[41]; // zero-terminated
};

// Asks one node for its own state, whether it leads or not. `endpoint` is an index into
// conclave_options.endpoints. Of a name with several addresses, the handle uses the first one that
// has answered. If the node has a DPDK port, result.value lists its links as
// "NAME=STATE,NAME=STATE", with the states up, down, silent, deaf, conflict and failed.
// CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_node_status_start(conclave_t *handle, uint32_t endpoint,
                                                conclave_done_fn done, void *context);
enum conclave_status conclave_node_status(conclave_t *handle, uint32_t endpoint,
                                          struct conclave_node *node);

// Reads a node's counters, after skipping the first `skip`. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_node_counters_start(conclave_t *handle, uint32_t endpoint,
                                                  uint64_t skip, conclave_done_fn done,
                                                  void *context);
enum conclave_status conclave_node_counters(conclave_t *handle, uint32_t endpoint, uint64_t skip,
                                            struct conclave_counter *counters, uint32_t max,
                                            uint32_t *listed, uint64_t *count);

// Reads the settings that should be the same on all nodes. result.value has one line for each, such
// as "[raft] election = 150ms". CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_node_settings_start(conclave_t *handle, uint32_t endpoint,
                                                  conclave_done_fn done, void *context);

#ifdef __cplusplus
}
#endif

#endif
