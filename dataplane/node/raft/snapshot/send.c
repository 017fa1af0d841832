// Sends the newest snapshot to the followers that need entries which the leader no longer has. Parts
// that are added meanwhile are not sent: a follower continues with the entries of the backlog.
//
// The transfers run side by side, each with its own window and its own copy of one block. So a slow
// or dead follower delays no other. They share one request to the disk, which leaves the other
// requests to this node's own snapshots.
#include "raft_snapshots_internal.h"

static uint32_t lowest(uint32_t set) {
    return (uint32_t)__builtin_ctz(set);
}

// ---------------------------------------------------------------- beginning and end

static uint32_t to_begin(const struct raft_snapshots *snapshots) {
    uint32_t waiting = snapshots->io->effects.snapshot_peers & ~snapshots->sending;
    return waiting != 0 && snapshot_may_send(snapshots) ? waiting : 0;
}

static void begin_transfers(struct raft_snapshots *snapshots, uint32_t set) {
    EACH_MEMBER(snapshots->comms, raft_members(snapshots->raft), member, peer) {
        uint32_t bit = raft_peer_bit(snapshots->raft, peer->id);
        if (!(set & bit)) continue;
        struct snapshot_sender *s = &snapshots->senders.list[lowest(bit)];
        *s = (struct snapshot_sender){.peer = peer->id, .id = snapshots->shared->newest};
        window_begin(&s->window, snapshots->core->now_ns);
        snapshots->sending |= bit;
    }
}

static void end_transfers(struct raft_snapshots *snapshots, uint32_t set) {
    struct snapshot_senders *senders = &snapshots->senders;
    snapshots->sending &= ~set;
    if (snapshots->sending != 0 || senders->reading) return;
    writer_return_request(snapshots->writer, senders->reader);
    senders->reader = NULL;
}

void snapshot_send_end(struct raft_snapshots *snapshots) {
    end_transfers(snapshots, UINT32_MAX);
}

// When the sender stops waiting for progress. The receiver may be dead, have no room, or lose what
// it has received again and again.
static uint64_t give_up_ns(const struct raft_snapshots *snapshots, uint32_t number) {
    const struct snapshot_sender *s = &snapshots->senders.list[number];
    bool needed = snapshots->io->effects.snapshot_peers & raft_peer_bit(snapshots->raft, s->peer) &
                  1u << number;
    if (!needed || s->id.index + 1 < raft_oldest(snapshots->raft)) return 0; // it is useless
    return s->window.best_ns + SNAPSHOT_GIVE_UP_NS;
}

bool snapshot_send_has_progress(const struct raft_snapshots *snapshots) {
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1)
        if (snapshots->senders.list[lowest(left)].window.acked > 0) return true;
    return false;
}

// A follower puts all parts into one file. With a full disk, it has room only for one whole part.
static bool is_too_long(const struct raft_snapshots *snapshots, const struct peer *peer,
                        uint64_t bytes) {
    uint64_t room = peer->reported.room_kib * 1024ull;
    uint64_t largest = max_u64(room, machine_state_bytes(snapshots->machine));
    return room != 0 && bytes > machine_part_bytes_max(largest);
}

// A whole snapshot ends all transfers and backups, so it waits for those that can succeed.
bool snapshot_send_needs_whole(const struct raft_snapshots *snapshots) {
    uint32_t waiting = snapshots->io->effects.snapshot_peers;
    bool needed = false;
    if (waiting == 0 || snapshots->is_one_part) return false;
    EACH_MEMBER(snapshots->comms, raft_members(snapshots->raft), member, peer) {
        uint32_t bit = raft_peer_bit(snapshots->raft, peer->id) & waiting;
        if (bit == 0) continue;
        const struct snapshot_sender *s = &snapshots->senders.list[lowest(bit)];
        bool runs = (snapshots->sending & bit) != 0;
        if (is_too_long(snapshots, peer, runs ? s->id.bytes : snapshots->shared->newest.bytes))
            needed = true;
        else if (runs && s->window.acked > 0)
            return false;
    }
    return needed && !snapshot_backup_runs(snapshots->shared);
}

