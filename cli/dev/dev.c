// `conclave dev`: runs the nodes of a cluster, the same as in production, on loopback UDP. All
// stages run on one thread, which sleeps when nothing happens. It needs no privileges and
// no configuration, and leaves no files behind unless you use --data.

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base.h"
#include "clocks.h"
#include "dev_internal.h"
#include "groups_status.h"
#include "host_report.h"

// The same as in exit_status.h: system error, invalid command line.
enum { EXIT_OK = 0, EXIT_SYSTEM = 1, EXIT_USAGE = 2 };

#define LOOPBACK 0x7f000001u
// Always the same cluster id ("dev"), so that a directory given with --data can be used again.
#define DEV_CLUSTER 0x646576u
// Longer than in production, because a laptop suspends, compiles and swaps.
#define DEV_ELECTION_NS (300 * MS_NS)
_Static_assert((int)TOPOLOGY_SLEEP == DEV_SLEEP, "DEV_IDLES has their order");
// Small logs and tables, so that three nodes start at once and need about 320 MB.
#define DEV_LOG_ENTRIES   16384u
#define DEV_LOG_BYTES     (4u * 1024 * 1024)
#define DEV_SEGMENT_BYTES (4u * 1024 * 1024)
#define DEV_HISTORY_BYTES (64u * 1024 * 1024) // it takes memory only as it fills
#define WATCH_NS          (50 * MS_NS)
// An election takes much less than a second. After this long, something is wrong, and the user gets
// a hint.
#define LEADER_TIMEOUT_ROUNDS (10u * 20)
// A majority is enough for the cluster, so it does not wait longer for the other nodes.
#define FOLLOWER_TIMEOUT_ROUNDS (2u * 20)
// Unless an option asks for it, the gateway does not delay the other clients for longer.
#define GATEWAY_TIMEOUT_ROUNDS (3u * 20)

struct dev {
    uint32_t nodes;
    uint32_t groups;
    uint32_t base_port;
    uint64_t status_port; // as in struct dev_options
    bool memory, bft, large_numbers;
    enum topology_idle idle;
    char data[CONFIG_DATA_DIR_BYTES - 16]; // leaves room for "/node9"
    bool temporary;
    struct groups parts[RAFT_NODES_MAX]; // the groups of each node
    bool reported[RAFT_NODES_MAX];       // the node's failure was printed
    struct topology *topology;
    struct status_port *status; // of node 1. NULL: none
    struct dev_gateway gateway;
};

// ---------------------------------------------------------------- the data directory

static int remove_file(const char *path, const struct stat *info, int kind, struct FTW *at) {
    return remove(path);
}

static bool create_data_dir(struct dev *dev) {
    if (dev->data[0] != 0) {
        if (mkdir(dev->data, 0700) == 0 || errno == EEXIST) return true;
        fprintf(stderr, "conclave dev: cannot create %s: %s; its parent directory must exist\n",
                dev->data, strerror(errno));
        return false;
    }
    const char *where = getenv("TMPDIR");
    if (where == NULL || where[0] == 0 || strlen(where) > 400) where = "/tmp";
    snprintf(dev->data, sizeof dev->data, "%.400s/conclave-dev.XXXXXX", where);
    dev->temporary = mkdtemp(dev->data) != NULL;
    if (!dev->temporary)
        fprintf(stderr,
                "conclave dev: cannot make a temporary directory in %s: %s; set TMPDIR, or use "
                "--data DIR\n",
                where, strerror(errno));
    return dev->temporary;
}

// ---------------------------------------------------------------- nodes

// Each group of a node has its own port.
static uint32_t port_of(const struct dev *dev, uint32_t number) {
    return dev->base_port + number * dev->groups;
}

static uint64_t read_date_ns(void) {
    return clock_read_ns(CLOCK_REALTIME);
}

