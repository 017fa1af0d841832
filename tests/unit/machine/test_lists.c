// Lists of one revision (lists.h). The expected records come from the pages of SCAN, RANGE, PLACES
// and LEASE_LIST, which are read before anything changes.
#include "conclave_random.h"
#include "fixture.h"
#include "lists.h"

#define NAMES       300u
#define LEASES      60u
#define RECORDS_MAX 8192u
#define STREAM_MAX  (4u << 20)
#define LISTS       4u // that fit into the table

// With fewer than 1,024 keys, a list copies no more than it is asked for.
static const struct machine_limits limits = {
    .sessions = 8, .leases = 256, .locks = 8192, .claims = 8192, .keys = 1000, .pieces = 32768};

static uint64_t seed, nonces, leases[LEASES];

struct reader {
    struct ask ask;
    struct wire_list_head head;
    uint32_t part, later;
    bool is_done;
    size_t length, expected_length;
    uint8_t *bytes, *expected;
};

static uint32_t draw(uint32_t below) {
    return (uint32_t)(random_next(&seed) % below);
}

// ---------------------------------------------------------------- reading

static size_t record_length(uint8_t listing, const uint8_t *record) {
    if (listing == WIRE_LISTING_LEASES) return sizeof(struct wire_lease);
    const struct wire_place *place = (const void *)record;
    if (!wire_listing_has_keys(listing))
        return PADDED(sizeof *place + place->name_length + place->note_length);
    const struct wire_key *key = (const void *)record;
    struct wire_large large = {};
    if (key->form & WIRE_FORM_LARGE)
        memcpy(&large, record + sizeof *key + key->name_length, sizeof large);
    return PADDED(sizeof *key + key->name_length + key->value_length) + PADDED(large.length);
}

static uint32_t expect_answer(struct reader *reader, struct ask ask, struct machine_reply *reply) {
    _Alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    uint32_t bytes;
    ask.stamp = reader->ask.stamp;
    OK(*reply = lab_query(lab, &ask, page, &bytes));
    memcpy(reader->expected + reader->expected_length, page, bytes);
    reader->expected_length += PADDED(bytes);
    return bytes;
}

static void expect_keys(struct reader *reader) {
    const struct ask *asked = &reader->ask;
    struct machine_reply reply;
    struct ask one = {
        WIRE_OP_SCAN,          asked->mode == WIRE_LISTING_INTERNAL, 1, .name = asked->name,
        .value = asked->value, .value_length = asked->value_length};
    if (asked->mode == WIRE_LISTING_DECISIONS)
        one = (struct ask){WIRE_OP_RANGE, WIRE_RANGE_DECISIONS, 1};
    for (uint32_t count = 1; asked->amount == 0 || count <= asked->amount; count++) {
        const struct wire_key *key = (const void *)(reader->expected + reader->expected_length);
        if (expect_answer(reader, one, &reply) == 0) return;
        const char *name = (const char *)(key + 1);
        if (one.op == WIRE_OP_SCAN) one.amount = count;
        if (one.op == WIRE_OP_RANGE) one.value = name, one.value_length = key->name_length;
        if (!(key->form & WIRE_FORM_LARGE)) continue;
        struct wire_large large;
        memcpy(&large, name + key->name_length, sizeof large);
        for (uint16_t part = 0; part < wire_large_parts(large.length); part++)
            (void)expect_answer(reader,
                                (struct ask){WIRE_OP_READ_PART, 0, part, .token = large.upload,
                                             .name = name, .name_length = key->name_length},
                                &reply);
    }
}

static void expect(struct reader *reader) {
    struct machine_reply reply;
    struct ask page = {WIRE_OP_PLACES, reader->ask.mode, .name = reader->ask.name};
    if (wire_listing_has_keys(reader->ask.mode)) return expect_keys(reader);
    if (reader->ask.mode == WIRE_LISTING_LEASES) page = (struct ask){WIRE_OP_LEASE_LIST};
    do (void)expect_answer(reader, page, &reply);
    while ((page.token = reply.next_page) != 0);
}

