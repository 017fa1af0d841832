// The state that all modules of the machine share: the tables, their memory and limits, the storage
// of names and values, and the journal. The rules of operations do not belong here, and this module
// calls no other one.
//
// The replicated state is in eight pools, in struct machine_head and in struct machine_cluster. It is
// the same on all nodes, apart from the slot numbers. Each node builds its own indexes, wheels and
// ring of hashes from it. The header of each module says what it may change. A module uses only
// those above it in this list:
//
//   format/     the stored structs
//   state/      this module
//   access/     roles, identities, revocations, permissions and quotas
//   locks/      locks, semaphores and elections
//   keys/       keys, decisions and uploads; uses locks/ only to recall caches
//   sessions/   sessions and leases
//   snapshot/   writes and restores snapshots
//   apply/      executes entries and reads, and what spans modules; does not use snapshot/
//
// A *decision* is a key that is written once. FORGET frees its value. The name of a *forgotten*
// decision stays closed until a new decision needs its record.
#ifndef CONCLAVE_MACHINE_STATE_H
#define CONCLAVE_MACHINE_STATE_H

#include "containers/index.h"
#include "containers/pool.h"
#include "containers/tree.h"
#include "containers/wheel.h"
#include "feed.h"
#include "machine/format/snapshot_format.h"
#include "machine/journal.h"
#include "machine/state/list_state.h"
#include "operations.h"

// The machine keeps the state hashes of this many entries. A TICK contains the leader's hash after
// an earlier entry, and each node compares it with its own. A leader has fewer entries in flight.
#define MACHINE_HASHES 16384u

// One call looks at no more than this many entries of a timer wheel, even if thousands of leases
// expire at the same time. Each entry can cause a cache miss, so this takes about 50 us. The next
// call continues.
#define MACHINE_WHEEL_BUDGET 512u

// What each node derives for the number of a principal.
struct owner {
    uint32_t stamp; // names this identity in its requests; 0: a role, or removed
    uint16_t slot;  // 0: the number is free
    uint16_t role_count;
    uint16_t roles[WIRE_ROLES_MAX];       // slots of those that exist
    uint64_t used[WIRE_QUOTAS_COUNTED];   // by enum wire_quota
    uint64_t private_keys, private_bytes; // the share of private uploads (commit.h) in `used`
    uint32_t empty_expiring_keys; // internal ones, which a gateway may have added beyond its quotas
    uint64_t quotas[WIRE_QUOTAS];
    uint64_t busy_until_ns; // none of its sessions is idle before this time
};

// Only snapshot/ uses these two structs.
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
    struct machine_newest newest;
    struct machine_writers writers;
    uint64_t closed_until_ns;
    uint32_t revocations;
    uint16_t former_nodes;
};

struct snapshot_in { // the snapshot that is being restored
    bool active;
    bool bad;          // the stream is damaged
    bool too_new;      // the snapshot is bad because this release does not know its format or level
    bool ended;        // the end of a part was the last thing read
    bool labelled;     // the snapshot is from a uniform machine
    bool placed;       // a journal_place of this part has been read
    uint32_t expected; // the unit that must come next; 0: any content of a part
    uint32_t buffered; // bytes of an incomplete unit in the buffer
    uint64_t sum;      // hash of this part's units so far
    uint64_t previous; // applied index of the previous part; 0: there was none
    struct snapshot_stream_header header;
    struct snapshot_link link;
    uint32_t revocations; // according to this part

    // restore_check.c. Counts such as claims_of_leases and claims_with_lease must agree at the end.
    uint32_t pass, checked; // the current pass, and the last slot that it has seen
    uint64_t claims_of_locks, claims_of_leases, claims_with_lease;
    uint64_t keys_of_leases, keys_with_lease, pieces_of_texts;
    uint32_t forgotten, names; // forgotten decisions, and keys that wait to be sorted
    uint32_t named_keys, large_keys, bound_uploads, records_of_uploads;
    uint32_t extra_work; // of the last check, counted in slots
    struct tree_builder tree;

