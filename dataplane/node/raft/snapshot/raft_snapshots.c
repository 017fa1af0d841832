// Decides when a snapshot is taken or sent, and which entries leave the log. See raft_snapshots.h.
#include "raft_snapshots_internal.h"

// Entries that leave the log in one round. They may have to be copied to the backlog.
#define COMPACT_ENTRIES_MAX 2048u

// ---------------------------------------------------------------- taking and sending

// How much of the log is taken by entries that no snapshot covers: on disk or in memory, whichever
// is fuller.
static uint32_t log_used_percent(const struct raft_snapshots *snapshots) {
    uint32_t wal = writer_used_percent(snapshots->writer);
    uint32_t log = raft_log_used(snapshots->raft, snapshots->shared->newest.index, 100);
    return wal > log ? wal : log;
}

static bool is_asked_for(const struct raft_snapshots *snapshots) {
    uint64_t newest = snapshots->shared->newest.index,
             applied = machine_applied(snapshots->machine);
    return (newest < snapshots->shared->backup.wanted &&
            snapshots->shared->backup.wanted <= applied) ||
           (newest < snapshots->shared->scrub.wanted && snapshots->shared->scrub.wanted <= applied);
}

bool raft_snapshots_needed(const struct raft_snapshots *snapshots) {
    return !snapshots->core->options.memory &&
           (log_used_percent(snapshots) >= snapshots->core->options.snapshot_percent ||
            is_asked_for(snapshots));
}

static bool waits_for_commit(const struct raft_snapshots *snapshots) {
    return machine_applied(snapshots->machine) <= snapshots->shared->newest.index;
}

struct log_rules raft_snapshots_log_rules(const struct raft_snapshots *snapshots) {
    return (struct log_rules){.log_is_replaced = snapshots->shared->job == JOB_INSTALL,
                              .waits_for_commit = waits_for_commit(snapshots)};
}

// Could a follower continue from the newest snapshot?
static bool newest_is_useful(const struct raft_snapshots *snapshots) {
    return snapshots->shared->newest.index != 0 && !snapshots->shared->unreadable &&
           snapshots->shared->newest.index + 1 >= raft_oldest(snapshots->raft);
}

static bool take_wanted(const struct raft_snapshots *snapshots) {
    // If the newest snapshot can't be read, a node that needs it waits for another one. So take
    // one, even if almost nothing has changed since.
    if (snapshots->shared->unreadable || is_asked_for(snapshots)) return true;
    // Without a log on disk, only followers need snapshots.
    if (snapshots->core->options.memory)
        return snapshots->io->effects.snapshot_peers != 0 &&
               raft_snapshot_awaited(snapshots->raft) && !newest_is_useful(snapshots);
    if (snapshot_send_needs_whole(snapshots)) return true;
    if (snapshot_space_needs_whole(snapshots->shared) && !snapshot_is_read(snapshots)) return true;
    uint32_t limit = snapshots->core->options.snapshot_percent;
    return log_used_percent(snapshots) >= limit && !waits_for_commit(snapshots);
}

// A snapshot contains only entries that are durable in this node's own log (raft.h, duty 8).
// The state can be behind a received snapshot, after which the log on disk has restarted.
static uint64_t take_due_ns(const struct raft_snapshots *snapshots) {
    bool due = take_wanted(snapshots) && !machine_is_unfinished(snapshots->machine) &&
               machine_applied(snapshots->machine) <= raft_durable(snapshots->raft) &&
               machine_applied(snapshots->machine) >= snapshots->shared->newest.index;
    return due ? snapshots->shared->taker.retry_ns : UINT64_MAX;
}

bool snapshot_may_send(const struct raft_snapshots *snapshots) {
    if (!newest_is_useful(snapshots)) return false;
    if (snapshots->shared->job == JOB_TAKE)
        return !part_replaces_stream(snapshots->shared->taker.part);
    return snapshots->shared->job == JOB_NONE &&
           (snapshots->core->now_ns < snapshots->shared->taker.retry_ns || !take_wanted(snapshots));
}

bool snapshot_is_read(const struct raft_snapshots *snapshots) {
    return snapshot_send_has_progress(snapshots) || snapshot_backup_runs(snapshots->shared);
}

void snapshot_take_paced(struct raft_snapshots *snapshots, bool whole) {
    snapshot_take_begin(
        snapshots->shared,
        (struct snapshot_terms){.whole = whole, .is_read = snapshot_is_read(snapshots)});
    snapshot_pace_begin(snapshots);
}

// ---------------------------------------------------------------- the log

