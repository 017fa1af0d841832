// Faults. Each run draws from its seed which faults it meets, and how often. Faults of machines
// are here, those of datagrams in sim_net.c, and those of sectors in sim_disk.c.
//
// The fault budget. What a cluster must achieve depends on the damage to its disks. So each run is
// of one of two kinds:
//
//   recoverable     Every acknowledged entry and vote is still on enough disks that keep what was
//                   written. Damage (wrong or unreadable sectors, misdirected writes) strikes only
//                   a minority of the disks. Whole disks and files are lost, set back or moved one
//                   after the other (sim_losses.c). Or all disks but one are damaged at once, in
//                   different places, and that one may lack the newest entries. The rules: no wrong
//                   answer, and after healing progress for every client, and all nodes at the same
//                   index (sim_liveness.c). The operator only replaces the disks of nodes that do
//                   not start.
//   beyond budget   Disks are damaged or lost anywhere. Even then no answer may be wrong, and no
//                   cluster may begin anew beside existing data. The cluster must make progress
//                   only as long as a majority of the nodes is complete. Otherwise it may halt:
//                   nodes refuse to start or to vote, and say why.
//
// Crashes, power failures, torn and failed writes, full, slow and stalled disks, networks, pauses
// and clocks strike any machine in both kinds. None of them takes away what was acknowledged.
//
// Both kinds exclude these faults:
//   - A machine does not stop while its disk is blind: the newest acknowledged batch is damaged, or
//     both copies of the newest vote are, and the disk looks as if power had failed during the
//     write (sim_ledger.c). The simulator prevents a crash at this moment.
//   - Not all disks are emptied, and no majority goes back in time together. What is left is a new
//     cluster, or an older one, and no disk can show the difference.
//   - A disk or file goes back in time without a trace only while a majority of the other nodes has
//     everything that it loses. A whole disk also does, even the leader's, while such a majority must
//     notice it (sim_rollback.c).
//   - If all disks are damaged or short, entries that one of them has only in a snapshot are not
//     damaged on another: a snapshot does not bring back single entries (sim_damage_all()). And
//     only a minority loses its newest batch, after which a node may not know how far its log went.
//   - If every log is damaged in several places, each entry stays intact on some disk (sim_scatter.c).
//   - With durability in memory, a majority keeps running with its log
//     (docs/reference/semantics.md).
//   - The operator asks only for changes of members that keep the run within its budget. "Majority"
//     then means a majority of every set of voters that may be in force (sim_members.c).
//   - If several nodes get new addresses, their lists of nodes are updated.
//   - A cluster of one node has no other copy, so recoverable runs do not damage it.
#include <stdio.h>
#include <string.h>

#include "members.h"
#include "sim_internal.h"

