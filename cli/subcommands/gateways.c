// conclave gateway list and forget. See subcommands_internal.h.
#include "subcommands_internal.h"

#include <conclave/keys.h>

#include "commit.h"
#include "view.h"

// ---------------------------------------------------------------- reading

// A gateway has three keys, but any identity can add more below its own prefix.
#define KEYS_MAX (4 * HEALTH_GATEWAYS_MAX)

// *is_mixed: the pages are from different revisions.
static enum conclave_status read_once(conclave_t *handle, struct health_gateways *gateways,
                                      bool *is_mixed) {
    static const uint8_t first[] = {WIRE_INTERNAL_SHARED, WIRE_SHARED_OWN},
                         end[] = {WIRE_INTERNAL_SHARED, WIRE_SHARED_COMMON + 1};
    char after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {.name = first,
                                            .name_length = sizeof first,
                                            .end = end,
                                            .end_length = sizeof end,
                                            .max = KEYS_MAX,
                                            .flags = CONCLAVE_READ_INTERNAL};
    uint64_t index = 0, keys = 0;
    for (bool more = true; more && !gateways->is_cut;) {
        const struct conclave_result *page;
        enum conclave_status status = conclave_keys_list(handle, &options, &page);
        if (status != CONCLAVE_OK) {
            conclave_free(page);
            return status;
        }
        for (uint32_t i = 0; i < page->listed; i++) {
            const struct conclave_entry *key = &page->entries[i];
            health_add_gateway(
                gateways, conclave_group(handle),
                &(struct health_key){(const uint8_t *)key->name, key->value, key->name_length,
                                     key->value ? key->value_length : 0, key->version, key->lease});
            options.after = memcpy(after, key->name, options.after_length = key->name_length);
        }
        *is_mixed |= index != 0 && index != page->index;
        index = page->index;
        more = page->more;
        keys += page->listed;
        gateways->is_cut |= more && keys >= KEYS_MAX;
        conclave_free(page);
    }
    return CONCLAVE_OK;
}

// A gateway that registers between two pages looks as if it were gone, but not twice.
enum conclave_status gateways_read(conclave_t *handle, struct health_gateways *gateways) {
    uint32_t before = gateways->count;
    bool is_mixed = false, has_gone = false;
    enum conclave_status status = read_once(handle, gateways, &is_mixed);
    for (uint32_t i = before; i < gateways->count; i++) has_gone |= gateways->list[i].is_gone;
    if (status != CONCLAVE_OK || !is_mixed || !has_gone || gateways->is_cut) return status;
    gateways->count = before;
    return read_once(handle, gateways, &is_mixed);
}

// ---------------------------------------------------------------- printing

static const struct column columns[] = {
    {"gateway", "GATEWAY", COLUMN_TEXT},
    {"state", "STATE", COLUMN_TEXT},
    {"version", "VERSION", COLUMN_TEXT},
#define REGISTRY_PROTOCOL(symbol, name, ...) {name, #symbol, COLUMN_TEXT, .optional = true},
#include "registry_protocols.def"
#undef REGISTRY_PROTOCOL
    {"prefix", "PREFIX", COLUMN_TEXT, .optional = true},
    {"warnings", "WARNINGS", COLUMN_TEXT, .optional = true},
    {"certificate_end_s", NULL, COLUMN_NUMBER},
    {"credentials_end_s", NULL, COLUMN_NUMBER},
    {NULL},
};
enum { STATE = 1 };

static void fill_cell(struct cell *cell, const json_t *value) {
    char list[64 * 32] = "";
    size_t i;
    const json_t *word;
    json_array_foreach(value, i, word) {
        size_t used = strlen(list);
        (void)snprintf(list + used, sizeof list - used, "%s%s", i ? "," : "",
                       json_string_value(word));
    }
    const char *text = json_is_string(value) ? json_string_value(value) : list;
    if (json_is_integer(value)) cell_number(cell, (uint64_t)json_integer_value(value));
    if (text[0]) cell_text(cell, text);
}

void gateways_print(const struct health_gateways *gateways) {
    json_t *list = allocated(view_gateways(gateways, true)), *gateway;
    struct records records;
    size_t i;
    records_begin(&records, columns);
    json_array_foreach(list, i, gateway) {
        struct cell *cells = records_add(&records);
        for (size_t c = 0; columns[c].key; c++)
            fill_cell(&cells[c], json_object_get(gateway, columns[c].key));
        if (strcmp(cells[STATE].text, "gone") == 0) cells[STATE].colour = COLOUR_BAD;
    }
    cli_print(&records, NULL, NULL);
    json_decref(list);
}

