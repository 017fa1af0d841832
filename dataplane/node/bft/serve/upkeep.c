// The primary's own commands in the Byzantine mode, and how the backups notice that it leaves them out.
#include "bft_service_internal.h"

#define AGAIN_NS (50 * MS_NS) // a command is applied before it is proposed again

// A liar can make the backups refuse a raise, and that costs the primary its turn.
#define RAISE_AGAIN_NS (10 * SECOND_NS)

static void propose_raises(struct bft_service *service) {
    struct core *core = service->core;
    struct order_common common = order_common(service->order);
    bool level = common.level > machine_level(service->machine);
    if (!machine_has(service->machine, FEATURE_KEPT_LOCKS)) {
        (void)service_propose_level(service->shared, common.level);
        return;
    }
    if (core->now_ns < service->upkeep.next_raise_ns ||
        !(level || (common.limits && machine_has_spare(service->machine))))
        return;
    service->upkeep.next_raise_ns = core->now_ns + RAISE_AGAIN_NS;
    if (level)
        (void)service_propose_level(service->shared, common.level);
    else
        service_propose_limits(service->shared);
}

static void propose_tick(struct bft_service *service, uint64_t time_ns) {
    propose_raises(service);
    if (time_ns >= checkpoints_wanted_ns(service->checkpoints))
        (void)order_own_entry(service->order, BFT_ENTRY_CHECKPOINT, 0);
    core_count(service->core, CONSENSUS_COUNT_TICKS,
               service_propose_own(service->shared, WIRE_OP_TICK, 0) != NULL);
    service->upkeep.ticked_ns = service->core->now_ns;
    service->upkeep.view = bft_view(service->core->replica.bft);
}

static uint64_t tick_due_ns(const struct bft_service *service) {
    const struct bft *bft = service->core->replica.bft;
    uint64_t ticked_ns = service->upkeep.ticked_ns,
             wanted_ns = bft_local_time(bft, checkpoints_wanted_ns(service->checkpoints));
    if (service->upkeep.view != bft_view(bft)) return 0;
    return min_u64(ticked_ns + BFT_SERVICE_TICK_NS, max_u64(ticked_ns + AGAIN_NS, wanted_ns));
}

static bool is_overdue(struct machine *machine, uint64_t time_ns) {
    struct wire_expiry lease;
    struct wire_wait_expiry wait;
    uint8_t keys[WIRE_VALUE_MAX];
    uint32_t count;
    return machine_due_leases(machine, time_ns, &lease, 1) > 0 ||
           machine_due_waits(machine, time_ns, &wait, 1) > 0 ||
           machine_due_keys(machine, time_ns, keys, &count) > 0;
}

static void watch_primary(struct bft_service *service, uint64_t time_ns) {
    uint64_t late_ns = time_ns - min_u64(time_ns, bft_timeout_ns(service->core->replica.bft));
    bool is_new = !machine_has(service->machine, FEATURE_KEPT_LOCKS);
    if ((is_new || machine_next_due(service->machine) <= late_ns) &&
        order_may_blame(service->order) && (is_new || is_overdue(service->machine, late_ns)))
        order_blame(service->order, ORDER_COUNT_WITHHELD);
}

void bft_service_upkeep(struct bft_service *service) {
    const struct core *core = service->core;
    uint64_t time_ns = bft_time(core->replica.bft, core->now_ns);
    if (!order_can_propose(service->order)) {
        if (!core->restoring) watch_primary(service, time_ns);
        return;
    }
    if (core->now_ns >= tick_due_ns(service)) propose_tick(service, time_ns);
    service_expire(service->shared, time_ns);
}

// A backup looks with each heartbeat.
uint64_t bft_service_wake_ns(const struct bft_service *service) {
    if (checkpoints_apply_limit(service->checkpoints) > machine_applied(service->machine)) return 0;
    if (notary_is_busy(service->core->options.bft.notary))
        return 0; // its thread can't wake this one
    uint64_t wake_ns = service_search_wake_ns(service->shared);
    if (!order_can_propose(service->order)) return wake_ns;
    wake_ns = min_u64(
        wake_ns, bft_local_time(service->core->replica.bft, machine_next_due(service->machine)));
    return min_u64(wake_ns, tick_due_ns(service));
}
