// Agents, with three real nodes in two groups. tests/bindings tries each operation through them.
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "conclave/agent.h"
#include "live.h"
#include "suite.h"

#define TEST(name)    cmocka_unit_test_setup_teardown(name, open_agent, free_agent)
#define WAIT_MS       60000
#define LONG_TTL_MS   600000
#define TEXT(literal) ((struct conclave_bytes){"" literal, sizeof(literal) - 1})
#define CALL(what, ...)                                                                            \
    (&(struct conclave_agent_call){.operation = CONCLAVE_AGENT_##what, __VA_ARGS__})
#define LOCK(literal, ...) CALL(ACQUIRE, .name = TEXT(literal), .ttl_ms = LONG_TTL_MS, __VA_ARGS__)
#define OPERATIONS         4u

static conclave_agent_t *agent;
static conclave_t *other; // for the group of the names with {a}
static struct conclave_receipt receipt;
static const struct conclave_completion *last;

static int open_agent(void **state) {
    const struct conclave_agent_options options = {
        .endpoints = live_endpoints(), .timeout_ms = WAIT_MS, .operations = OPERATIONS};
    ok(conclave_agent_open(&options, &agent, NULL));
    ok(conclave_open(
        &(struct conclave_options){live_endpoints(), .name = "{a}", .timeout_ms = WAIT_MS}, &other,
        NULL));
    return 0;
}

static int free_agent(void **state) {
    conclave_agent_free(agent);
    conclave_close(other);
    return 0;
}

static uint64_t start(const struct conclave_agent_call *call) {
    ok(conclave_agent_start(agent, call, &receipt));
    return receipt.item;
}

static enum conclave_status next(enum conclave_completion_kind kind, uint64_t item) {
    last = conclave_agent_take(agent, WAIT_MS);
    assert_non_null(last);
    assert_int_equal(last->kind, kind);
    assert_int_equal(last->item, item);
    return last->status;
}

static enum conclave_status run(const struct conclave_agent_call *call) {
    enum conclave_status status = conclave_agent_start(agent, call, &receipt);
    return status == CONCLAVE_OK ? next(CONCLAVE_COMPLETION_DONE, receipt.item) : status;
}

static uint64_t hold(const struct conclave_agent_call *call) {
    ok(run(call));
    return receipt.item;
}

static uint64_t counter(const char *name) {
    uint32_t i = 0;
    while (strcmp(conclave_client_counter_name(i), name) != 0) i++;
    return conclave_agent_counter(agent, i);
}

// The lease of its first holder or waiter, or 0.
static uint64_t lease_of(const char *name, bool waits) {
    struct conclave_claim claim = {0};
    ok(waits ? conclave_lock_queue(other, name, 0, &claim, 1, NULL, NULL)
             : conclave_lock_holders(other, name, &claim, 1, NULL, NULL));
    return claim.lease;
}

static bool lease_is_alive(uint64_t lease) {
    return conclave_lease_ttl(other, lease, NULL, NULL) == CONCLAVE_OK;
}

static void an_end_in_any_state_leaves_no_lock(void **state) {
    for (uint32_t i = 0; i < 600; i++) {
        uint64_t item = start(LOCK("{a}raced", .wait_ms = WAIT_MS, .kind = i % 3,
                                   .permits = i % 3 == CONCLAVE_PERMIT, .margin_ms = 1 + i / 20));
        (void)usleep(i % 40 * 10);
        if (conclave_agent_end(agent, item) != CONCLAVE_CANCELLED)
            (void)next(CONCLAVE_COMPLETION_DONE, item);
        is(CONCLAVE_NOT_HOLDER, conclave_agent_check(agent, item));
    }
    soon(other, lease_of("{a}raced", false) == 0 && lease_of("{a}raced", true) == 0);
    assert_null(conclave_agent_take(agent, 0));
}

static void locks_share_a_lease_and_permits_do_not(void **state) {
    uint64_t first = hold(LOCK("{a}first"));
    (void)hold(LOCK("{a}second"));
    assert_int_equal(lease_of("{a}first", false), lease_of("{a}second", false));
    is(CONCLAVE_WOULD_BLOCK, run(LOCK("{a}first")));
    assert_int_equal(last->result->step, CONCLAVE_NO_STEP);
    ok(run(CALL(RELEASE, .item = first)));
    is(CONCLAVE_NOT_HOLDER, run(CALL(RELEASE, .item = first)));

    const struct conclave_agent_call *permit =
        LOCK("{a}two", .kind = CONCLAVE_PERMIT, .permits = 2);
    uint64_t one = hold(permit), lease = lease_of("{a}two", false), two = hold(permit);
    is(CONCLAVE_WOULD_BLOCK, run(permit));
    ok(run(CALL(RELEASE, .item = two)));
    ok(run(CALL(RELEASE, .item = one)));
    (void)hold(permit);
    assert_int_equal(lease_of("{a}two", false), lease);
}

static void idle_leases_are_few(void **state) {
    uint64_t oldest = 0;
    for (uint64_t margin_ms = 1; margin_ms < 20; margin_ms++) {
        uint64_t item = hold(LOCK("{a}terms", .margin_ms = margin_ms));
        if (!oldest) oldest = lease_of("{a}terms", false);
        ok(run(CALL(RELEASE, .item = item)));
    }
    soon(other, !lease_is_alive(oldest));
}

// With a lease of its own. Returns that lease.
static uint64_t keep(uint64_t number, bool gives_back) {
    char name[32];
    size_t length = (size_t)snprintf(name, sizeof name, "{a}keeps%u", (unsigned)number);
    uint64_t item = hold(CALL(ACQUIRE, .name = {name, length}, .ttl_ms = LONG_TTL_MS + number,
                              .keep_ms = CONCLAVE_KEEP_FOREVER));
    uint64_t lease = lease_of(name, false);
    if (gives_back) conclave_agent_give_back(agent, item);
    ok(conclave_agent_end(agent, item));
    return lease;
}

static void leases_with_kept_locks_do_not_count_as_idle(void **state) {
    uint64_t keeping = keep(1, false), number = 2;
    while (number < 20) (void)keep(number++, false);
    uint64_t item = hold(LOCK("{a}plain")), plain = lease_of("{a}plain", false);
    ok(run(CALL(RELEASE, .item = item)));
    (void)hold(LOCK("{a}plain"));
    assert_int_equal(lease_of("{a}plain", false), plain);

    uint64_t emptied = keep(number++, true);
    while (number < 1000 && lease_is_alive(emptied)) (void)keep(number++, true);
    assert_false(lease_is_alive(emptied));
    assert_true(lease_is_alive(keeping));
}

static void a_wait_outlasts_its_lease(void **state) {
    uint64_t lease = live_lease(other, LONG_TTL_MS), held = hold(LOCK("{a}beside"));
    struct conclave_grant taken;
    ok(live_lock(other, "{a}taken", lease, 0, &taken));
    uint64_t waiter = start(LOCK("{a}taken", .wait_ms = CONCLAVE_WAIT_FOREVER));
    soon(other, lease_of("{a}taken", true) != 0);
    ok(conclave_lease_revoke(other, lease_of("{a}taken", true)));
    is(CONCLAVE_NO_LEASE, next(CONCLAVE_COMPLETION_GRANT_LOST, held));
    ok(conclave_grant_release(&taken));
    ok(next(CONCLAVE_COMPLETION_DONE, waiter));
    assert_int_equal(counter("acquires_repeated"), 1);
    is(CONCLAVE_STALE_TOKEN, run(CALL(ADD, .name = TEXT("{a}sum"), .addend = 1, .item = held)));
    is(CONCLAVE_NO_LEASE, run(CALL(RELEASE, .item = held)));

    lease = lease_of("{a}taken", false);
    ok(run(CALL(RELEASE, .item = waiter)));
    ok(conclave_lease_revoke(other, lease));
    (void)hold(LOCK("{a}taken")); // although it does not wait
}

static void a_try_passes_all_leases_that_have_ended(void **state) {
    const struct conclave_agent_call *permit =
        LOCK("{a}three", .kind = CONCLAVE_PERMIT, .permits = 3);
    struct conclave_claim claims[3];
    uint64_t items[3];
    for (int i = 0; i < 3; i++) items[i] = hold(permit);
    ok(conclave_lock_holders(other, "{a}three", claims, 3, NULL, NULL));
    for (int i = 0; i < 3; i++) ok(run(CALL(RELEASE, .item = items[i])));
    for (int i = 0; i < 3; i++) ok(conclave_lease_revoke(other, claims[i].lease));
    (void)hold(permit);
}

static void a_kept_lock_needs_no_completion(void **state) {
    const struct conclave_agent_call *kept = LOCK("{a}kept", .keep_ms = CONCLAVE_KEEP_FOREVER);
    is(CONCLAVE_WOULD_BLOCK, conclave_agent_reuse(agent, kept, &receipt));
    uint64_t first = hold(kept), token = last->result->token;
    is(CONCLAVE_WOULD_BLOCK, conclave_agent_reuse(agent, kept, &receipt));
    ok(conclave_agent_end(agent, first));
    is(CONCLAVE_WOULD_BLOCK,
       conclave_agent_reuse(agent, LOCK("{a}kept\0", .keep_ms = 1000), &receipt));
    is(CONCLAVE_WOULD_BLOCK,
       conclave_agent_reuse(agent, LOCK("{a}kept", .keep_ms = 1000, .permits = 2), &receipt));
    ok(conclave_agent_reuse(agent, kept, &receipt));
    assert_int_equal(receipt.token, token);
    uint64_t second = receipt.item;
    is(CONCLAVE_NOT_HOLDER, conclave_agent_end(agent, first));
    ok(conclave_agent_check(agent, second));
    conclave_agent_give_back(agent, second);
    ok(conclave_agent_end(agent, second));
    is(CONCLAVE_WOULD_BLOCK, conclave_agent_reuse(agent, kept, &receipt));
}

static void any_use_can_give_a_kept_lock_back(void **state) {
    const struct conclave_agent_call *kept = LOCK("{a}mixed", .keep_ms = CONCLAVE_KEEP_FOREVER);
    ok(conclave_agent_end(agent, hold(kept)));
    uint64_t plain = hold(LOCK("{a}mixed")), token = last->result->token;
    conclave_agent_give_back(agent, plain);
    ok(conclave_agent_end(agent, plain));
    (void)hold(kept);
    assert_true(last->result->token > token);
}

static void calls_beyond_the_limit_wait_with_their_arguments(void **state) {
    enum { COUNT = 500 };
    uint64_t fence = hold(LOCK("{a}fence")), sums = 0;
    char name[16];
    for (int i = 0; i < COUNT; i++) {
        strcpy(name, "{a}count");
        (void)start(CALL(ADD, .name = {name, strlen(name)}, .addend = 1, .item = fence));
        memset(name, 'x', sizeof name);
    }
    assert_true(counter("calls_delayed") > 0);
    for (int i = 0; i < COUNT; i++) {
        last = conclave_agent_take(agent, WAIT_MS);
        ok(last->status);
        sums += (uint64_t)last->result->sum;
    }
    assert_int_equal(sums, COUNT * (COUNT + 1) / 2);
}

static void a_commit_tells_fences_from_conditions(void **state) {
    uint64_t fence = hold(LOCK("{a}commit"));
    struct conclave_agent_step steps[] = {
        {CONCLAVE_IF_GRANT, .number = fence},
        {CONCLAVE_IF_VERSION, .name = TEXT("{a}once")},
        {CONCLAVE_DO_PUT, .name = TEXT("{a}once"), .value = TEXT("x")},
    };
    ok(run(CALL(COMMIT, .steps = steps, .step_count = 3)));
    is(CONCLAVE_CONFLICT, run(CALL(COMMIT, .steps = steps, .step_count = 3)));
    ok(conclave_agent_end(agent, fence));
    is(CONCLAVE_STALE_TOKEN, run(CALL(COMMIT, .steps = steps, .step_count = 3)));
}

static void wrong_arguments_get_a_reason(void **state) {
    static const char *const invalid[] = {
        "\xff", "a\xc3", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe0\x9f\xbf"};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        is(CONCLAVE_BAD_REQUEST, run(CALL(ACQUIRE, .name = {invalid[i], strlen(invalid[i])})));
        assert_non_null(strstr(receipt.reason, "UTF-8"));
    }
    uint64_t lock = hold(LOCK("{a}\xc3\xa4\xe2\x82\xac\xf0\x9f\x94\x92"));
    is(CONCLAVE_BAD_REQUEST, run(LOCK("a\0b")));
    is(CONCLAVE_BAD_REQUEST, run(LOCK("{a}1", .more_names = &TEXT("{a}1"), .more_count = 1)));
    assert_non_null(receipt.reason);
    is(CONCLAVE_BAD_REQUEST,
       run(CALL(ADD, .name = TEXT("{a}key"), .flags = CONCLAVE_AGENT_IF_VERSION, .version = 7)));
    is(CONCLAVE_BAD_REQUEST, run(CALL(CHECK, .name = TEXT("{a}1"))));
    assert_non_null(strstr(receipt.reason, "token"));
    is(CONCLAVE_OTHER_GROUP, run(CALL(LIST, .name = TEXT("no braces"))));
    is(CONCLAVE_BAD_REQUEST, run(CALL(PUT, .name = TEXT("{a}key"), .lease = lock)));
    conclave_agent_t *first = agent;
    const struct conclave_agent_options options = {.endpoints = live_endpoints(),
                                                   .timeout_ms = WAIT_MS};
    ok(conclave_agent_open(&options, &agent, NULL));
    is(CONCLAVE_BAD_REQUEST, run(CALL(PUT, .name = TEXT("{a}key"), .item = lock)));
    conclave_agent_free(first);
}

static void a_lease_that_leads_already_does_not_blame_the_cluster(void **state) {
    uint64_t lease = hold(CALL(OPEN_LEASE, .name = TEXT("{a}"), .ttl_ms = LONG_TTL_MS));
    const struct conclave_agent_call *campaign =
        CALL(ACQUIRE, .name = TEXT("{a}leads"), .kind = CONCLAVE_LEADERSHIP, .lease = lease);
    (void)hold(campaign);
    is(CONCLAVE_WOULD_BLOCK, run(campaign));
    assert_non_null(strstr(receipt.reason, "one lease"));
}

static void an_unread_watch_pauses_by_itself(void **state) {
    static char value[CONCLAVE_QUEUE_BYTES / 4];
    uint64_t watch = start(CALL(WATCH, .space = CONCLAVE_SPACE_KEY, .name = TEXT("{a}large")));
    is(CONCLAVE_NOT_FOUND, run(CALL(GET, .name = TEXT("{a}large")))); // the watch runs by then
    for (int i = 0; i < 4; i++) {
        ok(conclave_key_put(other, "{a}large", 8, value, sizeof value, NULL, NULL));
        ok(next(CONCLAVE_COMPLETION_EVENT, watch));
    }
    size_t unread = 4 * last->bytes;
    ok(conclave_key_put(other, "{a}large", 8, "last", 4, NULL, NULL));
    soon(other, counter("watch_pauses") > 0);
    conclave_agent_read(agent, watch, unread);
    ok(next(CONCLAVE_COMPLETION_EVENT, watch));
}

static void *ask_until_closed(void *item) {
    while (conclave_agent_check(agent, *(uint64_t *)item) == CONCLAVE_OK) continue;
    return NULL;
}

static void closing_ends_each_item_beside_other_calls(void **state) {
    uint64_t idle = hold(LOCK("{a}idle", .margin_ms = 7)), lease = lease_of("{a}idle", false);
    ok(run(CALL(RELEASE, .item = idle)));
    uint64_t held = hold(LOCK("{a}held"));
    (void)start(LOCK("{a}held", .wait_ms = CONCLAVE_WAIT_FOREVER));
    (void)start(CALL(WATCH, .name = TEXT("{a}nothing")));
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, ask_until_closed, &held), 0);
    conclave_agent_close(agent);
    assert_int_equal(pthread_join(thread, NULL), 0);
    uint32_t kinds = 0;
    while ((last = conclave_agent_take(agent, 0)) != NULL && last->status == CONCLAVE_CLOSED)
        kinds += 1u << last->kind;
    assert_int_equal(kinds, 1u << CONCLAVE_COMPLETION_DONE | 1u << CONCLAVE_COMPLETION_END |
                                1u << CONCLAVE_COMPLETION_GRANT_LOST |
                                1u << CONCLAVE_COMPLETION_POST);
    is(CONCLAVE_CLOSED, run(LOCK("{a}later")));
    soon(other, !lease_is_alive(lease));
    assert_true(lease_of("{a}held", false) != 0); // a thread may still work under it
}

