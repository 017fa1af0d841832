// A million leases, each with a lock, all end at the same moment. And a thousand clients wait for
// one lock. Three complete nodes run in memory, with the messages, replication and state machine of
// production.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "crowd.h"

#define MANY    1000000u
#define TTL_MS  60000u
#define MS      1000000.0
#define WAITERS 1000u
#define BATCH   128u // leases renewed by one request

static const struct machine_limits limits = {.sessions = 64,
                                             .leases = MANY + WAITERS + 1,
                                             .locks = MANY + 1,
                                             .claims = MANY + WAITERS + 1,
                                             .keys = 64,
                                             .pieces = 1024};

struct many {
    uint64_t *leases; // MANY
    uint64_t renewed;
};

static void ask_grant(void *context, uint32_t i, struct crowd_ask *ask) {
    ask->request = (struct wire_request){.op = WIRE_OP_LEASE_GRANT, .amount = TTL_MS};
}
static void take_grant(void *context, uint32_t i, const struct wire_reply *reply) {
    assert_int_equal(reply->status, WIRE_OK);
    ((struct many *)context)->leases[i] = reply->token;
}

static void ask_lock(void *context, uint32_t i, struct crowd_ask *ask) {
    const struct many *many = context;
    ask->request = (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = many->leases[i]};
    snprintf(ask->name, sizeof ask->name, "orders/book-%020u", i);
}
static void take_lock(void *context, uint32_t i, const struct wire_reply *reply) {
    assert_int_equal(reply->status, WIRE_OK);
}

static void ask_renewal(void *context, uint32_t i, struct crowd_ask *ask) {
    const struct many *many = context;
    uint32_t count = MANY - i * BATCH < BATCH ? MANY - i * BATCH : BATCH;
    ask->request = (struct wire_request){.op = WIRE_OP_KEEPALIVE_MANY,
                                         .value_length = (uint16_t)(count * sizeof(uint64_t))};
    memcpy(ask->value, many->leases + i * BATCH, count * sizeof(uint64_t));
}
static void take_renewal(void *context, uint32_t i, const struct wire_reply *reply) {
    struct many *many = context;
    assert_int_equal(reply->status, WIRE_OK);
    many->renewed +=
        (uint32_t)(__builtin_popcountll(reply->token) + __builtin_popcountll(reply->amount));
}

static uint32_t leases_left(struct crowd *crowd) {
    return machine_sizes(node_machine(crowd_leader(crowd))).leases;
}

static void a_million_leases_end_at_once(struct crowd *crowd) {
    struct many many = {.leases = calloc(MANY, sizeof(uint64_t))};
    assert_non_null(many.leases);
    crowd_ask_all(crowd, MANY, ask_grant, take_grant, &many);
    crowd_ask_all(crowd, MANY, ask_lock, take_lock, &many);
    uint64_t from_ns = crowd_now_ns(crowd);
    crowd_ask_all(crowd, (MANY + BATCH - 1) / BATCH, ask_renewal, take_renewal, &many);
    uint64_t renewing_ns = crowd_now_ns(crowd) - from_ns;
    assert_int_equal(many.renewed, MANY);
    assert_int_equal(leases_left(crowd), MANY);
    uint64_t term = raft_term(node_raft(crowd_leader(crowd)));

    crowd_measure(crowd);
    while (leases_left(crowd) == MANY) crowd_skip(crowd, 1000000);
    from_ns = crowd_now_ns(crowd);
    while (leases_left(crowd) > 0) crowd_round(crowd);
    uint64_t ending_ns = crowd_now_ns(crowd) - from_ns;
    crowd_skip(crowd, 1000000000); // all followers apply it too
    struct crowd_measures measures = crowd_measures(crowd);
    printf("%u leases with a lock each: renewed together in %.0f ms, ended together in %.0f ms "
           "(three nodes on one core); longest round %.2f ms, longest silence of the leader "
           "%.1f ms at a heartbeat of %.0f ms\n",
           MANY, (double)renewing_ns / MS, (double)ending_ns / MS,
           (double)measures.longest_round_ns / MS, (double)measures.longest_silence_ns / MS,
           CROWD_HEARTBEAT_NS / MS);
    assert_int_equal(raft_term(node_raft(crowd_leader(crowd))), term); // no election
    assert_true(measures.longest_silence_ns < 2 * CROWD_HEARTBEAT_NS); // no heartbeat missed
    struct machine_sizes sizes = machine_sizes(node_machine(crowd_leader(crowd)));
    assert_true(sizes.locks == 0 && sizes.claims == 0);
    free(many.leases);
}

struct queue {
    uint64_t leases[WAITERS + 1];
    uint64_t token, lease; // of the holder
};

static void take_queued_grant(void *context, uint32_t i, const struct wire_reply *reply) {
    assert_int_equal(reply->status, WIRE_OK);
    ((struct queue *)context)->leases[i] = reply->token;
}
static void ask_gate(void *context, uint32_t i, struct crowd_ask *ask) {
    const struct queue *queue = context;
    ask->request = (struct wire_request){
        .op = WIRE_OP_LOCK_ACQUIRE, .lease = queue->leases[i], .amount = WIRE_WAIT_FOREVER};
    strcpy(ask->name, "gate");
}
static void take_gate(void *context, uint32_t i, const struct wire_reply *reply) {
    struct queue *queue = context;
    if (reply->status == WIRE_QUEUED) return;
    assert_int_equal(reply->status, WIRE_OK);
    queue->token = reply->token;
    queue->lease = queue->leases[i];
}
static void ask_release(void *context, uint32_t i, struct crowd_ask *ask) {
    const struct queue *queue = context;
    ask->request =
        (struct wire_request){.op = WIRE_OP_RELEASE, .lease = queue->lease, .token = queue->token};
    strcpy(ask->name, "gate");
}
static void take_release(void *context, uint32_t i, const struct wire_reply *reply) {
    assert_int_equal(reply->status, WIRE_OK);
}

// No herd effect (Hunt et al., ZooKeeper, USENIX ATC'10, 2.4): exactly one of a thousand is told.
static void each_release_wakes_one_of_a_thousand(struct crowd *crowd) {
    struct queue queue = {0};
    crowd_ask_all(crowd, WAITERS + 1, ask_grant, take_queued_grant, &queue);
    crowd_ask_all(crowd, WAITERS + 1, ask_gate, take_gate, &queue);
    uint64_t frames = 0;
    for (uint32_t i = 0; i < WAITERS; i++) {
        crowd_measure(crowd);
        crowd_ask_all(crowd, 1, ask_release, take_release, &queue);
        for (uint32_t k = 0; k < 8; k++) crowd_round(crowd); // everything else that it caused
        struct crowd_measures measures = crowd_measures(crowd);
        assert_int_equal(measures.events, 1);
        assert_int_equal(measures.replies, 1);
        assert_true(measures.event_token > queue.token);
        queue.token = measures.event_token;
        queue.lease = measures.event_lease;
        frames += measures.node_frames;
    }
    printf("%u waiters: each release woke one; a hand-over took 1 request, 1 reply, 1 event and "
           "%.1f frames between nodes\n",
           WAITERS, (double)frames / WAITERS);
}

static void a_million(void **state) {
    (void)state;
    struct crowd *crowd = crowd_open(&limits);
    each_release_wakes_one_of_a_thousand(crowd);
    crowd_skip(crowd, (TTL_MS + 5000) * 1000000ull); // these leases end
    a_million_leases_end_at_once(crowd);
    crowd_close(crowd);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_million)};
    return cmocka_run_group_tests_name("million", tests, NULL, NULL);
}
