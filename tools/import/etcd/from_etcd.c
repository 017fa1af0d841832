// See from_etcd.h. The steps of this import, in their order:
//
//   1. copy.c     reads etcd at one revision into a temporary file
//   2. survey.c   compares the cluster with that copy. Conflicts or a lack of room end the import
//   3. grants.c   grants the leases, and renewer.c renews them
//   4. replay.c   writes the keys that are not in place yet, in the order of etcd's revisions
//   5. survey.c   compares again, and copy.c finds out whether etcd has changed meanwhile
#include "from_etcd.h"

#include "etcd_import.h"

struct import {
    const struct import_options *options;
    struct target target;
    struct copy copy;
    struct room_need need;
    struct earlier earlier;
    struct import_survey survey;
    struct import_report report;
};

static uint64_t count_of(const struct import *import, enum difference kind) {
    return import->report.differences.counts[kind];
}

static void compare_with_cluster(struct import *import, const char *phase) {
    import->survey = survey_run(&import->target, &import->copy, phase, &import->report.differences,
                                &import->need, &import->earlier);
}

// Prints the report, and then the error if there is one. Returns `status`.
static int conclude(struct import *import, const char *result, enum exit_status status,
                    const char *kind, const char *error) {
    extras_name(&import->target, &import->copy, import->survey.extras, &import->report.differences);
    import->report.result = result;
    summary_print(&import->report);
    if (error != NULL) output_error(kind, "%s", error);
    return (int)status;
}

// ---------------------------------------------------------------- before anything is written

static char *find_shortage(struct import *import) {
    revisions_count_room(&import->target, &import->need);
    earlier_count_room(&import->target, &import->earlier, &import->need);
    if (import->options->delete_others) import->need.keys -= (int64_t)import->survey.extras;
    return target_find_shortage(&import->target, &import->need);
}

// Returns EXIT_DONE if nothing is in the way.
static int check(struct import *import) {
    if (import->options->delete_others && import->copy.spool.keys == 0 && import->survey.extras > 0)
        return conclude(import, "refused", EXIT_REFUSED, "empty",
                        "etcd has no keys to import, so --delete would remove all keys with the "
                        "prefixes. Nothing was changed. Check the URLs and --prefix, or delete the "
                        "keys with conclave del --prefix.");
    if (count_of(import, DIFFERENCE_TOO_LARGE) > 0)
        return conclude(import, "refused", EXIT_REFUSED, "too_large",
                        "etcd has values of more than 1.5 MiB. Nothing was written. Make them "
                        "smaller, or leave them out with --prefix.");
    if (count_of(import, DIFFERENCE_CONTENT) > 0 && !import->options->overwrite)
        return conclude(import, "refused", EXIT_CONFLICT, "conflict",
                        "The cluster has keys with another value or lease than etcd. Nothing was "
                        "written. To replace them, add --overwrite.");
    if (earlier_has_deleted_keys(&import->earlier) && !import->options->overwrite)
        return conclude(import, "refused", EXIT_CONFLICT, "conflict",
                        "The cluster lacks keys of an earlier import, so its clients have deleted "
                        "them. Nothing was written. To bring them back, add --overwrite.");
    g_autofree char *shortage = find_shortage(import);
    if (shortage == NULL) return EXIT_DONE;
    return conclude(import, "refused", EXIT_REFUSED, "full", shortage);
}

// ---------------------------------------------------------------- the three modes

static int only_compare(struct import *import) {
    if (import->survey.write_from == 0 && import->survey.extras == 0 && import->need.leases == 0)
        return conclude(import, "equal", EXIT_DONE, NULL, NULL);
    g_autofree char *error =
        g_strdup_printf("etcd and the cluster differ. Leases that the cluster lacks: %" PRId64 ".",
                        import->need.leases);
    return conclude(import, "different", EXIT_DIVERGED, "different", error);
}

static int only_check(struct import *import) {
    int status = check(import);
    return status != EXIT_DONE ? status : conclude(import, "ready", EXIT_DONE, NULL, NULL);
}

static void write_all(struct import *import) {
    struct target *target = &import->target;
    struct import_report *report = &import->report;
    if (import->options->delete_others && import->survey.extras > 0)
        report->deleted = extras_delete(target, &import->copy);
    grants_make(target, &import->copy.leases);
    report->overwritten = count_of(import, DIFFERENCE_CONTENT);
    if (import->survey.write_from != 0)
        report->written = replay_run(target, &import->copy, import->survey.write_from);
    earlier_write(target, &import->earlier, (uint64_t)import->copy.revision);
}

static int move_in(struct import *import) {
    int status = check(import);
    if (status != EXIT_DONE) return status;
    write_all(import);
    compare_with_cluster(import, "comparing");
    copy_find_changes(&import->copy, &import->report.differences);
    revisions_retire(&import->target, import->copy.newest);
    if (import->survey.write_from != 0)
        return conclude(import, "different", EXIT_DIVERGED, "different",
                        "The cluster's keys have changed during the import. Stop its other "
                        "clients, and run the command again.");
    if (count_of(import, DIFFERENCE_CHANGED) > 0)
        return conclude(import, "different", EXIT_DIVERGED, "different",
                        "etcd has changed during the import. Stop its clients, and run the command "
                        "again with --overwrite and --delete: it then writes what has changed.");
    status = conclude(import, "imported", EXIT_DONE, NULL, NULL);
    if (import->survey.extras > 0)
        import_warn("The cluster also has keys that etcd lacks. --delete would remove them.");
    if (import->copy.leases.wanted->len > 0 &&
        network_has_credentials(&import->target.cli->network))
        import_warn(
            "The leases belong to the identity that has imported them. Clients with another "
            "one cannot renew them, unless it has the permission admin.");
    return status;
}

static void keep_leases(uint64_t for_ms) {
    progress_begin("keeping leases, seconds");
    for (uint64_t begin_ms = loop_now_ms(), ms = 0; ms < for_ms;) {
        g_usleep(MIN(for_ms - ms, 1000) * 1000);
        ms = MIN(loop_now_ms() - begin_ms, for_ms);
        progress_tell(ms / 1000, for_ms / 1000);
    }
    progress_end();
}

int from_etcd_run(struct cli *cli, const struct import_options *options) {
    struct import import = {options, .report.copy = &import.copy};
    const struct bytes prefix = bytes_of_name(&options->prefix);
    bool writes = !options->compare && !options->dry_run;
    struct import_source *source = source_open(options, target_timeout_ms(cli));
    target_open(&import.target, cli, &options->mirror_prefix, prefix, "--prefix");
    copy_create(&import.copy, source, prefix);
    if (import.copy.spool.keys == 0)
        import_warn("etcd has no keys to import. If it should, check the URLs and --prefix.");
    import.report.accounts = accounts_read(source, import.target.mirror_prefix);
    grants_find(&import.target, &import.copy.leases, &import.need);
    import.earlier = earlier_read(&import.target, source_cluster(source));
    struct renewer *renewer = writes && import.copy.leases.wanted->len > 0
                                  ? renewer_start(&import.target, &import.copy.leases)
                                  : NULL;
    compare_with_cluster(&import, options->compare ? "comparing" : "checking");
    int status = writes             ? move_in(&import)
                 : options->compare ? only_compare(&import)
                                    : only_check(&import);
    if (renewer != NULL && status == EXIT_DONE) keep_leases(options->keep_leases_ms);
    if (renewer != NULL) renewer_stop(renewer);
    differences_clear(&import.report.differences);
    json_decref(import.report.accounts);
    earlier_free(&import.earlier);
    copy_free(&import.copy);
    source_close(source);
    return status;
}
