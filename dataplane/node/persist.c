// Writing to the disk: term and vote, and new log entries. The wal stage writes them and reports
// back.
//
// There are only STAGE_APPENDS requests for log writes. While all are in flight, new entries wait
// in the log. The next free request takes them all, so one write makes them durable together.
// Batching needs no timer, and no queue besides the log.
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "stage_consensus.h"

void consensus_submit(struct stage_consensus *stage, struct store_request *request) {
    void *out = request;
    ring_put(stage->links.to_wal, &out, 1);
}

// ---------------------------------------------------------------- hard state

static bool hard_state_due(const struct stage_consensus *stage) {
    const struct consensus_writer *writer = &stage->writer;
    return writer->hard_state != NULL &&
           (writer->birth_changed || raft_hard_sequence(stage->raft) > writer->hard_state_sent);
}

static void persist_hard_state(struct stage_consensus *stage) {
    struct consensus_writer *writer = &stage->writer;
    if (!hard_state_due(stage)) return;
    struct raft_hard_state state = raft_hard_state(stage->raft);
    struct store_request *request = writer->hard_state;
    writer->hard_state = NULL;
    writer->hard_state_sent = state.sequence;
    writer->birth_changed = false;
    state.birth = stage->core.birth;
    state.founder = stage->core.founder;
    request->hard_state = state;
    consensus_submit(stage, request);
}

void consensus_save_birth(struct stage_consensus *stage) {
    stage->writer.birth_changed = true;
}

// ---------------------------------------------------------------- log

// True while this term's first entry has to be written before anything else. All applied entries
// are in the newest snapshot, so another snapshot would free no room in the log until more entries
// are committed. And a new leader commits nothing before an entry of its own term (thesis 3.6.2).
// So that entry and those before it may use the reserve on disk, and no later entry may.
static bool term_start_is_urgent(const struct stage_consensus *stage) {
    const struct raft *raft = stage->raft;
    uint64_t term = raft_term(raft);
    return consensus_waits_for_commit(stage) && raft_term_at(raft, raft_last(raft)) == term &&
           raft_term_at(raft, raft_durable(raft)) < term;
}

static bool append_due(const struct stage_consensus *stage) {
    uint64_t first, epoch;
    // While a received snapshot replaces the log, no write may begin: it could belong to the old
    // log and end up in the new one.
    if (stage->writer.free_append_count == 0 || stage->snapshots.job == JOB_INSTALL ||
        raft_unpersisted(stage->raft, &first, &epoch) == 0)
        return false;
    return !term_start_is_urgent(stage) ||
           raft_term_at(stage->raft, first - 1) < raft_term(stage->raft);
}

// Takes as many entries as fit, but none after this term's first entry if that one is urgent.
// Returns the index of the last.
static uint64_t fill_batch(struct stage_consensus *stage, struct store_request *request,
                           uint64_t first) {
    uint64_t last = raft_last(stage->raft), index = first;
    bool urgent = term_start_is_urgent(stage);
    store_batch_reset(request);
    for (; index <= last; index++) {
        struct raft_entry entry = raft_entry_at(stage->raft, index);
        if (urgent && raft_term_at(stage->raft, index - 1) == raft_term(stage->raft)) break;
        if (!store_batch_add(request, index, &entry)) break;
    }
    return index - 1;
}

static void persist_entries(struct stage_consensus *stage) {
    uint64_t first, epoch;
    (void)raft_unpersisted(stage->raft, &first, &epoch);
    struct store_request *request = stage->writer.free_append[--stage->writer.free_append_count];
    uint64_t last = fill_batch(stage, request, first);
    assert(last >= first && "one entry always fits an empty batch");
    request->append.last_index = last;
    request->append.last_term = raft_term_at(stage->raft, last);
    request->append.epoch = epoch;
    raft_persist_begun(stage->raft, last);
    consensus_submit(stage, request);
}

