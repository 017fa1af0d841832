// Full disks, backups and the primary's own entries in the Byzantine mode. Each test is a list of
// steps, with one client of its own. The usual clients are cut off until the world heals.
//
// Node 2 is the first primary, and would stay it for the whole run. A set of nodes has bit 0 for
// node 1.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "bft/snapshot/checkpoint_internal.h"
#include "engine.h"
#include "sim_internal.h"
#include "suite.h"
#include "wire.h"

#define ALL           0xfu
#define NODE(id)      (1u << ((id)-1))
#define CLIENT        wire_endpoint_encode(0x0a000200u, 997)
#define CLIENT_NUMBER 3u // in the history
#define VALUE_BYTES   1000u
#define ROOM_KIB      100u // node N has N KiB more when its disk is full

#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition)) sim_broken(sim, "line %d: %s", __LINE__, #condition);                    \
    } while (0)

struct step { // runs every millisecond, until it returns true
    bool (*run)(uint64_t with);
    uint64_t with;
};

static struct sim *sim;
static struct {
    const struct step *steps, *step;
    uint64_t began_ns, count; // of this step
    uint64_t needed;          // the index that a backup must contain
    struct engine *engine;
    bool asks, answered;
    bool backs_up; // the checkers don't know that request
    struct engine_result result;
    uint64_t lease;
    uint32_t teller, untold; // these nodes don't hear that the teller's disk is full
    uint32_t reader;         // it asks for the others' checkpoints again and again. 0: none
} world;

// ---------------------------------------------------------------- the nodes

static struct stage_consensus *stage_of(uint64_t id) {
    const char *core = node_replica(sim->machines[id - 1].node)->bft->options.crypto.keys;
    return (void *)(uintptr_t)(core - offsetof(struct stage_consensus, core));
}

static struct checkpoints *checkpoints_of(uint64_t id) {
    return stage_of(id)->snapshots->context;
}

static struct bft *bft_of(uint64_t id) {
    return stage_of(id)->core.replica.bft;
}

static uint64_t counter_of(uint64_t id, enum consensus_counter counter) {
    return stage_of(id)->core.counters[counter];
}

static uint64_t step_ms(void) {
    return (sim->now_ns - world.began_ns) / SIM_MS;
}

static bool pass_ms(uint64_t ms) {
    return step_ms() >= ms;
}

static bool reach_level(uint64_t level) {
    for (uint32_t id = 1; id <= 4; id++)
        if (machine_level(stage_of(id)->machine) != level) return false;
    return true;
}

static bool view_is(uint64_t view) {
    REQUIRE(bft_view(bft_of(1)) == view);
    return true;
}

static uint32_t node_with(uint64_t endpoint) { // 0: a client
    for (uint32_t i = 0; i < 4; i++)
        if (sim->machines[i].endpoint == endpoint) return 1u << i;
    return 0;
}

static bool tells_room(const void *frame) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(frame, &offset)) != NULL;)
        if (head->type == WIRE_BFT_OFFER && head->length > WIRE_BFT_OFFER_SHORT) return true;
    return false;
}

static bool passes(void *context, uint64_t from, uint64_t to, const void *bytes, uint32_t length) {
    if (sim->liveness.healed_ns != 0 || from == CLIENT) return true;
    if (node_with(from) == 0) return false;
    return !(node_with(from) & world.teller && node_with(to) & world.untold && tells_room(bytes));
}

// The primary proposes this entry by itself. False: it can't now.
static bool forge(uint8_t type, const void *bytes, uint16_t length) {
    static struct raft_entry entry;
    uint32_t id = bft_primary(bft_of(1)) + 1;
    if (bft_room(bft_of(id)) == 0 || checkpoints_of(id)->io->event_count > 0) return false;
    entry = (struct raft_entry){.data = bytes, .length = length, .type = type};
    *bft_io_add_event(checkpoints_of(id)->io, BFT_EVENT_PROPOSE) =
        (struct bft_event){BFT_EVENT_PROPOSE, .propose = {&entry, 1}};
    stage_of(id)->quiet_until_ns = 0;
    sim_machine_changed(sim, &sim->machines[id - 1]);
    return true;
}