static uint16_t try_to_begin(struct reader *reader, struct ask ask) {
    _Alignas(8) uint8_t answer[WIRE_ANSWER_MAX];
    uint32_t bytes;
    ask.op = WIRE_OP_LIST;
    ask.token = ++nonces;
    *reader = (struct reader){ask};
    uint16_t status = lab_query(lab, &ask, answer, &bytes).status;
    if (status != WIRE_OK) return status;
    reader->bytes = malloc(STREAM_MAX);
    reader->expected = calloc(1, STREAM_MAX);
    expect(reader);
    memcpy(&reader->head, answer, sizeof reader->head);
    assert_int_equal(reader->head.revision, machine_number(lab->machine));
    reader->length = bytes - sizeof reader->head;
    memcpy(reader->bytes, answer + sizeof reader->head, reader->length);
    reader->is_done = reader->head.id == 0;
    return WIRE_OK;
}

static void begin(struct reader *reader, struct ask ask) {
    assert_int_equal(try_to_begin(reader, ask), WIRE_OK);
}

// Unlike lab_query(), it allows a detail.
static struct machine_reply ask_for_part(const struct ask *ask, void *part, uint32_t *bytes) {
    union command command;
    struct machine_reply reply;
    command_build(&command, ask);
    command.request.head.flags = ask->stamp;
    *bytes = machine_query(lab->machine, lab->time_ns, &command.request, &reply, part);
    return reply;
}

static uint16_t read_part(struct reader *reader) {
    const struct ask ask = {WIRE_OP_READ_LIST, .lease = reader->part, .token = reader->head.id,
                            .stamp = reader->ask.stamp};
    uint32_t bytes;
    struct machine_reply reply = ask_for_part(&ask, reader->bytes + reader->length, &bytes);
    reader->later += reply.detail == WIRE_PART_LATER;
    if (reply.status != WIRE_OK || reply.detail == WIRE_PART_LATER) return reply.status;
    reader->part++;
    reader->length += bytes;
    reader->is_done = bytes < WIRE_LIST_PART_BYTES;
    return WIRE_OK;
}

static void drop(struct reader *reader) {
    free(reader->bytes);
    free(reader->expected);
}

static uint8_t sorted_listing;

static int compare_records(const void *one, const void *other) {
    const uint8_t *a = *(const uint8_t *const *)one, *b = *(const uint8_t *const *)other;
    size_t length = record_length(sorted_listing, a), of_b = record_length(sorted_listing, b);
    return length != of_b ? (length > of_b) - (length < of_b) : memcmp(a, b, length);
}

static uint32_t sort_records(const uint8_t *bytes, size_t length, const uint8_t **records) {
    uint32_t count = 0;
    for (size_t at = 0; at < length; at += record_length(sorted_listing, bytes + at))
        records[count++] = bytes + at;
    qsort(records, count, sizeof *records, compare_records);
    return count;
}

// Returns whether a record has come out of order.
static bool finish(struct reader *reader) {
    static const uint8_t *got[RECORDS_MAX], *expected[RECORDS_MAX];
    while (!reader->is_done) assert_int_equal(read_part(reader), WIRE_OK);
    assert_int_equal(reader->length, reader->expected_length);
    sorted_listing = reader->ask.mode;
    uint32_t count = sort_records(reader->bytes, reader->length, got);
    assert_int_equal(sort_records(reader->expected, reader->length, expected), count);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(compare_records(&got[i], &expected[i]), 0);
    bool is_mixed = memcmp(reader->bytes, reader->expected, reader->length) != 0;
    drop(reader);
    return is_mixed;
}

// ---------------------------------------------------------------- writing

