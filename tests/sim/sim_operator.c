// The operator: changes members and takes backups through the real client engine, over the faulty network.
// In two of three runs it is careless: it mistypes ids and addresses and corrects them, repeats old
// commands, and has a colleague whose commands overlap with its own.
// A backup must contain everything that was answered before it, and equal the cluster's state at its index.
#include <stdlib.h>
#include <string.h>

#include "address.h"
#include "engine.h"
#include "machine/machine.h"
#include "members.h"
#include "operations.h"
#include "sim_internal.h"

#define HISTORY       4u
#define WRONG_NETWORK 0x0a000900u // no machine is there

struct command {
    uint8_t mode;
    struct wire_member_change change;
};

struct sim_operator {
    struct sim *sim;
    uint64_t endpoint;
    struct engine *engine; // NULL: this run has no operator
    bool changing, saving; // a request is open
    bool careless, colleague_waits;
    uint32_t given;                  // commands so far
    struct command history[HISTORY]; // the newest ones
    struct command open;             // the one in sim_members.asked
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
    op->careless = sim->options.seed % 3 != 0;
    if (rate[SIM_MEMBERS] == 0 && rate[SIM_BACKUP] == 0 && rate[SIM_READDRESS] == 0) return op;
    op->endpoint = wire_endpoint_encode(0x0a000200u, 998);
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

static bool start_command(struct sim_operator *op, const struct command *command,
                          void (*done)(void *, const struct engine_result *)) {
    const struct engine_call call = {.op = WIRE_OP_MEMBER_CHANGE,
                                     .mode = command->mode,
                                     .value = &command->change,
                                     .value_length = sizeof command->change,
                                     .version = op->sim->members.table.version};
    sim_trace(op->sim, "the operator asks for change %u of node %u (old: %u)", command->mode,
              command->change.id, command->change.old);
    sim_orders_note(op->sim, command->mode, &command->change);
    return engine_start(op->engine, op->sim->now_ns, &call, done, op) == WIRE_OK;
}

static bool send_command(struct sim_operator *op, const struct command *command) {
    return op->changing = start_command(op, command, on_changed);
}

// 0, or enum wire_refusal.
static uint16_t apply_command(const struct sim *sim, struct wire_members *table,
                              const struct command *command) {
    const struct members_rules rules = {wire_group_count(sim->group)};
    return members_apply_change(table, command->mode, &command->change, rules);
}

static bool some_member_leaves(const struct wire_members *table) {
    for (uint32_t i = 0; i < table->count; i++)
        if (table->list[i].goal == WIRE_GOAL_GONE) return true;
    return false;
}

// A request can take effect until the table has another version, however late it arrives. So there is
// only one for each version, which the operator repeats. Members leave without a new version, so a
// new node that is refused now may be accepted then, and the budget would not know it.
static bool ask_for(struct sim_operator *op, struct command command, uint32_t joining) {
    struct sim_members *members = &op->sim->members;
    const struct wire_members *table = sim_first_table(op->sim);
    members->asked = *table;
    bool refused = apply_command(op->sim, &members->asked, &command) != 0;
    bool changes = members->asked.version != table->version;
    bool allowed = changes ? command.mode == WIRE_CHANGE_MOVE || sim_can_change(op->sim, joining)
                           : !(refused && command.change.port != 0 && some_member_leaves(table));
    if (allowed) op->history[op->given++ % HISTORY] = command;
    if (op->sim->group != 0 && command.mode != WIRE_CHANGE_LEAD) {
        if (allowed) sim_orders_note(op->sim, command.mode, &command.change);
        bool done = changes && allowed && sim_first_group_commit(op->sim, &members->asked);
        members->asked.version = 0;
        return done;
    }
    if (!changes || !allowed) members->asked.version = 0;
    op->open = command;
    return allowed && send_command(op, &command);
}

static struct command with_address(uint8_t mode, const struct sim_machine *machine) {
    struct command command = {
        mode,
        {.id = machine->id, .port = (uint16_t)sim_first_port(machine->sim, machine->endpoint)}};
    (void)endpoint_ip(machine->endpoint, command.change.ip);
    return command;
}

// ---------------------------------------------------------------- mistakes

static uint16_t draw_typo(struct sim *sim) {
    static const uint16_t typos[] = {SIM_TYPO_LEAST, SIM_TYPO_LEAST + 1, UINT16_MAX};
    return typos[sim_draw(sim, 3)];
}

static void mistype_address(struct sim *sim, struct wire_member_change *change) {
    uint32_t host = 1 + (uint32_t)sim_draw(sim, 8);
    (void)endpoint_ip(wire_endpoint_encode(WRONG_NETWORK + host, change->port), change->ip);
}

static void mistype(struct sim *sim, struct wire_member_change *change) {
    uint64_t how = sim_draw(sim, 8); // mostly not at all
    uint16_t typo = draw_typo(sim);
    if (how <= 1 && typo != change->old) change->id = typo;
    if (how == 1 || how == 2) mistype_address(sim, change);
}

// A member with a mistyped id, and with this address unless that is 0. 0: there is none.
static uint16_t find_typo(const struct wire_members *table, uint64_t endpoint) {
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++)
        if (sim_is_typo(m->id) && m->goal != WIRE_GOAL_GONE &&
            (endpoint == 0 || endpoint_of_node(m->ip, m->port) == endpoint))
            return m->id;
    return 0;
}

static void on_colleague_done(void *context, const struct engine_result *result) {
    ((struct sim_operator *)context)->colleague_waits = false;
    (void)result;
}

