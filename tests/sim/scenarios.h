// The list of all scenarios (scenario.h), by file. Each is named after the bug that it detects.
#ifndef CONCLAVE_SIM_SCENARIOS_H
#define CONCLAVE_SIM_SCENARIOS_H

#include "scenario.h"

// clang-format off
// scenario_raft.c
void play_commit_older_term(struct scenario *s);
void play_vote_before_durable(struct scenario *s);
void play_leader_counts_itself(struct scenario *s);
void play_commit_beyond_append(struct scenario *s);
void play_stale_append_truncates(struct scenario *s);
void play_match_goes_back(struct scenario *s);
void play_append_aba(struct scenario *s);
#define SCENARIOS_RAFT \
    {"commit-older-term", "only entries of the leader's own term are committed by counting", play_commit_older_term}, \
    {"vote-before-durable", "a vote is sent only when it is on disk, so each term has one leader", play_vote_before_durable}, \
    {"leader-counts-itself", "the leader counts its own copy only when it is on disk", play_leader_counts_itself}, \
    {"commit-beyond-append", "a follower commits only what the append shows to be in the leader's log", play_commit_beyond_append}, \
    {"stale-append-truncates", "a late append truncates nothing", play_stale_append_truncates}, \
    {"match-goes-back", "a late acknowledgement takes nothing back", play_match_goes_back}, \
    {"append-aba", "a write from before a truncation does not make later entries durable", play_append_aba}

// scenario_links.c
void play_prevote_checkquorum_deadlock(struct scenario *s);
void play_partial_partition(struct scenario *s);
void play_one_way_link(struct scenario *s);
void play_quorumless_leader(struct scenario *s);
void play_narrow_path_deposes_leader(struct scenario *s);
void play_read_before_own_commit(struct scenario *s);
void play_read_context_reused(struct scenario *s);
void play_vote_misdelivered(struct scenario *s);
void play_channel_misdelivered(struct scenario *s);
void play_handshake_misdelivered(struct scenario *s);
void play_question_misdelivered(struct scenario *s);
#define SCENARIOS_READ \
    {"vote-misdelivered", "a vote that reaches another candidate does not count", play_vote_misdelivered}, \
    {"channel-misdelivered", "a node opens only the frames that were meant for it", play_channel_misdelivered}, \
    {"handshake-misdelivered", "a node takes a ticket only from the node that it has called", play_handshake_misdelivered}, \
    {"question-misdelivered", "a node does not take what another one has acknowledged for its own", play_question_misdelivered}, \
    {"prevote-checkquorum-deadlock", "a node with a higher term and an older log joins again", play_prevote_checkquorum_deadlock}, \
    {"partial-partition", "with one of three links cut, the leader stays", play_partial_partition}, \
    {"one-way-link", "a node that cannot hear the leader does not raise its term", play_one_way_link}, \
    {"quorumless-leader", "a leader that hears no other node steps down, even if its heartbeats arrive", play_quorumless_leader}, \
    {"narrow-path-deposes-leader", "a leader finds narrow paths within its election timeout", play_narrow_path_deposes_leader}, \
    {"read-before-own-commit", "a new leader's reads wait until it knows what was committed", play_read_before_own_commit}, \
    {"read-context-reused", "only replies to later messages confirm a read", play_read_context_reused}

// scenario_access.c
void play_old_stamp_hides_events(struct scenario *s);
void play_old_stamp_is_denied(struct scenario *s);
#define SCENARIOS_ACCESS \
    {"old-stamp-hides-events", "a watch never passes over an event because its stamp or its role has changed", play_old_stamp_hides_events}, \
    {"old-stamp-is-denied", "a revocation fails no request of credentials that it does not cover", play_old_stamp_is_denied}

