// Looks up host names. See names.h.
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "names.h"

static void add_family(struct resolved *result, const struct addrinfo *found, int family,
                       uint16_t port) {
    for (; found != NULL && result->count < NAMES_ADDRESSES_MAX; found = found->ai_next) {
        if (found->ai_family != family) continue;
        union socket_address address;
        memcpy(&address, found->ai_addr, found->ai_addrlen);
        uint64_t endpoint = family == AF_INET
                                ? wire_endpoint_pack(ntohl(address.v4.sin_addr.s_addr), port)
                                : endpoint_of_node(address.v6.sin6_addr.s6_addr, port);
        uint32_t at = 0;
        while (at < result->count && result->endpoints[at] != endpoint) at++;
        if (at == result->count) result->endpoints[result->count++] = endpoint;
    }
}

struct resolved names_resolve(const struct host_port *host_port) {
    const struct addrinfo wanted = {.ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    struct resolved result = {.endpoints = {host_port_literal(host_port)}, .why = "no address"};
    result.count = result.endpoints[0] != 0;
    if (result.count > 0) return result;
    int code = getaddrinfo(host_port->host, NULL, &wanted, &found);
    if (code != 0) return (struct resolved){.why = gai_strerror(code)};
    add_family(&result, found, AF_INET, host_port->port);
    add_family(&result, found, AF_INET6, host_port->port);
    freeaddrinfo(found);
    return result;
}

struct names_lookup {
    atomic_uint users; // the caller and the thread. The last one frees it
    atomic_bool done;
    uint32_t count;
    struct host_port names[NAMES_LOOKUP_MAX];
    struct resolved results[NAMES_LOOKUP_MAX];
};

static void *resolve_all(void *context) {
    struct names_lookup *lookup = context;
    for (uint32_t i = 0; i < lookup->count; i++)
        lookup->results[i] = names_resolve(&lookup->names[i]);
    atomic_store(&lookup->done, true);
    names_end(lookup);
    return NULL;
}

struct names_lookup *names_begin(const struct host_port *names, uint32_t count) {
    assert(count <= NAMES_LOOKUP_MAX);
    struct names_lookup *lookup = malloc(sizeof *lookup);
    if (lookup == NULL) return NULL;
    *lookup = (struct names_lookup){.users = 2, .count = count};
    memcpy(lookup->names, names, count * sizeof *names);
    // The program's signals must not go to this thread.
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = pthread_create(&thread, NULL, resolve_all, lookup) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started) {
        pthread_detach(thread);
        return lookup;
    }
    free(lookup);
    return NULL;
}

const struct resolved *names_results(const struct names_lookup *lookup) {
    return atomic_load(&lookup->done) ? lookup->results : NULL;
}

void names_end(struct names_lookup *lookup) {
    if (lookup != NULL && atomic_fetch_sub(&lookup->users, 1) == 1) free(lookup);
}
