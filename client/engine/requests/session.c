// Sessions: opened when a request needs one, closed with the handle, and given up when the cluster
// has forgotten them or when another process uses them, too.
//
// A session has a window of WIRE_SESSION_WINDOW sequence numbers. A change uses the first session
// if its window has room, and otherwise any other. If all windows are full, the engine opens more
// sessions. If the cluster refuses them, changes just wait longer.
//
// Changes that the cluster refuses for a while, as above a quota, can block all these windows. So
// the last session is for renewals alone. It is opened when one finds no room, because most handles
// never need it. If the cluster refuses that session too, the oldest blocked change is given up.
//
// Two processes can have copies of the same engine after fork(), or in a cloned virtual machine.
// They must not share a session, because both would use the same sequence numbers for different
// commands. They must not share a lease either, because both would believe that they alone hold its
// locks.
//
// After fork() the parent continues as before. The child starts again:
//
//   leases      are lost in the child, with everything held under them
//   changes     that were open have the status WIRE_UNKNOWN in the child; the parent completes them
//   reads       are sent again, and watches continue from their position
//
// A cloned machine does not know that it is a clone. The engine notices it when the cluster refuses
// a sequence number that only this engine can have used. Then it opens a new session, and all its
// leases are lost.
//
// Two clones that only renew their leases would send the same keepalives with the same sequence
// numbers, and both would get replies. So the engine skips a random number of sequence numbers
// before a keepalive. The clones draw different numbers, and after one or two keepalives the
// cluster refuses the clone that is behind. This needs a session that both clones have, so
// renewals use the first one unless it is blocked, or they are too many for it.
#include "private.h"

static_assert(WIRE_SESSION_WINDOW <= 32, "engine_session.open has a bit for each number");

#define BLOCKED_NS   (50 * MS_NS) // a request that is so old blocks its window
#define SKIP_LENGTHS 20u          // each is twice the one before. 64 bits last for centuries

static struct engine_session *renewal_session(const struct engine_requests *requests) {
    return &requests->sessions[session_count(&requests->options) - 1];
}

bool session_is_further(const struct engine_requests *requests,
                        const struct engine_session *session) {
    return session != requests->sessions && session != renewal_session(requests);
}

// ---------------------------------------------------------------- opening

// The request for the session failed, so the requests that wait for it fail for the same reason.
static void fail_waiting(struct engine_requests *requests, const struct engine_result *reason) {
    for (uint32_t i = 0; i < requests->request_count; i++) {
        struct engine_request *request = &requests->slots[i];
        if (request->state != REQUEST_WAITING || !request_needs_session(request)) continue;
        if (request->wire.op == WIRE_OP_RELEASE &&
            (request->deadline_ns == NEVER || request->persists)) {
            // Nobody would release the lock again.
            request_sleep(requests, request,
                          requests->now_ns + requests_jitter(requests, SESSION_PAUSE_NS));
            continue;
        }
        struct engine_result result;
        request_describe(request, &result);
        result.status = reason->status;
        result.detail = reason->detail;
        request_finish(requests, request, &result);
    }
}

static void do_without(struct engine_requests *requests, struct engine_session *session) {
    uint64_t open_ns = requests->now_ns + requests_jitter(requests, SESSION_PAUSE_NS);
    if (session_is_further(requests, session)) {
        list_append(&requests->more_sessions.unused, &session->link);
        requests->more_sessions.open_ns = open_ns;
    } else {
        requests->more_sessions.renewals_ns = open_ns;
    }
    if (requests->trouble == TROUBLE_FULL) requests->trouble = TROUBLE_NONE; // no operation fails
    requests_count(requests, ENGINE_COUNT_SESSIONS_REFUSED);
}

static void empty_session(struct engine_requests *requests, struct engine_session *session);

static void on_session_opened(void *context, const struct engine_result *result) {
    struct engine_session *session = context;
    struct engine_requests *requests = session->requests;
    bool first = session == requests->sessions;
    session->opening = NULL;
    if (result->status == ENGINE_CLOSED) return;
    if (result->status != WIRE_OK) {
        if (first) fail_waiting(requests, result);
        if (!first) do_without(requests, session);
        return;
    }
    session->used_ns = requests->now_ns;
    if (session_is_further(requests, session))
        list_append(&requests->more_sessions.usable, &session->link);
    if (session->id == result->new_session) return; // it was idle, and the cluster still has it
    empty_session(requests, session);               // session_skip() also uses idle sessions
    session->id = result->new_session;
    session->sequence = 0;
    requests_count(requests, ENGINE_COUNT_SESSIONS_OPENED);
    if (requests->options.notice)
        requests->options.notice(requests->options.context, ENGINE_NOTICE_SESSION_OPENED,
                                 session->id);
}

