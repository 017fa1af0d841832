// What only the files of the part "requests" share.
#ifndef CONCLAVE_CLIENT_REQUESTS_PRIVATE_H
#define CONCLAVE_CLIENT_REQUESTS_PRIVATE_H

#include "requests.h"

static inline bool request_is_active(const struct engine_request *request) {
    return request->state == REQUEST_OPEN || request->state == REQUEST_WAITING;
}

// ---- abandoned.c: changes that were sent, and then cancelled or timed out
bool call_changes_data(uint16_t op); // true: a late copy could undo a later call
// Call this before an OPEN request is freed without an answer.
void abandoned_note_request(struct engine_requests *requests, const struct engine_request *request);
static inline bool abandoned_precedes(const struct engine_requests *requests,
                                      const struct engine_request *request) {
    return requests->abandoned.order < request->order && call_changes_data(request->wire.op);
}
// True: a change that is to be sent for the first time waits for a skip, and is in a queue now.
bool abandoned_holds_back(struct engine_requests *requests, struct engine_request *request);
// Takes the final reply to a request whose session has abandoned changes.
void abandoned_note_reply(struct engine_requests *requests, const struct engine_request *request,
                          const struct wire_reply *reply);
// Holds the result back until no abandoned change precedes the request any more.
void abandoned_hold_result(struct engine_requests *requests, struct engine_request *request,
                           const struct engine_result *result);
// Nothing that was abandoned in this session can be executed any more.
void abandoned_forget(struct engine_requests *requests, struct engine_session *session);

// ---- request.c
// Moves the request from WAITING to OPEN, with these numbers.
void request_open(struct engine_requests *requests, struct engine_request *request,
                  uint64_t session, uint64_t sequence);
// Moves the request from OPEN back to WAITING, as if it had never been sent. It is admitted again
// after the pause.
void request_start_again(struct engine_requests *requests, struct engine_request *request,
                         uint64_t pause_ns);
// Takes the request out of its queue until this time.
void request_sleep(struct engine_requests *requests, struct engine_request *request,
                   uint64_t until_ns);
// Moves the request to FINISHED: the next tick reports this result.
void request_set_result(struct engine_requests *requests, struct engine_request *request,
                        const struct engine_result *result);
// A release without a reply may still happen. So this reports WIRE_UNKNOWN to the caller, and keeps
// sending the release until the cluster confirms it. False: another request already does so.
bool request_release_in_background(struct engine_requests *requests,
                                   struct engine_request *request);
// Attempts that were redirected say nothing about the next node, and reply.c spaces them.
static inline uint32_t request_attempts_since_redirect(const struct engine_request *request) {
    return request->attempts - request->redirected_at;
}
static inline void request_note_redirected(struct engine_request *request) {
    request->redirected_at = request->attempts;
    request->early_copies = 0;
}
// The oldest request that the leader has not answered. NULL: there is none.
static inline const struct engine_request *
request_oldest_unanswered(const struct engine_requests *requests) {
    return CLIST_FIRST(&requests->silences[requests->leader], engine_request, silence);
}
static inline bool request_acquires(const struct engine_request *request) {
    return wire_operation(request->wire.op)->call == WIRE_ACQUIRING_CALL;
}
static inline bool request_renews(const struct engine_request *request) {
    return wire_operation(request->wire.op)->urgency == WIRE_RENEWAL;
}
static inline bool request_needs_session(const struct engine_request *request) {
    return (wire_operation(request->wire.op)->must & WIRE_FIELD_SESSION) != 0;
}
static inline struct engine_request *request_in_queue(struct list_link *link) {
    return OBJECT_OF(link, engine_request, queue);
}
// Moves the request to this queue, before the requests that were started after it.
static inline void request_enqueue(struct list *queue, struct engine_request *request) {
    struct list_link *next = NULL;
    if (queue->last && request_in_queue(queue->last)->order > request->order) {
        next = queue->first;
        while (request_in_queue(next)->order < request->order) next = next->next;
    }
    list_insert(queue, &request->queue, next);
}
// Requests that follow each other get neighbouring buckets, which avoids cache misses.
static inline struct clist *request_bucket(const struct engine_requests *requests, uint64_t session,
                                           uint64_t sequence) {
    return clist_bucket(&requests->open_requests, clist_hash(session) + (uint32_t)sequence);
}
// At request_young_ns(): gives the oldest young request a timer of its own.
void request_start_timer(struct engine_requests *requests);
static inline uint32_t request_name_hash(const struct engine_request *request) {
    return request->name_hash ? request->name_hash
                              : text_hash(request->name, request->wire.name_length);
}
static inline struct clist *release_bucket(const struct engine_requests *requests, uint32_t hash) {
    return clist_bucket(&requests->releases, hash);
}
void request_tick(struct engine_requests *requests, struct timer *timer);
void request_report_finished(struct engine_requests *requests);

