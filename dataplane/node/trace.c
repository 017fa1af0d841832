// See trace.h.
#include "trace.h"

#include <stdatomic.h>

#include "edge/edge.h"
#include "stage_consensus.h"

#define NO_PLACE UINT32_MAX

static uint64_t read_ticks(const struct stage_consensus *stage) {
    return trace_ticks(stage->core.options.ticks);
}

static void note_moment(struct trace *trace, enum trace_moment moment, uint64_t ticks) {
    if (trace->ticks[moment] == 0) trace->ticks[moment] = ticks;
}

// The port stage notes the times of packets only while the node follows a request, or is about to.
static void set_stamping(struct stage_consensus *stage, bool on) {
    struct consensus_trace *t = &stage->trace;
    if (on == t->stamping) return;
    t->stamping = on;
    t->stamped_ticks = read_ticks(stage);
    atomic_store_explicit(stage->links.port_traced, on, memory_order_relaxed);
}

// False: the packet arrived before the port stage noted times. Its time is left over from an
// earlier use.
static bool current_is_stamped(const struct stage_consensus *stage) {
    const struct packet *packet = comms_current_packet(stage->comms);
    return atomic_load_explicit(&packet->ticks, memory_order_relaxed) >= stage->trace.stamped_ticks;
}

// ---------------------------------------------------------------- finished traces

// Steps that did not happen took no time. A cluster of one node sends no entries, and a follower
// does not wait for a commit before it replies.
static void fill_gaps(struct trace *trace) {
    uint64_t *ticks = trace->ticks;
    note_moment(trace, TRACE_SENT, ticks[TRACE_STEPPED]);
    note_moment(trace, TRACE_COMMITTED, ticks[TRACE_DURABLE]);
    note_moment(trace, TRACE_APPLIED, ticks[TRACE_COMMITTED]);
    note_moment(trace, TRACE_FOLLOWED, ticks[TRACE_STEPPED]);
    // The counters of two CPUs can differ by a few ticks.
    for (enum trace_moment m = TRACE_TAKEN; m <= TRACE_ANSWERED; m++)
        if (ticks[m] < ticks[m - 1]) ticks[m] = ticks[m - 1];
    for (enum trace_moment m = TRACE_FOLLOWED; m <= TRACE_DURABLE; m++)
        if (ticks[m] < ticks[TRACE_STEPPED]) ticks[m] = ticks[TRACE_STEPPED];
}

static void keep_trace(struct stage_consensus *stage, struct trace *trace) {
    struct consensus_trace *t = &stage->trace;
    struct wire_trace *out = &t->kept[t->count++ % TRACE_KEPT];
    uint64_t ns[TRACE_MOMENTS]; // since the packet was received
    double scale =
        (double)(stage->core.now_ns - t->base_ns) / (double)(read_ticks(stage) - t->base_ticks);
    fill_gaps(trace);
    for (uint32_t m = 0; m < TRACE_MOMENTS; m++)
        ns[m] = (uint64_t)((double)(trace->ticks[m] - trace->ticks[TRACE_RECEIVED]) * scale);
    // Clients know the entry by its number, not by its index.
    uint64_t first_number = machine_number(stage->machine) - machine_applied(stage->machine);
    *out = (struct wire_trace){.index = trace->index + first_number, .op = trace->op};
    for (uint32_t hop = WIRE_HOP_QUEUE; hop <= WIRE_HOP_ANSWER; hop++)
        out->hop_ns[hop] = (uint32_t)(ns[TRACE_TAKEN + hop] - ns[TRACE_TAKEN + hop - 1]);
    out->hop_ns[WIRE_HOP_REPLICA] = (uint32_t)(ns[TRACE_FOLLOWED] - ns[TRACE_STEPPED]);
    out->hop_ns[WIRE_HOP_DISK] = (uint32_t)(ns[TRACE_DURABLE] - ns[TRACE_STEPPED]);
    core_count(&stage->core, CONSENSUS_COUNT_TRACES, 1);
}
static_assert(TRACE_ANSWERED - TRACE_TAKEN == (int)WIRE_HOP_ANSWER, "a hop ends with each moment");
static_assert(TRACE_GIVE_UP_NS + TRACE_LINGER_NS < UINT32_MAX, "a hop fits 32 bits");

