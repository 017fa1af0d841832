// What a gateway believes of the keys in its mirror.
#include "../mirror/filling.h"
#include "commit/backlog.h"
#include "redis/service/service.h"
#include "registry/registrar.h"

#define S    ((int64_t)SECOND_NS)
#define NOON (1800000000 * S)

static struct keyspace keyspace;
static struct upstream own = {&keyspace};
static struct registrar *registrar;
static uint64_t clock_ns, revision;

static uint64_t now_ns(void *context) {
    return clock_ns;
}

static int64_t wall_ns(void) {
    return 7;
}

static void wake(struct upstream *upstream) {}

static int set_up(void **state) {
    static const struct registry_options options = {.wall_ns = wall_ns};
    keyspace = (struct keyspace){open_mirror(MIB), &own, .now_ns = now_ns, .cluster_uid = 1};
    own.wake = wake;
    registrar = registry_create(&keyspace, &options);
    clock_ns = revision = 1;
    return 0;
}

static int tear_down(void **state) {
    registry_free(registrar);
    mirror_free(keyspace.mirror);
    return 0;
}

static void put(struct registry_name name, struct bytes value, uint64_t lease, uint64_t version) {
    mirror_apply(keyspace.mirror, &(struct record){{name.data, name.length},
                                                   value,
                                                   .modified = ++revision,
                                                   .number = version,
                                                   .lease = lease,
                                                   .internal = true});
    mirror_advance(keyspace.mirror, revision, 0, 0);
}

static void put_entry(uint64_t named, uint64_t lease, uint64_t version) {
    put(registry_name_of_entry(NULL, 0, named), TEXT("\1\1g"), lease, version);
}

static void put_clock(struct registry_clock clock, uint64_t lease) {
    uint8_t value[REGISTRY_VALUE_BYTES];
    put(registry_name_of_clock(NULL, 0), (struct bytes){value, registry_write_clock(&clock, value)},
        lease, 1);
}

static struct wire_barrier answer;
static uint64_t revoked;

// Takes the place of the cluster.
__typeof__(backlog_call) __wrap_backlog_call;
enum wire_status_code __wrap_backlog_call(struct upstream *upstream, const struct engine_call *call,
                                          engine_done_fn done, void *context) {
    if (call->op == WIRE_OP_LEASE_REVOKE) {
        revoked = call->lease;
        return WIRE_OK;
    }
    done(context, &(struct engine_result){
                      .index = revision, .value = &answer, .value_length = sizeof answer});
    return WIRE_OK;
}

__typeof__(engine_mark_paced) __wrap_engine_mark_paced;
void __wrap_engine_mark_paced(struct engine *engine, uint64_t secret) {}

static void expect_success(void *context, enum wire_status_code status) {
    assert_int_equal(status, WIRE_OK);
}

static void answer_barrier(uint64_t term, int64_t cluster_ns) {
    struct upstream_wait wait = {expect_success};
    answer = (struct wire_barrier){
        .touched = revision, .cluster_uid = 1, .term = term, .time_ns = (uint64_t)cluster_ns};
    clock_ns++;
    upstream_await_barrier(&own, &wait);
    upstream_flush(&own);
}

static void planted_and_restored_entries_do_not_count(void **state) {
    put_entry(9, 9, 1);
    put_entry(8, 8, 1);
    put_entry(7, 70, 2);
    assert_int_equal(registry_roster(registrar)->len, 0);
    put_entry(8, 8, 2);
    put_entry(9, 9, 2);
    const GPtrArray *roster = registry_roster(registrar);
    assert_int_equal(roster->len, 2);
    assert_int_equal(((const struct registry_member *)roster->pdata[0])->lease, 9); // the oldest
}

static void an_own_entry_from_before_the_news_of_a_restore_is_revoked(void **state) {
    answer_barrier(1, 0);
    roster_work(registrar);
    put_entry(9, 9, 2);
    registrar->listing = (struct registry_listing){.lease = 9, .cluster_uid = 1};
    keyspace.cluster_uid = 2;
    roster_work(registrar); // a renewal is open, so it still has the lease
    assert_int_equal(revoked, 0);
    registrar->listing = (struct registry_listing){.lease = 10, .cluster_uid = 2};
    registrar->roster.is_stale = true;
    roster_work(registrar);
    assert_int_equal(revoked, 9);
}

static void a_planted_clock_does_not_count(void **state) {
    put_clock((struct registry_clock){1, 1, .day_ns = NOON}, 9);
    answer_barrier(1, 0);
    assert_int_equal(registry_day_ns(registrar), wall_ns());
}

