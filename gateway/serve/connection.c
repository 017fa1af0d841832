// Reads and writes a client's socket, with or without TLS, and detects its protocol.
#include <arpa/inet.h>
#include <errno.h>
#include <linux/tcp.h>
#include <openssl/err.h>
#include <unistd.h>

#include "serve/call.h"
#include "serve/serve_private.h"

#define READ_BYTES (64 * KIB) // in each iteration of the loop
#define LINGER_NS  (2 * SECOND_NS)
#define PREFACE    "PRI * HTTP/2.0"

static int socket_of(const struct connection *connection) {
    return event_get_fd(&connection->readable);
}

void connection_touch(struct connection *connection) {
    if (connection->is_dirty || connection->stage == CONNECTION_CLOSED) return;
    connection->is_dirty = true;
    g_queue_push_tail_link(&connection->server->dirty, &connection->dirty_link);
}

void connection_break(struct connection *connection) {
    if (connection->stage == CONNECTION_CLOSED) return;
    connection->stage = CONNECTION_BROKEN;
    connection_touch(connection);
}

static void await_writable(struct connection *connection) {
    connection->is_blocked = true;
    event_add(&connection->writable, NULL);
}

// ---------------------------------------------------------------- the socket

static const char *host_text(const union socket_address *address, char text[INET6_ADDRSTRLEN]) {
    const struct in6_addr *v6 = &address->v6.sin6_addr;
    if (address->any.sa_family != AF_INET6)
        return inet_ntop(AF_INET, &address->v4.sin_addr, text, INET6_ADDRSTRLEN);
    return IN6_IS_ADDR_V4MAPPED(v6) ? inet_ntop(AF_INET, v6->s6_addr + 12, text, INET6_ADDRSTRLEN)
                                    : inet_ntop(AF_INET6, v6, text, INET6_ADDRSTRLEN);
}

static union socket_address peer_of(int fd) {
    union socket_address peer = {0};
    (void)getpeername(fd, &peer.any, &(socklen_t){sizeof peer});
    return peer;
}

// A client that does not read closes its window. Linux before 5.4 does not tell, and leaves a 0.
bool connection_waits_for_network(const struct connection *connection) {
    const uint32_t silence_ms_max = 10000; // several retransmissions on a crowded link
    struct tcp_info info = {0};
    if (connection->stage == CONNECTION_CLOSED) return false;
    (void)getsockopt(socket_of(connection), IPPROTO_TCP, TCP_INFO, &info,
                     &(socklen_t){sizeof info});
    // The kernel may have sent all that it had before the loop gives it more.
    bool has_more = info.tcpi_notsent_bytes > 0 || buffer_length(&connection->output) > 0;
    return info.tcpi_snd_wnd > 0 && info.tcpi_snd_wnd >= info.tcpi_snd_mss && has_more &&
           info.tcpi_last_ack_recv < silence_ms_max;
}

char *connection_peer_host(const struct connection *connection) {
    const union socket_address peer = peer_of(socket_of(connection));
    return g_strdup(host_text(&peer, (char[INET6_ADDRSTRLEN]){0}));
}

static char *address_text(const union socket_address *address) {
    char room[INET6_ADDRSTRLEN];
    const char *host = host_text(address, room);
    bool is_v6 = strchr(host, ':') != NULL;
    return g_strdup_printf("%s%s%s:%u", is_v6 ? "[" : "", host, is_v6 ? "]" : "",
                           ntohs(address->v4.sin_port));
}

char *connection_peer_address(const struct connection *connection) {
    const union socket_address peer = peer_of(socket_of(connection));
    return address_text(&peer);
}

char *connection_own_address(const struct connection *connection) {
    return address_text(&connection->own_address);
}

static void report_tls_failure(struct connection *connection) {
    g_autofree char *host = connection_peer_host(connection);
    long verdict = SSL_get_verify_result(connection->tls);
    const char *reason = tls_take_error();
    metrics[COUNT_TLS_FAILURES]++;
    server_warn(connection->server,
                "TLS with a client at %s failed: %s. Check that it uses TLS, as with https://, "
                "rediss:// or zks://, and check the certificates of both sides",
                host, verdict != X509_V_OK ? X509_verify_cert_error_string(verdict) : reason);
}

static void finish_input(struct connection *connection) {
    const struct connection_protocol *protocol = connection->protocol;
    if (connection->stage != CONNECTION_OPEN || protocol == NULL ||
        protocol->finish_input == NULL) {
        connection_break(connection);
        return;
    }
    connection->is_deaf = true;
    connection_touch(connection);
    protocol->finish_input(connection);
}