// ---- admit.c
void admit_take_cluster(void *requests, const struct engine_result *status); // ends learn_request
// Opens a new request at once if it need not wait. Otherwise like admit_enqueue().
void admit_new(struct engine_requests *requests, struct engine_request *request,
               const struct engine_call *call);
void admit_requests(struct engine_requests *requests); // opens all requests that can be sent

// ---- retry.c
// Sends a request that has become OPEN, unless it waits for the window or behind refused requests.
void retry_first_attempt(struct engine_requests *requests, struct engine_request *request);
void retry_pass_window(struct engine_requests *requests); // does so for those that now have room
void retry_now(struct engine_requests *requests, struct engine_request *request);
// Sends a request that a node has refused again after the pause, unless it is held back.
void retry_refused(struct engine_requests *requests, struct engine_request *request,
                   uint64_t pause_ns);
// The leader has answered the request.
void retry_answered(struct engine_requests *requests, struct engine_request *request);
// Another node leads: sends it all requests that went elsewhere, without waiting for their time.
void retry_all_at(struct engine_requests *requests, uint32_t leader);
// The node has lost our channel, probably in a restart. `leader` is the one that it names, or 0.
void retry_after_reset(struct engine_requests *requests, uint32_t endpoint, uint64_t leader);

// ---- congestion.c
void congestion_begin(struct engine_requests *requests);
// For a request that has just become OPEN. True: it waits for the window, and is in a queue now.
bool congestion_holds(struct engine_requests *requests, struct engine_request *request);
static inline bool congestion_is_holding(const struct engine_requests *requests,
                                         const struct engine_request *request) {
    return request->queue.list == &requests->congestion.held;
}
// Takes the next request that the window has room for out of that queue. NULL: there is none.
struct engine_request *congestion_next(struct engine_requests *requests);
// The OPEN request may stay unanswered for long although the network is free.
void congestion_exclude(struct engine_requests *requests, struct engine_request *request);
// Call these before a request is sent again: the first if it may be lost, the second if it is.
void congestion_note_repeat(struct engine_requests *requests, const struct engine_request *request);
void congestion_note_loss(struct engine_requests *requests, const struct engine_request *lost);
void congestion_note_stale(struct engine_requests *requests, const struct wire_reply *reply);

// ---- early_copy.c: repeats an overdue request before its timer, like TCP's tail loss probe
void early_copy_begin(struct engine_requests *requests);
void early_copy_note_reply(struct engine_requests *requests); // to a request that was sent once
void early_copy_note_stale(struct engine_requests *requests, const struct wire_reply *reply);
uint64_t early_copy_due_ns(const struct engine_requests *requests);
void early_copy_enqueue(struct engine_requests *requests); // if a copy is still due

// ---- send.c
static inline void send_enqueue(struct engine_requests *requests, struct engine_request *request) {
    list_append(&requests->to_send[request->endpoint], &request->queue);
}
static inline void send_begin_frame(struct engine_requests *requests, struct wire_writer *writer,
                                    uint8_t flags) {
    wire_begin(writer, requests->frame, sizeof requests->frame, requests->cluster, requests->group,
               0);
    ((struct wire_frame *)requests->frame)->flags = flags;
}
// For requests that the engine does not track. The caller writes the value. NULL: no room is left.
static inline struct wire_request *send_add_request(struct wire_writer *writer, uint16_t op,
                                                    uint32_t value_length) {
    struct wire_request *request =
        wire_add(writer, WIRE_REQUEST, 0, (uint32_t)sizeof *request + value_length);
    if (!request) return NULL;
    request->op = op;
    request->value_length = (uint16_t)value_length;
    return request;
}
void send_finish_datagram(struct engine_requests *requests, struct engine_datagram *datagram,
                          struct wire_writer *writer, uint32_t target);

