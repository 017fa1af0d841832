// The subcommands that make the configurations and keys of a secure cluster, with the structs that
// take their options. conclave-tools does their work, in cli/offline.
#ifndef CONCLAVE_CLI_KEY_SUBCOMMANDS_H
#define CONCLAVE_CLI_KEY_SUBCOMMANDS_H

#include "authority.h"
#include "cli.h"

#define DAY_MS   86400000ull
#define VALID_MS (3650 * DAY_MS)

#define GATEWAYS_MAX        64u // of one command
#define GATEWAY_SERVE_WORDS "both|etcd|redis|zookeeper|consul"

struct gateway_parameters { // describes the gateways whose directories are to be made
    const char *list;       // "ID@HOST,..."
    const char *names;      // "HOST,...", for the listeners of all gateways. NULL: none
    const char *identity;   // NULL: GATEWAY_IDENTITY
    const char *serve;      // "PROTOCOL,...". NULL: both
    uint64_t valid_ms;
    // Of the cluster.
    const char *endpoints;
    uint64_t cluster; // 0: not known
    uint64_t groups;
    bool pre_shared; // it has pre-shared keys instead of certificates

    uint32_t count;        // gateway_files_check() sets these
    uint32_t protocols;    // one bit for each enum registry_protocol
    struct gateway_place { // an element of `list`
        uint16_t id;
        char host[AUTHORITY_HOST_BYTES];
    } places[GATEWAYS_MAX];
};

struct credentials_parameters { // of `cluster new`, `cluster extend` and `credentials`
    const char *nodes, *id, *directory, *data_dir, *out;
    uint64_t groups, valid_ms;
    bool pre_shared;
    unsigned bft; // the place in "raft|bft"
    unsigned key; // AUTHORITY_KEYS: none was chosen
    bool split;
    bool adds_secret;          // a node gets the secret beside its certificate
    const char *gateway_names; // for [security] gateways. NULL: none
    struct gateway_parameters gateways;
    struct new_voters voters;
    char error[256];
};

struct gateway_addition { // of `cluster gateway` and `cluster listener`
    const char *directory, *nodes, *out;
    struct gateway_parameters gateways;
};

struct rotation_options {  // of `cluster rotate` and `credentials renew`
    const char *directory; // the value of --dir or --authority
    uint64_t valid_ms;
    unsigned key;
};

extern const struct subcommand subcommand_cluster_new, subcommand_cluster_extend,
    subcommand_cluster_gateway, subcommand_cluster_listener, subcommand_cluster_rotate,
    subcommand_credentials_new, subcommand_credentials_node, subcommand_credentials_renew,
    subcommand_credentials_secret;

#endif
