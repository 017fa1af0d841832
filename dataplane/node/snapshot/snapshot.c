// Decides when a snapshot is taken or sent, and which entries leave the log. See snapshot.h.
#include "snapshot_internal.h"

// Entries that leave the log in one round. They may have to be copied to the backlog.
#define COMPACT_ENTRIES_MAX 2048u

struct snapshots *snapshots_open(struct core *core, struct comms *comms, struct writer *writer,
                                 const struct raft *raft, struct machine *machine,
                                 char error[256]) {
    struct snapshots *snapshots = core_take(core, sizeof *snapshots, error);
    if (snapshots == NULL) return NULL;
    snapshots->core = core;
    snapshots->comms = comms;
    snapshots->writer = writer;
    snapshots->raft = raft;
    snapshots->machine = machine;
    return snapshots;
}

void snapshots_begin(struct snapshots *snapshots, const struct store_recovered *found) {
    if (!snapshots->core->options.memory && found->snapshot_index != 0)
        snapshots->newest = (struct snapshot_id){found->snapshot_index, found->snapshot_term,
                                                 found->snapshot_time_ns, found->snapshot_bytes};
    snapshot_scrub_begin(snapshots);
}

uint64_t snapshots_newest_index(const struct snapshots *snapshots) {
    return snapshots->newest.index;
}

// ---------------------------------------------------------------- taking and sending

// How much of the log is taken by entries that no snapshot covers: on disk or in memory, whichever
// is fuller.
static uint32_t log_used_percent(const struct snapshots *snapshots) {
    uint32_t wal = writer_used_percent(snapshots->writer);
    uint32_t log = raft_log_used(snapshots->raft, snapshots->newest.index, 100);
    return wal > log ? wal : log;
}

static bool is_asked_for(const struct snapshots *snapshots) {
    uint64_t newest = snapshots->newest.index, applied = machine_applied(snapshots->machine);
    return (newest < snapshots->backup.wanted && snapshots->backup.wanted <= applied) ||
           (newest < snapshots->scrub.wanted && snapshots->scrub.wanted <= applied);
}

bool snapshots_needed(const struct snapshots *snapshots) {
    return !snapshots->core->options.memory &&
           (log_used_percent(snapshots) >= snapshots->core->options.snapshot_percent ||
            is_asked_for(snapshots));
}

static bool waits_for_commit(const struct snapshots *snapshots) {
    return machine_applied(snapshots->machine) <= snapshots->newest.index;
}

struct writer_rules snapshots_log_rules(const struct snapshots *snapshots) {
    return (struct writer_rules){.log_is_replaced = snapshots->job == JOB_INSTALL,
                                 .waits_for_commit = waits_for_commit(snapshots)};
}

// Could a follower continue from the newest snapshot?
static bool newest_is_useful(const struct snapshots *snapshots) {
    return snapshots->newest.index != 0 && !snapshots->unreadable &&
           snapshots->newest.index + 1 >= raft_oldest(snapshots->raft);
}

static bool take_wanted(const struct snapshots *snapshots) {
    // If the newest snapshot can't be read, a node that needs it waits for another one. So take
    // one, even if almost nothing has changed since.
    if (snapshots->unreadable || is_asked_for(snapshots)) return true;
    // Without a log on disk, only followers need snapshots.
    if (snapshots->core->options.memory)
        return snapshots->core->effects.snapshot_peers != 0 &&
               raft_snapshot_awaited(snapshots->raft) && !newest_is_useful(snapshots);
    if (snapshot_send_needs_whole(snapshots)) return true;
    uint32_t limit = snapshots->core->options.snapshot_percent;
    // A whole snapshot would end a transfer or a backup. It waits as long as this node's own log has room.
    if ((snapshots->sending != 0 || snapshot_backup_runs(snapshots)) &&
        !machine_has(snapshots->machine, FEATURE_SNAPSHOT_PARTS))
        limit += (100 - limit) / 2;
    return log_used_percent(snapshots) >= limit && !waits_for_commit(snapshots);
}

// A snapshot contains only entries that are durable in this node's own log (raft.h, duty 8).
static uint64_t take_due_ns(const struct snapshots *snapshots) {
    bool due = take_wanted(snapshots) &&
               machine_applied(snapshots->machine) <= raft_durable(snapshots->raft);
    return due ? snapshots->taker.retry_ns : UINT64_MAX;
}