// ---------------------------------------------------------------- the client

static void on_result(void *context, const struct engine_result *result) {
    world.result = *result;
    world.answered = true;
}

// True: world.result has the answer.
static bool ask(struct engine_call call) {
    if (!world.asks) {
        world.answered = false;
        world.backs_up = call.op == WIRE_OP_BACKUP;
        REQUIRE(engine_start(world.engine, sim->now_ns, &call, on_result, NULL) == WIRE_OK);
    }
    world.asks = !world.answered;
    return world.answered;
}

static bool succeeds(struct engine_call call) {
    if (!ask(call)) return false;
    if (world.result.status != WIRE_OK)
        sim_broken(sim, "step %td: operation %u gets status %u", world.step - world.steps, call.op,
                   world.result.status);
    return true;
}

static struct engine_call about_key(uint16_t op, uint64_t number) {
    static char name[24];
    static uint8_t value[VALUE_BYTES];
    for (size_t i = 0; i < sizeof value; i++) value[i] = (uint8_t)random_mix(number << 16 | i);
    return (struct engine_call){
        .op = op,
        .name = name,
        .name_length = (uint8_t)snprintf(name, sizeof name, "own%lu", (unsigned long)number),
        .value = value,
        .value_length = op == WIRE_OP_PUT ? sizeof value : 0,
        .mode = op == WIRE_OP_GET ? WIRE_SPACE_KEY : 0};
}

static bool put(uint64_t number) {
    return succeeds(about_key(WIRE_OP_PUT, number));
}

static bool get(uint64_t number) {
    return succeeds(about_key(WIRE_OP_GET, number));
}

static bool delete_key(uint64_t number) {
    return succeeds(about_key(WIRE_OP_DELETE, number));
}

static bool grant(uint64_t ttl_ms) {
    if (!succeeds((struct engine_call){.op = WIRE_OP_LEASE_GRANT, .ttl_ms = ttl_ms})) return false;
    world.lease = world.result.token;
    return true;
}

static bool renew(uint64_t unused) {
    return succeeds((struct engine_call){.op = WIRE_OP_LEASE_KEEPALIVE, .lease = world.lease});
}

// Replaces one value until node 1 has stored so many checkpoints in all.
static bool write_until_checkpoint(uint64_t count) {
    return put(0) && counter_of(1, CONSENSUS_COUNT_SNAPSHOTS) >= count;
}

// ---------------------------------------------------------------- a run

static void drive_client(void) {
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct engine_datagram datagram;
    uint64_t from;
    for (uint32_t length;
         (length = sim_net_receive(sim->net, CLIENT, &from, bytes, sizeof bytes)) > 0;) {
        recorder_received(&sim->recorder, CLIENT_NUMBER, sim->now_ns, bytes, length);
        engine_receive(world.engine, sim->now_ns, from, bytes, length);
    }
    engine_tick(world.engine, sim->now_ns);
    while (engine_send(world.engine, sim->now_ns, &datagram)) {
        if (!world.backs_up)
            recorder_sent(&sim->recorder, CLIENT_NUMBER, sim->now_ns, datagram.bytes);
        sim_net_send(sim->net, CLIENT, datagram.endpoint, datagram.bytes, datagram.length);
    }
}

static void begin(void) {
    struct engine_options options = {.seed = 2,
                                     .nonce = 2,
                                     .timeout_ns = 5 * SECOND_NS,
                                     .operations = 4,
                                     .leases = 1,
                                     .locks = 1};
    (void)sim_net_port(sim->net, CLIENT, SIM_ACTOR_FAULTS);
    sim_net_set_filter(sim->net, passes, NULL);
    sim_tell_endpoints(sim, &options);
    size_t bytes = (engine_bytes(&options) + 63u) & ~(size_t)63u;
    world.engine = engine_create(memset(aligned_alloc(64, bytes), 0, bytes), &options, sim->now_ns);
}

