// The state of checkpoint.h. checkpoint.c takes and compares checkpoints, and transfer.c moves them between nodes.
#ifndef CONCLAVE_NODE_CHECKPOINT_INTERNAL_H
#define CONCLAVE_NODE_CHECKPOINT_INTERNAL_H

#include "checkpoint.h"
#include "snapshot/snapshot_protocol.h"

struct checkpoint_transfer { // to this node
    struct bft_checkpoint goal;
    uint32_t source; // voter
    uint32_t in_flight;
    uint64_t offset, missing; // of the block, and a bit for each of its parts
    uint64_t ask_ns, until_ns;
    struct store_request *block; // NULL: none was free yet
    bool failed;
};

struct checkpoints {
    struct snapshots *shared;
    struct core *core;
    struct bft_io *io;
    struct writer *writer;
    struct machine *machine;

    struct wire_bft_offer *own, offers[BFT_NODES_MAX];
    uint64_t offer_ns;
    struct bft_point last; // at which one was begun, or restored
    uint64_t asked;        // index. UINT64_MAX: none
    uint32_t failures;     // in a row
    bool diverged;         // this node's state is wrong
    bool replaces;         // the last write of another snapshot is in flight
    struct cipher_hash hash;
    uint64_t hashed_bytes;
    struct checkpoint_transfer transfer;

    struct wire_bft_chunk questions[BFT_NODES_MAX]; // of other nodes. Without `wanted`: none
    struct wire_bft_chunk answering;                // while it `reads`
    uint32_t served;                                // voter
    bool reads;
    uint64_t asked_ns;
};

void checkpoint_stored(struct checkpoints *checkpoints, const struct bft_checkpoint *checkpoint);
uint32_t checkpoint_vouchers(const struct checkpoints *checkpoints,
                             const struct bft_checkpoint *checkpoint);

void transfer_choose(struct checkpoints *checkpoints); // begins one if that is needed and possible
void transfer_on_chunk(struct checkpoints *checkpoints, uint32_t voter,
                       const struct wire_bft_chunk *chunk);
void transfer_written(struct checkpoints *checkpoints, struct store_request *request);
void transfer_step(struct checkpoints *checkpoints);
void transfer_serve(struct checkpoints *checkpoints);
void transfer_read(struct checkpoints *checkpoints, struct store_request *request);

#endif
