// Finds values that contradict each other. Values that were refused are not compared, so that one
// mistake causes only one error.

#include "config_internal.h"

static bool was_accepted(const struct config_reader *reader, const char *section,
                         const char *name) {
    return (reader->bad >> (config_find(section, name) - reader->table.keys) & 1) == 0;
}

static void require_keys(struct config_reader *reader) {
    const struct config_key *keys = reader->table.keys;
    for (uint32_t i = 0; i < reader->table.count; i++) {
        if (!keys[i].required || reader->lines[i] != 0) continue;
        char range[128];
        config_describe_range(&keys[i], range, sizeof range);
        config_error(reader, 0, keys[i].section, keys[i].name,
                     "missing, and there is no default; allowed: %s", range);
    }
}

static void check_port_keys(struct config_reader *reader) {
    const struct config *config = reader->config;
    const struct config_key *keys = reader->table.keys;
    if (!was_accepted(reader, "port", "type")) return;
    for (uint32_t i = 0; i < reader->table.count; i++) {
        if (reader->lines[i] == 0 || keys[i].port == CONFIG_ANY_PORT ||
            config_key_applies(config, &keys[i]))
            continue;
        config_error(reader, reader->lines[i], keys[i].section, keys[i].name,
                     "has no effect with type = %s; remove it, or set type = %s",
                     config->port.type == CONFIG_UDP ? "udp" : "dpdk",
                     config->port.type == CONFIG_UDP ? "dpdk" : "udp");
    }
}

static bool split_names(const char *text, struct identity list[NODE_ADMINISTRATORS_MAX],
                        uint32_t *count) {
    for (const char *at = text; *at != 0; at += *at == ',') {
        at += strspn(at, " \t");
        size_t span = strcspn(at, ","), length = span;
        while (length > 0 && (at[length - 1] == ' ' || at[length - 1] == '\t')) length--;
        if (length == 0 || length > WIRE_IDENTITY_MAX || *count == NODE_ADMINISTRATORS_MAX)
            return false;
        struct identity *one = &list[(*count)++];
        one->name_length = (uint8_t)length;
        memcpy(one->name, at, length);
        at += span;
    }
    return true;
}

static void refuse_names(struct config_reader *reader, const char *key) {
    config_error(reader, config_key_line(reader->config, "security", key), "security", key,
                 "allowed: at most %u names of 1 to %u bytes, separated by commas",
                 NODE_ADMINISTRATORS_MAX, WIRE_IDENTITY_MAX);
}

// Whoever has the secret can make an administrator. Release 0.8.0 accepted it beside a certificate
// unless the file said off, so a file with both must choose: either guess would harm somebody.
static void check_pre_shared(struct config_reader *reader) {
    const struct config *config = reader->config;
    uint32_t line = config_key_line(config, "security", "pre_shared"),
             secret = config_key_line(config, "security", "secret"),
             credentials = config_key_line(config, "security", "credentials");
    if (!was_accepted(reader, "security", "pre_shared")) return;
    if (line == 0 && secret != 0 && credentials != 0)
        config_error(
            reader, secret, "security", "secret",
            "beside a certificate, it needs pre_shared = on or off. Set on if any client "
            "has a password or a pre-shared key, or any node has no certificate. Otherwise "
            "set off, because whoever has the secret can make an administrator");
    else if (line != 0 && config->security.pre_shared && secret == 0)
        config_error(reader, line, "security", "pre_shared",
                     "on needs the cluster's secret; add secret = FILE, see "
                     "docs/operating/gateway-users.md");
    else if (line != 0 && !config->security.pre_shared && credentials == 0)
        config_error(
            reader, line, "security", "pre_shared",
            "off needs a certificate; add credentials = FILE, see docs/operating/security.md");
}

// A [security] section must never leave a node open by mistake. Nor may open = on stay in the file of
// a secure node, where it would hide the loss of the other keys.
static void check_security(struct config_reader *reader) {
    struct config *config = reader->config;
    const struct config_key *keys = reader->table.keys;
    bool has_keys = config_key_line(config, "security", "secret") != 0 ||
                    config_key_line(config, "security", "credentials") != 0;
    check_pre_shared(reader);
    if (has_keys && config->security.is_open)
        config_error(reader, config_key_line(config, "security", "open"), "security", "open",
                     "on contradicts credentials and secret; remove it to make the node secure");
    bool is_open = !has_keys && config_key_line(config, "security", "pre_shared") == 0;
    for (uint32_t i = 0; is_open && i < reader->table.count; i++)
        if (config->line[i] != 0 && keys[i].secure)
            config_error(reader, config->line[i], keys[i].section, keys[i].name,
                         "has no effect on an open node; add credentials = FILE, see "
                         "docs/operating/security.md");
    struct node_security *node = &config->node.security;
    if (!split_names(config->security.administrators, node->administrators,
                     &node->administrator_count))
        refuse_names(reader, "administrators");
    if (!split_names(config->security.gateways, node->gateways, &node->gateway_count))
        refuse_names(reader, "gateways");
}

