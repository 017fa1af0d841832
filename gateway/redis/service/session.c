// Runs the requests of a session in their order, as far as they need no keys. See service.h.
#include "service.h"

#define TIME_SLICE_NS MS_NS // then the other sessions go first
#define REFUSED_TEXT                                                                               \
    "NOAUTH the cluster does not accept these credentials any more. Log in with new ones"

struct redis_session *session_create(const struct instance *instance,
                                     struct connection *connection) {
    struct redis *redis = instance->redis;
    struct redis_session *session = g_new(struct redis_session, 1);
    *session = (struct redis_session){
        {&redis->batcher, .in_queue = {session}},   redis,        ++redis->last_id,
        {redis->options->prefix, instance->number}, .version = 2, .in_all = {session}};
    flow_open(&session->flow, &redis_flow_hooks, &session->pipeline, connection);
    session->opened_ns = session->active_ns = node_clock_ns();
    g_queue_push_tail_link(&redis->sessions, &session->in_all);
    metrics[GAUGE_REDIS_CONNECTIONS] = redis->sessions.length;
    login_reset(session);
    return session;
}

static void free_session(struct redis_session *session) {
    g_queue_unlink(&session->redis->sessions, &session->in_all);
    metrics[GAUGE_REDIS_CONNECTIONS] = session->redis->sessions.length;
    login_end(session);
    for (enum session_label label = 0; label < LABELS; label++) g_free(session->labels[label]);
    for (enum address which = 0; which < ADDRESSES; which++)
        g_clear_pointer(&session->addresses[which], g_ref_string_release);
    g_free(session);
}

// ---------------------------------------------------------------- waiting

void session_poke(struct redis_session *session) {
    if (!session->pipeline.is_busy && session->pipeline.queue == NULL && session->blocking == NULL)
        session_resume(session);
}

void session_end(struct redis_session *session) {
    session->pipeline.is_over = session->flow.has_read_all = true;
    if (!session->pipeline.is_busy) session_resume(session);
}

// ---------------------------------------------------------------- replies

void session_send(struct redis_session *session, struct reply *reply, uint64_t revision) {
    struct connection *connection = session->flow.connection;
    if (connection == NULL || connection->is_ending || reply_length(reply) == 0) {
        reply_clear(reply);
        return;
    }
    reply_move(reply, &connection->output, revision);
    flow_account(&session->flow);
    connection_touch(connection);
}

enum store_failure session_check_reply(struct redis_session *session, const struct reply *reply,
                                       size_t from) {
    if (reply_is_too_long(reply)) return STORE_REPLY_TOO_LONG;
    return session->flow.connection == NULL ||
                   budget_has_room(session->flow.connection, OUTPUT, reply_length(reply) - from)
               ? STORE_GOOD
               : STORE_BUFFERS_FULL;
}

static struct request *pop_request(struct redis_session *session) {
    struct request *request = session_head(session);
    flow_remove(&session->flow, &request->queued);
    metrics[COUNT_REDIS_COMMANDS]++;
    return request;
}

// Also if it is rejected.
static bool is_named(const struct request *request, const char *name) {
    const struct command *named =
        request->arguments != NULL ? command_named(request->arguments->items[0]) : NULL;
    return named != NULL && strcmp(named->name, name) == 0;
}

// As in Redis, CLIENT CACHING outlasts the subcommands of CLIENT, but not unknown ones.
static bool keeps_client_caching(const struct request *request) {
    const struct arguments *arguments = request->arguments;
    return is_named(request, "client") && arguments->count > 1 &&
           command_find(arguments->items, arguments->count) != NULL;
}

void session_finish_head(struct redis_session *session) {
    struct request *request = pop_request(session);
    slices_end(session);
    blocking_release(session);
    if (request->command != NULL && request->command->run == transaction_run &&
        session->transaction.is_open)
        transaction_clear(&session->transaction);
    if (session->tracking.mode.has_exception && !session->transaction.is_open &&
        !keeps_client_caching(request))
        session->tracking.mode.has_exception = false;
    if (request->is_last) session_end(session);
    request_free(request);
}

