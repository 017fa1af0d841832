// Long work comes in slices. These tests count work, and don't time it.
#include "engine.h"
#include "filling.h"

#define WAITS 2000u

struct counted_wait {
    struct mirror_wait wait;
    uint32_t number, *ended;
    uint16_t status;
};

static void end_in_order(void *context, enum wire_status_code status) {
    struct counted_wait *wait = context;
    assert_int_equal(wait->number, (*wait->ended)++);
    wait->status = status;
}

static struct counted_wait *start_waits(struct mirror *mirror, uint64_t revision, uint32_t *ended) {
    struct counted_wait *waits = g_new(struct counted_wait, WAITS);
    for (uint32_t i = 0; i < WAITS; i++) {
        waits[i] = (struct counted_wait){{revision, 0, 900, end_in_order, &waits[i]}, i, ended};
        mirror_await(mirror, &waits[i].wait);
    }
    return waits;
}

static void waits_that_end_together_run_in_slices_and_in_order(void **state) {
    for (uint64_t revision = 0; revision <= 5; revision += 5) {
        struct mirror *mirror = open_mirror(MIB);
        uint32_t ended = 0;
        g_autofree struct counted_wait *waits = start_waits(mirror, revision, &ended);
        mirror_advance(mirror, 5, 0, 0);
        assert_in_range(ended, 1, WAITS / 4);
        mirror_end_late_waits(mirror, 1000); // they are not late
        assert_true(mirror_work(mirror));
        work(mirror);
        assert_true(ended == WAITS && waits[WAITS - 1].status == WIRE_OK);
        mirror_free(mirror);
    }
}

static void a_reset_or_a_stop_leaves_no_wait(void **state) {
    for (int stops = 0; stops < 2; stops++) {
        struct mirror *mirror = open_mirror(MIB);
        uint32_t ended = 0;
        g_autofree struct counted_wait *waits = start_waits(mirror, 0, &ended);
        if (stops)
            mirror_stop(mirror);
        else
            mirror_reset(mirror, false);
        assert_int_equal(ended, WAITS);
        assert_int_equal(waits[WAITS - 1].status, stops ? WIRE_OK : WIRE_COMPACTED);
        assert_int_equal(mirror_check(mirror, 1), stops ? ENGINE_CLOSED : WIRE_COMPACTED);
        mirror_free(mirror);
    }
}

struct named_task {
    struct mirror_task mirror_task;
    char name;
    uint32_t slices;
    GString *log;
};

static bool log_slice(struct mirror_task *mirror_task, struct slice *slice) {
    struct named_task *named = (struct named_task *)mirror_task;
    g_string_append_c(named->log, named->name);
    slice->left = 0;
    return --named->slices > 0;
}

static void light_tasks_take_turns_and_heavy_ones_queue(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    g_autoptr(GString) log = g_string_new("");
    struct named_task tasks[] = {{{log_slice, true}, 'A', 3, log},
                                 {{log_slice, true}, 'B', 3, log},
                                 {{log_slice}, 'x', 3, log},
                                 {{log_slice}, 'y', 3, log}};
    for (size_t i = 0; i < G_N_ELEMENTS(tasks); i++)
        mirror_task_start(mirror, &tasks[i].mirror_task);
    assert_true(mirror_work(mirror));
    assert_string_equal(log->str, "ABxyA");
    work(mirror);
    assert_string_equal(log->str, "ABxyAxAyBxBy");
    mirror_free(mirror);
}

static void a_walk_sees_its_revision_while_the_keys_change(void **state) {
    struct mirror *mirror = open_mirror(KIB);
    struct mirror_pin pin = {0};
    char name[16];
    for (uint32_t i = 0; i < 1000; i++) {
        g_snprintf(name, sizeof name, "k%04u", i);
        add(mirror, 2, name, "old");
    }
    mirror_advance(mirror, 2, 0, 0);
    mirror_pin(mirror, &pin, 2);
    struct walk walk = walk_begin(mirror, (struct range){TEXT("k0100"), TEXT("k0900")});
    uint32_t next = 100;
    for (uint64_t revision = 3; !walk.has_ended; revision++) {
        struct slice slice = {7};
        for (const struct mirror_key *key; (key = walk_next(&walk, &slice)) != NULL;) {
            if (key_version(key, 2) == NULL) continue;
            g_snprintf(name, sizeof name, "k%04u", next++);
            assert_true(bytes_equal(key->name, TEXT(name)));
        }
        g_snprintf(name, sizeof name, "k%04u", next);
        add(mirror, revision, name, NULL);
        for (uint32_t i = 0; i < 40; i++) {
            g_snprintf(name, sizeof name, "k%04u.%u", next - 2, i);
            add(mirror, revision, name, "new");
        }
        mirror_advance(mirror, revision, 0, 0);
        work(mirror);
    }
    assert_int_equal(next, 900);
    mirror_unpin(mirror, &pin);
    mirror_reset(mirror, false);
    assert_true(mirror_key_count(mirror) == 0 && !has(mirror, 2, "k0001", "old"));
    mirror_free(mirror); // with keys that the reset has not freed yet
}

SUITE(mirror_work) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waits_that_end_together_run_in_slices_and_in_order),
        cmocka_unit_test(a_reset_or_a_stop_leaves_no_wait),
        cmocka_unit_test(light_tasks_take_turns_and_heavy_ones_queue),
        cmocka_unit_test(a_walk_sees_its_revision_while_the_keys_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
