// Scenarios of the client engine (client/engine/engine.h): a program with libconclave uses the
// cluster, and the scenario delays its packets.
#include <stdlib.h>
#include <string.h>

#include "scenario_program.h"
#include "scenarios.h"

// ---------------------------------------------------------------- paths and addresses

// Returns how long a write takes.
static uint32_t write_ms(struct program *e) {
    const struct engine_call put = {.op = WIRE_OP_PUT, .name = "k", .name_length = 1};
    uint32_t results = e->results, ms = 0;
    (void)engine_start(e->engine, e->scenario->sim->now_ns, &put, program_answered, e);
    for (; e->results == results; ms++) program_run(e, 1);
    return ms;
}

// Five nodes. The client loses its path to the leader, and then also to one and to two followers.
void play_relay_begins_late(struct scenario *s) {
    struct program e;
    scenario_begin(s, 5, LARGE_LOGS);
    scenario_elect(s, 1);
    scenario_run(s, 50);
    program_open(&e, s);
    for (uint32_t lost = 1; lost <= 3; lost++) {
        (void)write_ms(&e);
        for (uint32_t i = 0; i < lost; i++)
            sim_net_cut(s->sim->net, e.endpoint, s->sim->machines[i == 0 ? 0 : 5 - i].endpoint,
                        true);
        uint32_t ms = write_ms(&e);
        MUST(s, e.result.status == WIRE_OK && ms <= 450,
             "a write through a follower takes %u ms, with %u nodes out of reach", ms, lost);
        scenario_heal(s);
        for (uint32_t i = 0; i < 25; i++) { // until it writes directly again
            program_run(&e, 100);
            (void)write_ms(&e);
        }
    }
    GIVEN(s, engine_counter(e.engine, ENGINE_COUNT_RELAYS) >= 3);
    free(e.engine);
    scenario_settle(s);
}

static void on_event(void *context, const struct wire_happened *event) {
    ((struct program *)context)->results++;
}

static void move_node(struct program *e, uint16_t id, uint32_t pause_ms) {
    struct scenario *s = e->scenario;
    struct sim_machine *machine = scenario_machine(s, id);
    scenario_crash(s, id, ALL_LANDS);
    sim_net_move(s->sim->net, machine->endpoint, machine->endpoint + 1);
    machine->resolves_to = ++machine->endpoint;
    machine->listed_count = 0;
    scenario_restart(s, id);
    program_run(e, pause_ms);
}

// All nodes move, one after the other, while a client that knows only their first addresses is idle. It has
// a watch, or a lease that needs no renewal meanwhile. The rounds differ in the phase of its questions.
void play_idle_client_loses_cluster(struct scenario *s) {
    const struct ask put = {.op = WIRE_OP_PUT, .name = "k"};
    struct caller *writer = scenario_cluster(s, 3, LARGE_LOGS, 1);
    for (uint32_t round = 0; round < 8; round++) {
        struct program e;
        struct engine_watch_options watch = {
            .space = WIRE_SPACE_KEY, .prefix = true, .on_event = on_event, .context = &e};
        struct engine_lease_options keep = {.ttl_ms = 60000};
        uint64_t id;
        program_open(&e, s);
        GIVEN(s, (round % 4 == 3
                      ? engine_lease_keep(e.engine, s->sim->now_ns, &keep, program_answered, &e)
                      : engine_watch_open(e.engine, s->sim->now_ns, &watch, &id)) == WIRE_OK);
        program_run(&e, 100 + 330 * round);
        for (uint32_t i = 0; i < 3; i++) move_node(&e, (uint16_t)(1 + (round + i) % 3), 800);
        GIVEN(s, caller_call(writer, &put)->status == WIRE_OK);
        if (round % 4 == 3) (void)write_ms(&e);
        for (uint32_t i = 0; i < 60 && e.results == 0; i++) program_run(&e, 100);
        MUST(s, e.results > 0 && e.result.status == WIRE_OK,
             "in round %u, an idle client does not find the nodes again", round);
        free(e.engine);
    }
    scenario_settle(s);
}

