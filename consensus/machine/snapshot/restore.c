// Reads a snapshot. Each object gets the slot that it had before, so references between objects stay
// valid. A later part overwrites or frees the slots of earlier ones. So this file checks only the
// syntax and the hash of the stream, and restore_check.c checks the objects when all are there.
#include "machine/locks/locks.h"
#include "machine/snapshot/snapshot.h"
#include "members.h"

void machine_restore_begin(struct machine *m) {
    machine_clear(m);
    machine_set_limits(m, &m->capacity);
    m->head.agreed = (struct machine_limits){0};
    m->in = (struct snapshot_in){.active = true, .expected = SNAPSHOT_HEAD};
}

bool machine_restore_is_too_new(const struct machine *m) {
    return m->in.too_new;
}

bool machine_restored_label(const struct machine *m, void *label) {
    if (m->in.labelled) memcpy(label, m->label, sizeof m->label);
    return m->in.labelled;
}

static bool restore_header(struct machine *m, const struct snapshot_stream_header *header) {
    const struct machine_limits *agreed = &header->head.agreed;
    struct snapshot_in *in = &m->in;
    uint32_t oldest_format = in->previous == 0 ? SNAPSHOT_FORMAT_0 : SNAPSHOT_ENCODED;
    in->header = *header;
    in->expected = header->format == SNAPSHOT_FORMAT_0 ? 0 : SNAPSHOT_CLUSTER;
    in->ended = in->placed = false;
    in->revocations = 0;
    m->newest = (struct machine_newest){0};
    m->writers = (struct machine_writers){0};
    in->too_new = header->format > SNAPSHOT_ENCODED;
    m->number = m->restored_number = header->head.applied;
    if (m->journal != NULL) journal_clear(m->journal, (struct journal_place){0});
    if (header->format < oldest_format || header->format > SNAPSHOT_ENCODED ||
        header->tables != TABLES_FIRST || !machine_admit_limits(m, agreed))
        return false;
    if (agreed->sessions != 0) machine_set_limits(m, agreed);
    for (uint32_t t = 0; t < TABLES_FIRST; t++)
        if (header->counts[t] <= m->pools[t].limit) pool_expect(&m->pools[t], header->counts[t]);
    return true;
}

static bool level_is_valid(const struct machine_cluster *cluster) {
    return cluster->level >= FEATURE_CLUSTER_UID && cluster->level <= FEATURE_LEVEL_NEWEST &&
           (cluster->room_kib == 0 || cluster->level >= FEATURE_STATE_LIMIT) &&
           cluster->cluster_uid != 0;
}

static bool outages_are_valid(const struct machine *m) {
    uint64_t latest_ns = machine_has(m, FEATURE_PAUSABLE_LEASES) ? m->in.header.head.time_ns : 0;
    return m->outages.resumed_ns <= latest_ns &&
           m->outages.paused_ms <= m->outages.resumed_ns / MS_NS;
}

static bool restore_cluster(struct machine *m, const struct machine_cluster *cluster) {
    m->in.expected = m->in.header.format == SNAPSHOT_ENCODED ? SNAPSHOT_LINK : 0;
    m->cluster = *cluster;
    m->cluster.level = snapshot_level_of(cluster);
    m->cluster.seen[0].reserved = 0;
    m->outages.paused_ms = snapshot_take_spare(&m->cluster, SPARE_PAUSED_MS);
    m->outages.resumed_ns = snapshot_take_spare(&m->cluster, SPARE_RESUMED_NS);
    m->packed = snapshot_take_spare(&m->cluster, SPARE_PACKED);
    m->log_size = (uint16_t)cluster->seen[SPARE_LOG_SIZE].reserved;
    m->cluster.seen[SPARE_LOG_SIZE].reserved = 0;
    m->last_backup_s = cluster->seen[SPARE_LAST_BACKUP].reserved;
    m->cluster.seen[SPARE_LAST_BACKUP].reserved = 0;
    m->in.too_new = m->cluster.level > FEATURE_LEVEL_NEWEST;
    m->number = m->restored_number = m->in.header.head.applied + cluster->first_number;
    limits_maximize_shared(m); // until all decisions are here and their room is known
    return level_is_valid(&m->cluster) && outages_are_valid(m) &&
           m->packed <= (machine_has(m, FEATURE_PACKS) ? cluster->first_number : 0);
}

