// Tasks: a get, a list or a transaction of the caller. A task has one request or transfer open at a
// time, and starts the next when that has ended. So a task counts as one operation.
// A *transfer* is a commit, or a read of a large value, that can take many requests (transfers.h).
//
//   task.c         what all tasks share: their memory, their deadline and their end
//   lookup.c       reads one key of any size
//   listing.c      reads a list of keys, decisions, claims or leases
//   transaction.c  chooses the form of a transaction with plan.h, sends it, and takes the answer
//   emulate.c      starts commits without results
//   outcome.c      the results of a transaction's actions
//   single.c       a put or delete that is sent as a transaction
//
// A function that returns a status has started something after WIRE_OK, and calls no callback.
#ifndef CONCLAVE_CLIENT_TRANSFERS_TASK_H
#define CONCLAVE_CLIENT_TRANSFERS_TASK_H

#include "common/entry.h"
#include "lists.h"
#include "plan.h"
#include "transfers.h"

struct key_task;

struct scratch { // memory that is freed all at once. It starts in a buffer of its owner
    const struct engine_options *options;
    char *next;
    size_t left;
    struct scratch_chunk *chunks;
};

// `key` is NULL unless the status is WIRE_OK. The key is valid until the task's next step.
typedef void (*lookup_done_fn)(struct key_task *task, enum wire_status_code status,
                               const struct conclave_entry *key);

struct lookup {
    lookup_done_fn done;
    uint32_t flags; // CONCLAVE_READ_*
    bool repeated;  // the value has changed while it was read
    uint64_t index; // of the last answer
    struct conclave_entry key;
    struct entry_form form;
    struct engine_name name;
};

struct list_bytes { // the stream of a list. Unless it is empty, it has room for one more byte
    char *bytes;
    size_t length, capacity;
};

struct task_listing {
    struct conclave_list_options options;
    enum wire_listing kind;   // WIRE_LISTING_KEYS also stands for the ranges of `options`
    bool for_mirror;          // see engine_list_for_mirror()
    uint64_t *pages_until_ns; // of the engine: until then, the cluster is taken to have no LIST
    struct wire_list_head head;
    struct list_bytes fetched;
    size_t reached;       // the most bytes that an earlier attempt has got
    uint64_t deadline_ns; // for further attempts
};

struct step_note {   // what the engine remembers beside a step
    uint32_t origin; // the index of the caller's step
    uint32_t value_length;
    union {
        struct grant_reference fence; // of a condition
        const void *value;            // of a get, if the answer did not have it
    };
};

struct task_transaction {
    struct conclave_step *steps; // copies, with only the kinds of the protocol
    struct step_note *notes;     // one for each step
    uint32_t count;
    struct plan_shape shape; // how many conditions and actions it has, and of which kinds
    enum plan_form form;     // how the last attempt was sent: as TXN, or as which kind of commit
    uint32_t ended;          // the first grant that had ended at the start, or CONCLAVE_NO_STEP
    bool is_single;          // it stands for one put or delete, and gets that result
    bool tells_last_change;  // report the revision of the last change, even if none is made
    bool is_else;            // a fence was known to be lost, so `steps` are only the `else` actions
    bool repeated;           // the transaction ran again, because a key has changed
    uint8_t rereads;         // the transaction has run again, because the value of a get was gone

    const struct conclave_step *failed; // the condition that did not hold, or NULL
    uint32_t cursor;                    // the step that the present stage has reached

    // The steps as a *plain* commit (PLAN_PLAIN), which returns no results: for callers that need
    // none, and for full tables. A failed condition refuses it with WIRE_CONFLICT.
    struct conclave_step *plain;
    char *plain_ends; // memory for the end keys of its range conditions

    uint32_t first, end;    // the actions that were executed
    const uint8_t *results; // as the cluster has sent them
    uint32_t results_length, results_at;
    uint64_t fetched;       // the upload of the results or of the value that is being fetched
    uint64_t kept_until_ns; // by the cluster. 0: the branch only reads, so the caller can repeat it
};

// Room for the copy of all that fits into one request.
#define TASK_ROOM_BYTES                                                                            \
    (WIRE_TXN_MAX * (sizeof(struct conclave_step) + sizeof(struct step_note)) + WIRE_VALUE_MAX)

struct key_task {
    struct engine_transfers *transfers;
    engine_task_fn done;
    void *context;
    // May be NULL. Also runs if the task never starts.
    void (*on_end)(struct key_task *task, enum wire_status_code status);
    uint64_t deadline_ns;
    uint32_t forks;    // engine_transfers.forks when the task began
    bool changes_keys; // then a child process must not continue the task
    bool given_up;
    char *buffer; // for the large value of a lookup
    struct scratch scratch;
    uint16_t detail;
    struct conclave_result result;

