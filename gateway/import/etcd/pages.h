// Reads all keys of etcd that have a prefix, page by page and at one revision.
#ifndef CONCLAVE_IMPORT_PAGES_H
#define CONCLAVE_IMPORT_PAGES_H

#include "source.h"
#include "spool.h"

struct pages {
    struct import_source *source;
    struct bytes prefix;
    bool names_only;
    // Gets the keys in the order of their names. It may use the source.
    void (*take)(void *context, const struct etcd_key *key);
    void *context;
};

// Returns the revision, which was etcd's newest one at the beginning. 0: etcd has compacted it
// before the end.
int64_t pages_read(const struct pages *pages);
int64_t pages_newest_revision(struct import_source *source, struct bytes prefix);

#endif
