// Makes and publishes the copy of scoped_keys.h, again and again.
#ifndef CONCLAVE_NODE_KEY_COPIER_H
#define CONCLAVE_NODE_KEY_COPIER_H

#include "published.h"
#include "scoped_keys.h"
#include "serve/serve.h"

struct key_copier { // starts zeroed
    struct scoped_keys draft;
    uint32_t last; // where the draft's last key begins
    _Atomic uint64_t published[PUBLISHED_WORDS(struct scoped_keys)];
};

void key_copier_step(struct key_copier *copier, const struct machine *machine);  // a few pages
void key_copier_read(const struct key_copier *copier, struct scoped_keys *copy); // for any thread

#endif
