// A client's many keys end together, and the others must not suffer: by expiry, by revocations and
// by range deletes, with Raft and in the Byzantine mode. The nodes are so slow that one lease takes
// longer than an election timeout, and all of them much longer than the canary's TTL.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "commit.h"
#include "sim_internal.h"
#include "suite.h"
#include "wire.h"

#define LEASES        10u
#define KEYS          320u // of each
#define SLICE_WORK    16u
#define WORK_NS       (500 * US_NS)
#define CANARY_TTL_MS 1000u
#define OWNER_TTL_MS  800u // if the leases are to expire

#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition)) sim_broken(sim, "line %d: %s", __LINE__, #condition);                    \
    } while (0)

enum ending { BY_EXPIRY, BY_REVOCATION, BY_RANGE };
enum phase { OPENING, GRANTING, FILLING, ENDING, WAITING };
enum { CANARY = LEASES, READER, CALLERS }; // the first ones have a lease with keys each

struct asker { // has a session, and one request at a time
    uint64_t endpoint, session, sequence, lease;
    uint64_t began_ns, sent_ns;
    uint32_t keys;
    bool waits;
    struct wire_reply reply;
    struct {
        struct wire_request request;
        uint8_t text[64];
    } asked;
};

static const char finished[] = "finished"; // the checkers of histories don't know these clients
static struct sim *sim;
static struct {
    enum ending ending;
    enum phase phase;
    struct asker askers[CALLERS];
    uint64_t term, slowest_ns; // of the canary's renewals
    uint32_t partial_counts;   // the reader has seen some leases gone, and others not
} world;

static void transmit(struct asker *asker) {
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    const struct wire_request *request = &asker->asked.request;
    struct wire_writer writer;
    wire_begin(&writer, bytes, sizeof bytes, SIM_CLUSTER, sim->group, 0);
    ((struct wire_frame *)writer.data)->flags = sim->bft != NULL ? WIRE_FRAME_TO_ALL : 0;
    memcpy(wire_add(&writer, WIRE_REQUEST, 0, request->head.length), &asker->asked,
           request->head.length);
    uint32_t length = wire_finish(&writer);
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim_net_send(sim->net, asker->endpoint, sim->machines[i].endpoint, bytes, length);
    asker->sent_ns = sim->now_ns;
}

// `text` has the name, and then the value.
static void ask(struct asker *asker, struct wire_request request, const void *text) {
    uint32_t bytes = request.name_length + request.value_length;
    request.head = (struct wire_head){WIRE_REQUEST, (uint16_t)(sizeof request + PADDED(bytes))};
    request.session = wire_op_is_logged(request.op) ? asker->session : 0;
    request.sequence = ++asker->sequence;
    memset(&asker->asked, 0, sizeof asker->asked);
    asker->asked.request = request;
    memcpy(asker->asked.text, text, bytes);
    asker->waits = true;
    asker->began_ns = sim->now_ns;
    transmit(asker);
}

static void receive(struct asker *asker) {
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    while (sim_net_receive(sim->net, asker->endpoint, &from, bytes, sizeof bytes) > 0) {
        uint32_t offset = 0;
        for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
            const struct wire_reply *reply = (const void *)head;
            if (head->type != WIRE_REPLY || reply->sequence != asker->sequence ||
                reply->status == WIRE_BUSY || reply->status == WIRE_NOT_LEADER)
                continue;
            if (reply->status != WIRE_OK)
                sim_broken(sim, "operation %u has the status %u", reply->op, reply->status);
            if (reply->op == WIRE_OP_SESSION_OPEN) asker->session = reply->new_session;
            if (reply->op == WIRE_OP_LEASE_GRANT) asker->lease = reply->new_lease;
            asker->reply = *reply;
            asker->waits = false;
        }
    }
    if (asker->waits && sim->now_ns > asker->sent_ns + 40 * SIM_MS) transmit(asker);
}

static void delete_range(struct asker *asker, char letter) {
    struct {
        struct wire_step step;
        char names[8];
    } range = {{.kind = WIRE_ACTION_DELETE_RANGE, .name_length = 2, .value_length = 2},
               {'~', letter, '~', (char)(letter + 1)}};
    ask(asker, (struct wire_request){.op = WIRE_OP_COMMIT, .value_length = sizeof range}, &range);
}

// False: this owner has nothing more to do in the present phase.
static bool step_owner(struct asker *owner, char letter) {
    char name[8];
    if (owner->waits) return true;
    if (world.phase == FILLING && owner->keys < KEYS) {
        snprintf(name, sizeof name, "~%c%03u", letter, owner->keys++ % 1000);
        ask(owner,
            (struct wire_request){.op = WIRE_OP_PUT, .name_length = 5, .lease = owner->lease},
            name);
    } else if (world.phase == ENDING && owner->keys > 0) {
        owner->keys = 0;
        if (world.ending == BY_RANGE) delete_range(owner, letter);
        if (world.ending == BY_REVOCATION)
            ask(owner, (struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = owner->lease},
                "");
    }
    return owner->waits;
}

