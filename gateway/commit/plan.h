// A plan is what one request wants from the cluster: actions, and guards for all that their choice depended on.
//
// Its functions take names of the mirror, and store them as mirror/names.h says. They read the mirror's newest
// revision. The plan points to the names and values that it is given.
#ifndef CONCLAVE_GATEWAY_PLAN_H
#define CONCLAVE_GATEWAY_PLAN_H

#include "conclave/keys.h"
#include "mirror/mirror.h"

struct plan {
    const struct mirror *mirror;
    GArray *steps; // struct conclave_step. NULL: there is none
    uint32_t guards, actions;
    GPtrArray *memory; // names and values that the plan has made
};

uint64_t plan_bytes(const struct plan *plan); // of its names and values
void plan_clear(struct plan *plan);           // keeps only `mirror`

// Reads a key, and guards it.
const struct version *plan_read(struct plan *plan, struct bytes name);
const struct version *plan_read_internal(struct plan *plan, struct bytes name);
void plan_guard(struct plan *plan, struct bytes name,
                const struct version *version); // that was read. NULL: none
void plan_guard_range(struct plan *plan, struct range range);

// `flags` are those of struct conclave_step. An internal key's name and value are copied.
void plan_put(struct plan *plan, struct bytes name, struct bytes value, uint64_t lease,
              uint8_t flags);
// The same, with the flags, the tag and the lease or TTL of `step`.
void plan_put_as(struct plan *plan, struct bytes name, struct bytes value,
                 struct conclave_step step);
void plan_delete(struct plan *plan, struct range range);
// Where to cut a range so that one plan can delete its first part. NULL: that is not necessary.
const struct bytes *plan_deletion_end(const struct mirror *mirror, struct range range);

#endif
