// wire_request_check(): what clients may send, and what only the leader may propose. Each request
// is in a buffer of exactly its length, so that a sanitizer detects a read after its end.
#include "harness.h"
#include "suite.h"

// One well-formed request of each operation.
static const uint8_t due[48] = {1};
// If "a" exists, get it.
static const uint8_t txn[64] = {[0] = 1,   1,          [8] = WIRE_COMPARE_VERSION, WIRE_GREATER,
                                1,         [24] = 'a', [32] = WIRE_OP_GET,         [34] = 1,
                                [56] = 'a'};
static const struct ask good[] = {
    {.op = WIRE_OP_SESSION_OPEN, .token = 77, .sequence = 5},
    {.op = WIRE_OP_LEASE_GRANT, .session = 3, .sequence = 1, .amount = 1000},
    {.op = WIRE_OP_LEASE_KEEPALIVE, .session = 3, .sequence = 2, .lease = 9},
    {.op = WIRE_OP_LEASE_REVOKE, .session = 3, .sequence = 2, .lease = 9},
    {.op = WIRE_OP_LOCK_ACQUIRE, .session = 3, .sequence = 2, .lease = 9, .name = "name"},
    {.op = WIRE_OP_RELEASE, .session = 3, .sequence = 2, .token = 8, .name = "name"},
    {.op = WIRE_OP_CANCEL, .session = 3, .sequence = 2, .lease = 9, .token = 8, .name = "name"},
    {.op = WIRE_OP_FORCE_RELEASE, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_ACQUIRE_ALL,
     .session = 3,
     .sequence = 2,
     .lease = 9,
     .value = "\0\1\0\0a",
     .value_length = 5},
    {.op = WIRE_OP_CAMPAIGN, .session = 3, .sequence = 2, .lease = 9, .name = "name"},
    {.op = WIRE_OP_PROCLAIM, .session = 3, .sequence = 2, .token = 8, .name = "name"},
    {.op = WIRE_OP_KEEPALIVE_MANY, .session = 3, .sequence = 2, .value = due, .value_length = 48},
    {.op = WIRE_OP_SESSION_CLOSE, .session = 3, .sequence = 1},
    {.op = WIRE_OP_CHECK, .sequence = 12, .token = 8, .name = "name"},
    {.op = WIRE_OP_LEADER, .sequence = 12, .name = "name"},
    {.op = WIRE_OP_LEASE_LIST, .sequence = 12},
    {.op = WIRE_OP_PUT, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_ADD, .session = 3, .sequence = 2, .name = "name", .amount = 1},
    {.op = WIRE_OP_RAISE, .session = 3, .sequence = 2, .name = "name", .amount = 1},
    {.op = WIRE_OP_CONVERT_UP, .session = 3, .sequence = 2, .name = "name", .lease = 5, .token = 7},
    {.op = WIRE_OP_CONVERT_DOWN,
     .session = 3,
     .sequence = 2,
     .name = "name",
     .lease = 5,
     .token = 7},
    {.op = WIRE_OP_TXN, .session = 3, .sequence = 2, .value = txn, .value_length = sizeof txn},
    {.op = WIRE_OP_DECIDE, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_DELETE, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_FORGET, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_FORGET_PREFIX, .session = 3, .sequence = 2, .name = "name"},
    {.op = WIRE_OP_GET, .sequence = 12, .name = "name", .mode = WIRE_SPACE_KEY},
    {.op = WIRE_OP_RANGE, .sequence = 12, .name = "name"},
    {.op = WIRE_OP_LEASE_TTL, .sequence = 12, .lease = 9},
    {.op = WIRE_OP_HOLDERS, .sequence = 12, .name = "name"},
    {.op = WIRE_OP_QUEUE, .sequence = 12, .name = "name", .amount = 25},
    {.op = WIRE_OP_CLAIM, .sequence = 12, .name = "name", .lease = 9, .token = 7},
    {.op = WIRE_OP_WATCH, .sequence = 12, .name = "name", .token = 7, .lease = 1, .amount = 25},
    {.op = WIRE_OP_STATUS, .sequence = 12},
    {.op = WIRE_OP_COUNTERS, .sequence = 12, .amount = 20},
    {.op = WIRE_OP_MEMBERS, .sequence = 12},
    {.op = WIRE_OP_SETTINGS, .sequence = 12},
    {.op = WIRE_OP_REPORT, .sequence = 12},
    {.op = WIRE_OP_WAITS, .sequence = 12},
    {.op = WIRE_OP_INIT, .sequence = 12},
    {.op = WIRE_OP_SUBSCRIBE, .sequence = 12, .amount = 20},
    {.op = WIRE_OP_ACKNOWLEDGE, .sequence = 12, .value = "four", .value_length = 4},
    {.op = WIRE_OP_CARD, .sequence = 12, .amount = 20},
    {.op = WIRE_OP_PLACES, .sequence = 12, .name = "name"},
    {.op = WIRE_OP_LEASE_NOTE, .sequence = 12, .lease = 9},
    {.op = WIRE_OP_MEMBER_CHANGE, .sequence = 12},
    {.op = WIRE_OP_BACKUP, .sequence = 12},
    {.op = WIRE_OP_LOCAL_BACKUP, .sequence = 12},
    {.op = WIRE_OP_BACKUP_SAVED, .session = 3, .sequence = 2, .amount = 7},
    {.op = WIRE_OP_OPEN_LOCKS, .session = 3, .sequence = 2},
    {.op = WIRE_OP_CACHE, .session = 3, .sequence = 2, .name = "name", .lease = 5, .token = 7},
    {.op = WIRE_OP_CONFIRM_UPGRADE, .sequence = 12},
    {.op = WIRE_OP_COMMIT, .session = 3, .sequence = 2},
    {.op = WIRE_OP_BARRIER, .sequence = 12},
    {.op = WIRE_OP_SCAN, .sequence = 12, .name = "name"},
    {.op = WIRE_OP_READ_PART, .sequence = 12, .name = "name", .token = 7},
    {.op = WIRE_OP_READ_RESULTS, .sequence = 12, .token = 7},
    {.op = WIRE_OP_LIST, .mode = 2, .sequence = 12, .name = "name", .token = 7},
    {.op = WIRE_OP_READ_LIST, .sequence = 12, .token = 7},
    {.op = WIRE_OP_RIGHTS, .sequence = 12, .amount = 2},
    {.op = WIRE_OP_EXPIRE_KEYS, .value = "\2\1a", .value_length = 3},
    {.op = WIRE_OP_LIMIT_STATE, .amount = 7},
    {.op = WIRE_OP_EXPIRE_LEASES, .value = due, .value_length = 48},
    {.op = WIRE_OP_EXPIRE_WAITS, .value = due, .value_length = 24},
    {.op = WIRE_OP_TICK, .amount = 7, .token = 0x1234},
    {.op = WIRE_OP_RAISE_LEVEL, .amount = 1, .value = due, .value_length = 16},
};
#define GOOD (sizeof good / sizeof good[0])

