// The configuration of a node: one INI file, which is checked completely before the node starts.
// config_keys() returns the table of keys: see settings.h.
#ifndef CONCLAVE_CONFIG_H
#define CONCLAVE_CONFIG_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "names.h"
#include "node.h"
#include "settings.h"

// The limit of disk_uring_open() and its error messages.
#define CONFIG_DATA_DIR_BYTES 480u
// The size of the buffer for EAL arguments in port/dpdk_eal.c.
#define CONFIG_EAL_BYTES 2048u
// PORT_DPDK_DEVICES_MAX names of RTE_ETH_NAME_MAX_LEN.
#define CONFIG_DEVICE_BYTES (8u * 64u)
#define CONFIG_KEYS_MAX     64u
// The highest CPU number in a cpu_set_t.
#define CONFIG_CPU_MAX 1023u

// One CPU for all groups, or one for each group. count 0: no CPU is set.
struct config_cpus {
    uint16_t count;
    uint16_t cpu[WIRE_GROUPS_MAX];
};

enum config_durability { CONFIG_DISK, CONFIG_MEMORY };
enum config_profile { CONFIG_DEFAULT, CONFIG_FAST, CONFIG_WIDE_AREA };
enum config_port_type { CONFIG_UDP, CONFIG_DPDK };
enum config_accept { CONFIG_SEALED, CONFIG_BOTH };     // BOTH: plaintext frames too
enum config_key_access { CONFIG_OWNER, CONFIG_GROUP }; // who may read key files
enum config_submit { CONFIG_SUBMIT_DIRECT, CONFIG_SUBMIT_WORKER };
enum config_threads { CONFIG_SHARED, CONFIG_SEPARATE };
enum config_idle { CONFIG_IDLE_AUTO, CONFIG_IDLE_SPIN, CONFIG_IDLE_YIELD, CONFIG_IDLE_SLEEP };

struct config_beacons { // UDP ports that reveal a crashed leader, see beacon_probe.h
    bool are_off;
    uint32_t count;
    struct node_peer list[WIRE_MEMBERS_MAX];
};

struct config {
    struct node_options node; // seed, port and disk are filled in by host_open()
    const char *path;         // of the file. Only conclaved sets it
    bool checks_releases;     // of the other members at the start. Only conclaved sets it
    uint32_t groups;
    uint64_t tokens_above;  // a new cluster's tokens begin above it. 0: not set
    bool has_small_numbers; // tokens do not come from the date
    // The addresses of node.nodes as written. The endpoint of a name is 0 until addresses_resolve().
    struct host_port hosts[RAFT_NODES_MAX];
    uint64_t endpoint; // of this node, from node.nodes
    uint64_t listen;   // the endpoint to bind instead of `endpoint`. 0: not set
    struct config_beacons beacons;
    uint64_t address_wait_ns; // how long a start waits for this node's own address
    uint64_t status_listen;   // TCP. 0: there is no status port
    char data_dir[CONFIG_DATA_DIR_BYTES];
    enum config_durability durability;
    enum config_submit submit;   // WORKER: a kernel thread makes the disk writes
    enum config_profile profile; // sets the [raft] times that the file does not set
    struct {
        enum config_port_type type;
        char eal[CONFIG_EAL_BYTES];
        char device[CONFIG_DEVICE_BYTES]; // separated by commas; "": the only device
        uint32_t rx_descriptors;
        uint32_t tx_descriptors;
        uint64_t gateway; // the IP router, as an endpoint >> 16. 0: none
        uint8_t prefix_length;
        uint16_t vlan;  // 0: none
        bool take_over; // also open a card that the host uses
        uint32_t buffer_bytes;
        uint8_t gso; // enum gso_setting
        uint8_t dscp;
    } port;
    struct {
        struct config_cpus port, consensus, wal; // all empty: one thread for each group, on any CPU
        enum config_threads threads; // SEPARATE: a thread for each stage, even on one CPU
        enum config_idle idle;
    } topology;
    struct { // config_read() makes relative paths relative to the file's directory
        char secret[CONFIG_PATH_BYTES];
        char credentials[CONFIG_PATH_BYTES];
        char administrators[CONFIG_PATH_BYTES]; // identities, separated by commas
        char gateways[CONFIG_PATH_BYTES];       // likewise
        char user[CONFIG_PATH_BYTES];           // "": the user who starts the node
        enum config_accept accept;
        enum config_key_access key_access;
        char uri_prefix[WIRE_IDENTITY_MAX + 1]; // required of clients' certificates
        bool pre_shared;                        // false: the secret is not used
        bool is_open;                           // the file asks for no security by name
    } security;
    struct {
        bool bft;
        char key[CONFIG_PATH_BYTES]; // a path, like those above
    } consensus;
    uint32_t line[CONFIG_KEYS_MAX]; // of each key, in the order of the table; 0: default
};

// Both also fill in the defaults. False: see `errors`, which call the file `path` or `name`.
bool config_read(struct config *config, const char *path, struct config_errors *errors);
bool config_parse(struct config *config, const char *name, const char *text, size_t bytes,
                  struct config_errors *errors);
// Prints the effective configuration: a file with all keys that apply to this type of port. Parsing
// that file gives the same configuration.
void config_print(const struct config *config, FILE *out);
// Writes the settings that should be the same on all nodes: "[raft] election = 150ms\n" and so on.
// Settings of [security] have ":" in place of "=", which makes a mismatch only a warning.
void config_shared_settings(const struct config *config, char *text, size_t bytes);

// For programs that build a configuration without a file (`conclave dev`): first the defaults, in
// which nodes, id and data_dir are empty ...
void config_defaults(struct config *config);
// ... and, after the program has set its values, the fields that depend on other fields: the times
// of the profile, endpoint and node.memory.
void config_derive(struct config *config);
// The configuration of one group of the node, with its own ports, directory and CPUs. If there is
// only one group, it equals the whole configuration.
void config_of_group(const struct config *whole, uint32_t group, struct config *part);
static inline uint64_t config_bound_endpoint(const struct config *config) {
    return config->listen != 0 ? config->listen : config->endpoint;
}

static inline bool config_is_secure(const struct config *config) {
    return config->security.secret[0] != 0 || config->security.credentials[0] != 0;
}
// Can only this machine reach the node? Of all names only localhost counts, because the addresses of
// others can change.
bool config_is_local(const struct config *config);

const struct config_key *config_keys(uint32_t *count);

#endif