uint64_t snapshot_send_oldest(const struct raft_snapshots *snapshots) {
    uint64_t index = snapshots->shared->newest.index;
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1)
        index = min_u64(index, snapshots->senders.list[lowest(left)].id.index);
    return index;
}

// ---------------------------------------------------------------- from the disk

static bool block_covers(const struct snapshot_sender *s, uint64_t offset) {
    return offset >= s->block_offset && offset - s->block_offset < s->block_bytes;
}

static uint64_t block_wanted(const struct snapshot_sender *s) {
    return s->window.acked - s->window.acked % STORE_SNAPSHOT_BYTES;
}

// The senders that need another block, if one can be read now.
static uint32_t to_read_for(const struct raft_snapshots *snapshots) {
    const struct snapshot_senders *senders = &snapshots->senders;
    uint32_t set = 0;
    if (senders->reading || (senders->reader == NULL && !writer_has_request(snapshots->writer)))
        return 0;
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1) {
        const struct snapshot_sender *s = &senders->list[lowest(left)];
        if (!block_covers(s, s->window.acked)) set |= 1u << lowest(left);
    }
    return set;
}

// The senders take turns, and those that need the same block get it from the same read.
static void read_block(struct raft_snapshots *snapshots, uint32_t waiting) {
    struct snapshot_senders *senders = &snapshots->senders;
    uint32_t later = waiting & -(2u << senders->served);
    senders->served = lowest(later != 0 ? later : waiting);
    const struct snapshot_sender *first = &senders->list[senders->served];
    for (uint32_t left = waiting; left != 0; left &= left - 1) {
        struct snapshot_sender *s = &senders->list[lowest(left)];
        s->reading = block_wanted(s) == block_wanted(first);
    }
    if (senders->reader == NULL) senders->reader = writer_take_request(snapshots->writer);
    senders->reader->type = STORE_SNAPSHOT_READ;
    senders->reader->status = 0;
    senders->reader->snapshot.offset = block_wanted(first);
    senders->reader->snapshot.peer = first->peer;
    senders->reading = true;
    writer_submit(snapshots->writer, senders->reader);
}

// A transfer that began after the read does not get the block: the stream may have been replaced.
void snapshot_send_read(struct raft_snapshots *snapshots, struct store_request *request) {
    struct snapshot_senders *senders = &snapshots->senders;
    uint32_t failed = 0;
    assert(senders->reader == request && senders->reading);
    senders->reading = false;
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1) {
        struct snapshot_sender *s = &senders->list[lowest(left)];
        if (!s->reading) continue;
        s->reading = false;
        if (request->status != 0) {
            failed |= 1u << lowest(left);
            continue;
        }
        s->block_offset = request->snapshot.offset;
        // The stream may have grown since the transfer began.
        s->block_bytes = (uint32_t)min_u64(request->bytes, s->id.bytes - s->block_offset);
        memcpy(senders->blocks[lowest(left)], request->data, s->block_bytes);
    }
    core_count(snapshots->core, CONSENSUS_COUNT_SNAPSHOTS_FAILED, failed != 0);
    snapshots->shared->unreadable |= failed != 0;
    end_transfers(snapshots, failed);
}

// ---------------------------------------------------------------- to a follower

// Sends the chunk at this offset, from the block in memory. Returns its size. 0: there was no
// packet left.
static uint32_t send_chunk(struct raft_snapshots *snapshots, uint32_t number, uint64_t offset) {
    const struct snapshot_sender *s = &snapshots->senders.list[number];
    uint64_t in_block = offset - s->block_offset;
    uint32_t bytes = (uint32_t)min_u64(s->block_bytes - in_block, CHUNK_BYTES);
    struct wire_snapshot *out =
        comms_node_message(snapshots->comms, comms_route_to(snapshots->comms, s->peer),
                           WIRE_SNAPSHOT, 0, (uint32_t)sizeof *out + bytes);
    if (out == NULL) return 0;
    out->term = raft_term(snapshots->raft);
    out->last_index = s->id.index;
    out->last_term = s->id.term;
    out->offset = offset;
    out->total = s->id.bytes;
    out->time_ns = s->id.time_ns;
    out->context = raft_context(snapshots->raft);
    out->bytes = bytes;
    out->edition = s->id.edition;
    memcpy(out + 1, snapshots->senders.blocks[number] + in_block, bytes);
    core_count(snapshots->core, CONSENSUS_COUNT_CHUNKS_SENT, 1);
    return bytes;
}

