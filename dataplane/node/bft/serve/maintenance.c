// The primary's own commands in the Byzantine mode, and how backups notice if it omits them.
#include "bft_service_internal.h"

#define RAISE_AGAIN_NS       (10 * SECOND_NS)
#define RAISE_AGAIN_TIMEOUTS 64u // if that is longer
#define EXCUSE_NS_MAX        SECOND_NS

// A faulty node can make the backups refuse a higher level or higher limits, and that costs the
// primary its tenure. So the primary seldom tries, and only if the last view has worked. Otherwise
// a full cycle of failing views can outlast the pause, and then each view fails.
static bool may_raise(const struct bft_service *service) {
    const struct core *core = service->core;
    return core->now_ns >= service->maintenance.next_raise_ns &&
           bft_timeout_ns(core->replica.bft) == core->options.election_ns;
}

static void propose_raises(struct bft_service *service) {
    struct core *core = service->core;
    struct order_common common = order_common(service->order);
    bool level = common.level > machine_level(service->machine);
    if (!machine_is_served(service->machine)) {
        if (common.too_old == 0) (void)service_propose_level(service->shared, common.level);
        return;
    }
    if (!may_raise(service) || !(level || (common.limits && machine_has_spare(service->machine))))
        return;
    service->maintenance.next_raise_ns =
        core->now_ns + max_u64(RAISE_AGAIN_NS, RAISE_AGAIN_TIMEOUTS * core->options.election_ns);
    if (level)
        (void)service_propose_level(service->shared, common.level);
    else
        service_propose_limits(service->shared);
}

// The cluster time from which a limit of the state or a checkpoint should be proposed. The backups
// validate such an entry against the effect of the previous one, which must therefore be applied.
static uint64_t first_entry_due_ns(const struct bft_service *service) {
    if (machine_applied(service->machine) < service->maintenance.awaited) return UINT64_MAX;
    if (checkpoints_due_limit_kib(service->checkpoints) != 0) return 0;
    return checkpoints_wanted_ns(service->checkpoints);
}

// Proposes a limit of the state or a checkpoint. Either must be the first entry of its batch.
static void propose_first_entry(struct bft_service *service) {
    uint32_t kib = checkpoints_due_limit_kib(service->checkpoints);
    if (kib != 0)
        service_propose_state_limit(service->shared, kib);
    else
        (void)order_own_entry(service->order, BFT_ENTRY_CHECKPOINT, 0);
    service->maintenance.awaited = bft_last(service->core->replica.bft) + 1;
}

static void propose_tick(struct bft_service *service) {
    propose_raises(service);
    core_count(service->core, CONSENSUS_COUNT_TICKS,
               service_propose_own(service->shared, WIRE_OP_TICK, 0) != NULL);
    service->maintenance.ticked_ns = service->core->now_ns;
    service->maintenance.view = bft_view(service->core->replica.bft);
}

static uint64_t tick_due_ns(const struct bft_service *service) {
    if (service->maintenance.view != bft_view(service->core->replica.bft)) return 0;
    return service->maintenance.ticked_ns + BFT_SERVICE_TICK_NS;
}

static bool is_overdue(struct machine *machine, uint64_t time_ns) { // a lease, a wait or a key
    struct wire_expiry lease;
    struct wire_wait_expiry wait;
    uint8_t keys[WIRE_VALUE_MAX];
    uint32_t count;
    return machine_due_leases(machine, time_ns, &lease, 1) > 0 ||
           machine_due_waits(machine, time_ns, &wait, 1) > 0 ||
           machine_due_keys(machine, time_ns, keys, &count) > 0;
}

static uint64_t watch_due_ns(const struct bft_service *service) {
    return service->core->restoring ? UINT64_MAX : service->maintenance.watch_ns;
}

static bool level_is_overdue(const struct bft_service *service) {
    return !machine_is_served(service->machine) && order_common(service->order).too_old == 0;
}

// A correct primary proposes expiries only as fast as they are applied, so the last of many come
// late. A faulty one gains time only for the work that it really gets done.
void bft_service_note_expiries(struct bft_service *service, uint64_t work) {
    uint64_t now_ns = service->core->now_ns, *until_ns = &service->maintenance.excused_until_ns;
    *until_ns = min_u64(max_u64(*until_ns, now_ns) + work_slow_ns(service->core, work),
                        now_ns + EXCUSE_NS_MAX);
}

// A backup blames a primary that omits an expiry, a limit of the state, or a level that is served.
static void watch_primary(struct bft_service *service, uint64_t time_ns) {
    uint64_t late_ns = time_ns - min_u64(time_ns, bft_timeout_ns(service->core->replica.bft));
    service->maintenance.watch_ns = service->core->now_ns + service->core->options.heartbeat_ns;
    bool lacks = level_is_overdue(service) || checkpoints_limit_is_overdue(service->checkpoints);
    bool is_excused = service->core->now_ns < service->maintenance.excused_until_ns;
    if ((lacks || (!is_excused && machine_next_due(service->machine) <= late_ns)) &&
        order_may_blame(service->order) && (lacks || is_overdue(service->machine, late_ns)))
        order_blame(service->order, ORDER_COUNT_WITHHELD);
}

void bft_service_maintenance(struct bft_service *service) {
    const struct core *core = service->core;
    uint64_t time_ns = bft_time(core->replica.bft, core->now_ns);
    service_stepped(service->shared); // each call follows a step
    if (!machine_is_served(service->machine))
        service->core->too_old_member = order_common(service->order).too_old;
    if (!order_can_propose(service->order)) {
        if (core->now_ns >= watch_due_ns(service)) watch_primary(service, time_ns);
        return;
    }
    if (service->maintenance.view != bft_view(core->replica.bft)) service->maintenance.awaited = 0;
    if (time_ns >= first_entry_due_ns(service)) propose_first_entry(service);
    if (core->now_ns >= tick_due_ns(service)) propose_tick(service);
    service_expire(service->shared, time_ns);
}

uint64_t bft_service_wake_ns(const struct bft_service *service) {
    if (checkpoints_apply_limit(service->checkpoints) > machine_applied(service->machine) ||
        machine_is_unfinished(service->machine))
        return 0;
    if (signer_is_busy(service->core->options.bft.signer))
        return 0; // the signer's thread can't wake this thread
    uint64_t wake_ns = service_wake_ns(service->shared);
    if (!order_can_propose(service->order)) return min_u64(wake_ns, watch_due_ns(service));
    uint64_t due_ns = min_u64(service_expiry_due_ns(service->shared), first_entry_due_ns(service));
    wake_ns = min_u64(wake_ns, bft_local_time(service->core->replica.bft, due_ns));
    return min_u64(wake_ns, tick_due_ns(service));
}
