// Scenarios of links that are partly cut or lead to the wrong node, and of reads.
#include "scenarios.h"

// Node 3 has asked for votes several times without being heard, and then missed entries. Its term is higher
// than the leader's, but nobody will elect it.
void play_prevote_checkquorum_deadlock(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    s->paused[1] = true;
    s->only_candidate = 3;
    scenario_rule(
        s, (struct scenario_rule){.from = 3, .type = WIRE_VOTE, .what = REAL_VOTE, .action = DROP});
    AWAIT(s, 2000, raft_term(scenario_raft(s, 3)) >= 5);
    scenario_isolate(s, 3);
    scenario_no_rules(s);
    s->paused[1] = false;
    s->only_candidate = 1;
    AWAIT(s, 2000, scenario_leads(s, 1) && raft_term(scenario_raft(s, 1)) > 1);
    s->only_candidate = 0;
    caller_acquire(c, "a");
    GIVEN(s, raft_term(scenario_raft(s, 1)) < raft_term(scenario_raft(s, 3)));
    scenario_heal(s);
    scenario_run(s, 1500);
    MUST(s, scenario_applied(s, 3) >= scenario_applied(s, 1) && scenario_leader(s) != 0,
         "node 3 does not get back into the cluster");
    scenario_settle(s);
}

void play_partial_partition(struct scenario *s) {
    scenario_three(s);
    (void)caller_join(s, 0);
    uint64_t term = raft_term(scenario_raft(s, 1));
    scenario_cut(s, 1, 3);
    scenario_cut(s, 3, 1);
    scenario_run(s, 2000);
    MUST(s, scenario_leads(s, 1) && raft_term(scenario_raft(s, 1)) == term,
         "a leader with a majority was deposed by a node that does not hear it");
    scenario_settle(s);
}

void play_one_way_link(struct scenario *s) {
    scenario_three(s);
    (void)caller_join(s, 0);
    uint64_t term = raft_term(scenario_raft(s, 1));
    scenario_cut(s, 1, 3);
    scenario_run(s, 2000);
    for (uint16_t id = 1; id <= 3; id++)
        MUST(s, raft_term(scenario_raft(s, id)) == term,
             "node %u is in term %lu, though the leader of term %lu is heard by a majority", id,
             (unsigned long)raft_term(scenario_raft(s, id)), (unsigned long)term);
    scenario_settle(s);
}

void play_quorumless_leader(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_cut(s, 2, 1);
    scenario_cut(s, 3, 1);
    scenario_run(s, 1000);
    MUST(s, scenario_leader(s) > 1, "a leader that hears nobody keeps the others from electing");
    caller_acquire(c, "a");
    scenario_settle(s);
}

// The followers reject a short append that comes after lost ones. From then on, the leader
// sends the missing entries again and again, and they are lost each time.
void play_narrow_path_deposes_leader(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    const struct raft *raft = scenario_raft(s, 1);
    scenario_run(s, 50);
    uint64_t term = raft_term(raft), context = raft_context(raft);
    AWAIT(s, 50, raft_context(raft) > context); // the last heartbeat that arrives
    sim_net_narrow(s->sim->net, scenario_machine(s, 1)->endpoint);
    caller_fill(c, 1, 21);
    scenario_run(s, 5);
    GIVEN(s, scenario_counter(s, 1, "appends_resent") >= 2 && raft_commit(raft) < raft_last(raft));
    s->paused[1] = true; // real timers are not exact: the next heartbeat is 1 ms late
    scenario_run(s, 16);
    s->paused[1] = false;
    scenario_run(s, 50);
    bool in_time = scenario_counter(s, 1, "paths_narrow") == 2;
    scenario_run(s, 250);
    MUST(s, scenario_leads(s, 1) && raft_term(raft) == term,
         "the leader was deposed before it had found out that its paths are narrow");
    MUST(s, in_time, "the narrow paths were not found before the fourth heartbeat");
    MUST(s, scenario_counter(s, 1, "node.probes") <= 24, "the probes do not end");
    scenario_settle(s);
}

// What node 1 sends to node 2 arrives at node 3, and the other way round.
static void swap_destinations(struct scenario *s) {
    sim_net_detour(s->sim->net, scenario_machine(s, 1)->endpoint, scenario_machine(s, 2)->endpoint,
                   scenario_machine(s, 3)->endpoint, DISGUISE_ANSWERS);
}

static bool is_candidate(struct scenario *s, uint16_t id) {
    return raft_role(scenario_raft(s, id)) == WIRE_ROLE_CANDIDATE;
}

static void cut_between_2_and_3(struct scenario *s) {
    scenario_cut(s, 2, 3);
    scenario_cut(s, 3, 2);
}

