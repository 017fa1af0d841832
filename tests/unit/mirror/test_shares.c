// What identities take from a gateway: their quotas, their time slices, and their room for commits.
#include "commit/job.h"
#include "common/metrics.h"
#include "filling.h"
#include "mirror/watchers.h"

static struct share *hog, *other;
static GString *order; // a letter for each thing that has happened
static uint64_t clock_ns = SECOND_NS;

static int set_up(void **state) {
    hog = share_open("hog");
    other = share_open("other");
    order = g_string_new("");
    return 0;
}

static int tear_down(void **state) {
    share_set_quotas(hog, (struct share_quotas){0});
    while (shares_need_time()) shares_work(clock_ns += 60 * SECOND_NS);
    for (enum resource resource = 0; resource < SHARE_RESOURCES; resource++)
        assert_int_equal(shares_total(resource), 0);
    share_close(hog);
    share_close(other);
    g_string_free(order, true);
    return 0;
}

static void note(void *letter) {
    g_string_append_c(order, (char)GPOINTER_TO_INT(letter));
}

static void *letter_of(const struct share *share) {
    return GINT_TO_POINTER(share == hog ? 'h' : 'o');
}

static void limit_hog(uint64_t requests_per_s) {
    share_set_quotas(hog, (struct share_quotas){requests_per_s});
}

// ---------------------------------------------------------------- accounts

static void an_identity_has_one_share_while_it_holds_anything(void **state) {
    struct share *brief = share_open("brief");
    uint32_t number = share_number(brief);
    share_hold(brief, SHARE_WATCHES, 1);
    share_close(brief);
    struct share *second = share_open("second");
    assert_int_not_equal(share_number(second), number);
    assert_ptr_equal(share_open("brief"), brief);
    share_hold(brief, SHARE_WATCHES, -1);
    share_close(brief);
    struct share *third = share_open("a \"third\"\n");
    assert_int_equal(share_number(third), number);
    assert_string_equal(share_name(third), "the user \"a \\\"third\\\"\\n\"");
    share_close(second);
    share_close(third);
}

static void one_can_use_a_whole_limit_and_a_modest_one_still_gets_room(void **state) {
    assert_true(share_has_room(hog, SHARE_HANDLES, 100, 100));
    share_hold(hog, SHARE_HANDLES, 100);
    assert_false(share_has_room(hog, SHARE_HANDLES, 1, 100));
    assert_true(share_has_room(other, SHARE_HANDLES, 25, 100));
    assert_false(share_has_room(other, SHARE_HANDLES, 26, 100));
    share_hold(hog, SHARE_HANDLES, -40);
    share_hold(other, SHARE_HANDLES, 40);
    assert_false(share_has_room(other, SHARE_HANDLES, 1, 100));
    assert_true(share_has_room(NULL, SHARE_HANDLES, 1, 100));
    share_hold(hog, SHARE_HANDLES, -60);
    share_hold(other, SHARE_HANDLES, -40);
}

static void quotas_are_a_rule_that_allows_nothing(void **state) {
    const uint64_t quotas[WIRE_QUOTAS] = {[WIRE_QUOTA_WATCHES] = 2, [WIRE_QUOTA_REQUESTS] = 20};
    uint8_t rule[sizeof(struct wire_rule) + sizeof quotas] = {0, sizeof quotas};
    struct rights rights = {0};
    memcpy(rule + sizeof(struct wire_rule), quotas, sizeof quotas);
    assert_int_equal(rights_add(&rights, (struct bytes){rule, sizeof rule}), 1);
    assert_false(rights_cover(&rights, WIRE_MAY_ALL,
                              range_of_prefix((struct bytes){rule + 2, 56}, (uint8_t[56]){0})));
    share_set_quotas(hog, rights_quotas(&rights));
    assert_true(share_is_paced(hog) && share_may_watch(hog, 2) && !share_may_watch(hog, 3));
    rights_clear(&rights);
}

// ---------------------------------------------------------------- the quota `requests`

