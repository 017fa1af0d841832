// LeaseKeepAlive. A lease is renewed only when its client asks, and the answer comes after the renewal is committed.
#include "lasting.h"
#include "renewals.h"

#define OPEN_MAX 128u // renewals of a stream. Its further messages wait

struct keepalive_stream {
    struct lasting lasting;
    struct renewals *renewals;
    uint32_t open;
    bool ended;
};

static void take_renewal(void *context, enum etcd_error error, int64_t id, int64_t ttl_s) {
    struct keepalive_stream *stream = context;
    struct lasting *lasting = &stream->lasting;
    if (error != ETCD_OK && error != ETCD_LEASE_NOT_FOUND) lasting_end(lasting, error);
    if (!lasting_let_go(lasting)) return;
    Etcd__ResponseHeader header = etcd_header(lasting->etcd, etcd_revision(lasting->etcd));
    Etcd__LeaseResponse response = ETCD__LEASE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = ttl_s;
    rpc_send(lasting->call, &response.base);
    if (stream->open-- == OPEN_MAX) rpc_pause(lasting->call, false);
    if (stream->ended && stream->open == 0) lasting_end(lasting, ETCD_OK);
}

static void ended(struct lasting *lasting) {
    struct keepalive_stream *stream = (struct keepalive_stream *)lasting;
    stream->ended = true;
    if (stream->open == 0) lasting_end(lasting, ETCD_OK);
}

static void clear(struct lasting *lasting) {
    renewals_let_go(lasting->etcd);
}

static struct keepalive_stream *begin(struct rpc_call *call) {
    static const struct lasting_hooks hooks = {.ended = ended, .clear = clear};
    struct keepalive_stream *stream = lasting_begin(call, &hooks, sizeof *stream);
    stream->renewals = renewals_hold(stream->lasting.etcd);
    return stream;
}

void keepalive_take(struct rpc_call *call, const ProtobufCMessage *request) {
    struct keepalive_stream *stream = rpc_state(call) != NULL ? rpc_state(call) : begin(call);
    if (stream->lasting.over) return;
    if (++stream->open == OPEN_MAX) rpc_pause(call, true);
    lasting_hold(&stream->lasting);
    renewals_start(stream->renewals, stream->lasting.link,
                   ((const Etcd__LeaseRequest *)request)->id, take_renewal, stream);
}
