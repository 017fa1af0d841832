// Decides whether a node is in use. With `[topology] idle = auto`, a node on a shared CPU polls
// while it is in use, and sleeps otherwise. Heartbeats alone must not keep it awake.
#ifndef CONCLAVE_ACTIVITY_H
#define CONCLAVE_ACTIVITY_H

#include <stdint.h>

#include "base.h"

// A node polls for this long after it was used. So it never sleeps at 500 requests a second.
#define ACTIVITY_LINGER_NS (2 * MS_NS)
// After that, the node takes only short naps for a while. A CPU that rests longer enters a deeper
// idle state, or its hypervisor gives it away, and waking it takes about three times as long.
#define ACTIVITY_NAPPING_NS SECOND_NS
#define ACTIVITY_NAP_NS     (100 * US_NS)

struct activity { // the caller sets heartbeat_ns, and zeroes the rest
    uint64_t heartbeat_ns;
    uint64_t requests;  // at the last activity_note_work()
    uint64_t worked_ns; // the time of that call
    uint64_t until_ns;  // the node is in use until then
    bool deferred;      // set by the caller: no request waits for this follower, so it may sleep
};

// Call this after each round in which the consensus stage had work. `requests` counts all requests
// of clients to this node. A follower does not see the requests to the leader. The follower notices
// them because it has work more often than heartbeats arrive.
static inline void activity_note_work(struct activity *activity, uint64_t now_ns, bool leads,
                                      uint64_t requests) {
    bool between_heartbeats = !leads && now_ns - activity->worked_ns < activity->heartbeat_ns / 2;
    if (requests != activity->requests || between_heartbeats)
        activity->until_ns = now_ns + ACTIVITY_LINGER_NS;
    activity->requests = requests;
    activity->worked_ns = now_ns;
}

// Returns the time until which the node may sleep if no packet arrives and no timer is due.
static inline uint64_t activity_quiet_until_ns(const struct activity *activity, uint64_t now_ns) {
    if (activity->deferred) return UINT64_MAX;
    if (now_ns < activity->until_ns) return now_ns;
    return now_ns - activity->until_ns < ACTIVITY_NAPPING_NS ? now_ns + ACTIVITY_NAP_NS
                                                             : UINT64_MAX;
}

#endif
