// Sets up what serves clients with either protocol, and runs its timed work. See serve.h.
#include "serve_internal.h"

// Between two portions of events and answers to subscribers. The clients react to each of them.
#define NOTIFY_PAUSE_NS (250 * US_NS)

struct service *service_create(struct core *core, struct machine *machine, char error[256]) {
    struct service *service = core_take(core, sizeof *service, error);
    if (service == NULL) return NULL;
    service->core = core;
    service->machine = machine;
    service->events.due_ns = UINT64_MAX;
    machine_set_notice(machine, service_on_notice, service);
    machine_set_gateways(machine, service_is_gateway, service);
    return service_size_tables(service, &core->options.limits, error) ? service : NULL;
}

bool service_size_tables(struct service *service, const struct machine_limits *limits,
                         char error[256]) {
    struct node_memory *memory = &service->core->memory;
    struct machine_region all[MACHINE_REGIONS], used[SERVICE_REGIONS];
    service_regions(service, machine_regions(service->machine, 0, all), used);
    void *block = node_memory_enlarge(memory, service->waiters, used[0].bytes,
                                      limits->claims * sizeof *service->waiters, true, error);
    if (block == NULL) return false;
    service->waiters = block;
    block = node_memory_enlarge(memory, service->lease_users, used[1].bytes,
                                limits->leases * sizeof *service->lease_users, false, error);
    if (block == NULL) return false;
    service->lease_users = block;
    return renewers_size_table(service, limits->sessions, error) &&
           subscribers_size_table(service, limits->sessions, error) &&
           events_size_table(service, limits->claims, error);
}

void service_open(struct service *service, const struct service_parts *parts) {
    service->comms = parts->comms;
    service->audit = parts->audit;
    service->watches = parts->watches;
    service->snapshots = parts->snapshots;
    service->counters = parts->counters;
    service->search.due_ns = service->core->options.monitored ? 0 : UINT64_MAX;
}

void service_set_hooks(struct service *service, const struct service_hooks *hooks, void *context) {
    service->hooks = hooks;
    service->context = context;
}

static uint64_t notify_due_ns(const struct service *service) {
    return max_u64(service->subscribers.untold > 0 ? 0 : service->events.due_ns,
                   service->notify_ns);
}

uint64_t service_wake_ns(const struct service *service) {
    return min_u64(service->search.due_ns, notify_due_ns(service));
}

static void notify_some(struct service *service) {
    service->notify_ns = service->core->now_ns + NOTIFY_PAUSE_NS;
    events_send_some(service);
    subscribers_tell_some(service);
}

void service_step(struct service *service) {
    uint64_t now_ns = service->core->now_ns;
    if (now_ns >= service->search.due_ns) service_search_waits(service);
    if (now_ns >= notify_due_ns(service)) notify_some(service);
}

void service_regions(const struct service *service, struct machine_slots slots,
                     struct machine_region regions[SERVICE_REGIONS]) {
    regions[0] = (struct machine_region){service->waiters, slots.claims * sizeof *service->waiters};
    regions[1] =
        (struct machine_region){service->lease_users, slots.leases * sizeof *service->lease_users};
}
