// Loads the state of one group from its directory, and writes it back as the start of a new
// cluster.
#ifndef CONCLAVE_RECOVERY_STATE_H
#define CONCLAVE_RECOVERY_STATE_H

#include "machine/journal.h"
#include "machine/machine.h"
#include "recovery.h"
#include "store.h"

struct recovery_state {
    struct store_owner owner; // the cluster, node and group of the directory
    struct store_recovered found;
    uint64_t last_term, last_index; // of the newest entry
    struct store *store;
    struct machine *machine; // with all entries applied
    struct journal journal;  // the history of events, which the machine needs
    void *store_memory, *machine_memory, *journal_memory;
    uint8_t *buffer;
    const uint8_t *stream; // the snapshot, if it does not come from the store
    uint64_t stream_bytes;
    size_t machine_bytes; // 0: there is no machine_memory
};

// Loads the newest snapshot and all entries after it, whether or not they were committed. Call
// recovery_unload() afterwards, also if this fails.
enum recovery_result recovery_load(struct recovery_state *state, struct disk *disk,
                                   char error[RECOVERY_ERROR]);
// Loads a group of a backup (backup_parts.h) into a zeroed state. The state then has no store.
bool recovery_load_stream(struct recovery_state *state, const uint8_t *stream, uint64_t bytes,
                          char error[RECOVERY_ERROR]);
// Opens or creates the store of state->owner.
bool recovery_open_store(struct recovery_state *state, struct disk *disk,
                         char error[RECOVERY_ERROR]);
void recovery_unload(struct recovery_state *state);
// Describes the state machine that was loaded.
void recovery_describe(const struct recovery_state *state, struct recovery_group *group);
// Gives the state the new cluster's UID and numbers. Without this call, recovery_finish() does so.
void recovery_rebuild(struct recovery_state *state, uint64_t cluster_uid,
                      const struct recovery_plan *plan);
// Call both, in this order, to write the new cluster's state. See store_rebuild_begin().
bool recovery_begin(struct recovery_state *state, uint64_t cluster_uid,
                    const struct recovery_plan *plan, char error[RECOVERY_ERROR]);
bool recovery_finish(struct recovery_state *state, uint64_t cluster_uid,
                     const struct recovery_plan *plan, char error[RECOVERY_ERROR]);

// old_gateways.c: does the registry list a gateway that needs NUMBER_LEAP to notice a restore?
bool recovery_finds_old_gateway(const struct machine *machine);

// recovery.c
#define RECOVERY_PATH_BYTES 512u
const char *recovery_group_directory(const char *directory, uint32_t group,
                                     char path[RECOVERY_PATH_BYTES]);
uint64_t recovery_new_cluster_uid(char error[RECOVERY_ERROR]); // 0: failed

#endif