static void a_child_process_repeats_nothing(void **state) {
    uint64_t held = hold(LOCK("{a}forked"));
    uint64_t waiter = start(LOCK("{a}forked", .wait_ms = CONCLAVE_WAIT_FOREVER));
    (void)start(CALL(WATCH, .name = TEXT("{a}nothing")));
    pid_t child = fork();
    if (child == 0) {
        bool is_closed = conclave_agent_check(agent, held) == CONCLAVE_CLOSED &&
                         conclave_agent_end(agent, held) == CONCLAVE_CLOSED;
        conclave_agent_close(agent);
        _exit(is_closed && conclave_agent_take(agent, 0)->kind == CONCLAVE_COMPLETION_POST ? 0 : 1);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ok(conclave_agent_end(agent, held));
    ok(next(CONCLAVE_COMPLETION_DONE, waiter));
}

static bool message_says(enum conclave_status status, const char *reason, const char *words) {
    char message[CONCLAVE_MESSAGE_BYTES];
    conclave_failure_message(status, reason, message);
    return strstr(message, words) != NULL;
}

static void a_loss_names_its_causes(void **state) {
    uint64_t held = hold(LOCK("{a}revoked"));
    ok(conclave_lease_revoke(other, lease_of("{a}revoked", false)));
    assert_true(message_says(next(CONCLAVE_COMPLETION_GRANT_LOST, held), NULL, "was revoked"));
    assert_true(message_says(CONCLAVE_LEASE_EXPIRED, NULL, "did not poll"));
}

static atomic_bool heap_is_full;

void *real_malloc(size_t bytes) __asm__("__real_malloc");
void *malloc_unless_full(size_t bytes) __asm__("__wrap_malloc");
void *malloc_unless_full(size_t bytes) {
    return heap_is_full ? NULL : real_malloc(bytes);
}

static void note_done(void *context, const struct conclave_completion *completion) {
    *(atomic_bool *)context = true;
}

// The loss is the first completion in the queue.
static void a_loss_needs_no_memory(void **state) {
    atomic_bool is_done = false;
    uint64_t held = start(LOCK("{a}starved", .done = note_done, .context = &is_done));
    soon(other, is_done);
    uint64_t lease = lease_of("{a}starved", false);
    heap_is_full = true;
    enum conclave_status revoked = conclave_lease_revoke(other, lease);
    last = conclave_agent_take(agent, WAIT_MS);
    heap_is_full = false;
    ok(revoked);
    assert_true(last && last->kind == CONCLAVE_COMPLETION_GRANT_LOST && last->item == held);
}

static atomic_bool is_stalled, may_go_on;

static void stall(void *context, const struct conclave_completion *completion) {
    for (is_stalled = true; !may_go_on;) usleep(1000);
}

// The agent's code has no mutex in a callback. So even if the library's thread is preempted there
// until a lease is lost, no other thread may enter that code.
static void a_loss_waits_for_a_preempted_callback(void **state) {
    uint64_t held = hold(CALL(ACQUIRE, .name = TEXT("{a}preempted"), .ttl_ms = 2000));
    uint64_t lease = lease_of("{a}preempted", false);
    start(CALL(PUT, .name = TEXT("{a}stall"), .done = stall));
    soon(other, is_stalled);
    enum conclave_status revoked = conclave_lease_revoke(other, lease);
    last = conclave_agent_take(agent, 2500);
    may_go_on = true;
    ok(revoked);
    assert_null(last);
    (void)next(CONCLAVE_COMPLETION_GRANT_LOST, held);
}

// As in a frozen runtime.
static void a_watchdog_notices_that_nobody_takes(void **state) {
    is(CONCLAVE_BAD_REQUEST, conclave_agent_use_watchdog(agent, 1));
    uint64_t held = hold(CALL(ACQUIRE, .name = TEXT("{a}frozen"), .ttl_ms = 1500));
    ok(conclave_agent_use_watchdog(agent, 100));
    assert_null(conclave_agent_take(agent, CONCLAVE_WAIT_FOREVER));
    soon(other, conclave_agent_check(agent, held) != CONCLAVE_OK);
    assert_true(counter("renewals_withheld") > 0);
    while (!(last = conclave_agent_take(agent, WAIT_MS))) continue;
    assert_true(last->kind == CONCLAVE_COMPLETION_GRANT_LOST && last->item == held);
}

// ---------------------------------------------------------------- more acquires than `waits`

#define CROWD   5000u
#define FOREVER .wait_ms = CONCLAVE_WAIT_FOREVER

static void reopen(struct conclave_agent_options options) {
    conclave_agent_free(agent);
    options.endpoints = live_endpoints();
    options.timeout_ms = options.timeout_ms ?: WAIT_MS;
    ok(conclave_agent_open(&options, &agent, NULL));
}

static void a_polled_agent_names_the_limit_of_waits(void **state) {
    reopen((struct conclave_agent_options){.waits = 1, .polled = true});
    uint64_t waiter = start(LOCK("{a}crowded", FOREVER));
    is(CONCLAVE_LIMIT, run(LOCK("{a}free")));
    assert_true(message_says(CONCLAVE_LIMIT, receipt.reason, "limit of waits"));
    is(CONCLAVE_CANCELLED, conclave_agent_end(agent, waiter));
    (void)start(LOCK("{a}free"));
}

// Together they need more operations than the handle has.
static void releases_of_many_names_wait_for_room(void **state) {
    enum { COUNT = 64 };
    uint64_t held[COUNT];
    char texts[CONCLAVE_ALL_MAX][32];
    struct conclave_bytes names[CONCLAVE_ALL_MAX];
    reopen((struct conclave_agent_options){.operations = COUNT, .waits = 1, .watches = 1});
    for (int i = 0; i < COUNT; i++) {
        for (uint32_t k = 0; k < CONCLAVE_ALL_MAX; k++)
            names[k] = (struct conclave_bytes){texts[k], sprintf(texts[k], "{a}many%d.%u", i, k)};
        held[i] = hold(CALL(ACQUIRE, .name = names[0], .more_names = names + 1,
                            .more_count = CONCLAVE_ALL_MAX - 1));
    }
    for (int i = 0; i < COUNT; i++) (void)start(CALL(RELEASE, .item = held[i]));
    for (int i = 0; i < COUNT; i++) ok(conclave_agent_take(agent, WAIT_MS)->status);
}

static void an_observer_counts_as_a_watch_and_ends_in_any_state(void **state) {
    const struct conclave_agent_call *observe = CALL(OBSERVE, .name = TEXT("{a}observed"));
    reopen((struct conclave_agent_options){.watches = 1, .operations = 1, .polled = true});
    for (uint32_t i = 0; i < 2000; i++) { // each is still reading
        uint64_t item = start(observe);
        is(CONCLAVE_LIMIT, conclave_agent_start(agent, observe, &receipt));
        ok(conclave_agent_end(agent, item));
    }
    uint64_t item = start(observe);
    while (!(last = conclave_agent_take(agent, 0))) ok(conclave_agent_poll(agent, 10));
    assert_true(last->item == item && last->kind == CONCLAVE_COMPLETION_EVENT);
    assert_true(last->event->what == CONCLAVE_RELEASED && last->event->token == 0);
    conclave_agent_close(agent);
    is(CONCLAVE_CLOSED, next(CONCLAVE_COMPLETION_END, item));
}

static void thousands_wait_for_one_name_in_their_order(void **state) {
    static uint64_t waiters[CROWD];
    uint64_t holder = hold(LOCK("{a}crowd"));
    for (uint32_t i = 0; i < CROWD; i++) waiters[i] = start(LOCK("{a}crowd", FOREVER));
    ok(run(CALL(RELEASE, .item = hold(LOCK("{a}second lock", FOREVER)))));
    ok(run(CALL(RELEASE, .item = hold(LOCK("{a}second lock")))));
    is(CONCLAVE_WOULD_BLOCK, run(LOCK("{a}crowd")));
    is(CONCLAVE_WAIT_TIMEOUT, run(LOCK("{a}crowd", .wait_ms = 20)));
    for (uint32_t i = 1; i < CROWD; i += 2)
        is(CONCLAVE_CANCELLED, conclave_agent_end(agent, waiters[i]));
    for (uint32_t i = 0; i < CROWD; holder = waiters[i], i += 2) {
        ok(conclave_agent_end(agent, holder));
        ok(next(CONCLAVE_COMPLETION_DONE, waiters[i]));
    }
}

static struct conclave_bytes numbered(char text[32], const char *prefix, uint32_t number) {
    return (struct conclave_bytes){text, (size_t)snprintf(text, 32, "{a}%s%u", prefix, number)};
}

static void thousands_of_each_kind_are_served(void **state) {
    const struct conclave_agent_call *kinds[] = {
        LOCK("{a}readers", FOREVER, .kind = CONCLAVE_SHARED),
        LOCK("{a}permits", FOREVER, .kind = CONCLAVE_PERMIT, .permits = 50),
        LOCK("{a}leaders", FOREVER, .kind = CONCLAVE_LEADERSHIP),
        LOCK("{a}one", FOREVER, .more_names = &TEXT("{a}another"), .more_count = 1),
        CALL(OPEN_LEASE, .name = TEXT("{a}"), .ttl_ms = LONG_TTL_MS),
    };
    for (uint32_t i = 0; i < CROWD; i++) (void)start(kinds[i % 5]);
    for (uint32_t i = 0; i < CROWD; i++) {
        assert_non_null(last = conclave_agent_take(agent, WAIT_MS));
        ok(last->status);
        ok(conclave_agent_end(agent, last->item));
    }
}

static void thousands_of_names_are_held_at_once(void **state) {
    char name[32];
    for (uint32_t i = 0; i < CROWD; i++)
        (void)start(CALL(ACQUIRE, .name = numbered(name, "led", i), .kind = CONCLAVE_LEADERSHIP,
                         .ttl_ms = LONG_TTL_MS, FOREVER));
    for (uint32_t i = 0; i < CROWD; i++) {
        assert_non_null(last = conclave_agent_take(agent, WAIT_MS));
        ok(last->status);
    }
}

// Its only place waits for a lock that never becomes free.
static uint64_t open_without_a_place(const char *name, uint32_t locks) {
    uint64_t lease = live_lease(other, LONG_TTL_MS);
    reopen((struct conclave_agent_options){
        .waits = 1, .locks = locks, .timeout_ms = locks ? 2000 : 0});
    ok(live_lock(other, name, lease, 0, NULL));
    (void)start(CALL(ACQUIRE, .name = {name, strlen(name)}, .ttl_ms = LONG_TTL_MS, FOREVER));
    return lease;
}

static void names_without_a_place_are_tried_in_rotation(void **state) {
    enum { NAMES = 40 };
    uint64_t lease = open_without_a_place("{a}stuck", 0), waiters[NAMES][2];
    struct conclave_grant grants[NAMES];
    char name[32];
    for (uint32_t i = 0; i < NAMES; i++) {
        const struct conclave_agent_call *call =
            CALL(ACQUIRE, .name = numbered(name, "rotates", i), .ttl_ms = LONG_TTL_MS, FOREVER);
        ok(live_lock(other, name, lease, 0, &grants[i]));
        for (uint32_t k = 0; k < 2; k++) waiters[i][k] = start(call);
    }
    ok(live_lock(other, "{a}timed", lease, 0, NULL));
    is(CONCLAVE_WAIT_TIMEOUT, run(LOCK("{a}timed", .wait_ms = 120)));
    ok(run(LOCK("{a}not taken", FOREVER)));
    for (uint32_t i = NAMES - 1; i >= NAMES - 2; i--) {
        ok(conclave_grant_release(&grants[i]));
        ok(next(CONCLAVE_COMPLETION_DONE, waiters[i][0]));
        ok(conclave_agent_end(agent, waiters[i][0]));
        ok(next(CONCLAVE_COMPLETION_DONE, waiters[i][1]));
    }
    conclave_agent_close(agent);
    uint32_t ended = 0;
    while ((last = conclave_agent_take(agent, 0)) != NULL)
        ended += last->kind == CONCLAVE_COMPLETION_DONE && last->status == CONCLAVE_CLOSED;
    assert_int_equal(ended, 1 + 2 * (NAMES - 2));
}

static void an_upgrade_needs_no_place(void **state) {
    (void)open_without_a_place("{a}stuck too", 0);
    const struct conclave_agent_call *read = LOCK("{a}upgraded", .kind = CONCLAVE_SHARED);
    uint64_t first = hold(read), second = hold(read);
    uint64_t writer = start(LOCK("{a}upgraded", FOREVER));
    is(CONCLAVE_WAIT_TIMEOUT, run(CALL(UPGRADE, .item = first, .wait_ms = 20)));
    uint64_t upgrade = start(CALL(UPGRADE, .item = first, FOREVER));
    is(CONCLAVE_CONFLICT, run(CALL(UPGRADE, .item = second, FOREVER)));
    ok(conclave_agent_end(agent, second));
    ok(next(CONCLAVE_COMPLETION_DONE, upgrade));
    ok(conclave_agent_end(agent, first));
    ok(next(CONCLAVE_COMPLETION_DONE, writer));
}

static void a_waiter_without_a_place_ends_with_its_lease(void **state) {
    (void)open_without_a_place("{a}behind", 0);
    uint64_t lease = hold(CALL(OPEN_LEASE, .name = TEXT("{a}"), .ttl_ms = LONG_TTL_MS));
    uint64_t waiter = start(CALL(ACQUIRE, .name = TEXT("{a}behind"), .lease = lease, FOREVER));
    ok(run(LOCK("{a}afterwards")));
    ok(conclave_agent_end(agent, lease));
    is(CONCLAVE_NO_LEASE, next(CONCLAVE_COMPLETION_DONE, waiter));
}

static void only_a_lasting_lack_of_room_ends_a_wait(void **state) {
    (void)open_without_a_place("{a}no room", 2);
    uint64_t held = hold(LOCK("{a}room 1")), waiter = start(LOCK("{a}room 2", FOREVER));
    assert_null(conclave_agent_take(agent, 20));
    ok(conclave_agent_end(agent, held));
    ok(next(CONCLAVE_COMPLETION_DONE, waiter));
    is(CONCLAVE_LIMIT, run(LOCK("{a}room 3", FOREVER)));
}

// ---------------------------------------------------------------- polling

static void close_at_once(void *told, const struct conclave_completion *completion) {
    ++*(uint32_t *)told;
    conclave_agent_close(agent);
}

static void a_polled_agent_refuses_at_its_limit_and_closes_in_a_callback(void **state) {
    uint32_t told = 0;
    conclave_agent_free(agent);
    ok(conclave_agent_open(&(struct conclave_agent_options){.endpoints = live_endpoints(),
                                                            .timeout_ms = WAIT_MS,
                                                            .operations = OPERATIONS,
                                                            .polled = true,
                                                            .deliver = close_at_once,
                                                            .context = &told},
                           &agent, NULL));
    for (uint32_t i = 0; i < OPERATIONS; i++) (void)start(CALL(GET, .name = TEXT("{a}missing")));
    is(CONCLAVE_LIMIT, run(CALL(GET, .name = TEXT("{a}missing"))));
    assert_int_equal(counter("calls_refused"), 1);
    while (conclave_agent_poll(agent, 100) == CONCLAVE_OK) continue;
    assert_int_equal(told, OPERATIONS);
}

// ---------------------------------------------------------------- waiting in the agent

// CONCLAVE_QUEUED: the wait has ended before the call.
static enum conclave_status wait_for(const struct conclave_agent_call *call, uint32_t wait_ms,
                                     struct conclave_receipt *given) {
    const struct conclave_result *result;
    enum conclave_status status = conclave_agent_run(agent, call, wait_ms, given, &result);
    if (status == CONCLAVE_OK) status = result ? result->status : CONCLAVE_QUEUED;
    conclave_free(result);
    return status;
}

static void run_pair(void *unused) {
    ok(wait_for(LOCK("{a}pair"), WAIT_MS, &receipt));
    ok(wait_for(CALL(RELEASE, .item = receipt.item), WAIT_MS, &receipt));
}

static void a_lone_caller_wakes_no_thread(void **state) {
    const struct conclave_result *result;
    assert_true(live_pairs_wake_no_thread(run_pair, NULL));
    ok(wait_for(CALL(PUT, .name = TEXT("{a}own"), .value = TEXT("value")), WAIT_MS, &receipt));
    ok(conclave_agent_run(agent, CALL(GET, .name = TEXT("{a}own")), WAIT_MS, &receipt, &result));
    is(CONCLAVE_BAD_REQUEST, wait_for(CALL(GET), WAIT_MS, &receipt));
    assert_string_equal(result->entries[0].value, "value");
    conclave_free(result);
    assert_null(conclave_agent_take(agent, 0));
}

static void store_status(void *status, const struct conclave_completion *completion) {
    *(_Atomic enum conclave_status *)status = completion->status;
}

static void a_call_outlasts_its_wait(void **state) {
    _Atomic enum conclave_status status = CONCLAVE_QUEUED;
    uint64_t held = hold(LOCK("{a}slow"));
    is(CONCLAVE_QUEUED, wait_for(LOCK("{a}slow", .wait_ms = WAIT_MS), 1, &receipt));
    uint64_t second = receipt.item;
    is(CONCLAVE_QUEUED,
       wait_for(LOCK("{a}slow", .wait_ms = WAIT_MS, .done = store_status, .context = &status),
                UINT32_MAX, &receipt));
    ok(conclave_agent_end(agent, held));
    ok(next(CONCLAVE_COMPLETION_DONE, second));
    ok(conclave_agent_end(agent, second));
    soon(other, status == CONCLAVE_OK);
}

#define RUNNERS 4

struct runner {
    pthread_t thread;
    struct conclave_bytes name;
    struct conclave_receipt receipt;
    _Atomic enum conclave_status status;
    atomic_bool has_returned;
};

static void *run_until_woken(void *context) {
    struct runner *runner = context;
    runner->status = wait_for(CALL(ACQUIRE, .name = runner->name, .wait_ms = CONCLAVE_WAIT_FOREVER),
                              UINT32_MAX, &runner->receipt);
    runner->has_returned = true;
    return NULL;
}

static void start_runner(struct runner *runner, const char *name) {
    *runner = (struct runner){.name = {name, strlen(name)}};
    ok(live_lock(other, name, live_lease(other, LONG_TTL_MS), 0, NULL));
    assert_int_equal(pthread_create(&runner->thread, NULL, run_until_woken, runner), 0);
    soon(other, lease_of(name, true) != 0);
}

static void ignore_signal(int number) {}

// The first runner receives, unless the machine is slow, and the others sleep.
static void a_signal_an_end_and_the_close_each_end_a_wait(void **state) {
    static const char *const names[RUNNERS] = {"{a}w0", "{a}w1", "{a}w2", "{a}w3"};
    struct runner runners[RUNNERS];
    (void)signal(SIGUSR1, ignore_signal); // with SA_RESTART
    for (int i = 0; i < RUNNERS; i++) start_runner(&runners[i], names[i]);
    for (int i = 1; i >= 0; i--)
        soon(other, (pthread_kill(runners[i].thread, SIGUSR1), runners[i].has_returned));
    (void)counter("abandoned"); // it takes the lock, under which the receipts were written
    is(CONCLAVE_CANCELLED, conclave_agent_end(agent, runners[2].receipt.item));
    soon(other, runners[2].has_returned);
    conclave_agent_close(agent);
    for (int i = 0; i < RUNNERS; i++) {
        assert_int_equal(pthread_join(runners[i].thread, NULL), 0);
        is(CONCLAVE_QUEUED, runners[i].status);
    }
    for (int i = 0; i < RUNNERS - 1; i++) {
        last = conclave_agent_take(agent, 0);
        assert_true(last->kind == CONCLAVE_COMPLETION_DONE && last->status == CONCLAVE_CLOSED);
    }
    is(CONCLAVE_CLOSED, next(CONCLAVE_COMPLETION_POST, 0));
    is(CONCLAVE_CLOSED, wait_for(LOCK("{a}late"), WAIT_MS, &receipt));
}

static void *add_often(void *failures) {
    struct conclave_receipt own;
    for (int i = 0; i < 200; i++)
        *(atomic_int *)failures +=
            wait_for(CALL(ADD, .name = TEXT("{a}callers"), .addend = 1), WAIT_MS, &own) != 0;
    return NULL;
}

static void each_of_many_callers_gets_its_result(void **state) {
    pthread_t threads[2 * OPERATIONS];
    atomic_int failures = 0;
    int64_t sum;
    for (uint32_t i = 0; i < 2 * OPERATIONS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, add_often, &failures), 0);
    for (uint32_t i = 0; i < 2 * OPERATIONS; i++) (void)pthread_join(threads[i], NULL);
    assert_int_equal(failures, 0);
    ok(conclave_count(other, "{a}callers", &sum));
    assert_int_equal(sum, 2 * OPERATIONS * 200);
    assert_null(conclave_agent_take(agent, 0));
}

