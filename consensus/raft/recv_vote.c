// A node receives RequestVote or PreVote (thesis 3.4, 3.6.1, 9.6).
//
// As long as it hears from a leader, it does not help to replace it (4.2.3): it refuses PreVotes,
// and ignores a RequestVote, including its higher term. It grants a vote only when the vote is on
// disk.
#include "raft_internal.h"

void raft_answer_vote(struct raft *raft, uint16_t candidate, uint32_t flags, uint64_t term) {
    struct raft_message *reply = raft_send(raft, candidate, WIRE_VOTE_REPLY);
    if (reply == NULL) return; // the candidate asks again
    reply->flags = flags;
    reply->term = term;
}

static bool hears_leader(const struct raft *raft) {
    if (raft->role == WIRE_ROLE_LEADER || raft->now_ns < raft->promise_until_ns) return true;
    return raft->leader != 0 && raft->now_ns - raft->leader_heard_ns < raft->options.election_ns;
}

// Is the candidate's log at least as up to date as this node's (3.6.1)?
//
// A node with a stalled disk compares only the durable part of its log. The rest was never
// acknowledged, and must not block a candidate. But the candidate also needs the entries that this
// node has lost (its floor), and those that are known to be committed.
static bool up_to_date(const struct raft *raft, const struct raft_message *message) {
    uint64_t own_last = raft_disk_stalled(raft) ? raft->durable : raft->log.last;
    struct raft_log_end own = {raft_log_term(&raft->log, own_last), own_last};
    struct raft_log_end floor = {raft->floor_term, raft->floor_index};
    struct raft_log_end candidate = {message->vote.last_term, message->vote.last_index};
    return !raft_log_end_before(candidate, own) && !raft_log_end_before(candidate, floor) &&
           candidate.index >= raft->leader_commit;
}

static void recv_prevote(struct raft *raft, const struct raft_message *message) {
    bool granted = message->term > raft->term && !hears_leader(raft) && !raft->recovering &&
                   raft_hard_ready(raft) && up_to_date(raft, message);
    if (granted)
        raft_answer_vote(raft, message->peer, WIRE_VOTE_PREVOTE | WIRE_VOTE_GRANTED, message->term);
    else
        raft_answer_vote(raft, message->peer, WIRE_VOTE_PREVOTE, raft->term);
    if (raft->leader != 0 && !hears_leader(raft) && !up_to_date(raft, message))
        raft_overtake_candidate(raft);
}

void raft_recv_vote(struct raft *raft, const struct raft_message *message) {
    if (message->flags & WIRE_VOTE_PREVOTE) {
        recv_prevote(raft, message);
        raft_suspect_leader(raft, false);
        return;
    }
    if (message->term < raft->term) {
        raft_answer_vote(raft, message->peer, 0, raft->term);
        return;
    }
    // With WIRE_VOTE_TRANSFER, the leader itself has asked for this election (3.10).
    if (hears_leader(raft) && !(message->flags & WIRE_VOTE_TRANSFER)) {
        RAFT_COUNT(raft, STALE_MESSAGES);
        return;
    }
    if (message->term > raft->term) raft_become_follower(raft, message->term, 0);

    bool free_to_vote = raft->vote == 0 || raft->vote == message->peer;
    bool grant = free_to_vote && !raft->recovering && up_to_date(raft, message);
    if (!grant) {
        raft_answer_vote(raft, message->peer, 0, raft->term);
        return;
    }
    if (raft->vote == 0) raft_change_hard_state(raft, raft->term, message->peer);
    raft_reset_election_deadline(raft);
    if (raft_hard_ready(raft))
        raft_answer_vote(raft, message->peer, WIRE_VOTE_GRANTED, raft->term);
    else
        raft->vote_pending = message->peer;
}
