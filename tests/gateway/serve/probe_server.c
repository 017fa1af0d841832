// Serves probe.h on a free port of loopback, and prints that port. SIGTERM stops it. Its exit status says
// whether all calls were released.
#include <event2/event.h>
#include <glib.h>
#include <signal.h>
#include <stdio.h>

#include "base.h"
#include "common/metrics.h"
#include "probe.h"

static const char *setting(const char *name, const char *otherwise) {
    return getenv(name) != NULL ? getenv(name) : otherwise;
}

static uint32_t number(const char *name, const char *otherwise) {
    return (uint32_t)atoi(setting(name, otherwise));
}

static bool is_stopping;

static void on_signal(int signal, short what, void *server) {
    is_stopping = true;
    server_stop(server);
}

int main(void) {
    const struct server_options options = {.tls = {setting("certificate", ""), setting("key", ""),
                                                   setting("authority", ""),
                                                   number("required", "0")},
                                           .connections = number("connections", "20000"),
                                           .streams = number("streams", "1000"),
                                           .buffer_bytes = 64 * MIB,
                                           .handshake_ns = number("handshake_ms", "600000") * MS_NS,
                                           .keepalive_ns = 600 * SECOND_NS,
                                           .origins = setting("origins", "")};
    char error[SERVER_ERROR_BYTES];
    struct host_port address = {0};
    g_strlcpy(address.host, setting("host", "127.0.0.1"), sizeof address.host);
    struct event_base *loop = event_base_new();
    struct server *server = server_create(loop, &options, error);
    if (server == NULL ||
        !server_listen(server, &address, (struct listener_kind){options.tls.key[0] != 0}, error))
        g_error("%s", error);
    struct event *terminate = evsignal_new(loop, SIGTERM, on_signal, server);
    event_add(terminate, NULL);
    if (!server_open(server, &probe_service, error) || !server_start(server, error))
        g_error("%s", error);
    printf("%u\n", address.port);
    fflush(stdout);
    for (;;) {
        bool is_busy = probe_work();
        is_busy |= server_flush(server);
        if (is_stopping && server_has_stopped(server)) break;
        event_base_loop(loop, EVLOOP_ONCE | (is_busy ? EVLOOP_NONBLOCK : 0));
    }
    server_close(server);
    while (probe_work() || server_flush(server)) continue;
    server_free(server);
    event_free(terminate);
    event_base_free(loop);
    return probe_users != 0 || metrics[GAUGE_REQUEST_BYTES] != 0 ||
           metrics[GAUGE_RESPONSE_BYTES] != 0;
}
