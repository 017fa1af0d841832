// conclave_call() with real nodes: each operation once, and requests that it must refuse.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

static struct {
    bool told;
    struct conclave_result result;                                   // only its numbers are valid
    char name[CONCLAVE_NAME_MAX + 1], value[CONCLAVE_VALUE_MAX + 1]; // or those of the first key
} last;

static void note_result(void *context, const struct conclave_result *result) {
    bool key = result->entries && result->listed;
    const char *name = key ? result->entries->name : result->name;
    const char *value = key ? result->entries->value : result->value;
    assert_ptr_equal(context, &last);
    last.told = true;
    last.result = *result;
    (void)snprintf(last.name, sizeof last.name, "%s", name ? name : "");
    (void)snprintf(last.value, sizeof last.value, "%s", value ? value : "");
}

static enum conclave_status call(conclave_t *handle, const struct conclave_request *request) {
    last.told = false;
    enum conclave_status status = conclave_call(handle, request, note_result, &last);
    assert_false(last.told);
    if (status != CONCLAVE_OK) return status;
    soon(handle, last.told);
    return last.result.status;
}
#define CALL(handle, op, ...)                                                                      \
    call(handle, &(struct conclave_request){.operation = CONCLAVE_OP_##op, __VA_ARGS__})
// No zero follows these texts.
#define NAME(text)  .name = text "#", .name_length = sizeof text - 1
#define VALUE(text) .value = text "#", .value_length = sizeof text - 1

static void keys_are_written_and_read(void **state) {
    conclave_t *c = live_open();
    ok(CALL(c, PUT, NAME("k/a"), VALUE("one")));
    assert_string_equal(last.name, "k/a");
    is(CONCLAVE_CONFLICT, CALL(c, PUT, NAME("k/a"), .mode = CONCLAVE_PUT_CREATE));
    is(CONCLAVE_CONFLICT, CALL(c, PUT, NAME("k/a"), .version = 7));
    ok(CALL(c, GET, NAME("k/a"), .space = CONCLAVE_SPACE_KEY));
    assert_string_equal(last.value, "one");
    ok(CALL(c, ADD, NAME("k/b"), .addend = -3));
    assert_int_equal(last.result.sum, -3);
    ok(CALL(c, RAISE, NAME("k/b"), .least = 5));
    ok(CALL(c, RANGE, NAME("k/"), VALUE("k/a"), .count = 1));
    assert_string_equal(last.name, "k/b");
    assert_string_equal(last.value, "5");
    ok(CALL(c, RANGE, .mode = CONCLAVE_RANGE_NAMES));
    assert_int_equal(last.result.count, 2);
    ok(CALL(c, DELETE, NAME("k/a"), .version = 1));
    ok(CALL(c, DELETE, NAME("k/b")));
    is(CONCLAVE_NOT_FOUND, CALL(c, GET, NAME("k/b"), .space = CONCLAVE_SPACE_KEY));
    ok(CALL(c, DECIDE, NAME("d"), VALUE("yes")));
    ok(CALL(c, GET, NAME("d"), .space = CONCLAVE_SPACE_DECISION));
    assert_string_equal(last.value, "yes");
    ok(CALL(c, FORGET, NAME("d"), .revision = last.result.revision));
    conclave_close(c);
}

static void the_handle_knows_the_locks_of_a_call(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000), other = live_lease(c, 60000);
    ok(CALL(c, LOCK_ACQUIRE, NAME("l"), .lease = lease));
    uint64_t token = last.result.token;
    assert_int_equal(conclave_lease_locks(c, lease), 1);
    ok(CALL(c, LOCK_ACQUIRE, NAME("l"), .lease = lease)); // re-entry
    assert_int_equal(last.result.token, token);
    ok(CALL(c, RELEASE, NAME("l"), .token = token));
    is(CONCLAVE_WAIT_TIMEOUT, CALL(c, LOCK_ACQUIRE, NAME("l"), .lease = other, .wait_ms = 20));
    ok(CALL(c, CHECK, NAME("l"), .token = token));
    ok(CALL(c, HOLDERS, NAME("l")));
    assert_int_equal(last.result.count, 1);
    ok(CALL(c, QUEUE, NAME("l")));
    assert_int_equal(last.result.count, 0);
    ok(CALL(c, PLACES, NAME("l")));
    assert_int_equal(last.result.listed, 1);
    ok(CALL(c, RELEASE, NAME("l"), .token = token));
    assert_int_equal(conclave_lease_locks(c, lease), 0);
    ok(CALL(c, LOCK_ACQUIRE, NAME("s"), .lease = lease, .mode = CONCLAVE_LOCK_PERMIT, .count = 2));
    ok(CALL(c, LOCK_ACQUIRE, NAME("s"), .lease = other, .mode = CONCLAVE_LOCK_PERMIT, .count = 2));
    ok(CALL(c, FORCE_RELEASE, NAME("s")));
    assert_int_equal(last.result.count, 2);
    conclave_close(c);
}

static void a_leader_is_elected(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000);
    ok(CALL(c, CAMPAIGN, NAME("e"), VALUE("a"), .lease = lease, .mode = CONCLAVE_PRIORITY,
            .priority = 3));
    uint64_t token = last.result.token;
    assert_int_equal(conclave_lease_locks(c, lease), 1);
    ok(CALL(c, PROCLAIM, NAME("e"), VALUE("b"), .token = token));
    ok(CALL(c, LEADER, NAME("e")));
    assert_string_equal(last.value, "b");
    ok(CALL(c, RELEASE, NAME("e"), .token = token, .space = CONCLAVE_SPACE_ELECTION));
    assert_int_equal(conclave_lease_locks(c, lease), 0);
    conclave_close(c);
}

