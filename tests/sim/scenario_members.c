// Scenarios of members that change or move, and of leaders that fail only in part.
#include "address.h"
#include "members.h"
#include "scenarios.h"
#include "sim_security.h"

// Three nodes led by node 1, and two spare machines.
static struct caller *three_of_five(struct scenario *s) {
    scenario_begin_with_spares(s, 3, 5, LARGE_LOGS);
    scenario_elect(s, 1);
    struct caller *c = caller_join(s, 60000);
    AWAIT(s, 1000, s->sim->members.table.version != 0);
    scenario_run(s, 50);
    return c;
}

static const struct wire_members *table_at(struct scenario *s, uint16_t id) {
    return raft_members(scenario_raft(s, id));
}

// Only sends the request if `node` is not 0. Otherwise returns the leader's answer.
static uint16_t ask_change(struct caller *c, uint16_t node, uint8_t mode, uint16_t id) {
    struct wire_member_change change = {.id = id};
    const struct ask ask = {
        .op = WIRE_OP_MEMBER_CHANGE, .mode = mode, .value = &change, .value_length = sizeof change};
    uint64_t endpoint = scenario_machine(c->scenario, id)->endpoint;
    if (mode == WIRE_CHANGE_ADD && endpoint_ip(endpoint, change.ip))
        change.port = (uint16_t)endpoint;
    sim_orders_note(c->scenario->sim, mode, &change);
    if (node == 0) return caller_call(c, &ask)->status;
    (void)caller_send(c, node, &ask);
    return WIRE_OK;
}

static void add_voter(struct caller *c, uint16_t id) {
    struct scenario *s = c->scenario;
    scenario_machine(s, id)->absent = false;
    scenario_restart(s, id);
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_ADD, id) == WIRE_OK);
    AWAIT(s, 2000, member_votes(members_find(&s->sim->members.table, id)));
}

void play_config_kept_at_truncation(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_isolate(s, 1);
    (void)ask_change(c, 1, WIRE_CHANGE_ADD, 4);
    AWAIT(s, 20, table_at(s, 1)->count == 4);
    scenario_elect(s, 2);
    scenario_settle(s);
    MUST(s, table_at(s, 1)->count == 3, "node 1 still uses a table that was truncated");
}

void play_removed_node_disrupts(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_isolate(s, 3);
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_REMOVE, 3) == WIRE_OK);
    AWAIT(s, 1000, s->sim->members.table.count == 2);
    uint64_t term = raft_term(scenario_raft(s, 1));
    scenario_run(s, 500);
    scenario_heal(s);
    scenario_run(s, 1000);
    uint64_t tries = scenario_counter(s, 3, "prevotes_started");
    scenario_run(s, 1000);
    struct wire_health health;
    node_health(scenario_machine(s, 3)->node, &health);
    MUST(s, scenario_leads(s, 1) && raft_term(scenario_raft(s, 1)) == term,
         "a removed node has deposed the leader");
    MUST(s, scenario_counter(s, 3, "prevotes_started") == tries && health.wait == WIRE_WAIT_REMOVED,
         "a removed node still campaigns, or does not say why not");
    scenario_settle(s);
}

void play_removal_stops_cluster(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_crash(s, 3, ALL_LANDS);
    scenario_run(s, 200);
    MUST(s, ask_change(c, 0, WIRE_CHANGE_REMOVE, 2) == WIRE_MISMATCH,
         "the only follower that works may be removed");
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_ADD, 4) == WIRE_OK); // which never starts
    scenario_run(s, 500);
    MUST(s, members_voters(table_at(s, 1)) == 3, "a node that does not run has become a voter");
    caller_acquire(c, "a");
}

// The address is that of the machine `at`, whether it runs or not.
static uint16_t ask_at(struct caller *c, uint8_t mode, uint16_t old, uint16_t id, uint16_t at) {
    uint64_t endpoint = scenario_machine(c->scenario, at)->endpoint;
    struct wire_member_change change = {.id = id, .old = old, .port = (uint16_t)endpoint};
    const struct ask ask = {
        .op = WIRE_OP_MEMBER_CHANGE, .mode = mode, .value = &change, .value_length = sizeof change};
    (void)endpoint_ip(endpoint, change.ip);
    sim_orders_note(c->scenario->sim, mode, &change);
    return caller_call(c, &ask)->status;
}