    _Alignas(8) uint8_t buffer[SNAPSHOT_UNIT_MAX];
};
static_assert(sizeof(struct snapshot_mark) + JOURNAL_EVENT_MAX <= SNAPSHOT_UNIT_MAX,
              "an event fits the buffer");

#define TEXT_NUMBER_MAX 20u // a decimal of 64 bits with its sign
// A change of one key. key_check_change(), key_reserve() and key_change() must follow each other in
// the same entry, without another change of the same key in between.
struct key_change {
    const uint8_t *name;
    const uint8_t *value;
    uint64_t lease;
    uint64_t version; // the key must have this version; 0: any
    uint64_t addend;
    bool absolute;     // ADD: `addend` is the new number, not added
    bool is_for_owner; // the key will count for `owner` instead of the writer, whatever its quotas
    uint16_t op;       // WIRE_OP_PUT, DELETE or ADD
    uint16_t value_length;
    uint8_t name_length;
    enum wire_put mode;
    enum wire_space space;
    uint8_t form; // WIRE_FORM_*. The caller has bound the upload of a large value
    uint16_t owner;
    uint32_t large_length;
    uint64_t deadline_ns;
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
    uint32_t internal;             // internal keys that the entry's owner has gained so far
    uint32_t records;              // of uploads, that the entry will add
    uint32_t bound;                // keys that this entry has bound to any lease so far
    int64_t more_keys, more_bytes; // that the owner has gained so far
    int64_t uploads, uploaded; // keys and bytes of the owner's uploads that will no longer count
};

// Only apply/ uses the next three structs. They are not part of the replicated state.
struct commit {     // a running COMMIT (guards, then actions). Its steps are in m->commit
    uint32_t stamp; // identifies the sender
    uint32_t count, guards, elses; // all steps, guards, and else-actions
    uint32_t first, end;           // the steps of the branch that runs
    uint32_t failed;               // first failed guard, or WIRE_NONE_FAILED
    uint32_t count_max, bytes;     // most steps allowed; their size so far
    uint32_t uploads[WIRE_STEP_UPLOADS_MAX], upload_count; // slots of the uploads of its steps
    uint32_t mask;                                         // size - 1 of m->commit->names
    uint32_t result_bytes;                                 // so far
    bool has_results;                                      // not WIRE_COMMIT_PLAIN
    bool pins;                                             // its GETs keep large values readable
    bool has_uploads;                                      // for values or operands
    // Where the next slice continues.
    enum commit_stage : uint8_t {
        COMMIT_STEPS,
        COMMIT_NAMES,
        COMMIT_GUARDS,
        COMMIT_PLAN,
        COMMIT_RECALLS,
        COMMIT_ACTIONS
    } stage;
    uint32_t step;
    uint32_t upload, part;      // the next list of steps. After all uploads comes the request's own
    const uint8_t *at, *at_end; // the rest of the present list
    struct key_room room;       // what the plan leaves so far
    uint32_t deleted;           // keys in the ranges of the plan so far
    uint32_t plans, unfreed;    // plans that lacked room; retired values to free before the next
    struct tree_span span;      // the rest of that step's range. No keys: the step has not begun
    uint32_t guarded;           // keys in the ranges of all guards so far
    uint32_t changed, total;    // keys that the step has changed, and all steps before it
};
struct commit_step {
    const struct wire_step *step;
    uint32_t hash;            // of the name that an action changes
    uint32_t upload;          // slot of the value's or the operand's head; 0: none
    struct key_change change; // of such an action, once it is planned
};
struct commit_space {
    struct commit running;
    _Alignas(8) uint8_t own_steps[WIRE_VALUE_MAX]; // those in the request itself
    uint64_t denied;                               // number of the last entry with a denied step
    char denied_name[WIRE_NAME_MAX];
    uint8_t denied_length;
    struct commit_step steps[WIRE_LONG_STEPS_MAX];
    uint16_t names[2 * WIRE_LONG_STEPS_MAX]; // a hash table of actions: the index + 1
    uint8_t *results;                        // has room for all that the tables could store
    _Alignas(8) uint8_t uploaded[];          // the parts of the steps, one after the other
};

