// The engine acquires several locks at once: all of them or none. While it waits, it holds none.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

struct list {
    uint32_t length;
    uint8_t bytes[WIRE_VALUE_MAX];
};

static struct list list(const char *names) { // each letter is a name
    struct list list = {0};
    for (; *names; names++) {
        struct wire_wanted head = {.name_length = 1};
        memcpy(list.bytes + list.length, &head, sizeof head);
        list.bytes[list.length + sizeof head] = (uint8_t)*names;
        list.length += (uint32_t)sizeof head + 1;
    }
    return list;
}

static uint16_t start(struct harness *h, const char *names, uint64_t lease, uint64_t wait_ms,
                      struct outcome *outcome) {
    struct list wanted = list(names);
    *outcome = (struct outcome){.harness = h};
    return engine_acquire_all(h->engine, h->now_ns, wanted.bytes, wanted.length, lease, wait_ms,
                              &(struct engine_user){}, outcome_done, outcome);
}

static uint64_t acquire(struct harness *h, const char *name, uint64_t lease) {
    struct outcome outcome = {0};
    assert_int_equal(
        engine_lock_acquire(h->engine, h->now_ns, name, 1, lease, 0, outcome_done, &outcome),
        WIRE_OK);
    assert_true(harness_until(h, &outcome.told, 10 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return outcome.result.token;
}

static void all_locks_have_one_token_and_are_released_one_by_one(void **state) {
    struct harness *h = harness_open(1);
    uint64_t lease = harness_keep(h, 60000);
    struct outcome all;
    assert_int_equal(start(h, "abc", lease, 0, &all), WIRE_OK);
    assert_true(harness_until(h, &all.told, SECOND));
    assert_int_equal(all.result.status, WIRE_OK);
    assert_int_equal(all.result.op, WIRE_OP_ACQUIRE_ALL);
    for (const char *const *each = (const char *const[]){"a", "b", "c", NULL}; *each; each++) {
        const char *name = *each;
        assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, name), all.result.token);
        assert_int_equal(
            engine_lock_release(h->engine, h->now_ns, name, 1, all.result.token, NULL, NULL),
            WIRE_OK);
        assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, name), 0);
        harness_run(h, SECOND);
        assert_int_equal(fake_holder(&h->fake, name), 0);
    }
    harness_close(h);
}

static void a_failed_attempt_names_the_lock_that_is_held(void **state) {
    struct harness *h = harness_open(2);
    uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000);
    uint64_t token = acquire(h, "c", a);
    struct outcome all;
    assert_int_equal(start(h, "abc", b, 0, &all), WIRE_OK);
    assert_true(harness_until(h, &all.told, SECOND));
    assert_int_equal(all.result.status, WIRE_WOULD_BLOCK);
    assert_int_equal(all.result.amount, 2);
    assert_int_equal(all.result.token, token);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    assert_int_equal(start(h, "abc", b, 500, &all), WIRE_OK);
    uint64_t began_ns = h->now_ns;
    assert_true(harness_until(h, &all.told, SECOND));
    assert_int_equal(all.result.status, WIRE_WAIT_TIMEOUT);
    assert_int_equal(all.result.amount, 2);
    assert_in_range(all.when_ns - began_ns, 500 * MS, 520 * MS);
    harness_close(h);
}

static void bad_lists_are_refused_at_once(void **state) {
    struct harness *h = harness_open(3);
    uint64_t lease = harness_keep(h, 60000);
    struct outcome all;
    assert_int_equal(start(h, "", lease, 0, &all), WIRE_BAD_REQUEST);
    assert_int_equal(start(h, "a", lease, 0, &all), WIRE_BAD_REQUEST);
    assert_int_equal(start(h, "aba", lease, 0, &all), WIRE_BAD_REQUEST);
    assert_int_equal(start(h, "abcdefghijklmnopq", lease, 0, &all), WIRE_BAD_REQUEST);
    assert_int_equal(start(h, "ab", 0, 0, &all), WIRE_BAD_REQUEST);
    acquire(h, "a", lease);
    assert_int_equal(start(h, "ba", lease, 0, &all), WIRE_BUSY);
    harness_close(h);
}

static void a_wait_for_several_locks_can_be_given_up(void **state) {
    struct harness *h = harness_open(5);
    uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000);
    acquire(h, "b", a);
    struct outcome all;
    assert_int_equal(start(h, "abc", b, WIRE_WAIT_FOREVER, &all), WIRE_OK);
    harness_run(h, SECOND);
    assert_true(engine_give_up_claim(h->engine, h->now_ns, &all));
    assert_int_equal(all.result.status, WIRE_CANCELLED);
    harness_run(h, 50 * MS);
    assert_int_equal(fake_claims(&h->fake, "a") + fake_claims(&h->fake, "c"), 0);
    assert_int_equal(fake_claims(&h->fake, "b"), 1);
    harness_close(h);
}

