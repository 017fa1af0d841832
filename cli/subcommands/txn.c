// conclave txn: reads and writes several keys atomically, if the conditions hold.
#include <errno.h>
#include <unistd.h>

#include "base.h"
#include "subcommands_internal.h"
#include "txn_text.h"

#define TEXT_MAX        (64u << 20) // limit for standard input
#define SHOWN_MAX       200u        // a longer line is not repeated in an error
#define SHORT_STEPS_MAX 32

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
    *tokens =
        (struct tokens){.list = allocated(calloc((size_t)words->count, sizeof *tokens->list))};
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
    char *text = allocated(malloc(TEXT_MAX + 1));
    if (isatty(STDIN_FILENO)) {
        (void)fputs(
            "Type if ... then ... else ..., then Ctrl-D. The language: conclave txn --help\n",
            stderr);
    }
    *length = fread(text, 1, TEXT_MAX + 1, stdin);
    if (*length <= TEXT_MAX && !ferror(stdin)) {
        text[*length] = 0;
        return text;
    }
    if (ferror(stdin))
        output_error("usage", "Cannot read the text from standard input: %s.", strerror(errno));
    else
        output_error("usage",
                     "The text has more than %u bytes, which is too long for a transaction.",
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

static int count_steps(const struct txn_text *txn) {
    return txn->condition_count + txn->then_count + txn->else_count;
}

static bool is_range(const struct conclave_step *step) {
    return step->kind == CONCLAVE_DO_DELETE_RANGE || step->kind == CONCLAVE_DO_DELETE_PREFIX;
}

// A long transaction that has no get, add or else. Scripts count on its output: the simple format
// shows only its revision, and that is the last change of any key if it has changed nothing.
static bool is_long_and_plain(const struct txn_text *txn) {
    if (txn->else_count > 0) return false;
    bool is_long = count_steps(txn) > SHORT_STEPS_MAX;
    size_t bytes = sizeof(uint64_t);
    for (int i = 0; i < count_steps(txn); i++) {
        const struct conclave_step *step = &txn->steps[i];
        if (step->kind == CONCLAVE_DO_GET || step->kind == CONCLAVE_DO_ADD) return false;
        is_long |= is_range(step) || step->ttl_ms || memchr(step->name, 0, step->name_length);
        bytes +=
            PADDED((i < txn->condition_count ? 16 : 24) + step->name_length + step->value_length);
    }
    return is_long || bytes > CONCLAVE_VALUE_MAX;
}

static void add_result(struct records *records, const struct txn_text *txn, int index,
                       const struct conclave_txn_result *result) {
    const struct conclave_step *action = &txn->steps[index];
    struct cell *cells = records_add(records);
    cell_text(&cells[0], txn->words[index]->text);
    cell_name(&cells[1], action->name, action->name_length);
    cell_text(&cells[2], conclave_status_name(result->status));
    if (result->status != CONCLAVE_OK) return;
    if (result->version) cell_number(&cells[3], result->version);
    cell_number(&cells[4], result->revision);
    if (action->kind == CONCLAVE_DO_ADD) cell_number(&cells[5], (uint64_t)result->sum);
    if (action->kind == CONCLAVE_DO_GET) cell_bytes(&cells[6], result->value, result->value_length);
}

// Returns the number of results that are shown as lost.
static uint32_t print_txn_result(const struct txn_text *txn, const struct conclave_result *result) {
    const struct conclave_txn_result brief = {.revision = result->revision};
    bool is_brief = output_manner.format == OUTPUT_SIMPLE && is_long_and_plain(txn);
    int index = txn->condition_count + (result->succeeded ? 0 : txn->then_count);
    struct records records;
    records_begin(&records, columns);
    uint32_t lost = 0;
    for (uint32_t i = 0; i < result->listed; i++, index++) {
        const struct conclave_txn_result *shown =
            is_brief || is_range(&txn->steps[index]) ? &brief : &result->results[i];
        add_result(&records, txn, index, shown);
        lost += shown->status != CONCLAVE_OK && shown->status != CONCLAVE_NOT_FOUND;
    }
    json_t *object = allocated(json_pack("{s:b, s:I}", "succeeded", result->succeeded, "revision",
                                         (json_int_t)result->revision));
    cli_print(&records, object, "results");
    return lost;
}

// ---------------------------------------------------------------- running

// Actions are counted in their own list.
static int report_failure(struct cli *cli, const struct txn_text *txn, enum conclave_status status,
                          const struct conclave_result *result) {
    char what[64] = "The transaction";
    if (status == CONCLAVE_TOO_LARGE && result && result->reason)
        return fail_with(exit_status_of(status), "too_large", "Nothing was changed. %s",
                         result->reason);
    if (result && result->step != CONCLAVE_NO_STEP && status != CONCLAVE_BAD_REQUEST) {
        int action = (int)result->step - txn->condition_count;
        if (action >= txn->then_count) action -= txn->then_count;
        if (action >= 0)
            (void)snprintf(what, sizeof what, "Action %d of the transaction", action + 1);
    }
    return transaction_failed(cli, what, status, result);
}

static int report_outcome(const struct txn_text *txn, const struct conclave_result *result) {
    uint32_t lost = print_txn_result(txn, result);
    if (lost > 0) { // all other statuses would say that nothing was changed
        return fail_with(
            EXIT_UNSURE, "unknown",
            "The transaction has run%s, but %u of its results could not be read afterwards. Do not "
            "repeat it without a check: see conclave status --check.",
            result->succeeded ? "" : " its actions after 'else'", lost);
    }
    if (result->succeeded) return EXIT_DONE;
    if (output_manner.format == OUTPUT_JSON) return EXIT_CONFLICT; // "succeeded" says it
    return fail_with(EXIT_CONFLICT, "conflict", "A condition does not hold, so %s.",
                     txn->else_count ? "the actions after 'else' were executed"
                                     : "nothing was changed");
}

// The cluster refuses a name of another group, but it would delete only its own part of a range.
static enum exit_status check_ranges(struct cli *cli, const struct txn_text *txn) {
    for (const struct conclave_step *step = txn->steps; step < txn->steps + count_steps(txn);
         step++) {
        if (!is_range(step)) continue;
        enum exit_status checked = key_require_group(cli, step->name, txn_shared_length(step));
        if (checked != EXIT_DONE) return checked;
    }
    return EXIT_DONE;
}

static int run_text(struct cli *cli, struct txn_text *txn) {
    enum exit_status ready = key_open_for(cli, txn->steps->name, txn->steps->name_length);
    if (ready == EXIT_DONE) ready = check_ranges(cli, txn);
    if (ready != EXIT_DONE) return (int)ready;
    if (is_long_and_plain(txn)) txn->steps[0].flags |= CONCLAVE_STEP_LAST_CHANGE;
    const struct conclave_result *result;
    enum conclave_status status =
        conclave_transact(cli->handle, txn->steps, (size_t)count_steps(txn), &result);
    int exit_status = status == CONCLAVE_OK ? report_outcome(txn, result)
                                            : report_failure(cli, txn, status, result);
    conclave_free(result);
    return exit_status;
}

// ---------------------------------------------------------------- the subcommand

static int run_txn(struct cli *cli, const struct words *words) {
    struct tokens tokens = {0};
    char *input = NULL;
    const char *text = words->count == 1 ? words->word[0] : NULL;
    size_t length = text ? strlen(text) : 0;
    if (words->count == 0) {
        text = input = read_input(&length);
        if (!input) return EXIT_USAGE;
    }
    bool good = text ? read_tokens(&tokens, text, length) : take_words(&tokens, words);
    struct txn_text *txn = allocated(malloc(sizeof *txn));
    good = good && read_txn(txn, &tokens, text);
    int exit_status = good ? run_text(cli, txn) : EXIT_USAGE;
    free(txn);
    tokens_free(&tokens);
    free(input);
    return exit_status;
}

const struct subcommand subcommand_txn = {
    .name = "txn",
    .words = "[TEXT...]",
    .summary = "read and write several keys atomically",
    .help =
        "  if CONDITION and ... then ACTION ... else ACTION ...\n"
        "Without TEXT, the transaction is read from standard input. `if ... then` and `else ...` "
        "are optional.\n"
        "\n"
        "CONDITION is one of\n"
        "  revision NAME = N       version NAME < 3        (0: the key does not exist)\n"
        "  value NAME != blue      exists NAME             missing NAME\n"
        "  lock NAME = TOKEN       leader NAME = TOKEN     (the token is current)\n"
        "  exclusive NAME = TOKEN                          (and not shared)\n"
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
        "A transaction can have 8192 conditions and actions, and each value 1.5 MiB. If it has "
        "run, but a result could not be read, the exit status is 6.",
    .example = "  $ conclave txn if revision mode = 1885657522765966 then put mode green\n"
               "  put mode status=ok version=4 revision=1885657522765967\n"
               "  $ conclave txn 'if lock deploy = 1885657522765966 then put deployed v2'\n",
    .exits = 1u << EXIT_CONFLICT,
    .run_words = run_txn,
};
