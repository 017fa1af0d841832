// Transactions: the right branch, all or nothing, the results, and the same answer to a retry.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 2, .leases = 16, .locks = 16, .claims = 32, .keys = 40, .pieces = 120};

struct txn {
    _Alignas(8) uint8_t bytes[2 * WIRE_VALUE_MAX];
    uint32_t length;
};

static struct wire_txn *head(struct txn *txn) {
    if (txn->length == 0) txn->length = sizeof(struct wire_txn);
    return (struct wire_txn *)(void *)txn->bytes;
}

static void add_part(struct txn *txn, const void *bytes, uint32_t length, const char *name,
                     const char *value) {
    memcpy(txn->bytes + txn->length, bytes, length);
    txn->length += length;
    memcpy(txn->bytes + txn->length, name, strlen(name));
    txn->length += (uint32_t)strlen(name);
    memcpy(txn->bytes + txn->length, value, strlen(value));
    txn->length = (txn->length + (uint32_t)strlen(value) + 7u) & ~7u;
}

static void compare(struct txn *txn, uint8_t what, uint8_t relation, const char *name,
                    uint64_t number, const char *value) {
    head(txn)->compares++;
    add_part(txn,
             &(struct wire_compare){.what = what,
                                    .relation = relation,
                                    .name_length = (uint8_t)strlen(name),
                                    .value_length = (uint16_t)strlen(value),
                                    .number = number},
             sizeof(struct wire_compare), name, value);
}

static void action(struct txn *txn, struct wire_action action, const char *name,
                   const char *value) {
    action.name_length = (uint8_t)strlen(name);
    action.value_length = (uint16_t)strlen(value);
    add_part(txn, &action, sizeof action, name, value);
}
static void then(struct txn *txn, uint8_t op, const char *name, const char *value) {
    head(txn)->thens++;
    action(txn, (struct wire_action){.op = op}, name, value);
}
static void otherwise(struct txn *txn, uint8_t op, const char *name, const char *value) {
    head(txn)->elses++;
    action(txn, (struct wire_action){.op = op}, name, value);
}

struct scene {
    struct lab *lab;
    struct client client;
};

static struct scene open_scene(void) {
    struct scene s = {.lab = lab_open(&limits)};
    s.client = client_open(s.lab);
    return s;
}

static struct ask ask_of(const struct txn *txn) {
    return (struct ask){.op = WIRE_OP_TXN, .value = txn->bytes, .value_length = txn->length};
}

static struct machine_reply run_txn(struct scene *s, const struct txn *txn) {
    return client_do(s->lab, &s->client, ask_of(txn));
}

// The i-th result; *value: the bytes after it.
static struct wire_result result(const struct machine_reply *reply, uint32_t number,
                                 const char **value) {
    uint32_t at = 0;
    for (;; number--) {
        struct wire_result one;
        assert_true(at + sizeof one <= reply->value_length);
        const uint8_t *from = (const uint8_t *)reply->value + at;
        memcpy(&one, from, sizeof one);
        assert_int_equal(one.reserved, 0);
        at += (uint32_t)sizeof one + ((one.value_length + 7u) & ~7u);
        assert_true(at <= reply->value_length);
        if (value != NULL) *value = (const char *)from + sizeof one;
        if (number == 0) return one;
    }
}

static void assert_result(const struct machine_reply *reply, uint32_t number, uint16_t status,
                          uint64_t revision, uint64_t version, const char *value) {
    const char *got;
    struct wire_result one = result(reply, number, &got);
    assert_int_equal(one.status, status);
    assert_int_equal(one.revision, revision);
    assert_int_equal(one.number, version);
    assert_int_equal(one.value_length, strlen(value));
    assert_memory_equal(got, value, one.value_length);
}

// ---------------------------------------------------------------- branches

