// The pages that probes and clients read with GET: /version, /health, /livez and /readyz.
#include "service.h"

#define JSON "application/json"
#define TEXT "text/plain; charset=utf-8"

enum etcd_error pages_trouble(const struct etcd *etcd) {
    if (!keyspace_has_leader(etcd->keyspace)) return ETCD_NO_LEADER;
    return mirror_state(etcd->mirror)->open ? ETCD_OK : ETCD_LOADING;
}

static bool has_parameter(const char *query, const char *parameter) {
    g_auto(GStrv) parameters = g_strsplit(query != NULL ? query : "", "&", -1);
    return g_strv_contains((const char *const *)parameters, parameter);
}

// The reasons are etcd's, where it has one.
static struct rpc_page report_health(const struct etcd *etcd, const char *query) {
    const char *reason = "";
    if ((etcd->keyspace->barrier.flags & WIRE_BARRIER_FULL) &&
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

static struct rpc_page report_probe(enum etcd_error trouble) {
    return (struct rpc_page){
        trouble == ETCD_OK ? 200 : 503, TEXT,
        g_strconcat(trouble == ETCD_OK ? "ok" : etcd_error_text(trouble), "\n", NULL)};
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
        *page = report_probe(ETCD_OK);
    else if (strcmp(path, "/readyz") == 0)
        *page = report_probe(pages_trouble(etcd));
    else
        return false;
    return true;
}
