// Idle watches: of a key and of a prefix that nobody writes. Once a node has given such a watch a
// position, it must continue from there, however much others have written since. The watches never
// move on, as if all answers were lost.
//
// Only a node that has restarted, or has got a snapshot, knows nothing of what happened meanwhile.
#include <stdlib.h>
#include <string.h>

#include "machine/state/state.h"
#include "sim_idle.h"
#include "wire.h"

#define PACE_NS        (200 * SIM_MS)
#define FIRST_SEQUENCE (1ull << 62) // far from those of the reader's other requests

static const struct {
    const char *name;
    uint8_t mode;
} subjects[IDLE_WATCHES] = {{"key/idle", WIRE_SPACE_KEY},
                            {"key/i", WIRE_SPACE_KEY | WIRE_WATCH_PREFIX}};

// Has the node applied each entry since the watch began there?
static bool is_unbroken(const struct idle_watch *watch, const struct sim_machine *machine) {
    return machine->node != NULL && machine->away_ns < watch->began_ns &&
           node_machine(machine->node)->restored_number == watch->restored &&
           node_machine(machine->node)->cluster.cluster_uid == watch->cluster_uid;
}

static void ask_node(struct sim_idle *idle, struct sim *sim, uint64_t endpoint, uint32_t at) {
    uint32_t which = sim->options.seed % IDLE_WATCHES;
    const struct sim_machine *machine = &sim->machines[at];
    struct idle_watch *watch = &idle->watches[at];
    if (machine->node == NULL || sim_lies(sim, machine)) return;
    const struct machine *state = node_machine(machine->node);
    if (!is_unbroken(watch, machine))
        *watch =
            (struct idle_watch){sim->now_ns, state->restored_number, state->cluster.cluster_uid};
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct wire_writer writer;
    uint8_t length = (uint8_t)strlen(subjects[which].name);
    wire_begin(&writer, bytes, sizeof bytes, SIM_CLUSTER, sim->group, 0);
    ((struct wire_frame *)writer.data)->flags = sim->bft != NULL ? WIRE_FRAME_TO_ALL : 0;
    struct wire_request *request =
        wire_add(&writer, WIRE_REQUEST, 0, (uint32_t)sizeof *request + length);
    request->op = WIRE_OP_WATCH;
    request->mode = subjects[which].mode;
    request->sequence = watch->sequence = FIRST_SEQUENCE + idle->questions++;
    request->revision = watch->revision;
    request->name_length = length;
    memcpy(request + 1, subjects[which].name, length);
    sim_net_send(sim->net, endpoint, machine->endpoint, bytes, wire_finish(&writer));
}

// The reader is rarely awake in the Byzantine mode, so it asks all correct nodes at once.
void sim_idle_ask(struct sim_idle *idle, struct sim *sim, uint64_t endpoint) {
    if (sim->now_ns < idle->next_ns) return;
    idle->next_ns = sim->now_ns + PACE_NS;
    if (sim->bft == NULL)
        ask_node(idle, sim, endpoint, (uint32_t)sim_draw(sim, sim->node_count));
    else if (sim->options.script == NULL) // a script decides what its nodes get
        for (uint32_t at = 0; at < sim->node_count; at++) ask_node(idle, sim, endpoint, at);
}

void sim_idle_check(struct sim_idle *idle, struct sim *sim, uint64_t from,
                    const struct wire_reply *reply) {
    for (uint32_t at = 0; at < sim->node_count; at++) {
        const struct sim_machine *machine = &sim->machines[at];
        struct idle_watch *watch = &idle->watches[at];
        if (watch->sequence != reply->sequence || machine->endpoint != from ||
            !is_unbroken(watch, machine))
            continue;
        if (reply->status == WIRE_COMPACTED && watch->revision != 0)
            sim_broken(sim,
                       "node %u ends an idle watch at %lu, although nobody has written its keys",
                       machine->id, (unsigned long)watch->revision);
        if (reply->status != WIRE_OK) return;
        if (watch->revision == 0) watch->revision = reply->revision;
        if (watch->revision < journal_floor(node_machine(machine->node)->journal).revision)
            sim->stats.delays[SIM_IDLE_BEYOND_HISTORY]++;
    }
}