static void one_branch_runs(void **state) {
    struct scene s = open_scene();
    put(s.lab, &s.client, "a", "1");
    uint64_t first = s.lab->index;
    struct txn txn = {0};
    compare(&txn, WIRE_COMPARE_VERSION, WIRE_EQUAL, "a", 1, "");
    compare(&txn, WIRE_COMPARE_VERSION, WIRE_EQUAL, "b", 0, ""); // 0: no such key
    then(&txn, WIRE_OP_GET, "a", "");
    then(&txn, WIRE_OP_PUT, "a", "two");
    then(&txn, WIRE_OP_GET, "a", ""); // sees the change
    then(&txn, WIRE_OP_PUT, "b", "new");
    otherwise(&txn, WIRE_OP_GET, "b", "");
    otherwise(&txn, WIRE_OP_DELETE, "b", "");
    otherwise(&txn, WIRE_OP_GET, "b", "");
    otherwise(&txn, WIRE_OP_DELETE, "none", "");
    otherwise(&txn, WIRE_OP_ADD, "n", "");
    struct machine_reply reply = run_txn(&s, &txn);
    uint64_t second = s.lab->index;
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.amount, 1);
    assert_int_equal(reply.token, second);
    assert_int_equal(reply.value_length, 4 * sizeof(struct wire_result) + 2 * 8);
    assert_result(&reply, 0, WIRE_OK, first, 1, "1");
    assert_result(&reply, 1, WIRE_OK, second, 2, "");
    assert_result(&reply, 2, WIRE_OK, second, 2, "two");
    assert_result(&reply, 3, WIRE_OK, second, 1, "");
    assert_value(s.lab, "a", "two");
    assert_value(s.lab, "b", "new");

    reply = run_txn(&s, &txn);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.amount, 0);
    assert_result(&reply, 0, WIRE_OK, second, 1, "new");
    assert_result(&reply, 1, WIRE_OK, s.lab->index, 1, "");
    assert_result(&reply, 2, WIRE_NOT_FOUND, 0, 0, "");
    assert_result(&reply, 3, WIRE_NOT_FOUND, 0, 0, "");
    assert_result(&reply, 4, WIRE_OK, s.lab->index, 0, "");
    assert_value(s.lab, "a", "two");
    assert_value(s.lab, "b", NULL);
    assert_value(s.lab, "n", "0");
    lab_close(s.lab);
}

static bool holds(struct scene *s, uint8_t what, uint8_t relation, const char *name,
                  uint64_t number, const char *value) {
    struct txn txn = {0};
    compare(&txn, what, relation, name, number, value);
    struct machine_reply reply = run_txn(s, &txn);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.value_length, 0); // no actions, no results
    assert_true(reply.amount <= 1);
    return reply.amount == 1;
}

static void assert_relations(struct scene *s, uint8_t what, const char *name, uint64_t number,
                             const char *value, const char *expected) {
    char got[WIRE_RELATIONS + 1] = {0};
    for (uint8_t relation = 0; relation < WIRE_RELATIONS; relation++)
        got[relation] = holds(s, what, relation, name, number, value) ? "=!<>"[relation] : '.';
    assert_string_equal(got, expected);
}

static void compares(void **state) {
    struct scene s = open_scene();
    for (int i = 0; i < 3; i++) put(s.lab, &s.client, "a", "mm");
    uint64_t revision = s.lab->index;
    assert_relations(&s, WIRE_COMPARE_VERSION, "a", 3, "", "=...");
    assert_relations(&s, WIRE_COMPARE_VERSION, "a", 4, "", ".!<.");
    assert_relations(&s, WIRE_COMPARE_VERSION, "a", 2, "", ".!.>");
    assert_relations(&s, WIRE_COMPARE_VERSION, "x", 0, "", "=...");
    assert_relations(&s, WIRE_COMPARE_VERSION, "x", UINT64_MAX, "", ".!<.");
    assert_relations(&s, WIRE_COMPARE_REVISION, "a", revision, "", "=...");
    assert_relations(&s, WIRE_COMPARE_REVISION, "a", revision + 1, "", ".!<.");
    assert_relations(&s, WIRE_COMPARE_REVISION, "x", 0, "", "=...");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "mm", "=...");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "mmm", ".!<.");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "m", ".!.>");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "ma", ".!.>");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "n", ".!<.");
    assert_relations(&s, WIRE_COMPARE_VALUE, "a", 0, "", ".!.>");
    assert_relations(&s, WIRE_COMPARE_VALUE, "x", 0, "", "...."); // a missing key has no value
    lab_close(s.lab);
}

