// Invariants of the whole store, which the simulator and the tests check between polls. The rules
// for a single write are assertions beside that write, and stay on in releases.
//
// Neither kind may depend on what a disk contains. Damage gets an error or a condition (store.h).
#include "store_internal.h"

#ifdef NDEBUG
#warning "without assertions, a bug can damage the data of a node: use -Db_ndebug=false"
#endif

// The ring is reused in order, so a segment must never be needed for longer than a newer one.
static const char *check_segments(const struct store *store) {
    const struct wal *wal = &store->wal;
    struct wal_segment previous = {0};
    for (uint32_t i = 1; i <= store->options.segment_count; i++) {
        struct wal_segment s = wal->segments[(wal->current + i) % store->options.segment_count];
        if (s.first_sequence == 0 && s.max_index != 0) return "an unused segment has entries";
        if (s.first_sequence == 0) continue;
        if (s.first_sequence <= previous.first_sequence || s.first_sequence >= wal->sequence)
            return "the batches in the segments are out of order";
        if (s.max_index < previous.max_index || s.max_index > wal->last_index)
            return "a segment is kept for entries that were replaced";
        previous = s;
    }
    return NULL;
}

static const char *check_log(const struct store *store) {
    const struct wal *wal = &store->wal;
    if (wal->offset % STORE_BLOCK != 0 || wal->offset > store->options.segment_bytes)
        return "the log ends outside of its segment";
    if (wal->boot_count < wal->durable_end.boot_count)
        return "a new batch would look older than a durable one";
    uint32_t resets = 0;
    for (uint64_t i = wal->flight_first; i != wal->flight_last; i++) {
        const struct wal_flight *flight = &wal->flights[i % STORE_IN_FLIGHT];
        if (flight->sequence != wal->durable + 1 + (i - wal->flight_first))
            return "the writes in flight do not continue the durable log";
        resets += flight->request == NULL;
    }
    if (resets != (wal->resetting != RESET_NONE)) return "a restart of the log was lost";
    if (store->end.mark.sequence > wal->durable || store->end.mark.hard_state > store->hard_durable)
        return "log-end promises more than is durable";
    return check_segments(store);
}

// The parts fill the stream without a gap. They lie one after the other in one file, or in the end
// of one file and the beginning of the other.
static const char *check_snapshot(const struct snapshot_file *s) {
    if (s->part_count == 0) return s->header.index != 0 ? "the snapshot has no parts" : NULL;
    if (s->header.sequence > s->highest_sequence) return "the next part would not be the newest";
    uint32_t chunks = 0, files = 1;
    for (const struct snapshot_part *part = s->parts; part < s->parts + s->part_count; part++) {
        if (part->chunk != chunks) return "the stream of the snapshot has a gap";
        chunks += snapshot_chunks(part->bytes);
        if (part == s->parts) continue;
        bool begins_file = part->file != part[-1].file;
        files += begins_file;
        if (files > 2 || part->offset != (begins_file ? 0 : snapshot_part_end(&part[-1])))
            return "a start would not find a part of the snapshot";
    }
    return NULL;
}

const char *store_check(const struct store *store) {
    if (store->state == STORE_FAILED) return NULL; // nothing is known about the disk
    const char *broken = store->options.memory ? NULL : check_log(store);
    return broken != NULL ? broken : check_snapshot(&store->snapshot);
}
