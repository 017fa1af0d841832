// Keys: what is written is read, versions and revisions, conditions, order and paging, full tables.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 16, .locks = 16, .claims = 32, .keys = 64, .pieces = 512};

struct scene {
    struct lab *lab;
    struct client client;
};

static struct scene open_scene(void) {
    struct scene s = {.lab = lab_open(&limits)};
    s.client = client_open(s.lab);
    return s;
}

static struct machine_reply put_if(struct scene *s, const char *name, uint8_t mode,
                                   uint64_t version) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_PUT,
                                  .name = name,
                                  .mode = mode,
                                  .token = version,
                                  .value = "new",
                                  .value_length = 3});
}

static void assert_reply(struct machine_reply reply, uint16_t status, uint64_t revision,
                         uint64_t version) {
    assert_int_equal(reply.status, status);
    assert_int_equal(reply.token, revision);
    assert_int_equal(reply.amount, version);
}

// Changed by the newest entry.
static void assert_changed(const struct scene *s, struct machine_reply reply, uint64_t version) {
    assert_reply(reply, WIRE_OK, s->lab->index, version);
}

static void what_is_written_is_read(void **state) {
    struct scene s = open_scene();
    assert_value(s.lab, "a", NULL);
    assert_changed(&s, put(s.lab, &s.client, "a", "one"), 1);
    uint64_t created = s.lab->index;
    assert_value(s.lab, "a", "one");
    assert_changed(&s, put(s.lab, &s.client, "a", ""), 2);
    assert_value(s.lab, "a", "");
    assert_changed(&s, put(s.lab, &s.client, "a", "three"), 3);
    put(s.lab, &s.client, "b", "other");
    struct told_key told;
    assert_true(get_key(s.lab, WIRE_SPACE_KEY, "a", 1, &told));
    assert_int_equal(told.key.created, created);
    assert_int_equal(told.key.modified, created + 2);
    assert_int_equal(told.key.version, 3);
    assert_int_equal(told.key.lease, 0);
    assert_changed(&s, del(s.lab, &s.client, "a"), 3);
    assert_value(s.lab, "a", NULL);
    assert_value(s.lab, "b", "other");
    assert_reply(del(s.lab, &s.client, "a"), WIRE_NOT_FOUND, 0, 0);
    assert_changed(&s, put(s.lab, &s.client, "a", "again"), 1); // versions start again
    lab_close(s.lab);
}

// All lengths of names and values: each is complete, and none overwrites another.
static void all_lengths(void **state) {
    struct scene s = open_scene();
    uint8_t bytes[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 7 + i / 256);
    for (uint32_t length = 0; length <= WIRE_VALUE_MAX; length++) {
        uint32_t name_length = 1 + length % WIRE_NAME_MAX;
        struct ask ask = {.op = WIRE_OP_PUT,
                          .name = bytes + 1,
                          .name_length = name_length,
                          .value = bytes,
                          .value_length = length};
        assert_int_equal(client_do(s.lab, &s.client, ask).status, WIRE_OK);
        struct told_key told;
        assert_true(get_key(s.lab, WIRE_SPACE_KEY, bytes + 1, name_length, &told));
        assert_int_equal(told.key.value_length, length);
        assert_memory_equal(told.name, bytes + 1, name_length);
        assert_memory_equal(told.value, bytes, length);
        if (length % 3 == 0) continue; // some are replaced later, with other lengths
        ask = (struct ask){.op = WIRE_OP_DELETE, .name = bytes + 1, .name_length = name_length};
        assert_int_equal(client_do(s.lab, &s.client, ask).status, WIRE_OK);
        if (machine_sizes(s.lab->machine).keys > 20) {
            lab_close(s.lab);
            s = open_scene();
        }
    }
    lab_close(s.lab);
}

