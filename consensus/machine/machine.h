// The replicated state machine: sessions, leases, locks, elections, keys and decisions.
//
// The node passes each committed log entry to machine_apply(), and gets the reply for the client.
// The state depends only on these entries, never on a clock. So all nodes that have applied the
// same entries have the same state, and their machine_hash() is equal.
//
// docs/reference/semantics.md describes what each operation promises. Some principles:
//   - Fencing tokens come from the positions of commands in the log. So they rise strictly, even if
//     the leader changes, a node restarts from a snapshot, or a lock's record is deleted in between
//     (Kleppmann 2016, "How to do distributed locking").
//   - A *pack* is an entry with several commands. Each has the same effect as in an entry of its
//     own, and has a number of its own. Where the machine's comments speak of an entry and its
//     number, they also mean such a command.
//   - Each command of a session is executed exactly once (thesis section 6.3).
//   - Time is the cluster time of the entry (raft.h). A lease is dead for every entry whose time
//     has reached its deadline, even if EXPIRE_LEASES has not removed it yet. Only a pausable
//     lease lasts until that entry.
//
// The caller provides all memory when it creates the machine. If a table is full, the reply is
// WIRE_FULL with the table in `detail`.
//
// This folder has the interface. The code is in its subfolders, which state/state.h lists.
#ifndef CONCLAVE_MACHINE_H
#define CONCLAVE_MACHINE_H

#include <stddef.h>
#include <stdint.h>

#include "base.h"
#include "command_pack.h"
#include "commit.h"
#include "conclave_ops.h"
#include "feature_levels.h"
#include "node_report.h"

// Clock rates differ by at most 1/1000 (e in docs/reference/semantics.md). The cluster adds this to
// each TTL.
#define MACHINE_DRIFT_DIVISOR 1000u
// If the table of sessions is full, a new session replaces one that has been idle for at least this
// time. Clients do not retry for that long.
#define MACHINE_SESSION_IDLE_NS (60 * SECOND_NS)

// While there are leases, a leader writes an entry at least this often. So a long gap between two
// entries shows an outage.
#define MACHINE_TICK_NS (250 * MS_NS)

// While the disks are full, sessions may take the state this far beyond its limit (growth.c).
#define MACHINE_SPARE_BYTES (2u << 20)

// Table sizes. All nodes must use the same ones, so that a table is full on all nodes at the same
// entry. The first NOOP in the log contains this struct and sets them, and RAISE_LIMITS can raise
// them. A machine with smaller tables must grow: see machine_set_grower().
struct machine_limits {
    uint32_t sessions;
    uint32_t leases;
    uint32_t locks;
    uint32_t claims; // holders and waiters together
    uint32_t keys;   // at level 0 with decisions; from level 1 on decisions have additional room
    uint32_t pieces; // of 60 bytes each, for values and for the ends of long names
};

static_assert(sizeof(struct machine_limits) == WIRE_LIMITS_BYTES, "the value of RAISE_LIMITS");

// Tables take memory as they fill. Full ones of these sizes take 4.5 GiB together, which a snapshot
// can still hold.
#define MACHINE_SESSIONS_MAX (1024u * 1024)
#define MACHINE_LEASES_MAX   (4u * 1024 * 1024)
#define MACHINE_LOCKS_MAX    (4u * 1024 * 1024)
#define MACHINE_CLAIMS_MAX   (8u * 1024 * 1024)
#define MACHINE_KEYS_MAX     (4u * 1024 * 1024)
#define MACHINE_PIECES_MAX   (64u * 1024 * 1024)

struct machine; // opaque

enum machine_fault {
    MACHINE_FAULT_NONE = 0,
    MACHINE_FAULT_LIMITS,   // the tables cannot grow to the cluster's limits
    MACHINE_FAULT_DIVERGED, // the leader's state hash in a TICK differs from this node's
    MACHINE_FAULT_ENTRY,    // a committed entry is malformed
    MACHINE_FAULT_LEVEL,    // the cluster's feature level is higher than this release supports
};

