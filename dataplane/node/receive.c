// Receiving. Messages of nodes become Raft events. Requests of clients become proposals, reads or
// watches, or are refused.
#include "members.h"
#include "operations.h"
#include "stage_consensus.h"

// ---------------------------------------------------------------- from nodes

static void decode_append(struct stage_consensus *stage, const struct wire_append *in,
                          struct raft_message *m) {
    struct consensus_inbox *inbox = &stage->inbox;
    uint32_t offset = 0;
    const struct wire_entry *entry;
    audit_note_commit(stage->audit, in->commit);
    m->append.prev_index = in->prev_index;
    m->append.prev_term = in->prev_term;
    m->append.commit = in->commit;
    m->append.context = in->context;
    m->append.incarnation = in->incarnation;
    m->append.entries = &inbox->entries[inbox->entry_count];
    while ((entry = wire_next_entry(in, &offset)) != NULL) {
        assert(inbox->entry_count < INBOX_ENTRIES);
        inbox->entries[inbox->entry_count++] = (struct raft_entry){.term = entry->term,
                                                                   .time_ns = entry->time_ns,
                                                                   .data = entry + 1,
                                                                   .length = entry->length,
                                                                   .type = entry->type};
        m->append.count++;
    }
}

// Fills in the body of the Raft message. False: this message is not for Raft.
static bool decode_message(struct stage_consensus *stage, struct peer *peer,
                           const struct wire_head *head, struct raft_message *m) {
    switch (head->type) {
    case WIRE_VOTE: {
        const struct wire_vote *in = (const struct wire_vote *)head;
        m->term = in->term;
        m->vote.last_index = in->last_index;
        m->vote.last_term = in->last_term;
        return true;
    }
    case WIRE_VOTE_REPLY:
        m->term = ((const struct wire_vote_reply *)head)->term;
        return true;
    case WIRE_APPEND:
        m->term = ((const struct wire_append *)head)->term;
        decode_append(stage, (const struct wire_append *)head, m);
        if (tracer_is_armed(stage->tracer) && m->append.count > 0)
            tracer_entries(stage->tracer, m->append.prev_index + m->append.count);
        return true;
    case WIRE_APPEND_REPLY: {
        const struct wire_append_reply *in = (const struct wire_append_reply *)head;
        m->term = in->term;
        m->append_reply.match = in->match;
        m->append_reply.hint = in->hint;
        m->append_reply.prev = in->prev;
        m->append_reply.context = in->context;
        m->append_reply.incarnation = in->incarnation;
        m->append_reply.promise_us = in->promise_us;
        comms_note_reported(stage->comms, peer, in);
        return true;
    }
    case WIRE_SNAPSHOT: {
        const struct wire_snapshot *in = (const struct wire_snapshot *)head;
        m->term = in->term;
        m->snapshot.last_index = in->last_index;
        m->snapshot.last_term = in->last_term;
        m->snapshot.context = in->context;
        snapshots_keep_chunk(stage->snapshots, head, m->peer);
        return true;
    }
    case WIRE_SNAPSHOT_REPLY: {
        const struct wire_snapshot_reply *in = (const struct wire_snapshot_reply *)head;
        m->term = in->term;
        m->snapshot.last_index = in->last_index;
        m->snapshot.context = in->context;
        snapshots_keep_chunk(stage->snapshots, head, m->peer);
        return true;
    }
    default:
        return false;
    }
}

// False: the message is not for Raft, or not yet.
static bool is_for_raft(struct stage_consensus *stage, struct peer *peer,
                        const struct wire_head *head) {
    switch (head->type) {
    case WIRE_VOTE:
        return membership_admit_vote(stage->membership, (const struct wire_vote *)head, peer);
    case WIRE_APPEND:
    case WIRE_SNAPSHOT:
        return peer->roll.heard_ns != 0 || membership_admit_unheard_leader(stage->membership, peer);
    case WIRE_MEND:
        membership_on_mend(stage->membership, (const struct wire_mend *)head, peer_route(peer));
        return false;
    case WIRE_MEMBERS:
        membership_on_members(stage->membership, (const struct wire_members_message *)head);
        return false;
    case WIRE_PROBE:
        path_note_answer(&peer->path, comms_current_packet(stage->comms)->length);
        return false;
    default:
        return true;
    }
}

