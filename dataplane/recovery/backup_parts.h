// Splits a backup's data of one group. That is a snapshot, or a local backup (local_backup.h) with
// a snapshot and a log. The caller owns the bytes, which may be damaged and need no alignment.
#ifndef CONCLAVE_BACKUP_PARTS_H
#define CONCLAVE_BACKUP_PARTS_H

#include "local_backup.h"

struct backup_parts {
    struct wire_local_head head; // without a log, only the snapshot's size is set
    const uint8_t *snapshot, *log;
};
struct backup_parts backup_split(const uint8_t *stream, uint64_t bytes);

struct backup_entry {
    struct wire_entry head;
    _Alignas(8) uint8_t data[WIRE_APPEND_ENTRY_BYTES - sizeof(struct wire_entry)];
};
// Reads the next log entry. Begin at offset 0. False: the log ends or is damaged at *offset.
bool backup_next_entry(const struct backup_parts *parts, uint64_t *offset,
                       struct backup_entry *entry);

// The cluster UID in a group's data, of any release, without a state machine. 0: it has none.
uint64_t backup_cluster_uid(const uint8_t *stream, uint64_t bytes);

#endif
