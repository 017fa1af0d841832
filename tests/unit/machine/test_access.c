// Roles, identities and quotas.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 16, .leases = 16, .locks = 16, .claims = 32, .keys = 64, .pieces = 256};

#define RW        (WIRE_MAY_READ | WIRE_MAY_WRITE)
#define OK(reply) assert_int_equal((reply).status, WIRE_OK)

struct rule {
    uint8_t permissions;
    const char *text;
};

static struct lab *lab;
static struct client admin, alice, bob;

static uint32_t write_rules(uint8_t *value, uint32_t at, const struct rule *rules) {
    for (; rules->text != NULL; at += 2 + value[at + 1], rules++) {
        value[at] = rules->permissions;
        value[at + 1] = (uint8_t)strlen(rules->text);
        memcpy(value + at + 2, rules->text, value[at + 1]);
    }
    return at;
}

static struct machine_reply as(struct client *client, struct ask ask) {
    return client_do(lab, client, ask);
}

static struct machine_reply change(uint8_t mode, const char *name, uint64_t before_s) {
    return as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, mode, .name = name, .amount = before_s});
}

static void set_role(const char *name, const struct rule *rules) {
    uint8_t value[WIRE_VALUE_MAX];
    OK(as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = name,
                               .value = value, .value_length = write_rules(value, 0, rules)}));
}

static struct machine_reply set_identity(const char *name, const char *role, enum wire_quota quota,
                                         uint64_t most) {
    uint8_t value[WIRE_VALUE_MAX] = {0};
    memcpy(value + quota * sizeof most, &most, sizeof most);
    uint32_t length = write_rules(value, WIRE_QUOTA_BYTES_ALL, (struct rule[]){{0, role}, {0}});
    return as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = name,
                                   .value = value, .value_length = length});
}

static uint32_t stamp_of(const char *name) {
    return machine_find_identity(lab->machine, name, (uint32_t)strlen(name)).stamp;
}

static void open_at(uint32_t level) {
    lab = lab_open(&limits);
    lab_raise_to(lab, level, 0);
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    set_role("a",
             (struct rule[]){{RW | WIRE_MAY_LOCK, "team-a/"}, {WIRE_MAY_READ, "shared/"}, {0}});
    set_role("b", (struct rule[]){{RW | WIRE_MAY_LOCK, "team-b/"}, {0}});
    OK(set_identity("alice", "a", 0, 0));
    OK(set_identity("bob", "b", 0, 0));
    alice = client_open_as(lab, stamp_of("alice"));
    bob = client_open_as(lab, stamp_of("bob"));
}

