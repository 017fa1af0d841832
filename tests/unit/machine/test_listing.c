// Pages of long lists of holders and waiters: they are right and cheap while the list changes.
#include "conclave_random.h"
#include "harness.h"
#include "machine/locks/locks.h"
#include "suite.h"

#define CLAIMS  1000u
#define READERS 3u

enum kind { QUEUE, RANKED_QUEUE, HOLDERS };

static struct lab *lab;
static struct client client;
static uint64_t leases[CLAIMS], seed;

static void join(enum kind kind, uint32_t number) {
    struct ask ask = {WIRE_OP_LOCK_ACQUIRE, kind == HOLDERS ? WIRE_MODE_SHARED : 0, .name = "x",
                      .lease = leases[number] = grant(lab, &client, 3600000),
                      .amount = WIRE_WAIT_FOREVER};
    if (kind == RANKED_QUEUE) {
        ask.op = WIRE_OP_CAMPAIGN;
        ask.mode = WIRE_POLICY_PRIORITY;
        ask.token = random_next(&seed) % 5;
    }
    assert_in_range(client_do(lab, &client, ask).status, WIRE_OK, WIRE_QUEUED);
}

// Compares the page with the list itself. Returns its length, and adds its work to *work.
static uint32_t check_page(enum kind kind, uint32_t skip, uint64_t *work) {
    const struct machine *m = lab->machine;
    uint8_t space = kind == RANKED_QUEUE ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK;
    const struct ask ask = {kind == HOLDERS ? WIRE_OP_HOLDERS : WIRE_OP_QUEUE, space, .name = "x",
                            .amount = skip};
    struct wire_claim page[CLAIMS_PER_PAGE + 1];
    uint32_t bytes, listed = 0;
    *work -= machine_work(m);
    assert_int_equal(lab_query(lab, &ask, page, &bytes).status, WIRE_OK);
    *work += machine_work(m);
    const struct lock *lock = lock_at(m, lock_find(m, space, "x", 1));
    uint32_t slot = kind == HOLDERS ? lock->first_holder : lock->first_waiter;
    for (uint32_t i = 0; slot != 0 && listed < CLAIMS_PER_PAGE; slot = claim_at(m, slot)->next, i++)
        if (i >= skip) assert_int_equal(page[listed++].claim, claim_at(m, slot)->id);
    assert_int_equal(bytes, listed * sizeof *page);
    return listed;
}

static void list_while_it_changes(enum kind kind) {
    static const struct machine_limits limits = {
        .sessions = 8, .leases = CLAIMS, .locks = 8, .claims = CLAIMS, .keys = 8, .pieces = 1024};
    uint32_t skips[READERS] = {0, 300, 600}, count = CLAIMS;
    uint64_t work = 0;
    seed = 1;
    lab = lab_open(&limits);
    lab_raise(lab, 0);
    client = client_open(lab);
    for (uint32_t i = 0; i < CLAIMS; i++) join(kind, i);
    for (uint32_t pages = 0; count > 2; pages++) {
        uint32_t *skip = &skips[pages % READERS], listed = check_page(kind, *skip, &work);
        uint32_t leaves = (uint32_t)(random_next(&seed) % count);
        *skip = listed > 0 ? *skip + listed : 0;
        assert_int_equal(revoke(lab, &client, leases[leaves]).status, WIRE_OK);
        if (pages < CLAIMS)
            join(kind, leaves);
        else
            leases[leaves] = leases[--count];
        // From the beginning of the list, each page would cost 30 on average.
        if (pages == CLAIMS) assert_in_range(work, 1, CLAIMS);
    }
    lab_close(lab);
}

static void a_queue_is_listed_in_linear_time(void **state) {
    list_while_it_changes(QUEUE);
}

static void so_are_candidates_with_priorities(void **state) {
    list_while_it_changes(RANKED_QUEUE);
}

static void so_are_holders(void **state) {
    list_while_it_changes(HOLDERS);
}

SUITE(machine_listing) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_queue_is_listed_in_linear_time),
        cmocka_unit_test(so_are_candidates_with_priorities),
        cmocka_unit_test(so_are_holders),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