// Fields that an operation may use. Their limits are tested with the operation.
enum { MODE = 1, COUNT = 2, NAME = 4, VALUE = 8, LEASE = 16, TOKEN = 32, AMOUNT = 64 };
static uint32_t may_use(uint16_t op) {
    switch (op) {
    case WIRE_OP_LEASE_GRANT:
        return MODE | TOKEN | VALUE;
    case WIRE_OP_PLACES:
        return MODE | NAME | TOKEN;
    case WIRE_OP_LEASE_LIST:
        return TOKEN;
    case WIRE_OP_LOCK_ACQUIRE:
        return MODE | COUNT | AMOUNT | TOKEN;
    case WIRE_OP_CAMPAIGN:
        return MODE | VALUE | TOKEN | AMOUNT;
    case WIRE_OP_ACQUIRE_ALL:
        return AMOUNT;
    case WIRE_OP_LEASE_KEEPALIVE:
        return MODE | VALUE | TOKEN;
    case WIRE_OP_CONVERT_UP:
        return AMOUNT;
    case WIRE_OP_PROCLAIM:
        return VALUE;
    case WIRE_OP_FORCE_RELEASE:
    case WIRE_OP_COMMIT:
        return MODE | TOKEN;
    case WIRE_OP_CANCEL:
    case WIRE_OP_CHECK:
        return MODE;
    case WIRE_OP_RELEASE:
        return MODE | LEASE;
    case WIRE_OP_HOLDERS:
        return MODE | AMOUNT;
    case WIRE_OP_QUEUE:
    case WIRE_OP_CLAIM:
    case WIRE_OP_WATCH:
        return MODE;
    case WIRE_OP_PUT:
        return MODE | VALUE | LEASE | TOKEN;
    case WIRE_OP_DECIDE:
        return VALUE;
    case WIRE_OP_FORGET_PREFIX:
        return NAME;
    case WIRE_OP_DELETE:
    case WIRE_OP_FORGET:
    case WIRE_OP_STATUS:
    case WIRE_OP_MEMBER_CHANGE:
        return TOKEN;
    case WIRE_OP_BACKUP:
        return LEASE | TOKEN | AMOUNT;
    case WIRE_OP_LOCAL_BACKUP:
        return MODE | LEASE | AMOUNT;
    case WIRE_OP_GET:
        return MODE;
    case WIRE_OP_RANGE:
        return MODE | COUNT | NAME | VALUE;
    case WIRE_OP_SCAN:
        return MODE | COUNT | NAME | VALUE | AMOUNT;
    case WIRE_OP_READ_PART:
    case WIRE_OP_READ_RESULTS:
        return MODE | COUNT | AMOUNT;
    case WIRE_OP_LIST:
        return MODE | COUNT | NAME | VALUE | AMOUNT;
    case WIRE_OP_READ_LIST:
        return MODE | COUNT | LEASE | AMOUNT;
    case WIRE_OP_TICK:
        return COUNT | VALUE | TOKEN | AMOUNT;
    default:
        return 0;
    }
}

