// conclave del: deletes one key, or all keys with a prefix or in a range. See
// subcommands_internal.h.
#include "subcommands_internal.h"

#include <conclave/call.h>

#include "listing.h"
#include "txn_text.h"

struct del {
    bool prefix, atomic, all;
    uint64_t revision, version;
    const char *until;
    struct fences fences;
};

static const struct option_spec del_options[] = {
    {0, "if-revision", "N", OPTION_NUMBER, offsetof(struct del, revision), 1, UINT64_MAX,
     "delete the key only if it is unchanged since get --with-revision printed N"},
    {0, "if-version", "N", OPTION_NUMBER, offsetof(struct del, version), 1, UINT64_MAX,
     "delete the key only if it has this version"},
    {0, "prefix", NULL, OPTION_FLAG, offsetof(struct del, prefix), 0, 0,
     "delete all keys that begin with NAME, one after the other (not atomic)"},
    {0, "atomic", NULL, OPTION_FLAG, offsetof(struct del, atomic), 0, 0,
     "with --prefix: delete them all in one revision"},
    {0, "until", "END", OPTION_TEXT, offsetof(struct del, until), 0, 0,
     "delete all keys from NAME up to, but not including, END, in one revision"},
    {0, "all", NULL, OPTION_FLAG, offsetof(struct del, all), 0, 0,
     "with --prefix or --until: allow the NAME '', which selects all keys"},
    FENCE_OPTIONS(struct del),
    {0},
};

static void print_count(bool decisions, uint64_t count) {
    static const struct column deleted_columns[] = {{"deleted", "DELETED", COLUMN_NUMBER, false},
                                                    {0}};
    static const struct column forgotten_columns[] = {
        {"forgotten", "FORGOTTEN", COLUMN_NUMBER, false}, {0}};
    struct records records;
    records_begin(&records, decisions ? forgotten_columns : deleted_columns);
    cell_number(records_add(&records), count);
    cli_print(&records, NULL, NULL);
}

// ---------------------------------------------------------------- one after the other

static enum conclave_status delete_listed(struct cli *cli, const struct conclave_entry *key,
                                          bool decision) {
    if (!decision) return conclave_key_delete(cli->handle, key->name, key->name_length, NULL, NULL);
    // libconclave makes no decision with a zero byte in its name, but other clients can.
    const struct conclave_request forget = {.operation = CONCLAVE_OP_FORGET,
                                            .mode = CONCLAVE_ANY_BYTES,
                                            .name = key->name,
                                            .name_length = key->name_length};
    struct answer answer = {0};
    return answer_wait(cli, &answer, conclave_call(cli->handle, &forget, answer_told, &answer));
}

static enum conclave_status delete_group(struct cli *cli, const struct listing_options *options,
                                         uint64_t *deleted) {
    struct listing listing;
    enum conclave_status status = listing_read(cli, options, &listing);
    for (const struct listing_page *page = listing.pages; page; page = page->next) {
        for (uint32_t i = 0; status == CONCLAVE_OK && i < page->count; i++) {
            status = delete_listed(cli, &page->keys[i], options->decisions);
            *deleted += status == CONCLAVE_OK;
            if (status == CONCLAVE_NOT_FOUND) status = CONCLAVE_OK; // another client was faster
        }
    }
    listing_free(&listing);
    return status;
}