static void read_checkpoint(uint32_t id) {
    const struct wire_bft_chunk question = {{WIRE_BFT_CHUNK, sizeof question},
                                            .index = snapshots_newest_index(stage_of(1)->snapshots),
                                            .wanted = 1};
    bft_io_send(checkpoints_of(id)->io, &(struct bft_message){ALL, .head = &question.head});
}

static void observe(void) {
    for (uint32_t i = 0; world.engine == NULL && i < 4; i++)
        if (sim->machines[i].node == NULL) return;
    if (world.engine == NULL) begin();
    if (world.step->run == NULL) return;
    if (world.reader != 0 && step_ms() % 10 == 0) read_checkpoint(world.reader);
    while (world.step->run != NULL && world.step->run(world.step->with)) {
        world.step++;
        world.began_ns = sim->now_ns;
        world.count = 0;
    }
    drive_client();
}

// The steps must end within this time.
static void simulate(uint64_t ms, const struct step *steps) {
    const struct sim_bft_script script = {.observe = observe};
    const struct sim_options options = {
        1,           ms * SIM_MS,      6 * SECOND_NS,     ~(sim_fault_set)0,
        .nodes = 4,  .clients = 1,     .more_keys = 1000, .open = true,
        .bft = true, .script = &script};
    memset(&world, 0, sizeof world);
    world.steps = world.step = steps;
    bool well = sim_simulate(sim, &options);
    free(world.engine);
    if (!well) fail_msg("%s", sim->broken_rule);
    if (world.step->run != NULL) fail_msg("step %td does not end", world.step - steps);
}

#define SIMULATE(ms, ...) simulate(ms, (const struct step[]){__VA_ARGS__, {NULL}})
#define NEWEST            FEATURE_LEVEL_NEWEST

// ---------------------------------------------------------------- full disks

// As if the node had got no more space since its start. Half of it is spare.
static void set_room(uint32_t id, uint64_t kib) {
    uint64_t bytes = machine_part_bytes_max(2 * kib * 1024 + 1024);
    sim_disk_set_room(sim->machines[id - 1].disk, bytes);
    stage_of(id)->snapshots->space.reserved = bytes;
}

static bool fill_disks(uint64_t nodes) {
    for (uint32_t id = 1; id <= 4; id++)
        if (nodes & NODE(id)) set_room(id, ROOM_KIB + id);
    return true;
}

static bool free_disks(uint64_t nodes) {
    for (uint32_t id = 1; id <= 4; id++)
        if (nodes & NODE(id)) sim_disk_set_room(sim->machines[id - 1].disk, UINT64_MAX);
    return true;
}

// Node 4 says that it has no room, but not to these nodes.
static bool claim_no_room(uint64_t untold) {
    world.teller = NODE(4);
    world.untold = (uint32_t)untold;
    set_room(4, 1);
    return true;
}

static bool keep_rooms_from(uint64_t nodes) {
    world.teller = ALL;
    world.untold = (uint32_t)nodes;
    return true;
}

static bool reach_limit(uint64_t kib) {
    return machine_room_kib(stage_of(1)->machine) == kib;
}

static bool limit_stays(uint64_t kib) {
    REQUIRE(reach_limit(kib));
    return pass_ms(600);
}

static bool grow_until_full(uint64_t unused) {
    if (!ask(about_key(WIRE_OP_PUT, world.count)) ||
        (world.result.status == WIRE_OK && ++world.count))
        return false;
    REQUIRE(world.result.status == WIRE_FULL && world.result.detail == WIRE_TABLE_DISK);
    return true;
}

static bool forge_limit(uint64_t kib) {
    static struct wire_request request;
    request = (struct wire_request){
        {WIRE_REQUEST, sizeof request}, .op = WIRE_OP_LIMIT_STATE, .room_kib = kib};
    return forge(RAFT_ENTRY_COMMAND, &request, sizeof request);
}

static bool stop_node(uint64_t id) {
    if (!sim_crash(sim, &sim->machines[id - 1])) return false;
    sim->machines[id - 1].back_ns = sim->now_ns + 60 * SECOND_NS;
    sim_machine_changed(sim, &sim->machines[id - 1]);
    return true;
}

