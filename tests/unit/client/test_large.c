// Keys with real nodes: large values, ranges, TTLs, and names with any bytes.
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

static char value[CONCLAVE_LARGE_MAX];

static const struct conclave_result *transact(conclave_t *c, const struct conclave_step *steps,
                                              size_t count) {
    const struct conclave_result *result;
    ok(conclave_transact(c, steps, count, &result));
    assert_true(result->succeeded);
    return result;
}

static uint64_t commit(conclave_t *c, struct conclave_step step) {
    const struct conclave_result *result = transact(c, &step, 1);
    uint64_t revision = result->revision;
    conclave_free(result);
    return revision;
}

// Returns the number of keys that have changed.
static uint64_t commit_all(conclave_t *c, const struct conclave_step *steps, size_t count) {
    const struct conclave_result *result = transact(c, steps, count);
    uint64_t changed = result->count;
    conclave_free(result);
    return changed;
}

static void the_longest_value_is_written_and_read(void **state) {
    conclave_t *c = live_open();
    const struct conclave_entry *key;
    uint64_t revision = commit(c, PUT("a\0b", CONCLAVE_LARGE_MAX, .tag = 3));
    ok(conclave_key_get(c, "a\0b", 3, CONCLAVE_READ_DEADLINE, &key));
    assert_int_equal(key->value_length, CONCLAVE_LARGE_MAX);
    assert_memory_equal(key->value, value, CONCLAVE_LARGE_MAX);
    assert_int_equal(key->modified, revision);
    assert_int_equal(key->tag, 3);
    conclave_free(key);
    ok(conclave_key_get(c, "a\0b", 3, CONCLAVE_READ_NO_LARGE, &key));
    assert_null(key->value);
    assert_int_equal(key->value_length, CONCLAVE_LARGE_MAX);
    conclave_free(key);
    is(CONCLAVE_NOT_FOUND, conclave_key_get(c, "a", 1, 0, &key));
    commit(c, PUT("a\0b", 5));
    ok(conclave_key_get(c, "a\0b", 3, 0, &key));
    assert_int_equal(key->value_length, 5);
    assert_memory_equal(key->value, value, 5);
    assert_int_equal(((const char *)key->value)[5], 0);
    conclave_free(key);

    const struct conclave_request small_get = {
        .operation = CONCLAVE_OP_GET, NAME("a"), .space = CONCLAVE_SPACE_KEY};
    enum conclave_status status = CONCLAVE_QUEUED;
    commit(c, PUT("a", BYTES));
    ok(conclave_call(c, &small_get, live_note_status, &status));
    soon(c, status != CONCLAVE_QUEUED);
    is(CONCLAVE_TOO_LARGE, status);
    conclave_close(c);
}

static void check_whole_value(void *version, const struct conclave_result *result) {
    ok(result->status);
    const struct conclave_entry *key = result->entries;
    assert_int_equal(key->value_length, key->version == 2 ? BYTES : 10 * BYTES);
    assert_memory_equal(key->value, value + key->version - 1, key->value_length);
    *(uint64_t *)version = key->version;
}

static void a_read_starts_again_if_the_key_changes(void **state) {
    conclave_t *c = live_open(), *other = live_open();
    uint64_t version = 0;
    commit(c, PUT("again", 10 * BYTES));
    uint64_t sent = live_counter(c, "requests_sent");
    ok(live_get_start(c, "again", check_whole_value, &version));
    while (live_counter(c, "requests_sent") < sent + 4) conclave_process(c); // it asks for parts
    struct conclave_step step = PUT("again", BYTES);
    step.value = value + 1;
    commit(other, step);
    soon(c, version);
    conclave_close(other);
    conclave_close(c);
}

