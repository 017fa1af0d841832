// An adversary is a node of the Byzantine mode that misbehaves on purpose, for tests. The linker
// puts this folder's code between the node's own parts (--wrap), in the simulator and in the
// program `lying_conclaved`. No released program contains it.
//
//   messages.c, primary.c  single lies (enum lie), in messages and in the adversary's own core
//   plan.h                 strategies that several adversaries follow together
//   progress.h             the progress that the correct nodes must make nevertheless
#ifndef CONCLAVE_ADVERSARY_H
#define CONCLAVE_ADVERSARY_H

#include "bft/bft_internal.h"
#include "bft/io/bft_io.h"
#include "comms/comms_internal.h"
#include "conclave_random.h"
#include "plan.h"

enum lie {
    LIE_REPLIES,    // false replies, events and watches. All adversaries say the same
    LIE_SHUN,       // sends nothing to some nodes
    LIE_ALTER,      // changes a number in a message, and signs it again (ByzzFuzz)
    LIE_MACS,       // its votes are valid for only some nodes
    LIE_REPORT,     // a false certificate, or an old one
    LIE_COMMIT,     // calls everything that it has voted for committed
    LIE_CHUNKS,     // of checkpoints
    LIE_EQUIVOCATE, // as primary: another batch for some nodes
    LIE_CENSOR,     // leaves out the requests of some sessions, and expiries
    LIE_FORGE,      // requests, and commands that would stop a node
    LIE_TIME,       // stamps from the future and from the past
    LIE_DELAY,      // waits before each batch, but never for a timeout
    LIE_REPLAY,     // proposes the opening of a session again
    LIE_EARLY,      // in place of a higher feature level, proposes a tick that needs that level
    LIES
};
extern const char *const lie_names[LIES];

struct adversary {
    uint32_t lies;      // a bit for each
    uint32_t victims;   // voters. They change with each view
    uint32_t percent;   // of the chances to lie that it takes
    bool keeps_victims; // for a script
    uint64_t random, view;
    uint64_t told[LIES];
    uint64_t next_batch_ns;
    struct bft_point real, fake; // LIE_EQUIVOCATE
    struct bft_certificate old;
    struct bft_event events[RAFT_EVENTS_MAX + 1];
    struct raft_entry entries[BFT_BATCH_ENTRIES];
    _Alignas(8) uint8_t forged[WIRE_COMMAND_MAX], replayed[WIRE_COMMAND_MAX];
    uint64_t replay_ns;     // 0: it has nothing to replay
    struct planner planner; // what it sends passes through the lies too
};

// The program provides this. NULL: that node is honest.
struct adversary *adversary_of(const struct core *core);

static inline uint64_t adversary_draw(struct adversary *adversary, uint64_t below) {
    return random_next(&adversary->random) % below;
}
static inline bool adversary_always(struct adversary *adversary, enum lie lie) {
    bool tells = adversary != NULL && adversary->lies >> lie & 1;
    if (tells) adversary->told[lie]++;
    return tells;
}
static inline bool adversary_sometimes(struct adversary *adversary, enum lie lie) {
    return adversary != NULL && adversary->lies >> lie & 1 &&
           adversary_draw(adversary, 100) < adversary->percent && adversary_always(adversary, lie);
}

#endif
