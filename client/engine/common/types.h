// The types that the callers of the engine (engine.h) pass in and get back. This folder has what
// all parts of the engine share: these types, lists, timers and names.
//
// A *kept* lock stays with this client after its release, until another client wants it. To *seal*
// a datagram is to encrypt and authenticate it. *Internal keys* hold the gateways' own state.
#ifndef CONCLAVE_CLIENT_COMMON_TYPES_H
#define CONCLAVE_CLIENT_COMMON_TYPES_H

#include <stddef.h>
#include <stdint.h>

#include "commit.h"
#include "conclave.h"
#include "conclave_ops.h"
#include "inlining.h"

#define ENGINE_ENDPOINTS_MAX  9u // as many as a group has voters
#define ENGINE_ADDRESSES_MAX  4u // of one host name, for questions to its node
#define ENGINE_NODES_MAX      (ENGINE_ENDPOINTS_MAX + WIRE_MEMBERS_MAX + 9u) // also learned nodes
#define ENGINE_OPERATIONS_MAX 4096u // these limits keep sums far from overflow
#define ENGINE_LEASES_MAX     8192u
#define ENGINE_LOCKS_MAX      65536u
#define ENGINE_WATCHES_MAX    4096u
#define ENGINE_SPARE_CALLS    32u // see engine_call.spare

enum engine_notice { // `value` is the session's id, or the new leader's address
    ENGINE_NOTICE_SESSION_OPENED = 1,
    ENGINE_NOTICE_SESSION_LOST,
    ENGINE_NOTICE_LEADER
};
typedef void (*engine_notice_fn)(void *context, enum engine_notice notice, uint64_t value);
// The cluster has taken a grant away although its lease is alive. reason: WIRE_FORCED or
// WIRE_PREEMPTED. The name is not zero-terminated.
typedef void (*engine_taken_fn)(void *context, uint8_t space, const char *name,
                                uint32_t name_length, uint64_t token, enum wire_status_code reason);

// The callbacks of a *hold*: one acquire until its release, with an id of its own. Programs know a
// hold as a struct conclave_grant. In the engine, a *grant* is what the cluster gave, and several
// holds can share it.
struct engine_user { // the part of the program that uses a hold
    conclave_grant_lost_fn on_lost;
    conclave_grant_wanted_fn on_wanted;
    void *context;
};

struct engine_watchdog { // see conclave_watchdog()
    uint64_t limit_ns;   // 0: it is off
    uint64_t alive_ns;   // the caller's last liveness signal
};

struct engine_options {
    uint64_t endpoints[ENGINE_ENDPOINTS_MAX]; // wire_endpoint_encode()
    uint32_t endpoint_count;                  // 1 to ENGINE_ENDPOINTS_MAX
    // If either is 0, the engine takes both from the first answer to WIRE_OP_STATUS.
    uint64_t cluster;
    uint32_t groups;    // number of groups in the cluster
    uint32_t group;     // the group that this engine talks to ...
    uint64_t name_hash; // ... or, if not 0, the group of the names with this wire_name_hash()
    uint64_t seed;      // for jitter
    uint64_t nonce;     // identifies a session when it is opened; must be truly random
    // Returns a truly random number. The engine needs one as the nonce of each further session, as
    // copies of this process would otherwise open the same session. NULL: the engine derives nonces
    // from `nonce`.
    uint64_t (*draw_random)(void *context);
    uint64_t timeout_ns;     // of an operation
    uint32_t operations;     // limit: open operations of the caller
    uint32_t leases;         // limit: leases that the engine renews
    uint32_t locks;          // limit: locks and leaderships that the caller holds or waits for
    uint32_t watches;        // limit: open watches
    uint32_t more_sessions;  // limit: sessions beside the first and the renewal session
    uint32_t window;         // limit: open sequence numbers of a session; 0: WIRE_SESSION_WINDOW
    bool sealed;             // the caller seals all datagrams
    bool takes_no_shortcuts; // for tests: skip the fast paths, which must change nothing
    // The ids of all nodes of a cluster in the Byzantine mode (agree.h), which also needs
    // `cluster`. 0: the cluster runs Raft.
    uint32_t voter_count;
    uint16_t voters[WIRE_VOTERS_MAX];
    engine_notice_fn notice;
    engine_taken_fn taken;
    // Calls the `lost` callback of a lease. NULL: the engine calls `lost` directly.
    void (*tell_lost)(void *context, conclave_lost_fn lost, void *lost_context, uint64_t lease,
                      enum wire_status_code reason);
    // Reports that a hold is lost for this reason, or with WIRE_WANTED that it is wanted. Required
    // if the caller uses holds.
    void (*tell_user)(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason);
    // May be NULL, and must start no operation. Reports the deadline of a lease that the engine has
    // opened, not adopted. Lease 0: the slot, which is below `leases`, is empty now.
    void (*note_lease)(void *context, uint32_t slot, uint64_t lease, uint64_t deadline_ns);
    // May be NULL, and must start no operation. A lease has opened. It must first be renewed at
    // renew_ns, and is lost if a renewal is slack_ns late. is_only: the engine has no other lease.
    void (*note_opened)(void *context, uint64_t renew_ns, uint64_t slack_ns, bool is_only);
    struct engine_watchdog (*read_watchdog)(void *context); // may be NULL
    void *context;                                          // for these eight functions
    // As malloc() and free(). Only tasks need them, and only for what does not fit into a request.
    void *(*allocate)(size_t bytes);
    void (*release)(void *memory);
};

