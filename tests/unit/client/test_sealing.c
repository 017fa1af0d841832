// How a client gets and replaces its tickets: new credentials, nodes that fail, and nodes that were removed.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "credentials_cache.h"
#include "libraries.h"
#include "members.h"
#include "sealed_world.h"
#include "suite.h"

#define DAY_S  86400u
#define ENGINE (world.harness->engine)
#define NOW_NS (world.harness->now_ns)
#define FAKE   (&world.harness->fake)

static struct outcome outcome;
static int events, watch_end;

static int set_up(void **state) {
    world_open("authority");
    events = watch_end = 0;
    return 0;
}

static int tear_down(void **state) {
    world_close();
    return 0;
}

static void *expect(void) {
    outcome = (struct outcome){.harness = world.harness};
    return &outcome;
}

static uint16_t await(uint64_t limit_ns) {
    if (!world_until(&outcome.told, limit_ns))
        fail_msg("no result at %ju ms", (uintmax_t)(NOW_NS / MS));
    return outcome.result.status;
}

static void start_change(void) {
    const struct engine_call call = {.op = WIRE_OP_LEASE_GRANT, .ttl_ms = 100};
    assert_int_equal(engine_start(ENGINE, NOW_NS, &call, outcome_done, expect()), WIRE_OK);
}

static uint16_t change(uint64_t limit_ns) {
    start_change();
    return await(limit_ns);
}

// After a RESET, the last frame usually goes out again on a new channel.
static void a_cancelled_change_is_not_kept_for_a_new_channel(void **state) {
    const struct engine_call put = {WIRE_OP_PUT, .name = "k", .name_length = 1};
    assert_int_equal(change(SECOND), WIRE_OK);
    world_run(SECOND / 2);
    world_restart_node(FAKE->leader);
    assert_int_equal(engine_start(ENGINE, NOW_NS, &put, outcome_done, expect()), WIRE_OK);
    world_run(MS);
    engine_give_up_call(ENGINE, &outcome);
    assert_int_equal(outcome.result.status, WIRE_UNKNOWN);
    assert_int_equal(change(SECOND), WIRE_OK);
    assert_int_equal(FAKE->by_op[WIRE_OP_PUT], 0);
}

static uint16_t ask_node(uint32_t node) {
    const struct engine_call call = {.op = WIRE_OP_STATUS, .endpoint = node, .timeout_ns = SECOND};
    assert_int_equal(engine_start(ENGINE, NOW_NS, &call, outcome_done, expect()), WIRE_OK);
    return await(2 * SECOND);
}

static uint64_t keep_lease(uint64_t ttl_ms) {
    (void)engine_lease_keep(ENGINE, NOW_NS, &(struct engine_lease_options){.ttl_ms = ttl_ms},
                            outcome_done, expect());
    assert_int_equal(await(SECOND), WIRE_OK);
    return outcome.result.lease;
}

static bool is_alive(uint64_t lease) {
    return engine_lease_remaining_ns(ENGINE, NOW_NS, lease) > 0;
}

static void on_event(void *context, const struct wire_happened *event) {
    events++;
}

static void on_end(void *context, enum wire_status_code status, uint64_t revision) {
    watch_end = status;
}

static void watch(void) {
    const struct engine_watch_options options = {WIRE_SPACE_KEY,       false,           1, "k",
                                                 .on_event = on_event, .on_end = on_end};
    assert_int_equal(engine_watch_open(ENGINE, NOW_NS, &options, &(uint64_t){0}), WIRE_OK);
    world_run(100 * MS);
}

static void assert_problem(const char *words) {
    const char *problem = sealing_problem(world.sealing);
    if (problem == NULL) problem = engine_problem(ENGINE);
    if (problem == NULL || strstr(problem, words) == NULL) fail_msg("%s", problem);
}

// ---------------------------------------------------------------- new credentials

static void a_new_file_is_used_before_any_refusal(void **state) {
    uint64_t lease = keep_lease(3000);
    watch();
    world_run(SECOND);
    world_certify_client("authority", "alice", DAY_S);
    uint64_t issued_s = world_wall_s();
    world_run(4 * SECOND);
    world.revoked_s = issued_s;
    for (int i = 1; i <= 10; i++) {
        assert_int_equal(change(5 * MS), WIRE_OK);
        fake_put(FAKE, "k");
        world_run(50 * MS);
        assert_int_equal(events, i);
    }
    assert_true(is_alive(lease));
    assert_int_equal(world.handshakes, 2);
}