// Protects a resource: the comparison is true as long as the lock is held, not until another client
// gets it.
static void a_fencing_token_guards(void **state) {
    struct scene s = open_scene();
    uint64_t brief = grant(s.lab, &s.client, 1000), lasts = grant(s.lab, &s.client, 90000);
    uint64_t token = must_hold(s.lab, &s.client, "x", brief);
    assert_true(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", token, ""));
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_NOT_EQUAL, "x", token, ""));
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", token + 1, ""));
    assert_true(holds(&s, WIRE_COMPARE_LOCK, WIRE_NOT_EQUAL, "x", token - 1, ""));
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "free", token, ""));
    assert_false(holds(&s, WIRE_COMPARE_LEADER, WIRE_EQUAL, "x", token, "")); // another space
    uint64_t waiter = must_queue(s.lab, &s.client, "x", lasts, WIRE_WAIT_FOREVER);
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", waiter, ""));
    lab_later(s.lab, TTL_NS(1000));
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", token, ""));
    struct wire_expiry due[2];
    expire_leases(s.lab, due, due_leases(s.lab, due, 2));
    assert_false(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", token, ""));
    assert_true(holds(&s, WIRE_COMPARE_LOCK, WIRE_EQUAL, "x", holder_token(s.lab, "x"), ""));
    lab_close(s.lab);
}

// ---------------------------------------------------------------- all or nothing

static void assert_refused(struct scene *s, const struct txn *txn, uint16_t status, uint32_t which,
                           uint16_t table) {
    uint32_t keys = machine_sizes(s->lab->machine).keys;
    struct machine_reply reply = run_txn(s, txn);
    assert_int_equal(reply.status, status);
    assert_int_equal(reply.amount, which);
    assert_int_equal(reply.detail, table);
    assert_int_equal(reply.token + reply.value_length, 0);
    assert_value(s->lab, "first", NULL);
    assert_int_equal(machine_sizes(s->lab->machine).keys, keys);
}

static void one_that_cannot_be_undoes_all(void **state) {
    struct scene s = open_scene();
    put(s.lab, &s.client, "a", "word");
    static const struct {
        struct wire_action action;
        const char *name;
        uint16_t status;
    } cases[] = {
        {{.op = WIRE_OP_ADD, .amount = 1}, "a", WIRE_MISMATCH},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_CREATE}, "a", WIRE_CONFLICT},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_REPLACE}, "b", WIRE_NOT_FOUND},
        {{.op = WIRE_OP_PUT, .lease = 999}, "b", WIRE_NO_LEASE},
    };
    for (uint32_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct txn txn = {0};
        then(&txn, WIRE_OP_PUT, "first", "1");
        then(&txn, WIRE_OP_GET, "a", "");
        head(&txn)->thens++;
        action(&txn, cases[i].action, cases[i].name, "");
        then(&txn, WIRE_OP_DELETE, "a2", "");
        assert_refused(&s, &txn, cases[i].status, 2, 0);
        assert_value(s.lab, "a", "word");
        assert_value(s.lab, "b", NULL);
    }
    lab_close(s.lab);
}

static void a_lease_takes_its_keys(void **state) {
    struct scene s = open_scene();
    uint64_t lease = grant(s.lab, &s.client, 1000);
    struct txn txn = {0};
    head(&txn)->thens = 2;
    action(&txn, (struct wire_action){.op = WIRE_OP_PUT, .lease = lease}, "a", "1");
    action(&txn, (struct wire_action){.op = WIRE_OP_PUT, .mode = WIRE_PUT_CREATE}, "b", "");
    assert_int_equal(run_txn(&s, &txn).status, WIRE_OK);
    revoke(s.lab, &s.client, lease);
    assert_value(s.lab, "a", NULL);
    assert_value(s.lab, "b", "");
    lab_close(s.lab);
}