// Sends requests as fast as it may, and sleeps as a loop would. Returns their number.
static uint32_t flood(enum pace pace, uint64_t duration_ns) {
    struct share_wait wait = {note, letter_of(hog)};
    uint32_t count = 0;
    for (uint64_t end_ns = clock_ns + duration_ns; clock_ns < end_ns;) {
        for (; share_admit(hog, pace, &wait); wait.is_paid = false) count++;
        uint64_t sleep_ns = shares_work(clock_ns);
        if (!wait.is_paid) shares_work(clock_ns += sleep_ns);
    }
    share_cancel(&wait);
    return count;
}

static void the_rate_is_the_quota_however_long_it_was_idle(void **state) {
    for (uint64_t rate = 1; rate <= 100000; rate *= 10) {
        limit_hog(rate);
        shares_work(clock_ns += 3600 * SECOND_NS);
        assert_in_range(flood(PACE_ORDINARY, 3 * SECOND_NS), 3 * rate, 3 * rate + rate / 10 + 1);
    }
}

static void requests_wait_in_their_order_but_renewals_and_others_pass(void **state) {
    struct share_wait waits[4], more = {0};
    limit_hog(10);
    for (int i = 0; i < 4; i++) {
        waits[i] = (struct share_wait){note, GINT_TO_POINTER('a' + i)};
        assert_int_equal(share_admit(hog, PACE_ORDINARY, &waits[i]), i == 0);
    }
    assert_false(share_admit(hog, PACE_ORDINARY, &waits[1]) || share_admit_now(hog));
    assert_true(share_admit(hog, PACE_VITAL, &more) && share_admit_now(other));
    share_cancel(&waits[2]);
    for (int i = 0; i < 10; i++) shares_work(clock_ns += 50 * MS_NS);
    assert_string_equal(order->str, "bd");
    assert_int_equal(metrics[GAUGE_REQUESTS_PACED], 0);
    assert_in_range(flood(PACE_VITAL, SECOND_NS), SHARE_VITAL_PER_S, 2 * SHARE_VITAL_PER_S);
}

static void long_work_counts_but_its_debt_is_bounded(void **state) {
    limit_hog(100);
    share_charge(hog, SHARE_REQUEST_NS / 2 - 1);
    assert_false(shares_need_time());
    share_charge(hog, 200 * SHARE_REQUEST_NS);
    assert_in_range(flood(PACE_ORDINARY, 3 * SECOND_NS), 100, 111);
    share_charge(hog, UINT64_MAX);
    assert_in_range(flood(PACE_ORDINARY, SHARE_DEBT_NS_MAX + SECOND_NS), 99, 101);
}

static void slices_are_short_only_while_several_identities_are_active(void **state) {
    assert_true(share_admit_now(hog));
    while (shares_need_time()) shares_work(clock_ns += 60 * SECOND_NS);
    assert_true(share_admit_now(NULL) && share_admit_now(hog) && !shares_need_time());
    assert_true(share_admit_now(other) && shares_need_time());
    shares_work(clock_ns);
    assert_in_range(shares_slice(1000), 1, 500);
    shares_work(clock_ns += 60 * SECOND_NS);
    assert_int_equal(shares_slice(1000), 1000);
}

// ---------------------------------------------------------------- fairness in the mirror

#define CROWD 50u // of the hog, before one of the other identity

static struct share *owner_of(size_t number) {
    return number < CROWD ? hog : other;
}

static void assert_other_was_early(size_t most) {
    assert_non_null(strchr(order->str, 'o'));
    assert_in_range(strchr(order->str, 'o') - order->str, 0, most);
}

static void end_wait(void *letter, enum wire_status_code status) {
    note(letter);
}

static void waits_take_turns(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    struct mirror_wait waits[CROWD + 1];
    for (size_t i = 0; i <= CROWD; i++) {
        waits[i] = (struct mirror_wait){5, 0, 0, end_wait, letter_of(owner_of(i)), owner_of(i)};
        mirror_await(mirror, &waits[i]);
    }
    mirror_advance(mirror, 5, 0, 0);
    assert_other_was_early(1);
    mirror_free(mirror);
}