static uint16_t verdict(const union command *command, uint32_t length, bool internal) {
    uint8_t *exact = malloc(length > 0 ? length : 1);
    assert_non_null(exact);
    if (length > 0) memcpy(exact, command, length);
    uint16_t said =
        wire_request_check((const struct wire_request *)(const void *)exact, length, internal);
    free(exact);
    assert_true(said == WIRE_OK || said == WIRE_BAD_REQUEST || said == WIRE_TOO_LARGE);
    return said;
}

static uint16_t verdict_of(const struct ask *ask) {
    union command command;
    command_build(&command, ask);
    return verdict(&command, command.request.head.length, wire_op_is_internal(ask->op));
}

// Refused from clients and from the leader.
static void assert_bad(const union command *command, uint32_t length) {
    assert_int_equal(verdict(command, length, false), WIRE_BAD_REQUEST);
    assert_int_equal(verdict(command, length, true), WIRE_BAD_REQUEST);
}

static void assert_bad_ask(const struct ask *ask) {
    union command command;
    command_build(&command, ask);
    assert_bad(&command, command.request.head.length);
}

static void well_formed_requests_are_let_through(void **state) {
    for (size_t i = 0; i < GOOD; i++) assert_int_equal(verdict_of(&good[i]), WIRE_OK);
}

static void internal_operations_are_refused_from_the_network(void **state) {
    for (size_t i = 0; i < GOOD; i++) {
        if (!wire_op_is_internal(good[i].op)) continue;
        union command command;
        command_build(&command, &good[i]);
        assert_int_equal(verdict(&command, command.request.head.length, false), WIRE_BAD_REQUEST);
    }
}

static void unknown_operations_are_refused(void **state) {
    union command command;
    command_build(&command, &(struct ask){.token = 1});
    for (uint32_t op = 0; op <= UINT16_MAX; op++) {
        bool known = op == WIRE_OP_UPLOAD || op == WIRE_OP_FEED; // they have tests of their own
        for (size_t i = 0; i < GOOD; i++) known |= good[i].op == op;
        if (known) continue;
        command.request.op = (uint16_t)op;
        assert_int_equal(wire_request_check(&command.request, sizeof command.request, false),
                         WIRE_BAD_REQUEST);
        assert_int_equal(wire_request_check(&command.request, sizeof command.request, true),
                         WIRE_BAD_REQUEST);
    }
}

