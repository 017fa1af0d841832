// Who has sent a request. The node that opens a client's frame looks its identity up, and stamps the
// requests (conclave_ops.h). The state machine checks the stamp when it applies or answers a request. The
// few requests that the node serves itself are checked here.
#include <string.h>

#include "gateway_identity.h"
#include "serve_internal.h"

// An identity that is not accepted can only ask who leads. More requests than this are refused at the port.
#define STRANGER_PER_SECOND 1000u
#define NOTE_PAUSE_NS                                                                              \
    (5 * MS_NS) // between two notes of early credentials, because clients repeat their requests

#define UNAPPLIED_MAX 4096u // entries that a follower searches before it stamps an administrator

static uint32_t administrator_stamp(const struct node_security *security, const char *name,
                                    uint32_t length) {
    int place =
        identity_find(security->administrators, security->administrator_count, name, length);
    return place >= 0 ? (uint32_t)place << WIRE_OWNER_BITS | WIRE_OWNER_ADMINISTRATOR : 0;
}

static bool is_administrator(uint32_t stamp) {
    return wire_stamp_owner(stamp) == WIRE_OWNER_ADMINISTRATOR;
}

static bool has_roles(const struct service *service) {
    return machine_has(service->machine, FEATURE_ACCESS);
}

static uint64_t wall_s(const struct service *service) {
    return atomic_load_explicit(&service->core->wall_s, memory_order_relaxed);
}

void service_complete_standing(const struct service *service, const struct wire_request *request,
                               struct wire_standing *standing) {
    standing->now_s = wall_s(service);
    standing->is_administrator =
        administrator_stamp(&service->core->options.security, wire_request_name(request),
                            request->name_length) != 0;
}

// A keeper knows no revocations, so a revoked gateway still gets tickets. They are of no use, because it is
// judged here like any caller. Returns 0, or the denial.
static uint16_t judge_gateway(const struct service *service, const struct packet_sender *sender) {
    const struct node_security *security = &service->core->options.security;
    const struct identity *one =
        gateway_identity_find(security->gateways, security->gateway_count, sender->gateway_mark);
    if (one == NULL || administrator_stamp(security, sender->name, sender->name_length) != 0)
        return WIRE_DENIED_IDENTITY;
    struct machine_identity known =
        machine_find_identity(service->machine, one->name, one->name_length);
    const struct machine_credentials given = {one->name, one->name_length, sender->gateway_issued_s,
                                              sender->gateway_fingerprint};
    if (given.issued_s < known.before_s || machine_fingerprint_is_revoked(service->machine, &given))
        return WIRE_DENIED_REVOKED;
    bool exists =
        known.stamp != 0 || administrator_stamp(security, one->name, one->name_length) != 0;
    return exists ? 0 : WIRE_DENIED_IDENTITY;
}

struct caller_stamp service_identify(struct service *service, const struct packet *packet) {
    const struct node_security *security = &service->core->options.security;
    const struct packet_sender *sender = &packet->sender;
    struct caller_stamp caller = {.denial = WIRE_DENIED_IDENTITY, .sender = sender};
    if (service->core->restoring) return caller;
    struct machine_identity known =
        machine_find_identity(service->machine, sender->name, sender->name_length);
    caller.stamp = administrator_stamp(security, sender->name, sender->name_length);
    if (caller.stamp == 0) caller.stamp = known.stamp;
    const struct machine_credentials given = {sender->name, sender->name_length, sender->issued_s,
                                              sender->fingerprint};
    if (given.issued_s < known.before_s)
        caller.dates = wire_dates_pack(given.issued_s, known.before_s);
    if (caller.dates != 0 || machine_fingerprint_is_revoked(service->machine, &given))
        caller.denial = WIRE_DENIED_REVOKED;
    else if (caller.stamp != 0 || (security->accepts_open && !has_roles(service)))
        caller.denial = sender->gateway_mark != 0 ? judge_gateway(service, sender) : 0;
    uint64_t now_s = wall_s(service);
    caller.lacks_note = given.issued_s > now_s && now_s != 0 && caller.denial == 0 &&
                        machine_lacks_note(service->machine, &given, now_s);
    // Revoked credentials share the account with their successors, so they must not change its rate.
    uint64_t rate = caller.stamp == 0 && caller.denial != 0
                        ? STRANGER_PER_SECOND
                        : machine_quota(service->machine, caller.stamp, WIRE_QUOTA_REQUESTS);
    if (atomic_load_explicit(sender->per_second, memory_order_relaxed) != min_u64(rate, UINT32_MAX))
        atomic_store_explicit(sender->per_second, (uint32_t)min_u64(rate, UINT32_MAX),
                              memory_order_relaxed);
    return caller;
}

