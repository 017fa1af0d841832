// Snapshots in the Byzantine mode. All nodes take a whole one at the same entries, and get the same bytes. So a node
// that is far behind can take one from anybody, if f + 1 nodes name its digest.
//
// These functions take the place of the round in snapshot.h. Its questions, backups and the scrub work as usual.
#ifndef CONCLAVE_NODE_CHECKPOINT_H
#define CONCLAVE_NODE_CHECKPOINT_H

#include "snapshot/snapshot.h"

bool checkpoints_open(struct snapshots *snapshots, char error[256]);
// After snapshots_begin(), with the snapshot that was loaded.
void checkpoints_begin(struct snapshots *snapshots, const struct bft_checkpoint *loaded);

void checkpoints_completed(void *context, struct store_request *request); // for writer_collect()
void checkpoints_on_message(struct snapshots *snapshots, uint32_t seat,
                            const struct wire_head *head);         // OFFER or CHUNK
uint32_t checkpoints_step(struct snapshots *snapshots, bool busy); // returns the work
uint64_t checkpoints_wake_ns(const struct snapshots *snapshots);

uint64_t checkpoints_apply_limit(
    const struct snapshots *snapshots);                   // the last entry that may be applied now
void checkpoints_note_asked(struct snapshots *snapshots); // a BFT_ENTRY_CHECKPOINT was just applied
// The cluster time from which the primary should propose one, for a backup or the scrub. UINT64_MAX: never.
uint64_t checkpoints_wanted_ns(const struct snapshots *snapshots);

#endif
