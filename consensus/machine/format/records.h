// The records of the replicated state, as they are in memory and in snapshots.
//
// This folder defines what nodes store and compare: these records, the stream of a snapshot
// (snapshot_format.h) and the hash function (hash.h). It has no state. A change here is a change of
// the disk format, and needs a feature level. Records refer to each other by slot number; 0 means
// none. Values are stored in lists of *pieces* of 60 bytes.
//
// A record grows at its end, with a feature level: see record_bytes(), and
// docs/internals/adding-an-operation.md.
#ifndef CONCLAVE_MACHINE_RECORDS_H
#define CONCLAVE_MACHINE_RECORDS_H

#include "commit.h"
#include "machine/machine.h"

struct cached_reply { // to one command of a session
    uint64_t sequence;
    uint64_t token;
    uint64_t amount;
    uint16_t op; // WIRE_OP_TXN for every reply with a value, also for that of a commit
    enum wire_status_code status;
    uint16_t detail;
    uint16_t value_length;
    uint32_t value;   // TXN: first piece of its results; DECIDE at level 0: slot of the decision
    uint32_t command; // hash of the command, which distinguishes it from others; 0 at level 0
};
static_assert(sizeof(struct cached_reply) == 40, "no padding: it is written to snapshots");

struct session {
    uint64_t id;         // number of the entry that opened it
    uint64_t nonce;      // from the client, so that a repeated open finds the session
    uint64_t highest;    // highest sequence so far
    uint64_t last_index; // number of its newest command, including retries
    uint64_t last_ns;
    struct cached_reply replies[WIRE_SESSION_WINDOW]; // by sequence % window
    uint64_t owner; // its identity's number. Snapshots have it from FEATURE_ACCESS on
    // Number of the entry that executed each of these commands. 0: that was before FEATURE_RETRY_NUMBERS.
    uint64_t executed[WIRE_SESSION_WINDOW];
};
static_assert(sizeof(struct session) == 48 + 48 * WIRE_SESSION_WINDOW, "no padding");

struct lease {
    uint64_t id;            // number of the entry that granted it
    uint64_t deadline_ns;   // of a pausable lease: before any outage, see lease_end_ns()
    uint64_t renewals : 48; // the renewals' number, or see LEASE_PAUSABLE
    uint64_t released : 16; // how many of its grants another session has released. Wraps around
    uint32_t ttl;           // see lease_ttl_ms()
    uint32_t claims;        // list of its claims, newest first
    uint32_t claim_count;
    uint32_t keys; // list of its keys, newest first
    uint32_t key_count : 32 - WIRE_OWNER_BITS;
    uint32_t owner : WIRE_OWNER_BITS;
    uint32_t taken;    // how many of its grants others have taken: forced or preempted
    uint16_t delay_ms; // lock-delay
    uint16_t note_length : 15;
    uint16_t ttl_in_seconds : 1; // otherwise in milliseconds
    uint32_t note;               // first piece
};
static_assert(WIRE_DELAY_MS_MAX <= UINT16_MAX, "a lock-delay fits its field");
static_assert(sizeof(struct lease) == 56, "no padding");

// From FEATURE_PAUSABLE_LEASES on, this bit of `renewals` marks a pausable lease. The lower bits
// are then machine_outages.paused_ms at its last renewal.
#define LEASE_PAUSABLE (1ull << 47)

static inline uint64_t lease_ttl_ms(const struct lease *lease) {
    return lease->ttl_in_seconds ? lease->ttl * 1000ull : lease->ttl;
}

enum claim_flag { // from FEATURE_KEPT_LOCKS on. A claim without a lease has none
    CLAIM_LISTENS = WIRE_ACQUIRE_LISTEN, // the holder is told when another client wants the lock
    CLAIM_KEEPS = WIRE_ACQUIRE_KEEP,     // the client caches the lock, and returns it when asked
    CLAIM_ACQUIRE_FLAGS = CLAIM_LISTENS | CLAIM_KEEPS,
    CLAIM_RECALLED = 4, // a holder that listens: another client has wanted the lock
    CLAIM_CONVERTS = 8, // the first waiter: it will replace its lease's shared grant
    CLAIM_CACHES = 16,  // from FEATURE_CACHES on, a holder that listens: see locks/cache.c
};

