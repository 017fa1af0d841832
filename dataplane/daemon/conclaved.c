// The server `conclaved`: one node of a cluster. main() reads the configuration, opens the node and
// starts its threads. Then the main thread only handles signals and writes the log.
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include <systemd/sd-daemon.h>

#include "addresses.h"
#include "capture.h"
#include "clocks.h"
#include "daemon_internal.h"
#include "groups_status.h"
#include "harden.h"
#include "host_report.h"
#include "in_use.h"
#include "key_text.h"
#include "log_output.h"
#include "number_clock.h"
#include "placement.h"
#include "port/dpdk_eal.h"
#include "standard_files.h"
#include "start_check.h"

// Exit statuses. They are also in --help and docs/reference/statuses.md.
enum { EXIT_OK = 0, EXIT_START = 1, EXIT_USAGE = 2, EXIT_FAILED = 3, EXIT_CARD = 4 };

// How often the main thread checks the node for failures and news, and provides memory for its
// tables. 50 wake-ups a second take almost no CPU time.
#define WATCH_NS         (20 * MS_NS)
#define ADDRESS_RETRY_NS (250 * MS_NS)
// A killed process keeps its files until the kernel has freed its memory.
#define PREDECESSOR_WAIT_S 5l

static const char help[] =
    "conclaved: runs one node of a Conclave cluster (locks and leases, replicated by Raft)\n"
    "\n"
    "  conclaved --config FILE          run the node\n"
    "  conclaved --config FILE --check  check FILE, print all settings, and exit\n"
    "  conclaved --config FILE --first-start\n"
    "                                   do not wait for nodes that cannot run yet. Start all\n"
    "                                   other nodes this way, and only if the missing ones\n"
    "                                   have never had data\n"
    "  conclaved --version | --help\n"
    "\n"
    "Configuration of node 1 of three (on the other nodes, change only [node] id):\n"
    "\n"
    "  [cluster]\n"
    "  id = 0xc0c1                        ; any number but 0, the same on all nodes\n"
    "  nodes = 1@10.0.0.1:7100, 2@10.0.0.2:7100, 3@10.0.0.3:7100\n"
    "\n"
    "  [node]\n"
    "  id = 1\n"
    "  data_dir = /var/lib/conclave/data  ; its parent must exist\n"
    "\n"
    "  [security]\n"
    "  open = on                          ; whoever reaches the port may do everything\n"
    "\n"
    "For files with keys for a secure cluster: conclave cluster new\n"
    "When all nodes of a new cluster run, found it once: conclave cluster init\n"
    "\n"
    "All other settings have defaults. By default a node uses a kernel UDP socket and\n"
    "one thread. To bypass the kernel with DPDK, and to give each stage its own CPU\n"
    "core, add for example:\n"
    "\n"
    "  [port]\n"
    "  type = dpdk\n"
    "  eal = --in-memory -a 0000:01:00.0\n"
    "\n"
    "  [topology]\n"
    "  port = 2\n"
    "  consensus = 3\n"
    "  wal = 4                            ; stages with the same number share a core\n"
    "\n"
    "For metrics and a web page, add [status] with listen = 127.0.0.1:7100 (TCP).\n"
    "All settings: docs/reference/settings.md. To try a cluster in one process: conclave dev\n"
    "\n"
    "Signals   TERM, INT  stop cleanly          USR1  write all counters to the log\n"
    "          HUP        ignored\n"
    "Exit      0 stopped by a signal            1 cannot start\n"
    "          2 usage or configuration error   3 node failed\n"
    "          4 a network card failed: start the node again\n";

// ---------------------------------------------------------------- running

