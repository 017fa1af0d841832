// Applying committed entries. The client that proposed an entry gets the reply, and clients whose
// claims have changed get events.
#include "serve_internal.h"

// Entries applied in a round, so that the next burst of packets does not wait long.
#define APPLY_MAX      256u
#define APPLY_BYTES    (32u << 10) // the same for long entries
#define POSTPONE_FROM  8u
#define POSTPONE_UP_TO 512u

void service_remember_waiter(struct service *service, const struct machine_reply *reply,
                             uint64_t endpoint) {
    if (reply->claim_slot == UINT32_MAX) return;
    service->waiters[reply->claim_slot] =
        (struct waiter){.claim = reply->claim, .endpoint = endpoint};
}

static void remember_lease_user(struct service *service, const struct wire_request *request,
                                const struct machine_reply *reply, uint64_t endpoint) {
    bool grants = request->op == WIRE_OP_LEASE_GRANT,
         renews = request->op == WIRE_OP_LEASE_KEEPALIVE;
    bool listens = (renews || request->op == WIRE_OP_LOCK_ACQUIRE) && request->wishes != 0;
    if (!(grants || renews || listens) || reply->status > WIRE_QUEUED) return;
    uint64_t lease = grants ? reply->new_lease : request->lease;
    uint32_t slot = machine_lease_slot(service->machine, lease);
    if (slot == UINT32_MAX) return;
    struct lease_user *user = &service->lease_users[slot];
    if (listens || !user->listens || user->lease != lease)
        *user = (struct lease_user){lease & INT64_MAX, listens, endpoint};
}

void service_send_result(struct service *service, uint64_t endpoint,
                         const struct wire_request *request, const struct machine_reply *reply) {
    service_remember_waiter(service, reply, endpoint);
    remember_lease_user(service, request, reply, endpoint);
    comms_send_reply(service->comms, endpoint, reply, reply->number, reply->value,
                     reply->value_length);
}

// 0: the client has made this claim while another node led. It will ask this node again.
static uint64_t endpoint_for(const struct service *service, const struct machine_notice *notice) {
    const struct waiter *waiter = &service->waiters[notice->claim_slot];
    const struct lease_user *user = &service->lease_users[notice->lease_slot];
    bool has_user = notice->token != 0 && notice->status != WIRE_OK && user->lease == notice->lease;
    if (has_user && user->listens && notice->listens) return user->endpoint;
    if (waiter->claim == notice->claim) return waiter->endpoint;
    return has_user && notice->status != WIRE_WANTED ? user->endpoint : 0;
}

// A lease can have 65,536 grants, and one event tells their holder that all have ended.
static bool repeats_end_of_lease(struct service *service, const struct machine_notice *notice,
                                 uint64_t endpoint) {
    struct lease_user *told = &service->told_of_end;
    bool ends = notice->status == WIRE_NO_LEASE || notice->status == WIRE_LEASE_EXPIRED;
    if (!ends || notice->token == 0) return false;
    if (told->lease == notice->lease && told->endpoint == endpoint) return true;
    *told = (struct lease_user){.lease = notice->lease & INT64_MAX, .endpoint = endpoint};
    return false;
}

static void send_event(struct service *service, const struct machine_notice *notice) {
    uint64_t endpoint = endpoint_for(service, notice);
    if (notice->status == WIRE_WANTED)
        core_count(service->core,
                   endpoint != 0 ? CONSENSUS_COUNT_RECALLS : CONSENSUS_COUNT_RECALLS_UNSENT, 1);
    if (endpoint == 0 || repeats_end_of_lease(service, notice, endpoint)) return;
    struct wire_event *event =
        comms_new_message(service->comms, endpoint, WIRE_EVENT, 0, sizeof *event);
    if (event == NULL) return;
    core_count(service->core, CONSENSUS_COUNT_EVENTS_SENT, 1);
    event->session = notice->session;
    event->claim = notice->claim;
    event->lease = notice->lease;
    event->token = notice->token;
    event->status = notice->status;
    event->index = machine_number(service->machine);
}

void service_on_notice(void *context, const struct machine_notice *notice) {
    struct service *service = context;
    struct waiter *waiter = &service->waiters[notice->claim_slot];
    // All nodes apply the entry, but only Raft's leader sends the event: followers are later.
    if (replica_serves(&service->core->replica)) send_event(service, notice);
    // A granted claim can have more events, for example when its holder loses an election.
    bool ends = notice->status != WIRE_OK && notice->status != WIRE_WANTED;
    if (ends && waiter->claim == notice->claim) waiter->claim = 0;
}

