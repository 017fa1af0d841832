// No key changes while a living cache has marked its grant, and no writer waits for ever.
#include "fixture.h"

#define PUT    WIRE_ACTION_PUT
#define KEPT   (WIRE_ACQUIRE_LISTEN | WIRE_ACQUIRE_KEEP)
#define TTL_MS 5000u

static const struct machine_limits limits = {
    .sessions = 64, .leases = 16, .locks = 8, .claims = 16, .keys = 16, .pieces = 2048};

struct cache {
    struct client client;
    const char *name;
    uint64_t lease, token;
};

static struct cache keep(const char *name, uint64_t lease) {
    struct cache cache = {client_open(lab), name};
    cache.lease = lease ?: grant(lab, &cache.client, TTL_MS);
    const struct ask ask = {WIRE_OP_LOCK_ACQUIRE, WIRE_MODE_SHARED, .name = name,
                            .lease = cache.lease, .token = KEPT};
    cache.token = client_do(lab, &cache.client, ask).token;
    return cache;
}

static struct machine_reply about(struct cache *cache, uint16_t op) {
    return client_do(
        lab, &cache->client,
        (struct ask){op, .name = cache->name, .lease = cache->lease, .token = cache->token});
}

static struct cache cached_under(const char *name, uint64_t lease) {
    struct cache cache = keep(name, lease);
    OK(about(&cache, WIRE_OP_CACHE));
    return cache;
}

static struct cache cached(const char *name) {
    return cached_under(name, 0);
}

static void give_back(struct cache *cache) {
    OK(about(cache, WIRE_OP_RELEASE));
}

static void assert_waits(struct machine_reply reply, const struct cache *cache) {
    assert_int_equal(reply.status, WIRE_BUSY);
    assert_int_equal(reply.detail, WIRE_BUSY_CACHED);
    assert_int_equal(lab->events_from, lab->journal.last); // nothing has changed
    assert_non_null(notice_of(lab, cache->token));
    assert_int_equal(notice_of(lab, cache->token)->status, WIRE_WANTED);
}

static struct machine_reply again(struct ask ask) {
    return client_again(lab, &client, ask, client.sequence);
}

static uint64_t last_change(void) { // of any key
    return machine_changes(lab->machine).changed;
}

static struct ask commit_of(uint8_t list[WIRE_VALUE_MAX], struct step step) {
    uint32_t length = step_append(list, 0, (struct step){PUT, "other"});
    return (struct ask){WIRE_OP_COMMIT, .value = list,
                        .value_length = step_append(list, length, step)};
}

// The retry runs once, also on a node that has restarted in between.
static void assert_recalls(struct ask ask) {
    struct cache cache = cached("k");
    uint64_t before = last_change();
    assert_waits(client_do(lab, &client, ask), &cache);
    lab = lab_restarted(lab);
    assert_int_equal(again(ask).status, WIRE_BUSY);
    assert_int_equal(last_change(), before);
    give_back(&cache);
    struct machine_reply reply = again(ask);
    assert_true(reply.status == WIRE_OK && !reply.duplicate && last_change() != before);
    assert_true(again(ask).duplicate);
}

static void each_way_to_change_a_key_recalls_its_caches(void **state) {
    static const struct {
        struct wire_txn txn;
        struct wire_action action;
        char name[8];
    } txn = {{.elses = 0, .thens = 1}, {WIRE_OP_ADD, .name_length = 1, .amount = 1}, "k"};
    uint8_t list[WIRE_VALUE_MAX];
    assert_recalls((struct ask){WIRE_OP_PUT, .name = "k", .value = "1", .value_length = 1});
    assert_recalls((struct ask){WIRE_OP_ADD, .name = "k", .amount = 1});
    assert_recalls((struct ask){WIRE_OP_RAISE, .name = "k", .amount = 9});
    assert_recalls((struct ask){WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn});
    assert_recalls((struct ask){WIRE_OP_DELETE, .name = "k"});
    assert_recalls(commit_of(list, (struct step){WIRE_ACTION_ADD, "k", .amount = 1}));
    assert_recalls(commit_of(list, (struct step){WIRE_ACTION_DELETE, "k"}));
    const struct wire_large large = upload_value(lab, &client, "k", 3000);
    assert_recalls(commit_of(list, (struct step){PUT, "k", .large = large}));
    assert_recalls(commit_of(list, (struct step){WIRE_ACTION_DELETE_RANGE, "j", "l"}));
    uint64_t lease = grant(lab, &client, TTL_MS);
    OK(COMMIT(lab, &client, {PUT, "k", .number = lease}));
    assert_recalls((struct ask){WIRE_OP_LEASE_REVOKE, .lease = lease});
}

static void uploaded_steps_stay_for_the_retry(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, .token = 77, .amount = 1,
                              .value = list,
                              .value_length = step_append(list, 0, (struct step){PUT, "k"})}));
    assert_recalls((struct ask){WIRE_OP_COMMIT, .token = 77});
}

