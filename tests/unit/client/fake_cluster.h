// A cluster as a client sees it: three nodes with one real state machine, and no Raft. Requests go
// in, datagrams come out. Tests can lose, change and replace replies, and cut nodes off.
#ifndef FAKE_CLUSTER_H
#define FAKE_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "feed.h"
#include "machine/journal.h"
#include "machine/machine.h"
#include "watch/watch_past.h"

#define FAKE_NODES    3u
#define FAKE_LEASES   64u
#define FAKE_CLAIMS   512u
#define FAKE_WATCHERS 64u
#define FAKE_NOBODY   99u
#define FAKE_CLUSTER  0xc0c1a7eull

struct fake_waiter { // who hears of a claim; beside the machine's claim slots
    uint64_t claim;
    uint64_t address;
};

struct fake_watcher { // a WIRE_OP_WATCH or WIRE_OP_FEED that waits for events
    bool used;
    uint32_t node;
    uint64_t from;
    uint64_t until_ns;
    struct wire_request request;
    char name[WIRE_NAME_MAX];
    struct journal_place place; // of its next frame
    bool mirrors;
    uint32_t frames_sent;
};

struct fake_cluster {
    uint64_t now_ns;
    uint64_t cluster; // id in the frames that the nodes send
    uint64_t endpoints[FAKE_NODES];
    uint32_t leader; // FAKE_NOBODY: none
    struct machine *machine;
    struct machine_limits limits; // for the next fake_open(): of keys and pieces. 0: a few
    struct journal journal;
    struct watch_past past;
    struct fake_waiter waiters[FAKE_CLAIMS];
    struct fake_watcher watchers[FAKE_WATCHERS];
    uint64_t session; // of another client, which makes the changes that tests ask for
    uint64_t sequence;

    uint64_t by_op[128];            // requests that were executed; a repeated one counts once
    uint64_t questions[FAKE_NODES]; // watches that each node was asked for
    uint32_t frames_asked;          // by the last FEED
    uint32_t frames_to_loss;        // not 0: of the next frames of FEED, this one is lost
    uint16_t spare[FAKE_NODES];     // bytes that this node leaves unused in each frame
    // May change a frame before it is sent.
    void (*alter_frame)(uint32_t node, struct wire_reply *reply, uint8_t *value);

    bool byzantine; // a FEED needs no proof
    bool mute_events;
    bool renamed;                // the cluster was set up again: drops frames with another id
    uint64_t frozen[FAKE_NODES]; // revision after which this node hears no others; 0: it does
    uint64_t oldest[FAKE_NODES]; // the oldest revision that this node still remembers
    // May change a reply after the request was executed.
    void (*after)(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                  struct wire_reply *reply);
    // Called before. True: sends this reply, and does not execute the request.
    bool (*before)(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply);
    void (*emit)(void *context, uint32_t node, uint64_t to, const void *bytes, uint32_t length);
    void *context;
};

// Sets the state machine up, also again: then the numbers of entries start anew above first_number.
void fake_open(struct fake_cluster *fake, uint64_t first_number);
void fake_close(struct fake_cluster *fake);
void fake_receive(struct fake_cluster *fake, uint64_t now_ns, uint32_t node, uint64_t from,
                  const void *bytes, uint32_t length);
void fake_tick(struct fake_cluster *fake, uint64_t now_ns); // expires leases and waits

// ---- what the cluster knows
uint64_t fake_revision(const struct fake_cluster *fake); // of the newest entry
bool fake_lease_is_alive(const struct fake_cluster *fake, uint64_t lease, uint64_t time_ns);
uint64_t fake_holder(const struct fake_cluster *fake, const char *name); // a lock's token; 0: free
uint32_t fake_claims(const struct fake_cluster *fake, const char *name); // its holders and waiters

// ---- what others do
void fake_force(struct fake_cluster *fake, const char *name); // releases a lock by force
void fake_release(struct fake_cluster *fake, const char *name, uint64_t token, uint64_t lease);
void fake_revoke(struct fake_cluster *fake, uint64_t lease);
void fake_put(struct fake_cluster *fake, const char *name);
void fake_put_bytes(struct fake_cluster *fake, const char *name, uint16_t length); // all zero
void fake_fill_pieces(struct fake_cluster *fake); // uses up the memory for values, so old ones go
void fake_put_both(struct fake_cluster *fake, const char *a, const char *b); // in one entry
void fake_close_session(struct fake_cluster *fake, uint64_t session);
// A copy of the client under test sends a command with this sequence number.
void fake_use_session(struct fake_cluster *fake, uint64_t session, uint64_t sequence);

// ---- fake_watch.c
void fake_watch(struct fake_cluster *fake, uint32_t node, uint64_t from,
                const struct wire_request *request);
void fake_answer_watchers(struct fake_cluster *fake);
void fake_send(struct fake_cluster *fake, uint32_t node, uint64_t to, uint16_t type,
               const void *message, uint32_t length, const void *value, uint32_t bytes);

#endif