// scenario_revocation.c
void play_old_leader_denies(struct scenario *s);
void play_follower_denies_too_soon(struct scenario *s);
void play_revoked_reads_members(struct scenario *s);
void play_new_leader_drops_stamp(struct scenario *s);
void play_new_leader_misses_revocation(struct scenario *s);
void play_follower_misses_revocation(struct scenario *s);
void play_revoked_administrator_watches(struct scenario *s);
void play_follower_stores_revocation(struct scenario *s);
#define SCENARIOS_REVOCATION \
    {"follower-stores-revocation", "a follower that has not applied a stored revocation passes on nothing of an administrator", play_follower_stores_revocation}, \
    {"revoked-administrator-watches", "an administrator's waiting watch gets no event after the revocation", play_revoked_administrator_watches}, \
    {"new-leader-drops-stamp", "a restarted leader checks the requests that followers pass on", play_new_leader_drops_stamp}, \
    {"new-leader-misses-revocation", "a restarted leader does not serve a revoked administrator", play_new_leader_misses_revocation}, \
    {"follower-misses-revocation", "nor does it through a follower that lags", play_follower_misses_revocation}, \
    {"old-leader-denies", "a leader that hands over denies nothing", play_old_leader_denies}, \
    {"follower-denies-too-soon", "a follower that is behind a watch's revision does not deny it", play_follower_denies_too_soon}, \
    {"revoked-reads-members", "a revoked client can find the leader, but does not get the table of members", play_revoked_reads_members}

// scenario_operator.c
void play_late_denial_is_checked_wrongly(struct scenario *s);
void play_denial_between_steps(struct scenario *s);
void play_new_credentials_go_unused(struct scenario *s);
#define SCENARIOS_OPERATOR \
    {"late-denial-is-misread", "the ledger checks a denial against the first copy of its request, however many others follow", play_late_denial_is_checked_wrongly}, \
    {"denial-between-steps", "the ledger sees a node that lags", play_denial_between_steps}, \
    {"new-credentials-go-unused", "a simulated client repeats its denied requests as soon as it has new credentials", play_new_credentials_go_unused}

// scenario_lists.c
void play_list_takes_few_round_trips(struct scenario *s);
void play_large_value_takes_few_round_trips(struct scenario *s);
void play_list_outlasts_writers_and_losses(struct scenario *s);
void play_many_frames_need_a_proof(struct scenario *s);
#define SCENARIOS_LISTS \
    {"list-takes-many-round-trips", "a list of 1,000 keys takes 4 round trips", play_list_takes_few_round_trips}, \
    {"value-takes-many-round-trips", "a large value comes in answers of many frames", play_large_value_takes_few_round_trips}, \
    {"list-mixes-transactions", "a list is one revision, whatever is written or lost meanwhile", play_list_outlasts_writers_and_losses}, \
    {"list-floods-forged-address", "an address without a proof gets one frame for a request", play_many_frames_need_a_proof}

// scenario_watch.c
void play_others_end_idle_watch(struct scenario *s);
void play_notice_to_old_channel(struct scenario *s);
#define SCENARIOS_WATCH \
    {"others-end-idle-watch", "a watch needs only its own events from the history", play_others_end_idle_watch}, \
    {"notice-to-old-channel", "a holder hears of a loss at once, whichever channel it has by then", play_notice_to_old_channel}

// scenario_keys.c
void play_removed_node_is_expelled(struct scenario *s);
void play_late_node_ticket_ends(struct scenario *s);
void play_late_theft_opens_no_member(struct scenario *s);
void play_tickets_survive_power_cut(struct scenario *s);
void play_dropped_authority_ends(struct scenario *s);
void play_only_voter_waits_for_keys(struct scenario *s);
void play_uncertified_waits_for_keys(struct scenario *s);
#define SCENARIOS_KEYS \
    {"only-voter-waits-for-keys", "the only voter does not wait for a member to open its file", play_only_voter_waits_for_keys}, \
    {"uncertified-waits-for-keys", "nor does a node whose certificate was taken out", play_uncertified_waits_for_keys}, \
    {"removed-node-is-expelled", "neither a removed node nor a thief with its files gets in", play_removed_node_is_expelled}, \
    {"late-node-ticket-ends", "a removed node's ticket ends when its issuer learns of the removal", play_late_node_ticket_ends}, \
    {"late-theft-opens-no-member", "no member accepts a key that a node has made after its removal", play_late_theft_opens_no_member}, \
    {"tickets-survive-power-cut", "after a restart of all nodes, a client needs no handshake", play_tickets_survive_power_cut}, \
    {"dropped-authority-ends", "the tickets of an authority end when the nodes no longer trust it", play_dropped_authority_ends}

