// load: measures the same operations with Conclave and other systems, in the same way. run.h
// explains the measurement. Each driver knows how its system performs an operation.
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>

#include "report.h"

enum { EXIT_DONE, EXIT_UNFINISHED, EXIT_USAGE, EXIT_LACKS };

#define LEASES_MAX  4000000u
#define TTL_MIN_MS  60000u // longer than the run and a failover
#define PATIENCE_NS 10000000000ull

static const char help[] =
    "usage: load -d DRIVER -e HOST:PORT,... [options]\n"
    "Measures one mix of operations with one system: latency, throughput and CPU time.\n\n"
    "  -d, --driver NAME      the system; --drivers lists them\n"
    "  -e, --endpoints LIST   its nodes\n"
    "  -m, --mix NAME         the operation (default lock); --mixes lists them\n"
    "  -c, --clients N        operations in flight, or at most in an open loop (default 1)\n"
    "  -r, --rate N           open loop: start N operations per second, also if the system is\n"
    "                         slower (default: closed loop)\n"
    "      --even             at even intervals, not as a Poisson process\n"
    "      --together N       start N operations at a time, like a client that works in ticks\n"
    "  -t, --seconds N        length of the measurement (default 5)\n"
    "      --warm N           length of the warm-up before it (default 1)\n"
    "      --contenders N     clients that use the same name, in mixes with contention\n"
    "                         (default: all)\n"
    "      --leases N         for keepalive and renewals (default: one for each client)\n"
    "      --connections N    if the system has connections (default 4)\n"
    "      --replicas N       redis: wait for N replicas after each burst of writes\n"
    "      --pids ID,ID       process ids of the servers, to measure their CPU time\n"
    "      --own ADDR:PORT --eal ARGS --device NAME   conclave: use a DPDK port\n"
    "      --bare             conclave: use a minimal client instead of the library; --own "
    "without\n"
    "                         --eal implies it\n"
    "      --group N          conclave: use names of group N (from 0)\n"
    "  -w, --write FORMAT     simple or json (default simple)\n\n"
    "Exit status: 0 done; 1 could not start; 2 usage; 3 the system does not have the operation.\n"
    "example: load -d conclave -e 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103 -c 64\n";

struct arguments {
    const struct driver_kind *kind;
    struct driver_options driver;
    struct run_options run;
    bool json, bare;
};

static void exit_with_usage(const char *what, const char *value) {
    fprintf(stderr, "load: %s, not '%s'; see load --help\n", what, value);
    exit(EXIT_USAGE);
}

static double parse_number(const char *text, double least, double most, const char *what) {
    char *end;
    double value = strtod(text, &end);
    if (*text == 0 || *end != 0 || !(value >= least && value <= most)) exit_with_usage(what, text);
    return value;
}

static uint32_t parse_count(const char *text, uint32_t most, const char *what) {
    return (uint32_t)parse_number(text, 1, most, what);
}

// ---------------------------------------------------------------- lists

static void list_drivers(void) {
    for (const struct driver_kind *const *kind = driver_kinds; *kind != NULL; kind++) {
        printf("%-15s %s\n", (*kind)->name, (*kind)->summary);
        for (const struct mix *mix = mixes; mix->name != NULL; mix++) {
            const char *lacks = mix_lacks(mix, *kind);
            if (lacks != NULL) printf("%-15s   not %s: %s\n", "", mix->name, lacks);
        }
    }
    exit(EXIT_DONE);
}

static void list_mixes(void) {
    for (const struct mix *mix = mixes; mix->name != NULL; mix++)
        printf("%-12s %s\n", mix->name, mix->summary);
    exit(EXIT_DONE);
}

// ---------------------------------------------------------------- arguments

static const struct driver_kind *find_driver(const char *name) {
    for (const struct driver_kind *const *kind = driver_kinds; *kind != NULL; kind++)
        if (strcmp((*kind)->name, name) == 0) return *kind;
    exit_with_usage("--driver takes a name from load --drivers", name);
    return NULL;
}

