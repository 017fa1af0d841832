// Log lines about a node's start, role and counters. health_text.c has the longer explanations.
#include "host_report.h"

#include <inttypes.h>
#include <stdarg.h>

#include "clocks.h"
#include "config_internal.h"
#include "gso.h"
#include "host_internal.h"
#include "members.h"
#include "number_clock.h"

enum log_level host_say(const struct host *host, char text[HOST_REPORT_BYTES], enum log_level level,
                        const char *format, ...) {
    size_t used = (size_t)sprintf(text, "%s: ", host->name);
    va_list list;
    va_start(list, format);
    vsnprintf(text + used, HOST_REPORT_BYTES - used, format, list);
    va_end(list);
    return level;
}

// ---------------------------------------------------------------- at start

// Logs the lines of a fixed text in a column, with the label before the first one.
static void log_item(enum log_level level, const char *label, const char *text) {
    for (; *text != 0; label = "") {
        size_t length = strcspn(text, "\n");
        log_line(level, "  %-11s %.*s", label, (int)length, text);
        text += length + (text[length] != 0);
    }
}

static void log_durability(const struct host *host) {
    if (!host->config.node.memory) {
        log_line(LEVEL_INFO, "  durability  disk, %s", host->config.data_dir);
        return;
    }
    log_item(LEVEL_INFO, "durability",
             "MEMORY: the log is NOT on disk. A node that restarts has lost it\n"
             "and votes again only after a leader has brought it up to date.\n"
             "If most nodes stop at the same time, the state is lost and the\n"
             "cluster stays down.");
    if (node_recovered(host->node)->existed)
        log_item(LEVEL_WARNING, "RESTARTED",
                 "this node has lost its log and waits for a leader that has\n"
                 "it. If most nodes were stopped at the same time, no node\n"
                 "can lead, and the state is lost. To start a new cluster,\n"
                 "start all nodes with empty data directories, and run\n"
                 "'conclave cluster init'.");
}

static void log_numa_nodes(const struct host *host) {
    const int *on = host->numa_nodes;
    if (on[STAGE_PORT] >= 0 && on[STAGE_CONSENSUS] >= 0 && on[STAGE_WAL] >= 0)
        log_line(LEVEL_INFO, "  numa        memory of port on %d, of consensus on %d, of wal on %d",
                 on[STAGE_PORT], on[STAGE_CONSENSUS], on[STAGE_WAL]);
}

static void log_security(const struct host *host) {
    const struct config *c = &host->config;
    if (!config_is_secure(c))
        log_item(LEVEL_INFO, "security",
                 "OPEN: whoever reaches the port can read and change everything.\n"
                 "To change that, see docs/operating/security.md.");
    else
        log_line(LEVEL_INFO, "  security    %s; %s; AES-128-GCM by %s",
                 c->security.accept == CONFIG_BOTH ? "STILL OPEN (accept = both)" : "sealed",
                 !c->security.pre_shared           ? "certificates"
                 : c->security.credentials[0] != 0 ? "certificates and pre-shared keys"
                                                   : "pre-shared keys",
                 node_cipher(host->node));
}

static void log_recovered(const struct store_recovered *found) {
    if (found->trouble[0] != 0)
        log_line(LEVEL_WARNING, "  %-11s %s", found->copied ? "COPIED" : "DAMAGED", found->trouble);
    if (!found->existed) {
        log_line(LEVEL_INFO, "  recovered   nothing: first start with this directory");
        return;
    }
    char snapshot[48] = "", torn[80] = "";
    if (found->snapshot_index > 0)
        snprintf(snapshot, sizeof snapshot, ", snapshot at %" PRIu64, found->snapshot_index);
    if (found->torn_bytes > 0)
        snprintf(torn, sizeof torn, "; dropped %" PRIu64 " bytes of an unfinished write",
                 found->torn_bytes);
    log_line(LEVEL_INFO, "  recovered   term %" PRIu64 ", %" PRIu64 " entries%s%s", found->term,
             found->entries, snapshot, torn);
    if (found->damaged)
        log_item(LEVEL_WARNING, "",
                 "This node may lack entries that it has acknowledged. The other nodes\n"
                 "send them as soon as most nodes run. If they cannot, this log says so.");
}

