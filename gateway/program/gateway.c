// Opens all parts of the gateway, runs its event loop, and stops it. See program_internal.h.
#include "program/program_internal.h"

#include <event2/event.h>
#include <signal.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>

#include "clocks.h"
#include "cluster/handles.h"
#include "conclave.h"
#include "etcd/etcd.h"
#include "transfer/donor.h"
#include "transfer/joiner.h"

#define ROUNDS_MAX  4     // of flushing, before the loop looks at the sockets again
#define ROUNDS_NS   MS_NS // after this time, no further round begins
#define SPARE_FILES 256u  // for handles of the cluster, files, and the status port

static const int signal_numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};

struct gateway {
    const struct configuration *configuration;
    struct event_base *loop;
    struct event *signals[G_N_ELEMENTS(signal_numbers)], *grace;
    struct server_options server_options;
    struct cluster_options cluster_options;
    struct users_options users_options;
    struct registry_options registry_options;
    struct joiner_options joiner_options;
    struct etcd_options etcd_options;
    struct server *server;
    struct cluster *cluster;
    struct registrar *registrar;
    struct donor *donor;
    struct joiner *joiner;
    struct users *users;
    struct etcd *etcd;
    struct gateway_services services;
    GString *urls[REGISTRY_PROTOCOLS], *status_urls;
    char *default_name; // several gateways on a host are different members
    bool is_reading_file;
    uint64_t loaded_ns, stopped_ns, next_look_ns;
    struct gateway_contact contact;
    enum { LOADING, LOADED, SERVING, STOPPING, OVER } stage;
    enum gateway_exit status;
};

// ---------------------------------------------------------------- events

static void on_ready(void *context) {
    struct gateway *gateway = context;
    if (gateway->stage == LOADING) gateway->stage = LOADED;
    gateway->loaded_ns = node_clock_ns();
}

static void on_failed(void *context, const char *text) {
    struct gateway *gateway = context;
    bool has_served = gateway->stage >= SERVING;
    log_line(LEVEL_ERROR, "%s: %s", has_served ? "cannot go on" : "cannot start", text);
    gateway->status = has_served ? EXIT_FAILED : EXIT_START;
    gateway->stage = OVER;
}

static void on_grace_over(int fd, short what, void *context) {
    ((struct gateway *)context)->stage = OVER;
}

// Open calls have time to get their answer from the cluster. A second signal does not wait for them.
static void stop(struct gateway *gateway) {
    time_t grace_s = (time_t)(gateway->configuration->cluster.timeout_ns / SECOND_NS) + 1;
    gateway->stage = gateway->stage == SERVING ? STOPPING : OVER;
    sd_notify(0, "STOPPING=1");
    server_stop(gateway->server);
    etcd_stop(gateway->etcd);
    services_stop(&gateway->services);
    gateway->stopped_ns = node_clock_ns();
    event_add(gateway->grace, &(struct timeval){.tv_sec = grace_s});
}

static void on_signal(int number, short what, void *context) {
    struct gateway *gateway = context;
    if (number == SIGHUP)
        server_reload(gateway->server);
    else if (number == SIGUSR1)
        server_log_metrics();
    else if (number == SIGUSR2)
        registry_set_day(gateway->registrar);
    else
        stop(gateway);
}

// ---------------------------------------------------------------- health

static const struct etcd_fault *find_fault(void *context) {
    static const struct etcd_fault certificate = {
        "CERTIFICATE EXPIRED", "conclave: [tls] certificate has expired. Replace its file"};
    static const struct etcd_fault expired = {
        "CREDENTIALS EXPIRED", "conclave: [security] credentials have expired. Replace their file"};
    static const struct etcd_fault refused = {
        "CREDENTIALS REFUSED",
        "conclave: the cluster refuses [security] credentials. The gateway's log says why"};
    static const struct etcd_fault reading = {"LOADING",
                                              "conclave: the gateway is reading its file. Wait"};
    static const struct etcd_fault joining = {
        "LOADING", "conclave: the gateway is joining the other gateways. Wait"};
    static const struct etcd_fault level = {
        "FEATURE LEVEL",
        "conclave: the cluster's feature level is too low for this gateway. Upgrade its nodes"};
    struct gateway *gateway = context;
    if (gateway->is_reading_file) return &reading;
    if (gateway->stage == LOADED) return &joining;
    enum cluster_credentials credentials = cluster_credentials(gateway->cluster);
    if (credentials == CREDENTIALS_EXPIRED) return &expired;
    if (credentials == CREDENTIALS_REFUSED) return &refused;
    if (cluster_lacks_level(gateway->cluster)) return &level;
    return server_certificate_has_expired(gateway->server) ? &certificate : NULL;
}

