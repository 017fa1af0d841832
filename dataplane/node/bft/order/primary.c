// What the primary proposes: its own commands, and then the requests in the order of their arrival.
//
// It trusts that the backups have a request too. A client that sends to the primary alone stalls that batch,
// and the primary has to resign. In its next turns, it then waits until that identity's requests are spread.
#include "order_internal.h"

#define DOUBT_NS (600 * SECOND_NS)

static bool backups_may_lack(const struct order *order, const struct slot *slot) {
    uint64_t now_ns = order->core->now_ns;
    bool left_over = slot->arrived_ns + order_patience_ns(order) < order->view_ns;
    return slot->spread_ns == 0 &&
           (left_over || now_ns < order->primary.owners[slot_owner(slot)].doubted_ns);
}

void primary_consider(struct order *order, struct slot *slot) {
    struct order_primary *primary = &order->primary;
    if (!order_leads(order)) return;
    struct slot_list *held = &primary->owners[slot_owner(slot)].held;
    if (slot->queue != NULL && slot->queue != held) return;
    if (backups_may_lack(order, slot)) {
        if (TAILQ_EMPTY(held)) TAILQ_INIT(held); // most of these lists are never used
        if (slot->queue == NULL) slot_queue(slot, held);
        if (slot->announcements == 0 && comms_free_packets(order->io->comms) > OUTBOX_PACKETS / 2)
            spread_announce(order, slot);
        return;
    }
    slot_queue(slot, slot->delay_ns != 0 ? &primary->delayed : &primary->ready);
    if (slot->delay_ns != 0) primary->delayed_ns = 0;
}

// Requests that only the primary has could fill their identity's share for ever.
void primary_make_room(struct order *order, const struct slot *slot) {
    const struct slot_list *held = &order->primary.owners[slot_owner(slot)].held;
    while (order_leads(order) && !slot_may_wait(order, slot) && !TAILQ_EMPTY(held)) {
        slot_rest(order, TAILQ_FIRST(held), SLOT_SET_ASIDE);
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

static void doubt(struct order *order, const struct slot *slot, uint64_t for_ns) {
    uint64_t now_ns = order->core->now_ns,
             *doubted_ns = &order->primary.owners[slot_owner(slot)].doubted_ns;
    if (slot->spread_ns != 0 || slot->announcements == 0) return;
    if (*doubted_ns <= now_ns) bft_io_count(order->io, ORDER_COUNT_CLIENTS_DOUBTED);
    *doubted_ns = max_u64(*doubted_ns, now_ns + for_ns);
}

void primary_doubt_clients(struct order *order) {
    struct slot *slot;
    TAILQ_FOREACH(slot, &order->primary.proposed, turn) doubt(order, slot, DOUBT_NS);
}

// Its client may send to the backups late on purpose. But it may also have lost packets, so the doubt is short.
void primary_note_late(struct order *order, const struct slot *slot) {
    if (slot->queue == &order->primary.proposed) doubt(order, slot, SECOND_NS);
}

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

// Tries wait until the keepers have given their locks back, as in raft/serve/tries.c.
static void release_tries(struct order *order) {
    struct order_primary *primary = &order->primary;
    uint64_t now_ns = order->core->now_ns;
    if (primary->seen == machine_applied(order->machine) && now_ns < primary->delayed_ns) return;
    primary->seen = machine_applied(order->machine);
    primary->delayed_ns = UINT64_MAX;
    for (struct slot *slot = TAILQ_FIRST(&primary->delayed), *next; slot != NULL; slot = next) {
        uint64_t until_ns = slot->arrived_ns + slot->delay_ns;
        next = TAILQ_NEXT(slot, turn);
        if (now_ns < until_ns &&
            machine_try_meets_keepers(order->machine, slot->request, slot->number, false))
            primary->delayed_ns = min_u64(primary->delayed_ns, until_ns);
        else
            slot_queue(slot, &primary->ready);
    }
}

void primary_step(struct order *order) {
    struct order_primary *primary = &order->primary;
    uint32_t room = bft_room(order->bft);
    release_tries(order);
    for (struct slot *slot; (slot = TAILQ_FIRST(&primary->ready)) != NULL;) {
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