static void fill_config(const struct dev *dev, uint32_t number, struct config *config) {
    config_defaults(config);
    struct node_options *o = &config->node;
    o->cluster = DEV_CLUSTER;
    o->id = (uint16_t)(number + 1);
    o->never_founds = false;
    o->node_count = (uint16_t)dev->nodes;
    for (uint32_t i = 0; i < dev->nodes; i++)
        o->nodes[i] = (struct node_peer){
            .id = (uint16_t)(i + 1),
            .endpoint = wire_endpoint_encode(LOOPBACK, (uint16_t)port_of(dev, i))};
    config->groups = dev->groups;
    config->topology.idle = CONFIG_IDLE_YIELD; // not auto: --idle alone decides about sleeping
    o->election_ns = DEV_ELECTION_NS;
    o->log_entries = DEV_LOG_ENTRIES;
    o->log_bytes = DEV_LOG_BYTES;
    o->segment_bytes = DEV_SEGMENT_BYTES;
    o->history_bytes = DEV_HISTORY_BYTES;
    o->history_grows = true;
    if (dev->large_numbers) o->date_ns = read_date_ns;
    o->limits.sessions = 4096; // keys and leases keep their defaults, for etcd's clients
    o->limits.locks = 8192;
    o->limits.claims = 16384;
    config->durability = dev->memory ? CONFIG_MEMORY : CONFIG_DISK;
    snprintf(config->data_dir, sizeof config->data_dir, "%s/node%u", dev->data, number + 1);
    if (dev->bft) dev_keys_configure(dev->data, config);
    config_derive(config);
    o->monitored = dev->status_port != 0; // all nodes, because any of them may lead
}

// Each command would add four lines about its handshakes.
static void write_warnings(enum log_level level, const char *text) {
    if (level > LEVEL_INFO)
        fprintf(stderr, "%s: %s\n", level == LEVEL_ERROR ? "ERROR" : "WARNING", text);
}

static bool make_keys(struct dev *dev) {
    char error[256], *path = dev->gateway.credentials;
    if (!dev->bft) return true;
    log_set_writer(write_warnings);
    if (!dev_keys_make(dev->data, DEV_CLUSTER, dev->nodes, error)) {
        fprintf(stderr, "conclave dev: %s\n", error);
        return false;
    }
    char *directory = realpath(dev->data, NULL);
    snprintf(path, sizeof dev->gateway.credentials, "%s/" DEV_CREDENTIALS,
             directory != NULL ? directory : dev->data);
    free(directory);
    return true;
}

static bool open_nodes(struct dev *dev) {
    char error[256];
    dev->topology = topology_create();
    if (dev->topology == NULL) {
        fprintf(stderr, "conclave dev: not enough memory\n");
        return false;
    }
    int lcore = topology_lcore(dev->topology, -1, dev->idle);
    for (uint32_t i = 0; i < dev->nodes; i++) {
        static struct config config;
        fill_config(dev, i, &config);
        if (!groups_open(&dev->parts[i], &config, NULL, error)) {
            fprintf(stderr, "conclave dev: node %u: %s%s\n", i + 1, error,
                    strstr(error, "cannot bind") != NULL ? " (--base-port PORT)" : "");
            return false;
        }
        for (uint32_t g = 0; g < dev->groups; g++) {
            if (host_register_on(dev->parts[i].hosts[g], dev->topology, lcore, error)) continue;
            fprintf(stderr, "conclave dev: %s\n", error);
            return false;
        }
    }
    if (topology_start(dev->topology, error)) return true;
    fprintf(stderr, "conclave dev: %s\n", error);
    return false;
}

// A cluster that was started without --status-port must not fail because of that port.
static bool open_status_port(struct dev *dev) {
    char error[256];
    bool chosen = dev->status_port != DEV_ANY_PORT;
    uint16_t port = (uint16_t)(chosen ? dev->status_port : dev->base_port);
    if (port == 0) return true;
    dev->status = groups_open_status(&dev->parts[0], dev->topology,
                                     wire_endpoint_encode(LOOPBACK, port), error);
    if (dev->status == NULL && !chosen && errno == EADDRINUSE)
        dev->status = groups_open_status(&dev->parts[0], dev->topology,
                                         wire_endpoint_encode(LOOPBACK, 0), error);
    if (dev->status == NULL)
        fprintf(stderr, "conclave dev: no status page: %s%s\n", error,
                chosen ? " (--status-port PORT)" : "");
    return dev->status != NULL || !chosen;
}

static void describe_gateway(struct dev *dev) {
    struct dev_gateway *gateway = &dev->gateway;
    size_t used = 0;
    for (uint32_t i = 0; i < dev->nodes; i++)
        used += (size_t)snprintf(gateway->endpoints + used, sizeof gateway->endpoints - used,
                                 "%s127.0.0.1:%u", i > 0 ? "," : "", port_of(dev, i));
    if (dev->groups > 1) strcpy(gateway->prefix, DEV_GATEWAY_PREFIX);
    if (!dev->temporary && !dev->memory)
        snprintf(gateway->directory, sizeof gateway->directory, "%s/gateway", dev->data);
}

