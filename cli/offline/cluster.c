// conclave cluster: works with data directories of stopped nodes, when most disks of a cluster are
// lost. `inspect` shows which directory has the newest log, and `recover` starts a new cluster with
// the data of one.
#include "loss.h"
#include "secure_mark.h"

static enum exit_status report_unusable(const char *directory, enum recovery_result result,
                                        const char *reason) {
    return stored_failed(directory, "cannot be used: ", result, reason);
}

// ---------------------------------------------------------------- inspect

static bool log_is_older(const struct recovery_group *a, const struct recovery_group *b) {
    return a->last_term != b->last_term ? a->last_term < b->last_term
                                        : a->last_index < b->last_index;
}

static bool is_newest(const struct recovery *all, int count, int which, uint32_t group) {
    for (int i = 0; i < count; i++)
        if (all[i].cluster == all[which].cluster && group < all[i].groups &&
            log_is_older(&all[which].group[group], &all[i].group[group]))
            return false;
    return true;
}

int cluster_inspect_main(struct cli *cli, const struct words *words) {
    char error[RECOVERY_ERROR];
    struct recovery *all = allocated(calloc((size_t)words->count, sizeof *all));
    enum exit_status status = EXIT_DONE;
    uint32_t groups = 0;
    for (int i = 0; i < words->count; i++) {
        enum recovery_result result = recovery_inspect(words->word[i], &all[i], error);
        if (result == RECOVERY_DONE && all[i].groups > groups) groups = all[i].groups;
        if (result == RECOVERY_DONE) continue;
        status = report_unusable(words->word[i], result, error);
        all[i] = (struct recovery){0};
    }
    struct records records;
    stored_begin_records(&records, groups);
    for (int i = 0; i < words->count; i++)
        for (uint32_t g = 0; g < all[i].groups; g++)
            cell_number(stored_add_group(&records, words->word[i], &all[i], g),
                        is_newest(all, words->count, i, g));
    free(all);
    json_t *object = output_manner.format == OUTPUT_JSON ? json_object() : NULL;
    if (records.count || object)
        cli_print(&records, object, "directories");
    else
        records_end(&records);
    return (int)status;
}

// ---------------------------------------------------------------- recover

struct recover {
    struct recover_options given;
    const char *directory;
    struct recovery found, made;
    uint16_t nodes[RECOVERY_NODES_MAX];
    uint16_t count;
};

static bool take_node(struct recover *r, uint64_t id) { // adds an id from --nodes
    for (uint16_t i = 0; i < r->count; i++) {
        if (r->nodes[i] != id) continue;
        return usage_refuse("--nodes names node %" PRIu64 " twice.", id);
    }
    if (r->count == RECOVERY_NODES_MAX)
        return usage_refuse("--nodes: a cluster has at most %u nodes.", RECOVERY_NODES_MAX);
    r->nodes[r->count++] = (uint16_t)id;
    return true;
}

// Takes the new cluster's nodes from --nodes, or else from the directory. False: an error was
// printed.
static bool take_nodes(struct recover *r) {
    bool self = false;
    char text[128];
    r->count = r->found.node_count;
    memcpy(r->nodes, r->found.nodes, sizeof r->nodes);
    if (r->given.nodes_text && r->found.bft && r->count > 0)
        return usage_refuse(
            "A cluster in the Byzantine mode cannot change its members: leave out --nodes.");
    if (r->given.nodes_text) {
        r->count = 0;
        (void)snprintf(text, sizeof text, "%s", r->given.nodes_text);
        for (char *rest = text, *word; (word = strsep(&rest, ",")) != NULL;) {
            uint64_t id;
            if (!parse_number("--nodes", word, 1, UINT16_MAX, &id) || !take_node(r, id))
                return false;
        }
    }
    for (uint16_t i = 0; i < r->count; i++) self |= r->nodes[i] == r->found.node;
    if (self) return true;
    if (r->count == 0)
        return usage_refuse("The directory no longer has the list of the cluster's nodes: add "
                            "it, for example --nodes 1,2,3.");
    if (!r->given.nodes_text)
        return usage_refuse("The directory belongs to node %u, which was not a voter. Name the "
                            "voters of the new cluster with --nodes, and include node %u.",
                            r->found.node, r->found.node);
    return usage_refuse("--nodes must include node %u, because the data directory belongs to it.",
                        r->found.node);
}

static void print_found(const struct recover *r) {
    char nodes[STORED_NODES_BYTES];
    stored_print_directory(r->directory, &r->found);
    if (r->found.unfinished)
        (void)puts("  An earlier recovery was interrupted. This one continues it.");
    (void)printf(
        "\nA new cluster of %s will start with this data.\n"
        "  Missing   changes that the cluster confirmed after this newest entry. Another disk\n"
        "            may have them: compare with conclave cluster inspect DIR...\n"
        "  Included  the last changes in the log, even if no client was told that they succeeded.\n"
        "  The old cluster ends. If most of its disks still work, start their nodes instead:\n"
        "  then nothing is missing.\n",
        stored_nodes_text(r->nodes, r->count, 0, nodes));
    (void)fflush(stdout);
}

