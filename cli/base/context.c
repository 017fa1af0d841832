// What subcommands share: global options, opening the cluster, printing failures. See context.h.
#include "context.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "change.h"
#include "command.h"
#include "core_dumps.h"
#include "key_name.h"

#define AT(field) offsetof(struct cli, field)
const struct option_spec cli_options[] = {
    {'e', "endpoints", "HOST:PORT,...", OPTION_TEXT, AT(endpoints), 0, 0,
     "the cluster's nodes (default: CONCLAVE_ENDPOINTS; if that is not set, " CLI_ENDPOINTS_DEFAULT
     ")",
     .last_counts = true},
    {0, "credentials", "FILE", OPTION_TEXT, AT(network.credentials), 0, 0,
     "for a secure cluster: your certificate and key, or pre-shared key (default: "
     "CONCLAVE_CREDENTIALS)",
     .last_counts = true},
    {0, "timeout", "DURATION", OPTION_MS, AT(timeout_ms), 1, CONCLAVE_TTL_MS_MAX,
     "time limit for one operation, including retries (default 5s; 1s for status and counters)",
     .last_counts = true},
    {0, "group", "N", OPTION_TEXT, AT(group), 0, 0,
     "in a cluster with several groups: the group to ask, from 0, if no NAME determines it"},
    {0, "eal", "ARGS", OPTION_TEXT, AT(network.options.eal), 0, 0,
     "use a DPDK port with these EAL arguments instead of a kernel socket; needs --address"},
    {0, "device", "NAME,...", OPTION_TEXT, AT(network.options.device), 0, 0,
     "with --eal: the DPDK devices (default: the only one)"},
    {0, "address", "IP[/BITS][:PORT]", OPTION_TEXT, AT(network.options.address), 0, 0,
     "with --eal: this client's own address"},
    {0, "gateway", "IP", OPTION_TEXT, AT(network.options.gateway), 0, 0,
     "with --eal: the router to nodes in other subnets"},
    {0, "vlan", "ID", OPTION_NUMBER, AT(network.vlan), 0, 4094,
     "with --eal: tag all frames with this VLAN (default: 0, no tags)"},
    {0, "dscp", "N", OPTION_NUMBER, AT(network.dscp), 0, 63,
     "with --eal: the DSCP value of all packets (default 0)"},
    {0, "take-over", NULL, OPTION_FLAG, AT(network.options.take_over), 0, 0,
     "with --eal: also use a ConnectX port that the host uses, and so cut the host off"},
    {'h', "help", NULL, OPTION_FLAG, AT(help), 0, 0, "show this help, or the help of a subcommand"},
    {0},
};
const struct option_spec output_options[] = {
    {'w', "write-out", OUTPUT_FORMATS, OPTION_CHOICE, offsetof(struct output_manner, format), 0, 0,
     "output format (default simple); with json, errors are JSON too, on standard error",
     .last_counts = true},
    {0, "hex", NULL, OPTION_FLAG, offsetof(struct output_manner, hex), 0, 0,
     "read and print values as hexadecimal digits"},
    {0, "escapes", NULL, OPTION_FLAG, offsetof(struct output_manner, escapes), 0, 0,
     "read and print the names of keys with escapes: \\xHH for any byte, \\\\ for a backslash"},
    {0},
};

// ---------------------------------------------------------------- words

static int check_count(const struct subcommand *subcommand, const struct words *words) {
    struct subcommand_word word;
    int n = 0;
    for (; subcommand_word(subcommand, n, &word); n++) {
        if (word.many && words->count > n) return -1;
        if (n < words->count || word.optional) continue;
        return usage_error("%.*s is missing: see conclave %s --help.", word.length, word.name,
                           subcommand->name);
    }
    if (words->count <= n) return -1;
    return usage_error("Unexpected argument '%s'.%s See conclave %s --help.", words->word[n],
                       subcommand_takes_command(subcommand) ? " To run a command, put -- before it."
                                                            : "",
                       subcommand->name);
}

// The other programs make keys, and read those of nodes and of other systems.
static bool may_read_keys(const struct cli *cli) {
    return network_has_credentials(&cli->network) || cli->program ||
           cli->subcommand->names == NAMES_FILES;
}

int cli_read(struct cli *cli, struct args *args, void *into, struct words *words) {
    args->sets[0] = (struct option_set){cli->subcommand->options, into};
    bool read = args_read(args, subcommand_takes_command(cli->subcommand), words);
    if (cli->help) {
        help_subcommand(cli->subcommand);
        return EXIT_DONE;
    }
    if (!read || !network_check(&cli->network)) return EXIT_USAGE;
    if (words->command && !words->command[0])
        return usage_error("A command is missing after '--': add one, or leave out '--'.");
    int ends = check_count(cli->subcommand, words);
    int error = ends < 0 && words->command ? command_find(words->command[0]) : 0;
    if (error) return command_refuse(words->command[0], error);
    if (ends < 0) ends = program_hand_over(cli);
    if (ends < 0 && may_read_keys(cli)) core_dumps_forbid();
    return ends;
}

