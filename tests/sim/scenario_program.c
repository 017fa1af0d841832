#include "scenario_program.h"

#include <stdlib.h>
#include <string.h>

#define ADDRESS 0x0a000201u
#define PORT    999u

static void on_taken(void *context, uint8_t space, const char *name, uint32_t name_length,
                     uint64_t token, enum wire_status_code reason) {
    ((struct program *)context)->taken++;
}

static void on_notice(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason) {
    ((struct program *)context)->wanted += reason == WIRE_WANTED;
}

static void open_program(struct program *e, struct scenario *s, uint32_t operations,
                         uint16_t port) {
    struct engine_options options = {.endpoint_count = s->sim->node_count,
                                     .seed = 1,
                                     .nonce = port == PORT ? 1 : port,
                                     .timeout_ns = PROGRAM_TIMEOUT_MS * SIM_MS,
                                     .operations = operations,
                                     .leases = 2,
                                     .locks = operations,
                                     .watches = 1,
                                     .taken = on_taken,
                                     .tell_user = on_notice,
                                     .context = e,
                                     .allocate = malloc,
                                     .release = free};
    for (uint32_t i = 0; i < s->sim->node_count; i++)
        options.endpoints[i] = s->sim->machines[i].endpoint;
    size_t bytes = (engine_bytes(&options) + 63u) & ~(size_t)63u;
    void *memory = aligned_alloc(64, bytes);
    memset(memory, 0, bytes);
    *e = (struct program){.scenario = s, .endpoint = wire_endpoint_encode(ADDRESS, port)};
    e->engine = engine_create(memory, &options, s->sim->now_ns);
    sim_net_port(s->sim->net, e->endpoint, SIM_ACTORS);
}

void program_open_for(struct program *e, struct scenario *s, uint32_t operations) {
    open_program(e, s, operations, PORT);
}

void program_open_at(struct program *e, struct scenario *s, uint16_t port) {
    open_program(e, s, 64, port);
}

void program_open(struct program *e, struct scenario *s) {
    program_open_for(e, s, 64);
}

uint64_t program_open_with_lease(struct program *e, struct scenario *s) {
    program_open(e, s);
    struct engine_lease_options keep = {.ttl_ms = 60000};
    GIVEN(s, engine_lease_keep(e->engine, s->sim->now_ns, &keep, program_answered, e) == WIRE_OK);
    program_run(e, 50);
    GIVEN(s, e->results == 1 && e->result.status == WIRE_OK);
    return e->result.lease;
}

static bool asks_for(const void *bytes, uint16_t op) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;)
        if (head->type == WIRE_REQUEST && ((const struct wire_request *)head)->op == op)
            return true;
    return false;
}

static bool is_lost(struct program *e, const void *bytes) {
    uint32_t offset = 0;
    for (const struct wire_head *head; e->losses > 0 && (head = wire_next(bytes, &offset));) {
        if (head->type != e->loses_type) continue;
        e->losses--;
        return true;
    }
    return false;
}

static void send_datagram(struct program *e, const struct engine_datagram *datagram) {
    if (e->only_asks_for_id && ((const struct wire_frame *)datagram->bytes)->cluster != 0) return;
    if (is_lost(e, datagram->bytes)) return;
    if (e->keeps == 0 || !asks_for(datagram->bytes, e->keeps)) {
        sim_net_send(e->scenario->sim->net, e->endpoint, datagram->endpoint, datagram->bytes,
                     datagram->length);
        return;
    }
    if (e->kept_count == PROGRAM_KEPT) return; // lost
    struct kept *kept = &e->kept[e->kept_count++];
    *kept = (struct kept){
        .to = datagram->endpoint, .length = datagram->length, .bytes = malloc(datagram->length)};
    memcpy(kept->bytes, datagram->bytes, datagram->length);
}

void program_deliver_kept(struct program *e) {
    e->keeps = 0;
    for (uint32_t i = 0; i < e->kept_count; i++) {
        struct kept *kept = &e->kept[i];
        sim_net_send(e->scenario->sim->net, e->endpoint, kept->to, kept->bytes, kept->length);
        free(kept->bytes);
    }
    e->kept_count = 0;
}

void program_step(struct program *e) {
    struct sim *sim = e->scenario->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    scenario_step(e->scenario);
    for (uint32_t length;
         (length = sim_net_receive(sim->net, e->endpoint, &from, bytes, sizeof bytes)) > 0;)
        if (!is_lost(e, bytes)) engine_receive(e->engine, sim->now_ns, from, bytes, length);
    // Only when the engine asks for it, so that a timer which it forgets to announce is noticed.
    if (engine_next_timeout(e->engine) <= sim->now_ns) engine_tick(e->engine, sim->now_ns);
    for (struct engine_datagram datagram; engine_send(e->engine, sim->now_ns, &datagram);)
        send_datagram(e, &datagram);
}

void program_run(struct program *e, uint32_t ms) {
    const struct sim *sim = e->scenario->sim;
    for (uint64_t until_ns = sim->now_ns + ms * SIM_MS; sim->now_ns < until_ns;) program_step(e);
}

void program_answered(void *program, const struct engine_result *result) {
    struct program *e = program;
    e->result = *result;
    e->result_ns = e->scenario->sim->now_ns;
    e->results++;
}

void program_task_done(void *program, struct conclave_result *result, uint16_t detail) {
    program_answered(program, &(struct engine_result){.status = (uint16_t)result->status});
}

uint64_t program_finish(struct program *e, uint16_t started) {
    uint64_t began_ns = e->scenario->sim->now_ns;
    GIVEN(e->scenario, started == WIRE_OK);
    for (uint32_t results = e->results; e->results == results;) program_step(e);
    GIVEN(e->scenario, e->result.status == WIRE_OK);
    return (e->result_ns - began_ns) / 1000;
}
