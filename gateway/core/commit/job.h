// A job is one request of a client, made linearizable. Jobs use no sockets and no clock. Begin here
// for this folder, which writes to the cluster: a job commits a plan (plan.h) through an upstream
// (upstream.h), and batch.h lets many requests share one job.
//
// 1. The request is planned against the mirror (the local copy of the keys), which may be stale.
// 2. A plan without actions is a read, and so is a refusal. It is planned again behind a barrier
//    (a linearizable read that the mirror catches up with), and is then done.
// 3. Otherwise the plan is committed: sent as one transaction. If a guard (a precondition of the
//    transaction) fails, the request is planned again when the mirror has the change.
// 4. Values that the client only wants to see are read from the mirror at `before` and `after`.
//
// A plan is never sent again after it may have run. Jobs whose guards fail on the same key queue up
// (key_queues.h), so that a busy key costs one commit for each of them. Large commits wait until
// the mirror has the earlier ones, or they would push events out of the nodes' history faster than
// mirrors read them. An identity with the quota `requests` waits only for its own large commits,
// and nobody else waits for them: nodes that don't know the gateway slow its uploads down.
#ifndef CONCLAVE_GATEWAY_JOB_H
#define CONCLAVE_GATEWAY_JOB_H

#include "key_queues.h"
#include "mirror/work.h"

struct job { // the caller's memory until `done`. Start with zeros
    struct upstream *upstream;
    // Fills in job->plan, and may set the next three fields. The job may call this several times.
    void (*make_plan)(struct job *job);
    // WIRE_OK, also if the last plan had no actions. Otherwise the cluster's or the engine's
    // status, or WIRE_COMPACTED if the mirror was reset. After a failure with `committed`, or with
    // WIRE_UNKNOWN, the plan may have run.
    void (*done)(struct job *job, enum wire_status_code status);
    // May be NULL. Otherwise make_plan() only begins, and this is called in slices until it returns
    // true. The revisions `before` and `oldest` stay pinned meanwhile.
    bool (*continue_plan)(struct job *job, struct slice *slice);

    bool serializable; // a read needs no barrier, and only waits for this gateway's own commits
    bool is_own;     // the job serves no client, so the metrics and the log of commits leave it out
    bool wants_view; // after a commit, `done` reads the mirror
    uint64_t oldest; // ... at this old revision too. 0: none
    bool views_internal; // ... and must see a commit that has changed only internal keys
    struct plan plan;

    // The results. The revisions before and after the job differ only if it has changed keys.
    uint64_t before, after;
    uint64_t changed_keys;
    bool committed;      // the cluster has applied the plan
    uint64_t generation; // of the mirror
    // The mirror has all that was committed before the job began. A plan may ask for another
    // barrier by clearing this.
    bool synced;
    bool has_waited; // during make_plan(): this is the first plan after a wait in a key queue

    // Only job.c uses these.
    bool lease_failed; // a commit has found its lease gone. The job retries only once
    bool hands_over, failed_to_hand_over; // its plan passes key queues on; that was refused
    struct contender contender;           // the job's state in key queues
    uint64_t conflict;     // the revision of a failed guard. The next plan waits for it
    struct key_task *task; // memory for the job's transaction
    uint64_t upload_bytes; // what it has or awaits of the byte budget for large commits
    bool is_in_window;     // the job counts among the open commits that a quota limits
    bool has_own_room;     // that budget is its identity's, not the gateway's
    uint64_t deadline_ns;
    struct mirror_task mirror_task;
    struct mirror_pin pin;
    struct upstream_wait wait;
};

// The oldest revision that the job reads.
static inline uint64_t job_oldest(const struct job *job) {
    return job->oldest != 0 ? min_u64(job->oldest, job->before) : job->before;
}

// One request or reservation may be to blame for these refusals, and must not fail the rest of the
// job.
static inline bool job_part_may_cause(enum wire_status_code status) {
    return status == WIRE_FULL || status == WIRE_DENIED || status == WIRE_TOO_LARGE;
}

void job_run(struct job *job); // the job may call `done` at once

#endif
