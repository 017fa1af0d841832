// The subcommands for a node's files and for backups, with their options. conclave-tools does their
// work, in cli/offline.
#ifndef CONCLAVE_CLI_DATA_SUBCOMMANDS_H
#define CONCLAVE_CLI_DATA_SUBCOMMANDS_H

#include "cli.h"

#define CAPTURE_DURATION_MS_MAX 3600000u

struct capture_options {
    uint64_t duration_ms, size_mib;
    bool strict;
};

struct recover_options {
    uint64_t lock_delay_ms, above;
    const char *nodes_text;
    bool dry_run, yes, revokes, has_small_numbers;
};

struct restore_options {
    const char *config;
    bool drop_leases, revokes, accepts_outdated;
    uint64_t lock_delay_ms, above;
};

extern const struct subcommand subcommand_capture, subcommand_upgrade_hold, subcommand_doctor,
    subcommand_wal_inspect, subcommand_cluster_inspect, subcommand_cluster_recover,
    subcommand_snapshot_inspect, subcommand_snapshot_restore;

#endif
