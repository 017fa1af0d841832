// conclave txn: reads and writes several keys atomically, if the conditions hold.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli.h"
#include "txn_commit.h"
#include "verbs.h"

#define TEXT_MAX  (64u << 20) // limit for standard input
#define SHOWN_MAX 200u        // a longer line is not repeated in an error

// ---------------------------------------------------------------- reading

// Prints an error and the place of the word: line and column of a text, or the argument's number on
// a command line.
static void report_txn_error(const char *trouble, const char *text, int line, int column) {
    if (!text) {
        char place[24] = "At the end";
        if (column) (void)snprintf(place, sizeof place, "Word %d", column);
        output_error("usage", "%s: %s", place, trouble);
        return;
    }
    output_error("usage", "Line %d, column %d: %s", line, column, trouble);
    if (output_manner.format == OUTPUT_JSON) return;
    for (int i = 1; i < line; i++) text += strcspn(text, "\n") + 1;
    if (strcspn(text, "\n") > SHOWN_MAX) return;
    (void)fprintf(stderr, "  %.*s\n  %*s^\n", (int)strcspn(text, "\n"), text, column - 1, "");
}

// Takes the arguments of the command line as words. A single argument is a text, and is not handled
// here.
static bool take_words(struct tokens *tokens, const struct words *words) {
    *tokens = (struct tokens){.list = calloc((size_t)words->count, sizeof *tokens->list)};
    if (!tokens->list) output_no_memory();
    for (; tokens->count < words->count; tokens->count++) {
        char *word = words->word[tokens->count];
        struct token *token = &tokens->list[tokens->count];
        *token = (struct token){.text = word, .length = strlen(word), .column = tokens->count + 1};
        const char *trouble = output_manner.escapes ? unescape(word, &token->length) : NULL;
        if (!trouble) continue;
        report_txn_error(trouble, NULL, 0, token->column);
        return false;
    }
    return true;
}

static char *read_input(size_t *length) { // the caller frees it; NULL: an error was printed
    char *text = malloc(TEXT_MAX + 1);
    if (!text) output_no_memory();
    if (isatty(STDIN_FILENO)) {
        (void)fputs(
            "Type if ... then ... else ..., then Ctrl-D. The language: conclave txn --help\n",
            stderr);
    }
    *length = fread(text, 1, TEXT_MAX + 1, stdin);
    if (*length <= TEXT_MAX) {
        text[*length] = 0;
        return text;
    }
    output_error("usage", "The text has more than %u bytes, which is too long for a transaction.",
                 TEXT_MAX);
    free(text);
    return NULL;
}

static bool read_tokens(struct tokens *tokens, const char *text, size_t length) {
    if (tokens_read(tokens, text, length, ";")) return true;
    report_txn_error(tokens->trouble, text, tokens->line, tokens->column);
    return false;
}

static bool read_txn(struct txn_text *txn, const struct tokens *tokens, const char *text) {
    if (txn_text_read(txn, tokens, output_manner.hex)) return true;
    struct token end = {.line = tokens->line, .column = tokens->column};
    const struct token *where = txn->where ? txn->where : &end;
    report_txn_error(txn->trouble, text, where->line, where->column);
    return false;
}

// ---------------------------------------------------------------- printing

static const struct column columns[] = {
    {"action", "ACTION", COLUMN_TEXT, true},        {"name", "NAME", COLUMN_TEXT, true},
    {"status", "STATUS", COLUMN_TEXT, false},       {"version", "VERSION", COLUMN_NUMBER, false},
    {"revision", "REVISION", COLUMN_NUMBER, false}, {"sum", "SUM", COLUMN_SIGNED, false},
    {"value", "VALUE", COLUMN_BYTES, false},        {NULL, NULL, COLUMN_TEXT, false},
};

static void add_result(struct records *records, const struct txn_part *action,
                       const struct conclave_txn_result *result) {
    struct cell *cells = records_add(records);
    cell_text(&cells[0], action->word->text);
    cell_name(&cells[1], action->name, action->name_length);
    cell_text(&cells[2], conclave_status_name(result->status));
    if (result->status != CONCLAVE_OK) return;
    if (action->kind != TXN_ADD && result->version) cell_number(&cells[3], result->version);
    cell_number(&cells[4], result->revision);
    if (action->kind == TXN_ADD) cell_number(&cells[5], (uint64_t)result->sum);
    if (action->kind == TXN_GET) cell_bytes(&cells[6], result->value, result->value_length);
}

// A commit has no results of its actions.
static void print_txn_result(void *context, const struct conclave_result *result) {
    const struct txn_text *txn = context;
    const struct txn_part *actions =
        txn->parts + txn->condition_count + (result->succeeded ? 0 : txn->then_count);
    const struct conclave_txn_result committed = {.revision = result->revision};
    struct records records;
    records_begin(&records, columns);
    for (uint32_t i = 0; i < result->listed; i++)
        add_result(&records, &actions[i], txn->is_long ? &committed : &result->results[i]);
    json_t *object = NULL;
    if (output_manner.format == OUTPUT_JSON) {
        object = json_pack("{s:b, s:I}", "succeeded", result->succeeded, "revision",
                           (json_int_t)result->revision);
        if (!object) output_no_memory();
    }
    cli_print(&records, object, "results");
}

// ---------------------------------------------------------------- running

