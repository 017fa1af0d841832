// Decides whether a node is in use. With `[topology] idle = auto`, a node on a shared CPU polls
// while it is in use, and sleeps otherwise. Heartbeats alone must not keep it awake.
#ifndef CONCLAVE_ACTIVITY_H
#define CONCLAVE_ACTIVITY_H

#include <stdbool.h>
#include <stdint.h>

// A node polls for this long after it was used. So it never sleeps at 500 requests a second, and a
// client that only renews a lease or a watch every second costs 0.2 % of a CPU.
#define ACTIVITY_LINGER_NS (2ull * 1000 * 1000)

struct activity { // set heartbeat_ns, and start with zeros in the rest
    uint64_t heartbeat_ns;
    uint64_t requests;
    uint64_t worked_ns;
    uint64_t until_ns; // the node is in use until then
};

// Call this after each round in which the consensus stage had work. `requests` counts all requests
// of clients to this node. A follower does not see the requests to the leader. It notices them
// because it has work more often than heartbeats arrive.
static inline void activity_note_work(struct activity *activity, uint64_t now_ns, bool leads,
                                      uint64_t requests) {
    bool between_heartbeats = !leads && now_ns - activity->worked_ns < activity->heartbeat_ns / 2;
    if (requests != activity->requests || between_heartbeats)
        activity->until_ns = now_ns + ACTIVITY_LINGER_NS;
    activity->requests = requests;
    activity->worked_ns = now_ns;
}

#endif