// Takes over the time at which the port stage has sent the packet, if it has. Call this before
// packets are taken from the pool in this round, because the packet could be used again.
static void note_sent(struct trace *trace, enum trace_moment moment, struct packet **packet) {
    if (*packet == NULL) return;
    uint64_t ticks = atomic_load_explicit(&(*packet)->ticks, memory_order_relaxed);
    if (ticks == 0) return;
    note_moment(trace, moment, ticks);
    *packet = NULL;
}

static void find_next_applied(struct stage_consensus *stage) {
    struct consensus_trace *t = &stage->trace;
    t->applying = 0;
    for (uint32_t k = t->last; k != t->first; k--) {
        const struct trace *trace = &t->open[(k - 1) % TRACE_OPEN];
        if (trace->op != 0 && trace->ticks[TRACE_APPLIED] == 0) t->applying = trace->index;
    }
}

void consensus_trace_begin_round(struct stage_consensus *stage) {
    struct consensus_trace *t = &stage->trace;
    for (uint32_t k = t->first; k != t->last; k++) {
        struct trace *trace = &t->open[k % TRACE_OPEN];
        if (trace->ended) continue;
        note_sent(trace, TRACE_SENT, &trace->sent);
        note_sent(trace, TRACE_ANSWERED, &trace->answer);
        // This node's disk may finish after the reply. Wait for it: otherwise only its fast writes
        // would count.
        trace->ended = trace->ticks[TRACE_ANSWERED] != 0 && trace->ticks[TRACE_DURABLE] != 0;
        if (trace->ended) keep_trace(stage, trace);
    }
    for (; t->first != t->last; t->first++) {
        const struct trace *trace = &t->open[t->first % TRACE_OPEN];
        if (!trace->ended && stage->core.now_ns - trace->began_ns < TRACE_GIVE_UP_NS) break;
        if (!trace->ended) core_count(&stage->core, CONSENSUS_COUNT_TRACES_LOST, 1);
    }
    find_next_applied(stage);
    t->armed = stage->core.now_ns >= t->due_ns && t->last - t->first < TRACE_OPEN;
    if (stage->core.now_ns >= t->until_ns) {
        t->on = t->armed = false;
        t->first = t->last;
        t->applying = 0;
    }
    set_stamping(stage, t->armed || trace_is_open(t));
}

// ---------------------------------------------------------------- moments

// Begins a trace for the packet that is being handled.
static struct trace *begin_trace(struct stage_consensus *stage) {
    struct consensus_trace *t = &stage->trace;
    struct trace *trace = &t->open[t->last++ % TRACE_OPEN];
    const struct packet *packet = comms_current_packet(stage->comms);
    t->armed = false;
    t->due_ns = stage->core.now_ns + TRACE_EVERY_NS;
    *trace = (struct trace){.began_ns = stage->core.now_ns};
    trace->ticks[TRACE_RECEIVED] = atomic_load_explicit(&packet->ticks, memory_order_relaxed);
    trace->ticks[TRACE_TAKEN] = read_ticks(stage);
    return trace;
}

void consensus_trace_request(struct stage_consensus *stage, const struct wire_request *request,
                             uint32_t place) {
    if (!current_is_stamped(stage)) return;
    stage->trace.place = place;
    begin_trace(stage)->op = request->op;
}

void consensus_trace_entries(struct stage_consensus *stage, uint64_t last_index) {
    if (current_is_stamped(stage)) begin_trace(stage)->index = last_index;
}

