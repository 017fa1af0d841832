// A pool: a table with a fixed number of objects of the same size. A snapshot can read it step by
// step while the objects change.
//
// Objects are addressed by slot. Slots start at 1; 0 means none, so zeroed memory is empty. The
// slots can differ between nodes, and nothing that is replicated depends on them. Freed slots are
// used again first, so a pool only touches as much memory as it needs.
//
// A pool knows which slots have changed since the last snapshot. So every change must go through
// pool_edit(). pool_take() and pool_free() do that themselves.
//
// A snapshot selects the changed slots, and any number of the others. Between pool_scan_begin() and
// pool_scan_end(), pool_scan() returns the selected slots as they were at the beginning. If one of
// them changes before the scan reaches it, the old content is copied first (copy on write).
#ifndef CONCLAVE_CONTAINERS_POOL_H
#define CONCLAVE_CONTAINERS_POOL_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "containers/carve.h"

#define POOL_FEW   8192u // fewer objects than this are in the cache anyway
#define POOL_GROUP 64u   // slots that share a struct pool_group

struct pool_marks { // a bit for each slot of a group
    uint64_t any;   // changed in any way
    uint64_t whole; // not only some fields, see pool_edit_fields()
};

// Each change of an object reads both fields, so they share a cache line.
struct pool_group {
    _Alignas(32) struct pool_marks changed; // since the last scan began
    uint64_t live;                          // a bit for each slot that has an object
};

struct pool_copy { // the object follows
    uint32_t slot;
    uint32_t live;
};

struct pool {
    uint8_t *items; // (capacity + 1) * item_bytes
    struct pool_group *groups;
    // A stack of the `high - used` freed slots. Unlike a list, it can be prefetched all at once.
    uint32_t *freed;
    uint32_t item_bytes;
    uint32_t capacity;
    uint32_t limit; // the same on all nodes; at most capacity
    uint32_t used;
    uint32_t high;     // highest slot ever used; any thread may read it
    uint32_t expected; // objects that a restore is about to bring; any thread may read it
    uint16_t fields_offset, fields_bytes; // the range that pool_edit_fields() may change
    bool uniform;         // it must have the same slots and bytes on all nodes (Byzantine mode)
    uint32_t copy_count;  // in `copies`
    uint32_t copies_high; // highest copy_count ever; any thread may read it
    uint32_t scan_next, scan_end; // slots that the snapshot has not read yet: [next, end)
    struct pool_marks *selected;  // by group: the slots that the snapshot contains
    uint8_t *copies; // a stack, with room for all slots. Only its beginning is used in practice
};

size_t pool_bytes(uint32_t capacity, uint32_t item_bytes);
// Takes pool_bytes() from *memory, which must be zeroed, and advances it.
void pool_create(struct pool *pool, uint32_t capacity, uint32_t item_bytes, uint8_t **memory);
void pool_set_fields(struct pool *pool, uint16_t from, uint16_t to); // offsets in an object
void pool_clear(struct pool *pool);                                  // the limit stays
// Moves to the memory of `larger`, which was just created. A scan goes on.
void pool_move(struct pool *pool, const struct pool *larger, carve_move_fn move);

static inline void *pool_at(const struct pool *pool, uint32_t slot) {
    assert(slot > 0 && slot <= pool->capacity);
    return pool->items + (size_t)slot * pool->item_bytes;
}

static inline uint64_t pool_bit(uint32_t slot) { // in the marks of its group
    return 1ull << slot % POOL_GROUP;
}

static inline bool pool_is_live(const struct pool *pool, uint32_t slot) {
    return pool->groups[slot / POOL_GROUP].live >> slot % POOL_GROUP & 1;
}

// Loads the object into the cache, and the bits that say whether it is live and whether it has changed.
static inline void pool_prefetch(const struct pool *pool, size_t slot) {
    if (slot == 0) return;
    __builtin_prefetch(pool->items + slot * pool->item_bytes);
    __builtin_prefetch(pool->items + (slot + 1) * pool->item_bytes - 1);
    __builtin_prefetch(&pool->groups[slot / POOL_GROUP]);
    __asm__ volatile(""); // otherwise gcc removes calls of this function
}

static inline void pool_set_high(struct pool *pool, uint32_t slot) {
    __atomic_store_n(&pool->high, slot, __ATOMIC_RELAXED);
}