static void nothing_is_left_of_deleted_keys(void **state) {
    struct scene s = open_scene();
    char name[WIRE_NAME_MAX + 1] = {0}, value[WIRE_VALUE_MAX + 1] = {0};
    for (uint32_t round = 0; round < 300; round++) {
        memset(name, 0, sizeof name);
        memset(value, 0, sizeof value);
        memset(name, 'n', 1 + round * 31 % WIRE_NAME_MAX);
        memset(value, 'v', round * 97 % WIRE_VALUE_MAX);
        assert_int_equal(put(s.lab, &s.client, name, value).status, WIRE_OK);
        assert_int_equal(put(s.lab, &s.client, name, value + sizeof value / 2).status, WIRE_OK);
        assert_int_equal(del(s.lab, &s.client, name).status, WIRE_OK);
        assert_int_equal(machine_sizes(s.lab->machine).keys, 0);
        assert_int_equal(machine_sizes(s.lab->machine).pieces, 0);
    }
    lab_close(s.lab);
}

static void conditions(void **state) {
    struct scene s = open_scene();
    assert_reply(put_if(&s, "a", WIRE_PUT_REPLACE, 0), WIRE_NOT_FOUND, 0, 0);
    assert_reply(put_if(&s, "a", WIRE_PUT_REPLACE, 4), WIRE_NOT_FOUND, 0, 0);
    assert_reply(put_if(&s, "a", WIRE_PUT_ANY, 1), WIRE_CONFLICT, 0, 0); // the key does not exist
    assert_value(s.lab, "a", NULL);
    assert_changed(&s, put_if(&s, "a", WIRE_PUT_CREATE, 0), 1);
    uint64_t revision = s.lab->index;
    put(s.lab, &s.client, "b", "");
    assert_reply(put_if(&s, "a", WIRE_PUT_CREATE, 0), WIRE_CONFLICT, revision, 1);
    assert_reply(put_if(&s, "a", WIRE_PUT_ANY, 2), WIRE_CONFLICT, revision, 1);
    assert_reply(put_if(&s, "a", WIRE_PUT_REPLACE, 2), WIRE_CONFLICT, revision, 1);
    assert_changed(&s, put_if(&s, "a", WIRE_PUT_ANY, 1), 2);
    assert_changed(&s, put_if(&s, "a", WIRE_PUT_REPLACE, 2), 3);
    assert_changed(&s, put_if(&s, "a", WIRE_PUT_REPLACE, 0), 4);
    revision = s.lab->index;
    struct ask drop = {.op = WIRE_OP_DELETE, .name = "a", .token = 3};
    assert_reply(client_do(s.lab, &s.client, drop), WIRE_CONFLICT, revision, 4);
    assert_value(s.lab, "a", "new");
    drop.token = 4;
    assert_changed(&s, client_do(s.lab, &s.client, drop), 4);
    assert_value(s.lab, "a", NULL);
    lab_close(s.lab);
}

static void sequential_names_sort_as_they_came(void **state) {
    struct scene s = open_scene();
    char last[64] = "", name[64];
    for (uint32_t i = 0; i < 12; i++) {
        struct machine_reply reply = put_if(&s, "job/", WIRE_PUT_SEQUENTIAL, 0);
        assert_changed(&s, reply, 1);
        snprintf(name, sizeof name, "job/%020llu", (unsigned long long)reply.token);
        assert_value(s.lab, name, "new");
        assert_true(strcmp(name, last) > 0);
        memcpy(last, name, sizeof last);
    }
    // Another client already uses the next name.
    snprintf(name, sizeof name, "job/%020llu", (unsigned long long)s.lab->index + 2);
    put(s.lab, &s.client, name, "squatter");
    uint64_t revision = s.lab->index;
    assert_reply(put_if(&s, "job/", WIRE_PUT_SEQUENTIAL, 0), WIRE_CONFLICT, revision, 1);
    assert_value(s.lab, name, "squatter");
    assert_int_equal(put_if(&s, "job/", WIRE_PUT_SEQUENTIAL, 0).status, WIRE_OK);
    lab_close(s.lab);
}

