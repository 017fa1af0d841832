// The file `log-end` records how far the log has come.
//
// Without it, nothing would show that the newest batch of a log is missing: the log would look like
// a shorter one. Damage to that batch would look like an interrupted write, and an old copy of a
// segment like the segment itself. The mark in `log-end` shows the difference. It is written at
// each start, when the log has been idle for a moment, and from time to time while the log grows.
// No write waits for it. For the same reason, it also has the sequence of the newest hard state.
//
// The two copies are written in turn, so a power failure leaves at least the older one.
// Each start leaves two valid copies. If one is damaged later, it may have been the only evidence of
// a loss: see log_end_is_damaged().
#include "store_internal.h"

static bool read_copy(struct store *store, uint32_t copy, struct log_end_block *block) {
    int32_t got = store->disk->ops->read(store->disk, STORE_FILE_LOG_END,
                                         (uint64_t)copy * STORE_BLOCK, store->scan, STORE_BLOCK);
    if (got != (int32_t)STORE_BLOCK) return false;
    memcpy(block, store->scan, sizeof *block);
    struct log_end_block plain = *block;
    plain.crc = 0;
    return block->magic == LOG_END_MAGIC && block->version == WAL_VERSION &&
           block->crc == store_crc(&plain, sizeof plain);
}

int log_end_open(struct store *store, char *error) {
    struct log_end_block copies[2];
    int result = store_open_file(store, STORE_FILE_LOG_END, "log-end", 2ull * STORE_BLOCK, error);
    if (result < 0) return result;
    for (uint32_t i = 0; i < 2; i++) {
        if (!read_copy(store, i, &copies[i]))
            store->found.bad_marks++;
        else if (copies[i].number > store->end.mark.number)
            store->end.mark = copies[i];
    }
    return 0;
}

// Nothing shows whether the missing copy was the newer one. Format 1 does not have the file.
bool log_end_is_damaged(const struct store *store) {
    return store->found.bad_marks > 0 && store->found.more.magic != 0;
}

// An old copy of the file can have the mark of an earlier stop. But the start after that stop has
// written a newer hard state, unless the node had only its first one: see hard_state_settle().
bool log_end_is_final(const struct store *store) {
    const struct log_end_block *mark = &store->end.mark;
    return (mark->flags & LOG_END_FINAL) && store->found.bad_marks == 0 && store->found.hard_same &&
           mark->hard_state == store->hard_sequence && store->hard_sequence > 1;
}

// Does a chain that ends with this batch reach the recorded end of the log?
bool log_end_fits(const struct store *store, uint64_t boot_count, uint64_t sequence) {
    const struct log_end_block *mark = &store->end.mark;
    return !is_later(mark->boot_count, mark->sequence, boot_count, sequence);
}

// Did an earlier recovery cut the log right before this batch? `hash` is its predecessor's.
bool log_end_cuts(const struct store *store, uint64_t boot_count, uint64_t sequence,
                  uint64_t hash) {
    const struct log_end_block *mark = &store->end.mark;
    return boot_count < mark->running && sequence == mark->sequence + 1 && hash == mark->hash;
}

// Does a chain end behind the mark, with a batch of an earlier start? Then it was cut off.
bool log_end_passed(const struct store *store, uint64_t boot_count, uint64_t sequence) {
    const struct log_end_block *mark = &store->end.mark;
    return boot_count < mark->running &&
           is_later(boot_count, sequence, mark->boot_count, mark->sequence);
}

