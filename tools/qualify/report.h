// The report: each figure beside its floor (the best that the hardware allows), and what to change.
// A pure function makes the report from the results of all hosts, so every host that has all
// results prints the same report.
#ifndef CONCLAVE_QUALIFY_REPORT_H
#define CONCLAVE_QUALIFY_REPORT_H

#include <inttypes.h>
#include <stdio.h>

#include "results.h"

enum figure_kind { FIGURE_ROUND_TRIP, FIGURE_WRITE, FIGURE_PAUSE, FIGURE_LOCK, FIGURE_KINDS };

struct figure { // one measured distribution of times: a row of the report
    enum figure_kind kind;
    uint16_t node, peer; // the other end of a round trip, or the leader. Otherwise 0
    char what[24];       // "short", "cpu 3", "acquire"
    struct spread spread;
    uint64_t floor_ns;    // 0: not known
    uint64_t lost, total; // of datagrams, or of a CPU's nanoseconds. total 0: nothing can be lost
};

enum qualify_grade { GRADE_NOTE, GRADE_IMPROVABLE, GRADE_BROKEN, GRADES };

struct finding { // a problem or a remark, with advice
    enum qualify_grade grade;
    const char *check; // "network.loss"
    uint16_t node;     // this node's host is the likely cause. 0: none in particular
    char text[768], advice[512];
};

#define FIGURES_MAX  (HOSTS_MAX * ((HOSTS_MAX - 1) * PROBE_TIMED + 1 + CPUS_MAX + 2))
#define FINDINGS_MAX (17 * HOSTS_MAX)

struct qualify_report {
    const struct gathered *gathered;
    uint32_t figure_count, finding_count;
    struct figure figures[FIGURES_MAX];    // ordered by kind
    struct finding findings[FINDINGS_MAX]; // the worst first
};

void report_make(struct qualify_report *report, const struct gathered *gathered);
// The worst grade of any finding. GRADE_NOTE: all is well.
enum qualify_grade report_grade(const struct qualify_report *report);

// ---------------------------------------------------------------- for figures.c and check_*.c

// Visits each host whose results have arrived.
typedef void (*report_host_fn)(struct qualify_report *, uint16_t node, const struct results *);
void report_each_host(struct qualify_report *report, report_host_fn visit);

void figures_add_all(struct qualify_report *report);
// Counts the probes of this kind that did not arrive. Without the other end's results, probes whose
// answers were lost count too.
uint64_t figures_lost(const struct gathered *gathered, uint16_t node,
                      const struct link_results *link, enum probe_kind kind);

// Adds a finding.
__attribute__((format(printf, 6, 7))) void report_find(struct qualify_report *report,
                                                       enum qualify_grade grade, const char *check,
                                                       uint16_t node, const char *advice,
                                                       const char *format, ...);
void check_hosts(struct qualify_report *report);
void check_network(struct qualify_report *report);
void check_disk_of(struct qualify_report *report, uint16_t node, const struct results *results);
void check_cpus_of(struct qualify_report *report, uint16_t node, const struct results *results);
void check_locks(struct qualify_report *report);

// "85 us", "4.2 ms". Valid until the end of the block.
#define TIME(ns) report_time((ns), (char[24]){0})
const char *report_time(uint64_t ns, char text[24]);
static inline double report_percent(uint64_t part, uint64_t whole) {
    return whole > 0 ? 100.0 * (double)part / (double)whole : 0;
}

#endif
