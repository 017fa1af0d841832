// Scenarios of what a mishap costs a client: a lost datagram, or a new leader. Times are virtual,
// so the limits are exact.
#include <stdio.h>
#include <stdlib.h>

#include "scenario_program.h"
#include "scenarios.h"

#define HAND_OVER_US 20000u
#define NOW(e)       ((e)->scenario->sim->now_ns)

static uint64_t counted(const struct program *e, enum engine_counter counter) {
    return engine_counter(e->engine, counter);
}

static uint64_t put_us(struct program *e) {
    const struct engine_call put = {.op = WIRE_OP_PUT, .name = "k", .name_length = 1};
    return program_finish(e, engine_start(e->engine, NOW(e), &put, program_answered, e));
}

static uint16_t start_acquire(struct program *e, uint64_t lease, const struct engine_user *user) {
    const struct engine_acquire_options options = {.space = WIRE_SPACE_LOCK,
                                                   .name = "l",
                                                   .name_length = 1,
                                                   .lease = lease,
                                                   .wait_ms = WIRE_WAIT_FOREVER,
                                                   .user = user};
    return engine_acquire(e->engine, NOW(e), &options, program_answered, e);
}

static void release(struct program *e, uint64_t token) {
    (void)program_finish(
        e, engine_lock_release(e->engine, NOW(e), "l", 1, token, program_answered, e));
}

static void lose(struct program *e, uint16_t type, uint32_t count) {
    e->loses_type = type;
    e->losses = count;
}

static void finish(struct program *e) {
    free(e->engine);
    scenario_settle(e->scenario);
}

// ---------------------------------------------------------------- requests

void play_lost_request_waits(struct scenario *s) {
    struct program e;
    scenario_three(s);
    program_open(&e, s);
    for (uint32_t i = 0; i < 100; i++) (void)put_us(&e);
    uint64_t usual_us = put_us(&e);
    MUST(s, counted(&e, ENGINE_COUNT_REQUESTS_RESENT) == 0, "copies are sent without any loss");
    for (uint32_t i = 0; i < 20; i++) {
        lose(&e, i % 2 ? WIRE_REQUEST : WIRE_REPLY, 1);
        uint64_t us = put_us(&e);
        GIVEN(s, e.losses == 0);
        MUST(s, us <= 5 * usual_us, "a lost datagram costs %lu us, and a request %lu", us,
             usual_us);
    }
    MUST(s, counted(&e, ENGINE_COUNT_ROTATIONS) == 0, "a copy has counted as the leader's silence");
    finish(&e);
}

// One request in ten waits 2 ms for the leader, and nothing is lost.
void play_copies_without_loss(struct scenario *s) {
    const struct engine_call put = {.op = WIRE_OP_PUT, .name = "k", .name_length = 1};
    struct program e;
    scenario_three(s);
    program_open(&e, s);
    for (uint32_t i = 0; i < 2000; i++) {
        uint16_t started = engine_start(e.engine, NOW(&e), &put, program_answered, &e);
        s->paused[1] = i > 100 && i % 10 == 0;
        if (s->paused[1]) program_run(&e, 2);
        s->paused[1] = false;
        (void)program_finish(&e, started);
    }
    uint64_t copies = counted(&e, ENGINE_COUNT_REQUESTS_RESENT);
    MUST(s, copies > 0 && copies < 20, "%lu of 2,000 requests were copied", copies);
    lose(&e, WIRE_REQUEST, 1);
    MUST(s, put_us(&e) < 10000, "after needless copies, a lost request waits for its own timer");
    finish(&e);
}

// The leader stops answering at different moments, and its host sends nothing more.
void play_client_oversleeps_election(struct scenario *s) {
    struct program e;
    scenario_three(s);
    program_open(&e, s);
    for (uint32_t round = 0; round < 30; round++) {
        const struct engine_call put = {.op = WIRE_OP_PUT, .name = "k", .name_length = 1};
        for (uint32_t i = 0; i < 20 + 7 * round; i++) (void)put_us(&e);
        uint16_t old = scenario_leader(s);
        uint32_t results = e.results;
        uint64_t elected_ns = 0;
        scenario_crash(s, old, ALL_LANDS);
        GIVEN(s, engine_start(e.engine, NOW(&e), &put, program_answered, &e) == WIRE_OK);
        for (; e.results == results; program_step(&e))
            if (elected_ns == 0 && scenario_leader(s) != 0) elected_ns = NOW(&e);
        MUST(s, e.result.status == WIRE_OK && e.result_ns <= elected_ns + 4 * SIM_MS,
             "in round %u, the client ends %lu us after the election", round,
             (e.result_ns - elected_ns) / 1000);
        scenario_restart(s, old);
        program_run(&e, 200);
    }
    finish(&e);
}

