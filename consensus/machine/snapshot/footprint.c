// The state's size: in memory, in a snapshot at worst, and as it would be encoded now.
//
// Only the first size is the same on all nodes, so the limit for full disks uses that one. The
// encoded size depends on which objects are neighbours, and grows if a value is replaced by one
// that compresses worse.
#include "machine/snapshot/snapshot.h"

// Slots and the headers of blocks add less than this fraction to objects that don't compress.
#define FRAMING_SHARE 12u
// The events with their marks, and the headers of the part and of its file.
#define PART_EXTRA_BYTES (SNAPSHOT_EVENTS_BYTES + SNAPSHOT_EVENTS_BYTES / 4 + (32u << 10))

#define SAMPLES        8u // of each table
#define SAMPLE_OBJECTS 64u
#define SAMPLE_BYTES   8192u
#define SAMPLE_SLOTS   1024u // that one sample looks at

uint64_t machine_state_bytes(const struct machine *m) {
    uint64_t bytes = 0;
    for (uint32_t t = 0; t < TABLES; t++)
        bytes += (uint64_t)m->pools[t].used * record_bytes(t, m->cluster.level);
    return bytes;
}

uint64_t machine_part_bytes_max(uint64_t state_bytes) {
    return state_bytes + state_bytes / FRAMING_SHARE + PART_EXTRA_BYTES;
}

uint64_t machine_state_bytes_max(uint64_t part_bytes) {
    if (part_bytes < PART_EXTRA_BYTES) return 0;
    return (part_bytes - PART_EXTRA_BYTES) * FRAMING_SHARE / (FRAMING_SHARE + 1);
}

struct size_sample {
    uint64_t objects, bytes;
};

// Encodes some neighbours among the slots from `from` to below `to`.
static void take_sample(const struct pool *pool, uint32_t from, uint32_t to,
                        struct size_sample *sum) {
    const void *objects[SAMPLE_OBJECTS];
    uint8_t encoded[ENCODED_BYTES_MAX(1, SAMPLE_BYTES)];
    uint32_t count = 0, bytes = pool->item_bytes;
    if (to - from > SAMPLE_SLOTS) to = from + SAMPLE_SLOTS;
    for (; from < to && count < SAMPLE_OBJECTS && (count + 1) * bytes <= SAMPLE_BYTES; from++)
        if (pool_is_live(pool, from)) objects[count++] = pool_at(pool, from);
    if (count == 0) return;
    sum->objects += count;
    sum->bytes += (uint64_t)(encode_objects(encoded, objects, count, bytes) - encoded);
}

uint64_t machine_encoded_bytes(const struct machine *m) {
    uint64_t bytes = 0;
    for (uint32_t t = 0; t < TABLES; t++) {
        const struct pool *pool = &m->pools[t];
        struct size_sample sum = {0};
        for (uint64_t i = 0; i < SAMPLES; i++)
            take_sample(pool, (uint32_t)(1 + i * pool->high / SAMPLES),
                        (uint32_t)(1 + (i + 1) * pool->high / SAMPLES), &sum);
        if (sum.objects > 0) bytes += pool->used * sum.bytes / sum.objects;
    }
    return bytes;
}