static void handle_node_message(struct stage_consensus *stage, struct peer *peer,
                                const struct wire_head *head) {
    if (!is_for_raft(stage, peer, head)) return;
    struct raft_event *event = core_add_event(&stage->core, RAFT_EVENT_MESSAGE);
    event->message.peer = peer->id;
    event->message.type = head->type;
    event->message.flags = head->flags;
    if (decode_message(stage, peer, head, &event->message)) return;
    stage->core.event_count--;
    core_count(&stage->core, CONSENSUS_COUNT_DROP_TYPE, 1);
}

// ---------------------------------------------------------------- from clients

// Refuses a command that needs a higher feature level than the cluster has. BUSY: this node has not
// applied all committed entries yet, and one of them may raise the level.
static uint16_t check_level(const struct stage_consensus *stage,
                            const struct wire_request *request) {
    if (machine_level_of(request) <= machine_level(stage->machine)) return WIRE_OK;
    bool behind = !raft_leader_ready(stage->raft) || stage->core.restoring ||
                  machine_applied(stage->machine) < raft_commit(stage->raft);
    return behind ? WIRE_BUSY : WIRE_BAD_REQUEST;
}

static void refuse_counted(struct stage_consensus *stage, uint64_t endpoint,
                           const struct wire_request *request, uint16_t status,
                           enum consensus_counter counter) {
    core_count(&stage->core, counter, 1);
    comms_refuse(stage->comms, endpoint, request, status);
}

static void handle_read(struct stage_consensus *stage, uint64_t endpoint,
                        const struct wire_request *request) {
    if (request->op == WIRE_OP_BACKUP)
        snapshots_backup(stage->snapshots, endpoint, request);
    else if (request->op != WIRE_OP_MEMBER_CHANGE ||
             membership_change(stage->membership, endpoint, request))
        consensus_queue_read(stage, endpoint, request);
}

// `caller` is NULL if the request was not sealed.
static void handle_request(struct stage_consensus *stage, struct wire_head *head, uint64_t endpoint,
                           const struct caller_stamp *caller) {
    struct wire_request *request = (struct wire_request *)head;
    if (head->type != WIRE_REQUEST) {
        core_count(&stage->core, CONSENSUS_COUNT_DROP_TYPE, 1);
        return;
    }
    core_count(&stage->core, CONSENSUS_COUNT_REQUESTS, 1);
    uint16_t verdict = wire_request_check(request, head->length, false);
    if (verdict != WIRE_OK) {
        refuse_counted(stage, endpoint, request, verdict, CONSENSUS_COUNT_BAD_REQUEST);
    } else if (stage->core.options.group != 0 &&
               !wire_request_is_of(request, stage->core.options.group)) {
        refuse_counted(stage, endpoint, request, WIRE_OTHER_GROUP, CONSENSUS_COUNT_OTHER_GROUP);
    } else if (caller != NULL && !consensus_admit_caller(stage, endpoint, request, caller)) {
        return;
    } else if (wire_op_is_local(request->op)) {
        if (!consensus_keep_seeker(stage, endpoint, request))
            consensus_answer_locally(stage, endpoint, request);
    } else if (request->op == WIRE_OP_WATCH && !membership_is_removed(stage->membership)) {
        watches_ask(stage->watches, endpoint, request);
    } else if (raft_role(stage->raft) != WIRE_ROLE_LEADER) {
        refuse_counted(stage, endpoint, request, WIRE_NOT_LEADER, CONSENSUS_COUNT_NOT_LEADER);
    } else if ((verdict = check_level(stage, request)) != WIRE_OK) {
        refuse_counted(stage, endpoint, request, verdict,
                       verdict == WIRE_BUSY ? CONSENSUS_COUNT_BUSY_LOG
                                            : CONSENSUS_COUNT_BAD_REQUEST);
    } else if (wire_op_is_read(request->op)) {
        handle_read(stage, endpoint, request);
    } else if (request->op == WIRE_OP_SESSION_OPEN && (request->sequence & WIRE_SESSION_OPTIONAL) &&
               machine_sessions_are_scarce(stage->machine)) {
        refuse_counted(stage, endpoint, request, WIRE_FULL, CONSENSUS_COUNT_SESSIONS_SAVED);
    } else {
        consensus_propose(stage, endpoint, request);
    }
}

