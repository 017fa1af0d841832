// Sending. Messages for the same receiver share a frame, until it is full or the round sends all
// frames.
#include <string.h>

#include "stage_consensus.h"

// ---------------------------------------------------------------- frames

static void close_frame(struct stage_consensus *stage, struct consensus_frame *frame) {
    if (frame->packet == NULL) return;
    if (frame->packet->endpoint & ENDPOINT_RELAY) consensus_relay_reply(stage, frame->packet);
    const struct node_security *security = &stage->core.options.security;
    bool sealed = security->secrets != NULL && !security->accepts_open &&
                  !endpoint_is_narrow(frame->packet->endpoint);
    frame->packet->length =
        (uint16_t)(sealed ? wire_finish_for_seal(&frame->writer) : wire_finish(&frame->writer));
    void *out = frame->packet;
    frame->packet = NULL;
    stage->outbox.open--;
    ring_put(stage->links.to_port, &out, 1);
}

__attribute__((always_inline)) static inline struct consensus_frame *
open_frame(struct stage_consensus *stage, struct consensus_route route) {
    struct consensus_outbox *outbox = &stage->outbox;
    struct packet *packet = packet_take(&outbox->packets);
    if (packet == NULL) return NULL;
    struct consensus_frame *frame = NULL;
    for (uint32_t i = 0; i < OUTBOX_FRAMES && frame == NULL; i++)
        if (outbox->frames[i].packet == NULL) frame = &outbox->frames[i];
    if (frame == NULL) {
        frame = &outbox->frames[outbox->next_closed++ % OUTBOX_FRAMES];
        close_frame(stage, frame);
    }
    packet->endpoint = route.endpoint;
    packet->to_node = route.node;
    frame->packet = packet;
    outbox->open++;
    wire_begin(&frame->writer, packet->data, WIRE_FRAME_MAX, stage->core.options.cluster,
               stage->core.options.group, stage->core.options.id);
    if (route.node != 0) ((struct wire_frame *)packet->data)->counter = stage->core.birth;
    if (route.named) ((struct wire_frame *)packet->data)->target = route.node;
    return frame;
}

__attribute__((always_inline)) static inline void *add_message(struct stage_consensus *stage,
                                                               struct consensus_route route,
                                                               uint16_t type, uint32_t flags,
                                                               uint32_t length) {
    for (uint32_t i = 0; i < OUTBOX_FRAMES; i++) {
        struct consensus_frame *frame = &stage->outbox.frames[i];
        if (frame->packet == NULL || frame->packet->endpoint != route.endpoint ||
            (route.node != 0 && frame->packet->to_node != route.node))
            continue;
        void *message = wire_add(&frame->writer, type, flags, length);
        if (message != NULL) return message;
        wire_fill(&frame->writer);
        close_frame(stage, frame);
    }
    struct consensus_frame *frame = open_frame(stage, route);
    if (frame == NULL) {
        core_count(&stage->core, CONSENSUS_COUNT_DROP_TX_FULL, 1);
        return NULL;
    }
    return wire_add(&frame->writer, type, flags, length);
}

void *consensus_new_message(struct stage_consensus *stage, uint64_t endpoint, uint16_t type,
                            uint32_t flags, uint32_t length) {
    return add_message(stage, (struct consensus_route){endpoint}, type, flags, length);
}

void *consensus_node_message(struct stage_consensus *stage, struct consensus_route route,
                             uint16_t type, uint32_t flags, uint32_t length) {
    if (route.endpoint == 0) return NULL; // its name does not resolve
    return add_message(stage, route, type, flags, length);
}

void consensus_flush(struct stage_consensus *stage) {
    for (uint32_t i = 0; stage->outbox.open > 0; i++) close_frame(stage, &stage->outbox.frames[i]);
}

struct wire_writer *consensus_own_frame(struct stage_consensus *stage,
                                        struct consensus_route route) {
    consensus_flush(stage);
    struct consensus_frame *frame = open_frame(stage, route);
    core_count(&stage->core, CONSENSUS_COUNT_DROP_TX_FULL, frame == NULL);
    return frame != NULL ? &frame->writer : NULL;
}

struct consensus_route consensus_route_to(const struct stage_consensus *stage, uint16_t node) {
    const struct consensus_peer *peer = peers_find(&stage->peers, node);
    return peer != NULL && peer->endpoint != 0 ? peer_route(peer) : (struct consensus_route){0};
}

struct packet *consensus_packet_for(struct stage_consensus *stage, uint64_t endpoint) {
    for (uint32_t i = 0; i < OUTBOX_FRAMES; i++) {
        struct packet *packet = stage->outbox.frames[i].packet;
        if (packet != NULL && packet->endpoint == endpoint) return packet;
    }
    return NULL;
}

// ---------------------------------------------------------------- to clients

