// Locks with several holders: shared locks and semaphores. Which holders can share, nobody
// overtakes, and a name is used in one way only.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 8, .leases = 128, .locks = 16, .claims = 256, .keys = 64, .pieces = 8192};

#define LEASES 100

static int set_up(void **state) {
    return party_open(state, &limits, LEASES);
}

enum { EXCLUSIVE = WIRE_MODE_EXCLUSIVE, SHARED = WIRE_MODE_SHARED, PERMIT = WIRE_MODE_PERMIT };

static struct machine_reply acquire_in_mode(struct party *s, int lease, uint64_t wait, uint8_t mode,
                                            uint16_t count) {
    return acquire_as(s->lab, &s->client, "x", s->lease[lease], wait, mode, count);
}

static uint64_t holds(struct party *s, int lease, uint8_t mode, uint16_t count) {
    struct machine_reply reply = acquire_in_mode(s, lease, 0, mode, count);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, s->lab->index);
    return reply.token;
}

static uint64_t waits(struct party *s, int lease, uint8_t mode, uint16_t count) {
    struct machine_reply reply = acquire_in_mode(s, lease, WIRE_WAIT_FOREVER, mode, count);
    assert_int_equal(reply.status, WIRE_QUEUED);
    assert_int_equal(reply.token, s->lab->index);
    return reply.token;
}

static struct machine_reply give_back(struct party *s, uint64_t token, uint64_t lease) {
    return client_do(
        s->lab, &s->client,
        (struct ask){.op = WIRE_OP_RELEASE, .name = "x", .token = token, .lease = lease});
}

static void assert_granted(const struct party *s, uint64_t claim) {
    const struct machine_notice *notice = notice_of(s->lab, claim);
    assert_non_null(notice);
    assert_int_equal(notice->status, WIRE_OK);
    assert_int_equal(notice->token, s->lab->index);
}

static uint32_t holder_count(struct party *s) {
    struct wire_claim claims[CLAIMS_PER_PAGE];
    uint32_t bytes;
    struct ask holders = {.op = WIRE_OP_HOLDERS, .name = "x"};
    return (uint32_t)lab_query(s->lab, &holders, claims, &bytes).amount;
}

static void readers_hold_together_and_writers_alone(void **state) {
    struct party *s = *state;
    uint64_t tokens[10];
    for (int i = 0; i < 10; i++) tokens[i] = holds(s, i, SHARED, 0);
    assert_int_equal(holder_count(s), 10);
    assert_sizes(s->lab, 1, LEASES, 1, 10);
    struct machine_reply reply = acquire_in_mode(s, 20, 0, EXCLUSIVE, 0);
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_in_range(reply.token, tokens[0], tokens[9]);
    uint64_t writer = waits(s, 20, EXCLUSIVE, 0);
    for (int i = 0; i < 10; i++) {
        assert_null(notice_of(s->lab, writer));
        assert_int_equal(give_back(s, tokens[(i * 3) % 10], 0).status, WIRE_OK);
    }
    assert_granted(s, writer);
    assert_int_equal(acquire_in_mode(s, 0, 0, SHARED, 0).status, WIRE_WOULD_BLOCK);
    assert_int_equal(holder_count(s), 1);
}

static void readers_do_not_overtake_a_writer(void **state) {
    struct party *s = *state;
    uint64_t reader = holds(s, 0, SHARED, 0);
    uint64_t writer = waits(s, 1, EXCLUSIVE, 0);
    assert_int_equal(acquire_in_mode(s, 2, 0, SHARED, 0).status, WIRE_WOULD_BLOCK);
    uint64_t late[3], after = 0;
    for (int i = 0; i < 3; i++) late[i] = waits(s, 2 + i, SHARED, 0);
    after = waits(s, 5, EXCLUSIVE, 0);
    uint64_t last = waits(s, 6, SHARED, 0);
    give_back(s, reader, 0);
    assert_int_equal(s->lab->notice_count, 1);
    assert_granted(s, writer);
    give_back(s, s->lab->index, 0); // the writer's
    assert_int_equal(s->lab->notice_count, 3);
    for (int i = 0; i < 3; i++) assert_granted(s, late[i]);
    assert_null(notice_of(s->lab, after));
    assert_null(notice_of(s->lab, last));
    assert_int_equal(holder_count(s), 3);
}

// The first one in the queue was the only obstacle for the others.
static void who_stops_waiting_lets_those_behind_in(void **state) {
    struct party *s = *state;
    for (int how = 0; how < 3; how++) {
        uint64_t reader = holds(s, 0, SHARED, 0);
        uint64_t dying = grant(s->lab, &s->client, 3600000);
        struct machine_reply reply = acquire_as(s->lab, &s->client, "x", dying, 500, EXCLUSIVE, 0);
        assert_int_equal(reply.status, WIRE_QUEUED);
        uint64_t behind = waits(s, 2, SHARED, 0);
        if (how == 0) {
            revoke(s->lab, &s->client, dying);
        } else if (how == 1) {
            reply = acquire_as(s->lab, &s->client, "x", dying, 0, EXCLUSIVE, 0);
            assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
            assert_int_equal(reply.token, reader);
        } else {
            lab_later(s->lab, 600 * MS);
            struct wire_wait_expiry due[2];
            assert_int_equal(due_waits(s->lab, due, 2), 1);
            expire_waits(s->lab, due, 1);
        }
        assert_granted(s, behind);
        uint64_t token = s->lab->index;
        assert_int_equal(holder_count(s), 2);
        assert_int_equal(give_back(s, reader, 0).status, WIRE_OK);
        assert_int_equal(give_back(s, token, 0).status, WIRE_OK);
        assert_int_equal(holder_count(s), 0);
    }
}

