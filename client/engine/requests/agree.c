// The Byzantine mode: sends each request to all nodes, and waits until enough agree. See agree.h.
#include "conclave_random.h"
#include "private.h"

// ---------------------------------------------------------------- sending

bool agree_path_is_narrow(const struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->endpoint_count; i++)
        if (paths_are_narrow(requests, i)) return true;
    return false;
}

bool agree_send(struct engine_requests *requests, struct engine_datagram *datagram) {
    struct agreement *agreement = &requests->agreement;
    if (requests->paths.cut_for != 0) return paths_send(requests, datagram);
    while (agreement->next < requests->endpoint_count) {
        uint32_t target = agreement->next++;
        if (!route_is_worth_trying(requests, target)) continue;
        *datagram = (struct engine_datagram){requests->endpoints[target].address, agreement->length,
                                             requests->frame};
        if (paths_are_narrow(requests, target)) paths_cut(requests, datagram, target);
        requests_count(requests, ENGINE_COUNT_DATAGRAMS_SENT);
        return true;
    }
    agreement->length = agreement->next = 0;
    return false;
}

// ---------------------------------------------------------------- replies

struct ballot ballot_of(const struct engine_requests *requests,
                        const struct engine_request *request) {
    const struct agreement *agreement = &requests->agreement;
    uint32_t nodes = requests->options.voter_count;
    size_t first = (size_t)(request - requests->slots) * nodes;
    return (struct ballot){agreement->replies + first, agreement->values + first,
                           requests->options.voters,   request->replied,
                           bft_faults_of(nodes) + 1,   bft_quorum_of(nodes)};
}

void ballot_copy(const struct ballot *ballot, uint32_t voter, struct agreed *agreed) {
    agreed->reply = ballot->replies[voter];
    memcpy(&agreed->value, &ballot->values[voter], agreed->reply.value_length);
}

uint32_t ballot_voters_with(const struct ballot *ballot, enum wire_status_code status) {
    uint32_t voters = 0;
    EACH_VOTER_IN(ballot->voters, voter)
    voters |= (uint32_t)(ballot->replies[voter].status == status) << voter;
    return voters;
}

static uint32_t count_equal(const struct ballot *ballot, uint32_t with) {
    const struct wire_reply *reply = &ballot->replies[with];
    uint32_t count = 0;
    EACH_VOTER_IN(ballot->voters, voter) {
        count += memcmp(&ballot->replies[voter], reply, sizeof *reply) == 0 &&
                 (reply->value_length == 0 ||
                  memcmp(&ballot->values[voter], &ballot->values[with], reply->value_length) == 0);
    }
    return count;
}

// Each node adds its own wall clock. The middle one of a quorum lies between two correct ones.
static bool agree_on_standing(const struct ballot *ballot, uint32_t newest, struct agreed *agreed) {
    struct wire_standing *standing = (void *)&agreed->value;
    uint64_t clocks[BFT_NODES_MAX];
    uint32_t count = 0;
    ballot_copy(ballot, newest, agreed);
    if (agreed->reply.value_length != sizeof *standing) return false;
    EACH_VOTER_IN(ballot->voters, voter) {
        const struct wire_standing *other = (const void *)&ballot->values[voter];
        standing->now_s = other->now_s;
        if (memcmp(&ballot->replies[voter], &agreed->reply, sizeof agreed->reply) == 0 &&
            memcmp(other, standing, sizeof *other) == 0)
            clocks[count++] = other->now_s;
    }
    standing->now_s = bft_reached_by(clocks, count, ballot->weak_quorum);
    return count >= ballot->quorum;
}

// Of a quorum's signatures, f + 1 are valid. So the engine need not check them.
static bool collect_proof(const struct ballot *ballot, uint32_t newest, struct agreed *agreed) {
    uint32_t count = 0;
    ballot_copy(ballot, newest, agreed);
    struct wire_statement *statement = (void *)&agreed->value;
    struct wire_signature *signatures = (void *)(statement + 1);
    if (agreed->reply.value_length != sizeof *statement + sizeof *signatures) return false;
    EACH_VOTER_IN(ballot->voters, voter) {
        if (memcmp(&ballot->replies[voter], &agreed->reply, sizeof agreed->reply) != 0 ||
            memcmp(&ballot->values[voter], statement, sizeof *statement) != 0)
            continue;
        memcpy(&signatures[count], ballot->values[voter].bytes + sizeof *statement,
               sizeof *signatures);
        signatures[count++].node = ballot->ids[voter];
    }
    agreed->reply.value_length =
        (uint16_t)(sizeof *statement + ballot->quorum * sizeof *signatures);
    return count >= ballot->quorum;
}

static uint32_t equals_needed(const struct ballot *ballot, const struct wire_reply *reply) {
    if (wire_op_watches(reply->op))
        return reply->status == WIRE_OK ? ballot->weak_quorum : ballot->quorum;
    bool from_state =
        reply->index != 0 || (reply->op == WIRE_OP_BACKUP && reply->status != WIRE_DENIED);
    return from_state ? ballot->weak_quorum : ballot->quorum;
}

