// conclave lease: leases for operators, and for scripts that hold several things under one lease.
#include <unistd.h>

#include "subcommands_internal.h"

static const struct column columns[] = {
    {"lease", "LEASE", COLUMN_NUMBER, true},
    {"ttl_ms", "TTL", COLUMN_MS, false},
    {"remaining_ms", "REMAINING", COLUMN_MS, false},
    {NULL, NULL, COLUMN_TEXT, false},
};
enum { LEASE, TTL, REMAINING, HOLDER };

struct lease_options {
    struct cli *cli;
    bool once, shows_holder;
    uint64_t delay_ms;
    uint64_t number;
    char what[40];
    bool lost;
    enum conclave_status lost_reason;
};

static void print_lease(const struct lease_options *lease, const uint64_t *ttl_ms,
                        const uint64_t *remaining_ms) {
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_number(&cells[LEASE], lease->number);
    if (ttl_ms) cell_number(&cells[TTL], *ttl_ms);
    if (remaining_ms) cell_number(&cells[REMAINING], *remaining_ms);
    cli_print(&records, NULL, NULL);
    (void)fflush(stdout);
}

static int report_failure(const struct lease_options *lease, enum conclave_status status) {
    return cli_failed(lease->cli, lease->what, status);
}

// Lease numbers are valid in one group only. Under `conclave lock` and `elect`, that is the group
// of the lock.
static enum exit_status open_group(struct cli *cli) {
    if (!cli->group) cli->group = getenv("CONCLAVE_GROUP");
    return cli_open(cli);
}

// Reads LEASE and opens the cluster. Returns -1 to continue, or the exit status.
static int begin_lease_subcommand(struct lease_options *lease, struct args *args) {
    struct words words;
    int ends = cli_read(lease->cli, args, lease, &words);
    if (ends >= 0) return ends;
    if (!parse_number("LEASE", words.word[0], 1, UINT64_MAX - 1, &lease->number)) return EXIT_USAGE;
    (void)snprintf(lease->what, sizeof lease->what, "Lease %ju", (uintmax_t)lease->number);
    enum exit_status opened = open_group(lease->cli);
    return opened == EXIT_DONE ? -1 : (int)opened;
}

// ---------------------------------------------------------------- grant

static int run_grant(struct cli *cli, struct args *args) {
    struct lease_options lease = {.cli = cli, .what = "Cannot create a lease"};
    struct words words;
    uint64_t ttl_ms;
    int ends = cli_read(cli, args, &lease, &words);
    if (ends >= 0) return ends;
    if (!parse_duration("TTL", words.word[0], CONCLAVE_TTL_MS_MIN, CONCLAVE_LONG_TTL_MS_MAX,
                        &ttl_ms))
        return EXIT_USAGE;
    enum exit_status opened = open_group(cli);
    if (opened != EXIT_DONE) return (int)opened;
    struct conclave_lease_options terms = {.ttl_ms = ttl_ms, .delay_ms = (uint32_t)lease.delay_ms};
    enum conclave_status status = conclave_lease_grant_with(cli->handle, &terms, &lease.number);
    if (status != CONCLAVE_OK) return report_failure(&lease, status);
    // The simple format prints only the number, for $( ).
    print_lease(&lease, output_manner.format == OUTPUT_SIMPLE ? NULL : &ttl_ms, NULL);
    return EXIT_DONE;
}

static const struct option_spec grant_options[] = {
    {0, "delay", "DURATION", OPTION_MS, offsetof(struct lease_options, delay_ms), 0,
     CONCLAVE_DELAY_MS_MAX,
     "if the lease is lost, keep others out of its locks for this much longer"},
    {0},
};
const struct subcommand subcommand_lease_grant = {
    .name = "lease grant",
    .words = "TTL",
    .options = grant_options,
    .summary = "create a lease, which you must renew yourself",
    .help = "TTL is a duration from 10ms to 136 years. Only the number of the lease is printed, so "
            "that "
            "you can use it in $( ).",
    .example = "  $ LEASE=$(conclave lease grant 60s)\n"
               "  $ conclave lease keepalive \"$LEASE\" --once\n"
               "  $ conclave lease revoke \"$LEASE\"\n",
    .run = run_grant,
};

// ---------------------------------------------------------------- keepalive

static void on_lost(void *context, uint64_t number, enum conclave_status reason) {
    struct lease_options *lease = context;
    lease->lost = true;
    lease->lost_reason = reason;
}

