// What the disk reports: log writes, hard states and snapshots that are durable.
//
// The report of a log write has the epoch of the log. If entries were truncated since the write
// began, the report does not count: other entries may now have the same indices.
#include "raft_internal.h"

void raft_change_hard_state(struct raft *raft, uint64_t term, uint16_t vote) {
    assert(term > raft->term || (term == raft->term && raft->vote == 0));
    raft->term = term;
    raft->vote = vote;
    raft->hard_sequence++;
    if (raft->effects != NULL) raft->effects->hard_state_changed = true;
}

void raft_on_hard_state_durable(struct raft *raft, uint64_t sequence) {
    if (sequence > raft->hard_sequence || sequence <= raft->hard_durable) {
        RAFT_COUNT(raft, STALE_DURABLE);
        return;
    }
    raft->hard_durable = sequence;
    if (!raft_hard_ready(raft)) return;
    if (raft->role == WIRE_ROLE_CANDIDATE) {
        raft_reset_election_deadline(raft); // the other nodes get the full time to answer
        raft_ask_for_votes(raft);
        raft_count_votes(raft);
    }
    if (raft->vote_pending != 0 && raft->vote_pending == raft->vote) {
        raft_answer_vote(raft, raft->vote, WIRE_VOTE_GRANTED, raft->term);
        if (raft->leader == 0) raft_reset_election_deadline(raft); // likewise for the candidate
    }
    raft->vote_pending = 0;
}

void raft_on_durable(struct raft *raft, uint64_t index, uint64_t term, uint64_t epoch) {
    bool known = index <= raft->log.last && index < raft->persist_next;
    if (epoch != raft->epoch || !known || raft_log_term(&raft->log, index) != term) {
        RAFT_COUNT(raft, STALE_DURABLE);
        return;
    }
    if (index <= raft->durable) return;
    raft->durable = index;
    raft->disk_progress_ns = raft->now_ns;
}

void raft_on_compact(struct raft *raft, uint64_t index, const struct raft_keep *keep) {
    // Number 8 in raft.h: the snapshot may only replace entries that are on this node's disk.
    uint64_t limit = raft->commit < raft->durable ? raft->commit : raft->durable;
    if (index > limit) index = limit;
    if (index < raft->log.first) return;
    raft_keep_backlog(raft, index, keep);
    raft_members_compact(raft, index);
    raft_log_compact(&raft->log, index);
}

void raft_on_snapshot_sent(struct raft *raft, uint16_t id, uint64_t index) {
    struct raft_peer *peer = raft_peer_by_id(raft, id);
    if (raft->role != WIRE_ROLE_LEADER || peer == NULL || peer->state != RAFT_PEER_SNAPSHOT ||
        index > raft->log.last)
        return;
    // This is no acknowledgement: a peer also reports a snapshot as received if it has its entries
    // only in memory. The reply to the probe says what is on its disk.
    peer->next = (index > peer->match ? index : peer->match) + 1;
    peer->state = RAFT_PEER_PROBE;
    peer->probe_sent = false;
}

void raft_on_snapshot_installed(struct raft *raft, const struct raft_event *event) {
    uint64_t index = event->snapshot.index, term = event->snapshot.term;
    if (index <= raft->commit) {
        RAFT_COUNT(raft, STALE_DURABLE); // an old snapshot must not replace a newer log
        return;
    }
    // Meanwhile the entries may have arrived by AppendEntries, and this node may even lead.
    if (raft_meet_snapshot(raft, index, term)) return;
    assert(raft->role != WIRE_ROLE_LEADER && "a leader's log holds all that is committed");
    if (raft->role != WIRE_ROLE_FOLLOWER) raft_become_follower(raft, raft->term, 0);
    raft_log_reset(&raft->log, index, term, event->snapshot.time_ns);
    raft_members_reset(raft, event->snapshot.members_follow);
    raft->commit = index;
    raft->durable = index;
    raft->disk_progress_ns = raft->last_entry_ns = raft->now_ns;
    raft->persist_next = index + 1;
    raft->leader_match = index;
    raft->match_reported = 0;
    raft->reply_owed = true;
    raft->epoch++;
}
