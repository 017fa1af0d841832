// The operator: changes members and takes backups through the real client engine, over the faulty network.
// A backup must contain everything that was answered before it, and equal the cluster's state at its index.
#include <stdlib.h>
#include <string.h>

#include "engine.h"
#include "machine/machine.h"
#include "sim_internal.h"
#include "wire/address.h"
#include "wire/members.h"
#include "wire/operations.h"

struct sim_operator {
    struct sim *sim;
    uint64_t endpoint;
    struct engine *engine; // NULL: this life has no operator
    bool changing, saving; // a request is open
    uint8_t mode;          // of the change in sim_members.asked
    struct wire_member_change change;
    struct {
        uint64_t least, revision, stream, total, offset;
        uint8_t *bytes;
    } backup;
};

struct sim_operator *sim_operator_create(struct sim *sim) {
    struct sim_operator *op = calloc(1, sizeof *op);
    const uint32_t *rate = sim->faults.rate;
    struct engine_options options = {.seed = 1,
                                     .nonce = 1,
                                     .timeout_ns = 500 * SIM_MS,
                                     .operations = 4,
                                     .leases = 1,
                                     .locks = 1};
    op->sim = sim;
    if (rate[SIM_MEMBERS] == 0 && rate[SIM_BACKUP] == 0 && rate[SIM_READDRESS] == 0) return op;
    op->endpoint = wire_endpoint_pack(0x0a000200u, 998);
    (void)sim_net_port(sim->net, op->endpoint, SIM_ACTOR_FAULTS);
    sim_tell_endpoints(sim, &options);
    size_t bytes = (engine_bytes(&options) + 63u) & ~(size_t)63u;
    op->engine = engine_create(memset(aligned_alloc(64, bytes), 0, bytes), &options, sim->now_ns);
    return op;
}

void sim_operator_destroy(struct sim_operator *op) {
    free(op->backup.bytes);
    free(op->engine);
    free(op);
}

// ---------------------------------------------------------------- members

static void on_changed(void *context, const struct engine_result *result) {
    struct sim_operator *op = context;
    op->changing = false;
    // A member can leave without a new version of the table. Then the request has nothing left to do.
    if (result->status == WIRE_OK) op->sim->members.asked.version = 0;
    sim_trace(op->sim, "the operator gets status %u, detail %u", result->status, result->detail);
}

static bool send_change(struct sim_operator *op, uint8_t mode,
                        const struct wire_member_change *change) {
    const struct engine_call call = {.op = WIRE_OP_MEMBER_CHANGE,
                                     .mode = mode,
                                     .value = change,
                                     .value_length = sizeof *change,
                                     .version = op->sim->members.table.version};
    sim_trace(op->sim, "the operator asks for change %u of node %u (old: %u)", mode, change->id,
              change->old);
    return op->changing =
               engine_start(op->engine, op->sim->now_ns, &call, on_changed, op) == WIRE_OK;
}

// A request can take effect until the table has another version, however late it arrives. So there is
// only one for each version, which the operator repeats.
static bool ask_for(struct sim_operator *op, uint8_t mode, struct wire_member_change change,
                    uint32_t joining) {
    struct sim_members *members = &op->sim->members;
    struct {
        struct wire_request request;
        struct wire_member_change change;
    } message = {{.mode = mode}, change};
    const struct wire_members *table = sim_first_table(op->sim);
    members->asked = *table;
    bool changes = members_apply_request(&members->asked, &message.request,
                                         wire_group_count(op->sim->group)) == 0 &&
                   members->asked.version != table->version;
    bool allowed = !changes || mode == WIRE_CHANGE_MOVE || sim_can_change(op->sim, joining);
    if (op->sim->group != 0 && mode != WIRE_CHANGE_LEAD) {
        bool done = changes && allowed && sim_first_group_commit(op->sim, &members->asked);
        members->asked.version = 0;
        return done;
    }
    if (!changes || !allowed) members->asked.version = 0;
    op->mode = mode;
    op->change = change;
    return allowed && send_change(op, mode, &change);
}

static struct wire_member_change with_address(const struct sim_machine *machine) {
    struct wire_member_change change = {
        .id = machine->id, .port = (uint16_t)sim_first_port(machine->sim, machine->endpoint)};
    (void)endpoint_ip(machine->endpoint, change.ip);
    return change;
}

static bool draw_change(struct sim_operator *op) {
    struct sim *sim = op->sim;
    const struct wire_members *table = sim_first_table(sim);
    struct sim_machine *machine = &sim->machines[sim_draw(sim, sim->node_count)];
    const struct wire_member *member = members_find(table, machine->id);
    uint64_t dice = sim_draw(sim, 8);
    if (member != NULL) {
        uint8_t mode = dice < 3   ? WIRE_CHANGE_REMOVE
                       : dice < 5 ? WIRE_CHANGE_LEAD
                                  : WIRE_CHANGE_PROMOTE;
        return ask_for(op, mode,
                       (struct wire_member_change){.id = machine->id,
                                                   .flags = dice == 0 ? WIRE_CHANGE_FORCE : 0},
                       0);
    }
    if (members_find(&sim->members.table, machine->id) != NULL) return false; // in the second group
    if (machine->absent) sim_install(sim, machine);
    struct wire_member_change change = with_address(machine);
    if (dice < 3) change.old = table->list[sim_draw(sim, table->count)].id;
    if (dice == 3) change.flags = WIRE_CHANGE_LEARNER;
    return ask_for(op, dice < 3 ? WIRE_CHANGE_REPLACE : WIRE_CHANGE_ADD, change,
                   sim_bit(sim, machine));
}

