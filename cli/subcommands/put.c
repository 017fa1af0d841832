// conclave put, add, cas: write keys. See subcommands_internal.h.
#include "subcommands_internal.h"

static char old_value[CONCLAVE_LARGE_MAX + 1], new_value[CONCLAVE_LARGE_MAX + 1];

// What was written. In the simple format, the important number comes without a name, for $( ).
static const struct column written_columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},
    {"version", "VERSION", COLUMN_NUMBER, false},
    {"revision", "REVISION", COLUMN_NUMBER, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

// Prints what was written or deleted. Version 0: it is not known.
static void key_written(const char *name, uint64_t version, uint64_t revision) {
    struct records records;
    struct cell *cells = records_begin_one(&records, written_columns);
    cell_text(&cells[0], name);
    if (version) cell_number(&cells[1], version);
    cell_number(&cells[2], revision);
    cli_print(&records, NULL, NULL);
}

// It does not tell the present revision: a retry with that would overwrite an unseen value.
static int revision_differs(const char *name, uint64_t revision) {
    return fail_with(EXIT_CONFLICT, "conflict",
                     "Key '%s' does not have revision %ju, so nothing was changed: read it before "
                     "you try again.",
                     name, (uintmax_t)revision);
}

static int report_conflict(const struct change *change) {
    if (change->if_revision) return revision_differs(change->name, change->if_revision);
    return fail_with(EXIT_CONFLICT, "conflict",
                     "Key '%s' already has version %ju, so nothing was changed: read it before "
                     "you try again.",
                     change->name, (uintmax_t)change->result.version);
}

int key_failed(struct cli *cli, const char *name, enum conclave_status status) {
    if (status == CONCLAVE_NOT_FOUND)
        return fail_with(EXIT_ABSENT, "not_found", "There is no key '%s'.", name);
    char what[32 + KEY_SHOWN_BYTES];
    (void)snprintf(what, sizeof what, "Key '%s'", name);
    return (int)cli_failed(cli, what, status);
}

// The subcommands check their arguments. So if the library has started a request and then calls it
// bad, the cluster is too old, unless a step is to blame.
int transaction_failed(struct cli *cli, const char *what, enum conclave_status status,
                       const struct conclave_result *result) {
    if (result) failure_note(&cli->failure, result);
    if (!result || (status != CONCLAVE_BAD_REQUEST && status != CONCLAVE_TOO_LARGE))
        return (int)cli_failed(cli, what, status);
    if (status == CONCLAVE_BAD_REQUEST && result->step == CONCLAVE_NO_STEP)
        return (int)cli_admin_failed(cli, what, status);
    if (status == CONCLAVE_BAD_REQUEST)
        return fail_with(exit_status_of(status), "bad_request",
                         "%s changes a key twice, so nothing was changed: name each key once.",
                         what);
    return fail_with(exit_status_of(status), "too_large",
                     "%s deletes more than %d keys at once, so nothing was changed: use smaller "
                     "ranges, or conclave del --prefix without --atomic.",
                     what, CONCLAVE_RANGE_KEYS_MAX);
}

// ---------------------------------------------------------------- fences, also for del.c

// The name may contain an equals sign too.
static bool read_fence(const char *option, const char *text, char name[CONCLAVE_NAME_MAX + 1],
                       struct conclave_step *step) {
    const char *sign = strrchr(text, '=');
    if (!sign || sign == text || sign - text > CONCLAVE_NAME_MAX)
        return usage_refuse("%s takes a name of 1 to %d bytes and a token: write NAME=TOKEN.",
                            option, CONCLAVE_NAME_MAX);
    step->name = name;
    step->name_length = (size_t)(sign - text);
    (void)snprintf(name, CONCLAVE_NAME_MAX + 1, "%.*s", (int)step->name_length, text);
    return check_name(name) && parse_number("TOKEN", sign + 1, 1, UINT64_MAX, &step->token);
}

bool fences_read(struct fences *fences, struct conclave_write_options *options) {
    static const struct {
        const char *option;
        uint8_t kind;
    } kinds[FENCE_KINDS] = {{"--if-lock", CONCLAVE_IF_LOCK},
                            {"--if-exclusive", CONCLAVE_IF_EXCLUSIVE},
                            {"--if-leader", CONCLAVE_IF_LEADER}};
    options->fences = fences->steps;
    for (int i = 0; i < FENCE_KINDS; i++) {
        for (uint32_t j = 0; j < fences->given[i].count; j++) {
            size_t n = options->fence_count++;
            if (n == CONCLAVE_FENCES_MAX)
                return usage_refuse("A write has at most %d fences. For more, use conclave txn.",
                                    CONCLAVE_FENCES_MAX);
            fences->steps[n] = (struct conclave_step){.kind = kinds[i].kind};
            if (!read_fence(kinds[i].option, fences->given[i].texts[j], fences->names[n],
                            &fences->steps[n]))
                return false;
        }
    }
    return true;
}

// ---------------------------------------------------------------- put

struct put_options {
    bool create, replace, sequential;
    uint64_t revision, version, lease, ttl_ms;
    struct fences fences;
    struct value_source source;
};

static const struct option_spec put_options[] = {
    {0, "create", NULL, OPTION_FLAG, offsetof(struct put_options, create), 0, 0,
     "write only if the key does not exist"},
    {0, "replace", NULL, OPTION_FLAG, offsetof(struct put_options, replace), 0, 0,
     "write only if the key exists"},
    {0, "if-revision", "N", OPTION_NUMBER, offsetof(struct put_options, revision), 1, UINT64_MAX,
     "compare-and-swap: write only if the key is unchanged since get --with-revision printed N"},
    {0, "if-version", "N", OPTION_NUMBER, offsetof(struct put_options, version), 1, UINT64_MAX,
     "write only if the key has this version. Versions repeat after a deletion or a restore"},
    {0, "sequential", NULL, OPTION_FLAG, offsetof(struct put_options, sequential), 0, 0,
     "create a new key, named NAME and a rising number of 20 digits; only its name is printed"},
    {0, "lease", "LEASE", OPTION_NUMBER, offsetof(struct put_options, lease), 1, UINT64_MAX - 1,
     "delete the key when this lease ends (an ephemeral key)"},
    {0, "ttl", "DURATION", OPTION_MS, offsetof(struct put_options, ttl_ms), 1,
     CONCLAVE_LONG_TTL_MS_MAX, "delete the key after this time, unless it is written again"},
    FENCE_OPTIONS(struct put_options),
    VALUE_OPTIONS(struct put_options),
    {0},
};

int key_changed(struct cli *cli, const struct change *change) {
    const struct conclave_result *result = &change->result;
    if (result->status == CONCLAVE_BAD_REQUEST && result->step == CONCLAVE_NO_STEP)
        return (int)cli_admin_failed(cli, "This write", result->status);
    if (result->status == CONCLAVE_CONFLICT) return report_conflict(change);
    if (result->status != CONCLAVE_OK) return key_failed(cli, change->name, result->status);
    char name[KEY_SHOWN_BYTES + CONCLAVE_SEQUENTIAL_DIGITS];
    if (change->sequential)
        (void)snprintf(name, sizeof name, "%s%0*ju", change->name, CONCLAVE_SEQUENTIAL_DIGITS,
                       (uintmax_t)result->revision);
    if (change->sequential && output_manner.format == OUTPUT_SIMPLE) {
        (void)puts(name);
    } else {
        key_written(change->sequential ? name : change->name, result->version, result->revision);
    }
    return EXIT_DONE;
}

static const char *contradiction(const struct put_options *put) {
    if (put->create + put->replace + put->sequential + (put->version > 0) + (put->revision > 0) > 1)
        return "--create, --replace, --if-revision, --if-version and --sequential cannot be "
               "combined: choose one.";
    const struct option_list *fences = put->fences.given;
    if (put->sequential && (fences[0].count || fences[1].count || fences[2].count))
        return "--sequential cannot be combined with --if-lock, --if-exclusive or --if-leader.";
    return put->ttl_ms && (put->lease || put->sequential)
               ? "--ttl cannot be combined with --lease or --sequential."
               : NULL;
}

static int run_put(struct cli *cli, struct args *args) {
    struct put_options put = {0};
    struct words words;
    struct key_name name;
    uint32_t length;
    int ends = cli_read(cli, args, &put, &words);
    if (ends >= 0) return ends;
    if (contradiction(&put)) return usage_error("%s", contradiction(&put));
    struct conclave_write_options options = {.how = put.create       ? CONCLAVE_PUT_CREATE
                                                    : put.replace    ? CONCLAVE_PUT_REPLACE
                                                    : put.sequential ? CONCLAVE_PUT_SEQUENTIAL
                                                                     : CONCLAVE_PUT_ANY,
                                             .revision = put.revision,
                                             .version = put.version,
                                             .lease = put.lease,
                                             .ttl_ms = put.ttl_ms};
    uint32_t most = put.sequential ? CONCLAVE_VALUE_MAX : CONCLAVE_LARGE_MAX;
    if (!key_name_read(words.word[0], false, &name) || !fences_read(&put.fences, &options) ||
        !read_bytes(&words, 1, put.source, new_value, most, &length))
        return EXIT_USAGE;
    enum exit_status opened = key_open_for(cli, name.bytes, name.length);
    if (opened != EXIT_DONE) return (int)opened;
    bool is_long =
        length > CONCLAVE_VALUE_MAX || options.ttl_ms || options.fence_count || options.revision;
    struct change *change =
        (is_long ? change_begin_alone : change_begin)(cli, name.shown, key_changed);
    change->sequential = put.sequential;
    change->if_revision = put.revision;
    return change_end(cli, change,
                      conclave_key_put_start(cli->handle, name.bytes, name.length, new_value,
                                             length, &options, change_told, change));
}

const struct subcommand subcommand_put = {
    .name = "put",
    .words = "NAME VALUE",
    .summary = "write a key",
    .options = put_options,
    .help = "The VALUE - is read from standard input, @FILE from a file; @@x means the text @x. "
            "Put -- before a VALUE that begins with a dash. After --, these three forms are "
            "refused. So a script stores any text with: put --literal -- \"$name\" \"$value\". "
            "A value has at most 1.5 MiB.",
    .example = "  $ conclave put config/mode blue\n"
               "  config/mode version=1 revision=1885657522765966\n"
               "  $ conclave put config/mode green --if-revision 1885657522765966\n"
               "  $ conclave put jobs/ @job.json --sequential\n"
               "  jobs/00001885657522765971\n",
    .exits = 1u << EXIT_LOST | 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_put,
};

// ---------------------------------------------------------------- add, raise

// change->columns: number, name, revision.
static int number_changed(struct cli *cli, const struct change *change) {
    const struct conclave_result *result = &change->result;
    if (result->status == CONCLAVE_MISMATCH)
        return fail_with(EXIT_REFUSED, "mismatch",
                         "The value of key '%s' is not a whole number, or the sum does not fit "
                         "into 64 bits: nothing was changed.",
                         change->name);
    if (result->status != CONCLAVE_OK) return key_failed(cli, change->name, result->status);
    struct records records;
    struct cell *cells = records_begin_one(&records, change->columns);
    cell_number(&cells[0], (uint64_t)result->sum);
    if (output_manner.format != OUTPUT_SIMPLE) { // the simple format is only the number, for $( )
        cell_text(&cells[1], change->name);
        cell_number(&cells[2], result->revision);
    }
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

static int change_number(struct cli *cli, const struct words *words, const struct column *columns,
                         enum conclave_operation operation) {
    struct key_name name;
    struct conclave_request request = {.operation = operation, .mode = CONCLAVE_ANY_BYTES};
    if (!key_name_read(words->word[0], false, &name) ||
        !parse_integer("N", words->word[1], &request.addend))
        return EXIT_USAGE;
    enum exit_status opened = key_open_for(cli, name.bytes, name.length);
    if (opened != EXIT_DONE) return (int)opened;
    struct change *change = change_begin(cli, name.shown, number_changed);
    change->columns = columns;
    request.name = name.bytes;
    request.name_length = name.length;
    return change_end(cli, change, conclave_call(cli->handle, &request, change_told, change));
}

static int run_add(struct cli *cli, const struct words *words) {
    static const struct column columns[] = {
        {"sum", "SUM", COLUMN_SIGNED, true},
        {"name", "NAME", COLUMN_TEXT, false},
        {"revision", "REVISION", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    return change_number(cli, words, columns, CONCLAVE_OP_ADD);
}

const struct subcommand subcommand_add = {
    .name = "add",
    .words = "NAME N",
    .summary = "add N to a counter, and print the sum",
    .help = "A key that does not exist counts as 0. N may be negative.",
    .example = "  $ conclave add visits 1\n"
               "  1\n"
               "  $ conclave add visits -5\n"
               "  -4\n",
    .names = NAMES_KEYS,
    .run_words = run_add,
};

static int run_raise(struct cli *cli, const struct words *words) {
    static const struct column columns[] = {
        {"number", "NUMBER", COLUMN_SIGNED, true},
        {"name", "NAME", COLUMN_TEXT, false},
        {"revision", "REVISION", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    return change_number(cli, words, columns, CONCLAVE_OP_RAISE);
}

const struct subcommand subcommand_raise = {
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
    .run_words = run_raise,
};

// ---------------------------------------------------------------- cas

#define CAS_AGAIN (-1)

struct cas_options {
    uint64_t revision;
    struct value_source source;
};

static const struct option_spec cas_options[] = {
    {0, "if-revision", "N", OPTION_NUMBER, offsetof(struct cas_options, revision), 1, UINT64_MAX,
     "the key must also be unchanged since get --with-revision printed N"},
    VALUE_OPTIONS(struct cas_options),
    {0},
};

struct swap {
    struct key_name name;
    uint64_t revision; // 0: any
    size_t count;
    struct conclave_step steps[3]; // the first one compares the value
};

// A condition did not hold. Returns the exit status, or CAS_AGAIN if all of them hold now.
static int report_other_value(struct cli *cli, const struct swap *swap) {
    const struct key_name *name = &swap->name;
    const struct conclave_step *old = swap->steps;
    const struct conclave_entry *key;
    if (conclave_key_get(cli->handle, name->bytes, name->length, 0, &key) == CONCLAVE_NOT_FOUND)
        return fail_with(
            EXIT_ABSENT, "not_found",
            "There is no key '%s', so nothing was written. To create it: conclave put --create.",
            name->shown);
    if (key && swap->revision && key->modified != swap->revision) {
        conclave_free(key);
        return revision_differs(name->shown, swap->revision);
    }
    bool is_equal = key && key->value_length == old->value_length &&
                    memcmp(key->value, old->value, old->value_length) == 0;
    bool is_short = key && key->value_length <= CONCLAVE_VALUE_MAX;
    char *shown = is_short && !is_equal ? output_shown(key->value, key->value_length) : NULL;
    if (shown) {
        output_error("conflict", "The value of key '%s' is '%s', so nothing was written.",
                     name->shown, shown);
    } else if (!is_equal) {
        output_error("conflict", "Key '%s' has another value, so nothing was written.",
                     name->shown);
    }
    free(shown);
    conclave_free(key);
    return is_equal ? CAS_AGAIN : EXIT_CONFLICT;
}

// The result has no version if the cluster had no room to store it.
static void print_swapped(struct cli *cli, const struct key_name *name,
                          const struct conclave_txn_result *put) {
    const struct conclave_entry *key = NULL;
    if (put->version == 0)
        (void)conclave_key_get(cli->handle, name->bytes, name->length, CONCLAVE_READ_NO_VALUES,
                               &key);
    key_written(name->shown, key && key->modified == put->revision ? key->version : put->version,
                put->revision);
    conclave_free(key);
}

static int try_cas(struct cli *cli, const struct swap *swap) {
    const struct key_name *name = &swap->name;
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(cli->handle, swap->steps, swap->count, &result);
    int exit_status = EXIT_DONE;
    if (status == CONCLAVE_BAD_REQUEST)
        exit_status = transaction_failed(cli, "This write", status, result);
    else if (status != CONCLAVE_OK)
        exit_status = key_failed(cli, name->shown, status);
    else if (result->succeeded)
        print_swapped(cli, name, result->results);
    else
        exit_status = report_other_value(cli, swap);
    conclave_free(result);
    return exit_status;
}

static void add_step(struct swap *swap, struct conclave_step step) {
    step.name = swap->name.bytes;
    step.name_length = swap->name.length;
    swap->steps[swap->count++] = step;
}

static int run_cas(struct cli *cli, struct args *args) {
    struct cas_options cas = {0};
    struct words words;
    uint32_t old_length, new_length;
    int ends = cli_read(cli, args, &cas, &words);
    if (ends >= 0) return ends;
    if (!cas.source.literal && strcmp(words.word[1], "-") == 0 && strcmp(words.word[2], "-") == 0)
        return usage_error("Only one of OLD and NEW can be read from standard input: put the "
                           "other one into a file.");
    struct swap swap = {.revision = cas.revision};
    if (!key_name_read(words.word[0], false, &swap.name) ||
        !read_bytes(&words, 1, cas.source, old_value, CONCLAVE_LARGE_MAX, &old_length) ||
        !read_bytes(&words, 2, cas.source, new_value, CONCLAVE_LARGE_MAX, &new_length))
        return EXIT_USAGE;
    enum exit_status opened = key_open_for(cli, swap.name.bytes, swap.name.length);
    if (opened != EXIT_DONE) return (int)opened;
    add_step(&swap, (struct conclave_step){CONCLAVE_IF_VALUE, .value = old_value,
                                           .value_length = old_length});
    if (cas.revision)
        add_step(&swap, (struct conclave_step){CONCLAVE_IF_MODIFIED, .revision = cas.revision});
    add_step(&swap, (struct conclave_step){CONCLAVE_DO_PUT, CONCLAVE_STEP_KEEP_LEASE,
                                           .value = new_value, .value_length = new_length});
    pipeline_drain(cli->pipeline);
    while ((ends = try_cas(cli, &swap)) == CAS_AGAIN) continue;
    return ends;
}

const struct subcommand subcommand_cas = {
    .name = "cas",
    .words = "NAME OLD NEW",
    .summary = "write NEW if the key's value is OLD",
    .options = cas_options,
    .help = "The key keeps its lease or deadline. OLD and NEW are read like the VALUE of put.",
    .example = "  $ conclave cas config/mode blue green\n"
               "  config/mode version=2 revision=1885657522765967\n"
               "  $ conclave cas config/mode blue green\n"
               "  conclave: The value of key 'config/mode' is 'green', so nothing was written.\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_cas,
};
