// See sealed_world.h.
#include "sealed_world.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "authority.h"
#include "wire.h"

#define DAY_S 86400u

struct world world;
static char error[CONCLAVE_ERROR_BYTES];

uint64_t world_wall_s(void) {
    return 2000000000 + (world.harness ? world.harness->now_ns / SECOND - 1000 : 0);
}

time_t time(time_t *result) {
    if (result) *result = (time_t)world_wall_s();
    return (time_t)world_wall_s();
}

// The pauses between handshakes depend on this. $TEST_SEED gives other ones.
ssize_t getrandom(void *buffer, size_t length, unsigned flags) {
    static unsigned seed;
    const char *wanted = getenv("TEST_SEED");
    if (seed == 0) seed = wanted ? (unsigned)strtoul(wanted, NULL, 10) : 1;
    for (size_t i = 0; i < length; i++) ((uint8_t *)buffer)[i] = (uint8_t)rand_r(&seed);
    return (ssize_t)length;
}

// ---------------------------------------------------------------- the nodes

static void send_to_client(void *context, uint64_t to, const void *bytes, uint32_t length) {
    assert(world.inbox_count < WORLD_INBOX);
    struct datagram *datagram = &world.inbox[world.inbox_count++];
    datagram->to = world.harness->fake.endpoints[(struct world_node *)context - world.nodes];
    memcpy(datagram->bytes, bytes, datagram->length = length);
}

// The fake cluster knows a client by its channel.
static void emit(void *context, uint32_t node, uint64_t to, const void *bytes, uint32_t length) {
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    memcpy(frame, bytes, length);
    if (world.nodes[node].fault != WORLD_DOWN && world.nodes[node].fault != WORLD_LOSES_REPLIES &&
        acceptor_seal(world.nodes[node].acceptor, to, frame, length) != 0)
        send_to_client(&world.nodes[node], to, frame, length);
}

// Answers what the fake cluster does not know.
static bool answer_here(uint32_t node, const struct accepted *one,
                        const struct wire_request *request) {
    struct wire_reply reply = {
        .session = request->session, .sequence = request->sequence, .op = request->op};
    if (request->op == WIRE_OP_MEMBERS) {
        reply.value_length = sizeof world.members;
    } else if (request->op != WIRE_OP_STATUS && one->identity.issued_s < world.revoked_s) {
        reply.status = WIRE_DENIED;
        reply.detail = WIRE_DENIED_REVOKED;
        world.denials += request->op != WIRE_OP_SUBSCRIBE; // those come by the clock
    } else {
        return false;
    }
    fake_send(&world.harness->fake, node, one->id, WIRE_REPLY, &reply, sizeof reply, &world.members,
              reply.value_length);
    return true;
}

static void serve_frame(uint32_t node, struct datagram *datagram) {
    const struct accepted *one =
        acceptor_on_frame(world.nodes[node].acceptor, world.harness->now_ns, CLIENT_ADDRESS,
                          datagram->bytes, datagram->length);
    if (one == NULL) return;
    world.nodes[node].frames++;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(datagram->bytes, &offset)) != NULL;) {
        if (head->type != WIRE_REQUEST || answer_here(node, one, (const void *)head)) continue;
        _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
        struct wire_writer writer;
        wire_begin(&writer, frame, sizeof frame, PARTIES_CLUSTER, 0, 0);
        memcpy(wire_add(&writer, WIRE_REQUEST, 0, head->length), head, head->length);
        fake_receive(&world.harness->fake, world.harness->now_ns, node, one->id, frame,
                     wire_finish(&writer));
    }
}

static const char *seal_ticket(void *context, const struct ticket *ticket, uint16_t node,
                               struct handshake_grant *grant) {
    struct acceptor *acceptor = context;
    struct ticket own = *ticket;
    own.origin.issuer = 0; // the acceptor has no list of them
    ticket_seal(&acceptor->keys.list[acceptor->keys.count - 1], acceptor->options.cipher,
                &acceptor->random, &own, &grant->ticket);
    return NULL;
}

static void serve_handshake(struct world_node *node, struct sealed_tls *step) {
    const struct handshake_ask ask = {CLIENT_ADDRESS, 1, world_wall_s(), seal_ticket,
                                      node->acceptor};
    struct handshake_outcome outcome;
    if (node->fault == WORLD_ONLY_COOKIES || !handshake_serve(node->server, &ask, step, &outcome))
        return;
    if (node->fault == WORLD_GARBAGE) memset(step->bytes, 'x', sizeof step->bytes);
    world.handshakes += outcome.result != HANDSHAKE_GOES_ON;
    send_to_client(node, 0, step, sizeof *step);
}

static void send_to_node(struct transport *transport, uint64_t now_ns,
                         const struct engine_datagram *sent) {
    uint32_t at = 0;
    while (world.harness->fake.endpoints[at] != sent->endpoint) at++;
    struct world_node *node = &world.nodes[at];
    struct datagram datagram = {.length = sent->length};
    void *bytes = memcpy(datagram.bytes, sent->bytes, sent->length);
    enum sealed_kind kind = sealed_kind_of(bytes, sent->length);
    node->acceptor->wall_s = world_wall_s();
    if (node->fault == WORLD_DOWN) return;
    if (kind == SEALED_KNOCK)
        acceptor_on_knock(node->acceptor, now_ns, CLIENT_ADDRESS, bytes);
    else if (kind == SEALED_TLS_ASK)
        serve_handshake(node, bytes);
    else if (kind == SEALED_OPEN)
        (void)acceptor_on_open(node->acceptor, now_ns, CLIENT_ADDRESS, bytes);
    else
        serve_frame(at, &datagram);
}

