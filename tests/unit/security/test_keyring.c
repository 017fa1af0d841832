// The keys of tickets: who gets them, when they end, and what a disk tells about them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "keyring.h"
#include "members.h"
#include "parties.h"
#include "suite.h"

#define NODES       4u
#define CLUSTER_UID 9u

static struct keyring rings[NODES + 1];
static struct keyring_file files[NODES + 1];
static struct keyring_roster roster;
static struct cipher_random chance;
static uint64_t now_s;

static void tend(uint16_t node) {
    (void)keyring_tend(&rings[node], &chance, now_s);
    (void)keyring_save(&rings[node], &chance, &files[node]);
}

static bool start(uint16_t node, uint64_t cluster_uid) {
    keyring_begin(&rings[node], (struct keyring_place){PARTIES_CLUSTER, 0, node}, parties_cipher(),
                  &chance);
    bool loaded = keyring_load(&rings[node], &files[node], cluster_uid, now_s);
    tend(node);
    return loaded;
}

static void tell(uint16_t node) {
    (void)keyring_set_roster(&rings[node], &roster, now_s);
    tend(node);
}

static enum keyring_taken call(uint16_t from, uint16_t to) {
    struct keyring_offer offer;
    keyring_make_offer(&rings[to], from, &offer);
    enum keyring_taken taken = keyring_take_offer(&rings[from], to, &offer, now_s);
    tend(from);
    return taken;
}

static void call_all(uint16_t nodes) {
    for (uint16_t from = 1; from <= nodes; from++)
        for (uint16_t to = 1; to <= nodes; to++)
            if (from != to) (void)call(from, to);
}

static struct ticket_key key_of(uint16_t node) {
    return keyring_sealing_key(&rings[node], TICKET_FOR_CLIENTS, now_s);
}

static enum ticket_standing standing(uint16_t node, struct ticket_key key) {
    static struct ticket_keys keys;
    keys.count = keyring_list(&rings[node], keys.list);
    return ticket_evaluate(&keys, (struct ticket_origin){key.id, .version = TICKET_VERSION}, now_s);
}

static void remove_last(void) {
    members_drop(&roster.members, roster.members.list[roster.members.count - 1].id);
    roster.members.version++;
}

