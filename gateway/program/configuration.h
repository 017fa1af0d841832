// The configuration of a gateway: an optional file like a node's (settings.h), and flags that replace its values.
// docs/reference/settings.md describes the keys.
#ifndef CONCLAVE_GATEWAY_CONFIGURATION_H
#define CONCLAVE_GATEWAY_CONFIGURATION_H

#include "names.h"
#include "registry_protocols.h"
#include "settings.h"

#define CONFIGURATION_LIST_BYTES    2048u
#define CONFIGURATION_NAME_BYTES    224u
#define CONFIGURATION_LISTENERS_MAX 16u
#define CONFIGURATION_KEYS_MAX      96u
#define CONFIGURATION_INSTANCES_MAX 9u
#define CONFIGURATION_PREFIX_MAX    64u  // of a protocol
#define CONFIGURATION_MIRROR_MAX    128u // of [mirror] prefix

struct listen_address {
    struct host_port address;
    bool with_tls;
};

struct listen_list {
    struct listen_address items[CONFIGURATION_LISTENERS_MAX];
    uint32_t count;
};

struct port_settings { // what the sections of all protocols have
    char listen[CONFIGURATION_LIST_BYTES], advertise[CONFIGURATION_LIST_BYTES];
    uint32_t instances;               // the ports of each address. Only Redis can have several
    struct listen_list listeners;     // from `listen`, with the ports of the first instance
    struct listen_address advertised; // the first of `advertise`. Port 0: there is none
};

struct configuration {
    struct port_settings ports[REGISTRY_PROTOCOLS], status;
    struct {
        char endpoints[CONFIGURATION_LIST_BYTES];
        uint64_t id, timeout_ns;
    } cluster;
    struct {
        char credentials[CONFIG_PATH_BYTES];
        bool without_tls;
        bool is_open; // clients beyond loopback may be served without any credentials
    } security;
    struct {
        char prefix[CONFIGURATION_MIRROR_MAX + 1], data_dir[CONFIG_PATH_BYTES];
        uint64_t history_bytes;
    } mirror;
    struct {
        char name[CONFIGURATION_NAME_BYTES], origins[CONFIGURATION_LIST_BYTES];
        uint64_t progress_ns; // between a watch's progress notifications
        uint32_t txn_operations;
    } etcd;
    struct {
        char prefix[CONFIGURATION_PREFIX_MAX + 1], master_name[CONFIGURATION_NAME_BYTES];
        bool allows_flush;
        uint64_t script_ns, script_bytes;
    } redis;
    struct {
        char prefix[CONFIGURATION_PREFIX_MAX + 1], super_user[CONFIGURATION_NAME_BYTES];
        uint64_t min_timeout_ns, max_timeout_ns, packet_bytes, sweep_ns;
        bool wraps_sequences;
    } zookeeper;
    struct {
        char prefix[CONFIGURATION_PREFIX_MAX + 1], hosts[CONFIGURATION_LIST_BYTES];
        char node[CONFIGURATION_NAME_BYTES], datacenter[CONFIGURATION_NAME_BYTES];
        uint64_t body_bytes, min_ttl_ns;
        bool checks_host; // the check serfHealth also ends a session that has a TTL
    } consul;
    struct {
        uint64_t ttl_ns, history_ns; // of the registry entry; to fetch another gateway's history
    } service;
    struct {
        char certificate[CONFIG_PATH_BYTES], key[CONFIG_PATH_BYTES];
        char client_authority[CONFIG_PATH_BYTES];
        bool requires_certificate;
    } tls;
    struct {
        uint32_t connections, streams;
        uint64_t buffer_bytes, handshake_ns, keepalive_ns;
    } limits;
    struct {
        bool as_gateway; // all clients get the gateway's own identity
        uint32_t limit, operations;
        uint64_t idle_ns;
    } users;
    uint32_t lines[CONFIGURATION_KEYS_MAX]; // where the file sets each key. 0: it does not
};

static inline bool configuration_serves(const struct configuration *configuration,
                                        enum registry_protocol protocol) {
    return configuration->ports[protocol].listeners.count > 0;
}

struct flag { // of the command line, which replaces this key's value
    const char *section, *key;
    const char *value; // NULL: the flag was not given
};

struct configuration_source {
    const char *path; // NULL: there is no file
    const char *text; // NULL: read the file at `path`
    size_t bytes;
    const struct flag *flags;
    size_t flag_count;
};

extern const struct config_table configuration_table;

bool configuration_read(struct configuration *configuration,
                        const struct configuration_source *source, struct config_errors *errors);
void configuration_print(const struct configuration *configuration, FILE *out);
// Logs what is allowed, but probably less protected than its author thinks.
void configuration_warn(const struct configuration *configuration);
// Does the gateway serve both protocols, with prefixes that are set and of which one begins with
// the other?
bool configuration_overlaps(const struct configuration *configuration, enum registry_protocol one,
                            enum registry_protocol other);
bool listen_address_is_loopback(const struct listen_address *listener);
// Does this listener serve a client that has neither a login nor a certificate?
bool configuration_admits_anybody(const struct configuration *configuration,
                                  const struct listen_address *listener);
bool listen_list_has(const struct listen_list *list, bool with_tls);

// Finds values that are wrong together, and splits the lists. For configuration_read().
void configuration_check(struct config_reader *reader);

#endif
