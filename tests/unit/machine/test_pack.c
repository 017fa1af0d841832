// Packs: several commands in one entry. The fuzz target `packs` compares them with single entries,
// and runs here with random programs.
#include "conclave_random.h"
#include "harness.h"
#include "suite.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define FIRST_NUMBER 1000u

static const struct machine_limits limits = {
    .sessions = 4, .leases = 4, .locks = 4, .claims = 4, .keys = 128, .pieces = 128};

static struct lab *lab;
static struct client client;
static struct wire_pack_writer writer;
static uint8_t pack[WIRE_PACK_BYTES];

static void begin(uint32_t level) {
    lab = lab_open(&limits);
    lab_raise_to(lab, level, FIRST_NUMBER);
    client = client_open(lab);
    wire_pack_begin(&writer, pack);
}

static bool add(struct ask ask) {
    union command command;
    ask.session = client.session;
    ask.sequence = ++client.sequence;
    command_build(&command, &ask);
    return wire_pack_add(&writer, &command.request);
}

static void add_puts(uint32_t count) {
    for (uint32_t i = 0; i < count; i++) assert_true(add((struct ask){WIRE_OP_PUT, .name = "k"}));
}

static struct machine_reply apply_pack(void) {
    return lab_apply_raw(lab, RAFT_ENTRY_PACK, pack, writer.length);
}

static void assert_refused(void) {
    uint64_t digest = machine_digest(lab->machine);
    assert_int_equal(apply_pack().status, WIRE_BAD_REQUEST);
    assert_int_equal(machine_fault(lab->machine), MACHINE_FAULT_ENTRY);
    assert_int_equal(machine_digest(lab->machine), digest);
    lab_close(lab);
}

static void packs_do_the_same_as_single_entries(void **state) {
    uint8_t program[1500];
    for (uint64_t seed = 0; seed < 300; seed++) {
        for (uint32_t i = 0; i < sizeof program; i++)
            program[i] = (uint8_t)random_mix(seed * sizeof program + i);
        assert_int_equal(LLVMFuzzerTestOneInput(program, sizeof program), 0);
    }
}

static void each_command_has_a_number_also_after_a_restart(void **state) {
    begin(FEATURE_PACKS);
    uint64_t number = machine_number(lab->machine), index = machine_applied(lab->machine);
    add_puts(5);
    assert_int_equal(apply_pack().revision, number + 5);
    lab = lab_restarted(lab);
    assert_int_equal(machine_applied(lab->machine), index + 1);
    assert_int_equal(machine_first_number(lab->machine), FIRST_NUMBER);
    assert_int_equal(put(lab, &client, "k", "").revision, number + 6);
    lab_close(lab);
}

// client_open() would give each lab another nonce, and so another hash.
static uint64_t hash_after_put(const char *name) {
    lab = lab_open(&limits);
    lab_raise_to(lab, FEATURE_PACKS, FIRST_NUMBER);
    client = (struct client){
        .session = lab_apply(lab, &(struct ask){.op = WIRE_OP_SESSION_OPEN, .token = 1}).token};
    wire_pack_begin(&writer, pack);
    add((struct ask){WIRE_OP_PUT, .name = name});
    add_puts(2);
    assert_int_equal(apply_pack().status, WIRE_OK);
    uint64_t hash = machine_hash(lab->machine);
    lab_close(lab);
    return hash;
}

static void the_hash_covers_each_command(void **state) {
    assert_int_equal(hash_after_put("a"), hash_after_put("a"));
    assert_int_not_equal(hash_after_put("a"), hash_after_put("b"));
}

static void a_retry_is_recognized_across_the_upgrade(void **state) {
    begin(FEATURE_PACKS - 1);
    add_puts(2);
    client.sequence -= 2;
    put(lab, &client, "k", "");
    uint64_t revision = put(lab, &client, "k", "").revision;
    lab_raise_to(lab, FEATURE_PACKS, 0);
    struct machine_reply reply = apply_pack();
    assert_true(reply.duplicate);
    assert_int_equal(reply.revision, revision);
    lab_close(lab);
}

