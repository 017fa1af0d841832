// Backups: a client reads the leader's snapshot from its disk. The node goes on as usual, but does not
// merge the parts of that snapshot meanwhile.
#ifndef CONCLAVE_NODE_BACKUP_H
#define CONCLAVE_NODE_BACKUP_H

#include "conclave_ops.h"
#include "store.h"

#define BACKUP_WAITING_MAX 128u

struct backup_question {
    uint64_t endpoint, sequence, offset;
};

struct consensus_backup {
    uint64_t stream;   // a random number for the snapshot's stream. 0: it has been replaced since
    uint64_t wanted;   // index that the snapshot must reach
    uint64_t heard_ns; // the last request
    uint64_t reading;  // the stream of which the disk is reading a block. 0: none
    uint64_t block_offset;
    uint32_t block_bytes;
    uint32_t waiting_count;
    struct backup_question waiting[BACKUP_WAITING_MAX];
    uint8_t block[STORE_SNAPSHOT_BYTES];
};

struct stage_consensus;

void consensus_backup(struct stage_consensus *stage, uint64_t endpoint,
                      const struct wire_request *request);
void consensus_backup_read(struct stage_consensus *stage, struct store_request *request);
bool consensus_backup_runs(const struct stage_consensus *stage);

#endif