static void check_own_id_is_listed(struct config_reader *reader) {
    const struct node_options *o = &((const struct config *)reader->config)->node;
    if (o->id == 0 || o->node_count == 0 || !was_accepted(reader, "cluster", "nodes")) return;
    for (uint32_t i = 0; i < o->node_count; i++)
        if (o->nodes[i].id == o->id) return;
    config_error(reader, config_key_line(reader->config, "node", "id"), "node", "id",
                 "%u is not in [cluster] nodes; allowed: the id of one of those nodes", o->id);
}

static void check_times(struct config_reader *reader) {
    const struct config *c = reader->config;
    if (c->node.heartbeat_ns <= c->node.election_ns / 3 ||
        !was_accepted(reader, "raft", "election"))
        return;
    char election[32], heartbeat[32];
    config_get(c, config_find("raft", "election"), election, sizeof election);
    config_get(c, config_find("raft", "heartbeat"), heartbeat, sizeof heartbeat);
    config_error(reader, config_key_line(c, "raft", "heartbeat"), "raft", "heartbeat",
                 "%s is more than a third of election (%s), so two lost heartbeats would start an "
                 "election; allowed: at most a third",
                 heartbeat, election);
}

static void check_window(struct config_reader *reader) {
    const struct config *c = reader->config;
    if (c->node.window_entries <= c->node.log_entries ||
        !was_accepted(reader, "raft", "log_entries"))
        return;
    uint32_t line = config_key_line(c, "raft", "window");
    config_error(
        reader, line != 0 ? line : config_key_line(c, "raft", "log_entries"), "raft", "window",
        "%u entries are more than the log in memory holds; allowed: at most log_entries (%u)",
        c->node.window_entries, c->node.log_entries);
}

// When a snapshot is due, the log on disk must still have room for all entries in memory. A
// snapshot may only contain entries that are durable in this log (raft.h, duty 8). Without room for
// them, no snapshot could be taken, and the log would stay full.
static void check_log_sizes(struct config_reader *reader) {
    const struct config *c = reader->config;
    uint64_t wal = (uint64_t)c->node.segment_bytes * c->node.segment_count;
    if (wal / NODE_WAL_PER_LOG >= c->node.log_bytes ||
        !was_accepted(reader, "wal", "segment_size") || !was_accepted(reader, "wal", "segments") ||
        !was_accepted(reader, "raft", "log_size"))
        return;
    uint32_t line = config_key_line(c, "raft", "log_size");
    if (line == 0) line = config_key_line(c, "wal", "segment_size");
    if (line == 0) line = config_key_line(c, "wal", "segments");
    config_error(
        reader, line, "raft", "log_size",
        "%llu KiB is more than a quarter of the log on disk ([wal] segments * segment_size = %llu "
        "KiB), so the log on disk could fill up and stay full; allowed: at most a quarter",
        (unsigned long long)c->node.log_bytes / 1024, (unsigned long long)wal / 1024);
}

static void check_ip_router(struct config_reader *reader) {
    const struct config *c = reader->config;
    uint64_t own = config_bound_endpoint(c); // 0: it is a name
    char why[ROUTES_TEXT_BYTES];
    if (c->port.type != CONFIG_DPDK || !was_accepted(reader, "port", "prefix_length")) return;
    if (own != 0 && !(own & ENDPOINT_IPV6) && c->port.prefix_length > 32)
        config_error(reader, config_key_line(c, "port", "prefix_length"), "port", "prefix_length",
                     "is longer than this node's IPv4 address; allowed: 0 to 32");
    else if (routes_refuse_gateway(c, own, why))
        config_error(reader, config_key_line(c, "port", "gateway"), "port", "gateway", "%s", why);
}

static void check_addresses(struct config_reader *reader) {
    const struct config *c = reader->config;
    uint32_t line = config_key_line(c, "node", "listen");
    if ((uint16_t)c->listen + c->groups - 1 > UINT16_MAX)
        config_error(reader, line, "node", "listen",
                     "%u groups would need ports above 65535; use a lower port", c->groups);
    if (c->port.type != CONFIG_DPDK) return;
    if (c->listen != 0 && !endpoint_is_unicast(c->listen))
        config_error(reader, line, "node", "listen",
                     "a DPDK port has exactly one address; allowed: that address");
    uint64_t own = config_bound_endpoint(c); // 0: it is a name
    for (uint32_t i = 0; own != 0 && i < c->node.node_count; i++)
        if (c->node.nodes[i].endpoint != 0 && (c->node.nodes[i].endpoint ^ own) & ENDPOINT_IPV6)
            config_error(reader, config_key_line(c, "cluster", "nodes"), "cluster", "nodes",
                         "node %u has another address family, and a DPDK port uses either IPv4 or "
                         "IPv6; use the same for all nodes, "
                         "or set type = udp",
                         c->node.nodes[i].id);
}

