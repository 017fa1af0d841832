// Makes the report of `conclave qualify` from the results of all hosts. See report.h.
#include "report.h"

#include <stdarg.h>
#include <string.h>

const char *report_time(uint64_t ns, char text[24]) {
    const char *unit = ns < US_NS ? "ns" : ns < MS_NS ? "us" : ns < SECOND_NS ? "ms" : "s";
    double value = (double)ns;
    for (int i = 0; i < 3 && value >= 1000; i++) value /= 1000;
    (void)snprintf(text, 24, "%.*f %s",
                   ns < US_NS || value >= 100 ? 0
                   : value >= 10              ? 1
                                              : 2,
                   value, unit);
    return text;
}

void report_find(struct qualify_report *report, enum qualify_grade grade, const char *check,
                 uint16_t node, const char *advice, const char *format, ...) {
    assert(report->finding_count < FINDINGS_MAX && "no check finds more than one for each host");
    struct finding *end = &report->findings[report->finding_count++], *at = end;
    while (at > report->findings && at[-1].grade < grade) at--;
    memmove(at + 1, at, (size_t)(end - at) * sizeof *at);
    *at = (struct finding){grade, check, node};
    (void)snprintf(at->advice, sizeof at->advice, "%s", advice);
    va_list list;
    va_start(list, format);
    (void)vsnprintf(at->text, sizeof at->text, format, list);
    va_end(list);
}

void report_each_host(struct qualify_report *report, report_host_fn visit) {
    for (uint32_t i = 0; i < report->gathered->count; i++) {
        const struct gathered_host *host = &report->gathered->hosts[i];
        if (host->results != NULL) visit(report, host->node, host->results);
    }
}

void report_make(struct qualify_report *report, const struct gathered *gathered) {
    report->gathered = gathered;
    report->figure_count = report->finding_count = 0;
    figures_add_all(report);
    check_hosts(report);
    check_network(report);
    report_each_host(report, check_disk_of);
    report_each_host(report, check_cpus_of);
    check_locks(report);
}

enum qualify_grade report_grade(const struct qualify_report *report) {
    return report->finding_count > 0 ? report->findings[0].grade : GRADE_NOTE;
}
