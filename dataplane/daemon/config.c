// Reads and prints the configuration of a node.
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "config_internal.h"
#include "variables.h"
#include "wire.h"

void config_defaults(struct config *config) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    memset(config, 0, sizeof *config);
    for (uint32_t i = 0; i < count; i++) {
        char why[240];
        if (keys[i].fallback == NULL) continue;
        bool good = config_set(config, &keys[i], keys[i].fallback, why, sizeof why);
        assert(good && "defaults are in range");
        (void)good;
    }
}

// The times of each profile. docs/reference/settings.md describes them for operators.
static const struct {
    uint64_t election_ns;
    uint32_t window_entries;
} profiles[] = {
    // Nodes in one data centre, on machines that also do other work: a leader stays leader even if
    // its thread does not run for 100 ms.
    [CONFIG_DEFAULT] = {150000000, 1024},
    // Nodes within 1 ms of each other, with dedicated CPUs. This is the shortest time allowed, and
    // five times as long as a kernel lets a thread wait when a few others share its CPU.
    [CONFIG_FAST] = {10000000, 1024},
    // A round trip of up to 300 ms. An election takes three round trips, and the leader must hear
    // from a majority in time. The window holds the entries that are then on their way at 50,000
    // entries per second.
    [CONFIG_WIDE_AREA] = {1500000000, 16384},
};

// More than a round trip. With an election timeout above the default, the nodes may be far apart.
static uint64_t answer_ns(const struct config *config) {
    uint64_t election_ns = config->node.election_ns;
    if (config->consensus.bft || config->beacons.are_off ||
        (config->port.type == CONFIG_DPDK && config->beacons.count == 0))
        return 0;
    return election_ns > profiles[CONFIG_DEFAULT].election_ns ? election_ns / 4
                                                              : min_u64(election_ns / 4, 3 * MS_NS);
}

void config_derive(struct config *config) {
    struct node_options *o = &config->node;
    if (o->election_ns == 0) o->election_ns = profiles[config->profile].election_ns;
    if (o->window_entries == 0)
        o->window_entries = min_u32(profiles[config->profile].window_entries, o->log_entries);
    // Five heartbeats in an election timeout: four may be lost before a follower starts an
    // election. In whole microseconds, the smallest unit in a file.
    if (o->heartbeat_ns == 0) o->heartbeat_ns = o->election_ns / 5 / 1000 * 1000;
    o->answer_ns = answer_ns(config);
    o->memory = config->durability == CONFIG_MEMORY;
    o->monitored = config->status_listen != 0;
    config->endpoint = 0;
    for (uint32_t i = 0; i < o->node_count; i++)
        if (o->nodes[i].id == o->id) config->endpoint = o->nodes[i].endpoint;
}

bool config_is_local(const struct config *config) {
    if (config->port.type == CONFIG_DPDK) return false;
    if (config->listen != 0 && !endpoint_is_loopback(config->listen)) return false;
    for (uint32_t i = 0; i < config->node.node_count; i++) {
        const struct host_port *host = &config->hosts[i];
        if (config->node.nodes[i].id != config->node.id) continue;
        return strcmp(host->host, "localhost") == 0 ||
               endpoint_is_loopback(host_port_literal(host));
    }
    return false;
}

static void select_cpu(struct config_cpus *cpus, uint32_t group) {
    if (cpus->count > 1) cpus->cpu[0] = cpus->cpu[group];
    if (cpus->count > 1) cpus->count = 1;
}

void config_of_group(const struct config *whole, uint32_t group, struct config *part) {
    *part = *whole;
    part->node.group = wire_group_encode(group, whole->groups);
    select_cpu(&part->topology.port, group);
    select_cpu(&part->topology.consensus, group);
    select_cpu(&part->topology.wal, group);
    if (group == 0) return;
    for (uint32_t i = 0; i < part->node.node_count; i++)
        if (part->node.nodes[i].endpoint != 0) part->node.nodes[i].endpoint += group;
    part->endpoint += group;
    if (part->listen != 0) part->listen += group;
    size_t used = strlen(part->data_dir);
    snprintf(part->data_dir + used, sizeof part->data_dir - used, CONFIG_GROUP_DIR, group);
}

