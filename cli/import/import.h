// The subcommands of `import`. Their work needs the libraries of the gateway, so a separate program
// does it: conclave-import, in tools/import.
#ifndef CONCLAVE_CLI_IMPORT_H
#define CONCLAVE_CLI_IMPORT_H

#include "cli.h"

enum import_system { IMPORT_ETCD, IMPORT_ZOOKEEPER };

struct import_options { // a text is NULL if it was not given
    enum import_system system;
    const char *endpoints; // of etcd or ZooKeeper; never NULL
    const char *user, *password_file, *cacert, *cert, *key;
    struct key_name prefix;        // of etcd's keys, or the gateways' [zookeeper] prefix
    struct key_name mirror_prefix; // the gateways' [mirror] prefix, below which they keep the keys
    bool overwrite, delete_others, dry_run, compare;
    uint64_t keep_leases_ms; // how long to go on renewing the imported leases
};

struct import_arguments { // as they are read from the command line
    struct import_options options;
    const char *prefix, *mirror_prefix;
};

extern const struct subcommand subcommand_import_etcd, subcommand_import_zookeeper;

#endif
