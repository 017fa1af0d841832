// conclave decide, decided, forget: values that are decided once and never change.

#include "subcommands_internal.h"

static const struct column columns[] = {
    {"name", "NAME", COLUMN_TEXT, false}, {"revision", "REVISION", COLUMN_NUMBER, false},
    {"ours", "OURS", COLUMN_FLAG, false}, {"value", "VALUE", COLUMN_BYTES, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

struct decision {
    const char *name;
    bool proposed; // by this call, so we know whether our value won
};

static void print_decision(void *context, const struct conclave_result *result) {
    const struct decision *decision = context;
    if (output_manner.format == OUTPUT_SIMPLE) {
        output_value(result->value, result->value_length);
        return;
    }
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], decision->name);
    cell_number(&cells[1], result->revision);
    if (decision->proposed) cell_number(&cells[2], result->ours);
    cell_bytes(&cells[3], result->value, result->value_length);
    cli_print(&records, NULL, NULL);
}

static int forgotten(const char *name) {
    return fail_with(
        EXIT_ABSENT, "compacted",
        "The decision for '%s' has been forgotten: use another name for a new decision.", name);
}

struct decide_options {
    struct value_source source;
};
static const struct option_spec decide_options[] = {VALUE_OPTIONS(struct decide_options), {0}};

static int run_decide(struct cli *cli, struct args *args) {
    struct decide_options decide = {0};
    struct words words;
    struct value value;
    int ends = cli_read(cli, args, &decide, &words);
    if (ends >= 0) return ends;
    struct decision decision = {.name = words.word[0], .proposed = true};
    if (!check_name(decision.name) || !read_value(&words, 1, decide.source, &value))
        return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, decision.name);
    if (opened != EXIT_DONE) return (int)opened;
    struct answer answer = {.read = print_decision, .context = &decision};
    enum conclave_status status =
        answer_wait(cli, &answer,
                    conclave_decide_start(cli->handle, decision.name, value.bytes, value.length,
                                          answer_told, &answer));
    if (status == CONCLAVE_COMPACTED) return forgotten(decision.name);
    return status == CONCLAVE_OK ? EXIT_DONE : (int)cli_failed(cli, "The decision", status);
}

const struct subcommand subcommand_decide = {
    .name = "decide",
    .words = "NAME VALUE",
    .summary = "propose a value; the first proposal wins",
    .options = decide_options,
    .help = "Prints the decided value, which is the same for everybody. A decision cannot be "
            "changed. When nobody needs it any more, remove it with conclave forget.",
    .example = "  $ conclave decide cluster-key \"$(uuidgen)\"\n"
               "  3f0c6a52-6f1d-4a0e-9a53-1f6f1d8b2f11\n",
    .run = run_decide,
};

#define PREFIX_HELP "all decisions whose names begin with NAME"

static const struct option_spec decided_options[] = {
    {0, "prefix", NULL, OPTION_FLAG, 0, 0, 0, PREFIX_HELP},
    {0},
};

static int run_decided(struct cli *cli, struct args *args) {
    bool prefix = false;
    struct words words;
    int ends = cli_read(cli, args, &prefix, &words);
    if (ends >= 0) return ends;
    struct decision decision = {.name = words.count ? words.word[0] : ""};
    if (prefix) {
        if (!check_prefix(decision.name)) return EXIT_USAGE;
        enum exit_status listing = cli_open_prefix(cli, decision.name);
        return listing == EXIT_DONE ? decisions_list(cli, decision.name) : (int)listing;
    }
    if (!words.count)
        return usage_error("NAME is missing. To list all decisions: conclave decided --prefix.");
    if (!check_name(decision.name)) return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, decision.name);
    if (opened != EXIT_DONE) return (int)opened;
    struct answer answer = {.read = print_decision, .context = &decision};
    enum conclave_status status = answer_wait(
        cli, &answer, conclave_decided_start(cli->handle, decision.name, answer_told, &answer));
    if (status == CONCLAVE_NOT_FOUND)
        return fail_with(
            EXIT_ABSENT, "not_found",
            "Nothing is decided for '%s' yet. To propose a value: conclave decide '%s' VALUE.",
            decision.name, decision.name);
    if (status == CONCLAVE_COMPACTED) return forgotten(decision.name);
    return status == CONCLAVE_OK ? EXIT_DONE : (int)cli_failed(cli, "The decision", status);
}

const struct subcommand subcommand_decided = {
    .name = "decided",
    .words = "[NAME]",
    .summary = "show a decision without proposing a value",
    .options = decided_options,
    .example = "  $ conclave decided cluster-key\n"
               "  3f0c6a52-6f1d-4a0e-9a53-1f6f1d8b2f11\n",
    .exits = 1u << EXIT_ABSENT,
    .run = run_decided,
};

struct forget_options {
    bool prefix, all;
};
static const struct option_spec forget_options[] = {
    {0, "prefix", NULL, OPTION_FLAG, offsetof(struct forget_options, prefix), 0, 0, PREFIX_HELP},
    {0, "all", NULL, OPTION_FLAG, offsetof(struct forget_options, all), 0, 0,
     "with --prefix: allow the NAME '', which selects all decisions"},
    {0},
};

static int run_forget(struct cli *cli, struct args *args) {
    struct forget_options forget = {0};
    struct words words;
    int ends = cli_read(cli, args, &forget, &words);
    if (ends >= 0) return ends;
    const char *name = words.word[0];
    bool prefix = forget.prefix;
    if (forget.all && !prefix) return usage_error("--all can only be used with --prefix.");
    if (!(prefix ? check_prefix(name) && check_deleted_prefix(name, forget.all) : check_name(name)))
        return EXIT_USAGE;
    enum exit_status opened = prefix ? cli_open_prefix(cli, name) : cli_open_for(cli, name);
    if (opened != EXIT_DONE) return (int)opened;
    if (prefix) return keys_delete(cli, name, strlen(name), true);
    enum conclave_status status = conclave_forget(cli->handle, name, 0);
    if (status != CONCLAVE_NOT_FOUND)
        return status == CONCLAVE_OK ? EXIT_DONE : (int)cli_failed(cli, "The decision", status);
    return fail_with(EXIT_ABSENT, "not_found", "There is no decision for '%s'.", name);
}

const struct subcommand subcommand_forget = {
    .name = "forget",
    .words = "NAME",
    .summary = "remove an old decision",
    .options = forget_options,
    .help =
        "This makes room for new decisions. The decision can no longer be read. Its name stays "
        "reserved until the cluster needs the space, so that a late proposal cannot decide it "
        "again. Forget only decisions that nobody acts on any more, and use each name only once.",
    .example = "  $ conclave forget jobs/2026-11- --prefix\n"
               "  forgotten=30\n",
    .exits = 1u << EXIT_ABSENT,
    .run = run_forget,
};