static void log_small_buffer(const struct host *host) {
    uint32_t wanted = host->config.port.buffer_bytes, granted = port_udp_buffer_bytes(host->port);
    if (granted + 1 >= wanted) return; // the kernel's limit is one byte below 1 GiB
    log_line(LEVEL_INFO,
             "  port        the socket's buffer has %u KiB instead of %u KiB, so bursts may be "
             "dropped. To change that: "
             "sysctl -w net.core.rmem_max=%u net.core.wmem_max=%u",
             granted / 1024, wanted / 1024, wanted, wanted);
}

static void log_gso(enum gso_setting gso) {
    if (gso == GSO_OFF || !gso_accelerator_is_loaded()) return;
    if (gso == GSO_AUTO)
        log_line(LEVEL_INFO, "  port        GSO is off, because VMA or XLIO is loaded");
    else
        log_line(LEVEL_WARNING, "  port        VMA or XLIO is loaded, and loses GSO batches. "
                                "Remove [port] trains = on");
}

static void log_links(const struct port *port) {
    for (const struct port_link *link = port->links; link < port->links + port->link_count; link++)
        log_line(link->degraded ? LEVEL_WARNING : LEVEL_INFO, "  link        %s: %s", link->name,
                 link->setup);
}

// The default stays low, because memory that was reserved for it must still be enough.
static void log_short_queue(const struct host *host) {
    const struct port *port = host->port;
    bool has_card = false;
    for (uint32_t i = 0; i < port->link_count; i++) has_card |= !port->links[i].is_virtual;
    if (has_card && config_key_line(&host->config, "port", "rx_descriptors") == 0)
        log_line(LEVEL_WARNING,
                 "  link        the default receive queue of %u frames can overflow in a short "
                 "pause. Set [port] rx_descriptors = 2048",
                 host->config.port.rx_descriptors);
}

void host_log_start(const struct host *host) {
    const struct config *c = &host->config;
    struct wire_status status;
    node_status(host->node, &status);
    uint32_t failures = status.nodes > 0 ? (status.nodes - 1u) / 2 : 0;
    uint32_t group = wire_group_number(c->node.group);
    char endpoint[ENDPOINT_TEXT_BYTES];
    if (group == 0) {
        log_line(LEVEL_INFO, "  node        %u, in a cluster of %u that tolerates %u failure%s",
                 c->node.id, status.nodes, failures, failures == 1 ? "" : "s");
        log_line(LEVEL_INFO, "  cluster     0x%" PRIx64, c->node.cluster);
    }
    if (host_has_other_groups(host))
        log_line(LEVEL_INFO, "  group       %u of groups 0 to %u", group, c->groups - 1);
    log_line(LEVEL_INFO, "  port        %s %s", c->port.type == CONFIG_UDP ? "udp" : "dpdk",
             endpoint_text(host->port->endpoint, endpoint));
    if (group == 0 && c->port.type == CONFIG_UDP) log_small_buffer(host);
    if (group == 0 && c->port.type == CONFIG_UDP) log_gso(c->port.gso);
    if (group == 0 && host->port->link_count > 0) log_links(host->port);
    if (group == 0) log_short_queue(host);
    if (c->listen != 0)
        log_line(LEVEL_INFO, "  published   %s", endpoint_text(c->endpoint, endpoint));
    if (group == 0) log_security(host);
    log_durability(host);
    log_numa_nodes(host);
    log_recovered(node_recovered(host->node));
    host_log_adopted_sizes(host);
    // Later, report_other_nodes() compares with the table of members.
    if (node_recovered(host->node)->other_nodes[0] != 0 && !node_has_members(host->node))
        log_line(LEVEL_WARNING, "  WARNING     %s", node_recovered(host->node)->other_nodes);
}

void host_log_counters(const struct host *host) {
    const struct counters *counters = node_counters(host->node);
    struct wire_counter batch[32];
    uint32_t skip = 0, count;
    while ((count = counters_read(counters, skip, batch, 32)) > 0) {
        for (uint32_t i = 0; i < count; i++)
            if (batch[i].value != 0)
                log_line(LEVEL_INFO, "  %-40.40s %" PRIu64, batch[i].name, batch[i].value);
        skip += count;
    }
}