// The reply to the client whose request was applied. For internal commands, session is 0.
struct machine_reply {
    uint64_t session;
    uint64_t sequence;
    WIRE_REPLY_NUMBERS;
    uint64_t number;  // of the entry whose state it describes: for a retry, of the first execution
    uint64_t foreign; // a lease of another identity that the entry has used or ended. 0: none
    uint16_t op;
    enum wire_status_code status;
    uint16_t detail; // enum wire_table with WIRE_FULL
    bool duplicate;  // a retry: the reply comes from the session's cache, and nothing was executed
    bool by_token;   // RELEASE: it came from another session than the grant, and named no lease
    // If the client now waits or leads, the machine may later send a notice about its claim. The
    // slot is a number below limits.claims, so the caller can use it as the index of a table of
    // client addresses. It differs between nodes. Without such a claim it is UINT32_MAX.
    uint32_t claim_slot;
    bool unfinished;       // this is no reply yet: see machine_resume()
    uint64_t claim;        // id of this claim
    uint32_t value_length; // at most WIRE_VALUE_MAX
    const void *value;     // belongs to the machine, and is valid until the next entry
};

// A claim has changed, although its client did not ask for that. The node sends it a WIRE_EVENT.
struct machine_notice {
    uint64_t session;
    uint64_t claim;
    uint64_t lease;
    uint64_t token;               // of the grant; 0: none
    enum wire_status_code status; // as in struct wire_event
    uint32_t claim_slot;
    uint32_t lease_slot; // see machine_lease_slot()
    bool listens;        // the claim has WIRE_ACQUIRE_LISTEN
};
typedef void (*machine_notice_fn)(void *context, const struct machine_notice *notice);

// The memory that a machine with these limits needs. The caller keeps the memory. It must be zeroed
// and aligned to 64 bytes.
size_t machine_bytes(const struct machine_limits *limits);
size_t machine_full_bytes(const struct machine_limits *limits); // of these, what full tables use
struct machine *machine_create(void *memory, const struct machine_limits *limits);
// For the Byzantine mode, directly after machine_create(). Machines that take their snapshots at the same entries then
// write the same bytes, and list things in the same order. Snapshots must be whole, and have no events. Each lease and
// key that expires gets MACHINE_GRACE_NS more.
#define MACHINE_GRACE_NS (10 * MS_NS)
void machine_set_uniform(struct machine *machine, bool uniform); // false: only after a rebuild
// The snapshot of a uniform machine also has a label: some bytes of the caller. False: the last
// restore had none.
#define MACHINE_LABEL_BYTES 80u
void machine_set_label(struct machine *machine, const void *label);
bool machine_restored_label(const struct machine *machine, void *label);

// A machine uses little of its memory until its tables fill. This function lists the regions that
// the machine uses before any table has grown by `ahead_bytes`, always in the same order. So the
// caller can reserve addresses for all of it, and provide the pages later. Any thread may call this
// at any time. Returns the number of slots in these regions.
#define MACHINE_REGIONS 34u
struct machine_region {
    void *start;
    size_t bytes;
};
struct machine_slots {
    uint32_t claims, leases;
};
struct machine_slots machine_regions(struct machine *machine, size_t ahead_bytes,
                                     struct machine_region regions[MACHINE_REGIONS]);
// Are this node's limits higher than the cluster's? The leader proposes RAISE_LIMITS when all nodes
// have the same limits as the leader.
bool machine_has_spare(const struct machine *machine);
// A hash of the limits, not 0. Nodes compare it to find out whether their limits are equal.
uint32_t machine_limits_mark(const struct machine_limits *limits);
// If an entry or a snapshot has larger limits than the machine, the machine first calls `grow`,
// which may call machine_move() with `limits`. Otherwise the entry gets MACHINE_FAULT_LIMITS, and
// the restore fails.
typedef void (*machine_grow_fn)(void *context, const struct machine_limits *limits);
void machine_set_grower(struct machine *machine, machine_grow_fn grow, void *context);
// Moves the tables to `memory`, which is as for machine_create(). The machine itself stays where it
// is. The time grows with the state. Returns the memory of the old tables.
struct machine_region machine_move(struct machine *machine, void *memory,
                                   const struct machine_limits *limits,
                                   void (*move)(void *to, void *from, size_t bytes));
