// conclave txn: reads and writes several keys atomically, if the conditions hold.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli.h"
#include "txn_text.h"
#include "verbs.h"

#define TEXT_MAX 16384u // limit for standard input, far more than a transaction needs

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
    (void)fprintf(stderr, "  %.*s\n  %*s^\n", (int)strcspn(text, "\n"), text, column - 1, "");
}

// Takes the arguments of the command line as words. A single argument is a text, and is not handled
// here.
static void take_words(struct tokens *tokens, const struct words *words) {
    *tokens = (struct tokens){.list = calloc((size_t)words->count, sizeof *tokens->list)};
    if (!tokens->list) output_no_memory();
    for (; tokens->count < words->count; tokens->count++) {
        char *word = words->word[tokens->count];
        tokens->list[tokens->count] =
            (struct token){.text = word, .length = strlen(word), .column = tokens->count + 1};
    }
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

static void add_result(struct records *records, const struct txn_action *action,
                       const struct conclave_txn_result *result) {
    struct cell *cells = records_add(records);
    cell_text(&cells[0], action->verb);
    cell_text(&cells[1], action->name);
    cell_text(&cells[2], conclave_status_name(result->status));
    if (result->status != CONCLAVE_OK) return;
    bool adds = strcmp(action->verb, "add") == 0;
    if (!adds) cell_number(&cells[3], result->version);
    cell_number(&cells[4], result->revision);
    if (adds) cell_number(&cells[5], (uint64_t)result->sum);
    if (strcmp(action->verb, "get") == 0)
        cell_bytes(&cells[6], result->value, result->value_length);
}

static void print_txn_result(void *context, const struct conclave_result *result) {
    const struct txn_text *txn = context;
    struct records records;
    records_begin(&records, columns);
    for (uint32_t i = 0; i < result->listed; i++) {
        add_result(&records, result->succeeded ? &txn->thens[i] : &txn->elses[i],
                   &result->results[i]);
    }
    json_t *object = NULL;
    if (output_manner.format == OUTPUT_JSON) {
        object = json_pack("{s:b, s:I}", "succeeded", result->succeeded, "revision",
                           (json_int_t)result->revision);
        if (!object) output_no_memory();
    }
    cli_print(&records, object, "results");
}

static int run_text(struct cli *cli, const struct txn_text *txn) {
    enum exit_status opened = cli_open_for(cli, txn->name);
    if (opened != EXIT_DONE) return (int)opened;
    struct answer answer = {.read = print_txn_result, .context = (void *)(uintptr_t)txn};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_txn_start(cli->handle, &txn->txn, answer_told, &answer));
    if (status != CONCLAVE_OK) {
        char what[64];
        (void)snprintf(what, sizeof what, "Action %ju of the transaction",
                       (uintmax_t)answer.result.count + 1);
        bool refused = status != CONCLAVE_TIMEOUT && status != CONCLAVE_UNKNOWN &&
                       status != CONCLAVE_OTHER_GROUP && answer.told;
        return (int)cli_failed(cli, refused ? what : "The transaction", status);
    }
    if (answer.result.succeeded) return EXIT_DONE;
    if (output_manner.format == OUTPUT_JSON) return EXIT_CONFLICT; // "succeeded" says it
    output_error("conflict", "A condition does not hold, so %s.",
                 txn->else_count ? "the actions after 'else' were executed"
                                 : "nothing was changed");
    return EXIT_CONFLICT;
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
        take_words(&tokens, &words);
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
        "After VALUE you can write `lease LEASE`: the key is then deleted when that lease ends. "
        "Separate actions with spaces, ; or new lines; # starts a comment. Quote words with "
        "spaces, and < and > for your shell. Either all actions of a branch are executed, or none.",
    .example = "  $ conclave txn if version config/mode = 3 then put config/mode green\n"
               "  put config/mode status=ok version=4 revision=1885657522765967\n"
               "  $ conclave txn 'if lock deploy = 1885657522765966 then put deployed v2'\n",
    .exits = 1u << EXIT_CONFLICT,
    .run = run_txn,
};
