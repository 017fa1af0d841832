// watch_conclave, watch_etcd: how long after the start of a put a watcher hears of it, in a cluster
// that is otherwise idle.
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "clocks.h"
#include "system.h"

#define SETTLE_US   300000 // until the watch is open
#define PAUSE_US    10000 // at least, and up to twice that, so puts are not in step with heartbeats
#define PATIENCE_US 10000000

static const char help[] = "usage: %s LEADER NODE PUTS\n"
                           "Writes a key at LEADER and watches it at NODE (both HOST:PORT). For "
                           "each put, prints a line of\n"
                           "JSON with the microseconds until the reply and until the event.\n\n"
                           "Exit status: 0 done; 1 an operation failed; 2 usage.\n";

static double heard_us[CLIENTS];

static double now_us(void) {
    return (double)clock_read_ns(CLOCK_MONOTONIC) / 1e3;
}

void on_heard(enum client client) {
    heard_us[client] = now_us();
}

static void process_clients(void) {
    struct pollfd polls[CLIENTS] = {{system_fd(WRITER), POLLIN}, {system_fd(WATCHER), POLLIN}};
    int ready = poll(polls, CLIENTS, 5);
    for (enum client client = 0; client < CLIENTS; client++)
        if (ready == 0 || polls[client].revents != 0) system_process(client);
}

static void rest(double us) {
    for (double until_us = now_us() + us; now_us() < until_us;) process_clients();
}

static void measure_put(void) {
    double began_us = now_us();
    system_start_put();
    while (heard_us[WRITER] < began_us || heard_us[WATCHER] < began_us) {
        if (now_us() > began_us + PATIENCE_US) errx(1, "no reply or no event: check the nodes");
        process_clients();
    }
    printf("{\"reply_us\": %.1f, \"event_us\": %.1f}\n", heard_us[WRITER] - began_us,
           heard_us[WATCHER] - began_us);
}

int main(int argc, char **argv) {
    long count = argc == 4 ? strtol(argv[3], NULL, 10) : 0;
    if (count < 1) return fprintf(stderr, help, argv[0]), 2;
    system_open(argv + 1);
    rest(SETTLE_US);
    for (long i = 0; i < count; i++) {
        rest(PAUSE_US * (1 + drand48()));
        measure_put();
    }
    return 0;
}