// ---------------------------------------------------------------- the cluster

const char *cli_endpoints(const struct cli *cli) {
    return cli->endpoints ? cli->endpoints : CLI_ENDPOINTS_DEFAULT;
}

uint32_t cli_timeout_ms(const struct cli *cli, uint32_t otherwise) {
    return cli->timeout_ms ? (uint32_t)cli->timeout_ms : otherwise;
}

bool cli_take_group(const struct cli *cli, uint32_t *group) {
    uint64_t number = *group;
    if (cli->group && !parse_number("--group", cli->group, 0, CONCLAVE_GROUPS_MAX - 1, &number))
        return false;
    *group = (uint32_t)number;
    return true;
}

// Would these options open this handle? Assume no if it does not know the cluster yet.
static bool is_opened_by(conclave_t *handle, const struct conclave_options *options) {
    uint32_t groups = conclave_groups(handle), group = options->group;
    if (groups == 0) return false;
    if (options->name) group = conclave_group_of(options->name, groups);
    return conclave_group(handle) == group;
}

// A line of the shell with credentials of its own gets a handle of its own.
static struct kept_handles *usable_kept(const struct cli *cli) {
    return cli->network.credentials ? NULL : cli->kept;
}

static conclave_t *find_kept(const struct cli *cli, const struct conclave_options *options) {
    for (uint32_t i = 0; usable_kept(cli) && i < cli->kept->count; i++) {
        conclave_t *handle = cli->kept->list[i].handle;
        if (cli->kept->list[i].timeout_ms == options->timeout_ms &&
            strcmp(cli->kept->list[i].endpoints, options->endpoints) == 0 &&
            is_opened_by(handle, options))
            return handle;
    }
    return NULL;
}

static void keep_handle(struct cli *cli, const struct conclave_options *options) {
    struct kept_handles *kept = usable_kept(cli);
    if (!kept || kept->count == KEPT_HANDLES) return;
    char *endpoints = allocated(strdup(options->endpoints));
    kept->list[kept->count].handle = cli->handle;
    kept->list[kept->count].endpoints = endpoints;
    kept->list[kept->count++].timeout_ms = options->timeout_ms;
}

bool cli_keeps_handle(const struct cli *cli) {
    for (uint32_t i = 0; cli->kept && i < cli->kept->count; i++)
        if (cli->kept->list[i].handle == cli->handle) return true;
    return false;
}

void cli_close(struct cli *cli) {
    if (!cli_keeps_handle(cli)) conclave_close(cli->handle);
    cli->handle = NULL;
}

void cli_close_kept(struct kept_handles *kept) {
    for (uint32_t i = 0; i < kept->count; i++) {
        conclave_close(kept->list[i].handle);
        free(kept->list[i].endpoints);
    }
    kept->count = 0;
}

enum exit_status cli_open_with(struct cli *cli, struct conclave_options options) {
    if (!cli_take_group(cli, &options.group)) return EXIT_USAGE;
    options.endpoints = cli_endpoints(cli);
    options.timeout_ms = cli_timeout_ms(cli, 0); // the library's default
    cli->handle = find_kept(cli, &options);
    if (cli->handle) return EXIT_DONE;
    if (!options.operations) options.operations = PIPELINE_DEPTH; // lists read 24 pages at once
    if (!options.leases) options.leases = 2;
    if (!options.locks) options.locks = 2;
    enum exit_status opened = network_open(&cli->network, &options, &cli->handle);
    if (opened == EXIT_DONE) keep_handle(cli, &options);
    return opened;
}

enum exit_status cli_open(struct cli *cli) {
    return cli_open_with(cli, (struct conclave_options){0});
}

enum exit_status cli_open_for(struct cli *cli, const char *name) {
    return cli_open_with(cli, (struct conclave_options){.name = name});
}

enum exit_status cli_open_prefix(struct cli *cli, const char *prefix) {
    return key_open_prefix(cli, prefix, strlen(prefix));
}

bool cli_next_group(struct cli *cli) {
    struct conclave_options options = {.cluster = conclave_cluster(cli->handle),
                                       .groups = conclave_groups(cli->handle),
                                       .group = conclave_group(cli->handle) + 1};
    if (cli->one_group || options.group >= options.groups) return false;
    cli_close(cli);
    if (cli_open_with(cli, options) != EXIT_DONE)
        exit(EXIT_SYSTEM); // an incomplete list must not look complete
    return true;
}

const char *cli_endpoints_hint(const struct cli *cli) {
    if (cli->endpoints) return network_hint(&cli->network);
    return " Neither -e nor CONCLAVE_ENDPOINTS is set, so the default endpoints were "
           "used: " CLI_ENDPOINTS_DEFAULT ". To start a cluster there, run conclave dev.";
}

