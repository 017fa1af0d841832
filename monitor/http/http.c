// A small HTTP server for GET and HEAD, with libmicrohttpd on its own thread. See http.h.
#include "http.h"

#include <errno.h>
#include <microhttpd.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base.h"
#include "clocks.h"
#include "names.h"
#include "thread_limit.h"

// Connections that were shut down keep their slot until the library notices it.
#define CONNECTION_SLOTS (2 * HTTP_CONNECTIONS_MAX)
#define CPU_SHARE        10u
#define CPU_BURST_NS     (100 * MS_NS)

struct http_connection {
    bool used, ending, answered;
    int socket;
    uint64_t began_ns;
};

struct http_server {
    struct MHD_Daemon *daemon;
    http_handler handler;
    void *context;
    uint64_t endpoint;
    int stop; // an eventfd
    pthread_t thread;
    struct http_connection connections[CONNECTION_SLOTS];
    uint64_t counters[HTTP_COUNTERS];
};

// ---------------------------------------------------------------- connections

static void end_connection(struct http_server *server, struct http_connection *connection,
                           enum http_counter why) {
    (void)shutdown(connection->socket, SHUT_RDWR);
    connection->ending = true;
    server->counters[why]++;
}

// NULL: there is none. `count` gets the number of open connections.
static struct http_connection *find_oldest(struct http_server *server, uint32_t *count) {
    struct http_connection *oldest = NULL;
    *count = 0;
    for (struct http_connection *c = server->connections;
         c < server->connections + CONNECTION_SLOTS; c++) {
        if (!c->used || c->ending) continue;
        ++*count;
        if (oldest == NULL || c->began_ns < oldest->began_ns) oldest = c;
    }
    return oldest;
}

static struct http_connection *add_connection(struct http_server *server, int socket) {
    uint32_t count;
    struct http_connection *oldest = find_oldest(server, &count), *slot = server->connections;
    if (count >= HTTP_CONNECTIONS_MAX) end_connection(server, oldest, HTTP_COUNT_EVICTED);
    while (slot->used) slot++; // the library accepts no more than CONNECTION_SLOTS
    *slot = (struct http_connection){
        .used = true, .socket = socket, .began_ns = clock_read_ns(CLOCK_MONOTONIC)};
    server->counters[HTTP_COUNT_CONNECTIONS]++;
    return slot;
}

static void on_connection(void *context, struct MHD_Connection *from, void **own,
                          enum MHD_ConnectionNotificationCode code) {
    struct http_server *server = context;
    struct http_connection *connection = *own;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        *own = add_connection(
            server, MHD_get_connection_info(from, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd);
    } else if (connection != NULL) {
        server->counters[HTTP_COUNT_UNANSWERED] += !connection->answered && !connection->ending;
        connection->used = false;
    }
}

// Returns the time until the next deadline, for poll(). It is never unlimited: after a lack of descriptors, the
// library listens again only in a later run.
static int end_late_connections(struct http_server *server) {
    uint64_t now_ns = clock_read_ns(CLOCK_MONOTONIC);
    uint32_t count;
    for (struct http_connection *oldest; (oldest = find_oldest(server, &count)) != NULL;) {
        uint64_t end_ns = oldest->began_ns + HTTP_DEADLINE_S * SECOND_NS;
        if (now_ns < end_ns) return (int)((end_ns - now_ns) / MS_NS + 1);
        end_connection(server, oldest, HTTP_COUNT_TIMEOUTS);
    }
    return 1000;
}

// ---------------------------------------------------------------- requests

static enum MHD_Result send_answer(struct http_server *server, struct MHD_Connection *to,
                                   struct http_answer answer, char *body, size_t length) {
    const char *const headers[][2] = {
        {"Content-Type", answer.type},
        {"Allow", "GET, HEAD"},
        {"Connection", "close"},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Content-Security-Policy",
         "default-src 'none'; connect-src 'self'; img-src data:; style-src 'unsafe-inline'; "
         "script-src 'unsafe-inline'; require-trusted-types-for 'script'"}};
    struct MHD_Response *response =
        MHD_create_response_from_buffer(length, body, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = response != NULL ? MHD_YES : MHD_NO;
    for (size_t i = 0; i < sizeof headers / sizeof *headers && result == MHD_YES; i++)
        result = MHD_add_response_header(response, headers[i][0], headers[i][1]);
    if (result == MHD_YES) result = MHD_queue_response(to, answer.status, response);
    if (response != NULL) MHD_destroy_response(response);
    return result;
}

static struct http_answer write_body(struct http_server *server, struct MHD_Connection *from,
                                     const char *method, const char *path, FILE *body) {
    const char *host = MHD_lookup_connection_value(from, MHD_HEADER_KIND, "Host");
    if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)
        return server->handler(server->context,
                               &(struct http_request){server, path, host ? host : ""}, body);
    (void)fputs("This port only shows things: use GET.\n", body);
    return (struct http_answer){MHD_HTTP_METHOD_NOT_ALLOWED, HTTP_TEXT};
}