// ---------------------------------------------------------------- starting

static struct server_options server_options_of(const struct configuration *configuration) {
    return (struct server_options){.tls = {configuration->tls.certificate, configuration->tls.key,
                                           configuration->tls.client_authority,
                                           configuration->tls.requires_certificate},
                                   .connections = configuration->limits.connections,
                                   .streams = configuration->limits.streams,
                                   .buffer_bytes = configuration->limits.buffer_bytes,
                                   .handshake_ns = configuration->limits.handshake_ns,
                                   .keepalive_ns = configuration->limits.keepalive_ns,
                                   .origins = configuration->etcd.origins};
}

// Returns how many connections the limit of open files allows.
static uint32_t raise_file_limit(uint32_t wanted, uint32_t spare) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
    if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max}) == 0)
        limit.rlim_cur = limit.rlim_max;
    uint64_t possible = limit.rlim_cur - MIN(limit.rlim_cur / 2, spare);
    if (possible >= wanted) return wanted;
    log_line(LEVEL_INFO,
             "the limit of open files allows only %u connections. For more, raise it to %u",
             (unsigned)possible, wanted + spare);
    return (uint32_t)possible;
}

// Adds its URL to the list, with the port that it has got.
static bool open_listener(struct gateway *gateway, struct host_port address,
                          struct listener_kind kind, enum registry_protocol protocol,
                          uint32_t instance, char error[SERVER_ERROR_BYTES]) {
    GString *urls = kind.is_for_status ? gateway->status_urls : gateway->urls[protocol];
    if (!server_listen(gateway->server, &address, kind, error)) return false;
    g_autofree char *url =
        g_uri_join(G_URI_FLAGS_NONE, registry_protocols[protocol].schemes[kind.with_tls], NULL,
                   address.host, address.port, "", NULL, NULL);
    g_string_append_printf(urls, "%s%s", urls->len > 0 ? ", " : "", url);
    if (kind.is_for_status) return true;
    own_entry_add(&gateway->registry_options, protocol, (uint8_t)instance,
                  &(struct listen_address){address, kind.with_tls},
                  server_reach(gateway->server, &address));
    if (gateway->default_name == NULL)
        gateway->default_name = g_strdup_printf("%s:%u", g_get_host_name(), address.port);
    if (!kind.with_tls && !listen_address_is_loopback(&(struct listen_address){address}))
        log_line(LEVEL_WARNING, "%s has no TLS, so use it only in a network that you trust", url);
    return true;
}

static bool open_protocol(struct gateway *gateway, enum registry_protocol protocol,
                          char error[SERVER_ERROR_BYTES]) {
    const struct port_settings *ports = &gateway->configuration->ports[protocol];
    for (uint32_t i = 0; i < ports->listeners.count * ports->instances; i++) {
        struct listen_address listener = ports->listeners.items[i / ports->instances];
        uint32_t instance = i % ports->instances;
        struct listener_kind kind =
            services_listener_kind(&gateway->services, protocol, instance, listener.with_tls);
        if (listener.address.port != 0) listener.address.port += (uint16_t)instance;
        if (!open_listener(gateway, listener.address, kind, protocol, instance, error))
            return false;
    }
    return true;
}

static bool open_listeners(struct gateway *gateway, char error[SERVER_ERROR_BYTES]) {
    const struct listen_list *status = &gateway->configuration->status.listeners;
    EACH_PROTOCOL(protocol) {
        if (!open_protocol(gateway, protocol, error)) return false;
    }
    for (uint32_t i = 0; i < status->count; i++) {
        const struct listener_kind kind = {status->items[i].with_tls, .is_for_status = true,
                                           .opens_early = true};
        if (!open_listener(gateway, status->items[i].address, kind, REGISTRY_ETCD, 0, error))
            return false;
    }
    return true;
}

