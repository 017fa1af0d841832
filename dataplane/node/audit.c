// The audit trail. The consensus stage must not format or write text, so another thread takes the
// records and writes them to the node's log.
//
// Every node applies every entry, so a change is in the log of every node that runs. A node that
// starts applies old entries, from its disk and from the leader. It does not report those, because
// its log would show them with the wrong time. Only the node that took a request knows its address,
// and only that node reports a denial or a change of members.
#include <stdatomic.h>
#include <string.h>

#include "base.h"
#include "stage_consensus.h"

// Any identity can cause denials and releases by token. So they get only one record for each of
// these times, apart from bursts, and only half of the ring.
#define DENIAL_NS  (100 * MS_NS)
#define RELEASE_NS SECOND_NS
#define BURST      20u

static void name_caller(const struct stage_consensus *stage, uint32_t stamp, struct identity *who) {
    const struct node_security *security = &stage->core.options.security;
    uint32_t which = stamp >> WIRE_OWNER_BITS;
    if (wire_stamp_owner(stamp) != WIRE_OWNER_ADMINISTRATOR)
        who->name_length = (uint8_t)machine_identity_name(stage->machine, stamp, who->name);
    else if (which < security->administrator_count)
        *who = security->administrators[which];
    else // the nodes have different lists
        *who = (struct identity){.name_length = 15, .name = "(administrator)"};
}

// NULL: `room` records are waiting already.
static struct node_audit *begin_record(struct stage_consensus *stage, uint64_t endpoint,
                                       const struct wire_request *request, uint32_t room) {
    struct consensus_audit *audit = &stage->audit;
    uint32_t written = atomic_load_explicit(&audit->written, memory_order_relaxed);
    if (written - atomic_load_explicit(&audit->taken, memory_order_acquire) >= room) {
        bool forced = request->op == WIRE_OP_FORCE_RELEASE && room == AUDIT_KEPT;
        core_count(&stage->core,
                   forced ? CONSENSUS_COUNT_FORCED_UNTOLD : CONSENSUS_COUNT_AUDIT_UNTOLD, 1);
        return NULL;
    }
    struct node_audit *record = &audit->records[written % AUDIT_KEPT];
    *record = (struct node_audit){.address = comms_client_address(stage->comms, endpoint),
                                  .relayed = (endpoint & ENDPOINT_RELAY) != 0,
                                  .request = *request};
    memcpy(record->text, request + 1, request->name_length + request->value_length);
    name_caller(stage, request->head.flags, &record->who);
    return record;
}

// The records so far have used up the time until *used_ns, and this one takes `each_ns` more.
static struct node_audit *begin_rationed(struct stage_consensus *stage, uint64_t endpoint,
                                         const struct wire_request *request, uint64_t *used_ns,
                                         uint64_t each_ns) {
    bool due = *used_ns < stage->core.now_ns + BURST * each_ns;
    struct node_audit *record = begin_record(stage, endpoint, request, due ? AUDIT_KEPT / 2 : 0);
    if (record != NULL)
        *used_ns = (*used_ns > stage->core.now_ns ? *used_ns : stage->core.now_ns) + each_ns;
    return record;
}

static void end_record(struct stage_consensus *stage) {
    atomic_fetch_add_explicit(&stage->audit.written, 1, memory_order_release);
}

void consensus_audit_denial(struct stage_consensus *stage, uint64_t endpoint,
                            const struct wire_request *request, uint16_t denial,
                            const struct packet_sender *sender) {
    struct node_audit *record =
        begin_rationed(stage, endpoint, request, &stage->audit.denials_ns, DENIAL_NS);
    core_count(&stage->core, CONSENSUS_COUNT_DENIED, 1);
    if (record == NULL) return;
    record->denial = denial;
    if (sender != NULL) {
        record->who.name_length = sender->name_length;
        memcpy(record->who.name, sender->name, sender->name_length);
    }
    end_record(stage);
}

void consensus_audit(struct stage_consensus *stage, uint64_t index, uint64_t endpoint,
                     const struct wire_request *request, const struct machine_reply *reply) {
    bool forces = reply->op == WIRE_OP_FORCE_RELEASE;
    if (reply->duplicate) return;
    if (endpoint != 0 && reply->status == WIRE_DENIED)
        consensus_audit_denial(stage, endpoint, request, reply->detail, NULL);
    core_count(&stage->core, CONSENSUS_COUNT_OVER_QUOTA,
               reply->status == WIRE_FULL && reply->detail >= WIRE_TABLE_QUOTA);
    if (reply->status != WIRE_OK || (forces && reply->total == 0)) return;
    core_count(&stage->core, CONSENSUS_COUNT_FORCED, forces);
    core_count(&stage->core, CONSENSUS_COUNT_FOREIGN_RELEASES, reply->op == WIRE_OP_RELEASE);
    if (index <= stage->audit.old_until) return;
    struct node_audit *record =
        reply->by_token && !reply->foreign
            ? begin_rationed(stage, endpoint, request, &stage->audit.releases_ns, RELEASE_NS)
            : begin_record(stage, endpoint, request, AUDIT_KEPT);
    if (record == NULL) return;
    record->index = index;
    record->holders = reply->total;
    end_record(stage);
}

void consensus_audit_members(struct stage_consensus *stage, uint64_t endpoint,
                             const struct wire_request *request) {
    if (begin_record(stage, endpoint, request, AUDIT_KEPT) != NULL) end_record(stage);
}

bool stage_consensus_next_audit(struct stage_consensus *stage, struct node_audit *record) {
    struct consensus_audit *audit = &stage->audit;
    uint32_t taken = atomic_load_explicit(&audit->taken, memory_order_relaxed);
    if (taken == atomic_load_explicit(&audit->written, memory_order_acquire)) return false;
    *record = audit->records[taken % AUDIT_KEPT];
    atomic_store_explicit(&audit->taken, taken + 1, memory_order_release);
    return true;
}
