// Proofs of locks need the signatures of f + 1 different voters on the same statement.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "authority.h"
#include "suite.h"

static struct new_voters voters = {.list.cluster = 7};
static struct {
    struct wire_statement statement;
    struct wire_signature signatures[3];
} proof = {{WIRE_STATEMENT_MAGIC, 7, .token = 5, .name_length = 1, .name = "a"}};

static void sign(uint32_t place, uint32_t voter) {
    struct voter_keys keys;
    memcpy(keys.secret, voters.secrets[voter], sizeof keys.secret);
    proof.signatures[place].node = voters.list.voters[voter].id;
    assert_true(
        voter_sign(&keys, &proof.statement, sizeof proof.statement, proof.signatures[place].bytes));
}

static bool holds_with(uint32_t signatures) {
    return voters_check_proof(&voters.list, &proof,
                              sizeof proof.statement + signatures * sizeof *proof.signatures,
                              &(struct wire_statement){0});
}

static void one_node_proves_nothing(void **state) {
    sign(0, 2);
    sign(1, 2);
    assert_false(holds_with(0) || holds_with(1) || holds_with(2));
    proof.signatures[1].node = voters.list.voters[0].id;
    assert_false(holds_with(2));
    sign(2, 3);
    assert_true(holds_with(3)); // despite the false one
}

static void every_byte_counts(void **state) {
    sign(0, 0);
    sign(1, 1);
    for (uint8_t *at = (uint8_t *)&proof; at < (uint8_t *)&proof.signatures[2]; at++) {
        *at ^= 1;
        assert_false(holds_with(2));
        *at ^= 1;
    }
    assert_true(holds_with(2));
}

SUITE(bft_proof) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_node_proves_nothing),
        cmocka_unit_test(every_byte_counts),
    };
    char error[256];
    for (uint16_t id = 40; id > 0; id -= 10)
        if (!authority_add_voter(&voters, id, error)) return 1;
    return cmocka_run_group_tests_name("bft_proof", tests, NULL, NULL);
}