static void an_identity_that_was_served_last_does_not_pass_an_older_wait(void **state) {
    struct mirror *mirror = open_mirror(MIB);
    struct mirror_wait waits[4];
    for (size_t i = 0; i < 4; i++) {
        struct share *share = i % 2 == 0 ? hog : other;
        waits[i] = (struct mirror_wait){5 + i / 2, 0, 0, end_wait, letter_of(share), share};
        mirror_await(mirror, &waits[i]);
    }
    mirror_advance(mirror, 5, 0, 0);
    mirror_advance(mirror, 6, 0, 0);
    assert_string_equal(order->str, "hoho");
    mirror_free(mirror);
}

struct long_task {
    struct mirror_task mirror_task;
    uint32_t slices;
};

// Only its later slices are noted.
static bool use_slice(struct mirror_task *mirror_task, struct slice *slice) {
    uint32_t slices = ((struct long_task *)mirror_task)->slices++;
    if (slices > 0) note(letter_of(mirror_task->share));
    slice->left = 0;
    return slices < 3;
}

static void tasks_take_turns_and_are_charged(void **state) {
    limit_hog(1000);
    for (int is_heavy = 0; is_heavy < 2; is_heavy++) {
        struct mirror *mirror = open_mirror(MIB);
        struct long_task tasks[CROWD + 1];
        for (size_t i = 0; i <= CROWD; i++) {
            tasks[i] = (struct long_task){{use_slice, is_heavy, owner_of(i)}};
            mirror_task_start(mirror, &tasks[i].mirror_task);
        }
        work(mirror);
        assert_true(g_str_has_prefix(order->str, "hohohohh"));
        g_string_truncate(order, 0);
        mirror_free(mirror);
    }
    assert_false(share_admit_now(hog));
}

static bool deliver(struct watcher *watcher, const struct version *const *events, size_t count) {
    assert_true(events[0]->length == 0 || events[0]->value[0] == 'v');
    note(letter_of(watcher->share));
    return true;
}

static void watchers_take_turns(void **state) {
    static const struct watcher_hooks hooks = {deliver};
    for (int are_behind = 0; are_behind < 2; are_behind++) {
        struct mirror *mirror = open_mirror(MIB);
        struct watcher watchers[CROWD + 1];
        if (are_behind) change(mirror, 2, "k", "v");
        for (size_t i = 0; i <= CROWD; i++) {
            watchers[i] = (struct watcher){&hooks, {TEXT("k"), TEXT("l")}, 2, owner_of(i)};
            watcher_add(mirror, &watchers[i]);
        }
        if (!are_behind) change(mirror, 2, "k", "v");
        work(mirror);
        assert_int_equal(order->len, CROWD + 1);
        assert_other_was_early(1);
        for (size_t i = 0; i <= CROWD; i++) watcher_remove(mirror, &watchers[i]);
        g_string_truncate(order, 0);
        mirror_free(mirror);
    }
}

// Many events for many watchers leave all watchers behind.
static void a_watcher_pays_only_for_history_that_it_has_asked_for(void **state) {
    static const struct watcher_hooks hooks = {deliver};
    static struct watcher crowd[300], own[CROWD];
    struct mirror *mirror = open_mirror(16 * MIB);
    share_set_quotas(other, (struct share_quotas){100});
    for (size_t i = 0; i < G_N_ELEMENTS(crowd); i++) {
        crowd[i] = (struct watcher){&hooks, {TEXT("a0"), TEXT("a:")}, 2, hog};
        watcher_add(mirror, &crowd[i]);
    }
    for (int is_old = 0; is_old < 2; is_old++) {
        for (size_t i = 0; i < CROWD; i++) {
            own[i] = (struct watcher){&hooks, {TEXT("b0"), TEXT("b:")}, 2, other};
            watcher_add(mirror, &own[i]);
        }
        for (int i = 0; !is_old && i < 2000; i++) {
            g_autofree char *name = g_strdup_printf("a%d", i);
            add(mirror, 2, name, "v");
        }
        if (!is_old) mirror_advance(mirror, 2, 0, 0);
        assert_int_equal(own[0].state, WATCHER_BEHIND);
        work(mirror);
        assert_int_equal(share_admit_now(other), !is_old);
        for (size_t i = 0; i < CROWD; i++) watcher_remove(mirror, &own[i]);
    }
    for (size_t i = 0; i < G_N_ELEMENTS(crowd); i++) watcher_remove(mirror, &crowd[i]);
    share_set_quotas(other, (struct share_quotas){0});
    mirror_free(mirror);
}

