// Three complete nodes in one thread, and many clients that send many requests at once. The clock
// is the processor time of this thread. So other work on this machine takes no time, and the work
// of all three nodes counts for each of them. crowd_skip() adds time without work.
#ifndef CONCLAVE_TEST_CROWD_H
#define CONCLAVE_TEST_CROWD_H

#include "cables.h"
#include "node.h"
#include "wire.h"

#define CROWD_NODES        3u
#define CROWD_SESSIONS     32u
#define CROWD_HEARTBEAT_NS (30ull * 1000 * 1000) // the defaults of conclaved
#define CROWD_ELECTION_NS  (150ull * 1000 * 1000)

struct crowd; // opaque

struct crowd *crowd_open(const struct machine_limits *limits);
void crowd_close(struct crowd *crowd);
struct node *crowd_leader(struct crowd *crowd);
uint64_t crowd_now_ns(const struct crowd *crowd);
void crowd_round(struct crowd *crowd);             // polls each node once
void crowd_skip(struct crowd *crowd, uint64_t ns); // in steps shorter than a heartbeat

// A request and its parts. crowd_ask() fills in session and sequence.
struct crowd_ask {
    struct wire_request request;
    char name[40];       // "": none
    uint64_t value[128]; // of request.value_length bytes
};
// Sends `count` requests, as many at once as the sessions' windows allow, and repeats each one
// until it is answered. ask() returns the i-th request, answered() gets the reply.
typedef void (*crowd_ask_fn)(void *context, uint32_t i, struct crowd_ask *ask);
typedef void (*crowd_answered_fn)(void *context, uint32_t i, const struct wire_reply *reply);
void crowd_ask_all(struct crowd *crowd, uint32_t count, crowd_ask_fn ask,
                   crowd_answered_fn answered, void *context);

struct crowd_measures {                // since crowd_measure()
    uint64_t longest_round_ns;         // of the leader's consensus stage
    uint64_t longest_silence_ns;       // between two frames from the leader to the same follower
    uint64_t node_frames;              // between nodes
    uint64_t client_frames;            // to clients
    uint64_t replies, events;          // messages to clients
    uint64_t event_token, event_lease; // of the newest event
};
void crowd_measure(struct crowd *crowd); // starts again
struct crowd_measures crowd_measures(const struct crowd *crowd);

#endif