SUITE(client_agent) {
    const struct CMUnitTest tests[] = {
        TEST(an_end_in_any_state_leaves_no_lock),
        TEST(locks_share_a_lease_and_permits_do_not),
        TEST(idle_leases_are_few),
        TEST(leases_with_kept_locks_do_not_count_as_idle),
        TEST(a_wait_outlasts_its_lease),
        TEST(a_try_passes_all_leases_that_have_ended),
        TEST(a_kept_lock_needs_no_completion),
        TEST(any_use_can_give_a_kept_lock_back),
        TEST(calls_beyond_the_limit_wait_with_their_arguments),
        TEST(a_commit_tells_fences_from_conditions),
        TEST(wrong_arguments_get_a_reason),
        TEST(a_lease_that_leads_already_does_not_blame_the_cluster),
        TEST(an_unread_watch_pauses_by_itself),
        TEST(closing_ends_each_item_beside_other_calls),
        TEST(a_child_process_repeats_nothing),
        TEST(a_loss_names_its_causes),
        TEST(a_loss_needs_no_memory),
        TEST(a_loss_waits_for_a_preempted_callback),
        TEST(a_watchdog_notices_that_nobody_takes),
        TEST(an_observer_counts_as_a_watch_and_ends_in_any_state),
        TEST(a_polled_agent_names_the_limit_of_waits),
        TEST(releases_of_many_names_wait_for_room),
        TEST(thousands_wait_for_one_name_in_their_order),
        TEST(thousands_of_each_kind_are_served),
        TEST(thousands_of_names_are_held_at_once),
        TEST(names_without_a_place_are_tried_in_rotation),
        TEST(an_upgrade_needs_no_place),
        TEST(a_waiter_without_a_place_ends_with_its_lease),
        TEST(only_a_lasting_lack_of_room_ends_a_wait),
        TEST(a_polled_agent_refuses_at_its_limit_and_closes_in_a_callback),
        TEST(a_lone_caller_wakes_no_thread),
        TEST(a_call_outlasts_its_wait),
        TEST(a_signal_an_end_and_the_close_each_end_a_wait),
        TEST(each_of_many_callers_gets_its_result),
    };
    live_conclave = argv[1];
    live_groups = 2;
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
