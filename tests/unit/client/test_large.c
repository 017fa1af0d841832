// The commits and reads of conclave/compat.h with real nodes: large values, ranges, TTLs, and names
// with any bytes.
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

#define NAME(text) .name = text, .name_length = sizeof text - 1
#define PUT(text, length, ...)                                                                     \
    ((struct conclave_step){                                                                       \
        .kind = CONCLAVE_DO_PUT, NAME(text), .value = value, .value_length = length, __VA_ARGS__})
#define BYTES 50001u

static char value[CONCLAVE_LARGE_MAX], buffer[CONCLAVE_BUFFER_BYTES];

static uint64_t commit(conclave_t *c, struct conclave_step step) {
    uint64_t revision = 0;
    ok(conclave_commit(c, &step, 1, &revision, NULL));
    return revision;
}

static void the_longest_value_is_written_and_read(void **state) {
    conclave_t *c = live_open();
    struct conclave_entry entry;
    struct conclave_key key;
    uint64_t revision = commit(c, PUT("a\0b", CONCLAVE_LARGE_MAX, .tag = 3));
    ok(conclave_read(c, "a\0b", 3, buffer, sizeof buffer, &entry));
    assert_memory_equal(entry.value, value, CONCLAVE_LARGE_MAX);
    assert_int_equal(entry.modified, revision);
    assert_int_equal(entry.tag, 3);
    is(CONCLAVE_TOO_LARGE, conclave_read(c, "a\0b", 3, buffer, CONCLAVE_LARGE_MAX, &entry));
    assert_int_equal(entry.value_length, CONCLAVE_LARGE_MAX);
    is(CONCLAVE_NOT_FOUND, conclave_read(c, "a", 1, buffer, sizeof buffer, &entry));
    commit(c, PUT("a\0b", 5));
    ok(conclave_read(c, "a\0b", 3, buffer, 6, &entry));
    assert_memory_equal(buffer, value, 5);
    assert_int_equal(buffer[5], 0);
    commit(c, PUT("a", BYTES));
    is(CONCLAVE_TOO_LARGE, conclave_get(c, "a", &key, buffer, sizeof buffer));
    conclave_close(c);
}

static void note_entry(void *context, const struct conclave_result *result) {
    ok(result->status);
    *(struct conclave_entry *)context = *result->entries;
}

static void a_read_starts_again_if_the_key_changes(void **state) {
    conclave_t *c = live_open(), *other = live_open();
    struct conclave_entry entry = {0};
    commit(c, PUT("again", 10 * BYTES));
    memset(buffer, 0, sizeof buffer);
    ok(conclave_read_start(c, "again", 5, buffer, sizeof buffer, note_entry, &entry));
    while (buffer[1] == 0) conclave_process(c);
    struct conclave_step step = PUT("again", BYTES);
    step.value = value + 1;
    commit(other, step);
    soon(c, entry.version);
    assert_int_equal(entry.value_length, entry.version == 2 ? BYTES : 10 * BYTES);
    assert_memory_equal(buffer, value + entry.version - 1, entry.value_length);
    conclave_close(other);
    conclave_close(c);
}

static void a_scan_has_lengths_tags_and_deadlines(void **state) {
    conclave_t *c = live_open();
    char end[CONCLAVE_NAME_MAX], room[CONCLAVE_ROOM_BYTES];
    struct conclave_entry entries[CONCLAVE_LIST_MAX];
    const struct conclave_step steps[] = {PUT("s\xff\0", 2, .ttl_ms = 600000),
                                          PUT("s\xff\xff", BYTES, .tag = 7), PUT("t", 0)};
    uint64_t count = 0, now_ms = 0;
    uint32_t listed = 0;
    ok(conclave_commit(c, steps, 3, NULL, &count));
    assert_int_equal(count, 3);
    struct conclave_scan scan = {.from = "s\xff",
                                 .from_length = 2,
                                 .to = end,
                                 .to_length = conclave_prefix_end("s\xff", 2, end)};
    ok(conclave_scan_run(c, &scan, entries, room, sizeof room, &listed, &count, NULL));
    ok(conclave_time(c, &now_ms));
    assert_int_equal(listed, 2);
    assert_memory_equal(entries[0].name, "s\xff\0", 4);
    assert_int_equal(entries[0].name_length, 3);
    assert_int_equal(entries[0].lease, 0);
    assert_in_range(entries[0].deadline_ms - now_ms, 500000, 601000);
    assert_null(entries[1].value);
    assert_int_equal(entries[1].value_length, BYTES);
    assert_int_equal(entries[1].tag, 7);

    const struct conclave_step guarded[] = {{.kind = CONCLAVE_IF_VERSION, NAME("t"), .version = 1},
                                            {.kind = CONCLAVE_IF_VERSION, NAME("u")},
                                            {.kind = CONCLAVE_DO_DELETE_RANGE,
                                             NAME("s\xff"),
                                             .value = end,
                                             .value_length = scan.to_length}};
    commit(c, PUT("u", 0));
    is(CONCLAVE_CONFLICT, conclave_commit(c, guarded, 3, NULL, &count));
    assert_int_equal(count, 1);
    ok(conclave_commit(c, guarded + 2, 1, NULL, &count));
    assert_int_equal(count, 2);
    conclave_close(c);
}