static void a_retry_changes_nothing(void **state) {
    struct scene s = open_scene();
    struct machine_reply first = put(s.lab, &s.client, "a", "one");
    uint64_t sequence = s.client.sequence;
    put(s.lab, &s.client, "a", "two");
    struct ask ask = {.op = WIRE_OP_PUT, .name = "a", .value = "one", .value_length = 3};
    struct machine_reply again = client_again(s.lab, &s.client, ask, sequence);
    assert_true(again.duplicate);
    assert_reply(again, WIRE_OK, first.token, first.amount);
    assert_value(s.lab, "a", "two");
    lab_close(s.lab);
}

// ---------------------------------------------------------------- counters

static struct machine_reply add_to(struct scene *s, const char *name, int64_t addend) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_ADD, .name = name, .amount = (uint64_t)addend});
}

static void counters_are_decimal_text(void **state) {
    struct scene s = open_scene();
    assert_changed(&s, add_to(&s, "n", 0), 0); // a missing key counts as 0 and is created
    assert_value(s.lab, "n", "0");
    assert_changed(&s, add_to(&s, "n", 41), 41);
    assert_changed(&s, add_to(&s, "n", 1), 42);
    assert_value(s.lab, "n", "42");
    assert_changed(&s, add_to(&s, "n", -50), (uint64_t)-8);
    assert_value(s.lab, "n", "-8");
    struct told_key told;
    assert_true(get_key(s.lab, WIRE_SPACE_KEY, "n", 1, &told));
    assert_int_equal(told.key.version, 4);
    put(s.lab, &s.client, "n", "9223372036854775800");
    assert_changed(&s, add_to(&s, "n", 7), INT64_MAX);
    assert_reply(add_to(&s, "n", 1), WIRE_MISMATCH, 0, 0);
    assert_value(s.lab, "n", "9223372036854775807");
    assert_changed(&s, add_to(&s, "n", INT64_MIN), (uint64_t)-1);
    assert_changed(&s, add_to(&s, "n", INT64_MIN + 1), (uint64_t)INT64_MIN);
    assert_value(s.lab, "n", "-9223372036854775808");
    assert_reply(add_to(&s, "n", -1), WIRE_MISMATCH, 0, 0);
    assert_changed(&s, add_to(&s, "n", INT64_MAX), (uint64_t)-1);
    lab_close(s.lab);
}

static void what_is_no_number_stays(void **state) {
    static const char *const values[] = {"",
                                         "-",
                                         "-0",
                                         "+1",
                                         " 1",
                                         "1 ",
                                         "01",
                                         "-01",
                                         "1a",
                                         "0x1",
                                         "1.0",
                                         "/",
                                         ":",
                                         "9223372036854775808",
                                         "-9223372036854775809",
                                         "18446744073709551617",
                                         "00000000000000000001",
                                         "123456789012345678901"};
    struct scene s = open_scene();
    for (uint32_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        put(s.lab, &s.client, "n", values[i]);
        assert_reply(add_to(&s, "n", 1), WIRE_MISMATCH, 0, 0);
        assert_value(s.lab, "n", values[i]);
    }
    lab_close(s.lab);
}

static struct machine_reply raise_to(struct scene *s, const char *name, int64_t least) {
    return client_do(s->lab, &s->client,
                     (struct ask){.op = WIRE_OP_RAISE, .name = name, .amount = (uint64_t)least});
}