static void a_sequential_key_passes_a_cached_name(void **state) {
    const struct ask ask = {WIRE_OP_PUT, WIRE_PUT_SEQUENTIAL, .name = "s"};
    char name[32];
    (void)snprintf(name, sizeof name, "s%020lu", (unsigned long)machine_number(lab->machine) + 5);
    struct cache cache = cached(name); // takes four entries
    assert_waits(client_do(lab, &client, ask), &cache);
    OK(again(ask));
    assert_value(lab, name, NULL);
}

static void what_changes_no_cached_key_does_not_wait(void **state) {
    OK(put(lab, &client, "k", "5"));
    (void)cached("k"), (void)cached("missing"), (void)keep("kept", 0);
    must_hold(lab, &client, "held", grant(lab, &client, TTL_MS));
    OK(put(lab, &client, "kept", ""));
    OK(put(lab, &client, "held", ""));
    OK(client_do(lab, &client, (struct ask){WIRE_OP_RAISE, .name = "k", .amount = 5}));
    OK(client_do(lab, &client, (struct ask){WIRE_OP_DECIDE, .name = "k"}));
    OK(COMMIT(lab, &client, {PUT, "k", .flags = WIRE_STEP_INTERNAL},
              {WIRE_ACTION_DELETE, "missing"}));
    OK(WITH_RESULTS(lab, &client, {WIRE_ACTION_GET, "k"}, {PUT, "k", .flags = WIRE_STEP_ELSE}));
    assert_int_equal(
        client_do(lab, &client, (struct ask){WIRE_OP_PUT, .name = "k", .token = 9}).status,
        WIRE_CONFLICT);
    assert_int_equal(lab->notice_count, 0);
}

static void only_a_grant_that_listens_can_be_marked(void **state) {
    struct cache cache = {client, "k", grant(lab, &client, TTL_MS)};
    cache.token = must_hold(lab, &client, "k", cache.lease);
    cache.client = client_open(lab);
    assert_int_equal(about(&cache, WIRE_OP_CACHE).status, WIRE_MISMATCH);
    cache.token++;
    assert_int_equal(about(&cache, WIRE_OP_CACHE).status, WIRE_NOT_HOLDER);
}

// The library's downgrade can arrive after its mark.
static void a_mark_outlasts_a_conversion_down(void **state) {
    struct cache cache = keep("k", 0);
    cache.token = about(&cache, WIRE_OP_CONVERT_UP).token;
    OK(about(&cache, WIRE_OP_CACHE));
    OK(about(&cache, WIRE_OP_CONVERT_DOWN));
    assert_int_equal(put(lab, &client, "k", "").status, WIRE_BUSY);
}

// ---------------------------------------------------------------- time

static void a_dead_cache_costs_the_rest_of_its_lease(void **state) {
    const struct ask ask = {WIRE_OP_PUT, .name = "k"};
    struct cache cache = cached("k");
    assert_waits(client_do(lab, &client, ask), &cache);
    assert_true(again(ask).status == WIRE_BUSY);
    lab_later(lab, TTL_NS(TTL_MS) - 1);
    assert_waits(again(ask), &cache);
    lab_later(lab, 1);
    OK(again(ask)); // the lease has not been removed yet
}

static void new_caches_wait_for_all_waiting_writers(void **state) {
    const struct ask ask = {WIRE_OP_PUT, .name = "k"};
    struct client other = client_open(lab);
    struct cache cache = cached("k");
    assert_waits(client_do(lab, &client, ask), &cache);
    assert_int_equal(client_do(lab, &other, ask).status, WIRE_BUSY);
    give_back(&cache);
    cache = keep("k", 0);
    lab = lab_restarted(lab);
    assert_int_equal(about(&cache, WIRE_OP_CACHE).status, WIRE_WOULD_BLOCK);
    (void)cached("unrelated");
    OK(again(ask));
    assert_int_equal(about(&cache, WIRE_OP_CACHE).status, WIRE_WOULD_BLOCK);
    OK(client_again(lab, &other, ask, other.sequence));
    OK(about(&cache, WIRE_OP_CACHE));
}

static void more_writers_than_places_keep_caches_out_until_they_give_up(void **state) {
    struct cache cache = cached("k");
    for (uint32_t i = 0; i < 100; i++)
        assert_int_equal(put(lab, &client, "k", "").status, WIRE_BUSY);
    give_back(&cache);
    cache = keep("k", 0);
    lab_later(lab, SECOND);
    assert_int_equal(about(&cache, WIRE_OP_CACHE).status, WIRE_WOULD_BLOCK);
    lab_later(lab, SECOND);
    OK(about(&cache, WIRE_OP_CACHE));
}

// Otherwise a retry of the command that had this place would lose its stored results.
static void a_command_that_waits_moves_the_window(void **state) {
    const struct ask first = {WIRE_OP_PUT, .name = "first"}, ask = {WIRE_OP_PUT, .name = "k"};
    struct cache cache = cached("k");
    OK(client_do(lab, &client, first));
    assert_waits(client_again(lab, &client, ask, client.sequence + WIRE_SESSION_WINDOW), &cache);
    assert_int_equal(again(first).status, WIRE_STALE_SEQUENCE);
}

