// Is the end of the log a torn tail or damage?
//
// Torn tail: nothing on the disk shows that the next batch was ever durable. It was never
// acknowledged, so nothing is lost.
//
// Damage: a later batch says that the next one was durable, or the device can't read its place.
// (After a power failure, a sector has its old or its new content, but it can be read.)
// Acknowledged entries may be missing. The batches after the damage show the highest entry that
// existed: the floor.
//
// The floor is not known if the newest part of the log is missing, because its file is too short or
// its sectors can't be read. Then the condition of the directory is STORE_LOST.
//
// After a crash, the evidence can be in any block: a device may have written the newest batch to
// the wrong place. So only the mark of an orderly stop saves a start from reading all of them.
#include "store_internal.h"

// Nothing behind a final mark was acknowledged. But if both log-end and hard-state are old
// copies, and the next batch is damaged too, the batch after it still shows that.
#define NEAR_BYTES (STORE_BATCH_BYTES + STORE_BLOCK)

static void note_entry(struct wal_shown *shown, uint64_t term, uint64_t index) {
    if (!is_later(term, index, shown->term, shown->index)) return;
    shown->term = term;
    shown->index = index;
}

static void add_shown(struct wal_shown *shown, const struct wal_shown *more) {
    if (more->boot_count > shown->boot_count) shown->boot_count = more->boot_count;
    note_entry(shown, more->term, more->index);
    if (is_later(more->newest.boot_count, more->newest.sequence, shown->newest.boot_count,
                 shown->newest.sequence))
        shown->newest = more->newest;
}

// Does this batch prove that the log was longer than it is now? A batch of a later start continued
// the log at the place where recovery had cut it. If this is not where the chain ends now, the
// chain has lost its end, or was cut off itself.
static bool proves_longer_log(const struct wal *wal, const struct wal_batch_header *header) {
    if (header->boot_count > wal->boot_count) return header->durable != wal->durable;
    return header->boot_count == wal->boot_count && header->durable > wal->durable;
}

// The next batch of the log, written to the wrong place.
static bool is_misplaced(const struct wal *wal, const struct wal_batch_header *header) {
    return header->sequence == wal->sequence && header->previous_hash == wal->last_hash;
}

// What the batch that was read last shows.
static struct wal_shown shown_by(const struct store *store, struct wal_position place,
                                 const struct wal_batch_header *header, bool sound, uint64_t hash) {
    struct wal_position end = {place.segment, place.offset + wal_padded_bytes(header)};
    uint64_t last = header->first_index + header->entries - !(header->flags & WAL_RESET);
    uint64_t term = header->term;
    // In format 1, only the records have the term. If they are damaged, use the highest possible
    // term.
    if (term == 0) term = sound ? wal_term_in_batch(store, header, last) : store->found.term;
    return (struct wal_shown){.boot_count = header->boot_count,
                              .term = term,
                              .index = last,
                              .newest = {header->boot_count, header->sequence, hash, end}};
}

static void note_batch(struct store *store, struct wal_position place,
                       const struct wal_batch_header *header, bool sound) {
    uint64_t hash = sound ? wal_batch_hash(store, header) : 0;
    struct wal_shown shown = shown_by(store, place, header, sound, hash);
    add_shown(&store->shown, &shown);
    if (proves_longer_log(&store->wal, header) || (sound && is_misplaced(&store->wal, header)))
        store->shown.loss = true;
}

void evidence_remember(struct store *store, struct wal_position place,
                       const struct wal_batch_header *header, uint64_t hash) {
    struct wal_seen *seen = &store->seen[place.segment];
    if (place.offset != seen->bytes) return;
    struct wal_shown shown = shown_by(store, place, header, true, hash);
    add_shown(&seen->shown, &shown);
    seen->bytes += wal_padded_bytes(header);
    if (header->sequence > seen->sequence) seen->sequence = header->sequence;
    if (header->durable > seen->durable) seen->durable = header->durable;
}

// Notes the remembered batches of a segment, and returns their bytes. If one of them is newer than
// the log, it could prove a loss. Then this returns 0, so that each of them is read and evaluated.
static uint64_t note_remembered(struct store *store, uint32_t segment) {
    const struct wal_seen *seen = &store->seen[segment];
    const struct wal *wal = &store->wal;
    bool newer = seen->shown.boot_count > wal->boot_count || seen->durable > wal->durable ||
                 seen->sequence >= wal->sequence;
    if (newer) return 0;
    add_shown(&store->shown, &seen->shown);
    return seen->bytes;
}