// For programs that read a node's data without its configuration. These functions raise `room` to
// the limits that a machine needs: for the last restore, as far as it has come, or for this entry.
// True: the restore has failed because this machine's limits are lower.
bool machine_room_for_restore(const struct machine *machine, struct machine_limits *room);
void machine_room_for_entry(uint8_t type, const void *data, uint32_t length,
                            struct machine_limits *room);
void machine_set_notice(struct machine *machine, machine_notice_fn notice, void *context);
// A number below limits.leases, like a claim's slot. UINT32_MAX: there is no such lease.
uint32_t machine_lease_slot(const struct machine *machine, uint64_t lease);
// If this claim is the first in a queue, the holders that were asked for the lock are asked again.
void machine_repeat_recall(const struct machine *machine, uint32_t claim_slot);
// For a LOCK_ACQUIRE, ACQUIRE_ALL or CONVERT_UP that does not wait. True: the request would fail
// now, but may succeed if holders that only keep their locks (WIRE_ACQUIRE_KEEP) give back grants
// with tokens up to `since`. With `asks`, these holders then get WIRE_WANTED.
bool machine_try_meets_keepers(const struct machine *machine, const struct wire_request *request,
                               uint64_t since, bool asks);
// The machine writes each change of a name into this journal, for watches (journal.h). Call this
// before the first entry or restore. The caller keeps the journal. Without one, no changes are
// stored.
struct journal;
void machine_set_journal(struct machine *machine, struct journal *journal);

// The feature level that a well-formed request needs. If the cluster's level is lower, the leader
// refuses the request with WIRE_BAD_REQUEST, as older nodes do.
uint32_t machine_level_of(const struct wire_request *request);

// Applies entry `index`, which must be the one after the last applied entry. type is enum
// raft_entry_type. There is always a reply; for a pack, that to its last command. Check
// machine_fault() afterwards: after a fault the machine does not change any more, and the node must
// stop.
void machine_apply(struct machine *machine, uint64_t index, uint64_t term, uint64_t time_ns,
                   uint8_t type, const void *data, uint32_t length, struct machine_reply *reply);
// machine_apply() in steps, for a caller that needs each reply of a pack. The first function checks
// the pack and returns its commands; NULL after a fault. Then call the second one for each of them.
// In between, the machine may be read, but no snapshot may begin and its hash is not up to date.
const struct wire_pack *machine_begin_pack(struct machine *machine, uint64_t index, uint64_t term,
                                           uint64_t time_ns, const void *data, uint32_t length);
void machine_apply_packed(struct machine *machine, struct machine_reply *reply);
enum machine_fault machine_fault(const struct machine *machine);

// One entry can end a lease with all its keys and claims, delete a range, or grant a lock to all
// its readers. That can take longer than an election timeout, so such an entry runs in *slices*.
// Slices change neither the state nor the replies, so nodes need not agree on them.
//
// *Work* counts the objects that entries and listings visit. A unit takes up to a microsecond.
uint64_t machine_work(const struct machine *machine);      // so far. It only rises
uint64_t machine_list_work(const struct machine *machine); // the same for the reads of lists.h
// From now on, an entry stops when it has done this much work, and its reply is `unfinished`. Its
// last step may go beyond that. docs/reference/limits.md has the longest steps, such as the search
// for the session that has been idle longest.
void machine_set_slice(struct machine *machine, uint32_t work);
// Runs the next slice, and returns the command. The machine has its own copy of the entry. After
// the last slice, the rest of a pack follows with machine_apply_packed().
const struct wire_request *machine_resume(struct machine *machine, struct machine_reply *reply);
// Between two slices, the state and the journal have a part of the entry. So the caller must not
// answer a read or a watch, begin a snapshot, or apply another entry. It may go on with a snapshot,
// or begin a restore. The applied index, the number and the hash are those before the entry.
bool machine_is_unfinished(const struct machine *machine);
// A command's *weight* estimates its work: the keys and claims of the leases that it would end now,
// and the keys in its ranges. Uploaded steps count for their UPLOAD. The request has been checked.
uint32_t machine_weigh(const struct machine *machine, const struct wire_request *request);

