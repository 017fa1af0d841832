// The engine's state and constants. engine_internal.h declares the functions that work on them.
#ifndef CONCLAVE_CLIENT_ENGINE_STATE_H
#define CONCLAVE_CLIENT_ENGINE_STATE_H

#include "agree.h"
#include "base.h"
#include "engine.h"
#include "feed.h"
#include "list.h"
#include "path.h"
#include "timers.h"
#include "wire.h"

// ---------------------------------------------------------------- nodes

// Nodes beside the configured ones: members, hints of other nodes, and more addresses of names.
#define ROUTE_MAX        ENGINE_NODES_MAX
#define ROUTE_HINTED_MAX (ROUTE_MAX - ENGINE_ENDPOINTS_MAX)
// After this many unanswered datagrams to the known leader, the engine tries another node. One may
// just be a lost packet. If no leader is known yet, one is enough.
#define ROUTE_SILENT 2u

struct engine_endpoint {
    uint64_t address;
    uint64_t heard_ns;
    uint64_t silence_ns; // when `silent` was last raised
    uint32_t silent;     // unanswered datagrams in a row
    bool trains_work;
    uint64_t trains_from_ns; // it gets no trains before this time
    bool member;             // in the newest table that the engine has seen
    struct path path;
    uint64_t probed_ns;
    uint64_t proof;        // see struct wire_feed_question
    uint64_t feed_from_ns; // it has refused FEED, and gets WATCH until then
};

struct engine_addresses { // of a configured endpoint's name, with the ports of the first group
    uint32_t count;
    uint64_t list[ENGINE_ADDRESSES_MAX];
};

#define PATH_HALVES 4u

struct engine_paths {        // paths.c
    uint32_t endpoint;       // the one that is being probed
    uint32_t probes;         // still to send
    uint64_t due_ns;         // of the next one
    uint32_t relay;          // the follower that passes requests on ...
    uint64_t relay_until_ns; // ... until then
    uint64_t cut_for;        // the second half of engine.frame has to go to this address. 0: no
    struct path_half halves[PATH_HALVES];
    _Alignas(8) uint8_t sent[WIRE_FRAME_MAX];   // a half
    _Alignas(8) uint8_t joined[WIRE_FRAME_MAX]; // a frame that has arrived in halves
};

struct engine_members { // members.c
    bool supported;     // the cluster has a table of members, and its nodes know probes and relays
    uint64_t version;   // of the table that the endpoints are marked by. 0: none
    uint64_t asked_ns, ask_ns;      // last and next
    uint32_t endpoint;              // that was asked last
    struct engine_request *request; // or NULL
};

struct engine_retired {        // retired.c
    struct wire_members table; // the newest one. Zeros: none
    // The first and the last sign that it is wrong, since a member has last confirmed it. 0: none.
    uint64_t doubted_ns, last_doubt_ns;
};

struct engine_credentials { // revoked.c
    uint64_t revoked_ns;    // when they were first denied. 0: they are not revoked
    bool renewing;          // new ones wait for their handshake
};

struct engine_train { // train.c: the datagrams that the next one may join
    uint32_t count;
    uint32_t target;
    uint32_t length; // of each
};

// ---------------------------------------------------------------- requests