static void a_number_is_raised_but_never_falls(void **state) {
    struct scene s = open_scene();
    lab_raise(s.lab, 0);
    assert_changed(&s, raise_to(&s, "n", -5), (uint64_t)-5); // a missing one is made
    assert_changed(&s, raise_to(&s, "n", INT64_MAX), INT64_MAX);
    uint64_t revision = s.lab->index;
    assert_reply(raise_to(&s, "n", INT64_MAX), WIRE_OK, revision, INT64_MAX);
    assert_reply(raise_to(&s, "n", INT64_MIN), WIRE_OK, revision, INT64_MAX);
    assert_value(s.lab, "n", "9223372036854775807");
    put(s.lab, &s.client, "n", "many");
    assert_reply(raise_to(&s, "n", 1), WIRE_MISMATCH, 0, 0);
    assert_value(s.lab, "n", "many");
    lab_close(s.lab);
}

// ---------------------------------------------------------------- leases

static struct machine_reply put_under(struct scene *s, const char *name, uint64_t lease) {
    return client_do(
        s->lab, &s->client,
        (struct ask){
            .op = WIRE_OP_PUT, .name = name, .lease = lease, .value = "1", .value_length = 1});
}

static uint64_t lease_of_key(struct scene *s, const char *name) {
    struct told_key told;
    assert_true(get_key(s->lab, WIRE_SPACE_KEY, name, (uint32_t)strlen(name), &told));
    return told.key.lease;
}

static void keys_go_with_their_lease(void **state) {
    struct scene s = open_scene();
    uint64_t a = grant(s.lab, &s.client, 1000), b = grant(s.lab, &s.client, 5000);
    static const char *const names[] = {"0", "1", "2", "3", "4", "5"};
    for (uint32_t i = 0; i < 6; i++) assert_changed(&s, put_under(&s, names[i], a), 1);
    put(s.lab, &s.client, "stays", "");
    assert_int_equal(lease_of_key(&s, "0"), a);
    put_under(&s, "1", b);                     // moves to another lease
    put_under(&s, "2", 0);                     // to no lease
    put_under(&s, "3", a);                     // to the same lease again
    del(s.lab, &s.client, "4");                // from the middle of the list
    assert_changed(&s, add_to(&s, "5", 1), 2); // a sum keeps the lease
    assert_int_equal(lease_of_key(&s, "1"), b);
    assert_int_equal(lease_of_key(&s, "2"), 0);
    assert_int_equal(lease_of_key(&s, "5"), a);
    assert_int_equal(machine_sizes(s.lab->machine).keys, 6);
    lab_later(s.lab, TTL_NS(1000)); // dead, but not removed yet
    assert_value(s.lab, "0", "1");
    struct wire_expiry due[2];
    assert_int_equal(due_leases(s.lab, due, 2), 1);
    expire_leases(s.lab, due, 1);
    assert_value(s.lab, "0", NULL);
    assert_value(s.lab, "3", NULL);
    assert_value(s.lab, "5", NULL);
    assert_int_equal(machine_sizes(s.lab->machine).keys, 3);
    assert_int_equal(revoke(s.lab, &s.client, b).status, WIRE_OK);
    assert_value(s.lab, "1", NULL);
    assert_value(s.lab, "2", "1");
    assert_value(s.lab, "stays", "");
    lab_close(s.lab);
}

static void a_dead_lease_binds_nothing(void **state) {
    struct scene s = open_scene();
    uint64_t lease = grant(s.lab, &s.client, 1000);
    put(s.lab, &s.client, "a", "old");
    assert_reply(put_under(&s, "a", 99999), WIRE_NO_LEASE, 0, 0);
    lab_later(s.lab, TTL_NS(1000));
    assert_reply(put_under(&s, "a", lease), WIRE_LEASE_EXPIRED, 0, 0);
    assert_reply(put_under(&s, "b", lease), WIRE_LEASE_EXPIRED, 0, 0);
    assert_value(s.lab, "a", "old");
    assert_value(s.lab, "b", NULL);
    lab_close(s.lab);
}

// ---------------------------------------------------------------- ranges

struct page {
    uint64_t all; // with the prefix
    uint32_t count;
    struct told_key keys[64];
};

