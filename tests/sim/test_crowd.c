// A crowd of clients, each with its own engine and one request at a time, suddenly keeps a slow
// leader busy. The members share the leader's queue with them, as on a card that cannot steer. If
// clients that wait made more work, that queue would grow beyond the election timeout.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine.h"
#include "sim_internal.h"
#include "sim_net.h"
#include "suite.h"

#define CLIENTS     128u
#define DATAGRAM_NS (200 * US_NS)  // so one request of each client outlasts the first timeout
#define ALONE_NS    (500 * SIM_MS) // from now on, the clients come one by one
#define SLOT_NS     (4 * SIM_MS)
#define CROWD_NS    (ALONE_NS + CLIENTS * SLOT_NS + 100 * SIM_MS)
#define SETTLED_NS  (CROWD_NS + 700 * SIM_MS)
#define END_NS      (SETTLED_NS + 1000 * SIM_MS)

static const char finished[] = "finished"; // the checkers of histories don't know these clients
static struct sim *sim;
static struct {
    struct member {
        struct engine *engine;
        uint64_t endpoint;
        bool waits;
    } clients[CLIENTS];
    uint64_t driven_ns, term;
    uint64_t datagrams, calls; // since SETTLED_NS
} crowd;

static void on_read(void *context, const struct engine_result *result) {
    ((struct member *)context)->waits = false;
    crowd.calls += sim->now_ns >= SETTLED_NS;
    if (result->status != WIRE_NOT_FOUND)
        sim_broken(sim, "a call has the status %u", result->status);
}

static void join(struct member *client, uint32_t number) {
    struct engine_options options = {.endpoint_count = sim->node_count,
                                     .nonce = 0xc0ffee00u + number,
                                     .seed = number,
                                     .timeout_ns = 5 * SECOND_NS,
                                     .operations = 2,
                                     .leases = 1,
                                     .locks = 1,
                                     .watches = 1};
    for (uint32_t i = 0; i < sim->node_count; i++) options.endpoints[i] = sim->machines[i].endpoint;
    size_t bytes = ROUND_UP(engine_bytes(&options), CACHE_LINE_BYTES);
    void *memory = memset(aligned_alloc(CACHE_LINE_BYTES, bytes), 0, bytes);
    client->engine = engine_create(memory, &options, sim->now_ns);
    client->endpoint = wire_endpoint_encode(0x0a000601u + number, 995);
    (void)sim_net_port(sim->net, client->endpoint, SIM_ACTOR_FAULTS);
}

// Reads need no sessions, of which the simulated nodes have few.
static void drive(struct member *client, bool calls) {
    static const struct engine_call get = {
        .op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY, .name = "~", .name_length = 1};
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct engine_datagram datagram;
    uint64_t from;
    uint32_t length;
    while ((length = sim_net_receive(sim->net, client->endpoint, &from, bytes, sizeof bytes)) > 0)
        engine_receive(client->engine, sim->now_ns, from, bytes, length);
    engine_tick(client->engine, sim->now_ns);
    if (calls && !client->waits) {
        assert_int_equal(engine_start(client->engine, sim->now_ns, &get, on_read, client), WIRE_OK);
        client->waits = true;
    }
    while (engine_send(client->engine, sim->now_ns, &datagram)) {
        sim_net_send(sim->net, client->endpoint, datagram.endpoint, datagram.bytes,
                     datagram.length);
        crowd.datagrams += sim->now_ns >= SETTLED_NS;
    }
}

static void begin(void) {
    crowd.term = replica_term(node_replica(sim->machines[0].node));
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim_net_set_link(sim->net, sim->machines[i].endpoint,
                         (struct sim_link){.datagram_ns = DATAGRAM_NS, .queue_ns = SECOND_NS});
}

static void observe(void) {
    if (sim->now_ns < ALONE_NS || sim->now_ns < crowd.driven_ns + 200 * US_NS) return;
    if (crowd.driven_ns == 0) begin();
    crowd.driven_ns = sim->now_ns;
    uint64_t slot = (sim->now_ns - ALONE_NS) / SLOT_NS;
    for (uint32_t i = 0; i < CLIENTS && i <= slot; i++) {
        bool is_new = crowd.clients[i].engine == NULL;
        if (is_new) join(&crowd.clients[i], i);
        drive(&crowd.clients[i], is_new || i == slot || sim->now_ns >= CROWD_NS);
    }
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (replica_term(node_replica(sim->machines[i].node)) != crowd.term)
            sim_broken(sim, "the crowd has caused an election");
    if (sim->now_ns >= END_NS) sim_broken(sim, finished);
}

static void a_crowd_causes_no_election_and_sends_each_request_once(void **state) {
    const struct sim_bft_script script = {.observe = observe};
    const struct sim_options options = {.seed = 1,
                                        .faulty_ns = 10 * SECOND_NS,
                                        .without = ~(sim_fault_set)0,
                                        .nodes = 3,
                                        .clients = 1,
                                        .open = true,
                                        .script = &script};
    assert_false(sim_simulate(sim, &options));
    print_message("%ju calls, %ju datagrams\n", (uintmax_t)crowd.calls, (uintmax_t)crowd.datagrams);
    assert_string_equal(sim->broken_rule, finished);
    assert_in_range(crowd.datagrams, crowd.calls - CLIENTS, crowd.calls * 5 / 4);
    assert_true(crowd.calls >= (END_NS - SETTLED_NS) / DATAGRAM_NS / 4);
    for (uint32_t i = 0; i < CLIENTS; i++) free(crowd.clients[i].engine);
}

SUITE(sim_crowd) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crowd_causes_no_election_and_sends_each_request_once),
    };
    sim = calloc(1, sizeof *sim);
    return cmocka_run_group_tests_name("sim_crowd", tests, NULL, NULL);
}