static void log_counters(const struct groups *groups, const struct topology *topology) {
    for (uint32_t i = 0; i < groups->count; i++) {
        bool alone = groups->count == 1;
        log_line(LEVEL_INFO, "%s%snon-zero counters:", alone ? "" : host_name(groups->hosts[i]),
                 alone ? "" : ", ");
        host_log_counters(groups->hosts[i]);
    }
    for (uint32_t l = 0; l < topology_lcores(topology); l++)
        for (uint32_t i = 0; i < TOPOLOGY_COUNTERS; i++) {
            char name[48];
            snprintf(name, sizeof name, "lcore%u.%s", l, topology_counter_name(i));
            log_line(LEVEL_INFO, "  %-40s %" PRIu64, name, topology_counter(topology, l, i));
        }
    log_line(LEVEL_INFO, "  %-40s %" PRIu64, "log.dropped", log_dropped());
}

// Role and leader also go to systemd, which shows them in `systemctl status`.
static void log_news(struct host *host) {
    char text[HOST_REPORT_BYTES];
    enum log_level level = host_report_role(host, text);
    if (level != LEVEL_NONE) {
        log_line(level, "%s", text);
        sd_notifyf(0, "STATUS=%s", text);
    }
    while ((level = host_report_next(host, text)) != LEVEL_NONE) log_line(level, "%s", text);
}

static bool log_failure(const struct host *host) {
    const char *failure = host_failure(host);
    if (failure == NULL) return false;
    char text[300];
    snprintf(text, sizeof text, "%s failed: %s", host_name(host), failure);
    log_line(LEVEL_ERROR, "%s", text);
    sd_notifyf(0, "STATUS=%s", text);
    return true;
}

// Whoever pins the stages wants no page faults either.
static void lock_memory(const struct config *config) {
    char why[256];
    if (placement_lock(why))
        log_line(LEVEL_INFO, "  memory      locked");
    else
        log_line(config->topology.port.count > 0 ? LEVEL_WARNING : LEVEL_INFO,
                 "  memory      not locked, so swapping can stall the node: %s", why);
}

// Returns the exit status when a signal ends the node, or when the node fails.
static int watch_groups(struct groups *groups, struct topology *topology,
                        struct addresses *addresses, struct capture *capture, struct risks *risks,
                        const sigset_t *signals) {
    const struct timespec interval = {.tv_nsec = WATCH_NS};
    for (;;) {
        int number = sigtimedwait(signals, NULL, &interval);
        if (number == SIGUSR1) log_counters(groups, topology);
        if (number == SIGHUP)
            log_line(LEVEL_INFO, "SIGHUP is ignored. Settings are read only at start: to apply a "
                                 "change, restart the node");
        bool stops = number == SIGTERM || number == SIGINT;
        if (!stops) addresses_refresh(addresses, groups);
        groups_review_fitness(groups);
        if (capture != NULL) capture_poll(capture, node_clock_ns());
        for (uint32_t i = 0; i < groups->count; i++) {
            host_tend(groups->hosts[i], groups->hosts[0]);
            if (host_place_moved_tables(groups->hosts[i]))
                lock_memory(host_config(groups->hosts[i]));
            log_news(groups->hosts[i]);
            if (!stops && log_failure(groups->hosts[i]))
                return host_lacks_threads(groups->hosts[i]) ? EXIT_START : EXIT_FAILED;
        }
        if (stops) {
            log_line(LEVEL_INFO, "stopping (%s)", number == SIGTERM ? "SIGTERM" : "SIGINT");
            return EXIT_OK;
        }
        if (host_card_has_failed(groups->hosts[0])) return EXIT_CARD;
        risks_watch(risks, groups, node_clock_ns());
    }
}

// A name may have blanks, so this is no error.
static void warn_of_missing_commas(const char *key, const struct identity *names, uint32_t count) {
    for (const struct identity *one = names; one < names + count; one++)
        if (memchr(one->name, ' ', one->name_length) || memchr(one->name, '\t', one->name_length) ||
            memchr(one->name, ';', one->name_length))
            log_line(LEVEL_WARNING,
                     "[security] %s: \"%.*s\" is one name. If you mean several, separate them with "
                     "commas",
                     key, one->name_length, (const char *)one->name);
}

static void warn_of_identity_lists(const struct node_security *security) {
    warn_of_missing_commas("administrators", security->administrators,
                           security->administrator_count);
    warn_of_missing_commas("gateways", security->gateways, security->gateway_count);
}

