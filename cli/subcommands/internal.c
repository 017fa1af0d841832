// conclave internal list, internal del: the keys that lists and watches don't show.
//
// Gateways keep their state in such keys, but every writer can create them, and fill the cluster.
// A gateway cannot do without its keys that have a lease, so no option deletes a key with a lease.
// The records of ZooKeeper's nodes and of Consul's entries are the data and the locks of users, so
// they have options of their own.
#include "subcommands_internal.h"

#include <inttypes.h>
#include <unistd.h>

#include "commit.h"

// ---------------------------------------------------------------- walking

typedef enum conclave_status visit_fn(void *context, const struct conclave_entry *key);

struct internal_walk {
    struct cli *cli;
    struct key_name prefix;
    const bool *all; // the option --all, if the walk deletes
    visit_fn *visit;
    void *context;
};

// by_scope: visits only the shared keys that belong to the walk's prefix.
static enum conclave_status walk_names(const struct internal_walk *walk, const char *start,
                                       size_t length, bool by_scope) {
    char end[CONCLAVE_NAME_MAX], after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {.name = start,
                                            .name_length = length,
                                            .end = end,
                                            .end_length = conclave_prefix_end(start, length, end),
                                            .after = after,
                                            .flags = CONCLAVE_READ_INTERNAL};
    enum conclave_status status = CONCLAVE_OK;
    for (bool more = true; more && status == CONCLAVE_OK;) {
        const struct conclave_result *page;
        status = conclave_keys_list(walk->cli->handle, &options, &page);
        more = status == CONCLAVE_OK && page->more;
        for (uint32_t i = 0; status == CONCLAVE_OK && i < page->listed; i++) {
            const struct conclave_entry *key = &page->entries[i];
            memcpy(after, key->name, key->name_length);
            options.after_length = key->name_length;
            if (!by_scope || internal_is_shared_for(key, walk->prefix.bytes, walk->prefix.length))
                status = walk->visit(walk->context, key);
        }
        conclave_free(page);
    }
    return status;
}

// Visits the keys of the group that is open, in the order of their names.
static enum conclave_status walk_group(const struct internal_walk *walk) {
    static const char shared[] = {WIRE_INTERNAL_SHARED};
    const struct key_name *prefix = &walk->prefix;
    enum conclave_status status = CONCLAVE_OK;
    if (prefix->length > 0 && prefix->bytes[0] != shared[0])
        status = walk_names(walk, shared, sizeof shared, true);
    return status == CONCLAVE_OK ? walk_names(walk, prefix->bytes, prefix->length, false) : status;
}

// Returns -1 to continue, or the exit status. An internal key can be in any group.
static int begin_walk(struct internal_walk *walk, struct args *args, void *options) {
    struct words words;
    int ends = cli_read(walk->cli, args, options, &words);
    if (ends >= 0) return ends;
    if (!key_name_read(words.count ? words.word[0] : "", true, &walk->prefix)) return EXIT_USAGE;
    if (walk->all && !check_deleted_prefix(walk->prefix.shown, *walk->all)) return EXIT_USAGE;
    enum exit_status opened = cli_open_prefix(walk->cli, "");
    if (opened != EXIT_DONE) return (int)opened;
    pipeline_drain(walk->cli->pipeline);
    return -1;
}

// ---------------------------------------------------------------- list

struct inventory {
    bool count;
    struct cli *cli;
    struct records records;
    uint64_t now_ms; // of the group that is open
    uint64_t keys[INTERNAL_KINDS], bytes[INTERNAL_KINDS];
};

static const struct column key_columns[] = {
    {"name", "NAME", COLUMN_TEXT, true},
    {"kind", "KIND", COLUMN_TEXT},
    {"group", "GROUP", COLUMN_NUMBER, .optional = true},
    {"modified", "REVISION", COLUMN_NUMBER},
    {"lease", "LEASE", COLUMN_NUMBER},
    {"ttl_ms", "TTL", COLUMN_MS, .optional = true},
    {"value", "VALUE", COLUMN_BYTES},
    {0},
};
static const struct column count_columns[] = {
    {"kind", "KIND", COLUMN_TEXT, true},
    {"keys", "KEYS", COLUMN_NUMBER},
    {"bytes", "BYTES", COLUMN_NUMBER},
    {0},
};