// Earlier releases knew only comments with ;, and took everything else for a part of the name. A node
// that has its data under such a name must still find it.
static bool has_data_there(const char *text, char value[CONFIG_LINE_BYTES]) {
    char file[CONFIG_LINE_BYTES + 16];
    snprintf(value, CONFIG_LINE_BYTES, "%.*s", (int)config_before_comment(text, ";"), text);
    snprintf(file, sizeof file, "%s/hard-state", value);
    return value[0] != 0 && access(file, F_OK) == 0;
}

// The pods of a StatefulSet differ only in the number at the end of their names.
static const char *id_of_name(const char *text, const char *value) {
    const char *hyphen = strrchr(value, '-');
    bool is_variable = text[text[0] == '"'] == '$';
    return is_variable && hyphen != NULL && hyphen != value ? hyphen + 1 : value;
}

// That was the default of release 0.8.0.
static bool refuse_guessed_budget(const struct config_key *key, const char *value,
                                  char why[CONFIG_WHY_BYTES]) {
    if (key != config_find("wal", "write_budget") || strcasecmp(value, "auto") != 0) return false;
    snprintf(why, CONFIG_WHY_BYTES,
             "a node no longer guesses its budget, so remove this line. If the disk has an IOPS "
             "limit, write a number a little below it instead: conclave qualify suggests one");
    return true;
}

static bool store_value(void *config, const struct config_key *key, const char *text,
                        char why[CONFIG_WHY_BYTES]) {
    static_assert(ROUTES_TEXT_BYTES <= CONFIG_WHY_BYTES, "both write to `why`");
    char value[CONFIG_LINE_BYTES];
    bool is_path = key == config_find("node", "data_dir");
    return ((is_path && has_data_there(text, value)) ||
            config_read_value(key, text, is_path, value, why, CONFIG_WHY_BYTES)) &&
           !routes_refuse_value(key, value, why) && !refuse_guessed_budget(key, value, why) &&
           config_set(config, key,
                      key == config_find("node", "id") ? id_of_name(text, value) : value, why,
                      CONFIG_WHY_BYTES);
}

bool config_parse(struct config *config, const char *name, const char *text, size_t bytes,
                  struct config_errors *errors) {
    struct config_reader reader = {.table.store = store_value,
                                   .config = config,
                                   .lines = config->line,
                                   .errors = errors,
                                   .name = name,
                                   .text = text,
                                   .bytes = bytes};
    reader.table.keys = config_keys(&reader.table.count);
    config_defaults(config);
    memset(errors, 0, sizeof *errors);
    bool readable = config_read_lines(&reader);
    if (config_key_line(config, "security", "pre_shared") == 0) // nothing else could identify it
        config->security.pre_shared =
            config->security.secret[0] != 0 && config->security.credentials[0] == 0;
    config_derive(config);
    if (readable) config_check(&reader);
    return errors->count == 0;
}

bool config_read(struct config *config, const char *path, struct config_errors *errors) {
    struct config_reader reader = {.errors = errors, .name = path};
    memset(errors, 0, sizeof *errors);
    size_t bytes;
    char *text = config_load(&reader, &bytes);
    if (text != NULL && config_parse(config, path, text, bytes, errors)) {
        config_resolve_key_file(&reader, "security", "secret", config->security.secret);
        config_resolve_key_file(&reader, "security", "credentials", config->security.credentials);
        config_resolve_key_file(&reader, "consensus", "key", config->consensus.key);
    }
    free(text);
    return errors->count == 0;
}

// ---------------------------------------------------------------- printing