struct retired_values { // superseded large values, still readable. Only keys/retired.c changes it
    uint32_t count;
    uint32_t pieces, records;         // that they take: 60-byte pieces, and heads and parts
    uint32_t slots[WIRE_RETIRED_MAX]; // of their heads, ordered by deadline and id
};

struct found_slot {
    uint64_t id; // 0: none
    uint32_t slot;
};
struct running_pack { // an entry with several commands. apply/machine.c changes it
    uint32_t next;    // the index of the next command
    uint64_t plain;   // a bit for each command that wire_request_is_plain_lock()
    uint64_t sum;     // of the pack and the replies so far, for the state's hash
    // The fast paths remember these for the next command. Any other command may remove them.
    struct found_slot session, lease;
    uint32_t text_hashes[WIRE_PACK_COMMANDS]; // see hash_of_text()
    struct wire_pack read;                    // the unpacked commands
};
static_assert(WIRE_PACK_COMMANDS <= 64, "each command has a bit");

// The function of a command, which operations.def names. It sets `reply`, whose status is WIRE_OK
// before.
typedef void command_fn(struct machine *m, const struct wire_request *request,
                        struct machine_reply *reply);

// What an entry keeps between its slices (machine.h). It is not replicated. Fields that are not
// copies, limits or lists are 0 between entries.
struct unfinished_entry {
    command_fn *next; // continues the command
    // locks/ changes these.
    uint32_t settling;    // the lock at which lock_settle_some() has stopped
    uint32_t held;        // the next holder in a walk over those of one lock
    uint32_t forced_lock; // of FORCE_RELEASE
    uint32_t waits_done;  // EXPIRE_WAITS: WIRE_WANTED_MAX for each wait in its list
    uint32_t opened;      // OPEN_LOCKS: the last slot of a claim that it has seen
    struct found_caches { // by cache_recall(), before `held`
        bool marked, waits, repeats;
    } caches;
    struct running_recalls { // one for each lock of the command
        uint32_t count, done;
        struct running_recall {
            uint32_t holder, spared_lease; // the next holder to ask
        } list[WIRE_WANTED_MAX];
    } recalls;
    struct ending_leases { // sessions/ changes this
        uint32_t count, done;
        uint32_t key;          // of the next lease: the next key whose caches are recalled
        bool has_begun, waits; // that lease's end; for a cache
        uint32_t slots[WIRE_VALUE_MAX / sizeof(struct wire_expiry)];
    } leases;
    struct ending_sessions { // and this
        uint32_t slot;       // the next one to look at
        uint64_t wanted;     // SESSION_OPEN: the room that it needs in its owner's quota
    } sessions;
    struct expiring_keys {    // keys/ changes this
        uint32_t done, freed; // bytes of the list, and parts of uploads
    } keys;
    // apply/ changes these.
    struct running_txn {
        uint32_t compared, recalled; // comparisons and actions
        bool has_failed, is_planned;
    } txn;
    uint32_t sessions_max; // SESSION_OPEN, if the disks are full: as many as there were before it
    bool is_packed;
    struct machine_reply reply;
    _Alignas(8) uint8_t command[WIRE_COMMAND_MAX];
};

// Where the last pages of long lists of holders or waiters have ended: see locks/listing.c.
#define LIST_CURSORS 16u
struct list_cursors {
    uint64_t passed; // claims that listings have skipped
    uint32_t uses;
    struct list_cursor {
        uint32_t lock; // 0: the cursor is free
        uint32_t claim, position;
        uint32_t used; // `uses` at its last use
        bool of_holders;
    } all[LIST_CURSORS];
};

