// Quotas contain an identity, and an identity can always give up what it has.
#include "harness.h"
#include "machine/state/state.h"
#include "suite.h"

#define OK(reply)   assert_int_equal((reply).status, WIRE_OK)
#define ALL_OF_DATA (WIRE_MAY_READ | WIRE_MAY_WRITE | WIRE_MAY_LOCK)
#define KEPT_NS     (61 * SECOND) // longer than a forgotten decision, a lock-delay or an idle session

static const struct machine_limits roomy = {
    .sessions = 64, .leases = 16, .locks = 16, .claims = 32, .keys = 2048, .pieces = 256};
static const uint64_t no_quotas[WIRE_QUOTAS];
static const uint8_t filler[WIRE_VALUE_MAX];

static struct lab *lab;
static struct client admin, greedy, other;

static struct machine_reply as(struct client *client, struct ask ask) {
    return client_do(lab, client, ask);
}

// Identities have names of one letter, and a role of the same name without a prefix.
static void allow(const char *name, uint8_t permissions) {
    const struct wire_rule rule = {permissions};
    OK(as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = name,
                               .value = &rule, .value_length = permissions ? sizeof rule : 0}));
}

static uint32_t limit(const char *name, const uint64_t quotas[WIRE_QUOTAS]) {
    uint8_t value[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, (uint8_t)*name};
    memcpy(value, quotas, WIRE_QUOTA_BYTES_ALL);
    OK(as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = name,
                               .value = value, .value_length = sizeof value}));
    return machine_find_identity(lab->machine, name, 1).stamp;
}
#define LIMIT(quota, most) limit("g", (uint64_t[WIRE_QUOTAS]){[quota] = (most)})

static void begin(const struct machine_limits *limits, uint32_t level) {
    lab = lab_open(limits);
    lab_raise_to(lab, level, 0);
    admin = client_open_as(lab, WIRE_OWNER_ADMINISTRATOR);
    allow("g", ALL_OF_DATA);
    allow("o", ALL_OF_DATA);
    greedy = client_open_as(lab, limit("g", no_quotas));
    other = client_open_as(lab, limit("o", no_quotas));
}

static int set_up(void **state) {
    begin(&roomy, FEATURE_LEVEL_NEWEST);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

static uint64_t used(enum wire_quota quota) {
    return lab->machine->owners[wire_stamp_owner(greedy.stamp)].used[quota];
}

static void assert_over(struct machine_reply reply, enum wire_quota quota) {
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, WIRE_TABLE_QUOTA + quota);
}

static void pass(uint64_t ns) {
    struct wire_expiry leases[16];
    struct wire_wait_expiry waits[32];
    uint32_t count;
    lab_later(lab, ns);
    if ((count = due_leases(lab, leases, 16)) > 0) expire_leases(lab, leases, count);
    if ((count = due_waits(lab, waits, 32)) > 0) expire_waits(lab, waits, count);
}

static void decide_and_forget(struct client *client, const char *name) {
    OK(as(client, (struct ask){WIRE_OP_DECIDE, .name = name, .value = "v", .value_length = 1}));
    OK(as(client, (struct ask){WIRE_OP_FORGET, .name = name}));
}

static struct machine_reply open_session(uint32_t stamp) {
    return lab_apply(lab, &(struct ask){WIRE_OP_SESSION_OPEN, .token = lab->index, .stamp = stamp});
}

// ---------------------------------------------------------------- what counts

static void a_forgotten_decision_counts_while_it_is_kept(void **state) {
    LIMIT(WIRE_QUOTA_KEYS, 1);
    decide_and_forget(&greedy, "d");
    assert_over(put(lab, &greedy, "k", ""), WIRE_QUOTA_KEYS);
    lab_later(lab, KEPT_NS);
    decide_and_forget(&greedy, "e");
    assert_int_equal(as(&greedy, (struct ask){WIRE_OP_DECIDE, .name = "d"}).status, WIRE_COMPACTED);
    lab_later(lab, KEPT_NS);
    tick(lab);
    assert_int_equal(used(WIRE_QUOTA_KEYS) + used(WIRE_QUOTA_BYTES), 0);
}