// These two return the bytes that were moved, and deal with all other results.
static size_t after_tls(struct connection *connection, int result) {
    if (result > 0) return (size_t)result;
    int problem = SSL_get_error(connection->tls, result);
    connection->has_tls_failed |= problem == SSL_ERROR_SSL || problem == SSL_ERROR_SYSCALL;
    if (problem == SSL_ERROR_SSL) report_tls_failure(connection);
    if (problem == SSL_ERROR_WANT_WRITE)
        await_writable(connection);
    else if (problem == SSL_ERROR_ZERO_RETURN && !connection->is_deaf && !connection->has_tls_ended)
        connection->has_tls_ended = true;
    else if (problem != SSL_ERROR_WANT_READ)
        connection_break(connection);
    return 0;
}

// SSL_get_error() takes anything in the thread's queue of errors for a failure of this connection.
// Other connections leave errors there, and so may any other user of OpenSSL in the process.
static size_t read_tls(struct connection *connection, uint8_t *data, size_t room) {
    ERR_clear_error();
    return after_tls(connection, SSL_read(connection->tls, data, (int)room));
}

static size_t write_tls(struct connection *connection, struct bytes bytes) {
    ERR_clear_error();
    int length = (int)MIN(bytes.length, INT_MAX);
    return after_tls(connection, SSL_write(connection->tls, bytes.data, length));
}

static size_t after_socket(struct connection *connection, ssize_t result) {
    if (result == 0) finish_input(connection);
    if (result < 0 && errno != EAGAIN) connection_break(connection);
    return result > 0 ? (size_t)result : 0;
}

// ---------------------------------------------------------------- reading

// A client of gRPC spreads its calls over all gateways that have answered its preface. So it must
// not get that answer from one that cannot serve yet.
static bool admits_http2(struct connection *connection) {
    const struct server *server = connection->server;
    if (server->is_started || connection->is_for_status) return true;
    if (server_lets_early_clients_wait(server)) return false;
    metrics[COUNT_EARLY_CLIENTS]++;
    connection_break(connection);
    return false;
}

static bool admits_peers(const struct connection *connection) {
    return connection->server->for_peers != NULL && !connection->is_for_status &&
           !connection->is_rest;
}

static bool is_incomplete_start(struct bytes first, const char *text) {
    return first.length < strlen(text) && bytes_begin_with(bytes_of_text(text), first);
}

// A peer has shown no certificate, so it gets no other protocol, whatever it sends.
static bool is_peer(const struct connection *connection, struct bytes first) {
    if (connection->tls != NULL) return tls_is_peer(connection->tls);
    return admits_peers(connection) && bytes_begin_with(first, bytes_of_text(SERVER_PEER_NAME));
}

static bool choose_protocol(struct connection *connection, struct bytes first) {
    if (is_incomplete_start(first, PREFACE) || is_incomplete_start(first, SERVER_PEER_NAME))
        return false;
    if (is_peer(connection, first)) {
        connection->protocol = connection->server->for_peers;
        connection->context = connection->server->peers_context;
    } else if (!bytes_begin_with(first, bytes_of_text(PREFACE))) {
        connection->protocol = &http1;
    } else if (admits_http2(connection)) {
        connection->protocol = &http2;
    } else {
        return false;
    }
    connection->protocol->open(connection);
    return true;
}

static size_t pass_to_protocol(struct connection *connection, struct bytes bytes) {
    if (connection->is_ending) return bytes.length;
    if (connection->protocol == NULL && !choose_protocol(connection, bytes)) return 0;
    return connection->protocol->receive(connection, bytes);
}

void connection_parse(struct connection *connection) {
    if (buffer_length(&connection->input) == 0) return;
    buffer_drop(&connection->input, pass_to_protocol(connection, buffer_bytes(&connection->input)));
    connection_touch(connection);
}

static size_t read_some(struct connection *connection, uint8_t data[READ_BYTES]) {
    if (connection->tls == NULL || connection->stage == CONNECTION_LINGERING)
        return after_socket(connection, recv(socket_of(connection), data, READ_BYTES, 0));
    size_t length = 0;
    do {
        size_t more = read_tls(connection, data + length, READ_BYTES - length);
        length += more;
        connection->has_unread = more > 0 && SSL_has_pending(connection->tls);
    } while (connection->has_unread && length < READ_BYTES);
    return length;
}

static void take_input(struct connection *connection, struct bytes bytes) {
    if (bytes.length == 0 || connection->stage != CONNECTION_OPEN) return;
    metrics[COUNT_RECEIVED_BYTES] += bytes.length;
    if (buffer_length(&connection->input) == 0) {
        buffer_add(&connection->input, bytes_after(bytes, pass_to_protocol(connection, bytes)));
        connection_touch(connection);
    } else {
        buffer_add(&connection->input, bytes);
        connection_parse(connection);
    }
}