static bool open_server(struct gateway *gateway, char error[SERVER_ERROR_BYTES]) {
    const struct configuration *configuration = gateway->configuration;
    gateway->server_options = server_options_of(configuration);
    gateway->server_options.connections = raise_file_limit(
        configuration->limits.connections, SPARE_FILES + configuration->users.limit);
    gateway->server = server_create(gateway->loop, &gateway->server_options, error);
    if (gateway->server == NULL) return false;
    own_entry_warn(configuration, gateway->server);
    own_entry_begin(&gateway->registry_options, configuration);
    return services_create(&gateway->services, gateway->loop, configuration, error) &&
           open_listeners(gateway, error);
}

static const char *text_or(const char *text, const char *otherwise) {
    return text[0] != 0 ? text : otherwise;
}

static bool open_cluster(struct gateway *gateway, char error[SERVER_ERROR_BYTES]) {
    const struct configuration *configuration = gateway->configuration;
    gateway->cluster_options = (struct cluster_options){
        .endpoints = configuration->cluster.endpoints,
        .credentials = configuration->security.credentials,
        .id = configuration->cluster.id,
        .timeout_ms = (uint32_t)(configuration->cluster.timeout_ns / MS_NS),
        .prefix = bytes_of_text(configuration->mirror.prefix),
        .directory = text_or(configuration->mirror.data_dir, NULL),
        .history_bytes = configuration->mirror.history_bytes,
        .ready = on_ready,
        .failed = on_failed,
        .context = gateway};
    sd_notifyf(0, "STATUS=loading the keys from %s", configuration->cluster.endpoints);
    gateway->cluster = cluster_open(gateway->loop, &gateway->cluster_options, error);
    return gateway->cluster != NULL;
}

static void open_registry(struct gateway *gateway) {
    struct registry_entry *entry = &gateway->registry_options.entry;
    g_strlcpy(entry->name, text_or(gateway->configuration->etcd.name, gateway->default_name),
              sizeof entry->name);
    gateway->registrar =
        registry_create(cluster_keyspace(gateway->cluster), &gateway->registry_options);
}

static void open_transfers(struct gateway *gateway) {
    const struct configuration *configuration = gateway->configuration;
    gateway->joiner_options = (struct joiner_options){&gateway->registry_options.entry,
                                                      configuration->tls.certificate[0] != 0,
                                                      configuration->service.history_ns};
    gateway->joiner =
        joiner_create(gateway->loop, cluster_keyspace(gateway->cluster), &gateway->joiner_options);
    gateway->donor = donor_create(gateway->server, gateway->cluster, gateway->registrar);
}

static void open_users(struct gateway *gateway) {
    const struct configuration *configuration = gateway->configuration;
    gateway->users_options =
        (struct users_options){configuration->users.as_gateway, configuration->users.limit,
                               configuration->users.operations, configuration->users.idle_ns};
    gateway->users = users_create(gateway->loop, gateway->cluster, &gateway->users_options);
}

static void open_etcd(struct gateway *gateway) {
    const struct configuration *configuration = gateway->configuration;
    gateway->etcd_options = (struct etcd_options){
        .name = gateway->registry_options.entry.name,
        .urls = gateway->urls[REGISTRY_ETCD]->str,
        .registrar = gateway->registrar,
        .advertise = text_or(configuration->ports[REGISTRY_ETCD].advertise, NULL),
        .progress_ms = (uint32_t)(configuration->etcd.progress_ns / MS_NS),
        .txn_ops = configuration->etcd.txn_operations,
        .directory = gateway->cluster_options.directory,
        .find_fault = find_fault,
        .context = gateway};
    gateway->etcd =
        etcd_create(gateway->loop, gateway->cluster, gateway->users, &gateway->etcd_options);
    gateway->registry_options.entry.etcd_id = members_own_id(&gateway->etcd_options);
}

