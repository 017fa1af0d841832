// conclave locks, elections: list all names that are in use, with their holders and waiters.

#include "subcommands_internal.h"

static const struct column columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},
    {"state", "STATE", COLUMN_TEXT, false},
    {"token", "TOKEN", COLUMN_NUMBER, false},
    {"place", "PLACE", COLUMN_NUMBER, false},
    {"lease", "LEASE", COLUMN_NUMBER, false},
    {"since_ms", "SINCE", COLUMN_MS, false},
    {"mode", "MODE", COLUMN_TEXT, false},
    {"permits", NULL, COLUMN_NUMBER, false},
    {"priority", NULL, COLUMN_NUMBER, false},
    {"claim", NULL, COLUMN_NUMBER, false},
    HOLDER_COLUMNS,
    {NULL, NULL, COLUMN_TEXT, false},
};
enum { NAME, STATE, TOKEN, PLACE, LEASE, SINCE, MODE, PERMITS, PRIORITY, CLAIM, HOLDER };

struct places { // a *place* is one holder or waiter of a lock or an election
    bool elections;
    struct records records;
};

static const char *state_of(const struct conclave_claim *claim, bool election) {
    if (claim->token == 0) return "waits";
    return claim->lease == 0 ? "delay" : election ? "leads" : "holds";
}

static void read_page(void *context, const struct conclave_result *result) {
    struct places *places = context;
    for (uint32_t i = 0; i < result->listed; i++) {
        const struct conclave_claim *claim = &result->places[i].claim;
        struct cell *cells = records_add(&places->records);
        cell_text(&cells[NAME], result->places[i].name);
        cell_text(&cells[STATE], state_of(claim, places->elections));
        if (claim->token) cell_number(&cells[TOKEN], claim->token);
        if (claim->lease) cell_number(&cells[LEASE], claim->lease);
        cell_number(&cells[SINCE], claim->since_ms);
        cell_text(&cells[MODE], claim->mode);
        if (claim->permits) cell_number(&cells[PERMITS], claim->permits);
        if (places->elections) cell_number(&cells[PRIORITY], claim->priority);
        cell_number(&cells[CLAIM], claim->claim);
        holder_fill(&cells[HOLDER], &result->places[i].holder);
    }
}

static enum conclave_status read_group(struct cli *cli, struct places *places, const char *prefix) {
    size_t first = places->records.count;
    uint64_t next = 0;
    enum conclave_status status;
    do {
        struct answer answer = {.read = read_page, .context = places};
        status = answer_wait(cli, &answer,
                             conclave_places_start(cli->handle, places->elections, prefix, next,
                                                   answer_told, &answer));
        next = answer.result.next;
        if (status == CONCLAVE_COMPACTED)
            records_cut(&places->records, first); // another node leads now
    } while (status == CONCLAVE_COMPACTED || (status == CONCLAVE_OK && next != 0));
    if (status == CONCLAVE_OK)
        status = holder_identify(cli, &places->records, first, LEASE, HOLDER + HOLDER_IDENTITY);
    return status;
}

// By name; then the holders, and the waiters in the order of their queue.
static int compare_places(const void *one, const void *other) {
    const struct cell *a = one, *b = other;
    int names = strcmp(a[NAME].text, b[NAME].text);
    if (names != 0) return names;
    if (a[TOKEN].present != b[TOKEN].present) return a[TOKEN].present ? -1 : 1;
    if (a[PRIORITY].number != b[PRIORITY].number && strcmp(a[MODE].text, "fifo") != 0)
        return a[PRIORITY].number > b[PRIORITY].number ? -1 : 1;
    return (a[CLAIM].number > b[CLAIM].number) - (a[CLAIM].number < b[CLAIM].number);
}

static void sort_places(struct records *records) { // and numbers the waiters of each name
    size_t width = records->column_count;
    if (records->count > 1)
        qsort(records->cells, records->count, width * sizeof *records->cells, compare_places);
    for (size_t i = 0; i < records->count; i++) {
        struct cell *cells = &records->cells[i * width];
        const struct cell *before = i > 0 ? cells - width : NULL;
        uint64_t ahead = 0;
        if (before && strcmp(before[NAME].text, cells[NAME].text) == 0)
            ahead = before[PLACE].number;
        if (!cells[TOKEN].present) cell_number(&cells[PLACE], ahead + 1);
    }
}

static int list_places(struct cli *cli, const struct words *words, bool elections) {
    const char *prefix = words->count ? words->word[0] : "";
    if (!check_prefix(prefix)) return EXIT_USAGE;
    enum exit_status opened = cli_open_prefix(cli, prefix);
    if (opened != EXIT_DONE) return (int)opened;
    struct places places = {.elections = elections};
    records_begin(&places.records, columns);
    enum conclave_status status;
    do {
        status = read_group(cli, &places, prefix);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    if (status != CONCLAVE_OK) records_end(&places.records);
    if (status != CONCLAVE_OK) return (int)cli_failed(cli, "Cannot read the list", status);
    sort_places(&places.records);
    json_t *object = allocated(json_pack("{s:I}", "count", (json_int_t)places.records.count));
    cli_print(&places.records, object, cli->subcommand->name);
    return EXIT_DONE;
}

static int run_locks(struct cli *cli, const struct words *words) {
    return list_places(cli, words, false);
}

static int run_elections(struct cli *cli, const struct words *words) {
    return list_places(cli, words, true);
}

static const char help[] =
    "Prints one line for each holder and each waiter, sorted by name. A name exists only while a "
    "client holds it or waits for it. The state `delay` means that the holder is gone, and its "
    "--delay still keeps others out.\n"
    "\n"
    "Each client reports its host, process, user, program and note itself. The identity is "
    "verified. You see your own, or all with the permission monitor.";

const struct subcommand subcommand_locks = {
    .name = "locks",
    .words = "[PREFIX]",
    .summary = "list locks, with who holds them and who waits",
    .help = help,
    .example = "  $ conclave locks jobs/ -w table\n",
    .run_words = run_locks,
};

const struct subcommand subcommand_elections = {
    .name = "elections",
    .words = "[PREFIX]",
    .summary = "list elections, with who leads and who waits",
    .help = help,
    .example = "  $ conclave elections -w table\n",
    .run_words = run_elections,
};
