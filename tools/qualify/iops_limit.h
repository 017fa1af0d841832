// Finds a disk's limit on operations from the times of a writer that never rests.
//
// Cloud disks and cgroups often count in slices of time. They let writes pass until the slice's
// share is used up, and hold the next one until the slice ends. So stalls that end at even
// intervals show a limit, and the writes between them are its size. That holds only for a writer
// that takes all it can get: between the stalls of a node, there is just its clients' demand.
// This module reads no clock.
#ifndef CONCLAVE_QUALIFY_IOPS_LIMIT_H
#define CONCLAVE_QUALIFY_IOPS_LIMIT_H

#include <stdint.h>

struct iops_limit { // start with zeros
    uint64_t writes;
    struct iops_write { // the one in flight
        uint64_t began_ns, polled_ns;
        uint64_t paused_ns; // the longest pause of the writer's thread
    } write;
    struct iops_stalls {
        uint64_t ended_ns, length_ns, writes; // the last stall, and `writes` at its end
        uint64_t period_ns;                   // between the ends of the last two stalls
        uint32_t periods;                     // of about that length, in a row
        uint64_t sum_ns, sum_writes;          // in all these periods
    } stalls;
    struct iops_finding {
        uint64_t rate;          // writes per second. 0: none was found
        uint64_t at_ns, writes; // when it was last found, and `writes` then
        uint64_t period_ns;
    } found;
};

// For one write at a time. Call iops_limit_poll() whenever the write is seen to be unfinished, at
// least every millisecond. A later call shows that the thread did not run, which is no stall.
void iops_limit_begin(struct iops_limit *limit, uint64_t now_ns);
void iops_limit_poll(struct iops_limit *limit, uint64_t now_ns);
void iops_limit_end(struct iops_limit *limit, uint64_t now_ns);

// Writes per second that stay a little below the limit. 0: the writes have shown none, or have
// passed it since.
uint64_t iops_limit_budget(const struct iops_limit *limit);

#endif
