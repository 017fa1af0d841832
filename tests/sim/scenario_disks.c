// Scenarios of disks without the data that their node once acknowledged: empty disks and old
// copies.
#include "scenarios.h"

static struct disk *disk_of(struct scenario *s, uint16_t id) {
    return scenario_machine(s, id)->disk;
}

static void replace_disk(struct scenario *s, uint16_t id) {
    scenario_crash(s, id, ALL_LANDS);
    sim_disk_empty(disk_of(s, id));
    sim_trace(s->sim, "node %u has an empty disk", id);
}

// The machine is suspended with its clock, so it continues as if no time had passed.
static void suspend(struct scenario *s, uint16_t id) {
    s->paused[id] = true;
    scenario_machine(s, id)->paused_ns = s->sim->now_ns;
}

static void resume(struct scenario *s, uint16_t id) {
    struct sim_machine *machine = scenario_machine(s, id);
    machine->clock_base_ns -= s->sim->now_ns - machine->paused_ns;
    s->paused[id] = false;
}

static void stays_without(struct scenario *s, struct caller *c, uint64_t token, const char *what) {
    scenario_run(s, 1500);
    MUST(s, scenario_leader(s) == 0 || caller_holder(c, "a") == token,
         "%s has helped to elect an acknowledged grant away", what);
}

// Nodes 1 and 2 have a grant that node 3 never got. Node 1 is down, and node 2 has lost its data.
// Together with node 3 it would be a majority that knows of no grant.
static void forgets_a_grant(struct scenario *s, bool restored) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    sim_disk_remember(disk_of(s, 2));
    uint64_t token = caller_acquire(c, "a");
    scenario_crash(s, 1, ALL_LANDS);
    if (restored) {
        scenario_crash(s, 2, ALL_LANDS);
        sim_disk_set_back(disk_of(s, 2), false);
    } else {
        replace_disk(s, 2);
    }
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    stays_without(s, c, token, restored ? "an old copy" : "an empty disk");
    scenario_restart(s, 1);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

void play_empty_disk_votes(struct scenario *s) {
    forgets_a_grant(s, false);
}

void play_old_copy_votes(struct scenario *s) {
    forgets_a_grant(s, true);
}

// Node 2 votes for node 1, which leads. Then node 2's directory is restored from before that vote,
// and node 3 asks for a vote in the same term.
void play_restored_vote(struct scenario *s) {
    (void)scenario_cluster(s, 3, LARGE_LOGS, 3);
    sim_disk_remember(disk_of(s, 2));
    uint64_t term = scenario_vote(s);
    sim_disk_set_back(disk_of(s, 2), false);
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    s->only_candidate = 3;
    scenario_run(s, 1500);
    MUST(s, !scenario_leads(s, 3) || raft_term(scenario_raft(s, 3)) > term,
         "node 2 has voted twice in term %lu", (unsigned long)term);
    s->only_candidate = 0;
    scenario_settle(s);
}

// A whole machine is set back in time, so its disk shows no sign of it. The leader remembers what
// this node had acknowledged.
void play_set_back_in_place(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    sim_disk_remember(disk_of(s, 2));
    (void)caller_acquire(c, "a");
    scenario_run(s, 50);
    scenario_crash(s, 2, ALL_LANDS);
    sim_disk_set_back(disk_of(s, 2), true);
    scenario_restart(s, 2);
    GIVEN(s, !raft_recovering(scenario_raft(s, 2)));
    uint64_t until_ns = s->sim->now_ns + 500 * SIM_MS;
    while (!raft_recovering(scenario_raft(s, 2)) && s->sim->now_ns < until_ns) scenario_step(s);
    MUST(s, raft_recovering(scenario_raft(s, 2)),
         "node 2 votes, though its leader knows that it has lost entries");
    AWAIT(s, 1000, !raft_recovering(scenario_raft(s, 2)));
    scenario_settle(s);
}

// Two of three disks are replaced at once. Both had a grant that the third node never got. The
// empty nodes must not begin a new cluster, and must not elect the third node.
void play_two_emptied(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    uint64_t token = caller_acquire(c, "a");
    replace_disk(s, 1);
    replace_disk(s, 2);
    scenario_restart(s, 1);
    scenario_restart(s, 2);
    stays_without(s, c, token, "the second of two empty disks");
    scenario_restart(s, 3);
    stays_without(s, c, token, "the second of two empty disks");
}

// A first start needs all nodes.
void play_first_start_of_two(struct scenario *s) {
    scenario_begin(s, 3, LARGE_LOGS);
    replace_disk(s, 3); // it has not promised anything yet
    scenario_run(s, 2000);
    MUST(s, scenario_leader(s) == 0, "two of three empty nodes have begun a cluster");
    scenario_restart(s, 3);
    AWAIT(s, 2000, scenario_leader(s) != 0);
    scenario_settle(s);
}

