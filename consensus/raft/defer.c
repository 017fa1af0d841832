// Deferred followers. A commit needs only a majority, so a lone entry goes at once only to as many
// followers as that takes: the *needed* ones. The others get their entries in batches. With three
// nodes, a request then takes four datagrams instead of six. The same holds for a lone read, which
// only the needed followers confirm.
//
// The needed followers are the voters that would start an election first (raft_position_after()).
// So the first candidate after a crash of the leader has the whole log.
//
// The leader times their acknowledgements. It defers only after several have come in time. One that
// is late ends that at once, so a slow or dead follower delays one request by options.late_ns.
// Commands that overlap end it too: they share their datagrams anyway, and a follower that sleeps
// is slow to wake for each batch.
//
// A follower is deferred only while its replies allow it. A batch leaves when it is full, and with
// each heartbeat and commit notice, so it needs no timer. Safety depends on none of this: to Raft,
// a deferred entry is like a slow message.
#include "raft_internal.h"

#define BATCH_LOG_PARTS 128u // a batch is so small a part of the log that no compaction takes it

// ---------------------------------------------------------------- the leader

void raft_choose_needed(struct raft *raft) { // the followers that get each entry at once
    const uint16_t own = raft->options.id;
    for (struct raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++) {
        uint32_t before = 1; // the leader
        for (uint32_t i = 0; i < raft->peer_count; i++)
            before += raft->peers[i].votes &&
                      (uint16_t)(raft->peers[i].id - own) < (uint16_t)(peer->id - own);
        peer->needed = peer->votes && before < raft->majority;
    }
}

static bool needed_have_acked(const struct raft *raft, uint64_t index, uint64_t context) {
    for (const struct raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
        if (peer->needed &&
            ((peer->match & peer->quorum_mask) < index || peer->context_acked < context))
            return false;
    return true;
}

static bool needed_are_prompt(const struct raft *raft) {
    return raft->deferral.prompt_acks == RAFT_PROMPT_ACKS;
}

// One entry or read is timed at a time.
static void time_acks(struct raft *raft) {
    struct raft_deferral *deferral = &raft->deferral;
    if (deferral->timed != 0) {
        bool late = raft->now_ns >= deferral->late_ns;
        if (late && needed_are_prompt(raft)) RAFT_COUNT(raft, LATE_ACKS);
        if (late) deferral->prompt_acks = 0;
        if (!needed_have_acked(raft, deferral->timed, deferral->timed_context)) return;
        if (!late && !needed_are_prompt(raft)) deferral->prompt_acks++;
    }
    deferral->timed_context = raft->read_first != raft->read_last ? raft->context_awaited : 0;
    deferral->timed =
        needed_have_acked(raft, raft->log.last, deferral->timed_context) ? 0 : raft->log.last;
    deferral->late_ns = raft->now_ns + raft->options.late_ns;
}

void raft_time_acks(struct raft *raft) {
    time_acks(raft);
    if (raft_commands(raft, raft->commit, raft->log.last) > 1) raft->deferral.prompt_acks = 0;
}

uint64_t raft_ack_deadline_ns(const struct raft *raft) {
    return raft->deferral.timed != 0 && needed_are_prompt(raft) ? raft->deferral.late_ns
                                                                : UINT64_MAX;
}

// A transfer of leadership and a change of members may wait for any follower. A silent follower may
// have restarted, so its last reply no longer says whether it can defer.
bool raft_defers(const struct raft *raft, const struct raft_peer *peer) {
    return peer->deferrable && !peer->needed && needed_are_prompt(raft) && !peer->recovering &&
           raft->now_ns - peer->heard_ns <= raft->options.election_ns && raft->transferee == 0 &&
           raft_members_committed(raft);
}

uint64_t raft_deferral_end_ns(const struct raft *raft, const struct raft_peer *peer) {
    return raft_defers(raft, peer) ? peer->heard_ns + raft->options.election_ns + 1 : UINT64_MAX;
}

static bool batch_is_full(const struct raft *raft, const struct raft_peer *peer) {
    return raft_commands(raft, peer->next - 1, raft->log.last) >= RAFT_BATCH_COMMANDS ||
           raft_log_share(&raft->log, peer->next - 1, BATCH_LOG_PARTS) > 0;
}

// If the window takes only a part of a batch, the rest follows as soon as it can.
bool raft_hold_batch(struct raft *raft, struct raft_peer *peer) {
    bool holds = peer->next > peer->released && peer->next <= raft->log.last &&
                 peer->context_sent >= raft->context_for_all && raft_defers(raft, peer) &&
                 !batch_is_full(raft, peer);
    if (holds && !peer->held) RAFT_COUNT(raft, BATCHES_DEFERRED);
    if (!holds) peer->released = raft->log.last;
    return peer->held = holds;
}

// ---------------------------------------------------------------- a follower

// A client waits for the batch that the leader may hold, so the leader is told at once.
void raft_on_deferrable(struct raft *raft, bool deferrable) {
    if (!deferrable && raft->role == WIRE_ROLE_FOLLOWER && raft->leader != 0)
        raft->reply_owed = true;
    raft->deferral.allowed = deferrable;
}

bool raft_is_deferrable(const struct raft *raft) {
    return raft->deferral.allowed;
}

bool raft_is_deferred(const struct raft *raft) {
    return raft->deferral.told && raft->deferral.allowed && raft->role == WIRE_ROLE_FOLLOWER &&
           raft->leader != 0 && raft->suspicion.overdue_ns == 0;
}
