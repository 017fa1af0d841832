// conclave leader, proclaim, resign: show a leader, and change or end a leadership from the
// leader's own scripts.
#include <stdio.h>
#include <stdlib.h>

#include "announce.h"
#include "subcommands.h"

#define GUARD_TIMEOUT_MS 5000 // for a guard that is stopped

// ---------------------------------------------------------------- leader

static const struct column columns[] = {
    {"name", "NAME", COLUMN_TEXT, false},     {"token", "TOKEN", COLUMN_NUMBER, false},
    {"lease", "LEASE", COLUMN_NUMBER, false}, {"value", "VALUE", COLUMN_BYTES, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

static void print_leader(void *context, const struct conclave_result *result) {
    if (output_manner.format == OUTPUT_SIMPLE) {
        output_value(result->value, result->value_length);
        return;
    }
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], context);
    cell_number(&cells[1], result->token);
    cell_number(&cells[2], result->lease);
    cell_bytes(&cells[3], result->value, result->value_length);
    cli_print(&records, NULL, NULL);
}

static int run_leader(struct cli *cli, const struct words *words) {
    char *name = words->word[0];
    if (!check_name(name)) return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, name);
    if (opened != EXIT_DONE) return (int)opened;
    struct answer answer = {.read = print_leader, .context = name};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_leader_start(cli->handle, name, answer_told, &answer));
    if (status == CONCLAVE_NOT_FOUND)
        return fail_with(EXIT_ABSENT, "not_found", "Nobody leads '%s'.", name);
    return status == CONCLAVE_OK ? EXIT_DONE
                                 : (int)cli_failed(cli, "Cannot read the leader", status);
}

const struct subcommand subcommand_leader = {
    .name = "leader",
    .words = "NAME",
    .summary = "print the leader's value",
    .help = "-w table and -w json also show the leader's token and lease.",
    .example = "  $ conclave leader db\n"
               "  10.0.0.5:5432\n",
    .exits = 1u << EXIT_ABSENT,
    .run_words = run_leader,
};

// ---------------------------------------------------------------- the leader itself

struct leader_options {
    uint64_t token;
    struct value_source source;
};

// clang-format off
#define TOKEN_OPTION                                                                               \
    {0, "token", "TOKEN", OPTION_NUMBER, offsetof(struct leader_options, token), 1, UINT64_MAX,    \
     "the leader's token (default: CONCLAVE_TOKEN, which conclave elect sets for its command)"}
// clang-format on
static const struct option_spec proclaim_options[] = {
    TOKEN_OPTION, VALUE_OPTIONS(struct leader_options), {0}};
static const struct option_spec resign_options[] = {TOKEN_OPTION, {0}};

// Reads NAME and the options, and opens the cluster. Returns -1 to continue, or the exit status.
static int begin_leader_subcommand(struct cli *cli, struct args *args, struct words *words,
                                   struct leader_options *leader) {
    uint64_t *token = &leader->token;
    int ends = cli_read(cli, args, leader, words);
    if (ends >= 0) return ends;
    const char *given = getenv("CONCLAVE_TOKEN");
    if (*token == 0 && !given)
        return usage_error(
            "The leader's token is missing, and only the leader may do this: add --token "
            "TOKEN, or run the command under conclave elect, which sets CONCLAVE_TOKEN.");
    if (*token == 0 && !parse_number("CONCLAVE_TOKEN", given, 1, UINT64_MAX, token))
        return EXIT_USAGE;
    if (!check_name(words->word[0])) return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, words->word[0]);
    return opened == EXIT_DONE ? -1 : (int)opened;
}

static int end_leader_subcommand(struct cli *cli, const char *name, enum conclave_status status) {
    if (status == CONCLAVE_OK) return EXIT_DONE;
    if (status == CONCLAVE_NOT_HOLDER)
        return fail_with(
            EXIT_LOST, "not_holder",
            "This is not the token of the present leader of '%s', so nothing was changed.", name);
    char what[40 + CONCLAVE_NAME_MAX];
    (void)snprintf(what, sizeof what, "Leadership of '%s'", name);
    return (int)cli_failed(cli, what, status);
}

static int run_proclaim(struct cli *cli, struct args *args) {
    struct words words;
    struct value value;
    struct leader_options leader = {0};
    int ends = begin_leader_subcommand(cli, args, &words, &leader);
    if (ends >= 0) return ends;
    if (!read_value(&words, 1, leader.source, &value)) return EXIT_USAGE;
    const char *name = words.word[0];
    return end_leader_subcommand(
        cli, name, conclave_proclaim(cli->handle, name, leader.token, value.bytes, value.length));
}

const struct subcommand subcommand_proclaim = {
    .name = "proclaim",
    .words = "NAME VALUE",
    .summary = "change the leader's value (leader only)",
    .options = proclaim_options,
    .example = "  $ conclave elect db starting -- sh -c 'conclave proclaim db ready; ...'\n",
    .exits = 1u << EXIT_LOST,
    .run = run_proclaim,
};

static int run_resign(struct cli *cli, struct args *args) {
    struct words words;
    struct leader_options leader = {0};
    int ends = begin_leader_subcommand(cli, args, &words, &leader);
    if (ends >= 0) return ends;
    // The library announces a release only for CONCLAVE_TOKEN, and with a shorter timeout.
    announce_release(words.word[0], leader.token, GUARD_TIMEOUT_MS);
    return end_leader_subcommand(cli, words.word[0],
                                 conclave_resign(cli->handle, words.word[0], leader.token));
}

const struct subcommand subcommand_resign = {
    .name = "resign",
    .words = "NAME",
    .summary = "stop leading; the next candidate takes over",
    .options = resign_options,
    .help =
        "A command under conclave elect resigns when it ends. If it runs conclave resign before, "
        "it keeps running. If any other process resigns for it, it is killed, as after "
        "conclave force-release --election, and the nodes log that.",
    .example = "  $ conclave resign db --token 1885657522765966\n",
    .exits = 1u << EXIT_LOST,
    .run = run_resign,
};
