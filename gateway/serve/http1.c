// HTTP/1.1, with http-parser. A connection has one call at a time. Further requests wait in its input.
#include <http_parser.h>

#include "serve/call.h"

struct session {
    http_parser parser;
    struct rpc_call *call;
    struct buffer name, value; // of the header that is arriving. The path comes first
    bool has_value;
    bool expects_continue, is_chunked, is_last;
    bool has_responded;
    size_t chunk_left;
};

static struct session *session_of(const http_parser *parser) {
    return ((struct connection *)parser->data)->session;
}

// ---------------------------------------------------------------- requests

static char *as_text(struct buffer *buffer) {
    *buffer_extend(buffer, 1) = 0;
    return (char *)buffer->memory;
}

static void finish_header(struct session *session) {
    g_autofree char *name = g_ascii_strdown(as_text(&session->name), -1);
    const char *value = g_strchomp(as_text(&session->value));
    if (strcmp(name, "expect") == 0)
        session->expects_continue = g_ascii_strcasecmp(value, "100-continue") == 0;
    request_add_header(session->call, name, value);
    buffer_clear(&session->name);
    buffer_clear(&session->value);
    session->has_value = false;
}

static int on_begin(http_parser *parser) {
    struct session *session = session_of(parser);
    session->call = call_create(parser->data);
    session->expects_continue = session->has_responded = false;
    buffer_add_text(&session->name, ":path");
    connection_set_waiting(parser->data, true);
    return 0;
}

// Trailers are left out.
static int on_name(http_parser *parser, const char *text, size_t length) {
    struct session *session = session_of(parser);
    if (session->call->stage != CALL_ARRIVING) return 0;
    if (session->has_value) finish_header(session);
    buffer_add(&session->name, (struct bytes){(const uint8_t *)text, length});
    return 0;
}

static int on_value(http_parser *parser, const char *text, size_t length) {
    struct session *session = session_of(parser);
    if (session->call->stage != CALL_ARRIVING) return 0;
    session->has_value = true;
    buffer_add(&session->value, (struct bytes){(const uint8_t *)text, length});
    return 0;
}

static bool knows_chunks(const http_parser *parser) {
    return parser->http_major == 1 && parser->http_minor >= 1;
}

static int on_head(http_parser *parser) {
    struct connection *connection = parser->data;
    struct session *session = connection->session;
    finish_header(session);
    request_add_header(session->call, ":method", http_method_str(parser->method));
    parser->upgrade = 0; // a server may ignore that wish
    session->is_last |= !knows_chunks(parser) || !http_should_keep_alive(parser);
    connection_set_waiting(connection, false);
    if (session->expects_continue && knows_chunks(parser))
        buffer_add_text(&connection->output, "HTTP/1.1 100 Continue\r\n\r\n");
    request_begin(session->call);
    return 0;
}

static int on_body(http_parser *parser, const char *data, size_t length) {
    call_receive(session_of(parser)->call, (struct bytes){(const uint8_t *)data, length});
    return 0;
}

static int on_end(http_parser *parser) {
    call_end_input(session_of(parser)->call);
    http_parser_pause(parser, 1);
    return 0;
}

static void refuse(struct connection *connection, enum http_errno problem) {
    const struct session *session = connection->session;
    int status = problem == HPE_HEADER_OVERFLOW ? 431 : 400;
    metrics[COUNT_HTTP_ERRORS]++;
    if (session->call == NULL || !session->call->has_sent_head)
        buffer_print(&connection->output,
                     "HTTP/1.1 %d %s\r\nContent-Type: text/plain; charset=utf-8\r\n"
                     "Connection: close\r\n\r\n%d %s: %s\n",
                     status, http_status_str(status), status, http_status_str(status),
                     http_errno_description(problem));
    connection->is_ending = true;
}

