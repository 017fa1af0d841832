// Elections: the next leader under each policy, the leader's value, and the notice to a leader that
// is replaced.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 8, .leases = 64, .locks = 16, .claims = 64, .keys = 64, .pieces = 40};

#define LEASES 20
enum { FIFO = WIRE_POLICY_FIFO, PRIORITY = WIRE_POLICY_PRIORITY, PREEMPT = WIRE_POLICY_PREEMPT };

static int set_up(void **state) {
    return party_open(state, &limits, LEASES);
}

static struct machine_reply campaign(struct party *s, int lease, uint8_t policy, uint32_t priority,
                                     const char *value, uint64_t wait) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_CAMPAIGN,
                                  .name = "boss",
                                  .lease = s->lease[lease],
                                  .mode = policy,
                                  .token = priority,
                                  .amount = wait,
                                  .value = value,
                                  .value_length = (uint32_t)strlen(value)});
}

static uint64_t runs(struct party *s, int lease, uint8_t policy, uint32_t priority,
                     const char *value) {
    struct machine_reply reply = campaign(s, lease, policy, priority, value, WIRE_WAIT_FOREVER);
    assert_int_equal(reply.status, WIRE_QUEUED);
    assert_int_equal(reply.token, s->lab->index);
    assert_int_equal(reply.claim, s->lab->index);
    return reply.token;
}

static uint64_t leads(struct party *s, int lease, uint8_t policy, uint32_t priority,
                      const char *value) {
    struct machine_reply reply = campaign(s, lease, policy, priority, value, 0);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, s->lab->index);
    assert_true(reply.claim_slot != UINT32_MAX); // so that it gets a notice if it is replaced
    assert_int_equal(reply.claim, s->lab->index);
    return reply.token;
}

static struct machine_reply resign(struct party *s, uint64_t token) {
    return client_do(
        s->lab, &s->client,
        (struct ask){
            .op = WIRE_OP_RELEASE, .mode = WIRE_SPACE_ELECTION, .name = "boss", .token = token});
}

static struct machine_reply proclaim(struct party *s, uint64_t token, const void *value,
                                     uint32_t length) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_PROCLAIM,
                                  .name = "boss",
                                  .token = token,
                                  .value = value,
                                  .value_length = length});
}

// The leader's token. Its value must be `value`; NULL: there must be no leader.
static uint64_t leader(struct party *s, uint64_t lease, const char *value) {
    char told[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_LEADER, .name = "boss"};
    struct machine_reply reply = lab_query(s->lab, &ask, told, &bytes);
    if (value == NULL) {
        assert_int_equal(reply.status, WIRE_NOT_FOUND);
        assert_int_equal(bytes, 0);
        return 0;
    }
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.amount, lease);
    assert_int_equal(bytes, strlen(value));
    assert_memory_equal(told, value, bytes);
    return reply.token;
}

static uint32_t candidates(struct party *s, struct wire_claim *claims) {
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_QUEUE, .mode = WIRE_SPACE_ELECTION, .name = "boss"};
    uint64_t count = lab_query(s->lab, &ask, claims, &bytes).amount;
    assert_int_equal(bytes, count * sizeof *claims);
    return (uint32_t)count;
}

static void the_first_leads_and_says_who_it_is(void **state) {
    struct party *s = *state;
    leader(s, 0, NULL);
    uint64_t token = leads(s, 0, FIFO, 0, "a:1");
    assert_int_equal(leader(s, s->lease[0], "a:1"), token);
    assert_int_equal(campaign(s, 1, FIFO, 9, "b:1", 0).status, WIRE_WOULD_BLOCK);
    uint64_t next = runs(s, 1, FIFO, 0, "b:1");
    assert_int_equal(leader(s, s->lease[0], "a:1"), token);
    assert_int_equal(resign(s, token + 1).status, WIRE_NOT_HOLDER);
    assert_int_equal(resign(s, token).status, WIRE_OK);
    assert_int_equal(notice_of(s->lab, next)->status, WIRE_OK);
    assert_int_equal(leader(s, s->lease[1], "b:1"), s->lab->index);
    assert_int_equal(resign(s, s->lab->index).status, WIRE_OK);
    leader(s, 0, NULL);
    assert_sizes(s->lab, 1, LEASES, 0, 0);
    assert_int_equal(machine_sizes(s->lab->machine).pieces, 0);
}

