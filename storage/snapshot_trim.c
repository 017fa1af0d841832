// Returns the space of snapshot files that the newest snapshot does not need.
#include "base.h"
#include "store_internal.h"

static uint64_t occupied(struct store *store, uint32_t file) {
    const struct disk_ops *ops = store->disk->ops;
    return ops->occupied != NULL ? ops->occupied(store->disk, STORE_FILE_SNAP + file) : 0;
}

uint64_t store_occupied(struct store *store) {
    return max_u64(occupied(store, 0), occupied(store, 1));
}

bool store_trim(struct store *store, uint64_t least, uint64_t most) {
    const struct snapshot_file *s = &store->snapshot;
    bool done = true;
    // The header of a newer part that is damaged shows what this disk once had.
    if (s->header.sequence != s->highest_sequence) return false;
    for (uint32_t file = 0; file < 2; file++) {
        uint64_t needed = max_u64(snapshot_needed_end(s, file), STORE_BLOCK);
        if (occupied(store, file) <= most) continue;
        done &= needed <= most;
        if (needed > most) continue;
        // If this fails, the file only stays as large as it is.
        (void)store->disk->ops->trim(store->disk, STORE_FILE_SNAP + file,
                                     max_u64(needed, store_padded(least)));
    }
    return done;
}
