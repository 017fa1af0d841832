// Compares the sorted tree with a sorted array. The names use few different bytes, so most have the
// same beginning, and some form chains in which each name begins with the previous one.
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "containers/tree.h"
#include "suite.h"

#define ITEMS 400u

struct name {
    uint8_t bytes[255];
    uint32_t length; // 0: this slot is free
};
static struct name names[ITEMS + 1];
static uint32_t sorted[ITEMS], count; // slots
static struct tree tree;
static void *memory;
static uint64_t state_of_chance;

static uint32_t draw(uint32_t below) {
    state_of_chance = state_of_chance * 6364136223846793005ull + 1442695040888963407ull;
    return (uint32_t)((state_of_chance >> 33) % below);
}

static int setup(void **state) {
    (void)state;
    memory = calloc(1, tree_bytes(ITEMS));
    uint8_t *at = memory;
    tree_create(&tree, ITEMS, &at);
    assert_true(at == (uint8_t *)memory + tree_bytes(ITEMS));
    memset(names, 0, sizeof names);
    count = 0;
    return 0;
}
static int teardown(void **state) {
    (void)state;
    free(memory);
    return 0;
}

static int compare(const struct name *a, const struct name *b) {
    uint32_t shorter = a->length < b->length ? a->length : b->length;
    int order = memcmp(a->bytes, b->bytes, shorter);
    return order != 0 ? order : (int)a->length - (int)b->length;
}

// The number of names before this one. *there: it is the next one.
static uint32_t rank(const struct name *name, int *there) {
    uint32_t at = 0;
    while (at < count && compare(&names[sorted[at]], name) < 0) at++;
    *there = at < count && compare(&names[sorted[at]], name) == 0;
    return at;
}

static uint32_t place_of(const struct name *name) {
    const struct name *near = &names[tree_nearest(&tree, name->bytes, name->length)];
    return tree_place(name->bytes, name->length, near->bytes, near->length);
}

static void add(const struct name *name) {
    int there;
    uint32_t at = rank(name, &there), slot = 1;
    if (there || count == ITEMS) return;
    while (names[slot].length != 0) slot++;
    uint32_t place = count > 0 ? place_of(name) : 0;
    assert_true(place != UINT32_MAX);
    names[slot] = *name;
    tree_add(&tree, name->bytes, name->length, slot, place);
    memmove(&sorted[at + 1], &sorted[at], (count - at) * sizeof sorted[0]);
    sorted[at] = slot;
    count++;
}

static void drop(uint32_t at) {
    struct name *name = &names[sorted[at]];
    tree_remove(&tree, name->bytes, name->length, sorted[at]);
    name->length = 0;
    count--;
    memmove(&sorted[at], &sorted[at + 1], (count - at) * sizeof sorted[0]);
}

static struct name any_name(void) {
    static const uint8_t few[] = {0, 1, 'a', 0x80, 0xff};
    struct name name = {.length = 1 + draw(6)};
    for (uint32_t i = 0; i < name.length; i++) name.bytes[i] = few[draw(sizeof few)];
    return name;
}

static void assert_in_order(void) {
    static struct tree_walk walk;
    uint32_t from = draw(count + 1);
    tree_walk(&walk, &tree, from);
    for (uint32_t i = from; i < count; i++) assert_int_equal(tree_next(&walk), sorted[i]);
    assert_int_equal(tree_next(&walk), 0);
    assert_int_equal(tree_next(&walk), 0);
}

// Any name: its position, and the keys that begin with it.
static void assert_found(const struct name *name) {
    int there;
    uint32_t before = rank(name, &there), place = place_of(name), alike = 0, first = 0;
    assert_int_equal(place == UINT32_MAX, there);
    struct tree_span span = tree_span(&tree, name->bytes, name->length, place);
    bool behind = !there && tree_side(name->bytes, name->length, place);
    assert_int_equal(span.before + (behind ? span.keys : 0), before);
    for (uint32_t i = count; i-- > 0;) {
        const struct name *other = &names[sorted[i]];
        if (other->length < name->length || memcmp(other->bytes, name->bytes, name->length))
            continue;
        alike++;
        first = i;
    }
    assert_int_equal(place >= tree_end(name->length), alike > 0);
    if (alike == 0) return;
    span = tree_span(&tree, name->bytes, name->length, tree_end(name->length));
    assert_int_equal(span.before, first);
    assert_int_equal(span.keys, alike);
}

static uint64_t window_of(const void *context, uint32_t slot, uint32_t from) {
    return tree_window(names[slot].bytes, names[slot].length, from);
}

// Replaces the tree with one that is built at once. Later changes must work as before.
static void rebuild(void) {
    struct tree_entry entries[ITEMS];
    struct tree_builder builder;
    for (uint32_t slot = 1, i = 0; slot <= ITEMS; slot++)
        if (names[slot].length != 0)
            entries[i++] = (struct tree_entry){window_of(NULL, slot, 0), slot};
    memset(memory, 0, tree_bytes(ITEMS));
    tree_build_begin(&builder, &tree, entries, count);
    while (tree_build_step(&builder, window_of, NULL, 100)) continue;
}

static void as_a_sorted_array(void **state) {
    for (uint32_t round = 0; round < 20; round++) {
        uint32_t grows = 1 + draw(99); // percent: so the tree reaches different sizes
        for (uint32_t i = 0; i < 1500; i++) {
            struct name name = any_name();
            if (draw(100) < grows)
                add(&name);
            else if (count > 0)
                drop(draw(count));
            if (count > 0 && i % 7 == 0) assert_found(&name);
            if (i % 500 == 0) rebuild();
            if (i % 50 == 0) assert_in_order();
        }
    }
    while (count > 0) drop(draw(count));
    assert_in_order();
    assert_int_equal(tree.root, 0);
}

// "a", "aa", "aaa" and so on, with every branch: the deepest possible tree.
static void the_deepest_names(void **state) {
    struct name name = {.length = 0};
    while (name.length < 255) {
        name.bytes[name.length++] = 0xff;
        if (name.length < 255 - 140 && name.length > 20) continue;
        add(&name);
        for (uint32_t bit = 0; bit < 2; bit++) {
            struct name off = name;
            off.bytes[name.length - 1] ^= (uint8_t)(1u << bit);
            if (count < ITEMS - 1) add(&off);
        }
    }
    for (uint32_t i = 0; i < 50; i++) assert_in_order();
    rebuild();
    while (count > 0) {
        drop(draw(count));
        if (count % 10 == 0) assert_in_order();
    }
}

static void places_order_as_bytes_do(void **state) {
    assert_int_equal(tree_place("ab", 2, "ab", 2), UINT32_MAX);
    assert_int_equal(tree_place("ab", 2, "abc", 3), tree_end(2));
    assert_int_equal(tree_place("abc", 3, "ab", 2), tree_end(2));
    assert_true(tree_place("ab", 2, "aa", 2) > tree_end(1));
    assert_true(tree_place("ab", 2, "aa", 2) < tree_end(2));
    assert_true(tree_place("\x80", 1, "\x00", 1) < tree_place("\x01", 1, "\x00", 1));
}

SUITE(machine_tree) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(as_a_sorted_array, setup, teardown),
        cmocka_unit_test_setup_teardown(the_deepest_names, setup, teardown),
        cmocka_unit_test(places_order_as_bytes_do),
    };
    return cmocka_run_group_tests_name("machine_tree", tests, NULL, NULL);
}
