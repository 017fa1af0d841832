// Rebuilds the state machine from a snapshot that was received. The node meanwhile answers its leader
// and stores new entries, so each round does only a little.
#include <string.h>

#include "stage_consensus.h"

void snapshot_restore_begin(struct stage_consensus *stage) {
    stage->snapshots.job = JOB_RESTORE;
    stage->core.restoring = true;
    stage->snapshots.restorer = (struct snapshot_restorer){0};
    machine_restore_begin(stage->machine);
}

static void refuse_snapshot(struct stage_consensus *stage) {
    char limits[LIMITS_TEXT_BYTES];
    core_fail(&stage->core, "this node cannot load the leader's snapshot: %s",
              machine_restore_is_too_new(stage->machine) ? TOO_OLD_TEXT
              : core_limits_text(&stage->core, stage->machine, limits)
                  ? limits
                  : "the content is not valid. Please report this bug");
}

static void read_next_block(struct stage_consensus *stage) {
    struct store_request *request = writer_lend(stage->writer);
    request->type = STORE_SNAPSHOT_READ;
    request->snapshot.offset = stage->snapshots.restorer.asked;
    stage->snapshots.restorer.asked += STORE_SNAPSHOT_BYTES;
    writer_submit(stage->writer, request);
}

void snapshot_restore_read(struct stage_consensus *stage, struct store_request *request) {
    if (request->status != 0)
        core_fail(&stage->core,
                  "cannot load the snapshot from the leader, because reading it from "
                  "disk failed (%s). Check the disk, then start the node again",
                  strerror(-request->status));
    else if (!machine_restore_write(stage->machine, request->data, request->bytes))
        refuse_snapshot(stage);
    stage->snapshots.restorer.restored += request->bytes;
    writer_take_back(stage->writer, request);
}

static void finish_restore(struct stage_consensus *stage) {
    struct consensus_snapshots *s = &stage->snapshots;
    if (!machine_restore_end(stage->machine) ||
        machine_applied(stage->machine) != s->newest.index) {
        refuse_snapshot(stage);
        return;
    }
    s->needs_whole = false;
    s->job = JOB_NONE;
    stage->core.restoring = false;
    core_add_event(&stage->core, RAFT_EVENT_MEMBERS_RESTORED)->members =
        machine_members(stage->machine);
}

uint64_t snapshot_restore_wake_ns(const struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    bool reads = s->restorer.asked < s->newest.bytes && writer_can_lend(stage->writer);
    return reads || s->restorer.restored == s->newest.bytes ? 0 : UINT64_MAX;
}

uint32_t snapshot_restore_step(struct stage_consensus *stage) {
    const struct consensus_snapshots *s = &stage->snapshots;
    if (stage->core.failure != NULL || snapshot_restore_wake_ns(stage) != 0) return 0;
    if (s->restorer.asked < s->newest.bytes)
        read_next_block(stage);
    else if (!machine_restore_step(stage->machine))
        finish_restore(stage);
    return 1;
}
