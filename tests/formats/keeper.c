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

static uint64_t take(const char *suffix, uint64_t lease, bool shared) {
    struct conclave_lock_options options = {.keep_ms = CONCLAVE_KEEP_FOREVER, .shared = shared};
    uint64_t token;
    (void)snprintf(name, sizeof name, "%s/%s", prefix, suffix);
    must(conclave_lock_acquire_with(c, name, lease, &options, &token));
    return token;
}

int main(int argc, char **argv) {
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                       .timeout_ms = 30000};
    if (argc != 2 || conclave_open(&options, &c, NULL) != CONCLAVE_OK) return 2;
    prefix = argv[1];
    uint64_t one, other, waiting = 0;
    must(conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 86400000}, &one));
    must(conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 86400000}, &other));
    must(conclave_lock_release(c, name, take("unused", one, false)));
    must(conclave_lock_release(c, name, take("shared", one, true)));
    must(conclave_lock_upgrade(c, name, one, take("used", one, true), 0, NULL));
    must(conclave_lock_downgrade(c, name, one, take("converting", one, false)));
    must(conclave_lock_upgrade_start(c, name, other, take("converting", other, true),
                                     CONCLAVE_WAIT_FOREVER, NULL, NULL));
    while (waiting == 0) must(conclave_lock_queue(c, name, 0, NULL, 0, NULL, &waiting));
    puts("ready");
    (void)fflush(stdout);
    for (;;) conclave_pump(c, 1000);
}
