// Scenarios of lost datagrams between nodes (consensus/raft/loss.c), and of full lines.
#include "node_report.h"
#include "scenarios.h"
#include "sim_net.h"

static const struct ask put = {.op = WIRE_OP_PUT, .name = "k"};
static const struct ask get = {WIRE_OP_GET, WIRE_SPACE_KEY, .name = "k"};

static uint64_t time_call(struct caller *c, const struct ask *ask) {
    uint64_t began_ns = c->scenario->sim->now_ns;
    GIVEN(c->scenario, caller_call(c, ask)->status == WIRE_OK);
    return c->scenario->sim->now_ns - began_ns;
}

static void lose_next(struct scenario *s, uint16_t from, uint16_t to, uint16_t type) {
    scenario_rule(s, (struct scenario_rule){from, to, type, .action = DROP, .times = 1});
}

// ---------------------------------------------------------------- one lost datagram

// So that no ordinary heartbeat helps.
static void pass_heartbeat(struct scenario *s) {
    scenario_run(s, 2);
    uint64_t context = raft_context(scenario_raft(s, 1));
    AWAIT(s, 50, raft_context(scenario_raft(s, 1)) > context);
    scenario_run(s, 2);
}

static void lose_in_call(struct caller *c, const struct ask *ask, uint16_t type) {
    struct scenario *s = c->scenario;
    pass_heartbeat(s);
    uint64_t usual_ns = time_call(c, ask);
    scenario_run(s, 2);
    lose_next(s, type == WIRE_APPEND ? 1 : 2, type == WIRE_APPEND ? 2 : 1, type);
    uint64_t ns = time_call(c, ask);
    GIVEN(s, s->rule_count == 0 && ns > usual_ns);
    MUST(s, ns <= 4 * usual_ns, "operation %u takes %lu us after a lost message of type %u",
         ask->op, (unsigned long)(ns / US_NS), type);
}

static void lose_commit_notice(struct caller *c) {
    struct scenario *s = c->scenario;
    const struct raft *leader = scenario_raft(s, 1);
    pass_heartbeat(s);
    uint64_t commit = raft_commit(leader);
    (void)caller_send(c, 1, &put);
    AWAIT(s, 5, raft_commit(leader) > commit);
    lose_next(s, 1, 2, WIRE_APPEND);
    AWAIT(s, 2, raft_commit(scenario_raft(s, 2)) > commit);
    GIVEN(s, s->rule_count == 0);
}

// So many followers are down that each request needs node 2.
static void lose_each_message(struct scenario *s, uint16_t nodes) {
    struct caller *c = scenario_cluster(s, nodes, LARGE_LOGS, 1);
    for (uint16_t id = nodes / 2 + 2; id <= nodes; id++) s->paused[id] = true;
    for (uint32_t i = 0; i < 20; i++) (void)time_call(c, &put);
    lose_in_call(c, &put, WIRE_APPEND);
    lose_in_call(c, &put, WIRE_APPEND_REPLY);
    lose_in_call(c, &get, WIRE_APPEND);
    lose_in_call(c, &get, WIRE_APPEND_REPLY);
    lose_commit_notice(c);
    scenario_settle(s);
}

void play_lost_message_in_memory(struct scenario *s) {
    s->sim->memory = true;
    lose_each_message(s, 3);
}

void play_lost_message_of_five(struct scenario *s) {
    lose_each_message(s, 5);
}

void play_lost_message_sealed(struct scenario *s) {
    scenario_seal(s);
    lose_each_message(s, 3);
}

// ---------------------------------------------------------------- copies

void play_slow_follower_gets_few_copies(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    s->paused[3] = true;
    sim_disk_set_slow(scenario_machine(s, 2)->disk, 0, SIM_MS);
    for (uint32_t i = 0; i < 1500; i++) {
        uint64_t asked = caller_send(c, 1, i % 2 == 0 ? &put : &get);
        s->paused[2] = sim_draw(s->sim, 20) == 0;
        if (s->paused[2]) scenario_run(s, 1 + (uint32_t)sim_draw(s->sim, 5));
        s->paused[2] = false;
        AWAIT(s, 50, caller_answer(c, asked) != NULL);
    }
    uint64_t early = scenario_counter(s, 1, "early_heartbeats");
    MUST(s, 100 * early < 2 * scenario_counter(s, 2, "frame.frames"),
         "%lu early heartbeats, although nothing was lost", (unsigned long)early);
    MUST(s, !raft_peer_is_lossy(scenario_raft(s, 1), 2), "a slow follower counts as lossy");
    scenario_settle(s);
}

