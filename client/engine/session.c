// Sessions: opened when a request needs one, closed with the handle, and given up when the cluster
// has forgotten them or when another process uses them, too.
//
// A session has a window of WIRE_SESSION_WINDOW sequence numbers. A change uses the first session
// if its window has room, and otherwise any other. If all windows are full, the engine opens more
// sessions. If the cluster refuses them, changes just wait longer.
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
// cluster refuses the clone that is behind. This needs a session that both clones have, so the
// engine renews its leases only in the first one.
#include "engine_internal.h"

#define REFUSED_PAUSE_NS SECOND_NS // after a session could not be opened
#define SKIP_LENGTHS     20u       // each is twice the one before. 64 bits last for centuries

// ---------------------------------------------------------------- opening

// The request for the session failed, so the requests that wait for it fail for the same reason.
static void fail_waiting(struct engine *engine, const struct engine_result *reason) {
    for (uint32_t i = 0; i < engine->request_count; i++) {
        struct engine_request *request = &engine->requests[i];
        if (request->state != REQUEST_WAITING || !request_needs_session(request)) continue;
        if (request->wire.op == WIRE_OP_RELEASE && request->deadline_ns == NEVER) {
            // Nobody waits for it, so nobody would release the lock again.
            request_sleep(engine, request,
                          engine->now_ns + engine_jitter(engine, REFUSED_PAUSE_NS));
            continue;
        }
        struct engine_result result;
        request_describe(request, &result);
        result.status = reason->status;
        result.detail = reason->detail;
        request_finish(engine, request, &result);
    }
}

static void do_without(struct engine *engine, struct engine_session *session) {
    list_append(&engine->more_sessions.unused, &session->link);
    engine->more_sessions.open_ns = engine->now_ns + engine_jitter(engine, REFUSED_PAUSE_NS);
    if (engine->trouble == TROUBLE_FULL) engine->trouble = TROUBLE_NONE; // no operation fails
    engine_count(engine, ENGINE_COUNT_SESSIONS_REFUSED);
}

static void on_session_opened(void *context, const struct engine_result *result) {
    struct engine_session *session = context;
    struct engine *engine = session->engine;
    bool first = session == engine->sessions;
    session->opening = NULL;
    if (result->status == ENGINE_CLOSED) return;
    if (result->status != WIRE_OK) {
        if (first) fail_waiting(engine, result);
        if (!first) do_without(engine, session);
        return;
    }
    session->used_ns = engine->now_ns;
    if (!first) list_append(&engine->more_sessions.usable, &session->link);
    if (session->id == result->new_session) return; // it was idle, and the cluster still has it
    session->id = result->new_session;
    session->sequence = 0;
    engine_count(engine, ENGINE_COUNT_SESSIONS_OPENED);
    if (engine->options.notice)
        engine->options.notice(engine->options.context, ENGINE_NOTICE_SESSION_OPENED, session->id);
}

static uint64_t next_nonce(struct engine *engine) {
    const struct engine_options *options = &engine->options;
    uint64_t nonce = options->draw_random ? options->draw_random(options->context) : options->nonce;
    nonce += ++engine->nonces * 0x9e3779b97f4a7c15ull;
    return nonce ? nonce : 1;
}

static void request_session(struct engine *engine, struct engine_session *session,
                            uint64_t timeout_ns) {
    if (session->nonce == 0) session->nonce = next_nonce(engine);
    struct engine_call call = {
        .op = WIRE_OP_SESSION_OPEN, .nonce = session->nonce, .timeout_ns = timeout_ns};
    session->engine = engine;
    session->opening = request_create(engine, &call, false, on_session_opened, session);
}

void session_open_first(struct engine *engine, bool needed) {
    struct engine_session *first = engine->sessions;
    if (needed && !first->opening) request_session(engine, first, NEVER);
    if (!needed && first->opening) request_give_up(engine, &first->opening);
}

void session_open_more(struct engine *engine, uint32_t changes) {
    struct engine_more_sessions *more = &engine->more_sessions;
    while (more->unused.last && more->opening.count * engine->options.window < changes &&
           engine_is_due(engine, more->open_ns)) {
        struct engine_session *session = OBJECT_OF(more->unused.last, engine_session, link);
        list_append(&more->opening, &session->link);
        request_session(engine, session, engine->options.timeout_ns);
    }
}

// ---------------------------------------------------------------- windows