uint32_t consensus_persist(struct stage_consensus *stage) {
    persist_hard_state(stage);
    _Atomic uint32_t *shared = stage->links.wal_urgent;
    uint32_t writes = 0, urgent = term_start_is_urgent(stage);
    // Stored only when it changes, because the wal stage's CPU reads the same cache line.
    if (atomic_load_explicit(shared, memory_order_relaxed) != urgent)
        atomic_store_explicit(shared, urgent, memory_order_relaxed);
    for (; append_due(stage); writes++) persist_entries(stage);
    return writes;
}

bool consensus_persist_due(const struct stage_consensus *stage) {
    return hard_state_due(stage) || append_due(stage) ||
           atomic_load_explicit(stage->links.wal_failed, memory_order_relaxed);
}

// ---------------------------------------------------------------- completions

static void complete_append(struct stage_consensus *stage, struct store_request *request) {
    if (request->status == 0) {
        struct raft_event *event = core_add_event(&stage->core, RAFT_EVENT_DURABLE);
        event->durable.index = request->append.last_index;
        event->durable.term = request->append.last_term;
        event->durable.epoch = request->append.epoch;
    } else if (request->status != -ECANCELED) { // a received snapshot has replaced the log
        core_fail(&stage->core,
                  "writing the log failed (%s). This node stopped, because the disk can no "
                  "longer be trusted. Check the disk, then start the node again",
                  strerror(-request->status));
    }
    stage->writer.free_append[stage->writer.free_append_count++] = request;
}

static void complete_hard_state(struct stage_consensus *stage, struct store_request *request) {
    struct consensus_writer *writer = &stage->writer;
    uint64_t sequence = request->hard_state.sequence;
    if (request->status != 0) {
        core_fail(&stage->core,
                  "writing the term and vote failed (%s). This node stopped, because the disk "
                  "can no longer be trusted. Check the disk, then start the node again",
                  strerror(-request->status));
    } else if (sequence > writer->hard_state_reported) {
        struct raft_event *event = core_add_event(&stage->core, RAFT_EVENT_HARD_STATE_DURABLE);
        event->hard_state.sequence = writer->hard_state_reported = sequence;
    }
    writer->hard_state = request;
}

static void complete_request(struct stage_consensus *stage, struct store_request *request) {
    switch (request->type) {
    case STORE_APPEND:
        complete_append(stage, request);
        return;
    case STORE_HARD_STATE:
        complete_hard_state(stage, request);
        return;
    case STORE_SNAPSHOT_WRITE:
    case STORE_SNAPSHOT_READ:
        consensus_snapshot_completed(stage, request);
        return;
    case STORE_SCRUB:
        consensus_scrubbed(stage, request);
        return;
    }
}

uint32_t consensus_collect_completions(struct stage_consensus *stage) {
    void *done[STAGE_WAL_REQUESTS];
    uint32_t count = ring_take(stage->links.from_wal, done, STAGE_WAL_REQUESTS);
    for (uint32_t i = 0; i < count; i++) complete_request(stage, done[i]);
    // Some other writes must not fail either: the restart of the log after a received snapshot, the
    // header that makes a snapshot the newest, and log-end.
    if (atomic_load_explicit(stage->links.wal_failed, memory_order_relaxed))
        core_fail(&stage->core,
                  "a write to disk failed. This node stopped, because the disk can no "
                  "longer be trusted. Check the disk, then start the node again");
    return count;
}

// ---------------------------------------------------------------- requests for snapshots

struct store_request *consensus_take_snapshot_request(struct stage_consensus *stage) {
    struct consensus_writer *writer = &stage->writer;
    if (writer->free_snapshot_count == 0) return NULL;
    struct store_request *request = writer->free_snapshot[--writer->free_snapshot_count];
    memset(&request->snapshot, 0, sizeof request->snapshot);
    request->bytes = 0;
    request->status = 0;
    return request;
}

void consensus_return_snapshot_request(struct stage_consensus *stage,
                                       struct store_request *request) {
    struct consensus_writer *writer = &stage->writer;
    if (request != NULL) writer->free_snapshot[writer->free_snapshot_count++] = request;
}

bool consensus_has_snapshot_request(const struct stage_consensus *stage) {
    return stage->writer.free_snapshot_count > 0;
}
