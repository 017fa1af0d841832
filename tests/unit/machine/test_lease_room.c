// The limits of one lease: its number of claims and keys, with every command. The refusal names the
// limit and changes nothing. Another lease has its own limits.
#include "harness.h"
#include "suite.h"

#define MANY WIRE_LEASE_CLAIMS_MAX
static_assert(WIRE_LEASE_KEYS_MAX == MANY, "one table size does for both");

static const struct machine_limits limits = {.sessions = 2,
                                             .leases = 4,
                                             .locks = MANY + 8,
                                             .claims = MANY + 8,
                                             .keys = MANY + 8,
                                             .pieces = 64};

static int set_up(void **state) {
    int failed = party_open(state, &limits, 2);
    struct party *s = *state;
    s->lab->silent = true; // records would need a hundred megabytes
    return failed;
}

static void assert_full(struct machine_reply reply, uint16_t what) {
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, what);
}

static struct machine_reply campaign(struct party *s, const char *name, uint64_t lease) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_CAMPAIGN, .name = name, .lease = lease});
}

static void a_lease_has_so_many_claims(void **state) {
    struct party *s = *state;
    static const char two[] = "\0\1\0\0p\0\1\0\0q"; // "p" and "q", each exclusive
    struct ask both = {.op = WIRE_OP_ACQUIRE_ALL, .value = two, .value_length = sizeof two - 1};
    char name[16];
    uint64_t token = 0, full = s->lease[0], other = s->lease[1];
    must_hold(s->lab, &s->client, "taken", other);
    for (uint32_t i = 0; i < MANY - 1; i++) {
        snprintf(name, sizeof name, "%u", i);
        token = must_hold(s->lab, &s->client, name, full);
    }
    both.lease = full;
    assert_full(client_do(s->lab, &s->client, both), WIRE_TABLE_LEASE_CLAIMS);
    must_queue(s->lab, &s->client, "taken", full, WIRE_WAIT_FOREVER); // a wait counts too
    assert_full(acquire(s->lab, &s->client, "more", full, 0), WIRE_TABLE_LEASE_CLAIMS);
    assert_full(campaign(s, "boss", full), WIRE_TABLE_LEASE_CLAIMS);
    assert_sizes(s->lab, 1, 2, MANY, MANY + 1);

    both.lease = other;
    assert_int_equal(client_do(s->lab, &s->client, both).status, WIRE_OK);
    must_release(s->lab, &s->client, name, token);
    must_hold(s->lab, &s->client, "more", full);
    assert_int_equal(revoke(s->lab, &s->client, full).status, WIRE_OK);
    assert_sizes(s->lab, 1, 1, 3, 3);
}

static struct machine_reply bind(struct party *s, const char *name, uint64_t lease) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_PUT, .name = name, .lease = lease});
}

// Binds two keys with names of one letter to one lease, in one transaction.
static struct machine_reply bind_both(struct party *s, const char letters[2], uint64_t lease) {
    struct {
        struct wire_txn head;
        struct {
            struct wire_action action;
            char name[8];
        } parts[2];
    } txn = {.head = {.thens = 2}};
    for (uint32_t i = 0; i < 2; i++) {
        txn.parts[i].action =
            (struct wire_action){.op = WIRE_OP_PUT, .name_length = 1, .lease = lease};
        txn.parts[i].name[0] = letters[i];
    }
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn});
}

static void a_lease_has_so_many_keys(void **state) {
    struct party *s = *state;
    char name[16];
    uint64_t full = s->lease[0], other = s->lease[1];
    for (uint32_t i = 0; i < MANY - 1; i++) {
        snprintf(name, sizeof name, "key %u", i);
        assert_int_equal(bind(s, name, full).status, WIRE_OK);
    }
    assert_full(bind_both(s, "ab", full), WIRE_TABLE_LEASE_KEYS);
    assert_int_equal(machine_sizes(s->lab->machine).keys, MANY - 1);
    assert_int_equal(bind(s, "a", full).status, WIRE_OK);
    assert_full(bind(s, "b", full), WIRE_TABLE_LEASE_KEYS);
    assert_int_equal(bind_both(s, "bc", other).status, WIRE_OK);
    assert_full(bind(s, "b", full), WIRE_TABLE_LEASE_KEYS); // nor an existing key
    assert_int_equal(bind_both(s, "a5", full).status, WIRE_FULL);
    assert_int_equal(bind(s, name, full).status, WIRE_OK); // keys of this lease can still change
    // This key no longer belongs to it.
    assert_int_equal(put(s->lab, &s->client, "a", "").status, WIRE_OK);
    assert_int_equal(bind(s, "b", full).status, WIRE_OK);
    assert_int_equal(revoke(s->lab, &s->client, full).status, WIRE_OK);
    assert_int_equal(machine_sizes(s->lab->machine).keys, 2);
}

SUITE(machine_lease_room) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_lease_has_so_many_claims, set_up, party_close),
        cmocka_unit_test_setup_teardown(a_lease_has_so_many_keys, set_up, party_close),
    };
    return cmocka_run_group_tests_name("machine_lease_room", tests, NULL, NULL);
}