static void old_long_names_give_way_behind_short_ones(void **state) {
    char name[WIRE_NAME_MAX + 1];
    for (int i = 0; i < 40 + 15; i++) {
        snprintf(name, sizeof name, "%0*d", i < 40 ? 2 : (int)WIRE_NAME_MAX, i);
        decide_and_forget(&greedy, name);
    }
    lab_later(lab, KEPT_NS);
    OK(as(&other, (struct ask){WIRE_OP_DECIDE, .name = "d", .value = filler, .value_length = 999}));
}

static void a_claim_counts_during_its_lock_delay(void **state) {
    LIMIT(WIRE_QUOTA_CLAIMS, 1);
    uint64_t lease =
        as(&greedy, (struct ask){WIRE_OP_LEASE_GRANT, .amount = 5000, .token = 1000}).token;
    must_hold(lab, &greedy, "a", lease);
    OK(revoke(lab, &greedy, lease));
    lease = grant(lab, &greedy, 5000);
    assert_over(acquire(lab, &greedy, "b", lease, 0), WIRE_QUOTA_CLAIMS);
    pass(SECOND);
    must_hold(lab, &greedy, "b", lease);
}

static void a_lock_delay_keeps_the_number_of_a_removed_identity(void **state) {
    uint64_t lease =
        as(&greedy, (struct ask){WIRE_OP_LEASE_GRANT, .amount = 5000, .token = 1000}).token;
    must_hold(lab, &greedy, "a", lease);
    OK(revoke(lab, &greedy, lease));
    OK(as(&admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REMOVE_IDENTITY, .name = "g"}));
    char name[8];
    const struct ask role = {WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = name};
    do snprintf(name, sizeof name, "r%u", (unsigned)lab->index);
    while (as(&admin, role).status == WIRE_OK);
    pass(SECOND);
    OK(as(&admin, role));
}

static void a_claim_under_a_lease_without_owner_counts(void **state) {
    struct client unsealed = client_open(lab);
    uint64_t lease = grant(lab, &unsealed, 5000);
    LIMIT(WIRE_QUOTA_CLAIMS, 1);
    must_hold(lab, &greedy, "a", lease);
    assert_over(acquire(lab, &greedy, "b", lease, 0), WIRE_QUOTA_CLAIMS);
}

static void notes_and_values_of_candidates_count(void **state) {
    LIMIT(WIRE_QUOTA_BYTES, 30);
    struct ask ask = {WIRE_OP_LEASE_GRANT, .amount = 5000, .value = filler, .value_length = 20};
    uint64_t lease = as(&greedy, ask).token;
    OK(as(&greedy, ask)); // without its note
    ask = (struct ask){WIRE_OP_CAMPAIGN, .name = "e", .lease = lease, .value = filler,
                       .value_length = 11};
    assert_over(as(&greedy, ask), WIRE_QUOTA_BYTES);
    ask.value_length = 10;
    uint64_t token = as(&greedy, ask).token;
    ask = (struct ask){WIRE_OP_PROCLAIM, .name = "e", .token = token, .value = filler,
                       .value_length = 11};
    assert_over(as(&greedy, ask), WIRE_QUOTA_BYTES);
    assert_int_equal(used(WIRE_QUOTA_BYTES), 30);
    OK(revoke(lab, &greedy, lease));
    assert_int_equal(used(WIRE_QUOTA_BYTES), 0);
}

// ---------------------------------------------------------------- rights

static void a_lease_needs_lock_or_write(void **state) {
    const struct ask ask = {WIRE_OP_LEASE_GRANT, .amount = 5000};
    allow("g", WIRE_MAY_READ | WIRE_MAY_FORCE | WIRE_MAY_MONITOR);
    assert_int_equal(as(&greedy, ask).status, WIRE_DENIED);
    allow("g", WIRE_MAY_WRITE);
    OK(as(&greedy, ask));
    allow("g", WIRE_MAY_LOCK);
    OK(as(&greedy, ask));
}

