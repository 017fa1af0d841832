// The tables of the state machine, and the functions that its files share.
//
// The replicated state is in seven pools, in struct machine_head and in struct machine_cluster. It is
// the same on all nodes, apart from the slot numbers. Each node builds its own indexes, wheels and
// ring of hashes from it. Objects refer to each other by slot number; 0 means none.
//
//   machine.c     applies committed entries
//   session.c     sessions: executes each command once
//   lease.c       leases, from grant to expiry
//   lock.c        locks: their holders and queues, and who gets a lock next
//   acquire.c     requests for locks, permits and leaderships
//   together.c    waits for several locks at once
//   release.c     how claims end
//   claim.c       claims: the lists and indexes that contain them
//   key.c         changes of keys
//   decide.c      decisions: their room, and how they are forgotten
//   txn.c         transactions
//   text.c        storage of names and values
//   query.c       reads of locks, elections and leases
//   read_key.c    reads of keys
//   principal.c   roles and identities, and what each identity uses
//   access.c      what a request may do
//   journal.c     recent changes, for watches
//   level.c       feature level, birth id and first number of the cluster
//   rebuild.c     a new cluster with an old state
//   growth.c      what continues while the disks are full
//   snapshot.c    writes snapshots; snapshot_plan.c chooses their content
//   footprint.c   how large the state and its snapshots are
//   block.c       the packed objects in a snapshot
//   restore.c     reads them; restore_check.c and restore_key.c check and index the objects
//   memory.c      where the tables are in memory
//   digest.c      a hash of the whole state
//   room.c        the limits that a machine needs for a given state
//   warm.c        loads data into the CPU's cache before a burst of requests
#ifndef CONCLAVE_MACHINE_INTERNAL_H
#define CONCLAVE_MACHINE_INTERNAL_H

#include "containers/index.h"
#include "containers/pack.h"
#include "containers/pool.h"
#include "containers/tree.h"
#include "containers/wheel.h"
#include "machine/journal.h"
#include "machine/machine.h"
#include "operations.h"

struct cached_reply { // to one command of a session
    uint64_t sequence;
    uint64_t token;
    uint64_t amount;
    uint16_t op;
    uint16_t status;
    uint16_t detail;
    uint16_t value_length;
    uint32_t value;   // TXN: first piece of its results; DECIDE at level 0: slot of the decision
    uint32_t command; // hash of the command, which distinguishes it from others; 0 at level 0
};
static_assert(sizeof(struct cached_reply) == 40, "no padding: it is written to snapshots");

struct session {
    uint64_t id; // number of the entry that opened it
    uint64_t nonce;
    uint64_t highest;    // highest sequence so far
    uint64_t last_index; // number of its newest command, including retries
    uint64_t last_ns;
    struct cached_reply replies[WIRE_SESSION_WINDOW]; // by sequence % window
    uint64_t owner; // see WIRE_OWNER_BITS. Snapshots have it from FEATURE_ACCESS on
    // Number of the entry that executed each of these commands. 0: that was before FEATURE_RETRY_NUMBERS.
    uint64_t executed[WIRE_SESSION_WINDOW];
};
static_assert(sizeof(struct session) == 48 + 48 * WIRE_SESSION_WINDOW, "no padding");

struct lease {
    uint64_t id; // number of the entry that granted it
    uint64_t deadline_ns;
    uint64_t renewals : 48;
    uint64_t released : 16; // how many of its grants another session has released. Wraps around
    uint32_t ttl_ms;
    uint32_t claims; // list of its claims, newest first
    uint32_t claim_count;
    uint32_t keys; // list of its keys, newest first
    uint32_t key_count : 32 - WIRE_OWNER_BITS;
    uint32_t owner : WIRE_OWNER_BITS;
    uint32_t taken;    // how many of its grants others have taken: forced or preempted
    uint16_t delay_ms; // lock-delay
    uint16_t note_length;
    uint32_t note; // first piece
};
static_assert(WIRE_DELAY_MS_MAX <= UINT16_MAX, "a lock-delay fits its field");
static_assert(sizeof(struct lease) == 56, "no padding");

// A client's place at a lock, as a holder or in the queue. Each claim is in two lists: the holders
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
    uint8_t mode;      // enum wire_mode
    uint8_t place;     // ACQUIRE_ALL makes one claim for each name, all with the same id: which one
    uint32_t together; // how many claims of an ACQUIRE_ALL wait together; 0: this one waits alone,
                       // or holds
};
static_assert(sizeof(struct claim) == 80, "no padding");

// What a client requests for one name, from LOCK_ACQUIRE, ACQUIRE_ALL or CAMPAIGN.
struct claim_request {
    const void *name;  // in the wire_request, like the value
    const void *value; // of a candidate
    uint64_t hash;     // of space and name
    uint64_t session;
    uint64_t wait_ms;
    uint32_t lease; // slot
    uint32_t priority;
    uint16_t value_length;
    uint16_t limit; // total permits
    uint8_t space, name_length, mode, policy, place;
};

