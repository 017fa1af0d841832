// Collects what the nodes say about themselves, for the health checks. See survey.h.
#include "survey.h"

#include <conclave/call.h>
#include <time.h>
#include <unistd.h>

#include "byzantine.h"

// Nodes are asked at slightly different times, and followers apply entries a little later than their
// leader. So a node is behind only if it does not catch up within this time.
#define CATCH_UP_MS  1000u
#define ASK_EVERY_MS 50u

static_assert(sizeof((struct conclave_member *)0)->address >= ENDPOINT_TEXT_BYTES, "it fits");
static_assert(FANOUT_NODES_MAX == HEALTH_NODES_MAX, "each node is checked");

// ---------------------------------------------------------------- questions

static void on_report(void *context, const struct conclave_result *result) {
    struct survey_answers *answers = context;
    answers->from->open = false;
    answers->denies_report = result->status == CONCLAVE_DENIED;
    answers->has_report = result->status == CONCLAVE_OK &&
                          wire_report_read(&answers->report, result->value, result->value_length);
}

static void on_settings(void *context, const struct conclave_result *result) {
    struct survey_answers *answers = context;
    size_t length = result->status == CONCLAVE_OK ? strnlen(result->value, CONCLAVE_VALUE_MAX) : 0;
    answers->from->open = false;
    answers->denies_settings = result->status == CONCLAVE_DENIED;
    if (length != 0) memcpy(answers->settings, result->value, length);
    answers->settings[length] = 0;
}

static void on_waits(void *context, const struct conclave_result *result) {
    struct survey_answers *answers = context;
    struct waited_locks *waits = &answers->waits;
    answers->from->open = false;
    answers->has_waits = result->status == CONCLAVE_OK;
    waits->count = min_u64(result->value_length / sizeof *waits->list, WIRE_WAITS_MAX);
    if (waits->count != 0) memcpy(waits->list, result->value, waits->count * sizeof *waits->list);
}

static void on_traces(void *context, const struct conclave_result *result) {
    ((struct survey_answers *)context)->from->open = false;
}

// Only the nodes that have told their status are asked, so that a silent one costs time only once.
static void ask_all(struct survey *survey, struct conclave_request request, conclave_done_fn done) {
    for (uint32_t g = 0; g < survey->fanouts.count; g++) {
        struct fanout *fanout = &survey->fanouts.list[g];
        for (uint32_t i = 0; i < fanout->count; i++) {
            struct fanout_node *node = survey->answers[g][i].from = &fanout->nodes[i];
            node->open =
                node_answered(node) &&
                conclave_call(node->handle, &request, done, &survey->answers[g][i]) == CONCLAVE_OK;
        }
    }
    fanout_wait(&survey->fanouts);
}

// ---------------------------------------------------------------- the results

static const char *handshake_failure(const struct fanout_node *node) {
    const char *problem =
        node->handle && !node_answered(node) ? conclave_problem(node->handle) : NULL;
    return problem && strstr(problem, "The handshake") == problem ? problem : NULL;
}

static void describe_node(struct health_node *to, const struct fanout_node *from,
                          const struct survey_answers *answers, bool is_byzantine) {
    *to = (struct health_node){.endpoint = from->endpoint,
                               .id = node_answered(from) || from->member == 0 ? from->node.node
                                                                              : from->member,
                               .named = from->named,
                               .failure = handshake_failure(from)};
    if (!node_answered(from)) return;
    to->answer = answers->has_report ? HEALTH_REPORT : HEALTH_STATUS;
    to->report = answers->has_report ? answers->report : survey_report_from_status(from);
    if (is_byzantine) to->report.status.flags |= WIRE_STATUS_BFT; // only a report has this flag
    to->settings = answers->settings[0] ? answers->settings : NULL;
    to->denies_settings = answers->denies_settings;
    to->links = from->links;
}

static void describe_groups(struct survey *survey) {
    survey->cluster.wall_s = (uint64_t)time(NULL);
    for (uint32_t g = 0; g < survey->fanouts.count; g++) {
        const struct fanout *fanout = &survey->fanouts.list[g];
        struct health_group *group = &survey->groups[g];
        group->number = fanout->group;
        group->count = fanout->count;
        for (uint32_t i = 0; i < fanout->count; i++)
            describe_node(&group->nodes[i], &fanout->nodes[i], &survey->answers[g][i],
                          survey->is_byzantine);
        health_take_members(group);
        const struct health_node *leader = health_leader(group);
        const struct survey_answers *led =
            leader ? &survey->answers[g][leader - group->nodes] : NULL;
        group->waits = led && led->has_waits ? &led->waits : NULL;
    }
}

