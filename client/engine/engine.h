// The client engine: all of libconclave except sockets, clocks and random numbers.
//
// Datagrams come in through engine_receive() and go out through engine_send(). The caller passes in
// the time, a random seed and all memory. So the same engine runs in the library and in the
// simulator.
//
// Exactly once: a logged operation gets a session and a sequence number when it is first sent, and
// every retry repeats them. The cluster executes it once. It stores the replies to the last
// WIRE_SESSION_WINDOW sequence numbers of a session, so the engine never has more of them open, and
// opens more sessions for more operations. If no reply arrives before the deadline, the status is
// WIRE_UNKNOWN if the operation was ever sent, and ENGINE_TIMEOUT if it was not: then nothing has
// happened. A change with WIRE_UNKNOWN can't take effect after the result of a later one has been
// reported. Reads can be repeated freely.
//
// How to drive the engine: call engine_tick(), and then engine_send() until it returns false, after
// every datagram received, and when engine_next_timeout() has come. After the start of an
// operation, engine_send() is enough. Callbacks run inside engine_receive(), engine_tick() and
// engine_close(). They may start operations. A function that starts an operation calls no callback.
// The state is consistent during a callback, and none of it is on the stack: engine_forked() works
// even if the callback never returns.
//
// The engine has four parts, and each has its own state. requests/ talks to the cluster. locks/,
// watches/ and transfers/ use it, and know nothing of each other. engine.c connects them.
#ifndef CONCLAVE_CLIENT_ENGINE_H
#define CONCLAVE_CLIENT_ENGINE_H

#include "common/entry.h"
#include "common/types.h"
#include "lists.h"

struct engine; // opaque

size_t engine_bytes(const struct engine_options *options);
size_t engine_bytes_to_zero(const struct engine_options *options); // the rest may have any content
// The memory must be aligned to 64 and zeroed, and still belongs to the caller.
struct engine *engine_create(void *memory, const struct engine_options *options, uint64_t now_ns);
// Sets the addresses to which the host name of a configured endpoint now resolves. The IP address 0
// means that the name does not resolve: the caller drops datagrams to that address.
void engine_set_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                          uint32_t count);
// The same, but the engine uses the addresses only for questions to this endpoint's node.
void engine_note_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                           uint32_t count);
// For a gateway: this secret in its frames shows that it has applied the user's quota. 0: none.
void engine_mark_paced(struct engine *engine, uint64_t secret);
bool engine_misses_nodes(const struct engine *engine); // no node answers, or none knows a leader
// Ends everything that is open with ENGINE_CLOSED. Nothing can be started afterwards.
void engine_close(struct engine *engine);
// To be called before engine_close(), until it returns false: closes the sessions, so that the
// cluster has room for others. Send each datagram once, and don't wait for a reply. If a datagram
// is lost, the sessions end when they have been idle for long enough.
bool engine_close_session(struct engine *engine, struct engine_datagram *datagram);
// To be called in a child process after fork(): session.c explains what happens to the parent's
// leases and requests.
void engine_forked(struct engine *engine, uint64_t now_ns, uint64_t seed);

// All functions that start an operation return WIRE_OK, or the reason why it was not started:
// WIRE_BAD_REQUEST, WIRE_BUSY, ENGINE_LIMIT or ENGINE_CLOSED. `done` may be NULL. It is called
// exactly once after WIRE_OK, and otherwise never.
enum wire_status_code engine_start(struct engine *engine, uint64_t now_ns,
                                   const struct engine_call *call, engine_done_fn done,
                                   void *context);

// ---------------------------------------------------------------- keys
//
// conclave/keys.h describes these *tasks*. They copy their arguments, and choose their requests.
// They also return WIRE_TOO_LARGE, and CONCLAVE_SYSTEM if there is no memory.

size_t engine_task_bytes(void);
enum wire_status_code engine_get(struct engine *engine, uint64_t now_ns,
                                 const struct engine_get_options *options,
                                 const struct engine_task *task);
// WIRE_LISTING_KEYS also stands for ranges. Claims and leases have no option but the prefix. Their
// records are in result.value as the cluster has sent them, and result.next is the next page.
enum wire_status_code engine_list(struct engine *engine, uint64_t now_ns, enum wire_listing listing,
                                  const struct conclave_list_options *options,
                                  const struct engine_task *task);