// Before any key is read. A change of the user can turn core dumps on again, so it comes first.
static bool begin_hardening(const struct config *config, char error[256]) {
    if (config->security.user[0] != 0 && !user_become(config->security.user, error)) return false;
    if (!harden_memory())
        log_line(LEVEL_WARNING,
                 "the process is not fully hardened: the system refuses to turn off core dumps "
                 "(%s), and a dump would contain the node's keys. Check the seccomp profile",
                 strerror(errno));
    key_text_set_group_access(config->security.key_access == CONFIG_GROUP);
    return true;
}

static void finish_hardening(void) {
    char why[256];
    if (!harden_process(why)) log_line(LEVEL_WARNING, "the process is not fully hardened: %s", why);
    if (geteuid() == 0)
        log_line(LEVEL_WARNING, "the node runs as root, so it can change all files that root owns. "
                                "Start it as another user, or set [security] user");
}

static void log_cpus(const struct groups *groups, const struct config *config, bool apart) {
    char cpus[160];
    double quota = (double)groups->quota / 1000;
    cpus_describe_own(cpus, sizeof cpus);
    if (config->topology.port.count > 0)
        log_line(LEVEL_INFO, "  %-11s cpu %s: all other threads%s", "", cpus,
                 apart ? "" : ", because no CPU is left for them");
    if (groups->plan.may_poll) return;
    if (config->topology.idle == CONFIG_IDLE_AUTO || config->topology.idle == CONFIG_IDLE_SLEEP)
        log_line(LEVEL_INFO, "  cpu quota   %.3g, so threads sleep when they have no work", quota);
    else
        log_line(
            LEVEL_WARNING,
            "the threads will use up the CPU quota of %.3g, and the kernel will then pause the "
            "node. Raise the quota, or set [topology] idle = auto",
            quota);
}

static uint64_t read_date_ns(void) {
    return clock_read_ns(CLOCK_REALTIME);
}

static void warn_of_date(void) {
    if (number_clock_covers(read_date_ns() / SECOND_NS)) return;
    log_line(LEVEL_WARNING,
             "this machine's date is not between 2026 and 2078. Correct it before a new cluster "
             "starts: its tokens come from the date, and must rise from one cluster to the next");
}

// Locks matter more than metrics, so the node also runs if this fails. NULL: there is no status port.
static struct status_port *open_status_port(const struct groups *groups,
                                            const struct config *config,
                                            const struct topology *topology) {
    char error[256], text[ENDPOINT_TEXT_BYTES];
    if (config->status_listen == 0) return NULL;
    struct status_port *port = groups_open_status(groups, topology, config->status_listen, error);
    if (port != NULL)
        log_line(LEVEL_INFO, "  status      http://%s/",
                 endpoint_text(config->status_listen, text));
    else
        log_line(LEVEL_ERROR,
                 "the node runs without its status port: %s. Check [status] listen, and restart "
                 "the node",
                 error);
    return port;
}

// NULL: there is not enough memory, and the node runs without it.
static struct capture *create_capture(const struct groups *groups, const struct config *config) {
    struct port *ports[WIRE_GROUPS_MAX];
    for (uint32_t i = 0; i < groups->count; i++)
        ports[i] = host_config(groups->hosts[i])->node.port;
    return capture_create(config->data_dir, ports, groups->count);
}

static int cannot_start(const char *why) {
    log_line(LEVEL_ERROR, "cannot start: %s", why);
    return EXIT_START;
}

