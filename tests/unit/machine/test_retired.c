// Large values that stay readable after their key has changed.
#include "fixture.h"
#include "machine/state/state.h"

#define PUT WIRE_ACTION_PUT

static const struct machine_limits limits = {
    .sessions = 4, .leases = 8, .locks = 4, .claims = 8, .keys = 64, .pieces = 3000};

static void pass(uint64_t ms) {
    lab_later(lab, ms * MS);
    (void)expire_keys(lab);
}

static struct wire_large retire(const char *name, uint32_t length) {
    struct wire_large large = put_large(lab, &client, name, length);
    OK(del(lab, &client, name));
    return large;
}

static void a_reader_has_time_for_a_replaced_value(void **state) {
    struct wire_large old = put_large(lab, &client, "a", 70000),
                      next = put_large(lab, &client, "a", 2000);
    lab = lab_restarted(lab);
    pass(6000 - 1);
    assert_true(has_large(lab, "a", old) && has_large(lab, "a", next) && !has_large(lab, "b", old));
    assert_int_equal(COMMIT(lab, &client, {PUT, "a", .large = old}).status, WIRE_NOT_FOUND);
    pass(1);
    assert_false(has_large(lab, "a", old));
}

static void only_a_value_that_a_key_had_is_retired(void **state) {
    struct wire_large dropped = upload_value(lab, &client, "a", 2000);
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP, .token = dropped.upload}));
    assert_false(has_large(lab, "a", dropped));
    open_lab(&limits, FEATURE_RETIRED_VALUES - 1);
    assert_false(has_large(lab, "a", retire("a", 2000)));
    pass(10);
    assert_int_equal(machine_sizes(lab->machine).pieces, 0);
}

static void a_value_stays_for_a_minute_after_a_get(void **state) {
    struct wire_large large = put_large(lab, &client, "a", 2000);
    OK(WITH_RESULTS(lab, &client, {WIRE_ACTION_GET, "a"}));
    lab = lab_restarted(lab);
    pass(1000);
    OK(del(lab, &client, "a"));
    pass(WIRE_UPLOAD_IDLE_MS - 1001);
    assert_true(has_large(lab, "a", large));
    pass(1);
    assert_false(has_large(lab, "a", large));
}

static void writes_get_their_room_and_the_first_to_end_gives_way(void **state) {
    struct wire_large late = retire("a", 70000), early = retire("b", 60000);
    struct wire_fill fills[WIRE_FILLS];
    machine_fills(lab->machine, fills);
    assert_int_equal(fills[WIRE_FILL_PIECES].used, 0);
    assert_int_equal(machine_record_fill(lab->machine).used, 0);
    lab = lab_restarted(lab);
    (void)put_large(lab, &client, "c", 60000);
    assert_true(has_large(lab, "a", late) && !has_large(lab, "b", early));
    (void)put_large(lab, &client, "d", 100000);
    assert_false(has_large(lab, "a", late));
}

#define PINNING(...) commit_in_mode(lab, &client, WIRE_COMMIT_PINNED, STEPS_OF(__VA_ARGS__))

static void unpin(struct wire_large large) {
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_UNPIN, .token = large.upload}));
}

// Fills the table with values of 1 KiB, deletes them again, and returns their number.
static uint32_t room_in_kib(void) {
    static char value[WIRE_VALUE_MAX + 1];
    char name[2] = "0";
    uint32_t count = 0;
    memset(value, 'x', WIRE_VALUE_MAX);
    while (put(lab, &client, (name[0] = (char)('0' + count), name), value).status == WIRE_OK)
        count++;
    for (uint32_t i = 0; i < count; i++) OK(del(lab, &client, (name[0] = (char)('0' + i), name)));
    return count;
}

static void a_pinned_value_stays_until_its_last_reader_has_finished(void **state) {
    struct wire_large job = put_large(lab, &client, "~", 130000);
    uint32_t room = room_in_kib();
    OK(PINNING({WIRE_ACTION_GET, "~"}, {WIRE_ACTION_DELETE, "}"}));
    OK(PINNING({WIRE_ACTION_GET, "~"}, {WIRE_ACTION_DELETE, "~"}));
    for (uint32_t readers = 2; readers > 0; readers--) {
        lab = lab_restarted(lab);
        assert_in_range(room_in_kib(), room - 1, room);
        assert_true(has_large(lab, "~", job));
        unpin(job);
    }
    assert_true(has_large(lab, "~", job));
    unpin(job); // one too many
    assert_true(room_in_kib() > room + 10);
    assert_false(has_large(lab, "~", job));
}

static void store_part(struct parts *parts) {
    parts_begin(parts, lab, &(struct machine_merging){0});
    while (stream_pull(&parts->stream, lab)) continue;
    parts_end(parts, lab, true);
}

static void a_part_of_a_snapshot_has_the_pin_of_an_older_value(void **state) {
    struct parts parts = {0};
    struct wire_large job = put_large(lab, &client, "a", 70000);
    store_part(&parts);
    OK(PINNING({WIRE_ACTION_GET, "a"}, {WIRE_ACTION_DELETE, "a"}));
    store_part(&parts);
    assert_false(parts.current.begins_merge && parts.current.ends_merge);
    struct lab *restored = lab_restored(&limits, &parts.stream);
    assert_equal_machines(restored, lab);
    assert_true(has_large(restored, "a", job));
    lab_close(restored);
    stream_free(&parts.stream);
}

