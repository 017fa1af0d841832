// The operations of the service: layout of requests, replies and events on the network.
//
// The leader validates the request of a logged operation once, and copies it to the log unchanged.
// So `wire_request` is also the format of commands in the log.
//
// The layout rules of conclave_wire.h also apply here. docs/reference/semantics.md describes what
// each operation promises.
#ifndef CONCLAVE_OPS_H
#define CONCLAVE_OPS_H

#include "base.h"
#include "conclave_wire.h"

// Shortest and longest TTL of a lease, in milliseconds. commit.h allows longer ones.
#define WIRE_TTL_MS_MIN 10u
#define WIRE_TTL_MS_MAX (24u * 60u * 60u * 1000u)
// Longest lock-delay, in milliseconds.
#define WIRE_DELAY_MS_MAX 60000u
// `wait_ms` of LOCK_ACQUIRE, ACQUIRE_ALL and CAMPAIGN. 0: don't wait; WIRE_WAIT_FOREVER: no limit.
#define WIRE_WAIT_FOREVER UINT64_MAX
// Other waits are at most as long as the longest TTL.
#define WIRE_WAIT_MS_MAX WIRE_TTL_MS_MAX

// A session can have this many open sequence numbers. The cluster stores as many answers.
#define WIRE_SESSION_WINDOW 32u
// In the sequence of a SESSION_OPEN: the client can do without this session. The leader answers
// WIRE_FULL if half of the table is in use, so that other clients still get their first session.
#define WIRE_SESSION_OPTIONAL (1ull << 63)

// ---------------------------------------------------------------- operations

// operations.def describes them all.
enum wire_op {
#define OPERATION(symbol, number, ...) symbol = number,
#include "operations.def"
#undef OPERATION
};

static inline int wire_op_is_logged(uint16_t op) {
    return op > 0 && op < 64;
}
static inline int wire_op_is_command(uint16_t op) { // logged or internal: may be in the log
    return (op & 0x7fff) < 64;
}
static inline int wire_op_is_read(uint16_t op) {
    return (op >= 64 && op < 80) || (op >= 88 && op < 96);
}
static inline int wire_op_is_local(uint16_t op) {
    return op >= 96 && op < 112;
}
static inline int wire_op_is_internal(uint16_t op) {
    return op >= 0x8001;
}

enum wire_space : uint8_t { // the same name in two spaces means two different things
    WIRE_SPACE_LOCK = 0,
    WIRE_SPACE_ELECTION = 1,
    WIRE_SPACE_KEY = 2,
    WIRE_SPACE_DECISION = 3,
    WIRE_SPACES,             // those that GET and WATCH can name. As a space it means "none"
    WIRE_SPACE_INTERNAL = 5, // see commit.h
};
#define WIRE_RANGE_NAMES     1u // in `mode` of RANGE
#define WIRE_RANGE_DECISIONS 2u
#define WIRE_WATCH_PREFIX    0x80u // in `mode` of WATCH: all names that begin with `name`

enum wire_mode : uint8_t { // how a lock is held
    WIRE_MODE_EXCLUSIVE = 0,
    WIRE_MODE_SHARED = 1,
    WIRE_MODE_PERMIT = 2, // one permit of a semaphore that has `count`
    WIRE_MODES
};

enum wire_lease_flag { // bits in the `mode` of LEASE_GRANT
    // The lease outlasts outages, and lasts until an entry ends it. Such leases are for the clients
    // of other protocols (docs/reference/etcd.md). LEASE_KEEPALIVE can add this flag.
    WIRE_LEASE_PAUSABLE = 1,
    WIRE_LEASE_FOR_SHARED = 2, // for shared keys (commit.h), so `read` for some prefix is enough
};

#define WIRE_GATEWAY_NOTE "gateway " // the beginning of the note of a gateway's own lease

enum wire_acquire_flag {     // bits: what the holder of a lock asks for
    WIRE_ACQUIRE_LISTEN = 1, // the client gets WIRE_WANTED when another client wants the lock
    WIRE_ACQUIRE_KEEP = 2,   // with LISTEN: the holder may be idle, so tries wait a moment
};
// A grant is *recalled* when its holder was sent WIRE_WANTED. The answer to a renewal has the sum
// of this hash over the lease's recalled grants. The hash is never 0.
static inline uint32_t wire_recall_mark(uint64_t token) {
    return (uint32_t)(token * token * 0x9e3779b97f4a7c15ull >> 32) | 1;
}

enum wire_policy : uint8_t {  // selects the next leader; fixed while a client leads or waits
    WIRE_POLICY_FIFO = 0,     // the candidate that has waited longest
    WIRE_POLICY_PRIORITY = 1, // the highest priority; among equals, the longest wait
    WIRE_POLICY_PREEMPT = 2,  // like PRIORITY, and a higher priority replaces the leader at once
    WIRE_POLICIES
};

enum wire_put : uint8_t {
    WIRE_PUT_ANY = 0,
    WIRE_PUT_CREATE = 1,     // only if the key does not exist, else CONFLICT
    WIRE_PUT_REPLACE = 2,    // only if the key exists, else NOT_FOUND
    WIRE_PUT_SEQUENTIAL = 3, // name: a prefix; the revision in WIRE_SEQUENTIAL_DIGITS is appended
    WIRE_PUTS
};
#define WIRE_SEQUENTIAL_DIGITS 20u // decimal digits of 2^64, so that names sort by age

