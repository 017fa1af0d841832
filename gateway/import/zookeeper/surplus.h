// Finds the znodes of the imported subtree that only the cluster has. A key without a record is no
// znode, so it is not among them.
#ifndef CONCLAVE_IMPORT_SURPLUS_H
#define CONCLAVE_IMPORT_SURPLUS_H

#include "storing.h"

GArray *surplus_new(void); // of struct znode_surplus. It owns their paths
void surplus_find(struct target *target, const struct zk_layout *layout, struct znodes *znodes,
                  GArray *surplus);
// Subtracts the least that their deletion frees.
void surplus_count_room(const GArray *surplus, struct room_need *need);

#endif
