// Connects beacon_probe.h to a node. The consensus thread makes its system calls only when the
// leader is new or missed.
#include <string.h>

#include "host_internal.h"

#define AIM_AGAIN_NS SECOND_NS

static uint64_t listed_beacon(const struct config *config, uint16_t id) {
    for (uint32_t i = 0; i < config->beacons.count; i++)
        if (config->beacons.list[i].id == id) return config->beacons.list[i].endpoint;
    return 0;
}

// Without its beacon, the node fails the test of the others, and they go by timeouts.
void host_open_beacon(struct host *host) {
    uint64_t own = listed_beacon(&host->config, host->config.node.id);
    if (own == 0 || (host->beacon = beacon_open(own)) >= 0) return;
    const char *reason = strerror(errno);
    log_line(LEVEL_WARNING,
             "%s: cannot bind its beacon %s: %s. If this node crashes, the others will need an "
             "election timeout to notice. Check [cluster] beacons",
             host->name, endpoint_text(own, (char[ENDPOINT_TEXT_BYTES]){0}), reason);
}

static uint64_t beacon_of(const struct host *host, uint16_t id) {
    uint64_t listed = listed_beacon(&host->config, id);
    return listed == 0 && host->config.port.type == CONFIG_UDP ? node_endpoint_of(host->node, id)
                                                               : listed;
}

// The route to a beacon may appear later than the route to its node. The log gets one line in a term.
static void aim_at(struct host *host, const struct node_leader *leader, uint64_t now_ns) {
    uint64_t beacon = beacon_of(host, leader->id);
    bool is_aimed = beacon_probe_aim(&host->beacon_probe, now_ns, leader->id, beacon);
    if (!is_aimed && leader->term != host->knocked_term) {
        atomic_store(&host->unreachable_errno, errno);
        atomic_store(&host->unreachable_beacon, beacon);
    }
    if (!is_aimed) node_count_unreachable_beacon(host->node);
    host->knocked_term = leader->term;
    host->aim_again_ns = is_aimed ? UINT64_MAX : now_ns + AIM_AGAIN_NS;
}

void host_watch_leader(struct host *host, uint64_t now_ns) {
    if (host->config.node.answer_ns == 0) return;
    const struct node_leader leader = node_followed_leader(host->node);
    if (leader.id == 0) return;
    if (leader.term != host->knocked_term || now_ns >= host->aim_again_ns)
        aim_at(host, &leader, now_ns);
    if (now_ns >= beacon_probe_due_ns(&host->beacon_probe, leader.overdue_ns) &&
        beacon_probe_step(&host->beacon_probe, now_ns, leader.overdue_ns))
        node_tell_leader_gone(host->node, leader.term);
}

static enum log_level report_unreachable(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t beacon = atomic_exchange(&host->unreachable_beacon, 0);
    if (beacon == 0) return LEVEL_NONE;
    return host_say(host, text, LEVEL_WARNING,
                    "cannot send to the leader's beacon %s: %s. Until it can, this node needs an "
                    "election timeout to notice a crash. Check the routes, and [cluster] beacons",
                    endpoint_text(beacon, (char[ENDPOINT_TEXT_BYTES]){0}),
                    strerror(atomic_load(&host->unreachable_errno)));
}

enum log_level host_report_beacon(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t beacon = atomic_exchange(&host->beacon_probe.distrusted, 0);
    if (beacon == 0) return report_unreachable(host, text);
    return host_say(
        host, text, LEVEL_WARNING,
        "UDP port %s was reported as closed while its node was leading. So this node "
        "needs an election timeout to notice a crash of that leader. Check the firewalls, and "
        "[cluster] beacons",
        endpoint_text(beacon, (char[ENDPOINT_TEXT_BYTES]){0}));
}
