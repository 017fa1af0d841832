// A party without keys, in each sealed life and also after healing. It overhears all datagrams, and can
// send from any address. It sends what would ruin an open cluster, and copies of what it has heard: whole,
// cut short, changed, and to the wrong party. The rules of sim_seal.c and all others must hold anyway.
//
// Rule: it gets no reply that is longer than its datagram, and no more replies than it has sent.
//
// As a fault, it also swaps destinations. That happens in open lives too, where it stands for an accident.
#include <stdlib.h>
#include <string.h>

#include "sealed.h"
#include "sim_internal.h"
#include "wire.h"

#define HEARD       64u
#define STRANGER_IP 0x0a630001u // its port is the length of the datagram
#define FUTURE      (1ull << 62)

struct datagram {
    uint64_t from, to;
    uint32_t length;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
};

struct sim_stranger {
    struct sim *sim;
    uint64_t unanswered;
    // Frames, and the rarer datagrams that open channels.
    struct datagram heard[2][HEARD];
    struct datagram newest;
};

struct sim_stranger *sim_stranger_create(struct sim *sim) {
    struct sim_stranger *stranger = calloc(1, sizeof *stranger);
    stranger->sim = sim;
    return stranger;
}

static void keep(struct datagram *kept, uint64_t from, uint64_t to, const void *bytes,
                 uint32_t length) {
    kept->from = from;
    kept->to = to;
    kept->length = length;
    memcpy(kept->bytes, bytes, length);
}

void sim_stranger_hears(struct sim_stranger *stranger, uint64_t from, uint64_t to,
                        const void *bytes, uint32_t length) {
    struct sim *sim = stranger->sim;
    enum sealed_kind kind = sealed_kind_of(bytes, length);
    bool opens = kind == SEALED_OPEN || kind == SEALED_ACCEPT;
    if (to >> 16 == wire_endpoint_pack(STRANGER_IP, 0) >> 16) {
        if (length > (uint16_t)to || stranger->unanswered-- == 0)
            sim_broken(sim, "a party without keys gets %u bytes for %u", length, (uint16_t)to);
    } else if (opens || sim_draw(sim, 16) == 0) {
        keep(&stranger->newest, from, to, bytes, length);
        if (sim_draw(sim, 4) == 0)
            keep(&stranger->heard[opens][sim_draw(sim, HEARD)], from, to, bytes, length);
    }
}

static const struct sim_machine *some_machine(struct sim *sim) {
    return &sim->machines[sim_draw(sim, sim->node_count)];
}

// ---------------------------------------------------------------- what works against an open cluster

static void forge_raft(struct sim *sim, struct wire_writer *writer) {
    if (sim_draw(sim, 2) == 0) {
        struct wire_vote *vote = wire_add(writer, WIRE_VOTE, 0, sizeof *vote);
        vote->term = vote->last_index = vote->last_term = FUTURE;
        return;
    }
    struct wire_append *append =
        wire_add(writer, WIRE_APPEND, 0, sizeof *append + sizeof(struct wire_entry));
    const struct sim_machine *leader = sim_leader(sim);
    if (leader != NULL) {
        append->prev_index = raft_last(node_raft(leader->node));
        append->prev_term = append->term = raft_term(node_raft(leader->node));
    }
    append->commit = append->prev_index + 1;
    append->count = 1;
    *(struct wire_entry *)(append + 1) =
        (struct wire_entry){.term = append->term, .time_ns = FUTURE, .type = RAFT_ENTRY_NOOP};
}

// Questions with long answers, and guesses of sessions and leases.
static void forge_requests(struct sim *sim, struct wire_writer *writer) {
    static const uint16_t ops[] = {WIRE_OP_STATUS,  WIRE_OP_COUNTERS,      WIRE_OP_RANGE,
                                   WIRE_OP_MEMBERS, WIRE_OP_SESSION_CLOSE, WIRE_OP_LEASE_REVOKE};
    for (uint64_t left = 1 + sim_draw(sim, 2) * sim_draw(sim, 16); left > 0; left--) {
        struct wire_request *request = wire_add(writer, WIRE_REQUEST, 0, sizeof *request);
        request->op = ops[sim_draw(sim, sizeof ops / sizeof *ops)];
        if (!wire_op_is_logged(request->op)) continue;
        request->session = sim->answered - sim_draw(sim, 64);
        request->sequence = request->op == WIRE_OP_LEASE_REVOKE;
        request->lease =
            request->op == WIRE_OP_LEASE_REVOKE ? sim->answered - sim_draw(sim, 64) : 0;
    }
}

static void forge_frame(struct sim *sim, struct datagram *out) {
    const struct sim_machine *pretended = sim_draw(sim, 2) == 0 ? some_machine(sim) : NULL;
    struct wire_writer writer;
    wire_begin(&writer, out->bytes, WIRE_FRAME_MAX, SIM_CLUSTER, sim->group,
               pretended != NULL ? pretended->id : 0);
    (pretended != NULL ? forge_raft : forge_requests)(sim, &writer);
    out->length = wire_finish(&writer);
    out->from = pretended != NULL ? pretended->endpoint : 0;
    out->to = some_machine(sim)->endpoint;
}

