// Leader election: of all processes that run this program, one works and the others stand by.
//
//     cc leader.c -o leader $(pkg-config --cflags --libs conclave)
//     export CONCLAVE_ENDPOINTS=127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102
//     ./leader 10.0.0.5 & ./leader 10.0.0.6 &
//
// If the leader loses its connection to the cluster, it stops working before another process can
// lead. It then exits, because half-finished work in its memory may be out of date. Let systemd
// restart it, and it stands by again. Exit status: 0 stopped by a signal; 1 leadership lost, or
// never won.
#include <conclave.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static volatile sig_atomic_t told_to_end;

static void on_signal(int number) {
    told_to_end = number;
}

// One piece of work. It must be shorter than the lease's margin, which is at most a second by
// default (see .margin_ms). Send the token with everything you write: paused_holder.c shows why.
static void work_a_little(uint64_t token) {
    (void)token;
}

static enum conclave_status stand_by(conclave_t *c, const char *address, uint64_t *lease,
                                     struct conclave_grant *grant) {
    struct conclave_lease_options keep = {.ttl_ms = 3000};
    struct conclave_grant_options options = {
        .kind = CONCLAVE_LEADERSHIP,
        .wait_ms = CONCLAVE_WAIT_FOREVER,
        .value = address, // `conclave leader scheduler` prints it
        .value_length = (uint32_t)strlen(address),
    };
    enum conclave_status status = conclave_lease_open(c, &keep, lease);
    if (status != CONCLAVE_OK) return status;
    fprintf(stderr, "standing by\n");
    options.lease = *lease;
    return conclave_grant_acquire(c, "scheduler", &options, grant);
}

int main(int argc, char **argv) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    uint64_t lease = 0;
    struct conclave_grant grant;
    enum conclave_status status = stand_by(c, argc > 1 ? argv[1] : "", &lease, &grant);
    if (status != CONCLAVE_OK) return fprintf(stderr, "%s\n", conclave_status_sentence(status)), 1;
    (void)signal(SIGTERM, on_signal); // from now on, hand over before the exit
    fprintf(stderr, "token %" PRIu64 ": leading\n", grant.token);
    bool leading = true;
    while (leading && !told_to_end) {
        work_a_little(grant.token);
        conclave_pump(c, 20); // or a sleep
        leading = conclave_grant_held(&grant);
    }
    fprintf(stderr, "token %" PRIu64 ": %s\n", grant.token,
            leading ? "handed over" : "lost the lead");
    (void)conclave_lease_close(c, lease); // the next process can lead at once
    conclave_close(c);
    return leading ? 0 : 1;
}
