// Claims that end in other ways than by release, wait or expiry: cancelled, forced, or blocked by a
// lock-delay. And several names acquired together.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 8, .leases = 64, .locks = 20, .claims = 64, .keys = 64, .pieces = 20};

#define LEASES   20
#define DELAY_MS 5000u

static int set_up(void **state) {
    return party_open(state, &limits, LEASES);
}

static struct machine_reply cancel(struct party *s, const char *name, uint64_t lease,
                                   uint64_t claim) {
    return client_do(
        s->lab, &s->client,
        (struct ask){.op = WIRE_OP_CANCEL, .name = name, .lease = lease, .token = claim});
}

static uint64_t force(struct party *s, const char *name, uint64_t token) {
    struct machine_reply reply =
        client_do(s->lab, &s->client,
                  (struct ask){.op = WIRE_OP_FORCE_RELEASE, .name = name, .token = token});
    assert_int_equal(reply.status, WIRE_OK);
    return reply.amount;
}

// 0: it holds; otherwise the newest holder's token, or UINT64_MAX if nobody holds.
static uint64_t stale(struct party *s, const char *name, uint64_t token) {
    uint8_t none[8];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_CHECK, .name = name, .token = token};
    struct machine_reply reply = lab_query(s->lab, &ask, none, &bytes);
    assert_int_equal(bytes, 0);
    if (reply.status == WIRE_OK) return 0;
    assert_int_equal(reply.status, WIRE_STALE_TOKEN);
    return reply.token != 0 ? reply.token : UINT64_MAX;
}

static struct wire_claim first_holder(struct party *s, const char *name) {
    struct wire_claim claims[CLAIMS_PER_PAGE];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_HOLDERS, .name = name};
    assert_true(lab_query(s->lab, &ask, claims, &bytes).amount > 0);
    return claims[0];
}

static void assert_told(const struct party *s, uint64_t claim, uint16_t status) {
    const struct machine_notice *notice = notice_of(s->lab, claim);
    assert_non_null(notice);
    assert_int_equal(notice->status, status);
}

// ---------------------------------------------------------------- cancel and check

static void a_cancelled_wait_is_over(void **state) {
    struct party *s = *state;
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    uint64_t first = must_queue(s->lab, &s->client, "x", s->lease[1], 1000);
    uint64_t second = must_queue(s->lab, &s->client, "x", s->lease[2], WIRE_WAIT_FOREVER);
    // Another lease's claim: no effect.
    assert_int_equal(cancel(s, "x", s->lease[2], first).token, 0);
    assert_int_equal(s->lab->notice_count, 0);
    struct machine_reply reply = cancel(s, "x", s->lease[1], first);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, 0);
    assert_int_equal(s->lab->notice_count, 1);
    assert_told(s, first, WIRE_CANCELLED); // tells a thread that waits for it elsewhere
    assert_sizes(s->lab, 1, LEASES, 1, 2);
    assert_int_equal(cancel(s, "x", s->lease[1], first).status, WIRE_OK); // and it stays cancelled
    must_release(s->lab, &s->client, "x", token);
    assert_told(s, second, WIRE_OK);
}

static void a_grant_that_crossed_the_cancel_stays(void **state) {
    struct party *s = *state;
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    uint64_t claim = must_queue(s->lab, &s->client, "x", s->lease[1], WIRE_WAIT_FOREVER);
    must_release(s->lab, &s->client, "x", token);
    token = s->lab->index;
    struct machine_reply reply = cancel(s, "x", s->lease[1], claim);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, token);
    assert_int_equal(holder_token(s->lab, "x"), token);
    must_release(s->lab, &s->client, "x", reply.token);
}

static void who_cancels_lets_those_behind_in(void **state) {
    struct party *s = *state;
    acquire_as(s->lab, &s->client, "x", s->lease[0], 0, WIRE_MODE_SHARED, 0);
    uint64_t writer = must_queue(s->lab, &s->client, "x", s->lease[1], WIRE_WAIT_FOREVER);
    uint64_t reader =
        acquire_as(s->lab, &s->client, "x", s->lease[2], 1000, WIRE_MODE_SHARED, 0).token;
    cancel(s, "x", s->lease[1], writer);
    assert_told(s, reader, WIRE_OK);
}

