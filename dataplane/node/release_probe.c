// Asks the members for their feature levels. See release_probe.h.
#include "release_probe.h"

#include "byzantine.h"
#include "conclave_random.h"
#include "edge/edge.h"
#include "wire.h"

#define ASK_AGAIN_NS (20 * MS_NS)

struct probed {
    uint16_t id;
    uint64_t endpoint, nonce;
    bool is_heard;  // a datagram has come from its address
    bool is_recent; // it supports FEATURE_LEVEL_OLDEST_SERVED
    bool is_old;    // it does not
    // Release 0.1.0 at level 0 ignores hellos. Its leaders and candidates send no cluster UID.
    bool has_sent_hello;
    uint64_t lacked_uid_ns; // its last such frame. 0: none
};

struct release_probe {
    struct packet packet;
    const struct node_options *options;
    struct node_memory memory;
    struct gate *gate; // NULL: the node is open
    uint64_t began_ns, ask_ns, random;
    uint32_t count;
    struct probed members[RAFT_NODES_MAX];
};

#define EACH_PROBED(probe, member)                                                                 \
    for (auto member = (probe)->members; member < (probe)->members + (probe)->count; member++)

static struct probed *add_member(struct release_probe *probe, uint16_t id, uint64_t endpoint) {
    struct probed *member = &probe->members[probe->count++];
    *member = (struct probed){id, endpoint, random_next(&probe->random) << 16 | id};
    return member;
}

struct release_probe *release_probe_open(const struct node_options *options, uint64_t now_ns,
                                         char error[256]) {
    struct node_memory memory = {.allocator = options->allocator};
    struct release_probe *probe = node_memory_take(&memory, sizeof *probe, error);
    if (probe == NULL) return NULL;
    probe->options = options;
    probe->memory = memory;
    probe->began_ns = probe->ask_ns = now_ns;
    probe->random = options->seed;
    for (uint32_t i = 0; i < options->node_count; i++) {
        const struct node_peer *node = &options->nodes[i];
        if (node->id != options->id && node->endpoint != 0)
            (void)add_member(probe, node->id, node->endpoint);
    }
    if (options->security.handshakes == NULL) return probe;
    probe->gate = gate_open(options, &probe->memory, error);
    if (probe->gate != NULL) return probe;
    release_probe_close(probe);
    return NULL;
}

void release_probe_close(struct release_probe *probe) {
    struct node_memory memory = probe->memory; // a copy, because `probe` is part of this memory
    gate_close(probe->gate);
    node_memory_return_all(&memory);
}

// In the Byzantine mode, the faulty nodes may pose as old ones.
uint16_t release_probe_too_old(const struct release_probe *probe) {
    const struct node_options *options = probe->options;
    uint32_t tolerated = options->bft.keys != NULL ? (options->node_count - 1) / 3 : 0, old = 0;
    EACH_PROBED(probe, member) {
        old += member->is_old;
        if (old > tolerated) return member->id;
    }
    return 0;
}

// The question says nothing about this node's disk that the member could act on.
static void ask(struct release_probe *probe, const struct probed *member, uint64_t now_ns) {
    const struct node_options *o = probe->options;
    struct packet *packet = &probe->packet;
    struct wire_writer writer;
    wire_begin(&writer, packet->data, WIRE_FRAME_MAX, o->cluster, o->group, o->id);
    struct wire_hello *hello = wire_add(&writer, WIRE_HELLO, 0, sizeof *hello);
    hello->nonce = member->nonce;
    hello->level = FEATURE_LEVEL_NEWEST;
    hello->state = WIRE_DISK_LOST;
    packet->length = (uint16_t)wire_finish(&writer);
    packet->endpoint = member->endpoint;
    packet->to_node = member->id;
    if (probe->gate == NULL || gate_seal(probe->gate, now_ns, packet))
        o->port->ops->tx_burst(o->port, now_ns, &packet, 1);
}

// True: the packet now has a valid frame of this cluster, which the node would accept.
static bool open_frame(struct release_probe *probe, uint64_t now_ns) {
    struct packet *packet = &probe->packet;
    struct account *account = NULL;
    enum gate_verdict verdict =
        probe->gate != NULL ? gate_receive(probe->gate, now_ns, packet, &account) : GATE_PLAIN;
    if (verdict == GATE_DONE ||
        wire_check_as(packet->data, packet->length, verdict == GATE_OPENED) != WIRE_VALID ||
        wire_check_place(packet->data, probe->options->cluster, probe->options->group) !=
            WIRE_VALID)
        return false;
    return probe->gate == NULL || verdict == GATE_OPENED ||
           gate_admits_plain(probe->gate, now_ns, packet);
}