const struct sim_fault_kind sim_fault_kinds[SIM_FAULTS] = {
    [SIM_LOSS] = {"loss", "datagrams lost", SIM_PER_DATAGRAM, 60, 90000},
    [SIM_DUPLICATE] = {"duplicate", "datagrams doubled", SIM_PER_DATAGRAM, 50, 100000},
    [SIM_DELAY] = {"delay", "datagrams overtaken by others", SIM_PER_DATAGRAM, 50, 60000},
    [SIM_FLIP] = {"flip", "datagrams with a bit turned", SIM_PER_DATAGRAM, 50, 20000},
    [SIM_REPLAY] = {"replay", "datagrams of long ago", SIM_PER_DATAGRAM, 40, 20000},
    [SIM_CUT_FULL] = {"cut-full", "partitions into two sides", SIM_PER_TIME, 35, 800},
    [SIM_CUT_PARTIAL] = {"cut-partial", "partitions of some pairs", SIM_PER_TIME, 35, 800},
    [SIM_CUT_ONE_WAY] = {"cut-one-way", "partitions in one direction", SIM_PER_TIME, 35, 800},
    [SIM_CUT_CLIENTS] = {"cut-clients", "clients cut off from nodes", SIM_PER_TIME, 30, 800},
    [SIM_CRASH] = {"crash", "crashes of one machine", SIM_PER_TIME, 65, 2000},
    [SIM_POWER] = {"power", "power cuts of all machines", SIM_PER_TIME, 30, 300},
    [SIM_AMBUSH_VOTE] = {"ambush-vote", "crashes after a vote", SIM_PER_PROMISE, 50, 300000},
    [SIM_AMBUSH_ACK] = {"ambush-ack", "crashes after an ack", SIM_PER_PROMISE, 60, 200},
    [SIM_AMBUSH_ANSWER] = {"ambush-answer", "power cuts after an answer", SIM_PER_PROMISE, 60,
                           1000},
    [SIM_PAUSE] = {"pause", "nodes that stand still", SIM_PER_TIME, 40, 800},
    [SIM_PAUSE_STAGE] = {"pause-stage", "stages that stand still", SIM_PER_TIME, 40, 2000},
    [SIM_FLOOD] = {"flood", "floods of requests", SIM_PER_TIME, 25, 500},
    [SIM_DRIFT] = {"drift", "clocks that drift", SIM_PER_MACHINE, 80, 1000000},
    [SIM_JUMP] = {"jump", "nodes' clocks that jump", SIM_PER_TIME, 20, 300},
    [SIM_FULL] = {"full", "disks without room", SIM_PER_TIME, 30, 800},
    [SIM_SLOW] = {"slow", "slow disks", SIM_PER_MACHINE, 60, 500000},
    [SIM_STALL] = {"stall", "disks that stand still", SIM_PER_TIME, 30, 500},
    [SIM_EIO_WRITE] = {"eio-write", "writes that fail", SIM_PER_IO, 35, 600},
    [SIM_EIO_READ] = {"eio-read", "sectors gone unreadable", SIM_PER_TIME, 35, 3000},
    [SIM_ROT] = {"rot", "sectors gone rotten", SIM_PER_TIME, 45, 6000},
    [SIM_MISDIRECT] = {"misdirect", "writes gone elsewhere", SIM_PER_IO, 40, 3000},
    [SIM_DEATH] = {"death", "clients that die", SIM_PER_TIME, 50, 1500},
    [SIM_SUSPEND] = {"suspend", "clients stopped, or busy", SIM_PER_TIME, 30, 1600},
    [SIM_SUSPEND_CLOCK] = {"suspend-clock", "and their clocks", SIM_PER_TIME, 20, 300},
    [SIM_MISCHIEF] = {"mischief", "releases doubled, stale ...", SIM_PER_REQUEST, 65, 200000},
    [SIM_HASTY] = {"hasty", "answers not waited for", SIM_PER_REQUEST, 50, 900000},
    [SIM_TRANSFER_LEADERSHIP] = {"transfer", "leadership transfers", SIM_PER_TIME, 50, 2000},
    [SIM_SHARE] = {"share", "locks shared", SIM_PER_REQUEST, 60, 900000},
    [SIM_PERMIT] = {"permit", "permits of semaphores", SIM_PER_REQUEST, 40, 400000},
    [SIM_CAMPAIGN] = {"campaign", "candidacies", SIM_PER_REQUEST, 50, 500000},
    [SIM_SEVERAL] = {"several", "several locks at once", SIM_PER_REQUEST, 30, 200000},
    [SIM_CANCEL] = {"cancel", "waits given up", SIM_PER_REQUEST, 40, 400000},
    [SIM_FORCE] = {"force", "grants taken by force", SIM_PER_REQUEST, 20, 30000},
    [SIM_LOCK_DELAY] = {"lock-delay", "leases with a lock-delay", SIM_PER_REQUEST, 30, 900000},
    [SIM_KEYS] = {"keys", "reads and writes of keys", SIM_PER_REQUEST, 60, 900000},
    [SIM_DECIDE] = {"decide", "decisions", SIM_PER_REQUEST, 40, 100000},
    [SIM_TXN] = {"txn", "transactions", SIM_PER_REQUEST, 40, 300000},
    [SIM_WATCH] = {"watch", "watches", SIM_PER_REQUEST, 40, 100000},
    [SIM_EMPTY] = {"empty", "disks replaced by empty ones", SIM_PER_TIME, 60, 3000},
    [SIM_BACK] = {"back", "disks set back in time", SIM_PER_TIME, 40, 3000},
    [SIM_BACK_IN_PLACE] = {"back-in-place", "the same, and none can tell", SIM_PER_TIME, 40, 20000},
    [SIM_MOVE] = {"move", "disks copied elsewhere", SIM_PER_TIME, 20, 1000},
    [SIM_MOVE_ALL] = {"move-all", "clusters copied elsewhere", SIM_PER_TIME, 30, 2000},
    [SIM_SWAP] = {"swap", "pairs of disks exchanged", SIM_PER_TIME, 30, 3000},
    [SIM_FILE_LOST] = {"file-lost", "files deleted", SIM_PER_TIME, 40, 2000},
    [SIM_FILE_EMPTY] = {"file-empty", "files emptied", SIM_PER_TIME, 30, 2000},
    [SIM_FILE_CUT] = {"file-cut", "files cut short", SIM_PER_TIME, 30, 2000},
    [SIM_FILE_OTHERS] = {"file-others", "files of another node", SIM_PER_TIME, 30, 2000},
    [SIM_FILE_BACK] = {"file-back", "files set back in time", SIM_PER_TIME, 30, 3000},
    [SIM_DAMAGE_SEVERAL] = {"several-damaged", "damage on all disks but one", SIM_PER_TIME, 40,
                            10000},
    [SIM_LATE_START] = {"late-start", "nodes late at the first start", SIM_PER_MACHINE, 30, 500000},
    [SIM_CUT_START] = {"cut-start", "first starts with cut links", SIM_PER_MACHINE, 30, 900000},
    [SIM_DAMAGE_ALL] = {"all-damaged", "the same, and that one's log is short", SIM_PER_TIME, 40,
                        10000},
    [SIM_MEMBERS] = {"members", "changes of members asked for", SIM_PER_TIME, 75, 20000},
    [SIM_READDRESS] = {"readdress", "nodes with a new address", SIM_PER_TIME, 40, 2000},
    [SIM_BACKUP] = {"backup", "backups begun", SIM_PER_TIME, 50, 3000},
    [SIM_NARROW] = {"narrow", "paths with a small MTU", SIM_PER_MACHINE, 30, 500000},
    [SIM_SECOND_GROUP] = {"second-group", "groups that follow another", SIM_PER_MACHINE, 60,
                          1000000},
    [SIM_TIGHT] = {"tight", "disks with little room", SIM_PER_MACHINE, 40, 1000000},
    [SIM_RESTORE] = {"restore", "clusters restored under their clients", SIM_PER_TIME, 80, 3000},
    [SIM_DETOUR] = {"detour", "destinations swapped", SIM_PER_TIME, 60, 4000},
    [SIM_LATE_WRITE] = {"late-write", "kills whose writes land late", SIM_PER_TIME, 60, 5000},
    [SIM_SCATTER] = {"scatter", "logs all damaged in several places", SIM_PER_TIME, 30, 10000},
    [SIM_ACCESS] = {"access", "decisions about access", SIM_PER_REQUEST, 75, 20000},
    [SIM_AUTHORITY] = {"authority", "steps of replacing the authority", SIM_PER_TIME, 40, 5000},
    [SIM_HOURS] = {"hours", "hours that pass on wall clocks", SIM_PER_TIME, 40, 2000},
    [SIM_KEEP] = {"keep", "locks kept or listened to", SIM_PER_REQUEST, 40, 1000000},
    [SIM_CONVERT] = {"convert", "locks converted", SIM_PER_REQUEST, 30, 600000},
    [SIM_DEAF] = {"deaf", "clients that get no `wanted`", SIM_PER_MACHINE, 40, 1000000},
    [SIM_PROGRAMS] = {"programs", "clients that fence their writes", SIM_PER_MACHINE, 50, 800000},
    [SIM_UNEQUAL] = {"unequal", "starts with other settings", SIM_PER_MACHINE, 35, 600000},
    [SIM_STALL_OTHERS] = {"stall-others", "stalls of all disks but the leader's", SIM_PER_TIME, 20,
                          400},
};

