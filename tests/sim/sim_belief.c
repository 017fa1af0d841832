// What a client believes that it holds, at each moment. Records it in the history, and compares it
// with what other clients believe. check_beliefs.c checks shared locks and replaced leaders more
// exactly.
#include <stdio.h>

#include "sim_client.h"

bool belief_is_contested(const struct client *client, uint32_t target) {
    return client->workload->forced[target] ||
           (client_target(target)->space == WIRE_SPACE_ELECTION &&
            client->workload->policies[target] == WIRE_POLICY_PREEMPT);
}

uint64_t belief_of(struct client *client, uint32_t target) {
    const struct task *task = client->engine != NULL ? client_holds(client, target) : NULL;
    return task != NULL ? task_token(task, target) : 0;
}

static bool is_alone(uint32_t target, uint8_t mode) {
    return client_target(target)->space == WIRE_SPACE_ELECTION || mode == WIRE_MODE_EXCLUSIVE;
}

static void check_exclusion(struct client *client, uint32_t target, uint8_t mode, uint64_t token) {
    struct sim_workload *workload = client->workload;
    struct sim *sim = client->sim;
    char name[16];
    sim_workload_name(target, name);
    if (belief_is_contested(client, target)) return;
    for (uint32_t i = 0; i < workload->client_count; i++) {
        struct client *other = &workload->clients[i];
        if (other == client || client_in_doubt(other) || belief_of(other, target) == 0) continue;
        const struct task *task = client_holds(other, target);
        if (is_alone(target, mode) || is_alone(target, task->mode))
            sim_broken(sim, "clients %u and %u both hold %s", other->number, client->number, name);
    }
    if (!is_alone(target, mode)) return;
    bool may_be_kept = client->has_sent_flags && workload->newest_holder[target] == client;
    workload->newest_holder[target] = client;
    if (token + may_be_kept <= workload->newest_token[target])
        sim_broken(sim, "token %lu of %s is not larger than %lu before it", (unsigned long)token,
                   name, (unsigned long)workload->newest_token[target]);
    workload->newest_token[target] = token;
}

void belief_end(struct client *client, uint32_t target) {
    struct sim *sim = client->sim;
    struct belief *belief = &client->beliefs[target];
    if (belief->token == 0) return;
    struct history_belief *record = history_add_belief(sim->recorder.history);
    char name[16];
    uint32_t length = sim_workload_name(target, name);
    if (record != NULL) {
        const struct target *t = client_target(target);
        record->client = (uint8_t)client->number;
        record->name = history_name(sim->recorder.history, t->space, name, length);
        record->mode = belief->mode;
        record->permits = belief->permits;
        record->token = belief->token;
        record->from_ns = belief->from_ns;
        record->to_ns = sim->now_ns < belief->until_ns ? sim->now_ns : belief->until_ns;
        uint64_t from_ns = sim->faults.doubt_from_ns;
        if (sim->now_ns < sim->faults.doubt_ns && from_ns < record->to_ns)
            record->to_ns = from_ns > record->from_ns ? from_ns : record->from_ns;
    }
    belief->token = 0;
}

// The interval ends when the client releases, or at its deadline, whichever is first. The deadline
// is in the client's time, so its clock rate converts it.
static void note(struct client *client, uint32_t target) {
    struct belief *belief = &client->beliefs[target];
    uint64_t token = client_in_doubt(client) ? 0 : belief_of(client, target);
    if (belief->token != 0 && belief->token != token) belief_end(client, target);
    if (token == 0) return;
    const struct task *task = client_holds(client, target);
    if (belief->mode != task->mode) belief_end(client, target);
    uint64_t now_ns = client->sim->now_ns;
    if (belief->token == 0) {
        check_exclusion(client, target, task->mode, token);
        belief->token = token;
        belief->mode = task->mode;
        belief->permits = task->permits;
        belief->from_ns = now_ns;
    }
    int64_t left_ns =
        (int64_t)engine_lease_remaining_ns(client->engine, client_clock(client), task->lease->id);
    left_ns -= left_ns / 1000000 * client->machine.drift_ppm;
    if (left_ns > 0) belief->until_ns = now_ns + (uint64_t)left_ns;
}

void belief_note(struct client *client) {
    for (uint32_t target = 0; target < SIM_TARGETS; target++) {
        // Most names are neither held nor believed.
        if (client->beliefs[target].token == 0 && client_holds(client, target) == NULL) continue;
        note(client, target);
    }
}

// ---------------------------------------------------------------- grants that it does not know of

#define HIDDEN_LOOK_NS (20 * SIM_MS)
// Longer than any TTL: a client that still has its lease has reached the cluster meanwhile.
#define HIDDEN_MAX_NS ((CLIENT_TTL_MAX_MS + 500) * SIM_MS)

// The oldest grant under the client's leases that none of its tasks has to do with. Token 0: none.
// A kept lock counts only while somebody waits for it.
static struct wire_claim find_hidden(struct client *client, const struct machine *machine,
                                     uint32_t *name) {
    struct wire_claim holders[SIM_HOLDERS_MAX], oldest = {0};
    const struct program *program = client->program;
    uint32_t end = program != NULL ? SIM_ALL_TARGETS : SIM_TARGETS;
    for (uint32_t target = program != NULL ? SIM_TARGETS : 0; target < end; target++) {
        if (client_uses(client, target)) continue;
        for (uint32_t i = 0, count = sim_holders(machine, target, holders); i < count; i++) {
            const struct lease *lease = client_lease(client, holders[i].lease);
            if (lease == NULL) continue;
            bool kept = program != NULL ? program_keeps(program)
                                        : client->has_sent_flags && target < SIM_NAMES &&
                                              lease->granted[target] == holders[i].token;
            if (kept && !sim_has_waiters(machine, target)) continue;
            if (oldest.token != 0 && oldest.token < holders[i].token) continue;
            oldest = holders[i];
            *name = target;
        }
    }
    return oldest;
}

void belief_check_hidden(struct client *client) {
    struct sim *sim = client->sim;
    if (client->workload->healed_ns == 0 || sim->now_ns < client->hidden.look_ns) return;
    client->hidden.look_ns = sim->now_ns + HIDDEN_LOOK_NS;
    const struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL) return;
    uint32_t name = 0;
    struct wire_claim grant = find_hidden(client, node_machine(leader->node), &name);
    if (grant.token != client->hidden.token) client->hidden.since_ns = sim->now_ns;
    client->hidden.token = grant.token;
    if (grant.token == 0)
        client->hidden.was_absent = true;
    else if (sim->now_ns - client->hidden.since_ns > HIDDEN_MAX_NS)
        sim_broken(sim, "lease %lu of client %u holds %s with token %lu without using it",
                   (unsigned long)grant.lease, client->number, client_target(name)->name,
                   (unsigned long)grant.token);
}
