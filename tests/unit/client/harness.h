// The engine and the fake cluster, connected by a simulated network with a simulated clock. The
// seed determines everything that happens.
#ifndef CLIENT_HARNESS_H
#define CLIENT_HARNESS_H

#include "engine.h"
#include "fake_cluster.h"

#define MS             1000000ull
#define SECOND         (1000ull * MS)
#define CLIENT_ADDRESS wire_endpoint_encode(0x0a0000fe, 40000)
#define FLIGHT_MAX     512u

struct flight { // a datagram on its way
    bool used;
    bool to_client;
    uint32_t node;
    uint64_t arrive_ns;
    uint64_t from; // source address, if it goes to the client
    uint32_t length;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
};

struct harness {
    uint64_t now_ns;
    uint64_t random;
    struct engine *engine;
    struct fake_cluster fake;
    struct flight flights[FLIGHT_MAX];
    // The network: percentages of all datagrams, in both directions.
    uint32_t loss;
    uint32_t duplication;
    uint32_t reorder;
    uint64_t latency_ns;
    uint64_t uplink_ns; // in addition, from the client to the nodes
    uint64_t byte_ns;   // that line sends one datagram after the other, and takes this for a byte
    uint64_t line_free_ns;
    uint64_t line_queue_ns; // not 0: the line drops datagrams that would wait longer
    bool cut[FAKE_NODES];   // nothing passes to or from it
    bool deaf;              // nothing reaches the client
    bool loses_gso;         // all but their first datagram
    uint64_t sent, pumps;
    // Called for each request that the client sends; or NULL.
    void (*watch)(struct harness *harness, uint32_t node, const struct wire_request *request);
    void *user;
};

struct harness *harness_open(uint64_t seed);
// The same, with options that the test has changed.
struct engine_options harness_options(void);
struct harness *harness_open_with(uint64_t seed, const struct engine_options *options);
// Without a cluster or a network. free() it.
struct engine *harness_create_engine(const struct engine_options *options, uint64_t now_ns);
void harness_stop_early_copies(struct harness *harness); // only their own timers repeat requests
void harness_close(struct harness *harness);
void harness_run(struct harness *harness, uint64_t for_ns);
// Runs until *flag is not 0. False: that took longer than limit_ns.
bool harness_until(struct harness *harness, const int *flag, uint64_t limit_ns);
uint64_t harness_random(struct harness *harness);
// Sends any bytes to the client.
void harness_inject(struct harness *harness, uint64_t from, const void *bytes, uint32_t length);

struct outcome { // the result of one operation
    int told;
    uint64_t when_ns;
    struct harness *harness;
    struct engine_result result;
};
void outcome_done(void *context, const struct engine_result *result);
// Starts to grant a lease of a minute: a change that tests use when any will do.
uint16_t harness_grant(struct harness *harness, struct outcome *outcome);
// The same, which must succeed. Returns the lease.
uint64_t harness_must_grant(struct harness *harness);
// Opens a lease that the engine renews.
uint64_t harness_keep(struct harness *harness, uint64_t ttl_ms);
// The newest token with which the engine holds the name, under a lease that is certainly alive.
// 0: none.
uint64_t harness_held(const struct harness *harness, uint8_t space, const char *name);

#endif
