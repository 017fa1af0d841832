// conclave del: deletes one key, or all keys with a prefix or in a range. See
// subcommands_internal.h.
#include "subcommands_internal.h"

#include <conclave/call.h>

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
     "delete all keys that begin with NAME, in batches (not atomic)"},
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

// ---------------------------------------------------------------- in batches

// Other requests wait for a batch, and watchers get it as one revision. With the longest names, its
// events take 2.4 MB.
#define BATCH_KEYS_MAX 8192u
#define PAGE_NAMES_MAX 32u

struct listed_name {
    size_t length;
    char bytes[CONCLAVE_NAME_MAX];
};

struct listed_names {
    uint64_t total;
    uint32_t count;
    struct listed_name names[PAGE_NAMES_MAX];
};

struct prefix_deletion { // in one group
    struct cli *cli;
    const char *prefix;
    size_t prefix_length;
    struct listed_name after; // the names up to this one are done
    bool is_complete;
    uint64_t deleted;
};

static void copy_names(void *context, const struct conclave_result *result) {
    struct listed_names *page = context;
    page->total = result->count;
    for (; page->count < result->listed && page->count < PAGE_NAMES_MAX; page->count++) {
        const struct conclave_entry *entry = &result->entries[page->count];
        page->names[page->count].length = entry->name_length;
        memcpy(page->names[page->count].bytes, entry->name, entry->name_length);
    }
}

static enum conclave_status read_names(struct cli *cli, const struct conclave_request *request,
                                       struct listed_names *page) {
    struct answer answer = {.read = copy_names, .context = page};
    page->count = 0;
    return answer_wait(cli, &answer, conclave_call(cli->handle, request, answer_told, &answer));
}

static enum conclave_status read_next_names(const struct prefix_deletion *deletion, uint16_t mode,
                                            uint32_t count, struct listed_names *page) {
    const struct conclave_request range = {.operation = CONCLAVE_OP_RANGE,
                                           .mode = mode | CONCLAVE_RANGE_NAMES | CONCLAVE_ANY_BYTES,
                                           .name = deletion->prefix,
                                           .name_length = deletion->prefix_length,
                                           .value = deletion->after.bytes,
                                           .value_length = deletion->after.length,
                                           .count = count};
    return read_names(deletion->cli, &range, page);
}

static enum conclave_status delete_name(struct prefix_deletion *deletion,
                                        const struct listed_name *name, uint32_t operation) {
    const struct conclave_request request = {.operation = operation,
                                             .mode = CONCLAVE_ANY_BYTES,
                                             .name = name->bytes,
                                             .name_length = name->length};
    struct cli *cli = deletion->cli;
    struct answer answer = {0};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_call(cli->handle, &request, answer_told, &answer));
    deletion->after = *name;
    deletion->deleted += status == CONCLAVE_OK;
    return status == CONCLAVE_NOT_FOUND ? CONCLAVE_OK : status; // another client was faster
}

// Keys that the caller may not read must stay, and a deletion needs only `write`. So a condition
// demands `read` for the whole range. If it is false, other clients have added or deleted keys
// since `count` was read, but the permission is proven.
static enum conclave_status delete_readable(struct prefix_deletion *deletion,
                                            const struct listed_name *first,
                                            const struct listed_name *end, uint64_t count) {
    struct conclave_step steps[2];
    steps[0] = steps[1] = (struct conclave_step){CONCLAVE_DO_DELETE_RANGE, .name = first->bytes,
                                                 .name_length = first->length, .value = end->bytes,
                                                 .value_length = end->length};
    steps[0].kind = CONCLAVE_IF_RANGE;
    steps[0].revision = UINT64_MAX;
    steps[0].count = count;
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(deletion->cli->handle, steps, 2, &result);
    if (status == CONCLAVE_OK && !result->succeeded) {
        conclave_free(result);
        status = conclave_transact(deletion->cli->handle, &steps[1], 1, &result);
    }
    if (status == CONCLAVE_OK) deletion->deleted += result->count;
    conclave_free(result);
    return status;
}

