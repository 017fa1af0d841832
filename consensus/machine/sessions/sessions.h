// What ties a client to the cluster: its sessions, which execute each command once, and its leases.
//
// This part changes the tables of sessions and leases, their indexes and the wheel of leases. It calls
// locks/ and keys/ to end what a lease holds, and to answer retries. It uses access/ for quotas.
#ifndef CONCLAVE_MACHINE_SESSIONS_H
#define CONCLAVE_MACHINE_SESSIONS_H

#include "machine/state/state.h"

// session.c
// Calls `execute` for a new command. A retry gets the cached reply. Commands of an unknown session,
// or with a sequence below the session's window, are refused.
void session_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                 command_fn *execute);
command_fn session_open;
command_fn session_close;
// `op` is 0 in an unused place of the cache, and can be any number in a damaged snapshot.
static inline enum wire_retry session_retry_of(const struct cached_reply *cached) {
    return wire_operation_exists(cached->op) ? wire_operation(cached->op)->retry
                                             : WIRE_RETRY_NUMBERS;
}
uint64_t session_hash_stamped(const struct wire_request *request); // for entry_hash
bool session_evict_idle(struct machine *m); // false: no session has been idle for long enough
void session_close_all_of(struct machine *m, uint32_t owner);
void session_index(struct machine *m, uint32_t slot);
// Does no other session have its id or its nonce?
bool session_is_unique(const struct machine *m, const struct session *session);

// lease.c
command_fn lease_grant;
command_fn lease_keepalive;
command_fn lease_keepalive_many;
command_fn lease_revoke;
command_fn lease_expire;
// `status` and `session` are those of lock_end_all_of_lease().
void lease_end(struct machine *m, uint32_t slot, uint16_t status, uint64_t session);
void lease_index(struct machine *m, uint32_t slot);

// read_lease.c
query_fn lease_read_ttl;
query_fn lease_list;
query_fn lease_read_note;
query_fn lease_read_identities;

#endif
