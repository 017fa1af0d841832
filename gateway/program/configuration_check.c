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

struct schemes {
    const char *plain, *with_tls;
};
static const struct schemes etcd_schemes = {"http://", "https://"},
                            redis_schemes = {"redis://", "rediss://"},
                            zookeeper_schemes = {"zk://", "zks://"};

// Returns what follows one of the schemes, or all of it.
static const char *after_scheme(const char *text, struct schemes schemes, bool *with_tls) {
    if (g_str_has_prefix(text, schemes.plain))
        *with_tls = false;
    else if (g_str_has_prefix(text, schemes.with_tls))
        *with_tls = true;
    else
        return text;
    return strchr(text, '/') + 2;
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
static bool parse_listener(const char *item, struct schemes schemes,
                           struct listen_address *listener) {
    g_autofree char *text = g_strdup(after_scheme(item, schemes, &listener->with_tls));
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

struct service_settings {
    const char *section;
    struct schemes schemes;
    char *listen;
    struct listen_list *listeners;
    uint32_t ports;   // of each address
    bool has_no_keys; // so it needs no TLS
};

// Each address of the list has `each` ports, and the other one has `ports`.
static bool ports_overlap(const struct listen_list *list, uint32_t each,
                          const struct host_port *address, uint32_t ports) {
    for (uint32_t i = 0; i < list->count; i++) {
        const struct host_port *other = &list->items[i].address;
        if (address->port != 0 && strcmp(address->host, other->host) == 0 &&
            address->port < other->port + each && other->port < address->port + ports)
            return true;
    }
    return false;
}

// The section of another service that has one of its ports, or NULL.
static const char *find_rival(struct configuration *all, const struct service_settings *service,
                              const struct host_port *address) {
    const struct service_settings others[] = {
        {"etcd", .listeners = &all->etcd.listeners, 1},
        {"redis", .listeners = &all->redis.listeners, all->redis.instances},
        {"zookeeper", .listeners = &all->zookeeper.listeners, 1}};
    for (const struct service_settings *other = others; other < others + G_N_ELEMENTS(others);
         other++)
        if (other->listeners != service->listeners &&
            ports_overlap(other->listeners, other->ports, address, service->ports))
            return other->section;
    return NULL;
}

// Returns what is wrong, or NULL. The caller frees it.
static char *add_listener(struct configuration *configuration,
                          const struct service_settings *service, const char *item) {
    struct listen_address listener = {.with_tls = configuration->tls.certificate[0] != 0 &&
                                                  !service->has_no_keys};
    if (service->listeners->count == CONFIGURATION_LISTENERS_MAX)
        return g_strdup(
            "is one address too many; use 0.0.0.0 or [::] for all addresses of this machine");
    if (!parse_listener(item, service->schemes, &listener))
        return g_strdup_printf(
            "is not an address with a port; allowed: HOST:PORT or [IPV6]:PORT, also after "
            "%s or %s, separated by commas; or off",
            service->schemes.plain, service->schemes.with_tls);
    if (listener.address.port + service->ports - 1 > UINT16_MAX)
        return g_strdup("leaves too few ports for [redis] instances; use a lower one");
    const char *rival = find_rival(configuration, service, &listener.address);
    if (rival != NULL)
        return g_strdup_printf("needs a port of [%s] listen; change one of them", rival);
    if (service->listeners != &configuration->etcd.listeners &&
        ports_overlap(service->listeners, service->ports, &listener.address, service->ports))
        return g_strdup(
            "overlaps the ports of an earlier address; name only the port of the first instance");
    if (listener.with_tls && configuration->tls.certificate[0] == 0)
        return g_strdup("needs [tls] certificate and key");
    if (!listener.with_tls && !service->has_no_keys &&
        configuration->security.credentials[0] != 0 && !configuration->security.without_tls &&
        !listen_address_is_loopback(&listener))
        return g_strdup("would open a secure cluster to the network without encryption; set [tls] "
                        "certificate and key, or allow it with [security] without_tls = on");
    service->listeners->items[service->listeners->count++] = listener;
    return NULL;
}

// False: the service is off.
static bool check_service(struct config_reader *reader, struct service_settings service) {
    if (g_ascii_strcasecmp(service.listen, "off") == 0) return false;
    g_auto(GStrv) items = split_list(service.listen);
    for (char **item = items; *item != NULL; item++) {
        g_autofree char *problem = add_listener(reader->config, &service, *item);
        if (problem != NULL)
            REFUSE(reader, service.section, "listen", "\"%.60s\" %s", *item, problem);
    }
    return true;
}

static void check_listeners(struct config_reader *reader) {
    struct configuration *all = reader->config;
    bool has_etcd =
        check_service(reader, (struct service_settings){"etcd", etcd_schemes, all->etcd.listen,
                                                        &all->etcd.listeners, 1});
    bool has_redis = check_service(
        reader, (struct service_settings){"redis", redis_schemes, all->redis.listen,
                                          &all->redis.listeners, all->redis.instances});
    bool has_zookeeper = check_service(
        reader, (struct service_settings){"zookeeper", zookeeper_schemes, all->zookeeper.listen,
                                          &all->zookeeper.listeners, 1});
    check_service(reader,
                  (struct service_settings){"status", etcd_schemes, all->status.listen,
                                            &all->status.listeners, 1, .has_no_keys = true});
    if (!has_etcd && !has_redis && !has_zookeeper)
        REFUSE(reader, "etcd", "listen",
               "is off, so the gateway would serve nobody; set it, or [redis] listen, or "
               "[zookeeper] listen");
}

bool listen_list_has(const struct listen_list *list, bool with_tls) {
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i].with_tls == with_tls) return true;
    return false;
}