sim_fault_set sim_fault_bit(const char *name) {
    for (uint32_t i = 0; i < SIM_FAULTS; i++)
        if (strcmp(sim_fault_kinds[i].name, name) == 0) return SIM_FAULT_BIT(i);
    return 0;
}

bool sim_strikes(struct sim *sim, enum sim_fault fault) {
    if (!sim_chance(sim, sim->faults.rate[fault])) return false;
    sim->stats.faults[fault]++;
    return true;
}

void sim_damage_done(struct sim *sim, struct sim_machine *machine) {
    if (sim->faults.rate[SIM_CRASH] > 0 && machine->crash_ns == 0 && sim_draw(sim, 2) == 0)
        machine->crash_ns = sim->now_ns + sim_draw(sim, 2) * sim_draw(sim, 300 * SIM_MS);
}

void sim_doubt_leases(struct sim *sim) {
    if (sim->now_ns >= sim->faults.doubt_ns) sim->faults.doubt_from_ns = sim->now_ns;
    sim->faults.doubt_ns = sim->now_ns + 2 * CLIENT_TTL_MAX_MS * SIM_MS;
}

static bool is_unlucky(const struct sim *sim, const struct sim_machine *machine) {
    return (sim->faults.unlucky & sim_bit(sim, machine)) != 0;
}

// With durability in memory, damage may cost a node its log, since it stops if it cannot read back
// what it needs. So the first damage strikes only a node that the cluster can spare.
static bool may_be_damaged(const struct sim *sim, const struct sim_machine *machine) {
    return is_unlucky(sim, machine) && (sim->faults.beyond || sim_can_lack(sim, machine)) &&
           (sim_disk_faulty(machine->disk) || sim_can_be_lost(sim, machine));
}

bool sim_damages(struct sim *sim, const struct sim_machine *machine, enum sim_fault fault) {
    return may_be_damaged(sim, machine) && sim_strikes(sim, fault);
}