// Lists the first keys of a range, until they have some hundred KiB. No change of theirs can make
// that begin again. result.value has a struct entry_form for each key.
enum wire_status_code engine_list_for_mirror(struct engine *engine, uint64_t now_ns,
                                             const struct conclave_list_options *options,
                                             const struct engine_task *task);
// Of a struct conclave_grant in a step, the engine uses only the id.
enum wire_status_code engine_transact(struct engine *engine, uint64_t now_ns,
                                      const struct engine_transaction *transaction,
                                      const struct engine_task *task);
// Stops an open task from sending anything more. `done` runs at once, or with the next tick.
void engine_give_up_task(struct key_task *task);

// ---------------------------------------------------------------- large values

// Reads a large value into `buffer`, which has large.length bytes and must stay valid until `done`. The
// name is copied. The result is WIRE_NOT_FOUND if the upload is gone, because the key has changed.
// The timeout counts from the latest part, so that a watch gets past each value on a slow line too.
// The timeout does not run while the fetch waits for a slot.
enum wire_status_code engine_fetch(struct engine *engine, uint64_t now_ns, const char *name,
                                   uint32_t name_length, struct wire_large large, void *buffer,
                                   engine_done_fn done, void *context);
// Ends the fetch, or the read or change of engine_start() that has this context, if
// there is one. Calls `done` at once, with WIRE_CANCELLED, or with WIRE_UNKNOWN if the change was
// sent. That change is never sent again. Releases, revocations and grants of leases go on.
void engine_give_up_call(struct engine *engine, const void *context);

// ---------------------------------------------------------------- locks and elections

enum wire_status_code engine_acquire(struct engine *engine, uint64_t now_ns,
                                     const struct engine_acquire_options *options,
                                     engine_done_fn done, void *context);
// Acquires several locks at once, or none of them. list: an array of struct wire_wanted, each
// followed by its name, as in WIRE_OP_ACQUIRE_ALL. The engine copies it. In the result `amount` is
// the position of the name that another client holds. `user` must not be NULL.
enum wire_status_code engine_acquire_all(struct engine *engine, uint64_t now_ns, const void *list,
                                         uint32_t length, uint64_t lease, uint64_t wait_ms,
                                         const struct engine_user *user, engine_done_fn done,
                                         void *context);
enum wire_status_code engine_release(struct engine *engine, uint64_t now_ns,
                                     const struct engine_release_options *options,
                                     engine_done_fn done, void *context);
// Ends the acquire with this context at once, if there is one, and calls its `done` with WIRE_CANCELLED.
// The engine then withdraws the acquire at the cluster, as after WIRE_UNKNOWN.
// A conversion of a hold goes on instead, until the cluster has cancelled or granted it. False: no
// acquire has this context.
bool engine_give_up_claim(struct engine *engine, uint64_t now_ns, const void *context);
// Is the operation with this context an acquire that has re-entered? Then only its result is due.
bool engine_has_reentered(const struct engine *engine, const void *context);

enum wire_status_code engine_convert(struct engine *engine, uint64_t now_ns,
                                     const struct engine_convert_options *options,
                                     engine_done_fn done, void *context);
enum wire_status_code engine_give_back(struct engine *engine, uint64_t now_ns, const char *name,
                                       uint32_t name_length, uint64_t lease);
// Call this before engine_close(): it gives back all locks that are only kept. Returns the number
// of such returns, other releases and abandoned acquires that the cluster has not yet confirmed.
uint32_t engine_give_back_all(struct engine *engine, uint64_t now_ns);
// The fast path for a kept lock, which the engine still has from an earlier acquire. It needs
// options.user. After token 0, nothing has happened: call engine_acquire().
uint64_t engine_reuse_kept(struct engine *engine, uint64_t now_ns,
                           const struct engine_acquire_options *options, uint64_t *hold);

// A hold is one acquire with an id (struct conclave_grant). A release also returns WIRE_NOT_HOLDER.
enum wire_status_code engine_hold_release(struct engine *engine, uint64_t now_ns, uint64_t hold,
                                          engine_done_fn done, void *context);