    // From here on, nothing is zeroed at the beginning.
    struct lookup lookup;
    union {
        struct task_listing listing;
        struct task_transaction transaction;
    };
    _Alignas(8) char room[TASK_ROOM_BYTES]; // the first memory of `scratch`
    _Alignas(8) uint8_t answer[WIRE_ANSWER_MAX];
};

// ---- task.c
void task_prepare(const struct engine_task *given, struct engine_transfers *transfers);
// Takes the status of the task's first step. After a failure, frees the task's memory.
enum wire_status_code task_started(struct key_task *task, enum wire_status_code status);
// These return NULL if there is no memory. scratch_take() aligns to 8. scratch_allocate() never
// uses the owner's buffer, so its memory stays valid while the caller's callback reuses the task.
void *scratch_take(struct scratch *scratch, size_t bytes);
void *scratch_allocate(struct scratch *scratch, size_t bytes);
void *scratch_copy(struct scratch *scratch, const void *bytes, size_t length); // and a zero
void scratch_free(struct scratch *scratch);
void task_free_buffer(struct key_task *task);

static inline void task_note(const struct key_task *task, enum engine_counter counter) {
    requests_count(task->transfers->requests, counter);
}
// Fills in the next transfer's callback and deadline. Any status but WIRE_OK: the task must end.
enum wire_status_code task_prepare_transfer(struct key_task *task, engine_done_fn done,
                                            struct transfer_parameters *order);
// The same for reading the results of a transaction that has run. A timeout would lose them, so the
// timeout counts from the latest part, and does not end while the cluster keeps them.
enum wire_status_code task_order_results(struct key_task *task, engine_done_fn done,
                                         struct transfer_parameters *order);
bool task_belongs_to_parent(const struct key_task *task); // of this process, after fork()
enum wire_status_code task_ask(struct key_task *task, struct engine_call call, engine_done_fn done);
void task_take_numbers(struct key_task *task, const struct engine_result *answer); // to its result
// Reports task->result. The task's memory belongs to the caller again.
void task_finish(struct key_task *task, enum wire_status_code status);
void task_finish_with_keys(struct key_task *task, struct conclave_entry *keys, uint32_t count);
enum wire_status_code task_finish_later(struct key_task *task, enum wire_status_code status);

// ---- lookup.c, listing.c
enum wire_status_code lookup_start(struct key_task *task, const void *name, size_t length,
                                   uint32_t flags, lookup_done_fn done);
enum wire_status_code get_start(struct key_task *task, const struct engine_get_options *options);
enum wire_status_code listing_start(struct key_task *task, struct task_listing listing);

// ---- fetch.c
// Reads the parts of a list. The caller releases list->bytes after `done`, whatever the result.
enum wire_status_code fetch_list_start(struct engine_transfers *transfers,
                                       const struct wire_list_head *head, uint64_t proof,
                                       struct list_bytes *list, struct transfer_parameters order);
// Each frame of an answer to a request with a proof. After the last one, the request ends as usual.
void fetch_take_frame(struct engine_request *request, const struct wire_reply *reply);
// A frame that has come after the last one of its answer.
void fetch_take_late_frame(struct engine_transfers *transfers, const struct wire_reply *reply);

// ---- transaction.c. These three prepare a transaction: they reserve, copy and check its steps.
enum wire_status_code transaction_reserve(struct key_task *task, uint32_t count, bool is_single);
enum wire_status_code transaction_copy_step(struct key_task *task, const struct conclave_step *step,
                                            uint32_t origin);
enum wire_status_code transaction_check(struct key_task *task, bool needs_no_results);
enum wire_status_code transaction_start(struct key_task *task);
enum wire_status_code transaction_start_else(struct key_task *task, uint32_t lost_fence);
// For the other stages.
enum wire_status_code transaction_send_without_results(struct key_task *task);
enum wire_status_code
transaction_repeat(struct key_task *task); // after an attempt that has changed nothing
void transaction_blame(struct key_task *task, uint32_t condition); // the condition does not hold
void transaction_end(struct key_task *task, enum wire_status_code status);

// ---- emulate.c
enum wire_status_code emulate_start(struct key_task *task); // sends it as a commit without results

// ---- outcome.c
// Takes the results of an answer with WIRE_OK, reads what is missing, and ends the transaction.
void outcome_take(struct key_task *task, const struct engine_result *answer);
struct conclave_txn_result outcome_first(const struct key_task *task);
void outcome_report(struct key_task *task);

// ---- single.c
void single_end(struct key_task *task, enum wire_status_code status);

#endif
