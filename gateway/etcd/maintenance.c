// The service Maintenance, and gRPC's health check.
#include <zlib.h>

#include "view.h"

static bool is_full(const struct etcd *etcd) {
    return (etcd->keyspace->barrier.flags & WIRE_BARRIER_FULL) != 0;
}

// It answers without a barrier, so that it works when there is no leader.
void maintenance_status(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const struct keyspace *keyspace = etcd->keyspace;
    enum etcd_error trouble = pages_trouble(etcd);
    if (trouble == ETCD_OK && is_full(etcd)) trouble = ETCD_NO_SPACE;
    g_autofree char *text = g_strdup(etcd_error_text(trouble));
    char version[] = ETCD_VERSION;
    Etcd__ResponseHeader header = etcd_header(etcd, etcd_revision(etcd));
    Etcd__StatusResponse response = ETCD__STATUS_RESPONSE__INIT;
    response.header = &header;
    response.version = response.storageversion = version;
    // etcdctl divides by the size.
    response.dbsize = response.dbsizeinuse = (int64_t)max_u64(keyspace->barrier.state_bytes, 1);
    response.leader = keyspace_has_leader(keyspace) ? etcd->member_id : 0;
    response.raftterm = keyspace->barrier.term;
    response.raftappliedindex = mirror_state(etcd->mirror)->complete;
    response.raftindex = max_u64(keyspace->barrier_index, response.raftappliedindex);
    response.n_errors = text != NULL;
    response.errors = &text;
    rpc_reply(call, &response.base);
}

static void reply_with_alarms(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    Etcd__ResponseHeader header = etcd_header(etcd, etcd_revision(etcd));
    Etcd__AlarmMember alarm = ETCD__ALARM_MEMBER__INIT, *list = &alarm;
    Etcd__AlarmResponse response = ETCD__ALARM_RESPONSE__INIT;
    alarm.memberid = etcd->member_id;
    alarm.alarm = ETCD__ALARM_TYPE__NOSPACE;
    response.header = &header;
    response.alarms = &list;
    // The answer to DEACTIVATE lists what it has ended, and that is nothing.
    response.n_alarms = is_full(etcd) && ((const Etcd__AlarmRequest *)request)->action ==
                                             ETCD__ALARM_REQUEST__ALARM_ACTION__GET;
    rpc_reply(call, &response.base);
}

void maintenance_alarm(struct rpc_call *call, const ProtobufCMessage *request) {
    if (((const Etcd__AlarmRequest *)request)->action ==
        ETCD__ALARM_REQUEST__ALARM_ACTION__ACTIVATE)
        etcd_finish(call, ETCD_ALARM_REFUSED);
    else
        etcd_sync(call, request, reply_with_alarms);
}

void maintenance_downgrade(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_finish(call, ETCD_DOWNGRADE_REFUSED);
}

// ---------------------------------------------------------------- hashes

// Old versions are left out, because gateways can have histories of different lengths.
static uint32_t hash_keys(const struct mirror *mirror, uint64_t revision) {
    uLong sum = crc32_z(0, NULL, 0);
    struct cursor cursor = mirror_cursor(mirror, (struct range){0}, false);
    for (const struct version *each; (each = cursor_next(&cursor, revision)) != NULL;) {
        const uint64_t numbers[] = {each->key->name.length, each->length, each->created,
                                    each->modified, each->number};
        sum = crc32_z(sum, (const Bytef *)numbers, sizeof numbers);
        sum = crc32_z(sum, each->key->name.data, each->key->name.length);
        sum = crc32_z(sum, each->value, each->length);
    }
    return (uint32_t)sum;
}

// `request` is NULL for Hash, whose response has only the first two fields.
static void reply_with_hash(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    const struct mirror_state *state = mirror_state(etcd->mirror);
    int64_t asked = request != NULL ? ((const Etcd__HashKVRequest *)request)->revision : 0;
    enum etcd_error error = link_may(rpc_user(call), WIRE_MAY_READ, (struct range){0})
                                ? view_check_revision(etcd->mirror, asked)
                                : ETCD_PERMISSION_DENIED;
    uint64_t revision = asked > 0 ? (uint64_t)asked : state->revision;
    Etcd__ResponseHeader header = etcd_header(etcd, state->revision);
    Etcd__HashKVResponse response = ETCD__HASH_KVRESPONSE__INIT;
    response.header = &header;
    if (error == ETCD_OK) response.hash = hash_keys(etcd->mirror, revision);
    if (request != NULL) {
        response.compact_revision = state->compacted != 0 ? (int64_t)state->compacted : -1;
        response.hash_revision = (int64_t)revision;
    }
    etcd_answer(call, error, &response.base);
}

void maintenance_hash(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, NULL, reply_with_hash);
}

void maintenance_hash_kv(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, reply_with_hash);
}

// ---------------------------------------------------------------- health

void health_check(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct etcd *etcd = rpc_context(call);
    bool whole_server = ((const Etcd__HealthCheckRequest *)request)->service[0] == 0;
    Etcd__HealthCheckResponse response = ETCD__HEALTH_CHECK_RESPONSE__INIT;
    response.status = pages_is_ready(etcd)
                          ? ETCD__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING
                          : ETCD__HEALTH_CHECK_RESPONSE__SERVING_STATUS__NOT_SERVING;
    etcd_answer(call, whole_server ? ETCD_OK : ETCD_UNKNOWN_SERVICE, &response.base);
}