// scenario_snapshot.c
void play_snapshot_conflict(struct scenario *s);
void play_older_snapshot(struct scenario *s);
void play_snapshot_index_back(struct scenario *s);
void play_applied_apart(struct scenario *s);
void play_snapshots_in_turn(struct scenario *s);
void play_snapshot_too_long(struct scenario *s);
void play_adopted_merge(struct scenario *s);
void play_adopted_merge_restart(struct scenario *s);
void play_own_merge_restart(struct scenario *s);
void play_own_merge_on_tight_disk(struct scenario *s);
void play_backup_fills_disk(struct scenario *s);
void play_full_until_installed(struct scenario *s);
void play_token_reuse_restore(struct scenario *s);
#define SCENARIOS_SNAPSHOT \
    {"snapshot-conflict", "a snapshot replaces a log that contradicts it", play_snapshot_conflict}, \
    {"older-snapshot", "an older snapshot removes nothing of a newer log", play_older_snapshot}, \
    {"snapshot-index-back", "the newest snapshot is never replaced by an older one", play_snapshot_index_back}, \
    {"applied-apart", "a snapshot's index is that of its state", play_applied_apart}, \
    {"snapshots-in-turn", "followers get their snapshots side by side", play_snapshots_in_turn}, \
    {"snapshot-too-long", "a full disk gets a snapshot that fits", play_snapshot_too_long}, \
    {"adopted-merge", "a full disk does not continue a leader's merge", play_adopted_merge}, \
    {"adopted-merge-restart", "a restart does not hide a leader's merge", play_adopted_merge_restart}, \
    {"own-merge-restart", "a merge keeps its room over a restart", play_own_merge_restart}, \
    {"own-merge-on-tight-disk", "a restarted node ends its merge in the room that is left", play_own_merge_on_tight_disk}, \
    {"backup-fills-disk", "a full file ends the wait for a backup", play_backup_fills_disk}, \
    {"full-until-installed", "a stored snapshot ends a full disk", play_full_until_installed}, \
    {"token-reuse-restore", "tokens rise over a restore from a snapshot", play_token_reuse_restore}

// scenario_wal.c
void play_wal_directory_fsync(struct scenario *s);
void play_torn_tail_boots(struct scenario *s);
void play_damage_is_no_crash(struct scenario *s);
void play_damaged_mark_hides_loss(struct scenario *s);
void play_damaged_mark_alone(struct scenario *s);
void play_late_write_lands(struct scenario *s);
void play_remnants_not_offered(struct scenario *s);
void play_fsync_failure(struct scenario *s);
void play_single_vote_copy(struct scenario *s);
void play_full_log_behind_window(struct scenario *s);
#define SCENARIOS_WAL \
    {"full-log-behind-window", "a new leader's first entry reaches a follower whose log on disk is full", play_full_log_behind_window}, \
    {"wal-directory-fsync", "after a power failure, acknowledged files still have their names", play_wal_directory_fsync}, \
    {"torn-tail-boots", "a node starts after a torn write, with all acknowledged entries", play_torn_tail_boots}, \
    {"damage-is-no-crash", "a node with a damaged log does not help to elect a leader without acknowledged entries", play_damage_is_no_crash}, \
    {"damaged-mark-hides-loss", "nor does it if the evidence in log-end is damaged too", play_damaged_mark_hides_loss}, \
    {"damaged-mark-alone", "a single node goes on with a damaged copy of log-end", play_damaged_mark_alone}, \
    {"late-write-lands", "a node waits for the writes of its killed predecessor", play_late_write_lands}, \
    {"remnants-not-offered", "logs with several damaged places each repair each other", play_remnants_not_offered}, \
    {"fsync-failure", "a failed write is never acknowledged", play_fsync_failure}, \
    {"single-vote-copy", "a vote survives damage to one of its two copies", play_single_vote_copy}

