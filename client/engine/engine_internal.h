// What the engine's files share.
//
//   engine.c   create, close and tick the engine; counters and messages
//
//   requests   request.c      an operation, from its start to its callback
//              admit.c        which requests may be sent for the first time
//              retry.c        when they are sent again
//              send.c         the datagrams that carry them
//              train.c        which datagrams are sent together
//              reply.c        replies to open requests
//              revoked.c      denials that new credentials may cure
//              receive.c      datagrams from the network
//              session.c      sessions, and what happens after fork() and in cloned machines
//
//   transfers  transfer.c     operations that consist of many requests
//              commit.c       commits and their uploads
//              steps.c        the steps of a commit
//              fetch.c        reading a large value
//
//   nodes      route.c        the node that gets the requests
//              seek.c         what to do when it is silent
//              round_trip.c   how long replies take
//              members.c      nodes that join, leave and move
//              retired.c      nodes that must no longer be trusted
//              paths.c        paths that lose long frames, and leaders that can't be reached
//
//   objects    lease.c        leases that the engine renews
//              claim.c        locks and leaderships that the caller waits for
//              acquire_all.c  the same for several locks at once
//              orphan.c       the same after the caller has given up without an answer
//              grant.c        locks and leaderships that the caller holds
//              keep.c         locks that stay after their release
//              wanted.c       how a holder learns that its lock is wanted
//              local.c        acquires that take turns inside the engine
//              convert.c      from shared to exclusive, and back
//              watch.c        watches
//              feed.c         their questions, and answers that have several frames
//              mirror.c       watches that must have each event at once
//              call.c         which requests are valid
//
// A client may have thousands of operations open, and those that wait must cost nothing. So objects
// are found through queues and hash tables (list.h). Only rare events, such as a new leader or a
// lost session, visit all of them.
//
// Timers: each request, claim, kept lock, lease and watch has one (timers.h). When it fires, the object's
// *_tick() function tests all its times with timer_is_due(), which sets the timer to the earliest
// one that has not come yet. Other code that changes such a time calls timer_wake_at(). It may name
// a time that is too early. engine_is_due() and engine_wake_at() do the same for the times of the
// engine itself, which engine_tick() and engine_send() test.
#ifndef CONCLAVE_CLIENT_ENGINE_INTERNAL_H
#define CONCLAVE_CLIENT_ENGINE_INTERNAL_H

#include <assert.h>
#include <string.h>

#include "address.h"
#include "engine_state.h"
#include "operations.h"

static inline void engine_count(struct engine *engine, enum engine_counter counter) {
    engine->counters[counter]++;
}
// engine_next_timeout() returns this time, or an earlier one.
static inline void engine_wake_at(struct engine *engine, uint64_t time_ns) {
    if (time_ns < engine->wake_ns) engine->wake_ns = time_ns;
}
// Has this time come? If not, the engine wakes up then.
static inline bool engine_is_due(struct engine *engine, uint64_t time_ns) {
    if (time_ns <= engine->now_ns) return true;
    engine_wake_at(engine, time_ns);
    return false;
}
static inline bool request_is_active(const struct engine_request *request) {
    return request->state == REQUEST_OPEN || request->state == REQUEST_WAITING;
}
static inline bool text_equal(const char *a, uint32_t a_length, const char *b, uint32_t b_length) {
    return a_length == b_length && memcmp(a, b, a_length) == 0;
}
// Eight bytes at a time: each acquire and release hashes its name several times.
static inline uint64_t text_hash(const char *text, uint32_t length) {
    uint64_t hash = length, word = 0;
    if (length < sizeof word) {
        for (uint32_t i = 0; i < length; i++) word = word << 8 | (uint8_t)text[i];
    } else {
        for (uint32_t at = 0; at + sizeof word < length; at += sizeof word) {
            memcpy(&word, text + at, sizeof word);
            hash = hash_mix(hash ^ word);
        }
        memcpy(&word, text + length - sizeof word, sizeof word); // may overlap the one before
    }
    return hash_mix(hash ^ word);
}
static inline bool name_is(const struct engine_name *name, uint8_t space, const char *text,
                           uint32_t length) {
    return name->space == space && text_equal(name->text, name->length, text, length);
}
static inline bool name_equal(const struct engine_name *a, const struct engine_name *b) {
    return name_is(a, b->space, b->text, b->length);
}
static inline void name_set(struct engine_name *name, uint8_t space, const char *text,
                            uint32_t length) {
    name->space = space;
    name->length = (uint8_t)length;
    if (length) memcpy(name->text, text, length); // a watch of all names has no text
}
static inline uint64_t time_add(uint64_t time_ns, uint64_t more_ns) { // NEVER stays NEVER
    return more_ns >= NEVER - time_ns ? NEVER : time_ns + more_ns;
}

