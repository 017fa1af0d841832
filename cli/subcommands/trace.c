// conclave trace: shows where the time of one operation goes.
//
// Acquires and releases a lock of its own, again and again. Meanwhile it reads the traces of the
// nodes (conclave/trace.h). An answer and its trace have the same number. So for each traced
// operation we know the total time and the time inside the leader; the difference was spent
// outside. With --observe it sends no operations, and reads the traces of other clients' requests.
#include <stddef.h>

#include "clocks.h"
#include "survey.h"

#define ROUND_MS      10u    // short enough: nodes keep traces for a second
#define TTL_MS        10000u // of the lease, in case this program is killed
#define ANSWERS       65536u // kept until their traces arrive: enough for more than a second
#define NAMES_MAX     1000u  // more than any number of groups needs
#define SAMPLES_MAX   1000000u
#define WAIT_LIMIT_MS 60000u // longest time to collect the requested number

// In the order of the output. The parts up to ANSWER follow one another; REPLICA and DISK run in
// parallel with COMMIT.
enum part { NETWORK, QUEUE, STEP, SEND, COMMIT, APPLY, ANSWER, WHOLE, REPLICA, DISK, PARTS };

struct hop_samples {
    uint64_t (*ns)[PARTS];
    size_t count, room;
};

struct traced_node {
    struct trace_run *tracer;
    uint32_t endpoint;
    bool open;
    uint64_t next; // number of the next trace to request
};

struct trace_answer {
    uint64_t index, whole_ns;
};

struct trace_run {
    char denial[CONCLAVE_ERROR_BYTES]; // why a node gives no traces
    struct cli *cli;
    uint64_t count, observe_ms; // from the options; observe_ms 0: send own operations
    uint64_t lease;
    struct conclave_grant grant; // zeros: not held
    uint32_t names;              // number of names tried
    char name[48];
    uint64_t asked_ns;
    enum conclave_status status;  // of the previous operation
    struct trace_answer *answers; // by index
    struct traced_node nodes[CONCLAVE_ENDPOINTS_MAX];
    struct hop_samples leader, follower;
    const struct health_group *group; // with the leader's times for each follower
};

static uint64_t now_ns(void) {
    return clock_read_ns(CLOCK_MONOTONIC);
}

// ---------------------------------------------------------------- own operations

static void start_operation(struct trace_run *tracer);

static void choose_name(struct trace_run *tracer) {
    (void)snprintf(tracer->name, sizeof tracer->name, "conclave-trace/%ju/%u",
                   (uintmax_t)tracer->lease, tracer->names++);
}

static void told_operation(void *context, const struct conclave_result *result) {
    struct trace_run *tracer = context;
    tracer->answers[result->index % ANSWERS] =
        (struct trace_answer){.index = result->index, .whole_ns = now_ns() - tracer->asked_ns};
    tracer->status = result->status;
    // We talk to one group only, so try names until one belongs to it.
    if (result->status == CONCLAVE_OTHER_GROUP && tracer->names < NAMES_MAX) {
        choose_name(tracer);
        start_operation(tracer);
    }
    if (result->status != CONCLAVE_OK) return;
    tracer->grant = result->grant;
    start_operation(tracer);
}

static void start_operation(struct trace_run *tracer) {
    const struct conclave_grant_options lock = {.lease = tracer->lease};
    tracer->asked_ns = now_ns();
    tracer->status = tracer->grant.id
                         ? conclave_grant_release_start(&tracer->grant, told_operation, tracer)
                         : conclave_grant_acquire_start(tracer->cli->handle, tracer->name, &lock,
                                                        told_operation, tracer);
}

// ---------------------------------------------------------------- traces

static uint64_t *add_sample(struct hop_samples *samples) {
    if (samples->count == samples->room) {
        samples->room = samples->room ? 2 * samples->room : 1024;
        samples->ns = allocated(reallocarray(samples->ns, samples->room, sizeof *samples->ns));
    }
    // cppcheck-suppress nullPointerRedundantCheck ; output_no_memory() does not return
    return samples->ns[samples->count++];
}

static void take_trace(struct trace_run *tracer, const struct conclave_trace *trace) {
    const struct trace_answer *answer = &tracer->answers[trace->index % ANSWERS];
    struct hop_samples *samples = trace->follower ? &tracer->follower : &tracer->leader;
    bool own = !tracer->observe_ms && !trace->follower;
    if (own && answer->index != trace->index) return; // another client's
    if (samples->count == SAMPLES_MAX) return;
    uint64_t *ns = add_sample(samples), inside_ns = 0;
    for (int hop = 0; hop <= CONCLAVE_HOP_ANSWER; hop++) {
        ns[QUEUE + hop] = trace->hop_ns[hop];
        inside_ns += trace->hop_ns[hop];
    }
    ns[REPLICA] = trace->hop_ns[CONCLAVE_HOP_REPLICA];
    ns[DISK] = trace->hop_ns[CONCLAVE_HOP_DISK];
    // Small differences between clocks must not make the time outside negative.
    ns[WHOLE] = own && answer->whole_ns > inside_ns ? answer->whole_ns : inside_ns;
    ns[NETWORK] = ns[WHOLE] - inside_ns;
}

