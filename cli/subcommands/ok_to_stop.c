// conclave member ok-to-stop: whether the cluster goes on serving if a node stops now. This file
// finds the node and repeats the question, which health_may_stop() answers.
#include <unistd.h>

#include "members.h"
#include "survey.h"
#include "view.h"

#define CATCH_UP_MS  1000u // for a disk that is only a moment behind the others
#define POLL_US      50000
#define ASK_AGAIN_US 200000
#define PROGRESS_MS  10000u
#define NO_ADDRESSES "The cluster has not stored its members' addresses yet: give the node's id."

struct stop_request {
    uint64_t wait_ms; // 0: not given
    const char *given;
    uint16_t id;           // 0: the node is given by its address, and not found yet
    bool has_port;         // in that address
    struct resolved found; // for it
    json_t *reasons;       // findings, of the last look
    bool is_final;         // waiting cannot change that answer
};

static void add_reason(void *context, const struct health_finding *finding) {
    json_t *reasons = context, *reason = view_finding(finding);
    for (size_t i = 0; reason && i < json_array_size(reasons); i++) {
        if (!json_equal(json_array_get(reasons, i), reason)) continue;
        json_decref(reason);
        return;
    }
    if (json_array_append_new(reasons, reason) != 0) output_no_memory();
}

// ---------------------------------------------------------------- which node

static bool parse_node(struct stop_request *request, const char *given) {
    char text[NAMES_HOST_BYTES + 16];
    struct host_port name;
    struct names_lookup lookup = {0};
    uint64_t number;
    request->given = given;
    if (strspn(given, "0123456789") == strlen(given)) {
        if (!parse_number("NODE", given, 1, UINT16_MAX, &number)) return false;
        request->id = (uint16_t)number;
        return true;
    }
    bool is_bare_ipv6 = given[0] != '[' && strchr(given, ':') != strrchr(given, ':');
    (void)snprintf(text, sizeof text, is_bare_ipv6 ? "[%s]:1" : "%s:1", given);
    request->has_port = host_port_parse(given, &name) == HOST_PORT_GOOD;
    if (!request->has_port && host_port_parse(text, &name) != HOST_PORT_GOOD)
        return usage_refuse("'%s' is not a node: write its ID, HOST or HOST:PORT.", given);
    const struct names_timeout timeout = {.limit_ns = NAMES_TIMEOUT_MS * MS_NS};
    names_await(&lookup, &name, 1, timeout, &request->found);
    names_end(&lookup);
    if (request->found.count == 0)
        output_error("usage", "'%s' cannot be resolved: %s. Give the node's id instead.", given,
                     request->found.why);
    return request->found.count != 0;
}

static bool has_address(const struct stop_request *request, const char *address) {
    for (uint32_t i = 0; i < request->found.count; i++) {
        char text[ENDPOINT_TEXT_BYTES];
        endpoint_text(request->found.endpoints[i], text);
        size_t length = request->has_port ? sizeof text : (size_t)(strrchr(text, ':') - text) + 1;
        if (strncmp(text, address, length) == 0) return true;
    }
    return false;
}

static uint32_t count_answers(const struct health_group *group) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->count; i++) count += health_has_answered(&group->nodes[i]);
    return count;
}

// A typing error must not get the answer yes, which any node outside the cluster would get.
static enum exit_status find_node(struct stop_request *request, const struct survey *survey) {
    const struct health_group *group = survey->groups;
    uint16_t id = 0;
    if (group->members.count == 0) return EXIT_DONE; // the answer is no
    for (uint32_t i = 0; i < group->count; i++) {
        uint16_t other = group->nodes[i].id;
        bool matches = request->found.count != 0
                           ? has_address(request, survey->fanouts.list->nodes[i].address)
                           : other == request->id;
        if (!matches || other == 0 || other == id) continue;
        if (id != 0)
            return usage_error("Nodes %u and %u both run on %s: give an id, or HOST:PORT.", id,
                               other, request->given);
        id = other;
    }
    if (id != 0) request->id = id;
    if (id != 0 || members_find(&group->members, request->id) ||
        (request->id != 0 && members_have_retired(&group->members, request->id)))
        return EXIT_DONE;
    if (request->id == 0 && group->members.version == 0 &&
        count_answers(group) < group->members.count) {
        add_reason(request->reasons,
                   &(struct health_finding){.kind = HEALTH_NEEDED, .sentence = NO_ADDRESSES});
        return EXIT_UNHEALTHY;
    }
    return fail_with(EXIT_ABSENT, "absent",
                     "The cluster has no member %s: see 'conclave member list'.", request->given);
}

// ---------------------------------------------------------------- the answer

static enum exit_status check_node(struct stop_request *request, struct survey *survey) {
    for (uint64_t until_ms = loop_now_ms() + CATCH_UP_MS;; survey_reports(survey)) {
        json_array_clear(request->reasons);
        enum health_stop answer =
            health_may_stop(&survey->cluster, request->id, add_reason, request->reasons);
        request->is_final = answer == HEALTH_STOP_NEVER;
        if (answer == HEALTH_STOP_NOW) return EXIT_DONE;
        if (request->is_final || loop_now_ms() >= until_ms) return EXIT_UNHEALTHY;
        (void)usleep(POLL_US);
    }
}

