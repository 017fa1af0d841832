// /metrics, in the text format of Prometheus.
#include <inttypes.h>

#include "logging.h"
#include "prometheus.h"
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

static void write_answers(FILE *out, const struct rpc_route *route) {
    for (size_t code = 0; code < RPC_CODES; code++)
        if (route->answers[code] > 0 || code == RPC_OK)
            (void)fprintf(out, CALLS "{method=\"%s\",code=\"%s\"} %" PRIu64 "\n",
                          route->method->path + 1, code_names[code], route->answers[code]);
}

static void write_durations(FILE *out, const struct rpc_route *route) {
    const struct histogram_copy copy = histogram_copy(&route->durations);
    if (copy.count == 0) return;
    g_autofree char *labels = g_strdup_printf("method=\"%s\"", route->method->path + 1);
    prometheus_histogram(out, DURATIONS, labels, &copy);
}

void server_log_metrics(void) {
    for (size_t i = 0; i < METRICS; i++)
        if (metrics[i] != 0) log_line(LEVEL_INFO, "  %s %" PRIu64, described[i].name, metrics[i]);
}

static void write_page(FILE *out, const struct server *server) {
    size_t methods = server->service->method_count;
    for (size_t i = 0; i < METRICS; i++) {
        prometheus_begin(out, described[i].name, described[i].type, described[i].description);
        (void)fprintf(out, "%s %" PRIu64 "\n", described[i].name, metrics[i]);
    }
    prometheus_begin(out, CALLS, "counter", "Calls that have ended, by method and status code.");
    for (size_t i = 0; i < methods; i++) write_answers(out, &server->routes[i]);
    prometheus_begin(out, DURATIONS, "histogram",
                     "Time from the headers of a unary call to its answer.");
    for (size_t i = 0; i < methods; i++) write_durations(out, &server->routes[i]);
    prometheus_process(out);
}

char *metrics_page(const struct server *server) {
    char *page = NULL; // GLib uses malloc(), so g_free() suits it
    size_t length;
    FILE *out = open_memstream(&page, &length);
    if (out != NULL) write_page(out, server);
    if (out == NULL || fclose(out) != 0) g_error("no memory for /metrics");
    return page;
}