static void change_key(const char *name) {
    static char value[WIRE_VALUE_MAX];
    char end[8];
    memset(value, 'a' + (int)draw(26), sizeof value);
    struct step put = {WIRE_ACTION_PUT, name, value, .value_length = 1 + draw(400)};
    uint32_t kind = draw(32);
    if (kind < 4) put.number = leases[draw(LEASES)];
    if (kind == 4) put.amount = 1 + draw(20);
    if (kind == 5) put.flags = WIRE_STEP_ANEW;
    if (kind == 6) put = (struct step){WIRE_ACTION_PUT, name, .flags = WIRE_STEP_KEEP_VALUE};
    if (kind >= 7 && kind < 12) put = (struct step){WIRE_ACTION_DELETE, name};
    if (kind >= 11 && kind < 20) put.flags = WIRE_STEP_INTERNAL;
    (void)snprintf(end, sizeof end, "%.3s5", name);
    if (kind == 20) put = (struct step){WIRE_ACTION_DELETE_RANGE, name, end};
    if (kind == 21)
        (void)put_large(lab, &client, name, 1025 + draw(3000));
    else if (kind != 20 || strcmp(name, end) < 0)
        (void)commit_steps(lab, &client, &put, 1);
}

static void change_claim(const char *name, uint64_t lease) {
    struct ask ask = {WIRE_OP_LOCK_ACQUIRE, (uint8_t)draw(2), .name = name, .lease = lease,
                      .amount = WIRE_WAIT_FOREVER};
    struct wire_claim holders[CLAIMS_PER_PAGE + 1] = {};
    OK(lab_query(lab, &(struct ask){WIRE_OP_HOLDERS, .name = name}, holders, &(uint32_t){}));
    uint64_t token = holders->token;
    uint32_t kind = draw(12);
    if (kind < 3) ask.op = WIRE_OP_CAMPAIGN, ask.mode = WIRE_POLICY_PREEMPT, ask.token = draw(3);
    if (kind == 3) ask = (struct ask){WIRE_OP_FORCE_RELEASE, (uint8_t)draw(2), .name = name};
    if (kind == 4 && token)
        ask = (struct ask){WIRE_OP_RELEASE, .name = name, .lease = holders->lease, .token = token};
    if (kind == 5 && holders->lease)
        ask = (struct ask){draw(2) ? WIRE_OP_CONVERT_UP : WIRE_OP_CONVERT_DOWN, .name = name,
                           .lease = holders->lease, .token = token};
    (void)client_do(lab, &client, ask);
}

static void change_lease(uint64_t *lease, const char *note) {
    struct ask ask = {WIRE_OP_LEASE_KEEPALIVE, .lease = *lease, .value = note,
                      .value_length = draw(5)};
    if (*lease != 0 && draw(4) != 0) return (void)client_do(lab, &client, ask);
    if (*lease != 0) OK(revoke(lab, &client, *lease));
    ask.op = WIRE_OP_LEASE_GRANT;
    ask.lease = 0;
    ask.amount = 3600000;
    ask.token = draw(4) == 0; // a lock-delay
    *lease = client_do(lab, &client, ask).new_lease;
}

static void change_something(void) {
    char name[8];
    (void)snprintf(name, sizeof name, "n%03u", draw(NAMES));
    uint32_t kind = draw(32);
    if (kind < 16) change_key(name);
    if (kind >= 16 && kind < 25) change_claim(name, leases[draw(LEASES)]);
    if (kind == 25) change_lease(&leases[draw(LEASES)], name);
    if (kind == 26) (void)expire_keys(lab);
    if (kind >= 27 && kind < 31)
        (void)client_do(
            lab, &client,
            (struct ask){WIRE_OP_DECIDE, .name = name, .value = name, .value_length = 4});
    if (kind == 31) (void)client_do(lab, &client, (struct ask){WIRE_OP_FORGET, .name = name});
    lab_later(lab, 100 * US_NS);
}

