// The state of the part "locks", and its constants.
#ifndef CONCLAVE_CLIENT_LOCKS_STATE_H
#define CONCLAVE_CLIENT_LOCKS_STATE_H

#include "requests/requests.h"

// ---------------------------------------------------------------- claims and grants

// The engine polls a queued claim at these intervals, because the event that grants it may be lost.
#define POLL_NS_FIRST      (100 * MS_NS)
#define POLL_NS_MAX        SECOND_NS
#define POLL_NS_SUBSCRIBED (30 * SECOND_NS) // instead, while the leader repeats its events
// With more claims than POLL_FEW, polls are limited to POLL_ROUND in each POLL_ROUND_NS.
#define POLL_FEW      64u
#define POLL_ROUND    32u
#define POLL_ROUND_NS (250 * MS_NS)

enum claim_state : uint8_t {
    CLAIM_FREE = 0,
    CLAIM_LOCAL,     // waits behind other users of the name in this engine
    CLAIM_REQUESTED, // the acquire has no answer yet
    CLAIM_QUEUED,    // waits in the cluster's queue
    CLAIM_POLLING,   // the same, and the engine is asking whether it has been granted
    CLAIM_CANCELLING,
    CLAIM_ABANDONED, // after fork(): left to the parent. The next tick reports WIRE_UNKNOWN
};

struct engine_acquire_flags { // of a lock's holder. Zeros: none
    uint8_t bits;             // enum wire_acquire_flag
    uint64_t keep_ns;         // as in struct engine_acquire_options
};

// A *claim* is a lock or leadership that the caller waits for. The claim becomes a grant, or ends.
struct engine_claim {
    // A new claim begins with zeros up to `lease`.
    enum claim_state state;
    uint8_t mode;       // enum wire_mode; in an election enum wire_policy
    bool lease_closing; // the claim's lease is being revoked, so a grant that still arrives is void
    bool cancelled;     // a conversion up that was given up. The cluster has not confirmed its end
    bool poll_is_urgent;     // the rate limit does not delay the next poll
    bool tries_once;         // the caller does not want to wait
    bool was_local;          // began as CLAIM_LOCAL
    bool orphaned;           // ends without an answer, so an engine_orphan withdraws it
    bool ends_hold;          // a conversion up whose hold has been released
    bool has_no_caller;      // a conversion up that its caller gave up; it is being cancelled
    bool begins_again;       // as has_no_caller, but a new caller waits for its end
    uint8_t lock_count;      // the locks in `wanted`. 0: a single lock, in `name`
    uint8_t reserved_grants; // slots for its grants; 0 in CLAIM_LOCAL
    uint8_t blocking;        // several locks: index of one that was not free
    uint16_t wanted_length;
    uint16_t permits;
    uint64_t session;  // of the request
    uint64_t id;       // as the cluster calls this claim
    uint64_t converts; // the token of the grant that the claim replaces; 0: none
    uint64_t hold;     // the hold that the claim is for; 0: none
    uint64_t poll_ns;  // when the next poll is due
    uint64_t lease;
    uint64_t known_revision;   // the newest revision that the engine knew before the request
    uint64_t wait_ends_ns;     // when the cluster should have ended the wait; may be NEVER
    uint64_t deadline_ns;      // when the engine no longer expects an answer; may be NEVER
    uint64_t poll_interval_ns; // once it is queued
    struct engine_acquire_flags acquire_flags;
    engine_done_fn done;
    void *context;
    struct engine_locks *locks;
    struct engine_claim *next_free;
    // A free claim has no list of locks, no request and no timer, and is in no list.
    void *wanted;                   // struct wire_wanted[], in a block
    struct engine_request *request; // NULL while CLAIM_QUEUED
    struct timer timer;
    struct clist by_name;
    struct clist by_lease;
    struct list_link by_id;     // once it is queued
    struct list_link held_poll; // in locks.held_polls, .urgent_polls or .open_polls
    struct engine_name name;
};

// So many orphans don't count as operations of the caller: all that the first session can leave
// behind while the cluster is silent.
#define ORPHANS_SPARE WIRE_SESSION_WINDOW

enum orphan_step : uint8_t { // orphan.c
    ORPHAN_FENCE,            // waits until no delayed copy of the acquire can be executed
    ORPHAN_QUEUE,            // looks for the claim among the waiters ...
    ORPHAN_HOLDERS,          // ... and among the holders
    ORPHAN_TRY, // acquires without waiting. From here on, a refusal means: no such claim
    ORPHAN_CANCEL,
    ORPHAN_RELEASE,
};