static void a_token_is_checked(void **state) {
    struct party *s = *state;
    assert_int_equal(stale(s, "x", 5), UINT64_MAX);
    uint64_t dying = grant(s->lab, &s->client, 1000);
    uint64_t first = must_hold(s->lab, &s->client, "x", dying);
    assert_int_equal(stale(s, "x", first), 0);
    assert_int_equal(stale(s, "x", first + 1), first);
    assert_int_equal(stale(s, "x", first - 1), first);
    assert_int_equal(stale(s, "y", first), UINT64_MAX);
    uint64_t claim = must_queue(s->lab, &s->client, "x", s->lease[0], WIRE_WAIT_FOREVER);
    assert_int_equal(stale(s, "x", claim), first); // a claim is not a token
    lab_later(s->lab, TTL_NS(1000));               // it no longer holds after its deadline
    assert_int_equal(stale(s, "x", first), UINT64_MAX);
    struct wire_expiry due[2];
    assert_int_equal(due_leases(s->lab, due, 2), 1);
    expire_leases(s->lab, due, 1);
    assert_int_equal(stale(s, "x", first), s->lab->index);
    assert_int_equal(stale(s, "x", s->lab->index), 0);
}

static void each_of_several_tokens_is_checked(void **state) {
    struct party *s = *state;
    uint64_t tokens[9] = {0};
    uint64_t writer = must_hold(s->lab, &s->client, "x", s->lease[0]);
    for (int i = 1; i < 4; i++)
        acquire_as(s->lab, &s->client, "x", s->lease[i], 1000, WIRE_MODE_SHARED, 0);
    must_release(s->lab, &s->client, "x", writer);
    tokens[0] = s->lab->index; // of three holders
    for (int i = 1; i < 9; i++)
        tokens[i] =
            acquire_as(s->lab, &s->client, "x", s->lease[3 + i], 0, WIRE_MODE_SHARED, 0).token;
    for (int i = 0; i < 9; i++) assert_int_equal(stale(s, "x", tokens[i]), 0);
    assert_int_equal(stale(s, "x", writer), tokens[8]);
    revoke(s->lab, &s->client, s->lease[1]);
    revoke(s->lab, &s->client, s->lease[3]);
    assert_int_equal(stale(s, "x", tokens[0]), 0); // one holder is left
    revoke(s->lab, &s->client, s->lease[2]);
    assert_int_equal(stale(s, "x", tokens[0]), tokens[8]);
    must_release(s->lab, &s->client, "x", tokens[8]);
    assert_int_equal(stale(s, "x", tokens[8]), tokens[7]);
}

// ---------------------------------------------------------------- force

static void force_ends_the_holder_and_tells_it(void **state) {
    struct party *s = *state;
    assert_int_equal(force(s, "x", 0), 0);
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    uint64_t next = must_queue(s->lab, &s->client, "x", s->lease[1], WIRE_WAIT_FOREVER);
    assert_int_equal(force(s, "x", token + 1), 0);
    assert_int_equal(holder_token(s->lab, "x"), token);
    assert_int_equal(force(s, "x", 0), 1);
    assert_int_equal(s->lab->notice_count, 2);
    assert_told(s, token, WIRE_FORCED);
    assert_told(s, next, WIRE_OK);
    assert_int_equal(holder_token(s->lab, "x"), s->lab->index);
    assert_int_equal(release(s->lab, &s->client, "x", token).status, WIRE_NOT_HOLDER);
    assert_int_equal(keepalive(s->lab, &s->client, s->lease[0]).token, 1);
    assert_int_equal(keepalive(s->lab, &s->client, s->lease[1]).token, 0);
    assert_int_equal(force(s, "x", stale(s, "x", token)), 1);
    assert_sizes(s->lab, 1, LEASES, 0, 0);
}

