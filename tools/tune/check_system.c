// Checks hugepages, the clock, and the limits of the process.
#include <linux/capability.h>

#include "report.h"

// A little more than the pools of dataplane/port/dpdk_device.c need, with a queue for members.
#define BUFFER_BYTES    2560u
#define BUFFERS_GROUP   1024u
#define BUFFERS_DRIVER  4096u
#define HUGE_STEP_BYTES (128ull << 20)
// Two clocks may differ by 1/1000, so each may be wrong by half of that.
#define SLEW_MAX_PPM  500
#define ADDRESSES_MIN (256u << 20) // no node starts with less
#define FILES_MIN     1024u

// ---------------------------------------------------------------- memory

static uint64_t dpdk_bytes(const struct config *config, const struct net_facts *net) {
    uint64_t each = 2 * config->port.rx_descriptors + config->port.tx_descriptors + BUFFERS_GROUP;
    uint64_t buffers = (each * config->groups + BUFFERS_DRIVER) * max_u64(net->count, 1);
    return max_u64(buffers * BUFFER_BYTES, net->eal.memory_bytes);
}

static void check_hugepages(const struct system_facts *system, uint64_t needed,
                            struct tune_report *report) {
    uint64_t wanted = ROUND_UP(needed, HUGE_STEP_BYTES), total = 0, unused = 0, first = 0, pages;
    struct check *check = report_add(report, "memory.hugepages", NULL, text_size(wanted));
    if (system->pool_count == 0) return check_unknown(check, system->pool_directory);
    for (uint32_t i = 0; i < system->pool_count; i++) {
        const struct page_pool *pool = &system->pools[i];
        if (!check_number(check, pool->total, &pages)) return;
        total += pages * pool->page_bytes;
        if (i == 0) first = pages;
        if (!check_number(check, pool->free, &pages)) return;
        unused += pages * pool->page_bytes;
    }
    uint64_t own_kib; // a running node has its pages already
    if (!format_number(format_field(system->status.text, "HugetlbPages:"), &own_kib)) own_kib = 0;
    uint64_t available = unused + (own_kib << 10);
    check->current = text_of("%s, of which %s are free", text_size(total), text_size(unused));
    if (available >= needed) return;
    const struct page_pool *pool = &system->pools[0];
    pages = first + (wanted - available + pool->page_bytes - 1) / pool->page_bytes;
    uint64_t spare_kib;
    if (format_number(format_field(system->memory.text, "MemAvailable:"), &spare_kib) &&
        (wanted - available) >> 10 > spare_kib / 2) {
        check->refusal = "that is more than half of the available memory";
        return check_fail(check, GRADE_BROKEN, "Lower -m in [port] eal, or add memory.", NULL);
    }
    check_write(check, pool->total.path, pool->total.text,
                text_of("%llu", (unsigned long long)pages));
    check_fail(check, GRADE_BROKEN,
               total < needed ? "DPDK has no memory for packets."
                              : "Other processes use them. If the node is one of them, add --pid.",
               NULL);
}

static void check_hugetlbfs(struct fact mounts, struct tune_report *report) {
    struct check *check = report_add(report, "memory.hugetlbfs", NULL, "mounted");
    struct mount top;
    if (!format_mount_of(mounts.text, "/dev/hugepages", &top)) return check_unknown(check, mounts);
    bool mounted = format_has_mount(mounts.text, "hugetlbfs");
    check->current = mounted ? "mounted" : "not mounted";
    if (!mounted)
        check_fail(check, GRADE_BROKEN, "Add --in-memory to [port] eal, or mount it.",
                   "mkdir -p /dev/hugepages && mount -t hugetlbfs nodev /dev/hugepages");
}

static void check_transparent(struct fact enabled, struct tune_report *report) {
    struct check *check = report_add(report, "memory.transparent", NULL, "madvise or always");
    const char *mode = format_chosen(enabled.text);
    if (!mode || !text_among(mode, "always madvise never")) return check_unknown(check, enabled);
    check->current = mode;
    if (strcmp(mode, "never") != 0) return;
    check_write(check, enabled.path, mode, "madvise");
    check_fail(check, GRADE_IMPROVABLE, "Large tables are slower without huge pages.", NULL);
}

// ---------------------------------------------------------------- clock

