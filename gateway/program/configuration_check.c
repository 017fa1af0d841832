// Checks the lists of addresses, and values that are wrong together.
#include <glib.h>

#include "conclave.h"
#include "program/configuration.h"

static uint32_t line_of(const struct config_reader *reader, const char *section, const char *name) {
    return reader->lines[config_find_in(&reader->table, section, name) - reader->table.keys];
}

#define REFUSE(reader, section, name, ...)                                                         \
    config_error(reader, line_of(reader, section, name), section, name, __VA_ARGS__)

// ---------------------------------------------------------------- addresses

// It also removes the blanks around the commas of the list itself.
static char **split_list(char list[CONFIGURATION_LIST_BYTES]) {
    char **items = g_strsplit(list, ",", -1);
    for (char **item = items; *item != NULL; item++) g_strstrip(*item);
    g_autofree char *joined = g_strjoinv(",", items);
    strncpy(list, joined, CONFIGURATION_LIST_BYTES - 1);
    return items;
}

// Returns what follows one of the protocol's schemes, or all of it.
static const char *after_scheme(const char *text, enum registry_protocol protocol, bool *with_tls) {
    for (int tls = 0; tls <= 1; tls++) {
        g_autofree char *start =
            g_strconcat(registry_protocols[protocol].schemes[tls], "://", NULL);
        if (!g_str_has_prefix(text, start)) continue;
        *with_tls = tls;
        return text + strlen(start);
    }
    return text;
}

static void check_endpoints(struct config_reader *reader) {
    struct configuration *configuration = reader->config;
    g_auto(GStrv) items = split_list(configuration->cluster.endpoints);
    struct host_port address;
    for (size_t i = 0; items[i] != NULL; i++) {
        if (i < CONCLAVE_ENDPOINTS_MAX && host_port_parse(items[i], &address) == HOST_PORT_GOOD)
            continue;
        REFUSE(reader, "cluster", "endpoints",
               "\"%.60s\" is %s; allowed: 1 to %u nodes of Conclave as HOST:PORT, separated by "
               "commas",
               items[i], i < CONCLAVE_ENDPOINTS_MAX ? "not a node" : "one node too many",
               CONCLAVE_ENDPOINTS_MAX);
        return;
    }
}

// Only a listener can have port 0.
static bool parse_listener(const char *item, enum registry_protocol protocol,
                           struct listen_address *listener) {
    g_autofree char *text = g_strdup(after_scheme(item, protocol, &listener->with_tls));
    bool any_port = g_str_has_suffix(text, ":0");
    if (any_port) text[strlen(text) - 1] = '1';
    if (host_port_parse(text, &listener->address) != HOST_PORT_GOOD) return false;
    if (any_port) listener->address.port = 0;
    return true;
}

bool listen_address_is_loopback(const struct listen_address *listener) {
    return g_ascii_strcasecmp(listener->address.host, "localhost") == 0 ||
           endpoint_is_loopback(host_port_literal(&listener->address));
}

bool configuration_admits_anybody(const struct configuration *configuration,
                                  const struct listen_address *listener) {
    const bool has_logins =
        configuration->security.credentials[0] != 0 && !configuration->users.as_gateway;
    return !has_logins && !(listener->with_tls && configuration->tls.client_authority[0] != 0 &&
                            configuration->tls.requires_certificate);
}

// Why a listener for keys must not be on the network, or NULL.
static const char *find_exposure(const struct configuration *configuration,
                                 const struct listen_address *listener) {
    const bool is_secure = configuration->security.credentials[0] != 0;
    if (listen_address_is_loopback(listener)) return NULL;
    if (is_secure && !listener->with_tls && !configuration->security.without_tls)
        return "would open a secure cluster to the network without encryption; set [tls] "
               "certificate and key, or allow it with [security] without_tls = on";
    if (configuration->security.is_open || !configuration_admits_anybody(configuration, listener))
        return NULL;
    return is_secure ? "would let anybody act as the gateway; require certificates with [tls] "
                       "client_authority, or allow it with [security] open = on or --open"
                     : "would serve all keys to anybody on the network; set [security] "
                       "credentials, or allow it with [security] open = on or --open";
}

