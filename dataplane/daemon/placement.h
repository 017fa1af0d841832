// Keeps the memory of a node near the threads that use it, and out of swap.
#ifndef CONCLAVE_PLACEMENT_H
#define CONCLAVE_PLACEMENT_H

#include <stddef.h>

// The NUMA node of a CPU. -1: there is none, or the operator has chosen a policy with numactl.
int placement_node_of(int cpu);
// Makes the pages that this thread touches first come from this NUMA node, while it has free
// memory. -1 ends the preference.
void placement_prefer(int numa_node);
// Moves the whole pages of a region to a NUMA node. Pages that any thread touches later come from
// there too. False: see errno.
bool placement_move(void *start, size_t bytes, int numa_node);

// Locks the memory. Call it on the main thread, when all threads run. False: see `why`.
bool placement_lock(char why[256]);

#endif