// scenario_disks.c
void play_empty_disk_votes(struct scenario *s);
void play_old_copy_votes(struct scenario *s);
void play_restored_vote(struct scenario *s);
void play_set_back_in_place(struct scenario *s);
void play_two_emptied(struct scenario *s);
void play_first_start_of_two(struct scenario *s);
void play_recovered_by_a_deposed_leader(struct scenario *s);
void play_former_vote_elects(struct scenario *s);
void play_moved_when_young(struct scenario *s);
void play_damage_in_two_places(struct scenario *s);
void play_damage_and_a_short_log(struct scenario *s);
#define SCENARIOS_DISKS \
    {"empty-disk-votes", "a node with an empty disk does not help to lose acknowledged data", play_empty_disk_votes}, \
    {"old-copy-votes", "a node whose directory is an old copy does not either", play_old_copy_votes}, \
    {"restored-vote", "a node with a restored directory does not vote twice in a term", play_restored_vote}, \
    {"set-back-in-place", "another node notices that a disk was set back in time", play_set_back_in_place}, \
    {"two-emptied", "a majority of empty disks does not start a new cluster beside a node with data", play_two_emptied}, \
    {"first-start-of-two", "a cluster starts when all its nodes are there", play_first_start_of_two}, \
    {"recovered-by-a-deposed-leader", "a former leader cannot declare a node recovered", play_recovered_by_a_deposed_leader}, \
    {"former-vote-elects", "a vote from a replaced disk does not count later", play_former_vote_elects}, \
    {"moved-when-young", "a cluster starts on copies of its disks, even if a node has no entry yet", play_moved_when_young}, \
    {"damage-in-two-places", "two nodes with damage in different places and a healthy one form a cluster", play_damage_in_two_places}, \
    {"damage-and-a-short-log", "they also do with a node that lacks the newest entries", play_damage_and_a_short_log}

// scenario_write_budget.c
void play_limited_disk_stalls(struct scenario *s);
void play_write_budget_given(struct scenario *s);
void play_stalls_leave_no_budget(struct scenario *s);
#define SCENARIOS_WRITE_BUDGET \
    {"limited-disk-stalls", "without a budget, a limited disk delays many requests", \
     play_limited_disk_stalls}, \
    {"write-budget-given", "a configured budget avoids that", play_write_budget_given}, \
    {"stalls-leave-no-budget", "nodes that had stalls hold no write back", \
     play_stalls_leave_no_budget}

// scenario_set_back.c
void play_leader_set_back(struct scenario *s);
void play_restarted_node_detects_rollback(struct scenario *s);
void play_set_back_among_few_writes(struct scenario *s);
void play_set_back_follows_old_leader(struct scenario *s);
void play_seed_node_of_five(struct scenario *s);
void play_set_back_while_idle(struct scenario *s);
void play_set_back_before_cluster_uid(struct scenario *s);
#define SCENARIOS_SET_BACK \
    {"set-back-before-uid", "a snapshot from before the first entry does not vote unasked", play_set_back_before_cluster_uid}, \
    {"set-back-while-idle", "in an idle cluster, a snapshot that is two seconds old is noticed", play_set_back_while_idle}, \
    {"seed-node-of-five", "a restored cluster starts in whatever order its empty nodes hear each other", play_seed_node_of_five}, \
    {"leader-set-back", "another node notices that a leader's machine was put back", play_leader_set_back}, \
    {"rollback-after-restart", "a node that has restarted notices it too", play_restarted_node_detects_rollback}, \
    {"set-back-among-few-writes", "ticks record what the nodes have, however few the writes are", play_set_back_among_few_writes}, \
    {"set-back-follows-old-leader", "a machine that was put back does not help a former leader to commit", play_set_back_follows_old_leader}

// scenario_lock.c
void play_grant_to_dead_waiter(struct scenario *s);
void play_stalled_expiry(struct scenario *s);
void play_ttl_reset_on_election(struct scenario *s);
void play_short_lived_leaders(struct scenario *s);
void play_token_reuse_delete(struct scenario *s);
void play_duplicate_request(struct scenario *s);
void play_late_cancel(struct scenario *s);
void play_dead_waiter(struct scenario *s);
void play_queue_order(struct scenario *s);
#define SCENARIOS_LOCK \
    {"grant-to-dead-waiter", "a lock is never granted to a waiter whose lease has expired", play_grant_to_dead_waiter}, \
    {"stalled-expiry", "a late expiry does not end a lease that was renewed meanwhile", play_stalled_expiry}, \
    {"ttl-reset-on-election", "elections do not extend leases for ever", play_ttl_reset_on_election}, \
    {"short-lived-leaders", "leaders that fail soon do not stop cluster time", play_short_lived_leaders}, \
    {"token-reuse-delete", "tokens rise when a lock was deleted", play_token_reuse_delete}, \
    {"duplicate-request", "a repeated request is answered again, but not executed again", play_duplicate_request}, \
    {"late-cancel", "a late cancellation does not take the lock from its holder", play_late_cancel}, \
    {"dead-waiter", "a waiter whose lease has ended leaves the queue", play_dead_waiter}, \
    {"queue-order", "the client that asked first gets the lock first", play_queue_order}