// ---------------------------------------------------------------- role and leader

static enum log_level say_role(const struct host *host, const struct wire_status *now,
                               enum log_level level, char text[HOST_REPORT_BYTES]) {
    const char *recovering =
        now->flags & WIRE_STATUS_RECOVERING ? "; recovering, does not vote yet" : "";
    if (now->role == WIRE_ROLE_LEADER)
        return host_say(host, text, level, "leader, term %" PRIu64 "%s", now->term, recovering);
    if (now->leader != 0)
        return host_say(host, text, level, "follows node %u, term %" PRIu64 "%s", now->leader,
                        now->term, recovering);
    if (now->flags & WIRE_STATUS_RECOVERING) // report_wait() says why
        return host_say(host, text, level, "knows no leader, term %" PRIu64 "; does not vote yet",
                        now->term);
    if (now->nodes == 1)
        return host_say(host, text, level, "not yet leader, term %" PRIu64, now->term);
    return host_say(
        host, text, level,
        "knows no leader, term %" PRIu64
        "; at least %u of the %u nodes must run, reach each other, and write their logs",
        now->term, now->flags & WIRE_STATUS_BFT ? bft_quorum_of(now->nodes) : now->nodes / 2u + 1,
        now->nodes);
}

enum log_level host_report_role(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct wire_status now = host->seen.status, *before = &host->reported.status;
    if (now.node == 0) return LEVEL_NONE; // nothing is published yet
    bool leads = now.role == WIRE_ROLE_LEADER, led = before->role == WIRE_ROLE_LEADER;
    // Without a leader, the term rises with each attempt of a candidate. These are not reported.
    bool same = host->reported.any && leads == led && now.leader == before->leader &&
                (now.term == before->term || now.leader == 0) &&
                ((now.flags ^ before->flags) & WIRE_STATUS_RECOVERING) == 0;
    // Primaries take turns every few seconds.
    same |= now.flags & WIRE_STATUS_BFT && now.leader != 0 && before->leader != 0 &&
            now.flags == before->flags;
    bool starts = !host->reported.any;
    host->reported.any = true;
    *before = now;
    if (same) return LEVEL_NONE;
    return say_role(host, &now, now.leader != 0 || starts ? LEVEL_INFO : LEVEL_WARNING, text);
}

// ---------------------------------------------------------------- nodes without all of their data

// A condition is reported only if it lasts this long. Nodes start one after the other, and most of
// them can vote a moment later.
#define WAIT_NS SECOND_NS

static enum log_level report_wait(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct wire_health now = host->seen.health;
    uint64_t now_ns = node_clock_ns();
    struct host_reported_wait *before = &host->reported.wait;
    if (now.wait != before->wait || memcmp(now.on, before->on, sizeof now.on) != 0) {
        bool over = before->logged && now.wait == WIRE_WAIT_NOTHING;
        before->wait = now.wait;
        memcpy(before->on, now.on, sizeof now.on);
        before->since_ns = now_ns;
        before->logged = false;
        if (!over) return LEVEL_NONE;
        return host_say(host, text, LEVEL_INFO,
                        "the problem above is solved, and this node takes part again");
    }
    if (now.wait == WIRE_WAIT_NOTHING || before->logged || now_ns - before->since_ns < WAIT_NS)
        return LEVEL_NONE;
    before->logged = true;
    char why[HEALTH_TEXT_BYTES];
    health_text_wait(&host->config.node, &now, node_recovered(host->node)->trouble, why);
    bool votes = now.state == WIRE_DISK_WHOLE && now.wait != WIRE_WAIT_REMOVED;
    return host_say(host, text, LEVEL_WARNING, "%s: %s", votes ? "cannot lead" : "does not vote",
                    why);
}