#define LARGE_PARTS_MAX (WIRE_LARGE_MAX / WIRE_VALUE_MAX)

// What has happened since this node has started. It is not replicated: see sessions/outage.c.
struct node_start {
    uint64_t next_index; // of the first entry that was not in its log. 0: no gateway is awaited
    uint64_t asked_ns;   // when the node first delayed an expiry. 0: not yet
    uint64_t served_ns;  // when a gateway's client first got or renewed a lease. 0: not yet
};

struct machine {
    struct machine_limits capacity; // limits of this node, for which it has memory
    struct machine_head head;
    struct machine_cluster cluster;
    uint64_t number; // of the last applied entry: its log index + cluster.first_number
    // Replicated: the part of cluster.first_number that packs have added. Each of their commands
    // but the first adds 1.
    uint64_t packed;
    struct machine_newest newest; // replicated
    uint64_t closed_until_ns;     // replicated: no lock is granted before, after a restore
    uint16_t former_nodes;        // replicated: the highest node id before a restore
    uint64_t grace_ns;            // added to each TTL. Not 0 only in the Byzantine mode
    enum machine_fault fault;
    machine_notice_fn notice;
    void *notice_context;
    machine_gateway_fn is_gateway; // NULL: no identity is one
    void *gateway_context;
    struct journal *journal; // NULL: there is none
    struct list_table lists;

    struct pool pools[TABLES];
    // List of locks whose next waiters may be able to get them now, see together.c.
    uint32_t *unsettled_next;   // by slot of the lock; UINT32_MAX: the last one
    uint32_t unsettled;         // the first one; 0 between entries
    uint32_t keepers, recalled; // claims with CLAIM_KEEPS, and with CLAIM_RECALLED
    uint32_t caches;            // claims with CLAIM_CACHES
    uint32_t *recall_sums;      // by slot of the lease: a checksum of its recalled grants
    struct index sessions, nonces, leases, locks, claims, keys, principals, revocations, uploads;
    struct index tokens;       // some holders, see token.c
    bool has_used_tokens;      // that index. Any thread may read it, see machine_regions()
    uint32_t revocations_seen; // changes with each revocation, and when the state is replaced
    struct owner *owners;      // by number
    uint64_t restored_number;  // `number` of the restored snapshot: older claims are all indexed
    struct tree names;         // keys in the order of their names
    struct tree decided;       // the same for decisions that are not forgotten; shares the nodes
    struct tree internal;      // and for internal keys
    uint32_t decisions, decided_pieces; // number of all decisions, and pieces that they use
    uint32_t forgotten, forgotten_last; // list of the forgotten decisions, oldest first
    uint32_t forgotten_owned;           // the first in that list that still has an owner
    uint32_t forgotten_pieces;          // that their names use
    uint64_t *session_last;   // by slot: last_index of the session; UINT64_MAX: the slot is free
    uint16_t *session_owners; // by slot. Searches read these two instead of the large sessions
    uint32_t upload_records, step_pieces; // of all uploads; pieces that the parts of steps use
    struct commit_space *commit;
    bool has_used_commits; // any thread may read it, see machine_regions()
    struct wheel lease_wheel, wait_wheel, key_wheel;

    uint64_t hashes[MACHINE_HASHES]; // head.hash after each entry, by log index % MACHINE_HASHES
    uint64_t hashes_from;            // log index of the first one since a start or restore