static void force_takes_all_holders_or_those_of_a_token(void **state) {
    struct party *s = *state;
    uint64_t tokens[5];
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 5; i++)
            tokens[i] =
                acquire_as(s->lab, &s->client, "x", s->lease[i], 0, WIRE_MODE_SHARED, 0).token;
        uint64_t reader = must_queue(s->lab, &s->client, "x", s->lease[5], WIRE_WAIT_FOREVER);
        if (round == 1) {
            assert_int_equal(force(s, "x", tokens[2]), 1);
            assert_int_equal(s->lab->notice_count, 1);
            assert_told(s, tokens[2], WIRE_FORCED);
        }
        assert_int_equal(force(s, "x", 0), round == 0 ? 5 : 4);
        assert_int_equal(s->lab->notice_count, round == 0 ? 6 : 5);
        assert_told(s, reader, WIRE_OK); // later holders are not forced
        must_release(s->lab, &s->client, "x", s->lab->index);
    }
}

// ---------------------------------------------------------------- released by others

static void a_release_by_another_client_is_told(void **state) {
    struct party *s = *state;
    lab_raise(s->lab, 0);
    struct client other = client_open(s->lab);
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    assert_false(release(s->lab, &s->client, "x", token).by_token);
    assert_int_equal(s->lab->notice_count, 0);
    assert_int_equal(keepalive(s->lab, &s->client, s->lease[0]).detail, 0);

    token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    assert_true(release(s->lab, &other, "x", token).by_token);
    assert_told(s, token, WIRE_NOT_HOLDER);
    assert_int_equal(keepalive(s->lab, &s->client, s->lease[0]).detail, 1);

    // With the lease, it may be the holder in another of its sessions.
    token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    struct ask under = {.op = WIRE_OP_RELEASE, .name = "x", .token = token, .lease = s->lease[0]};
    assert_false(client_do(s->lab, &other, under).by_token);
    assert_int_equal(s->lab->notice_count, 0);
    struct machine_reply renewal = keepalive(s->lab, &s->client, s->lease[0]);
    assert_int_equal(renewal.detail, 2);
    assert_int_equal(renewal.taken, 0); // older clients look at this one

    struct stream stream = stream_of(s->lab);
    struct lab *restored = lab_restored(&limits, &stream);
    assert_int_equal(keepalive(restored, &s->client, s->lease[0]).detail, 2);
    stream_free(&stream);
    lab_close(restored);
}

static void below_level_7_such_a_release_is_only_logged(void **state) {
    struct party *s = *state;
    lab_raise_to(s->lab, FEATURE_RELEASE_NOTICES - 1, 0);
    struct client other = client_open(s->lab);
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    assert_true(release(s->lab, &other, "x", token).by_token);
    assert_int_equal(s->lab->notice_count, 0);
    assert_int_equal(keepalive(s->lab, &s->client, s->lease[0]).detail, 0);
}

// ---------------------------------------------------------------- lock-delay

static uint64_t grant_delayed(struct party *s, uint64_t ttl_ms) {
    struct ask ask = {.op = WIRE_OP_LEASE_GRANT, .amount = ttl_ms, .token = DELAY_MS};
    return client_do(s->lab, &s->client, ask).token;
}

static void expire_due_waits(struct party *s) {
    struct wire_wait_expiry due[40];
    uint32_t count = due_waits(s->lab, due, 40);
    assert_true(count > 0);
    expire_waits(s->lab, due, count);
}