static bool open_parts(struct gateway *gateway, char error[SERVER_ERROR_BYTES]) {
    for (size_t i = 0; i < G_N_ELEMENTS(signal_numbers); i++) {
        gateway->signals[i] = evsignal_new(gateway->loop, signal_numbers[i], on_signal, gateway);
        event_add(gateway->signals[i], NULL);
    }
    gateway->grace = evtimer_new(gateway->loop, on_grace_over, gateway);
    if (!open_server(gateway, error) || !open_cluster(gateway, error)) return false;
    open_registry(gateway);
    open_transfers(gateway);
    open_users(gateway);
    open_etcd(gateway);
    services_attach(&gateway->services, gateway->server, gateway->cluster, gateway->users,
                    gateway->registrar);
    if (!server_open(gateway->server, etcd_service(gateway->etcd), error)) return false;
    if (gateway->status_urls->len > 0)
        log_line(LEVEL_INFO, "health and metrics are at %s", gateway->status_urls->str);
    return true;
}

// For the time of day, it may have to wait until the lease of a dead gateway has ended.
static bool has_joined(struct gateway *gateway) {
    if (!services_are_ready(&gateway->services, node_clock_ns() - gateway->loaded_ns)) return false;
    return registry_is_ready(gateway->registrar) ||
           node_clock_ns() > gateway->loaded_ns + 2 * gateway->configuration->service.ttl_ns;
}

static void begin_serving(struct gateway *gateway) {
    g_autoptr(GString) all = g_string_new("");
    char error[SERVER_ERROR_BYTES];
    g_assert(gateway->stage == LOADED);
    if (!services_check_rights(&gateway->services, error) ||
        !server_start(gateway->server, error)) {
        on_failed(gateway, error);
        return;
    }
    gateway->stage = SERVING;
    for (size_t i = 0; i < REGISTRY_PROTOCOLS; i++) {
        const char *urls = gateway->urls[i]->str;
        if (urls[0] == 0) continue;
        log_line(LEVEL_INFO, "ready for %s at %s", registry_protocols[i].clients, urls);
        g_string_append_printf(all, "%s%s", all->len > 0 ? ", " : "", urls);
    }
    sd_notifyf(0, "READY=1\nSTATUS=serving %s", all->str);
}

// ---------------------------------------------------------------- running

// Each part does one slice of its work in a round. True: work is left.
static bool flush(struct gateway *gateway) {
    uint64_t end_ns = node_clock_ns() + ROUNDS_NS;
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        services_flush(&gateway->services);
        registry_work(gateway->registrar);
        cluster_flush(gateway->cluster);
        bool is_busy = server_flush(gateway->server);
        if (services_have_work(&gateway->services)) return true;
        if (!is_busy) return false;
        if (node_clock_ns() > end_ns) break;
    }
    return true;
}

// With nowhere else to go, a client of etcd is better off with the streams that it has.
static void send_away_if_cut_off(struct gateway *gateway) {
    const struct configuration *configuration = gateway->configuration;
    uint64_t before_ns =
        contact_check(&gateway->contact, keyspace_has_leader(cluster_keyspace(gateway->cluster)),
                      configuration->service.ttl_ns, node_clock_ns());
    if (before_ns != 0)
        server_send_away(gateway->server, before_ns,
                         registry_has_others(gateway->registrar, REGISTRY_ETCD) ||
                             strchr(configuration->ports[REGISTRY_ETCD].advertise, ',') != NULL);
}

// Without new connections, nothing else would notice that the files of [tls] have changed.
static void reload_changed_tls(struct gateway *gateway) {
    if (node_clock_ns() < gateway->next_look_ns) return;
    gateway->next_look_ns = node_clock_ns() + SECOND_NS;
    (void)server_certificate_has_expired(gateway->server);
}

// Leaving the registry closes all subscribers, so their open commands get some time first.
static bool go_on_stopping(struct gateway *gateway) {
    bool has_stopped = server_has_stopped(gateway->server);
    if (has_stopped || node_clock_ns() > gateway->stopped_ns + SECOND_NS)
        registry_leave(gateway->registrar);
    return !has_stopped || !registry_has_left(gateway->registrar);
}

