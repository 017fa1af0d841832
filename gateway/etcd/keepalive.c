// LeaseKeepAlive. A lease is renewed only when its client asks, and the answer comes after the renewal is committed.
#include "long_call.h"

#define OPEN_MAX 128u // renewals of a stream. Its further messages wait

struct keepalive_stream {
    struct long_call long_call;
    struct renewals *renewals;
    uint32_t open;
    bool ended;
};

static void on_renewal(void *context, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    enum etcd_error error = etcd_error_of(status);
    struct keepalive_stream *stream = context;
    struct long_call *long_call = &stream->long_call;
    if (error != ETCD_OK && error != ETCD_LEASE_NOT_FOUND) long_call_end(long_call, error);
    if (!long_call_let_go(long_call)) return;
    Etcd__ResponseHeader header = etcd_current_header(long_call->etcd);
    Etcd__LeaseResponse response = ETCD__LEASE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = (int64_t)(ttl_ms / 1000);
    rpc_send(long_call->call, &response.base);
    if (stream->open-- == OPEN_MAX) rpc_pause(long_call->call, false);
    if (stream->ended && stream->open == 0) long_call_end(long_call, ETCD_OK);
}

static void ended(struct long_call *long_call) {
    struct keepalive_stream *stream = (struct keepalive_stream *)long_call;
    stream->ended = true;
    if (stream->open == 0) long_call_end(long_call, ETCD_OK);
}

static void clear(struct long_call *long_call) {
    renewals_let_go(long_call->etcd->keyspace);
}

static struct keepalive_stream *begin(struct rpc_call *call) {
    static const struct long_call_hooks hooks = {.ended = ended, .clear = clear};
    struct keepalive_stream *stream = long_call_begin(call, &hooks, sizeof *stream);
    stream->renewals = renewals_hold(stream->long_call.etcd->keyspace);
    return stream;
}

void keepalive_on_request(struct rpc_call *call, const ProtobufCMessage *request) {
    struct keepalive_stream *stream = rpc_state(call) != NULL ? rpc_state(call) : begin(call);
    if (stream->long_call.over) return;
    if (++stream->open == OPEN_MAX) rpc_pause(call, true);
    long_call_hold(&stream->long_call);
    renewals_start(stream->renewals, stream->long_call.upstream,
                   names_of_etcd(((const Etcd__LeaseRequest *)request)->id), on_renewal, stream);
}