void sim_faults_draw_atlas(struct sim *sim) {
    struct sim_faults *faults = &sim->faults;
    faults->beyond = sim_draw(sim, 4) == 0 && (sim->bft == NULL || sim->bft->adversaries == 0);
    if (faults->beyond) {
        faults->unlucky = (1u << sim->node_count) - 1;
        sim->stats.beyond++;
        return;
    }
    uint32_t minority = (sim->node_count - 1) / 2;
    while ((uint32_t)__builtin_popcount(faults->unlucky) < minority)
        faults->unlucky |= 1u << sim_draw(sim, sim->node_count);
}

static void draw_rates(struct sim *sim, uint32_t from, uint32_t to) {
    for (uint32_t i = from; i < to; i++) {
        const struct sim_fault_kind *kind = &sim_fault_kinds[i];
        bool on = sim_draw(sim, 100) < kind->on_percent;
        uint32_t rate = 1 + (uint32_t)sim_draw(sim, kind->rate_max);
        bool without = sim->options.without >> i & 1u;
        sim->faults.rate[i] = on && !without ? rate : 0;
    }
}

void sim_faults_draw(struct sim *sim) {
    draw_rates(sim, 0, SIM_EMPTY);
    // Drawn separately, so that runs without these faults stay the same.
    uint64_t random = sim->random;
    sim->random ^= 0x6c6f73736573ull;
    if (sim_draw(sim, 5) < 2) draw_rates(sim, SIM_EMPTY, SIM_MEMBERS);
    if (sim_draw(sim, 5) < 2) draw_rates(sim, SIM_MEMBERS, SIM_ACCESS);
    draw_rates(sim, SIM_ACCESS, SIM_FAULTS);
    for (uint32_t i = 0; i < SIM_FAULTS; i++)
        if (sim->options.with & ~sim->options.without & SIM_FAULT_BIT(i))
            sim->faults.rate[i] = sim_fault_kinds[i].rate_max;
    sim->random = random;
    // Runs with locks only: this is what most clients do.
    if (sim_draw(sim, 3) == 0)
        memset(&sim->faults.rate[SIM_SHARE], 0,
               (SIM_EMPTY - SIM_SHARE) * sizeof sim->faults.rate[0]);
    sim->node_count = sim_draw(sim, 6) == 0 ? 5 : sim_draw(sim, 12) == 0 ? 1 : 3;
    sim->small_logs = sim_draw(sim, 3) == 0;
    // The limit of the WAL counts in segments, and one is a third of it. A lower limit would cause
    // one snapshot after the other.
    sim->snapshot_percent = (sim->small_logs ? 10 : 30) + (uint32_t)sim_draw(sim, 40);
    sim->busy = sim_draw(sim, 12) == 0; // each costs as much as four others
    if (sim->small_logs && sim->options.seed % 7 < 2) {
        sim->slow_snapshots_ns = sim->options.faulty_ns;
        sim->snapshot_percent += 15;
    }
    sim->memory = sim->node_count > 1 && sim_draw(sim, 5) == 0;
    sim->lease_reads = sim_draw(sim, 3) == 0;
    sim->answer_ns = sim->options.seed % 5 < 2 ? SIM_ELECTION_NS / 10 : 0;
    // A jump would break the clock limits that lease reads rely on.
    if (sim->lease_reads) sim->faults.rate[SIM_JUMP] = 0;
}

// ---------------------------------------------------------------- machines that stop

bool sim_can_be_lost(const struct sim *sim, const struct sim_machine *machine) {
    uint32_t whole = 0;
    if (!sim->memory) return true;
    if (machine->node != NULL && replica_last(node_replica(machine->node)) == 0 &&
        sim->members.table.version != 0 &&
        !member_votes(members_find(&sim->members.table, machine->id)))
        return true; // it has nothing to lose
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_machine *other = &sim->machines[i];
        if (other != machine && other->node != NULL && !sim_disk_faulty(other->disk) &&
            !replica_recovering(node_replica(other->node)))
            whole |= 1u << i;
    }
    return sim_is_majority(sim, whole);
}

const char *const sim_counted[SIM_COUNTED] = {"node.snapshots",       "node.snapshot_deltas",
                                              "node.snapshot_merges", "node.snapshots_received",
                                              "node.paced",           "raft.backlog_entries"};

static void add_counters(struct sim *sim, const struct node *node) {
    struct wire_counter all[256];
    uint32_t count = counters_read(node_counters(node), 0, all, 256);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < SIM_COUNTED && all[i].value > 0; k++)
            if (strcmp(all[i].name, sim_counted[k]) == 0) sim->stats.counted[k] += all[i].value;
}