// The backlog must last while the snapshot is sent and the state is restored, so it has the size of
// both. A small state has a backlog only for the entries after a snapshot that a follower needs.
static struct raft_keep backlog_wanted(const struct raft_snapshots *snapshots) {
    uint64_t bytes = machine_state_bytes(snapshots->machine) + 1;
    uint32_t large = snapshots->core->options.large_state_bytes;
    bool small = (large == 0 || bytes < large) && snapshots->io->effects.snapshot_peers == 0;
    bool replaced =
        snapshots->shared->job == JOB_TAKE && part_replaces_stream(snapshots->shared->taker.part);
    return (struct raft_keep){.bytes = small ? 0 : bytes + snapshots->shared->newest.bytes,
                              .offered = replaced ? snapshots->shared->taker.id.index
                                                  : snapshot_send_oldest(snapshots)};
}

// Removes old entries from the log. Entries that this node needs no more can stay for followers
// that are a little behind. They stay while they take at most keep_percent, and while the log has
// room for new entries.
static void compact_log(struct raft_snapshots *snapshots) {
    const struct node_options *o = &snapshots->core->options;
    const struct raft *raft = snapshots->raft;
    uint32_t used = raft_log_used(raft, 0, 100);
    struct raft_log_size limit = raft_log_limit(raft);
    bool room = raft_has_room(raft, limit.entries / 8, limit.bytes / 8);
    if ((used <= o->keep_percent && room) || snapshots->core->restoring) return;
    uint64_t first = raft_first(raft);
    // A received snapshot can be ahead of the state machine, if its entries have arrived meanwhile.
    uint64_t covered = min_u64(machine_applied(snapshots->machine),
                               o->memory ? UINT64_MAX : snapshots->shared->newest.index);
    if (first > covered || (used - raft_log_used(raft, covered, 100) <= o->keep_percent && room))
        return;
    struct raft_event *event = raft_io_add_event(snapshots->io, RAFT_EVENT_COMPACT);
    event->snapshot.index = first + min_u64((covered - first) / 4, COMPACT_ENTRIES_MAX);
    event->snapshot.keep = backlog_wanted(snapshots);
}

// ---------------------------------------------------------------- the round

void raft_snapshots_completed(void *context, struct store_request *request) {
    struct raft_snapshots *snapshots = context;
    if (request->type == STORE_SCRUB)
        snapshot_scrubbed(snapshots->shared, request);
    else if (request->snapshot.peer == snapshots->core->options.id)
        snapshot_backup_read(snapshots->shared, request);
    else if (request->snapshot.peer != 0)
        snapshot_send_read(snapshots, request);
    else if (snapshots->shared->job == JOB_TAKE)
        snapshot_take_written(snapshots->shared, request);
    else if (snapshots->shared->job == JOB_RESTORE)
        snapshot_restore_read(snapshots->shared, request);
    else
        snapshot_receive_written(snapshots, request);
}

