// conclave_call(). The numbers of a request are those of the protocol, so the engine checks them with the
// table of operations. This file checks what would get lost on the way there.
#include <conclave/call.h>

#include "feed.h"
#include "handle.h"
#include "operations.h"

static_assert((int)CONCLAVE_LOCK_SHARED == (int)WIRE_MODE_SHARED &&
                  (int)CONCLAVE_LOCK_PERMIT == (int)WIRE_MODE_PERMIT &&
                  CONCLAVE_RANGE_NAMES == WIRE_RANGE_NAMES &&
                  CONCLAVE_RANGE_DECISIONS == WIRE_RANGE_DECISIONS &&
                  CONCLAVE_SCAN_NAMES == WIRE_SCAN_NAMES,
              "the same numbers");
static_assert(sizeof(struct conclave_request) ==
                  offsetof(struct conclave_request, ttl_ms) + sizeof(uint64_t),
              "no padding at the end");

static bool is_offered(enum conclave_operation operation) {
    switch (operation) { // without a default, so that the compiler reports a missing operation
    case CONCLAVE_OP_LEASE_GRANT:
    case CONCLAVE_OP_LEASE_KEEPALIVE:
    case CONCLAVE_OP_LEASE_REVOKE:
    case CONCLAVE_OP_LOCK_ACQUIRE:
    case CONCLAVE_OP_RELEASE:
    case CONCLAVE_OP_FORCE_RELEASE:
    case CONCLAVE_OP_CAMPAIGN:
    case CONCLAVE_OP_PROCLAIM:
    case CONCLAVE_OP_DECIDE:
    case CONCLAVE_OP_PUT:
    case CONCLAVE_OP_DELETE:
    case CONCLAVE_OP_ADD:
    case CONCLAVE_OP_LEASE_KEEPALIVE_MANY:
    case CONCLAVE_OP_FORGET:
    case CONCLAVE_OP_RAISE:
    case CONCLAVE_OP_CACHE:
    case CONCLAVE_OP_FORGET_PREFIX:
    case CONCLAVE_OP_LEASE_TTL:
    case CONCLAVE_OP_HOLDERS:
    case CONCLAVE_OP_QUEUE:
    case CONCLAVE_OP_CHECK:
    case CONCLAVE_OP_LEADER:
    case CONCLAVE_OP_GET:
    case CONCLAVE_OP_RANGE:
    case CONCLAVE_OP_LEASE_LIST:
    case CONCLAVE_OP_PLACES:
    case CONCLAVE_OP_LEASE_HOLDER:
    case CONCLAVE_OP_LEASE_IDENTITIES:
    case CONCLAVE_OP_SCAN:
    case CONCLAVE_OP_NODE_STATUS:
    case CONCLAVE_OP_NODE_COUNTERS:
    case CONCLAVE_OP_NODE_TRACES:
    case CONCLAVE_OP_NODE_SETTINGS:
    case CONCLAVE_OP_NODE_REPORT:
    case CONCLAVE_OP_NODE_WAITS:
    case CONCLAVE_OP_NODE_INIT:
    case CONCLAVE_OP_NODE_CARD:
        return true;
    }
    return false;
}

// The protocol has these fields, but only the library fills them: a holder's note and acquire
// flags, a lost leader, and the other flags of a scan.
static bool has_private_field(const struct conclave_request *request) {
    if (request->operation == CONCLAVE_OP_SCAN)
        return request->mode & ~(CONCLAVE_SCAN_NAMES | CONCLAVE_ANY_BYTES);
    if (request->operation == CONCLAVE_OP_NODE_STATUS) return request->token != 0;
    if (request->operation == CONCLAVE_OP_LEASE_KEEPALIVE && request->token != 0) return true;
    return request->value_length != 0 && (request->operation == CONCLAVE_OP_LEASE_GRANT ||
                                          request->operation == CONCLAVE_OP_LEASE_KEEPALIVE);
}

// In the protocol, the space and the mode share one field.
static bool takes_space(const struct conclave_request *request) {
    const struct wire_operation *row = wire_operation((uint16_t)request->operation);
    return row->space == WIRE_IN_MODE || row->names == WIRE_CLAIM_PREFIX;
}

static bool allows_zeros(const struct conclave_request *request) {
    const struct wire_operation *row = wire_operation((uint16_t)request->operation);
    return request->mode & CONCLAVE_ANY_BYTES &&
           (row->space == WIRE_SPACE_KEY || row->names == WIRE_KEY_PREFIX ||
            request->operation == CONCLAVE_OP_GET || request->operation == CONCLAVE_OP_SCAN ||
            request->operation == CONCLAVE_OP_FORGET);
}

static bool is_sound(const struct conclave_request *request) {
    if (!SIZED_FITS(request) || !is_offered(request->operation) || has_private_field(request))
        return false;
    bool zeros = allows_zeros(request);
    uint32_t mode = request->mode ^ (zeros ? CONCLAVE_ANY_BYTES : 0);
    if ((takes_space(request) ? mode : request->space) != 0) return false;
    if (request->name_length > CONCLAVE_NAME_MAX) return false;
    if (request->name_length &&
        (!request->name || (!zeros && memchr(request->name, 0, request->name_length))))
        return false;
    return (request->value || request->value_length == 0) && (mode | request->space) <= UINT8_MAX &&
           request->count <= UINT16_MAX && request->reserved == NULL &&
           (request->endpoint == 0 || wire_op_is_local((uint16_t)request->operation));
}

static enum conclave_status call_start_acquire(conclave_t *handle, const struct engine_call *call,
                                               conclave_done_fn done, void *context) {
    if (call->priority > UINT32_MAX) return CONCLAVE_BAD_REQUEST;
    struct engine_acquire_options acquire = {
        .space = call->op == WIRE_OP_CAMPAIGN ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
        .mode = call->mode,
        .permits = call->count,
        .priority = (uint32_t)call->priority,
        .name = call->name,
        .name_length = call->name_length,
        .value = call->value,
        .value_length = call->value_length,
        .lease = call->lease,
        .wait_ms = call->wait_ms,
    };
    return handle_acquire(handle, &acquire, done, context);
}

static enum conclave_status start_release(conclave_t *handle, const struct engine_call *call,
                                          conclave_done_fn done, void *context) {
    if (call->value_length || call->count || call->amount || call->mode > WIRE_SPACE_ELECTION)
        return CONCLAVE_BAD_REQUEST;
    char name[CONCLAVE_NAME_MAX + 1] = "";
    memcpy(name, call->name, call->name_length);
    return handle_release(handle, call->mode, name, call->token, call->lease, done, context);
}

enum conclave_status conclave_call(conclave_t *handle, const struct conclave_request *request,
                                   conclave_done_fn done, void *context) {
    if (!request || !is_sound(request)) return CONCLAVE_BAD_REQUEST;
    if (request->value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    struct engine_call call = {
        .op = (uint16_t)request->operation,
        .mode = (uint8_t)(request->mode | request->space),
        .count = (uint16_t)request->count,
        .endpoint = request->endpoint,
        .name = request->name_length ? request->name : "",
        .name_length = (uint8_t)request->name_length,
        .value = request->value,
        .value_length = (uint16_t)request->value_length,
        .lease = request->lease,
        .token = request->token,
        .amount = request->ttl_ms,
    };
    switch (call.op) {
    case WIRE_OP_LOCK_ACQUIRE:
    case WIRE_OP_CAMPAIGN:
        return call_start_acquire(handle, &call, done, context);
    case WIRE_OP_RELEASE:
        return start_release(handle, &call, done, context);
    default:
        return handle_start(handle, &call, done, context);
    }
}