// A node that refills its disk may lack the caller's identity, but then others report.
static enum exit_status check_denials(const struct survey *survey) {
    bool denied = false;
    for (uint32_t i = 0; i < survey->groups->count; i++) {
        if (survey->answers[0][i].has_report) return EXIT_DONE;
        denied |= survey->answers[0][i].denies_report;
    }
    if (denied)
        output_error("denied", "The nodes refuse to report to this identity. It needs no role, but "
                               "must exist and not be revoked: see 'conclave identity list'.");
    return denied ? EXIT_REFUSED : EXIT_DONE;
}

// EXIT_UNHEALTHY: not now. Until `until_ms`, a cluster that is silent gives the same.
static enum exit_status ask_once(struct cli *cli, struct stop_request *request, uint64_t until_ms) {
    static struct survey survey;
    cli_close(cli);
    json_array_clear(request->reasons);
    enum exit_status status = survey_begin(&survey, cli);
    if (status == EXIT_DONE && count_answers(survey.groups) == 0)
        status = loop_now_ms() < until_ms && !fanout_find_refusal(&survey.fanouts)
                     ? EXIT_UNHEALTHY
                     : fanout_reached(cli, &survey.fanouts);
    if (status == EXIT_DONE) survey_check(&survey);
    if (status == EXIT_DONE) status = check_denials(&survey);
    if (status == EXIT_DONE) status = find_node(request, &survey);
    if (status == EXIT_DONE) status = check_node(request, &survey);
    survey_end(&survey);
    return status;
}

static void print_reasons(const struct stop_request *request, const char *label) {
    for (size_t i = 0; i < json_array_size(request->reasons); i++) {
        const json_t *reason = json_array_get(request->reasons, i);
        output_error(json_string_value(json_object_get(reason, "kind")), "%s%s", label,
                     json_string_value(json_object_get(reason, "sentence")));
    }
}

static void print_answer(const struct stop_request *request, bool may_stop) {
    if (output_manner.format == OUTPUT_JSON) {
        output_json(json_pack("{so sb sO}", "node",
                              request->id ? json_integer(request->id) : json_null(), "ok_to_stop",
                              may_stop, "problems", request->reasons));
        return;
    }
    print_reasons(request, may_stop ? "Warning: " : "");
    if (may_stop) (void)printf("Node %u may be stopped.\n", request->id);
}

static enum exit_status await_answer(struct cli *cli, struct stop_request *request) {
    uint64_t until_ms = loop_now_ms() + request->wait_ms, told_ms = loop_now_ms();
    for (;; (void)usleep(ASK_AGAIN_US)) {
        enum exit_status status = ask_once(cli, request, until_ms);
        if (status != EXIT_UNHEALTHY || request->is_final) return status;
        if (loop_now_ms() >= until_ms) return request->wait_ms ? EXIT_WAITED : status;
        if (loop_now_ms() - told_ms < PROGRESS_MS) continue;
        told_ms = loop_now_ms();
        if (json_array_size(request->reasons) == 0)
            output_error("timeout", "Waiting: no node answers.");
        print_reasons(request, "Waiting: ");
    }
}

static int run_ok_to_stop(struct cli *cli, struct args *args) {
    struct stop_request request = {0};
    struct words words;
    int ends = cli_read(cli, args, &request, &words);
    if (ends >= 0) return ends;
    if (!parse_node(&request, words.word[0])) return EXIT_USAGE;
    request.reasons = allocated(json_array());
    cli->group = NULL; // a node stops in all groups
    enum exit_status status = await_answer(cli, &request);
    if (status == EXIT_DONE || json_array_size(request.reasons) != 0)
        print_answer(&request, status == EXIT_DONE);
    json_decref(request.reasons);
    return (int)status;
}

static const struct option_spec options[] = {
    {0, "wait", "DURATION", OPTION_MS, offsetof(struct stop_request, wait_ms), 1,
     CONCLAVE_TTL_MS_MAX, "wait this long for the answer yes, and then exit with status 4"},
    {0},
};
const struct subcommand subcommand_member_ok_to_stop = {
    .name = "member ok-to-stop",
    .words = "NODE",
    .summary = "tell whether the cluster goes on serving if a node stops now",
    .options = options,
    .help = "NODE is an id, HOST or HOST:PORT. The exit status is 0 if a quorum of the other "
            "voters works in every group: they answer this command, have stored the log, have room "
            "on their disks, and reach each other. It is also 0 for a node that does not vote. "
            "Otherwise it is 15. With fewer than three voters, --wait does not wait.\n"
            "\n"
            "The command reserves nothing, so stop one node at a time.",
    .example =
        "  $ conclave member ok-to-stop 2 --wait 10m && ssh host2 systemctl restart conclave\n",
    .exits = 1u << EXIT_WAITED | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED | 1u << EXIT_ABSENT |
             1u << EXIT_UNHEALTHY,
    .run = run_ok_to_stop,
};
