// Decides when a snapshot is taken or sent, and which entries leave the log. See snapshot.h.
#include "stage_consensus.h"

// Entries that leave the log in one round. They may have to be copied to the backlog.
#define COMPACT_ENTRIES_MAX 2048u

// ---------------------------------------------------------------- taking and sending

// How much of the log is taken by entries that no snapshot covers: on disk or in memory, whichever
// is fuller.
static uint32_t log_used_percent(const struct stage_consensus *stage) {
    uint32_t wal = writer_used_percent(stage->writer);
    uint32_t log = raft_log_used(stage->raft, stage->snapshots.newest.index, 100);
    return wal > log ? wal : log;
}

static bool is_asked_for(const struct stage_consensus *stage) {
    uint64_t newest = stage->snapshots.newest.index, applied = machine_applied(stage->machine);
    return (newest < stage->backup.wanted && stage->backup.wanted <= applied) ||
           (newest < stage->scrub.wanted && stage->scrub.wanted <= applied);
}

bool consensus_needs_snapshot(const struct stage_consensus *stage) {
    return !stage->core.options.memory &&
           (log_used_percent(stage) >= stage->core.options.snapshot_percent || is_asked_for(stage));
}

static bool waits_for_commit(const struct stage_consensus *stage) {
    return machine_applied(stage->machine) <= stage->snapshots.newest.index;
}

struct writer_rules consensus_log_rules(const struct stage_consensus *stage) {
    return (struct writer_rules){.log_is_replaced = stage->snapshots.job == JOB_INSTALL,
                                 .waits_for_commit = waits_for_commit(stage)};
}

// Could a follower continue from the newest snapshot?
static bool newest_is_useful(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    return s->newest.index != 0 && !s->unreadable &&
           s->newest.index + 1 >= raft_oldest(stage->raft);
}

static bool take_wanted(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    // If the newest snapshot can't be read, a node that needs it waits for another one. So take
    // one, even if almost nothing has changed since.
    if (s->unreadable || is_asked_for(stage)) return true;
    // Without a log on disk, only followers need snapshots.
    if (stage->core.options.memory)
        return stage->core.effects.snapshot_peers != 0 && raft_snapshot_awaited(stage->raft) &&
               !newest_is_useful(stage);
    uint32_t limit = stage->core.options.snapshot_percent;
    // A whole snapshot would end a transfer. It waits as long as this node's own log has room.
    if (s->sending != 0 && machine_level(stage->machine) < MACHINE_LEVEL_DELTAS)
        limit += (100 - limit) / 2;
    return log_used_percent(stage) >= limit && !waits_for_commit(stage);
}

// A snapshot contains only entries that are durable in this node's own log (raft.h, duty 8).
static uint64_t take_due_ns(const struct stage_consensus *stage) {
    bool due = take_wanted(stage) && machine_applied(stage->machine) <= raft_durable(stage->raft);
    return due ? stage->snapshots.taker.retry_ns : UINT64_MAX;
}

static bool replaces_stream(enum store_part part) {
    return part == STORE_PART_WHOLE || part == STORE_PART_MERGE_END;
}

bool snapshot_stream_stays(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    return !s->unreadable &&
           (s->job == JOB_NONE || (s->job == JOB_TAKE && !replaces_stream(s->taker.part)));
}

bool snapshot_may_send(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    if (!newest_is_useful(stage)) return false;
    if (s->job == JOB_TAKE) return !replaces_stream(s->taker.part);
    return s->job == JOB_NONE && (stage->core.now_ns < s->taker.retry_ns || !take_wanted(stage));
}

void snapshot_submit(struct stage_consensus *stage, struct store_request *request,
                     const struct snapshot_id *id, uint64_t offset, bool final) {
    request->type = STORE_SNAPSHOT_WRITE;
    request->snapshot.index = id->index;
    request->snapshot.term = id->term;
    request->snapshot.time_ns = id->time_ns;
    request->snapshot.offset = offset;
    request->snapshot.final = final;
    writer_submit(stage->writer, request);
}

void snapshot_set_newest(struct stage_consensus *stage, const struct store_request *final) {
    struct consensus_snapshots *s = &stage->snapshots;
    s->newest = (struct snapshot_id){final->snapshot.index, final->snapshot.term,
                                     final->snapshot.time_ns, final->snapshot.total};
    // The leader's objects have other slots than this node's, until it restores them.
    s->needs_whole = final->snapshot.install;
    if (final->snapshot.part == STORE_PART_WHOLE) s->unreadable = false;
    if (!replaces_stream(final->snapshot.part)) return;
    snapshot_send_end(stage);
    stage->backup.stream = 0;
}

// ---------------------------------------------------------------- the log