static uint64_t next_nonce(struct engine_requests *requests) {
    const struct engine_options *options = &requests->options;
    uint64_t nonce = options->draw_random ? options->draw_random(options->context) : options->nonce;
    nonce += ++requests->nonces * 0x9e3779b97f4a7c15ull;
    return nonce ? nonce : 1;
}

static void request_session(struct engine_requests *requests, struct engine_session *session,
                            uint64_t timeout_ns) {
    if (session->nonce == 0) session->nonce = next_nonce(requests);
    struct engine_call call = {
        .op = WIRE_OP_SESSION_OPEN, .nonce = session->nonce, .timeout_ns = timeout_ns};
    session->requests = requests;
    session->opening = request_create(requests, &call, false, on_session_opened, session);
}

void session_open_first(struct engine_requests *requests, bool needed) {
    struct engine_session *first = requests->sessions;
    if (needed && !first->opening) request_session(requests, first, NEVER);
    if (!needed && first->opening) request_give_up(requests, &first->opening);
}

static void request_further(struct engine_requests *requests, struct engine_session *session) {
    if (session_is_further(requests, session))
        list_append(&requests->more_sessions.opening, &session->link);
    request_session(requests, session, requests->options.timeout_ns);
}

void session_open_more(struct engine_requests *requests, uint32_t changes) {
    struct engine_more_sessions *more = &requests->more_sessions;
    while (more->unused.last && more->opening.count * requests->options.window < changes &&
           requests_is_due(requests, more->open_ns))
        request_further(requests, OBJECT_OF(more->unused.last, engine_session, link));
}

// With the same nonce, the cluster returns the same session if it has it, and otherwise a new one.
void session_verify(struct engine_requests *requests, struct engine_session *session) {
    if (session == requests->sessions)
        session_open_first(requests, true);
    else if (!session->opening)
        request_further(requests, session);
}

// ---------------------------------------------------------------- windows

// How far the last sequence number is ahead of the oldest open one. There must be an open one.
static uint32_t oldest_age(uint32_t open) {
    return 31 - (uint32_t)__builtin_clz(open);
}

// Takes the oldest request out of `open`, which is a copy of the session's bits.
static struct engine_request *take_oldest(const struct engine_requests *requests,
                                          const struct engine_session *session, uint32_t *open) {
    uint64_t sequence = session->sequence - oldest_age(*open);
    *open ^= 1u << oldest_age(*open);
    struct engine_request *found = NULL;
    CLIST_EACH(engine_request, request, request_bucket(requests, session->id, sequence),
               by_sequence) {
        if (request->session == session && request->wire.sequence == sequence) found = request;
    }
    assert(found);
    return found;
}

static bool window_has_room(const struct engine_requests *requests,
                            const struct engine_session *session) {
    return session->open >> (requests->options.window - 1) == 0;
}

// The cluster may have forgotten a session that was idle for long, and changes in it would end as
// WIRE_UNKNOWN. So such a session is first opened again. With the same nonce, the cluster returns
// the same session if it still has it.
OUT_OF_LINE static struct engine_session *find_further_session(struct engine_requests *requests) {
    EACH(engine_session, session, &requests->more_sessions.usable, link) {
        if (!window_has_room(requests, session))
            list_remove(&session->link);
        else if (session->open || requests->now_ns - session->used_ns < SESSION_SURE_NS)
            return session;
        else
            list_append(&requests->more_sessions.unused, &session->link);
    }
    return NULL;
}

// A reply usually makes room for the change that its callback starts. So a full session stays in
// the list until it is in the way.
static struct engine_session *choose_further_session(struct engine_requests *requests) {
    struct engine_session *first =
        OBJECT_OF(requests->more_sessions.usable.first, engine_session, link);
    return first && first->open && window_has_room(requests, first)
               ? first
               : find_further_session(requests);
}

// Before a keepalive, so that clones notice each other.
OUT_OF_LINE static void skip_sequences(struct engine_requests *requests,
                                       struct engine_session *session) {
    if (session != requests->sessions || !requests->options.draw_random) return;
    uint64_t random = requests->options.draw_random(requests->options.context);
    session->sequence += ((uint64_t)WIRE_SESSION_WINDOW << random % SKIP_LENGTHS) +
                         (random >> 32) % WIRE_SESSION_WINDOW;
}

static inline void enter_session(struct engine_requests *requests, struct engine_session *session,
                                 struct engine_request *request) {
    assert(session->open >> (WIRE_SESSION_WINDOW - 1) == 0); // no request leaves the window
    request->session = session;
    request_open(requests, request, session->id, ++session->sequence);
    session->open = session->open << 1 | 1;
    session->used_ns = requests->now_ns;
    requests->open_changes++;
}

