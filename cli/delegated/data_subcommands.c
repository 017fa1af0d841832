// The command lines of the subcommands for a node's files and for backups. See data_subcommands.h.
#include "data_subcommands.h"

#include "recovery.h"

// ---------------------------------------------------------------- a running node

static const struct option_spec capture_specs[] = {
    {0, "duration", "DURATION", OPTION_MS, offsetof(struct capture_options, duration_ms), 100,
     CAPTURE_DURATION_MS_MAX, "end after this time (default 10s)"},
    {0, "size", "MIB", OPTION_NUMBER, offsetof(struct capture_options, size_mib), 1, 1u << 20,
     "end before the file exceeds so many MiB (default 100)"},
    {0, "strict", NULL, OPTION_FLAG, offsetof(struct capture_options, strict), 0, 0,
     "exit with 1 if frames are missing, or may be"},
    {0},
};
const struct subcommand subcommand_capture = {
    .name = "capture",
    .words = "DIR FILE",
    .summary = "save the frames of a node on this host, for Wireshark",
    .options = capture_specs,
    .help = "tcpdump cannot see a DPDK port. Run this on the node's host, as root or as the node's "
            "user. DIR is the node's data directory. FILE gets all frames that the node sends and "
            "receives, as pcapng; - is standard output. Ctrl-C ends the capture early. The frames "
            "of a secure cluster stay sealed. `dropped` counts frames that are missing because "
            "FILE was too slow. The node never waits for it.",
    .example = "  $ sudo conclave capture /var/lib/conclave/data node.pcapng\n"
               "  node.pcapng frames=1204 bytes=183420 dropped=0 ended_by=time\n"
               "  $ sudo conclave capture /var/lib/conclave/data - --duration 5m | tshark -r -\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED | 1u << EXIT_ABSENT,
    .program = &program_tools,
    .names = NAMES_FILES,
};

const struct subcommand subcommand_upgrade_hold = {
    .name = "upgrade hold",
    .words = "DIR",
    .summary = "keep the way back to the old release open",
    .help = "Run it on each node's host, before you restart the node with a new release. DIR is "
            "the node's data directory, and the node may be running. The feature level then does "
            "not rise until you run `upgrade confirm`, and each node can return to the old "
            "release with a restart. A level below 14 still rises to 14, so the way back leads to "
            "0.8.0 at most. The command creates the file hold-level in DIR. To let "
            "the level rise by itself again, delete that file on all nodes.",
    .example = "  $ sudo conclave upgrade hold /var/lib/conclave/data\n",
    .exits = 1u << EXIT_ABSENT,
    .program = &program_tools,
    .names = NAMES_DIRECTORIES,
};

// ---------------------------------------------------------------- data directories

const struct subcommand subcommand_doctor = {
    .name = "doctor",
    .words = "DIR",
    .summary = "check the data directory of a stopped node, and say what to do",
    .help = "Reads the snapshot and the log as a start would, and changes nothing. In JSON, "
            "\"verdict\" is healthy, copied, "
            "repairable (by the other nodes), damaged or unfinished. A running node checks its own "
            "files: see [wal] scrub.",
    .example = "  $ conclave doctor /var/lib/conclave/data\n",
    .exits = 1u << EXIT_REFUSED | 1u << EXIT_ABSENT | 1u << EXIT_DAMAGED,
    .program = &program_tools,
    .names = NAMES_DIRECTORIES,
};

static const struct option_spec wal_specs[] = {
    {0, "entries", NULL, OPTION_FLAG, 0, 0, 0,
     "print one line for each entry instead, and for each command of a pack. Values are not shown"},
    {0},
};
const struct subcommand subcommand_wal_inspect = {
    .name = "wal inspect",
    .words = "FILE",
    .summary = "show what one file of the log contains",
    .options = wal_specs,
    .help = "Each line is a run of batches: intact, damaged, or old (left from an earlier use of "
            "the file). Damage after the "
            "last intact batch looks like an interrupted write; only conclave doctor can tell them "
            "apart. The command changes nothing.",
    .example = "  $ conclave wal inspect /var/lib/conclave/data/wal-00.seg -w table\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_DAMAGED,
    .program = &program_tools,
    .names = NAMES_FILES,
};

const struct subcommand subcommand_cluster_inspect = {
    .name = "cluster inspect",
    .words = "DIR...",
    .summary = "compare the data directories of stopped nodes, to find the newest",
    .help = "To start a new cluster, use the newest directory: the one with the highest term and, "
            "if terms are equal, the highest index. LOST is the newest entry that a disk once had "
            "and has lost. The command changes nothing, and also works with copies.",
    .example = "  $ conclave cluster inspect node1 node3 -w table\n",
    .exits = 1u << EXIT_REFUSED | 1u << EXIT_ABSENT,
    .program = &program_tools,
    .names = NAMES_DIRECTORIES,
};

// ---------------------------------------------------------------- backups and recovery