// The numbers of a request. Each operation gives them names of its own, see operations.def.
#define WIRE_REQUEST_NUMBERS                                                                       \
    union {                                                                                        \
        uint64_t lease;                                                                            \
        uint64_t first_event; /* WATCH */                                                          \
        uint64_t stream;      /* BACKUP */                                                         \
        uint64_t now_s;       /* ACCESS_CHANGE, NOTE_EARLY: the leader's wall clock */             \
        uint64_t ago_ns;      /* WATCH with revision 0 */                                          \
        uint64_t first_part;  /* READ_LIST */                                                      \
    };                                                                                             \
    union {                                                                                        \
        uint64_t token;         /* fencing token of a grant */                                     \
        uint64_t nonce;         /* SESSION_OPEN, LIST: random, not 0 */                            \
        uint64_t delay_ms;      /* LEASE_GRANT: lock-delay */                                      \
        uint64_t claim;         /* CANCEL, CLAIM */                                                \
        uint64_t acquire_flags; /* LOCK_ACQUIRE, LEASE_KEEPALIVE */                                \
        uint64_t priority;      /* CAMPAIGN */                                                     \
        uint64_t version;       /* PUT, DELETE, MEMBER_CHANGE */                                   \
        uint64_t revision;      /* FORGET, WATCH, BACKUP */                                        \
        uint64_t page;          /* LEASE_LIST, PLACES */                                           \
        uint64_t lost_leader;   /* STATUS */                                                       \
        uint64_t fingerprint;   /* ACCESS_CHANGE, NOTE_EARLY */                                    \
        uint64_t upload;        /* UPLOAD, COMMIT, READ_PART */                                    \
        uint64_t state_hash;    /* TICK */                                                         \
        uint64_t list_id;       /* READ_LIST */                                                    \
    };                                                                                             \
    union {                                                                                        \
        uint64_t amount;                                                                           \
        uint64_t ttl_ms;      /* LEASE_GRANT */                                                    \
        uint64_t wait_ms;     /* LOCK_ACQUIRE, ACQUIRE_ALL, CAMPAIGN, WATCH */                     \
        uint64_t addend;      /* ADD */                                                            \
        uint64_t least;       /* RAISE */                                                          \
        uint64_t skip;        /* lists: records to leave out */                                    \
        uint64_t total;       /* UPLOAD */                                                         \
        uint64_t offset;      /* BACKUP */                                                         \
        uint64_t room_kib;    /* LIMIT_STATE */                                                    \
        uint64_t first_trace; /* TRACES */                                                         \
        uint64_t applied;     /* TICK */                                                           \
        uint64_t before_s;    /* ACCESS_CHANGE */                                                  \
        uint64_t issued_s;    /* NOTE_EARLY */                                                     \
        uint64_t taken_s;     /* BACKUP_SAVED */                                                   \
        uint64_t timeout_us;  /* SUBSCRIBE */                                                      \
        uint64_t level;       /* RAISE_LEVEL */                                                    \
        uint64_t most;        /* LIST */                                                           \
        uint64_t proof;       /* reads of parts, see lists.h */                                    \
    }

struct wire_request { // followed by name, then value, then zero padding to 8
    struct wire_head head;
    uint64_t session;  // 0 for SESSION_OPEN, reads, watches and local operations
    uint64_t sequence; // logged: 1 more for each new request of the session, the same for
                       // retries; else: any number, which the reply repeats
    uint16_t op;       // enum wire_op
    uint8_t mode;
    uint8_t name_length;
    uint16_t value_length;
    uint16_t count;
    WIRE_REQUEST_NUMBERS;
};
static_assert(sizeof(struct wire_request) == 56, "request is 56 bytes");

// The longest command, which is also the longest log entry: header, name, value, padding.
#define WIRE_COMMAND_MAX 1336u
static_assert(WIRE_COMMAND_MAX == PADDED(56u + WIRE_NAME_MAX + WIRE_VALUE_MAX), "padded sum");
static_assert(WIRE_COMMAND_MAX + sizeof(struct wire_entry) <= WIRE_APPEND_ENTRY_BYTES,
              "one entry always fits one frame");

// ---------------------------------------------------------------- answers

// Status codes. The wire, the state machine and the client library use the same numbers, so never
// change them. conclave.h repeats them as CONCLAVE_*; client/library/status.c checks that they are
// equal.
enum wire_status_code : uint16_t {
    WIRE_OK = 0,
    WIRE_QUEUED = 1,     // not an error: the claim is waiting in the queue
    WIRE_NOT_LEADER = 2, // leader, leader_endpoint: 0 if unknown
    WIRE_BUSY = 3,       // refused before anything happened: try again
    WIRE_NO_LEASE = 4,   // never granted, revoked, or expired and removed
    WIRE_LEASE_EXPIRED = 5,
    WIRE_NOT_HOLDER = 6,  // this token does not hold this lock, or this leadership
    WIRE_WOULD_BLOCK = 7, // held, and the request does not wait; token: token of a holder
    WIRE_WAIT_TIMEOUT = 8,
    WIRE_STALE_TOKEN = 9,
    WIRE_TOO_LARGE = 10,
    WIRE_FULL = 11,      // a table or a lease is full; detail: enum wire_table
    WIRE_COMPACTED = 12, // the history no longer has the events that a watch asks for
    WIRE_BAD_REQUEST = 13,
    WIRE_UNAUTHENTICATED = 14, // the node accepts only sealed frames
    WIRE_DENIED = 15,          // detail: the missing enum wire_permission, or enum wire_denial
    WIRE_UNKNOWN = 16,         // client side only: the result is not known
    WIRE_NO_SESSION = 17,      // never opened, or forgotten: open another session, don't retry
    WIRE_STALE_SEQUENCE = 18,  // older than the session's window: not executed now, maybe before
    WIRE_MISMATCH = 19,    // the name is in use with another mode, permits or policy; or the value
                           // is not a number; or several holders have this token: add the lease
    WIRE_CONFLICT = 20,    // the key has another version; token, amount: its revision and version
    WIRE_NOT_FOUND = 21,   // no such key, decision or leader
    WIRE_CANCELLED = 22,   // the client itself cancelled the wait
    WIRE_PREEMPTED = 23,   // a candidate with higher priority leads now
    WIRE_FORCED = 24,      // an operator released it by force
    WIRE_OTHER_GROUP = 25, // a name belongs to another Raft group; nothing happened
    WIRE_STATUS_COUNT,
    // No reply has these.
    WIRE_WANTED = 63,    // only in events
    ENGINE_TIMEOUT = 64, // the client's own results, as in conclave.h
    ENGINE_CLOSED = 65,
    ENGINE_LIMIT = 66,
    ENGINE_SYSTEM = 67,
};

