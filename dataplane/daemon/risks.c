// Finds and logs what endangers a node's data or its next start. See daemon_internal.h.
#include "daemon_internal.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "health.h"
#include "host_internal.h"
#include "key_text.h"
#include "members.h"
#include "neighbour_table.h"
#include "start_check.h"

#define FULL_FOR_NS (60 * SECOND_NS) // a table of neighbours counts as full after an overflow

// ---------------------------------------------------------------- looking

static void examine_disks(struct risks *risks, const struct groups *groups) {
    for (uint32_t i = 0; i < groups->count && !risks->started->node.memory; i++)
        if (risks->disk.weakness == DISK_SOUND)
            risks->disk = disk_examine(groups->hosts[i]->config.data_dir);
}

// Names a setting that the file has changed although the node's data forbids that. NULL: none.
static const char *find_fixed_setting(const struct config *running, const struct config *file) {
    if (strcmp(running->data_dir, file->data_dir) != 0) return NULL;
    if (running->node.cluster != file->node.cluster) return "[cluster] id";
    if (running->groups != file->groups) return "[cluster] groups";
    if (running->node.id != file->node.id) return "[node] id";
    if (running->consensus.bft != file->consensus.bft) return "[consensus] protocol";
    bool has_log = !running->node.memory && !file->node.memory;
    return has_log && running->node.segment_count != file->node.segment_count ? "[wal] segments"
                                                                              : NULL;
}

// The file can be a pipe, or readable only by whoever has started the node.
static void read_config_again(struct risks *risks) {
    const char *path = risks->started->path, *fixed;
    char *fault = risks->config_fault, why[START_CHECK_BYTES];
    struct config_errors errors;
    struct stat file = {0};
    struct config config;
    bool is_gone = stat(path, &file) != 0 && errno == ENOENT;
    if (is_gone && risks->config_version != KEY_TEXT_MISSING) {
        (void)snprintf(fault, RISK_DETAIL_BYTES, "%s is gone", path);
        risks->config_version = KEY_TEXT_MISSING;
    }
    if (!S_ISREG(file.st_mode) || eaccess(path, R_OK) != 0 ||
        !key_text_has_changed(path, &risks->config_version))
        return;
    fault[0] = 0;
    if (!config_read(&config, path, &errors))
        (void)snprintf(fault, RISK_DETAIL_BYTES, "%s", errors.list[0].text);
    else if ((fixed = find_fixed_setting(risks->started, &config)) != NULL)
        (void)snprintf(fault, RISK_DETAIL_BYTES, "%s: %s cannot change on a node with data", path,
                       fixed);
    else if (!start_check_security(&config, why))
        (void)snprintf(fault, RISK_DETAIL_BYTES, "%.*s", RISK_DETAIL_BYTES - 1, why);
    else
        risks->config = config;
}

static bool lists_only_itself(const struct node_options *file, const struct wire_members *members) {
    for (uint32_t i = 0; i < file->node_count; i++)
        if (file->nodes[i].id != file->id && members_find(members, file->nodes[i].id)) return false;
    return members->count > 1 && members_find(members, file->id) != NULL;
}

static bool find_lost_file(const struct groups *groups, char path[RISK_DETAIL_BYTES]) {
    for (uint32_t i = 0; i < groups->count; i++)
        if (disk_uring_find_lost_file(groups->hosts[i]->disk, path, RISK_DETAIL_BYTES)) return true;
    return false;
}

static struct neighbour_table read_neighbours(const struct config *config,
                                              const struct groups *groups) {
    struct neighbour_table table = {0};
    if (config->port.type == CONFIG_DPDK) {
        for (uint32_t i = 0; i < groups->count; i++)
            table.overflows += groups->hosts[i]->port->counters[PORT_COUNT_NEIGHBOUR_EVICTIONS];
    } else if (!config_is_local(config)) {
        uint64_t bound = config_bound_endpoint(config);
        table = neighbour_table_read(bound & ENDPOINT_IPV6 ? AF_INET6 : AF_INET);
        if (bound & ENDPOINT_IPV6 && !endpoint_is_unicast(bound))
            table.overflows += neighbour_table_read(AF_INET).overflows;
    }
    return table;
}

// Overflows from before the first reading do not count.
static void watch_neighbours(struct risks *risks, const struct groups *groups, uint64_t now_ns) {
    struct risks_neighbours *known = &risks->neighbours;
    const struct neighbour_table table = read_neighbours(risks->started, groups);
    bool is_own = risks->started->port.type == CONFIG_DPDK;
    if (now_ns >= known->full_until_ns) known->full_until_ns = 0;
    if (!is_own && table.limit == 0) return;
    if (table.overflows > known->overflows && (is_own || known->limit != 0))
        known->full_until_ns = now_ns + FULL_FOR_NS;
    known->overflows = max_u64(known->overflows, table.overflows);
    known->limit = table.limit;
}