// The engine sends a request again after the measured round trip, and then doubles the time.
#define RETRY_NS_FIRST (100 * MS_NS) // before anything was measured
#define RETRY_NS_MIN   (20 * MS_NS)
#define RETRY_NS_MAX   SECOND_NS
// The engine follows this many redirections at once. Later ones wait, because two nodes may name
// each other as the leader.
#define REDIRECTS_AT_ONCE 2u
#define REDIRECT_NS       (10 * MS_NS)
#define REDIRECT_NS_MAX   (250 * MS_NS)
// After WIRE_BUSY the engine waits for a quarter of the time since the first attempt, within these
// limits. So a short overload does not cause a long pause.
#define BUSY_NS     (2 * MS_NS)
#define BUSY_NS_MAX (500 * MS_NS)
// The engine polls a queued claim at these intervals, because the event that grants it may be lost.
#define POLL_NS_FIRST (100 * MS_NS)
#define POLL_NS_MAX   SECOND_NS
// Polls are due at multiples of this time, so that those of many claims share datagrams.
#define POLL_NS_STEP (20 * MS_NS)
// With more claims than POLL_FEW, polls take turns: POLL_ROUND of them in each POLL_ROUND_NS.
#define POLL_FEW      64u
#define POLL_ROUND    32u
#define POLL_ROUND_NS (250 * MS_NS)
// engine_postpone_send() gathers at most this many changes.
#define GATHER_MAX 64u
// The cluster keeps a session for at least a minute after its last request (machine.h). So a
// request that was sent once, less than half a minute ago, and got WIRE_NO_SESSION was never
// executed.
#define SESSION_SURE_NS (30 * SECOND_NS)

enum request_state {
    REQUEST_FREE = 0,
    REQUEST_FINISHED, // the result is known; the next tick reports it
    REQUEST_WAITING,  // for the cluster's id, a session, or room in its window; not sent yet
    REQUEST_OPEN,     // sent, or to be sent now; has its sequence number
};

struct engine_request {
    uint8_t state; // enum request_state
    bool urgent;
    bool owned;       // belongs to the caller: counts towards engine_options.operations
    bool awaiting;    // nothing has come back since it was last sent
    bool window_full; // has waited for the session's window, and was counted
    bool tests_train;
    bool settles;       // belongs to an orphan, or returns a kept lock
    bool postponed;     // was denied, and waits for new credentials
    uint8_t configured; // the caller's question for one node: the endpoint that it has named
    uint16_t replied;   // seats, see agree.h
    uint32_t attempts;
    uint32_t redirects;
    uint32_t redirected_at; // its attempts at the last redirection
    uint32_t endpoint;      // the node that must answer; ROUTE_MAX: the leader
    uint32_t target;        // the node to which it was last sent
    struct timer timer;
    uint64_t order;    // rises with each request that is started
    uint64_t young_ns; // it is in engine.young_requests until this time
    uint64_t deadline_ns;
    uint64_t next_ns; // while it is in no queue: when it is sent, or sent again
    uint64_t first_sent_ns;
    uint64_t last_sent_ns;
    uint64_t silent_ns; // when it was first sent to `target` without any reply since
    engine_done_fn done;
    void *context;
    const void *value;              // wire.value_length bytes
    void *block;                    // contains the value; NULL: no value, or not the request's own
    struct engine_session *session; // NULL: it has none, or that session was given up
    struct link queue;              // in the queue for its next step, or in engine.free_requests
    struct link young;              // in engine.young_requests
    struct link by_sequence;        // in engine.open_requests
    struct link for_leader;         // in engine.for_leader
    struct link in_session;         // in engine_session.requests
    struct link silence;            // in engine.silences
    struct link probe;              // in engine_retry.probes
    struct link by_name;            // in engine.releases
    struct list blocked;            // of a release: the requests that acquire its name again
    struct wire_request wire;       // without its `head`
    char name[WIRE_NAME_MAX];       // followed by the value, if that fits
    struct engine_result result;    // REQUEST_FINISHED
};

struct engine_waiting {   // admit.c: the queues of WAITING requests
    struct list renewals; // of leases that the engine renews
    struct list urgent;   // other urgent changes
    struct list changes;
    struct list reads;       // and all others that need no session
    struct list for_cluster; // reads that need the cluster's id
    struct list for_watch;   // reads that wait because watch_is_starting()
};

struct engine_retry { // retry.c
    struct list due;  // their next_ns has come
    struct list unanswered;
    struct list refused_changes;
    struct list refused_reads;
    uint32_t completed; // requests, while others were held back as refused
    struct list probes;
    uint64_t resumed_ns; // when the leader began to answer again; 0: it has not
    uint64_t lost_ns;    // after that: when the unanswered requests count as lost
};

