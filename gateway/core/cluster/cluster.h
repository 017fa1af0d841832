// The gateway's connection to its cluster: handles of libconclave on the event loop, the mirror
// (the gateway's copy of the keys) that they feed, and the mirror's file.
#ifndef CONCLAVE_GATEWAY_CLUSTER_H
#define CONCLAVE_GATEWAY_CLUSTER_H

#include <stdint.h>

#include "common/bytes.h"
#include "follow/syncer.h"

struct event_base;

struct cluster_options { // must outlive the cluster
    const char *endpoints;
    const char *credentials; // the gateway's own. "": the cluster is open
    uint64_t id;             // of the cluster; 0: that of the first node that answers
    uint32_t timeout_ms;     // of one request
    struct bytes prefix;     // of the gateway's keys in the cluster. Clients don't see the prefix
    const char *directory;   // for the mirror's file. NULL: no file
    uint64_t history_bytes;  // memory for old versions
    // Called once, when the mirror is loaded. Serve clients from then on.
    void (*ready)(void *context);
    // The gateway cannot work with this cluster. The text says why, and what to do.
    void (*failed)(void *context, const char *text);
    void *context;
};

// Has a gateway with credentials used this directory last? One without them deletes its mirror.
bool cluster_mirror_was_secure(const char *directory);

struct cluster;

// NULL: `error` says what to do.
struct cluster *cluster_open(struct event_base *loop, const struct cluster_options *options,
                             char error[256]);
// Reads the mirror's file, and begins to follow the cluster. The file can take seconds, so
// `meanwhile` is called about once a millisecond. It may run the event loop, but not
// cluster_flush().
void cluster_start(struct cluster *cluster, struct syncer_source source,
                   void (*meanwhile)(void *context));
struct origin cluster_origin(const struct cluster *cluster); // of the mirror, while that is open
bool cluster_lacks_level(const struct cluster *cluster);     // see syncer_lacks_level()
// Sends the requests that have gathered, and may run callbacks. Call it before the loop sleeps.
void cluster_flush(struct cluster *cluster);
enum cluster_credentials {
    CREDENTIALS_GOOD, // as far as the gateway knows, or the cluster needs none
    CREDENTIALS_EXPIRED,
    // The credentials are missing, revoked, from another authority, or have no identity.
    CREDENTIALS_REFUSED,
};
enum cluster_credentials cluster_credentials(const struct cluster *cluster);
// Could a gateway start with this file? Otherwise `error` says why not.
bool cluster_can_use_credentials(const char *path, char error[CONCLAVE_ERROR_BYTES]);
// Ends all open requests, which runs their callbacks. Close the listeners first, and the services afterwards.
void cluster_close(struct cluster *cluster);
void cluster_free(struct cluster *cluster);

#endif