// The `detail` of WIRE_BUSY if caches have a key that the command would change (WIRE_OP_CACHE). The
// command was in the log, but its session has not stored this answer: a retry is executed.
#define WIRE_BUSY_CACHED 1u

// The numbers of a reply. Each operation gives them names of its own, see operations.def.
#define WIRE_REPLY_NUMBERS                                                                         \
    union {                                                                                        \
        uint64_t token;        /* fencing token of a grant */                                      \
        uint64_t new_session;  /* SESSION_OPEN */                                                  \
        uint64_t new_lease;    /* LEASE_GRANT */                                                   \
        uint64_t granted_ms;   /* LEASE_TTL: the whole TTL */                                      \
        uint64_t taken;        /* LEASE_KEEPALIVE */                                               \
        uint64_t queued_claim; /* with WIRE_QUEUED */                                              \
        uint64_t revision;     /* keys, decisions, WATCH */                                        \
        uint64_t stream;       /* BACKUP */                                                        \
        uint64_t next_page;    /* LEASE_LIST, PLACES */                                            \
        uint64_t renewed;      /* KEEPALIVE_MANY: one bit for each of the first 64 leases */       \
        uint64_t dates;        /* with WIRE_DENIED_REVOKED: 0, or see wire_dates_encode() */       \
        uint64_t term;         /* SUBSCRIBE */                                                     \
        uint64_t proof;        /* LIST and reads of parts, see lists.h */                          \
        uint64_t leader;       /* with WIRE_NOT_LEADER: its node id */                             \
    };                                                                                             \
    union {                                                                                        \
        uint64_t amount;                                                                           \
        uint64_t ttl_ms;          /* LEASE_GRANT, LEASE_KEEPALIVE */                               \
        uint64_t remaining_ms;    /* LEASE_TTL, OPEN_LOCKS */                                      \
        uint64_t version;         /* PUT, DELETE */                                                \
        uint64_t sum;             /* ADD, RAISE */                                                 \
        uint64_t succeeded;       /* TXN: 1 if the `then` branch was executed, else 0 */           \
        uint64_t ours;            /* DECIDE: 1 if this request made the decision, else 0 */        \
        uint64_t blocking;        /* TXN, COMMIT, ACQUIRE_ALL refused: which part of it */         \
        uint64_t total;           /* lists: records; FORCE_RELEASE: holders; BACKUP: bytes */      \
        uint64_t next_event;      /* WATCH */                                                      \
        uint64_t next_trace;      /* TRACES */                                                     \
        uint64_t leader_lease;    /* LEADER */                                                     \
        uint64_t renewed_more;    /* KEEPALIVE_MANY: the other leases */                           \
        uint64_t before_s;        /* ACCESS_CHANGE: the name's limit */                            \
        uint64_t part;            /* reads of parts */                                             \
        uint64_t leader_endpoint; /* with WIRE_NOT_LEADER */                                       \
    }

struct wire_reply { // followed by `value_length` bytes, then zero padding to 8
    struct wire_head head;
    uint64_t session;
    uint64_t sequence;
    uint16_t op;
    enum wire_status_code status;
    uint16_t value_length;
    // WIRE_FULL: enum wire_table; MEMBER_CHANGE: enum wire_refusal; LEASE_KEEPALIVE: how many of the
    // lease's grants were released from another session than their own, modulo 2^16;
    // CLAIM: 1 if the holder is recalled; else 0
    uint16_t detail;
    WIRE_REPLY_NUMBERS;
    uint64_t index; // number of the last log entry that was applied
};
static_assert(sizeof(struct wire_reply) == 56, "reply is 56 bytes");

// The longest value of a reply that is the only message of its frame. It has room for a key with
// the longest name and value, and for the event that reports this key.
#define WIRE_ANSWER_MAX 1368u
static_assert(WIRE_ANSWER_MAX == WIRE_FRAME_MAX - 48u - 56u, "frame less its headers");

enum wire_table {
    WIRE_TABLE_SESSION = 1,
    WIRE_TABLE_LEASE,
    WIRE_TABLE_LOCK, // names with holders, waiters or candidates
    WIRE_TABLE_CLAIM,
    WIRE_TABLE_KEY,
    WIRE_TABLE_PIECE,        // memory for values and long names
    WIRE_TABLE_LEASE_CLAIMS, // not a table: one lease is at WIRE_LEASE_CLAIMS_MAX
    WIRE_TABLE_LEASE_KEYS,   // one lease is at WIRE_LEASE_KEYS_MAX
    WIRE_TABLE_DECISION,     // from level 1 on decisions have their own space
    WIRE_TABLE_DISK,         // not a table: the disks have no room for a larger snapshot
    WIRE_TABLE_PRINCIPAL,    // roles and identities
    WIRE_TABLE_QUOTA,        // plus enum wire_quota: the client's identity has used it up
    WIRE_TABLE_REVOCATION = 32,
};