void pool_note_first_change(struct pool *pool, uint32_t slot, bool whole);
static inline void pool_note_change(struct pool *pool, uint32_t slot) {
    if (__builtin_expect(!(pool->groups[slot / POOL_GROUP].changed.whole >> slot % POOL_GROUP & 1),
                         0))
        pool_note_first_change(pool, slot, true);
}

// Returns the object for a change of only the fields that pool_set_fields() has named. A snapshot then
// need not write the rest.
static inline void *pool_edit_fields(struct pool *pool, uint32_t slot) {
    if (__builtin_expect(!(pool->groups[slot / POOL_GROUP].changed.any >> slot % POOL_GROUP & 1),
                         0))
        pool_note_first_change(pool, slot, false);
    return pool_at(pool, slot);
}

// Returns the object for changes.
static inline void *pool_edit(struct pool *pool, uint32_t slot) {
    pool_note_change(pool, slot);
    return pool_at(pool, slot);
}

// The freed slot that pool_take() returns after `skip` others, if none is freed meanwhile. 0: none.
static inline uint32_t pool_next_freed(const struct pool *pool, uint32_t skip) {
    uint32_t count = pool->high - pool->used;
    return skip < count ? pool->freed[count - 1 - skip] : 0;
}

// Returns a new slot, with old content that the caller overwrites. 0: the limit is reached.
static inline uint32_t pool_take(struct pool *pool) {
    if (pool->used >= pool->limit) return 0;
    uint32_t slot = pool_next_freed(pool, 0);
    if (slot == 0) pool_set_high(pool, slot = pool->high + 1);
    assert(slot <= pool->capacity && !pool_is_live(pool, slot));
    pool_note_change(pool, slot);
    pool->groups[slot / POOL_GROUP].live |= pool_bit(slot);
    pool->used++;
    return slot;
}

static inline void pool_free(struct pool *pool, uint32_t slot) {
    assert(pool_is_live(pool, slot));
    pool_note_change(pool, slot);
    pool->groups[slot / POOL_GROUP].live &= ~pool_bit(slot);
    pool->freed[pool->high - pool->used--] = slot;
}

// ---------------------------------------------------------------- snapshots

// For a `uniform` pool, before each scan: forgets all that a restore would not bring back. Such a
// pool is scanned in the order of its slots. So pools that get the same changes have the same slots
// and bytes, whenever they were restored.
void pool_level(struct pool *pool);
// Selects the slots that have changed, and returns the bytes of all that is selected.
uint64_t pool_scan_begin(struct pool *pool);
// Directly after pool_scan_begin(): also selects the other objects, from this group of slots on,
// and adds their size to *bytes. False: it has stopped at *group, because *bytes was `enough`.
bool pool_select_more(struct pool *pool, uint32_t *group, uint64_t *bytes, uint64_t enough);

struct pool_object {
    uint32_t slot;
    bool whole;       // otherwise only the fields have changed
    const void *item; // valid until the next change. NULL: the slot is free
};
// Returns each selected slot once, in any order. Each slot, and each group without one, costs 1 of
// *budget. Slot 0: the budget is used up, or all were read. pool_scanned() tells which.
struct pool_object pool_scan(struct pool *pool, uint32_t *budget);
static inline bool pool_scanned(const struct pool *pool) {
    return pool->scan_next >= pool->scan_end && pool->copy_count == 0;
}
void pool_scan_end(struct pool *pool);
// Call this when the snapshot is stored. Otherwise its slots stay selected for the next one.
void pool_unselect(struct pool *pool);

// ---------------------------------------------------------------- restoring

static inline void pool_expect(struct pool *pool, uint32_t objects) {
    __atomic_store_n(&pool->expected, objects, __ATOMIC_RELAXED);
}

// Makes a slot used or free, whatever it was before. The caller then writes the object. False: the
// slot is out of range.
static inline bool pool_put(struct pool *pool, uint32_t slot, bool live) {
    if (slot == 0 || slot > pool->limit) return false;
    bool was_live = pool_is_live(pool, slot);
    pool->used += (uint32_t)live - was_live;
    if (live != was_live) pool->groups[slot / POOL_GROUP].live ^= pool_bit(slot);
    if (slot > pool->high) pool_set_high(pool, slot);
    return true;
}
void pool_put_end(struct pool *pool); // after the last object: frees the slots between them

#endif
