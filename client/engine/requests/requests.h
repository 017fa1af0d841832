// The lowest part of the engine: it brings each request to the right node, exactly once, and its
// reply back. It also has the engine's time, counters and random numbers. It reaches the parts
// above only through the callbacks of requests, and through struct requests_hooks.
//
//   requests.c     creates and ticks the part
//   request.c      an operation, from its start to its callback
//   admit.c        which requests may be sent for the first time
//   congestion.c   how many may be on their way
//   retry.c        when requests are sent again
//   early_copy.c   ... sooner, if a datagram seems to be lost
//   send.c         the datagrams that carry requests
//   gso.c          which datagrams are sent together
//   reply.c        replies to open requests
//   revoked.c      denials that new credentials may cure
//   receive.c      datagrams from the network
//   session.c      sessions, and what happens after fork() and in cloned machines
//   route.c        the node that gets the requests
//   seek.c         finds another node when that one is silent
//   round_trip.c   how long replies take
//   members.c      nodes that join, leave and move
//   subscription.c news of the next leader, and acknowledgements of events
//   retired.c      nodes that must no longer be trusted
//   paths.c        paths that lose long frames, and leaders that can't be reached
//   abandoned.c    changes that must not take effect late
//   question.c     the requests with which watches ask for events
//   agree.c        the Byzantine mode
//   invariants.c   checks for the simulator and the tests
//   problem.c      why nothing goes forward, in words
//
// A client may have thousands of operations open, and those that wait must cost nothing. So objects
// are found through queues and hash tables (list.h, clist.h). Only rare events, such as a new
// leader or a lost session, visit all of them.
//
// Timers: each request, claim, kept lock, lease and watch has one (timers.h). When it fires, the
// object's *_tick() function tests all its times with timer_is_due(), which sets the timer to the
// earliest one that has not come yet. Other code that changes such a time calls timer_wake_at(). It
// may name a time that is too early. requests_is_due() and requests_wake_at() do the same for the
// times of the engine itself, which engine_tick() and engine_send() test.
#ifndef CONCLAVE_CLIENT_REQUESTS_REQUESTS_H
#define CONCLAVE_CLIENT_REQUESTS_REQUESTS_H

#include <assert.h>
#include <string.h>

#include "address.h"
#include "common/layout.h"
#include "common/name.h"
#include "feed.h"
#include "operations.h"
#include "state.h"

struct requests_hooks { // what the parts above must hear, or must be asked
    // The leader has changed, may not know this client's address, or its events may be lost.
    void (*leader_changed)(struct engine_requests *requests);
    void (*cluster_replaced)(struct engine_requests *requests); // another cluster has the addresses
    // After fork() or cloning, another process has the same sessions, so the engine has left them.
    void (*process_copied)(struct engine_requests *requests);
    // False: nothing expects this event.
    bool (*event)(struct engine_requests *requests, const struct wire_event *event);
    // One frame of the answer to a FEED, a watch's request with several replies. It is still open.
    void (*feed_frame)(struct engine_requests *requests, struct engine_request *feed,
                       const struct wire_reply *reply);
    // In the Byzantine mode: no frame follows those that came. `watch` is the FEED's context.
    void (*feed_ended)(void *watch);
    // Asked only while unanswered acquires are being withdrawn. True: this acquire has to wait for
    // that, and is in another queue now.
    bool (*holds_back)(struct engine_requests *requests, struct engine_request *acquire);
    bool (*renews)(const struct engine_requests *requests, uint64_t lease); // and it is alive
    // A commit that was sent is given up. A reply to a commit has found no open request.
    void (*commit_abandoned)(struct engine_requests *requests, const struct wire_request *commit);
    void (*late_commit)(struct engine_requests *requests, const struct wire_reply *reply);
    uint64_t (*watch_opened_ago_ns)(const void *watch); // the question's context
};

// ---------------------------------------------------------------- for the parts above

static inline void requests_count(struct engine_requests *requests, enum engine_counter counter) {
    requests->counters[counter]++;
}
// engine_next_timeout() returns this time, or an earlier one.
static inline void requests_wake_at(struct engine_requests *requests, uint64_t time_ns) {
    if (time_ns < requests->wake_ns) requests->wake_ns = time_ns;
}
// Has this time come? If not, the engine wakes up then.
static inline bool requests_is_due(struct engine_requests *requests, uint64_t time_ns) {
    if (time_ns <= requests->now_ns) return true;
    requests_wake_at(requests, time_ns);
    return false;
}
static inline bool requests_agree(const struct engine_requests *requests) { // Byzantine mode?
    return requests->options.voter_count != 0;
}
static inline bool requests_need_leader(const struct engine_requests *requests) {
    return requests->for_leader > 0;
}
// Does the leader repeat its events, and will the nodes announce the next leader?
static inline bool requests_are_subscribed(const struct engine_requests *requests) {
    return requests->endpoints[requests->leader].generation != 0;
}
static inline void requests_advance(struct engine_requests *requests, uint64_t now_ns) {
    if (now_ns > requests->now_ns) requests->now_ns = now_ns;
}
uint64_t requests_random(struct engine_requests *requests);
// Returns `ns`, up to a quarter more or less, so that clients don't act at the same moment.
uint64_t requests_jitter(struct engine_requests *requests, uint64_t ns);
// The time after a pause of about `ns`, rounded down to a multiple of 20 ms. So the routine
// messages of a handle share datagrams, and those of a host wake a sleeping node once.
uint64_t requests_routine_time(struct engine_requests *requests, uint64_t ns);
// first_ns, doubled `times` times, at most max_ns; with jitter.
uint64_t requests_backoff(struct engine_requests *requests, uint64_t first_ns, uint64_t max_ns,
                          uint32_t times);