// A client's hold on a lock, or its wait in the queue. Each claim is in two lists: the holders
// or the queue of its lock, and the claims of its lease.
struct claim {
    uint64_t id;                     // number of the entry that requested it
    uint64_t token;                  // fencing token of a holder; 0: the client waits
    uint64_t session;                // session that requested it
    uint64_t since_ns;               // when the client began to hold or to wait
    uint64_t until_ns;               // end of the wait or of the lock-delay; UINT64_MAX: none
    uint32_t lock;                   // slot
    uint32_t lease;                  // slot; 0: the lease has ended, and the lock-delay still runs
    uint32_t prev, next;             // in the list of the lock
    uint32_t lease_prev, lease_next; // in the list of the lease
    uint32_t priority;               // of a candidate
    uint32_t value;                  // of a candidate: first piece
    uint16_t value_length;
    enum wire_mode mode;
    uint8_t name_index; // of its name in an ACQUIRE_ALL, whose claims share their id; else 0
    uint8_t together;   // how many claims of an ACQUIRE_ALL wait together; 0: this one waits alone,
                        // or holds
    uint8_t flags;      // enum claim_flag
    uint16_t owner;     // for quotas, if the claim's lease has ended or has no owner; else 0
};
static_assert(sizeof(struct claim) == 80, "no padding");

struct piece {     // part of a value or of a long name
    uint32_t next; // 0: this is the last one
    uint8_t bytes[60];
};
static_assert(sizeof(struct piece) == 64, "one cache line, no padding");
#define PIECE_BYTES 60u

// The name of a lock or key. Most names fit into the label. The end of a longer one is in pieces.
#define LABEL_INLINE 38u
struct label {
    uint32_t hash; // of space and name
    uint32_t more; // first piece of the end; 0: the whole name is here
    enum wire_space space;
    uint8_t length;
    uint8_t bytes[LABEL_INLINE];
};
static_assert(sizeof(struct label) == 48, "no padding");

// A lock, a semaphore or an election: a name that clients hold or wait for. All three have holders
// and a queue. An election has label.space WIRE_SPACE_ELECTION; its holder is the leader, and its
// waiters are the candidates. A semaphore has a limit. The record exists only while it has holders
// or waiters.
struct lock {
    uint64_t created;      // number of the entry that created this record
    uint32_t first_holder; // list of claims, newest first
    uint32_t holders;
    uint32_t first_waiter, last_waiter; // the queue, a list of claims
    uint32_t waiters;
    uint16_t limit;            // total permits of a semaphore; else 0
    enum wire_policy policy;   // of an election
    uint8_t has_listeners : 1; // 0: all holders that listen are recalled
    uint8_t has_caches : 1;    // 0: no holder has CLAIM_CACHES
    uint8_t reserved : 6;
    struct label label;
};
static_assert(sizeof(struct lock) == 80, "no padding");

enum upload_stage : uint16_t {
    UPLOAD_OPEN,  // parts can arrive, and a commit can use it
    UPLOAD_BOUND, // the upload is the value of a key
    UPLOAD_ENDED, // the upload's parts are being freed
};
struct upload_head {
    uint16_t present; // parts
    uint16_t freed;   // no part has a lower number
    uint16_t kind;    // WIRE_UPLOAD_VALUE or WIRE_UPLOAD_STEPS
    enum upload_stage stage;
};

// From level 13 on, `created` of a head can be one of these. No entry with such a low number can
// begin an upload: a NOOP, a RAISE_LEVEL and a SESSION_OPEN come first.
enum upload_role {
    UPLOAD_RETIRED = 1, // the upload is ended, but was the value of a key and can still be read
    UPLOAD_PRIVATE = 2, // an operand, results, or a reader's steps: no key and no events
    UPLOAD_PINNED = 3,  // from level 14 on: ended, and will be retired. See keys/retired.c
};

