// What operators may ask of a table of members, how other groups follow, and frames in halves.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "members.h"
#include "path.h"
#include "suite.h"

static struct wire_members table;

// Node N has the port 10 * N, unless another one is given. The cluster has two groups.
static uint16_t ask(uint8_t mode, struct wire_member_change change) {
    bool with_address = mode == WIRE_CHANGE_ADD || mode == WIRE_CHANGE_REPLACE;
    if (with_address && change.port == 0) change.port = 10 * change.id;
    const struct members_rules rules = {.groups = 2};
    struct wire_members before = table;
    uint16_t refusal = members_apply_change(&table, mode, &change, rules);
    if (refusal != 0) assert_memory_equal(&before, &table, sizeof table);
    // A repetition changes nothing.
    before = table;
    assert_int_equal(members_apply_change(&table, mode, &change, rules), refusal);
    assert_memory_equal(&before, &table, sizeof table);
    return refusal;
}
#define ASK(mode, ...) ask(WIRE_CHANGE_##mode, (struct wire_member_change){__VA_ARGS__})

static void begin_with_voters(uint16_t count) {
    table = (struct wire_members){.version = 1};
    for (uint16_t id = 1; id <= count; id++) {
        assert_int_equal(ASK(ADD, .id = id), 0);
        members_edit(&table, id)->flags = WIRE_MEMBER_VOTES;
    }
}

static void refusals(void **state) {
    begin_with_voters(9);
    assert_int_equal(ASK(ADD, .id = 10), WIRE_REFUSAL_VOTERS);
    assert_int_equal(ASK(ADD, .id = 9, .port = 7), WIRE_REFUSAL_ID_IN_USE);
    assert_int_equal(ASK(MOVE, .id = 9, .port = 11), WIRE_REFUSAL_ADDRESS); // node 1's second group
    assert_int_equal(ASK(MOVE, .id = 9, .port = 65535), WIRE_REFUSAL_ADDRESS);
    assert_int_equal(ASK(REMOVE, .id = 10), WIRE_REFUSAL_NO_MEMBER);
    assert_int_equal(ASK(REPLACE, .id = 10, .old = 9, .port = 90), 0);
    assert_int_equal(ASK(PROMOTE, .id = 9), WIRE_REFUSAL_LEAVING);
    for (uint16_t id = 11; id <= 15; id++)
        assert_int_equal(ASK(ADD, .id = id, .flags = WIRE_CHANGE_LEARNER), 0);
    assert_int_equal(ASK(ADD, .id = 16, .flags = WIRE_CHANGE_LEARNER), WIRE_REFUSAL_MEMBERS);
    assert_int_equal(ASK(PROMOTE, .id = 11), WIRE_REFUSAL_VOTERS);
    members_drop(&table, 9);
    assert_int_equal(ASK(ADD, .id = 9), WIRE_REFUSAL_ID_RETIRED);
    assert_true(members_are_sound(&table, sizeof table));
    begin_with_voters(1);
    assert_int_equal(ASK(REMOVE, .id = 1, .flags = WIRE_CHANGE_FORCE), WIRE_REFUSAL_LAST_VOTER);
}

static void removing_the_successor_cancels_a_replacement(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(REPLACE, .id = 4, .old = 2), 0);
    assert_int_equal(members_find(&table, 2)->goal, WIRE_GOAL_GONE);
    assert_int_equal(ASK(REMOVE, .id = 4), 0);
    assert_int_equal(members_find(&table, 2)->goal, WIRE_GOAL_VOTER);
}

static struct members_view all_work(uint16_t leader) {
    return (struct members_view){leader, UINT32_MAX, UINT32_MAX, UINT32_MAX};
}

static void an_id_that_never_ran_stays_free(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(ADD, .id = 65535, .port = 40), 0);
    assert_int_equal(ASK(REMOVE, .id = 65535), 0);
    members_drop(&table, 65535);
    assert_int_equal(ASK(REMOVE, .id = 65535), 0); // the same request, repeated for its answer
    assert_int_equal(members_lowest_free_id(&table), 4);
    assert_int_equal(ASK(ADD, .id = 5), 0);
    const struct members_view view = all_work(1);
    members_note_answers(&table, &view);
    assert_int_equal(ASK(ADD, .id = 6), 0);
    members_drop(&table, 5);
    assert_int_equal(ASK(ADD, .id = 4), WIRE_REFUSAL_ID_RETIRED);
    assert_int_equal(members_lowest_free_id(&table), 7);
    table.retired = 65535;
    assert_int_equal(members_lowest_free_id(&table), 0);
}

