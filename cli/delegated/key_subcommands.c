// The command lines of the subcommands that make key files. See key_subcommands.h.
#include "key_subcommands.h"

#include "gateway_identity.h"

#define VALID_OPTION(offset)                                                                       \
    {                                                                                              \
        0, "valid", "DURATION", OPTION_MS, offset, 1000, 2 * VALID_MS,                             \
            "how long the credentials are valid (default 3650d)"                                   \
    }
#define DIRECTORY_OPTION(offset)                                                                   \
    { 0, "dir", "DIR", OPTION_TEXT, offset, 0, 0, "made by cluster new (default: cluster)" }
// `offset` is that of a struct gateway_parameters.
#define GATEWAY_NAMES_OPTION(offset)                                                               \
    {                                                                                              \
        0, "names", "HOST,...", OPTION_TEXT,                                                       \
            (offset) + offsetof(struct gateway_parameters, names), 0, 0,                           \
            "further names and addresses by which clients reach a gateway"                         \
    }
#define GATEWAY_SERVE_OPTION(offset)                                                               \
    {                                                                                              \
        0, "serve", GATEWAY_SERVE_WORDS, OPTION_TEXT,                                              \
            (offset) + offsetof(struct gateway_parameters, serve), 0, 0,                           \
            "whose clients a gateway serves, separated by commas (default: both, which is "        \
            "etcd,redis)"                                                                          \
    }

// ---------------------------------------------------------------- nodes and clients

