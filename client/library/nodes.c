// Status, counters and traces of single nodes.
#include "handle.h"

enum conclave_status conclave_node_status_start(conclave_t *handle, uint32_t endpoint,
                                                conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_STATUS, .endpoint = endpoint};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_node_counters_start(conclave_t *handle, uint32_t endpoint,
                                                  uint64_t skip, conclave_done_fn done,
                                                  void *context) {
    struct engine_call call = {.op = WIRE_OP_COUNTERS, .endpoint = endpoint, .skip = skip};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_node_traces_start(conclave_t *handle, uint32_t endpoint,
                                                uint64_t from, conclave_done_fn done,
                                                void *context) {
    struct engine_call call = {.op = WIRE_OP_TRACES, .endpoint = endpoint, .first_trace = from};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_node_settings_start(conclave_t *handle, uint32_t endpoint,
                                                  conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_SETTINGS, .endpoint = endpoint};
    return handle_start(handle, &call, done, context);
}
