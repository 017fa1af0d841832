// Clients in scenarios. They send exactly the given requests to the given node. They record
// answers, but never react to them.
#include <stdlib.h>
#include <string.h>

#include "scenario.h"

struct caller *caller_create(struct scenario *s) {
    GIVEN(s, s->caller_count < SCENARIO_CALLERS);
    struct caller *c = calloc(1, sizeof *c);
    c->scenario = s;
    c->endpoint = wire_endpoint_encode(0x0a000101u + s->caller_count, 999);
    c->read_from = 1ull << 32;
    s->callers[s->caller_count++] = c;
    sim_net_port(s->sim->net, c->endpoint, SIM_ACTORS);
    return c;
}

static void on_reply(struct caller *c, const struct wire_reply *reply) {
    struct answer *answer = &c->answers[reply->sequence % CALLER_ANSWERS];
    c->answer_count++;
    *answer = (struct answer){.sequence = reply->sequence,
                              .token = reply->token,
                              .amount = reply->amount,
                              .index = reply->index,
                              .op = reply->op,
                              .status = reply->status};
    answer->value_length = reply->value_length;
    memcpy(answer->value, wire_reply_value(reply), reply->value_length);
    if (reply->op != WIRE_OP_HOLDERS && reply->op != WIRE_OP_QUEUE) return;
    answer->claims = reply->value_length / (uint32_t)sizeof(struct wire_claim);
    if (answer->claims > 8) answer->claims = 8;
    memcpy(answer->claim, wire_reply_value(reply), answer->claims * sizeof(struct wire_claim));
}

static void on_event(struct caller *c, const struct wire_event *event) {
    c->event = *event;
    c->event_count++;
    if (event->status == WIRE_OK && c->lease_dead) c->late_grants++;
}

void caller_receive(struct caller *c) {
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    while (sim_net_receive(c->scenario->sim->net, c->endpoint, &from, bytes, sizeof bytes) > 0) {
        uint32_t offset = 0;
        const struct wire_head *head;
        while ((head = wire_next(bytes, &offset)) != NULL) {
            if (head->type == WIRE_REPLY) on_reply(c, (const struct wire_reply *)head);
            if (head->type == WIRE_EVENT) on_event(c, (const struct wire_event *)head);
        }
    }
}

static bool needs_lease(uint16_t op) {
    return op == WIRE_OP_LOCK_ACQUIRE || op == WIRE_OP_ACQUIRE_ALL || op == WIRE_OP_CAMPAIGN ||
           op == WIRE_OP_CANCEL || op == WIRE_OP_LEASE_KEEPALIVE || op == WIRE_OP_LEASE_REVOKE ||
           op == WIRE_OP_LEASE_TTL;
}

uint64_t caller_send(struct caller *c, uint16_t node, const struct ask *ask) {
    struct sim *sim = c->scenario->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct wire_writer writer;
    uint32_t name_length = ask->name == NULL ? 0 : (uint32_t)strlen(ask->name);
    bool logged = wire_op_is_logged(ask->op);
    uint64_t sequence = ask->sequence;
    if (sequence == 0) sequence = logged ? ++c->sequence : ++c->read_from;
    c->answers[sequence % CALLER_ANSWERS].sequence = 0; // asked again
    wire_begin(&writer, bytes, sizeof bytes, SIM_CLUSTER, 0, 0);
    if (ask->relayed) ((struct wire_frame *)bytes)->flags = WIRE_FRAME_RELAY;
    struct wire_request *request = wire_add(
        &writer, WIRE_REQUEST, 0, (uint32_t)sizeof *request + name_length + ask->value_length);
    request->op = ask->op;
    request->mode = ask->mode;
    request->count = ask->count;
    request->session = logged && ask->op != WIRE_OP_SESSION_OPEN ? c->session : 0;
    request->sequence = sequence;
    request->name_length = (uint8_t)name_length;
    if (ask->other_lease)
        request->lease = ask->lease;
    else if (needs_lease(ask->op))
        request->lease = c->lease;
    request->token = ask->token;
    request->amount = ask->amount;
    if (name_length > 0) memcpy(request + 1, ask->name, name_length);
    request->value_length = ask->value_length;
    if (ask->value_length > 0)
        memcpy((uint8_t *)(request + 1) + name_length, ask->value, ask->value_length);
    sim_net_send(sim->net, c->endpoint, scenario_machine(c->scenario, node)->endpoint, bytes,
                 wire_finish(&writer));
    return sequence;
}