struct engine_session {
    uint64_t id;       // 0: none
    uint64_t nonce;    // 0: not drawn yet
    uint64_t sequence; // the last one that was used
    uint64_t used_ns;
    struct engine_request *opening; // or NULL
    struct list requests;           // the open ones, by rising sequence number
    struct link link;               // in a list of engine.more_sessions, unless its window is full
    struct engine *engine;
};

struct engine_more_sessions { // session.c: all but the first one
    struct list unused;
    struct list opening;
    struct list usable;
    uint64_t open_ns; // none is opened before this time
};

// ---------------------------------------------------------------- transfers

#define TRANSFER_SLOTS_MIN 8u
#define TRANSFER_SLOTS_MAX 512u

struct engine_slot {  // for one request of a transfer
    struct link link; // in its transfer, or in engine_transfers.free_slots
    struct engine_request *request;
    uint32_t label;
};

struct engine_transfers { // transfer.c
    struct list all;      // by deadline
    struct list ready;    // may have a request to start; by age
    struct list free_slots;
    struct engine_slot *slots;
};

// ---------------------------------------------------------------- locks and elections

struct engine_name {
    uint8_t space; // enum wire_space
    uint8_t length;
    char text[WIRE_NAME_MAX];
};

enum claim_state {
    CLAIM_FREE = 0,
    CLAIM_LOCAL, // waits for its turn in this engine
    CLAIM_REQUESTED,
    CLAIM_QUEUED,
    CLAIM_POLLING,
    CLAIM_CANCELLING,
    CLAIM_WATCHING,  // several locks, old cluster: watches the lock that another client holds
    CLAIM_ABANDONED, // belongs to the parent process; the next tick reports this
};

// A lock or leadership that the caller waits for. It becomes a grant, or ends.
struct engine_claim {
    uint8_t state;       // enum claim_state
    uint8_t mode;        // enum wire_mode; in an election enum wire_policy
    bool lease_closing;  // its lease is being revoked, so a grant that still arrives is void
    bool cancelled;      // by the caller; the cluster has not confirmed it yet
    bool poll_is_urgent; // the next poll does not wait for its turn
    bool tries_once;     // the caller does not want to wait
    bool was_local;
    bool orphaned;
    bool tries_repeatedly;   // several locks: the cluster is too old to queue for them
    uint8_t lock_count;      // several locks: how many, in `wanted`. 0: one, in `name`
    uint8_t reserved_grants; // none while it is CLAIM_LOCAL
    uint8_t blocking;        // several locks: position of the last one that another client held
    uint16_t wanted_length;
    uint16_t permits;
    void *wanted;                   // struct wire_wanted[], in a block
    struct engine_request *request; // NULL while CLAIM_QUEUED
    uint64_t lease;
    uint64_t session;        // of the request
    uint64_t id;             // as the cluster calls this claim
    uint64_t known_revision; // the newest one that the engine knew before the request
    uint64_t wait_ends_ns;   // when the cluster should have ended the wait; may be NEVER
    uint64_t deadline_ns;    // when the engine no longer expects an answer; may be NEVER
    uint64_t converts;       // the token of the grant that it replaces; 0: none
    struct engine_wishes wishes;
    uint64_t poll_ns;
    uint64_t poll_interval_ns;
    struct timer timer;
    struct link by_name; // or in engine.free_claims
    struct link by_lease;
    struct link by_id;     // once it is queued
    struct link held_poll; // in engine.held_polls
    engine_done_fn done;
    void *context;
    struct engine *engine;
    struct engine_name name;
};

// So many orphans don't count as operations of the caller: all that the first session can leave
// behind while the cluster is silent.
#define ORPHANS_SPARE WIRE_SESSION_WINDOW

