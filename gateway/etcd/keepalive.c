// LeaseKeepAlive. A lease is renewed only when its client asks, and the answer comes after the renewal is committed.
#include "lasting.h"
#include "lease.h"

#define OPEN_MAX 128u // renewals of a stream. Its further messages wait

struct keepalive_stream {
    struct lasting lasting;
    uint32_t open;
    bool ended;
};

static void take_renewal(void *context, enum etcd_error error, int64_t id,
                         const struct engine_result *result) {
    struct keepalive_stream *stream = context;
    struct lasting *lasting = &stream->lasting;
    if (error != ETCD_OK && error != ETCD_LEASE_NOT_FOUND) lasting_end(lasting, error);
    if (!lasting_let_go(lasting)) return;
    Etcd__ResponseHeader header = etcd_header(lasting->etcd, etcd_revision(lasting->etcd));
    Etcd__LeaseResponse response = ETCD__LEASE_RESPONSE__INIT;
    response.header = &header;
    response.id = id;
    response.ttl = result != NULL ? (int64_t)result->ttl_ms / 1000 : 0;
    rpc_send(lasting->call, &response.base);
    if (stream->open-- == OPEN_MAX) rpc_pause(lasting->call, false);
    if (stream->ended && stream->open == 0) lasting_end(lasting, ETCD_OK);
}

static void ended(struct lasting *lasting) {
    struct keepalive_stream *stream = (struct keepalive_stream *)lasting;
    stream->ended = true;
    if (stream->open == 0) lasting_end(lasting, ETCD_OK);
}

void keepalive_take(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct lasting_hooks hooks = {.ended = ended};
    struct keepalive_stream *stream =
        rpc_state(call) != NULL ? rpc_state(call) : lasting_begin(call, &hooks, sizeof *stream);
    if (stream->lasting.over) return;
    if (++stream->open == OPEN_MAX) rpc_pause(call, true);
    lasting_hold(&stream->lasting);
    lease_send(stream->lasting.link, WIRE_OP_LEASE_KEEPALIVE,
               ((const Etcd__LeaseRequest *)request)->id, take_renewal, stream);
}