static void power_off(struct sim *sim, struct sim_machine *machine) {
    sim_scatter_stopped(sim, machine);
    sim_disk_crash(machine->disk);
    if (machine->node != NULL) add_counters(sim, machine->node);
    if (machine->node != NULL) node_close(machine->node);
    machine->node = NULL;
    machine->ambushed = false;
    machine->looked_ns = 0;
    machine->doomed_ns = 0;
    machine->unwell_ns = machine->away_ns = sim->now_ns;
    sim_net_forget(sim->net, machine->endpoint);
    machine->back_ns = sim->now_ns + sim_draw(sim, (sim->small_logs ? 3000 : 500) * SIM_MS);
    // A restart begins a new monotonic clock.
    machine->clock_base_ns += sim_draw(sim, 1000 * SIM_MS);
}

bool sim_crash(struct sim *sim, struct sim_machine *machine) {
    if (machine->node == NULL || !sim_can_be_lost(sim, machine)) return false;
    if (sim_disk_blind(machine->disk)) {
        sim->stats.spared++;
        return false;
    }
    sim_trace(sim, "node %u crashes", machine->id);
    power_off(sim, machine);
    sim->stats.faults[SIM_CRASH]++;
    return true;
}

void sim_stopped(struct sim *sim, struct sim_machine *machine, const char *reason) {
    bool starting = machine->node == NULL;
    const char *what = starting ? "does not start" : "stops";
    if (!sim_disk_faulty(machine->disk) && !machine->swapped && !sim_lies(sim, machine))
        sim_broken(sim, "node %u %s: %s", machine->id, what, reason);
    sim_trace(sim, "node %u %s: %s", machine->id, what, reason);
    snprintf(machine->complaint, sizeof machine->complaint, "%.*s", (int)strcspn(reason, " "),
             reason);
    if (starting)
        sim->stats.refused_starts++;
    else
        sim->stats.stops++;
    machine->retired = starting || sim_disk_blind(machine->disk);
    power_off(sim, machine);
}

// ---------------------------------------------------------------- partitions

static void cut(struct sim *sim, uint32_t a, uint32_t b, bool one_way) {
    sim_net_cut(sim->net, sim->machines[a].endpoint, sim->machines[b].endpoint, true);
    if (!one_way) sim_net_cut(sim->net, sim->machines[b].endpoint, sim->machines[a].endpoint, true);
    uint64_t until_ns = sim->faults.cut_until_ns;
    sim->liveness.cut_ns[a][b] = sim->liveness.cut_ns[b][a] = until_ns;
}

static void cut_clients(struct sim *sim) {
    uint64_t endpoint;
    for (uint32_t c = 0; (endpoint = sim_workload_endpoint(sim->workload, c)) != 0; c++)
        for (uint32_t i = 0; i < sim->node_count; i++) {
            uint64_t way = sim_draw(sim, 4); // both, out, in, none
            if (way <= 1) sim_net_cut(sim->net, endpoint, sim->machines[i].endpoint, true);
            if (way % 2 == 0) sim_net_cut(sim->net, sim->machines[i].endpoint, endpoint, true);
        }
}

static void cut_something(struct sim *sim, enum sim_fault how) {
    uint64_t side = sim_draw(sim, 1u << sim->node_count); // bit i: the side of machine i
    sim->faults.cut_until_ns = sim->now_ns + 50 * SIM_MS + sim_draw(sim, 2500 * SIM_MS);
    sim_trace(sim, "links are cut: %s", sim_fault_kinds[how].what);
    if (how == SIM_CUT_CLIENTS) {
        cut_clients(sim);
        return;
    }
    for (uint32_t a = 0; a < sim->node_count; a++)
        for (uint32_t b = 0; b < sim->node_count; b++) {
            bool across = (side >> a & 1) > (side >> b & 1);
            if (how == SIM_CUT_FULL && across) cut(sim, a, b, false);
            if (how == SIM_CUT_PARTIAL && a < b && sim_draw(sim, 3) == 0) cut(sim, a, b, false);
            if (how == SIM_CUT_ONE_WAY && a != b && sim_draw(sim, 3) == 0) cut(sim, a, b, true);
        }
}

// A cluster needs all nodes to begin. One of them may be late, or not be heard at first.
void sim_first_start(struct sim *sim) {
    static const enum sim_fault cuts[] = {SIM_CUT_FULL, SIM_CUT_PARTIAL, SIM_CUT_ONE_WAY};
    struct sim_machine *late = NULL;
    if (sim_strikes(sim, SIM_LATE_START)) {
        late = &sim->machines[sim_draw(sim, sim->node_count)];
        late->back_ns = sim->now_ns + sim_draw(sim, 2000 * SIM_MS);
        sim_trace(sim, "node %u is late", late->id);
    }
    if (sim_strikes(sim, SIM_CUT_START)) cut_something(sim, cuts[sim_draw(sim, 3)]);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (&sim->machines[i] != late && !sim->machines[i].absent) sim_boot(sim, &sim->machines[i]);
}

// ---------------------------------------------------------------- what strikes by time

