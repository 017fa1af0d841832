// Everything that can refuse a run happens here, before the other hosts hear of this one.
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "addresses.h"
#include "dpdk_eal.h"
#include "in_use.h"
#include "run.h"
#include "wire.h"

#define NAMES_WAIT_NS (10 * SECOND_NS)
#define LINK_WAIT_NS  (10 * SECOND_NS)
#define RIVAL_WAIT_NS (300 * MS_NS)
static_assert(HOSTS_MAX == RAFT_NODES_MAX && CPUS_MAX == STAGES * WIRE_GROUPS_MAX &&
                  CPU_ANY > CONFIG_CPU_MAX,
              "every configuration fits");

static bool resolve_addresses(struct qualify_run *run, char error[256]) {
    struct addresses addresses = {0};
    uint64_t until_ns = run->started_ns + min_u64(run->wait_ns, NAMES_WAIT_NS);
    bool usable, pending;
    do {
        usable = addresses_resolve(&addresses, &run->config, error);
        pending = false;
        for (uint32_t i = 0; i < run->config.node.node_count; i++)
            pending |= !addresses.found[i].finished;
    } while (pending && run_pause(run, until_ns));
    addresses_end(&addresses);
    for (uint32_t i = 0; usable && i < run->config.node.node_count; i++) {
        if (run->config.node.nodes[i].endpoint != 0) continue;
        (void)snprintf(error, 256, "the name %.100s does not resolve: %s; check [cluster] nodes",
                       run->config.hosts[i].host, addresses.found[i].why);
        usable = false;
    }
    return usable;
}

// data_dir may not exist yet. It will then be on the file system of the nearest directory above it.
static bool find_directory(struct qualify_run *run, char error[256]) {
    char *path = strcpy(run->directory, run->config.data_dir);
    struct stat ignored;
    while (lstat(path, &ignored) != 0 && errno == ENOENT && strcmp(path, ".") != 0) {
        const char *parent = dirname(path);
        memmove(path, parent, strlen(parent) + 1);
    }
    if (access(path, W_OK | X_OK) == 0 && stat(path, &ignored) == 0 && S_ISDIR(ignored.st_mode))
        return true;
    (void)snprintf(error, 256,
                   "cannot measure the disk, because %.100s is not a directory that this user can "
                   "write to. Check [node] data_dir, and run this as root or as the node's user",
                   path);
    return false;
}

// A second process on a card can take frames from the first one, so this comes before the port.
static bool is_in_use(struct qualify_run *run, char error[256]) {
    char text[ENDPOINT_TEXT_BYTES];
    uint64_t endpoint = config_bound_endpoint(&run->config);
    if (in_use_directory(run->config.data_dir)) {
        (void)snprintf(error, 256,
                       "a node is running with the data directory %.150s: stop it first",
                       run->config.data_dir);
        return true;
    }
    run->reservation = in_use_reserve_port(endpoint);
    if (run->reservation >= 0 || errno != EADDRINUSE) return false;
    (void)snprintf(error, 256,
                   "a node or another 'conclave qualify' is running on port %s: stop it first",
                   endpoint_text(endpoint, text));
    return true;
}

// After a wrong argument, DPDK prints its usage to standard output, which is for the report.
static bool open_ports(struct qualify_run *run, char error[256]) {
    struct exchange *exchange = &run->exchange;
    int output = dup(STDOUT_FILENO);
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    for (; exchange->group_count < run->config.groups; exchange->group_count++) {
        config_of_group(&run->config, exchange->group_count, &run->first);
        struct port *port = host_open_port(&run->first, port_dpdk_open, exchange->groups[0], error);
        if (port == NULL) break;
        exchange->groups[exchange->group_count] = port;
    }
    (void)fflush(stdout);
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    config_of_group(&run->config, 0, &run->first);
    return exchange->group_count == run->config.groups;
}

// A DPDK port asks whether another machine has its address. Our datagrams must wait for the answer:
// the neighbours would learn from them to send that machine's frames here.
static bool has_rival(struct qualify_run *run, char error[256]) {
    struct exchange *exchange = &run->exchange;
    struct port *first = exchange->groups[0];
    char text[PORT_TEXT_BYTES];
    if (run->config.port.type != CONFIG_DPDK) return false;
    (void)port_dpdk_wait_for_links(first, (uint32_t)(min_u64(run->wait_ns, LINK_WAIT_NS) / MS_NS));
    for (uint64_t until_ns = node_clock_ns() + RIVAL_WAIT_NS; run_pause(run, until_ns);) {
        for (enum log_level level;
             (level = first->ops->watch(first, node_clock_ns(), text)) != LEVEL_NONE;)
            log_line(level, "%s", text);
        for (uint32_t i = 0; i < exchange->group_count; i++)
            exchange_discard(exchange, i, node_clock_ns());
        if (first->counters[PORT_COUNT_ADDRESS_CONFLICTS] == 0) continue;
        (void)snprintf(
            error, 256,
            "another machine or node has the address of %s: stop it, or correct [cluster] nodes",
            endpoint_text(first->endpoint, text));
        return true;
    }
    return false;
}