void config_print(const struct config *config, FILE *out) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    const char *section = "";
    for (uint32_t i = 0; i < count; i++) {
        char text[CONFIG_EAL_BYTES];
        config_get(config, &keys[i], text, sizeof text);
        if (text[0] != 0 && config_key_applies(config, &keys[i]))
            config_print_key(&keys[i], text, &section, out);
    }
}

static int compare_ids(const void *a, const void *b) {
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

static int compare_names(const void *a, const void *b) {
    const struct identity *one = a, *other = b;
    return memcmp(one->name, other->name, sizeof one->name);
}

// Sorts the names, because their order does not matter.
static void list_identities(const struct identity *names, uint32_t count,
                            char text[CONFIG_PATH_BYTES]) {
    struct identity sorted[NODE_ADMINISTRATORS_MAX];
    size_t used = 0;
    qsort(memcpy(sorted, names, count * sizeof *names), count, sizeof *names, compare_names);
    text[0] = 0;
    for (uint32_t i = 0; i < count && used < CONFIG_PATH_BYTES; i++)
        used += (size_t)snprintf(text + used, CONFIG_PATH_BYTES - used, "%s%.*s", i > 0 ? "," : "",
                                 sorted[i].name_length, sorted[i].name);
}

// The lines have no " = ", because older clients fail their check if such a line differs. A value that is long,
// or not plain text, is replaced by its hash.
static size_t add_security_setting(const struct config *config, const struct config_key *key,
                                   char *text, size_t bytes) {
    char value[CONFIG_PATH_BYTES];
    const struct node_security *node = &config->node.security;
    if (strcmp(key->name, "administrators") == 0)
        list_identities(node->administrators, node->administrator_count, value);
    else if (strcmp(key->name, "gateways") == 0)
        list_identities(node->gateways, node->gateway_count, value);
    else if (strcmp(key->name, "pre_shared") == 0 || strcmp(key->name, "uri_prefix") == 0)
        config_get(config, key, value, sizeof value);
    else
        return 0;
    bool plain = strlen(value) <= 80;
    for (const char *c = value; *c != 0; c++) plain &= *c >= ' ' && *c <= '~' && *c != '=';
    if (!plain)
        snprintf(value, sizeof value, "a text with the hash %016" PRIx64,
                 wire_name_hash(value, (uint32_t)strlen(value)));
    return (size_t)snprintf(text, bytes, "\n[security] %s: %s", key->name,
                            value[0] != 0 ? value : "not set");
}

// Of [cluster] nodes only the ids count, because nodes can know each other by different names.
void config_shared_settings(const struct config *config, char *text, size_t bytes) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    uint16_t ids[RAFT_NODES_MAX] = {0};
    for (uint32_t i = 0; i < config->node.node_count; i++) ids[i] = config->node.nodes[i].id;
    qsort(ids, config->node.node_count, sizeof *ids, compare_ids);
    size_t used = (size_t)snprintf(text, bytes, "[cluster] nodes =");
    for (uint32_t i = 0; i < config->node.node_count && used < bytes; i++)
        used += (size_t)snprintf(text + used, bytes - used, "%s %u", i > 0 ? "," : "", ids[i]);
    for (const struct config_key *key = keys; key < keys + count && used < bytes; key++) {
        bool shared = strcmp(key->section, "raft") == 0 || strcmp(key->section, "limits") == 0 ||
                      strcmp(key->name, "groups") == 0 || strcmp(key->name, "durability") == 0 ||
                      (config->consensus.bft && strcmp(key->name, "turn") == 0);
        if (!shared || strcmp(key->name, "profile") == 0)
            continue; // the profile only sets other keys
        char value[32];
        config_get(config, key, value, sizeof value);
        used += (size_t)snprintf(text + used, bytes - used, "\n[%s] %s = %s", key->section,
                                 key->name, value);
    }
    for (const struct config_key *key = keys; key < keys + count && used < bytes; key++)
        if (config_is_secure(config) && strcmp(key->section, "security") == 0)
            used += add_security_setting(config, key, text + used, bytes - used);
}