// ---------------------------------------------------------------- events

// Returns the microseconds until the waiting program has the lock, which it then releases.
static uint64_t hand_over_us(struct program *e, struct caller *holder, uint64_t token) {
    const struct ask ask = {.op = WIRE_OP_RELEASE, .name = "l", .token = token};
    (void)caller_send(holder, scenario_leader(e->scenario), &ask);
    uint64_t us = program_finish(e, WIRE_OK);
    release(e, e->result.token);
    return us;
}

static uint64_t begin_waiting(struct program *e, uint64_t lease, struct caller *holder,
                              uint32_t ms) {
    uint64_t token = caller_acquire(holder, "l");
    GIVEN(e->scenario, start_acquire(e, lease, NULL) == WIRE_OK);
    program_run(e, ms);
    return token;
}

static void crash_leader(struct program *e) {
    struct scenario *s = e->scenario;
    uint16_t old = scenario_leader(s);
    scenario_crash(s, old, ALL_LANDS);
    while (scenario_leader(s) == 0) program_step(e);
    scenario_restart(s, old);
}

static void hand_over_after_mishaps(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    for (uint32_t round = 0; round < 6; round++) {
        uint64_t token = begin_waiting(&e, lease, holder, 3300);
        if (round % 3 != 0) crash_leader(&e);
        if (round % 3 != 1) lose(&e, WIRE_EVENT, 1);
        uint64_t us = hand_over_us(&e, holder, token);
        MUST(s, us <= HAND_OVER_US, "in round %u, a hand-over takes %lu us", round, us);
        GIVEN(s, round % 3 != 0 || e.losses == 0);
        e.losses = 0;
    }
    finish(&e);
}

void play_grant_waits_for_poll(struct scenario *s) {
    hand_over_after_mishaps(s);
}

void play_sealed_grant_waits_for_poll(struct scenario *s) {
    scenario_seal(s);
    hand_over_after_mishaps(s);
}

// The new leader gets the release before it knows the waiter's address, and polls are too slow.
void play_grant_finds_no_address(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    uint64_t token = begin_waiting(&e, lease, holder, 3300);
    scenario_crash(s, 1, ALL_LANDS);
    AWAIT(s, 2000, scenario_leader(s) != 0);
    const struct ask ask = {.op = WIRE_OP_RELEASE, .name = "l", .token = token};
    GIVEN(s, caller_call(holder, &ask)->status == WIRE_OK);
    e.keeps = WIRE_OP_CLAIM;
    uint32_t results = e.results;
    // The first datagram has both the poll and the renewal.
    const struct engine_call renew = {.op = WIRE_OP_LEASE_KEEPALIVE, .lease = lease};
    program_run(&e, 1);
    GIVEN(s, engine_start(e.engine, NOW(&e), &renew, NULL, NULL) == WIRE_OK);
    program_run(&e, HAND_OVER_US / 1000);
    MUST(s, e.results == results + 1 && counted(&e, ENGINE_COUNT_GRANTS_BY_POLL) == 0,
         "only a poll finds the grant");
    program_deliver_kept(&e);
    finish(&e);
}

static void ignore_wanted(void *context, const struct conclave_grant *grant) {}

// A holder's lock is wanted, and then taken away. The event is lost, or the leader is new.
void play_notice_waits_for_renewal(struct scenario *s) {
    struct program e;
    struct caller *other = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    for (uint32_t round = 0; round < 2; round++) {
        const struct engine_user user = {.on_wanted = ignore_wanted};
        (void)program_finish(&e, start_acquire(&e, lease, &user));
        uint64_t token = e.result.token;
        program_run(&e, 3300);
        if (round == 1) crash_leader(&e);
        lose(&e, WIRE_EVENT, 1 - round);
        const struct ask acquire = {.op = WIRE_OP_LOCK_ACQUIRE, .name = "l", .amount = 100};
        (void)caller_send(other, scenario_leader(s), &acquire);
        program_run(&e, HAND_OVER_US / 1000);
        MUST(s, e.wanted == round + 1, "in round %u, a recall comes late", round);
        program_run(&e, 200);
        lose(&e, WIRE_EVENT, 1);
        const struct ask force = {.op = WIRE_OP_FORCE_RELEASE, .name = "l", .token = token};
        (void)caller_send(other, scenario_leader(s), &force);
        program_run(&e, HAND_OVER_US / 1000);
        MUST(s, e.taken == round + 1, "in round %u, the notice of a loss comes late", round);
    }
    finish(&e);
}