// A lock and an election with the same name are independent.
static void elections_have_names_of_their_own(void **state) {
    struct party *s = *state;
    uint64_t token = leads(s, 0, FIFO, 0, "");
    uint64_t lock = must_hold(s->lab, &s->client, "boss", s->lease[1]);
    assert_int_equal(resign(s, lock).status, WIRE_NOT_HOLDER);
    assert_int_equal(release(s->lab, &s->client, "boss", token).status, WIRE_NOT_HOLDER);
    assert_int_equal(holder_token(s->lab, "boss"), lock);
    assert_int_equal(leader(s, s->lease[0], ""), token);
    must_release(s->lab, &s->client, "boss", lock);
    assert_int_equal(leader(s, s->lease[0], ""), token);
}

static void each_policy_has_its_order(void **state) {
    struct party *s = *state;
    static const uint32_t priorities[] = {5, 1, 5, 9, 0, 9, 1, 5, UINT32_MAX, 7};
    static const int orders[][10] = {{0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
                                     {8, 3, 5, 9, 0, 2, 7, 1, 6, 4},
                                     {8, 3, 5, 9, 0, 2, 7, 1, 6, 4}};
    for (uint8_t policy = 0; policy < WIRE_POLICIES; policy++) {
        uint64_t claims[10], token = leads(s, 10, policy, UINT32_MAX, "first");
        for (int i = 0; i < 10; i++) claims[i] = runs(s, i, policy, priorities[i], "");
        struct wire_claim listed[CLAIMS_PER_PAGE];
        assert_int_equal(candidates(s, listed), 10);
        for (int i = 0; i < 10; i++) {
            int expected = orders[policy][i];
            assert_int_equal(listed[i].claim, claims[expected]);
            assert_int_equal(listed[i].priority, priorities[expected]);
            assert_int_equal(listed[i].mode, policy);
            assert_int_equal(resign(s, token).status, WIRE_OK);
            assert_int_equal(s->lab->notice_count, 1);
            assert_int_equal(notice_of(s->lab, claims[expected])->status, WIRE_OK);
            token = s->lab->index;
        }
        resign(s, token);
        assert_sizes(s->lab, 1, LEASES, 0, 0);
    }
}

// Candidates join in the middle of the queue and at its ends, and leave. Compares with a simple
// list.
static void the_order_holds_while_candidates_come_and_go(void **state) {
    struct party *s = *state;
    uint64_t at[LEASES] = {0}, chance = 7;
    uint32_t priority[LEASES];
    leads(s, 0, PRIORITY, 0, "");
    for (int step = 0; step < 3000; step++) {
        chance = chance * 6364136223846793005ull + 1442695040888963407ull;
        int i = 1 + (int)((chance >> 40) % (LEASES - 1));
        if (at[i] == 0) {
            priority[i] = (chance >> 33) % 4;
            at[i] = runs(s, i, PRIORITY, priority[i], "");
        } else { // a try without waiting gives up the place
            assert_int_equal(campaign(s, i, PRIORITY, 0, "", 0).status, WIRE_WOULD_BLOCK);
            at[i] = 0;
        }
        struct wire_claim listed[CLAIMS_PER_PAGE];
        uint32_t count = candidates(s, listed), expected = 0;
        for (int k = 1; k < LEASES; k++) expected += at[k] != 0;
        assert_int_equal(count, expected);
        for (uint32_t k = 1; k < count; k++) {
            assert_true(listed[k - 1].priority >= listed[k].priority);
            if (listed[k - 1].priority == listed[k].priority)
                assert_true(listed[k - 1].claim < listed[k].claim);
        }
    }
}

static uint64_t taken(struct party *s, int lease) {
    return keepalive(s->lab, &s->client, s->lease[lease]).token;
}

static void a_higher_priority_takes_over_at_once(void **state) {
    struct party *s = *state;
    uint64_t first = leads(s, 0, PREEMPT, 5, "five");
    uint64_t equal = runs(s, 1, PREEMPT, 5, "five too"), lower = runs(s, 2, PREEMPT, 4, "four");
    assert_int_equal(taken(s, 0), 0);
    uint64_t second = leads(s, 3, PREEMPT, 6, "six"); // even with a try
    assert_int_equal(s->lab->notice_count, 1);
    const struct machine_notice *notice = notice_of(s->lab, first);
    assert_int_equal(notice->status, WIRE_PREEMPTED);
    assert_int_equal(notice->token, first);
    assert_int_equal(notice->lease, s->lease[0]);
    assert_int_equal(leader(s, s->lease[3], "six"), second);
    assert_int_equal(taken(s, 0), 1);
    assert_int_equal(taken(s, 3), 0);
    assert_int_equal(proclaim(s, first, "still me", 8).status, WIRE_NOT_HOLDER);
    assert_int_equal(resign(s, first).status, WIRE_NOT_HOLDER);
    assert_int_equal(leader(s, s->lease[3], "six"), second);
    // It does not wait automatically. The other candidates keep their places.
    resign(s, second);
    assert_int_equal(notice_of(s->lab, equal)->status, WIRE_OK);
    // A leader that was granted from the queue can be replaced too, and is told.
    leads(s, 4, PREEMPT, 7, "seven");
    assert_int_equal(notice_of(s->lab, equal)->status, WIRE_PREEMPTED);
    resign(s, s->lab->index);
    assert_int_equal(notice_of(s->lab, lower)->status, WIRE_OK);
}

static void only_that_policy_takes_over(void **state) {
    struct party *s = *state;
    for (uint8_t policy = FIFO; policy <= PRIORITY; policy++) {
        uint64_t token = leads(s, 0, policy, 1, "");
        assert_int_equal(campaign(s, 1, policy, 100, "", 0).status, WIRE_WOULD_BLOCK);
        for (uint8_t other = 0; other < WIRE_POLICIES; other++) {
            if (other == policy) continue;
            assert_int_equal(campaign(s, 1, other, 100, "", 0).status, WIRE_MISMATCH);
            assert_int_equal(campaign(s, 0, other, 1, "", 1000).status, WIRE_MISMATCH);
        }
        resign(s, token);
    }
}

// As with locks, a repeated request returns the state of the campaign. The first value stays.
static void campaigning_again_answers_what_is(void **state) {
    struct party *s = *state;
    uint64_t token = leads(s, 0, PRIORITY, 1, "one");
    struct machine_reply reply = campaign(s, 0, PRIORITY, 8, "other", 1000);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, token);
    assert_int_equal(leader(s, s->lease[0], "one"), token);
    uint64_t claim = runs(s, 1, PRIORITY, 3, "three"), behind = runs(s, 2, PRIORITY, 3, "");
    reply = campaign(s, 1, PRIORITY, 0, "zero", 2000);
    assert_int_equal(reply.status, WIRE_QUEUED);
    assert_int_equal(reply.token, claim);
    resign(s, token);
    token = s->lab->index;
    assert_int_equal(leader(s, s->lease[1], "three"), token);
    reply = campaign(s, 1, PRIORITY, 3, "three", 0);
    assert_int_equal(reply.token, token);
    assert_int_equal(reply.claim, claim); // the claim that its notices will name
    assert_true(reply.claim_slot != UINT32_MAX);
    struct ask ask = {.op = WIRE_OP_CLAIM, .mode = WIRE_SPACE_ELECTION, .name = "boss"};
    ask.lease = s->lease[1];
    ask.token = claim;
    uint8_t none[8];
    uint32_t bytes;
    reply = lab_query(s->lab, &ask, none, &bytes);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, token);
    assert_int_equal(reply.claim, claim);
    resign(s, token);
    assert_int_equal(notice_of(s->lab, behind)->status, WIRE_OK);
}

