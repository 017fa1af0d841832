// The state of the part "requests", and its constants.
#ifndef CONCLAVE_CLIENT_REQUESTS_STATE_H
#define CONCLAVE_CLIENT_REQUESTS_STATE_H

#include "agree.h"
#include "base.h"
#include "common/clist.h"
#include "common/list.h"
#include "common/timers.h"
#include "common/types.h"
#include "path.h"
#include "wire.h"

#define ENGINE_DRIFT_DIVISOR 1000u // MACHINE_DRIFT_DIVISOR, the bound e on the rates of clocks

// ---------------------------------------------------------------- nodes

// Nodes beside the configured ones: members, hints of other nodes, and more addresses of names.
#define ROUTE_MAX        ENGINE_NODES_MAX
#define ROUTE_HINTED_MAX (ROUTE_MAX - ENGINE_ENDPOINTS_MAX)
// After this many unanswered datagrams to the known leader, the engine tries another node. A single
// one may just be lost, but is enough if no leader is known yet.
#define ROUTE_SILENT 2u

struct engine_endpoint {
    uint64_t address;
    uint64_t heard_ns;
    uint64_t silence_ns;  // when `silent` was last raised
    uint32_t silent;      // unanswered datagrams in a row
    bool gso_works;       // the node has answered a request in a GSO batch
    uint64_t gso_from_ns; // the node gets no GSO batches before this time
    bool member;          // in the newest table that the engine has seen
    struct path path;     // whether long frames get through
    uint64_t probed_ns;
    // round_trip.c: after a repeat, requests to this node wait at least so long, until that time.
    uint64_t backoff_ns, backoff_until_ns;
    uint64_t proof; // a cookie from the node, which shows it that our address is real
    // subscription.c
    uint64_t subscribe_ns;    // when the engine next subscribes at this node
    uint32_t subscribe_tries; // without an answer
    uint16_t generation;      // in the last answer. 0: the node repeats no events for this client
};

struct engine_addresses { // of a configured endpoint's name, with the ports of the first group
    uint32_t count;
    uint64_t list[ENGINE_ADDRESSES_MAX];
};

#define PATH_HALVES 4u

struct engine_paths {        // paths.c: paths with a small MTU, and leaders that can't be reached
    uint32_t endpoint;       // whose path is being probed
    uint32_t probes;         // still to send
    uint64_t due_ns;         // of the next probe
    uint32_t relay;          // the follower that passes requests on ...
    uint64_t relay_until_ns; // ... until then
    uint64_t cut_for;        // the second half of requests.frame has to go to this address. 0: no
    struct path_half halves[PATH_HALVES];
    _Alignas(8) uint8_t sent[WIRE_FRAME_MAX];   // a half
    _Alignas(8) uint8_t joined[WIRE_FRAME_MAX]; // a frame that has arrived in halves
};

struct engine_members {             // members.c
    uint64_t version;               // of the table that the endpoints are marked by. 0: none
    uint64_t asked_ns, ask_ns;      // of the last question, and of the next
    uint32_t endpoint;              // that was asked last
    struct engine_request *request; // or NULL
};

struct engine_subscription { // asks the nodes to repeat events, and to announce new leaders
    uint64_t sequence;       // of all its messages
    uint64_t began_ns;       // 0: no subscription was needed yet
    uint64_t next_ns;        // no node is due before
    bool is_due;             // by the last tick
};

struct engine_acknowledgements { // subscription.c
    uint32_t *ids;               // of events
    uint32_t count;
    uint32_t endpoint;      // that has sent the events
    uint64_t due_ns;        // then the ids go in a datagram of their own
    uint64_t join_until_ns; // until then they join the next request. 0: one has followed
    uint32_t followed;      // events in a row after which a request came that soon
};

struct engine_retired {        // retired.c: which nodes the cluster has removed
    struct wire_members table; // the newest table. Zeros: none
    // The first and last sign that the table is wrong, since a member last confirmed it. 0: none.
    uint64_t doubted_ns, last_doubt_ns;
};

struct engine_credentials { // revoked.c
    uint64_t revoked_ns;    // of the first denial. 0: the credentials are not revoked
    bool renewing;          // new credentials wait for their handshake
};

struct engine_gso { // gso.c: the batch that the next datagram may join
    uint32_t count;
    uint32_t target;
    uint32_t length; // of each datagram
};

// ---------------------------------------------------------------- requests

