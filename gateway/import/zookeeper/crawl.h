// Reads ZooKeeper's tree into a copy, and later finds out what ZooKeeper has changed since.
//
// ZooKeeper has no reads at a zxid, so the copy is only exact if nothing changes. Each part of a
// copied stat is no newer than what it describes. So a second reading of the stats shows each
// change that the copy lacks.
#ifndef CONCLAVE_IMPORT_CRAWL_H
#define CONCLAVE_IMPORT_CRAWL_H

#include "differences.h"
#include "ensemble.h"
#include "znodes.h"

struct tree_copy {
    struct znodes znodes;
    uint64_t own;      // znodes that are neither built in nor above the subtree
    uint64_t left_out; // ephemeral ones
    uint64_t newest;   // zxid of any of them
    char *newest_path; // of shown_name(), or NULL
};

// Adds a DIFFERENCE_TOO_LARGE for each znode that a gateway cannot have, and leaves out its
// subtree. Ends the program at one that cannot be read.
struct tree_copy crawl_copy(struct ensemble *ensemble, struct differences *differences);
// Adds a DIFFERENCE_CHANGED for each znode that has changed, or has got a child. The end of an
// ephemeral child is no such change: its client has been stopped for the move.
void crawl_find_changes(struct ensemble *ensemble, struct tree_copy *copy,
                        struct differences *differences);
void crawl_free(struct tree_copy *copy);

#endif