struct engine_orphan { // a claim that the cluster may have, although its acquire has ended
    enum orphan_step step;
    uint8_t mode; // these four as in engine_claim
    uint16_t permits;
    uint16_t wanted_length;
    void *wanted;
    bool keeps;              // the request had WIRE_ACQUIRE_KEEP
    bool unlisted;           // the cluster has not listed all waiters or holders
    uint32_t searched_bytes; // of `wanted`
    uint32_t released_bytes; // of `wanted` too
    uint32_t cover_bytes;    // of `wanted`, which the deputy has searched
    uint32_t cover_skip;     // holders of the next lock that it has read
    uint64_t lease;
    uint64_t session;               // of the request
    uint64_t sequence;              // of the request. 0: the request was answered
    uint64_t before;                // a grant with a token up to this one is older than the request
    uint64_t claim;                 // the claim's id; 0: not known
    uint64_t token;                 // ORPHAN_RELEASE
    uint64_t next_ns;               // the step does not start before this time
    uint64_t cover_ns;              // the same for the deputy's next question
    struct engine_request *request; // NULL while the orphan is in locks.due_orphans
    struct list blocked;            // the requests that acquire one of its names again
    struct list_link link;          // in locks.orphans or locks.free_orphans
    struct list_link due;
    struct engine_locks *locks;
    struct engine_name name; // with several locks: one of their names
};

// When the engine suspects that grants were taken away, it asks the cluster for this many at once.
#define GRANT_CHECKS_MAX 8u

enum grant_state : uint8_t {
    GRANT_FREE = 0,
    GRANT_OPEN,      // in use or kept, and may get more users
    GRANT_CLOSED,    // gets no more users, and goes back as soon as it is unused
    GRANT_INHERITED, // held by a copy of this process. Only in locks.inherited and kept.by_token
};

enum grant_told : uint8_t { // what the users of a grant know about others who want the lock
    TOLD_NOTHING = 0,
    TOLD_LOCALLY, // an acquire of this engine waits
    TOLD_WANTED,  // the cluster has recalled the grant
};

struct engine_grant {    // a lock or leadership that the caller holds
    uint32_t depth;      // how often the caller has acquired it; 0: it is only kept
    uint32_t generation; // rises whenever the slot is freed
    enum grant_state state;
    enum grant_told told;
    uint8_t mode;                 // as in engine_claim
    uint8_t granted_mode;         // before a conversion down
    uint8_t used_mode;            // of its present users: readers can use a kept exclusive lock
    uint8_t lock_count;           // of its claim. An event does not say which of several it means
    bool admitting;               // local_finish_with_readers() holds it for a moment, in `depth`
    uint32_t open_writes;         // writes that the grant fences (fence.c)
    struct engine_claim *upgrade; // the claim that upgrades the grant; or NULL
    struct engine_request *check; // asks whether the grant still exists; or NULL
    uint64_t lease;
    uint64_t claim;
    uint64_t token;
    uint64_t granted_ns;
    struct engine_grant *next_free;
    struct clist by_name; // or in locks.inherited
    struct clist by_lease;
    struct list holds;        // struct engine_hold, for those users that have an id
    struct list_link suspect; // in locks.suspects
    struct engine_locks *locks;
    struct engine_acquire_flags acquire_flags;
    struct engine_name name;
    // Only for grants that have acquire flags, or are closed.
    uint64_t return_ns;               // when the unused grant goes back; NEVER: not set yet
    struct engine_request *returning; // or NULL
    struct timer timer;
    struct list_link unused; // in engine_kept.unused or .due
    struct list_link by_token;
    struct list_link recalled; // in engine_kept.recalled
    uint32_t covered;          // generation + 1: the deputy has begun to return the grant
};

enum hold_state : uint8_t {
    HOLD_FREE = 0,
    HOLD_RESERVED, // for a claim
    HOLD_HELD,
    HOLD_LOST,      // a hold of several locks may still have the others
    HOLD_RELEASING, // the hold's id is no longer valid
};

// hold.c. A hold has one such struct for each of its locks, and the first one stands for all.
struct engine_hold {
    struct engine_hold *first, *next;
    struct engine_grant *grant; // NULL: not yet, or no longer
    struct list_link link;      // in grant.holds or locks.free_holds
    uint32_t generation;        // a part of its id
    // Only in the first struct of a hold.
    enum hold_state state;
    bool told_wanted;             // on_wanted has been called, or is about to be
    uint8_t releases;             // open requests
    uint8_t failed_part;          // the index of the lock whose release has failed
    enum wire_status_code status; // of the loss or the release
    uint64_t token;
    struct list_link untold; // in locks.untold_holds
    struct engine_user user;
    engine_done_fn done; // of the release
    struct engine_locks *locks;
};

#define KEPT_RETURNS_MAX 16u // open at once. The rest of a session's window is for the caller
// A lease with grants that are kept or have on_wanted is renewed at least this often.
#define LISTEN_NS SECOND_NS

