// A node's handshaker does all that is too slow for its port stage, and decides about keys. The
// handshaker serves the handshakes of clients and other nodes, gets a ticket from each node that
// this node sends to (a *call*), and owns the keys of tickets (keyring.h). It talks to the port
// stage through handshake_queue.h.
//
// The handshaker has no thread, clock or file of its own, so the simulator runs it too. One thread
// at a time may use it.
#ifndef CONCLAVE_SECURITY_HANDSHAKER_H
#define CONCLAVE_SECURITY_HANDSHAKER_H

#include "handshake.h"
#include "handshake_queue.h"
#include "keyring.h"

enum handshaker_event {
    HANDSHAKER_SERVED,      // the other side has got a ticket
    HANDSHAKER_REFUSED,     // the other side was refused a ticket
    HANDSHAKER_CALL_FAILED, // this node got no ticket from the peer. Once, until a call succeeds
    HANDSHAKER_USES_SECRET, // the same, but the link works with the cluster's secret instead
    HANDSHAKER_CALL_WORKS,  // a call has succeeded after one of these two events
    HANDSHAKER_REMOVED,     // the peer says that this node was removed
};
struct handshaker_report {
    enum handshaker_event event;
    uint64_t address, network;
    // For calls, only `node` and `reason` are set.
    struct handshake_outcome outcome;
};

struct handshaker_options {
    struct keyring_place place;        // this node's cluster, group and id
    struct handshake_server *server;   // the caller owns it, and may reload it between two calls
    const struct secrets *secrets;     // without any, nothing that comes from a secret is accepted
    uint16_t listed[WIRE_MEMBERS_MAX]; // the ids in [cluster] nodes, followed by zeros
    // Other nodes may be faulty (Byzantine mode). They get no keys, with which they could pose as
    // clients, and their offers are ignored.
    bool distrusts_nodes;
    // Its new keys end with it, as those for nodes do. So their tickets are later refused without a
    // warning (TICKET_NODE_KEY_IDS).
    bool is_temporary;
    // Gives a new seed before each ticket and key. So a process that is resumed twice from one
    // image of its memory does not repeat an IV.
    void (*draw_seed)(void *context, uint8_t seed[CIPHER_SECRET_BYTES]);
    void (*report)(void *context, const struct handshaker_report *report);
    // The port stage calls this when handshaker_poll() has work. May be NULL.
    void (*wake)(void *context);
    void *context;
};

struct handshaker_time {
    uint64_t now_ns; // of a monotonic clock
    uint64_t wall_s;
};

struct handshaker;
struct handshaker *handshaker_create(const struct handshaker_options *options,
                                     char error[256]);  // NULL: see `error`
void handshaker_destroy(struct handshaker *handshaker); // may be NULL
struct handshake_queue *handshaker_queue(struct handshaker *handshaker);

// What the node knows about its cluster. Pass each change to handshaker_follow().
struct handshaker_cluster {
    struct keyring_roster roster;
    uint64_t unretired_from; // no node id from this one on was removed. 0: not known
};
// Call this before the first poll. `file` is the last result of handshaker_take_file(), or NULL.
// False: the file was not used.
bool handshaker_begin(struct handshaker *handshaker, struct handshaker_time time,
                      const struct handshaker_cluster *cluster, const struct keyring_file *file);
void handshaker_follow(struct handshaker *handshaker, struct handshaker_time time,
                       const struct handshaker_cluster *cluster);

// Does what is due, and at most one step of the queue. True: call it again.
bool handshaker_poll(struct handshaker *handshaker, struct handshaker_time time);
uint64_t handshaker_wake_ns(const struct handshaker *handshaker); // also poll it once a second

// True: the caller must store `file` in place of the last one. The handshaker does not wait.
bool handshaker_take_file(struct handshaker *handshaker, struct keyring_file *file);

#endif
