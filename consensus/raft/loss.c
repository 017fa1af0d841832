// Lost messages between a leader and a follower.
//
// A later AppendEntries reveals a lost one: the follower rejects it. But the last message of a
// burst has no successor. So if a reply is overdue, the leader sends that follower an *early
// heartbeat*, like TCP's tail loss probe (RFC 8985). It has no entries, so it costs little if the
// follower or the line is only slow.
//
// A follower answers each new context separately (recv_append.c). So the next reply shows whether a
// message was lost. If none was, the timeout doubles for each early heartbeat, and it takes 355
// quick replies to halve it again. That bounds the needless ones, however the delays are spread.
#include "raft_internal.h"

#define TIMEOUT_DECAY 512u // a quick reply takes off one part in so many

#define HALF_LIFE_HEARTBEATS 512u // of the counts for raft_peer_is_lossy()
#define LOSSY_PERCENT        1u
#define LOSSY_EVIDENCE       5u // fewer losses can be an accident, such as a restart

void raft_begin_loss(const struct raft *raft, struct raft_loss *loss) {
    uint64_t timeout_ns = raft->options.resend_ns ?: raft->options.heartbeat_ns;
    *loss = (struct raft_loss){.due_ns = UINT64_MAX, .timeout_ns = {timeout_ns, timeout_ns}};
}

void raft_begin_early_heartbeat(struct raft *raft, struct raft_loss *loss) {
    RAFT_COUNT(raft, EARLY_HEARTBEATS);
    raft->context++;
    raft_begin_loss_check(raft, loss);
    loss->due_ns = UINT64_MAX;
    loss->backoff++;
}

// For the first reply after an early heartbeat: was a message lost, or the timeout too short?
static void check_for_loss(const struct raft *raft, struct raft_loss *loss,
                           const struct raft_message *reply) {
    bool is_writing = loss->checks_disk && !(reply->flags & WIRE_APPEND_REJECTED) &&
                      reply->append_reply.match < reply->append_reply.hint;
    if (reply->append_reply.context >= loss->check_context && !is_writing) {
        loss->suspected = true;
    } else {
        uint64_t *timeout_ns = &loss->timeout_ns[loss->checks_disk];
        *timeout_ns = min_u64(*timeout_ns << loss->backoff, 2 * raft->options.heartbeat_ns);
        loss->backoff = 0;
    }
    loss->check_context = 0;
}

// A follower whose log is full rejects entries too, and a narrow path loses them every time. So
// only progress ends the backoff, and proves that a message was lost by chance.
void raft_review_reply(struct raft *raft, struct raft_peer *peer,
                       const struct raft_message *reply) {
    struct raft_loss *loss = &peer->loss;
    uint64_t *timeout_ns = &loss->timeout_ns[loss->awaits_disk];
    if (loss->check_context != 0)
        check_for_loss(raft, loss, reply);
    else if (*timeout_ns > raft->options.resend_ns && raft->options.resend_ns != 0 &&
             raft->now_ns + *timeout_ns / 2 < loss->due_ns)
        *timeout_ns -= *timeout_ns / TIMEOUT_DECAY;
    loss->due_ns = UINT64_MAX;
    if (!loss->suspected || reply->flags & WIRE_APPEND_REJECTED) return;
    uint64_t received = reply->append_reply.hint;
    if (received <= peer->received && received < raft->log.last) return;
    RAFT_COUNT(raft, MESSAGES_LOST);
    loss->lost++;
    loss->suspected = false;
    loss->backoff = 0;
}

void raft_age_losses(struct raft *raft) { // halves the counts, so that old losses fade
    if (raft->heartbeat_next % HALF_LIFE_HEARTBEATS != 0) return;
    for (struct raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        peer->loss.sent /= 2;
        peer->loss.lost /= 2;
    }
}

bool raft_loss_is_high(const struct raft_loss *loss) {
    return loss->lost >= LOSSY_EVIDENCE && loss->lost * 100 >= loss->sent * LOSSY_PERCENT;
}
