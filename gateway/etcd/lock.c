// Lock and Campaign. A client writes its key, and then watches only the key that was created just before.
// The mirror may be far behind, so it only says when to look. Each look is a linearizable read.
//
// A client that gives up must not block others until its lease ends, so its key is deleted. But it may call again with
// the same lease, before or after that. So each call writes the key anew, and deletes only what it has written itself.
#include <inttypes.h>
#include <stdio.h>

#include "long_call.h"
#include "mirror/watchers.h"

#define DEFAULT_TTL_S 60   // of the lease for a client that has none
#define DELETIONS_MAX 600u // one in each tick
#define HEX_BYTES     18   // of a lease id, with its sign and a zero
// A look that has taken so long is repeated: the gateway may have stood still after its barrier.
#define FRESH_NS    (500 * MS_NS)
#define REPEATS_MAX 2u

struct claim_call { // one call of Lock or Campaign
    struct long_call long_call;
    bool campaigns;
    ProtobufCBinaryData name;
    struct bytes value, key;
    int64_t lease, created, modified; // the revisions are 0 until the key is written
    uint32_t deletions;               // attempts
    struct view view, ahead; // the memory of `queue` and `key`, and that of the watcher's range
    struct range queue;
    struct small_txn txn, search;
    uint64_t look_ns; // when the last look began
    uint32_t repeats;
    struct watcher watcher;
    bool watching, looking;
    bool is_pending; // the key is certainly not that of a holder who has been told so
};

static void stop_watching(struct claim_call *claim) {
    if (claim->watching) watcher_remove(claim->long_call.etcd->mirror, &claim->watcher);
    claim->watching = false;
    view_clear(&claim->ahead);
}

static void start_txn(struct claim_call *claim, Etcd__RequestOp op, txn_done_fn *done) {
    long_call_hold(&claim->long_call);
    txn_start(claim->long_call.etcd, claim->long_call.upstream, op, done, claim);
}

static void grant(struct claim_call *claim, uint64_t revision) {
    Etcd__ResponseHeader header = etcd_header(claim->long_call.etcd, revision);
    Etcd__LockResponse locked = ETCD__LOCK_RESPONSE__INIT;
    Etcd__CampaignResponse elected = ETCD__CAMPAIGN_RESPONSE__INIT;
    Etcd__LeaderKey leader = ETCD__LEADER_KEY__INIT;
    locked.header = elected.header = &header;
    locked.key = leader.key = etcd_data(claim->key);
    leader.name = claim->name;
    leader.rev = claim->created;
    leader.lease = claim->lease;
    elected.leader = &leader;
    rpc_send(claim->long_call.call, claim->campaigns ? &elected.base : &locked.base);
    claim->is_pending = false;
    long_call_end(&claim->long_call, ETCD_OK);
}

// ---------------------------------------------------------------- waiting

static void look(struct long_call *long_call);

static struct claim_call *claim_of(struct watcher *watcher) {
    return OBJECT_OF(watcher, claim_call, watcher);
}

static bool on_events(struct watcher *watcher, const struct version *const *events, size_t count) {
    look(&claim_of(watcher)->long_call);
    return true;
}

static void on_compaction(struct watcher *watcher) {
    look(&claim_of(watcher)->long_call);
}

static bool has_lost_key(const struct claim_call *claim) {
    const struct mirror *mirror = claim->long_call.etcd->mirror;
    const struct version *own = mirror_get(mirror, claim->key, mirror_state(mirror)->revision);
    return own == NULL || (int64_t)own->created != claim->created;
}

static void watch_ahead(struct claim_call *claim, const Etcd__KeyValue *ahead, uint64_t revision) {
    static const struct watcher_hooks hooks = {on_events, on_compaction};
    struct range range = view_range(&claim->ahead, ahead->key, (ProtobufCBinaryData){0});
    claim->watcher =
        (struct watcher){&hooks, range, revision + 1, claim->long_call.upstream->share};
    claim->watching = claim->is_pending = true;
    claim->repeats = 0;
    watcher_add(claim->long_call.etcd->mirror, &claim->watcher);
}

// While the cluster does not answer, the client keeps its place, and the next tick looks again.
static void on_look(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    struct claim_call *claim = context;
    struct long_call *long_call = &claim->long_call;
    claim->looking = false;
    if (!long_call_let_go(long_call)) return;
    if (small_txn_may_retry(error)) {
        metrics[COUNT_LOOKS_REPEATED]++;
    } else if (error != ETCD_OK || !response->response_txn->succeeded) {
        long_call_end(long_call, error != ETCD_OK ? error : ETCD_SESSION_EXPIRED);
    } else if (small_txn_key(response) != NULL) {
        watch_ahead(claim, small_txn_key(response), small_txn_revision(response));
    } else if (upstream_now_ns(long_call->upstream) > claim->look_ns + FRESH_NS &&
               claim->repeats++ < REPEATS_MAX) {
        metrics[COUNT_LOOKS_REPEATED]++;
        look(long_call);
    } else {
        grant(claim, small_txn_revision(response));
    }
}