// `detail` gets what only the log may show.
static bool has_risk(const struct risks *risks, const struct groups *groups, enum wire_risk risk,
                     char detail[RISK_DETAIL_BYTES]) {
    const struct host *host = groups->hosts[0];
    const struct node_options *file = &risks->config.node;
    enum disk_weakness weakness = risks->disk.weakness;
    (void)snprintf(detail, RISK_DETAIL_BYTES, "%s", risks->started->path);
    switch (risk) {
    case WIRE_RISK_BAD_CERTIFICATE:
        return host->security != NULL && host_security_has_bad_file(host->security);
    case WIRE_RISK_FILES_DELETED:
        return find_lost_file(groups, detail);
    case WIRE_RISK_LISTS_ONLY_ITSELF:
        return !file->never_founds && lists_only_itself(file, &host->seen.members);
    case WIRE_RISK_FIRST_START:
        return !file->never_founds && host->config.node.all_new &&
               node_recovered(host->node)->condition == STORE_WHOLE;
    case WIRE_RISK_BAD_CONFIG:
        (void)snprintf(detail, RISK_DETAIL_BYTES, "%s", risks->config_fault);
        return risks->config_fault[0] != 0;
    case WIRE_RISK_DATA_IN_MEMORY: // only release 0.8.0 starts with it
        return false;
    case WIRE_RISK_COPY_ON_WRITE:
        (void)snprintf(detail, RISK_DETAIL_BYTES, "%s: %s %s", host->config.data_dir,
                       risks->disk.file_system,
                       weakness == DISK_SHARES_BLOCKS
                           ? "has shared the blocks of the log with a copy or a snapshot"
                           : "uses copy-on-write for the log");
        return weakness == DISK_SHARES_BLOCKS || weakness == DISK_COPIES_ON_WRITE;
    case WIRE_RISK_HOST_NEIGHBOURS:
        (void)snprintf(detail, RISK_DETAIL_BYTES, "gc_thresh3 is %u", risks->neighbours.limit);
        return risks->neighbours.full_until_ns != 0 && risks->started->port.type == CONFIG_UDP;
    case WIRE_RISK_OWN_NEIGHBOURS:
        return risks->neighbours.full_until_ns != 0 && risks->started->port.type == CONFIG_DPDK;
    case WIRE_RISK_OPEN:
    case WIRE_RISK_FILE_LIMIT:
        return (risks->found & risk) != 0;
    }
    return false;
}

// ---------------------------------------------------------------- the log

static void log_begun(void *detail, const struct health_finding *finding) {
    enum log_level level = finding->severity == HEALTH_PROBLEM ? LEVEL_ERROR : LEVEL_WARNING;
    const char *kind = health_kind_name(finding->kind);
    if (detail != NULL)
        log_line(level, "%s (%s): %s", kind, (const char *)detail, finding->sentence);
    else
        log_line(level, "%s: %s", kind, finding->sentence);
}

static void log_ended(void *detail, const struct health_finding *finding) {
    log_line(LEVEL_INFO, "%s is no longer found for node %u", health_kind_name(finding->kind),
             finding->node);
}

// For each member that is in `ids`, but not in `others`.
static void log_lossy_links(const struct host *host, const uint16_t *ids, const uint16_t *others,
                            health_sink sink) {
    struct wire_report report = {.status = {.node = host->config.node.id, .role = WIRE_ROLE_LEADER},
                                 .members.count = WIRE_MEMBERS_MAX};
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        report.members.list[i].id = ids[i];
        if (ids[i] != 0 && !ids_contain(others, WIRE_MEMBERS_MAX, ids[i])) report.lossy |= 1u << i;
    }
    health_evaluate_risks(&report, sink, NULL);
}

// One line stands for all groups.
static void watch_lossy_links(struct risks *risks, const struct groups *groups) {
    uint16_t now[WIRE_MEMBERS_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < groups->count; i++) {
        const uint16_t *ids = groups->hosts[i]->seen.lossy;
        for (const uint16_t *id = ids; id < ids + WIRE_MEMBERS_MAX; id++)
            if (count < WIRE_MEMBERS_MAX && !ids_contain(now, WIRE_MEMBERS_MAX, *id))
                now[count++] = *id;
    }
    log_lossy_links(groups->hosts[0], now, risks->lossy, log_begun);
    log_lossy_links(groups->hosts[0], risks->lossy, now, log_ended);
    memcpy(risks->lossy, now, sizeof now);
}

static void toggle_and_log(struct risks *risks, enum wire_risk risk, char *detail) {
    risks->found ^= risk;
    health_evaluate_risks(
        &(struct wire_report){.status.node = risks->started->node.id, .risks = risk},
        risks->found & risk ? log_begun : log_ended, detail);
}

// A limit on the size of files can make the start fail, and then looks like a full disk.
void risks_begin(struct risks *risks, const struct config *config) {
    char detail[RISK_DETAIL_BYTES];
    struct rlimit limit;
    *risks = (struct risks){.started = config, .config = *config};
    if (!config_is_secure(config) && !config_is_local(config))
        risks->found = WIRE_RISK_OPEN; // the first lines of the log say so anyway
    if (getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return;
    (void)snprintf(detail, sizeof detail, "%" PRIu64 " bytes", (uint64_t)limit.rlim_cur);
    toggle_and_log(risks, WIRE_RISK_FILE_LIMIT, detail);
}

void risks_watch(struct risks *risks, struct groups *groups, uint64_t now_ns) {
    if (now_ns < risks->due_ns) return;
    if (risks->due_ns == 0) examine_disks(risks, groups);
    risks->due_ns = now_ns + SECOND_NS;
    read_config_again(risks);
    watch_neighbours(risks, groups, now_ns);
    for (uint32_t risk = 1; risk <= WIRE_RISK_LAST; risk <<= 1) {
        char detail[RISK_DETAIL_BYTES];
        if (has_risk(risks, groups, risk, detail) != ((risks->found & risk) != 0))
            toggle_and_log(risks, risk, detail);
    }
    node_set_risks(groups->hosts[0]->node, risks->found);
    watch_lossy_links(risks, groups);
}
