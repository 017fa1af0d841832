// Members and addresses. A run has a few machines, and the operator (sim_operator.c) installs nodes
// on them. A removed node runs on for a while, and may disturb. Later its machine gets a new node.
//
// The simulator knows the newest committed table. All later ones follow from its goals and from the
// operator's open request. So it knows which machines may vote, and the fault budget uses that.
//
// Rules: two committed tables in a row differ by at most one voter, and no id of a node that was
// whole is used twice. sim_logs.c checks that a majority has had each committed entry, and sim_orders.c
// that the changes are those that the operator has ordered.
#include <string.h>

#include "engine.h"
#include "handshaker.h"
#include "members.h"
#include "sim_internal.h"

#define OTHER_NETWORK (0x300ull << 16) // each machine has two addresses, and uses one at a time

uint32_t sim_machines_voting(const struct sim *sim, const struct wire_members *table) {
    uint32_t set = 0;
    for (uint32_t i = 0; i < sim->node_count; i++)
        set |= (uint32_t)member_votes(members_find(table, sim->machines[i].id)) << i;
    return set;
}

static void widen(const struct sim *sim, const struct wire_members *table,
                  struct sim_voters *voters) {
    for (uint32_t i = 0; i < sim->node_count && table->version != 0; i++) {
        const struct wire_member *member = members_find(table, sim->machines[i].id);
        bool wanted = member != NULL && member->goal == WIRE_GOAL_VOTER;
        if (!wanted || !member_votes(member)) voters->sure &= ~(1u << i);
        if (wanted || member_votes(member)) voters->possible |= 1u << i;
    }
}

struct sim_voters sim_voters(const struct sim *sim) {
    const struct sim_members *members = &sim->members;
    struct sim_voters voters = {.sure = UINT32_MAX >> (32 - sim->node_count)};
    if (members->table.version == 0)
        return (struct sim_voters){members->seed_nodes, members->seed_nodes};
    widen(sim, &members->table, &voters);
    widen(sim, &members->asked, &voters);
    for (uint32_t i = 0; i < members->first_count; i++)
        if (i + 1 == members->first_count || members_lag(&members->table, &members->first[i]))
            widen(sim, &members->first[i], &voters);
    return voters;
}

// In the worst table, all possible voters outside the set vote, and only the sure ones in it.
bool sim_is_majority_of(struct sim_voters voters, uint32_t set) {
    return __builtin_popcount(voters.sure & set) > __builtin_popcount(voters.possible & ~set) ||
           (voters.possible & ~set) == 0;
}

bool sim_is_majority(const struct sim *sim, uint32_t set) {
    if (sim->bft != NULL)
        return bft_count_voters(set & ~sim->bft->adversaries) >= bft_quorum_of(sim->bft->voters);
    return sim_is_majority_of(sim_voters(sim), set);
}

bool sim_is_member(const struct sim *sim, const struct sim_machine *machine) {
    if (sim_lies(sim, machine)) return false;
    const struct wire_members *table = &sim->members.table;
    return !machine->absent && (table->version == 0 || members_find(table, machine->id) != NULL);
}

void sim_members_committed(struct sim *sim, uint64_t index, const void *bytes) {
    struct sim_members *members = &sim->members;
    struct wire_members table;
    memcpy(&table, bytes, sizeof table);
    uint32_t changed =
        members->table.version != 0 ? members_voters_changed(&table, &members->table) : 0;
    if (changed > 1)
        sim_broken(sim, "the table at index %lu changes %u voters", (unsigned long)index, changed);
    for (uint32_t i = 0; i < table.count && members->table.version != 0; i++)
        if (members_have_retired(&members->table, table.list[i].id))
            sim_broken(sim, "the table at index %lu uses id %u again", (unsigned long)index,
                       table.list[i].id);
    for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++)
        if (member_is_unheard(members_find(&table, m->id)) && sim_machine_whole(m))
            sim_broken(sim, "node %u is whole, but its id could be used again", m->id);
    if (sim->group == 0 && members->table.version != 0)
        sim_orders_check(sim, &members->table, &table);
    if (table.version != members->table.version) members->asked.version = 0;
    members->table = table;
    sim->stats.voters_changed += changed;
    sim_trace(sim, "index %lu: %u members, and the machines %#x vote", (unsigned long)index,
              table.count, sim_machines_voting(sim, &table));
}