// The engine sends a request again after the measured round trip, and then doubles the time.
#define RETRY_NS_FIRST (100 * MS_NS) // before anything was measured
#define RETRY_NS_MIN   (20 * MS_NS)
#define RETRY_NS_MAX   SECOND_NS
// The engine follows this many redirections at once. Later redirections wait, because two nodes may
// name each other as the leader.
#define REDIRECTS_AT_ONCE 2u
#define REDIRECT_NS       (10 * MS_NS)
#define REDIRECT_NS_MAX   (250 * MS_NS)
// After WIRE_BUSY the engine waits for a quarter of the time for which it has tried that node,
// within these limits. So a short overload does not cause a long pause.
#define BUSY_NS       (2 * MS_NS)
#define BUSY_NS_MAX   (500 * MS_NS)
#define CACHED_NS_MAX (50 * MS_NS) // after WIRE_BUSY_CACHED, which is no sign of overload
// After the cluster has refused a request that the engine makes for its sessions.
#define SESSION_PAUSE_NS SECOND_NS
// engine_postpone_send() gathers at most this many changes.
#define GATHER_MAX 64u
// The cluster keeps a session for at least a minute after its last request (machine.h). So a
// request that was sent once, less than half a minute ago, and got WIRE_NO_SESSION was never
// executed.
#define SESSION_SURE_NS (30 * SECOND_NS)

enum request_state : uint8_t {
    REQUEST_FREE = 0,
    REQUEST_FINISHED, // the result is known; the next tick reports it
    REQUEST_WAITING,  // for the cluster's id, a session, or room in its window; not sent yet
    REQUEST_OPEN,     // sent, or to be sent now; has its sequence number
};

struct engine_request {
    // A new request begins with zeros up to `order`.
    enum request_state state;
    bool urgent;
    bool owned;         // belongs to the caller: counts towards engine_options.operations
    bool spare;         // counts towards ENGINE_SPARE_CALLS instead
    bool awaiting;      // nothing has come back since it was last sent
    bool window_full;   // has waited for the session's window, and was counted
    bool was_busy;      // a node has answered WIRE_BUSY
    bool meets_caches;  // with WIRE_BUSY_CACHED
    bool tests_gso;     // is in the second datagram of a GSO batch, so a reply shows that GSO works
    bool is_cleanup;    // withdraws an unanswered request, or returns a kept lock
    bool persists;      // a release that its caller can't repeat: it outlasts a refusal
    bool postponed;     // was denied, and waits for new credentials
    bool sent_once;     // the request is never sent again
    bool is_excluded;   // takes no room in the congestion window
    bool doubled;       // a copy other than the last one may have been executed, or may still be
    uint8_t configured; // the caller's question for one node: the endpoint that it has named
    uint8_t early_copies; // among its attempts since the last redirection
    bool has_frame;       // of a FEED: the nodes have agreed on one, see agree_feed.c
    uint16_t replied;     // voters, see agree.h
    uint16_t ended;       // of a FEED: voters that have sent their last frame
    uint32_t attempts;
    uint32_t redirects;
    uint32_t redirected_at; // the request's attempts at the last redirection
    uint32_t target;        // the node to which it was last sent
    uint64_t next_ns;       // while the request is in no queue: when it is sent next
    uint64_t first_sent_ns;
    uint64_t last_sent_ns;
    uint64_t moved_ns; // when it last went to another node, or was redirected. 0: never
    void *block;       // contains the value; NULL: no value, or not the request's own
    uint64_t order;    // rises with each request that is started
    // The request is in requests.young_requests until this time. NEVER: it is in old_requests.
    uint64_t young_ns;
    uint64_t deadline_ns;
    uint64_t silent_ns; // when it was first sent to `target` without any reply since
    uint32_t endpoint;  // the node that must answer; ROUTE_MAX: the leader
    uint32_t name_hash; // text_hash() of the name; 0: not known
    engine_done_fn done;
    void *context;
    const void *value; // wire.value_length bytes
    // A free request has no session and no timer, and is in no list.
    struct engine_session *session; // NULL: none, or the session was given up
    struct engine_request *next_free;
    struct timer timer;
    struct list_link queue;      // in the queue for its next step
    struct clist by_age;         // in requests.young_requests or .old_requests
    struct clist by_sequence;    // in requests.open_requests
    struct clist silence;        // in requests.silences[target]
    struct clist by_name;        // in requests.releases
    struct list_link probe;      // in engine_retry.probes
    struct list blocked;         // of a release: the requests that wait for it
    struct wire_request wire;    // without its `head`
    char name[WIRE_NAME_MAX];    // followed by the value, if that fits
    struct engine_result result; // REQUEST_FINISHED
};

struct engine_waiting {   // admit.c: the queues of WAITING requests
    struct list renewals; // of leases
    struct list urgent;   // other urgent changes
    struct list changes;
    struct list reads;       // and all others that need no session
    struct list for_cluster; // reads that need the cluster's id
    struct list for_watch;   // reads that wait for starting_watches
};

