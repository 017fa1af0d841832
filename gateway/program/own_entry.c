// Builds what this gateway tells the others about itself, such as its addresses.
#include "program/program_internal.h"

#define XXH_INLINE_ALL
#include <sys/stat.h>
#include <xxhash.h>

static int64_t wall_ns(void) {
    return g_get_real_time() * 1000;
}

// Containers share a kernel, but not their loopback interfaces. Without /proc, no other gateway
// counts as being on this machine.
static uint64_t identify_machine(void) {
    g_autofree char *boot = NULL;
    struct stat network;
    if (!g_file_get_contents("/proc/sys/kernel/random/boot_id", &boot, NULL, NULL) ||
        stat("/proc/self/ns/net", &network) != 0)
        return (uint64_t)g_random_int() << 32 | g_random_int();
    return XXH3_64bits_withSeed(boot, strlen(boot), network.st_ino);
}

static void add_address(struct registry_entry *entry, struct registry_address address,
                        const struct host_port *place) {
    address.port = place->port;
    if (g_strlcpy(address.host, place->host, sizeof address.host) >= sizeof address.host) return;
    struct registry_address *last =
        entry->address_count > 0 ? &entry->addresses[entry->address_count - 1] : NULL;
    if (last != NULL && last->protocol == address.protocol && last->flags == address.flags &&
        last->instance + last->instances == address.instance &&
        last->port + last->instances == address.port && strcmp(last->host, address.host) == 0)
        last->instances++;
    else if (entry->address_count < REGISTRY_ADDRESSES_MAX)
        entry->addresses[entry->address_count++] = address;
}

static bool is_wildcard(const struct host_port *address) {
    uint64_t literal = host_port_literal(address);
    return literal != 0 && !endpoint_is_unicast(literal);
}

// A proxy that ends TLS has clients whose kind of security the other gateways cannot see.
static void advertise(struct registry_options *options, enum registry_protocol protocol,
                      const struct port_settings *ports) {
    const struct listen_address *url = &ports->advertised;
    if (url->address.port == 0 || is_wildcard(&url->address) ||
        !listen_list_has(&ports->listeners, url->with_tls))
        return;
    uint8_t flags = options->security[url->with_tls] | REGISTRY_ADVERTISED |
                    (listen_address_is_loopback(url) ? REGISTRY_LOOPBACK : 0);
    add_address(&options->entry,
                (struct registry_address){(uint8_t)protocol, flags, 0, (uint8_t)ports->instances},
                &url->address);
}

// Every identity can read the entry, so it has no hash of super_user, which has one of a password.
static void describe_zookeeper(struct registry_entry *entry,
                               const struct configuration *configuration) {
    const char *prefix = configuration->zookeeper.prefix;
    const uint64_t limits[] = {configuration->zookeeper.min_timeout_ns,
                               configuration->zookeeper.max_timeout_ns,
                               configuration->zookeeper.packet_bytes};
    if (!configuration_serves(configuration, REGISTRY_ZOOKEEPER)) return;
    entry->zookeeper_prefix = XXH3_64bits(prefix, strlen(prefix));
    entry->zookeeper_limits = XXH3_64bits(limits, sizeof limits);
}

static void describe_consul(struct registry_entry *entry,
                            const struct configuration *configuration) {
    const char *prefix = configuration->consul.prefix,
               *datacenter = configuration->consul.datacenter;
    const uint64_t limits[] = {XXH3_64bits(datacenter, strlen(datacenter)),
                               configuration->consul.body_bytes, configuration->consul.min_ttl_ns};
    if (!configuration_serves(configuration, REGISTRY_CONSUL)) return;
    entry->consul_prefix = XXH3_64bits(prefix, strlen(prefix));
    entry->consul_limits = XXH3_64bits(limits, sizeof limits);
}

void own_entry_begin(struct registry_options *options, const struct configuration *configuration) {
    const char *prefix = configuration->redis.prefix;
    uint8_t login = configuration->security.credentials[0] != 0 && !configuration->users.as_gateway
                        ? REGISTRY_NEEDS_LOGIN
                        : 0;
    uint8_t certificates = configuration->tls.client_authority[0] == 0 ? 0
                           : configuration->tls.requires_certificate
                               ? REGISTRY_ASKS_CERTIFICATE | REGISTRY_NEEDS_CERTIFICATE
                               : REGISTRY_ASKS_CERTIFICATE;
    *options =
        (struct registry_options){.entry = {.release = CONCLAVE_VERSION_TEXT,
                                            .machine = identify_machine(),
                                            .redis_prefix = XXH3_64bits(prefix, strlen(prefix))},
                                  .security = {login, login | REGISTRY_TLS | certificates},
                                  .ttl_ns = configuration->service.ttl_ns,
                                  .wall_ns = wall_ns};
    describe_zookeeper(&options->entry, configuration);
    describe_consul(&options->entry, configuration);
    EACH_PROTOCOL(protocol) {
        options->entry.protocols |= (uint64_t)configuration_serves(configuration, protocol)
                                    << protocol;
        advertise(options, protocol, &configuration->ports[protocol]);
    }
}

void own_entry_add(struct registry_options *options, enum registry_protocol protocol,
                   uint8_t instance, const struct listen_address *listener, enum reach reach) {
    struct registry_entry *entry = &options->entry;
    const struct host_port *place = &listener->address;
    g_assert(place->port != 0 && instance < CONFIGURATION_INSTANCES_MAX);
    if (entry->listener == 0)
        entry->listener =
            XXH3_64bits_withSeed(place->host, strlen(place->host), entry->machine + place->port);
    if (reach == REACH_UNKNOWN || (reach == REACH_NETWORK && registry_advertises(entry, protocol)))
        return;
    uint8_t flags =
        options->security[listener->with_tls] | (reach == REACH_LOOPBACK ? REGISTRY_LOOPBACK : 0);
    add_address(entry, (struct registry_address){(uint8_t)protocol, flags, instance, 1}, place);
}

// These are only warnings, because a proxy can make up for a wrong scheme or certificate.
static void warn_of_url(const struct server *server, const char *section,
                        const struct port_settings *ports) {
    const struct listen_address *url = &ports->advertised;
    const struct listen_list *listeners = &ports->listeners;
    const char *host = url->address.host;
    if (url->address.port == 0 || listeners->count == 0) return;
    if (is_wildcard(&url->address))
        log_line(LEVEL_WARNING,
                 "[%s] advertise: clients are sent to %s, which is a wildcard or the like. Name "
                 "the address at which they reach this gateway",
                 section, host);
    else if (!url->with_tls && !listen_list_has(listeners, false))
        log_line(LEVEL_WARNING,
                 "[%s] advertise: clients are told to use no TLS, but all of [%s] listen has it. "
                 "Change the scheme",
                 section, section);
    else if (url->with_tls && listen_list_has(listeners, true) &&
             !server_certificate_names(server, host))
        log_line(LEVEL_WARNING,
                 "[%s] advertise: clients are sent to %s, which [tls] certificate does not name, "
                 "so they may refuse it. Correct the address, or make a certificate with "
                 "`conclave cluster listener`",
                 section, host);
}

void own_entry_warn(const struct configuration *configuration, const struct server *server) {
    EACH_PROTOCOL(protocol) {
        warn_of_url(server, registry_protocols[protocol].name, &configuration->ports[protocol]);
    }
}