// For its successor, or as the last voter for any other.
bool sim_waits_for_typo(const struct wire_members *table, const struct wire_member *member) {
    bool typo = sim_is_typo(member_successor(member));
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++)
        typo |= sim_is_typo(m->id) && m->goal == WIRE_GOAL_VOTER && members_voters(table) == 1 &&
                member->goal == WIRE_GOAL_GONE;
    return member_votes(member) && typo;
}

// A node that does not start can't be promoted, and keeps others from leaving.
bool sim_members_settled(const struct sim *sim) {
    const struct wire_members *table = &sim->members.table;
    bool settled = sim_first_group_is_followed(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_machine *machine = &sim->machines[i];
        const struct wire_member *member = members_find(table, machine->id);
        if (machine->retired &&
            (member != NULL || members_find(sim_first_table(sim), machine->id) != NULL))
            return true;
    }
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++)
        settled &= sim_is_typo(m->id)
                       ? m->goal != WIRE_GOAL_GONE
                       : sim_waits_for_typo(table, m) ||
                             m->goal == (member_votes(m) ? WIRE_GOAL_VOTER : WIRE_GOAL_LEARNER);
    return settled;
}

// ---------------------------------------------------------------- machines

void sim_members_begin(struct sim *sim, uint32_t seed_nodes) {
    sim->members.seed_nodes = (1u << seed_nodes) - 1;
    sim->members.highest_id = (uint16_t)sim->node_count;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        sim->machines[i].absent = i >= seed_nodes;
        sim->machines[i].resolves_to = sim->machines[i].endpoint;
    }
}

// A lazy operator updates the list of nodes only when something has happened to the disk, or when
// the node is not the first one to move.
void sim_configure(struct sim *sim, struct sim_machine *machine, struct node_options *options) {
    if (machine->listed_count == 0 || machine->lacks) {
        machine->listed_count = 0;
        for (uint32_t i = 0; i < sim->node_count; i++)
            if (&sim->machines[i] == machine || sim_voters(sim).possible >> i & 1)
                machine->listed[machine->listed_count++] = sim->machines[i].id;
    }
    options->node_count = machine->listed_count;
    for (uint32_t n = 0; n < machine->listed_count; n++) {
        options->nodes[n] = (struct node_peer){.id = machine->listed[n]};
        for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++)
            if (m->id == machine->listed[n])
                options->nodes[n].endpoint = m == machine ? m->endpoint : m->resolves_to;
    }
}

void sim_tell_endpoints(const struct sim *sim, struct engine_options *options) {
    options->sealed = sim->seal != NULL;
    options->endpoint_count = sim->node_count;
    for (uint32_t i = 0; i < sim->node_count; i++)
        options->endpoints[i] = sim_first_port(sim, sim->machines[i].resolves_to);
    if (sim->bft != NULL) options->endpoint_count = options->voter_count = sim->bft->voters;
    for (uint32_t i = 0; i < options->voter_count; i++) options->voters[i] = sim->machines[i].id;
    if (sim->group == 0 && sim->bft == NULL) return;
    options->cluster = SIM_CLUSTER; // no first group is there to ask
    options->groups = wire_group_count(sim->group);
    options->group = wire_group_number(sim->group);
}

void sim_tell_address(const struct sim *sim, struct engine *engine, uint32_t machine) {
    if (sim->bft != NULL && machine >= sim->bft->voters) return; // a twin
    uint64_t address = sim_first_port(sim, sim->machines[machine].resolves_to);
    engine_set_addresses(engine, machine, &address, 1);
}

void sim_install(struct sim *sim, struct sim_machine *machine) {
    machine->id = ++sim->members.highest_id;
    machine->absent = machine->retired = machine->set_back = machine->must_tell = false;
    machine->lacks = true;
    machine->lacks_to = machine->checked = machine->listed_count = 0;
    machine->back_ns = sim->now_ns + sim_draw(sim, 2) * sim_draw(sim, 500 * SIM_MS);
    sim_disk_empty(machine->disk);
    sim_disk_forget(machine->disk);
    sim_logs_forget(sim, machine);
    sim_machine_changed(sim, machine);
    sim_trace(sim, "node %u is installed on machine %u", machine->id,
              (unsigned)(machine - sim->machines));
}

// Its name follows later.
bool sim_readdress(struct sim *sim) {
    struct sim_machine *machine = &sim->machines[sim_draw(sim, sim->node_count)];
    if (machine->absent || (machine->node != NULL && !sim_crash(sim, machine))) return false;
    sim_net_move(sim->net, machine->endpoint, machine->endpoint ^ OTHER_NETWORK);
    machine->endpoint ^= OTHER_NETWORK;
    machine->readdressed = true;
    if (sim->members.moves++ > 0) machine->listed_count = 0;
    machine->resolves_ns = sim->now_ns + 1 + sim_draw(sim, 1000 * SIM_MS);
    sim_trace(sim, "node %u has a new address", machine->id);
    return true;
}

