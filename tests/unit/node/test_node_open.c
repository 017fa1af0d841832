// A node that can't open says why, and returns all memory that it has allocated.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "disk_memory.h"
#include "node.h"
#include "port/port.h"
#include "suite.h"

#define MS 1000000ull

static struct {
    struct node_allocator allocator;
    uint32_t allocated; // blocks that the node has at the moment
    uint32_t remaining; // blocks that it can still allocate
} memory;

static void *allocate(struct node_allocator *allocator, size_t bytes) {
    (void)allocator;
    if (memory.remaining == 0) return NULL;
    memory.remaining--;
    memory.allocated++;
    void *block = aligned_alloc(4096, bytes);
    assert_non_null(block);
    return memset(block, 0, bytes);
}

static void take_back(struct node_allocator *allocator, void *block) {
    (void)allocator;
    memory.allocated--;
    free(block);
}

// Opens a node that can allocate this number of blocks, and closes it. False: it did not open.
static bool opens(uint32_t blocks, uint64_t heartbeat_ns, char error[256]) {
    static const struct port_ops ops;
    static struct port port = {&ops};
    struct disk *disk = disk_memory_create();
    memory.allocator = (struct node_allocator){allocate, take_back};
    memory.remaining = blocks;
    struct node_options options = {
        .cluster = 1,
        .id = 1,
        .node_count = 1,
        .nodes = {{.id = 1, .endpoint = 1}},
        .election_ns = 100 * MS,
        .heartbeat_ns = heartbeat_ns,
        .log_entries = 256,
        .log_bytes = 1u << 17,
        .window_entries = 64,
        .limits = {.sessions = 8, .leases = 8, .locks = 8, .claims = 8, .keys = 8, .pieces = 64},
        .segment_bytes = 1u << 20,
        .segment_count = 3,
        .snapshot_percent = 40,
        .seed = 1,
        .port = &port,
        .disk = disk,
        .allocator = &memory.allocator};
    struct node *node = node_open(&options, MS, error);
    if (node != NULL) node_close(node);
    disk_memory_destroy(disk);
    assert_int_equal(memory.allocated, 0);
    return node != NULL;
}

static void too_little_memory_is_reported(void **state) {
    (void)state;
    uint32_t blocks = 0;
    for (char error[256] = ""; !opens(blocks, 20 * MS, error); blocks++) {
        assert_non_null(strstr(error, "not enough memory for this node's tables"));
        error[0] = 0;
    }
    assert_in_range(blocks, 10, 40); // each table was missing once
}

static void wrong_raft_settings_are_reported(void **state) {
    (void)state;
    char error[256] = "";
    assert_false(opens(100, 90 * MS, error));
    assert_non_null(strstr(error, "heartbeat at most a third of election"));
}

SUITE(node_open) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(too_little_memory_is_reported),
        cmocka_unit_test(wrong_raft_settings_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