static void leases_and_nodes_answer(void **state) {
    conclave_t *c = live_open();
    ok(CALL(c, LEASE_GRANT, .ttl_ms = 60000, .delay_ms = 5));
    uint64_t lease = last.result.lease;
    ok(CALL(c, LEASE_KEEPALIVE, .lease = lease));
    ok(CALL(c, LEASE_KEEPALIVE_MANY, .value = &lease, .value_length = sizeof lease));
    assert_int_equal(last.result.renewed[0], 1);
    ok(CALL(c, LEASE_TTL, .lease = lease));
    assert_int_equal(last.result.ttl_ms, 60000);
    ok(CALL(c, LEASE_HOLDER, .lease = lease));
    assert_non_null(last.result.holder);
    ok(CALL(c, LEASE_IDENTITIES, .value = &lease, .value_length = sizeof lease));
    assert_int_equal(last.result.count, 1);
    ok(CALL(c, LEASE_LIST, .page = 0));
    assert_non_null(last.result.leases);
    ok(CALL(c, LEASE_REVOKE, .lease = lease));
    is(CONCLAVE_NO_LEASE, CALL(c, LEASE_TTL, .lease = lease));
    ok(CALL(c, NODE_STATUS, .endpoint = 2));
    assert_non_null(last.result.node);
    ok(CALL(c, NODE_COUNTERS, .endpoint = 1));
    assert_non_null(last.result.counters);
    ok(CALL(c, NODE_TRACES, .endpoint = 1));
    assert_non_null(last.result.traces);
    ok(CALL(c, NODE_SETTINGS, .endpoint = 1));
    assert_true(last.result.value_length > 0);
    conclave_close(c);
}