static void check_cpus(struct config_reader *reader) {
    static const char *const names[] = {"port", "consensus", "wal"};
    const struct config *c = reader->config;
    const char *missing = NULL;
    uint32_t line = 0; // of a stage that has a CPU
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t given = config_key_line(c, "topology", names[i]);
        if (given == 0)
            missing = names[i];
        else
            line = given;
    }
    if (missing == NULL || line == 0) return;
    config_error(reader, line, "topology", missing,
                 "missing, but another stage has a CPU; set all three of port, consensus and wal "
                 "(stages with the same CPU share a thread), or none");
}

// Group N uses the node's port + N, so nodes on the same address need enough ports between them.
static void check_group_ports(struct config_reader *reader) {
    const struct config *c = reader->config;
    const struct node_options *o = &c->node;
    uint32_t line = config_key_line(c, "cluster", "groups");
    if (c->groups == 1 || !was_accepted(reader, "cluster", "nodes")) return;
    for (uint32_t i = 0; i < o->node_count; i++) {
        uint32_t at = c->hosts[i].port;
        if (at + c->groups - 1 > UINT16_MAX) {
            config_error(reader, line, "cluster", "groups",
                         "node %u would need ports up to %u, and the highest port is 65535; use "
                         "fewer groups or a lower port",
                         o->nodes[i].id, at + c->groups - 1);
            return;
        }
        for (uint32_t k = 0; k < o->node_count; k++) {
            uint32_t other = c->hosts[k].port;
            if (!config_same_host(c, i, k) || other <= at || other - at >= c->groups) continue;
            config_error(reader, line, "cluster", "groups",
                         "each group needs its own port, and the ports of nodes %u and %u are too "
                         "close together; allowed: ports at least %u apart on the same address",
                         o->nodes[i].id, o->nodes[k].id, c->groups);
            return;
        }
    }
}

static void check_group_cpus(struct config_reader *reader) {
    const struct config *c = reader->config;
    const struct {
        const char *name;
        const struct config_cpus *cpus;
    } stages[] = {{"port", &c->topology.port},
                  {"consensus", &c->topology.consensus},
                  {"wal", &c->topology.wal}};
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t count = stages[i].cpus->count;
        if (count <= 1 || count == c->groups) continue;
        config_error(reader, config_key_line(c, "topology", stages[i].name), "topology",
                     stages[i].name,
                     "%u CPUs for %u group%s; allowed: one CPU for all groups, or one for each",
                     count, c->groups, c->groups == 1 ? "" : "s");
    }
}

static void check_groups(struct config_reader *reader) {
    const struct config *c = reader->config;
    if (!was_accepted(reader, "cluster", "groups")) return;
    check_group_ports(reader);
    if (c->groups > 1 && strlen(c->data_dir) + CONFIG_GROUP_DIR_BYTES >= sizeof c->data_dir)
        config_error(
            reader, config_key_line(c, "node", "data_dir"), "node", "data_dir",
            "too long, because each group needs a directory below it; allowed: at most %zu bytes",
            sizeof c->data_dir - CONFIG_GROUP_DIR_BYTES - 1);
    check_group_cpus(reader);
}

static void check_consensus(struct config_reader *reader) {
    const struct config *c = reader->config;
    const struct {
        bool broken;
        const char *text;
    } rules[] = {
        {c->node.node_count < BFT_NODES_MIN, "needs at least 4 nodes in [cluster] nodes"},
        {c->groups > 1, "has only one group; remove [cluster] groups"},
        {c->security.pre_shared || !config_is_secure(c),
         "needs certificates, because every node knows a pre-shared key; set [security] "
         "credentials = FILE and pre_shared = off"},
        {c->security.accept != CONFIG_SEALED,
         "serves only sealed frames; remove [security] accept"},
        {c->consensus.key[0] == 0,
         "needs key = FILE; 'conclave cluster new --protocol bft' makes it"},
        {c->node.lease_reads, "trusts no single node with reads; remove [raft] lease_reads"},
        {c->beacons.count > 0, "goes by timeouts alone; remove [cluster] beacons"},
        {c->node.log_bytes < BFT_LOG_BYTES_MIN, "needs [raft] log_size of at least 256KiB"},
    };
    for (size_t i = 0; c->consensus.bft && i < sizeof rules / sizeof *rules; i++)
        if (rules[i].broken)
            config_error(reader, config_key_line(c, "consensus", "protocol"), "consensus",
                         "protocol", "bft %s", rules[i].text);
    static const char *const names[] = {"key", "turn"};
    for (size_t i = 0; !c->consensus.bft && was_accepted(reader, "consensus", "protocol") &&
                       i < sizeof names / sizeof *names;
         i++) {
        uint32_t line = config_key_line(c, "consensus", names[i]);
        if (line != 0)
            config_error(reader, line, "consensus", names[i],
                         "has no effect with Raft; add protocol = bft, or remove it");
    }
}

void config_check(struct config_reader *reader) {
    require_keys(reader);
    check_port_keys(reader);
    check_security(reader);
    check_consensus(reader);
    check_own_id_is_listed(reader);
    check_times(reader);
    check_window(reader);
    check_log_sizes(reader);
    check_ip_router(reader);
    check_addresses(reader);
    check_cpus(reader);
    check_groups(reader);
}
