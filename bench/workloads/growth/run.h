// A closed loop of writes to stored objects, through the public library.
//
// Each of RUN_SLOTS slots has one write in flight. Slot s owns the objects s, s + RUN_SLOTS, and so
// on, so two writes never meet at one object. All writes go through one handle. Watchers and
// waiters have further handles, because a handle has room for only a few thousand of them.
//
// All functions end the process with a message if the cluster refuses a request or stops answering.
#ifndef CONCLAVE_GROWTH_RUN_H
#define CONCLAVE_GROWTH_RUN_H

#include <poll.h>

#include "workloads/workload.h"

#define RUN_SLOTS  512u
#define RUN_LEASES 128u // for all locks together. A lease can have 65,536 claims
#define RUN_TTL_MS CONCLAVE_TTL_MS_MAX

struct object {
    uint64_t id;                        // a lease, or the token of a lock
    uint32_t acquires;                  // of the lock, so far
    bool awaits_reply, awaits_listener; // of a write that a watcher or a waiter must hear of
};

// A kind of object. Both functions start requests, and their last callback calls run_finish().
struct kind {
    const char *name;
    void (*create)(struct object *object);
    void (*write)(struct object *object);
    bool stateless; // it uses only the address of struct object
    bool needs_leases;
    bool listens; // each object has a watcher or a waiter
};

struct slot {
    struct object *current, *next;
    double sent_s;
};

struct figures {
    uint64_t operations;   // finished in the measured time
    uint64_t all;          // also those before and after it
    uint64_t lost_watches; // fell behind the history of the nodes
    double longest_s;
};

struct run {
    const struct kind *kind;
    struct object *objects;
    uint32_t count;
    conclave_t **handles; // the writer, then the listeners
    struct pollfd *polls;
    uint32_t handle_count;
    uint64_t leases[RUN_LEASES];
    uint64_t revision; // of the newest write
    struct slot slots[RUN_SLOTS];
    uint32_t in_flight;
    bool filled;
    double from_s, until_s; // the measured time
    struct figures figures;
};

// The only one. So a callback finds it without reading its object, which is in no cache.
extern struct run run;

// Creates `count` objects, at least RUN_SLOTS, in the cluster. run_close() leaves them there.
void run_open(const char *endpoints, const struct kind *kind, uint32_t count);
void run_close(void);
// Waits for a leader, warms up, and then measures writes to random objects.
struct figures run_measure(double seconds);

// ---------------------------------------------------------------- for the kinds

uint32_t run_number(const struct object *object);
conclave_t *run_writer(void);
conclave_t *run_listener(const struct object *object);
// Counts an operation of a write that needs another one.
void run_count(struct object *object);
// Counts the last operation of a write, and starts the next write.
void run_finish(struct object *object);

#endif
