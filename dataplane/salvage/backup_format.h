// The header of a backup file, and a file that is open for reading.
#ifndef CONCLAVE_BACKUP_FORMAT_H
#define CONCLAVE_BACKUP_FORMAT_H

#include <assert.h>
#include <string.h>

#include "backup_file.h"

#define BACKUP_MAGIC   "conclave backup\n"
#define BACKUP_VERSION 1u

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
    } streams[SALVAGE_GROUPS_MAX];
    uint64_t crc; // of the fields above
};
static_assert(sizeof(struct backup_header) == 304, "no padding");
uint64_t backup_stream_offset(const struct backup_header *header, uint32_t group); // in the file

struct backup_reader {
    const struct backup_header *header; // the start of the mapped file
    uint64_t bytes;
};
// Checks all checksums. After SALVAGE_DONE, call backup_unmap().
enum salvage_result backup_map(struct backup_reader *reader, const char *path,
                               char error[SALVAGE_ERROR]);
enum salvage_result backup_map_file(struct backup_reader *reader, int fd,
                                    char error[SALVAGE_ERROR]); // the same for a regular file
void backup_unmap(struct backup_reader *reader);
bool backup_describe(const struct backup_reader *reader, struct backup_summary *summary,
                     char error[SALVAGE_ERROR]);

// ---- backup_state.c, or backup_plain.c in a build without the server
uint64_t backup_crc(uint64_t crc, const void *bytes, uint64_t length); // begin with 0
static inline uint64_t backup_header_crc(const struct backup_header *header) {
    return backup_crc(0, header, offsetof(struct backup_header, crc));
}
// For a header that has its time and all its streams.
static inline void backup_complete_header(struct backup_header *header, uint64_t cluster) {
    memcpy(header->magic, BACKUP_MAGIC, sizeof header->magic);
    header->version = BACKUP_VERSION;
    header->cluster = cluster;
    header->crc = backup_header_crc(header);
}
// Passes on what a backup keeps of a leader's snapshot, in pieces.
typedef bool (*backup_sink_fn)(void *context, const void *bytes, size_t length, char *error);
bool backup_condense(const uint8_t *stream, uint64_t bytes, backup_sink_fn sink, void *context,
                     char error[SALVAGE_ERROR]);
bool backup_describe_group(const struct backup_reader *reader, uint32_t group,
                           struct backup_summary *summary, char error[SALVAGE_ERROR]);

// ---- only backup_state.c
bool backup_is_known(const struct backup_reader *reader,
                     char error[SALVAGE_ERROR]); // false: a later release wrote it
// Call salvage_unload() afterwards, also if this fails.
struct salvage_state;
bool backup_load(const struct backup_reader *reader, uint32_t group, struct salvage_state *state,
                 char error[SALVAGE_ERROR]);

#endif
