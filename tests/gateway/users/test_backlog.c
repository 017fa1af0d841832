// The backlog of an upstream, with an engine that reaches no node. So requests end only by their
// time.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "commit/backlog.h"

#define TIMEOUT_NS SECOND_NS

static uint64_t clock_ns;
static struct keyspace keyspace;
static struct upstream upstream_;
static GString *ended; // the names of the requests, in their order
static uint16_t last_status;

static uint64_t now_ns(void *context) {
    return clock_ns;
}

static void on_done(void *name, const struct engine_result *result) {
    g_string_append_c(ended, (char)GPOINTER_TO_INT(name));
    last_status = result->status;
}

// The engine has one place.
static int set_up(void **state) {
    const struct engine_options options = {.endpoints = {1},
                                           .endpoint_count = 1,
                                           .cluster = 1,
                                           .groups = 1,
                                           .timeout_ns = TIMEOUT_NS,
                                           .operations = 1,
                                           .allocate = malloc,
                                           .release = free};
    size_t bytes = ROUND_UP(engine_bytes(&options), 64);
    *state = memset(aligned_alloc(64, bytes), 0, bytes);
    clock_ns = SECOND_NS;
    keyspace = (struct keyspace){.timeout_ns = TIMEOUT_NS, .now_ns = now_ns};
    upstream_ = (struct upstream){.keyspace = &keyspace,
                                  .engine = engine_create(*state, &options, clock_ns)};
    ended = g_string_new("");
    return 0;
}

static int tear_down(void **state) {
    engine_close(upstream_.engine);
    backlog_flush(&upstream_);
    assert_int_equal(upstream_.backlog.length, 0);
    g_string_free(ended, true);
    free(*state);
    return 0;
}

// In the engine, it ends after a millisecond.
static uint16_t start(char name, bool urgent) {
    const struct engine_call call = {
        .op = WIRE_OP_LEASE_REVOKE, .lease = 1, .urgent = urgent, .timeout_ns = MS_NS};
    return backlog_call(&upstream_, &call, on_done, GINT_TO_POINTER(name));
}

static void pass(uint64_t time_ns) {
    engine_tick(upstream_.engine, clock_ns += time_ns);
    backlog_flush(&upstream_);
}

static void requests_start_in_their_order_after_urgent_ones(void **state) {
    for (const char *name = "abUc"; *name != 0; name++)
        assert_int_equal(start(*name, *name == 'U'), WIRE_OK);
    engine_tick(upstream_.engine, clock_ns += 10 * MS_NS);
    assert_int_equal(start('d', false), WIRE_OK); // the free place is not for this one
    for (unsigned i = 0; i < 5; i++) pass(10 * MS_NS);
    assert_string_equal(ended->str, "aUbcd");
}

static void a_request_waits_only_for_the_timeout(void **state) {
    for (const char *name = "abc"; *name != 0; name++) start(*name, false);
    pass(TIMEOUT_NS);
    assert_string_equal(ended->str, "abc");
    assert_int_equal(last_status, ENGINE_TIMEOUT);
}

static void a_full_backlog_takes_only_urgent_requests(void **state) {
    for (unsigned i = 0; i <= BACKLOG_MAX; i++) assert_int_equal(start('a', false), WIRE_OK);
    assert_int_equal(start('b', false), ENGINE_LIMIT);
    assert_int_equal(start('U', true), WIRE_OK);
    engine_close(upstream_.engine);
    backlog_flush(&upstream_);
    assert_int_equal(ended->len, BACKLOG_MAX + 2);
    assert_int_equal(last_status, ENGINE_CLOSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(requests_start_in_their_order_after_urgent_ones),
        TEST(a_request_waits_only_for_the_timeout),
        TEST(a_full_backlog_takes_only_urgent_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
