// The files of snapshot.h. Their state is in snapshot_protocol.h.
//
//   snapshot.c  opens, and notes the newest snapshot
//   take.c      writes the next part of this node's snapshot
//   restore.c   rebuilds the state machine from one that was received
//   backup.c    lets a client read the newest snapshot
//   space.c     reserves disk space
//   scrub.c     looks for damage on the disk
#ifndef CONCLAVE_NODE_SNAPSHOT_INTERNAL_H
#define CONCLAVE_NODE_SNAPSHOT_INTERNAL_H

#include "snapshot_protocol.h"

// Before a part of a snapshot begins: adds the limits of the reserved space to its rules.
void snapshot_space_plan_part(struct snapshots *snapshots, struct machine_merging *rules);
void snapshot_space_part_stored(struct snapshot_space *space, enum store_part part, uint64_t bytes);
// The state was restored from a snapshot in one file. If that is in the middle of a merge, it came
// from a leader. The merge then goes on behind all older parts, where it may never fit a full disk.
// A whole snapshot does fit, because it begins the other file.
void snapshot_space_adopt(struct snapshots *snapshots);
bool snapshot_space_needs_whole(const struct snapshots *snapshots);
void snapshot_scrub_begin(struct snapshots *snapshots);

#endif
