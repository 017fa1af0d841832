// hoarder: takes all the locks and claims that a cluster with the default limits has left,
// and keeps them until it is killed. It prints "full" when it has asked for everything.
//
// A handle has limits of its own, so it takes many. Some hold all locks, 65,536 under one lease.
// The others wait for these locks, with leases that outlive the first ones.
//
// hoarder LEASE...: binds 65,536 keys to each of these leases instead, and ends.
//
// hoarder leases: takes all leases instead, and ends. They run out at the same moment.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#include "clocks.h"
#include "conclave/keys.h"
#include "conclave/leases.h"

#define HOLDERS        16u
#define WAITERS        1024u // an acquire of several names looks at all open ones of its handle
#define HANDLES        (HOLDERS + WAITERS)
#define LOCKS          65536u // of a handle
#define ACQUIRES_MAX   16u    // that a holder has open
#define KEYS           65536u // of a lease
#define STEPS          2048u
#define LONGEST        2u // so many leases have the longest names and values, which fill the pieces
#define OPEN_MAX       256u
#define TTL_MS         15000u
#define WAITERS_TTL_MS 20000u
#define LEASES         (1u << 20)
#define LEASES_END_MS  30000u // after the first grant

static conclave_t *handles[HANDLES];
static uint32_t handle_count, open_operations;
static uint64_t timers_ns;
static int poller;

static void require(enum conclave_status status, const char *what) {
    if (status == CONCLAVE_OK) return;
    fprintf(stderr, "hoarder: %s: %s\n", what, conclave_status_name(status));
    exit(1);
}

static void on_lost(void *context, uint64_t lease, enum conclave_status reason) {
    require(reason, "a lease is lost");
}

static void on_done(void *context, const struct conclave_result *result) {
    if (result->status != CONCLAVE_FULL) require(result->status, "an operation");
    open_operations--;
}

static void on_wait_done(void *context, const struct conclave_result *result) {
    if (result->status != CONCLAVE_FULL) require(result->status, "a wait");
}

static void drive(int wait_ms) {
    struct epoll_event ready[HANDLES];
    if (clock_read_ns(CLOCK_MONOTONIC) >= timers_ns) {
        for (uint32_t i = 0; i < handle_count; i++)
            if (conclave_timeout_ms(handles[i]) == 0) conclave_process(handles[i]);
        timers_ns = clock_read_ns(CLOCK_MONOTONIC) + 10 * MS_NS;
    }
    conclave_process(handles[handle_count - 1]); // it sends what has just been started
    int count = epoll_wait(poller, ready, HANDLES, wait_ms);
    for (int i = 0; i < count; i++) conclave_process(ready[i].data.ptr);
}

static void drive_until_open(uint32_t most) {
    while (open_operations > most) drive(1);
}

static conclave_t *open_handle(uint32_t operations, uint32_t locks) {
    const struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                             .timeout_ms = 60000,
                                             .operations = operations,
                                             .leases = 1,
                                             .locks = locks,
                                             .polled = true};
    conclave_t **handle = &handles[handle_count++];
    require(conclave_open(&options, handle, NULL), "conclave_open");
    struct epoll_event readable = {.events = EPOLLIN, .data.ptr = *handle};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, conclave_fd(*handle), &readable) != 0) abort();
    return *handle;
}

static void take_locks(uint32_t from, uint32_t count, bool waits) {
    conclave_t *handle = open_handle(waits ? count / CONCLAVE_ALL_MAX : ACQUIRES_MAX, count);
    const struct conclave_lease_options lease = {waits ? WAITERS_TTL_MS : TTL_MS,
                                                 .on_lost = on_lost};
    char names[CONCLAVE_ALL_MAX][16];
    const char *more[CONCLAVE_ALL_MAX];
    struct conclave_grant_options options = {.wait_ms = waits ? CONCLAVE_WAIT_FOREVER : 0,
                                             .more_names = more + 1,
                                             .more_count = CONCLAVE_ALL_MAX - 1};
    require(conclave_lease_open(handle, &lease, &options.lease), "a lease");
    for (uint32_t first = from; first < from + count; first += CONCLAVE_ALL_MAX) {
        for (uint32_t i = 0; i < CONCLAVE_ALL_MAX; i++) {
            snprintf(names[i], sizeof names[i], "%08x", (first + i) * 2654435761u);
            more[i] = names[i];
        }
        require(conclave_grant_acquire_start(handle, names[0], &options,
                                             waits ? on_wait_done : on_done, NULL),
                "an acquire");
        open_operations += !waits;
        drive_until_open(ACQUIRES_MAX - 1);
    }
    drive(0);
    drive_until_open(0);
}

static void take_leases(conclave_t *handle) {
    uint64_t end_ns = clock_read_ns(CLOCK_MONOTONIC) + LEASES_END_MS * MS_NS;
    for (uint32_t i = 0; i < LEASES; i++) {
        uint64_t now_ns = clock_read_ns(CLOCK_MONOTONIC);
        if (now_ns >= end_ns) require(CONCLAVE_TIMEOUT, "the leases");
        const struct conclave_lease_options lease = {(uint32_t)((end_ns - now_ns) / MS_NS)};
        conclave_batch_begin(handle);
        require(conclave_lease_grant_with_start(handle, &lease, on_done, NULL), "a lease");
        if (++open_operations < OPEN_MAX) continue;
        conclave_batch_end(handle);
        drive_until_open(OPEN_MAX / 2);
    }
    conclave_batch_end(handle);
    drive_until_open(0);
}

// The names are scattered, so that their order is not that of the memory.
static void bind_keys(conclave_t *handle, uint32_t number, uint64_t lease) {
    static struct conclave_step steps[STEPS];
    static char names[STEPS][CONCLAVE_NAME_MAX + 1], value[CONCLAVE_VALUE_MAX];
    bool is_long = number < LONGEST;
    for (uint32_t key = 0; key < KEYS; key++) {
        char *name = names[key % STEPS];
        snprintf(name, sizeof *names, "%02u/%08x/%0*d", number % 100, key * 2654435761u,
                 is_long ? CONCLAVE_NAME_MAX - 12 : 1, 0);
        steps[key % STEPS] = (struct conclave_step){CONCLAVE_DO_PUT,
                                                    .name = name,
                                                    .name_length = strlen(name),
                                                    .value = value,
                                                    .value_length = is_long ? sizeof value : 1,
                                                    .lease = lease};
        if (key % STEPS < STEPS - 1) continue;
        const struct conclave_result *result;
        require(conclave_transact(handle, steps, STEPS, &result), "a transaction");
        conclave_free(result);
    }
}

int main(int argc, char **argv) {
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    poller = epoll_create1(0);
    if (argc > 1) {
        conclave_t *handle = open_handle(OPEN_MAX, 1);
        if (strcmp(argv[1], "leases") == 0)
            take_leases(handle);
        else
            for (int i = 1; i < argc; i++)
                bind_keys(handle, (uint32_t)i - 1, strtoull(argv[i], NULL, 10));
        conclave_close(handle);
        return 0;
    }
    const uint32_t share = HOLDERS * LOCKS / WAITERS;
    for (uint32_t i = 0; i < HOLDERS; i++) take_locks(i * LOCKS, LOCKS, false);
    for (uint32_t i = 0; i < WAITERS; i++) take_locks(i * share, share, true);
    drive_until_open(0);
    puts("full");
    fflush(stdout);
    for (;;) drive(10);
}
