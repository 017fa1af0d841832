// Empties the state, and answers simple questions about it.
#include "machine/state/state.h"

void machine_set_notice(struct machine *m, machine_notice_fn notice, void *context) {
    m->notice = notice;
    m->notice_context = context;
}

void machine_set_journal(struct machine *m, struct journal *journal) {
    m->journal = journal;
}

void machine_set_slice(struct machine *m, uint32_t work) {
    assert(work > 0);
    m->slice = work;
}

static void drop_unfinished_entry(struct machine *m) {
    while (m->unsettled != 0 && m->unsettled != UINT32_MAX) {
        uint32_t lock = m->unsettled;
        m->unsettled = m->unsettled_next[lock];
        m->unsettled_next[lock] = 0;
    }
    m->unsettled = 0;
    m->unfinished = (struct unfinished_entry){0};
}

static void drop_lists(struct machine *m) {
    struct list_table *lists = &m->lists;
    memset(lists->copying, 0, sizeof lists->copying);
    lists->high = lists->blocks_high = lists->free_block = 0;
    if (!lists->has_changes) return;
    lists->has_changes = false;
    memset(lists->claim_changes, 0, (m->pools[TABLE_CLAIM].high + 1ull) * sizeof(uint64_t));
    memset(lists->lease_changes, 0, (m->pools[TABLE_LEASE].high + 1ull) * sizeof(uint64_t));
}

void machine_clear(struct machine *m) {
    drop_lists(m);
    drop_unfinished_entry(m);
    memset(m->cursors->all, 0, sizeof m->cursors->all);
    // Most of the time goes into the indexes, and those of an unused pool are empty.
    if (m->pools[TABLE_LEASE].high > 0) index_clear(&m->leases);
    if (m->pools[TABLE_LOCK].high > 0) index_clear(&m->locks);
    if (m->pools[TABLE_CLAIM].high > 0) index_clear(&m->claims);
    if (m->has_used_tokens) index_clear(&m->tokens);
    if (m->pools[TABLE_KEY].high > 0) index_clear(&m->keys);
    if (m->upload_records > 0) index_clear(&m->uploads);
    if (m->upload_records > 0) memset(m->large_values, 0, sizeof m->large_values);
    if (m->pools[TABLE_PRINCIPAL].high > 0) index_clear(&m->principals);
    if (m->pools[TABLE_REVOCATION].high > 0) index_clear(&m->revocations);
    memset(m->owners, 0,
           (WIRE_OWNER_FIRST +
            (m->pools[TABLE_PRINCIPAL].high > 0 ? m->pools[TABLE_PRINCIPAL].capacity : 0)) *
               sizeof *m->owners);
    for (uint32_t slot = 1; slot <= m->pools[TABLE_LEASE].high; slot++)
        if (m->recall_sums[slot] != 0) m->recall_sums[slot] = 0; // most of its pages stay unused
    m->keepers = m->recalled = m->caches = 0;
    m->writers = (struct machine_writers){0};
    index_clear(&m->sessions);
    index_clear(&m->nonces);
    for (uint32_t t = 0; t < TABLES; t++) pool_clear(&m->pools[t]);
    m->restored_number = 0;
    m->revocations_seen++;
    m->names.root = m->decided.root = m->internal.root = 0;
    m->decisions = m->decided_pieces = m->forgotten = m->forgotten_last = 0;
    m->forgotten_owned = m->forgotten_pieces = 0;
    wheel_clear(&m->lease_wheel, 0);
    wheel_clear(&m->wait_wheel, 0);
    wheel_clear(&m->key_wheel, 0);
    m->upload_records = m->step_pieces = 0;
    m->retired.count = m->retired.pieces = m->retired.records = 0;
    m->head = (struct machine_head){0};
    m->cluster = (struct machine_cluster){0};
    m->members = (struct wire_members){0};
    m->newest = (struct machine_newest){0};
    m->outages = (struct machine_outages){0};
    m->number = m->packed = m->closed_until_ns = m->former_nodes = m->log_size = 0;
    m->last_backup_s = 0;
    m->fault = MACHINE_FAULT_NONE;
    m->hashes[0] = 0;
    m->hashes_from = 0;
    m->out = (struct snapshot_out){0};
    m->unstored = false;
    m->stored = (struct snapshot_link){0};
    if (m->journal != NULL) journal_clear(m->journal, (struct journal_place){0});
}

// ---------------------------------------------------------------- observing