void raft_snapshots_keep_chunk(struct raft_snapshots *snapshots, const struct wire_head *head,
                               uint16_t peer) {
    if (snapshots->message_count == SNAPSHOT_MESSAGES_MAX) {
        core_count(snapshots->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
        return;
    }
    snapshots->messages[snapshots->message_count].head = head;
    snapshots->messages[snapshots->message_count++].peer = peer;
}

void raft_snapshots_stepped(struct raft_snapshots *snapshots) {
    // Has a received snapshot replaced the log?
    if (snapshots->shared->needs_whole && snapshots->shared->job == JOB_NONE &&
        raft_first(snapshots->raft) > machine_applied(snapshots->machine) + 1)
        snapshot_restore_begin(snapshots->shared);
    for (uint32_t i = 0; i < snapshots->message_count; i++) {
        const struct wire_head *head = snapshots->messages[i].head;
        if (head->type == WIRE_SNAPSHOT)
            snapshot_receive_chunk(snapshots, (const struct wire_snapshot *)head,
                                   snapshots->messages[i].peer);
        else
            snapshot_send_report(snapshots, (const struct wire_snapshot_reply *)head,
                                 snapshots->messages[i].peer);
    }
    snapshots->message_count = 0;
}

static uint32_t step_restore(struct raft_snapshots *snapshots) {
    uint32_t work = snapshot_restore_step(snapshots->shared);
    if (snapshots->shared->job == JOB_NONE) // it has ended
        raft_io_add_event(snapshots->io, RAFT_EVENT_MEMBERS_RESTORED)->members =
            machine_members(snapshots->machine);
    return work;
}

static uint32_t step_job(struct raft_snapshots *snapshots, bool busy) {
    switch (snapshots->shared->job) {
    case JOB_NONE:
        if (snapshots->core->now_ns < take_due_ns(snapshots))
            return snapshots->trim.step == TRIM_NONE ? 0 : snapshot_trim_step(snapshots);
        if (!snapshot_trim_make_way(snapshots)) return 0;
        snapshot_take_paced(snapshots, snapshot_send_needs_whole(snapshots));
        return 1;
    case JOB_TAKE:
        return snapshot_take_step(snapshots->shared, busy);
    case JOB_RESTORE:
        return step_restore(snapshots);
    default:
        snapshot_receive_step(snapshots);
        return 0;
    }
}

static uint64_t job_wake_ns(const struct raft_snapshots *snapshots) {
    switch (snapshots->shared->job) {
    case JOB_NONE:
        return take_due_ns(snapshots);
    case JOB_TAKE:
        return snapshot_take_wake_ns(snapshots->shared);
    case JOB_RESTORE:
        return snapshot_restore_wake_ns(snapshots->shared);
    default:
        return snapshot_receive_wake_ns(snapshots);
    }
}

uint32_t raft_snapshots_step(struct raft_snapshots *snapshots, bool busy) {
    // The senders come first: they need one request, and a job takes all that are free.
    bool sends = (snapshots->sending | snapshots->io->effects.snapshot_peers) != 0;
    uint32_t work = sends ? snapshot_send_step(snapshots) : 0;
    work += step_job(snapshots, busy);
    compact_log(snapshots);
    return work;
}

uint64_t raft_snapshots_wake_ns(const struct raft_snapshots *snapshots) {
    return min_u64(min_u64(job_wake_ns(snapshots), snapshot_send_wake_ns(snapshots)),
                   snapshots->shared->scrub.due_ns);
}

const char *raft_snapshots_check(const struct raft_snapshots *snapshots) {
    enum snapshot_job job = snapshots->shared->job;
    const struct snapshot_senders *senders = &snapshots->senders;
    bool receives = job == JOB_RECEIVE || job == JOB_INSTALL;
    if (receives != (snapshots->receiver.peer != 0) ||
        (!receives && snapshots->receiver.in_flight > 0))
        return "a snapshot is being received outside of its job";
    if (snapshots->receiver.received > snapshots->receiver.id.bytes)
        return "more than the whole snapshot has arrived";
    if (senders->reader == NULL ? senders->reading : snapshots->sending == 0 && !senders->reading)
        return "the senders of snapshots have lost or kept their request to the disk";
    if (snapshots->message_count != 0) return "a round has kept a chunk";
    if (!snapshots->core->options.memory &&
        raft_first(snapshots->raft) > snapshots->shared->newest.index + 1)
        return "entries that no snapshot covers have left the log";
    return NULL;
}

// ---------------------------------------------------------------- the hooks, and opening

static void on_slice(void *context, const void *bytes, uint32_t length) {
    struct raft_snapshots *snapshots = context;
    if (length == 0) snapshot_take_finish(snapshots->shared);
}

static void stored(void *context, const struct store_request *final) {
    struct raft_snapshots *snapshots = context;
    snapshots->is_one_part = final->snapshot.part == STORE_PART_WHOLE && !final->snapshot.install;
    if (part_replaces_stream(final->snapshot.part)) snapshot_send_end(snapshots);
}

static bool may_begin_backup(const void *context) {
    const struct raft_snapshots *snapshots = context;
    return raft_leader_ready(snapshots->raft);
}

static bool stream_stays(const void *context) {
    const struct raft_snapshots *snapshots = context;
    return snapshots->shared->job == JOB_NONE ||
           (snapshots->shared->job == JOB_TAKE &&
            !part_replaces_stream(snapshots->shared->taker.part));
}

static uint64_t new_stream_id(void *context) {
    struct raft_snapshots *snapshots = context;
    return core_random(snapshots->core);
}

static const struct snapshot_hooks hooks = {
    .lags = snapshot_lags,
    .on_slice = on_slice,
    .stored = stored,
    .may_begin_backup = may_begin_backup,
    .stream_stays = stream_stays,
    .new_stream_id = new_stream_id,
    .trim = snapshot_trim_poll,
};

struct raft_snapshots *raft_snapshots_open(struct stage_consensus *stage, struct raft_io *io,
                                           char error[256]) {
    struct raft_snapshots *snapshots = core_take(&stage->core, sizeof *snapshots, error);
    if (snapshots == NULL) return NULL;
    snapshots->shared = stage->snapshots;
    snapshots->core = &stage->core;
    snapshots->comms = stage->comms;
    snapshots->writer = stage->writer;
    snapshots->io = io;
    snapshots->raft = io->raft;
    snapshots->machine = stage->machine;
    snapshots_set_hooks(stage->snapshots, &hooks, snapshots);
    return snapshots;
}
