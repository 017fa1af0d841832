// Weighs commands before they are proposed, and measures the longest entry. See work_ahead.h.
#include "serve_internal.h"

// Lighter entries take microseconds, and are not worth reading the clock.
#define TIMED_WORK 64u

static struct weighed_upload *place_of(struct service *service, uint64_t id) {
    return &service->work.uploads[id % WEIGHED_UPLOADS];
}

// A part that is sent twice counts twice.
static void note_steps(struct service *service, const struct wire_request *request) {
    uint32_t weight = machine_weigh(service->machine, request);
    struct weighed_upload *upload = place_of(service, request->upload);
    if (weight == 0) return;
    if (upload->id == request->upload) weight += upload->weight;
    *upload = (struct weighed_upload){request->upload, min_u32(weight, WIRE_RANGE_KEYS_MAX)};
}

static uint32_t weigh_commit(struct service *service, const struct wire_request *request) {
    uint32_t weight = machine_weigh(service->machine, request);
    for (uint32_t i = 0; request->upload != 0 && i < max_u32(request->count, 1); i++) {
        const struct weighed_upload *upload = place_of(service, request->upload + i);
        if (upload->id == request->upload + i) weight += upload->weight;
    }
    return weight;
}

uint32_t service_weigh(struct service *service, const struct wire_request *request) {
    if (service->core->restoring) return 0;
    if (request->op == WIRE_OP_COMMIT) return weigh_commit(service, request);
    if (request->op != WIRE_OP_UPLOAD) return machine_weigh(service->machine, request);
    note_steps(service, request);
    return 0;
}

void service_stepped(struct service *service) {
    work_ahead_stepped(&service->work.expiries, service->core);
}

void service_note_unfinished(struct service *service) {
    uint64_t index = machine_applied(service->machine) + 1;
    core_count(service->core, CONSENSUS_COUNT_SLICES, 1);
    if (service->work.index == index) return;
    service->work.index = index;
    service->work.began_ns = service->core->now_ns;
}

// The time counts from the beginning of the round, so that no other entry has to read the clock.
void service_time_entry(struct service *service, uint64_t work) {
    struct core *core = service->core;
    bool was_unfinished = service->work.index == machine_applied(service->machine);
    if ((work < TIMED_WORK && !was_unfinished) || core->options.clock == NULL) return;
    uint64_t began_ns = was_unfinished ? service->work.began_ns : core->now_ns;
    uint64_t now_ns = max_u64(core->options.clock(core->options.clock_context), began_ns);
    _Atomic uint64_t *longest_us = &core->counters[CONSENSUS_COUNT_LONGEST_ENTRY_US];
    if ((now_ns - began_ns) / US_NS > atomic_load_explicit(longest_us, memory_order_relaxed))
        atomic_store_explicit(longest_us, (now_ns - began_ns) / US_NS, memory_order_relaxed);
}