struct piece {     // part of a value or of a long name
    uint32_t next; // 0: this is the last one
    uint8_t bytes[60];
};
static_assert(sizeof(struct piece) == 64, "one cache line, no padding");
#define PIECE_BYTES     60u
#define TEXT_NUMBER_MAX 20u // a decimal of 64 bits with its sign

// The name of a lock or key. Most names fit into the label. The end of a longer one is in pieces.
#define LABEL_INLINE 38u
struct label {
    uint32_t hash; // of space and name
    uint32_t more; // first piece of the end; 0: the whole name is here
    uint8_t space; // enum wire_space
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
    uint16_t limit; // total permits of a semaphore; else 0
    uint8_t policy; // enum wire_policy, of an election
    uint8_t reserved;
    struct label label;
};
static_assert(sizeof(struct lock) == 80, "no padding");

// A key or a decision; label.space tells which.
struct key {
    uint64_t created;                // number of the entry
    uint64_t modified;               // number of the entry
    uint64_t version;                // 1 after creation; each change adds 1
    uint32_t lease;                  // slot; 0: none
    uint32_t lease_prev, lease_next; // list of the lease, or of the forgotten decisions
    uint32_t value;                  // first piece
    uint16_t value_length;
    uint16_t owner;       // who has written it last
    uint32_t forgotten_s; // decisions: cluster time when it was forgotten; 0: it was not
    struct label label;
};
static_assert(sizeof(struct key) == 96, "no padding");

// From level 1 on, decisions have this much room in addition to the limit of keys or pieces.
static inline uint32_t decisions_max(uint32_t limit) {
    return limit / 8 + 32;
}

// A role or an identity. A removed identity stays until its room is needed and it owns nothing.
struct principal {
    uint64_t before_s; // see WIRE_ACCESS_REVOKE
    uint32_t stamp;    // roles have a number too
    uint8_t kind;      // WIRE_ACCESS_ROLE, _IDENTITY or _REMOVE_IDENTITY
    uint8_t name_length;
    uint16_t value_length;
    uint8_t value[WIRE_VALUE_MAX]; // as in the request
    char name[WIRE_IDENTITY_MAX];
};
static_assert(sizeof(struct principal) == 16 + WIRE_VALUE_MAX + WIRE_IDENTITY_MAX, "no padding");

// What each node derives for the number of a principal.
struct owner {
    uint32_t stamp; // of an identity that is not removed; else 0
    uint16_t slot;  // 0: the number is free
    uint16_t role_count;
    uint16_t roles[WIRE_ROLES_MAX]; // slots of those that exist
    uint64_t used[WIRE_QUOTAS_COUNTED];
    uint64_t quotas[WIRE_QUOTAS];
    uint64_t busy_until_ns; // none of its sessions is idle before this time
};

static inline uint32_t principals_max(uint32_t sessions) {
    return sessions < 64 ? 64 : sessions < WIRE_PRINCIPALS_MAX ? sessions : WIRE_PRINCIPALS_MAX;
}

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
    uint32_t room_kib;                    // see WIRE_OP_LIMIT_STATE
    uint64_t birth;                       // birth id
    uint64_t first_number;                // added to log indices to get numbers
    struct wire_seen seen[WIRE_SEEN_MAX]; // newest acknowledged entry of each voter; node 0: unused
};
static_assert(sizeof(struct machine_cluster) == 24 + 24 * WIRE_SEEN_MAX, "no padding");

enum machine_table { // snapshots contain the tables in this order
    TABLE_PIECE,
    TABLE_SESSION,
    TABLE_LEASE,
    TABLE_LOCK,
    TABLE_CLAIM,
    TABLE_KEY,
    TABLE_PRINCIPAL,
    TABLES
};
#define TABLES_FIRST                                                                               \
    ((uint32_t)TABLE_PRINCIPAL) // of the first release, and of the head of a snapshot

// The machine keeps the state hashes of this many entries. A TICK contains the leader's hash after
// an earlier entry, and each node compares it with its own. A leader has fewer entries in flight.
#define MACHINE_HASHES 16384u

// Each part of a snapshot is a stream of units. Each unit begins with a snapshot_mark.
//   head      SNAPSHOT_HEAD, then struct snapshot_stream_header
//   cluster   SNAPSHOT_CLUSTER, then struct machine_cluster; always from level 1 on, else never
//   link      SNAPSHOT_LINK, then struct snapshot_link; always in the packed format, else never
//   members   SNAPSHOT_MEMBERS, then struct wire_members; if the cluster has them
//   closed    SNAPSHOT_CLOSED, then closed_until_ns; if that is not 0
//   block     packed format: SNAPSHOT_BLOCK and its length, then struct snapshot_block and records
//   object    older formats: table and slot, then the object
//   place     SNAPSHOT_PLACE, then a journal_place: from here on, no event is missing
//   event     SNAPSHOT_EVENT and its length, then an event of the journal
//   filler    SNAPSHOT_FILLER, without content. A read returns it if it has found nothing else
//   end       SNAPSHOT_END, then the hash of all units of this part before it
#define SNAPSHOT_HEAD     0x434e434cu
#define SNAPSHOT_FILLER   0x20202020u
#define SNAPSHOT_END      0x21444e45u
#define SNAPSHOT_EVENT    0x544e5645u
#define SNAPSHOT_PLACE    0x43414c50u
#define SNAPSHOT_CLUSTER  0x54534c43u
#define SNAPSHOT_LINK     0x4b4e494cu
#define SNAPSHOT_BLOCK    0x4b434c42u
#define SNAPSHOT_MEMBERS  0x424d454du
#define SNAPSHOT_CLOSED   0x54554853u
#define SNAPSHOT_FORMAT_0 5u // at level 0
#define SNAPSHOT_FORMAT_1 6u // from level 1 on
#define SNAPSHOT_PACKED   7u // from FEATURE_SNAPSHOT_PARTS on
#define SNAPSHOT_UNIT_MAX 16384u

