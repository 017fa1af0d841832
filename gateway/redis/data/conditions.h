// Conditions on the value of a string, as newer releases of Redis and Valkey have them for locks:
// IFEQ and IFNE compare the value, IFDEQ and IFDNE its digest.
#ifndef CONCLAVE_GATEWAY_REDIS_CONDITIONS_H
#define CONCLAVE_GATEWAY_REDIS_CONDITIONS_H

#include "run.h"

struct redis_condition {
    uint32_t at; // the argument that it compares with. 0: there is no condition
    bool is_negated, is_of_digest;
};

// Reads the word at `at`, which its operand must follow. False: it is no condition.
bool condition_read(const struct run *run, uint32_t at, struct redis_condition *condition);
// For a string that was read, or a missing key. False: it has replied with an error.
bool condition_check(struct run *run, struct redis_condition condition, const struct key_slot *slot,
                     bool *holds);

#endif