void consensus_refuse(struct stage_consensus *stage, uint64_t endpoint,
                      const struct wire_request *request, uint16_t status) {
    struct wire_reply *reply = consensus_new_message(stage, endpoint, WIRE_REPLY, 0, sizeof *reply);
    if (reply == NULL) return;
    core_count(&stage->core, CONSENSUS_COUNT_REPLIES, 1);
    reply->session = request->session;
    reply->sequence = request->sequence;
    reply->op = request->op;
    reply->status = status;
    if (status != WIRE_NOT_LEADER) return;
    uint16_t leader = raft_leader(stage->raft);
    // This node was just elected or just deposed. It does not name itself as the leader.
    if (leader == stage->core.options.id) leader = 0;
    reply->leader = leader;
    reply->leader_endpoint = consensus_endpoint_of(stage, leader);
}

void consensus_send_reply(struct stage_consensus *stage, uint64_t endpoint,
                          const struct machine_reply *from, uint64_t index, const void *value,
                          uint32_t bytes) {
    struct wire_reply *reply =
        consensus_new_message(stage, endpoint, WIRE_REPLY, 0, (uint32_t)sizeof *reply + bytes);
    if (reply == NULL) return;
    core_count(&stage->core, CONSENSUS_COUNT_REPLIES, 1);
    reply->session = from->session;
    reply->sequence = from->sequence;
    reply->op = from->op;
    reply->status = from->status;
    reply->detail = from->detail;
    reply->token = from->token;
    reply->amount = from->amount;
    reply->index = index;
    reply->value_length = (uint16_t)bytes;
    if (bytes > 0) memcpy(reply + 1, value, bytes);
}

// ---------------------------------------------------------------- to nodes

void consensus_write_entry(uint8_t *at, const struct raft_entry *entry) {
    struct wire_entry *header = (struct wire_entry *)(void *)at;
    header->term = entry->term;
    header->time_ns = entry->time_ns;
    header->length = entry->length;
    header->type = entry->type;
    memcpy(header + 1, entry->data, entry->length);
}

void consensus_write_entries(const struct raft *raft, void *at, uint64_t first, uint32_t count) {
    uint8_t *to = at;
    for (uint32_t i = 0; i < count; i++) {
        struct raft_entry entry = raft_entry_at(raft, first + i);
        consensus_write_entry(to, &entry);
        to += consensus_entry_bytes(entry.length);
    }
}

static void send_append(struct stage_consensus *stage, struct consensus_route route,
                        const struct raft_message *m) {
    uint64_t first = m->append.prev_index + 1;
    uint32_t length = sizeof(struct wire_append);
    for (uint32_t i = 0; i < m->append.count; i++)
        length += consensus_entry_bytes(raft_entry_at(stage->raft, first + i).length);
    struct wire_append *out = consensus_node_message(stage, route, WIRE_APPEND, m->flags, length);
    if (out == NULL) return;
    out->term = m->term;
    out->prev_index = m->append.prev_index;
    out->prev_term = m->append.prev_term;
    out->commit = m->append.commit;
    out->context = m->append.context;
    out->count = m->append.count;
    out->incarnation = m->append.incarnation;
    consensus_write_entries(stage->raft, out + 1, first, m->append.count);
}

static void send_raft_message(struct stage_consensus *stage, const struct raft_message *m) {
    struct consensus_route route = consensus_route_to(stage, m->peer);
    switch (m->type) {
    case WIRE_VOTE: {
        struct wire_vote *out =
            consensus_node_message(stage, route, m->type, m->flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->last_index = m->vote.last_index;
        out->last_term = m->vote.last_term;
        return;
    }
    case WIRE_VOTE_REPLY: {
        struct wire_vote_reply *out =
            consensus_node_message(stage, route, m->type, m->flags, sizeof *out);
        if (out != NULL) out->term = m->term;
        return;
    }
    case WIRE_APPEND:
        send_append(stage, route, m);
        return;
    case WIRE_APPEND_REPLY: {
        struct wire_append_reply *out =
            consensus_node_message(stage, route, m->type, m->flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->match = m->append_reply.match;
        out->hint = m->append_reply.hint;
        out->prev = m->append_reply.prev;
        out->context = m->append_reply.context;
        out->incarnation = m->append_reply.incarnation;
        out->promise_us = m->append_reply.promise_us;
        out->limits = stage->core.limits_mark;
        if (stage->peers.have_table)
            out->room_kib = space_room_kib(&stage->space); // from level 4 on
        return;
    }
    default:
        return; // snapshot_send.c sends snapshots
    }
}

void consensus_send_raft_messages(struct stage_consensus *stage) {
    for (uint32_t i = 0; i < stage->core.effects.message_count; i++) {
        const struct raft_message *message = &stage->core.effects.messages[i];
        send_raft_message(stage, message);
        if (trace_is_open(&stage->trace)) consensus_trace_message(stage, message);
    }
}