// The history has no room, and the line with the oldest event is not the next one.
static void the_events_of_each_line_stay_until_they_are_delivered(void **state) {
    static const struct watcher_hooks hooks = {deliver};
    struct mirror *mirror = open_mirror(1);
    struct watcher watchers[2 * CROWD];
    mirror_set_slice(mirror, 8);
    for (size_t i = 0; i < 2 * CROWD; i++) {
        watchers[i] = (struct watcher){
            &hooks, {TEXT(i < CROWD ? "a" : "b"), TEXT(i < CROWD ? "b" : "c")}, 2, owner_of(i)};
        watcher_add(mirror, &watchers[i]);
    }
    change(mirror, 2, "a", "v");
    change(mirror, 3, "a", "v");
    change(mirror, 4, "b", "v");
    uint32_t slices = 0;
    for (; mirror_work(mirror); slices++)
        assert_true(watcher_has_all(&watchers[CROWD - 1]) || mirror_state(mirror)->floor <= 2);
    assert_true(slices > 0);
    for (size_t i = 0; i < 2 * CROWD; i++) watcher_remove(mirror, &watchers[i]);
    mirror_free(mirror);
}

// ---------------------------------------------------------------- commits

// Its engine reaches no node, so each commit that is sent ends after a second.
static struct {
    struct keyspace keyspace;
    struct upstream hog, other;
    void *memory;
} the;

static uint64_t read_clock(void *context) {
    return clock_ns;
}

static void wake_upstream(struct upstream *upstream) {}

static void open_keyspace(void) {
    const struct engine_options options = {.endpoints = {1},
                                           .endpoint_count = 1,
                                           .cluster = 1,
                                           .groups = 1,
                                           .timeout_ns = SECOND_NS,
                                           .operations = 64,
                                           .allocate = malloc,
                                           .release = free};
    size_t bytes = ROUND_UP(engine_bytes(&options), 64);
    the.memory = memset(aligned_alloc(64, bytes), 0, bytes);
    the.keyspace = (struct keyspace){open_mirror(MIB), &the.other, 3600 * SECOND_NS, read_clock};
    the.hog = the.other = (struct upstream){
        &the.keyspace, engine_create(the.memory, &options, clock_ns), .wake = wake_upstream};
    the.hog.share = hog;
    the.other.share = other;
}

static void close_keyspace(void) {
    mirror_stop(the.keyspace.mirror);
    engine_close(the.hog.engine);
    g_clear_pointer(&the.keyspace.key_queues, key_queues_free);
    mirror_free(the.keyspace.mirror);
    assert_int_equal(the.keyspace.upload_bytes, 0);
    fair_clear(&the.keyspace.uploaders);
    fair_clear(&the.keyspace.paced_uploaders);
    free(the.memory);
}

struct put {
    struct job job;
    size_t bytes;
};

static void plan_large_put(struct job *job) {
    static const uint8_t value[MIB];
    plan_put(&job->plan, TEXT("k"), (struct bytes){value, ((struct put *)job)->bytes}, 0, 0);
}

static void end_put(struct job *job, enum wire_status_code status) {
    note(letter_of(job->upstream->share));
}

