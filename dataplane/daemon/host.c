// Opens and closes the disk, the port and the node of a host. See host.h.
#include "host.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "clocks.h"
#include "host_internal.h"
#include "members.h"
#include "placement.h"
#include "secure_mark.h"

// How much of the log in memory may hold entries that a snapshot already covers. At full load, half
// of it lasts a third of a second. A follower that did not run for that long needs no snapshot.
#define KEEP_PERCENT 50u
// During a merge, each part of a snapshot has twice as many unchanged objects as changed ones.
#define MERGE_PERCENT 200u
// A state below a quarter of the log's size is small: it is always written and sent whole.
#define SMALL_STATE_DIVISOR 4u
#define LOADING_PAUSE_NS    500000
// The scrub reads 2.5 MiB of the log per second at most, which no write notices.
#define SCRUB_STEP_NS (100 * MS_NS)
// Deferring a follower saves two datagrams, which counts only if the kernel handles them, and if
// neither a disk nor the network takes much longer.
#define LATE_ACK_NS (100 * US_NS)

static uint64_t host_clock(void *context) {
    return node_clock_ns();
}

static struct port *open_udp(const struct config *config, char error[256]) {
    const struct port_udp_options options = {.endpoint = config_bound_endpoint(config),
                                             .published = config->endpoint,
                                             .buffer_bytes = config->port.buffer_bytes,
                                             .dscp = config->port.dscp,
                                             .gso = config->port.gso};
    return port_udp_open(&options, error);
}

static struct port *open_dpdk(const struct config *config, host_dpdk_fn dpdk, struct port *first,
                              char error[256]) {
    struct port_member members[RAFT_NODES_MAX];
    for (uint32_t i = 0; i < config->node.node_count; i++)
        members[i] = (struct port_member){config->node.nodes[i].id, config->node.nodes[i].endpoint};
    const struct port_dpdk_options options = {
        .endpoint = config_bound_endpoint(config),
        .eal = config->port.eal,
        .device = config->port.device[0] != 0 ? config->port.device : NULL,
        .rx_queue_descriptors = config->port.rx_descriptors,
        .tx_queue_descriptors = config->port.tx_descriptors,
        .gateway = config->port.gateway,
        .prefix_length = config->port.prefix_length,
        .vlan = config->port.vlan,
        .dscp = config->port.dscp,
        .probes = true,
        .hosts = config->node.limits.sessions + config->node.watches,
        .members = members,
        .member_count = config->node.node_count,
        .take_over = config->port.take_over,
        .silence_ns = config->node.heartbeat_ns,
        .groups = config->groups,
        .group = wire_group_number(config->node.group),
        .first = first,
    };
    if (dpdk == NULL) {
        snprintf(error, 256, "[port] type = dpdk works only in conclaved; set type = udp");
        return NULL;
    }
    // cppcheck-suppress returnDanglingLifetime ; it takes the call for an initializer
    return dpdk(&options, error);
}

struct port *host_open_port(const struct config *config, host_dpdk_fn dpdk, struct port *first,
                            char error[256]) {
    return config->port.type == CONFIG_UDP ? open_udp(config, error)
                                           : open_dpdk(config, dpdk, first, error);
}

struct loading {
    struct node *node;
    atomic_bool done;
};

static void *help_loading(void *context) { // a second thread, while the node reads its disk
    struct loading *loading = context;
    const struct timespec pause = {.tv_nsec = LOADING_PAUSE_NS};
    while (!atomic_load(&loading->done))
        if (!node_help(loading->node)) nanosleep(&pause, NULL);
    return NULL;
}

// If there is no second thread, loading just takes longer.
static bool load_node(struct node *node, char error[256]) {
    struct loading loading = {.node = node};
    pthread_t thread;
    bool helped = pthread_create(&thread, NULL, help_loading, &loading) == 0;
    bool read = node_read_disk(node, error);
    atomic_store(&loading.done, true);
    if (helped) pthread_join(thread, NULL);
    if (!read || !node_recover(node, node_clock_ns(), error)) return false;
    node_provide_memory(node);
    node_reserve_space(node, node_state_bytes(node));
    return true;
}