static void fill_mark(struct store *store, uint8_t *block, uint32_t flags) {
    const struct wal *wal = &store->wal;
    struct log_end_block mark = {
        .magic = LOG_END_MAGIC,
        .version = WAL_VERSION,
        .node = store->options.node,
        .cluster = store->options.cluster,
        .group = store->options.group,
        .number = store->end.mark.number + 1,
        .running = wal->boot_count,
        .boot_count = wal->durable_end.boot_count,
        .sequence = wal->durable,
        .hash = wal->durable_end.hash,
        .term = wal->durable_end.term,
        .index = wal->durable_end.index,
        .hard_state = store->hard_durable,
        .flags = flags,
        .snapshots = (uint32_t)store->snapshot.header.sequence,
    };
    // After damage, the snapshot may be the only trace of the newest entries, and it may be lost too.
    const struct snapshot_file_header *snapshot = &store->snapshot.header;
    if (is_later(snapshot->term, snapshot->index, mark.term, mark.index)) {
        mark.term = snapshot->term;
        mark.index = snapshot->index;
    }
    mark.crc = store_crc(&mark, sizeof mark);
    memset(block, 0, STORE_BLOCK);
    memcpy(block, &mark, sizeof mark);
    store->end.mark = mark;
}

static uint64_t copy_offset(const struct store *store) {
    return store->end.mark.number % 2 * STORE_BLOCK;
}

// Blocks. It does not use the block of store_mark(), which may still be on its way.
static int32_t write_mark(struct store *store, uint32_t flags) {
    fill_mark(store, store->scan, flags);
    return store->disk->ops->write(store->disk, STORE_FILE_LOG_END, copy_offset(store), store->scan,
                                   STORE_BLOCK);
}

int log_end_settle(struct store *store, char *error) { // at start: marks where the log goes on
    const struct log_end_block *mark = &store->end.mark;
    const struct wal *wal = &store->wal;
    store->hard_durable = store->hard_sequence;
    bool intact = store->found.bad_marks == 0;
    if (intact && mark->running == wal->boot_count && mark->sequence == wal->durable &&
        mark->hash == wal->last_hash && mark->hard_state == store->hard_durable &&
        mark->snapshots >= store->snapshot.header.sequence && mark->flags == 0)
        return 0;
    int32_t result = write_mark(store, 0);
    if (!intact && result == (int32_t)STORE_BLOCK) result = write_mark(store, 0); // the other copy
    if (result == (int32_t)STORE_BLOCK) return 0;
    snprintf(error, STORE_ERROR_BYTES, "cannot write log-end: %s: check the disk",
             strerror(result < 0 ? -result : EIO));
    return result < 0 ? result : -EIO;
}

bool store_mark_due(const struct store *store) {
    bool news = store->end.mark.sequence != store->wal.durable ||
                store->end.mark.hard_state != store->hard_durable;
    return news && !store->end.moving && store->state == STORE_RUNNING && !store->options.memory;
}

bool store_mark_urgent(const struct store *store) { // no mark shows the current segment yet
    uint64_t first = store->wal.segments[store->wal.current].first_sequence;
    return store->end.mark.sequence < first && first <= store->wal.durable;
}

bool store_mark(struct store *store) { // begins to write how far the log has come
    struct log_end_block before = store->end.mark;
    assert(!store->end.moving && "one copy stays whole while the other one is written");
    assert(before.sequence <= store->wal.durable && before.hard_state <= store->hard_durable);
    fill_mark(store, store->end.block, 0);
    store->end.moving =
        store->disk->ops->submit_write(store->disk, STORE_FILE_LOG_END, copy_offset(store),
                                       store->end.block, STORE_BLOCK, COOKIE(COOKIE_LOG_END, 0));
    if (!store->end.moving) store->end.mark = before;
    return store->end.moving;
}

void log_end_landed(struct store *store, int32_t result) {
    assert(store->end.moving);
    store->end.moving = false;
    if (result != (int32_t)STORE_BLOCK) store_failed(store, result);
}

void store_rest(struct store *store) { // at a stop: writes the last mark, and accepts no more
    const struct wal *wal = &store->wal;
    if (store->state != STORE_RUNNING || store->options.memory) return;
    bool closed = wal->flight_first == wal->flight_last;
    // An earlier release may keep a mark that is not closed, unless this run has written a batch.
    bool final = closed || wal->durable_end.boot_count == wal->boot_count;
    // If this fails, the next start only knows a little less.
    (void)write_mark(store, (closed ? LOG_END_CLOSED : 0) | (final ? LOG_END_FINAL : 0));
    store->state = STORE_FAILED;
}