// Holders that were granted in one entry have one token. Only the lease distinguishes them.
static void a_common_token_needs_the_lease(void **state) {
    struct party *s = *state;
    uint64_t writer = holds(s, 0, EXCLUSIVE, 0);
    for (int i = 1; i <= 3; i++) waits(s, i, SHARED, 0);
    give_back(s, writer, 0);
    uint64_t token = s->lab->index;
    assert_int_equal(holder_count(s), 3);
    assert_int_equal(give_back(s, token, 0).status, WIRE_MISMATCH);
    assert_int_equal(give_back(s, token, s->lease[4]).status, WIRE_NOT_HOLDER);
    assert_int_equal(give_back(s, token, s->lab->index + 5).status, WIRE_NOT_HOLDER);
    assert_int_equal(give_back(s, token + 1, s->lease[1]).status, WIRE_NOT_HOLDER);
    assert_int_equal(holder_count(s), 3);
    assert_int_equal(give_back(s, token, s->lease[2]).status, WIRE_OK);
    assert_int_equal(give_back(s, token, s->lease[2]).status, WIRE_NOT_HOLDER);
    assert_int_equal(claim_of(s->lab, "x", s->lease[1], token).status, WIRE_OK);
    assert_int_equal(claim_of(s->lab, "x", s->lease[2], token).status, WIRE_WAIT_TIMEOUT);
    uint64_t alone = holds(s, 5, SHARED, 0); // beside them, with its own token
    assert_int_equal(give_back(s, alone, 0).status, WIRE_OK);
    assert_int_equal(give_back(s, token, s->lease[3]).status, WIRE_OK);
    assert_int_equal(give_back(s, token, s->lease[2]).status, WIRE_NOT_HOLDER);
    assert_int_equal(give_back(s, token, 0).status, WIRE_OK); // one holder is left
    assert_sizes(s->lab, 1, LEASES, 0, 0);
}

static void permits_are_as_many_as_said(void **state) {
    struct party *s = *state;
    uint64_t tokens[5], claims[3];
    for (int i = 0; i < 5; i++) tokens[i] = holds(s, i, PERMIT, 5);
    assert_int_equal(acquire_in_mode(s, 6, 0, PERMIT, 5).status, WIRE_WOULD_BLOCK);
    for (int i = 0; i < 3; i++) claims[i] = waits(s, 6 + i, PERMIT, 5);
    for (int i = 0; i < 3; i++) {
        give_back(s, tokens[4 - i], 0);
        assert_int_equal(s->lab->notice_count, 1);
        assert_granted(s, claims[i]);
        assert_int_equal(holder_count(s), 5);
    }
    give_back(s, tokens[0], 0);
    assert_int_equal(holder_count(s), 4);
    uint64_t next = holds(s, 9, PERMIT, 5);
    assert_int_equal(acquire_in_mode(s, 10, 0, PERMIT, 5).status, WIRE_WOULD_BLOCK);
    give_back(s, next, s->lease[9]);
    assert_int_equal(give_back(s, tokens[0], 0).status, WIRE_NOT_HOLDER);
}

static void another_kind_of_use_is_refused_while_it_is_used(void **state) {
    struct party *s = *state;
    static const struct {
        uint8_t mode;
        uint16_t count;
    } uses[] = {{EXCLUSIVE, 0}, {SHARED, 0}, {PERMIT, 1}, {PERMIT, 2}, {PERMIT, UINT16_MAX}};
    enum { USES = sizeof uses / sizeof uses[0] };
    for (int held = 0; held < USES; held++) {
        uint64_t token = holds(s, 0, uses[held].mode, uses[held].count);
        for (int other = 0; other < USES; other++) {
            bool same = held == other || (held < 2 && other < 2);
            for (uint64_t wait = 0; wait < 2 && !same; wait++) {
                struct machine_reply reply =
                    acquire_in_mode(s, 1, wait, uses[other].mode, uses[other].count);
                assert_int_equal(reply.status, WIRE_MISMATCH);
            }
        }
        assert_sizes(s->lab, 1, LEASES, 1, 1);
        give_back(s, token, 0); // free, it accepts any mode
    }
}

