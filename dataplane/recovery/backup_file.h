// Backup files: a header, then the snapshot of each group. backup_format.h has the layout.
//
// These functions block and allocate memory. After a failure, `error` has the rest of a sentence
// that begins with the file's name.
#ifndef CONCLAVE_BACKUP_FILE_H
#define CONCLAVE_BACKUP_FILE_H

#include <stddef.h>

#include "recovery.h"

#define BACKUP_STANDARD "-"                       // as a path: standard input or output
bool backup_is_standard_output(const char *path); // also by another name, such as /dev/stdout

struct backup_summary {
    uint64_t cluster, cluster_uid; // the UID is that of the first group. 0: not known
    int64_t taken_s;               // seconds since 1970
    uint64_t bytes;
    uint32_t groups;
    struct recovery_group group[RECOVERY_GROUPS_MAX];
    bool may_be_outdated; // saved without a leader, so it may lack committed writes
    bool is_secure;       // saved with credentials, or its state has identities
    // This program cannot load the group's state. `group` then has at most the feature level.
    bool is_unread[RECOVERY_GROUPS_MAX];
    // If a later release wrote the backup, this says what was not checked, in the form of an error.
    char unchecked[RECOVERY_ERROR];
    // Only after a restore: the old cluster's members, with its learners. Count 0: not known.
    uint16_t member_count, members[WIRE_MEMBERS_MAX];
};

// The new file gets its name only when it is complete, durable and checked, and an older file stays
// until then. A pipe or a device gets its first byte only then.
struct backup_writer;
struct backup_writer *backup_create(const char *path, bool may_be_outdated, bool is_secure,
                                    char error[RECOVERY_ERROR]);
// Writes the groups in order, each from offset 0. A group may start over.
bool backup_write(struct backup_writer *writer, uint32_t group, uint64_t offset, const void *bytes,
                  size_t length, char error[RECOVERY_ERROR]);
// RECOVERY_REFUSED: the older file is a backup of another cluster, and stays.
enum recovery_result backup_finish(struct backup_writer *writer, uint64_t cluster,
                                   struct backup_summary *summary, char error[RECOVERY_ERROR]);
void backup_close(struct backup_writer *writer); // call it after success and after failure

// Checks the whole file, and loads each group unless a later release wrote it.
enum recovery_result backup_inspect(const char *path, struct backup_summary *summary,
                                    char error[RECOVERY_ERROR]);

struct backup_target { // the first node of the new cluster
    const char *directory;
    uint64_t cluster;
    uint16_t node, node_count;
    uint16_t nodes[RECOVERY_NODES_MAX];
    uint32_t groups, segment_bytes, segment_count;
    bool drop_leases, bft;
    const char *user; // who gets a directory that root creates
    // Runs before a node can start from the directory, and returns 0 or an errno. May be NULL.
    int (*mark)(const char *directory);
};
struct backup_reader {
    const struct backup_header *header; // the start of the mapped file
    uint64_t bytes;
};
// Checks the backup and the target, and changes nothing. RECOVERY_REFUSED: the directory is in use
// or has data, or the number of groups differs. After RECOVERY_DONE, call backup_unmap().
enum recovery_result backup_prepare_restore(struct backup_reader *reader, const char *path,
                                            const struct backup_target *target,
                                            struct backup_summary *summary,
                                            char error[RECOVERY_ERROR]);
// Makes a data directory like that of recovery_run(). `summary` then describes its state. The
// function fills in the plan's nodes and `backup_s`.
enum recovery_result backup_restore(const struct backup_reader *reader,
                                    const struct backup_target *target, struct recovery_plan plan,
                                    struct backup_summary *summary, char error[RECOVERY_ERROR]);
void backup_unmap(struct backup_reader *reader);

#endif
