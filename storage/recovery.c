// Finds the log when a node starts. Batches form a chain, because each has the hash of the previous
// one. Several chains can be on the disk: the log, and remains of older batches. Recovery chooses
// the right one and follows it to its end. evidence.c decides whether something is missing there.
//
// After a crash, an undamaged disk is read once. After an orderly stop, log-end says where the log
// ends, so only the part that the snapshot does not cover is read. In both cases, the entries after
// the snapshot are read again, for the replay.
#include "store_internal.h"

// Finds the next batch of a chain: at *place, or at the start of the next segment.
static bool next_in_chain(struct store *store, struct wal_position *place, uint64_t sequence,
                          uint64_t hash, struct wal_batch_header *header) {
    struct wal_position tries[2] = {*place,
                                    {(place->segment + 1) % store->options.segment_count, 0}};
    for (uint32_t i = 0; i < 2; i++) {
        if (!wal_read_batch(store, tries[i], header)) continue;
        if (header->sequence != sequence || header->previous_hash != hash) continue;
        if (log_end_cuts(store, header->boot_count, sequence, hash)) continue;
        *place = tries[i];
        return true;
    }
    return false;
}

// Sorts the segments by their first batches, oldest first. Returns the number of used segments.
static uint32_t order_segments(struct store *store, uint32_t order[STORE_SEGMENTS_MAX]) {
    struct wal_batch_header header, begun[STORE_SEGMENTS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < store->options.segment_count; i++) {
        if (!wal_read_header(store, (struct wal_position){i, 0}, &header)) continue;
        uint32_t at = count++;
        for (; at > 0 && is_later(begun[at - 1].boot_count, begun[at - 1].sequence,
                                  header.boot_count, header.sequence);
             at--) {
            begun[at] = begun[at - 1];
            order[at] = order[at - 1];
        }
        begun[at] = header;
        order[at] = i;
    }
    return count;
}

struct wal_chain {
    struct wal log;      // from the first batch that is needed
    uint64_t boot_count; // of the last batch
    uint64_t last;       // sequence of the last batch; 0: there is none
    bool complete;       // reaches the end that log-end recorded
    bool whole;          // continues the snapshot without a gap
};

// Does this batch have the snapshot's last entry? Then the rest of the chain continues the
// snapshot, whatever came before.
static bool has_last_of_snapshot(const struct store *store, const struct wal_batch_header *header) {
    const struct snapshot_file_header *snapshot = &store->snapshot.header;
    if (header->flags & WAL_RESET)
        return header->first_index == snapshot->index && header->term == snapshot->term;
    return wal_term_in_batch(store, header, snapshot->index) == snapshot->term;
}

// Empties store->wal. Its first batch will be the one at `start`, with this sequence.
static void begin_log(struct store *store, struct wal_position start, uint64_t sequence) {
    store->wal = (struct wal){.start = start, .replay_from = sequence};
    wal_init(store);
}

// Continues store->wal with the batch that was read last.
static void extend_log(struct store *store, const struct wal_position *place,
                       const struct wal_batch_header *header, uint64_t hash) {
    struct wal *wal = &store->wal;
    struct wal_segment *segment = &wal->segments[place->segment];
    if (place->offset == 0 || segment->first_sequence == 0)
        *segment = (struct wal_segment){.first_sequence = header->sequence};
    if (header->flags & WAL_RESET) {
        wal->start = *place;
        wal->replay_from = header->sequence + 1;
        wal->last_index = header->first_index;
        wal->last_term = header->term;
        wal->replay_entries = 0;
        for (uint32_t i = 0; i < store->options.segment_count; i++) wal->segments[i].max_index = 0;
    } else {
        // The snapshot covers the entries before this batch, and the batch replaces all others.
        if (header->first_index <= store->snapshot.header.index + 1) {
            wal->start = *place;
            wal->replay_from = header->sequence;
            wal->replay_bytes = 0;
            wal->replay_entries = 0;
        }
        wal_replace(store, header->first_index);
        wal->replay_entries += header->entries;
        wal->replay_bytes += header->bytes - header->entries * sizeof(struct wal_record);
        uint64_t last = header->first_index + header->entries - 1;
        if (last > segment->max_index) segment->max_index = last;
        wal->last_index = last;
        if (header->entries > 0) wal->last_term = wal_term_in_batch(store, header, last);
    }
    uint64_t covered = store->snapshot.header.index;
    if (header->first_index <= covered)
        wal->differs_at =
            has_last_of_snapshot(store, header) || wal->last_index < covered ? 0 : covered;
    wal->current = place->segment;
    wal->offset = place->offset + wal_padded_bytes(header);
    wal->sequence = header->sequence + 1;
    wal->last_hash = hash;
    wal->boot_count = header->boot_count;
}

