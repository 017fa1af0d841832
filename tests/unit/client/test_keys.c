// conclave/keys.h in a program: who owns which memory, grants, queues, threads and fork().
// tests/client has the results of the operations.
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "conclave/access.h"
#include "conclave/admin.h"
#include "conclave/proof.h"
#include "live.h"
#include "suite.h"

#define BYTES 50001u

static char value[CONCLAVE_LARGE_MAX];

static conclave_t *open_with(struct conclave_options options) {
    conclave_t *c = NULL;
    options.endpoints = live_endpoints();
    options.timeout_ms = 60000;
    ok(conclave_open(&options, &c, NULL));
    return c;
}

static uint64_t version_of(conclave_t *c, const char *name) {
    const struct conclave_entry *key;
    (void)conclave_key_get(c, name, strlen(name), CONCLAVE_READ_NO_VALUES, &key);
    uint64_t version = key ? key->version : 0;
    conclave_free(key);
    return version;
}

static void arguments_are_copied_and_a_queue_owns_the_results(void **state) {
    conclave_queue_t *queue;
    ok(conclave_queue_open(&queue));
    conclave_t *c = open_with((struct conclave_options){.background = true});
    conclave_use_queue(c, queue);
    char *own = memcpy(malloc(BYTES), value, BYTES);
    struct conclave_step steps[] = {
        {CONCLAVE_DO_PUT, .name = own, .name_length = 3, .value = own, .value_length = BYTES},
        {CONCLAVE_DO_GET, .name = own, .name_length = 3}};
    ok(conclave_transact_start(c, steps, 2, conclave_queue_done, NULL));
    memset(steps, 0, sizeof steps);
    memset(own, 1, BYTES);
    free(own);
    const struct conclave_result *result = conclave_queue_take(queue, 60000)->result;
    ok(result->status);
    assert_int_equal(result->results[1].value_length, BYTES);
    assert_memory_equal(result->results[1].value, value, BYTES);
    ok(conclave_key_get_start(c, value, 3, 0, conclave_queue_done, NULL));
    assert_memory_equal(conclave_queue_take(queue, 60000)->result->entries->value, value, BYTES);
    conclave_close(c);
    conclave_queue_close(queue);
}

static void a_grant_fences_with_all_its_names_and_only_its_own_handle(void **state) {
    conclave_t *c = live_open(), *other = live_open();
    struct conclave_grant_options two = {.lease = live_lease(c, 60000), .more_count = 1};
    struct conclave_grant_options leads = {.lease = two.lease, .kind = CONCLAVE_LEADERSHIP};
    struct conclave_grant locks, leader;
    two.more_names = (const char *[]){"second"};
    ok(conclave_grant_acquire(c, "first", &two, &locks));
    ok(conclave_grant_acquire(c, "first", &leads, &leader));
    const struct conclave_step steps[] = {{CONCLAVE_IF_GRANT, .grant = &leader},
                                          {CONCLAVE_IF_GRANT, .grant = &locks},
                                          {CONCLAVE_IF_VERSION, CONCLAVE_NAMED("fenced")}};
    const struct conclave_write_options fenced = {
        .fences = steps, .fence_count = 1, .grant = &locks};
    ok(conclave_key_put(c, "fenced", 6, value, BYTES, &fenced, NULL));
    is(CONCLAVE_BAD_REQUEST, conclave_key_delete(other, "fenced", 6, &fenced, NULL));
    const struct conclave_result *result;
    ok(conclave_transact(c, steps, 3, &result));
    assert_int_equal(result->step, 2);
    conclave_free(result);
    ok(conclave_lock_force_release(other, "second", 0, NULL));
    ok(conclave_transact(c, steps, 2, &result));
    assert_true(!result->succeeded && result->step == 1);
    conclave_free(result);
    is(CONCLAVE_STALE_TOKEN, conclave_key_delete(c, "fenced", 6, &fenced, NULL));
    const struct conclave_write_options never = {.grant = &(struct conclave_grant){0}};
    is(CONCLAVE_STALE_TOKEN, conclave_key_delete(c, "fenced", 6, &never, NULL));
    assert_int_equal(version_of(c, "fenced"), 1);
    conclave_close(other);
    conclave_close(c);
}