static void update_name(struct sim *sim, struct sim_machine *machine) {
    machine->resolves_to = machine->endpoint;
    machine->resolves_ns = 0;
    sim_workload_resolve(sim->workload, (uint32_t)(machine - sim->machines));
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->machines[i].node != NULL)
            node_set_addresses(sim->machines[i].node, machine->id, &machine->endpoint, 1);
}

// A node that has left is switched off. So is, now and then, one that is only about to leave.
static void switch_off(struct sim *sim, struct sim_machine *machine) {
    const struct wire_member *member = members_find(&sim->members.table, machine->id);
    bool left = members_have_retired(sim_first_table(sim), machine->id) && member == NULL &&
                !members_lag(&sim->members.table, sim_first_table(sim));
    // A second group may still see a removal, although the node was added again.
    const struct wire_member *first = members_find(sim_first_table(sim), machine->id);
    bool leaves = member != NULL && member->goal == WIRE_GOAL_GONE && member->successor == 0 &&
                  (first == NULL || first->goal == WIRE_GOAL_GONE) && !sim->faults.beyond;
    if (!(left || leaves) || machine->swapped || sim_draw(sim, left ? 200 : 50) != 0) return;
    if ((leaves && !sim_can_lack(sim, machine)) ||
        (machine->node != NULL && !sim_crash(sim, machine)))
        return;
    machine->absent = true;
    machine->retired = false;
    sim_machine_changed(sim, machine);
    sim_trace(sim, "node %u is switched off for good", machine->id);
}

// Damage to both copies of its hard state makes a Raft node like a new one. The first entries that
// such a node gets need not have a table. A first member is also like a new one if it has crashed
// before it became whole.
static bool depends_on_its_list(const struct sim_machine *machine) {
    bool raft = machine->sim->bft == NULL;
    bool faulty = sim_disk_faulty(machine->disk);
    bool lacks =
        machine->lacks || (raft && !faulty && replica_recovering(node_replica(machine->node)));
    if (!lacks && !(raft && faulty)) return false;
    struct handshaker_cluster cluster;
    node_cluster(machine->node, &cluster);
    return cluster.roster.members.version == 0 && (lacks || cluster.roster.cluster_uid == 0);
}

static bool is_other_voter(const struct sim_machine *machine, uint16_t id) {
    return id != machine->id && member_votes(members_find(&machine->sim->members.table, id));
}

// The others learn a node's new address only from its own messages. For that it must know one of them.
static bool has_moved_without_contact(const struct sim_machine *machine) {
    if (!machine->readdressed || machine->sim->bft != NULL) return false;
    const struct raft *raft = node_raft(machine->node);
    const struct wire_members *table = raft_members(raft);
    for (uint32_t i = 0; i < table->count; i++)
        if (is_other_voter(machine, table->list[i].id)) return false;
    return raft_leader(raft) == 0 && machine->sim->members.table.count > 1;
}

// A node with a certificate talks only to the nodes in its list until it knows the members. If
// they have all left, its log says so, and the operator updates the list. The same goes for a node
// that has moved after all voters in its table have left.
static void update_list(struct sim *sim, struct sim_machine *machine) {
    if (machine->node == NULL || members_find(&sim->members.table, machine->id) == NULL) return;
    if (!(sim->seal != NULL && depends_on_its_list(machine)) && !has_moved_without_contact(machine))
        return;
    for (uint32_t i = 0; i < machine->listed_count; i++)
        if (is_other_voter(machine, machine->listed[i])) return;
    if (sim_draw(sim, 200) == 0 && sim_crash(sim, machine)) machine->listed_count = 0;
}

void sim_members_step(struct sim *sim) {
    sim_first_group_step(sim);
    for (struct sim_machine *machine = sim->machines; machine < sim->machines + sim->node_count;
         machine++) {
        if (machine->resolves_ns != 0) machine->unwell_ns = machine->away_ns = sim->now_ns;
        if (machine->resolves_ns != 0 && sim->now_ns >= machine->resolves_ns)
            update_name(sim, machine);
        update_list(sim, machine);
        if (!machine->absent) switch_off(sim, machine);
    }
}