// An entry that this node has yet to apply may allow the request. A leader that hands over may
// have a successor already, and not have heard of it.
static bool may_be_behind(const struct service *service) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    return service->core->restoring || !has_roles(service) || raft_leader(service->raft) == 0 ||
           (leads && !raft_leader_ready(service->raft)) || raft_transferee(service->raft) != 0 ||
           machine_applied(service->machine) < raft_commit(service->raft);
}

// A new leader may not have applied the entries of earlier terms yet, or after a restart any at all. It would
// overlook revocations, and without roles it would even drop the stamp.
static bool knows_all_changes(struct service *service) {
    uint64_t term = raft_term(service->raft), applied = machine_applied(service->machine);
    if (service->informed_term == term) return true;
    if (service->core->restoring || raft_term_at(service->raft, applied) != term) return false;
    service->informed_term = term;
    service->access_index = applied;
    return true;
}

// The state machine refuses other stamps if they are older than a revocation, but not an administrator's.
static bool is_from_lagging_follower(const struct service *service,
                                     const struct caller_stamp *caller) {
    return caller->follower != 0 && is_administrator(caller->stamp) &&
           raft_match(service->raft, caller->follower) < service->access_index;
}

static bool ask_to_repeat(struct service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    core_count(service->core, CONSENSUS_COUNT_BUSY_ROLES, 1);
    comms_refuse(service->comms, endpoint, request, WIRE_BUSY);
    return false;
}

// A watch begins after a revision that its client has seen. A follower may not even know of that commit yet.
static bool is_behind_watch(const struct service *service, const struct wire_request *request) {
    return wire_op_watches(request->op) && raft_role(service->raft) != WIRE_ROLE_LEADER &&
           request->revision > machine_number(service->machine) + 1;
}

// The client comes back to the leader, and is served when the note has been applied.
static void note_early(struct service *service, uint64_t endpoint,
                       const struct wire_request *request, const struct packet_sender *sender) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    core_count(service->core, CONSENSUS_COUNT_EARLY_CREDENTIALS, 1);
    comms_refuse(service->comms, endpoint, request, leads ? WIRE_BUSY : WIRE_NOT_LEADER);
    if (!leads || may_be_behind(service) || service->core->now_ns < service->next_note_ns) return;
    struct wire_request *note =
        service_propose_own(service, WIRE_OP_NOTE_EARLY, sender->name_length);
    if (note == NULL) return;
    service->next_note_ns = service->core->now_ns + NOTE_PAUSE_NS;
    note->value_length = 0; // the room is for the name
    note->name_length = sender->name_length;
    memcpy(note + 1, sender->name, sender->name_length);
    note->now_s = wall_s(service);
    note->issued_s = sender->issued_s;
    note->fingerprint = sender->fingerprint;
}

// Below the level of FEATURE_FINAL_REVOCATION, the state machine would take a lower limit too.
static void keep_limit(const struct service *service, struct wire_request *request) {
    if (request->before_s == 0 || machine_has(service->machine, FEATURE_FINAL_REVOCATION)) return;
    struct machine_identity known =
        machine_find_identity(service->machine, wire_request_name(request), request->name_length);
    request->before_s = max_u64(request->before_s, known.before_s);
}

static void deny(struct service *service, uint64_t endpoint, const struct wire_request *request,
                 const struct caller_stamp *caller, uint16_t denial) {
    const struct machine_reply reply = {.session = request->session,
                                        .sequence = request->sequence,
                                        .dates = caller->dates,
                                        .op = request->op,
                                        .status = WIRE_DENIED,
                                        .detail = denial};
    if (request->op == WIRE_OP_CARD) // `conclave status` asks by itself, and everybody may run that
        core_count(service->core, CONSENSUS_COUNT_DENIED, 1);
    else
        audit_denial(service->audit, endpoint, request, denial, caller->sender);
    comms_send_reply(service->comms, endpoint, &reply, 0, NULL, 0);
}

// The library asks for the members by itself, and goes on without them if it hears that there is no table.
static bool admit_anybody(struct service *service, uint64_t endpoint,
                          const struct wire_request *request, const struct caller_stamp *caller) {
    if (request->op != WIRE_OP_MEMBERS || caller->denial == 0) return true;
    core_count(service->core, CONSENSUS_COUNT_DENIED, 1);
    comms_refuse(service->comms, endpoint, request, WIRE_NOT_FOUND);
    return false;
}