// scenario_service.c
void play_cancel_against_grant(struct scenario *s);
void play_writer_in_turn(struct scenario *s);
void play_permits(struct scenario *s);
void play_all_or_none(struct scenario *s);
void play_lock_delay(struct scenario *s);
void play_preempted_leader(struct scenario *s);
void play_taken_unheard(struct scenario *s);
void play_read_ahead_of_the_log(struct scenario *s);
void play_pausable_lease(struct scenario *s);
void play_unequal_logs(struct scenario *s);
void play_stalled_followers(struct scenario *s);
void play_stalled_single_node(struct scenario *s);
void play_ephemeral_key(struct scenario *s);
void play_retried_transaction(struct scenario *s);
void play_watch_over_reconnect(struct scenario *s);
void play_limits_raised(struct scenario *s);
void play_limits_of_long_ago(struct scenario *s);
#define SCENARIOS_SERVICE \
    {"cancel-against-grant", "a late cancellation leaves the grant, and reports it", play_cancel_against_grant}, \
    {"writer-in-turn", "later readers do not overtake a waiting writer", play_writer_in_turn}, \
    {"permits", "a semaphore never grants more permits than it has", play_permits}, \
    {"all-or-none", "a client gets all of several locks, or none", play_all_or_none}, \
    {"lock-delay", "a lock that was lost with its lease stays closed for its lock-delay, under any leader", play_lock_delay}, \
    {"preempted-leader", "a preempted leader can no longer change its value", play_preempted_leader}, \
    {"taken-unheard", "a client learns with its next renewal that a grant was taken from it", play_taken_unheard}, \
    {"read-ahead-of-the-log", "a read does not report a revision whose changes it lacks", play_read_ahead_of_the_log}, \
    {"pausable-lease", "a pausable lease outlasts an outage", play_pausable_lease}, \
    {"unequal-logs", "a node with a larger log collects no more than the others can hold", play_unequal_logs}, \
    {"stalled-followers", "a pausable lease outlasts a stall of the followers' disks", play_stalled_followers}, \
    {"stalled-single-node", "and one of the only disk, while others keep writing", play_stalled_single_node}, \
    {"ephemeral-key", "a key is deleted with its lease, and can be written again under a new one", play_ephemeral_key}, \
    {"retried-transaction", "a repeated transaction counts once, and gets the same answer", play_retried_transaction}, \
    {"watch-over-reconnect", "a watch that moves to another node reports each event once and in order", play_watch_over_reconnect}, \
    {"limits-raised", "the cluster gets larger tables only when all nodes have them", play_limits_raised}, \
    {"limits-of-long-ago", "a node that is down does not count as one with larger tables", play_limits_of_long_ago}

// scenario_recovery.c
void play_lost_request_waits(struct scenario *s);
void play_copies_without_loss(struct scenario *s);
void play_client_oversleeps_election(struct scenario *s);
void play_grant_waits_for_poll(struct scenario *s);
void play_sealed_grant_waits_for_poll(struct scenario *s);
void play_grant_finds_no_address(struct scenario *s);
void play_notice_waits_for_renewal(struct scenario *s);
void play_event_overtakes_reply(struct scenario *s);
void play_waiter_keeps_polling(struct scenario *s);
void play_event_is_given_up(struct scenario *s);
void play_relayed_waiter_stops_polling(struct scenario *s);
void play_subscription_of_many_lapses(struct scenario *s);
void play_child_does_not_subscribe(struct scenario *s);
void play_all_nodes_forget_subscribers(struct scenario *s);
void play_only_node_forgets_subscribers(struct scenario *s);
void play_crowd_misses_leader(struct scenario *s);
#define SCENARIOS_RECOVERY \
    {"lost-request-waits", "a lost request or reply costs a few round trips", \
     play_lost_request_waits}, \
    {"copies-without-loss", "a slow leader gets copies of less than 1 % of the requests", \
     play_copies_without_loss}, \
    {"client-oversleeps-election", "a client is served as soon as a new leader is ready", \
     play_client_oversleeps_election}, \
    {"grant-waits-for-poll", \
     "a waiter gets its lock at once after a lost event or a new leader", \
     play_grant_waits_for_poll}, \
    {"sealed-grant-waits-for-poll", "so does a waiter in a secure cluster", \
     play_sealed_grant_waits_for_poll}, \
    {"grant-finds-no-address", "a new leader keeps a grant until the lease is renewed", \
     play_grant_finds_no_address}, \
    {"notice-waits-for-renewal", "so does a holder hear of a recall and of a loss", \
     play_notice_waits_for_renewal}, \
    {"event-overtakes-reply", "an event that comes before its reply is not missed", \
     play_event_overtakes_reply}, \
    {"waiter-keeps-polling", "a subscriber hardly polls, and gets each event once", \
     play_waiter_keeps_polling}, \
    {"event-is-given-up", "a client polls after the leader has given an event up", \
     play_event_is_given_up}, \
    {"relayed-waiter-stops-polling", "a waiter that can't reach the leader polls every second", \
     play_relayed_waiter_stops_polling}, \
    {"subscription-of-many-lapses", "many waiters stay subscribed without a lease of their own", \
     play_subscription_of_many_lapses}, \
    {"child-does-not-subscribe", "a child of fork() subscribes at once", \
     play_child_does_not_subscribe}, \
    {"all-nodes-forget-subscribers", "a waiter notices a restart of all nodes within a second", \
     play_all_nodes_forget_subscribers}, \
    {"only-node-forgets-subscribers", \
     "a waiter finds out within a second that its only node has restarted", \
     play_only_node_forgets_subscribers}, \
    {"crowd-misses-leader", "a follower tells a thousand clients of the new leader", \
     play_crowd_misses_leader}