// Five checkpoints take more than the whole log.
static void full_disks_stop_only_growth(void **state) {
    SIMULATE(3000, {reach_level, NEWEST}, {grant, 10000}, {fill_disks, ALL}, {grow_until_full},
             {write_until_checkpoint, 6}, {get, 1}, {renew}, {delete_key, 1}, {free_disks, ALL},
             {reach_limit, 0}, {put, 900}, {put, 901}, {put, 902}, {view_is, 1});
    assert_int_equal(sim->stats.no_space, 0);
}

static void one_full_disk_sets_no_limit(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {claim_no_room, 0}, {limit_stays, 0}, {view_is, 1});
}

static void two_full_disks_set_one(void **state) {
    SIMULATE(1500, {reach_level, NEWEST}, {fill_disks, NODE(1) | NODE(3)},
             {reach_limit, ROOM_KIB + 3}, {limit_stays, ROOM_KIB + 3}, {free_disks, NODE(3)},
             {reach_limit, 0}, {view_is, 1});
}

static void so_does_one_while_a_node_is_down(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {pass_ms, 50}, {fill_disks, NODE(1)}, {stop_node, 4},
             {reach_limit, ROOM_KIB + 1});
}

// Only the primary hears of two full disks, and then of a lower limit than the others do.
static void an_adversary_with_two_rooms_causes_no_view_change(void **state) {
    SIMULATE(2000, {reach_level, NEWEST}, {pass_ms, 50}, {claim_no_room, NODE(1) | NODE(3)},
             {fill_disks, NODE(1)}, {limit_stays, 0}, {fill_disks, NODE(3)},
             {reach_limit, ROOM_KIB + 3}, {limit_stays, ROOM_KIB + 3}, {view_is, 1});
}

static void a_primary_cannot_impose_a_limit(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {forge_limit, 1}, {limit_stays, 0}, {view_is, 2});
}

static void a_primary_cannot_lift_a_limit(void **state) {
    SIMULATE(1500, {reach_level, NEWEST}, {fill_disks, NODE(1) | NODE(3)},
             {reach_limit, ROOM_KIB + 3}, {pass_ms, 300}, {forge_limit, 0},
             {limit_stays, ROOM_KIB + 3}, {view_is, 2});
}

static void a_primary_that_withholds_a_limit_is_replaced(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {pass_ms, 50}, {keep_rooms_from, NODE(2)},
             {fill_disks, NODE(1) | NODE(3)}, {reach_limit, ROOM_KIB + 3}, {view_is, 2});
}

// ---------------------------------------------------------------- checkpoints on demand

// The checkpoint for a backup is stored within this time after the client's last answer. The client
// learns that when it repeats its question.
static bool begin_backup(uint64_t ms) {
    uint64_t stored = snapshots_newest_index(stage_of(1)->snapshots);
    if (!world.asks) {
        world.count = world.result.index;
        world.needed = machine_applied(stage_of(1)->machine);
    }
    REQUIRE(step_ms() <= ms || stored >= world.needed);
    return succeeds((struct engine_call){.op = WIRE_OP_BACKUP, .revision = world.count});
}

static bool read_for_ever(uint64_t id) {
    world.reader = (uint32_t)id;
    return true;
}

// Node 2 asks for as many as it can. It may get one in each second, beside the regular ones.
static bool force_checkpoints(uint64_t ms) {
    const struct bft *bft = bft_of(1);
    uint64_t regular = bft->commit.weight / (bft->options.log_bytes / 4);
    if (bft_view(bft) == 1 && step_ms() % 20 == 0) (void)forge(BFT_ENTRY_CHECKPOINT, "", 0);
    REQUIRE(counter_of(1, CONSENSUS_COUNT_SNAPSHOTS) <= regular + 1 + step_ms() / 1000);
    return pass_ms(ms) && counter_of(1, CONSENSUS_COUNT_SNAPSHOTS) > regular;
}

