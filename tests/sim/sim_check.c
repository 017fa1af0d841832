// Rules for the nodes. At any time: equal states at equal indices, one leader for each term, and no
// answer before its entry is committed. At the end of a calm phase: all nodes at the same index
// with the same state. Then the checkers examine the run's history (check.h). sim_logs.c checks the
// logs.
#include <stdlib.h>

#include "check.h"
#include "machine/state/state.h"
#include "sim_internal.h"
#include "wire.h"

// Records sizes of the state now and then, so that the reference model can compare them.
static void sample(struct sim *sim, const struct machine *machine) {
    uint64_t index = machine_number(machine) - machine_first_number(machine); // in the history
    if (index < sim->sampled + 512) return;
    struct machine_sizes sizes = machine_sizes(machine);
    struct history_state *state = history_add_state(sim->recorder.history);
    if (state == NULL) return;
    sim->sampled = index;
    *state = (struct history_state){index,       sizes.sessions, sizes.leases,
                                    sizes.locks, sizes.claims,   sizes.keys};
}

void sim_check_hash(struct sim *sim, struct sim_machine *m) {
    const struct machine *machine = node_machine(m->node);
    uint64_t index = machine_applied(machine), hash = machine_hash(machine);
    if (index == m->checked || index == 0 || machine_is_unfinished(machine)) return;
    m->checked = index;
    const char *broken = machine_check_locks(machine);
    if (broken != NULL) sim_broken(sim, "in node %u, %s", m->id, broken);
    if (sim_lies(sim, m)) return;
    uint64_t commands = machine_number(machine) - machine_first_number(machine);
    sim->stats.applied = max_u64(sim->stats.applied, commands);
    sim->stats.packed = max_u64(sim->stats.packed, commands - index);
    if (sim->hashes[index % SIM_HASHES].index == index) {
        if (sim->hashes[index % SIM_HASHES].hash != hash)
            sim_broken(sim, "state of node %u at index %lu differs from another's", m->id,
                       (unsigned long)index);
        return;
    }
    sim->hashes[index % SIM_HASHES].index = index;
    sim->hashes[index % SIM_HASHES].hash = hash;
    sample(sim, machine);
}

// A node that has applied all that any node ever has. NULL: there is none at present.
// Between two slices, a node may have answered commands of its pack that no other node has applied.
static const struct machine *newest_machine(const struct sim *sim) {
    const struct machine *newest = NULL;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_machine *m = &sim->machines[i];
        if (m->node == NULL || sim_lies(sim, m)) continue;
        const struct machine *machine = node_machine(m->node);
        if (machine_number(machine) - machine_first_number(machine) < sim->stats.applied) continue;
        if (machine_is_unfinished(machine)) return NULL;
        newest = newest ?: machine;
    }
    return newest;
}

bool sim_would_accept(const struct sim *sim, uint64_t session, uint64_t sequence) {
    const struct machine *m = newest_machine(sim);
    for (uint32_t slot = 1; m != NULL && slot <= m->pools[TABLE_SESSION].high; slot++) {
        if (table_has(m, TABLE_SESSION, slot) && session_at(m, slot)->id == session)
            return session_at(m, slot)->highest < sequence + WIRE_SESSION_WINDOW;
    }
    return false;
}

// An empty node can only learn from all other nodes whether its cluster has already begun.
static void check_first_start(struct sim *sim, const struct sim_machine *leader) {
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (!sim->machines[i].been && (sim->members.seed_nodes >> i & 1))
            sim_broken(sim, "node %u leads a new cluster, and node %u has never been there",
                       leader->id, sim->machines[i].id);
}

// Election safety (thesis 3.2).
void sim_check_node(struct sim *sim, const struct sim_machine *machine) {
    const struct replica *replica = node_replica(machine->node);
    const char *broken = node_broken_invariant(machine->node);
    if (broken != NULL) sim_broken(sim, "in node %u, %s", machine->id, broken);
    if (sim_lies(sim, machine)) return;
    sim_logs_check(sim, machine);
    if (sim->bft != NULL) sim_bft_check(sim, machine);
    if (sim->bft != NULL || replica_role(replica) != WIRE_ROLE_LEADER) return;
    uint16_t *leader = &sim->leaders[replica_term(replica) % SIM_TERMS];
    if (*leader != 0 && *leader != machine->id)
        sim_broken(sim, "nodes %u and %u both lead term %lu", *leader, machine->id,
                   (unsigned long)replica_term(replica));
    if (*leader == 0) check_first_start(sim, machine);
    *leader = machine->id;
}

static bool executed(const struct wire_reply *reply) {
    return wire_op_is_logged(reply->op) && !reply_is_refusal(reply) &&
           reply->status != WIRE_BAD_REQUEST && reply->status != WIRE_TOO_LARGE &&
           (reply->status != WIRE_DENIED || reply->index != 0);
}

