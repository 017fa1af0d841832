// Writes snapshots: the state at the time of machine_snapshot_begin(), in small portions, while the
// machine continues to apply entries. pool.h explains how the pools keep the old content of objects
// that change meanwhile. snapshot_format.h describes the format.
#include "machine/snapshot/snapshot.h"

// One read looks at one slot, or group of slots, for this many bytes of its capacity. So a read of
// 32 KiB takes far less than 100 us, even if it finds nothing.
#define BYTES_PER_SLOT 64u

static uint32_t format_of(uint32_t level) {
    if (level >= FEATURE_SNAPSHOT_PARTS) return SNAPSHOT_ENCODED;
    return level >= FEATURE_CLUSTER_UID ? SNAPSHOT_FORMAT_1 : SNAPSHOT_FORMAT_0;
}

void machine_set_label(struct machine *m, const void *label) {
    memcpy(m->label, label, sizeof m->label);
}

struct machine_part machine_snapshot_begin(struct machine *m, const struct machine_merging *rules) {
    struct snapshot_out *out = &m->out;
    assert(!out->active);
    assert(!m->in.active && "the state is not half restored");
    assert(m->unsettled == 0 && !machine_is_unfinished(m) && "no entry is half applied");
    *out = (struct snapshot_out){.active = true};
    out->header.format = format_of(m->cluster.level);
    out->cluster = m->cluster;
    if (m->cluster.level > SNAPSHOT_MASK_LEVEL) out->cluster.seen[0].reserved = m->cluster.level;
    snapshot_put_spare(&out->cluster, SPARE_PAUSED_MS, m->outages.paused_ms);
    snapshot_put_spare(&out->cluster, SPARE_RESUMED_NS, m->outages.resumed_ns);
    snapshot_put_spare(&out->cluster, SPARE_PACKED, m->packed);
    out->cluster.seen[SPARE_LOG_SIZE].reserved = m->log_size;
    out->cluster.seen[SPARE_LAST_BACKUP].reserved = m->last_backup_s;
    out->members = m->members;
    out->newest = m->newest;
    out->writers = m->writers;
    out->closed_until_ns = m->closed_until_ns;
    out->former_nodes = m->former_nodes;
    out->revocations = m->pools[TABLE_REVOCATION].used;
    out->header.tables = TABLES_FIRST;
    out->header.head = m->head;
    for (uint32_t t = 0; t < TABLES_FIRST; t++) out->header.counts[t] = m->pools[t].used;
    if (machine_is_uniform(m)) {
        assert(rules == NULL);
        for (uint32_t t = 0; t < TABLES; t++) pool_level(&m->pools[t]);
    } else if (m->journal != NULL) {
        out->events_first = journal_newest(m->journal, SNAPSHOT_EVENTS_BYTES, &out->events_from);
        out->events_end = m->journal->last;
        out->events_next = m->journal->next;
    }
    return snapshot_plan(m, rules);
}

// Writes the mark in front of a unit's content, and adds the unit to the hash of the stream.
static uint32_t finish_unit(struct snapshot_out *out, uint8_t *at, uint32_t what, uint32_t slot,
                            uint32_t length) {
    struct snapshot_mark mark = {.what = what, .slot = slot};
    memcpy(at, &mark, sizeof mark);
    out->sum = unit_hash(out->sum, at, sizeof mark + length);
    return (uint32_t)sizeof mark + length;
}

static uint32_t write_unit(struct snapshot_out *out, uint8_t *at, uint32_t what, uint32_t slot,
                           const void *bytes, uint32_t length) {
    if (length > 0) memcpy(at + sizeof(struct snapshot_mark), bytes, length);
    return finish_unit(out, at, what, slot, length);
}

// Like pool_scan(). A whole snapshot does not mention free slots.
static struct pool_object next_object(struct snapshot_out *out, struct pool *pool,
                                      uint32_t *budget) {
    struct pool_object object;
    while ((object = pool_scan(pool, budget)).slot != 0) {
        out->scanned_bytes += object.whole ? pool->item_bytes : pool->fields_bytes;
        if (object.item != NULL || out->link.previous != 0) break;
    }
    return object;
}

// These two write objects of the current table, and return the length. 0: there is no
// room, no budget or no object left.
static uint32_t write_object(struct machine *m, uint8_t *at, uint32_t room, uint32_t *budget) {
    struct pool *pool = &m->pools[m->out.table];
    if (room < sizeof(struct snapshot_mark) + pool->item_bytes) return 0;
    struct pool_object object = next_object(&m->out, pool, budget);
    if (object.slot == 0) return 0;
    return write_unit(&m->out, at, m->out.table, object.slot, object.item,
                      record_bytes(m->out.table, FEATURE_ORIGINAL));
}

static uint32_t write_blocks(struct machine *m, uint8_t *at, uint32_t room, uint32_t *budget) {
    struct pool *pool = &m->pools[m->out.table];
    struct pool_object objects[BLOCK_RECORDS_MAX];
    uint32_t count = 0, written = 0;
    uint32_t bytes = record_bytes(m->out.table, m->out.cluster.level);
    size_t needed = BLOCK_KINDS * BLOCK_UNIT_MAX(0, bytes);
    if (room > SNAPSHOT_UNIT_MAX) room = SNAPSHOT_UNIT_MAX;
    for (; count < BLOCK_RECORDS_MAX && (needed += bytes + sizeof(uint64_t)) <= room; count++)
        if ((objects[count] = next_object(&m->out, pool, budget)).slot == 0) break;
    for (uint32_t kind = 0; kind < BLOCK_KINDS && count > 0; kind++) {
        uint32_t length =
            block_write(m, kind, objects, count, at + written + sizeof(struct snapshot_mark));
        if (length > 0)
            written += finish_unit(&m->out, at + written, SNAPSHOT_BLOCK, length, length);
    }
    return written;
}