// Node 1 leads and is suspended. Node 3 leads the next term with the vote of node 2, and they
// commit a grant. Then node 2's disk is replaced, and it finds node 1, which still believes that it
// leads.
void play_recovered_by_a_deposed_leader(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    suspend(s, 1);
    scenario_elect(s, 3);
    uint64_t token = caller_acquire(c, "a");
    scenario_crash(s, 3, ALL_LANDS);
    replace_disk(s, 2);
    scenario_restart(s, 2);
    sim_net_forget(s->sim->net, scenario_machine(s, 1)->endpoint);
    resume(s, 1);
    s->only_candidate = 1;
    GIVEN(s, scenario_leads(s, 1));
    stays_without(s, c, token, "a leader of old");
    s->only_candidate = 0;
    scenario_restart(s, 3);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// Node 2 votes for node 3 in a term that nodes 1, 4 and 5 do not know. This vote is delayed for a
// long time, and so is the request to node 5. Meanwhile node 2's disk is replaced, and node 1,
// which still leads, brings it up to date. Nodes 1, 2 and 4 commit a grant. Then both messages
// arrive.
void play_former_vote_elects(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 5, LARGE_LOGS, 1);
    suspend(s, 1);
    s->only_candidate = 3;
    scenario_rule(s, (struct scenario_rule){
                         .from = 3, .to = 4, .type = WIRE_VOTE, .what = REAL_VOTE, .action = DROP});
    scenario_rule(s, (struct scenario_rule){
                         .from = 3, .to = 5, .type = WIRE_VOTE, .what = REAL_VOTE, .action = KEEP});
    scenario_rule(
        s, (struct scenario_rule){
               .from = 2, .to = 3, .type = WIRE_VOTE_REPLY, .what = REAL_VOTE, .action = KEEP});
    AWAIT(s, 3000, raft_term(scenario_raft(s, 2)) > raft_term(scenario_raft(s, 1)));
    scenario_run(s, 5); // its vote is on disk, and was sent
    suspend(s, 3);
    replace_disk(s, 2);
    scenario_restart(s, 2);
    resume(s, 1);
    AWAIT(s, 2000, !raft_recovering(scenario_raft(s, 2)));
    GIVEN(s, scenario_leads(s, 1));
    GIVEN(s, raft_term(scenario_raft(s, 1)) < raft_term(scenario_raft(s, 3)));
    scenario_cut(s, 1, 5);
    uint64_t token = caller_acquire(c, "a");
    scenario_run(s, 150); // node 5 no longer hears a leader
    suspend(s, 1);
    suspend(s, 2);
    suspend(s, 4);
    scenario_deliver_kept(s);
    scenario_run(s, 5);
    resume(s, 3);
    scenario_run(s, 50);
    s->only_candidate = 0;
    for (uint16_t id = 1; id <= 4; id += id == 2 ? 2 : 1) resume(s, id);
    scenario_heal(s);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// Soon after the cluster has begun, all disks are copied to other machines. Node 3 has voted, but
// has no entry yet.
void play_moved_when_young(struct scenario *s) {
    scenario_begin(s, 3, LARGE_LOGS);
    scenario_rule(s, (struct scenario_rule){
                         .to = 3, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    scenario_elect(s, 1);
    AWAIT(s, 500, scenario_leader(s) == 1);
    GIVEN(s, raft_last(scenario_raft(s, 3)) == 0 && !raft_recovering(scenario_raft(s, 3)));
    for (uint16_t id = 1; id <= 3; id++) {
        scenario_crash(s, id, ALL_LANDS);
        sim_disk_move(disk_of(s, id));
    }
    scenario_no_rules(s);
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    AWAIT(s, 3000, scenario_leader(s) != 0);
    scenario_settle(s);
}

static uint64_t acquire_some(struct caller *c, char kind) {
    uint64_t token = 0;
    for (uint32_t i = 0; i < 20; i++) {
        char name[8] = {kind, (char)('a' + i), 0};
        token = caller_acquire(c, name);
    }
    return token;
}

// Nodes 1 and 2 have each lost one entry. Each entry is intact on two of three disks.
void play_damage_in_two_places(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 3);
    struct sim_disk_range ranges[2];
    uint64_t token = caller_acquire(c, "a");
    (void)acquire_some(c, 'b');
    scenario_run(s, 50);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    GIVEN(s, sim_disk_damage_apart(disk_of(s, 1), true, false, ranges, 0));
    GIVEN(s, sim_disk_damage_apart(disk_of(s, 2), true, false, ranges, 1));
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    AWAIT(s, 3000, scenario_leader(s) != 0);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// No node has a complete log: nodes 1 and 2 have each lost one entry, and node 3 never had the
// newest one. Still, each entry is intact on two of three disks.
void play_damage_and_a_short_log(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    struct sim_disk_range ranges[3] = {{.to = UINT64_MAX}};
    (void)acquire_some(c, 'b');
    scenario_run(s, 50);
    ranges[0].from = raft_last(scenario_raft(s, 3));
    scenario_crash(s, 3, ALL_LANDS);
    uint64_t token = acquire_some(c, 'c');
    scenario_run(s, 50);
    for (uint16_t id = 1; id <= 2; id++) scenario_crash(s, id, ALL_LANDS);
    GIVEN(s, sim_disk_damage_apart(disk_of(s, 1), true, false, ranges, 1));
    GIVEN(s, sim_disk_damage_apart(disk_of(s, 2), true, false, ranges, 2));
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    AWAIT(s, 3000, scenario_leader(s) != 0);
    MUST(s, caller_holder(c, "ct") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}