// No part may be missing between two others. If needed parts are missing before the first one,
// the numbers of objects show it in the end.
static bool restore_link(struct snapshot_in *in, const struct snapshot_link *link) {
    in->expected = 0;
    in->link = *link;
    return in->previous == 0 || link->previous == in->previous;
}

static bool restore_members(struct machine *m, const struct wire_members *members) {
    m->members = *members;
    return machine_has(m, FEATURE_MEMBERS) && members_are_sound(members, sizeof *members);
}

static bool restore_closed_until(struct machine *m, uint64_t until_ns) {
    uint64_t most_ms =
        machine_has(m, FEATURE_OPEN_LOCKS) ? MACHINE_CLOSED_MS_MAX : MACHINE_CLOSED_MS_MAX_14;
    m->closed_until_ns = until_ns;
    return machine_has(m, FEATURE_CLOSED_LOCKS) && until_ns != 0 &&
           until_ns <= lease_deadline(m->in.header.head.time_ns, most_ms) + 1;
}

static bool restore_newest(struct machine *m, const struct machine_newest *newest) {
    m->newest = *newest;
    return machine_has(m, FEATURE_COMMITS) && machine_changes(m).touched <= m->number;
}

static bool restore_writers(struct machine *m, const struct machine_writers *writers) {
    m->writers = *writers;
    return machine_has(m, FEATURE_CACHES) &&
           cache_writers_are_valid(writers, m->in.header.head.time_ns);
}

static bool restore_object(struct machine *m, const struct snapshot_mark *mark) {
    struct pool *pool = &m->pools[mark->what];
    if (table_has(m, mark->what, mark->slot) || !pool_put(pool, mark->slot, true)) return false;
    memcpy(memset(pool_at(pool, mark->slot), 0, pool->item_bytes), mark + 1,
           record_bytes(mark->what, FEATURE_ORIGINAL));
    return true;
}

// A node without a journal ignores the events.
static bool restore_event(struct machine *m, const struct snapshot_mark *mark) {
    return m->journal == NULL ||
           (m->in.placed && journal_restore(m->journal, m->number,
                                            (const struct wire_happened *)(mark + 1), mark->slot));
}

static bool restore_journal_floor(struct machine *m, const struct journal_place *from) {
    struct journal *j = m->journal;
    if (j == NULL) return true;
    if (from->revision > m->number + 1 || journal_before(*from, j->next)) return false;
    m->in.placed = true;
    journal_clear(j, *from);
    return true;
}

// The length of the unit that begins with this mark. 0: such a unit must not come at this point.
static uint32_t unit_bytes(const struct machine *m, const struct snapshot_mark *mark) {
    const struct snapshot_in *in = &m->in;
    uint64_t bytes = unit_length(mark);
    bool opens = mark->what == SNAPSHOT_HEAD || mark->what == SNAPSHOT_CLUSTER ||
                 mark->what == SNAPSHOT_LINK;
    bool encoded = in->header.format == SNAPSHOT_ENCODED;
    if (in->expected != (opens ? mark->what : 0)) return 0;
    bool allowed = unit_has_fixed_length(mark);
    if (mark->what < TABLES_FIRST) allowed = !encoded && !unit_is_padding(mark);
    if (mark->what == SNAPSHOT_BLOCK) allowed = encoded && bytes <= SNAPSHOT_UNIT_MAX;
    if (mark->what == SNAPSHOT_WRITERS) allowed = mark->slot == sizeof(struct machine_writers);
    if (mark->what == SNAPSHOT_EVENT)
        allowed = mark->slot > sizeof(struct wire_happened) && mark->slot <= JOURNAL_EVENT_MAX;
    return allowed ? (uint32_t)bytes : 0;
}

