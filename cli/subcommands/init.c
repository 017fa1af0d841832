// conclave cluster init: founds a cluster. Empty nodes cannot tell a new cluster from one that has
// lost its disks, so they wait for this order.
//
// Each node checks for itself that all members are empty, and stores no order. This command only
// chooses a moment at which all of them will agree, and says why there is none.
#include <conclave/call.h>
#include <unistd.h>

#include "fanout.h"
#include "feature_levels.h"

#define WAIT_MS      60000u
#define ASK_AGAIN_US 50000
#define PROGRESS_MS  5000u

struct founding {
    uint64_t wait_ms;
    bool has_ordered;   // a node may have acted on an order of this command
    char obstacle[400]; // of the last look
};

enum group_state { GROUP_BLOCKED, GROUP_EMPTY, GROUP_HAS_DATA, GROUP_SERVES };

#define EACH_NODE(fanout, one)                                                                     \
    for (struct fanout_node *one = (fanout)->nodes; one < (fanout)->nodes + (fanout)->count; one++)

static bool waits(const struct fanout_node *one, const char *reason) {
    return node_answered(one) && one->health.waits && strcmp(one->health.waits, reason) == 0;
}

// Nodes with other lists of members may all be empty.
static bool shows_data(const struct fanout_node *one) {
    if (!node_answered(one)) return false;
    return one->health.birth != 0 || one->node.durable != 0 || one->node.leader != 0 ||
           (one->health.waits && !waits(one, "bootstrap_off") && !waits(one, "first_start") &&
            !waits(one, "other_nodes") && !waits(one, "other_log_size"));
}

__attribute__((format(printf, 2, 3))) static enum group_state block(struct founding *founding,
                                                                    const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(founding->obstacle, sizeof founding->obstacle, format, arguments);
    va_end(arguments);
    return GROUP_BLOCKED;
}

// A majority is enough: each node asks the members that the endpoints lack.
static enum group_state examine_empty(struct founding *founding, struct fanout *fanout) {
    uint32_t answers = 0, voters = 0;
    EACH_NODE(fanout, one) {
        if (!node_answered(one))
            return block(founding, "%s does not answer. A new cluster needs all its nodes.",
                         one->endpoint);
        // As the first leader, it could begin with lower tokens than an earlier cluster had.
        if (one->release.level_newest < FEATURE_OPEN_LOCKS)
            return block(founding, "Node %u runs release %s: upgrade it.", one->node.node,
                         one->release.version);
        if (waits(one, "other_nodes") || waits(one, "other_log_size"))
            return block(founding, "The settings of nodes %u and %u differ: see conclave status.",
                         one->node.node, one->health.waits_for[0]);
        if (one->node.cluster != fanout->nodes->node.cluster)
            return block(founding, "%s and %s differ in [cluster] id.", fanout->nodes->endpoint,
                         one->endpoint);
        bool is_first = true;
        for (const struct fanout_node *other = fanout->nodes; other < one; other++)
            is_first &= other->node.node != one->node.node;
        answers += is_first;
        voters = one->node.nodes;
        if (voters != fanout->nodes->node.nodes)
            return block(founding, "%s and %s differ in [cluster] nodes.", fanout->nodes->endpoint,
                         one->endpoint);
    }
    if (answers > voters)
        return block(founding, "The endpoints name %u nodes, but [cluster] nodes has only %u.",
                     answers, voters);
    if (answers <= voters / 2)
        return block(founding, "The endpoints name only %u of the %u nodes: list them all.",
                     answers, voters);
    return GROUP_EMPTY;
}

static enum group_state examine_group(struct founding *founding, struct fanout *fanout) {
    const struct fanout_node *with_data = NULL;
    bool serves = false;
    EACH_NODE(fanout, one) {
        if (shows_data(one) && (!with_data || one->health.birth != 0)) with_data = one;
        serves |=
            node_answered(one) && one->node.leader == one->node.node && one->health.level != 0;
    }
    if (!with_data) return examine_empty(founding, fanout);
    if (founding->has_ordered)
        (void)block(founding, "The new cluster has no leader yet: see conclave status.");
    else
        (void)block(founding, "The cluster exists already, as node %u shows.",
                    with_data->node.node);
    return serves ? GROUP_SERVES : GROUP_HAS_DATA;
}

static void on_ordered(void *context, const struct conclave_result *result) {
    struct fanout_node *one = context;
    one->open = false;
    one->status = result->status;
}

// A node that has begun, or that has bootstrap = on, needs no order.
static void order_group(struct fanout *fanout) {
    const struct conclave_request request = {.operation = CONCLAVE_OP_NODE_INIT};
    EACH_NODE(fanout, one) {
        if (waits(one, "bootstrap_off"))
            one->open = conclave_call(one->handle, &request, on_ordered, one) == CONCLAVE_OK;
    }
}

static void read_answers(struct founding *founding, struct fanout *fanout) {
    (void)block(founding, "The nodes have not elected a leader yet: see conclave status.");
    EACH_NODE(fanout, one) {
        if (!waits(one, "bootstrap_off") && one->status == CONCLAVE_OK) continue;
        founding->has_ordered |= one->status == CONCLAVE_OK || one->status == CONCLAVE_TIMEOUT;
        if (one->status == CONCLAVE_MISMATCH && one->health.waits_for[0] != 0)
            (void)block(founding, "Node %u has no contact with node %u, which may have data.",
                        one->node.node, one->health.waits_for[0]);
        else if (one->status != CONCLAVE_OK && one->status != CONCLAVE_MISMATCH)
            (void)block(founding, "Node %u has not confirmed the order (%s).", one->node.node,
                        conclave_status_name(one->status));
    }
}

