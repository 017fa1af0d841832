// Writing to the disk: term and vote, and new log entries. The wal stage writes them and reports
// back.
//
// There are only STAGE_APPENDS requests for log writes. While all are in flight, new entries wait
// in the log. The next free request takes them all, so one write makes them durable together.
// Batching needs no timer, and no queue besides the log.
#include "persist.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

struct writer {
    struct core *core;
    struct raft *raft;
    struct rte_ring *to_wal, *from_wal;
    struct stage_wal *wal; // only its atomic fields: it may run on another thread
    uint32_t free_append_count;
    uint32_t free_snapshot_count;
    struct store_request *free_append[STAGE_APPENDS];
    struct store_request *free_snapshot[STAGE_SNAPSHOTS];
    struct store_request *hard_state; // NULL: it is being written
    uint64_t hard_state_sent;         // sequence of the newest one that the wal stage has got
    uint64_t hard_state_reported;     // sequence of the newest one that Raft knows to be durable
    bool birth_changed;               // so the hard state has to be written again
    struct store_request requests[STAGE_WAL_REQUESTS];
};

struct writer *writer_open(struct core *core, struct raft *raft, struct stage_wal *wal,
                           char error[256]) {
    struct writer *writer = core_take(core, sizeof *writer, error);
    if (writer == NULL) return NULL;
    *writer = (struct writer){.core = core,
                              .raft = raft,
                              .wal = wal,
                              .to_wal = wal->from_consensus,
                              .from_wal = wal->to_consensus};
    wal->urgent = raft == NULL; // the Byzantine core keeps its own reserve
    struct store_request *all[STAGE_WAL_REQUESTS];
    for (uint32_t i = 0; i < STAGE_WAL_REQUESTS; i++) {
        struct store_request *request = all[i] = &writer->requests[i];
        bool append = i < STAGE_APPENDS;
        bool hard = !append && i < STAGE_APPENDS + STAGE_HARD_STATES;
        uint32_t bytes = hard ? STORE_BLOCK : STORE_BATCH_BYTES;
        request->type = append ? STORE_APPEND : hard ? STORE_HARD_STATE : STORE_SNAPSHOT_WRITE;
        request->data = core_take(core, bytes, error);
        if (request->data == NULL) return NULL;
        if (append)
            writer->free_append[writer->free_append_count++] = request;
        else if (hard)
            writer->hard_state = request;
        else
            writer->free_snapshot[writer->free_snapshot_count++] = request;
    }
    int result = store_register_buffers(wal->store, all, STAGE_WAL_REQUESTS);
    if (result != 0)
        snprintf(error, 256, "cannot register the buffers for disk writes: %s", strerror(-result));
    return result == 0 ? writer : NULL;
}

uint32_t writer_used_percent(const struct writer *writer) {
    return atomic_load_explicit(&writer->wal->used_percent, memory_order_relaxed);
}