static void parse_pids(struct run_options *run, const char *text) {
    const char *at = text;
    while (*at != 0) {
        char *end;
        long pid = strtol(at, &end, 10);
        if (end == at || pid <= 0 || (*end != 0 && *end != ',') ||
            run->server_count == USAGE_SERVERS_MAX)
            exit_with_usage("--pids takes up to 16 process ids, separated by commas", text);
        run->servers[run->server_count++] = (pid_t)pid;
        at = end + (*end == ',');
    }
}

enum {
    EVEN = 256,
    TOGETHER,
    WARM,
    CONTENDERS,
    LEASES,
    CONNECTIONS,
    REPLICAS,
    PIDS,
    OWN,
    EAL,
    DEVICE,
    BARE,
    GROUP
};

static const struct option options[] = {{"driver", required_argument, NULL, 'd'},
                                        {"endpoints", required_argument, NULL, 'e'},
                                        {"mix", required_argument, NULL, 'm'},
                                        {"clients", required_argument, NULL, 'c'},
                                        {"rate", required_argument, NULL, 'r'},
                                        {"seconds", required_argument, NULL, 't'},
                                        {"write", required_argument, NULL, 'w'},
                                        {"even", no_argument, NULL, EVEN},
                                        {"together", required_argument, NULL, TOGETHER},
                                        {"warm", required_argument, NULL, WARM},
                                        {"contenders", required_argument, NULL, CONTENDERS},
                                        {"leases", required_argument, NULL, LEASES},
                                        {"connections", required_argument, NULL, CONNECTIONS},
                                        {"replicas", required_argument, NULL, REPLICAS},
                                        {"pids", required_argument, NULL, PIDS},
                                        {"own", required_argument, NULL, OWN},
                                        {"eal", required_argument, NULL, EAL},
                                        {"device", required_argument, NULL, DEVICE},
                                        {"group", required_argument, NULL, GROUP},
                                        {"bare", no_argument, NULL, BARE},
                                        {"drivers", no_argument, NULL, 'D'},
                                        {"mixes", no_argument, NULL, 'M'},
                                        {"help", no_argument, NULL, 'h'},
                                        {0}};

static void parse_what(struct arguments *a, int option, char *value) {
    switch (option) {
    case 'd':
        a->kind = find_driver(value);
        break;
    case 'e':
        a->driver.endpoints = value;
        break;
    case 'm':
        a->run.mix = mix_find(value);
        if (a->run.mix == NULL) exit_with_usage("--mix takes a name from load --mixes", value);
        break;
    case 'w':
        a->json = strcmp(value, "json") == 0;
        if (!a->json && strcmp(value, "simple") != 0)
            exit_with_usage("-w takes simple or json", value);
        break;
    case PIDS:
        parse_pids(&a->run, value);
        break;
    case OWN:
        a->driver.own = value;
        break;
    case EAL:
        a->driver.eal = value;
        break;
    case DEVICE:
        a->driver.device = value;
        break;
    case 'D':
        list_drivers();
        break;
    case 'M':
        list_mixes();
        break;
    case 'h':
        fputs(help, stdout);
        exit(EXIT_DONE);
    default:
        fputs(help, stderr);
        exit(EXIT_USAGE);
    }
}

