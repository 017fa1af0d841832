// Watchers of the mirror that are slow, far behind, or remove each other.
#include "filling.h"
#include "mirror/watchers.h"

struct reader {
    struct watcher watcher;
    struct mirror *mirror;
    bool refuses, compacted;
    struct reader *removes; // when it gets events
    size_t events, batches;
    uint64_t last;
};

static bool deliver(struct watcher *watcher, const struct version *const *events, size_t count) {
    struct reader *reader = (struct reader *)watcher;
    if (reader->refuses) return false;
    assert_true(events[0]->modified > reader->last); // so no revision is split or repeated
    reader->last = events[count - 1]->modified;
    reader->events += count;
    reader->batches++;
    if (reader->removes != NULL) {
        watcher_remove(reader->mirror, &reader->removes->watcher);
        watcher_remove(reader->mirror, watcher);
    }
    return true;
}

static void compacted(struct watcher *watcher) {
    ((struct reader *)watcher)->compacted = true;
    watcher_remove(((struct reader *)watcher)->mirror, watcher);
}

static void watch(struct mirror *mirror, struct reader *reader, const char *from, const char *to,
                  uint64_t next) {
    static const struct watcher_hooks hooks = {deliver, compacted};
    *reader = (struct reader){{&hooks, {TEXT(from), TEXT(to)}, next}, mirror};
    watcher_add(mirror, &reader->watcher);
}

static void long_histories_come_in_batches_of_whole_revisions(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    struct reader early, late;
    watch(mirror, &early, "", "", 2);
    for (uint32_t i = 0; i < 30000; i++) {
        g_autofree char *name = g_strdup_printf("k%u", i % 700);
        add(mirror, 2 + i / 700, name, "v");
    }
    mirror_advance(mirror, 100, 0, 0);
    watch(mirror, &late, "k", "l", 2);
    assert_true(mirror_work(mirror)); // it does not hold up the loop
    work(mirror);
    assert_true(early.events == 30000 && late.events == 30000 && early.batches > 20);
    watcher_remove(mirror, &early.watcher);
    watcher_remove(mirror, &late.watcher);
    mirror_free(mirror);
}

static void many_watchers_get_a_large_revision_in_turns(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    struct reader readers[100];
    for (size_t i = 0; i < G_N_ELEMENTS(readers); i++) watch(mirror, &readers[i], "k", "l", 2);
    for (uint32_t i = 0; i < 10000; i++) {
        g_autofree char *name = g_strdup_printf("k%u", i);
        add(mirror, 7, name, "v");
    }
    mirror_advance(mirror, 7, 0, 0);
    assert_int_equal(readers[0].events, 0);
    work(mirror);
    for (size_t i = 0; i < G_N_ELEMENTS(readers); i++) {
        assert_int_equal(readers[i].events, 10000);
        watcher_remove(mirror, &readers[i].watcher);
    }
    mirror_free(mirror);
}

static void a_slow_watcher_continues_or_is_told_that_it_cannot(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    struct reader slow, slower;
    watch(mirror, &slow, "a", "b", 2);
    watch(mirror, &slower, "a", "c", 2);
    slower.refuses = true;
    change(mirror, 2, "a", "1");
    slow.refuses = true;
    change(mirror, 3, "a", "2");
    compact(mirror, 4, 3);
    work(mirror);
    slow.refuses = slower.refuses = false;
    watcher_resume(mirror, &slow.watcher);
    watcher_resume(mirror, &slower.watcher);
    work(mirror);
    assert_true(slow.events == 2 && !slow.compacted && slower.events == 0 && slower.compacted);
    watcher_remove(mirror, &slow.watcher);
    mirror_free(mirror);
}

static void a_hook_can_remove_watchers_that_are_due(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    struct reader first, second;
    watch(mirror, &first, "a", "b", 2);
    watch(mirror, &second, "a", "b", 2);
    first.removes = &second;
    change(mirror, 2, "a", "1");
    assert_true(first.events == 1 && second.events == 0);
    mirror_free(mirror);
}

static void a_watcher_survives_a_new_load_only_without_a_gap(void **state) {
    static const struct {
        uint64_t floor;
        bool other_cluster, compacted;
    } cases[] = {{10, false, false}, {11, false, true}, {1, true, true}};
    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        struct mirror *mirror = open_mirror(MIB);
        struct reader reader;
        watch(mirror, &reader, "a", "b", 2);
        change(mirror, 9, "other", "1");
        mirror_reset(mirror, cases[i].other_cluster);
        work(mirror);
        mirror_open(mirror, cases[i].floor, cases[i].floor);
        work(mirror);
        assert_int_equal(reader.compacted, cases[i].compacted);
        if (!reader.compacted) watcher_remove(mirror, &reader.watcher);
        mirror_free(mirror);
    }
}

static size_t count_served(const struct reader *readers, size_t count) {
    size_t served = 0;
    for (size_t i = 0; i < count; i++) served += readers[i].events > 0;
    return served;
}

// Those that have to wait were up to date, so a compaction must not end them.
static void many_watchers_get_a_large_value_in_slices(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    g_autofree char *value = g_strnfill(100000, 'v');
    struct reader readers[100];
    for (size_t i = 0; i < G_N_ELEMENTS(readers); i++) watch(mirror, &readers[i], "k", "l", 2);
    change(mirror, 2, "k", value);
    assert_in_range(count_served(readers, G_N_ELEMENTS(readers)), 1, 20);
    assert_false(watcher_has_all(&readers[99].watcher));
    change(mirror, 3, "k", NULL);
    compact(mirror, 4, 4);
    assert_true(mirror_work(mirror) && has(mirror, 2, "k", value));
    work(mirror);
    for (size_t i = 0; i < G_N_ELEMENTS(readers); i++) {
        assert_true(readers[i].events == 2 && watcher_has_all(&readers[i].watcher));
        watcher_remove(mirror, &readers[i].watcher);
    }
    mirror_free(mirror);
}

static void a_watcher_that_waits_for_its_slice_holds_few_events(void **state) {
    struct mirror *mirror = open_mirror(64 * MIB);
    struct reader reader;
    mirror_set_slice(mirror, 8);
    watch(mirror, &reader, "k", "l", 2);
    for (uint64_t revision = 2; revision < 2002; revision++) {
        change(mirror, revision, "k", "v");
        assert_in_range(reader.watcher.events->len, 0, 256);
    }
    work(mirror);
    assert_int_equal(reader.events, 2000);
    watcher_remove(mirror, &reader.watcher);
    mirror_free(mirror);
}

SUITE(mirror_watchers) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(long_histories_come_in_batches_of_whole_revisions),
        cmocka_unit_test(a_slow_watcher_continues_or_is_told_that_it_cannot),
        cmocka_unit_test(a_hook_can_remove_watchers_that_are_due),
        cmocka_unit_test(a_watcher_survives_a_new_load_only_without_a_gap),
        cmocka_unit_test(many_watchers_get_a_large_revision_in_turns),
        cmocka_unit_test(many_watchers_get_a_large_value_in_slices),
        cmocka_unit_test(a_watcher_that_waits_for_its_slice_holds_few_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
