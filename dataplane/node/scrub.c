// See scrub.h, and storage/scrub.c for what is read.
#include "stage_consensus.h"

void consensus_scrub_begin(struct stage_consensus *stage) {
    const struct node_options *o = &stage->core.options;
    stage->scrub.due_ns =
        o->memory || o->scrub_ns == 0 ? UINT64_MAX : stage->core.now_ns + o->scrub_ns;
}

uint32_t consensus_scrub(struct stage_consensus *stage) {
    stage->scrub.due_ns = stage->core.now_ns + stage->core.options.scrub_step_ns;
    if (stage->snapshots.job != JOB_NONE || !writer_can_lend(stage->writer)) return 0;
    struct store_request *request = writer_lend(stage->writer);
    request->type = STORE_SCRUB;
    stage->scrub.due_ns = UINT64_MAX;
    writer_submit(stage->writer, request);
    return 1;
}

void consensus_scrubbed(struct stage_consensus *stage, struct store_request *request) {
    const struct node_options *o = &stage->core.options;
    stage->scrub.due_ns =
        stage->core.now_ns + (request->scrub.done ? o->scrub_ns : o->scrub_step_ns);
    core_count(&stage->core, CONSENSUS_COUNT_SCRUB_PASSES, request->scrub.done);
    core_count(&stage->core, CONSENSUS_COUNT_SCRUB_DAMAGE, request->status != 0);
    // A start must be able to read the batch with the snapshot's last entry, so that one must be new.
    if (request->status != 0 && request->scrub.in_log &&
        stage->scrub.wanted <= stage->snapshots.newest.index)
        stage->scrub.wanted = raft_last(stage->raft) + 1;
    if (request->status != 0 && !request->scrub.in_log) stage->snapshots.unreadable = true;
    writer_take_back(stage->writer, request);
}
