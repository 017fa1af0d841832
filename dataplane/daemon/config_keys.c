// The table of all keys, with their defaults and limits and the reasons for them.

#include "base.h"
#include "config_internal.h"
#include "gso.h"
#include "number_clock.h"

#define GIB (1024ull * MIB)

// With less than 10 ms, a node whose thread was preempted would seem to have failed. With more than
// a minute, the cluster would be without a leader for too long.
#define ELECTION_MIN (10 * MS_NS)
#define ELECTION_MAX (60 * SECOND_NS)
// A sleeping thread wakes up once per millisecond. 20 s is a third of the longest election timeout.
#define HEARTBEAT_MIN (1 * MS_NS)
#define HEARTBEAT_MAX (20 * SECOND_NS)
// With fewer than 1024 entries, the node would take snapshots all the time. 16 million entries take
// 512 MiB for their index.
#define LOG_ENTRIES_MIN 1024u
#define LOG_ENTRIES_MAX (16u * 1024 * 1024)
// 64 KiB hold about 50 of the longest entries, which pipelining needs. Offsets in the log must fit
// an int32_t, and the size is a power of two, so 1 GiB is the largest.
#define LOG_SIZE_MIN (64 * KIB)
#define LOG_SIZE_MAX (1 * GIB)
// 65536 entries of the greatest length are 88 MiB on their way to one node. 1 sends the next entry
// only after an acknowledgement.
#define WINDOW_MAX 65536u
// 1 MiB holds four batches of STORE_BATCH_BYTES. The first start writes every segment in full, so
// more than 1 GiB is probably a mistake.
#define SEGMENT_MIN (1 * MIB)
#define SEGMENT_MAX (1 * GIB)
// The current segment, the previous one, and one to reuse; at most STORE_SEGMENTS_MAX.
#define SEGMENTS_MIN 3u
#define SEGMENTS_MAX 32u
#define SCRUB_MAX    (30 * 86400 * SECOND_NS)
// The unit of systemd allows ten minutes for a start.
#define ADDRESS_WAIT_MAX (600 * SECOND_NS)
// The log must have room for entries that arrive while the snapshot is written.
#define SNAPSHOT_MAX 90u
// 1 GiB holds 16 million events of locks.
#define HISTORY_MAX (1 * GIB)
#define WATCHES_MAX (1024u * 1024) // one for each session; 380 MiB
// 64 descriptors hold two bursts, so that the device has some left between two rounds. The pools of
// the DPDK port are large enough for 32768.
#define DESCRIPTORS_MIN 64u
#define DESCRIPTORS_MAX 32768u
// 64 KiB hold about 40 full frames, which is more than a burst. The kernel allows at most 1 GiB.
#define BUFFER_MIN (64 * KIB)
#define BUFFER_MAX (1 * GIB)

#define FIELD(member)                                                                              \
    .offset = offsetof(struct config, member), .width = sizeof(((struct config *)0)->member)

#define TABLE(name, member, default, least, most)                                                  \
    {                                                                                              \
        "limits", name, CONFIG_KIND_NUMBER, false, FIELD(node.limits.member),                      \
            .fallback = (default), .min = (least), .max = (most)                                   \
    }

#define TIME(name, member, least, most)                                                            \
    { "raft", name, CONFIG_KIND_DURATION, false, FIELD(node.member), .min = (least), .max = (most) }

#define DESCRIPTORS(name, member)                                                                  \
    {                                                                                              \
        "port", name, CONFIG_KIND_NUMBER, false, FIELD(port.member),                               \
            .fallback = "512", .min = DESCRIPTORS_MIN, .max = DESCRIPTORS_MAX,                     \
            .power_of_two = true, .port = CONFIG_DPDK_ONLY                                         \
    }

#define CPUS(name, member)                                                                         \
    { "topology", name, CONFIG_KIND_CPUS, false, FIELD(topology.member), .max = CONFIG_CPU_MAX }

#define SECURITY(name, member, needs_keys)                                                         \
    {                                                                                              \
        "security", name, CONFIG_KIND_TEXT, false, FIELD(security.member),                         \
            .min = 1, .max = CONFIG_PATH_BYTES - 1, .secure = (needs_keys)                         \
    }

