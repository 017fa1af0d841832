// Micro benchmark of a put on three complete nodes: from the client's frame to the frame with the
// reply. The nodes run on one thread in virtual time. Their cables and disks are in memory, so the
// kernel, the network and waiting do not count. Runs a second time with `conclave trace` active.
#include <assert.h>
#include <stdio.h>

#include "base.h"
#include "cables.h"
#include "disk_memory.h"
#include "harness.h"
#include "node.h"
#include "wire.h"

#define ROUND_NS 5000u // a put takes about 10 rounds, as long as over the kernel's loopback
#define CLUSTER  0xc0c1u
#define NODES    3u // the cables also have an end for the client
#define NAME     "orders/7"
#define ASK_NS   (100 * MS_NS) // interval between requests for traces

struct cluster {
    struct cables cables;
    struct node *nodes[NODES];
    struct disk *disks[NODES];
    uint32_t leader;
    uint64_t now_ns, asked_ns;
    uint64_t session, sequence, answered;
    uint32_t batch;
    bool traced;
    struct packet out, in[PACKET_BURST];
};

static bool open_node(struct cluster *c, uint32_t i) {
    char error[256];
    struct node_options options = {
        .cluster = CLUSTER,
        .id = (uint16_t)(i + 1),
        .node_count = NODES,
        .election_ns = 150 * MS_NS,
        .heartbeat_ns = 30 * MS_NS,
        .log_entries = 4096,
        .log_bytes = 1u << 20,
        .window_entries = 1024,
        .limits =
            {.sessions = 16, .leases = 64, .locks = 64, .claims = 64, .keys = 64, .pieces = 64},
        .memory = true,
        .segment_bytes = 1u << 20,
        .segment_count = 4,
        .snapshot_percent = 50,
        .keep_percent = 10,
        .seed = i + 1,
        .port = &c->cables.ends[i].port,
        .disk = c->disks[i] = disk_memory_create()};
    for (uint32_t k = 0; k < NODES; k++)
        options.nodes[k] =
            (struct node_peer){.id = (uint16_t)(k + 1), .endpoint = cables_endpoint(k)};
    c->nodes[i] = node_open(&options, c->now_ns, error);
    if (c->nodes[i] == NULL) fprintf(stderr, "node: %s\n", error);
    if (c->nodes[i] != NULL) node_share_thread(c->nodes[i]);
    return c->nodes[i] != NULL;
}

// Polls the three stages of a node like topology.c on a single thread.
static void poll_nodes(struct cluster *c) {
    c->now_ns += ROUND_NS;
    for (uint32_t i = 0; i < NODES; i++) {
        node_poll_port(c->nodes[i], c->now_ns);
        node_poll_consensus(c->nodes[i], c->now_ns);
        node_poll_wal(c->nodes[i], c->now_ns);
        disk_memory_land_all(c->disks[i]);
        node_complete_consensus(c->nodes[i], c->now_ns);
        node_send_port(c->nodes[i], c->now_ns);
    }
}

static void hear(struct cluster *c) {
    struct port *port = &c->cables.ends[NODES].port;
    struct packet *packets[PACKET_BURST];
    for (uint32_t i = 0; i < PACKET_BURST; i++) packets[i] = &c->in[i];
    uint32_t count = port->ops->rx_burst(port, c->now_ns, packets, PACKET_BURST);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t offset = 0;
        const void *message;
        while ((message = wire_next(packets[i]->data, &offset)) != NULL) {
            const struct wire_reply *reply = message;
            if (reply->op == WIRE_OP_TRACES) continue;
            assert(reply->status == WIRE_OK);
            c->answered++;
            if (reply->op == WIRE_OP_SESSION_OPEN) c->session = reply->token;
        }
    }
}