// Answers a read (wire_op_is_read) from the current state, at cluster time time_ns. Writes at most
// WIRE_ANSWER_MAX bytes to `value`, which must be aligned to 8, and returns their number.
// reply->claim_slot is set as in machine_apply(). So after a change of leader, the new leader
// learns the addresses of the clients that ask about their claims. The machine also keeps the lists
// that reads have begun (lists.h), but they are no part of the state.
uint32_t machine_query(const struct machine *machine, uint64_t time_ns,
                       const struct wire_request *request, struct machine_reply *reply,
                       void *value);

// machine_apply() and machine_query() check the permissions of a request's *stamp*, which
// identifies its sender. The node needs these functions to stamp requests, and for those that it
// serves itself.
struct machine_identity {
    uint32_t stamp;    // 0: the cluster does not have this identity
    uint64_t before_s; // credentials that were issued before this time are revoked
};
struct machine_identity machine_find_identity(const struct machine *machine, const char *name,
                                              uint32_t length);
struct machine_credentials {
    const char *name;
    uint32_t name_length;
    uint64_t issued_s, fingerprint; // 0: the fingerprint is not known
};
bool machine_fingerprint_is_revoked(const struct machine *machine,
                                    const struct machine_credentials *given);
// Are the credentials dated after `now_s`, and must the log first note that (WIRE_OP_NOTE_EARLY)?
bool machine_lacks_note(const struct machine *machine, const struct machine_credentials *given,
                        uint64_t now_s);
// For checked commands that are not applied yet, in their order: would this one revoke the
// credentials? `pending` begins with zeros, and keeps what the earlier ones would have changed.
struct machine_pending_dates {
    uint64_t noted_s, revoked_s; // the newest date of early credentials; the last full revocation
};
bool machine_would_revoke(const struct machine *machine, const struct wire_request *command,
                          const struct machine_credentials *given,
                          struct machine_pending_dates *pending);
// Lists the revocations. Begin after position 0. Returns the position of `told`, or 0 after the last one.
uint64_t machine_next_revocation(const struct machine *machine, uint64_t after,
                                 struct wire_revocation *told);
bool machine_knows_identities(const struct machine *machine); // is it a secure cluster's state?
// The name of a stamp's identity, even of a removed one. Returns the length; 0: it is not known.
uint32_t machine_identity_name(const struct machine *machine, uint32_t stamp,
                               char name[WIRE_IDENTITY_MAX]);
uint64_t machine_quota(const struct machine *machine, uint32_t stamp,
                       enum wire_quota quota); // 0: none
// 0: the request is allowed. Otherwise the `detail` of WIRE_DENIED.
uint16_t machine_denial(const struct machine *machine, const struct wire_request *request);
// For a checked request with its stamp: does it change a key that the stamp may change only if it
// is a gateway's (commit.h)? The state does not say who is one, so the node must refuse it.
bool machine_needs_gateway(const struct machine *machine, const struct wire_request *request);
bool machine_may_read(const struct machine *machine, uint32_t stamp, uint8_t space,
                      const void *name, uint32_t length);
// Every reader of internal keys must pass each value through this. It overwrites with zeros what
// the stamp may not know about the leases of others, and returns the new length (access/grantor.c).
uint32_t machine_hide_grantor(const struct machine *machine, uint32_t stamp, const uint8_t *name,
                              uint32_t name_length, uint8_t *value, uint32_t length);