// By chance alone, one copy hardly ever matters. So some damage follows a plan: one node stops
// while others continue. Then the newest data of a node that may be damaged is damaged, and it
// loses power together with the leader. If it came back as if nothing were missing, it could help
// the stopped node to lead.
static bool begin_plot(struct sim *sim, struct sim_machine *damaged, enum sim_fault fault) {
    struct sim_faults *faults = &sim->faults;
    struct sim_machine *late = &sim->machines[sim_draw(sim, sim->node_count)];
    if (faults->plot.due_ns != 0 || sim->memory || late == damaged || late == sim_leader(sim))
        return false;
    faults->plot.due_ns = sim->now_ns + 50 * SIM_MS + sim_draw(sim, 300 * SIM_MS);
    faults->plot.damaged = damaged;
    faults->plot.late = late;
    faults->plot.fault = fault;
    late->paused_ns = faults->plot.due_ns;
    sim_trace(sim, "node %u pauses, and node %u will be damaged", late->id, damaged->id);
    return true;
}

static void end_plot(struct sim *sim) {
    struct sim_faults *faults = &sim->faults;
    struct sim_machine *damaged = faults->plot.damaged, *leader = sim_leader(sim);
    if (faults->plot.due_ns == 0 || sim->now_ns < faults->plot.due_ns) return;
    faults->plot.due_ns = 0;
    enum sim_fault fault = faults->plot.fault;
    bool loss = fault >= SIM_EMPTY;
    if (damaged->node == NULL) return;
    if (loss ? !sim_lose(sim, damaged, fault)
             : !may_be_damaged(sim, damaged) ||
                   !sim_disk_damage_newest(damaged->disk, fault == SIM_ROT))
        return;
    sim->stats.faults[fault]++;
    sim->stats.plots++;
    if (loss || sim_crash(sim, damaged))
        damaged->back_ns = sim->now_ns + sim_draw(sim, 20 * SIM_MS);
    struct sim_machine *late = faults->plot.late;
    if (fault == SIM_BACK_IN_PLACE) { // the stopped node has missed everything, and may restart
        sim_net_forget(sim->net, late->endpoint);
        if (sim_draw(sim, 2) == 0 && sim_crash(sim, late)) late->back_ns = sim->now_ns;
    }
    struct sim_machine *other = leader; // has what the damaged node has lost
    if (leader == damaged) other = &sim->machines[sim_draw(sim, sim->node_count)];
    if (other == NULL || other == damaged || other == late) return;
    if (sim_crash(sim, other)) other->back_ns += 500 * SIM_MS;
}

static bool damage(struct sim *sim, struct sim_machine *machine, bool rot) {
    if (!may_be_damaged(sim, machine)) return false;
    if (sim_draw(sim, 2) == 0 && begin_plot(sim, machine, rot ? SIM_ROT : SIM_EIO_READ))
        return false; // counted at its end
    return sim_disk_damage(machine->disk, rot);
}

static void hold_up(struct sim *sim, struct sim_machine *machine, uint64_t until_ns) {
    if (sim_shares_thread(sim)) return; // its port stage could not have seen a later time
    if (until_ns % 2 == 0 && machine->looked_ns == 0) machine->looked_ns = sim_clock(sim, machine);
}

static void pause_stage(struct sim *sim, struct sim_machine *machine) {
    static const char *const names[3] = {"port", "consensus", "wal"};
    uint32_t stage = (uint32_t)sim_draw(sim, 3);
    uint64_t longest_ms = sim_draw(sim, 4) == 0 ? 1500 : 100;
    machine->stage_paused_ns[stage] = sim->now_ns + sim_draw(sim, longest_ms * SIM_MS);
    if (stage == 1) hold_up(sim, machine, machine->stage_paused_ns[stage]);
    sim_trace(sim, "the %s stage of node %u pauses", names[stage], machine->id);
}

static bool strike_disk(struct sim *sim, struct sim_machine *machine, enum sim_fault fault) {
    switch (fault) {
    case SIM_FULL:
        machine->full_ns = sim->now_ns + sim_draw(sim, 4000 * SIM_MS);
        sim_disk_set_full(machine->disk, true);
        sim_trace(sim, "the disk of node %u is full", machine->id);
        return true;
    case SIM_STALL:
        sim_disk_stall(machine->disk, sim->now_ns + sim_draw(sim, 4000 * SIM_MS));
        sim_trace(sim, "the disk of node %u stands still", machine->id);
        return true;
    case SIM_EIO_READ:
    case SIM_ROT:
        return damage(sim, machine, fault == SIM_ROT);
    default:
        return false;
    }
}

