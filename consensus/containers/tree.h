// Sorts names, and finds all names with a prefix: a crit-bit tree over the slots of a pool
// (Bernstein, "Crit-bit trees"; Morrison 1968, "PATRICIA").
//
// Each tree node has the first *place* (bit position) at which its names differ. So a search only
// reads bits of the name that it looks for, and ends at one key. The caller compares that key's
// name. The shape of the tree depends only on the names. It needs no balancing, and is never deeper
// than a name has bits. Each tree node also counts the keys below it, so counting a prefix and
// finding the n-th key take one walk.
//
// The tree is not part of the replicated state. It is rebuilt when a snapshot is restored. It does
// not keep names: callers pass them with each call.
#ifndef CONCLAVE_CONTAINERS_TREE_H
#define CONCLAVE_CONTAINERS_TREE_H

#include <stddef.h>
#include <stdint.h>

struct tree_node {
    uint32_t child[2]; // a tree node, or TREE_KEY with the slot of a key
    uint32_t keys;     // below this node
    uint32_t place;    // where their names first differ: see tree_side()
};

// Longest path: 9 places for each byte of a name.
#define TREE_DEPTH (255u * 9u)
#define TREE_KEY   0x80000000u

struct tree {
    struct tree_node *nodes; // numbered by slot: see tree_remove()
    uint32_t root;           // like a child; 0: the tree is empty
};

struct tree_span {   // consecutive keys
    uint32_t before; // number of keys before them
    uint32_t keys;
};

struct tree_walk { // keys in order
    const struct tree *tree;
    uint32_t depth;
    uint32_t pending[TREE_DEPTH + 1];
};

size_t tree_bytes(uint32_t capacity);
void tree_create(struct tree *tree, uint32_t capacity, uint8_t **memory);

// The first place at which two names differ; UINT32_MAX: they are equal. The order of names is that
// of memcmp(), and a prefix comes before longer names.
uint32_t tree_place(const void *a, uint32_t a_length, const void *b, uint32_t b_length);
// The place after the last byte: two names that are equal before it share the first `length` bytes.
static inline uint32_t tree_end(uint32_t length) {
    return length << 4;
}
// The bit of a name at a place: 0 goes to the left child, 1 to the right one. A place is the number
// of a byte and, in the low 4 bits, one of 9 bits. The first of these says whether the name has
// this byte at all, so "a" comes before "aa" and before "a\0".
static inline int tree_side(const void *name, uint32_t length, uint32_t place) {
    uint32_t at = place >> 4;
    uint32_t bits = at < length ? 0x100u | ((const uint8_t *)name)[at] : 0;
    return bits >> (8 - (place & 15)) & 1;
}

// One step towards this name. `at` must be a tree node, not a key.
static inline uint32_t tree_below(const struct tree *tree, uint32_t at, const void *name,
                                  uint32_t length) {
    const struct tree_node *node = &tree->nodes[at];
    return node->child[tree_side(name, length, node->place)];
}

// A key with the longest common prefix; 0: the tree is empty.
uint32_t tree_nearest(const struct tree *tree, const void *name, uint32_t length);
// Adds a new name. `place`: where it differs from the nearest one, by tree_place().
void tree_add(struct tree *tree, const void *name, uint32_t length, uint32_t slot, uint32_t place);
void tree_remove(struct tree *tree, const void *name, uint32_t length, uint32_t slot);

// The keys that are equal to the name before `place`. There must be at least one.
struct tree_span tree_span(const struct tree *tree, const void *name, uint32_t length,
                           uint32_t place);
// Starts at the key that has `rank` keys before it.
void tree_walk(struct tree_walk *walk, const struct tree *tree, uint32_t rank);
uint32_t tree_next(struct tree_walk *walk); // 0: there are no more keys

// ---------------------------------------------------------------- building a whole tree

// Several times faster than tree_add() for each name. The caller makes an entry for each name, and
// calls tree_build_step() until it returns false. All names must be different.
struct tree_entry {
    uint64_t window; // some bytes of the name as a number; at first tree_window(name, length, 0)
    uint32_t slot;
};

struct tree_range { // entries that become one subtree
    struct tree_entry *entries;
    uint32_t count;
    uint32_t from;          // their windows begin at this byte. All earlier bytes are equal
    struct tree_entry used; // the entry whose number no tree node in this subtree may have
    uint32_t *link;         // gets the subtree
};

struct tree_builder {
    struct tree *tree;
    uint32_t range_count;
    struct tree_range ranges[33];
};

// A few bytes of a name, from byte `from` on, as a number that sorts like the name.
uint64_t tree_window(const void *name, uint32_t length, uint32_t from);
// Returns tree_window() of the name in `slot`.
typedef uint64_t (*tree_window_fn)(const void *context, uint32_t slot, uint32_t from);
void tree_build_begin(struct tree_builder *builder, struct tree *tree, struct tree_entry *entries,
                      uint32_t count);
// Handles ranges with `budget` entries in total, but at least one range. False: the tree is complete.
bool tree_build_step(struct tree_builder *builder, tree_window_fn window, const void *context,
                     uint32_t budget);

#endif