// A snapshot contains this much of the journal's newest events, so that clients can continue their
// watches after a node has restarted. It is not more, because each snapshot writes it to disk.
// Clients that are further behind continue at a node that did not restart.
#define SNAPSHOT_EVENTS_BYTES (256u << 10)

struct snapshot_mark {
    uint32_t what; // enum machine_table, or one of the above
    uint32_t slot; // objects: slot; events and blocks: length in bytes
};

struct snapshot_stream_header { // the store has a header of its own in front of the stream
    uint32_t format;
    uint32_t tables;
    struct machine_head head;
    uint32_t counts[TABLES_FIRST]; // objects in each table
};
static_assert(sizeof(struct snapshot_stream_header) == 8 + 48 + 4 * TABLES_FIRST &&
                  sizeof(struct snapshot_stream_header) % 8 == 0,
              "no padding");

struct snapshot_link {     // how a part continues the earlier ones, see snapshot_plan.c
    uint64_t previous;     // applied index of the previous part; 0: this one is whole
    uint64_t weight;       // of all parts that are needed
    uint64_t merge_weight; // of the parts since the last merge began
    uint32_t merging;      // 1: the next part continues a merge, at this table and group of slots
    uint32_t merge_table, merge_group;
    uint32_t principals; // objects in that table
};
static_assert(sizeof(struct snapshot_link) == 40, "no padding");

// Two packed batches follow this struct (pack.h): for each record the distance of its slot from the
// previous one, as a word; and the records. Zeros pad the block to a multiple of 8 bytes.
//
// A block names its table and the size of its records, and a value of any length is a list of
// pieces. So new tables, new fields and larger values need no other format.
enum block_kind {
    BLOCK_OBJECTS, // if objects are larger than the records, the rest is zero
    BLOCK_FIELDS,  // the records replace some bytes of objects
    BLOCK_FREED,   // there are only slots
    BLOCK_KINDS
};
struct snapshot_block {
    uint16_t table;
    uint16_t kind;
    uint16_t offset, bytes; // of a record in its object
    uint32_t records;
    uint32_t slot; // the first distance counts from here
};
static_assert(sizeof(struct snapshot_block) == 16, "no padding");
#define BLOCK_RECORDS_MAX 128u
#define BLOCK_UNIT_MAX(records, bytes)                                                             \
    (sizeof(struct snapshot_mark) + sizeof(struct snapshot_block) +                                \
     PACK_BYTES_MAX(records, (bytes) + 8) + 7)

// One call looks at no more than this many entries of a timer wheel, even if thousands of leases
// expire at the same time. Each entry can cause a cache miss, so this takes about 50 us. The next
// call continues.
#define MACHINE_WHEEL_BUDGET 512u

struct snapshot_out { // the snapshot that is being written
    bool active;
    bool begun;            // the header has been written
    bool ended;            // the end has been written
    uint32_t table;        // the one that is being written
    uint64_t sum;          // hash of all units so far
    uint64_t event;        // offset of the next event in the journal; 0: none has been written yet
    uint64_t events_first; // offset of the first event of the snapshot
    struct journal_place events_from;       // from here on, no event is missing
    uint64_t events_end;                    // offset after the last event of the snapshot
    struct journal_place events_next;       // place after it
    uint64_t selected_bytes, scanned_bytes; // of objects: in this part, and written so far
    // The state when the snapshot began.
    struct snapshot_link link;
    struct snapshot_stream_header header;
    struct machine_cluster cluster;
    struct wire_members members;
    uint64_t closed_until_ns;
};

struct snapshot_in { // the snapshot that is being restored
    bool active;
    bool bad;          // the stream is damaged
    bool too_new;      // it is bad because this release does not know its format or level
    bool ended;        // the end of a part was the last thing read
    bool placed;       // a journal_place of this part has been read
    uint32_t expected; // the unit that must come next; 0: any content of a part
    uint32_t buffered; // bytes of an incomplete unit in the buffer
    uint64_t sum;      // hash of this part's units so far
    uint64_t previous; // applied index of the previous part; 0: there was none
    struct snapshot_stream_header header;
    struct snapshot_link link;