// A block has WIRE_VALUE_MAX bytes. Each operation of the caller can have one.
void *requests_take_block(struct engine_requests *requests);
void requests_free_block(struct engine_requests *requests, void *block);

// ---- request.c
// NULL: the caller has reached its limit. Requests that are not `owned` have reserved slots.
struct engine_request *request_create(struct engine_requests *requests,
                                      const struct engine_call *call, bool owned,
                                      engine_done_fn done, void *context);
// Holds a new request back until `other` has ended.
static inline void request_follow(struct engine_request *request, struct engine_request *other) {
    list_append(&other->blocked, &request->queue);
}
void request_set_deadline(struct engine_requests *requests, struct engine_request *request,
                          uint64_t time_ns);
// For a result that is already known: the next tick reports it.
enum wire_status_code request_finish_later(struct engine_requests *requests,
                                           const struct engine_result *result, engine_done_fn done,
                                           void *context);
// Reports the result. request_fail() builds one from the status.
void request_finish(struct engine_requests *requests, struct engine_request *request,
                    const struct engine_result *result);
void request_fail(struct engine_requests *requests, struct engine_request *request,
                  enum wire_status_code status);
uint32_t request_count_releases(const struct engine_requests *requests); // without an answer so far
// Frees the request without calling back.
void request_cancel(struct engine_requests *requests, struct engine_request *request);
// Cancels a request of the engine itself that is no longer needed, and sets *own to NULL.
void request_give_up(struct engine_requests *requests, struct engine_request **own);
// Ends the request with this context at once, if there is one: with WIRE_CANCELLED, or with
// WIRE_UNKNOWN if it is a change that was sent. Releases and revocations go on.
void request_abandon(struct engine_requests *requests, const void *context);
// Begins a result with what is known of the request.
static inline void request_describe(const struct engine_request *request,
                                    struct engine_result *result) {
    *result = (struct engine_result){
        .op = request->wire.op,
        .mode = request->wire.mode,
        .name = request->name,
        .name_length = request->wire.name_length,
        .session = request->wire.session,
        .lease = request->wire.lease,
        .first_sent_ns = request->attempts ? request->first_sent_ns : 0,
        .attempts = request->attempts,
    };
}

// ---- admit.c
// Queues a WAITING request until it may be sent.
void admit_enqueue(struct engine_requests *requests, struct engine_request *request);

// ---- reply.c
// Does this status refuse the client itself, whatever it asks for?
static inline bool reply_refuses_client(enum wire_status_code status, uint16_t detail) {
    return status == WIRE_UNAUTHENTICATED ||
           (status == WIRE_DENIED &&
            (detail == WIRE_DENIED_IDENTITY || detail == WIRE_DENIED_REVOKED ||
             detail == WIRE_DENIED_NO_VOTERS));
}

// ---- round_trip.c
// A request without a reply is sent again after this time.
uint64_t round_trip_timeout_ns(const struct engine_requests *requests);

// ---- route.c
uint32_t route_find(const struct engine_requests *requests, uint64_t address); // ROUTE_MAX: unknown
uint32_t route_find_or_add(struct engine_requests *requests, uint64_t address);
// False: the endpoint has no address, or is silent and the cluster does not have it as a member.
bool route_is_worth_trying(const struct engine_requests *requests, uint32_t endpoint);
// The next endpoint that is worth trying.
uint32_t route_after(const struct engine_requests *requests, uint32_t endpoint);
void route_silence(struct engine_requests *requests, uint32_t endpoint, uint64_t since_ns);
// Sends requests to the node that a hint names, unless it is `from`, the node that gave the hint
// (ROUTE_MAX: any node is accepted). False: the hint is of no use.
bool route_follow(struct engine_requests *requests, uint32_t from, uint64_t hint);

// ---- abandoned.c
// Makes the cluster refuse this request from some moment on. For changes of data, that happens
// without this call.
void abandoned_add(struct engine_requests *requests, uint64_t session, uint64_t sequence);
// True: that moment has not come yet.
bool abandoned_may_run(const struct engine_requests *requests, uint64_t session, uint64_t sequence);

