// /metrics, in the text format of Prometheus.
#include <inttypes.h>
#include <unistd.h>

#include "clocks.h"
#include "logging.h"
#include "serve/state.h"

#define CALLS     "conclave_gateway_calls_total"
#define DURATIONS "conclave_gateway_call_duration_seconds"

static const struct {
    const char *name, *type, *description;
} described[METRICS] = {
#define COUNTER(symbol, name, description)                                                         \
    {"conclave_gateway_" name "_total", "counter", description},
#define GAUGE(symbol, name, description) {"conclave_gateway_" name, "gauge", description},
#include "common/metrics.def"
};

static const char *const code_names[RPC_CODES] = { // as in etcd's metrics
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

static void describe(GString *page, const char *name, const char *type, const char *description) {
    g_string_append_printf(page, "# HELP %s %s\n# TYPE %s %s\n", name, description, name, type);
}

static void add_metric(GString *page, const char *name, const char *type, const char *description,
                       uint64_t value) {
    describe(page, name, type, description);
    g_string_append_printf(page, "%s %" PRIu64 "\n", name, value);
}

static void add_answers(GString *page, const struct rpc_route *route) {
    for (size_t code = 0; code < RPC_CODES; code++)
        if (route->answers[code] > 0 || code == RPC_OK)
            g_string_append_printf(page, CALLS "{method=\"%s\",code=\"%s\"} %" PRIu64 "\n",
                                   route->method->path + 1, code_names[code], route->answers[code]);
}

static void add_durations(GString *page, const struct rpc_route *route) {
    const struct histogram_copy copy = histogram_copy(&route->durations);
    const char *method = route->method->path + 1;
    if (copy.count == 0) return;
    uint64_t below = 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        char bound[16] = "+Inf";
        if (i < HISTOGRAM_BUCKETS - 1)
            g_snprintf(bound, sizeof bound, "%g", (double)histogram_bound_ns(i) / SECOND_NS);
        below += copy.buckets[i];
        g_string_append_printf(page, DURATIONS "_bucket{method=\"%s\",le=\"%s\"} %" PRIu64 "\n",
                               method, bound, below);
    }
    g_string_append_printf(page, DURATIONS "_sum{method=\"%s\"} %.9f\n", method,
                           (double)copy.sum_ns / SECOND_NS);
    g_string_append_printf(page, DURATIONS "_count{method=\"%s\"} %" PRIu64 "\n", method,
                           copy.count);
}

static void add_process(GString *page) {
    g_autofree char *sizes = NULL;
    if (g_file_get_contents("/proc/self/statm", &sizes, NULL, NULL) && strchr(sizes, ' ') != NULL)
        add_metric(page, "process_resident_memory_bytes", "gauge", "Resident memory.",
                   g_ascii_strtoull(strchr(sizes, ' '), NULL, 10) * (uint64_t)getpagesize());
    describe(page, "process_cpu_seconds_total", "counter", "CPU time of user and system.");
    g_string_append_printf(page, "process_cpu_seconds_total %.6f\n",
                           (double)clock_read_ns(CLOCK_PROCESS_CPUTIME_ID) / SECOND_NS);
}

void server_log_metrics(void) {
    for (size_t i = 0; i < METRICS; i++)
        if (metrics[i] != 0) log_line(LEVEL_INFO, "  %s %" PRIu64, described[i].name, metrics[i]);
}

char *metrics_page(const struct server *server) {
    GString *page = g_string_new("");
    size_t methods = server->service->method_count;
    for (size_t i = 0; i < METRICS; i++)
        add_metric(page, described[i].name, described[i].type, described[i].description,
                   metrics[i]);
    describe(page, CALLS, "counter", "Calls that have ended, by method and status code.");
    for (size_t i = 0; i < methods; i++) add_answers(page, &server->routes[i]);
    describe(page, DURATIONS, "histogram", "Time from the headers of a unary call to its answer.");
    for (size_t i = 0; i < methods; i++) add_durations(page, &server->routes[i]);
    add_process(page);
    return g_string_free(page, false);
}