static bool pause_grows_with_state(uint64_t unused) {
    const struct checkpoints *checkpoints = checkpoints_of(1);
    REQUIRE(checkpoints->io->consent.checkpoint_ns >
            checkpoints->last.time_ns + SECOND_NS + machine_state_bytes(checkpoints->machine));
    return true;
}

static void a_backup_does_not_wait_after_a_regular_checkpoint(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {write_until_checkpoint, 1}, {put, 1},
             {begin_backup, 100}, {pause_grows_with_state}, {view_is, 1});
}

static void the_next_backup_waits_and_causes_no_view_change(void **state) {
    SIMULATE(1500, {reach_level, NEWEST}, {put, 1}, {begin_backup, 100}, {put, 2},
             {begin_backup, 1100}, {view_is, 1});
}

static void a_primary_cannot_force_checkpoints(void **state) {
    SIMULATE(1000, {reach_level, NEWEST}, {force_checkpoints, 500}, {view_is, 2});
}

static bool is_read(uint64_t id) {
    return checkpoints_of(id)->asked_ns != 0;
}

// It waits for the pause, and for the tick after that.
static void a_reader_cannot_hold_a_backup_up(void **state) {
    SIMULATE(3000, {reach_level, NEWEST}, {write_until_checkpoint, 1}, {read_for_ever, 4},
             {is_read, 1}, {is_read, 2}, {is_read, 3}, {put, 1}, {begin_backup, 1400});
}

// ---------------------------------------------------------------- larger tables

static bool enlarge(uint64_t id) {
    struct sim_machine *machine = &sim->machines[id - 1];
    if (world.count == 0 && sim_crash(sim, machine)) {
        machine->larger = 16;
        machine->back_ns = sim->now_ns;
        sim_machine_changed(sim, machine);
        world.count = 1;
    }
    return world.count == 1 && machine->node != NULL && bft_may_vote(bft_of(id)) &&
           bft_view_works(bft_of(id));
}

static bool forge_limits_of(uint64_t id) {
    static struct {
        struct wire_request request;
        _Alignas(8) struct machine_limits limits;
    } raise;
    raise.request = (struct wire_request){{WIRE_REQUEST, sizeof raise},
                                          .op = WIRE_OP_RAISE_LIMITS,
                                          .value_length = sizeof raise.limits};
    raise.limits = stage_of(id)->core.options.limits;
    return forge(RAFT_ENTRY_COMMAND, &raise, sizeof raise);
}

static bool reach_larger_tables(uint64_t id) {
    return !machine_has_spare(stage_of(id)->machine);
}

// With the vote of node 1, the two other backups would follow, and then stop.
static void tables_grow_only_after_the_last_restart(void **state) {
    SIMULATE(4000, {reach_level, NEWEST}, {pass_ms, 50}, {enlarge, 1}, {pass_ms, 50}, {view_is, 2},
             {forge_limits_of, 1}, {pass_ms, 300}, {view_is, 3}, {put, 1}, {enlarge, 2},
             {enlarge, 3}, {enlarge, 4}, {reach_larger_tables, 1});
}

SUITE(bft_disks) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(full_disks_stop_only_growth),
        cmocka_unit_test(one_full_disk_sets_no_limit),
        cmocka_unit_test(two_full_disks_set_one),
        cmocka_unit_test(so_does_one_while_a_node_is_down),
        cmocka_unit_test(an_adversary_with_two_rooms_causes_no_view_change),
        cmocka_unit_test(a_primary_cannot_impose_a_limit),
        cmocka_unit_test(a_primary_cannot_lift_a_limit),
        cmocka_unit_test(a_primary_that_withholds_a_limit_is_replaced),
        cmocka_unit_test(a_backup_does_not_wait_after_a_regular_checkpoint),
        cmocka_unit_test(the_next_backup_waits_and_causes_no_view_change),
        cmocka_unit_test(a_primary_cannot_force_checkpoints),
        cmocka_unit_test(a_reader_cannot_hold_a_backup_up),
        cmocka_unit_test(tables_grow_only_after_the_last_restart),
    };
    sim = calloc(1, sizeof *sim);
    return cmocka_run_group_tests_name("bft_disks", tests, NULL, NULL);
}