static bool window_has_room(const struct engine *engine, const struct engine_session *session) {
    const struct engine_request *oldest =
        OBJECT_OF(session->requests.first, engine_request, in_session);
    return !oldest || session->sequence + 1 - oldest->wire.sequence < engine->options.window;
}

// The cluster may have forgotten a session that was idle for long, and changes in it would end as
// WIRE_UNKNOWN. So such a session is first opened again. With the same nonce, the cluster returns
// the same session if it still has it.
static struct engine_session *find_further_session(struct engine *engine) {
    EACH(engine_session, session, &engine->more_sessions.usable, link) {
        if (session->requests.first || engine->now_ns - session->used_ns < SESSION_SURE_NS)
            return session;
        list_append(&engine->more_sessions.unused, &session->link);
    }
    return NULL;
}

// Before a keepalive, so that clones notice each other.
static void skip_sequences(struct engine *engine, struct engine_session *session) {
    if (session != engine->sessions || !engine->options.draw_random) return;
    if (session->requests.first) return; // it must stay in the window
    uint64_t random = engine->options.draw_random(engine->options.context);
    session->sequence += ((uint64_t)WIRE_SESSION_WINDOW << random % SKIP_LENGTHS) +
                         (random >> 32) % WIRE_SESSION_WINDOW;
}

static inline void enter_session(struct engine *engine, struct engine_session *session,
                                 struct engine_request *request) {
    request->session = session;
    request_open(engine, request, session->id, ++session->sequence);
    list_append(&session->requests, &request->in_session);
    session->used_ns = engine->now_ns;
    engine->open_changes++;
    if (!window_has_room(engine, session)) list_remove(&session->link);
}

bool session_admit(struct engine *engine, struct engine_request *request, bool only_first) {
    struct engine_session *session = engine->sessions;
    if (!window_has_room(engine, session))
        session = only_first ? NULL : find_further_session(engine);
    if (!session) return false;
    if (wire_operation(request->wire.op)->urgency == WIRE_RENEWAL) skip_sequences(engine, session);
    enter_session(engine, session, request);
    return true;
}

struct engine_session *session_with_id(const struct engine *engine, uint64_t id) {
    for (uint32_t i = 0; i <= engine->options.more_sessions; i++) {
        if (engine->sessions[i].id == id) return &engine->sessions[i];
    }
    return NULL;
}

static uint64_t sequence_past(const struct engine_session *session, uint64_t sequence) {
    uint64_t least = sequence + WIRE_SESSION_WINDOW;
    return session->sequence < least ? least : session->sequence + 1;
}

bool session_can_pass(const struct engine_session *session, uint64_t sequence) {
    const struct engine_request *oldest =
        OBJECT_OF(session->requests.first, engine_request, in_session);
    return !oldest ||
           sequence_past(session, sequence) - oldest->wire.sequence < WIRE_SESSION_WINDOW;
}

void session_pass(struct engine *engine, struct engine_session *session, uint64_t sequence,
                  struct engine_request *request) {
    session->sequence = sequence_past(session, sequence) - 1;
    enter_session(engine, session, request);
}

void session_leave(struct engine *engine, struct engine_request *request) {
    struct engine_session *session = request->session;
    request->session = NULL;
    list_remove(&request->in_session);
    engine->open_changes--;
    if (session != engine->sessions && !session->link.list && window_has_room(engine, session))
        list_append(&engine->more_sessions.usable, &session->link);
}

// ---------------------------------------------------------------- giving up

// Its requests that were sent stay open with their numbers. The others wait for another session.
static void abandon_session(struct engine *engine, struct engine_session *session) {
    EACH(engine_request, request, &session->requests, in_session) {
        session_leave(engine, request);
        if (request->attempts == 0) request_start_again(engine, request, 0);
    }
    if (session->opening) request_cancel(engine, session->opening);
    session->opening = NULL;
    session->id = 0;
    session->nonce = 0;
    if (session != engine->sessions) list_append(&engine->more_sessions.unused, &session->link);
}

static void send_in_next_session(struct engine *engine, struct engine_request *request) {
    // If sessions are lost again and again, something is wrong: don't flood the cluster.
    request_start_again(engine, request,
                        engine_backoff(engine, REDIRECT_NS, REDIRECT_NS_MAX, request->redirects++));
}