static void bad_arguments_are_refused_at_once(void **state) {
    conclave_t *c = live_open();
    const struct conclave_step condition = {CONCLAVE_IF_VERSION, CONCLAVE_NAMED("k")};
    const struct conclave_write_options bad[] = {
        {.how = CONCLAVE_PUT_CREATE, .version = 1},
        {.how = CONCLAVE_PUT_SEQUENTIAL, .ttl_ms = 1},
        {.how = (enum conclave_put)256},
        {.lease = 1, .ttl_ms = 1},
        {.ttl_ms = CONCLAVE_LONG_TTL_MS_MAX + 1},
        {.tag = 256},
        {.fence_count = 1},
        {.fences = &condition, .fence_count = 1},
        {.fences = &condition, .fence_count = CONCLAVE_FENCES_MAX + 1},
        {.size = 8}};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        is(CONCLAVE_BAD_REQUEST, conclave_key_put_start(c, "k", 1, "", 0, &bad[i], NULL, NULL));
        is(CONCLAVE_BAD_REQUEST, conclave_key_delete_start(c, "k", 1, &bad[i], NULL, NULL));
    }
    for (size_t length = 0; length <= 256; length += 256) {
        is(CONCLAVE_BAD_REQUEST, conclave_key_put(c, value, length, value, BYTES, NULL, NULL));
        is(CONCLAVE_BAD_REQUEST, conclave_key_delete(c, value, length, NULL, NULL));
        is(CONCLAVE_BAD_REQUEST, conclave_key_get(c, value, length, 0, NULL));
    }
    is(CONCLAVE_TOO_LARGE, conclave_key_put(c, "k", 1, value, CONCLAVE_LARGE_MAX + 1, NULL, NULL));
    is(CONCLAVE_BAD_REQUEST, conclave_key_put(c, "k", 1, NULL, 1, NULL, NULL));
    is(CONCLAVE_BAD_REQUEST, conclave_key_get(c, "k", 1, 8, NULL));
    const struct conclave_result *page = &(struct conclave_result){0};
    is(CONCLAVE_BAD_REQUEST,
       conclave_keys_list(c, &(struct conclave_list_options){.end_length = 1}, &page));
    assert_null(page);
    conclave_close(c);
}

static uint64_t count_requests(const conclave_t *c) {
    return live_counter(c, "requests_sent") - live_counter(c, "requests_resent");
}

// Another request, such as the question for the members, may come at any time, but not each time.
static void a_revision_is_compared_in_one_request(void **state) {
    conclave_t *c = open_with((struct conclave_options){});
    struct conclave_written seen, unseen, got;
    uint64_t fewest = UINT64_MAX;
    for (int round = 0; round < 3; round++) {
        ok(conclave_key_put(c, "cas", 3, "a", 1, NULL, &seen));
        ok(conclave_key_delete(c, "cas", 3, NULL, NULL));
        struct conclave_write_options options = {.revision = seen.revision};
        uint64_t before = count_requests(c);
        is(CONCLAVE_CONFLICT, conclave_key_put(c, "cas", 3, "b", 1, &options, &got));
        assert_true(got.revision == 0 && got.version == 0);
        is(CONCLAVE_NOT_FOUND, conclave_key_delete(c, "cas", 3, &options, NULL));
        ok(conclave_key_put(c, "cas", 3, value, CONCLAVE_VALUE_MAX, NULL, &unseen));
        assert_int_equal(unseen.version, seen.version);
        is(CONCLAVE_CONFLICT, conclave_key_put(c, "cas", 3, "b", 1, &options, &got));
        assert_memory_equal(&got, &unseen, sizeof got);
        is(CONCLAVE_CONFLICT, conclave_key_delete(c, "cas", 3, &options, NULL));
        options.revision = unseen.revision;
        ok(conclave_key_put(c, "cas", 3, "b", 1, &options, &got));
        assert_int_equal(got.version, 2);
        options.revision = got.revision;
        ok(conclave_key_delete(c, "cas", 3, &options, NULL));
        if (count_requests(c) - before < fewest) fewest = count_requests(c) - before;
    }
    assert_int_equal(fewest, 7);
    conclave_close(c);
}