static void bad_requests_are_not_started(void **state) {
    static char text[CONCLAVE_VALUE_MAX + 1];
    memset(text, 'x', sizeof text);
    const struct conclave_request bad[] = {
        {.operation = 0},
        {.operation = 16},     // a transaction
        {.operation = 18},     // closes a session
        {.operation = 73},     // changes the members
        {.operation = 0x8003}, // only for the leader
        {.operation = 0x10000 + CONCLAVE_OP_PUT, NAME("k")},
        {.operation = CONCLAVE_OP_PUT},
        {.operation = CONCLAVE_OP_PUT, .name_length = 1},
        {.operation = CONCLAVE_OP_PUT, .name = text, .name_length = CONCLAVE_NAME_MAX + 2},
        {.operation = CONCLAVE_OP_PUT, NAME("a\0b")},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .value_length = 1},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .mode = 256},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .count = 65536},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .ttl_ms = 1},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .endpoint = 1},
        {.operation = CONCLAVE_OP_GET, NAME("k")},
        {.operation = CONCLAVE_OP_PUT, NAME("k"), .space = CONCLAVE_SPACE_KEY},
        {.operation = CONCLAVE_OP_GET, NAME("k"), .mode = CONCLAVE_SPACE_KEY},
        {.operation = CONCLAVE_OP_LEASE_GRANT, .ttl_ms = 60000, VALUE("a note, as bytes")},
        {.operation = CONCLAVE_OP_LEASE_KEEPALIVE, .lease = 1, VALUE("a note, as bytes")},
        {.operation = CONCLAVE_OP_NODE_STATUS, .token = 1},
        {.operation = CONCLAVE_OP_NODE_STATUS, .endpoint = 3},
        {.operation = CONCLAVE_OP_LOCK_ACQUIRE, .lease = 1},
        {.operation = CONCLAVE_OP_LOCK_ACQUIRE, NAME("l")},
        {.operation = CONCLAVE_OP_LOCK_ACQUIRE, NAME("l"), .lease = 1, VALUE("v")},
        {.operation = CONCLAVE_OP_CAMPAIGN, NAME("e"), .lease = 1, .priority = 1ull << 32},
        {.operation = CONCLAVE_OP_RELEASE, .token = 1},
        {.operation = CONCLAVE_OP_RELEASE, NAME("l"), .token = 1, .wait_ms = 1},
        {.operation = CONCLAVE_OP_RELEASE, NAME("l"), .token = 1, .space = CONCLAVE_SPACE_KEY},
    };
    conclave_t *c = live_open();
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (conclave_call(c, &bad[i], note_result, NULL) != CONCLAVE_BAD_REQUEST)
            fail_msg("request %zu was not refused", i);
    is(CONCLAVE_BAD_REQUEST, call(c, NULL));
    is(CONCLAVE_TOO_LARGE, CALL(c, PUT, NAME("k"), .value = text, .value_length = sizeof text));
    ok(CALL(c, PUT, .name = text, .name_length = CONCLAVE_NAME_MAX, .value = text,
            .value_length = CONCLAVE_VALUE_MAX));
    ok(CALL(c, DELETE, .name = text, .name_length = CONCLAVE_NAME_MAX));
    conclave_close(c);
}

static void a_larger_request_is_accepted_if_its_new_fields_are_zero(void **state) {
    conclave_t *c = live_open();
    struct {
        struct conclave_request request;
        uint64_t added;
    } later = {.request = {.size = sizeof later, .operation = CONCLAVE_OP_NODE_STATUS}};
    ok(call(c, &later.request));
    later.added = 1;
    is(CONCLAVE_BAD_REQUEST, call(c, &later.request));
    later.request.size = sizeof later.request;
    ok(call(c, &later.request));
    later.request.size--;
    is(CONCLAVE_BAD_REQUEST, call(c, &later.request));
    conclave_close(c);
}

SUITE(client_call) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_written_and_read),
        cmocka_unit_test(the_handle_knows_the_locks_of_a_call),
        cmocka_unit_test(a_leader_is_elected),
        cmocka_unit_test(leases_and_nodes_answer),
        cmocka_unit_test(bad_requests_are_not_started),
        cmocka_unit_test(a_larger_request_is_accepted_if_its_new_fields_are_zero),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
