// The state of order.h, and the files that share it:
//
//   order.c      the round, and views     slots.c    the table of requests
//   broadcast.c  copies between nodes     primary.c  what the primary proposes
//   validate.c   what a backup votes for  speed.c    who makes requests wait
#ifndef CONCLAVE_NODE_ORDER_INTERNAL_H
#define CONCLAVE_NODE_ORDER_INTERNAL_H

#include <sys/queue.h>

#include "containers/index.h"
#include "core/work_ahead.h"
#include "order.h"

enum slot_state {
    SLOT_UNUSED,
    SLOT_WAITING,   // for the log
    SLOT_SET_ASIDE, // refused or timed out here, but this node would vote for it
    SLOT_APPLIED,
};

TAILQ_HEAD(slot_list, slot);

// A slot (no log position) holds a request, but only if this node knows that its client sent it.
struct slot {
    uint32_t hash;
    TAILQ_ENTRY(slot) age;                  // in `waiting`, `aside` or `done`
    TAILQ_ENTRY(slot) timer;                // in `timers`, while the request waits
    TAILQ_ENTRY(slot) in_queue;             // in `queue`
    struct slot_list *queue;                // one of the primary's. NULL: none
    uint64_t arrived_ns, wanted_ns, due_ns; // wanted: last sent by its client. due: of its timer
    uint64_t broadcast_ns; // when 2 f + 1 nodes had broadcast the request. 0: not yet
    uint64_t delay_ns;     // as in order_options
    uint32_t weight;       // the same
    bool has_waited;       // for heavy commands before it
    uint64_t excused_ns;   // speed_excused_ns() when the request arrived
    uint64_t number;       // of the last applied entry, when the request arrived or was applied
    uint16_t holders;      // the voters whose copies have arrived
    uint8_t state;
    bool announced; // this node has sent its copy
    bool repeated;  // the client has sent the request again since it was applied
    bool measured;  // its wait has counted for the primary's speed, or must not
    struct order_answer answer;
    const struct wire_request *request; // in `room`, or in its annex
    _Alignas(8) uint8_t room[160];
};

// Room for a long request and a long reply. Most requests need neither, so ten slots share a page.
struct slot_annex {
    _Alignas(8) uint8_t request[WIRE_COMMAND_MAX];
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
};

#define ORDER_OWNERS (1u << WIRE_OWNER_BITS)

// A node's copy of a request that is not confirmed yet, and so has no slot.
struct unconfirmed_copy {
    uint32_t hash; // as in a slot
    bool is_live;
    uint8_t digest[16];
};

// Each voter has a ring of its own, with room for all requests that can wait at a correct node.
struct unconfirmed_copies {
    struct unconfirmed_copy *all;
    struct index by_hash; // the index counts them from 1
    uint32_t live_count;
    uint64_t newest_ns;                                 // when the newest copy arrived
    uint64_t first[BFT_NODES_MAX], next[BFT_NODES_MAX]; // positions in each voter's ring
};

struct slots {
    struct slot *all;
    struct slot_annex *annexes;
    struct index by_hash; // the index counts the slots from 1
    uint32_t count, used, waiting_count, aside_count;
    struct slot_list waiting, aside, done, timers;
    struct unconfirmed_copies unconfirmed;
    uint32_t waiting_of[ORDER_OWNERS]; // waiting requests of each identity
};

#define ORDER_OWN_MAX 8u

struct order_owner {                 // what the primary knows of an identity
    struct slot_list held;           // the owner's requests that must be broadcast first
    uint64_t doubted_until_ns;       // until then, all its requests must be broadcast first
    uint64_t announce_until_ns;      // until then, the primary sends its copies at once
    uint64_t next_audit_ns;          // the audit log does not name the identity again before
    uint64_t paid_ns[BFT_NODES_MAX]; // token buckets for its delays, by reporting backup
};

struct order_primary {
    struct slot_list ready, delayed, proposed; // delayed: see order_options.delay_ns
    uint64_t seen;                             // the applied index at the last look at `delayed`
    uint64_t delayed_ns;                       // when the next look is due
    struct work_ahead heavy;
    uint32_t count, weight; // of `entries`, the next batch
    struct raft_entry entries[BFT_BATCH_ENTRIES];
    _Alignas(8) uint8_t own[ORDER_OWN_MAX][WIRE_COMMAND_MAX];
    struct order_owner owners[ORDER_OWNERS];
};

struct order_lack {    // a backup lacks a request of the open batch
    uint64_t since_ns; // 0: no request is missing
    struct bft_point point;
    size_t offset; // of the request in the batch at `point`
    uint32_t primary;
    bool excuses; // this time does not count against the primary
    _Alignas(8) uint8_t request[WIRE_COMMAND_MAX];
};

struct order_speed { // how long the primary makes requests wait, as a backup measures it
    uint64_t began_ns, sum_ns, count; // of this window: its start, and the waits of its requests
    uint64_t proved_ns;               // the part of the sum in which the requests were broadcast
    uint32_t slow_windows;            // in a row
    uint64_t mean_ns[BFT_NODES_MAX];  // in the last window of each primary
    uint64_t excused_ns;              // all lacks that have ended, and were not the primary's fault
    uint64_t paid_ns;                 // see order_charge(), for those of this view
    struct order_lack lack;
    uint64_t unmeasured_ns; // no wait is measured until then, after an excused lack
};

