#include "live.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

const char *live_conclave;
uint32_t live_groups = 1;
static pid_t cluster;
static char endpoints[100];

// False if the cluster has ended before it was ready, as it does when a port is in use.
static bool start_at(int port) {
    int out[2];
    char base[8], groups[8];
    int apart = (int)live_groups;
    (void)snprintf(base, sizeof base, "%d", port);
    (void)snprintf(groups, sizeof groups, "%d", apart);
    (void)snprintf(endpoints, sizeof endpoints, "127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", port,
                   port + apart, port + 2 * apart);
    if (pipe(out) != 0) return false;
    cluster = fork();
    if (cluster == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
        (void)dup2(out[1], STDOUT_FILENO);
        (void)close(out[0]);
        execl(live_conclave, live_conclave, "dev", "--durability", "memory", "--base-port", base,
              "--groups", groups, "--etcd-port", "0", NULL);
        _exit(127);
    }
    (void)close(out[1]);
    FILE *said = fdopen(out[0], "r"); // stays open, because the cluster continues to print
    char line[256];
    while (said && fgets(line, sizeof line, said)) {
        if (strncmp(line, "ready:", 6) == 0) return true;
    }
    if (said) (void)fclose(said);
    if (cluster > 0) (void)waitpid(cluster, NULL, 0);
    return false;
}

// The ports are below the fixed ones of the transcripts, and below those that the kernel hands out.
int live_start(void **state) {
    (void)state;
    for (int attempt = 0; attempt < 20; attempt++) {
        if (start_at(20000 + (int)((getpid() + attempt * 37) % 690) * 10)) return 0;
    }
    return -1;
}

int live_stop(void **state) {
    (void)state;
    int status = 0;
    if (kill(cluster, SIGTERM) != 0 || waitpid(cluster, &status, 0) != cluster) return -1;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? 0 : -1;
}

static long sleeps_of(int who) {
    struct rusage usage;
    assert_int_equal(getrusage(who, &usage), 0);
    return usage.ru_nvcsw;
}

bool live_pairs_wake_no_thread(void (*make_pair)(void *context), void *context) {
    const int pairs = 5;
    for (int run = 0; run < 1000; run++) {
        long all = sleeps_of(RUSAGE_SELF), own = sleeps_of(RUSAGE_THREAD);
        for (int i = 0; i < pairs; i++) make_pair(context);
        own = sleeps_of(RUSAGE_THREAD) - own;
        if (sleeps_of(RUSAGE_SELF) - all == own && own <= 2L * pairs) return true;
    }
    return false;
}

const char *live_endpoints(void) {
    return endpoints;
}

conclave_t *live_open(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = endpoints};
    conclave_t *handle = NULL;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) fail_msg("%s", error);
    return handle;
}

uint64_t live_lease(conclave_t *handle, uint64_t ttl_ms) {
    struct conclave_lease_options options = {.ttl_ms = ttl_ms};
    uint64_t lease = 0;
    ok(conclave_lease_open(handle, &options, &lease));
    return lease;
}

enum conclave_status live_lock(conclave_t *handle, const char *name, uint64_t lease,
                               uint64_t wait_ms, struct conclave_grant *grant) {
    const struct conclave_grant_options options = {.lease = lease, .wait_ms = wait_ms};
    struct conclave_grant unwanted;
    return conclave_grant_acquire(handle, name, &options, grant ? grant : &unwanted);
}

enum conclave_status live_share(conclave_t *handle, const char *name, uint64_t lease,
                                struct conclave_grant *grant) {
    const struct conclave_grant_options options = {.lease = lease, .kind = CONCLAVE_SHARED};
    struct conclave_grant unwanted;
    return conclave_grant_acquire(handle, name, &options, grant ? grant : &unwanted);
}

enum conclave_status live_try_token(conclave_t *handle, const char *name, uint64_t lease,
                                    enum conclave_lock_mode mode, uint64_t *token) {
    const struct conclave_request request = {.operation = CONCLAVE_OP_LOCK_ACQUIRE,
                                             .mode = (uint16_t)mode,
                                             .name = name,
                                             .name_length = strlen(name),
                                             .lease = lease};
    struct live_outcome outcome = {CONCLAVE_QUEUED};
    enum conclave_status status = conclave_call(handle, &request, live_note_outcome, &outcome);
    if (status != CONCLAVE_OK) return status;
    while (outcome.status == CONCLAVE_QUEUED) conclave_pump(handle, 1);
    if (token) *token = outcome.token;
    return outcome.status;
}

uint64_t live_counter(const conclave_t *handle, const char *name) {
    uint32_t i = 0;
    while (strcmp(conclave_client_counter_name(i), name) != 0) i++;
    return conclave_client_counter(handle, i);
}

enum conclave_status live_put(conclave_t *handle, const char *name, const char *text) {
    return conclave_key_put(handle, name, strlen(name), text, strlen(text), NULL, NULL);
}

enum conclave_status live_get_start(conclave_t *handle, const char *name, conclave_done_fn done,
                                    void *context) {
    return conclave_key_get_start(handle, name, strlen(name), 0, done, context);
}

void live_note_status(void *context, const struct conclave_result *result) {
    *(enum conclave_status *)context = result->status;
}

void live_note_outcome(void *context, const struct conclave_result *result) {
    struct live_outcome *outcome = context;
    outcome->token = result->token;
    outcome->count = result->count;
    outcome->grant = result->grant;
    outcome->status = result->status;
}

void live_expect(enum conclave_status status, enum conclave_status expected, const char *what,
                 const char *file, int line) {
    if (status == expected) return;
    print_error("%s: %s instead of %s\n", what, conclave_status_name(status),
                conclave_status_name(expected));
    _fail(file, line);
}