static int set_up(void **state) {
    open_at(FEATURE_LEVEL_NEWEST);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

static struct machine_reply read_as(const struct client *client, struct ask ask, void *value,
                                    uint32_t *bytes) {
    _Alignas(8) uint8_t ignored[WIRE_ANSWER_MAX];
    ask.stamp = client->stamp;
    return lab_query(lab, &ask, value != NULL ? value : ignored,
                     bytes != NULL ? bytes : &(uint32_t){0});
}

static void assert_refused(struct machine_reply reply, uint16_t status, uint16_t detail) {
    assert_int_equal(reply.status, status);
    assert_int_equal(reply.detail, detail);
    assert_int_equal(reply.token | reply.amount | reply.value_length, 0); // it tells nothing else
}
#define DENIED(reply, detail) assert_refused(reply, WIRE_DENIED, detail)
#define OVER(reply, quota)    assert_refused(reply, WIRE_FULL, WIRE_TABLE_QUOTA + (quota))

// ---------------------------------------------------------------- permissions

// A new operation must say what it needs, or be added here.
static void no_operation_is_free_by_mistake(void **state) {
    static const uint16_t checked_elsewhere[] = {WIRE_OP_SESSION_OPEN, WIRE_OP_SESSION_CLOSE,
                                                 WIRE_OP_LEASE_GRANT,  WIRE_OP_LEASE_KEEPALIVE,
                                                 WIRE_OP_LEASE_REVOKE, WIRE_OP_KEEPALIVE_MANY,
                                                 WIRE_OP_LEASE_TTL,    WIRE_OP_LEASE_NOTE,
                                                 WIRE_OP_ACQUIRE_ALL,  WIRE_OP_TXN,
                                                 WIRE_OP_RANGE,        WIRE_OP_PLACES,
                                                 WIRE_OP_WATCH,        WIRE_OP_STATUS,
                                                 WIRE_OP_MEMBERS,      WIRE_OP_LEASE_IDENTITIES,
                                                 WIRE_OP_REPORT,       WIRE_OP_UPLOAD,
                                                 WIRE_OP_COMMIT,       WIRE_OP_FEED,
                                                 WIRE_OP_BARRIER,      WIRE_OP_SCAN,
                                                 WIRE_OP_RIGHTS,       WIRE_OP_READ_RESULTS,
                                                 WIRE_OP_SUBSCRIBE,    WIRE_OP_ACKNOWLEDGE,
                                                 WIRE_OP_LIST,         WIRE_OP_READ_LIST,
                                                 WIRE_OP_FORGET_PREFIX};
    for (uint16_t op = 1; op < 128; op++) {
        bool listed = false;
        for (size_t i = 0; i < sizeof checked_elsewhere / sizeof *checked_elsewhere; i++)
            listed |= checked_elsewhere[i] == op;
        if (wire_operations[op].name != NULL)
            assert_int_equal(wire_operations[op].needs == 0, listed);
    }
}

static void each_operation_stops_at_the_prefix(void **state) {
    const char *name = "team-b/x";
    uint64_t lease = grant(lab, &alice, 5000), other = grant(lab, &bob, 5000),
             token = must_hold(lab, &bob, name, other);
    const struct {
        struct ask ask;
        uint16_t lacks;
    } cases[] = {
        {{WIRE_OP_LOCK_ACQUIRE, .lease = lease}, WIRE_MAY_LOCK},
        {{WIRE_OP_RELEASE, .token = token}, WIRE_MAY_LOCK},
        {{WIRE_OP_CANCEL, .lease = other, .token = token}, WIRE_MAY_LOCK},
        {{WIRE_OP_CLAIM, .lease = other, .token = token}, WIRE_MAY_LOCK},
        {{WIRE_OP_CAMPAIGN, .lease = lease}, WIRE_MAY_LOCK},
        {{WIRE_OP_PROCLAIM, .token = token}, WIRE_MAY_LOCK},
        {{WIRE_OP_FORCE_RELEASE}, WIRE_MAY_FORCE},
        {{WIRE_OP_PUT}, WIRE_MAY_WRITE},
        {{WIRE_OP_DELETE}, WIRE_MAY_WRITE},
        {{WIRE_OP_FORGET}, WIRE_MAY_WRITE},
        {{WIRE_OP_FORGET_PREFIX}, WIRE_MAY_READ},
        {{WIRE_OP_DECIDE}, WIRE_MAY_READ},
        {{WIRE_OP_ADD}, WIRE_MAY_READ},
        {{WIRE_OP_RAISE}, WIRE_MAY_READ},
        {{WIRE_OP_GET, WIRE_SPACE_KEY}, WIRE_MAY_READ},
        {{WIRE_OP_HOLDERS}, WIRE_MAY_READ},
        {{WIRE_OP_QUEUE}, WIRE_MAY_READ},
        {{WIRE_OP_CHECK, .token = token}, WIRE_MAY_READ},
        {{WIRE_OP_LEADER}, WIRE_MAY_READ},
        {{WIRE_OP_RANGE}, WIRE_MAY_READ},
        {{WIRE_OP_PLACES}, WIRE_MAY_READ},
        {{WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REMOVE_ROLE}, WIRE_MAY_ADMIN},
        {{WIRE_OP_ACCESS_LIST}, WIRE_MAY_ADMIN},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct ask ask = cases[i].ask;
        ask.name = name;
        DENIED(wire_op_is_logged(ask.op) ? as(&alice, ask) : read_as(&alice, ask, NULL, NULL),
               cases[i].lacks);
    }
    assert_int_equal(holder_token(lab, name), token);
    DENIED(put(lab, &alice, "team-a", "shorter than the prefix"), WIRE_MAY_WRITE);
    DENIED(put(lab, &alice, "shared/x", "only to read"), WIRE_MAY_WRITE);
    DENIED(read_as(&alice, (struct ask){WIRE_OP_LEASE_LIST}, NULL, NULL), WIRE_MAY_MONITOR);
    OK(put(lab, &alice, "team-a/", "the prefix itself"));
    static const char wanted[] = "\0\10\0\0team-a/x\0\10\0\0team-b/y";
    DENIED(as(&alice, (struct ask){WIRE_OP_ACQUIRE_ALL, .lease = lease, .value = wanted,
                                   .value_length = sizeof wanted - 1}),
           WIRE_MAY_LOCK);
}

static bool is_decided(const char *name) {
    struct ask get = {WIRE_OP_GET, WIRE_SPACE_DECISION, .name = name};
    return read_as(&admin, get, NULL, NULL).status == WIRE_OK;
}

static void a_prefix_is_forgotten_only_as_far_as_it_is_permitted(void **state) {
    static const char *const names[] = {"a/1", "a/2", "b/unreadable", "c/1", "d/read-only", "e/1"};
    set_role("a", (struct rule[]){{RW, "a/"},
                                  {WIRE_MAY_WRITE, "b/"},
                                  {RW, "c/"},
                                  {WIRE_MAY_READ, "d/"},
                                  {RW, "e/"},
                                  {0}});
    for (int i = 0; i < 6; i++) OK(as(&admin, (struct ask){WIRE_OP_DECIDE, .name = names[i]}));
    struct machine_reply reply = as(&alice, (struct ask){WIRE_OP_FORGET_PREFIX});
    OK(reply);
    assert_int_equal(reply.total, 3);
    assert_int_equal(reply.next_page, 1);
    DENIED(as(&alice, (struct ask){WIRE_OP_FORGET_PREFIX}), WIRE_MAY_WRITE);
    for (int i = 0; i < 6; i++) assert_int_equal(is_decided(names[i]), i == 2 || i >= 4);
}

static void each_byte_of_a_prefix_counts(void **state) {
    for (size_t length = 1; length <= 40; length++) {
        char name[42] = {0};
        for (size_t i = 0; i < length; i++) name[i] = (char)('0' + i);
        set_role("a", (struct rule[]){{RW, name}, {0}});
        OK(put(lab, &alice, name, "v"));
        name[length] = 'x';
        assert_int_equal(del(lab, &alice, name).status, WIRE_NOT_FOUND);
        for (size_t i = 0; i < length; i++) {
            name[i] ^= 1;
            DENIED(put(lab, &alice, name, "v"), WIRE_MAY_WRITE);
            name[i] ^= 1;
        }
        name[length - 1] = 0;
        if (length > 1) DENIED(put(lab, &alice, name, "v"), WIRE_MAY_WRITE);
    }
}

// Each part has a name of 8 bytes.
static void no_part_of_a_transaction_is_left_out(void **state) {
    struct {
        struct wire_txn txn;
        struct wire_compare compare;
        char compared[8];
        struct {
            struct wire_action action;
            char name[8];
        } then, otherwise;
    } good = {{1, 1, 1},
              {WIRE_COMPARE_VERSION, .name_length = 8},
              "shared/x",
              {{WIRE_OP_PUT, .name_length = 8}, "team-a/x"},
              {{WIRE_OP_GET, .name_length = 8}, "shared/x"}},
      txn;
    const struct ask ask = {WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn};
    txn = good, memcpy(txn.compared, "team-b/x", 8);
    DENIED(as(&alice, ask), WIRE_MAY_READ);
    txn.compare.what = WIRE_COMPARE_LOCK, txn.compare.number = 1;
    DENIED(as(&alice, ask), WIRE_MAY_READ);
    txn = good, memcpy(txn.then.name, "shared/x", 8);
    DENIED(as(&alice, ask), WIRE_MAY_WRITE);
    txn = good, memcpy(txn.otherwise.name, "team-b/x", 8); // the branch that is not taken
    DENIED(as(&alice, ask), WIRE_MAY_READ);
    txn = good, txn.then.action.lease = grant(lab, &bob, 5000);
    DENIED(as(&alice, ask), WIRE_DENIED_OWNER);
    assert_value(lab, "team-a/x", NULL);
    txn = good;
    OK(as(&alice, ask));
    assert_value(lab, "team-a/x", "");
}

static void lists_leave_out_what_may_not_be_read(void **state) {
    static const char *const names[] = {"a",        "shared/1", "t", "team-a/1",
                                        "team-a/2", "team-b/1", "z"};
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    static struct told_key told[8];
    uint32_t bytes;
    uint64_t lease = grant(lab, &admin, 5000);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        OK(put(lab, &admin, names[i], "v"));
        must_hold(lab, &admin, names[i], lease);
    }
    assert_int_equal(read_as(&alice, (struct ask){WIRE_OP_RANGE}, value, &bytes).amount, 3);
    assert_int_equal(keys_told(value, bytes, told, 8), 3);
    assert_string_equal((char *)told[0].name, "shared/1");
    assert_string_equal((char *)told[2].name, "team-a/2");
    read_as(&alice, (struct ask){WIRE_OP_RANGE, .count = 1, .value = "shared/1", .value_length = 8},
            value, &bytes);
    assert_int_equal(keys_told(value, bytes, told, 8), 1);
    assert_string_equal((char *)told[0].name, "team-a/1");
    assert_int_equal(read_as(&alice, (struct ask){WIRE_OP_RANGE, .name = "t"}, NULL, NULL).amount,
                     2);
    OK(read_as(&alice, (struct ask){WIRE_OP_PLACES}, value, &bytes));
    assert_non_null(memmem(value, bytes, "team-a/2", 8));
    assert_null(memmem(value, bytes, "team-b/1", 8));
}