static void nothing_fails_if_the_file_comes_just_after_the_revocation(void **state) {
    uint64_t lease = keep_lease(6000);
    watch();
    world_revoke();
    start_change();
    for (int i = 0; i < 3; i++) {
        fake_put(FAKE, "k");
        world_run(300 * MS);
    }
    assert_int_equal(truncate(parties_file("client"), 300), 0);
    world_run(500 * MS);
    assert_in_range(world.denials, 2, 6);
    world_certify_client("authority", "alice", DAY_S);
    assert_int_equal(await(150 * MS), WIRE_OK);
    world_run(10 * SECOND);
    assert_true(is_alive(lease));
    assert_int_equal(events, 3);
    assert_int_equal(watch_end, 0);
    assert_int_equal(world.handshakes, 2);
}

static void revoked_credentials_are_denied_until_the_file_is_replaced(void **state) {
    uint64_t lease = keep_lease(30000);
    watch();
    world_revoke();
    assert_int_equal(change(2100 * MS), WIRE_DENIED);
    assert_problem("revoked");
    assert_int_equal(change(5 * MS), WIRE_DENIED);
    world_run(15 * SECOND);
    assert_int_equal(watch_end, WIRE_DENIED);
    assert_int_equal(world.handshakes, 1);
    assert_in_range(world.denials, 1, 40);
    world_certify_client("other", "alice", DAY_S);
    assert_int_equal(change(1100 * MS), WIRE_DENIED);
    assert_problem("the new file does not work");
    world_certify_client("authority", "alice", DAY_S);
    assert_int_equal(change(100 * MS), WIRE_OK);
    world_run(30 * SECOND);
    assert_true(is_alive(lease));
}

static void a_new_client_is_denied_at_once(void **state) {
    world_revoke();
    assert_int_equal(change(20 * MS), WIRE_DENIED);
}

static void a_denied_release_is_made_up_for(void **state) {
    (void)engine_lock_acquire(ENGINE, NOW_NS, "a", 1, keep_lease(30000), 0, outcome_done, &outcome);
    outcome.told = 0;
    assert_int_equal(await(SECOND), WIRE_OK);
    uint64_t token = outcome.result.token;
    world_revoke();
    (void)engine_lock_release(ENGINE, NOW_NS, "a", 1, token, outcome_done, expect());
    assert_int_equal(await(2100 * MS), WIRE_UNKNOWN);
    world_certify_client("authority", "alice", DAY_S);
    world_run(200 * MS);
    assert_int_equal(fake_holder(FAKE, "a"), 0);
}

static void expired_credentials_fail_until_the_file_is_replaced(void **state) {
    world_certify_client("authority", "alice", 4);
    uint64_t lease = keep_lease(30000);
    world_run(7 * SECOND);
    assert_int_equal(change(1100 * MS), WIRE_UNAUTHENTICATED);
    assert_problem("have expired");
    world_certify_client("authority", "alice", 4);
    assert_int_equal(change(100 * MS), WIRE_OK);
    world_run(4100 * MS);
    start_change();
    world_run(SECOND);
    world_certify_client("authority", "alice", DAY_S);
    assert_int_equal(await(100 * MS), WIRE_OK);
    world_run(30 * SECOND);
    assert_true(is_alive(lease));
}

// The renewals of the lease go unanswered too. Which node the engine tries next depends on the time.
static void a_waiting_change_ends_soon_after_the_new_ticket(void **state) {
    uint64_t lease = keep_lease(30000);
    for (uint64_t round = 0; round < 160; round++) {
        world_run(SECOND - NOW_NS % SECOND);
        world_certify_client("authority", "alice", 4);
        world_run(1100 * MS);
        assert_int_equal(change(100 * MS), WIRE_OK);
        world_run(4000 * MS); // the ticket has ended, less than 1.2 s ago;
        start_change();
        world_run(400 * MS + round % 40 * 10 * MS);
        world_certify_client("authority", "alice", DAY_S);
        assert_int_equal(await(100 * MS), WIRE_OK);
        world_run(1100 * MS);
    }
    assert_true(is_alive(lease));
}

static void another_name_is_used_only_when_it_must_be(void **state) {
    uint64_t lease = keep_lease(3000), session = engine_session(ENGINE);
    world_run(SECOND);
    uint64_t issued_s = world_wall_s();
    world_certify_client("authority", "bob", DAY_S);
    world_run(10 * SECOND);
    assert_true(is_alive(lease));
    assert_int_equal(world.handshakes, 2);
    world.revoked_s = issued_s;
    world_run(1200 * MS);
    assert_false(is_alive(lease));
    assert_int_equal(change(100 * MS), WIRE_OK);
    assert_int_not_equal(engine_session(ENGINE), session);
}