static const struct config_key keys[] = {
    {"cluster", "id", CONFIG_KIND_CLUSTER, true, FIELD(node.cluster), .min = 1, .max = UINT64_MAX},
    {"cluster", "nodes", CONFIG_KIND_NODES, true, FIELD(node.nodes), .min = 1,
     .max = RAFT_NODES_MAX},
    {"cluster", "groups", CONFIG_KIND_NUMBER, false, FIELD(groups), .fallback = "1", .min = 1,
     .max = WIRE_GROUPS_MAX},
    {"cluster", "beacons", CONFIG_KIND_BEACONS, false, FIELD(beacons), .max = WIRE_MEMBERS_MAX},
    {"cluster", "tokens_above", CONFIG_KIND_NUMBER, false, FIELD(tokens_above), .fallback = "0",
     .min = 0, .max = NUMBER_CLOCK_MAX, .replaceable = true},
    {"cluster", "small_numbers", CONFIG_KIND_CHOICE, false, FIELD(has_small_numbers),
     .fallback = "off", .choices = {"off", "on"}},
    {"cluster", "bootstrap", CONFIG_KIND_CHOICE, false, FIELD(node.never_founds), .fallback = "off",
     .choices = {"on", "off"}},

    {"node", "id", CONFIG_KIND_NUMBER, true, FIELD(node.id), .min = 1, .max = UINT16_MAX},
    {"node", "data_dir", CONFIG_KIND_TEXT, true, FIELD(data_dir), .min = 1,
     .max = CONFIG_DATA_DIR_BYTES - 1},
    {"node", "durability", CONFIG_KIND_CHOICE, false, FIELD(durability), .fallback = "disk",
     .choices = {"disk", "memory"}},
    {"node", "listen", CONFIG_KIND_ENDPOINT, false, FIELD(listen)},
    {"node", "wait_for_address", CONFIG_KIND_DURATION, false, FIELD(address_wait_ns),
     .fallback = "60s", .min = 0, .max = ADDRESS_WAIT_MAX},

    {"security", "open", CONFIG_KIND_CHOICE, false, FIELD(security.is_open), .fallback = "off",
     .choices = {"off", "on"}},
    SECURITY("secret", secret, false),
    SECURITY("credentials", credentials, false),
    SECURITY("administrators", administrators, true),
    SECURITY("gateways", gateways, true),
    {"security", "pre_shared", CONFIG_KIND_CHOICE, false, FIELD(security.pre_shared),
     .fallback = "off", .choices = {"off", "on"}, .secure = true},
    {"security", "uri_prefix", CONFIG_KIND_TEXT, false, FIELD(security.uri_prefix), .min = 1,
     .max = WIRE_IDENTITY_MAX, .secure = true},
    {"security", "accept", CONFIG_KIND_CHOICE, false, FIELD(security.accept), .fallback = "sealed",
     .choices = {"sealed", "both"}, .secure = true},
    {"security", "key_access", CONFIG_KIND_CHOICE, false, FIELD(security.key_access),
     .fallback = "owner", .choices = {"owner", "group"}, .secure = true},
    SECURITY("user", user, true),

    {"port", "type", CONFIG_KIND_CHOICE, false, FIELD(port.type), .fallback = "udp",
     .choices = {"udp", "dpdk"}},
    {"port", "eal", CONFIG_KIND_TEXT, false, FIELD(port.eal), .fallback = "", .min = 0,
     .max = CONFIG_EAL_BYTES - 1, .port = CONFIG_DPDK_ONLY},
    {"port", "device", CONFIG_KIND_TEXT, false, FIELD(port.device), .fallback = "", .min = 0,
     .max = CONFIG_DEVICE_BYTES - 1, .port = CONFIG_DPDK_ONLY},
    DESCRIPTORS("rx_descriptors", rx_descriptors),
    DESCRIPTORS("tx_descriptors", tx_descriptors),
    {"port", "gateway", CONFIG_KIND_ADDRESS, false, FIELD(port.gateway), .port = CONFIG_DPDK_ONLY},
    {"port", "prefix_length", CONFIG_KIND_NUMBER, false, FIELD(port.prefix_length), .fallback = "0",
     .min = 0, .max = 128, .port = CONFIG_DPDK_ONLY},
    {"port", "vlan", CONFIG_KIND_NUMBER, false, FIELD(port.vlan), .fallback = "0", .min = 0,
     .max = 4094, .port = CONFIG_DPDK_ONLY},
    {"port", "take_over", CONFIG_KIND_CHOICE, false, FIELD(port.take_over), .fallback = "off",
     .choices = {"off", "on"}, .port = CONFIG_DPDK_ONLY},
    {"port", "buffer", CONFIG_KIND_SIZE, false, FIELD(port.buffer_bytes), .fallback = "4MiB",
     .min = BUFFER_MIN, .max = BUFFER_MAX, .port = CONFIG_UDP_ONLY},
    {"port", "trains", CONFIG_KIND_CHOICE, false, FIELD(port.gso), .fallback = "auto",
     .choices = {GSO_SETTING_NAMES}, .port = CONFIG_UDP_ONLY},
    {"port", "dscp", CONFIG_KIND_NUMBER, false, FIELD(port.dscp), .fallback = "0", .min = 0,
     .max = 63},

    {"consensus", "protocol", CONFIG_KIND_CHOICE, false, FIELD(consensus.bft), .fallback = "raft",
     .choices = {"raft", "bft"}},
    {"consensus", "key", CONFIG_KIND_TEXT, false, FIELD(consensus.key), .min = 1,
     .max = CONFIG_PATH_BYTES - 1},
    {"consensus", "turn", CONFIG_KIND_DURATION, false, FIELD(node.bft.tenure_ns), .fallback = "10s",
     .min = 100 * MS_NS, .max = 3600 * SECOND_NS},

    {"raft", "profile", CONFIG_KIND_CHOICE, false, FIELD(profile), .fallback = "default",
     .choices = {"default", "fast", "wide-area"}},
    TIME("election", election_ns, ELECTION_MIN, ELECTION_MAX),
    TIME("heartbeat", heartbeat_ns, HEARTBEAT_MIN, HEARTBEAT_MAX),
    {"raft", "log_entries", CONFIG_KIND_NUMBER, false, FIELD(node.log_entries),
     .fallback = "262144", .min = LOG_ENTRIES_MIN, .max = LOG_ENTRIES_MAX, .power_of_two = true},
    {"raft", "log_size", CONFIG_KIND_SIZE, false, FIELD(node.log_bytes), .fallback = "16MiB",
     .min = LOG_SIZE_MIN, .max = LOG_SIZE_MAX, .power_of_two = true},
    {"raft", "window", CONFIG_KIND_NUMBER, false, FIELD(node.window_entries), .min = 1,
     .max = WINDOW_MAX},
    {"raft", "lease_reads", CONFIG_KIND_CHOICE, false, FIELD(node.lease_reads), .fallback = "off",
     .choices = {"off", "on"}},

    {"wal", "segment_size", CONFIG_KIND_SIZE, false, FIELD(node.segment_bytes), .fallback = "64MiB",
     .min = SEGMENT_MIN, .max = SEGMENT_MAX, .multiple = 4096},
    {"wal", "segments", CONFIG_KIND_NUMBER, false, FIELD(node.segment_count), .fallback = "4",
     .min = SEGMENTS_MIN, .max = SEGMENTS_MAX},
    {"wal", "scrub", CONFIG_KIND_DURATION, false, FIELD(node.scrub_ns), .fallback = "3600s",
     .min = 0, .max = SCRUB_MAX},
    {"wal", "submit", CONFIG_KIND_CHOICE, false, FIELD(submit), .fallback = "direct",
     .choices = {"direct", "worker"}, .replaceable = true},
    {"wal", "write_budget", CONFIG_KIND_NUMBER, false, FIELD(node.write_budget), .fallback = "off",
     .min = WRITE_BUDGET_MIN, .max = 1000000, .choices = {"off"}},

    {"snapshot", "at", CONFIG_KIND_PERCENT, false, FIELD(node.snapshot_percent), .fallback = "50",
     .min = 1, .max = SNAPSHOT_MAX},

    TABLE("sessions", sessions, "16384", 1, MACHINE_SESSIONS_MAX),
    TABLE("leases", leases, "1048576", 1, MACHINE_LEASES_MAX),
    TABLE("locks", locks, "1048576", 1, MACHINE_LOCKS_MAX),
    TABLE("claims", claims, "2097152", 1, MACHINE_CLAIMS_MAX),
    TABLE("keys", keys, "1048576", 1, MACHINE_KEYS_MAX),
    TABLE("pieces", pieces, "4194304", 1024, MACHINE_PIECES_MAX),
    {"limits", "history", CONFIG_KIND_SIZE, false, FIELD(node.history_bytes), .fallback = "4MiB",
     .min = JOURNAL_BYTES_MIN, .max = HISTORY_MAX, .power_of_two = true},
    {"limits", "watches", CONFIG_KIND_NUMBER, false, FIELD(node.watches), .fallback = "16384",
     .min = 1, .max = WATCHES_MAX},

    CPUS("port", port),
    CPUS("consensus", consensus),
    CPUS("wal", wal),
    {"topology", "threads", CONFIG_KIND_CHOICE, false, FIELD(topology.threads),
     .fallback = "shared", .choices = {"shared", "separate"}},
    {"topology", "idle", CONFIG_KIND_CHOICE, false, FIELD(topology.idle), .fallback = "auto",
     .choices = {"auto", "spin", "yield", "sleep"}},

    {"status", "listen", CONFIG_KIND_ENDPOINT, false, FIELD(status_listen)},
};
#define KEYS (sizeof keys / sizeof keys[0])
static_assert(KEYS <= CONFIG_KEYS_MAX, "struct config keeps a line for each key");

const struct config_key *config_keys(uint32_t *count) {
    *count = KEYS;
    return keys;
}

const struct config_key *config_find(const char *section, const char *name) {
    return config_find_in(&(struct config_table){keys, KEYS}, section, name);
}

uint32_t config_key_line(const struct config *config, const char *section, const char *name) {
    const struct config_key *key = config_find(section, name);
    assert(key != NULL);
    return config->line[key - keys];
}

bool config_key_applies(const struct config *config, const struct config_key *key) {
    if (key->port == CONFIG_UDP_ONLY) return config->port.type == CONFIG_UDP;
    if (key->port == CONFIG_DPDK_ONLY) return config->port.type == CONFIG_DPDK;
    if (strcmp(key->section, "consensus") == 0) return config->consensus.bft;
    if (strcmp(key->name, "open") == 0) return !config_is_secure(config);
    return !key->secure || config_is_secure(config);
}