// The fast path for a kept lock. After false, nothing has happened. Sets *goes_back if the next
// tick returns the lock to the cluster.
bool engine_hold_release_kept(struct engine *engine, uint64_t now_ns, uint64_t hold,
                              bool *goes_back);
bool engine_hold_is_held(const struct engine *engine, uint64_t now_ns, uint64_t hold);
uint64_t engine_hold_token(const struct engine *engine, uint64_t now_ns, uint64_t hold,
                           uint32_t index);

// Call these before a write that a lock's token fences, and when the write's status is final.
// engine_transact() does this by itself. A token that is
// ENGINE_STANDING_RELEASED must not be sent, because the caller has released its lock.
enum engine_standing engine_fence_begin(struct engine *engine, const char *name,
                                        uint32_t name_length, uint64_t token,
                                        struct grant_reference *fence);
void engine_fence_end(struct engine *engine, struct grant_reference fence,
                      enum wire_status_code status);

// Short forms for exclusive locks.
static inline enum wire_status_code engine_lock_acquire(struct engine *engine, uint64_t now_ns,
                                                        const char *name, uint32_t name_length,
                                                        uint64_t lease, uint64_t wait_ms,
                                                        engine_done_fn done, void *context) {
    struct engine_acquire_options options = {
        .name = name, .name_length = name_length, .lease = lease, .wait_ms = wait_ms};
    return engine_acquire(engine, now_ns, &options, done, context);
}
static inline enum wire_status_code engine_lock_release(struct engine *engine, uint64_t now_ns,
                                                        const char *name, uint32_t name_length,
                                                        uint64_t token, engine_done_fn done,
                                                        void *context) {
    struct engine_release_options options = {
        .name = name, .name_length = name_length, .token = token};
    return engine_release(engine, now_ns, &options, done, context);
}

// ---------------------------------------------------------------- watches

enum wire_status_code engine_watch_open(struct engine *engine, uint64_t now_ns,
                                        const struct engine_watch_options *options, uint64_t *id);
bool engine_watch_close(struct engine *engine, uint64_t id); // false: there is no such watch

// ---------------------------------------------------------------- leases that the engine renews

enum wire_status_code engine_lease_keep(struct engine *engine, uint64_t now_ns,
                                        const struct engine_lease_options *options,
                                        engine_done_fn done, void *context);
// Ends the engine_lease_keep() with this context at once, if there is one, and calls its `done` with
// WIRE_CANCELLED. If the cluster grants the lease, it expires.
void engine_give_up_lease(struct engine *engine, const void *context);
// Stops renewing the lease, and revokes it.
enum wire_status_code engine_lease_close(struct engine *engine, uint64_t now_ns, uint64_t lease,
                                         engine_done_fn done, void *context);
// Only stops renewing the lease. False: the engine does not know this lease.
bool engine_lease_forget(struct engine *engine, uint64_t now_ns, uint64_t lease);
// Reports the leases and holds that are lost by now, and calls no other callback. Unlike a tick,
// this may run during a callback. With `closes`, it reports all the others as ENGINE_CLOSED.
void engine_tell_losses(struct engine *engine, uint64_t now_ns, bool closes);
// For a caller that can't drive the engine for now: starts the requests that can't wait in the
// `deputy`, a second engine for the same group and identity, which may be NULL. Their answers
// change this engine, but run none of its callbacks. This may run during a callback too. Call it
// before each round of the deputy, and close the deputy before this engine.
struct engine_cover engine_cover(struct engine *engine, struct engine *deputy, uint64_t now_ns);
// Call this once, before the deputy's first request. The deputies of two clones of a machine then
// share a session, so that one of them notices the other (session.c).
void engine_appoint_deputy(const struct engine *engine, struct engine *deputy);
bool engine_has_operations(const struct engine *engine);
// As engine_next_timeout(), but UINT64_MAX if the engine renews no lease.
uint64_t engine_next_timeout_of_holder(const struct engine *engine);
uint32_t engine_lease_locks(const struct engine *engine, uint64_t lease); // held or kept
// The time until the lease counts as lost. 0: it is lost, or the engine does not renew it.
uint64_t engine_lease_remaining_ns(const struct engine *engine, uint64_t now_ns, uint64_t lease);