struct engine_cover {  // what engine_cover() has found
    uint64_t next_ns;  // when to call it again at the latest
    bool has_losses;   // engine_tell_losses() has work
    bool has_renewals; // some were due, so a deputy is needed
};

struct engine_result {
    uint16_t op;
    enum wire_status_code status;
    uint16_t value_length;
    uint16_t detail; // depends on `op` and `status`, for example which table is full
    uint8_t mode;    // of the request
    uint8_t name_length;
    uint32_t attempts; // how often the request was sent
    uint64_t session;
    uint64_t sequence; // only with WIRE_UNKNOWN
    uint64_t lease;    // for operations on leases and locks
    WIRE_REPLY_NUMBERS;
    uint64_t index;         // of the last log entry that the node had applied
    uint64_t hold;          // the hold's id after a successful acquire or upgrade; 0: none
    uint64_t first_sent_ns; // 0: never sent
    uint64_t round_trip_ns; // 0: sent more than once, or never
    const char *name;       // of the request, not zero-terminated; valid until the callback starts
                            // another operation
    const void *value;      // valid during the callback
};
typedef void (*engine_done_fn)(void *context, const struct engine_result *result);

// An operation that is one request and one reply. Its fields are those of struct wire_request.
// Locks that wait, leases that are renewed, and watches have their own functions below.
struct engine_call {
    uint16_t op;
    uint8_t mode;
    uint8_t name_length;
    uint16_t count;
    uint16_t value_length; // at most WIRE_VALUE_MAX
    bool urgent;           // takes precedence when the session's window is full
    bool spare;            // counts towards ENGINE_SPARE_CALLS, and not towards `operations`
    bool value_stays;      // only inside the engine: don't copy the value, it outlives the request
    bool is_cleanup;       // only inside the engine: it withdraws a request or returns a lock
    uint32_t endpoint;     // the node to ask, for WIRE_OP_STATUS, _COUNTERS, _TRACES and _WATCH
    uint32_t name_hash; // only inside the engine: text_hash() of the name, or 0 if it is not known
    const char *name;
    const void *value;
    WIRE_REQUEST_NUMBERS;
    uint64_t timeout_ns; // 0: engine_options.timeout_ns
};

struct engine_datagram {
    uint64_t endpoint;
    uint32_t length;
    const void *bytes; // valid until the next call into the engine
    bool joins;        // the datagram may be sent in one GSO batch with the previous one
    bool opened;       // received: the datagram was sealed, so it has no checksum
    bool outdated;     // if opened: its channel may be from credentials that have been replaced
    // Opened with length 0: the node has lost its channel, and names this leader without proof. If
    // it names none (0), the node gets the first frame again on a new channel.
    uint64_t leader;
};

// ---------------------------------------------------------------- keys

struct key_task; // opaque. A task is a get, list or transaction, which may take several requests

// The result is as conclave/keys.h describes it, but lacks `table`, and the reason that
// engine_problem() has. `detail` is that of the refusal.
typedef void (*engine_task_fn)(void *context, struct conclave_result *result, uint16_t detail);

struct engine_task {
    // engine_task_bytes() bytes, aligned to 8, with any content. `done` may reuse the memory.
    struct key_task *memory;
    engine_task_fn done;
    void *context;
};

