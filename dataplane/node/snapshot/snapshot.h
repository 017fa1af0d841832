// Everything that a node does with snapshots: it takes, sends, receives and restores them, serves
// backups from them, reserves their disk space, and scrubs the disk. Snapshots free the log, so this
// part also decides which entries leave it, and how fast it may grow.
//
// It borrows requests from the writer, sends through comms, and changes Raft only by events. It reads
// the state machine, and replaces its whole content while core->restoring is set.
#ifndef CONCLAVE_NODE_SNAPSHOT_H
#define CONCLAVE_NODE_SNAPSHOT_H

#include "comms/comms.h"
#include "persist/persist.h"

struct snapshots;

// NULL: `error` says what to do.
struct snapshots *snapshots_open(struct core *core, struct comms *comms, struct writer *writer,
                                 const struct raft *raft, struct machine *machine, char error[256]);
void snapshots_begin(struct snapshots *snapshots, const struct store_recovered *found);

// ---- In the order of a round

void snapshots_completed(void *context, struct store_request *request); // for writer_collect()
// Keeps a WIRE_SNAPSHOT or WIRE_SNAPSHOT_REPLY until Raft has seen it.
void snapshots_keep_chunk(struct snapshots *snapshots, const struct wire_head *head, uint16_t peer);
// True: the request has begun a backup.
bool snapshots_backup(struct snapshots *snapshots, uint64_t endpoint,
                      const struct wire_request *request);
// Since this node has sent the end of a backup: at least 1. 0: it has sent none since its start.
uint64_t snapshots_backup_age_ms(const struct snapshots *snapshots);
void snapshots_stepped(struct snapshots *snapshots); // after raft_step()
// These two return the work that was done. `busy`: this round has had other work.
uint32_t snapshots_step(struct snapshots *snapshots, bool busy);
uint32_t snapshots_scrub(struct snapshots *snapshots);
uint64_t snapshots_wake_ns(const struct snapshots *snapshots);

// ---- Questions

uint64_t snapshots_newest_index(const struct snapshots *snapshots); // 0: there is none
// True: the log is so full, on disk or in memory, that it needs a snapshot. Or a backup or the scrub does.
bool snapshots_needed(const struct snapshots *snapshots);
// True: the log has grown faster than the snapshot that will free it, so new commands must wait.
bool snapshots_log_is_ahead(const struct snapshots *snapshots);
struct writer_rules snapshots_log_rules(const struct snapshots *snapshots);
uint32_t
snapshots_room_kib(const struct snapshots *snapshots); // the largest state that fits. 0: any
bool snapshots_disk_is_full(const struct snapshots *snapshots);
const char *snapshots_check(const struct snapshots *snapshots); // see node_broken_invariant()

// For another thread. See node_reserve_space().
uint64_t snapshots_reserve_space(struct snapshots *snapshots, struct store *store,
                                 uint64_t state_bytes);

#endif
