// See pace.h.
#include <string.h>

#include "base.h"
#include "stage_consensus.h"

#define RELEASE_MAX 128u // in one round, so that messages of other nodes have room too

bool consensus_pace_due(const struct stage_consensus *stage) {
    return stage->pace.first < stage->pace.end && !snapshots_log_is_ahead(stage->snapshots);
}

void consensus_pace_release(struct stage_consensus *stage) {
    struct consensus_pace *pace = &stage->pace;
    bool ahead = snapshots_log_is_ahead(stage->snapshots);
    if (!ahead && !pace->holding) return;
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
