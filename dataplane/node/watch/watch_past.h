// Which revisions were the newest at which time. This is for watches that begin "now".
//
// Such a watch reports all changes after the client's call. But the call itself sends nothing, so
// the cluster can't know its time. Later, the client says how long ago the call was, and the leader
// answers with the newest revisions around that time. See client/engine/watches/watch.c.
//
// The moments are in rings, and each ring is coarser than the one before. The newest moments are
// exact, and the oldest ones are about an hour old.
#ifndef CONCLAVE_WATCH_PAST_H
#define CONCLAVE_WATCH_PAST_H

#include <stdint.h>

#include "conclave_ops.h"

#define WATCH_PAST_RINGS   7u
#define WATCH_PAST_MOMENTS 128u // per ring
// The least time between two moments in the first ring. Each other ring has 8 times that of the one
// before.
#define WATCH_PAST_STEP_NS (128u * 1024u)

struct watch_moment {
    uint64_t time_ns;
    uint64_t revision; // the newest one applied at that time
};

struct watch_past {
    uint64_t first;  // the number from which the cluster's revisions count
    uint64_t newest; // revision
    struct watch_ring {
        uint64_t count; // of all moments that were ever added
        struct watch_moment moments[WATCH_PAST_MOMENTS];
    } rings[WATCH_PAST_RINGS];
};

void watch_past_add(struct watch_past *past, uint64_t now_ns, uint64_t revision);

// `revision` was the newest one at this time, or earlier. `first` is machine_first_number().
static inline void watch_past_note(struct watch_past *past, uint64_t time_ns, uint64_t first,
                                   uint64_t revision) {
    bool begins = past->rings[0].count == 0 || first != past->first;
    if (!begins && revision <= past->newest) return;
    if (begins) *past = (struct watch_past){.first = first};
    watch_past_add(past, time_ns, revision);
}

// Lists at most `max` moments in order. The first is the newest one that is at least `ago_ns` old.
// If there is none, it is the oldest one. Returns their number.
uint32_t watch_past_list(const struct watch_past *past, uint64_t now_ns, uint64_t ago_ns,
                         struct wire_moment *out, uint32_t max);

#endif
