// Decides what a znode of the copy needs, from what the cluster has at its path. It is pure.
#ifndef CONCLAVE_IMPORT_VERDICT_H
#define CONCLAVE_IMPORT_VERDICT_H

#include "differences.h"
#include "storing.h"

struct znode_found { // in the cluster
    bool has_record;
    struct zk_record record; // with its zxids resolved
    bool has_equal_parts;    // all those of the copy's ACL
    uint64_t key_modified;   // 0: it has no key
    bool has_equal_value;    // in that key
};

// Sets the plan. If that is due, *why is DIFFERENCE_MISSING, _CONTENT or _COUNTS.
//
// A znode that stays in use must not repeat a sequence number. So the cluster's count of children
// never falls, unless `is_exact` says that its tree is to be nothing but the copy.
void verdict_reach(const struct znode *znode, const struct znode_found *found, bool is_exact,
                   struct znode_plan *plan, enum difference *why);

#endif
