// A table of single entries by index, with gaps: what is left of a damaged log, and what other nodes
// have sent for it (repair.c). The caller owns the memory.
#ifndef CONCLAVE_NODE_REMNANTS_H
#define CONCLAVE_NODE_REMNANTS_H

#include "store.h"

#define REMNANT_CONFIRMED UINT64_MAX // store_remnant.written: another node has sent the entry

struct remnants {
    uint64_t base, last;         // the table is for the entries after `base`, up to `last`
    struct store_remnant *slots; // index 0: empty
    uint8_t *free, *end;         // for the data of the entries
};

// For `count` entries, in a log of `log_bytes`.
size_t remnants_bytes(uint64_t count, uint32_t log_bytes);
void remnants_create(struct remnants *table, void *memory, uint64_t base, uint64_t count,
                     uint32_t log_bytes);
// Copies the entry. Of two entries with one index, the one that was written later stays. False: the table
// has learned nothing.
bool remnants_add(struct remnants *table, const struct store_remnant *remnant);
void remnants_remove(struct remnants *table, uint64_t index);
const struct store_remnant *remnants_at(const struct remnants *table, uint64_t index); // or NULL
uint64_t remnants_term(const struct remnants *table, uint64_t index);                  // or 0

#endif
