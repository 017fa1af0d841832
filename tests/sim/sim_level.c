// Some runs begin like an upgrade: the cluster has the level of the previous release, and its nodes
// hold that level for a part of the faulty time. Then it rises under load.
#include "serve/serve_internal.h"
#include "sim_internal.h"

static const struct sim *current; // for the wrapper below. NULL: a test runs the nodes itself

uint64_t sim_hold_end_ns(const struct sim *sim) {
    const struct sim_options *options = &sim->options;
    if (options->seed % 3 != 0 || options->script != NULL || options->bft) return 0;
    return options->faulty_ns / 8 * (1 + options->seed / 3 % 5);
}

bool sim_holds_level(const struct sim *sim) {
    return sim->now_ns < sim_hold_end_ns(sim);
}

void sim_level_step(struct sim *sim, struct sim_machine *machine) {
    current = sim;
    if (sim_hold_end_ns(sim) == 0) return;
    node_hold_level(machine->node, sim_holds_level(sim));
    if (sim_holds_level(sim) &&
        machine_level(node_machine(machine->node)) > FEATURE_LEVEL_OLDEST_SERVED)
        sim_broken(sim, "node %u has risen above the level that it holds", machine->id);
}

// A new cluster holds nothing, so its first leader acts as one of the previous release.
// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(service_propose_level) __real_service_propose_level, __wrap_service_propose_level;
bool __wrap_service_propose_level(struct service *service, uint32_t to) {
    bool begins_low =
        current != NULL && sim_holds_level(current) && machine_level(service->machine) == 0;
    return __real_service_propose_level(service, begins_low ? FEATURE_LEVEL_OLDEST_SERVED : to);
}
// NOLINTEND(bugprone-reserved-identifier)