static bool decide(const struct ballot *ballot, uint32_t newest, const struct wire_request *request,
                   struct agreed *agreed) {
    const struct wire_reply *reply = &ballot->replies[newest];
    uint32_t count = bft_count_voters(ballot->voters);
    if (count < ballot->weak_quorum) return false;
    if (reply->status == WIRE_BUSY &&
        bft_count_voters(ballot_voters_with(ballot, WIRE_BUSY)) >= ballot->weak_quorum) {
        agreed->reply = (struct wire_reply){{WIRE_REPLY, sizeof *reply},
                                            request->session,
                                            request->sequence,
                                            request->op,
                                            WIRE_BUSY};
        if (count_equal(ballot, newest) >= ballot->weak_quorum)
            agreed->reply.detail = reply->detail;
        return true;
    }
    if (reply->op == WIRE_OP_PROVE && reply->status == WIRE_OK)
        return collect_proof(ballot, newest, agreed);
    if (count_equal(ballot, newest) >= equals_needed(ballot, reply)) {
        ballot_copy(ballot, newest, agreed);
        return true;
    }
    if (count < ballot->quorum) return false;
    if (wire_op_watches(request->op)) return agree_on_watch(ballot, request, agreed);
    return request->op == WIRE_OP_ACCESS_LIST && request->mode == WIRE_LIST_STANDING &&
           agree_on_standing(ballot, newest, agreed);
}

// One node's word must not change what the engine believes about the cluster or about its
// credentials. With a second id, it could accuse another node twice.
static bool take_word(struct agreed *agreed, uint16_t node, const struct wire_reply *reply) {
    const struct wire_status *status = (const void *)(reply + 1);
    bool has_status =
        (reply->op == WIRE_OP_STATUS || reply->op == WIRE_OP_REPORT) && reply->status == WIRE_OK;
    if (has_status && (reply->value_length < sizeof *status || status->node != node)) return false;
    memcpy(agreed, reply, sizeof *reply + reply->value_length);
    agreed->reply.index = 0;
    if (reply->status == WIRE_DENIED && reply->detail == WIRE_DENIED_REVOKED)
        agreed->reply.detail = WIRE_DENIED_IDENTITY;
    return reply->status != WIRE_NOT_LEADER;
}

bool agree_take_reply(struct engine_requests *requests, struct engine_request *request,
                      uint32_t voter, const struct wire_reply *reply) {
    const struct agreement *agreement = &requests->agreement;
    request->replied |= 1u << voter;
    const struct ballot ballot = ballot_of(requests, request);
    struct wire_reply *kept = &ballot.replies[voter];
    struct agree_value *value = &ballot.values[voter];
    *kept = *reply;
    if (reply->value_length > 0) memcpy(value, reply + 1, reply->value_length);
    if (reply->op == WIRE_OP_WATCH && reply->status == WIRE_OK && request->wire.revision == 0 &&
        request->wire.ago_ns != 0)
        agree_reduce_moments(kept, value, requests->hooks->watch_opened_ago_ns(request->context));
    if (!decide(&ballot, voter, &request->wire, agreement->agreed)) {
        if (bft_count_voters(ballot.voters) == ballot.weak_quorum && reply->index != 0 &&
            wire_op_is_logged(reply->op))
            requests_count(requests, ENGINE_COUNT_DISAGREEMENTS);
        return false;
    }
    request->replied &=
        agreement->agreed->reply.status == WIRE_BUSY ? ~ballot_voters_with(&ballot, WIRE_BUSY) : 0;
    return true;
}

// ---------------------------------------------------------------- events

// An event that is pushed out counts as lost. Each node says WANTED at a time of its own.
static bool agree_take_event(struct engine_requests *requests, uint32_t voter,
                             const struct wire_event *event) {
    uint32_t nodes = requests->options.voter_count, equal = 0;
    struct wire_event *told =
        &requests->agreement.events[random_mix(event->claim ^ (uint64_t)event->status << 56) %
                                    AGREE_EVENTS * nodes];
    told[voter] = *event;
    if (event->status == WIRE_WANTED) told[voter].index = 0;
    for (uint32_t i = 0; i < nodes; i++)
        equal |= (uint32_t)(memcmp(&told[i], &told[voter], sizeof *told) == 0) << i;
    if (bft_count_voters(equal) <= bft_faults_of(nodes)) return false;
    memcpy(requests->agreement.agreed, &told[voter], sizeof *told);
    EACH_VOTER_IN(equal, i) told[i].head.type = 0;
    return true;
}

const struct wire_head *agree_take(struct engine_requests *requests, uint32_t *endpoint,
                                   const struct wire_head *head) {
    struct agreed *agreed = requests->agreement.agreed;
    const struct wire_reply *reply = (const void *)head;
    uint32_t voter = 0;
    while (voter < requests->options.voter_count &&
           requests->options.voters[voter] != requests->frame_source)
        voter++;
    if (voter == requests->options.voter_count) {
        requests_count(requests, ENGINE_COUNT_DROP_SOURCE);
        return NULL;
    }
    if (head->type == WIRE_EVENT)
        return agree_take_event(requests, voter, (const void *)head) ? &agreed->reply.head : NULL;
    struct engine_request *request = request_find_open(requests, reply);
    if (request == NULL) return NULL; // the other nodes were faster
    if (request->endpoint == ROUTE_MAX) *endpoint = request->target;
    if (reply->op == WIRE_OP_FEED && request->wire.count > 1) {
        agree_take_frame(requests, request, voter, reply);
        return NULL;
    }
    bool counts = wire_op_is_local(reply->op) ? take_word(agreed, requests->frame_source, reply)
                                              : agree_take_reply(requests, request, voter, reply);
    return counts ? &agreed->reply.head : NULL;
}
