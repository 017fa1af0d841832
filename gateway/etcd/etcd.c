// The methods of etcd's API, and which calls are admitted.
#include <event2/event.h>

#include "auth.pb-c.h"
#include "cluster/handles.h"
#include "long_call.h"

#define TICK_US 100000

#define WORKS_WHILE_LOADING 1u
#define NEEDS_NO_USER       2u // clients call it before they have logged in

#define METHOD(path, json, kind, request, handler, ...)                                            \
    { path, {json}, RPC_##kind, &etcd__##request##__descriptor, .handle = handler, __VA_ARGS__ }
// Early releases of etcd had a second path for these.
#define LEASE_METHOD(path, json, request, handler, ...)                                            \
    {                                                                                              \
        path, {json, "kv/" json}, RPC_UNARY, &etcd__##request##__descriptor, .handle = handler,    \
                                                                             __VA_ARGS__           \
    }

static bool always(const ProtobufCMessage *request) {
    return true;
}

static bool txn_only_reads(const ProtobufCMessage *request) {
    const Etcd__RequestOp op = txn_op_of_txn((const Etcd__TxnRequest *)request);
    return check_only_reads(&op);
}

// clang-format off
static const struct rpc_method methods[] = {
    METHOD("/etcdserverpb.KV/Range", "kv/range", UNARY, range_request, kv_range,
           .only_reads = always),
    METHOD("/etcdserverpb.KV/RangeStream", NULL, SERVER_STREAM, range_request, kv_range_stream),
    METHOD("/etcdserverpb.KV/Put", "kv/put", UNARY, put_request, kv_put),
    METHOD("/etcdserverpb.KV/DeleteRange", "kv/deleterange", UNARY, delete_range_request, kv_delete),
    METHOD("/etcdserverpb.KV/Txn", "kv/txn", UNARY, txn_request, kv_txn,
           .only_reads = txn_only_reads),
    METHOD("/etcdserverpb.KV/Compact", "kv/compaction", UNARY, compaction_request, kv_compact),
    METHOD("/etcdserverpb.Watch/Watch", "watch", STREAM, watch_request, watch_on_request),

    METHOD("/etcdserverpb.Lease/LeaseGrant", "lease/grant", UNARY, lease_grant_request, lease_grant_call),
    METHOD("/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", STREAM, lease_request,
           keepalive_on_request, .flags = WORKS_WHILE_LOADING, .is_urgent = true, .is_vital = true),
    LEASE_METHOD("/etcdserverpb.Lease/LeaseRevoke", "lease/revoke", lease_request,
                 lease_revoke_call, .is_vital = true),
    LEASE_METHOD("/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", lease_time_to_live_request, lease_read_call),
    LEASE_METHOD("/etcdserverpb.Lease/LeaseLeases", "lease/leases", empty, lease_list_call),

    METHOD("/v3lockpb.Lock/Lock", "lock/lock", UNARY, lock_request, lock_acquire_call),
    METHOD("/v3lockpb.Lock/Unlock", "lock/unlock", UNARY, unlock_request, lock_release_call,
           .is_vital = true),
    METHOD("/v3electionpb.Election/Campaign", "election/campaign", UNARY, campaign_request, election_campaign),
    METHOD("/v3electionpb.Election/Proclaim", "election/proclaim", UNARY, proclaim_request, election_proclaim),
    METHOD("/v3electionpb.Election/Resign", "election/resign", UNARY, resign_request,
           election_resign, .is_vital = true),
    METHOD("/v3electionpb.Election/Leader", "election/leader", UNARY, leader_request, election_leader),
    METHOD("/v3electionpb.Election/Observe", "election/observe", SERVER_STREAM, leader_request, election_observe),

    METHOD("/etcdserverpb.Cluster/MemberList", "cluster/member/list", UNARY, member_list_request, members_list,
           .flags = WORKS_WHILE_LOADING | NEEDS_NO_USER),
    METHOD("/etcdserverpb.Cluster/MemberAdd", "cluster/member/add", UNARY, empty, members_refuse),
    METHOD("/etcdserverpb.Cluster/MemberRemove", "cluster/member/remove", UNARY, empty, members_refuse),
    METHOD("/etcdserverpb.Cluster/MemberUpdate", "cluster/member/update", UNARY, empty, members_refuse),
    METHOD("/etcdserverpb.Cluster/MemberPromote", "cluster/member/promote", UNARY, empty, members_refuse),

    METHOD("/etcdserverpb.Maintenance/Status", "maintenance/status", UNARY, empty, maintenance_status,
           .flags = WORKS_WHILE_LOADING),
    METHOD("/etcdserverpb.Maintenance/Alarm", "maintenance/alarm", UNARY, alarm_request, maintenance_alarm),
    METHOD("/etcdserverpb.Maintenance/Defragment", "maintenance/defragment", UNARY, empty, etcd_reply_with_header),
    METHOD("/etcdserverpb.Maintenance/Hash", "maintenance/hash", UNARY, empty, maintenance_hash),
    METHOD("/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv", UNARY, hash_kvrequest, maintenance_hash_kv),
    METHOD("/etcdserverpb.Maintenance/Snapshot", "maintenance/snapshot", SERVER_STREAM, empty, snapshot_call),
    METHOD("/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", UNARY, empty, members_refuse),
    METHOD("/etcdserverpb.Maintenance/Downgrade", "maintenance/downgrade", UNARY, empty, maintenance_downgrade),
    METHOD("/grpc.health.v1.Health/Check", NULL, UNARY, health_check_request, health_check,
           .flags = WORKS_WHILE_LOADING | NEEDS_NO_USER, .is_urgent = true),

    METHOD("/etcdserverpb.Auth/Authenticate", "auth/authenticate", UNARY, authenticate_request, login_authenticate,
           .flags = WORKS_WHILE_LOADING | NEEDS_NO_USER),
    METHOD("/etcdserverpb.Auth/AuthStatus", "auth/status", UNARY, empty, login_status, .flags = NEEDS_NO_USER),
    METHOD("/etcdserverpb.Auth/AuthEnable", "auth/enable", UNARY, empty, login_enable),
    METHOD("/etcdserverpb.Auth/AuthDisable", "auth/disable", UNARY, empty, login_disable),
    METHOD("/etcdserverpb.Auth/UserAdd", "auth/user/add", UNARY, auth_user_add_request, auth_add_user),
    METHOD("/etcdserverpb.Auth/UserGet", "auth/user/get", UNARY, auth_name_request, auth_get_user),
    METHOD("/etcdserverpb.Auth/UserList", "auth/user/list", UNARY, empty, auth_list_users),
    METHOD("/etcdserverpb.Auth/UserDelete", "auth/user/delete", UNARY, auth_name_request, auth_delete_user),
    METHOD("/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", UNARY, empty, auth_change_password),
    METHOD("/etcdserverpb.Auth/UserGrantRole", "auth/user/grant", UNARY, auth_user_grant_role_request, auth_grant_role),
    METHOD("/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke", UNARY, auth_user_revoke_role_request,
           auth_revoke_role),
    METHOD("/etcdserverpb.Auth/RoleAdd", "auth/role/add", UNARY, auth_name_request, auth_add_role),
    METHOD("/etcdserverpb.Auth/RoleGet", "auth/role/get", UNARY, auth_role_request, auth_get_role),
    METHOD("/etcdserverpb.Auth/RoleList", "auth/role/list", UNARY, empty, auth_list_roles),
    METHOD("/etcdserverpb.Auth/RoleDelete", "auth/role/delete", UNARY, auth_role_request, auth_delete_role),
    METHOD("/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant", UNARY, auth_role_grant_permission_request,
           auth_grant_permission),
    METHOD("/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke", UNARY, auth_role_revoke_permission_request,
           auth_revoke_permission),
};
// clang-format on

static void admit(void *context, struct rpc_call *call) {
    const struct etcd *etcd = context;
    if (!mirror_state(etcd->mirror)->open && !(rpc_method(call)->flags & WORKS_WHILE_LOADING))
        etcd_finish(call, ETCD_LOADING);
    else if (rpc_requires_leader(call) && !keyspace_has_leader(etcd->keyspace))
        etcd_finish(call, ETCD_NO_LEADER);
    else if (users_must_log_in(etcd->users) && !(rpc_method(call)->flags & NEEDS_NO_USER))
        login_admit(call);
    else
        rpc_admit(call, etcd->keyspace->own);
}

static void release(void *context, void *user) {
    users_release(((struct etcd *)context)->users, user);
}

static struct share *share_of(void *user) {
    return ((struct upstream *)user)->share;
}

// ---------------------------------------------------------------- for the handlers

void etcd_finish(struct rpc_call *call, enum etcd_error error) {
    rpc_finish(call, etcd_error_code(error), etcd_error_text(error));
}

void etcd_answer(struct rpc_call *call, enum etcd_error error, const ProtobufCMessage *response) {
    if (error == ETCD_OK) rpc_send(call, response);
    etcd_finish(call, error);
}

void etcd_reply_with_header(struct rpc_call *call, const ProtobufCMessage *request) {
    Etcd__ResponseHeader header = etcd_current_header(rpc_context(call));
    Etcd__HeaderResponse response = ETCD__HEADER_RESPONSE__INIT;
    response.header = &header;
    rpc_reply(call, &response.base);
}

struct synced_call {
    struct upstream_wait wait;
    struct rpc_call *call;
    const ProtobufCMessage *request;
    etcd_handler *then;
    bool has_run; // so it succeeds in any case
};

static void continue_call(void *context, enum wire_status_code status) {
    g_autofree struct synced_call *synced = context;
    if (status == WIRE_OK || synced->has_run)
        synced->then(synced->call, synced->request);
    else
        etcd_finish(synced->call, etcd_error_of(status));
}

static void sync_call(struct synced_call given) {
    struct synced_call *synced = g_memdup2(&given, sizeof given);
    synced->wait = (struct upstream_wait){continue_call, synced};
    upstream_sync(rpc_user(synced->call), &synced->wait);
}

void etcd_sync(struct rpc_call *call, const ProtobufCMessage *request, etcd_handler *then) {
    sync_call((struct synced_call){.call = call, .request = request, .then = then});
}

void etcd_reply_after_sync(struct rpc_call *call) {
    sync_call((struct synced_call){.call = call, .then = etcd_reply_with_header, .has_run = true});
}

// ---------------------------------------------------------------- the service

static void tick(evutil_socket_t fd, short what, void *etcd) {
    long_call_tick(etcd);
    long_call_retry(etcd, false);
}

static void sweep(evutil_socket_t fd, short what, void *etcd) {
    long_call_sweep(etcd);
}

struct etcd *etcd_create(struct event_base *loop, struct cluster *cluster, struct users *users,
                         const struct etcd_options *options) {
    struct etcd *etcd = g_new(struct etcd, 1);
    *etcd = (struct etcd){
        .options = options,
        .keyspace = cluster_keyspace(cluster),
        .mirror = cluster_keyspace(cluster)->mirror,
        .service = {methods, G_N_ELEMENTS(methods), etcd, admit, release, pages_get, share_of},
        .member_id = members_own_id(options),
        .tick = event_new(loop, -1, EV_PERSIST, tick, etcd),
        .sweep = evtimer_new(loop, sweep, etcd),
        .users = users,
    };
    (void)event_add(etcd->tick, &(struct timeval){.tv_usec = TICK_US});
    return etcd;
}

const struct rpc_service *etcd_service(const struct etcd *etcd) {
    return &etcd->service;
}

void etcd_stop(struct etcd *etcd) {
    while (etcd->long_calls.length > 0)
        long_call_end(g_queue_peek_head(&etcd->long_calls), ETCD_STOPPED);
}

void etcd_free(struct etcd *etcd) {
    etcd_stop(etcd);
    long_call_retry(etcd, true);
    long_call_sweep(etcd);
    counts_clear(&etcd->counts);
    event_free(etcd->tick);
    event_free(etcd->sweep);
    g_free(etcd);
}
