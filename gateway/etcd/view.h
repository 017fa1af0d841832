// What the operations of one request see, and the messages that report it.
//
// A request that changes keys has one revision, `after`, and changes each key at most once. So an operation sees
// the keys that earlier operations have written at `after`, and all others at `before`.
#ifndef CONCLAVE_GATEWAY_ETCD_VIEW_H
#define CONCLAVE_GATEWAY_ETCD_VIEW_H

#include "service.h"

struct view {
    const struct mirror *mirror;
    uint64_t before, after;
    struct counts *counts; // only for view_read()
    GArray *written;       // struct range
    GPtrArray *memory;     // of the messages
};

void view_clear(struct view *view);
void *view_take(struct view *view, size_t bytes); // memory until view_clear()
// The names that etcd's `key` and `range_end` stand for.
struct range view_range(struct view *view, ProtobufCBinaryData key, ProtobufCBinaryData end);
void view_note_written(struct view *view, struct range range);

// Sets all but the header. The message points into the mirror.
void view_read(struct view *view, const Etcd__RangeRequest *request, Etcd__RangeResponse *response);
Etcd__KeyValue view_key_value(const struct version *version);

// Can the mirror be read at this revision of a request? 0 and below mean the newest.
enum etcd_error view_check_revision(const struct mirror *mirror, int64_t revision);
bool view_is_sorted(
    const Etcd__RangeRequest *request); // does it ask for another order than by key?
bool view_is_filtered(const Etcd__RangeRequest *request);

#endif