// The newest trace gets its index, or ends because its proposal was refused.
static void settle_newest(struct stage_consensus *stage) {
    struct consensus_trace *t = &stage->trace;
    const struct raft_effects *effects = &stage->core.effects;
    if (t->place == NO_PLACE) return;
    if (t->place < effects->proposed) {
        t->open[(t->last - 1) % TRACE_OPEN].index = effects->proposed_first + t->place;
    } else {
        t->last--;
        core_count(&stage->core, CONSENSUS_COUNT_TRACES_LOST, 1);
    }
    t->place = NO_PLACE;
    find_next_applied(stage);
}

void consensus_trace_stepped(struct stage_consensus *stage) {
    struct consensus_trace *t = &stage->trace;
    const struct raft *raft = stage->raft;
    const uint64_t now = read_ticks(stage), commit = raft_commit(raft);
    const uint64_t durable = raft_durable(raft), followed = raft_acknowledged(raft);
    settle_newest(stage);
    for (uint32_t k = t->first; k != t->last; k++) {
        struct trace *trace = &t->open[k % TRACE_OPEN];
        note_moment(trace, TRACE_STEPPED, now);
        if (trace->index <= durable) note_moment(trace, TRACE_DURABLE, now);
        if (trace->op == 0) continue;
        if (trace->index <= followed) note_moment(trace, TRACE_FOLLOWED, now);
        if (trace->index <= commit) note_moment(trace, TRACE_COMMITTED, now);
    }
}

// The packet with the last message to this endpoint. The port stage will note when it sends it.
// NULL: there was no packet left for the message.
static struct packet *watch_packet(struct stage_consensus *stage, uint64_t endpoint) {
    struct packet *packet = comms_packet_for(stage->comms, endpoint);
    if (packet != NULL) atomic_store_explicit(&packet->ticks, 0, memory_order_relaxed);
    return packet;
}

void consensus_trace_message(struct stage_consensus *stage, const struct raft_message *m) {
    struct consensus_trace *t = &stage->trace;
    for (uint32_t k = t->first; k != t->last; k++) {
        struct trace *trace = &t->open[k % TRACE_OPEN];
        uint64_t offset = trace->index - m->append.prev_index; // in an AppendEntries, from 1
        if (m->type == WIRE_APPEND && trace->op != 0 && trace->sent == NULL &&
            trace->ticks[TRACE_SENT] == 0 && offset - 1 < m->append.count)
            trace->sent = watch_packet(stage, comms_endpoint_of(stage->comms, m->peer));
        if (m->type == WIRE_APPEND_REPLY && trace->op == 0 && trace->answer == NULL &&
            trace->ticks[TRACE_ANSWERED] == 0 && m->append_reply.match >= trace->index)
            trace->answer = watch_packet(stage, comms_endpoint_of(stage->comms, m->peer));
    }
}

void consensus_trace_applied(struct stage_consensus *stage, uint64_t endpoint) {
    struct consensus_trace *t = &stage->trace;
    for (uint32_t k = t->first; k != t->last; k++) {
        struct trace *trace = &t->open[k % TRACE_OPEN];
        if (trace->op == 0 || trace->index != t->applying) continue;
        note_moment(trace, TRACE_APPLIED, read_ticks(stage));
        trace->answer = watch_packet(stage, endpoint);
    }
    find_next_applied(stage);
}

// ---------------------------------------------------------------- questions

uint32_t consensus_trace_read(struct stage_consensus *stage, uint64_t *from, struct wire_trace *out,
                              uint32_t max) {
    struct consensus_trace *t = &stage->trace;
    t->until_ns = stage->core.now_ns + TRACE_LINGER_NS;
    if (!t->on) {
        t->on = true;
        t->base_ns = stage->core.now_ns;
        t->base_ticks = read_ticks(stage);
        t->due_ns = stage->core.now_ns + TRACE_SETTLE_NS;
        t->place = NO_PLACE;
    }
    uint64_t oldest = t->count > TRACE_KEPT ? t->count - TRACE_KEPT : 0;
    if (*from > t->count) *from = t->count;
    if (*from < oldest) *from = oldest;
    uint32_t written = 0;
    for (; written < max && *from < t->count; ++*from) out[written++] = t->kept[*from % TRACE_KEPT];
    return written;
}
