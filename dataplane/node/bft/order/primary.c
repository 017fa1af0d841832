// What the primary proposes: its own commands, and then the requests in the order of their arrival.
//
// The primary assumes that the backups have a request too. If they don't, the batch waits, and all
// other clients with it (Clement et al. 2009). So the primary doubts an identity, and waits until
// its requests have been broadcast:
//
//   - while f + 1 backups say that it has held them up for more than its share of the time;
//   - for DOUBT_NS after its request has cost this primary its tenure.
#include "order_internal.h"

#define DOUBT_NS (600 * SECOND_NS)
#define NAME_NS  (60 * SECOND_NS) // between two lines of the audit log for one identity

static bool backups_may_lack(const struct order *order, const struct slot *slot) {
    uint64_t now_ns = order->core->now_ns;
    bool left_over = slot->arrived_ns + order_timeout_ns(order) < order->view_ns;
    return slot->broadcast_ns == 0 &&
           (left_over || now_ns < order->primary.owners[slot_owner(slot)].doubted_until_ns);
}

static void hold(struct slot_list *held, struct slot *slot) {
    if (TAILQ_EMPTY(held)) TAILQ_INIT(held); // most of these lists are never used
    if (slot->queue != held) slot_queue(slot, held);
}

// On the primary: queues a waiting request for a batch, or holds it until it has been broadcast.
void primary_consider(struct order *order, struct slot *slot) {
    struct order_primary *primary = &order->primary;
    if (!order_leads(order)) return;
    struct order_owner *owner = &primary->owners[slot_owner(slot)];
    if (slot->queue != NULL && slot->queue != &owner->held) return;
    bool waits = backups_may_lack(order, slot);
    if ((waits || order->core->now_ns < owner->announce_until_ns) && !slot->announced &&
        comms_free_packets(order->io->comms) > OUTBOX_PACKETS / 2)
        broadcast_announce(order, slot);
    if (waits) {
        hold(&owner->held, slot);
        return;
    }
    slot_queue(slot, slot->delay_ns != 0 ? &primary->delayed : &primary->ready);
    if (slot->delay_ns != 0) primary->delayed_ns = 0;
}

// Requests that only the primary has could fill their identity's share for ever.
void primary_make_room(struct order *order, const struct slot *slot) {
    const struct slot_list *held = &order->primary.owners[slot_owner(slot)].held;
    while (order_leads(order) && !slot_may_wait(order, slot) && !TAILQ_EMPTY(held)) {
        slot_set_state(order, TAILQ_FIRST(held), SLOT_SET_ASIDE);
        bft_io_count(order->io, ORDER_COUNT_DROP_REQUESTS);
    }
}

void primary_begin_view(struct order *order) {
    struct slot *slot;
    TAILQ_FOREACH(slot, &order->slots.waiting, age) {
        slot_queue(slot, NULL);
        primary_consider(order, slot);
    }
}

// ---------------------------------------------------------------- doubts

static void doubt(struct order *order, const struct slot *slot, uint64_t for_ns) {
    struct order_owner *owner = &order->primary.owners[slot_owner(slot)];
    uint64_t now_ns = order->core->now_ns, *doubted_until_ns = &owner->doubted_until_ns;
    if (*doubted_until_ns <= now_ns) bft_io_count(order->io, ORDER_COUNT_CLIENTS_DOUBTED);
    *doubted_until_ns = max_u64(*doubted_until_ns, now_ns + for_ns);
    if (now_ns >= owner->next_audit_ns &&
        audit_doubt(order->audit, slot->answer.endpoint, slot->request->head.flags))
        owner->next_audit_ns = now_ns + NAME_NS;
}

// The correct nodes alone are enough to complete the broadcast of a correct client's request.
void primary_doubt_clients(struct order *order) {
    struct slot *slot;
    TAILQ_FOREACH(slot, &order->primary.proposed, in_queue) {
        if (slot->broadcast_ns == 0 && slot->announced) doubt(order, slot, DOUBT_NS);
    }
}