static void a_scan_has_lengths_tags_and_deadlines(void **state) {
    conclave_t *c = live_open();
    char end[CONCLAVE_NAME_MAX];
    const struct conclave_result *result;
    const struct conclave_step steps[] = {PUT("s\xff\0", 2, .ttl_ms = 600000),
                                          PUT("s\xff\xff", BYTES, .tag = 7), PUT("t", 0)};
    uint64_t now_ms = 0;
    assert_int_equal(commit_all(c, steps, 3), 3);
    const struct conclave_list_options range = {NAME("s\xff"), .end = end,
                                                .end_length = conclave_prefix_end("s\xff", 2, end),
                                                .flags = CONCLAVE_READ_NO_LARGE};
    ok(conclave_keys_list(c, &range, &result));
    ok(conclave_time(c, &now_ms));
    assert_int_equal(result->listed, 2);
    const struct conclave_entry *entries = result->entries;
    assert_memory_equal(entries[0].name, "s\xff\0", 4);
    assert_int_equal(entries[0].name_length, 3);
    assert_int_equal(entries[0].lease, 0);
    assert_in_range(entries[0].deadline_ms - now_ms, 500000, 601000);
    assert_null(entries[1].value);
    assert_int_equal(entries[1].value_length, BYTES);
    assert_int_equal(entries[1].tag, 7);
    conclave_free(result);

    const struct conclave_step guarded[] = {{.kind = CONCLAVE_IF_VERSION, NAME("t"), .version = 1},
                                            {.kind = CONCLAVE_IF_VERSION, NAME("u")},
                                            {.kind = CONCLAVE_DO_DELETE_RANGE,
                                             NAME("s\xff"),
                                             .value = end,
                                             .value_length = range.end_length}};
    commit(c, PUT("u", 0));
    ok(conclave_transact(c, guarded, 3, &result));
    assert_false(result->succeeded);
    assert_int_equal(result->step, 1);
    conclave_free(result);
    assert_int_equal(commit_all(c, guarded + 2, 1), 2);
    conclave_close(c);
}