static void a_reader_gets_few_sessions(void **state) {
    grant(lab, &greedy, 5000);
    allow("g", WIRE_MAY_READ);
    while (open_session(greedy.stamp).status == WIRE_OK) continue;
    assert_int_equal(used(WIRE_QUOTA_SESSIONS), 16 + 1);
    OK(open_session(other.stamp));
}

static void an_identity_above_its_quota_gets_a_session_for_idle_ones(void **state) {
    for (int i = 0; i < 5; i++) OK(open_session(greedy.stamp));
    LIMIT(WIRE_QUOTA_SESSIONS, 2);
    lab_later(lab, KEPT_NS);
    OK(put(lab, &greedy, "k", ""));
    OK(open_session(greedy.stamp));
    OK(del(lab, &greedy, "k")); // the session in use has stayed
}

static void the_owner_gives_up_claims_without_a_role(void **state) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    uint64_t lease = grant(lab, &greedy, 5000), others = grant(lab, &other, 5000);
    uint64_t a = must_hold(lab, &greedy, "a", lease), b = must_hold(lab, &greedy, "b", lease);
    uint64_t foreign = must_hold(lab, &other, "c", others);
    uint64_t wait = must_queue(lab, &greedy, "c", lease, 1000);
    uint64_t led = as(&greedy, (struct ask){WIRE_OP_CAMPAIGN, .name = "e", .lease = lease}).token;
    allow("g", 0);
    assert_int_equal(acquire(lab, &greedy, "d", lease, 0).status, WIRE_DENIED);
    assert_int_equal(release(lab, &greedy, "c", foreign).detail, WIRE_MAY_LOCK);
    assert_int_equal(release(lab, &greedy, "free", foreign).detail, WIRE_MAY_LOCK); // tells no more
    struct ask ask = {WIRE_OP_CLAIM, .name = "c", .lease = lease, .token = wait,
                      .stamp = greedy.stamp};
    assert_int_equal(lab_query(lab, &ask, value, &(uint32_t){0}).status, WIRE_QUEUED);
    ask.op = WIRE_OP_CANCEL;
    OK(as(&greedy, ask));
    OK(release(lab, &greedy, "a", a));
    OK(as(&greedy, (struct ask){WIRE_OP_RELEASE, .name = "b", .token = b, .lease = lease}));
    OK(as(&greedy, (struct ask){WIRE_OP_RELEASE, WIRE_SPACE_ELECTION, .name = "e", .token = led}));
    assert_int_equal(used(WIRE_QUOTA_CLAIMS), 0);
    OK(revoke(lab, &greedy, lease));
}

static void level_7_keeps_its_rules(void **state) {
    begin(&roomy, FEATURE_WHOLE_QUOTAS - 1);
    LIMIT(WIRE_QUOTA_BYTES, 2);
    decide_and_forget(&greedy, "d");
    decide_and_forget(&greedy, "e");
    struct ask ask = {WIRE_OP_CAMPAIGN, .name = "e", .lease = grant(lab, &greedy, 5000),
                      .value = filler, .value_length = 9};
    OK(as(&greedy, ask));
    uint64_t token = must_hold(lab, &greedy, "a", ask.lease);
    allow("g", 0);
    assert_int_equal(release(lab, &greedy, "a", token).status, WIRE_DENIED);
    grant(lab, &greedy, 5000);
    for (int i = 0; i < 20; i++) OK(open_session(greedy.stamp));
}

static void names_of_owners_need_monitor(void **state) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    uint32_t bytes;
    const uint64_t leases[] = {grant(lab, &other, 5000), grant(lab, &greedy, 5000), 0,
                               grant(lab, &admin, 5000)};
    const struct ask ask = {WIRE_OP_LEASE_IDENTITIES, .value = leases,
                            .value_length = sizeof leases, .stamp = greedy.stamp};
    assert_int_equal(lab_query(lab, &ask, value, &bytes).total, 4);
    assert_int_equal(bytes, 5);
    assert_memory_equal(value, "\0g\0\0", bytes);
    allow("g", WIRE_MAY_ADMIN); // which includes it
    OK(lab_query(lab, &ask, value, &bytes));
    assert_memory_equal(value, "o\0g\0\0(administrator)", 21);
}

