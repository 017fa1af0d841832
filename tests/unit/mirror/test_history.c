// Revisions of the mirror, and what it forgets.
#include "common/metrics.h"
#include "engine.h"
#include "filling.h"

static void a_revision_is_shown_only_when_it_is_complete(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    change(mirror, 5, "a", "old");
    add(mirror, 9, "a", "new");
    mirror_advance(mirror, 8, 0, 0);
    assert_int_equal(mirror_state(mirror)->revision, 5);
    assert_true(has(mirror, 5, "a", "old"));
    add(mirror, 9, "b", "new");
    mirror_advance(mirror, 12, 0, 0);
    assert_int_equal(mirror_state(mirror)->revision, 9);
    assert_true(has(mirror, 9, "a", "new") && has(mirror, 9, "b", "new"));
    assert_int_equal(mirror_get(mirror, TEXT("a"), 9)->created, 5);
    mirror_free(mirror);
}

static void a_compaction_frees_deleted_keys_and_is_no_change(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    change(mirror, 2, "gone", "1");
    change(mirror, 3, "gone", NULL);
    change(mirror, 4, "kept", "1");
    change(mirror, 5, "kept", "2");
    compact(mirror, 6, 4);
    work(mirror);
    const struct mirror_state *now = mirror_state(mirror);
    assert_true(now->revision == 5 && now->horizon == 4 && now->floor == 4);
    assert_true(has(mirror, 4, "kept", "1"));
    struct cursor cursor = mirror_cursor(mirror, (struct range){0}, false);
    assert_true(bytes_equal(cursor_next_key(&cursor)->name, TEXT("kept")));
    mirror_free(mirror);
}

static void the_history_stays_within_its_memory_unless_it_is_pinned(void **state) {
    struct mirror *mirror = open_mirror(10 * KIB);
    struct mirror_pin pin = {0};
    change(mirror, 2, "a", "pinned");
    mirror_pin(mirror, &pin, 2);
    for (uint64_t revision = 3; revision < 10000; revision++)
        change(mirror, revision, "a", "later");
    work(mirror);
    assert_true(has(mirror, 2, "a", "pinned"));
    mirror_unpin(mirror, &pin);
    work(mirror);
    assert_in_range(metrics[GAUGE_HISTORY_BYTES], 9 * KIB, 10 * KIB);
    assert_int_equal(mirror_state(mirror)->floor, mirror_state(mirror)->horizon + 1);
    assert_true(has(mirror, mirror_state(mirror)->horizon, "a", "later"));
    mirror_free(mirror);
}

static void events_do_not_undo_what_a_later_page_has_loaded(void **state) {
    struct mirror *mirror = mirror_create(TEXT(""), MIB);
    mirror_load(mirror, &(struct record){TEXT("a"), TEXT("loaded"), 8, 9, 2});
    add(mirror, 6, "a", "older");
    add(mirror, 7, "a", NULL);
    mirror_advance(mirror, 9, 9, 0);
    mirror_open(mirror, 9, 9);
    assert_true(has(mirror, 9, "a", "loaded"));
    mirror_free(mirror);
}

static void note(void *context, enum wire_status_code status) {
    *(int *)context = status;
}

static void waits_end_with_their_revision_their_deadline_or_a_reset(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    int ends[3] = {-1, -1, -1};
    struct mirror_wait waits[] = {
        {30, 0, 900, note, &ends[0]}, {20, 0, 100, note, &ends[1]}, {10, 7, 900, note, &ends[2]}};
    for (size_t i = 0; i < 3; i++) mirror_await(mirror, &waits[i]);
    mirror_advance(mirror, 10, 0, 0);
    assert_true(ends[0] == -1 && ends[1] == -1 && ends[2] == WIRE_OK);
    assert_int_equal(mirror_state(mirror)->revision, 7);
    mirror_end_late_waits(mirror, 100);
    assert_true(ends[0] == -1 && ends[1] == ENGINE_TIMEOUT);
    mirror_reset(mirror, false);
    assert_int_equal(ends[0], WIRE_COMPACTED);
    mirror_free(mirror);
}

static const char *const tree_names[] = {"t/",    "t/a", "t/aa", "t/ab", "t/aba",
                                         "t/abb", "t/b", "t/ba", "t/bb"};

// 0: the tree has no key.
static uint64_t last_change_of_tree(const struct mirror *mirror, const char *prefix) {
    uint8_t room[8];
    struct cursor cursor = mirror_cursor(mirror, range_of_prefix(TEXT(prefix), room), false);
    uint64_t last = mirror_tree_deletions(mirror, TEXT(prefix)).newest;
    bool has_key = false;
    for (const struct mirror_key *key; (key = cursor_next_key(&cursor)) != NULL;) {
        last = MAX(last, key->newest->modified);
        has_key |= key->newest->number != 0;
    }
    return has_key ? last : 0;
}

static void a_tree_keeps_its_last_change_when_deletions_are_forgotten(void **state) {
    g_autoptr(GRand) random = g_rand_new_with_seed(1);
    struct mirror *mirror = open_mirror(KIB / 4);
    uint64_t changes[G_N_ELEMENTS(tree_names)] = {0}; // of each tree
    mirror_keep_tombstones(mirror, TEXT("t/"));
    for (uint64_t revision = 2; revision < 20000; revision++) {
        const char *name = tree_names[g_rand_int_range(random, 0, G_N_ELEMENTS(tree_names))];
        change(mirror, revision, name, has(mirror, revision, name, NULL) ? "v" : NULL);
        work(mirror);
        for (size_t i = 0; i < G_N_ELEMENTS(tree_names); i++) {
            if (g_str_has_prefix(name, tree_names[i])) changes[i] = revision;
            uint64_t last = last_change_of_tree(mirror, tree_names[i]);
            if (last != 0) assert_int_equal(last, changes[i]);
        }
    }
    assert_true(mirror_state(mirror)->horizon > 19990);
    mirror_free(mirror);
}

SUITE(mirror_history) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_revision_is_shown_only_when_it_is_complete),
        cmocka_unit_test(a_compaction_frees_deleted_keys_and_is_no_change),
        cmocka_unit_test(the_history_stays_within_its_memory_unless_it_is_pinned),
        cmocka_unit_test(events_do_not_undo_what_a_later_page_has_loaded),
        cmocka_unit_test(a_tree_keeps_its_last_change_when_deletions_are_forgotten),
        cmocka_unit_test(waits_end_with_their_revision_their_deadline_or_a_reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
