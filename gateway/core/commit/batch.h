// Lets the requests of many connections share one commit (a transaction request to the cluster), or
// one barrier (a linearizable read). It uses no sockets, and the keyspace's clock.
//
// A *pipeline* has the requests of one connection, which run in their order. If its first request
// needs keys, the pipeline waits in a *batch queue* (batch_queues.c). A *batch* is one job (job.h)
// for the first requests of several pipelines. These requests run one after the other on one store
// (store.h), and run again whenever the job needs a new plan. They are answered when the job is
// done.
//
// Callbacks only put a pipeline into the queue `ready`. The pipeline goes on in batcher_work().
#ifndef CONCLAVE_GATEWAY_BATCH_H
#define CONCLAVE_GATEWAY_BATCH_H

#include "job.h"
#include "store.h"

#define BATCH_REQUESTS_MAX 256u

struct queued_request { // the first field of a protocol's request. Start with zeros
    GList link;         // the link's data is the request
    uint32_t bytes;     // for flow/flow.h
    bool is_paid;       // the request has counted against the quota `requests`
    bool is_vital;      // a renewal or release, with its own rate (PACE_VITAL). It must be alone
    bool is_alone;      // the request does not share its commit
    uint8_t deferrals;  // times that the request has waited for another batch
};

struct request_pipeline { // the first field of a protocol's connection
    struct batcher *batcher;
    struct upstream *upstream; // NULL: the client has not logged in
    GQueue requests;
    GQueue *queue;  // in which the pipeline waits, or NULL
    GList in_queue; // the link's data is the pipeline
    bool is_busy;   // a batch or something else will call pipeline_resume()
    bool is_over;   // the pipeline runs no further requests
};

static inline struct share *pipeline_share(const struct request_pipeline *pipeline) {
    return pipeline->upstream != NULL ? pipeline->upstream->share : NULL;
}
void pipeline_wait_in(struct request_pipeline *pipeline, GQueue *queue); // NULL: in none
void pipeline_resume(struct request_pipeline *pipeline); // the pipeline's wait is over
void pipeline_join_queue(struct request_pipeline *pipeline, bool only_reads);

// ---------------------------------------------------------------- batches

struct batch_member { // a pipeline in a batch. A protocol's own fields follow, as zeros
    struct request_pipeline *pipeline;
    uint32_t count;   // of its requests in the batch. During a plan: of those that have run
    bool has_stopped; // a hook has found that no further request of the member may run in this plan
};

struct batch { // the first field of a protocol's batch, whose other fields start as zeros
    struct job job;
    struct batcher *batcher;
    struct batch_queue *batch_queue; // NULL: its one request runs outside the queues
    bool only_reads;
    struct share *share;
    bool is_paced;           // the share had the quota `requests` when the batch began
    struct key_store *store; // NULL before the first plan
    GArray *members;
    uint32_t requests;           // like `count` of a member
    uint32_t plans;              // how often the batch has been planned
    size_t reply_bytes;          // in this plan, as the hooks have counted them
    uint64_t busy_ns;            // with all plans
    GQueue waiting;              // pipelines that wait for this batch's pending keys
    struct mirror_wait catch_up; // until the mirror has the batch's commit
};

static inline void *batch_member_at(const struct batch *batch, guint index) {
    return batch->members->data + index * g_array_get_element_size(batch->members);
}

enum batch_fate {  // of the requests of a batch that has failed
    BATCH_REFUSED, // the requests have changed nothing
    BATCH_UNKNOWN, // the requests may have run
    BATCH_REPEATED // one of them may be to blame, so each will run again alone
};

struct batch_hooks {
    size_t batch_bytes, member_bytes; // the sizes of the protocol's structs
    enum metric deferrals;            // counts the waits for pending keys
    bool wants_view;                  // answers wait until the mirror has the commit
    // Runs requests until one must wait, and may free the pipeline. False: the call was quick.
    bool (*advance)(struct request_pipeline *pipeline, uint64_t now_ns);
    bool (*can_follow)(const struct batch *batch, const struct queued_request *before,
                       const struct queued_request *request); // in the same batch, after `before`?

    // These make a plan. `may_plan` may be NULL. If it returns false, the plan is empty.
    bool (*may_plan)(struct batch *batch);
    struct key_store *(*open_store)(struct batch *batch);
    void (*close_store)(struct batch *batch);
    void (*clear)(struct batch_member *member); // forgets what its requests have produced
    // Runs a request on the store, and checks the store. False: the request must leave the batch.
    bool (*run)(struct batch *batch, struct batch_member *member, struct queued_request *request);
    // One of these two follows `run`, and keeps or undoes the store's changes. The request is
    // refused with `failure`, unless that is STORE_GOOD.
    void (*keep)(struct batch *batch, struct batch_member *member);
    void (*undo)(struct batch *batch, struct batch_member *member, enum store_failure failure);
    void (*plan)(struct batch *batch); // makes job.plan of the store

    // These end a batch. They take the requests that are done from the pipeline, and resume it.
    void (*answer)(struct batch *batch, struct batch_member *member);
    void (*fail)(struct batch *batch, struct batch_member *member, enum batch_fate fate,
                 enum wire_status_code status);
    void (*end_without_queue)(struct batch *batch); // last, for a batch that has no batch queue
};

struct batcher { // of a protocol
    const struct batch_hooks *hooks;
    struct keyspace *keyspace;   // set it before the first pipeline begins
    struct fair_queue ready;     // pipelines
    struct fair_queue due;       // batch queues that can begin a batch
    GHashTable *batch_queues[2]; // by upstream: for writing, and for reading
    GHashTable *pending_keys;    // by key: the batch whose write the mirror still lacks
};

void batcher_open(struct batcher *batcher, const struct batch_hooks *hooks);
void batcher_close(struct batcher *batcher); // after all pipelines have ended
bool batcher_has_work(const struct batcher *batcher);
void batcher_work(struct batcher *batcher); // for about two milliseconds at most

// Begins a batch with the first of these pipelines. For a request that runs alone, a protocol may
// pass no batch queue. That batch ignores the pending keys of other batches.
void batch_begin(struct batcher *batcher, struct batch_queue *batch_queue, GQueue *pipelines);
// For a hook that takes a member out of its batch. The pipeline waits in `queue`, or in none.
void batch_dismiss(struct batch *batch, struct batch_member *member, GQueue *queue);

// ---------------------------------------------------------------- within the batcher

struct batch_queue { // the pipelines of one user that wait to read, or to write
    struct batcher *batcher;
    struct upstream *upstream;
    bool only_reads, is_due; // is_due: the queue is in batcher->due
    uint32_t batches;        // that have not ended
    GQueue pipelines;
    GList in_due;
};
void batch_queue_end_batch(struct batch_queue *batch_queue);

#endif
