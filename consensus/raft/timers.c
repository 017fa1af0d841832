// Timers: what the core does because time has passed.
//
// Each timer is a deadline. raft_tick() acts when one has passed, and raft_wake_ns() tells the
// caller the earliest one. Heartbeats, commit notices and TimeoutNow are sent at the end of a step (replicate.c,
// leadership_transfer.c), but their deadlines are used here as well.
#include "conclave_random.h"
#include "raft_internal.h"

// ---------------------------------------------------------------- election timeouts

// The timeout is random (3.4), between `least_ns` and twice that. Short timeouts detect a dead
// leader soon. But an election needs disk writes, which sometimes take longer than the timeout. So
// `least_ns` doubles with each term that had no leader, until it is long enough for a usual write.
// For slower ones, see raft_resume_election().
void raft_reset_election_deadline(struct raft *raft) {
    uint64_t least_ns = raft->options.election_ns;
    for (uint64_t failed = raft->term - raft->last_led_term; failed > 0; failed--) {
        if (least_ns >= RAFT_ELECTION_NS_ENOUGH) break;
        least_ns *= 2;
    }
    raft->election_deadline_ns = raft->now_ns + least_ns + random_next(&raft->random) % least_ns;
}

struct raft_position raft_position_after(const struct raft *raft, uint16_t leader) {
    struct raft_position position = {.followers = 1};
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        uint16_t id = raft->peers[i].id;
        if (id == leader || !raft->peers[i].votes) continue;
        position.followers++;
        position.before += (uint16_t)(id - leader) < (uint16_t)(raft->options.id - leader);
    }
    return position;
}

// Followers of the same leader do not need random timeouts. Each has its own, in the order of the
// ids after the leader's, so they start elections one after the other and do not split the vote.
// Even the first waits a little longer than election_ns: by then the others, which may have got the
// last heartbeat slightly later, are free to vote.
static uint64_t follower_timeout_ns(const struct raft *raft, uint16_t leader) {
    uint64_t election_ns = raft->options.election_ns;
    const struct raft_position position = raft_position_after(raft, leader);
    return election_ns + election_ns / 16 + position.before * election_ns / position.followers;
}

// The first candidate in that order has missed entries, and may not be able to win. So the nodes
// that have them don't wait for their own timeouts, but they keep their order.
void raft_overtake_candidate(struct raft *raft) {
    uint64_t wait_ns = raft_position_after(raft, raft->leader).before * raft->options.election_ns /
                       RAFT_HURRY_PARTS;
    raft->election_deadline_ns = min_u64(raft->election_deadline_ns, raft->now_ns + wait_ns);
}

void raft_on_leader_message(struct raft *raft, uint16_t leader) {
    raft->leader = leader;
    raft->last_led_term = raft->term;
    raft->leader_heard_ns = raft->now_ns;
    raft->elections_delayed_ns = 0;
    raft->suspicion.overdue_ns = 0;
    if (raft->options.lease_reads)
        raft->promise_until_ns = raft->now_ns + raft->options.election_ns;
    raft->election_deadline_ns = raft->now_ns + follower_timeout_ns(raft, leader);
}

// ---------------------------------------------------------------- stalled disks and commits

// A leader's estimate of a commit is the time that its last one took. Before its first commit, it is
// the length of its election, which has needed writes too, or the time for which it has waited in
// vain when it last led. So slow disks cause a few elections, but no endless series.
static uint64_t slow_disk_allowance_ns(const struct raft *raft) {
    return RAFT_STALL_COMMITS * min_u64(raft->commit_takes_ns, RAFT_COMMIT_NS_MAX);
}

static uint64_t stalled_at_ns(const struct raft *raft, uint64_t progress_ns) {
    if (raft_is_alone(raft)) return UINT64_MAX; // no other node could lead
    return progress_ns + raft->options.election_ns * RAFT_STALL_TIMEOUTS + 1 +
           (raft->role == WIRE_ROLE_LEADER ? slow_disk_allowance_ns(raft) : 0);
}

static uint64_t disk_deadline_ns(const struct raft *raft) {
    return raft->durable < raft->log.last ? stalled_at_ns(raft, raft->disk_progress_ns)
                                          : UINT64_MAX;
}

// The commit may need a follower that is catching up. A new term would start its snapshot again.
static uint64_t commit_deadline_ns(const struct raft *raft) {
    if (raft->commit == raft->log.last) return UINT64_MAX;
    return stalled_at_ns(raft, max_u64(raft->commit_awaited_ns, raft->catch_up_ns));
}

bool raft_disk_stalled(const struct raft *raft) {
    return raft->now_ns >= disk_deadline_ns(raft);
}

static void step_down_after_stall(struct raft *raft) {
    if (raft->commit < raft->log.last)
        raft->commit_takes_ns = raft->now_ns - raft->commit_awaited_ns;
    raft_become_follower(raft, raft->term, 0);
}