static void leases_and_sessions_belong_to_their_identity(void **state) {
    uint64_t lease = grant(lab, &bob, 5000);
    DENIED(keepalive(lab, &alice, lease), WIRE_DENIED_OWNER);
    DENIED(revoke(lab, &alice, lease), WIRE_DENIED_OWNER);
    DENIED(acquire(lab, &alice, "team-a/x", lease, 0), WIRE_DENIED_OWNER);
    DENIED(as(&alice, (struct ask){WIRE_OP_PUT, .name = "team-a/x", .lease = lease}),
           WIRE_DENIED_OWNER);
    DENIED(as(&alice,
              (struct ask){WIRE_OP_KEEPALIVE_MANY, .value = &lease, .value_length = sizeof lease}),
           WIRE_DENIED_OWNER);
    DENIED(read_as(&alice, (struct ask){WIRE_OP_LEASE_NOTE, .lease = lease}, NULL, NULL),
           WIRE_DENIED_OWNER);
    struct client thief = {bob.session, bob.sequence - 1, .stamp = alice.stamp};
    DENIED(as(&thief, (struct ask){WIRE_OP_LEASE_GRANT, .amount = 5000}),
           WIRE_DENIED_OWNER); // no stored answer
    DENIED(lab_apply(lab, &(struct ask){WIRE_OP_SESSION_CLOSE, .sequence = 9,
                                        .session = bob.session, .stamp = alice.stamp}),
           WIRE_DENIED_OWNER);
    DENIED(lab_apply(lab,
                     &(struct ask){WIRE_OP_SESSION_OPEN, .token = bob.nonce, .stamp = alice.stamp}),
           WIRE_DENIED_OWNER);
    OK(keepalive(lab, &bob, lease));
    assert_true(revoke(lab, &admin, lease).foreign);
}