const char *writer_check(const struct writer *writer) {
    if (writer->free_append_count > STAGE_APPENDS || writer->free_snapshot_count > STAGE_SNAPSHOTS)
        return "a request to the disk has come back twice";
    for (uint32_t i = 0; i < writer->free_snapshot_count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (writer->free_snapshot[i] == writer->free_snapshot[k])
                return "a borrowed request has come back twice";
    if (writer->hard_state_reported > writer->hard_state_sent)
        return "a vote counts as durable before it was written";
    return NULL;
}

void writer_submit(struct writer *writer, struct store_request *request) {
    void *out = request;
    ring_put(writer->to_wal, &out, 1);
}

// ---------------------------------------------------------------- hard state

static bool hard_state_due(const struct writer *writer) {
    return writer->hard_state != NULL &&
           (writer->birth_changed ||
            replica_hard_sequence(&writer->core->replica) > writer->hard_state_sent);
}

static void persist_hard_state(struct writer *writer) {
    if (!hard_state_due(writer)) return;
    struct raft_hard_state state = replica_hard_state(&writer->core->replica);
    struct store_request *request = writer->hard_state;
    writer->hard_state = NULL;
    writer->hard_state_sent = state.sequence;
    writer->birth_changed = false;
    state.birth = writer->core->birth;
    state.founder = writer->core->founder;
    request->hard_state = state;
    writer_submit(writer, request);
}

void writer_save_birth(struct writer *writer) {
    writer->birth_changed = true;
}

// ---------------------------------------------------------------- log

// True while this term's first entry has to be written before anything else. All applied entries
// are in the newest snapshot, so another snapshot would free no room in the log until more entries
// are committed. And a new leader commits nothing before an entry of its own term (thesis 3.6.2).
// So that entry and those before it may use the reserve on disk, and no later entry may.
static bool term_start_is_urgent(const struct writer *writer, struct writer_rules rules) {
    const struct raft *raft = writer->raft;
    uint64_t term = raft_term(raft);
    return rules.waits_for_commit && raft_term_at(raft, raft_last(raft)) == term &&
           raft_term_at(raft, raft_durable(raft)) < term;
}

static bool append_due(const struct writer *writer, struct writer_rules rules) {
    uint64_t first, epoch;
    // While a received snapshot replaces the log, no write may begin: it could belong to the old
    // log and end up in the new one.
    if (writer->free_append_count == 0 || rules.log_is_replaced ||
        raft_unpersisted(writer->raft, &first, &epoch) == 0)
        return false;
    return !term_start_is_urgent(writer, rules) ||
           raft_term_at(writer->raft, first - 1) < raft_term(writer->raft);
}

// Takes as many entries as fit, but none after this term's first entry if that one is urgent.
// Returns the index of the last.
static uint64_t fill_batch(struct writer *writer, struct writer_rules rules,
                           struct store_request *request, uint64_t first) {
    uint64_t last = raft_last(writer->raft), index = first;
    bool urgent = term_start_is_urgent(writer, rules);
    store_batch_reset(request);
    for (; index <= last; index++) {
        struct raft_entry entry = raft_entry_at(writer->raft, index);
        if (urgent && raft_term_at(writer->raft, index - 1) == raft_term(writer->raft)) break;
        if (!store_batch_add(request, index, &entry)) break;
    }
    return index - 1;
}

static void persist_entries(struct writer *writer, struct writer_rules rules) {
    uint64_t first, epoch;
    (void)raft_unpersisted(writer->raft, &first, &epoch);
    struct store_request *request = writer->free_append[--writer->free_append_count];
    uint64_t last = fill_batch(writer, rules, request, first);
    assert(last >= first && "one entry always fits an empty batch");
    request->append.last_index = last;
    request->append.last_term = raft_term_at(writer->raft, last);
    request->append.epoch = epoch;
    raft_persist_begun(writer->raft, last);
    writer_submit(writer, request);
}

uint32_t writer_persist(struct writer *writer, struct writer_rules rules) {
    persist_hard_state(writer);
    _Atomic uint32_t *shared = &writer->wal->urgent;
    uint32_t writes = 0, urgent = term_start_is_urgent(writer, rules);
    // Stored only when it changes, because the wal stage's CPU reads the same cache line.
    if (atomic_load_explicit(shared, memory_order_relaxed) != urgent)
        atomic_store_explicit(shared, urgent, memory_order_relaxed);
    for (; append_due(writer, rules); writes++) persist_entries(writer, rules);
    return writes;
}

bool writer_is_due(const struct writer *writer, struct writer_rules rules) {
    return hard_state_due(writer) || append_due(writer, rules);
}

// ---------------------------------------------------------------- the Byzantine mode's log

static_assert(BFT_WRITES_MAX == STAGE_APPENDS && BFT_WRITE_BYTES + STORE_BLOCK <= STORE_BATCH_BYTES,
              "each of its writes has a request");

static void persist_batches(struct writer *writer, struct bft *bft) {
    struct store_request *request = writer->free_append[--writer->free_append_count];
    const struct bft_write write = bft_begin_write(bft);
    store_batch_reset(request);
    for (uint64_t index = write.first; index <= write.last; index++) {
        struct raft_entry entry = bft_entry_at(bft, index);
        (void)store_batch_add(request, index, &entry);
    }
    (void)store_batch_add(request, write.last + 1, &write.record);
    request->append.last_index = write.last + 1;
    request->append.last_term = write.record.term;
    writer_submit(writer, request);
}

uint32_t writer_persist_batches(struct writer *writer, struct writer_rules rules) {
    struct bft *bft = writer->core->replica.bft;
    uint32_t writes = 0;
    persist_hard_state(writer);
    for (; !writer->core->options.memory && !rules.log_is_replaced && bft_write_is_due(bft);
         writes++)
        persist_batches(writer, bft);
    return writes;
}

// ---------------------------------------------------------------- completions

static const char *advice(const struct writer *writer) {
    return atomic_load_explicit(&writer->wal->failed, memory_order_relaxed) == STAGE_DISK_FULL
               ? "This node stopped, because the disk is full and has not kept the space that was "
                 "reserved. Free some space, then start the node again"
               : "This node stopped, because the disk can no longer be trusted. Check the disk, "
                 "then start the node again";
}

static void complete_append(struct writer *writer, struct store_request *request) {
    if (writer->raft == NULL && (request->status == 0 || request->status == -ECANCELED)) {
        (void)core_add_bft_event(writer->core, request->status == 0 ? BFT_EVENT_DURABLE
                                                                    : BFT_EVENT_WRITE_CANCELLED);
    } else if (request->status == 0) {
        struct raft_event *event = core_add_event(writer->core, RAFT_EVENT_DURABLE);
        event->durable.index = request->append.last_index;
        event->durable.term = request->append.last_term;
        event->durable.epoch = request->append.epoch;
    } else if (request->status != -ECANCELED) { // a received snapshot has replaced the log
        core_fail(writer->core, "writing the log failed (%s). %s", strerror(-request->status),
                  advice(writer));
    }
    writer->free_append[writer->free_append_count++] = request;
}

static void complete_hard_state(struct writer *writer, struct store_request *request) {
    uint64_t sequence = request->hard_state.sequence;
    if (request->status != 0) {
        core_fail(writer->core, "writing the term and vote failed (%s). %s",
                  strerror(-request->status), advice(writer));
    } else if (writer->raft == NULL) {
        core_add_bft_event(writer->core, BFT_EVENT_HARD_STATE_DURABLE)->sequence = sequence;
    } else if (sequence > writer->hard_state_reported) {
        struct raft_event *event = core_add_event(writer->core, RAFT_EVENT_HARD_STATE_DURABLE);
        event->hard_state.sequence = writer->hard_state_reported = sequence;
    }
    writer->hard_state = request;
}

bool writer_has_completions(const struct writer *writer) {
    return !ring_is_empty(writer->from_wal) ||
           atomic_load_explicit(&writer->wal->failed, memory_order_relaxed);
}

uint32_t writer_collect(struct writer *writer,
                        void (*borrower)(void *context, struct store_request *request),
                        void *context) {
    void *done[STAGE_WAL_REQUESTS];
    uint32_t count = ring_take(writer->from_wal, done, STAGE_WAL_REQUESTS);
    for (uint32_t i = 0; i < count; i++) {
        struct store_request *request = done[i];
        if (request->type == STORE_APPEND)
            complete_append(writer, request);
        else if (request->type == STORE_HARD_STATE)
            complete_hard_state(writer, request);
        else
            borrower(context, request);
    }
    // Some other writes must not fail either: the restart of the log after a received snapshot, the
    // header that makes a snapshot the newest, and log-end.
    if (atomic_load_explicit(&writer->wal->failed, memory_order_relaxed))
        core_fail(writer->core, "a write to disk failed. %s", advice(writer));
    return count;
}

// ---------------------------------------------------------------- requests for snapshots

struct store_request *writer_lend(struct writer *writer) {
    if (writer->free_snapshot_count == 0) return NULL;
    struct store_request *request = writer->free_snapshot[--writer->free_snapshot_count];
    memset(&request->snapshot, 0, sizeof request->snapshot);
    request->bytes = 0;
    request->status = 0;
    return request;
}

void writer_take_back(struct writer *writer, struct store_request *request) {
    if (request != NULL) writer->free_snapshot[writer->free_snapshot_count++] = request;
}

bool writer_can_lend(const struct writer *writer) {
    return writer->free_snapshot_count > 0;
}