// One log entry ends a lease with all its claims and keys, and blocks other entries meanwhile: for
// about 10 ms with this many locks, 30 ms with this many keys. Both are far below the election
// timeout.
#define WIRE_LEASE_CLAIMS_MAX 65536u // locks held, waits and candidacies
#define WIRE_LEASE_KEYS_MAX   65536u

// Notifies a client that the state of its claim has changed. The node sends it to the address of
// the last request for this claim. It may be lost: see WIRE_OP_SUBSCRIBE and WIRE_OP_CLAIM. A
// waiter gets WIRE_OK (granted), WIRE_WAIT_TIMEOUT, WIRE_CANCELLED, WIRE_FORCED, WIRE_LEASE_EXPIRED
// or WIRE_NO_LEASE (revoked). A holder gets WIRE_PREEMPTED, WIRE_FORCED, or WIRE_NOT_HOLDER (another
// client has released the grant with its token). With WIRE_ACQUIRE_LISTEN it also gets WIRE_WANTED,
// perhaps several times, and its events go to the address of the lease's last request with that
// flag.
//
// A holder also gets the following.
//   WIRE_NO_LEASE       Another session than the grant's has revoked the lease.
//   WIRE_LEASE_EXPIRED  Only with WIRE_ACQUIRE_LISTEN: the lease has expired.
//   WIRE_STALE_TOKEN    Only with WIRE_ACQUIRE_LISTEN: another session than the grant's has released
//                       it or converted it up, and has named its lease. That session can belong
//                       to the holder itself.
// The first two end all grants of the lease. An address may get the event for only one of them.
//
// If the node has no address for a claim, it uses the one from which the lease was last
// granted or renewed with LEASE_KEEPALIVE.
struct wire_event {
    struct wire_head head;
    uint64_t session;
    uint64_t claim;
    uint64_t lease;
    uint64_t token; // of the grant; 0: none
    enum wire_status_code status;
    uint16_t reserved16;
    uint32_t id; // for WIRE_OP_ACKNOWLEDGE. 0 unless the client has subscribed
    uint64_t index;
};
static_assert(sizeof(struct wire_event) == 56, "event is 56 bytes");

static inline const void *wire_request_name(const struct wire_request *request) {
    return (const uint8_t *)request + sizeof *request;
}
static inline const void *wire_request_value(const struct wire_request *request) {
    return (const uint8_t *)request + sizeof *request + request->name_length;
}
static inline const void *wire_reply_value(const struct wire_reply *reply) {
    return (const uint8_t *)reply + sizeof *reply;
}

// ---------------------------------------------------------------- parts of values

struct wire_claim {    // one holder, waiter, leader or candidate
    uint64_t claim;    // number of the log entry that requested it
    uint64_t lease;    // 0: the lease has ended, and its lock-delay still runs
    uint64_t token;    // 0 while waiting
    uint64_t session;  // session that requested it
    uint64_t since_ms; // for how long it has held or waited
    uint32_t priority; // of a candidate
    uint16_t limit;    // total permits
    uint8_t mode;      // locks: enum wire_mode; elections: enum wire_policy
    uint8_t reserved;
};
static_assert(sizeof(struct wire_claim) == 48, "claim is 48 bytes");

// The note of a lease says who holds it. The cluster only stores it. libconclave writes five texts with
// a zero between them: process id, host, user, program, and a remark.
#define WIRE_NOTE_MAX 420u

struct wire_place { // a claim in a list; followed by name, its lease's note, and padding to 8
    struct wire_claim claim;
    uint8_t name_length;
    uint8_t reserved8;
    uint16_t note_length;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_place) == 56, "place is 56 bytes");
static_assert(56u + WIRE_NAME_MAX + WIRE_NOTE_MAX + 7u <= WIRE_ANSWER_MAX, "each place fits");

#define WIRE_WANTED_MAX 16u // names in one ACQUIRE_ALL: one entry may serve the queues of all
struct wire_wanted { // a lock of ACQUIRE_ALL; followed by the name, no padding; each name once
    enum wire_mode mode;
    uint8_t name_length;
    uint16_t count; // as in LOCK_ACQUIRE
};
static_assert(sizeof(struct wire_wanted) == 4, "wanted is 4 bytes");

struct wire_key {      // followed by name, then value, then zero padding to 8
    uint64_t created;  // revision
    uint64_t modified; // revision
    uint64_t version;  // 1 after creation; each change adds 1
    uint64_t lease;    // the key is deleted when this lease ends; 0: none
    uint8_t name_length;
    uint8_t form; // see commit.h
    uint16_t value_length;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_key) == 40, "key is 40 bytes");
static_assert(PADDED(40u + WIRE_NAME_MAX + WIRE_VALUE_MAX) <= WIRE_ANSWER_MAX,
              "the largest key can be read");

struct wire_lease {
    uint64_t lease;
    uint64_t remaining_ms; // 0: expired, and about to be removed
    uint32_t ttl_ms;       // UINT32_MAX: at least that. LEASE_TTL answers the exact number
    uint32_t delay_ms;
    uint32_t claims; // locks and leaderships held or waited for
    uint32_t keys;
};
static_assert(sizeof(struct wire_lease) == 32, "lease is 32 bytes");

// A transaction consists of wire_txn, the comparisons, the actions of the `then` branch and those
// of the `else` branch, in this order, each padded to 8 bytes. If all comparisons are true, the
// `then` branch is executed, otherwise the `else` branch. If one action is refused, nothing is
// changed: the reply's status is the reason, and amount is the index of the action. A branch can
// change each name only once. A GET sees the earlier changes of its branch.
#define WIRE_TXN_MAX 32u // comparisons and actions together: limits the work of one log entry
struct wire_txn {
    uint8_t compares, thens, elses;
    uint8_t reserved[5];
};
static_assert(sizeof(struct wire_txn) == 8, "transaction is 8 bytes");

