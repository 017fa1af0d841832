// What a node in the Byzantine mode says about itself and the others. It is only its word.
#include "bft_service_internal.h"

static uint32_t foreign_voters(const struct bft_service *service) { // with another cluster UID
    uint32_t voters = 0;
    for (uint32_t voter = 0; voter < BFT_NODES_MAX; voter++)
        voters |= (uint32_t)(service->core->now_ns < service->io->foreign_ns[voter]) << voter;
    return voters;
}

static enum wire_wait find_wait(const struct bft_service *service) { // what this node waits for
    const struct core *core = service->core;
    const struct bft *bft = core->replica.bft;
    uint32_t whole = 0, heard = 0, used = 0;
    for (uint32_t voter = 0; voter < core->replica.voters.count; voter++) {
        const struct wire_bft_state *peer = bft_peer(bft, voter, core->now_ns);
        if (peer == NULL) continue;
        heard++;
        whole += !(peer->head.flags & WIRE_BFT_RECOVERING);
        used += peer->durable.round != 0 || peer->head.flags & WIRE_BFT_DAMAGED;
    }
    if (bft_has_leader(bft)) return bft_recovering(bft) ? WIRE_WAIT_LEADER : WIRE_WAIT_NOTHING;
    if (foreign_voters(service) != 0) return WIRE_WAIT_CLUSTER_UID;
    if (bft_misfits(bft) != 0) return WIRE_WAIT_SETTINGS;
    if (used == 0) return WIRE_WAIT_FIRST_START;
    if (!bft_recovering(bft)) return WIRE_WAIT_NOTHING;
    return heard - whole > core->replica.voters.count - bft_quorum_of(core->replica.voters.count)
               ? WIRE_WAIT_RESTORE
               : WIRE_WAIT_LEADER;
}

void bft_service_health(const void *context, struct wire_health *health) {
    const struct bft_service *service = context;
    const struct core *core = service->core;
    const struct bft *bft = core->replica.bft;
    uint64_t closed_ns = machine_closed_until(service->machine);
    uint64_t closed_ms = (closed_ns - min_u64(closed_ns, bft_time(bft, core->now_ns))) / MS_NS;
    uint32_t on = 0, lost = 0;
    *health = (struct wire_health){.cluster_uid = machine_cluster_uid(service->machine),
                                   .level = machine_level(service->machine),
                                   .state = !bft_recovering(bft) ? WIRE_DISK_WHOLE
                                            : bft_last(bft) == 0 ? WIRE_DISK_BLANK
                                                                 : WIRE_DISK_LOST,
                                   .wait = find_wait(service),
                                   .closed_ms = (uint32_t)min_u64(closed_ms, UINT32_MAX)};
    for (uint32_t voter = 0; voter < core->replica.voters.count; voter++) {
        const struct wire_bft_state *peer = bft_peer(bft, voter, core->now_ns);
        uint16_t id = core->replica.voters.list[voter].id;
        bool awaited = health->wait == WIRE_WAIT_SETTINGS ? bft_misfits(bft) >> voter & 1
                       : health->wait == WIRE_WAIT_CLUSTER_UID
                           ? foreign_voters(service) >> voter & 1
                           : peer == NULL;
        if (voter == core->replica.voter) continue;
        if (awaited && health->wait != WIRE_WAIT_NOTHING) health->on[on++] = id;
        if (peer != NULL && peer->head.flags & WIRE_BFT_RECOVERING &&
            replica_leader_ready(&core->replica))
            health->lost[lost++] = id;
    }
}

struct wire_progress bft_service_progress(const void *context, const struct wire_members *table,
                                          uint32_t voter) {
    const struct bft_service *service = context;
    const struct core *core = service->core;
    const struct bft *bft = core->replica.bft;
    const struct wire_bft_state *peer = bft_peer(bft, voter, core->now_ns);
    uint64_t behind =
        peer != NULL ? bft_commit(bft) - min_u64(bft_commit(bft), peer->durable.index) : 0;
    struct wire_progress progress = {(uint32_t)min_u64(behind, UINT32_MAX)};
    if (bft_accused(bft) >> voter & 1)
        progress.state = WIRE_PROGRESS_LIES;
    else if (peer == NULL)
        progress.state = WIRE_PROGRESS_SILENT;
    else if (peer->head.flags & WIRE_BFT_MUTE)
        progress.state = WIRE_PROGRESS_CATCHES_UP;
    else if (voter == bft_primary(bft))
        progress.state = WIRE_PROGRESS_LEADS;
    return progress;
}

bool bft_service_is_silent(const void *context, const struct wire_members *table, uint32_t voter) {
    const struct bft_service *service = context;
    return bft_peer(service->core->replica.bft, voter, service->core->now_ns) == NULL;
}