// A shared holder cannot become exclusive: two that tried would wait for each other.
static void a_lease_does_not_change_its_mode(void **state) {
    struct party *s = *state;
    uint64_t reader = holds(s, 0, SHARED, 0);
    assert_int_equal(acquire_in_mode(s, 0, 0, EXCLUSIVE, 0).status, WIRE_MISMATCH);
    assert_int_equal(acquire_in_mode(s, 0, 1000, EXCLUSIVE, 0).status, WIRE_MISMATCH);
    assert_int_equal(acquire_in_mode(s, 0, 1000, SHARED, 0).token, reader);
    uint64_t writer = waits(s, 1, EXCLUSIVE, 0);
    assert_int_equal(acquire_in_mode(s, 1, 1000, SHARED, 0).status, WIRE_MISMATCH);
    assert_int_equal(acquire_in_mode(s, 1, 0, SHARED, 0).status, WIRE_MISMATCH);
    assert_int_equal(claim_of(s->lab, "x", s->lease[1], writer).status, WIRE_QUEUED);
    give_back(s, reader, 0);
    uint64_t token = s->lab->index;
    assert_int_equal(acquire_in_mode(s, 1, 0, SHARED, 0).status, WIRE_MISMATCH);
    assert_int_equal(acquire_in_mode(s, 1, 0, EXCLUSIVE, 0).token, token);
}

static void holders_are_told_page_by_page(void **state) {
    struct party *s = *state;
    uint64_t tokens[LEASES];
    bool seen[LEASES] = {false};
    for (int i = 0; i < LEASES; i++) tokens[i] = holds(s, i, PERMIT, 1000);
    uint32_t got = 0;
    while (got < LEASES) {
        struct wire_claim claims[CLAIMS_PER_PAGE];
        uint32_t bytes;
        struct ask holders = {.op = WIRE_OP_HOLDERS, .name = "x", .amount = got};
        assert_int_equal(lab_query(s->lab, &holders, claims, &bytes).amount, LEASES);
        uint32_t count = bytes / (uint32_t)sizeof claims[0];
        assert_in_range(count, 1, LEASES - got);
        for (uint32_t i = 0; i < count; i++) {
            int at = (int)(claims[i].token - tokens[0]);
            assert_in_range(at, 0, LEASES - 1);
            assert_false(seen[at]);
            seen[at] = true;
            assert_int_equal(claims[i].lease, s->lease[at]);
            assert_int_equal(claims[i].mode, PERMIT);
            assert_int_equal(claims[i].limit, 1000);
        }
        got += count;
    }
    for (int i = 0; i < LEASES; i++) // each of them exclusive, in a different order
        assert_int_equal(give_back(s, tokens[(i * 37) % LEASES], 0).status, WIRE_OK);
    assert_sizes(s->lab, 1, LEASES, 0, 0);
}

static void holders_end_with_their_leases(void **state) {
    struct party *s = *state;
    for (int i = 0; i < 9; i++) holds(s, i, SHARED, 0);
    uint64_t writer = waits(s, 20, EXCLUSIVE, 0);
    static const int order[] = {8, 0, 4, 3, 5, 1, 7, 2, 6}; // first, last and between
    for (int i = 0; i < 9; i++) {
        assert_int_equal(holder_count(s), 9 - i);
        assert_null(notice_of(s->lab, writer));
        assert_int_equal(revoke(s->lab, &s->client, s->lease[order[i]]).status, WIRE_OK);
    }
    assert_granted(s, writer);
}

// The token of a claim that has waited is not its id, so another index finds it.
static void permits_are_found_by_token_after_a_restart_and_in_larger_tables(void **state) {
    enum { COUNT = LEASES / 2 };
    struct party *s = *state;
    uint64_t tokens[COUNT];
    for (int i = 0; i < COUNT; i++) tokens[i] = holds(s, i, PERMIT, COUNT);
    for (int i = 0; i < COUNT; i++) {
        uint64_t claim = waits(s, COUNT + i, PERMIT, COUNT);
        assert_int_equal(give_back(s, tokens[i], 0).status, WIRE_OK);
        tokens[i] = notice_of(s->lab, claim)->token;
    }
    for (int i = 0; i < COUNT; i++) {
        struct machine_limits larger = limits;
        larger.claims *= 64;
        if (i == COUNT / 4) s->lab = lab_restarted(s->lab);
        if (i == COUNT / 2) lab_grow(s->lab, &larger);
        uint64_t token = tokens[i * 7 % COUNT];
        assert_int_equal(give_back(s, token, 0).status, WIRE_OK);
        assert_int_equal(give_back(s, token, 0).status, WIRE_NOT_HOLDER);
    }
}

SUITE(machine_share) {
    const struct CMUnitTest tests[] = {
#define WITH(name) cmocka_unit_test_setup_teardown(name, set_up, party_close)
        WITH(readers_hold_together_and_writers_alone),
        WITH(readers_do_not_overtake_a_writer),
        WITH(who_stops_waiting_lets_those_behind_in),
        WITH(a_common_token_needs_the_lease),
        WITH(permits_are_as_many_as_said),
        WITH(another_kind_of_use_is_refused_while_it_is_used),
        WITH(a_lease_does_not_change_its_mode),
        WITH(holders_are_told_page_by_page),
        WITH(holders_end_with_their_leases),
        WITH(permits_are_found_by_token_after_a_restart_and_in_larger_tables),
    };
    return cmocka_run_group_tests_name("machine_share", tests, NULL, NULL);
}
