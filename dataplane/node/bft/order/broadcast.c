// Broadcasts copies of requests, and runs the timers of waiting requests. See order.h.
// A *slot* holds one pending request. It is no position in the log.
#include "order_internal.h"

// Under overload every request waits. Copies must not add much to that.
#define TIMERS_AT_ONCE 32u
#define PAUSE_NS       MS_NS

void broadcast_announce(struct order *order, struct slot *slot) {
    const struct wire_bft_copy copy = {
        {WIRE_BFT_COPY, (uint16_t)(sizeof copy + slot->request->head.length)},
        machine_number(order->machine)};
    bft_io_send(order->io, &(struct bft_message){UINT32_MAX, slot->request->head.length, &copy.head,
                                                 slot->request});
    slot->announced = true;
    bft_io_count(order->io, ORDER_COUNT_COPIES_SENT);
}

// A copy with flags is a *complaint*: its sender has lacked the request for this many times
// order_noise_ns(). The sender may not know that the request is the client's own, so only the
// primary that has proposed it gets this message.
void broadcast_complain(struct order *order, const struct order_lack *lack) {
    const struct wire_request *request = (const void *)lack->request;
    uint64_t noise_ns = order_noise_ns(order),
             times = (order->core->now_ns - lack->since_ns + noise_ns - 1) / noise_ns;
    const struct wire_bft_copy copy = {{WIRE_BFT_COPY,
                                        (uint16_t)(sizeof copy + request->head.length),
                                        (uint32_t)min_u64(times, UINT8_MAX)}};
    bft_io_send(order->io, &(struct bft_message){1u << lack->primary, request->head.length,
                                                 &copy.head, request});
    bft_io_count(order->io, ORDER_COUNT_LATE_REQUESTS);
}

// Once the primary has been slow, a new request is broadcast with the next timer step, not after
// its timeout. Its wait then counts from the broadcast, so a late client can't add to it (speed.c).
void broadcast_soon(struct order *order, struct slot *slot) {
    TAILQ_REMOVE(&order->slots.timers, slot, timer);
    TAILQ_INSERT_HEAD(&order->slots.timers, slot, timer);
    slot->due_ns = order->core->now_ns;
}

// Adds this node's copy, and notes when 2 f + 1 nodes hold the request: its broadcast is complete.
void broadcast_count_holders(struct order *order, struct slot *slot) {
    if (!slot->announced) broadcast_announce(order, slot);
    if (slot->broadcast_ns == 0 && bft_count_voters(slot->holders) > 2 * order->faults)
        slot->broadcast_ns = order->core->now_ns;
}

// The others may blame the primary for this request. So the primary makes room for it, and a node
// without room still confirms it. Only a node that has the request from the client knows whether it
// must wait for kept locks, so this node does not measure the wait.
static void wait_for_others(struct order *order, struct slot *slot) {
    primary_make_room(order, slot);
    if (slot_begin_wait(order, slot))
        slot->measured = true;
    else if (!slot->announced)
        broadcast_announce(order, slot);
}

// An applied request waits again if f + 1 nodes had forgotten it, and have now got it anew.
void order_on_copy(struct order *order, uint32_t voter, const struct wire_bft_copy *copy) {
    const struct wire_request *request = (const struct wire_request *)(copy + 1);
    struct slot *slot = slot_find(order, request, request->head.length);
    if (copy->head.flags != 0 && slot != NULL && !order->core->restoring) {
        primary_on_complaint(order, voter, slot, copy->head.flags * order_noise_ns(order));
        return;
    }
    if (order->core->restoring || copy->head.flags != 0 ||
        copy->applied < machine_changes(order->machine).access ||
        (slot != NULL && slot->state == SLOT_APPLIED && copy->applied < slot->number)) {
        bft_io_count(order->io, ORDER_COUNT_DROP_COPIES);
        return;
    }
    if (slot == NULL) {
        if (bft_count_voters(slots_note_unconfirmed(order, voter, request)) <= order->faults)
            return;
        slot = slot_obtain(order, request);
    }
    slot->holders |= 1u << voter;
    if (slot->state != SLOT_WAITING && bft_count_voters(slot->holders) > order->faults)
        wait_for_others(order, slot);
    if (slot->state != SLOT_WAITING) return;
    broadcast_count_holders(order, slot);
    primary_consider(order, slot);
}

// A request still waits: drops it if its client gave up, else sends it, and may blame the primary.
static void on_timer(struct order *order, struct slot *slot) {
    uint64_t now_ns = order->core->now_ns, timeout_ns = bft_timeout_ns(order->bft);
    if (now_ns - slot->wanted_ns >= order_forget_after_ns(order)) {
        slot_set_state(order, slot, SLOT_SET_ASIDE);
        bft_io_count(order->io, ORDER_COUNT_DROP_REQUESTS);
        return;
    }
    TAILQ_REMOVE(&order->slots.timers, slot, timer);
    TAILQ_INSERT_TAIL(&order->slots.timers, slot, timer);
    slot->due_ns = now_ns + order_timeout_ns(order);
    if (order_is_current(order) && bft_has_leader(order->bft)) broadcast_announce(order, slot);
    if (slot->broadcast_ns != 0 && now_ns >= slot->broadcast_ns + slot->delay_ns + timeout_ns &&
        order_may_blame(order))
        order_blame(order, ORDER_COUNT_WITHHELD);
}

uint64_t broadcast_capacity(uint64_t within_ns) {
    return TIMERS_AT_ONCE * (within_ns / PAUSE_NS);
}

uint64_t broadcast_wake_ns(const struct order *order) {
    const struct slot *first = TAILQ_FIRST(&order->slots.timers);
    return first != NULL ? max_u64(first->due_ns, order->timers_ns) : UINT64_MAX;
}

void broadcast_step(struct order *order) {
    uint32_t count = 0;
    for (; count < TIMERS_AT_ONCE && order->core->now_ns >= broadcast_wake_ns(order); count++)
        on_timer(order, TAILQ_FIRST(&order->slots.timers));
    if (count > 0) order->timers_ns = order->core->now_ns + PAUSE_NS;
}