static void a_refusal_has_its_step_and_its_reason(void **state) {
    conclave_t *c = live_open();
    const struct conclave_result *result;
    for (size_t length = 1; length <= BYTES; length += BYTES - 1) {
        const struct conclave_step steps[] = {
            {CONCLAVE_DO_PUT, CONCLAVE_NAMED("twice"), .value = value, .value_length = length},
            {CONCLAVE_DO_DELETE, CONCLAVE_NAMED("twice")}};
        is(CONCLAVE_BAD_REQUEST, conclave_transact(c, steps, 2, &result));
        assert_int_equal(result->step, 1);
        assert_string_equal(result->reason, conclave_reason());
        conclave_free(result);
    }
    conclave_close(c);
}

static void leave_a_reason(conclave_t *c) {
    const struct conclave_step del = {CONCLAVE_DO_DELETE, CONCLAVE_NAMED("twice")};
    const struct conclave_result *result;
    is(CONCLAVE_BAD_REQUEST, conclave_transact(c, (struct conclave_step[]){del, del}, 2, &result));
    conclave_free(result);
    assert_non_null(conclave_reason());
}

#define HAS_NO_REASON(status, call)                                                                \
    do {                                                                                           \
        leave_a_reason(c);                                                                         \
        is(status, call);                                                                          \
        assert_null(conclave_reason());                                                            \
    } while (0)

static void a_call_that_asks_nobody_has_no_earlier_reason(void **state) {
    conclave_t *c = live_open();
    const enum conclave_status bad = CONCLAVE_BAD_REQUEST;
    char name[300] = {0}, error[CONCLAVE_ERROR_BYTES];
    memset(name, 'n', sizeof name - 1);
    struct conclave_cache cache = {.handle = c, .name = "uncached", .lease = live_lease(c, 60000)};
    is(CONCLAVE_NOT_FOUND, conclave_cache_get(&cache, 0));
    HAS_NO_REASON(CONCLAVE_NOT_FOUND, conclave_cache_get(&cache, 0));
    HAS_NO_REASON(CONCLAVE_TOO_LARGE, conclave_cache_put(&cache, value, BYTES, 0));
    HAS_NO_REASON(bad, conclave_double_barrier_enter(c, "b", "", 1, 0, 0, NULL));
    HAS_NO_REASON(bad, conclave_double_barrier_leave(c, "b", "", 1, 0));
    HAS_NO_REASON(bad, conclave_latch_wait(c, name, 0));
    HAS_NO_REASON(bad, conclave_group_join(c, "g", "m", "", 0, 0));
    HAS_NO_REASON(bad, conclave_group_leave(c, "g", ""));
    HAS_NO_REASON(bad, conclave_group_wait(c, name, 1, 0, NULL));
    HAS_NO_REASON(bad, conclave_role_remove(c, ""));
    HAS_NO_REASON(bad, conclave_role_set(c, &(struct conclave_role){.count = 9999}));
    HAS_NO_REASON(bad, conclave_identity_set(c, &(struct conclave_identity){.count = 9999}));
    HAS_NO_REASON(bad, conclave_identity_revoke(c, "i", 0));
    HAS_NO_REASON(bad, conclave_member_change(c, &(struct conclave_member_request){0}, error));
    HAS_NO_REASON(bad, conclave_backup(c, &(struct conclave_backup_sink){.size = 1}));
    HAS_NO_REASON(bad, conclave_proof_of_lock(c, NULL, 1, &(struct conclave_proof){0}));
    HAS_NO_REASON(bad, conclave_revoke_all(c, "", NULL));
    conclave_close(c);
}

