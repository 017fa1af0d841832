// Leader elections: one candidate leads at a time, and every client can find out which one.
//
// A candidate calls conclave_grant_acquire() with CONCLAVE_LEADERSHIP. The leader has a fencing
// token, like the holder of a lock, and a value that all clients can read, for example its address.
// A leader stops leading when it resigns, when its lease ends, when an operator forces it out, or,
// with CONCLAVE_PREEMPT, when a candidate with higher priority campaigns.
//
// A leader may rely on its leadership while conclave_grant_held() returns true: no other candidate
// leads at that time. CONCLAVE_PREEMPT is the exception. There the new leader leads at once, and
// the old one may learn of it a little later (on_lost). Until then only the tokens distinguish
// them: the old leader's token is stale.
#ifndef CONCLAVE_ELECTION_H
#define CONCLAVE_ELECTION_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// Changes the leader's value. CONCLAVE_OK, _NOT_HOLDER (this token no longer leads), _LEASE_EXPIRED
// (the lease is past its deadline, so the leadership is about to end), _FULL, _UNKNOWN, _TIMEOUT.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_proclaim_start(conclave_t *handle, const char *name, uint64_t token, const void *value,
                        uint32_t value_length, conclave_done_fn done, void *context);
// Ends a leadership by its token; the next candidate then leads. Statuses as for
// conclave_lock_release_start().
enum conclave_status conclave_resign_start(conclave_t *handle, const char *name, uint64_t token,
                                           conclave_done_fn done, void *context);
// Reads the current leader: result.token, .lease, .value. CONCLAVE_OK, _NOT_FOUND (there is no
// leader), _TIMEOUT.
enum conclave_status conclave_leader_start(conclave_t *handle, const char *name,
                                           conclave_done_fn done, void *context);

// These work like the calls of the same names for locks. check: does this token still lead?
// force_release: an operator ends the leadership. holders: the leader. queue: the candidates, in
// the order in which they will lead.
enum conclave_status conclave_election_check_start(conclave_t *handle, const char *name,
                                                   uint64_t token, conclave_done_fn done,
                                                   void *context);
enum conclave_status conclave_election_force_release_start(conclave_t *handle, const char *name,
                                                           uint64_t token, conclave_done_fn done,
                                                           void *context);
enum conclave_status conclave_election_holders_start(conclave_t *handle, const char *name,
                                                     conclave_done_fn done, void *context);
enum conclave_status conclave_election_queue_start(conclave_t *handle, const char *name,
                                                   uint64_t skip, conclave_done_fn done,
                                                   void *context);

// ---------------------------------------------------------------- blocking calls
//
// The rules for blocking calls in conclave.h apply.

CONCLAVE_MUST_CHECK enum conclave_status conclave_proclaim(conclave_t *handle, const char *name,
                                                           uint64_t token, const void *value,
                                                           uint32_t value_length);
enum conclave_status conclave_resign(conclave_t *handle, const char *name, uint64_t token);
// *value_length: set it to the size of your buffer `value`. The call replaces it with the length of
// the leader's value. A value that does not fit is cut off.
enum conclave_status conclave_leader(conclave_t *handle, const char *name, uint64_t *token,
                                     uint64_t *lease, void *value, uint32_t *value_length);
enum conclave_status conclave_election_check(conclave_t *handle, const char *name, uint64_t token,
                                             uint64_t *newest);
enum conclave_status conclave_election_force_release(conclave_t *handle, const char *name,
                                                     uint64_t token, uint64_t *lost);
enum conclave_status conclave_election_holders(conclave_t *handle, const char *name,
                                               struct conclave_claim *claims, uint32_t max,
                                               uint32_t *listed, uint64_t *count);
enum conclave_status conclave_election_queue(conclave_t *handle, const char *name, uint64_t skip,
                                             struct conclave_claim *claims, uint32_t max,
                                             uint32_t *listed, uint64_t *count);

#ifdef __cplusplus
}
#endif

#endif
