// Packs at a whole node: when a leader makes them, and what depends on the numbers of commands.
#include "number_clock.h"
#include "one_fixture.h"
#include "suite.h"

#define OTHER_CLIENT (ONE_CLIENT + 1)

static uint64_t session, sequence;

static uint64_t number(void) {
    return machine_number(node_machine(one_node()));
}

static void say(uint32_t who, struct wire_request request, const char *name) {
    request.name_length = (uint8_t)strlen(name);
    struct wire_request *out = one_say(who, WIRE_REQUEST, 0, sizeof *out + request.name_length);
    request.head = out->head;
    *out = request;
    memcpy(out + 1, name, request.name_length);
}

static void change(uint32_t who, struct wire_request request, const char *name) {
    request.session = session;
    request.sequence = ++sequence;
    say(who, request, name);
}

static void commit_all(void) {
    one_run(3);
    one_ack_all(term);
    one_run(5);
}

// In one round. Returns the number of entries that they take.
static uint64_t put_keys(uint32_t count) {
    uint64_t last = raft_last(raft());
    one_forget();
    while (count-- > 0) change(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_PUT}, "k");
    commit_all();
    return raft_last(raft()) - last;
}

static void begin(void) {
    one_lead(&term);
    session = open_session(5);
    sequence = 0;
    assert_int_equal(put_keys(10), 1);
}

static void each_client_of_a_pack_gets_its_own_reply(void **state) {
    begin();
    uint64_t before = number(), packs = one_counter("node.packs");
    one_forget();
    for (uint32_t i = 0; i < 5; i++)
        change(i % 2 ? OTHER_CLIENT : ONE_CLIENT, (struct wire_request){.op = WIRE_OP_PUT}, "k");
    commit_all();
    assert_int_equal(one_counter("node.packs"), packs + 1);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 3);
    assert_int_equal(one_count(OTHER_CLIENT, WIRE_REPLY), 2);
    assert_int_equal(answer()->index, before + 5);
    const struct wire_reply *other = one_newest(OTHER_CLIENT, WIRE_REPLY);
    assert_int_equal(other->revision, before + 4);
    assert_int_equal(other->sequence, sequence - 1);
}

static void a_command_that_comes_alone_has_an_ordinary_entry(void **state) {
    begin();
    assert_int_equal(put_keys(1), 1);
    assert_int_equal(raft_entry_at(raft(), raft_last(raft())).type, RAFT_ENTRY_COMMAND);
}

static void a_waiter_hears_of_a_grant_by_the_same_pack(void **state) {
    begin();
    uint64_t leases[2];
    for (uint32_t i = 0; i < 2; i++) {
        change(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_LEASE_GRANT, .ttl_ms = 60000}, "");
        commit_all();
        leases[i] = answer()->new_lease;
    }
    struct wire_request acquire = {.op = WIRE_OP_LOCK_ACQUIRE, .lease = leases[0], .wait_ms = 9000};
    change(ONE_CLIENT, acquire, "l");
    commit_all();
    acquire.lease = leases[1];
    change(OTHER_CLIENT, acquire, "l");
    change(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_RELEASE, .token = answer()->token}, "l");
    commit_all();
    assert_int_equal(raft_entry_at(raft(), raft_last(raft())).type, RAFT_ENTRY_PACK);
    const struct wire_event *event = one_newest(OTHER_CLIENT, WIRE_EVENT);
    assert_non_null(event);
    assert_int_equal(event->token, number());
}

static void all_commands_of_a_refused_pack_are_refused(void **state) {
    begin();
    node_transfer_leadership(one_node(), 2);
    one_run(3);
    one_forget();
    for (uint32_t i = 0; i < 10; i++)
        change(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_PUT}, "k");
    one_run(3);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 10);
    assert_int_equal(answer()->status, WIRE_BUSY);
}

static void a_watch_from_the_beginning_misses_nothing(void **state) {
    begin();
    say(ONE_CLIENT,
        (struct wire_request){.op = WIRE_OP_WATCH, .mode = WIRE_SPACE_KEY, .revision = 1}, "k");
    one_run(3);
    assert_int_equal(answer()->op, WIRE_OP_WATCH);
    assert_int_equal(((const struct wire_happened *)(const void *)(answer() + 1))->token, 1);
}