// ---- engine.c
uint64_t engine_random(struct engine *engine);
// ns, up to a quarter more or less, so that clients don't act at the same moment.
uint64_t engine_jitter(struct engine *engine, uint64_t ns);
// first_ns, doubled `times` times, at most max_ns; with jitter.
uint64_t engine_backoff(struct engine *engine, uint64_t first_ns, uint64_t max_ns, uint32_t times);
void engine_advance(struct engine *engine, uint64_t now_ns);
void *engine_take_block(struct engine *engine); // each operation of the caller can have one
void engine_free_block(struct engine *engine, void *block);

// ---- call.c
bool call_is_possible(const struct engine *engine, const struct engine_call *call);

// ---- request.c
// NULL: the caller has reached its limit. Slots are set aside for requests that it does not own.
struct engine_request *request_create(struct engine *engine, const struct engine_call *call,
                                      bool owned, engine_done_fn done, void *context);
// From WAITING to OPEN, with these numbers.
void request_open(struct engine *engine, struct engine_request *request, uint64_t session,
                  uint64_t sequence);
// From OPEN back to WAITING, as if it had never been sent. It is admitted after the pause.
void request_start_again(struct engine *engine, struct engine_request *request, uint64_t pause_ns);
void request_set_deadline(struct engine *engine, struct engine_request *request, uint64_t time_ns);
// Takes the request out of its queue until this time.
void request_sleep(struct engine *engine, struct engine_request *request, uint64_t until_ns);
// To FINISHED: the next tick reports this result.
void request_set_result(struct engine *engine, struct engine_request *request,
                        const struct engine_result *result);
// For a result that is already known: the next tick reports it.
uint16_t request_finish_later(struct engine *engine, const struct engine_result *result,
                              engine_done_fn done, void *context);
// Reports the result. request_fail() builds one from the status.
void request_finish(struct engine *engine, struct engine_request *request,
                    const struct engine_result *result);
void request_fail(struct engine *engine, struct engine_request *request, uint16_t status);
// Frees the request without calling back.
void request_cancel(struct engine *engine, struct engine_request *request);
// Cancels a request of the engine itself that is no longer needed, and sets *own to NULL.
void request_give_up(struct engine *engine, struct engine_request **own);
// Begins a result with what is known of the request. Inline, as every reply needs it.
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
// For a release without a reply. It may still happen, so this reports WIRE_UNKNOWN to the caller
// and keeps sending until the cluster confirms it. False: another request already does so.
bool request_release_in_background(struct engine *engine, struct engine_request *request);
static inline bool request_acquires(const struct engine_request *request) {
    return wire_operation(request->wire.op)->call == WIRE_ACQUIRING_CALL;
}
static inline bool request_needs_session(const struct engine_request *request) {
    return (wire_operation(request->wire.op)->must & WIRE_FIELD_SESSION) != 0;
}
static inline struct engine_request *request_in_queue(struct link *link) {
    return OBJECT_OF(link, engine_request, queue);
}
// Moves the request to this queue, before the requests that were started after it.
static inline void request_enqueue(struct list *queue, struct engine_request *request) {
    struct link *next = NULL;
    if (queue->last && request_in_queue(queue->last)->order > request->order) {
        next = queue->first;
        while (request_in_queue(next)->order < request->order) next = next->next;
    }
    list_insert(queue, &request->queue, next);
}
// Requests that follow each other get neighbouring buckets, which avoids cache misses.
static inline struct list *request_bucket(const struct engine *engine, uint64_t session,
                                          uint64_t sequence) {
    uint64_t row = session ? session : sequence / WIRE_SESSION_WINDOW;
    return hash_bucket(&engine->open_requests, row) + sequence % WIRE_SESSION_WINDOW;
}
// When the oldest of the young requests needs its timer. request_start_timer() then starts it.
static inline uint64_t request_young_ns(const struct engine *engine) {
    struct link *oldest = engine->young_requests.first;
    return oldest ? OBJECT_OF(oldest, engine_request, young)->young_ns : NEVER;
}
void request_start_timer(struct engine *engine);
static inline struct list *release_bucket(const struct engine *engine, const char *name,
                                          uint32_t length) {
    return hash_bucket(&engine->releases, text_hash(name, length));
}
void request_tick(struct engine *engine, struct timer *timer);
void request_report_finished(struct engine *engine);
void request_close_all(struct engine *engine);