static void a_release_by_another_identity_counts_as_forced(void **state) {
    uint64_t lease = grant(lab, &bob, 5000), token = must_hold(lab, &bob, "team-b/x", lease);
    assert_true(release(lab, &admin, "team-b/x", token).foreign);
    assert_int_equal(notice_of(lab, token)->status, WIRE_FORCED);
    assert_int_equal(keepalive(lab, &bob, lease).taken, 1);
}

static void what_an_open_cluster_has_granted_stays_usable(void **state) {
    struct client old = client_open(lab);
    uint64_t lease = grant(lab, &old, 5000);
    struct machine_reply first = put(lab, &old, "team-a/x", "once");
    old.stamp = alice.stamp;
    old.sequence--;
    struct machine_reply again = put(lab, &old, "team-a/x", "once");
    assert_true(again.duplicate);
    assert_int_equal(again.token, first.token);
    OK(keepalive(lab, &old, lease));
    old.stamp = 0;
    old.sequence--;
    assert_true(keepalive(lab, &old, lease).duplicate);
}

static void changes_count_from_their_entry_on(void **state) {
    OK(change(WIRE_ACCESS_REMOVE_ROLE, "a", 0));
    DENIED(put(lab, &alice, "team-a/x", ""), WIRE_MAY_WRITE);
    set_role("other", (struct rule[]){{WIRE_MAY_ALL, ""}, {0}}); // takes the removed role's place
    DENIED(put(lab, &alice, "team-a/x", ""), WIRE_MAY_WRITE);
    set_role("a", (struct rule[]){{WIRE_MAY_WRITE, "team-a/"}, {0}});
    OK(set_identity("alice", "a", 0, 0));
    OK(put(lab, &alice, "team-a/x", ""));
    OK(change(WIRE_ACCESS_REVOKE, "alice", 77));
    DENIED(put(lab, &alice, "team-a/x", "stamped before"), WIRE_DENIED_IDENTITY);
    assert_int_equal(machine_find_identity(lab->machine, "alice", 5).before_s, 77);
    alice.stamp = stamp_of("alice");
    OK(put(lab, &alice, "team-a/x", ""));
    OK(change(WIRE_ACCESS_REMOVE_IDENTITY, "alice", 0));
    DENIED(read_as(&alice, (struct ask){WIRE_OP_LEASE_TTL, .lease = 1}, NULL, NULL),
           WIRE_DENIED_IDENTITY);
    OK(set_identity("alice", "a", 0, 0));
    assert_int_equal(machine_find_identity(lab->machine, "alice", 5).before_s, 77);
}