static enum conclave_status add_key(void *context, const struct conclave_entry *key) {
    struct inventory *inventory = context;
    const conclave_t *handle = inventory->cli->handle;
    enum internal_kind kind = internal_kind_of(key);
    inventory->keys[kind]++;
    inventory->bytes[kind] += key->name_length + key->value_length;
    if (inventory->count) return CONCLAVE_OK;
    struct cell *cells = records_add(&inventory->records);
    uint64_t now_ms = inventory->now_ms;
    cell_name(&cells[0], key->name, key->name_length);
    cell_text(&cells[1], internal_kind_name(kind));
    if (conclave_groups(handle) > 1) cell_number(&cells[2], conclave_group(handle));
    cell_number(&cells[3], key->modified);
    if (key->lease) cell_number(&cells[4], key->lease);
    if (key->deadline_ms)
        cell_number(&cells[5], key->deadline_ms > now_ms ? key->deadline_ms - now_ms : 0);
    cell_bytes(&cells[6], key->value, key->value_length);
    if (output_manner.format != OUTPUT_SIMPLE) return CONCLAVE_OK;
    records_print_simple(&inventory->records); // so that a million keys need no memory
    records_cut(&inventory->records, 0);
    return CONCLAVE_OK;
}

static void print_inventory(struct inventory *inventory) {
    uint64_t total = 0;
    for (enum internal_kind kind = 0; kind < INTERNAL_KINDS; kind++) {
        total += inventory->keys[kind];
        if (!inventory->count || (inventory->keys[kind] == 0 && kind != INTERNAL_OTHER)) continue;
        struct cell *cells = records_add(&inventory->records);
        cell_text(&cells[0], internal_kind_name(kind));
        cell_number(&cells[1], inventory->keys[kind]);
        cell_number(&cells[2], inventory->bytes[kind]);
    }
    json_t *object = allocated(json_pack("{s:I}", "count", (json_int_t)total));
    cli_print(&inventory->records, object, inventory->count ? "kinds" : "keys");
}