// ---- admit.c
void admit_enqueue(struct engine *engine, struct engine_request *request); // a WAITING one
void admit_take_cluster(void *engine, const struct engine_result *status); // ends learn_request
void admit_requests(struct engine *engine); // opens all that can be sent

// ---- retry.c
// A request has become OPEN. It is sent now, unless refused ones are still held back.
void retry_first_attempt(struct engine *engine, struct engine_request *request);
void retry_now(struct engine *engine, struct engine_request *request);
// A node has refused the request. It is sent again after the pause, unless it is held back.
void retry_refused(struct engine *engine, struct engine_request *request, uint64_t pause_ns);
void retry_answered(struct engine *engine, struct engine_request *request); // by the leader
// Another node leads: sends it all requests that went elsewhere, without waiting for their time.
void retry_all_at(struct engine *engine, uint32_t leader);
void retry_after_reset(struct engine *engine, uint32_t endpoint, uint64_t leader);
void retry_requests(struct engine *engine); // passes on to send.c all whose turn has come

// ---- send.c: engine_send()
static inline void send_enqueue(struct engine *engine, struct engine_request *request) {
    list_append(&engine->to_send[request->endpoint], &request->queue);
}
void send_finish_datagram(struct engine *engine, struct engine_datagram *datagram,
                          struct wire_writer *writer, uint32_t target);

// ---- train.c
// For each datagram: its first request, its length, and whether more follow at once. Returns
// engine_datagram.joins.
bool train_add(struct engine *engine, struct engine_request *first, uint32_t length, bool more);
void train_test_answered(struct engine *engine, const struct engine_request *test);
void train_test_unanswered(struct engine *engine, const struct engine_request *test);

// ---- reply.c
struct engine_request *request_find_open(struct engine *engine, const struct wire_reply *reply);
void request_reply(struct engine *engine, uint32_t from, const struct wire_reply *reply);
// Does this status refuse the client itself, whatever it asks for?
static inline bool reply_refuses_client(uint16_t status, uint16_t detail) {
    return status == WIRE_UNAUTHENTICATED ||
           (status == WIRE_DENIED &&
            (detail == WIRE_DENIED_IDENTITY || detail == WIRE_DENIED_REVOKED ||
             detail == WIRE_DENIED_NO_VOTERS));
}

// ---- revoked.c
// For a denial of revoked credentials. False: the caller reports it.
bool revoked_postpone(struct engine *engine, struct engine_request *request);

// ---- transfer.c
static inline uint32_t transfer_slots(const struct engine_options *options) {
    return min_u32(max_u32(options->operations / 2, TRANSFER_SLOTS_MIN), TRANSFER_SLOTS_MAX);
}
void transfer_start_requests(struct engine *engine);
void transfer_tick(struct engine *engine);
void transfer_close_all(struct engine *engine);
// The parent process completes them. The next tick reports WIRE_UNKNOWN.
void transfer_abandon_changes(struct engine *engine);

// ---- round_trip.c
void round_trip_measure(struct engine *engine, const struct engine_request *answered);
uint64_t round_trip_patience_ns(const struct engine *engine); // then a request is sent again

