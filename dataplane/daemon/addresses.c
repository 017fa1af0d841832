// Resolves the host names in [cluster] nodes, at the start and later again. See addresses.h.
#include "addresses.h"

#include "clocks.h"
#include "config_internal.h"
#include "harden.h"
#include "host_internal.h"

#define TIMEOUT_NS    SECOND_NS
#define LEADERLESS_NS SECOND_NS
#define USUAL_NS      (5 * LEADERLESS_NS)
static_assert(RAFT_NODES_MAX <= NAMES_LOOKUP_MAX && NAMES_ADDRESSES_MAX <= NODE_ADDRESSES_MAX,
              "all results fit");

// Other errors do not go away with time. The port reports them.
static bool is_missing_here(uint64_t endpoint) {
    return !endpoint_is_here(endpoint) && errno == EADDRNOTAVAIL;
}

// Many systems resolve their own name to a loopback address, which other machines can't reach.
static uint64_t choose_own(const struct config *config, const struct resolved *own,
                           bool others_are_remote) {
    bool dpdk = config->port.type == CONFIG_DPDK;
    uint64_t chosen = 0;
    for (uint32_t i = own->count; i-- > 0;) {
        uint64_t endpoint = own->endpoints[i];
        if (others_are_remote && endpoint_is_loopback(endpoint)) continue;
        if (chosen == 0 || dpdk || config->listen != 0 || !is_missing_here(endpoint))
            chosen = endpoint;
    }
    return chosen;
}

static uint64_t choose_other(const struct resolved *other, uint64_t own) { // same IP family first
    for (uint32_t i = 0; i < other->count; i++)
        if (((other->endpoints[i] ^ own) & ENDPOINT_IPV6) == 0) return other->endpoints[i];
    return other->endpoints[0];
}

static void warn_of_routes(const struct config *config) {
    char text[2 * ROUTES_TEXT_BYTES];
    for (uint32_t i = 0; i < config->node.node_count; i++)
        if (routes_warn(config, i, text)) log_line(LEVEL_WARNING, "%s", text);
}

bool addresses_resolve(struct addresses *addresses, struct config *config, char why[256]) {
    struct node_options *o = &config->node;
    struct resolved *all = addresses->found;
    char text[ENDPOINT_TEXT_BYTES];
    uint32_t own = 0;
    bool remote = false, unfinished = false;
    addresses->lookup.open_signal = HARDEN_SIGNAL;
    names_await(&addresses->lookup, config->hosts, o->node_count,
                (struct names_timeout){TIMEOUT_NS, TIMEOUT_NS}, all);
    for (uint32_t i = 0; i < o->node_count; i++) {
        unfinished |= !all[i].finished;
        if (o->nodes[i].id == o->id) own = i;
        remote |= o->nodes[i].id != o->id && all[i].count > 0 &&
                  !endpoint_is_loopback(all[i].endpoints[0]);
    }
    why[0] = 0;
    bool named = host_port_literal(&config->hosts[own]) == 0;
    config->endpoint = choose_own(config, &all[own], remote && named);
    for (uint32_t i = 0; i < o->node_count; i++)
        o->nodes[i].endpoint =
            i == own ? config->endpoint : choose_other(&all[i], config->endpoint);
    if (all[own].count == 0)
        snprintf(why, 256, "this node's name %.100s does not resolve: %s; check [cluster] nodes",
                 config->hosts[own].host, all[own].why);
    else if (config->endpoint == 0)
        snprintf(why, 256,
                 "this node's name %.80s resolves to %s, where the other nodes cannot reach it; "
                 "correct /etc/hosts, or use an address",
                 config->hosts[own].host, endpoint_text(all[own].endpoints[0], text));
    else if (named && unfinished && endpoint_is_loopback(config->endpoint))
        snprintf(why, 256,
                 "this node's name %.80s resolves to a loopback address, and for the other "
                 "nodes " NAMES_SILENT "; check /etc/hosts and /etc/resolv.conf",
                 config->hosts[own].host);
    else if (config->port.type == CONFIG_UDP && is_missing_here(config_bound_endpoint(config)))
        snprintf(why, 256,
                 "cannot bind UDP %s: no interface of this machine has this address; see `ip "
                 "address`, or set [node] listen",
                 endpoint_text(config_bound_endpoint(config), text));
    else
        warn_of_routes(config);
    return why[0] == 0;
}

// ---------------------------------------------------------------- while the node runs

// A name that does not resolve keeps its addresses: the name server may be down.
static void set_addresses_in_groups(struct groups *groups, uint16_t id,
                                    const struct resolved *result) {
    for (uint32_t group = 0; group < groups->count && result->count > 0; group++) {
        uint64_t endpoints[NAMES_ADDRESSES_MAX];
        for (uint32_t i = 0; i < result->count; i++) endpoints[i] = result->endpoints[i] + group;
        node_set_addresses(groups->hosts[group]->node, id, endpoints, result->count);
    }
}

void addresses_refresh(struct addresses *addresses, struct groups *groups) {
    const struct config *config = host_config(groups->hosts[0]);
    uint64_t now_ns = node_clock_ns();
    struct resolved result;
    for (uint32_t i = 0; i < config->node.node_count; i++)
        if (names_take(&addresses->lookup, i, &result))
            set_addresses_in_groups(groups, config->node.nodes[i].id, &result);
    if (now_ns < addresses->due_ns) return;
    bool led = host_snapshot(groups->hosts[0]).status.leader != 0;
    addresses->due_ns = now_ns + (led ? USUAL_NS : LEADERLESS_NS);
    names_begin(&addresses->lookup, config->hosts, config->node.node_count);
}

void addresses_end(struct addresses *addresses) {
    names_end(&addresses->lookup);
}