static bool chunk_due(const struct snapshot_sender *s) {
    return window_is_open(&s->window) && block_covers(s, s->window.sent);
}

static void follow_window(struct raft_snapshots *snapshots, uint32_t number,
                          enum window_action action) {
    const struct snapshot_sender *s = &snapshots->senders.list[number];
    if (action == WINDOW_RESEND_ONE && block_covers(s, s->window.acked))
        (void)send_chunk(snapshots, number, s->window.acked);
    core_count(snapshots->core, CONSENSUS_COUNT_CHUNKS_RESENT, action != WINDOW_CONTINUE);
}

void snapshot_send_report(struct raft_snapshots *snapshots, const struct wire_snapshot_reply *reply,
                          uint16_t peer) {
    uint32_t bit = raft_peer_bit(snapshots->raft, peer) & snapshots->sending;
    if (bit == 0) return;
    struct snapshot_sender *s = &snapshots->senders.list[lowest(bit)];
    if (peer != s->peer || reply->last_index != s->id.index ||
        reply->term != raft_term(snapshots->raft) || reply->offset > s->id.bytes)
        return;
    follow_window(snapshots, lowest(bit),
                  window_report(&s->window, reply->offset, snapshots->core->now_ns));
    if (s->window.acked < s->id.bytes) return;
    struct raft_event *event = raft_io_add_event(snapshots->io, RAFT_EVENT_SNAPSHOT_SENT);
    event->snapshot.peer = peer;
    event->snapshot.index = s->id.index;
    snapshots->io->effects.snapshot_peers &= ~bit; // Raft learns that in its next step
    core_count(snapshots->core, CONSENSUS_COUNT_SNAPSHOTS_SENT, 1);
    end_transfers(snapshots, bit);
}

static uint32_t send_due_chunks(struct raft_snapshots *snapshots, uint32_t number) {
    struct snapshot_sender *s = &snapshots->senders.list[number];
    uint32_t sent = 0, bytes;
    follow_window(snapshots, number, window_tick(&s->window, snapshots->core->now_ns));
    for (; chunk_due(s) && (bytes = send_chunk(snapshots, number, s->window.sent)) != 0; sent++)
        window_sent(&s->window, bytes, snapshots->core->now_ns);
    return sent;
}

// ---------------------------------------------------------------- the round

uint64_t snapshot_send_wake_ns(const struct raft_snapshots *snapshots) {
    uint64_t wake_ns = UINT64_MAX;
    if ((snapshots->sending | snapshots->io->effects.snapshot_peers) == 0) return wake_ns;
    if (to_begin(snapshots) != 0 || to_read_for(snapshots) != 0) return 0;
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1) {
        const struct snapshot_sender *s = &snapshots->senders.list[lowest(left)];
        if (chunk_due(s)) return 0;
        wake_ns = min_u64(wake_ns, give_up_ns(snapshots, lowest(left)));
        wake_ns = min_u64(wake_ns, window_timeout_ns(&s->window));
    }
    return wake_ns;
}

uint32_t snapshot_send_step(struct raft_snapshots *snapshots) {
    uint32_t sent = 0, set = to_begin(snapshots);
    if (set != 0) begin_transfers(snapshots, set);
    for (uint32_t left = snapshots->sending; left != 0; left &= left - 1) {
        if (snapshots->core->now_ns >= give_up_ns(snapshots, lowest(left)))
            end_transfers(snapshots, 1u << lowest(left));
        else
            sent += send_due_chunks(snapshots, lowest(left));
    }
    if ((set = to_read_for(snapshots)) != 0) read_block(snapshots, set);
    return sent;
}
