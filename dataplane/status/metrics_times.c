// The durations that the node has traced. See metrics.h.
#include "metrics.h"

#define LABELS_BYTES 48u

static void write_histogram(FILE *out, const char *name, const char *labels,
                            const struct histogram *histogram) {
    const struct histogram_copy copy = histogram_copy(histogram);
    char whole[METRICS_NAME_BYTES];
    (void)snprintf(whole, sizeof whole, "conclave_%s", name);
    prometheus_histogram(out, whole, labels, &copy);
}

static void write_for_groups(FILE *out, const struct status_options *options, const char *name,
                             size_t offset, const char *help) {
    metrics_begin(out, name, "histogram", help);
    for (uint32_t g = 0; g < options->count; g++) {
        char labels[LABELS_BYTES];
        (void)snprintf(labels, sizeof labels, "group=\"%u\"", g);
        write_histogram(out, name, labels,
                        (const void *)((const char *)node_timings(options->nodes[g]) + offset));
    }
}

// When members change, a follower can be at two places for a moment. Prometheus refuses such a repetition.
static void write_followers(FILE *out, uint32_t group, const struct timings *timings) {
    uint32_t ids[WIRE_MEMBERS_MAX];
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        char labels[LABELS_BYTES];
        uint32_t first = 0;
        ids[i] = atomic_load_explicit(&timings->followers[i].id, memory_order_relaxed);
        while (ids[first] != ids[i]) first++;
        if (ids[i] == 0 || first < i) continue;
        (void)snprintf(labels, sizeof labels, "group=\"%u\",member=\"%u\"", group, ids[i]);
        write_histogram(out, "follower_confirm_seconds", labels, &timings->followers[i].time);
    }
}

static void write_steps(FILE *out, uint32_t group, const struct timings *timings) {
    for (uint32_t hop = 0; hop < WIRE_HOPS; hop++)
        (void)fprintf(out, "conclave_write_step_seconds_total{group=\"%u\",step=\"%s\"} %.9f\n",
                      group, health_hop_name(hop),
                      (double)atomic_load_explicit(&timings->hop_ns[hop], memory_order_relaxed) /
                          1e9);
}

void metrics_write_times(FILE *out, const struct status_options *options) {
    write_for_groups(out, options, "write_seconds", offsetof(struct timings, request),
                     "Time of a write in the leader, from its arrival until its answer has left. "
                     "At most one per millisecond is measured");
    write_for_groups(out, options, "disk_seconds", offsetof(struct timings, disk),
                     "Time from a new entry until it is on this node's disk. At most one per "
                     "millisecond is measured");
    metrics_begin(out, "follower_confirm_seconds", "histogram",
                  "Time from a new entry of this leader until a follower has confirmed it");
    for (uint32_t g = 0; g < options->count; g++)
        write_followers(out, g, node_timings(options->nodes[g]));
    metrics_begin(
        out, "write_step_seconds_total", "counter",
        "Time that the measured writes spent in each step. replica and disk run beside the others");
    for (uint32_t g = 0; g < options->count; g++)
        write_steps(out, g, node_timings(options->nodes[g]));
}
