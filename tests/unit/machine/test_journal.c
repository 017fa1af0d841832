// Compares the ring of events with a simple list of all events. A read from any place returns the
// end of the list, complete and in order. The floor is directly after the newest event that was
// dropped.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "machine/journal.h"
#include "suite.h"

#define EVENTS     40000u
#define RING_BYTES JOURNAL_BYTES_MIN

struct told {
    struct journal_place place;
    uint32_t name_length, value_length;
    uint8_t seed; // of its bytes
};

static struct journal journal;
static void *memory;
static struct told told[EVENTS];
static uint32_t told_count;
static uint64_t state_of_chance;

static uint64_t draw(uint64_t below) {
    state_of_chance = state_of_chance * 6364136223846793005ull + 1442695040888963407ull;
    return (state_of_chance >> 20) % below;
}

static int setup(void **state) {
    (void)state;
    memory = malloc(RING_BYTES);
    memset(memory, 0xa5, RING_BYTES); // no byte may be assumed to be 0
    journal_create(&journal, memory, RING_BYTES);
    journal_clear(&journal, (struct journal_place){0});
    told_count = 0;
    state_of_chance = 7;
    return 0;
}
static int teardown(void **state) {
    (void)state;
    free(memory);
    return 0;
}

static void add_event(uint64_t revision, uint32_t name_length, uint32_t value_length) {
    struct told *t = &told[told_count];
    const struct told *before = told_count > 0 ? t - 1 : NULL;
    bool same = before != NULL && before->place.revision == revision;
    *t = (struct told){.place = {revision, same ? before->place.number + 1 : 0},
                       .name_length = name_length,
                       .value_length = value_length,
                       .seed = (uint8_t)told_count};
    struct wire_happened *event = journal_add(&journal, revision, name_length, value_length);
    event->what = (uint8_t)(1 + told_count % 9);
    event->token = told_count++;
    memset(event + 1, t->seed, name_length + value_length);
}

static void check_event(const struct wire_happened *event, uint32_t i) {
    const struct told *t = &told[i];
    const uint8_t *text = (const uint8_t *)(event + 1);
    uint32_t bytes = t->name_length + t->value_length;
    assert_int_equal(event->revision, t->place.revision);
    assert_int_equal(event->number, t->place.number);
    assert_int_equal(event->name_length, t->name_length);
    assert_int_equal(event->value_length, t->value_length);
    assert_int_equal(event->token, i);
    assert_int_equal(event->what, 1 + i % 9);
    assert_int_equal((uintptr_t)event % 8, 0);
    for (uint32_t b = 0; b < bytes; b++) assert_int_equal(text[b], t->seed);
    for (uint32_t b = bytes; (sizeof *event + b) % 8 != 0; b++) assert_int_equal(text[b], 0);
}

// Everything from the first event at `place` or later.
static void check_from(struct journal_place place) {
    uint32_t i = told_count;
    while (i > 0 && !journal_before(told[i - 1].place, place)) i--;
    uint64_t offset = journal_seek(&journal, place);
    const struct wire_happened *event;
    for (; (event = journal_next(&journal, &offset)) != NULL; i++) {
        assert_true(i < told_count);
        check_event(event, i);
    }
    assert_int_equal(i, told_count);
    assert_int_equal(offset, journal.last);
}

// The floor is the start value, or follows the newest dropped event.
static uint32_t check_floor(void) {
    struct journal_place floor = journal_floor(&journal);
    check_from(floor);
    uint32_t gone = 0;
    while (gone < told_count && journal_before(told[gone].place, floor)) gone++;
    if (gone == 0) return 0;
    assert_int_equal(floor.revision, told[gone - 1].place.revision);
    assert_int_equal(floor.number, told[gone - 1].place.number + 1);
    return gone;
}

static void test_random_events_are_read_from_any_place(void **state) {
    (void)state;
    uint64_t revision = 1;
    uint32_t gone = 0;
    while (told_count < EVENTS) {
        if (draw(3) > 0) revision += 1 + draw(draw(10) == 0 ? 1000 : 3);
        bool large = draw(40) == 0;
        add_event(revision, 1 + (uint32_t)draw(large ? WIRE_NAME_MAX : 40),
                  (uint32_t)draw(large ? WIRE_VALUE_MAX + 1 : 60));
        if (draw(100) > 0) continue;
        gone = check_floor();
        struct journal_place floor = journal_floor(&journal);
        for (uint32_t i = 0; i < 10; i++) {
            struct journal_place place = {floor.revision + draw(revision + 3 - floor.revision),
                                          draw(3)};
            if (!journal_before(place, floor)) check_from(place);
        }
    }
    // At least half of the ring is used, even if events fill the blocks badly.
    uint64_t bytes = 0;
    for (uint32_t i = gone; i < told_count; i++)
        bytes += journal_event_bytes(told[i].name_length, told[i].value_length);
    assert_true(gone > 0 && bytes > RING_BYTES / 2);
}