struct engine_kept {            // keep.c, wanted.c and local.c
    struct list unused;         // by the time of their last release
    struct list due;            // grants whose return is due, but has not started
    struct list recalled;       // grants that the cluster wants back, as far as the engine knows
    struct hash_table by_token; // all grants with acquire flags
    struct timers timers;
    uint32_t returning;    // returns that the cluster has not answered yet
    uint32_t local_claims; // claims that have begun as CLAIM_LOCAL
};

// ---------------------------------------------------------------- leases

enum lease_state : uint8_t {
    LEASE_FREE = 0,
    LEASE_OPENING,
    LEASE_OPEN
}; // open: the engine renews it
// The engine remembers the ids of this many lost leases.
#define LOST_PER_LEASE        8u
#define LEASE_LOST_MAX(locks) (LOST_PER_LEASE * (locks)->requests->options.leases)

struct lost_lease {
    uint64_t id;         // 0: forgotten since
    bool process_copied; // as in engine_lease
};

struct engine_lease {
    enum lease_state state;
    uint64_t id; // 0 until the lease is granted
    uint64_t ttl_ms;
    uint64_t margin_ms; // 0: default
    uint32_t delay_ms;
    bool process_copied; // after fork() or cloning: the other copy may go on using the lease
    bool adopted;        // another handle has opened the lease, and may still use it
    bool listens;        // some of its grants may have acquire flags
    bool is_given_up;    // reported as lost before its tick, so no reply may extend it
    bool unchecked;      // the check of one of its grants was refused
    uint16_t released;   // the cluster's count of its grants that other sessions have released
    uint64_t opened_ns;
    uint64_t deadline_ns;
    uint64_t renew_ns;
    uint64_t cover_ns;              // the deputy sends no renewal before this time
    uint64_t covered_counts;        // `taken` and `released` in the deputy's last answer
    enum wire_status_code ended;    // the deputy has heard that the lease is gone. WIRE_OK: no
    uint64_t taken;                 // the cluster's count of grants taken from this lease
    uint64_t taken_index;           // log index at which `taken` is last known to have risen
    struct engine_request *renewal; // the open keepalive, or NULL
    struct timer timer;
    struct clist by_id;
    struct list_link free; // in locks.free_leases
    conclave_lost_fn lost;
    void *lost_context;
    engine_done_fn done; // while LEASE_OPENING
    void *context;
    struct engine_locks *locks;
};

// ---------------------------------------------------------------- the part

struct engine_locks {
    struct engine_requests *requests;

    struct engine_claim *claims;
    struct engine_claim *free_claims;
    uint32_t used_claims;
    struct clist_table claims_by_name; // and lease; with several locks, only by lease
    struct clist_table claims_by_lease;
    struct clist new_claims;     // not yet in claims_by_lease
    struct clist failing_claims; // claims whose lease has ended, and that are about to fail
    struct hash_table claims_by_id;
    struct timers claim_timers;
    uint32_t claimed;           // locks that all claims want
    uint32_t claims_of_several; // claims for several locks at once
    struct list held_polls;     // QUEUED claims whose polls the rate limit delays
    struct list urgent_polls; // after a change of leader: claims that wait for an open poll to end
    struct list open_polls;   // POLLING claims
    uint64_t poll_round_ns;   // when the next claims of held_polls may poll
    uint64_t stray_index;     // of the newest event that nothing has expected

    struct engine_orphan *orphan_slots;
    struct list free_orphans;
    struct list orphans;
    struct list due_orphans; // orphans whose next step has not started

    struct engine_grant *grants;
    struct engine_grant *free_grants;
    uint32_t free_grant_count;
    struct clist_table grants_by_name;
    struct clist_table grants_by_lease;
    struct clist inherited; // grants that are GRANT_INHERITED
    struct list suspects;   // grants that may have been taken away; the cluster was not asked yet
    uint32_t checks;        // grants that the cluster is being asked for

    struct grant_reference covered; // the grant that the deputy asks for; grant NULL: none
    struct engine_requests *deputy; // only for its answers
    uint64_t covered_copies;        // how often the deputy has found its session shared

    struct engine_kept kept;

    struct engine_hold *holds;
    struct list free_holds;
    struct list untold_holds; // lost or wanted

    struct engine_lease *leases;
    struct list free_leases;
    struct clist_table leases_by_id;
    uint64_t taken_index; // the highest taken_index of all leases
    bool has_copies;      // some leases may be `process_copied`
    struct timers lease_timers;
    struct lost_lease *lost; // a ring of LEASE_LOST_MAX()
    uint32_t lost_used;
    uint32_t lost_next; // the index in `lost` for the next lost lease
};

#endif