static void a_lost_lock_is_kept_from_others_for_its_delay(void **state) {
    struct party *s = *state;
    for (int revoked = 0; revoked < 2; revoked++) {
        uint64_t lease = grant_delayed(s, 1000);
        uint64_t token = must_hold(s->lab, &s->client, "x", lease);
        uint64_t next = must_queue(s->lab, &s->client, "x", s->lease[0], WIRE_WAIT_FOREVER);
        struct wire_expiry due[1];
        if (revoked) {
            revoke(s->lab, &s->client, lease);
        } else {
            lab_later(s->lab, TTL_NS(1000));
            assert_int_equal(due_leases(s->lab, due, 1), 1);
            expire_leases(s->lab, due, 1);
        }
        assert_int_equal(s->lab->notice_count, 0);
        assert_sizes(s->lab, 1, LEASES, 1, 2);
        struct wire_claim lost = first_holder(s, "x");
        assert_int_equal(lost.lease, 0);
        assert_int_equal(lost.token, token);
        assert_int_equal(stale(s, "x", token), UINT64_MAX);
        assert_int_equal(acquire(s->lab, &s->client, "x", s->lease[1], 0).status, WIRE_WOULD_BLOCK);
        // Too late to release, and nobody's claim any more.
        assert_int_equal(release(s->lab, &s->client, "x", token).status, WIRE_NOT_HOLDER);
        assert_true(claim_of(s->lab, "x", s->lease[0], token).status > WIRE_QUEUED);
        lab_later(s->lab, DELAY_MS * MS - 1);
        struct wire_wait_expiry none[1];
        assert_int_equal(due_waits(s->lab, none, 1), 0);
        lab_later(s->lab, 1);
        expire_due_waits(s);
        assert_int_equal(s->lab->notice_count, 1);
        assert_told(s, next, WIRE_OK);
        must_release(s->lab, &s->client, "x", s->lab->index);
        assert_sizes(s->lab, 1, LEASES, 0, 0);
    }
}

static void what_is_given_back_has_no_delay(void **state) {
    struct party *s = *state;
    uint64_t lease = grant_delayed(s, 1000);
    must_release(s->lab, &s->client, "x", must_hold(s->lab, &s->client, "x", lease));
    uint64_t token = must_hold(s->lab, &s->client, "x", s->lease[0]);
    // The same for a wait.
    must_queue(s->lab, &s->client, "x", lease, WIRE_WAIT_FOREVER);
    revoke(s->lab, &s->client, lease);
    must_release(s->lab, &s->client, "x", token);
    assert_sizes(s->lab, 1, LEASES, 0, 0);
}

static void a_delay_ends_by_force_and_at_its_time_only(void **state) {
    struct party *s = *state;
    uint64_t lease = grant_delayed(s, 60000);
    uint64_t token = must_hold(s->lab, &s->client, "x", lease);
    must_hold(s->lab, &s->client, "y", lease);
    uint64_t created = s->lab->index;
    revoke(s->lab, &s->client, lease);
    struct wire_wait_expiry early[] = {{.claim = token, .lock = token},
                                       {.claim = created, .lock = created}};
    expire_waits(s->lab, early, 2);
    assert_sizes(s->lab, 1, LEASES, 2, 2);
    assert_int_equal(force(s, "x", token), 1);
    assert_int_equal(s->lab->notice_count, 0); // the client knows it from its lease
    must_hold(s->lab, &s->client, "x", s->lease[0]);
    lab_later(s->lab, DELAY_MS * MS);
    struct wire_wait_expiry wrong[] = {{.claim = created, .lock = created, .lease = lease},
                                       {.claim = created, .lock = created + 1}};
    expire_waits(s->lab, wrong, 2);
    assert_sizes(s->lab, 1, LEASES, 2, 2);
    expire_due_waits(s);
    assert_sizes(s->lab, 1, LEASES, 1, 1);
}

// A lost reader blocks writers, but not readers. A lost permit stays taken. No candidate replaces a
// lost leader, whatever its priority, and the highest one leads after it.
static void a_lost_claim_counts_in_its_mode(void **state) {
    struct party *s = *state;
    uint64_t lease = grant_delayed(s, 60000);
    struct ask run = {.op = WIRE_OP_CAMPAIGN,
                      .name = "boss",
                      .lease = lease,
                      .mode = WIRE_POLICY_PREEMPT,
                      .token = 1};
    acquire_as(s->lab, &s->client, "r", lease, 0, WIRE_MODE_SHARED, 0);
    acquire_as(s->lab, &s->client, "p", lease, 0, WIRE_MODE_PERMIT, 2);
    assert_int_equal(client_do(s->lab, &s->client, run).status, WIRE_OK);
    revoke(s->lab, &s->client, lease);
    assert_int_equal(acquire(s->lab, &s->client, "r", s->lease[0], 0).status, WIRE_WOULD_BLOCK);
    assert_int_equal(
        acquire_as(s->lab, &s->client, "r", s->lease[0], 0, WIRE_MODE_SHARED, 0).status, WIRE_OK);
    assert_int_equal(
        acquire_as(s->lab, &s->client, "p", s->lease[0], 0, WIRE_MODE_PERMIT, 2).status, WIRE_OK);
    assert_int_equal(
        acquire_as(s->lab, &s->client, "p", s->lease[1], 0, WIRE_MODE_PERMIT, 2).status,
        WIRE_WOULD_BLOCK);
    uint64_t claims[2];
    for (int i = 0; i < 2; i++) {
        run.lease = s->lease[i];
        run.token = 5 + (uint64_t)i;
        run.amount = WIRE_WAIT_FOREVER;
        struct machine_reply reply = client_do(s->lab, &s->client, run);
        assert_int_equal(reply.status, WIRE_QUEUED);
        claims[i] = reply.token;
    }
    lab_later(s->lab, DELAY_MS * MS);
    expire_due_waits(s);
    assert_told(s, claims[1], WIRE_OK);
    assert_null(notice_of(s->lab, claims[0]));
    assert_int_equal(
        acquire_as(s->lab, &s->client, "p", s->lease[1], 0, WIRE_MODE_PERMIT, 2).status, WIRE_OK);
}

