// Time in the simulator: it jumps from event to event.
//
// An actor is something that can act on its own: each stage of each node, each client, the reader,
// and the faults. An actor tells when it can act next: a datagram arrives, a disk operation ends, a
// timer expires, or work is left over. It is polled a little later. The delay is random for each
// poll, like in a production loop, which runs soon, but not at once, and is sometimes delayed. So
// arrivals form batches of any size, and stages overtake each other. Each machine has its own
// average delay.
//
// With --check-wake, the simulator also polls every actor that is not due, and checks that it does
// nothing.
#include "sim_internal.h"

#define POLL_NS_LEAST 200u // each poll takes time
#define HELD_UP_OF    64u  // one poll in this many is late,
#define HELD_UP_TIMES 20u  // by up to this many times the usual delay

uint32_t sim_machine_actor(const struct sim *sim, const struct sim_machine *machine) {
    return SIM_ACTOR_NODES + SIM_STAGES * (uint32_t)(machine - sim->machines);
}

uint64_t sim_when(const struct sim_machine *machine, uint64_t clock_ns) {
    if (clock_ns <= machine->clock_base_ns) return 0;
    uint64_t passed = clock_ns - machine->clock_base_ns;
    if (passed > 1000000000 * SIM_MS) return UINT64_MAX; // later than any run
    // Not quite exact. The lines below correct the rounding.
    uint64_t at = (uint64_t)((double)passed / (1.0 + (double)machine->drift_ppm / 1e6));
    while (at > 0 && sim_clock_at(machine, at - 1) >= clock_ns) at--;
    while (sim_clock_at(machine, at) < clock_ns) at++;
    return at;
}

static uint64_t delay(struct sim *sim, uint32_t actor) {
    uint64_t usual = sim->loop.poll_ns[actor];
    uint64_t ns = POLL_NS_LEAST + sim_draw(sim, usual);
    return sim_draw(sim, HELD_UP_OF) == 0 ? ns + sim_draw(sim, usual * HELD_UP_TIMES) : ns;
}

static void set_due(struct sim_loop *loop, uint32_t actor, uint64_t due_ns) {
    loop->due_ns[actor] = due_ns;
    for (uint32_t i = (SIM_LEAVES + actor) / 2; i > 0; i /= 2) {
        uint32_t left = loop->first[2 * i], right = loop->first[2 * i + 1];
        uint32_t first = loop->due_ns[left] <= loop->due_ns[right] ? left : right;
        if (first == loop->first[i] && first != actor) return; // nothing changes above either
        loop->first[i] = first;
    }
}

// The actor can act at wake_ns. A delay that was already drawn for this time stays.
static void arm(struct sim *sim, uint32_t actor, uint64_t wake_ns) {
    struct sim_loop *loop = &sim->loop;
    if (loop->wake_ns[actor] == wake_ns) return;
    loop->wake_ns[actor] = wake_ns;
    uint64_t from = wake_ns > sim->now_ns ? wake_ns : sim->now_ns;
    set_due(loop, actor, wake_ns == UINT64_MAX ? UINT64_MAX : from + delay(sim, actor));
}

void sim_arrives(struct sim *sim, uint32_t actor, uint64_t at_ns) {
    if (actor < SIM_ACTORS && at_ns < sim->loop.wake_ns[actor]) arm(sim, actor, at_ns);
}

