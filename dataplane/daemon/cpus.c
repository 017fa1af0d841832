// Finds the CPUs, CPU quota and memory that the process may use. Beyond its quota, it is stopped
// for the rest of the period, usually 100 ms: most of an election timeout. See cpus.h.
#include "cpus.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base.h"

#define ONE_CPU 1000u
// Of the quota, for handshakes, the disk's workers and the main thread.
#define OTHER_THREADS (ONE_CPU / 4)

// ---------------------------------------------------------------- sets

static cpu_set_t own_cpus(void) {
    cpu_set_t set;
    if (sched_getaffinity(0, sizeof set, &set) != 0) CPU_ZERO(&set);
    return set;
}

cpu_set_t cpus_named_set(const struct config *config) {
    const struct config_cpus *stages[] = {&config->topology.port, &config->topology.consensus,
                                          &config->topology.wal};
    cpu_set_t set;
    CPU_ZERO(&set);
    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
        for (uint32_t k = 0; k < stages[i]->count; k++) CPU_SET(stages[i]->cpu[k], &set);
    return set;
}

bool cpus_leave_to_stages(const struct config *config) {
    cpu_set_t own = own_cpus(), named = cpus_named_set(config);
    if (CPU_COUNT(&named) == 0) return true;
    CPU_AND(&named, &named, &own);
    CPU_XOR(&own, &own, &named);
    return CPU_COUNT(&own) > 0 && sched_setaffinity(0, sizeof own, &own) == 0;
}

uint32_t cpus_usable(const struct config *config) {
    cpu_set_t own = own_cpus(), named = cpus_named_set(config);
    CPU_OR(&own, &own, &named);
    return CPU_COUNT(&own) > 0 ? (uint32_t)CPU_COUNT(&own) : 1;
}

void cpus_describe_own(char *text, size_t bytes) {
    cpu_set_t own = own_cpus();
    size_t used = 0;
    text[0] = 0;
    for (int cpu = 0; cpu < CPU_SETSIZE && used < bytes; cpu++) {
        if (!CPU_ISSET(cpu, &own)) continue;
        int first = cpu;
        while (cpu + 1 < CPU_SETSIZE && CPU_ISSET(cpu + 1, &own)) cpu++;
        used += (size_t)snprintf(text + used, bytes - used, "%s%d", used > 0 ? "," : "", first);
        if (cpu > first && used < bytes)
            used += (size_t)snprintf(text + used, bytes - used, "-%d", cpu);
    }
}

// ---------------------------------------------------------------- the quota

// Reads the first two numbers of a file. Those that are missing, such as "max", are 0.
static void read_numbers(const char *directory, const char *name, long long numbers[2]) {
    char path[PATH_MAX + 32], line[64] = "", *rest;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "re");
    if (file != NULL && fgets(line, sizeof line, file) == NULL) line[0] = 0;
    if (file != NULL) fclose(file);
    numbers[0] = strtoll(line, &rest, 10);
    numbers[1] = strtoll(rest, NULL, 10);
}

// Version 2 has both numbers in one file. UINT64_MAX: there is no quota.
static uint64_t quota_of(const char *directory) {
    long long quota[2], period[2];
    read_numbers(directory, "cpu.max", quota);
    period[0] = quota[1];
    if (quota[0] == 0) {
        read_numbers(directory, "cpu.cfs_quota_us", quota);
        read_numbers(directory, "cpu.cfs_period_us", period);
    }
    if (quota[0] <= 0 || period[0] <= 0) return UINT64_MAX;
    return (uint64_t)quota[0] * ONE_CPU / (uint64_t)period[0];
}

// A container may have its own cgroup mounted at the top. Then the directories below it are missing.
static uint64_t smallest_above(const char *root, const char *mount, const char *cgroup,
                               uint64_t (*limit_of)(const char *directory)) {
    char path[PATH_MAX];
    size_t top = strlen(root) + strlen(mount);
    uint64_t limit = UINT64_MAX;
    if (snprintf(path, sizeof path, "%s%s%s/", root, mount, cgroup) >= PATH_MAX) return limit;
    for (char *slash; (slash = strrchr(path + top, '/')) != NULL;) {
        *slash = 0;
        limit = min_u64(limit, limit_of(path));
    }
    return limit;
}

static bool has_controller(char *controllers, const char *name) {
    for (const char *one; (one = strsep(&controllers, ",")) != NULL;)
        if (strcmp(one, name) == 0) return true;
    return false;
}

// Each line is NUMBER:CONTROLLERS:PATH. Version 2 names no controllers.
static uint64_t smallest_limit(const char *root, const char *controller,
                               uint64_t (*limit_of)(const char *directory)) {
    char line[PATH_MAX], mount[32];
    snprintf(mount, sizeof mount, "/sys/fs/cgroup/%s", controller);
    uint64_t limit = UINT64_MAX;
    snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    if (file == NULL) return limit;
    while (fgets(line, sizeof line, file) != NULL) {
        char *path = line;
        line[strcspn(line, "\n")] = 0;
        (void)strsep(&path, ":");
        char *controllers = strsep(&path, ":");
        if (path == NULL) continue;
        if (*controllers == 0)
            limit = min_u64(limit, smallest_above(root, "/sys/fs/cgroup", path, limit_of));
        else if (has_controller(controllers, controller))
            limit = min_u64(limit, smallest_above(root, mount, path, limit_of));
    }
    fclose(file);
    return limit;
}

uint64_t cpus_quota(const char *root) {
    uint64_t quota = smallest_limit(root, "cpu", quota_of);
    return quota == UINT64_MAX ? 0 : quota;
}

static uint64_t memory_limit_of(const char *directory) {
    long long bytes[2];
    read_numbers(directory, "memory.max", bytes);
    if (bytes[0] == 0) read_numbers(directory, "memory.limit_in_bytes", bytes);
    return bytes[0] > 0 ? (uint64_t)bytes[0] : UINT64_MAX;
}

uint64_t cpus_memory_bytes(const char *root) {
    return min_u64(smallest_limit(root, "memory", memory_limit_of),
                   (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE));
}

struct cpus_plan cpus_plan(uint32_t wanted, bool fixed, uint32_t cpus, uint64_t quota) {
    bool limits = quota != 0 && quota < (uint64_t)cpus * ONE_CPU;
    uint64_t room = !limits ? cpus : quota < ONE_CPU ? 1 : quota / ONE_CPU;
    uint32_t threads = fixed ? wanted : (uint32_t)min_u64(wanted, room);
    return (struct cpus_plan){threads, !limits || threads * ONE_CPU + OTHER_THREADS <= quota};
}