    // The entry that is being applied.
    uint64_t term;
    uint32_t owner;                  // the number of its sender's identity
    uint64_t foreign;                // another identity's lease that it has used, or 0
    uint64_t entry_hash;             // of its bytes; 0 at level 0. In a pack: a mark
    uint64_t work, slice_end, slice; // the present slice ends at this amount of work
    struct unfinished_entry unfinished;
    _Alignas(8) uint8_t answer[WIRE_VALUE_MAX]; // value of the reply
    struct running_pack pack;
    struct list_cursors *cursors, cursor_space; // a pointer, because reads move the cursors
    struct machine_writers writers;             // replicated
    struct snapshot_link stored;        // of the last stored part, with its own index as `previous`
    bool unstored;                      // another part has begun since then
    struct wire_members members;        // version 0: there are none
    uint8_t label[MACHINE_LABEL_BYTES]; // the caller's bytes in a snapshot
    struct machine_outages outages;     // replicated
    struct node_start start;
    uint16_t log_size;      // replicated: that of the smallest log of all members
    uint32_t last_backup_s; // replicated
    struct retired_values retired;
    uint32_t large_values[LARGE_PARTS_MAX + 1]; // counted by their number of parts
    machine_grow_fn grow;                       // NULL: the tables cannot grow
    void *grow_context;
    struct snapshot_out out;
    struct snapshot_in in;
};

// A loop whose length depends on the state asks this before each step, and adds the step to m->work.
// If the answer is true, its command sets m->unfinished.next and returns. A function that may stop
// in that way returns false if it has, and the next slice calls it again.
static inline bool slice_has_ended(const struct machine *m) {
    return m->work >= m->slice_end;
}
#define SLICE_ENDLESS (1ull << 62)

// Is there such an object? The slot may be any number.
static inline bool table_has(const struct machine *m, enum machine_table table, uint32_t slot) {
    const struct pool *pool = &m->pools[table];
    return slot > 0 && slot <= pool->high && pool_is_live(pool, slot);
}

// Call this before a key, a claim or a lease is freed, or changes in a way that a list shows. The
// record and all that it refers to must still be intact. lease_edit() and claim_edit() call it.
static inline void save_for_lists(struct machine *m, enum machine_table table, uint32_t slot) {
    if (__builtin_expect(m->lists.copying[table] != 0, 0)) m->lists.save(m, table, slot);
}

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
    save_for_lists(m, TABLE_LEASE, slot);
    return pool_edit(&m->pools[TABLE_LEASE], slot);
}
static inline struct lock *lock_edit(struct machine *m, uint32_t slot) {
    return pool_edit(&m->pools[TABLE_LOCK], slot);
}
static inline struct claim *claim_edit(struct machine *m, uint32_t slot) {
    save_for_lists(m, TABLE_CLAIM, slot);
    return pool_edit(&m->pools[TABLE_CLAIM], slot);
}
// For a change of nothing but lease_prev and lease_next.
static inline struct claim *claim_edit_links(struct machine *m, uint32_t slot) {
    return pool_edit_fields(&m->pools[TABLE_CLAIM], slot);
}
// For a change of anything but the label and `created`.
static inline struct key *key_edit(struct machine *m, uint32_t slot) {
    return pool_edit_fields(&m->pools[TABLE_KEY], slot);
}

static inline const struct principal *principal_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_PRINCIPAL], slot);
}
static inline const struct revocation *revocation_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_REVOCATION], slot);
}
// The size of all objects but the retired values, which are freed whenever their room is needed.
static inline uint64_t needed_bytes(const struct machine *m) {
    return machine_state_bytes(m) - (uint64_t)m->retired.pieces * sizeof(struct piece) -
           (uint64_t)m->retired.records * record_bytes(TABLE_KEY, m->cluster.level);
}

// Functions take slots of objects, and return 0 if there is no such object. *_index() adds a
// restored object to the indexes and wheels.

// Like a command_fn, for a read. It writes at most WIRE_ANSWER_MAX bytes to `out`, and returns their
// number.
typedef uint32_t query_fn(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out);