static uint64_t announce_backup(uint64_t revision) {
    for (uint32_t i = 0; i < 100; i++) {
        say(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_BACKUP, .revision = revision}, "");
        one_run(20);
        if (answer()->status == WIRE_OK) return answer()->index;
    }
    return 0;
}

static void a_backup_has_the_revision_that_was_asked_for(void **state) {
    begin();
    uint64_t first = number();
    assert_int_equal(announce_backup(first), first);
    put_keys(10);
    put_keys(10);
    assert_int_equal(announce_backup(first), first);
    assert_int_equal(announce_backup(first + 1), first + 20);
}

// ---------------------------------------------------------------- the rate of tokens

#define DATE_NS ((NUMBER_EPOCH_S + 1000000) * SECOND_NS)

static void begin_behind_clock(int64_t ms) {
    one_set_date(DATE_NS);
    one_restart();
    begin();
    uint64_t since_ns = (number() - number_clock(DATE_NS)) * SECOND_NS / NUMBERS_PER_SECOND;
    one_set_date(DATE_NS + since_ns + (uint64_t)ms * MS_NS);
}

static void put_for_a_round(uint32_t count) {
    one_forget();
    while (count-- > 0) change(ONE_CLIENT, (struct wire_request){.op = WIRE_OP_PUT}, "k");
    one_run(1);
    if (one_count(2, WIRE_APPEND) > 0) one_ack_all(term);
}

// Offers about twice the clock's rate. Returns the rise of the tokens, in percent of the clock's.
static uint64_t flood(void) {
    uint64_t first = number(), clock = number_clock(one_date_ns());
    for (uint32_t round = 0; round < 500; round++) put_for_a_round(160);
    return 100 * (number() - first) / (number_clock(one_date_ns()) - clock);
}

static void tokens_behind_the_clock_rise_at_any_rate(void **state) {
    begin_behind_clock(1000);
    assert_in_range(flood(), 130, 200);
    assert_int_equal(one_counter("node.paced_tokens"), 0);
}

// The next cluster takes its first token from the clock.
static void tokens_do_not_overtake_the_clock(void **state) {
    begin_behind_clock(2);
    flood();
    uint64_t clock = number_clock(one_date_ns()), millisecond = NUMBERS_PER_SECOND / 1000;
    assert_in_range(number(), clock - millisecond, clock + millisecond / 2);
}

static void tokens_ahead_of_the_clock_rise_at_its_rate(void **state) {
    begin_behind_clock(-3600000);
    assert_in_range(flood(), 80, 103);
    assert_true(one_counter("node.paced_tokens") > 0);
}

static void a_command_that_waits_for_the_clock_needs_no_further_event(void **state) {
    begin_behind_clock(-3600000);
    while (sequence < 5000 && one_counter("node.paced_tokens") == 0) put_for_a_round(250);
    for (uint32_t i = 0; i < 10 && node_wake_consensus(one_node()) == 0; i++) put_for_a_round(0);
    assert_in_range(node_wake_consensus(one_node()), one_now() + 1, one_now() + MS_NS / 4);
}

SUITE(one_pack) {
    const struct CMUnitTest tests[] = {
        THREE(each_client_of_a_pack_gets_its_own_reply),
        THREE(a_command_that_comes_alone_has_an_ordinary_entry),
        THREE(a_waiter_hears_of_a_grant_by_the_same_pack),
        THREE(all_commands_of_a_refused_pack_are_refused),
        THREE(a_watch_from_the_beginning_misses_nothing),
        THREE(a_backup_has_the_revision_that_was_asked_for),
        THREE(tokens_behind_the_clock_rise_at_any_rate),
        THREE(tokens_do_not_overtake_the_clock),
        THREE(tokens_ahead_of_the_clock_rise_at_its_rate),
        THREE(a_command_that_waits_for_the_clock_needs_no_further_event),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