// A lost answer is repeated, together with the slot for notices.
static void a_repeated_answer_knows_the_claim(void **state) {
    struct party *s = *state;
    struct ask ask = {.op = WIRE_OP_CAMPAIGN,
                      .name = "boss",
                      .lease = s->lease[0],
                      .mode = PREEMPT,
                      .amount = 1000};
    struct machine_reply first = client_do(s->lab, &s->client, ask);
    uint64_t sequence = s->client.sequence;
    for (int i = 0; i < 2; i++) {
        struct machine_reply again = client_again(s->lab, &s->client, ask, sequence);
        assert_true(again.duplicate);
        assert_int_equal(again.token, first.token);
        assert_int_equal(again.claim, i == 0 ? first.token : 0);
        assert_int_equal(again.claim_slot == UINT32_MAX, i != 0);
        if (i == 0) leads(s, 1, PREEMPT, 1, "");
    }
}

static void values_of_all_lengths(void **state) {
    struct party *s = *state;
    uint8_t value[WIRE_VALUE_MAX];
    char told[WIRE_ANSWER_MAX];
    uint64_t token = leads(s, 0, FIFO, 0, "begin");
    for (uint32_t length = 0; length <= WIRE_VALUE_MAX; length += length < 130 ? 1 : 149) {
        memset(value, (int)length, sizeof value);
        assert_int_equal(proclaim(s, token, value, length).status, WIRE_OK);
        uint32_t bytes;
        struct ask ask = {.op = WIRE_OP_LEADER, .name = "boss"};
        assert_int_equal(lab_query(s->lab, &ask, told, &bytes).token, token);
        assert_int_equal(bytes, length);
        assert_memory_equal(told, value, length);
        assert_int_equal(machine_sizes(s->lab->machine).pieces, (length + 59) / 60);
    }
    proclaim(s, token, value, 0);
    assert_int_equal(machine_sizes(s->lab->machine).pieces, 0);
}