// ---------------------------------------------------------------- the subcommands

static struct health_gateways found; // too large for the stack

static int run_list(struct cli *cli, const struct words *words) {
    found.count = 0;
    found.is_cut = false;
    cli->group = NULL;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    do {
        enum conclave_status status = gateways_read(cli->handle, &found);
        if (status != CONCLAVE_OK)
            return (int)cli_admin_failed(cli, "Listing the gateways", status);
    } while (cli_next_group(cli));
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:o}", "gateways", view_gateways(&found, true)));
    else
        gateways_print(&found);
    if (!found.is_cut) return EXIT_DONE;
    return fail_with(EXIT_REFUSED, "too_large",
                     "The registry is too large: it may have more than these %u.", found.count);
}

// The name may also be given as the list shows it.
static bool has_name(const struct health_gateway *gateway, const char *name) {
    json_t *shown = allocated(view_text(gateway->name, strlen(gateway->name)));
    bool same = strcmp(gateway->name, name) == 0 || strcmp(json_string_value(shown), name) == 0;
    json_decref(shown);
    return same;
}

struct dismissal { // of `gateway forget`: counts the gateways with this name
    const char *name;
    uint32_t forgotten, running;
};

static enum conclave_status forget_in_group(conclave_t *handle, struct dismissal *dismissal) {
    found.count = 0;
    found.is_cut = false;
    enum conclave_status status = gateways_read(handle, &found);
    for (uint32_t i = 0; i < found.count && status == CONCLAVE_OK; i++) {
        const struct health_gateway *gateway = &found.list[i];
        if (!has_name(gateway, dismissal->name)) continue;
        dismissal->running += !gateway->is_gone;
        if (!gateway->is_gone) continue;
        const struct conclave_step step = {CONCLAVE_DO_DELETE, CONCLAVE_STEP_INTERNAL,
                                           .name = gateway->key,
                                           .name_length = gateway->key_length};
        const struct conclave_result *result;
        status = conclave_transact(handle, &step, 1, &result);
        conclave_free(result);
        dismissal->forgotten++;
    }
    return status;
}

static int run_forget(struct cli *cli, const struct words *words) {
    cli->group = NULL;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    struct dismissal dismissal = {words->word[0]};
    do {
        enum conclave_status status = forget_in_group(cli->handle, &dismissal);
        if (status != CONCLAVE_OK)
            return (int)cli_admin_failed(cli, "Forgetting the gateway", status);
    } while (cli_next_group(cli));
    if (dismissal.forgotten == 0 && dismissal.running != 0)
        return fail_with(EXIT_REFUSED, "refused",
                         "Gateway '%s' is running. Stop it with SIGTERM, and it leaves by itself.",
                         dismissal.name);
    if (dismissal.forgotten == 0)
        return fail_with(EXIT_ABSENT, "not_found",
                         "There is no gateway '%s': see conclave gateway list.", dismissal.name);
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:i}", "forgotten", (int)dismissal.forgotten));
    return EXIT_DONE;
}

const struct subcommand subcommand_gateway_list = {
    .name = "gateway list",
    .summary = "list the gateways that run, and those that are gone",
    .help = "  gateway      its [etcd] name, or its host's name and first port\n"
            "  state        running, or gone: it has not stopped gracefully\n"
            "  etcd, redis, zookeeper, consul\n"
            "               its first URL for these clients\n"
            "  warnings     unsafe settings and unusable files\n"
            "\n"
            "status --check explains the warnings. A gateway that cannot register is not listed.",
    .example = "  $ conclave gateway list -w table\n"
               "  GATEWAY   STATE    VERSION  ETCD\n"
               "  gw1:2379  running  0.8.0    https://10.0.0.11:2379\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_list,
};

const struct subcommand subcommand_gateway_forget = {
    .name = "gateway forget",
    .words = "NAME",
    .summary = "stop reporting a gateway that is gone for good",
    .help = "A gateway that has not stopped gracefully is reported for a week, or until one "
            "with its name registers. This ends that at once. A secure cluster requires the "
            "permissions read and write for the gateway's prefix.",
    .example = "  $ conclave gateway forget gw2:2379\n",
    .exits = 1u << EXIT_UNSURE | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED | 1u << EXIT_ABSENT,
    .run_words = run_forget,
};