static void check_clock_source(const struct system_facts *system, struct tune_report *report) {
    static const char fast[] = "tsc arch_sys_counter kvm-clock hyperv_clocksource_tsc_page";
    struct check *check = report_add(report, "clock.source", NULL, "one that needs no system call");
    if (!check_word(check, system->clock_source)) return;
    check->current = system->clock_source.text;
    if (text_among(check->current, fast)) return;
    struct texts offered = text_split(system->clock_sources.text, " ");
    for (size_t i = 0; i < offered.count && !check->settings; i++)
        if (text_among(offered.at[i], fast))
            check_write(check, system->clock_source.path, check->current, offered.at[i]);
    check_fail(check, GRADE_IMPROVABLE,
               check->settings ? "Each polling round reads the clock."
                               : "Each polling round reads the clock, and the kernel offers no "
                                 "fast one. `dmesg | grep -i -e tsc -e clocksource` says why.",
               NULL);
}

static void check_slew(const struct system_facts *system, struct tune_report *report) {
    struct check *check =
        report_add(report, "clock.slew", NULL, text_of("at most %d ppm", SLEW_MAX_PPM));
    if (!system->slew.text) return check_unknown(check, system->slew);
    check->current = text_of("%lld ppm", (long long)system->slew_ppm);
    if (llabs(system->slew_ppm) > SLEW_MAX_PPM)
        check_fail(check, GRADE_IMPROVABLE,
                   "Leases ignore this correction by the time daemon. But if it lasts, the "
                   "hardware's clock is too far off for leases: see `chronyc tracking`.",
                   NULL);
}

// ---------------------------------------------------------------- limits

struct limit {
    const char *name, *label; // of the check, and in /proc/PID/limits
    const char *property;     // of systemd
    uint64_t needed, wanted;
    const char *why;
};

static void check_limit(struct fact limits, struct limit limit, struct tune_report *report) {
    bool bytes = limit.wanted == UINT64_MAX;
    struct check *check =
        report_add(report, limit.name, NULL,
                   bytes ? "unlimited" : text_of("%u or more", (unsigned)limit.wanted));
    const char *text = format_field(limits.text, limit.label);
    uint64_t value;
    if (!format_number(text, &value)) return check_unknown(check, limits);
    check->current = bytes ? text_size(value) : text;
    if (value >= limit.wanted) return;
    const char *wanted = bytes ? "infinity" : text_of("%u", (unsigned)limit.wanted);
    check_fail(check, value < limit.needed ? GRADE_BROKEN : GRADE_IMPROVABLE,
               text_of("%s A service has limits of its own: check those with --pid.", limit.why),
               text_of("mkdir -p /etc/systemd/system/conclave.service.d && printf "
                       "'[Service]\\n%s=%s\\n' > /etc/systemd/system/conclave.service.d/%s.conf && "
                       "systemctl daemon-reload",
                       limit.property, wanted, limit.name));
}

static void check_limits(const struct config *config, const struct facts *facts,
                         struct tune_report *report) {
    const struct system_facts *system = &facts->system;
    uint64_t capabilities, locked = 0;
    bool exempt = format_hex(format_field(system->status.text, "CapEff:"), &capabilities) &&
                  capabilities >> CAP_IPC_LOCK & 1;
    for (uint32_t i = 0; i < facts->net.count && !exempt; i++)
        if (facts->net.cards[i].pci || facts->net.cards[i].xdp)
            locked = dpdk_bytes(config, &facts->net);
    const struct limit limits[] = {
        {"limit.locked_memory", "Max locked memory", "LimitMEMLOCK", locked, UINT64_MAX,
         "The buffers of the card and of the log are locked in memory."},
        {"limit.file_size", "Max file size", "LimitFSIZE", config->node.segment_bytes, UINT64_MAX,
         "The node stops when its log or a snapshot reaches the limit."},
        {"limit.address_space", "Max address space", "LimitAS", ADDRESSES_MIN, UINT64_MAX,
         "The node reserves addresses for full tables when it starts."},
        {"limit.open_files", "Max open files", "LimitNOFILE",
         (uint64_t)config->groups * config->node.segment_count, FILES_MIN,
         "Each group keeps its files open."},
    };
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        check_limit(system->limits, limits[i], report);
}

void check_system(const struct config *config, const struct facts *facts,
                  struct tune_report *report) {
    if (config->port.type == CONFIG_DPDK && !facts->net.eal.no_huge) {
        check_hugepages(&facts->system, dpdk_bytes(config, &facts->net), report);
        if (!facts->net.eal.in_memory) check_hugetlbfs(facts->disk.mounts, report);
    }
    check_transparent(facts->system.transparent, report);
    check_clock_source(&facts->system, report);
    check_slew(&facts->system, report);
    check_limits(config, facts, report);
}