// Follows the chain that starts at `first`. Raises reached[i] to the end of the chain in segment i.
// It builds the chain's log in store->wal, so adopt_chain() must follow.
static struct wal_chain follow_chain(struct store *store, struct wal_position first,
                                     uint64_t reached[STORE_SEGMENTS_MAX]) {
    struct wal_batch_header header;
    struct wal_position place = first;
    struct wal_chain chain = {0};
    uint64_t covered = store->snapshot.header.index;
    if (!wal_read_batch(store, first, &header)) return chain;
    uint64_t hash, last = 0;
    begin_log(store, first, header.sequence);
    do {
        // Before damage, the log may have had other entries than the snapshot's.
        bool joins = first.offset == 0 || has_last_of_snapshot(store, &header);
        if (header.flags & WAL_RESET) {
            // Nothing before it counts. The snapshot must be this one or a newer one.
            chain.whole = header.first_index <= covered && joins;
        } else if (header.first_index > (last > covered ? last : covered) + 1) {
            chain.whole = false; // it continues a snapshot that is missing
        } else if (!chain.whole && header.first_index <= covered + 1 && joins) {
            begin_log(store, place, header.sequence);
            chain.whole = true;
        }
        last = header.first_index + header.entries - !(header.flags & WAL_RESET);
        chain.boot_count = header.boot_count;
        chain.last = header.sequence;
        hash = wal_batch_hash(store, &header);
        extend_log(store, &place, &header, hash);
        evidence_remember(store, place, &header, hash);
        place.offset += wal_padded_bytes(&header);
        if (place.offset > reached[place.segment]) reached[place.segment] = place.offset;
    } while (next_in_chain(store, &place, chain.last + 1, hash, &header));
    chain.log = store->wal;
    chain.complete = log_end_fits(store, chain.boot_count, chain.last);
    if (log_end_passed(store, chain.boot_count, chain.last)) chain.whole = false;
    return chain;
}

static bool is_better_chain(const struct wal_chain *chain, const struct wal_chain *than) {
    if (!chain->whole || chain->complete != than->complete) return chain->whole && chain->complete;
    return is_later(chain->boot_count, chain->last, than->boot_count, than->last);
}

// Chooses the newest chain that continues the snapshot. This is not always the longest one: batches
// that an earlier recovery cut off may still be there, and may be more than all that was written
// since.
//
// The chain does not always start in the oldest segment. If that segment was being overwritten when
// the node stopped, its own chain is short, and the log starts in the next segment. The same can
// happen if the last batch of a segment is damaged.
static struct wal_chain find_chain(struct store *store, uint64_t reached[STORE_SEGMENTS_MAX]) {
    uint32_t order[STORE_SEGMENTS_MAX];
    uint32_t count = order_segments(store, order);
    struct wal_chain best = {0};
    for (uint32_t i = 0; i < count; i++) {
        if (reached[order[i]] > 0) continue; // part of a chain that was followed already
        struct wal_chain chain = follow_chain(store, (struct wal_position){order[i], 0}, reached);
        if (is_better_chain(&chain, &best)) best = chain;
    }
    return best;
}

