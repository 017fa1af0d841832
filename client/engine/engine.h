// The client engine: all of libconclave except sockets, clocks and random numbers.
//
// Datagrams come in through engine_receive() and go out through engine_send(). The caller passes in
// the time, a random seed and all memory. So the same engine runs in the library and in the
// simulator.
//
// Exactly once: a logged operation gets a session and a sequence number when it is first sent, and
// every retry repeats them. The cluster executes it once. It stores the replies to the last
// WIRE_SESSION_WINDOW sequence numbers of a session, so the engine never has more of them open, and
// opens more sessions for more operations. If no reply arrives before the deadline, the status is
// WIRE_UNKNOWN if the operation was ever sent, and ENGINE_TIMEOUT if it was not: then nothing has
// happened. Reads can be repeated freely.
//
// How to drive the engine: call engine_tick(), and then engine_send() until it returns false, after
// every start of an operation, after every datagram received, and when engine_next_timeout() has
// come. Callbacks run inside engine_receive(), engine_tick() and engine_close(). They may start
// operations. A function that starts an operation calls no callback. The state is consistent during a
// callback, and none of it is on the stack: engine_forked() works even if the callback never returns.
#ifndef CONCLAVE_CLIENT_ENGINE_H
#define CONCLAVE_CLIENT_ENGINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "commit.h"
#include "conclave.h"
#include "conclave/commit.h"
#include "conclave_ops.h"

#define ENGINE_ENDPOINTS_MAX  9u // as many as a group has voters
#define ENGINE_ADDRESSES_MAX  4u // of one name, for questions to its node
#define ENGINE_NODES_MAX      (ENGINE_ENDPOINTS_MAX + WIRE_MEMBERS_MAX + 9u) // with learned ones
#define ENGINE_OPERATIONS_MAX 4096u // these limits keep sums far from overflow
#define ENGINE_LEASES_MAX     4096u
#define ENGINE_LOCKS_MAX      65536u
#define ENGINE_WATCHES_MAX    4096u

// Status codes beside enum wire_status_code. conclave.h repeats the numbers.
#define ENGINE_TIMEOUT 64u
#define ENGINE_CLOSED  65u
#define ENGINE_LIMIT   66u

enum engine_notice {
    ENGINE_NOTICE_SESSION_OPENED = 1,
    ENGINE_NOTICE_SESSION_LOST,
    ENGINE_NOTICE_LEADER
};
typedef void (*engine_notice_fn)(void *context, enum engine_notice notice, uint64_t value);
// The cluster has taken a grant away although its lease is alive. reason: WIRE_FORCED or
// WIRE_PREEMPTED. The name is not zero-terminated.
typedef void (*engine_taken_fn)(void *context, uint8_t space, const char *name,
                                uint32_t name_length, uint64_t token, uint16_t reason);

struct engine_wishes { // of a lock's holder. Zeros: none
    uint8_t bits;      // enum wire_wish
    uint64_t keep_ns;  // UINT64_MAX: for ever
    conclave_wanted_fn on_wanted;
    void *context;
};
static inline struct engine_wishes engine_wish(uint64_t keep_ns, conclave_wanted_fn on_wanted,
                                               void *context) {
    uint8_t bits = keep_ns ? WIRE_WISH_LISTEN | WIRE_WISH_KEEP : on_wanted ? WIRE_WISH_LISTEN : 0;
    return (struct engine_wishes){bits, keep_ns, on_wanted, context};
}

