// The memory of a machine: where its tables are, and which parts of them are in use.
//
// Pools hand out low slots first, so each table is used from its beginning. Only the hash indexes
// are used everywhere.
#include "containers/carve.h"
#include "machine/state/state.h"

static uint32_t named_keys(const struct machine_limits *limits) { // keys and decisions
    return limits->keys + decisions_max(limits->keys);
}
static uint32_t all_keys(const struct machine_limits *limits) {
    return named_keys(limits) + upload_records_max(limits->pieces);
}
static uint32_t all_pieces(const struct machine_limits *limits) {
    return limits->pieces + decisions_max(limits->pieces) + step_pieces_max(limits->pieces);
}

static size_t room_for_parts(const struct machine_limits *limits, uint32_t most) {
    return (size_t)min_u32(most, upload_records_max(limits->pieces)) * WIRE_VALUE_MAX;
}

// A commit copies a part before it notices that there are too many.
static size_t room_for_steps(const struct machine_limits *limits) {
    return room_for_parts(limits, WIRE_STEPS_BYTES_MAX / WIRE_VALUE_MAX + 1);
}

static size_t commit_bytes(const struct machine_limits *limits) {
    return carve_bytes(sizeof(struct commit_space) + room_for_steps(limits) +
                       room_for_parts(limits, wire_large_parts(WIRE_RESULTS_MAX)));
}

static size_t owners_bytes(uint32_t principals) {
    return carve_bytes((WIRE_OWNER_FIRST + principals) * sizeof(struct owner));
}

// ---------------------------------------------------------------- lists

#define LISTS_MAX         256u
#define LIST_SHARED_BYTES (64u << 20)
#define LIST_PLACE_BYTES  256u // of a claim with a usual name and note

static uint32_t list_count(const struct machine_limits *limits) {
    return min_u32(max_u32(limits->sessions / 16, 4), LISTS_MAX);
}

static uint32_t largest_list_blocks(const struct machine_limits *limits) {
    uint64_t keys = named_keys(limits) * (sizeof(struct wire_key) + LABEL_INLINE + 16) +
                    (uint64_t)all_pieces(limits) * PIECE_BYTES;
    uint64_t slots = max_u64((uint64_t)limits->claims * LIST_PLACE_BYTES,
                             limits->leases * sizeof(struct wire_lease));
    return (uint32_t)(max_u64(keys, slots) / WIRE_LIST_PART_BYTES) + 1;
}

static uint32_t shared_list_blocks(const struct machine_limits *limits) {
    return min_u32(largest_list_blocks(limits), LIST_SHARED_BYTES / WIRE_LIST_PART_BYTES);
}

static uint32_t own_list_blocks(const struct machine_limits *limits) {
    return min_u32(largest_list_blocks(limits), LIST_OWN_PARTS);
}

// One more list than the table has may be beginning.
static size_t list_blocks(const struct machine_limits *limits) {
    return (list_count(limits) + 1) * own_list_blocks(limits) + shared_list_blocks(limits) +
           largest_list_blocks(limits);
}

// Lists use little of this, like the copies of a pool.
static size_t lists_bytes(const struct machine_limits *limits) {
    return carve_bytes(list_count(limits) * sizeof(struct open_list)) +
           carve_bytes((list_blocks(limits) + 1) * sizeof(uint32_t)) +
           carve_bytes(((size_t)limits->claims + 1) * sizeof(uint64_t)) +
           carve_bytes(((size_t)limits->leases + 1) * sizeof(uint64_t)) +
           carve_bytes(list_blocks(limits) * WIRE_LIST_PART_BYTES);
}

static void create_lists(struct machine *m, const struct machine_limits *limits, uint8_t **at) {
    struct list_table *lists = &m->lists;
    lists->machine = m;
    lists->capacity = list_count(limits);
    lists->block_count = (uint32_t)list_blocks(limits);
    lists->own_blocks = own_list_blocks(limits);
    lists->shared_blocks = shared_list_blocks(limits);
    lists->all = carve(at, list_count(limits) * sizeof(struct open_list));
    lists->next_block = carve(at, (list_blocks(limits) + 1) * sizeof(uint32_t));
    lists->claim_changes = carve(at, ((size_t)limits->claims + 1) * sizeof(uint64_t));
    lists->lease_changes = carve(at, ((size_t)limits->leases + 1) * sizeof(uint64_t));
    lists->blocks = carve(at, list_blocks(limits) * WIRE_LIST_PART_BYTES);
}

// ---------------------------------------------------------------- the whole machine

