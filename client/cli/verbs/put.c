// conclave put, add, cas: write keys. See keys.h.
#include "keys.h"
#include "verbs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli.h"

// What was written. In the simple format, the important number comes without a name, for $( ).
static const struct column written_columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},
    {"version", "VERSION", COLUMN_NUMBER, false},
    {"revision", "REVISION", COLUMN_NUMBER, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

void key_written(const char *name, uint64_t version, uint64_t revision) {
    struct records records;
    records_begin(&records, written_columns);
    struct cell *cells = records_add(&records);
    cell_text(&cells[0], name);
    cell_number(&cells[1], version);
    cell_number(&cells[2], revision);
    cli_print(&records, NULL, NULL);
}

int key_failed(struct cli *cli, const char *name, enum conclave_status status,
               const struct conclave_result *result) {
    if (status == CONCLAVE_CONFLICT) {
        output_error("conflict",
                     "Key '%s' already has version %ju, so nothing was changed: read it before you "
                     "try again.",
                     name, (uintmax_t)result->version);
        return EXIT_CONFLICT;
    }
    if (status == CONCLAVE_NOT_FOUND) {
        output_error("not_found", "There is no key '%s'.", name);
        return EXIT_ABSENT;
    }
    char what[32 + CONCLAVE_NAME_MAX];
    (void)snprintf(what, sizeof what, "Key '%s'", name);
    return (int)cli_failed(cli, what, status);
}

// ---------------------------------------------------------------- put

struct put {
    bool create, replace, sequential;
    uint64_t version, lease;
};

static const struct option_spec put_options[] = {
    {0, "create", NULL, OPTION_FLAG, offsetof(struct put, create), 0, 0,
     "write only if the key does not exist"},
    {0, "replace", NULL, OPTION_FLAG, offsetof(struct put, replace), 0, 0,
     "write only if the key exists"},
    {0, "if-version", "N", OPTION_NUMBER, offsetof(struct put, version), 1, UINT64_MAX,
     "write only if the key has this version"},
    {0, "sequential", NULL, OPTION_FLAG, offsetof(struct put, sequential), 0, 0,
     "create a new key, named NAME and a rising number of 20 digits; only its name is printed"},
    {0, "lease", "LEASE", OPTION_NUMBER, offsetof(struct put, lease), 1, UINT64_MAX - 1,
     "delete the key when this lease ends (an ephemeral key)"},
    {0},
};

int key_changed(struct cli *cli, const struct change *change) {
    const struct conclave_result *result = &change->result;
    if (result->status != CONCLAVE_OK) return key_failed(cli, change->name, result->status, result);
    if (change->sequential && output_manner.format == OUTPUT_SIMPLE) {
        (void)puts(change->written);
    } else {
        key_written(change->written, result->version, result->revision);
    }
    return EXIT_DONE;
}

static int run_put(struct cli *cli, struct args *args) {
    struct put put = {0};
    struct words words;
    struct value value;
    int ends = cli_read(cli, args, &put, &words);
    if (ends >= 0) return ends;
    if (put.create + put.replace + put.sequential + (put.version > 0) > 1) {
        output_error(
            "usage",
            "--create, --replace, --if-version and --sequential cannot be combined: choose one.");
        return EXIT_USAGE;
    }
    if (!check_name(words.word[0]) || !read_value(words.word[1], output_manner.hex, &value))
        return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, words.word[0]);
    if (opened != EXIT_DONE) return (int)opened;
    struct conclave_put_options how = {
        .how = put.create       ? CONCLAVE_PUT_CREATE
               : put.replace    ? CONCLAVE_PUT_REPLACE
               : put.sequential ? CONCLAVE_PUT_SEQUENTIAL
                                : CONCLAVE_PUT_ANY,
        .version = put.version,
        .lease = put.lease,
    };
    struct change *change = change_begin(cli, words.word[0], key_changed);
    change->sequential = put.sequential;
    return change_end(cli, change,
                      conclave_put_start(cli->handle, words.word[0], value.bytes, value.length,
                                         &how, change_told, change));
}

const struct verb verb_put = {
    .name = "put",
    .words = "NAME VALUE",
    .summary = "write a key",
    .options = put_options,
    .help = "The VALUE - is read from standard input, @FILE from a file; @@x means the text @x. "
            "Put -- before a VALUE that begins with a dash.",
    .example = "  $ conclave put config/mode blue\n"
               "  config/mode version=1 revision=1885657522765966\n"
               "  $ conclave put config/mode green --if-version 1\n"
               "  $ conclave put jobs/ @job.json --sequential\n"
               "  jobs/00001885657522765971\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_put,
};

// ---------------------------------------------------------------- add, raise

