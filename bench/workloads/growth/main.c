// growth_client: the client of `scripts/bench growth`. It fills a cluster with objects and then
// measures on command, so that bench/cluster/growth.py can alternate between two clusters.
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kinds.h"

#define OBJECTS_MAX 4000000u
#define ASK_MS      2u // how often `await` asks

static const char help[] =
    "usage: growth_client HOST:PORT,... keys|locks|leases|watchers|waiters COUNT\n"
    "Creates COUNT objects (at least 512, at most 4000000). Then it reads commands from standard\n"
    "input. It prints a line of JSON when the objects exist, and one for each command:\n"
    "  measure SECONDS        writes to random objects, with 512 writes in flight\n"
    "  await HOST:PORT INDEX  waits until this node has applied the log entry INDEX\n\n"
    "Exit status: 0 done; 1 an operation failed; 2 usage.\n"
    "example: echo measure 2 | growth_client 127.0.0.1:7100 keys 10000\n";

static void measure(double seconds) {
    struct figures figures = run_measure(seconds);
    printf("{\"rate\": %.0f, \"longest_ms\": %.2f, \"operations\": %" PRIu64
           ", \"lost_watches\": %" PRIu64 "}\n",
           (double)figures.operations / seconds, figures.longest_s * 1e3, figures.all,
           figures.lost_watches);
}

// A starting node answers late. Each question is a new one, so no back-off delays the result.
static void on_status(void *applied, const struct conclave_result *result) {
    if (result->status == CONCLAVE_OK) *(uint64_t *)applied = result->node->applied;
}

static void await_applied(const char *endpoint, uint64_t index) {
    conclave_t *handle =
        workload_open((struct conclave_options){.endpoints = endpoint, .timeout_ms = 100});
    uint64_t applied = 0;
    while (applied < index) {
        (void)conclave_node_status_start(handle, 0, on_status, &applied);
        conclave_pump(handle, ASK_MS);
    }
    conclave_close(handle);
    printf("{\"applied\": %" PRIu64 "}\n", applied);
}

static void execute(const char *line) {
    double seconds;
    char endpoint[64];
    uint64_t index;
    if (sscanf(line, "measure %lf", &seconds) == 1 && seconds > 0)
        measure(seconds);
    else if (sscanf(line, "await %63s %" SCNu64, endpoint, &index) == 2)
        await_applied(endpoint, index);
    else
        errx(2, "unknown command; see growth_client --help");
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--help") == 0) return fputs(help, stdout), 0;
    if (argc != 4) return fputs(help, stderr), 2;
    const struct kind *kind = kind_find(argv[2]);
    char *end;
    unsigned long count = strtoul(argv[3], &end, 10);
    if (!kind || *end != '\0' || count > OBJECTS_MAX) return fputs(help, stderr), 2;

    setlinebuf(stdout);
    run_open(argv[1], kind, (uint32_t)count);
    printf("{\"objects\": %u}\n", run.count);
    for (char line[128]; fgets(line, sizeof line, stdin);) execute(line);
    run_close();
    return 0;
}