enum wire_compare_what : uint8_t {
    WIRE_COMPARE_VERSION = 0,  // with `number`; a missing key has 0
    WIRE_COMPARE_REVISION = 1, // `modified` with `number`; a missing key has 0
    WIRE_COMPARE_VALUE = 2,    // bytes of the values; false if the key is missing
    WIRE_COMPARE_LOCK = 3,     // `number` is a fencing token. EQUAL: it holds the lock
    WIRE_COMPARE_LEADER = 4,   // the same for an election
    // Like LOCK, but the token must hold the lock in WIRE_MODE_EXCLUSIVE. So it fails after a
    // conversion down, and for a permit. From FEATURE_EXCLUSIVE_GUARD on.
    WIRE_COMPARE_EXCLUSIVE = 5,
    WIRE_COMPARES
};
enum wire_relation : uint8_t {
    WIRE_EQUAL = 0,
    WIRE_NOT_EQUAL = 1,
    WIRE_LESS = 2, // the current value is less than the given one; not for tokens
    WIRE_GREATER = 3,
    WIRE_RELATIONS
};
struct wire_compare { // followed by name, then value
    enum wire_compare_what what;
    enum wire_relation relation;
    uint8_t name_length;
    uint8_t reserved;
    uint16_t value_length;
    uint16_t reserved16;
    uint64_t number;
};
static_assert(sizeof(struct wire_compare) == 16, "compare is 16 bytes");

struct wire_action { // followed by name, then value
    uint8_t op;      // WIRE_OP_GET, PUT, DELETE or ADD
    uint8_t mode;    // PUT: enum wire_put, but not SEQUENTIAL
    uint8_t name_length;
    uint8_t reserved;
    uint16_t value_length;
    uint16_t reserved16;
    uint64_t lease;  // PUT
    uint64_t amount; // ADD: addend
};
static_assert(sizeof(struct wire_action) == 24, "action is 24 bytes");

struct wire_result { // result of one action; followed by the value of a GET, padded to 8
    enum wire_status_code status; // WIRE_OK, NOT_FOUND (GET, DELETE), TOO_LARGE (a long GET)
    uint16_t value_length;
    uint32_t reserved;
    uint64_t revision;
    uint64_t number; // version; ADD: the sum
};
static_assert(sizeof(struct wire_result) == 24, "result is 24 bytes");

enum wire_what : uint8_t { // what happened
    WIRE_WHAT_GRANTED = 1, // a client acquired the lock, or was elected
    WIRE_WHAT_RELEASED,    // the holder released the lock, or the leader resigned
    WIRE_WHAT_ENDED,       // its lease expired or was revoked: a grant, or a key
    WIRE_WHAT_FORCED,      // an operator released it by force
    WIRE_WHAT_PREEMPTED,   // a candidate with a higher priority replaced the leader
    WIRE_WHAT_PROCLAIMED,  // the leader published a value
    WIRE_WHAT_PUT,
    WIRE_WHAT_DELETED,
    WIRE_WHAT_DECIDED,
    WIRE_WHAT_PART, // only FEED reports this one and the next, see feed.h
    WIRE_WHAT_DROPPED,
    WIRE_WHATS
};
struct wire_happened { // a watch's event; followed by name, then value, then padding to 8
    uint64_t revision; // the number of the command that has caused it
    uint64_t lease;
    uint64_t token;  // locks and elections: token of the grant; keys: version
    uint32_t number; // of the event in its revision, from 0
    enum wire_what what;
    enum wire_space space;
    uint8_t name_length;
    uint8_t form;          // see commit.h
    uint16_t value_length; // of a leader, key or decision
    uint16_t reserved16;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_happened) == 40, "happened is 40 bytes");

struct wire_moment { // a point in the recent past, at which a watch can begin
    uint64_t ago_ns;
    uint64_t revision; // the newest one at that time
};
static_assert(sizeof(struct wire_moment) == 16, "moment is 16 bytes");

struct wire_expiry { // EXPIRE_LEASES: has no effect unless `term` and `renewals` match
    uint64_t lease;
    uint64_t term;     // the leader's term when it proposed this; must be the entry's term
    uint64_t renewals; // number of renewals of this lease that the leader had seen
};
static_assert(sizeof(struct wire_expiry) == 24, "expiry is 24 bytes");

// EXPIRE_WAITS: has no effect unless this claim still waits, or its lock-delay still runs.
struct wire_wait_expiry {
    uint64_t claim;
    uint64_t lock;  // number of the log entry that created the lock's record
    uint64_t lease; // 0: a lock-delay
};
static_assert(sizeof(struct wire_wait_expiry) == 24, "wait expiry is 24 bytes");

#define WIRE_LIMITS_BYTES 24u // RAISE_LIMITS: struct machine_limits

// RAISE_LEVEL: numbers that a cluster gets once, when a leader first raises its level above 0.
struct wire_level {
    uint64_t cluster_uid;  // random id of this cluster, not 0; an existing one is kept
    uint64_t first_number; // numbers count from here; only before the first session
};
static_assert(sizeof(struct wire_level) == 16, "level is 16 bytes");
#define WIRE_FIRST_NUMBER_MAX (1ull << 53) // so that doubles can store tokens exactly

// TICK: the newest entry that a node has acknowledged, as far as the leader knows.
struct wire_seen {
    uint16_t node;
    uint16_t reserved16;
    uint32_t reserved;
    uint64_t term; // of that entry
    uint64_t index;
};
static_assert(sizeof(struct wire_seen) == 24, "seen is 24 bytes");
#define WIRE_SEEN_MAX 9u // voters

