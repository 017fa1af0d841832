// The state of comms.h.
#ifndef CONCLAVE_NODE_COMMS_INTERNAL_H
#define CONCLAVE_NODE_COMMS_INTERNAL_H

#include "comms.h"
#include "rings/pool.h"

static_assert(PEERS_MAX <= ENDPOINT_RELAY >> ENDPOINT_RELAY_SHIFT,
              "an endpoint can name each peer");

// Frames that are being filled at the same time, each for another endpoint. If a round needs more,
// the oldest is closed early, and frames carry fewer messages.
#define OUTBOX_FRAMES 16u

// The last packets are only for other nodes, so that no number of replies can keep a heartbeat back.
#define OUTBOX_RESERVE 64u

struct open_frame {
    struct wire_writer writer;
    struct packet *packet; // NULL: this slot is free
};

struct outbox {
    struct packet_pool packets;
    uint32_t open;        // frames that are being filled
    uint32_t next_closed; // slot of the frame that is closed next if all are in use. Only rises
    struct open_frame frames[OUTBOX_FRAMES];
};

struct peers {
    uint32_t count;
    uint64_t own; // this node's endpoint
    struct peer list[PEERS_MAX];
    // The endpoints of options.nodes. Another thread writes them when names resolve differently.
    _Atomic uint64_t listed[RAFT_NODES_MAX][NODE_ADDRESSES_MAX];
};

struct comms {
    struct core *core;
    const struct machine *machine;
    struct comms_links links;
    void (*send)(void *context); // see comms_share_thread(). NULL: it has not been called
    void *context;
    uint32_t packet_count; // received in this round
    struct packet *packets[PACKET_BURST];
    struct outbox outbox;
    struct peers peers;
    struct node_misplaced misplaced;
};

// NULL: none is left for this kind of receiver.
static inline struct packet *outbox_take(struct outbox *outbox, bool for_member) {
    bool may = for_member || outbox->packets.free_count > OUTBOX_RESERVE;
    return may ? packet_take(&outbox->packets) : NULL;
}

static inline struct peer *peers_find(const struct peers *peers, uint16_t id) {
    for (uint32_t i = 0; i < peers->count; i++)
        if (peers->list[i].id == id) return (struct peer *)(uintptr_t)&peers->list[i];
    return NULL;
}

// Sends all frames, and begins an empty one for another node. NULL: there is no packet left.
struct wire_writer *comms_own_frame(struct comms *comms, struct route route);
// Leader: addresses an unfinished frame for a relayed client to the follower that relays.
void comms_relay_reply(const struct comms *comms, struct packet *packet);

#endif