struct tap { // on the link between nodes 1 and 3
    struct scenario *scenario;
    uint64_t entries, datagrams;
    uint16_t lossy_sender; // every tenth of its datagrams is lost. 0: none is
};

static bool pass_tap(void *context, uint64_t from, uint64_t to, const void *bytes,
                     uint32_t length) {
    struct tap *tap = context;
    uint64_t one = scenario_machine(tap->scenario, 1)->endpoint;
    uint64_t three = scenario_machine(tap->scenario, 3)->endpoint;
    if (!(from == one && to == three) && !(from == three && to == one)) return true;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;)
        if (head->type == WIRE_APPEND) tap->entries += ((const struct wire_append *)head)->count;
    return tap->lossy_sender != (from == one ? 1 : 3) || ++tap->datagrams % 10 != 0;
}

// The line's queue holds four frames, and the window 64. Each read has a new context.
void play_full_line_gets_few_copies(struct scenario *s) {
    static struct tap tap;
    tap = (struct tap){s};
    s->sim->busy = true;
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    const struct raft *leader = scenario_raft(s, 1);
    (void)time_call(c, &put);
    uint64_t base = raft_last(leader);
    sim_net_set_filter(s->sim->net, pass_tap, &tap);
    sim_net_set_link(s->sim->net, scenario_machine(s, 3)->endpoint,
                     (struct sim_link){10000000, 4 * SIM_MS, SIM_MS});
    for (uint32_t i = 0; i < 25; i++) {
        caller_fill(c, 1, 16);
        scenario_run(s, 1);
    }
    for (uint32_t ms = 0; raft_match(leader, 3) < raft_last(leader); ms++) {
        MUST(s, ms < 400, "node 3 gets less than a third of the line's rate");
        (void)caller_send(c, 1, &get);
        scenario_run(s, 1);
    }
    uint64_t entries = raft_last(leader) - base;
    GIVEN(s,
          scenario_counter(s, 3, "snapshots_received") == 0 && s->sim->stats.faults[SIM_LOSS] > 0);
    MUST(s, tap.entries <= 4 * entries, "%lu copies of %lu entries", (unsigned long)tap.entries,
         (unsigned long)entries);
    scenario_settle(s);
}

static uint16_t reported_lossy(struct caller *c) {
    struct wire_report report;
    const struct answer *answer = caller_call(c, &(struct ask){.op = WIRE_OP_REPORT});
    GIVEN(c->scenario, wire_report_read(&report, answer->value, answer->value_length));
    return report.lossy;
}

// The cluster rests, so only heartbeats are lost, and then only their replies.
void play_lossy_link_is_reported(struct scenario *s) {
    static struct tap tap;
    tap = (struct tap){s};
    scenario_three(s);
    struct caller *c = caller_create(s);
    sim_net_set_filter(s->sim->net, pass_tap, &tap);
    for (uint16_t sender = 1; sender <= 3; sender += 2) {
        uint64_t lost = scenario_counter(s, 1, "messages_lost");
        tap.lossy_sender = sender;
        scenario_run(s, 1500);
        MUST(s, scenario_counter(s, 1, "messages_lost") >= lost + 5, "losses are not counted");
        MUST(s, reported_lossy(c) == 1u << 2, "the report does not name node 3 alone");
    }
    scenario_settle(s);
}

// ---------------------------------------------------------------- elections

static void lose_leader(struct scenario *s) {
    scenario_crash(s, 1, ALL_LANDS);
    AWAIT(s, SIM_ELECTION_NS / SIM_MS * 110 / 100, scenario_leader(s) != 0);
    GIVEN(s, s->rule_count == 0);
    scenario_settle(s);
}

static void lose_in_election(struct scenario *s, struct scenario_rule rule, uint32_t after) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    (void)time_call(c, &put);
    rule.times = after;
    if (after > 0) scenario_rule(s, rule);
    lose_next(s, rule.from, rule.to, rule.type);
    lose_leader(s);
}

void play_lost_prevote(struct scenario *s) {
    lose_in_election(s, (struct scenario_rule){2, 3, WIRE_VOTE}, 0);
}

void play_lost_vote(struct scenario *s) {
    lose_in_election(s, (struct scenario_rule){3, 2, WIRE_VOTE_REPLY}, 1);
}

void play_lost_first_entry(struct scenario *s) {
    lose_in_election(s, (struct scenario_rule){2, 3, WIRE_APPEND}, 0);
}

void play_first_candidate_lags(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_cut(s, 1, 2);
    (void)time_call(c, &put);
    GIVEN(s, raft_last(scenario_raft(s, 2)) < raft_last(scenario_raft(s, 3)));
    lose_leader(s);
}
