// One simulation run: starts the machines, lets faults strike (sim_faults.c) while sim_loop.c polls
// the actors, then heals everything and requires progress and equal states.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim_internal.h"

uint64_t sim_draw(struct sim *sim, uint64_t below) {
    uint64_t z = sim->random += 0x9e3779b97f4a7c15ull; // splitmix64
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return below == 0 ? 0 : (z ^ (z >> 31)) % below;
}

bool sim_chance(struct sim *sim, uint32_t per_million) {
    return per_million > 0 && sim_draw(sim, 1000000) < per_million;
}

void sim_broken(struct sim *sim, const char *format, ...) {
    va_list list;
    va_start(list, format);
    vsnprintf(sim->broken_rule, sizeof sim->broken_rule, format, list);
    va_end(list);
    sim->broken_kind = format;
    longjmp(sim->broken, 1);
}

uint64_t sim_clock_at(const struct sim_machine *machine, uint64_t at_ns) {
    int64_t skew = (int64_t)at_ns * machine->drift_ppm / 1000000;
    return machine->clock_base_ns + at_ns + (uint64_t)skew;
}

uint64_t sim_clock(struct sim *sim, struct sim_machine *machine) {
    uint64_t now = sim_clock_at(machine, sim->now_ns);
    if (now < machine->clock_last_ns) now = machine->clock_last_ns;
    return machine->clock_last_ns = now;
}

static uint64_t look_again(void *context) {
    struct sim_machine *machine = context;
    return sim_clock(machine->sim, machine);
}

// Reports contain traces, so these must not depend on the real processor's counter.
static uint64_t no_ticks(void) {
    return 0;
}

static struct node_options draw_options(struct sim *sim, struct sim_machine *machine) {
    return (struct node_options){
        .cluster = SIM_CLUSTER,
        .id = machine->id,
        .group = sim->group,
        .election_ns = SIM_ELECTION_NS,
        .heartbeat_ns = 20 * SIM_MS,
        .steady_ns = SIM_STEADY_NS,
        // Busy runs fill the WAL first, other runs the log in memory.
        .log_entries = sim->small_logs ? 256
                       : sim->busy     ? 8192
                                       : 2048,
        .log_bytes = sim->small_logs ? 1u << 15
                     : sim->busy     ? 1u << 19
                                     : 1u << 18,
        .window_entries = sim->small_logs ? 64 : 256,
        .answer_ns = sim->answer_ns,
        // On disk too, and longer than in a server, because few runs are as fast as that needs.
        .late_ns = sim->memory || sim->options.seed % 3 == 1 ? SIM_LATE_NS : 0,
        .lease_reads = sim->lease_reads,
        .limits = {.sessions = 64,
                   .leases = 256 + machine->larger,
                   .locks = 256,
                   .claims = 512,
                   .keys = 64 + sim->options.more_keys,
                   .pieces = 8192 + sim->options.more_pieces},
        .history_bytes = JOURNAL_BYTES_MIN,
        .watches = 64,
        .memory = sim->memory,
        .segment_bytes = 1u << 20,
        .segment_count = 3,
        .snapshot_percent = sim->snapshot_percent,
        .keep_percent = sim->small_logs ? 2 : 50, // decides whether a late node needs a snapshot
        // Merges that take many parts, merges that take few, and mostly whole snapshots.
        .merge_bytes = sim->options.seed % 5 == 0 ? 4096 : 0,
        .merge_percent = sim->options.seed % 5 == 1 ? 10 : 0,
        .large_state_bytes = sim->options.seed % 3 == 2,
        .scrub_ns = sim->options.seed % 4 == 1 ? 300 * SIM_MS : 0,
        .monitored = sim->options.seed % 7 == 3,
        .ticks = no_ticks,
        .scrub_step_ns = 5 * SIM_MS,
        .seed = sim_draw(sim, UINT32_MAX) + 1,
        .first_number = sim->options.seed % 4 == 0 ? 0 : SIM_FIRST_NUMBER,
        .port = machine->port,
        .disk = machine->disk,
        .allocator = sim_allocator(),
        .clock = look_again,
        .clock_context = machine,
    };
}

// An operator may raise the size of a log node by node, but never lower it.
static void make_unequal(const struct sim_machine *machine, struct node_options *options) {
    options->log_entries = 8192;
    options->log_bytes = 1u << 19;
    options->window_entries = machine->id % 2 == 0 ? 32 : 1024;
    options->heartbeat_ns = (10 + machine->id % 3 * 10) * SIM_MS;
}