// Returns what a member of the removed role gets for a write that the role's successor allows.
static uint16_t write_under_successor(void) {
    uint8_t value[WIRE_VALUE_MAX] = {0};
    const struct rule roles[] = {{0, "a"}, {0, "ab"}, {0, "a"}, {0, "a"}, {0, "b"}, {0}};
    OK(as(&admin,
          (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = "bob", .value = value,
                       .value_length = write_rules(value, WIRE_QUOTA_BYTES_ALL, roles)}));
    OK(change(WIRE_ACCESS_REMOVE_ROLE, "a", 0));
    lab = lab_restarted(lab);
    set_role("a", (struct rule[]){{WIRE_MAY_WRITE, "team-a/"}, {0}});
    set_role("ab", (struct rule[]){{WIRE_MAY_WRITE, "both/"}, {0}});
    OK(put(lab, &bob, "team-b/x", "its other roles stay"));
    OK(put(lab, &bob, "both/x", ""));
    uint16_t status = put(lab, &alice, "team-a/x", "").status;
    assert_int_equal(put(lab, &bob, "team-a/x", "").status, status);
    return status;
}

static void the_members_of_a_removed_role_do_not_get_its_successor(void **state) {
    assert_int_equal(write_under_successor(), WIRE_DENIED);
    tear_down(state);
    open_at(FEATURE_ROLE_REMOVAL - 1); // old logs must give the old state
    assert_int_equal(write_under_successor(), WIRE_OK);
}

static void a_cache_needs_the_permission_to_read(void **state) {
    set_role("a", (struct rule[]){{WIRE_MAY_LOCK, ""}, {0}});
    struct ask ask = {WIRE_OP_LOCK_ACQUIRE, .name = "k", .lease = grant(lab, &alice, 1000),
                      .token = WIRE_ACQUIRE_LISTEN};
    ask.token = as(&alice, ask).token;
    ask.op = WIRE_OP_CACHE;
    DENIED(as(&alice, ask), WIRE_MAY_READ);
    DENIED(as(&alice, (struct ask){WIRE_OP_OPEN_LOCKS}), WIRE_MAY_ADMIN);
}