// ---- problem.c
#define PROBLEM_TOO_OLD                                                                            \
    "The cluster's feature level is too low for this request: upgrade all nodes to the release "   \
    "of this client. 'conclave upgrade status' shows what holds the level back."

// ---- question.c
struct watch_question { // what has happened to this name since this position?
    const struct engine_name *name;
    bool prefix;
    uint32_t endpoint;
    uint64_t revision;
    uint64_t number; // of the next event within that revision
    uint64_t wait_ms;
    uint64_t answer_timeout_ns; // for the answer, after the wait. 0: the usual
    uint16_t frames;            // the most replies
    struct wire_feed_question feed;
};
struct engine_request *watch_ask(struct engine_requests *requests,
                                 const struct watch_question *question, engine_done_fn done,
                                 void *context);
// The event at *at in an answer; moves *at behind it. NULL: there are no more. *at starts at 0.
const struct wire_happened *answer_next_event(const struct engine_result *answer, uint32_t *at);
// `moments` are revisions with their ages. Returns the newest one so long ago. 0: none is that old.
uint64_t answer_revision_at(const void *moments, uint32_t bytes, uint64_t ago_ns);

// ---- paths.c
// Tests whether the path is *narrow* (drops long frames), unless that was just done.
void paths_suspect(struct engine_requests *requests, uint32_t endpoint);
static inline bool paths_are_narrow(const struct engine_requests *requests, uint32_t target) {
    return requests->endpoints[target].path.narrow ||
           endpoint_is_narrow(requests->endpoints[target].address);
}

// ---------------------------------------------------------------- for engine.c
//
// engine.h describes the functions without a comment.

struct requests_room { // what the parts above need beside the caller's operations
    uint32_t requests, blocks;
};
// Takes the part's tables from the layout. Returns the offset from which they need no zeroing.
size_t requests_place(struct engine_requests *requests, struct layout *layout,
                      struct requests_room room);
void requests_begin(struct engine_requests *requests, const struct requests_hooks *hooks,
                    uint64_t now_ns);
void requests_tick(struct engine_requests *requests, bool expects_events);
const char *requests_check(const struct engine_requests *requests); // a broken invariant, or NULL
// When the oldest request that has no timer of its own yet needs one.
static inline uint64_t request_young_ns(const struct engine_requests *requests) {
    const struct engine_request *oldest =
        CLIST_FIRST(&requests->young_requests, engine_request, by_age);
    return oldest ? oldest->young_ns : NEVER;
}
static inline uint64_t requests_next_ns(const struct engine_requests *requests) {
    return min_u64(min_u64(requests->wake_ns, request_young_ns(requests)),
                   timers_next_ns(&requests->request_timers));
}
enum wire_status_code request_start(struct engine_requests *requests,
                                    const struct engine_call *call, engine_done_fn done,
                                    void *context);
void request_refuse_all(struct engine_requests *requests, uint64_t since_ns);
void request_close_all(struct engine_requests *requests);

// Sending has three steps. The rest of a frame goes first: a copy for another node, a half or a
// probe. The send functions return true if they have filled in a datagram.
bool send_rest(struct engine_requests *requests, struct engine_datagram *datagram);
void abandoned_start_skips(struct engine_requests *requests); // while abandoned.sessions has any
void retry_requests(struct engine_requests *requests);        // queues all requests that are due
bool send_next(struct engine_requests *requests, struct engine_datagram *datagram);
bool admit_postpones(struct engine_requests *requests); // true: gather more before sending
void retry_can_send_again(struct engine_requests *requests, uint64_t now_ns);
void receive_datagram(struct engine_requests *requests, const struct engine_datagram *datagram);

// After fork(). In between, the parts above give up their own requests.
void session_begin_in_child(struct engine_requests *requests, uint64_t seed);
void session_leave_changes_to_parent(struct engine_requests *requests);
bool session_close_next(struct engine_requests *requests, struct engine_datagram *datagram);

void members_note_addresses(struct engine_requests *requests, uint32_t endpoint,
                            const uint64_t *addresses, uint32_t count);
void members_set_addresses(struct engine_requests *requests, uint32_t endpoint,
                           const uint64_t *addresses, uint32_t count);
bool route_misses_nodes(const struct engine_requests *requests);
uint32_t route_nodes(const struct engine_requests *requests, uint64_t addresses[ENGINE_NODES_MAX]);
void route_suggest(struct engine_requests *requests, uint64_t address);
bool retired_has(const struct engine_requests *requests, uint16_t node);
bool retired_refuses(struct engine_requests *requests, uint64_t now_ns, uint16_t node);
bool revoked_is_known(const struct engine_requests *requests);
void revoked_set_renewing(struct engine_requests *requests, bool renewing);
void revoked_replaced(struct engine_requests *requests, uint64_t now_ns);
const char *problem_sentence(const struct engine_requests *requests);
bool problem_is_outdated(const struct engine_requests *requests, uint64_t *issued_s,
                         uint64_t *before_s);

#endif