// `apart`: this thread does not run on the CPUs of the stages.
static int run_topology(struct groups *groups, struct risks *risks, const struct config *config,
                        bool apart, struct topology *topology, struct addresses *addresses,
                        const sigset_t *signals) {
    char error[256];
    if (config->port.type == CONFIG_DPDK) topology_on_start(topology, dpdk_eal_adopt_thread);
    if (!groups_register(groups, config, topology, error)) return cannot_start(error);
    for (uint32_t i = 0; i < groups->count; i++) host_log_start(groups->hosts[i]);
    for (uint32_t i = 0; i < topology_lcores(topology); i++) {
        char text[160];
        topology_describe(topology, i, config->topology.idle == CONFIG_IDLE_AUTO, text,
                          sizeof text);
        log_line(LEVEL_INFO, "  %-11s %s", i == 0 ? "topology" : "", text);
    }
    if (!topology_start(topology, error)) return cannot_start(error);
    log_cpus(groups, config, apart);
    lock_memory(config);
    risks_watch(risks, groups, node_clock_ns());
    struct status_port *status =
        open_status_port(groups, config, topology); // hardening forbids listen()
    if (config_is_secure(config)) finish_hardening();
    sd_notify(0, "READY=1");
    struct capture *capture = create_capture(groups, config);
    int code = watch_groups(groups, topology, addresses, capture, risks, signals);
    sd_notify(0, "STOPPING=1");
    status_port_close(status);
    if (code == EXIT_OK || code == EXIT_CARD) groups_transfer_leadership(groups);
    topology_stop(topology);
    capture_destroy(capture);
    if (code == EXIT_OK) log_line(LEVEL_INFO, "stopped");
    return code;
}

// Returns -1 when the node can use its address, otherwise the exit status.
static int await_address(struct addresses *addresses, struct config *config,
                         const sigset_t *signals) {
    const struct timespec interval = {.tv_nsec = ADDRESS_RETRY_NS};
    char why[256], text[340];
    uint64_t until_ns = node_clock_ns() + config->address_wait_ns;
    for (bool first = true; !addresses_resolve(addresses, config, why); first = false) {
        if (node_clock_ns() >= until_ns) return cannot_start(why);
        if (first) {
            snprintf(text, sizeof text, "waiting up to %" PRIu64 " s for the network: %s",
                     config->address_wait_ns / 1000000000, why);
            log_line(LEVEL_WARNING, "%s", text);
            sd_notifyf(0, "STATUS=%s", text);
        }
        int number = sigtimedwait(signals, NULL, &interval);
        if (number == SIGTERM || number == SIGINT) return EXIT_OK;
    }
    return -1;
}

// Waits for an earlier process of this node to release the data directory.
// A node locks this directory before it opens its ports and the directories of its other groups.
// Both the node and the kernel close them in reverse order, so this lock is the last to go. If it
// stays, groups_open() reports that. False: a signal has ended the wait.
static bool await_predecessor(const char *directory, const sigset_t *signals) {
    const struct timespec interval = {.tv_nsec = WATCH_NS};
    for (uint64_t i = 0;
         i < PREDECESSOR_WAIT_S * SECOND_NS / WATCH_NS && in_use_directory(directory); i++) {
        if (i == 0)
            log_line(LEVEL_INFO, "waiting up to %ld s for the process that uses %s to end",
                     PREDECESSOR_WAIT_S, directory);
        int number = sigtimedwait(signals, NULL, &interval);
        if (number == SIGTERM || number == SIGINT) return false;
    }
    return true;
}

static int run_node(struct config *config, struct addresses *addresses) {
    // Block the signals before any thread is created (EAL creates some), so that only
    // watch_groups() gets them.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    // If the log exceeds `ulimit -f`, the write fails with EFBIG, and the node stops with a
    // message.
    signal(SIGXFSZ, SIG_IGN);
    bool apart = cpus_leave_to_stages(config); // also before any thread is created

    char error[256], why[START_CHECK_BYTES];
    log_begin();
    static struct log_source dpdk = {dpdk_eal_log_level};
    dpdk_eal_log_to(log_open_stream(&dpdk));
    log_line(LEVEL_INFO, "conclaved %s", CONCLAVE_VERSION_TEXT);
    static struct risks risks;
    risks_begin(&risks, config);
    if (!config->has_small_numbers) warn_of_date();
    warn_of_identity_lists(&config->node.security);
    if (config_is_secure(config) && !begin_hardening(config, error)) return cannot_start(error);
    int code = await_address(addresses, config, &signals);
    if (code >= 0) return code;
    if (!start_check_durability(config, why)) return cannot_start(why);
    if (!await_predecessor(config->data_dir, &signals)) return EXIT_OK;
    // Until the process ends. A node does not depend on it, so a failure does not matter.
    if (config->port.type == CONFIG_DPDK) (void)in_use_reserve_port(config_bound_endpoint(config));
    struct groups groups;
    if (!groups_open(&groups, config, port_dpdk_open, error)) return cannot_start(error);
    struct topology *topology = topology_create();
    if (topology == NULL)
        code = cannot_start("not enough memory for its threads");
    else
        code = run_topology(&groups, &risks, config, apart, topology, addresses, &signals);
    topology_destroy(topology);
    groups_close(&groups);
    dpdk_eal_stop();
    return code;
}

