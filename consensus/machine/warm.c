// Loads the data for a burst of requests into the CPU's cache.
//
// With a million names, most data that a command needs is not in the cache. Each step leads to the
// next: a bucket of the index, then the record, then its value or holder. A command would wait for
// memory at each step. So this code takes the first step for all requests of a burst, then the
// second step for all, and so on. The CPU then waits for many memory accesses at the same time.
//
// This changes nothing, and its results are not used. Each command searches again, and then finds
// the data in the cache.
#include "machine/machine_internal.h"

// How many levels of the tree of names to follow. With a million names, the tree has about 20. It
// is deeper only if many names are prefixes of each other.
#define LEVELS 40u

struct ahead {
    const struct wire_request *request;
    const struct index *index; // contains the name; NULL: no index is searched
    const struct pool *pool;   // contains the record
    uint32_t hash;             // of the name
    uint32_t slot;             // of the record
    uint32_t lease_hash;       // 0: no lease is searched
    uint32_t lease;            // slot
    uint32_t branch;           // of the tree of names; 0: the tree is not searched
};

// The object, and the bits that say whether it is live and whether it has changed.
static inline void prefetch_item(const struct pool *pool, uint32_t slot) {
    if (slot == 0) return;
    pool_prefetch(pool, slot);
    prefetch(&pool->groups[slot / POOL_GROUP]);
}

// Step 1: the buckets of the indexes.
static void fetch_buckets(const struct machine *m, struct ahead *one,
                          const struct wire_request *request) {
    uint8_t space = wire_request_space(request);
    *one = (struct ahead){.request = request};
    if (request->lease != 0 && m->pools[TABLE_LEASE].used >= POOL_FEW) {
        one->lease_hash = index_hash_id(&m->leases, request->lease);
        prefetch(index_home(&m->leases, one->lease_hash));
    }
    if (space == WIRE_SPACES) return;
    bool key = space == WIRE_SPACE_KEY || space == WIRE_SPACE_DECISION;
    one->pool = &m->pools[key ? TABLE_KEY : TABLE_LOCK];
    if (one->pool->used < POOL_FEW) return;
    one->index = key ? &m->keys : &m->locks;
    one->hash = (uint32_t)label_hash(space, (const uint8_t *)request + sizeof *request,
                                     request->name_length);
    if (space == WIRE_SPACE_KEY && request->op != WIRE_OP_GET) one->branch = m->names.root;
    prefetch(index_home(one->index, one->hash));
}

// Step 2: the records that the buckets contain.
static void fetch_records(const struct machine *m, struct ahead *ahead, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        struct ahead *one = &ahead[i];
        if (one->lease_hash != 0) one->lease = index_first(&m->leases, one->lease_hash).slot;
        if (one->index != NULL) one->slot = index_first(one->index, one->hash).slot;
        prefetch_item(&m->pools[TABLE_LEASE], one->lease);
        prefetch_item(one->pool, one->slot);
    }
}

// Step 3: what the records refer to. That is the value of a key, or the first holder of a lock and,
// for a release, the claims next to it.
static void fetch_linked(const struct machine *m, struct ahead *ahead, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        struct ahead *one = &ahead[i];
        if (one->lease != 0) prefetch_item(&m->pools[TABLE_CLAIM], lease_at(m, one->lease)->claims);
        if (one->slot == 0) continue;
        if (one->index == &m->keys)
            prefetch_item(&m->pools[TABLE_PIECE], key_at(m, one->slot)->value);
        else
            prefetch_item(&m->pools[TABLE_CLAIM], lock_at(m, one->slot)->first_holder);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct ahead *one = &ahead[i];
        if (one->request->op != WIRE_OP_RELEASE || one->slot == 0) continue;
        uint32_t holder = lock_at(m, one->slot)->first_holder;
        if (holder == 0) continue;
        const struct claim *claim = claim_at(m, holder);
        if (claim->lease != 0) prefetch(&lease_at(m, claim->lease)->claims);
        prefetch_item(&m->pools[TABLE_CLAIM], claim->lease_prev);
        prefetch_item(&m->pools[TABLE_CLAIM], claim->lease_next);
    }
}

// Step 4: the path in the tree of names, for keys that will be created or deleted.
static void fetch_tree_path(const struct machine *m, struct ahead *ahead, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        bool there = ahead[i].slot != 0, deletes = ahead[i].request->op == WIRE_OP_DELETE;
        if (there != deletes) ahead[i].branch = 0;
    }
    for (uint32_t level = 0; level < LEVELS; level++) {
        uint32_t left = 0;
        for (uint32_t i = 0; i < count; i++) {
            struct ahead *one = &ahead[i];
            if (one->branch == 0 || one->branch & TREE_KEY) continue;
            one->branch =
                tree_below(&m->names, one->branch, one->request + 1, one->request->name_length);
            if (one->branch & TREE_KEY)
                prefetch_item(&m->pools[TABLE_KEY], one->branch & ~TREE_KEY);
            else
                prefetch(&m->names.nodes[one->branch]);
            left++;
        }
        if (left == 0) return;
    }
}

// The freed slots that so many new objects will get.
static void fetch_freed(const struct machine *m, enum machine_table table, uint32_t count) {
    const struct pool *pool = &m->pools[table];
    if (count == 0 || pool->used < POOL_FEW) return;
    for (uint32_t i = 0, slot; i < count && (slot = pool_next_freed(pool, i)) != 0; i++) {
        prefetch_item(pool, slot);
        if (table == TABLE_LEASE) prefetch(&m->lease_wheel.links[slot]);
    }
}

// Step 5: the room for new objects.
static void fetch_room(const struct machine *m, const struct ahead *ahead, uint32_t count) {
    uint32_t leases = 0, locks = 0, keys = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint16_t op = ahead[i].request->op;
        leases += op == WIRE_OP_LEASE_GRANT;
        locks += op == WIRE_OP_LOCK_ACQUIRE;
        keys += op == WIRE_OP_PUT && ahead[i].slot == 0;
    }
    fetch_freed(m, TABLE_LEASE, leases);
    fetch_freed(m, TABLE_LOCK, locks);
    fetch_freed(m, TABLE_CLAIM, locks);
    fetch_freed(m, TABLE_KEY, keys);
    fetch_freed(m, TABLE_PIECE, keys);
}

void machine_warm(const struct machine *m, const struct wire_request *const *requests,
                  uint32_t count) {
    struct ahead ahead[MACHINE_WARM_MAX];
    assert(count <= MACHINE_WARM_MAX);
    if (m->pools[TABLE_KEY].used + m->pools[TABLE_LOCK].used + m->pools[TABLE_LEASE].used <
        POOL_FEW)
        return;
    for (uint32_t i = 0; i < count; i++) fetch_buckets(m, &ahead[i], requests[i]);
    fetch_records(m, ahead, count);
    fetch_linked(m, ahead, count);
    fetch_tree_path(m, ahead, count);
    fetch_room(m, ahead, count);
}
