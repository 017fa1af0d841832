// Adds the measured figures to the report, each with its *floor*: the hardware's best.
#include <stdlib.h>

#include "report.h"

static struct figure *add(struct qualify_report *report, enum figure_kind kind, uint16_t node,
                          const char *what, const struct spread *spread, uint64_t floor_ns) {
    struct figure *figure = &report->figures[report->figure_count++];
    *figure = (struct figure){.kind = kind, .node = node, .spread = *spread, .floor_ns = floor_ns};
    (void)snprintf(figure->what, sizeof figure->what, "%s", what);
    return figure;
}

uint64_t figures_lost(const struct gathered *gathered, uint16_t node,
                      const struct link_results *link, enum probe_kind kind) {
    const struct link_results *back = results_link(gathered_results(gathered, link->peer), node);
    uint64_t arrived = max_u64(link->answered[kind], back != NULL ? back->received[kind] : 0);
    return link->sent[kind] - min_u64(arrived, link->sent[kind]);
}

// The floor is the fastest one: what the path can do if nobody has to wait or to wake up.
static void add_round_trips(struct qualify_report *report, uint16_t node,
                            const struct results *results) {
    static const char *const kinds[PROBE_TIMED] = {"short", "full", "train"};
    for (uint32_t i = 0; i < results->is.link_count; i++) {
        const struct link_results *link = &results->is.links[i];
        for (enum probe_kind kind = 0; kind < PROBE_TIMED && link->sent[PROBE_SHORT] > 0; kind++) {
            const struct spread *spread = &link->round_trips[kind];
            struct figure *figure =
                add(report, FIGURE_ROUND_TRIP, node, kinds[kind], spread, spread->ns[POINT_MIN]);
            figure->peer = (uint16_t)link->peer;
            figure->total = link->sent[kind];
            figure->lost = figures_lost(report->gathered, node, link, kind);
        }
    }
}

static void add_writes(struct qualify_report *report, uint16_t node,
                       const struct results *results) {
    const struct disk_results *disk = &results->is.disk;
    // The two ways are measured one after the other, so on a busy host the ring can be faster.
    uint64_t floor_ns = min_u64(disk->plain.ns[POINT_P50], disk->ring.ns[POINT_P50]);
    if (disk->ring.count > 0) (void)add(report, FIGURE_WRITE, node, "4 KiB", &disk->ring, floor_ns);
}

static void add_pauses(struct qualify_report *report, uint16_t node,
                       const struct results *results) {
    for (uint32_t i = 0; i < results->is.cpu_count; i++) {
        const struct cpu_results *cpu = &results->is.cpus[i];
        char what[24] = "any cpu";
        if (cpu->cpu < CPU_ANY) (void)snprintf(what, sizeof what, "cpu %" PRIu64, cpu->cpu);
        struct figure *figure = add(report, FIGURE_PAUSE, node, what, &cpu->pauses, cpu->round_ns);
        figure->total = cpu->watched_ns;
        figure->lost = min_u64(cpu->paused_ns, cpu->watched_ns);
    }
}

static uint64_t round_trip_ns(const struct results *from, uint64_t to) {
    const struct link_results *link = results_link(from, to);
    return link != NULL ? link->round_trips[PROBE_SHORT].ns[POINT_P50] : 0;
}

static int compare_times(const void *a, const void *b) {
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

// A round trip to the leader, and the time until a majority has the entry: the leader after its
// write, and each follower after a round trip and its write. All from medians. 0: some results are
// missing.
static uint64_t lock_floor_ns(const struct gathered *gathered, const struct results *client) {
    uint64_t leader = client->is.locks.leader, stored_ns[HOSTS_MAX] = {0};
    for (uint32_t i = 0; i < gathered->count; i++) {
        const struct results *host = gathered->hosts[i].results;
        if (host == NULL) return 0;
        stored_ns[i] = round_trip_ns(gathered_results(gathered, leader), gathered->hosts[i].node) +
                       (host->is.is_durable ? host->is.disk.ring.ns[POINT_P50] : 0);
    }
    qsort(stored_ns, gathered->count, sizeof *stored_ns, compare_times);
    return round_trip_ns(client, leader) + stored_ns[gathered->count / 2];
}

static void add_locks(struct qualify_report *report, uint16_t node, const struct results *results) {
    const struct lock_results *locks = &results->is.locks;
    if (locks->acquires.count == 0) return;
    uint64_t floor_ns = lock_floor_ns(report->gathered, results);
    add(report, FIGURE_LOCK, node, "acquire", &locks->acquires, floor_ns)->peer =
        (uint16_t)locks->leader;
    add(report, FIGURE_LOCK, node, "acquire and release", &locks->pairs, 2 * floor_ns)->peer =
        (uint16_t)locks->leader;
}

void figures_add_all(struct qualify_report *report) {
    report_each_host(report, add_round_trips);
    report_each_host(report, add_writes);
    report_each_host(report, add_pauses);
    report_each_host(report, add_locks);
}
