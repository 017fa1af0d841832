// When the service's clock must be changed. These functions are pure.
//
// Clients take locks whose deadlines are times of day. A step forward shortens those locks, so the
// clock steps only over time that has really passed:
//
//   1. Cluster time stops while all nodes are down, and a restore sets it back. A gateway that has
//      kept running knows how much is missing. If no gateway has, a new gateway uses its
//      machine's clock, but only if the cluster's term has changed.
//   2. The clocks of all machines have jumped ahead, and one was right a moment ago. So the
//      machines were suspended, or their clocks were set. A clock that has been ahead all along
//      does not confirm the jump of another.
//
// A step that rests on machines' clocks can be their mistake. If they are all set back within a
// day, the clock returns with them, but by no more than it has followed them.
//
// Every other difference from the median of the machines' clocks is slewed away.
#ifndef CONCLAVE_GATEWAY_DAY_H
#define CONCLAVE_GATEWAY_DAY_H

#include "registry_format.h"

#define DAY_RIGHT_NS 1000000000 // a machine's clock is wrong if it differs by more
#define DAY_NOISE_NS 20000000   // by so much, cluster time can waver in the Byzantine mode

struct day_view {                           // of one gateway, at one barrier
    uint64_t cluster_uid, term, cluster_ns; // from that barrier
    uint64_t epoch;   // the highest seen. It rises when the clock is set or goes back
    int64_t own_ns;   // the time that the gateway has kept. Without `has_time`, its machine's
    int64_t error_ns; // `own_ns` can be too low by so much, because the barrier took that long
    int64_t doubt_ns; // time that may be uncounted in the clock that it got its time from
    bool has_time, others_have_time; // this gateway, and any other, has the service's time
    bool was_right;                  // the machine's clock was right a moment ago
    bool all_have_jumped;            // day_has_jumped() holds for each of `skews_ns`
    bool must_set;                   // set the clock to `own_ns`, which is the machine's time then
    int64_t *skews_ns; // machine clock minus service time, of all that have it. Gets sorted
    size_t skew_count;
};

struct day_baseline { // the skew that a machine's clock has had before any jump. All 0 at first
    bool is_known;
    uint64_t epoch; // of the service's clock
    int64_t skew_ns;
};

// The baseline after a look at the machine's clock. It follows drift, and a clock that is right.
struct day_baseline day_track(struct day_baseline baseline, uint64_t epoch, int64_t skew_ns);
bool day_has_jumped(struct day_baseline baseline, uint64_t epoch, int64_t skew_ns); // ahead

// Was the clock stored in this term of this cluster? `clock` may be NULL.
bool day_is_current(const struct registry_clock *clock, uint64_t cluster_uid, uint64_t term);
// `clock` is NULL if none is stored. False: the clock stays as it is. True: store *next.
bool day_revise(const struct registry_clock *clock, const struct day_view *view,
                struct registry_clock *next);
// A lower bound for the time, `elapsed_ns` after it was `day_ns`, that allows for clock drift.
int64_t day_carry_on(int64_t day_ns, uint64_t elapsed_ns);

#endif
