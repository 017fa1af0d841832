// Answers one RangeRequest from a view, in slices. The view's revisions must stay pinned.
//
// A sorted range is kept in a heap that never grows beyond the limit. So the newest of N keys
// costs one visit of each, and no memory.
#ifndef CONCLAVE_GATEWAY_ETCD_READING_H
#define CONCLAVE_GATEWAY_ETCD_READING_H

#include "mirror/work.h"
#include "view.h"

struct reading { // all zeros: none. Only reading.c uses the fields
    struct view *view;
    const Etcd__RangeRequest *request;
    Etcd__RangeResponse *response;
    enum { READING_GATHERS, READING_COUNTS, READING_SORTS, READING_DESCRIBES } stage;
    struct walk walk;
    GArray *found;
    uint64_t passed;                    // keys that the filters have let through
    const struct version *first, *next; // of this page, and of the next one
    guint unsorted;                     // the first entries of `found`, which are a heap
    Etcd__KeyValue *messages;
};

// The request and the response must stay until the reading is cleared.
void reading_begin(struct reading *reading, struct view *view, const Etcd__RangeRequest *request,
                   Etcd__RangeResponse *response);
// True: the response has all but its header. It points into the mirror and the view's memory.
bool reading_continue(struct reading *reading, struct slice *slice);
void reading_clear(struct reading *reading);

bool reading_is_sorted(const Etcd__RangeRequest *request); // in another order than by key
bool reading_is_filtered(const Etcd__RangeRequest *request);

#endif
