// Repairing a log that damage on the disk has cut.
#ifndef CONCLAVE_NODE_MEND_H
#define CONCLAVE_NODE_MEND_H

#include "peers.h"
#include "store.h"
#include "wire.h"

struct consensus_mend {
    // The entries behind the damage that are still readable, as in a frame: struct wire_entry and
    // data. They are needed from `next` on. next == NULL: there is nothing to repair.
    const uint8_t *next, *stop;
    uint64_t index;  // of the entry at `next`
    bool joined;     // the log contains the tail's entry before that one, so the rest follows it
    uint64_t end;    // end of the log after the last step
    uint64_t due_ns; // the time of the next step, if the log has not grown before
    uint32_t turn;   // which node to ask
};

struct stage_consensus;

// Memory for the entries behind the damage. 0: the log was not cut, or can't be repaired.
size_t consensus_mend_bytes(const struct stage_consensus *stage);
// Reads them into this memory. False: there are none, so the memory is not needed.
bool consensus_mend_begin(struct stage_consensus *stage, struct store *store, void *memory);
uint32_t consensus_mend(struct stage_consensus *stage); // only while mend.next is not NULL
void consensus_on_mend(struct stage_consensus *stage, const struct wire_mend *in,
                       struct consensus_route back);

#endif