static void forget_answers(struct survey *survey) {
    memset(survey->answers, 0, survey->fanouts.count * sizeof *survey->answers);
}

void survey_reports(struct survey *survey) {
    forget_answers(survey);
    ask_all(survey, (struct conclave_request){.operation = CONCLAVE_OP_NODE_REPORT}, on_report);
    describe_groups(survey);
}

enum exit_status survey_begin(struct survey *survey, struct cli *cli) {
    survey->cli = cli;
    enum exit_status exit_status = fanout_ask(cli, &survey->fanouts, ask_for_status);
    survey->is_byzantine = exit_status == EXIT_DONE && cli_is_byzantine(cli);
    survey->cluster =
        (struct health_cluster){.groups = survey->groups, .count = survey->fanouts.count};
    for (uint32_t g = 0; g < survey->fanouts.count; g++) survey->groups[g].due = 0;
    forget_answers(survey);
    describe_groups(survey);
    return exit_status;
}

void survey_end(struct survey *survey) {
    fanout_close(&survey->fanouts);
}

// ---------------------------------------------------------------- members

// This also shows whether the leader answers reads.
static void ask_leader_for_members(struct survey *survey, struct conclave_members *members) {
    struct conclave_members listed;
    enum conclave_status status = conclave_member_list(survey->cli->handle, &listed);
    if (status == CONCLAVE_OK && listed.count != 0) *members = listed;
    survey->cluster.leader_silent = status == CONCLAVE_TIMEOUT;
}

static struct conclave_members addresses_in(const struct wire_members *table) {
    struct conclave_members members = {.count = table->count};
    for (uint32_t i = 0; i < table->count; i++) {
        const struct wire_member *from = &table->list[i];
        members.list[i].id = from->id;
        if (from->port != 0)
            endpoint_text(endpoint_of_node(from->ip, from->port), members.list[i].address);
    }
    return members;
}

static void find_members(struct survey *survey, bool must_ask_leader) {
    const struct health_group *group = survey->groups;
    survey_reports(survey);
    const struct wire_status *led = health_find_led(group);
    struct conclave_members members = addresses_in(&group->members);
    if (led && (must_ask_leader || members.count == 0)) ask_leader_for_members(survey, &members);
    if (members.count == 0) return;
    uint64_t cluster = led ? led->cluster : 0;
    fanout_follow_members(survey->cli, &survey->fanouts, cluster, &members);
    survey_reports(survey);
}

void survey_members(struct survey *survey) {
    find_members(survey, false);
}

static const struct health_node *choose_reporter(const struct health_group *group) {
    const struct health_node *leader = health_leader(group);
    if (leader && leader->answer == HEALTH_REPORT) return leader;
    for (uint32_t i = 0; i < group->count; i++)
        if (group->nodes[i].answer == HEALTH_REPORT) return &group->nodes[i];
    return NULL;
}

bool survey_voters(const struct survey *survey, struct conclave_members *voters) {
    const struct fanout *fanout = survey->fanouts.list;
    const struct health_node *reporter = choose_reporter(survey->groups);
    if (!reporter) return false;
    *voters = addresses_in(&reporter->report.members);
    for (uint32_t i = 0; i < voters->count; i++) {
        struct conclave_member *voter = &voters->list[i];
        voter->votes = true;
        voter->goal = CONCLAVE_GOAL_VOTER;
        voter->state = (enum conclave_member_state)reporter->report.followers[i].progress.state;
        voter->behind = reporter->report.followers[i].progress.behind;
        for (const struct fanout_node *n = fanout->nodes; n < fanout->nodes + fanout->count; n++)
            if (node_answered(n) && n->node.node == voter->id)
                memcpy(voter->address, n->address, sizeof n->address);
    }
    return true;
}

// ---------------------------------------------------------------- gateways

