// The interface between the load generator and a system that it measures. A driver keeps many
// operations in flight on a few connections. One thread polls it. It knows how its system performs
// each operation, or that the system does not have it.
//
// Operations run in *places*, numbered from 0. A place is like a client: it has one operation at a
// time and its own lease, so the system sees different clients as holders. After a grant, the
// driver stores what it needs for the release (token, key) for this place.
#ifndef CONCLAVE_LOAD_DRIVER_H
#define CONCLAVE_LOAD_DRIVER_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

enum load_op {
    LOAD_GRANT,      // grant a lease, or the system's equivalent
    LOAD_RENEW,      // renew the lease
    LOAD_RENEW_MANY, // renew DRIVER_MANY leases, starting with this one, in one request
    LOAD_REVOKE,     // revoke the lease, with everything held under it
    LOAD_TAKE,       // acquire a name that nobody else wants
    LOAD_TRY,        // acquire a name if it is free
    LOAD_WAIT,       // acquire a name, waiting in its queue
    LOAD_RELEASE,
    LOAD_HOLDER, // read the holder of a name
    LOAD_PUT,    // write a value of 16 bytes
    LOAD_CAMPAIGN,
    LOAD_RESIGN,
    LOAD_OPS
};

#define DRIVER_PLACES_MAX 65536u
#define DRIVER_MANY       128u // number of leases
#define DRIVER_ONE_EACH   "it renews one at a time; see keepalive"

enum load_outcome {
    LOAD_DONE,
    LOAD_HELD,  // a try failed, because another client holds the name
    LOAD_FAILED // driver->trouble has the reason
};

struct load_call {
    enum load_op op;
    uint32_t place;
    uint32_t lease; // number of the lease, below driver_options.leases
    uint32_t name;  // number of the name
};

struct driver_options {
    const char *endpoints; // "HOST:PORT,..."
    uint32_t places;
    uint32_t leases;
    uint32_t connections; // if the system has connections
    uint64_t ttl_ms;      // TTL of leases; longer than the run
    uint64_t run;         // part of every name, so that runs do not share names
    uint32_t replicas;    // redis: number of replicas that must acknowledge each burst of writes
    const char *own, *eal, *device; // conclave: a DPDK port
    uint32_t group;                 // conclave: with several groups, use the names of this one
};

#define DRIVER_TROUBLE_BYTES 160u

struct driver {
    // Called once for each operation, from poll() or from start() itself. It may start the next
    // one.
    void (*done)(void *context, uint32_t place, enum load_outcome outcome);
    void *context;
    uint64_t resent;                    // requests that were sent again because there was no reply
    uint64_t refused;                   // requests that were sent again because the system was busy
    char trouble[DRIVER_TROUBLE_BYTES]; // description of the last failure
};

struct driver_kind {
    const char *name;
    const char *summary;         // describes the protocol, and how to acquire a name
    const char *lacks[LOAD_OPS]; // NULL: the system has this operation; otherwise why not
    // Connects, and prepares the system for the first operation. Returns NULL with a sentence in
    // error.
    struct driver *(*open)(const struct driver_options *options, char error[256]);
    void (*start)(struct driver *driver, const struct load_call *call);
    // Sends the started operations, waits at most this long for replies, and handles them.
    void (*poll)(struct driver *driver, uint64_t wait_ns);
    void (*close)(struct driver *driver);
};

// The drivers in this program. The list ends with NULL.
extern const struct driver_kind *const driver_kinds[];
// Conclave through the library, and without it. The second one is not in the list.
extern const struct driver_kind driver_conclave, driver_bare;

#define DRIVER_NAME_BYTES 48u
#define DRIVER_NAME_MOST  40u // the longest driver_name(). Drivers put a prefix before it
#define DRIVER_VALUE      "0123456789abcdef" // the value for LOAD_PUT

// Writes "bench/RUN/NUMBER" and returns its length.
uint32_t driver_name(char name[DRIVER_NAME_BYTES], uint64_t run, uint32_t number);
// Takes the next "HOST:PORT" from *list and splits it. False: there is none, or it is not valid.
bool driver_next_endpoint(const char **list, char host[64], char port[8]);
// Waits until one of them is ready, with a timeout in nanoseconds.
void driver_wait(struct pollfd *files, uint32_t count, uint64_t wait_ns);
uint64_t driver_now_ns(void); // CLOCK_MONOTONIC

#endif
