// The files of snapshot.h. Their state is in snapshot_protocol.h.
//
//   snapshot.c  opens, and notes the newest snapshot
//   take.c      writes the next part of this node's snapshot
//   restore.c   rebuilds the state machine from one that was received
//   backup.c    lets a client read the newest snapshot
//   backup_local.c  and also the log after it, without a leader
//   space.c     reserves disk space
//   scrub.c     looks for damage on the disk
#ifndef CONCLAVE_NODE_SNAPSHOT_INTERNAL_H
#define CONCLAVE_NODE_SNAPSHOT_INTERNAL_H

#include <string.h>

#include "snapshot_protocol.h"

// Before a part of a snapshot begins: adds the limits of the reserved space to its rules.
void snapshot_space_plan_part(struct snapshots *snapshots, struct machine_merging *rules);
void snapshot_space_stored(struct snapshot_space *space, struct store_extent extent);
// After the state machine has written or loaded the newest snapshot.
void snapshot_space_note_merge(struct snapshots *snapshots);
void snapshot_scrub_begin(struct snapshots *snapshots);

// Answers a question with these bytes, or refuses it with `status`.
void snapshot_backup_answer(struct snapshots *snapshots, const struct backup_question *question,
                            enum wire_status_code status, const void *value, uint32_t bytes);
void snapshot_backup_open_stream(struct snapshots *snapshots); // of the newest snapshot
void snapshot_backup_ask(struct snapshots *snapshots, const struct backup_question *question,
                         uint64_t stream); // for a piece of that stream
bool snapshot_backup_locally(struct snapshots *snapshots, const struct backup_question *question,
                             const struct wire_request *request); // as snapshots_backup()

#endif
