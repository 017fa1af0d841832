// conclave status: shows the state of every node, and whether nodes contradict each other.
#include <stdio.h>
#include <string.h>

#include "fanout.h"

static const struct column columns[] = {
    {"endpoint", "ENDPOINT", COLUMN_TEXT, true},
    {"reachable", NULL, COLUMN_FLAG, false},
    {"node", "NODE", COLUMN_NUMBER, false},
    {"role", "ROLE", COLUMN_TEXT, false},
    {"term", "TERM", COLUMN_NUMBER, false},
    {"commit", "COMMIT", COLUMN_NUMBER, false},
    {"applied", "APPLIED", COLUMN_NUMBER, false},
    {"durable", "DURABLE", COLUMN_NUMBER, false},
    {"leader", "LEADER", COLUMN_NUMBER, false},
    {"uptime_ms", "UPTIME", COLUMN_MS, false},
    {"state_hash", "STATE", COLUMN_HEX, false},
    {"durability", NULL, COLUMN_TEXT, false},
    {"recovering", NULL, COLUMN_FLAG, false},
    {"nodes", NULL, COLUMN_NUMBER, false},
    {"first", NULL, COLUMN_NUMBER, false},
    {"snapshot", NULL, COLUMN_NUMBER, false},
    {"sessions", NULL, COLUMN_NUMBER, false},
    {"leases", NULL, COLUMN_NUMBER, false},
    {"locks", NULL, COLUMN_NUMBER, false},
    {"claims", NULL, COLUMN_NUMBER, false},
    {"keys", NULL, COLUMN_NUMBER, false},
    {"watches", NULL, COLUMN_NUMBER, false},
    {"cluster", NULL, COLUMN_HEX, false},
    {"level", NULL, COLUMN_NUMBER, false},
    {"disk", NULL, COLUMN_HEX, false},
    {"waits", NULL, COLUMN_TEXT, false},
    {"waiting_for", NULL, COLUMN_LIST, false},
    {"repairs", NULL, COLUMN_LIST, false},
    {"disk_full", NULL, COLUMN_FLAG, false},
    {"group", "GROUP", COLUMN_NUMBER, false},
    {NULL, NULL, COLUMN_TEXT, false},
};
enum {
    ENDPOINT,
    REACHABLE,
    NODE,
    ROLE,
    TERM,
    COMMIT,
    APPLIED,
    DURABLE,
    LEADER,
    UPTIME,
    STATE_HASH,
    DURABILITY,
    RECOVERING,
    NODES,
    FIRST,
    SNAPSHOT,
    SESSIONS,
    LEASES,
    LOCKS,
    CLAIMS,
    KEYS,
    WATCHES,
    CLUSTER,
    LEVEL,
    DISK,
    WAITS,
    WAITING_FOR,
    REPAIRS,
    DISK_FULL,
    GROUP, // only if there are several
};

static void on_status(void *context, const struct conclave_result *result) {
    struct fanout_node *node = context;
    node->open = false;
    node->status = result->status;
    if (result->node) node->node = *result->node;
    if (result->health) node->health = *result->health;
}

static bool node_answered(const struct fanout_node *node) {
    return node->status == CONCLAVE_OK;
}

static bool node_leads(const struct fanout_node *node) {
    return node_answered(node) && strcmp(node->node.role, "leader") == 0;
}

// ---------------------------------------------------------------- contradictions

struct findings {
    bool contradiction;
    bool leaderless;
    const struct fanout *group; // the group that is being examined
    bool several;               // the cluster has several groups
    json_t *problems;           // NULL: print problems on stderr
};

static void add_finding(struct findings *findings, bool contradiction, const char *kind,
                        const char *what) {
    char sentence[800], group[24] = "";
    if (findings->several)
        (void)snprintf(group, sizeof group, "Group %u: ", findings->group->group);
    (void)snprintf(sentence, sizeof sentence, "%s%s", group, what);
    findings->contradiction |= contradiction;
    if (!findings->problems) {
        output_error(kind, "%s", sentence);
    } else {
        json_t *problem = json_pack("{s:s, s:s}", "kind", kind, "sentence", sentence);
        if (json_array_append_new(findings->problems, problem) != 0) output_no_memory();
    }
}

