// Commands that wait for their turn while a snapshot is being written (raft/snapshot/pace.c).
#include <string.h>

#include "base.h"
#include "raft_service_internal.h"

bool raft_service_paced_due(const struct raft_service *service) {
    return service->paced.first < service->paced.end &&
           !raft_snapshots_log_is_ahead(service->raft_snapshots);
}

void raft_service_release_paced(struct raft_service *service) {
    struct paced_commands *paced = &service->paced;
    bool ahead = raft_snapshots_log_is_ahead(service->raft_snapshots);
    if (!ahead && !paced->pacing) return;
    // Only now: the proposals of a round point into the queue.
    if (paced->first >= paced->end - paced->first) {
        memcpy(paced->queue, paced->queue + paced->first, paced->end - paced->first);
        paced->end -= paced->first;
        paced->first = 0;
    }
    while (!ahead && paced->first < paced->end && raft_service_may_release(service)) {
        const uint64_t *endpoint = (const void *)(paced->queue + paced->first);
        const struct wire_request *request = (const void *)(endpoint + 1);
        raft_service_add_proposal(service, *endpoint, request);
        paced->first += (uint32_t)sizeof *endpoint + PADDED(request->head.length);
    }
    paced->pacing = ahead || paced->first < paced->end;
}

bool raft_service_pace(struct raft_service *service, uint64_t endpoint,
                       const struct wire_request *request) {
    struct paced_commands *paced = &service->paced;
    uint32_t bytes = (uint32_t)sizeof endpoint + PADDED(request->head.length);
    if (paced->end + bytes > PACED_BYTES(service->core->options.log_bytes)) return false;
    memcpy(paced->queue + paced->end, &endpoint, sizeof endpoint);
    memcpy(paced->queue + paced->end + sizeof endpoint, request, request->head.length);
    paced->end += bytes;
    core_count(service->core, CONSENSUS_COUNT_PACED, 1);
    return true;
}