// scenario_engine.c
void play_release_overtaken(struct scenario *s);
void play_late_grant(struct scenario *s);
void play_late_put_after_restore(struct scenario *s);
void play_relay_begins_late(struct scenario *s);
void play_idle_client_loses_cluster(struct scenario *s);
void play_watch_stays_with_one_node(struct scenario *s);
void play_emptied_node_tells_level(struct scenario *s);
#define SCENARIOS_ENGINE \
    {"emptied-node-tells-level", "a client still asks for the members after an emptied node has answered", play_emptied_node_tells_level}, \
    {"watch-stays-with-one-node", "a watch returns to nodes that were silent", play_watch_stays_with_one_node}, \
    {"idle-client-loses-cluster", "a client with a watch or a lease follows nodes that move one after the other", play_idle_client_loses_cluster}, \
    {"relay-begins-late", "a follower passes requests on soon after 300 ms, with any number of nodes", play_relay_begins_late}, \
    {"late-put-after-restore", "a restored state still refuses a change that was given up before it", play_late_put_after_restore}, \
    {"late-grant", "a lock does not stay held after its acquire has ended as unknown", play_late_grant}, \
    {"release-overtaken", "a client that acquires a lock while it releases it gets a new grant", play_release_overtaken}

// scenario_handover.c
void play_transfer_to_learner(struct scenario *s);
void play_transfer_never_times_out(struct scenario *s);
void play_lease_survives_handover(struct scenario *s);
#define SCENARIOS_HANDOVER \
    {"transfer-to-learner", "leadership is not transferred to a node that may not vote", play_transfer_to_learner}, \
    {"transfer-never-times-out", "a leader goes on if the transferee does not take over", play_transfer_never_times_out}, \
    {"lease-survives-handover", "a leader that transfers leadership no longer answers reads by its lease", play_lease_survives_handover}