// ---------------------------------------------------------------- at random

#define SEEDS      12u
#define STEPS      5000u
#define REMEMBERED 4u
static const uint64_t quotas[WIRE_QUOTAS] = {3, 3, 5, 6, 1500};
// These quotas, and what the other clients need. Most pieces are for the results of transactions.
static const struct machine_limits tight = {.sessions = 3 + 3,
                                            .leases = 3 + 2,
                                            .locks = 5 + 1,
                                            .claims = 5 + 1,
                                            .keys = 6 + 1,
                                            .pieces = 2000};

static struct run {
    uint64_t random;
    uint64_t leases[REMEMBERED], unowned_lease;
    struct claimed {
        char name[WIRE_NAME_MAX + 1];
        uint64_t token, lease;
        uint8_t space;
    } claims[REMEMBERED];
    char name[WIRE_NAME_MAX + 1];
} run;

static uint32_t below(uint32_t end) {
    run.random = run.random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(run.random >> 33) % end;
}

static void random_txn(void) {
    struct {
        struct wire_txn txn;
        struct {
            struct wire_action action;
            char name[8];
        } parts[3];
    } txn = {{.thens = 3}};
    static const uint8_t ops[] = {WIRE_OP_GET, WIRE_OP_PUT, WIRE_OP_DELETE, WIRE_OP_ADD};
    for (uint32_t i = 0, first = below(8); i < 3; i++) {
        txn.parts[i].action = (struct wire_action){ops[below(4)], .name_length = 8};
        memcpy(txn.parts[i].name, "00000000", 8);
        txn.parts[i].name[7] += (char)((first + i) % 8);
    }
    as(&greedy, (struct ask){WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn});
}

static void random_key_command(struct ask ask) {
    static const uint16_t ops[] = {WIRE_OP_PUT, WIRE_OP_DELETE, WIRE_OP_DELETE, WIRE_OP_DELETE,
                                   WIRE_OP_DECIDE};
    ask.op = ops[below(5)];
    if (ask.op != WIRE_OP_PUT || below(2)) ask.lease = 0;
    if (ask.op == WIRE_OP_DELETE) ask.value_length = 0;
    if (ask.op == WIRE_OP_PUT && ask.lease != 0 && below(4) == 0) ask.mode = WIRE_PUT_SEQUENTIAL;
    if (ask.op == WIRE_OP_DECIDE)
        snprintf(run.name, sizeof run.name, "%0*u", (int)below(200), (unsigned)lab->index);
    struct machine_reply reply = as(&greedy, ask);
    if (ask.op == WIRE_OP_DELETE) assert_int_not_equal(reply.status, WIRE_FULL);
    if (ask.op == WIRE_OP_DECIDE && reply.status == WIRE_OK)
        OK(as(below(2) ? &greedy : &other, (struct ask){WIRE_OP_FORGET, .name = ask.name}));
}

static void random_claim(struct ask ask, struct claimed *claimed) {
    static const char two_locks[] = "\0\10\0\0"
                                    "00000001\0\10\0\0"
                                    "00000002";
    static const uint16_t ops[] = {WIRE_OP_LOCK_ACQUIRE, WIRE_OP_CAMPAIGN, WIRE_OP_ACQUIRE_ALL};
    ask.op = ops[below(3)];
    ask.amount = below(2) * 30000;
    if (run.unowned_lease != 0 && below(8) == 0) ask.lease = run.unowned_lease, ask.amount = 1;
    if (ask.op == WIRE_OP_LOCK_ACQUIRE) ask.value_length = 0;
    if (ask.op == WIRE_OP_ACQUIRE_ALL)
        ask.name = NULL, ask.value = two_locks, ask.value_length = sizeof two_locks - 1;
    struct machine_reply reply = as(&greedy, ask);
    if (reply.status > WIRE_QUEUED) return;
    *claimed = (struct claimed){
        .token = reply.token, .lease = ask.lease, .space = ask.op == WIRE_OP_CAMPAIGN};
    strcpy(claimed->name, ask.name != NULL ? run.name : "00000001");
}