static void full_tables_undo_all(void **state) {
    struct scene s = open_scene();
    static char value[601];
    memset(value, 'v', 600); // ten pieces
    char name[8];
    for (uint32_t i = 0; i < 39; i++) { // room for one more key, and 12 pieces left
        snprintf(name, sizeof name, "%u", i);
        const char *bytes = value + (i < 10 ? 0 : i == 10 ? 120 : 600);
        assert_int_equal(put(s.lab, &s.client, name, bytes).status, WIRE_OK);
    }
    struct txn txn = {0};
    then(&txn, WIRE_OP_PUT, "first", "");
    then(&txn, WIRE_OP_PUT, "second", "");
    assert_refused(&s, &txn, WIRE_FULL, 1, WIRE_TABLE_KEY);
    txn = (struct txn){0};
    then(&txn, WIRE_OP_DELETE, "30", ""); // makes room
    then(&txn, WIRE_OP_PUT, "next", "");
    then(&txn, WIRE_OP_PUT, "second", "");
    assert_int_equal(run_txn(&s, &txn).status, WIRE_OK);
    assert_int_equal(machine_sizes(s.lab->machine).keys, 40);
    // The session needs two pieces for these results, so 10 are left.
    uint32_t left = limits.pieces - machine_sizes(s.lab->machine).pieces;
    assert_int_equal(left, 10);
    txn = (struct txn){0};
    then(&txn, WIRE_OP_PUT, "20", value + 300); // five pieces
    then(&txn, WIRE_OP_PUT, "21", value + 240); // and six
    assert_refused(&s, &txn, WIRE_FULL, 1, WIRE_TABLE_PIECE);
    txn = (struct txn){0};
    then(&txn, WIRE_OP_PUT, "20", value + 300);
    then(&txn, WIRE_OP_PUT, "21", value + 300); // just fits, but not together with the answer
    assert_refused(&s, &txn, WIRE_FULL, 2, WIRE_TABLE_PIECE);
    assert_value(s.lab, "20", "");
    txn = (struct txn){0};
    then(&txn, WIRE_OP_PUT, "20", value + 300);
    then(&txn, WIRE_OP_PUT, "21", value + 360);
    assert_int_equal(run_txn(&s, &txn).status, WIRE_OK);
    assert_int_equal(machine_sizes(s.lab->machine).pieces, limits.pieces);
    lab_close(s.lab);
}

// The next key can use the room of a deleted one, with its long name.
static void room_is_counted_on_the_way(void **state) {
    struct scene s = open_scene();
    static char name[256];
    memset(name, 'n', 218); // three pieces more than its record holds
    assert_int_equal(put(s.lab, &s.client, name, "").status, WIRE_OK);
    assert_int_equal(machine_sizes(s.lab->machine).pieces, 3);
    for (uint32_t i = 0; i < limits.pieces - 3 - 1; i++) { // and one for the results
        char other[8];
        snprintf(other, sizeof other, "%u", i % 38);
        char value[241] = "";
        memset(value, 'v', 60 * (i / 38 + 1));
        assert_int_equal(put(s.lab, &s.client, other, value).status, WIRE_OK);
    }
    assert_int_equal(machine_sizes(s.lab->machine).pieces, limits.pieces - 1);
    struct txn txn = {0};
    then(&txn, WIRE_OP_DELETE, name, "");
    name[0] = 'm';
    then(&txn, WIRE_OP_PUT, name, "");
    assert_int_equal(run_txn(&s, &txn).status, WIRE_OK);
    assert_value(s.lab, name, "");
    lab_close(s.lab);
}

static void a_value_that_cannot_be_returned_is_not_removed(void **state) {
    struct scene s = open_scene();
    static char value[WIRE_VALUE_MAX + 1];
    lab_raise(s.lab, 0);
    put(s.lab, &s.client, "a", memset(value, 'v', WIRE_VALUE_MAX));
    for (uint32_t i = 0; i < 2; i++) {
        struct txn txn = {0};
        then(&txn, WIRE_OP_GET, "a", "");
        then(&txn, i == 0 ? WIRE_OP_DELETE : WIRE_OP_PUT, "a", "");
        struct machine_reply reply = run_txn(&s, &txn);
        assert_true(reply.status == WIRE_TOO_LARGE && reply.blocking == 1);
        assert_value(s.lab, "a", value);
    }
    lab_close(s.lab);
}