static enum log_level report_follower_repair(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    uint16_t *reported = host->reported.lost;
    if (now->status.role != WIRE_ROLE_LEADER) {
        memset(reported, 0, sizeof host->reported.lost);
        return LEVEL_NONE;
    }
    for (uint32_t i = 0; i < WIRE_HEALTH_NODES; i++) {
        if (reported[i] == 0 || ids_contain(now->health.lost, WIRE_HEALTH_NODES, reported[i]))
            continue;
        uint16_t id = reported[i];
        reported[i] = 0;
        return host_say(host, text, LEVEL_INFO, "node %u is up to date and votes again", id);
    }
    for (uint32_t i = 0; i < WIRE_HEALTH_NODES && now->health.lost[i] != 0; i++) {
        uint32_t free = 0;
        if (ids_contain(reported, WIRE_HEALTH_NODES, now->health.lost[i])) continue;
        while (free < WIRE_HEALTH_NODES - 1 && reported[free] != 0) free++;
        reported[free] = now->health.lost[i];
        return host_say(
            host, text, LEVEL_WARNING,
            "node %u came back without all of its data; the leader is sending it the rest",
            reported[free]);
    }
    return LEVEL_NONE;
}

// ---------------------------------------------------------------- members and the disk

static enum log_level report_members(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct wire_members now = host->seen.members;
    // The members that a node finds at its start are no news.
    bool first = host->reported.members.version == 0;
    if (first && host->seen.status.applied < host->seen.status.commit) return LEVEL_NONE;
    if (memcmp(&now, &host->reported.members, sizeof now) == 0 || now.version == 0)
        return LEVEL_NONE;
    host->reported.members = now;
    if (first) return LEVEL_NONE;
    static_assert(HOST_REPORT_BYTES > 64 + WIRE_MEMBERS_MAX * (ENDPOINT_TEXT_BYTES + 20),
                  "all members fit");
    int used = sprintf(text, "%s: the members are", host->name);
    for (const struct wire_member *m = now.list; m < now.list + now.count; m++) {
        char address[ENDPOINT_TEXT_BYTES] = "?";
        if (m->port != 0) endpoint_text(endpoint_of_node(m->ip, m->port), address);
        used += sprintf(text + used, "%s %u@%s%s", m == now.list ? "" : ",", m->id, address,
                        m->goal == WIRE_GOAL_GONE ? " (leaving)"
                        : member_votes(m)         ? ""
                                                  : " (learner)");
    }
    return LEVEL_INFO;
}

static enum log_level report_hand_over(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct node_hand_over now = host->seen.hand_over;
    if (now.count == host->reported.hand_overs) return LEVEL_NONE;
    host->reported.hand_overs = now.count;
    return host_say(host, text, LEVEL_INFO, "hands the lead to node %u, which has a better rank",
                    now.to);
}

static enum log_level report_lies(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct node_byzantine_faults now = host->seen.lies, *before = &host->reported.lies;
    before->accused &= now.accused;
    if (now.accused != before->accused) {
        int voter = __builtin_ctzll(now.accused ^ before->accused);
        before->accused |= 1u << voter;
        return host_say(host, text, LEVEL_ERROR,
                        "has caught node %" PRIu64
                        " lying. The counters bft.lies_* say how. See docs/operating/byzantine.md",
                        host->config.node.bft.keys->list.voters[voter].id);
    }
    if (now.repairs == before->repairs) return LEVEL_NONE;
    before->repairs = now.repairs;
    return host_say(
        host, text, LEVEL_ERROR,
        "its state differs from that of the other nodes, so it takes theirs. Check this "
        "host's memory, and report a bug");
}

static enum log_level report_snapshots(struct host *host, char text[HOST_REPORT_BYTES]) {
    int32_t error = host->seen.snapshot_error;
    if (error == host->reported.snapshot_error) return LEVEL_NONE;
    host->reported.snapshot_error = error;
    if (error == 0) return host_say(host, text, LEVEL_INFO, "has no more failed snapshots");
    return host_say(host, text, LEVEL_ERROR,
                    "cannot write a snapshot to %s (%s). Check the disk and ulimit -f. See "
                    "docs/operating/disks.md",
                    host->config.data_dir, strerror(error));
}