size_t machine_bytes(const struct machine_limits *l) {
    uint32_t keys = all_keys(l), pieces = all_pieces(l), principals = principals_max(l->sessions);
    uint32_t revocations = revocations_max(l->sessions);
    return carve_bytes(sizeof(struct machine)) + pool_bytes(principals, sizeof(struct principal)) +
           index_bytes(principals) + owners_bytes(principals) +
           pool_bytes(revocations, sizeof(struct revocation)) + index_bytes(revocations) +
           pool_bytes(l->sessions, sizeof(struct session)) +
           pool_bytes(l->leases, sizeof(struct lease)) + pool_bytes(l->locks, sizeof(struct lock)) +
           pool_bytes(l->claims, sizeof(struct claim)) + pool_bytes(keys, sizeof(struct key)) +
           index_bytes(named_keys(l)) + tree_bytes(keys) +
           pool_bytes(pieces, sizeof(struct piece)) + 2 * index_bytes(l->sessions) +
           index_bytes(l->leases) + index_bytes(l->locks) + 2 * index_bytes(l->claims) +
           carve_bytes(((size_t)l->sessions + 1) * sizeof(uint64_t)) +
           carve_bytes(((size_t)l->sessions + 1) * sizeof(uint16_t)) +
           carve_bytes(((size_t)l->locks + 1) * sizeof(uint32_t)) + wheel_bytes(l->leases) +
           wheel_bytes(l->claims) + wheel_bytes(keys) + index_bytes(upload_records_max(l->pieces)) +
           commit_bytes(l) + carve_bytes(((size_t)l->leases + 1) * sizeof(uint32_t)) +
           lists_bytes(l);
}

// A pool has room for a copy of each object, and uses little of it.
size_t machine_full_bytes(const struct machine_limits *l) {
    size_t objects = (size_t)l->sessions + l->leases + l->locks + l->claims + all_keys(l);
    return machine_bytes(l) - lists_bytes(l) -
           (objects + all_pieces(l)) * sizeof(struct pool_copy) -
           l->sessions * sizeof(struct session) - l->leases * sizeof(struct lease) -
           l->locks * sizeof(struct lock) - l->claims * sizeof(struct claim) -
           all_keys(l) * sizeof(struct key) - all_pieces(l) * sizeof(struct piece);
}

struct machine *machine_create(void *memory, const struct machine_limits *limits) {
    struct machine *m = memory;
    uint8_t *at = (uint8_t *)memory + carve_bytes(sizeof *m);
    m->capacity = *limits;
    m->slice = m->slice_end = SLICE_ENDLESS;
    m->cursors = &m->cursor_space;
    pool_create(&m->pools[TABLE_SESSION], limits->sessions, sizeof(struct session), &at);
    pool_create(&m->pools[TABLE_LEASE], limits->leases, sizeof(struct lease), &at);
    pool_create(&m->pools[TABLE_LOCK], limits->locks, sizeof(struct lock), &at);
    pool_create(&m->pools[TABLE_CLAIM], limits->claims, sizeof(struct claim), &at);
    pool_create(&m->pools[TABLE_KEY], all_keys(limits), sizeof(struct key), &at);
    pool_create(&m->pools[TABLE_PIECE], all_pieces(limits), sizeof(struct piece), &at);
    pool_set_fields(&m->pools[TABLE_CLAIM], offsetof(struct claim, lease_prev),
                    offsetof(struct claim, priority));
    pool_set_fields(&m->pools[TABLE_KEY], offsetof(struct key, modified),
                    offsetof(struct key, label));
    index_create(&m->sessions, limits->sessions, &at);
    index_create(&m->nonces, limits->sessions, &at);
    index_create(&m->leases, limits->leases, &at);
    index_create(&m->locks, limits->locks, &at);
    index_create(&m->claims, limits->claims, &at);
    index_create(&m->tokens, limits->claims, &at);
    index_create_for_some(&m->keys, named_keys(limits), all_keys(limits), &at);
    tree_create(&m->names, all_keys(limits), &at);
    m->decided = m->internal = m->names;
    m->unsettled_next = carve(&at, ((size_t)limits->locks + 1) * sizeof(uint32_t));
    m->session_last = carve(&at, ((size_t)limits->sessions + 1) * sizeof(uint64_t));
    m->session_owners = carve(&at, ((size_t)limits->sessions + 1) * sizeof(uint16_t));
    wheel_create(&m->lease_wheel, limits->leases, &at);
    wheel_create(&m->wait_wheel, limits->claims, &at);
    uint32_t principals = principals_max(limits->sessions);
    pool_create(&m->pools[TABLE_PRINCIPAL], principals, sizeof(struct principal), &at);
    index_create(&m->principals, principals, &at);
    m->owners = carve(&at, owners_bytes(principals));
    uint32_t revocations = revocations_max(limits->sessions);
    pool_create(&m->pools[TABLE_REVOCATION], revocations, sizeof(struct revocation), &at);
    index_create(&m->revocations, revocations, &at);
    wheel_create(&m->key_wheel, all_keys(limits), &at);
    index_create_for_some(&m->uploads, upload_records_max(limits->pieces), all_keys(limits), &at);
    m->commit = carve(&at, commit_bytes(limits));
    m->commit->results = m->commit->uploaded + room_for_steps(limits);
    m->recall_sums = carve(&at, ((size_t)limits->leases + 1) * sizeof(uint32_t));
    create_lists(m, limits, &at);
    assert(at == (uint8_t *)memory + machine_bytes(limits));
    return m;
}