const struct answer *caller_answer(const struct caller *c, uint64_t sequence) {
    const struct answer *answer = &c->answers[sequence % CALLER_ANSWERS];
    return answer->sequence == sequence ? answer : NULL;
}

const struct answer *caller_call(struct caller *c, const struct ask *ask) {
    struct scenario *s = c->scenario;
    struct ask again = *ask;
    for (uint32_t i = 0; i < 20; i++) {
        AWAIT(s, 3000, scenario_leader(s) != 0);
        again.sequence = caller_send(c, scenario_leader(s), &again);
        const struct answer *answer = NULL;
        for (uint32_t step = 0; step < 2000 && answer == NULL; step++) {
            scenario_step(s);
            answer = caller_answer(c, again.sequence);
        }
        if (answer == NULL) continue;
        if (answer->status != WIRE_BUSY && answer->status != WIRE_NOT_LEADER) return answer;
        scenario_run(s, 20);
    }
    scenario_broken(s, "a client got no answer to operation %u", ask->op);
}

struct caller *caller_join(struct scenario *s, uint64_t ttl_ms) {
    struct caller *c = caller_create(s);
    const struct ask open = {.op = WIRE_OP_SESSION_OPEN, .token = c->endpoint};
    const struct answer *answer = caller_call(c, &open);
    GIVEN(s, answer->status == WIRE_OK);
    c->session = answer->token;
    if (ttl_ms == 0) return c;
    answer = caller_call(c, &(struct ask){.op = WIRE_OP_LEASE_GRANT, .amount = ttl_ms});
    GIVEN(s, answer->status == WIRE_OK);
    c->lease = answer->token;
    return c;
}

uint64_t caller_acquire(struct caller *c, const char *name) {
    const struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE, .name = name};
    const struct answer *answer = caller_call(c, &ask);
    MUST(c->scenario, answer->status == WIRE_OK, "a free lock is refused with status %u",
         answer->status);
    return answer->token;
}

void caller_fill(struct caller *c, uint16_t node, uint32_t count) {
    char name[WIRE_NAME_MAX + 1];
    memset(name, 'x', WIRE_NAME_MAX);
    name[WIRE_NAME_MAX] = 0;
    for (uint32_t i = 0; i < count; i++)
        caller_send(c, node, &(struct ask){.op = WIRE_OP_LOCK_ACQUIRE, .name = name});
}

// Commands that arrive in the same round would share a pack.
void caller_fill_entries(struct caller *c, uint16_t leader, uint32_t count) {
    struct scenario *s = c->scenario;
    struct sim_machine *machine = scenario_machine(s, leader);
    const struct raft *raft = scenario_raft(s, leader);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t last = raft_last(raft), end_ns = s->sim->now_ns + SIM_MS;
        caller_fill(c, leader, 1);
        while (raft_last(raft) == last) {
            GIVEN(s, s->sim->now_ns < end_ns);
            s->sim->now_ns += SIM_MS / 100;
            node_poll_port(machine->node, sim_clock(s->sim, machine));
            node_poll_consensus(machine->node, sim_clock(s->sim, machine));
        }
    }
}

uint64_t caller_holder(struct caller *c, const char *name) {
    const struct answer *answer =
        caller_call(c, &(struct ask){.op = WIRE_OP_HOLDERS, .name = name});
    return answer->claims > 0 ? answer->claim[0].token : 0;
}
