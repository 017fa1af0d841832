// See from_zookeeper.h. The steps of this import, in their order:
//
//   1. crawl.c       reads the tree into a temporary file
//   2. comparison.c  compares the cluster with that copy. Conflicts or a lack of room end the run
//   3. storing.c     writes the znodes that are not in place yet, each after its parent
//   4. comparison.c  compares again, and crawl.c finds out whether ZooKeeper has changed meanwhile
#include "from_zookeeper.h"

#include "report.h"
#include "zookeeper_import.h"

struct tree_import {
    const struct import_options *options;
    struct zk_layout layout;
    struct ensemble *ensemble;
    struct target target;
    struct tree_copy copy;
    struct tree_comparison comparison;
    struct differences differences;
    struct earlier earlier;
    struct written written, deleted;
    uint64_t overwritten;
};

static uint64_t count_of(const struct tree_import *import, enum difference kind) {
    return import->differences.counts[kind];
}

// ---------------------------------------------------------------- the report

static const char *const kinds[DIFFERENCE_KINDS] = {
    [DIFFERENCE_MISSING] = "missing",     [DIFFERENCE_CONTENT] = "different",
    [DIFFERENCE_COUNTS] = "other_counts", [DIFFERENCE_EXTRA] = "only_in_cluster",
    [DIFFERENCE_TOO_LARGE] = "too_large", [DIFFERENCE_CHANGED] = "changed_in_zookeeper",
};

static const struct column columns[] = {
    {"result", "RESULT", COLUMN_TEXT, .bare = true},
    {"znodes", "ZNODES", COLUMN_NUMBER},
    {"bytes", "BYTES", COLUMN_NUMBER},
    {"newest_zxid", "NEWEST ZXID", COLUMN_NUMBER},
    {"written", "WRITTEN", COLUMN_NUMBER},
    {"overwritten", "OVERWRITTEN", COLUMN_NUMBER},
    {"deleted", "DELETED", COLUMN_NUMBER},
    {"left_out", "LEFT OUT", COLUMN_NUMBER},
    {"zookeeper_retries", NULL, COLUMN_NUMBER},
    {"commits_repeated", NULL, COLUMN_NUMBER},
    {0},
};

// Prints the report, and then the error if there is one. Returns `status`.
static int conclude(const struct tree_import *import, const char *result, enum exit_status status,
                    const char *kind, const char *error) {
    const struct tree_copy *copy = &import->copy;
    const uint64_t numbers[] = {copy->znodes.count,
                                copy->znodes.bytes,
                                copy->newest,
                                import->written.keys,
                                import->overwritten,
                                import->deleted.keys,
                                copy->left_out,
                                ensemble_retries(import->ensemble),
                                import->written.repeated + import->deleted.repeated};
    static_assert(G_N_ELEMENTS(numbers) + 2 == G_N_ELEMENTS(columns), "one for each column");
    report_print(&(struct report_form){columns, kinds, "znodes"}, result, numbers,
                 &import->differences, NULL);
    if (error != NULL) output_error(kind, "%s", error);
    return (int)status;
}

// ---------------------------------------------------------------- before anything is written

// A gateway keeps its sessions in the cluster, under its prefixes.
static void refuse_own_gateway(struct tree_import *import, int64_t session) {
    const struct zk_layout *layout = &import->layout;
    const struct stored_name name =
        names_of_lease(layout->mirror_prefix, zk_name_of_session(layout, session));
    uint64_t unused, modified = 0;
    (void)target_read_internal(&import->target, name, &unused, &modified, &unused);
    if (modified == 0) return;
    ensemble_leave(import->ensemble);
    import_fail(EXIT_USAGE, "usage",
                "The servers are gateways of this cluster, so both sides are the same znodes. Name "
                "the servers of ZooKeeper.");
}

static void open_both(struct tree_import *import, struct cli *cli) {
    const struct import_options *options = import->options;
    const struct key_name *prefix = &options->prefix;
    if (prefix->length == 0 || prefix->length > ZK_PREFIX_MAX ||
        prefix->bytes[prefix->length - 1] != '/')
        import_fail(EXIT_USAGE, "usage",
                    "--zookeeper-prefix must end with a slash, and can have %u bytes.",
                    ZK_PREFIX_MAX);
    import->layout =
        (struct zk_layout){bytes_of_name(&options->mirror_prefix), bytes_of_name(prefix)};
    import->ensemble = ensemble_create(options, target_timeout_ms(cli));
    const struct bytes top = ensemble_top(import->ensemble);
    if (!zk_path_is_valid(top))
        import_fail(EXIT_USAGE, "usage", "'%s' is no path of a znode. Write it like /kafka/main.",
                    shown_name(top));
    g_autofree struct bytes *key = zk_name_of_key(&import->layout, top);
    g_autofree struct bytes *below =
        store_make_name(*key, bytes_of_text(top.length > 1 ? "/" : ""), (struct bytes){0});
    target_open(&import->target, cli, &options->mirror_prefix, *below,
                "--zookeeper-prefix and the path");
    refuse_own_gateway(import, ensemble_connect(import->ensemble));
}

// NULL: all later zxids of the cluster are higher than those of the copy.
static char *find_zxid_trouble(struct tree_import *import) {
    uint64_t reached = zxid_of(target_read_revision(&import->target) + 1) - 1;
    if (import->copy.newest <= reached) return NULL;
    return g_strdup_printf(
        "The znode '%s' has the zxid 0x%" PRIx64 ", and the cluster has only reached 0x%" PRIx64
        ". Zxids are fencing tokens, so they must not go back. Nothing was written. Only conclave "
        "dev begins at 0: import into a cluster that was set up with conclave cluster new. If this "
        "is one, check the date of its machines, and set it up again.",
        import->copy.newest_path, import->copy.newest, reached);
}