static void close_nodes(struct dev *dev) {
    dev_gateway_stop(&dev->gateway);
    status_port_close(dev->status);
    if (dev->topology != NULL) topology_stop(dev->topology);
    for (uint32_t i = 0; i < dev->nodes; i++) groups_close(&dev->parts[i]);
    topology_destroy(dev->topology);
}

// ---------------------------------------------------------------- what is printed

static void print_start(const struct dev *dev) {
    printf("conclave dev: %u node%s in this process, durability %s\n", dev->nodes,
           dev->nodes == 1 ? "" : "s",
           dev->memory ? "MEMORY (nothing survives a restart)" : "disk");
    printf("  data  %s%s\n", dev->data, dev->temporary ? " (removed at the end)" : " (kept)");
    fflush(stdout);
}

static void print_credentials(const char *path) {
    printf("\n  export CONCLAVE_CREDENTIALS='");
    for (; *path != 0; path++) {
        if (*path == '\'') printf("'\\'");
        putchar(*path);
    }
    putchar('\'');
}

static void print_ready(const struct dev *dev, uint32_t leader) {
    printf("\nready: node %u leads", leader);
    if (dev->groups > 1) printf(" group 0; the others have leaders too");
    printf("\n\nIn another terminal:\n\n  export CONCLAVE_ENDPOINTS=%s", dev->gateway.endpoints);
    if (dev->bft) print_credentials(dev->gateway.credentials);
    printf("\n  conclave status -w table\n"
           "  conclave lock demo -- sh -c 'echo $CONCLAVE_TOKEN'\n\n");
    if (dev->gateway.stage == GATEWAY_READY) dev_gateway_print(&dev->gateway);
    if (dev->status != NULL)
        printf("In a browser: http://127.0.0.1:%u/\n\n",
               (uint16_t)status_port_endpoint(dev->status));
    printf("Ctrl-C stops it.\n\n");
    fflush(stdout);
}

// ---------------------------------------------------------------- watching

// The leader that at least so many nodes of this group know; 0: none yet.
static uint32_t find_leader(const struct dev *dev, uint32_t group, uint32_t nodes) {
    uint32_t votes[RAFT_NODES_MAX + 1] = {0};
    for (uint32_t i = 0; i < dev->nodes; i++) {
        struct wire_status status;
        host_status(dev->parts[i].hosts[group], &status);
        uint32_t leader = status.leader <= dev->nodes ? status.leader : 0;
        if (leader != 0 && ++votes[leader] >= nodes) return leader;
    }
    return 0;
}

// Prints changes of this node. False: the node has failed.
static bool report_host(struct host *host, bool ready, bool *reported) {
    char text[HOST_REPORT_BYTES];
    const char *failure = host_failure(host);
    bool changed = host_report_role(host, text) != LEVEL_NONE;
    if (changed && ready) printf("%s\n", text);
    while (host_report_audit(host, text)) printf("%s\n", text);
    if (failure == NULL) return true;
    if (!*reported) fprintf(stderr, "conclave dev: %s failed: %s\n", host_name(host), failure);
    *reported = true;
    return false;
}

// Tends all nodes, and prints their changes. False: all nodes have failed.
static bool report_nodes(struct dev *dev, bool ready) {
    uint32_t alive = 0;
    for (uint32_t i = 0; i < dev->nodes; i++)
        for (uint32_t g = 0; g < dev->groups; g++) {
            host_tend(dev->parts[i].hosts[g], dev->parts[i].hosts[0]);
            alive += report_host(dev->parts[i].hosts[g], ready, &dev->reported[i]);
        }
    fflush(stdout);
    return alive > 0;
}

static bool has_leaders(const struct dev *dev, uint32_t nodes) {
    for (uint32_t g = 0; g < dev->groups; g++)
        if (find_leader(dev, g, nodes) == 0) return false;
    return true;
}

// Waits for a moment. Returns -1 to go on, otherwise the exit status.
static int run_round(struct dev *dev, const sigset_t *signals, bool ready) {
    if (sigtimedwait(signals, NULL, &(struct timespec){.tv_nsec = WATCH_NS}) > 0) return EXIT_OK;
    dev_gateway_poll(&dev->gateway);
    return report_nodes(dev, ready) ? -1 : EXIT_SYSTEM;
}