enum orphan_step { // orphan.c
    ORPHAN_FENCE,
    ORPHAN_QUEUE,
    ORPHAN_HOLDERS,
    ORPHAN_TRY, // from here on a refusal means that the lease has no such claim
    ORPHAN_CANCEL,
    ORPHAN_RELEASE,
};

struct engine_orphan { // a claim that the cluster may have, although its acquire has ended
    uint8_t step;      // enum orphan_step
    uint8_t mode;      // these four as in engine_claim
    uint16_t permits;
    uint16_t wanted_length;
    void *wanted;
    bool keeps;              // the request had WIRE_WISH_KEEP
    bool unlisted;           // the cluster has not listed all waiters or holders
    uint32_t released_bytes; // of `wanted`
    uint64_t lease;
    uint64_t session, sequence;     // of the request
    uint64_t before;                // a grant with a token up to this one is older than the request
    uint64_t claim;                 // its id; 0: not known
    uint64_t token;                 // ORPHAN_RELEASE
    uint64_t next_ns;               // the step does not start before this time
    struct engine_request *request; // NULL while it is in engine.due_orphans
    struct list blocked;            // the requests that acquire one of its names again
    struct link link;               // in engine.orphans or engine.free_orphans
    struct link due;
    struct engine *engine;
    struct engine_name name; // several locks: one of them
};

// When the engine suspects that grants were taken away, it asks the cluster for this many at once.
#define GRANT_CHECKS_MAX 8u

struct engine_grant {    // a lock or leadership that the caller holds
    uint32_t depth;      // how often the caller has acquired it; 0: it is only kept
    uint8_t mode;        // as in engine_claim
    bool one_of_several; // acquired with others, so an event does not say which of them it means
    uint8_t used_mode;   // readers can use a kept exclusive lock
    bool told;           // the caller knows that it is wanted
    bool told_locally;   // its present users know that an acquire of this engine waits
    bool was_exclusive;  // when it was granted
    bool leaving;        // it goes back as soon as it is unused
    bool converting;
    struct engine_request *check; // asks the cluster; or NULL
    uint64_t lease;
    uint64_t claim;
    uint64_t token;
    struct link by_name; // or in engine.free_grants
    struct link by_lease;
    struct link suspect; // in engine.suspects
    struct engine *engine;
    struct engine_wishes wishes;
    struct engine_name name;
    // Only for grants that have wishes, or are leaving.
    uint64_t return_ns;               // if it is unused; NEVER: not set yet
    struct engine_request *returning; // or NULL
    struct timer timer;
    struct link unused; // in engine_kept.unused or .due
    struct link by_token;
    struct link recalled;
};

#define KEPT_RETURNS_MAX 16u // open at once. The rest of a session's window is for the caller
// A lease whose grants have wishes is renewed at least this often.
#define LISTEN_NS SECOND_NS

struct engine_kept {            // keep.c, wanted.c and local.c
    struct list unused;         // by the time of their last release
    struct list due;            // their return has not started
    struct list recalled;       // as far as the engine knows
    struct hash_table by_token; // all grants with wishes
    struct timers timers;
    uint32_t returning;
    uint32_t local_claims; // that have begun as CLAIM_LOCAL
};

// ---------------------------------------------------------------- leases

enum lease_state { LEASE_FREE = 0, LEASE_OPENING, LEASE_KEPT };
// The engine remembers the ids of this many lost leases.
#define LOST_PER_LEASE         8u
#define LEASE_LOST_MAX(engine) (LOST_PER_LEASE * (engine)->options.leases)

struct engine_lease {
    uint8_t state; // enum lease_state
    uint64_t id;   // 0 until it is granted
    uint64_t ttl_ms;
    uint64_t margin_ms; // 0: default
    uint32_t delay_ms;
    bool noted;        // the open LEASE_GRANT has a note
    bool listens;      // some of its grants may have wishes
    bool unchecked;    // the check of one of its grants was refused
    uint16_t released; // the cluster's count of its grants that other sessions have released
    uint64_t deadline_ns;
    uint64_t renew_ns;
    uint64_t taken;                 // the cluster's count of grants taken from this lease
    uint64_t taken_index;           // log index at which that count is last known to have risen
    struct engine_request *renewal; // the open keepalive, or NULL
    struct timer timer;
    struct link by_id; // or in engine.free_leases
    conclave_lost_fn lost;
    void *lost_context;
    engine_done_fn done; // while LEASE_OPENING
    void *context;
    struct engine *engine;
};

