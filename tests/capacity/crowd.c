// See crowd.h.
#include "crowd.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "disk_memory.h"

#define CLUSTER   0xca9u
#define AT_ONCE   8u // open requests of a session, in one frame
#define RESEND_NS (100ull * 1000 * 1000)

static_assert(AT_ONCE <= WIRE_SESSION_WINDOW, "answers are kept for so many");

struct session {
    uint64_t id, sequence; // last one used
    // Open requests: number of the first one, and a bit for each without an answer.
    uint32_t first, open;
    uint64_t asked_ns;
};

struct crowd {
    struct cables cables;
    struct node *nodes[CROWD_NODES];
    struct disk *disks[CROWD_NODES];
    uint64_t skipped_ns;
    uint32_t leader;
    uint64_t heard_ns[CROWD_NODES], heard[CROWD_NODES]; // frames from the leader, for each follower
    struct crowd_measures measures;
    struct session sessions[CROWD_SESSIONS];
    uint32_t next, count; // of the current questions
    crowd_ask_fn ask;
    crowd_answered_fn answered;
    void *context;
    struct packet in[PACKET_BURST], out;
};

uint64_t crowd_now_ns(const struct crowd *c) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000ull + (uint64_t)now.tv_nsec + c->skipped_ns +
           1000000000ull;
}

// ---------------------------------------------------------------- nodes

static void open_node(struct crowd *c, uint32_t i, const struct machine_limits *limits) {
    char error[256];
    c->disks[i] = disk_memory_create();
    struct node_options options = {
        .cluster = CLUSTER,
        .id = (uint16_t)(i + 1),
        .node_count = CROWD_NODES,
        .election_ns = CROWD_ELECTION_NS,
        .heartbeat_ns = CROWD_HEARTBEAT_NS,
        .log_entries = 1u << 22, // everything stays in memory, so no snapshots are taken
        .log_bytes = 1u << 29,
        .window_entries = 1024,
        .limits = *limits,
        .memory = true,
        .segment_bytes = 1u << 20,
        .segment_count = 4,
        .snapshot_percent = 90,
        .seed = i + 1,
        .port = &c->cables.ends[i].port,
        .disk = c->disks[i],
    };
    for (uint32_t k = 0; k < CROWD_NODES; k++)
        options.nodes[k] =
            (struct node_peer){.id = (uint16_t)(k + 1), .endpoint = cables_endpoint(k)};
    c->nodes[i] = node_open(&options, crowd_now_ns(c), error);
    if (c->nodes[i] == NULL) fail_msg("%s", error);
}

struct crowd *crowd_open(const struct machine_limits *limits) {
    struct crowd *c = calloc(1, sizeof *c);
    assert_non_null(c);
    cables_create(&c->cables);
    for (uint32_t i = 0; i < CROWD_NODES; i++) open_node(c, i, limits);
    // Requests without a session are identified by sequence only.
    for (uint32_t i = 0; i < CROWD_SESSIONS; i++) c->sessions[i].sequence = i * AT_ONCE;
    while (crowd_leader(c) == NULL) crowd_skip(c, 1000000);
    return c;
}

void crowd_close(struct crowd *c) {
    for (uint32_t i = 0; i < CROWD_NODES; i++) {
        node_close(c->nodes[i]);
        disk_memory_destroy(c->disks[i]);
    }
    free(c);
}

struct node *crowd_leader(struct crowd *c) {
    for (uint32_t i = 0; i < CROWD_NODES; i++) {
        if (!raft_leader_ready(node_raft(c->nodes[i]))) continue;
        c->leader = i;
        return c->nodes[i];
    }
    return NULL;
}

// ---------------------------------------------------------------- measures

void crowd_measure(struct crowd *c) {
    c->measures = (struct crowd_measures){0};
    for (uint32_t i = 0; i < CROWD_NODES; i++) c->heard_ns[i] = 0;
    for (uint32_t i = 0; i < CROWD_NODES; i++) c->cables.ends[i].sent = 0;
}

struct crowd_measures crowd_measures(const struct crowd *c) {
    struct crowd_measures measures = c->measures;
    for (uint32_t i = 0; i < CROWD_NODES; i++) measures.node_frames += c->cables.ends[i].sent;
    measures.node_frames -= measures.client_frames;
    return measures;
}

static void keep_max(uint64_t *max, uint64_t value) {
    if (value > *max) *max = value;
}

// Packets for a follower come from the leader, as long as there is no election.
static void listen(struct crowd *c, uint64_t now_ns) {
    for (uint32_t i = 0; i < CROWD_NODES; i++) {
        if (i == c->leader || c->cables.ends[i].last == c->heard[i]) continue;
        if (c->heard_ns[i] != 0) keep_max(&c->measures.longest_silence_ns, now_ns - c->heard_ns[i]);
        c->heard_ns[i] = now_ns;
        c->heard[i] = c->cables.ends[i].last;
    }
}

// ---------------------------------------------------------------- clients

static void begin_frame(struct crowd *c, struct wire_writer *writer) {
    wire_begin(writer, c->out.data, WIRE_FRAME_MAX, CLUSTER, 0, 0);
}

static void send_frame(struct crowd *c, struct wire_writer *writer, uint64_t now_ns) {
    c->out.length = (uint16_t)wire_finish(writer);
    c->out.endpoint = cables_endpoint(c->leader);
    struct packet *packet = &c->out;
    struct port *port = &c->cables.ends[CROWD_NODES].port;
    port->ops->tx_burst(port, now_ns, &packet, 1);
}