static void lengths_must_agree(void **state) {
    for (size_t i = 0; i < GOOD; i++) {
        union command command, bad;
        command_build(&command, &good[i]);
        uint32_t length = command.request.head.length;
        for (uint32_t less = 0; less < length; less++) // cut by the network
            assert_bad(&command, less);
        for (uint32_t more = length + 1; more <= length + 16; more++) // or with additional bytes
            assert_bad(&command, more);
        for (int32_t off = -16; off <= 16; off++) {
            if (off == 0) continue;
            bad = command;
            bad.request.head.length = (uint16_t)(length + (uint32_t)off);
            assert_bad(&bad, length);
            // Fits the received length, but not name and value.
            assert_bad(&bad, bad.request.head.length);
        }
        bad = command;
        bad.request.head.length = 0;
        assert_bad(&bad, length);
        bad.request.head.length = UINT16_MAX;
        assert_bad(&bad, length);
    }
}

static void head_and_reserved_must_be_as_defined(void **state) {
    for (size_t i = 0; i < GOOD; i++) {
        union command command, bad;
        command_build(&command, &good[i]);
        uint32_t length = command.request.head.length;
        static const uint16_t types[] = {0, WIRE_REPLY, WIRE_EVENT, WIRE_APPEND, UINT16_MAX};
        for (size_t k = 0; k < sizeof types / sizeof types[0]; k++) {
            bad = command;
            bad.request.head.type = types[k];
            assert_bad(&bad, length);
        }
        for (uint32_t bit = 0; bit < 32; bit++) {
            bad = command;
            bad.request.head.flags = 1u << bit; // only the log has stamps
            assert_int_equal(verdict(&bad, length, false), WIRE_BAD_REQUEST);
        }
        for (uint32_t bit = 0; bit < 16 && !(may_use(good[i].op) & COUNT); bit++) {
            bad = command;
            bad.request.count = (uint16_t)(1u << bit);
            assert_bad(&bad, length);
        }
        for (uint32_t mode = 1; mode < 256 && !(may_use(good[i].op) & MODE); mode++) {
            bad = command;
            bad.request.mode = (uint8_t)mode;
            assert_bad(&bad, length);
        }
    }
}

static void padding_must_be_zero(void **state) {
    for (uint32_t name_length = 1; name_length <= WIRE_NAME_MAX; name_length++) {
        uint8_t name[WIRE_NAME_MAX];
        memset(name, 0xee, sizeof name);
        union command command;
        command_build(
            &command,
            &(struct ask){.op = WIRE_OP_HOLDERS, .name = name, .name_length = name_length});
        uint32_t length = command.request.head.length;
        assert_int_equal(verdict(&command, length, false), WIRE_OK);
        for (uint32_t at = (uint32_t)sizeof command.request + name_length; at < length; at++) {
            command.bytes[at] = 1;
            assert_bad(&command, length);
            command.bytes[at] = 0;
        }
    }
}

static void names_are_there_or_not(void **state) {
    for (size_t i = 0; i < GOOD; i++) {
        struct ask ask = good[i];
        if (ask.name != NULL) {
            ask.name = NULL; // it has 1 to 255 bytes
            ask.name_length = 0;
            if (!(may_use(ask.op) & NAME)) assert_bad_ask(&ask);
            uint8_t longest[WIRE_NAME_MAX] = {0};
            ask.name = longest;
            ask.name_length = sizeof longest;
            assert_int_equal(verdict_of(&ask), WIRE_OK);
        } else {
            ask.name = "n";
            assert_bad_ask(&ask);
        }
    }
}