struct engine_options {
    uint64_t endpoints[ENGINE_ENDPOINTS_MAX]; // wire_endpoint_pack()
    uint32_t endpoint_count;                  // 1 to ENGINE_ENDPOINTS_MAX
    // If either is 0, the engine takes both from the first answer to WIRE_OP_STATUS.
    uint64_t cluster;
    uint32_t groups;    // number of groups in the cluster
    uint32_t group;     // the group that this engine talks to ...
    uint64_t name_hash; // ... or, if not 0, the group of the names with this wire_name_hash()
    uint64_t seed;      // for jitter
    uint64_t nonce;     // identifies a session when it is opened; must be truly random
    // Returns a truly random number. The engine needs it for the nonce of each further session, as
    // copies of this process would otherwise open the same one. NULL: the engine derives nonces
    // from `nonce`.
    uint64_t (*draw_random)(void *context);
    uint64_t timeout_ns;    // of an operation
    uint32_t operations;    // limit: open operations of the caller
    uint32_t leases;        // limit: leases that the engine renews
    uint32_t locks;         // limit: locks and leaderships that the caller holds or waits for
    uint32_t watches;       // limit: open watches
    uint32_t more_sessions; // limit: sessions beside the first one
    uint32_t window;        // limit: open sequence numbers of a session; 0: WIRE_SESSION_WINDOW
    bool sealed;            // the caller seals all datagrams
    // The ids of all nodes of a cluster in the Byzantine mode (agree.h), which also needs `cluster`. 0: it runs Raft.
    uint32_t voter_count;
    uint16_t voters[WIRE_VOTERS_MAX];
    engine_notice_fn notice;
    engine_taken_fn taken;
    // Calls the `lost` of a lease. NULL: the engine calls it directly.
    void (*tell_lost)(void *context, conclave_lost_fn lost, void *lost_context, uint64_t lease,
                      uint16_t reason);
    // The same for `on_wanted`.
    void (*tell_wanted)(void *context, struct engine_wishes wishes, const char *name,
                        uint64_t token);
    void *context; // for these five functions
};

struct engine_result {
    uint16_t op;
    uint16_t status; // enum wire_status_code, or ENGINE_*
    uint16_t detail;
    uint16_t value_length;
    uint8_t mode; // of the request
    uint8_t name_length;
    uint64_t session;
    uint64_t sequence; // only with WIRE_UNKNOWN
    uint64_t lease;    // for operations on leases and locks
    WIRE_REPLY_NUMBERS;
    uint64_t index;
    uint64_t first_sent_ns; // 0: never sent
    uint64_t round_trip_ns; // 0: sent more than once, or never
    uint32_t attempts;
    const char *name;  // of the request, not zero-terminated; valid until the callback starts
                       // another operation
    const void *value; // valid during the callback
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
    bool value_stays;      // only inside the engine: don't copy the value, it outlives the request
    uint32_t endpoint;     // the node to ask, for WIRE_OP_STATUS, _COUNTERS, _TRACES and _WATCH
    const char *name;
    const void *value;
    WIRE_REQUEST_NUMBERS;
    uint64_t timeout_ns; // 0: engine_options.timeout_ns
};

struct engine; // opaque

struct engine_datagram {
    uint64_t endpoint;
    uint32_t length;
    const void *bytes; // valid until the next call into the engine
    bool joins;        // it may be sent in one train with the previous datagram (train.c)
    bool opened;       // received: it was sealed, so it has no checksum
    bool outdated;     // if opened: its channel may be from credentials that have been replaced
    // If opened with length 0, the node has lost its channel. 0: it gets the first frame again on a new
    // one. Otherwise it has named this leader, without proof.
    uint64_t leader;
};

size_t engine_bytes(const struct engine_options *options);
size_t engine_bytes_to_zero(const struct engine_options *options); // the rest may have any content
// The memory must be aligned to 64 and zeroed. It still belongs to the caller.
struct engine *engine_create(void *memory, const struct engine_options *options, uint64_t now_ns);
// The name of one of the configured endpoints now has these addresses. An endpoint with the IP address 0
// is one whose name does not resolve: the caller drops datagrams to it.
void engine_set_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                          uint32_t count);
// The same, but only questions for this endpoint's node use them.
void engine_note_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                           uint32_t count);
bool engine_misses_nodes(const struct engine *engine); // no node answers, or none knows a leader
// Ends everything that is open with ENGINE_CLOSED. Nothing can be started afterwards.
void engine_close(struct engine *engine);
// To be called before engine_close(), until it returns false: closes the sessions, so that the
// cluster has room for others. Send each datagram once, and don't wait for a reply. If it is lost,
// or if the cluster runs the first release, its sessions end when they have been idle for long
// enough.
bool engine_close_session(struct engine *engine, struct engine_datagram *datagram);
// To be called in a child process after fork(): session.c explains what happens to the parent's
// leases and requests.
void engine_forked(struct engine *engine, uint64_t now_ns, uint64_t seed);