// ---------------------------------------------------------------- watches

enum watch_state {
    WATCH_FREE = 0,
    WATCH_READING,  // asks for the present revision ...
    WATCH_LOCATING, // ... and then for the revision at the time when the watch was opened
    WATCH_RUNNING,
    WATCH_CHECKING, // a node has not reached our revision yet: has the leader?
};

struct watch_feed {    // feed.c
    uint8_t flags;     // of its questions
    uint8_t window;    // it asks for at most this many frames
    uint8_t timeouts;  // in a row
    bool has_hidden;   // a frame has had WIRE_FEED_HIDDEN
    bool busy;         // an answer has needed several frames ...
    uint64_t busy_ns;  // ... at this time, which is not long ago
    uint64_t delay_ns; // by which recent answers came after the end of their wait
    uint64_t until_ns; // when the open question times out, unless a frame is overdue before
};

struct watch_mirror {   // mirror.c
    bool hurries;       // it does not know yet that it has all events
    uint64_t events_ns; // when it last got any
};

struct engine_watch {
    uint8_t state; // enum watch_state
    bool prefix;
    uint8_t locate_attempts;
    uint8_t compacted; // nodes that no longer have the next event, since one of them said so first
    bool unanswered;   // the last question
    bool served;       // a node has answered one
    uint32_t endpoint; // the node asked last
    uint64_t id;
    uint64_t revision; // position of the next event: this revision or later ...
    uint64_t number;   // ... and this number in it, or later
    uint64_t oldest;   // the oldest revision that some node still has
    uint64_t ask_ns;   // not before
    uint64_t opened_ns;
    uint64_t known_revision;        // the newest one that the engine knew when the watch was opened
    struct engine_request *request; // or NULL
    struct timer timer;
    struct link starting; // in engine.starting_watches
    engine_event_fn on_event;
    engine_watch_end_fn on_end;
    engine_progress_fn on_progress;
    struct watch_feed feed;
    struct watch_mirror mirror;
    void *context;
    struct engine *engine;
    struct engine_name name;
};

// ---------------------------------------------------------------- the engine

enum engine_trouble {
    TROUBLE_NONE = 0,
    TROUBLE_SILENT,
    TROUBLE_NO_LEADER,
    TROUBLE_NO_AGREEMENT,
    TROUBLE_BUSY,
    TROUBLE_CLUSTER,
    TROUBLE_GROUP,
    TROUBLE_FULL,
    TROUBLE_DENIED,
    TROUBLE_TOO_OLD,   // for commits
    TROUBLE_NO_BACKUP, // that denial names `admin`, which older clients know
};

struct engine {
    struct engine_options options;
    uint64_t now_ns;
    uint64_t wake_ns; // the engine's own timer
    uint64_t random;
    uint64_t order; // of the last request or watch that was started
    bool closed;
    enum engine_trouble trouble;
    uint16_t detail; // of the reply, with TROUBLE_FULL and TROUBLE_DENIED
    uint64_t dates;  // of that reply too, see engine_is_outdated()

    // 0: not known yet. Until then the configured endpoints are those of the first group.
    uint64_t cluster;
    uint32_t group;                       // wire_group_pack(); known together with the cluster
    bool learn_requested;                 // engine_learn_cluster()
    struct engine_request *learn_request; // asks for the cluster's id; or NULL
    struct engine_session *sessions;      // the first one, and engine_options.more_sessions
    struct engine_more_sessions more_sessions;
    uint64_t nonces;        // drawn so far
    uint64_t read_sequence; // of the next request without a session
    uint64_t newest;        // the newest revision that any reply or event has named