// ---------------------------------------------------------------- what it makes of a datagram

static void alter(struct sim *sim, struct datagram *out) {
    struct sealed_frame *frame = (struct sealed_frame *)out->bytes;
    const struct { uint64_t from, to; } heard = {out->from, out->to};
    switch (sim_draw(sim, 10)) {
    case 0:
        out->length = 1 + (uint32_t)sim_draw(sim, out->length);
        if (out->length > 8) out->length &= ~7u;
        return;
    case 1:
        out->bytes[sim_draw(sim, out->length)] ^= (uint8_t)(1u << sim_draw(sim, 8));
        return;
    case 2: // if this moved the window, the real frames would be too old
        frame->sequence += 1ull << sim_draw(sim, 40);
        return;
    case 3:
        out->to = some_machine(sim)->endpoint;
        return;
    case 4: // back to its sender
        out->from = heard.to, out->to = heard.from;
        frame->head.kind = frame->head.kind == SEALED_INWARD ? SEALED_OUTWARD : SEALED_INWARD;
        return;
    case 5:
        out->from = heard.to, out->to = heard.from,
        out->length =
            frame->head.kind == SEALED_OPEN ? sizeof frame->head : sizeof(struct sealed_reset);
        frame->head = sealed_head(frame->head.kind == SEALED_OPEN ? SEALED_REFUSE : SEALED_RESET,
                                  frame->head.id);
        return;
    case 6: {
        static const uint16_t lengths[] = {sizeof(struct sealed_frame),
                                           sizeof(struct sealed_cookie), sizeof(struct sealed_tls)};
        static const uint8_t kinds[] = {SEALED_CLOSE, SEALED_KNOCK, SEALED_TLS_ASK};
        uint64_t which = sim_draw(sim, 3);
        if (lengths[which] > out->length)
            memset(out->bytes + out->length, 0, lengths[which] - out->length);
        frame->head = sealed_head(kinds[which], frame->head.id);
        out->length = lengths[which];
        return;
    }
    default: // unchanged
        return;
    }
}

void sim_stranger_step(struct sim_stranger *stranger) {
    struct sim *sim = stranger->sim;
    struct datagram out;
    uint64_t kind = sim_draw(sim, 16);
    if (kind == 0) {
        forge_frame(sim, &out);
    } else if (kind <= 3) {
        const struct datagram *heard =
            kind == 3 ? &stranger->newest : &stranger->heard[kind - 1][sim_draw(sim, HEARD)];
        if (heard->length == 0) return;
        keep(&out, heard->from, heard->to, heard->bytes, heard->length);
        alter(sim, &out);
    } else {
        return;
    }
    bool own = out.from == 0 || sim_draw(sim, 4) == 0;
    for (uint64_t left = 1 + sim_draw(sim, 2) * sim_draw(sim, 4); left > 0; left--) {
        stranger->unanswered += own;
        sim->stats.forged++;
        sim_net_inject(sim->net,
                       own ? wire_endpoint_pack(STRANGER_IP, (uint16_t)out.length) : out.from,
                       out.to, out.bytes, out.length);
    }
}

// ---------------------------------------------------------------- on the path

// The sender is a node or a client. For the rules of progress, its links to the two nodes are cut.
bool sim_swap_destinations(struct sim *sim) {
    const struct sim_machine *node = some_machine(sim), *a = some_machine(sim),
                             *b = some_machine(sim);
    while (sim->node_count > 2 && (a == node || b == node || a == b)) a = b, b = some_machine(sim);
    uint64_t client = sim_draw(sim, 4) == 0 ? sim_workload_endpoint(sim->workload, 0) : 0;
    if (sim->faults.cut_until_ns != 0 || sim->node_count <= 2) return false;
    uint64_t longest_ms = sim_draw(sim, 4) == 0 ? 1500 : 150;
    uint64_t until_ns = sim->faults.cut_until_ns = sim->now_ns + sim_draw(sim, longest_ms * SIM_MS);
    enum sim_disguise disguised = (enum sim_disguise)sim_draw(sim, DISGUISES);
    sim_net_detour(sim->net, client != 0 ? client : node->endpoint, a->endpoint, b->endpoint,
                   disguised);
    sim_trace(sim, "nodes %u and %u get each other's datagrams from node %u (0: a client)", a->id,
              b->id, client != 0 ? 0 : node->id);
    for (uint32_t i = 0, sender = (uint32_t)(node - sim->machines);
         client == 0 && i < sim->node_count; i++)
        if (&sim->machines[i] == a || &sim->machines[i] == b)
            sim->liveness.cut_ns[sender][i] = sim->liveness.cut_ns[i][sender] = until_ns;
    return true;
}