struct order {
    struct core *core;
    struct bft_io *io;
    struct audit *audit;
    const struct machine *machine;
    const struct bft *bft;
    uint32_t voter, faults; // this node's number, and f
    uint64_t view;          // the last view of which an entry was applied
    uint64_t view_ns;       // when the first one was
    bool blamed;            // this node has blamed that view's primary
    bool restores;          // core->restoring, at the last step
    struct {                // the log up to `index`
        uint64_t index, truncations, access, revocation; // the last two: newest such entries
    } scanned;
    struct order_checked { // how far the open batch has been validated
        struct bft_point point;
        size_t bytes;
        bool refused;
    } checked;
    uint64_t timers_ns; // no timer is looked at before
    struct order_speed speed;
    struct slots slots;
    struct order_primary primary;
};

static inline struct slot_annex *slot_annex(const struct slots *slots, const struct slot *slot) {
    return &slots->annexes[slot - slots->all];
}
static inline uint32_t slot_owner(const struct slot *slot) { // the number of the sender's identity
    return wire_stamp_owner(slot->request->head.flags);
}
static inline uint8_t entry_type_of(const struct wire_request *request) {
    return wire_op_is_logged(request->op) ? RAFT_ENTRY_COMMAND : BFT_ENTRY_READ;
}
// Each node checks credentials when a request arrives. So no request may follow a revocation in the
// log unless it has arrived after the revocation was applied.
static inline bool request_revokes(const struct wire_request *request) {
    return request->op == WIRE_OP_ACCESS_CHANGE &&
           (request->mode == WIRE_ACCESS_REVOKE || request->mode == WIRE_ACCESS_REMOVE_IDENTITY);
}
static inline bool order_leads(const struct order *order) {
    return order->view != 0 && order->view == bft_view(order->bft) &&
           bft_primary(order->bft) == order->voter;
}
// How long a request waits before it is broadcast.
static inline uint64_t order_timeout_ns(const struct order *order) {
    return order->core->options.election_ns / 8;
}
static inline uint64_t order_noise_ns(const struct order *order) { // shorter waits never matter
    return order->core->options.election_ns / 128;
}

// An identity may hold the batches up for one part in ORDER_LATE_SHARE of the time, and for
// order_timeout_ns() at once. Its late requests so far have used up its allowance until `paid_ns`.
// Returns that time after a further delay of `lacked_ns`.
#define ORDER_LATE_SHARE 128u
static inline uint64_t order_charge(const struct order *order, uint64_t paid_ns,
                                    uint64_t lacked_ns) {
    return max_u64(paid_ns, order->core->now_ns) + ORDER_LATE_SHARE * lacked_ns;
}
static inline uint64_t order_credit_ns(const struct order *order) {
    return ORDER_LATE_SHARE * order_timeout_ns(order);
}

// A client that still wants its request has repeated it within this time.
static inline uint64_t order_forget_after_ns(const struct order *order) {
    return max_u64(2 * SECOND_NS, 4 * bft_timeout_ns(order->bft));
}

// order.c
bool order_awaits_revocation(const struct order *order); // the log may have an unapplied one
bool order_is_current(const struct order *order);        // not behind, and all commits are applied

// slots.c
bool slots_open(struct order *order, char error[256]);
struct slot *slot_find(const struct order *order, const void *request, uint32_t length);
// The request's slot. If it has none, it gets one that is SLOT_UNUSED.
struct slot *slot_obtain(struct order *order, const struct wire_request *request);
// Does the slot's identity have room for another waiting request?
bool slot_may_wait(const struct order *order, const struct slot *slot);
bool slot_begin_wait(struct order *order, struct slot *slot); // false: no room, so it is set aside
// Notes the copy of a request that has no slot. Returns all voters that have sent a copy.
uint32_t slots_note_unconfirmed(struct order *order, uint32_t voter,
                                const struct wire_request *request);
void slot_set_state(struct order *order, struct slot *slot, enum slot_state state);
void slot_queue(struct slot *slot, struct slot_list *queue); // `queue` may be NULL
void slots_forget(struct order *order);                      // all that is not applied

// broadcast.c
void broadcast_announce(struct order *order, struct slot *slot); // sends this node's copy
void broadcast_complain(struct order *order, const struct order_lack *lack);
void broadcast_soon(struct order *order, struct slot *slot); // with the next timer step
void broadcast_count_holders(struct order *order, struct slot *slot);
uint64_t broadcast_capacity(uint64_t within_ns); // in requests
uint64_t broadcast_wake_ns(const struct order *order);
void broadcast_step(struct order *order);

// primary.c
void primary_consider(struct order *order, struct slot *slot); // queues it for a batch, or holds it
void primary_make_room(struct order *order, const struct slot *slot); // the slot has f + 1 copies
void primary_begin_view(struct order *order);
void primary_step(struct order *order);
void primary_on_complaint(struct order *order, uint32_t voter, const struct slot *slot,
                          uint64_t lacked_ns);
void primary_doubt_clients(struct order *order); // those whose requests have got no votes

// validate.c and speed.c
void validate_step(struct order *order);
void speed_note(struct order *order, struct slot *slot,
                uint64_t time_ns); // the request was proposed with this cluster time
void speed_step(struct order *order);
void speed_begin_view(struct order *order);
void speed_watch_lack(struct order *order); // after validate_step()
uint64_t speed_excused_ns(const struct order *order);
bool speed_wants_proof(const struct order *order); // after a slow window: broadcast at once

#endif