static void serve_pages(void *context) { // answers probes while the mirror's file is read
    struct gateway *gateway = context;
    event_base_loop(gateway->loop, EVLOOP_ONCE | EVLOOP_NONBLOCK);
    server_flush(gateway->server);
}

// Only etcd's clients can ask for old revisions.
static struct syncer_source source_of_history(const struct gateway *gateway) {
    const struct configuration *configuration = gateway->configuration;
    bool fetches =
        configuration_serves(configuration, REGISTRY_ETCD) && configuration->service.history_ns > 0;
    return fetches ? joiner_source(gateway->joiner) : (struct syncer_source){0};
}

static void run_loop(struct gateway *gateway) {
    gateway->is_reading_file = true;
    cluster_start(gateway->cluster, source_of_history(gateway), serve_pages);
    gateway->is_reading_file = false;
    for (;;) {
        if (gateway->stage == SERVING) send_away_if_cut_off(gateway);
        reload_changed_tls(gateway);
        bool is_busy = flush(gateway);
        if (gateway->stage == LOADED && has_joined(gateway)) begin_serving(gateway);
        if (gateway->stage == STOPPING && !go_on_stopping(gateway)) return;
        if (gateway->stage == OVER) return;
        if (event_base_loop(gateway->loop, EVLOOP_ONCE | (is_busy ? EVLOOP_NONBLOCK : 0)) < 0)
            on_failed(gateway, "the event loop has failed. Start the gateway again");
    }
}

static void close_parts(struct gateway *gateway) {
    if (gateway->cluster != NULL) {
        server_close(gateway->server);
        cluster_close(gateway->cluster);
        while (server_flush(gateway->server)) continue;
        users_end_logins(gateway->users);
        services_free(&gateway->services);
        etcd_free(gateway->etcd);
        users_free(gateway->users);
        donor_free(gateway->donor);
        joiner_free(gateway->joiner);
        registry_free(gateway->registrar);
        cluster_free(gateway->cluster);
    }
    services_free(&gateway->services);
    if (gateway->server != NULL) server_free(gateway->server);
    for (size_t i = 0; i < G_N_ELEMENTS(signal_numbers); i++) event_free(gateway->signals[i]);
    event_free(gateway->grace);
}

enum gateway_exit gateway_run(const struct configuration *configuration) {
    char error[SERVER_ERROR_BYTES];
    signal(SIGXFSZ, SIG_IGN); // the write fails instead
    struct gateway gateway = {.configuration = configuration, .loop = event_base_new()};
    if (gateway.loop == NULL) {
        on_failed(&gateway, "no event loop. Check the limit of open files");
        return gateway.status;
    }
    for (size_t i = 0; i < REGISTRY_PROTOCOLS; i++) gateway.urls[i] = g_string_new("");
    gateway.status_urls = g_string_new("");
    if (open_parts(&gateway, error))
        run_loop(&gateway);
    else
        on_failed(&gateway, error);
    close_parts(&gateway);
    for (size_t i = 0; i < REGISTRY_PROTOCOLS; i++) g_string_free(gateway.urls[i], true);
    g_string_free(gateway.status_urls, true);
    g_free(gateway.default_name);
    event_base_free(gateway.loop);
    if (gateway.status == EXIT_OK) log_line(LEVEL_INFO, "stopped");
    return gateway.status;
}

// ---------------------------------------------------------------- --check

static bool check_credentials(const char *path) {
    char error[CONCLAVE_ERROR_BYTES];
    bool good = cluster_can_use_credentials(path, error);
    if (!good) fprintf(stderr, "conclave-gateway: [security] credentials: %s\n", error);
    return good;
}

bool gateway_check_files(const struct configuration *configuration) {
    char error[SERVER_ERROR_BYTES];
    const struct server_options options = server_options_of(configuration);
    struct server *server = server_create(NULL, &options, error);
    if (server == NULL) {
        fprintf(stderr, "conclave-gateway: [tls]: %s\n", error);
        return false;
    }
    own_entry_warn(configuration, server);
    server_free(server);
    return check_credentials(configuration->security.credentials);
}