static void ask_for_traces(struct traced_node *node);

static void told_traces(void *context, const struct conclave_result *result) {
    struct traced_node *node = context;
    node->open = false;
    if (result->status == CONCLAVE_DENIED && conclave_problem(node->tracer->cli->handle))
        (void)snprintf(node->tracer->denial, sizeof node->tracer->denial, "%s",
                       conclave_problem(node->tracer->cli->handle));
    if (result->status != CONCLAVE_OK) return;
    node->next = result->next;
    for (uint32_t i = 0; i < result->listed; i++) take_trace(node->tracer, &result->traces[i]);
    if (result->listed) ask_for_traces(node); // there may be more
}

static void ask_for_traces(struct traced_node *node) {
    node->open = conclave_node_traces_start(node->tracer->cli->handle, node->endpoint, node->next,
                                            told_traces, node) == CONCLAVE_OK;
}

// One round: asks for traces, and processes everything that arrives.
static void ask_next_node(struct trace_run *tracer) {
    uint32_t count = conclave_endpoint_count(tracer->cli->handle);
    for (uint32_t i = 0; i < count; i++)
        if (!tracer->nodes[i].open) ask_for_traces(&tracer->nodes[i]);
    conclave_pump(tracer->cli->handle, ROUND_MS);
}

static enum conclave_status collect_traces(struct trace_run *tracer) {
    struct conclave_lease_options keep = {.ttl_ms = TTL_MS};
    uint64_t wait_limit_ms = tracer->observe_ms;
    for (uint32_t i = 0; i < CONCLAVE_ENDPOINTS_MAX; i++)
        tracer->nodes[i] =
            (struct traced_node){.tracer = tracer, .endpoint = i, .next = UINT64_MAX};
    if (!tracer->observe_ms) {
        wait_limit_ms = WAIT_LIMIT_MS;
        tracer->status = conclave_lease_open(tracer->cli->handle, &keep, &tracer->lease);
        if (tracer->status != CONCLAVE_OK) return tracer->status;
        choose_name(tracer);
        start_operation(tracer);
    }
    uint64_t began_ns = now_ns(), silent_ms = cli_timeout_ms(tracer->cli, 5000);
    for (uint64_t ms = 0; ms < wait_limit_ms && tracer->status == CONCLAVE_OK;
         ms = (now_ns() - began_ns) / MS_NS) {
        if (tracer->denial[0] != 0) break;
        if (!tracer->observe_ms && tracer->leader.count >= tracer->count) break;
        if (!tracer->observe_ms && tracer->leader.count == 0 && ms > silent_ms) break;
        ask_next_node(tracer);
    }
    enum conclave_status status = tracer->status; // open operations end with the lease
    if (tracer->lease) (void)conclave_lease_close(tracer->cli->handle, tracer->lease);
    return status;
}

// ---------------------------------------------------------------- printing

static const struct column columns[] = {
    {"node", "NODE", COLUMN_TEXT, false},    {"hop", "HOP", COLUMN_TEXT, false},
    {"p50_ns", "P50", COLUMN_NS, false},     {"p99_ns", "P99", COLUMN_NS, false},
    {"max_ns", "MAX", COLUMN_NS, false},     {"mean_ns", NULL, COLUMN_NS, false},
    {"share", "SHARE", COLUMN_SHARE, false}, {NULL, NULL, COLUMN_TEXT, false},
};
enum { NODE, HOP, P50, P99, MAX, MEAN, SHARE };

static const struct hop_row {
    const char *node, *hop;
    enum part part;
} rows[] = {
    {NULL, "network", NETWORK},   {"leader", "queue", QUEUE},     {"leader", "step", STEP},
    {"leader", "send", SEND},     {"leader", "commit", COMMIT},   {"leader", "apply", APPLY},
    {"leader", "answer", ANSWER}, {NULL, "whole", WHOLE},         {"leader", "replica", REPLICA},
    {"leader", "disk", DISK},     {"follower", "queue", QUEUE},   {"follower", "step", STEP},
    {"follower", "disk", COMMIT}, {"follower", "answer", ANSWER},
};
#define FOLLOWER_ROWS 10u // from here on

