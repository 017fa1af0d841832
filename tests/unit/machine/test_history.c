// Events are part of a snapshot: a restored machine knows the same events from the same place on,
// except for those that the ring dropped while the stream was read. An impossible event is refused,
// even if the hash is right.
#include "harness.h"
#include "machine/format/hash.h"
#include "machine/journal.h"
#include "machine/state/state.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 64, .leases = 300, .locks = 16, .claims = 32, .keys = 64, .pieces = 8192};

struct side {
    struct lab *lab;
    struct journal journal;
    void *ring;
};

static void open_side(struct side *side, bool bare, uint32_t bytes) {
    side->lab = bare ? lab_bare(&limits) : lab_open(&limits);
    side->ring = malloc(bytes);
    journal_create(&side->journal, side->ring, bytes);
    machine_set_journal(side->lab->machine, &side->journal);
}

static void close_side(struct side *side) {
    lab_close(side->lab);
    free(side->ring);
}

static void apply_entry(struct side *side, uint32_t count, uint32_t value_length) {
    for (uint32_t i = 0; i < count; i++) {
        uint64_t revision = machine_applied(side->lab->machine);
        struct wire_happened *event = journal_add(&side->journal, revision, 9, value_length);
        event->what = WIRE_WHAT_PUT;
        event->space = WIRE_SPACE_KEY;
        event->token = revision + i;
        memset(event + 1, 'a' + (int)i % 26, 9 + value_length);
    }
}

// Some entries, each with some events.
static void apply_entries(struct side *side, uint32_t entries, uint32_t events,
                          uint32_t value_length) {
    for (uint32_t i = 0; i < entries; i++) {
        tick(side->lab);
        if (i % 3 > 0) apply_entry(side, events, value_length);
    }
}

static bool restore(struct side *side, const struct stream *stream) {
    static const uint32_t pieces[] = {1, 4096, 7, 63, 1000};
    return lab_restore(side->lab, stream, pieces, sizeof pieces / sizeof pieces[0]);
}

// From `place` on, both have the same events. `a` may have newer ones at its end.
static void assert_same_from(const struct side *a, const struct side *b, struct journal_place place,
                             uint64_t until) {
    uint64_t at_a = journal_seek(&a->journal, place), at_b = journal_seek(&b->journal, place);
    const struct wire_happened *in_a, *in_b;
    while ((in_b = journal_next(&b->journal, &at_b)) != NULL) {
        in_a = journal_next(&a->journal, &at_a);
        assert_non_null(in_a);
        assert_memory_equal(in_a, in_b, journal_event_bytes(in_b->name_length, in_b->value_length));
        assert_true(in_b->revision <= until);
    }
    in_a = journal_next(&a->journal, &at_a);
    assert_true(in_a == NULL || in_a->revision > until);
}

static void events_travel(void **state) {
    (void)state;
    struct side from, to;
    open_side(&from, false, JOURNAL_BYTES_MIN);
    open_side(&to, true, JOURNAL_BYTES_MIN);
    for (uint32_t round = 0; round < 4; round++) {
        apply_entries(&from, 150 * round, 2, 100 * round);
        struct stream stream = stream_of(from.lab);
        assert_true(restore(&to, &stream));
        struct journal_place floor = journal_floor(&from.journal),
                             other = journal_floor(&to.journal);
        assert_false(journal_before(floor, other) || journal_before(other, floor));
        assert_same_from(&from, &to, floor, machine_applied(from.lab->machine));
        stream_free(&stream);
    }
    close_side(&from);
    close_side(&to);
}

// A snapshot contains only the newest events. Otherwise each one would write a long history to
// disk.
static void only_the_newest_travel(void **state) {
    struct side a, b;
    open_side(&a, false, 4u << 20);
    open_side(&b, true, 4u << 20);
    apply_entries(&a, 300, 20, 400);
    struct stream stream = stream_of(a.lab);
    assert_true(stream.length < 300u << 10);
    assert_true(restore(&b, &stream));
    struct journal_place floor = journal_floor(&b.journal);
    assert_true(journal_before(journal_floor(&a.journal), floor));
    assert_true(b.journal.last - b.journal.first > 200u << 10);
    assert_same_from(&a, &b, floor, machine_applied(a.lab->machine));
    stream_free(&stream);
    close_side(&a);
    close_side(&b);
}

// The ring is overwritten while the stream is read, once or several times.
static void what_is_pushed_out_meanwhile_is_missing(void **state) {
    (void)state;
    for (uint32_t each = 1; each < 200; each += 40) {
        struct side from, to;
        struct stream stream = {0};
        open_side(&from, false, JOURNAL_BYTES_MIN);
        open_side(&to, true, JOURNAL_BYTES_MIN);
        apply_entries(&from, 900, 2, 20);
        uint64_t index = machine_applied(from.lab->machine);
        struct journal_place behind = from.journal.next;
        machine_snapshot_begin(from.lab->machine, NULL);
        while (stream_pull(&stream, from.lab)) {
            tick(from.lab);
            apply_entry(&from, each, 20);
        }
        machine_snapshot_end(from.lab->machine);
        assert_true(restore(&to, &stream));
        assert_int_equal(machine_applied(to.lab->machine), index);
        struct journal_place floor = journal_floor(&to.journal);
        assert_false(journal_before(behind, floor));
        assert_int_equal(to.journal.next.revision, behind.revision);
        assert_int_equal(to.journal.next.number, behind.number);
        if (!journal_before(floor, journal_floor(&from.journal)))
            assert_same_from(&from, &to, floor, index);
        stream_free(&stream);
        close_side(&from);
        close_side(&to);
    }
}

