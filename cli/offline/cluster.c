// conclave cluster: works with data directories of stopped nodes, when most disks of a cluster are
// lost. `inspect` shows which directory has the newest log, and `recover` starts a new cluster with
// the data of one.
#include <time.h>

#include "offline_internal.h"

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
    uint64_t revoked_s;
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

// Returns -1 to continue, or the exit status.
static int confirm(const struct recover *r) {
    char answer[16] = "";
    if (r->given.yes) return -1;
    if (output_manner.format == OUTPUT_JSON || !isatty(STDIN_FILENO))
        return usage_error(
            "Nothing was changed. To start the new cluster without a question, add --yes.");
    (void)printf("\nStart a new cluster with this data? Type yes: ");
    (void)fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0) return -1;
    (void)puts("Nothing was changed.");
    return EXIT_REFUSED;
}

// The configuration is not at hand, so only the state can show that the cluster is secure.
static void warn_of_revocations(const struct recovery *found) {
    bool secure = false;
    for (uint32_t i = 0; i < found->groups; i++) secure |= found->group[i].knows_identities;
    if (secure) undone_warn(found->group, found->groups, found->written_s);
}

int cluster_recover_main(struct cli *cli, struct args *args) {
    struct recover r = {0};
    struct words words;
    char error[RECOVERY_ERROR];
    int ends = cli_read(cli, args, &r.given, &words);
    if (ends >= 0) return ends;
    r.directory = words.word[0];
    bool json = output_manner.format == OUTPUT_JSON;
    enum recovery_result result = recovery_inspect(r.directory, &r.found, error);
    if (result != RECOVERY_DONE) return (int)report_unusable(r.directory, result, error);
    if (!take_nodes(&r)) return EXIT_USAGE;
    if (!json) print_found(&r);
    if (!r.given.revokes) warn_of_revocations(&r.found);
    if (!r.given.dry_run) {
        ends = confirm(&r);
        if (ends >= 0) return ends;
        if (r.given.revokes) r.revoked_s = (uint64_t)time(NULL);
        const struct recovery_plan plan = {r.nodes,
                                           r.count,
                                           (uint32_t)r.given.lock_delay_ms,
                                           r.given.above,
                                           .revoked_s = r.revoked_s,
                                           .has_small_numbers = r.given.has_small_numbers};
        result = recovery_run(r.directory, &plan, error);
        if (result == RECOVERY_DONE) result = recovery_inspect(r.directory, &r.made, error);
        if (result != RECOVERY_DONE) return (int)report_unusable(r.directory, result, error);
    }
    if (json)
        print_json(&r);
    else if (r.given.dry_run)
        (void)puts("\nNothing was changed (--dry-run).");
    else
        print_next(&r);
    if (!r.given.dry_run && r.given.has_small_numbers) stored_warn_of_small_numbers(r.given.above);
    if (!r.given.dry_run) stored_warn_of_high_tokens(r.made.group, r.made.groups, r.given.above);
    if (!r.given.dry_run) stored_warn_of_running_clients(r.given.lock_delay_ms);
    if (r.revoked_s != 0) undone_tell_all_revoked(r.revoked_s);
    return EXIT_DONE;
}
