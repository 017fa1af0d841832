// Unlock, and the methods of elections that do not wait for their turn.
#include "kv.h"
#include "lasting.h"
#include "mirror/watchers.h"
#include "small_txn.h"

// ---------------------------------------------------------------- changes

struct change {
    struct rpc_call *call;
    struct small_txn txn;
    enum etcd_error if_failed;
};

static void take_change(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    g_autofree struct change *change = context;
    if (error == ETCD_OK && response->response_case == ETCD__RESPONSE_OP__RESPONSE_RESPONSE_TXN &&
        !response->response_txn->succeeded)
        error = change->if_failed;
    if (error == ETCD_OK)
        etcd_reply_with_header(change->call, NULL);
    else
        etcd_finish(change->call, error);
}

static struct change *change_create(struct rpc_call *call, enum etcd_error if_failed) {
    struct change *change = g_new(struct change, 1);
    change->call = call;
    change->if_failed = if_failed;
    return change;
}

static void change_start(struct change *change, Etcd__RequestOp op) {
    if (kv_accept(change->call, op))
        txn_start(rpc_context(change->call), rpc_user(change->call), op, take_change, change);
    else
        g_free(change);
}

void lock_release_call(struct rpc_call *call, const ProtobufCMessage *request) {
    struct change *change = change_create(call, ETCD_OK);
    (void)small_txn_delete(&change->txn, etcd_bytes(((const Etcd__UnlockRequest *)request)->key),
                           0);
    change_start(change, change->txn.write);
}

void election_proclaim(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__ProclaimRequest *request = (const void *)message;
    const Etcd__LeaderKey *leader = request->leader;
    if (leader == NULL) {
        etcd_finish(call, ETCD_LEADER_MISSING);
        return;
    }
    struct change *change = change_create(call, ETCD_NOT_LEADER_OF_ELECTION);
    change_start(change, small_txn_put(&change->txn, etcd_bytes(leader->key), leader->rev,
                                       etcd_bytes(request->value), leader->lease));
}

void election_resign(struct rpc_call *call, const ProtobufCMessage *request) {
    const Etcd__LeaderKey *leader = ((const Etcd__ResignRequest *)request)->leader;
    if (leader == NULL) {
        etcd_finish(call, ETCD_LEADER_MISSING);
        return;
    }
    struct change *change = change_create(call, ETCD_OK);
    change_start(change, small_txn_delete(&change->txn, etcd_bytes(leader->key), leader->rev));
}

// ---------------------------------------------------------------- the leader

static const struct version *find_leader(const struct mirror *mirror, struct range queue,
                                         uint64_t revision) {
    const struct version *first = NULL;
    struct cursor cursor = mirror_cursor(mirror, queue, false);
    for (const struct version *each; (each = cursor_next(&cursor, revision)) != NULL;)
        if (first == NULL || each->created < first->created) first = each;
    return first;
}

static void send_leader(struct rpc_call *call, const struct version *leader, uint64_t revision) {
    Etcd__ResponseHeader header = etcd_header(rpc_context(call), revision);
    Etcd__KeyValue key = view_key_value(leader);
    Etcd__LeaderResponse response = ETCD__LEADER_RESPONSE__INIT;
    response.header = &header;
    response.kv = &key;
    rpc_send(call, &response.base);
}

static void reply_with_leader(struct rpc_call *call, const ProtobufCMessage *request) {
    const struct mirror *mirror = ((const struct etcd *)rpc_context(call))->mirror;
    uint64_t revision = mirror_state(mirror)->revision;
    struct view view = {0};
    struct range queue = queue_range(&view, ((const Etcd__LeaderRequest *)request)->name);
    bool allowed = link_may(rpc_user(call), WIRE_MAY_READ, queue);
    const struct version *leader = allowed ? find_leader(mirror, queue, revision) : NULL;
    view_clear(&view);
    if (leader != NULL) send_leader(call, leader, revision);
    etcd_finish(call, leader != NULL ? ETCD_OK
                      : allowed      ? ETCD_ELECTION_WITHOUT_LEADER
                                     : ETCD_PERMISSION_DENIED);
}

void election_leader(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, reply_with_leader);
}

// ---------------------------------------------------------------- observing

struct observer {
    struct lasting lasting;
    struct view view;
    struct watcher watcher;
    uint64_t created, modified; // of the leader that was last sent. 0: there is none
};

static struct observer *observer_of(struct watcher *watcher) {
    return (struct observer *)((char *)watcher - offsetof(struct observer, watcher));
}

static void observe(struct observer *observer, uint64_t revision) {
    struct lasting *lasting = &observer->lasting;
    if (!link_may(lasting->link, WIRE_MAY_READ, observer->watcher.range)) {
        lasting_end(lasting, ETCD_PERMISSION_DENIED);
        return;
    }
    const struct version *leader =
        find_leader(lasting->etcd->mirror, observer->watcher.range, revision);
    if (leader != NULL &&
        (leader->created != observer->created || leader->modified != observer->modified))
        send_leader(lasting->call, leader, revision);
    observer->created = leader != NULL ? leader->created : 0;
    observer->modified = leader != NULL ? leader->modified : 0;
}

// While there is a leader, only a change of its own key matters.
static bool deliver(struct watcher *watcher, const struct version *const *events, size_t count) {
    struct observer *observer = observer_of(watcher);
    if (!lasting_can_send(&observer->lasting)) return false;
    for (size_t i = 0; i < count && !observer->lasting.over; i++) {
        const struct version *before = version_before(events[i]);
        if (observer->created == 0 || (before != NULL && before->created == observer->created))
            observe(observer, events[i]->modified);
    }
    return true;
}

static void compacted(struct watcher *watcher) {
    lasting_end(&observer_of(watcher)->lasting, ETCD_COMPACTED);
}

static void resume(struct lasting *lasting) {
    watcher_resume(lasting->etcd->mirror, &((struct observer *)lasting)->watcher);
}

static void stop(struct lasting *lasting) {
    watcher_remove(lasting->etcd->mirror, &((struct observer *)lasting)->watcher);
}

static void clear(struct lasting *lasting) {
    view_clear(&((struct observer *)lasting)->view);
}

static void begin_observing(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct lasting_hooks hooks = {resume, .stop = stop, .clear = clear};
    static const struct watcher_hooks watcher_hooks = {deliver, compacted};
    struct observer *observer = lasting_begin(call, &hooks, sizeof *observer);
    struct mirror *mirror = observer->lasting.etcd->mirror;
    uint64_t revision = mirror_state(mirror)->revision;
    observer->watcher = (struct watcher){
        &watcher_hooks, queue_range(&observer->view, ((const Etcd__LeaderRequest *)request)->name),
        revision + 1};
    watcher_add(mirror, &observer->watcher);
    observe(observer, revision);
}

void election_observe(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_sync(call, request, begin_observing);
}
