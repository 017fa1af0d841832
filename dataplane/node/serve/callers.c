// Who has sent a request. The node that opens a client's frame looks its identity up, and stamps the
// requests (conclave_ops.h). The state machine checks the stamp when it applies or answers a request. The
// few requests that the node serves itself are checked here.
#include "core/pacers.h"
#include "gateway_identity.h"
#include "serve_internal.h"

// An identity that is not accepted can only ask who leads. More requests than this are refused at the port.
#define STRANGER_PER_SECOND 1000u

static uint32_t administrator_stamp(const struct node_security *security, const char *name,
                                    uint32_t length) {
    int position =
        identity_find(security->administrators, security->administrator_count, name, length);
    return position >= 0 ? (uint32_t)position << WIRE_OWNER_BITS | WIRE_OWNER_ADMINISTRATOR : 0;
}

static bool has_roles(const struct service *service) {
    return machine_has(service->machine, FEATURE_ACCESS);
}

void service_complete_standing(const struct service *service, const struct wire_request *request,
                               struct wire_standing *standing) {
    standing->now_s = core_wall_s(service->core);
    standing->is_administrator =
        administrator_stamp(&service->core->options.security, wire_request_name(request),
                            request->name_length) != 0;
}

// A handshaker knows no revocations, so a revoked gateway still gets tickets. They are of no use,
// because this function checks the gateway like any caller. Returns 0, or the denial.
static uint16_t check_gateway(const struct service *service, const struct packet_sender *sender) {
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
        caller.dates = wire_dates_encode(given.issued_s, known.before_s);
    if (caller.dates != 0 || machine_fingerprint_is_revoked(service->machine, &given))
        caller.denial = WIRE_DENIED_REVOKED;
    else if (caller.stamp != 0 || (security->accepts_open && !has_roles(service)))
        caller.denial = sender->gateway_mark != 0 ? check_gateway(service, sender) : 0;
    if (sender->pacers != NULL && caller.denial == 0)
        pacers_note(sender->pacers, service->core->now_ns, sender->pacing_secret);
    uint64_t now_s = core_wall_s(service->core);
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

bool service_ask_to_repeat(struct service *service, uint64_t endpoint,
                           const struct wire_request *request) {
    service_refuse(service, endpoint, request, WIRE_BUSY, CONSENSUS_COUNT_BUSY_ROLES);
    return false;
}

void service_deny(struct service *service, uint64_t endpoint, const struct wire_request *request,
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

// The library subscribes and asks for the members by itself, and does without after NOT_FOUND.
static bool admit_anybody(struct service *service, uint64_t endpoint,
                          const struct wire_request *request, const struct caller_stamp *caller) {
    bool is_harmless = request->op == WIRE_OP_STATUS || request->op == WIRE_OP_ACKNOWLEDGE;
    if (is_harmless || caller->denial == 0) return true;
    service_refuse(service, endpoint, request, WIRE_NOT_FOUND, CONSENSUS_COUNT_DENIED);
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

uint16_t service_stamp_request(struct service *service, struct wire_request *request,
                               const struct caller_stamp *caller) {
    request->head.flags = has_roles(service) ? caller->stamp : 0;
    return caller->denial != 0 ? caller->denial : find_denial(service, request);
}

// An administrator has all permissions, so only a revocation matters. Returns 0, or the denial.
static uint16_t search_unapplied(const struct service *service, const struct caller_stamp *caller) {
    const struct replica *replica = &service->core->replica;
    const struct packet_sender *sender = caller->sender;
    const struct machine_credentials given = {sender->name, sender->name_length, sender->issued_s,
                                              sender->fingerprint};
    struct machine_pending_dates pending = {0};
    uint16_t denial = 0;
    for (uint64_t i = machine_applied(service->machine) + 1; i <= replica_last(replica); i++) {
        struct raft_entry entry = replica_entry_at(replica, i);
        const struct wire_request *command = entry.data;
        if (entry.type != RAFT_ENTRY_COMMAND || entry.length < sizeof *command ||
            (command->op != WIRE_OP_ACCESS_CHANGE && command->op != WIRE_OP_NOTE_EARLY) ||
            wire_request_check(command, entry.length, true) != WIRE_OK)
            continue;
        if (machine_would_revoke(service->machine, command, &given, &pending))
            return WIRE_DENIED_REVOKED;
        if (command->op == WIRE_OP_ACCESS_CHANGE &&
            wire_stamp_owner(caller->stamp) != WIRE_OWNER_ADMINISTRATOR)
            denial = WIRE_DENIED_UNAPPLIED;
    }
    return denial;
}

// A backup takes thousands of requests, so the last verdict is kept.
static uint16_t check_by_log(struct service *service, const struct caller_stamp *caller) {
    const struct replica *replica = &service->core->replica;
    const struct log_question question = {machine_applied(service->machine),
                                          replica_last(replica),
                                          replica_term_at(replica, replica_last(replica)),
                                          caller->stamp,
                                          caller->sender->issued_s,
                                          caller->sender->fingerprint};
    if (memcmp(&question, &service->checked, sizeof question) != 0) {
        service->checked = question;
        service->checked_denial = search_unapplied(service, caller);
    }
    return service->checked_denial;
}

// Without a leader, a node cannot apply the end of its log, and after a restart it has applied only
// its snapshot. Waiting would not help, so the node also checks the caller against the entries that
// are not applied.
static bool admit_to_local_backup(struct service *service, uint64_t endpoint,
                                  struct wire_request *request, const struct caller_stamp *caller) {
    struct wire_health health = {0};
    service_health(service, &health);
    if (caller->sender == NULL) { // a follower has passed it on, and no client asks for that
        service_refuse(service, endpoint, request, WIRE_BAD_REQUEST, CONSENSUS_COUNT_BAD_REQUEST);
        return false;
    }
    if (health.wait == WIRE_WAIT_REMOVED) { // it learns of no revocation any more
        service_refuse(service, endpoint, request, WIRE_NOT_FOUND, CONSENSUS_COUNT_BACKUP_REFUSED);
        return false;
    }
    if (service->core->restoring || caller->lacks_note ||
        machine_applied(service->machine) + 1 < replica_first(&service->core->replica))
        return service_ask_to_repeat(service, endpoint, request);
    uint16_t denial = service_stamp_request(service, request, caller);
    uint16_t by_log = denial != WIRE_DENIED_REVOKED ? check_by_log(service, caller) : 0;
    if (by_log != 0) denial = by_log;
    request->head.flags = caller->stamp; // for the audit log, even if the state has no roles yet
    if (denial != 0) service_deny(service, endpoint, request, caller, denial);
    return denial == 0;
}

static bool admit_to_init(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller) {
    if (caller->denial != 0) { // no leader could tell it more
        service_deny(service, endpoint, request, caller, caller->denial);
        return false;
    }
    if (!service->hooks->admit(service->context, endpoint, request, caller)) return false;
    request->head.flags = caller->stamp; // for the audit log: the state has no roles yet
    return true;
}

bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller) {
    if (wire_operation(request->op)->served_by == WIRE_BY_NODE_FOR_ALL)
        return admit_anybody(service, endpoint, request, caller);
    if (request->op == WIRE_OP_LOCAL_BACKUP)
        return admit_to_local_backup(service, endpoint, request, caller);
    if (request->op == WIRE_OP_INIT) return admit_to_init(service, endpoint, request, caller);
    return service->hooks->admit(service->context, endpoint, request, caller);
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
