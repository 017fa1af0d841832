// When the consensus stage next has something to do. A caller that does not poll all the time can
// sleep until then.
//
// Every part of the round that can continue by itself, or at a certain time, must report it here.
// Too early is harmless, too late is a bug. `sim --check-wake` finds it: the simulator also polls
// stages that are not due, and checks that nothing happens.
#include <stdatomic.h>

#include "stage_consensus.h"

uint64_t stage_consensus_wake_ns(const struct stage_consensus *stage) {
    if (stage->core.failure != NULL) return UINT64_MAX;
    if (comms_has_packets(stage->comms) || writer_has_completions(stage->writer) ||
        atomic_load_explicit(&stage->transfer_to, memory_order_relaxed) != 0 ||
        stage->core.event_count > 0 ||
        writer_is_due(stage->writer, snapshots_log_rules(stage->snapshots)) ||
        consensus_pace_due(stage) || consensus_apply_due(stage) || consensus_reads_due(stage))
        return 0;
    uint64_t wake_ns = raft_wake_ns(stage->raft);
    wake_ns = min_u64(wake_ns, consensus_upkeep_wake_ns(stage));
    wake_ns = min_u64(wake_ns, watches_wake_ns(stage->watches));
    wake_ns = min_u64(wake_ns, membership_wake_ns(stage->membership));
    return min_u64(wake_ns, snapshots_wake_ns(stage->snapshots));
}