// change->columns: number, name, revision.
static int number_changed(struct cli *cli, const struct change *change) {
    const struct conclave_result *result = &change->result;
    if (result->status == CONCLAVE_MISMATCH) {
        output_error("mismatch",
                     "The value of key '%s' is not a whole number, or the sum does not fit into 64 "
                     "bits: nothing was changed.",
                     change->name);
        return EXIT_REFUSED;
    }
    if (result->status != CONCLAVE_OK) return key_failed(cli, change->name, result->status, result);
    struct records records;
    records_begin(&records, change->columns);
    struct cell *cells = records_add(&records);
    cell_number(&cells[0], (uint64_t)result->sum);
    if (output_manner.format != OUTPUT_SIMPLE) { // the simple format is only the number, for $( )
        cell_text(&cells[1], change->name);
        cell_number(&cells[2], result->revision);
    }
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

static int change_number(struct cli *cli, struct args *args, const struct column *columns,
                         enum conclave_status (*start)(conclave_t *, const char *, int64_t,
                                                       conclave_done_fn, void *)) {
    struct words words;
    int64_t operand;
    int ends = cli_read(cli, args, NULL, &words);
    if (ends >= 0) return ends;
    char *name = words.word[0];
    if (!check_name(name) || !parse_integer("N", words.word[1], &operand)) return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, name);
    if (opened != EXIT_DONE) return (int)opened;
    struct change *change = change_begin(cli, name, number_changed);
    change->columns = columns;
    return change_end(cli, change, start(cli->handle, name, operand, change_told, change));
}

static int run_add(struct cli *cli, struct args *args) {
    static const struct column columns[] = {
        {"sum", "SUM", COLUMN_SIGNED, true},
        {"name", "NAME", COLUMN_TEXT, false},
        {"revision", "REVISION", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    return change_number(cli, args, columns, conclave_add_start);
}

const struct verb verb_add = {
    .name = "add",
    .words = "NAME N",
    .summary = "add N to a counter, and print the sum",
    .help = "A key that does not exist counts as 0. N may be negative.",
    .example = "  $ conclave add visits 1\n"
               "  1\n"
               "  $ conclave add visits -5\n"
               "  -4\n",
    .names = NAMES_KEYS,
    .run = run_add,
};

static int run_raise(struct cli *cli, struct args *args) {
    static const struct column columns[] = {
        {"number", "NUMBER", COLUMN_SIGNED, true},
        {"name", "NAME", COLUMN_TEXT, false},
        {"revision", "REVISION", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    return change_number(cli, args, columns, conclave_raise_start);
}

const struct verb verb_raise = {
    .name = "raise",
    .words = "NAME N",
    .summary = "set a number to N unless it is higher, and print it",
    .help = "The number never falls, whichever client raises it last. So it can hold an epoch, a "
            "checkpoint, or the highest token that a storage has seen. A key that does not exist "
            "is created.",
    .example = "  $ conclave raise checkpoint 1200\n"
               "  1200\n"
               "  $ conclave raise checkpoint 900\n"
               "  1200\n",
    .names = NAMES_KEYS,
    .run = run_raise,
};

// ---------------------------------------------------------------- cas

struct cas {
    const char *name;
    bool swapped;
    int exit_status;
};

static void read_cas(void *context, const struct conclave_result *result) {
    struct cas *cas = context;
    const struct conclave_txn_result *first = &result->results[0];
    if (result->succeeded) {
        key_written(cas->name, first->version, first->revision);
    } else if (first->status == CONCLAVE_NOT_FOUND) {
        output_error(
            "not_found",
            "There is no key '%s', so nothing was written. To create it: conclave put --create.",
            cas->name);
        cas->exit_status = EXIT_ABSENT;
    } else {
        char *value = output_shown(first->value, first->value_length);
        output_error("conflict", "The value of key '%s' is '%s', so nothing was written.",
                     cas->name, value);
        free(value);
        cas->exit_status = EXIT_CONFLICT;
    }
}

static int run_cas(struct cli *cli, struct args *args) {
    struct words words;
    struct value old, new;
    int ends = cli_read(cli, args, NULL, &words);
    if (ends >= 0) return ends;
    struct cas cas = {.name = words.word[0]};
    if (!check_name(cas.name) || !read_value(words.word[1], output_manner.hex, &old) ||
        !read_value(words.word[2], output_manner.hex, &new))
        return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, words.word[0]);
    if (opened != EXIT_DONE) return (int)opened;
    struct conclave_txn txn = {0};
    conclave_txn_if_value(&txn, cas.name, CONCLAVE_EQUAL, old.bytes, old.length);
    conclave_txn_put(&txn, cas.name, new.bytes, new.length, NULL);
    conclave_txn_else(&txn);
    conclave_txn_get(&txn, cas.name);
    struct answer answer = {.read = read_cas, .context = &cas};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_txn_start(cli->handle, &txn, answer_told, &answer));
    if (status != CONCLAVE_OK) return key_failed(cli, cas.name, status, &answer.result);
    return cas.exit_status;
}

const struct verb verb_cas = {
    .name = "cas",
    .words = "NAME OLD NEW",
    .summary = "write NEW if the key's value is OLD",
    .help = "Compares values. To compare versions: conclave put --if-version.",
    .example = "  $ conclave cas config/mode blue green\n"
               "  config/mode version=2 revision=1885657522765967\n"
               "  $ conclave cas config/mode blue green\n"
               "  conclave: The value of key 'config/mode' is 'green', so nothing was written.\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_cas,
};
