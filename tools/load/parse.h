// Parses the replies of Redis and ZooKeeper that their client libraries leave as text.
// These functions are pure, and accept any bytes.
#ifndef CONCLAVE_LOAD_PARSE_H
#define CONCLAVE_LOAD_PARSE_H

#include <stddef.h>
#include <stdint.h>

struct parse_span { // a part of the input; empty if it is missing
    const char *at;
    size_t length;
};

struct redis_info { // the answer to INFO
    enum { ROLE_PRIMARY, ROLE_REPLICA, ROLE_SENTINEL, ROLE_IN_CLUSTER } role;
    struct parse_span version, primary_host, primary_port;
    uint64_t replicas; // that are connected. UINT64_MAX: unknown
};
struct redis_info parse_redis_info(const char *text);

struct srvr { // ZooKeeper's answer to "srvr"
    enum {
        SRVR_REFUSED, // the server does not allow this command
        SRVR_OTHER_PROTOCOL,
        SRVR_LEADERLESS,
        SRVR_FOLLOWER,
        SRVR_LEADER,
        SRVR_ALONE // standalone
    } state;
    struct parse_span version;
};
struct srvr parse_srvr(const char *text);

#endif