    struct engine_endpoint endpoints[ROUTE_MAX];
    uint32_t endpoint_count;
    uint32_t hinted_next;      // the slot that the next new hint takes when all are in use
    uint32_t leader;           // the node that gets the requests
    uint32_t leader_confirmed; // the last one that answered as leader; ROUTE_MAX: none

    struct engine_request *seek_request; // asks a node who leads; or NULL
    uint32_t seek_endpoint;              // the node asked last
    uint64_t seek_asked_ns;
    uint64_t leaderless_ns; // when a node first named no leader, or a silent one; 0: there is one
    uint64_t named_leader;  // in the last refusal. 0: none
    uint32_t foreign; // a bit for each configured endpoint that now belongs to another cluster
    struct engine_members members;

    bool measured;
    uint64_t round_trip_ns; // smoothed, RFC 6298
    uint64_t variation_ns;
    uint64_t shortest_ns; // round trip

    uint32_t request_count;
    uint32_t owned;        // requests and claims of the caller
    uint32_t open_changes; // OPEN requests in sessions
    struct engine_request *requests;
    struct list free_requests;
    struct list finished;
    struct engine_waiting waiting;
    struct engine_retry retry;
    struct engine_train train;
    struct list to_send[ROUTE_MAX + 1]; // by engine_request.endpoint
    struct list for_leader;             // OPEN requests that the leader must answer
    struct list silences[ROUTE_MAX];    // those that each node has not answered, by silent_ns
    struct hash_table open_requests;    // by session and sequence number
    struct hash_table releases;         // WAITING or OPEN, by name
    struct list young_requests;         // by age; request.c explains them
    struct timers request_timers;
    // The first free block of WIRE_VALUE_MAX bytes. It begins with the address of the next one.
    void *block;

    struct engine_transfers transfers;

    struct engine_claim *claims;
    struct list free_claims;
    struct hash_table claims_by_name; // and lease; with several locks, only by lease
    struct hash_table claims_by_lease;
    struct list new_claims;     // not yet in claims_by_lease
    struct list failing_claims; // taken from there, because their lease has ended
    struct hash_table claims_by_id;
    struct timers claim_timers;
    uint32_t claimed; // locks that all claims want
    uint32_t claims_of_several;
    struct list held_polls; // QUEUED claims that wait for their turn to poll
    uint64_t poll_round_ns; // when the next ones get it

    struct engine_orphan *orphan_slots;
    struct list free_orphans;
    struct list orphans;
    struct list due_orphans; // their next step has not started

    struct engine_grant *grants;
    struct list free_grants;
    struct hash_table grants_by_name;
    struct hash_table grants_by_lease;
    struct list suspects; // grants that may have been taken away; the cluster was not asked yet
    uint32_t checks;      // grants that the cluster is being asked for

    struct engine_kept kept;

    struct engine_lease *leases;
    struct list free_leases;
    struct hash_table leases_by_id;
    struct timers lease_timers;
    uint64_t *lost; // ids of lost leases; 0: forgotten since
    uint32_t lost_used;
    uint32_t lost_next; // the slot for the next one

    struct engine_watch *watches;
    uint32_t open_watches;
    uint32_t busy_watches;                 // see watch_feed.busy
    struct engine_request *mirror_request; // finds the leader for mirrors; or NULL
    uint64_t mirror_asked_ns;
    struct list starting_watches; // READING or LOCATING
    struct timers watch_timers;

    uint64_t counters[ENGINE_COUNTERS];
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct agreement agreement;
    struct engine_paths paths;
    struct engine_addresses addresses[ENGINE_ENDPOINTS_MAX];
    struct engine_credentials credentials;
    struct engine_retired retired;
    // Of the frame that is being received.
    bool frame_is_outdated; // see engine_datagram.outdated
    uint16_t frame_source;
};

#endif
