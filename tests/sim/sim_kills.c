// Processes that are killed while their disk holds writes back. The next process starts at once, so no
// other fault can strike the disk in between. Whether the old writes land before that process reads
// the disk, or in the middle of its work, depends only on whether the store waits for them.
#include "sim_internal.h"

bool sim_kill(struct sim *sim, struct sim_machine *machine, uint64_t late_ns) {
    if (machine->node == NULL || !sim_disk_writing(machine->disk)) return false;
    sim_disk_outlive(machine->disk, late_ns);
    if (!sim_crash(sim, machine)) {
        sim_disk_outlive(machine->disk, 0);
        return false;
    }
    sim_trace(sim, "only the process of node %u has ended, and its writes go on", machine->id);
    sim->stats.restarts++;
    sim_boot(sim, machine);
    return true;
}

bool sim_kill_some_writer(struct sim *sim) {
    uint64_t first = sim_draw(sim, sim->node_count);
    uint64_t late_ns = sim->now_ns + 1 + sim_draw(sim, 1500 * SIM_MS);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_machine *machine = &sim->machines[(first + i) % sim->node_count];
        if (!sim_kill(sim, machine, late_ns)) continue;
        sim_damage_done(sim, machine); // only a later start would notice what they have overwritten
        sim_machine_changed(sim, machine);
        return true;
    }
    return false;
}
