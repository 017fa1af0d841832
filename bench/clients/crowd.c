// crowd: how soon many clients are served when they all return at once.
//
// Each client is a handle of the public library with its own socket and session, and with credentials its own
// ticket. All write once. Then the program prints "ready". For each line on standard input, all write again at the
// same moment, and it prints how many milliseconds that took.
#include <conclave.h>
#include <conclave/keys.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>

#define AT_FIRST 16u // handshakes at a time
#define EVENTS   256
// Timers are looked at in turn, for this many clients in each round.
#define TIMERS 64u

static conclave_t **handles;
static unsigned count, open_writes;
static int poller;

static double now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void require(bool holds, const char *otherwise) {
    if (holds) return;
    fprintf(stderr, "crowd: %s\n", otherwise);
    exit(1);
}

static void on_written(void *context, const struct conclave_result *result) {
    require(result->status == CONCLAVE_OK, conclave_status_name(result->status));
    open_writes--;
}

static void start_write(unsigned client) {
    char name[32];
    snprintf(name, sizeof name, "crowd/%u", client);
    require(conclave_put_start(handles[client], name, "x", 1, NULL, on_written, NULL) ==
                CONCLAVE_OK,
            "cannot write");
    open_writes++;
}

static void process(unsigned opened, int wait_ms) {
    static unsigned next;
    struct epoll_event events[EVENTS];
    int ready = epoll_wait(poller, events, EVENTS, wait_ms);
    for (int i = 0; i < ready; i++) conclave_process(events[i].data.ptr);
    for (unsigned i = 0; i < TIMERS && ready < EVENTS; i++) {
        next = (next + 1) % opened;
        if (conclave_timeout_ms(handles[next]) == 0) conclave_process(handles[next]);
    }
}

// The handles also ask for the members. A real client would read the answers.
static void settle(void) {
    for (double until_ms = now_ms() + 2000; now_ms() < until_ms;) process(count, 1);
}

static void open_all(const char *endpoints) {
    const struct conclave_options options = {.endpoints = endpoints, .timeout_ms = 60000};
    for (unsigned i = 0; i < count; i++) {
        char error[CONCLAVE_ERROR_BYTES];
        require(conclave_open(&options, &handles[i], error) == CONCLAVE_OK, error);
        struct epoll_event event = {EPOLLIN, {.ptr = handles[i]}};
        require(epoll_ctl(poller, EPOLL_CTL_ADD, conclave_fd(handles[i]), &event) == 0,
                "cannot poll");
        start_write(i);
        while (open_writes >= (i + 1 < count ? AT_FIRST : 1)) process(i + 1, 1);
    }
}

int main(int argc, char **argv) {
    struct rlimit files;
    char line[16];
    count = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    if (count == 0) return fprintf(stderr, "usage: crowd HOST:PORT,... CLIENTS\n"), 2;
    getrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    handles = calloc(count, sizeof(conclave_t *));
    poller = epoll_create1(0);
    require(handles != NULL && poller >= 0, "not enough memory");
    open_all(argv[1]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    settle();
    puts("ready");
    while (fgets(line, sizeof line, stdin) != NULL) {
        double began_ms = now_ms();
        for (unsigned i = 0; i < count; i++) start_write(i);
        while (open_writes > 0) process(count, 0);
        double took_ms = now_ms() - began_ms;
        settle();
        printf("%.0f\n", took_ms);
    }
    return 0;
}