    // restore_check.c
    uint32_t pass, checked; // the current pass, and the last slot that it has seen
    uint64_t claims_of_locks, claims_of_leases, claims_with_lease;
    uint64_t keys_of_leases, keys_with_lease, pieces_of_texts;
    uint32_t forgotten, names;
    struct tree_builder tree;

    _Alignas(8) uint8_t buffer[SNAPSHOT_UNIT_MAX];
};
static_assert(sizeof(struct snapshot_mark) + JOURNAL_EVENT_MAX <= SNAPSHOT_UNIT_MAX,
              "an event fits the buffer");

struct machine {
    struct machine_limits capacity; // limits of this node, for which it has memory
    struct machine_head head;
    struct machine_cluster cluster;
    uint64_t number;          // of the last applied entry: its log index + cluster.first_number
    uint64_t closed_until_ns; // replicated: see machine_closed_until()
    enum machine_fault fault;
    struct machine_limits refused; // see machine_limits_refused()
    machine_notice_fn notice;
    void *notice_context;
    struct journal *journal; // NULL: there is none

    struct pool pools[TABLES];
    // List of locks whose next waiters may be able to get them now, see together.c.
    uint32_t *unsettled_next; // by slot of the lock; UINT32_MAX: the last one
    uint32_t unsettled;       // the first one; 0 between entries
    struct index sessions, nonces, leases, locks, claims, keys, principals;
    struct owner *owners;     // by number
    uint64_t restored_number; // `number` of the restored snapshot: older claims are all indexed
    struct tree names;        // keys in the order of their names
    struct tree decided;      // the same for decisions that are not forgotten; shares the nodes
    uint32_t decisions, decided_pieces; // number of all decisions, and pieces that they use
    uint32_t forgotten, forgotten_last; // list of the forgotten decisions, oldest first
    uint64_t *session_last; // by slot: last_index of the session; UINT64_MAX: the slot is free
    struct wheel lease_wheel, wait_wheel;

    uint64_t hashes[MACHINE_HASHES]; // head.hash after each entry, by log index % MACHINE_HASHES
    uint64_t hashes_from;            // log index of the oldest one

    // The entry that is being applied.
    uint64_t term;
    uint32_t owner;                             // of its stamp
    uint64_t entry_hash;                        // of its bytes; 0 at level 0
    _Alignas(8) uint8_t answer[WIRE_VALUE_MAX]; // value of the reply
    struct snapshot_link stored; // of the last stored part, with its own index as `previous`
    bool unstored;               // another part has begun since then
    struct wire_members members; // version 0: there are none
    struct snapshot_out out;
    struct snapshot_in in;
};

// *_at() is for reading, and for objects that were created by this entry. Before any other change,
// call *_edit(): only then does the next snapshot contain the change.
static inline struct session *session_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_SESSION], slot);
}
static inline struct lease *lease_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_LEASE], slot);
}
static inline struct lock *lock_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_LOCK], slot);
}
static inline struct claim *claim_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_CLAIM], slot);
}
static inline struct key *key_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_KEY], slot);
}
static inline struct lease *lease_edit(struct machine *m, uint32_t slot) {
    return pool_edit(&m->pools[TABLE_LEASE], slot);
}
static inline struct lock *lock_edit(struct machine *m, uint32_t slot) {
    return pool_edit(&m->pools[TABLE_LOCK], slot);
}
static inline struct claim *claim_edit(struct machine *m, uint32_t slot) {
    return pool_edit(&m->pools[TABLE_CLAIM], slot);
}
// For a change of nothing but lease_prev and lease_next.
static inline struct claim *claim_edit_links(struct machine *m, uint32_t slot) {
    return pool_edit_fields(&m->pools[TABLE_CLAIM], slot);
}
// The label of a key and `created` never change.
static inline struct key *key_edit(struct machine *m, uint32_t slot) {
    return pool_edit_fields(&m->pools[TABLE_KEY], slot);
}

static inline const struct principal *principal_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_PRINCIPAL], slot);
}
// The part of a table's objects that snapshots have at this level.
static inline uint32_t stored_bytes(const struct machine *m, uint32_t table, uint32_t level) {
    if (table != TABLE_SESSION || level >= FEATURE_RETRY_NUMBERS) return m->pools[table].item_bytes;
    return level < FEATURE_ACCESS ? (uint32_t)offsetof(struct session, owner)
                                  : (uint32_t)offsetof(struct session, executed);
}

// Functions take slots of objects, and return 0 if there is no such object. *_index() adds a
// restored object to the indexes and wheels.

// The functions that operations.def names. They set `reply`, whose status is WIRE_OK before. A query
// writes at most WIRE_ANSWER_MAX bytes to `out`, and returns their number.
typedef void command_fn(struct machine *m, const struct wire_request *request,
                        struct machine_reply *reply);
typedef uint32_t query_fn(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out);

