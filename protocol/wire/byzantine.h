// The messages between nodes in the Byzantine mode. docs/internals/byzantine-protocol.md has the
// rules.
//
// The layout rules of conclave_wire.h apply. Each node is a *voter*, and its number is the index of
// its id in the sorted list of all ids. Sets of nodes have one bit for each voter.
#ifndef CONCLAVE_WIRE_BYZANTINE_H
#define CONCLAVE_WIRE_BYZANTINE_H

#include <string.h>

#include "conclave_ops.h"

#define BFT_NODES_MIN    4u
#define BFT_NODES_MAX    WIRE_VOTERS_MAX
#define BFT_QUORUM_MAX   6u
#define BFT_DIGEST_BYTES 32u
#define BFT_MAC_BYTES    16u

static inline uint32_t bft_faults_of(uint32_t nodes) { // f: so many may be faulty
    return (nodes - 1) / 3;
}
static inline uint32_t bft_quorum_of(uint32_t nodes) { // two quorums share a correct node
    return (nodes + bft_faults_of(nodes)) / 2 + 1;
}
static inline uint32_t bft_count_voters(uint32_t voters) {
    uint32_t count = 0;
    for (; voters != 0; voters &= voters - 1) count++;
    return count;
}

// The highest number that `enough` of the values have reached. With f + 1, no faulty node can raise
// it above the value of a correct node.
uint64_t bft_reached_by(const uint64_t *values, uint32_t count, uint32_t enough);

// The end of a batch. A point identifies the whole log up to there.
struct bft_point {
    uint64_t view;
    uint64_t round;  // of the batch in its view, from 1. 0: the state with which the cluster begins
    uint64_t height; // number of batches
    uint64_t index;  // of the last entry
    uint64_t weight; // of all batches: their sizes plus overhead, see chain.h
    uint64_t time_ns;
    uint8_t digest[BFT_DIGEST_BYTES]; // of the previous point and the batch
};
static_assert(sizeof(struct bft_point) == 80, "no padding");

static inline bool bft_point_equals(const struct bft_point *a, const struct bft_point *b) {
    return a->height == b->height && memcmp(a, b, sizeof *a) == 0;
}
static inline bool bft_ranks_below(const struct bft_point *a, const struct bft_point *b) {
    return a->view != b->view ? a->view < b->view : a->round < b->round;
}

struct bft_macs { // of one vote, for each voter
    uint8_t for_voter[BFT_NODES_MAX][BFT_MAC_BYTES];
};

struct bft_certificate {
    struct bft_point point;
    uint64_t voters;                       // a quorum. None: the point is known to be committed
    struct bft_macs votes[BFT_QUORUM_MAX]; // in the order of their voters
};
static_assert(sizeof(struct bft_certificate) == 952, "no padding");

#define WIRE_BFT_ASKS       1u // flags of WIRE_BFT_STATE: the receiver repeats all that it has to say
#define WIRE_BFT_RECOVERING 2u // flags: the sender may have forgotten promises
#define WIRE_BFT_DAMAGED    4u // flags: the same, and its disk is not new
#define WIRE_BFT_MUTE       8u // flags: the sender must not vote in its view

// Heartbeat, COMMIT and complaint in one. A newer message replaces all earlier ones.
struct wire_bft_state {
    struct wire_head head;
    uint64_t start;           // random number of the sender's start
    uint64_t sequence;        // since then
    uint64_t echo;            // the receiver's `start`, as the sender knows it
    uint64_t view;            // on its disk
    uint64_t wanted_view;     // the sender's view-change vote
    struct bft_point durable; // of the newest certificate on its disk: its COMMIT
    struct bft_point commit;  // the newest point that the sender knows to be committed
    // The sender's committed point at the receiver's `fetched`, or `commit`.
    struct bft_point vouched;
    struct bft_point timed; // the log for which `clock_ns` holds
    uint64_t clock_ns;      // the sender's cluster time
    uint64_t waited_ns;     // for its clock, before its last vote
    uint64_t fetched;       // the receiver is asked to vouch for this height
    uint64_t oldest;        // the sender has the batches above this height
    uint64_t recorded;      // the commit index on its disk
    uint32_t log_bytes;     // must be the same on all nodes
    uint32_t limits;        // a hash of the sender's [limits]
    uint32_t level;         // the highest feature level that it supports
    uint32_t reserved;
};
static_assert(sizeof(struct wire_bft_state) == 424, "no padding");