// The operator types 44 for 4, and then names the machine that does not run.
void play_replacement_corrected(struct scenario *s) {
    struct caller *c = three_of_five(s);
    const struct wire_members *table = &s->sim->members.table;
    GIVEN(s, ask_at(c, WIRE_CHANGE_REPLACE, 2, 44, 4) == WIRE_OK);
    GIVEN(s, ask_at(c, WIRE_CHANGE_REPLACE, 44, 5, 5) == WIRE_OK);
    scenario_run(s, 300);
    MUST(s, member_votes(members_find(table, 2)), "node 2 has left before any successor ran");
    scenario_machine(s, 4)->absent = false;
    scenario_restart(s, 4);
    MUST(s, ask_at(c, WIRE_CHANGE_REPLACE, 5, 4, 4) == WIRE_OK,
         "nodes that never ran have used up the id 4");
    AWAIT(s, 2000, table->count == 3 && member_votes(members_find(table, 4)));
    MUST(s, table->retired == 2, "the id of node 2, and no other, must be retired");
}

// Node 4 gets all data from a leader that can't commit that it has heard from it. A voter whose disk
// stands still keeps answering, so the leader stays.
void play_unheard_node_becomes_whole(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_crash(s, 3, ALL_LANDS);
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_ADD, 4) == WIRE_OK);
    scenario_machine(s, 4)->absent = false;
    scenario_restart(s, 4);
    AWAIT(s, 500, raft_peer_recovering(scenario_raft(s, 1), 4));
    caller_acquire(c, "a"); // a committed entry after its loss was noticed
    GIVEN(s, member_is_unheard(members_find(table_at(s, 1), 4)));
    sim_disk_hold(scenario_machine(s, 2)->disk, "wal-");
    scenario_run(s, 150);
    GIVEN(s, member_is_unheard(members_find(&s->sim->members.table, 4)) &&
                 raft_durable(scenario_raft(s, 4)) >= raft_commit(scenario_raft(s, 1)));
    MUST(s, raft_recovering(scenario_raft(s, 4)),
         "node 4 is whole, but its id could be used again");
    sim_disk_hold(scenario_machine(s, 2)->disk, NULL);
    AWAIT(s, 2000, member_votes(members_find(&s->sim->members.table, 4)));
}

// Nodes 1 and 2 are restored from copies that know only three voters. The lock was granted by 3, 4 and 5.
void play_copies_with_old_table(struct scenario *s) {
    struct caller *c = three_of_five(s);
    for (uint16_t id = 1; id <= 2; id++) sim_disk_remember(scenario_machine(s, id)->disk);
    add_voter(c, 4);
    add_voter(c, 5);
    scenario_run(s, 50);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    sim_disk_remember(scenario_machine(s, 3)->disk);
    scenario_restart(s, 3);
    scenario_elect(s, 4);
    uint64_t token = caller_acquire(c, "a");
    for (uint16_t id = 3; id <= 5; id++) scenario_crash(s, id, ALL_LANDS);
    for (uint16_t id = 1; id <= 3; id++) {
        sim_disk_set_back(scenario_machine(s, id)->disk, false);
        scenario_restart(s, id);
    }
    scenario_run(s, 2000);
    MUST(s, scenario_leader(s) == 0, "old copies have elected a leader without the newer voters");
    scenario_settle(s);
    MUST(s, caller_holder(c, "a") == token, "the lock is lost");
}

// All nodes move with their directories, and node 3 has missed the newest voter. It is readmitted first,
// and then names the newest entry of all as its own, although it still has the old table.
void play_copies_with_lagging_table(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_crash(s, 3, ALL_LANDS);
    add_voter(c, 4);
    uint64_t token = caller_acquire(c, "a");
    scenario_run(s, 50);
    for (uint16_t id = 1; id <= 4; id++) {
        if (id != 3) scenario_crash(s, id, ALL_LANDS);
        sim_disk_move(scenario_machine(s, id)->disk);
    }
    for (uint16_t id = 1; id <= 2; id++) scenario_cut(s, id, 4);
    for (uint16_t id = 1; id <= 4; id++) scenario_restart(s, id);
    AWAIT(s, 1000, !raft_recovering(scenario_raft(s, 3)));
    scenario_run(s, 1200);
    GIVEN(s, raft_recovering(scenario_raft(s, 1)));
    scenario_heal(s);
    AWAIT(s, 2000, scenario_leader(s) != 0);
    MUST(s, caller_holder(c, "a") == token, "the lock is lost");
}

