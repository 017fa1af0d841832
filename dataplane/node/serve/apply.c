// What follows when the protocol applies an entry or answers a read. The client gets the reply, and
// clients whose claims have changed get events.
#include "serve_internal.h"

void service_remember_waiter(struct service *service, const struct machine_reply *reply,
                             uint64_t endpoint) {
    if (reply->claim_slot == UINT32_MAX) return;
    service->waiters[reply->claim_slot] =
        (struct waiter){.claim = reply->claim, .endpoint = endpoint};
}

bool service_claim_is_replaced(const struct service *service, const struct machine_reply *reply) {
    return reply->claim_slot != UINT32_MAX &&
           service->waiters[reply->claim_slot].claim > reply->claim;
}

static void remember_lease_user(struct service *service, const struct wire_request *request,
                                const struct machine_reply *reply, uint64_t endpoint) {
    bool grants = request->op == WIRE_OP_LEASE_GRANT,
         renews = request->op == WIRE_OP_LEASE_KEEPALIVE;
    bool listens = (renews || request->op == WIRE_OP_LOCK_ACQUIRE) && request->acquire_flags != 0;
    if (!(grants || renews || listens) || reply->status > WIRE_QUEUED) return;
    if (renews) renewers_note(service, request->session, endpoint);
    uint64_t lease = grants ? reply->new_lease : request->lease;
    uint32_t slot = machine_lease_slot(service->machine, lease);
    if (slot == UINT32_MAX) return;
    struct lease_user *user = &service->lease_users[slot];
    if (listens || !user->listens || user->lease != lease)
        *user = (struct lease_user){lease & INT64_MAX, listens, endpoint};
    if (user->listens) renewers_note(service, lease, endpoint);
}

// A listener stays the lease's user, also after it has stopped listening and has moved.
static uint64_t last_renewer(const struct service *service, const struct machine_notice *notice) {
    const struct lease_user *user = &service->lease_users[notice->lease_slot];
    if (user->lease != notice->lease) return 0;
    return (user->listens ? renewers_find(service, notice->lease) : 0) ?: user->endpoint;
}

void service_send_result(struct service *service, uint64_t endpoint,
                         const struct wire_request *request, const struct machine_reply *reply) {
    service_remember_waiter(service, reply, endpoint);
    remember_lease_user(service, request, reply, endpoint);
    comms_send_reply(service->comms, endpoint, reply, reply->number, reply->value,
                     reply->value_length);
}

void service_complete_read(struct service *service, const struct wire_request *request,
                           struct machine_reply *reply, void *value) {
    if (reply->status == WIRE_DENIED) service_excuse_old_stamp(service, request, reply);
    if (request->op == WIRE_OP_ACCESS_LIST && request->mode == WIRE_LIST_STANDING && value != NULL)
        service_complete_standing(service, request, value);
    if (reply->status == WIRE_QUEUED) machine_repeat_recall(service->machine, reply->claim_slot);
    if (reply->status == WIRE_NOT_FOUND &&
        (request->op == WIRE_OP_READ_PART || request->op == WIRE_OP_READ_RESULTS))
        core_count(service->core, CONSENSUS_COUNT_PARTS_GONE, 1);
    if (reply->status == WIRE_BUSY && request->op == WIRE_OP_LIST)
        core_count(service->core, CONSENSUS_COUNT_BUSY_LISTS, 1);
    if (reply->status == WIRE_COMPACTED && request->op == WIRE_OP_READ_LIST)
        core_count(service->core, CONSENSUS_COUNT_LISTS_GONE, 1);
    core_count(service->core, CONSENSUS_COUNT_READS, 1);
}

// 0: the client has made this claim while another node led. It will ask this node again. With many
// claims that takes a while, but the renewal of their lease comes first.
static uint64_t endpoint_for(const struct service *service, const struct machine_notice *notice) {
    const struct waiter *waiter = &service->waiters[notice->claim_slot];
    const struct lease_user *user = &service->lease_users[notice->lease_slot];
    bool has_user = user->lease == notice->lease;
    bool held = notice->token != 0 && notice->status != WIRE_OK;
    if (has_user && held && user->listens && notice->listens) return user->endpoint;
    if (waiter->claim == notice->claim) return waiter->endpoint;
    return has_user && notice->status != WIRE_WANTED ? user->endpoint : 0;
}

uint64_t service_lease_endpoint(const struct service *service, uint64_t lease) {
    uint32_t slot = machine_lease_slot(service->machine, lease);
    if (slot == UINT32_MAX || service->lease_users[slot].lease != lease) return 0;
    return service->lease_users[slot].endpoint;
}

static void send_event_to(struct service *service, const struct machine_notice *notice,
                          uint64_t endpoint) {
    const struct wire_event event = {.session = notice->session,
                                     .claim = notice->claim,
                                     .lease = notice->lease,
                                     .token = notice->token,
                                     .status = notice->status,
                                     .index = machine_number(service->machine)};
    events_send(service, endpoint, &event);
}

// A lease can have 65,536 grants, and one event tells their holder that all have ended.
static bool repeats_end_of_lease(struct service *service, const struct machine_notice *notice,
                                 uint64_t endpoint) {
    struct lease_user *told = service->told_of_end;
    if (notice->status != WIRE_NO_LEASE && notice->status != WIRE_LEASE_EXPIRED) return false;
    for (uint32_t i = 0; i < HOLDER_ADDRESSES; i++)
        if (told[i].lease == notice->lease && told[i].endpoint == endpoint) return true;
    memmove(told + 1, told, (HOLDER_ADDRESSES - 1) * sizeof *told);
    *told = (struct lease_user){.lease = notice->lease & INT64_MAX, .endpoint = endpoint};
    return false;
}

// The claim may be hours old, and its holder sends nothing about it. If the holder has moved since,
// the renewals of its session say where, or those of the lease if it renews in another session.
// Usually all three addresses are the same.
static void send_loss(struct service *service, const struct machine_notice *notice) {
    const uint64_t addresses[HOLDER_ADDRESSES] = {endpoint_for(service, notice),
                                                  renewers_find(service, notice->session),
                                                  last_renewer(service, notice)};
    for (uint32_t i = 0; i < HOLDER_ADDRESSES; i++) {
        bool is_new = addresses[i] != 0;
        for (uint32_t k = 0; k < i; k++)
            is_new &= !endpoint_is_same_client(addresses[k], addresses[i]);
        if (is_new && !repeats_end_of_lease(service, notice, addresses[i]))
            send_event_to(service, notice, addresses[i]);
    }
}

static void send_event(struct service *service, const struct machine_notice *notice) {
    if (notice->token != 0 && notice->status != WIRE_OK && notice->status != WIRE_WANTED) {
        send_loss(service, notice);
        return;
    }
    uint64_t endpoint = endpoint_for(service, notice);
    if (notice->status == WIRE_WANTED)
        core_count(service->core,
                   endpoint != 0 ? CONSENSUS_COUNT_RECALLS : CONSENSUS_COUNT_RECALLS_UNSENT, 1);
    if (endpoint != 0 || notice->status == WIRE_OK) send_event_to(service, notice, endpoint);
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
    case MACHINE_FAULT_LIMITS: // beyond those of this release. grow.c reports a lack of memory
        return TOO_OLD_TEXT;
    default:
        return "a committed entry is malformed. Please report this bug";
    }
}

void service_fail_at(struct service *service, uint64_t index, enum machine_fault fault) {
    core_fail(service->core, "this node must stop at log index %llu: %s", (unsigned long long)index,
              fault_text(fault));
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