static int set_up(void **state) {
    now_s = 1000000;
    roster = (struct keyring_roster){CLUSTER_UID, {.version = 1, .count = NODES}};
    memset(files, 0, sizeof files);
    for (uint16_t node = 1; node <= NODES; node++)
        roster.members.list[node - 1] =
            (struct wire_member){.id = node, .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
    for (uint16_t node = 1; node <= NODES; node++) {
        (void)start(node, 0);
        tell(node);
    }
    call_all(NODES);
    return 0;
}

// Nodes call each other once an hour.
static void keys_change_and_each_ticket_lasts_its_time(void **state) {
    struct ticket_key used[100];
    uint32_t changes = 0;
    for (uint32_t hour = 0; hour < 100; hour++, now_s += 3600) {
        for (uint16_t node = 1; node <= NODES; node++) tend(node);
        used[hour] = key_of(1);
        changes += hour > 0 && memcmp(used[hour].bytes, used[hour - 1].bytes, 16) != 0;
        for (uint32_t age = 0; age <= hour; age++)
            if (age <= 12 || age > 19)
                assert_int_equal(standing(2, used[hour - age]),
                                 age <= 12 ? TICKET_GOOD : TICKET_VOID);
        call_all(NODES);
    }
    assert_int_equal(changes, 99 / 6);
}

static void a_removal_withdraws_every_key_that_the_node_had(void **state) {
    const struct ticket_key old[] = {key_of(1), key_of(2), key_of(3), key_of(4)};
    remove_last();
    tell(1);
    assert_int_equal(call(4, 1), KEYRING_TAKEN_REMOVED);
    assert_int_equal(standing(4, key_of(1)), TICKET_VOID);
    assert_int_equal(call(2, 1), KEYRING_TAKEN_ALL); // 2 does not know yet, and passes nothing on
    assert_int_equal(call(4, 2), KEYRING_TAKEN_ALL);
    assert_int_equal(standing(4, key_of(1)), TICKET_VOID);
    for (uint32_t i = 0; i < NODES; i++) assert_int_equal(standing(1, old[i]), TICKET_ENDING);
    now_s += KEYRING_GRACE_S;
    tend(1);
    assert_int_equal(call(1, 2), KEYRING_TAKEN_EARLY);
    assert_int_equal(call(1, 4), KEYRING_TAKEN_EARLY);
    for (uint32_t i = 0; i < NODES; i++) assert_int_equal(standing(1, old[i]), TICKET_VOID);
    tell(2);
    assert_int_equal(call(1, 2), KEYRING_TAKEN_ALL);
    assert_int_equal(standing(1, key_of(2)), TICKET_GOOD);
}

static void a_member_cannot_make_a_key_that_outlasts_its_removal(void **state) {
    struct keyring_offer offer;
    keyring_make_offer(&rings[4], 1, &offer);
    offer.keys[0].id ^= 1;
    offer.keys[0].removals = UINT16_MAX;
    (void)keyring_take_offer(&rings[1], 4, &offer, now_s);
    remove_last();
    tell(1);
    assert_int_equal(standing(1, (struct ticket_key){offer.keys[0].id}), TICKET_ENDING);
}

static void only_members_that_have_run_get_keys(void **state) {
    struct keyring_offer offer, nothing = {CLUSTER_UID, KEYRING_STRANGER};
    keyring_make_offer(&rings[1], NODES + 1, &offer);
    assert_memory_equal(&offer, &nothing, sizeof offer);
    roster.members.list[roster.members.count++] =
        (struct wire_member){.id = NODES + 1, .flags = WIRE_MEMBER_UNHEARD};
    tell(1);
    keyring_make_offer(&rings[1], NODES + 1, &offer);
    assert_memory_equal(&offer, &nothing, sizeof offer);
}

static void tickets_survive_restarts_of_all_nodes(void **state) {
    const struct ticket_key old[] = {key_of(1), key_of(2), key_of(3), key_of(4)};
    for (uint32_t round = 0; round < 3; round++) {
        for (uint16_t node = 1; node <= NODES; node++) assert_true(start(node, CLUSTER_UID));
        assert_true(start(1, CLUSTER_UID)); // again, before it has met another node
        assert_int_equal(standing(1, old[0]), TICKET_VOID);
        assert_int_equal(call(1, 2), KEYRING_TAKEN_ALL);
        for (uint32_t i = 0; i < NODES; i++) assert_int_equal(standing(1, old[i]), TICKET_GOOD);
        call_all(NODES);
    }
}

// The others restart too, and have not applied the removal again yet.
static void the_file_of_a_removed_node_gives_no_key(void **state) {
    const struct keyring_roster before = roster;
    const struct ticket_key old = key_of(4);
    assert_null(memmem(&files[4], sizeof files[4], old.bytes, sizeof old.bytes));
    remove_last();
    for (uint16_t node = 1; node < NODES; node++) tell(node);
    assert_true(start(4, CLUSTER_UID));
    for (uint16_t node = 1; node < NODES; node++) {
        assert_true(start(node, CLUSTER_UID));
        assert_false(keyring_set_roster(&rings[node], &before, now_s));
        assert_int_equal(call(4, node), KEYRING_TAKEN_REMOVED);
    }
    assert_true(rings[4].locked);
    assert_int_equal(standing(4, old), TICKET_VOID);
}

static void a_node_that_learns_of_its_removal_keeps_no_key_on_disk(void **state) {
    remove_last();
    tell(4);
    (void)call(4, 1);
    assert_int_equal(files[4].slots[0].node, 0);
}

// The table that node 3 makes has as many removals as the one in its ring, and the same version.
static void a_made_table_brings_no_removed_node_back(void **state) {
    struct keyring_roster made = roster;
    members_drop(&made.members, 3);
    made.members.version++;
    remove_last();
    tell(3);
    const struct ticket_key old = key_of(3);
    assert_true(keyring_set_roster(&rings[3], &made, now_s));
    assert_true(members_have_retired(&rings[3].roster.members, NODES));
    assert_int_equal(standing(3, old), TICKET_ENDING);
}

// Node 3 has lost its log, so it makes the table of its removal from the first one.
static void a_node_learns_of_its_removal_from_an_older_table(void **state) {
    struct keyring_roster made = roster;
    members_drop(&made.members, 3);
    remove_last();
    tell(1);
    tell(3);
    assert_true(start(3, CLUSTER_UID));
    assert_int_equal(call(3, 1), KEYRING_TAKEN_ALL);
    const struct ticket_key old = key_of(3);
    assert_false(keyring_set_roster(&rings[3], &(struct keyring_roster){CLUSTER_UID}, now_s));
    assert_true(keyring_set_roster(&rings[3], &made, now_s));
    tend(3);
    assert_int_equal(standing(3, old), TICKET_ENDING);
    assert_int_not_equal(key_of(3).id, old.id);
    assert_int_equal(files[3].slots[0].node, 0);
    assert_int_equal(call(4, 3), KEYRING_TAKEN_REMOVED); // it has not forgotten that removal
    assert_false(keyring_set_roster(&rings[3], &made, now_s));
}

static void the_only_voter_opens_its_file_alone(void **state) {
    while (roster.members.count > 1) remove_last();
    tell(1);
    const struct ticket_key key = key_of(1);
    assert_true(start(1, CLUSTER_UID));
    assert_int_equal(standing(1, key), TICKET_GOOD);
}

// A recovered cluster may have a node again that the old one had removed.
static void another_cluster_uid_has_nothing_to_do_with_this_one(void **state) {
    remove_last();
    tell(1);
    assert_false(start(4, CLUSTER_UID + 1));
    assert_true(keyring_set_roster(&rings[4], &(struct keyring_roster){CLUSTER_UID + 1}, now_s));
    assert_int_equal(call(4, 1), KEYRING_TAKEN_EARLY);
    files[2].removal_s ^= 1;
    assert_false(start(2, CLUSTER_UID));
}

static void a_clock_that_jumps_leaves_a_key_to_seal_with(void **state) {
    const int64_t jumps[] = {500000, -500000, -10, -7200, 30000, -30000, 1, 1, 1, 1, 1, 1};
    for (size_t i = 0; i < 10 * sizeof jumps / sizeof *jumps; i++) {
        now_s += (uint64_t)jumps[i % (sizeof jumps / sizeof *jumps)];
        tend(1);
        assert_int_equal(standing(1, key_of(1)), TICKET_GOOD);
    }
}

// A node that starts gives tickets before it has its own ring. They must not look like those of a
// stranger later.
static void temporary_keys_are_marked_like_those_for_nodes(void **state) {
    assert_true(key_of(1).id >= TICKET_NODE_KEY_IDS);
    rings[1].is_temporary = true;
    now_s += 100 * KEYRING_PERIOD_S;
    tend(1);
    assert_in_range(key_of(1).id, 1, TICKET_NODE_KEY_IDS - 1);
    assert_int_equal(standing(1, key_of(1)), TICKET_GOOD);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)
SUITE(security_keyring) {
    const struct CMUnitTest tests[] = {
        TEST(keys_change_and_each_ticket_lasts_its_time),
        TEST(a_removal_withdraws_every_key_that_the_node_had),
        TEST(a_member_cannot_make_a_key_that_outlasts_its_removal),
        TEST(only_members_that_have_run_get_keys),
        TEST(tickets_survive_restarts_of_all_nodes),
        TEST(the_file_of_a_removed_node_gives_no_key),
        TEST(a_node_that_learns_of_its_removal_keeps_no_key_on_disk),
        TEST(a_made_table_brings_no_removed_node_back),
        TEST(a_node_learns_of_its_removal_from_an_older_table),
        TEST(the_only_voter_opens_its_file_alone),
        TEST(another_cluster_uid_has_nothing_to_do_with_this_one),
        TEST(a_clock_that_jumps_leaves_a_key_to_seal_with),
        TEST(temporary_keys_are_marked_like_those_for_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