static enum log_level report_disk(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    bool full = (now->status.flags & WIRE_STATUS_DISK_FULL) != 0;
    if (now->damages != host->reported.damages) {
        host->reported.damages = now->damages;
        return host_say(host, text, LEVEL_WARNING,
                        "found damaged data in %s, and writes a new snapshot that replaces it. "
                        "Nothing is lost, but check the disk",
                        host->config.data_dir);
    }
    if (full == host->reported.disk_full) return LEVEL_NONE;
    host->reported.disk_full = full;
    if (!full)
        return host_say(host, text, LEVEL_INFO, "the disk of %s has enough space again",
                        host->config.data_dir);
    char amount[48] = "some space"; // if it was a write that has failed
    if (host->lacking_bytes != 0)
        snprintf(amount, sizeof amount, "at least %" PRIu64 " MiB",
                 (host->lacking_bytes >> 20) + 1);
    return host_say(host, text, LEVEL_ERROR,
                    "the disk of %s is full. If too many disks are full, the cluster soon "
                    "refuses new keys and locks. Free %s; no restart is needed",
                    host->config.data_dir, amount);
}

bool host_lacks_threads(const struct host *host) {
    return host->disk != NULL && disk_uring_lacks_threads(host->disk);
}

static enum log_level report_write_budget(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t rate = node_write_budget(host->node);
    if (rate == host->reported.write_budget) return LEVEL_NONE;
    host->reported.write_budget = rate;
    if (rate * wire_group_count(host->config.node.group) <= host->config.node.write_budget)
        return LEVEL_NONE;
    return host_say(host, text, LEVEL_WARNING,
                    "its share of [wal] write_budget is too low for elections, so it makes up to "
                    "%" PRIu64 " writes a second. Raise that budget or [raft] election",
                    rate);
}

// ---------------------------------------------------------------- members that do not answer
// With Raft, only the leader knows which members these are.

#define SILENT_NS (5 * SECOND_NS) // most restarts are quicker

// Finds the slot of a silent member, or a free slot for the id 0. NULL: there is none.
static struct host_reported_silence *place_of(struct host *host, uint16_t id) {
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        if (host->reported.silent[i].id == id) return &host->reported.silent[i];
    return NULL;
}

// A silent member is forgotten without a line if this node no longer leads, or has removed it.
static enum log_level report_return(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        const struct host_reported_silence before = host->reported.silent[i];
        if (before.id == 0 || ids_contain(now->silent, WIRE_MEMBERS_MAX, before.id)) continue;
        host->reported.silent[i] = (struct host_reported_silence){0};
        const struct wire_member *member = members_find(&now->members, before.id);
        bool has_left =
            now->members.version != 0 && (member == NULL || member->goal == WIRE_GOAL_GONE);
        if (!before.logged || !now->knows_silent || has_left) continue;
        return host_say(host, text, LEVEL_INFO, "node %u answers again", before.id);
    }
    return LEVEL_NONE;
}

static enum log_level report_silent(struct host *host, char text[HOST_REPORT_BYTES]) {
    enum log_level level = report_return(host, text);
    if (level != LEVEL_NONE) return level;
    uint64_t now_ns = node_clock_ns();
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX && host->seen.silent[i] != 0; i++) {
        uint16_t id = host->seen.silent[i];
        struct host_reported_silence *entry = place_of(host, id);
        if (entry == NULL) {
            entry = place_of(host, 0);
            assert(entry != NULL && "report_return() has freed the places of all others");
            *entry = (struct host_reported_silence){.id = id, .since_ns = now_ns};
        }
        if (entry->logged || now_ns - entry->since_ns < SILENT_NS) continue;
        entry->logged = true;
        return host_say(host, text, LEVEL_WARNING,
                        "node %u has not answered for %u s: check that it runs, and its network",
                        id, (unsigned)(SILENT_NS / SECOND_NS));
    }
    return LEVEL_NONE;
}

// ---------------------------------------------------------------- configurations that differ

