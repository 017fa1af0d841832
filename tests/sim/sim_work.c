// Entries have a cost, and no round of the consensus stage may exceed its bound (work_ahead.h).
//
// The cost of a round is the work that the state machine reports, or the number of keys and claims
// that have gone if that is more. The stage is busy for a time in proportion, and hears nothing.
// Nor may a node read its state between two slices of an entry.
#include "core/work_ahead.h"
#include "machine/state/state.h"
#include "sim_internal.h"

// For the last step of a slice, which cannot stop.
#define STEP_WORK 64u

static struct sim *polled; // NULL: no node is running, and the simulator may look at any state

// The tables are so small that only short slices interrupt anything.
void sim_work_configure(struct sim *sim, struct node_options *options) {
    static const uint32_t slices[13] = {[1] = 1, [2] = 2, [4] = 3, [5] = 1, [8] = 8, [11] = 2};
    bool draws = sim->options.script == NULL && slices[sim->options.seed % 13] != 0;
    if (draws) {
        sim->options.slice_work = slices[sim->options.seed % 13];
        sim->options.work_ns = 5 * US_NS;
    }
    options->slice_work = sim->options.slice_work;
}

static uint64_t gone(uint32_t before, uint32_t after) {
    return before - min_u32(before, after);
}

uint32_t sim_poll_consensus(struct sim *sim, struct sim_machine *machine, uint64_t clock_ns) {
    const struct machine *state = node_machine(machine->node);
    const struct machine_sizes before = machine_sizes(state);
    uint64_t work = machine_work(state), applied = machine_applied(state);
    polled = sim;
    uint32_t events = node_poll_consensus(machine->node, clock_ns);
    polled = NULL;
    const struct machine_sizes after = machine_sizes(state);
    uint64_t cost = machine_work(state) - work;
    if (machine_applied(state) >= applied && applied != 0) // otherwise a restore has begun
        cost = max_u64(cost, gone(before.keys, after.keys) + gone(before.claims, after.claims));
    // The entry that begins just before the end of the round's slice has a slice of its own.
    uint64_t bound = 2 * (sim->options.slice_work ?: NODE_SLICE_WORK) + STEP_WORK;
    if (cost > bound)
        sim_broken(sim, "a round of node %u costs %lu, and its bound is %lu", machine->id,
                   (unsigned long)cost, (unsigned long)bound);
    sim->stats.interruptions += machine_is_unfinished(state);
    if (cost * sim->options.work_ns != 0)
        machine->busy_ns = sim->now_ns + cost * sim->options.work_ns;
    return events;
}

void sim_work_end_run(void) {
    polled = NULL;
}

const struct wire_request *sim_next_packed(const struct machine *machine, uint64_t *number) {
    *number = machine->number + (machine->pack.next > 0);
    return machine->pack.read.commands[machine->pack.next];
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(machine_query) __real_machine_query, __wrap_machine_query;

uint32_t __wrap_machine_query(const struct machine *machine, uint64_t time_ns,
                              const struct wire_request *request, struct machine_reply *reply,
                              void *value) {
    if (polled != NULL && machine_is_unfinished(machine))
        sim_broken(polled, "a node answers operation %u in the middle of an entry", request->op);
    return __real_machine_query(machine, time_ns, request, reply, value);
}
// NOLINTEND(bugprone-reserved-identifier)
