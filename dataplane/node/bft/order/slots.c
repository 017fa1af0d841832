// The table of requests, found by their bytes. A request stays after it was applied, until its slot is needed:
// the client's copy may arrive late, or again.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "order_internal.h"

#define LOG_BYTES_PER_SLOT 4096u
#define SLOTS_MIN          512u
#define SLOTS_MAX          65536u
#define RUMOUR_SHARE       64u // of the slots, for each other node

bool slots_open(struct order *order, char error[256]) {
    struct slots *slots = &order->slots;
    slots->count =
        min_u32(max_u32(order->core->options.log_bytes / LOG_BYTES_PER_SLOT, SLOTS_MIN), SLOTS_MAX);
    slots->all = core_take(order->core, slots->count * sizeof *slots->all, error);
    uint8_t *buckets = core_take(order->core, index_bytes(slots->count), error);
    slots->annexes = core_take(order->core, slots->count * sizeof *slots->annexes, error);
    if (slots->all == NULL || slots->annexes == NULL || buckets == NULL) return false;
    index_create(&slots->by_hash, slots->count, &buckets);
    TAILQ_INIT(&slots->waiting);
    TAILQ_INIT(&slots->spare);
    TAILQ_INIT(&slots->timers);
    for (uint32_t voter = 0; voter < BFT_NODES_MAX; voter++) TAILQ_INIT(&slots->rumours[voter]);
    return true;
}

static uint32_t hash_of(const struct order *order, const void *request, uint32_t length) {
    return (uint32_t)XXH3_64bits_withSeed(request, length, order->core->options.watch_secret[0]);
}

static uint32_t number_of(const struct slots *slots, const struct slot *slot) {
    return (uint32_t)(slot - slots->all) + 1;
}

static struct slot *search(const struct slots *slots, uint32_t hash, const void *request,
                           uint32_t length) {
    for (struct index_at at = index_first(&slots->by_hash, hash); at.slot != 0;
         at = index_next(&slots->by_hash, hash, at)) {
        struct slot *slot = &slots->all[at.slot - 1];
        if (slot->request->head.length == length && memcmp(slot->request, request, length) == 0)
            return slot;
    }
    return NULL;
}

struct slot *slot_find(const struct order *order, const void *request, uint32_t length) {
    return search(&order->slots, hash_of(order, request, length), request, length);
}

// The oldest slots are in no cache. Each call fetches what a later one will need.
static void prefetch_spares(const struct slots *slots) {
    const struct slot *second = TAILQ_NEXT(TAILQ_FIRST(&slots->spare), age);
    const char *third = (const char *)TAILQ_NEXT(second, age);
    __builtin_prefetch(index_home(&slots->by_hash, second->hash));
    for (size_t at = 0; at < sizeof(struct slot); at += 64) __builtin_prefetch(third + at, 1);
}

// A tenth of the slots is always spare.
static struct slot *take_oldest(struct slots *slots) {
    if (slots->used < slots->count) return &slots->all[slots->used++];
    struct slot *slot = TAILQ_FIRST(&slots->spare);
    TAILQ_REMOVE(&slots->spare, slot, age);
    index_remove(&slots->by_hash, slot->hash, number_of(slots, slot));
    prefetch_spares(slots);
    return slot;
}

struct slot *slot_obtain(struct order *order, const struct wire_request *request) {
    struct slots *slots = &order->slots;
    uint32_t hash = hash_of(order, request, request->head.length);
    struct slot *slot = search(slots, hash, request, request->head.length);
    if (slot != NULL) return slot;
    slot = take_oldest(slots);
    memset(slot, 0, offsetof(struct slot, answer.reply));
    void *room =
        request->head.length <= sizeof slot->room ? slot->room : slot_annex(slots, slot)->request;
    slot->request = memcpy(room, request, request->head.length);
    slot->hash = hash;
    index_add(&slots->by_hash, hash, number_of(slots, slot));
    TAILQ_INSERT_TAIL(&slots->spare, slot, age);
    return slot;
}

void slot_queue(struct slot *slot, struct slot_list *queue) {
    if (slot->queue != NULL) TAILQ_REMOVE(slot->queue, slot, turn);
    if (queue != NULL) TAILQ_INSERT_TAIL(queue, slot, turn);
    slot->queue = queue;
}

static void leave_lists(struct slots *slots, struct slot *slot) {
    if (slot->state == SLOT_WAITING) {
        TAILQ_REMOVE(&slots->waiting, slot, age);
        TAILQ_REMOVE(&slots->timers, slot, timer);
        slot_queue(slot, NULL);
        slots->waiting_count--;
        slots->waiting_of[slot_owner(slot)]--;
    } else if (slot->state == SLOT_RUMOURED) {
        TAILQ_REMOVE(&slots->rumours[slot->teller], slot, age);
        slots->rumour_count[slot->teller]--;
    } else {
        TAILQ_REMOVE(&slots->spare, slot, age);
    }
}

void slot_rest(struct order *order, struct slot *slot, enum slot_state state) {
    leave_lists(&order->slots, slot);
    TAILQ_INSERT_TAIL(&order->slots.spare, slot, age);
    slot->state = state;
    slot->holders = 0;
    slot->repeated = slot->measured = false;
}

void slot_rumour(struct order *order, struct slot *slot, uint32_t teller) {
    struct slots *slots = &order->slots;
    if (slots->rumour_count[teller] == slots->count / RUMOUR_SHARE) {
        slot_rest(order, TAILQ_FIRST(&slots->rumours[teller]), SLOT_UNUSED);
        bft_io_count(order->io, ORDER_COUNT_DROP_COPIES);
    }
    leave_lists(slots, slot);
    TAILQ_INSERT_TAIL(&slots->rumours[teller], slot, age);
    slots->rumour_count[teller]++;
    slot->state = SLOT_RUMOURED;
    slot->teller = (uint8_t)teller;
}

// An identity never has more requests waiting than there is room left for the others.
bool slot_begin_wait(struct order *order, struct slot *slot) {
    struct slots *slots = &order->slots;
    if (slots->waiting_count + slots->waiting_of[slot_owner(slot)] >= slots->count / 4 * 3) {
        slot_rest(order, slot, SLOT_SET_ASIDE);
        return false;
    }
    leave_lists(slots, slot);
    TAILQ_INSERT_TAIL(&slots->waiting, slot, age);
    TAILQ_INSERT_TAIL(&slots->timers, slot, timer);
    slots->waiting_count++;
    slots->waiting_of[slot_owner(slot)]++;
    slot->state = SLOT_WAITING;
    slot->holders |= 1u << order->voter;
    slot->arrived_ns = slot->wanted_ns = order->core->now_ns;
    slot->due_ns = slot->arrived_ns + order_patience_ns(order);
    slot->spread_ns = slot->announcements = 0;
    slot->number = machine_number(order->machine);
    return true;
}

void slots_forget(struct order *order) {
    struct slots *slots = &order->slots;
    for (struct slot *slot = slots->all; slot < slots->all + slots->used; slot++) {
        slot->holders = 0;
        slot->repeated = false;
        if (slot->state == SLOT_WAITING) bft_io_count(order->io, ORDER_COUNT_DROP_REQUESTS);
        if (slot->state != SLOT_APPLIED && slot->state != SLOT_UNUSED)
            slot_rest(order, slot, SLOT_UNUSED);
    }
}
