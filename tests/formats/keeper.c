// Makes every kind of claim that only the library can make, prints "ready", and answers until it is killed.
//
//     keeper PREFIX
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>

static conclave_t *c;
static const char *prefix;
static char name[CONCLAVE_NAME_MAX + 1];

static void must(enum conclave_status status) {
    if (status == CONCLAVE_OK) return;
    const char *problem = conclave_problem(c);
    (void)fprintf(stderr, "%s\n", problem ? problem : conclave_status_sentence(status));
    exit(1);
}

// The grant is valid until the next call.
static struct conclave_grant *take(const char *suffix, uint64_t lease,
                                   enum conclave_grant_kind kind) {
    static struct conclave_grant grant;
    const struct conclave_grant_options options = {
        .lease = lease, .kind = kind, .keep_ms = CONCLAVE_KEEP_FOREVER};
    (void)snprintf(name, sizeof name, "%s/%s", prefix, suffix);
    must(conclave_grant_acquire(c, name, &options, &grant));
    return &grant;
}

int main(int argc, char **argv) {
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                       .timeout_ms = 30000};
    if (argc != 2 || conclave_open(&options, &c, NULL) != CONCLAVE_OK) return 2;
    prefix = argv[1];
    uint64_t one, other, waiting = 0;
    must(conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 86400000}, &one));
    must(conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 86400000}, &other));
    must(conclave_grant_release(take("unused", one, CONCLAVE_EXCLUSIVE)));
    must(conclave_grant_release(take("shared", one, CONCLAVE_SHARED)));
    must(conclave_grant_upgrade(take("used", one, CONCLAVE_SHARED), 0));
    must(conclave_grant_downgrade(take("converting", one, CONCLAVE_EXCLUSIVE)));
    must(conclave_grant_upgrade_start(take("converting", other, CONCLAVE_SHARED),
                                      CONCLAVE_WAIT_FOREVER, NULL, NULL));
    while (waiting == 0) must(conclave_lock_queue(c, name, 0, NULL, 0, NULL, &waiting));
    puts("ready");
    (void)fflush(stdout);
    for (;;) conclave_pump(c, 1000);
}
