// The operator's order to hold the feature level: a file in the data directory.
//
// It is no setting, because the older release must start with the same configuration, and refuses keys
// that it does not know. The node never changes the file, so it also applies to later upgrades.
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "hold_file.h"
#include "host_internal.h"

// A raised level is final, so a file that cannot be examined counts as present.
static bool has_hold_file(const struct host *host) {
    char path[PATH_MAX + sizeof HOLD_FILE];
    struct stat ignored;
    snprintf(path, sizeof path, "%s/" HOLD_FILE, host->config.data_dir);
    return lstat(path, &ignored) == 0 || errno != ENOENT;
}

void host_follow_hold(struct host *host, const struct host *first) {
    host->has_hold = first == NULL || first == host ? has_hold_file(host) : first->has_hold;
    node_hold_level(host->node, host->has_hold);
}

// A node that is behind does not know the cluster's level yet.
enum log_level host_report_hold(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    bool holds = (now->release.flags & WIRE_RELEASE_HOLDS) != 0;
    bool behind = now->status.leader == 0 || now->status.commit == 0 ||
                  now->status.applied < now->status.commit;
    bool is_news =
        holds != host->reported.holds || (holds && now->health.level != host->reported.held_level);
    if (!is_news || behind) return LEVEL_NONE;
    host->reported.holds = holds;
    host->reported.held_level = now->health.level;
    return host_say(host, text, LEVEL_INFO,
                    holds
                        ? "holds the feature level at %u, because its data directory has the file "
                          "'" HOLD_FILE "'. To finish the upgrade: conclave upgrade confirm"
                        : "no longer holds the feature level, which is %u now",
                    now->health.level);
}

// After a restart, a node may not have replayed its level yet. The first group's file knows better.
enum log_level host_report_too_old(struct host *host, char text[HOST_REPORT_BYTES]) {
    uint64_t member = host->seen.too_old_member;
    if (member == host->reported.too_old_member) return LEVEL_NONE;
    host->reported.too_old_member = member;
    if (member == 0 || host->has_level_file || wire_group_number(host->config.node.group) != 0)
        return LEVEL_NONE;
    return host_say(host, text, LEVEL_ERROR,
                    "cannot serve while node %u runs a release before 0.8.0. %s", (unsigned)member,
                    host_upgrade_ways(&host->config.node));
}
