// Writes and reads blocks: the encoded objects in a snapshot. See struct snapshot_block.
#include "machine/snapshot/snapshot.h"

static enum block_kind kind_of(const struct pool_object *object) {
    return object->item == NULL ? BLOCK_FREED : object->whole ? BLOCK_OBJECTS : BLOCK_FIELDS;
}

static struct snapshot_block begin_block(const struct machine *m, enum block_kind kind) {
    struct snapshot_block block = {.table = (uint16_t)m->out.table, .kind = kind};
    if (kind == BLOCK_OBJECTS)
        block.bytes = (uint16_t)record_bytes(block.table, m->out.cluster.level);
    if (kind == BLOCK_FIELDS) {
        block.offset = m->pools[block.table].fields_offset;
        block.bytes = m->pools[block.table].fields_bytes;
    }
    return block;
}

uint32_t block_write(const struct machine *m, enum block_kind kind,
                     const struct pool_object *objects, uint32_t count, uint8_t *to) {
    struct snapshot_block block = begin_block(m, kind);
    uint64_t distances[BLOCK_RECORDS_MAX];
    const void *words[BLOCK_RECORDS_MAX], *records[BLOCK_RECORDS_MAX];
    uint8_t chosen[BLOCK_RECORDS_MAX];
    for (uint32_t i = 0; i < count; i++) { // without a branch: the kinds come in random order
        chosen[block.records] = (uint8_t)i;
        block.records += kind_of(&objects[i]) == kind;
    }
    if (block.records == 0) return 0;
    uint32_t slot = block.slot = objects[chosen[0]].slot - 1;
    for (uint32_t i = 0; i < block.records; i++) {
        const struct pool_object *object = &objects[chosen[i]];
        distances[i] = object->slot - slot;
        words[i] = &distances[i];
        records[i] = kind != BLOCK_FREED ? (const uint8_t *)object->item + block.offset : words[i];
        slot = object->slot;
    }
    memcpy(to, &block, sizeof block);
    // cppcheck-suppress uninitvar ; the loop has run at least once
    uint8_t *end = encode_objects(to + sizeof block, words, block.records, sizeof *distances);
    // cppcheck-suppress uninitvar
    end = encode_objects(end, records, block.records, block.bytes);
    while ((end - to) % 8 != 0) *end++ = 0;
    return (uint32_t)(end - to);
}

// Decoding such a block stays inside its objects, and inside the buffer of the unit.
static bool block_is_safe(const struct machine *m, const struct snapshot_block *block) {
    return block->table < TABLES && block->kind < BLOCK_KINDS && block->bytes % 8 == 0 &&
           (uint32_t)block->offset + block->bytes <= m->pools[block->table].item_bytes &&
           block->records > 0 && block->records <= BLOCK_RECORDS_MAX &&
           BLOCK_UNIT_MAX(block->records, block->bytes) <= SNAPSHOT_UNIT_MAX;
}

bool block_read(struct machine *m, const struct snapshot_block *block, uint32_t length) {
    uint64_t distances[BLOCK_RECORDS_MAX] = {0};
    void *records[BLOCK_RECORDS_MAX] = {0};
    if (!block_is_safe(m, block)) return false;
    struct pool *pool = &m->pools[block->table];
    bool extends = block->kind == BLOCK_OBJECTS && block->bytes < pool->item_bytes;
    for (uint32_t i = 0; i < block->records; i++) records[i] = &distances[i];
    const uint8_t *end =
        decode_objects((const uint8_t *)(block + 1), records, block->records, sizeof *distances);
    for (uint32_t i = 0, slot = block->slot; i < block->records; i++) {
        slot += (uint32_t)distances[i];
        // During a merge, fields can come before their object, which then replaces them.
        bool live = block->kind == BLOCK_FIELDS ? table_has(m, block->table, slot)
                                                : block->kind == BLOCK_OBJECTS;
        if (!pool_put(pool, slot, live)) return false;
        if (extends) memset(pool_at(pool, slot), 0, pool->item_bytes);
        records[i] = (uint8_t *)pool_at(pool, slot) + block->offset;
    }
    end = decode_objects(end, records, block->records, block->bytes);
    return (end - (const uint8_t *)block + 7) / 8 * 8 == length;
}