struct engine_late_answers { // question.c
    uint64_t sequence;       // of a question that has timed out. 0: none
    uint64_t sent_ns;        // of that question
    uint64_t extra_ns;       // further time for the answers to questions ...
    uint64_t until_ns;       // ... that are asked before this moment
};

struct engine_retry {       // retry.c
    struct list due;        // requests whose next_ns has come
    struct list unanswered; // these three are held back, so as not to flood the leader
    struct list refused_changes;
    struct list refused_reads;
    uint32_t completed;  // requests, while others were held back as refused
    struct list probes;  // the few requests that are repeated by their own timers
    uint64_t resumed_ns; // when the leader began to answer again; 0: it has not
    uint64_t lost_ns;    // after resumed_ns: when the unanswered requests count as lost
};

struct engine_slow_replies { // round_trip.c
    uint64_t peak_ns;        // the slowest recent round trip, which later ones wear down ...
    uint64_t until_ns;       // ... and which is forgotten then
    // The last request that was answered after a repeat, and the time since its first copy.
    uint64_t session, sequence, took_ns;
};

struct engine_congestion { // congestion.c. Sizes are in requests
    uint32_t free_up_to;   // no request waits while engine_requests.for_leader is at most this
    uint32_t window;
    uint32_t threshold;        // up to this size, the window doubles with each round trip
    uint32_t credit;           // towards the next step beyond it
    uint32_t excluded;         // OPEN requests for the leader that take no room
    struct list held;          // OPEN requests that were not sent yet
    uint64_t replies;          // their counter when the window last grew
    uint64_t answered_sent_ns; // when the last request was sent that was answered without a repeat
    uint64_t cut_ns;           // losses of requests that were sent before it don't count
    struct engine_congestion_undo {
        uint64_t session, sequence; // of the request whose loss has caused the last cut
        uint32_t window, threshold; // before the cut. 0: there is nothing to undo
    } undo;
};

struct engine_early_copies { // early_copy.c: repeats before the timer, as a tail loss probe
    uint64_t margin_ns;      // beyond the usual round trips
    uint32_t shrink;         // replies shorten the margin by 1 / shrink
    int32_t credit;          // copies use it up, and replies restore it
    uint64_t sequence;       // of the request that was copied last
    uint16_t op;
    uint64_t due_ns; // as of the last engine_send()
    bool is_due;     // by the last tick. engine_send() decides, because the reply may come before
};

struct engine_session {
    uint64_t id;       // 0: none
    uint64_t nonce;    // 0: not drawn yet
    uint64_t sequence; // the last number that was used
    uint64_t used_ns;
    struct engine_request *opening; // or NULL
    uint32_t open;                  // bit i: the request with the number `sequence` - i is open
    struct list_link link;          // in a list of requests.more_sessions, if its window has room
    struct engine_requests *requests;
    // abandoned.c. Sequence numbers; 0: none.
    uint64_t abandoned;      // the highest number that was given up, and may still run
    uint64_t abandoned_data; // the same among changes of data
    uint64_t skipped;        // the cluster refuses all numbers up to this one
    bool is_skipping;        // a request without effect is open, only to move the window
    struct list_link abandoned_link;
};

struct engine_abandoned { // abandoned.c: changes that were sent, and then given up
    struct list sessions; // sessions whose `abandoned` is not 0
    uint64_t order;       // of the first change of data among these requests. NEVER: there is none
    struct list waiting;  // later changes that were not sent yet
    struct list held;     // later changes that are FINISHED
    uint64_t deadline_ns; // no waiting or held change times out before
    uint64_t next_ns;     // after a refusal
};

struct engine_more_sessions { // session.c: all sessions but the first
    struct list unused;
    struct list opening;
    struct list usable;
    uint64_t open_ns;     // none of these is opened before this time
    uint64_t renewals_ns; // the same for the session of renewals
};

// ---------------------------------------------------------------- the part

enum engine_trouble { // why requests fail or wait, for engine_problem()
    TROUBLE_NONE = 0,
    TROUBLE_SILENT,
    TROUBLE_NO_LEADER,
    TROUBLE_NO_AGREEMENT,
    TROUBLE_BUSY,
    TROUBLE_CLUSTER, // an endpoint belongs to another cluster
    TROUBLE_GROUP,   // the cluster has no such group
    TROUBLE_FULL,    // a table of the cluster
    TROUBLE_DENIED,
    TROUBLE_TOO_OLD,   // for commits
    TROUBLE_NO_BACKUP, // that denial names `admin`, which older clients know
};