// For a while the client reaches only node 3. Later that node hears no other, but still answers the client.
void play_watch_stays_with_one_node(struct scenario *s) {
    struct caller *writer = scenario_cluster(s, 3, LARGE_LOGS, 1);
    struct program e;
    struct engine_watch_options watch = {
        .space = WIRE_SPACE_KEY, .prefix = true, .on_event = on_event, .context = &e};
    uint64_t id;
    program_open(&e, s);
    GIVEN(s, engine_watch_open(e.engine, s->sim->now_ns, &watch, &id) == WIRE_OK);
    program_run(&e, 1500);
    for (uint16_t node = 1; node <= 2; node++)
        sim_net_cut(s->sim->net, e.endpoint, scenario_machine(s, node)->endpoint, true);
    program_run(&e, 8000);
    scenario_heal(s);
    scenario_isolate(s, 3);
    GIVEN(s, caller_call(writer, &(struct ask){.op = WIRE_OP_PUT, .name = "k"})->status == WIRE_OK);
    for (uint32_t i = 0; i < 80 && e.results == 0; i++) program_run(&e, 100);
    MUST(s, e.results == 1, "a node that is cut off hides an event from a watch");
    free(e.engine);
    scenario_settle(s);
}

// The client hears nothing for so long that it asks for the cluster's id again. A node with an
// empty disk answers, and tells level 0.
void play_emptied_node_tells_level(struct scenario *s) {
    struct program e;
    (void)scenario_cluster(s, 3, LARGE_LOGS, 1);
    program_open(&e, s);
    for (uint32_t i = 0; i < 3; i++, program_run(&e, 500)) (void)write_ms(&e);
    GIVEN(s, engine_counter(e.engine, ENGINE_COUNT_MEMBERS_LEARNED) > 0);
    for (uint16_t node = 1; node <= 2; node++)
        sim_net_cut(s->sim->net, e.endpoint, scenario_machine(s, node)->endpoint, true);
    scenario_crash(s, 3, ALL_LANDS);
    sim_disk_empty(scenario_machine(s, 3)->disk);
    scenario_isolate(s, 3);
    scenario_restart(s, 3);
    e.only_asks_for_id = true;
    for (uint32_t i = 0; i < 2; i++) (void)write_ms(&e);
    e.only_asks_for_id = false;
    scenario_heal(s);
    uint64_t learned = engine_counter(e.engine, ENGINE_COUNT_MEMBERS_LEARNED);
    for (uint32_t i = 0; i < 6; i++, program_run(&e, 500)) (void)write_ms(&e);
    MUST(s, engine_counter(e.engine, ENGINE_COUNT_MEMBERS_LEARNED) >= learned + 2,
         "the client no longer asks for the members every second");
    free(e.engine);
    scenario_settle(s);
}

// ---------------------------------------------------------------- locks

// The release is on its way, and its owner acquires the lock again under the same lease.
void play_release_overtaken(struct scenario *s) {
    struct program e;
    scenario_begin(s, 3, LARGE_LOGS);
    scenario_elect(s, 1);
    scenario_run(s, 50);
    struct caller *other = caller_join(s, 0);
    uint64_t lease = program_open_with_lease(&e, s);
    (void)engine_lock_acquire(e.engine, s->sim->now_ns, "l", 1, lease, 0, program_answered, &e);
    program_run(&e, 50);
    GIVEN(s, e.results == 2 && e.result.status == WIRE_OK);
    uint64_t token = e.result.token;
    e.keeps = WIRE_OP_RELEASE;
    (void)engine_lock_release(e.engine, s->sim->now_ns, "l", 1, token, NULL, NULL);
    program_run(&e, 1);
    (void)engine_lock_acquire(e.engine, s->sim->now_ns, "l", 1, lease, WIRE_WAIT_FOREVER,
                              program_answered, &e);
    program_run(&e, 50);
    GIVEN(s, e.kept_count > 0);
    program_deliver_kept(&e);
    program_run(&e, 500);
    GIVEN(s, e.results == 3 && e.result.status == WIRE_OK);
    uint64_t believed = e.result.token, held = caller_holder(other, "l");
    MUST(s, believed == held && held > token,
         "a client that gave token %lu back believes to hold with token %lu; the cluster says %lu",
         (unsigned long)token, (unsigned long)believed, (unsigned long)held);
    free(e.engine);
    scenario_settle(s);
}

