// The Byzantine mode: keeps the requests of clients until they are in the log. See order.h.
#include "order_internal.h"

struct order *order_open(struct stage_consensus *stage, struct bft_io *io, char error[256]) {
    struct core *core = &stage->core;
    struct order *order = core_take(core, sizeof *order, error);
    if (order == NULL) return NULL;
    order->core = core;
    order->io = io;
    order->audit = stage->audit;
    order->machine = stage->machine;
    order->bft = io->bft;
    order->voter = core->replica.voter;
    order->faults = bft_faults_of(core->replica.voters.count);
    TAILQ_INIT(&order->primary.ready);
    TAILQ_INIT(&order->primary.delayed);
    TAILQ_INIT(&order->primary.proposed);
    return slots_open(order, error) ? order : NULL;
}

// ---------------------------------------------------------------- requests

enum order_verdict order_submit(struct order *order, uint64_t endpoint,
                                const struct wire_request *request, struct order_options options,
                                const struct order_answer **answer) {
    struct slot *slot = slot_obtain(order, request);
    slot->answer.endpoint = endpoint;
    slot->wanted_ns = order->core->now_ns;
    *answer = &slot->answer;
    slot->repeated = slot->state == SLOT_APPLIED;
    if (slot->repeated) return ORDER_ANSWERED;
    if (slot->state == SLOT_WAITING) return ORDER_WAITS;
    if (options.declined) {
        slot_set_state(order, slot, SLOT_SET_ASIDE);
        return ORDER_DECLINED;
    }
    bool is_asked_for = slot->holders != 0;
    if (!slot_begin_wait(order, slot)) return ORDER_FULL;
    slot->delay_ns = options.delay_ns;
    slot->weight = options.weight;
    slot->has_waited = false;
    if (is_asked_for)
        broadcast_count_holders(order, slot);
    else if (speed_wants_proof(order))
        broadcast_soon(order, slot);
    primary_consider(order, slot);
    return ORDER_WAITS;
}

uint64_t order_applied(struct order *order, const struct wire_request *request,
                       const struct machine_reply *reply) {
    struct slot *slot = slot_obtain(order, request);
    if (slot->state == SLOT_WAITING && slot->delay_ns == 0 &&
        entry_type_of(request) == RAFT_ENTRY_COMMAND)
        bft_io_measure_request(order->io, slot->arrived_ns);
    // A command that waits for caches must get into the log again when its client repeats it.
    bool comes_again = reply->status == WIRE_BUSY && reply->detail == WIRE_BUSY_CACHED;
    slot_set_state(order, slot, comes_again ? SLOT_SET_ASIDE : SLOT_APPLIED);
    slot->number = machine_number(order->machine);
    slot->answer.reply = *reply;
    uint8_t *value = slot_annex(&order->slots, slot)->value;
    slot->answer.reply.value = value;
    if (reply->value_length > 0) memcpy(value, reply->value, reply->value_length);
    if (request_revokes(request) && reply->status == WIRE_OK && !reply->duplicate)
        slots_forget(order);
    return slot->answer.endpoint;
}

// ---------------------------------------------------------------- entries that are not applied yet

static void scan_log(struct order *order) {
    uint64_t applied = machine_applied(order->machine), last = bft_last(order->bft);
    if (order->scanned.truncations != bft_truncations(order->bft))
        memset(&order->scanned, 0, sizeof order->scanned);
    order->scanned.truncations = bft_truncations(order->bft);
    uint64_t first = max_u64(max_u64(order->scanned.index, applied) + 1, bft_first(order->bft));
    for (uint64_t index = first; index <= last; index++) {
        struct raft_entry entry = bft_entry_at(order->bft, index);
        const struct wire_request *request = entry.data;
        if (entry.type != RAFT_ENTRY_COMMAND || request->op != WIRE_OP_ACCESS_CHANGE) continue;
        order->scanned.access = index;
        if (request_revokes(request)) order->scanned.revocation = index;
    }
    order->scanned.index = last;
}

// It is, apart from the first round after a start or a restore.
static bool log_is_scanned(const struct order *order) {
    return order->scanned.index == bft_last(order->bft) &&
           order->scanned.truncations == bft_truncations(order->bft);
}

bool order_access_may_change(const struct order *order) {
    return !log_is_scanned(order) || order->scanned.access > machine_applied(order->machine);
}

bool order_awaits_revocation(const struct order *order) {
    return !log_is_scanned(order) || order->scanned.revocation > machine_applied(order->machine);
}

// ---------------------------------------------------------------- the round

bool order_is_current(const struct order *order) {
    return machine_applied(order->machine) == bft_commit(order->bft) && !bft_is_behind(order->bft);
}

bool order_may_blame(const struct order *order) {
    return order->view == bft_view(order->bft) && order->view != 0 && !order->blamed &&
           !order_leads(order) &&
           order->core->now_ns >= order->view_ns + bft_timeout_ns(order->bft) &&
           order_is_current(order);
}

void order_blame(struct order *order, enum order_counter reason) {
    order->blamed = true;
    bft_io_count(order->io, reason);
    (void)bft_io_add_event(order->io, BFT_EVENT_SUSPECT);
}

// Only when the view's first entry is applied is it known which requests the earlier views have ordered.
static void follow_view(struct order *order) {
    uint64_t view = bft_view(order->bft);
    if (view == order->view || !bft_view_works(order->bft) ||
        bft_view_at(order->bft, machine_applied(order->machine)) != view)
        return;
    order->view = view;
    order->view_ns = order->core->now_ns;
    order->blamed = false;
    speed_begin_view(order);
    primary_begin_view(order);
}

bool order_can_propose(const struct order *order) {
    return !order->core->restoring && order_leads(order) && bft_room(order->bft) > 0 &&
           !order_awaits_revocation(order);
}

// A checkpoint of other nodes may contain the requests that wait here, and revocations.
void order_step(struct order *order) {
    if (order->core->restoring && !order->restores) slots_forget(order);
    order->restores = order->core->restoring;
    if (order->restores) {
        order->speed.lack.since_ns = 0;
        return;
    }
    broadcast_step(order);
    if (order_can_propose(order))
        primary_step(order);
    else
        validate_step(order);
    speed_watch_lack(order);
}

void order_stepped(struct order *order) {
    if (order->io->effects.refused) primary_doubt_clients(order);
    work_ahead_stepped(&order->primary.heavy, order->core);
    if (order->core->restoring) return;
    scan_log(order);
    follow_view(order);
}

uint64_t order_wake_ns(const struct order *order) {
    bool delays =
        !TAILQ_EMPTY(&order->primary.delayed) && order->primary.delayed_ns > order->core->now_ns;
    return min_u64(broadcast_wake_ns(order), delays ? order->primary.delayed_ns : UINT64_MAX);
}