void session_refuse(struct reply *reply, enum wire_status_code status) {
    bool is_denied = status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
    bool is_too_much = status == WIRE_FULL || status == WIRE_TOO_LARGE;
    metrics[is_denied     ? COUNT_REDIS_DENIED
            : is_too_much ? COUNT_REDIS_OVERSIZED
                          : COUNT_REDIS_UNAVAILABLE]++;
    reply_error(
        reply, "%s",
        status == WIRE_DENIED
            ? "NOPERM the cluster has refused this user. Check its roles, and whether it is revoked"
        : status == WIRE_UNAUTHENTICATED ? REFUSED_TEXT
        : status == WIRE_FULL ? "OOM command not allowed, because the cluster is full or this user "
                                "has reached its quota. Delete keys"
        : status == WIRE_TOO_LARGE
            ? "ERR the command concerns more keys than one commit can have. Split it"
        : status == WIRE_COMPACTED
            ? "LOADING the gateway is loading its keys again. Try again, or use another gateway"
        : status == WIRE_BAD_REQUEST || status == WIRE_OTHER_GROUP
            ? "ERR the cluster has refused the command. Check that gateway and nodes have the same "
              "release"
            : "TRYAGAIN the cluster has not run the command in time, and nothing has changed");
}

bool session_may_watch(struct redis_session *session, uint32_t more, struct reply *reply) {
    if (share_may_watch(session_share(session), more)) return true;
    metrics[COUNT_REDIS_OVERSIZED]++;
    return reply_error(reply,
                       "OOM the subscriptions, blocked keys and watches of this user at this "
                       "gateway would exceed its quota `watches`. End some of them");
}

// ---------------------------------------------------------------- one request

struct run session_run(struct redis_session *session, const struct request *request,
                       struct reply *reply) {
    return (struct run){request->command,
                        request->arguments->items,
                        request->arguments->count,
                        reply,
                        &session->space,
                        &session->redis->shared,
                        session,
                        .upstream = session->pipeline.upstream};
}

bool session_may_read(struct run *run, struct redis_namespace space, size_t name_bytes_max) {
    for (uint32_t i = 1; i < run->count; i++) {
        g_autofree struct bytes *name = layout_name(space, run->args[i]);
        bool is_too_long = name->length > name_bytes_max;
        if (!is_too_long && store_may(run->session->pipeline.upstream, WIRE_MAY_READ, *name))
            continue;
        if (is_too_long)
            run_refuse_failure(run, STORE_NAME_TOO_LONG);
        else
            run_refuse_access(run, upstream_denial(run->session->pipeline.upstream, WIRE_MAY_READ,
                                                   range_of_name(*name)));
        return false;
    }
    return true;
}

static void on_barrier(void *context, enum wire_status_code status) {
    struct redis_session *session = context;
    struct reply reply = {session->version};
    session_head(session)->is_synced = !registry_day_is_pending(session->redis->registrar);
    if (status != WIRE_OK) {
        session_refuse(&reply, status);
        session_send(session, &reply, 0);
        session_finish_head(session);
    }
    session_resume(session);
}

static bool needs_keys(const struct redis_session *session, const struct command *command) {
    return command->run == transaction_run ? transaction_is_ready(&session->transaction)
                                           : command->flags & COMMAND_KEYS;
}

// False: the request waits.
static bool run_command(struct redis_session *session, struct request *request,
                        struct reply *reply) {
    if (needs_keys(session, request->command)) {
        if (request->is_slow)
            slow_add(session);
        else
            pipeline_join_queue(&session->pipeline, request->command->flags & COMMAND_READS);
        return false;
    }
    if ((request->command->flags & COMMAND_SYNCED) && !request->is_synced) {
        session->pipeline.is_busy = true;
        session->wait = (struct upstream_wait){on_barrier, session};
        upstream_sync(session->pipeline.upstream, &session->wait);
        return false;
    }
    struct run run = session_run(session, request, reply);
    struct share *share = session_share(session);
    uint64_t began_ns = share_work_clock_ns(share);
    request->command->run(&run);
    share_charge(share,
                 share_work_clock_ns(share) - began_ns + reply_length(reply) * SHARE_BYTE_NS);
    // Subscriptions have changed by now, and their requests have counted against the buffers.
    bool has_effect = request->command->flags & COMMAND_NO_MULTI;
    enum store_failure failure = has_effect && !reply_is_too_long(reply)
                                     ? STORE_GOOD
                                     : session_check_reply(session, reply, 0);
    if (failure != STORE_GOOD) {
        reply_cut(reply, 0);
        run_refuse_failure(&run, failure);
    }
    return run.outcome == RUN_DONE;
}