static size_t receive(struct connection *connection, struct bytes bytes) {
    static const http_parser_settings settings = {.on_message_begin = on_begin,
                                                  .on_url = on_value,
                                                  .on_header_field = on_name,
                                                  .on_header_value = on_value,
                                                  .on_headers_complete = on_head,
                                                  .on_body = on_body,
                                                  .on_message_complete = on_end};
    struct session *session = connection->session;
    const struct rpc_call *call = session->call;
    if (call != NULL && (call->input_has_ended || call->uninvited_bytes >= CALL_WINDOW_BYTES))
        return 0;
    size_t taken =
        http_parser_execute(&session->parser, &settings, (const char *)bytes.data, bytes.length);
    enum http_errno problem = HTTP_PARSER_ERRNO(&session->parser);
    if (problem != HPE_OK && problem != HPE_PAUSED) refuse(connection, problem);
    return taken;
}

static void invite(struct rpc_call *call) {
    call->uninvited_bytes = 0;
    if (call->connection->stage == CONNECTION_OPEN) connection_parse(call->connection);
}

// ---------------------------------------------------------------- responses

static void write_head(struct session *session, struct buffer *out) {
    struct rpc_call *call = session->call;
    session->is_chunked = call_streams(call) && knows_chunks(&session->parser);
    buffer_print(out, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n%s%s", call->http_status,
                 http_status_str(call->http_status), call->content_type,
                 session->is_last ? "Connection: close\r\n" : "",
                 session->is_chunked ? "Transfer-Encoding: chunked\r\n" : "");
    if (!call_streams(call)) buffer_print(out, "Content-Length: %zu\r\n", call_output_bytes(call));
    buffer_add_text(out, "\r\n");
    if (call->head.verb == VERB_HEAD) buffer_clear(&call->output);
    call->has_sent_head = true;
}

// Each line is one chunk, because some clients parse chunk by chunk.
static void write_part(struct session *session, struct buffer *out) {
    struct bytes body = buffer_bytes(&session->call->output);
    if (session->chunk_left == 0) {
        const uint8_t *end = session->is_chunked ? memchr(body.data, '\n', body.length) : NULL;
        session->chunk_left = end != NULL ? (size_t)(end - body.data) + 1 : body.length;
        if (session->is_chunked) buffer_print(out, "%zx\r\n", session->chunk_left);
    }
    size_t length = MIN(session->chunk_left, CONNECTION_WRITE_BYTES);
    call_move_output(session->call, length);
    session->chunk_left -= length;
    if (session->chunk_left == 0 && session->is_chunked) buffer_add_text(out, "\r\n");
}

static void respond(struct session *session, struct buffer *out) {
    struct rpc_call *call = session->call;
    if (!call->is_answered && !(call_streams(call) && buffer_length(&call->output) > 0)) return;
    if (!call->has_sent_head) write_head(session, out);
    while (buffer_length(&call->output) > 0 && buffer_length(out) < CONNECTION_WRITE_BYTES)
        write_part(session, out);
    session->has_responded = call->is_answered && buffer_length(&call->output) == 0;
    if (session->has_responded && session->is_chunked) buffer_add_text(out, "0\r\n\r\n");
}

// After an early answer, the rest of the request is read and dropped, so that the client can finish writing.
static void produce(struct connection *connection) {
    struct session *session = connection->session;
    if (session->call == NULL) return;
    if (!session->has_responded) respond(session, &connection->output);
    if (!session->has_responded) return;
    bool is_open_ended = call_streams(session->call) && session->is_last;
    if (!session->call->input_has_ended && !is_open_ended) {
        connection_set_waiting(connection, true);
        return;
    }
    connection_set_waiting(connection, false);
    call_detach(g_steal_pointer(&session->call));
    connection->is_ending = session->is_last;
    http_parser_pause(&session->parser, 0);
    connection_parse(connection);
}

// ---------------------------------------------------------------- sessions

static void open_session(struct connection *connection) {
    struct session *session = g_new0(struct session, 1);
    http_parser_init(&session->parser, HTTP_REQUEST);
    session->parser.data = connection;
    connection->session = session;
}

static void stop(struct connection *connection) {
    struct session *session = connection->session;
    session->is_last = true;
    if (session->call == NULL) connection->is_ending = true;
}

static void close_session(struct connection *connection) {
    struct session *session = connection->session;
    buffer_clear(&session->name);
    buffer_clear(&session->value);
    g_free(session);
}

const struct protocol http1 = {open_session, receive, produce, NULL, invite, stop, close_session};
