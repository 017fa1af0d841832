// Grants, finds and revokes leases that clients know by an id of their protocol. See leases.h.
#include "leases.h"

#include <sys/random.h>

#include "job.h"

const struct version *lease_find_key(const struct mirror *mirror, struct lease_name name) {
    struct stored_name stored = names_of_lease(mirror_prefix(mirror), name);
    return mirror_get_internal(mirror, stored_bytes(&stored));
}

uint64_t lease_find_usable(const struct mirror *mirror, struct lease_name name) {
    const struct version *key = lease_find_key(mirror, name);
    return key != NULL && key->lease == names_read_number(version_value(key)) ? key->lease : 0;
}

struct bytes lease_record(const struct version *key) {
    return bytes_after(version_value(key), MIN(key->length, sizeof key->lease));
}

const struct version *lease_plan_read(struct plan *plan, struct lease_name name) {
    struct stored_name stored = names_of_lease(mirror_prefix(plan->mirror), name);
    return plan_read_internal(plan, stored_bytes(&stored));
}

void lease_plan_record(struct plan *plan, struct lease_name name, uint64_t lease,
                       struct bytes record) {
    struct stored_name stored = names_of_lease(mirror_prefix(plan->mirror), name);
    uint8_t room[WIRE_VALUE_MAX];
    struct bytes value = names_join((struct bytes){(const uint8_t *)&lease, sizeof lease}, record,
                                    room, sizeof room);
    plan_put(plan, stored_bytes(&stored), value, lease, CONCLAVE_STEP_INTERNAL);
}

int64_t lease_draw_id(void) {
    uint64_t id = 0;
    while (id >> 1 == 0) (void)!getrandom(&id, sizeof id, 0);
    return (int64_t)(id >> 1);
}

// ---------------------------------------------------------------- granting

struct grant_job {
    struct job job;
    struct lease_name name;
    uint64_t ttl_ms, lease;
    struct bytes *record;
    bool exists;
    lease_granted_fn *done;
    void *context;
};

static void plan_grant(struct job *job) {
    struct grant_job *grant = (struct grant_job *)job;
    grant->exists = lease_plan_read(&job->plan, grant->name) != NULL;
    if (!grant->exists) lease_plan_record(&job->plan, grant->name, grant->lease, *grant->record);
}

// If the revocation gets lost, the lease runs out.
static void finish_grant(struct job *job, enum wire_status_code status) {
    g_autofree struct grant_job *grant = (struct grant_job *)job;
    if (status == WIRE_OK && grant->exists) status = WIRE_CONFLICT;
    if (lease_is_gone(status)) status = ENGINE_TIMEOUT; // it has run out already
    const struct engine_call revoke = {.op = WIRE_OP_LEASE_REVOKE, .lease = grant->lease};
    if (status != WIRE_OK && grant->lease != 0)
        (void)upstream_call(job->upstream, &revoke, NULL, NULL);
    g_free(grant->record);
    grant->done(grant->context, status, grant->name.id, grant->ttl_ms);
}

static void on_lease(void *context, const struct engine_result *result) {
    struct grant_job *grant = context;
    grant->job.upstream->was_full |= result->status == WIRE_FULL;
    if (result->status != WIRE_OK) {
        finish_grant(&grant->job, result->status);
        return;
    }
    grant->lease = result->new_lease;
    job_run(&grant->job);
}

void lease_grant_named(struct upstream *upstream, const struct lease_parameters *parameters,
                       lease_granted_fn *done, void *context) {
    struct grant_job *grant = g_new(struct grant_job, 1);
    *grant = (struct grant_job){
        {upstream, plan_grant, finish_grant},     parameters->name, parameters->ttl_ms,
        .record = bytes_copy(parameters->record), .done = done,     .context = context};
    char note[WIRE_NOTE_MAX]; // no process, user and program
    int length = parameters->host == NULL
                     ? 0
                     : g_snprintf(note, sizeof note, "%c%s%c%c%c%s", 0, parameters->host, 0, 0, 0,
                                  parameters->title);
    const struct engine_call call = {.op = WIRE_OP_LEASE_GRANT,
                                     .mode = WIRE_LEASE_PAUSABLE,
                                     .value = note,
                                     .value_length = (uint16_t)length,
                                     .ttl_ms = parameters->ttl_ms};
    enum wire_status_code status = upstream_call(upstream, &call, on_lease, grant);
    if (status != WIRE_OK) finish_grant(&grant->job, status);
}

// ---------------------------------------------------------------- requests about a lease

struct lease_request {
    struct upstream *upstream;
    uint16_t op;
    struct lease_name name;
    lease_done_fn *done;
    void *context;
    bool synced;
    struct upstream_wait wait;
};

static void attempt(void *context, enum wire_status_code status);

// The mirror may be out of date. So a lease counts as missing only after a barrier.
static void finish_sending(struct lease_request *sending, enum wire_status_code status,
                           const struct engine_result *result) {
    if (lease_is_gone(status) && !sending->synced) {
        sending->synced = true;
        sending->wait = (struct upstream_wait){.done = attempt, .context = sending};
        upstream_sync(sending->upstream, &sending->wait);
        return;
    }
    sending->done(sending->context, status, sending->name.id, status == WIRE_OK ? result : NULL);
    g_free(sending);
}

static void on_answer(void *context, const struct engine_result *result) {
    finish_sending(context, result->status, result);
}

static void attempt(void *context, enum wire_status_code status) {
    struct lease_request *sending = context;
    const struct mirror *mirror = sending->upstream->keyspace->mirror;
    const struct version *key = lease_find_key(mirror, sending->name);
    const struct engine_call call = {.op = sending->op, .lease = key != NULL ? key->lease : 0};
    if (status == WIRE_OK)
        status = call.lease != 0 ? upstream_call(sending->upstream, &call, on_answer, sending)
                                 : WIRE_NO_LEASE;
    if (status != WIRE_OK) finish_sending(sending, status, NULL);
}

void lease_send(struct upstream *upstream, uint16_t op, struct lease_name name, lease_done_fn *done,
                void *context) {
    struct lease_request *sending = g_new(struct lease_request, 1);
    *sending = (struct lease_request){upstream, op, name, done, context};
    attempt(sending, WIRE_OK);
}