static bool replaces_stream(enum store_part part) {
    return part == STORE_PART_WHOLE || part == STORE_PART_MERGE_END;
}

bool snapshot_stream_stays(const struct snapshots *snapshots) {
    if (snapshots->checkpoints != NULL)
        return !snapshots->unreadable && checkpoint_stream_stays(snapshots);
    return !snapshots->unreadable &&
           (snapshots->job == JOB_NONE ||
            (snapshots->job == JOB_TAKE && !replaces_stream(snapshots->taker.part)));
}

bool snapshot_may_send(const struct snapshots *snapshots) {
    if (!newest_is_useful(snapshots)) return false;
    if (snapshots->job == JOB_TAKE) return !replaces_stream(snapshots->taker.part);
    return snapshots->job == JOB_NONE &&
           (snapshots->core->now_ns < snapshots->taker.retry_ns || !take_wanted(snapshots));
}

void snapshot_submit(struct snapshots *snapshots, struct store_request *request,
                     const struct snapshot_id *id, uint64_t offset, bool final) {
    request->type = STORE_SNAPSHOT_WRITE;
    request->snapshot.index = id->index;
    request->snapshot.term = id->term;
    request->snapshot.time_ns = id->time_ns;
    request->snapshot.offset = offset;
    request->snapshot.final = final;
    writer_submit(snapshots->writer, request);
}

void snapshot_set_newest(struct snapshots *snapshots, const struct store_request *final) {
    snapshots->newest = (struct snapshot_id){final->snapshot.index, final->snapshot.term,
                                             final->snapshot.time_ns, final->snapshot.total};
    // The leader's objects have other slots than this node's, until it restores them.
    snapshots->needs_whole = final->snapshot.install;
    snapshots->is_one_part = final->snapshot.part == STORE_PART_WHOLE && !final->snapshot.install;
    snapshots->space.missed_bytes = 0;
    if (final->snapshot.part == STORE_PART_WHOLE) snapshots->unreadable = false;
    if (!replaces_stream(final->snapshot.part)) return;
    snapshot_send_end(snapshots);
    snapshots->backup.stream = 0;
}

// ---------------------------------------------------------------- the log

// The backlog must last while the snapshot is sent and the state is restored, so it has the size of
// both. A small state has a backlog only for the entries after a snapshot that a follower needs.
static struct raft_keep backlog_wanted(const struct snapshots *snapshots) {
    uint64_t bytes = machine_state_bytes(snapshots->machine) + 1;
    uint32_t large = snapshots->core->options.large_state_bytes;
    bool small = (large == 0 || bytes < large) && snapshots->core->effects.snapshot_peers == 0;
    bool replaced = snapshots->job == JOB_TAKE && replaces_stream(snapshots->taker.part);
    return (struct raft_keep){.bytes = small ? 0 : bytes + snapshots->newest.bytes,
                              .offered = replaced ? snapshots->taker.id.index
                                                  : snapshot_send_oldest(snapshots)};
}

// Removes old entries from the log. Entries that this node needs no more can stay for followers that
// are a little behind. They stay while they take at most keep_percent, and while the log has room
// for new entries.
static void compact_log(struct snapshots *snapshots) {
    const struct node_options *o = &snapshots->core->options;
    const struct raft *raft = snapshots->raft;
    uint32_t used = raft_log_used(raft, 0, 100);
    bool room = raft_has_room(raft, o->log_entries / 8, o->log_bytes / 8);
    if ((used <= o->keep_percent && room) || snapshots->core->restoring) return;
    uint64_t first = raft_first(raft);
    // A received snapshot can be ahead of the state machine, if its entries have arrived meanwhile.
    uint64_t covered = min_u64(machine_applied(snapshots->machine),
                               o->memory ? UINT64_MAX : snapshots->newest.index);
    if (first > covered || (used - raft_log_used(raft, covered, 100) <= o->keep_percent && room))
        return;
    struct raft_event *event = core_add_event(snapshots->core, RAFT_EVENT_COMPACT);
    event->snapshot.index = first + min_u64((covered - first) / 4, COMPACT_ENTRIES_MAX);
    event->snapshot.keep = backlog_wanted(snapshots);
}

// ---------------------------------------------------------------- the round