static bool blocks_window(struct engine_requests *requests, const struct engine_request *oldest) {
    if (congestion_is_holding(requests, oldest)) return oldest->young_ns == NEVER;
    uint64_t since_ns = oldest->attempts > 0 ? oldest->first_sent_ns : requests->now_ns;
    return oldest->was_busy || requests_is_due(requests, since_ns + BLOCKED_NS);
}

// A lock matters more than a change that the cluster does not take at present.
static void displace(struct engine_requests *requests, struct engine_request *blocking) {
    if (!blocking->was_busy || wire_op_is_vital(blocking->wire.op) ||
        blocking->deadline_ns <= requests->now_ns)
        return;
    requests_count(requests, ENGINE_COUNT_CHANGES_DISPLACED);
    request_set_deadline(requests, blocking, requests->now_ns);
}

// While the first window is full. A few of the engine's own renewals wait for it while it moves.
OUT_OF_LINE static struct engine_session *choose_for_renewal(struct engine_requests *requests,
                                                             const struct engine_request *renewal) {
    uint32_t open = requests->sessions->open;
    struct engine_request *oldest = take_oldest(requests, requests->sessions, &open);
    bool may_wait = !renewal->owned && !renewal->spare && session_surplus_renewals(requests) == 0;
    if (may_wait && !blocks_window(requests, oldest)) return NULL;
    struct engine_session *session = choose_further_session(requests) ?: renewal_session(requests);
    if (session->id != 0) return window_has_room(requests, session) ? session : NULL;
    if (session->opening) return NULL;
    if (requests_is_due(requests, requests->more_sessions.renewals_ns))
        request_further(requests, session);
    else
        displace(requests, oldest);
    return NULL;
}

bool session_admit(struct engine_requests *requests, struct engine_request *request) {
    struct engine_session *session = requests->sessions;
    if (!window_has_room(requests, session))
        session = request_renews(request) ? choose_for_renewal(requests, request)
                                          : choose_further_session(requests);
    if (!session) return false;
    // Open requests must stay in the window.
    if (!session->open && request_renews(request)) skip_sequences(requests, session);
    enter_session(requests, session, request);
    return true;
}

struct engine_session *session_with_id(const struct engine_requests *requests, uint64_t id) {
    for (uint32_t i = 0; i < session_count(&requests->options); i++) {
        if (requests->sessions[i].id == id) return &requests->sessions[i];
    }
    return NULL;
}

static uint64_t sequence_past(const struct engine_session *session, uint64_t sequence) {
    uint64_t least = sequence + WIRE_SESSION_WINDOW;
    return session->sequence < least ? least : session->sequence + 1;
}

bool session_can_skip(const struct engine_session *session, uint64_t sequence) {
    if (!session->open) return true;
    uint64_t oldest = session->sequence - oldest_age(session->open);
    return sequence_past(session, sequence) - oldest < WIRE_SESSION_WINDOW;
}

void session_hurry_skip(struct engine_requests *requests, struct engine_session *session) {
    uint32_t open = session->open;
    struct engine_request *oldest = take_oldest(requests, session, &open);
    if (oldest->meets_caches) displace(requests, oldest);
}

void session_skip(struct engine_requests *requests, struct engine_session *session,
                  uint64_t sequence, struct engine_request *request) {
    assert(sequence <= session->sequence && session_can_skip(session, sequence));
    uint64_t skipped = sequence_past(session, sequence) - 1 - session->sequence;
    session->sequence += skipped;
    if (session->open) session->open <<= skipped;
    enter_session(requests, session, request);
}

void session_leave(struct engine_requests *requests, struct engine_request *request) {
    struct engine_session *session = request->session;
    request->session = NULL;
    session->open ^= 1u << (session->sequence - request->wire.sequence);
    requests->open_changes--;
    if (!session->link.list && session_is_further(requests, session) &&
        window_has_room(requests, session))
        list_append(&requests->more_sessions.usable, &session->link);
}

// ---------------------------------------------------------------- giving up

// Its requests that were sent stay open with their numbers. The others wait for another session.
static void empty_session(struct engine_requests *requests, struct engine_session *session) {
    abandoned_forget(requests, session);
    for (uint32_t open = session->open; open != 0;) {
        struct engine_request *request = take_oldest(requests, session, &open);
        session_leave(requests, request);
        if (request->attempts == 0) request_start_again(requests, request, 0);
    }
    assert(session->open == 0);
}

static void forget_session(struct engine_requests *requests, struct engine_session *session) {
    empty_session(requests, session);
    if (session->opening) request_cancel(requests, session->opening);
    session->opening = NULL;
    session->id = 0;
    session->nonce = 0;
    if (session_is_further(requests, session))
        list_append(&requests->more_sessions.unused, &session->link);
}

