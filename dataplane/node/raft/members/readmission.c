// Collects the answers to the hello exchange for verdict.c, and tells operators what this node
// waits for.
//
// "All nodes" are the voters of this node's table. A copy of a directory may have an old table, and then
// entries may have been committed by nodes that it does not know. But each change was committed by a
// majority, so some voter of the old table has a newer one. Its voters have to answer as well.
#include "membership_internal.h"

static bool must_answer(const struct membership *membership, const struct peer *peer) {
    const struct wire_members *newer = hello_newer_table(membership);
    return member_votes(members_find(raft_members(membership->raft), peer->id)) ||
           (newer != NULL && member_votes(members_find(newer, peer->id)));
}

// Another table is no reason to wait if this node knows it, or if the other log is not newer than one
// whose table this node has. If both end alike, the other node has named its floor: equal logs have
// equal tables.
static uint16_t find_disagreement(const struct membership *membership,
                                  const struct wire_hello *said) {
    const struct wire_members *own = raft_members(membership->raft),
                              *newer = hello_newer_table(membership);
    const struct wire_members_message *other = &membership->hello_exchange.other;
    uint32_t hash = hello_hash(own), newer_hash = newer != NULL ? hello_hash(newer) : hash;
    if (said->cluster_uid != 0 && membership->core->cluster_uid != 0 &&
        said->cluster_uid != membership->core->cluster_uid)
        return WIRE_WAIT_CLUSTER_UID;
    if (said->members == 0 || said->members == hash || said->members == newer_hash)
        return WIRE_WAIT_NOTHING;
    if ((said->members ^ 1) == hash || (said->members ^ 1) == newer_hash) return WIRE_WAIT_ADDRESS;
    struct raft_log_end known = newer != NULL
                                    ? (struct raft_log_end){other->last_term, other->last_index}
                                    : hello_log_end(membership);
    bool lags =
        !raft_log_end_before(known, (struct raft_log_end){said->last_term, said->last_index});
    return lags && (own->version != 0 || newer != NULL) ? WIRE_WAIT_NOTHING : WIRE_WAIT_MEMBERS;
}

static void collect_answers(const struct membership *membership, struct readmission_facts *facts) {
    *facts = (struct readmission_facts){.disk = hello_own_disk(membership),
                                        .term = raft_term(membership->raft),
                                        .newest = hello_own_newest(membership),
                                        .table_known = hello_newer_table(membership) != NULL,
                                        .all_new = membership->core->options.all_new,
                                        .never_founds = membership->core->options.never_founds &&
                                                        !membership->hello_exchange.is_ordered};
    EACH_PEER(membership->comms, peer) {
        if (!must_answer(membership, peer)) continue;
        facts->answers[facts->count++] =
            (struct hello_answer){.id = peer->id,
                                  .fresh = hello_is_fresh(membership, peer),
                                  .disagreement = find_disagreement(membership, &peer->hello.said),
                                  .said = &peer->hello.said};
    }
}

bool readmit_if_due(struct membership *membership) {
    struct readmission_facts facts;
    if (membership->changes.removed || membership->core->restoring) return false;
    collect_answers(membership, &facts);
    const struct readmission verdict = readmission_verdict(&facts);
    if (!verdict.votes) return false;
    membership->hello_exchange.first_start = verdict.first_start;
    struct raft_event *event = raft_io_add_event(membership->io, RAFT_EVENT_READMITTED);
    event->readmitted.term = verdict.term;
    event->readmitted.last_term = verdict.newest.term;
    event->readmitted.last_index = verdict.newest.index;
    return true;
}

// ---------------------------------------------------------------- for operators

// What this node waits for: enum wire_wait.
static uint16_t find_wait(const struct membership *membership, const struct answer_counts *counts) {
    const struct wire_members *newer = hello_newer_table(membership);
    uint16_t disk = hello_own_disk(membership);
    uint32_t half = members_voters(newer != NULL ? newer : raft_members(membership->raft)) / 2;
    bool leaderless = raft_leader(membership->raft) == 0;
    if (membership->changes.removed) return WIRE_WAIT_REMOVED;
    if (leaderless && newer != NULL && members_find(newer, membership->core->options.id) == NULL)
        return WIRE_WAIT_JOIN;
    if (counts->odd != 0 && leaderless) return counts->disagreement;
    bool begins = raft_term(membership->raft) == 0; // the others have not yet said that they do too
    if (!raft_recovering(membership->raft))
        return leaderless && !begins && counts->silent == 0 && counts->whole < half
                   ? WIRE_WAIT_OPERATOR
               : repair_is_stuck(membership) ? WIRE_WAIT_ENTRIES
                                             : WIRE_WAIT_NOTHING;
    if (!leaderless || counts->whole > half) return WIRE_WAIT_LEADER;
    bool is_alone = counts->all == 0 && disk != WIRE_DISK_BLANK;
    if (counts->silent == 0 && (counts->with_data > 0 || counts->lost > 0 || is_alone))
        return WIRE_WAIT_OPERATOR;
    if (disk == WIRE_DISK_MOVED) return WIRE_WAIT_COPY;
    return disk == WIRE_DISK_BLANK && counts->with_data == 0 ? WIRE_WAIT_FIRST_START
                                                             : WIRE_WAIT_LEADER;
}

static uint32_t closed_ms(const struct membership *membership) {
    if (!raft_leader_ready(membership->raft)) return 0;
    uint64_t until_ns = machine_closed_until(membership->machine),
             time_ns = raft_time(membership->raft, membership->core->now_ns);
    if (until_ns <= time_ns) return 0;
    return (uint32_t)min_u64((until_ns - time_ns + MS_NS - 1) / MS_NS, UINT32_MAX);
}

void membership_health(const struct membership *membership, struct wire_health *health) {
    struct readmission_facts facts;
    collect_answers(membership, &facts);
    const struct answer_counts counts = readmission_count(&facts, false);
    uint32_t on = 0, lost = 0;
    *health = (struct wire_health){.cluster_uid = membership->core->cluster_uid,
                                   .disk = membership->hello_exchange.disk_id,
                                   .level = machine_level(membership->machine),
                                   .state = hello_own_disk(membership),
                                   .wait = find_wait(membership, &counts),
                                   .closed_ms = closed_ms(membership)};
    bool odd = counts.odd != 0 && health->wait == counts.disagreement;
    bool for_silent = !odd && health->wait != WIRE_WAIT_NOTHING &&
                      (health->wait < WIRE_WAIT_JOIN || health->wait == WIRE_WAIT_ENTRIES);
    if (odd) health->on[on++] = counts.odd;
    for (uint32_t i = 0; i < facts.count; i++) {
        uint16_t id = facts.answers[i].id;
        if (raft_peer_recovering(membership->raft, id) && lost < WIRE_HEALTH_NODES)
            health->lost[lost++] = id;
        if (for_silent && !facts.answers[i].fresh && on < WIRE_HEALTH_NODES) health->on[on++] = id;
    }
}