// The cluster does not believe a node without all its data that it has moved.
static void record_moves(struct sim_operator *op) {
    struct sim *sim = op->sim;
    for (const struct sim_machine *m = sim->machines;
         m < sim->machines + sim->node_count && !op->changing; m++) {
        const struct wire_member *member = members_find(&sim->members.table, m->id);
        if (member == NULL || m->node == NULL || sim_machine_whole(m) ||
            endpoint_of_node(member->ip, member->port) == m->endpoint)
            continue;
        struct wire_member_change move = with_address(m);
        if (sim->members.asked.version == 0)
            (void)ask_for(op, WIRE_CHANGE_MOVE, move, 0);
        else if (sim->liveness.healed_ns == 0)
            (void)send_change(op, op->mode, &op->change);
        else // the open request may be refused until this node is back
            (void)send_change(op, WIRE_CHANGE_MOVE, &move);
    }
}

// ---------------------------------------------------------------- backups

static void check_backup(struct sim_operator *op) {
    const struct machine_limits limits = {
        .sessions = 64, .leases = 512, .locks = 256, .claims = 512, .keys = 64, .pieces = 8192};
    struct sim *sim = op->sim;
    size_t bytes = (machine_bytes(&limits) + 4095) & ~(size_t)4095;
    void *memory = memset(aligned_alloc(4096, bytes), 0, bytes);
    struct machine *machine = machine_create(memory, &limits);
    machine_restore_begin(machine);
    bool loads = machine_restore_write(machine, op->backup.bytes, (uint32_t)op->backup.total) &&
                 machine_restore_end(machine);
    uint64_t index = machine_applied(machine), number = machine_number(machine),
             hash = machine_hash(machine);
    free(memory);
    if (!loads) sim_broken(sim, "a backup cannot be loaded");
    if (number < op->backup.least || number != op->backup.revision)
        sim_broken(sim, "a backup has revision %lu, was announced with %lu, and needs %lu",
                   (unsigned long)number, (unsigned long)op->backup.revision,
                   (unsigned long)op->backup.least);
    if (sim->hashes[index % SIM_HASHES].index == index &&
        sim->hashes[index % SIM_HASHES].hash != hash)
        sim_broken(sim, "a backup differs from the state at index %lu", (unsigned long)index);
    sim->stats.backups++;
}

static void on_piece(void *context, const struct engine_result *result) {
    struct sim_operator *op = context;
    op->saving = false;
    if (result->status != WIRE_OK) return;
    if (op->backup.stream == 0) {
        op->backup.stream = result->stream;
        op->backup.total = result->total;
        op->backup.revision = result->index;
        op->backup.bytes = realloc(op->backup.bytes, result->total + WIRE_BACKUP_BYTES);
    } else {
        memcpy(op->backup.bytes + op->backup.offset, result->value, result->value_length);
        op->backup.offset += result->value_length;
    }
    const struct engine_call call = {
        .op = WIRE_OP_BACKUP, .stream = op->backup.stream, .offset = op->backup.offset};
    if (op->backup.offset >= op->backup.total)
        check_backup(op);
    else
        op->saving = engine_start(op->engine, op->sim->now_ns, &call, on_piece, op) == WIRE_OK;
}

static bool begin_backup(struct sim_operator *op) {
    const struct engine_call call = {.op = WIRE_OP_BACKUP, .revision = op->sim->answered};
    if (op->saving || call.revision == 0) return false;
    op->backup.least = call.revision;
    op->backup.stream = op->backup.offset = 0;
    return op->saving = engine_start(op->engine, op->sim->now_ns, &call, on_piece, op) == WIRE_OK;
}

// ---------------------------------------------------------------- its round

bool sim_operator_begin(struct sim_operator *op, enum sim_fault task) {
    if (task == SIM_BACKUP) return begin_backup(op);
    if (op->changing || op->sim->members.table.version == 0) return false;
    return op->sim->members.asked.version != 0 ? send_change(op, op->mode, &op->change)
                                               : draw_change(op);
}

void sim_operator_step(struct sim_operator *op) {
    struct sim *sim = op->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct engine_datagram datagram;
    uint64_t from;
    if (op->engine == NULL) return;
    for (uint32_t i = 0; i < sim->node_count; i++) sim_tell_address(sim, op->engine, i);
    for (uint32_t length;
         (length = sim_net_receive(sim->net, op->endpoint, &from, bytes, sizeof bytes)) > 0;)
        engine_receive(op->engine, sim->now_ns, from, bytes, length);
    engine_tick(op->engine, sim->now_ns);
    if (sim->group == 0 && sim_draw(sim, 64) == 0) record_moves(op);
    while (engine_send(op->engine, sim->now_ns, &datagram))
        sim_net_send(sim->net, op->endpoint, datagram.endpoint, datagram.bytes, datagram.length);
}
