// Prints the results of `pairs`: exact percentiles of all samples, as a table with a histogram or
// as JSON.
#ifndef CONCLAVE_PAIRS_REPORT_H
#define CONCLAVE_PAIRS_REPORT_H

#include <stdbool.h>
#include <stdint.h>

struct pairs_result {
    uint64_t pairs; // must not be 0
    uint64_t resent;
    uint64_t pause_ns; // longest time between two replies
    double seconds;
    uint64_t *acquire_ns; // one for each pair; pairs_print() sorts them
    uint64_t *pair_ns;
};
void pairs_print(struct pairs_result *result, bool json);

#endif
