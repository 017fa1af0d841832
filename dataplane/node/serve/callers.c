// Who has sent a request. The node that opens a client's frame looks its identity up, and stamps the
// requests (conclave_ops.h). The state machine checks the stamp when it applies or answers a request. The
// few requests that the node serves itself are checked here.
#include <string.h>

#include "serve_internal.h"

// An identity that is not accepted can only ask who leads. More requests than this are refused at the port.
#define STRANGER_PER_SECOND 1000u

static uint32_t administrator_stamp(const struct node_security *security,
                                    const struct packet_sender *sender) {
    for (uint32_t i = 0; i < security->administrator_count; i++) {
        const struct identity *one = &security->administrators[i];
        if (one->name_length == sender->name_length &&
            memcmp(one->name, sender->name, one->name_length) == 0)
            return i << WIRE_OWNER_BITS | WIRE_OWNER_ADMINISTRATOR;
    }
    return 0;
}

static bool has_roles(const struct service *service) {
    return machine_has(service->machine, FEATURE_ACCESS);
}

struct caller_stamp service_identify(struct service *service, const struct packet *packet) {
    const struct node_security *security = &service->core->options.security;
    const struct packet_sender *sender = &packet->sender;
    struct caller_stamp caller = {.denial = WIRE_DENIED_IDENTITY, .sender = sender};
    if (service->core->restoring) return caller;
    struct machine_identity known =
        machine_find_identity(service->machine, sender->name, sender->name_length);
    caller.stamp = administrator_stamp(security, sender);
    if (caller.stamp == 0) caller.stamp = known.stamp;
    if (sender->issued_s < known.before_s)
        caller.denial = WIRE_DENIED_REVOKED;
    else if (caller.stamp != 0 || (security->accepts_open && !has_roles(service)))
        caller.denial = 0;
    // Revoked credentials share the account with their successors, so they must not change its rate.
    uint64_t rate = caller.stamp == 0 && caller.denial != 0
                        ? STRANGER_PER_SECOND
                        : machine_quota(service->machine, caller.stamp, WIRE_QUOTA_REQUESTS);
    if (atomic_load_explicit(sender->per_second, memory_order_relaxed) != min_u64(rate, UINT32_MAX))
        atomic_store_explicit(sender->per_second, (uint32_t)min_u64(rate, UINT32_MAX),
                              memory_order_relaxed);
    return caller;
}

// An entry that this node has yet to apply may allow the request.
static bool may_be_behind(const struct service *service) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    return service->core->restoring || !has_roles(service) || raft_leader(service->raft) == 0 ||
           (leads && !raft_leader_ready(service->raft)) ||
           machine_applied(service->machine) < raft_commit(service->raft);
}

bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller) {
    uint16_t op = request->op, denial = caller->denial;
    if (wire_operation(op)->served_by == WIRE_BY_NODE_FOR_ALL) return true;
    if (!wire_op_is_for_any_node(op) && raft_role(service->raft) != WIRE_ROLE_LEADER)
        return true; // it gets NOT_LEADER
    request->head.flags = has_roles(service) ? caller->stamp : 0;
    if (denial == 0 && !wire_op_runs_in_machine(op))
        denial = machine_denial(service->machine, request);
    if (denial == 0) return true;
    // A follower that has stamped the request may be behind too.
    if (may_be_behind(service) ||
        machine_stamp_is_outdated(service->machine, request->head.flags)) {
        core_count(service->core, CONSENSUS_COUNT_BUSY_ROLES, 1);
        comms_refuse(service->comms, endpoint, request, WIRE_BUSY);
        return false;
    }
    const struct machine_reply reply = {.session = request->session,
                                        .sequence = request->sequence,
                                        .op = op,
                                        .status = WIRE_DENIED,
                                        .detail = denial};
    audit_denial(service->audit, endpoint, request, denial, caller->sender);
    comms_send_reply(service->comms, endpoint, &reply, 0, NULL, 0);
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

// The leader takes the frame for this node's, so it must have nothing but requests.
bool service_stamp_frame(struct service *service, struct packet *packet) {
    struct caller_stamp caller = {0};
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(packet->data, &offset)) != NULL;)
        if (head->type != WIRE_REQUEST) return false;
    if (endpoint_is_channel(packet->endpoint)) caller = service_identify(service, packet);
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