// ---------------------------------------------------------------- nodes that fail

static void spoil(uint32_t node, int how) {
    if (how < 2) world_certify_node(node, how == 0 ? "authority" : "other", how == 0 ? 1 : DAY_S);
    if (how >= 2) world.nodes[node].fault = how == 2 ? WORLD_GARBAGE : WORLD_ONLY_COOKIES;
}

static void bad_nodes_fail_no_client(void **state) {
    for (int how = 0; how < 4; how++) {
        spoil(0, how);
        spoil(1, how);
        FAKE->leader = 2;
        world_run(2 * SECOND);
        assert_int_equal(change(3 * SECOND), WIRE_OK);
        assert_null(sealing_problem(world.sealing));
        world_close();
        world_open("authority");
    }
}

static void the_error_names_the_node_and_the_cause(void **state) {
    static const char *const causes[] = {"has expired", "not trusted", "not valid TLS",
                                         "does not go on"};
    for (int how = 0; how < 4; how++) {
        spoil(0, how);
        world.nodes[1].fault = world.nodes[2].fault = WORLD_DOWN;
        world_run(2 * SECOND);
        assert_int_equal(change(5100 * MS), how == 1 ? WIRE_UNAUTHENTICATED : ENGINE_TIMEOUT);
        assert_problem("10.0.0.1:7100");
        assert_problem(causes[how]);
        world_close();
        world_open("authority");
    }
}

static void bad_credentials_fail_quickly_while_a_node_is_down(void **state) {
    spoil(1, 1);
    spoil(2, 1);
    world.nodes[0].fault = WORLD_DOWN;
    assert_int_equal(change(600 * MS), WIRE_UNAUTHENTICATED);
    for (uint64_t end_ns = NOW_NS + 10 * SECOND; NOW_NS < end_ns;)
        assert_int_equal(change(1600 * MS), WIRE_UNAUTHENTICATED);
    assert_in_range(world.handshakes, 2, 30);
}

static struct ticket_keys *add_key(uint32_t node, uint8_t which) {
    struct ticket_keys *keys = &world.nodes[node].acceptor->keys;
    keys->list[keys->count++] =
        ticket_key_of_secret((uint8_t[CIPHER_SECRET_BYTES]){which}, PARTIES_CLUSTER);
    return keys;
}

static void a_node_with_keys_of_its_own_costs_no_ticket(void **state) {
    struct ticket_keys *keys = add_key(2, 1);
    keys->list[0].end_s = 1;
    assert_int_equal(change(100 * MS), WIRE_OK);
    for (int i = 0; i < 9; i++) {
        assert_int_equal(ask_node(2 - i % 3), WIRE_OK);
        assert_int_equal(change(5 * MS), WIRE_OK);
    }
    assert_int_equal(world.handshakes, 2);
}

static void a_node_that_refuses_and_fails_disturbs_no_other(void **state) {
    add_key(2, 1)->list[0].end_s = 1;
    world_certify_node(2, "authority", 1);
    assert_int_equal(change(100 * MS), WIRE_OK);
    world_run(2 * SECOND);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(ask_node(2), ENGINE_TIMEOUT);
        assert_int_equal(change(5 * MS), WIRE_OK);
    }
    assert_in_range(world.handshakes, 2, 18);
}

static void a_request_for_a_new_ticket_costs_one_handshake_and_no_time(void **state) {
    for (uint32_t i = 0; i < FAKE_NODES; i++) assert_int_equal(ask_node(i), WIRE_OK);
    assert_int_equal(change(100 * MS), WIRE_OK);
    for (uint32_t i = 0; i < FAKE_NODES; i++) add_key(i, 1)->list[0].end_s = world_wall_s() + 5;
    for (uint32_t i = 0; NOW_NS < 1010 * SECOND; i++) {
        assert_int_equal(change(3 * MS), WIRE_OK);
        uint64_t began_ns = NOW_NS;
        assert_int_equal(ask_node(i % FAKE_NODES), WIRE_OK);
        assert_in_range(NOW_NS - began_ns, 0, 3 * MS);
        world_run(20 * MS);
    }
    assert_int_equal(world.handshakes, 2);
}

// ---------------------------------------------------------------- removed nodes

// Returns the table from before.
static struct wire_members remove_last_node(void) {
    struct wire_members before = world.members;
    (void)keep_lease(60000);
    assert_int_equal(ask_node(2), WIRE_OK);
    members_drop(&world.members, 3);
    world.members.version++;
    world_run(2 * SECOND);
    world.nodes[2].frames = 0;
    return before;
}