// A follower may have stamped the request, so only the stamp tells who has sent it.
bool service_is_gateway(void *context, uint32_t stamp) {
    const struct service *service = context;
    const struct node_security *security = &service->core->options.security;
    for (uint32_t i = 0; i < security->gateway_count; i++) {
        const struct identity *one = &security->gateways[i];
        if (machine_find_identity(service->machine, one->name, one->name_length).stamp == stamp)
            return true;
    }
    return machine_find_identity(service->machine, GATEWAY_IDENTITY, sizeof GATEWAY_IDENTITY - 1)
               .stamp == stamp;
}

// What the state machine will not check: operations that it does not run, and who is a gateway.
static uint16_t find_denial(struct service *service, const struct wire_request *request) {
    if (!wire_op_runs_in_machine(request->op)) return machine_denial(service->machine, request);
    return machine_needs_gateway(service->machine, request) &&
                   !service_is_gateway(service, request->head.flags)
               ? WIRE_MAY_WRITE
               : 0;
}

// A client believes a denial only from a quorum. One of its nodes has each committed change of access in its log. Nobody
// could check a primary's note of early credentials, so these wait for their date.
static bool admit_to_bft(struct service *service, uint64_t endpoint, struct wire_request *request,
                         const struct caller_stamp *caller) {
    uint16_t denial = caller->denial;
    bool is_local = wire_operation(request->op)->served_by == WIRE_BY_NODE;
    if (service->core->restoring || (caller->lacks_note && !is_local))
        return ask_to_repeat(service, endpoint, request);
    request->head.flags = has_roles(service) ? caller->stamp : 0;
    if (denial == 0) denial = find_denial(service, request);
    if (denial == 0) return true;
    if (!has_roles(service) || replica_recovering(&service->core->replica) ||
        order_access_may_change(service->order))
        return ask_to_repeat(service, endpoint, request);
    deny(service, endpoint, request, caller, denial);
    return false;
}

bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller) {
    uint16_t op = request->op, denial = caller->denial;
    if (wire_operation(op)->served_by == WIRE_BY_NODE_FOR_ALL)
        return admit_anybody(service, endpoint, request, caller);
    if (service->order != NULL) return admit_to_bft(service, endpoint, request, caller);
    bool for_leader = !wire_op_is_for_any_node(op);
    if (for_leader && raft_role(service->raft) != WIRE_ROLE_LEADER)
        return true; // it gets NOT_LEADER
    if ((for_leader || caller->follower != 0) &&
        (!knows_all_changes(service) || is_from_lagging_follower(service, caller)))
        return ask_to_repeat(service, endpoint, request);
    if (caller->lacks_note && wire_operation(op)->served_by != WIRE_BY_NODE) {
        note_early(service, endpoint, request, caller->sender);
        return false;
    }
    if (op == WIRE_OP_ACCESS_CHANGE && !service->core->restoring) keep_limit(service, request);
    request->head.flags = has_roles(service) ? caller->stamp : 0;
    if (denial == 0) denial = find_denial(service, request);
    if (denial == 0) return true;
    // A follower that has stamped the request may be behind too.
    if (may_be_behind(service) ||
        (denial != WIRE_DENIED_REVOKED && is_behind_watch(service, request)) ||
        machine_stamp_is_outdated(service->machine, request->head.flags))
        return ask_to_repeat(service, endpoint, request);
    deny(service, endpoint, request, caller, denial);
    return false;
}

void service_excuse_old_stamp(struct service *service, const struct wire_request *request,
                              struct machine_reply *reply) {
    if (reply->status != WIRE_DENIED || reply->detail != WIRE_DENIED_IDENTITY ||
        !machine_stamp_is_outdated(service->machine, request->head.flags))
        return;
    core_count(service->core, CONSENSUS_COUNT_BUSY_ROLES, 1);
    reply->status = WIRE_BUSY;
    reply->detail = 0;
}

// The leader sees only that this node has stored a revocation.
static bool may_have_unapplied_change(const struct service *service) {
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
bool service_stamp_frame(struct service *service, struct packet *packet) {
    struct caller_stamp caller = {0};
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(packet->data, &offset)) != NULL;)
        if (head->type != WIRE_REQUEST) return false;
    if (endpoint_is_channel(packet->endpoint)) caller = service_identify(service, packet);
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