// What this start has added to a file is all zeros.
static uint64_t scan_end(const struct store *store, uint32_t segment, uint64_t from,
                         enum evidence_scope scope) {
    int64_t found = store->found.sizes[segment];
    uint64_t end = min_u64(store->options.segment_bytes, found > 0 ? (uint64_t)found : 0);
    if (scope == EVIDENCE_ALL) return end;
    return min_u64(end, from + (segment == store->wal.current ? NEAR_BYTES : STORE_BLOCK));
}

// Notes the batches on the disk. It skips the records of valid batches, because a client's value
// could look like a batch.
static void scan_batches(struct store *store, enum evidence_scope scope) {
    struct wal_batch_header header;
    for (uint32_t i = 0; i < store->options.segment_count; i++) {
        uint32_t bytes;
        uint64_t from = note_remembered(store, i), end = scan_end(store, i, from, scope);
        for (uint64_t offset = from; offset < end; offset += bytes) {
            struct wal_position place = {i, offset};
            bytes = STORE_BLOCK;
            if (!wal_read_header(store, place, &header)) continue;
            bool sound = wal_read_batch(store, place, &header);
            note_batch(store, place, &header, sound);
            if (sound) bytes = wal_padded_bytes(&header);
        }
    }
}

// Does the log start after a snapshot that is missing?
static bool lacks_snapshot(struct store *store) {
    struct wal_batch_header header;
    if (store->wal.durable > 0 || !wal_read_batch(store, (struct wal_position){0, 0}, &header))
        return false;
    uint64_t needed = header.first_index - !(header.flags & WAL_RESET);
    return header.sequence == 1 && needed > store->snapshot.header.index;
}

// Has the log not grown since log-end recorded a newer snapshot, which is missing now?
static bool lacks_marked_snapshot(const struct store *store) {
    const struct wal *wal = &store->wal;
    const struct log_end_block *mark = &store->end.mark;
    return mark->snapshots > store->snapshot.header.sequence && mark->hash == wal->last_hash &&
           is_later(mark->term, mark->index, wal->last_term, wal->last_index);
}

bool evidence_of_loss(struct store *store, enum evidence_scope scope) {
    const struct wal *wal = &store->wal;
    const struct log_end_block *mark = &store->end.mark;
    memset(&store->shown, 0, sizeof store->shown);
    note_entry(&store->shown, mark->term, mark->index);
    note_entry(&store->shown, store->snapshot.shown_term, store->snapshot.shown_index);
    scan_batches(store, scope);
    struct wal_position end = {wal->current, wal->offset};
    if (!log_end_fits(store, wal->boot_count, wal->durable) || lacks_snapshot(store) ||
        lacks_marked_snapshot(store) ||
        wal_loss_behind(store, end, wal->sequence, wal->last_hash) != WAL_THERE)
        store->shown.loss = true;
    return store->shown.loss;
}

// Is it unknown how far the log went? It is known if the newest batch that can be read was the last
// one, or if log-end describes the last one.
static bool end_is_unknown(struct store *store) {
    const struct log_end_block *mark = &store->end.mark;
    uint64_t boot_count = store->shown.newest.boot_count, newest = store->shown.newest.sequence;
    uint64_t hash = store->shown.newest.hash;
    bool further = is_later(mark->boot_count, mark->sequence, boot_count, newest);
    if (further && (mark->flags & LOG_END_CLOSED)) return false;
    enum wal_loss loss = wal_loss_behind(store, store->shown.newest.end, newest + 1, hash);
    if (!further || loss == WAL_GONE) return loss != WAL_THERE;
    // One batch is missing. Its end is known only if its place still shows a damaged batch.
    return mark->sequence != newest + 1 ||
           (loss == WAL_THERE &&
            !wal_rotten_behind(store, store->shown.newest.end, newest + 1, hash));
}

void evidence_evaluate(struct store *store, struct store_recovered *recovered) {
    const struct wal *wal = &store->wal;
    const struct snapshot_file_header *snapshot = &store->snapshot.header;
    bool covered = wal->last_index <= snapshot->index;
    uint64_t term = covered ? snapshot->term : wal->last_term;
    uint64_t index = covered ? snapshot->index : wal->last_index;
    STORE_COUNT(store, DAMAGED, 1);
    condition_trouble(recovered, "wal-%02u.seg is damaged at byte %llu", wal->current,
                      (unsigned long long)wal->offset);
    store->found.end_lost = end_is_unknown(store);
    if (!is_later(store->shown.term, store->shown.index, term, index)) return;
    recovered->floor_term = store->shown.term;
    recovered->floor_index = store->shown.index;
}