// The outage has taken 1000 s, and cluster time has missed them. It was 10 s before.
static void an_outage_counts_once(void **state) {
    put_clock((struct registry_clock){1, 1, .day_ns = NOON}, 0);
    answer_barrier(1, 10 * S);
    assert_int_equal(registry_day_ns(registrar), NOON + 10 * S);
    clock_ns += 1000 * SECOND_NS;
    assert_int_equal(registry_day_ns(registrar), NOON + 1009 * S);
    put_clock((struct registry_clock){1, 2, .cluster_ns = 9 * S, .day_ns = NOON + 1009 * S}, 0);
    assert_int_equal(registry_day_ns(registrar), NOON + 1009 * S); // with the old barrier
    answer_barrier(2, 11 * S);
    assert_int_equal(registry_day_ns(registrar), NOON + 1011 * S);
    answer_barrier(2, 10 * S); // a late one
    assert_true(registry_day_ns(registrar) >= NOON + 1011 * S);
}

static void begin_second_term_after_outage(void) {
    put_clock((struct registry_clock){1, 1, .day_ns = NOON}, 0);
    answer_barrier(1, 0);
    assert_int_equal(registry_day_ns(registrar), NOON);
    assert_false(registry_day_is_pending(registrar));
    clock_ns += 9 * SECOND_NS;
    answer_barrier(2, 0);
    assert_true(registry_day_is_pending(registrar));
}

static void the_stored_clock_replaces_a_higher_count(void **state) {
    begin_second_term_after_outage();
    put_clock((struct registry_clock){1, 2, .day_ns = NOON + 8 * S, .doubt_ns = S}, 0);
    assert_true(registry_day_is_pending(registrar));
    answer_barrier(2, 0);
    assert_false(registry_day_is_pending(registrar));
    assert_int_equal(registry_day_ns(registrar), NOON + 8 * S);
    assert_int_equal(registrar->time.clock.doubt_ns, S);
}

static void clients_wait_only_briefly_in_each_term(void **state) {
    begin_second_term_after_outage();
    clock_ns += 2 * SECOND_NS;
    assert_false(registry_day_is_pending(registrar));
    assert_true(registry_day_ns(registrar) > NOON + 10 * S);
    answer_barrier(3, 0);
    assert_true(registry_day_is_pending(registrar));
    registrar->time.has_failed = true;
    assert_false(registry_day_is_pending(registrar));
    put_clock((struct registry_clock){1, 3, .day_ns = NOON}, 0); // another gateway was not refused
    answer_barrier(3, 0);
    assert_false(registry_day_is_pending(registrar));
    registrar->time.retry_ns = clock_ns + PAUSE_NS;
    answer_barrier(4, 0);
    assert_true(registry_day_is_pending(registrar));
    assert_true(registrar->time.retry_ns <= clock_ns); // they don't wait for that pause
}

// After a conflict, a script runs again without a barrier.
static void the_mirror_can_bring_the_news_of_a_term(void **state) {
    begin_second_term_after_outage();
    put_clock((struct registry_clock){1, 2, .day_ns = NOON}, 0);
    answer_barrier(2, 0);
    assert_false(registry_day_is_pending(registrar));
    clock_ns += 9 * SECOND_NS;
    put_clock((struct registry_clock){1, 3, .day_ns = NOON}, 0);
    assert_true(registry_day_is_pending(registrar));
}

static void a_late_barrier_does_not_hide_a_newer_one(void **state) {
    put_clock((struct registry_clock){1, 1, .day_ns = NOON}, 0);
    answer_barrier(1, 20 * S);
    answer_barrier(1, 10 * S);
    assert_true(registry_day_ns(registrar) >= NOON + 20 * S);
}

// A count can be behind its barrier when the mirror is reset.
static void no_count_is_complete_while_the_mirror_loads(void **state) {
    struct redis redis = {.keyspace = &keyspace, .registrar = registrar};
    struct count_sync *count_sync = count_sync_create(&redis);
    answer_barrier(1, 0);
    assert_true(count_sync_is_complete(count_sync));
    mirror_reset(keyspace.mirror, false);
    assert_false(count_sync_is_complete(count_sync));
    count_sync_free(count_sync);
}

SUITE(registry_reading) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(planted_and_restored_entries_do_not_count, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_own_entry_from_before_the_news_of_a_restore_is_revoked,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_planted_clock_does_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_outage_counts_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_mirror_can_bring_the_news_of_a_term, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_stored_clock_replaces_a_higher_count, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(clients_wait_only_briefly_in_each_term, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_late_barrier_does_not_hide_a_newer_one, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(no_count_is_complete_while_the_mirror_loads, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