static int compare_numbers(const void *a, const void *b) {
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static uint64_t mean_of(const struct hop_samples *samples, enum part part) {
    uint64_t sum = 0;
    for (size_t i = 0; i < samples->count; i++) sum += samples->ns[i][part];
    return sum / samples->count;
}

static int compare_whole(const void *a, const void *b) {
    return compare_numbers((const uint64_t *)a + WHOLE, (const uint64_t *)b + WHOLE);
}

// The share of the total time, in percent. Uses only the middle half of the operations, so that a
// few very slow ones don't distort the picture. The samples are sorted by total time.
static uint64_t share_of(const struct hop_samples *samples, enum part part) {
    uint64_t sum = 0, whole = 0;
    for (size_t i = samples->count / 4; i < samples->count - samples->count / 4; i++) {
        sum += samples->ns[i][part];
        whole += samples->ns[i][WHOLE];
    }
    return whole ? (100 * sum + whole / 2) / whole : 0;
}

static void add_row(struct records *records, const struct hop_samples *samples,
                    const struct hop_row *row) {
    size_t count = samples->count;
    uint64_t *sorted = allocated(calloc(count, sizeof *sorted));
    for (size_t i = 0; i < count; i++) sorted[i] = samples->ns[i][row->part];
    qsort(sorted, count, sizeof *sorted, compare_numbers);
    struct cell *cells = records_add(records);
    if (row->node) cell_text(&cells[NODE], row->node);
    cell_text(&cells[HOP], row->hop);
    cell_number(&cells[P50], sorted[(count - 1) / 2]);
    cell_number(&cells[P99], sorted[(count - 1) * 99 / 100]);
    cell_number(&cells[MAX], sorted[count - 1]);
    cell_number(&cells[MEAN], mean_of(samples, row->part));
    free(sorted);
}

static bool is_timed(const struct health_group *group, uint32_t place) {
    return group->knows_followers && group->followers[place].p50_ns != 0;
}

static json_t *followers_json(const struct health_group *group) {
    json_t *list = json_array();
    for (uint32_t i = 0; i < group->members.count; i++) {
        if (!is_timed(group, i)) continue;
        json_t *item = json_pack("{s:i, s:I, s:I}", "node", group->members.list[i].id, "p50_ns",
                                 (json_int_t)group->followers[i].p50_ns, "p99_ns",
                                 (json_int_t)group->followers[i].p99_ns);
        if (json_array_append_new(list, item) != 0) output_no_memory();
    }
    return list;
}

// On standard error, because scripts read the table.
static void tell_of_followers(const struct health_group *group) {
    (void)fflush(stdout);
    for (uint32_t i = 0; i < group->members.count; i++) {
        if (!is_timed(group, i)) continue;
        output_error("note", "Follower %u confirms an entry after %.1fus (p50) and %.1fus (p99).",
                     group->members.list[i].id, group->followers[i].p50_ns / 1e3,
                     group->followers[i].p99_ns / 1e3);
    }
}

static void print_summary(const struct trace_run *tracer) {
    struct records records;
    qsort(tracer->leader.ns, tracer->leader.count, sizeof *tracer->leader.ns, compare_whole);
    records_begin(&records, columns);
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct hop_samples *samples = i < FOLLOWER_ROWS ? &tracer->leader : &tracer->follower;
        if (samples->count == 0 || (rows[i].part == NETWORK && tracer->observe_ms)) continue;
        add_row(&records, samples, &rows[i]);
        struct cell *cells = &records.cells[(records.count - 1) * records.column_count];
        if (i < FOLLOWER_ROWS && rows[i].part <= WHOLE)
            cell_number(&cells[SHARE], share_of(samples, rows[i].part));
    }
    if (output_manner.format == OUTPUT_JSON) {
        json_t *object =
            allocated(json_pack("{s:I, s:o}", "requests", (json_int_t)tracer->leader.count,
                                "followers", followers_json(tracer->group)));
        cli_print(&records, object, "hops");
        return;
    }
    records_print_table(&records); // also in the simple format, because people read this
    records_end(&records);
    tell_of_followers(tracer->group);
}

// ---------------------------------------------------------------- the subcommand

static enum exit_status show_traces(struct trace_run *tracer, enum conclave_status status) {
    if (status != CONCLAVE_OK)
        return cli_failed(tracer->cli, "The lock for the measurement", status);
    if (tracer->leader.count > 0) {
        print_summary(tracer);
        return EXIT_DONE;
    }
    if (tracer->denial[0] != 0)
        return fail_with(EXIT_ABSENT, "not_found", "No node reported a request. %s",
                         tracer->denial);
    return fail_with(EXIT_ABSENT, "not_found", "No node reported a request: %s.",
                     tracer->observe_ms
                         ? "there was no write, or the leader cannot be reached from here"
                         : "check that the leader can be reached from here, and that its release "
                           "supports traces");
}