// machine_hide_grantor() hides nothing from gateways. No entry depends on who is a gateway, so
// nodes may disagree about that.
typedef bool (*machine_gateway_fn)(void *context, uint32_t stamp);
void machine_set_gateways(struct machine *machine, machine_gateway_fn is_gateway, void *context);
// Would a WIRE_OP_WATCH with this stamp, mode and name be allowed?
bool machine_may_watch(const struct machine *machine, uint32_t stamp, uint8_t mode,
                       const void *name, uint32_t length);
// The name in the step for which the last entry, a commit, was denied. Returns the length; 0: there is none.
uint32_t machine_denied_name(const struct machine *machine, char name[WIRE_NAME_MAX]);
// Does the identity have a newer stamp? Each revocation renews it, whichever credentials it covers.
bool machine_stamp_is_outdated(const struct machine *machine, uint32_t stamp);
// A number that changes with each revocation, and when the state is replaced. It is not replicated.
uint32_t machine_revocations_seen(const struct machine *machine);

// Loads the data that these requests need into the CPU's cache, for all of them at the same time.
// Call this before you apply a burst of entries or answer a burst of reads. It does not change the
// state. The requests must have been checked.
#define MACHINE_WARM_MAX 32u
void machine_warm(const struct machine *machine, const struct wire_request *const *requests,
                  uint32_t count);

// For a new cluster that an operator starts with a backup, or with one node's state. The new
// cluster has no table of members. Each lease gets a new id and a whole TTL, so it runs out and its
// client cannot renew it.
#define MACHINE_CLOSED_MS_MAX    (WIRE_LONG_TTL_MS_MAX + WIRE_DELAY_MS_MAX)
#define MACHINE_CLOSED_MS_MAX_14 (WIRE_TTL_MS_MAX + WIRE_DELAY_MS_MAX) // below FEATURE_OPEN_LOCKS
struct machine_rebuild {
    uint64_t cluster_uid; // the new cluster UID
    // Tokens and revisions skip this many numbers, and so continue above all that the lost entries
    // have given out.
    uint64_t skip;
    // Nothing is granted for this time, because clients may hold locks that the state does not have.
    // Unless it is 0, the cluster gets the level of FEATURE_CLOSED_LOCKS, or if necessary that
    // of FEATURE_OPEN_LOCKS.
    uint64_t closed_ms;
    // Revokes the credentials of all names at this time. Unless it is 0, the cluster gets the level of
    // FEATURE_FINAL_REVOCATION.
    uint64_t revoked_s;
    uint32_t backup_s; // the date of the backup that the cluster begins with. 0: none
};
void machine_rebuild_cluster(struct machine *machine, const struct machine_rebuild *rebuild);
// Before this cluster time, every lock, semaphore and election is refused or waited for as if it were
// held. 0: they were never closed.
uint64_t machine_closed_until(const struct machine *machine);
// The highest id of a node that has run before a restore or a recovery. 0: there was none. Unlike
// the id of a removed member, it can be added again.
uint16_t machine_former_nodes(const struct machine *machine);
// The wire_log_size() of the smallest log of all members, by the last tick. 0: not known.
uint16_t machine_log_size(const struct machine *machine);
// For a rebuilt cluster: ends all leases, with their locks and keys.
void machine_drop_leases(struct machine *machine);

// The node has started, and its log ended at this index. Gateways may start later than the nodes,
// so machine_due_leases() then leaves out pausable leases until their clients could come back.
#define MACHINE_GATEWAY_START_NS (60 * SECOND_NS) // the longest wait for a gateway
void machine_note_start(struct machine *machine, uint64_t last_index);

// For the leader: the leases and waits that have expired at cluster time time_ns. The leader
// proposes them as EXPIRE_LEASES and EXPIRE_WAITS, and sets `term`. If the proposal gets lost, the
// same ones are returned again after MACHINE_RETRY_NS. Returns at most `max`, and does a limited
// amount of work. The list of leases ends with the one that makes it weigh a slice.
#define MACHINE_RETRY_NS (200 * MS_NS)
uint32_t machine_due_leases(struct machine *machine, uint64_t time_ns, struct wire_expiry *out,
                            uint32_t max);
