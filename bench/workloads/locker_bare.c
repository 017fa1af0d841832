// A locker (locker.h) without the library: wire_client.h on a socket or a DPDK port.
#include <err.h>
#include <string.h>
#include <time.h>

#include "client_port.h"
#include "locker.h"
#include "wire_client.h"

#define RENEW_SECONDS 10

static struct wire_client client = {.retry_ns = 20ull * 1000 * 1000};
static time_t renewed;
static uint64_t leader_changes;

static int call(struct wire_request request, const char *name, uint64_t *token) {
    uint32_t leader = client.at;
    struct wire_reply reply = wire_client_call(&client, request, name, NULL);
    leader_changes += client.at != leader;
    if (token != NULL) *token = reply.token;
    return reply.status;
}

static int bare_open(const struct locker_options *options, uint64_t *lease) {
    char error[256] = "", *list = strdupa(options->endpoints);
    if (wire_client_add_nodes(&client, list) != NULL || client.node_count == 0)
        errx(EXIT_USAGE, "-e takes up to 9 ADDRESS:PORT, and not '%s'", options->endpoints);
    client.patience_ns = (uint64_t)(options->patience * 1e9);
    client.port = client_port_open(options->own, options->eal, options->device, error);
    if (client.port == NULL) errx(EXIT_UNFINISHED, "%s", error);
    int status = wire_client_begin(&client);
    if (status != WIRE_OK) return status;
    renewed = time(NULL);
    return call((struct wire_request){.op = WIRE_OP_LEASE_GRANT, .amount = LOCKER_LEASE_MS}, "",
                lease);
}

static int bare_acquire(const char *name, uint64_t lease, uint64_t *token) {
    if (time(NULL) - renewed >= RENEW_SECONDS) {
        renewed = time(NULL);
        // If this fails, the acquire fails too.
        call((struct wire_request){.op = WIRE_OP_LEASE_KEEPALIVE, .lease = lease}, "", NULL);
    }
    return call((struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = lease}, name, token);
}

static int bare_release(const char *name, uint64_t token) {
    return call((struct wire_request){.op = WIRE_OP_RELEASE, .token = token}, name, NULL);
}

static uint64_t bare_resent(void) {
    return client.resent;
}

static uint64_t bare_leader_changes(void) {
    return leader_changes;
}

static int bare_close(uint64_t lease) {
    int status = call((struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = lease}, "", NULL);
    client.port->ops->close(client.port);
    return status;
}

const struct locker_kind locker_bare = {
    .open = bare_open,
    .acquire = bare_acquire,
    .release = bare_release,
    .resent = bare_resent,
    .leader_changes = bare_leader_changes,
    .close = bare_close,
};
