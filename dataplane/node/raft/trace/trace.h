// Traces: where a request spends its time in a node. `conclave trace` shows them.
//
// The node follows a few requests, and notes the time at which each one passes from one module to
// the next. A leader follows requests of clients. A follower follows the entries that it receives.
//
// A node with a status port always traces. Otherwise tracing is off until a client asks for traces
// (WIRE_OP_TRACES), and again TRACE_LINGER_NS after the last question.
// While tracing is off, it costs a few branches that the CPU predicts. While it is on, the node
// follows one request per TRACE_EVERY_NS, which costs about 0.3 us each time, independent of the
// load. It follows several requests at the same time. So the requests that wait for a stalled disk
// are included.
//
// Times are values of the processor's time stamp counter: cheap to read, and equal on all CPUs.
//
// This module changes nothing in the node, except for the times in packets. Its struct is here only
// so that the checks below are inline: other modules use the functions.
#ifndef CONCLAVE_STAGE_TRACE_H
#define CONCLAVE_STAGE_TRACE_H

#include <stdint.h>

#include "base.h"
#include "raft/io/raft_io.h"

#define TRACE_EVERY_NS  MS_NS
#define TRACE_LINGER_NS (2 * SECOND_NS)
// The rate of the counter is measured against the clock, beginning with the first question. After
// this time, the rate is accurate to 1 %, and the first request is followed.
#define TRACE_SETTLE_NS (10 * MS_NS)
// A request that has not ended after this time never will: it was refused, or cut from the log.
#define TRACE_GIVE_UP_NS SECOND_NS
#define TRACE_OPEN                                                                                 \
    64u // requests followed at the same time: enough for a disk that stalls for 60 ms
#define TRACE_KEPT 1024u // the traces of a second. Clients ask more often than that

enum trace_moment {
    TRACE_RECEIVED,  // the port stage has received the packet
    TRACE_TAKEN,     // the consensus stage has taken it
    TRACE_STEPPED,   // the entry is in the log in memory
    TRACE_SENT,      // leader: the entry was sent to the first follower
    TRACE_COMMITTED, // leader: the entry is durable on a majority
    TRACE_APPLIED,   // leader: the entry is applied, and the reply is written
    TRACE_ANSWERED,  // the reply was sent
    TRACE_FOLLOWED,  // leader: the first follower has reported the entry as durable
    TRACE_DURABLE,   // the entry is on this node's own disk
    TRACE_MOMENTS
};

struct trace {
    uint64_t began_ns;
    uint64_t index; // in the log. 0: not proposed yet
    uint16_t op;    // 0: a follower's trace
    bool ended;
    uint64_t ticks[TRACE_MOMENTS]; // 0: not reached yet
    // The packets with the entry and with the reply. The port stage notes when it sends them. NULL:
    // not written yet, or already noted.
    struct packet *sent, *answer;
};

struct follower_timer {
    uint64_t index, began_ns; // of the entry that the follower has yet to report
    bool held;                // the entry waits in a batch. That time is not the follower's
};

struct tracer {
    struct core *core;
    struct comms *comms;
    struct raft_io *io;
    const struct raft *raft;
    const struct machine *machine;
    _Atomic uint32_t *port_traced; // makes the port stage note when packets pass it

    bool on;
    bool armed;                   // follow the next request or entry
    uint64_t until_ns;            // a client wants traces until this time
    uint64_t due_ns;              // follow the next request after this time
    uint64_t base_ns, base_ticks; // when tracing was switched on, by both clocks
    bool stamping;                // the port stage notes when packets pass it
    uint64_t stamped_ticks;       // since when it has done so
    uint32_t position;            // of the newest trace, among the entries of this round
    uint64_t applying;            // index of the next traced entry to be applied. 0: none
    uint32_t first, last;         // of the open traces: a ring, the numbers rise endlessly
    struct trace open[TRACE_OPEN];
    uint64_t count;                     // finished traces since the node's start
    struct wire_trace kept[TRACE_KEPT]; // the newest finished traces

    uint32_t timed; // followers.c: a bit for each timer that runs
    uint64_t timers_due_ns;
    struct follower_timer timers[WIRE_MEMBERS_MAX];
};

// NULL: `error` says what to do.
struct tracer *tracer_open(struct stage_consensus *stage, struct raft_io *io,
                           _Atomic uint32_t *port_traced, char error[256]);

static inline bool tracer_is_on(const struct tracer *tracer) {
    return tracer->on;
}
static inline bool tracer_is_asked(const struct tracer *tracer) { // by a client
    return tracer->core->now_ns < tracer->until_ns;
}
static inline bool tracer_is_open(const struct tracer *tracer) {
    return tracer->first != tracer->last;
}
static inline bool tracer_is_armed(const struct tracer *tracer) {
    return tracer->armed;
}
static inline bool tracer_follows(const struct tracer *tracer,
                                  uint64_t index) { // the next to be applied
    return index == tracer->applying;
}
// True: tracer_begin_round() has something to do.
static inline bool tracer_round_due(const struct tracer *tracer, uint64_t now_ns) {
    return tracer->on && (tracer_is_open(tracer) || now_ns >= tracer->due_ns);
}

void tracer_begin_round(struct tracer *tracer);
// Begin a trace. Call these only while the tracer is armed.
// `position`: of the request's entry in this round. False: the request is not traced.
bool tracer_request(struct tracer *tracer, const struct wire_request *request, uint32_t position);
void tracer_entries(struct tracer *tracer, uint64_t last_index);
// After raft_step(), while the tracer is on.
void tracer_stepped(struct tracer *tracer);
void tracer_time_followers(struct tracer *tracer);
// Note the time of a step. Call these only while a trace is open.
void tracer_message(struct tracer *tracer, const struct raft_message *message);
void tracer_applied(struct tracer *tracer, uint64_t endpoint);

void tracer_switch_on(struct tracer *tracer);
// Switches tracing on. Writes the finished traces from number *from on, as far as they are still
// kept. Returns their count, and sets *from to the number of the next question.
uint32_t tracer_read(struct tracer *tracer, uint64_t *from, struct wire_trace *out, uint32_t max);

#endif