static void random_end_of_claim(struct ask ask, const struct claimed *claimed) {
    if (claimed->token == 0) return;
    as(&greedy, (struct ask){WIRE_OP_PROCLAIM, .name = claimed->name, .token = claimed->token,
                             .value = filler, .value_length = ask.value_length});
    ask = (struct ask){below(2) ? WIRE_OP_RELEASE : WIRE_OP_CANCEL, claimed->space,
                       .name = claimed->name, .token = claimed->token, .lease = claimed->lease};
    assert_int_not_equal(as(&greedy, ask).status, WIRE_FULL);
    if (below(20) == 0)
        as(&admin, (struct ask){WIRE_OP_FORCE_RELEASE, claimed->space, .name = claimed->name});
}

static void random_lease_command(uint64_t *lease) {
    struct ask ask = {WIRE_OP_LEASE_KEEPALIVE, .lease = *lease, .value = filler,
                      .value_length = below(WIRE_NOTE_MAX)};
    if (below(2) && as(&greedy, ask).status == WIRE_OK) return;
    assert_int_not_equal(revoke(lab, &greedy, *lease).status, WIRE_FULL);
    ask.op = WIRE_OP_LEASE_GRANT, ask.lease = 0;
    ask.amount = 1000 + below(20000), ask.token = below(2) * below(WIRE_DELAY_MS_MAX);
    struct machine_reply reply = as(&greedy, ask);
    if (reply.status == WIRE_OK) *lease = reply.token;
}

static void random_session(void) {
    struct machine_reply reply = open_session(greedy.stamp);
    if (reply.status != WIRE_OK) return;
    if (below(2)) as(&greedy, (struct ask){WIRE_OP_SESSION_CLOSE});
    greedy.session = reply.token;
}

static void random_step(void) {
    uint64_t *lease = &run.leases[below(REMEMBERED)];
    snprintf(run.name, sizeof run.name, "%0*u", below(4) ? 8 : 200, below(8));
    const struct ask ask = {.name = run.name,
                            .lease = *lease,
                            .value = filler,
                            .value_length = below(below(4) ? 100 : WIRE_VALUE_MAX)};
    uint32_t kind = below(20);
    if (kind < 7)
        random_key_command(ask);
    else if (kind < 9)
        random_txn();
    else if (kind < 12)
        random_claim(ask, &run.claims[below(REMEMBERED)]);
    else if (kind < 15)
        random_end_of_claim(ask, &run.claims[below(REMEMBERED)]);
    else if (kind < 18)
        random_lease_command(lease);
    else if (kind < 19)
        random_session();
    else
        pass(below(8) ? below(1000) * MS : below(40) * SECOND);
}

// It leaves one key, which the greedy identity may overwrite.
static void the_other_identity_works(uint64_t *decided_ns) {
    const struct ask big = {WIRE_OP_PUT, .name = "00000000", .value = filler, .value_length = 1000};
    uint64_t lease = grant(lab, &other, 5000);
    must_hold(lab, &other, "other", lease);
    OK(revoke(lab, &other, lease));
    OK(as(&other, big));
    if (lab->time_ns < *decided_ns + 5 * SECOND) return; // or it would fill the room itself
    *decided_ns = lab->time_ns;
    snprintf(run.name, sizeof run.name, "other/%u", (unsigned)lab->index);
    decide_and_forget(&other, run.name);
}

#define EACH_SLOT(table, slot)                                                                     \
    for (uint32_t slot = 1; slot <= m->pools[table].high; slot++)                                  \
        if (pool_is_live(&m->pools[table], slot))