static void a_faulty_pack_changes_nothing(void **state) {
    begin(FEATURE_PACKS - 1);
    add_puts(2);
    assert_refused();
    begin(FEATURE_PACKS);
    add_puts(2);
    add((struct ask){WIRE_OP_PUT}); // without a name
    assert_refused();
    begin(FEATURE_PACKS);
    add_puts(2);
    add((struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = "r"});
    assert_refused();
    for (int change = -1; change <= 1; change += 2) {
        begin(FEATURE_PACKS);
        add_puts(2);
        writer.length += (uint32_t)change;
        assert_refused();
    }
}

// Nodes don't check these any further.
static void plain_requests_for_locks_are_valid(void **state) {
    static const uint64_t numbers[] = {0, 1, WIRE_WAIT_MS_MAX + 1, WIRE_WAIT_FOREVER};
    uint32_t plain = 0;
    for (uint32_t bits = 0; bits < 1u << 18; bits++) {
        union command command;
        command_build(&command, &(struct ask){.op = bits >> 12,
                                              .mode = bits & 1,
                                              .count = bits >> 1 & 1,
                                              .session = bits >> 2 & 1,
                                              .sequence = bits >> 3 & 1,
                                              .name = bits >> 4 & 1 ? "n" : NULL,
                                              .value = "v",
                                              .value_length = bits >> 5 & 1,
                                              .lease = numbers[bits >> 6 & 3],
                                              .token = numbers[bits >> 8 & 3],
                                              .amount = numbers[bits >> 10 & 3]});
        const struct wire_request *request = &command.request;
        if (!wire_request_is_plain_lock(request)) continue;
        assert_int_equal(wire_request_check(request, request->head.length, false), WIRE_OK);
        assert_int_equal(machine_level_of(request), FEATURE_ORIGINAL);
        plain++;
    }
    assert_int_equal(plain, 3 * 3 + 4 * 3); // acquires and releases
}

// Offline tools size their tables by the entries that raise the limits.
static void a_pack_is_not_taken_for_higher_limits(void **state) {
    union command raise;
    struct machine_limits room = {0};
    command_build(&raise, &(struct ask){WIRE_OP_RAISE_LIMITS, .value = &limits,
                                        .value_length = sizeof limits});
    machine_room_for_entry(RAFT_ENTRY_PACK, &raise, raise.request.head.length, &room);
    assert_int_equal(room.keys, 0);
    machine_room_for_entry(RAFT_ENTRY_COMMAND, &raise, raise.request.head.length, &room);
    assert_int_equal(room.keys, limits.keys);
}

static void a_pack_has_limits(void **state) {
    static const uint8_t value[700];
    begin(FEATURE_PACKS);
    add_puts(WIRE_PACK_COMMANDS);
    assert_false(add((struct ask){WIRE_OP_PUT, .name = "k"}));
    assert_int_equal(writer.length, 1 + 8 + WIRE_PACK_COMMANDS * 4); // the session, and the names
    assert_int_equal(apply_pack().status, WIRE_OK);
    wire_pack_begin(&writer, pack);
    const struct ask large = {WIRE_OP_PUT, .name = "k", .value = value,
                              .value_length = sizeof value};
    assert_true(add(large));
    assert_false(add(large));
    assert_int_equal(apply_pack().status, WIRE_OK);
    lab_close(lab);
}

SUITE(machine_pack) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packs_do_the_same_as_single_entries),
        cmocka_unit_test(each_command_has_a_number_also_after_a_restart),
        cmocka_unit_test(the_hash_covers_each_command),
        cmocka_unit_test(a_retry_is_recognized_across_the_upgrade),
        cmocka_unit_test(a_faulty_pack_changes_nothing),
        cmocka_unit_test(plain_requests_for_locks_are_valid),
        cmocka_unit_test(a_pack_is_not_taken_for_higher_limits),
        cmocka_unit_test(a_pack_has_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