struct service_settings {
    const char *section;
    enum registry_protocol protocol; // whose schemes it has
    struct port_settings *ports;
    bool has_no_keys; // so it needs no TLS
};

// The address has so many ports.
static bool ports_overlap(const struct port_settings *settings, const struct host_port *address,
                          uint32_t ports) {
    for (uint32_t i = 0; i < settings->listeners.count; i++) {
        const struct host_port *other = &settings->listeners.items[i].address;
        if (address->port != 0 && strcmp(address->host, other->host) == 0 &&
            address->port < other->port + settings->instances &&
            other->port < address->port + ports)
            return true;
    }
    return false;
}

// The section of another protocol that has one of its ports, or NULL.
static const char *find_rival(const struct configuration *all, const struct port_settings *own,
                              const struct host_port *address) {
    EACH_PROTOCOL(other) {
        if (&all->ports[other] != own && ports_overlap(&all->ports[other], address, own->instances))
            return registry_protocols[other].name;
    }
    return NULL;
}

// Returns what is wrong, or NULL. The caller frees it.
static char *add_listener(struct configuration *configuration,
                          const struct service_settings *service, const char *item) {
    struct port_settings *ports = service->ports;
    const char *const *schemes = registry_protocols[service->protocol].schemes;
    struct listen_address listener = {.with_tls = configuration->tls.certificate[0] != 0 &&
                                                  !service->has_no_keys};
    if (ports->listeners.count == CONFIGURATION_LISTENERS_MAX)
        return g_strdup(
            "is one address too many; use 0.0.0.0 or [::] for all addresses of this machine");
    if (!parse_listener(item, service->protocol, &listener))
        return g_strdup_printf(
            "is not an address with a port; allowed: HOST:PORT or [IPV6]:PORT, also after "
            "%s:// or %s://, separated by commas; or off",
            schemes[false], schemes[true]);
    if (listener.address.port + ports->instances - 1 > UINT16_MAX)
        return g_strdup("leaves too few ports for [redis] instances; use a lower one");
    const char *rival = find_rival(configuration, ports, &listener.address);
    if (rival != NULL)
        return g_strdup_printf("needs a port of [%s] listen; change one of them", rival);
    if (ports != &configuration->ports[REGISTRY_ETCD] &&
        ports_overlap(ports, &listener.address, ports->instances))
        return g_strdup_printf("overlaps the ports of an earlier address; %s",
                               ports->instances > 1 ? "name only the port of the first instance"
                                                    : "leave it out");
    if (listener.with_tls && configuration->tls.certificate[0] == 0)
        return g_strdup("needs [tls] certificate and key");
    ports->listeners.items[ports->listeners.count++] = listener;
    return service->has_no_keys ? NULL : g_strdup(find_exposure(configuration, &listener));
}

// False: the service is off.
static bool check_service(struct config_reader *reader, struct service_settings service) {
    if (g_ascii_strcasecmp(service.ports->listen, "off") == 0) return false;
    g_auto(GStrv) items = split_list(service.ports->listen);
    for (char **item = items; *item != NULL; item++) {
        g_autofree char *problem = add_listener(reader->config, &service, *item);
        if (problem != NULL)
            REFUSE(reader, service.section, "listen", "\"%.60s\" %s", *item, problem);
    }
    return true;
}

static void check_listeners(struct config_reader *reader) {
    struct configuration *all = reader->config;
    g_autoptr(GString) others = g_string_new("");
    bool serves = false;
    EACH_PROTOCOL(protocol) {
        const char *section = registry_protocols[protocol].name;
        serves |= check_service(
            reader, (struct service_settings){section, protocol, &all->ports[protocol]});
        if (protocol != REGISTRY_ETCD) g_string_append_printf(others, ", or [%s] listen", section);
    }
    check_service(reader, (struct service_settings){"status", REGISTRY_ETCD, &all->status,
                                                    .has_no_keys = true});
    if (!serves)
        REFUSE(reader, "etcd", "listen", "is off, so the gateway would serve nobody; set it%s",
               others->str);
}

bool listen_list_has(const struct listen_list *list, bool with_tls) {
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i].with_tls == with_tls) return true;
    return false;
}

