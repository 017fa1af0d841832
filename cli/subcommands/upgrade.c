// conclave upgrade: shows how far an upgrade has come, and confirms one whose feature level is held.

#include "feature_levels.h"
#include "survey.h"

// ---------------------------------------------------------------- status

static const struct column columns[] = {
    {"endpoint", "ENDPOINT", COLUMN_TEXT, true},
    {"reachable", NULL, COLUMN_FLAG, false},
    {"node", "NODE", COLUMN_NUMBER, false},
    {"version", "VERSION", COLUMN_TEXT, false},
    {"level", "LEVEL", COLUMN_NUMBER, false},
    {"supports", "SUPPORTS", COLUMN_NUMBER, false},
    {"holds", "HOLDS", COLUMN_FLAG, false},
    {"group", "GROUP", COLUMN_NUMBER, false},
    {NULL, NULL, COLUMN_TEXT, false},
};
enum { ENDPOINT, REACHABLE, NODE, VERSION, LEVEL, SUPPORTS, HOLDS, GROUP };

static void add_node(struct records *records, uint32_t group, const struct fanout_node *from) {
    struct cell *cells = records_add(records);
    cell_text(&cells[ENDPOINT], from->endpoint);
    cell_number(&cells[REACHABLE], node_answered(from));
    if (records->column_count > GROUP) cell_number(&cells[GROUP], group);
    if (!node_answered(from)) return;
    cell_number(&cells[NODE], from->node.node);
    cell_text(&cells[VERSION], from->release.version);
    cell_number(&cells[LEVEL], from->health.level);
    cell_number(&cells[SUPPORTS], from->release.level_newest);
    cell_number(&cells[HOLDS], from->release.holds);
}

static void print_nodes(const struct fanouts *fanouts) {
    struct records records;
    records_begin(&records, columns);
    if (fanouts->count == 1) records.column_count = GROUP;
    for (const struct fanout *one = fanouts->list; one < fanouts->list + fanouts->count; one++)
        for (uint32_t i = 0; i < one->count; i++) add_node(&records, one->group, &one->nodes[i]);
    cli_print(&records, json_object(), "nodes");
}

static int run_status(struct cli *cli, const struct words *words) {
    static struct survey survey;
    enum exit_status status = survey_begin(&survey, cli);
    if (status == EXIT_DONE) {
        survey_members(&survey);
        print_nodes(&survey.fanouts);
        status = fanout_reached(cli, &survey.fanouts);
    }
    survey_end(&survey);
    return (int)status;
}

const struct subcommand subcommand_upgrade_status = {
    .name = "upgrade status",
    .summary = "show each node's release, and who holds the level",
    .help = "  version   the release that the node runs\n"
            "  level     the feature level of the cluster\n"
            "  supports  the highest level of its release\n"
            "  holds     it keeps the level from rising\n"
            "\n"
            "While a node holds the level, all nodes can return to the old release, but to none "
            "before 0.8.0. See `upgrade hold` and `upgrade confirm`.",
    .example = "  $ conclave upgrade status -w table\n"
               "  ENDPOINT       NODE  VERSION  LEVEL  SUPPORTS  HOLDS\n"
               "  10.0.0.1:7100     1  0.9.0       14        15  yes\n",
    .exits = 1u << EXIT_UNREACHABLE,
    .run_words = run_status,
};

// ---------------------------------------------------------------- confirm

static enum exit_status confirm_failed(const struct cli *cli, enum conclave_status status,
                                       const char *error) {
    char what[64] = "The confirmation";
    if (conclave_groups(cli->handle) > 1)
        (void)snprintf(what, sizeof what, "The confirmation in group %u",
                       conclave_group(cli->handle));
    if (status == CONCLAVE_TIMEOUT || status == CONCLAVE_BUSY)
        return fail_with(EXIT_UNSURE, "timeout",
                         "%s got no answer in time, so the level may or may not have risen: see "
                         "conclave upgrade status. It is safe to confirm again.%s",
                         what, cli_endpoints_hint(cli));
    if (status != CONCLAVE_MISMATCH) return cli_failed(cli, what, status);
    return fail_with(EXIT_REFUSED, "refused", "%s was refused. %s See conclave upgrade status.",
                     what, error);
}

static int run_confirm(struct cli *cli, const struct words *words) {
    char error[CONCLAVE_ERROR_BYTES];
    uint32_t level = 0;
    cli->group = NULL; // a node runs one release for all groups
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    do {
        enum conclave_status status = conclave_upgrade_confirm(cli->handle, &level, error);
        if (status != CONCLAVE_OK) return (int)confirm_failed(cli, status, error);
    } while (cli_next_group(cli));
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:i}", "level", (int)level));
    else
        (void)printf("The upgrade is complete. The cluster has feature level %u.\n", level);
    if (level < FEATURE_LEVEL_NEWEST)
        output_error("note",
                     "The nodes run an older release than this command, which supports level %u. "
                     "If you meant to upgrade them to it, restart them and confirm again.",
                     FEATURE_LEVEL_NEWEST);
    return EXIT_DONE;
}

const struct subcommand subcommand_upgrade_confirm = {
    .name = "upgrade confirm",
    .summary = "let a held feature level rise, for good",
    .help = "Raises the feature level of all groups to that of the new release. Afterwards no node "
            "can return to the older one. All members must run, and with the new release. No node "
            "restarts. The files hold-level stay, and also hold the next upgrade. If there is "
            "nothing to confirm, the command succeeds. A secure cluster requires the permission "
            "admin.",
    .example = "  $ conclave snapshot save before.backup && conclave upgrade confirm\n",
    .exits = 1u << EXIT_UNSURE | 1u << EXIT_REFUSED,
    .run_words = run_confirm,
};