static int keep_lease(struct lease_options *lease, struct loop *loop, struct outcome *adopting) {
    struct conclave_lease_options keeping = {.on_lost = on_lost, .context = lease};
    int ending = 0;
    enum conclave_status started = conclave_lease_adopt_start(lease->cli->handle, lease->number,
                                                              &keeping, outcome_told, adopting);
    enum conclave_status status = outcome_wait(adopting, loop, started, UINT64_MAX, &ending);
    if (ending) return EXIT_SIGNAL_BASE + ending;
    if (status != CONCLAVE_OK) return report_failure(lease, status);
    if (loop_await_output(loop, STDOUT_FILENO, &lease->lost)) return EXIT_DONE;
    if (!lease->lost) print_lease(lease, &adopting->result.ttl_ms, NULL);
    while (!lease->lost) {
        int came = loop_wait(loop, UINT64_MAX);
        if (came && came != SIGCHLD) return EXIT_DONE;
    }
    bool unsure = lease->lost_reason == CONCLAVE_UNKNOWN;
    return fail_with(EXIT_LOST, "lost", "%s was lost. %s", lease->what,
                     unsure ? "It could not be renewed in time: check that the nodes run and can "
                              "be reached, unless an earlier line names the cause."
                            : "It was revoked, or expired while this machine was paused, or the "
                              "cluster was restored without it.");
}

static int run_keepalive(struct cli *cli, struct args *args) {
    struct lease_options lease = {.cli = cli};
    int ends = begin_lease_subcommand(&lease, args);
    if (ends >= 0) return ends;
    if (lease.once) {
        uint64_t ttl_ms;
        enum conclave_status status = conclave_lease_keepalive(cli->handle, lease.number, &ttl_ms);
        if (status != CONCLAVE_OK) return report_failure(&lease, status);
        print_lease(&lease, &ttl_ms, NULL);
        return EXIT_DONE;
    }
    struct loop loop;
    struct outcome adopting = {0};
    if (!loop_begin(&loop, cli->handle)) return EXIT_SYSTEM;
    int exit_status = keep_lease(&lease, &loop, &adopting);
    cli_close(cli); // here, because an open operation still uses `adopting`
    return exit_status;
}

static const struct option_spec keepalive_options[] = {
    {0, "once", NULL, OPTION_FLAG, offsetof(struct lease_options, once), 0, 0,
     "renew the lease once, for its whole TTL, and exit"},
    {0},
};
const struct subcommand subcommand_lease_keepalive = {
    .name = "lease keepalive",
    .words = "LEASE",
    .summary = "renew a lease until a signal; then it expires",
    .options = keepalive_options,
    .example = "  $ conclave lease keepalive 1885657522765966 &\n",
    .exits = 1u << EXIT_LOST,
    .run = run_keepalive,
};

// ---------------------------------------------------------------- revoke, ttl

static int run_revoke(struct cli *cli, struct args *args) {
    struct lease_options lease = {.cli = cli};
    int ends = begin_lease_subcommand(&lease, args);
    if (ends >= 0) return ends;
    enum conclave_status status = conclave_lease_revoke(cli->handle, lease.number);
    if (status != CONCLAVE_OK) return report_failure(&lease, status);
    print_lease(&lease, NULL, NULL);
    return EXIT_DONE;
}

const struct subcommand subcommand_lease_revoke = {
    .name = "lease revoke",
    .words = "LEASE",
    .summary = "end a lease now, with its locks and keys",
    .example = "  $ conclave lease revoke 1885657522765966\n",
    .exits = 1u << EXIT_LOST,
    .run = run_revoke,
};