// Some runs have a budget of writes, and some a disk with a limit.
static void draw_write_budget(struct sim *sim, struct sim_machine *machine,
                              struct node_options *options) {
    static const uint32_t settings[11] = {[5] = 300, [6] = 1500};
    uint64_t choice = sim->options.script == NULL ? sim->options.seed % 11 : 0;
    uint32_t setting =
        sim->options.write_budget != 0 ? sim->options.write_budget : settings[choice];
    options->write_budget = setting;
    sim_disk_expect_budget(machine->disk, setting);
    if (choice == 8) sim_disk_limit(machine->disk, 8, 20 * SIM_MS);
}

void sim_boot(struct sim *sim, struct sim_machine *machine) {
    machine->sim = sim;
    struct node_options options = draw_options(sim, machine);
    if (sim->bft == NULL && sim_strikes(sim, SIM_UNEQUAL)) machine->unequal = true;
    if (machine->unequal) make_unequal(machine, &options);
    draw_write_budget(sim, machine, &options);
    sim_configure(sim, machine, &options);
    sim_work_configure(sim, &options);
    if (sim->bft != NULL) sim_bft_configure(machine, &options);
    if (sim->seal != NULL) sim_seal_configure(machine, &options);
    if (!sim->memory && sim_strikes(sim, SIM_TIGHT)) {
        machine->tight_ns = sim->now_ns + sim_draw(sim, 4000 * SIM_MS);
        sim_disk_tighten(machine->disk, sim_draw(sim, 3 * SIM_ROOM_LEAST));
        sim_trace(sim, "the disk of node %u has little room", machine->id);
    }
    char error[256] = "";
    machine->node = node_open(&options, sim_clock(sim, machine), error);
    if (machine->node == NULL) {
        sim_stopped(sim, machine, error);
        return;
    }
    machine->been = true;
    sim_level_step(sim, machine);
    if (sim_shares_thread(sim)) node_share_thread(machine->node);
    if (sim->seal != NULL) sim_handshaker_begin(machine);
    node_reserve_space(machine->node, node_state_bytes(machine->node));
    if (machine->must_tell && node_recovered(machine->node)->trouble[0] == 0)
        sim_broken(sim, "node %u does not say that a file is gone", machine->id);
    machine->must_tell = false;
    if (replica_recovering(node_replica(machine->node))) sim->stats.recoveries++;
    sim_trace(sim, "node %u starts, log to %lu%s", machine->id,
              (unsigned long)replica_last(node_replica(machine->node)),
              replica_recovering(node_replica(machine->node)) ? ", not whole" : "");
}

// A node reports a failed durable write, and then does nothing more.
#define DOOMED_NS (3000 * SIM_MS) // earlier writes end first, on a slow disk
static void check_doomed(struct sim *sim, struct sim_machine *machine) {
    if (!sim_disk_doomed(machine->disk) || sim_disk_stalled(machine->disk) ||
        !sim_machine_runs(sim, machine))
        machine->doomed_ns = 0;
    else if (machine->doomed_ns == 0)
        machine->doomed_ns = sim->now_ns;
    else if (sim->now_ns > machine->doomed_ns + DOOMED_NS)
        sim_broken(sim, "node %u goes on after a durable write has failed", machine->id);
}

void sim_polled(struct sim *sim, struct sim_machine *machine, enum wire_role before) {
    if (machine->ambushed) {
        machine->ambushed = false;
        if (sim_crash(sim, machine)) {
            machine->back_ns = sim->now_ns + sim_draw(sim, 20 * SIM_MS);
            return;
        }
    }
    if (node_failure(machine->node) != NULL) {
        sim_stopped(sim, machine, node_failure(machine->node));
        return;
    }
    check_doomed(sim, machine);
    sim_level_step(sim, machine);
    const struct replica *replica = node_replica(machine->node);
    if (replica_role(replica) != before && replica_role(replica) == WIRE_ROLE_LEADER) {
        sim->stats.elections++;
        sim_trace(sim, "node %u leads term %lu", machine->id, (unsigned long)replica_term(replica));
    } else if (replica_role(replica) != before && before == WIRE_ROLE_LEADER) {
        sim_trace(sim, "node %u leads no longer, term %lu", machine->id,
                  (unsigned long)replica_term(replica));
    }
}

// A primary may be an adversary, so any correct node that follows one stands for it.
static bool can_speak_for_cluster(const struct sim *sim, const struct sim_machine *machine) {
    if (machine->node == NULL || sim_lies(sim, machine)) return false;
    const struct replica *replica = node_replica(machine->node);
    return sim->bft != NULL ? replica_leader(replica) != 0 : replica_leader_ready(replica);
}

