// What only the files of the part "transfers" share.
#ifndef CONCLAVE_CLIENT_TRANSFERS_PRIVATE_H
#define CONCLAVE_CLIENT_TRANSFERS_PRIVATE_H

#include "transfers.h"

// ---- transfer.c: sends the requests that commit.c and fetch.c choose, and keeps the deadline
struct transfer;

struct transfer_kind {
    // Fills in the next request. `label` comes back with its answer, and `room` has WIRE_VALUE_MAX
    // bytes for its value. False: there is none before another answer has come.
    bool (*next)(struct transfer *transfer, struct engine_call *call, uint32_t *label, void *room);
    // True: the answer has ended the transfer with a result. Its other requests are cancelled.
    bool (*answered)(struct transfer *transfer, uint32_t label, const struct engine_result *answer);
    uint16_t op; // of the result
};

struct transfer { // the beginning of a block. The rest belongs to the transfer's kind
    const struct transfer_kind *kind;
    struct engine_transfers *transfers;
    struct list_link by_deadline; // in engine_transfers.all
    struct list_link ready;       // in engine_transfers.ready
    struct list slots;            // the transfer's open requests
    uint64_t order;               // rises with each request or transfer that is started
    uint64_t deadline_ns;
    uint64_t *task_deadline_ns; // as in struct transfer_parameters
    engine_done_fn done;
    void *context;
    bool is_background; // as in struct transfer_parameters
    bool decided;       // the transfer has its result, but may still be cleaning up
    struct engine_result result;
    enum engine_trouble trouble; // these two as in the engine, at the time of the result
    uint64_t dates;
};

// `bytes` of the block are zero, apart from the transfer. NULL: the caller has reached its limit.
void *transfer_create(struct engine_transfers *transfers, const struct transfer_kind *kind,
                      size_t bytes, struct transfer_parameters order);
// Sets the transfer's result, with the numbers of this answer.
void transfer_decide(struct transfer *transfer, const struct engine_result *answer);

// ---- cleanup.c
void cleanup_place(struct engine_transfers *transfers, struct layout *layout);
void cleanup_drop_all(struct engine_transfers *transfers); // leaves the rest to the cluster

// ---- steps.c: encodes the steps of a commit as the protocol has them (commit.h)
struct steps {
    const struct conclave_step *list;
    uint32_t count;
    // The id of the upload for step i is first_upload + i. The upload of the steps themselves has
    // the id first_upload + count.
    uint64_t first_upload;
};

// These return WIRE_OK, WIRE_BAD_REQUEST or WIRE_TOO_LARGE. The first checks what would get lost in
// steps_fill_part(). The second checks everything.
enum wire_status_code step_check(const struct conclave_step *step);
enum wire_status_code steps_check(const struct conclave_step *steps, uint32_t count);

static inline enum wire_list_of_steps step_list(const struct conclave_step *step) {
    return wire_step_list(&(struct wire_step){.kind = step->kind, .flags = step->flags});
}
static inline bool step_is_fence(const struct conclave_step *step) {
    return step->kind == CONCLAVE_IF_LOCK || step->kind == CONCLAVE_IF_EXCLUSIVE ||
           step->kind == CONCLAVE_IF_LEADER;
}
// Is the step's value too long to fit into a request together with its name?
bool step_needs_upload(const struct conclave_step *step);
uint32_t steps_bytes(const struct conclave_step *steps, uint32_t count); // when they are encoded
// Writes as many steps as fit into WIRE_VALUE_MAX bytes, beginning with *next, and moves *next
// behind them. Returns their bytes.
uint16_t steps_fill_part(const struct steps *steps, uint32_t *next, void *part);

#endif