static void ranges_end_behind_the_longest_and_the_highest_names(void **state) {
    char name[CONCLAVE_NAME_MAX], end[CONCLAVE_NAME_MAX];
    memset(name, 0xff, sizeof name);
    assert_int_equal(conclave_prefix_end(name, 3, end), 0);
    assert_int_equal(conclave_name_end(name, 3, end), 4);
    assert_int_equal(conclave_name_end(name, sizeof name, end), 0);
    name[1] = 'a';
    assert_int_equal(conclave_name_end(name, sizeof name, end), 2);
    assert_memory_equal(end,
                        "\xff"
                        "b",
                        2);
}

// ---------------------------------------------------------------- watches

struct story {
    char text[512]; // "what name length;" for each event, with ? for a zero byte
    enum conclave_status end;
    conclave_t *closes; // this handle closes `id` at the first event
    uint64_t id;
};

static void on_event(void *context, const struct conclave_event *event) {
    struct story *story = context;
    char name[CONCLAVE_NAME_MAX + 1] = "";
    for (uint32_t i = 0; i < event->name_length; i++)
        name[i] = event->name[i] ? event->name[i] : '?';
    size_t used = strlen(story->text);
    snprintf(story->text + used, sizeof story->text - used, "%s %s %u;",
             conclave_what_name(event->what), name, event->value_length + event->unread_length);
    assert_memory_equal(event->value, value, event->value_length);
    assert_int_equal(((const char *)event->value)[event->value_length], 0);
    assert_int_equal(event->lease, 0);
    if (story->closes) ok(conclave_watch_close(story->closes, story->id));
}

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    ((struct story *)context)->end = status;
}

static void watch_keys(conclave_t *c, struct conclave_key_watch watch, struct story *story) {
    watch.prefix = true;
    watch.buffer = buffer;
    watch.on_event = on_event;
    watch.on_end = on_end;
    watch.context = story;
    ok(conclave_key_watch_open(c, &watch, &story->id));
}

static void a_watch_has_large_values_that_were_replaced_long_ago(void **state) {
    conclave_t *c = live_open();
    struct story story = {0};
    uint64_t from = commit(c, PUT("w\0/a", 1));
    commit(c, PUT("w\0/a", BYTES));
    commit(c, PUT("w\0/a", BYTES + 1));
    commit(c, PUT("w\0/a", BYTES - 1));
    commit(c, PUT("w\0/b", 2, .ttl_ms = 1));
    watch_keys(c, (struct conclave_key_watch){NAME("w\0"), .from = from, .buffer_bytes = BYTES + 1},
               &story);
    soon(c, strstr(story.text, "ended"));
    assert_string_equal(story.text,
                        "put w?/a 1;put w?/a 50001;put_unread w?/a 50002;put w?/a 50000;"
                        "put w?/b 2;ended w?/b 0;");
    conclave_close(c);
    assert_int_equal(story.end, CONCLAVE_CLOSED);
}

// The buffer can gather only one of the values, so the watch fetches the others.
static void several_large_values_of_one_revision_stay_in_order(void **state) {
    conclave_t *c = live_open();
    struct story story = {0};
    const struct conclave_step steps[] = {PUT("v/1", 3000), PUT("v/2", 4000), PUT("v/3", 3),
                                          PUT("v/4", 5000), PUT("v/5", 6000)};
    uint64_t from = commit(c, PUT("other", 0));
    ok(conclave_commit(c, steps, 5, NULL, NULL));
    commit(c, PUT("v/4", 4));
    watch_keys(c, (struct conclave_key_watch){NAME("v/"), .from = from, .buffer_bytes = BYTES},
               &story);
    soon(c, strstr(story.text, "v/4 4;"));
    assert_string_equal(story.text, "put v/1 3000;put v/2 4000;put v/3 3;put v/4 5000;"
                                    "put v/5 6000;put v/4 4;");
    conclave_close(c);
}

static void a_watch_begins_with_the_present_keys_of_any_size(void **state) {
    conclave_t *c = live_open();
    struct story story = {0}, closing = {.closes = c};
    const struct conclave_key_watch present = {NAME("p/"), .present = true, .buffer_bytes = BYTES};
    const struct conclave_step steps[] = {PUT("p/", 2000), PUT("p/\0", 1000), PUT("p/\0\0", 1000),
                                          PUT("p/a", BYTES), PUT("p/b", 3000)};
    ok(conclave_commit(c, steps, 5, NULL, NULL));
    watch_keys(c, present, &story);
    soon(c, strstr(story.text, "p/b"));
    commit(c, PUT("p/c", 1));
    soon(c, strstr(story.text, "p/c"));
    assert_string_equal(story.text, "put p/ 2000;put p/? 1000;put p/?? 1000;put_unread p/a 50001;"
                                    "put p/b 3000;put p/c 1;");
    ok(conclave_watch_close(c, story.id));

    watch_keys(c, present, &closing);
    ok(conclave_watch_close(c, closing.id)); // while it waits for its first page
    is(CONCLAVE_NOT_FOUND, conclave_watch_close(c, closing.id));
    watch_keys(c, present, &closing);
    soon(c, closing.text[0]);
    commit(c, PUT("p/d", 1));
    conclave_close(c);
    assert_string_equal(closing.text, "put p/ 2000;");
    assert_int_equal(closing.end, CONCLAVE_OK);
}

