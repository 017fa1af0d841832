// The memory of a node. It is reserved while the node opens or adopts larger limits, and returned
// when it closes.
#ifndef CONCLAVE_NODE_MEMORY_H
#define CONCLAVE_NODE_MEMORY_H

#include "options.h"

#define NODE_MEMORY_BLOCKS 42u

struct node_memory {
    struct node_allocator *allocator; // NULL: the memory comes from the process
    uint32_t count;
    struct node_block {
        void *start;
        size_t bytes;
        bool mapped; // the block comes from mmap()
    } blocks[NODE_MEMORY_BLOCKS];
};

// Returns a zeroed block, aligned to 4096. NULL: there is no memory left, and `error` says what to
// do.
void *node_memory_take(struct node_memory *memory, size_t bytes, char error[256]);
// The same, but the block gets its pages only when they are used or provided. `huge`: the block is
// read at random places, so huge pages help.
void *node_memory_reserve(struct node_memory *memory, size_t bytes, bool huge, char error[256]);
// Provides pages for `bytes` from `start`, of which the first *provided bytes have pages already.
// This changes no content, so another thread may use the memory at the same time.
void node_memory_provide(void *start, size_t bytes, size_t *provided);
// Gives the pages within this part of a block back to the system. Their content is lost.
void node_memory_discard(void *start, size_t bytes);
// Copies, and discards the source step by step, so that the bytes never take twice their memory.
void node_memory_move(void *to, void *from, size_t bytes);
// Replaces a block, which may be NULL, by a reserved one of `bytes` that begins with the same `used`
// bytes. If that fails, the old block stays.
void *node_memory_enlarge(struct node_memory *memory, void *block, size_t used, size_t bytes,
                          bool huge, char error[256]);
void node_memory_return(struct node_memory *memory, const void *block);
void node_memory_return_all(struct node_memory *memory);

#endif