static bool step_beginning(struct asker *asker) {
    uint64_t ttl_ms = world.ending == BY_EXPIRY ? OWNER_TTL_MS : 60000;
    if (asker->waits) return true;
    if (asker->session == 0)
        ask(asker, (struct wire_request){.op = WIRE_OP_SESSION_OPEN, .nonce = asker->endpoint}, "");
    else if (world.phase == GRANTING && asker->lease == 0)
        ask(asker,
            (struct wire_request){.op = WIRE_OP_LEASE_GRANT,
                                  .ttl_ms =
                                      asker == &world.askers[CANARY] ? CANARY_TTL_MS : ttl_ms},
            "");
    return asker->waits;
}

static void step_canary(struct asker *canary) {
    if (canary->waits)
        world.slowest_ns = max_u64(world.slowest_ns, sim->now_ns - canary->began_ns);
    else if (sim->now_ns > canary->began_ns + 20 * SIM_MS)
        ask(canary, (struct wire_request){.op = WIRE_OP_LEASE_KEEPALIVE, .lease = canary->lease},
            "");
}

static void step_reader(struct asker *reader) {
    if (reader->waits || sim->now_ns < reader->began_ns + 5 * SIM_MS) return;
    if (reader->reply.op == WIRE_OP_SCAN) {
        REQUIRE(reader->reply.total % KEYS == 0);
        world.partial_counts += reader->reply.total % (LEASES * KEYS) != 0;
        if (reader->reply.total == 0) {
            sim_check_final(sim);
            sim_broken(sim, finished);
        }
    }
    ask(reader, (struct wire_request){.op = WIRE_OP_SCAN, .name_length = 2, .value_length = 2},
        "~a~z");
}

static void observe(void) {
    bool is_busy = false;
    sim->slow_snapshots_ns = 0; // they would delay the puts
    if (sim->now_ns < 500 * SIM_MS) return;
    for (uint32_t i = 0; i < CALLERS; i++) {
        struct asker *asker = &world.askers[i];
        if (asker->endpoint == 0) {
            asker->endpoint = wire_endpoint_encode(0x0a000501u + i, 995);
            (void)sim_net_port(sim->net, asker->endpoint, SIM_ACTOR_FAULTS);
        }
        receive(asker);
        if (world.phase <= GRANTING)
            is_busy |= step_beginning(asker);
        else if (i < LEASES)
            is_busy |= step_owner(asker, (char)('a' + i));
    }
    if (world.phase >= FILLING) step_canary(&world.askers[CANARY]);
    if (world.phase >= ENDING) step_reader(&world.askers[READER]);
    if (!is_busy && world.phase < WAITING) world.phase++;
    if (world.phase < ENDING) world.term = replica_term(node_replica(sim->machines[0].node));
    for (uint32_t i = 0; world.phase >= ENDING && i < sim->node_count; i++)
        REQUIRE(replica_term(node_replica(sim->machines[i].node)) == world.term);
}

static void end_keys(enum ending ending, bool bft) {
    const struct sim_bft_script script = {.observe = observe};
    const struct sim_options options = {.seed = 1,
                                        .faulty_ns = 10 * SECOND_NS,
                                        .without = ~(sim_fault_set)0,
                                        .nodes = bft ? 4 : 3,
                                        .clients = 1,
                                        .more_keys = LEASES * KEYS,
                                        .slice_work = SLICE_WORK,
                                        .work_ns = WORK_NS,
                                        .open = true,
                                        .bft = bft,
                                        .script = &script};
    memset(&world, 0, sizeof world);
    world.ending = ending;
    if (sim_simulate(sim, &options))
        fail_msg("the run has ended in phase %u, with %u keys", world.phase, world.askers[0].keys);
    assert_string_equal(sim->broken_rule, finished);
    assert_true(world.partial_counts > 0);
    // A renewal waits for the entries that are ahead of it, but not for all leases.
    assert_in_range(world.slowest_ns, SIM_ELECTION_NS, 3 * KEYS * WORK_NS);
}

static void leases_expire(void **state) {
    end_keys(BY_EXPIRY, false);
}

static void leases_are_revoked(void **state) {
    end_keys(BY_REVOCATION, false);
}

static void ranges_are_deleted(void **state) {
    end_keys(BY_RANGE, false);
}

static void leases_expire_in_bft(void **state) {
    end_keys(BY_EXPIRY, true);
}

static void leases_are_revoked_in_bft(void **state) {
    end_keys(BY_REVOCATION, true);
}

static void ranges_are_deleted_in_bft(void **state) {
    end_keys(BY_RANGE, true);
}

SUITE(sim_work) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leases_expire),
        cmocka_unit_test(leases_are_revoked),
        cmocka_unit_test(ranges_are_deleted),
        cmocka_unit_test(leases_expire_in_bft),
        cmocka_unit_test(leases_are_revoked_in_bft),
        cmocka_unit_test(ranges_are_deleted_in_bft),
    };
    sim = calloc(1, sizeof *sim);
    return cmocka_run_group_tests_name("sim_work", tests, NULL, NULL);
}