static void range(struct lab *lab, const char *prefix, const char *after, uint16_t count,
                  uint8_t mode, struct page *page) {
    uint8_t answer[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_RANGE,
                      .name = prefix,
                      .value = after,
                      .value_length = (uint32_t)strlen(after),
                      .count = count,
                      .mode = mode};
    struct machine_reply reply = lab_query(lab, &ask, answer, &bytes);
    assert_int_equal(reply.status, WIRE_OK);
    page->all = reply.amount;
    page->count = keys_told(answer, bytes, page->keys, 64);
}

static void assert_names(const struct page *page, const char *names) {
    char got[512] = "";
    for (uint32_t i = 0; i < page->count; i++) {
        strcat(got, (const char *)page->keys[i].name);
        strcat(got, " ");
    }
    assert_string_equal(got, names);
}

static void ranges_by_prefix(void **state) {
    struct scene s = open_scene();
    static struct page page;
    range(s.lab, "", "", 0, 0, &page);
    assert_int_equal(page.all + page.count, 0);
    static const char *const names[] = {"b/2", "a", "b", "b/", "c", "b/10", "b/1", "b0", "b/1/x"};
    for (uint32_t i = 0; i < 9; i++) put(s.lab, &s.client, names[i], "v");
    acquire(s.lab, &s.client, "b/lock", grant(s.lab, &s.client, 1000), 0); // another space
    range(s.lab, "", "", 0, 0, &page);
    assert_names(&page, "a b b/ b/1 b/1/x b/10 b/2 b0 c ");
    assert_int_equal(page.all, 9);
    range(s.lab, "b/", "", 0, 0, &page);
    assert_names(&page, "b/ b/1 b/1/x b/10 b/2 ");
    assert_int_equal(page.all, 5);
    assert_string_equal((const char *)page.keys[1].value, "v");
    range(s.lab, "b/", "b/1", 2, 1, &page);
    assert_names(&page, "b/1/x b/10 ");
    assert_int_equal(page.all, 5);
    assert_int_equal(page.keys[0].key.value_length, 0);
    range(s.lab, "b/", "b/11", 0, 0, &page); // this key does not exist
    assert_names(&page, "b/2 ");
    range(s.lab, "b/", "a", 0, 0, &page); // before the first one
    assert_int_equal(page.count, 5);
    range(s.lab, "b/", "b/2", 0, 0, &page);
    assert_names(&page, "");
    assert_int_equal(page.all, 5);
    range(s.lab, "b/", "x", 0, 0, &page);
    assert_names(&page, "");
    range(s.lab, "b/3", "", 0, 0, &page);
    assert_int_equal(page.all + page.count, 0);
    range(s.lab, "b/1/x/y", "", 0, 0, &page);
    assert_int_equal(page.all + page.count, 0);
    lab_close(s.lab);
}

// Values of all sizes: each page is full, and each key is returned once.
static void pages_go_on_where_the_last_ended(void **state) {
    struct scene s = open_scene();
    static char value[WIRE_VALUE_MAX + 1];
    memset(value, 'v', WIRE_VALUE_MAX);
    for (uint32_t i = 0; i < 40; i++) {
        char name[12];
        snprintf(name, sizeof name, "k%02u", i * 7 % 40);
        const char *bytes = value + WIRE_VALUE_MAX - (i * 7 % 40 == 5 ? 1024 : i * 101 % 500);
        assert_int_equal(put(s.lab, &s.client, name, bytes).status, WIRE_OK);
    }
    for (uint8_t mode = 0; mode <= 1; mode++) {
        static struct page page;
        char after[256] = "";
        uint32_t seen = 0, pages = 0;
        for (;; pages++) {
            range(s.lab, "k", after, 0, mode, &page);
            assert_int_equal(page.all, 40);
            if (page.count == 0) break;
            for (uint32_t i = 0; i < page.count; i++, seen++) {
                char name[12];
                snprintf(name, sizeof name, "k%02u", seen);
                assert_string_equal((const char *)page.keys[i].name, name);
            }
            memcpy(after, page.keys[page.count - 1].name, 256);
        }
        assert_int_equal(seen, 40);
        assert_true(pages <= (mode == 1 ? 2 : 20)); // 28 names fit one answer
    }
    lab_close(s.lab);
}

