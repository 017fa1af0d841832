// The command lines of conclave dev, tune and qualify. See host_subcommands.h.
#include "host_subcommands.h"

#include <limits.h>

#include "dev_options.h"

// ---------------------------------------------------------------- dev

#define AT(field) offsetof(struct dev_options, field)
static const struct option_spec dev_specs[] = {
    {0, "nodes", "N", OPTION_NUMBER, AT(nodes), 1, CONCLAVE_ENDPOINTS_MAX,
     "number of nodes, 1 to 9 (default 3; 4 with bft)"},
    {0, "protocol", DEV_PROTOCOLS, OPTION_CHOICE, AT(protocol), 0, 0,
     "raft (default), or bft: the experimental Byzantine mode, with keys for its nodes and you"},
    {0, "groups", "N", OPTION_NUMBER, AT(groups), 1, CONCLAVE_GROUPS_MAX,
     "divide the names among N groups, as on machines with many cores (default 1)"},
    {0, "data", "DIR", OPTION_TEXT, AT(data), 0, 0,
     "keep the nodes' data in DIR, and use it again next time (default: a temporary directory, "
     "removed at the end)"},
    {0, "base-port", "PORT", OPTION_NUMBER, AT(base_port), 1, UINT16_MAX - CONCLAVE_ENDPOINTS_MAX,
     "node 1 uses 127.0.0.1:PORT, node 2 uses PORT + 1, and so on (default 7100); with N groups, "
     "node 2 uses PORT + N"},
    {0, "status-port", "PORT", OPTION_NUMBER, AT(status_port), 0, UINT16_MAX,
     "serve the status page and metrics of node 1 on this TCP port of 127.0.0.1; 0: do not "
     "(default: the base port, or a free one)"},
    {0, "etcd-port", "PORT", OPTION_NUMBER, AT(gateway_ports[REGISTRY_ETCD]), 0, UINT16_MAX,
     "serve etcd's clients on this TCP port of 127.0.0.1; 0: do not (default: 2379, or a free "
     "one)"},
    {0, "redis-port", "PORT", OPTION_NUMBER, AT(gateway_ports[REGISTRY_REDIS]), 0, UINT16_MAX,
     "serve Redis' clients on this TCP port of 127.0.0.1; 0: do not (default: 6379, or a free one; "
     "none after --etcd-port 0)"},
    {0, "redis-instances", "N", OPTION_NUMBER, AT(redis_instances), 1, DEV_INSTANCES_MAX,
     "for Redlock: serve N independent instances, at that port and the next ones (default 1)"},
    {0, "zookeeper-port", "PORT", OPTION_NUMBER, AT(gateway_ports[REGISTRY_ZOOKEEPER]), 0,
     UINT16_MAX,
     "serve ZooKeeper's clients on this TCP port of 127.0.0.1, usually 2181 (default 0: do not)"},
    {0, "consul-port", "PORT", OPTION_NUMBER, AT(gateway_ports[REGISTRY_CONSUL]), 0, UINT16_MAX,
     "serve Consul's clients on this TCP port of 127.0.0.1, usually 8500 (default 0: do not)"},
    {0, "durability", DEV_DURABILITIES, OPTION_CHOICE, AT(durability), 0, 0,
     "disk (default): acknowledged changes survive a restart, as in production; memory: faster, "
     "but nothing survives a restart"},
    {0, "large-numbers", NULL, OPTION_FLAG, AT(large_numbers), 0, 0,
     "begin tokens, revisions and indexes at 16 digits, as in production, and not at 0; has no "
     "effect on existing data"},
    {0, "idle", DEV_IDLES, OPTION_CHOICE, AT(idle), 0, 0,
     "sleep (default) needs little CPU time; yield and spin answer sooner, but keep one CPU busy"},
    {0},
};
const struct subcommand subcommand_dev = {
    .name = "dev",
    .summary = "run a test cluster on this machine",
    .options = dev_specs,
    .help = "Runs the same nodes as in production, but in one process and on loopback, and a "
            "gateway for the clients of etcd, Redis, ZooKeeper and Consul. Ctrl-C stops them.",
    .example = "  $ conclave dev --durability memory\n",
    .program = &program_tools,
};