static void a_withdrawn_id_hides_no_other_typo(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(ADD, .id = 66), 0);
    assert_int_equal(ASK(ADD, .id = 55), 0);
    assert_int_equal(ASK(ADD, .id = 6), 0);
    members_drop(&table, 66);
    assert_int_equal(ASK(REMOVE, .id = 66), 0);
    assert_int_equal(ASK(REMOVE, .id = 33), WIRE_REFUSAL_NO_MEMBER);
    assert_int_equal(ASK(REPLACE, .id = 6, .old = 22), WIRE_REFUSAL_NO_MEMBER);
    members_drop(&table, 55);
    assert_int_equal(ASK(REMOVE, .id = 55), 0);
    // The request that has removed node 66 may still wait for its answer.
    const struct wire_member_change first = {.id = 66};
    const struct members_rules rules = {.groups = 2, .overtaken = true};
    assert_int_equal(members_apply_change(&table, WIRE_CHANGE_REMOVE, &first, rules), 0);
}

// Released clients refuse other flags, and a number in `withdrawn`. So do released nodes.
static void released_programs_get_tables_that_they_know(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(ADD, .id = 4), 0);
    assert_int_equal(ASK(ADD, .id = 5), 0);
    members_drop(&table, 5);
    assert_true(members_are_sound(&table, sizeof table));
    struct wire_members plain = members_for_clients(&table);
    assert_int_equal(plain.withdrawn, 0);
    assert_int_equal(members_find(&plain, 4)->flags, 0);
}

static void a_voter_that_works_outlasts_a_successor_that_has_failed(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(REPLACE, .id = 4, .old = 2), 0);
    members_edit(&table, 4)->flags = WIRE_MEMBER_VOTES;
    const struct members_view without_4 = {.leader = 1, .answer = 7, .work = 7};
    assert_int_equal(members_step(&table, &without_4), 0);
    assert_int_equal(table.count, 4);
    assert_int_equal(ASK(REMOVE, .id = 4), 0);
    assert_int_equal(members_step(&table, &without_4), 0);
    assert_null(members_find(&table, 4));
    assert_int_equal(members_find(&table, 2)->goal, WIRE_GOAL_VOTER);
}

static void a_leader_hands_over_to_a_successor_that_is_being_replaced(void **state) {
    begin_with_voters(1);
    assert_int_equal(ASK(REPLACE, .id = 2, .old = 1), 0);
    members_edit(&table, 2)->flags = WIRE_MEMBER_VOTES;
    assert_int_equal(ASK(REPLACE, .id = 3, .old = 2), 0);
    assert_int_equal(members_step(&table, &(struct members_view){1, 3, 3}), 1u << 1);
}

static void nine_voters_make_room_for_a_successor_that_is_ready(void **state) {
    begin_with_voters(9);
    assert_int_equal(ASK(REPLACE, .id = 10, .old = 2), 0);
    const struct members_view view = all_work(1);
    (void)members_step(&table, &view);
    assert_non_null(members_find(&table, 2));
    members_note_answers(&table, &view);
    for (int i = 0; i < 2; i++) (void)members_step(&table, &view);
    assert_null(members_find(&table, 2));
    assert_int_equal(members_voters(&table), 9);
}

// The second group may miss any number of tables. It must not remove a voter before it has the new one.
static void a_group_that_is_late_adds_before_it_removes(void **state) {
    begin_with_voters(3);
    struct wire_members second = table;
    assert_int_equal(ASK(REPLACE, .id = 4, .old = 2), 0);
    members_edit(&table, 4)->flags = WIRE_MEMBER_VOTES;
    members_drop(&table, 2);
    members_follow(&second, &table);
    assert_int_equal(members_voters(&second), 3);
    assert_int_equal(members_find(&second, 4)->goal, WIRE_GOAL_VOTER);
    assert_int_equal(members_find(&second, 2)->goal, WIRE_GOAL_GONE);
    assert_int_equal(members_find(&second, 2)->successor, 4);
    assert_int_equal(second.version, table.version);
}

