// conclave status: shows the state of every node, and whether nodes contradict each other.
#include <unistd.h>

#include "cards.h"
#include "survey.h"
#include "view.h"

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
    {"security", NULL, COLUMN_TEXT, false},
    {"links", "LINKS", COLUMN_TEXT, false, true},
    {"group", "GROUP", COLUMN_NUMBER, false, true, true},
    {"version", "VERSION", COLUMN_TEXT, false},
    {"speed", "SPEED", COLUMN_TEXT, false, true, true},
    {"fec", "FEC", COLUMN_TEXT, false, true, true},
    {"pause", "PAUSE", COLUMN_TEXT, false, true, true},
    {"firmware", "FIRMWARE", COLUMN_TEXT, false, true, true},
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
    SECURITY,
    LINKS,
    GROUP, // only if there are several
    VERSION,
    CARDS, // the four of cards_summarize(). JSON has the list "cards" instead
};

static bool state_differs_from_any(const struct health_group *group, uint32_t index) {
    for (uint32_t i = 0; i < group->count; i++)
        if (health_states_differ(&group->nodes[index], &group->nodes[i])) return true;
    return false;
}

static void cell_list(struct cell *cell, const uint16_t ids[CONCLAVE_NODES_MAX]) {
    char text[CONCLAVE_NODES_MAX * 6 + 1] = "";
    size_t length = 0;
    for (size_t i = 0; i < CONCLAVE_NODES_MAX && ids[i]; i++)
        length += (size_t)sprintf(text + length, "%s%u", i ? "," : "", ids[i]);
    cell_text(cell, text);
}

static void fill_node(struct cell *cells, const struct fanout_node *from, bool state_differs) {
    const struct conclave_node *node = &from->node;
    cell_text(&cells[ENDPOINT], from->endpoint);
    cell_number(&cells[REACHABLE], node_answered(from));
    if (!node_answered(from)) {
        if (!from->named) cell_number(&cells[NODE], from->member);
        if (output_manner.format != OUTPUT_JSON) cell_text(&cells[ROLE], "unreachable");
        cells[ROLE].colour = COLOUR_BAD;
        return;
    }
    cell_number(&cells[NODE], node->node);
    cell_text(&cells[ROLE], node->role);
    if (strcmp(node->role, "leader") == 0) cells[ROLE].colour = COLOUR_GOOD;
    cell_number(&cells[TERM], node->term);
    cell_number(&cells[COMMIT], node->commit);
    cell_number(&cells[APPLIED], node->applied);
    cell_number(&cells[DURABLE], node->durable);
    if (node->leader) cell_number(&cells[LEADER], node->leader);
    cell_number(&cells[UPTIME], node->uptime_ms);
    cell_number(&cells[STATE_HASH], node->state_hash);
    if (state_differs) cells[STATE_HASH].colour = COLOUR_BAD;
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
    cell_text(&cells[SECURITY], from->health.security ? from->health.security : "open");
    if (from->links[0]) cell_text(&cells[LINKS], from->links);
    cell_text(&cells[VERSION], from->release.version);
}

struct status {
    bool require_leader, check, strict, cluster, counters;
};

static void add_unless_empty(json_t *object, const char *key, json_t *list) {
    if (json_array_size(list) > 0 && json_object_set(object, key, list) != 0) output_no_memory();
    json_decref(list);
}

// Scripts take each line of the simple format for a node.
static bool shows_gateways(void) {
    return output_manner.format != OUTPUT_SIMPLE || isatty(STDOUT_FILENO);
}

static void print_nodes(struct survey *survey, const struct status *status, json_t *object) {
    static struct cards cards;
    const struct fanouts *fanouts = &survey->fanouts;
    const struct health_gateways *gateways = survey->cluster.gateways;
    struct records records;
    cards_ask(&cards, &survey->fanouts, status->counters);
    records_begin(&records, columns);
    for (uint32_t g = 0; g < fanouts->count; g++) {
        const struct fanout *fanout = &fanouts->list[g];
        for (uint32_t i = 0; i < fanout->count; i++) {
            if (!status->cluster && !fanout->nodes[i].named) continue;
            struct cell *cells = records_add(&records);
            fill_node(cells, &fanout->nodes[i], state_differs_from_any(&survey->groups[g], i));
            if (fanouts->count > 1) cell_number(&cells[GROUP], fanout->group);
            if (g == 0 && !object) cards_summarize(&cards.nodes[i], &cells[CARDS]);
        }
    }
    if (object) add_unless_empty(object, "cards", cards_json(&cards, status->cluster));
    if (object) add_unless_empty(object, "gateways", view_gateways(gateways, true));
    cli_print(&records, object, "nodes");
    if (!object && shows_gateways() && gateways && gateways->count > 0) {
        if (output_manner.format == OUTPUT_TABLE) (void)putchar('\n');
        gateways_print(gateways);
    }
    if (!object) cards_print_counters(&cards, status->cluster);
    cards_end(&cards);
}