// ---------------------------------------------------------------- limits

// The refusal names the table and changes nothing. It works again when something was removed.
static void a_full_table_changes_nothing(void **state) {
    struct scene s = open_scene();
    static char value[WIRE_VALUE_MAX + 1];
    memset(value, 'v', WIRE_VALUE_MAX);
    char name[12];
    for (uint32_t i = 0; i < limits.keys; i++) {
        snprintf(name, sizeof name, "%u", i);
        assert_int_equal(put(s.lab, &s.client, name, "").status, WIRE_OK);
    }
    struct machine_reply reply = put(s.lab, &s.client, "more", "");
    assert_reply(reply, WIRE_FULL, 0, 0);
    assert_int_equal(reply.detail, WIRE_TABLE_KEY);
    assert_int_equal(put(s.lab, &s.client, "5", "over").status, WIRE_OK);
    del(s.lab, &s.client, "5");
    assert_int_equal(put(s.lab, &s.client, "more", "").status, WIRE_OK);

    uint32_t each = (WIRE_VALUE_MAX + 59) / 60, filled = limits.pieces / each;
    for (uint32_t i = 10; i < 10 + filled; i++) {
        snprintf(name, sizeof name, "%u", i);
        assert_int_equal(put(s.lab, &s.client, name, value).status, WIRE_OK);
    }
    uint32_t pieces = machine_sizes(s.lab->machine).pieces;
    reply = put(s.lab, &s.client, "1", value);
    assert_reply(reply, WIRE_FULL, 0, 0);
    assert_int_equal(reply.detail, WIRE_TABLE_PIECE);
    assert_value(s.lab, "1", "");
    assert_int_equal(machine_sizes(s.lab->machine).pieces, pieces);
    // A new value uses the room of the old one.
    value[0] = 'w';
    assert_int_equal(put(s.lab, &s.client, "10", value).status, WIRE_OK);
    assert_value(s.lab, "10", value);
    // To the last piece, and no further.
    uint32_t left = limits.pieces - pieces;
    assert_int_equal(put(s.lab, &s.client, "1", value + WIRE_VALUE_MAX - left * 60).status,
                     WIRE_OK);
    assert_int_equal(machine_sizes(s.lab->machine).pieces, limits.pieces);
    assert_int_equal(put(s.lab, &s.client, "2", "x").detail, WIRE_TABLE_PIECE);
    assert_int_equal(put(s.lab, &s.client, "2", "").status, WIRE_OK);
    lab_close(s.lab);
}

// Enough keys and locks for machine_warm() to have an effect. It changes nothing, and accepts names
// that do not exist.
static void looking_ahead_changes_nothing(void **state) {
    static const uint16_t ops[] = {WIRE_OP_PUT,         WIRE_OP_DELETE,  WIRE_OP_ADD,
                                   WIRE_OP_DECIDE,      WIRE_OP_GET,     WIRE_OP_LOCK_ACQUIRE,
                                   WIRE_OP_RELEASE,     WIRE_OP_HOLDERS, WIRE_OP_LEASE_KEEPALIVE,
                                   WIRE_OP_SESSION_OPEN};
    static const struct machine_limits many = {
        .sessions = 4, .leases = 16, .locks = 16, .claims = 32, .keys = 9100, .pieces = 9100};
    struct scene s = {.lab = lab_open(&many)};
    s.client = client_open(s.lab);
    uint64_t lease = grant(s.lab, &s.client, 1000);
    char name[64];
    for (uint32_t i = 0; i < 9000; i++) {
        snprintf(name, sizeof name, "%*u", 1 + (int)(i % 50), i);
        assert_int_equal(put(s.lab, &s.client, name, i % 2 ? "v" : "").status, WIRE_OK);
    }
    must_hold(s.lab, &s.client, name, lease);
    uint64_t digest = machine_digest(s.lab->machine);
    for (uint32_t round = 0; round < 300; round++) {
        union command commands[MACHINE_WARM_MAX];
        const struct wire_request *requests[MACHINE_WARM_MAX];
        for (uint32_t i = 0; i < MACHINE_WARM_MAX; i++) {
            uint32_t number = round * 32 + i;
            snprintf(name, sizeof name, "%*u", 1 + (int)(number % 50), number);
            struct ask ask = {.op = ops[(round + i) % 10], .name = name, .lease = lease + i % 2};
            if (ask.op == WIRE_OP_GET) ask.mode = WIRE_SPACE_KEY;
            command_build(&commands[i], &ask);
            requests[i] = &commands[i].request;
        }
        machine_warm(s.lab->machine, requests, round % (MACHINE_WARM_MAX + 1));
    }
    assert_int_equal(machine_digest(s.lab->machine), digest);
    lab_close(s.lab);
}