// Three readers have one token. The release must not count for the lost one.
static void a_common_token_outlives_who_is_lost(void **state) {
    struct party *s = *state;
    for (int lost = 0; lost < 3; lost++) {
        uint64_t leases[3], token = must_hold(s->lab, &s->client, "x", s->lease[0]);
        for (int i = 0; i < 3; i++) {
            leases[i] = i == lost ? grant_delayed(s, 60000) : s->lease[1 + i];
            acquire_as(s->lab, &s->client, "x", leases[i], 1000, WIRE_MODE_SHARED, 0);
        }
        must_release(s->lab, &s->client, "x", token);
        token = s->lab->index;
        revoke(s->lab, &s->client, leases[lost]);
        assert_int_equal(stale(s, "x", token), 0);
        assert_int_equal(release(s->lab, &s->client, "x", token).status, WIRE_MISMATCH);
        struct ask ask = {
            .op = WIRE_OP_RELEASE, .name = "x", .token = token, .lease = leases[(lost + 1) % 3]};
        assert_int_equal(client_do(s->lab, &s->client, ask).status, WIRE_OK);
        must_release(s->lab, &s->client, "x", token);
        assert_int_equal(release(s->lab, &s->client, "x", token).status, WIRE_NOT_HOLDER);
        assert_int_equal(stale(s, "x", token), UINT64_MAX);
        assert_int_equal(force(s, "x", 0), 1);
    }
}

// ---------------------------------------------------------------- all at once

static uint32_t want(uint8_t *at, const char *name, uint8_t mode, uint16_t count) {
    struct wire_wanted one = {.mode = mode, .name_length = (uint8_t)strlen(name), .count = count};
    memcpy(at, &one, sizeof one);
    memcpy(at + sizeof one, name, one.name_length);
    return (uint32_t)sizeof one + one.name_length;
}

// Acquires names of one letter together, each exclusive.
static struct machine_reply all(struct party *s, uint64_t lease, const char *names) {
    uint8_t value[WIRE_VALUE_MAX];
    uint32_t length = 0;
    for (; *names != 0; names++) length += want(value + length, (char[]){*names, 0}, 0, 0);
    struct ask ask = {
        .op = WIRE_OP_ACQUIRE_ALL, .lease = lease, .value = value, .value_length = length};
    return client_do(s->lab, &s->client, ask);
}

