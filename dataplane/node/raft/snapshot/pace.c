// Pacing: while a snapshot is being written, the leader spreads the rest of its log over that time.
//
// Only a complete snapshot frees room in the log. If the disk is too slow for the load, the log would
// be full before that, and all clients would stand still. Instead, the log may grow only as fast as
// the snapshot advances. Commands that come earlier wait in serve/, in order, for a few milliseconds each.
#include "snapshot/snapshot_internal.h"

#define SCALE (1u << 20) // a full log, or a complete snapshot
// Without a log on disk, a snapshot frees nothing. Unless a follower waits for it, requests come first for this long.
// Then it hurries, so that a backup does not time out.
#define UNHURRIED_NS SECOND_NS

static uint32_t log_used(const struct snapshots *snapshots) {
    return raft_log_used(snapshots->raft, snapshots->newest.index, SCALE);
}

// A disk that keeps up needs less than half of the room that is left, so that half is not paced.
void snapshot_pace_begin(struct snapshots *snapshots) {
    struct snapshot_pace *pace = &snapshots->pace;
    if (snapshots->checkpoints != NULL) return; // their core limits the log
    pace->top =
        raft_log_usable(snapshots->raft, SCALE) / 16 * 15; // the rest: the leader's own commands
    pace->began = log_used(snapshots);
    pace->from = snapshots->core->options.memory ? SCALE : (pace->began + pace->top) / 2;
    pace->hurry_ns = snapshots->core->now_ns + UNHURRIED_NS;
}

bool snapshot_lags(const struct snapshots *snapshots) {
    const struct snapshot_pace *pace = &snapshots->pace;
    const struct core *core = snapshots->core;
    if (snapshots->checkpoints != NULL) return checkpoint_holds_up_entries(snapshots);
    if (core->options.memory)
        return core->effects.snapshot_peers != 0 || core->now_ns >= pace->hurry_ns;
    return pace->from >= pace->top ||
           log_used(snapshots) > pace->began + machine_snapshot_progress(snapshots->machine,
                                                                         pace->from - pace->began);
}

bool snapshots_log_is_ahead(const struct snapshots *snapshots) {
    uint32_t from = snapshots->pace.from, top = snapshots->pace.top;
    return snapshots->job == JOB_TAKE && from < top &&
           raft_role(snapshots->raft) == WIRE_ROLE_LEADER &&
           log_used(snapshots) > from + machine_snapshot_progress(snapshots->machine, top - from);
}