static void a_removed_node_gets_no_frame(void **state) {
    (void)remove_last_node();
    for (int i = 0; i < 40; i++) assert_int_equal(ask_node(2), ENGINE_TIMEOUT);
    assert_int_equal(world.nodes[2].frames, 0);
}

static void a_removed_node_gives_no_ticket(void **state) {
    (void)remove_last_node();
    world.nodes[0].fault = world.nodes[1].fault = WORLD_ONLY_COOKIES;
    world_certify_client("authority", "alice", DAY_S);
    world_run(10 * SECOND);
    assert_true(engine_counter(ENGINE, ENGINE_COUNT_HANDSHAKES_FAILED) > 0);
    assert_int_equal(engine_counter(ENGINE, ENGINE_COUNT_HANDSHAKES), 1);
}

static void a_restored_cluster_may_have_the_node_again(void **state) {
    world.members = remove_last_node();
    world.nodes[0].fault = world.nodes[1].fault = WORLD_DOWN;
    FAKE->leader = 2;
    uint64_t began_ns = NOW_NS;
    while (change(5100 * MS) != WIRE_OK) assert_true(NOW_NS - began_ns < 40 * SECOND);
    assert_true(NOW_NS - began_ns >= 30 * SECOND);
}

// ---------------------------------------------------------------- several handles in a process

static uint16_t change_with_next_handle(uint64_t limit_ns) {
    world_open_next_handle();
    return change(limit_ns);
}

static __typeof__(d2i_X509) *plain_parse;
static uint32_t parsed_certificates;

static X509 *count_parse(X509 **result, const unsigned char **bytes, long length) {
    parsed_certificates++;
    return plain_parse(result, bytes, length);
}

// The file has the client's certificate and that of the authority.
static void many_handles_cost_one_check_and_one_handshake(void **state) {
    struct summary summary;
    world_certify_client("authority", "alice", DAY_S);
    plain_parse = openssl.d2i_X509;
    openssl.d2i_X509 = count_parse;
    assert_int_equal(change_with_next_handle(100 * MS), WIRE_OK);
    for (int i = 0; i < 20; i++) assert_int_equal(change_with_next_handle(10 * MS), WIRE_OK);
    assert_true(summary_read(parties_file("client"), &summary, (char[256]){}));
    openssl.d2i_X509 = plain_parse;
    assert_int_equal(summary.expires_s / 100, (world_wall_s() + DAY_S) / 100);
    assert_int_equal(parsed_certificates, 4); // each of the two reads both certificates
    assert_int_equal(world.handshakes, 1);
}

static void a_new_handle_never_gets_the_ticket_of_a_replaced_file(void **state) {
    assert_int_equal(change(100 * MS), WIRE_OK);
    world_revoke();
    assert_int_equal(change_with_next_handle(100 * MS), WIRE_DENIED);
    world_open_next_handle();
    world.denials = 0;
    world_certify_client("authority", "alice", DAY_S); // after the handle has checked the old one
    assert_int_equal(change(100 * MS), WIRE_OK);
    assert_int_equal(change_with_next_handle(100 * MS), WIRE_OK);
    assert_int_equal(world.denials, 0);
    assert_int_equal(world.handshakes, 2);
}

static enum conclave_status try_to_open(void) {
    struct sealing *sealing;
    enum conclave_status status =
        sealing_open(&sealing, &world.transport, parties_file("client"), NULL, false,
                     &(struct voter_list){}, (char[CONCLAVE_ERROR_BYTES]){});
    if (status == CONCLAVE_OK) sealing_close(sealing, false);
    return status;
}

static void known_credentials_must_still_be_private_and_valid(void **state) {
    world_certify_client("authority", "alice", 2);
    assert_int_equal(try_to_open(), CONCLAVE_OK);
    assert_int_equal(chmod(parties_file("client"), 0644), 0);
    assert_int_equal(try_to_open(), CONCLAVE_BAD_REQUEST);
    assert_int_equal(chmod(parties_file("client"), 0600), 0);
    assert_int_equal(try_to_open(), CONCLAVE_OK);
    world_run(3 * SECOND);
    assert_int_equal(try_to_open(), CONCLAVE_BAD_REQUEST);
}