// The end of TLS can arrive together with the last request.
static void read_input(struct connection *connection) {
    static uint8_t data[READ_BYTES];
    take_input(connection, (struct bytes){data, read_some(connection, data)});
    if (connection->has_tls_ended && !connection->is_deaf) finish_input(connection);
}

static void on_readable(int fd, short what, void *context) {
    struct connection *connection = context;
    read_input(connection);
    server_run_calls(connection->server);
}

// It reads on while the protocol takes nothing, up to a limit, to notice if the client leaves.
static void adjust_reading(struct connection *connection) {
    bool wanted = buffer_length(&connection->input) < READ_BYTES &&
                  (!connection->is_deaf || connection->stage == CONNECTION_LINGERING);
    if (wanted && connection->has_unread) connection_touch(connection);
    if (wanted == connection->is_reading) return;
    connection->is_reading = wanted;
    if (!wanted)
        event_del(&connection->readable);
    else if (event_add(&connection->readable, NULL) != 0)
        connection_break(connection);
}

// ---------------------------------------------------------------- writing

static size_t write_some(struct connection *connection, struct bytes bytes) {
    if (connection->tls != NULL) return write_tls(connection, bytes);
    size_t length =
        after_socket(connection, send(socket_of(connection), bytes.data, bytes.length, 0));
    if (length < bytes.length) await_writable(connection);
    return length;
}

static void write_output(struct connection *connection) {
    struct buffer *output = &connection->output;
    const struct connection_protocol *protocol = connection->protocol;
    if (protocol != NULL && protocol->produce != NULL && !connection->is_ending)
        protocol->produce(connection);
    if (buffer_length(output) >= CONNECTION_WRITE_BYTES) connection_touch(connection);
    while (buffer_length(output) > 0 && !connection->is_blocked) { // TLS takes a record at a time
        size_t length = write_some(connection, buffer_bytes(output));
        if (length == 0) break;
        metrics[COUNT_SENT_BYTES] += length;
        buffer_drop(output, length);
        if (connection->calls.length == 0) budget_note_taken(connection, length); // calls do that
    }
    if (protocol != NULL && protocol->written != NULL) protocol->written(connection);
}

static void on_writable(int fd, short what, void *context) {
    struct connection *connection = context;
    connection->is_blocked = false;
    if (connection->tls != NULL && SSL_in_init(connection->tls)) connection->has_unread = true;
    connection_touch(connection);
}

// ---------------------------------------------------------------- beginning and end

static void on_timer(int fd, short what, void *context) {
    struct connection *connection = context;
    if (connection->stage == CONNECTION_OPEN) metrics[COUNT_SLOW_HANDSHAKES]++;
    connection_break(connection);
}

void connection_set_waiting(struct connection *connection, bool waiting) {
    if (!waiting)
        event_del(&connection->timer);
    else if (!evtimer_pending(&connection->timer, NULL))
        timer_start(&connection->timer, connection->server->options->handshake_ns);
}

static uint64_t network_of_peer(int fd) {
    const union socket_address peer = peer_of(fd);
    uint64_t network;
    if (peer.any.sa_family != AF_INET6) return peer.v4.sin_addr.s_addr;
    if (IN6_IS_ADDR_V4MAPPED(&peer.v6.sin6_addr)) return peer.v6.sin6_addr.s6_addr32[3];
    memcpy(&network, &peer.v6.sin6_addr, sizeof network);
    return ~network;
}

static struct arrival arrival_at(const union socket_address *own, bool with_tls) {
    return (struct arrival){with_tls, endpoint_is_loopback(endpoint_from_socket(own)),
                            own->any.sa_family == AF_INET6 &&
                                !IN6_IS_ADDR_V4MAPPED(&own->v6.sin6_addr)};
}

void connection_open(struct server *server, int fd, struct listener_kind kind) {
    struct connection *connection = g_new0(struct connection, 1);
    connection->server = server;
    connection->link.data = connection->dirty_link.data = connection;
    (void)getsockname(fd, &connection->own_address.any, &(socklen_t){sizeof(union socket_address)});
    connection->arrival = arrival_at(&connection->own_address, kind.with_tls);
    connection->network = network_of_peer(fd);
    connection->opened_ns = node_clock_ns();
    event_assign(&connection->readable, server->loop, fd, EV_READ | EV_PERSIST, on_readable,
                 connection);
    event_assign(&connection->writable, server->loop, fd, EV_WRITE, on_writable, connection);
    evtimer_assign(&connection->timer, server->loop, on_timer, connection);
    g_queue_push_tail_link(&server->connections, &connection->link);
    metrics[COUNT_CONNECTIONS_ACCEPTED]++;
    metrics[GAUGE_CONNECTIONS] = ++server->sockets;
    connection->is_for_status = kind.is_for_status;
    connection->is_rest = kind.is_rest;
    slots_take(connection);
    const struct tls_use use = {.asks_nobody = kind.is_for_status,
                                .prefers_http1 = !server->is_started,
                                .admits_peers = kind.protocol == NULL && admits_peers(connection)};
    if (kind.with_tls && (connection->tls = tls_accept(server->tls, fd, use)) == NULL)
        connection_break(connection);
    connection_set_waiting(connection, true);
    adjust_reading(connection);
    connection->protocol = kind.protocol;
    connection->context = kind.context;
    if (kind.protocol != NULL) kind.protocol->open(connection);
}