static void check_promise(struct sim *sim, struct sim_machine *machine,
                          const struct wire_head *head) {
    switch (head->type) {
    case WIRE_VOTE_REPLY:
        // A node that was set back without a trace may learn it while its vote is on the way to the
        // port.
        if ((head->flags & WIRE_VOTE_GRANTED) && replica_recovering(node_replica(machine->node)) &&
            !(machine->lacks && machine->lacks_to > 0))
            sim_broken(sim, "node %u votes, though its log is not whole", machine->id);
        if (head->flags == WIRE_VOTE_GRANTED && sim_strikes(sim, SIM_AMBUSH_VOTE))
            machine->ambushed = true;
        return;
    case WIRE_BFT_REPORT:
        if (sim_draw(sim, 16) == 0 && sim_strikes(sim, SIM_AMBUSH_VOTE)) machine->ambushed = true;
        return;
    case WIRE_BFT_VOTE:
    case WIRE_BFT_STATE:
        if (sim_draw(sim, 4) == 0 && sim_strikes(sim, SIM_AMBUSH_ACK)) machine->ambushed = true;
        return;
    case WIRE_APPEND_REPLY:
        if (sim_strikes(sim, SIM_AMBUSH_ACK)) machine->ambushed = true;
        return;
    case WIRE_REPLY: {
        const struct wire_reply *reply = (const struct wire_reply *)head;
        if (!executed(reply)) return;
        const struct machine *state = node_machine(machine->node);
        if (sim->bft != NULL && machine_applied(state) == 0) return; // it has begun a restore since
        uint64_t committed = replica_commit(node_replica(machine->node));
        committed += state->cluster.first_number; // as clients see it
        if (reply->index == 0 || reply->index > committed)
            sim_broken(sim, "node %u answers %u to %u for index %lu but has committed %lu",
                       machine->id, reply->status, reply->op, (unsigned long)reply->index,
                       (unsigned long)committed);
        if (reply->index > sim->answered) sim->answered = reply->index;
        if (sim_strikes(sim, SIM_AMBUSH_ANSWER)) sim->faults.all_ambushed = true;
        return;
    }
    default:
        return;
    }
}

static bool to_node(const struct sim *sim, uint64_t to) {
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->machines[i].endpoint == to) return true;
    return false;
}

void sim_check_sent(struct sim *sim, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length) {
    const struct wire_head *head;
    uint32_t offset = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *machine = &sim->machines[i];
        if (machine->endpoint != from || machine->node == NULL || sim_lies(sim, machine)) continue;
        if (wire_check_as(bytes, length, sim->seal != NULL) != WIRE_VALID)
            sim_broken(sim, "node %u sends a malformed frame", machine->id);
        // A follower passes on the leader's replies, and may not know of their entries yet.
        const struct wire_frame *frame = bytes;
        if (frame->flags & WIRE_FRAME_RELAY && !to_node(sim, to)) return;
        while ((head = wire_next(bytes, &offset)) != NULL) check_promise(sim, machine, head);
    }
}

void sim_check_final(struct sim *sim) {
    const struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL) sim_broken(sim, "no leader at the end of the calm phase");
    uint64_t commit = replica_commit(node_replica(leader->node));
    uint32_t level = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_machine *m = &sim->machines[i];
        if (m->retired || !sim_is_member(sim, m)) continue;
        if (!sim_machine_whole(m))
            sim_broken(sim, "node %u is %s after healing", m->id,
                       m->node == NULL ? "down" : "not whole");
        uint64_t applied = machine_applied(node_machine(m->node));
        if (applied + 200 < commit)
            sim_broken(sim, "node %u stays behind: applied %lu of %lu", m->id,
                       (unsigned long)applied, (unsigned long)commit);
        for (uint32_t j = 0; j < i; j++) {
            if (sim->machines[j].node == NULL || sim_lies(sim, &sim->machines[j])) continue;
            const struct machine *a = node_machine(m->node);
            const struct machine *b = node_machine(sim->machines[j].node);
            if (machine_applied(a) != machine_applied(b) || machine_is_unfinished(a) ||
                machine_is_unfinished(b))
                continue;
            level++;
            if (machine_digest(a) != machine_digest(b) || machine_hash(a) != machine_hash(b))
                sim_broken(sim, "nodes %u and %u have different contents at index %lu", m->id,
                           sim->machines[j].id, (unsigned long)applied);
        }
    }
    sim_trace(sim, "ends: applied %lu, %u pairs equal", (unsigned long)commit, level);
}

void sim_check_history(struct sim *sim) {
    struct history *history = sim->recorder.history;
    sim_mark_refusals(sim);
    if (history->lost > 0) sim->stats.histories_cut++;
    for (uint32_t i = 0; i < CHECKERS; i++) {
        struct verdict verdict = {0};
        if (sim->restored.at_ns != 0 && checkers[i].check != check_beliefs) continue;
        checkers[i].check(history, &verdict);
        if (checkers[i].check == check_replay) sim->stats.checked += verdict.checked;
        if (checkers[i].check == check_replay) sim->stats.unchecked += verdict.undecided;
        if (verdict.broken) sim_broken(sim, "%s", verdict.text);
    }
}