static const char *fault_text(enum machine_fault fault) {
    switch (fault) {
    case MACHINE_FAULT_DIVERGED:
        return "its state differs from the leader's. Please report this bug. Move the data "
               "directory aside and keep it. Then start the node while the others run: it gets the "
               "state from them";
    case MACHINE_FAULT_LEVEL:
        return TOO_OLD_TEXT;
    default:
        return "a committed entry is malformed. Please report this bug";
    }
}

void service_fail_at(struct service *service, uint64_t index, enum machine_fault fault) {
    char limits[LIMITS_TEXT_BYTES];
    bool small =
        fault == MACHINE_FAULT_LIMITS && core_limits_text(service->core, service->machine, limits);
    core_fail(service->core, "this node must stop at log index %llu: %s", (unsigned long long)index,
              small ? limits : fault_text(fault));
}

// The last entry that may be applied now.
static uint64_t apply_limit(const struct service *service) {
    uint64_t last = raft_commit(service->raft);
    // A snapshot may only contain entries that are durable in this node's own log (raft.h, duty 8).
    // So a follower waits for its disk, which costs it nothing. A leader does not wait, because
    // clients get their replies sooner. But it waits when the log is so full that it needs a
    // snapshot: the applied entries might no longer fit on the disk, and then it could never take
    // one.
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    if ((!leads || snapshots_needed(service->snapshots)) && last > raft_durable(service->raft))
        last = raft_durable(service->raft);
    return last;
}

bool service_apply_due(const struct service *service) {
    return !service->core->restoring && apply_limit(service) > machine_applied(service->machine);
}

// Loads what the next entries will touch into the cache, for all of them at once.
void service_prefetch_entries(const struct service *service, uint64_t next, uint64_t last) {
    const struct wire_request *requests[MACHINE_WARM_MAX];
    uint32_t count = 0;
    for (uint64_t end = next + MACHINE_WARM_MAX; next <= last && next < end; next++) {
        struct raft_entry entry = replica_entry_at(&service->core->replica, next);
        const struct wire_request *request = entry.data;
        if (entry.type == RAFT_ENTRY_COMMAND && entry.length >= sizeof *request &&
            entry.length >= sizeof *request + request->name_length)
            requests[count++] = request;
    }
    if (count > 1) machine_warm(service->machine, requests, count);
}

// On a thread with all three stages, a follower's write and acknowledgement leave only after this
// round. Clients wait for them, but not for the follower's state. So a batch of entries waits for
// a round without such output.
static bool postpone(const struct service *service, bool output_waits, uint64_t count) {
    return count >= POSTPONE_FROM && count <= POSTPONE_UP_TO && output_waits &&
           raft_role(service->raft) != WIRE_ROLE_LEADER;
}

uint32_t service_apply(struct service *service, bool output_waits) {
    if (service->core->restoring || service->core->failure != NULL) return 0;
    uint64_t next = machine_applied(service->machine) + 1;
    uint64_t last = apply_limit(service);
    uint32_t applied = 0, bytes = 0;
    if (next > last || postpone(service, output_waits, last + 1 - next)) return 0;
    for (; next <= last && applied < APPLY_MAX && bytes < APPLY_BYTES; next++, applied++) {
        if (applied % MACHINE_WARM_MAX == 0) service_prefetch_entries(service, next, last);
        struct raft_entry entry = raft_entry_at(service->raft, next);
        struct machine_reply reply;
        machine_apply(service->machine, next, entry.term, entry.time_ns, entry.type, entry.data,
                      entry.length, &reply);
        enum machine_fault fault = machine_fault(service->machine);
        if (fault != MACHINE_FAULT_NONE) {
            service_fail_at(service, next, fault);
            return applied;
        }
        bytes += reply.op == WIRE_OP_EXPIRE_KEYS ? APPLY_BYTES
                                                 : entry.length; // it frees about that much
        if (reply.duplicate) core_count(service->core, CONSENSUS_COUNT_DUPLICATES, 1);
        uint64_t endpoint = proposer_of(&service->proposals, next, entry.term);
        if (audit_may_concern(&reply)) {
            // Not for old entries, which a node executes again after its start.
            if (reply.status == WIRE_FULL && endpoint != 0)
                service_note_full(service, reply.detail);
            if (reply.op == WIRE_OP_ACCESS_CHANGE) service->access_index = next;
            if (endpoint != 0) service_excuse_old_stamp(service, entry.data, &reply);
            audit_entry(service->audit, next, endpoint, entry.data, &reply);
        }
        if (endpoint == 0) continue;
        service_send_result(service, endpoint, entry.data, &reply);
        if (tracer_follows(service->tracer, next)) tracer_applied(service->tracer, endpoint);
    }
    core_count(service->core, CONSENSUS_COUNT_APPLIED, applied);
    return applied;
}
