// What the files of the registry share.
#ifndef CONCLAVE_GATEWAY_REGISTRAR_H
#define CONCLAVE_GATEWAY_REGISTRAR_H

#include "commit/job.h"
#include "day.h"
#include "logging.h"
#include "registry.h"

#define RETRY_NS (200 * MS_NS)   // after a request without an answer
#define PAUSE_NS (5 * SECOND_NS) // after a refusal

struct registry_listing {        // this gateway's lease and entry
    uint64_t lease, cluster_uid; // 0: no lease
    uint64_t certain_ns;         // the lease certainly lasts until then
    uint64_t renew_ns, retry_ns; // when to renew, and when to try again after a failure
    bool is_calling;             // a request for the lease is open
    bool is_created, is_written; // the gateway's entry has a first version, and a later one
    bool has_no_room, is_refused;
    bool has_logged_barred; // the log has said that the gateway may not register
    bool was_shut_out;      // the cluster had refused the gateway's credentials at the last check
    uint64_t leave_ns;      // when the gateway begins to revoke the lease. 0: it is not leaving

    struct job job;
    bool is_writing;
    uint64_t planned_lease, written_ns; // the lease in the job's plan; the last good write, or 0
    struct registry_entry entry;        // of the job, or of the last one
};

struct roster { // the entries of all gateways
    GPtrArray *members;
    bool is_stale;               // `members` must be read from the mirror again
    bool has_met_others;         // another gateway was seen, so missing addresses were warned of
    uint64_t looked_cluster_uid; // where the gateway has looked for its earlier run
};

struct timekeeper {              // of the gateways' common time of day
    bool has_time, has_failed;   // the common time is known; the cluster has refused to store it
    bool must_set, is_wrong;     // registry_set_day() was called; the machine's clock is off
    bool is_current;             // the mirror's clock fits the barrier that was last used
    struct registry_clock clock; // the last clock that was current. With `has_time`
    uint64_t epoch;              // the highest of any stored clock so far
    int64_t day_ns;              // it was at least this late ...
    uint64_t at_ns;              // ... at this moment
    uint64_t barrier_ns; // of the keyspace, at the last barrier used. 0: use that barrier again
    uint64_t right_ns;   // when the machine's clock last agreed
    struct day_baseline baseline;
    struct {
        uint64_t cluster_uid, term, end_ns;
    } wait; // of clients, for the clock of this term

    struct job job;
    bool is_reviewing, sets; // the job runs; its plan sets the clock, as `must_set` asks
    uint64_t began_ns, timeout_ns, retry_ns;
    int64_t step_ns; // of the job's plan
};

struct marker { // a key that stays after a crash, so the health check sees that a gateway is gone
    struct job job;
    bool is_writing, was_tried;
    bool is_given_up; // the gateway leaves, and has done what it can to delete the marker
    uint64_t retry_ns, refresh_ns;
};

struct registrar {
    const struct registry_options *options;
    struct keyspace *keyspace;
    struct mirror_listener listener;
    uint64_t work_ns; // when registry_work() looks again. 0: at once
    struct registry_listing listing;
    struct roster roster;
    struct timekeeper time;
    struct marker marker;
};

static inline struct bytes registrar_name(const struct registry_name *name) {
    return (struct bytes){name->data, name->length};
}

void listing_work(struct registrar *registrar, uint64_t now_ns);
void listing_revoke(struct registrar *registrar, uint64_t lease);        // without waiting
void listing_note_deletion(struct registrar *registrar, uint64_t lease); // of an entry

void roster_work(struct registrar *registrar);

void marker_work(struct registrar *registrar, uint64_t now_ns);

void clock_work(struct registrar *registrar, uint64_t now_ns);
int64_t clock_skew_ns(struct registrar *registrar); // by how much the machine's clock is ahead

// ---------------------------------------------------------------- offer.c
// Which address of a gateway a client may learn. The client must be able to reach the address, with
// the same settings as its present connection.

struct offer_terms {
    struct registry_client client;
    const struct registry_entry *own; // of the gateway that the client asks
    uint8_t security;                 // of the client's connection
    uint64_t now_s;
};

struct registry_offer offer_choose(const struct registry_entry *entry,
                                   const struct offer_terms *terms);

#endif
