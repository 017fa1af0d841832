// Renewals of many leases: beside other work, without a mirror, and across an outage.
#include "commit/leases.h"
#include "common/metrics.h"
#include "gateways.h"
#include "service.h"

#define LEASES 60u // their ids count from 1
#define COPIES 5u  // of each renewal in a round
#define TTL_S  2

static struct {
    uint32_t open;
    uint32_t succeeded, missing, denied, timed_out;
} told;

// The simulated cluster has no identities, so this lease only seems to be another's.
static struct {
    uint64_t lease;
    engine_done_fn done;
} foreign;

static void deny(void *context, const struct engine_result *result) {
    foreign.done(context, &(struct engine_result){.op = result->op, .status = WIRE_DENIED});
}

static bool grants_like_level_12; // whose stored leases are not pausable

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(engine_start) __real_engine_start, __wrap_engine_start;
enum wire_status_code __wrap_engine_start(struct engine *engine, uint64_t now_ns,
                                          const struct engine_call *call, engine_done_fn done,
                                          void *context) {
    if (grants_like_level_12 && call->op == WIRE_OP_LEASE_GRANT) {
        struct engine_call plain = *call;
        plain.mode = 0;
        return __real_engine_start(engine, now_ns, &plain, done, context);
    }
    bool is_denied = foreign.lease != 0 && call->lease == foreign.lease;
    for (size_t i = 0;
         call->op == WIRE_OP_KEEPALIVE_MANY && i < call->value_length / sizeof(uint64_t); i++)
        is_denied |= ((const uint64_t *)call->value)[i] == foreign.lease;
    if (is_denied) foreign.done = done;
    return __real_engine_start(engine, now_ns, call, is_denied ? deny : done, context);
}
// NOLINTEND(bugprone-reserved-identifier)

static void step(struct world *world) {
    scenario_step(world->scenario);
    truth_step(world);
    for (uint32_t i = 0; i < HOSTS; i++) host_step(&world->hosts[i]);
}

static void run_for(struct world *world, uint64_t ms) {
    for (uint64_t end_ns = world->sim->now_ns + ms * SIM_MS; world->sim->now_ns < end_ns;)
        step(world);
}

static void await_answers(struct world *world) {
    for (uint64_t end_ns = world->sim->now_ns + 2000 * SIM_MS; told.open > 0; step(world))
        RULE(world, world->sim->now_ns < end_ns, "%u requests about leases get no answer",
             told.open);
}

static void take_answer(void *world, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    enum etcd_error error = etcd_error_of(status);
    RULE((struct world *)world, error != ETCD_OK || ttl_ms == (uint64_t)(TTL_S + id % 2) * 1000,
         "a lease has another TTL");
    told.open--;
    told.succeeded += error == ETCD_OK;
    told.missing += error == ETCD_LEASE_NOT_FOUND;
    told.denied += error == ETCD_PERMISSION_DENIED;
    told.timed_out += error == ETCD_TIMEOUT;
}

static void take_revoked(void *world, enum wire_status_code status, int64_t id,
                         const struct engine_result *result) {
    told.open--;
}

static void grant_id(struct host *host, int64_t id) {
    told.open++;
    lease_grant_id(&host->upstream, id, TTL_S + id % 2, NULL, take_answer, host->world);
    await_answers(host->world);
}

static void revoke_id(struct host *host, int64_t id) {
    told.open++;
    lease_send(&host->upstream, WIRE_OP_LEASE_REVOKE, names_of_etcd(id), take_revoked, NULL);
    await_answers(host->world);
}

// Renews the first `leases`, and returns the number of requests for that.
static uint64_t renew(struct host *host, uint32_t leases, uint32_t copies) {
    uint64_t before = metrics[COUNT_RENEWAL_REQUESTS] + metrics[COUNT_RENEWAL_LOOKUPS];
    guint waiting = host->upstream.backlog.length;
    told = (__typeof__(told)){.open = leases * copies};
    for (uint32_t i = 0; i < leases * copies; i++)
        renewals_start(host->keyspace.renewals, &host->upstream, names_of_etcd(1 + i % leases),
                       take_answer, host->world);
    RULE(host->world, host->upstream.backlog.length <= waiting,
         "a renewal waits behind other work");
    await_answers(host->world);
    return metrics[COUNT_RENEWAL_REQUESTS] + metrics[COUNT_RENEWAL_LOOKUPS] - before;
}

