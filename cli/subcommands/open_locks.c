// conclave cluster open-locks: ends the lock-delay of a restore or a recovery.
#include "conclave/admin.h"
#include "subcommands_internal.h"

static const struct column columns[] = {
    {"skipped_ms", "SKIPPED", COLUMN_MS},
    {"group", "GROUP", COLUMN_NUMBER, .optional = true, .rare = true},
    {},
};
enum { SKIPPED, GROUP };

static enum exit_status opening_failed(const struct cli *cli, enum conclave_status status) {
    if (status != CONCLAVE_BAD_REQUEST) return cli_failed(cli, "Opening the locks", status);
    return fail_with(EXIT_REFUSED, "unsupported",
                     "Opening the locks needs feature level 15: see conclave upgrade status. To "
                     "keep a lower level, stop the nodes, and run conclave cluster recover with "
                     "--lock-delay 0s.");
}

static int run_open_locks(struct cli *cli, const struct words *words) {
    struct records records;
    enum conclave_status status;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&records, columns);
    do {
        uint64_t left_ms;
        status = conclave_open_locks(cli->handle, &left_ms);
        if (status != CONCLAVE_OK) break;
        struct cell *cells = records_add(&records);
        cell_number(&cells[SKIPPED], left_ms);
        if (conclave_groups(cli->handle) > 1)
            cell_number(&cells[GROUP], conclave_group(cli->handle));
    } while (cli_next_group(cli));
    cli_print(&records, json_object(), "groups");
    return status == CONCLAVE_OK ? EXIT_DONE : (int)opening_failed(cli, status);
}

const struct subcommand subcommand_cluster_open_locks = {
    .name = "cluster open-locks",
    .summary = "end the lock-delay of a restore or recovery now",
    .help = "First make sure that no client still holds a lock of the old cluster. Waiting clients "
            "get their locks at once. `skipped` is the time that was left, so it is 0 if you "
            "repeat the command. A secure cluster requires the permission admin.",
    .example = "  $ conclave cluster open-locks\n"
               "  skipped=41m12s\n",
    .exits = 1u << EXIT_UNSURE | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_open_locks,
};