static void look(struct long_call *long_call) { // asks whether an older key is still ahead
    struct claim_call *claim = (struct claim_call *)long_call;
    stop_watching(claim);
    if (claim->created == 0 || claim->looking || !mirror_state(long_call->etcd->mirror)->open)
        return;
    claim->looking = true;
    claim->look_ns = upstream_now_ns(long_call->upstream);
    start_txn(claim, small_txn_find_ahead(&claim->search, claim->queue, claim->key, claim->created),
              on_look);
}

static void tick(struct long_call *long_call) {
    const struct claim_call *claim = (struct claim_call *)long_call;
    if (!claim->watching || has_lost_key(claim) ||
        !upstream_may(long_call->upstream, WIRE_MAY_READ, claim->queue))
        look(long_call);
}

// ---------------------------------------------------------------- the key

static void on_deleted(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    struct claim_call *claim = context;
    if (small_txn_may_retry(error) && ++claim->deletions < DELETIONS_MAX)
        long_call_stop_again(&claim->long_call);
    (void)long_call_let_go(&claim->long_call);
}

static void stop(struct long_call *long_call) { // deletes the key of a client that gives up
    struct claim_call *claim = (struct claim_call *)long_call;
    stop_watching(claim);
    if (!claim->is_pending) return;
    Etcd__RequestOp op = small_txn_delete(&claim->txn, claim->key, 0);
    small_txn_if_modified(&claim->txn, claim->modified);
    start_txn(claim, op, on_deleted);
}

// After an error the key stays, as in etcd, since it may be that of a holder.
static void on_key(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    struct claim_call *claim = context;
    struct long_call *long_call = &claim->long_call;
    if (error != ETCD_OK) {
        long_call_end(long_call, error);
    } else {
        claim->created = small_txn_key(response)->create_revision;
        claim->modified = small_txn_key(response)->mod_revision;
        claim->is_pending = claim->created == claim->modified;
        if (long_call->over) stop(long_call);
    }
    if (long_call_let_go(long_call)) look(long_call);
}

static void write_key(struct claim_call *claim) {
    struct bytes prefix = claim->queue.from;
    char *key = view_alloc(&claim->view, prefix.length + HEX_BYTES);
    memcpy(key, prefix.data, prefix.length);
    uint64_t id = (uint64_t)claim->lease;
    int digits = snprintf(key + prefix.length, HEX_BYTES, "%s%" PRIx64, claim->lease < 0 ? "-" : "",
                          claim->lease < 0 ? -id : id);
    claim->key = (struct bytes){(const uint8_t *)key, prefix.length + (size_t)digits};
    Etcd__RequestOp op = small_txn_put(&claim->txn, claim->key, 0, claim->value, claim->lease);
    small_txn_always(&claim->txn);
    start_txn(claim, op, on_key);
}

static void on_lease(void *context, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    struct claim_call *claim = context;
    claim->lease = id;
    if (status != WIRE_OK) long_call_end(&claim->long_call, etcd_error_of(status));
    if (long_call_let_go(&claim->long_call)) write_key(claim);
}

static void clear(struct long_call *long_call) {
    view_clear(&((struct claim_call *)long_call)->view);
}

static void begin(struct rpc_call *call, ProtobufCBinaryData name, int64_t lease,
                  const ProtobufCBinaryData *value) {
    static const struct long_call_hooks hooks = {.tick = tick, .stop = stop, .clear = clear};
    struct claim_call *claim = long_call_begin(call, &hooks, sizeof *claim);
    claim->campaigns = value != NULL;
    claim->name = name;
    claim->lease = lease;
    claim->queue = queue_range(&claim->view, name);
    if (value != NULL) claim->value = etcd_bytes(*value);
    if (rpc_request_bytes(call) + HEX_BYTES > ETCD_REQUEST_BYTES) {
        long_call_end(&claim->long_call, ETCD_TOO_LARGE);
    } else if (lease != 0) {
        write_key(claim);
    } else {
        g_autofree char *host = rpc_peer_host(call);
        long_call_hold(&claim->long_call);
        lease_grant_id(claim->long_call.upstream, 0, DEFAULT_TTL_S, host, on_lease, claim);
    }
}

// ---------------------------------------------------------------- methods

void lock_acquire_call(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__LockRequest *request = (const void *)message;
    begin(call, request->name, request->lease, NULL);
}

void election_campaign(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__CampaignRequest *request = (const void *)message;
    begin(call, request->name, request->lease, &request->value);
}