// Sends the same request several times, each with its own sequence number, in as few frames as
// possible.
static void send_request(struct cluster *c, uint32_t node, const struct wire_request *asked,
                         const char *name, uint32_t times) {
    struct port *port = &c->cables.ends[NODES].port;
    struct packet *packet = &c->out;
    uint32_t name_length = (uint32_t)strlen(name);
    packet->endpoint = cables_endpoint(node);
    while (times > 0) {
        struct wire_writer writer;
        struct wire_request *request;
        wire_begin(&writer, packet->data, WIRE_FRAME_MAX, CLUSTER, 0, 0);
        while (times > 0 && (request = wire_add(&writer, WIRE_REQUEST, 0,
                                                (uint32_t)sizeof *request + name_length)) != NULL) {
            struct wire_head head = request->head;
            *request = *asked;
            request->head = head;
            request->session = c->session;
            request->sequence = ++c->sequence;
            request->name_length = (uint8_t)name_length;
            memcpy(request + 1, name, name_length);
            times--;
        }
        packet->length = (uint16_t)wire_finish(&writer);
        port->ops->tx_burst(port, c->now_ns, &packet, 1);
    }
}

static void ask_for_traces(struct cluster *c) {
    uint64_t session = c->session;
    c->session = 0; // this request needs no session
    for (uint32_t i = 0; i < NODES; i++)
        send_request(c, i, &(struct wire_request){.op = WIRE_OP_TRACES, .amount = UINT64_MAX}, "",
                     1);
    c->session = session;
    c->sequence -= NODES;
    c->asked_ns = c->now_ns;
}

static void run_puts(void *context, uint64_t iterations) {
    struct cluster *c = context;
    while (iterations-- > 0) {
        uint64_t wanted = c->answered + c->batch;
        if (c->traced && c->now_ns - c->asked_ns >= ASK_NS) ask_for_traces(c);
        send_request(c, c->leader, &(struct wire_request){.op = WIRE_OP_PUT}, NAME, c->batch);
        while (c->answered < wanted) {
            poll_nodes(c);
            hear(c);
        }
    }
}

static void teardown(void *context) {
    struct cluster *c = context;
    for (uint32_t i = 0; i < NODES; i++) {
        if (c->nodes[i] != NULL) node_close(c->nodes[i]);
        if (c->disks[i] != NULL) disk_memory_destroy(c->disks[i]);
    }
    free(c);
}

static bool elect(struct cluster *c) {
    for (uint32_t round = 0; round < 1000000; round++) {
        poll_nodes(c);
        for (c->leader = 0; c->leader < NODES; c->leader++)
            if (raft_leader_ready(node_raft(c->nodes[c->leader])) &&
                machine_level(node_machine(c->nodes[c->leader])) == FEATURE_LEVEL_NEWEST)
                return true;
    }
    fprintf(stderr, "node: no leader was elected\n");
    return false;
}

static void *create(uint64_t batch, bool traced) {
    struct cluster *c = BENCH_NEW(struct cluster);
    bool good = true;
    cables_create(&c->cables);
    c->now_ns = MS_NS;
    c->batch = (uint32_t)batch;
    for (uint32_t i = 0; i < NODES && good; i++) good = open_node(c, i);
    if (!good || !elect(c)) {
        teardown(c);
        return NULL;
    }
    send_request(c, c->leader, &(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .token = 1}, "",
                 1);
    while (c->session == 0) {
        poll_nodes(c);
        hear(c);
    }
    c->traced = traced;
    c->asked_ns = c->now_ns - ASK_NS;
    run_puts(c, 20 * MS_NS / ROUND_NS / 4); // nodes start tracing after 10 ms
    return c;
}

static void *setup(uint64_t batch) {
    return create(batch, false);
}
static void *setup_traced(uint64_t batch) {
    return create(batch, true);
}

const struct bench bench_node[] = {
    {"node/put", setup, run_puts, teardown, 0, {1, 32}},
    {"node/put_traced", setup_traced, run_puts, teardown, 0, {1, 32}},
    {0},
};