// ---------------------------------------------------------------- frames

static inline struct wire_head *next_message(struct packet *packet, uint32_t *offset) {
    const struct wire_head *head = wire_next(packet->data, offset);
    return head != NULL
               ? (struct wire_head *)(packet->data + ((const uint8_t *)head - packet->data))
               : NULL;
}

static void handle_requests(struct stage_consensus *stage, struct packet *packet) {
    struct caller_stamp caller;
    bool sealed = endpoint_is_channel(packet->endpoint);
    uint32_t offset = 0;
    if (sealed) caller = consensus_identify(stage, packet);
    for (struct wire_head *head; (head = next_message(packet, &offset)) != NULL;)
        handle_request(stage, head, packet->endpoint, sealed ? &caller : NULL);
}

// A follower that still serves unsealed frames may pass on requests without a stamp.
static void handle_relayed_requests(struct stage_consensus *stage, struct packet *packet,
                                    uint64_t endpoint) {
    bool needs_stamp =
        stage->core.options.security.secrets != NULL && !stage->core.options.security.accepts_open;
    uint32_t offset = 0;
    for (struct wire_head *head; (head = next_message(packet, &offset)) != NULL;) {
        const struct caller_stamp caller = {.stamp = head->flags};
        head->flags = 0;
        if (head->type == WIRE_REQUEST && needs_stamp && caller.stamp == 0)
            refuse_counted(stage, endpoint, (struct wire_request *)head, WIRE_UNAUTHENTICATED,
                           CONSENSUS_COUNT_DENIED);
        else
            handle_request(stage, head, endpoint, caller.stamp != 0 ? &caller : NULL);
    }
}

// HELLO is handled for every sender, even for one with a wrong address or birth id, because it shows
// what is wrong with other nodes.
static void handle_node_frame(struct stage_consensus *stage, struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    uint32_t offset = 0;
    const struct wire_head *head = wire_next(packet->data, &offset);
    if (head == NULL) return;
    struct peer *peer = comms_admit_sender(stage->comms, packet, head);
    if (head->type == WIRE_HELLO) {
        membership_on_hello(stage->membership, (const struct wire_hello *)head, frame->source,
                            packet->endpoint, peer);
    } else if (peer == NULL) {
        return;
    } else if (!(frame->flags & WIRE_FRAME_RELAY)) {
        do handle_node_message(stage, peer, head);
        while ((head = wire_next(packet->data, &offset)) != NULL);
    } else if (head->type == WIRE_REQUEST) {
        handle_relayed_requests(stage, packet, comms_relayed_client(stage->comms, peer, packet));
    } else {
        comms_relay_to_client(stage->comms, packet);
    }
}

static void handle_frame(struct stage_consensus *stage, struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    if (frame->source != 0)
        handle_node_frame(stage, packet);
    else if (frame->flags & WIRE_FRAME_RELAY && comms_can_relay(stage->comms) &&
             consensus_stamp_frame(stage, packet))
        comms_relay_to_leader(stage->comms, packet);
    else
        handle_requests(stage, packet);
}

uint32_t consensus_receive(struct stage_consensus *stage) {
    uint32_t count = 0;
    stage->inbox.entry_count = 0;
    for (; stage->core.event_count + INBOX_FRAME_EVENTS <= RAFT_EVENTS_MAX; count++) {
        struct packet *packet = comms_next_packet(stage->comms);
        if (packet == NULL) break;
        handle_frame(stage, packet);
    }
    return count;
}
