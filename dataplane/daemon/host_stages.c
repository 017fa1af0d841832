// Puts a node's three stages on the threads of a topology, and the memory of each pinned stage on
// the NUMA node of its CPU.
#include <stdio.h>
#include <string.h>

#include "host_internal.h"
#include "placement.h"

static uint32_t poll_port(void *context, uint64_t now_ns) {
    return node_poll_port(((struct host *)context)->node, now_ns);
}
static uint32_t poll_wal(void *context, uint64_t now_ns) {
    return node_poll_wal(((struct host *)context)->node, now_ns);
}
static uint32_t poll_consensus(void *context, uint64_t now_ns) {
    struct host *host = context;
    uint32_t work = node_poll_consensus(host->node, now_ns);
    if (work > 0) {
        activity_note_work(&host->activity, now_ns, node_leads(host->node),
                           node_requests(host->node));
        host->activity.deferred = node_followed_leader(host->node).defers;
    }
    host_watch_leader(host, now_ns);
    if (now_ns - host->published.written_ns >= HOST_STATUS_NS) host_publish(host, now_ns);
    return work;
}
static uint32_t send_port(void *context, uint64_t now_ns) {
    return node_send_port(((struct host *)context)->node, now_ns);
}
static uint32_t complete_consensus(void *context, uint64_t now_ns) {
    return node_complete_consensus(((struct host *)context)->node, now_ns);
}
static const char *stage_failure(void *context) {
    return node_failure(((struct host *)context)->node);
}
static int port_fd(void *context) {
    struct port *port = ((struct host *)context)->port;
    return port->ops->wait_fd(port);
}
static int disk_fd(void *context) {
    struct disk *disk = ((struct host *)context)->disk;
    return disk->ops->wait_fd(disk);
}
static uint64_t port_quiet_until_ns(void *context, uint64_t now_ns) {
    const struct host *host = context;
    uint64_t wake_ns = node_wake_port(host->node);
    return wake_ns <= now_ns ? now_ns
                             : min_u64(wake_ns, activity_quiet_until_ns(&host->activity, now_ns));
}
static uint64_t consensus_quiet_until_ns(void *context, uint64_t now_ns) {
    const struct host *host = context;
    return min_u64(
        node_wake_consensus(host->node),
        beacon_probe_due_ns(&host->beacon_probe, node_followed_leader(host->node).overdue_ns));
}
static uint64_t wal_quiet_until_ns(void *context, uint64_t now_ns) {
    const struct host *host = context;
    return disk_uring_gains_from_polling(host->disk) ? now_ns : node_wake_wal(host->node);
}
static bool wal_waits_for_disk(void *context) {
    return disk_uring_is_busy(((struct host *)context)->disk);
}

static const struct topology_stage stages[STAGES] = {
    [STAGE_PORT] = {.poll = poll_port,
                    .finish_round = send_port,
                    .wait_fd = port_fd,
                    .quiet_until_ns = port_quiet_until_ns},
    [STAGE_CONSENSUS] = {.poll = poll_consensus,
                         .finish_round = complete_consensus,
                         .quiet_until_ns = consensus_quiet_until_ns},
    [STAGE_WAL] = {.poll = poll_wal,
                   .wait_fd = disk_fd,
                   .quiet_until_ns = wal_quiet_until_ns,
                   .waits_for_disk = wal_waits_for_disk},
};

// -1: the stage is not pinned.
static int host_cpu(const struct host *host, enum node_stage stage) {
    const struct config *c = &host->config;
    const struct config_cpus *cpus[STAGES] = {&c->topology.port, &c->topology.consensus,
                                              &c->topology.wal};
    return cpus[stage]->count > 0 ? cpus[stage]->cpu[0] : -1;
}

// Neither a DPDK port nor a stage on another thread can wake a sleeper. Timed sleeps would add their
// length to each hop of a request, so `auto` keeps polling in these cases.
static bool sleeps_when_unused(struct host *host) {
    const struct config *c = &host->config;
    bool one_thread =
        c->topology.port.count == 0 || (c->topology.port.cpu[0] == c->topology.consensus.cpu[0] &&
                                        c->topology.port.cpu[0] == c->topology.wal.cpu[0]);
    return c->topology.idle == CONFIG_IDLE_AUTO && c->topology.threads == CONFIG_SHARED &&
           one_thread && port_fd(host) >= 0;
}