static void put_keys(char letter, uint32_t count, uint32_t length) {
    static const char value[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "%c/%03u", letter, i);
        OK(client_do(
            lab, &client,
            (struct ask){WIRE_OP_PUT, .name = name, .value = value, .value_length = length}));
    }
}

// ---------------------------------------------------------------- the tests

static const struct ask all_keys = {.mode = WIRE_LISTING_KEYS};

static struct ask draw_list(void) {
    struct ask ask = {.mode = (uint8_t)draw(WIRE_LISTINGS)};
    if (wire_listing_has_keys(ask.mode) && draw(4) == 0) ask.amount = 1 + draw(80);
    if (wire_listing_is_range(ask.mode) && draw(2) == 0)
        ask.name = "n05", ask.value = "n25", ask.value_length = 3;
    if (ask.mode <= WIRE_LISTING_ELECTIONS && draw(3) == 0) ask.name = "n1";
    return ask;
}

static void each_list_is_one_revision_whatever_changes(void **state) {
    for (seed = 1; seed <= 4; seed++) {
        uint64_t first_seed = seed;
        uint32_t mixed[WIRE_LISTINGS] = {};
        struct reader readers[LISTS - 1];
        open_lab(&limits, FEATURE_LEVEL_NEWEST);
        memset(leases, 0, sizeof leases);
        for (uint32_t i = 0; i < LEASES; i++) change_lease(&leases[i], "first");
        for (uint32_t i = 0; i < 800; i++) change_something();
        for (uint32_t i = 0; i < LISTS - 1; i++) begin(&readers[i], draw_list());
        for (uint32_t round = 0; round < 900; round++) {
            struct reader *reader = &readers[draw(LISTS - 1)];
            for (uint32_t i = draw(8); i > 0; i--) change_something();
            if (!reader->is_done) assert_int_equal(read_part(reader), WIRE_OK);
            if (!reader->is_done) continue;
            mixed[reader->ask.mode] += finish(reader);
            begin(reader, draw_list());
        }
        for (uint32_t i = 0; i < LISTS - 1; i++) (void)finish(&readers[i]);
        for (uint32_t i = 0; i < WIRE_LISTINGS; i++)
            assert_true(mixed[i] > 0 || i == WIRE_LISTING_DECISIONS);
        seed = first_seed;
    }
}

static void a_forgotten_decision_stays_in_its_list(void **state) {
    struct reader reader;
    char name[8];
    for (uint32_t i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "d%03u", i);
        OK(client_do(lab, &client,
                     (struct ask){WIRE_OP_DECIDE, .name = name, .value = name, .value_length = 4}));
    }
    begin(&reader, (struct ask){.mode = WIRE_LISTING_DECISIONS});
    OK(client_do(lab, &client, (struct ask){WIRE_OP_FORGET, .name = name}));
    assert_true(finish(&reader));
}

static void the_fast_paths_of_a_pack_leave_a_list_as_it_was(void **state) {
    struct reader locks, of_leases;
    uint64_t lease = 0, token = 0;
    char name[8];
    for (uint32_t i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "l%03u", i);
        token = must_hold(lab, &client, name, lease = grant(lab, &client, 60000));
    }
    begin(&locks, (struct ask){.mode = WIRE_LISTING_LOCKS});
    begin(&of_leases, (struct ask){.mode = WIRE_LISTING_LEASES});
    const struct ask asks[] = {
        {WIRE_OP_RELEASE, 0, 0, client.session, client.sequence + 1, .token = token, .name = name},
        {WIRE_OP_LOCK_ACQUIRE, 0, 0, client.session, client.sequence + 2, lease, .name = "new"}};
    _Alignas(8) uint8_t pack[WIRE_PACK_BYTES];
    struct wire_pack_writer writer;
    wire_pack_begin(&writer, pack);
    for (uint32_t i = 0; i < 2; i++) {
        union command command;
        command_build(&command, &asks[i]);
        assert_true(wire_pack_add(&writer, &command.request));
    }
    OK(lab_apply_raw(lab, RAFT_ENTRY_PACK, pack, writer.length));
    assert_true(holder_token(lab, name) == 0 && holder_token(lab, "new") != 0);
    assert_true(finish(&locks) && finish(&of_leases));
}