static bool parse_url(const char *text, enum registry_protocol protocol,
                      struct listen_address *url) {
    const char *rest = after_scheme(text, protocol, &url->with_tls);
    return rest != text && host_port_parse(rest, &url->address) == HOST_PORT_GOOD;
}

static void check_etcd_advertise(struct config_reader *reader) {
    struct port_settings *ports = &((struct configuration *)reader->config)->ports[REGISTRY_ETCD];
    g_auto(GStrv) items = split_list(ports->advertise);
    for (char **item = items; *item != NULL; item++) {
        struct listen_address other;
        if (!parse_url(*item, REGISTRY_ETCD, item == items ? &ports->advertised : &other))
            REFUSE(reader, "etcd", "advertise",
                   "\"%.60s\" is not a URL; allowed: http://HOST:PORT or https://HOST:PORT, "
                   "separated by commas",
                   *item);
    }
}

// All protocols but etcd's have one URL.
static void check_advertise(struct config_reader *reader, enum registry_protocol protocol) {
    struct port_settings *ports = &((struct configuration *)reader->config)->ports[protocol];
    struct listen_address *url = &ports->advertised;
    const char *text = ports->advertise, *section = registry_protocols[protocol].name,
               *const *schemes = registry_protocols[protocol].schemes;
    if (text[0] == 0 || ports->listeners.count == 0) return;
    if (strchr(text, ',') != NULL || !parse_url(text, protocol, url))
        REFUSE(reader, section, "advertise",
               "\"%.60s\" is not one URL; allowed: %s://HOST:PORT or %s://HOST:PORT, of "
               "this gateway only",
               text, schemes[false], schemes[true]);
    else if (host_port_literal(&url->address) != 0 &&
             !endpoint_is_unicast(host_port_literal(&url->address)))
        REFUSE(reader, section, "advertise",
               "is a wildcard or the like; name the address at which clients reach this gateway");
    else if (!listen_list_has(&ports->listeners, url->with_tls))
        REFUSE(reader, section, "advertise", "needs the scheme of [%s] listen, which is %s://",
               section, schemes[!url->with_tls]);
    else if (url->address.port + ports->instances - 1 > UINT16_MAX)
        REFUSE(reader, section, "advertise",
               "leaves too few ports for [redis] instances; use a lower one");
}

// Anything else would never equal what a browser sends.
static bool is_origin(const char *text) {
    g_autoptr(GUri) uri = g_uri_parse(text, G_URI_FLAGS_ENCODED, NULL);
    if (uri == NULL || g_uri_get_host(uri) == NULL || g_uri_get_host(uri)[0] == 0) return false;
    const char *scheme = g_uri_get_scheme(uri);
    int usual_port = strcmp(scheme, "http") == 0 ? 80 : strcmp(scheme, "https") == 0 ? 443 : 0;
    return g_str_is_ascii(text) && strpbrk(strstr(text, "://") + 3, "/?#@* ") == NULL &&
           g_uri_get_port(uri) != usual_port;
}

static void check_origins(struct config_reader *reader) {
    g_auto(GStrv) items = split_list(((struct configuration *)reader->config)->etcd.origins);
    for (char **item = items; *item != NULL; item++)
        if (strcmp(*item, "*") != 0 && !is_origin(*item))
            REFUSE(reader, "etcd", "origins",
                   "\"%.60s\" is not an origin; allowed: SCHEME://HOST, with :PORT unless it is "
                   "the usual one and without a path, or *",
                   *item);
}

// ---------------------------------------------------------------- the rest

// A [tls] section must never leave a listener open by mistake.
static void check_tls(struct config_reader *reader) {
    const struct configuration *configuration = reader->config;
    bool has_certificate = configuration->tls.certificate[0] != 0;
    bool has_authority = configuration->tls.client_authority[0] != 0;
    if (has_certificate && configuration->tls.key[0] == 0)
        REFUSE(reader, "tls", "certificate", "needs [tls] key, which may name the same file");
    if (!has_certificate && configuration->tls.key[0] != 0)
        REFUSE(reader, "tls", "key", "needs [tls] certificate");
    if (!has_certificate && has_authority)
        REFUSE(reader, "tls", "client_authority", "needs [tls] certificate and key");
    if (!has_authority && line_of(reader, "tls", "client_certificates") != 0)
        REFUSE(reader, "tls", "client_certificates", "needs [tls] client_authority");
}

