// Sends messages and probes. Messages for the same receiver share a frame, until it is full or the
// round sends all frames.
#include "comms_internal.h"
#include "rings/rings.h"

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
    struct packet *packet = outbox_take(outbox, route.node != 0);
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
    if (route.node != 0) ((struct wire_frame *)packet->data)->counter = comms->core->cluster_uid;
    if (!route.to_anyone) ((struct wire_frame *)packet->data)->target = route.node;
    return frame;
}

// `full` is the frame that is being filled for this route, or NULL.
static void *add_to_new_frame(struct comms *comms, struct open_frame *full, struct route route,
                              struct wire_head head) {
    if (full != NULL) {
        wire_fill(&full->writer);
        close_frame(comms, full);
    }
    struct open_frame *frame = open_frame(comms, route);
    if (frame != NULL) return wire_add_unfilled(&frame->writer, head.type, head.flags, head.length);
    core_count(comms->core, CONSENSUS_COUNT_DROP_TX_FULL, 1);
    return NULL;
}

static inline struct open_frame *find_frame(struct outbox *outbox, struct route route) {
    for (uint32_t i = 0, left = outbox->open; left > 0; i++) {
        struct open_frame *frame = &outbox->frames[i];
        if (frame->packet == NULL) continue;
        if (frame->packet->endpoint == route.endpoint &&
            (route.node == 0 || frame->packet->to_node == route.node))
            return frame;
        left--;
    }
    return NULL;
}

// Sets only the head and the padding.
static inline void *add_unfilled(struct comms *comms, struct route route, uint16_t type,
                                 uint32_t flags, uint32_t length) {
    struct open_frame *frame = find_frame(&comms->outbox, route);
    void *message = frame != NULL ? wire_add_unfilled(&frame->writer, type, flags, length) : NULL;
    if (message != NULL) return message;
    return add_to_new_frame(comms, frame, route, (struct wire_head){type, (uint16_t)length, flags});
}

void *comms_node_message(struct comms *comms, struct route route, uint16_t type, uint32_t flags,
                         uint32_t length) {
    if (route.endpoint == 0) return NULL; // its name does not resolve
    struct wire_head *head = add_unfilled(comms, route, type, flags, length);
    if (head != NULL) memset(head + 1, 0, length - sizeof *head);
    return head;
}

void *comms_new_message(struct comms *comms, uint64_t endpoint, uint16_t type, uint32_t flags,
                        uint32_t length) {
    return comms_node_message(comms, (struct route){endpoint}, type, flags, length);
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
                  enum wire_status_code status) {
    struct wire_reply *reply = comms_new_message(comms, endpoint, WIRE_REPLY, 0, sizeof *reply);
    if (reply == NULL) return;
    core_count(comms->core, CONSENSUS_COUNT_REPLIES, 1);
    reply->session = request->session;
    reply->sequence = request->sequence;
    reply->op = request->op;
    reply->status = status;
    if (status != WIRE_NOT_LEADER) return;
    uint16_t leader = replica_leader(&comms->core->replica);
    // This node was just elected or just deposed. It does not name itself as the leader.
    if (leader == comms->core->options.id) leader = 0;
    reply->leader = leader;
    reply->leader_endpoint = comms_endpoint_of(comms, leader);
}

void comms_send_reply(struct comms *comms, uint64_t endpoint, const struct machine_reply *from,
                      uint64_t index, const void *value, uint32_t bytes) {
    struct wire_reply *reply = add_unfilled(comms, (struct route){endpoint}, WIRE_REPLY, 0,
                                            (uint32_t)sizeof *reply + bytes);
    if (reply == NULL) return;
    core_count(comms->core, CONSENSUS_COUNT_REPLIES, 1);
    *reply = (struct wire_reply){.head = reply->head,
                                 .session = from->session,
                                 .sequence = from->sequence,
                                 .op = from->op,
                                 .status = from->status,
                                 .value_length = (uint16_t)bytes,
                                 .detail = from->detail,
                                 .token = from->token,
                                 .amount = from->amount,
                                 .index = index};
    if (bytes > 0) memcpy(reply + 1, value, bytes);
}

// ---------------------------------------------------------------- probes
// Probes of the paths to the other members (path.h). The protocol decides when one is due.

static void send_probe(struct comms *comms, const struct peer *peer, bool is_long) {
    struct route whole = {peer->endpoint, peer->id};
    struct wire_writer *writer = comms_own_frame(comms, whole);
    if (writer != NULL) path_write_probe(writer, is_long);
    comms_flush(comms);
    core_count(comms->core, CONSENSUS_COUNT_PROBES, 1);
}

void comms_probe(struct comms *comms, struct peer *peer) {
    if (peer->endpoint == 0 || endpoint_is_narrow(peer->endpoint)) return;
    peer->seen.probed_ns = comms->core->now_ns;
    core_count(comms->core, CONSENSUS_COUNT_PATHS_NARROW, path_begin_round(&peer->path));
    send_probe(comms, peer, true);
    send_probe(comms, peer, false);
}
