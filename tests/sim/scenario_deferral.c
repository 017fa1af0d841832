// Scenarios of deferred followers (consensus/raft/defer.c).
#include "scenarios.h"

#define LATE_MS (uint32_t)(SIM_LATE_NS / SIM_MS)

static void put(struct caller *c) {
    const struct ask ask = {.op = WIRE_OP_PUT, .name = "k"};
    GIVEN(c->scenario, caller_call(c, &ask)->status == WIRE_OK);
}

// Returns as soon as node 1 holds entries back from node 3. False: it does not.
static bool put_until_deferred(struct caller *c) {
    for (uint32_t i = 0; i < 4 * RAFT_PROMPT_ACKS; i++) {
        put(c);
        if (raft_peer_has_batch(scenario_raft(c->scenario, 1), 3)) return true;
    }
    return false;
}

static struct caller *defer_third(struct scenario *s) {
    s->sim->memory = true;
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    AWAIT(s, 2000, raft_is_deferrable(scenario_raft(s, 3)));
    GIVEN(s, put_until_deferred(c));
    return c;
}

void play_needed_follower_pauses(struct scenario *s) {
    struct caller *c = defer_third(s);
    s->paused[2] = true;
    for (uint32_t i = 0; i < 4; i++) {
        uint64_t asked = caller_send(c, 1, &(struct ask){.op = WIRE_OP_PUT, .name = "k"});
        AWAIT(s, i == 0 ? LATE_MS + 1 : 1, caller_answer(c, asked) != NULL);
    }
    MUST(s, !node_followed_leader(scenario_machine(s, 3)->node).defers,
         "a follower sleeps although commits wait for it");
    s->paused[2] = false;
    MUST(s, put_until_deferred(c), "one pause ends the deferring for good");
    scenario_settle(s);
}

void play_lone_read_asks_one_follower(struct scenario *s) {
    struct caller *c = defer_third(s);
    const struct ask get = {WIRE_OP_GET, WIRE_SPACE_KEY, .name = "k"};
    uint64_t datagrams = s->sim->stats.datagrams, began_ns = s->sim->now_ns;
    for (uint32_t i = 0; i < 100; i++) GIVEN(s, caller_call(c, &get)->status == WIRE_OK);
    datagrams = s->sim->stats.datagrams - datagrams;
    MUST(s, datagrams < 420, "100 reads take %lu datagrams", (unsigned long)datagrams);
    uint64_t reads_ns = s->sim->now_ns - began_ns;
    for (uint32_t i = 0; i < 100; i++) put(c);
    MUST(s, 2 * reads_ns <= s->sim->now_ns - began_ns, "reads take longer than writes");
    s->paused[2] = true;
    began_ns = s->sim->now_ns;
    for (uint32_t i = 0; i < 4; i++) GIVEN(s, caller_call(c, &get)->status == WIRE_OK);
    MUST(s, s->sim->now_ns - began_ns < 2 * SIM_LATE_NS, "several reads wait for a silent node");
    scenario_settle(s);
}

void play_watch_at_deferred_follower(struct scenario *s) {
    struct caller *c = defer_third(s), *watcher = caller_create(s);
    const struct ask watch = {
        .op = WIRE_OP_WATCH, .name = "other", .token = UINT32_MAX, .amount = 5000};
    (void)caller_send(watcher, 3, &watch);
    put(c);
    MUST(s, !put_until_deferred(c), "a watcher waits for a batch");
    scenario_run(s, 2000);
    GIVEN(s, watcher->answer_count == 0);
    MUST(s, !put_until_deferred(c), "a watcher that has waited for long waits for a batch");
    AWAIT(s, 4000, watcher->answer_count > 0);
    MUST(s, !put_until_deferred(c), "a watcher's next question waits for a batch");
    scenario_run(s, 1100);
    MUST(s, put_until_deferred(c), "a watcher that has left ends the deferring for good");
    (void)caller_send(watcher, 3, &(struct ask){.op = WIRE_OP_GET, .name = "k", .relayed = true});
    put(c);
    MUST(s, !put_until_deferred(c), "a follower sleeps although it relays for a client");
    scenario_settle(s);
}

void play_crash_with_deferred_follower(struct scenario *s) {
    (void)defer_third(s);
    uint64_t term = raft_term(scenario_raft(s, 1));
    scenario_crash(s, 1, ALL_LANDS);
    scenario_run(s, 1);
    GIVEN(s, raft_last(scenario_raft(s, 3)) < raft_last(scenario_raft(s, 2)));
    AWAIT(s, SIM_ELECTION_NS / SIM_MS * 9 / 8, scenario_leader(s) != 0);
    MUST(s, raft_term(scenario_raft(s, 2)) == term + 1, "the first election has failed");
    scenario_settle(s);
}