static void recount(const struct machine *m, uint32_t owner, uint64_t sums[WIRE_QUOTAS_COUNTED]) {
    uint64_t texts = 0;
    EACH_SLOT(TABLE_SESSION, slot) sums[WIRE_QUOTA_SESSIONS] += session_at(m, slot)->owner == owner;
    EACH_SLOT(TABLE_LEASE, slot) {
        if (lease_at(m, slot)->owner != owner) continue;
        sums[WIRE_QUOTA_LEASES]++;
        texts += lease_at(m, slot)->note_length;
    }
    EACH_SLOT(TABLE_CLAIM, slot) {
        const struct claim *claim = claim_at(m, slot);
        if (claim->owner != owner &&
            (claim->lease == 0 || lease_at(m, claim->lease)->owner != owner))
            continue;
        sums[WIRE_QUOTA_CLAIMS]++;
        texts += claim->value_length;
    }
    EACH_SLOT(TABLE_KEY, slot) {
        if (key_at(m, slot)->owner != owner) continue;
        sums[WIRE_QUOTA_KEYS]++;
        sums[WIRE_QUOTA_BYTES] += key_at(m, slot)->label.length + key_at(m, slot)->value_length;
    }
    if (machine_has(m, FEATURE_WHOLE_QUOTAS)) sums[WIRE_QUOTA_BYTES] += texts;
}

static void assert_counts(const struct client *client) {
    uint64_t sums[WIRE_QUOTAS_COUNTED] = {0};
    uint32_t owner = wire_stamp_owner(client->stamp);
    recount(lab->machine, owner, sums);
    assert_memory_equal(sums, lab->machine->owners[owner].used, sizeof sums);
}

// The old copy must have come to the same state. The digest includes what each identity uses.
static struct lab *restore_again(struct lab *copy) {
    if (copy != NULL) {
        while (machine_applied(copy->machine) < lab->index) lab_follow(copy, lab);
        assert_equal_machines(lab, copy);
        lab_close(copy);
    }
    struct stream stream = stream_of(lab);
    copy = lab_restored(&tight, &stream);
    assert_equal_machines(lab, copy);
    stream_free(&stream);
    return copy;
}

static void run_seed(uint64_t seed) {
    run = (struct run){seed, {1, 1, 1, 1}};
    begin(&tight, FEATURE_WHOLE_QUOTAS - 1);
    limit("g", quotas);
    struct client unsealed = client_open(lab);
    struct lab *copy = NULL;
    uint64_t contained_ns = UINT64_MAX, decided_ns = 0, before[WIRE_QUOTAS_COUNTED];
    for (uint32_t step = 0, rise = seed % 2 * below(STEPS / 2); step < STEPS; step++) {
        if (step == rise) {
            lab_raise(lab, 0);
            run.unowned_lease = grant(lab, &unsealed, WIRE_TTL_MS_MAX);
            contained_ns = lab->time_ns + (rise != 0 ? KEPT_NS : 0);
        }
        for (uint32_t i = 0; i < WIRE_QUOTAS_COUNTED; i++) before[i] = used(i);
        random_step();
        for (uint32_t i = 0; i < WIRE_QUOTAS_COUNTED; i++)
            assert_true(used(i) <= max_u64(quotas[i], before[i]));
        if (lab->time_ns >= contained_ns && below(4) == 0) the_other_identity_works(&decided_ns);
        assert_counts(&greedy);
        assert_counts(&other);
        if (step % 250 == 0) copy = restore_again(copy);
    }
    lab_close(copy);
    lab_close(lab);
}

static void another_identity_always_has_room(void **state) {
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %u\n", (unsigned)seed);
        run_seed(seed);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(machine_quota) {
    const struct CMUnitTest tests[] = {
        TEST(a_forgotten_decision_counts_while_it_is_kept),
        TEST(old_long_names_give_way_behind_short_ones),
        TEST(a_claim_counts_during_its_lock_delay),
        TEST(a_lock_delay_keeps_the_number_of_a_removed_identity),
        TEST(a_claim_under_a_lease_without_owner_counts),
        TEST(notes_and_values_of_candidates_count),
        TEST(a_lease_needs_lock_or_write),
        TEST(a_reader_gets_few_sessions),
        TEST(an_identity_above_its_quota_gets_a_session_for_idle_ones),
        TEST(the_owner_gives_up_claims_without_a_role),
        cmocka_unit_test_teardown(level_7_keeps_its_rules, tear_down),
        TEST(names_of_owners_need_monitor),
        cmocka_unit_test(another_identity_always_has_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