static bool strike_machine(struct sim *sim, struct sim_machine *machine, enum sim_fault fault) {
    if (fault != SIM_FULL && fault != SIM_STALL && fault != SIM_EIO_READ && fault != SIM_ROT &&
        machine->node == NULL)
        return false;
    switch (fault) {
    case SIM_CRASH:
        (void)sim_crash(sim, machine);
        return false; // it counts itself
    case SIM_PAUSE:
        machine->paused_ns = sim->now_ns + sim_draw(sim, 1500 * SIM_MS);
        hold_up(sim, machine, machine->paused_ns);
        sim_trace(sim, "node %u pauses", machine->id);
        return true;
    case SIM_PAUSE_STAGE:
        pause_stage(sim, machine);
        return true;
    case SIM_FLOOD: // while consensus does not run, so that packets run out
        machine->stage_paused_ns[1] = sim->now_ns + sim_draw(sim, 60 * SIM_MS);
        sim_reader_flood(sim->reader, machine);
        sim_trace(sim, "node %u is flooded", machine->id);
        return true;
    case SIM_JUMP:
        machine->clock_base_ns += sim_draw(sim, 3000 * SIM_MS);
        machine->unwell_ns = machine->away_ns = sim->now_ns;
        sim_doubt_leases(sim);
        sim->recorder.history->early = true;
        sim_trace(sim, "the clock of node %u jumps", machine->id);
        return true;
    default:
        return strike_disk(sim, machine, fault);
    }
}

static void all_down(struct sim *sim) {
    if (sim->memory) return;
    for (uint32_t i = 0; i < sim->node_count; i++) (void)sim_crash(sim, &sim->machines[i]);
}

static struct sim_machine *some_machine(struct sim *sim, enum sim_fault fault) {
    struct sim_machine *machine = &sim->machines[sim_draw(sim, sim->node_count)];
    bool damages = fault == SIM_EIO_READ || fault == SIM_ROT;
    while (damages && sim->faults.unlucky != 0 && !is_unlucky(sim, machine))
        machine = &sim->machines[sim_draw(sim, sim->node_count)];
    return machine;
}

// It still sends, but hears nobody. So it learns last that another node leads.
static void deafen(struct sim *sim, const struct sim_machine *machine) {
    if (sim->faults.cut_until_ns != 0) return;
    sim->faults.cut_until_ns = sim->now_ns + 50 * SIM_MS + sim_draw(sim, 200 * SIM_MS);
    sim_trace(sim, "node %u hears no other", machine->id);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (&sim->machines[i] != machine) cut(sim, i, (uint32_t)(machine - sim->machines), true);
}

static bool transfer_leadership(struct sim *sim) {
    struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL) return false;
    sim_trace(sim, "node %u is asked to transfer leadership", leader->id);
    node_transfer_leadership(leader->node, 0);
    if (sim_draw(sim, 3) == 0) deafen(sim, leader);
    sim_machine_changed(sim, leader);
    return true;
}

static bool strike_disks(struct sim *sim, enum sim_fault fault) {
    struct sim_machine *machine = &sim->machines[sim_draw(sim, sim->node_count)];
    if (fault == SIM_MOVE_ALL) return sim_move_all(sim);
    if (fault == SIM_SWAP) return sim_swap_disks(sim);
    if (fault == SIM_DAMAGE_SEVERAL) return sim_damage_several(sim, sim_draw(sim, 2) == 0);
    if (fault == SIM_DAMAGE_ALL) return sim_damage_all(sim, sim_draw(sim, 2) == 0);
    if (sim_can_lack(sim, machine) && sim_draw(sim, 2) == 0 && begin_plot(sim, machine, fault))
        return false; // counted at its end
    return sim_lose(sim, machine, fault);
}

// The leader hears all nodes, but can commit nothing.
static bool stall_others(struct sim *sim) {
    const struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL) return false;
    uint64_t until_ns = sim->now_ns + sim_draw(sim, 3000 * SIM_MS);
    sim_trace(sim, "all disks but that of node %u stand still", leader->id);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (&sim->machines[i] != leader)
            sim_disk_stall(sim->machines[i].disk, until_ns + sim_draw(sim, 500 * SIM_MS));
    return true;
}