static bool open_node(struct host *host, char error[256]) {
    struct node_options *options = &host->config.node;
    options->port = host->port;
    options->disk = host->disk;
    options->keep_percent = KEEP_PERCENT;
    options->merge_percent = MERGE_PERCENT;
    options->merge_bytes = options->large_state_bytes = options->log_bytes / SMALL_STATE_DIVISOR;
    options->scrub_step_ns = min_u64(options->scrub_ns / 1000, SCRUB_STEP_NS);
    options->clock = host_clock;
    options->pause_ns = max_u64(options->election_ns / 2, 2 * TOPOLOGY_QUIET_MAX_NS);
    options->late_ns = options->memory && host->config.port.type == CONFIG_UDP ? LATE_ACK_NS : 0;
    host_prepare_adoption(host);
    if (getrandom(&options->seed, sizeof options->seed, 0) != sizeof options->seed ||
        getrandom(options->watch_secret, sizeof options->watch_secret, 0) !=
            sizeof options->watch_secret) {
        snprintf(error, 256, "the kernel returned no random numbers: %s", strerror(errno));
        return false;
    }
    host->node = node_create(options, error);
    explicit_bzero(options->security.seed, sizeof options->security.seed);
    if (host->node != NULL && !load_node(host->node, error)) {
        node_close(host->node);
        host->node = NULL;
    }
    return host->node != NULL;
}

// With accept = both, the node serves everybody, and may be on its way to an open cluster. A full disk
// must not keep a node from starting if its directory shows its past anyway.
static bool remember_security(const struct config *config, char error[256]) {
    const char *directory = config->data_dir;
    int failure = config->security.accept == CONFIG_BOTH ? secure_mark_remove(directory)
                                                         : secure_mark_set(directory);
    if (failure == 0 || secure_mark_read(directory) != SECURE_MARK_NONE) return true;
    snprintf(error, 256, "cannot write %.150s/" SECURE_MARK_FILE ": %s: check the disk", directory,
             strerror(failure));
    return false;
}

// The disk comes before the port, because its lock shows whether this node is already running. The node comes
// last, because on its first start it writes the whole log, and the port may be in use.
static bool open_disk_port_and_node(struct host *host, host_dpdk_fn dpdk, const struct host *first,
                                    char error[256]) {
    bool secure = config_is_secure(&host->config), has_directory = host->disk == NULL;
    if (secure && (host->security = host_security_open(&host->config, host->name, error)) == NULL)
        return false;
    placement_prefer(host->numa_nodes[STAGE_WAL]);
    if (host->disk == NULL) host->disk = disk_uring_open(host->config.data_dir, error);
    if (host->disk == NULL) return false;
    if (host->config.submit == CONFIG_SUBMIT_WORKER) disk_uring_use_workers(host->disk);
    placement_prefer(host->numa_nodes[STAGE_PORT]);
    if (host->port == NULL)
        host->port = host_open_port(&host->config, dpdk, first != NULL ? first->port : NULL, error);
    if (host->port == NULL || !host_check_releases(host, error)) return false;
    placement_prefer(host->numa_nodes[STAGE_CONSENSUS]);
    if (!open_node(host, error)) return false;
    if (secure && has_directory && first == NULL && !remember_security(&host->config, error))
        return false;
    host->has_moved_tables = false;
    host_place_memory(host);
    if (first == NULL) host_open_beacon(host);
    host_follow_hold(host, first);
    return !secure || host_security_start(host->security, host->node, error);
}

