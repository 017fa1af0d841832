// Sending. Messages for the same receiver share a frame, until it is full or the round sends all
// frames.
#include <string.h>

#include "comms_internal.h"

// ---------------------------------------------------------------- frames

static void close_frame(struct comms *comms, struct open_frame *frame) {
    if (frame->packet == NULL) return;
    if (frame->packet->endpoint & ENDPOINT_RELAY) comms_relay_reply(comms, frame->packet);
    const struct node_security *security = &comms->core->options.security;
    bool sealed = security->handshakes != NULL && !security->accepts_open &&
                  !endpoint_is_narrow(frame->packet->endpoint);
    frame->packet->length =
        (uint16_t)(sealed ? wire_finish_for_seal(&frame->writer) : wire_finish(&frame->writer));
    void *out = frame->packet;
    frame->packet = NULL;
    comms->outbox.open--;
    ring_put(comms->links.to_port, &out, 1);
}

__attribute__((always_inline)) static inline struct open_frame *open_frame(struct comms *comms,
                                                                           struct route route) {
    struct outbox *outbox = &comms->outbox;
    struct packet *packet = packet_take(&outbox->packets);
    if (packet == NULL) return NULL;
    struct open_frame *frame = NULL;
    for (uint32_t i = 0; i < OUTBOX_FRAMES && frame == NULL; i++)
        if (outbox->frames[i].packet == NULL) frame = &outbox->frames[i];
    if (frame == NULL) {
        frame = &outbox->frames[outbox->next_closed++ % OUTBOX_FRAMES];
        close_frame(comms, frame);
    }
    packet->endpoint = route.endpoint;
    packet->to_node = route.node;
    frame->packet = packet;
    outbox->open++;
    wire_begin(&frame->writer, packet->data, WIRE_FRAME_MAX, comms->core->options.cluster,
               comms->core->options.group, comms->core->options.id);
    if (route.node != 0) ((struct wire_frame *)packet->data)->counter = comms->core->birth;
    if (route.named) ((struct wire_frame *)packet->data)->target = route.node;
    return frame;
}

__attribute__((always_inline)) static inline void *add_message(struct comms *comms,
                                                               struct route route, uint16_t type,
                                                               uint32_t flags, uint32_t length) {
    for (uint32_t i = 0; i < OUTBOX_FRAMES; i++) {
        struct open_frame *frame = &comms->outbox.frames[i];
        if (frame->packet == NULL || frame->packet->endpoint != route.endpoint ||
            (route.node != 0 && frame->packet->to_node != route.node))
            continue;
        void *message = wire_add(&frame->writer, type, flags, length);
        if (message != NULL) return message;
        wire_fill(&frame->writer);
        close_frame(comms, frame);
    }
    struct open_frame *frame = open_frame(comms, route);
    if (frame == NULL) {
        core_count(comms->core, CONSENSUS_COUNT_DROP_TX_FULL, 1);
        return NULL;
    }
    return wire_add(&frame->writer, type, flags, length);
}

void *comms_new_message(struct comms *comms, uint64_t endpoint, uint16_t type, uint32_t flags,
                        uint32_t length) {
    return add_message(comms, (struct route){endpoint}, type, flags, length);
}

void *comms_node_message(struct comms *comms, struct route route, uint16_t type, uint32_t flags,
                         uint32_t length) {
    if (route.endpoint == 0) return NULL; // its name does not resolve
    return add_message(comms, route, type, flags, length);
}

void comms_flush(struct comms *comms) {
    for (uint32_t i = 0; comms->outbox.open > 0; i++) close_frame(comms, &comms->outbox.frames[i]);
}

struct wire_writer *comms_own_frame(struct comms *comms, struct route route) {
    comms_flush(comms);
    struct open_frame *frame = open_frame(comms, route);
    core_count(comms->core, CONSENSUS_COUNT_DROP_TX_FULL, frame == NULL);
    return frame != NULL ? &frame->writer : NULL;
}

struct route comms_route_to(const struct comms *comms, uint16_t node) {
    const struct peer *peer = peers_find(&comms->peers, node);
    return peer != NULL && peer->endpoint != 0 ? peer_route(peer) : (struct route){0};
}

uint32_t comms_free_packets(const struct comms *comms) {
    return comms->outbox.packets.free_count;
}

struct packet *comms_packet_for(struct comms *comms, uint64_t endpoint) {
    for (uint32_t i = 0; i < OUTBOX_FRAMES; i++) {
        struct packet *packet = comms->outbox.frames[i].packet;
        if (packet != NULL && packet->endpoint == endpoint) return packet;
    }
    return NULL;
}

// ---------------------------------------------------------------- to clients

