// conclave get: reads one key, or all keys with a prefix. See subcommands_internal.h.
#include "subcommands_internal.h"

#include "listing.h"

struct get {
    bool prefix, keys_only, raw, with_revision;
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
    {0, "with-revision", NULL, OPTION_FLAG, offsetof(struct get, with_revision), 0, 0,
     "first print the revision of the value on a line of its own, for --if-revision"},
    {0},
};

static const struct column key_columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},
    {"version", "VERSION", COLUMN_NUMBER, false},
    {"created", NULL, COLUMN_NUMBER, false},
    {"modified", "REVISION", COLUMN_NUMBER, false},
    {"lease", "LEASE", COLUMN_NUMBER, false},
    {"ttl_ms", "TTL", COLUMN_MS, .optional = true, .rare = true},
    {"value", "VALUE", COLUMN_BYTES, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

// now_ms: the cluster's time, if the key has a deadline.
static void add_key(struct get *get, const struct conclave_entry *key, uint64_t now_ms) {
    struct cell *cells = records_add(&get->records);
    cell_name(&cells[0], key->name, key->name_length);
    if (get->keys_only && output_manner.format == OUTPUT_SIMPLE) return;
    cell_number(&cells[1], key->version);
    cell_number(&cells[2], key->created);
    cell_number(&cells[3], key->modified);
    if (key->lease) cell_number(&cells[4], key->lease);
    if (now_ms) cell_number(&cells[5], key->deadline_ms > now_ms ? key->deadline_ms - now_ms : 0);
    if (!get->keys_only) cell_bytes(&cells[6], key->value, key->value_length);
}

static enum conclave_status print_key(struct cli *cli, struct get *get,
                                      const struct conclave_entry *key) {
    if (output_manner.format != OUTPUT_SIMPLE) {
        uint64_t now_ms = 0;
        enum conclave_status status =
            key->deadline_ms ? conclave_time(cli->handle, &now_ms) : CONCLAVE_OK;
        if (status != CONCLAVE_OK) return status;
        add_key(get, key, now_ms);
        cli_print(&get->records, NULL, NULL);
        return CONCLAVE_OK;
    }
    const char *bytes = key->value;
    if (get->with_revision) (void)printf("%ju\n", (uintmax_t)key->modified);
    output_bytes(bytes, key->value_length);
    bool ended = !output_manner.hex && key->value_length && bytes[key->value_length - 1] == '\n';
    if (!get->raw && !ended) (void)putchar('\n');
    return CONCLAVE_OK;
}

#define PRINTED_AT_ONCE 256u

// at_once: prints as it goes, so that the records of a million keys are never in memory together.
static void add_pages(struct get *get, const struct listing *listing, bool at_once) {
    for (const struct listing_page *page = listing->pages; page; page = page->next) {
        for (uint32_t i = 0; i < page->count; i++) {
            add_key(get, &page->keys[i], 0);
            if (!at_once || get->records.count < PRINTED_AT_ONCE) continue;
            records_print_simple(&get->records);
            records_cut(&get->records, 0);
        }
    }
}

static int list_keys(struct cli *cli, struct get *get, const char *prefix, size_t length,
                     const char *shown) {
    const struct listing_options options = {.prefix = prefix,
                                            .prefix_length = length,
                                            .decisions = get->decisions,
                                            .names_only = get->keys_only,
                                            .limit = get->limit};
    uint64_t count = 0, revision = 0;
    enum conclave_status status;
    bool one_group;
    do {
        struct listing listing;
        status = listing_read(cli, &options, &listing);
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
    // Each group has its own revisions.
    json_t *object = allocated(
        json_pack("{s:s, s:I, s:o}", "prefix", shown, "count", (json_int_t)count, "revision",
                  one_group ? json_integer((json_int_t)revision) : json_null()));
    cli_print(&get->records, object, get->decisions ? "decisions" : "keys");
    return EXIT_DONE;
}

int decisions_list(struct cli *cli, const char *prefix) {
    struct get get = {.decisions = true};
    records_begin(&get.records, key_columns);
    return list_keys(cli, &get, prefix, strlen(prefix), prefix);
}

static int run_get(struct cli *cli, struct args *args) {
    struct get get = {0};
    struct words words;
    int ends = cli_read(cli, args, &get, &words);
    if (ends >= 0) return ends;
    if (!get.prefix && (get.keys_only || get.limit || !words.count))
        return usage_error(words.count
                               ? "--keys-only and --limit can only be used with --prefix."
                               : "NAME is missing. To list all keys: conclave get --prefix.");
    if (get.prefix && get.with_revision)
        return usage_error("--with-revision is for a single key. A list shows each key's revision "
                           "as 'modified'.");
    struct key_name name;
    if (!key_name_read(words.count ? words.word[0] : "", get.prefix, &name)) return EXIT_USAGE;
    enum exit_status opened =
        (get.prefix ? key_open_prefix : key_open_for)(cli, name.bytes, name.length);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&get.records, key_columns);
    if (get.prefix) return list_keys(cli, &get, name.bytes, name.length, name.shown);
    const struct conclave_entry *key;
    uint32_t flags = output_manner.format == OUTPUT_SIMPLE ? 0 : CONCLAVE_READ_DEADLINE;
    enum conclave_status status =
        conclave_key_get(cli->handle, name.bytes, name.length, flags, &key);
    if (status == CONCLAVE_OK) status = print_key(cli, &get, key);
    conclave_free(key);
    return status == CONCLAVE_OK ? EXIT_DONE : key_failed(cli, name.shown, status);
}

const struct subcommand subcommand_get = {
    .name = "get",
    .words = "[NAME]",
    .summary = "read a key, or all keys with a prefix",
    .options = get_options,
    .help = "For a single key, only the value is printed, so that you can use it in $( ). -w table "
            "and -w json also show the key's version, revision, and lease or remaining TTL. With "
            "--prefix, -w json "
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
