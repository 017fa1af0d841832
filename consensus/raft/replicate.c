// The leader sends entries to its followers (thesis 3.5, 10.2).
//
// It sends them before they are on its own disk, and does not wait for replies: several messages
// can be in flight, up to the window. Entries that arrive while the window is full travel together
// later, so batching needs no timer.
//
// Heartbeats detect lost messages (loss.c). They name the last entry that was sent, and a follower
// that does not have it says so. The leader then sends everything again from the gap on, and halves
// that follower's window. Each command that arrives widens it by one. So on a full line, the leader
// sends an entry at most about three times on average.
//
// Every message carries the commit index, which followers need for their watchers. When the last
// entry is committed, no further message may be due until the next heartbeat. The leader then sends
// a commit notice: an ordinary AppendEntries without entries.
//
// A peer that has been silent for an election timeout gets no commit notices, and is not asked to
// confirm reads. So a dead host costs one window of entries, and then only the heartbeats. Its
// reply to any of these ends that.
#include "raft_internal.h"

void raft_truncate(struct raft *raft, uint64_t from) {
    assert(from > raft->commit && "committed entries are never truncated");
    RAFT_COUNT_N(raft, ENTRIES_TRUNCATED, raft->log.last + 1 - from);
    raft_log_truncate(&raft->log, from);
    raft_members_truncated(raft);
    if (raft->durable >= from) raft->durable = from - 1;
    // Writes in flight do not count any more, so the entries that stay are written again.
    raft->epoch++;
    if (raft->persist_next > raft->durable + 1) raft->persist_next = raft->durable + 1;
    if (raft->leader_match >= from) raft->leader_match = from - 1;
    if (raft->match_reported >= from) raft->match_reported = from - 1;
    raft->last_entry_ns = raft->now_ns; // the entry that is last now arrived earlier
}

bool raft_append_own(struct raft *raft, uint8_t type, const void *data, uint16_t length) {
    struct raft_entry entry = {
        .term = raft->term,
        .time_ns = raft_time(raft, raft->now_ns),
        .data = data,
        .length = length,
        .type = type,
    };
    if (raft->durable == raft->log.last) raft->disk_progress_ns = raft->now_ns;
    if (raft->commit == raft->log.last) raft->commit_awaited_ns = raft->now_ns;
    raft->last_entry_ns = raft->now_ns;
    return raft_append(raft, &entry);
}

// Sends AppendEntries from peer->next on, with as many entries as fit into a frame. It adds
// none once the message has `limit` commands.
static bool send_append(struct raft *raft, struct raft_peer *peer, uint32_t limit) {
    struct raft_message *message = raft_send(raft, peer->id, WIRE_APPEND);
    if (message == NULL) return false;
    uint32_t room = WIRE_APPEND_ENTRY_BYTES;
    uint32_t count = 0, commands = 0;
    uint64_t index = peer->next;
    const struct raft_log *log = raft_log_with(raft, index);
    uint32_t before = index <= log->last ? raft_log_commands(log, index - 1) : 0;
    while (commands < limit && index <= log->last) {
        const struct raft_log_slot *slot = raft_log_slot_at(log, index);
        uint32_t bytes = (uint32_t)sizeof(struct wire_entry) + PADDED(slot->length);
        if (bytes > room) break;
        room -= bytes;
        commands = slot->commands - before;
        count++;
        index++;
    }
    bool recovered = peer->recovering && raft_has_recovered(raft, peer);
    message->flags = recovered ? WIRE_APPEND_RECOVERED : 0;
    if (raft_defers(raft, peer)) message->flags |= WIRE_APPEND_DEFERRED;
    message->append.incarnation = recovered ? peer->incarnation : 0;
    message->append.prev_index = peer->next - 1;
    message->append.prev_term = raft_log_term(log, peer->next - 1);
    message->append.commit = raft->commit;
    message->append.context = raft->context;
    message->append.count = count;
    if (peer->context_sent < raft->context) {
        if (peer->context_acked < peer->context_sent) raft_begin_loss_check(raft, &peer->loss);
        peer->context_sent = raft->context;
    }
    peer->loss.sent++;
    if (peer->state == RAFT_PEER_REPLICATE) peer->next = index;
    return true;
}

// For a peer that needs a snapshot: every log matches at index 0. It keeps the peer from starting
// an election.
static void send_bare_heartbeat(struct raft *raft, struct raft_peer *peer) {
    struct raft_message *message = raft_send(raft, peer->id, WIRE_APPEND);
    if (message == NULL) return;
    message->append.commit = raft->commit;
    message->append.context = raft->context;
    peer->context_sent = raft->context;
}

// Returns the last entry before the window. A follower whose log on disk is full needs a commit to
// make room, and writes nothing until it has the new leader's no-op. So the entries up to that one
// do not wait for its disk. Such a follower gets one window for each heartbeat that it answers.
static uint64_t window_base(const struct raft *raft, const struct raft_peer *peer) {
    bool needs_noop = peer->next <= raft->noop_index && raft->commit < raft->noop_index;
    return needs_noop && peer->received > peer->match ? peer->received : peer->match;
}

// A window that is cut still fills its last frame. Short frames would hide a narrow path (path.h).
static void send_new_entries(struct raft *raft, struct raft_peer *peer) {
    for (uint32_t burst = 0; peer->next <= raft->log.last; burst++) {
        uint64_t in_flight = raft_commands(raft, window_base(raft, peer), peer->next - 1);
        if (in_flight + peer->window_cut >= raft->options.window_entries) return;
        if (burst == RAFT_BURST) {
            raft->work_left = true;
            return;
        }
        if (!send_append(raft, peer, raft->options.window_entries - (uint32_t)in_flight)) return;
    }
}