static uint32_t receive_next(struct program *e, uint64_t *from, uint8_t bytes[WIRE_FRAME_MAX]) {
    uint32_t length;
    struct scenario *s = e->scenario;
    AWAIT(s, 10, (length = sim_net_receive(s->sim->net, e->endpoint, from, bytes, WIRE_FRAME_MAX)));
    return length;
}

// The grant's event comes before the reply `queued`. The client acknowledges it, so it comes once.
void play_event_overtakes_reply(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s), token = caller_acquire(holder, "l"), from;
    _Alignas(8) uint8_t reply[WIRE_FRAME_MAX], event[WIRE_FRAME_MAX];
    GIVEN(s, start_acquire(&e, lease, NULL) == WIRE_OK);
    program_step(&e);
    uint32_t reply_length = receive_next(&e, &from, reply);
    (void)caller_send(holder, 1, &(struct ask){.op = WIRE_OP_RELEASE, .name = "l", .token = token});
    uint32_t event_length = receive_next(&e, &from, event);
    engine_receive(e.engine, NOW(&e), from, event, event_length);
    engine_receive(e.engine, NOW(&e), from, reply, reply_length);
    GIVEN(s, counted(&e, ENGINE_COUNT_EVENTS_STALE) == 1);
    uint64_t us = program_finish(&e, WIRE_OK);
    MUST(s, us <= HAND_OVER_US, "a hand-over takes %lu us", us);
    finish(&e);
}

void play_waiter_keeps_polling(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    for (uint32_t i = 0; i < 100; i++) {
        uint64_t token = begin_waiting(&e, lease, holder, i == 0 ? 20000 : 2);
        (void)hand_over_us(&e, holder, token);
    }
    program_run(&e, 50);
    uint64_t polls = counted(&e, ENGINE_COUNT_POLLS);
    MUST(s, polls <= 8, "a waiter polls %lu times in 20 s", polls);
    uint64_t tables = counted(&e, ENGINE_COUNT_MEMBERS_LEARNED);
    MUST(s, tables <= 3, "a waiter asks %lu times for members that have not changed", tables);
    MUST(s, scenario_counter(s, 1, "events_resent") == 0, "events are repeated without any loss");
    finish(&e);
}

// The leader gives an event up, because the client hears nothing for longer than that is repeated.
void play_event_is_given_up(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    uint64_t token = begin_waiting(&e, lease, holder, 27000);
    // Directly after a poll, the next one is far away.
    uint64_t polls = counted(&e, ENGINE_COUNT_POLLS);
    for (uint32_t i = 0; i < 400 && counted(&e, ENGINE_COUNT_POLLS) == polls; i++)
        program_run(&e, 100);
    lose(&e, WIRE_EVENT, UINT32_MAX);
    uint64_t us = hand_over_us(&e, holder, token);
    GIVEN(s, scenario_counter(s, 1, "events_given_up") == 1);
    MUST(s, us <= 13000000 && UINT32_MAX - e.losses <= 14, "the grant comes after %lu us", us);
    finish(&e);
}

// Its subscription at the follower is of no use: the leader sends each event only once.
void play_relayed_waiter_stops_polling(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    sim_net_cut(s->sim->net, e.endpoint, scenario_machine(s, 1)->endpoint, true);
    uint64_t token = begin_waiting(&e, lease, holder, 14000);
    lose(&e, WIRE_EVENT, 1);
    uint64_t us = hand_over_us(&e, holder, token);
    GIVEN(s, e.losses == 0 && counted(&e, ENGINE_COUNT_RELAYS) > 0);
    MUST(s, us <= 1100000, "the grant comes after %lu us", us);
    scenario_heal(s);
    finish(&e);
}

// So many claims wait that their polls take turns, and another program renews their lease.
void play_subscription_of_many_lapses(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    const struct engine_call grant = {.op = WIRE_OP_LEASE_GRANT, .ttl_ms = 60000};
    program_open_for(&e, s, 128);
    (void)program_finish(&e, engine_start(e.engine, NOW(&e), &grant, program_answered, &e));
    char name[8];
    struct engine_acquire_options wait = {.space = WIRE_SPACE_LOCK,
                                          .name = name,
                                          .lease = e.result.new_lease,
                                          .wait_ms = WIRE_WAIT_FOREVER};
    for (uint32_t i = 0; i < 70; i++) {
        wait.name_length = (uint32_t)snprintf(name, sizeof name, "m%u", i);
        (void)caller_acquire(holder, name);
        GIVEN(s, engine_acquire(e.engine, NOW(&e), &wait, NULL, NULL) == WIRE_OK);
    }
    uint64_t token = begin_waiting(&e, wait.lease, holder, 15000);
    crash_leader(&e);
    uint64_t us = hand_over_us(&e, holder, token);
    MUST(s, us <= HAND_OVER_US, "a hand-over takes %lu us", us);
    finish(&e);
}