// All functions that start an operation return WIRE_OK, or the reason why it was not started:
// WIRE_BAD_REQUEST, WIRE_BUSY, ENGINE_LIMIT or ENGINE_CLOSED. `done` may be NULL. It is called
// exactly once after WIRE_OK, and otherwise never.
uint16_t engine_start(struct engine *engine, uint64_t now_ns, const struct engine_call *call,
                      engine_done_fn done, void *context);

// ---------------------------------------------------------------- commits and large values

// The steps and their bytes must stay valid until `done`. The engine uploads what does not fit into one
// request. The result is that of WIRE_OP_COMMIT, with WIRE_UNKNOWN only if the commit itself was sent.
// It is WIRE_BUSY if the uploads got lost several times. Also returns WIRE_TOO_LARGE, for a value.
// Commits with uploads queue, and others may overtake them.
uint16_t engine_commit(struct engine *engine, uint64_t now_ns, const struct conclave_step *steps,
                       uint32_t count, engine_done_fn done, void *context);
// Reads a large value into `buffer`, which has large.length bytes and must stay valid until `done`. The
// name is copied. The result is WIRE_NOT_FOUND if the upload is gone, because the key has changed.
uint16_t engine_fetch(struct engine *engine, uint64_t now_ns, const char *name,
                      uint32_t name_length, struct wire_large large, void *buffer,
                      engine_done_fn done, void *context);
// Ends the fetch, or the commit with uploads, that has this context, if there is one. It calls `done` at once,
// with WIRE_CANCELLED, or with WIRE_UNKNOWN if the commit itself was sent.
void engine_give_up_transfer(struct engine *engine, const void *context);

// ---------------------------------------------------------------- locks and elections

// conclave.h describes waiting, re-entry and cancelling.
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
    uint64_t wait_ms;            // as `amount` of WIRE_OP_LOCK_ACQUIRE
    struct engine_wishes wishes; // only for a lock
};
uint16_t engine_acquire(struct engine *engine, uint64_t now_ns,
                        const struct engine_acquire_options *options, engine_done_fn done,
                        void *context);
// Acquires several locks at once, or none of them. list: an array of struct wire_wanted, each
// followed by its name, as in WIRE_OP_ACQUIRE_ALL. The engine copies it. In the result `amount` is
// the position of the name that another client holds.
uint16_t engine_acquire_all(struct engine *engine, uint64_t now_ns, const void *list,
                            uint32_t length, uint64_t lease, uint64_t wait_ms, engine_done_fn done,
                            void *context);
struct engine_release_options {
    uint8_t space;
    uint32_t name_length;
    const char *name;
    uint64_t token;
    uint64_t lease; // 0: the engine adds it if it knows which lease holds the token
};
uint16_t engine_release(struct engine *engine, uint64_t now_ns,
                        const struct engine_release_options *options, engine_done_fn done,
                        void *context);
// Stops waiting. WIRE_OK: the callback of the acquisition will report the outcome. WIRE_NOT_FOUND:
// nothing waits for this name under this lease.
uint16_t engine_cancel(struct engine *engine, uint64_t now_ns, uint8_t space, const char *name,
                       uint32_t name_length, uint64_t lease);
uint16_t engine_cancel_with(struct engine *engine, uint64_t now_ns,
                            const void *context); // the same
// Ends the acquire with this context at once, if there is one, and calls its `done` with WIRE_CANCELLED.
// The engine then settles it like one that has ended as WIRE_UNKNOWN.
void engine_give_up_claim(struct engine *engine, uint64_t now_ns, const void *context);
// The newest token with which the caller holds the name, under a lease that is certainly alive at
// now_ns. 0: not held.
uint64_t engine_held_token(const struct engine *engine, uint64_t now_ns, uint8_t space,
                           const char *name, uint32_t name_length);

// conclave/kept.h describes these. The lengths of their names must be valid.
struct engine_convert_options {
    struct engine_release_options grant; // of a lock, with its lease
    uint8_t mode;                        // WIRE_MODE_EXCLUSIVE or _SHARED
    uint64_t wait_ms;
};
uint16_t engine_convert(struct engine *engine, uint64_t now_ns,
                        const struct engine_convert_options *options, engine_done_fn done,
                        void *context);
uint16_t engine_give_back(struct engine *engine, uint64_t now_ns, const char *name,
                          uint32_t name_length, uint64_t lease);
