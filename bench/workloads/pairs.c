// pairs: measures how long one client takes to acquire and release a lock.
//
// There is always one request in flight. Papers call this result "latency with one client". The
// program also checks every reply. If a token does not rise, or the lock is lost although its lease
// is valid, the figures are worthless, and the program ends with status 3.
//
// A request without a reply is sent again, with the same sequence number. So it is
// not executed twice, and a change of leader shows as a long time instead of an error. If there is
// no reply in time, the outcome is unknown, and the program ends with status 1.
#include <getopt.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "locker.h"
#include "pairs_report.h"
#include "wire_client.h"

#define PAIRS_MAX 100000000ull // each takes 16 bytes of memory

struct arguments {
    uint64_t pairs;
    double seconds; // 0: no limit
    struct locker_options locker;
    bool json;
};

// Runs until all pairs are done or the time is over. Fills in `result`.
static void run_pairs(const struct arguments *a, struct pairs_result *result) {
    uint64_t begun_ns = wire_client_now_ns(), last_ns = begun_ns;
    uint64_t end_ns = a->seconds > 0 ? begun_ns + (uint64_t)(a->seconds * 1e9) : UINT64_MAX;
    while (result->pairs < a->pairs && last_ns < end_ns) {
        uint64_t t0 = wire_client_now_ns();
        locker_acquire();
        uint64_t t1 = wire_client_now_ns();
        locker_release();
        uint64_t t2 = wire_client_now_ns();
        result->acquire_ns[result->pairs] = t1 - t0;
        result->pair_ns[result->pairs++] = t2 - t0;
        // An outage can begin in both parts of a pair.
        if (t1 - last_ns > result->pause_ns) result->pause_ns = t1 - last_ns;
        if (t2 - t1 > result->pause_ns) result->pause_ns = t2 - t1;
        last_ns = t2;
    }
    result->seconds = (double)(last_ns - begun_ns) / 1e9;
    result->resent = locker_resent();
}

// ---------------------------------------------------------------- arguments

static const char help[] =
    "usage: pairs -e HOST:PORT,... [options]\n"
    "Acquires and releases one lock, one request at a time, and prints the latency.\n\n"
    "  -e LIST            nodes, IPv4 addresses and ports\n"
    "  -n COUNT           pairs to run (default 20000)\n"
    "  -t SECONDS         stop after this long even if not all are done\n"
    "  --patience SECONDS timeout of a request (default 20)\n"
    "  --bare             write the packets directly instead of using the public library\n"
    "  -l ADDR:PORT       address of this client; required with --eal, otherwise implies --bare\n"
    "  --eal ARGS         use a DPDK port with these EAL arguments instead of a kernel socket\n"
    "  --device NAME      its network device (default: the only one)\n"
    "  -w simple|json     output format (default simple)\n\n"
    "Exit status: 0 done; 1 could not start or finish; 2 usage; 3 the service gave a wrong "
    "answer.\n"
    "example: pairs -e 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103 -n 20000\n";

static void exit_with_usage(const char *what, const char *value) {
    fprintf(stderr, "pairs: %s, and not '%s'; see pairs --help\n", what, value);
    exit(EXIT_USAGE);
}

static double parse_seconds(const char *text, const char *what) {
    char *end;
    double seconds = strtod(text, &end);
    if (*end != 0 || !(seconds > 0) || seconds > 1e6) exit_with_usage(what, text);
    return seconds;
}

static uint64_t parse_count(const char *text) {
    char *end;
    uint64_t count = strtoull(text, &end, 10);
    if (*end != 0 || count == 0 || count > PAIRS_MAX)
        exit_with_usage("-n takes a number from 1 to 100000000", text);
    return count;
}

static bool parse_format(const char *text) {
    if (strcmp(text, "json") != 0 && strcmp(text, "simple") != 0)
        exit_with_usage("-w takes simple or json", text);
    return strcmp(text, "json") == 0;
}

static void parse_option(struct arguments *a, int option, char *value) {
    switch (option) {
    case 'e':
        a->locker.endpoints = value;
        break;
    case 'B':
        a->locker.bare = true;
        break;
    case 'n':
        a->pairs = parse_count(value);
        break;
    case 't':
        a->seconds = parse_seconds(value, "-t takes seconds above 0");
        break;
    case 'P':
        a->locker.patience = parse_seconds(value, "--patience takes seconds above 0");
        break;
    case 'l':
        a->locker.own = value;
        break;
    case 'E':
        a->locker.eal = value;
        break;
    case 'D':
        a->locker.device = value;
        break;
    case 'w':
        a->json = parse_format(value);
        break;
    case 'h':
        fputs(help, stdout);
        exit(EXIT_DONE);
    default:
        fputs(help, stderr);
        exit(EXIT_USAGE);
    }
}

int main(int argc, char **argv) {
    struct arguments a = {.pairs = 20000, .locker.patience = 20};
    static const struct option options[] = {
        {"eal", required_argument, NULL, 'E'},      {"device", required_argument, NULL, 'D'},
        {"patience", required_argument, NULL, 'P'}, {"bare", no_argument, NULL, 'B'},
        {"help", no_argument, NULL, 'h'},           {0}};
    for (int o; (o = getopt_long(argc, argv, "e:n:t:l:w:h", options, NULL)) != -1;)
        parse_option(&a, o, optarg);
    if (a.locker.endpoints == NULL || optind != argc) {
        fputs(help, stderr);
        return EXIT_USAGE;
    }
    if (a.locker.own && !a.locker.eal) a.locker.bare = true; // the library can't bind its socket
    // Allocate all memory before the first pair. With calloc(), there would be a page fault every
    // 512 pairs.
    struct pairs_result result = {.acquire_ns = calloc(a.pairs, sizeof *result.acquire_ns),
                                  .pair_ns = calloc(a.pairs, sizeof *result.pair_ns)};
    if (result.acquire_ns == NULL || result.pair_ns == NULL) {
        fprintf(stderr, "pairs: no memory for %" PRIu64 " samples: ask for fewer with -n\n",
                a.pairs);
        return EXIT_UNFINISHED;
    }
    locker_open(&a.locker);
    run_pairs(&a, &result);
    locker_close();
    if (result.pairs > 0) pairs_print(&result, a.json);
    free(result.acquire_ns);
    free(result.pair_ns);
    return result.pairs > 0 ? EXIT_DONE : EXIT_UNFINISHED;
}