// Writes objects of the current table. False: the buffer is full or the budget is used up, and the
// table has more objects.
static bool write_table(struct machine *m, uint8_t *buffer, uint32_t capacity, uint32_t *written,
                        uint32_t *budget) {
    bool encoded = m->out.header.format == SNAPSHOT_ENCODED;
    for (uint32_t bytes = 1; bytes > 0; *written += bytes)
        bytes = (encoded ? write_blocks : write_object)(m, buffer + *written, capacity - *written,
                                                        budget);
    return pool_scanned(&m->pools[m->out.table]);
}

// Writes the journal's events from before the snapshot began. The journal may remove some of them
// meanwhile. Then the next SNAPSHOT_PLACE tells from where on none is missing.
static bool write_events(struct machine *m, uint8_t *buffer, uint32_t capacity, uint32_t *written) {
    struct snapshot_out *out = &m->out;
    const struct journal *j = m->journal;
    if (j == NULL || machine_is_uniform(m)) return true;
    while (capacity - *written >=
           2 * sizeof(struct snapshot_mark) + sizeof(struct journal_place) + JOURNAL_EVENT_MAX) {
        if (j->first > out->events_first) { // the journal has removed events
            out->events_first = j->first;
            out->events_from = journal_floor(j);
        }
        if (out->event < out->events_first) {
            out->event = out->events_first;
            bool gone = out->event >= out->events_end;
            struct journal_place from = gone ? out->events_next : out->events_from;
            *written += write_unit(out, buffer + *written, SNAPSHOT_PLACE, 0, &from, sizeof from);
        }
        if (out->event >= out->events_end) return true;
        const struct wire_happened *event = journal_next(j, &out->event);
        uint32_t bytes = journal_event_bytes(event->name_length, event->value_length);
        *written += write_unit(out, buffer + *written, SNAPSHOT_EVENT, bytes, event, bytes);
    }
    return false;
}

static uint32_t write_opening(struct machine *m, uint8_t *at) { // all units before the objects
    struct snapshot_out *out = &m->out;
    uint32_t written = write_unit(out, at, SNAPSHOT_HEAD, 0, &out->header, sizeof out->header);
    if (out->cluster.level >= FEATURE_CLUSTER_UID)
        written +=
            write_unit(out, at + written, SNAPSHOT_CLUSTER, 0, &out->cluster, sizeof out->cluster);
    if (out->header.format == SNAPSHOT_ENCODED)
        written += write_unit(out, at + written, SNAPSHOT_LINK, 0, &out->link, sizeof out->link);
    if (out->members.version > 0)
        written +=
            write_unit(out, at + written, SNAPSHOT_MEMBERS, 0, &out->members, sizeof out->members);
    if (out->closed_until_ns != 0)
        written += write_unit(out, at + written, SNAPSHOT_CLOSED, 0, &out->closed_until_ns,
                              sizeof out->closed_until_ns);
    if (out->revocations != 0)
        written += write_unit(out, at + written, SNAPSHOT_REVOKED, out->revocations, NULL, 0);
    if (out->former_nodes != 0)
        written += write_unit(out, at + written, SNAPSHOT_FORMER, out->former_nodes, NULL, 0);
    if (out->cluster.level >= FEATURE_COMMITS)
        written +=
            write_unit(out, at + written, SNAPSHOT_NEWEST, 0, &out->newest, sizeof out->newest);
    if (out->writers.used != 0)
        written += write_unit(out, at + written, SNAPSHOT_WRITERS, sizeof out->writers,
                              &out->writers, sizeof out->writers);
    if (machine_is_uniform(m))
        written += write_unit(out, at + written, SNAPSHOT_LABEL, 0, m->label, sizeof m->label);
    return written;
}

uint32_t machine_snapshot_read(struct machine *m, void *buffer, uint32_t capacity) {
    struct snapshot_out *out = &m->out;
    assert(out->active && capacity >= 4096);
    uint8_t *at = buffer;
    uint32_t written = 0, budget = capacity / BYTES_PER_SLOT;
    if (out->ended) return 0;
    if (!out->begun) {
        written = write_opening(m, at);
        out->begun = true;
    }
    while (out->table < TABLES && write_table(m, at, capacity, &written, &budget)) out->table++;
    if (out->table == TABLES && write_events(m, at, capacity, &written) &&
        capacity - written >= 16) {
        assert(out->scanned_bytes == out->selected_bytes &&
               "each selected object was written once, even if it has changed meanwhile");
        uint64_t sum = out->sum;
        written += write_unit(out, at + written, SNAPSHOT_END, 0, &sum, sizeof sum);
        out->ended = true;
    }
    if (written == 0) written = write_unit(out, at, SNAPSHOT_FILLER, 0, NULL, 0);
    assert(written <= capacity);
    return written;
}

void machine_snapshot_end(struct machine *m) {
    for (uint32_t t = 0; t < TABLES; t++) pool_scan_end(&m->pools[t]);
    m->out.active = false;
}

bool machine_snapshot_active(const struct machine *m) {
    return m->out.active;
}

uint32_t machine_snapshot_progress(const struct machine *m, uint32_t scale) {
    return (uint32_t)(scale * (m->out.scanned_bytes + 1) / (m->out.selected_bytes + 1));
}
