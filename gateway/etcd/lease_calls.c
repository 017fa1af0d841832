// The methods of the service Lease, apart from the renewals.
#include "service.h"

#define TTL_S_MAX 9000000000

static void reply_granted(void *call, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    enum etcd_error error = status == WIRE_CONFLICT ? ETCD_LEASE_EXISTS : etcd_error_of(status);
    Etcd__ResponseHeader header = etcd_current_header(rpc_context(call));
    Etcd__LeaseResponse response = ETCD__LEASE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = (int64_t)(ttl_ms / 1000);
    etcd_answer(call, error, &response.base);
}

void lease_grant_call(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__LeaseGrantRequest *request = (const void *)message;
    g_autofree char *host = rpc_peer_host(call);
    if (request->ttl > TTL_S_MAX)
        etcd_finish(call, ETCD_TTL_TOO_LARGE);
    else
        lease_grant_id(rpc_user(call), request->id, request->ttl, host, reply_granted, call);
}

// The barrier brings the revision in which the lease's keys were deleted.
static void on_revoked(void *call, enum wire_status_code status, int64_t id,
                       const struct engine_result *result) {
    if (status == WIRE_OK)
        etcd_reply_after_sync(call);
    else
        etcd_finish(call, etcd_error_of(status));
}

void lease_revoke_call(struct rpc_call *call, const ProtobufCMessage *request) {
    lease_send(rpc_user(call), WIRE_OP_LEASE_REVOKE,
               names_of_etcd(((const Etcd__LeaseRequest *)request)->id), on_revoked, call);
}

// ---------------------------------------------------------------- reading

// False: the caller may not read one of them.
static bool list_keys(struct rpc_call *call, struct view *view,
                      Etcd__LeaseTimeToLiveResponse *response) {
    const struct version *key = lease_find_key(view->mirror, names_of_etcd(response->id));
    if (key == NULL) return true;
    g_autoptr(GPtrArray) versions = mirror_keys_of_lease(view->mirror, key->lease);
    response->keys = view_alloc(view, versions->len * sizeof *response->keys);
    for (; response->n_keys < versions->len; response->n_keys++) {
        const struct version *version = versions->pdata[response->n_keys];
        ProtobufCBinaryData name = response->keys[response->n_keys] = etcd_data(version->key->name);
        if (!denials_check(rpc_user(call), WIRE_MAY_READ,
                           view_range(view, name, (ProtobufCBinaryData){0})))
            return false;
    }
    return true;
}

static void reply_with_ttl(struct rpc_call *call, enum wire_status_code status, int64_t id,
                           const struct engine_result *result, bool with_keys) {
    enum etcd_error error = etcd_error_of(status);
    const struct etcd *etcd = rpc_context(call);
    struct view view = {etcd->mirror};
    Etcd__ResponseHeader header = etcd_current_header(etcd);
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

static void on_ttl(void *call, enum wire_status_code status, int64_t id,
                   const struct engine_result *result) {
    reply_with_ttl(call, status, id, result, false);
}

static void on_ttl_and_keys(void *call, enum wire_status_code status, int64_t id,
                            const struct engine_result *result) {
    reply_with_ttl(call, status, id, result, true);
}

static void read_ttl(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__LeaseTimeToLiveRequest *request = (const void *)message;
    lease_send(rpc_user(call), WIRE_OP_LEASE_TTL, names_of_etcd(request->id),
               request->keys ? on_ttl_and_keys : on_ttl, call);
}

void lease_read_call(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, read_ttl);
}

// Those who may read all keys see all leases. Others see their own.
static void reply_with_leases(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const struct upstream *upstream = rpc_user(call);
    bool all = upstream_may(upstream, WIRE_MAY_READ, (struct range){0});
    g_autoptr(GPtrArray) leases = g_ptr_array_new_with_free_func(g_free);
    struct cursor cursor = mirror_cursor(etcd->mirror, (struct range){0}, true);
    for (const struct version *key; (key = cursor_next(&cursor, UINT64_MAX)) != NULL;) {
        Etcd__LeaseStatus status = ETCD__LEASE_STATUS__INIT;
        if (key->length >= sizeof key->lease &&
            names_read_lease(mirror_prefix(etcd->mirror), key->key->name, &status.id) &&
            (all || bytes_equal(lease_record(key), bytes_of_text(upstream->identity))))
            g_ptr_array_add(leases, g_memdup2(&status, sizeof status));
    }
    Etcd__ResponseHeader header = etcd_current_header(etcd);
    Etcd__LeaseLeasesResponse response = ETCD__LEASE_LEASES_RESPONSE__INIT;
    response.header = &header;
    response.n_leases = leases->len;
    response.leases = (Etcd__LeaseStatus **)leases->pdata;
    rpc_reply(call, &response.base);
}

void lease_list_call(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, reply_with_leases);
}