static bool states_differ(const struct fanout_node *a, const struct fanout_node *b) {
    return node_answered(a) && node_answered(b) && a->node.cluster == b->node.cluster &&
           a->node.applied == b->node.applied && a->node.state_hash != b->node.state_hash;
}

static void compare_states(struct findings *findings, const struct fanout *fanout, uint32_t i,
                           uint32_t j) {
    const struct fanout_node *a = &fanout->nodes[i], *b = &fanout->nodes[j];
    const char *one = a->endpoint, *other = b->endpoint;
    char sentence[768];
    if (!node_answered(a) || !node_answered(b)) return;
    if (a->node.cluster != b->node.cluster) {
        (void)snprintf(
            sentence, sizeof sentence,
            "%s and %s belong to different clusters (0x%jx and 0x%jx): check the list of "
            "endpoints.",
            one, other, (uintmax_t)a->node.cluster, (uintmax_t)b->node.cluster);
        add_finding(findings, true, "clusters_differ", sentence);
        return;
    }
    if (states_differ(a, b)) {
        (void)snprintf(sentence, sizeof sentence,
                       "%s and %s have executed the same %ju entries with different results: stop "
                       "all clients that write, keep both data directories, and report a bug.",
                       one, other, (uintmax_t)a->node.applied);
        add_finding(findings, true, "state_differs", sentence);
    }
    if (node_leads(a) && node_leads(b) && a->node.term == b->node.term) {
        (void)snprintf(
            sentence, sizeof sentence,
            "%s and %s are both leader in term %ju: keep both data directories, and report a bug.",
            one, other, (uintmax_t)a->node.term);
        add_finding(findings, true, "two_leaders", sentence);
    }
}

// Names the nodes: "nodes 2 and 3".
static const char *node_list_text(const uint16_t ids[CONCLAVE_NODES_MAX], char text[96]) {
    size_t length = 0, count = 0;
    while (count < CONCLAVE_NODES_MAX && ids[count]) count++;
    length = (size_t)sprintf(text, count == 1 ? "node " : "nodes ");
    for (size_t i = 0; i < count; i++) {
        const char *between = i == 0 ? "" : i + 1 == count ? " and " : ", ";
        length += (size_t)sprintf(text + length, "%s%u", between, ids[i]);
    }
    return count ? text : "the other nodes";
}

static void tell_waiting(struct findings *findings, const struct fanout_node *node) {
    static const struct {
        const char *waits, *sentence;
    } reasons[] = {
        {"first_start",
         "A new cluster starts when all its nodes run. Waiting for %s. To start a new cluster "
         "without them, restart this node with conclaved --first-start."},
        {"copied_disk", "Its data directory was copied or restored. It votes again when a leader "
                        "has brought it up to date, or when all nodes run. Waiting for %s."},
        {"needs_leader", "Its disk has lost data. It votes again when a leader has brought it up "
                         "to date, which needs most of the other nodes. No contact with %s."},
        {"most_disks_lost",
         "Most nodes have lost their data, so the cluster does not start by itself. Bring back the "
         "missing disks, or see conclave cluster recover --help."},
        {"other_nodes", "Its list of nodes differs from that of %s: set [cluster] nodes to the "
                        "same list on all nodes."},
        {"other_cluster", "Its data belongs to another cluster than that of %s. Both have the same "
                          "id, but were started separately: check data_dir."},
        {"not_added", "It is not a member of the cluster yet: see conclave member add --help."},
        {"removed", "It has been removed from the cluster: stop it, and take it out of the list of "
                    "endpoints."},
        {"other_address",
         "It is expected at another address by %s: see conclave member move --help."},
    };
    char ids[96], why[400], sentence[600];
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (strcmp(reasons[i].waits, node->health.waits) != 0) continue;
        (void)snprintf(why, sizeof why, reasons[i].sentence,
                       node_list_text(node->health.waits_for, ids));
        (void)snprintf(sentence, sizeof sentence, "Node %u %s. %s", node->node.node,
                       node->node.recovering ? "does not vote" : "cannot lead", why);
        add_finding(findings, false, node->health.waits, sentence);
    }
}

