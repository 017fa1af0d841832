// Remembers how many keys follow the last page of a range.
//
// The response to each page has the number of all keys up to the end of the range. Counting them each time would
// make a client that reads N keys page by page cost N * N. The keys of a revision never change, so a count stays right.
#ifndef CONCLAVE_GATEWAY_ETCD_COUNTS_H
#define CONCLAVE_GATEWAY_ETCD_COUNTS_H

#include "common/bytes.h"

#define COUNTS 64u // ranges that can be read at the same time

struct counted { // the keys of a range whose first name exists
    uint64_t generation, revision;
    struct range range;
};

struct counts { // start with zeros
    struct {
        uint64_t generation, revision;
        struct bytes *from, *to;
        int64_t count;
    } known[COUNTS];
    uint32_t next;
};

void counts_add(struct counts *counts, struct counted keys, int64_t count);
int64_t counts_find(const struct counts *counts, struct counted keys); // 0: not known
void counts_clear(struct counts *counts);

#endif