// A batch also waits if each backup lacks another request. Then the backups can help each other, so
// one complaint is enough for the primary to send copies. Copies only add to the load.
void primary_on_complaint(struct order *order, uint32_t voter, const struct slot *slot,
                          uint64_t lacked_ns) {
    struct order_owner *owner = &order->primary.owners[slot_owner(slot)];
    uint64_t now_ns = order->core->now_ns, allowed_ns = now_ns + order_credit_ns(order);
    uint64_t paid_ns = owner->paid_ns[voter] =
        min_u64(order_charge(order, owner->paid_ns[voter], lacked_ns), allowed_ns + DOUBT_NS);
    if (paid_ns <= allowed_ns) return;
    owner->announce_until_ns = max_u64(owner->announce_until_ns, now_ns + (paid_ns - allowed_ns));
    uint64_t agreed_paid_ns = bft_reached_by(owner->paid_ns, BFT_NODES_MAX, order->faults + 1);
    if (agreed_paid_ns > allowed_ns) doubt(order, slot, agreed_paid_ns - allowed_ns);
}

// ---------------------------------------------------------------- batches

static bool add_entry(struct order_primary *primary, uint32_t room, uint8_t type, const void *data,
                      uint32_t length) {
    if (primary->weight + bft_entry_weight(length) > room) return false;
    primary->weight += bft_entry_weight(length);
    primary->entries[primary->count++] =
        (struct raft_entry){.data = data, .length = (uint16_t)length, .type = type};
    return true;
}

void *order_own_entry(struct order *order, uint8_t type, uint32_t length) {
    struct order_primary *primary = &order->primary;
    assert(primary->count < ORDER_OWN_MAX);
    uint8_t *bytes = primary->own[primary->count];
    return add_entry(primary, bft_room(order->bft), type, bytes, length) ? memset(bytes, 0, length)
                                                                         : NULL;
}

// Tries wait until the keepers have given their locks back, as in raft/serve/tries.c. Heavy commands
// wait until earlier ones have been applied.
static bool must_wait(struct order *order, struct slot *slot) {
    if (slot->weight == 0)
        return machine_try_meets_keepers(order->machine, slot->request, slot->number, false);
    if (slot->weight < work_heavy_weight(order->core) ||
        !work_ahead_is_full(&order->primary.heavy, order->core, order->machine))
        return false;
    core_count(order->core, CONSENSUS_COUNT_HEAVY_WAITS, !slot->has_waited);
    return slot->has_waited = true;
}

static void release_delayed(struct order *order) {
    struct order_primary *primary = &order->primary;
    uint64_t now_ns = order->core->now_ns;
    if (primary->seen == machine_applied(order->machine) && now_ns < primary->delayed_ns) return;
    primary->seen = machine_applied(order->machine);
    primary->delayed_ns = UINT64_MAX;
    for (struct slot *slot = TAILQ_FIRST(&primary->delayed), *next; slot != NULL; slot = next) {
        uint64_t until_ns = slot->arrived_ns + slot->delay_ns;
        next = TAILQ_NEXT(slot, in_queue);
        if (now_ns < until_ns && must_wait(order, slot)) {
            primary->delayed_ns = min_u64(primary->delayed_ns, until_ns);
            continue;
        }
        if (slot->weight >= work_heavy_weight(order->core))
            work_ahead_add(&primary->heavy, order->core, order->machine, slot->weight);
        slot_queue(slot, &primary->ready);
    }
}

void primary_step(struct order *order) {
    struct order_primary *primary = &order->primary;
    uint32_t room = bft_room(order->bft);
    release_delayed(order);
    for (struct slot *slot; (slot = TAILQ_FIRST(&primary->ready)) != NULL;) {
        if (backups_may_lack(order, slot)) { // the doubt has begun after it had arrived
            slot_queue(slot, NULL);
            primary_consider(order, slot);
            continue;
        }
        if (!add_entry(primary, room, entry_type_of(slot->request), slot->request,
                       slot->request->head.length))
            break;
        slot_queue(slot, &primary->proposed);
        if (request_revokes(slot->request)) break;
    }
    if (primary->count == 0) return;
    struct bft_event *event = bft_io_add_event(order->io, BFT_EVENT_PROPOSE);
    event->propose.entries = primary->entries;
    event->propose.count = primary->count;
    primary->count = primary->weight = 0;
}
