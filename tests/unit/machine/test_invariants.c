// The invariants of the lock tables and of snapshots. Each test plants a fault in the state, and
// expects an assertion or machine_check_locks() to name it, or a restore to refuse it.
#include "fixture.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"
#include "stops.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 8, .locks = 256, .claims = 256, .keys = 8, .pieces = 64};

static struct machine *m;
static uint64_t leases[4];

// The lock in slot 1 gets the claims 1 to 4, each with the lease in the same slot: two readers that
// hold it, and two writers that wait.
static void begin(void) {
    open_lab(&limits, FEATURE_LEVEL_NEWEST);
    m = lab->machine;
    for (uint32_t i = 0; i < 4; i++) leases[i] = grant(lab, &client, 10000);
    for (uint32_t i = 0; i < 4; i++)
        acquire_as(lab, &client, "a", leases[i], 5000, i < 2 ? WIRE_MODE_SHARED : 0, 0);
}

#define assert_check_says(reason, fault)                                                           \
    do {                                                                                           \
        begin();                                                                                   \
        fault;                                                                                     \
        assert_non_null(machine_check_locks(m));                                                   \
        assert_string_equal(machine_check_locks(m), reason);                                       \
    } while (false)

// Compares nothing. The mutants that name it die by assertions.
static void ordinary_work_breaks_no_invariant(void **state) {
    begin();
    for (uint32_t i = 0; i < 4; i++)
        acquire_as(lab, &client, "permits", leases[i], 5000, WIRE_MODE_PERMIT, 2);
    struct stream stream = {0};
    machine_snapshot_begin(m, NULL);
    for (uint32_t i = 0; i < 4; i++) revoke(lab, &client, leases[i]);
    while (stream_pull(&stream, lab)) continue;
    stream_free(&stream);
}

static void the_check_names_broken_lists(void **state) {
    assert_check_says("a lock has miscounted its claims", lock_at(m, 1)->waiters++);
    assert_check_says("a queue does not end at its last waiter", lock_at(m, 1)->last_waiter = 3);
    assert_check_says("a lock lists a claim that has ended", claim_at(m, 4)->next = 9);
    assert_check_says("a claim does not point back to its lock", claim_at(m, 4)->next = 3);
    assert_check_says("a claim does not point back to its lease", claim_at(m, 1)->lease = 2);
    assert_check_says("a lease has miscounted its claims", lease_at(m, 1)->claim_count++);
    assert_check_says("a lock is not found by its name", lock_at(m, 1)->label.bytes[0]++);
    assert_check_says("the kept locks are miscounted", m->keepers++);
}

static void the_check_names_broken_rules(void **state) {
    assert_check_says("a claim does not fit its lock", claim_at(m, 1)->mode = WIRE_MODE_EXCLUSIVE);
    assert_check_says("the tokens of a lock do not rise", claim_at(m, 1)->token += 2);
    assert_check_says("a waiter was not given its lock", claim_at(m, 3)->mode = WIRE_MODE_SHARED);
    assert_check_says("a waiter has overtaken another", (claim_dequeue(m, 3), claim_enqueue(m, 3)));
    assert_check_says("a wait or a lock-delay would never end", wheel_remove(&m->wait_wheel, 4));
    assert_check_says("a lease would never expire", wheel_remove(&m->lease_wheel, 1));
}

static void a_wrong_grant_stops_the_machine(void **state) {
    begin();
    claim_dequeue(m, 3);
    assert_stops("claim->mode == WIRE_MODE_SHARED", lock_grant(m, 3));
    begin();
    m->number = 1;
    assert_stops("tokens never fall", lock_grant(m, 3));
    begin();
    assert_stops("lock->first_holder == slot", lock_drop_holder(m, 3));
    begin();
    lease_at(m, 4)->claim_count++;
    assert_stops("inherits nothing", lease_end(m, 4, WIRE_NO_LEASE, 0));
}

static void a_snapshot_that_misses_an_object_is_not_finished(void **state) {
    static _Alignas(8) uint8_t buffer[65536];
    begin();
    machine_snapshot_begin(m, NULL);
    lock_edit(m, 1);
    m->pools[TABLE_LOCK].copy_count = 0;
    assert_stops("each selected object was written once",
                 machine_snapshot_read(m, buffer, sizeof buffer));
}

static bool is_restored(void) {
    struct stream stream = stream_of(lab);
    struct lab *other = lab_bare(&limits);
    bool good = lab_restore(other, &stream, &stream.length, 1);
    lab_close(other);
    stream_free(&stream);
    return good;
}

static void move_to_lease(uint32_t slot, uint32_t lease) {
    claim_unlink_from_lease(m, claim_at(m, slot));
    claim_at(m, slot)->lease = lease;
    claim_link_to_lease(m, slot);
}

// Later commands would run into assertions with these states.
static void a_snapshot_with_a_stray_conversion_is_refused(void **state) {
    begin();
    claim_at(m, 3)->flags = CLAIM_CONVERTS;
    assert_false(is_restored()); // its lease holds nothing
    move_to_lease(3, 1);
    assert_true(is_restored());
    move_to_lease(4, 1);
    assert_false(is_restored()); // it could take this waiter for its grant
}

static void a_snapshot_whose_tokens_would_wrap_is_refused(void **state) {
    begin();
    m->cluster.first_number = WIRE_FIRST_NUMBER_MAX;
    assert_true(is_restored());
    m->cluster.first_number = UINT64_MAX - m->head.applied;
    assert_false(is_restored());
}

SUITE(machine_invariants) {
    const struct CMUnitTest tests[] = {
        TEST(ordinary_work_breaks_no_invariant),
        TEST(the_check_names_broken_lists),
        TEST(the_check_names_broken_rules),
        TEST(a_wrong_grant_stops_the_machine),
        TEST(a_snapshot_that_misses_an_object_is_not_finished),
        TEST(a_snapshot_with_a_stray_conversion_is_refused),
        TEST(a_snapshot_whose_tokens_would_wrap_is_refused),
    };
    return cmocka_run_group_tests_name("machine_invariants", tests, NULL, NULL);
}
