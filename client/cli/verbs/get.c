// conclave get, del: read and delete one key, or all keys with a prefix. See keys.h.
#include "keys.h"
#include "verbs.h"

#include <stdio.h>
#include <string.h>

#include "listing.h"

// ---------------------------------------------------------------- get

struct get {
    bool prefix, keys_only, raw;
    bool decisions; // instead of keys
    uint64_t limit;
    struct records records;
};

static const struct option_spec get_options[] = {
    {0, "prefix", NULL, OPTION_FLAG, offsetof(struct get, prefix), 0, 0,
     "print all keys that begin with NAME, in order; without NAME, all keys"},
    {0, "keys-only", NULL, OPTION_FLAG, offsetof(struct get, keys_only), 0, 0,
     "print only names, without values"},
    {0, "limit", "N", OPTION_NUMBER, offsetof(struct get, limit), 1, UINT32_MAX,
     "print at most N keys (with --prefix)"},
    {0, "raw", NULL, OPTION_FLAG, offsetof(struct get, raw), 0, 0,
     "print only the bytes of the value, without a newline after them"},
    {0},
};

static const struct column key_columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},      {"version", "VERSION", COLUMN_NUMBER, false},
    {"created", NULL, COLUMN_NUMBER, false},  {"modified", "REVISION", COLUMN_NUMBER, false},
    {"lease", "LEASE", COLUMN_NUMBER, false}, {"value", "VALUE", COLUMN_BYTES, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

static void add_key(struct get *get, const struct conclave_key *key) {
    struct cell *cells = records_add(&get->records);
    cell_text(&cells[0], key->name);
    if (get->keys_only && output_manner.format == OUTPUT_SIMPLE) return;
    cell_number(&cells[1], key->version);
    cell_number(&cells[2], key->created);
    cell_number(&cells[3], key->modified);
    if (key->lease) cell_number(&cells[4], key->lease);
    if (!get->keys_only) cell_bytes(&cells[5], key->value, key->value_length);
}

static void read_key(void *context, const struct conclave_result *result) {
    struct get *get = context;
    const struct conclave_key *key = &result->keys[0];
    if (output_manner.format != OUTPUT_SIMPLE) {
        add_key(get, key);
        cli_print(&get->records, NULL, NULL);
        return;
    }
    const char *bytes = key->value;
    output_bytes(bytes, key->value_length);
    bool ended = !output_manner.hex && key->value_length && bytes[key->value_length - 1] == '\n';
    if (!get->raw && !ended) (void)putchar('\n');
}

// at_once: prints each page, so that the records of a million keys are never in memory together.
static void add_pages(struct get *get, const struct listing *listing, bool at_once) {
    for (const struct listing_page *page = listing->pages; page; page = page->next) {
        for (uint32_t i = 0; i < page->count; i++) add_key(get, &page->keys[i]);
        if (!at_once) continue;
        records_print_simple(&get->records);
        records_cut(&get->records, 0);
    }
}

static int list_keys(struct cli *cli, struct get *get, const char *prefix) {
    const struct listing_options options = {.prefix = prefix,
                                            .decisions = get->decisions,
                                            .names_only = get->keys_only,
                                            .limit = get->limit};
    uint64_t count = 0, revision = 0;
    enum conclave_status status;
    bool one_group;
    do {
        struct listing listing;
        status = listing_read(cli->handle, &options, &listing);
        one_group = cli->one_group || conclave_groups(cli->handle) == 1;
        add_pages(get, &listing, one_group && output_manner.format == OUTPUT_SIMPLE);
        count += listing.total;
        revision = listing.revision;
        listing_free(&listing);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    if (!one_group && get->records.count > 0) records_merge(&get->records, get->limit);
    if (status != CONCLAVE_OK) {
        records_end(&get->records);
        return (int)cli_failed(
            cli, get->decisions ? "Cannot list the decisions" : "Cannot list the keys", status);
    }
    json_t *object = NULL;
    if (output_manner.format == OUTPUT_JSON) {
        // Each group has its own revisions.
        object =
            json_pack("{s:s, s:I, s:o}", "prefix", prefix, "count", (json_int_t)count, "revision",
                      one_group ? json_integer((json_int_t)revision) : json_null());
        if (!object) output_no_memory();
    }
    cli_print(&get->records, object, get->decisions ? "decisions" : "keys");
    return EXIT_DONE;
}

int keys_list(struct cli *cli, const char *prefix, bool decisions) {
    struct get get = {.decisions = decisions};
    records_begin(&get.records, key_columns);
    return list_keys(cli, &get, prefix);
}

static int run_get(struct cli *cli, struct args *args) {
    struct get get = {0};
    struct words words;
    int ends = cli_read(cli, args, &get, &words);
    if (ends >= 0) return ends;
    const char *name = words.count ? words.word[0] : "";
    if (!get.prefix && (get.keys_only || get.limit || !words.count)) {
        output_error("usage", words.count
                                  ? "--keys-only and --limit can only be used with --prefix."
                                  : "NAME is missing. To list all keys: conclave get --prefix.");
        return EXIT_USAGE;
    }
    if (get.prefix ? !check_prefix(name) : !check_name(name)) return EXIT_USAGE;
    enum exit_status opened = get.prefix ? cli_open_prefix(cli, name) : cli_open_for(cli, name);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&get.records, key_columns);
    if (get.prefix) return list_keys(cli, &get, name);
    struct answer answer = {.read = read_key, .context = &get};
    enum conclave_status status =
        answer_wait(cli, &answer, conclave_get_start(cli->handle, name, answer_told, &answer));
    return status == CONCLAVE_OK ? EXIT_DONE : key_failed(cli, name, status, &answer.result);
}

const struct verb verb_get = {
    .name = "get",
    .words = "[NAME]",
    .summary = "read a key, or all keys with a prefix",
    .options = get_options,
    .help = "For a single key, only the value is printed, so that you can use it in $( ). -w table "
            "and -w json also show the key's version, revision and lease. With --prefix, -w json "
            "has the revision of the read: watch --from with the next revision reports every "
            "change that the list lacks.",
    .example = "  $ conclave get config/mode\n"
               "  blue\n"
               "  $ conclave get config/ --prefix\n"
               "  config/mode version=1 created=1885657522765966 ... value=blue\n",
    .exits = 1u << EXIT_ABSENT,
    .names = NAMES_KEYS,
    .run = run_get,
};

// ---------------------------------------------------------------- del

struct del {
    bool prefix;
    uint64_t version;
};

static const struct option_spec del_options[] = {
    {0, "if-version", "N", OPTION_NUMBER, offsetof(struct del, version), 1, UINT64_MAX,
     "delete the key only if it has this version"},
    {0, "prefix", NULL, OPTION_FLAG, offsetof(struct del, prefix), 0, 0,
     "delete all keys that begin with NAME, one after the other (not atomic)"},
    {0},
};

static enum conclave_status delete_group(struct cli *cli, const char *prefix, bool decisions,
                                         uint64_t *deleted) {
    const struct listing_options options = {
        .prefix = prefix, .decisions = decisions, .names_only = true};
    struct listing listing;
    enum conclave_status status = listing_read(cli->handle, &options, &listing);
    for (const struct listing_page *page = listing.pages; page; page = page->next) {
        for (uint32_t i = 0; status == CONCLAVE_OK && i < page->count; i++) {
            const char *name = page->keys[i].name;
            status = decisions ? conclave_forget(cli->handle, name, 0)
                               : conclave_delete(cli->handle, name, 0, NULL);
            *deleted += status == CONCLAVE_OK;
            if (status == CONCLAVE_NOT_FOUND) status = CONCLAVE_OK; // another client was faster
        }
    }
    listing_free(&listing);
    return status;
}

int keys_delete(struct cli *cli, const char *prefix, bool decisions) {
    static const struct column deleted_columns[] = {{"deleted", "DELETED", COLUMN_NUMBER, false},
                                                    {0}};
    static const struct column forgotten_columns[] = {
        {"forgotten", "FORGOTTEN", COLUMN_NUMBER, false}, {0}};
    uint64_t deleted = 0;
    enum conclave_status status;
    do {
        status = delete_group(cli, prefix, decisions, &deleted);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    struct records records;
    records_begin(&records, decisions ? forgotten_columns : deleted_columns);
    cell_number(records_add(&records), deleted);
    cli_print(&records, NULL, NULL);
    return status == CONCLAVE_OK ? EXIT_DONE
                                 : (int)cli_failed(cli, "Not all of them were deleted", status);
}

static int run_del(struct cli *cli, struct args *args) {
    struct del del = {0};
    struct words words;
    int ends = cli_read(cli, args, &del, &words);
    if (ends >= 0) return ends;
    const char *name = words.word[0];
    if (del.prefix && del.version) {
        output_error(
            "usage",
            "--prefix and --if-version cannot be combined: a version belongs to a single key.");
        return EXIT_USAGE;
    }
    if (del.prefix ? !check_prefix(name) : !check_name(name)) return EXIT_USAGE;
    enum exit_status opened = del.prefix ? cli_open_prefix(cli, name) : cli_open_for(cli, name);
    if (opened != EXIT_DONE) return (int)opened;
    if (del.prefix) {
        pipeline_drain(cli->pipeline);
        return keys_delete(cli, name, false);
    }
    struct change *change = change_begin(cli, name, key_changed);
    return change_end(cli, change,
                      conclave_delete_start(cli->handle, name, del.version, change_told, change));
}

const struct verb verb_del = {
    .name = "del",
    .words = "NAME",
    .summary = "delete a key",
    .options = del_options,
    .help = "Prints the last version of the key and the revision of the deletion; with --prefix, "
            "the number of deleted keys. --prefix is not atomic: other clients may see some keys "
            "deleted and others not, keys written meanwhile may stay, and after an error the "
            "remaining keys stay. To delete several keys atomically, use conclave txn.",
    .example = "  $ conclave del config/mode\n"
               "  config/mode version=3 revision=1885657522765974\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_CONFLICT,
    .names = NAMES_KEYS,
    .run = run_del,
};
