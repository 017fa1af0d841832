// What ties a client to the cluster: its sessions, which execute each command once, and its leases.
//
// This module changes the tables of sessions and leases, their indexes, the wheel of leases and
// m->outages. It calls locks/ and keys/ to end what a lease holds, and to answer retries. It uses
// access/ for quotas.
#ifndef CONCLAVE_MACHINE_SESSIONS_H
#define CONCLAVE_MACHINE_SESSIONS_H

#include "machine/state/state.h"

// session.c
// Calls `execute` for a new command. A retry gets the cached reply. Commands of an unknown session,
// or with a sequence below the session's window, are refused.
void session_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                 command_fn *execute);
// Caches the reply to a command that was unfinished at the end of session_run().
void session_finish(struct machine *m, const struct wire_request *request,
                    const struct machine_reply *reply);
// Like session_run(), for a request of a pack that wire_request_is_plain_lock(), if the request is new and can
// take a fast path of locks/. False: it cannot, and nothing has changed.
bool session_run_fast_path(struct machine *m, const struct wire_request *request,
                           uint32_t name_hash, struct machine_reply *reply);
// Like a command_fn, as if the table had room for `limit` sessions. False: the slice has ended.
bool session_open(struct machine *m, const struct wire_request *request, uint32_t limit,
                  struct machine_reply *reply);
command_fn session_close;
// `op` is 0 in an unused entry of the cache, and can be any number in a damaged snapshot.
static inline enum wire_retry session_retry_of(const struct cached_reply *cached) {
    return wire_operation_exists(cached->op) ? wire_operation(cached->op)->retry
                                             : WIRE_RETRY_NUMBERS;
}
uint64_t session_hash_stamped(const struct wire_request *request); // omits the sender's identity
// The hash that identifies a retry in a pack. It uses the hash_of_text() that a lock needs anyway.
static inline uint32_t session_mark_packed(const struct wire_request *request, uint32_t text_hash) {
    uint64_t shape; // the operation, the mode, the lengths and the count
    memcpy(&shape, &request->op, sizeof shape);
    uint64_t sum = shape * 0x9e3779b97f4a7c15ull + request->lease * 0xbf58476d1ce4e5b9ull +
                   request->token * 0x94d049bb133111ebull + request->amount * 0xd6e8feb86659fd93ull;
    return (uint32_t)(sum >> 32) ^ text_hash;
}
bool session_evict_idle(struct machine *m); // false: no session has been idle for long enough
bool session_close_all_of(struct machine *m, uint32_t owner); // false: the slice has ended
void session_index(struct machine *m, uint32_t slot);
// Are this session's id and nonce unique?
bool session_is_unique(const struct machine *m, const struct session *session);

// lease.c
command_fn lease_grant;
command_fn lease_keepalive;
command_fn lease_keepalive_many;
command_fn lease_revoke;
command_fn lease_expire;
// `status` and `session` are those of lock_end_all_of_lease(). False: the slice has ended.
bool lease_end(struct machine *m, uint32_t slot, enum wire_status_code status, uint64_t session);
static inline uint32_t lease_weight(const struct lease *lease) { // see machine_weigh()
    return 1 + lease->key_count + lease->claim_count;
}
void lease_index(struct machine *m, uint32_t slot);

// outage.c. An outage is a gap in the log's times. It delays the end of *pausable* leases.
#define OUTAGE_GAP_NS SECOND_NS // four ticks
void outage_note(struct machine *m, uint64_t time_ns);
// Call this before the time of the entry becomes m->head.time_ns. With Raft, a NOOP begins a term.
// In the Byzantine mode, reads are NOOPs too, and the primary changes in turns.
static inline void outage_note_entry(struct machine *m, bool is_noop, uint64_t time_ns) {
    if (time_ns - m->head.time_ns >= OUTAGE_GAP_NS || (is_noop && !machine_is_uniform(m)))
        outage_note(m, time_ns);
}
void outage_note_service(struct machine *m, const struct lease *lease); // sets m->start.served_ns
// For a lease that has just got its deadline. Only later outages will delay its end.
static inline void lease_mark_pausable(struct machine *m, struct lease *lease) {
    lease->renewals = LEASE_PAUSABLE | (m->outages.paused_ms & (LEASE_PAUSABLE - 1));
    if (m->start.served_ns == 0) outage_note_service(m, lease);
}
// The time from which EXPIRE_LEASES can end the lease.
uint64_t lease_end_ns(const struct machine *m, const struct lease *lease);
// The time before which this node proposes no expiry of the lease, as known at `time_ns`.
uint64_t lease_spared_until_ns(struct machine *m, const struct lease *lease, uint64_t time_ns);

// read_lease.c
query_fn lease_read_ttl;
query_fn lease_list;
struct wire_lease lease_describe(const struct machine *m, uint32_t slot, uint64_t time_ns);
query_fn lease_read_note;
query_fn lease_read_identities;

#endif