// ---- route.c
// Sets the cluster's id and number of groups, and switches to the ports of our group. False: our
// group does not exist.
bool route_set_cluster(struct engine *engine, uint64_t cluster, uint32_t groups);
uint32_t route_find(const struct engine *engine, uint64_t address); // ROUTE_MAX: unknown
void route_heard(struct engine *engine, uint32_t endpoint);
uint32_t route_find_or_add(struct engine *engine, uint64_t address);
// Where to ask the node of a configured endpoint, after so many attempts.
uint32_t route_to_node(struct engine *engine, uint32_t configured, uint32_t attempts);
// False: it has no address, or it is silent and the cluster does not have it as a member.
bool route_is_worth_trying(const struct engine *engine, uint32_t endpoint);
uint32_t route_after(const struct engine *engine,
                     uint32_t endpoint); // the next one that is worth it
void route_silence(struct engine *engine, uint32_t endpoint, uint64_t since_ns);
// Returns the longest time that the request should wait before its next attempt.
uint64_t route_not_leader(struct engine *engine, uint32_t endpoint, uint64_t hint);
void route_leader_answered(struct engine *engine, uint32_t endpoint);
// Sends requests to the node that a hint names, unless it is `from`, the node that gave the hint
// (ROUTE_MAX: any node is accepted). False: the hint is of no use.
bool route_follow(struct engine *engine, uint32_t from, uint64_t hint);

// ---- members.c
void members_begin(struct engine *engine);
void members_note_status(struct engine *engine, const struct wire_status *status, uint32_t bytes);
void members_suspect(struct engine *engine);                // they may have changed
void members_ask(struct engine *engine, uint32_t endpoint); // when it is due
void members_tick(struct engine *engine);

// ---- retired.c
void retired_note_table(struct engine *engine, const struct wire_members *table);

// ---- paths.c
void paths_suspect(struct engine *engine,
                   uint32_t endpoint); // probes it, unless that was just done
// Asks a follower to pass requests on, if the leader that it names has been silent for long.
bool paths_relay(struct engine *engine, uint32_t follower, uint64_t hint);
// The time until a relay to this leader can begin. 0: it has just begun. Otherwise very long.
uint64_t paths_until_relay_ns(const struct engine *engine, uint64_t hint);
bool paths_send(struct engine *engine,
                struct engine_datagram *datagram);              // a probe or a second half
static inline bool engine_agrees(const struct engine *engine) { // see agree.h
    return engine->options.voter_count != 0;
}
static inline bool paths_have_work(const struct engine *engine) {
    return (engine->paths.cut_for | engine->paths.probes) != 0;
}
static inline bool paths_relay_at(const struct engine *engine, uint32_t target) {
    return engine->now_ns < engine->paths.relay_until_ns && target == engine->paths.relay;
}
static inline bool paths_are_narrow(const struct engine *engine, uint32_t target) {
    return engine->endpoints[target].path.narrow ||
           endpoint_is_narrow(engine->endpoints[target].address);
}
// Replaces a datagram for a narrow path by its first half, if it is too long.
void paths_cut(struct engine *engine, struct engine_datagram *datagram, uint32_t target);
// For a checked frame that begins with a half. Returns the whole frame, or NULL.
const void *paths_join(struct engine *engine, uint64_t from, const void *bytes, uint32_t *length);

// ---- session.c
// While there is no first session: requests it for exactly as long as it is needed.
void session_open_first(struct engine *engine, bool needed);
void session_open_more(struct engine *engine, uint32_t changes); // enough for so many, if possible
// Opens the request in a session. False: no window has room.
bool session_admit(struct engine *engine, struct engine_request *request, bool only_first);
void session_leave(struct engine *engine, struct engine_request *request); // it has a session
struct engine_session *session_with_id(const struct engine *engine, uint64_t id); // NULL: none
// Opens the request with a sequence number that moves the window past `sequence`. That is possible
// once no open request would fall out of the window, too.
bool session_can_pass(const struct engine_session *session, uint64_t sequence);
void session_pass(struct engine *engine, struct engine_session *session, uint64_t sequence,
                  struct engine_request *request);
// The cluster no longer knows the session of this request.
void session_lost(struct engine *engine, struct engine_request *refused);
// The cluster knows a sequence number that this engine has not used.
void session_is_shared(struct engine *engine);

// ---- seek.c
void seek_tick(struct engine *engine);
uint64_t seek_due_ns(const struct engine *engine); // when seek_tick() has something to do
// Has the cluster been silent for so long that the engine must ask for its id again?
bool seek_cluster_is_missing(struct engine *engine);
// This endpoint has answered with the id of another cluster.
void seek_foreign(struct engine *engine, uint32_t endpoint);

