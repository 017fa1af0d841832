// The transfer of checkpoints between nodes: its state, and what checkpoint.c calls.
#ifndef CONCLAVE_NODE_TRANSFER_H
#define CONCLAVE_NODE_TRANSFER_H

#include "checkpoint.h"

struct checkpoint_transfer { // to this node
    struct bft_checkpoint goal;
    uint32_t source; // voter
    uint32_t in_flight;
    uint64_t offset, missing; // of the block, and a bit for each of its parts
    uint64_t ask_ns, until_ns;
    struct store_request *block; // NULL: none was free yet
    bool failed;
};

struct checkpoint_transfers {
    struct checkpoint_transfer in;
    struct wire_bft_chunk questions[BFT_NODES_MAX]; // of other nodes. Without `wanted`: none
    struct wire_bft_chunk answering;                // while it `reads`
    uint32_t served;                                // voter
    bool reads;
};

void transfer_choose(struct checkpoints *checkpoints); // begins one if that is needed and possible
void transfer_on_chunk(struct checkpoints *checkpoints, uint32_t voter,
                       const struct wire_bft_chunk *chunk);
void transfer_written(struct checkpoints *checkpoints, struct store_request *request);
void transfer_step(struct checkpoints *checkpoints);
uint64_t transfer_wake_ns(const struct checkpoints *checkpoints); // while it receives or installs
void transfer_serve(struct checkpoints *checkpoints);
void transfer_read(struct checkpoints *checkpoints, struct store_request *request);

#endif