void snapshots_completed(void *context, struct store_request *request) {
    struct snapshots *snapshots = context;
    if (request->type == STORE_SCRUB)
        snapshot_scrubbed(snapshots, request);
    else if (request->snapshot.peer == snapshots->core->options.id)
        snapshot_backup_read(snapshots, request);
    else if (request->snapshot.peer != 0)
        snapshot_send_read(snapshots, request);
    else if (snapshots->job == JOB_TAKE)
        snapshot_take_written(snapshots, request);
    else if (snapshots->job == JOB_RESTORE)
        snapshot_restore_read(snapshots, request);
    else
        snapshot_receive_written(snapshots, request);
}

void snapshots_keep_chunk(struct snapshots *snapshots, const struct wire_head *head,
                          uint16_t peer) {
    if (snapshots->message_count == SNAPSHOT_MESSAGES_MAX) {
        core_count(snapshots->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
        return;
    }
    snapshots->messages[snapshots->message_count].head = head;
    snapshots->messages[snapshots->message_count++].peer = peer;
}

void snapshots_stepped(struct snapshots *snapshots) {
    // Has a received snapshot replaced the log?
    if (snapshots->needs_whole && snapshots->job == JOB_NONE &&
        raft_first(snapshots->raft) > machine_applied(snapshots->machine) + 1)
        snapshot_restore_begin(snapshots);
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

static uint32_t step_job(struct snapshots *snapshots, bool busy) {
    switch (snapshots->job) {
    case JOB_NONE:
        if (snapshots->core->now_ns < take_due_ns(snapshots))
            return snapshots->trim.step == TRIM_NONE ? 0 : snapshot_trim_step(snapshots);
        if (!snapshot_trim_make_way(snapshots)) return 0;
        snapshot_take_begin(snapshots, snapshot_send_needs_whole(snapshots));
        return 1;
    case JOB_TAKE:
        return snapshot_take_step(snapshots, busy);
    case JOB_RESTORE:
        return snapshot_restore_step(snapshots);
    default:
        snapshot_receive_step(snapshots);
        return 0;
    }
}

static uint64_t job_wake_ns(const struct snapshots *snapshots) {
    switch (snapshots->job) {
    case JOB_NONE:
        return take_due_ns(snapshots);
    case JOB_TAKE:
        return snapshot_take_wake_ns(snapshots);
    case JOB_RESTORE:
        return snapshot_restore_wake_ns(snapshots);
    default:
        return snapshot_receive_wake_ns(snapshots);
    }
}

uint32_t snapshots_step(struct snapshots *snapshots, bool busy) {
    // The senders come first: they need one request, and a job takes all that are free.
    bool sends = (snapshots->sending | snapshots->core->effects.snapshot_peers) != 0;
    uint32_t work = sends ? snapshot_send_step(snapshots) : 0;
    work += step_job(snapshots, busy);
    compact_log(snapshots);
    return work;
}

uint64_t snapshots_wake_ns(const struct snapshots *snapshots) {
    return min_u64(min_u64(job_wake_ns(snapshots), snapshot_send_wake_ns(snapshots)),
                   snapshots->scrub.due_ns);
}

const char *snapshots_check(const struct snapshots *snapshots) {
    enum snapshot_job job = snapshots->job;
    const struct snapshot_taker *taker = &snapshots->taker;
    const struct snapshot_senders *senders = &snapshots->senders;
    bool receives = job == JOB_RECEIVE || job == JOB_INSTALL;
    if (snapshots->core->restoring != (job == JOB_RESTORE))
        return "the other parts are wrong about a restore";
    if (job != JOB_TAKE && (taker->in_flight > 0 || taker->filling != NULL ||
                            machine_snapshot_active(snapshots->machine)))
        return "a snapshot is being taken outside of its job";
    if (receives != (snapshots->receiver.peer != 0) ||
        (!receives && snapshots->receiver.in_flight > 0))
        return "a snapshot is being received outside of its job";
    if (snapshots->receiver.received > snapshots->receiver.id.bytes)
        return "more than the whole snapshot has arrived";
    if (senders->reader == NULL ? senders->reading : snapshots->sending == 0 && !senders->reading)
        return "the senders of snapshots have lost or kept their request to the disk";
    if (snapshots->message_count != 0) return "a round has kept a chunk";
    if (!snapshots->core->options.memory &&
        raft_first(snapshots->raft) > snapshots->newest.index + 1)
        return "entries that no snapshot covers have left the log";
    return NULL;
}