// Returns the error for a request that cannot run in the session's present state, or NULL.
static char *find_obstacle(const struct redis_session *session, const struct request *request) {
    const struct command *command = request->command;
    if (command == NULL) return g_strconcat("ERR ", request->error, NULL);
    if (session->pipeline.upstream == NULL && !(command->flags & COMMAND_NO_LOGIN)) {
        login_note_missing(session);
        return g_strdup("NOAUTH Authentication required.");
    }
    if (!(command->flags & COMMAND_NO_LOGIN) && upstream_is_shut_out(session->pipeline.upstream)) {
        metrics[COUNT_REDIS_DENIED]++;
        return g_strdup(REFUSED_TEXT);
    }
    if (session->transaction.is_open && (command->flags & COMMAND_NO_MULTI))
        return g_strdup("ERR Command not allowed inside a transaction");
    if (session->version == 2 && channels_count(session) > 0 &&
        !(command->flags & COMMAND_SUBSCRIBED))
        return g_strdup_printf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / "
                               "PING / QUIT / RESET are allowed in this context",
                               command->name);
    return NULL;
}

// A rejected command spoils its transaction, and a rejected EXEC ends it.
static void reject(struct redis_session *session, const struct request *request,
                   struct reply *reply, const char *error) {
    if (is_named(request, "exec")) {
        reply_error(reply, "EXECABORT Transaction discarded because of: %s",
                    error + (g_str_has_prefix(error, "ERR ") ? strlen("ERR ") : 0));
        transaction_clear(&session->transaction);
    } else {
        reply_error(reply, "%s", error);
        session->transaction.is_spoiled = session->transaction.is_open;
    }
}

static bool needs_certificate(const struct redis_session *session, const struct command *command) {
    return command != NULL && !(command->flags & COMMAND_NO_LOGIN) &&
           login_needs_certificate(session);
}

// Runs the oldest request, rejects it, or queues it for EXEC. False: the request waits.
static bool serve(struct redis_session *session, struct request *request, struct reply *reply) {
    g_autofree char *error = NULL;
    if (needs_certificate(session, request->command) && !login_with_certificate(session, &error))
        return false;
    if (error == NULL && !pace_pay(session, request)) return false;
    if (error == NULL) error = find_obstacle(session, request);
    if (error != NULL) {
        reject(session, request, reply, error);
    } else if (session->transaction.is_open && !(request->command->flags & COMMAND_AT_ONCE)) {
        transaction_add(session, pop_request(session), reply);
        return true;
    } else if (!run_command(session, request, reply)) {
        return false;
    }
    session_finish_head(session);
    return true;
}

// ---------------------------------------------------------------- all requests

// A command that has pinned a revision goes on, or else the mirror could forget nothing meanwhile.
static bool must_stall(struct redis_session *session) {
    return session->slices.progress.revision == 0 && flow_must_stall(&session->flow, false);
}

static void release_session_state(struct redis_session *session) {
    for (GList *link; (link = g_queue_pop_head_link(&session->pipeline.requests)) != NULL;)
        request_free(link->data);
    session->flow.request_bytes = 0;
    session->pipeline.is_over = session->flow.has_read_all = true;
    share_cancel(&session->flow.pace);
    blocking_release(session);
    transaction_clear(&session->transaction);
    slices_end(session);
    channels_leave_all(session);
    tracking_end(session);
    flow_account(&session->flow);
    if (session->flow.connection != NULL) {
        session->flow.connection->is_ending = true;
        connection_touch(session->flow.connection);
    } else if (!session->subscriber.awaits_rights) {
        session_wait_in(session, NULL);
        free_session(session);
    }
}

bool session_advance(struct redis_session *session, uint64_t now_ns) {
    uint64_t end_ns = now_ns + shares_slice(TIME_SLICE_NS);
    bool has_worked = false;
    session->active_ns = now_ns;
    blocking_end(session);
    tracking_flush(session);
    flow_read_on(&session->flow);
    session_wait_in(session, NULL);
    for (; !session->pipeline.is_over && session->pipeline.requests.length > 0; has_worked = true) {
        struct reply reply = {session->version};
        bool only_queues = session_head(session)->command != NULL &&
                           (session_head(session)->command->flags & COMMAND_KEYS);
        if (must_stall(session) || !serve(session, session_head(session), &reply))
            return has_worked || !only_queues;
        session_send(session, &reply, 0);
        if (session->pipeline.requests.length == 0) flow_read_on(&session->flow);
        session_wait_in(session, NULL);
        if (session->pipeline.requests.length > 0 && node_clock_ns() > end_ns) {
            session_resume(session);
            return true;
        }
    }
    if (!session->pipeline.is_over && session->flow.connection != NULL &&
        !session->flow.connection->is_deaf)
        return has_worked;
    release_session_state(session);
    return true;
}