struct wire_bft_vote { // PREPARE. The primary's vote is its proposal
    struct wire_head head;
    struct bft_point point;
    struct bft_macs macs;
};

struct wire_bft_report { // VIEW-CHANGE: the sender's newest certificate from before this view
    struct wire_head head;
    uint64_t view;
    struct bft_certificate certificate;
};

struct wire_bft_endorse { // the view may continue any of these logs
    struct wire_head head;
    uint64_t view;
    uint64_t count;
    struct bft_point points[BFT_NODES_MAX];
};

#define WIRE_BFT_LAST 1u // flags of WIRE_BFT_BATCH: this part ends an answer to WIRE_BFT_FETCH

// A batch is a sequence of wire_entry with their bytes. They all have the same view and time.
struct wire_bft_batch { // followed by a part of a batch
    struct wire_head head;
    struct bft_point parent;
    uint64_t mark; // the start of the batch's digest: it tells which parts belong together
    uint32_t offset, total;
};
#define WIRE_BFT_BATCH_BYTES (WIRE_FRAME_MAX - 48u - (uint32_t)sizeof(struct wire_bft_batch))

struct wire_bft_fetch { // asks for the batches that lead to `goal`
    struct wire_head head;
    struct bft_point goal;
    struct bft_point have; // begin after this one, if it lies on the way
    uint64_t commit;       // otherwise after this height
    uint64_t mark, offset; // the sender has this much of that batch
};

// With flags, this message is no copy but a complaint to the primary: the sender has lacked this
// request of a batch for `flags` / 128 of the base timeout.
struct wire_bft_copy { // followed by a request, whose client the sender has authenticated
    struct wire_head head;
    uint64_t applied; // number of the sender's last applied entry
};

struct bft_checkpoint {
    struct bft_point point;
    uint64_t bytes; // of the snapshot. 0: there is none
    uint8_t digest[BFT_DIGEST_BYTES];
};

struct wire_bft_room {   // sizes of the state in KiB. UINT32_MAX: any
    uint32_t own_kib;    // the largest that fits on the sender's disk
    uint32_t wanted_kib; // the limit that the sender wants for the cluster. 0: not known yet
};

struct wire_bft_offer { // the snapshots that the sender has or can confirm
    struct wire_head head;
    struct bft_checkpoint stored;    // the sender can send this one
    struct bft_checkpoint hashed[2]; // the last two that the sender has computed
    struct wire_bft_room room;       // left out if both are UINT32_MAX
};
#define WIRE_BFT_OFFER_SHORT (sizeof(struct wire_bft_offer) - sizeof(struct wire_bft_room))
static_assert(WIRE_BFT_OFFER_SHORT == 368, "no padding");

#define WIRE_BFT_CHUNK_BYTES 1368u
struct wire_bft_chunk { // asks for parts of a snapshot's block, or is followed by one of them
    struct wire_head head;
    uint64_t index;  // of the snapshot
    uint64_t offset; // of the block that is asked for, or of the part
    uint64_t wanted; // a bit for each part. 0: this is an answer
};

#define WIRE_STATEMENT_MAGIC 0x31465250434c4e43ull // "CNLCPRF1"

// The answer to PROVE, to which a node adds its signature. A *proof* is a statement with the
// signatures of several nodes.
struct wire_statement {
    uint64_t magic, cluster, cluster_uid, token;
    uint64_t lease; // 0, and no `holder`: several holders have this token
    uint8_t space, mode, name_length;
    uint8_t reserved[6];
    char name[WIRE_NAME_MAX], holder[WIRE_IDENTITY_MAX]; // filled with zeros
};
static_assert(sizeof(struct wire_statement) == 432, "no padding");

struct wire_signature {
    uint64_t node;
    uint8_t bytes[64]; // Ed25519
};

// Does the length of this message fit its type? The content may still be false.
bool wire_bft_is_sound(const struct wire_head *head);

#endif