// session.c
// Calls `execute` for a new command. A retry gets the cached reply. Commands of an unknown session,
// or with a sequence below the session's window, are refused.
void session_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                 command_fn *execute);
command_fn session_open;
command_fn session_close;
// `op` is 0 in an unused place of the cache, and can be any number in a damaged snapshot.
static inline enum wire_retry session_retry_of(const struct cached_reply *cached) {
    return wire_operation_exists(cached->op) ? wire_operation(cached->op)->retry
                                             : WIRE_RETRY_NUMBERS;
}
uint64_t session_hash_stamped(const struct wire_request *request); // for entry_hash
bool session_evict_idle(struct machine *m); // false: no session has been idle for long enough
void session_close_all_of(struct machine *m, uint32_t owner);
void session_index(struct machine *m, uint32_t slot);
// Does no other session have its id or its nonce?
bool session_is_unique(const struct machine *m, const struct session *session);

// lease.c
static inline uint32_t lease_find(const struct machine *m, uint64_t id) {
    return index_find(&m->leases, &m->pools[TABLE_LEASE], id);
}
// Deadline of a lease that is granted or renewed at time_ns.
uint64_t lease_deadline(uint64_t time_ns, uint32_t ttl_ms);
static inline bool lease_alive(const struct lease *lease, uint64_t time_ns) {
    return lease->deadline_ns > time_ns;
}
// Finds a lease that is alive. WIRE_OK with *slot, WIRE_NO_LEASE or WIRE_LEASE_EXPIRED.
uint16_t lease_check(const struct machine *m, uint64_t id, uint64_t time_ns, uint32_t *slot);
command_fn lease_grant;
command_fn lease_keepalive;
command_fn lease_keepalive_many;
command_fn lease_revoke;
command_fn lease_expire;
void lease_end(struct machine *m, uint32_t slot, uint16_t status); // its waiters get `status`
void lease_index(struct machine *m, uint32_t slot);

uint64_t label_hash(uint8_t space, const void *name, uint32_t length); // text.c

// lock.c
// `hash` is label_hash() of the name.
uint32_t lock_search(const struct machine *m, uint64_t hash, uint8_t space, const void *name,
                     uint32_t length);
static inline uint32_t lock_find(const struct machine *m, uint8_t space, const void *name,
                                 uint32_t length) {
    return lock_search(m, label_hash(space, name, length), space, name, length);
}
static inline uint32_t lock_find_requested(const struct machine *m,
                                           const struct claim_request *request) {
    return lock_search(m, request->hash, request->space, request->name, request->name_length);
}
// The caller has checked that there is room. The same applies to claim_create().
uint32_t lock_create(struct machine *m, const struct claim_request *request);
void lock_index(struct machine *m, uint32_t slot);
static inline bool locks_are_closed(const struct machine *m) {
    return m->head.time_ns < m->closed_until_ns;
}
// Could a client hold the lock in this mode, together with its current holders?
bool lock_admits(const struct machine *m, const struct lock *lock, uint8_t mode);
// The claim of this lease on the lock. A lease has at most one.
uint32_t lock_find_by_lease(const struct machine *m, uint32_t slot, uint32_t lease_slot);
// The first holder with this token, even if its lease has ended. Holders that were granted by the
// same entry have the same token, and are next to each other in the list.
uint32_t lock_find_by_token(const struct machine *m, uint32_t slot, uint64_t token);
// Does this token hold the lock, with a lease that is alive?
bool lock_holds(const struct machine *m, uint32_t slot, uint64_t token, uint64_t time_ns);
// Makes the claim a holder. It is not in the queue, or not any more.
void lock_grant(struct machine *m, uint32_t slot);
// Reports to watches what happened to the lock of this claim.
void lock_journal_event(struct machine *m, uint32_t slot, enum wire_what what);
static inline void lock_write_event(struct machine *m, uint32_t slot, enum wire_what what) {
    if (m->journal != NULL) lock_journal_event(m, slot, what);
}
// These functions end a claim. After them, the caller must call lock_settle().
void lock_drop_holder(struct machine *m, uint32_t slot); // without a notice to its client
// `what` is FORCED or PREEMPTED. The client gets a notice, and learns it again from the reply to
// the next keepalive of its lease, in case the notice is lost.
void lock_take_away(struct machine *m, uint32_t slot, enum wire_what what);
void lock_end_waiter(struct machine *m, uint32_t slot, uint16_t status); // its client gets `status`
// Grants the lock to the next waiters that can have it. Deletes the lock if it has no claims left.
void lock_settle(struct machine *m, uint32_t slot);

// together.c
// Ends this claim and all that wait together with it. The caller must call lock_settle() for the
// lock of this claim, which also settles the locks of the others.
void lock_end_together(struct machine *m, uint32_t slot, uint16_t status);
// This claim is the first in its queue and admitted. If that is true for all that wait together
// with it, they are granted, or end because their wait or lease is over. False: they continue to
// wait.
bool lock_grant_together(struct machine *m, uint32_t slot);
// Removes a lock from the list of unsettled ones, which must not be empty.
uint32_t lock_next_unsettled(struct machine *m);
// The first of the claims that wait together with this one; itself if it waits alone.
uint32_t claim_first_together(const struct machine *m, uint32_t slot);

// acquire.c
command_fn lock_acquire;
command_fn lock_acquire_all;
command_fn lock_campaign;

