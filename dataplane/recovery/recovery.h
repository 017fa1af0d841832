// This folder has the offline tools for data: recovery (this header) and backups (backup_file.h).
//
// `conclave cluster recover`: when a majority of a cluster's disks is lost forever, it starts a new
// cluster from the data directory of one stopped node, with all its groups.
//
// The new cluster keeps the cluster id, the state and the indices of log entries. Some numbers
// change:
//   cluster UID            new, so that nodes of the old cluster cannot join
//   tokens and revisions   above all that the lost disks may have issued (first_number.h)
//   lease ids              new, so that the old cluster's clients learn that their leases are lost
//   terms                  a million higher, so that no log of the old cluster is newer
// The other nodes start with empty directories. They follow the recovered node, which reports
// itself as the seed node (dataplane/node/raft/members/hello.c).
//
// These functions block and allocate memory. They are for command-line tools.
#ifndef CONCLAVE_RECOVERY_H
#define CONCLAVE_RECOVERY_H

#include <stdint.h>

#include "commit.h"
#include "first_number.h"

#define RECOVERY_NODES_MAX     9u
#define RECOVERY_GROUPS_MAX    16u
#define RECOVERY_TERMS         1000000u
#define RECOVERY_CLOSED_MS_MAX (WIRE_LONG_TTL_MS_MAX + WIRE_DELAY_MS_MAX)
#define RECOVERY_ERROR         400u

#define RECOVERY_REVOCATIONS_SHOWN 16u

enum recovery_result {
    RECOVERY_DONE,
    // A running node uses the directory. For a restore also: the directory has data, or the number
    // of groups differs. For a new backup: it would replace that of another cluster.
    RECOVERY_REFUSED,
    RECOVERY_ABSENT,  // the path is not a data directory
    RECOVERY_NOTHING, // the directory has no state that could be recovered
    RECOVERY_FAILED,  // reading, writing or loading the state failed
    RECOVERY_DAMAGED, // only for backups
};

struct recovery_group {
    uint64_t last_term, last_index; // of the newest entry
    uint64_t number;                // the highest revision or token that the group can have issued
    // The newest entry that this disk has lost; 0: none.
    uint64_t lost_term, lost_index;
    uint64_t cluster_uid; // 0: unknown
    uint64_t snapshot_index, snapshot_bytes;
    uint64_t torn_bytes; // of a write that was interrupted, and so never acknowledged
    uint32_t keys, locks, leases, sessions;
    uint32_t level;        // feature level
    bool copied;           // the files were copied or restored
    bool lost;             // the end of the log, or the vote, is lost
    char trouble[200];     // what is missing or damaged; "": nothing
    bool knows_identities; // the state has identities, so the cluster is secure
    bool has_old_gateways; // as in struct number_facts
    uint32_t revocations;
    struct wire_revocation revocation[RECOVERY_REVOCATIONS_SHOWN]; // the first of them
};

struct recovery {
    uint64_t cluster;
    uint16_t node;
    uint16_t node_count;                // 0: unknown
    uint16_t nodes[RECOVERY_NODES_MAX]; // the voters
    bool unfinished;                    // recovery_run() was interrupted in this directory
    bool bft;                           // the cluster ran in the Byzantine mode
    int64_t written_s;                  // time of the last write, in seconds since 1970; 0: unknown
    uint32_t groups;
    struct recovery_group group[RECOVERY_GROUPS_MAX];
};

// Reads the whole directory and changes nothing. Every result except RECOVERY_DONE sets error.
enum recovery_result recovery_inspect(const char *directory, struct recovery *found,
                                      char error[RECOVERY_ERROR]);
struct recovery_plan { // of the new cluster
    const uint16_t *nodes;
    uint16_t node_count;
    uint64_t closed_ms; // the cluster grants no lock for this time. At most RECOVERY_CLOSED_MS_MAX
    uint64_t first;     // tokens and revisions lie above it, and above the data's (first_number.h)
    uint64_t revoked_s; // the time now, to revoke all credentials. 0: don't
    uint32_t backup_s;  // the date of the backup that is restored. 0: none
};
// Starts a new cluster from the directory. First let recovery_inspect() check that the state loads.
enum recovery_result recovery_run(const char *directory, const struct recovery_plan *plan,
                                  char error[RECOVERY_ERROR]);

// recovery_inspect() and recovery_run() for disks that are open: one for each group, in order.
struct disk;
enum recovery_result recovery_inspect_on(struct disk *const *disks, uint32_t groups,
                                         struct recovery *found, char error[RECOVERY_ERROR]);
enum recovery_result recovery_run_on(struct disk *const *disks, uint32_t groups,
                                     uint64_t cluster_uid, const struct recovery_plan *plan,
                                     char error[RECOVERY_ERROR]);

#endif