static bool is_silent(const struct raft *raft, const struct raft_peer *peer) {
    return raft->now_ns - peer->heard_ns > raft->options.election_ns;
}

// For a heartbeat, a commit notice, or a read that needs a confirmation. Any message serves.
static bool needs_context(const struct raft *raft, const struct raft_peer *peer) {
    if (peer->context_sent >= raft->context) return false;
    if (is_silent(raft, peer))
        return peer->context_sent <
               raft->heartbeats[(raft->heartbeat_next - 1) % RAFT_HEARTBEATS].context;
    return peer->context_sent < raft->context_for_all ||
           (peer->context_sent < raft->context_awaited && !raft_defers(raft, peer));
}

static void send_early_heartbeat(struct raft *raft, struct raft_peer *peer) {
    raft_begin_early_heartbeat(raft, &peer->loss);
    send_append(raft, peer, 0);
}

// The probe has entries: if the logs match there, as they usually do, no time is lost. It is not
// repeated, because it may only be waiting in a queue. Heartbeats find the last common entry too.
static void probe(struct raft *raft, struct raft_peer *peer) {
    if (!peer->probe_sent)
        peer->probe_sent = send_append(raft, peer, UINT32_MAX);
    else if (raft->now_ns >= peer->loss.due_ns)
        send_early_heartbeat(raft, peer);
    else if (needs_context(raft, peer))
        send_append(raft, peer, 0);
    raft_await_reply(raft, &peer->loss, false);
}

static void pipeline(struct raft *raft, struct raft_peer *peer) { // sends without awaiting replies
    if (raft->options.late_ns == 0 || !raft_hold_batch(raft, peer)) {
        send_new_entries(raft, peer);
        if (needs_context(raft, peer)) send_append(raft, peer, 0);
    }
    if (raft->now_ns >= peer->loss.due_ns) send_early_heartbeat(raft, peer);
    if (peer->context_acked < peer->context_sent && peer->context_acked < raft->context_awaited)
        raft_await_reply(raft, &peer->loss, false);
    else if (peer->match + 1 < peer->next)
        raft_await_reply(raft, &peer->loss, true);
}

static void replicate_to(struct raft *raft, struct raft_peer *peer) {
    if (peer->state != RAFT_PEER_SNAPSHOT && peer->next < raft->log.first &&
        peer->next < raft_oldest(raft)) {
        peer->state = RAFT_PEER_SNAPSHOT;
        peer->probe_sent = false;
        peer->loss.due_ns = UINT64_MAX;
    }
    switch (peer->state) {
    case RAFT_PEER_PROBE:
        probe(raft, peer);
        return;
    case RAFT_PEER_REPLICATE:
        pipeline(raft, peer);
        return;
    case RAFT_PEER_SNAPSHOT:
        raft->effects->snapshot_peers |= 1u << peer->number;
        if (needs_context(raft, peer)) send_bare_heartbeat(raft, peer);
        return;
    }
}

// Newer entries, a heartbeat or a read may have carried the commit index meanwhile.
static void send_commit_notice(struct raft *raft) {
    raft->notice_due_ns = UINT64_MAX;
    if (raft->commit < raft->log.last) return;
    uint64_t context = raft->commit_context + 1; // each peer gets a message for a new context
    raft->context = max_u64(raft->context, context);
    raft->context_awaited = max_u64(raft->context_awaited, context);
    if (raft->context_for_all >= context) return;
    raft->context_for_all = context;
    for (const struct raft_peer *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
        RAFT_COUNT_N(raft, COMMIT_NOTICES, peer->context_sent < context && !is_silent(raft, peer));
}

void raft_replicate(struct raft *raft) {
    if (raft->role != WIRE_ROLE_LEADER) return;
    // A new context for each heartbeat, even while entries are being sent anyway: a peer is alive
    // only if it returns new contexts, and old replies do not count.
    if (raft->now_ns >= raft->heartbeat_due_ns) {
        raft->heartbeat_due_ns = raft->now_ns + raft->options.heartbeat_ns;
        raft->context_for_all = ++raft->context;
        raft_note_heartbeat(raft);
        raft_age_losses(raft);
        raft->effects->heartbeat = true;
    }
    if (raft->now_ns >= raft->notice_due_ns) send_commit_notice(raft);
    if (raft->options.late_ns != 0) raft_time_acks(raft);
    for (uint32_t i = 0; i < raft->peer_count; i++) replicate_to(raft, &raft->peers[i]);
}

static uint64_t match_of(const struct raft_peer *peer) {
    return peer->match;
}

// If the last entry followed the previous commit closely, the next one will probably follow this
// commit closely, so the notice waits for it. Otherwise it waits only for the next step, which lets
// the replies to clients leave first.
static void commit_up_to(struct raft *raft, uint64_t index) {
    bool more_soon = raft->last_entry_ns < raft->commit_ns + RAFT_NOTICE_DELAY_NS;
    raft->notice_due_ns = raft->now_ns + (more_soon ? RAFT_NOTICE_DELAY_NS : 1);
    raft->commit = index;
    raft->commit_ns = raft->commit_awaited_ns = raft->now_ns;
    raft->commit_takes_ns = raft->time_base_ns + (raft->now_ns - raft->led_since_ns) -
                            raft_log_slot_at(&raft->log, index)->time_ns;
    raft->commit_context = raft->context;
}

void raft_advance_commit(struct raft *raft) {
    if (raft->role != WIRE_ROLE_LEADER) return;
    // The leader's own copy counts only as far as it is on disk.
    uint64_t index = raft_majority_value(raft, raft->durable, match_of);
    // Only entries of the leader's own term are committed by counting copies. Earlier entries are
    // committed with them (3.6.2).
    if (index > raft->commit && raft_log_term(&raft->log, index) == raft->term)
        commit_up_to(raft, index);
}
