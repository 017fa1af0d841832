// Builds a tree from all its names at once. See tree.h.
//
// This is a radix sort from the highest bit down: each range of names is split at the first place
// where they differ, and each split is a tree node. The entries contain a window of their names, so
// the sort reads memory in sequence. It reads names again only if all windows of a range are equal.
#include <assert.h>

#include "containers/tree.h"

#define WINDOW_BYTES 7u // with 9 bits each, see tree_side()

uint64_t tree_window(const void *name, uint32_t length, uint32_t from) {
    uint64_t window = 0;
    for (uint32_t at = from; at < from + WINDOW_BYTES; at++)
        window = window << 9 | (at < length ? 0x100u | ((const uint8_t *)name)[at] : 0);
    return window << 1;
}

static void add_range(struct tree_builder *builder, struct tree_range range) {
    if (range.count == 1)
        *range.link = range.entries[0].slot | TREE_KEY;
    else
        builder->ranges[builder->range_count++] = range;
}

void tree_build_begin(struct tree_builder *builder, struct tree *tree, struct tree_entry *entries,
                      uint32_t count) {
    builder->tree = tree;
    builder->range_count = 0;
    tree->root = 0;
    if (count > 0)
        add_range(builder, (struct tree_range){entries, count, 0, entries[0], &tree->root});
}

static uint64_t differing_bits(const struct tree_range *range) {
    uint64_t bits = 0;
    for (uint32_t i = 0; i < range->count; i++)
        bits |= range->entries[i].window ^ range->used.window;
    return bits;
}

static void next_window(struct tree_range *range, tree_window_fn window, const void *context) {
    struct tree_entry *entries = range->entries;
    range->from += WINDOW_BYTES;
    assert(range->from < TREE_DEPTH && "all names are different");
    range->used.window = window(context, range->used.slot, range->from);
    for (uint32_t i = 0; i < range->count; i++)
        entries[i].window = window(context, entries[i].slot, range->from);
}

// Moves the entries without this bit to the front, and returns their number. The loop has no branch,
// because the CPU could not predict it.
static uint32_t partition(struct tree_entry *entries, uint32_t count, uint64_t bit) {
    uint32_t front = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct tree_entry entry = {entries[i].window, entries[i].slot};
        // Field by field: a wide load of what two narrow stores have just written takes long.
        entries[i].window = entries[front].window;
        entries[i].slot = entries[front].slot;
        entries[front].window = entry.window;
        entries[front].slot = entry.slot;
        front += (entry.window & bit) == 0;
    }
    return front;
}

static void split_range(struct tree_builder *builder, const struct tree_range *range,
                        uint32_t equal_bits) {
    uint64_t bit = 1ull << (63 - equal_bits);
    struct tree_range sides[2] = {*range, *range};
    sides[0].count = partition(range->entries, range->count, bit);
    sides[1].entries += sides[0].count;
    sides[1].count -= sides[0].count;
    // A tree node needs the number of a key below it (tree_remove()). One side has no used number.
    struct tree_range *unused = &sides[(range->used.window & bit) == 0];
    unused->used = unused->entries[0];
    *range->link = unused->used.slot;
    struct tree_node *node = &builder->tree->nodes[unused->used.slot];
    node->keys = range->count;
    node->place = (range->from + equal_bits / 9) << 4 | equal_bits % 9;
    sides[0].link = &node->child[0];
    sides[1].link = &node->child[1];
    // The smaller side comes next, so at most log2(count) ranges wait.
    int larger = sides[1].count > sides[0].count;
    add_range(builder, sides[larger]);
    add_range(builder, sides[!larger]);
}

bool tree_build_step(struct tree_builder *builder, tree_window_fn window, const void *context,
                     uint32_t budget) {
    for (uint64_t work = 0; builder->range_count > 0 && work < budget;) {
        struct tree_range range = builder->ranges[--builder->range_count];
        uint64_t bits = differing_bits(&range);
        work += range.count;
        if (bits != 0) {
            split_range(builder, &range, (uint32_t)__builtin_clzll(bits));
        } else {
            next_window(&range, window, context);
            add_range(builder, range);
        }
    }
    return builder->range_count > 0;
}