void run_close_port(struct qualify_run *run) {
    struct exchange *exchange = &run->exchange;
    while (exchange->group_count > 0) {
        struct port *port = exchange->groups[--exchange->group_count];
        port->ops->close(port);
    }
    dpdk_eal_stop();
    if (run->reservation >= 0) (void)close(run->reservation);
}

static void describe_host(struct qualify_run *run) {
    const struct config *config = &run->config;
    struct results *results = &run->results;
    char shared[WIRE_VALUE_MAX];
    results->is = (struct numbers){.node = config->node.id,
                                   .groups = config->groups,
                                   .election_ns = config->node.election_ns,
                                   .is_dpdk = config->port.type == CONFIG_DPDK,
                                   .is_durable = config->durability == CONFIG_DISK,
                                   .is_secure = config_is_secure(config),
                                   .is_byzantine = config->consensus.bft,
                                   .quota = cpus_quota("")};
    config_shared_settings(config, shared, sizeof shared);
    // Those of [security] may differ, and the temporary cluster has its own.
    const char *security = strstr(shared, "\n[security]");
    (void)snprintf(results->says.settings, sizeof results->says.settings,
                   "[cluster] id = 0x%" PRIx64 "\n[consensus] protocol = %s\n%s [security]\n%.*s",
                   config->node.cluster, config->consensus.bft ? "bft" : "raft",
                   config_is_secure(config) ? "a section" : "no section",
                   security != NULL ? (int)(security - shared) : 900, shared);
    int port = run_cpu(&run->first.topology.port), wal = run_cpu(&run->first.topology.wal);
    (void)snprintf(results->says.setup, sizeof results->says.setup,
                   "%s%.100s, idle: port %s, wal %s", results->is.is_dpdk ? "dpdk " : "udp",
                   results->is.is_dpdk ? run->exchange.groups[0]->links[0].name : "",
                   topology_idle_name(host_idle(&run->first, port)),
                   topology_idle_name(host_idle(&run->first, wal)));
    (void)snprintf(results->says.directory, sizeof results->says.directory, "%.255s",
                   run->directory);
}

static void prepare_meeting(struct qualify_run *run) {
    const struct node_options *node = &run->config.node;
    const char *settings = run->results.says.settings;
    struct meeting *meeting = &run->exchange.meeting;
    if (getrandom(&meeting->run, sizeof meeting->run, 0) != sizeof meeting->run)
        meeting->run = node_clock_ns();
    meeting->run |= 1;
    meeting->node = node->id;
    meeting->settings = wire_name_hash(settings, (uint32_t)strlen(settings));
    meeting->measure_ns = run->measure_ns;
    meeting->begin_ns = run->started_ns + run->wait_ns;
    meeting->own.results = run->results;
    for (uint32_t i = 0; i < node->node_count; i++) {
        if (node->nodes[i].id == node->id) continue;
        meeting->peers[meeting->peer_count].node = node->nodes[i].id;
        meeting->peers[meeting->peer_count++].endpoint = node->nodes[i].endpoint;
    }
    run->exchange.own_endpoint = run->config.endpoint;
    exchange_begin(&run->exchange);
}

enum run_opening run_open(struct qualify_run *run, char error[256]) {
    run->started_ns = node_clock_ns();
    run->reservation = -1;
    (void)cpus_leave_to_stages(&run->config);
    if (run->config.topology.idle == CONFIG_IDLE_AUTO &&
        !groups_plan(&run->config, cpus_quota("")).may_poll)
        run->config.topology.idle = CONFIG_IDLE_SLEEP;
    if (!resolve_addresses(run, error)) return RUN_FAILED;
    if (is_in_use(run, error)) return RUN_IN_USE;
    config_of_group(&run->config, 0, &run->first);
    if (!find_directory(run, error) || !measure_cpus_check(run, error) || !open_ports(run, error)) {
        run_close_port(run);
        return strstr(error, strerror(EADDRINUSE)) != NULL ? RUN_IN_USE : RUN_FAILED;
    }
    if (has_rival(run, error)) {
        run_close_port(run);
        return RUN_IN_USE;
    }
    describe_host(run);
    prepare_meeting(run);
    return RUN_OPEN;
}
