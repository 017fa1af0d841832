// Converts a list of nodes, "HOST:PORT,HOST:PORT,...", to addresses, and keeps those of names up to date.
#ifndef CONCLAVE_CLIENT_ENDPOINTS_H
#define CONCLAVE_CLIENT_ENDPOINTS_H

#include "engine.h"
#include "names.h"

#define ENDPOINT_NAME_BYTES 262 // a DNS name has at most 253, then ":65535"

struct endpoints {
    uint32_t count;
    bool unresolved; // endpoints_parse() failed only because no name resolves
    bool has_names;
    bool may_use_ipv6;
    uint64_t
        address[ENGINE_ENDPOINTS_MAX]; // the first one. Only the port, if the name does not resolve
    char name[ENGINE_ENDPOINTS_MAX][ENDPOINT_NAME_BYTES];
    struct host_port parsed[ENGINE_ENDPOINTS_MAX];
    struct resolved found[ENGINE_ENDPOINTS_MAX]; // by endpoints_parse()
    struct names_lookup *lookup;                 // NULL: none is running
    uint64_t lookup_ns;                          // the next one does not begin before
};

// Resolves host names, which may block. At least one endpoint must have an address. False: `error`
// contains a sentence.
bool endpoints_parse(struct endpoints *endpoints, const char *text,
                     char error[CONCLAVE_ERROR_BYTES]);
// The same for a single node.
bool endpoints_parse_one(const char *text, uint64_t *endpoint, char error[CONCLAVE_ERROR_BYTES]);
// While no node answers, looks up the names again without blocking, and gives the results to the engine.
void endpoints_refresh(struct endpoints *endpoints, struct engine *engine, uint64_t now_ns);

#endif