// ---------------------------------------------------------------- the client

static void flush(struct transport *transport, uint64_t now_ns) {}

// As conclave_process() does it. A round trip takes a millisecond.
static void step(void) {
    static struct datagram arrived[WORLD_INBOX];
    struct engine_datagram burst[WORLD_INBOX], out;
    struct engine *engine = world.harness->engine;
    uint64_t now_ns = world.harness->now_ns += MS;
    fake_tick(&world.harness->fake, now_ns);
    uint32_t count = world.inbox_count;
    for (uint32_t i = 0; i < count; i++) {
        arrived[i] = world.inbox[i];
        burst[i] = (struct engine_datagram){arrived[i].to, arrived[i].length, arrived[i].bytes};
    }
    world.inbox_count = 0;
    engine_tick(engine, now_ns);
    if (count > 0) count = sealing_receive(world.sealing, now_ns, burst, count);
    for (uint32_t i = 0; i < count; i++) engine_take(engine, now_ns, &burst[i]);
    (void)sealing_tick(world.sealing, now_ns);
    engine_tick(engine, now_ns);
    while (engine_send(engine, now_ns, &out)) sealing_send(world.sealing, now_ns, &out);
}

bool world_until(const int *flag, uint64_t limit_ns) {
    for (uint64_t end_ns = world.harness->now_ns + limit_ns;
         !*flag && world.harness->now_ns < end_ns;)
        step();
    return *flag;
}

void world_run(uint64_t for_ns) {
    (void)world_until(&(int){0}, for_ns);
}

// ---------------------------------------------------------------- files

static void certify(const char *authority, const struct authority_parameters *order,
                    const char *file) {
    if (access(parties_file(authority), F_OK) != 0 &&
        !authority_new(parties_file(authority), PARTIES_CLUSTER, error))
        abort();
    if (!authority_certify(parties_file(authority), order, parties_file("next"), error) ||
        rename(parties_file("next"), parties_file(file)) != 0)
        abort();
}

void world_certify_client(const char *authority, const char *name, uint64_t valid_s) {
    certify(authority, &(struct authority_parameters){name, 0, valid_s}, "client");
}

void world_certify_node(uint32_t node, const char *authority, uint64_t valid_s) {
    uint16_t id = (uint16_t)(node + 1);
    certify(authority, &(struct authority_parameters){NULL, id, valid_s}, "member");
    handshake_server_destroy(world.nodes[node].server);
    world.nodes[node].server = handshake_server_create(
        &(struct handshake_server_options){parties_file("member"), &parties_secrets,
                                           PARTIES_CLUSTER, id},
        error);
    assert(world.nodes[node].server);
}

void world_revoke(void) {
    uint64_t next_s = world_wall_s() + 1;
    while (world_wall_s() < next_s) step();
    world.revoked_s = next_s;
}

// ---------------------------------------------------------------- opening and closing

void world_restart_node(uint32_t at) {
    free(world.nodes[at].acceptor);
    struct acceptor *acceptor = parties_node(&parties_secrets, PARTIES_CLUSTER, (uint8_t)(at + 1));
    acceptor->options.node = (uint16_t)(at + 1);
    acceptor->options.send = send_to_client;
    acceptor->options.context = &world.nodes[at];
    world.nodes[at].acceptor = acceptor;
}

static void open_node(uint32_t at, const char *authority) {
    world_restart_node(at);
    world_certify_node(at, authority, DAY_S);
    world.members.list[world.members.count++] = (struct wire_member){
        .id = (uint16_t)(at + 1), .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
}

static struct engine_options sealed_options(void) {
    struct engine_options options = harness_options();
    options.cluster = PARTIES_CLUSTER;
    options.sealed = true;
    return options;
}

static void open_sealing(void) {
    if (sealing_open(&world.sealing, &world.transport, parties_file("client"), NULL, false,
                     &world.voters, error) != CONCLAVE_OK)
        abort();
    sealing_serve(world.sealing, world.harness->engine);
}

void world_swap_handle(struct world_handle *other) {
    struct world_handle current = {world.harness->engine, world.sealing};
    world.harness->engine = other->engine;
    world.sealing = other->sealing;
    world.inbox_count = 0;
    *other = current;
}

struct world_handle world_add_handle(void) {
    struct engine_options options = sealed_options();
    options.seed = options.nonce = world.harness->now_ns;
    struct world_handle handle = {harness_create_engine(&options, world.harness->now_ns)};
    world_swap_handle(&handle);
    open_sealing();
    return handle;
}

void world_close_handle(struct world_handle handle) {
    sealing_close(handle.sealing, false);
    engine_close(handle.engine);
    free(handle.engine);
}

void world_open_next_handle(void) {
    world_close_handle(world_add_handle());
}

void world_open(const char *authority) {
    static const struct transport_ops ops = {.send = send_to_node, .flush = flush};
    const struct engine_options options = sealed_options();
    world =
        (struct world){harness_open_with(1, &options), .transport.ops = &ops, .members.version = 1};
    world.harness->fake.cluster = PARTIES_CLUSTER;
    world.harness->fake.emit = emit;
    for (uint32_t i = 0; i < FAKE_NODES; i++) open_node(i, authority);
    world_certify_client(authority, "alice", DAY_S);
    open_sealing();
}

void world_close(void) {
    sealing_close(world.sealing, false);
    harness_close(world.harness);
    for (uint32_t i = 0; i < FAKE_NODES; i++) {
        handshake_server_destroy(world.nodes[i].server);
        free(world.nodes[i].acceptor);
    }
    world.harness = NULL;
}