// Requests that were certainly not executed are sent in the next session. So are releases, because
// a second release does no harm. All other requests that were sent have the status WIRE_UNKNOWN.
void session_lost(struct engine *engine, struct engine_request *refused) {
    uint64_t session = refused->wire.session;
    bool sure = refused->attempts == 1 && engine->now_ns - refused->first_sent_ns < SESSION_SURE_NS;
    if (refused->session) {
        abandon_session(engine, refused->session);
        engine_count(engine, ENGINE_COUNT_SESSIONS_LOST);
    }
    if (sure) send_in_next_session(engine, refused);
    for (uint32_t i = 0; i < engine->request_count; i++) {
        struct engine_request *request = &engine->requests[i];
        if (request->state != REQUEST_OPEN || request->wire.session != session) continue;
        if (request->wire.op == WIRE_OP_RELEASE &&
            (request->deadline_ns == NEVER || request_release_in_background(engine, request))) {
            // Unless the callback has closed the engine.
            if (request->state == REQUEST_OPEN) send_in_next_session(engine, request);
        } else {
            request_fail(engine, request, WIRE_UNKNOWN);
        }
    }
    if (engine->options.notice) {
        engine->options.notice(engine->options.context, ENGINE_NOTICE_SESSION_LOST, session);
    }
}

// ---------------------------------------------------------------- copies of this process

static void abandon_all_sessions(struct engine *engine) {
    orphan_drop_all(engine); // the other copy may know of their grants
    for (uint32_t i = 0; i <= engine->options.more_sessions; i++)
        abandon_session(engine, &engine->sessions[i]);
}

void session_is_shared(struct engine *engine) {
    abandon_all_sessions(engine);
    engine_count(engine, ENGINE_COUNT_SESSIONS_SHARED);
    lease_expire_all(engine);
}

// The parent completes this request. The next tick reports WIRE_UNKNOWN to the child.
static void abandon_request(struct engine *engine, struct engine_request *request) {
    struct engine_result result = {
        .op = request->wire.op, .status = WIRE_UNKNOWN, .lease = request->wire.lease};
    request_set_result(engine, request, &result);
}

void engine_forked(struct engine *engine, uint64_t now_ns, uint64_t seed) {
    engine_advance(engine, now_ns);
    engine->random = seed;
    // Such nodes take two equal reads for one, and would give the second an old answer.
    if (engine_agrees(engine)) engine->read_sequence = engine_random(engine) >> 1;
    abandon_all_sessions(engine);
    lease_expire_all(engine);
    claim_abandon_all(engine);
    transfer_abandon_changes(engine);
    watch_ask_again(engine);
    for (uint32_t i = 0; i < engine->request_count; i++) {
        struct engine_request *request = &engine->requests[i];
        if (!request_is_active(request)) continue;
        if (wire_op_is_logged(request->wire.op)) {
            abandon_request(engine, request);
        } else if (request->state == REQUEST_OPEN) {
            retry_now(engine, request);
        }
    }
    engine_wake_at(engine, engine->now_ns);
}

// ---------------------------------------------------------------- closing

// The cluster does not execute requests that arrive after their session was closed. So while a
// change has no reply, the session must stay open until it ends by itself. Keepalives don't matter:
// a caller that closes the handle no longer needs its leases. The requests of orphans should not
// be executed later, when the next handle may have acquired their names.
static bool any_change_is_open(const struct engine_session *session) {
    EACH(engine_request, request, &session->requests, in_session) {
        if (request->settles) continue;
        if (request->attempts > 0 && wire_operation(request->wire.op)->urgency != WIRE_RENEWAL)
            return true;
    }
    return false;
}

bool engine_close_session(struct engine *engine, struct engine_datagram *datagram) {
    struct wire_writer writer;
    bool any = false;
    wire_begin(&writer, engine->frame, sizeof engine->frame, engine->cluster, engine->group, 0);
    for (uint32_t i = 0; i <= engine->options.more_sessions; i++) {
        struct engine_session *session = &engine->sessions[i];
        if (session->id == 0 || any_change_is_open(session)) continue;
        struct wire_request *request =
            wire_add(&writer, WIRE_REQUEST, 0, (uint32_t)sizeof *request);
        if (!request) break;
        request->op = WIRE_OP_SESSION_CLOSE;
        request->session = session->id;
        request->sequence = ++session->sequence;
        abandon_session(engine, session);
        any = true;
    }
    if (paths_relay_at(engine, engine->leader))
        ((struct wire_frame *)engine->frame)->flags = WIRE_FRAME_RELAY;
    if (any) send_finish_datagram(engine, datagram, &writer, engine->leader);
    return any;
}