void comms_refuse(struct comms *comms, uint64_t endpoint, const struct wire_request *request,
                  uint16_t status) {
    struct wire_reply *reply = comms_new_message(comms, endpoint, WIRE_REPLY, 0, sizeof *reply);
    if (reply == NULL) return;
    core_count(comms->core, CONSENSUS_COUNT_REPLIES, 1);
    reply->session = request->session;
    reply->sequence = request->sequence;
    reply->op = request->op;
    reply->status = status;
    if (status != WIRE_NOT_LEADER) return;
    uint16_t leader = raft_leader(comms->raft);
    // This node was just elected or just deposed. It does not name itself as the leader.
    if (leader == comms->core->options.id) leader = 0;
    reply->leader = leader;
    reply->leader_endpoint = comms_endpoint_of(comms, leader);
}

void comms_send_reply(struct comms *comms, uint64_t endpoint, const struct machine_reply *from,
                      uint64_t index, const void *value, uint32_t bytes) {
    struct wire_reply *reply =
        comms_new_message(comms, endpoint, WIRE_REPLY, 0, (uint32_t)sizeof *reply + bytes);
    if (reply == NULL) return;
    core_count(comms->core, CONSENSUS_COUNT_REPLIES, 1);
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

void comms_write_entry(uint8_t *at, const struct raft_entry *entry) {
    struct wire_entry *header = (struct wire_entry *)(void *)at;
    header->term = entry->term;
    header->time_ns = entry->time_ns;
    header->length = entry->length;
    header->type = entry->type;
    memcpy(header + 1, entry->data, entry->length);
}

static void write_entries(const struct raft *raft, void *at, uint64_t first, uint32_t count) {
    uint8_t *to = at;
    for (uint32_t i = 0; i < count; i++) {
        struct raft_entry entry = raft_entry_at(raft, first + i);
        comms_write_entry(to, &entry);
        to += comms_entry_bytes(entry.length);
    }
}

static void send_append(struct comms *comms, struct route route, const struct raft_message *m) {
    uint64_t first = m->append.prev_index + 1;
    uint32_t length = sizeof(struct wire_append);
    for (uint32_t i = 0; i < m->append.count; i++)
        length += comms_entry_bytes(raft_entry_at(comms->raft, first + i).length);
    struct wire_append *out = comms_node_message(comms, route, WIRE_APPEND, m->flags, length);
    if (out == NULL) return;
    out->term = m->term;
    out->prev_index = m->append.prev_index;
    out->prev_term = m->append.prev_term;
    out->commit = m->append.commit;
    out->context = m->append.context;
    out->count = m->append.count;
    out->incarnation = m->append.incarnation;
    write_entries(comms->raft, out + 1, first, m->append.count);
}

void comms_send_raft_message(struct comms *comms, const struct raft_message *m, uint32_t room_kib) {
    struct route route = comms_route_to(comms, m->peer);
    switch (m->type) {
    case WIRE_VOTE: {
        struct wire_vote *out = comms_node_message(comms, route, m->type, m->flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->last_index = m->vote.last_index;
        out->last_term = m->vote.last_term;
        return;
    }
    case WIRE_VOTE_REPLY: {
        struct wire_vote_reply *out =
            comms_node_message(comms, route, m->type, m->flags, sizeof *out);
        if (out != NULL) out->term = m->term;
        return;
    }
    case WIRE_APPEND:
        send_append(comms, route, m);
        return;
    case WIRE_APPEND_REPLY: {
        struct wire_append_reply *out =
            comms_node_message(comms, route, m->type, m->flags, sizeof *out);
        if (out == NULL) return;
        out->term = m->term;
        out->match = m->append_reply.match;
        out->hint = m->append_reply.hint;
        out->prev = m->append_reply.prev;
        out->context = m->append_reply.context;
        out->incarnation = m->append_reply.incarnation;
        out->promise_us = m->append_reply.promise_us;
        out->limits = comms->core->limits_mark;
        if (comms->peers.have_table) out->room_kib = room_kib; // older nodes expect 0
        return;
    }
    default:
        return; // raft/snapshot/send.c sends snapshots
    }
}

void comms_send_to_seats(struct comms *comms, const struct bft_message *m) {
    const struct replica *replica = &comms->core->replica;
    uint32_t head_bytes = m->head->length - m->body_bytes;
    for (uint32_t seat = 0; seat < replica->seats.count; seat++) {
        if (!(m->seats >> seat & 1) || seat == replica->seat) continue;
        uint8_t *out =
            comms_node_message(comms, comms_route_to(comms, replica->seats.list[seat].id),
                               m->head->type, 0, m->head->length);
        if (out == NULL) continue;
        memcpy(out, m->head, head_bytes);
        if (m->body_bytes > 0) memcpy(out + head_bytes, m->body, m->body_bytes);
    }
}
