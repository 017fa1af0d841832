// The side of a session that faces its connection: it reads requests ahead, and keeps within [limits] buffers.
#include "service.h"

// It reads no further requests while this many wait.
#define AHEAD_REQUESTS 1024u
#define AHEAD_BYTES    MIB

void request_free(struct request *request) {
    if (request->command != NULL &&
        (request->command->flags & COMMAND_NO_LOGIN)) // it may have a password
        explicit_bzero(request->arguments->items, request->arguments->bytes);
    g_free(request->arguments);
    g_free(request->error);
    g_free(request);
}

size_t request_bytes(const struct request *request) {
    return sizeof *request + (request->arguments != NULL ? request->arguments->bytes : 0);
}

void input_account(struct redis_session *session) {
    const struct transaction *transaction = &session->transaction;
    if (session->connection == NULL) return;
    budget_hold(session->connection,
                (struct held){session->request_bytes + session->reader.parts.room +
                                  transaction->queued_bytes + transaction->watched_bytes +
                                  session->subscriber.bytes,
                              buffer_length(&session->connection->output) +
                                  session->subscriber.inbox_bytes +
                                  reply_length(&session->subscriber.held) +
                                  reply_length(&session->slices.progress.keys)});
}

// ---------------------------------------------------------------- reading

static void add(struct redis_session *session, struct request given) {
    struct request *request = g_memdup2(&given, sizeof given);
    request->queued.link.data = request;
    g_queue_push_tail_link(&session->pipeline.requests, &request->queued.link);
    session->request_bytes += request_bytes(request);
    session->has_read_all |= request->is_last;
}

static bool is_word(struct bytes text, const char *word) {
    return text.length == strlen(word) &&
           g_ascii_strncasecmp((const char *)text.data, word, text.length) == 0;
}

// A web page can make a browser send HTTP to this port, with commands in the body.
static bool looks_like_http(const struct arguments *arguments) {
    return is_word(arguments->items[0], "post") || is_word(arguments->items[0], "host:");
}

static void add_command(struct redis_session *session, struct arguments *arguments) {
    const struct command *command = command_find(arguments->items, arguments->count);
    if (command != NULL && command_accepts(command, arguments->count)) {
        add(session, (struct request){.arguments = arguments, command});
        return;
    }
    bool is_http = looks_like_http(arguments);
    metrics[is_http ? COUNT_REDIS_MALFORMED : COUNT_REDIS_INVALID]++;
    add(session,
        (struct request){
            .arguments = arguments,
            .error = is_http ? g_strdup("this port is for Redis' protocol, and not for HTTP")
                             : command_explain(arguments->items, arguments->count),
            .is_last = is_http});
}

static void take(struct redis_session *session, const struct resp_reading *reading) {
    if (reading->kind == READ_REQUEST) {
        add_command(session, reading->arguments);
    } else if (reading->kind == READ_TOO_LARGE) {
        metrics[COUNT_REDIS_OVERSIZED]++;
        add(session,
            (struct request){.error = g_strdup("the request has more than 8 MiB. Split it")});
    } else {
        metrics[COUNT_REDIS_MALFORMED]++;
        add(session,
            (struct request){.error = g_strconcat("Protocol error: ", reading->error, NULL),
                             .is_last = true});
    }
}

// Before a login it reads one request at a time, because that may raise the limits for the next.
static bool wants_requests(const struct redis_session *session) {
    return !session->has_read_all && session->request_bytes < AHEAD_BYTES &&
           session->pipeline.requests.length <
               (session->pipeline.upstream != NULL ? AHEAD_REQUESTS : 1);
}

static void check_budget(struct redis_session *session) {
    input_account(session);
    if (session->has_read_all ||
        budget_has_room(session->connection, INPUT, session->connection->held.input))
        return;
    metrics[COUNT_REQUESTS_SHED]++;
    reader_clear(&session->reader);
    add(session, (struct request){.error = g_strdup("the gateway holds as many requests as "
                                                    "[limits] buffers allows. Connect again later"),
                                  .is_last = true});
}

static size_t receive(struct connection *connection, struct bytes bytes) {
    struct redis_session *session = connection->session;
    struct bytes rest = bytes;
    guint before = session->pipeline.requests.length;
    session->reader.is_wary = session->pipeline.upstream == NULL && !login_has_certificate(session);
    while (rest.length > 0 && wants_requests(session)) {
        struct resp_reading reading = reader_read(&session->reader, &rest);
        if (reading.kind == READ_INCOMPLETE) break;
        take(session, &reading);
    }
    check_budget(session);
    // The time for a handshake also limits a login, and each request that has begun to arrive.
    if (session->pipeline.upstream != NULL && session->pipeline.requests.length > before)
        connection_set_waiting(connection, false);
    if (session->reader.strings > 0) connection_set_waiting(connection, true);
    if (session->pipeline.requests.length > before) session_poke(session);
    return session->has_read_all ? bytes.length : bytes.length - rest.length;
}

void input_resume(struct redis_session *session) {
    struct connection *connection = session->connection;
    if (connection != NULL && connection->stage == CONNECTION_OPEN && wants_requests(session))
        connection_parse(connection);
}

// ---------------------------------------------------------------- the connection's other events

static void open_session(struct connection *connection) {
    struct redis_session *session = connection->session =
        session_create(connection->context, connection);
    if (session->pipeline.upstream != NULL && connection->tls == NULL)
        connection_set_waiting(connection, false);
}

static void written(struct connection *connection) {
    struct redis_session *session = connection->session;
    input_account(session);
    if (session->is_stalled && buffer_length(&connection->output) == 0) {
        session->is_stalled = false;
        session_poke(session);
    }
}

// A client that has left must not take an element from a list.
static void finish_input(struct connection *connection) {
    struct redis_session *session = connection->session;
    const struct request *request = session_head(session);
    if (request != NULL && request->deadline_ns != 0) session_end(session);
    session_poke(session);
}

static void stop(struct connection *connection) {
    session_end(connection->session);
}

static void close_session(struct connection *connection) {
    struct redis_session *session = connection->session;
    finish_input(connection);
    reader_clear(&session->reader);
    budget_hold(connection, (struct held){0});
    session->connection = NULL;
    session->is_stalled = false;
}

const struct connection_protocol redis_protocol = {.open = open_session,
                                                   .receive = receive,
                                                   .stop = stop,
                                                   .close = close_session,
                                                   .written = written,
                                                   .finish_input = finish_input};