// The place of the leader, or else of a node that knows one. -1: there is none.
static int find_way_to_leader(const struct health_group *group) {
    const struct health_node *leader = health_leader(group);
    for (uint32_t i = 0; i < group->count; i++)
        if (leader ? leader == &group->nodes[i] : group->nodes[i].report.status.leader != 0)
            return (int)i;
    return -1;
}

// In the Byzantine mode, only a handle for all nodes can read. NULL: the endpoints lack some.
static conclave_t *choose_reader(struct survey *survey, uint32_t g, int place) {
    const struct fanout *fanout = &survey->fanouts.list[g];
    const struct fanout_node *node = &fanout->nodes[place];
    const struct survey_answers *answers = &survey->answers[g][place];
    if (node->node.nodes >= BFT_NODES_MIN && !answers->has_report)
        ask_all(survey, (struct conclave_request){.operation = CONCLAVE_OP_NODE_REPORT}, on_report);
    if (!answers->has_report || !(answers->report.status.flags & WIRE_STATUS_BFT))
        return node->handle;
    uint32_t named = 0;
    for (uint32_t i = 0; i < fanout->count; i++) named += fanout->nodes[i].named;
    return named >= node->node.nodes ? survey->cli->handle : NULL;
}

void survey_gateways(struct survey *survey) {
    survey->cluster.gateways = NULL;
    survey->cluster.lacks_gateways = false;
    survey->gateways.count = 0;
    survey->gateways.is_cut = false;
    for (uint32_t g = 0; g < survey->fanouts.count; g++) {
        int place = find_way_to_leader(&survey->groups[g]);
        if (place < 0 || survey->cluster.leader_silent) return;
        const struct fanout_node *node = &survey->fanouts.list[g].nodes[place];
        if (node->node.keys == 0) continue;
        conclave_t *reader = choose_reader(survey, g, place);
        survey->cluster.lacks_gateways =
            !reader || gateways_read(reader, &survey->gateways) != CONCLAVE_OK;
        if (survey->cluster.lacks_gateways) return;
    }
    survey->cluster.gateways = &survey->gateways;
}

// ---------------------------------------------------------------- a thorough look

static void set_due(struct survey *survey) {
    for (uint32_t g = 0; g < survey->fanouts.count; g++)
        survey->groups[g].due = health_highest_commit(&survey->groups[g]);
}

static void ask_for_status_again(struct survey *survey, bool also_silent) {
    for (struct fanout *f = survey->fanouts.list; f < survey->fanouts.list + survey->fanouts.count;
         f++)
        for (struct fanout_node *node = f->nodes; node < f->nodes + f->count; node++)
            if (node->handle && (also_silent || node_answered(node))) ask_for_status(node);
    fanout_wait(&survey->fanouts);
}

static bool any_node_lags(const struct survey *survey) {
    for (const struct health_group *g = survey->groups; g < survey->groups + survey->fanouts.count;
         g++)
        for (uint32_t i = 0; i < g->count; i++)
            if (health_find_led(g) && health_lags(&g->nodes[i], g->due)) return true;
    return false;
}

static void ask_for_settings(struct survey *survey) {
    ask_all(survey, (struct conclave_request){.operation = CONCLAVE_OP_NODE_SETTINGS}, on_settings);
    survey->cluster.thorough = true;
    describe_groups(survey);
}

void survey_check(struct survey *survey) {
    find_members(survey, true);
    set_due(survey);
    uint64_t until_ms = loop_now_ms() + CATCH_UP_MS;
    for (bool first = true; loop_now_ms() < until_ms && any_node_lags(survey); first = false) {
        if (!first) (void)usleep(ASK_EVERY_MS * 1000);
        ask_for_status_again(survey, false);
        survey_reports(survey);
    }
    ask_for_settings(survey);
    survey_gateways(survey);
}

void survey_again(struct survey *survey) {
    if (survey->cluster.thorough) { // not the first time
        set_due(survey);
        ask_for_status_again(survey, true);
    }
    survey->cluster.leader_silent = false;
    find_members(survey, false);
    ask_all(
        survey,
        (struct conclave_request){.operation = CONCLAVE_OP_NODE_TRACES, .first_trace = UINT64_MAX},
        on_traces);
    ask_all(survey, (struct conclave_request){.operation = CONCLAVE_OP_NODE_WAITS}, on_waits);
    ask_for_settings(survey);
    survey_gateways(survey);
}