static bool parse_url(const char *text, struct schemes schemes, struct listen_address *url) {
    const char *rest = after_scheme(text, schemes, &url->with_tls);
    return rest != text && host_port_parse(rest, &url->address) == HOST_PORT_GOOD;
}

static void check_etcd_advertise(struct config_reader *reader) {
    struct configuration *configuration = reader->config;
    g_auto(GStrv) items = split_list(configuration->etcd.advertise);
    for (char **item = items; *item != NULL; item++) {
        struct listen_address other;
        if (!parse_url(*item, etcd_schemes,
                       item == items ? &configuration->etcd.advertised : &other))
            REFUSE(reader, "etcd", "advertise",
                   "\"%.60s\" is not a URL; allowed: http://HOST:PORT or https://HOST:PORT, "
                   "separated by commas",
                   *item);
    }
}

static void check_redis_advertise(struct config_reader *reader) {
    struct configuration *configuration = reader->config;
    const struct listen_list *listeners = &configuration->redis.listeners;
    struct listen_address *url = &configuration->redis.advertised;
    const char *text = configuration->redis.advertise;
    if (text[0] == 0 || listeners->count == 0) return;
    if (strchr(text, ',') != NULL || !parse_url(text, redis_schemes, url))
        REFUSE(reader, "redis", "advertise",
               "\"%.60s\" is not one URL; allowed: redis://HOST:PORT or rediss://HOST:PORT, of "
               "this gateway only",
               text);
    else if (host_port_literal(&url->address) != 0 &&
             !endpoint_is_unicast(host_port_literal(&url->address)))
        REFUSE(reader, "redis", "advertise",
               "is a wildcard or the like; name the address at which clients reach this gateway");
    else if (!listen_list_has(listeners, url->with_tls))
        REFUSE(reader, "redis", "advertise", "needs the scheme of [redis] listen, which is %s",
               url->with_tls ? redis_schemes.plain : redis_schemes.with_tls);
    else if (url->address.port + configuration->redis.instances - 1 > UINT16_MAX)
        REFUSE(reader, "redis", "advertise",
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
        REFUSE(reader, "zookeeper", "prefix", "must end with a slash");
    if (configuration->zookeeper.min_timeout_ns > configuration->zookeeper.max_timeout_ns)
        REFUSE(reader, "zookeeper", "min_timeout", "is more than [zookeeper] max_timeout");
    if (super_user[0] != 0 &&
        !g_regex_match_simple("^(digest:[^:]*:[A-Za-z0-9+/]{27}=|x509:.*=.*)$", super_user, 0, 0))
        REFUSE(reader, "zookeeper", "super_user",
               "is no id; allowed: digest:NAME:HASH, with the SHA-1 of NAME:PASSWORD in base64, or "
               "x509:SUBJECT");
}

void configuration_check(struct config_reader *reader) {
    const struct configuration *configuration = reader->config;
    check_endpoints(reader);
    check_listeners(reader);
    check_etcd_advertise(reader);
    check_redis_advertise(reader);
    check_origins(reader);
    check_tls(reader);
    check_zookeeper(reader);
    if (!g_utf8_validate(configuration->etcd.name, -1, NULL))
        REFUSE(reader, "etcd", "name", "is not valid UTF-8, which etcd's clients need");
    const char *master = configuration->redis.master_name;
    if (master[strspn(master, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "-._")] != 0)
        REFUSE(reader, "redis", "master_name", "may have only letters, digits, '-', '.' and '_'");
}