// ---------------------------------------------------------------- members

enum wire_change {           // the `mode` of MEMBER_CHANGE
    WIRE_CHANGE_NOTHING = 0, // only lists the members
    WIRE_CHANGE_ADD,
    WIRE_CHANGE_REMOVE,
    WIRE_CHANGE_REPLACE,
    WIRE_CHANGE_MOVE,    // to another address
    WIRE_CHANGE_PROMOTE, // a learner to a voter
    WIRE_CHANGE_LEAD,    // transfers the leadership to the member
    WIRE_CHANGE_RANK,    // sets the preference for it as the leader
    WIRE_CHANGES
};
#define WIRE_CHANGE_LEARNER 1u // flags, ADD: the new member stays a learner
#define WIRE_CHANGE_FORCE   2u // flags, REMOVE: even if no working majority remains

struct wire_member_change {
    uint8_t ip[16]; // ADD, REPLACE, MOVE: as in wire_member
    uint16_t port;
    uint16_t id; // REPLACE: of the new member
    union {
        uint16_t old;  // REPLACE: the member that leaves
        uint16_t rank; // RANK: as in wire_member
    };
    uint16_t flags;
};
static_assert(sizeof(struct wire_member_change) == 24, "change is 24 bytes");

enum wire_refusal { // the `detail` of WIRE_MISMATCH
    WIRE_REFUSAL_NO_MEMBER = 1,
    WIRE_REFUSAL_ID_IN_USE,
    WIRE_REFUSAL_ID_RETIRED, // the id is not above those of removed members
    WIRE_REFUSAL_ADDRESS,    // another member has it, or the ports of its groups don't fit
    WIRE_REFUSAL_MEMBERS,    // too many
    WIRE_REFUSAL_VOTERS,     // too many
    WIRE_REFUSAL_LAST_VOTER,
    WIRE_REFUSAL_LEAVING,     // the member is being removed
    WIRE_REFUSAL_MAJORITY,    // no working majority would remain
    WIRE_REFUSAL_CANNOT_LEAD, // the member is no working voter
};

enum wire_progress_state : uint32_t { // of a member, as its leader sees it
    WIRE_PROGRESS_WORKS = 0,
    WIRE_PROGRESS_LEADS,
    WIRE_PROGRESS_SILENT,
    WIRE_PROGRESS_CATCHES_UP,
    WIRE_PROGRESS_LIES, // in the Byzantine mode, where every node reports on all others
};
struct wire_progress {
    uint32_t behind; // entries
    enum wire_progress_state state;
};
enum wire_obstacle : uint8_t { // why the leader does not hand over to a member with a better rank
    WIRE_OBSTACLE_NONE = 0,
    WIRE_OBSTACLE_ABSENT,   // the member is silent, starts, stops, or refills its disk
    WIRE_OBSTACLE_VOTE,     // the member is a learner, or leaves
    WIRE_OBSTACLE_DISK,     // its disk is full, or fails to take a snapshot
    WIRE_OBSTACLE_LINKS,    // the member does not reach all voters, or its link loses packets
    WIRE_OBSTACLE_LAG,      // its log is behind
    WIRE_OBSTACLE_OPERATOR, // who has chosen the present leader
    WIRE_OBSTACLE_COPY,     // the leader sends a snapshot or a backup
    WIRE_OBSTACLE_TIME,     // the member has not been healthy for long enough
};
struct wire_precedence { // a member's rank, and why it does not lead yet
    uint8_t rank;        // 0: none
    enum wire_obstacle obstacle;
    uint16_t wait_s; // with WIRE_OBSTACLE_TIME: the time that remains
};
struct wire_member_list { // the answer to MEMBER_CHANGE
    struct wire_members members;
    struct wire_progress progress[WIRE_MEMBERS_MAX];
    uint64_t at_old_address; // bit i stands for members.list[i]
    struct wire_precedence precedence[WIRE_MEMBERS_MAX];
    uint32_t reserved;
};
static_assert(sizeof(struct wire_member_list) == 568, "no padding");

// An answer to BACKUP has at most this much of the stream, and does not cross a multiple of a block.
#define WIRE_BACKUP_BYTES 1368u
#define WIRE_BACKUP_BLOCK 65536u

// ---------------------------------------------------------------- roles and identities

// From feature level 6 on, the node that takes a request from a sealed channel writes a *stamp* into its
// head.flags. The stamp says who has sent the request, in the log too. Clients must send 0, which
// is also the stamp of an unsealed request. The low bits are a number, which objects remember as
// their owner. The others distinguish identities that had this number one after the other.
#define WIRE_OWNER_BITS          12u
#define WIRE_OWNER_ADMINISTRATOR 1u // in [security] administrators; the other bits say which one
#define WIRE_OWNER_FIRST         2u
#define WIRE_PRINCIPALS_MAX                                                                        \
    ((1u << WIRE_OWNER_BITS) - WIRE_OWNER_FIRST) // roles and identities together
static inline uint32_t wire_stamp_owner(uint32_t stamp) {
    return stamp & ((1u << WIRE_OWNER_BITS) - 1);
}

#define WIRE_IDENTITY_MAX       128u              // bytes of the name of an identity
#define WIRE_ADMINISTRATOR_NAME "(administrator)" // if it is not known which one
#define WIRE_ROLE_MAX           56u               // of a role
#define WIRE_ROLES_MAX          16u               // of an identity
#define WIRE_RULES_MAX          32u               // of a role

