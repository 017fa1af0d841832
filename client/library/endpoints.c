// See endpoints.h.
#include "endpoints.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"

#define EXAMPLE         "write HOST:PORT, for example 10.0.0.1:7100"
#define LOOKUP_AGAIN_NS SECOND_NS
static_assert(ENGINE_ENDPOINTS_MAX <= NAMES_LOOKUP_MAX, "one lookup for all names");

static bool set_error(char *error, const char *what, const char *name, const char *advice) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Endpoint '%.120s' %s: %s.", name, what, advice);
    return false;
}

static bool check_form(const char *name, struct host_port *parsed, char *error) {
    switch (host_port_parse(name, parsed)) {
    case HOST_PORT_GOOD:
        return true;
    case HOST_PORT_NO_PORT:
        return set_error(error, "has no port", name, EXAMPLE);
    case HOST_PORT_BAD_PORT:
        return set_error(error, "has no valid port", name, "a port is a number from 1 to 65535");
    case HOST_PORT_NO_HOST:
        return set_error(error, "has no host", name, EXAMPLE);
    case HOST_PORT_SPACE:
        return set_error(error, "contains a space", name, "separate nodes with commas");
    default:
        return set_error(error, "is not an address or host name", name,
                         "write an IPv6 address in brackets, for example [fd00::1]:7100");
    }
}

// If the name does not resolve, `error` says so, and the endpoint is only the port.
static bool resolve(const char *name, const struct host_port *parsed, struct resolved *found,
                    uint64_t *endpoint, char *error) {
    char advice[96];
    *found = names_resolve(parsed);
    *endpoint = found->count > 0 ? found->endpoints[0] : parsed->port;
    if (found->count > 0)
        return *endpoint >> 16 != 0 ||
               set_error(error, "is the wildcard address", name, "use the address of a node");
    (void)snprintf(advice, sizeof advice, "%s; check its spelling", found->why);
    (void)set_error(error, "cannot be resolved", name, advice);
    return true;
}

bool endpoints_parse_one(const char *text, uint64_t *endpoint, char error[CONCLAVE_ERROR_BYTES]) {
    struct host_port parsed;
    struct resolved found;
    if (!check_form(text, &parsed, error) || !resolve(text, &parsed, &found, endpoint, error) ||
        *endpoint >> 16 == 0)
        return false;
    return endpoint_is_unicast(*endpoint) ||
           set_error(error, "is not the address of one machine", text, EXAMPLE);
}

static bool parse_one(struct endpoints *endpoints, const char *text, size_t length, char *error) {
    uint32_t index = endpoints->count;
    if (index == ENGINE_ENDPOINTS_MAX) {
        (void)snprintf(
            error, CONCLAVE_ERROR_BYTES,
            "The list has more than %u endpoints: list only the nodes of one cluster, each once.",
            ENGINE_ENDPOINTS_MAX);
        return false;
    }
    char *name = endpoints->name[index];
    if (length >= ENDPOINT_NAME_BYTES) return set_error(error, "is too long", text, EXAMPLE);
    memcpy(name, text, length);
    name[length] = 0;

    struct host_port *parsed = &endpoints->parsed[index];
    uint64_t *address = &endpoints->address[index];
    if (!check_form(name, parsed, error) ||
        !resolve(name, parsed, &endpoints->found[index], address, error))
        return false;
    endpoints->has_names |= host_port_literal(parsed) == 0;
    endpoints->may_use_ipv6 |= endpoints->has_names || *address & ENDPOINT_IPV6;
    for (uint32_t i = 0; i < index && *address >> 16 != 0; i++) {
        if (endpoints->address[i] == *address) {
            return set_error(error, "is listed twice", name, "list each node once");
        }
    }
    endpoints->count++;
    return true;
}

static bool any_resolves(const struct endpoints *endpoints) {
    for (uint32_t i = 0; i < endpoints->count; i++)
        if (endpoints->address[i] >> 16 != 0) return true;
    return false;
}

bool endpoints_parse(struct endpoints *endpoints, const char *text,
                     char error[CONCLAVE_ERROR_BYTES]) {
    memset(endpoints, 0, sizeof *endpoints);
    if (!text || !*text) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "The list of endpoints is empty: list the nodes as HOST:PORT,HOST:PORT,...");
        return false;
    }
    for (const char *at = text;;) {
        size_t length = strcspn(at, ",");
        size_t skip = strspn(at, " ");
        if (skip > length) skip = length;
        size_t end = length;
        while (end > skip && at[end - 1] == ' ') end--;
        if (end == skip) {
            (void)snprintf(
                error, CONCLAVE_ERROR_BYTES,
                "The list of endpoints '%.120s' has an empty entry: remove the extra comma.", text);
            return false;
        }
        if (!parse_one(endpoints, at + skip, end - skip, error)) return false;
        if (!at[length]) {
            endpoints->unresolved = !any_resolves(endpoints);
            return !endpoints->unresolved;
        }
        at += length + 1;
    }
}

void endpoints_refresh(struct endpoints *endpoints, struct engine *engine, uint64_t now_ns) {
    const struct resolved *results = endpoints->lookup ? names_results(endpoints->lookup) : NULL;
    if (results) {
        for (uint32_t i = 0; i < endpoints->count; i++)
            if (results[i].count > 0)
                engine_set_addresses(engine, i, results[i].endpoints, results[i].count);
        names_end(endpoints->lookup);
        endpoints->lookup = NULL;
    }
    if (endpoints->lookup || now_ns < endpoints->lookup_ns || !engine_misses_nodes(engine)) return;
    endpoints->lookup_ns = now_ns + LOOKUP_AGAIN_NS;
    endpoints->lookup = names_begin(endpoints->parsed, endpoints->count);
}