struct engine_requests {
    struct engine_options options;
    const struct requests_hooks *hooks;
    uint64_t now_ns;
    uint64_t wake_ns; // the engine's own timer
    uint64_t random;
    uint64_t pacing_secret; // in a gateway's frames: it has applied the user's quota. 0: none
    uint64_t order;         // of the last request or watch that was started
    bool closed;
    enum engine_trouble trouble;
    uint16_t detail; // of the reply, with TROUBLE_FULL and TROUBLE_DENIED
    uint64_t dates;  // of that reply, if revoked: issue time << 32 | revoked-before time, in s

    // 0: not known yet. Until then the configured endpoints are those of the first group.
    uint64_t cluster;
    uint32_t group;                       // wire_group_encode(); known together with the cluster
    bool learn_requested;                 // engine_learn_cluster()
    struct engine_request *learn_request; // asks for the cluster's id; or NULL
    struct engine_session *sessions;      // see session_count()
    struct engine_more_sessions more_sessions;
    uint64_t nonces;        // drawn so far
    uint64_t read_sequence; // of the next request without a session
    uint64_t newest;        // the newest revision that any reply or event has named

    struct engine_endpoint endpoints[ROUTE_MAX];
    uint64_t heard_ns, silence_ns; // the latest times among all endpoints
    uint32_t endpoint_count;
    uint32_t hinted_next;      // the slot that the next new hint takes when all are in use
    uint32_t leader;           // the node that gets the requests
    uint32_t leader_confirmed; // the last node that answered as leader; ROUTE_MAX: none
    uint64_t term;             // of the newest leader that a node has told of. 0: none

    struct engine_request *seek_request; // asks a node who leads; or NULL
    uint32_t seek_endpoint;              // the node asked last
    uint64_t seek_asked_ns;
    uint64_t leaderless_ns; // when a node first named no leader, or a silent one; 0: one leads
    uint64_t named_leader;  // in the last refusal. 0: none
    uint32_t foreign; // a bit for each configured endpoint that now belongs to another cluster
    struct engine_members members;
    struct engine_subscription subscription;
    struct engine_acknowledgements acknowledgements;

    bool measured;          // at least one round trip
    uint64_t round_trip_ns; // smoothed, RFC 6298
    uint64_t variation_ns;
    uint64_t shortest_ns; // round trip
    struct engine_slow_replies slow;
    uint64_t sendable_ns; // what was sent before has waited for a handshake, and is not measured

    uint32_t request_count; // slots that have ever been used
    uint32_t request_limit;
    uint32_t owned;        // requests and claims of the caller
    uint32_t spare_calls;  // that are open
    uint32_t open_changes; // OPEN requests in sessions
    struct engine_request *slots;
    struct engine_request *free_requests;
    uint32_t used_requests;
    struct list finished;
    struct engine_waiting waiting;
    struct engine_retry retry;
    struct engine_congestion congestion;
    struct engine_early_copies early;
    struct engine_abandoned abandoned;
    struct engine_gso gso_batch;
    struct engine_late_answers late;
    struct list to_send[ROUTE_MAX + 1]; // by engine_request.endpoint
    uint32_t for_leader;                // number of OPEN requests that the leader must answer
    struct clist silences[ROUTE_MAX];   // requests that each node has not answered, by silent_ns
    struct clist_table open_requests;   // by session and sequence number
    struct clist_table releases;        // WAITING or OPEN, by name
    struct clist young_requests;        // too recent to need a timer of their own; by age
    struct clist old_requests;          // all others that are WAITING or OPEN, by age
    struct timers request_timers;
    // The first free block of WIRE_VALUE_MAX bytes. Each free block points to the next.
    void *block;
    uint8_t *new_blocks; // that have never been used
    uint32_t new_block_count;

    // The parts above keep these up to date.
    uint32_t open_watches;
    bool had_watches, expected_events; // at the last tick
    // Watches that do not know their first revision yet. While there are any, no new request of the
    // caller may be sent, so that they report what the request changes.
    uint32_t starting_watches;
    uint32_t unsettled; // acquires that ended without an answer, and are being withdrawn

    uint64_t counters[ENGINE_COUNTERS];
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct agreement agreement;
    struct engine_paths paths;
    struct engine_addresses addresses[ENGINE_ENDPOINTS_MAX];
    struct engine_credentials credentials;
    struct engine_retired retired;
    // Of the frame that is being received.
    bool frame_is_outdated; // its channel may be from credentials that have been replaced
    uint16_t frame_source;
    uint64_t frame_measures_ns; // when its last measured request was sent. NEVER: none
};

#endif
