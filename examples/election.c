// A leader and follower. Each process prints who leads, and one of them works. After a loss, it
// campaigns again. docs/guides/c.md explains it.
//
//     cc election.c -o election $(pkg-config --cflags --libs conclave)
//     export CONCLAVE_ENDPOINTS=127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102
//     ./election ann & ./election bob &
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// It runs on the library's thread.
static void follow(void *context, const struct conclave_observer *observer) {
    (void)context;
    if (observer->status != CONCLAVE_OK)
        fprintf(stderr, "%s\n", conclave_status_sentence(observer->status));
    else if (!observer->known)
        fprintf(stderr, "leader: not known, because the cluster is silent\n");
    else
        fprintf(stderr, "leader: %s\n", observer->token ? observer->value : "nobody");
}

// One transaction: both keys change, and only while this process leads.
static void work(conclave_t *c, const struct conclave_grant *grant, const char *me) {
    const struct conclave_step steps[] = {
        {.kind = CONCLAVE_IF_GRANT, .grant = grant},
        {.kind = CONCLAVE_DO_ADD, CONCLAVE_NAMED("{db}/runs"), .addend = 1},
        {.kind = CONCLAVE_DO_PUT,
         CONCLAVE_NAMED("{db}/by"),
         .value = me,
         .value_length = strlen(me)},
    };
    const struct conclave_result *result = NULL;
    enum conclave_status status = conclave_transact(c, steps, 3, &result);
    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    conclave_free(result);
    usleep(100000);
}

// Waits for the lead, and works until it is lost. CONCLAVE_OK: this process has led.
static enum conclave_status lead(conclave_t *c, const char *me) {
    struct conclave_lease_options lease = {.ttl_ms = 5000};
    struct conclave_grant_options options = {
        .kind = CONCLAVE_LEADERSHIP,
        .wait_ms = CONCLAVE_WAIT_FOREVER,
        .value = me,
        .value_length = (uint32_t)strlen(me),
    };
    enum conclave_status status = conclave_lease_open(c, &lease, &options.lease);
    if (status != CONCLAVE_OK) return status;
    struct conclave_grant grant;
    status = conclave_grant_acquire(c, "{db}", &options, &grant);
    while (conclave_grant_held(&grant)) {
        conclave_watchdog(c, 10000); // the longest time for one step
        work(c, &grant, me);
    }
    (void)conclave_lease_close(c, options.lease);
    return status;
}

int main(int argc, char **argv) {
    const char *me = argc > 1 ? argv[1] : "";
    struct conclave_options options = {
        .endpoints = getenv("CONCLAVE_ENDPOINTS"),
        .name = "{db}", // chooses the group, if the cluster has several
        .background = true,
    };
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    struct conclave_observer observer;
    if (conclave_observer_start(c, "{db}", &observer, follow, NULL) != CONCLAVE_OK) return 1;
    for (;; sleep(1)) {
        enum conclave_status status = lead(c, me);
        if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    }
}
