// A backup file that is open for reading, and the state in it.
#ifndef CONCLAVE_BACKUP_READER_H
#define CONCLAVE_BACKUP_READER_H

#include "backup_file.h"
#include "backup_format.h"

static_assert(RECOVERY_GROUPS_MAX == BACKUP_GROUPS_MAX, "a summary has each group of a backup");

// Maps the file and checks all checksums. After RECOVERY_DONE, call backup_unmap().
enum recovery_result backup_map(struct backup_reader *reader, const char *path,
                                char error[RECOVERY_ERROR]);
// The same for a regular file that is already open.
enum recovery_result backup_map_file(struct backup_reader *reader, int fd,
                                     char error[RECOVERY_ERROR]);
struct backup_origin {
    bool is_backup;                // false: the file has no intact header
    uint64_t cluster, cluster_uid; // UID 0: not known
};
// Needs no checked file, and reads only its beginning.
struct backup_origin backup_origin_of(const struct backup_reader *reader);
void backup_begin_summary(const struct backup_reader *reader, struct backup_summary *summary);
// Fills in the whole summary. False, here and below: see `error`.
bool backup_describe(const struct backup_reader *reader, struct backup_summary *summary,
                     char error[RECOVERY_ERROR]);

// ---- backup_state.c, or backup_plain.c in the program `conclave`
// Gives `sink` the part of a leader's snapshot that a backup keeps, in several calls.
typedef bool (*backup_sink_fn)(void *context, const void *bytes, size_t length, char *error);
bool backup_condense(const uint8_t *stream, uint64_t bytes, backup_sink_fn sink, void *context,
                     char error[RECOVERY_ERROR]);
bool backup_describe_group(const struct backup_reader *reader, uint32_t group,
                           struct backup_summary *summary, char error[RECOVERY_ERROR]);

// ---- only backup_state.c
// False: a later release wrote the backup.
bool backup_is_known(const struct backup_reader *reader, char error[RECOVERY_ERROR]);
// Loads one group. Call recovery_unload() afterwards, also if this fails.
struct recovery_state;
bool backup_load(const struct backup_reader *reader, uint32_t group, struct recovery_state *state,
                 char error[RECOVERY_ERROR]);

#endif
