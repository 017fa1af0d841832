// The memory that the clients' engines allocate for long transactions and large values. An engine
// that crashes frees nothing, and a child of fork() must not free what its parent still uses.
#include <stdlib.h>

#include "common/list.h"
#include "sim_client.h"

struct block {
    struct list_link link;
    _Alignas(16) char bytes[];
};

static struct list blocks;
static bool is_shared;

void *heap_allocate(size_t bytes) {
    struct block *block = malloc(sizeof *block + bytes);
    block->link = (struct list_link){0};
    list_append(&blocks, &block->link);
    return block->bytes;
}

void heap_release(void *memory) {
    struct block *block = (void *)((char *)memory - offsetof(struct block, bytes));
    if (is_shared) return;
    list_remove(&block->link);
    free(block);
}

void heap_share(bool with_child) {
    is_shared = with_child;
}

void heap_release_all(void) {
    is_shared = false;
    while (blocks.first != NULL) free(list_pop(&blocks));
}