static int run_list(struct cli *cli, struct args *args) {
    struct inventory inventory = {.cli = cli};
    struct internal_walk walk = {cli, .visit = add_key, .context = &inventory};
    int ends = begin_walk(&walk, args, &inventory);
    if (ends >= 0) return ends;
    records_begin(&inventory.records, inventory.count ? count_columns : key_columns);
    enum conclave_status status;
    do {
        status = conclave_time(cli->handle, &inventory.now_ms);
        if (status == CONCLAVE_OK) status = walk_group(&walk);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    if (status != CONCLAVE_OK) {
        records_end(&inventory.records);
        return (int)cli_admin_failed(cli, "Listing the internal keys", status);
    }
    print_inventory(&inventory);
    return EXIT_DONE;
}

static const struct option_spec list_options[] = {
    {0, "count", NULL, OPTION_FLAG, offsetof(struct inventory, count), 0, 0,
     "print only how many keys and bytes there are of each kind"},
    {0},
};
const struct subcommand subcommand_internal_list = {
    .name = "internal list",
    .words = "[PREFIX]",
    .summary = "show the internal keys, which get and watch leave out",
    .options = list_options,
    .help = "Gateways keep their state in internal keys. Every writer can create them too, and "
            "they take as much room as other keys. No gateway writes those of the kind 'other'. "
            "PREFIX also selects the shared keys for that prefix, whose names begin with a zero.",
    .example = "  $ conclave internal list --count\n"
               "  lease keys=12 bytes=276\n"
               "  other keys=16383 bytes=326541\n",
    .run = run_list,
};

// ---------------------------------------------------------------- del

#define BATCH_MAX     (WIRE_VALUE_MAX / sizeof(struct wire_step))
#define PROGRESS_KEYS 50000u

// A batch fits into one request. A longer one would need room, which a full cluster does not have.
struct cleanup {
    bool all, force, znodes, consul;
    struct cli *cli;
    uint64_t deleted, leased, spared, spared_znodes, spared_consul;
    uint32_t count, bytes; // of the batch, as the cluster gets it
    struct conclave_step steps[BATCH_MAX];
    char names[WIRE_VALUE_MAX];
};

static enum conclave_status delete_batch(struct cleanup *cleanup) {
    const struct conclave_result *result;
    uint64_t before = cleanup->deleted;
    if (cleanup->count == 0) return CONCLAVE_OK;
    enum conclave_status status =
        conclave_transact(cleanup->cli->handle, cleanup->steps, cleanup->count, &result);
    for (uint32_t i = 0; status == CONCLAVE_OK && i < result->listed; i++)
        cleanup->deleted += result->results[i].status != CONCLAVE_NOT_FOUND;
    conclave_free(result);
    cleanup->count = cleanup->bytes = 0;
    if (cleanup->deleted / PROGRESS_KEYS > before / PROGRESS_KEYS && isatty(STDERR_FILENO))
        output_error("progress", "Deleted %" PRIu64 " keys so far.", cleanup->deleted);
    return status;
}

// Returns the count of the keys that stay for the same reason, or NULL if it is to be deleted.
static uint64_t *find_reason_to_keep(struct cleanup *cleanup, const struct conclave_entry *key) {
    enum internal_kind kind = internal_kind_of(key);
    if (key->lease != 0) return &cleanup->leased;
    if (kind == INTERNAL_ZNODE) return cleanup->znodes ? NULL : &cleanup->spared_znodes;
    if (kind == INTERNAL_CONSUL || kind == INTERNAL_DELAY)
        return cleanup->consul ? NULL : &cleanup->spared_consul;
    return kind == INTERNAL_OTHER || cleanup->force ? NULL : &cleanup->spared;
}

static enum conclave_status delete_key(void *context, const struct conclave_entry *key) {
    struct cleanup *cleanup = context;
    uint64_t *kept = find_reason_to_keep(cleanup, key);
    if (kept) {
        ++*kept;
        return CONCLAVE_OK;
    }
    uint32_t bytes = PADDED((uint32_t)sizeof(struct wire_step) + key->name_length);
    enum conclave_status status =
        cleanup->bytes + bytes > WIRE_VALUE_MAX ? delete_batch(cleanup) : CONCLAVE_OK;
    const void *name = memcpy(cleanup->names + cleanup->bytes, key->name, key->name_length);
    cleanup->steps[cleanup->count++] = (struct conclave_step){
        CONCLAVE_DO_DELETE, CONCLAVE_STEP_INTERNAL, .name = name, .name_length = key->name_length};
    cleanup->bytes += bytes;
    return status;
}

static void print_cleanup(const struct cleanup *cleanup) {
    static const struct column columns[] = {
        {"deleted", "DELETED", COLUMN_NUMBER}, {"kept", "KEPT", COLUMN_NUMBER}, {0}};
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_number(&cells[0], cleanup->deleted);
    cell_number(&cells[1], cleanup->leased + cleanup->spared + cleanup->spared_znodes +
                               cleanup->spared_consul);
    cli_print(&records, NULL, NULL);
    (void)fflush(stdout);
    if (cleanup->leased > 0)
        output_error("warning",
                     "Keys with a lease stay until it ends: %" PRIu64 ". 'conclave internal list' "
                     "shows their leases, and 'conclave lease revoke' ends one.",
                     cleanup->leased);
    if (cleanup->spared > 0)
        output_error("warning",
                     "Keys that a gateway may have written were kept: %" PRIu64
                     ". To delete them too, add --force.",
                     cleanup->spared);
    if (cleanup->spared_znodes > 0)
        output_error("warning",
                     "Keys of ZooKeeper's nodes were kept: %" PRIu64
                     ". To delete these nodes for good, add --znodes.",
                     cleanup->spared_znodes);
    if (cleanup->spared_consul > 0)
        output_error("warning",
                     "Flags, locks and lock-delays of Consul's entries were kept: %" PRIu64
                     ". Delete the entries with 'conclave del', and gateways remove the rest. If "
                     "these keys stay after that, add --consul.",
                     cleanup->spared_consul);
}

static int run_del(struct cli *cli, struct args *args) {
    struct cleanup cleanup = {.cli = cli};
    struct internal_walk walk = {cli, .all = &cleanup.all, .visit = delete_key,
                                 .context = &cleanup};
    int ends = begin_walk(&walk, args, &cleanup);
    if (ends >= 0) return ends;
    enum conclave_status status;
    do {
        status = walk_group(&walk);
        if (status == CONCLAVE_OK) status = delete_batch(&cleanup);
    } while (status == CONCLAVE_OK && cli_next_group(cli));
    print_cleanup(&cleanup);
    if (status == CONCLAVE_OK) return EXIT_DONE;
    return (int)cli_admin_failed(cli, "Deleting the internal keys", status);
}

static const struct option_spec del_options[] = {
    {0, "all", NULL, OPTION_FLAG, offsetof(struct cleanup, all), 0, 0,
     "allow the PREFIX '', which selects all names"},
    {0, "force", NULL, OPTION_FLAG, offsetof(struct cleanup, force), 0, 0,
     "also delete the kinds that gateways write, except znode, consul and delay"},
    {0, "znodes", NULL, OPTION_FLAG, offsetof(struct cleanup, znodes), 0, 0,
     "also delete the kind znode, and so ZooKeeper's nodes with this prefix, whatever their ACLs "
     "say. Then delete their data with del --prefix"},
    {0, "consul", NULL, OPTION_FLAG, offsetof(struct cleanup, consul), 0, 0,
     "also delete the kinds consul and delay: the flags, locks and lock-delays of Consul's "
     "entries. Holders are not told, so first delete the entries with del --prefix"},
    {0},
};
const struct subcommand subcommand_internal_del = {
    .name = "internal del",
    .words = "PREFIX",
    .summary = "delete the internal keys that no gateway needs",
    .options = del_options,
    .help = "Deletes the keys of the kind 'other' that 'conclave internal list PREFIX' shows. "
            "A key with a lease always stays until that lease ends. Gateways "
            "keep working after --force too, but they lose their common time of day, and the "
            "revision of their last compaction. The deletion is not atomic, and you can repeat it.",
    .example = "  $ conclave internal del team-a/\n"
               "  deleted=16383 kept=0\n",
    .run = run_del,
};

// ---------------------------------------------------------------- for del --prefix

// One page is enough for a hint.
bool internal_tell_leftovers(struct cli *cli, const char *prefix, size_t length) {
    char end[CONCLAVE_NAME_MAX];
    const struct conclave_list_options options = {.name = prefix,
                                                  .name_length = length,
                                                  .end = end,
                                                  .end_length =
                                                      conclave_prefix_end(prefix, length, end),
                                                  .max = CONCLAVE_LIST_MAX,
                                                  .flags = CONCLAVE_READ_INTERNAL};
    const struct conclave_result *page;
    bool found[INTERNAL_KINDS] = {0};
    if (conclave_keys_list(cli->handle, &options, &page) == CONCLAVE_OK)
        for (uint32_t i = 0; i < page->listed; i++)
            found[internal_kind_of(&page->entries[i])] = true;
    conclave_free(page);
    if (found[INTERNAL_OTHER])
        output_error("warning", "Internal keys with this prefix remain. See 'conclave internal "
                                "list' and 'conclave internal del'.");
    if (found[INTERNAL_ZNODE])
        output_error("warning", "ZooKeeper's nodes with this prefix remain, without their data. To "
                                "delete them, run 'conclave internal del PREFIX --znodes'.");
    return found[INTERNAL_OTHER] || found[INTERNAL_ZNODE];
}