// Nodes 2 and 3 are candidates in the same term. Node 1 votes for node 2, but the vote arrives at node 3.
// Then node 2 asks again, and gets the vote too.
void play_vote_misdelivered(struct scenario *s) {
    scenario_three(s);
    cut_between_2_and_3(s);
    scenario_rule(s, (struct scenario_rule){.type = WIRE_APPEND, .action = DROP});
    scenario_rule(s, (struct scenario_rule){.from = 1, .type = WIRE_VOTE, .action = DROP});
    scenario_rule(
        s, (struct scenario_rule){.from = 3, .type = WIRE_VOTE, .what = REAL_VOTE, .action = DROP});
    scenario_rule(
        s, (struct scenario_rule){.from = 2, .type = WIRE_VOTE, .what = REAL_VOTE, .action = DROP});
    AWAIT(s, 1000, is_candidate(s, 2) && is_candidate(s, 3));
    uint64_t term = raft_term(scenario_raft(s, 2));
    GIVEN(s, raft_term(scenario_raft(s, 3)) == term);
    s->rule_count--;
    swap_destinations(s);
    AWAIT(s, 50, raft_term(scenario_raft(s, 1)) == term);
    scenario_run(s, 5);
    scenario_heal(s);
    cut_between_2_and_3(s);
    AWAIT(s, 50, scenario_leads(s, 2));
    GIVEN(s, raft_term(scenario_raft(s, 2)) == term);
    GIVEN(s, scenario_counter(s, 3, "misdelivered") + scenario_counter(s, 1, "link_other_node") +
                     scenario_counter(s, 1, "calls_failed") >
                 0);
    scenario_settle(s);
}

// The same in a cluster with a secret. Node 3 does not know the channel and says so. Node 1 opens another one, and
// node 3 accepts it.
void play_channel_misdelivered(struct scenario *s) {
    scenario_seal(s);
    sim_seal_use_secret(s->sim->seal);
    play_vote_misdelivered(s);
}

// With certificates, node 3 refuses the ticket, and then answers the handshake that is meant for node 2.
void play_handshake_misdelivered(struct scenario *s) {
    scenario_seal(s);
    play_vote_misdelivered(s);
}

// Node 3 lags. Node 1 asks node 2 for the state of its disk, and says how much node 2 has acknowledged.
void play_question_misdelivered(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_rule(s, (struct scenario_rule){
                         .to = 3, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    caller_acquire(c, "a");
    scenario_run(s, 1500); // until a tick has recorded it
    scenario_rule(s, (struct scenario_rule){.type = WIRE_APPEND, .action = DROP});
    scenario_rule(s, (struct scenario_rule){.type = WIRE_VOTE, .action = DROP});
    swap_destinations(s);
    uint64_t hellos = scenario_counter(s, 3, "hellos");
    scenario_run(s, 1000);
    GIVEN(s, scenario_counter(s, 3, "hellos") > hellos);
    MUST(s, scenario_counter(s, 3, "old_copies") == 0, "node 3 takes its disk for an old copy");
    scenario_settle(s);
}

// Node 1 has committed an entry and answered. Node 2 has the entry, but does not know that it is
// committed. Node 2 is elected. The disk of node 3 hangs, so it hears node 2, but no entry of node
// 2's term is committed.
void play_read_before_own_commit(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = raft_last(scenario_raft(s, 1));
    scenario_rule(s, (struct scenario_rule){.from = 2, .type = WIRE_APPEND_REPLY, .action = KEEP});
    scenario_rule(
        s, (struct scenario_rule){
               .from = 1, .to = 3, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE, .name = "a"};
    uint64_t asked = caller_send(c, 1, &ask);
    AWAIT(s, 50, raft_durable(scenario_raft(s, 2)) == base + 1);
    scenario_step(s);
    scenario_cut(s, 1, 2);
    scenario_cut(s, 1, 3);
    scenario_deliver_kept(s);
    AWAIT(s, 50, caller_answer(c, asked) != NULL);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_no_rules(s);
    sim_disk_hold(scenario_machine(s, 3)->disk, "wal-");
    scenario_elect(s, 2);
    GIVEN(s, raft_commit(scenario_raft(s, 2)) == base);
    struct ask read = {.op = WIRE_OP_HOLDERS, .name = "a"};
    uint64_t reading = caller_send(c, 2, &read);
    scenario_run(s, 60);
    sim_disk_hold(scenario_machine(s, 3)->disk, NULL);
    AWAIT(s, 200, caller_answer(c, reading) != NULL);
    MUST(s, caller_answer(c, reading)->claims == 1,
         "a read does not see a grant that had been answered before it was asked");
    scenario_settle(s);
}

// Node 1 leads and is paused. Answers to its newest heartbeat are on their way to it. Meanwhile
// node 2 leads and grants a lock. Node 1 continues with those answers and a waiting read.
void play_read_context_reused(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_rule(s, (struct scenario_rule){.to = 1, .type = WIRE_APPEND_REPLY, .action = KEEP});
    AWAIT(s, 50, s->kept_count == 2);
    s->paused[1] = true;
    scenario_no_rules(s);
    scenario_isolate(s, 1);
    scenario_elect(s, 2);
    caller_acquire(c, "a");
    scenario_deliver_kept(s);
    struct ask read = {.op = WIRE_OP_HOLDERS, .name = "a"};
    uint64_t reading = caller_send(c, 1, &read);
    scenario_step(s); // it has arrived at node 1
    s->paused[1] = false;
    scenario_run(s, 300);
    const struct answer *answer = caller_answer(c, reading);
    GIVEN(s, answer != NULL);
    MUST(s, answer->status == WIRE_NOT_LEADER || answer->claims == 1,
         "a deposed leader answers a read as if nothing had been granted since");
    scenario_settle(s);
}