static int await_leaders(struct dev *dev, const sigset_t *signals) {
    for (uint32_t round = 0;; round++) {
        int code = run_round(dev, signals, false);
        uint32_t nodes = round < FOLLOWER_TIMEOUT_ROUNDS ? dev->nodes : dev->nodes / 2 + 1;
        if (code >= 0 || has_leaders(dev, nodes)) return code;
        if (round == LEADER_TIMEOUT_ROUNDS)
            fprintf(stderr, "conclave dev: still no leader after 10 s: check whether this machine "
                            "is overloaded, or a packet filter drops UDP on loopback\n");
    }
}

static int await_gateway(struct dev *dev, const sigset_t *signals) {
    bool chosen = dev_gateway_is_chosen(&dev->gateway);
    describe_gateway(dev);
    dev_gateway_start(&dev->gateway);
    for (uint32_t round = 0;
         dev->gateway.stage == GATEWAY_STARTING && (chosen || round < GATEWAY_TIMEOUT_ROUNDS);
         round++) {
        int code = run_round(dev, signals, false);
        if (code >= 0) return code;
    }
    return chosen && dev->gateway.stage == GATEWAY_FAILED ? EXIT_SYSTEM : -1;
}

static int watch_nodes(struct dev *dev, const sigset_t *signals) {
    int code = await_leaders(dev, signals);
    uint32_t leader = find_leader(dev, 0, dev->nodes / 2 + 1);
    // The first election may have ended after the last report. It is no news after "ready".
    if (code < 0 && !report_nodes(dev, false)) code = EXIT_SYSTEM;
    if (code < 0) code = await_gateway(dev, signals);
    if (code < 0) print_ready(dev, leader);
    while (code < 0) {
        bool was_starting = dev->gateway.stage == GATEWAY_STARTING;
        code = run_round(dev, signals, true);
        if (was_starting && dev->gateway.stage == GATEWAY_READY) dev_gateway_print(&dev->gateway);
    }
    return code;
}

static int run_cluster(struct dev *dev) {
    // Block the signals before the thread is created, so that only watch_nodes() gets them.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    unsetenv("NOTIFY_SOCKET"); // the gateway must not speak for this process
    signal(SIGPIPE, SIG_IGN);  // the nodes continue if nobody reads the output
    if (!create_data_dir(dev)) return EXIT_SYSTEM;
    int code = EXIT_SYSTEM;
    print_start(dev);
    if (make_keys(dev) && open_nodes(dev) && open_status_port(dev))
        code = watch_nodes(dev, &signals);
    close_nodes(dev);
    if (dev->temporary && nftw(dev->data, remove_file, 8, FTW_DEPTH | FTW_PHYS) != 0)
        fprintf(stderr, "conclave dev: cannot remove %s: %s\n", dev->data, strerror(errno));
    if (code == EXIT_OK)
        printf("\nstopped%s\n", dev->temporary ? "; the temporary directory is removed" : "");
    return code;
}

int dev_run(const struct dev_options *options) {
    struct dev dev = {
        .nodes = (uint32_t)options->nodes,
        .groups = (uint32_t)options->groups,
        .base_port = (uint32_t)options->base_port,
        .status_port = options->status_port,
        .gateway.instances = (uint32_t)options->redis_instances,
        .memory = options->durability == DEV_MEMORY,
        .bft = options->protocol == DEV_BFT,
        .large_numbers = options->large_numbers,
        .idle = (enum topology_idle)options->idle,
    };
    struct dev_port *ports = dev.gateway.ports;
    EACH_PROTOCOL(protocol) {
        ports[protocol].wanted = options->gateway_ports[protocol];
    }
    // After --etcd-port 0, the gateway serves only what another option asks for.
    if (ports[REGISTRY_ETCD].wanted == 0 && ports[REGISTRY_REDIS].wanted == DEV_ANY_PORT &&
        options->redis_instances == 1)
        ports[REGISTRY_REDIS].wanted = 0;
    if (strlen(options->data) >= sizeof dev.data) {
        fprintf(stderr,
                "conclave dev: the name of the data directory is too long: at most %zu bytes\n",
                sizeof dev.data - 1);
        return EXIT_USAGE;
    }
    snprintf(dev.data, sizeof dev.data, "%s", options->data);
    return run_cluster(&dev);
}