// Shortcuts for a kept lock, which are complete when they return. After token 0 and false, nothing has happened:
// call engine_acquire() and engine_release().
uint64_t engine_reuse_kept(struct engine *engine, uint64_t now_ns,
                           const struct engine_acquire_options *options);
bool engine_release_kept(struct engine *engine, const struct engine_release_options *options,
                         bool *goes_back); // with the next tick

// Short forms for exclusive locks.
static inline uint16_t engine_lock_acquire(struct engine *engine, uint64_t now_ns, const char *name,
                                           uint32_t name_length, uint64_t lease, uint64_t wait_ms,
                                           engine_done_fn done, void *context) {
    struct engine_acquire_options options = {
        .name = name, .name_length = name_length, .lease = lease, .wait_ms = wait_ms};
    return engine_acquire(engine, now_ns, &options, done, context);
}
static inline uint16_t engine_lock_release(struct engine *engine, uint64_t now_ns, const char *name,
                                           uint32_t name_length, uint64_t token,
                                           engine_done_fn done, void *context) {
    struct engine_release_options options = {
        .name = name, .name_length = name_length, .token = token};
    return engine_release(engine, now_ns, &options, done, context);
}
static inline uint64_t engine_lock_held(const struct engine *engine, uint64_t now_ns,
                                        const char *name, uint32_t name_length) {
    return engine_held_token(engine, now_ns, WIRE_SPACE_LOCK, name, name_length);
}

// ---------------------------------------------------------------- watches

// Name and value follow the event. All are valid during the callback.
typedef void (*engine_event_fn)(void *context, const struct wire_happened *event);
typedef void (*engine_watch_end_fn)(void *context, uint16_t status, uint64_t revision);
struct engine_progress {
    uint64_t complete; // all events up to and including this revision have been reported
    uint64_t changed;  // see feed.h. As of `complete`, or 0 if the node has later entries
    uint64_t access;   // as of the node's newest entry
    uint64_t time_ns;  // cluster time of that entry
    bool has_hidden;   // a mirror has missed events so far, because it may not read their keys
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
    bool parts; // it also reports WIRE_WHAT_PART and WIRE_WHAT_DROPPED
    // Only for WIRE_SPACE_KEY. It reports parts, and all readable internal keys, whatever its
    // prefix. It asks the leader if it can, and waits until the cluster has FEATURE_COMMITS.
    bool mirrors;
    // May be NULL. Called after each burst of events, and whenever a node answers without events. A
    // mirror gets such an answer at its start, and whenever `touched` has advanced.
    engine_progress_fn on_progress;
};
uint16_t engine_watch_open(struct engine *engine, uint64_t now_ns,
                           const struct engine_watch_options *options, uint64_t *id);
bool engine_watch_close(struct engine *engine, uint64_t id); // false: there is no such watch

// ---------------------------------------------------------------- leases that the engine renews

struct engine_lease_options {
    uint64_t lease;     // an existing lease; 0: grant a new one
    uint64_t ttl_ms;    // of a new lease
    uint64_t margin_ms; // 0: 1 ms + TTL/20, at most 1 s
    uint64_t delay_ms;  // lock-delay of a new lease
    const char *note;   // of a new lease; it is left out if the cluster is too old for notes
    uint16_t note_length;
    conclave_lost_fn lost;
    void *lost_context;
};
uint16_t engine_lease_keep(struct engine *engine, uint64_t now_ns,
                           const struct engine_lease_options *options, engine_done_fn done,
                           void *context);
// Ends the engine_lease_keep() with this context at once, if there is one, and calls its `done` with
// WIRE_CANCELLED. If the cluster grants the lease, it expires.
void engine_give_up_lease(struct engine *engine, const void *context);
// Stops renewing the lease, and revokes it.
uint16_t engine_lease_close(struct engine *engine, uint64_t now_ns, uint64_t lease,
                            engine_done_fn done, void *context);
// Only stops renewing it. False: the engine does not know this lease.
bool engine_lease_forget(struct engine *engine, uint64_t now_ns, uint64_t lease);
// The time until the engine considers the lease lost. 0: it is lost, or the engine does not renew
// it.
uint64_t engine_lease_remaining_ns(const struct engine *engine, uint64_t now_ns, uint64_t lease);

// ---------------------------------------------------------------- driving

