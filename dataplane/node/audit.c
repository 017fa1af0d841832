// The audit trail of releases that an operator has forced. The consensus stage must not format or
// write text, so another thread takes them and writes them to the node's log.
//
// Every node applies every entry, so the release is in the log of every node that runs. A node that
// starts applies old entries, from its disk and from the leader. It does not report those, because
// its log would show them with the wrong time.
#include <stdatomic.h>
#include <string.h>

#include "stage_consensus.h"

void consensus_audit(struct stage_consensus *stage, uint64_t index,
                     const struct wire_request *request, const struct machine_reply *reply) {
    struct consensus_audit *audit = &stage->audit;
    if (reply->status != WIRE_OK || reply->duplicate || reply->total == 0) return;
    consensus_count(stage, CONSENSUS_COUNT_FORCED, 1);
    if (index <= audit->old_until) return;
    uint32_t written = atomic_load_explicit(&audit->written, memory_order_relaxed);
    if (written - atomic_load_explicit(&audit->taken, memory_order_acquire) == AUDIT_KEPT) {
        consensus_count(stage, CONSENSUS_COUNT_FORCED_UNTOLD, 1);
        return;
    }
    struct node_forced *forced = &audit->forced[written % AUDIT_KEPT];
    *forced = (struct node_forced){.index = index,
                                   .session = request->session,
                                   .token = request->token,
                                   .holders = reply->total,
                                   .space = request->mode,
                                   .name_length = request->name_length};
    memcpy(forced->name, request + 1, request->name_length);
    atomic_store_explicit(&audit->written, written + 1, memory_order_release);
}

bool stage_consensus_next_forced(struct stage_consensus *stage, struct node_forced *forced) {
    struct consensus_audit *audit = &stage->audit;
    uint32_t taken = atomic_load_explicit(&audit->taken, memory_order_relaxed);
    if (taken == atomic_load_explicit(&audit->written, memory_order_acquire)) return false;
    *forced = audit->forced[taken % AUDIT_KEPT];
    atomic_store_explicit(&audit->taken, taken + 1, memory_order_release);
    return true;
}