static void note_level(struct probed *member, uint32_t level, bool is_fresh) {
    if (level >= FEATURE_LEVEL_OLDEST_SERVED)
        member->is_recent = true;
    else if (is_fresh)
        member->is_old = true;
}

static void take_frame(struct release_probe *probe, struct probed *member, uint64_t now_ns) {
    const struct wire_frame *frame = (const struct wire_frame *)probe->packet.data;
    uint32_t offset = 0;
    if (frame->source != member->id) return;
    for (const struct wire_head *head; (head = wire_next(frame, &offset)) != NULL;) {
        if (head->type == WIRE_HELLO) {
            const struct wire_hello *hello = (const struct wire_hello *)head;
            member->has_sent_hello = true;
            note_level(member, hello->level, hello->nonce == member->nonce);
        } else if (head->type == WIRE_BFT_STATE && probe->options->bft.keys != NULL) {
            note_level(member, ((const struct wire_bft_state *)head)->level, true);
        } else if ((head->type == WIRE_APPEND || head->type == WIRE_VOTE) && frame->counter == 0) {
            member->lacked_uid_ns = now_ns;
        }
    }
}

static bool has_recent_member(const struct release_probe *probe) {
    EACH_PROBED(probe, member) {
        if (member->is_recent) return true;
    }
    return false;
}

// The configuration may lack members that were added later. Their leader sends to this node, and is
// asked like the others. The members of the Byzantine mode never change.
static void meet_stranger(struct release_probe *probe, uint64_t now_ns) {
    const struct wire_frame *frame = (const struct wire_frame *)probe->packet.data;
    uint64_t endpoint = probe->packet.endpoint;
    if (probe->options->bft.keys != NULL || probe->count == RAFT_NODES_MAX) return;
    if (has_recent_member(probe) || !open_frame(probe, now_ns)) return;
    if (frame->source == 0 || frame->source == probe->options->id) return;
    add_member(probe, frame->source, endpoint)->is_heard = true;
}

static struct probed *find_sender(struct release_probe *probe) {
    EACH_PROBED(probe, member) {
        if (member->endpoint == probe->packet.endpoint) return member;
    }
    return NULL;
}

// Requests get no answer. A client that gets a ticket here asks for another one when the node runs.
static void receive(struct release_probe *probe, uint64_t now_ns) {
    struct port *port = probe->options->port;
    struct packet *packet = &probe->packet;
    for (uint32_t i = 0; i < PACKET_BURST && port->ops->rx_burst(port, now_ns, &packet, 1); i++) {
        if (packet->length == 0) continue;
        struct probed *member = find_sender(probe);
        if (member == NULL) {
            meet_stranger(probe, now_ns);
            continue;
        }
        member->is_heard = true;
        if (open_frame(probe, now_ns)) take_frame(probe, member, now_ns);
    }
}

static bool is_awaited(const struct release_probe *probe, const struct probed *member,
                       uint64_t now_ns) {
    uint64_t wait_ns = member->is_heard ? RELEASE_PROBE_HEARD_NS : RELEASE_PROBE_SILENT_NS;
    return !member->is_recent && !member->is_old && now_ns - probe->began_ns < wait_ns;
}

// Stale frames may come at the start, but not for the whole wait.
static bool has_level_0(const struct release_probe *probe, const struct probed *member) {
    return !member->has_sent_hello &&
           member->lacked_uid_ns > probe->began_ns + RELEASE_PROBE_HEARD_NS / 2;
}

bool release_probe_poll(struct release_probe *probe, uint64_t now_ns, uint64_t wall_s) {
    if (probe->gate != NULL) {
        gate_set_wall_clock(probe->gate, wall_s);
        (void)gate_send_handshakes(probe->gate, now_ns);
    }
    bool asks = now_ns >= probe->ask_ns;
    if (asks) probe->ask_ns = now_ns + ASK_AGAIN_NS;
    EACH_PROBED(probe, member) {
        if (asks && is_awaited(probe, member, now_ns)) ask(probe, member, now_ns);
    }
    receive(probe, now_ns);
    bool waits = !has_recent_member(probe) && now_ns - probe->began_ns < RELEASE_PROBE_SILENT_NS;
    EACH_PROBED(probe, member) {
        if (is_awaited(probe, member, now_ns))
            waits = true;
        else if (has_level_0(probe, member))
            member->is_old = true;
    }
    return waits && release_probe_too_old(probe) == 0;
}