static void values_are_there_or_not(void **state) {
    uint8_t value[WIRE_VALUE_MAX] = {0};
    for (size_t i = 0; i < GOOD; i++) {
        struct ask ask = good[i];
        if (ask.value != NULL || may_use(ask.op) & VALUE) continue;
        ask.value = value;
        static const uint32_t lengths[] = {1, 8, 24, WIRE_VALUE_MAX};
        for (size_t k = 0; k < sizeof lengths / sizeof lengths[0]; k++) {
            ask.value_length = lengths[k];
            assert_bad_ask(&ask);
        }
    }
    for (uint16_t op = WIRE_OP_EXPIRE_LEASES; op <= WIRE_OP_EXPIRE_WAITS; op++) {
        for (uint32_t length = 1; length <= WIRE_VALUE_MAX; length++) { // whole elements
            struct ask ask = {.op = op, .value = value, .value_length = length};
            if (length % 24 == 0)
                assert_int_equal(verdict_of(&ask), WIRE_OK);
            else
                assert_bad_ask(&ask);
        }
    }
}

// Longer than any command.
static void too_large_is_refused(void **state) {
    uint8_t *room = calloc(1, 65536);
    assert_non_null(room);
    struct wire_request *request = (struct wire_request *)(void *)room;
    for (size_t i = 0; i < GOOD; i++) {
        for (uint32_t value = WIRE_VALUE_MAX + 8; value < 65000; value += 6400) {
            union command command;
            command_build(&command, &good[i]);
            memcpy(room, &command, sizeof command);
            request->value_length = (uint16_t)value;
            uint32_t length = (uint32_t)sizeof *request + request->name_length + value;
            length = (length + 7u) & ~7u;
            request->head.length = (uint16_t)length;
            for (int internal = 0; internal < 2; internal++) {
                uint16_t said = wire_request_check(request, length, internal != 0);
                assert_true(said == WIRE_TOO_LARGE || said == WIRE_BAD_REQUEST);
                said = wire_request_check(request, sizeof *request, internal != 0);
                assert_true(said == WIRE_TOO_LARGE || said == WIRE_BAD_REQUEST);
            }
        }
    }
    free(room);
}

// conclave_ops.h lists the fields of each operation. All other fields must be 0, so that a later
// version can use them.
static void fields_not_used_must_be_zero(void **state) {
    for (size_t i = 0; i < GOOD; i++) {
        struct ask ask = good[i];
        if (ask.session == 0) {
            // Must be 0 for SESSION_OPEN, reads, local operations and the leader's commands.
            ask.session = 3;
            assert_bad_ask(&ask);
            ask.session = 0;
        }
        if (ask.lease == 0 && !(may_use(ask.op) & LEASE)) {
            ask.lease = 1;
            assert_bad_ask(&ask);
            ask.lease = 0;
        }
        if (ask.token == 0 && !(may_use(ask.op) & TOKEN)) {
            ask.token = 1;
            assert_bad_ask(&ask);
            ask.token = 0;
        }
        if (ask.amount == 0 && !(may_use(ask.op) & AMOUNT)) {
            ask.amount = 1;
            assert_bad_ask(&ask);
            ask.amount = 0;
        }
        assert_int_equal(verdict_of(&ask), WIRE_OK);
    }
}

static void a_nonce_is_not_zero(void **state) {
    assert_bad_ask(&(struct ask){.op = WIRE_OP_SESSION_OPEN});
}

static void sequences_of_reads_are_any_number(void **state) {
    static const uint64_t numbers[] = {0, 1, 1ull << 40, UINT64_MAX};
    for (size_t i = 0; i < GOOD; i++) {
        if (!wire_op_is_read(good[i].op) && !wire_op_is_local(good[i].op)) continue;
        for (size_t k = 0; k < sizeof numbers / sizeof numbers[0]; k++) {
            struct ask ask = good[i];
            ask.sequence = numbers[k];
            assert_int_equal(verdict_of(&ask), WIRE_OK);
        }
    }
}

