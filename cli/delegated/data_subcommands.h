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

#define LOCK_DELAY_NOT_GIVEN UINT64_MAX

struct loss_options { // what the operator says about all that the data lacks
    uint64_t lock_delay_ms, above;
    bool revokes, keeps, accepts_outdated;
};

struct recover_options {
    struct loss_options loss;
    const char *nodes_text;
    bool dry_run, yes, has_small_numbers;
};

struct restore_options {
    struct loss_options loss;
    const char *config;
    bool drop_leases;
};

extern const struct subcommand subcommand_capture, subcommand_upgrade_hold, subcommand_doctor,
    subcommand_wal_inspect, subcommand_cluster_inspect, subcommand_cluster_recover,
    subcommand_snapshot_inspect, subcommand_snapshot_restore;

#endif
