// The pages that probes and clients read with GET: /version, /health, /livez and /readyz.
#include "service.h"

#define JSON "application/json"
#define TEXT "text/plain; charset=utf-8"

enum etcd_error pages_trouble(const struct etcd *etcd) {
    if (!keyspace_has_leader(etcd->keyspace)) return ETCD_NO_LEADER;
    return mirror_state(etcd->mirror)->open ? ETCD_OK : ETCD_LOADING;
}

static const struct etcd_fault *find_fault(const struct etcd *etcd) {
    return etcd->options->find_fault(etcd->options->context);
}

// NULL: it is ready.
static const char *find_obstacle(const struct etcd *etcd) {
    const struct etcd_fault *fault = find_fault(etcd);
    if (fault != NULL) return fault->text;
    return pages_trouble(etcd) != ETCD_OK ? etcd_error_text(pages_trouble(etcd)) : NULL;
}

bool pages_is_ready(const struct etcd *etcd) {
    return find_obstacle(etcd) == NULL;
}

static bool has_parameter(const char *query, const char *parameter) {
    g_auto(GStrv) parameters = g_strsplit(query != NULL ? query : "", "&", -1);
    return g_strv_contains((const char *const *)parameters, parameter);
}

// The reasons are etcd's, where it has one.
static struct rpc_page report_health(const struct etcd *etcd, const char *query) {
    const struct etcd_fault *fault = find_fault(etcd);
    const char *reason = "";
    if (fault != NULL)
        reason = fault->reason;
    else if ((etcd->keyspace->barrier.flags & WIRE_BARRIER_FULL) &&
             !has_parameter(query, "exclude=NOSPACE"))
        reason = "ALARM NOSPACE";
    else if (!keyspace_has_leader(etcd->keyspace) && !has_parameter(query, "serializable=true"))
        reason = "RAFT NO LEADER";
    else if (!mirror_state(etcd->mirror)->open)
        reason = "LOADING";
    bool healthy = reason[0] == 0;
    return (struct rpc_page){healthy ? 200 : 503, JSON,
                             g_strdup_printf("{\"health\":\"%s\",\"reason\":\"%s\"}",
                                             healthy ? "true" : "false", reason)};
}

static struct rpc_page report_probe(const char *obstacle) {
    return (struct rpc_page){obstacle == NULL ? 200 : 503, TEXT,
                             g_strconcat(obstacle == NULL ? "ok" : obstacle, "\n", NULL)};
}

bool pages_get(void *etcd, const char *path, const char *query, struct rpc_page *page) {
    if (strcmp(path, "/version") == 0)
        *page = (struct rpc_page){200, JSON,
                                  g_strdup("{\"etcdserver\":\"" ETCD_VERSION
                                           "\",\"etcdcluster\":\"" ETCD_VERSION
                                           "\",\"storage\":\"" ETCD_VERSION "\"}")};
    else if (strcmp(path, "/health") == 0)
        *page = report_health(etcd, query);
    else if (strcmp(path, "/livez") == 0)
        *page = report_probe(NULL);
    else if (strcmp(path, "/readyz") == 0)
        *page = report_probe(find_obstacle(etcd));
    else
        return false;
    return true;
}
