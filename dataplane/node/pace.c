// See pace.h.
#include <string.h>

#include "base.h"
#include "stage_consensus.h"

#define SCALE       (1u << 20) // a full log, or a complete snapshot
#define RELEASE_MAX 128u       // in one round, so that messages of other nodes have room too

static uint32_t log_used(const struct stage_consensus *stage) {
    return raft_log_used(stage->raft, stage->snapshots.newest.index, SCALE);
}

// A disk that keeps up needs less than half of the room that is left, so that half is not paced.
void consensus_pace_begin(struct stage_consensus *stage) {
    struct consensus_pace *pace = &stage->pace;
    pace->top =
        raft_log_usable(stage->raft, SCALE) / 16 * 15; // the rest: the leader's own commands
    pace->began = log_used(stage);
    pace->from = stage->core.options.memory ? SCALE : (pace->began + pace->top) / 2;
}

bool consensus_snapshot_lags(const struct stage_consensus *stage) {
    const struct consensus_pace *pace = &stage->pace;
    return pace->from >= pace->top ||
           log_used(stage) >
               pace->began + machine_snapshot_progress(stage->machine, pace->from - pace->began);
}

static bool log_is_ahead(const struct stage_consensus *stage) {
    uint32_t from = stage->pace.from, top = stage->pace.top;
    return stage->snapshots.job == JOB_TAKE && from < top &&
           raft_role(stage->raft) == WIRE_ROLE_LEADER &&
           log_used(stage) > from + machine_snapshot_progress(stage->machine, top - from);
}

bool consensus_pace_due(const struct stage_consensus *stage) {
    return stage->pace.first < stage->pace.end && !log_is_ahead(stage);
}

void consensus_pace_release(struct stage_consensus *stage) {
    struct consensus_pace *pace = &stage->pace;
    bool ahead = log_is_ahead(stage);
    // Only now: the proposals of a round point into the queue.
    if (pace->first >= pace->end - pace->first) {
        memcpy(pace->queue, pace->queue + pace->first, pace->end - pace->first);
        pace->end -= pace->first;
        pace->first = 0;
    }
    while (!ahead && pace->first < pace->end && stage->core.event_count < RELEASE_MAX) {
        const uint64_t *endpoint = (const void *)(pace->queue + pace->first);
        const struct wire_request *request = (const void *)(endpoint + 1);
        consensus_add_proposal(stage, *endpoint, request);
        pace->first += (uint32_t)sizeof *endpoint + PADDED(request->head.length);
    }
    pace->holding = ahead || pace->first < pace->end;
}

bool consensus_pace_hold(struct stage_consensus *stage, uint64_t endpoint,
                         const struct wire_request *request) {
    struct consensus_pace *pace = &stage->pace;
    uint32_t bytes = (uint32_t)sizeof endpoint + PADDED(request->head.length);
    if (pace->end + bytes > PACE_QUEUE_BYTES(stage->core.options.log_bytes)) return false;
    memcpy(pace->queue + pace->end, &endpoint, sizeof endpoint);
    memcpy(pace->queue + pace->end + sizeof endpoint, request, request->head.length);
    pace->end += bytes;
    core_count(&stage->core, CONSENSUS_COUNT_PACED, 1);
    return true;
}