static void set_names(struct host *host) {
    static const char *const names[STAGES] = {"port", "consensus", "wal"};
    const struct node_options *o = &host->config.node;
    char group[16] = "", suffix[16] = "";
    if (host_has_other_groups(host)) {
        snprintf(group, sizeof group, ", group %u", wire_group_number(o->group));
        snprintf(suffix, sizeof suffix, " %u", wire_group_number(o->group));
    }
    snprintf(host->name, sizeof host->name, "node %u%s", o->id, group);
    for (uint32_t i = 0; i < STAGES; i++)
        snprintf(host->stage_names[i], sizeof host->stage_names[i], "%s%s", names[i], suffix);
}

static struct host *create_host(const struct config *config, const struct host *first,
                                char error[256]) {
    struct host *host = aligned_alloc(CACHE_LINE_BYTES, ROUND_UP(sizeof *host, CACHE_LINE_BYTES));
    if (host == NULL) {
        snprintf(error, 256, "not enough memory");
        return NULL;
    }
    memset(host, 0, sizeof *host);
    host->config = *config;
    host->activity.heartbeat_ns = config->node.heartbeat_ns;
    host->beacon = -1;
    beacon_probe_init(&host->beacon_probe,
                      first != NULL ? first->beacon_probe.refusals : &host->refusals,
                      config->node.election_ns);
    set_names(host);
    host_find_numa_nodes(host);
    return host;
}

static struct host *open_or_close(struct host *host, host_dpdk_fn dpdk, const struct host *first,
                                  char error[256]) {
    bool opened = open_disk_port_and_node(host, dpdk, first, error);
    placement_prefer(-1);
    if (opened) return host;
    host_close(host);
    return NULL;
}

struct host *host_open(const struct config *config, host_dpdk_fn dpdk, const struct host *first,
                       char error[256]) {
    struct host *host = create_host(config, first, error);
    return host != NULL ? open_or_close(host, dpdk, first, error) : NULL;
}

struct host *host_open_on(const struct config *config, struct port *port, struct disk *disk,
                          char error[256]) {
    struct host *host = create_host(config, NULL, error);
    if (host == NULL) {
        port->ops->close(port);
        disk->ops->close(disk);
        return NULL;
    }
    host->port = port;
    host->disk = disk;
    return open_or_close(host, NULL, NULL, error);
}

void host_close(struct host *host) {
    host_security_close(host->security);
    if (host->node != NULL) {
        node_rest(host->node);
        node_close(host->node);
    }
    if (host->beacon >= 0) close(host->beacon);
    beacon_probe_close(&host->beacon_probe);
    if (host->port != NULL) host->port->ops->close(host->port);
    if (host->disk != NULL) host->disk->ops->close(host->disk);
    free(host);
}

void host_tend(struct host *host, const struct host *first) {
    host->seen = host_snapshot(host);
    const struct handshaker_cluster cluster = {
        {host->seen.health.cluster_uid, host->seen.members, host->seen.former_nodes},
        host->seen.unretired_from};
    if (host->security != NULL) host_security_maintain(host->security, &cluster);
    host_follow_hold(host, first);
    host_note_level(host);
    if (host->beacon >= 0) beacon_drain(host->beacon);
    node_provide_memory(host->node);
    host->lacking_bytes = node_reserve_space(host->node, host->seen.state_bytes);
    // On a removed node, each offer also repeats a handover that has failed.
    if (members_lag(&host->seen.members, &first->seen.members) ||
        members_have_retired(&first->seen.members, host->config.node.id))
        node_follow_members(host->node, &first->seen.members);
}

const struct config *host_config(const struct host *host) {
    return &host->config;
}

const char *host_name(const struct host *host) {
    return host->name;
}

const char *host_failure(const struct host *host) {
    const char *failure = node_failure(host->node); // first, because its cause is known before it
    return host_lacks_threads(host) ? DISK_LACKS_THREADS_TEXT : failure;
}

bool host_card_has_failed(const struct host *host) {
    return port_has_failed(host->port);
}

bool host_has_other_groups(const struct host *host) {
    return wire_group_count(host->config.node.group) > 1;
}
