// Decides when credentials that nobody has proved yet get a handle and a handshake. Anybody can
// send such credentials, and each trial costs memory and milliseconds. So only a few run at a time,
// a failed trial keeps its slot for a while, and the clients' networks take turns. No sockets and
// no clock are used here.
#ifndef CONCLAVE_GATEWAY_TRIALS_H
#define CONCLAVE_GATEWAY_TRIALS_H

#include <glib.h>
#include <stdint.h>

#include "base.h"

#define TRIALS_SLOTS         16u           // trials that can run at a time
#define TRIALS_NETWORK_SLOTS 4u            // of these, for one network
#define TRIALS_PENALTY_NS    (500 * MS_NS) // for which a failed trial keeps its slot
#define TRIALS_CALLS         8192u         // that wait for trials

struct trial {               // the caller's memory
    uint64_t network;        // the client's IPv4 address or IPv6 /64, as a number
    GList node;              // the link's data is the caller's
    struct trial_slot *slot; // NULL: the trial waits
};

struct trials { // begin with zeros
    GQueue waiting;
    GHashTable *calls; // how many wait, by network
    uint32_t call_count;
    struct trial_slot {
        uint64_t network;
        uint64_t free_ns; // UINT64_MAX: a trial runs in this slot
    } slots[TRIALS_SLOTS];
};
void trials_clear(struct trials *trials);

// A call begins or ends its wait. False: refuse the call. A network never has more calls than there
// is room left.
bool trials_add_call(struct trials *trials, uint64_t network);
void trials_remove_call(struct trials *trials, uint64_t network);

void trials_add(struct trials *trials, struct trial *trial);
struct trial *trials_start_next(struct trials *trials, uint64_t now_ns); // NULL: none may start now
// For a trial that waits or runs.
void trials_end(struct trials *trials, struct trial *trial, uint64_t now_ns, bool failed);

#endif
