// The format of a backup file: this header, then the snapshot of each group. The command line and
// the gateway both write it. `snapshot save` writes whole snapshots without events, but a restore
// also accepts several parts. If a command cannot apply the log of a backup without a leader, it
// stores the log behind the snapshot (local_backup.h).
#ifndef CONCLAVE_BACKUP_FORMAT_H
#define CONCLAVE_BACKUP_FORMAT_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define BACKUP_MAGIC      "conclave backup\n"
#define BACKUP_GROUPS_MAX 16u
// Follows the last snapshot if the backup was saved with credentials. Release 0.8.0 ignores it.
#define BACKUP_SECURE_MARK "conclave secure\n"
#define BACKUP_MARK_BYTES  16u
static_assert(sizeof BACKUP_SECURE_MARK == BACKUP_MARK_BYTES + 1, "without its zero");

enum backup_version {
    BACKUP_VERSION_USUAL = 1,
    // Saved without a leader. The mark is a version, so that earlier releases refuse to restore it.
    BACKUP_VERSION_OUTDATED,
    BACKUP_VERSION_NEWEST = BACKUP_VERSION_OUTDATED
};

// Later versions keep this header, so that every release can check the checksums.
struct backup_header {
    char magic[16];
    uint32_t version;
    uint32_t groups;
    uint64_t cluster;
    int64_t taken_s;
    struct backup_stream {
        uint64_t bytes;
        uint64_t crc; // CRC64 (ECMA, reflected)
    } streams[BACKUP_GROUPS_MAX];
    uint64_t crc; // of the fields above
};
static_assert(sizeof(struct backup_header) == 304, "no padding");

// Where a group's snapshot begins in the file.
static inline uint64_t backup_stream_offset(const struct backup_header *header, uint32_t group) {
    uint64_t offset = sizeof *header;
    for (uint32_t i = 0; i < group; i++) offset += header->streams[i].bytes;
    return offset;
}

// A program links backup_crc_plain.c, or has a faster one of its own.
uint64_t backup_crc(uint64_t crc, const void *bytes, uint64_t length); // begin with 0
static inline uint64_t backup_header_crc(const struct backup_header *header) {
    return backup_crc(0, header, offsetof(struct backup_header, crc));
}
// For a header that has its time and all its streams.
static inline void backup_complete_header(struct backup_header *header, uint64_t cluster,
                                          enum backup_version version) {
    memcpy(header->magic, BACKUP_MAGIC, sizeof header->magic);
    header->version = version;
    header->cluster = cluster;
    header->crc = backup_header_crc(header);
}

#endif