// state.c
void machine_clear(struct machine *m);
static inline uint32_t lease_find(const struct machine *m, uint64_t id) {
    return index_find(&m->leases, &m->pools[TABLE_LEASE], id);
}
// For the fast paths: the slot of a session or a lease, cached in `found`. The id is not 0.
static inline uint32_t find_again(struct found_slot *found, const struct index *index,
                                  const struct pool *pool, uint64_t id) {
    if (found->id != id) *found = (struct found_slot){id, index_find(index, pool, id)};
    return found->slot;
}
// Deadline of a lease that is granted or renewed at time_ns.
uint64_t lease_deadline(uint64_t time_ns, uint64_t ttl_ms);
static inline uint64_t deadline_from_now(const struct machine *m, uint64_t ttl_ms) {
    return lease_deadline(m->head.time_ns + m->grace_ns, ttl_ms);
}
static inline uint64_t restored_deadline_max(const struct machine *m, uint64_t ttl_ms) {
    return lease_deadline(m->in.header.head.time_ns + (m->in.labelled ? MACHINE_GRACE_NS : 0),
                          ttl_ms);
}
static inline bool machine_is_uniform(const struct machine *m) { // the Byzantine mode
    return m->grace_ns != 0;
}
// Below the level, only a backup that release 0.6.0 has restored can have the mark.
static inline bool lease_is_pausable(const struct machine *m, const struct lease *lease) {
    return lease->renewals & LEASE_PAUSABLE && m->cluster.level >= FEATURE_PAUSABLE_LEASES;
}
// A pausable lease lasts until an entry ends it. Otherwise an outage could revive a dead lease.
static inline bool lease_alive(const struct machine *m, const struct lease *lease,
                               uint64_t time_ns) {
    return lease->deadline_ns > time_ns || lease_is_pausable(m, lease);
}
// Finds a lease that is alive. WIRE_OK with *slot, WIRE_NO_LEASE or WIRE_LEASE_EXPIRED.
enum wire_status_code lease_check(const struct machine *m, uint64_t id, uint64_t time_ns,
                                  uint32_t *slot);
// The next page begins at a slot, and slots differ between nodes. So the number of a page also
// contains the term, and is only valid while the same node leads. Returns the slot, or 0 if the page
// is not valid.
uint32_t first_slot_of_page(const struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply);

// text.c. A *text* is a list of 60-byte pieces, and a *label* the stored name of a lock or key.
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
uint64_t label_hash(uint8_t space, const void *name, uint32_t length);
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

// limits.c
// From level 1 on, decisions have this much room in addition to the limit of keys or pieces.
static inline uint32_t decisions_max(uint32_t limit) {
    return limit / 8 + 32;
}

// From FEATURE_COMMITS on, the heads and parts of uploads have this much room in the table of keys.
static inline uint32_t upload_records_max(uint32_t pieces) {
    return pieces / WIRE_PIECES_PER_RECORD + 64;
}
// The parts of steps have this much room in addition, so that a long commit can empty a full table.
static inline uint32_t step_pieces_max(uint32_t pieces) {
    return pieces / 64 + 64;
}

static inline uint32_t principals_max(uint32_t sessions) {
    return sessions < 64 ? 64 : sessions < WIRE_PRINCIPALS_MAX ? sessions : WIRE_PRINCIPALS_MAX;
}
static inline uint32_t revocations_max(uint32_t sessions) {
    return 4 * principals_max(sessions);
}

bool limits_known(const struct machine *m); // has the first NOOP set them?
bool limits_fit(const struct machine_limits *limits, const struct machine_limits *have);
// Sets the limits of the pools that keys, decisions and uploads share. Call this when the agreed limits
// have changed, or the room that decisions or uploads use.
void limits_update_shared(struct machine *m);
void limits_maximize_shared(struct machine *m); // during a restore: with all additional room
void limits_raise(struct machine_limits *room, const struct machine_limits *to); // each lower one
// Like machine_limits_fit(), but the tables grow first if they can.
bool machine_admit_limits(struct machine *m, const struct machine_limits *limits);
void machine_set_limits(struct machine *m, const struct machine_limits *limits);
// Does this node have enough memory for these limits?
bool machine_limits_fit(const struct machine *m, const struct machine_limits *limits);

#endif