// If the followers commit without the leader's disk, they can also do without the leader. A transfer
// stops proposals, so after one that has failed, the next one waits.
static uint64_t stall_transfer_ns(const struct raft *raft) {
    if (raft->commit <= raft->durable) return UINT64_MAX;
    uint64_t again_ns = raft->transferred_ns + 2 * raft->options.election_ns;
    uint64_t since_ns =
        raft->transferred_ns > raft->disk_progress_ns ? again_ns : raft->disk_progress_ns;
    return since_ns + raft->options.election_ns + slow_disk_allowance_ns(raft);
}

static bool stall_delays_election(struct raft *raft) { // lets nodes with working disks go first
    if (!raft_disk_stalled(raft)) return false;
    if (raft->elections_delayed_ns == 0) raft->elections_delayed_ns = raft->now_ns;
    return raft->now_ns - raft->elections_delayed_ns <
           raft->options.election_ns * RAFT_DELAY_TIMEOUTS;
}

// ---------------------------------------------------------------- pauses

// A node that has stood still could not hear anybody. If a hypervisor has stopped all nodes, nobody has even spoken. So the
// others and the disk get a moment to show that they work. A node that pauses again and again still acts in between.
void raft_resume(struct raft *raft, uint64_t now_ns) {
    RAFT_COUNT(raft, PAUSES);
    if (raft->now_ns < raft->resumed_until_ns) return;
    raft->resumed_until_ns = now_ns + raft->options.election_ns / 2;
    raft->election_deadline_ns = max_u64(raft->election_deadline_ns, raft->resumed_until_ns);
    raft->disk_progress_ns += now_ns - raft->now_ns;
    raft->commit_awaited_ns += now_ns - raft->now_ns;
    raft->catch_up_ns += now_ns - raft->now_ns;
}

// ---------------------------------------------------------------- acting

static uint64_t heard_ns(const struct raft_peer *peer) {
    return peer->heard_ns;
}

// CheckQuorum (6.2): when will no majority have replied for more than an election timeout?
static uint64_t quorum_deadline_ns(const struct raft *raft) {
    return max_u64(raft_majority_value(raft, raft->now_ns, heard_ns) + raft->options.election_ns +
                       1,
                   raft->resumed_until_ns);
}

static void tick_leader(struct raft *raft) {
    if (raft->now_ns >= quorum_deadline_ns(raft)) {
        RAFT_COUNT(raft, STEPPED_DOWN_QUORUM);
        raft_name_successor(raft);
        raft_become_follower(raft, raft->term, 0);
    } else if (raft_disk_stalled(raft)) {
        RAFT_COUNT(raft, STEPPED_DOWN_DISK);
        step_down_after_stall(raft);
    } else if (raft->now_ns >= commit_deadline_ns(raft)) {
        // Its log may be too long for the others, and would win the next election again.
        RAFT_COUNT(raft, STEPPED_DOWN_COMMIT);
        step_down_after_stall(raft);
        raft->election_deadline_ns += RAFT_YIELD_TIMEOUTS * raft->options.election_ns;
    } else if (raft->now_ns >= raft->transfer_deadline_ns) {
        raft_fail_transfer(raft);
    } else if (raft->now_ns >= stall_transfer_ns(raft)) {
        RAFT_COUNT(raft, TRANSFERS_DISK);
        raft->transferred_ns = raft->now_ns;
        raft_start_transfer(raft, 0);
    }
}

bool raft_could_campaign(const struct raft *raft) {
    return !raft->recovering && raft_may_lead(raft) && raft_hard_ready(raft) &&
           raft_log_reaches_floor(raft);
}

void raft_tick(struct raft *raft) {
    if (raft->role == WIRE_ROLE_LEADER) {
        tick_leader(raft);
    } else if (raft->now_ns >= raft->election_deadline_ns) {
        if (raft_could_campaign(raft) && !stall_delays_election(raft))
            raft_start_prevote(raft);
        else
            raft_postpone_election(raft);
    } else if (raft->now_ns >= raft->vote_resend_ns) {
        RAFT_COUNT(raft, VOTES_RESENT);
        raft_ask_for_votes(raft);
    }
}

uint64_t raft_wake_ns(const struct raft *raft) {
    if (raft->work_left) return 0;
    if (raft->role != WIRE_ROLE_LEADER)
        return min_u64(raft->election_deadline_ns, raft->vote_resend_ns);
    uint64_t wake_ns = min_u64(raft->heartbeat_due_ns, quorum_deadline_ns(raft));
    wake_ns = min_u64(wake_ns, min_u64(raft->notice_due_ns, disk_deadline_ns(raft)));
    wake_ns = min_u64(wake_ns, commit_deadline_ns(raft));
    for (const struct raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
        wake_ns = min_u64(wake_ns, min_u64(peer->loss.due_ns, raft_deferral_end_ns(raft, peer)));
    wake_ns = min_u64(wake_ns, min_u64(stall_transfer_ns(raft), raft_ack_deadline_ns(raft)));
    return min_u64(wake_ns, min_u64(raft->transfer_deadline_ns, raft->timeout_now_due_ns));
}