static void a_number_is_reused_without_its_rights(void **state) {
    char name[16];
    uint32_t count = 0;
    do snprintf(name, sizeof name, "n%u", count++);
    while (set_identity(name, "b", 0, 0).status == WIRE_OK);
    assert_int_equal(count - 1 + 4, 64);
    uint64_t lease = grant(lab, &alice, 5000);
    OK(change(WIRE_ACCESS_REMOVE_IDENTITY, "alice", 0));
    assert_refused(set_identity("carol", "b", 0, 0), WIRE_FULL,
                   WIRE_TABLE_PRINCIPAL); // it would own the lease
    OK(revoke(lab, &admin, lease));
    OK(set_identity("carol", "b", 0, 0));
    assert_int_equal(wire_stamp_owner(stamp_of("carol")), wire_stamp_owner(alice.stamp));
    DENIED(put(lab, &alice, "team-b/x", ""), WIRE_DENIED_IDENTITY);
}

// ---------------------------------------------------------------- quotas

static void quotas_of_leases_claims_and_sessions(void **state) {
    OK(set_identity("alice", "a", WIRE_QUOTA_LEASES, 1));
    uint64_t lease = grant(lab, &alice, 5000);
    OVER(as(&alice, (struct ask){WIRE_OP_LEASE_GRANT, .amount = 5000}), WIRE_QUOTA_LEASES);
    grant(lab, &bob, 5000);
    OK(set_identity("alice", "a", WIRE_QUOTA_CLAIMS, 1));
    uint64_t token = must_hold(lab, &alice, "team-a/1", lease);
    OVER(acquire(lab, &alice, "team-a/2", lease, 0), WIRE_QUOTA_CLAIMS);
    must_release(lab, &alice, "team-a/1", token);
    must_hold(lab, &alice, "team-a/2", lease);
    OK(revoke(lab, &alice, lease));
    must_hold(lab, &alice, "team-a/1", grant(lab, &alice, 5000));
    OK(set_identity("alice", "a", WIRE_QUOTA_SESSIONS, 1));
    const struct ask open = {WIRE_OP_SESSION_OPEN, .token = 1, .stamp = alice.stamp};
    OVER(lab_apply(lab, &open), WIRE_QUOTA_SESSIONS);
    lab_later(lab, MACHINE_SESSION_IDLE_NS);
    OK(lab_apply(lab, &open)); // in the place of its own idle one
    OK(put(lab, &bob, "team-b/x", ""));
}

static void quotas_of_keys_and_bytes(void **state) {
    OK(set_identity("alice", "a", WIRE_QUOTA_KEYS, 1));
    OK(put(lab, &alice, "team-a/1", "v"));
    OK(put(lab, &alice, "team-a/1", "w"));
    OVER(put(lab, &alice, "team-a/2", "v"), WIRE_QUOTA_KEYS);
    OVER(as(&alice, (struct ask){WIRE_OP_DECIDE, .name = "team-a/2"}), WIRE_QUOTA_KEYS);
    OK(del(lab, &admin, "team-a/1"));
    OK(set_identity("alice", "a", WIRE_QUOTA_BYTES, 12));
    OK(put(lab, &alice, "team-a/2", "four"));
    OVER(put(lab, &alice, "team-a/2", "five!"), WIRE_QUOTA_BYTES);
    OK(set_identity("alice", "a", WIRE_QUOTA_BYTES, 1));
    OK(put(lab, &alice, "team-a/2", "two")); // shrinking is always allowed
}

