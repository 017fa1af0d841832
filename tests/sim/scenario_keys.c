// Scenarios of the keys of tickets. The rules of sim_handshaker.c and sim_thief.c apply to them
// too.
#include "members.h"
#include "scenarios.h"
#include "sim_security.h"

#define GRACE_MS 1200u // of keys, by the fast wall clock

static struct caller *begin(struct scenario *s, uint32_t nodes) {
    scenario_seal(s);
    struct caller *c = scenario_cluster(s, nodes, LARGE_LOGS, 1);
    AWAIT(s, 1000, s->sim->members.table.version != 0);
    scenario_run(s, 1500); // the nodes have each other's keys, and have stored them
    return c;
}

static bool is_served_by(struct caller *c, uint16_t node) {
    const struct ask status = {WIRE_OP_STATUS};
    for (uint32_t i = 0; i < 10; i++) {
        uint64_t sequence = caller_send(c, node, &status);
        scenario_run(c->scenario, 20);
        if (caller_answer(c, sequence) != NULL) return true;
    }
    return false;
}

static void remove_node(struct caller *c, uint16_t id) {
    struct scenario *s = c->scenario;
    const struct wire_member_change change = {.id = id};
    const struct ask ask = {WIRE_OP_MEMBER_CHANGE, WIRE_CHANGE_REMOVE, .value = &change,
                            .value_length = sizeof change};
    sim_orders_note(s->sim, WIRE_CHANGE_REMOVE, &change);
    GIVEN(s, caller_call(c, &ask)->status == WIRE_OK);
    AWAIT(s, 1000, members_have_retired(&s->sim->members.table, id));
}

static void run_with_thief(struct scenario *s, uint32_t ms) {
    for (uint32_t i = 0; i < ms; i++) {
        sim_seal_step(s->sim->seal);
        scenario_run(s, 1);
    }
}

// Node 3 goes on running, and has a channel to each of the others.
void play_removed_node_is_expelled(struct scenario *s) {
    struct caller *c = begin(s, 3);
    const uint64_t *counts = s->sim->stats.keys;
    uint64_t token = caller_acquire(c, "held");
    scenario_isolate(s, 3);
    remove_node(c, 3);
    run_with_thief(s, 100);
    scenario_heal(s);
    run_with_thief(s, 3 * GRACE_MS);
    GIVEN(s, counts[SIM_EXPELLED] > 0 && counts[SIM_FORGED_FROM_FILES] > 0 &&
                 counts[SIM_FORGED_AFTER_GRACE] > 0);
    MUST(s, counts[SIM_TOLD_REMOVED] > 0, "node 3 does not learn of its removal");
    MUST(s, is_served_by(c, 1) && caller_holder(c, "held") == token,
         "the client has lost its lock");
    scenario_settle(s);
}

// The answer to a removed node is counted too, but has no ticket.
static uint64_t node_tickets(const struct scenario *s) {
    return s->sim->stats.keys[SIM_NODE_TICKETS] - s->sim->stats.keys[SIM_EXPELLED];
}

// Node 3 misses the removal of node 4, and gives the thief a node's ticket. The key of that ticket
// stays in use, so only the table of members can end the ticket.
void play_late_node_ticket_ends(struct scenario *s) {
    struct caller *c = begin(s, 4);
    scenario_isolate(s, 3);
    remove_node(c, 4);
    scenario_run(s, 200); // the other nodes learn of it
    uint64_t issued = node_tickets(s);
    for (uint32_t ms = 0; ms < 10000 && node_tickets(s) == issued; ms++) run_with_thief(s, 1);
    GIVEN(s, node_tickets(s) > issued);
    scenario_heal(s);
    run_with_thief(s, 5 * GRACE_MS);
    GIVEN(s, sim_handshaker_has_expelled(scenario_machine(s, 3), 4));
}

// Node 3 makes a new key when it learns of its removal, and is robbed only then.
void play_late_theft_opens_no_member(struct scenario *s) {
    struct caller *c = begin(s, 3);
    const uint64_t *counts = s->sim->stats.keys;
    remove_node(c, 3);
    AWAIT(s, 3 * GRACE_MS, sim_handshaker_has_expelled(scenario_machine(s, 3), 3));
    run_with_thief(s, 1);
    uint64_t issued = counts[SIM_CLIENT_TICKETS];
    (void)is_served_by(c, 3); // its ticket has ended, so it gets one with the stolen key
    GIVEN(s, counts[SIM_ROBBED] == 1 && counts[SIM_CLIENT_TICKETS] > issued);
    run_with_thief(s, 3 * GRACE_MS);
    GIVEN(s, counts[SIM_FORGED_AFTER_GRACE] > 0);
    issued = counts[SIM_CLIENT_TICKETS];
    MUST(s, is_served_by(c, 1), "the client does not get back to a member");
    MUST(s, counts[SIM_CLIENT_TICKETS] > issued, "a member accepts a ticket of node 3");
}

void play_tickets_survive_power_cut(struct scenario *s) {
    struct caller *c = begin(s, 3);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    uint64_t issued = s->sim->stats.keys[SIM_CLIENT_TICKETS];
    for (uint16_t id = 1; id <= 2; id++) scenario_restart(s, id);
    AWAIT(s, 1000, scenario_leader(s) != 0);
    GIVEN(s, is_served_by(c, 1) && is_served_by(c, 2));
    MUST(s, s->sim->stats.keys[SIM_CLIENT_TICKETS] == issued, "the client has needed a handshake");
    scenario_settle(s);
}

// The client is silent meanwhile, and then comes to another node with its old ticket.
void play_dropped_authority_ends(struct scenario *s) {
    struct caller *c = begin(s, 3);
    uint64_t issued = s->sim->stats.keys[SIM_CLIENT_TICKETS];
    for (uint32_t step = 0; step < 3; step++) AWAIT(s, 1000, sim_seal_rotate(s->sim->seal));
    scenario_run(s, 500 + GRACE_MS);
    GIVEN(s, is_served_by(c, 2));
    MUST(s, s->sim->stats.keys[SIM_CLIENT_TICKETS] > issued, "the old ticket still works");
    scenario_settle(s);
}

// Nobody is left who could open the file of node 1.
void play_only_voter_waits_for_keys(struct scenario *s) {
    struct caller *c = begin(s, 3);
    remove_node(c, 3);
    remove_node(c, 2);
    uint64_t issued = s->sim->stats.keys[SIM_CLIENT_TICKETS];
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    scenario_restart(s, 1);
    AWAIT(s, 1000, scenario_leader(s) != 0);
    MUST(s, is_served_by(c, 1), "node 1 neither accepts the old ticket nor refuses it");
    GIVEN(s, s->sim->stats.keys[SIM_CLIENT_TICKETS] > issued);
}

void play_uncertified_waits_for_keys(struct scenario *s) {
    struct caller *c = begin(s, 3);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    sim_seal_use_secret(s->sim->seal);
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    MUST(s, is_served_by(c, 1), "node 1 neither accepts the old ticket nor refuses it");
    scenario_settle(s);
}