static void send_requests(struct crowd *c, struct session *session, uint64_t now_ns) {
    struct wire_writer writer;
    begin_frame(c, &writer);
    for (uint32_t i = 0; i < AT_ONCE; i++) {
        if (!(session->open & (1u << i))) continue;
        struct crowd_ask ask = {0};
        c->ask(c->context, session->first + i, &ask);
        uint32_t name = (uint32_t)strlen(ask.name), value = ask.request.value_length;
        uint32_t length = (uint32_t)sizeof(struct wire_request) + name + value;
        if (length > wire_room(&writer)) {
            send_frame(c, &writer, now_ns);
            begin_frame(c, &writer);
        }
        struct wire_request *out = wire_add(&writer, WIRE_REQUEST, 0, length);
        ask.request.head = out->head;
        ask.request.session = session->id;
        ask.request.sequence = session->sequence - AT_ONCE + 1 + i;
        ask.request.name_length = (uint8_t)name;
        *out = ask.request;
        memcpy(out + 1, ask.name, name);
        memcpy((uint8_t *)(out + 1) + name, ask.value, value);
    }
    send_frame(c, &writer, now_ns);
    session->asked_ns = now_ns;
}

static void take_reply(struct crowd *c, const struct wire_reply *reply) {
    c->measures.replies++;
    if (reply->status == WIRE_BUSY || reply->status == WIRE_NOT_LEADER) return;
    for (uint32_t i = 0; i < CROWD_SESSIONS; i++) {
        struct session *session = &c->sessions[i];
        uint64_t place = reply->sequence - (session->sequence - AT_ONCE + 1);
        if (reply->session != session->id || place >= AT_ONCE || !(session->open & (1u << place)))
            continue;
        session->open &= ~(1u << place);
        c->answered(c->context, session->first + (uint32_t)place, reply);
        return;
    }
}

static void receive(struct crowd *c, uint64_t now_ns) {
    struct packet *burst[PACKET_BURST];
    struct port *port = &c->cables.ends[CROWD_NODES].port;
    for (uint32_t i = 0; i < PACKET_BURST; i++) burst[i] = &c->in[i];
    uint32_t count = port->ops->rx_burst(port, now_ns, burst, PACKET_BURST);
    c->measures.client_frames += count;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t offset = 0;
        const struct wire_head *head;
        while ((head = wire_next(burst[i]->data, &offset)) != NULL) {
            if (head->type == WIRE_EVENT) {
                c->measures.events++;
                c->measures.event_token = ((const struct wire_event *)head)->token;
                c->measures.event_lease = ((const struct wire_event *)head)->lease;
            }
            if (head->type == WIRE_REPLY) take_reply(c, (const struct wire_reply *)head);
        }
    }
}

void crowd_round(struct crowd *c) {
    for (uint32_t i = 0; i < CROWD_NODES; i++) {
        uint64_t now_ns = crowd_now_ns(c);
        node_poll_port(c->nodes[i], now_ns);
        node_poll_consensus(c->nodes[i], now_ns);
        node_poll_wal(c->nodes[i], now_ns);
        disk_memory_land_all(c->disks[i]);
        if (i == c->leader) keep_max(&c->measures.longest_round_ns, crowd_now_ns(c) - now_ns);
        if (node_failure(c->nodes[i]) != NULL) fail_msg("%s", node_failure(c->nodes[i]));
    }
    uint64_t now_ns = crowd_now_ns(c);
    listen(c, now_ns);
    receive(c, now_ns);
}

void crowd_skip(struct crowd *c, uint64_t ns) {
    const uint64_t step = CROWD_HEARTBEAT_NS / 8;
    for (uint64_t end_ns = crowd_now_ns(c) + ns; crowd_now_ns(c) < end_ns;) {
        c->skipped_ns += ns < step ? ns : step;
        crowd_round(c);
    }
}

// Gives each idle session its next requests, until all are answered.
static void ask_rest(struct crowd *c) {
    for (bool open = true; open;) {
        uint64_t now_ns = crowd_now_ns(c);
        open = false;
        for (uint32_t i = 0; i < CROWD_SESSIONS; i++) {
            struct session *session = &c->sessions[i];
            uint32_t take = c->count - c->next < AT_ONCE ? c->count - c->next : AT_ONCE;
            if (session->open == 0 && take > 0) {
                session->first = c->next;
                session->open = (1u << take) - 1;
                session->sequence += AT_ONCE;
                c->next += take;
                send_requests(c, session, now_ns);
            } else if (session->open != 0 && now_ns - session->asked_ns > RESEND_NS) {
                send_requests(c, session, now_ns);
            }
            open = open || session->open != 0;
        }
        crowd_round(c);
    }
}

static void ask_session(void *context, uint32_t i, struct crowd_ask *ask) {
    ask->request = (struct wire_request){.op = WIRE_OP_SESSION_OPEN, .token = i + 1};
}
static void take_session(void *context, uint32_t i, const struct wire_reply *reply) {
    uint64_t *ids = context;
    ids[i] = reply->token;
}

void crowd_ask_all(struct crowd *c, uint32_t count, crowd_ask_fn ask, crowd_answered_fn answered,
                   void *context) {
    if (c->sessions[0].id == 0 && ask != ask_session) {
        uint64_t ids[CROWD_SESSIONS] = {0};
        crowd_ask_all(c, CROWD_SESSIONS, ask_session, take_session, ids);
        for (uint32_t i = 0; i < CROWD_SESSIONS; i++)
            c->sessions[i] = (struct session){.id = ids[i]};
    }
    c->next = 0;
    c->count = count;
    c->ask = ask;
    c->answered = answered;
    c->context = context;
    ask_rest(c);
}
