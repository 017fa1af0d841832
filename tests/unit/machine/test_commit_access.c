// What roles and quotas allow in commits, uploads and scans.
#include "machine/state/state.h"
#include "steps.h"
#include "suite.h"

#define OK(reply) assert_int_equal((reply).status, WIRE_OK)
#define PUT       WIRE_ACTION_PUT
#define SHARED    .name = "\0lease", .name_length = 6, .flags = WIRE_STEP_INTERNAL

static const struct machine_limits limits = {
    .sessions = 8, .leases = 8, .locks = 4, .claims = 8, .keys = 64, .pieces = 4096};

static struct lab *lab;
static struct client admin, alice, bob;

// Its role has the same name. `rules` is a list of wire_rule. One byte is a rule for all names.
static struct client add_identity(const char *name, const char *rules, uint64_t keys,
                                  uint64_t bytes) {
    struct {
        uint64_t quotas[WIRE_QUOTAS];
        uint8_t role[8];
    } value = {{[WIRE_QUOTA_KEYS] = keys, [WIRE_QUOTA_BYTES] = bytes}, {0, (uint8_t)strlen(name)}};
    uint32_t length = (uint32_t)strlen(rules);
    memcpy(value.role + 2, name, value.role[1]);
    OK(client_do(lab, &admin,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = name, .value = rules,
                              .value_length = length == 1 ? 2 : length}));
    OK(client_do(lab, &admin,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = name,
                              .value = &value,
                              .value_length = WIRE_QUOTA_BYTES_ALL + 2 + value.role[1]}));
    return client_open_as(lab, machine_find_identity(lab->machine, name, value.role[1]).stamp);
}

// Read and write a/, a0 and z\xff; read r/.
#define ALICE                                                                                      \
    "\3\2a/"                                                                                       \
    "\3\2a0"                                                                                       \
    "\1\2r/"                                                                                       \
    "\3\2z\xff"

static void open_with_pieces(uint32_t pieces) {
    struct machine_limits room = limits;
    room.pieces = pieces;
    lab = lab_open(&room);
    lab_raise(lab, 0);
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    alice = add_identity("alice", ALICE, 0, 0);
    bob = add_identity("bob",
                       "\3\2b/"
                       "\3\3a/b",
                       2, 5000);
}