static void waits_and_skips_take_all_their_values(void **state) {
    struct ask ask = good[4];
    assert_int_equal(ask.op, WIRE_OP_LOCK_ACQUIRE);
    static const uint64_t waits[] = {0, 1, 1000, WIRE_WAIT_MS_MAX, WIRE_WAIT_FOREVER};
    for (size_t i = 0; i < sizeof waits / sizeof waits[0]; i++) {
        ask.amount = waits[i];
        assert_int_equal(verdict_of(&ask), WIRE_OK);
    }
    ask = good[1];
    static const uint64_t ttls[] = {WIRE_TTL_MS_MIN, 12345, WIRE_TTL_MS_MAX};
    for (size_t i = 0; i < sizeof ttls / sizeof ttls[0]; i++) {
        ask.amount = ttls[i];
        assert_int_equal(verdict_of(&ask), WIRE_OK);
    }
}

// Modes, counts and numbers of each operation, up to their limits.
static void bounds_of_fields(void **state) {
    static const struct {
        uint16_t op;
        uint8_t modes;
        uint64_t token_max, amount_max;
    } bounds[] = {
        {WIRE_OP_LEASE_GRANT, 4, WIRE_DELAY_MS_MAX, WIRE_LONG_TTL_MS_MAX},
        {WIRE_OP_RELEASE, 2, UINT64_MAX, 0},
        {WIRE_OP_CANCEL, 2, UINT64_MAX, 0},
        {WIRE_OP_FORCE_RELEASE, 2, UINT64_MAX, 0},
        {WIRE_OP_CAMPAIGN, WIRE_POLICIES, UINT32_MAX, WIRE_WAIT_MS_MAX},
        {WIRE_OP_HOLDERS, 2, 0, UINT64_MAX},
        {WIRE_OP_QUEUE, 2, 0, UINT64_MAX},
        {WIRE_OP_CLAIM, 2, UINT64_MAX, 0},
        {WIRE_OP_CHECK, 2, UINT64_MAX, 0},
    };
    for (size_t i = 0; i < sizeof bounds / sizeof bounds[0]; i++) {
        struct ask ask = {0};
        for (size_t k = 0; k < GOOD; k++)
            if (good[k].op == bounds[i].op) ask = good[k];
        for (uint32_t mode = 0; mode < 256; mode++) {
            ask.mode = (uint8_t)mode;
            assert_int_equal(verdict_of(&ask), mode < bounds[i].modes ? WIRE_OK : WIRE_BAD_REQUEST);
        }
        ask.mode = 0;
        uint64_t token = ask.token;
        ask.token = bounds[i].token_max;
        assert_int_equal(verdict_of(&ask), WIRE_OK);
        if (++ask.token != 0) assert_bad_ask(&ask);
        ask.token = token;
        ask.amount = bounds[i].amount_max;
        assert_int_equal(verdict_of(&ask), WIRE_OK);
        if (++ask.amount != 0) assert_bad_ask(&ask);
    }
}

// Only permits have a count.
static void counts_belong_to_permits(void **state) {
    for (uint32_t mode = 0; mode < 5; mode++) {
        static const uint16_t counts[] = {0, 1, 2, UINT16_MAX};
        for (int i = 0; i < 4; i++) {
            struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE, .session = 3, .sequence = 2, .lease = 9};
            ask.name = "name";
            ask.mode = (uint8_t)mode;
            ask.count = counts[i];
            bool well = mode == WIRE_MODE_PERMIT ? i > 0 : mode < WIRE_MODE_PERMIT && i == 0;
            assert_int_equal(verdict_of(&ask), well ? WIRE_OK : WIRE_BAD_REQUEST);
        }
    }
}

static uint16_t all_of(const void *wanted, uint32_t length) {
    return verdict_of(&(struct ask){.op = WIRE_OP_ACQUIRE_ALL,
                                    .session = 3,
                                    .sequence = 2,
                                    .lease = 9,
                                    .value = wanted,
                                    .value_length = length});
}