void cli_tell_waiting(const struct cli *cli) {
    const char *problem = conclave_problem(cli->handle);
    output_error("waiting", "The cluster does not answer yet; still waiting.%s%s%s",
                 problem ? " " : "", problem ? problem : "", cli_endpoints_hint(cli));
}

void failure_note(struct failure *failure, const struct conclave_result *result) {
    failure->status = result->status;
    if (result->status == CONCLAVE_OK) return;
    (void)snprintf(failure->reason, sizeof failure->reason, "%s",
                   result->reason ? result->reason : "");
}

static const char *reason_of(const struct cli *cli, const conclave_t *handle,
                             enum conclave_status status) {
    if (handle != cli->handle || status != cli->failure.status) return conclave_problem(handle);
    return cli->failure.reason[0] ? cli->failure.reason : NULL;
}

enum exit_status cli_failed(const struct cli *cli, const char *what, enum conclave_status status) {
    return cli_failed_with(cli, cli->handle, what, status);
}

enum exit_status cli_failed_with(const struct cli *cli, const conclave_t *handle, const char *what,
                                 enum conclave_status status) {
    const char *sentence = conclave_status_sentence(status);
    bool silent = status == CONCLAVE_TIMEOUT || status == CONCLAVE_UNKNOWN;
    bool refused =
        status == CONCLAVE_FULL || status == CONCLAVE_DENIED || status == CONCLAVE_UNAUTHENTICATED;
    const char *problem = silent || refused ? reason_of(cli, handle, status) : NULL;
    const char *hint = silent ? cli_endpoints_hint(cli) : "";
    if (silent && !*hint) hint = " conclave status shows the state of each node.";
    if (problem && status == CONCLAVE_TIMEOUT) { // the problem has better advice
        sentence = "No answer came in time; nothing was changed.";
    }
    if (problem && refused) sentence = status == CONCLAVE_FULL ? "Nothing was changed." : "Denied.";
    output_error(conclave_status_name(status), "%s: %s%s%s%s", what, sentence, problem ? " " : "",
                 problem ? problem : "", hint);
    return exit_status_of(status);
}

// The library refuses both of these at once, and sends nothing: any proof with Raft, and otherwise
// a name that is too long.
bool cli_is_byzantine(const struct cli *cli) {
    char name[CONCLAVE_NAME_MAX + 2] = "";
    struct conclave_proof proof;
    memset(name, 'x', CONCLAVE_NAME_MAX + 1);
    return conclave_proof_of_lock(cli->handle, name, 1, &proof) == CONCLAVE_TOO_LARGE;
}

enum exit_status cli_admin_failed(const struct cli *cli, const char *what,
                                  enum conclave_status status) {
    if (status != CONCLAVE_BAD_REQUEST) return cli_failed(cli, what, status);
    return fail_with(EXIT_REFUSED, "unsupported",
                     "%s needs a leader with a newer release, or a higher feature level. The level "
                     "rises when all nodes run this release at the same time, and none holds it: "
                     "see conclave upgrade status.",
                     what);
}

// ---------------------------------------------------------------- results

void answer_told(void *context, const struct conclave_result *result) {
    struct answer *answer = context;
    if (result->status == CONCLAVE_OK && answer->read) answer->read(answer->context, result);
    answer->result = *result;
    answer->told = true;
}

enum conclave_status answer_wait(struct cli *cli, struct answer *answer,
                                 enum conclave_status started) {
    if (started != CONCLAVE_OK) return started;
    while (!answer->told) {
        struct pollfd socket = {.fd = conclave_fd(cli->handle), .events = POLLIN};
        (void)poll(&socket, 1, conclave_timeout_ms(cli->handle));
        conclave_process(cli->handle);
    }
    return answer->result.status;
}

static void print_json(const struct records *records, json_t *object, const char *key) {
    json_t *array = records_json(records);
    if (object) {
        if (json_object_set_new(object, key, array) != 0) output_no_memory();
        output_json(object);
    } else if (records->count == 1) {
        output_json(json_incref(json_array_get(array, 0)));
        json_decref(array);
    } else {
        output_json(array);
    }
}

void cli_print(struct records *records, json_t *object, const char *key) {
    if (output_manner.format == OUTPUT_SIMPLE) records_print_simple(records);
    if (output_manner.format == OUTPUT_TABLE) records_print_table(records);
    if (output_manner.format == OUTPUT_JSON)
        print_json(records, object, key);
    else
        json_decref(object);
    records_end(records);
}

void cli_print_lines(struct records *records) {
    if (output_manner.format == OUTPUT_JSON) {
        json_t *array = records_json(records);
        for (size_t i = 0; i < records->count; i++) {
            output_json_line(json_incref(json_array_get(array, i)));
        }
        json_decref(array);
    } else {
        records_print_simple(records);
    }
    records_end(records);
    (void)fflush(stdout);
}