// The addresses of the members that answer, with the leader first. "": no leader has answered.
static void list_members(const struct survey *survey,
                         char list[CONCLAVE_ENDPOINTS_MAX * ENDPOINT_TEXT_BYTES]) {
    const struct health_group *group = survey->groups;
    const struct health_node *leader = health_leader(group);
    *list = 0;
    if (!leader) return;
    uint32_t first = (uint32_t)(leader - group->nodes), listed = 0;
    for (uint32_t i = 0; i < group->count && listed < CONCLAVE_ENDPOINTS_MAX; i++) {
        const struct fanout_node *node = &survey->fanouts.list[0].nodes[(first + i) % group->count];
        if (node_answered(node) && node->node.cluster == leader->report.status.cluster)
            (void)sprintf(strchr(list, 0), "%s%s", listed++ ? "," : "", node->address);
    }
}

// Replaces cli->handle with one for all members that answer.
static enum exit_status open_members(struct cli *cli, const struct survey *survey) {
    char members[CONCLAVE_ENDPOINTS_MAX * ENDPOINT_TEXT_BYTES];
    struct conclave_options options = {.endpoints = members,
                                       .group = survey->groups[0].number,
                                       .timeout_ms = cli_timeout_ms(cli, 0),
                                       .operations = CONCLAVE_ENDPOINTS_MAX + 4,
                                       .leases = 2,
                                       .locks = 2};
    list_members(survey, members);
    if (!members[0]) options.endpoints = cli_endpoints(cli);
    cli_close(cli);
    return network_open(&cli->network, &options, &cli->handle);
}

static enum exit_status trace_members(struct trace_run *tracer, struct survey *survey) {
    survey_members(survey);
    enum exit_status exit_status = open_members(tracer->cli, survey);
    if (exit_status != EXIT_DONE) return exit_status;
    enum conclave_status status = collect_traces(tracer);
    survey_reports(survey);
    exit_status = show_traces(tracer, status);
    cli_close(tracer->cli); // here, because open operations still use the tracer
    return exit_status;
}

static int run_trace(struct cli *cli, struct args *args) {
    static struct survey survey;
    struct trace_run tracer = {.cli = cli, .count = 1000, .group = survey.groups};
    struct words words;
    int ends = cli_read(cli, args, &tracer, &words);
    if (ends >= 0) return ends;
    tracer.answers = allocated(calloc(ANSWERS, sizeof *tracer.answers));
    enum exit_status exit_status = survey_begin(&survey, cli);
    if (exit_status == EXIT_DONE) exit_status = trace_members(&tracer, &survey);
    survey_end(&survey);
    free(tracer.answers);
    free(tracer.leader.ns);
    free(tracer.follower.ns);
    return (int)exit_status;
}

#define AT(field) offsetof(struct trace_run, field)
static const struct option_spec options[] = {
    {0, "count", "N", OPTION_NUMBER, AT(count), 1, SAMPLES_MAX,
     "number of operations to trace (default 1000)"},
    {0, "observe", "DURATION", OPTION_MS, AT(observe_ms), 100, 3600000,
     "send no requests, and trace those of other clients for this long"},
    {0},
};
const struct subcommand subcommand_trace = {
    .name = "trace",
    .summary = "show where the time of one operation goes",
    .options = options,
    .help = "Acquires and releases a lock of its own, again and again, and measures these steps:\n"
            "  network  outside the leader, both ways: client, kernels and network\n"
            "  queue    from the arrival until the consensus thread reads it\n"
            "  step     until it is checked and in the log in memory\n"
            "  send     until it is sent to a follower\n"
            "  commit   until a majority of the nodes has stored it\n"
            "  apply    until it is executed and the answer is written\n"
            "  answer   until the answer is sent\n"
            "Two more run in parallel and begin at the end of step: replica ends when another node "
            "has stored it, disk when the leader has. The times of followers are those from a "
            "packet with entries to its answer. Below the table (JSON: in \"followers\") is the "
            "time that the leader waits for each follower. It needs a trace of at least a second.\n"
            "\n"
            "It asks all members. A node traces at most one request per millisecond: always if it "
            "has a status port, and otherwise while a client asks.",
    .example = "  $ conclave trace\n"
               "  $ conclave trace --observe 10s -w json | jq '.hops[3].p99_ns'\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_ABSENT,
    .run = run_trace,
};