static void an_empty_text_deletes_nothing(void **state) {
    conclave_t *c = live_open();
    const struct conclave_step refused[] = {
        {CONCLAVE_DO_DELETE_PREFIX, NAME("")},
        {CONCLAVE_DO_DELETE_PREFIX, CONCLAVE_STEP_ELSE},
        {CONCLAVE_DO_DELETE_RANGE, NAME(""), .value = ""},
        {CONCLAVE_DO_DELETE_ALL, NAME("a")},
    };
    const struct conclave_result *result;
    commit(c, PUT("a", 0));
    (void)commit_all(c, &(struct conclave_step){CONCLAVE_DO_DELETE_ALL}, 1);
    (void)commit_all(c, (struct conclave_step[]){PUT("a", 0), PUT("m", 0), PUT("z", 0)}, 3);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(conclave_transact(c, &refused[i], 1, &result), CONCLAVE_BAD_REQUEST);
    const struct conclave_step allowed[] = {
        {CONCLAVE_DO_DELETE_RANGE, .value = "b", .value_length = 1},
        {CONCLAVE_DO_DELETE_RANGE, NAME("n")},
        {CONCLAVE_DO_DELETE_ALL},
    };
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        assert_int_equal(commit_all(c, &allowed[i], 1), 1);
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

static void watch_keys(conclave_t *c, struct conclave_keys_watch_options watch,
                       struct story *story) {
    watch.prefix = true;
    watch.on_event = on_event;
    watch.on_end = on_end;
    watch.context = story;
    ok(conclave_keys_watch(c, &watch, &story->id));
}

static void a_watch_has_large_values_that_were_replaced_long_ago(void **state) {
    conclave_t *c = live_open();
    struct story story = {0}, unread = {0};
    uint64_t from = commit(c, PUT("w\0/a", 1));
    commit(c, PUT("w\0/a", BYTES));
    commit(c, PUT("w\0/a", BYTES + 1));
    commit(c, PUT("w\0/a", BYTES - 1));
    commit(c, PUT("w\0/b", 2, .ttl_ms = 1));
    struct conclave_keys_watch_options watch = {NAME("w\0"), .from = from};
    watch_keys(c, watch, &story);
    watch.flags = CONCLAVE_READ_NO_LARGE;
    watch_keys(c, watch, &unread);
    soon(c, strstr(story.text, "ended") && strstr(unread.text, "ended"));
    assert_string_equal(story.text, "put w?/a 1;put w?/a 50001;put w?/a 50002;put w?/a 50000;"
                                    "put w?/b 2;ended w?/b 0;");
    assert_string_equal(unread.text, "put w?/a 1;put_unread w?/a 50001;put_unread w?/a 50002;"
                                     "put_unread w?/a 50000;put w?/b 2;ended w?/b 0;");
    conclave_close(c);
    assert_int_equal(story.end, CONCLAVE_CLOSED);
}

// The watch can gather only one of the values, so it fetches the others.
static void several_large_values_of_one_revision_stay_in_order(void **state) {
    conclave_t *c = live_open();
    struct story story = {0};
    const struct conclave_step steps[] = {PUT("v/1", 3000), PUT("v/2", 4000), PUT("v/3", 3),
                                          PUT("v/4", 5000), PUT("v/5", 6000)};
    uint64_t from = commit(c, PUT("other", 0));
    commit_all(c, steps, 5);
    commit(c, PUT("v/4", 4));
    watch_keys(c, (struct conclave_keys_watch_options){NAME("v/"), .from = from}, &story);
    soon(c, strstr(story.text, "v/4 4;"));
    assert_string_equal(story.text, "put v/1 3000;put v/2 4000;put v/3 3;put v/4 5000;"
                                    "put v/5 6000;put v/4 4;");
    conclave_close(c);
}

static void a_watch_begins_with_the_present_keys_of_any_size(void **state) {
    conclave_t *c = live_open();
    struct story story = {0}, unread = {0}, closing = {.closes = c};
    const struct conclave_keys_watch_options present = {NAME("p/"), .present = true};
    const struct conclave_step steps[] = {PUT("p/", 2000), PUT("p/\0", 1000), PUT("p/\0\0", 1000),
                                          PUT("p/a", BYTES), PUT("p/b", 3000)};
    commit_all(c, steps, 5);
    watch_keys(c, present, &story);
    soon(c, strstr(story.text, "p/b"));
    commit(c, PUT("p/c", 1));
    soon(c, strstr(story.text, "p/c"));
    assert_string_equal(story.text, "put p/ 2000;put p/? 1000;put p/?? 1000;put p/a 50001;"
                                    "put p/b 3000;put p/c 1;");
    ok(conclave_watch_close(c, story.id));

    struct conclave_keys_watch_options only_small = present;
    only_small.flags = CONCLAVE_READ_NO_LARGE;
    watch_keys(c, only_small, &unread);
    soon(c, strstr(unread.text, "p/c"));
    assert_string_equal(unread.text, "put_unread p/ 2000;put p/? 1000;put p/?? 1000;"
                                     "put_unread p/a 50001;put_unread p/b 3000;put p/c 1;");
    ok(conclave_watch_close(c, unread.id));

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
    commit_all(c, steps, 4);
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

static void a_transaction_refuses_the_steps_of_later_releases(void **state) {
    conclave_t *c = live_open();
    const struct conclave_step later[] = {
        {CONCLAVE_DO_ADD + 1, CONCLAVE_NAMED("k")},
        {CONCLAVE_DO_PUT, 64, CONCLAVE_NAMED("k")},
        {CONCLAVE_IF_VERSION, CONCLAVE_NAMED("k"), .relation = CONCLAVE_GREATER + 1}};
    for (size_t i = 0; i < sizeof later / sizeof *later; i++)
        is(CONCLAVE_BAD_REQUEST, conclave_transact_start(c, &later[i], 1, NULL, NULL));
    conclave_close(c);
}

static void a_lease_can_last_for_years(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = 0, ttl_ms = 0;
    const struct conclave_lease_options longest = {.ttl_ms = CONCLAVE_LONG_TTL_MS_MAX};
    ok(conclave_lease_grant_with(c, &longest, &lease));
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
        cmocka_unit_test(an_empty_text_deletes_nothing),
        cmocka_unit_test(ranges_end_behind_the_longest_and_the_highest_names),
        cmocka_unit_test(a_watch_has_large_values_that_were_replaced_long_ago),
        cmocka_unit_test(several_large_values_of_one_revision_stay_in_order),
        cmocka_unit_test(a_watch_begins_with_the_present_keys_of_any_size),
        cmocka_unit_test(a_follower_passes_zero_bytes_and_deadlines_but_ends_at_a_large_value),
        cmocka_unit_test(recipes_wait_beside_large_values),
        cmocka_unit_test(a_transaction_refuses_the_steps_of_later_releases),
        cmocka_unit_test(a_lease_can_last_for_years),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (char)(i * 31 + i / 1021);
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
