// Compares the cluster with the copy of ZooKeeper's tree. It runs before an import, to find out
// what must be done, and afterwards as the proof. It keeps 16 bytes for each znode.
#ifndef CONCLAVE_IMPORT_COMPARISON_H
#define CONCLAVE_IMPORT_COMPARISON_H

#include "differences.h"
#include "storing.h"

struct tree_comparison {
    struct target *target;
    const struct zk_layout *layout;
    struct znodes *znodes;
    struct bytes top;
    bool is_exact; // see verdict.h
    struct differences *differences;
    // What the last run has found. Start with zeros.
    struct znode_plan *plans; // for each znode
    uint64_t due;             // plans
    GArray *surplus;          // struct znode_surplus
    struct room_need need;    // for the plans
};

// Replaces the differences of the kinds MISSING, CONTENT, COUNTS and EXTRA.
void comparison_run(struct tree_comparison *comparison, const char *phase);
void comparison_clear(struct tree_comparison *comparison);

#endif