// An earlier command may have been interrupted, so some groups can have begun and others not.
static enum exit_status advance(struct founding *founding, struct fanouts *fanouts) {
    enum group_state states[CONCLAVE_GROUPS_MAX];
    uint32_t counts[GROUP_SERVES + 1] = {0};
    for (uint32_t g = 0; g < fanouts->count; g++)
        counts[states[g] = examine_group(founding, &fanouts->list[g])]++;
    if (!founding->has_ordered && counts[GROUP_HAS_DATA] + counts[GROUP_SERVES] == fanouts->count)
        return fail_with(EXIT_REFUSED, "refused",
                         "%s Nothing was changed. If it does not serve, see conclave status.",
                         founding->obstacle);
    if (counts[GROUP_SERVES] == fanouts->count) return EXIT_DONE;
    if (counts[GROUP_BLOCKED] != 0) return EXIT_WAITED;
    for (uint32_t g = 0; g < fanouts->count; g++)
        if (states[g] == GROUP_EMPTY) order_group(&fanouts->list[g]);
    fanout_wait(fanouts);
    if (fanout_find_refusal(fanouts))
        return fail_with(EXIT_REFUSED, "denied",
                         "Only an identity from [security] administrators can found a cluster. "
                         "Use the credentials that cluster/admin/env names.");
    for (uint32_t g = 0; g < fanouts->count; g++)
        if (states[g] == GROUP_EMPTY) read_answers(founding, &fanouts->list[g]);
    return EXIT_WAITED;
}

// EXIT_WAITED: not yet. Otherwise the result is final, and an error was printed.
static enum exit_status try_once(struct cli *cli, struct founding *founding) {
    static struct fanouts fanouts;
    cli_close(cli);
    enum exit_status status = fanout_ask(cli, &fanouts, ask_for_status);
    const struct fanout_node *refusal = status == EXIT_DONE ? fanout_find_refusal(&fanouts) : NULL;
    if (refusal)
        status = cli_failed_with(cli, refusal->handle, refusal->endpoint, refusal->status);
    else if (status == EXIT_DONE)
        status = advance(founding, &fanouts);
    fanout_close(&fanouts);
    return status;
}

// In containers, the nodes have no names before they run.
static void await_names(const struct cli *cli, uint64_t until_ms) {
    uint64_t tell_ms = min_u64(loop_now_ms() + PROGRESS_MS, until_ms);
    network_await_names(cli_endpoints(cli), tell_ms);
    if (loop_now_ms() < tell_ms || tell_ms == until_ms) return;
    output_error("timeout", "Waiting: No endpoint can be resolved yet: %s", cli_endpoints(cli));
    network_await_names(cli_endpoints(cli), until_ms);
}

static enum exit_status found_cluster(struct cli *cli, struct founding *founding) {
    uint64_t told_ms = loop_now_ms(), until_ms = told_ms + founding->wait_ms;
    await_names(cli, until_ms);
    for (;; (void)usleep(ASK_AGAIN_US)) {
        enum exit_status status = try_once(cli, founding);
        if (status != EXIT_WAITED) return status;
        if (loop_now_ms() >= until_ms) break;
        if (loop_now_ms() - told_ms < PROGRESS_MS) continue;
        told_ms = loop_now_ms();
        output_error("timeout", "Waiting: %s", founding->obstacle);
    }
    if (founding->has_ordered)
        return fail_with(EXIT_UNSURE, "timeout",
                         "The cluster may or may not have begun. %s It is safe to try again.",
                         founding->obstacle);
    return fail_with(EXIT_WAITED, "timeout", "No cluster was founded. %s%s", founding->obstacle,
                     cli_endpoints_hint(cli));
}

static int run_init(struct cli *cli, struct args *args) {
    struct founding founding = {.wait_ms = WAIT_MS};
    struct words words;
    int ends = cli_read(cli, args, &founding, &words);
    if (ends >= 0) return ends;
    cli->group = NULL; // a cluster begins in all groups
    enum exit_status status = found_cluster(cli, &founding);
    if (status != EXIT_DONE) return (int)status;
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:b}", "founded", true));
    else
        (void)puts("The cluster is founded, and has a leader.");
    return EXIT_DONE;
}

static const struct option_spec init_options[] = {
    {0, "wait", "DURATION", OPTION_MS, offsetof(struct founding, wait_ms), 1, CONCLAVE_TTL_MS_MAX,
     "how long to wait for the nodes and their first leader (default 1m)"},
    {0},
};
const struct subcommand subcommand_cluster_init = {
    .name = "cluster init",
    .summary = "found a new, empty cluster on running nodes",
    .options = init_options,
    .help = "Run it once, as an administrator, with all nodes as endpoints. It changes nothing "
            "while a node is silent, and is refused if any node has data.\n"
            "\n"
            "Nodes that have lost their disks wait in the same way. They need their disks or a "
            "restore, so keep this command out of scripts that run again.",
    .example = "  $ . cluster/admin/env && conclave cluster init\n",
    .exits = 1u << EXIT_WAITED | 1u << EXIT_UNSURE | 1u << EXIT_REFUSED,
    .run = run_init,
};