static int print_with_holder(const struct lease_options *lease, uint64_t ttl_ms,
                             uint64_t remaining_ms) {
    const struct column all[] = {
        columns[LEASE], columns[TTL], columns[REMAINING], HOLDER_COLUMNS, {0}};
    struct records records;
    struct cell *cells = records_begin_one(&records, all);
    cell_number(&cells[LEASE], lease->number);
    cell_number(&cells[TTL], ttl_ms);
    cell_number(&cells[REMAINING], remaining_ms);
    enum conclave_status status = holder_ask(lease->cli, lease->number, &cells[HOLDER], NULL);
    if (status == CONCLAVE_OK)
        status = holder_identify(lease->cli, &records, 0, LEASE, HOLDER + HOLDER_IDENTITY);
    if (status != CONCLAVE_OK) {
        records_end(&records);
        return report_failure(lease, status);
    }
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

static int run_ttl(struct cli *cli, struct args *args) {
    struct lease_options lease = {.cli = cli};
    int ends = begin_lease_subcommand(&lease, args);
    if (ends >= 0) return ends;
    uint64_t remaining_ms, ttl_ms;
    enum conclave_status status =
        conclave_lease_ttl(cli->handle, lease.number, &remaining_ms, &ttl_ms);
    if (status != CONCLAVE_OK) return report_failure(&lease, status);
    if (lease.shows_holder) return print_with_holder(&lease, ttl_ms, remaining_ms);
    print_lease(&lease, &ttl_ms, &remaining_ms);
    return EXIT_DONE;
}

static const struct option_spec ttl_options[] = {
    {0, "holder", NULL, OPTION_FLAG, offsetof(struct lease_options, shows_holder), 0, 0,
     "also show the host and the program that have it"},
    {0},
};
const struct subcommand subcommand_lease_ttl = {
    .name = "lease ttl",
    .words = "LEASE",
    .options = ttl_options,
    .summary = "show the remaining time of a lease",
    .example = "  $ conclave lease ttl 1885657522765966\n"
               "  1885657522765966 ttl=1m remaining=48.3s\n",
    .exits = 1u << EXIT_LOST,
    .run = run_ttl,
};

// ---------------------------------------------------------------- list

// clang-format off
#define LEASE_COLUMNS                                                                              \
    {"lease", "LEASE", COLUMN_NUMBER, true},                                                       \
    {"ttl_ms", "TTL", COLUMN_MS, false},                                                           \
    {"remaining_ms", "REMAINING", COLUMN_MS, false},                                               \
    {"delay_ms", "DELAY", COLUMN_MS, false},                                                       \
    {"claims", "CLAIMS", COLUMN_NUMBER, false},                                                    \
    {"keys", "KEYS", COLUMN_NUMBER, false}
static const struct column list_columns[] = {LEASE_COLUMNS, IDENTITY_COLUMN, {0}};
static const struct column group_columns[] = { // if there are several groups
    LEASE_COLUMNS, {"group", "GROUP", COLUMN_NUMBER, false}, IDENTITY_COLUMN, {0}};
// clang-format on
enum { GROUP = 6 };

struct lease_listing {
    struct cli *cli;
    struct records records;
    uint64_t count;
};

static void read_page(void *context, const struct conclave_result *result) {
    struct lease_listing *leases = context;
    bool several = conclave_groups(leases->cli->handle) > 1;
    if (several && leases->records.columns != group_columns) // this is the first page
        records_begin(&leases->records, group_columns);
    for (uint32_t i = 0; i < result->listed; i++) {
        const struct conclave_lease *lease = &result->leases[i];
        struct cell *cells = records_add(&leases->records);
        cell_number(&cells[0], lease->lease);
        cell_number(&cells[1], lease->ttl_ms);
        cell_number(&cells[2], lease->remaining_ms);
        cell_number(&cells[3], lease->delay_ms);
        cell_number(&cells[4], lease->claims);
        cell_number(&cells[5], lease->keys);
        if (several) cell_number(&cells[GROUP], conclave_group(leases->cli->handle));
    }
}

// Reads the leases of one group, page by page.
static enum conclave_status read_leases(struct lease_listing *leases) {
    size_t first = leases->records.count;
    uint64_t next = 0;
    enum conclave_status status;
    do {
        struct answer answer = {.read = read_page, .context = leases};
        status =
            answer_wait(leases->cli, &answer,
                        conclave_lease_list_start(leases->cli->handle, next, answer_told, &answer));
        next = answer.result.next;
        if (status == CONCLAVE_OK && next == 0) leases->count += answer.result.count;
        // The leader has changed: start again.
        if (status == CONCLAVE_COMPACTED) records_cut(&leases->records, first);
        if (status == CONCLAVE_COMPACTED) next = 0;
    } while (status == CONCLAVE_COMPACTED || (status == CONCLAVE_OK && next != 0));
    if (status == CONCLAVE_OK)
        status = holder_identify(leases->cli, &leases->records, first, 0,
                                 leases->records.column_count - 1);
    return status;
}

static int run_list(struct cli *cli, const struct words *words) {
    enum exit_status opened = cli_open_prefix(cli, "");
    if (opened != EXIT_DONE) return (int)opened;
    struct lease_listing leases = {.cli = cli};
    records_begin(&leases.records, list_columns);
    enum conclave_status status;
    do {
        status = read_leases(&leases);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    if (status != CONCLAVE_OK) {
        records_end(&leases.records);
        return (int)cli_failed(cli, "Cannot list the leases", status);
    }
    json_t *object = allocated(json_pack("{s:I}", "count", (json_int_t)leases.count));
    cli_print(&leases.records, object, "leases");
    return EXIT_DONE;
}

const struct subcommand subcommand_lease_list = {
    .name = "lease list",
    .summary = "list all leases",
    .help = "`claims` is the number of locks and leaderships that a lease holds or waits for, "
            "`keys` the number of keys that are deleted when it ends. In a secure cluster, "
            "`identity` is its owner.",
    .example = "  $ conclave lease list\n"
               "  1885657522765966 ttl=1m remaining=48.3s delay=0ms claims=1 keys=0\n",
    .run_words = run_list,
};