static void rings_may_differ(void **state) {
    (void)state;
    struct side from, to;
    open_side(&from, false, 4 * JOURNAL_BYTES_MIN);
    open_side(&to, true, JOURNAL_BYTES_MIN);
    apply_entries(&from, 900, 4, 20);
    struct stream stream = stream_of(from.lab);
    assert_true(restore(&to, &stream));
    assert_true(journal_before(journal_floor(&from.journal), journal_floor(&to.journal)));
    assert_same_from(&from, &to, journal_floor(&to.journal), machine_applied(from.lab->machine));
    // A machine that keeps no events accepts the stream too. Its own stream says from where on it
    // knows events.
    machine_set_journal(to.lab->machine, NULL);
    assert_true(restore(&to, &stream));
    stream_free(&stream);
    stream = stream_of(to.lab);
    assert_true(restore(&from, &stream));
    assert_int_equal(journal_floor(&from.journal).revision, machine_applied(to.lab->machine) + 1);
    stream_free(&stream);
    close_side(&from);
    close_side(&to);
}

// ---------------------------------------------------------------- nonsense

// A stream with an empty state, followed by these events, with valid hashes.
static struct stream forge(struct side *side, const struct journal_place *place,
                           const struct wire_happened *events, uint32_t count) {
    machine_set_journal(side->lab->machine, NULL);
    struct stream stream = stream_of(side->lab);
    machine_set_journal(side->lab->machine, &side->journal);
    uint32_t end = stream.length - 16, event_bytes = sizeof *events + 8;
    uint64_t sum;
    struct snapshot_mark mark = {.what = SNAPSHOT_PLACE};
    stream.bytes = realloc(stream.bytes, stream.length + 1000);
    memcpy(&sum, stream.bytes + end + 8, sizeof sum);
    uint32_t at = end;
    if (place != NULL) {
        memcpy(stream.bytes + at, &mark, sizeof mark);
        memcpy(stream.bytes + at + 8, place, sizeof *place);
        sum = hash_bytes(sum, stream.bytes + at, 8 + sizeof *place);
        at += 8 + (uint32_t)sizeof *place;
    }
    for (uint32_t i = 0; i < count; i++) {
        mark = (struct snapshot_mark){.what = SNAPSHOT_EVENT, .slot = event_bytes};
        memcpy(stream.bytes + at, &mark, sizeof mark);
        memcpy(stream.bytes + at + 8, &events[i], sizeof *events);
        memcpy(stream.bytes + at + 8 + sizeof *events, "name\0\0\0\0", 8);
        sum = hash_bytes(sum, stream.bytes + at, 8 + event_bytes);
        at += 8 + event_bytes;
    }
    mark = (struct snapshot_mark){.what = SNAPSHOT_END};
    memcpy(stream.bytes + at, &mark, sizeof mark);
    memcpy(stream.bytes + at + 8, &sum, sizeof sum);
    stream.length = at + 16;
    return stream;
}

static bool takes(struct side *side, const struct journal_place *place,
                  const struct wire_happened *events, uint32_t count) {
    struct side to;
    open_side(&to, true, JOURNAL_BYTES_MIN);
    struct stream stream = forge(side, place, events, count);
    bool good = restore(&to, &stream);
    stream_free(&stream);
    close_side(&to);
    return good;
}

static void nonsense_is_refused(void **state) {
    (void)state;
    struct side side;
    open_side(&side, false, JOURNAL_BYTES_MIN);
    for (uint32_t i = 0; i < 9; i++) tick(side.lab);
    uint64_t applied = machine_applied(side.lab->machine);
    const struct journal_place from = {2, 1};
    const struct wire_happened good[2] = {
        {.revision = 2,
         .number = 1,
         .what = WIRE_WHAT_PUT,
         .space = WIRE_SPACE_KEY,
         .name_length = 4},
        {.revision = applied, .what = WIRE_WHAT_ENDED, .name_length = 4}};
    assert_true(takes(&side, &from, good, 2));
    assert_true(takes(&side, &(struct journal_place){applied + 1, 0}, good, 0));
    assert_false(takes(&side, &(struct journal_place){applied + 2, 0}, good, 0));
    assert_false(takes(&side, NULL, good, 2)); // no complete event shows where it begins
    for (uint32_t i = 0; i < 10; i++) {
        struct wire_happened bad[2] = {good[0], good[1]};
        bad[0].number = i == 0 ? 0 : i == 1 ? 2 : 1;
        if (i == 2) bad[0].revision = 0;
        if (i == 3) bad[1].revision = applied + 1;
        if (i == 4) bad[1].revision = 1;
        if (i == 5) bad[1].number = 1;
        if (i == 6) bad[0].what = WIRE_WHATS;
        if (i == 7) bad[0].space = WIRE_SPACES;
        if (i == 8) bad[0].name_length = 3;
        if (i == 9) bad[0].value_length = 9;
        assert_false(takes(&side, &from, bad, 2));
    }
    close_side(&side);
}

SUITE(machine_history) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_travel),
        cmocka_unit_test(only_the_newest_travel),
        cmocka_unit_test(what_is_pushed_out_meanwhile_is_missing),
        cmocka_unit_test(rings_may_differ),
        cmocka_unit_test(nonsense_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