static void a_value_that_does_not_fit_the_answer(void **state) {
    struct scene s = open_scene();
    static char value[601];
    memset(value, 'v', 600);
    put(s.lab, &s.client, "a", value);
    put(s.lab, &s.client, "b", value + 247);
    put(s.lab, &s.client, "c", value + 560);
    struct txn txn = {0};
    then(&txn, WIRE_OP_GET, "a", "");
    then(&txn, WIRE_OP_GET, "b", "");
    then(&txn, WIRE_OP_GET, "c", "");
    struct machine_reply reply = run_txn(&s, &txn);
    assert_int_equal(reply.status, WIRE_OK);
    assert_result(&reply, 0, WIRE_OK, s.lab->index - 3, 1, value);
    // 353 bytes do not fit into 352.
    assert_result(&reply, 1, WIRE_TOO_LARGE, s.lab->index - 2, 1, "");
    assert_result(&reply, 2, WIRE_OK, s.lab->index - 1, 1, value + 560);
    put(s.lab, &s.client, "b", value + 600 - (1024 - 72 - 600 - 40)); // exactly to the last byte
    reply = run_txn(&s, &txn);
    assert_result(&reply, 1, WIRE_OK, s.lab->index - 1, 2, value + 600 - (1024 - 72 - 600 - 40));
    assert_int_equal(reply.value_length, WIRE_VALUE_MAX);
    // The largest number of results: each needs its header.
    txn = (struct txn){0};
    for (uint32_t i = 0; i < WIRE_TXN_MAX - 8; i++) then(&txn, WIRE_OP_GET, "a", "");
    reply = run_txn(&s, &txn);
    for (uint32_t i = 0; i < WIRE_TXN_MAX - 8; i++)
        assert_int_equal(result(&reply, i, NULL).status, WIRE_TOO_LARGE);
    lab_close(s.lab);
}

// ---------------------------------------------------------------- once

// A retry gets exactly the bytes of the first answer, whatever has happened since, also on a
// restored machine. They need no room any more when the session uses their slot again.
static void a_retry_is_answered_the_same(void **state) {
    struct scene s = open_scene();
    put(s.lab, &s.client, "a", "before");
    struct txn txn = {0};
    then(&txn, WIRE_OP_GET, "a", "");
    then(&txn, WIRE_OP_ADD, "n", "");
    then(&txn, WIRE_OP_PUT, "a", "after");
    struct machine_reply reply = run_txn(&s, &txn);
    uint64_t sequence = s.client.sequence;
    uint8_t bytes[WIRE_VALUE_MAX];
    uint32_t length = reply.value_length;
    assert_int_equal(length, 3 * sizeof(struct wire_result) + 8);
    memcpy(bytes, reply.value, length);
    put(s.lab, &s.client, "a", "later");
    struct stream stream = stream_of(s.lab);
    struct lab *other = lab_restored(&limits, &stream);
    for (struct lab *at = s.lab; at != NULL; at = at == s.lab ? other : NULL) {
        struct machine_reply again = client_again(at, &s.client, ask_of(&txn), sequence);
        assert_true(again.duplicate);
        assert_same_reply(&again, &(struct machine_reply){.session = reply.session,
                                                          .sequence = reply.sequence,
                                                          .token = reply.token,
                                                          .amount = reply.amount,
                                                          .op = reply.op,
                                                          .duplicate = true});
        assert_int_equal(again.value_length, length);
        assert_memory_equal(again.value, bytes, length);
        assert_value(at, "a", "later");
        assert_value(at, "n", "0");
    }
    assert_equal_machines(s.lab, other);
    uint32_t pieces = machine_sizes(s.lab->machine).pieces;
    for (uint32_t i = 0; i < WIRE_SESSION_WINDOW; i++) keepalive(s.lab, &s.client, 1);
    assert_int_equal(machine_sizes(s.lab->machine).pieces, pieces - 2);
    stream_free(&stream);
    lab_close(other);
    lab_close(s.lab);
}