// ---------------------------------------------------------------- driving

// Takes one received datagram, whose bytes must be aligned to 8. The engine counts and drops
// everything that does not answer an open request.
void engine_take(struct engine *engine, uint64_t now_ns, const struct engine_datagram *datagram);
static inline void engine_receive(struct engine *engine, uint64_t now_ns, uint64_t from,
                                  const void *bytes, uint32_t length) {
    engine_take(engine, now_ns, &(struct engine_datagram){from, length, bytes});
}
void engine_tick(struct engine *engine, uint64_t now_ns);
// Fills in the next datagram to send. False: there is none at present.
bool engine_send(struct engine *engine, uint64_t now_ns, struct engine_datagram *datagram);
// May be called after the start of an operation. True: so many changes are in flight that the new
// change should share a datagram with those that follow. The caller then need not call
// engine_send() now, and engine_next_timeout() has come.
bool engine_postpone_send(struct engine *engine);
// The time of the next work for engine_tick() or engine_send(), once engine_send() has returned
// false. It may be in the past: then there is work now. UINT64_MAX: there is no work until the
// caller starts something.
uint64_t engine_next_timeout(const struct engine *engine);

// ---------------------------------------------------------------- for a caller that encrypts

// Ends all operations with WIRE_UNAUTHENTICATED. No datagram has reached a node from `since_ns` on. Changes
// that were sent before that time end with WIRE_UNKNOWN.
void engine_refuse_all(struct engine *engine, uint64_t since_ns);
bool engine_is_revoked(const struct engine *engine); // a node has denied the credentials
// While new credentials wait for their handshake, denials of the revoked credentials are postponed.
void engine_set_renewing(struct engine *engine, bool renewing);
void engine_credentials_replaced(struct engine *engine, uint64_t now_ns);
// The caller could not send before its handshake, so the silence of the nodes has meant nothing.
void engine_can_send_again(struct engine *engine, uint64_t now_ns);
// Sends the requests to this node, which is known to run, unless a leader has answered before.
void engine_suggest_node(struct engine *engine, uint64_t address);
// Has the cluster removed the node with this id? 0 is no id.
bool engine_has_retired(const struct engine *engine, uint16_t node);
// The same, for a node that has just proved its id. True: the caller must not use the node.
bool engine_refuses_node(struct engine *engine, uint64_t now_ns, uint16_t node);
// Lists the addresses that the engine knows and that are worth a try. Returns their number.
uint32_t engine_nodes(const struct engine *engine, uint64_t addresses[ENGINE_NODES_MAX]);

// ---------------------------------------------------------------- what the engine knows

uint64_t engine_cluster(const struct engine *engine); // 0: not known yet
uint32_t engine_groups(const struct engine *engine);  // number of groups; 0: not known yet
uint32_t engine_group(const struct engine *engine);   // valid once engine_groups() is not 0
// Asks for the cluster's id and number of groups now, even if no operation needs them yet.
void engine_learn_cluster(struct engine *engine);
uint64_t engine_session(const struct engine *engine); // the first session; 0: none
// Before the first change: continues the session of a process that has ended. That needs no quota,
// and the delayed requests of that process are refused from then on.
void engine_inherit_session(struct engine *engine, uint64_t session);
uint64_t engine_leader(const struct engine *engine); // the endpoint that gets requests at present
// Smoothed, or the backed-off timeout while replies are late. UINT64_MAX: not known.
uint64_t engine_round_trip_ns(const struct engine *engine);
bool engine_has_results(const struct engine *engine); // true: the next tick reports some
// A sentence that says why nothing goes forward, or which table of the cluster was full. NULL:
// there is no problem.
const char *engine_problem(const struct engine *engine);
// True: the credentials were issued before the time up to which their name is revoked. Then both
// times are set.
bool engine_is_outdated(const struct engine *engine, uint64_t *issued_s, uint64_t *before_s);

// Returns the first invariant that is broken, or NULL. The check visits every slot, so it is for
// tests. Not to be called from a callback, or after engine_close().
const char *engine_check(const struct engine *engine);

void engine_note(struct engine *engine, enum engine_counter counter); // adds 1
uint64_t engine_counter(const struct engine *engine, enum engine_counter counter);

#endif
