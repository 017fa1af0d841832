// The revision of a list, and watches that begin with the present keys, with real nodes.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

struct story {
    char text[256]; // "what name version;" for each event
    unsigned events;
    conclave_t *other;                  // changes keys during the first event
    struct conclave_follower *stopping; // is stopped during the first event
};

static void put_page(conclave_t *handle, const char *name) { // each key fills an answer
    static const char value[CONCLAVE_VALUE_MAX];
    ok(conclave_key_put(handle, name, strlen(name), value, sizeof value, NULL, NULL));
}

static void on_event(void *context, const struct conclave_event *event) {
    struct story *story = context;
    size_t used = strlen(story->text);
    snprintf(story->text + used, sizeof story->text - used, "%s %s %u;",
             conclave_what_name(event->what), event->name, (unsigned)event->version);
    if (story->events++ > 0) return;
    if (story->stopping) assert_false(conclave_follower_stop(story->stopping));
    if (!story->other) return;
    put_page(story->other, "m/a"); // already read
    put_page(story->other, "m/b"); // not read yet
    put_page(story->other, "m/b");
}

static void follow(conclave_t *handle, const char *name, bool prefix,
                   struct conclave_follower *follower, struct story *story) {
    ok(conclave_follower_start(handle, CONCLAVE_SPACE_KEY, name, prefix, follower, on_event, NULL,
                               story));
}

static void changes_between_pages_are_reported_once(void **state) {
    conclave_t *handle = live_open();
    struct story story = {.other = live_open()};
    struct conclave_follower follower;
    put_page(handle, "m/c");
    put_page(handle, "m/b");
    put_page(handle, "m/a");
    follow(handle, "m/", true, &follower, &story);
    soon(handle, !follower.reading);
    ok(conclave_key_delete(handle, "m/c", 3, NULL, NULL));
    soon(handle, strstr(story.text, "deleted"));
    assert_string_equal(story.text,
                        "put m/a 1;put m/c 1;put m/a 2;put m/b 2;put m/b 3;deleted m/c 1;");
    assert_true(conclave_follower_stop(&follower));
    conclave_close(story.other);
    conclave_close(handle);
}

static void a_name_is_not_a_prefix(void **state) {
    conclave_t *handle = live_open();
    struct story there = {0}, absent = {0};
    struct conclave_follower followers[2];
    put_page(handle, "one");
    put_page(handle, "one more");
    follow(handle, "one", false, &followers[0], &there);
    follow(handle, "on", false, &followers[1], &absent);
    soon(handle, !followers[0].reading && !followers[1].reading);
    put_page(handle, "on");
    soon(handle, absent.events);
    assert_string_equal(there.text, "put one 1;");
    assert_string_equal(absent.text, "put on 1;");
    conclave_close(handle);
}

static void a_callback_can_stop_the_follower(void **state) {
    conclave_t *handle = live_open();
    struct conclave_follower follower;
    struct story story = {.stopping = &follower};
    ok(conclave_add(handle, "s/a", 1, NULL));
    ok(conclave_add(handle, "s/b", 1, NULL));
    follow(handle, "s/", true, &follower, &story);
    soon(handle, !follower.reading);
    assert_string_equal(story.text, "put s/a 1;");
    assert_int_equal(follower.watch, 0);
    is(CONCLAVE_BAD_REQUEST, conclave_follower_start(handle, CONCLAVE_SPACE_LOCK, "s/", true,
                                                     &follower, on_event, NULL, &story));
    conclave_close(handle);
}

static void a_list_has_the_revision_of_its_read(void **state) {
    conclave_t *handle = live_open();
    struct conclave_written before, after;
    const struct conclave_result *page;
    ok(conclave_key_put(handle, "other", 5, "", 0, NULL, &before));
    ok(conclave_keys_list(handle, &(struct conclave_list_options){CONCLAVE_NAMED("empty/")},
                          &page));
    ok(conclave_key_put(handle, "other", 5, "", 0, NULL, &after));
    assert_in_range(page->index, before.revision, after.revision - 1);
    conclave_free(page);
    conclave_close(handle);
}

SUITE(client_follower) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_between_pages_are_reported_once),
        cmocka_unit_test(a_name_is_not_a_prefix),
        cmocka_unit_test(a_callback_can_stop_the_follower),
        cmocka_unit_test(a_list_has_the_revision_of_its_read),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
