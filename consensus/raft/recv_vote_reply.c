// A candidate receives replies to RequestVote and PreVote.
#include "raft_internal.h"

void raft_recv_vote_reply(struct raft *raft, const struct raft_message *message) {
    struct raft_peer *peer = raft_peer_of_reply(raft, message);
    if (peer == NULL) return;
    bool prevote = (message->flags & WIRE_VOTE_PREVOTE) != 0;
    bool granted = (message->flags & WIRE_VOTE_GRANTED) != 0;
    if (!granted && message->term > raft->term) {
        raft_become_follower(raft, message->term, 0);
        return;
    }
    if (prevote && !granted && raft->role == WIRE_ROLE_FOLLOWER &&
        raft->leader != 0) { // see suspicion.c
        if (peer->id == raft->leader) raft->suspicion.overdue_ns = 0;
        return;
    }
    bool late =
        !prevote && granted && message->term == raft->term && raft->role == WIRE_ROLE_PRECANDIDATE;
    if (late) raft_resume_election(raft);
    enum wire_role asking = prevote ? WIRE_ROLE_PRECANDIDATE : WIRE_ROLE_CANDIDATE;
    // A granted PreVote has the term of the election that would follow.
    bool current = !granted || message->term == raft->term + (prevote ? 1 : 0);
    if (raft->role != asking || !current) {
        RAFT_COUNT(raft, STALE_MESSAGES);
        return;
    }
    peer->vote_answered = granted; // ask again after a refusal: the voter may lose its leader
    peer->vote_granted = granted;
    raft_count_votes(raft);
}
