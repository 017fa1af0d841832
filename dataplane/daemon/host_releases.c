// Refuses to start beside a member whose release is too old, before the node opens its data.
//
// Once the cluster has reached the oldest level that is served, such a member can take no part in
// it. A file then says so, and later starts don't ask. So they don't wait for members that are
// down, and no old or faulty member can prevent them.
#include <fcntl.h>
#include <limits.h>
#include <sys/random.h>
#include <time.h>

#include "clocks.h"
#include "host_internal.h"
#include "release_probe.h"

#define POLL_NS 500000

static void name_level_file(const struct host *host, char path[PATH_MAX]) {
    snprintf(path, PATH_MAX, "%s/reached-level-%u", host->config.data_dir,
             FEATURE_LEVEL_OLDEST_SERVED);
}

static bool checks_releases(const struct host *host) {
    return host->config.checks_releases && wire_group_number(host->config.node.group) == 0;
}

// If this fails, the next start only takes longer.
void host_note_level(struct host *host) {
    if (host->has_level_file || !checks_releases(host) ||
        host->seen.health.level < FEATURE_LEVEL_OLDEST_SERVED)
        return;
    char path[PATH_MAX];
    name_level_file(host, path);
    host->has_level_file = true;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0) close(fd);
}

const char *host_upgrade_ways(const struct node_options *options) {
    return options->memory ? "Upgrade all nodes to 0.8.0 first, one at a time: with durability = "
                             "memory, a stop of all nodes loses the state"
                           : "Either upgrade all nodes to 0.8.0 first, or stop all nodes and then "
                             "start them with this release";
}

// `security` is NULL for an open node.
static bool probe_members(const struct node_options *options, struct host_security *security,
                          char error[256]) {
    const struct timespec pause = {.tv_nsec = POLL_NS};
    struct release_probe *probe = release_probe_open(options, node_clock_ns(), error);
    if (probe == NULL) return false;
    do {
        if (security != NULL) host_security_poll(security);
        nanosleep(&pause, NULL);
    } while (release_probe_poll(probe, node_clock_ns(), (uint64_t)time(NULL)));
    uint16_t too_old = release_probe_too_old(probe);
    release_probe_close(probe);
    if (too_old != 0)
        snprintf(error, 256,
                 "node %u runs a release before 0.8.0. %s. This node's data is unchanged", too_old,
                 host_upgrade_ways(options));
    return too_old == 0;
}

bool host_check_releases(struct host *host, char error[256]) {
    char path[PATH_MAX];
    name_level_file(host, path);
    host->has_level_file = access(path, F_OK) == 0;
    if (host->has_level_file || !checks_releases(host)) return true;
    struct config config = host->config; // with other seeds than the node will have
    struct node_options *options = &config.node;
    options->port = host->port;
    if (getrandom(&options->seed, sizeof options->seed, 0) != sizeof options->seed) {
        snprintf(error, 256, "the kernel returned no random numbers: %s", strerror(errno));
        return false;
    }
    if (!config_is_secure(&config)) return probe_members(options, NULL, error);
    struct host_security *security = host_security_open_for_probe(&config, error);
    bool may_start = security != NULL && probe_members(options, security, error);
    host_security_close(security);
    explicit_bzero(options->security.seed, sizeof options->security.seed);
    return may_start;
}