static void play_beside_other_work(struct world *world, struct host *host) {
    const struct engine_call put = {WIRE_OP_PUT, .name = "busy", .name_length = 4};
    (void)renew(host, LEASES, 1);
    while (engine_start(host->engine, world->sim->now_ns, &put, NULL, NULL) == WIRE_OK) continue;
    uint64_t requests = renew(host, LEASES, COPIES);
    RULE(world, told.succeeded == LEASES * COPIES, "puts make renewals fail");
    RULE(world, requests <= 8, "renewals share no requests");
}

static void play_with_ended_leases(struct world *world, struct host *host, struct host *loading) {
    revoke_id(host, 7);
    (void)renew(host, LEASES, COPIES);
    RULE(world, told.succeeded == (LEASES - 1) * COPIES && told.missing == COPIES,
         "a revoked lease is renewed, or spoils others");
    (void)renew(loading, LEASES, 1);
    GIVEN(world->scenario, !mirror_state(loading->keyspace.mirror)->open);
    RULE(world, told.succeeded == LEASES - 1 && told.missing == 1, "renewals need the mirror");
    grant_id(host, 7);
    run_for(world, 20);
    (void)renew(host, 7, 1);
    syncer_stop(host->syncer); // its mirror stays as it is
    loading->tick_ns = 0;
    run_for(world, 100);
    revoke_id(loading, 7);
    grant_id(loading, 7);
    (void)renew(host, LEASES, 1);
    RULE(world, told.succeeded == LEASES, "a mirror that is out of date ends a lease");
    revoke_id(loading, 8);
    (void)renew(host, LEASES, 1);
    RULE(world, told.missing == 1, "a mirror that is out of date keeps a lease");
    grant_id(loading, 8);
}

static void play_with_a_foreign_lease(struct world *world, struct host *host) {
    foreign.lease = lease_find_usable(host->keyspace.mirror, names_of_etcd(LEASES));
    (void)renew(host, LEASES, 1);
    RULE(world, told.succeeded == LEASES - 1 && told.denied == 1,
         "another's lease spoils renewals");
    foreign.lease = 0;
}

// Lease 2 was not pausable until its first renewal. The last lease is new, and the one before it
// was never granted.
static void play_outage(struct world *world, struct host *host) {
    struct scenario *s = world->scenario;
    uint16_t leader = scenario_leader(s);
    grant_id(host, LEASES + 2);
    for (uint16_t id = 1; id <= 3; id++)
        if (id != leader) scenario_crash(s, id, ALL_LANDS);
    run_for(world, 200);
    (void)renew(host, LEASES + 1, COPIES);
    RULE(world, told.timed_out == (LEASES + 1) * COPIES, "a renewal succeeds without a majority");
    run_for(world, TTL_S * 1000);
    for (uint16_t id = 1; id <= 3; id++)
        if (id != leader) scenario_restart(s, id);
    scenario_elect(s, leader);
    run_for(world, 1000);
    (void)renew(host, LEASES + 2, 1);
    RULE(world, told.succeeded == LEASES + 1 && told.missing == 1, "an outage ends %u leases",
         told.missing - 1);
}

void renewing_play(struct world *world) {
    struct host *first = &world->hosts[0], *second = &world->hosts[1];
    second->tick_ns = UINT64_MAX;
    while (!host_serves(first)) step(world);
    (void)renewals_hold(&first->keyspace);
    (void)renewals_hold(&second->keyspace);
    for (int64_t id = 1; id <= LEASES; id++) {
        grants_like_level_12 = id == 2;
        grant_id(first, id);
    }
    play_beside_other_work(world, first);
    play_with_a_foreign_lease(world, first);
    play_with_ended_leases(world, first, second);
    play_outage(world, second);
    renewals_let_go(&first->keyspace);
    renewals_let_go(&second->keyspace);
}