static void a_follower_passes_zero_bytes_and_deadlines_but_ends_at_a_large_value(void **state) {
    conclave_t *c = live_open();
    struct story story = {0}, single = {0};
    struct conclave_follower follower, of_one;
    const struct conclave_step steps[] = {PUT("f/\0a", 900), PUT("f/\0b", 900, .ttl_ms = 600000),
                                          PUT("f/c", 900), PUT("gg", BYTES)};
    ok(conclave_commit(c, steps, 4, NULL, NULL));
    ok(conclave_follower_start(c, CONCLAVE_SPACE_KEY, "f/", true, &follower, on_event, on_end,
                               &story));
    ok(conclave_follower_start(c, CONCLAVE_SPACE_KEY, "g", false, &of_one, on_event, on_end,
                               &single));
    soon(c, !follower.reading && !of_one.reading);
    commit(c, PUT("f/d", 1, .ttl_ms = 600000));
    commit(c, PUT("f/e", BYTES));
    soon(c, story.end);
    assert_string_equal(story.text, "put f/?a 900;put f/?b 900;put f/c 900;put f/d 1;");
    assert_int_equal(story.end, CONCLAVE_TOO_LARGE);
    assert_int_equal(single.end, CONCLAVE_OK);
    assert_true(conclave_follower_stop(&of_one));
    ok(conclave_follower_start(c, CONCLAVE_SPACE_KEY, "f/e", false, &of_one, on_event, on_end,
                               &single));
    soon(c, single.end);
    assert_int_equal(single.end, CONCLAVE_TOO_LARGE);
    conclave_close(c);
}

static void *fill_group(void *context) {
    conclave_t *c = live_open();
    commit(c, PUT("group/a", BYTES));
    commit(c, PUT("group/\0", BYTES));
    conclave_close(c);
    return NULL;
}

static void recipes_wait_beside_large_values(void **state) {
    conclave_t *c = live_open();
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, fill_group, NULL), 0);
    ok(conclave_group_wait(c, "group", 2, 10000, NULL));
    assert_int_equal(pthread_join(thread, NULL), 0);
    is(CONCLAVE_WAIT_TIMEOUT, conclave_barrier_wait(c, "group/a", 0));
    is(CONCLAVE_MISMATCH, conclave_latch_wait(c, "group/a", 0));
    static const char large[CONCLAVE_VALUE_MAX + 1];
    is(CONCLAVE_TOO_LARGE,
       conclave_group_join(c, "group", "b", large, sizeof large, live_lease(c, 60000)));
    conclave_close(c);
}

static void a_commit_refuses_the_steps_of_later_releases(void **state) {
    conclave_t *c = live_open();
    const struct conclave_step later[] = {
        {CONCLAVE_DO_ADD, CONCLAVE_NAMED("k")},
        {CONCLAVE_IF_VERSION, CONCLAVE_NAMED("k"), .relation = CONCLAVE_LESS}};
    for (size_t i = 0; i < 2; i++)
        is(CONCLAVE_BAD_REQUEST, conclave_commit_start(c, &later[i], 1, NULL, NULL));
    conclave_close(c);
}

static void a_lease_can_last_for_years(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = 0, ttl_ms = 0;
    ok(conclave_lease_grant(c, CONCLAVE_LONG_TTL_MS_MAX, &lease));
    ok(conclave_lease_adopt(c, lease, &(struct conclave_lease_options){0}, &ttl_ms));
    assert_int_equal(ttl_ms, CONCLAVE_LONG_TTL_MS_MAX);
    assert_true(conclave_lease_remaining_ms(c, lease) > CONCLAVE_LONG_TTL_MS_MAX / 2);
    conclave_close(c);
}

SUITE(client_large) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_value_is_written_and_read),
        cmocka_unit_test(a_read_starts_again_if_the_key_changes),
        cmocka_unit_test(a_scan_has_lengths_tags_and_deadlines),
        cmocka_unit_test(ranges_end_behind_the_longest_and_the_highest_names),
        cmocka_unit_test(a_watch_has_large_values_that_were_replaced_long_ago),
        cmocka_unit_test(several_large_values_of_one_revision_stay_in_order),
        cmocka_unit_test(a_watch_begins_with_the_present_keys_of_any_size),
        cmocka_unit_test(a_follower_passes_zero_bytes_and_deadlines_but_ends_at_a_large_value),
        cmocka_unit_test(recipes_wait_beside_large_values),
        cmocka_unit_test(a_commit_refuses_the_steps_of_later_releases),
        cmocka_unit_test(a_lease_can_last_for_years),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (char)(i * 31 + i / 1021);
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
