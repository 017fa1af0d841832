// What the subcommands for data at rest share: cluster, snapshot, doctor and wal.
#ifndef CONCLAVE_CLI_STORED_H
#define CONCLAVE_CLI_STORED_H

#include "backup_file.h"
#include "cli.h"

#define STORED_TIME_BYTES 32
const char *stored_time_text(int64_t seconds, char text[STORED_TIME_BYTES]); // local time

// "node 2" or "nodes 1, 3". Leaves out `but`, which is one of the ids, or else 0.
#define STORED_NODES_BYTES (WIRE_MEMBERS_MAX * 7 + 8)
const char *stored_nodes_text(const uint16_t *ids, uint16_t count, uint16_t but,
                              char text[STORED_NODES_BYTES]);

// Prints "PATH BETWEEN REASON." as an error, and returns the exit status.
enum exit_status stored_failed(const char *path, const char *between, enum recovery_result result,
                               const char *reason);

#define STORED_NODE_FILE "hard-state" // every release keeps this file for every group
// Prints an error unless this is the data directory of a node, which may be running. `directory` is
// what open() has just returned for `path`.
enum exit_status stored_check_node_directory(int directory, const char *path);

void stored_print_directory(const char *directory, const struct recovery *found); // for people
// Describe a directory with a row of output for each group: all at once, or one by one.
// stored_add_group() returns the cell "newest".
void stored_records(struct records *records, const char *directory, const struct recovery *found);
void stored_begin_records(struct records *records, uint32_t groups);
struct cell *stored_add_group(struct records *records, const char *directory,
                              const struct recovery *found, uint32_t number);

void stored_print_backup(const char *path, const struct backup_summary *summary);
// Warns if the backup may be outdated, or if a later release wrote it.
void stored_warn_of_backup(const struct backup_summary *summary);

#endif