static void expire_due(uint64_t after_ns) {
    struct wire_expiry due[8];
    lab_later(lab, after_ns);
    uint32_t count = due_leases(lab, due, 8);
    if (count > 0) expire_leases(lab, due, count);
    expire_keys(lab);
}

static void a_key_expires_soon_after_its_caches_have_gone(void **state) {
    OK(COMMIT(lab, &client, {PUT, "k", "1", .amount = 100}));
    struct cache cache = cached("k");
    expire_due(TTL_NS(100));
    assert_value(lab, "k", "1");
    assert_non_null(notice_of(lab, cache.token));
    give_back(&cache);
    expire_due(3 * MS);
    assert_value(lab, "k", NULL);
    (void)cached("k");
}

static void only_the_keys_of_an_expired_lease_wait_for_their_caches(void **state) {
    uint64_t lease = grant(lab, &client, 100);
    must_hold(lab, &client, "lock", lease);
    OK(COMMIT(lab, &client, {PUT, "k", "1", .number = lease}, {PUT, "b", "2", .number = lease}));
    struct cache cache = cached("k");
    expire_due(TTL_NS(100));
    assert_value(lab, "k", "1");
    assert_value(lab, "b", "2");
    assert_int_equal(holder_token(lab, "lock"), 0);
    lab = lab_restarted(lab);
    uint64_t token = must_hold(lab, &client, "lock", grant(lab, &client, TTL_MS));
    assert_int_equal(keepalive(lab, &client, lease).status, WIRE_LEASE_EXPIRED);
    give_back(&cache);
    expire_due(3 * MS);
    assert_int_equal(machine_sizes(lab->machine).keys, 0);
    assert_int_equal(holder_token(lab, "lock"), token);
}

static void leases_do_not_wait_for_themselves_or_for_each_other(void **state) {
    const struct ask pausable = {WIRE_OP_LEASE_GRANT, WIRE_LEASE_PAUSABLE, .amount = 100};
    uint64_t a = client_do(lab, &client, pausable).token,
             b = client_do(lab, &client, pausable).token;
    uint64_t own = grant(lab, &client, TTL_MS);
    OK(COMMIT(lab, &client, {PUT, "a", .number = a}, {PUT, "b", .number = b},
              {PUT, "own", .number = own}));
    (void)cached_under("a", b), (void)cached_under("b", a), (void)cached_under("own", own);
    OK(revoke(lab, &client, own));
    expire_due(300 * MS);
    assert_int_equal(machine_sizes(lab->machine).keys, 0);
}

// The clients of the old cluster may still read from their caches.
static void a_restored_cache_is_awaited_for_its_ttl(void **state) {
    (void)cached("k");
    machine_rebuild_cluster(lab->machine,
                            &(struct machine_rebuild){.cluster_uid = 77, .skip = 1u << 20});
    lab = lab_restarted(lab);
    assert_int_equal(put(lab, &client, "k", "").status, WIRE_BUSY);
    lab_later(lab, TTL_NS(TTL_MS));
    OK(put(lab, &client, "k", ""));
}

static void below_the_level_a_mark_is_no_valid_entry(void **state) {
    union command command;
    open_lab(&limits, FEATURE_CACHES - 1);
    struct cache cache = keep("k", 0);
    command_build(&command, &(struct ask){WIRE_OP_CACHE, .session = client.session, .sequence = 1,
                                          .name = "k", .lease = cache.lease, .token = cache.token});
    lab_apply_raw(lab, RAFT_ENTRY_COMMAND, &command, command.request.head.length);
    assert_int_equal(machine_fault(lab->machine), MACHINE_FAULT_ENTRY);
}

SUITE(machine_cache) {
    const struct CMUnitTest tests[] = {
        TEST(each_way_to_change_a_key_recalls_its_caches),
        TEST(uploaded_steps_stay_for_the_retry),
        TEST(a_sequential_key_passes_a_cached_name),
        TEST(what_changes_no_cached_key_does_not_wait),
        TEST(only_a_grant_that_listens_can_be_marked),
        TEST(a_mark_outlasts_a_conversion_down),
        TEST(a_dead_cache_costs_the_rest_of_its_lease),
        TEST(new_caches_wait_for_all_waiting_writers),
        TEST(more_writers_than_places_keep_caches_out_until_they_give_up),
        TEST(a_command_that_waits_moves_the_window),
        TEST(a_key_expires_soon_after_its_caches_have_gone),
        TEST(only_the_keys_of_an_expired_lease_wait_for_their_caches),
        TEST(leases_do_not_wait_for_themselves_or_for_each_other),
        TEST(a_restored_cache_is_awaited_for_its_ttl),
        TEST(below_the_level_a_mark_is_no_valid_entry),
    };
    return cmocka_run_group_tests_name("machine_cache", tests, NULL, NULL);
}