// ---- lease.c
void lease_tick(struct engine *engine, struct timer *timer);
void lease_close_all(struct engine *engine);
void lease_expire_all(struct engine *engine); // lost from now on; the next tick reports it
// Did the engine renew this lease, and lose it? Then nothing may be acquired under it.
bool lease_is_lost(const struct engine *engine, uint64_t lease);
// The cluster says that the lease has ended. True: the engine renewed it, and has ended all claims
// under it.
bool lease_ended(struct engine *engine, uint64_t lease, uint16_t reason);
// The cluster has taken a grant from this lease at this log index, so older grants are suspect.
void lease_note_taken(struct engine *engine, uint64_t lease, uint64_t index);
void lease_check_grants_later(struct engine *engine, uint64_t lease); // after its next renewal
bool lease_grant_is_suspect(const struct engine *engine, uint64_t lease, uint64_t token);
// WIRE_OK: the engine renews it, and it is alive. Otherwise WIRE_LEASE_EXPIRED, or WIRE_BAD_REQUEST.
uint16_t lease_status(const struct engine *engine, uint64_t lease);
bool lease_is_overdue(const struct engine *engine, uint64_t lease); // the next tick loses it
void lease_listen(struct engine *engine, uint64_t lease); // it has a new grant with wishes
void lease_leader_changed(struct engine *engine);

// ---- claim.c
void claim_finish(struct engine *engine, struct engine_claim *claim,
                  const struct engine_result *answer);
static inline void claim_set_caller(const struct engine *engine, struct engine_claim *claim,
                                    uint64_t wait_ms, engine_done_fn done, void *context) {
    claim->wait_ends_ns = wait_ms == WIRE_WAIT_FOREVER ? NEVER : engine->now_ns + wait_ms * MS_NS;
    claim->deadline_ns = time_add(claim->wait_ends_ns, engine->options.timeout_ns);
    claim->tries_once = wait_ms == 0;
    claim->done = done;
    claim->context = context;
}
uint64_t claim_wait_left_ms(const struct engine *engine, const struct engine_claim *claim);
void claim_request_late(struct engine *engine, struct engine_claim *claim); // not a campaign
void claim_granted(struct engine *engine, struct engine_claim *claim,
                   const struct engine_result *answer);
void claim_queued(struct engine *engine, struct engine_claim *claim,
                  const struct engine_result *answer);
// It was refused, or the wait is over.
void claim_refused(struct engine *engine, struct engine_claim *claim,
                   const struct engine_result *answer);
void claim_fail(struct engine *engine, struct engine_claim *claim, uint16_t status);
// A new claim for one name, or for several locks if name is NULL. Returns NULL if the caller has
// reached a limit.
struct engine_claim *claim_new(struct engine *engine, const struct engine_name *name,
                               uint32_t locks, uint64_t lease);
static inline void claim_wake_at(struct engine_claim *claim, uint64_t time_ns) {
    timer_wake_at(&claim->engine->claim_timers, &claim->timer, time_ns);
}
static inline bool claim_is_due(struct engine_claim *claim, uint64_t time_ns) {
    return timer_is_due(&claim->engine->claim_timers, &claim->timer, time_ns,
                        claim->engine->now_ns);
}
bool claim_wants(const struct engine_claim *claim, const struct engine_name *name);
struct engine_claim *claim_for(const struct engine *engine, const struct engine_name *name,
                               uint64_t lease);
void claim_tick(struct engine *engine, struct timer *timer);
bool claim_event(struct engine *engine, const struct wire_event *event); // false: no such claim
void claim_poll_held(struct engine *engine);
void claim_leader_changed(struct engine *engine);
void claim_fail_lease(struct engine *engine, uint64_t lease, uint16_t status);
void claim_lease_closing(struct engine *engine, uint64_t lease);
void claim_close_all(struct engine *engine);
void claim_abandon_all(struct engine *engine); // they belong to the parent process