// A copy of node 3's machine is started at another address, while the original only can't be reached.
void play_copy_takes_address(struct scenario *s) {
    (void)three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 3);
    uint64_t version = s->sim->members.table.version;
    scenario_crash(s, 3, ALL_LANDS);
    sim_disk_move(machine->disk);
    sim_net_move(s->sim->net, machine->endpoint, machine->endpoint + 1);
    machine->endpoint++;
    scenario_restart(s, 3);
    scenario_run(s, 1500);
    MUST(s, s->sim->members.table.version == version && raft_recovering(scenario_raft(s, 3)),
         "a copy at an address that nobody has named takes part");
}

// Only node 1 has the entry that removes node 3. It returns at another address, while node 3 leads.
void play_moved_with_lost_removal(struct scenario *s) {
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 1);
    (void)ask_change(c, 1, WIRE_CHANGE_REMOVE, 3);
    AWAIT(s, 500, members_have_retired(table_at(s, 1), 3));
    scenario_isolate(s, 1);
    scenario_run(s, 5);
    scenario_crash(s, 1, ALL_LANDS);
    GIVEN(s, !members_have_retired(table_at(s, 2), 3));
    scenario_heal(s);
    scenario_elect(s, 3);
    sim_net_move(s->sim->net, machine->endpoint, machine->endpoint + 1);
    machine->endpoint++;
    scenario_restart(s, 1);
    GIVEN(s, members_have_retired(table_at(s, 1), 3) && scenario_leads(s, 3));
    uint64_t applied = scenario_applied(s, 3);
    scenario_run(s, 2000);
    MUST(s, scenario_applied(s, 1) >= applied,
         "a node does not look for a leader that its own table has removed");
}

// ---------------------------------------------------------------- leaders that fail in part

// Two timeouts are promised. That holds whenever the fault begins only if no election has to be awaited.
static void must_hand_over(struct scenario *s) {
    scenario_run(s, 3 * SIM_ELECTION_NS / SIM_MS / 2);
    MUST(s, scenario_leader(s) > 1, "node 1 has not been replaced soon after one election timeout");
}

void play_deaf_leader_stays(struct scenario *s) {
    (void)three_of_five(s);
    scenario_cut(s, 2, 1);
    scenario_cut(s, 3, 1);
    must_hand_over(s);
    scenario_settle(s);
}

void play_stalled_leader_stays(struct scenario *s) {
    struct caller *c = three_of_five(s);
    sim_disk_hold(scenario_machine(s, 1)->disk, "");
    caller_fill(c, 1, 1);
    must_hand_over(s);
    scenario_settle(s);
}

// After a restart, no node knows the cluster's level before the long entries have got through.
void play_narrow_path_after_restart(struct scenario *s) {
    struct caller *c = three_of_five(s);
    scenario_crash(s, 2, ALL_LANDS);
    caller_fill(c, 1, 20);
    scenario_run(s, 50);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_crash(s, 3, ALL_LANDS);
    sim_net_narrow(s->sim->net, scenario_machine(s, 2)->endpoint);
    scenario_restart(s, 1);
    scenario_restart(s, 2);
    AWAIT(s, 1500, scenario_leader(s) == 1);
    scenario_settle(s);
}

// ---------------------------------------------------------------- damage that hides members

static void damage_entry(struct scenario *s, uint16_t id, uint64_t index) {
    struct sim_disk_range spared[3] = {{0, index - 1}, {index + 1, UINT64_MAX}};
    struct disk *disk = scenario_machine(s, id)->disk;
    for (uint32_t tries = 0; !sim_disk_damage_apart(disk, true, false, spared, 2); tries++)
        GIVEN(s, tries < 1000);
}

