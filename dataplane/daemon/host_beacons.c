// Connects knocker.h to a node. The consensus thread makes its system calls only when the leader is new or missed.
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "host_internal.h"
#include "logging.h"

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

void host_close_beacons(struct host *host) {
    if (host->beacon >= 0) close(host->beacon);
    knocker_aim(&host->knocker, 0);
}

static uint64_t beacon_of(const struct host *host, uint16_t id) {
    uint64_t listed = listed_beacon(&host->config, id);
    return listed == 0 && host->config.port.type == CONFIG_UDP ? node_endpoint_of(host->node, id)
                                                               : listed;
}

void host_watch_leader(struct host *host, uint64_t now_ns) {
    const struct node_leader leader = node_followed_leader(host->node);
    if (leader.id == 0 || host->config.node.answer_ns == 0) return;
    if (leader.term != host->knocked_term) {
        host->knocked_term = leader.term;
        knocker_aim(&host->knocker, beacon_of(host, leader.id));
    }
    if (now_ns >= knocker_due_ns(&host->knocker, leader.overdue_ns) &&
        knocker_step(&host->knocker, now_ns, leader.overdue_ns))
        node_tell_leader_gone(host->node, leader.term);
}

enum log_level host_report_beacon(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t beacon = atomic_exchange(&host->knocker.distrusted, 0);
    if (beacon == 0) return LEVEL_NONE;
    snprintf(text, HOST_REPORT_BYTES,
             "%s: UDP port %s was reported as closed while its node was leading. So this node "
             "needs an election timeout to notice a crash of that leader. Check the firewalls, and "
             "[cluster] beacons",
             host->name, endpoint_text(beacon, (char[ENDPOINT_TEXT_BYTES]){0}));
    return LEVEL_WARNING;
}