static void tell_disk_full(struct findings *findings, const struct fanout_node *node) {
    char sentence[200];
    (void)snprintf(sentence, sizeof sentence,
                   "The disk of node %u is full. If most disks are full, the cluster refuses to "
                   "grow. Free some space; no restart is needed.",
                   node->node.node);
    add_finding(findings, false, "disk_full", sentence);
}

static void examine_group(struct findings *findings, const struct fanout *fanout) {
    findings->group = fanout;
    bool any = false, led = false; // led: a node knows a leader
    for (uint32_t i = 0; i < fanout->count; i++) {
        const struct fanout_node *node = &fanout->nodes[i];
        any |= node_answered(node);
        if (node_answered(node) && node->health.waits) tell_waiting(findings, node);
        if (node_answered(node) && node->health.disk_full) tell_disk_full(findings, node);
        led |= node_answered(&fanout->nodes[i]) && fanout->nodes[i].node.leader != 0;
        for (uint32_t j = i + 1; j < fanout->count; j++) compare_states(findings, fanout, i, j);
    }
    findings->leaderless |= !led;
    if (any && !led) {
        add_finding(
            findings, false, "no_leader",
            "No node that answered knows a leader: an election is in progress, or too few nodes "
            "can reach each other. More than half are needed.");
    }
}

static void examine_groups(struct findings *findings, const struct fanouts *fanouts) {
    findings->several = fanouts->count > 1;
    for (uint32_t i = 0; i < fanouts->count; i++) examine_group(findings, &fanouts->list[i]);
}

// ---------------------------------------------------------------- printing

static bool state_differs_from_any(const struct fanout *fanout, const struct fanout_node *from) {
    for (uint32_t i = 0; i < fanout->count; i++)
        if (states_differ(from, &fanout->nodes[i])) return true;
    return false;
}

static void cell_list(struct cell *cell, const uint16_t ids[CONCLAVE_NODES_MAX]) {
    char text[CONCLAVE_NODES_MAX * 6 + 1] = "";
    size_t length = 0;
    for (size_t i = 0; i < CONCLAVE_NODES_MAX && ids[i]; i++)
        length += (size_t)sprintf(text + length, "%s%u", i ? "," : "", ids[i]);
    cell_text(cell, text);
}

static void add_node(struct records *records, const struct fanout *fanout,
                     const struct fanout_node *from, bool json) {
    const struct conclave_node *node = &from->node;
    struct cell *cells = records_add(records);
    cell_text(&cells[ENDPOINT], from->endpoint);
    if (records->column_count > GROUP) cell_number(&cells[GROUP], fanout->group);
    cell_number(&cells[REACHABLE], node_answered(from));
    if (!node_answered(from)) {
        if (!json) cell_text(&cells[ROLE], "unreachable");
        cells[ROLE].colour = COLOUR_BAD;
        return;
    }
    cell_number(&cells[NODE], node->node);
    cell_text(&cells[ROLE], node->role);
    if (node_leads(from)) cells[ROLE].colour = COLOUR_GOOD;
    cell_number(&cells[TERM], node->term);
    cell_number(&cells[COMMIT], node->commit);
    cell_number(&cells[APPLIED], node->applied);
    cell_number(&cells[DURABLE], node->durable);
    if (node->leader) cell_number(&cells[LEADER], node->leader);
    cell_number(&cells[UPTIME], node->uptime_ms);
    cell_number(&cells[STATE_HASH], node->state_hash);
    if (state_differs_from_any(fanout, from)) cells[STATE_HASH].colour = COLOUR_BAD;
    cell_text(&cells[DURABILITY], node->memory ? "memory" : "disk");
    cell_number(&cells[RECOVERING], node->recovering);
    cell_number(&cells[NODES], node->nodes);
    cell_number(&cells[FIRST], node->first);
    cell_number(&cells[SNAPSHOT], node->snapshot);
    cell_number(&cells[SESSIONS], node->sessions);
    cell_number(&cells[LEASES], node->leases);
    cell_number(&cells[LOCKS], node->locks);
    cell_number(&cells[CLAIMS], node->claims);
    cell_number(&cells[KEYS], node->keys);
    cell_number(&cells[WATCHES], node->watches);
    cell_number(&cells[CLUSTER], node->cluster);
    cell_number(&cells[LEVEL], from->health.level);
    if (from->health.disk) cell_number(&cells[DISK], from->health.disk);
    if (from->health.waits) cell_text(&cells[WAITS], from->health.waits);
    cell_list(&cells[WAITING_FOR], from->health.waits_for);
    cell_list(&cells[REPAIRS], from->health.repairs);
    cell_number(&cells[DISK_FULL], from->health.disk_full);
}

