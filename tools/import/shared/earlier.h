// Finds out whether keys that the cluster lacks were imported earlier. Clients have then deleted
// them, and another import must not bring them back unasked.
//
// An import that has written all its keys leaves a *record*, a shared internal key (commit.h):
//
//   0, 2, length, prefix, 'i', source    the source's revision or zxid that it has read, in 8 bytes
//
// An interrupted import leaves none, and neither did release 0.8.0. But each writes in a fixed
// order. So a key was also imported earlier if it comes before one that the cluster has.
#ifndef CONCLAVE_IMPORT_EARLIER_H
#define CONCLAVE_IMPORT_EARLIER_H

#include "target.h"

struct earlier_record {
    struct stored_name prefix;
    uint64_t newest; // the import had all keys that the source has created up to this revision
};

struct earlier {
    uint64_t source; // tells the etcds apart. 0: ZooKeeper
    GArray *records; // struct earlier_record, of that source
    // From earlier_note(). All but the flag are revisions at which keys were created; 0: none.
    bool lacks_recorded;
    uint64_t oldest_missing, oldest_skipped, newest_present;
};

struct earlier earlier_read(struct target *target, uint64_t source);
void earlier_free(struct earlier *earlier);

// Call it for each key of the source, in the order in which an import creates them. `name` is as in
// the cluster, and `created` as in the source. This function and the next are pure.
void earlier_note(struct earlier *earlier, struct bytes name, uint64_t created, bool exists);
bool earlier_has_deleted_keys(const struct earlier *earlier);

void earlier_count_room(const struct target *target, const struct earlier *earlier,
                        struct room_need *need); // for the record of this import
// Leaves the record of this import, which has written all that the source had at `newest`.
void earlier_write(struct target *target, const struct earlier *earlier, uint64_t newest);

#endif