// scenario_ranks.c
void play_lead_returns(struct scenario *s);
void play_best_healthy_node_leads(struct scenario *s);
void play_crashing_node_draws_lead(struct scenario *s);
void play_restarting_node_draws_lead(struct scenario *s);
void play_slow_node_draws_lead(struct scenario *s);
void play_full_node_draws_lead(struct scenario *s);
void play_lossy_node_draws_lead(struct scenario *s);
void play_refilling_node_draws_lead(struct scenario *s);
void play_failed_transfer_repeats(struct scenario *s);
void play_rank_overrides_operator(struct scenario *s);
void play_rank_follows_replacement(struct scenario *s);
void play_rank_interrupts_backup(struct scenario *s);
void play_stop_ignores_ranks(struct scenario *s);
#define SCENARIOS_RANKS \
    {"lead-returns", \
     "the lead returns to the best node, and no request fails", \
     play_lead_returns}, \
    {"best-healthy-node-leads", \
     "the next rank leads while the best node is down, and equal ranks do not compete", \
     play_best_healthy_node_leads}, \
    {"crashing-node-draws-lead", \
     "a ranked node that keeps crashing gets the lead ever more rarely", \
     play_crashing_node_draws_lead}, \
    {"restarting-node-draws-lead", \
     "a ranked node that restarts between two heartbeats does not get the lead", \
     play_restarting_node_draws_lead}, \
    {"slow-node-draws-lead", \
     "a ranked node with a slow disk does not get the lead", \
     play_slow_node_draws_lead}, \
    {"full-node-draws-lead", \
     "a ranked node with a full disk does not get the lead", \
     play_full_node_draws_lead}, \
    {"lossy-node-draws-lead", \
     "a ranked node with a lossy or missing link does not get the lead", \
     play_lossy_node_draws_lead}, \
    {"refilling-node-draws-lead", \
     "a ranked node does not get the lead while it refills or declines", \
     play_refilling_node_draws_lead}, \
    {"failed-transfer-repeats", \
     "transfers to a node that cannot win an election become rare", \
     play_failed_transfer_repeats}, \
    {"rank-overrides-operator", \
     "a leader that an operator has chosen stays until the better node restarts", \
     play_rank_overrides_operator}, \
    {"rank-follows-replacement", \
     "a ranked learner waits for its vote, and a successor inherits the rank", \
     play_rank_follows_replacement}, \
    {"rank-interrupts-backup", \
     "the lead waits for a backup, but not for ever", \
     play_rank_interrupts_backup}, \
    {"stop-ignores-ranks", \
     "a leader that stops hands over to the best healthy node", \
     play_stop_ignores_ranks}
// scenario_loss.c
void play_lost_message_in_memory(struct scenario *s);
void play_lost_message_of_five(struct scenario *s);
void play_lost_message_sealed(struct scenario *s);
void play_slow_follower_gets_few_copies(struct scenario *s);
void play_full_line_gets_few_copies(struct scenario *s);
void play_lossy_link_is_reported(struct scenario *s);
void play_lost_prevote(struct scenario *s);
void play_lost_vote(struct scenario *s);
void play_lost_first_entry(struct scenario *s);
void play_first_candidate_lags(struct scenario *s);
#define SCENARIOS_LOSS \
    {"lost-message-in-memory", "a lost message between nodes costs a few round trips", \
     play_lost_message_in_memory}, \
    {"lost-message-of-five", "the same with five nodes and disks", \
     play_lost_message_of_five}, \
    {"lost-message-sealed", "the same in a secure cluster", \
     play_lost_message_sealed}, \
    {"slow-follower-gets-few-copies", \
     "without loss, under 1 % of the datagrams are early heartbeats", \
     play_slow_follower_gets_few_copies}, \
    {"full-line-gets-few-copies", "on a full line, an entry is sent only a few times", \
     play_full_line_gets_few_copies}, \
    {"lossy-link-is-reported", "a leader reports a link that loses datagrams in either direction", \
     play_lossy_link_is_reported}, \
    {"lost-prevote", "a lost PreVote hardly delays an election", \
     play_lost_prevote}, \
    {"lost-vote", "a lost vote hardly delays an election", \
     play_lost_vote}, \
    {"lost-first-entry", "a lost first entry hardly delays a new leader", \
     play_lost_first_entry}, \
    {"first-candidate-lags", "a follower with a newer log does not wait for its own timeout", \
     play_first_candidate_lags}
// scenario_deferral.c
void play_lone_read_asks_one_follower(struct scenario *s);
void play_needed_follower_pauses(struct scenario *s);
void play_watch_at_deferred_follower(struct scenario *s);
void play_crash_with_deferred_follower(struct scenario *s);
#define SCENARIOS_DEFERRAL \
    {"lone-read-asks-one-follower", \
     "a lone read takes four datagrams, and waits for no silent node", \
     play_lone_read_asks_one_follower}, \
    {"needed-follower-pauses", "a pause of the follower that gets each entry delays one request", \
     play_needed_follower_pauses}, \
    {"watch-at-deferred-follower", "a follower that serves clients gets each entry at once", \
     play_watch_at_deferred_follower}, \
    {"crash-with-deferred-follower", "the first candidate after a crash has the whole log", \
     play_crash_with_deferred_follower}
