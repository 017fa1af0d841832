// Sends the newest snapshot to a follower that needs entries which the leader no longer has. Parts
// that are added meanwhile are not sent: the follower continues with the entries of the backlog.
#include <string.h>

#include "stage_consensus.h"

// If another node needs a snapshot too, a transfer ends after this time without progress.
#define TURN_NS (500ull * 1000 * 1000)

// The nodes take turns. So a node that never gets a whole snapshot does not block the others.
static void begin_sending(struct stage_consensus *stage) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    uint32_t in_need = stage->effects.snapshot_peers, later = in_need & -(2 * s->bit);
    s->bit = 1u << __builtin_ctz(later != 0 ? later : in_need);
    EACH_MEMBER(stage, raft_members(stage->raft), member, peer) {
        if (raft_peer_bit(stage->raft, peer->id) == s->bit) s->peer = peer->id;
    }
    s->id = stage->snapshots.newest;
    window_begin(&s->window, stage->now_ns);
}

void snapshot_send_end(struct stage_consensus *stage) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    s->stale = true;
    if (s->reading) return; // wait until the wal stage returns the block
    consensus_return_snapshot_request(stage, s->block);
    *s = (struct snapshot_sender){.bit = s->bit};
}

// When the sender stops waiting for progress. The receiver may be dead, have no room, or lose what
// it has received again and again.
static uint64_t give_up_ns(const struct stage_consensus *stage) {
    const struct snapshot_sender *s = &stage->snapshots.sender;
    uint32_t in_need = stage->effects.snapshot_peers, own = raft_peer_bit(stage->raft, s->peer);
    if (!(in_need & own) || s->id.index + 1 < raft_oldest(stage->raft)) return 0; // it is useless
    return s->window.best_ns + (in_need != own ? TURN_NS : SNAPSHOT_GIVE_UP_NS);
}

// ---------------------------------------------------------------- from the disk

static bool block_covers(const struct snapshot_sender *s, uint64_t offset) {
    return s->block != NULL && !s->reading && offset >= s->block->snapshot.offset &&
           offset < s->block->snapshot.offset + s->block->bytes;
}

static bool read_due(const struct stage_consensus *stage) {
    const struct snapshot_sender *s = &stage->snapshots.sender;
    return !block_covers(s, s->window.acked) &&
           (s->block != NULL || consensus_has_snapshot_request(stage));
}

static void read_block(struct stage_consensus *stage) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    if (s->block == NULL) s->block = consensus_take_snapshot_request(stage);
    s->block->type = STORE_SNAPSHOT_READ;
    s->block->snapshot.offset = s->window.acked - s->window.acked % STORE_SNAPSHOT_BYTES;
    s->block->snapshot.peer = s->peer;
    s->reading = true;
    consensus_submit(stage, s->block);
}

void snapshot_send_read(struct stage_consensus *stage, struct store_request *request) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    assert(s->block == request && s->reading);
    s->reading = false;
    // The stream may have grown since the transfer began.
    request->bytes = (uint32_t)earlier(request->bytes, s->id.bytes - request->snapshot.offset);
    if (request->status != 0 && !s->stale) {
        consensus_count(stage, CONSENSUS_COUNT_SNAPSHOTS_FAILED, 1);
        stage->snapshots.unreadable = true;
    }
    if (request->status != 0 || s->stale) snapshot_send_end(stage);
}

// ---------------------------------------------------------------- to the follower

// Sends the chunk at this offset, from the block in memory. Returns its size. 0: there was no
// packet left.
static uint32_t send_chunk(struct stage_consensus *stage, uint64_t offset) {
    const struct snapshot_sender *s = &stage->snapshots.sender;
    uint64_t in_block = offset - s->block->snapshot.offset;
    uint32_t bytes = (uint32_t)earlier(s->block->bytes - in_block, CHUNK_BYTES);
    struct wire_snapshot *out = consensus_node_message(
        stage, consensus_route_to(stage, s->peer), WIRE_SNAPSHOT, 0, (uint32_t)sizeof *out + bytes);
    if (out == NULL) return 0;
    out->term = raft_term(stage->raft);
    out->last_index = s->id.index;
    out->last_term = s->id.term;
    out->offset = offset;
    out->total = s->id.bytes;
    out->time_ns = s->id.time_ns;
    out->context = raft_context(stage->raft);
    out->bytes = bytes;
    memcpy(out + 1, s->block->data + in_block, bytes);
    consensus_count(stage, CONSENSUS_COUNT_CHUNKS_SENT, 1);
    return bytes;
}

static bool chunk_due(const struct snapshot_sender *s) {
    return window_is_open(&s->window) && block_covers(s, s->window.sent);
}

static void follow_window(struct stage_consensus *stage, enum window_action action) {
    const struct snapshot_sender *s = &stage->snapshots.sender;
    if (action == WINDOW_RESEND_ONE && block_covers(s, s->window.acked))
        (void)send_chunk(stage, s->window.acked);
    consensus_count(stage, CONSENSUS_COUNT_CHUNKS_RESENT, action != WINDOW_CONTINUE);
}

void snapshot_send_report(struct stage_consensus *stage, const struct wire_snapshot_reply *reply,
                          uint16_t peer) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    if (peer != s->peer || s->stale || reply->last_index != s->id.index ||
        reply->term != raft_term(stage->raft) || reply->offset > s->id.bytes)
        return;
    follow_window(stage, window_report(&s->window, reply->offset, stage->now_ns));
    if (s->window.acked < s->id.bytes) return;
    struct raft_event *event = consensus_add_event(stage, RAFT_EVENT_SNAPSHOT_SENT);
    event->snapshot.peer = peer;
    event->snapshot.index = s->id.index;
    stage->effects.snapshot_peers &= ~s->bit; // Raft learns that in its next step
    consensus_count(stage, CONSENSUS_COUNT_SNAPSHOTS_SENT, 1);
    snapshot_send_end(stage);
}

uint64_t snapshot_send_wake_ns(const struct stage_consensus *stage) {
    const struct snapshot_sender *s = &stage->snapshots.sender;
    if (s->peer == 0)
        return stage->effects.snapshot_peers != 0 && snapshot_may_send(stage) ? 0 : UINT64_MAX;
    if (s->reading) return UINT64_MAX;
    if (read_due(stage) || chunk_due(s)) return 0;
    return earlier(give_up_ns(stage), window_timeout_ns(&s->window));
}

uint32_t snapshot_send_step(struct stage_consensus *stage) {
    struct snapshot_sender *s = &stage->snapshots.sender;
    uint32_t sent = 0, bytes;
    if (stage->now_ns < snapshot_send_wake_ns(stage)) return 0;
    if (s->peer == 0) begin_sending(stage);
    if (stage->now_ns >= give_up_ns(stage)) {
        snapshot_send_end(stage);
        return 0;
    }
    follow_window(stage, window_tick(&s->window, stage->now_ns));
    if (read_due(stage)) read_block(stage);
    for (; chunk_due(s) && (bytes = send_chunk(stage, s->window.sent)) != 0; sent++)
        window_sent(&s->window, bytes, stage->now_ns);
    return sent;
}