// If the lease ends during the wait, nothing may be granted later.
static void a_lease_that_ends_during_the_wait_holds_nothing(void **state) {
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct harness *h = harness_open(seed);
        uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 1000);
        uint64_t token = acquire(h, "a", a);
        struct outcome all;
        assert_int_equal(start(h, "abc", b, WIRE_WAIT_FOREVER, &all), WIRE_OK);
        harness_run(h, SECOND);
        (void)engine_lock_release(h->engine, h->now_ns, "a", 1, token, NULL, NULL);
        harness_run(h, harness_random(h) % (6 * MS));
        (void)engine_lease_close(h->engine, h->now_ns, b, NULL, NULL);
        assert_true(harness_until(h, &all.told, 10 * SECOND));
        harness_run(h, 3 * SECOND);
        for (const char *const *name = (const char *const[]){"a", "b", "c", NULL}; *name; name++) {
            assert_int_equal(fake_holder(&h->fake, *name), 0);
            assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, *name), 0);
        }
        harness_close(h);
    }
}

static void the_cluster_queues_for_all_locks_together(void **state) {
    struct harness *h = harness_open(6);
    uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000);
    uint64_t token = acquire(h, "b", a);
    struct outcome all;
    assert_int_equal(start(h, "abc", b, WIRE_WAIT_FOREVER, &all), WIRE_OK);
    harness_run(h, 10 * SECOND);
    assert_int_equal(all.told, 0);
    assert_int_equal(h->fake.by_op[WIRE_OP_ACQUIRE_ALL],
                     1); // and the engine does not request them again
    (void)engine_lock_release(h->engine, h->now_ns, "b", 1, token, NULL, NULL);
    assert_true(harness_until(h, &all.told, 10 * MS));
    assert_int_equal(all.result.status, WIRE_OK);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "c"), all.result.token);

    assert_int_equal(start(h, "dab", a, 500, &all), WIRE_OK);
    assert_true(harness_until(h, &all.told, SECOND));
    assert_int_equal(all.result.status, WIRE_WAIT_TIMEOUT);
    assert_int_equal(all.result.amount, 1);
    harness_close(h);
}

static void clients_that_name_the_same_locks_in_different_orders_all_get_them(void **state) {
    static const char *const orders[] = {"abc", "cba", "bca", "acb", "ba", "cb"};
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct harness *h = harness_open(seed);
        h->loss = 10;
        h->duplication = 5;
        h->reorder = 10;
        struct outcome all[6];
        for (uint32_t i = 0; i < 6; i++) {
            assert_int_equal(
                start(h, orders[i], harness_keep(h, 60000), WIRE_WAIT_FOREVER, &all[i]), WIRE_OK);
        }
        uint32_t done = 0;
        bool over[6] = {0};
        for (uint64_t end_ns = h->now_ns + 60 * SECOND; done < 6 && h->now_ns < end_ns;) {
            harness_run(h, 10 * MS);
            for (uint32_t i = 0; i < 6; i++) {
                if (!all[i].told || over[i]) continue;
                assert_int_equal(all[i].result.status, WIRE_OK);
                for (const char *name = orders[i]; *name; name++) {
                    char text[2] = {*name};
                    assert_int_equal(fake_holder(&h->fake, text), all[i].result.token);
                    (void)engine_lock_release(h->engine, h->now_ns, name, 1, all[i].result.token,
                                              NULL, NULL);
                }
                over[i] = true;
                done++;
            }
        }
        assert_int_equal(done, 6);
        harness_close(h);
    }
}

// The grant's event is lost. The client hears of the loss by an event, by a poll, or
// not at all because it gives up.
static void the_rest_goes_back_if_one_lock_is_taken_before_the_grant_is_known(void **state) {
    enum { BY_EVENT, BY_POLL, GIVEN_UP, WAYS };
    for (uint32_t way = 0; way < WAYS; way++) {
        struct harness *h = harness_open(1);
        uint64_t holder = harness_keep(h, 60000), lease = harness_keep(h, 60000);
        uint64_t token = acquire(h, "c", holder);
        struct outcome all;
        assert_int_equal(start(h, "abc", lease, WIRE_WAIT_FOREVER, &all), WIRE_OK);
        harness_run(h, 20 * MS);
        h->fake.mute_events = true;
        fake_release(&h->fake, "c", token, holder);
        assert_int_not_equal(fake_holder(&h->fake, "b"), 0);
        h->fake.mute_events = way != BY_EVENT;
        fake_force(&h->fake, "a");
        if (way == GIVEN_UP) assert_true(engine_give_up_claim(h->engine, h->now_ns, &all));
        harness_run(h, SECOND);
        assert_true(all.told && all.result.status != WIRE_OK);
        assert_int_equal(fake_holder(&h->fake, "b") | fake_holder(&h->fake, "c"), 0);
        harness_close(h);
    }
}

SUITE(client_several) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_locks_have_one_token_and_are_released_one_by_one),
        cmocka_unit_test(a_failed_attempt_names_the_lock_that_is_held),
        cmocka_unit_test(the_rest_goes_back_if_one_lock_is_taken_before_the_grant_is_known),
        cmocka_unit_test(bad_lists_are_refused_at_once),
        cmocka_unit_test(a_wait_for_several_locks_can_be_given_up),
        cmocka_unit_test(a_lease_that_ends_during_the_wait_holds_nothing),
        cmocka_unit_test(the_cluster_queues_for_all_locks_together),
        cmocka_unit_test(clients_that_name_the_same_locks_in_different_orders_all_get_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
