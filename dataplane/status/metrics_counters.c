// The counters of the node and of its process. See metrics.h.
#include <inttypes.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "descriptions.h"
#include "metrics.h"

void metrics_begin(FILE *out, const char *name, const char *type, const char *help) {
    (void)fprintf(out, "# HELP conclave_%s %s.\n# TYPE conclave_%s %s\n", name, help, name, type);
}

void status_write_counter(FILE *out, const char *name, const char *label, const uint64_t *values,
                          uint32_t count) {
    const struct counter_description undescribed = {.name = name, .text = name, .rises = true};
    const struct counter_description *counter = counter_describe(name) ?: &undescribed;
    char metric[COUNTER_METRIC_BYTES];
    counter_metric_name(counter, metric);
    metrics_begin(out, strchr(metric, '_') + 1, counter->rises ? "counter" : "gauge",
                  counter->text);
    for (uint32_t i = 0; i < count; i++) {
        (void)fputs(metric, out);
        if (label != NULL) (void)fprintf(out, "{%s=\"%u\"}", label, i);
        if (counter->per_second > 1)
            (void)fprintf(out, " %.6f\n", (double)values[i] / counter->per_second);
        else
            (void)fprintf(out, " %" PRIu64 "\n", values[i]);
    }
}

// All groups have the same counters in the same order.
void metrics_write_counters(FILE *out, const struct status_options *options) {
    for (uint32_t i = 0; i < counters_total(node_counters(options->nodes[0])); i++) {
        struct wire_counter counter = {0};
        uint64_t values[WIRE_GROUPS_MAX];
        for (uint32_t g = 0; g < options->count; g++) {
            (void)counters_read(node_counters(options->nodes[g]), i, &counter, 1);
            values[g] = counter.value;
        }
        status_write_counter(out, counter.name, "group", values, options->count);
    }
}

static void write_standard(FILE *out, const char *name, const char *type, const char *help,
                           double value) {
    (void)fprintf(out, "# HELP %s %s.\n# TYPE %s %s\n%s %.15g\n", name, help, name, type, name,
                  value);
}

// With the names that the client libraries of Prometheus use.
void metrics_write_process(FILE *out) {
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) == 0)
        write_standard(out, "process_cpu_seconds_total", "counter", "CPU time of the process",
                       (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                           (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    char line[160], *second = NULL;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL) return;
    if (fgets(line, sizeof line, file) != NULL) second = strchr(line, ' ');
    (void)fclose(file);
    if (second != NULL)
        write_standard(out, "process_resident_memory_bytes", "gauge",
                       "Memory of the process, without hugepages",
                       strtod(second, NULL) * (double)sysconf(_SC_PAGESIZE));
}