// The range ends right after its last key, so that it needs no permission for the names beyond.
static enum conclave_status delete_batch(struct prefix_deletion *deletion,
                                         const struct listed_name *first, uint32_t count) {
    struct listed_name end;
    end.length = conclave_prefix_end(deletion->prefix, deletion->prefix_length, end.bytes);
    const struct conclave_request scan = {.operation = CONCLAVE_OP_SCAN,
                                          .mode = CONCLAVE_SCAN_NAMES | CONCLAVE_ANY_BYTES,
                                          .name = first->bytes,
                                          .name_length = first->length,
                                          .value = end.bytes,
                                          .value_length = end.length,
                                          .count = 1,
                                          .skip = count - 1};
    struct listed_names last;
    enum conclave_status status = read_names(deletion->cli, &scan, &last);
    if (status != CONCLAVE_OK) return status;
    if (last.count > 0)
        end.length = conclave_name_end(last.names->bytes, last.names->length, end.bytes);
    status = delete_readable(deletion, first, &end, last.count > 0 ? count : last.total);
    if (status != CONCLAVE_OK) return status;
    if (last.count > 0) deletion->after = *last.names;
    deletion->is_complete = last.total <= count;
    return status;
}

// A range can be refused although its first key could be deleted: it reaches beyond a permission,
// it has grown, or its steps need an upload while the disks are full. Then a shorter one follows,
// so the deletion stops only at a key that is refused by itself.
static enum conclave_status delete_keys(struct prefix_deletion *deletion) {
    for (uint32_t most = BATCH_KEYS_MAX; !deletion->is_complete;) {
        struct listed_names next;
        enum conclave_status status = read_next_names(deletion, 0, 1, &next);
        if (status != CONCLAVE_OK || next.count == 0) return status;
        uint32_t count = next.total < most ? (uint32_t)next.total : most;
        deletion->is_complete = next.total == 1;
        status = count > 1 ? delete_batch(deletion, next.names, count)
                           : delete_name(deletion, next.names, CONCLAVE_OP_DELETE);
        bool is_refused =
            status == CONCLAVE_DENIED || status == CONCLAVE_TOO_LARGE || status == CONCLAVE_FULL;
        if (status == CONCLAVE_OK)
            most = most < BATCH_KEYS_MAX / 2 ? 2 * most : BATCH_KEYS_MAX;
        else if (is_refused && count > 1)
            most = (count + 7) / 8;
        else
            return status;
    }
    return CONCLAVE_OK;
}

static enum conclave_status forget_singly(struct prefix_deletion *deletion) {
    struct listed_names page;
    enum conclave_status status;
    do {
        status = read_next_names(deletion, CONCLAVE_RANGE_DECISIONS, PAGE_NAMES_MAX, &page);
        for (uint32_t i = 0; status == CONCLAVE_OK && i < page.count; i++)
            status = delete_name(deletion, &page.names[i], CONCLAVE_OP_FORGET);
    } while (status == CONCLAVE_OK && page.count > 0 && page.count < page.total);
    return status;
}

static enum conclave_status forget_decisions(struct prefix_deletion *deletion) {
    const struct conclave_request request = {.operation = CONCLAVE_OP_FORGET_PREFIX,
                                             .name = deletion->prefix,
                                             .name_length = deletion->prefix_length};
    struct cli *cli = deletion->cli;
    for (;;) {
        struct answer answer = {0};
        enum conclave_status status =
            answer_wait(cli, &answer, conclave_call(cli->handle, &request, answer_told, &answer));
        if (status == CONCLAVE_BAD_REQUEST) return forget_singly(deletion); // below level 15
        if (status != CONCLAVE_OK) return status;
        deletion->deleted += answer.result.count;
        if (answer.result.next == 0) return status;
    }
}

int keys_delete(struct cli *cli, const char *prefix, size_t length, bool decisions) {
    uint64_t deleted = 0;
    enum conclave_status status;
    bool has_warned = false;
    do {
        struct prefix_deletion deletion = {cli, prefix, length};
        status = decisions ? forget_decisions(&deletion) : delete_keys(&deletion);
        deleted += deletion.deleted;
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