static bool bind_stage(struct host *host, struct topology *topology, int lcore, uint32_t which,
                       char error[256]) {
    struct topology_stage stage = stages[which];
    stage.name = host->stage_names[which];
    stage.context = host;
    stage.owner = host->config.node.id;
    stage.failure = stage_failure;
    if (!sleeps_when_unused(host)) stage.quiet_until_ns = NULL;
    if (lcore >= 0 && topology_bind(topology, lcore, &stage)) return true;
    snprintf(error, 256,
             "this process would need more than %u threads or %u stages; run fewer nodes or groups "
             "in it",
             TOPOLOGY_LCORES_MAX, TOPOLOGY_STAGES_MAX);
    return false;
}

static bool bind_stages(struct host *host, struct topology *topology, const int lcores[STAGES],
                        char error[256]) {
    if (lcores[STAGE_PORT] == lcores[STAGE_CONSENSUS]) node_share_thread(host->node);
    for (uint32_t i = 0; i < STAGES; i++)
        if (!bind_stage(host, topology, lcores[i], i, error)) return false;
    return true;
}

bool host_register_on(struct host *host, struct topology *topology, int lcore, char error[256]) {
    return bind_stages(host, topology, (const int[STAGES]){lcore, lcore, lcore}, error);
}

void host_save_cpu_time(struct host *host) {
    if (host->config.topology.idle == CONFIG_IDLE_AUTO)
        host->config.topology.idle = CONFIG_IDLE_SLEEP;
}

enum topology_idle host_idle(const struct config *config, int cpu) {
    switch (config->topology.idle) {
    case CONFIG_IDLE_SPIN:
        return TOPOLOGY_SPIN;
    case CONFIG_IDLE_YIELD:
        return TOPOLOGY_YIELD;
    case CONFIG_IDLE_SLEEP:
        return TOPOLOGY_SLEEP;
    default: // separate threads may have to share their CPU
        return cpu >= 0 && config->topology.threads == CONFIG_SHARED &&
                       topology_cpu_isolated(cpu, NULL)
                   ? TOPOLOGY_SPIN
                   : TOPOLOGY_YIELD;
    }
}

bool host_register(struct host *host, struct topology *topology, char error[256]) {
    const struct config *c = &host->config;
    bool separate = c->topology.threads == CONFIG_SEPARATE;
    if (c->topology.port.count == 0 && !separate)
        return host_register_on(host, topology, topology_lcore(topology, -1, host_idle(c, -1)),
                                error);
    int lcores[STAGES];
    for (uint32_t i = 0; i < STAGES; i++) {
        int cpu = host_cpu(host, i);
        lcores[i] =
            (separate ? topology_new_lcore : topology_lcore)(topology, cpu, host_idle(c, cpu));
    }
    return bind_stages(host, topology, lcores, error);
}

// ---------------------------------------------------------------- NUMA

void host_find_numa_nodes(struct host *host) {
    for (uint32_t i = 0; i < STAGES; i++) {
        int cpu = host_cpu(host, i);
        host->numa_nodes[i] = cpu >= 0 ? placement_node_of(cpu) : -1;
    }
}

static void move_region(void *context, enum node_stage stage, void *start, size_t bytes) {
    struct host *host = context;
    int numa_node = host->numa_nodes[stage];
    if (numa_node < 0 || placement_move(start, bytes, numa_node)) return;
    log_line(LEVEL_WARNING,
             "%s: cannot put the memory of the stage '%s' on NUMA node %d: %s. Check that this "
             "node has memory, and that the cpuset and the container allow it",
             host->name, host->stage_names[stage], numa_node, strerror(errno));
    host->numa_nodes[stage] = -1;
}

void host_place_memory(struct host *host) {
    node_each_region(host->node, move_region, host);
}