static void send_in_next_session(struct engine_requests *requests, struct engine_request *request) {
    // If sessions are lost again and again, something is wrong: don't flood the cluster.
    request_start_again(
        requests, request,
        requests_backoff(requests, REDIRECT_NS, REDIRECT_NS_MAX, request->redirects++));
}

// Requests that were certainly not executed are sent in the next session. So are releases, because
// a second release does no harm. All other requests that were sent have the status WIRE_UNKNOWN.
void session_lost(struct engine_requests *requests, struct engine_request *refused) {
    uint64_t session = refused->wire.session;
    bool sure =
        refused->attempts == 1 && requests->now_ns - refused->first_sent_ns < SESSION_SURE_NS;
    if (refused->session) {
        forget_session(requests, refused->session);
        requests_count(requests, ENGINE_COUNT_SESSIONS_LOST);
    }
    if (sure) send_in_next_session(requests, refused);
    for (uint32_t i = 0; i < requests->request_count; i++) {
        struct engine_request *request = &requests->slots[i];
        if (request->state != REQUEST_OPEN || request->wire.session != session) continue;
        if (request->wire.op == WIRE_OP_RELEASE &&
            (request->deadline_ns == NEVER || request_release_in_background(requests, request))) {
            // Unless the callback has closed the engine.
            if (request->state == REQUEST_OPEN) send_in_next_session(requests, request);
        } else {
            request_fail(requests, request, WIRE_UNKNOWN);
        }
    }
    if (requests->options.notice) {
        requests->options.notice(requests->options.context, ENGINE_NOTICE_SESSION_LOST, session);
    }
}

// ---------------------------------------------------------------- copies of this process

static void forget_all_sessions(struct engine_requests *requests) {
    for (uint32_t i = 0; i < session_count(&requests->options); i++)
        forget_session(requests, &requests->sessions[i]);
}

void session_is_shared(struct engine_requests *requests) {
    forget_all_sessions(requests);
    requests_count(requests, ENGINE_COUNT_SESSIONS_SHARED);
    requests->hooks->process_copied(requests);
}

// The parent completes this request. The next tick reports WIRE_UNKNOWN to the child.
static void leave_request_to_parent(struct engine_requests *requests,
                                    struct engine_request *request) {
    struct engine_result result = {
        .op = request->wire.op, .status = WIRE_UNKNOWN, .lease = request->wire.lease};
    request_set_result(requests, request, &result);
}

void session_begin_in_child(struct engine_requests *requests, uint64_t seed) {
    requests->random = seed;
    // Such nodes take two equal reads for one, and would give the second an old answer.
    if (requests_agree(requests)) requests->read_sequence = requests_random(requests) >> 1;
    for (uint32_t i = 0; i < requests->endpoint_count; i++) subscription_renew(requests, i);
    forget_all_sessions(requests);
    requests->hooks->process_copied(requests);
}

void session_leave_changes_to_parent(struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->request_count; i++) {
        struct engine_request *request = &requests->slots[i];
        if (!request_is_active(request)) continue;
        if (wire_op_is_logged(request->wire.op)) {
            leave_request_to_parent(requests, request);
        } else if (request->state == REQUEST_OPEN) {
            retry_now(requests, request);
        }
    }
    requests_wake_at(requests, requests->now_ns);
}

// ---------------------------------------------------------------- closing

// The cluster does not execute requests that arrive after their session was closed. So while a
// change has no reply, the session must stay open until it ends by itself. Keepalives don't matter:
// a caller that closes the handle no longer needs its leases. The requests of orphans should not
// be executed later, when the next handle may have acquired their names.
static bool any_change_is_open(const struct engine_requests *requests,
                               const struct engine_session *session) {
    for (uint32_t open = session->open; open != 0;) {
        const struct engine_request *request = take_oldest(requests, session, &open);
        if (request->is_cleanup) continue;
        if (request->attempts > 0 && !request_renews(request)) return true;
    }
    return false;
}

bool session_close_next(struct engine_requests *requests, struct engine_datagram *datagram) {
    struct wire_writer writer;
    bool any = false;
    send_begin_frame(requests, &writer,
                     paths_relay_at(requests, requests->leader) ? WIRE_FRAME_RELAY : 0);
    for (uint32_t i = 0; i < session_count(&requests->options); i++) {
        struct engine_session *session = &requests->sessions[i];
        if (session->id == 0 || any_change_is_open(requests, session)) continue;
        struct wire_request *request = send_add_request(&writer, WIRE_OP_SESSION_CLOSE, 0);
        if (!request) break;
        request->session = session->id;
        request->sequence = session->sequence + 1;
        forget_session(requests, session);
        any = true;
    }
    if (any) send_finish_datagram(requests, datagram, &writer, requests->leader);
    return any;
}
