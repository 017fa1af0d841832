// Calls that arrive as gRPC or as its JSON form, on one port. A service sees only messages.
//
// Everything runs on the thread of the event loop. No function here calls back into the service before it
// returns, and none writes to a socket: the output of an iteration of the loop leaves together at
// its end.
//
// The stages of a call: admit() gets its headers. The service answers with rpc_admit() or
// rpc_finish(), at once or later. After rpc_admit(), the method's handler gets each message. The
// service ends every call with rpc_finish() or rpc_reply(), and must not use it afterwards. Until
// then the call stays valid, even if its client is gone: what is sent is then dropped. A call whose
// client has gone, or has broken the protocol, before the handler has seen it is finished here.
#ifndef CONCLAVE_GATEWAY_RPC_H
#define CONCLAVE_GATEWAY_RPC_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

#include "common/arrival.h"
#include "common/bytes.h"

enum rpc_code { // gRPC's status codes
    RPC_OK = 0,
    RPC_CANCELLED = 1,
    RPC_UNKNOWN = 2,
    RPC_INVALID_ARGUMENT = 3,
    RPC_DEADLINE_EXCEEDED = 4,
    RPC_NOT_FOUND = 5,
    RPC_ALREADY_EXISTS = 6,
    RPC_PERMISSION_DENIED = 7,
    RPC_RESOURCE_EXHAUSTED = 8,
    RPC_FAILED_PRECONDITION = 9,
    RPC_ABORTED = 10,
    RPC_OUT_OF_RANGE = 11,
    RPC_UNIMPLEMENTED = 12,
    RPC_INTERNAL = 13,
    RPC_UNAVAILABLE = 14,
    RPC_DATA_LOSS = 15,
    RPC_UNAUTHENTICATED = 16,
};

struct rpc_call;
struct share;

enum rpc_kind {
    RPC_UNARY,         // one request, one response
    RPC_SERVER_STREAM, // one request, any number of responses
    RPC_STREAM,        // any number of both
};

struct rpc_method {
    const char *path;          // "/etcdserverpb.KV/Range"
    const char *json_paths[2]; // "kv/range", under /v3/, /v3beta/ and /v3alpha/. NULL: none
    enum rpc_kind kind;
    const ProtobufCMessageDescriptor *request;
    unsigned flags; // for the service
    // With RPC_STREAM, the message is valid until the handler returns. Otherwise until the call is finished.
    void (*handle)(struct rpc_call *call, const ProtobufCMessage *request);
    // For RPC_UNARY: does this request change nothing? If its response then has no room, the
    // handler gets the request again later. NULL: no. Other unary responses are never dropped.
    bool (*only_reads)(const ProtobufCMessage *request);
    bool is_urgent; // the call runs before other calls, and does not wait for their output
    // The call renews or releases something, so it does not wait for the quota `requests`.
    bool is_vital;
};

struct rpc_page { // the answer to a GET
    int status;
    const char *content_type;
    char *body; // the caller frees it with g_free()
};

#define RPC_MORE_HEADERS 2u

struct rpc_service {
    const struct rpc_method *methods;
    size_t method_count;
    void *context;
    void (*admit)(void *context, struct rpc_call *call);
    void (*release)(void *context, void *user); // the call that rpc_admit() gave `user` is over
    // For /version, /health and others. The path has no query. False: there is no such page.
    bool (*get)(void *context, const char *path, const char *query, struct rpc_page *page);
    struct share *(*share_of)(void *user); // which pays for the user's calls. May be NULL

    // Only for a REST service (rest.h).
    size_t (*choose_method)(const char *target); // the method's index in `methods`
    const char *token_header;                    // in lower case, for rpc_token()
    const char *more_headers[RPC_MORE_HEADERS];  // in lower case, for rest_request()
};

// ---------------------------------------------------------------- what a call has

const struct rpc_method *rpc_method(const struct rpc_call *call);
void *rpc_context(const struct rpc_call *call); // of the service
void *rpc_user(const struct rpc_call *call);    // from rpc_admit()
// The metadata `token` or `authorization`, or the header Authorization. NULL: there is none.
// In REST: the service's header, or else the value of the scheme Bearer.
const char *rpc_token(const struct rpc_call *call);
// The verified certificates of the client in DER, its own first. Empty: the client has shown none,
// or is gone.
struct bytes rpc_certificates(const struct rpc_call *call);
// The same number for all clients at one IPv4 address, or in one IPv6 /64.
uint64_t rpc_network(const struct rpc_call *call);
char *rpc_peer_host(const struct rpc_call *call);      // the caller frees it
bool rpc_requires_leader(const struct rpc_call *call); // the metadata `hasleader` is "true"
// "http://HOST:PORT" or "https://...": the address at which the client has reached this listener.
const char *rpc_own_url(const struct rpc_call *call);
struct arrival rpc_arrival(const struct rpc_call *call);
// The size of the last message, in protobuf's encoding.
size_t rpc_request_bytes(const struct rpc_call *call);

// ---------------------------------------------------------------- answering

void rpc_admit(struct rpc_call *call, void *user);
void rpc_send(struct rpc_call *call, const ProtobufCMessage *response);       // encodes it at once
void rpc_finish(struct rpc_call *call, enum rpc_code code, const char *text); // text may be NULL
// Like rpc_send(), for a response that may be very large. Each call does about a millisecond of
// work.
// False: call it again in a later iteration of the loop, with the same message at the same address,
// unchanged. The message is read only during these calls. True: the message is not needed any more,
// also because the client has gone; finish the call as usual. Between two slices, rpc_finish() with
// an error drops what has been encoded. Responses of streams are not cut.
bool rpc_send_slice(struct rpc_call *call, const ProtobufCMessage *response);
// Has the client gone, or its deadline passed? Then long work for the call can stop.
bool rpc_is_abandoned(const struct rpc_call *call);
// Also true if the client has only ended its side, because that looks the same as a close.
bool rpc_may_be_abandoned(const struct rpc_call *call);
static inline void rpc_reply(struct rpc_call *call, const ProtobufCMessage *response) {
    rpc_send(call, response);
    rpc_finish(call, RPC_OK, NULL);
}

// ---------------------------------------------------------------- calls that last

struct rpc_hooks {                // each may be NULL
    void (*drained)(void *state); // the call was congested, and is not any more
    void (*ended)(void *state);   // RPC_STREAM: the client will send no more messages
    void (*gone)(void *state);    // the client has cancelled or left, or its deadline has passed
};
// After this, the service must finish the call even if the client breaks the protocol; that calls `gone`. The
// handler of an RPC_STREAM must call this, or finish the call, with its first message.
void rpc_set_state(struct rpc_call *call, const struct rpc_hooks *hooks, void *state);
void *rpc_state(const struct rpc_call *call);
// Does so much output wait for this client that the service should send no more? While this is so, the
// handler gets no further messages of the call.
bool rpc_is_congested(const struct rpc_call *call);
// RPC_STREAM: the handler gets no further messages until this is called again with false.
void rpc_pause(struct rpc_call *call, bool paused);

#endif
