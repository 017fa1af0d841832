// The commands that a leader proposes by itself with either protocol. The protocol decides when.
#include "serve_internal.h"

struct wire_request *service_propose_own(struct service *service, uint16_t op, uint32_t bytes) {
    uint32_t length = (uint32_t)sizeof(struct wire_request) + PADDED(bytes);
    struct wire_request *request = service->hooks->own_command(service->context, length);
    if (request != NULL)
        *request = (struct wire_request){
            {WIRE_REQUEST, (uint16_t)length}, .op = op, .value_length = (uint16_t)bytes};
    return request;
}

// ---------------------------------------------------------------- deadlines

static void propose_expiries(struct service *service, uint16_t op, const void *due, uint32_t bytes,
                             uint32_t count) {
    struct wire_request *request = count > 0 ? service_propose_own(service, op, bytes) : NULL;
    if (request == NULL) return; // the machine returns them again after MACHINE_RETRY_NS
    memcpy(request + 1, due, bytes);
    work_ahead_add(&service->work.expiries, service->core, service->machine,
                   max_u32(count, machine_weigh(service->machine, request)));
    core_count(service->core, CONSENSUS_COUNT_EXPIRIES, count);
}

static void expire_leases(struct service *service, uint64_t time_ns) {
    struct wire_expiry due[WIRE_VALUE_MAX / sizeof(struct wire_expiry)];
    uint32_t count =
        machine_due_leases(service->machine, time_ns, due, (uint32_t)(sizeof due / sizeof due[0]));
    for (uint32_t i = 0; i < count; i++) due[i].term = replica_term(&service->core->replica);
    propose_expiries(service, WIRE_OP_EXPIRE_LEASES, due, count * (uint32_t)sizeof due[0], count);
}

static void expire_waits(struct service *service, uint64_t time_ns) {
    struct wire_wait_expiry due[WIRE_VALUE_MAX / sizeof(struct wire_wait_expiry)];
    uint32_t count =
        machine_due_waits(service->machine, time_ns, due, (uint32_t)(sizeof due / sizeof due[0]));
    propose_expiries(service, WIRE_OP_EXPIRE_WAITS, due, count * (uint32_t)sizeof due[0], count);
}

static void expire_keys(struct service *service, uint64_t time_ns) {
    uint8_t due[WIRE_VALUE_MAX];
    uint32_t count, bytes = machine_due_keys(service->machine, time_ns, due, &count);
    propose_expiries(service, WIRE_OP_EXPIRE_KEYS, due, bytes, count);
}

uint64_t service_expiry_due_ns(const struct service *service) {
    if (work_ahead_is_full(&service->work.expiries, service->core, service->machine))
        return UINT64_MAX;
    return machine_next_due(service->machine);
}

void service_expire(struct service *service, uint64_t time_ns) {
    if (service_expiry_due_ns(service) > time_ns) return;
    expire_leases(service, time_ns);
    expire_waits(service, time_ns);
    expire_keys(service, time_ns);
}

// ---------------------------------------------------------------- limits and feature levels

void service_propose_limits(struct service *service) {
    const struct machine_limits *limits = &service->core->options.limits;
    struct wire_request *request =
        service_propose_own(service, WIRE_OP_RAISE_LIMITS, sizeof *limits);
    if (request == NULL) return; // a later tick tries again
    memcpy(request + 1, limits, sizeof *limits);
    core_count(service->core, CONSENSUS_COUNT_LIMITS, 1);
}

void service_propose_state_limit(struct service *service, uint32_t kib) {
    struct wire_request *request = service_propose_own(service, WIRE_OP_LIMIT_STATE, 0);
    if (request != NULL) request->room_kib = kib != ROOM_UNLIMITED ? kib : 0;
}

bool service_propose_level(struct service *service, uint32_t to) {
    struct core *core = service->core;
    struct wire_level level = {core_random(core),
                               max_u64(core->options.first_number, core_number_clock(core))};
    struct wire_request *request = service_propose_own(service, WIRE_OP_RAISE_LEVEL, sizeof level);
    if (request == NULL) return false;
    request->level = to;
    memcpy(request + 1, &level, sizeof level);
    core_count(core, CONSENSUS_COUNT_LEVELS, 1);
    return true;
}