// ---- question.c
void question_note_timeout(struct engine_requests *requests, const struct engine_request *question);
void question_note_stale(struct engine_requests *requests, const struct wire_reply *reply);

// ---- gso.c
// Call this for each datagram, with its first request, its length, and whether more follow at once.
// Returns engine_datagram.joins.
bool gso_add(struct engine_requests *requests, struct engine_request *first, uint32_t length,
             bool more);
void gso_test_answered(struct engine_requests *requests, const struct engine_request *test);
void gso_test_unanswered(struct engine_requests *requests, const struct engine_request *test);

// ---- reply.c
struct engine_request *request_find_open(struct engine_requests *requests,
                                         const struct wire_reply *reply);
void request_reply(struct engine_requests *requests, uint32_t from, const struct wire_reply *reply);

// ---- revoked.c
// For a denial of revoked credentials. False: the caller must report the denial.
bool revoked_postpone(struct engine_requests *requests, struct engine_request *request);

// ---- round_trip.c
void round_trip_measure(struct engine_requests *requests, const struct engine_request *answered);
// The request's own timer has run out, and it is sent again.
void round_trip_back_off(struct engine_requests *requests, const struct engine_request *request);
// Before a request goes to this node. Nothing is forgotten in between, or timers would move.
void round_trip_forget_old(struct engine_requests *requests, uint32_t endpoint);
void round_trip_note_stale(struct engine_requests *requests, const struct wire_reply *reply);
// The timeout for messages that can wait. What delays the leader often delays all nodes.
uint64_t round_trip_routine_ns(const struct engine_requests *requests, uint32_t endpoint);
// Few round trips take longer than this. At least one round trip must have been measured.
static inline uint64_t round_trip_longest_ns(const struct engine_requests *requests) {
    // Replies that arrive together have taken equally long, which hides the variation.
    return requests->round_trip_ns + max_u64(4 * requests->variation_ns, requests->round_trip_ns);
}

// ---- route.c
// Sets the cluster's id and number of groups, and switches to the ports of our group. False: our
// group does not exist.
bool route_set_cluster(struct engine_requests *requests, uint64_t cluster, uint32_t groups);
void route_heard(struct engine_requests *requests, uint32_t endpoint);
// The silence no longer explains a failure.
void route_silence_is_over(struct engine_requests *requests);
// The endpoint at which to ask the node of a configured endpoint, after so many attempts.
uint32_t route_to_node(struct engine_requests *requests, uint32_t configured, uint32_t attempts);
// Returns the longest time that the request should wait before its next attempt.
uint64_t route_not_leader(struct engine_requests *requests, uint32_t endpoint, uint64_t hint);
// A node has named the leader of this term. True: that is news, and the requests go there now.
bool route_note_term(struct engine_requests *requests, uint64_t term, uint64_t leader);
// The endpoint has answered as the leader. True: that is news, and callbacks may have run.
bool route_leader_answered(struct engine_requests *requests, uint32_t endpoint);

// ---- members.c
void members_begin(struct engine_requests *requests);
void members_note_status(struct engine_requests *requests, const struct wire_status *status);
void members_note_version(struct engine_requests *requests, uint64_t version); // of the leader
void members_suspect(struct engine_requests *requests); // the members may have changed
void members_ask(struct engine_requests *requests, uint32_t endpoint); // when it is due
void members_tick(struct engine_requests *requests);

// ---- subscription.c
// Enough for an event about each claim and each grant. The node repeats events that find no room.
static inline uint32_t subscription_ids_max(const struct engine_options *options) {
    return options->operations + options->locks;
}
void subscription_note_event(struct engine_requests *requests, uint32_t from, uint32_t id);
// Adds the acknowledgements to a frame of requests, if they are for the frame's target.
void subscription_join(struct engine_requests *requests, struct wire_writer *writer,
                       uint32_t target);
void subscription_reply(struct engine_requests *requests, uint32_t from,
                        const struct wire_reply *reply);