// release.c
command_fn lock_release;
command_fn lock_cancel;
command_fn lock_force_release;
command_fn lock_proclaim;
command_fn lock_expire_waits;
// Ends all claims of a lease. The clients of waiting ones get `status`.
void lock_end_all_of_lease(struct machine *m, uint32_t lease, uint16_t status);

// claim.c
// `place` is 0, except for the claims of an ACQUIRE_ALL. Finds only claims in the index, see
// claim.c.
uint32_t claim_find(const struct machine *m, uint64_t id, uint32_t place);
uint32_t claim_find_on_lock(const struct machine *m, uint64_t id, uint32_t lock);
// Id of the claim's lease. 0: the lease has ended, and the lock-delay still runs.
static inline uint64_t claim_lease_id(const struct machine *m, uint32_t slot) {
    uint32_t lease = claim_at(m, slot)->lease;
    return lease != 0 ? lease_at(m, lease)->id : 0;
}
bool claim_alive(const struct machine *m, uint32_t slot, uint64_t time_ns); // is its lease alive?
// WIRE_OK, or the reason why this waiter can't get the lock any more.
uint16_t claim_wait_status(const struct machine *m, uint32_t slot);
// Adds the claim to the list of its lease. The caller then calls lock_grant() or claim_enqueue(),
// and after that claim_index_if_needed().
uint32_t claim_create(struct machine *m, const struct claim_request *request, uint32_t lock);
void claim_index_if_needed(struct machine *m, uint32_t slot);
void claim_set_value(struct machine *m, uint32_t slot, const void *value, uint16_t length);
void claim_unbind(struct machine *m, uint32_t slot); // removes it from the list of its lease
// Removes the claim everywhere but from the list of its lock, from which the caller has removed it.
void claim_destroy(struct machine *m, uint32_t slot);
void claim_enqueue(struct machine *m, uint32_t slot);
void claim_dequeue(struct machine *m, uint32_t slot);
void claim_time_wait(struct machine *m, uint32_t slot); // in the wheel, by its until_ns
void claim_set_wait(struct machine *m, uint32_t slot, uint64_t wait_ms);
// Replies with the current state of the claim: OK and the token, or QUEUED and the claim's id.
void claim_reply(const struct machine *m, uint32_t slot, struct machine_reply *reply);
void claim_notify(struct machine *m, uint32_t slot, uint16_t status); // sends its client a notice
void claim_index(struct machine *m, uint32_t slot);

// key.c
uint32_t key_find(const struct machine *m, uint8_t space, const void *name, uint32_t length);
// A change of one key. key_check_change(), key_reserve() and key_change() must follow each other in
// the same entry, without another change of the same key in between.
struct key_change {
    const uint8_t *name;
    const uint8_t *value;
    uint64_t lease;
    uint64_t version; // the key must have this version; 0: any
    uint64_t addend;
    bool absolute; // ADD: `addend` is the new number, not added
    uint16_t op;   // WIRE_OP_PUT, DELETE or ADD
    uint16_t value_length;
    uint8_t name_length;
    uint8_t mode;  // enum wire_put
    uint8_t space; // enum wire_space
    // key_check_change() sets these to the current state of the key, and key_change() to the new
    // one. For an ADD, `value` points to `sum`, so do not move the struct in between.
    uint32_t slot, lease_slot;
    uint64_t revision;
    uint64_t number; // version; ADD: the sum
    uint8_t sum[TEXT_NUMBER_MAX];
};
struct key_room { // what the next changes of an entry can still use
    uint32_t keys;
    uint32_t pieces;
    uint32_t bound;                // keys that this entry has bound to any lease so far
    int32_t more_keys, more_bytes; // that its owner has so far
};
uint16_t key_check_change(const struct machine *m, struct key_change *change); // the status
struct key_room key_room(const struct machine *m);
// Subtracts from `room` what the change needs. Returns 0, or the table that is full.
uint16_t key_reserve(const struct machine *m, const struct key_change *change,
                     struct key_room *room);
void key_change(struct machine *m, struct key_change *change);
command_fn key_put;
command_fn key_add;
command_fn key_raise;
command_fn key_decide;
void key_reply_value(struct machine *m, uint32_t slot, struct machine_reply *reply);
command_fn key_delete;
void key_delete_all_of_lease(struct machine *m, uint32_t lease);
void key_index(struct machine *m, uint32_t slot);
void key_sort(struct machine *m, uint32_t slot); // adds the key to the tree of names

// decide.c
// A time as in key.forgotten_s. It is never 0, which means "not forgotten".
static inline uint32_t decision_seconds(uint64_t time_ns) {
    return 1 + (uint32_t)(time_ns / SECOND_NS);
}
void decision_count_new(struct machine *m, uint32_t slot);
// Makes room for a new decision. Returns 0 or WIRE_TABLE_DECISION.
uint16_t decision_reserve(struct machine *m, const struct key_change *change);
command_fn decision_forget;