struct engine_get_options {
    const void *name;
    size_t name_length;
    uint32_t flags; // CONCLAVE_READ_*
};

struct engine_transaction {
    const struct conclave_step *steps;
    size_t count;
    // The steps are tests of fencing tokens, perhaps a CONCLAVE_IF_VERSION, and one put or delete.
    // The result is that of conclave_key_put().
    bool is_single;
    // The caller has a copy of the keys, so result.results may be NULL. That saves a long
    // transaction its second round trip. The steps must be those of a commit without results.
    // result.revision is that of the last change. After a failed condition, internal keys count.
    bool needs_no_results;
};

// ---------------------------------------------------------------- locks and elections

// conclave.h describes waiting, and conclave/call.h re-entry.
struct engine_acquire_options {
    uint8_t space;         // WIRE_SPACE_LOCK, WIRE_SPACE_ELECTION
    uint8_t mode;          // enum wire_mode; in an election enum wire_policy
    uint16_t permits;      // WIRE_MODE_PERMIT
    uint16_t value_length; // only in an election
    uint32_t priority;     // only in an election
    uint32_t name_length;
    const char *name;
    const void *value;
    uint64_t lease;
    uint64_t wait_ms; // as `amount` of WIRE_OP_LOCK_ACQUIRE
    // Not NULL: the result has a hold. That needs a lease that the engine renews.
    const struct engine_user *user;
    uint64_t
        keep_ns; // of a hold's lock: how long it is kept after its release. UINT64_MAX: for ever
};

struct engine_release_options {
    uint8_t space;
    uint32_t name_length;
    const char *name;
    uint64_t token;
    uint64_t lease; // 0: the engine adds it if it knows which lease holds the token
};

// A token that fails every test: no grant has it, because a session and a lease are numbered first.
#define ENGINE_TOKEN_VOID 1u

// How the caller holds the lock whose fencing token a write is about to use.
enum engine_standing {
    ENGINE_STANDING_OTHER = 0, // shared or as a permit, or the engine does not know the token
    ENGINE_STANDING_EXCLUSIVE, // the caller holds it exclusively
    ENGINE_STANDING_RELEASED,  // no longer. The lock is kept, so the cluster would accept the token
};

struct grant_reference { // stays valid when the grant is dropped. Zeros: none
    struct engine_grant *grant;
    uint32_t generation;
};

struct engine_convert_options { // from shared to exclusive, or back
    uint64_t hold;
    uint8_t mode; // WIRE_MODE_EXCLUSIVE or _SHARED
    uint64_t wait_ms;
};

struct engine_lease_options {
    uint64_t lease;     // an existing lease; 0: grant a new one
    uint64_t ttl_ms;    // of a new lease
    uint64_t margin_ms; // 0: 1 ms + TTL/20, at most 1 s
    uint64_t delay_ms;  // lock-delay of a new lease
    const char *note;   // of a new lease
    uint16_t note_length;
    conclave_lost_fn lost;
    void *lost_context;
};

// ---------------------------------------------------------------- watches

// Name and value follow the event. All are valid during the callback.
typedef void (*engine_event_fn)(void *context, const struct wire_happened *event);
typedef void (*engine_watch_end_fn)(void *context, enum wire_status_code status, uint64_t revision);
struct engine_progress {
    uint64_t complete; // all events up to and including this revision have been reported
    uint64_t changed;  // last revision that changed a non-internal key; 0: the node is ahead
    uint64_t access;   // the node's last revision that changed a role, identity or revocation
    uint64_t time_ns;  // cluster time of the node's newest entry
    bool has_hidden;   // the watch has missed events, because it may not read their keys
};
typedef void (*engine_progress_fn)(void *context, const struct engine_progress *progress);
struct engine_watch_options { // conclave/watch.h describes watches
    uint8_t space;
    bool prefix; // all names that begin with `name`
    uint32_t name_length;
    const char *name;
    uint64_t from; // first revision; 0: from now on
    engine_event_fn on_event;
    engine_watch_end_fn on_end;
    void *context;
    bool parts; // also report the parts of large values: WIRE_WHAT_PART and WIRE_WHAT_DROPPED
    // Only for WIRE_SPACE_KEY. A *mirror* is a watch that feeds a local copy of the keys. It
    // reports parts, and all readable internal keys, whatever its prefix. It asks the leader if it
    // can.
    bool mirrors;
    // May be NULL. Called after each burst of events, and whenever a node answers without events. A
    // mirror gets such an answer at its start, and after each change of any key or access right.
    engine_progress_fn on_progress;
    // May be NULL. While this function returns true, the watch asks for no more events.
    bool (*is_paused)(void *context);
};