// ---------------------------------------------------------------- command line

static int usage(const char *sentence) {
    fprintf(stderr, "conclaved: %s; see conclaved --help\n", sentence);
    return EXIT_USAGE;
}

static int refuse_config(const struct config *config, const char *why) {
    fprintf(stderr, "%s: %s\n", config->path, why);
    return EXIT_USAGE;
}

static int check_config(const struct config *config) {
    char error[256], why[START_CHECK_BYTES];
    if (config_is_secure(config) &&
        !(begin_hardening(config, error) && host_security_check(config, error))) {
        fprintf(stderr, "%s: [security]: %s\n", config->path, error);
        return EXIT_USAGE;
    }
    if (!start_check_durability(config, why)) return refuse_config(config, why);
    warn_of_identity_lists(&config->node.security);
    config_print(config, stdout);
    return EXIT_OK;
}

int main(int argc, char **argv) {
    static const struct option options[] = {
        {"config", required_argument, NULL, 'c'}, {"check", no_argument, NULL, 'k'},
        {"first-start", no_argument, NULL, 'f'},  {"version", no_argument, NULL, 'v'},
        {"help", no_argument, NULL, 'h'},         {NULL, 0, NULL, 0}};
    const char *path = NULL;
    bool check = false, first_start = false;
    standard_files_reserve();
    for (int option; (option = getopt_long(argc, argv, "c:h", options, NULL)) != -1;) {
        switch (option) {
        case 'c':
            path = optarg;
            break;
        case 'k':
            check = true;
            break;
        case 'f':
            first_start = true;
            break;
        case 'v':
            printf("conclaved %s\n", CONCLAVE_VERSION_TEXT);
            return EXIT_OK;
        case 'h':
            fputs(help, stdout);
            return EXIT_OK;
        default:
            return usage("invalid command line"); // getopt has printed the reason
        }
    }
    if (optind < argc) {
        fprintf(stderr, "conclaved: unexpected argument '%s'; use --config FILE\n", argv[optind]);
        return EXIT_USAGE;
    }
    if (path == NULL) return usage("--config FILE is missing");
    static struct config config;
    static struct config_errors errors;
    if (!config_read(&config, path, &errors)) {
        config_print_errors(&errors, stderr);
        return EXIT_USAGE;
    }
    if (first_start && config.consensus.bft) {
        fputs("conclaved: in the Byzantine mode, the first start needs all nodes: leave out "
              "--first-start\n",
              stderr);
        return EXIT_USAGE;
    }
    config.path = path;
    config.checks_releases = true;
    config.node.all_new = first_start;
    if (!config.has_small_numbers) config.node.date_ns = read_date_ns;
    uint64_t clock = config.has_small_numbers ? 0 : number_clock(read_date_ns());
    if (config.tokens_above > clock) // otherwise the date counts, when the cluster begins
        config.node.first_number = number_above(config.tokens_above, clock);
    char why[START_CHECK_BYTES];
    if (!start_check_security(&config, why)) return refuse_config(&config, why);
    if (check) return check_config(&config);
    struct addresses addresses = {0};
    int code = run_node(&config, &addresses);
    addresses_end(&addresses);
    return code;
}