// scenario_members.c
void play_config_kept_at_truncation(struct scenario *s);
void play_removed_node_disrupts(struct scenario *s);
void play_removal_stops_cluster(struct scenario *s);
void play_replacement_corrected(struct scenario *s);
void play_unheard_node_becomes_whole(struct scenario *s);
void play_copies_with_old_table(struct scenario *s);
void play_copies_with_lagging_table(struct scenario *s);
void play_copy_takes_address(struct scenario *s);
void play_deaf_leader_stays(struct scenario *s);
void play_stalled_leader_stays(struct scenario *s);
void play_narrow_path_after_restart(struct scenario *s);
void play_limit_outlasts_full_disk(struct scenario *s);
void play_limit_of_another_leader(struct scenario *s);
void play_moved_with_lost_removal(struct scenario *s);
void play_limit_applied_after_election(struct scenario *s);
void play_damage_hides_second_voter(struct scenario *s);
void play_damage_hides_third_voter(struct scenario *s);
void play_seed_node_refuses_new_voter(struct scenario *s);
void play_equal_sums_hide_table(struct scenario *s);
void play_damaged_node_has_old_list(struct scenario *s);
void play_first_member_has_old_list(struct scenario *s);
void play_moved_node_has_old_list(struct scenario *s);
void play_unlisted_removed_node_gets_in(struct scenario *s);
void play_own_removal_says_no_more(struct scenario *s);
void play_own_removal_raises_version(struct scenario *s);
#define SCENARIOS_MEMBERS \
    {"own-removal-raises-version", "a node that hears of its removal in a handshake keeps the version of its table", play_own_removal_raises_version}, \
    {"own-removal-says-no-more", "the rules take no other removal from a table that a removed node has made", play_own_removal_says_no_more}, \
    {"seed-node-refuses-new-voter", "a secure node with all its data needs no table to accept a new voter", play_seed_node_refuses_new_voter}, \
    {"equal-sums-hide-table", "a new node gets the table, whatever the sum of the ids in its list", play_equal_sums_hide_table}, \
    {"unlisted-removed-node-gets-in", "it accepts no node whose removal it has stored, or may have lost", play_unlisted_removed_node_gets_in}, \
    {"damaged-node-has-old-list", "a member that knows the table needs a new list only after damage", play_damaged_node_has_old_list}, \
    {"first-member-has-old-list", "a new list brings back a first member that never became whole", play_first_member_has_old_list}, \
    {"moved-node-has-old-list", "a new list brings back a moved node that knows no member", play_moved_node_has_old_list}, \
    {"damage-hides-second-voter", "a damaged node asks a voter that its cut log lacks", play_damage_hides_second_voter}, \
    {"damage-hides-third-voter", "so do two damaged nodes of three", play_damage_hides_third_voter}, \
    {"limit-applied-after-election", "a new leader lifts a limit that it commits itself", play_limit_applied_after_election}, \
    {"moved-with-lost-removal", "a removal that was never committed does not hide the leader", play_moved_with_lost_removal}, \
    {"limit-outlasts-full-disk", "a limit that takes effect late is lifted", play_limit_outlasts_full_disk}, \
    {"limit-of-another-leader", "a former leader that leads again lifts a limit", play_limit_of_another_leader}, \
    {"config-kept-at-truncation", "a table that is truncated no longer counts", play_config_kept_at_truncation}, \
    {"removed-node-disrupts", "a removed node learns it, and stops campaigning", play_removed_node_disrupts}, \
    {"removal-stops-cluster", "no change leaves the cluster without a working majority", play_removal_stops_cluster}, \
    {"replacement-corrected", "a voter waits for the successor of its successor, and ids that never ran stay free", play_replacement_corrected}, \
    {"unheard-node-becomes-whole", "a node is not whole while its id could be used again", play_unheard_node_becomes_whole}, \
    {"copies-with-old-table", "copied disks wait for the voters of the newest table", play_copies_with_old_table}, \
    {"copies-with-lagging-table", "copied disks do not wait for a node that only has an older table", play_copies_with_lagging_table}, \
    {"copy-takes-address", "a copied disk gets a new address only from an operator", play_copy_takes_address}, \
    {"deaf-leader-stays", "a leader that hears nobody is replaced within two timeouts", play_deaf_leader_stays}, \
    {"stalled-leader-stays", "a leader whose disk stalls is replaced within two timeouts", play_stalled_leader_stays}, \
    {"narrow-path-after-restart", "a narrow path is found before anything is committed", play_narrow_path_after_restart}
// clang-format on

#endif
