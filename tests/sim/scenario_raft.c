// Scenarios of replication: which entries count as committed, and what a late message may do.
#include "scenarios.h"

static uint64_t last_index(struct scenario *s, uint16_t id) {
    return raft_last(scenario_raft(s, id));
}

static bool all_durable(struct scenario *s, uint16_t id, uint64_t index) {
    return last_index(s, id) == index && raft_durable(scenario_raft(s, id)) == index;
}

static struct ask acquire(const char *name) {
    return (struct ask){.op = WIRE_OP_LOCK_ACQUIRE, .name = name};
}

static uint64_t send_acquire(struct caller *c, uint16_t node, const char *name) {
    struct ask ask = acquire(name);
    return caller_send(c, node, &ask);
}

// Thesis figure 3.7. Node 1 has entries of term 1 that no other node has. Node 3 has one of term 2
// in their place. Node 1 leads again and copies its old entries to node 2, but not its new one. Now
// they are on a majority, but node 3 can still win an election and overwrite them.
void play_commit_older_term(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = last_index(s, 1);
    scenario_isolate(s, 1);
    caller_fill_entries(c, 1, 5); // more than one frame
    AWAIT(s, 50, all_durable(s, 1, base + 5));
    scenario_crash(s, 1, ALL_LANDS);
    scenario_rule(s, (struct scenario_rule){
                         .from = 3, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    scenario_elect(s, 3);
    AWAIT(s, 50, all_durable(s, 3, base + 1));
    scenario_heal(s);
    scenario_isolate(s, 3);
    scenario_restart(s, 1);
    scenario_no_rules(s);
    // The refused probe, the four entries of the first frame, and nothing after them.
    scenario_rule(s, (struct scenario_rule){.from = 1,
                                            .to = 2,
                                            .type = WIRE_APPEND,
                                            .what = WITH_ENTRIES,
                                            .action = LET_PASS,
                                            .times = 2});
    scenario_rule(s, (struct scenario_rule){
                         .from = 1, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    scenario_elect(s, 1);
    AWAIT(s, 50, all_durable(s, 2, base + 4));
    scenario_run(s, 30);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_no_rules(s);
    scenario_heal(s);
    scenario_elect(s, 3);
    GIVEN(s, raft_term_at(scenario_raft(s, 3), base + 1) == 2);
    scenario_settle(s);
}

// Node 2 votes for node 1 and loses power before the vote is on its disk. Then node 3 asks it for a
// vote in the same term.
void play_vote_before_durable(struct scenario *s) {
    (void)scenario_cluster(s, 3, LARGE_LOGS, 3);
    uint64_t term = raft_term(scenario_raft(s, 3));
    scenario_crash(s, 3, ALL_LANDS);
    scenario_rule(s, (struct scenario_rule){.from = 1, .type = WIRE_APPEND, .action = DROP});
    sim_disk_hold(scenario_machine(s, 2)->disk, "hard-state");
    s->only_candidate = 1;
    AWAIT(s, 1000, raft_term(scenario_raft(s, 2)) > term);
    scenario_run(s, 5);
    GIVEN(s, raft_term(scenario_raft(s, 1)) == term + 1);
    s->paused[1] = true;
    scenario_isolate(s, 1);
    scenario_crash(s, 2, NOTHING_LANDS);
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    scenario_elect(s, 3);
    GIVEN(s, raft_term(scenario_raft(s, 3)) == term + 1);
    scenario_settle(s);
}

// Node 3 is down. Node 1 leads, but its disk hangs. Only node 2 has the entry on disk.
void play_leader_counts_itself(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = last_index(s, 1);
    scenario_crash(s, 3, ALL_LANDS);
    sim_disk_hold(scenario_machine(s, 1)->disk, "wal-");
    uint64_t asked = send_acquire(c, 1, "a");
    AWAIT(s, 50, all_durable(s, 2, base + 1));
    scenario_run(s, 60);
    bool answered = caller_answer(c, asked) != NULL;
    scenario_crash(s, 2, ALL_LANDS);
    scenario_crash(s, 1, NOTHING_LANDS);
    scenario_restart(s, 1);
    scenario_restart(s, 3);
    uint64_t held = caller_holder(c, "a");
    MUST(s, held != 0 || !answered,
         "a grant was acknowledged, and is gone with the leader's power");
    scenario_settle(s);
}

// Node 3 has entries of term 1 that no other node has. An append of a later leader reaches exactly
// to where they begin, and has a higher commit index.
void play_commit_beyond_append(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 3);
    uint64_t base = last_index(s, 3);
    scenario_rule(s, (struct scenario_rule){.to = 3, .type = WIRE_APPEND_REPLY, .action = DROP});
    caller_fill_entries(c, 3, 4);
    AWAIT(s, 50, last_index(s, 1) == base + 4 && last_index(s, 2) == base + 4);
    scenario_rule(s, (struct scenario_rule){
                         .from = 3, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    caller_fill_entries(c, 3, 4);
    AWAIT(s, 50, all_durable(s, 3, base + 8));
    scenario_isolate(s, 3);
    scenario_no_rules(s);
    scenario_elect(s, 1);
    AWAIT(s, 50, scenario_leader(s) == 1);
    caller_fill_entries(c, 1, 3);
    AWAIT(s, 200, raft_commit(scenario_raft(s, 2)) == base + 8);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_restart(s, 1);
    scenario_elect(s, 2);
    AWAIT(s, 200, raft_commit(scenario_raft(s, 2)) == base + 9);
    GIVEN(s, raft_commit(scenario_raft(s, 3)) == base && last_index(s, 3) == base + 8);
    // The refused heartbeat, the first frame of the missing entries, and nothing more for a while.
    scenario_rule(s, (struct scenario_rule){
                         .from = 2, .to = 3, .type = WIRE_APPEND, .action = LET_PASS, .times = 2});
    scenario_rule(s,
                  (struct scenario_rule){.from = 2, .to = 3, .type = WIRE_APPEND, .action = DROP});
    scenario_heal(s);
    AWAIT(s, 50, scenario_applied(s, 3) > base);
    MUST(s, scenario_applied(s, 3) == base + 4,
         "node 3 has applied up to %lu of what it was told up to %lu",
         (unsigned long)scenario_applied(s, 3), (unsigned long)base + 4);
    scenario_no_rules(s);
    AWAIT(s, 500, scenario_applied(s, 3) == base + 9);
    scenario_settle(s);
}

// Node 2 has acknowledged three entries. It gets the first append again before it learns that they
// are committed. Then the leader is gone.
void play_stale_append_truncates(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = last_index(s, 1);
    scenario_crash(s, 3, ALL_LANDS);
    scenario_rule(s, (struct scenario_rule){.from = 2, .type = WIRE_APPEND_REPLY, .action = KEEP});
    scenario_rule(s, (struct scenario_rule){.from = 1,
                                            .to = 2,
                                            .type = WIRE_APPEND,
                                            .what = WITH_ENTRIES,
                                            .action = KEEP_COPY,
                                            .times = 1});
    uint64_t asked[3];
    static const char *const names[] = {"a", "b", "c"};
    for (uint32_t i = 0; i < 3; i++) {
        asked[i] = send_acquire(c, 1, names[i]);
        AWAIT(s, 50, all_durable(s, 2, base + 1 + i));
        scenario_step(s);
    }
    GIVEN(s, raft_commit(scenario_raft(s, 2)) == base);
    scenario_cut(s, 1, 2);
    scenario_deliver_kept(s);
    AWAIT(s, 50, caller_answer(c, asked[2]) != NULL);
    uint64_t token = caller_answer(c, asked[2])->token;
    scenario_crash(s, 1, ALL_LANDS);
    scenario_no_rules(s);
    scenario_heal(s);
    scenario_restart(s, 3);
    scenario_elect(s, 2);
    MUST(s, caller_holder(c, "c") == token, "an acknowledged grant was truncated away");
    scenario_settle(s);
}

// An old acknowledgement arrives after a newer one, while the leader's own disk is slow. Then links
// are cut, so the leader must rely on what it knows.
void play_match_goes_back(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = last_index(s, 1);
    scenario_crash(s, 3, ALL_LANDS);
    scenario_rule(s, (struct scenario_rule){
                         .from = 2, .type = WIRE_APPEND_REPLY, .action = KEEP, .times = 1});
    AWAIT(s, 50, s->kept_count == 1);
    sim_disk_hold(scenario_machine(s, 1)->disk, "wal-");
    uint64_t asked = send_acquire(c, 1, "a");
    AWAIT(s, 50, all_durable(s, 2, base + 1));
    for (uint32_t i = 0; i < 5; i++) scenario_step(s); // its acknowledgement arrives
    scenario_isolate(s, 1);
    scenario_deliver_kept(s);
    sim_disk_hold(scenario_machine(s, 1)->disk, NULL);
    scenario_run(s, 5);
    MUST(s, caller_answer(c, asked) != NULL,
         "what is on two disks of three is not committed, since an old answer came late");
    scenario_settle(s);
}

// Node 2's disk hangs while it writes an entry. Another leader truncates this entry. Then the first
// leader sends it again. The end of the first write says nothing about the second one.
void play_append_aba(struct scenario *s) {
    scenario_begin(s, 5, LARGE_LOGS);
    scenario_elect(s, 1);
    struct caller *c = caller_join(s, 60000);
    scenario_run(s, 50);
    uint64_t base = last_index(s, 1);
    sim_disk_hold(scenario_machine(s, 2)->disk, "wal-");
    send_acquire(c, 1, "everywhere"); // the first of two writes that may be in flight
    AWAIT(s, 50, raft_commit(scenario_raft(s, 3)) == base + 1 && last_index(s, 2) == base + 1);
    for (uint16_t other = 3; other <= 5; other++)
        scenario_rule(
            s,
            (struct scenario_rule){
                .from = 1, .to = other, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    send_acquire(c, 1, "a");
    AWAIT(s, 50, last_index(s, 2) == base + 2);
    scenario_no_rules(s);
    scenario_isolate(s, 1);
    for (uint16_t other = 4; other <= 5; other++)
        scenario_rule(
            s,
            (struct scenario_rule){
                .from = 3, .to = other, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    scenario_elect(s, 3);
    AWAIT(s, 100, raft_term_at(scenario_raft(s, 2), base + 2) == 2);
    scenario_no_rules(s);
    scenario_heal(s);
    scenario_isolate(s, 3);
    scenario_elect(s, 1);
    AWAIT(s, 100, raft_term_at(scenario_raft(s, 2), base + 2) == 1 && last_index(s, 2) == base + 3);
    uint64_t writes = s->sim->stats.writes;
    sim_disk_let_go(scenario_machine(s, 2)->disk, 1);
    AWAIT(s, 100, s->sim->stats.writes > writes);
    scenario_run(s, 2); // everything is written again
    sim_disk_let_go(scenario_machine(s, 2)->disk, 1);
    scenario_run(s, 2);
    MUST(s, raft_durable(scenario_raft(s, 2)) == base,
         "index %lu is called durable by a write that began before it was truncated",
         (unsigned long)raft_durable(scenario_raft(s, 2)));
    scenario_settle(s);
}