// query.c
query_fn lease_read_ttl;
query_fn lease_list;
query_fn lease_read_note;
query_fn lock_list_places;
query_fn lock_list_claims;
query_fn lock_read_claim;
query_fn lock_check_token;
query_fn lock_read_leader;

// read_key.c
query_fn key_get;
query_fn key_range;

// txn.c
command_fn txn_run;

// principal.c
// Calls `end_sessions` for a removed identity before it gives its number to another principal.
typedef void end_sessions_fn(struct machine *m, uint32_t owner);
void principal_change(struct machine *m, const struct wire_request *request,
                      struct machine_reply *reply, end_sessions_fn *end_sessions);
query_fn principal_list;
bool principal_restore(struct machine *m, uint32_t slot); // checks and indexes it; false: not valid
void principal_link_roles(struct machine *m); // of all identities, after roles have come or gone
static inline const struct owner *owner_of_stamp(const struct machine *m, uint32_t stamp) {
    uint32_t number = wire_stamp_owner(stamp);
    return &m->owners[number < WIRE_OWNER_FIRST + m->pools[TABLE_PRINCIPAL].limit ? number : 0];
}
static inline void owner_charge(struct machine *m, uint64_t owner, enum wire_quota quota,
                                int64_t amount) {
    if (owner != 0) m->owners[owner].used[quota] += (uint64_t)amount;
}
static inline void owner_charge_key(struct machine *m, const struct key *key, int64_t sign) {
    owner_charge(m, key->owner, WIRE_QUOTA_KEYS, sign);
    owner_charge(m, key->owner, WIRE_QUOTA_BYTES, sign * (key->label.length + key->value_length));
}
// Would this much more exceed the quota?
static inline bool owner_exceeds(const struct machine *m, uint32_t owner, enum wire_quota quota,
                                 int64_t more) {
    const struct owner *own = &m->owners[owner];
    return owner != 0 && own->quotas[quota] != 0 && more > 0 &&
           own->used[quota] + (uint64_t)more > own->quotas[quota];
}

// access.c
// 0 if the stamp is still valid, else WIRE_DENIED_IDENTITY.
static inline uint16_t access_check_stamp(const struct machine *m, uint32_t stamp) {
    bool valid = stamp == 0 || wire_stamp_owner(stamp) == WIRE_OWNER_ADMINISTRATOR ||
                 owner_of_stamp(m, stamp)->stamp == stamp;
    return valid ? 0 : WIRE_DENIED_IDENTITY;
}
// Objects from unsealed requests belong to all identities, and such requests may use all objects.
static inline bool access_is_foreign(uint32_t caller, uint64_t owner) {
    return caller != owner && caller != 0 && owner != 0;
}
bool access_may_use(const struct machine *m, uint32_t stamp, uint32_t owner); // its lease
static inline void access_deny(struct machine_reply *reply, uint16_t detail) {
    reply->status = WIRE_DENIED;
    reply->detail = detail;
}
// The parts of a prefix that a stamp may read: sorted, and none within another. Returns their number.
#define ACCESS_PREFIXES_MAX (WIRE_ROLES_MAX * WIRE_RULES_MAX)
struct prefix {
    const uint8_t *bytes;
    uint32_t length;
};
uint32_t access_readable(const struct machine *m, uint32_t stamp, uint8_t space,
                         struct prefix prefix, struct prefix parts[ACCESS_PREFIXES_MAX]);

// state.c
void machine_clear(struct machine *m);
// The next page begins at a slot, and slots differ between nodes. So the number of a page also
// contains the term, and is only valid while the same node leads. Returns the slot, or 0 if the page
// is not valid.
uint32_t first_slot_of_page(const struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply);

// text.c
// The number of pieces that a value needs. Before it stores anything, the caller checks with
// text_room() that there are enough. So storing cannot fail.
static inline uint32_t text_pieces(uint32_t value_length) {
    return (value_length + PIECE_BYTES - 1) / PIECE_BYTES;
}
static inline uint32_t label_here(uint32_t name_length) { // bytes of the name in the label itself
    return name_length < LABEL_INLINE ? name_length : LABEL_INLINE;
}
static inline uint32_t label_pieces(uint32_t name_length) {
    return name_length > LABEL_INLINE ? text_pieces(name_length - LABEL_INLINE) : 0;
}
static inline bool text_room(const struct machine *m, uint32_t pieces) {
    return m->pools[TABLE_PIECE].limit - m->pools[TABLE_PIECE].used >= pieces;
}
// Returns the first piece, or 0 if length is 0.
uint32_t text_store(struct machine *m, const void *bytes, uint32_t length);
// Replaces a text. Uses its pieces again, and takes or frees some if the new length needs that.
// Returns the first piece.
uint32_t text_replace(struct machine *m, uint32_t first, const void *bytes, uint32_t length);
void text_free_chain(struct machine *m, uint32_t first);
static inline void text_free(struct machine *m, uint32_t first) {
    if (first != 0) text_free_chain(m, first);
}
bool text_equals(const struct machine *m, uint32_t first, const void *bytes, uint32_t length);
void text_copy(const struct machine *m, uint32_t first, void *out, uint32_t length);
void text_digits(uint64_t number, uint8_t out[WIRE_SEQUENTIAL_DIGITS]); // with leading zeros
uint32_t text_number(int64_t number, uint8_t out[TEXT_NUMBER_MAX]);     // returns the length
// Reads a number as text_number() writes it. False: the text is something else.
bool text_read_number(const struct machine *m, uint32_t first, uint32_t length, int64_t *number);
void label_store(struct machine *m, struct label *label, uint64_t hash, uint8_t space,
                 const void *name, uint32_t length);
