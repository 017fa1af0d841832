// See lease.h.
#include "lease.h"

#include <sys/random.h>

#include "commit/job.h"
#include "mirror/names.h"

#define TTL_S_MIN 2 // as in etcd with its default timing

const struct version *lease_find_key(const struct mirror *mirror, int64_t id) {
    struct stored_name name = names_of_lease(mirror_prefix(mirror), id);
    return mirror_get_internal(mirror, stored_bytes(&name));
}

uint64_t lease_find_usable(const struct mirror *mirror, int64_t id) {
    const struct version *key = lease_find_key(mirror, id);
    return key != NULL && key->lease == names_read_number(version_value(key)) ? key->lease : 0;
}

uint8_t lease_flags(const struct upstream *upstream) {
    return upstream->keyspace->barrier.level >= FEATURE_PATIENT_LEASES ? WIRE_LEASE_PATIENT : 0;
}

// ---------------------------------------------------------------- granting

struct grant_job {
    struct job job;
    int64_t id, ttl_s;
    uint64_t lease;
    bool exists;
    lease_granted_fn *done;
    void *context;
};

static void plan_grant(struct job *job) {
    struct grant_job *grant = (struct grant_job *)job;
    struct stored_name name = names_of_lease(mirror_prefix(job->plan.mirror), grant->id);
    grant->exists = plan_read_internal(&job->plan, stored_bytes(&name)) != NULL;
    if (grant->exists) return;
    uint8_t room[sizeof grant->lease + WIRE_IDENTITY_MAX];
    struct bytes value =
        names_join((struct bytes){(const uint8_t *)&grant->lease, sizeof grant->lease},
                   bytes_of_text(job->upstream->identity), room, sizeof room);
    plan_put(&job->plan, stored_bytes(&name), value, grant->lease, CONCLAVE_STEP_INTERNAL);
}

// If the revocation gets lost, the lease runs out.
static void finish_grant(struct job *job, uint16_t status) {
    g_autofree struct grant_job *grant = (struct grant_job *)job;
    enum etcd_error error = status != WIRE_OK ? etcd_error_of(status)
                            : grant->exists   ? ETCD_LEASE_EXISTS
                                              : ETCD_OK;
    if (error == ETCD_LEASE_NOT_FOUND) error = ETCD_TIMEOUT; // it has run out already
    const struct engine_call revoke = {.op = WIRE_OP_LEASE_REVOKE, .lease = grant->lease};
    if (error != ETCD_OK && grant->lease != 0)
        (void)upstream_call(job->upstream, &revoke, NULL, NULL);
    grant->done(grant->context, error, grant->id, grant->ttl_s);
}

static void take_lease(void *context, const struct engine_result *result) {
    struct grant_job *grant = context;
    grant->job.upstream->was_full |= result->status == WIRE_FULL;
    if (result->status != WIRE_OK) {
        finish_grant(&grant->job, result->status);
        return;
    }
    grant->lease = result->new_lease;
    job_run(&grant->job);
}

static int64_t draw_id(void) {
    uint64_t id = 0;
    while (id >> 1 == 0) (void)!getrandom(&id, sizeof id, 0);
    return (int64_t)(id >> 1);
}

void lease_grant_id(struct upstream *upstream, int64_t id, int64_t ttl_s, lease_granted_fn *done,
                    void *context) {
    struct grant_job *grant = g_new(struct grant_job, 1);
    *grant =
        (struct grant_job){{upstream, plan_grant, finish_grant},
                           .id = id != 0 ? id : draw_id(),
                           .ttl_s = CLAMP(ttl_s, TTL_S_MIN, (int64_t)(WIRE_LONG_TTL_MS_MAX / 1000)),
                           .done = done,
                           .context = context};
    const struct engine_call call = {.op = WIRE_OP_LEASE_GRANT,
                                     .mode = lease_flags(upstream),
                                     .ttl_ms = (uint64_t)grant->ttl_s * 1000};
    uint16_t status = upstream_call(upstream, &call, take_lease, grant);
    if (status != WIRE_OK) finish_grant(&grant->job, status);
}

// ---------------------------------------------------------------- requests about a lease

struct lease_request {
    struct upstream *upstream;
    uint16_t op;
    int64_t id;
    lease_done_fn *done;
    void *context;
    bool synced;
    struct upstream_wait wait;
};

static void attempt(void *context, uint16_t status);

// The mirror may be out of date. So a lease is missing only if it is still missing behind a barrier.
static void finish_sending(struct lease_request *sending, uint16_t status,
                           const struct engine_result *result) {
    enum etcd_error error = etcd_error_of(status);
    if (error == ETCD_LEASE_NOT_FOUND && !sending->synced) {
        sending->synced = true;
        sending->wait = (struct upstream_wait){.done = attempt, .context = sending};
        upstream_sync(sending->upstream, &sending->wait);
        return;
    }
    sending->done(sending->context, error, sending->id, error == ETCD_OK ? result : NULL);
    g_free(sending);
}

static void take_answer(void *context, const struct engine_result *result) {
    finish_sending(context, result->status, result);
}

static void attempt(void *context, uint16_t status) {
    struct lease_request *sending = context;
    const struct mirror *mirror = sending->upstream->keyspace->mirror;
    const struct version *key = lease_find_key(mirror, sending->id);
    const struct engine_call call = {.op = sending->op, .lease = key != NULL ? key->lease : 0};
    if (status == WIRE_OK)
        status = call.lease != 0 ? upstream_call(sending->upstream, &call, take_answer, sending)
                                 : WIRE_NO_LEASE;
    if (status != WIRE_OK) finish_sending(sending, status, NULL);
}

void lease_send(struct upstream *upstream, uint16_t op, int64_t id, lease_done_fn *done,
                void *context) {
    struct lease_request *sending = g_new(struct lease_request, 1);
    *sending = (struct lease_request){upstream, op, id, done, context};
    attempt(sending, WIRE_OK);
}
