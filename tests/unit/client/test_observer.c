// The observer of an election, when the cluster no longer has some of the events. The test itself
// plays the calls of the library, so that the gap is at the right place.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "handle.h"
#include "seen.h"

static struct {
    conclave_done_fn done; // of the open read
    void *context;
    struct conclave_watch watch;
    bool requires_quorum; // that watch
    void (*on_quorum)(void *context, bool has_answered);
} played;
static conclave_t played_handle = {.standby = &played_handle.own_standby};

// The handle has no background thread.
void background_lock(struct background *background) {
    fail();
}
void background_unlock(struct background *background) {
    fail();
}
bool background_revive(struct background *background) {
    fail();
    return false;
}
bool background_is_own_thread(const struct background *background) {
    fail();
    return false;
}

void handle_tell_quorum(conclave_t *handle, uint64_t id, void (*on_quorum)(void *, bool)) {
    played.on_quorum = on_quorum;
}

enum conclave_status conclave_leader_start(conclave_t *handle, const char *name,
                                           conclave_done_fn done, void *context) {
    played.done = done;
    played.context = context;
    return CONCLAVE_OK;
}

enum conclave_status conclave_watch_open(conclave_t *handle, const struct conclave_watch *watch,
                                         uint64_t *id) {
    played.watch = *watch;
    played.requires_quorum = false;
    *id = 1;
    return CONCLAVE_OK;
}

enum conclave_status conclave_watch_close(conclave_t *handle, uint64_t id) {
    return CONCLAVE_OK;
}

enum conclave_status conclave_watch_require_quorum(conclave_t *handle, uint64_t id) {
    played.requires_quorum = true;
    return CONCLAVE_OK;
}

static void leads(uint64_t index, uint64_t token, const char *value) {
    struct conclave_result result = {.status = token ? CONCLAVE_OK : CONCLAVE_NOT_FOUND,
                                     .index = index,
                                     .token = token,
                                     .value = value,
                                     .value_length = (uint32_t)strlen(value)};
    played.done(played.context, &result);
    assert_int_equal(played.watch.from, index + 1);
}

static void what_a_gap_hid_is_told_afterwards(void **state) {
    struct conclave_observer observer;
    struct seen seen = {0};
    assert_int_equal(conclave_observer_start(&played_handle, "o", &observer, on_change, &seen),
                     CONCLAVE_OK);
    leads(10, 7, "here");
    assert_int_equal(seen.changes, 1);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 20);
    leads(30, 7, "there"); // the same leader with another value
    assert_int_equal(seen.changes, 2);
    assert_string_equal(seen.value, "there");
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 40);
    leads(50, 7, "there"); // no change
    assert_int_equal(seen.changes, 2);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 60);
    leads(70, 7, ""); // an empty value
    assert_int_equal(seen.changes, 3);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 80);
    leads(90, 0, "");
    assert_int_equal(seen.changes, 4);
    assert_int_equal(seen.token, 0);
}

static void silence_ends_only_an_observer_that_requires_a_quorum(void **state) {
    const struct conclave_result silence = {CONCLAVE_TIMEOUT};
    struct conclave_observer observer;
    struct seen seen = {0};
    assert_int_equal(conclave_observer_start(&played_handle, "o", &observer, on_change, &seen),
                     CONCLAVE_OK);
    played.done(played.context, &silence);
    leads(10, 7, "here");
    assert_false(played.requires_quorum);
    conclave_observer_require_quorum(&observer);
    assert_true(played.requires_quorum);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 20);
    leads(30, 7, "here");
    assert_true(played.requires_quorum);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 40);
    assert_int_equal(seen.status, CONCLAVE_OK);
    played.done(played.context, &silence);
    assert_int_equal(seen.status, CONCLAVE_TIMEOUT);
}

static void a_cut_off_observer_names_nobody_and_goes_on(void **state) {
    const struct conclave_result silence = {CONCLAVE_TIMEOUT};
    const struct conclave_event late = {CONCLAVE_GRANTED, .token = 8, .value = ""};
    struct conclave_observer observer;
    struct seen seen = {0};
    assert_int_equal(conclave_observer_start(&played_handle, "o", &observer, on_change, &seen),
                     CONCLAVE_OK);
    leads(10, 7, "here");
    played.on_quorum(played.watch.context, true);
    assert_true(observer.known && seen.changes == 1);
    for (int i = 0; i < 2; i++) played.on_quorum(played.watch.context, false);
    played.watch.on_event(played.watch.context, &late);
    played.on_quorum(played.watch.context, true);
    played.done(played.context, &silence);
    assert_true(!observer.known && seen.changes == 2 && seen.token == 0 && !seen.value[0]);
    leads(20, 7, "here");
    assert_true(observer.known && seen.changes == 3 && seen.token == 7);
    played.watch.on_end(played.watch.context, CONCLAVE_COMPACTED, 30);
    played.done(played.context, &silence);
    assert_true(!observer.known && seen.changes == 4 && seen.status == CONCLAVE_OK);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_gap_hid_is_told_afterwards),
        cmocka_unit_test(silence_ends_only_an_observer_that_requires_a_quorum),
        cmocka_unit_test(a_cut_off_observer_names_nobody_and_goes_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
