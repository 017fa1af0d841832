// Takes a lock, and saves its progress in a key. The cluster refuses that write if the lock is
// lost. docs/guides/c.md explains each part.
//
//     cc fenced_write.c -o fenced_write $(pkg-config --cflags --libs conclave)
//     CONCLAVE_ENDPOINTS=127.0.0.1:7100 ./fenced_write 3      does three steps
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static conclave_t *open_handle(void) {
    struct conclave_options options = {
        .endpoints = getenv("CONCLAVE_ENDPOINTS"),
        .background = true,
    };
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) fprintf(stderr, "%s\n", error);
    return c;
}

static enum conclave_status take_lock(conclave_t *c, uint64_t *lease,
                                      struct conclave_grant *grant) {
    struct conclave_lease_options lease_options = {.ttl_ms = 5000};
    enum conclave_status status = conclave_lease_open(c, &lease_options, lease);
    if (status != CONCLAVE_OK) return status;

    struct conclave_grant_options options = {.lease = *lease, .wait_ms = 10000};
    return conclave_grant_acquire(c, "report", &options, grant);
}

static enum conclave_status save(conclave_t *c, const struct conclave_grant *grant, long step) {
    const char *key = "report/progress";
    char value[32];
    (void)snprintf(value, sizeof value, "step %ld", step);

    struct conclave_write_options fence = {.grant = grant};
    return conclave_key_put(c, key, strlen(key), value, strlen(value), &fence, NULL);
}

static enum conclave_status work(conclave_t *c, const struct conclave_grant *grant, long steps) {
    fprintf(stderr, "working with token %" PRIu64 "\n", grant->token);
    for (long step = 1; step <= steps; step++) {
        if (!conclave_grant_held(grant)) return CONCLAVE_STALE_TOKEN;
        usleep(100000); // one short step of your work
        enum conclave_status status = save(c, grant, step);
        if (status != CONCLAVE_OK) return status;
    }
    return CONCLAVE_OK;
}

int main(int argc, char **argv) {
    conclave_t *c = open_handle();
    if (!c) return 1;

    uint64_t lease = 0;
    struct conclave_grant grant;
    enum conclave_status status = take_lock(c, &lease, &grant);
    if (status == CONCLAVE_OK) status = work(c, &grant, argc > 1 ? strtol(argv[1], NULL, 10) : 1);
    if (status == CONCLAVE_OK) status = conclave_grant_release(&grant);
    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));

    (void)conclave_lease_close(c, lease);
    conclave_close(c);
    return status != CONCLAVE_OK;
}