// Otherwise a node that restarts from a snapshot would have less room than the others.
static void a_refused_decision_leaves_no_room_for_keys(void **state) {
    char name[16];
    OK(set_identity("alice", "a", WIRE_QUOTA_BYTES, 1));
    OVER(as(&alice, (struct ask){WIRE_OP_DECIDE, .name = "team-a/2"}), WIRE_QUOTA_BYTES);
    for (uint32_t i = 0; i < limits.keys; i++) {
        snprintf(name, sizeof name, "key/%u", i);
        OK(put(lab, &admin, name, ""));
    }
    assert_int_equal(put(lab, &admin, "one more", "").status, WIRE_FULL);
}

// Alice has no quota while she writes, so only the counting can make the later puts fail.
static void a_key_counts_for_its_last_writer(void **state) {
    OK(put(lab, &admin, "team-a/1", "a long value"));
    OK(put(lab, &alice, "team-a/1", "v"));
    OK(put(lab, &alice, "team-a/1", "two"));
    OK(put(lab, &alice, "team-a/2", "v"));
    OK(put(lab, &admin, "team-a/2", "another value"));
    OK(set_identity("alice", "a", WIRE_QUOTA_BYTES, 8 + 3 + 8 + 1));
    OVER(put(lab, &alice, "team-a/3", "vv"), WIRE_QUOTA_BYTES);
    OK(put(lab, &alice, "team-a/3", "v"));
    OK(set_identity("alice", "a", WIRE_QUOTA_KEYS, 3));
    OK(put(lab, &alice, "team-a/4", "v"));
    OVER(put(lab, &alice, "team-a/2", "v"), WIRE_QUOTA_KEYS);
}

// A snapshot does not store how much is used.
static void snapshots_keep_roles_owners_and_what_is_used(void **state) {
    OK(set_identity("alice", "a", WIRE_QUOTA_CLAIMS, 1));
    uint64_t lease = grant(lab, &alice, 5000);
    must_hold(lab, &alice, "team-a/1", lease);
    OK(put(lab, &alice, "team-a/1", "v"));
    OK(change(WIRE_ACCESS_REVOKE, "nobody", 5));
    _Alignas(8) uint8_t before[WIRE_ANSWER_MAX], after[WIRE_ANSWER_MAX];
    uint32_t bytes;
    const struct ask list = {WIRE_OP_ACCESS_LIST, WIRE_ACCESS_IDENTITY};
    OK(read_as(&admin, list, before, &bytes));
    struct stream stream = stream_of(lab);
    struct lab *restored = lab_restored(&limits, &stream);
    assert_equal_machines(lab, restored);
    stream_free(&stream);
    lab_close(lab);
    lab = restored;
    OK(read_as(&admin, list, after, &bytes));
    assert_memory_equal(before, after, bytes);
    assert_int_equal(((struct wire_principal *)after)->used[WIRE_QUOTA_BYTES], 9);
    OVER(acquire(lab, &alice, "team-a/2", lease, 0), WIRE_QUOTA_CLAIMS);
    DENIED(keepalive(lab, &bob, lease), WIRE_DENIED_OWNER);
    assert_int_equal(machine_find_identity(lab->machine, "nobody", 6).before_s, 5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(machine_access) {
    const struct CMUnitTest tests[] = {
        TEST(no_operation_is_free_by_mistake),
        TEST(each_operation_stops_at_the_prefix),
        TEST(a_prefix_is_forgotten_only_as_far_as_it_is_permitted),
        TEST(each_byte_of_a_prefix_counts),
        TEST(no_part_of_a_transaction_is_left_out),
        TEST(lists_leave_out_what_may_not_be_read),
        TEST(leases_and_sessions_belong_to_their_identity),
        TEST(a_release_by_another_identity_counts_as_forced),
        TEST(what_an_open_cluster_has_granted_stays_usable),
        TEST(changes_count_from_their_entry_on),
        TEST(the_members_of_a_removed_role_do_not_get_its_successor),
        TEST(a_cache_needs_the_permission_to_read),
        TEST(a_number_is_reused_without_its_rights),
        TEST(quotas_of_leases_claims_and_sessions),
        TEST(quotas_of_keys_and_bytes),
        TEST(a_refused_decision_leaves_no_room_for_keys),
        TEST(a_key_counts_for_its_last_writer),
        TEST(snapshots_keep_roles_owners_and_what_is_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
