// Reads the endpoints of etcd, ZooKeeper or Redis as their users write them:
// "[SCHEME://]HOST[:PORT],...[/PATH]". It resolves no names.
#ifndef CONCLAVE_REMOTE_ENDPOINTS_H
#define CONCLAVE_REMOTE_ENDPOINTS_H

#include "names.h"

#define ENDPOINTS_MAX        9u
#define ENDPOINTS_PATH_BYTES 128u
#define ENDPOINTS_TEXT_BYTES (NAMES_HOST_BYTES + 8u)

struct endpoints_style {
    const char *plain, *tls; // the schemes, with "://"; NULL: there is none
    uint16_t port;           // the default
    bool has_path;
};

struct endpoints {
    uint32_t count; // at least 1
    struct host_port list[ENDPOINTS_MAX];
    enum { SCHEME_NONE, SCHEME_PLAIN, SCHEME_TLS } scheme;
    char path[ENDPOINTS_PATH_BYTES]; // begins with '/', or is empty
};

// Returns NULL, or what is wrong. That sentence does not quote the text, which may have a password.
const char *endpoints_parse(const char *text, const struct endpoints_style *style,
                            struct endpoints *endpoints);
// Writes HOST:PORT, with brackets around an IPv6 address. Returns `text`.
const char *endpoints_text(const struct host_port *at, char text[ENDPOINTS_TEXT_BYTES]);

#endif