// `action` counts from 0. Below 0, no action in particular was refused.
static int report_failure(struct cli *cli, const struct txn_text *txn, enum conclave_status status,
                          int action) {
    char what[64] = "The transaction";
    if (action >= 0) (void)snprintf(what, sizeof what, "Action %d of the transaction", action + 1);
    return (int)(txn->is_long ? txn_commit_failed : cli_failed)(cli, what, status);
}

static int report_false_condition(const struct txn_text *txn) {
    if (output_manner.format == OUTPUT_JSON) return EXIT_CONFLICT; // "succeeded" says it
    output_error("conflict", "A condition does not hold, so %s.",
                 txn->else_count ? "the actions after 'else' were executed"
                                 : "nothing was changed");
    return EXIT_CONFLICT;
}

static int run_short(struct cli *cli, struct txn_text *txn) {
    struct answer answer = {.read = print_txn_result, .context = txn};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_txn_start(cli->handle, &txn->txn, answer_told, &answer));
    if (status == CONCLAVE_OK)
        return answer.result.succeeded ? EXIT_DONE : report_false_condition(txn);
    bool refused = status != CONCLAVE_TIMEOUT && status != CONCLAVE_UNKNOWN &&
                   status != CONCLAVE_OTHER_GROUP && answer.told;
    return report_failure(cli, txn, status, refused ? (int)answer.result.count : -1);
}

// The cluster refuses a name of another group, but it would delete only its own part of a range.
static enum exit_status check_ranges(struct cli *cli, const struct txn_text *txn) {
    for (int i = 0; i < txn->condition_count + txn->then_count; i++) {
        const struct txn_part *part = &txn->parts[i];
        if (part->kind < TXN_DEL_PREFIX) continue;
        enum exit_status checked = key_require_group(cli, part->name, txn_part_shared_length(part));
        if (checked != EXIT_DONE) return checked;
    }
    return EXIT_DONE;
}

static int run_long(struct cli *cli, struct txn_text *txn) {
    enum exit_status checked = check_ranges(cli, txn);
    if (checked != EXIT_DONE) return (int)checked;
    struct txn_outcome outcome =
        txn_commit(cli->handle, txn->parts, txn->condition_count + txn->then_count);
    bool succeeded = outcome.status == CONCLAVE_OK;
    int action = outcome.refused - txn->condition_count;
    if (!succeeded && (outcome.status != CONCLAVE_CONFLICT || action >= 0))
        return report_failure(cli, txn, outcome.status, action);
    print_txn_result(
        txn, &(struct conclave_result){.succeeded = succeeded,
                                       .revision = outcome.revision,
                                       .listed = succeeded ? (uint32_t)txn->then_count : 0});
    return succeeded ? EXIT_DONE : report_false_condition(txn);
}

static int run_text(struct cli *cli, struct txn_text *txn) {
    enum exit_status opened = key_open_for(cli, txn->parts->name, txn->parts->name_length);
    if (opened != EXIT_DONE) return (int)opened;
    return txn->is_long ? run_long(cli, txn) : run_short(cli, txn);
}

// ---------------------------------------------------------------- the verb

static int run_txn(struct cli *cli, struct args *args) {
    struct words words;
    int ends = cli_read(cli, args, NULL, &words);
    if (ends >= 0) return ends;
    struct tokens tokens = {0};
    struct txn_text txn;
    char *input = NULL;
    const char *text = words.count == 1 ? words.word[0] : NULL;
    size_t length = text ? strlen(text) : 0;
    if (words.count == 0) {
        text = input = read_input(&length);
        if (!input) return EXIT_USAGE;
    }
    bool good = true;
    if (text) {
        good = read_tokens(&tokens, text, length);
    } else {
        good = take_words(&tokens, &words);
    }
    good = good && read_txn(&txn, &tokens, text);
    int exit_status = good ? run_text(cli, &txn) : EXIT_USAGE;
    tokens_free(&tokens);
    free(input);
    return exit_status;
}

const struct verb verb_txn = {
    .name = "txn",
    .words = "[TEXT...]",
    .summary = "read and write several keys atomically",
    .help =
        "  if CONDITION and ... then ACTION ... else ACTION ...\n"
        "Without TEXT, the transaction is read from standard input. `if ... then` and `else ...` "
        "are optional.\n"
        "\n"
        "CONDITION is one of\n"
        "  version NAME = 3        revision NAME < N       (0: the key does not exist)\n"
        "  value NAME != blue      exists NAME             missing NAME\n"
        "  lock NAME = TOKEN       leader NAME = TOKEN     (the token is current)\n"
        "ACTION is one of\n"
        "  put NAME VALUE          create NAME VALUE       replace NAME VALUE\n"
        "  get NAME                del NAME                add NAME N\n"
        "  del-prefix NAME         del-range NAME END      (END is not included)\n"
        "After VALUE you can write `lease LEASE` or `ttl DURATION`: the key is then deleted when "
        "that lease ends, or after that time. "
        "Separate actions with spaces, ; or new lines; # starts a comment. Quote words with "
        "spaces, and < and > for your shell. Either all actions of a branch are executed, or "
        "none.\n"
        "\n"
        "A transaction with get, add or else has at most 32 conditions and actions, about 1000 "
        "bytes, "
        "and no ttl or ranges. Others can have 1024, and values of 1.5 MiB.",
    .example = "  $ conclave txn if version config/mode = 3 then put config/mode green\n"
               "  put config/mode status=ok version=4 revision=1885657522765967\n"
               "  $ conclave txn 'if lock deploy = 1885657522765966 then put deployed v2'\n",
    .exits = 1u << EXIT_CONFLICT,
    .run = run_txn,
};
