// The memory of a node. All of it is reserved while the node opens, and returned when it closes.
#ifndef CONCLAVE_NODE_MEMORY_H
#define CONCLAVE_NODE_MEMORY_H

#include "options.h"

#define NODE_MEMORY_BLOCKS 40u

struct node_memory {
    struct node_lender *lender; // NULL: the memory comes from the process
    uint32_t count;
    struct node_block {
        void *start;
        size_t bytes;
        bool mapped; // it comes from mmap()
    } blocks[NODE_MEMORY_BLOCKS];
};

// Returns a zeroed block, aligned to 4096. NULL: there is no memory left, and `error` says what to
// do.
void *node_memory_take(struct node_memory *memory, size_t bytes, char error[256]);
// The same, but the block gets its pages only when they are used or provided. `huge`: it is read at
// random places, so huge pages help.
void *node_memory_reserve(struct node_memory *memory, size_t bytes, bool huge, char error[256]);
// Provides pages for `bytes` from `start`, of which *provided have them already. This changes no
// content, so another thread may use the memory at the same time.
void node_memory_provide(void *start, size_t bytes, size_t *provided);
void node_memory_return_all(struct node_memory *memory);

#endif
