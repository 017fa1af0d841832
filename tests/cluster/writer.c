// writer KEY AT-ONCE PAUSE-MS: writes to a key in rounds, with a pause after each, until SIGTERM.
//
// It prints a line for every 100 writes. At the end it prints the time of the longest round but the
// first, and its client's counters. A write that fails ends it with status 1.
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clocks.h"
#include "conclave/agent.h"
#include "conclave/keys.h"

static volatile sig_atomic_t is_stopped;
static uint64_t started, finished;

static void stop(int number) {
    is_stopped = 1;
}

static void require(enum conclave_status status) {
    if (status == CONCLAVE_OK) return;
    fprintf(stderr, "writer: %s\n", conclave_status_name(status));
    exit(1);
}

static void on_put(void *context, const struct conclave_result *result) {
    require(result->status);
    if (++finished % 100 == 0) printf("written %" PRIu64 "\n", finished);
}

static uint64_t write_round(conclave_t *handle, const char *key, uint32_t count) { // returns its ms
    static const char value[900];
    uint64_t began_ns = clock_read_ns(CLOCK_MONOTONIC);
    for (uint32_t i = 0; i < count; i++, started++)
        require(conclave_key_put_start(handle, key, strlen(key), value, sizeof value, NULL, on_put,
                                       NULL));
    for (; finished < started; conclave_process(handle))
        poll(&(struct pollfd){conclave_fd(handle), POLLIN}, 1, conclave_timeout_ms(handle));
    return (clock_read_ns(CLOCK_MONOTONIC) - began_ns) / MS_NS;
}

int main(int argc, char **argv) {
    if (argc != 4) return 2;
    const struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                             .credentials = getenv("CONCLAVE_CREDENTIALS"),
                                             .operations = (uint32_t)atoi(argv[2]),
                                             .timeout_ms = 60000};
    uint64_t longest_ms = 0;
    conclave_t *handle;
    signal(SIGTERM, stop);
    setvbuf(stdout, NULL, _IOLBF, 0);
    require(conclave_open(&options, &handle, NULL));
    write_round(handle, argv[1], 1);
    for (; !is_stopped; conclave_pump(handle, (uint32_t)atoi(argv[3])))
        longest_ms = max_u64(longest_ms, write_round(handle, argv[1], options.operations));
    printf("writes = %" PRIu64 "\nlongest_ms = %" PRIu64 "\n", finished, longest_ms);
    for (uint32_t i = 0; conclave_client_counter_name(i) != NULL; i++)
        printf("%s = %" PRIu64 "\n", conclave_client_counter_name(i),
               conclave_client_counter(handle, i));
    conclave_close(handle);
    return 0;
}
