// Checks the disk and the CPUs of each host.

#include "report.h"

// A drive with protection against power loss needs a tenth of this. `conclave tune` has the same
// limit.
#define WRITE_GOOD_NS    (2 * MS_NS)
#define RING_SPARE_NS    (100 * US_NS) // above twice the floor
#define WRITE_TAIL_TIMES 10u
#define SNAPSHOTS_BYTES  (14 * MIB) // with a small state: see docs/reference/data-directory.md
#define PAUSE_GOOD_NS    MS_NS
#define PAUSED_PERCENT   1.0

#define FASTER_DRIVE                                                                               \
    "Use a local SSD with protection against power loss, keep other programs off it, and check "   \
    "for I/O limits."

static uint64_t longest_pause_ns(const struct results *results) {
    uint64_t longest_ns = 0;
    for (uint32_t i = 0; i < results->is.cpu_count; i++)
        longest_ns = max_u64(longest_ns, results->is.cpus[i].pauses.ns[POINT_MAX]);
    return longest_ns;
}

static void check_drive(struct qualify_report *report, uint16_t node,
                        const struct results *results) {
    const struct disk_results *disk = &results->is.disk;
    const char *directory = results->says.directory;
    // The faster way shows what the drive can do.
    uint64_t median_ns = min_u64(disk->plain.ns[POINT_P50], disk->ring.ns[POINT_P50]);
    // A limit on operations lets most writes pass at once, and then holds one back for long.
    enum point tail = spread_has(&disk->ring, POINT_P99) ? POINT_P99 : POINT_P90;
    uint64_t tail_ns = spread_has(&disk->ring, tail) ? disk->ring.ns[tail] : 0;
    if (median_ns >= results->is.election_ns)
        report_find(report, GRADE_BROKEN, "disk.slow", node,
                    FASTER_DRIVE " Or raise [raft] election.",
                    "On node %u, a synced write in %s takes %s. So a vote takes longer than the "
                    "election timeout.",
                    node, directory, TIME(median_ns));
    else if (results->is.is_durable && median_ns >= WRITE_GOOD_NS)
        report_find(report, GRADE_IMPROVABLE, "disk.slow", node, FASTER_DRIVE,
                    "On node %u, a synced write in %s takes %s. Every change that needs this node "
                    "waits so long.",
                    node, directory, TIME(median_ns));
    else if (results->is.is_durable &&
             tail_ns >= max_u64(WRITE_GOOD_NS, WRITE_TAIL_TIMES * disk->ring.ns[POINT_P50]))
        report_find(report, GRADE_IMPROVABLE, "disk.slow", node,
                    longest_pause_ns(results) >= tail_ns
                        ? "Its CPUs pause for as long, so the drive may be good. Remove those "
                          "pauses, and measure again."
                        : FASTER_DRIVE,
                    "On node %u, one synced write in %" PRIu64 " in %s takes %s or more.", node,
                    point_rarity(tail), directory, TIME(tail_ns));
}

static void check_iops_limit(struct qualify_report *report, uint16_t node,
                             const struct results *results) {
    char advice[256];
    if (results->write_budget == 0) return;
    (void)snprintf(advice, sizeof advice,
                   "To avoid these stalls, set [wal] write_budget = %" PRIu64
                   ", or less if other programs use the disk.",
                   results->write_budget);
    report_find(report, GRADE_NOTE, "disk.limited", node, advice,
                "On node %u, writes in %s stall at even intervals, so the disk or a cgroup seems "
                "to limit its operations.",
                node, results->says.directory);
}

static void check_space(struct qualify_report *report, uint16_t node,
                        const struct results *results) {
    const struct disk_results *disk = &results->is.disk;
    uint64_t snapshots_bytes = results->is.groups * SNAPSHOTS_BYTES;
    if (!results->is.is_durable || !disk->knows_space ||
        disk->free_bytes >= disk->log_bytes + snapshots_bytes)
        return;
    report_find(report, disk->free_bytes <= disk->log_bytes ? GRADE_BROKEN : GRADE_IMPROVABLE,
                "disk.space", node,
                "Check that the drive for [node] data_dir is mounted. Free some space, or lower "
                "[wal] segment_size.",
                "On node %u, %s has %.0f MiB free. The node needs %.0f MiB for its log, and up to "
                "%.0f MiB for its first snapshots.",
                node, results->says.directory, (double)disk->free_bytes / MIB,
                (double)disk->log_bytes / MIB, (double)snapshots_bytes / MIB);
}

