// The work of looking for room for postponed reads. The budget is replaced by one that is full.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "serve/call.h"

#define READS 100

static unsigned searches; // each of which looks at all connections

bool __wrap_budget_has_room(struct connection *connection, enum direction direction, size_t own);
bool __wrap_budget_has_room(struct connection *connection, enum direction direction, size_t own) {
    searches++;
    return false;
}

// The reads of two identities alternate. The last one wants `last_bytes`, and the others 1 MiB.
static unsigned searches_in_one_retry(size_t last_bytes) {
    const struct server_options options = {.buffer_bytes = 64 * MIB};
    struct server server = {.loop = event_base_new(), .options = &options};
    struct connection connections[] = {{.server = &server, .share = share_open("red")},
                                       {.server = &server, .share = share_open("blue")}};
    struct room_wait waits[READS];
    for (size_t i = 0; i < READS; i++) {
        waits[i] = (struct room_wait){&connections[i % 2], i == READS - 1 ? last_bytes : MIB};
        postponed_add(&waits[i]);
    }
    for (searches = 0; searches == 0;) event_base_loop(server.loop, EVLOOP_ONCE);
    assert_int_equal(server.postponed.length, READS);
    event_free(server.retry);
    event_base_free(server.loop);
    share_close(connections[0].share);
    share_close(connections[1].share);
    return searches;
}

static void each_identity_is_refused_once(void **state) {
    assert_int_equal(searches_in_one_retry(MIB), 2);
}

static void a_much_smaller_read_is_still_tried(void **state) {
    assert_int_equal(searches_in_one_retry(MIB / 4), 3);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_identity_is_refused_once),
        cmocka_unit_test(a_much_smaller_read_is_still_tried),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
