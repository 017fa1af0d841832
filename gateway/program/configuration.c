// The table of the gateway's keys. See configuration.h.
#include "program/configuration.h"

#include <glib.h>

#include "base.h"

#define FIELD(member)                                                                              \
    .offset = offsetof(struct configuration, member),                                              \
    .width = sizeof(((struct configuration *)0)->member)

#define TEXT_AT(section, name, member, default)                                                    \
    {                                                                                              \
        section, name, CONFIG_KIND_TEXT, FIELD(member),                                            \
            .fallback = (default), .min = sizeof(default) > 1,                                     \
            .max = sizeof(((struct configuration *)0)->member) - 1                                 \
    }
#define TEXT(section, name, default) TEXT_AT(#section, #name, section.name, default)

#define PORTS(section, protocol, default)                                                          \
    TEXT_AT(#section, "listen", ports[protocol].listen, default),                                  \
        TEXT_AT(#section, "advertise", ports[protocol].advertise, "")

#define RANGE(section, name, kind, member, default, least, most)                                   \
    {                                                                                              \
        G_STRINGIFY(section), name, CONFIG_KIND_##kind, FIELD(section.member),                     \
            .fallback = (default), .min = (least), .max = (most)                                   \
    }

#define HOUR_NS (3600 * SECOND_NS)
#define GIB     (1024 * MIB)

static const struct config_key keys[] = {
    TEXT(cluster, endpoints, "127.0.0.1:7100"),
    RANGE(cluster, "id", CLUSTER, id, NULL, 1, UINT64_MAX),
    RANGE(cluster, "timeout", DURATION, timeout_ns, "5s", 100 * MS_NS, 60 * SECOND_NS),

    TEXT(security, credentials, ""),
    {"security", "without_tls", CONFIG_KIND_CHOICE, FIELD(security.without_tls), .fallback = "off",
     .choices = {"off", "on"}},
    {"security", "open", CONFIG_KIND_CHOICE, FIELD(security.is_open), .fallback = "off",
     .choices = {"off", "on"}},

    TEXT(mirror, prefix, ""),
    TEXT(mirror, data_dir, ""),
    RANGE(mirror, "history", SIZE, history_bytes, "256MiB", MIB, 1024 * GIB),

    PORTS(etcd, REGISTRY_ETCD, "127.0.0.1:2379"),
    TEXT(etcd, name, ""),
    TEXT(etcd, origins, ""),
    RANGE(etcd, "progress", DURATION, progress_ns, "600s", 100 * MS_NS, HOUR_NS),
    // A commit has at most 1024 guards and actions.
    RANGE(etcd, "txn_operations", NUMBER, txn_operations, "128", 1, 1024),

    PORTS(redis, REGISTRY_REDIS, "off"),
    TEXT(redis, master_name, "mymaster"),
    {"redis", "instances", CONFIG_KIND_NUMBER, FIELD(ports[REGISTRY_REDIS].instances),
     .fallback = "1", .min = 1, .max = CONFIGURATION_INSTANCES_MAX},
    TEXT(redis, prefix, ""),
    {"redis", "flush", CONFIG_KIND_CHOICE, FIELD(redis.allows_flush), .fallback = "off",
     .choices = {"off", "on"}},
    RANGE(redis, "script_time", DURATION, script_ns, "100ms", 5 * MS_NS, 5 * SECOND_NS),
    // The least holds the arguments of the largest request.
    RANGE(redis, "script_memory", SIZE, script_bytes, "64MiB", 16 * MIB, GIB),

    PORTS(zookeeper, REGISTRY_ZOOKEEPER, "off"),
    TEXT(zookeeper, prefix, "zookeeper/"),
    RANGE(zookeeper, "min_timeout", DURATION, min_timeout_ns, "4s", 400 * MS_NS, HOUR_NS),
    RANGE(zookeeper, "max_timeout", DURATION, max_timeout_ns, "40s", 400 * MS_NS, HOUR_NS),
    // The default is ZooKeeper's jute.maxbuffer. The most leaves room for a long name in the value.
    RANGE(zookeeper, "packet", SIZE, packet_bytes, "1MiB", 4 * KIB, 1500 * KIB),
    RANGE(zookeeper, "container_check", DURATION, sweep_ns, "60s", 100 * MS_NS, 24 * HOUR_NS),
    TEXT(zookeeper, super_user, ""),
    {"zookeeper", "wrap_sequences", CONFIG_KIND_CHOICE, FIELD(zookeeper.wraps_sequences),
     .fallback = "off", .choices = {"off", "on"}},

    PORTS(consul, REGISTRY_CONSUL, "off"),
    TEXT(consul, prefix, "consul/"),
    TEXT(consul, node, ""),
    TEXT(consul, datacenter, "dc1"),
    TEXT(consul, hosts, ""),
    // The defaults are Consul's kv_max_value_size and session_ttl_min.
    RANGE(consul, "body", SIZE, body_bytes, "512KiB", 4 * KIB, 1500 * KIB),
    RANGE(consul, "min_ttl", DURATION, min_ttl_ns, "10s", SECOND_NS, 24 * HOUR_NS),
    {"consul", "host_check", CONFIG_KIND_CHOICE, FIELD(consul.checks_host), .fallback = "off",
     .choices = {"off", "on"}},

    RANGE(service, "ttl", DURATION, ttl_ns, "5s", 2 * SECOND_NS, 600 * SECOND_NS),
    RANGE(service, "history_timeout", DURATION, history_ns, "60s", 0, HOUR_NS),

    TEXT(status, listen, "off"),

    TEXT(tls, certificate, ""),
    TEXT(tls, key, ""),
    TEXT(tls, client_authority, ""),
    {"tls", "client_certificates", CONFIG_KIND_CHOICE, FIELD(tls.requires_certificate),
     .fallback = "required", .choices = {"optional", "required"}},

    {"users", "identity", CONFIG_KIND_CHOICE, FIELD(users.as_gateway), .fallback = "client",
     .choices = {"client", "gateway"}},
    RANGE(users, "limit", NUMBER, limit, "256", 1, 65536),
    RANGE(users, "operations", NUMBER, operations, "512", 64, 4096),
    RANGE(users, "idle", DURATION, idle_ns, "300s", SECOND_NS, HOUR_NS),

    RANGE(limits, "connections", NUMBER, connections, "16384", 1, 1000000),
    RANGE(limits, "streams", NUMBER, streams, "16384", 1, 1000000),
    // A quarter of the least holds the largest request.
    RANGE(limits, "buffers", SIZE, buffer_bytes, "512MiB", 64 * MIB, 1024 * GIB),
    RANGE(limits, "handshake", DURATION, handshake_ns, "60s", 100 * MS_NS, HOUR_NS),
    RANGE(limits, "keepalive", DURATION, keepalive_ns, "60s", 2 * SECOND_NS, HOUR_NS),
};
G_STATIC_ASSERT(G_N_ELEMENTS(keys) <= CONFIGURATION_KEYS_MAX);

static bool is_path(const struct config_key *key) {
    return key->width == CONFIG_PATH_BYTES;
}

// A template with an unset variable writes an empty value. That must not turn a protection off.
static bool set_value(void *configuration, const struct config_key *key, const char *value,
                      char why[CONFIG_WHY_BYTES]) {
    bool protects = strcmp(key->section, "tls") == 0 || strcmp(key->section, "security") == 0;
    if (value[0] != 0 || !protects || !is_path(key))
        return config_set_plain(configuration, key, value, why, CONFIG_WHY_BYTES);
    g_strlcpy(why, "is empty; name a file, or leave the setting out to do without this protection",
              CONFIG_WHY_BYTES);
    return false;
}

static bool take_value(void *configuration, const struct config_key *key, const char *text,
                       char why[CONFIG_WHY_BYTES]) {
    char value[CONFIG_LINE_BYTES];
    bool has_variables = is_path(key) || key->width == CONFIGURATION_LIST_BYTES; // of addresses
    return config_read_value(key, text, has_variables, value, why, CONFIG_WHY_BYTES) &&
           set_value(configuration, key, value, why);
}

const struct config_table configuration_table = {keys, G_N_ELEMENTS(keys), take_value};

static void set_defaults(struct configuration *configuration) {
    char why[CONFIG_WHY_BYTES];
    memset(configuration, 0, sizeof *configuration);
    EACH_PROTOCOL(protocol) {
        configuration->ports[protocol].instances = 1;
    }
    configuration->status.instances = 1;
    for (const struct config_key *key = keys; key < keys + G_N_ELEMENTS(keys); key++)
        if (key->fallback != NULL &&
            !config_set_plain(configuration, key, key->fallback, why, sizeof why))
            g_assert_not_reached();
}

static bool read_file(struct config_reader *reader, const struct configuration_source *source) {
    char *loaded = source->text == NULL ? config_load(reader, &reader->bytes) : NULL;
    reader->text = source->text != NULL ? source->text : loaded;
    bool readable = reader->text != NULL && config_read_lines(reader);
    free(loaded);
    for (const struct config_key *key = keys; key < keys + G_N_ELEMENTS(keys); key++)
        if (is_path(key) && key != config_find_in(&reader->table, "mirror", "data_dir"))
            config_resolve_path(reader, key->section, key->name,
                                G_STRUCT_MEMBER_P(reader->config, key->offset));
    return readable;
}

static void apply_flag(struct config_reader *reader, const struct flag *flag) {
    const struct config_key *key = config_find_in(&reader->table, flag->section, flag->key);
    char why[CONFIG_WHY_BYTES];
    if (flag->value == NULL) return;
    reader->lines[key - keys] = 0;
    if (!set_value(reader->config, key, flag->value, why))
        config_error(reader, 0, key->section, key->name, "%s", why);
}

bool configuration_read(struct configuration *configuration,
                        const struct configuration_source *source, struct config_errors *errors) {
    struct config_reader reader = {.table = configuration_table,
                                   .config = configuration,
                                   .lines = configuration->lines,
                                   .errors = errors,
                                   .name = source->path != NULL ? source->path : "conclave-gateway",
                                   .bytes = source->bytes};
    set_defaults(configuration);
    errors->count = 0;
    if (source->path != NULL && !read_file(&reader, source)) return false;
    for (size_t i = 0; i < source->flag_count; i++) apply_flag(&reader, &source->flags[i]);
    if (reader.bad == 0) configuration_check(&reader); // one mistake causes only one error
    return errors->count == 0;
}

// [etcd] is on by default, so it is always shown.
static bool applies(const struct configuration *configuration, const struct config_key *key) {
    EACH_PROTOCOL(protocol) {
        if (strcmp(key->section, registry_protocols[protocol].name) == 0)
            return protocol == REGISTRY_ETCD || configuration_serves(configuration, protocol);
    }
    if (strcmp(key->section, "status") == 0) return configuration->status.listeners.count > 0;
    if (key->fallback == NULL) return config_number(configuration, key) != 0;
    return key->offset != offsetof(struct configuration, tls.requires_certificate) ||
           configuration->tls.client_authority[0] != 0;
}

void configuration_print(const struct configuration *configuration, FILE *out) {
    const char *section = "";
    for (const struct config_key *key = keys; key < keys + G_N_ELEMENTS(keys); key++) {
        char value[CONFIG_LINE_BYTES];
        config_get_plain(configuration, key, value, sizeof value);
        if (value[0] != 0 && applies(configuration, key))
            config_print_key(key, value, &section, out);
    }
}