// A child of fork() has another address than the one that has subscribed.
void play_child_does_not_subscribe(struct scenario *s) {
    struct program e;
    struct caller *holder = scenario_cluster(s, 3, LARGE_LOGS, 1);
    (void)program_open_with_lease(&e, s);
    sim_net_port(s->sim->net, ++e.endpoint, SIM_ACTORS);
    engine_forked(e.engine, NOW(&e), 2);
    const struct engine_lease_options keep = {.ttl_ms = 60000};
    (void)program_finish(&e, engine_lease_keep(e.engine, NOW(&e), &keep, program_answered, &e));
    uint64_t token = begin_waiting(&e, e.result.lease, holder, 10);
    lose(&e, WIRE_EVENT, 1);
    uint64_t us = hand_over_us(&e, holder, token);
    GIVEN(s, e.losses == 0);
    MUST(s, us <= HAND_OVER_US, "a hand-over takes %lu us", us);
    finish(&e);
}

// No other node can tell of the new term.
static void restart_all_nodes(struct scenario *s, uint16_t nodes) {
    struct program e;
    struct caller *holder = scenario_cluster(s, nodes, LARGE_LOGS, 1);
    uint64_t lease = program_open_with_lease(&e, s);
    for (uint32_t round = 0; round < 4; round++) {
        uint64_t token = begin_waiting(&e, lease, holder, 7000);
        for (uint16_t id = 1; id <= nodes; id++) scenario_crash(s, id, ALL_LANDS);
        for (uint16_t id = 1; id <= nodes; id++) scenario_restart(s, id);
        while (scenario_leader(s) == 0) program_step(&e);
        program_run(&e, 10);
        uint64_t us = hand_over_us(&e, holder, token);
        MUST(s, us <= 1000000, "in round %u, a hand-over takes %lu us", round, us);
    }
    finish(&e);
}

void play_only_node_forgets_subscribers(struct scenario *s) {
    restart_all_nodes(s, 1);
}

void play_all_nodes_forget_subscribers(struct scenario *s) {
    restart_all_nodes(s, 3);
}

// ---------------------------------------------------------------- crowds

#define CROWD 1000u

static struct crowd {
    uint64_t first, old_leader;
    bool told[CROWD];
} crowd;

static bool note_answers(void *context, uint64_t from, uint64_t to, const void *bytes,
                         uint32_t length) {
    if (to - crowd.first >= CROWD) return true;
    uint32_t offset = 0;
    for (const struct wire_reply *reply; (reply = (const void *)wire_next(bytes, &offset));) {
        const struct wire_status *status = wire_reply_value(reply);
        uint64_t leader =
            reply->op == WIRE_OP_STATUS ? status->leader_endpoint : reply->leader_endpoint;
        crowd.told[to - crowd.first] = leader != 0 && leader != crowd.old_leader;
    }
    return false;
}

// Every other client subscribes at a follower, and the rest leave their questions there.
void play_crowd_misses_leader(struct scenario *s) {
    scenario_three(s);
    crowd = (struct crowd){wire_endpoint_encode(0x0a000301u, 1), scenario_machine(s, 1)->endpoint};
    sim_net_set_filter(s->sim->net, note_answers, NULL);
    struct wire_status status;
    node_status(scenario_machine(s, 2)->node, &status);
    for (uint32_t i = 0; i < CROWD; i++) {
        _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
        struct wire_writer writer;
        wire_begin(&writer, bytes, sizeof bytes, status.cluster, 0, 0);
        struct wire_request *request = wire_add(&writer, WIRE_REQUEST, 0, sizeof *request);
        request->op = i % 2 ? WIRE_OP_SUBSCRIBE : WIRE_OP_STATUS;
        request->lost_leader = i % 2 ? 0 : crowd.old_leader;
        sim_net_inject(s->sim->net, crowd.first + i, scenario_machine(s, 2)->endpoint, bytes,
                       wire_finish(&writer));
        scenario_step(s);
    }
    scenario_crash(s, 1, ALL_LANDS);
    AWAIT(s, 2000, scenario_leader(s) != 0);
    scenario_run(s, 5);
    for (uint32_t i = 0; i < CROWD; i++)
        MUST(s, crowd.told[i], "client %u has not heard of the new leader", i);
    scenario_settle(s);
}