#define IS_EXPLAINED(word, call)                                                                   \
    do {                                                                                           \
        is(CONCLAVE_BAD_REQUEST, call);                                                            \
        assert_non_null(conclave_reason());                                                        \
        assert_non_null(strstr(conclave_reason(), word));                                          \
    } while (0)
#define WRITING(...) (&(struct conclave_write_options){__VA_ARGS__})
#define LOCKING(...) (&(struct conclave_grant_options){__VA_ARGS__})

static void a_wrong_argument_is_named(void **state) {
    conclave_t *c = live_open(), *other = live_open();
    uint64_t lease = live_lease(c, 600000);
    struct conclave_grant grant;
    IS_EXPLAINED("`lease`", conclave_grant_acquire(c, "named", LOCKING(0), &grant));
    IS_EXPLAINED("`lease`",
                 conclave_grant_acquire(other, "named", LOCKING(.lease = lease), &grant));
    IS_EXPLAINED("name", conclave_grant_acquire(c, "", LOCKING(.lease = lease), &grant));
    IS_EXPLAINED("`permits`", conclave_grant_acquire(c, "named", LOCKING(.permits = 2), &grant));
    ok(conclave_grant_acquire(c, "named", LOCKING(.lease = lease), &grant));
    IS_EXPLAINED("handle", conclave_key_put(other, "k", 1, "", 0, WRITING(.grant = &grant), NULL));
    IS_EXPLAINED("TTL",
                 conclave_key_put(c, "k", 1, "", 0, WRITING(.lease = lease, .ttl_ms = 9), NULL));
    IS_EXPLAINED("only for a put", conclave_key_delete(c, "k", 1, WRITING(.ttl_ms = 9), NULL));
    IS_EXPLAINED("name", conclave_key_get(c, "", 0, 0, NULL));
    const struct conclave_step steps[] = {{CONCLAVE_DO_PUT, CONCLAVE_NAMED("k")},
                                          {CONCLAVE_IF_GRANT, .grant = &grant}};
    const struct conclave_result *result;
    IS_EXPLAINED("then actions", conclave_transact(c, steps, 2, &result));
    IS_EXPLAINED("handle", conclave_transact(other, steps + 1, 1, &result));
    IS_EXPLAINED("`result`", conclave_transact(c, steps, 1, NULL));
    conclave_close(other);
    conclave_close(c);
}

static void abandoned_and_unheard_tasks_free_their_slot(void **state) {
    conclave_t *c = open_with((struct conclave_options){.operations = 1});
    enum conclave_status status = CONCLAVE_QUEUED;
    ok(conclave_key_put_start(c, "unheard", 7, value, BYTES, NULL, NULL, NULL));
    is(CONCLAVE_NOT_FOUND, conclave_abandon(c, NULL));
    soon(c, version_of(c, "unheard") == 1);
    for (uint32_t rounds = 0; rounds < 8; rounds++) {
        ok(conclave_key_get_start(c, "unheard", 7, 0, live_note_status, &status));
        for (uint32_t i = 0; i < rounds && status == CONCLAVE_QUEUED; i++) conclave_process(c);
        if (status != CONCLAVE_QUEUED) break;
        ok(conclave_abandon(c, &status));
        soon(c, version_of(c, "unheard") == 1);
        is(CONCLAVE_QUEUED, status);
    }
    ok(conclave_key_put_start(c, "unheard", 7, value, BYTES, NULL, live_note_status, &status));
    conclave_close(c);
    is(CONCLAVE_CLOSED, status);
}

static void *write_and_read(void *c) {
    for (;;) {
        (void)conclave_key_put(c, "cancelled", 9, value, BYTES, NULL, NULL);
        const struct conclave_entry *key;
        (void)conclave_key_get(c, "cancelled", 9, 0, &key);
        conclave_free(key);
    }
    return NULL;
}

