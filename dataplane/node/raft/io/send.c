// Raft's messages on their way to the other nodes, and the leader's probes of these paths (path.h).
#include "raft_io.h"

static void write_entries(const struct raft *raft, void *at, uint64_t first, uint32_t count) {
    uint8_t *to = at;
    for (uint32_t i = 0; i < count; i++) {
        struct raft_entry entry = raft_entry_at(raft, first + i);
        comms_write_entry(to, &entry);
        to += comms_entry_bytes(entry.length);
    }
}

static void send_append(struct raft_io *io, struct route route, const struct raft_message *m) {
    uint64_t first = m->append.prev_index + 1;
    uint32_t length = sizeof(struct wire_append);
    for (uint32_t i = 0; i < m->append.count; i++)
        length += comms_entry_bytes(raft_entry_at(io->raft, first + i).length);
    struct wire_append *out = comms_node_message(io->comms, route, WIRE_APPEND, m->flags, length);
    if (out == NULL) return;
    out->term = m->term;
    out->prev_index = m->append.prev_index;
    out->prev_term = m->append.prev_term;
    out->commit = m->append.commit;
    out->context = m->append.context;
    out->count = m->append.count;
    out->incarnation = m->append.incarnation;
    write_entries(io->raft, out + 1, first, m->append.count);
}

void raft_io_send(struct raft_io *io, const struct raft_message *m, uint32_t room_kib) {
    struct route route = comms_route_to(io->comms, m->peer);
    switch (m->type) {
    case WIRE_VOTE: {
        struct wire_vote *out =
            comms_node_message(io->comms, route, m->type, m->flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->last_index = m->vote.last_index;
        out->last_term = m->vote.last_term;
        return;
    }
    case WIRE_VOTE_REPLY: {
        struct wire_vote_reply *out =
            comms_node_message(io->comms, route, m->type, m->flags, sizeof *out);
        if (out != NULL) out->term = m->term;
        return;
    }
    case WIRE_APPEND:
        send_append(io, route, m);
        return;
    case WIRE_APPEND_REPLY: {
        uint32_t flags =
            m->flags | io->own_fitness | (uint32_t)io->own_log_size << WIRE_APPEND_LOG_SIZE_SHIFT;
        struct wire_append_reply *out =
            comms_node_message(io->comms, route, m->type, flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->match = m->append_reply.match;
        out->hint = m->append_reply.hint;
        out->prev = m->append_reply.prev;
        out->context = m->append_reply.context;
        out->incarnation = m->append_reply.incarnation;
        out->promise_us = m->append_reply.promise_us;
        out->limits = io->core->limits_mark;
        out->room_kib = room_kib;
        return;
    }
    default:
        return; // raft/snapshot/send.c sends snapshots
    }
}

void raft_io_probe_paths(struct raft_io *io) {
    EACH_MEMBER(io->comms, raft_members(io->raft), member, peer) {
        uint64_t received = raft_received(io->raft, peer->id);
        bool stuck = received == peer->seen.received && received < peer->seen.last;
        bool due = peer->path.narrow || comms_peer_is_silent(io->comms, peer)
                       ? io->core->now_ns - peer->seen.probed_ns >= PROBE_AGAIN_NS &&
                             (stuck || peer->path.narrow)
                       : stuck;
        peer->seen.received = received;
        peer->seen.last = raft_last(io->raft);
        if (due) comms_probe(io->comms, peer);
    }
}
