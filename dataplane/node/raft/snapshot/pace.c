// Pacing: while a snapshot is being written, the leader spreads the rest of its log over that time.
//
// Only a complete snapshot frees room in the log. If the disk is too slow for the load, the log would
// be full before that, and all clients would stand still. Instead, the log may grow only as fast as
// the snapshot advances. Commands that come earlier wait in raft/serve/paced.c, in order, for a few
// milliseconds each.
#include "raft_snapshots_internal.h"

#define SCALE (1u << 20) // a full log, or a complete snapshot
// Without a log on disk, a snapshot frees nothing. Unless a follower waits for it, requests come first for this long.
// Then it hurries, so that a backup does not time out.
#define UNHURRIED_NS SECOND_NS

static uint32_t log_used(const struct raft_snapshots *snapshots) {
    return raft_log_used(snapshots->raft, snapshots->shared->newest.index, SCALE);
}

// A disk that keeps up needs less than half of the room that is left, so that half is not paced.
void snapshot_pace_begin(struct raft_snapshots *snapshots) {
    struct snapshot_pace *pace = &snapshots->pace;
    pace->top =
        raft_log_usable(snapshots->raft, SCALE) / 16 * 15; // the rest: the leader's own commands
    pace->began = log_used(snapshots);
    pace->from = snapshots->core->options.memory ? SCALE : (pace->began + pace->top) / 2;
    pace->hurry_ns = snapshots->core->now_ns + UNHURRIED_NS;
}

bool snapshot_lags(const void *context) {
    const struct raft_snapshots *snapshots = context;
    const struct snapshot_pace *pace = &snapshots->pace;
    const struct core *core = snapshots->core;
    if (core->options.memory)
        return snapshots->io->effects.snapshot_peers != 0 || core->now_ns >= pace->hurry_ns;
    return pace->from >= pace->top ||
           log_used(snapshots) > pace->began + machine_snapshot_progress(snapshots->machine,
                                                                         pace->from - pace->began);
}

bool raft_snapshots_log_is_ahead(const struct raft_snapshots *snapshots) {
    uint32_t from = snapshots->pace.from, top = snapshots->pace.top;
    return snapshots->shared->job == JOB_TAKE && from < top &&
           raft_role(snapshots->raft) == WIRE_ROLE_LEADER &&
           log_used(snapshots) > from + machine_snapshot_progress(snapshots->machine, top - from);
}
