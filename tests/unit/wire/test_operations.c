// The columns of each row of operations.def agree with each other.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "operations.h"
#include "suite.h"

enum run { RUNS_IN_SESSION, RUNS_DIRECTLY, RUNS_AS_QUERY, RUNS_IN_NODE };

static const struct row {
    uint16_t op;
    enum run run;
    const char *text; // of the columns after `run`
} rows[] = {
#define IN_SESSION(...)                                               RUNS_IN_SESSION
#define DIRECT(function)                                              RUNS_DIRECTLY
#define QUERY(...)                                                    RUNS_AS_QUERY
#define IN_NODE                                                       RUNS_IN_NODE
#define OPERATION(symbol, number, name, feature, served_by, run, ...) {symbol, run, #__VA_ARGS__},
#include "operations.def"
};

#define EACH_ROW(row)                                                                              \
    for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++)
#define DEMAND(row, condition)                                                                     \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("%s: not true: %s", wire_operation_name((row)->op), #condition);              \
    } while (0)

static void the_number_says_who_serves_it(void **state) {
    EACH_ROW(row) {
        uint8_t by = wire_operation(row->op)->served_by;
        DEMAND(row, wire_op_is_logged(row->op) == (by == WIRE_BY_LOG));
        DEMAND(row, wire_op_is_read(row->op) == (by == WIRE_BY_READ || by == WIRE_BY_MEMBERS ||
                                                 by == WIRE_BY_BACKUP || by == WIRE_BY_UPGRADE));
        DEMAND(row,
               wire_op_is_local(row->op) == (by == WIRE_BY_NODE || by == WIRE_BY_NODE_FOR_ALL));
        DEMAND(row, wire_op_is_internal(row->op) == (by == WIRE_BY_LEADER_ITSELF));
        DEMAND(row,
               wire_op_is_internal(row->op) == (wire_operation(row->op)->call == WIRE_NO_CALL));
    }
}

static void the_machine_has_a_function_for_what_it_serves(void **state) {
    EACH_ROW(row) {
        const struct wire_operation *o = wire_operation(row->op);
        DEMAND(row, wire_op_runs_in_machine(row->op) == (row->run != RUNS_IN_NODE));
        DEMAND(row, (o->served_by == WIRE_BY_READ) == (row->run == RUNS_AS_QUERY));
        DEMAND(row, row->run != RUNS_IN_SESSION || o->must & WIRE_FIELD_SESSION);
    }
}

static void no_permission_goes_unchecked(void **state) {
    EACH_ROW(row) {
        const struct wire_operation *o = wire_operation(row->op);
        bool named = o->names == WIRE_ONE_NAME || o->names == WIRE_NAME_OR_SEQUENCE;
        bool of_cluster = o->names == WIRE_CLUSTER || o->names == WIRE_MEMBER_TABLE;
        DEMAND(row, named == ((o->must & WIRE_FIELD_NAME) != 0));
        DEMAND(row, of_cluster || named == (o->needs != 0));
        DEMAND(row, !of_cluster || !(o->must & WIRE_FIELD_LEASE));
        if (row->run == RUNS_DIRECTLY || o->served_by == WIRE_BY_NODE_FOR_ALL)
            DEMAND(row, o->names == WIRE_CLUSTER && o->needs == 0);
    }
}

static void later_fields_are_optional_and_newer(void **state) {
    EACH_ROW(row) {
        const struct wire_operation *o = wire_operation(row->op);
        DEMAND(row, o->feature <= FEATURE_LEVEL_NEWEST && o->later.feature <= FEATURE_LEVEL_NEWEST);
        DEMAND(row, (o->later.fields & ~o->may) == 0);
        DEMAND(row,
               ((o->later.fields | o->later.mode_bits) != 0) == (o->later.feature > o->feature));
    }
}

// Without the column, the name would be in the space of locks, where other permissions apply.
static void a_name_has_a_stated_space(void **state) {
    EACH_ROW(row) {
        bool named = (wire_operation(row->op)->must & WIRE_FIELD_NAME) != 0;
        DEMAND(row, !named || strstr(row->text, ".space") != NULL);
    }
}

static void a_retry_keeps_the_value_of_the_answer(void **state) {
    EACH_ROW(row) {
        const struct wire_operation *o = wire_operation(row->op);
        DEMAND(row, o->retry != WIRE_RETRY_NUMBERS || o->tells.value == TELL_NOTHING ||
                        o->tells.value == TELL_NAME);
    }
}

static void no_operation_is_added_to_the_first_release(void **state) {
    uint32_t original = 0;
    EACH_ROW(row) original += wire_operation(row->op)->feature == FEATURE_ORIGINAL;
    // A new operation needs a feature of its own, unless it must work while the level is held and is never in the
    // log: report, waits, card, confirm_upgrade, feed, subscribe, acknowledge, local_backup and init.
    // Only the log of the Byzantine mode has prove, from its first release on.
    assert_int_equal(original, 40 + 10);
}

static void a_number_without_a_row_is_not_vital(void **state) {
    assert_true(wire_op_is_vital(WIRE_OP_RELEASE));
    assert_true(wire_op_is_vital(WIRE_OP_SESSION_CLOSE)); // a client sends it only once
    for (uint32_t op = 0; op <= UINT16_MAX; op++)
        assert_true(wire_operation_exists((uint16_t)op) || !wire_op_is_vital((uint16_t)op));
}

SUITE(operations) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_number_says_who_serves_it),
        cmocka_unit_test(the_machine_has_a_function_for_what_it_serves),
        cmocka_unit_test(no_permission_goes_unchecked),
        cmocka_unit_test(later_fields_are_optional_and_newer),
        cmocka_unit_test(a_name_has_a_stated_space),
        cmocka_unit_test(a_retry_keeps_the_value_of_the_answer),
        cmocka_unit_test(no_operation_is_added_to_the_first_release),
        cmocka_unit_test(a_number_without_a_row_is_not_vital),
    };
    return cmocka_run_group_tests_name("operations", tests, NULL, NULL);
}