static inline bool label_equals(const struct machine *m, const struct label *label, uint64_t hash,
                                uint8_t space, const void *name, uint32_t length) {
    uint32_t here = label_here(length);
    return label->hash == (uint32_t)hash && label->length == length && label->space == space &&
           memcmp(label->bytes, name, here) == 0 &&
           (length == here ||
            text_equals(m, label->more, (const uint8_t *)name + here, length - here));
}
static inline void label_free(struct machine *m, const struct label *label) {
    text_free(m, label->more);
}
void label_copy(const struct machine *m, const struct label *label, uint8_t out[WIRE_NAME_MAX]);

// journal.c
// Reports an event to watches. Call this once for each event, in the order in which watches should
// get them, and before the label is freed. `lease` is an id, or 0. `token` is the token of the
// grant or the version of the key. `value` is the first piece of the value of a leader, key or
// decision.
void journal_write(struct machine *m, enum wire_what what, const struct label *label,
                   uint64_t lease, uint64_t token, uint32_t value, uint32_t value_length);
// Adds an event from a snapshot. False: it is malformed, does not follow the newest event, or is
// newer than the snapshot (`applied`).
bool journal_restore(struct journal *journal, uint64_t applied, const struct wire_happened *event,
                     uint32_t bytes);

// block.c
// Writes the objects of this kind as a block, and returns its length. 0: there are none.
uint32_t block_write(const struct machine *m, enum block_kind kind,
                     const struct pool_object *objects, uint32_t count, uint8_t *to);
bool block_read(struct machine *m, const struct snapshot_block *block, uint32_t length);

// snapshot_plan.c
// Selects the objects of the part that begins now, and sets its link.
struct machine_part snapshot_plan(struct machine *m, const struct machine_merging *rules);

// restore_key.c
bool restore_is_live(const struct machine *m, enum machine_table table, uint32_t slot);
// Does this text have this number of pieces, none of which is also part of another text? Call it
// only once for each text.
bool restore_check_text(struct machine *m, uint32_t first, uint32_t pieces);
bool restore_check_label(struct machine *m, const struct label *label);
// Checks the owner of a restored object.
static inline bool restore_check_owner(const struct machine *m, uint64_t owner) {
    if (owner < WIRE_OWNER_FIRST) return owner == 0 || machine_has(m, FEATURE_ACCESS);
    return owner < WIRE_OWNER_FIRST + m->pools[TABLE_PRINCIPAL].limit && m->owners[owner].slot != 0;
}
// These are steps of the passes in restore_check.c.
bool restore_admit_key(struct machine *m, uint32_t slot);
bool restore_check_keys_of_lease(struct machine *m, uint32_t slot);
bool restore_check_replies(struct machine *m, uint32_t slot); // the cached replies of a session
bool restore_check_forgotten(struct machine *m);              // after all passes
// After all passes: builds the tree of names, in steps. False: it is complete.
bool restore_sort_names(struct machine *m);

// growth.c
command_fn growth_set_limit;
void growth_execute(struct machine *m, const struct wire_request *request,
                    struct machine_reply *reply, command_fn *execute);
command_fn growth_open_session;
// For a branch that adds so many keys and pieces, or frees them. It may remove an idle session.
bool growth_allows_txn(struct machine *m, int64_t keys, int64_t pieces, uint32_t result_pieces);

// level.c
enum machine_fault level_check(const struct wire_request *request); // checks a RAISE_LEVEL
enum machine_fault level_check_members(const struct machine *m, uint8_t type, const void *data,
                                       uint32_t length);
command_fn level_raise;
command_fn level_store_acknowledged;
// Later numbers are `skip` higher. A watch from a revision before `complete_from` may have missed
// events, so its client gets WIRE_COMPACTED.
void level_skip_numbers(struct machine *m, uint64_t skip, uint64_t complete_from);

// limits.c
bool limits_known(const struct machine *m); // has the first NOOP set them?
bool limits_fit(const struct machine_limits *limits, const struct machine_limits *have);
// Sets the limits of the pools that keys and decisions share. Call this when the agreed limits have
// changed, or the room that decisions use.
void decision_set_limits(struct machine *m);
void decision_set_max_limits(struct machine *m); // during a restore: enough for all decisions
// Like machine_limits_fit(), but remembers limits that do not fit.
bool machine_admit_limits(struct machine *m, const struct machine_limits *limits);
void machine_set_limits(struct machine *m, const struct machine_limits *limits);
// Does this node have enough memory for these limits?
bool machine_limits_fit(const struct machine *m, const struct machine_limits *limits);

#endif