void check_disk_of(struct qualify_report *report, uint16_t node, const struct results *results) {
    const struct disk_results *disk = &results->is.disk;
    check_space(report, node, results);
    if (disk->ring.count == 0) return;
    check_drive(report, node, results);
    if (!results->is.is_durable) return;
    check_iops_limit(report, node, results);
    if (disk->in_memory)
        report_find(report, GRADE_BROKEN, "disk.in_memory", node,
                    "Move [node] data_dir to ext4 or XFS on a local drive.",
                    "On node %u, %s is in memory, so a reboot erases the node's data.", node,
                    results->says.directory);
    if (disk->skips_syncs)
        report_find(report, GRADE_IMPROVABLE, "disk.unsynced", node,
                    "Move [node] data_dir to ext4 or XFS. Or start the cluster, and measure it "
                    "with conclave-bench.",
                    "On node %u, %s is on Btrfs or ZFS, which may skip the syncs of temporary "
                    "files. So real writes and locks can be much slower than these figures.",
                    node, results->says.directory);
    if (spread_has(&disk->ring, POINT_P90) &&
        disk->ring.ns[POINT_P50] > 2 * disk->plain.ns[POINT_P50] + RING_SPARE_NS)
        report_find(report, GRADE_IMPROVABLE, "disk.ring", node,
                    "The stage sleeps, or competes for its CPU with other threads or with the "
                    "kernel's work for the disk. Give it another CPU in [topology] wal, or set "
                    "idle = yield.",
                    "On node %u, the wal stage needs %s for a write that a blocking call does "
                    "in %s.",
                    node, TIME(disk->ring.ns[POINT_P50]), TIME(disk->plain.ns[POINT_P50]));
}

static bool is_disturbed(const struct cpu_results *cpu) {
    return cpu->pauses.ns[POINT_MAX] >= PAUSE_GOOD_NS ||
           report_percent(cpu->paused_ns, cpu->watched_ns) >= PAUSED_PERCENT;
}

static const char *advice_for(const struct results *results, const struct cpu_results *cpu) {
    if (results->is.quota != 0 && results->is.quota <= 1000 * results->is.cpu_count)
        return "The cgroup has a CPU quota that threads which poll use up. Raise it or remove it.";
    if (cpu->cpu >= CPU_ANY)
        return "Give the stages their own CPUs in [topology]. 'conclave tune' proposes some.";
    if (2 * cpu->queued_ns >= cpu->paused_ns)
        return "Other threads run on this CPU. Move them away, and isolate it: 'conclave tune' "
               "says how.";
    return "Interrupts, firmware or a hypervisor take this CPU. Move interrupts away and stop its "
           "tick: 'conclave tune' says how. In a virtual machine, ask for dedicated cores.";
}

void check_cpus_of(struct qualify_report *report, uint16_t node, const struct results *results) {
    const struct cpu_results *worst = NULL;
    uint32_t disturbed = 0;
    char name[48] = "a thread on any CPU", others[64] = "";
    for (const struct cpu_results *cpu = results->is.cpus;
         cpu < results->is.cpus + results->is.cpu_count; cpu++) {
        if (!is_disturbed(cpu)) continue;
        disturbed++;
        if (worst == NULL || cpu->paused_ns > worst->paused_ns) worst = cpu;
    }
    if (worst == NULL) return;
    if (worst->cpu < CPU_ANY) (void)snprintf(name, sizeof name, "CPU %" PRIu64, worst->cpu);
    if (disturbed > 1) (void)snprintf(others, sizeof others, " %u CPUs are disturbed.", disturbed);
    bool deposes = longest_pause_ns(results) >= results->is.election_ns;
    report_find(report, deposes ? GRADE_BROKEN : GRADE_IMPROVABLE, "cpu.disturbed", node,
                advice_for(results, worst),
                "On node %u, %s was paused for %.2f %% of the time, and for up to %s at once.%s%s",
                node, name, report_percent(worst->paused_ns, worst->watched_ns),
                TIME(worst->pauses.ns[POINT_MAX]), others,
                deposes ? " The longest pause would cause an election." : "");
}
