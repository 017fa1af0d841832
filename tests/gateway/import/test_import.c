// The parts of conclave-import that need no server: sorting, the order of events, and room.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <glib.h>

#include "earlier.h"
#include "etcd/events.h"
#include "etcd/order.h"
#include "machine/keys/keys.h"
#include "room.h"

static void events_come_sorted_from_many_runs(void **state) {
    static const uint32_t counts[] = {0, 1, 299, 300, 301, 2000};
    g_autoptr(GRand) random = g_rand_new_with_seed(1);
    for (size_t c = 0; c < G_N_ELEMENTS(counts); c++) {
        struct events *events = events_create(300);
        for (uint32_t i = 0; i < counts[c]; i++)
            events_add(events, (struct event){g_rand_int_range(random, 1, 500), i});
        for (int pass = 0; pass < 2; pass++) {
            uint64_t count = 0, offsets = 0;
            events_rewind(events);
            for (struct event last = {0}, event; events_next(events, &event); last = event) {
                assert_true(event.revision > last.revision ||
                            (event.revision == last.revision && event.offset > last.offset));
                offsets += event.offset;
                count++;
            }
            assert_int_equal(count, counts[c]);
            assert_int_equal(offsets, count * (count - 1) / 2);
        }
        events_free(events);
    }
}

// In etcd, a is created at 2 and changed at 5, and b and c are created at 3.
static int64_t broken_at(uint64_t a_created, uint64_t a_modified, bool a_equal, uint64_t b,
                         uint64_t c_created, uint64_t c_modified) {
    const struct order_event events[] = {{2, 2, 5, {a_created, a_modified, a_equal}},
                                         {3, 3, 3, {b, b, b != 0}},
                                         {3, 3, 3, {c_created, c_modified, c_created != 0}},
                                         {5, 2, 5, {a_created, a_modified, a_equal}}};
    struct order_check order = {0};
    for (size_t i = 0; i < G_N_ELEMENTS(events); i++) (void)order_check_event(&order, &events[i]);
    return order.broken_at;
}

static void an_import_continues_at_the_first_event_out_of_place(void **state) {
    assert_int_equal(broken_at(10, 12, true, 11, 11, 11), 0);
    assert_int_equal(broken_at(10, 13, true, 11, 12, 12), 0); // a revision took two commits
    assert_int_equal(broken_at(0, 0, false, 0, 0, 0), 2);
    assert_int_equal(broken_at(10, 10, true, 11, 0, 0), 3);
    assert_int_equal(broken_at(10, 10, true, 11, 11, 11), 5);
    assert_int_equal(broken_at(10, 12, false, 11, 11, 11), 5);
    assert_int_equal(broken_at(10, 12, true, 10, 10, 10), 3); // not created after a
    assert_int_equal(broken_at(10, 12, true, 9, 11, 11), 3);
    assert_int_equal(broken_at(10, 14, true, 11, 11, 13), 3); // changed only in the cluster
    assert_int_equal(broken_at(10, 11, true, 12, 12, 12), 5);
}

static void a_shortage_names_the_setting(void **state) {
    struct wire_fill fills[WIRE_ALL_FILLS] = {
        [WIRE_FILL_KEYS] = {9, 10}, [WIRE_FILL_PIECES] = {0, 1024}, [WIRE_FILL_LEASES] = {0, 1}};
    struct room_need need = {0};
    room_count_key(&need, 39, 61, 1);
    assert_int_equal(need.pieces, 3);
    assert_null(room_shortage(&need, fills));
    room_count_key(&need, 1, 0, 1);
    g_autofree char *keys = room_shortage(&need, fills);
    assert_string_equal(keys,
                        "[limits] keys is 10, and must be at least 11; 22 leaves room to grow. ");
    need = (struct room_need){.leases = 5000000};
    g_autofree char *leases = room_shortage(&need, fills);
    assert_non_null(strstr(leases, "leases is 1, and must be at least 5000000, but cannot be"));
}

static void room_is_counted_as_the_nodes_count_it(void **state) {
    for (uint32_t name = 1; name <= WIRE_NAME_MAX; name++) {
        for (uint32_t value = 0; value < 4 * WIRE_VALUE_MAX; value += 7) {
            struct room_need need = {0};
            uint32_t pieces = label_pieces(name) + upload_pieces(value);
            if (value > WIRE_VALUE_MAX)
                pieces += text_pieces(name) + text_pieces(sizeof(struct wire_large));
            room_count_key(&need, name, value, 1);
            assert_int_equal(need.pieces, pieces);
        }
    }
}

// `keys` has a letter for each key in the order of the import: a capital if the cluster has it. The
// letter also says when the key was created. A record covers the keys up to `recorded`.
static bool finds_deleted(const char *keys, char recorded) {
    struct earlier earlier = {.records = g_array_new(FALSE, FALSE, sizeof(struct earlier_record))};
    g_array_append_vals(earlier.records, &(struct earlier_record){{"in/", 3}, (uint64_t)recorded},
                        1);
    for (; *keys != 0; keys++)
        earlier_note(&earlier, bytes_of_text("in/key"), (uint64_t)g_ascii_tolower(*keys),
                     g_ascii_isupper(*keys));
    bool found = earlier_has_deleted_keys(&earlier);
    earlier_free(&earlier);
    return found;
}

static void deleted_keys_are_told_from_those_never_imported(void **state) {
    assert_false(finds_deleted("abc", 0));
    assert_false(finds_deleted("CAbd", 0));  // it was interrupted
    assert_false(finds_deleted("AdBc", 0));  // and the source has got a key since
    assert_true(finds_deleted("AbCd", 0));   // and a client has deleted one
    assert_false(finds_deleted("AcB", 'b')); // it was complete, and the source has got a key
    assert_true(finds_deleted("ABc", 'c'));
    assert_true(finds_deleted("abc", 'c'));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_come_sorted_from_many_runs),
        cmocka_unit_test(an_import_continues_at_the_first_event_out_of_place),
        cmocka_unit_test(a_shortage_names_the_setting),
        cmocka_unit_test(room_is_counted_as_the_nodes_count_it),
        cmocka_unit_test(deleted_keys_are_told_from_those_never_imported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
