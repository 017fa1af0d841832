// The health check, for a cluster of three nodes in which one thing at a time goes wrong.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "commit.h"
#include "feature_levels.h"
#include "picture.h"
#include "registry_format.h"
#include "suite.h"
#include "view.h"

#define NOW_NS (100 * SECOND_NS)
#define WALL_S 1000000000u
#define DAY_S  86400u

static struct picture picture; // as node 2 has it. Node 1 leads

static uint32_t groups;
static struct scoped_keys keys;

static struct member_report *member(uint16_t id) {
    return &picture.reports[0].list[id == 2 ? 0 : id == 1 ? 1 : 2];
}

static int set_up(void **state) {
    groups = 1;
    keys = (struct scoped_keys){.is_known = true};
    picture.reports[0] = (struct member_reports){.made_ns = NOW_NS, .count = 3, .due = 90};
    struct wire_members table = {.version = 1, .count = 3};
    for (uint16_t i = 0; i < 3; i++)
        table.list[i] =
            (struct wire_member){.id = i + 1, .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
    for (uint16_t id = 1; id <= 3; id++) {
        *member(id) = (struct member_report){
            .id = id, .heard_ns = NOW_NS, .reported_ns = NOW_NS, .settings = "a = 1"};
        member(id)->report = (struct wire_report){
            .status = {.cluster = 7,
                       .node = id,
                       .leader = 1,
                       .nodes = 3,
                       .term = 2,
                       .commit = 100,
                       .applied = 100,
                       .durable = 100,
                       .role = id == 1 ? WIRE_ROLE_LEADER : WIRE_ROLE_FOLLOWER},
            .health = {.disk = id, .level = FEATURE_LEVEL_NEWEST},
            .release = {.minor = 9, .level_newest = FEATURE_LEVEL_NEWEST},
            .last_backup_s = WALL_S,
            .members = table};
    }
    return 0;
}

static void add_name(void *names, const struct health_finding *finding) {
    sprintf(strchr(names, 0), "%s %s %u;", health_severity_name(finding->severity),
            health_kind_name(finding->kind), finding->node);
}

static void expect_at(uint64_t now_ns, const char *findings, bool ready) {
    char names[400] = "";
    struct readiness readiness = {.node = 2};
    picture_complete(&picture, groups, now_ns, WALL_S);
    picture_add_gateways(&picture, 0, &keys);
    health_evaluate(&picture.cluster, add_name, names);
    health_evaluate(&picture.cluster, readiness_note, &readiness);
    assert_string_equal(names, findings);
    assert_int_equal(!readiness.stopped, ready);
}

static void expect_findings(const char *findings, bool ready) {
    expect_at(NOW_NS, findings, ready);
}

static void a_node_that_stops_reporting_is_stalled(void **state) {
    expect_at(NOW_NS + PICTURE_STALLED_NS, "", true);
    expect_at(NOW_NS + PICTURE_STALLED_NS + 1, "problem stalled 2;", false);
}

static void a_cluster_that_could_know_of_a_backup_says_that_it_has_none(void **state) {
    for (uint16_t id = 1; id <= 3; id++) member(id)->report.last_backup_s = 0;
    member(1)->report.health.level = FEATURE_BACKUP_DATE - 1;
    expect_findings("", true);
    member(1)->report.health.level = FEATURE_BACKUP_DATE;
    picture.reports[groups++] = picture.reports[0];
    expect_findings("note no_backup 0;", true);
    member(3)->report.last_backup_s = WALL_S;
    expect_findings("", true);
    member(3)->report.last_backup_s = 0;
    member(1)->report.status.flags = WIRE_STATUS_MEMORY;
    expect_findings("", true);
}

static void the_leader_decides_who_is_down(void **state) {
    member(3)->heard_ns = member(3)->reported_ns = NOW_NS - REPORTS_FRESH_NS;
    expect_findings("note unchecked 3;", true);
    member(1)->report.followers[2].progress.state = WIRE_PROGRESS_SILENT;
    expect_findings("problem down 3;", true);
}

static void a_node_can_be_down_in_one_group(void **state) {
    picture.reports[groups++] = picture.reports[0];
    picture.reports[1].list[1].report.followers[2].progress.state = WIRE_PROGRESS_SILENT;
    expect_findings("problem down 3;", true);
    member(1)->report.followers[2].progress.state = WIRE_PROGRESS_SILENT;
    expect_findings("problem down 3;", true);
}

static void a_node_without_a_link_does_not_blame_the_others(void **state) {
    strcpy(member(2)->links, "a=deaf,b=up");
    expect_findings("warning link_deaf 2;", true);
    member(1)->heard_ns = member(1)->reported_ns = member(3)->heard_ns = member(3)->reported_ns = 0;
    member(2)->report.status.leader = 0;
    expect_findings("problem no_leader 0;problem down 1;problem down 3;warning link_deaf 2;",
                    false);
    strcpy(member(2)->links, "a=deaf,b=down");
    expect_findings("problem no_leader 0;warning link_deaf 2;warning link_down 2;", false);
}

static void a_lossy_link_is_a_warning_about_the_follower(void **state) {
    member(3)->report.lossy = 1u << 1; // only the leader measures
    member(1)->report.lossy = 1u << 2;
    expect_findings("warning link_lossy 3;", true);
}

static enum health_stop may_stop(uint16_t id) {
    char names[4000] = "";
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    return health_may_stop(&picture.cluster, id, add_name, names);
}

static void set_voters(uint16_t count) { // the others are learners
    for (uint32_t i = 0; i < picture.reports[0].count; i++)
        for (uint16_t place = count; place < 3; place++)
            picture.reports[0].list[i].report.members.list[place].flags = 0;
}

static void harm_node_3(unsigned how) {
    struct wire_report *report = &member(3)->report;
    struct wire_progress *seen = &member(1)->report.followers[2].progress;
    if (how == 0) member(3)->reported_ns = 0; // its leader has not noticed that yet
    if (how == 1) report->status.flags |= WIRE_STATUS_RECOVERING;
    if (how == 2) report->status.applied = 89;
    if (how == 3) report->status.durable = 89;
    if (how == 4) report->status.leader = 0;
    if (how == 5) report->status.flags |= WIRE_STATUS_DISK_FULL;
    if (how == 6) report->status.flags |= WIRE_STATUS_UNWRITABLE;
    if (how == 7)
        picture.reports[1].list[2].report.certificate = report->certificate =
            (struct wire_certificate){1, 2};
    if (how == 8) seen->state = WIRE_PROGRESS_SILENT;
    if (how == 9) seen->state = WIRE_PROGRESS_CATCHES_UP;
}

static void only_the_unfit_node_of_three_may_stop(void **state) {
    for (unsigned how = 0; how <= 9; how++) {
        set_up(state);
        for (uint16_t id = 1; id <= 3; id++) assert_int_equal(may_stop(id), HEALTH_STOP_NOW);
        picture.reports[groups++] = picture.reports[0];
        harm_node_3(how);
        for (int swaps = 0; swaps < 2; swaps++) { // in either group
            assert_int_equal(may_stop(1), HEALTH_STOP_LATER);
            assert_int_equal(may_stop(2), HEALTH_STOP_LATER);
            assert_int_equal(may_stop(3), HEALTH_STOP_NOW);
            picture.reports[2] = picture.reports[0];
            memmove(picture.reports, picture.reports + 1, 2 * sizeof *picture.reports);
        }
    }
}

static void learners_and_second_endpoints_do_not_count(void **state) {
    *member(3) = *member(1);
    assert_int_equal(may_stop(2), HEALTH_STOP_LATER);
    set_up(state);
    set_voters(2);
    assert_int_equal(may_stop(2), HEALTH_STOP_NEVER);
    assert_int_equal(may_stop(3), HEALTH_STOP_NOW);
    member(1)->report.members.count = 0;
    assert_int_equal(may_stop(3), HEALTH_STOP_LATER);
}

static void five_voters_can_do_without_two(void **state) {
    struct member_reports *known = picture.reports;
    for (uint16_t id = 4; id <= 5; id++) {
        struct member_report *more = &known->list[known->count++];
        *more = *member(3);
        more->id = more->report.health.disk = more->report.status.node = id;
        member(1)->report.members.list[member(1)->report.members.count++] =
            (struct wire_member){.id = id, .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
    }
    harm_node_3(0);
    assert_int_equal(may_stop(1), HEALTH_STOP_NOW);
    member(1)->report.members.list[4].flags = 0; // four voters need three
    assert_int_equal(may_stop(1), HEALTH_STOP_LATER);
    member(1)->report.members.list[4].flags = WIRE_MEMBER_VOTES;
    member(2)->report.status.flags |= WIRE_STATUS_BFT; // five need four
    member(2)->report.status.nodes = 5;
    assert_int_equal(may_stop(1), HEALTH_STOP_LATER);
}

static void only_its_own_lag_makes_a_node_unready(void **state) {
    member(2)->report.status.applied = 90;
    member(3)->report.status.applied = 89;
    expect_findings("problem behind 3;", true);
    member(2)->report.status.applied = 89;
    expect_findings("problem behind 2;problem behind 3;", false);
}

static void a_cause_hides_its_effects(void **state) {
    member(3)->report.status.leader = 0;
    member(1)->report.followers[2].progress.state = WIRE_PROGRESS_SILENT;
    member(3)->report.release.level_newest = FEATURE_LEVEL_NEWEST - 1;
    member(3)->report.release.flags = WIRE_RELEASE_HOLDS; // in vain: the level has risen
    member(3)->report.health.level = FEATURE_LEVEL_NEWEST - 1;
    expect_findings("problem release_too_old 3;", true);
}

static void add_text(void *texts, const struct health_finding *finding) {
    strcat(texts, finding->sentence);
}

static void expect_sentence(const char *part) {
    char texts[1000] = "";
    health_evaluate(&picture.cluster, add_text, texts);
    if (strstr(texts, part) == NULL) fail_msg("'%s' is not in '%s'", part, texts);
}

static void set_level(uint32_t level) {
    for (uint16_t id = 1; id <= 3; id++) member(id)->report.health.level = level;
}

static void only_a_hold_at_a_served_level_keeps_the_way_back(void **state) {
    member(3)->report.release.flags = WIRE_RELEASE_HOLDS;
    set_level(FEATURE_LEVEL_OLDEST_SERVED);
    expect_findings("note level_held 0;", true);
    expect_sentence("held at 14, so you can still go back to release 0.8.0");
    set_level(FEATURE_LEVEL_OLDEST_SERVED - 1);
    expect_findings("note level_held 0;", true);
    expect_sentence("held at 13, but this release needs 14");
    // Without a leader, a node has not replayed its level yet.
    set_level(0);
    for (uint16_t id = 1; id <= 3; id++) member(id)->report.status.role = WIRE_ROLE_FOLLOWER;
    char texts[1000] = "";
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    health_evaluate(&picture.cluster, add_text, texts);
    assert_null(strstr(texts, "held at"));
}

static void a_release_without_a_served_level_is_too_old_at_any_level(void **state) {
    set_level(FEATURE_LEVEL_OLDEST_SERVED - 1);
    member(3)->report.release.level_newest = FEATURE_LEVEL_OLDEST_SERVED;
    expect_findings("", true);
    member(3)->report.release.level_newest = FEATURE_LEVEL_OLDEST_SERVED - 1;
    expect_findings("problem release_too_old 3;", true);
    expect_sentence("upgrade all nodes to 0.8.0 first, or stop them all");
    member(3)->report.status.flags |= WIRE_STATUS_MEMORY;
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    expect_sentence("upgrade all nodes to 0.8.0 first, one at a time");
}

static void contradictions_stop_all_nodes(void **state) {
    member(3)->report.status.state_hash = 5;
    member(3)->report.status.applied = 99;
    expect_findings("", true);
    member(1)->report.status.applied = 99;
    expect_findings("problem state_differs 0;", false);
}

static void tables_warn_before_they_refuse(void **state) {
    struct wire_report *newest = &member(1)->report;
    newest->status.applied++;
    newest->fills[WIRE_FILL_KEYS] = (struct wire_fill){89, 100};
    newest->fills[WIRE_FILL_SESSIONS] = (struct wire_fill){100, 100};
    expect_findings("", true);
    newest->fills[WIRE_FILL_KEYS].used = 90;
    expect_findings("warning table_nearly_full 0;", true);
    member(3)->report.refusing = 1u << WIRE_FILL_SESSIONS;
    member(3)->report.fills[WIRE_FILL_WATCHES] = (struct wire_fill){100, 100};
    expect_findings("problem table_full 3;problem table_full 0;warning table_nearly_full 0;", true);
}

static void the_records_of_large_values_are_a_table_that_older_nodes_lack(void **state) {
    struct wire_report *newest = &member(1)->report;
    newest->status.applied++;
    newest->records = (struct wire_fill){98, 100};
    expect_findings("warning table_nearly_full 0;", true);
    newest->refusing = 1u << WIRE_FILL_RECORDS;
    expect_findings("problem table_full 0;", true);
    newest->refusing = 0;
    assert_false(wire_report_read(newest, newest, sizeof *newest - 1));
    newest->records = (struct wire_fill){};
    assert_true(wire_report_read(newest, newest, sizeof *newest));
    expect_findings("", true);
}

static void a_certificate_is_a_problem_in_its_last_hour(void **state) {
    struct wire_certificate *certificate = &member(3)->report.certificate;
    *certificate = (struct wire_certificate){WALL_S - 300 * DAY_S, WALL_S + 31 * DAY_S};
    expect_findings("", true);
    certificate->end_s = WALL_S + 3601;
    expect_findings("warning certificate_ends 3;", true);
    certificate->end_s = WALL_S + 3600;
    expect_findings("problem certificate_ends 3;", true);
}

static void the_odd_node_has_the_other_setting(void **state) {
    strcpy(member(2)->settings, "a = 2");
    member(3)->report.release.flags = WIRE_RELEASE_HOLDS;
    expect_findings("problem settings_differ 2;note level_held 0;", true);
}

static void a_larger_limit_is_only_a_warning(void **state) {
    for (uint16_t id = 1; id <= 3; id++)
        sprintf(member(id)->settings, "[limits] keys = %u", id == 2 ? 16 : 8);
    expect_findings("warning settings_differ 2;", true);
}

static void a_leader_that_cannot_commit_is_a_problem(void **state) {
    member(1)->report.uncommitted_ms = 4999;
    expect_findings("", true);
    member(1)->report.uncommitted_ms = 5000;
    expect_findings("problem writes_stuck 0;", false);
}

static void a_removed_node_blames_nobody(void **state) {
    member(1)->heard_ns = member(1)->reported_ns = member(3)->heard_ns = member(3)->reported_ns = 0;
    member(2)->report.status.leader = 0;
    expect_findings("problem no_leader 0;problem down 1;problem down 3;", false);
    member(2)->report.health.wait = WIRE_WAIT_REMOVED;
    expect_findings("problem removed 2;problem no_leader 0;", false);
}

static void an_ended_certificate_makes_its_node_unready(void **state) {
    member(2)->report.certificate = (struct wire_certificate){WALL_S - DAY_S, WALL_S};
    expect_findings("problem certificate_ends 2;", false);
}

static void a_file_that_stops_the_next_start_is_a_warning(void **state) {
    member(2)->report.risks = WIRE_RISK_BAD_CERTIFICATE;
    expect_findings("warning certificate_unusable 2;", true);
}

static void only_the_stranger_is_blamed_for_its_authority(void **state) {
    const uint64_t old = 0x0101010101010101, new = 0x0201010101010101;
    for (uint16_t id = 1; id <= 3; id++) member(id)->report.trust = (struct wire_trust){old, old};
    member(2)->report.trust = (struct wire_trust){new, new};
    expect_findings("problem other_authority 2;", false);
    member(2)->report.trust.trusted = member(1)->report.trust.trusted = old | new;
    expect_findings("warning other_authority 3;", true);
    member(3)->report.trust.trusted = old | new; // as during a rotation
    expect_findings("", true);
    member(3)->report.trust = member(1)->report.trust = (struct wire_trust){0}; // not known
    expect_findings("", true);
}

static void the_odd_clock_is_the_wrong_one(void **state) {
    member(1)->report.wall_s = WALL_S + 60;
    member(2)->report.wall_s = WALL_S;
    expect_findings("", true);
    member(1)->report.wall_s = WALL_S + 7200;
    expect_findings("warning clock_differs 1;", true);
    member(3)->report.wall_s = WALL_S + 7201;
    expect_findings("warning clock_differs 2;", true);
    member(2)->report.wall_s = WALL_S + 7202;
    expect_findings("note clock_differs 0;", true);
}

static void a_refusal_is_never_ignored(void **state) {
    for (uint16_t id = 1; id <= 3; id++) {
        member(id)->report.fills[WIRE_FILL_PIECES] = (struct wire_fill){88, 100};
        member(id)->report.records = (struct wire_fill){99, 100};
    }
    member(1)->report.refusing = 1u << WIRE_FILL_PIECES;
    expect_findings("note table_refused 0;warning table_nearly_full 0;", true);
    member(1)->report.refusing |= 1u << WIRE_FILL_RECORDS;
    expect_findings("problem table_full 0;", true);
}

static void add_key(struct registry_name name, struct wire_key key,
                    const struct registry_entry *entry) {
    uint8_t *at = keys.list + keys.bytes;
    key.name_length = name.length;
    key.value_length = (uint16_t)registry_write_entry(entry, at + sizeof key + name.length);
    memcpy(at, &key, sizeof key);
    memcpy(at + sizeof key, name.data, name.length);
    keys.bytes += PADDED((uint32_t)sizeof key + key.name_length + key.value_length);
}

static void add_entry(uint64_t named, uint64_t lease, const struct registry_entry *entry) {
    add_key(registry_name_of_entry(NULL, 0, named), (struct wire_key){.version = 2, .lease = lease},
            entry);
}

static void add_marker(const char *prefix, const struct registry_entry *entry) {
    add_key(registry_name_of_marker((const uint8_t *)prefix, strlen(prefix), 1),
            (struct wire_key){.lease = 5, .form = WIRE_FORM_EXPIRES}, entry);
}

static void a_marker_without_an_entry_is_a_gateway_that_is_gone(void **state) {
    const struct registry_entry one = {"one"}, two = {"two"};
    add_entry(7, 7, &one);
    add_entry(8, 80, &two); // from before a restore
    add_marker("", &one);
    expect_findings("", true);
    add_marker("", &two);
    add_marker("other/", &one);
    expect_findings("warning gateway_gone 0;warning gateway_gone 0;", true);
    member(2)->report.status.applied = 89; // they may be back by now
    expect_findings("problem behind 2;", false);
}

static void gateways_beyond_the_limit_are_not_taken_for_gone(void **state) {
    struct registry_entry entry = {0};
    for (uint64_t lease = 1; lease <= HEALTH_GATEWAYS_MAX + 1; lease++) {
        sprintf(entry.name, "%u", (unsigned)lease);
        add_entry(lease, lease, &entry);
    }
    add_marker("", &entry);
    expect_findings("note unchecked 0;", true);
}

static void nothing_about_a_gateway_is_more_than_a_warning(void **state) {
    add_entry(7, 7,
              &(struct registry_entry){"one", .certificate_end_s = WALL_S,
                                       .credentials_end_s = WALL_S + DAY_S, .skew_ms = -5001,
                                       .warnings = 1 | 3ull << 62});
    add_entry(8, 8, // tools renew its certificate every day
              &(struct registry_entry){"two", .certificate_end_s = WALL_S + DAY_S / 2,
                                       .certificate_begin_s = WALL_S - DAY_S / 2, .skew_ms = 5000});
    expect_findings("warning gateway_expires 0;warning gateway_expires_soon 0;"
                    "warning gateway_file_unusable 0;warning gateway_unsafe 0;"
                    "warning gateway_clock_differs 0;",
                    true);
}

static void only_running_gateways_of_one_service_must_agree(void **state) {
    add_entry(1, 1, &(struct registry_entry){"without"});
    add_entry(2, 2, &(struct registry_entry){"one", .zookeeper_prefix = 1, .zookeeper_limits = 1});
    add_entry(3, 3, &(struct registry_entry){"two", .zookeeper_prefix = 1, .zookeeper_limits = 1});
    add_key(registry_name_of_entry((const uint8_t *)"a/", 2, 4),
            (struct wire_key){.version = 2, .lease = 4},
            &(struct registry_entry){"apart", .zookeeper_prefix = 2, .zookeeper_limits = 2});
    expect_findings("", true);
    add_entry(5, 5, &(struct registry_entry){"odd", .zookeeper_prefix = 2, .zookeeper_limits = 1});
    add_marker("", &(struct registry_entry){"gone", .zookeeper_prefix = 3, .zookeeper_limits = 3});
    expect_findings("warning gateway_gone 0;warning gateway_settings_differ 0;", true);
}

static void gateways_must_agree_about_consul(void **state) {
    add_entry(1, 1, &(struct registry_entry){"without", .zookeeper_prefix = 2});
    add_entry(2, 2, &(struct registry_entry){"one", .consul_prefix = 1, .consul_limits = 1});
    expect_findings("", true);
    add_entry(3, 3, &(struct registry_entry){"odd", .consul_prefix = 2, .consul_limits = 2});
    expect_findings("warning gateway_settings_differ 0;warning gateway_settings_differ 0;", true);
}

static void a_missing_comma_is_a_note(void **state) {
    for (uint16_t id = 1; id <= 3; id++)
        strcpy(member(id)->settings,
               "[security] administrators: a,b\n[security] gateways: not set");
    expect_findings("", true);
    for (uint16_t id = 1; id <= 3; id++) *strchr(member(id)->settings, ',') = ' ';
    expect_findings("note names_joined 0;", true);
}

static void accuse(uint16_t accuser, uint16_t accused) {
    member(accuser)->report.status.flags |= WIRE_STATUS_BFT;
    member(accuser)->report.followers[accused - 1].progress.state = WIRE_PROGRESS_LIES;
}

static void one_accuser_counts_once(void **state) {
    accuse(3, 1);
    expect_findings("warning lies 1;", true);
    picture.reports[0].list[picture.reports[0].count++] = *member(3); // at a second address
    expect_findings("warning lies 1;", true);
    accuse(2, 1);
    expect_findings("problem lies 1;", true);
}

static void refuse_to_stop_clients(void *context, const struct health_finding *finding) {
    assert_null(strstr(finding->sentence, "stop all clients"));
}

static void one_adversary_stops_no_node_and_no_client(void **state) {
    member(2)->report.status.flags |= WIRE_STATUS_BFT;
    member(3)->report.status.state_hash = 5;
    member(3)->report.status.applied = member(1)->report.status.applied = 99;
    expect_findings("problem state_differs 0;", true);
    health_evaluate(&picture.cluster, refuse_to_stop_clients, NULL);
}

static void a_lying_leader_stops_no_node(void **state) {
    struct wire_report *adversary = &member(1)->report;
    member(2)->report.status.flags |= WIRE_STATUS_BFT;
    adversary->uncommitted_ms = 9000;
    adversary->followers[1].progress.state = WIRE_PROGRESS_SILENT;
    expect_findings("problem writes_stuck 0;problem down 2;", true);
    adversary->health.level = 99;
    adversary->last_backup_s = WALL_S;
    adversary->uncommitted_ms = 0;
    expect_findings(
        "problem release_too_old 2;problem release_too_old 1;problem release_too_old 3;", true);
}

static void a_claim_to_lead_needs_backers(void **state) {
    struct wire_status *adversary = &member(3)->report.status;
    adversary->role = WIRE_ROLE_LEADER;
    adversary->leader = 3;
    adversary->term = 1000;
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    assert_int_equal(health_leader(picture.cluster.groups)->id, 3);
    member(2)->report.status.flags |= WIRE_STATUS_BFT;
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    assert_int_equal(health_leader(picture.cluster.groups)->id, 1);
}

static size_t count_steps(void) {
    picture_complete(&picture, groups, NOW_NS, WALL_S);
    json_t *view = view_cluster(&picture.cluster, false), *steps;
    assert_int_equal(json_unpack(view, "{s[{s{so}}]}", "groups", "pace", "steps", &steps), 0);
    size_t count = json_array_size(steps);
    json_decref(view);
    return count;
}

static void steps_are_shown_only_if_they_were_measured(void **state) {
    member(1)->report.pace = (struct wire_pace){.window_ms = 1000, .samples = 5, .p50_ns = 9000};
    assert_int_equal(count_steps(), 0);
    member(1)->report.pace.hop_ns[WIRE_HOP_COMMIT] = 8000;
    assert_int_equal(count_steps(), WIRE_HOPS);
}

static void expect_text(const char *bytes, const char *shown) {
    json_t *text = view_text(bytes, strlen(bytes));
    assert_string_equal(json_string_value(text), shown);
    json_decref(text);
}

static void names_cannot_control_a_terminal(void **state) {
    expect_text("<b>\xc3\xa4\xc2\xa9", "<b>\xc3\xa4\xc2\xa9");
    expect_text("\033[2J\n\xc2\x9b", "\\x1b[2J\\x0a\\xc2\\x9b");
    expect_text("a\xff", "a\\xff");
}

SUITE(monitor_health) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_node_that_stops_reporting_is_stalled, set_up),
        cmocka_unit_test_setup(the_leader_decides_who_is_down, set_up),
        cmocka_unit_test_setup(a_node_can_be_down_in_one_group, set_up),
        cmocka_unit_test_setup(only_its_own_lag_makes_a_node_unready, set_up),
        cmocka_unit_test_setup(a_node_without_a_link_does_not_blame_the_others, set_up),
        cmocka_unit_test_setup(a_lossy_link_is_a_warning_about_the_follower, set_up),
        cmocka_unit_test_setup(only_the_unfit_node_of_three_may_stop, set_up),
        cmocka_unit_test_setup(learners_and_second_endpoints_do_not_count, set_up),
        cmocka_unit_test_setup(five_voters_can_do_without_two, set_up),
        cmocka_unit_test_setup(a_cause_hides_its_effects, set_up),
        cmocka_unit_test_setup(only_a_hold_at_a_served_level_keeps_the_way_back, set_up),
        cmocka_unit_test_setup(a_release_without_a_served_level_is_too_old_at_any_level, set_up),
        cmocka_unit_test_setup(contradictions_stop_all_nodes, set_up),
        cmocka_unit_test_setup(tables_warn_before_they_refuse, set_up),
        cmocka_unit_test_setup(the_records_of_large_values_are_a_table_that_older_nodes_lack,
                               set_up),
        cmocka_unit_test_setup(a_certificate_is_a_problem_in_its_last_hour, set_up),
        cmocka_unit_test_setup(a_larger_limit_is_only_a_warning, set_up),
        cmocka_unit_test_setup(the_odd_node_has_the_other_setting, set_up),
        cmocka_unit_test_setup(a_leader_that_cannot_commit_is_a_problem, set_up),
        cmocka_unit_test_setup(a_removed_node_blames_nobody, set_up),
        cmocka_unit_test_setup(an_ended_certificate_makes_its_node_unready, set_up),
        cmocka_unit_test_setup(a_file_that_stops_the_next_start_is_a_warning, set_up),
        cmocka_unit_test_setup(only_the_stranger_is_blamed_for_its_authority, set_up),
        cmocka_unit_test_setup(the_odd_clock_is_the_wrong_one, set_up),
        cmocka_unit_test_setup(a_refusal_is_never_ignored, set_up),
        cmocka_unit_test_setup(a_marker_without_an_entry_is_a_gateway_that_is_gone, set_up),
        cmocka_unit_test_setup(gateways_beyond_the_limit_are_not_taken_for_gone, set_up),
        cmocka_unit_test_setup(nothing_about_a_gateway_is_more_than_a_warning, set_up),
        cmocka_unit_test_setup(only_running_gateways_of_one_service_must_agree, set_up),
        cmocka_unit_test_setup(gateways_must_agree_about_consul, set_up),
        cmocka_unit_test_setup(a_cluster_that_could_know_of_a_backup_says_that_it_has_none, set_up),
        cmocka_unit_test_setup(a_missing_comma_is_a_note, set_up),
        cmocka_unit_test_setup(one_accuser_counts_once, set_up),
        cmocka_unit_test_setup(one_adversary_stops_no_node_and_no_client, set_up),
        cmocka_unit_test_setup(a_lying_leader_stops_no_node, set_up),
        cmocka_unit_test_setup(a_claim_to_lead_needs_backers, set_up),
        cmocka_unit_test_setup(steps_are_shown_only_if_they_were_measured, set_up),
        cmocka_unit_test_setup(names_cannot_control_a_terminal, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