uint32_t machine_due_waits(struct machine *machine, uint64_t time_ns, struct wire_wait_expiry *out,
                           uint32_t max);
// The same for keys and uploads. Writes the value of an EXPIRE_KEYS, and returns its length.
uint32_t machine_due_keys(struct machine *machine, uint64_t time_ns, uint8_t out[WIRE_VALUE_MAX],
                          uint32_t *count);
// Does a lease, a key or an upload have a deadline?
bool machine_has_deadlines(const struct machine *machine);
// Nothing expires before this cluster time. UINT64_MAX: nothing ever does.
uint64_t machine_next_due(const struct machine *machine);

struct machine_sizes {
    uint32_t sessions;
    uint32_t leases;
    uint32_t locks;
    uint32_t claims;
    uint32_t keys;   // with decisions and internal keys, but without uploads
    uint32_t pieces; // of 60 bytes
};
struct machine_sizes machine_sizes(const struct machine *machine);
// The usage and limit of each table, except that of watches.
void machine_fills(const struct machine *machine, struct wire_fill fills[WIRE_FILLS]);
struct wire_fill machine_record_fill(const struct machine *machine); // heads and parts of uploads
// A step of the search for the locks that are waited for longest at cluster time time_ns. It looks at
// `count` slots from *slot on, and adds to `found`. Begin with slot 0. False: the search has ended.
bool machine_find_waits(const struct machine *machine, uint64_t time_ns, uint32_t *slot,
                        uint32_t count, struct waited_locks *found);
// Have about half of all possible sessions been used recently? Nodes may disagree about this.
bool machine_sessions_are_scarce(const struct machine *machine);
uint64_t machine_state_bytes(const struct machine *machine); // of all objects
uint64_t machine_applied(const struct machine *machine);     // log index of the last applied entry
// The last applied entry's number. Each entry, and each further command of a pack, gets the next
// number. Tokens, revisions and ids are such numbers.
uint64_t machine_number(const struct machine *machine);
// The numbers count from here. If a cluster is set up again, it gets a first number above all
// tokens that it has used before.
uint64_t machine_first_number(const struct machine *machine);
struct machine_changes { // numbers of entries. All 0 below the level of FEATURE_COMMITS
    uint64_t changed;    // the last one that changed a key, not counting internal keys
    uint64_t access;     // the last one that changed a role, an identity or a revocation
    uint64_t touched;    // the last one that did either, or changed an internal key
};
struct machine_changes machine_changes(const struct machine *machine);
uint32_t machine_level(const struct machine *machine); // the cluster's feature level
bool machine_has(const struct machine *machine, enum feature feature);
static inline bool machine_is_served(const struct machine *machine) { // false: it is only replayed
    return machine_level(machine) >= FEATURE_LEVEL_OLDEST_SERVED;
}
uint64_t machine_cluster_uid(const struct machine *machine); // 0: none yet
uint32_t machine_room_kib(const struct machine *machine);    // state limit for full disks; 0: none
// The cluster UID that this entry gives to a cluster without one. 0: it gives none.
uint64_t machine_entry_cluster_uid(uint8_t type, const void *data, uint32_t length);
// The date of the last complete backup, in seconds since 1970, by the clock of the client that has
// saved it. 0: none is known, as always below the level of FEATURE_BACKUP_DATE.
uint32_t machine_last_backup_s(const struct machine *machine);
const struct wire_members *machine_members(const struct machine *machine); // NULL: none yet
// The newest entry that this voter has acknowledged, according to the newest TICK that names it.
// False: not known.
bool machine_acknowledged(const struct machine *machine, uint16_t node, uint64_t *term,
                          uint64_t *index);
uint64_t machine_time(const struct machine *machine); // cluster time of the last applied entry
uint64_t machine_hash(const struct machine *machine); // rolling hash of all entries and replies
// A hash of the whole state. It does not depend on slot numbers, which differ between nodes. This
// is slow, so only tests use it.
uint64_t machine_digest(const struct machine *machine);
// For tests, between two entries: walks all locks, claims and leases. Returns what is wrong, or NULL.
const char *machine_check_locks(const struct machine *machine);