// The other formats have the field `security`. An open cluster can be healthy.
static void warn_if_unsecured(const struct fanout *fanout) {
    uint32_t open = 0, answered = 0;
    for (uint32_t i = 0; i < fanout->count; i++) {
        const char *security = fanout->nodes[i].health.security;
        if (!node_answered(&fanout->nodes[i])) continue;
        answered++;
        open += !security || strcmp(security, "sealed") != 0;
    }
    if (open > 0)
        output_error("open", "The cluster is open: anybody who reaches %s can change everything.",
                     open == answered ? "it" : "one of its open nodes");
}

static void hint_at_unlisted_members(const struct fanout *fanout) {
    for (uint32_t i = 0; i < fanout->count; i++) {
        if (!node_answered(&fanout->nodes[i]) || fanout->nodes[i].node.nodes <= fanout->count)
            continue;
        output_error("note", "The cluster has %u voters. --cluster shows all members.",
                     fanout->nodes[i].node.nodes);
        return;
    }
}

// ---------------------------------------------------------------- findings

struct findings {
    bool strict;                      // warnings count as problems
    json_t *lists[HEALTH_SEVERITIES]; // NULL: print them on stderr
};

static void add_finding(void *context, const struct health_finding *finding) {
    static const char *const labels[HEALTH_SEVERITIES] = {"", "Warning: ", "Note: "};
    const struct findings *findings = context;
    enum health_severity severity = findings->strict && finding->severity == HEALTH_WARNING
                                        ? HEALTH_PROBLEM
                                        : finding->severity;
    if (!findings->lists[severity])
        output_error(health_kind_name(finding->kind), "%s%s", labels[severity], finding->sentence);
    else if (json_array_append_new(findings->lists[severity], view_finding(finding)) != 0)
        output_no_memory();
}

static json_t *findings_json(const struct findings *findings, const struct status *status,
                             bool healthy) {
    json_t *object = json_pack("{s:o}", "problems", findings->lists[HEALTH_PROBLEM]);
    if (!object ||
        (status->check && json_object_set_new(object, "healthy", json_boolean(healthy)) != 0))
        output_no_memory();
    add_unless_empty(object, "warnings", findings->lists[HEALTH_WARNING]);
    add_unless_empty(object, "notes", findings->lists[HEALTH_NOTE]);
    return object;
}

// ---------------------------------------------------------------- the subcommand

static int show_status(struct survey *survey, const struct status *status) {
    bool json = output_manner.format == OUTPUT_JSON, table = output_manner.format == OUTPUT_TABLE;
    bool brief = status->check && !status->counters && output_manner.format == OUTPUT_SIMPLE;
    struct findings findings = {.strict = status->strict};
    struct health_verdict verdict = {0};
    for (uint32_t i = 0; json && i < HEALTH_SEVERITIES; i++)
        findings.lists[i] = allocated(json_array());
    if (!json && !brief) print_nodes(survey, status, NULL); // the problems come below
    enum exit_status reached = fanout_reached(survey->cli, &survey->fanouts);
    if (reached == EXIT_DONE) verdict = health_evaluate(&survey->cluster, add_finding, &findings);
    bool healthy = reached == EXIT_DONE && verdict.counts[HEALTH_PROBLEM] == 0 &&
                   !(status->strict && verdict.counts[HEALTH_WARNING] != 0);
    if (table && healthy) warn_if_unsecured(survey->fanouts.list);
    if (healthy && !json && !status->check && !status->cluster && (table || isatty(STDOUT_FILENO)))
        hint_at_unlisted_members(survey->fanouts.list);
    if (json) print_nodes(survey, status, findings_json(&findings, status, healthy));
    if (brief && healthy) (void)puts("The cluster is healthy.");
    if (verdict.contradiction) return EXIT_DIVERGED;
    if (reached != EXIT_DONE) return (int)reached;
    if ((status->require_leader || status->check) && verdict.leaderless) return EXIT_LEADERLESS;
    return status->check && !healthy ? EXIT_UNHEALTHY : EXIT_DONE;
}