// The answer comes at the end of the header, so the body of a request is never read.
static enum MHD_Result on_request(void *context, struct MHD_Connection *from, const char *path,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_bytes, void **state) {
    struct http_server *server = context;
    struct http_connection *connection =
        MHD_get_connection_info(from, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    char *text = NULL;
    size_t length = 0;
    FILE *body = open_memstream(&text, &length);
    if (body == NULL) return MHD_NO;
    const struct http_answer answer = write_body(server, from, method, path, body);
    bool complete = ferror(body) == 0;
    complete &= fclose(body) == 0;
    connection->answered = complete && send_answer(server, from, answer, text, length) == MHD_YES;
    free(text);
    server->counters[answer.status / 100 == 4 ? HTTP_COUNT_REFUSED : HTTP_COUNT_REQUESTS] +=
        connection->answered;
    return connection->answered ? MHD_YES : MHD_NO;
}

// ---------------------------------------------------------------- the thread

struct cpu_budget {
    uint64_t used_ns; // the thread's CPU time
    uint64_t paid_ns; // at this time, that will be its share
};

static int pause_ms(struct cpu_budget *budget) { // to rest, so as to stay within its CPU share
    uint64_t now_ns = clock_read_ns(CLOCK_MONOTONIC),
             used_ns = clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
    uint64_t free_ns = now_ns + CPU_BURST_NS * CPU_SHARE;
    budget->paid_ns = max_u64(budget->paid_ns, now_ns) + (used_ns - budget->used_ns) * CPU_SHARE;
    budget->used_ns = used_ns;
    return budget->paid_ns > free_ns ? (int)((budget->paid_ns - free_ns) / MS_NS + 1) : 0;
}

static void *serve(void *context) {
    struct http_server *server = context;
    struct cpu_budget budget = {0};
    struct pollfd fds[] = {
        {.fd = server->stop, .events = POLLIN},
        {.fd = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
         .events = POLLIN}};
    // So waking up does not interrupt a polling thread on the same CPU.
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    (void)pthread_setname_np(pthread_self(), "http");
    while (fds[0].revents == 0) {
        (void)MHD_run(server->daemon);
        int pause = pause_ms(&budget), wait_ms = end_late_connections(server);
        MHD_UNSIGNED_LONG_LONG library_ms;
        if (MHD_get_timeout(server->daemon, &library_ms) == MHD_YES && library_ms == 0) wait_ms = 0;
        server->counters[HTTP_COUNT_PAUSES] += pause > 0;
        (void)poll(fds, pause > 0 ? 1 : 2, pause > 0 ? pause : wait_ms);
    }
    return NULL;
}

// ---------------------------------------------------------------- opening

// Sets *endpoint to the one that was bound. -1: see errno.
static int open_listener(uint64_t *endpoint) {
    union socket_address address;
    int family = *endpoint & ENDPOINT_IPV6 ? AF_INET6 : AF_INET;
    socklen_t length = endpoint_to_socket(*endpoint, family, &address);
    int listener = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (listener < 0) return -1;
    (void)setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, &address.any, length) == 0 && listen(listener, SOMAXCONN) == 0 &&
        getsockname(listener, &address.any, &length) == 0) {
        *endpoint = endpoint_from_socket(&address);
        return listener;
    }
    int failure = errno;
    (void)close(listener);
    errno = failure;
    return -1;
}

// Returns 0, or an errno. The library closes the listener when it stops.
static int start_server(struct http_server *server) {
    if ((server->stop = eventfd(0, EFD_CLOEXEC)) < 0) return errno;
    int listener = open_listener(&server->endpoint);
    if (listener < 0) return errno;
    server->daemon =
        MHD_start_daemon(MHD_USE_EPOLL, 0, NULL, NULL, on_request, server, MHD_OPTION_LISTEN_SOCKET,
                         listener, MHD_OPTION_CONNECTION_LIMIT, CONNECTION_SLOTS,
                         MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HTTP_REQUEST_BYTES,
                         MHD_OPTION_NOTIFY_CONNECTION, on_connection, server, MHD_OPTION_END);
    if (server->daemon == NULL) return ENOMEM;
    return pthread_create(&server->thread, NULL, serve, server);
}

static void free_server(struct http_server *server) {
    if (server->daemon != NULL) MHD_stop_daemon(server->daemon);
    if (server->stop >= 0) (void)close(server->stop);
    free(server);
}

struct http_server *http_open(uint64_t endpoint, http_handler handler, void *context,
                              char error[256]) {
    struct http_server *server = malloc(sizeof *server);
    int failure = ENOMEM;
    if (server != NULL) {
        *server = (struct http_server){
            .handler = handler, .context = context, .endpoint = endpoint, .stop = -1};
        failure = start_server(server);
        if (failure == 0) return server;
        free_server(server);
    }
    char text[ENDPOINT_TEXT_BYTES];
    (void)snprintf(error, 256, "cannot listen on TCP %s: %s", endpoint_text(endpoint, text),
                   thread_error_text(failure));
    errno = failure;
    return NULL;
}

void http_close(struct http_server *server) {
    if (server == NULL) return;
    (void)eventfd_write(server->stop, 1);
    (void)pthread_join(server->thread, NULL);
    free_server(server);
}

uint64_t http_endpoint(const struct http_server *server) {
    return server->endpoint;
}

uint64_t http_counter(const struct http_server *server, enum http_counter counter) {
    return server->counters[counter];
}

#define FULL_NAME(symbol, name, ...) "http." name,
const char *http_counter_name(enum http_counter counter) {
    static const char *const names[HTTP_COUNTERS] = {HTTP_COUNTER_ROWS(FULL_NAME)};
    return names[counter];
}