// All lists need a copy of nearly all that the tables can hold.
static void the_oldest_list_ends_well_if_memory_is_short(void **state) {
    struct reader readers[LISTS];
    open_lab(&(struct machine_limits){8, 8, 8, 8, 1000, 20000}, FEATURE_LEVEL_NEWEST);
    put_keys('k', 1000, 1024);
    for (uint32_t i = 0; i < LISTS; i++) {
        begin(&readers[i], all_keys);
        tick(lab);
    }
    OK(COMMIT(lab, &client, {WIRE_ACTION_DELETE_RANGE, "k/", "k0"}));
    assert_int_equal(read_part(&readers[LISTS - 1]), WIRE_COMPACTED);
    (void)finish(&readers[0]);
    for (uint32_t i = 1; i < LISTS; i++) drop(&readers[i]);
}

static struct client add_reader_of(const char *name, const char *rule) {
    struct {
        uint64_t quotas[WIRE_QUOTAS];
        uint8_t role[3];
    } value = {.role = {0, 1, (uint8_t)name[0]}};
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = name, .value = rule,
                              .value_length = (uint32_t)strlen(rule)}));
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = name,
                              .value = &value, .value_length = WIRE_QUOTA_BYTES_ALL + 3}));
    return (struct client){.stamp = machine_find_identity(lab->machine, name, 1).stamp};
}

static void a_list_has_only_what_its_reader_may_see(void **state) {
    struct reader reader, other;
    const uint32_t stamp = add_reader_of("a", "\1\2a/\1\2c/").stamp;
    const uint32_t stranger = add_reader_of("b", "\1\2b/").stamp;
    for (char letter = 'a'; letter <= 'c'; letter++) put_keys(letter, 20, 500);
    begin(&reader, (struct ask){.mode = WIRE_LISTING_KEYS, .amount = 30, .stamp = stamp});
    assert_true(reader.head.total == 40 && reader.head.more);
    other = reader;
    other.ask.stamp = stranger;
    assert_int_equal(read_part(&other), WIRE_COMPACTED);
    put_keys('c', 20, 1);
    put_keys('b', 20, 1);
    assert_true(finish(&reader));

    begin(&reader, (struct ask){.mode = WIRE_LISTING_KEYS, .stamp = stamp});
    (void)add_reader_of("a", "\1\2a/");
    assert_int_equal(read_part(&reader), WIRE_COMPACTED);
    drop(&reader);
    const struct ask denied[] = {{.mode = WIRE_LISTING_KEYS, .name = "b/", .stamp = stamp},
                                 {.mode = WIRE_LISTING_LOCKS, .name = "b/", .stamp = stamp},
                                 {.mode = WIRE_LISTING_LEASES, .stamp = stamp}};
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(try_to_begin(&reader, denied[i]), WIRE_DENIED);
}

static void a_full_table_refuses_only_long_lists_and_not_for_long(void **state) {
    struct reader readers[LISTS], late;
    const uint32_t stamp = add_reader_of("a", "\1\1k").stamp;
    put_keys('k', 20, 500);
    for (uint32_t i = 0; i < LISTS; i++) begin(&readers[i], all_keys);
    assert_int_equal(try_to_begin(&late, all_keys), WIRE_BUSY);
    begin(&late, (struct ask){.mode = WIRE_LISTING_KEYS, .amount = 2});
    (void)finish(&late);

    begin(&late, (struct ask){.mode = WIRE_LISTING_KEYS, .stamp = stamp}); // it has no share yet
    assert_int_equal(read_part(&readers[0]), WIRE_COMPACTED);
    (void)finish(&late);
    begin(&late, all_keys); // in the place of the delivered one
    drop(&late);
    assert_int_equal(try_to_begin(&late, all_keys), WIRE_BUSY);
    lab_later(lab, 3 * SECOND);
    begin(&late, all_keys);
    lab_later(lab, WIRE_LIST_IDLE_MS * MS + 1);
    assert_int_equal(read_part(&late), WIRE_COMPACTED);
    drop(&late);
    for (uint32_t i = 0; i < LISTS; i++) drop(&readers[i]);
}

