// Reads what conclave-bench gets from files and from other systems, where no library does that.
// These functions are pure, and accept any bytes.
#ifndef CONCLAVE_LOAD_PARSE_H
#define CONCLAVE_LOAD_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PARSE_PASSWORD_MAX 255u
#define GRPC_FRAME_BYTES   5u // precede each message: whether it is compressed, and its length

struct span { // a part of the input; empty if it is missing
    const char *at;
    size_t length;
};

// The first line of a file, without a byte order mark and the end of the line. False: it is empty,
// too long, or in UTF-16.
bool parse_password(const char *file, size_t length, char password[PARSE_PASSWORD_MAX + 1]);

struct redis_info { // the answer to INFO
    enum { ROLE_PRIMARY, ROLE_REPLICA, ROLE_SENTINEL, ROLE_IN_CLUSTER } role;
    struct span version, primary_host, primary_port;
    uint64_t replicas; // that are connected. UINT64_MAX: unknown
};
struct redis_info parse_redis_info(const char *text);

struct srvr { // ZooKeeper's answer to "srvr"
    enum {
        SRVR_UNTOLD,
        SRVR_STRANGER,
        SRVR_LEADERLESS,
        SRVR_FOLLOWER,
        SRVR_LEADER,
        SRVR_ALONE
    } state;
    struct span version;
};
struct srvr parse_srvr(const char *text);

// Whether the bytes begin with a whole message of gRPC that is not compressed. It then follows the
// frame, and has *message_length bytes.
bool parse_grpc_frame(const uint8_t *data, size_t length, uint32_t *message_length);

#endif