enum machine_fault machine_fault(const struct machine *m) {
    return m->fault;
}
bool machine_is_unfinished(const struct machine *m) {
    return m->unfinished.next != NULL;
}
uint64_t machine_work(const struct machine *m) {
    return m->work + m->cursors->passed / 16; // a skipped claim is only read
}
uint64_t machine_list_work(const struct machine *m) {
    return m->lists.work;
}
uint64_t machine_applied(const struct machine *m) {
    return m->head.applied - machine_is_unfinished(m);
}
uint64_t machine_time(const struct machine *m) {
    return m->head.time_ns;
}
uint64_t machine_hash(const struct machine *m) {
    return m->head.hash;
}
struct machine_sizes machine_sizes(const struct machine *m) {
    return (struct machine_sizes){.sessions = m->pools[TABLE_SESSION].used,
                                  .leases = m->pools[TABLE_LEASE].used,
                                  .locks = m->pools[TABLE_LOCK].used,
                                  .claims = m->pools[TABLE_CLAIM].used,
                                  .keys = m->pools[TABLE_KEY].used - m->upload_records,
                                  .pieces = m->pools[TABLE_PIECE].used};
}
uint64_t machine_next_due(const struct machine *m) {
    uint64_t others = wheel_next(&m->wait_wheel);
    if (!wheel_is_empty(&m->key_wheel)) others = min_u64(others, wheel_next(&m->key_wheel));
    if (m->pools[TABLE_LEASE].used == 0) return others; // the wheel has only leases that have ended
    return min_u64(others, wheel_next(&m->lease_wheel));
}
bool machine_has_deadlines(const struct machine *m) {
    return m->pools[TABLE_LEASE].used > 0 || !wheel_is_empty(&m->key_wheel);
}
uint32_t machine_level(const struct machine *m) {
    return m->cluster.level;
}
bool machine_has(const struct machine *m, enum feature feature) {
    return m->cluster.level >= feature;
}
uint64_t machine_cluster_uid(const struct machine *m) {
    return m->cluster.cluster_uid;
}
const struct wire_members *machine_members(const struct machine *m) {
    return m->members.version != 0 ? &m->members : NULL;
}
uint32_t machine_room_kib(const struct machine *m) {
    return m->cluster.room_kib;
}
uint64_t machine_number(const struct machine *m) {
    if (!machine_is_unfinished(m)) return m->number;
    return m->number - (m->unfinished.is_packed ? m->pack.next : 1);
}

// The base of all tokens and revisions. Packs raise the field first_number, but not this base.
uint64_t machine_first_number(const struct machine *m) {
    return m->cluster.first_number - m->packed;
}

struct machine_changes machine_changes(const struct machine *m) {
    const struct machine_newest *newest = &m->newest;
    if (!machine_has(m, FEATURE_COMMITS)) return (struct machine_changes){0};
    return (struct machine_changes){
        .changed = newest->key,
        .access = newest->access,
        .touched = max_u64(max_u64(newest->key, newest->internal_key), newest->access)};
}

uint32_t machine_last_backup_s(const struct machine *m) {
    return m->last_backup_s;
}

uint16_t machine_log_size(const struct machine *m) {
    return m->log_size;
}

uint16_t machine_former_nodes(const struct machine *m) {
    return m->former_nodes;
}

uint64_t machine_closed_until(const struct machine *m) {
    return m->closed_until_ns;
}

// ---------------------------------------------------------------- leases and pages

enum wire_status_code lease_check(const struct machine *m, uint64_t id, uint64_t time_ns,
                                  uint32_t *slot) {
    *slot = lease_find(m, id);
    if (*slot == 0) return WIRE_NO_LEASE;
    return lease_alive(m, lease_at(m, *slot), time_ns) ? WIRE_OK : WIRE_LEASE_EXPIRED;
}

void machine_set_uniform(struct machine *m, bool uniform) {
    m->grace_ns = uniform ? MACHINE_GRACE_NS : 0;
    for (uint32_t t = 0; t < TABLES; t++) m->pools[t].uniform = uniform;
}

uint64_t lease_deadline(uint64_t time_ns, uint64_t ttl_ms) {
    uint64_t ttl_ns = ttl_ms * MS_NS;
    return time_ns + ttl_ns + ttl_ns / MACHINE_DRIFT_DIVISOR;
}

uint32_t first_slot_of_page(const struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply) {
    uint32_t slot = (uint32_t)request->page;
    if (slot == 0) return 1;
    if (request->page >> 32 == (uint32_t)m->term || machine_is_uniform(m)) return slot;
    reply->status = WIRE_COMPACTED;
    return 0;
}
