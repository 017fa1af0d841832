// The command lines of conclave import. See import.h.
#include "import.h"

#define AT(field) offsetof(struct import_arguments, field)
static const struct option_spec etcd_specs[] = {
    {0, "prefix", "PREFIX", OPTION_TEXT, AT(prefix), 0, 0,
     "import only the keys that begin with this, and their leases"},
    {0, "mirror-prefix", "PREFIX", OPTION_TEXT, AT(mirror_prefix), 0, 0,
     "the [mirror] prefix of the gateways that will serve the keys (default: none)"},
    {0, "overwrite", NULL, OPTION_FLAG, AT(options.overwrite), 0, 0,
     "replace keys that have another value or lease in the cluster, and bring back deleted ones"},
    {0, "delete", NULL, OPTION_FLAG, AT(options.delete_others), 0, 0,
     "delete all keys of the cluster that have the prefixes and that etcd lacks"},
    {0, "keep-leases", "DURATION", OPTION_MS, AT(options.keep_leases_ms), 0, CONCLAVE_TTL_MS_MAX,
     "go on renewing the leases for this long afterwards, while their clients return"},
    {0, "dry-run", NULL, OPTION_FLAG, AT(options.dry_run), 0, 0,
     "make all checks and list the users and roles, but change nothing"},
    {0, "compare", NULL, OPTION_FLAG, AT(options.compare), 0, 0, "only compare both sides"},
    {0, "etcd-cacert", "FILE", OPTION_TEXT, AT(options.cacert), 0, 0,
     "the authorities of etcd's certificate (default: ETCDCTL_CACERT, or the system's)"},
    {0, "etcd-cert", "FILE", OPTION_TEXT, AT(options.cert), 0, 0,
     "your certificate for etcd (default: ETCDCTL_CERT)"},
    {0, "etcd-key", "FILE", OPTION_TEXT, AT(options.key), 0, 0, "its key (default: ETCDCTL_KEY)"},
    {0, "etcd-user", "NAME", OPTION_TEXT, AT(options.user), 0, 0,
     "your user in etcd (default: ETCDCTL_USER)"},
    {0, "etcd-password-file", "FILE", OPTION_TEXT, AT(options.password_file), 0, 0,
     "a file with that user's password (default: the password in ETCDCTL_PASSWORD)"},
    {0},
};

static const struct option_spec zookeeper_specs[] = {
    {0, "zookeeper-prefix", "PREFIX", OPTION_TEXT, AT(prefix), 0, 0,
     "the [zookeeper] prefix of the gateways that will serve the znodes (default: zookeeper/)"},
    {0, "mirror-prefix", "PREFIX", OPTION_TEXT, AT(mirror_prefix), 0, 0,
     "their [mirror] prefix (default: none)"},
    {0, "overwrite", NULL, OPTION_FLAG, AT(options.overwrite), 0, 0,
     "replace znodes that have other data, another ACL or another stat in the cluster, and bring "
     "back deleted ones"},
    {0, "delete", NULL, OPTION_FLAG, AT(options.delete_others), 0, 0,
     "delete the cluster's znodes in the imported tree that ZooKeeper lacks"},
    {0, "dry-run", NULL, OPTION_FLAG, AT(options.dry_run), 0, 0,
     "make all checks, but change nothing"},
    {0, "compare", NULL, OPTION_FLAG, AT(options.compare), 0, 0, "only compare both trees"},
    {0, "zookeeper-cacert", "FILE", OPTION_TEXT, AT(options.cacert), 0, 0,
     "the authorities of ZooKeeper's certificate, in PEM (default: the system's)"},
    {0, "zookeeper-cert", "FILE", OPTION_TEXT, AT(options.cert), 0, 0,
     "your certificate for ZooKeeper, in PEM"},
    {0, "zookeeper-key", "FILE", OPTION_TEXT, AT(options.key), 0, 0, "its key"},
    {0, "zookeeper-user", "NAME", OPTION_TEXT, AT(options.user), 0, 0,
     "your user for the scheme digest (default: ZOOKEEPER_USER)"},
    {0, "zookeeper-password-file", "FILE", OPTION_TEXT, AT(options.password_file), 0, 0,
     "a file with that user's password (default: the password in ZOOKEEPER_PASSWORD)"},
    {0},
};

const struct subcommand subcommand_import_etcd = {
    .name = "import etcd",
    .words = "[URLS]",
    .summary = "copy the keys and leases of a running etcd",
    .options = etcd_specs,
    .help =
        "URLS are members of etcd, separated by commas (default: ETCDCTL_ENDPOINTS). Stop "
        "etcd's clients first. The command only reads etcd, at one revision, and keeps the ids "
        "of leases and the order in which keys were created and last changed. Then it compares "
        "both sides, and lists the users and roles that you must create.\n\n"
        "It writes nothing if the cluster is too small, has a key with another value, or lacks "
        "a key of an earlier import. After "
        "an interruption, run it again. Meanwhile a copy of the data is in a nameless file in "
        "TMPDIR, or else in /var/tmp. --timeout applies to both sides, and is 30s by default.\n\n"
        "It needs the program conclave-import, which comes with conclave-gateway.",
    .example = "  $ conclave import etcd http://10.0.0.5:2379\n"
               "  imported keys=5210 bytes=8112640 leases=3 etcd_revision=88113 ...\n",
    .exits = 1u << EXIT_DIVERGED | 1u << EXIT_CONFLICT | 1u << EXIT_COMPACTED,
    .program = &program_import,
};

const struct subcommand subcommand_import_zookeeper = {
    .name = "import zookeeper",
    .words = "SERVERS",
    .summary = "copy the znodes of a running ZooKeeper",
    .options = zookeeper_specs,
    .help =
        "SERVERS are as in a client's connect string: HOST:PORT,HOST:PORT. Write zks:// before "
        "them for TLS. A path at the end selects that subtree, which keeps its place. Stop "
        "ZooKeeper's clients first. The command only reads ZooKeeper, and keeps data, ACLs, "
        "versions, times, zxids and the next sequence numbers. Then it compares both trees.\n\n"
        "It leaves out ephemeral znodes and quotas. Containers and znodes with a TTL become "
        "persistent. It needs the permission to read each znode, and ADMIN for those with a digest "
        "in their ACL.\n\n"
        "It writes nothing if the cluster is too small, has another znode at the same path, or "
        "lacks a znode of an earlier import. "
        "After an interruption, run it again. Meanwhile a copy of the data is in a nameless file "
        "in TMPDIR, or else in /var/tmp. --timeout applies to both sides, and is 30s by "
        "default.\n\n"
        "It needs the program conclave-import, which comes with conclave-gateway.",
    .example = "  $ conclave import zookeeper 10.0.0.5:2181,10.0.0.6:2181/kafka\n"
               "  imported znodes=5210 bytes=811264 newest_zxid=4295055409 ...\n",
    .exits = 1u << EXIT_DIVERGED | 1u << EXIT_CONFLICT,
    .program = &program_import,
};
