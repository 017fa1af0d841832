// The program conclave-gateway, and what its files share. Begin with gateway.c, which joins all
// parts. main.c has the command line, and configuration.h the settings.
#ifndef CONCLAVE_GATEWAY_PROGRAM_INTERNAL_H
#define CONCLAVE_GATEWAY_PROGRAM_INTERNAL_H

#include <stdint.h>

#include "consul/consul.h"
#include "logging.h"
#include "program/configuration.h"
#include "redis/redis.h"
#include "registry/registry.h"
#include "serve/server.h"
#include "zookeeper/zookeeper.h"

// ---------------------------------------------------------------- contact.c
// When a gateway that has lost the cluster sends its clients away.
//
// The gateway cannot tell whether the other gateways are better off. So it still accepts
// connections: clients need them to see what is wrong, and to come back at once after an outage.
// Clients that stay are sent away again.

struct gateway_contact { // starts zeroed
    uint64_t due_ns;     // 0: a leader answers
    uint64_t last_ns;    // when clients were last sent away. 0: never
};

// Returns 0, or a time: the connections that were open then must go. Changes are logged.
uint64_t contact_check(struct gateway_contact *contact, bool has_leader, uint64_t ttl_ns,
                       uint64_t now_ns);

// ---------------------------------------------------------------- gateway.c
// Puts the parts of a gateway together, and runs its event loop.

// The exit statuses are also in --help and docs/reference/statuses.md.
enum gateway_exit { EXIT_OK = 0, EXIT_START = 1, EXIT_USAGE = 2, EXIT_FAILED = 3 };

// Runs until a signal stops it, or until it fails.
enum gateway_exit gateway_run(const struct configuration *configuration);
// Reads the credentials and the files of [tls]. False: the reason has been printed.
bool gateway_check_files(const struct configuration *configuration);

// ---------------------------------------------------------------- own_entry.c
// What a gateway says about itself in the registry, from its configuration and its listeners.

// Fills in all but the name, the id for etcd, and the addresses of listeners.
void own_entry_begin(struct registry_options *options, const struct configuration *configuration);
// `listener` has the port to which it is bound.
void own_entry_add(struct registry_options *options, enum registry_protocol protocol,
                   uint8_t instance, const struct listen_address *listener, enum reach reach);
// Warns if clients probably cannot use the address that the gateway advertises.
void own_entry_warn(const struct configuration *configuration, const struct server *server);

// ---------------------------------------------------------------- services.c
// The services that a gateway has only if they have a listener: Redis', ZooKeeper's and Consul's.
// Each function applies to all services that exist.

struct gateway_services {
    const struct configuration *configuration;
    struct event_base *loop;
    struct redis_options redis_options;
    struct zookeeper_options zookeeper_options;
    struct consul_options consul_options;
    struct redis *redis; // each may be NULL
    struct zookeeper *zookeeper;
    struct consul *consul;
};

// False: see `error`. Call services_free() in any case.
bool services_create(struct gateway_services *services, struct event_base *loop,
                     const struct configuration *configuration, char error[SERVER_ERROR_BYTES]);
// For any protocol that is served, also etcd's.
struct listener_kind services_listener_kind(const struct gateway_services *services,
                                            enum registry_protocol protocol, uint32_t instance,
                                            bool with_tls);
void services_attach(struct gateway_services *services, struct server *server,
                     struct cluster *cluster, struct users *users, struct registrar *registrar);

// Runs the requests that have arrived. Call it before each cluster_flush().
void services_flush(struct gateway_services *services);
bool services_have_work(const struct gateway_services *services); // to flush

// `waited_ns` is the time since the keys were loaded.
bool services_are_ready(const struct gateway_services *services, uint64_t waited_ns);
// Once they are ready: does the gateway's identity have the rights that they need? False: see
// `error`.
bool services_check_rights(const struct gateway_services *services, char error[SERVER_ERROR_BYTES]);

void services_stop(struct gateway_services *services); // after server_stop()
// Attached services are freed after server_close(), cluster_close() and users_end_logins(). A
// second call does nothing.
void services_free(struct gateway_services *services);

#endif
