// canary: a client of the public library that notices everything a cluster loses or does twice.
//
// It holds a lock from start to end, adds 1 to some counters in turn, and watches them. Each sum must be
// the one before plus 1, and the watch must report each addition once and in order. It prints a line
// "REVISION NAME SUM" for each addition, and at SIGTERM its longest pause on standard error.
#include <conclave.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define COUNTERS 64

static char names[COUNTERS][32];
static uint64_t added, watched;
static bool busy;
static volatile sig_atomic_t stop;

static void on_signal(int number) {
    stop = 1;
}

static void require(bool good, const char *what, uint64_t found) {
    if (good) return;
    fprintf(stderr, "canary: after %" PRIu64 " additions: %s (%" PRIu64 ")\n", added, what, found);
    exit(1);
}

static uint64_t now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void on_added(void *context, const struct conclave_result *result) {
    require(result->status == CONCLAVE_OK, conclave_status_name(result->status), 0);
    require((uint64_t)result->sum == added / COUNTERS + 1, "a wrong sum", (uint64_t)result->sum);
    printf("%" PRIu64 " %s %" PRId64 "\n", result->revision, names[added++ % COUNTERS],
           result->sum);
    busy = false;
}

static void on_event(void *context, const struct conclave_event *event) {
    uint64_t sum = strtoull(event->value, NULL, 10);
    require(strcmp(event->name, names[watched % COUNTERS]) == 0 && sum == watched / COUNTERS + 1,
            "the watch has skipped or repeated an event", watched);
    watched++;
}

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    require(false, "the watch has ended", status);
}

static void on_lost(void *context, uint64_t lease, enum conclave_status reason) {
    require(reason == CONCLAVE_CLOSED, "the lease is lost", reason);
}

static uint64_t work(conclave_t *handle) {
    uint64_t longest_ms = 0;
    while (!stop) {
        uint64_t began_ms = now_ms();
        busy = true;
        require(conclave_add_start(handle, names[added % COUNTERS], 1, on_added, NULL) ==
                    CONCLAVE_OK,
                "cannot add", 0);
        while (busy) {
            (void)poll(&(struct pollfd){.fd = conclave_fd(handle), .events = POLLIN}, 1,
                       conclave_timeout_ms(handle));
            conclave_process(handle);
        }
        if (now_ms() - began_ms > longest_ms) longest_ms = now_ms() - began_ms;
    }
    for (uint64_t until_ms = now_ms() + 10000; watched < added && now_ms() < until_ms;)
        conclave_pump(handle, 100);
    require(watched == added, "the watch is behind", watched);
    return longest_ms;
}

int main(int argc, char **argv) {
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    uint64_t watch = 0;
    struct conclave_grant_options lock = {0};
    struct conclave_grant grant = {0};
    if (argc != 3) return fprintf(stderr, "usage: canary ENDPOINTS {PREFIX}\n"), 2;
    const struct conclave_options options = {
        .endpoints = argv[1], .name = argv[2], .timeout_ms = 30000};
    const struct conclave_lease_options keep = {.ttl_ms = 20000, .on_lost = on_lost};
    require(conclave_open(&options, &handle, error) == CONCLAVE_OK, error, 0);
    require(conclave_lease_open(handle, &keep, &lock.lease) == CONCLAVE_OK &&
                conclave_grant_acquire(handle, argv[2], &lock, &grant) == CONCLAVE_OK,
            "no lock", 0);
    const struct conclave_watch all = {CONCLAVE_SPACE_KEY, argv[2],  true,
                                       grant.token,        on_event, on_end};
    require(conclave_watch_open(handle, &all, &watch) == CONCLAVE_OK, "no watch", 0);
    for (int i = 0; i < COUNTERS; i++) snprintf(names[i], sizeof names[i], "%.20s%02d", argv[2], i);
    signal(SIGTERM, on_signal);
    uint64_t longest_ms = work(handle);
    require(conclave_grant_held(&grant), "the lock is lost", grant.token);
    require(conclave_grant_release(&grant) == CONCLAVE_OK, "the cluster has lost the lock",
            grant.token);
    fprintf(stderr, "{\"group\": %u, \"additions\": %" PRIu64 ", \"longest_ms\": %" PRIu64 "}\n",
            conclave_group(handle), added, longest_ms);
    (void)conclave_watch_close(handle, watch);
    conclave_close(handle);
    return 0;
}