static int show_status(struct cli *cli, const struct fanouts *fanouts, bool require_leader) {
    bool json = output_manner.format == OUTPUT_JSON;
    struct findings findings = {.problems = json ? json_array() : NULL};
    json_t *object = NULL;
    if (json) {
        examine_groups(&findings, fanouts);
        object = json_pack("{s:o}", "problems", findings.problems);
        if (!object) output_no_memory();
    }
    struct records records;
    records_begin(&records, columns);
    if (fanouts->count == 1) records.column_count = GROUP;
    for (uint32_t g = 0; g < fanouts->count; g++) {
        const struct fanout *fanout = &fanouts->list[g];
        for (uint32_t i = 0; i < fanout->count; i++)
            add_node(&records, fanout, &fanout->nodes[i], json);
    }
    cli_print(&records, object, "nodes");
    enum exit_status reached = fanout_reached(cli, fanouts);
    if (!json) examine_groups(&findings, fanouts); // print problems below the table
    if (findings.contradiction) return EXIT_DIVERGED;
    return reached == EXIT_DONE && require_leader && findings.leaderless ? EXIT_LEADERLESS
                                                                         : reached;
}

static void ask_for_status(struct fanout_node *node) {
    node->status = conclave_node_status_start(node->handle, 0, on_status, node);
    node->open = node->status == CONCLAVE_OK;
}

static int run_status(struct cli *cli, struct args *args) {
    bool require_leader = false;
    struct words words;
    int ends = cli_read(cli, args, &require_leader, &words);
    if (ends >= 0) return ends;
    static struct fanouts fanouts; // too large for the stack
    int exit_status = fanout_ask(cli, &fanouts, ask_for_status);
    if (exit_status == EXIT_DONE) exit_status = show_status(cli, &fanouts, require_leader);
    fanout_close(&fanouts);
    return exit_status;
}

static const struct option_spec options[] = {
    {0, "require-leader", NULL, OPTION_FLAG, 0, 0, 0,
     "exit with status 13 if no node that answers knows a leader (for health checks)"},
    {0},
};
const struct verb verb_status = {
    .name = "status",
    .summary = "show every node: role, progress, problems",
    .options = options,
    .help = "  node, role, leader  its id, its role, and the id of the leader that it knows\n"
            "  term                its election term\n"
            "  commit, applied     log index known to be committed, and executed\n"
            "  durable             last log index on its disk\n"
            "  state_hash          hash of its state; equal where `applied` is equal\n"
            "  waits, waiting_for  why it does not vote, and for which nodes it waits\n"
            "Only in JSON: sessions, leases, locks, claims, keys, watches, first and snapshot (log "
            "indices), cluster, level (feature level of the cluster), disk (id of the data "
            "directory), repairs (nodes that a leader brings up to date), disk_full.\n"
            "\n"
            "Problems are printed on standard error (JSON: in \"problems\"): different hashes at "
            "the same index, two leaders in one term, endpoints of different clusters, a node that "
            "cannot vote or lead, a full disk, and a cluster without a leader.",
    .example = "  $ conclave status -w table\n"
               "  ENDPOINT       NODE  ROLE      TERM  COMMIT  APPLIED  ...\n"
               "  10.0.0.1:7100     1  leader       2    1207     1207  ...\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_DIVERGED | 1u << EXIT_LEADERLESS,
    .run = run_status,
};
