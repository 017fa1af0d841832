// The invariants of the engine. Each test plants a fault in its state, and expects an assertion or
// engine_check() to name it.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "locks/private.h"
#include "parts.h"
#include "stops.h"
#include "suite.h"

static struct harness *h;
static struct engine_requests *requests;
static struct engine_locks *locks;
static struct engine_lease *lease;
static struct engine_grant *grant;
static struct engine_claim *claim;
static struct outcome outcomes[2];

static void acquire(const char *name, uint64_t id, struct outcome *outcome) {
    const struct engine_acquire_options options = {
        .space = WIRE_SPACE_LOCK, .name = name, .name_length = 1, .lease = id};
    *outcome = (struct outcome){0};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &options, outcome_done, outcome),
                     WIRE_OK);
}

// The engine renews a lease, holds "a", and has sent an acquire of "b".
static void begin(void) {
    h = harness_open(1);
    requests = &h->engine->requests;
    locks = &h->engine->locks;
    uint64_t id = harness_keep(h, 1000);
    acquire("a", id, &outcomes[0]);
    assert_true(harness_until(h, &outcomes[0].told, SECOND));
    acquire("b", id, &outcomes[1]);
    harness_run(h, MS / 2);
    lease = &locks->leases[0];
    grant = grant_find_view(locks, name_view(WIRE_SPACE_LOCK, "a", 1), id);
    claim = claim_for_view(locks, name_view(WIRE_SPACE_LOCK, "b", 1), id);
    assert_true(lease->id == id && grant && claim && claim->request->session);
    assert_null(engine_check(h->engine));
}

// A broken engine cannot be closed.
static void discard(void) {
    fake_close(&h->fake);
    free(h->engine);
    free(h);
}

#define assert_check_says(reason, fault)                                                           \
    do {                                                                                           \
        begin();                                                                                   \
        fault;                                                                                     \
        assert_non_null(engine_check(h->engine));                                                  \
        assert_string_equal(engine_check(h->engine), reason);                                      \
        discard();                                                                                 \
    } while (false)

// Compares nothing. The mutants that name it die by the invariants.
static void ordinary_work_breaks_no_invariant(void **state) {
    begin();
    harness_run(h, SECOND);
    h->deaf = true;
    harness_run(h, 2 * SECOND);
    harness_close(h);
}

static void the_check_names_broken_requests(void **state) {
    assert_check_says("a session has forgotten an open request", requests->sessions->open = 0);
    assert_check_says("an open request is outside its session's window",
                      requests->sessions->sequence += WIRE_SESSION_WINDOW);
    assert_check_says("a window is blocked by a request that is over",
                      requests->sessions->open |= 2);
    assert_check_says("a request sleeps beyond its deadline", claim->request->young_ns = NEVER);
    assert_check_says("an abandoned change is never skipped", requests->sessions->abandoned = 1);
    assert_check_says("changes wait for no abandoned change", requests->abandoned.order = 1);
    assert_check_says("the caller's operations are miscounted", requests->owned++);
    assert_check_says("watches are miscounted", requests->starting_watches++);
}

static void the_check_names_broken_locks(void **state) {
    assert_check_says("a lease sleeps beyond its deadline",
                      timer_stop(&locks->lease_timers, &lease->timer));
    assert_check_says("a lease misses its renewal", lease->renew_ns -= MS);
    assert_check_says("a grant has outlived its lease", clist_remove(&lease->by_id));
    assert_check_says("an unused grant never goes back", grant->depth = 0);
    assert_check_says("a claim waits for a request that is over", claim->request = NULL);
    assert_check_says("a claim has no slot for its grant", locks->free_grant_count = 0);
}

static void assertions_guard_a_lock_that_is_in_use(void **state) {
    begin();
    assert_stops("grant->depth == 0", keep_release_now(locks, grant));
    grant->state = GRANT_CLOSED;
    list_append(&locks->kept.due, &grant->unused);
    assert_stops("grant->depth == 0", keep_start_returns(locks));
    grant->depth = 0;
    assert_stops("GRANT_OPEN", keep_begin_hold(locks, grant, WIRE_MODE_EXCLUSIVE, 0));
    claim_fail(locks, claim, WIRE_CANCELLED);
    assert_stops("CLAIM_FREE", claim_fail(locks, claim, WIRE_CANCELLED));
    discard();
}

SUITE(client_invariants) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ordinary_work_breaks_no_invariant),
        cmocka_unit_test(the_check_names_broken_requests),
        cmocka_unit_test(the_check_names_broken_locks),
        cmocka_unit_test(assertions_guard_a_lock_that_is_in_use),
    };
    return cmocka_run_group_tests_name("client_invariants", tests, NULL, NULL);
}
