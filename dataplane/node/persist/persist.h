// The way to the disk. The writer runs in the consensus stage, and turns Raft's new entries, term and
// vote into requests. The wal stage (stage_wal.h) may run on another thread, and gives them to the store.
//
// The writer owns the rings to the wal stage and all requests to the disk. It lends some of these to
// snapshot/. Of Raft it changes only what is being written, and it never sees the state machine.
#ifndef CONCLAVE_NODE_PERSIST_H
#define CONCLAVE_NODE_PERSIST_H

#include "core/core.h"
#include "stage_wal.h"

struct writer_rules {     // what snapshots mean for the log at the moment
    bool log_is_replaced; // by a received snapshot
    bool
        waits_for_commit; // all applied entries are in the newest snapshot, so another one frees no room
};

struct writer;

// `wal` has its rings and its store. NULL: `error` says what to do.
struct writer *writer_open(struct core *core, struct raft *raft, struct stage_wal *wal,
                           char error[256]);

// Takes finished requests back. Those that were borrowed go to `borrower`; for the others, Raft
// learns what is durable. Returns their number.
uint32_t writer_collect(struct writer *writer,
                        void (*borrower)(void *context, struct store_request *request),
                        void *context);
bool writer_has_completions(const struct writer *writer);
// Begins to write a changed hard state and new log entries. Returns the number of log writes.
uint32_t writer_persist(struct writer *writer, struct writer_rules rules);
bool writer_is_due(const struct writer *writer,
                   struct writer_rules rules); // a write could begin now
// The same in the Byzantine mode. Nothing is due after it.
uint32_t writer_persist_batches(struct writer *writer, struct writer_rules rules);
// Call this after a change of core->birth or core->founder: they are part of the hard state on disk.
void writer_save_birth(struct writer *writer);
uint32_t writer_used_percent(const struct writer *writer); // of the log on disk
const char *writer_check(const struct writer *writer);     // see node_broken_invariant()

// Requests for parts of a snapshot, and for the scrub.
bool writer_can_lend(const struct writer *writer);
struct store_request *writer_lend(struct writer *writer); // NULL: all are in use
void writer_submit(struct writer *writer, struct store_request *request);
void writer_take_back(struct writer *writer, struct store_request *request); // may be NULL

#endif
