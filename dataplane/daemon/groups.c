// Opens and closes all Raft groups of a node, and assigns them to threads. See groups.h.
#include "groups.h"

#include <time.h>

bool groups_open(struct groups *groups, const struct config *config, host_dpdk_fn dpdk,
                 char error[256]) {
    *groups = (struct groups){0};
    while (groups->count < config->groups) {
        struct config part;
        config_of_group(config, groups->count, &part);
        struct host *host = host_open(&part, dpdk, groups->hosts[0], error);
        if (host == NULL) {
            groups_close(groups);
            return false;
        }
        groups->hosts[groups->count++] = host;
    }
    return true;
}

void groups_close(struct groups *groups) {
    while (groups->count > 0) host_close(groups->hosts[--groups->count]); // the first group last
}

// How many threads the configuration asks for.
static uint32_t wanted_threads(const struct config *config) {
    if (config->topology.threads == CONFIG_SEPARATE) return 3 * config->groups;
    cpu_set_t named = cpus_named_set(config);
    return config->topology.port.count > 0 ? (uint32_t)CPU_COUNT(&named) : config->groups;
}

static bool has_fixed_threads(const struct config *config) {
    return config->topology.port.count > 0 || config->topology.threads == CONFIG_SEPARATE;
}

struct cpus_plan groups_plan(const struct config *config, uint64_t quota) {
    return cpus_plan(wanted_threads(config), has_fixed_threads(config), cpus_usable(config), quota);
}

bool groups_register(struct groups *groups, const struct config *config, struct topology *topology,
                     char error[256]) {
    bool fixed = has_fixed_threads(config);
    uint32_t first = topology_lcores(topology);
    groups->quota = cpus_quota("");
    groups->plan = groups_plan(config, groups->quota);
    for (uint32_t i = 0, threads = groups->plan.threads; i < groups->count; i++) {
        if (!groups->plan.may_poll) host_save_cpu_time(groups->hosts[i]);
        if (!fixed && i >= threads
                ? !host_register_on(groups->hosts[i], topology, (int)(first + i % threads), error)
                : !host_register(groups->hosts[i], topology, error))
            return false;
    }
    return true;
}

void groups_review_fitness(struct groups *groups) { // a recovering node declines to lead
    bool is_recovering = false;
    for (uint32_t i = 0; i < groups->count; i++) {
        struct wire_status status;
        host_status(groups->hosts[i], &status);
        is_recovering |= (status.flags & WIRE_STATUS_RECOVERING) != 0;
    }
    for (uint32_t i = 0; i < groups->count; i++)
        (void)host_decline_lead(groups->hosts[i], is_recovering);
}

void groups_transfer_leadership(struct groups *groups) {
    const struct timespec moment = {.tv_nsec = HOST_STATUS_NS};
    struct host *led[WIRE_GROUPS_MAX];
    uint32_t count = 0;
    uint64_t notice_ns = 0;
    for (uint32_t i = 0; i < groups->count; i++)
        notice_ns = max_u64(notice_ns, host_decline_lead(groups->hosts[i], true));
    for (uint64_t ns = 0; ns < min_u64(notice_ns, HOST_TRANSFER_NS); ns += HOST_STATUS_NS)
        nanosleep(&moment, NULL);
    for (uint32_t i = 0; i < groups->count; i++)
        if (host_transfer_leadership(groups->hosts[i])) led[count++] = groups->hosts[i];
    if (count == 0) return;
    for (uint64_t ns = 0; ns < HOST_TRANSFER_NS && count > 0; ns += HOST_STATUS_NS) {
        nanosleep(&moment, NULL);
        while (count > 0 && host_follows_leader(led[count - 1])) count--;
    }
    nanosleep(&moment, NULL); // in which this node tells late clients who leads
}
