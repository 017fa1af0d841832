// An upstream connects one identity to the cluster, with its own engine (the core of the client
// library), barriers and rights (the rules of its roles).
//
// A barrier is a linearizable read of the newest change. All requests that wait when it is sent
// share it. When the mirror (the local copy of the keys) has that change, whatever they read from
// the mirror is linearizable. No sockets and no clock are used here.
#ifndef CONCLAVE_GATEWAY_UPSTREAM_H
#define CONCLAVE_GATEWAY_UPSTREAM_H

#include "common/metrics.h"
#include "common/tables.h"
#include "engine.h"
#include "feed.h"
#include "mirror/mirror.h"
#include "mirror/names.h"
#include "rights.h"
#include "shares/fair_queue.h"

struct keyspace { // what all upstreams of a gateway share
    struct mirror *mirror;
    struct upstream *own; // with the gateway's own credentials. It fills the mirror
    uint64_t timeout_ns;  // of a request
    uint64_t (*now_ns)(void *context);
    void *context;
    uint64_t pacing_secret; // shows nodes that the gateway applies the quotas. 0: they do too

    // Only commit/ changes these.
    uint64_t cluster_uid;         // of the cluster that the mirror is from
    struct wire_barrier barrier;  // the newest answer
    uint64_t barrier_index;       // the number of the last entry at that time
    uint64_t barrier_ns;          // when that answer came
    uint64_t silent_ns, awake_ns; // how long the gateway has listened in vain, up to that time
    uint64_t refusals;            // times that the cluster has refused the gateway's credentials
    uint64_t denials_ns;          // the rate limit of denials in the gateway's log
    uint64_t rights_changes; // times that an upstream has got other rules, or was first refused
    uint64_t acknowledged;   // the newest revision of this gateway's commits
    struct key_queues *key_queues; // writers' queues for busy keys. NULL: there are none
    struct renewals *renewals;     // the queues of lease renewals. NULL: nobody holds them
    uint64_t id;           // of this run of the gateway. key_queues_create() draws it if it is 0
    uint64_t upload_bytes; // of large commits that the mirror does not have yet
    struct fair_queue uploaders;       // jobs that wait until that is less
    struct fair_queue paced_uploaders; // those that wait for their identity's own byte budget
};

void keyspace_set_cluster_uid(struct keyspace *keyspace, uint64_t cluster_uid);
void keyspace_tick(struct keyspace *keyspace); // several times a second
// Has a leader answered a barrier lately? The time in which the gateway stood still does not count.
bool keyspace_has_leader(const struct keyspace *keyspace);
// Cluster time, estimated from the newest barrier.
uint64_t keyspace_time_ns(const struct keyspace *keyspace);

struct upstream {
    struct keyspace *keyspace;
    struct engine *engine;
    bool secure;          // false: the cluster is open, so everything is allowed
    const char *identity; // the identity's name, or ""
    // Called when the engine has something to send. The hook must not call back.
    void (*wake)(struct upstream *upstream);
    void *owner;
    // Until when the cluster has accepted the upstream's credentials. May be NULL.
    uint64_t (*accepted_until_ns)(const struct upstream *upstream);
    bool was_full;       // a request has ended with WIRE_FULL. The owner reports and clears this
    struct share *share; // of its identity. NULL for the gateway's own upstreams

    // Only upstream.c changes these.
    GQueue unsent, sent;     // waits for the next barrier, and for the one that is on its way
    GQueue lack_rights;      // waits for current rights
    uint64_t requests_per_s; // the identity's quota. 0: none
    struct {
        uint32_t open;
        GQueue waiting;
        uint64_t refusals, narrow_until_ns; // after a BUSY from a node, fewer may be open for 1 s
    } window;                      // limits the open commits to what the quota allows (job.c)
    GQueue backlog;                // requests for which the engine has no room yet
    uint64_t denials_ns;           // the rate limit of its reports to the audit log
    struct rights rights, reading; // `reading`: the pages so far of a new read
    uint64_t rights_access, reading_access; // the revision of the roles in each
    uint64_t rights_ns;                     // when the rights were read. 0: never
    uint64_t rights_end_ns;                 // until then they are current, at most
    uint64_t rights_refusals;               // keyspace->refusals when they were read
    uint64_t rights_change;                 // keyspace->rights_changes after their last change
    uint64_t needed_access;                 // the revision of the roles that a barrier has named
    bool reads_rights;                      // a request for the rights is open
    bool is_refused; // the cluster's last answer was that the credentials are of no use
};
// Call this after the engine has been closed.
void upstream_clear(struct upstream *upstream);