static void all_are_acquired_or_none(void **state) {
    struct party *s = *state;
    struct machine_reply reply = all(s, s->lease[0], "abcdefghijklmnop");
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, s->lab->index);
    assert_int_equal(reply.amount, 0);
    assert_sizes(s->lab, 1, LEASES, 16, 16);
    uint64_t token = reply.token;
    assert_int_equal(holder_token(s->lab, "a"), token);
    assert_int_equal(holder_token(s->lab, "p"), token);
    reply = all(s, s->lease[1], "xyzpq");
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_int_equal(reply.amount, 3);
    assert_int_equal(reply.token, token);
    assert_sizes(s->lab, 1, LEASES, 16, 16);
    // The same request again.
    assert_int_equal(all(s, s->lease[0], "abcdefghijklmnop").token, token);
    assert_int_equal(all(s, s->lease[0], "pa").token, token);
    reply = all(s, s->lease[0], "xa"); // with another name it is a new request
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_int_equal(reply.amount, 1);
    reply = all(s, s->lease[1], "qrstuvwxyzABCDEp");
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_int_equal(reply.amount, 15); // the last of them
    // Each is a lock of its own.
    must_release(s->lab, &s->client, "p", token);
    assert_int_equal(release(s->lab, &s->client, "p", token).status, WIRE_NOT_HOLDER);
    assert_int_equal(claim_of(s->lab, "a", s->lease[0], token).token, token);
    assert_int_equal(all(s, s->lease[1], "xyzpq").status, WIRE_OK);
    revoke(s->lab, &s->client, s->lease[0]);
    revoke(s->lab, &s->client, s->lease[1]);
    assert_sizes(s->lab, 1, LEASES - 2, 0, 0);
}

static void all_in_their_modes(void **state) {
    struct party *s = *state;
    uint8_t value[64];
    uint32_t length = want(value, "r", WIRE_MODE_SHARED, 0);
    length += want(value + length, "p", WIRE_MODE_PERMIT, 3);
    struct ask ask = {.op = WIRE_OP_ACQUIRE_ALL, .value = value, .value_length = length};
    uint64_t tokens[3];
    for (int i = 0; i < 3; i++) {
        ask.lease = s->lease[i];
        struct machine_reply reply = client_do(s->lab, &s->client, ask);
        assert_int_equal(reply.status, WIRE_OK);
        tokens[i] = reply.token;
    }
    ask.lease = s->lease[3];
    struct machine_reply reply = client_do(s->lab, &s->client, ask);
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_int_equal(reply.amount, 1);
    // A waiting client goes first.
    uint64_t writer = must_queue(s->lab, &s->client, "r", s->lease[4], WIRE_WAIT_FOREVER);
    must_release(s->lab, &s->client, "p", tokens[0]);
    reply = client_do(s->lab, &s->client, ask);
    assert_int_equal(reply.status, WIRE_WOULD_BLOCK);
    assert_int_equal(reply.amount, 0);
    for (int i = 0; i < 3; i++) must_release(s->lab, &s->client, "r", tokens[i]);
    assert_told(s, writer, WIRE_OK);
    value[0] = WIRE_MODE_EXCLUSIVE;
    value[7] = 9; // one of nine permits
    must_release(s->lab, &s->client, "r", s->lab->index);
    reply = client_do(s->lab, &s->client, ask);
    assert_int_equal(reply.status, WIRE_MISMATCH);
    assert_int_equal(reply.amount, 1);
}

static void no_room_for_all_is_room_for_none(void **state) {
    struct party *s = *state;
    uint8_t value[WIRE_VALUE_MAX];
    char name[201] = {0};
    uint32_t length = 0;
    memset(name, 'n', 200); // 4 pieces each
    for (int i = 0; i < 5; i++) {
        name[0] = (char)('a' + i);
        length += want(value + length, name, 0, 0);
    }
    struct ask ask = {.op = WIRE_OP_ACQUIRE_ALL, .lease = s->lease[0], .value = value};
    must_hold(s->lab, &s->client, "this is a name of more than thirty-eight bytes", s->lease[1]);
    uint64_t token = s->lab->index;
    // 15 pieces for the 162 bytes of each name that its record does not hold.
    ask.value_length = length;
    struct machine_reply reply = client_do(s->lab, &s->client, ask);
    assert_int_equal(reply.status, WIRE_OK);
    revoke(s->lab, &s->client, s->lease[0]);
    ask.lease = s->lease[2];
    all(s, s->lease[3], "abcdefghijklmno");
    reply = client_do(s->lab, &s->client, ask);
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, WIRE_TABLE_LOCK);
    assert_int_equal(reply.amount, 0);
    assert_sizes(s->lab, 1, LEASES - 1, 16, 16);
    must_release(s->lab, &s->client, "this is a name of more than thirty-eight bytes", token);
    assert_int_equal(client_do(s->lab, &s->client, ask).status, WIRE_OK);
    assert_sizes(s->lab, 1, LEASES - 1, 20, 20);
}