// Considers the chains that start after a damaged batch as well. The damage does no harm if the
// snapshot covers it, and if the batch with the snapshot's last entry can be read.
static struct wal_chain find_chain_behind_damage(struct store *store, struct wal_chain best,
                                                 uint64_t reached[STORE_SEGMENTS_MAX]) {
    for (uint32_t i = 0; i < store->options.segment_count; i++) {
        while (reached[i] < store->options.segment_bytes) {
            uint64_t at = reached[i];
            struct wal_chain chain = follow_chain(store, (struct wal_position){i, at}, reached);
            if (is_better_chain(&chain, &best)) best = chain;
            if (reached[i] == at) reached[i] += STORE_BLOCK;
        }
    }
    return best;
}

// Makes this chain the log, which then continues at its end.
static void adopt_chain(struct store *store, const struct wal_chain *chain,
                        struct store_recovered *recovered) {
    struct wal *wal = &store->wal;
    if (chain->last > 0)
        *wal = chain->log;
    else
        begin_log(store, (struct wal_position){0}, 0);
    assert(wal->offset % STORE_BLOCK == 0 && wal->offset <= store->options.segment_bytes);
    recovered->entries = wal->replay_entries;
    wal->durable = wal->sequence - 1;
    wal->durable_end =
        (struct wal_end){wal->boot_count, wal->last_hash, wal->last_term, wal->last_index};
    wal->replay_to = wal->durable;
}

// A restored log must leave the room that Raft keeps for no-ops, or followers could not take all of
// it.
static bool exceeds_log_entries(const struct store *store) {
    return store->wal.replay_entries + RAFT_RESTORE_SPARE > store->options.log_entries;
}
static bool exceeds_log_bytes(const struct store *store) {
    return store->wal.replay_bytes + 3 * RAFT_ENTRY_MAX > store->options.log_bytes;
}

// If the newest snapshot is lost, the log after the older one may not fit into memory.
static bool exceeds_memory(const struct store *store) {
    bool lost =
        store->found.snapshot_lost || store->snapshot.header.sequence < store->end.mark.snapshots;
    return lost && store->options.log_entries > 0 &&
           (exceeds_log_entries(store) || exceeds_log_bytes(store));
}

// The log may be from a start with larger settings. A log that is merely full stays as it is.
// Twice its size is reserved in the segments, and that may be half of them.
static void fit_memory_to_log(struct store *store) {
    struct store_options *o = &store->options;
    uint64_t most_bytes = min_u64((uint64_t)o->segment_bytes * o->segment_count / 4, 1u << 30);
    if (store->wal.replay_entries > o->log_entries)
        while (exceeds_log_entries(store)) o->log_entries *= 2;
    if (store->wal.replay_bytes > o->log_bytes)
        while (exceeds_log_bytes(store) && 2ull * o->log_bytes <= most_bytes) o->log_bytes *= 2;
}

// The newest segment that begins with an entry of the snapshot. Earlier segments are free.
static uint32_t first_needed_segment(struct store *store) {
    struct wal_batch_header header;
    uint32_t order[STORE_SEGMENTS_MAX] = {0};
    for (uint32_t i = order_segments(store, order); i > 1; i--)
        if (wal_read_header(store, (struct wal_position){order[i - 1], 0}, &header) &&
            header.first_index <= store->snapshot.header.index)
            return order[i - 1];
    return order[0];
}

// Appends that were in flight at the stop may follow the mark.
static bool ends_at_mark(const struct wal_chain *chain, const struct log_end_block *mark) {
    if (chain->last == mark->sequence) return chain->log.last_hash == mark->hash;
    return !(mark->flags & LOG_END_CLOSED) && chain->boot_count == mark->running &&
           chain->last > mark->sequence && chain->last - mark->sequence <= STORE_IN_FLIGHT;
}