static void an_evicted_session_leaves_nothing(void **state) {
    struct scene s = open_scene();
    struct txn txn = {0};
    then(&txn, WIRE_OP_GET, "a", "");
    for (uint32_t i = 0; i < 2 * WIRE_SESSION_WINDOW; i++) {
        run_txn(&s, &txn);
        if (i < WIRE_SESSION_WINDOW)
            assert_int_equal(machine_sizes(s.lab->machine).pieces, i + 1);
        else
            assert_int_equal(machine_sizes(s.lab->machine).pieces, WIRE_SESSION_WINDOW);
    }
    lab_later(s.lab, MACHINE_SESSION_IDLE_NS);
    client_open(s.lab);
    machine_snapshot_begin(s.lab->machine, NULL); // the snapshot must still contain them
    client_open(s.lab);
    assert_int_equal(machine_sizes(s.lab->machine).pieces, 0);
    struct stream stream = {0};
    while (stream_pull(&stream, s.lab)) {
    }
    machine_snapshot_end(s.lab->machine);
    struct lab *other = lab_restored(&limits, &stream);
    assert_int_equal(machine_sizes(other->machine).pieces, WIRE_SESSION_WINDOW);
    stream_free(&stream);
    lab_close(other);
    lab_close(s.lab);
}

// ---------------------------------------------------------------- well-formed

static uint16_t verdict(const struct txn *txn) {
    union command command;
    struct ask ask = ask_of(txn);
    ask.session = ask.sequence = 1;
    command_build(&command, &ask);
    return wire_request_check(&command.request, command.request.head.length, false);
}

static void bounds_of_parts(void **state) {
    static const struct {
        struct wire_compare compare;
        const char *value;
        uint16_t status;
    } compares[] = {
        {{.what = WIRE_COMPARE_VERSION, .relation = WIRE_GREATER, .number = 1}, "", WIRE_OK},
        {{.what = WIRE_COMPARE_VERSION, .relation = WIRE_RELATIONS}, "", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_VERSION}, "v", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_REVISION}, "v", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_VALUE, .relation = WIRE_LESS}, "v", WIRE_OK},
        {{.what = WIRE_COMPARE_VALUE, .relation = WIRE_RELATIONS}, "v", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_VALUE, .number = 1}, "v", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_LOCK, .relation = WIRE_NOT_EQUAL, .number = 1}, "", WIRE_OK},
        {{.what = WIRE_COMPARE_LOCK, .relation = WIRE_LESS, .number = 1}, "", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_LOCK, .number = 0}, "", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARE_LEADER, .number = 1}, "", WIRE_OK},
        {{.what = WIRE_COMPARE_LEADER, .number = 1}, "v", WIRE_BAD_REQUEST},
        {{.what = WIRE_COMPARES, .number = 1}, "", WIRE_BAD_REQUEST},
        {{.reserved = 1}, "", WIRE_BAD_REQUEST},
        {{.reserved16 = 1}, "", WIRE_BAD_REQUEST},
    };
    static const struct {
        struct wire_action action;
        const char *value;
        uint16_t status;
    } actions[] = {
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_REPLACE, .lease = 4}, "v", WIRE_OK},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_SEQUENTIAL}, "v", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_PUT, .amount = 1}, "v", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_ADD, .amount = 1}, "", WIRE_OK},
        {{.op = WIRE_OP_ADD}, "v", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_ADD, .mode = 1}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_ADD, .lease = 4}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_DELETE}, "v", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_DELETE, .amount = 1}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .lease = 4}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_DECIDE}, "", WIRE_BAD_REQUEST},
        {{.op = 0}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .reserved = 1}, "", WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .reserved16 = 1}, "", WIRE_BAD_REQUEST},
    };
    for (uint32_t i = 0; i < sizeof compares / sizeof compares[0]; i++) {
        struct txn txn = {0};
        struct wire_compare one = compares[i].compare;
        one.name_length = 1;
        one.value_length = (uint16_t)strlen(compares[i].value);
        head(&txn)->compares++;
        add_part(&txn, &one, sizeof one, "a", compares[i].value);
        if (verdict(&txn) != compares[i].status) fail_msg("compare %u", i);
    }
    for (uint32_t i = 0; i < 2 * sizeof actions / sizeof actions[0]; i++) {
        struct txn txn = {0};
        if (i % 2 == 0)
            head(&txn)->thens++;
        else
            head(&txn)->elses++;
        action(&txn, actions[i / 2].action, "a", actions[i / 2].value);
        if (verdict(&txn) != actions[i / 2].status) fail_msg("action %u", i / 2);
    }
}