int keys_delete(struct cli *cli, const char *prefix, size_t length, bool decisions) {
    const struct listing_options options = {
        .prefix = prefix, .prefix_length = length, .decisions = decisions, .names_only = true};
    uint64_t deleted = 0;
    enum conclave_status status;
    bool has_warned = false;
    do {
        status = delete_group(cli, &options, &deleted);
        if (status == CONCLAVE_OK && !decisions && !has_warned)
            has_warned = internal_tell_leftovers(cli, prefix, length);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    print_count(decisions, deleted);
    return status == CONCLAVE_OK ? EXIT_DONE
                                 : (int)cli_failed(cli, "Not all of them were deleted", status);
}

// ---------------------------------------------------------------- at once

static bool read_end(const char *until, const struct key_name *name, struct key_name *end) {
    if (!key_name_read(until, true, end)) return false;
    int order =
        memcmp(end->bytes, name->bytes, end->length < name->length ? end->length : name->length);
    if (order > 0 || (order == 0 && end->length > name->length)) return true;
    return usage_refuse(
        "The range is empty: the name after --until must come after the first name.");
}

// No revision spans several groups, so the user must choose one.
static int delete_at_once(struct cli *cli, const struct key_name *name, const char *until) {
    struct conclave_step step = {name->length ? CONCLAVE_DO_DELETE_PREFIX : CONCLAVE_DO_DELETE_ALL,
                                 .name = name->bytes, .name_length = name->length};
    struct key_name end;
    if (until) {
        if (!read_end(until, name, &end)) return EXIT_USAGE;
        step.kind = CONCLAVE_DO_DELETE_RANGE;
        step.value = end.bytes;
        step.value_length = end.length;
    }
    size_t shared = txn_shared_length(&step);
    enum exit_status opened = key_open_prefix(cli, name->bytes, shared);
    if (opened == EXIT_DONE && !cli->one_group)
        opened = key_require_group(cli, name->bytes, shared);
    if (opened != EXIT_DONE) return (int)opened;
    pipeline_drain(cli->pipeline);
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(cli->handle, &step, 1, &result);
    int exit_status = EXIT_DONE;
    if (status == CONCLAVE_OK)
        print_count(false, result->count);
    else
        exit_status = transaction_failed(cli, "The deletion", status, result);
    conclave_free(result);
    if (status == CONCLAVE_OK && !until)
        (void)internal_tell_leftovers(cli, name->bytes, name->length);
    return exit_status;
}

// ---------------------------------------------------------------- the subcommand

static const char *contradiction(const struct del *del, bool is_fenced) {
    if (is_fenced && (del->prefix || del->until))
        return "--if-lock, --if-exclusive and --if-leader are for a single key. For many, use "
               "conclave txn with del-prefix or del-range.";
    if (del->revision && (del->prefix || del->until || del->version))
        return "--if-revision cannot be combined with --if-version, --prefix or --until.";
    if (del->prefix && del->version)
        return "--prefix and --if-version cannot be combined: a version belongs to a single key.";
    if (del->until && (del->prefix || del->version))
        return "--until cannot be combined with --prefix or --if-version: choose one.";
    if (del->all && !del->prefix && !del->until)
        return "--all can only be used with --prefix or --until.";
    return del->atomic && !del->prefix && !del->until ? "--atomic can only be used with --prefix."
                                                      : NULL;
}

static int run_del(struct cli *cli, struct args *args) {
    struct del del = {0};
    struct words words;
    struct key_name name;
    int ends = cli_read(cli, args, &del, &words);
    if (ends >= 0) return ends;
    struct conclave_write_options options = {.version = del.version, .revision = del.revision};
    if (!fences_read(&del.fences, &options)) return EXIT_USAGE;
    const char *trouble = contradiction(&del, options.fence_count > 0);
    if (trouble) return usage_error("%s", trouble);
    if (!key_name_read(words.word[0], del.prefix || del.until, &name) ||
        !check_deleted_prefix(name.shown, del.all))
        return EXIT_USAGE;
    if (del.atomic || del.until) return delete_at_once(cli, &name, del.until);
    enum exit_status opened =
        (del.prefix ? key_open_prefix : key_open_for)(cli, name.bytes, name.length);
    if (opened != EXIT_DONE) return (int)opened;
    if (del.prefix) {
        pipeline_drain(cli->pipeline);
        return keys_delete(cli, name.bytes, name.length, false);
    }
    bool is_long = options.fence_count || options.revision;
    struct change *change =
        (is_long ? change_begin_alone : change_begin)(cli, name.shown, key_changed);
    change->if_revision = del.revision;
    return change_end(cli, change,
                      conclave_key_delete_start(cli->handle, name.bytes, name.length, &options,
                                                change_told, change));
}

const struct subcommand subcommand_del = {
    .name = "del",
    .words = "NAME",
    .summary = "delete a key",
    .options = del_options,
    .help =
        "Prints the last version of the key and the revision of the deletion; with --prefix or "
        "--until, the number of deleted keys. --prefix alone is not atomic: other clients may see "
        "some keys deleted and others not, keys written meanwhile may stay, and after an error "
        "the remaining keys stay. --atomic and --until delete all keys or none, and at most 65536.",
    .example = "  $ conclave del config/mode\n"
               "  config/mode version=3 revision=1885657522765974\n"
               "  $ conclave del logs/2025 --until logs/2026\n"
               "  deleted=365\n",
    .exits = 1u << EXIT_LOST | 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_del,
};
