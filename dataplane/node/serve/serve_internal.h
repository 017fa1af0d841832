// The state of serve.h, and the files that share it:
//
//   requests.c  checks each request           callers.c  who has sent it
//   apply.c     replies and events            own.c      the leader's own commands
//   status.c    answers about this node       report.c   the report for monitoring
//   events.c    repeats events                waits.c    the locks that are waited for longest
//   subscribers.c  clients that want to hear of the next leader
//   renewers.c     where the holders of grants are now
//   work.c         weighs commands, and times long entries
//
// A *stamp* is no time: it is the number for a sender's identity, in a request's head.flags.
#ifndef CONCLAVE_NODE_SERVE_INTERNAL_H
#define CONCLAVE_NODE_SERVE_INTERNAL_H

#include <string.h>

#include "containers/index.h"
#include "serve_protocol.h"

struct waiter {     // a client that gets events about its claim
    uint64_t claim; // 0: none
    uint64_t endpoint;
};

struct lease_user {       // the client that gets the events about a lease's grants
    uint64_t lease : 63;  // 0: none
    uint64_t listens : 1; // the client has WIRE_ACQUIRE_LISTEN, and only such a client replaces it
    uint64_t endpoint;
};

#define RENEWERS_IN_SET 4u
struct renewers {
    struct renewer_set {
        struct service_renewer {
            uint64_t session, endpoint;
        } all[RENEWERS_IN_SET];
    } * sets;
    uint32_t count;
};

#define HOLDER_ADDRESSES 3u // at which the holder of a grant may be

struct service_subscriber {
    uint64_t endpoint;
    uint64_t sequence; // of the subscriber's request
    uint64_t until_ns;
    union {
        uint64_t timeout_us;  // WIRE_OP_SUBSCRIBE
        uint64_t lost_leader; // WIRE_OP_STATUS
    };
    uint16_t op;
    uint16_t generation; // changes if the client may have missed an event. Never 0
};

struct subscribers {
    struct service_subscriber *list;
    struct index index; // by endpoint. A slot is the position in the list, plus 1
    uint32_t count, capacity;
    uint32_t untold;  // so many at the front of the list have not been told of `leader` yet
    uint32_t cleaned; // the position that was last checked for expiry
    uint16_t generation;
    uint16_t leader; // 0: none is known
    uint64_t term;
};

struct kept_event { // an event for a client, which is repeated until it is acknowledged
    struct wire_event event;
    uint64_t endpoint; // 0: not known yet
    uint64_t due_ns;
    uint32_t next;  // slot in the same queue, or among the free ones. 0: none
    uint8_t copies; // that were sent
    uint8_t waits;  // how often it has waited for its endpoint to become known
    bool is_open;   // not acknowledged
};

#define EVENT_QUEUES 11u // events in the last queue wait for 1.3 s

struct service_events {
    struct kept_event *slots; // from 1
    uint32_t capacity, used, free;
    uint32_t serial; // counts events, for their ids
    struct event_queue {
        uint32_t first, last;
    } queues[EVENT_QUEUES];
    uint64_t due_ns; // of the first event in any queue, or earlier
};

struct pace_window { // what was counted when the present window began
    uint64_t began_ns, requests, applied, traced;
    uint64_t hop_ns[WIRE_HOPS];
    struct histogram_copy request, disk;
};

struct follower_pace { // how long a follower takes to store an entry
    uint32_t id, p50_ns, p99_ns;
    struct histogram_copy before; // when the present window began
};

struct reporting {
    struct pace_window window;
    struct wire_pace pace; // rates and latencies of the last whole window
    struct follower_pace followers[WIRE_MEMBERS_MAX];
    uint64_t refused_ns[WIRE_ALL_FILLS]; // when a table last had no room. 0: never
};

struct wait_search {
    uint64_t due_ns, wanted_until_ns; // of the next step; a client wants results until then
    uint64_t time_ns;                 // cluster time when the present search began
    uint32_t slot;                    // 0: between two searches
    struct waited_locks found, last;  // by the present search, and by the last whole one
};

struct log_question { // would an entry that is not applied yet revoke this caller?
    uint64_t applied, last, last_term, stamp, issued_s, fingerprint;
};

#define WEIGHED_UPLOADS 256u

struct service_work {
    struct work_ahead expiries;
    uint64_t began_ns;      // of the unfinished entry
    uint64_t index;         // of that entry
    struct weighed_upload { // the ranges in uploads of steps. A collision only loses an estimate
        uint64_t id;
        uint32_t weight;
    } uploads[WEIGHED_UPLOADS];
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
    // The last clients that were told that their lease has ended.
    struct lease_user told_of_end[HOLDER_ADDRESSES];
    struct renewers renewers;
    struct subscribers subscribers;
    struct service_events events;
    uint64_t notify_ns; // these two send nothing more before this time
    struct service_work work;
    struct reporting reporting;
    struct wait_search search;
    struct log_question checked; // the last one, cached
    uint16_t checked_denial;     // its answer: the detail of WIRE_DENIED, or 0
};

// ---- callers.c

// Stamps a checked request with its sender's identity. False: it was refused.
bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller);
bool service_is_gateway(void *service, uint32_t stamp);
// A name's *standing*: whether it is a known identity or an administrator, and before which date
// its credentials are revoked. Adds what the state machine cannot know: is_administrator and now_s.
void service_complete_standing(const struct service *service, const struct wire_request *request,
                               struct wire_standing *standing);

// ---- subscribers.c and events.c

static inline bool endpoint_is_same_client(uint64_t a, uint64_t b) {
    return ((a ^ b) & ~ENDPOINT_NARROW) == 0;
}
// For messages that can wait. The other packets are for replies and for the protocol.
static inline bool service_has_packets(const struct service *service) {
    return comms_free_packets(service->comms) > OUTBOX_PACKETS / 2;
}

bool subscribers_size_table(struct service *service, uint32_t sessions, char error[256]);
void subscribers_add(struct service *service, uint64_t endpoint,
                     const struct wire_request *request);
struct service_subscriber *subscribers_find(const struct service *service, uint64_t endpoint);
void subscribers_note_missed(struct service *service, struct service_subscriber *one);
void subscribers_tell_some(struct service *service); // while some are `untold`

bool events_size_table(struct service *service, uint32_t claims, char error[256]);
// With `endpoint` 0, the event goes to the sender of the lease's next renewal, if that comes soon.
void events_send(struct service *service, uint64_t endpoint, const struct wire_event *event);
void events_acknowledge(struct service *service, uint64_t endpoint,
                        const struct wire_request *request);
void events_send_some(struct service *service); // that are due

// ---- renewers.c

bool renewers_size_table(struct service *service, uint32_t sessions, char error[256]);
void renewers_note(struct service *service, uint64_t session, uint64_t endpoint);
uint64_t renewers_find(const struct service *service, uint64_t session); // 0: not known

// ---- apply.c and waits.c

// The state machine calls this when a claim changes that its client did not ask about.
void service_on_notice(void *context, const struct machine_notice *notice);
void service_search_waits(struct service *service); // a small step, when one is due
uint64_t service_lease_endpoint(const struct service *service, uint64_t lease); // 0: not known
// Answers WIRE_OP_WAITS for a client with this stamp. Returns the number of bytes.
uint32_t service_write_waits(struct service *service, uint32_t stamp, void *value);

#endif