static void a_shared_ticket_ends_with_the_first_one(void **state) {
    world_certify_client("authority", "alice", 20);
    assert_int_equal(change(100 * MS), WIRE_OK);
    uint64_t end_ns = sealing_end_ns(world.sealing);
    world_run(8 * SECOND);
    assert_int_equal(change_with_next_handle(10 * MS), WIRE_OK);
    assert_in_range(sealing_end_ns(world.sealing), end_ns - SECOND, end_ns);
    assert_int_equal(world.handshakes, 1);
    world_run(3 * SECOND); // half of its time is over
    assert_int_equal(change_with_next_handle(100 * MS), WIRE_OK);
    assert_int_equal(engine_counter(ENGINE, ENGINE_COUNT_HANDSHAKES), 1);
}

static void end_all_tickets(uint8_t next_key) {
    for (uint32_t i = 0; i < FAKE_NODES; i++) {
        struct ticket_keys *keys = add_key(i, next_key);
        keys->list[keys->count - 2].end_s = 1;
    }
}

static void a_refused_shared_ticket_is_replaced_or_fails_like_a_handshake(void **state) {
    assert_int_equal(change(100 * MS), WIRE_OK);
    end_all_tickets(1);
    for (int i = 0; i < 3; i++) assert_int_equal(change_with_next_handle(300 * MS), WIRE_OK);
    assert_int_equal(world.handshakes, 2);
    end_all_tickets(2);
    for (uint32_t i = 0; i < FAKE_NODES; i++) world_certify_node(i, "other", DAY_S);
    assert_int_equal(change_with_next_handle(SECOND), WIRE_UNAUTHENTICATED);
    assert_problem("not trusted");
}

static void handles_that_begin_together_make_one_handshake(void **state) {
    struct outcome first = {.harness = world.harness};
    assert_int_equal(harness_grant(world.harness, &first), WIRE_OK);
    world_run(2 * MS);
    struct world_handle other = world_add_handle();
    start_change();
    world_run(20 * MS);
    world_swap_handle(&other);
    assert_true(world_until(&first.told, 100 * MS));
    world_swap_handle(&other);
    assert_int_equal(await(20 * MS), WIRE_OK);
    assert_int_equal(world.handshakes, 1);
    world_close_handle(other);
}

// The first handle begins its handshake, and is never polled again.
static void a_handle_waits_only_briefly_for_another(void **state) {
    start_change();
    world_run(2 * MS);
    world_open_next_handle();
    start_change();
    world_run(CREDENTIALS_CACHE_WAIT_NS / 2);
    assert_int_equal(world.handshakes, 0);
    assert_problem("No node has answered the handshake");
    assert_int_equal(await(CREDENTIALS_CACHE_WAIT_NS), WIRE_OK);
}

static void a_child_makes_its_own_handshake(void **state) {
    int status;
    assert_int_equal(change(100 * MS), WIRE_OK);
    pid_t child = fork();
    if (child == 0) _exit(change_with_next_handle(100 * MS) != WIRE_OK || world.handshakes != 2);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(change_with_next_handle(10 * MS), WIRE_OK);
    assert_int_equal(world.handshakes, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(client_sealing) {
    const struct CMUnitTest tests[] = {
        TEST(a_new_file_is_used_before_any_refusal),
        TEST(nothing_fails_if_the_file_comes_just_after_the_revocation),
        TEST(revoked_credentials_are_denied_until_the_file_is_replaced),
        TEST(a_new_client_is_denied_at_once),
        TEST(a_denied_release_is_made_up_for),
        TEST(expired_credentials_fail_until_the_file_is_replaced),
        TEST(a_waiting_change_ends_soon_after_the_new_ticket),
        TEST(another_name_is_used_only_when_it_must_be),
        TEST(bad_nodes_fail_no_client),
        TEST(the_error_names_the_node_and_the_cause),
        TEST(bad_credentials_fail_quickly_while_a_node_is_down),
        TEST(a_node_with_keys_of_its_own_costs_no_ticket),
        TEST(a_node_that_refuses_and_fails_disturbs_no_other),
        TEST(a_request_for_a_new_ticket_costs_one_handshake_and_no_time),
        TEST(a_cancelled_change_is_not_kept_for_a_new_channel),
        TEST(a_removed_node_gets_no_frame),
        TEST(a_removed_node_gives_no_ticket),
        TEST(a_restored_cluster_may_have_the_node_again),
        TEST(many_handles_cost_one_check_and_one_handshake),
        TEST(a_new_handle_never_gets_the_ticket_of_a_replaced_file),
        TEST(known_credentials_must_still_be_private_and_valid),
        TEST(a_shared_ticket_ends_with_the_first_one),
        TEST(a_refused_shared_ticket_is_replaced_or_fails_like_a_handshake),
        TEST(handles_that_begin_together_make_one_handshake),
        TEST(a_handle_waits_only_briefly_for_another),
        TEST(a_child_makes_its_own_handshake),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
