// Settings that are allowed, but probably less protected than their author thinks.
#include <glib.h>

#include "common/metrics.h"
#include "logging.h"
#include "program/configuration.h"

static void warn_if_empty(const struct configuration *configuration, const char *section,
                          const char *name, const char *consequence) {
    const struct config_key *key = config_find_in(&configuration_table, section, name);
    const char *value = (const char *)configuration + key->offset;
    if (configuration->lines[key - configuration_table.keys] == 0 || value[0] != 0) return;
    own_warning_set(WARNING_EMPTY_SETTING, true);
    log_line(LEVEL_WARNING, "[%s] %s is empty, so %s. Set it, or leave the line out", section, name,
             consequence);
}

static void warn_of_listener(const struct configuration *configuration, const char *section,
                             const struct listen_address *listener) {
    const struct host_port *address = &listener->address;
    bool wants_certificates =
        configuration->tls.client_authority[0] != 0 && configuration->tls.requires_certificate;
    bool is_secure = configuration->security.credentials[0] != 0;
    if (!configuration_admits_anybody(configuration, listener)) return;
    if (wants_certificates) {
        own_warning_set(WARNING_LISTENER_WITHOUT_TLS, true);
        log_line(LEVEL_WARNING,
                 "[%s] listen: port %u of %s has no TLS, so it serves all keys without the "
                 "certificate that [tls] requires. For probes and metrics, use [status] listen",
                 section, address->port, address->host);
    } else if (is_secure && !listen_address_is_loopback(listener)) {
        own_warning_set(WARNING_LISTENER_OPEN, true);
        log_line(LEVEL_WARNING,
                 "[%s] listen: whoever reaches port %u of %s acts with the gateway's credentials. "
                 "Require certificates with [tls] client_authority, or set [users] identity = "
                 "client",
                 section, address->port, address->host);
    }
}

// ZooKeeper's protocol has no login before its session begins.
static void warn_of_missing_login(const struct configuration *configuration) {
    const struct listen_list *listeners = &configuration->ports[REGISTRY_ZOOKEEPER].listeners;
    if (configuration->security.credentials[0] == 0 || configuration->users.as_gateway) return;
    for (uint32_t i = 0; i < listeners->count; i++) {
        const struct listen_address *listener = &listeners->items[i];
        if (listener->with_tls && configuration->tls.client_authority[0] != 0) continue;
        log_line(LEVEL_WARNING,
                 "[zookeeper] listen: port %u of %s refuses all clients, because they can log in "
                 "only with a certificate. Use TLS with [tls] client_authority, or set [users] "
                 "identity = gateway",
                 listener->address.port, listener->address.host);
    }
}

// Without a prefix, Redis' clients see all keys anyway. One that is set should separate them.
static void warn_of_common_keys(const struct configuration *configuration) {
    if (configuration_overlaps(configuration, REGISTRY_REDIS, REGISTRY_ZOOKEEPER))
        log_line(
            LEVEL_WARNING,
            "[redis] prefix overlaps [zookeeper] prefix, so Redis' clients can read and change "
            "the data of nodes, whatever their ACLs say. Change one of them");
    if (configuration_overlaps(configuration, REGISTRY_REDIS, REGISTRY_CONSUL))
        log_line(LEVEL_WARNING,
                 "[redis] prefix overlaps [consul] prefix, so Redis' clients can read and change "
                 "Consul's entries, and end their locks. Change one of them");
}

void configuration_warn(const struct configuration *configuration) {
    warn_if_empty(configuration, "mirror", "prefix", "clients are not kept from other keys");
    warn_if_empty(configuration, "mirror", "data_dir", "a restart loses the history of keys");
    if (configuration_serves(configuration, REGISTRY_REDIS))
        warn_if_empty(configuration, "redis", "prefix", "Redis' clients see the keys of others");
    EACH_PROTOCOL(protocol) {
        const struct listen_list *listeners = &configuration->ports[protocol].listeners;
        for (uint32_t i = 0; i < listeners->count; i++)
            warn_of_listener(configuration, registry_protocols[protocol].name,
                             &listeners->items[i]);
    }
    warn_of_missing_login(configuration);
    warn_of_common_keys(configuration);
}
