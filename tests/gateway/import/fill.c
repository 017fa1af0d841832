// fill PORT PREFIX KEYS BYTES: puts keys into the etcd at this port of 127.0.0.1, each in a
// revision of its own, and not in the order of their names.
#include <glib.h>
#include <stdio.h>

#include "etcd.pb-c.h"
#include "grpc.h"

#define OPEN_MAX 200u

static uint64_t done;

static void on_reply(void *context, uint64_t tag, uint32_t status, const uint8_t *message,
                     uint32_t length) {
    if (status != GRPC_OK) g_error("a put has failed with status %u", status);
    done++;
}

static void put(struct grpc *grpc, const char *prefix, uint32_t number, size_t bytes) {
    g_autofree char *name = g_strdup_printf("%s%08x", prefix, number * 2654435761u);
    g_autofree char *value = g_strnfill(bytes, (char)('a' + number % 26));
    Etcd__PutRequest request = ETCD__PUT_REQUEST__INIT;
    request.key = (ProtobufCBinaryData){strlen(name), (uint8_t *)name};
    request.value = (ProtobufCBinaryData){bytes, (uint8_t *)value};
    g_autofree uint8_t *packed = g_malloc(etcd__put_request__get_packed_size(&request));
    grpc_call(grpc, "/etcdserverpb.KV/Put", 0, packed,
              (uint32_t)etcd__put_request__pack(&request, packed));
}

int main(int argc, char **argv) {
    g_assert(argc == 5);
    char error[256];
    const struct host_port at = {.host = "127.0.0.1", .port = (uint16_t)atoi(argv[1])};
    uint32_t keys = (uint32_t)atoi(argv[3]);
    size_t bytes = (size_t)atoi(argv[4]);
    struct grpc *grpc = grpc_connect(&at, &(struct tcp_security){0}, on_reply, NULL, error);
    if (grpc == NULL) g_error("%s", error);
    for (uint32_t sent = 0; done < keys; grpc_receive(grpc)) {
        while (sent < keys && sent - done < (bytes > 65536 ? 1 : OPEN_MAX))
            put(grpc, argv[2], sent++, bytes);
        (void)grpc_send(grpc);
        if (!tcp_await(grpc_tcp(grpc), tcp_now_ns() + 90000000000u))
            g_error("no answer: %s", grpc_trouble(grpc));
    }
    grpc_close(grpc);
    return 0;
}
