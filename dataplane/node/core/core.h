// What all modules of the consensus stage share: the options, the time of the round, the counters
// and the memory. Something belongs here only if most modules and both protocols need it.
//
// The core knows no other module. Each field names who may write it; all modules may read it.
// node.h includes options.h by itself, so that programs need not see the rest.
#ifndef CONCLAVE_NODE_CORE_H
#define CONCLAVE_NODE_CORE_H

#include <assert.h>
#include <stdatomic.h>

#include "counters.h"
#include "node_counters.def"
#include "node_memory.h"
#include "options.h"
#include "timings.h"

enum consensus_counter { CONSENSUS_COUNTER_ROWS(COUNTER_SYMBOL) CONSENSUS_COUNTERS };
const char *consensus_counter_name(uint32_t counter);

struct core {
    struct node_options options; // grow.c raises its limits
    uint32_t limits_mark;        // of options.limits, see machine_limits_mark()

    // The stage and its protocol write these.
    struct replica replica;
    uint64_t now_ns, started_ns;
    uint64_t cluster_uid; // random, chosen when the cluster began. 0: not known yet
    bool seed_node;       // the cluster begins with this node's state, and has not begun yet

    // The host's thread sets it, for revocations. 0: there is no [security].
    _Atomic uint64_t wall_s;

    struct timings timings; // the tracer writes them, if the protocol has one

    // Set while snapshot/ rebuilds the state machine. Other modules must not use the machine.
    bool restoring;

    _Atomic uint64_t certificate_begin_s, certificate_end_s; // see node_set_certificate()
    _Atomic uint64_t issuers, trusted;                       // sets of CAs: above it, and accepted
    _Atomic uint64_t risks;                                  // enum wire_risk, for its report
    atomic_bool holds_level;                                 // the feature level must not rise
    atomic_bool declines_lead;                               // its rank must not make it the leader
    struct node_hand_over hand_over;                         // raft/members/ writes it
    uint16_t too_old_member; // the last member that has kept the level from being served. 0: none

    // The functions below write these.
    atomic_bool review_due;
    const char *failure; // why the stage has stopped. NULL: it has not
    uint64_t random;
    _Atomic uint64_t counters[CONSENSUS_COUNTERS];
    struct node_memory memory;
    char failure_text[256];
};

void core_create(struct core *core, const struct node_options *options);
// Zeroed memory for a module, while the node opens. NULL: `error` says what to do.
void *core_take(struct core *core, size_t bytes, char error[256]);

static inline void core_count(struct core *core, enum consensus_counter counter, uint64_t n) {
    if (n > 0) COUNTER_ADD(core->counters[counter], n);
}

uint64_t core_random(struct core *core);             // never 0
struct wire_release core_own_version(void);          // of this program
uint64_t core_number_clock(const struct core *core); // the date as a first token. 0: it is not used
static inline uint64_t core_wall_s(const struct core *core) {
    return atomic_load_explicit(&core->wall_s, memory_order_relaxed);
}

// Asks the leader to review the members and the limit of the state, because something has happened
// that may need a change of them. Any thread may call this.
static inline void core_ask_for_review(struct core *core) {
    atomic_store_explicit(&core->review_due, true, memory_order_relaxed);
}

// Stops the stage. The text is for the operator.
void core_fail(struct core *core, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define TOO_OLD_TEXT                                                                               \
    "this release is too old for the cluster. Install the release that the other nodes run"

#endif