// ---------------------------------------------------------------- counters

enum engine_counter {
    ENGINE_COUNT_DATAGRAMS_SENT,
    ENGINE_COUNT_DATAGRAMS_RECEIVED,
    ENGINE_COUNT_REQUESTS_SENT, // including retries
    ENGINE_COUNT_REQUESTS_RESENT,
    ENGINE_COUNT_REPLIES,     // replies that match an open request
    ENGINE_COUNT_DROP_FRAME,  // malformed, or with a wrong checksum
    ENGINE_COUNT_DROP_SOURCE, // from an address that is not a known endpoint
    ENGINE_COUNT_DROP_CLUSTER,
    ENGINE_COUNT_DROP_GROUP,
    ENGINE_COUNT_DROP_TYPE,
    ENGINE_COUNT_DROP_STALE,  // no open request matches: late, duplicate or foreign
    ENGINE_COUNT_DROP_STATUS, // a status that this library does not know
    ENGINE_COUNT_NOT_LEADER,
    ENGINE_COUNT_HINTS_FOLLOWED, // a hint is the leader's address in a node's answer
    ENGINE_COUNT_HINTS_IGNORED,
    ENGINE_COUNT_ENDPOINTS_ADDED,
    ENGINE_COUNT_ROTATIONS,        // times that the engine went on to the next node
    ENGINE_COUNT_LEADER_QUESTIONS, // to other nodes, while the leader was silent
    ENGINE_COUNT_LEADER_CHANGES,
    ENGINE_COUNT_BUSY,
    ENGINE_COUNT_WINDOW_FULL, // operations that waited for the session's window
    ENGINE_COUNT_LIMIT,       // operations refused with ENGINE_LIMIT
    ENGINE_COUNT_TIMEOUTS,
    ENGINE_COUNT_UNKNOWN, // operations that may or may not have happened
    ENGINE_COUNT_SESSIONS_OPENED,
    ENGINE_COUNT_SESSIONS_LOST,
    ENGINE_COUNT_STALE_SEQUENCE,
    ENGINE_COUNT_EVENTS,
    ENGINE_COUNT_EVENTS_STALE,
    ENGINE_COUNT_POLLS, // questions whether a queued acquire has been granted
    ENGINE_COUNT_GRANTS_BY_POLL,
    ENGINE_COUNT_REENTRIES, // acquires of a lock that the caller held already
    ENGINE_COUNT_TAKEN,     // grants that were taken away although their leases were alive
    ENGINE_COUNT_WATCH_QUESTIONS,
    ENGINE_COUNT_WATCH_EVENTS,
    ENGINE_COUNT_WATCH_REPEATED, // events that arrived again and were not reported
    ENGINE_COUNT_KEEPALIVES,
    ENGINE_COUNT_KEEPALIVES_FAILED,
    ENGINE_COUNT_LEASES_LOST,
    ENGINE_COUNT_SENDS_FAILED,     // always 0 here: the transport counts them
    ENGINE_COUNT_SESSIONS_SHARED,  // abandoned because another process used them too
    ENGINE_COUNT_SESSIONS_REFUSED, // further sessions that could not be opened
    ENGINE_COUNT_RETRIES_HELD,     // held back, because enough other requests are being repeated
    ENGINE_COUNT_GSO_LOST,         // GSO batches of which a node seems to have got only the start
    ENGINE_COUNT_POLLS_HELD,       // delayed by the rate limit on polls
    ENGINE_COUNT_MEMBERS_LEARNED,  // tables of members
    ENGINE_COUNT_RELAYS,       // times that a follower was asked to pass requests on, for a second
    ENGINE_COUNT_PROBES,       // frames that test whether long frames reach a node
    ENGINE_COUNT_PATHS_NARROW, // paths found to have a small MTU, so frames are sent in halves
    ENGINE_COUNT_ORPHANS,      // acquires that ended without a final answer (orphan.c)
    ENGINE_COUNT_ORPHANS_GRANTED,   // ... and had been granted, so the engine released them
    ENGINE_COUNT_ORPHANS_REFUSED,   // ... that the engine was not allowed to withdraw
    ENGINE_COUNT_DENIALS_POSTPONED, // of revoked credentials (revoked.c)
    ENGINE_COUNT_CREDENTIALS_REPLACED,
    ENGINE_COUNT_RETIRED_REFUSED,   // handshakes, channels and frames of removed nodes (retired.c)
    ENGINE_COUNT_RETIRED_FORGOTTEN, // times that the cluster seemed to be restored
    // The caller that seals counts these with engine_note().
    ENGINE_COUNT_HANDSHAKES,
    ENGINE_COUNT_HANDSHAKES_FAILED,
    ENGINE_COUNT_HANDSHAKES_REPEATED, // steps that got no answer
    ENGINE_COUNT_GSO_REFUSED,         // always 0 here: the transport counts them
    ENGINE_COUNT_FEED_GAPS,           // frames of a watch that were lost, or came out of order
    ENGINE_COUNT_COMMITS_REPEATED,    // because they had overtaken a part of their upload
    ENGINE_COUNT_UPLOADS_REPEATED,    // commits that began again, because a part was missing
    ENGINE_COUNT_UPLOADS_DROPPED,     // after a refusal, or results that nobody waits for
    ENGINE_COUNT_WANTED,              // grants that another client has wanted
    ENGINE_COUNT_WANTED_SEARCHES,     // renewals that showed other recalled grants than the events
    ENGINE_COUNT_KEPT_REUSED,         // acquires that needed no packet
    ENGINE_COUNT_KEPT_RETURNS,
    ENGINE_COUNT_KEPT_RETURNS_REFUSED,
    ENGINE_COUNT_KEPT_EVICTED,          // to make room for another lock
    ENGINE_COUNT_DISAGREEMENTS,         // the first f + 1 replies from the log were not equal
    ENGINE_COUNT_KEPT_CLOSED,           // because a write that they fence had no answer
    ENGINE_COUNT_FENCES_VOIDED,         // writes with the token of a hold that had ended
    ENGINE_COUNT_WATCH_PAUSES,          // questions that had to wait for the caller
    ENGINE_COUNT_ABANDONED,             // operations that the program gave up; see engine_note()
    ENGINE_COUNT_TRANSACTIONS_TOO_NEW,  // refused, because the cluster is too old
    ENGINE_COUNT_TRANSACTIONS_REPEATED, // because a key changed between two of their requests
    ENGINE_COUNT_RESULTS_OMITTED,       // transactions that ran without results, for lack of room
    ENGINE_COUNT_RESULTS_LOST,          // of actions, which could not be read
    ENGINE_COUNT_READS_REPEATED,        // because a large value was gone
    // An agent (conclave/agent.h) is the layer between the language bindings and the handles.
    ENGINE_COUNT_ACQUIRES_REPEATED, // by an agent, after silence or the end of a lease
    ENGINE_COUNT_CALLS_DELAYED,     // by an agent, until others had ended
    ENGINE_COUNT_CALLS_REFUSED,     // by an agent, at a limit
    ENGINE_COUNT_CHANGES_ABANDONED, // after they were sent (abandoned.c)
    ENGINE_COUNT_CHANGES_DISPLACED, // timed out early, so that a renewal had room
    ENGINE_COUNT_REVOKER_SILENT, // renewals while the helper of revoke_on_exit is dead or cut off
    ENGINE_COUNT_EARLY_COPIES,   // of overdue requests (early_copy.c)
    ENGINE_COUNT_EARLY_COPIES_NEEDLESS, // ... whose first copy was answered, too
    ENGINE_COUNT_SUBSCRIPTIONS,         // sent, including their renewals
    ENGINE_COUNT_SUBSCRIPTIONS_LOST,    // at the leader, so that events may have been missed
    ENGINE_COUNT_RENEWALS_WITHHELD,     // by the watchdog
    ENGINE_COUNT_STANDBY_RENEWALS,      // sent by the deputy, while nobody drove the engine
    ENGINE_COUNT_STANDBY_FAILURES,      // of these, or of opening the deputy
    ENGINE_COUNT_SOCKETS_REPLACED,      // always 0 here: the transport counts them
    ENGINE_COUNT_CONGESTION_WAITS,      // requests that waited for the congestion window
    ENGINE_COUNT_CONGESTION_CUTS,       // of that window, after a loss
    ENGINE_COUNTERS
};
const char *engine_counter_name(uint32_t counter); // NULL: there is no such counter

#endif