static void parse_option(struct arguments *a, int option, char *value) {
    switch (option) {
    case 'c':
        a->run.places =
            parse_count(value, DRIVER_PLACES_MAX, "--clients takes a number from 1 to 65536");
        break;
    case 'r':
        a->run.rate = parse_number(value, 0.1, 1e8, "--rate takes operations a second");
        break;
    case 't':
        a->run.window_ns =
            (uint64_t)(1e9 * parse_number(value, 0.01, 1e5, "--seconds takes seconds"));
        break;
    case WARM:
        a->run.warm_ns = (uint64_t)(1e9 * parse_number(value, 0, 1e5, "--warm takes seconds"));
        break;
    case BARE:
        a->bare = true;
        break;
    case EVEN:
        a->run.poisson = false;
        break;
    case TOGETHER:
        a->run.together =
            parse_count(value, DRIVER_PLACES_MAX, "--together takes a number from 1 to 65536");
        break;
    case CONTENDERS:
        a->run.contenders =
            parse_count(value, DRIVER_PLACES_MAX, "--contenders takes a number from 1 up");
        break;
    case LEASES:
        a->run.leases = parse_count(value, LEASES_MAX, "--leases takes a number from 1 to 4000000");
        break;
    case CONNECTIONS:
        a->driver.connections = parse_count(value, 64, "--connections takes a number from 1 to 64");
        break;
    case REPLICAS:
        a->driver.replicas = parse_count(value, 16, "--replicas takes a number from 1 to 16");
        break;
    case GROUP:
        a->driver.group =
            (uint32_t)parse_number(value, 0, 15, "--group takes a number from 0 to 15");
        break;
    default:
        parse_what(a, option, value);
    }
}

// Options that depend on others.
static void complete(struct arguments *a) {
    struct run_options *run = &a->run;
    if (a->bare && a->kind != &driver_conclave)
        exit_with_usage("--bare needs the driver conclave", a->kind->name);
    bool binds_socket = a->driver.own != NULL && a->driver.eal == NULL; // the library does not
    if (a->kind == &driver_conclave && (a->bare || binds_socket)) a->kind = &driver_bare;
    if (run->leases < run->places || !run->mix->any_lease) run->leases = run->places;
    if (run->leases < run->mix->leases) run->leases = run->mix->leases;
    if (run->contenders == 0 || run->contenders > run->places) run->contenders = run->places;
    if (a->driver.connections > run->places) a->driver.connections = run->places;
    a->driver.places = run->places;
    a->driver.leases = run->leases;
    a->driver.ttl_ms = TTL_MIN_MS + 2 * (run->warm_ns + run->window_ns) / 1000000;
    if (getrandom(&a->driver.run, sizeof a->driver.run, 0) != sizeof a->driver.run)
        a->driver.run = driver_now_ns();
}

int main(int argc, char **argv) {
    struct arguments a = {.driver = {.connections = 4},
                          .run = {.mix = mixes,
                                  .places = 1,
                                  .together = 1,
                                  .poisson = true,
                                  .warm_ns = 1000000000,
                                  .window_ns = 5000000000,
                                  .patience_ns = PATIENCE_NS}};
    static struct run_result result;
    char error[256] = "";
    for (int o; (o = getopt_long(argc, argv, "d:e:m:c:r:t:w:h", options, NULL)) != -1;)
        parse_option(&a, o, optarg);
    if (a.kind == NULL || a.driver.endpoints == NULL || optind != argc) {
        fputs(help, stderr);
        return EXIT_USAGE;
    }
    const char *lacks = mix_lacks(a.run.mix, a.kind);
    if (lacks != NULL) {
        fprintf(stderr, "load: %s has no '%s': %s\n", a.kind->name, a.run.mix->name, lacks);
        return EXIT_LACKS;
    }
    complete(&a);
    prctl(PR_SET_TIMERSLACK, 1); // otherwise the kernel may wake this process up to 50 us late
    struct driver *driver = a.kind->open(&a.driver, error);
    bool good = driver != NULL && run_measure(&a.run, a.kind, driver, &result, error);
    if (good) {
        (a.json ? report_json : report_table)(&a.run, a.kind, &result);
        if (result.failed > 0)
            fprintf(stderr, "load: %s: the last failure: %s\n", a.kind->name,
                    driver->trouble[0] ? driver->trouble : "no answer");
    } else {
        fprintf(stderr, "load: %s: %s\n", a.kind->name, error);
    }
    if (driver != NULL) a.kind->close(driver);
    return good ? EXIT_DONE : EXIT_UNFINISHED;
}