static void check_zookeeper(struct config_reader *reader) {
    const struct configuration *configuration = reader->config;
    const char *super_user = configuration->zookeeper.super_user;
    if (!g_str_has_suffix(configuration->zookeeper.prefix, "/"))
        REFUSE(reader, "zookeeper", "prefix", "must end with a slash, as in zookeeper/");
    if (configuration->zookeeper.min_timeout_ns > configuration->zookeeper.max_timeout_ns)
        REFUSE(reader, "zookeeper", "min_timeout",
               "is more than [zookeeper] max_timeout; lower it, or raise that");
    if (super_user[0] != 0 &&
        !g_regex_match_simple("^(digest:[^:]*:[A-Za-z0-9+/]{27}=|x509:.*=.*)$", super_user, 0, 0))
        REFUSE(reader, "zookeeper", "super_user",
               "is no id; allowed: digest:NAME:HASH, with the SHA-1 of NAME:PASSWORD in base64, or "
               "x509:SUBJECT");
}

bool configuration_overlaps(const struct configuration *configuration, enum registry_protocol one,
                            enum registry_protocol other) {
    const char *const prefixes[REGISTRY_PROTOCOLS] = {
        [REGISTRY_ETCD] = "",
        [REGISTRY_REDIS] = configuration->redis.prefix,
        [REGISTRY_ZOOKEEPER] = configuration->zookeeper.prefix,
        [REGISTRY_CONSUL] = configuration->consul.prefix};
    size_t common = MIN(strlen(prefixes[one]), strlen(prefixes[other]));
    return configuration_serves(configuration, one) && configuration_serves(configuration, other) &&
           common > 0 && memcmp(prefixes[one], prefixes[other], common) == 0;
}

static bool has_only(const char *text, const char *letters) {
    return text[strspn(text, letters)] == 0;
}

// ZooKeeper's protocol also keeps records beside its keys, so each would delete the other's.
static void check_consul(struct config_reader *reader) {
    const struct configuration *configuration = reader->config;
    if (!g_str_has_suffix(configuration->consul.prefix, "/"))
        REFUSE(reader, "consul", "prefix", "must end with a slash, as in consul/");
    else if (configuration_overlaps(configuration, REGISTRY_CONSUL, REGISTRY_ZOOKEEPER))
        REFUSE(reader, "consul", "prefix", "overlaps [zookeeper] prefix; change one of them");
    if (!has_only(configuration->consul.datacenter, G_CSET_a_2_z G_CSET_DIGITS "-_"))
        REFUSE(reader, "consul", "datacenter", "may have only small letters, digits, '-' and '_'");
    if (!g_utf8_validate(configuration->consul.node, -1, NULL))
        REFUSE(reader, "consul", "node", "is not valid UTF-8, which Consul's clients need");
    g_auto(GStrv) hosts = split_list(((struct configuration *)reader->config)->consul.hosts);
    for (char **host = hosts; *host != NULL; host++)
        if (strpbrk(*host, ":/ ") != NULL)
            REFUSE(reader, "consul", "hosts",
                   "\"%.60s\" is no host name; allowed: names without a scheme and a port, or *",
                   *host);
}

void configuration_check(struct config_reader *reader) {
    const struct configuration *configuration = reader->config;
    check_endpoints(reader);
    check_listeners(reader);
    check_etcd_advertise(reader);
    EACH_PROTOCOL(protocol) {
        if (protocol != REGISTRY_ETCD) check_advertise(reader, protocol);
    }
    check_origins(reader);
    check_tls(reader);
    check_zookeeper(reader);
    check_consul(reader);
    if (!g_utf8_validate(configuration->etcd.name, -1, NULL))
        REFUSE(reader, "etcd", "name", "is not valid UTF-8, which etcd's clients need");
    if (!has_only(configuration->redis.master_name, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "-._"))
        REFUSE(reader, "redis", "master_name", "may have only letters, digits, '-', '.' and '_'");
}
