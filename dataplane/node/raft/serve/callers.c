// When a node may check the caller of a request (serve/callers.c). Its state can lack a change of
// roles or a revocation that is committed already. It then asks the client to repeat the request.
#include "raft_service_internal.h"

// Between two notes of early credentials, because clients repeat their requests.
#define NOTE_PAUSE_NS (5 * MS_NS)

#define UNAPPLIED_MAX 4096u // entries that a follower searches before it stamps an administrator

static bool is_administrator(uint32_t stamp) {
    return wire_stamp_owner(stamp) == WIRE_OWNER_ADMINISTRATOR;
}

static bool has_roles(const struct raft_service *service) {
    return machine_has(service->machine, FEATURE_ACCESS);
}

// An entry that this node has yet to apply may allow the request. A leader that hands over may
// have a successor already, and not have heard of it.
static bool may_be_behind(const struct raft_service *service) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    return service->core->restoring || !has_roles(service) || raft_leader(service->raft) == 0 ||
           (leads && !raft_leader_ready(service->raft)) || raft_transferee(service->raft) != 0 ||
           machine_applied(service->machine) < raft_commit(service->raft);
}

// A new leader may not have applied the entries of earlier terms yet, or after a restart any at
// all. It would overlook revocations, and without roles it would even drop the stamp.
static bool knows_all_changes(struct raft_service *service) {
    uint64_t term = raft_term(service->raft), applied = machine_applied(service->machine);
    if (service->informed_term == term) return true;
    if (service->core->restoring || raft_term_at(service->raft, applied) != term) return false;
    service->informed_term = term;
    service->access_index = applied;
    return true;
}

// The state machine refuses other stamps if they are older than a revocation, but not an
// administrator's.
static bool is_from_lagging_follower(const struct raft_service *service,
                                     const struct caller_stamp *caller) {
    return caller->follower != 0 && is_administrator(caller->stamp) &&
           raft_match(service->raft, caller->follower) < service->access_index;
}

// A watch begins after a revision that its client has seen. A follower may not even know of that
// commit yet.
static bool is_behind_watch(const struct raft_service *service,
                            const struct wire_request *request) {
    return wire_op_watches(request->op) && raft_role(service->raft) != WIRE_ROLE_LEADER &&
           request->revision > machine_number(service->machine) + 1;
}

// The client comes back to the leader, and is served when the note has been applied.
static void note_early(struct raft_service *service, uint64_t endpoint,
                       const struct wire_request *request, const struct packet_sender *sender) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    service_refuse(service->shared, endpoint, request, leads ? WIRE_BUSY : WIRE_NOT_LEADER,
                   CONSENSUS_COUNT_EARLY_CREDENTIALS);
    if (!leads || may_be_behind(service) || service->core->now_ns < service->next_note_ns) return;
    struct wire_request *note =
        service_propose_own(service->shared, WIRE_OP_NOTE_EARLY, sender->name_length);
    if (note == NULL) return;
    service->next_note_ns = service->core->now_ns + NOTE_PAUSE_NS;
    note->value_length = 0; // the room is for the name
    note->name_length = sender->name_length;
    memcpy(note + 1, sender->name, sender->name_length);
    note->now_s = core_wall_s(service->core);
    note->issued_s = sender->issued_s;
    note->fingerprint = sender->fingerprint;
}

bool raft_service_admit(void *context, uint64_t endpoint, struct wire_request *request,
                        const struct caller_stamp *caller) {
    struct raft_service *service = context;
    uint16_t op = request->op;
    bool for_leader = !wire_op_is_for_any_node(op);
    if (for_leader && raft_role(service->raft) != WIRE_ROLE_LEADER)
        return true; // it gets NOT_LEADER
    if ((for_leader || caller->follower != 0) &&
        (!knows_all_changes(service) || is_from_lagging_follower(service, caller)))
        return service_ask_to_repeat(service->shared, endpoint, request);
    if (caller->lacks_note && wire_operation(op)->served_by != WIRE_BY_NODE) {
        note_early(service, endpoint, request, caller->sender);
        return false;
    }
    uint16_t denial = service_stamp_request(service->shared, request, caller);
    if (denial == 0) return true;
    // A follower that has stamped the request may be behind too.
    if (may_be_behind(service) ||
        (denial != WIRE_DENIED_REVOKED && is_behind_watch(service, request)) ||
        machine_stamp_is_outdated(service->machine, request->head.flags))
        return service_ask_to_repeat(service->shared, endpoint, request);
    service_deny(service->shared, endpoint, request, caller, denial);
    return false;
}

bool raft_service_admits_commands(struct raft_service *service, const struct caller_stamp *caller) {
    return caller->denial == 0 && !caller->lacks_note && has_roles(service) &&
           knows_all_changes(service);
}

// The leader sees only that this node has stored a revocation.
static bool may_have_unapplied_change(const struct raft_service *service) {
    uint64_t applied = machine_applied(service->machine), last = raft_last(service->raft);
    if (last > applied + UNAPPLIED_MAX || applied + 1 < raft_first(service->raft)) return true;
    for (uint64_t index = applied + 1; index <= last; index++) {
        struct raft_entry entry = raft_entry_at(service->raft, index);
        const struct wire_request *request = entry.data;
        if (entry.type == RAFT_ENTRY_COMMAND && entry.length >= sizeof *request &&
            request->op == WIRE_OP_ACCESS_CHANGE)
            return true;
    }
    return false;
}

// The leader takes the frame for this node's, so it must have nothing but requests.
bool raft_service_stamp_frame(struct raft_service *service, struct packet *packet) {
    struct caller_stamp caller = {0};
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(packet->data, &offset)) != NULL;)
        if (head->type != WIRE_REQUEST) return false;
    if (endpoint_is_channel(packet->endpoint)) caller = service_identify(service->shared, packet);
    if (caller.lacks_note) return false; // the leader must see the credentials
    // No stamp shows that a gateway was revoked, and this node may not know it yet.
    if (caller.sender != NULL && caller.sender->gateway_mark != 0) return false;
    if (is_administrator(caller.stamp) && may_have_unapplied_change(service)) return false;
    // The leader may be ahead, and would then take the requests for unsealed ones.
    if (caller.sender != NULL && !has_roles(service) &&
        !service->core->options.security.accepts_open)
        return false;
    offset = 0;
    for (const struct wire_head *head; caller.denial == 0 && has_roles(service) &&
                                       (head = wire_next(packet->data, &offset)) != NULL;)
        ((struct wire_head *)(packet->data + offset - head->length))->flags = caller.stamp;
    return caller.denial == 0;
}