static inline uint64_t keyspace_now_ns(const struct keyspace *keyspace) {
    return keyspace->now_ns(keyspace->context);
}
static inline uint64_t upstream_now_ns(const struct upstream *upstream) {
    return keyspace_now_ns(upstream->keyspace);
}
// engine_start() for this upstream. If the engine is full, the call waits (backlog.h).
enum wire_status_code upstream_call(struct upstream *upstream, const struct engine_call *call,
                                    engine_done_fn done, void *context);

struct upstream_wait { // the caller's memory, until `done`, which may be called at once
    void (*done)(void *context, enum wire_status_code status); // WIRE_OK, or why not
    void *context;
    struct upstream *upstream;
    bool only_barrier, only_rights; // upstream.c sets these: the mirror is not waited for
    struct mirror_wait mirror;
    GList node;
};
// Waits for a barrier, and then as upstream_await() does for its answer.
void upstream_sync(struct upstream *upstream, struct upstream_wait *wait);
// Waits until the mirror has all events up to `awaited_revision`, and the upstream's rights are
// current. `changed_revision` is the newest change of a key up to there, or 0. An upstream whose
// credentials are not valid any more gets WIRE_DENIED or WIRE_UNAUTHENTICATED.
void upstream_await(struct upstream *upstream, struct upstream_wait *wait,
                    uint64_t awaited_revision, uint64_t changed_revision);
// The same, but `done` is not called at once unless the mirror has stopped. That avoids recursion.
void upstream_await_later(struct upstream *upstream, struct upstream_wait *wait,
                          uint64_t awaited_revision);
// Waits only for a barrier, whose answer is then in the keyspace. The mirror need not be open.
void upstream_await_barrier(struct upstream *upstream, struct upstream_wait *wait);
// Waits only for current rights. The mirror need not be open.
void upstream_await_rights(struct upstream *upstream, struct upstream_wait *wait);
// Sends the barrier for those who wait. Call this before the engine's datagrams are sent.
void upstream_flush(struct upstream *upstream);

// False after a change of roles, after some seconds, and at the end of the credentials. Also after
// a refusal of the gateway's own, because the gateway then hears of no changes.
bool upstream_rights_are_current(const struct upstream *upstream);
// Begins to read the rights if they are not current and the upstream is not refused. No callback
// runs.
void upstream_refresh_rights(struct upstream *upstream);
// Has the user's access ended? The gateway's own access never ends: its clients wait for new
// credentials.
static inline bool upstream_is_shut_out(const struct upstream *upstream) {
    return upstream->is_refused && upstream != upstream->keyspace->own;
}
enum access_change { ACCESS_SAME, ACCESS_CHANGED, ACCESS_ENDED };
// For a client that waits or is idle, and so checks no rights by itself. Each protocol asks several
// times a second. `seen` belongs to the client, and starts as 0.
static inline enum access_change upstream_review(const struct upstream *upstream, uint64_t *seen) {
    uint64_t change = max_u64(upstream->rights_change, upstream->keyspace->own->rights_change);
    bool has_changed = change != *seen;
    *seen = change;
    return upstream_is_shut_out(upstream) ? ACCESS_ENDED
           : has_changed                  ? ACCESS_CHANGED
                                          : ACCESS_SAME;
}
// Does the upstream have this permission (enum wire_permission) for all names of a range of the
// mirror? What the gateway itself may not read is not in the mirror, so nobody may read it here.
bool upstream_may(const struct upstream *upstream, uint8_t permission, struct range range);

struct denial {
    uint8_t permission;
    bool is_range;
    bool is_for_gateway;     // the upstream's own roles would allow it
    struct stored_name name; // the first denied name, as rules see it. It may be truncated
};
// Says why upstream_may() has returned false. denials.h reports the result.
struct denial upstream_denial(const struct upstream *upstream, uint8_t permission,
                              struct range range);

#endif
