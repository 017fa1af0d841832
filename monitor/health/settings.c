// Settings that differ between nodes. config_shared_settings() writes the lines that are compared.
#include "checker.h"
#include "feature_levels.h"

// Finds the line "KEY = VALUE" whose first key_length bytes are those of `line`. Returns its value.
static const char *find_value(const char *settings, const char *line, size_t key_length) {
    for (const char *at = settings; at; at = strchr(at, '\n'), at = at ? at + 1 : NULL)
        if (strncmp(at, line, key_length) == 0) return at + key_length;
    return NULL;
}

static bool begins_with(const char *text, const char *head) {
    return strncmp(text, head, strlen(head)) == 0;
}

// "KEY: VALUE" is a setting whose difference is only a warning. So are [limits]: a node reports at
// least the cluster's, and larger ones just have no effect yet.
static void compare_line(struct checker *checker, const char *line, const struct health_node *a,
                         const struct health_node *b) {
    size_t key = strcspn(line, ":=\n");
    if (line[key] == 0 || line[key + 1] != ' ' || key == 0) return;
    const char *own = line + key + 2, *other = find_value(b->settings, line, key + 2);
    size_t length = strcspn(own, "\n");
    if (!other || (strcspn(other, "\n") == length && strncmp(own, other, length) == 0)) return;
    if (line[key] == ':' && checker->cluster->hides_names) {
        checker_emit_as(checker, HEALTH_WARNING, HEALTH_SETTINGS_DIFFER, a->id,
                        "%.*s differs between nodes %u and %u: use the same value on all nodes.",
                        (int)key, line, a->id, b->id);
        return;
    }
    bool is_problem = line[key] == '=' && !begins_with(line, "[limits]");
    checker_emit_as(
        checker, is_problem ? HEALTH_PROBLEM : HEALTH_WARNING, HEALTH_SETTINGS_DIFFER, a->id,
        "%.*s is %.*s on node %u, but %.*s on node %u: use the same value on all nodes.",
        (int)key - (line[key] == '='), line, (int)length, own, a->id, (int)strcspn(other, "\n"),
        other, b->id);
}

static bool depends_on_configured_nodes(const struct health_node *node) {
    return node->report.status.leader == 0 && (node->report.status.flags & WIRE_STATUS_RECOVERING);
}

// If the cluster has its own list of members, a node uses the list in its file only until it has data
// or a leader.
static void compare_settings(struct checker *checker, const struct health_node *a,
                             const struct health_node *b) {
    static const char nodes[] = "[cluster] nodes = ";
    bool has_table = checker->group->members.version != 0 ||
                     a->report.health.level >= FEATURE_LEVEL_OLDEST_SERVED;
    bool nodes_count =
        !has_table || depends_on_configured_nodes(a) || depends_on_configured_nodes(b);
    for (const char *at = a->settings; at; at = strchr(at, '\n'), at = at ? at + 1 : NULL)
        if (nodes_count || strncmp(at, nodes, strlen(nodes)) != 0) compare_line(checker, at, a, b);
}

// The node whose settings most nodes have. NULL: none are known.
static const struct health_node *find_usual(const struct health_group *group) {
    const struct health_node *usual = NULL;
    uint32_t most = 0;
    EACH_NODE(group, node) {
        uint32_t alike = 0;
        EACH_NODE(group, other) {
            alike += node->settings && other->settings && !strcmp(node->settings, other->settings);
        }
        if (alike <= most) continue;
        most = alike;
        usual = node;
    }
    return usual;
}

// A long or odd value is only a hash here.
static void warn_of_missing_commas(struct checker *checker, const struct health_node *node,
                                   const char *key) {
    const char *value = find_value(node->settings, key, strlen(key));
    if (value == NULL || begins_with(value, "not set") ||
        begins_with(value, "a text with the hash"))
        return;
    if (strcspn(value, " ;\n") < strcspn(value, "\n"))
        checker_emit(checker, HEALTH_NAMES_JOINED, 0,
                     "%sone of its names has a blank or a semicolon. Separate several names with "
                     "commas.",
                     key);
}

void check_settings(struct checker *checker) {
    const struct health_node *usual = find_usual(checker->group);
    bool denied = false;
    EACH_NODE(checker->group, node) {
        denied |= node->denies_settings;
        if (node->settings != NULL && node->report.health.wait != WIRE_WAIT_REMOVED)
            compare_settings(checker, node, usual);
    }
    if (usual != NULL) {
        warn_of_missing_commas(checker, usual, "[security] administrators: ");
        warn_of_missing_commas(checker, usual, "[security] gateways: ");
    }
    if (denied)
        checker_emit(
            checker, HEALTH_UNCHECKED, 0,
            "The settings of the nodes were not compared, because that needs the permission "
            "'monitor'.");
}