static int run_status(struct cli *cli, struct args *args) {
    static struct survey survey;
    struct status status = {0};
    struct words words;
    int ends = cli_read(cli, args, &status, &words);
    if (ends >= 0) return ends;
    status.check |= status.strict;
    int exit_status = survey_begin(&survey, cli);
    if (exit_status == EXIT_DONE) {
        if (status.check) survey_check(&survey);
        if (!status.check && status.cluster) survey_members(&survey);
        if (!status.check && shows_gateways()) survey_gateways(&survey);
        exit_status = show_status(&survey, &status);
    }
    survey_end(&survey);
    return exit_status;
}

static const struct option_spec options[] = {
    {0, "check", NULL, OPTION_FLAG, offsetof(struct status, check), 0, 0,
     "health check of all members: print one sentence for each problem, and fail if a node is "
     "down, "
     "behind, without a leader, short of disk space, or configured differently, if a table is "
     "full, or if "
     "a certificate is in its last hour"},
    {0, "strict", NULL, OPTION_FLAG, offsetof(struct status, strict), 0, 0,
     "like --check, but also fail after a warning: a table is nearly full, a certificate ends "
     "soon, "
     "[security] differs between nodes, a node has accept = both, a link is not up, a clock is "
     "wrong, a certificate's file is unusable, or a gateway is gone or unsafe"},
    {0, "cluster", NULL, OPTION_FLAG, offsetof(struct status, cluster), 0, 0,
     "show all members, not only the endpoints"},
    {0, "cards", NULL, OPTION_FLAG, offsetof(struct status, counters), 0, 0,
     "also show the drivers' own counters for the cards of DPDK ports"},
    {0, "require-leader", NULL, OPTION_FLAG, offsetof(struct status, require_leader), 0, 0,
     "exit with status 13 if no node that answers knows a leader"},
    {0},
};
const struct subcommand subcommand_status = {
    .name = "status",
    .summary = "show every node: role, progress, problems",
    .options = options,
    .help =
        "  node, role, leader  its id, its role, and the id of the leader that it knows\n"
        "  term                its election term\n"
        "  commit, applied     log index known to be committed, and executed\n"
        "  durable             last log index on its disk\n"
        "  state_hash          hash of its state; equal where `applied` is equal\n"
        "  waits, waiting_for  why it does not vote, and for which nodes it waits\n"
        "  links               the state of each network card of a DPDK port\n"
        "  version             the release that it runs\n"
        "  speed, fec, pause, firmware\n"
        "                      of each card, if its driver tells (JSON: in \"cards\")\n"
        "Not in the table: sessions, leases, locks, claims, keys, watches, first and snapshot (log "
        "indices), cluster, level (feature level of the cluster), disk (id of the data "
        "directory), repairs (nodes that a leader brings up to date), disk_full, security "
        "(open or both: it serves anybody; sealed: only clients with credentials).\n"
        "\n"
        "The gateways follow as in `gateway list`, in the simple format only on a terminal.\n"
        "\n"
        "Problems are printed on standard error (JSON: in \"problems\"): different hashes at "
        "the same index, two leaders in one term, endpoints of different clusters, a node that "
        "cannot vote or lead, a full disk, and a cluster without a leader. --check also prints "
        "notes, which never make it fail: for example, which checks it could not make.",
    .example = "  $ conclave status -w table\n"
               "  ENDPOINT       NODE  ROLE      TERM  COMMIT  APPLIED  ...\n"
               "  10.0.0.1:7100     1  leader       2    1207     1207  ...\n",
    .exits =
        1u << EXIT_UNREACHABLE | 1u << EXIT_DIVERGED | 1u << EXIT_LEADERLESS | 1u << EXIT_UNHEALTHY,
    .run = run_status,
};