static uint8_t rank_in(const struct wire_members *members, uint16_t id) {
    return members_rank(members, members_find(members, id));
}

static void a_rank_passes_to_the_successor_and_back(void **state) {
    begin_with_voters(3);
    assert_int_equal(ASK(RANK, .id = 4, .rank = 1), WIRE_REFUSAL_NO_MEMBER);
    assert_int_equal(ASK(RANK, .id = 2, .rank = 3), 0);
    assert_int_equal(members_for_clients(&table).list[1].successor, 0);
    assert_int_equal(ASK(REPLACE, .id = 44, .old = 2), 0);
    assert_int_equal(ASK(RANK, .id = 2, .rank = 1), WIRE_REFUSAL_LEAVING);
    assert_int_equal(ASK(REPLACE, .id = 4, .old = 44), 0);
    assert_true(rank_in(&table, 2) == 3 && rank_in(&table, 4) == 3);
    assert_int_equal(ASK(REMOVE, .id = 4), 0);
    assert_int_equal(members_find(&table, 2)->goal, WIRE_GOAL_VOTER);
    assert_true(rank_in(&table, 2) == 3 && rank_in(&table, 4) == 0);
}

// Both have the same place in a table.
static void a_rank_is_not_taken_for_a_successor(void **state) {
    begin_with_voters(4);
    assert_int_equal(ASK(RANK, .id = 1, .rank = 3), 0);
    assert_int_equal(ASK(RANK, .id = 2, .rank = 4), 0);
    struct wire_members second = table;
    assert_int_equal(ASK(MOVE, .id = 3, .port = 10), WIRE_REFUSAL_ADDRESS);
    assert_int_equal(ASK(REMOVE, .id = 2), 0);
    assert_int_equal(ASK(REMOVE, .id = 3), 0);
    assert_true(rank_in(&table, 1) == 3 && members_find(&table, 2)->successor == 0);
    members_drop(&table, 2);
    members_follow(&second, &table);
    assert_int_equal(members_find(&second, 2)->successor, 0);
}

static void later_groups_get_the_ranks(void **state) {
    begin_with_voters(3);
    struct wire_members second = table;
    for (uint16_t rank = 2; rank-- > 0;) {
        assert_int_equal(ASK(RANK, .id = 3, .rank = rank), 0);
        assert_true(members_lag(&second, &table));
        members_follow(&second, &table);
        assert_int_equal(rank_in(&second, 3), rank);
    }
}

static void a_rank_has_a_limit(void **state) {
    const struct wire_request request = {.mode = WIRE_CHANGE_RANK,
                                         .value_length = sizeof(struct wire_member_change)};
    for (uint16_t rank = 0; rank <= WIRE_RANK_MAX + 1; rank++) {
        const struct wire_member_change change = {.id = 1, .rank = rank};
        assert_int_equal(member_change_is_sound(&request, (const uint8_t *)&change),
                         rank <= WIRE_RANK_MAX);
    }
}

static void later_group_lags(void **state) {
    begin_with_voters(3);
    struct wire_members second = table;
    assert_int_equal(ASK(REMOVE, .id = 2), 0);
    assert_true(members_lag(&second, &table));
    members_follow(&second, &table);
    assert_false(members_lag(&second, &table));
    members_drop(&table, 2); // the version stays
    assert_true(members_lag(&second, &table));
    members_follow(&second, &table);
    assert_int_equal(members_find(&second, 2)->goal, WIRE_GOAL_GONE);
    assert_false(members_lag(&second, &table));
}

// A new leader of the second group may be offered a table that its predecessor had left behind.
static void an_older_table_brings_no_member_back(void **state) {
    begin_with_voters(3);
    struct wire_members second = table;
    assert_int_equal(ASK(REPLACE, .id = 4, .old = 2), 0);
    members_edit(&table, 4)->flags = WIRE_MEMBER_VOTES;
    const struct wire_members older = table;
    members_drop(&table, 2);
    members_follow(&second, &table);
    members_drop(&second, 2);
    members_follow(&second, &older);
    assert_null(members_find(&second, 2));
}

