// conclave snapshot save: saves a backup of a running cluster. conclave-tools condenses the backup
// and loads it as a test. Where that program is not installed, `conclave` saves it without either.
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "conclave/admin.h"
#include "offline.h"
#include "stored.h"

static enum exit_status write_failed(const char *path, enum recovery_result result,
                                     const char *error) {
    return stored_failed(strcmp(path, BACKUP_STANDARD) == 0 ? "Standard output" : path, "", result,
                         error);
}

#define PROGRESS_MS 1000

struct saving {
    struct backup_writer *writer;
    struct conclave_backup_sink backup;
    uint32_t group;
    bool without_leader;
    uint64_t shown_ms;
    char error[RECOVERY_ERROR];
};

static bool write_piece(void *context, uint64_t offset, const void *bytes, size_t length) {
    struct saving *saving = context;
    if (isatty(STDERR_FILENO) && loop_now_ms() - saving->shown_ms >= PROGRESS_MS) {
        saving->shown_ms = loop_now_ms();
        (void)fprintf(stderr, "group %u: %" PRIu64 " of %" PRIu64 " MiB\n", saving->group,
                      offset >> 20, saving->backup.bytes >> 20);
    }
    return backup_write(saving->writer, saving->group, offset, bytes, length, saving->error);
}

// The file is good even if this fails.
static void tell_cluster(struct cli *cli, const struct backup_summary *summary) {
    enum conclave_status status = CONCLAVE_OK;
    for (uint32_t group = summary->groups; group-- > 0 && status == CONCLAVE_OK;) {
        if (group != conclave_group(cli->handle)) {
            cli_close(cli);
            const struct conclave_options options = {
                .cluster = summary->cluster, .groups = summary->groups, .group = group};
            if (cli_open_with(cli, options) != EXIT_DONE) return;
        }
        status = conclave_backup_saved(cli->handle, (uint64_t)summary->taken_s);
    }
    if (status != CONCLAVE_OK)
        output_error("warning",
                     "The backup is complete, but the cluster has not stored its date (%s). The "
                     "health check will know of the next backup.",
                     conclave_status_name(status));
}

static void print_source_node(const struct cli *cli, uint32_t group, uint16_t node) {
    if (cli_is_byzantine(cli))
        output_error("warning",
                     "The backup is from node %u, and no other node has confirmed it. If that node "
                     "lies, it can contain anything: name a node that you trust with -e.",
                     node);
    else if (conclave_groups(cli->handle) > 1)
        output_error("note", "Group %u is from node %u.", group, node);
    else
        output_error("note", "The backup is from node %u.", node);
}

static enum conclave_status copy_group(struct cli *cli, struct saving *saving) {
    uint16_t node;
    saving->backup = (struct conclave_backup_sink){.write = write_piece, .context = saving};
    if (!saving->without_leader) return conclave_backup(cli->handle, &saving->backup);
    enum conclave_status status =
        conclave_backup_without_leader(cli->handle, &saving->backup, &node);
    if (status == CONCLAVE_OK) print_source_node(cli, saving->group, node);
    return status;
}

static enum exit_status leader_failed(const struct cli *cli, enum conclave_status status) {
    if (status == CONCLAVE_COMPACTED)
        return fail_with(
            EXIT_REFUSED, "busy",
            "The leader or its snapshot changed too often during the backup: try again.");
    enum exit_status ends = cli_admin_failed(cli, "The backup", status);
    if (status == CONCLAVE_TIMEOUT && output_manner.format != OUTPUT_JSON)
        output_error("note", "If the cluster cannot get a leader, add --without-leader to save "
                             "what a surviving node has.");
    return ends;
}

static enum exit_status node_failed(const struct cli *cli, enum conclave_status status) {
    const char *why =
        status == CONCLAVE_COMPACTED
            ? "The node's data changed too often during the backup, so the cluster seems to work: "
              "try again without --without-leader."
        : status == CONCLAVE_NOT_FOUND
            ? "The nodes that answer have no data, or were removed: name a member that still has "
              "its state with -e."
        : status == CONCLAVE_FULL
            ? "The node has its state only in memory, and cannot write a snapshot of it. Do not "
              "stop it. Free space on its disk, and try again. Its log has the cause."
            : NULL;
    if (why == NULL) return cli_admin_failed(cli, "The backup", status);
    return fail_with(EXIT_REFUSED, "refused", "%s", why);
}

static enum exit_status save_groups(struct cli *cli, const char *path, struct saving *saving) {
    struct backup_summary summary;
    enum conclave_status status;
    do {
        status = copy_group(cli, saving);
        saving->group++;
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    if (status != CONCLAVE_OK && status != CONCLAVE_CANCELLED)
        return (saving->without_leader ? node_failed : leader_failed)(cli, status);
    enum recovery_result result =
        status == CONCLAVE_OK
            ? backup_finish(saving->writer, conclave_cluster(cli->handle), &summary, saving->error)
            : RECOVERY_FAILED;
    if (result != RECOVERY_DONE) return write_failed(path, result, saving->error);
    if (!backup_is_standard_output(path)) stored_print_backup(path, &summary);
    stored_warn_of_backup(&summary);
    if (!saving->without_leader) tell_cluster(cli, &summary);
    return EXIT_DONE;
}

static int run_save(struct cli *cli, struct args *args) {
    struct saving saving = {.shown_ms = loop_now_ms()};
    struct words words;
    int ends = cli_read(cli, args, &saving, &words);
    if (ends >= 0) return ends;
    cli->group = NULL; // a backup always has all groups
    enum exit_status status = cli_open(cli);
    if (status != EXIT_DONE) return (int)status;
    saving.writer = backup_create(words.word[0], saving.without_leader,
                                  network_has_credentials(&cli->network), saving.error);
    status = saving.writer ? save_groups(cli, words.word[0], &saving)
                           : write_failed(words.word[0], RECOVERY_FAILED, saving.error);
    if (saving.writer) backup_close(saving.writer);
    return (int)status;
}

static const struct option_spec save_options[] = {
    {0, "without-leader", NULL, OPTION_FLAG, offsetof(struct saving, without_leader), 0, 0,
     "save what the newest node that answers has. Confirmed changes can be missing, so the backup "
     "is marked as possibly outdated"},
    {0},
};

const struct subcommand subcommand_snapshot_save = {
    .name = "snapshot save",
    .words = "FILE",
    .summary = "save a backup of the running cluster",
    .options = save_options,
    .help = "The backup has everything that was confirmed before the command began. Each group is "
            "copied as it was at one "
            "moment. The cluster serves its clients meanwhile. FILE is replaced only when the new "
            "backup is complete and "
            "has been checked, and never if it is a backup of another cluster. "
            "Only its owner can read it. FILE can also be a pipe, or - for standard "
            "output. Then that gets nothing but the backup.",
    .example = "  $ conclave snapshot save monday.backup\n"
               "  $ conclave snapshot save - | gzip > monday.backup.gz\n"
               "  $ conclave snapshot save rescue.backup --without-leader\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .program = &program_tools,
    .run = run_save,
    .names = NAMES_FILES,
};
