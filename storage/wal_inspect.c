// Reads one segment without the rest of its directory, for people who examine it.
#include "store_internal.h"

bool store_next_batch(const uint8_t *file, uint64_t bytes, struct store_batch *batch) {
    for (uint64_t at = batch->offset + batch->bytes; at + STORE_BLOCK <= bytes; at += STORE_BLOCK) {
        const struct wal_batch_header *header = (const void *)(file + at);
        if (header->magic != WAL_MAGIC) continue;
        *batch = (struct store_batch){.offset = at, .bytes = STORE_BLOCK};
        if (!wal_header_is_intact(header) || at + wal_padded_bytes(header) > bytes ||
            !wal_body_is_intact(header, (const uint8_t *)(header + 1)))
            return true;
        *batch = (struct store_batch){.offset = at,
                                      .bytes = wal_padded_bytes(header),
                                      .intact = true,
                                      .reset = (header->flags & WAL_RESET) != 0,
                                      .node = header->node,
                                      .entries = header->entries,
                                      .cluster = header->cluster,
                                      .sequence = header->sequence,
                                      .first_index = header->first_index};
        return true;
    }
    return false;
}

void store_batch_entries(const uint8_t *file, const struct store_batch *batch, store_entry_fn fn,
                         void *context) {
    const uint8_t *at = file + batch->offset + sizeof(struct wal_batch_header);
    for (uint32_t i = 0; i < batch->entries; i++) {
        const struct wal_record *record = (const void *)at;
        const struct raft_entry entry = {record->term, record->time_ns, record + 1, record->length,
                                         record->type};
        if (!fn(context, batch->first_index + i, &entry)) return;
        at += wal_record_bytes(record);
    }
}