// The colleague's commands let no node vote or leave. So they fit any budget, in any order.
static void overlap(struct sim_operator *op) {
    struct command command = {WIRE_CHANGE_REMOVE, {.id = draw_typo(op->sim)}};
    if (op->colleague_waits || op->sim->group != 0) return;
    if (sim_draw(op->sim, 4) == 0) {
        command.mode = WIRE_CHANGE_ADD;
        command.change.port = 7100;
        mistype_address(op->sim, &command.change);
    }
    op->colleague_waits = start_command(op, &command, on_colleague_done);
}

// An old command may name a node whose machine is switched off, or has another node by now.
static bool repeat_old_command(struct sim_operator *op) {
    struct sim *sim = op->sim;
    struct command command = op->history[sim_draw(sim, op->given < HISTORY ? op->given : HISTORY)];
    bool exists = sim_is_typo(command.change.id);
    for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++)
        exists |= m->id == command.change.id && !m->absent;
    bool adds = command.mode == WIRE_CHANGE_ADD || command.mode == WIRE_CHANGE_REPLACE;
    return (exists || !adds) && command.mode != WIRE_CHANGE_MOVE && ask_for(op, command, 0);
}

// ---------------------------------------------------------------- choosing a command

// `typo`: the member that this one should have been. 0: none.
static bool draw_new_member(struct sim_operator *op, struct sim_machine *machine, uint16_t typo) {
    struct sim *sim = op->sim;
    const struct wire_members *table = sim_first_table(sim);
    uint64_t dice = sim_draw(sim, 8);
    if (members_find(&sim->members.table, machine->id) != NULL) return false; // in the second group
    if (machine->absent) sim_install(sim, machine);
    struct command command =
        with_address(dice < 3 || typo != 0 ? WIRE_CHANGE_REPLACE : WIRE_CHANGE_ADD, machine);
    if (command.mode == WIRE_CHANGE_REPLACE)
        command.change.old = typo != 0 ? typo : table->list[sim_draw(sim, table->count)].id;
    else if (dice == 3)
        command.change.flags = WIRE_CHANGE_LEARNER;
    if (op->careless) mistype(sim, &command.change);
    return ask_for(op, command, sim_is_typo(command.change.id) ? 0 : sim_bit(sim, machine));
}

static bool draw_change(struct sim_operator *op) {
    struct sim *sim = op->sim;
    const struct wire_members *table = sim_first_table(sim);
    struct sim_machine *machine = &sim->machines[sim_draw(sim, sim->node_count)];
    uint16_t typo = sim_draw(sim, 4) != 0 ? find_typo(table, 0) : 0;
    uint64_t dice = sim_draw(sim, 8);
    if (op->careless && op->given > 0 && sim_draw(sim, 8) == 0) return repeat_old_command(op);
    if (members_find(table, machine->id) == NULL) return draw_new_member(op, machine, typo);
    struct command command = {
        dice < 3   ? WIRE_CHANGE_REMOVE
        : dice < 5 ? WIRE_CHANGE_LEAD
                   : WIRE_CHANGE_PROMOTE,
        {.id = typo != 0 ? typo : machine->id, .flags = dice == 0 ? WIRE_CHANGE_FORCE : 0}};
    if (dice >= 4 && dice % 3 == 1) {
        command.mode = WIRE_CHANGE_RANK;
        command.change.rank = (uint16_t)sim_draw(sim, 3);
    }
    return ask_for(op, command, 0);
}

// The machine that must be moved first: another member may be recorded at this one's address, because
// a party on the path has made it appear there.
static const struct sim_machine *first_to_move(const struct sim *sim,
                                               const struct sim_machine *machine) {
    for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++) {
        const struct wire_member *member = members_find(&sim->members.table, m->id);
        if (member != NULL && endpoint_of_node(member->ip, member->port) == machine->endpoint)
            return m;
    }
    return machine;
}

// A node that was away for long may know none of today's members.
static bool announces_address(const struct sim_machine *machine) {
    const struct sim *sim = machine->sim;
    const struct wire_members *own = replica_members(node_replica(machine->node));
    bool knows_one = false;
    for (const struct wire_member *m = own->list; m < own->list + own->count; m++)
        knows_one |= m->id != machine->id && members_find(&sim->members.table, m->id) != NULL;
    return sim_machine_whole(machine) && (knows_one || sim->members.table.count == 1);
}

// The cluster does not believe a node without all its data that it has moved, or that its address
// was mistyped. A mistyped id may have taken the address.
static void record_moves(struct sim_operator *op) {
    struct sim *sim = op->sim;
    for (const struct sim_machine *m = sim->machines;
         m < sim->machines + sim->node_count && !op->changing; m++) {
        const struct wire_member *member = members_find(&sim->members.table, m->id);
        if (member == NULL || m->node == NULL || announces_address(m) ||
            endpoint_of_node(member->ip, member->port) == m->endpoint)
            continue;
        uint16_t typo = find_typo(&sim->members.table, m->endpoint);
        struct command command = typo != 0 ? (struct command){WIRE_CHANGE_REMOVE, {.id = typo}}
                                           : with_address(WIRE_CHANGE_MOVE, first_to_move(sim, m));
        if (sim->members.asked.version == 0 && typo == 0)
            (void)ask_for(op, command, 0);
        else if (sim->members.asked.version != 0 && sim->liveness.healed_ns == 0)
            (void)send_command(op, &op->open);
        else // the open request may be refused until this node is back
            (void)send_command(op, &command);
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
    if (op->sim->members.table.version == 0) return false;
    bool begun = !op->changing && (op->sim->members.asked.version != 0 ? send_command(op, &op->open)
                                                                       : draw_change(op));
    if (op->careless && sim_draw(op->sim, 8) == 0) overlap(op);
    return begun;
}

void sim_operator_step(struct sim_operator *op) {
    op->sim->recorder.receiver = 0;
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
