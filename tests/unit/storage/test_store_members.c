// The file `members`: it distinguishes a first start from a lost vote, and reveals a changed list
// of nodes.
#include "crash_fixture.h"
#include "suite.h"

static void rot_to_nothing(uint32_t file, uint32_t copy) {
    memset(disk_memory_file(f.disk, file, 0) + copy * 4096, 0, 4096);
}

static void rot(uint32_t file, uint32_t copy) {
    disk_memory_file(f.disk, file, 0)[copy * 4096 + 20] ^= 4;
}

static int start(uint16_t count, const uint16_t *nodes, bool memory,
                 char error[STORE_ERROR_BYTES]) {
    struct store_options o = options;
    o.disk = f.disk;
    o.memory = memory;
    o.node_count = count;
    memcpy(o.nodes, nodes, count * sizeof *nodes);
    disk_memory_crash(f.disk);
    memset(f.memory, 0, store_bytes(&o));
    return store_open(f.memory, &o, &f.store, &f.found, error);
}

// A vote, and no entry yet; or durability in memory, where there never is one. Both copies of it
// are lost, in any way: the node must not think that it has never voted.
static void test_a_lost_vote_is_no_first_start(void **state) {
    (void)state;
    static void (*const ways[])(uint32_t, uint32_t) = {rot, rot_to_nothing};
    for (uint32_t way = 0; way < 8; way++) {
        teardown(NULL);
        setup(NULL);
        bool memory = way >> 2 & 1;
        char error[STORE_ERROR_BYTES] = "";
        assert_int_equal(try_boot(error, memory), 0);
        hard_state(3, 2, false);
        ways[way & 1](STORE_FILE_HARD, 0);
        ways[way >> 1 & 1](STORE_FILE_HARD, 1);
        for (uint32_t again = 0; again < 2; again++) {
            assert_int_equal(try_boot(error, memory), 0);
            assert_int_equal(f.found.condition, STORE_LOST);
        }
    }
}

// The power fails during any blocking write of the first start, and tears it in any way. The next
// start is a first start again, or finds a complete one.
static void test_a_first_start_may_be_cut_short(void **state) {
    (void)state;
    char error[STORE_ERROR_BYTES] = "";
    for (uint32_t writes = 0; writes < 4; writes++) {
        for (uint32_t kept = 0; kept < 2; kept++) {
            disk_memory_erase(f.disk);
            disk_memory_cut_power(f.disk, writes, kept ? 0xff : 0);
            assert_int_not_equal(try_boot(error, false), 0);
            disk_memory_cut_power(f.disk, UINT32_MAX, 0);
            boot();
            assert_false(f.found.existed);
            assert_false(f.found.damaged);
        }
    }
}

// One node with data and two empty ones would begin again from nothing.
static void test_other_nodes_are_refused(void **state) {
    (void)state;
    static const uint16_t three[] = {1, 2, 3}, shuffled[] = {3, 1, 2}, other[] = {1, 2, 4};
    char error[STORE_ERROR_BYTES] = "";
    disk_memory_erase(f.disk);
    assert_int_equal(start(1, three, false, error), 0);
    assert_int_equal(start(3, three, false, error), -EINVAL);
    assert_non_null(strstr(error, "has the ids 1 2 3, but"));
    assert_non_null(strstr(error, "a cluster with the ids 1."));
    assert_int_equal(start(1, three, false, error), 0); // the refusal has changed nothing
    disk_memory_erase(f.disk);
    assert_int_equal(start(3, three, true, error), 0);
    assert_int_equal(start(3, shuffled, true, error), 0);
    assert_int_equal(start(3, other, true, error), -EINVAL);
    assert_int_equal(start(2, three, true, error), -EINVAL);
}

// One intact copy is enough, and the start repairs the other.
static void test_either_copy_tells(void **state) {
    (void)state;
    static const uint16_t three[] = {1, 2, 3};
    char error[STORE_ERROR_BYTES] = "";
    disk_memory_erase(f.disk);
    assert_int_equal(start(3, three, false, error), 0);
    for (uint32_t copy = 0; copy < 4; copy++) {
        rot(STORE_FILE_MEMBERS, copy % 2);
        assert_int_equal(start(2, three, false, error), -EINVAL);
        assert_int_equal(start(3, three, false, error), 0);
    }
}

// A directory from before this file existed, or one that has lost it.
static void test_a_directory_without_members_gets_them(void **state) {
    (void)state;
    static const uint16_t three[] = {1, 2, 3};
    char error[STORE_ERROR_BYTES] = "";
    hard_state(3, 1, false);
    append(1, 2, 100, 1);
    rot_to_nothing(STORE_FILE_MEMBERS, 0);
    rot_to_nothing(STORE_FILE_MEMBERS, 1);
    assert_int_equal(start(3, three, false, error), 0);
    assert_int_equal(f.found.term, 3);
    assert_int_equal(f.found.entries, 2);
    assert_int_equal(start(1, three, false, error), -EINVAL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(store_members) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_lost_vote_is_no_first_start),
        TEST(test_a_first_start_may_be_cut_short),
        TEST(test_other_nodes_are_refused),
        TEST(test_either_copy_tells),
        TEST(test_a_directory_without_members_gets_them),
    };
    return cmocka_run_group_tests_name("store_members", tests, NULL, NULL);
}
