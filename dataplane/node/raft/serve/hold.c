// Commands that wait for their turn while a snapshot is being written (raft/snapshot/pace.c).
#include <string.h>

#include "base.h"
#include "raft_service_internal.h"

bool raft_service_held_due(const struct raft_service *service) {
    return service->held.first < service->held.end &&
           !raft_snapshots_log_is_ahead(service->raft_snapshots);
}

void raft_service_release_held(struct raft_service *service) {
    struct held_commands *held = &service->held;
    bool ahead = raft_snapshots_log_is_ahead(service->raft_snapshots);
    if (!ahead && !held->holding) return;
    // Only now: the proposals of a round point into the queue.
    if (held->first >= held->end - held->first) {
        memcpy(held->queue, held->queue + held->first, held->end - held->first);
        held->end -= held->first;
        held->first = 0;
    }
    while (!ahead && held->first < held->end && service->io->event_count < RELEASE_MAX) {
        const uint64_t *endpoint = (const void *)(held->queue + held->first);
        const struct wire_request *request = (const void *)(endpoint + 1);
        raft_service_add_proposal(service, *endpoint, request);
        held->first += (uint32_t)sizeof *endpoint + PADDED(request->head.length);
    }
    held->holding = ahead || held->first < held->end;
}

bool raft_service_hold(struct raft_service *service, uint64_t endpoint,
                       const struct wire_request *request) {
    struct held_commands *held = &service->held;
    uint32_t bytes = (uint32_t)sizeof endpoint + PADDED(request->head.length);
    if (held->end + bytes > HELD_BYTES(service->core->options.log_bytes)) return false;
    memcpy(held->queue + held->end, &endpoint, sizeof endpoint);
    memcpy(held->queue + held->end + sizeof endpoint, request, request->head.length);
    held->end += bytes;
    core_count(service->core, CONSENSUS_COUNT_PACED, 1);
    return true;
}