static void removed_leaders_with_old_tables_hand_over_in_turn(void **state) {
    begin_with_voters(5);
    struct wire_members second = table;
    struct members_view view = {.leader = 2, .work = 0x1f};
    members_drop(&table, 2);
    assert_int_equal(members_better_informed(&second, &table, &view), 0);
    second.version++;
    assert_int_equal(members_better_informed(&second, &table, &view), 1 << 2);
    members_edit(&second, 3)->goal = WIRE_GOAL_GONE;
    members_edit(&second, 4)->flags = 0;
    view.work = 0xf;
    assert_int_equal(members_better_informed(&second, &table, &view), 1 << 0);
    view.leader = 1;
    view.work = 0x1f;
    assert_int_equal(members_better_informed(&second, &table, &view), 0);
}

static void halves_join_in_either_order_and_only_from_one_sender(void **state) {
    _Alignas(8) uint8_t whole[WIRE_FRAME_MAX], half[WIRE_FRAME_MAX];
    struct wire_writer writer;
    wire_begin(&writer, whole, sizeof whole, 7, 0, 1);
    path_write_probe(&writer, true);
    uint32_t length = wire_finish(&writer);
    for (int first = 0; first < 2; first++) {
        struct path_half slots[4] = {0};
        uint32_t bytes = path_cut(whole, first, half);
        assert_in_range(bytes, 1, PATH_NARROW_MAX);
        assert_int_equal(wire_check(half, bytes), WIRE_VALID);
        assert_int_equal(path_join(slots, 4, 100, half), 0);
        assert_int_equal(path_join(slots, 4, 100, half), 0); // a duplicate
        (void)path_cut(whole, !first, half);
        assert_int_equal(path_join(slots, 4, 100, half), length);
        assert_memory_equal(half, whole, length);
        (void)path_cut(whole, first, half);
        assert_int_equal(path_join(slots, 4, 100, half), 0);
        (void)path_cut(whole, !first, half);
        assert_int_equal(path_join(slots, 4, 200, half), 0);
        ((struct wire_frame *)half)->source++; // another node at the first address
        assert_int_equal(path_join(slots, 4, 100, half), 0);
    }
}

static void halves_of_different_frames_do_not_displace_each_other(void **state) {
    _Alignas(8) uint8_t whole[WIRE_FRAME_MAX], half[WIRE_FRAME_MAX];
    struct path_half slots[8] = {0};
    for (uint32_t i = 0; i < 3 * 8;
         i++) { // 8 halves that stay alone, then 8 first and 8 second ones
        struct wire_writer writer;
        wire_begin(&writer, whole, sizeof whole, 1 + (i < 16 ? i : i - 8), 0, 1);
        path_write_probe(&writer, true);
        uint32_t length = wire_finish(&writer);
        (void)path_cut(whole, i >= 16, half);
        assert_int_equal(path_join(slots, 8, 100, half), i >= 16 ? length : 0);
    }
}

SUITE(wire_members) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refusals),
        cmocka_unit_test(removing_the_successor_cancels_a_replacement),
        cmocka_unit_test(an_id_that_never_ran_stays_free),
        cmocka_unit_test(a_withdrawn_id_hides_no_other_typo),
        cmocka_unit_test(released_programs_get_tables_that_they_know),
        cmocka_unit_test(a_voter_that_works_outlasts_a_successor_that_has_failed),
        cmocka_unit_test(a_leader_hands_over_to_a_successor_that_is_being_replaced),
        cmocka_unit_test(nine_voters_make_room_for_a_successor_that_is_ready),
        cmocka_unit_test(a_group_that_is_late_adds_before_it_removes),
        cmocka_unit_test(a_rank_passes_to_the_successor_and_back),
        cmocka_unit_test(a_rank_is_not_taken_for_a_successor),
        cmocka_unit_test(later_groups_get_the_ranks),
        cmocka_unit_test(a_rank_has_a_limit),
        cmocka_unit_test(later_group_lags),
        cmocka_unit_test(an_older_table_brings_no_member_back),
        cmocka_unit_test(removed_leaders_with_old_tables_hand_over_in_turn),
        cmocka_unit_test(halves_join_in_either_order_and_only_from_one_sender),
        cmocka_unit_test(halves_of_different_frames_do_not_displace_each_other),
    };
    return cmocka_run_group_tests_name("wire_members", tests, NULL, NULL);
}