// After an orderly stop, a chain from the snapshot to the mark is the whole log. False: there is no
// such chain, or there is a doubt of any kind.
static bool recover_stopped_log(struct store *store, struct store_recovered *recovered) {
    const struct log_end_block *mark = &store->end.mark;
    uint64_t reached[STORE_SEGMENTS_MAX] = {0};
    if (!log_end_is_final(store) || !condition_is_spotless(store, recovered)) return false;
    struct wal_position first = {first_needed_segment(store), 0};
    struct wal_chain chain = follow_chain(store, first, reached);
    if (!chain.whole || !ends_at_mark(&chain, mark)) return false;
    adopt_chain(store, &chain, recovered);
    if (exceeds_memory(store) || evidence_of_loss(store, EVIDENCE_NEAR)) return false;
    // The blocks that were not read can have torn batches of earlier starts.
    store->shown.boot_count = max_u64(store->shown.boot_count, mark->running - 1);
    return true;
}

static void recover_any_log(struct store *store, struct store_recovered *recovered) {
    uint64_t reached[STORE_SEGMENTS_MAX] = {0};
    struct wal_chain chain = find_chain(store, reached);
    adopt_chain(store, &chain, recovered);
    if (evidence_of_loss(store, EVIDENCE_ALL) && store->snapshot.header.index > 0) {
        chain = find_chain_behind_damage(store, chain, reached);
        adopt_chain(store, &chain, recovered);
        (void)evidence_of_loss(store, EVIDENCE_ALL);
    }
    if (exceeds_memory(store)) {
        adopt_chain(store, &(struct wal_chain){0}, recovered);
        (void)evidence_of_loss(store, EVIDENCE_ALL);
    }
}

void wal_recover(struct store *store, struct store_recovered *recovered) {
    struct wal *wal = &store->wal;
    struct wal_batch_header header;
    if (!recover_stopped_log(store, recovered)) recover_any_log(store, recovered);
    if (store->options.log_may_grow) fit_memory_to_log(store);
    struct wal_position end = {wal->current, wal->offset};
    if (store->shown.loss)
        evidence_evaluate(store, recovered);
    else if (wal_read_header(store, end, &header) && header.boot_count >= wal->boot_count &&
             header.sequence >= wal->sequence) {
        recovered->torn_bytes = wal_padded_bytes(&header);
        STORE_COUNT(store, TORN_TAILS, 1);
    }
    // Programs of format 1 do not know log-end. If nothing is missing, count as they do.
    if (store->shown.loss && store->end.mark.running > store->shown.boot_count)
        store->shown.boot_count = store->end.mark.running;
    wal->boot_count = store->shown.boot_count + 1;
}

bool wal_next_batch(struct store *store, struct wal_position *place,
                    struct wal_batch_header *header) {
    uint64_t hash = wal_batch_hash(store, header);
    place->offset += wal_padded_bytes(header);
    return next_in_chain(store, place, header->sequence + 1, hash, header);
}

bool wal_replay_batch(const struct store *store, const struct wal_batch_header *header,
                      store_entry_fn fn, void *context) {
    uint64_t index = header->first_index;
    uint32_t at = sizeof *header;
    for (uint32_t i = 0; i < header->entries; i++, index++) {
        const struct wal_record *record = (const struct wal_record *)(store->batch + at);
        struct raft_entry entry = {.term = record->term,
                                   .time_ns = record->time_ns,
                                   .data = record + 1,
                                   .length = record->length,
                                   .type = record->type};
        if (!fn(context, index, &entry)) return false;
        at += wal_record_bytes(record);
    }
    return true;
}

int wal_replay(struct store *store, store_entry_fn fn, void *context) {
    const struct wal *wal = &store->wal;
    struct wal_position place = wal->start;
    struct wal_batch_header header;
    assert(wal->flight_last == 0 && "an append may overwrite what the start has found");
    if (wal->replay_to == 0) return 0;
    if (!wal_read_batch(store, place, &header)) return -EIO;
    for (;;) {
        if (header.sequence >= wal->replay_from && !wal_replay_batch(store, &header, fn, context))
            return 0;
        if (header.sequence == wal->replay_to) return 0;
        if (!wal_next_batch(store, &place, &header)) return -EIO;
    }
}