// Locks that are lost together end together, although an entry names them by one id. Also after a
// restore.
static void what_was_acquired_together_is_delayed_together(void **state) {
    struct party *s = *state;
    for (int restored = 0; restored < 2; restored++) {
        uint64_t lease = grant_delayed(s, 60000);
        uint64_t token = all(s, lease, "abcdefgh").token;
        must_release(s->lab, &s->client, "a", token);
        uint64_t waits = must_queue(s->lab, &s->client, "h", s->lease[0], WIRE_WAIT_FOREVER);
        revoke(s->lab, &s->client, lease);
        assert_sizes(s->lab, 1, LEASES, 7, 8);
        if (restored) {
            static const uint32_t whole[] = {4096};
            struct stream stream = stream_of(s->lab);
            assert_true(lab_restore(s->lab, &stream, whole, 1));
            stream_free(&stream);
        }
        lab_later(s->lab, DELAY_MS * MS);
        struct wire_wait_expiry due[16];
        assert_int_equal(due_waits(s->lab, due, 16), 7);
        expire_waits(s->lab, due, 1); // the others end with a later entry
        assert_told(s, waits, WIRE_OK);
        assert_sizes(s->lab, 1, LEASES, 1, 1);
        must_release(s->lab, &s->client, "h", s->lab->index);
        expire_waits(s->lab, due + 1, 6);
        assert_sizes(s->lab, 1, LEASES, 0, 0);
    }
}

// A client that repeats its request after a lost answer gets the token, but not the claim. So CLAIM
// accepts the token too.
static void a_grant_is_found_by_its_token(void **state) {
    struct party *s = *state;
    uint64_t first = must_hold(s->lab, &s->client, "a", s->lease[0]);
    uint64_t claim = must_queue(s->lab, &s->client, "a", s->lease[1], WIRE_WAIT_FOREVER);
    must_release(s->lab, &s->client, "a", first);
    uint64_t token = s->lab->index;
    struct machine_reply again = acquire(s->lab, &s->client, "a", s->lease[1], 0);
    assert_int_equal(again.status, WIRE_OK);
    assert_int_equal(again.token, token);
    for (int by_token = 0; by_token < 2; by_token++) {
        struct machine_reply now = claim_of(s->lab, "a", s->lease[1], by_token ? token : claim);
        assert_int_equal(now.status, WIRE_OK);
        assert_int_equal(now.token, token);
    }
    assert_int_equal(claim_of(s->lab, "a", s->lease[0], token).status, WIRE_WAIT_TIMEOUT);
    assert_int_equal(claim_of(s->lab, "a", s->lease[1], first).status, WIRE_WAIT_TIMEOUT);
}

SUITE(machine_taken) {
    const struct CMUnitTest tests[] = {
#define WITH(name) cmocka_unit_test_setup_teardown(name, set_up, party_close)
        WITH(a_cancelled_wait_is_over),
        WITH(a_grant_that_crossed_the_cancel_stays),
        WITH(who_cancels_lets_those_behind_in),
        WITH(a_token_is_checked),
        WITH(each_of_several_tokens_is_checked),
        WITH(force_ends_the_holder_and_tells_it),
        WITH(force_takes_all_holders_or_those_of_a_token),
        WITH(a_release_by_another_client_is_told),
        WITH(below_level_7_such_a_release_is_only_logged),
        WITH(a_lost_lock_is_kept_from_others_for_its_delay),
        WITH(what_is_given_back_has_no_delay),
        WITH(a_delay_ends_by_force_and_at_its_time_only),
        WITH(a_lost_claim_counts_in_its_mode),
        WITH(a_common_token_outlives_who_is_lost),
        WITH(all_are_acquired_or_none),
        WITH(all_in_their_modes),
        WITH(no_room_for_all_is_room_for_none),
        WITH(what_was_acquired_together_is_delayed_together),
        WITH(a_grant_is_found_by_its_token),
    };
    return cmocka_run_group_tests_name("machine_taken", tests, NULL, NULL);
}