static enum log_level report_other_nodes(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct node_options *o = &host->config.node;
    const struct host_snapshot *now = &host->seen;
    bool is_current = now->status.leader != 0 && now->status.applied == now->status.commit,
         same = o->node_count == now->members.count;
    for (const struct wire_member *m = now->members.list;
         m < now->members.list + now->members.count; m++)
        is_current &= m->goal != WIRE_GOAL_GONE;
    if (!is_current || now->members.version == host->reported.compared ||
        wire_group_number(o->group) != 0)
        return LEVEL_NONE;
    host->reported.compared = now->members.version;
    for (uint32_t i = 0; i < o->node_count; i++)
        same &= members_find(&now->members, o->nodes[i].id) != NULL;
    return host_say(host, text, same ? LEVEL_NONE : LEVEL_WARNING,
                    "[cluster] nodes differs from the cluster's members, which count. Update the "
                    "file, because a node with an empty disk depends on it. To change the members, "
                    "use 'conclave member'");
}

static enum log_level report_limits(struct host *host, char text[HOST_REPORT_BYTES]) {
    bool spare = (host->seen.status.flags & WIRE_STATUS_SPARE) != 0;
    if (spare == host->reported.spare) return LEVEL_NONE;
    host->reported.spare = spare;
    return host_say(
        host, text, spare ? LEVEL_WARNING : LEVEL_INFO,
        spare ? "this node's [limits] are larger than the cluster's. The cluster's limits "
                "grow when all nodes run with the same [limits], and the feature level is not held"
              : "the cluster's limits have grown to this node's [limits]");
}

static enum log_level report_lock_delay(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint32_t closed_ms = host->seen.health.closed_ms;
    bool news = closed_ms != 0 && !host->reported.closed;
    host->reported.closed = closed_ms != 0;
    if (!news) return LEVEL_NONE;
    return host_say(
        host, text, LEVEL_WARNING,
        "the cluster was restored with --lock-delay, and grants no lock for another %u s. "
        "'conclave cluster open-locks' ends that early",
        (closed_ms + 999) / 1000);
}

#define STRANGER_NS (60 * SECOND_NS)

static enum log_level report_foreign_packets(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t endpoint, cluster, now_ns = node_clock_ns(), *last_ns = &host->reported.stranger_ns;
    bool lately = *last_ns != 0 && now_ns - *last_ns < STRANGER_NS;
    if (lately || !node_take_stranger(host->node, &endpoint, &cluster)) return LEVEL_NONE;
    char from[ENDPOINT_TEXT_BYTES];
    uint64_t own = host->config.node.cluster;
    *last_ns = now_ns;
    endpoint_text(endpoint, from);
    if (cluster == own)
        return host_say(
            host, text, LEVEL_WARNING,
            "refuses packets from %s, which has a different number of groups or different "
            "ports. [cluster] must be the same on all nodes",
            from);
    return host_say(host, text, LEVEL_WARNING,
                    "refuses packets from %s, which belongs to cluster 0x%" PRIx64
                    "; this node belongs to 0x%" PRIx64
                    ". Nodes of one cluster need the same [cluster] id",
                    from, cluster, own);
}

// A node that has moved is accepted after a moment, so only a refusal that lasts is reported.
static enum log_level report_wrong_address(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct node_misplaced *now = &host->seen.misplaced;
    struct host_reported_place *before = &host->reported.place;
    if (now->heard_ns == before->heard_ns) return LEVEL_NONE;
    if (now->heard_ns - before->heard_ns > STRANGER_NS / 6 || before->heard_ns == 0)
        before->due_ns = now->heard_ns + WAIT_NS;
    before->heard_ns = now->heard_ns;
    if (now->heard_ns < before->due_ns) return LEVEL_NONE;
    before->due_ns = now->heard_ns + STRANGER_NS;
    char from[ENDPOINT_TEXT_BYTES], expected[ENDPOINT_TEXT_BYTES];
    if (now->id == host->config.node.id)
        return host_say(host, text, LEVEL_WARNING,
                        "refuses packets from %s, which uses the same id. Each node needs its own "
                        "[node] id",
                        endpoint_text(now->from, from));
    return host_say(host, text, LEVEL_WARNING,
                    "refuses packets from %s, which says that it is node %" PRIu64
                    ". This node expects node %" PRIu64
                    " at %s. Check its address in [cluster] nodes on both nodes",
                    endpoint_text(now->from, from), now->id, now->id,
                    endpoint_text(now->expected, expected));
}

