// See lease.h. This file also has the methods of the service Lease, apart from the renewals.
#include "lease.h"

#include <sys/random.h>

#include "commit/job.h"
#include "mirror/names.h"
#include "view.h"

#define TTL_S_MIN 2 // as in etcd with its default timing
#define TTL_S_MAX 9000000000

static const struct version *find_key(const struct mirror *mirror, int64_t id) {
    struct stored_name name = names_of_lease(mirror_prefix(mirror), id);
    return mirror_get_internal(mirror, stored_bytes(&name));
}

uint64_t lease_find_usable(const struct mirror *mirror, int64_t id) {
    const struct version *key = find_key(mirror, id);
    return key != NULL && key->lease == names_read_number(version_value(key)) ? key->lease : 0;
}

// ---------------------------------------------------------------- granting

struct grant {
    struct job job;
    int64_t id, ttl_s;
    uint64_t lease;
    bool exists;
    lease_granted_fn *done;
    void *context;
};

static void plan_grant(struct job *job) {
    struct grant *grant = (struct grant *)job;
    struct stored_name name = names_of_lease(mirror_prefix(job->plan.mirror), grant->id);
    grant->exists = plan_read_internal(&job->plan, stored_bytes(&name)) != NULL;
    if (grant->exists) return;
    uint8_t room[sizeof grant->lease + WIRE_IDENTITY_MAX];
    struct bytes value =
        names_join((struct bytes){(const uint8_t *)&grant->lease, sizeof grant->lease},
                   bytes_of_text(job->link->identity), room, sizeof room);
    plan_put(&job->plan, stored_bytes(&name), value, grant->lease, CONCLAVE_STEP_INTERNAL);
}

// If the revocation gets lost, the lease runs out.
static void finish_grant(struct job *job, uint16_t status) {
    g_autofree struct grant *grant = (struct grant *)job;
    enum etcd_error error = status != WIRE_OK ? etcd_error_of(status)
                            : grant->exists   ? ETCD_LEASE_EXISTS
                                              : ETCD_OK;
    if (error == ETCD_LEASE_NOT_FOUND) error = ETCD_TIMEOUT; // it has run out already
    const struct engine_call revoke = {.op = WIRE_OP_LEASE_REVOKE, .lease = grant->lease};
    if (error != ETCD_OK && grant->lease != 0) (void)link_call(job->link, &revoke, NULL, NULL);
    grant->done(grant->context, error, grant->id, grant->ttl_s);
}

