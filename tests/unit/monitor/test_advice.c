// What the log and the findings advise a node that waits. The Byzantine mode refuses some of it,
// and so does durability = memory.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon_internal.h"
#include "health.h"
#include "suite.h"

// All that a node in the Byzantine mode can wait for.
static const uint16_t waits[] = {WIRE_WAIT_FIRST_START, WIRE_WAIT_LEADER, WIRE_WAIT_SETTINGS,
                                 WIRE_WAIT_RESTORE};
static const char *const only_for_raft[] = {"--first-start", "cluster extend", "most of the other",
                                            "More than half"};
#define COUNT(list) (sizeof(list) / sizeof *(list))

static void add_sentence(void *text, const struct health_finding *finding) {
    strcat(text, finding->sentence);
}

// Appends the node's line in the log, and the findings about it.
static void add_advice(uint8_t flags, uint16_t wait, char *text) {
    static struct health_group group;
    static max_align_t unused; // the texts only ask whether the node has these parts
    const struct wire_health health = {.state = WIRE_DISK_LOST, .wait = wait, .on = {2}};
    const struct node_options options = {.id = 1,
                                         .memory = flags & WIRE_STATUS_MEMORY,
                                         .security.handshakes = (void *)&unused,
                                         .bft.keys =
                                             flags & WIRE_STATUS_BFT ? (void *)&unused : NULL};
    health_text_wait(&options, &health, "", strchr(text, 0));
    group.count = 1;
    group.nodes[0] =
        (struct health_node){.id = 1,
                             .answer = HEALTH_STATUS,
                             .report = {.status = {.nodes = 4, .flags = flags}, .health = health}};
    health_evaluate(&(struct health_cluster){.groups = &group, .count = 1}, add_sentence, text);
}

static void check_advice(bool is_byzantine) {
    char text[COUNT(waits) * 3 * HEALTH_TEXT_BYTES] = "";
    for (size_t i = 0; i < COUNT(waits); i++)
        add_advice(is_byzantine ? WIRE_STATUS_BFT : 0, waits[i], text);
    for (size_t i = 0; i < COUNT(only_for_raft); i++)
        if ((strstr(text, only_for_raft[i]) != NULL) == is_byzantine)
            fail_msg("'%s' is %s in: %s", only_for_raft[i], is_byzantine ? "wrong" : "missing",
                     text);
}

static void raft_gets_its_advice(void **state) {
    check_advice(false);
}

static void the_byzantine_mode_gets_none_of_it(void **state) {
    check_advice(true);
}

static void a_state_in_memory_is_not_looked_for_on_disks(void **state) {
    static const uint16_t losses[] = {WIRE_WAIT_LEADER, WIRE_WAIT_OPERATOR, WIRE_WAIT_RESTORE};
    for (size_t i = 0; i < COUNT(losses); i++) {
        char text[3 * HEALTH_TEXT_BYTES] = "";
        add_advice(WIRE_STATUS_MEMORY, losses[i], text);
        if (strstr(text, "disk") || strstr(text, "recover") || strstr(text, "byzantine.md") ||
            !strstr(text, i == 0 ? "lost its log." : "empty data directories, and run"))
            fail_msg("%s", text);
        if (i != 0) assert_non_null(strstr(text, "snapshot save --without-leader"));
    }
}

static void slow_nodes_in_memory_are_not_blamed_on_disks(void **state) {
    static struct health_group group = {.count = 1, .due = 5};
    char text[3 * HEALTH_TEXT_BYTES] = "";
    group.nodes[0] = (struct health_node){
        .id = 1,
        .answer = HEALTH_REPORT,
        .report = {.status = {.leader = 1, .role = WIRE_ROLE_LEADER, .flags = WIRE_STATUS_MEMORY},
                   .release.level_newest = FEATURE_LEVEL_NEWEST,
                   .uncommitted_ms = 60000}};
    health_evaluate(&(struct health_cluster){.groups = &group, .count = 1, .thorough = true},
                    add_sentence, text);
    if (strstr(text, "disk") || !strstr(text, "waiting") || !strstr(text, "behind"))
        fail_msg("%s", text);
}

SUITE(monitor_advice) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(raft_gets_its_advice),
        cmocka_unit_test(a_state_in_memory_is_not_looked_for_on_disks),
        cmocka_unit_test(slow_nodes_in_memory_are_not_blamed_on_disks),
        cmocka_unit_test(the_byzantine_mode_gets_none_of_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
