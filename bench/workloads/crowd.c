// crowd: how soon many clients are served when they all come at once, and whether they keep their leases.
//
// Each client is a handle of the public library with its own socket and session, and with credentials its own
// ticket. The program answers each line of standard input with one line:
//
//   write         All clients write at the same moment. The answer has the milliseconds until the last one was
//                 served, and that time in milliseconds since 1970. The first write includes the handshakes.
//   lease TTL_MS  Each client opens a lease. The answer is "ready".
//   keep SECONDS  The clients renew their leases for so long. The answer is the number of lost leases.
//   handshakes    The answer is the number of handshakes that the endpoints have counted since their start. The
//                 first client asks them, so this needs no further handshake.
#include <conclave/keys.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#include "tool.h"

#define TIMEOUT_MS     300000u
#define LEASES_AT_ONCE 16u
#define EVENTS         256
// Timers are looked at in turn, for this many clients in each round.
#define TIMERS 64u

static conclave_t **handles;
static unsigned count, open_operations, lost_leases;
static int poller;

static double now_ms(clockid_t clock) {
    return (double)clock_read_ns(clock) / 1e6;
}

static void on_done(void *context, const struct conclave_result *result) {
    workload_require(result->status, "a client");
    open_operations--;
}

static void on_lost(void *context, uint64_t lease, enum conclave_status reason) {
    lost_leases++;
}

static void note_start(enum conclave_status status) {
    workload_require(status, "a client");
    open_operations++;
}

static void process(int wait_ms) {
    static unsigned next;
    struct epoll_event events[EVENTS];
    int ready = epoll_wait(poller, events, EVENTS, wait_ms);
    for (int i = 0; i < ready; i++) conclave_process(events[i].data.ptr);
    for (unsigned i = 0; i < TIMERS && ready < EVENTS; i++) {
        next = (next + 1) % count;
        if (conclave_timeout_ms(handles[next]) == 0) conclave_process(handles[next]);
    }
}

static void process_for(double ms) {
    for (double until_ms = now_ms(CLOCK_MONOTONIC) + ms; now_ms(CLOCK_MONOTONIC) < until_ms;)
        process(1);
}

static void write_all(void) {
    double began_ms = now_ms(CLOCK_MONOTONIC);
    for (unsigned i = 0; i < count; i++) {
        char name[32];
        size_t length = (size_t)snprintf(name, sizeof name, "crowd/%u", i);
        note_start(conclave_key_put_start(handles[i], name, length, "x", 1, NULL, on_done, NULL));
    }
    while (open_operations > 0) process(0);
    double took_ms = now_ms(CLOCK_MONOTONIC) - began_ms, end_ms = now_ms(CLOCK_REALTIME);
    process_for(2000); // the handles also ask for the members, and a real client reads the answers
    printf("%.0f %.0f\n", took_ms, end_ms);
}

static void lease_all(unsigned ttl_ms) {
    const struct conclave_lease_options options = {.ttl_ms = ttl_ms, .on_lost = on_lost};
    for (unsigned i = 0; i < count; i++) {
        note_start(conclave_lease_open_start(handles[i], &options, on_done, NULL));
        while (open_operations >= (i + 1 < count ? LEASES_AT_ONCE : 1)) process(1);
    }
    puts("ready");
}

static void keep_leases(unsigned seconds) {
    process_for(seconds * 1e3);
    printf("%u\n", lost_leases);
}

static uint64_t handshakes_of(uint32_t endpoint) {
    struct conclave_counter counters[64];
    uint32_t listed = 1;
    for (uint64_t skip = 0, all; listed > 0; skip += listed) {
        enum conclave_status status =
            conclave_node_counters(handles[0], endpoint, skip, counters,
                                   sizeof counters / sizeof *counters, &listed, &all);
        workload_require(status, "counters");
        for (uint32_t i = 0; i < listed; i++)
            if (strcmp(counters[i].name, "security.handshakes") == 0) return counters[i].value;
    }
    errx(1, "a node has no counter security.handshakes");
}

static void count_handshakes(void) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < conclave_endpoint_count(handles[0]); i++) sum += handshakes_of(i);
    printf("%ju\n", (uintmax_t)sum);
}

static void open_all(const char *endpoints) {
    const struct conclave_options options = {
        .endpoints = endpoints,
        .timeout_ms = TIMEOUT_MS,
        .polled = true}; // thousands of handles, which must not have a thread each
    for (unsigned i = 0; i < count; i++) {
        handles[i] = workload_open(options);
        struct epoll_event event = {EPOLLIN, {.ptr = handles[i]}};
        if (epoll_ctl(poller, EPOLL_CTL_ADD, conclave_fd(handles[i]), &event) != 0)
            err(1, "cannot poll");
    }
}

int main(int argc, char **argv) {
    struct rlimit files;
    char line[32];
    count = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    if (count == 0) return fprintf(stderr, "usage: crowd HOST:PORT,... CLIENTS\n"), 2;
    getrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    handles = calloc(count, sizeof(conclave_t *));
    poller = epoll_create1(0);
    if (handles == NULL || poller < 0) errx(1, "not enough memory");
    open_all(argv[1]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (unsigned number; fgets(line, sizeof line, stdin) != NULL;) {
        if (strcmp(line, "write\n") == 0)
            write_all();
        else if (sscanf(line, "lease %u", &number) == 1)
            lease_all(number);
        else if (sscanf(line, "keep %u", &number) == 1)
            keep_leases(number);
        else if (strcmp(line, "handshakes\n") == 0)
            count_handshakes();
        else
            errx(1, "a line must be write, lease TTL_MS, keep SECONDS or handshakes");
    }
    return 0;
}
