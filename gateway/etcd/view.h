// What the operations of one request see, and the messages that report it.
//
// A request that changes keys has one revision, `after`, and changes each key at most once. So an operation sees
// the keys that earlier operations have written at `after`, and all others at `before`.
#ifndef CONCLAVE_GATEWAY_ETCD_VIEW_H
#define CONCLAVE_GATEWAY_ETCD_VIEW_H

#include "commit/range_set.h"
#include "service.h"

struct view {
    const struct mirror *mirror;
    uint64_t before, after;
    struct counts *counts;    // only for readings
    struct range_set written; // by earlier operations
    GPtrArray *memory;        // of the messages
    uint64_t bytes;           // about what the messages and their encoding take
};

void view_clear(struct view *view);
void *view_take(struct view *view, size_t bytes); // memory until view_clear()
// The names that etcd's `key` and `range_end` stand for.
struct range view_range(struct view *view, ProtobufCBinaryData key, ProtobufCBinaryData end);

const struct version *view_see(const struct view *view,
                               const struct mirror_key *key); // NULL: missing
Etcd__KeyValue view_key_value(const struct version *version);

// Can the mirror be read at this revision of a request? 0 and below mean the newest.
enum etcd_error view_check_revision(const struct mirror *mirror, int64_t revision);

#endif
