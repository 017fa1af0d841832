// Writes the steps of a commit as the protocol has them (commit.h).
#ifndef CONCLAVE_CLIENT_STEPS_H
#define CONCLAVE_CLIENT_STEPS_H

#include "common/types.h"

struct steps {
    const struct conclave_step *list;
    uint32_t count;
    // The id of the upload for step i is first_upload + i. With `count` as i, it is that of the steps.
    uint64_t first_upload;
};

// Checks what would get lost in steps_pack(), and the order. WIRE_OK, WIRE_BAD_REQUEST or WIRE_TOO_LARGE.
uint16_t steps_check(const struct steps *steps);
// Is the step a put whose value does not fit into a request together with its name?
bool step_needs_upload(const struct conclave_step *step);
// Writes as many steps as fit into WIRE_VALUE_MAX bytes, beginning with *next, which it moves behind them.
// Returns their bytes.
uint16_t steps_pack(const struct steps *steps, uint32_t *next, void *pack);

#endif
