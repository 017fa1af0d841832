// Which operations a program may start with engine_start().
#include "engine_internal.h"

// The others take several requests, so the engine has its own functions for them.
static bool is_single_request(uint16_t op) {
    switch (op) {
    case WIRE_OP_SESSION_OPEN:
    case WIRE_OP_SESSION_CLOSE:
    case WIRE_OP_LOCK_ACQUIRE:
    case WIRE_OP_ACQUIRE_ALL:
    case WIRE_OP_CAMPAIGN:
    case WIRE_OP_CANCEL:
    case WIRE_OP_CLAIM:
    case WIRE_OP_WATCH:
    case WIRE_OP_MEMBERS:
        return false;
    default:
        return !wire_op_is_internal(op);
    }
}

bool call_is_possible(const struct engine *engine, const struct engine_call *call) {
    return wire_operation_exists(call->op) && is_single_request(call->op) &&
           call->value_length <= WIRE_VALUE_MAX &&
           (!wire_op_is_local(call->op) || call->endpoint < engine->options.endpoint_count);
}
