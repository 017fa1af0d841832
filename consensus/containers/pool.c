// See pool.h.
#include "containers/pool.h"

#include "containers/carve.h"

// A scan loads objects into the cache this many groups ahead. Changed objects are far apart, so the
// CPU does not do that by itself.
#define PREFETCH_GROUPS 4u

static size_t groups_up_to(uint32_t slot) {
    return (size_t)slot / POOL_GROUP + 1;
}

static size_t marks_bytes(uint32_t slot) {
    return groups_up_to(slot) * sizeof(struct pool_marks);
}

size_t pool_bytes(uint32_t capacity, uint32_t item_bytes) {
    size_t slots = (size_t)capacity + 1;
    return carve_bytes(slots * item_bytes) +
           carve_bytes(slots * (sizeof(struct pool_copy) + item_bytes)) + carve_bytes(slots) +
           2 * carve_bytes(marks_bytes(capacity));
}

void pool_create(struct pool *pool, uint32_t capacity, uint32_t item_bytes, uint8_t **memory) {
    assert(item_bytes > 0 && item_bytes % sizeof(uint64_t) == 0);
    size_t slots = (size_t)capacity + 1;
    *pool = (struct pool){.item_bytes = item_bytes, .capacity = capacity, .limit = capacity};
    pool->changed = carve(memory, marks_bytes(capacity));
    pool->selected = carve(memory, marks_bytes(capacity));
    pool->live = carve(memory, slots);
    pool->items = carve(memory, slots * item_bytes);
    pool->copies = carve(memory, slots * (sizeof(struct pool_copy) + item_bytes));
}

void pool_set_fields(struct pool *pool, uint16_t from, uint16_t to) {
    assert((to - from) % 8 == 0);
    pool->fields_offset = from;
    pool->fields_bytes = to - from;
}

void pool_clear(struct pool *pool) {
    memset(pool->live, 0, (size_t)pool->high + 1);
    memset(pool->changed, 0, marks_bytes(pool->high));
    pool_unselect(pool);
    pool_scan_end(pool);
    pool_set_high(pool, 0);
    pool->used = pool->free = 0;
}

void pool_prefetch_free(const struct pool *pool) {
    pool_prefetch(pool, pool->free);
    prefetch(&pool->live[pool->free]);
    prefetch(&pool->changed[pool->free / POOL_GROUP]);
}

static struct pool_copy *copy_at(const struct pool *pool, uint32_t number) {
    return (void *)(pool->copies + number * (sizeof(struct pool_copy) + pool->item_bytes));
}

void pool_note_first_change(struct pool *pool, uint32_t slot, bool whole) {
    struct pool_marks *changed = &pool->changed[slot / POOL_GROUP];
    uint64_t bit = pool_bit(slot), fresh = bit & ~changed->any;
    changed->any |= bit;
    if (whole) changed->whole |= bit;
    if (slot < pool->scan_next || slot >= pool->scan_end ||
        !(pool->selected[slot / POOL_GROUP].any & fresh))
        return;
    struct pool_copy *copy = copy_at(pool, pool->copy_count);
    *copy = (struct pool_copy){.slot = slot, .live = pool->live[slot]};
    memcpy(copy + 1, pool_at(pool, slot), pool->item_bytes);
    if (++pool->copy_count > pool->copies_high)
        __atomic_store_n(&pool->copies_high, pool->copy_count, __ATOMIC_RELAXED);
}

// ---------------------------------------------------------------- snapshots

static uint64_t selected_bytes(const struct pool *pool, size_t group) {
    struct pool_marks marks = pool->selected[group];
    return (uint64_t)__builtin_popcountll(marks.whole) * pool->item_bytes +
           (uint64_t)__builtin_popcountll(marks.any & ~marks.whole) * pool->fields_bytes;
}

uint64_t pool_scan_begin(struct pool *pool) {
    uint64_t bytes = 0;
    for (size_t group = 0; group < groups_up_to(pool->high); group++) {
        pool->selected[group].any |= pool->changed[group].any;
        pool->selected[group].whole |= pool->changed[group].whole;
        pool->changed[group] = (struct pool_marks){0};
        bytes += selected_bytes(pool, group);
    }
    pool->scan_next = 1;
    pool->scan_end = pool->high + 1;
    return bytes;
}

// Bit i: slot i of this group has an object.
static uint64_t live_bits(const struct pool *pool, size_t group) {
    uint64_t bits = 0, bytes;
    for (uint32_t i = 0; i < POOL_GROUP; i += 8) {
        memcpy(&bytes, pool->live + group * POOL_GROUP + i, sizeof bytes);
        bits |= (bytes * 0x0102040810204080ull >> 56) << i; // collects the lowest bit of each byte
    }
    return bits;
}

bool pool_select_more(struct pool *pool, uint32_t *group, uint64_t *bytes, uint64_t enough) {
    for (; *group < groups_up_to(pool->high); ++*group) {
        uint64_t more = live_bits(pool, *group) & ~pool->selected[*group].whole;
        if (more != 0 && *bytes >= enough) return false;
        *bytes -= selected_bytes(pool, *group);
        pool->selected[*group].any |= more;
        pool->selected[*group].whole |= more;
        *bytes += selected_bytes(pool, *group);
    }
    return true;
}

static void prefetch_group(const struct pool *pool, size_t group) {
    if (group * POOL_GROUP >= pool->scan_end || pool->selected[group].any == UINT64_MAX) return;
    for (uint64_t bits = pool->selected[group].any; bits != 0; bits &= bits - 1)
        pool_prefetch(pool, group * POOL_GROUP + (size_t)__builtin_ctzll(bits));
}

static struct pool_object object_of(const struct pool *pool, uint32_t slot, const void *item) {
    return (struct pool_object){
        slot, (pool->selected[slot / POOL_GROUP].whole & pool_bit(slot)) != 0, item};
}

struct pool_object pool_scan(struct pool *pool, uint32_t *budget) {
    if (pool->copy_count > 0 && *budget > 0) {
        const struct pool_copy *copy = copy_at(pool, --pool->copy_count);
        --*budget;
        return object_of(pool, copy->slot, copy->live ? copy + 1 : NULL);
    }
    while (pool->scan_next < pool->scan_end && *budget != 0) {
        uint32_t group = pool->scan_next / POOL_GROUP, skip = pool->scan_next % POOL_GROUP;
        // A slot that has changed during this scan was returned as a copy.
        uint64_t bits = (pool->selected[group].any & ~pool->changed[group].any) >> skip;
        --*budget;
        if (skip == 0) prefetch_group(pool, group + PREFETCH_GROUPS);
        if (bits != 0) {
            uint32_t slot = pool->scan_next + (uint32_t)__builtin_ctzll(bits);
            pool->scan_next = slot + 1;
            return object_of(pool, slot, pool->live[slot] ? pool_at(pool, slot) : NULL);
        }
        pool->scan_next += POOL_GROUP - skip;
    }
    return (struct pool_object){0};
}

void pool_scan_end(struct pool *pool) {
    pool->scan_end = pool->copy_count = 0;
}

void pool_unselect(struct pool *pool) {
    memset(pool->selected, 0, marks_bytes(pool->high));
}

// ---------------------------------------------------------------- restoring

void pool_put_end(struct pool *pool) {
    pool->free = 0;
    for (uint32_t slot = pool->high; slot > 0; slot--) {
        if (pool->live[slot]) continue;
        memcpy(pool_at(pool, slot), &pool->free, sizeof pool->free);
        pool->free = slot;
    }
}
