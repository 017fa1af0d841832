// Which operations a program may start with engine_start(), and what they do.
#include "private.h"

bool call_is_possible(const struct engine_requests *requests, const struct engine_call *call) {
    return wire_operation_exists(call->op) && wire_operation(call->op)->call == WIRE_PLAIN_CALL &&
           call->value_length <= WIRE_VALUE_MAX &&
           (!wire_op_is_local(call->op) || call->endpoint < requests->options.endpoint_count);
}

// Acquires are settled (locks/orphan.c), and unused leases and uploads expire.
bool call_changes_data(uint16_t op) {
    const struct wire_operation *operation = wire_operation(op);
    return wire_op_is_logged(op) && operation->call == WIRE_PLAIN_CALL &&
           operation->urgency == WIRE_ORDINARY && op != WIRE_OP_LEASE_GRANT && op != WIRE_OP_UPLOAD;
}