// ---------------------------------------------------------------- tokens

// The warning is repeated often enough that its number remains a good value for tokens_above.
static enum log_level report_tokens_ahead(struct host *host, char text[HOST_REPORT_BYTES]) {
    if (host->config.node.date_ns == NULL) return LEVEL_NONE;
    uint64_t number = host->seen.number, date_ns = host->config.node.date_ns();
    uint64_t ahead_s = number_ahead_s(number, date_ns), *told = &host->reported.ahead_number;
    if (*told != 0 && number <= number_clock(date_ns)) {
        *told = 0;
        return host_say(host, text, LEVEL_INFO, "the tokens are behind the clock again");
    }
    if (ahead_s == 0 || (*told != 0 && number < *told + NUMBER_ABOVE_MARGIN / 2)) return LEVEL_NONE;
    *told = number;
    return host_say(host, text, LEVEL_WARNING,
                    "the tokens are %" PRIu64 " s ahead of this machine's clock. Until it "
                    "catches up, a cluster that replaces this one would have lower tokens: give it "
                    "%" PRIu64 " as [cluster] tokens_above%s",
                    ahead_s, number,
                    host->config.node.memory ? "" : ", or as --above of a restore or recovery");
}

static enum log_level report_low_tokens(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    if (host->reported.low_tokens || now->health.level < FEATURE_LEVEL_OLDEST_SERVED ||
        now->status.leader == 0 || now->status.applied < now->status.commit ||
        now->number >= host->config.tokens_above)
        return LEVEL_NONE;
    host->reported.low_tokens = true;
    return host_say(host, text, LEVEL_WARNING,
                    "the tokens are at %" PRIu64 ", below [cluster] tokens_above. It counts "
                    "only for a new cluster, and all nodes need it at their first start",
                    now->number);
}

// ---------------------------------------------------------------- links

static enum log_level report_links(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct port *port = host->port;
    char news[PORT_TEXT_BYTES];
    enum log_level level =
        port->ops->watch != NULL ? port->ops->watch(port, node_clock_ns(), news) : LEVEL_NONE;
    if (level != LEVEL_NONE)
        snprintf(text, HOST_REPORT_BYTES, "node %u: %s", host->config.node.id, news);
    return level;
}

// ---------------------------------------------------------------- the audit log

enum log_level host_report_audit(struct host *host, char text[HOST_REPORT_BYTES]) {
    struct node_audit record;
    if (!node_next_audit(host->node, &record)) return LEVEL_NONE;
    size_t used = (size_t)sprintf(text, "%s: ", host->name);
    audit_text(&record, text + used, HOST_REPORT_BYTES - used);
    bool routine =
        record.request.op == WIRE_OP_ACCESS_CHANGE || record.request.op == WIRE_OP_MEMBER_CHANGE ||
        record.request.op == WIRE_OP_CONFIRM_UPGRADE || record.request.op == WIRE_OP_INIT;
    return routine && record.denial == 0 ? LEVEL_INFO : LEVEL_WARNING;
}

enum log_level host_report_next(struct host *host, char text[HOST_REPORT_BYTES]) {
    static enum log_level (*const reports[])(struct host *, char[HOST_REPORT_BYTES]) = {
        host_report_audit,
        report_wait,
        report_follower_repair,
        report_limits,
        report_foreign_packets,
        report_wrong_address,
        report_members,
        report_other_nodes,
        report_disk,
        report_snapshots,
        report_lock_delay,
        report_links,
        host_report_hold,
        host_report_too_old,
        host_report_beacon,
        report_lies,
        report_silent,
        report_tokens_ahead,
        report_low_tokens,
        report_write_budget,
        report_hand_over,
    };
    enum log_level level = LEVEL_NONE;
    for (size_t i = 0; i < sizeof reports / sizeof *reports && level == LEVEL_NONE; i++)
        level = reports[i](host, text);
    return level;
}