static bool restore_unit(struct machine *m, const struct snapshot_mark *mark, uint32_t bytes) {
    struct snapshot_in *in = &m->in;
    uint64_t sum_before = in->sum, sum_told;
    in->sum = unit_hash(in->sum, mark, bytes);
    if (mark->what < TABLES_FIRST) return restore_object(m, mark);
    switch (mark->what) {
    case SNAPSHOT_HEAD:
        return restore_header(m, (const struct snapshot_stream_header *)(mark + 1));
    case SNAPSHOT_CLUSTER:
        return restore_cluster(m, (const struct machine_cluster *)(mark + 1));
    case SNAPSHOT_LINK:
        return restore_link(in, (const struct snapshot_link *)(mark + 1));
    case SNAPSHOT_MEMBERS:
        return restore_members(m, (const struct wire_members *)(mark + 1));
    case SNAPSHOT_CLOSED:
        return restore_closed_until(m, *(const uint64_t *)(mark + 1));
    case SNAPSHOT_REVOKED:
        in->revocations = mark->slot;
        return true;
    case SNAPSHOT_FORMER:
        m->former_nodes = (uint16_t)mark->slot;
        return machine_has(m, FEATURE_FINAL_REVOCATION) && mark->slot <= UINT16_MAX;
    case SNAPSHOT_NEWEST:
        return restore_newest(m, (const struct machine_newest *)(mark + 1));
    case SNAPSHOT_WRITERS:
        return restore_writers(m, (const struct machine_writers *)(mark + 1));
    case SNAPSHOT_BLOCK:
        return block_read(m, (const struct snapshot_block *)(mark + 1), mark->slot);
    case SNAPSHOT_PLACE:
        return restore_journal_floor(m, (const struct journal_place *)(mark + 1));
    case SNAPSHOT_EVENT:
        return restore_event(m, mark);
    case SNAPSHOT_LABEL:
        machine_set_label(m, mark + 1);
        return in->labelled = true;
    case SNAPSHOT_END:
        memcpy(&sum_told, mark + 1, sizeof sum_told);
        in->ended = true;
        in->expected = SNAPSHOT_HEAD;
        in->previous = in->header.head.applied;
        in->sum = 0;
        return sum_told == sum_before && mark->slot == 0;
    default:
        return true;
    }
}

// Copies bytes of the stream into the buffer. True: the buffer now contains `wanted` bytes.
static bool buffer_unit(struct snapshot_in *in, const uint8_t **bytes, uint32_t *length,
                        uint32_t wanted) {
    uint32_t take = wanted - in->buffered;
    if (take > *length) take = *length;
    memcpy(in->buffer + in->buffered, *bytes, take);
    in->buffered += take;
    *bytes += take;
    *length -= take;
    return in->buffered == wanted;
}

static bool is_padding(const struct snapshot_in *in, const struct snapshot_mark *mark) {
    return in->expected == SNAPSHOT_HEAD && in->previous != 0 && unit_is_padding(mark);
}

// Takes the next unit where it is, if it needs no copy: decoding a damaged block can read as far as
// the longest unit goes.
static bool restore_without_copy(struct machine *m, const uint8_t **bytes, uint32_t *length) {
    const struct snapshot_mark *mark = (const void *)*bytes;
    if (m->in.buffered != 0 || *length < SNAPSHOT_UNIT_MAX || (uintptr_t)*bytes % 8 != 0)
        return false;
    uint32_t unit = mark->what == SNAPSHOT_BLOCK ? unit_bytes(m, mark) : 0;
    if (unit == 0) return false;
    m->in.bad = !restore_unit(m, mark, unit);
    *bytes += unit;
    *length -= unit;
    return true;
}

bool machine_restore_write(struct machine *m, const void *bytes, uint32_t length) {
    struct snapshot_in *in = &m->in;
    const uint8_t *at = bytes;
    assert(in->active);
    while (length > 0 && !in->bad) {
        if (restore_without_copy(m, &at, &length)) continue;
        const struct snapshot_mark *mark = (const struct snapshot_mark *)(const void *)in->buffer;
        if (in->buffered < sizeof *mark && !buffer_unit(in, &at, &length, sizeof *mark)) break;
        uint32_t wanted = unit_bytes(m, mark);
        if (is_padding(in, mark)) {
            in->ended = false; // another part must follow
            in->buffered = 0;
        } else if (wanted == 0) {
            in->bad = true;
        } else if (buffer_unit(in, &at, &length, wanted)) {
            in->bad = !restore_unit(m, mark, wanted);
            in->buffered = 0;
        }
    }
    if (in->bad) machine_clear(m);
    return !in->bad;
}