static bool is_sent_at_once(struct put *put, struct upstream *upstream, size_t bytes) {
    uint64_t commits = metrics[COUNT_COMMITS];
    *put = (struct put){{upstream, plan_large_put, end_put}, bytes};
    job_run(&put->job);
    work(the.keyspace.mirror);
    return metrics[COUNT_COMMITS] > commits;
}

static void await_puts(size_t count) {
    for (int i = 0; i < 100 && order->len < count; i++) {
        engine_tick(the.hog.engine, clock_ns += 2 * SECOND_NS);
        work(the.keyspace.mirror);
    }
    assert_int_equal(order->len, count);
}

static void a_paced_identity_waits_only_for_itself_and_nobody_for_it(void **state) {
    struct put jobs[4];
    open_keyspace();
    limit_hog(100);
    assert_true(is_sent_at_once(&jobs[0], &the.hog, MIB));
    assert_false(is_sent_at_once(&jobs[1], &the.hog, 4 * KIB));
    assert_true(is_sent_at_once(&jobs[2], &the.other, MIB));
    assert_false(is_sent_at_once(&jobs[3], &the.other, MIB));
    await_puts(4);
    close_keyspace();
}

static void identities_take_turns_with_large_commits(void **state) {
    struct put jobs[6];
    open_keyspace();
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(is_sent_at_once(&jobs[i], &the.hog, MIB), i == 0);
    assert_true(is_sent_at_once(&jobs[4], &the.other, 60 * KIB));
    assert_false(is_sent_at_once(&jobs[5], &the.other, 60 * KIB));
    await_puts(6);
    assert_string_equal(order->str + 2, "hohh");
    close_keyspace();
}

static void wake_contender(struct contender *contender) {
    note(letter_of(contender->upstream->share));
}

static void a_paced_identity_yields_a_key_that_others_wait_for(void **state) {
    const struct conclave_step guard = {.name = "k", .name_length = 1};
    struct contender contenders[4];
    open_keyspace();
    struct key_queues *key_queues = the.keyspace.key_queues = key_queues_create(&the.keyspace);
    limit_hog(100);
    for (size_t i = 0; i < 4; i++) {
        contenders[i] =
            (struct contender){i < 3 ? &the.hog : &the.other, UINT64_MAX, wake_contender};
        key_queues_tick(key_queues);
        assert_true(key_queues_lose(&contenders[i], &guard));
        clock_ns += SECOND_NS;
    }
    assert_string_equal(order->str, "h");
    key_queues_tick(key_queues);
    assert_string_equal(order->str, "ho");
    assert_false(key_queues_are_held(&contenders[0]));
    clock_ns += SECOND_NS;
    key_queues_tick(key_queues);
    assert_true(key_queues_are_held(&contenders[3])); // it has no quota
    key_queues_stop(key_queues);
    key_queues_release(&contenders[3]);
    close_keyspace();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

SUITE(mirror_shares) {
    const struct CMUnitTest tests[] = {
        TEST(an_identity_has_one_share_while_it_holds_anything),
        TEST(one_can_use_a_whole_limit_and_a_modest_one_still_gets_room),
        TEST(quotas_are_a_rule_that_allows_nothing),
        TEST(the_rate_is_the_quota_however_long_it_was_idle),
        TEST(requests_wait_in_their_order_but_renewals_and_others_pass),
        TEST(long_work_counts_but_its_debt_is_bounded),
        TEST(slices_are_short_only_while_several_identities_are_active),
        TEST(waits_take_turns),
        TEST(an_identity_that_was_served_last_does_not_pass_an_older_wait),
        TEST(tasks_take_turns_and_are_charged),
        TEST(watchers_take_turns),
        TEST(a_watcher_pays_only_for_history_that_it_has_asked_for),
        TEST(the_events_of_each_line_stay_until_they_are_delivered),
        TEST(a_paced_identity_waits_only_for_itself_and_nobody_for_it),
        TEST(identities_take_turns_with_large_commits),
        TEST(a_paced_identity_yields_a_key_that_others_wait_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