static void print_next(const struct recover *r) {
    char others[STORED_NODES_BYTES];
    uint64_t above = 0;
    for (uint32_t i = 0; i < r->made.groups; i++)
        if (r->made.group[i].number > above) above = r->made.group[i].number;
    (void)printf("\nDone. New tokens and revisions are above %" PRIu64 ".\n\nNext\n", above);
    int step = 1;
    if (r->given.nodes_text)
        (void)printf("  %d. In the configuration, set [cluster] nodes to exactly these ids.\n",
                     step++);
    if (r->count > 1)
        (void)printf("  %d. On %s, move the old data directory aside. Do not delete it.\n", step++,
                     stored_nodes_text(r->nodes, r->count, r->found.node, others));
    (void)printf("  %d. Start %s.\n", step++,
                 r->count > 1 ? "all nodes. The others copy the data of this one" : "the node");
    (void)printf("  %d. conclave status -w table\n", step);
}

static json_t *json_nodes(const struct recover *r) {
    json_t *nodes = json_array();
    for (uint16_t i = 0; i < r->count; i++)
        (void)json_array_append_new(nodes, json_integer(r->nodes[i]));
    return nodes;
}

static void print_json(const struct recover *r) {
    struct records records;
    json_t *object = json_object();
    stored_records(&records, r->directory, &r->found);
    (void)json_object_set_new(object, "recovered", json_boolean(!r->given.dry_run));
    (void)json_object_set_new(object, "nodes", json_nodes(r));
    if (!r->given.dry_run)
        (void)json_object_set_new(object, "above",
                                  json_integer((json_int_t)r->made.group[0].number));
    cli_print(&records, object, "found");
}

static bool can_ask(void) {
    return output_manner.format != OUTPUT_JSON && isatty(STDIN_FILENO);
}

// Returns -1 to continue, or the exit status.
static int confirm(const struct recover *r) {
    char answer[16] = "";
    if (r->given.yes) return -1;
    if (!can_ask())
        return usage_error(
            "Nothing was changed. To start the new cluster without a question, add --yes.");
    (void)printf("\nStart a new cluster with this data? Type yes: ");
    (void)fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0) return -1;
    (void)puts("Nothing was changed.");
    return EXIT_REFUSED;
}

// The configuration is not at hand, so only the directory can show that the cluster is secure.
static bool is_secure(const struct recover *r) {
    bool secure = secure_mark_read(r->directory) != SECURE_MARK_NONE;
    for (uint32_t i = 0; i < r->found.groups; i++) secure |= r->found.group[i].knows_identities;
    return secure;
}

static struct loss loss_of(const struct recover *r) {
    const struct recovery_group *first = &r->found.group[0];
    return (struct loss){r->given.loss,
                         r->found.group,
                         r->found.groups,
                         r->found.written_s,
                         .may_be_secure = is_secure(r),
                         .has_small_numbers =
                             r->given.has_small_numbers || first->number < NUMBER_SMALL_MAX,
                         .lacks_yes = !r->given.yes && !can_ask()};
}

static int run_dry(const struct recover *r, const struct loss *loss) {
    if (output_manner.format == OUTPUT_JSON)
        print_json(r);
    else
        (void)puts("\nNothing was changed (--dry-run).");
    choices_preview(loss);
    return EXIT_DONE;
}

static int run_recovery(const struct cli *cli, struct recover *r, const struct loss *loss) {
    char error[RECOVERY_ERROR];
    enum exit_status chosen = choices_require(cli, loss);
    int ends = chosen == EXIT_DONE ? confirm(r) : (int)chosen;
    if (ends >= 0) return ends;
    struct recovery_plan plan = choices_make_plan(loss);
    plan.nodes = r->nodes;
    plan.node_count = r->count;
    enum recovery_result result = recovery_run(r->directory, &plan, error);
    if (result == RECOVERY_DONE) result = recovery_inspect(r->directory, &r->made, error);
    if (result != RECOVERY_DONE) return (int)report_unusable(r->directory, result, error);
    (output_manner.format == OUTPUT_JSON ? print_json : print_next)(r);
    undone_tell(loss, &plan);
    return EXIT_DONE;
}

int cluster_recover_main(struct cli *cli, struct args *args) {
    struct recover r = {.given.loss.lock_delay_ms = LOCK_DELAY_NOT_GIVEN};
    struct words words;
    char error[RECOVERY_ERROR];
    int ends = cli_read(cli, args, &r.given, &words);
    if (ends >= 0) return ends;
    r.directory = words.word[0];
    enum recovery_result result = recovery_inspect(r.directory, &r.found, error);
    if (result != RECOVERY_DONE) return (int)report_unusable(r.directory, result, error);
    if (!take_nodes(&r)) return EXIT_USAGE;
    const struct loss loss = loss_of(&r);
    if (output_manner.format != OUTPUT_JSON) print_found(&r);
    if (is_secure(&r) && !loss.given.revokes) undone_list_revocations(&loss);
    return r.given.dry_run ? run_dry(&r, &loss) : run_recovery(cli, &r, &loss);
}
