#include "harness.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "parts.h"
#include "wire.h"

uint64_t harness_random(struct harness *harness) {
    uint64_t z = harness->random += 0x9e3779b97f4a7c15ull;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

static bool chance(struct harness *harness, uint32_t percent) {
    return harness_random(harness) % 100 < percent;
}

static void fly(struct harness *harness, bool to_client, uint32_t node, uint64_t from,
                const void *bytes, uint32_t length) {
    uint32_t copies = chance(harness, harness->loss) ? 0 : 1;
    if (chance(harness, harness->duplication)) copies++;
    bool is_full = harness->line_free_ns > harness->now_ns + harness->line_queue_ns;
    if (!to_client && harness->line_queue_ns != 0 && is_full) return;
    for (; copies > 0; copies--) {
        struct flight *flight = harness->flights;
        while (flight->used) flight++;
        assert(flight < harness->flights + FLIGHT_MAX);
        flight->used = true;
        flight->to_client = to_client;
        flight->node = node;
        flight->from = from;
        flight->length = length;
        flight->arrive_ns =
            harness->now_ns + harness->latency_ns + (to_client ? 0 : harness->uplink_ns);
        if (!to_client && harness->byte_ns != 0) {
            harness->line_free_ns =
                max_u64(harness->line_free_ns, harness->now_ns) + length * harness->byte_ns;
            flight->arrive_ns += harness->line_free_ns - harness->now_ns;
        }
        if (chance(harness, harness->reorder)) {
            flight->arrive_ns += harness_random(harness) % (20 * harness->latency_ns);
        }
        memcpy(flight->bytes, bytes, length);
    }
}

static void emit(void *context, uint32_t node, uint64_t to, const void *bytes, uint32_t length) {
    struct harness *harness = context;
    assert(to == CLIENT_ADDRESS);
    fly(harness, true, node, harness->fake.endpoints[node], bytes, length);
}

void harness_inject(struct harness *harness, uint64_t from, const void *bytes, uint32_t length) {
    fly(harness, true, FAKE_NOBODY, from, bytes, length);
}

static void ignore_notice(void *context, const struct engine_user *user, uint64_t hold,
                          uint64_t token, enum wire_status_code reason) {}

struct engine_options harness_options(void) {
    struct engine_options options = {
        .endpoint_count = FAKE_NODES,
        .cluster = FAKE_CLUSTER,
        .groups = 1,
        .nonce = 0x5eed,
        .timeout_ns = 5 * SECOND,
        .operations = 64,
        .leases = 8,
        .locks = 32,
        .watches = 8,
        .tell_user = ignore_notice,
        .allocate = malloc,
        .release = free,
    };
    for (uint32_t i = 0; i < FAKE_NODES; i++) {
        options.endpoints[i] = wire_endpoint_encode(0x0a000001 + i, 7100);
    }
    return options;
}

struct engine *harness_create_engine(const struct engine_options *options, uint64_t now_ns) {
    size_t bytes = ROUND_UP(engine_bytes(options), 64);
    void *memory = aligned_alloc(64, bytes);
    assert(memory);
    return engine_create(memset(memory, 0, bytes), options, now_ns);
}

struct harness *harness_open_with(uint64_t seed, const struct engine_options *given) {
    struct engine_options options = *given;
    struct engine_options standard = harness_options();
    struct harness *harness = calloc(1, sizeof *harness);
    assert(harness);
    harness->now_ns = 1000 * SECOND;
    harness->random = seed;
    harness->latency_ns = MS;
    options.seed = seed;
    harness->engine = harness_create_engine(&options, harness->now_ns);
    harness->fake.cluster = FAKE_CLUSTER;
    harness->fake.now_ns = harness->now_ns;
    fake_open(&harness->fake, 100);
    memcpy(harness->fake.endpoints, standard.endpoints, sizeof harness->fake.endpoints);
    harness->fake.emit = emit;
    harness->fake.context = harness;
    return harness;
}

struct harness *harness_open(uint64_t seed) {
    struct engine_options options = harness_options();
    return harness_open_with(seed, &options);
}

void harness_stop_early_copies(struct harness *harness) {
    harness->engine->requests.early.credit = INT32_MIN;
}

void harness_close(struct harness *harness) {
    engine_close(harness->engine);
    fake_close(&harness->fake);
    free(harness->engine);
    free(harness);
}

static void look(struct harness *harness, uint32_t node, const struct engine_datagram *datagram) {
    uint32_t offset = 0;
    for (const void *request; harness->watch && (request = wire_next(datagram->bytes, &offset));)
        harness->watch(harness, node, request);
}

static void check_engine(const struct engine *engine) {
    const char *broken = engine->requests.closed ? NULL : engine_check(engine);
    if (broken == NULL) return;
    (void)fprintf(stderr, "an invariant of the engine is broken: %s\n", broken);
    abort();
}

static void pump(struct harness *harness) {
    engine_tick(harness->engine, harness->now_ns);
    struct engine_datagram datagram;
    while (engine_send(harness->engine, harness->now_ns, &datagram)) {
        harness->sent++;
        if (datagram.joins && harness->loses_gso) continue;
        for (uint32_t node = 0; node < FAKE_NODES; node++) {
            if (harness->fake.endpoints[node] != datagram.endpoint) continue;
            look(harness, node, &datagram);
            fly(harness, false, node, CLIENT_ADDRESS, datagram.bytes, datagram.length);
        }
    }
    // Large engines take long to check.
    if (harness->pumps++ % (1 + harness->engine->requests.request_count / 64) == 0)
        check_engine(harness->engine);
}

static void arrive(struct harness *harness, struct flight *flight) {
    struct flight copy = *flight;
    flight->used = false;
    if (copy.node < FAKE_NODES && harness->cut[copy.node]) return;
    if (!copy.to_client) {
        fake_receive(&harness->fake, harness->now_ns, copy.node, copy.from, copy.bytes,
                     copy.length);
    } else if (!harness->deaf) {
        engine_receive(harness->engine, harness->now_ns, copy.from, copy.bytes, copy.length);
    }
}

// Goes on to the next event, or to `end_ns`.
static void step(struct harness *harness, uint64_t end_ns) {
    pump(harness);
    struct flight *next = NULL;
    for (uint32_t i = 0; i < FLIGHT_MAX; i++) {
        struct flight *flight = &harness->flights[i];
        if (flight->used && (!next || flight->arrive_ns < next->arrive_ns)) next = flight;
    }
    uint64_t then_ns = engine_next_timeout(harness->engine);
    uint64_t grain_ns = harness->now_ns + MS; // the cluster ticks every millisecond
    if (grain_ns < then_ns) then_ns = grain_ns;
    if (end_ns < then_ns) then_ns = end_ns;
    if (next && next->arrive_ns <= then_ns) then_ns = next->arrive_ns;
    if (then_ns > harness->now_ns) harness->now_ns = then_ns;
    fake_tick(&harness->fake, harness->now_ns);
    if (next && next->arrive_ns <= harness->now_ns) arrive(harness, next);
    pump(harness);
}

void harness_run(struct harness *harness, uint64_t for_ns) {
    uint64_t end_ns = harness->now_ns + for_ns;
    while (harness->now_ns < end_ns) step(harness, end_ns);
}

bool harness_until(struct harness *harness, const int *flag, uint64_t limit_ns) {
    uint64_t end_ns = harness->now_ns + limit_ns;
    while (!*flag && harness->now_ns < end_ns) step(harness, end_ns);
    return *flag != 0;
}

uint64_t harness_keep(struct harness *harness, uint64_t ttl_ms) {
    struct outcome outcome = {0};
    struct engine_lease_options keep = {.ttl_ms = ttl_ms};
    uint16_t status =
        engine_lease_keep(harness->engine, harness->now_ns, &keep, outcome_done, &outcome);
    bool told = status == WIRE_OK && harness_until(harness, &outcome.told, 10 * SECOND);
    assert(told && outcome.result.status == WIRE_OK);
    (void)told;
    return outcome.result.lease;
}

void outcome_done(void *context, const struct engine_result *result) {
    struct outcome *outcome = context;
    assert(!outcome->told); // exactly once
    outcome->told = 1;
    outcome->result = *result;
    if (outcome->harness) outcome->when_ns = outcome->harness->now_ns;
}

uint16_t harness_grant(struct harness *h, struct outcome *outcome) {
    struct engine_call call = {.op = WIRE_OP_LEASE_GRANT, .amount = 60000};
    return engine_start(h->engine, h->now_ns, &call, outcome_done, outcome);
}

uint64_t harness_must_grant(struct harness *h) {
    struct outcome outcome = {0};
    uint16_t started = harness_grant(h, &outcome);
    bool told = started == WIRE_OK && harness_until(h, &outcome.told, SECOND);
    assert(told && outcome.result.status == WIRE_OK);
    (void)told;
    return outcome.result.token;
}

uint64_t harness_held(const struct harness *harness, uint8_t space, const char *name) {
    const struct engine_locks *locks = &harness->engine->locks;
    const struct name_view wanted = name_view(space, name, (uint32_t)strlen(name));
    uint64_t token = 0;
    for (uint32_t i = 0; i < locks->requests->options.locks; i++) {
        const struct engine_grant *grant = &locks->grants[i];
        bool is_listed = grant->state == GRANT_OPEN || grant->state == GRANT_CLOSED;
        if (!is_listed || grant->depth == 0 || !name_is(&grant->name, wanted)) continue;
        if (lease_remaining_ns(locks, harness->now_ns, grant->lease) > 0)
            token = max_u64(token, grant->token);
    }
    return token;
}