void subscription_renew(struct engine_requests *requests, uint32_t endpoint); // now
bool subscription_send_next(struct engine_requests *requests, struct engine_datagram *datagram);
static inline bool subscription_send(struct engine_requests *requests,
                                     struct engine_datagram *datagram) {
    return (requests->subscription.is_due || requests->acknowledgements.count > 0) &&
           subscription_send_next(requests, datagram);
}

// ---- retired.c: nodes that the cluster has removed
void retired_note_table(struct engine_requests *requests, const struct wire_members *table);

// ---- paths.c
// True: the leader in the follower's `hint` has long been silent, so the follower relays requests.
bool paths_relay(struct engine_requests *requests, uint32_t follower, uint64_t hint);
// The time until a relay to this leader can begin. 0: the relay has just begun. A very long time:
// no relay is possible.
uint64_t paths_until_relay_ns(const struct engine_requests *requests, uint64_t hint);
// Fills in a probe of the MTU, or the second half of a frame. False: there is none.
bool paths_send(struct engine_requests *requests, struct engine_datagram *datagram);
static inline bool paths_have_work(const struct engine_requests *requests) {
    return (requests->paths.cut_for | requests->paths.probes) != 0;
}
static inline bool paths_relay_at(const struct engine_requests *requests, uint32_t target) {
    return requests->now_ns < requests->paths.relay_until_ns && target == requests->paths.relay;
}
// Replaces a datagram by its first half, if it is too long for a path with a small MTU.
void paths_cut(struct engine_requests *requests, struct engine_datagram *datagram, uint32_t target);
// For a checked frame that begins with a half. Returns the whole frame, or NULL.
const void *paths_join(struct engine_requests *requests, uint64_t from, const void *bytes,
                       uint32_t *length);

// ---- session.c
// The first session, the further sessions, and one for renewals.
static inline uint32_t session_count(const struct engine_options *options) {
    return 1 + options->more_sessions + 1;
}
bool session_is_further(const struct engine_requests *requests,
                        const struct engine_session *session);
// While there is no first session: asks the cluster for one, for exactly as long as it is `needed`.
void session_open_first(struct engine_requests *requests, bool needed);
// Opens enough sessions for so many changes, if possible.
void session_open_more(struct engine_requests *requests, uint32_t changes);
// The session's id may be that of another identity's session: `conclave cluster recover` also takes
// entries that were never committed, and whose numbers the old cluster gave out again.
void session_verify(struct engine_requests *requests, struct engine_session *session);
// How many of the waiting renewals the next window of the first session has no room for.
static inline uint32_t session_surplus_renewals(const struct engine_requests *requests) {
    return max_u32(requests->waiting.renewals.count, requests->options.window) -
           requests->options.window;
}
// Opens the request in a session. False: no window has room.
bool session_admit(struct engine_requests *requests, struct engine_request *request);
// NULL: no session has this id.
struct engine_session *session_with_id(const struct engine_requests *requests, uint64_t id);
// Opens the request with a sequence number that moves the window past `sequence`. That is possible
// once no open request would fall out of the window, too.
bool session_can_skip(const struct engine_session *session, uint64_t sequence);
// Gives up a change that is in the way of a skip because it waits for caches.
void session_hurry_skip(struct engine_requests *requests, struct engine_session *session);
void session_skip(struct engine_requests *requests, struct engine_session *session,
                  uint64_t sequence, struct engine_request *request);
// Takes the request out of its session, which it must have.
void session_leave(struct engine_requests *requests, struct engine_request *request);
// The cluster no longer knows the session of this request.
void session_lost(struct engine_requests *requests, struct engine_request *refused);
// The cluster knows a sequence number that this engine has not used.
void session_is_shared(struct engine_requests *requests);

// ---- seek.c: asks other nodes who leads, while the leader is silent
void seek_tick(struct engine_requests *requests);
// When seek_tick() has something to do.
uint64_t seek_due_ns(const struct engine_requests *requests);
// Has the cluster been silent for so long that the engine must ask for its id again?
bool seek_cluster_is_missing(struct engine_requests *requests);
// This endpoint has answered with the id of another cluster.
void seek_foreign(struct engine_requests *requests, uint32_t endpoint);

#endif
