// Which operations a program may start with engine_start().
#include "private.h"

bool call_is_possible(const struct engine_requests *requests, const struct engine_call *call) {
    return wire_operation_exists(call->op) && wire_operation(call->op)->call == WIRE_PLAIN_CALL &&
           call->value_length <= WIRE_VALUE_MAX &&
           (!wire_op_is_local(call->op) || call->endpoint < requests->options.endpoint_count);
}