// ---------------------------------------------------------------- what is in use

static size_t slots_soon(const struct pool *pool, const uint32_t *high, size_t ahead_bytes,
                         size_t at_least) {
    size_t slots = __atomic_load_n(high, __ATOMIC_RELAXED) + ahead_bytes / pool->item_bytes;
    if (slots < at_least) slots = at_least;
    return (slots < pool->capacity ? slots : pool->capacity) + 1;
}

struct machine_slots machine_regions(struct machine *m, size_t ahead_bytes,
                                     struct machine_region regions[MACHINE_REGIONS]) {
    const struct index *indexes[] = {&m->sessions, &m->nonces, &m->leases,
                                     &m->locks,    &m->claims, &m->keys};
    struct machine_region *next = regions;
    size_t slots[TABLES_FIRST]; // roles and identities change too seldom to need pages ahead
    *next++ = (struct machine_region){m, sizeof *m};
    for (uint32_t i = 0; i < sizeof indexes / sizeof indexes[0]; i++)
        *next++ = (struct machine_region){indexes[i]->buckets, sizeof(struct index_bucket)
                                                                   << indexes[i]->bits};
    for (uint32_t t = 0; t < TABLES_FIRST; t++) {
        const struct pool *pool = &m->pools[t];
        size_t maps = (size_t)(pool->items - (uint8_t *)pool->groups); // in front of the items
        size_t copy_bytes = sizeof(struct pool_copy) + pool->item_bytes;
        size_t expected = __atomic_load_n(&pool->expected, __ATOMIC_RELAXED);
        // A restore sorts the keys in the room for their copies.
        size_t sorting = t == TABLE_KEY ? expected * sizeof(struct tree_entry) / copy_bytes : 0;
        size_t copies = slots_soon(pool, &pool->copies_high, ahead_bytes / 4, sorting);
        slots[t] = slots_soon(pool, &pool->high, ahead_bytes, expected);
        *next++ = (struct machine_region){pool->groups, maps + slots[t] * pool->item_bytes};
        *next++ = (struct machine_region){pool->freed, slots[t] * sizeof *pool->freed};
        *next++ = (struct machine_region){pool->copies, copies * copy_bytes};
    }
    *next++ = (struct machine_region){m->names.nodes, slots[TABLE_KEY] * sizeof *m->names.nodes};
    *next++ = (struct machine_region){m->unsettled_next, slots[TABLE_LOCK] * sizeof(uint32_t)};
    *next++ = (struct machine_region){m->session_last, slots[TABLE_SESSION] * sizeof(uint64_t)};
    *next++ = (struct machine_region){m->lease_wheel.links,
                                      slots[TABLE_LEASE] * sizeof(struct wheel_link)};
    *next++ = (struct machine_region){m->wait_wheel.links,
                                      slots[TABLE_CLAIM] * sizeof(struct wheel_link)};
    // Many clusters have neither uploads nor keys that expire.
    size_t used = __atomic_load_n(&m->has_used_commits, __ATOMIC_RELAXED);
    *next++ = (struct machine_region){m->key_wheel.links,
                                      used * slots[TABLE_KEY] * sizeof(struct wheel_link)};
    *next++ = (struct machine_region){m->uploads.buckets, used * sizeof(struct index_bucket)
                                                              << m->uploads.bits};
    *next++ = (struct machine_region){m->commit, used * commit_bytes(&m->capacity)};
    used = __atomic_load_n(&m->has_used_tokens, __ATOMIC_RELAXED); // nor readers that wait
    *next++ = (struct machine_region){m->tokens.buckets, used * sizeof(struct index_bucket)
                                                             << m->tokens.bits};
    assert(next == regions + MACHINE_REGIONS);
    return (struct machine_slots){.claims = (uint32_t)slots[TABLE_CLAIM] - 1,
                                  .leases = (uint32_t)slots[TABLE_LEASE] - 1};
}
