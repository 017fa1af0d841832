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

// ---------------------------------------------------------------- probes

static const char *find_nothing(const struct etcd *etcd) {
    return NULL;
}

static const char *find_obstacle_to_stale_reads(const struct etcd *etcd) {
    bool can_read = find_fault(etcd) == NULL && mirror_state(etcd->mirror)->open;
    return can_read ? NULL : find_obstacle(etcd);
}

// etcd's checks. A probe runs all of its own, and PROBE/NAME runs one.
static const struct probe_check {
    const char *probe, *name;
    const char *(*find_obstacle)(const struct etcd *etcd);
} checks[] = {
    {"/livez", "serializable_read", find_nothing},
    {"/readyz", "data_corruption", find_nothing},
    {"/readyz", "linearizable_read", find_obstacle},
    {"/readyz", "non_learner", find_nothing},
    {"/readyz", "serializable_read", find_obstacle_to_stale_reads},
};

static bool is_asked_for(const struct probe_check *check, const char *path, const char *query) {
    g_autofree char *own_path = g_strconcat(check->probe, "/", check->name, NULL);
    g_autofree char *exclusion = g_strconcat("exclude=", check->name, NULL);
    return strcmp(path, check->probe) == 0 ? !has_parameter(query, exclusion)
                                           : strcmp(path, own_path) == 0;
}

// False: there is no such probe.
static bool report_probe(const struct etcd *etcd, const char *path, const char *query,
                         struct rpc_page *page) {
    g_autoptr(GString) lines = g_string_new("");
    const char *first = NULL;
    bool exists = false;
    for (const struct probe_check *check = checks; check < checks + G_N_ELEMENTS(checks); check++) {
        exists |= is_asked_for(check, path, NULL);
        if (!is_asked_for(check, path, query)) continue;
        const char *obstacle = check->find_obstacle(etcd);
        if (first == NULL) first = obstacle;
        if (obstacle == NULL)
            g_string_append_printf(lines, "[+]%s ok\n", check->name);
        else
            g_string_append_printf(lines, "[-]%s failed: %s\n", check->name, obstacle);
    }
    if (!exists) return false;
    g_autofree char *joined = g_strconcat("&", query, NULL);
    bool is_verbose = has_parameter(query, "verbose") || strstr(joined, "&verbose=") != NULL;
    *page = (struct rpc_page){
        first == NULL ? 200 : 503, TEXT,
        g_strconcat(is_verbose ? lines->str : "", first == NULL ? "ok" : first, "\n", NULL)};
    return true;
}

bool pages_get(void *etcd, const char *path, const char *query, struct rpc_page *page) {
    if (strcmp(path, "/version") == 0)
        *page = (struct rpc_page){200, JSON,
                                  g_strdup("{\"etcdserver\":\"" ETCD_VERSION
                                           "\",\"etcdcluster\":\"" ETCD_VERSION
                                           "\",\"storage\":\"" ETCD_VERSION "\"}")};
    else if (strcmp(path, "/health") == 0)
        *page = report_health(etcd, query);
    else
        return report_probe(etcd, path, query, page);
    return true;
}