enum wire_permission {
    WIRE_MAY_READ = 1,
    WIRE_MAY_WRITE = 2,
    WIRE_MAY_LOCK = 4, // includes reading locks and elections
    WIRE_MAY_FORCE = 8,
    // These three concern the whole cluster, so only a rule with the empty prefix has them.
    WIRE_MAY_MONITOR = 16,
    WIRE_MAY_ADMIN = 32,
    WIRE_MAY_BACKUP = 64, // a denial names WIRE_MAY_ADMIN instead, which includes it
    WIRE_MAY_ALL = 127,
};
// The detail of a denial is the permission that is missing, or one of these.
enum wire_denial {
    WIRE_DENIED_IDENTITY = 64, // the cluster does not have it
    WIRE_DENIED_REVOKED,
    WIRE_DENIED_OWNER,     // the lease or session belongs to another identity
    WIRE_DENIED_IN_BFT,    // the Byzantine mode does not have this operation
    WIRE_DENIED_NO_VOTERS, // the client does not know that the cluster is in that mode
    WIRE_DENIED_UNAPPLIED, // LOCAL_BACKUP: the node has changes of access that it has not applied
};
const char *wire_permission_name(uint32_t permissions); // of the lowest bit: "read" ...

enum wire_quota {
    WIRE_QUOTA_SESSIONS,
    WIRE_QUOTA_LEASES,
    WIRE_QUOTA_CLAIMS,
    WIRE_QUOTA_KEYS,     // and decisions
    WIRE_QUOTA_BYTES,    // of their names and values, of notes, and of the values of candidates
    WIRE_QUOTA_WATCHES,  // at each node
    WIRE_QUOTA_REQUESTS, // per second, at each node
    WIRE_QUOTAS
};
#define WIRE_QUOTAS_COUNTED WIRE_QUOTA_WATCHES // those before it are in the replicated state
#define WIRE_QUOTA_NAMES                                                                           \
    { "sessions", "leases", "claims", "keys", "bytes", "watches", "requests" }

enum wire_access {    // the `mode` of ACCESS_CHANGE. The first two also are that of ACCESS_LIST
    WIRE_ACCESS_ROLE, // value: struct wire_rule[]
    WIRE_ACCESS_IDENTITY, // value: uint64_t quotas[WIRE_QUOTAS], 0: none; then a wire_rule for each role
    WIRE_ACCESS_REMOVE_ROLE,     // from FEATURE_ROLE_REMOVAL on, also from all identities
    WIRE_ACCESS_REMOVE_IDENTITY, // the state has no date, so clients send WIRE_ACCESS_REVOKE first
    // The name's credentials that are dated before `before_s`, or have this `fingerprint`, or that nodes
    // accept at the time `now_s`. A request has one of the three.
    WIRE_ACCESS_REVOKE,
    WIRE_ACCESSES
};
enum wire_list {                                   // the further modes of ACCESS_LIST
    WIRE_LIST_STANDING = WIRE_ACCESS_IDENTITY + 1, // answers the name's wire_standing
    WIRE_LIST_REVOCATIONS, // answers a wire_revocation and the next `page`, or NOT_FOUND
    WIRE_LIST_LEASES, // answers ids of the name's leases, in pages like LEASE_LIST. It may be removed
    WIRE_LISTS
};
#define WIRE_QUOTA_BYTES_ALL (WIRE_QUOTAS * (uint32_t)sizeof(uint64_t))

struct wire_rule {       // followed by the prefix, or the name of a role; no padding
    uint8_t permissions; // 0 for a role's name
    uint8_t length;
};
static_assert(WIRE_QUOTA_BYTES_ALL + WIRE_ROLES_MAX * (2 + WIRE_ROLE_MAX) <= WIRE_VALUE_MAX,
              "all roles fit");
static inline const struct wire_rule *wire_next_rule(const struct wire_rule *rule) {
    return (const struct wire_rule *)((const uint8_t *)(rule + 1) + rule->length);
}

struct wire_principal { // a role or an identity; followed by its name, then its value
    uint64_t before_s;  // credentials with an earlier date are revoked
    uint64_t used[WIRE_QUOTAS_COUNTED];
    uint16_t name_length, value_length;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_principal) == 56, "no padding");

// Nodes accept credentials this long before their date, because the issuer's clock may be ahead.
#define WIRE_EARLY_S 300u
// The first date that is in the future for certain. A node's wall clock may still show the previous second.
static inline uint64_t wire_limit_at(uint64_t now_s) {
    return now_s + 2;
}

// The date of revoked credentials, and the limit that covers them. Both share one field of a reply,
// because released clients take the other field for an index.
static inline uint64_t wire_dates_encode(uint64_t issued_s, uint64_t before_s) {
    return min_u64(issued_s, UINT32_MAX) << 32 | min_u64(before_s, UINT32_MAX);
}

struct wire_standing { // what the cluster knows about the name in some credentials
    uint64_t before_s; // credentials with an earlier date are revoked
    uint64_t now_s;    // the leader's wall clock. 0: it has no [security]
    uint8_t is_identity, is_administrator;
    uint8_t reserved[6];
};
static_assert(sizeof(struct wire_standing) == 24, "no padding");

struct wire_revocation {
    uint64_t before_s, fingerprint; // one of them is 0
    uint8_t name_length;            // 0: all names
    uint8_t reserved[7];
    char name[WIRE_IDENTITY_MAX];
};
static_assert(sizeof(struct wire_revocation) == 24 + WIRE_IDENTITY_MAX, "no padding");

// Does an overloaded node still take it (VITAL or RENEWAL in operations.def)? `op` may be anything.
int wire_op_is_vital(uint16_t op);

// ---------------------------------------------------------------- what a node reports of itself