// The seed nodes add a voter. Then each loses the same earlier entry, which cuts its log before
// that change. The new voter lacks the newest entry and cannot lead. So a seed node must get the
// lost entry from a node that is not in its table.
static void hide_voter(struct scenario *s, uint16_t seed_nodes) {
    uint16_t added = seed_nodes + 1;
    scenario_begin_with_spares(s, seed_nodes, added, LARGE_LOGS);
    scenario_elect(s, 1);
    struct caller *c = caller_join(s, 60000);
    AWAIT(s, 1000, s->sim->members.table.version != 0);
    scenario_run(s, 50);
    uint64_t token = caller_acquire(c, "a"); // which is the index of its entry
    scenario_run(s, 50);
    add_voter(c, added);
    scenario_run(s, 50);
    scenario_crash(s, added, ALL_LANDS);
    (void)caller_send(c, 1, &(struct ask){.op = WIRE_OP_PUT, .name = "k"});
    scenario_run(s, 20);
    for (uint16_t id = 1; id <= seed_nodes; id++) {
        scenario_crash(s, id, ALL_LANDS);
        damage_entry(s, id, token);
    }
    for (uint16_t id = 1; id <= added; id++) {
        scenario_machine(s, id)->listed_count = 0; // its configuration now names all voters
        scenario_restart(s, id);
    }
    GIVEN(s, table_at(s, 1)->count == seed_nodes);
    AWAIT(s, 3000, scenario_leader(s) != 0);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

void play_damage_hides_second_voter(struct scenario *s) {
    hide_voter(s, 1);
}

void play_damage_hides_third_voter(struct scenario *s) {
    hide_voter(s, 2);
}

// ---------------------------------------------------------------- nodes that a file does not list

// Node 3 has helped to found the cluster, and misses every table. Later it is needed for a majority
// with node 4, and no node of its list is there to name that one.
void play_seed_node_refuses_new_voter(struct scenario *s) {
    scenario_seal(s);
    scenario_begin_with_spares(s, 3, 4, LARGE_LOGS);
    scenario_elect(s, 1);
    AWAIT(s, 100, raft_durable(scenario_raft(s, 3)) > 0);
    scenario_crash(s, 3, ALL_LANDS);
    struct caller *c = caller_join(s, 60000);
    AWAIT(s, 1000, s->sim->members.table.version != 0);
    scenario_machine(s, 4)->absent = false;
    scenario_restart(s, 4);
    GIVEN(s, ask_at(c, WIRE_CHANGE_REPLACE, 2, 4, 4) == WIRE_OK);
    AWAIT(s, 2000, members_have_retired(&s->sim->members.table, 2));
    uint64_t token = caller_acquire(c, "a");
    for (uint16_t id = 1; id <= 2; id++) scenario_crash(s, id, ALL_LANDS);
    scenario_restart(s, 3);
    GIVEN(s, sim_machine_whole(scenario_machine(s, 3)) && table_at(s, 3)->version == 0);
    AWAIT(s, 3000, scenario_leader(s) == 4);
    MUST(s, caller_holder(c, "a") == token, "the lock is lost");
    scenario_settle(s);
}

// Node 4 lists the nodes 1 to 4, and starts when 2, 3 and 5 vote. Both sets have the sum 10. It
// accepts its leader, node 5, only after another node has sent it the table.
void play_equal_sums_hide_table(struct scenario *s) {
    scenario_seal(s);
    struct caller *c = three_of_five(s);
    scenario_machine(s, 4)->absent = scenario_machine(s, 5)->absent = false;
    scenario_restart(s, 4);
    scenario_crash(s, 4, ALL_LANDS);
    GIVEN(s, scenario_machine(s, 4)->listed_count == 4);
    scenario_restart(s, 5);
    GIVEN(s, ask_at(c, WIRE_CHANGE_ADD, 0, 4, 4) == WIRE_OK);
    GIVEN(s, ask_at(c, WIRE_CHANGE_REPLACE, 1, 5, 5) == WIRE_OK);
    s->only_candidate = 5;
    AWAIT(s, 3000, members_find(&s->sim->members.table, 1) == NULL);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_elect(s, 5);
    scenario_machine(s, 4)->lacks = false; // so it keeps its list
    scenario_restart(s, 4);
    scenario_run(s, 3000);
    MUST(s, table_at(s, 4)->version != 0, "node 4 has not heard from its leader");
}

// Node 1 returns without its file of keys, so it has no committed table. Only node 3 is there.
static void must_refuse_node_3(struct scenario *s, const char *condition) {
    sim_handshaker_lose_file(scenario_machine(s, 1));
    scenario_restart(s, 3);
    scenario_restart(s, 1);
    scenario_run(s, 500);
    GIVEN(s, node_members(scenario_machine(s, 1)->node) == NULL);
    MUST(s, scenario_counter(s, 1, "node.hellos") == 0, "node 1 talks to a removed node %s",
         condition);
    GIVEN(s, scenario_counter(s, 1, "handshakes_failed") > 0);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_crash(s, 3, ALL_LANDS);
}

void play_unlisted_removed_node_gets_in(struct scenario *s) {
    scenario_seal(s);
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 1);
    scenario_crash(s, 3, ALL_LANDS);
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_REMOVE, 3) == WIRE_OK);
    AWAIT(s, 1000, members_have_retired(&s->sim->members.table, 3));
    for (uint16_t id = 1; id <= 2; id++) scenario_crash(s, id, ALL_LANDS);
    machine->listed_count = 0; // its configuration now names the two voters
    must_refuse_node_3(s, "although its log has the removal");
    damage_entry(s, 1, 2);
    must_refuse_node_3(s, "after damage to its log");
    sim_disk_empty(machine->disk);
    must_refuse_node_3(s, "after the loss of its disk");
}

