// Turns znodes into the keys of zookeeper/tree/record.h. Each znode has a commit of its own, so
// wherever an import stops, the cluster has whole znodes, and each with its parent.
#ifndef CONCLAVE_IMPORT_STORING_H
#define CONCLAVE_IMPORT_STORING_H

#include "writer.h"
#include "znodes.h"
#include "zookeeper/tree/record.h"

// The places of a znode's keys in its commit. The parts of a long ACL come last.
enum { STORED_RECORD, STORED_DATA, STORED_FIRST_PART };
#define STORED_KEYS_MAX (STORED_FIRST_PART + ZK_ACL_MAX / ZK_ACL_PART_BYTES + 1)

struct znode_plan {            // what depends on the znode that the cluster has
    uint64_t children_changed; // a zxid
    uint32_t births;
    uint8_t old_parts; // of its ACL
    bool sets_data;    // so watchers get an event
    bool is_due;       // it must be written
};

struct znode_surplus { // only the cluster has it
    struct bytes *path;
    uint32_t parts;
};

struct zk_record storing_record(const struct znode *znode, const struct znode_plan *plan);
// Adds a struct import_put for each key. They point to the znode, and the first one owns it.
void storing_add_puts(const struct target *target, const struct zk_layout *layout,
                      struct znode *znode, const struct znode_plan *plan, GArray *puts);

// Writes the znodes that are due. There is a plan for each znode.
struct written storing_write(struct target *target, const struct zk_layout *layout,
                             struct znodes *znodes, const struct znode_plan *plans);
// Deletes each struct znode_surplus, children before their parents. It reorders the array.
struct written storing_delete(struct target *target, const struct zk_layout *layout,
                              GArray *surplus);

#endif