// Takes one datagram that came from the endpoint `from`. bytes must be aligned to 8. The engine
// counts and drops everything that does not answer an open request.
void engine_take(struct engine *engine, uint64_t now_ns, const struct engine_datagram *datagram);
static inline void engine_receive(struct engine *engine, uint64_t now_ns, uint64_t from,
                                  const void *bytes, uint32_t length) {
    engine_take(engine, now_ns, &(struct engine_datagram){from, length, bytes});
}
void engine_tick(struct engine *engine, uint64_t now_ns);
// Fills in the next datagram to send. False: there is none at present.
bool engine_send(struct engine *engine, uint64_t now_ns, struct engine_datagram *datagram);
// May be called after the start of an operation. True: so many changes are in flight that the new
// one should share a datagram with those that follow. The caller then need not call engine_send()
// now, and engine_next_timeout() has come.
bool engine_postpone_send(struct engine *engine);
// The time of the next work for engine_tick() or engine_send(), once engine_send() has returned
// false. It may be in the past: then there is work now. UINT64_MAX: there is no work until the
// caller starts something.
uint64_t engine_next_timeout(const struct engine *engine);

// ---------------------------------------------------------------- for a caller that seals

// Ends all operations with WIRE_UNAUTHENTICATED. No datagram has reached a node from `since_ns` on. Changes
// that were sent before that time end with WIRE_UNKNOWN.
void engine_refuse_all(struct engine *engine, uint64_t since_ns);
bool engine_is_revoked(const struct engine *engine); // a node has denied its credentials
// While new credentials wait for their handshake, denials of the revoked ones are postponed.
void engine_set_renewing(struct engine *engine, bool renewing);
void engine_credentials_replaced(struct engine *engine, uint64_t now_ns);
// The caller had no ticket until now, so the silence of the nodes has meant nothing.
void engine_can_send_again(struct engine *engine, uint64_t now_ns);
// This node runs. It gets the requests, unless a leader has answered before.
void engine_suggest_node(struct engine *engine, uint64_t address);
// Has the cluster removed the node with this id? 0 is no id.
bool engine_has_retired(const struct engine *engine, uint16_t node);
// The same, for a node that has just proved its id. True: the caller must not use it.
bool engine_refuses_node(struct engine *engine, uint64_t now_ns, uint16_t node);
// The addresses that the engine knows, and that are worth a try. Returns their number.
uint32_t engine_nodes(const struct engine *engine, uint64_t addresses[ENGINE_NODES_MAX]);

// ---------------------------------------------------------------- what the engine knows

uint64_t engine_cluster(const struct engine *engine); // 0: not known yet
uint32_t engine_groups(const struct engine *engine);  // number of groups; 0: not known yet
uint32_t engine_group(const struct engine *engine);   // valid once engine_groups() is not 0
// Asks for the cluster's id and number of groups now, even if no operation needs them yet.
void engine_learn_cluster(struct engine *engine);
uint64_t engine_session(const struct engine *engine); // the first one; 0: none
uint64_t engine_leader(const struct engine *engine);  // the endpoint that gets requests at present
bool engine_has_results(const struct engine *engine); // which the next tick will report
// A sentence that says why nothing goes forward, or which table of the cluster was full. NULL:
// there is no problem.
const char *engine_problem(const struct engine *engine);
// Is the problem that the credentials are dated before their name's limit? Then it tells both.
bool engine_is_outdated(const struct engine *engine, uint64_t *issued_s, uint64_t *before_s);

