// conclave snapshot: describes a backup, and starts a new cluster with it.
#include <sys/stat.h>

#include "feature_levels.h"
#include "loss.h"
#include "secure_mark.h"

static enum exit_status read_failed(const char *path, enum recovery_result result,
                                    const char *error) {
    return stored_failed(strcmp(path, BACKUP_STANDARD) == 0 ? "Standard input" : path, "", result,
                         error);
}

// ---------------------------------------------------------------- inspect

int snapshot_inspect_main(struct cli *cli, const struct words *words) {
    struct backup_summary summary;
    char error[RECOVERY_ERROR];
    enum recovery_result result = backup_inspect(words->word[0], &summary, error);
    if (result != RECOVERY_DONE) return (int)read_failed(words->word[0], result, error);
    stored_print_backup(words->word[0], &summary);
    stored_warn_of_backup(&summary);
    return EXIT_DONE;
}

// ---------------------------------------------------------------- restore

// False: an error was printed.
static bool read_config(const char *path, struct config *config) {
    static struct config_errors errors;
    if (!path)
        return usage_refuse(
            "--config FILE is missing: the configuration of the node that gets the data.");
    if (!config_read(config, path, &errors)) {
        for (uint32_t i = 0; i < errors.count && i < CONFIG_ERRORS_MAX; i++)
            output_error("usage", "%s", errors.list[i].text);
        return false;
    }
    if (!config->node.memory) return true;
    return usage_refuse(
        "A backup cannot be restored with durability = memory: set durability = disk.");
}

static void print_next(const struct config *config) {
    (void)printf(
        "\nRestored into %s. New tokens and revisions are above the revision shown.\n\nNext\n",
        config->data_dir);
    if (config->node.node_count > 1)
        (void)puts(
            "  Start all nodes. The others need empty data directories, and copy the data of this\n"
            "  one. Do not restore the backup on them.");
    else
        (void)puts("  Start the node.");
}

static bool has_same_members(const struct backup_target *target, const struct backup_summary *old) {
    uint16_t common = 0;
    for (uint16_t i = 0; i < target->node_count; i++)
        for (uint16_t k = 0; k < old->member_count; k++)
            common += target->nodes[i] == old->members[k];
    return common == target->node_count && common == old->member_count;
}

// The configuration of a seed node often lists fewer nodes than its cluster has had since.
static void tell_members(const struct backup_target *target, const struct backup_summary *old) {
    char now[STORED_NODES_BYTES], before[STORED_NODES_BYTES];
    (void)stored_nodes_text(target->nodes, target->node_count, 0, now);
    if (!target->bft && old->member_count > 0 && !has_same_members(target, old))
        output_error("warning",
                     "The new cluster has %s, as in [cluster] nodes, but the old one had %s. To "
                     "change that, use 'conclave member' when the cluster runs.",
                     now, stored_nodes_text(old->members, old->member_count, 0, before));
    else if (output_manner.format != OUTPUT_JSON)
        (void)fprintf(stderr, "\nThe new cluster has %s, as in [cluster] nodes.\n", now);
}

static void print_directory_owner(const char *directory) {
    struct stat info;
    if (geteuid() != 0 || stat(directory, &info) != 0 || output_manner.format == OUTPUT_JSON)
        return;
    if (info.st_uid != 0)
        (void)fprintf(stderr, "The directory belongs to user %u.\n", info.st_uid);
    else
        (void)fputs(
            "The directory belongs to root. If the node runs as another user, give it to that "
            "user with chown -R.\n",
            stderr);
}

// The order to hold the level has stayed in the old directory.
static void tell_level(const struct backup_target *target, const struct backup_summary *restored) {
    if (target->bft || restored->group[0].level >= FEATURE_LEVEL_NEWEST ||
        output_manner.format == OUTPUT_JSON)
        return;
    (void)fprintf(stderr,
                  "Nodes of this release will raise the feature level to %u. To keep the way back "
                  "to release 0.8.0, first run 'conclave upgrade hold' with the directory.\n",
                  FEATURE_LEVEL_NEWEST);
}

static struct backup_target target_of(const struct config *config, bool drop_leases) {
    const struct node_options *node = &config->node;
    struct backup_target target = {.directory = config->data_dir,
                                   .cluster = node->cluster,
                                   .node = node->id,
                                   .node_count = node->node_count,
                                   .groups = config->groups,
                                   .bft = config->consensus.bft,
                                   .segment_bytes = node->segment_bytes,
                                   .segment_count = node->segment_count,
                                   .drop_leases = drop_leases,
                                   .user = config->security.user,
                                   .mark = config_is_secure(config) ? secure_mark_set : NULL};
    for (uint32_t i = 0; i < node->node_count; i++) target.nodes[i] = node->nodes[i].id;
    return target;
}

struct restore {
    struct restore_options given;
    const char *path;
    const struct config *config;
    struct backup_target target;
    struct backup_reader reader;
    struct backup_summary summary;
};

static void print_restored(const struct restore *r) {
    stored_print_backup(r->path, &r->summary);
    if (output_manner.format != OUTPUT_JSON) print_next(r->config);
    (void)fflush(stdout);
    stored_warn_of_backup(&r->summary);
    tell_members(&r->target, &r->summary);
    print_directory_owner(r->config->data_dir);
    tell_level(&r->target, &r->summary);
}

static enum exit_status restore_prepared(const struct cli *cli, struct restore *r) {
    const struct config *config = r->config;
    char error[RECOVERY_ERROR];
    if (r->summary.is_secure && !config_is_secure(config) && !config->security.is_open)
        return fail_with(EXIT_REFUSED, "refused",
                         "The backup is from a secure cluster, but the node of %s would serve its "
                         "data to anybody. Nothing was changed. Use a configuration with the "
                         "cluster's [security] settings, or write [security] open = on.",
                         r->given.config);
    const struct loss loss = {r->given.loss,
                              r->summary.group,
                              r->summary.groups,
                              r->summary.taken_s,
                              .may_be_secure = r->summary.is_secure || config_is_secure(config),
                              .may_be_outdated = r->summary.may_be_outdated,
                              .has_small_numbers = config->has_small_numbers};
    enum exit_status status = choices_require(cli, &loss);
    if (status != EXIT_DONE) return status;
    const struct recovery_plan plan = choices_make_plan(&loss);
    enum recovery_result result = backup_restore(&r->reader, &r->target, plan, &r->summary, error);
    if (result != RECOVERY_DONE) return read_failed(r->path, result, error);
    print_restored(r);
    if (config_is_secure(config) && !loss.given.revokes) undone_list_revocations(&loss);
    undone_tell(&loss, &plan);
    return EXIT_DONE;
}

int snapshot_restore_main(struct cli *cli, struct args *args) {
    static struct config config;
    struct restore r = {.given.loss.lock_delay_ms = LOCK_DELAY_NOT_GIVEN, .config = &config};
    struct words words;
    char error[RECOVERY_ERROR];
    int ends = cli_read(cli, args, &r.given, &words);
    if (ends >= 0) return ends;
    if (!read_config(r.given.config, &config)) return EXIT_USAGE;
    r.path = words.word[0];
    r.target = target_of(&config, r.given.drop_leases);
    enum recovery_result result =
        backup_prepare_restore(&r.reader, r.path, &r.target, &r.summary, error);
    if (result != RECOVERY_DONE) return (int)read_failed(r.path, result, error);
    enum exit_status status = restore_prepared(cli, &r);
    backup_unmap(&r.reader);
    return (int)status;
}
