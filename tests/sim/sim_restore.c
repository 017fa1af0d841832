// The operator starts a new cluster with an old state, while the clients keep running. The state is a
// copy of one disk, of any age, and the code is that of `conclave cluster recover`. A restore from a
// backup differs only in how it reads the state.
//
// The log begins again, so the checkers examine the history at that moment. Afterwards the rules
// are those that are checked during a run, check_beliefs.c, and one of this file: no client keeps a
// lease of the old cluster.
#include <string.h>

#include "recovery.h"
#include "sim_client.h"

// The operator's program waits for its writes. Nothing else happens meanwhile.
static struct {
    struct sim *sim;
    const struct disk_ops *ops;
} waiting;

static uint32_t poll_and_wait(struct disk *disk, struct disk_completion *done, uint32_t max) {
    uint64_t next_ns = sim_disk_next(disk);
    if (next_ns != UINT64_MAX && next_ns > waiting.sim->now_ns) waiting.sim->now_ns = next_ns;
    return waiting.ops->poll(disk, done, max);
}

// Returns the highest number that the old cluster can have given out.
static uint64_t recover(struct sim *sim, struct sim_machine *seed_node, uint32_t closed_ms) {
    uint16_t nodes[SIM_NODES_MAX];
    struct recovery_plan plan = {nodes, (uint16_t)sim->node_count, closed_ms,
                                 .first = SIM_FIRST_NUMBER + NUMBER_LEAP};
    struct disk_ops ops = *seed_node->disk->ops;
    struct sim_faults faults = sim->faults;
    struct recovery found;
    uint64_t now_ns = sim->now_ns, cluster_uid = 1 + sim_draw(sim, UINT32_MAX);
    char error[RECOVERY_ERROR] = "";
    for (uint32_t i = 0; i < sim->node_count; i++) nodes[i] = sim->machines[i].id;
    memset(sim->faults.rate, 0, sizeof sim->faults.rate);
    waiting.sim = sim;
    waiting.ops = seed_node->disk->ops;
    ops.poll = poll_and_wait;
    seed_node->disk->ops = &ops;
    bool done = recovery_run_on(&seed_node->disk, 1, cluster_uid, &plan, error) == RECOVERY_DONE &&
                recovery_inspect_on(&seed_node->disk, 1, &found, error) == RECOVERY_DONE;
    seed_node->disk->ops = waiting.ops;
    sim->faults = faults;
    sim->now_ns = now_ns;
    if (!done)
        sim_broken(sim, "the directory of node %u cannot be recovered: %s", seed_node->id, error);
    return found.group[0].number;
}

// What the simulator knows about the log and the disks belongs to the old cluster.
static void begin_again(struct sim *sim, struct sim_machine *seed_node) {
    sim_logs_destroy(sim->logs);
    sim->logs = sim_logs_create();
    memset(sim->hashes, 0, sizeof sim->hashes);
    memset(sim->leaders, 0, sizeof sim->leaders);
    sim->liveness.commit = 0;
    sim->members.table.version = sim->members.asked.version = 0;
    sim->faults.plot.due_ns = 0;
    sim_net_clear(sim->net);
    for (struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++) {
        if (m != seed_node) sim_disk_empty(m->disk);
        sim_disk_drop_copy(m->disk);
        sim_rollback_begin(m);
        m->lacks = true;
        m->retired = m->set_back = m->must_tell = false;
        m->lacks_to = m->checked = 0;
        sim_machine_changed(sim, m);
    }
}

void sim_restore_on(struct sim *sim, struct sim_machine *seed_node, uint32_t closed_ms) {
    sim_trace(sim, "the cluster is restored on node %u, closed for %u ms", seed_node->id,
              closed_ms);
    sim->restored.number = recover(sim, seed_node, closed_ms);
    sim->restored.at_ns = sim->now_ns;
    if (sim->access != NULL) sim_access_restored(sim->access);
    begin_again(sim, seed_node);
}

static bool is_possible(struct sim *sim, const struct sim_machine *seed_node) {
    if (sim->memory || sim->group != 0 || sim->restored.at_ns != 0 || sim->faults.swapped_ns != 0 ||
        sim->faults.rate[SIM_MEMBERS] != 0 || sim->members.asked.version != 0 || sim->answered == 0)
        return false;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim_disk_blind(sim->machines[i].disk)) return false;
    return seed_node->node != NULL && !seed_node->lacks && !sim_disk_faulty(seed_node->disk) &&
           sim_disk_well(seed_node->disk) && raft_durable(node_raft(seed_node->node)) > 0;
}

// A restore may undo the entry that made the cluster refuse an abandoned change. Its client has had
// the answer, and does not ask again. So no change counts as later than it. It still must not be resent.
static void excuse_refused_changes(struct sim *sim) {
    for (uint32_t i = 0; i < sim->workload->client_count; i++) {
        struct key_call *calls = sim->workload->clients[i].abandoned;
        for (struct key_call *call = calls; call < calls + CLIENT_ABANDONED; call++)
            if (!sim_would_accept(sim, call->session, call->sequence)) call->order = UINT64_MAX;
    }
}

bool sim_restore(struct sim *sim) {
    struct sim_machine *seed_node = &sim->machines[sim->options.seed % sim->node_count];
    if (!is_possible(sim, seed_node)) return false;
    if (sim->restored.saved == NULL) {
        sim->restored.saved = sim_disk_create(sim, seed_node);
        sim_disk_copy(sim->restored.saved, seed_node->disk);
        return false;
    }
    uint32_t closed_ms = sim_draw(sim, 2) == 0 ? CLIENT_TTL_MAX_MS : 0;
    sim_check_history(sim);
    excuse_refused_changes(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) (void)sim_crash(sim, &sim->machines[i]);
    if (sim_draw(sim, 4) != 0) sim_disk_copy(seed_node->disk, sim->restored.saved);
    sim_restore_on(sim, seed_node, closed_ms);
    if (closed_ms == 0) sim_doubt_leases(sim);
    return true;
}

// The seed node's disk keeps a snapshot of the old cluster for a while. A node that gets only this
// file back belongs to that cluster, says so, and needs an empty disk.
static void empty_old_disks(struct sim *sim) {
    for (struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++) {
        if (m->node == NULL || !m->set_back || !raft_recovering(node_raft(m->node))) continue;
        const struct machine *state = node_machine(m->node);
        if (machine_applied(state) > 0 && machine_number(state) < sim->restored.number &&
            sim_crash(sim, m))
            sim_disk_empty(m->disk);
    }
}

void sim_restore_step(struct sim *sim) {
    if (sim->restored.at_ns != 0) empty_old_disks(sim);
    if (sim->restored.at_ns == 0 || sim->now_ns < sim->restored.at_ns + CLIENT_TTL_MAX_MS * SIM_MS)
        return;
    for (uint32_t i = 0; i < sim->workload->client_count; i++) {
        struct client *client = &sim->workload->clients[i];
        if (client->engine == NULL || client->doubt_ns != 0) continue; // its clock has stood still
        for (const struct lease *l = client->leases; l < client->leases + CLIENT_LEASES; l++)
            if (l->id <= sim->restored.number &&
                engine_lease_remaining_ns(client->engine, client_clock(client), l->id) > 0)
                sim_broken(sim, "client %u keeps lease %lu of the cluster before the restore",
                           client->number, (unsigned long)l->id);
    }
}