static void test_one_entry_larger_than_the_ring(void **state) {
    (void)state;
    add_event(4, 8, 0);
    for (uint32_t i = 0; i < 5000; i++) add_event(9, 30, 0);
    assert_true(check_floor() > 1);
    assert_int_equal(journal_floor(&journal).revision, 9);
    check_from((struct journal_place){9, 4990});
    check_from((struct journal_place){10, 0});
}

static void add_small_entries(uint64_t bytes) {
    for (uint64_t end = journal.last + bytes; journal.last < end;)
        add_event(journal.next.revision + 1, 30, 0);
}

static void add_large_entry(uint64_t bytes) {
    uint64_t revision = journal.next.revision + 1;
    for (uint64_t end = journal.last + bytes; journal.last < end;) add_event(revision, 100, 0);
}

// A reader that is a little behind when large entries come can take its time for them.
static void test_large_entries_move_to_the_overflow(void **state) {
    static _Alignas(8) uint8_t overflow[8 * RING_BYTES];
    static const uint8_t untouched[sizeof overflow];
    journal_set_overflow(&journal, overflow, sizeof overflow);
    add_small_entries(2 * RING_BYTES);
    assert_memory_equal(overflow, untouched, sizeof overflow);
    for (uint32_t round = 0; round < 3; round++) {
        uint32_t read = told_count;
        add_small_entries(RING_BYTES / 16);
        for (uint32_t i = 0; i < 2; i++) add_large_entry(3 * RING_BYTES);
        add_small_entries(RING_BYTES / 16);
        assert_true(check_floor() <= read);
        check_from(told[read].place);
        add_small_entries(round == 0 ? 8 * RING_BYTES : 0);
        if (round == 0) assert_true(journal.last - journal.first <= RING_BYTES);
    }
    add_large_entry(10 * RING_BYTES);
    assert_int_equal(told[check_floor()].place.revision, journal.next.revision);
    assert_in_range(journal.last - journal.first, sizeof overflow, sizeof overflow + RING_BYTES);
}

static void test_the_largest_events_follow_each_other(void **state) {
    (void)state;
    for (uint32_t i = 1; i <= 300; i++) add_event(i, WIRE_NAME_MAX, WIRE_VALUE_MAX);
    assert_true(told_count - check_floor() >= 3 * (RING_BYTES / JOURNAL_BLOCK_BYTES - 1));
}

static void test_a_reader_goes_on_where_it_was(void **state) {
    (void)state;
    uint64_t offset = journal_seek(&journal, (struct journal_place){1, 0});
    assert_null(journal_next(&journal, &offset));
    for (uint32_t i = 0; i < 5000; i++) {
        add_event(1 + i / 3, 1 + (uint32_t)draw(60), (uint32_t)draw(200));
        const struct wire_happened *event = journal_next(&journal, &offset);
        assert_non_null(event);
        check_event(event, i);
        assert_null(journal_next(&journal, &offset));
    }
}

static void test_cleared_it_is_complete_from_there(void **state) {
    (void)state;
    for (uint32_t i = 0; i < 3000; i++) add_event(1 + i, 20, 0);
    journal_clear(&journal, (struct journal_place){5000, 0});
    told_count = 0;
    assert_int_equal(journal_floor(&journal).revision, 5000);
    check_from((struct journal_place){5000, 0});
    add_event(5000, 20, 0);
    add_event(5007, 20, 0);
    assert_int_equal(journal_floor(&journal).revision, 5000);
    check_from((struct journal_place){5000, 0});
    check_from((struct journal_place){5001, 0});
}

SUITE(machine_journal) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_random_events_are_read_from_any_place, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_one_entry_larger_than_the_ring, setup, teardown),
        cmocka_unit_test_setup_teardown(test_large_entries_move_to_the_overflow, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_largest_events_follow_each_other, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_reader_goes_on_where_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cleared_it_is_complete_from_there, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