static uint64_t newness(const struct sim *sim, const struct sim_machine *machine) {
    return sim->bft != NULL ? machine_applied(node_machine(machine->node))
                            : replica_term(node_replica(machine->node));
}

struct sim_machine *sim_leader(struct sim *sim) {
    struct sim_machine *leader = NULL;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *m = &sim->machines[i];
        if (!can_speak_for_cluster(sim, m)) continue;
        if (leader == NULL || newness(sim, m) > newness(sim, leader)) leader = m;
    }
    return leader;
}

static void create(struct sim *sim) {
    sim_loop_begin(sim);
    sim_faults_draw(sim);
    if (sim->options.nodes != 0) sim->node_count = sim->options.nodes;
    if (sim->options.bft) sim_bft_create(sim);
    if (sim->node_count == 1) sim->memory = false;
    if (sim_strikes(sim, SIM_SECOND_GROUP)) sim->group = wire_group_encode(1, 2);
    uint32_t seed_nodes = sim->node_count;
    if (sim->faults.rate[SIM_MEMBERS] != 0) sim->node_count = SIM_NODES_MAX;
    sim_faults_draw_atlas(sim);
    sim_merges_set_real(false);
    sim->recorder.history = history_create();
    sim->recorder.agrees = sim->bft != NULL;
    sim->recorder.history->grace_ns = sim->bft != NULL ? MACHINE_GRACE_NS : 0;
    sim->logs = sim_logs_create();
    sim->net = sim_net_create(sim);
    if (!sim->options.open && sim->options.seed % 8 != 7) {
        sim->seal = sim_seal_create(sim);
        sim->stranger = sim_stranger_create(sim);
    }
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *machine = &sim->machines[i];
        machine->sim = sim;
        machine->id = (uint16_t)(i + 1);
        if (sim->bft != NULL) sim_bft_place(sim, machine);
        machine->lacks = true;
        machine->endpoint =
            wire_endpoint_encode(0x0a000001u + i, 7100) + wire_group_number(sim->group);
        if (sim_strikes(sim, SIM_DRIFT)) machine->drift_ppm = (int64_t)sim_draw(sim, 801) - 400;
        machine->clock_base_ns = (1 + sim_draw(sim, 1000)) * SIM_MS;
        machine->disk = sim_disk_create(sim, machine);
        machine->port = sim_net_port(sim->net, machine->endpoint, sim_machine_actor(sim, machine));
        if (sim_strikes(sim, SIM_SLOW)) sim_disk_set_slow(machine->disk, SIM_MS, 30 * SIM_MS);
        if (sim_strikes(sim, SIM_NARROW)) sim_net_narrow(sim->net, machine->endpoint);
    }
    sim_members_begin(sim, seed_nodes);
    sim_first_start(sim);
    sim->admin = sim_operator_create(sim);
    sim->workload = sim_workload_create(sim);
    sim->reader = sim_reader_create(sim);
    if (sim->seal != NULL && sim->faults.rate[SIM_ACCESS] != 0)
        sim->access = sim_access_create(sim);
}

void sim_describe(const struct sim *sim) {
    const struct wire_members *table = &sim->members.table;
    if (sim->workload != NULL) sim_workload_describe(sim->workload);
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++)
        printf("member %u: goal %u, flags %u, successor %u\n", m->id, m->goal, m->flags,
               m->successor);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_machine *m = &sim->machines[i];
        if (m->node == NULL) {
            printf("node %u is down\n", m->id);
            continue;
        }
        const struct replica *replica = node_replica(m->node);
        printf("node %u: role %u, leader %u, term %lu, log %lu to %lu, durable %lu, commit %lu, "
               "applied %lu\n",
               m->id, replica_role(replica), replica_leader(replica),
               (unsigned long)replica_term(replica), (unsigned long)replica_first(replica),
               (unsigned long)replica_last(replica), (unsigned long)replica_durable(replica),
               (unsigned long)replica_commit(replica),
               (unsigned long)machine_applied(node_machine(m->node)));
        if (sim->bft != NULL) sim_bft_describe(m);
        struct wire_counter counters[256];
        uint32_t count = counters_read(node_counters(m->node), 0, counters, 256);
        for (uint32_t c = 0, shown = 0; c < count; c++)
            if (counters[c].value > 0)
                printf("%s%.40s %lu", shown++ % 5 == 0 ? "\n    " : "  ", counters[c].name,
                       (unsigned long)counters[c].value);
        printf("\n");
    }
}

