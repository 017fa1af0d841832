// Repairing a log that damage on the disk has cut.
#ifndef CONCLAVE_NODE_MEND_H
#define CONCLAVE_NODE_MEND_H

#include "comms/comms.h"
#include "remnants.h"
#include "wire.h"

struct consensus_mend {
    bool active; // the log was below its floor at start, and no node has led since then
    struct remnants remnants; // up to the floor. Without slots if they do not fit into memory
    // The wanted log has an entry `next` of this term, and the remnants have all its later entries.
    uint64_t next, next_term;
    bool joined;          // the present log has that entry too, so nothing is missing
    uint64_t end;         // end of the log after the last step
    uint64_t due_ns;      // the time of the next step, if the log has not changed before
    uint64_t turn_ns;     // the log does not change before this time
    uint64_t progress_ns; // when the last missing entry arrived, or the start
};

struct stage_consensus;

// Memory for the remnants. 0: the log was not cut, or can't be repaired.
size_t consensus_mend_bytes(const struct stage_consensus *stage);
// Reads them into this memory, which may be NULL.
void consensus_mend_begin(struct stage_consensus *stage, struct store *store, void *memory);
uint32_t consensus_mend(struct stage_consensus *stage); // only while mend.active
void consensus_on_mend(struct stage_consensus *stage, const struct wire_mend *in,
                       struct route back);
// For operators: all nodes have had the time to repair their logs, but this one still lacks entries.
bool consensus_mend_is_stuck(const struct stage_consensus *stage);

#endif
