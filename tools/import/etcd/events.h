// What an import replays. Each key of etcd has an *event* for its creation, and one for its last
// change if that came later. This list sorts them by revision, and then by offset. The list uses a
// merge sort in a temporary file, with 4 KiB of memory for each run.
#ifndef CONCLAVE_IMPORT_EVENTS_H
#define CONCLAVE_IMPORT_EVENTS_H

#include <stdint.h>

struct event {
    int64_t revision; // in etcd
    uint64_t offset;  // of the key in the spool
};

struct events;

struct events *events_create(uint32_t run_length); // a run is sorted in memory
void events_free(struct events *events);
void events_add(struct events *events, struct event event); // only before the first rewind
uint64_t events_count(const struct events *events);
void events_rewind(struct events *events);
bool events_next(struct events *events, struct event *event); // false: there are no more

#endif