// Holds back all copies of an acquire until it ends as unknown.
static void delay_acquire(struct program *e, const char *name, uint64_t lease) {
    uint32_t results = e->results;
    e->keeps = WIRE_OP_LOCK_ACQUIRE;
    (void)engine_lock_acquire(e->engine, e->scenario->sim->now_ns, name, (uint32_t)strlen(name),
                              lease, 0, program_answered, e);
    program_run(e, PROGRAM_TIMEOUT_MS - 1);
    e->keeps = WIRE_OP_LEASE_KEEPALIVE; // with which the engine moves its window
    program_run(e, 2);
    GIVEN(e->scenario, e->results == results + 1 && e->result.status == WIRE_UNKNOWN);
}

static void start_put(struct program *e, const char *value) {
    const struct engine_call call = {
        .op = WIRE_OP_PUT, .name = "k", .name_length = 1, .value = value, .value_length = 1};
    GIVEN(e->scenario,
          engine_start(e->engine, e->scenario->sim->now_ns, &call, program_answered, e) == WIRE_OK);
}

// A put is given up, and a later one succeeds. A copy of the first arrives after the cluster was
// restored from a state that has the second.
void play_late_put_after_restore(struct scenario *s) {
    struct program e;
    struct caller *other = scenario_cluster(s, 3, LARGE_LOGS, 1);
    (void)program_open_with_lease(&e, s);
    e.keeps = WIRE_OP_PUT;
    start_put(&e, "1");
    program_run(&e, PROGRAM_TIMEOUT_MS + 1);
    GIVEN(s, e.kept_count > 0 && e.result.status == WIRE_UNKNOWN);
    e.keeps = 0;
    start_put(&e, "2");
    program_run(&e, 100);
    GIVEN(s, e.result.status == WIRE_OK);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    sim_restore_on(s->sim, scenario_machine(s, 1), 0);
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    AWAIT(s, 3000, scenario_leader(s) == 1);
    program_deliver_kept(&e);
    scenario_run(s, 100);
    const struct answer *found =
        caller_call(other, &(struct ask){.op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY, .name = "k"});
    MUST(s, found->status == WIRE_OK && found->value[sizeof(struct wire_key) + 1] == '2',
         "a put that was given up has undone a later one");
    free(e.engine);
}

// An acquire is delayed for so long that it ends as unknown, and its owner keeps the lease. The
// request arrives either before the engine reaches the cluster again, or after a later try was refused.
void play_late_grant(struct scenario *s) {
    struct program e;
    scenario_begin(s, 3, LARGE_LOGS);
    scenario_elect(s, 1);
    scenario_run(s, 50);
    struct caller *other = caller_join(s, 60000);
    uint64_t lease = program_open_with_lease(&e, s);

    delay_acquire(&e, "early", lease);
    program_deliver_kept(&e);
    program_run(&e, 2000);
    MUST(s, caller_holder(other, "early") == 0, "a lock stays held after its acquire has ended");
    GIVEN(s, engine_counter(e.engine, ENGINE_COUNT_ORPHANS_GRANTED) == 1);

    uint64_t token = caller_acquire(other, "late");
    delay_acquire(&e, "late", lease);
    e.keeps = 0;
    (void)engine_lock_acquire(e.engine, s->sim->now_ns, "late", 4, lease, 0, program_answered, &e);
    program_run(&e, 500);
    GIVEN(s, e.results == 4 && e.result.status == WIRE_WOULD_BLOCK);
    struct ask release = {.op = WIRE_OP_RELEASE, .name = "late", .token = token};
    GIVEN(s, caller_call(other, &release)->status == WIRE_OK);
    program_deliver_kept(&e);
    program_run(&e, 500);
    MUST(s, caller_holder(other, "late") == 0, "a delayed acquire got a lock after a refused try");
    GIVEN(s, engine_lease_remaining_ns(e.engine, s->sim->now_ns, lease) > 0);
    free(e.engine);
    scenario_settle(s);
}