static void a_thread_can_be_cancelled_at_any_moment(void **state) {
    conclave_t *c = open_with((struct conclave_options){.background = true, .operations = 2});
    for (uint32_t i = 0; i < 10; i++) {
        pthread_t thread;
        assert_int_equal(pthread_create(&thread, NULL, write_and_read, c), 0);
        conclave_pump(c, i);
        assert_int_equal(pthread_cancel(thread), 0);
        assert_int_equal(pthread_join(thread, NULL), 0);
        soon(c, conclave_key_put(c, "cancelled", 9, value, BYTES, NULL, NULL) == CONCLAVE_OK);
    }
    conclave_close(c);
}

static void only_the_parent_completes_a_write(void **state) {
    conclave_t *c = live_open();
    enum conclave_status status = CONCLAVE_QUEUED;
    ok(conclave_key_put_start(c, "forked", 6, value, BYTES, NULL, live_note_status, &status));
    pid_t child = fork();
    while (status == CONCLAVE_QUEUED) conclave_pump(c, 1);
    if (child == 0) _exit(status != CONCLAVE_UNKNOWN);
    int ended = -1;
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(ended, 0);
    ok(status);
    assert_int_equal(version_of(c, "forked"), 1);
    conclave_close(c);
}

struct watcher {
    conclave_t *handle;
    uint64_t id;
    uint32_t events, last; // it closes the watch at the last one
    uint64_t bytes;
};

static void on_event(void *context, const struct conclave_event *event) {
    struct watcher *watcher = context;
    if (++watcher->events == watcher->last) ok(conclave_watch_close(watcher->handle, watcher->id));
    assert_memory_equal(event->value, value, event->value_length);
    assert_int_equal(((const char *)event->value)[event->value_length], 0);
    watcher->bytes += event->value_length;
}

static void watches_own_the_buffers_for_large_values(void **state) {
    conclave_t *c = live_open();
    struct watcher watchers[] = {{c, .last = 2}, {c}, {c}};
    ok(conclave_key_put(c, "w/a", 3, value, BYTES, NULL, NULL));
    for (uint32_t i = 0; i < 3; i++) {
        const struct conclave_keys_watch_options options = {
            CONCLAVE_NAMED("w/"),    .prefix = true,
            .present = true,         .on_event = on_event,
            .context = &watchers[i], .flags = i == 2 ? CONCLAVE_READ_NO_LARGE : 0};
        ok(conclave_keys_watch(c, &options, &watchers[i].id));
        soon(c, watchers[i].events == 1);
    }
    const struct conclave_step steps[] = {
        {CONCLAVE_DO_PUT, CONCLAVE_NAMED("w/b"), .value = value, .value_length = 2000},
        {CONCLAVE_DO_PUT, CONCLAVE_NAMED("w/c"), .value = value, .value_length = 2 * BYTES}};
    const struct conclave_result *result;
    ok(conclave_transact(c, steps, 2, &result));
    conclave_free(result);
    soon(c, watchers[0].events == 2 && watchers[1].events == 3 && watchers[2].events == 3);
    assert_int_equal(watchers[0].bytes, BYTES + 2000);
    assert_int_equal(watchers[1].bytes, 3 * BYTES + 2000);
    assert_int_equal(watchers[2].bytes, 0);
    conclave_close(c);
}

SUITE(client_keys) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arguments_are_copied_and_a_queue_owns_the_results),
        cmocka_unit_test(a_grant_fences_with_all_its_names_and_only_its_own_handle),
        cmocka_unit_test(bad_arguments_are_refused_at_once),
        cmocka_unit_test(a_revision_is_compared_in_one_request),
        cmocka_unit_test(a_refusal_has_its_step_and_its_reason),
        cmocka_unit_test(a_call_that_asks_nobody_has_no_earlier_reason),
        cmocka_unit_test(a_wrong_argument_is_named),
        cmocka_unit_test(abandoned_and_unheard_tasks_free_their_slot),
        cmocka_unit_test(a_thread_can_be_cancelled_at_any_moment),
        cmocka_unit_test(only_the_parent_completes_a_write),
        cmocka_unit_test(watches_own_the_buffers_for_large_values),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (char)(i * 31 + i / 1021);
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
