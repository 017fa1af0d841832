// The header of a backup file, and a file that is open for reading.
#ifndef CONCLAVE_BACKUP_FORMAT_H
#define CONCLAVE_BACKUP_FORMAT_H

#include "backup_file.h"
#include "salvage_state.h"

#define BACKUP_MAGIC   "conclave backup\n"
#define BACKUP_VERSION 1u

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
uint64_t backup_header_crc(const struct backup_header *header);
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
// Call salvage_unload() afterwards, also if this fails.
bool backup_load(const struct backup_reader *reader, uint32_t group, struct salvage_state *state,
                 char error[SALVAGE_ERROR]);
bool backup_load_stream(const uint8_t *stream, uint64_t bytes, struct salvage_state *state,
                        char error[SALVAGE_ERROR]); // likewise
// Loads each group.
bool backup_describe(const struct backup_reader *reader, struct backup_summary *summary,
                     char error[SALVAGE_ERROR]);

#endif
