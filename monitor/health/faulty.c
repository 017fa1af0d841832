// Finds nodes that were caught lying, in the Byzantine mode. A faulty node can accuse others, so an
// accusation is certain only if f + 1 nodes make it.

#include "checker.h"

static bool accuses(const struct health_node *node, uint16_t id) {
    return node->answer == HEALTH_REPORT && node->report.status.flags & WIRE_STATUS_BFT &&
           checker_sees(node, id, WIRE_PROGRESS_LIES);
}

static void check_accused(struct checker *checker, uint16_t id, uint32_t faults) {
    struct node_set accusers = {0};
    char list[HEALTH_NODES_MAX * sizeof ", 65535"] = "", *end = list;
    EACH_NODE(checker->group, node) {
        if (!accuses(node, id) || node_set_has(&accusers, node->id)) continue;
        end += sprintf(end, "%s%u", accusers.count > 0 ? ", " : "", node->id);
        accusers.ids[accusers.count++] = node->id;
    }
    if (accusers.count > faults)
        checker_emit(checker, HEALTH_LIES, id,
                     "Node %u was caught lying by nodes %s. The answers are still right. Stop it, "
                     "and see docs/operating/byzantine.md.",
                     id, list);
    else
        checker_emit_as(checker, HEALTH_WARNING, HEALTH_LIES, id,
                        "Node %u was caught lying by node%s %s. Either that is true, or the "
                        "accusation is a lie: see docs/operating/byzantine.md.",
                        id, accusers.count > 1 ? "s" : "", list);
}

void check_faulty_nodes(struct checker *checker) {
    struct node_set accused = {0};
    EACH_NODE(checker->group, node) {
        for (uint32_t i = 0; i < node->report.members.count &&
                             accused.count < sizeof accused.ids / sizeof *accused.ids;
             i++) {
            uint16_t id = node->report.members.list[i].id;
            if (!accuses(node, id) || node_set_has(&accused, id)) continue;
            accused.ids[accused.count++] = id;
            check_accused(checker, id, health_faults(checker->group));
        }
    }
}