static void names_change_once_in_a_branch(void **state) {
    struct txn good = {0};
    then(&good, WIRE_OP_GET, "a", "");
    then(&good, WIRE_OP_PUT, "a", "");
    then(&good, WIRE_OP_GET, "a", "");
    then(&good, WIRE_OP_PUT, "aa", "");
    then(&good, WIRE_OP_PUT, "b", "");
    struct txn bad = good;
    then(&bad, WIRE_OP_DELETE, "a", "");
    assert_int_equal(verdict(&bad), WIRE_BAD_REQUEST);
    otherwise(&good, WIRE_OP_ADD, "a", "");
    assert_int_equal(verdict(&good), WIRE_OK);
    otherwise(&good, WIRE_OP_PUT, "a", "");
    assert_int_equal(verdict(&good), WIRE_BAD_REQUEST);
}

static void lengths_agree(void **state) {
    struct txn txn = {0};
    assert_int_equal(verdict(&txn), WIRE_BAD_REQUEST);
    head(&txn);
    assert_int_equal(verdict(&txn), WIRE_BAD_REQUEST); // it has no content
    compare(&txn, WIRE_COMPARE_VALUE, WIRE_EQUAL, "abc", 0, "xy");
    then(&txn, WIRE_OP_PUT, "abc", "xy");
    otherwise(&txn, WIRE_OP_GET, "abcdefgh", "");
    assert_int_equal(verdict(&txn), WIRE_OK);
    for (uint32_t less = 0; less < txn.length; less++) {
        struct txn cut = txn;
        cut.length = less;
        assert_int_equal(verdict(&cut), WIRE_BAD_REQUEST);
    }
    for (uint32_t at = 0; at < txn.length; at++) { // all bytes that are neither text nor numbers
        bool text = (at >= 24 && at < 29) || (at >= 56 && at < 61) || (at >= 88 && at < 96);
        bool lease = at >= 40 && at < 48;
        struct txn wrong = txn;
        wrong.bytes[at] ^= 0x40;
        assert_int_equal(verdict(&wrong), text || lease ? WIRE_OK : WIRE_BAD_REQUEST);
    }
    struct txn more = txn;
    more.length += 8;
    assert_int_equal(verdict(&more), WIRE_BAD_REQUEST);
    txn = (struct txn){0};
    for (uint32_t i = 0; i < WIRE_TXN_MAX; i++) compare(&txn, 0, WIRE_EQUAL, "a", i, "");
    assert_int_equal(verdict(&txn), WIRE_OK);
    compare(&txn, 0, WIRE_EQUAL, "a", 0, "");
    assert_int_equal(verdict(&txn), WIRE_BAD_REQUEST);
}

SUITE(machine_txn) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_branch_runs),
        cmocka_unit_test(compares),
        cmocka_unit_test(a_fencing_token_guards),
        cmocka_unit_test(one_that_cannot_be_undoes_all),
        cmocka_unit_test(a_lease_takes_its_keys),
        cmocka_unit_test(full_tables_undo_all),
        cmocka_unit_test(room_is_counted_on_the_way),
        cmocka_unit_test(a_value_that_does_not_fit_the_answer),
        cmocka_unit_test(a_retry_is_answered_the_same),
        cmocka_unit_test(an_evicted_session_leaves_nothing),
        cmocka_unit_test(bounds_of_parts),
        cmocka_unit_test(names_change_once_in_a_branch),
        cmocka_unit_test(lengths_agree),
        cmocka_unit_test(a_value_that_cannot_be_returned_is_not_removed),
    };
    return cmocka_run_group_tests_name("machine_txn", tests, NULL, NULL);
}
