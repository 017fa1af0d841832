// Starts a TXN or a plain commit exactly as the caller has written it, and tells locks/ which of
// its grants it relies on (locks/fence.c). keys.c does the same for tasks.
#ifndef CONCLAVE_CLIENT_WRITES_H
#define CONCLAVE_CLIENT_WRITES_H

#include "locks/locks.h"
#include "transfers/transfers.h"

#define WRITE_FENCES_MAX 4u // a write counts as unanswered for further grants

struct fenced_write {
    struct engine_writes *writes;
    struct list_link link; // in writes.open or writes.free
    engine_done_fn done;
    void *context;
    uint32_t count;
    struct grant_reference fences[WRITE_FENCES_MAX];
};

struct engine_writes {
    struct engine_locks *locks;
    struct engine_transfers *transfers;
    struct list open, free;
};

void writes_place(struct engine_writes *writes, struct layout *layout, struct engine_locks *locks,
                  struct engine_transfers *transfers);
// As request_start(), commit_start() and transfer_give_up().
uint16_t writes_start_txn(struct engine_writes *writes, const struct engine_call *call,
                          engine_done_fn done, void *context);
uint16_t writes_start_commit(struct engine_writes *writes, const struct conclave_step *steps,
                             uint32_t count, engine_done_fn done, void *context);
void writes_give_up(struct engine_writes *writes, const void *context);

#endif