// 40 pieces of 60 bytes: two long values fit, but not a third one, in any operation.
static void no_room_for_a_value_changes_nothing(void **state) {
    struct party *s = *state;
    char value[WIRE_VALUE_MAX + 1] = {0};
    memset(value, 'v', WIRE_VALUE_MAX);
    uint64_t token = leads(s, 0, PREEMPT, 1, value);
    runs(s, 1, PREEMPT, 1, value);
    struct machine_reply reply = campaign(s, 2, PREEMPT, 1, value, 1000);
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, WIRE_TABLE_PIECE);
    reply = campaign(s, 2, PREEMPT, 2, value, 1000);
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(s->lab->notice_count, 0);
    assert_sizes(s->lab, 1, LEASES, 1, 2);
    assert_int_equal(leader(s, s->lease[0], value), token);
    value[0] = 'w'; // it fits if it replaces its own value
    assert_int_equal(proclaim(s, token, value, WIRE_VALUE_MAX).status, WIRE_OK);
    assert_int_equal(leader(s, s->lease[0], value), token);
    value[200] = 0;
    uint64_t small = runs(s, 3, PREEMPT, 1, value);
    resign(s, token);
    resign(s, s->lab->index);
    assert_int_equal(notice_of(s->lab, small)->status, WIRE_OK);
    assert_int_equal(leader(s, s->lease[3], value), s->lab->index);
}

// After its deadline a leader neither leads nor changes its value. The next one leads when the
// expiry is applied.
static void a_dead_leader_is_no_leader(void **state) {
    struct party *s = *state;
    s->lease[0] = grant(s->lab, &s->client, 1000);
    uint64_t token = leads(s, 0, FIFO, 0, "old");
    uint64_t next = runs(s, 1, FIFO, 0, "new");
    lab_later(s->lab, TTL_NS(1000) - 1);
    assert_int_equal(leader(s, s->lease[0], "old"), token);
    lab_later(s->lab, 1);
    leader(s, 0, NULL);
    assert_int_equal(proclaim(s, token, "me", 2).status, WIRE_LEASE_EXPIRED);
    assert_int_equal(campaign(s, 2, FIFO, 0, "", 0).status, WIRE_WOULD_BLOCK);
    struct wire_expiry due[2];
    assert_int_equal(due_leases(s->lab, due, 2), 1);
    expire_leases(s->lab, due, 1);
    assert_int_equal(notice_of(s->lab, next)->status, WIRE_OK);
    assert_int_equal(leader(s, s->lease[1], "new"), s->lab->index);
}

SUITE(machine_election) {
    const struct CMUnitTest tests[] = {
#define WITH(name) cmocka_unit_test_setup_teardown(name, set_up, party_close)
        WITH(the_first_leads_and_says_who_it_is),
        WITH(elections_have_names_of_their_own),
        WITH(each_policy_has_its_order),
        WITH(the_order_holds_while_candidates_come_and_go),
        WITH(a_higher_priority_takes_over_at_once),
        WITH(only_that_policy_takes_over),
        WITH(campaigning_again_answers_what_is),
        WITH(a_repeated_answer_knows_the_claim),
        WITH(values_of_all_lengths),
        WITH(no_room_for_a_value_changes_nothing),
        WITH(a_dead_leader_is_no_leader),
    };
    return cmocka_run_group_tests_name("machine_election", tests, NULL, NULL);
}