// The name of a record in WIRE_SPACE_UPLOAD. An upload has a head, and a record for each part. The head's value
// is the name of the key that the upload is for. The head's form is LARGE while the upload is open,
// so that its length counts for its owner, and EXPIRES unless the upload is bound. The deadline of
// a bound head has no effect until the upload is retired. It then stays at least until that time.
#define UPLOAD_HEAD UINT64_MAX
struct upload_name {
    uint64_t id;
    uint64_t part; // or UPLOAD_HEAD
};

// A key, a decision, or a record of an upload; label.space tells which.
struct key {
    uint64_t created;  // number of the entry, or enum upload_role
    uint64_t modified; // number of the entry
    union {
        uint64_t version; // 1 after creation; each change adds 1
        struct upload_head upload;
        uint64_t wrapped; // of a part: its first word, which keys/wrap.c has replaced; or 0
    };
    uint32_t lease; // slot; 0: none
    // The list of the lease, or of the forgotten decisions. With WIRE_FORM_EXPIRES: see key_deadline().
    uint32_t lease_prev, lease_next;
    uint32_t value; // first piece
    uint16_t value_length;
    uint16_t owner; // who has written it last; 0 once a forgotten decision may be deleted
    union {
        uint32_t forgotten_s;  // decisions: cluster time when it was forgotten; 0: it was not
        struct {               // all others
            uint32_t form : 8; // WIRE_FORM_*
            // Of a large value or an upload; for steps as if all parts were full.
            uint32_t length : 24;
        };
    };
    struct label label;
};
static_assert(sizeof(struct key) == 96, "no padding");

#define KEY_LENGTH_MASK 0xffffffu
static_assert(WIRE_LARGE_MAX <= KEY_LENGTH_MASK, "a length fits its field");

static inline uint8_t key_form(const struct key *key) {
    return key->label.space != WIRE_SPACE_DECISION ? key->form : 0;
}
static inline bool key_is_forgotten(const struct key *key) {
    return key->forgotten_s != 0 && key->label.space == WIRE_SPACE_DECISION;
}
static inline uint64_t key_deadline(const struct key *key) {
    return (uint64_t)key->lease_next << 32 | key->lease_prev;
}
static inline void key_store_deadline(struct key *key, uint64_t deadline_ns) {
    key->lease_prev = (uint32_t)deadline_ns;
    key->lease_next = (uint32_t)(deadline_ns >> 32);
}
static inline int32_t key_bytes(const struct key *key) { // of its name and its whole value
    return key->label.length + (key_form(key) & WIRE_FORM_LARGE ? key->length : key->value_length);
}

// A role or an identity. A removed identity stays until its room is needed and it owns nothing.
struct principal {
    uint64_t before_s; // see WIRE_ACCESS_REVOKE. 0 from FEATURE_FINAL_REVOCATION on
    uint32_t stamp;    // marks this identity's requests. Low bits: its number, which roles have too
    uint8_t kind;      // WIRE_ACCESS_ROLE, _IDENTITY or _REMOVE_IDENTITY
    uint8_t name_length;
    uint16_t value_length;
    uint8_t value[WIRE_VALUE_MAX]; // as in the request
    char name[WIRE_IDENTITY_MAX];
};
static_assert(sizeof(struct principal) == 16 + WIRE_VALUE_MAX + WIRE_IDENTITY_MAX, "no padding");

// One revoked key of a name, or the dates of a name. They are in seconds since 1970, and only rise.
struct revocation {
    uint64_t fingerprint; // 0: the record has the dates
    uint64_t before_s;    // the limit: credentials with an earlier date are revoked
    uint64_t revoked_s;   // when all credentials were last revoked
    uint64_t noted_s;     // the newest date of credentials that were used before their date
    uint8_t name_length;  // 0: all names
    uint8_t reserved[7];
    char name[WIRE_IDENTITY_MAX];
};
static_assert(sizeof(struct revocation) == 40 + WIRE_IDENTITY_MAX, "no padding");

