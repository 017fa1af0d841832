// Releases that differ, or that are too old for the cluster's feature level.

#include "checker.h"
#include "feature_levels.h"

const char *health_release_text(struct wire_release release, char text[HEALTH_RELEASE_BYTES]) {
    if (release.level_newest == 0) release = (struct wire_release){.minor = 1}; // it sends zeros
    (void)snprintf(text, HEALTH_RELEASE_BYTES, "%u.%u.%u", release.major, release.minor,
                   release.patch);
    return text;
}

void check_old_releases(struct checker *checker) {
    const struct health_node *leader = health_leader(checker->group);
    char text[HEALTH_RELEASE_BYTES];
    EACH_NODE(checker->group, node) {
        if (leader == NULL || !health_has_answered(node) ||
            node->report.status.cluster != leader->report.status.cluster)
            continue;
        uint32_t supported = node->report.release.level_newest, level = leader->report.health.level;
        health_release_text(node->report.release, text);
        if (supported < level)
            checker_emit(
                checker, HEALTH_RELEASE_TOO_OLD, node->id,
                "Node %u runs release %s, which is too old for the cluster's feature level %u: "
                "install the release that the other nodes run.",
                node->id, text, level);
        else if (supported < FEATURE_LEVEL_OLDEST_SERVED)
            checker_emit(checker, HEALTH_RELEASE_TOO_OLD, node->id,
                         "Node %u runs release %s, which this release cannot work with: upgrade "
                         "all nodes to 0.8.0 first, %s.",
                         node->id, text,
                         node->report.status.flags & WIRE_STATUS_MEMORY
                             ? "one at a time, because the state is only in memory"
                             : "or stop them all and upgrade them together");
    }
}

static void report_hold(struct checker *checker, uint32_t level) {
    if (level < FEATURE_LEVEL_OLDEST_SERVED)
        checker_emit(checker, HEALTH_LEVEL_HELD, 0,
                     "The feature level is held at %u, but this release needs %u, and raises it "
                     "when one of its nodes leads. Upgrade the nodes before clients and gateways.",
                     level, FEATURE_LEVEL_OLDEST_SERVED);
    else
        checker_emit(checker, HEALTH_LEVEL_HELD, 0,
                     "The feature level is held at %u, so you can still go back to release 0.8.0. "
                     "To keep the new one, run 'conclave upgrade confirm'.",
                     level);
}

void check_upgrade(struct checker *checker) {
    const struct health_node *leader = health_leader(checker->group);
    const struct health_node *first = NULL, *other = NULL, *holder = NULL;
    char one[HEALTH_RELEASE_BYTES] = "", two[HEALTH_RELEASE_BYTES] = "";
    EACH_NODE(checker->group, node) {
        if (!health_has_answered(node)) continue;
        if (first == NULL) health_release_text((first = node)->report.release, one);
        if (other == NULL && strcmp(one, health_release_text(node->report.release, two)) != 0)
            other = node;
        // A node that is behind may not know that the level has risen.
        bool is_behind = leader != NULL && node->report.health.level < leader->report.health.level;
        bool knows_level = !is_behind && (leader != NULL || node->report.health.level != 0);
        if (holder == NULL && knows_level && node->report.release.flags & WIRE_RELEASE_HOLDS)
            holder = node;
    }
    if (other != NULL)
        checker_emit(
            checker, HEALTH_RELEASES_DIFFER, 0,
            "Node %u runs release %s, and node %u runs %s: finish the upgrade, or go back.",
            first->id, one, other->id, two);
    if (holder != NULL) report_hold(checker, holder->report.health.level);
}
