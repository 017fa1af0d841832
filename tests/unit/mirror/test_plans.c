// The steps of plans, and the sets of ranges that keep long plans quick.
#include "commit/plan.h"
#include "filling.h"

#define NAMES 40

static void a_set_has_exactly_the_names_of_its_ranges(void **state) {
    g_autoptr(GRand) random = g_rand_new_with_seed(1);
    for (uint32_t round = 0; round < 300; round++) {
        struct range_set set = {0};
        bool has[NAMES] = {0};
        for (uint32_t i = 0; i < 12; i++) {
            const uint8_t from = (uint8_t)g_rand_int_range(random, 0, NAMES),
                          to = (uint8_t)MAX(from + g_rand_int_range(random, -1, 9), 0);
            range_set_add(&set, (struct range){{&from, from > 0}, {&to, to < NAMES}});
            for (uint8_t name = 0; name < NAMES; name++) {
                has[name] |= name >= from && name < to;
                assert_int_equal(range_set_contains(&set, (struct bytes){&name, 1}), has[name]);
            }
        }
        range_set_clear(&set);
    }
}

static uint8_t kind_at(const struct plan *plan, uint32_t step) {
    return g_array_index(plan->steps, struct conclave_step, step).kind;
}

static void guards_come_first_and_no_name_is_deleted_twice(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    struct plan plan = {mirror};
    const struct range a = {TEXT("a"), {(const uint8_t *)"a", 2}},
                       c = {TEXT("c"), {(const uint8_t *)"c", 2}};
    plan_delete(&plan, a);
    (void)plan_read(&plan, TEXT("x"));
    plan_delete(&plan, (struct range){TEXT("b"), TEXT("d")});
    plan_delete(&plan, a);
    plan_delete(&plan, c);
    plan_guard_range(&plan, (struct range){TEXT("y"), TEXT("z")});
    plan_close(&plan);
    assert_true(plan.guards == 2 && plan.actions == 2 && plan.steps->len == 4);
    assert_true(kind_at(&plan, 0) == CONCLAVE_IF_MODIFIED &&
                kind_at(&plan, 1) == CONCLAVE_IF_RANGE);
    assert_true(kind_at(&plan, 2) == CONCLAVE_DO_DELETE &&
                kind_at(&plan, 3) == CONCLAVE_DO_DELETE_RANGE);
    plan_clear(&plan);
    mirror_free(mirror);
}

static void counting_stops_where_the_cluster_would_refuse(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    for (uint32_t i = 0; i < CONCLAVE_RANGE_KEYS_MAX; i++) {
        g_autofree char *name = g_strdup_printf("k%u", i);
        add(mirror, 2, name, "");
    }
    mirror_advance(mirror, 2, 0, 0);
    struct plan plan = {mirror};
    plan_guard_range(&plan, (struct range){0});
    assert_true(plan_fits(&plan, 1) && !plan_fits(&plan, 0));
    plan_guard_range(&plan, (struct range){0});
    plan_guard_range(&plan, (struct range){0});
    assert_true(!plan_fits(&plan, 3) && plan.guarded_keys == CONCLAVE_RANGE_KEYS_MAX + 1);
    plan_clear(&plan);
    mirror_free(mirror);
}

static void a_range_with_a_long_bound_is_deleted_whole_or_refused(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    g_autofree char *bound = g_strnfill(230, 'k');
    for (uint32_t keys = 1; keys <= CONCLAVE_STEPS_MAX; keys++) {
        g_autofree char *name = g_strdup_printf("%s%u", bound, keys);
        change(mirror, 1 + keys, name, "");
        if (keys < CONCLAVE_STEPS_MAX - 1) continue;
        struct plan plan = {mirror};
        plan_delete(&plan, (struct range){TEXT(bound)});
        assert_int_equal(plan.actions, CONCLAVE_STEPS_MAX - 1);
        assert_int_equal(plan_fits(&plan, CONCLAVE_LONG_STEPS_MAX), plan.actions == keys);
        plan_clear(&plan);
    }
    mirror_free(mirror);
}

SUITE(mirror_plans) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_has_exactly_the_names_of_its_ranges),
        cmocka_unit_test(guards_come_first_and_no_name_is_deleted_twice),
        cmocka_unit_test(counting_stops_where_the_cluster_would_refuse),
        cmocka_unit_test(a_range_with_a_long_bound_is_deleted_whole_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
