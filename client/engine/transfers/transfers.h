// Transfers: operations of the caller that consist of many requests.
//
//   transfer.c  shares the request slots among the transfers, and keeps their deadlines
//   commit.c    commits and their uploads
//   steps.c     the steps of a commit
//   fetch.c     reading a large value, or long results
//   cleanup.c   frees the values and results that nobody will read
//   task.h      gets, lists and transactions, which are made of requests and transfers
#ifndef CONCLAVE_CLIENT_TRANSFERS_TRANSFERS_H
#define CONCLAVE_CLIENT_TRANSFERS_TRANSFERS_H

#include "common/capacity.h"
#include "requests/requests.h"

// Their answers come in one burst, for which a socket with Linux's default limit must have room.
#define TRANSFER_READS_MAX 128u
#define CLEANUPS_AT_ONCE   8u

struct engine_slot {       // for one request of a transfer
    struct list_link link; // in its transfer, or in engine_transfers.free_slots
    struct engine_request *request;
    struct list_link unsent; // in engine_transfers.unsent
    uint32_t label;          // tells the transfer which of its requests is answered
    bool reads;              // the request does not go through the log
};

struct engine_cleanups {
    struct list waiting, running;
    struct abandoned_commit {
        uint64_t session, sequence;
    } * commits; // a ring of the newest ones that may have pinned values
    uint64_t noted;
    uint32_t capacity;
};

struct engine_transfers {
    struct engine_requests *requests;
    struct list all; // by deadline
    // Transfers that may have a request to start, by age. The index is `is_background`.
    struct list ready[2];
    bool last_served; // the index of the list that was served last
    struct list free_slots;
    struct list unsent; // slots whose request was not yet sent when it was last looked at
    struct engine_slot *slots;
    uint32_t window;         // so many slots may be in use
    uint32_t reads;          // slots that are in use for reads
    uint64_t answered_ns;    // the latest answer to any transfer. 0: none yet
    uint64_t shortest_ns[2]; // of the answers, by engine_slot.reads. 0: none yet
    uint32_t forks;          // how often the engine has become that of a child process
    struct engine_cleanups cleanups;
};

struct transfer_parameters { // the callback and the deadline of a new transfer
    engine_done_fn done;
    void *context;
    uint64_t deadline_ns;   // for the first answer; in the future. 0: after the usual timeout
    uint64_t kept_until_ns; // no deadline is earlier, until the result is known
    // May be NULL. Gets the transfer's last deadline, so that its task has time for the next step.
    uint64_t *task_deadline_ns;
    bool is_background; // it reads for a watch, a gateway, or a transaction that has already run
};

static inline uint32_t transfer_slots(const struct engine_options *options) {
    return capacity_transfer_slots(options->operations);
}
static inline struct requests_room transfers_room(const struct engine_options *options) {
    return (struct requests_room){transfer_slots(options) + CLEANUPS_AT_ONCE,
                                  transfer_slots(options)};
}
static inline bool transfers_are_ready(const struct engine_transfers *transfers) {
    return transfers->ready[false].first || transfers->ready[true].first;
}
void transfers_place(struct engine_transfers *transfers, struct layout *layout,
                     struct engine_requests *requests);
void transfer_start_requests(struct engine_transfers *transfers);
void transfer_tick(struct engine_transfers *transfers);
void transfer_close_all(struct engine_transfers *transfers);
// After fork(), leaves the open changes to the parent process. The next tick reports WIRE_UNKNOWN.
void transfer_leave_changes_to_parent(struct engine_transfers *transfers);

// The steps have passed steps_check(), and must stay valid until `done`. What does not fit into one
// request is uploaded. The result is that of WIRE_OP_COMMIT, with WIRE_UNKNOWN only if the commit
// itself was sent, and WIRE_BUSY if the uploads got lost several times. Commits with uploads queue,
// and others may overtake them.
enum wire_status_code commit_start(struct engine_transfers *transfers,
                                   const struct conclave_step *steps, uint32_t count,
                                   enum wire_commit mode, struct transfer_parameters order);
// engine.h describes this as engine_fetch().
enum wire_status_code fetch_start(struct engine_transfers *transfers, const char *name,
                                  uint32_t name_length, struct wire_large large, void *buffer,
                                  struct transfer_parameters order);
// Fetches a value that the cluster keeps (pins) for a commit's get, and then unpins it. With an
// empty name, fetches the stored results of a commit, and then drops them.
enum wire_status_code fetch_pinned_start(struct engine_transfers *transfers, const char *name,
                                         uint32_t name_length, struct wire_large large,
                                         void *buffer, struct transfer_parameters order);
// Gives up the transfer, or the single request, that has this context.
void transfer_give_up(struct engine_transfers *transfers, const void *context);

// Nobody will fetch this pinned value, or these stored results and the values that they name.
void cleanup_pin(struct engine_transfers *transfers, uint64_t upload);
void cleanup_results(struct engine_transfers *transfers, struct wire_outcome outcome);
// The same for a commit that was given up, if its reply still comes.
void cleanup_await_commit(struct engine_transfers *transfers, const struct wire_request *commit);
void cleanup_take_reply(struct engine_transfers *transfers, const struct wire_reply *reply);

#endif