// A certificate has names rather than addresses, so the name that the client has asked for comes first.
const char *connection_own_url(struct connection *connection) {
    if (connection->own_url != NULL) return connection->own_url;
    char address[INET6_ADDRSTRLEN];
    const char *host = connection->tls != NULL
                           ? SSL_get_servername(connection->tls, TLSEXT_NAMETYPE_host_name)
                           : NULL;
    if (host == NULL || host[strspn(host, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "-._")] != 0)
        host = host_text(&connection->own_address, address);
    connection->own_url =
        g_uri_join(G_URI_FLAGS_NONE, connection->tls != NULL ? "https" : "http", NULL, host,
                   ntohs(connection->own_address.v4.sin_port), "", NULL, NULL);
    return connection->own_url;
}

struct bytes connection_certificates(struct connection *connection) {
    if (connection->tls == NULL) return (struct bytes){0};
    if (connection->certificates == NULL)
        connection->certificates = tls_peer_chain(connection->tls);
    return (struct bytes){connection->certificates->data, connection->certificates->len};
}

char *connection_peer_subject(const struct connection *connection) {
    return connection->tls != NULL ? tls_peer_subject(connection->tls) : NULL;
}

void connection_stop(struct connection *connection, const char *why) {
    if (connection->stage != CONNECTION_OPEN) return;
    if (connection->protocol == NULL) {
        connection_break(connection);
        return;
    }
    connection->protocol->stop(connection);
    for (GList *link = connection->calls.head; link != NULL; link = link->next)
        call_stop(link->data, why);
    connection_touch(connection);
}

static void linger(struct connection *connection) {
    if (connection->tls != NULL) (void)SSL_shutdown(connection->tls);
    (void)shutdown(socket_of(connection), SHUT_WR);
    connection->stage = CONNECTION_LINGERING;
    connection->has_unread = false;
    buffer_clear(&connection->input);
    timer_start(&connection->timer, LINGER_NS);
}

static void close_socket(struct connection *connection) {
    if (connection->protocol != NULL) connection->protocol->close(connection);
    for (GList *link = connection->calls.head, *next; link != NULL; link = next) {
        next = link->next;
        call_detach(link->data);
    }
    event_del(&connection->readable);
    event_del(&connection->writable);
    event_del(&connection->timer);
    if (connection->has_tls_ended && !connection->has_tls_failed &&
        !(SSL_get_shutdown(connection->tls) & SSL_SENT_SHUTDOWN))
        (void)SSL_shutdown(connection->tls); // its client may wait for that
    SSL_free(g_steal_pointer(&connection->tls));
    close(socket_of(connection));
    buffer_clear(&connection->input);
    buffer_clear(&connection->output);
    if (connection->is_dirty) g_queue_unlink(&connection->server->dirty, &connection->dirty_link);
    slots_leave(connection);
    connection->stage = CONNECTION_CLOSED;
    metrics[GAUGE_CONNECTIONS] = --connection->server->sockets;
    connection_free_if_unused(connection);
}

void connection_flush(struct connection *connection) {
    g_queue_unlink(&connection->server->dirty, &connection->dirty_link);
    connection->is_dirty = false;
    if (connection->stage == CONNECTION_OPEN && connection->has_unread && connection->is_reading)
        read_input(connection);
    if (connection->stage == CONNECTION_OPEN && !connection->is_blocked) write_output(connection);
    if (connection->stage == CONNECTION_OPEN && connection->is_ending &&
        buffer_length(&connection->output) == 0)
        linger(connection);
    budget_note_flush(connection);
    if (connection->stage == CONNECTION_BROKEN)
        close_socket(connection);
    else
        adjust_reading(connection);
}

void connection_free_if_unused(struct connection *connection) {
    if (connection->stage != CONNECTION_CLOSED || connection->calls.length > 0) return;
    g_queue_unlink(&connection->server->connections, &connection->link);
    share_close(connection->share);
    g_free(connection->own_url);
    g_clear_pointer(&connection->certificates, g_byte_array_unref);
    g_free(connection);
}