static bool strike(struct sim *sim, enum sim_fault fault) {
    if (fault == SIM_STALL_OTHERS) return stall_others(sim);
    if (fault == SIM_READDRESS) return sim_readdress(sim);
    if (fault == SIM_RESTORE) return sim_restore(sim);
    if (fault == SIM_DETOUR) return sim_swap_destinations(sim);
    if (fault == SIM_LATE_WRITE) return sim_kill_some_writer(sim);
    if (fault == SIM_SCATTER) return sim_scatter_damage(sim);
    if (fault == SIM_AUTHORITY) return sim->seal != NULL && sim_seal_rotate(sim->seal);
    if (fault == SIM_HOURS) return sim->seal != NULL && sim_seal_skip_hours(sim->seal);
    if (fault >= SIM_MEMBERS) return sim_operator_begin(sim->admin, fault);
    if (fault >= SIM_EMPTY) return strike_disks(sim, fault);
    switch (fault) {
    case SIM_TRANSFER_LEADERSHIP:
        return transfer_leadership(sim);
    case SIM_CUT_FULL:
    case SIM_CUT_PARTIAL:
    case SIM_CUT_ONE_WAY:
    case SIM_CUT_CLIENTS:
        if (sim->faults.cut_until_ns != 0) return false;
        cut_something(sim, fault);
        return true;
    case SIM_POWER:
        all_down(sim);
        return !sim->memory;
    case SIM_DEATH:
        return sim_workload_kill(sim->workload);
    case SIM_SUSPEND:
    case SIM_SUSPEND_CLOCK:
        return sim_workload_suspend(sim->workload, sim->now_ns + sim_draw(sim, 3000 * SIM_MS),
                                    fault == SIM_SUSPEND_CLOCK);
    default:
        return strike_machine(sim, some_machine(sim, fault), fault);
    }
}

static void strike_by_time(struct sim *sim) {
    struct sim_faults *faults = &sim->faults;
    for (uint32_t i = 0; i < SIM_FAULTS; i++) {
        if (sim_fault_kinds[i].per != SIM_PER_TIME || faults->rate[i] == 0) continue;
        if (sim->now_ns < faults->next_ns[i]) continue;
        if (faults->next_ns[i] != 0) sim->stats.faults[i] += strike(sim, (enum sim_fault)i);
        uint64_t mean_ns = 1000000 * SIM_MS / faults->rate[i];
        faults->next_ns[i] = sim->now_ns + 1 + sim_draw(sim, 2 * mean_ns);
    }
}

// As the server's thread that does not poll: it reserves space again and again.
static void tend_space(struct sim *sim, struct sim_machine *machine) {
    if (machine->tight_ns != 0 && sim->now_ns >= machine->tight_ns) {
        machine->tight_ns = 0;
        sim_disk_set_room(machine->disk, UINT64_MAX);
    }
    if (machine->full_ns != 0 && sim->now_ns >= machine->full_ns) {
        machine->full_ns = 0;
        sim_disk_set_full(machine->disk, false);
        sim_trace(sim, "the disk of node %u has room again", machine->id);
    }
    if (machine->node == NULL) return;
    uint64_t wake_ns = node_wake_consensus(machine->node);
    node_reserve_space(machine->node, node_state_bytes(machine->node));
    if (node_wake_consensus(machine->node) != wake_ns) sim_machine_changed(sim, machine);
}

void sim_faults_step(struct sim *sim) {
    struct sim_faults *faults = &sim->faults;
    strike_by_time(sim);
    end_plot(sim);
    sim_losses_step(sim);
    if (sim->bft != NULL) sim_bft_step(sim);
    sim_restore_step(sim);
    sim_members_step(sim);
    sim_operator_step(sim->admin);
    if (sim->access != NULL) sim_access_step(sim->access);
    if (sim->seal != NULL) sim_seal_step(sim->seal);
    if (sim->stranger != NULL) sim_stranger_step(sim->stranger);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *machine = &sim->machines[i];
        if (machine->crash_ns != 0 && sim->now_ns >= machine->crash_ns &&
            sim_crash(sim, machine)) // otherwise again in the next step
            machine->crash_ns = 0;
        tend_space(sim, machine);
    }
    if (faults->all_ambushed) all_down(sim);
    faults->all_ambushed = false;
    if (faults->cut_until_ns != 0 && sim->now_ns >= faults->cut_until_ns) {
        sim_net_heal(sim->net);
        sim_trace(sim, "links are whole again");
        faults->cut_until_ns = 0;
    }
}

void sim_faults_heal(struct sim *sim) {
    struct sim_faults healed = {.beyond = sim->faults.beyond,
                                .last_copies = sim->faults.last_copies,
                                .doubt_from_ns = sim->faults.doubt_from_ns,
                                .doubt_ns = sim->faults.doubt_ns};
    sim_trace(sim, "everything heals");
    sim_losses_heal(sim);
    sim->faults = healed;
    sim_net_heal(sim->net);
    sim_workload_wake(sim->workload);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *machine = &sim->machines[i];
        machine->paused_ns = 0;
        machine->crash_ns = 0;
        memset(machine->stage_paused_ns, 0, sizeof machine->stage_paused_ns);
        machine->back_ns = sim->now_ns;
        machine->full_ns = machine->tight_ns = 0;
        sim_disk_set_room(machine->disk, UINT64_MAX);
        sim_disk_set_slow(machine->disk, 50000, 100000);
        sim_disk_set_full(machine->disk, false);
        sim_disk_stall(machine->disk, 0);
    }
}