static bool returns_whole(struct scenario *s, uint16_t id) {
    scenario_restart(s, id);
    scenario_run(s, 3000);
    return sim_machine_whole(scenario_machine(s, id));
}

// Nodes 4 and 5 replace nodes 2 and 3. Node 1 keeps its list of the first three.
static void replace_all_but_node_1(struct scenario *s, struct caller *c) {
    for (uint16_t old = 2, id = 4; id <= 5; old++, id++) {
        scenario_machine(s, id)->absent = false;
        scenario_restart(s, id);
        GIVEN(s, ask_at(c, WIRE_CHANGE_REPLACE, old, id, id) == WIRE_OK);
        AWAIT(s, 3000, members_have_retired(&s->sim->members.table, old));
        scenario_run(s, 500);
        scenario_crash(s, old, ALL_LANDS);
    }
    scenario_machine(s, 1)->lacks = false;
}

static void await_new_list(struct scenario *s, uint16_t id) {
    const struct sim_machine *machine = scenario_machine(s, id);
    for (uint32_t i = 0; i < 10000 && machine->node != NULL; i++) sim_members_step(s->sim);
    MUST(s, machine->node == NULL, "the operator does not update the list of node %u", id);
}

// Node 1 keeps its log in memory, and lists only nodes that have left.
void play_damaged_node_has_old_list(struct scenario *s) {
    scenario_seal(s);
    s->sim->memory = true;
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 1);
    replace_all_but_node_1(s, c);
    scenario_crash(s, 1, ALL_LANDS);
    MUST(s, returns_whole(s, 1), "node 1 has forgotten the members without any damage");
    scenario_crash(s, 1, ALL_LANDS);
    for (uint32_t i = 0; i < 2; i++) sim_disk_poke(machine->disk, "hard-state", i * STORE_BLOCK, 0);
    MUST(s, !returns_whole(s, 1) && replica_recovering(node_replica(machine->node)),
         "node 1 trusts nodes that may have been removed");
    await_new_list(s, 1);
    MUST(s, returns_whole(s, 1), "the operator does not get node 1 back");
}

// Node 1 helps to found the cluster, but crashes before it has stored that it is whole.
void play_first_member_has_old_list(struct scenario *s) {
    scenario_seal(s);
    scenario_begin_with_spares(s, 3, 5, LARGE_LOGS);
    s->only_candidate = 2;
    sim_disk_hold(scenario_machine(s, 1)->disk, "hard-state");
    AWAIT(s, 1000, scenario_leader(s) == 2);
    scenario_crash(s, 1, NOTHING_LANDS);
    sim_disk_hold(scenario_machine(s, 1)->disk, NULL);
    s->only_candidate = 0;
    struct caller *c = caller_join(s, 60000);
    AWAIT(s, 1000, s->sim->members.table.version != 0);
    replace_all_but_node_1(s, c);
    GIVEN(s, !returns_whole(s, 1) && table_at(s, 1)->version == 0);
    await_new_list(s, 1);
    MUST(s, returns_whole(s, 1) && scenario_applied(s, 1) > 0, "a new list does not help node 1");
}

// Node 1 returns at a new address, and is needed for a majority with node 4. Neither knows where the
// other one is.
void play_moved_node_has_old_list(struct scenario *s) {
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 1);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_elect(s, 2);
    replace_all_but_node_1(s, c);
    uint64_t token = caller_acquire(c, "a");
    scenario_run(s, 50);
    scenario_crash(s, 5, ALL_LANDS);
    sim_net_move(s->sim->net, machine->endpoint, machine->endpoint + 1);
    machine->endpoint++;
    machine->readdressed = true;
    GIVEN(s, returns_whole(s, 1) && scenario_leader(s) == 0);
    await_new_list(s, 1);
    MUST(s, returns_whole(s, 1) && scenario_leader(s) != 0, "a new list does not help node 1");
    MUST(s, caller_holder(c, "a") == token, "the lock is lost");
}