// The backlog must last while the snapshot is sent and the state is restored, so it has the size of
// both. A small state has a backlog only for the entries after a snapshot that a follower needs.
static struct raft_keep backlog_wanted(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    uint64_t bytes = machine_state_bytes(stage->machine) + 1;
    uint32_t large = stage->core.options.large_state_bytes;
    bool small = (large == 0 || bytes < large) && stage->core.effects.snapshot_peers == 0;
    bool replaced = s->job == JOB_TAKE && replaces_stream(s->taker.part);
    return (struct raft_keep){.bytes = small ? 0 : bytes + s->newest.bytes,
                              .offered =
                                  replaced ? s->taker.id.index : snapshot_send_oldest(stage)};
}

// Removes old entries from the log. Entries that this node needs no more can stay for followers that
// are a little behind. They stay while they take at most keep_percent, and while the log has room
// for new entries.
static void compact_log(struct stage_consensus *stage) {
    const struct node_options *o = &stage->core.options;
    const struct raft *raft = stage->raft;
    uint32_t used = raft_log_used(raft, 0, 100);
    bool room = raft_has_room(raft, o->log_entries / 8, o->log_bytes / 8);
    if ((used <= o->keep_percent && room) || stage->core.restoring) return;
    uint64_t first = raft_first(raft);
    // A received snapshot can be ahead of the state machine, if its entries have arrived meanwhile.
    uint64_t covered = min_u64(machine_applied(stage->machine),
                               o->memory ? UINT64_MAX : stage->snapshots.newest.index);
    if (first > covered || (used - raft_log_used(raft, covered, 100) <= o->keep_percent && room))
        return;
    struct raft_event *event = core_add_event(&stage->core, RAFT_EVENT_COMPACT);
    event->snapshot.index = first + min_u64((covered - first) / 4, COMPACT_ENTRIES_MAX);
    event->snapshot.keep = backlog_wanted(stage);
}

// ---------------------------------------------------------------- the round

void consensus_snapshot_completed(void *context, struct store_request *request) {
    struct stage_consensus *stage = context;
    if (request->type == STORE_SCRUB)
        consensus_scrubbed(stage, request);
    else if (request->snapshot.peer == stage->core.options.id)
        consensus_backup_read(stage, request);
    else if (request->snapshot.peer != 0)
        snapshot_send_read(stage, request);
    else if (stage->snapshots.job == JOB_TAKE)
        snapshot_take_written(stage, request);
    else if (stage->snapshots.job == JOB_RESTORE)
        snapshot_restore_read(stage, request);
    else
        snapshot_receive_written(stage, request);
}

void consensus_keep_chunk(struct stage_consensus *stage, const struct wire_head *head,
                          uint16_t peer) {
    struct consensus_snapshots *s = &stage->snapshots;
    if (s->message_count == SNAPSHOT_MESSAGES_MAX) {
        core_count(&stage->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
        return;
    }
    s->messages[s->message_count].head = head;
    s->messages[s->message_count++].peer = peer;
}

void consensus_snapshot_stepped(struct stage_consensus *stage) {
    struct consensus_snapshots *s = &stage->snapshots;
    // Has a received snapshot replaced the log?
    if (s->needs_whole && s->job == JOB_NONE &&
        raft_first(stage->raft) > machine_applied(stage->machine) + 1)
        snapshot_restore_begin(stage);
    for (uint32_t i = 0; i < s->message_count; i++) {
        const struct wire_head *head = s->messages[i].head;
        if (head->type == WIRE_SNAPSHOT)
            snapshot_receive_chunk(stage, (const struct wire_snapshot *)head, s->messages[i].peer);
        else
            snapshot_send_report(stage, (const struct wire_snapshot_reply *)head,
                                 s->messages[i].peer);
    }
    s->message_count = 0;
}

static uint32_t step_job(struct stage_consensus *stage, bool busy) {
    switch (stage->snapshots.job) {
    case JOB_NONE:
        if (stage->core.now_ns < take_due_ns(stage)) return 0;
        snapshot_take_begin(stage);
        return 1;
    case JOB_TAKE:
        return snapshot_take_step(stage, busy);
    case JOB_RESTORE:
        return snapshot_restore_step(stage);
    default:
        snapshot_receive_step(stage);
        return 0;
    }
}

static uint64_t job_wake_ns(const struct stage_consensus *stage) {
    switch (stage->snapshots.job) {
    case JOB_NONE:
        return take_due_ns(stage);
    case JOB_TAKE:
        return snapshot_take_wake_ns(stage);
    case JOB_RESTORE:
        return snapshot_restore_wake_ns(stage);
    default:
        return snapshot_receive_wake_ns(stage);
    }
}

uint32_t consensus_snapshot_step(struct stage_consensus *stage, bool busy) {
    // The senders come first: they need one request, and a job takes all that are free.
    bool sends = (stage->snapshots.sending | stage->core.effects.snapshot_peers) != 0;
    uint32_t work = sends ? snapshot_send_step(stage) : 0;
    work += step_job(stage, busy);
    compact_log(stage);
    return work;
}

uint64_t consensus_snapshot_wake_ns(const struct stage_consensus *stage) {
    return min_u64(job_wake_ns(stage), snapshot_send_wake_ns(stage));
}