static void wanted_names_are_whole_distinct_and_few(void **state) {
    static const char good_list[] = "\0\1\0\0a\1\2\0\0ab\2\1\5\0b\0\2\0\0aa";
    for (uint32_t length = 0; length < sizeof good_list; length++) {
        bool whole = length == 5 || length == 11 || length == 16 || length == 22;
        assert_int_equal(all_of(good_list, length), whole ? WIRE_OK : WIRE_BAD_REQUEST);
    }
    static const char *bad[] = {
        "\0\0\0\0\0\1\0\0a",           // no name
        "\0\1\0\0a\0\1\0\0b\1\1\0\0a", // twice, also with another mode
        "\0\1\0\0a\0\1\0\0b\0\1\0\0b", "\3\1\0\0a", "\2\1\0\0a", "\0\1\1\0a", "\1\1\0\1a"};
    static const uint32_t lengths[] = {9, 15, 15, 5, 5, 5, 5};
    for (int i = 0; i < 7; i++) assert_int_equal(all_of(bad[i], lengths[i]), WIRE_BAD_REQUEST);
    uint8_t many[5 * 17] = {0};
    for (uint8_t i = 0; i < 17; i++) {
        many[i * 5 + 1] = 1;
        many[i * 5 + 4] = i;
    }
    assert_int_equal(all_of(many, 5 * WIRE_WANTED_MAX), WIRE_OK);
    assert_int_equal(all_of(many, sizeof many), WIRE_BAD_REQUEST);
}

static void watches_are_of_a_space(void **state) {
    for (uint32_t mode = 0; mode < 256; mode++) {
        struct ask ask = {.op = WIRE_OP_WATCH, .mode = (uint8_t)mode, .name = "n", .token = 1};
        bool prefix = mode & WIRE_WATCH_PREFIX, good_mode = (mode & 0x7f) < WIRE_SPACES;
        assert_int_equal(verdict_of(&ask), good_mode ? WIRE_OK : WIRE_BAD_REQUEST);
        ask.name = NULL; // all names
        assert_int_equal(verdict_of(&ask), good_mode && prefix ? WIRE_OK : WIRE_BAD_REQUEST);
    }
    // Revision 0 asks where to begin, so there is no event number.
    assert_int_equal(verdict_of(&(struct ask){.op = WIRE_OP_WATCH, .name = "n"}), WIRE_OK);
    // `lease` tells how long ago the wanted beginning was.
    assert_int_equal(verdict_of(&(struct ask){.op = WIRE_OP_WATCH, .name = "n", .lease = 1}),
                     WIRE_OK);
}

// Random bytes must get a verdict. Nearly all are refused.
static void noise_is_checked_within_its_bounds(void **state) {
    uint32_t chance = 4242;
    for (int round = 0; round < 20000; round++) {
        union command command;
        command_build(&command, &good[(uint32_t)round % GOOD]);
        uint32_t length = command.request.head.length;
        for (int flips = 0; flips < 1 + round % 4; flips++) {
            chance = chance * 1664525u + 1013904223u;
            command.bytes[(chance >> 8) % (length + 8)] ^= (uint8_t)(chance >> 24);
        }
        chance = chance * 1664525u + 1013904223u;
        if (chance >> 31) length = (chance >> 8) % sizeof command;
        verdict(&command, length, (chance & 1) != 0);
    }
}

SUITE(machine_validate) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(well_formed_requests_are_let_through),
        cmocka_unit_test(internal_operations_are_refused_from_the_network),
        cmocka_unit_test(unknown_operations_are_refused),
        cmocka_unit_test(lengths_must_agree),
        cmocka_unit_test(head_and_reserved_must_be_as_defined),
        cmocka_unit_test(padding_must_be_zero),
        cmocka_unit_test(names_are_there_or_not),
        cmocka_unit_test(values_are_there_or_not),
        cmocka_unit_test(too_large_is_refused),
        cmocka_unit_test(fields_not_used_must_be_zero),
        cmocka_unit_test(a_nonce_is_not_zero),
        cmocka_unit_test(sequences_of_reads_are_any_number),
        cmocka_unit_test(waits_and_skips_take_all_their_values),
        cmocka_unit_test(bounds_of_fields),
        cmocka_unit_test(counts_belong_to_permits),
        cmocka_unit_test(wanted_names_are_whole_distinct_and_few),
        cmocka_unit_test(watches_are_of_a_space),
        cmocka_unit_test(noise_is_checked_within_its_bounds),
    };
    return cmocka_run_group_tests_name("wire_request_check", tests, NULL, NULL);
}
