// The interface of cli/offline: the work of the subcommands that need the server's code. They use
// data directories, backups and key files, or run nodes. cli/delegated has their options and help.
//
// Only this part of the command line, cli/dev, tools/tune and tools/qualify may use the server's
// modules, and only conclave-tools contains them. The exceptions are snapshot_save.c and the files
// stored*.c, which `conclave` contains too.
#ifndef CONCLAVE_CLI_OFFLINE_H
#define CONCLAVE_CLI_OFFLINE_H

#include "cli.h"

extern const struct subcommand subcommand_snapshot_save;

// Each is as `run` or `run_words` of struct subcommand.
int capture_main(struct cli *cli, struct args *args);
int cluster_extend_main(struct cli *cli, struct args *args);
int cluster_gateway_main(struct cli *cli, struct args *args);
int cluster_inspect_main(struct cli *cli, const struct words *words);
int cluster_listener_main(struct cli *cli, struct args *args);
int cluster_new_main(struct cli *cli, struct args *args);
int cluster_recover_main(struct cli *cli, struct args *args);
int cluster_rotate_main(struct cli *cli, struct args *args);
int credentials_new_main(struct cli *cli, struct args *args);
int credentials_node_main(struct cli *cli, struct args *args);
int credentials_renew_main(struct cli *cli, struct args *args);
int credentials_secret_main(struct cli *cli, const struct words *words);
int dev_main(struct cli *cli, struct args *args);
int doctor_main(struct cli *cli, const struct words *words);
int snapshot_inspect_main(struct cli *cli, const struct words *words);
int snapshot_restore_main(struct cli *cli, struct args *args);
int upgrade_hold_main(struct cli *cli, const struct words *words);
int wal_inspect_main(struct cli *cli, struct args *args);

#endif