// ---- acquire_all.c
struct wanted_lock { // one of several locks
    struct wire_wanted head;
    struct engine_name name;
};
// Reads the lock at *at and moves *at behind it. False: there are no more.
bool wanted_next(const void *list, uint32_t length, uint32_t *at, struct wanted_lock *lock);
void acquire_all_tick(struct engine *engine, struct engine_claim *claim);

// ---- orphan.c
// The claim is about to end with this result, but not at the cluster. Takes its list of locks.
void orphan_create(struct engine *engine, struct engine_claim *claim,
                   const struct engine_result *end);
// True: the request has to wait for an orphan, and is in its queue now.
bool orphan_blocks(struct engine *engine, struct engine_request *acquire);
void orphan_start_steps(struct engine *engine);
void orphan_drop_all(struct engine *engine);

// ---- grant.c
struct engine_grant *grant_find_text(const struct engine *engine, uint8_t space, const char *name,
                                     uint32_t length, uint64_t lease);
static inline struct engine_grant *grant_find(const struct engine *engine,
                                              const struct engine_name *name, uint64_t lease) {
    return grant_find_text(engine, name->space, name->text, name->length, lease);
}
void grant_add(struct engine *engine, const struct engine_claim *claim, uint64_t token);
bool grant_event(struct engine *engine, const struct wire_event *event); // false: no such grant
// Why the cluster took away a grant whose lease is alive, if it no longer knows the reason.
uint16_t grant_taken_reason(const struct engine_name *name, uint8_t mode);
void grant_suspect_lease(struct engine *engine, uint64_t lease); // all its grants
void grant_drop_lease(struct engine *engine, uint64_t lease);    // all its grants; no callbacks
// An earlier request that still releases a name which this one acquires under the same lease; or
// NULL.
struct engine_request *grant_find_release(const struct engine *engine,
                                          const struct engine_request *request);
void grant_tick(struct engine *engine);
void grant_suspect(struct engine *engine, struct engine_grant *grant);
void grant_drop(struct engine *engine, struct engine_grant *grant);
// Like grant_drop_lease() for a lease that may live on: its unused grants go back.
void grant_leave_lease(struct engine *engine, uint64_t lease);
bool grant_any_has_wishes(const struct engine *engine, uint64_t lease);
// The grant with this token, preferably one that is in use. NULL also if several of those have it.
struct engine_grant *grant_find_released(const struct engine *engine,
                                         const struct engine_release_options *options);
static inline bool grant_table_is_empty(const struct engine *engine) {
    return engine->free_grants.count == engine->options.locks;
}
static inline bool grant_is_kept(const struct engine_grant *grant) {
    return (grant->wishes.bits & WIRE_WISH_KEEP) != 0;
}
static inline struct engine_call grant_call(const struct engine_grant *grant, uint16_t op) {
    return (struct engine_call){.op = op,
                                .mode = grant->name.space,
                                .name = grant->name.text,
                                .name_length = grant->name.length,
                                .lease = grant->lease,
                                .token = grant->token};
}

// ---- keep.c
bool keep_admits(const struct engine_grant *grant, uint8_t mode); // one more user
void keep_use(struct engine *engine, struct engine_grant *grant, uint8_t mode,
              const struct engine_wishes *wishes);
void keep_end_use(struct engine *engine, struct engine_grant *grant);
void keep_give_back(struct engine *engine, struct engine_grant *grant); // as soon as it is unused
// Drops an unused grant now. Its release counts as an operation of the caller. False: there are too many.
bool keep_evict(struct engine *engine, struct engine_grant *grant);
bool keep_make_room(struct engine *engine, uint32_t locks); // for so many more claimed locks
// True: the cluster has had no room for a claim, and an unused lock is on its way back.
bool keep_relieve_cluster(struct engine *engine, const struct engine_result *answer);
void keep_forget(struct engine *engine, struct engine_grant *grant); // it is being dropped
void keep_tick(struct engine *engine, struct timer *timer);
void keep_start_returns(struct engine *engine);

// ---- wanted.c
void wanted_listen(struct engine *engine, struct engine_grant *grant);    // a new one with wishes
void wanted_note(struct engine *engine, struct engine_grant *grant);      // may call back
void wanted_locally(struct engine *engine, struct engine_grant *grant);   // the same; it stays kept
bool wanted_event(struct engine *engine, const struct wire_event *event); // false: no such grant
void wanted_compare(struct engine *engine, uint64_t lease, uint32_t sum); // from a renewal