static void copies_of_requests_do_no_harm(void **state) {
    _Alignas(8) uint8_t answer[WIRE_ANSWER_MAX];
    struct reader reader;
    uint32_t bytes;
    put_keys('k', 20, 500);
    begin(&reader, all_keys);
    tick(lab);
    OK(lab_query(lab, &reader.ask, answer, &bytes));
    assert_memory_equal(answer, &reader.head, sizeof reader.head);
    for (uint32_t i = 0; i < 2; i++) assert_int_equal(read_part(&reader), WIRE_OK);
    struct ask ask = {WIRE_OP_READ_LIST, .token = reader.head.id};
    assert_int_equal(ask_for_part(&ask, answer, &bytes).detail, WIRE_PART_FREED);
    ask.count = WIRE_LIST_PARTS_AHEAD;
    assert_int_equal(lab_query(lab, &ask, answer, &bytes).status, WIRE_BAD_REQUEST);
    ask = (struct ask){WIRE_OP_READ_LIST, .lease = 1ull << 32, .token = reader.head.id};
    assert_int_equal(lab_query(lab, &ask, answer, &bytes).status, WIRE_BAD_REQUEST);
    (void)finish(&reader);
}

static void a_read_looks_at_few_claims(void **state) {
    struct reader reader;
    open_lab(&(struct machine_limits){8, 8, 9000, 9000, 8, 1024}, FEATURE_LEVEL_NEWEST);
    uint64_t lease = grant(lab, &client, 60000);
    for (uint32_t i = 0; i < 8400; i += 12) {
        char names[12][sizeof(struct wire_wanted) + 5];
        for (uint32_t k = 0; k < 12; k++) {
            char name[16];
            (void)snprintf(name, sizeof name, "%05u", i + k);
            memcpy(names[k], &(struct wire_wanted){.name_length = 5}, sizeof(struct wire_wanted));
            memcpy(names[k] + sizeof(struct wire_wanted), name, 5);
        }
        OK(client_do(lab, &client,
                     (struct ask){WIRE_OP_ACQUIRE_ALL, .lease = lease, .value = names,
                                  .value_length = sizeof names}));
    }
    begin(&reader, (struct ask){.mode = WIRE_LISTING_LOCKS, .name = "0839"});
    assert_int_equal(read_part(&reader), WIRE_OK);
    assert_int_equal(reader.later, 1);
    (void)finish(&reader);
}

static void a_restore_ends_all_lists(void **state) {
    struct reader reader;
    put_keys('k', 20, 500);
    struct stream stream = stream_of(lab);
    begin(&reader, all_keys);
    assert_true(lab_restore(lab, &stream, (const uint32_t[]){4096}, 1));
    assert_int_equal(read_part(&reader), WIRE_COMPACTED);
    drop(&reader);
    stream_free(&stream);
}

SUITE(machine_lists) {
    const struct CMUnitTest tests[] = {
        TEST(each_list_is_one_revision_whatever_changes),
        TEST(a_forgotten_decision_stays_in_its_list),
        TEST(the_fast_paths_of_a_pack_leave_a_list_as_it_was),
        TEST(the_oldest_list_ends_well_if_memory_is_short),
        TEST(a_list_has_only_what_its_reader_may_see),
        TEST(a_full_table_refuses_only_long_lists_and_not_for_long),
        TEST(copies_of_requests_do_no_harm),
        TEST(a_read_looks_at_few_claims),
        TEST(a_restore_ends_all_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