void sim_destroy(struct sim *sim) {
    if (sim->workload != NULL) sim_workload_destroy(sim->workload);
    if (sim->reader != NULL) sim_reader_destroy(sim->reader);
    if (sim->access != NULL) sim_access_destroy(sim->access);
    if (sim->admin != NULL) sim_operator_destroy(sim->admin);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        if (sim->machines[i].node != NULL) node_close(sim->machines[i].node);
        if (sim->machines[i].disk != NULL) sim_disk_destroy(sim->machines[i].disk);
    }
    if (sim->restored.saved != NULL) sim_disk_destroy(sim->restored.saved);
    if (sim->net != NULL) sim_net_destroy(sim->net);
    if (sim->seal != NULL) sim_seal_destroy(sim->seal);
    free(sim->stranger);
    if (sim->bft != NULL) sim_bft_count(sim);
    free(sim->bft);
    if (sim->logs != NULL) sim_logs_destroy(sim->logs);
    history_destroy(sim->recorder.history);
}

static void write_history(const struct sim *sim) {
    FILE *file = fopen(sim->options.history, "w");
    sim_mark_refusals(sim);
    bool well = file != NULL && history_write(sim->recorder.history, file);
    if (file != NULL) well &= fclose(file) == 0;
    if (!well) fprintf(stderr, "sim: cannot write %s\n", sim->options.history);
}

// After healing, nothing new happens once all clients have made progress and all nodes have the
// same index. Most runs end then. Checked every SETTLE_NS.
#define SETTLE_NS     (20 * SIM_MS)
#define REBUILD_STEPS 1000u
static bool rebuilding(struct sim *sim) {
    const struct sim_machine *leader = sim_leader(sim);
    for (uint32_t i = 0; i < sim->node_count && leader != NULL; i++) {
        const struct node *node = sim->machines[i].node;
        if (node != NULL && sim_is_member(sim, &sim->machines[i]) &&
            machine_applied(node_machine(node)) + 200 < replica_commit(node_replica(leader->node)))
            return true;
    }
    return false;
}

static bool settled(struct sim *sim) {
    const struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL || sim->liveness.progressed_ns == 0 || !sim_members_settled(sim))
        return false;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct node *node = sim->machines[i].node;
        if (sim->machines[i].retired || !sim_is_member(sim, &sim->machines[i])) continue;
        if (!sim_machine_whole(&sim->machines[i]) ||
            machine_applied(node_machine(node)) + 200 < replica_commit(node_replica(leader->node)))
            return false;
    }
    return true;
}

// A failed assertion of the product is a broken rule: it ends this run, but not the program.
static struct sim *alive;

void __assert_fail(const char *assertion, const char *file, unsigned line, const char *function) {
    if (alive == NULL) {
        fprintf(stderr, "%s:%u: %s: assertion %s failed\n", file, line, function, assertion);
        abort();
    }
    struct sim *sim = alive;
    alive = NULL;
    snprintf(sim->broken_rule, sizeof sim->broken_rule, "%s:%u: %s(): %s does not hold", file, line,
             function, assertion);
    sim->broken_kind = assertion;
    longjmp(sim->broken, 1);
}

bool sim_simulate(struct sim *sim, const struct sim_options *options) {
    memset(sim->hashes, 0,
           (sim->stats.applied + 1 < SIM_HASHES ? sim->stats.applied + 1 : SIM_HASHES) *
               sizeof sim->hashes[0]);
    memset(sim, 0, offsetof(struct sim, hashes));
    sim->options = *options;
    sim->random = options->seed * 0xd1342543de82ef95ull + 1;
    sim->now_ns = SIM_MS;
    alive = sim;
    bool well = setjmp(sim->broken) == 0;
    if (well) {
        create(sim);
        sim_loop_start(sim);
        sim_loop_run(sim, options->faulty_ns);
        sim_faults_heal(sim);
        sim->liveness.healed_ns = sim->now_ns;
        sim_merges_set_real(sim->bft == NULL); // those nodes must all write the same parts
        sim_loop_start(sim);
        // The calm phase takes most of the time, since nothing delays the clients, and finds least.
        bool long_one = sim_draw(sim, 64) == 0 && !sim->busy;
        while (sim->now_ns < sim->liveness.healed_ns + options->calm_ns &&
               (long_one || !settled(sim)))
            sim_loop_run(sim, sim->now_ns + SETTLE_NS);
        // Nodes that are behind catch up, under any load.
        for (uint32_t i = 0; i < REBUILD_STEPS && rebuilding(sim); i++)
            sim_loop_run(sim, sim->now_ns + 5 * SIM_MS);
        sim_liveness_final(sim);
        sim_check_history(sim);
    }
    alive = NULL;
    sim_work_end_run();
    if (!well && options->verbose) sim_describe(sim);
    if (options->history != NULL) write_history(sim);
    sim_destroy(sim);
    return well;
}
