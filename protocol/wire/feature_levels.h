// The features of the replicated state, and the feature level at which each one begins.
//
// During an upgrade, nodes of two releases apply the same log, and their states must stay equal. So
// a feature takes effect only when the cluster has its level: ask machine_has(). The leader raises
// the level when all nodes support it. The features of one release share a level, and the level of
// a feature never changes.
//
// Levels below FEATURE_LEVEL_OLDEST_SERVED are replayed, and never served: a leader raises the
// level before it takes a request. Only code that applies old logs or reads old snapshots may name
// them.
#ifndef CONCLAVE_FEATURE_LEVELS_H
#define CONCLAVE_FEATURE_LEVELS_H

enum feature {
    FEATURE_ORIGINAL = 0, // everything that the first release has

    FEATURE_CLUSTER_UID = 1,   // the cluster stores its level, cluster UID and first number
    FEATURE_ACKNOWLEDGED = 1,  // a TICK names the newest entry that each voter has acknowledged
    FEATURE_WAIT_FOR_ALL = 1,  // ACQUIRE_ALL can wait
    FEATURE_FORGET = 1,        // decisions have their own room, and can be listed and forgotten
    FEATURE_SESSION_CLOSE = 1, // a client can close its session
    FEATURE_COMMAND_MARKS = 1, // a session distinguishes commands that have the same sequence

    FEATURE_RAISE = 2, // the operation RAISE

    FEATURE_SNAPSHOT_PARTS = 3, // snapshots are encoded, and can have several parts

    FEATURE_MEMBERS = 4,     // the log has tables of members, and frames can have flags
    FEATURE_STATE_LIMIT = 4, // the leader limits the state while disks are full

    FEATURE_NOTES = 5, // leases can have notes

    FEATURE_ACCESS = 6, // roles, identities and quotas; requests name their sender

    FEATURE_RETRY_NUMBERS = 7,       // a retry gets the number of the entry that executed it
    FEATURE_CLOSED_LOCKS = 7,        // a restored cluster can grant nothing for some time
    FEATURE_RELEASE_NOTICES = 7,     // a holder learns that another client has released its grant
    FEATURE_GROWTH_RULES = 7,        // full disks stop only what enlarges the state
    FEATURE_EXACT_DECISION_ROOM = 7, // a refused decision adds no room for keys

    FEATURE_FINAL_REVOCATION = 8, // revocations only widen, are kept, and can name a fingerprint

    FEATURE_WHOLE_QUOTAS = 8, // quotas count all room that an identity takes
    FEATURE_LEASE_RIGHTS =
        8, // a lease needs `lock` or `write`; giving up an own claim needs nothing
    FEATURE_LEASE_IDENTITIES = 8, // WIRE_OP_LEASE_IDENTITIES

    FEATURE_BACKUP_PERMISSION = 9, // a role can have WIRE_MAY_BACKUP

    FEATURE_COMMITS = 10, // everything in commit.h and feed.h

    FEATURE_PUT_ANEW = 11, // WIRE_STEP_ANEW

    FEATURE_KEPT_LOCKS = 12, // enum wire_acquire_flag, and conversions

    FEATURE_EXCLUSIVE_GUARD = 13, // WIRE_COMPARE_EXCLUSIVE and WIRE_GUARD_EXCLUSIVE
    FEATURE_COMMIT_RESULTS = 13,  // commits have all that transactions have, see commit.h
    FEATURE_RETIRED_VALUES = 13,  // a large value stays readable after its key has changed
    FEATURE_END_NOTICES = 13,     // a holder learns that its lease or its grant has ended
    FEATURE_LONG_COMMITS = 13,    // a commit can have WIRE_LONG_STEPS_MAX steps
    FEATURE_PAUSABLE_LEASES = 13, // WIRE_LEASE_PAUSABLE
    FEATURE_SHARED_KEYS = 13,     // shared keys can be changed, and can have a scope
    FEATURE_VALUE_RESERVE = 13,   // new large values leave room to replace the others
    FEATURE_TOLD_QUOTAS = 13,     // WIRE_OP_RIGHTS tells the caller's quotas
    FEATURE_PACKS = 13,           // a log entry can have several commands, see command_pack.h

    FEATURE_BFT_STATE_LIMIT = 13,   // the Byzantine mode has FEATURE_STATE_LIMIT too
    FEATURE_VOTED_CHECKPOINTS = 13, // backups refuse an early BFT_ENTRY_CHECKPOINT; none is ignored

    FEATURE_PINNED_VALUES = 14, // a transaction can return each value that it removes
    FEATURE_KEEP_OWNER = 14,    // WIRE_STEP_KEEP_OWNER
    FEATURE_LOG_SIZES = 14,     // followers tell their leader how much their logs can hold
    FEATURE_BACKUP_DATE = 14,   // WIRE_OP_BACKUP_SAVED
    FEATURE_RANKS = 14,         // WIRE_CHANGE_RANK

    FEATURE_CACHES = 15,       // WIRE_OP_CACHE
    FEATURE_OPEN_LOCKS = 15,   // WIRE_OP_OPEN_LOCKS, and locks can be closed for the longest TTL
    FEATURE_ROLE_REMOVAL = 15, // the members of a removed role lose its name
    FEATURE_PIN_QUOTAS = 15,   // a pinned value counts for its reader
    FEATURE_LISTS = 15,        // everything in lists.h

    FEATURE_FORGET_PREFIX = 15, // WIRE_OP_FORGET_PREFIX
};

#define FEATURE_LEVEL_OLDEST_SERVED 14u // that of release 0.8.0
#define FEATURE_LEVEL_NEWEST        15u // the highest level that this release supports

#endif