// Programs know these numbers from conclave_client_counter(), so add new counters at the end.
enum engine_counter {
    ENGINE_COUNT_DATAGRAMS_SENT,
    ENGINE_COUNT_DATAGRAMS_RECEIVED,
    ENGINE_COUNT_REQUESTS_SENT, // including retries
    ENGINE_COUNT_REQUESTS_RESENT,
    ENGINE_COUNT_REPLIES, // to open requests
    ENGINE_COUNT_DROP_FRAME,
    ENGINE_COUNT_DROP_SOURCE, // from an address that is not a known endpoint
    ENGINE_COUNT_DROP_CLUSTER,
    ENGINE_COUNT_DROP_GROUP,
    ENGINE_COUNT_DROP_TYPE,
    ENGINE_COUNT_DROP_STALE,  // no open request matches: late, duplicate or foreign
    ENGINE_COUNT_DROP_STATUS, // a status that this library does not know
    ENGINE_COUNT_NOT_LEADER,
    ENGINE_COUNT_HINTS_FOLLOWED,
    ENGINE_COUNT_HINTS_IGNORED,
    ENGINE_COUNT_ENDPOINTS_ADDED,
    ENGINE_COUNT_ROTATIONS,
    ENGINE_COUNT_LEADER_QUESTIONS, // to other nodes, while the leader was silent
    ENGINE_COUNT_LEADER_CHANGES,
    ENGINE_COUNT_BUSY,
    ENGINE_COUNT_WINDOW_FULL, // operations that waited for the session's window
    ENGINE_COUNT_LIMIT,
    ENGINE_COUNT_TIMEOUTS,
    ENGINE_COUNT_UNKNOWN,
    ENGINE_COUNT_SESSIONS_OPENED,
    ENGINE_COUNT_SESSIONS_LOST,
    ENGINE_COUNT_STALE_SEQUENCE,
    ENGINE_COUNT_EVENTS,
    ENGINE_COUNT_EVENTS_STALE,
    ENGINE_COUNT_POLLS,
    ENGINE_COUNT_GRANTS_BY_POLL,
    ENGINE_COUNT_REENTRIES,
    ENGINE_COUNT_TAKEN,       // grants that were taken away although their leases were alive
    ENGINE_COUNT_RETRIES_ALL, // of acquiring several locks at once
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
    ENGINE_COUNT_TRAINS_LOST,
    ENGINE_COUNT_POLLS_HELD,      // had to wait for their turn
    ENGINE_COUNT_MEMBERS_LEARNED, // tables of members
    ENGINE_COUNT_RELAYS, // times that a follower was asked to pass requests on, for a second
    ENGINE_COUNT_PROBES,
    ENGINE_COUNT_PATHS_NARROW,
    ENGINE_COUNT_NOTES_REFUSED, // by a cluster that is too old for them
    // In conclave_client_counter(), the counters of sealing come before these.
    ENGINE_COUNT_ORPHANS,           // acquires that ended without a final answer (orphan.c)
    ENGINE_COUNT_ORPHANS_GRANTED,   // ... and had been granted, so the engine released them
    ENGINE_COUNT_ORPHANS_REFUSED,   // ... that the engine was not allowed to settle
    ENGINE_COUNT_DENIALS_POSTPONED, // of revoked credentials (revoked.c)
    ENGINE_COUNT_CREDENTIALS_REPLACED,
    ENGINE_COUNT_RETIRED_REFUSED,   // handshakes, channels and frames of removed nodes (retired.c)
    ENGINE_COUNT_RETIRED_FORGOTTEN, // times that the cluster seemed to be restored
    // The caller that seals counts these with engine_note().
    ENGINE_COUNT_HANDSHAKES,
    ENGINE_COUNT_HANDSHAKES_FAILED,
    ENGINE_COUNT_HANDSHAKES_REPEATED, // steps that got no answer
    ENGINE_COUNT_TRAINS_REFUSED,      // always 0 here: the transport counts them
    ENGINE_COUNT_FEED_GAPS,           // frames of a watch that were lost, or came out of order
    ENGINE_COUNT_FEEDS_REFUSED,       // by a node that is too old for them
    ENGINE_COUNT_COMMITS_REPEATED,    // because they had overtaken a part
    ENGINE_COUNT_UPLOADS_REPEATED,    // commits that began again, because a part was missing
    ENGINE_COUNT_UPLOADS_DROPPED,     // after a refusal
    ENGINE_COUNT_WANTED,              // grants that another client has wanted
    ENGINE_COUNT_WANTED_SEARCHES,     // renewals that showed other recalled grants than the events
    ENGINE_COUNT_KEPT_REUSED,         // acquires that needed no packet
    ENGINE_COUNT_KEPT_RETURNS,
    ENGINE_COUNT_KEPT_RETURNS_REFUSED,
    ENGINE_COUNT_KEPT_EVICTED,  // to make room for another lock
    ENGINE_COUNT_DISAGREEMENTS, // the first f + 1 replies from the log were not equal
    ENGINE_COUNTERS
};
void engine_note(struct engine *engine, enum engine_counter counter);
uint64_t engine_counter(const struct engine *engine, enum engine_counter counter);
const char *engine_counter_name(uint32_t counter); // NULL: there is no such counter

#endif