static void the_pin_of_a_dead_client_ends_after_a_minute(void **state) {
    struct wire_large taken = put_large(lab, &client, "a", 2000);
    (void)put_large(lab, &client, "b", 2000);
    OK(PINNING({WIRE_ACTION_GET, "a"}, {WIRE_ACTION_GET, "b"}, {WIRE_ACTION_DELETE, "a"}));
    pass(WIRE_UPLOAD_IDLE_MS - 1);
    assert_true(has_large(lab, "a", taken));
    pass(1);
    assert_false(has_large(lab, "a", taken));
    unpin(taken);
    OK(del(lab, &client, "b"));
    assert_int_equal(lab->machine->retired.count, 1);
}

// Otherwise an identity that may only read could fill the tables.
static void a_branch_that_only_reads_pins_nothing(void **state) {
    (void)put_large(lab, &client, "a", 2000);
    OK(PINNING({WIRE_ACTION_GET, "a"}));
    OK(del(lab, &client, "a"));
    assert_int_equal(lab->machine->retired.count, 1);
}

static void a_commit_gets_all_the_room_that_it_needs(void **state) {
    static const char *const names[] = {"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"};
    struct step steps[10];
    char value[WIRE_VALUE_MAX + 1] = {0};
    OK(put(lab, &client, "full", memset(value, 'x', WIRE_VALUE_MAX)));
    for (uint32_t i = 0; i < 10; i++) {
        (void)retire(names[i], 16000);
        steps[i] = (struct step){WIRE_ACTION_GET, "full"};
    }
    assert_int_equal(lab->machine->retired.count, 10);
    OK(commit_in_mode(lab, &client, WIRE_COMMIT_RESULTS, steps, 10));
    assert_int_equal(lab->machine->retired.count, 9);
}

static void the_parts_of_small_values_get_their_records(void **state) {
    (void)retire("a", 100000);
    for (uint32_t i = 0; i < upload_records_max(limits.pieces) / 2; i++)
        (void)upload_value(lab, &client, "b", 1);
}

static void they_do_not_count_for_full_disks(void **state) {
    uint64_t lease = grant(lab, &client, 1000);
    struct wire_large large = retire("a", 100000);
    struct wire_barrier barrier;
    lab_apply(lab, &(struct ask){WIRE_OP_LIMIT_STATE, .amount = 50});
    OK(lab_query(lab, &(struct ask){WIRE_OP_BARRIER}, &barrier, &(uint32_t){0}));
    assert_false(barrier.flags & WIRE_BARRIER_FULL);
    OK(keepalive(lab, &client, lease));
    assert_true(has_large(lab, "a", large));
    OK(put(lab, &client, "b", "x"));
    assert_false(has_large(lab, "a", large));
}

static void their_number_and_their_bytes_are_limited(void **state) {
    struct machine_limits roomy = limits;
    roomy.pieces = 700000;
    open_lab(&roomy, FEATURE_LEVEL_NEWEST);
    struct wire_large first = retire("a", 2000), second = retire("a", 2000);
    for (uint32_t i = 2; i <= WIRE_RETIRED_MAX; i++) (void)retire("a", 1025);
    assert_true(!has_large(lab, "a", first) && has_large(lab, "a", second));
    struct wire_large named = put_large(lab, &client, "a", 2000);
    OK(WITH_RESULTS(lab, &client, {WIRE_ACTION_GET, "a"}, {WIRE_ACTION_DELETE, "a"}));
    first = retire("a", WIRE_LARGE_MAX);
    second = retire("a", WIRE_LARGE_MAX);
    for (uint32_t i = 2; i <= WIRE_RETIRED_BYTES / WIRE_LARGE_MAX; i++) {
        pass(20);
        (void)retire("a", WIRE_LARGE_MAX);
    }
    assert_true(!has_large(lab, "a", first) && has_large(lab, "a", second));
    assert_true(has_large(lab, "a", named));
    pass(WIRE_UPLOAD_IDLE_MS);
    assert_int_equal(lab->machine->retired.pieces + lab->machine->upload_records, 0);
}

SUITE(machine_retired) {
    const struct CMUnitTest tests[] = {
        TEST(a_reader_has_time_for_a_replaced_value),
        TEST(only_a_value_that_a_key_had_is_retired),
        TEST(a_value_stays_for_a_minute_after_a_get),
        TEST(writes_get_their_room_and_the_first_to_end_gives_way),
        TEST(a_pinned_value_stays_until_its_last_reader_has_finished),
        TEST(a_part_of_a_snapshot_has_the_pin_of_an_older_value),
        TEST(the_pin_of_a_dead_client_ends_after_a_minute),
        TEST(a_branch_that_only_reads_pins_nothing),
        TEST(a_commit_gets_all_the_room_that_it_needs),
        TEST(the_parts_of_small_values_get_their_records),
        TEST(they_do_not_count_for_full_disks),
        TEST(their_number_and_their_bytes_are_limited),
    };
    return cmocka_run_group_tests_name("machine_retired", tests, NULL, NULL);
}
