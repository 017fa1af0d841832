// Answers to a watch differ even among correct nodes, because each answers at a time of its own.
// But they all begin at the same position, so the shorter one is the beginning of the longer one.
//
// The answer that counts is the longest one that f + 1 nodes support. A quorum has f + 1 correct
// nodes, so a faulty node can neither add nor hide an event. The watch can end if one correct node
// has lost its history.
#include "private.h"

static uint32_t header_bytes(const struct wire_reply *reply) {
    return reply->op == WIRE_OP_FEED ? sizeof(struct wire_feed) : 0;
}

static bool is_before_end(uint64_t revision, uint64_t number, const struct wire_reply *reply) {
    return revision != reply->revision ? revision < reply->revision : number < reply->next_event;
}

static bool ends_before(const struct wire_reply *a, const struct wire_reply *b) {
    return is_before_end(a->revision, a->next_event, b);
}

static const struct wire_feed *feed_of(const struct ballot *ballot, uint32_t voter) {
    return (const void *)&ballot->values[voter];
}

// A gateway drops its mirror when these change, so one node must not decide them.
static bool have_same_rights(const struct wire_feed *a, const struct wire_feed *b) {
    return a->access == b->access && !((a->flags ^ b->flags) & WIRE_FEED_HIDDEN);
}

// Does this voter's answer have exactly the events of the other's, up to where that one ends?
static bool supports(const struct ballot *ballot, uint32_t voter, uint32_t other) {
    const struct wire_reply *reply = &ballot->replies[voter], *claim = &ballot->replies[other];
    const struct engine_result answer = {.value = &ballot->values[voter],
                                         .value_length = reply->value_length};
    uint32_t first = header_bytes(reply), end = first;
    if (ends_before(reply, claim) || reply->value_length < claim->value_length) return false;
    if (first > 0 && !have_same_rights(feed_of(ballot, voter), feed_of(ballot, other)))
        return false;
    for (uint32_t at = first;; end = at) {
        const struct wire_happened *event = answer_next_event(&answer, &at);
        if (event == NULL || !is_before_end(event->revision, event->number, claim)) break;
    }
    return claim->value_length == min_u32(end, reply->value_length) &&
           claim->value_length >= first &&
           memcmp(ballot->values[voter].bytes + first, ballot->values[other].bytes + first,
                  claim->value_length - first) == 0;
}

static uint32_t supporters_of(const struct ballot *ballot, uint32_t other) {
    uint32_t voters = 0;
    EACH_VOTER_IN(ballot_voters_with(ballot, WIRE_OK), voter)
    voters |= (uint32_t)supports(ballot, voter, other) << voter;
    return voters;
}

// What f + 1 of these voters have reached. `first` points to the number of voter 0.
static uint64_t reached_by_weak_quorum(const struct ballot *ballot, uint32_t voters,
                                       const uint64_t *first, size_t stride) {
    uint64_t numbers[BFT_NODES_MAX];
    uint32_t count = 0;
    EACH_VOTER_IN(voters, voter) numbers[count++] = first[voter * stride / sizeof *first];
    return bft_reached_by(numbers, count, ballot->weak_quorum);
}

static void merge_feed(const struct ballot *ballot, uint32_t best, struct wire_feed *feed) {
    uint32_t voters = supporters_of(ballot, best), all = ballot_voters_with(ballot, WIRE_OK),
             newest = 0;
    uint64_t changed = feed->changed;
    EACH_VOTER_IN(voters, voter)
    newest += feed_of(ballot, voter)->flags & WIRE_FEED_NEWEST &&
              feed_of(ballot, voter)->changed == changed;

    *feed = (struct wire_feed){
        .flags = WIRE_FEED_FIRST | WIRE_FEED_LAST | (feed->flags & WIRE_FEED_HIDDEN),
        .access = feed->access,
        .time_ns = reached_by_weak_quorum(ballot, all, &feed_of(ballot, 0)->time_ns,
                                          sizeof *ballot->values)};
    if (newest < ballot->weak_quorum || changed >= ballot->replies[best].revision) return;
    feed->flags |= WIRE_FEED_NEWEST;
    feed->changed = changed;
}

static void begin_answer(const struct wire_request *question, enum wire_status_code status,
                         uint64_t revision, struct wire_reply *reply) {
    *reply = (struct wire_reply){
        {WIRE_REPLY, sizeof *reply}, 0, question->sequence, question->op, status,
        .revision = revision};
}

void agree_reduce_moments(struct wire_reply *reply, struct agree_value *value, uint64_t ago_ns) {
    const struct wire_moment moment = {UINT64_MAX,
                                       answer_revision_at(value, reply->value_length, ago_ns)};
    *reply = (struct wire_reply){{WIRE_REPLY, sizeof *reply + sizeof moment},
                                 0,
                                 reply->sequence,
                                 reply->op,
                                 WIRE_OK,
                                 sizeof moment,
                                 .revision = moment.revision};
    memcpy(value, &moment, sizeof moment);
}

static bool agree_on_start(const struct ballot *ballot, struct agreed *agreed) {
    uint32_t voters = ballot_voters_with(ballot, WIRE_OK);
    uint64_t revision =
        reached_by_weak_quorum(ballot, voters, &ballot->replies->revision, sizeof *ballot->replies);
    EACH_VOTER_IN(voters, voter) {
        if (ballot->replies[voter].revision == revision) ballot_copy(ballot, voter, agreed);
    }
    return bft_count_voters(voters) >= ballot->quorum;
}

// f + 1 nodes can't serve the watch, and the others have not taken it further.
static bool agree_on_failure(const struct ballot *ballot, const struct wire_request *question,
                             struct agreed *agreed) {
    static const uint16_t failures[] = {WIRE_COMPACTED, WIRE_TOO_LARGE};
    for (uint32_t i = 0; i < sizeof failures / sizeof *failures; i++) {
        uint32_t voters = ballot_voters_with(ballot, failures[i]);
        uint64_t oldest = reached_by_weak_quorum(ballot, voters, &ballot->replies->revision,
                                                 sizeof *ballot->replies);
        begin_answer(question, failures[i], max_u64(oldest, question->revision + 1),
                     &agreed->reply);
        if (bft_count_voters(voters) >= ballot->weak_quorum) return true;
    }
    return false;
}

bool agree_on_watch(const struct ballot *ballot, const struct wire_request *question,
                    struct agreed *agreed) {
    uint32_t voters = ballot_voters_with(ballot, WIRE_OK), best = BFT_NODES_MAX;
    if (question->revision == 0 && question->ago_ns != 0) return agree_on_start(ballot, agreed);
    EACH_VOTER_IN(voters, voter) {
        if ((best == BFT_NODES_MAX ||
             ends_before(&ballot->replies[best], &ballot->replies[voter])) &&
            bft_count_voters(supporters_of(ballot, voter)) >= ballot->weak_quorum)
            best = voter;
    }
    bool advances =
        best != BFT_NODES_MAX &&
        is_before_end(question->revision, question->first_event, &ballot->replies[best]);
    if (!advances && agree_on_failure(ballot, question, agreed)) return true;
    if (best == BFT_NODES_MAX || (!advances && bft_count_voters(voters) < ballot->quorum))
        return false;
    ballot_copy(ballot, best, agreed);
    agreed->reply.detail = 0;
    agreed->reply.index =
        reached_by_weak_quorum(ballot, voters, &ballot->replies->index, sizeof *ballot->replies);
    if (question->op == WIRE_OP_FEED) merge_feed(ballot, best, (void *)&agreed->value);
    return true;
}
