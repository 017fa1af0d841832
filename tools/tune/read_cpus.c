// Reads CPUs, NUMA nodes, the cgroup and interrupts.
#include <sys/stat.h>

#include "tune_internal.h"

#define CPUS    "/sys/devices/system/cpu"
#define NODES   "/sys/devices/system/node"
#define CGROUPS "/sys/fs/cgroup"

struct fact read_numa(const char *root, struct fact device) {
    if (!device.text) return device;
    for (const char *at = device.text; at; at = root_parent(at)) {
        struct fact numa = root_read(root, text_of("%s/numa_node", at));
        if (numa.error != ENOENT) return numa;
    }
    return (struct fact){0};
}

static void read_each_cpu(const char *root, struct cpu_facts *cpus) {
    cpu_set_t set;
    format_cpus(cpus->online.text, &set);
    for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
        struct one_cpu *one = &cpus->cpu[cpu];
        one->numa = NUMA_NONE;
        if (!CPU_ISSET(cpu, &set)) continue;
        one->siblings = root_read(root, text_of(CPUS "/cpu%d/topology/thread_siblings_list", cpu));
        one->governor = root_read(root, text_of(CPUS "/cpu%d/cpufreq/scaling_governor", cpu));
    }
    struct texts nodes = root_list(root, NODES, "node[0-9]*");
    for (size_t i = 0; i < nodes.count; i++) {
        if (!format_cpus(root_read(root, text_of(NODES "/%s/cpulist", nodes.at[i])).text, &set))
            continue;
        for (int cpu = 0; cpu < CPU_SETSIZE; cpu++)
            if (CPU_ISSET(cpu, &set)) cpus->cpu[cpu].numa = atoi(nodes.at[i] + strlen("node"));
    }
}

static struct fact find_cgroup(const struct source *source, const char *controller) {
    struct fact list = root_read(source->root, text_of("%s/cgroup", source->process));
    const char *path = format_cgroup(list.text, controller);
    if (path) return root_resolve(source->root, text_of(CGROUPS "%s", path));
    return (struct fact){.path = list.path, .error = list.text ? ENODATA : list.error};
}

static bool is_cgroup(const char *directory) {
    return directory && text_starts(directory, CGROUPS);
}

static struct quota read_quota(const char *root, const char *directory) {
    struct fact file = root_read(root, text_of("%s/cpu.max", directory));
    if (file.error != ENOENT) {
        struct texts words = text_split(file.text, " ");
        return words.count == 2 ? (struct quota){file, words.at[0], words.at[1]}
                                : (struct quota){.file = file};
    }
    file = root_read(root, text_of("%s/cpu.cfs_quota_us", directory));
    return (struct quota){file, file.text,
                          root_read(root, text_of("%s/cpu.cfs_period_us", directory)).text};
}

static void read_cgroup(const struct source *source, struct cpu_facts *cpus) {
    cpus->cgroup = find_cgroup(source, "cpu");
    if (cpus->cgroup.text)
        cpus->quotas = text_allocate(strlen(cpus->cgroup.text), sizeof *cpus->quotas);
    for (const char *at = cpus->cgroup.text; is_cgroup(at); at = root_parent(at)) {
        struct quota quota = read_quota(source->root, at);
        if (quota.file.error != ENOENT) cpus->quotas[cpus->quota_count++] = quota;
    }
    for (const char *at = find_cgroup(source, "cpuset").text; is_cgroup(at); at = root_parent(at)) {
        struct fact set = root_read(source->root, text_of("%s/cpuset.cpus.effective", at));
        if (set.error == ENOENT)
            set = root_read(source->root, text_of("%s/cpuset.effective_cpus", at));
        if (set.error == ENOENT) continue;
        cpus->cpuset = set;
        return;
    }
}

// Newer kernels make the file read-only if only they may move the interrupt.
static void read_irqs(const char *root, struct cpu_facts *cpus) {
    struct texts numbers = root_list(root, "/proc/irq", "[0-9]*");
    cpus->irq_directory = (struct fact){"/proc/irq", numbers.count ? "" : NULL, ENOENT};
    cpus->irqs = text_allocate(numbers.count, sizeof *cpus->irqs);
    for (size_t i = 0; i < numbers.count; i++) {
        const char *path = text_of("/proc/irq/%s/smp_affinity_list", numbers.at[i]);
        struct stat file;
        if (stat(root_path(root, path), &file) != 0 || file.st_mode & S_IWUSR)
            cpus->irqs[cpus->irq_count++] = root_read(root, path);
    }
}

void read_cpus(const struct source *source, struct cpu_facts *cpus) {
    cpus->online = root_read(source->root, CPUS "/online");
    cpus->isolated = root_read(source->root, CPUS "/isolated");
    read_each_cpu(source->root, cpus);
    read_cgroup(source, cpus);
    read_irqs(source->root, cpus);
}