// ---------------------------------------------------------------- snapshots
//
// A snapshot is a sequence of parts. Each part contains the objects that have changed since the
// previous one, so its cost does not depend on the size of the state.
//
// A merge keeps the sequence short. During a merge, each part also contains some of the unchanged
// objects. When all objects have been written, the parts from before the merge are no longer
// needed. A part that both begins and ends a merge is a whole snapshot.
struct machine_part {
    bool begins_merge;
    bool ends_merge;
};
struct machine_merging {
    // In a merge, each part gets so many bytes of unchanged objects, or this percentage of its
    // changed ones if that is more. If no more than `bytes` are unchanged, the part is whole.
    uint32_t bytes;
    uint32_t percent;
    bool postpone; // the caller is reading the stored parts, and wants to keep them
    // A merge begins before further parts would take more than these bytes. 0: no limit.
    uint64_t file_left;
    // The parts of a merge take at most these bytes, not counting its last one. 0: no limit.
    uint64_t merge_room;
};
// No part is larger than this, however badly it compresses. The second function is the inverse.
uint64_t machine_part_bytes_max(uint64_t state_bytes);
uint64_t machine_state_bytes_max(uint64_t part_bytes);
// Estimates the size of all objects in a snapshot from samples. Takes up to 100 us.
uint64_t machine_encoded_bytes(const struct machine *machine);

// A part contains the state at the time when it begins. The machine can apply entries while the
// caller reads it: before it changes an object, it keeps a copy. There can be only one at a time.
// The part continues the snapshot that was last stored or restored. It is whole if there is none,
// or if `rules` is NULL.
struct machine_part machine_snapshot_begin(struct machine *machine,
                                           const struct machine_merging *rules);
// Writes up to `capacity` bytes (at least 4096), returns their number, and does a limited amount of
// work. 0: the part is complete.
uint32_t machine_snapshot_read(struct machine *machine, void *buffer, uint32_t capacity);
void machine_snapshot_end(struct machine *machine); // call this also to give up early
// The part that has just ended is durable. Without this call, the next part takes its place.
void machine_snapshot_stored(struct machine *machine);
// The parts that were last stored or restored end in the middle of a merge.
bool machine_snapshot_is_merging(const struct machine *machine);
bool machine_snapshot_active(const struct machine *machine);
// How much of the part has been read, from 0 to `scale`.
uint32_t machine_snapshot_progress(const struct machine *machine, uint32_t scale);

// Replaces the whole state with a snapshot. The caller passes the bytes of its parts in any
// portions. Words of 8 zero bytes may stand between parts. False: the stream is damaged, or needs
// higher limits than this node has. The machine is then empty. When machine_restore_end() returns
// true, the applied index, time, hash and digest are those of the last part.
void machine_restore_begin(struct machine *machine);
bool machine_restore_write(struct machine *machine, const void *bytes, uint32_t length);
// After the last byte, all objects are checked and indexed. A caller that must not block calls this
// until it returns false. Otherwise machine_restore_end() does all of that work.
bool machine_restore_step(struct machine *machine);
bool machine_restore_end(struct machine *machine);
// After a failed restore: does the stream have a format or a feature level of a later release?
bool machine_restore_is_too_new(const struct machine *machine);

// ---------------------------------------------------------------- streams for backups

// What can be said about a stream without loading it, even about that of a later release.
struct machine_survey {
    bool is_whole;         // the stream ends with a whole part, and each part has the right hash
    bool has_later_format; // then `level` may be 0
    uint32_t level;        // the highest of its parts
};
struct machine_survey machine_survey_stream(const void *stream, uint64_t bytes);
static inline bool machine_survey_is_too_new(const struct machine_survey *survey) {
    return survey->has_later_format || survey->level > FEATURE_LEVEL_NEWEST;
}

#endif