// ---------------------------------------------------------------- tune

static const struct option_spec tune_specs[] = {
    {0, "config", "FILE", OPTION_TEXT, offsetof(struct tune_options, config), 0, 0,
     "the node's configuration"},
    {0, "apply", NULL, OPTION_FLAG, offsetof(struct tune_options, apply), 0, 0,
     "make the changes that are marked with --apply, and check again. They last until a reboot"},
    {0, "undo", NULL, OPTION_FLAG, offsetof(struct tune_options, undo), 0, 0,
     "restore the values from before the first --apply"},
    {0, "only", "CHECK", OPTION_TEXT, offsetof(struct tune_options, only), 0, 0,
     "report and apply only this check, such as memory.hugepages, or this family, such as net"},
    {0, "strict", NULL, OPTION_FLAG, offsetof(struct tune_options, strict), 0, 0,
     "also fail if something could be better"},
    {0, "pid", "PID", OPTION_NUMBER, offsetof(struct tune_options, pid), 1, INT_MAX,
     "check the limits and the cgroup of this running node, instead of this command's own"},
    {0, "root", "DIR", OPTION_TEXT, offsetof(struct tune_options, root), 0, 0,
     "look for /proc, /sys, /run and the data directory below DIR"},
    {0},
};
const struct subcommand subcommand_tune = {
    .name = "tune",
    .summary = "check this host against a node's configuration",
    .options = tune_specs,
    .help =
        "Checks CPUs, network cards and their drivers, the disk, hugepages, the clock and limits, "
        "prints the "
        "commands that fix them, and proposes a [topology]. Without --apply it changes nothing. "
        "It exits with 15 if something is broken, and otherwise with 10 if something could not "
        "be read. --apply refuses to take a card that the host uses, and then exits with 8.",
    .example = "  $ conclave tune --config /etc/conclave/node.ini\n"
               "  $ sudo conclave tune --config /etc/conclave/node.ini --apply\n"
               "  $ sudo conclave tune --undo\n",
    .exits = 1u << EXIT_REFUSED | 1u << EXIT_ABSENT | 1u << EXIT_DAMAGED | 1u << EXIT_UNHEALTHY,
    .program = &program_tools,
};

// ---------------------------------------------------------------- qualify

#undef AT
#define AT(field) offsetof(struct qualify_options, field)
static const struct option_spec qualify_specs[] = {
    {0, "config", "FILE", OPTION_TEXT, AT(config), 0, 0, "the configuration of this host's node"},
    {0, "html", "FILE", OPTION_TEXT, AT(html), 0, 0, "also write the report as a page with plots"},
    {0, "wait", "DURATION", OPTION_MS, AT(wait_ms), 1000, 3600000,
     "how long to wait for the other hosts (default 65s)"},
    {0, "time", "DURATION", OPTION_MS, AT(time_ms), 1000, 600000,
     "how long to measure, 1s to 10m; the shortest of all hosts counts (default 30s)"},
    {0, "strict", NULL, OPTION_FLAG, AT(strict), 0, 0, "also fail if something could be better"},
    {0},
};
const struct subcommand subcommand_qualify = {
    .name = "qualify",
    .summary = "measure what the hosts of a future cluster can do",
    .options = qualify_specs,
    .help = "Start it on all hosts within a minute, before their nodes run. With the configured "
            "port, CPUs, idle policy and disk, it measures round trips and loss, synced writes, "
            "pauses of the CPUs, and locks in a temporary cluster. Each host prints the whole "
            "report, with what to change. With the default times it ends within two minutes. It "
            "changes no data directory. It exits with 15 if something is broken, and with 8 beside "
            "a running node.",
    .example = "  $ sudo conclave qualify --config /etc/conclave/node.ini --html report.html\n",
    .exits = 1u << EXIT_SYSTEM | 1u << EXIT_REFUSED | 1u << EXIT_UNHEALTHY,
    .program = &program_tools,
};