// The part of the replicated state that is not in the pools.
struct machine_head {
    struct machine_limits agreed; // limits of the cluster; all 0 before the first NOOP
    uint64_t applied;             // log index of the last applied entry
    uint64_t time_ns;             // its cluster time
    uint64_t hash;                // machine_hash() after it
};
static_assert(sizeof(struct machine_head) == 48, "no padding: it is written to snapshots");

// What the cluster stores about itself, also replicated. All 0 at level 0; snapshots of that level
// do not contain it.
struct machine_cluster {
    uint32_t level;                       // feature level
    uint32_t room_kib;                    // limit of the state for full disks; 0: none
    uint64_t cluster_uid;                 // random, chosen when the cluster began
    uint64_t first_number;                // added to the applied index to get its number
    struct wire_seen seen[WIRE_SEEN_MAX]; // newest acknowledged entry of each voter; node 0: unused
};
static_assert(sizeof(struct machine_cluster) == 24 + 24 * WIRE_SEEN_MAX, "no padding");

// The numbers of the entries that last changed something. They count from FEATURE_COMMITS on.
struct machine_newest {
    uint64_t key, internal_key, access;
};
static_assert(sizeof(struct machine_newest) == 24, "no padding");

// The outages while there were leases, from FEATURE_PAUSABLE_LEASES on. See sessions/outage.c.
struct machine_outages {
    // The outages' sum. Cluster time has too few milliseconds to reach LEASE_PAUSABLE.
    uint64_t paused_ms;
    uint64_t resumed_ns; // the end of the last outage
};

// The commands and expiries that wait for caches, from FEATURE_CACHES on. See locks/cache.c.
#define WAITING_WRITERS 32u
struct machine_writers {
    uint64_t used; // a bit for each place
    struct waiting_writer {
        uint64_t writer;   // cache_writer(). 0: the place is free
        uint64_t names;    // a Bloom filter of the keys whose caches it has met
        uint64_t asked_ns; // when it has last caused notices
    } waiting[WAITING_WRITERS];
};
static_assert(sizeof(struct machine_writers) == 8 + 24 * WAITING_WRITERS, "no padding");

enum machine_table { // snapshots contain the tables in this order
    TABLE_PIECE,
    TABLE_SESSION,
    TABLE_LEASE,
    TABLE_LOCK,
    TABLE_CLAIM,
    TABLE_KEY,
    TABLE_PRINCIPAL,
    TABLE_REVOCATION,
    TABLES
};
#define TABLES_FIRST                                                                               \
    ((uint32_t)TABLE_PRINCIPAL) // of the first release, and of the head of a snapshot

// How much of a record exists at a feature level. Snapshots store that much, and the limit of the
// state counts that much, so that nodes of two releases agree. The rest of the record is zero.
static inline uint32_t record_bytes(enum machine_table table, uint32_t level) {
    switch (table) {
    case TABLE_PIECE:
        return sizeof(struct piece);
    case TABLE_SESSION:
        if (level < FEATURE_ACCESS) return offsetof(struct session, owner);
        if (level < FEATURE_RETRY_NUMBERS) return offsetof(struct session, executed);
        return sizeof(struct session);
    case TABLE_LEASE:
        return sizeof(struct lease);
    case TABLE_LOCK:
        return sizeof(struct lock);
    case TABLE_CLAIM:
        return sizeof(struct claim);
    case TABLE_KEY:
        return sizeof(struct key);
    case TABLE_PRINCIPAL:
        return sizeof(struct principal);
    case TABLE_REVOCATION:
        return sizeof(struct revocation);
    case TABLES:
        break;
    }
    return 0;
}

#endif
