// What a node does for clients. It checks their requests and who has sent them, proposes commands,
// applies committed entries, and answers reads and questions about the node. The leader's own commands
// come from here too: expiries, ticks, limits and feature levels.
//
// This is the top part of the stage. It may call all the others, and none of them calls it. It is the
// only part that applies entries to the state machine. It changes Raft only by events.
#ifndef CONCLAVE_NODE_SERVE_H
#define CONCLAVE_NODE_SERVE_H

#include "raft/members/membership.h"
#include "bft/order/order.h"
#include "bft/snapshot/checkpoint.h"
#include "raft/trace/trace.h"
#include "watch/watch.h"

struct service_parts {
    const struct raft *raft;
    struct comms *comms;
    struct audit *audit;
    struct tracer *tracer;
    struct watches *watches;
    struct snapshots *snapshots;
    struct membership *membership;   // only with `raft`
    struct order *order;             // only without it
    const struct counters *counters; // of all stages
};

struct service;

// Call the first before the state is loaded, and the second before the first round. NULL or false:
// `error` says what to do.
struct service *service_create(struct core *core, struct machine *machine, char error[256]);
bool service_open(struct service *service, const struct service_parts *parts, char error[256]);
// The memory that these slots use here. Any thread may ask.
#define SERVICE_REGIONS 2u
void service_regions(const struct service *service, struct machine_slots slots,
                     struct machine_region regions[SERVICE_REGIONS]);

// ---- In the order of a round

void service_upkeep(struct service *service);        // what a leader proposes by itself
void service_release_held(struct service *service);  // commands that have waited for a snapshot
void service_release_tries(struct service *service); // those that have waited for kept locks
void service_take_frame(struct service *service, struct packet *packet); // from a client
// For a frame that a follower has passed on. `endpoint` is from comms_relayed_client().
void service_take_relayed(struct service *service, struct packet *packet, uint64_t endpoint);
// After raft_step(): tells clients of a new leader, and refuses the proposals that are not in the log.
void service_stepped(struct service *service);
// These two return the work that was done. `output_waits`: this round has a disk write or messages
// for the other stages.
uint32_t service_apply(struct service *service, bool output_waits);
uint32_t service_answer_reads(struct service *service);
void service_search_waits(struct service *service); // a small step, if one is due
uint64_t service_wake_ns(const struct service *service);

// ---- The round of the Byzantine mode has these instead, beside service_take_frame() and service_search_waits()

#define SERVICE_BFT_TICK_NS MACHINE_TICK_NS
void service_bft_upkeep(struct service *service); // before order_step()
uint32_t service_bft_apply(struct service *service);
uint32_t service_bft_send_proofs(struct service *service);
uint64_t service_bft_wake_ns(const struct service *service);

// ---- Questions

void service_status(const struct service *service, struct wire_status *status);
void service_health(const struct service *service, struct wire_health *health);
struct wire_release service_release(const struct service *service);
void service_report(struct service *service, struct wire_report *report);
bool service_find_silent(const struct service *service, uint16_t ids[WIRE_MEMBERS_MAX]);
const struct waited_locks *service_waits(const struct service *service); // of the last search
const char *service_check(const struct service *service); // see node_broken_invariant()

#endif
