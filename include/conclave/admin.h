// For operators: the members of a cluster, upgrades and backups. See docs/operating/members.md.
//
// These calls block. They need a cluster whose nodes all run this release or a later one. Otherwise
// they return CONCLAVE_BAD_REQUEST.
#ifndef CONCLAVE_ADMIN_H
#define CONCLAVE_ADMIN_H

#include <conclave.h>

#ifdef __cplusplus
extern "C" {
#endif

// ---------------------------------------------------------------- members

#define CONCLAVE_MEMBERS_MAX 15 // voters and learners
#define CONCLAVE_VOTERS_MAX  9

enum conclave_member_goal { CONCLAVE_GOAL_VOTER = 1, CONCLAVE_GOAL_LEARNER, CONCLAVE_GOAL_GONE };
enum conclave_member_state { // as the leader sees it
    CONCLAVE_MEMBER_WORKS,
    CONCLAVE_MEMBER_LEADS,
    CONCLAVE_MEMBER_SILENT,
    CONCLAVE_MEMBER_CATCHES_UP,
};

struct conclave_member {
    uint16_t id;
    uint16_t successor;  // the member leaves when this member votes. 0: none
    bool votes;          // otherwise it is a learner
    bool at_old_address; // the member was moved, but still answers where it was
    enum conclave_member_goal goal;
    enum conclave_member_state state;
    uint32_t behind;  // committed entries that the member lacks
    char address[56]; // HOST:PORT of its first group. "": not known
};

struct conclave_members {
    uint64_t version; // rises when a goal or an address changes
    uint16_t retired; // a new member needs a higher id
    uint32_t count;
    struct conclave_member list[CONCLAVE_MEMBERS_MAX];
};

// The members of the handle's group. All groups follow the first one, a little later.
enum conclave_status conclave_member_list(conclave_t *handle, struct conclave_members *members);

enum conclave_member_action {
    CONCLAVE_MEMBER_ADD = 1, // as a learner, which votes when it has caught up
    CONCLAVE_MEMBER_REMOVE,
    CONCLAVE_MEMBER_REPLACE, // adds `id`, and removes `old` when `id` votes
    CONCLAVE_MEMBER_MOVE,
    CONCLAVE_MEMBER_PROMOTE, // makes a permanent learner a voter
    CONCLAVE_MEMBER_LEAD,    // of the handle's group
};

struct conclave_member_request {
    enum conclave_member_action action;
    uint16_t id, old;
    const char *address; // ADD, REPLACE and MOVE: HOST:PORT. A name is resolved by this call
    bool learner;        // ADD: the member stays a learner
    bool force;          // REMOVE: even if the voters that remain have no working majority
    uint64_t version;    // CONCLAVE_CONFLICT if the members have another version. 0: any
    size_t size;
};

// Sets a goal, and returns when the cluster has stored it. The cluster then reaches the goal by
// itself, which conclave_member_list() shows. Use a handle of the first group. A repetition changes
// nothing, so call it again after CONCLAVE_TIMEOUT. CONCLAVE_MISMATCH: the change is refused. With
// that status, and for a bad address, `error` gets a sentence. Otherwise it is empty.
enum conclave_status conclave_member_change(conclave_t *handle,
                                            const struct conclave_member_request *change,
                                            char error[CONCLAVE_ERROR_BYTES])
    CONCLAVE_SIZED(conclave_member_change);

// Leadership returns to the healthy voter with the best rank: 1 is the best, and 0 means none.
#define CONCLAVE_RANK_MAX 9

// Like conclave_member_change(), and `version` is as in its request.
enum conclave_status conclave_member_rank(conclave_t *handle, uint16_t id, uint32_t rank,
                                          uint64_t version, char error[CONCLAVE_ERROR_BYTES]);

struct conclave_ranks {
    uint32_t count; // of the members that have a rank
    struct conclave_rank {
        uint16_t id;
        uint16_t rank;
        // If the member outranks the leader: what it waits for, in words. Otherwise "".
        char waits_for[60];
    } list[CONCLAVE_MEMBERS_MAX];
};

// In the handle's group.
enum conclave_status conclave_member_ranks(conclave_t *handle, struct conclave_ranks *ranks);

// ---------------------------------------------------------------- upgrades

// Raises the feature level of the handle's group, although nodes hold the level back. No node can
// then return to the older release. Returns when the group has the new level, which *level
// receives; `level` may be NULL. A repetition changes nothing, so call it again after
// CONCLAVE_TIMEOUT. CONCLAVE_MISMATCH: a member is down or runs an older release, and `error` gets
// a sentence. Otherwise it is empty.
enum conclave_status conclave_upgrade_confirm(conclave_t *handle, uint32_t *level,
                                              char error[CONCLAVE_ERROR_BYTES]);

// ---------------------------------------------------------------- backups

struct conclave_backup_sink {
    // Called for the bytes in order. If the cluster replaces its snapshot meanwhile, the copy begins again
    // at offset 0. Returning false ends the call with CONCLAVE_CANCELLED.
    bool (*write)(void *context, uint64_t offset, const void *bytes, size_t length);
    void *context;
    // Set before the first write.
    uint64_t bytes;
    uint64_t revision; // the copy has the state after this revision
    size_t size;
};

// Copies the state of the handle's group, as it was at one moment during this call.
// While the cluster answers, it waits up to five minutes for the nodes to write a snapshot.
enum conclave_status conclave_backup(conclave_t *handle, struct conclave_backup_sink *backup)
    CONCLAVE_SIZED(conclave_backup);

// The same for a cluster without a leader. The call asks all endpoints, which takes the handle's
// timeout if one is silent, and copies the snapshot and the log of the node with the newest entry.
// `node` gets its id. The copy can lack confirmed changes, and have others that were never
// confirmed. Its `revision` is not known, and is 0. CONCLAVE_NOT_FOUND: the nodes that answer have
// no data.
enum conclave_status conclave_backup_without_leader(conclave_t *handle,
                                                    struct conclave_backup_sink *backup,
                                                    uint16_t *node);

// Tells the handle's group that a backup of all groups is complete and stored, so that the health
// check knows of it. `taken_s` is when it began, in seconds since 1970.
enum conclave_status conclave_backup_saved(conclave_t *handle, uint64_t taken_s);

// Ends the lock-delay of a restore or recovery in the handle's group. `left_ms`, unless it is NULL,
// gets the time that was left: 0 if the locks were open. CONCLAVE_BAD_REQUEST: the cluster is below
// feature level 15.
enum conclave_status conclave_open_locks(conclave_t *handle, uint64_t *left_ms);

#ifdef __cplusplus
}
#endif

#endif
