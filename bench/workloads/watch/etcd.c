// system.h for etcd, with the gRPC client of the load generator.
#include <err.h>
#include <string.h>

#include "grpc.h"
#include "load/etcd_request.h"
#include "system.h"

static const struct etcd_key key = {sizeof WATCHED_KEY - 1, WATCHED_KEY};
static struct grpc *connections[CLIENTS];

// The first message of the watch confirms it, long before the first put. All others are events.
static void on_reply(void *context, uint64_t client, uint32_t status, const uint8_t *message,
                     uint32_t length) {
    if (status != GRPC_OK) errx(1, "etcd: %s", grpc_trouble(connections[client]));
    on_heard((enum client)client);
}

void system_open(char *const endpoints[CLIENTS]) {
    for (enum client client = 0; client < CLIENTS; client++) {
        char error[256];
        struct host_port at;
        if (host_port_parse(endpoints[client], &at) != HOST_PORT_GOOD)
            errx(2, "%s is not valid: write HOST:PORT", endpoints[client]);
        connections[client] = grpc_connect(&at, &(struct tcp_security){0}, on_reply, NULL, error);
        if (connections[client] == NULL) errx(1, "%s", error);
    }
    struct etcd_request watch = etcd_watch(&key);
    struct grpc_stream *stream = grpc_open_stream(connections[WATCHER], watch.path, WATCHER);
    grpc_stream_send(connections[WATCHER], stream, watch.bytes, watch.length);
}

void system_start_put(void) {
    struct etcd_request put = etcd_put(&key, "x", 0);
    grpc_call(connections[WRITER], put.path, WRITER, put.bytes, put.length);
    (void)grpc_send(connections[WRITER]);
}

int system_fd(enum client client) {
    return tcp_poll_for(grpc_tcp(connections[client])).fd;
}

void system_process(enum client client) {
    grpc_receive(connections[client]);
    (void)grpc_send(connections[client]);
}