#define WIRE_STATUS_MEMORY      1u   // flags: durability = memory
#define WIRE_STATUS_RECOVERING  2u   // flags: the node does not vote yet
#define WIRE_STATUS_SPARE       4u   // flags: its [limits] are higher than the cluster's
#define WIRE_STATUS_DISK_FULL   8u   // flags: its disk has no room for a larger snapshot
#define WIRE_STATUS_SEALS       16u  // flags: the node accepts sealed frames
#define WIRE_STATUS_ONLY_SEALED 32u  // flags: and no others
#define WIRE_STATUS_BFT         64u  // flags: protocol = bft
#define WIRE_STATUS_UNWRITABLE  128u // flags: its disk has lately refused a snapshot

struct wire_status {
    uint64_t cluster;
    uint16_t node;
    uint16_t leader; // 0 unknown
    enum wire_role role;
    uint8_t flags;
    uint16_t nodes;
    uint64_t leader_endpoint; // wire_endpoint_encode, 0 unknown
    uint64_t term;
    uint64_t commit;
    uint64_t applied;
    uint64_t durable;
    uint64_t first;    // oldest index in the log
    uint64_t snapshot; // index of the newest durable snapshot, 0 none
    uint64_t uptime_ms;
    uint32_t sessions;
    uint32_t leases;
    uint32_t locks;
    uint32_t claims;
    uint32_t keys;
    uint32_t watches;    // requests of watches that wait at this node
    uint64_t state_hash; // rolling hash of the state at `applied`
};
static_assert(sizeof(struct wire_status) == 112, "status is 112 bytes");

// Why a node does not vote: what it waits for.
enum wire_wait : uint16_t {
    WIRE_WAIT_NOTHING = 0,
    WIRE_WAIT_FIRST_START = 1, // all nodes: this may be a new cluster
    WIRE_WAIT_COPY = 2,        // a leader, or all nodes: its data directory is a copy
    WIRE_WAIT_LEADER = 3,      // a leader that brings it up to date
    WIRE_WAIT_OPERATOR = 4,    // an operator: most disks have lost their data, but not all
    WIRE_WAIT_MEMBERS = 5,     // other nodes have a different list of nodes
    WIRE_WAIT_CLUSTER_UID = 6, // other nodes have the data of another cluster
    WIRE_WAIT_JOIN = 7,        // an operator: the cluster does not have this node as a member yet
    WIRE_WAIT_REMOVED = 8,     // nothing: the cluster has removed this node
    WIRE_WAIT_ADDRESS = 9,     // an operator: other nodes expect this node at another address
    WIRE_WAIT_ENTRIES =
        10, // other nodes, or an operator: no node that runs has its damaged entries
    WIRE_WAIT_SETTINGS =
        11,                 // Byzantine mode, an operator: other nodes have another size of the log
    WIRE_WAIT_RESTORE = 12, // the same: no quorum has its data
    WIRE_WAIT_BOOTSTRAP = 13, // nodes with data, or an operator who sends WIRE_OP_INIT
    WIRE_WAITS_END
};

#define WIRE_HEALTH_NODES 9u
struct wire_health {      // follows wire_status in the answer to STATUS
    uint64_t cluster_uid; // 0: unknown
    uint64_t disk;        // id of this node's data directory
    uint32_t level;       // feature level of the cluster
    enum wire_disk state;
    enum wire_wait wait;
    uint16_t on[WIRE_HEALTH_NODES];   // ids of nodes that it waits for or disagrees with; 0: end
    uint16_t lost[WIRE_HEALTH_NODES]; // leader: ids of nodes that it brings up to date; 0: end
    uint32_t closed_ms;               // leader: no lock is granted for this time, after a restore
};
static_assert(sizeof(struct wire_health) == 64, "health is 64 bytes");

struct wire_certificate {    // follows wire_health if the node has one
    uint64_t begin_s, end_s; // since 1970
};
static_assert(sizeof(struct wire_certificate) == 16, "no padding");
// A node with a DPDK port adds the states of its links, as text: "NAME=STATE,NAME=STATE". If it has no
// certificate, this end_s comes before the text.
#define WIRE_NO_CERTIFICATE UINT64_MAX

#define WIRE_RELEASE_HOLDS 1u // flags: the node holds the feature level until an operator confirms

// A node's release. It is the `amount` of the answer to STATUS, because clients take all that follows
// wire_certificate for text. Release 0.1.0 sends zeros.
struct wire_release {
    uint8_t major, minor, patch;
    uint8_t flags;
    uint16_t level_newest; // the highest feature level that its program supports
    // The node lets the cluster rise to this level; lower only while it holds.
    uint16_t level_allowed;
};
static_assert(sizeof(struct wire_release) == 8, "it fills one number of a reply");

enum wire_unready {         // the `detail` of WIRE_MISMATCH in the answer to CONFIRM_UPGRADE
    WIRE_UNREADY_OLDER = 1, // a member supports a lower level than another
    WIRE_UNREADY_SILENT,    // a member does not say its level
};

struct wire_counter {
    uint64_t value;
    char name[40]; // zero-padded
};
static_assert(sizeof(struct wire_counter) == 48, "counter is 48 bytes");

enum wire_hop { // conclave/trace.h explains them
    WIRE_HOP_QUEUE = 0,
    WIRE_HOP_STEP,
    WIRE_HOP_SEND,
    WIRE_HOP_COMMIT,
    WIRE_HOP_APPLY,
    WIRE_HOP_ANSWER,
    WIRE_HOP_REPLICA,
    WIRE_HOP_DISK,
    WIRE_HOPS
};
struct wire_trace { // trace of one request
    uint64_t index; // the same as in the reply to the request
    uint16_t op;    // enum wire_op; 0: the trace is from a follower
    uint16_t reserved16;
    uint32_t reserved;
    uint32_t hop_ns[WIRE_HOPS];
};
static_assert(sizeof(struct wire_trace) == 48, "trace is 48 bytes");

#endif