// Options of `snapshot restore` and `cluster recover`, for the member `loss` of this type.
#define LOSS_OPTIONS(type)                                                                         \
    {0,                                                                                            \
     "lock-delay",                                                                                 \
     "DURATION",                                                                                   \
     OPTION_MS,                                                                                    \
     offsetof(type, loss.lock_delay_ms),                                                           \
     0,                                                                                            \
     RECOVERY_CLOSED_MS_MAX,                                                                       \
     "required: the new cluster grants no lock for this time. Give the longest TTL of a lock "     \
     "that "                                                                                       \
     "may still be held, or 0s"},                                                                  \
        {0,                                                                                        \
         "revoke-credentials",                                                                     \
         NULL,                                                                                     \
         OPTION_FLAG,                                                                              \
         offsetof(type, loss.revokes),                                                             \
         0,                                                                                        \
         0,                                                                                        \
         "revoke all credentials of clients and administrators that were issued so far"},          \
        {0,                                                                                        \
         "keep-credentials",                                                                       \
         NULL,                                                                                     \
         OPTION_FLAG,                                                                              \
         offsetof(type, loss.keeps),                                                               \
         0,                                                                                        \
         0,                                                                                        \
         "accept credentials that were revoked after the data was written. A secure cluster "      \
         "needs one "                                                                              \
         "of these two options"},                                                                  \
    {                                                                                              \
        0, "above", "TOKEN", OPTION_NUMBER, offsetof(type, loss.above), 0, NUMBER_CLOCK_MAX,       \
            "continue above this recent token or revision. Required with small numbers, or if "    \
            "the tokens "                                                                          \
            "are ahead of the clock"                                                               \
    }

#define AT(field) offsetof(struct recover_options, field)
static const struct option_spec recover_specs[] = {
    {0, "nodes", "ID,...", OPTION_TEXT, AT(nodes_text), 0, 0,
     "ids of the new cluster's nodes (default: the same as before). A cluster of this node alone "
     "works at once"},
    LOSS_OPTIONS(struct recover_options),
    {0, "small-numbers", NULL, OPTION_FLAG, AT(has_small_numbers), 0, 0,
     "do not take the next token from the date, even if the data has tokens of 16 digits"},
    {0, "dry-run", NULL, OPTION_FLAG, AT(dry_run), 0, 0,
     "only show what the directory has and what would be missing"},
    {0, "yes", NULL, OPTION_FLAG, AT(yes), 0, 0, "do not ask for confirmation"},
    {0},
};
const struct subcommand subcommand_cluster_recover = {
    .name = "cluster recover",
    .words = "DIR",
    .summary = "after the loss of most disks: start a new cluster with the data of one node",
    .options = recover_specs,
    .help =
        "DIR is the data directory of a stopped node. No other node is contacted. The new "
        "cluster has everything in the directory: keys, decisions, locks, leases and sessions. "
        "New tokens and revisions are above the old ones, so fencing still works, but versions, "
        "counters and decisions can go back. The "
        "other nodes must start with empty data directories. If the power fails during the "
        "recovery, run the command again.",
    .example = "  $ conclave cluster recover /var/lib/conclave/data --dry-run\n"
               "  $ conclave cluster recover /var/lib/conclave/data --lock-delay 1h "
               "--revoke-credentials\n",
    .exits = 1u << EXIT_REFUSED | 1u << EXIT_ABSENT,
    .program = &program_tools,
    .names = NAMES_DIRECTORIES,
};

const struct subcommand subcommand_snapshot_inspect = {
    .name = "snapshot inspect",
    .words = "FILE",
    .summary = "check a backup, and show what it contains",
    .help =
        "Checks all checksums and loads the whole state, as a restore would. No cluster is needed. "
        "The state of a later release cannot be loaded, and a warning says so. "
        "FILE can also be a pipe, or - for standard input.",
    .example = "  $ conclave snapshot inspect monday.backup -w table\n",
    .exits = 1u << EXIT_ABSENT | 1u << EXIT_DAMAGED,
    .program = &program_tools,
    .names = NAMES_FILES,
};

static const struct option_spec restore_specs[] = {
    {0, "config", "FILE", OPTION_TEXT, offsetof(struct restore_options, config), 0, 0,
     "the configuration of the node on this machine"},
    {0, "drop-leases", NULL, OPTION_FLAG, offsetof(struct restore_options, drop_leases), 0, 0,
     "leave out all leases, with their locks, leaderships and keys"},
    LOSS_OPTIONS(struct restore_options),
    {0, "accept-outdated", NULL, OPTION_FLAG,
     offsetof(struct restore_options, loss.accepts_outdated), 0, 0,
     "restore a backup that was saved without a leader"},
    {0},
};
const struct subcommand subcommand_snapshot_restore = {
    .name = "snapshot restore",
    .words = "FILE",
    .summary = "start a new cluster with a backup",
    .options = restore_specs,
    .help = "Run this on one node only. It writes the data directory that the configuration names, "
            "which must be empty. The "
            "other nodes start with empty directories. Nodes, addresses and the cluster id may "
            "differ from the old ones, but "
            "the number of groups may not. New tokens and revisions are above the old ones, so "
            "fencing still works, but versions, counters and decisions go back. FILE can also be a "
            "pipe, or - for standard input.",
    .example = "  $ conclave snapshot restore monday.backup --config node.ini --lock-delay 1h "
               "--revoke-credentials\n",
    .exits = 1u << EXIT_REFUSED | 1u << EXIT_ABSENT | 1u << EXIT_DAMAGED,
    .program = &program_tools,
    .names = NAMES_FILES,
};
