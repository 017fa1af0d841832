// watchers KEY FIRST-ADDRESS COUNT: so many clients watch a key, from IPv4 addresses in a row.
//
// A value counts by the number with which it begins. The program prints a line for each value that
// all clients have had. See watchers.py.
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#include "clocks.h"
#include "conclave/keys.h"
#include "conclave/watch.h"

#define VALUES       4096u // that some clients have had, and others not yet
#define STARTING_MAX 32u   // clients that wait for their first value
#define TIMERS_MS    20

static struct watcher {
    conclave_t *handle;
    uint64_t due_ns;
    bool has_begun;
} * watchers;
static struct spread {
    uint64_t number, first_ns;
    uint32_t arrivals;
} spreads[VALUES];
static uint32_t total, opened, begun;
static int poller;

static void require(bool holds, const char *what) {
    if (holds) return;
    fprintf(stderr, "watchers: %s has failed\n", what);
    exit(1);
}

static uint64_t now_ns(void) {
    return clock_read_ns(CLOCK_MONOTONIC);
}

static void on_event(void *context, const struct conclave_event *event) {
    struct watcher *watcher = context;
    char text[21] = "";
    if (event->what != CONCLAVE_PUT) return;
    begun += !watcher->has_begun;
    watcher->has_begun = true;
    memcpy(text, event->value, min_u64(event->value_length, sizeof text - 1));
    uint64_t number = strtoull(text, NULL, 10);
    struct spread *spread = &spreads[number % VALUES];
    if (spread->arrivals == 0 || spread->number != number)
        *spread = (struct spread){.number = number, .first_ns = now_ns()};
    if (++spread->arrivals == total)
        printf("all have %llu within %llu ms\n", (unsigned long long)number,
               (unsigned long long)((now_ns() - spread->first_ns) / MS_NS));
}

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    fprintf(stderr, "watchers: a watch has ended: %s\n", conclave_status_name(status));
    exit(1);
}

static void drive(struct watcher *watcher) {
    conclave_process(watcher->handle);
    int wait_ms = conclave_timeout_ms(watcher->handle);
    watcher->due_ns = wait_ms < 0 ? UINT64_MAX : now_ns() + (uint64_t)wait_ms * MS_NS;
}

static void open_watcher(struct watcher *watcher, const char *key, uint32_t address) {
    const struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                             .timeout_ms = 60000,
                                             .operations = 4,
                                             .leases = 1,
                                             .locks = 1,
                                             .watches = 1};
    const struct conclave_keys_watch_options watch = {.name = key,
                                                      .name_length = strlen(key),
                                                      .present = true,
                                                      .on_event = on_event,
                                                      .on_end = on_end,
                                                      .context = watcher};
    const struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    struct epoll_event readable = {.events = EPOLLIN, .data.ptr = watcher};
    require(conclave_open(&options, &watcher->handle, NULL) == CONCLAVE_OK, "conclave_open");
    int fd = conclave_fd(watcher->handle);
    require(bind(fd, (const struct sockaddr *)&own, sizeof own) == 0, "bind");
    require(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &readable) == 0, "epoll_ctl");
    require(conclave_keys_watch(watcher->handle, &watch, NULL) == CONCLAVE_OK, "the watch");
    drive(watcher);
}

int main(int argc, char **argv) {
    struct in_addr first;
    struct rlimit files;
    require(argc == 4 && inet_pton(AF_INET, argv[2], &first) == 1, "reading the arguments");
    require(getrlimit(RLIMIT_NOFILE, &files) == 0, "getrlimit");
    total = (uint32_t)strtoul(argv[3], NULL, 10);
    files.rlim_cur = files.rlim_max = max_u64(files.rlim_max, total + 64);
    require(setrlimit(RLIMIT_NOFILE, &files) == 0, "raising the limit of open files");
    require((watchers = calloc(total, sizeof *watchers)) != NULL, "calloc");
    poller = epoll_create1(0);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (uint64_t timers_ns = 0;;) {
        struct epoll_event ready[256];
        for (; opened < total && opened < begun + STARTING_MAX; opened++)
            open_watcher(&watchers[opened], argv[1], ntohl(first.s_addr) + opened);
        int count = epoll_wait(poller, ready, sizeof ready / sizeof *ready, TIMERS_MS);
        for (int i = 0; i < count; i++) drive(ready[i].data.ptr);
        if (now_ns() < timers_ns) continue;
        timers_ns = now_ns() + TIMERS_MS * MS_NS;
        for (uint32_t i = 0; i < opened; i++)
            if (watchers[i].due_ns < timers_ns) drive(&watchers[i]);
    }
}