static uint64_t earlier(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

// ---------------------------------------------------------------- nodes

static uint64_t stage_wakes(struct sim *sim, const struct sim_machine *machine,
                            enum node_stage stage) {
    switch (stage) {
    case STAGE_PORT:
        return earlier(earlier(node_wake_port(machine->node), sim_net_next(machine->port)),
                       sim->seal != NULL ? sim_handshaker_wake_ns(machine) : UINT64_MAX);
    case STAGE_CONSENSUS:
        return sim_when(machine, node_wake_consensus(machine->node));
    case STAGE_WAL:
        return earlier(sim_when(machine, node_wake_wal(machine->node)),
                       sim_disk_next(machine->disk));
    }
    return sim->now_ns;
}

static uint64_t paused_until(const struct sim_machine *machine, enum node_stage stage) {
    uint64_t own_ns = machine->stage_paused_ns[stage];
    if (stage == STAGE_CONSENSUS) own_ns = max_u64(own_ns, machine->busy_ns);
    return own_ns > machine->paused_ns ? own_ns : machine->paused_ns;
}

static void arm_stage(struct sim *sim, const struct sim_machine *machine, enum node_stage stage) {
    uint32_t actor = sim_machine_actor(sim, machine) + stage;
    uint64_t wake_ns = UINT64_MAX;
    if (machine->node == NULL) {
        if (stage == STAGE_PORT && !machine->retired && !machine->absent)
            wake_ns = machine->back_ns;
    } else if (sim->loop.wake_ns[actor] <= sim->now_ns &&
               sim->now_ns >= paused_until(machine, stage)) {
        return; // it is about to be polled anyway
    } else {
        wake_ns = stage_wakes(sim, machine, stage);
        if (wake_ns < paused_until(machine, stage)) wake_ns = paused_until(machine, stage);
    }
    arm(sim, actor, wake_ns);
}

void sim_machine_changed(struct sim *sim, const struct sim_machine *machine) {
    for (uint32_t i = 0; i < SIM_STAGES; i++) arm_stage(sim, machine, i);
}

// A thread can be stopped anywhere, also after it has read the clock and before it has read its
// messages.
static uint64_t consensus_clock(struct sim *sim, struct sim_machine *machine) {
    uint64_t looked_ns = machine->looked_ns;
    machine->looked_ns = 0;
    return looked_ns != 0 ? looked_ns : sim_clock(sim, machine);
}

static uint32_t poll_stage(struct sim *sim, struct sim_machine *machine, enum node_stage stage) {
    switch (stage) {
    case STAGE_PORT:
        return node_poll_port(machine->node, sim_clock(sim, machine));
    case STAGE_CONSENSUS:
        return sim_poll_consensus(sim, machine, consensus_clock(sim, machine));
    case STAGE_WAL:
        return node_poll_wal(machine->node, sim_clock(sim, machine));
    }
    return 0;
}

// A follower that misses its leader learns whether it has crashed. Some of these signs are false.
static void give_sign_of_crash(struct sim *sim, struct sim_machine *follower) {
    const struct node_leader leader = node_followed_leader(follower->node);
    if (leader.overdue_ns == UINT64_MAX) return;
    bool runs = false;
    for (uint32_t i = 0; i < sim->node_count; i++)
        runs |= sim->machines[i].id == leader.id && sim->machines[i].node != NULL;
    if (!runs || sim_draw(sim, 8) == 0) node_tell_leader_gone(follower->node, leader.term);
}

static void poll_machine(struct sim *sim, struct sim_machine *machine, enum node_stage stage) {
    if (machine->node == NULL && !machine->retired && !machine->absent &&
        sim->now_ns >= machine->back_ns) {
        sim->stats.restarts++;
        // Once all nodes have restarted, all have the higher limit. In half of these runs, some
        // restarts bring the former limit back.
        bool goes_back = sim->options.seed % 16 == 11 && sim->stats.restarts % 4 == 0;
        if (sim->options.seed % 8 == 3 && sim->stats.applied > 0)
            machine->larger = goes_back ? 0 : 64;
        sim_boot(sim, machine);
    }
    if (machine->node != NULL && sim->now_ns >= paused_until(machine, stage)) {
        enum wire_role before = replica_role(node_replica(machine->node));
        if (stage == STAGE_CONSENSUS) give_sign_of_crash(sim, machine);
        (void)poll_stage(sim, machine, stage);
        if (stage == STAGE_PORT && sim->seal != NULL) sim_handshaker_poll(machine);
        if (stage == STAGE_CONSENSUS) { // the other stages change neither log nor state
            sim_check_node(sim, machine);
            sim_check_hash(sim, machine);
        }
        sim_polled(sim, machine, before);
        if (machine->node != NULL && stage != STAGE_CONSENSUS) {
            // Port and wal share nothing.
            arm_stage(sim, machine, stage);
            arm_stage(sim, machine, STAGE_CONSENSUS);
            return;
        }
    }
    sim_machine_changed(sim, machine);
}

// Faults of a machine take effect here, except for disk speed and links.
static uint64_t condition(const struct sim_machine *machine) {
    uint64_t sum = (machine->node != NULL) ^ machine->back_ns * 3 ^ machine->paused_ns * 5 ^
                   machine->clock_base_ns * 7 ^ (uint64_t)machine->drift_ppm * 9;
    for (uint32_t i = 0; i < SIM_STAGES; i++) sum ^= machine->stage_paused_ns[i] * (11 + 2 * i);
    return sum;
}

static void look_around(struct sim *sim) {
    uint64_t before[SIM_MACHINES_MAX];
    for (uint32_t i = 0; i < sim->node_count; i++) before[i] = condition(&sim->machines[i]);
    sim_faults_step(sim);
    if (sim->bft == NULL && sim->options.script != NULL) sim->options.script->observe();
    sim_liveness_step(sim);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (condition(&sim->machines[i]) != before[i]) sim_machine_changed(sim, &sim->machines[i]);
}

// ---------------------------------------------------------------- all

static void poll(struct sim *sim, uint32_t actor) {
    sim->loop.polls++;
    sim->loop.wake_ns[actor] = UINT64_MAX - 1; // so that it is always set again
    if (actor >= SIM_ACTOR_NODES) {
        uint32_t at = actor - SIM_ACTOR_NODES;
        poll_machine(sim, &sim->machines[at / SIM_STAGES], at % SIM_STAGES);
    } else if (actor >= SIM_ACTOR_CLIENTS) {
        arm(sim, actor, sim_workload_step(sim->workload, actor - SIM_ACTOR_CLIENTS));
    } else if (actor == SIM_ACTOR_READER) {
        arm(sim, actor, sim_reader_step(sim->reader));
    } else {
        look_around(sim);
        arm(sim, actor, sim->now_ns + sim_draw(sim, 2 * SIM_FAULTS_NS));
    }
    if (sim->faults.all_ambushed) sim_arrives(sim, SIM_ACTOR_FAULTS, sim->now_ns);
}

// Polls all actors that are not due. They must not draw random numbers, and must not send or write.
static void check_idle(struct sim *sim) {
    for (uint32_t actor = SIM_ACTOR_CLIENTS; actor < SIM_ACTORS; actor++) {
        if (sim->loop.wake_ns[actor] <= sim->now_ns) continue;
        uint64_t random = sim->random;
        uint32_t work = 0;
        if (actor < SIM_ACTOR_NODES) {
            work = sim_workload_idle(sim->workload, actor - SIM_ACTOR_CLIENTS);
        } else {
            uint32_t at = actor - SIM_ACTOR_NODES;
            struct sim_machine *machine = &sim->machines[at / SIM_STAGES];
            if (machine->node == NULL || sim->now_ns < paused_until(machine, at % SIM_STAGES))
                continue;
            // It will use the time that it read before its pause. That would be lost here.
            if (at % SIM_STAGES == STAGE_CONSENSUS && machine->looked_ns != 0) continue;
            work = at % SIM_STAGES == STAGE_CONSENSUS
                       ? node_force_consensus(machine->node, sim_clock(sim, machine))
                       : poll_stage(sim, machine, at % SIM_STAGES);
        }
        sim->loop.idle_polls++;
        if (work != 0 || sim->random != random)
            sim_broken(sim, "actor %u was not due before %lu ns but did %u units of work", actor,
                       (unsigned long)sim->loop.wake_ns[actor], work);
    }
}

void sim_loop_begin(struct sim *sim) {
    static const uint64_t usual_ns[] = {4000, 30000, 150000};
    struct sim_loop *loop = &sim->loop;
    for (uint32_t i = 0; i < SIM_LEAVES; i++) {
        loop->due_ns[i] = UINT64_MAX;
        loop->first[SIM_LEAVES + i] = i;
    }
    for (uint32_t i = SIM_LEAVES - 1; i > 0; i--) loop->first[i] = loop->first[2 * i];
    for (uint32_t i = 0; i < SIM_ACTORS; i++) {
        loop->wake_ns[i] = UINT64_MAX;
        bool own = i < SIM_ACTOR_NODES || (i - SIM_ACTOR_NODES) % SIM_STAGES == 0;
        loop->poll_ns[i] = own ? usual_ns[sim_draw(sim, 3)] : loop->poll_ns[i - 1];
    }
}

void sim_client_changed(struct sim *sim, uint32_t client) {
    arm(sim, SIM_ACTOR_CLIENTS + client, sim->now_ns);
}

void sim_loop_start(struct sim *sim) {
    arm(sim, SIM_ACTOR_FAULTS, sim->now_ns);
    arm(sim, SIM_ACTOR_READER, sim->now_ns);
    for (uint32_t i = 0; i < sim_workload_clients(sim->workload); i++)
        arm(sim, SIM_ACTOR_CLIENTS + i, sim->now_ns);
    for (uint32_t i = 0; i < sim->node_count; i++) sim_machine_changed(sim, &sim->machines[i]);
}

void sim_loop_run(struct sim *sim, uint64_t until_ns) {
    for (;;) {
        uint32_t actor = sim->loop.first[1];
        if (sim->loop.due_ns[actor] >= until_ns) break;
        sim->now_ns = sim->loop.due_ns[actor];
        poll(sim, actor);
        if (sim->options.check_wake) check_idle(sim);
    }
    sim->now_ns = until_ns;
}