// Returns EXIT_DONE if nothing is in the way.
static int check(struct tree_import *import) {
    const struct import_options *options = import->options;
    struct tree_comparison *comparison = &import->comparison;
    if (count_of(import, DIFFERENCE_TOO_LARGE) > 0)
        return conclude(import, "refused", EXIT_REFUSED, "too_large",
                        "ZooKeeper has znodes with more than 1,500 KiB of data, 64 KiB of ACL or "
                        "16 KiB of path. Nothing was written. Make them smaller, or name a subtree "
                        "without them.");
    if (options->delete_others && import->copy.own == 0 && comparison->surplus->len > 0)
        return conclude(import, "refused", EXIT_REFUSED, "empty",
                        "ZooKeeper has no znodes to import, so --delete would remove all those of "
                        "the cluster. Nothing was changed. Check the servers, or delete the znodes "
                        "through a gateway.");
    g_autofree char *zxid_trouble = find_zxid_trouble(import);
    if (zxid_trouble != NULL)
        return conclude(import, "refused", EXIT_REFUSED, "zxid", zxid_trouble);
    if (count_of(import, DIFFERENCE_CONTENT) > 0 && !options->overwrite)
        return conclude(import, "refused", EXIT_CONFLICT, "conflict",
                        "The cluster has znodes with other data, another ACL or another stat than "
                        "ZooKeeper. Nothing was written. To replace them, add --overwrite.");
    if (earlier_has_deleted_keys(&import->earlier) && !options->overwrite)
        return conclude(
            import, "refused", EXIT_CONFLICT, "conflict",
            "The cluster lacks znodes of an earlier import, so its clients have deleted "
            "them. Nothing was written. To bring them back, add --overwrite.");
    earlier_count_room(&import->target, &import->earlier, &comparison->need);
    if (options->delete_others) surplus_count_room(comparison->surplus, &comparison->need);
    g_autofree char *shortage = target_find_shortage(&import->target, &comparison->need);
    if (shortage == NULL) return EXIT_DONE;
    return conclude(import, "refused", EXIT_REFUSED, "full", shortage);
}

// ---------------------------------------------------------------- the three modes

static int only_compare(struct tree_import *import) {
    if (import->comparison.due == 0 && count_of(import, DIFFERENCE_EXTRA) == 0 &&
        count_of(import, DIFFERENCE_TOO_LARGE) == 0)
        return conclude(import, "equal", EXIT_DONE, NULL, NULL);
    return conclude(import, "different", EXIT_DIVERGED, "different",
                    "ZooKeeper and the cluster differ.");
}

static int run_dry(struct tree_import *import) {
    int status = check(import);
    return status != EXIT_DONE ? status : conclude(import, "ready", EXIT_DONE, NULL, NULL);
}

static int write_and_verify(struct tree_import *import) {
    struct tree_comparison *comparison = &import->comparison;
    bool deletes = import->options->delete_others;
    int status = check(import);
    if (status != EXIT_DONE) return status;
    if (deletes)
        import->deleted = storing_delete(&import->target, &import->layout, comparison->surplus);
    import->overwritten = count_of(import, DIFFERENCE_CONTENT);
    import->written =
        storing_write(&import->target, &import->layout, &import->copy.znodes, comparison->plans);
    earlier_write(&import->target, &import->earlier, import->copy.newest);
    comparison_run(comparison, "comparing");
    crawl_find_changes(import->ensemble, &import->copy, &import->differences);
    if (comparison->due > 0 || (deletes && comparison->surplus->len > 0))
        return conclude(import, "different", EXIT_DIVERGED, "different",
                        "The cluster's znodes have changed during the import. Stop its other "
                        "clients, and run the command again.");
    if (count_of(import, DIFFERENCE_CHANGED) > 0)
        return conclude(import, "different", EXIT_DIVERGED, "different",
                        "ZooKeeper has changed during the import. Stop its clients, and run the "
                        "command again with --overwrite and --delete: it then writes what has "
                        "changed.");
    status = conclude(import, "imported", EXIT_DONE, NULL, NULL);
    if (comparison->surplus->len > 0)
        import_warn(
            "The cluster also has znodes that ZooKeeper lacks. --delete would remove them.");
    if (import->copy.left_out > 0)
        import_warn("Ephemeral znodes are left out: %" PRIu64 ". Their sessions are still open, so "
                    "make sure that these clients have stopped before you start them with the "
                    "gateways.",
                    import->copy.left_out);
    return status;
}

int from_zookeeper_run(struct cli *cli, const struct import_options *options) {
    struct tree_import import = {options};
    open_both(&import, cli);
    import.copy = crawl_copy(import.ensemble, &import.differences);
    if (import.copy.own == 0 && count_of(&import, DIFFERENCE_TOO_LARGE) == 0)
        import_warn("ZooKeeper has no znodes to import. If it should, check the servers.");
    import.earlier = earlier_read(&import.target, 0);
    import.comparison = (struct tree_comparison){&import.target,
                                                 &import.layout,
                                                 &import.copy.znodes,
                                                 ensemble_top(import.ensemble),
                                                 options->compare || options->delete_others,
                                                 &import.differences,
                                                 &import.earlier};
    comparison_run(&import.comparison, options->compare ? "comparing" : "checking");
    int status = options->compare   ? only_compare(&import)
                 : options->dry_run ? run_dry(&import)
                                    : write_and_verify(&import);
    comparison_clear(&import.comparison);
    differences_clear(&import.differences);
    earlier_free(&import.earlier);
    crawl_free(&import.copy);
    ensemble_free(import.ensemble);
    return status;
}