static int set_up(void **state) {
    open_with_pieces(limits.pieces);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

static struct machine_reply read_as(const struct client *client, struct ask ask, void *page,
                                    uint32_t *bytes) {
    ask.stamp = client->stamp;
    return lab_query(lab, &ask, page, bytes);
}

static void guards_need_read_and_actions_write(void **state) {
    char name[WIRE_NAME_MAX];
    uint64_t foreign = grant(lab, &bob, 1000);
    OK(COMMIT(lab, &alice, {WIRE_GUARD_VERSION, "r/x"}, {PUT, "a/x"},
              {PUT, "a/x", .flags = WIRE_STEP_INTERNAL}));
    assert_int_equal(machine_denied_name(lab->machine, name), 0);
    assert_answer(COMMIT(lab, &alice, {WIRE_GUARD_VERSION, "b/x"}), WIRE_DENIED, WIRE_MAY_READ, 0);
    assert_answer(COMMIT(lab, &alice, {WIRE_GUARD_LOCK, "b/x", .number = 1}), WIRE_DENIED,
                  WIRE_MAY_READ, 0);
    assert_answer(COMMIT(lab, &alice, {PUT, "b/x", .flags = WIRE_STEP_INTERNAL}), WIRE_DENIED,
                  WIRE_MAY_WRITE, 0);
    assert_answer(COMMIT(lab, &alice, {PUT, "a/y", .number = foreign}), WIRE_DENIED,
                  WIRE_DENIED_OWNER, 0);
    assert_answer(COMMIT(lab, &alice, {PUT, "a/y"}, {WIRE_ACTION_DELETE, "r/x"}), WIRE_DENIED,
                  WIRE_MAY_WRITE, 1);
    assert_int_equal(machine_denied_name(lab->machine, name), 3);
    assert_memory_equal(name, "r/x", 3);
    assert_value(lab, "a/y", NULL);
}

static void rules_must_cover_a_whole_range(void **state) {
    static const struct {
        const char *from, *to;
        bool allowed;
    } ranges[] = {{"a/", "a0", true},   {"a/x", "a1", true},    {"a/", "a1x", false},
                  {"a", "a0", false},   {"a/", NULL, false},    {NULL, "a0", false},
                  {"z\xff", "{", true}, {"z\xff", "{{", false}, {"r/", "r0", false},
                  {"c", "b", true}};
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        assert_int_equal(
            COMMIT(lab, &alice, {WIRE_ACTION_DELETE_RANGE, ranges[i].from, ranges[i].to}).status,
            ranges[i].allowed ? WIRE_OK : WIRE_DENIED);
    OK(COMMIT(lab, &alice, {WIRE_GUARD_RANGE, "r/", "r0"}));
    assert_answer(COMMIT(lab, &alice, {WIRE_GUARD_RANGE, "r/", "r1"}), WIRE_DENIED, WIRE_MAY_READ,
                  0);
}

static void a_shared_key_can_only_be_created_with_an_own_lease(void **state) {
    uint64_t own = grant(lab, &alice, 1000), other = grant(lab, &bob, 1000);
    assert_int_equal(COMMIT(lab, &alice, {PUT, SHARED}).status, WIRE_DENIED);
    assert_int_equal(COMMIT(lab, &alice, {PUT, SHARED, .number = other}).status, WIRE_DENIED);
    assert_int_equal(COMMIT(lab, &alice, {PUT, "\0lease", .name_length = 6, .number = own}).status,
                     WIRE_DENIED);
    OK(COMMIT(lab, &alice, {WIRE_GUARD_VERSION, SHARED}, {PUT, SHARED, .number = own}));
    assert_int_equal(
        COMMIT(lab, &bob, {WIRE_GUARD_VERSION, SHARED}, {PUT, SHARED, .number = other}).status,
        WIRE_CONFLICT);
    assert_int_equal(COMMIT(lab, &bob, {PUT, SHARED, .number = other}).status, WIRE_DENIED);
    assert_int_equal(COMMIT(lab, &bob, {WIRE_ACTION_DELETE, SHARED}).status, WIRE_DENIED);
}

#define NAMED(s)            .name = s, .name_length = sizeof s - 1, .flags = WIRE_STEP_INTERNAL
#define DELETE              WIRE_ACTION_DELETE
#define DENIED(client, ...) assert_int_equal(COMMIT(lab, client, {__VA_ARGS__}).status, WIRE_DENIED)

static void only_its_identity_changes_a_shared_key(void **state) {
    uint64_t own = grant(lab, &alice, 1000), next = grant(lab, &alice, 1000),
             other = grant(lab, &bob, 1000);
    OK(COMMIT(lab, &alice, {PUT, SHARED, .number = own}));
    OK(COMMIT(lab, &alice, {PUT, SHARED, .value = "again", .number = next}));
    DENIED(&alice, PUT, SHARED); // it would outlive her leases
    DENIED(&alice, PUT, SHARED, .amount = 1000);
    DENIED(&alice, PUT, SHARED, .number = other);
    DENIED(&bob, PUT, SHARED, .number = other);
    DENIED(&bob, PUT, SHARED, .number = next);
    DENIED(&bob, DELETE, SHARED);
    OK(COMMIT(lab, &alice, {DELETE, SHARED}));
    OK(COMMIT(lab, &alice, {DELETE, SHARED}));
    OK(COMMIT(lab, &admin, {PUT, SHARED}));
    DENIED(&alice, PUT, SHARED, .number = own);
    DENIED(&alice, DELETE, SHARED);
}

static void older_nodes_let_nobody_change_a_shared_key(void **state) {
    lab->machine->cluster.level = FEATURE_SHARED_KEYS - 1;
    uint64_t own = grant(lab, &alice, 1000);
    OK(COMMIT(lab, &alice, {PUT, SHARED, .number = own}));
    DENIED(&alice, PUT, SHARED, .number = own);
    DENIED(&alice, DELETE, SHARED);
    DENIED(&alice, PUT, NAMED("\0\2\2a/time"));
}

static struct machine_reply grant_for_shared(struct client *client) {
    return client_do(lab, client,
                     (struct ask){WIRE_OP_LEASE_GRANT, WIRE_LEASE_FOR_SHARED, .amount = 1000});
}

static void a_scope_needs_read_for_its_whole_prefix(void **state) {
    struct client reader = add_identity("reader", "\1\2a/", 0, 0);
    assert_int_equal(
        client_do(lab, &reader, (struct ask){WIRE_OP_LEASE_GRANT, .amount = 1000}).status,
        WIRE_DENIED);
    uint64_t own = grant_for_shared(&reader).new_lease, other = grant(lab, &bob, 1000);
    for (uint32_t i = 0; i < 2; i++)
        OK(COMMIT(lab, &reader, {PUT, NAMED("\0\1\2a/gateway"), .number = own}));
    DENIED(&reader, PUT, NAMED("\0\1\2a/other"));
    DENIED(&reader, PUT, NAMED("\0\1\1a/gateway"), .number = own);
    DENIED(&reader, PUT, NAMED("\0\1\3a/"), .number = own);
    DENIED(&reader, PUT, NAMED("\0\1"), .number = own);
    DENIED(&reader, PUT, SHARED, .number = own);
    DENIED(&reader, PUT, "a/x", .number = own);
    DENIED(&bob, PUT, NAMED("\0\1\2a/bob"), .number = other); // he may read only a part of it
    DENIED(&alice, DELETE, NAMED("\0\1\2a/gateway"));

    OK(COMMIT(lab, &alice, {PUT, NAMED("\0\2\2a/time")}));
    OK(COMMIT(lab, &reader, {PUT, NAMED("\0\2\2a/time"), .value = "7"}));
    DENIED(&reader, PUT, NAMED("\0\2\2a/time"), .number = own);
    DENIED(&bob, PUT, NAMED("\0\2\2a/time"));
    DENIED(&bob, DELETE, NAMED("\0\2\2a/time"));
    OK(COMMIT(lab, &alice, {DELETE, NAMED("\0\2\2a/time")}));
}

static void write_for_all_names_does_not_replace_read_for_a_scope(void **state) {
    struct client writer = add_identity("writer", "\2", 0, 0);
    struct client both = add_identity("both", "\3", 0, 0);
    DENIED(&writer, PUT, NAMED("\0\2\2a/receipt"));
    DENIED(&writer, PUT, NAMED("\0\2\0receipt"));
    DENIED(&writer, PUT, NAMED("\0\1\2a/gateway"), .number = grant(lab, &writer, 1000));
    OK(COMMIT(lab, &writer, {PUT, SHARED}));
    OK(COMMIT(lab, &both, {PUT, NAMED("\0\2\2a/receipt")}));
    lab->machine->cluster.level = FEATURE_SHARED_KEYS - 1;
    OK(COMMIT(lab, &writer, {PUT, NAMED("\0\2\2a/receipt")}));
}

static bool needs_gateway(const struct client *client, uint16_t op, struct step step) {
    uint8_t list[WIRE_VALUE_MAX];
    uint32_t length = step_append(list, step_append(list, 0, (struct step){PUT, "a/x"}), step);
    union command command;
    command_build(&command, &(struct ask){op, op == WIRE_OP_UPLOAD ? WIRE_UPLOAD_STEPS : 0,
                                          .value = list, .value_length = length});
    command.request.head.flags = client->stamp;
    return machine_needs_gateway(lab->machine, &command.request);
}

static void a_scope_needs_write_or_a_gateway(void **state) {
    struct client reader = add_identity("reader", "\1\2a/", 0, 0), unknown = alice;
    const struct step entry = {PUT, NAMED("\0\1\2a/g")}, time = {DELETE, NAMED("\0\2\2a/t")};
    unknown.stamp += 1u << WIRE_OWNER_BITS;
    assert_true(needs_gateway(&reader, WIRE_OP_COMMIT, entry));
    assert_true(needs_gateway(&reader, WIRE_OP_UPLOAD, entry));
    assert_true(needs_gateway(&reader, WIRE_OP_COMMIT, time));
    assert_true(needs_gateway(&bob, WIRE_OP_COMMIT, entry)); // he may write only a part of it
    assert_true(needs_gateway(&unknown, WIRE_OP_COMMIT, entry));
    assert_false(needs_gateway(&alice, WIRE_OP_COMMIT, entry));
    assert_false(needs_gateway(&admin, WIRE_OP_COMMIT, time));
    assert_false(needs_gateway(&reader, WIRE_OP_COMMIT, (struct step){PUT, SHARED}));
    assert_false(needs_gateway(&reader, WIRE_OP_COMMIT,
                               (struct step){WIRE_GUARD_VERSION, NAMED("\0\2\2a/t")}));
}

static void a_hidden_key_needs_read_for_its_name(void **state) {
    struct client reader = add_identity("reader", "\1\2a/", 0, 0);
    uint64_t own = grant_for_shared(&reader).new_lease, other = grant(lab, &bob, 1000);
    for (uint32_t i = 0; i < 2; i++)
        OK(COMMIT(lab, &reader, {PUT, NAMED("a/x\377own"), .number = own}));
    assert_true(needs_gateway(&reader, WIRE_OP_COMMIT, (struct step){PUT, NAMED("a/x\377own")}));
    assert_false(machine_may_read(lab->machine, bob.stamp, WIRE_SPACE_INTERNAL, "a/x\377own", 7));
    DENIED(&reader, PUT, NAMED("a/y\377own"));
    DENIED(&reader, PUT, NAMED("b/x\377own"), .number = own);
    DENIED(&reader, PUT, NAMED("a/x\377owl"), .number = own);
    DENIED(&reader, PUT, "a/x\377own", .number = own);
    DENIED(&bob, DELETE, NAMED("a/x\377own"));
    OK(COMMIT(lab, &bob, {PUT, NAMED("a/b\377own"), .number = other}));
    DENIED(&reader, DELETE, NAMED("a/b\377own"));
    OK(COMMIT(lab, &reader, {DELETE, NAMED("a/x\377own")}));
    lab->machine->cluster.level = FEATURE_SHARED_KEYS - 1;
    DENIED(&reader, PUT, NAMED("a/x\377own"), .number = own);
}

// Puts 64 common keys, whose steps need an upload.
static struct machine_reply put_common(struct client *client, uint32_t first) {
    struct step steps[64];
    char names[64][12] = {0};
    for (uint32_t i = 0; i < 64; i++) {
        snprintf(names[i] + 1, sizeof names[i] - 1, "\2\2a/%05u", (first + i) % 100000);
        steps[i] = (struct step){PUT, names[i], .name_length = 10, .flags = WIRE_STEP_INTERNAL};
    }
    return commit_steps(lab, client, steps, 64);
}

static void a_reader_cannot_fill_the_tables_with_shared_keys(void **state) {
    lab_close(lab);
    lab = lab_open(
        &(struct machine_limits){8, 2 * WIRE_READER_LEASES, 4, 8, 2 * WIRE_READER_KEYS, 4096});
    lab_raise(lab, 0);
    lab->silent = true;
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    struct client reader = add_identity("reader", "\1\2a/", 0, 0);
    for (uint32_t i = 0; i < WIRE_READER_LEASES; i++) OK(grant_for_shared(&reader));
    assert_answer(grant_for_shared(&reader), WIRE_FULL, WIRE_TABLE_QUOTA + WIRE_QUOTA_LEASES, 0);
    for (uint32_t i = 0; i < WIRE_READER_KEYS; i += 64) OK(put_common(&reader, i));
    OK(put_common(&reader, 0));
    assert_answer(put_common(&reader, WIRE_READER_KEYS), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 0);
    OK(put_common(&admin, WIRE_READER_KEYS));
    assert_int_equal(put_common(&reader, WIRE_READER_KEYS).status,
                     WIRE_FULL); // they would be its own
    reader = add_identity("reader", "\1\2a/", WIRE_READER_KEYS + 64, 0);
    OK(put_common(&reader, WIRE_READER_KEYS));
}

static void a_scan_leaves_out_what_may_not_be_read(void **state) {
    _Alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    struct told_key told[4];
    uint32_t bytes;
    OK(COMMIT(lab, &admin, {PUT, "a/1"}, {PUT, "a/2"}, {PUT, "b/1"}, {PUT, "r/1"},
              {PUT, "\0", .name_length = 1}, {PUT, SHARED},
              {PUT, "b/1", .flags = WIRE_STEP_INTERNAL},
              {PUT, "r/1", .flags = WIRE_STEP_INTERNAL}));
    assert_answer(read_as(&alice, (struct ask){WIRE_OP_SCAN, .amount = 2}, page, &bytes), WIRE_OK,
                  0, 3);
    assert_int_equal(keys_told(page, bytes, told, 4), 1);
    assert_string_equal((char *)told[0].name, "r/1");
    assert_answer(
        read_as(&alice, (struct ask){WIRE_OP_SCAN, .name = "b/", .value = "b0", .value_length = 2},
                page, &bytes),
        WIRE_OK, 0, 0);
    assert_answer(read_as(&alice, (struct ask){WIRE_OP_SCAN, WIRE_SCAN_INTERNAL}, page, &bytes),
                  WIRE_OK, 0, 2);
}

static void everybody_can_read_their_rights(void **state) {
    uint8_t page[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct machine_reply reply =
        read_as(&alice, (struct ask){WIRE_OP_RIGHTS, .amount = 1}, page, &bytes);
    assert_answer(reply, WIRE_OK, 0, 4);
    assert_int_equal(reply.revision, machine_changes(lab->machine).access);
    assert_int_equal(bytes, 12);
    assert_memory_equal(page, &ALICE[4], bytes);
    assert_answer(read_as(&admin, (struct ask){WIRE_OP_RIGHTS}, page, &bytes), WIRE_OK, 0, 1);
    assert_true(bytes == 2 && page[0] == WIRE_MAY_ALL && page[1] == 0);
}

static void the_rights_end_with_the_quotas_that_gateways_apply(void **state) {
    const struct {
        uint64_t quotas[WIRE_QUOTAS];
        char role[8];
    } value = {{[WIRE_QUOTA_REQUESTS] = 20}, "\0\5alice"};
    uint8_t page[WIRE_ANSWER_MAX];
    uint32_t bytes;
    assert_answer(read_as(&bob, (struct ask){WIRE_OP_RIGHTS}, page, &bytes), WIRE_OK, 0, 2);
    OK(client_do(lab, &admin,
                 (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = "alice",
                              .value = &value, .value_length = WIRE_QUOTA_BYTES_ALL + 7}));
    assert_answer(read_as(&alice, (struct ask){WIRE_OP_RIGHTS, .amount = 4}, page, &bytes), WIRE_OK,
                  0, 5);
    assert_true(bytes == 2 + WIRE_QUOTA_BYTES_ALL && page[0] == 0 && page[1] == bytes - 2);
    assert_memory_equal(page + 2, value.quotas, WIRE_QUOTA_BYTES_ALL);
}

static void an_upload_belongs_to_its_identity(void **state) {
    uint8_t page[WIRE_ANSWER_MAX];
    struct wire_large large = upload_value(lab, &alice, "a/b", 2000);
    assert_answer(send_part(lab, &alice, "r/x", (struct wire_large){1, 2000}, 0), WIRE_DENIED,
                  WIRE_MAY_WRITE, 0);
    assert_answer(send_part(lab, &bob, "a/b", large, 0), WIRE_DENIED, WIRE_DENIED_OWNER, 0);
    assert_answer(
        client_do(lab, &bob, (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP, .token = large.upload}),
        WIRE_DENIED, WIRE_DENIED_OWNER, 0);
    assert_answer(COMMIT(lab, &bob, {PUT, "a/b", .large = large}), WIRE_DENIED, WIRE_DENIED_OWNER,
                  0);
    large = put_large(lab, &alice, "a/x", 2000);
    struct ask ask = {WIRE_OP_READ_PART, .name = "a/x", .token = large.upload};
    assert_int_equal(read_as(&bob, ask, page, &(uint32_t){0}).status, WIRE_DENIED);
    ask.name = "b/x";
    assert_int_equal(read_as(&bob, ask, page, &(uint32_t){0}).status, WIRE_NOT_FOUND);
}

static void uploaded_steps_are_checked_when_they_run(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    const struct ask part = {
        WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS,
        .token = 1,     .amount = 1,
        .value = list,  .value_length = step_append(list, 0, (struct step){PUT, "a/x"})};
    OK(client_do(lab, &alice, part));
    alice = add_identity("alice", "\1\2a/", 0, 0);
    assert_answer(client_do(lab, &alice, (struct ask){WIRE_OP_COMMIT, .token = 1}), WIRE_DENIED,
                  WIRE_MAY_WRITE, 0);
    assert_answer(client_do(lab, &alice, part), WIRE_DENIED, WIRE_MAY_WRITE, 0);
}

static void assert_used(const struct client *client, uint64_t keys, uint64_t bytes) {
    const struct owner *owner = &lab->machine->owners[wire_stamp_owner(client->stamp)];
    assert_int_equal(owner->used[WIRE_QUOTA_KEYS], keys);
    assert_int_equal(owner->used[WIRE_QUOTA_BYTES], bytes);
    struct stream stream = stream_of(lab);
    struct lab *restored = lab_restored(&lab->limits, &stream);
    assert_equal_machines(lab, restored); // it counts the same
    stream_free(&stream);
    lab_close(restored);
}

static void the_new_steps_need_what_transactions_need(void **state) {
    struct client writer = add_identity("writer", "\2\2a/", 0, 0);
    char name[WIRE_NAME_MAX];
    OK(WITH_RESULTS(lab, &alice, {WIRE_GUARD_VALUE, "r/x"},
                    {WIRE_GUARD_EXCLUSIVE, "r/x", .number = 1}, {WIRE_ACTION_GET, "r/x"},
                    {WIRE_ACTION_ADD, "a/x"}, {WIRE_ACTION_GET, SHARED}));
    assert_answer(COMMIT(lab, &alice, {WIRE_ACTION_ADD, "r/x"}), WIRE_DENIED, WIRE_MAY_WRITE, 0);
    assert_answer(COMMIT(lab, &alice, {WIRE_ACTION_ADD, SHARED}), WIRE_DENIED, WIRE_MAY_READ, 0);
    static const uint8_t reading[] = {WIRE_ACTION_ADD, WIRE_ACTION_GET, WIRE_GUARD_VALUE};
    for (size_t i = 0; i < sizeof reading; i++)
        assert_answer(WITH_RESULTS(lab, &writer, {reading[i], "a/x"}), WIRE_DENIED, WIRE_MAY_READ,
                      0);
    // The answer must not depend on which branch would run.
    assert_answer(
        WITH_RESULTS(lab, &alice, {PUT, "a/y"}, {WIRE_ACTION_GET, "b/x", .flags = WIRE_STEP_ELSE}),
        WIRE_DENIED, WIRE_MAY_READ, 1);
    assert_int_equal(machine_denied_name(lab->machine, name), 3);
    assert_value(lab, "a/y", NULL);
    assert_answer(
        client_do(lab, &writer,
                  (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_OPERAND, .token = 1, .amount = 1,
                               .name = "a/x", .value = "x", .value_length = 1}),
        WIRE_DENIED, WIRE_MAY_READ, 0);
}

// Its steps need an upload, and so do its results.
static struct machine_reply get_many(struct client *client) {
    struct step steps[64];
    for (uint32_t i = 0; i < 64; i++) steps[i] = (struct step){WIRE_ACTION_GET, "a/b"};
    return commit_in_mode(lab, client, WIRE_COMMIT_RESULTS, steps, 64);
}

static void only_their_identity_reads_stored_results(void **state) {
    uint8_t page[WIRE_ANSWER_MAX];
    struct client unsealed = client_open(lab);
    struct machine_reply reply = get_many(&alice);
    struct ask ask = {WIRE_OP_READ_RESULTS,
                      .token = ((const struct wire_outcome *)reply.value)->upload};
    assert_used(&alice, 1, sizeof(struct upload_name) + 64 * sizeof(struct wire_result));
    OK(read_as(&alice, ask, page, &(uint32_t){0}));
    assert_answer(read_as(&bob, ask, page, &(uint32_t){0}), WIRE_DENIED, WIRE_DENIED_OWNER, 0);
    assert_int_equal(
        read_as(&admin,
                (struct ask){WIRE_OP_READ_PART, .token = ask.token, .name = "", .name_length = 1},
                page, &(uint32_t){0})
            .status,
        WIRE_NOT_FOUND);
    ask.token = ((const struct wire_outcome *)get_many(&unsealed).value)->upload;
    assert_answer(read_as(&bob, ask, page, &(uint32_t){0}), WIRE_DENIED, WIRE_DENIED_OWNER, 0);
    ask.token = upload_value(lab, &alice, "a/x", 2000).upload; // she may not be able to read it
    assert_int_equal(read_as(&alice, ask, page, &(uint32_t){0}).status, WIRE_NOT_FOUND);
}

static void a_reader_has_long_commits_but_cannot_fill_the_tables(void **state) {
    struct client reader = add_identity("reader", "\1\2a/", 0, 0);
    struct ask part = {WIRE_OP_UPLOAD, WIRE_UPLOAD_OPERAND, .amount = 1,
                       .name = "a/b",  .value = "x",        .value_length = 1};
    OK(get_many(&reader));
    for (part.token = 1000; client_do(lab, &reader, part).status == WIRE_OK;) part.token++;
    assert_int_equal(part.token, 1000 + WIRE_PRIVATE_KEYS - 1);
    assert_answer(get_many(&reader), WIRE_FULL, WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 0);
    lab_later(lab, WIRE_UPLOAD_IDLE_MS * MS);
    (void)expire_keys(lab);
    uint8_t bytes[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i < 3; i++) {
        part = part_of("a/b", (struct wire_large){1 + i, WIRE_LARGE_MAX}, 0, bytes);
        part.mode = WIRE_UPLOAD_OPERAND;
        assert_int_equal(client_do(lab, &reader, part).detail,
                         i < 2 ? 0 : WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES);
    }
}

static void a_full_quota_allows_to_compare_and_replace_a_value(void **state) {
    struct wire_large old = put_large(lab, &bob, "a/b", 4997);
    struct wire_large operand = upload_operand(lab, &bob, "a/b", old, old.length);
    OK(get_many(&bob));
    struct wire_large next = upload_value(lab, &bob, "a/b", 4997);
    OK(COMMIT(lab, &bob, {WIRE_GUARD_VALUE, "a/b", .large = operand}, {PUT, "a/b", .large = next}));
    assert_answer(put(lab, &bob, "b/x", "x"), WIRE_FULL, WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES, 0);
    struct ask ask = {WIRE_OP_READ_PART, .name = "a/b", .token = old.upload};
    struct client other = add_identity("other", "\3\2c/", 0, 0);
    uint8_t page[WIRE_ANSWER_MAX];
    OK(read_as(&bob, ask, page, &(uint32_t){0})); // it is retired
    assert_int_equal(read_as(&other, ask, page, &(uint32_t){0}).status, WIRE_DENIED);
    ask.name = "c/x";
    assert_int_equal(read_as(&other, ask, page, &(uint32_t){0}).status, WIRE_NOT_FOUND);
}

static void private_uploads_leave_the_quota_to_a_note(void **state) {
    const struct ask note = {WIRE_OP_LEASE_GRANT, .amount = 1000, .value = "x", .value_length = 1};
    (void)upload_operand(lab, &bob, "a/b", (struct wire_large){0}, 6000);
    OK(client_do(lab, &bob, note));
    assert_used(&bob, 1, sizeof(struct upload_name) + 6000 + 1);
}

#define TAKE(client, name)                                                                         \
    commit_in_mode(lab, client, WIRE_COMMIT_PINNED,                                                \
                   STEPS_OF({WIRE_ACTION_GET, name}, {WIRE_ACTION_DELETE, name}))

static void unpin_as(struct client *client, struct wire_large large) {
    OK(client_do(lab, client,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_UNPIN, .token = large.upload}));
}

static void a_pinned_value_counts_for_its_first_reader(void **state) {
    struct wire_large job = put_large(lab, &alice, "a/b", 2000);
    OK(commit_in_mode(lab, &bob, WIRE_COMMIT_PINNED,
                      STEPS_OF({WIRE_ACTION_GET, "a/b"}, {WIRE_ACTION_DELETE, "b/x"})));
    assert_used(&bob, 0, 0); // the key still has it
    lab = lab_restarted(lab);
    OK(TAKE(&alice, "a/b"));
    lab = lab_restarted(lab);
    assert_used(&alice, 0, 0);
    unpin_as(&alice, job);
    assert_used(&bob, 1, sizeof(struct upload_name) + 2000);
    unpin_as(&bob, job);
    assert_used(&bob, 0, 0);
    lab = lab_restarted(lab);
}

static void pinned_values_cannot_fill_the_tables(void **state) {
    lab_close(lab);
    open_with_pieces(20000);
    for (uint32_t i = 0; i <= WIRE_PRIVATE_KEYS; i++) {
        (void)put_large(lab, &bob, "b/job", 1100);
        if (i < WIRE_PRIVATE_KEYS) OK(TAKE(&bob, "b/job"));
    }
    struct machine_reply refusal = TAKE(&bob, "b/job");
    assert_true(refusal.status == WIRE_FULL &&
                refusal.detail == WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS);
    OK(TAKE(&bob, "b/none"));
    OK(commit_in_mode(lab, &bob, WIRE_COMMIT_PINNED, STEPS_OF({WIRE_ACTION_GET, "b/job"})));
    lab_later(lab, WIRE_UPLOAD_IDLE_MS * MS);
    for (uint32_t i = 0; i < WIRE_PRIVATE_KEYS; i++) (void)expire_keys(lab);
    assert_used(&bob, 1, 5 + 1100);
    OK(TAKE(&bob, "b/job"));
}

static void a_large_value_counts_with_its_whole_length(void **state) {
    (void)put_large(lab, &bob, "a/b", 4997);
    (void)put_large(lab, &bob, "a/b", 4997); // a full quota allows a replacement
    assert_used(&bob, 1, 5000);
    assert_answer(send_part(lab, &bob, "b/x", (struct wire_large){1, 5001}, 0), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES, 0);
    struct wire_large large = upload_value(lab, &bob, "b/x", 2000);
    assert_used(&bob, 2, 5000 + sizeof(struct upload_name) + 2000);
    assert_answer(COMMIT(lab, &bob, {PUT, "b/x", .large = large}), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES, 0);
    OK(COMMIT(lab, &alice, {PUT, "a/b", .flags = WIRE_STEP_KEEP_VALUE}));
    OK(COMMIT(lab, &bob, {PUT, "b/x", .large = large}));
    assert_used(&alice, 1, 5000);
    assert_used(&bob, 1, 2003);
    large = upload_value(lab, &bob, "b/y", 2995); // one byte too many
    assert_int_equal(COMMIT(lab, &bob, {PUT, "b/y", .large = large}).status, WIRE_FULL);
    OK(client_do(lab, &bob, (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP, .token = large.upload}));
    OK(put(lab, &bob, "a/b", "x"));
    OK(del(lab, &bob, "b/x"));
    assert_used(&alice, 0, 0);
    assert_used(&bob, 1, 4);
    for (uint32_t i = 0; i < 3; i++) (void)upload_value(lab, &bob, "b/x", 1);
    assert_answer(send_part(lab, &bob, "b/x", (struct wire_large){1, 1}, 0), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 0);
    lab_later(lab, WIRE_UPLOAD_IDLE_MS * MS);
    (void)expire_keys(lab);
    assert_used(&bob, 1, 4);
}

static void the_steps_of_a_long_commit_come_on_top_of_the_quotas(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    struct ask part = {WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, .amount = WIRE_STEPS_MAX, .value = list,
                       .value_length = step_append(list, 0, (struct step){PUT, "b/x"})};
    for (part.token = 1; part.token <= WIRE_STEP_UPLOADS_MAX; part.token++)
        OK(client_do(lab, &bob, part));
    assert_answer(client_do(lab, &bob, part), WIRE_FULL, WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES, 0);
}

// ---------------------------------------------------------------- keeping the owner

#define AMEND       (WIRE_STEP_KEEP_OWNER | WIRE_STEP_KEEP_LEASE)
#define DELAY(name) PUT, name, .flags = WIRE_STEP_KEEP_OWNER | WIRE_STEP_INTERNAL, .amount = 1000

static void a_key_stays_with_its_owner_unless_it_grows(void **state) {
    OK(put(lab, &bob, "b/x", ""));
    OK(put(lab, &bob, "b/y", "")); // his quota is used up
    OK(put(lab, &alice, "a/b", "four"));
    (void)put_large(lab, &alice, "a/big", 6000);
    OK(COMMIT(lab, &bob, {PUT, "a/b", "two", .flags = AMEND},
              {PUT, "a/big", .flags = AMEND | WIRE_STEP_KEEP_VALUE}));
    assert_used(&alice, 2, 6 + 6005);
    assert_used(&bob, 2, 6);
    assert_answer(COMMIT(lab, &bob, {PUT, "a/b", "four", .flags = AMEND}), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 0);
    assert_answer(
        COMMIT(lab, &bob, {PUT, "a/b", "two", .flags = AMEND}, {PUT, "a/b2", .flags = AMEND}),
        WIRE_FULL, WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 1);
    OK(del(lab, &bob, "b/y"));
    struct wire_large longer = upload_value(lab, &alice, "a/b1", 2001);
    (void)put_large(lab, &bob, "a/b1", 2000);
    OK(COMMIT(lab, &alice, {PUT, "a/b1", .large = longer, .flags = AMEND}));
    assert_used(&bob, 1, 3);
}

static void only_a_gateway_may_charge_another_identity_more(void **state) {
    const struct step amends = {PUT, "a/b", .flags = AMEND};
    const struct step prolongs = {PUT, "a/b", .flags = WIRE_STEP_KEEP_OWNER};
    assert_false(needs_gateway(&alice, WIRE_OP_COMMIT, amends));
    assert_true(needs_gateway(&alice, WIRE_OP_COMMIT, prolongs));
    assert_true(needs_gateway(&alice, WIRE_OP_UPLOAD, prolongs));
    assert_true(needs_gateway(&alice, WIRE_OP_COMMIT,
                              (struct step){PUT, "a/b", .flags = AMEND, .amount = 1000}));
    assert_false(needs_gateway(&admin, WIRE_OP_COMMIT, prolongs));
}

static void an_empty_key_with_a_ttl_goes_to_the_owner_of_the_key_before(void **state) {
    OK(put(lab, &bob, "a/b1", ""));
    OK(put(lab, &bob, "a/b2", ""));
    OK(COMMIT(lab, &alice, {PUT, "a/b1", .flags = AMEND}, {DELAY("a/d1")}, {DELETE, "a/b2"},
              {DELAY("a/d2")}));
    assert_used(&bob, 3, 12);
    assert_used(&alice, 0, 0);
    const struct step others[] = {
        {DELAY("a/e1"), .value = "v"},
        {PUT, "a/e2", .flags = WIRE_STEP_KEEP_OWNER, .amount = 1000},
        {PUT, "a/e3", .flags = WIRE_STEP_KEEP_OWNER | WIRE_STEP_INTERNAL}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        OK(COMMIT(lab, &alice, {PUT, "a/b1", .flags = AMEND}, others[i]));
    OK(COMMIT(lab, &alice, {WIRE_GUARD_VERSION, "a/b1", .number = 5}, {DELAY("a/e4")}));
    OK(COMMIT(lab, &alice, {DELETE, "a/missing"}, {DELAY("a/e5")}));
    assert_used(&alice, 5, 21);
    assert_used(&bob, 3, 12);
}

static void such_keys_end_the_exchange_of_keys_above_a_quota(void **state) {
    OK(put(lab, &bob, "a/b1", ""));
    OK(put(lab, &bob, "a/b2", ""));
    OK(COMMIT(lab, &alice, {PUT, "a/b1", .flags = AMEND}, {DELAY("a/d1")}));
    assert_answer(COMMIT(lab, &bob, {DELETE, "a/b1"}, {PUT, "a/b3"}), WIRE_FULL,
                  WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS, 1);
    OK(put(lab, &bob, "a/b1", "x"));
    OK(COMMIT(lab, &bob, {DELETE, "a/b1"}, {DELETE, "a/b2"}, {PUT, "a/b3"}));
    lab_later(lab, 2000 * MS);
    (void)expire_keys(lab);
    OK(put(lab, &bob, "a/b4", ""));
    bob = add_identity("bob", "\3\3a/b", 1, 0);
    OK(COMMIT(lab, &bob, {DELETE, "a/b3"}, {PUT, "a/b5"}));
}

static void uploaded_steps_keep_the_owner_after_a_restart(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    uint32_t length = step_append(list, 0, (struct step){PUT, "a/b", .flags = AMEND});
    OK(put(lab, &bob, "a/b", "x"));
    OK(client_do(lab, &alice,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, .token = 1, .amount = 1,
                              .value = list, .value_length = length}));
    lab = lab_restarted(lab);
    OK(client_do(lab, &alice, (struct ask){WIRE_OP_COMMIT, .token = 1}));
    assert_used(&bob, 1, 3);
}

// ---------------------------------------------------------------- the records of leases

#define RECORD       .name = "\0la/12345678", .name_length = 12, .flags = WIRE_STEP_INTERNAL
#define RECORD_VALUE "12345678bob"

static void put_record(void) {
    OK(COMMIT(lab, &bob, {PUT, RECORD, .value = RECORD_VALUE, .number = grant(lab, &bob, 1000)}));
    OK(COMMIT(lab, &admin, {PUT, "\0z", "after", .name_length = 2, .flags = WIRE_STEP_INTERNAL}));
}

static bool scan_names_grantor(const struct client *reader) {
    _Alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    static struct told_key keys[2];
    uint32_t bytes;
    OK(lab_query(lab, &(struct ask){WIRE_OP_SCAN, WIRE_SCAN_INTERNAL, .stamp = reader->stamp}, page,
                 &bytes));
    assert_int_equal(keys_told(page, bytes, keys, 2), 2);
    assert_string_equal((char *)keys[1].value, "after");
    bool names = memmem(page, bytes, "bob", 3) != NULL;
    assert_string_equal((char *)keys[0].value, names ? RECORD_VALUE : "12345678");
    assert_int_equal(keys[0].key.value_length, names ? 11 : 9);
    return names;
}

static bool has_stamp_of(void *client, uint32_t stamp) {
    return ((struct client *)client)->stamp == stamp;
}

static void a_scan_names_a_grantor_only_to_those_who_may_know_it(void **state) {
    const char monitor[] = {WIRE_MAY_MONITOR, 0};
    struct client part = add_identity("bo", "\3\3a/c", 0, 0);
    struct client watcher = add_identity("mon", monitor, 0, 0);
    put_record();
    assert_false(scan_names_grantor(&part));
    assert_true(scan_names_grantor(&bob) && scan_names_grantor(&admin));
    assert_true(scan_names_grantor(&alice)); // may read the whole prefix
    assert_true(scan_names_grantor(&watcher));
    machine_set_gateways(lab->machine, has_stamp_of, &alice);
    assert_false(scan_names_grantor(&part));
    machine_set_gateways(lab->machine, has_stamp_of, &part);
    assert_true(scan_names_grantor(&part));
}

static void a_commit_cannot_read_or_guess_a_grantor(void **state) {
    struct client part = add_identity("bo", "\3\3a/c", 0, 0);
    put_record();
    assert_answer(WITH_RESULTS(lab, &part, {WIRE_ACTION_GET, RECORD}), WIRE_DENIED,
                  WIRE_MAY_MONITOR, 0);
    assert_answer(COMMIT(lab, &part, {WIRE_GUARD_VALUE, RECORD, .value = RECORD_VALUE}),
                  WIRE_DENIED, WIRE_MAY_MONITOR, 0);
    OK(COMMIT(lab, &part, {WIRE_GUARD_VERSION, RECORD, .number = 1}));
    OK(WITH_RESULTS(lab, &alice, {WIRE_ACTION_GET, RECORD}));
}

// In the Byzantine mode, nodes of two releases must give the same answer.
static void a_grantor_is_hidden_only_when_all_nodes_hide_it(void **state) {
    lab_close(lab);
    lab = lab_open(&limits);
    lab_raise_to(lab, FEATURE_SHARED_KEYS - 1, 0);
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    bob = add_identity("bob", "\3\2b/", 0, 0);
    alice = add_identity("alice", "\3\2c/", 0, 0);
    put_record();
    assert_true(scan_names_grantor(&alice));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(machine_commit_access) {
    const struct CMUnitTest tests[] = {
        TEST(guards_need_read_and_actions_write),
        TEST(a_key_stays_with_its_owner_unless_it_grows),
        TEST(only_a_gateway_may_charge_another_identity_more),
        TEST(an_empty_key_with_a_ttl_goes_to_the_owner_of_the_key_before),
        TEST(such_keys_end_the_exchange_of_keys_above_a_quota),
        TEST(uploaded_steps_keep_the_owner_after_a_restart),
        TEST(rules_must_cover_a_whole_range),
        TEST(a_shared_key_can_only_be_created_with_an_own_lease),
        TEST(only_its_identity_changes_a_shared_key),
        TEST(older_nodes_let_nobody_change_a_shared_key),
        TEST(a_scope_needs_read_for_its_whole_prefix),
        TEST(write_for_all_names_does_not_replace_read_for_a_scope),
        TEST(a_scope_needs_write_or_a_gateway),
        TEST(a_hidden_key_needs_read_for_its_name),
        TEST(a_reader_cannot_fill_the_tables_with_shared_keys),
        TEST(a_scan_leaves_out_what_may_not_be_read),
        TEST(a_scan_names_a_grantor_only_to_those_who_may_know_it),
        TEST(a_commit_cannot_read_or_guess_a_grantor),
        TEST(a_grantor_is_hidden_only_when_all_nodes_hide_it),
        TEST(everybody_can_read_their_rights),
        TEST(the_rights_end_with_the_quotas_that_gateways_apply),
        TEST(an_upload_belongs_to_its_identity),
        TEST(uploaded_steps_are_checked_when_they_run),
        TEST(the_new_steps_need_what_transactions_need),
        TEST(only_their_identity_reads_stored_results),
        TEST(a_reader_has_long_commits_but_cannot_fill_the_tables),
        TEST(a_full_quota_allows_to_compare_and_replace_a_value),
        TEST(private_uploads_leave_the_quota_to_a_note),
        TEST(a_pinned_value_counts_for_its_first_reader),
        TEST(pinned_values_cannot_fill_the_tables),
        TEST(a_large_value_counts_with_its_whole_length),
        TEST(the_steps_of_a_long_commit_come_on_top_of_the_quotas),
    };
    return cmocka_run_group_tests_name("machine_commit_access", tests, NULL, NULL);
}
