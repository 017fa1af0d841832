// The state of serve.h, and the files that share it:
//
//   requests.c  checks each request           callers.c  who has sent it
//   apply.c     replies and events            own.c      the leader's own commands
//   status.c    answers about this node       report.c   the report for monitoring
//   waits.c     the locks that are waited for longest
#ifndef CONCLAVE_NODE_SERVE_INTERNAL_H
#define CONCLAVE_NODE_SERVE_INTERNAL_H

#include "serve_protocol.h"

struct waiter {     // a client that gets events about its claim
    uint64_t claim; // 0: none
    uint64_t endpoint;
};

struct lease_user {       // the client that gets the events about a lease's grants
    uint64_t lease : 63;  // 0: none
    uint64_t listens : 1; // it has WIRE_WISH_LISTEN, and only such a client replaces it
    uint64_t endpoint;
};

struct pace_window { // what was counted when the present window began
    uint64_t began_ns, requests, applied, traced;
    uint64_t hop_ns[WIRE_HOPS];
    struct histogram_copy request, disk;
};

struct follower_pace {
    uint32_t id, p50_ns, p99_ns;
    struct histogram_copy before;
};

struct reporting {
    struct pace_window window;
    struct wire_pace pace; // of the last whole window
    struct follower_pace followers[WIRE_MEMBERS_MAX];
    uint64_t refused_ns[WIRE_ALL_FILLS]; // when a table last had no room. 0: never
};

struct wait_search {
    uint64_t due_ns, wanted_until_ns;
    uint64_t time_ns; // cluster time when the present search began
    uint32_t slot;    // 0: between two searches
    struct waited_locks found, last;
};

struct service {
    struct core *core;
    struct machine *machine;
    struct comms *comms;
    struct audit *audit;
    struct watches *watches;
    struct snapshots *snapshots;
    const struct counters *counters;
    const struct service_hooks *hooks;
    void *context; // of the hooks

    struct waiter *waiters;         // by the slots of claims
    struct lease_user *lease_users; // by the slots of leases
    struct lease_user told_of_end;  // the last one that got an event about the end of its lease
    struct reporting reporting;
    struct wait_search search;
};

// ---- callers.c

// Stamps a checked request. False: it was refused.
bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller);
bool service_is_gateway(void *service, uint32_t stamp);
// Adds what only the node knows to the answer to WIRE_LIST_STANDING.
void service_complete_standing(const struct service *service, const struct wire_request *request,
                               struct wire_standing *standing);

// ---- apply.c and waits.c

// The state machine calls this when a claim changes that its client did not ask about.
void service_on_notice(void *context, const struct machine_notice *notice);
// Answers WIRE_OP_WAITS for a client with this stamp. Returns the number of bytes.
uint32_t service_write_waits(struct service *service, uint32_t stamp, void *value);

#endif