static void bounds_of_requests(void **state) {
    static const struct {
        struct ask ask;
        uint16_t status;
    } cases[] = {
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUTS}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_CREATE, .token = 1}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_SEQUENTIAL, .token = 1}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_REPLACE, .token = 1}, WIRE_OK},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_SEQUENTIAL, .name_length = 235}, WIRE_OK},
        {{.op = WIRE_OP_PUT, .mode = WIRE_PUT_SEQUENTIAL, .name_length = 236}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_LOCK}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_ELECTION}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_DECISION}, WIRE_OK},
        {{.op = WIRE_OP_GET, .mode = WIRE_SPACES}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_RANGE, .mode = 1, .count = UINT16_MAX}, WIRE_OK},
        {{.op = WIRE_OP_RANGE, .mode = WIRE_RANGE_NAMES | WIRE_RANGE_DECISIONS}, WIRE_OK},
        {{.op = WIRE_OP_RANGE, .mode = 4}, WIRE_BAD_REQUEST},
        {{.op = WIRE_OP_RANGE, .value_length = WIRE_NAME_MAX}, WIRE_OK},
        {{.op = WIRE_OP_RANGE, .value_length = WIRE_NAME_MAX + 1}, WIRE_BAD_REQUEST},
    };
    static const uint8_t bytes[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct ask ask = cases[i].ask;
        union command command;
        ask.name = ask.value = bytes;
        if (ask.name_length == 0) ask.name_length = 4;
        if (wire_op_is_logged(ask.op)) ask.session = ask.sequence = 3;
        command_build(&command, &ask);
        if (wire_request_check(&command.request, command.request.head.length, false) !=
            cases[i].status)
            fail_msg("case %u", i);
    }
}

SUITE(machine_key) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_written_is_read),
        cmocka_unit_test(all_lengths),
        cmocka_unit_test(nothing_is_left_of_deleted_keys),
        cmocka_unit_test(conditions),
        cmocka_unit_test(sequential_names_sort_as_they_came),
        cmocka_unit_test(a_retry_changes_nothing),
        cmocka_unit_test(counters_are_decimal_text),
        cmocka_unit_test(what_is_no_number_stays),
        cmocka_unit_test(a_number_is_raised_but_never_falls),
        cmocka_unit_test(keys_go_with_their_lease),
        cmocka_unit_test(a_dead_lease_binds_nothing),
        cmocka_unit_test(ranges_by_prefix),
        cmocka_unit_test(pages_go_on_where_the_last_ended),
        cmocka_unit_test(a_full_table_changes_nothing),
        cmocka_unit_test(looking_ahead_changes_nothing),
        cmocka_unit_test(bounds_of_requests),
    };
    return cmocka_run_group_tests_name("machine_key", tests, NULL, NULL);
}