static void return_after_removal(struct scenario *s, struct caller *c, uint16_t id) {
    scenario_crash(s, id, ALL_LANDS);
    GIVEN(s, ask_change(c, 0, WIRE_CHANGE_REMOVE, id) == WIRE_OK);
    AWAIT(s, 3000, members_have_retired(&s->sim->members.table, id));
    scenario_run(s, 200);
    scenario_restart(s, id);
    AWAIT(s, 10000, sim_handshaker_has_expelled(scenario_machine(s, id), id));
}

// Node 5 keeps its log in memory, and its list lacks node 4. It is removed while it is down.
void play_own_removal_says_no_more(struct scenario *s) {
    scenario_seal(s);
    s->sim->memory = true;
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 5);
    for (uint16_t id = 5; id >= 4; id--) {
        scenario_machine(s, id)->absent = false;
        scenario_restart(s, id);
        GIVEN(s, ask_at(c, WIRE_CHANGE_ADD, 0, id, id) == WIRE_OK);
        scenario_run(s, 1000);
    }
    machine->lacks = false; // so it keeps its list
    return_after_removal(s, c, 5);
    GIVEN(s, members_have_retired(node_members(machine->node), 4));
    MUST(s, !sim_handshaker_has_expelled(machine, 4), "the rules want node 5 to refuse a member");
}

// Node 3 is removed while it is down. Its later groups would follow the table that it then makes.
void play_own_removal_raises_version(struct scenario *s) {
    scenario_seal(s);
    struct caller *c = three_of_five(s);
    struct sim_machine *machine = scenario_machine(s, 3);
    uint64_t version = table_at(s, 3)->version;
    return_after_removal(s, c, 3);
    MUST(s, node_members(machine->node)->version == version,
         "node 3 has given its table a version that belongs to a change by the operator");
}

// ---------------------------------------------------------------- full disks

// A state of this size would not fit.
static void set_short_of_space(struct scenario *s, uint16_t id, bool is_short) {
    sim_disk_set_room(scenario_machine(s, id)->disk, is_short ? 64u << 20 : UINT64_MAX);
    node_reserve_space(scenario_machine(s, id)->node, is_short ? 1u << 30 : 0);
}

static bool is_limited(struct scenario *s, uint16_t id) {
    return machine_room_kib(node_machine(scenario_machine(s, id)->node)) != 0;
}

void play_limit_outlasts_full_disk(struct scenario *s) {
    (void)scenario_cluster(s, 1, LARGE_LOGS, 1);
    scenario_run(s, 100);
    sim_disk_hold(scenario_machine(s, 1)->disk, "wal");
    set_short_of_space(s, 1, true);
    scenario_run(s, 30);
    set_short_of_space(s, 1, false);
    scenario_run(s, 50);
    sim_disk_hold(scenario_machine(s, 1)->disk, NULL);
    AWAIT(s, 20, is_limited(s, 1));
    scenario_run(s, 100);
    MUST(s, !is_limited(s, 1), "the state stays limited, though the disk has room");
}

// Node 1 has the limit in its log, behind more entries than one round applies. It leads before it
// has applied them.
void play_limit_applied_after_election(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 2);
    set_short_of_space(s, 3, true);
    scenario_run(s, 200); // or node 2 would hand over
    for (uint32_t i = 0; i < 20; i++, scenario_run(s, 1)) caller_fill(c, 2, 20);
    set_short_of_space(s, 2, true);
    AWAIT(s, 500, is_limited(s, 1));
    for (uint16_t id = 1; id <= 2; id++) scenario_crash(s, id, ALL_LANDS);
    set_short_of_space(s, 3, false);
    scenario_restart(s, 1);
    scenario_elect(s, 1);
    GIVEN(s, !is_limited(s, 1));
    AWAIT(s, 20, is_limited(s, 1));
    scenario_run(s, 300);
    MUST(s, !is_limited(s, 1), "the state stays limited, though the disks have room");
}

void play_limit_of_another_leader(struct scenario *s) {
    (void)scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_run(s, 200);
    node_transfer_leadership(scenario_machine(s, 1)->node, 2);
    AWAIT(s, 100, scenario_leader(s) == 2);
    set_short_of_space(s, 3, true);
    scenario_run(s, 200); // or node 2 would hand over
    set_short_of_space(s, 2, true);
    AWAIT(s, 500, is_limited(s, 1));
    scenario_run(s, 50);
    scenario_crash(s, 2, ALL_LANDS);
    set_short_of_space(s, 3, false);
    scenario_elect(s, 1);
    scenario_run(s, 300);
    MUST(s, !is_limited(s, 1), "the state stays limited, though the disks have room");
}