#define AT(field) offsetof(struct credentials_parameters, field)
static const struct option_spec cluster_options[] = {
    {0, "nodes", "ID@HOST:PORT,...", OPTION_TEXT, AT(nodes), 0, 0,
     "the nodes, as in [cluster] nodes"},
    {0, "dir", "DIR", OPTION_TEXT, AT(directory), 0, 0,
     "the directory to create (default: cluster)"},
    {0, "id", "ID", OPTION_TEXT, AT(id), 0, 0,
     "the cluster's id (default: a random one). Give it to make keys for an open cluster that "
     "exists"},
    {0, "protocol", "raft|bft", OPTION_CHOICE, AT(bft), 0, 0,
     "raft (default) survives crashes; bft (experimental) also survives a broken or captured "
     "host, and needs at least 4 nodes"},
    {0, "groups", "N", OPTION_NUMBER, AT(groups), 1, CONCLAVE_GROUPS_MAX,
     "number of Raft groups (default 1)"},
    {0, "data-dir", "DIR", OPTION_TEXT, AT(data_dir), 0, 0,
     "of each node (default: /var/lib/conclave/data; on the loopback address, one below --dir)"},
    {0, "pre-shared", NULL, OPTION_FLAG, AT(pre_shared), 0, 0,
     "use pre-shared keys only, and no certificates"},
    {0, "key-type", AUTHORITY_KEY_NAMES, OPTION_CHOICE, AT(key), 0, 0,
     "of the authority and the administrator (default: ed25519)"},
    {0, "gateways", "ID@HOST,...", OPTION_TEXT, AT(gateways.list), 0, 0,
     "also create a directory for each of these gateways, as 'cluster gateway' does"},
    GATEWAY_NAMES_OPTION(AT(gateways)),
    GATEWAY_SERVE_OPTION(AT(gateways)),
    VALID_OPTION(AT(valid_ms)),
    {0},
};
const struct subcommand subcommand_cluster_new = {
    .name = "cluster new",
    .summary = "create the configurations and keys of a secure cluster",
    .options = cluster_options,
    .help =
        "It creates a directory for each node, one for the first administrator, and one for "
        "the authority that issues further credentials. The files *.crt beside them are public. "
        "When the nodes run, found the cluster with `cluster init`.",
    .example = "  $ conclave cluster new --nodes 1@10.0.0.1:7100,2@10.0.0.2:7100,3@10.0.0.3:7100\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};

static const struct option_spec extend_options[] = {
    DIRECTORY_OPTION(AT(directory)),
    {0, "nodes", "ID@HOST:PORT,...", OPTION_TEXT, AT(nodes), 0, 0,
     "the present members (default: ask the cluster)"},
    {0, "data-dir", "DIR", OPTION_TEXT, AT(data_dir), 0, 0,
     "of the new node (default: as the node in DIR with the highest id has it; on the loopback "
     "address, one below --dir)"},
    VALID_OPTION(AT(valid_ms)),
    {0},
};
const struct subcommand subcommand_cluster_extend = {
    .name = "cluster extend",
    .words = "ID@HOST:PORT",
    .summary = "create the configuration and keys of a further node of a secure cluster",
    .options = extend_options,
    .help =
        "It creates DIR/node-ID, with the cluster's own secret and a certificate of its authority. "
        "Then start the node, and run 'conclave member add'. Without --nodes, it asks the cluster "
        "for its members and settings, by default at the nodes and as the administrator in DIR. If "
        "none answers, it warns, and uses the file of the node in DIR with the highest id.",
    .example = "  $ conclave cluster extend 4@10.0.0.4:7100\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};

#define CLIENT_OPTIONS 3 // the first ones, which are not for nodes
static const struct option_spec file_options[] = {
    {0, "split", NULL, OPTION_FLAG, AT(split), 0, 0,
     "create the directory NAME, or --out, with tls.key, tls.crt and ca.crt for clients of "
     "gateways, and authority.crt for native clients"},
    {0, "key-type", AUTHORITY_KEY_NAMES, OPTION_CHOICE, AT(key), 0, 0,
     "default: ed25519, which gRPC's libraries for Java and Python cannot use; with --split, p256"},
    {0, "pre-shared", NULL, OPTION_FLAG, AT(pre_shared), 0, 0,
     "make a pre-shared key, even if the authority has a certificate"},
    {0, "authority", "DIR", OPTION_TEXT, AT(directory), 0, 0,
     "made by cluster new (default: cluster/authority)"},
    {0, "out", "FILE", OPTION_TEXT, AT(out), 0, 0,
     "the file to create, or - for standard output (default: NAME.pem, or node.pem)"},
    VALID_OPTION(AT(valid_ms)),
    {0},
};
const struct subcommand subcommand_credentials_new = {
    .name = "credentials new",
    .words = "NAME",
    .summary = "create a file with credentials for a client",
    .options = file_options,
    .help = "The client names the file in CONCLAVE_CREDENTIALS. It may do nothing until 'conclave "
            "identity set' gives NAME a role.",
    .example = "  $ conclave credentials new billing\n  billing.pem\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};
const struct subcommand subcommand_credentials_node = {
    .name = "credentials node",
    .words = "ID",
    .summary = "create the certificate of a further node, or renew one",
    .options = file_options + CLIENT_OPTIONS,
    .help = "A running node reads the file again when it is replaced. 'conclave cluster extend' "
            "creates all files of a new node.",
    .example = "  $ conclave credentials node 4\n  node.pem\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};
const struct subcommand subcommand_credentials_secret = {
    .name = "credentials secret",
    .words = "FILE",
    .summary = "create a new secret for the nodes of a cluster",
    .help =
        "docs/operating/rotating.md explains how it replaces the old one while the cluster serves.",
    .example = "  $ conclave credentials secret new.secret\n  new.secret\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
    .names = NAMES_FILES,
};

// ---------------------------------------------------------------- gateways

#undef AT
#define AT(field) offsetof(struct gateway_addition, field)
static const struct option_spec gateway_options[] = {
    DIRECTORY_OPTION(AT(directory)),
    GATEWAY_NAMES_OPTION(AT(gateways)),
    GATEWAY_SERVE_OPTION(AT(gateways)),
    {0, "identity", "NAME", OPTION_TEXT, AT(gateways.identity), 0, 0,
     "of the gateway. Any other than the default, " GATEWAY_IDENTITY
     ", must be in the nodes' [security] gateways"},
    {0, "nodes", "ID@HOST:PORT,...", OPTION_TEXT, AT(nodes), 0, 0,
     "the present members (default: ask the cluster at --endpoints, or else take the list of the "
     "node in DIR with the highest id)"},
    VALID_OPTION(AT(gateways.valid_ms)),
    {0},
};
const struct subcommand subcommand_cluster_gateway = {
    .name = "cluster gateway",
    .words = "ID@HOST,...",
    .summary = "create the configuration and keys of gateways for a secure cluster",
    .options = gateway_options,
    .help = "It creates DIR/gateway-ID with all that the gateway needs. Clients reach it at HOST, "
            "a name or an address. The cluster need not run yet, and no node needs a restart.",
    .example = "  $ conclave cluster gateway 1@10.0.0.11,2@10.0.0.12 --names etcd.example\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};

static const struct option_spec listener_options[] = {
    DIRECTORY_OPTION(AT(directory)),
    {0, "out", "FILE", OPTION_TEXT, AT(out), 0, 0,
     "the file to create, or - for standard output (default: listener.pem)"},
    VALID_OPTION(AT(gateways.valid_ms)),
    {0},
};
const struct subcommand subcommand_cluster_listener = {
    .name = "cluster listener",
    .words = "HOST...",
    .summary = "create the certificate of a gateway's listeners, for these names and addresses",
    .options = listener_options,
    .help = "The file serves as both [tls] certificate and key. Clients verify it with "
            "DIR/listeners.crt. 'conclave credentials renew' renews it with the same names.",
    .example = "  $ conclave cluster listener etcd.example 10.0.0.11\n  listener.pem\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
};

// ---------------------------------------------------------------- renewals

#undef AT
#define AT(field) offsetof(struct rotation_options, field)
static const struct option_spec renew_options[] = {
    {0, "authority", "DIR", OPTION_TEXT, AT(directory), 0, 0,
     "made by cluster new (default: cluster/authority)"},
    {0, "valid", "DURATION", OPTION_MS, AT(valid_ms), 1000, 2 * VALID_MS,
     "how long the certificates are valid (default: as long as the old ones were)"},
    {0},
};
const struct subcommand subcommand_credentials_renew = {
    .name = "credentials renew",
    .words = "FILE...",
    .summary = "give the files of nodes, gateways or clients new keys and certificates",
    .options = renew_options,
    .help = "It replaces each FILE, and keeps the names and the kind of key. A directory stands "
            "for its files *.pem and *.crt. The old certificates stay valid until they end or are "
            "revoked. Pre-shared keys cannot be renewed.",
    .example = "  $ conclave credentials renew cluster/gateway-1\n"
               "  cluster/gateway-1/gateway.pem\n  cluster/gateway-1/listener.pem\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
    .names = NAMES_FILES,
};

static const struct option_spec rotate_options[] = {
    DIRECTORY_OPTION(AT(directory)),
    {0, "key-type", AUTHORITY_KEY_NAMES, OPTION_CHOICE, AT(key), 0, 0,
     "of the new authority, in step 1 (default: that of the old one)"},
    {0},
};
const struct subcommand subcommand_cluster_rotate = {
    .name = "cluster rotate",
    .words = "STEP [FILE...]",
    .summary = "replace the authority of a secure cluster, in four steps",
    .options = rotate_options,
    .help = "Each step changes the files of all nodes and gateways in DIR, and each FILE of a "
            "client. A directory stands for its files *.pem and *.crt. In step 1, all trust a new "
            "authority. In step 2, clients get new certificates, and in step 3 nodes and "
            "listeners. In step 4, the old authority is no longer trusted. Copy the files to their "
            "hosts after each step. You can repeat the last step for a file that you have "
            "forgotten. docs/operating/rotating.md has the commands.",
    .example = "  $ conclave cluster rotate 1 billing.pem\n",
    .exits = 1u << EXIT_SYSTEM,
    .program = &program_tools,
    .names = NAMES_FILES,
};