// ---- local.c
void local_begin(struct engine *engine, struct engine_claim *claim);
void local_tick(struct engine *engine, struct engine_claim *claim);
void local_wake_first(struct engine *engine, const struct engine_name *name, uint64_t lease);
// The grant or the queue of this name has changed.
static inline void local_wake_next(struct engine *engine, const struct engine_name *name,
                                   uint64_t lease) {
    if (engine->kept.local_claims > 0) local_wake_first(engine, name, lease);
}

// ---- convert.c
uint16_t convert_down(struct engine *engine, struct engine_grant *grant, engine_done_fn done,
                      void *context);
// Converts a wanted grant down if its users only read, so that other readers need not wait for them.
void convert_for_readers(struct engine *engine, struct engine_grant *grant);
// A conversion up is about to end with this result, which it may change.
void convert_ended(struct engine *engine, const struct engine_claim *claim,
                   struct engine_result *result);

// ---- watch.c
struct watch_question { // what has happened to this name since this position?
    const struct engine_name *name;
    bool prefix;
    uint32_t endpoint;
    uint64_t revision;
    uint64_t number;
    uint64_t wait_ms;
    uint64_t patience_ns; // for the answer, after the wait. 0: the usual
    uint16_t frames;      // 0: the question is a WATCH
    struct wire_feed_question feed;
};
struct engine_request *watch_ask(struct engine *engine, const struct watch_question *question,
                                 engine_done_fn done, void *context);
// The event at *at in an answer; moves *at behind it. NULL: there are no more. *at starts at 0.
const struct wire_happened *watch_next_event(const struct engine_result *answer, uint32_t *at);
static inline bool watch_has_reached(const struct engine_watch *watch, uint64_t revision,
                                     uint64_t number) {
    return revision < watch->revision || (revision == watch->revision && number <= watch->number);
}
struct engine_request *watch_read_revision(struct engine *engine, engine_done_fn done,
                                           void *context);
uint64_t watch_opened_ago_ns(const struct engine_watch *watch,
                             uint64_t asked_ns); // as the replying node sees it
uint64_t watch_revision_at(const void *moments, uint32_t bytes, uint64_t ago_ns);
void watch_ask_next(struct engine_watch *watch); // its question has ended, or is cancelled now
// The events of an answer. `frame` is NULL for WATCH. The question is still open unless it is the last one.
void watch_take_events(struct engine_watch *watch, const struct engine_result *answer,
                       const struct wire_feed *frame);
void watch_tick(struct engine *engine, struct timer *timer);
void watch_end_all(struct engine *engine, uint16_t status);
void watch_ask_again(struct engine *engine); // the answers go to the parent process
// A watch does not know its first revision yet. Until then no new request of the caller may be
// sent, so that the watch reports what the request changes.
static inline bool watch_is_starting(const struct engine *engine) {
    return engine->starting_watches.first != NULL;
}

// ---- feed.c
#define FEED_FRAMES_FIRST 32u // the window of a new watch
#define FEED_WAIT_MS      10u // of a question while events keep coming
// Turns the question into a FEED, unless its node is too old.
void feed_prepare(const struct engine_watch *watch, struct watch_question *question);
void feed_take_frame(struct engine *engine, struct engine_request *request,
                     const struct wire_reply *reply);
// For all other ends of a question. True: the node should be asked again, with the other operation.
bool feed_note_failure(struct engine_watch *watch, const struct engine_result *answer);
void feed_set_busy(struct engine_watch *watch, bool busy);

// ---- mirror.c
static inline bool watch_mirrors(const struct engine_watch *watch) {
    return (watch->feed.flags & WIRE_FEED_MIRROR) != 0;
}
uint64_t mirror_wait_ms(const struct engine_watch *watch); // of its next question
void mirror_note_frame(struct engine_watch *watch, const struct wire_feed *frame, bool has_events);
void mirror_find_leader(struct engine *engine); // unless that was just done
// After the last frame of an answer. False: the mirror knows no better node than other watches.
bool mirror_choose_node(struct engine_watch *watch, const struct wire_feed *frame);

#endif
