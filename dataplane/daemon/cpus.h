// Which CPUs the process may use, how much of their time, and how much memory.
#ifndef CONCLAVE_CPUS_H
#define CONCLAVE_CPUS_H

#include <sched.h>

#include "config.h"

// Removes the CPUs that [topology] names from this thread's affinity. Threads that it creates later
// inherit the mask, unless they are pinned. False: no CPU would be left, so nothing has changed.
bool cpus_leave_to_stages(const struct config *config);
// Lists the CPUs of the calling thread, as in "0-3,8".
void cpus_describe_own(char *text, size_t bytes);

// The smallest CPU quota of this process's cgroup and its ancestors, in thousandths of a CPU. 0:
// there is none. `root` is "", or a directory with proc/ and sys/ for tests.
uint64_t cpus_quota(const char *root);
uint64_t cpus_memory_bytes(const char *root); // of the machine, or less if a cgroup limits it

struct cpus_plan {
    uint32_t threads; // polling threads
    bool may_poll;    // the threads stay within the quota even if they never sleep
};
// Plans `wanted` polling threads. Unless `fixed`, plans fewer if CPUs or quota are short.
struct cpus_plan cpus_plan(uint32_t wanted, bool fixed, uint32_t cpus, uint64_t quota);
cpu_set_t cpus_named_set(const struct config *config); // the CPUs in [topology]
// The number of CPUs of this thread and of [topology] together.
uint32_t cpus_usable(const struct config *config);

#endif
