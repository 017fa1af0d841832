// Splits one Raft group's data in a backup into its snapshot and log entries. See backup_parts.h.
#include "backup_parts.h"

#include <string.h>

#include "base.h"
#include "conclave_ops.h"

// How every snapshot from feature level 1 on begins (machine/format/snapshot_format.h).
struct snapshot_beginning {
    uint8_t head[88];
    char mark[4]; // "CLST"
    uint8_t between[12];
    uint64_t cluster_uid;
};
static_assert(sizeof(struct snapshot_beginning) == 112, "no padding");

struct backup_parts backup_split(const uint8_t *stream, uint64_t bytes) {
    const struct backup_parts whole = {{.snapshot.bytes = bytes}, stream};
    struct wire_local_head head;
    if (bytes < sizeof head) return whole;
    memcpy(&head, stream, sizeof head);
    bytes -= sizeof head;
    if (head.magic != WIRE_LOCAL_MAGIC || head.snapshot.bytes > bytes ||
        head.log.bytes != bytes - head.snapshot.bytes)
        return whole;
    return (struct backup_parts){head, stream + sizeof head,
                                 stream + sizeof head + head.snapshot.bytes};
}

bool backup_next_entry(const struct backup_parts *parts, uint64_t *offset,
                       struct backup_entry *entry) {
    uint64_t left = parts->head.log.bytes - *offset;
    if (left < sizeof entry->head) return false;
    memcpy(&entry->head, parts->log + *offset, sizeof entry->head);
    uint64_t bytes = sizeof entry->head + PADDED(entry->head.length);
    if (entry->head.length > sizeof entry->data || bytes > left) return false;
    memcpy(entry->data, parts->log + *offset + sizeof entry->head, entry->head.length);
    *offset += bytes;
    return true;
}

// Before its first snapshot, a cluster has its UID in the first entry that raises the level.
static uint64_t cluster_uid_in_log(const struct backup_parts *parts) {
    struct backup_entry entry;
    struct {
        struct wire_request request;
        struct wire_level level;
    } raise;
    for (uint64_t offset = 0; backup_next_entry(parts, &offset, &entry);) {
        if (entry.head.length != sizeof raise) continue;
        memcpy(&raise, entry.data, sizeof raise);
        if (raise.request.op == WIRE_OP_RAISE_LEVEL) return raise.level.cluster_uid;
    }
    return 0;
}

uint64_t backup_cluster_uid(const uint8_t *stream, uint64_t bytes) {
    const struct backup_parts parts = backup_split(stream, bytes);
    struct snapshot_beginning first = {};
    if (parts.head.snapshot.bytes >= sizeof first) memcpy(&first, parts.snapshot, sizeof first);
    return memcmp(first.mark, "CLST", sizeof first.mark) == 0 ? first.cluster_uid
                                                              : cluster_uid_in_log(&parts);
}