static void take_lease(void *context, const struct engine_result *result) {
    struct grant *grant = context;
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

void lease_grant_id(struct link *link, int64_t id, int64_t ttl_s, lease_granted_fn *done,
                    void *context) {
    struct grant *grant = g_new(struct grant, 1);
    *grant =
        (struct grant){{link, plan_grant, finish_grant},
                       .id = id != 0 ? id : draw_id(),
                       .ttl_s = CLAMP(ttl_s, TTL_S_MIN, (int64_t)(WIRE_LONG_TTL_MS_MAX / 1000)),
                       .done = done,
                       .context = context};
    const struct engine_call call = {.op = WIRE_OP_LEASE_GRANT,
                                     .ttl_ms = (uint64_t)grant->ttl_s * 1000};
    uint16_t status = link_call(link, &call, take_lease, grant);
    if (status != WIRE_OK) finish_grant(&grant->job, status);
}

static void reply_granted(void *call, enum etcd_error error, int64_t id, int64_t ttl_s) {
    Etcd__ResponseHeader header = etcd_header(rpc_context(call), etcd_revision(rpc_context(call)));
    Etcd__LeaseResponse response = ETCD__LEASE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = ttl_s;
    etcd_answer(call, error, &response.base);
}

void lease_grant_call(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__LeaseGrantRequest *request = (const void *)message;
    if (request->ttl > TTL_S_MAX)
        etcd_finish(call, ETCD_TTL_TOO_LARGE);
    else
        lease_grant_id(rpc_user(call), request->id, request->ttl, reply_granted, call);
}

// ---------------------------------------------------------------- requests about a lease

struct sending {
    struct link *link;
    uint16_t op;
    int64_t id;
    lease_done_fn *done;
    void *context;
    bool synced;
    struct link_wait wait;
};

static void attempt(void *context, uint16_t status);

// The mirror may be out of date. So a lease is missing only if it is still missing behind a barrier.
static void finish_sending(struct sending *sending, uint16_t status,
                           const struct engine_result *result) {
    enum etcd_error error = etcd_error_of(status);
    if (error == ETCD_LEASE_NOT_FOUND && !sending->synced) {
        sending->synced = true;
        sending->wait = (struct link_wait){.done = attempt, .context = sending};
        link_sync(sending->link, &sending->wait);
        return;
    }
    sending->done(sending->context, error, sending->id, error == ETCD_OK ? result : NULL);
    g_free(sending);
}

static void take_answer(void *context, const struct engine_result *result) {
    finish_sending(context, result->status, result);
}

static void attempt(void *context, uint16_t status) {
    struct sending *sending = context;
    const struct mirror *mirror = sending->link->keyspace->mirror;
    const struct version *key = find_key(mirror, sending->id);
    bool renews = sending->op == WIRE_OP_LEASE_KEEPALIVE;
    const struct engine_call call = {.op = sending->op,
                                     .urgent = renews,
                                     .lease = renews        ? lease_find_usable(mirror, sending->id)
                                              : key != NULL ? key->lease
                                                            : 0};
    if (status == WIRE_OK)
        status =
            call.lease != 0 ? link_call(sending->link, &call, take_answer, sending) : WIRE_NO_LEASE;
    if (status != WIRE_OK) finish_sending(sending, status, NULL);
}

void lease_send(struct link *link, uint16_t op, int64_t id, lease_done_fn *done, void *context) {
    struct sending *sending = g_new(struct sending, 1);
    *sending = (struct sending){link, op, id, done, context};
    attempt(sending, WIRE_OK);
}

// The barrier brings the revision in which the lease's keys were deleted.
static void take_revoked(void *call, enum etcd_error error, int64_t id,
                         const struct engine_result *result) {
    if (error == ETCD_OK)
        etcd_sync(call, NULL, etcd_reply_with_header);
    else
        etcd_finish(call, error);
}

void lease_revoke_call(struct rpc_call *call, const ProtobufCMessage *request) {
    lease_send(rpc_user(call), WIRE_OP_LEASE_REVOKE, ((const Etcd__LeaseRequest *)request)->id,
               take_revoked, call);
}

// ---------------------------------------------------------------- reading

// False: the caller may not read one of them.
static bool list_keys(struct rpc_call *call, struct view *view,
                      Etcd__LeaseTimeToLiveResponse *response) {
    const struct version *key = find_key(view->mirror, response->id);
    if (key == NULL) return true;
    g_autoptr(GPtrArray) versions = mirror_keys_of_lease(view->mirror, key->lease);
    response->keys = view_take(view, versions->len * sizeof *response->keys);
    for (; response->n_keys < versions->len; response->n_keys++) {
        const struct version *version = versions->pdata[response->n_keys];
        ProtobufCBinaryData name = response->keys[response->n_keys] = etcd_data(version->key->name);
        if (!link_may(rpc_user(call), WIRE_MAY_READ,
                      view_range(view, name, (ProtobufCBinaryData){0})))
            return false;
    }
    return true;
}

static void reply_with_ttl(struct rpc_call *call, enum etcd_error error, int64_t id,
                           const struct engine_result *result, bool with_keys) {
    const struct etcd *etcd = rpc_context(call);
    struct view view = {etcd->mirror};
    Etcd__ResponseHeader header = etcd_header(etcd, etcd_revision(etcd));
    Etcd__LeaseTimeToLiveResponse response = ETCD__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = -1;
    if (error == ETCD_OK) {
        // The cluster adds a margin for the drift of clocks. etcd never reports the whole TTL.
        response.ttl = (int64_t)min_u64(result->remaining_ms, result->granted_ms - 1) / 1000;
        response.grantedttl = (int64_t)result->granted_ms / 1000;
        if (with_keys && !list_keys(call, &view, &response)) error = ETCD_PERMISSION_DENIED;
    }
    etcd_answer(call, error == ETCD_LEASE_NOT_FOUND ? ETCD_OK : error, &response.base);
    view_clear(&view);
}

static void take_ttl(void *call, enum etcd_error error, int64_t id,
                     const struct engine_result *result) {
    reply_with_ttl(call, error, id, result, false);
}

static void take_ttl_and_keys(void *call, enum etcd_error error, int64_t id,
                              const struct engine_result *result) {
    reply_with_ttl(call, error, id, result, true);
}

static void read_ttl(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__LeaseTimeToLiveRequest *request = (const void *)message;
    lease_send(rpc_user(call), WIRE_OP_LEASE_TTL, request->id,
               request->keys ? take_ttl_and_keys : take_ttl, call);
}

void lease_read_call(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, read_ttl);
}

// Those who may read all keys see all leases. Others see their own.
static void reply_with_leases(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const struct link *link = rpc_user(call);
    bool all = link_may(link, WIRE_MAY_READ, (struct range){0});
    g_autoptr(GPtrArray) leases = g_ptr_array_new_with_free_func(g_free);
    struct cursor cursor = mirror_cursor(etcd->mirror, (struct range){0}, true);
    for (const struct version *key; (key = cursor_next(&cursor, UINT64_MAX)) != NULL;) {
        Etcd__LeaseStatus status = ETCD__LEASE_STATUS__INIT;
        if (key->length >= sizeof key->lease &&
            names_read_lease(mirror_prefix(etcd->mirror), key->key->name, &status.id) &&
            (all || bytes_equal(bytes_after(version_value(key), sizeof key->lease),
                                bytes_of_text(link->identity))))
            g_ptr_array_add(leases, g_memdup2(&status, sizeof status));
    }
    Etcd__ResponseHeader header = etcd_header(etcd, etcd_revision(etcd));
    Etcd__LeaseLeasesResponse response = ETCD__LEASE_LEASES_RESPONSE__INIT;
    response.header = &header;
    response.n_leases = leases->len;
    response.leases = (Etcd__LeaseStatus **)leases->pdata;
    rpc_reply(call, &response.base);
}

void lease_list_call(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, reply_with_leases);
}
