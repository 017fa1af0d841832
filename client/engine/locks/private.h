// What only the files of the part "locks" share. A *claim* is an acquire that waits, and a *grant*
// is a lock that the cluster has given. A *kept* grant stays after its release, for the next
// acquire. A *suspect* grant may have been taken away, so the engine asks the cluster.
#ifndef CONCLAVE_CLIENT_LOCKS_PRIVATE_H
#define CONCLAVE_CLIENT_LOCKS_PRIVATE_H

#include "locks.h"

// ---- lease.c
void lease_tick(struct engine_locks *locks, struct timer *timer);
struct engine_lease *lease_find_lease(const struct engine_locks *locks, uint64_t id); // or NULL
struct engine_call lease_renewal_call(struct engine_locks *locks, struct engine_lease *lease);
// False: the deadline stays. renew_ns stays in any case.
bool lease_move_deadline(struct engine_lease *lease, uint64_t first_sent_ns);
uint64_t lease_period_ns(const struct engine_lease *lease); // from one renewal to the next
// 0, or for how long the watchdog withholds a renewal that is due, which this call counts.
uint64_t lease_withheld_ns(struct engine_locks *locks, const struct engine_lease *lease);
static inline enum wire_status_code lease_overdue_reason(const struct engine_lease *lease) {
    return lease->ended != WIRE_OK ? lease->ended : WIRE_UNKNOWN;
}
void lease_close_all(struct engine_locks *locks);
void lease_expire_all(struct engine_locks *locks); // after fork(): the next tick loses them all
// Did the engine renew this lease, and lose it? Then nothing may be acquired under it.
bool lease_is_lost(const struct engine_locks *locks, uint64_t lease);
// The cluster says that the lease has ended. True: the engine was renewing the lease, and has now
// ended all its claims.
bool lease_ended(struct engine_locks *locks, uint64_t lease, enum wire_status_code reason);
// The cluster has taken a grant from this lease at this log index, so older grants are suspect.
void lease_note_taken(struct engine_locks *locks, uint64_t lease, uint64_t index);
void lease_check_grants_later(struct engine_locks *locks, uint64_t lease); // after its next renewal
bool lease_grant_is_suspect(const struct engine_locks *locks, uint64_t lease, uint64_t token);
// WIRE_OK: the engine renews the lease, and the lease is alive. Otherwise WIRE_LEASE_EXPIRED, or
// WIRE_BAD_REQUEST.
enum wire_status_code lease_status(const struct engine_locks *locks, uint64_t lease);
bool lease_is_overdue(const struct engine_locks *locks, uint64_t lease); // the next tick loses it
// Does the lease belong to another copy of this process, such as the parent after fork()?
bool lease_is_copied(const struct engine_locks *locks, uint64_t lease);
// The lease has a new grant whose holder must learn when it is wanted, so it is renewed more often.
void lease_listen(struct engine_locks *locks, uint64_t lease);
void lease_leader_changed(struct engine_locks *locks);

// ---- claim.c
void claim_finish(struct engine_locks *locks, struct engine_claim *claim,
                  const struct engine_result *answer);
static inline void claim_set_caller(const struct engine_locks *locks, struct engine_claim *claim,
                                    uint64_t wait_ms, engine_done_fn done, void *context) {
    claim->wait_ends_ns =
        wait_ms == WIRE_WAIT_FOREVER ? NEVER : locks->requests->now_ns + wait_ms * MS_NS;
    claim->deadline_ns = time_add(claim->wait_ends_ns, locks->requests->options.timeout_ns);
    claim->tries_once = wait_ms == 0;
    claim->done = done;
    claim->context = context;
}
uint64_t claim_wait_left_ms(const struct engine_locks *locks, const struct engine_claim *claim);
// The wait_ms for a request that is sent after its wait has begun. Only a try gets 0.
static inline uint64_t claim_late_wait_ms(const struct engine_locks *locks,
                                          const struct engine_claim *claim) {
    return claim->tries_once ? 0 : max_u64(claim_wait_left_ms(locks, claim), 1);
}
void claim_request_late(struct engine_locks *locks, struct engine_claim *claim); // not a campaign
void claim_granted(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *answer);
void claim_queued(struct engine_locks *locks, struct engine_claim *claim,
                  const struct engine_result *answer);
// The claim was refused, or the wait is over.
void claim_refused(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *answer);
void claim_fail(struct engine_locks *locks, struct engine_claim *claim,
                enum wire_status_code status);
// A new claim for one name, or for several locks if name is NULL. Returns NULL if the caller has
// reached a limit.
struct engine_claim *claim_new(struct engine_locks *locks, const struct name_view *name,
                               uint32_t count, uint64_t lease, const struct engine_user *user);
static inline void claim_wake_at(struct engine_claim *claim, uint64_t time_ns) {
    timer_wake_at(&claim->locks->claim_timers, &claim->timer, time_ns);
}
static inline bool claim_is_due(struct engine_claim *claim, uint64_t time_ns) {
    return timer_is_due(&claim->locks->claim_timers, &claim->timer, time_ns,
                        claim->locks->requests->now_ns);
}
bool claim_wants(const struct engine_claim *claim, struct name_view name);
struct engine_claim *claim_for_view(const struct engine_locks *locks, struct name_view name,
                                    uint64_t lease);
static inline struct engine_claim *claim_for(const struct engine_locks *locks,
                                             const struct engine_name *name, uint64_t lease) {
    return claim_for_view(locks, name_view_of(name), lease);
}
// Moves the claim ahead of the other claims for its name.
void claim_put_first(struct engine_locks *locks, struct engine_claim *claim);
void claim_tick(struct engine_locks *locks, struct timer *timer);
// False: the event is about no claim of this engine.
bool claim_event(struct engine_locks *locks, const struct wire_event *event);
void claim_poll_held(struct engine_locks *locks); // starts polls that the rate limit has delayed
void claim_leader_changed(struct engine_locks *locks);
void claim_fail_lease(struct engine_locks *locks, uint64_t lease, enum wire_status_code status);
bool claim_any_has_lease(struct engine_locks *locks, uint64_t lease);
void claim_lease_closing(struct engine_locks *locks, uint64_t lease);
void claim_close_all(struct engine_locks *locks);

// ---- orphan.c
// The claim is about to end with this result, but the cluster may still have it. The new orphan
// takes over the claim's list of locks.
void orphan_create(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *end);
void orphan_drop_all(struct engine_locks *locks);
// The token that the orphan has got, by this page of holders of one of its locks. 0: none.
uint64_t orphan_find_token(const struct engine_orphan *orphan, const struct engine_result *holders);

// ---- grant.c
// The bucket also has grants of other names.
static inline struct clist *grant_bucket(const struct engine_locks *locks, uint32_t name_hash) {
    return clist_bucket(&locks->grants_by_name, name_hash);
}
static inline void grant_free_slot(struct engine_locks *locks, struct engine_grant *grant) {
    grant->next_free = locks->free_grants;
    locks->free_grants = grant;
    locks->free_grant_count++;
}
static inline struct engine_grant *grant_find_view(const struct engine_locks *locks,
                                                   struct name_view name, uint64_t lease) {
    CLIST_EACH(engine_grant, grant, grant_bucket(locks, name.hash), by_name) {
        if (grant->lease == lease && name_is(&grant->name, name)) return grant;
    }
    return NULL;
}
static inline struct engine_grant *grant_find(const struct engine_locks *locks,
                                              const struct engine_name *name, uint64_t lease) {
    return grant_find_view(locks, name_view_of(name), lease);
}
struct engine_grant *grant_add(struct engine_locks *locks, const struct engine_claim *claim,
                               uint64_t token);
// False: the event is about no grant of this engine.
bool grant_event(struct engine_locks *locks, const struct wire_event *event);
// The likely reason why a grant under a live lease was taken, if the cluster no longer tells it.
enum wire_status_code grant_taken_reason(const struct engine_name *name, uint8_t mode);
void grant_suspect_lease(struct engine_locks *locks, uint64_t lease); // all its grants
// Drops all grants of the lease, without callbacks. Their holds are lost for this reason.
void grant_drop_lease(struct engine_locks *locks, uint64_t lease, enum wire_status_code reason);
// Like grant_drop_lease(), but remembers the grants for as long as their slots are not needed.
void grant_inherit_lease(struct engine_locks *locks, uint64_t lease);
void grant_tick(struct engine_locks *locks);
void grant_suspect(struct engine_locks *locks, struct engine_grant *grant);
void grant_drop(struct engine_locks *locks, struct engine_grant *grant);
// Like grant_drop_lease() for a lease that may still be alive: returns its unused grants.
void grant_leave_lease(struct engine_locks *locks, uint64_t lease);
// Evicts as many unused grants of the lease as it can. Returns the last release, or NULL.
struct engine_request *grant_evict_unused(struct engine_locks *locks, uint64_t lease);
uint64_t grant_oldest_in_use_ns(const struct engine_locks *locks, uint64_t lease); // or NEVER
bool grant_any_has_acquire_flags(const struct engine_locks *locks, uint64_t lease);

static inline struct grant_reference grant_refer(struct engine_grant *grant) {
    return (struct grant_reference){grant, grant->generation};
}
static inline bool grant_is_there(struct grant_reference reference) {
    return reference.grant && reference.grant->generation == reference.generation;
}
// The number of the grant's users: its open acquires, less what the engine holds for a moment.
static inline uint32_t grant_users(const struct engine_grant *grant) {
    return grant->depth - grant->admitting - (grant->upgrade && grant->upgrade->ends_hold);
}
static inline bool grant_has_only_holds(const struct engine_grant *grant) {
    return grant->holds.count > 0 && grant_users(grant) == grant->holds.count;
}
static inline bool grant_is_kept(const struct engine_grant *grant) {
    return (grant->acquire_flags.bits & WIRE_ACQUIRE_KEEP) != 0;
}
static inline struct engine_call grant_call(const struct engine_grant *grant, uint16_t op) {
    return (struct engine_call){.op = op,
                                .mode = grant->name.space,
                                .name = grant->name.text,
                                .name_length = grant->name.length,
                                .name_hash = grant->name.hash,
                                .lease = grant->lease,
                                .token = grant->token};
}

// ---- keep.c
bool keep_admits(const struct engine_grant *grant, uint8_t mode); // may it get another user?
// False: this user must hear when the lock is wanted, but the cluster would not say so.
static inline bool keep_can_tell(const struct engine_grant *grant, const struct engine_user *user) {
    return grant->acquire_flags.bits != 0 || !user || !user->on_wanted;
}
void keep_begin_hold(struct engine_locks *locks, struct engine_grant *grant, uint8_t mode,
                     uint64_t keep_ns);
void keep_end_hold(struct engine_locks *locks, struct engine_grant *grant);
// Ends one hold without a result. After its last hold, a grant that is not kept goes back.
void keep_leave(struct engine_locks *locks, struct engine_grant *grant);
// Returns the grant to the cluster as soon as it is unused.
void keep_give_back(struct engine_locks *locks, struct engine_grant *grant);
// Drops an unused grant now, as an operation of the caller. False: too many operations are open.
bool keep_evict(struct engine_locks *locks, struct engine_grant *grant);
// Like keep_evict(), but returns the release, or NULL.
struct engine_request *keep_release_now(struct engine_locks *locks, struct engine_grant *grant);
bool keep_make_room(struct engine_locks *locks, uint32_t count); // false: too few can be evicted
// True: the cluster has had no room for a claim, and an unused lock is on its way back.
bool keep_relieve_cluster(struct engine_locks *locks, const struct engine_result *answer);
// The grant is being dropped.
void keep_forget(struct engine_locks *locks, struct engine_grant *grant);
void keep_tick(struct engine_locks *locks, struct timer *timer);
void keep_start_returns(struct engine_locks *locks);

// ---- hold.c
// Reserves a hold for a claim of `count` locks, and returns the hold's id. locks.free_holds must
// have that many.
uint64_t hold_reserve(struct engine_locks *locks, uint32_t count, const struct engine_user *user);
struct engine_hold *hold_find(const struct engine_locks *locks, uint64_t id); // NULL: it has ended
void hold_attach(struct engine_hold *hold, struct engine_grant *grant); // as the hold's next lock
void hold_free(struct engine_hold *hold);
// These two only mark the grant's holds, and hold_tell() runs the callbacks. A lost hold no longer
// counts as a user of the grant.
void hold_lose_all(struct engine_grant *grant, enum wire_status_code reason);
void hold_want_all(struct engine_grant *grant);
void hold_tell(struct engine_locks *locks);
// For lease_tell_losses() and cover.c. The holds keep their grants.
void hold_note_losses(struct engine_locks *locks, bool closes);
void hold_note_taken(struct engine_grant *grant, enum wire_status_code reason);
void hold_tell_losses(struct engine_locks *locks);

// ---- fence.c
void fence_close(struct engine_locks *locks, struct engine_grant *grant); // a write may come late

// ---- wanted.c
// For a new grant with acquire flags.
void wanted_listen(struct engine_locks *locks, struct engine_grant *grant);
void wanted_note(struct engine_locks *locks, struct engine_grant *grant);
// Like wanted_note(), for an acquire of this engine. The grant stays kept.
void wanted_locally(struct engine_locks *locks, struct engine_grant *grant);
// False: the event is about no grant of this engine.
bool wanted_event(struct engine_locks *locks, const struct wire_event *event);
// `sum` is a renewal's checksum of the wanted grants. If ours differs, all grants become suspect.
void wanted_compare(struct engine_locks *locks, uint64_t lease, uint32_t sum);

// ---- local.c
void local_begin(struct engine_locks *locks, struct engine_claim *claim);
void local_tick(struct engine_locks *locks, struct engine_claim *claim);
// The cluster has granted this shared claim. Reports the grant, and admits the readers that wait
// behind the claim.
void local_finish_with_readers(struct engine_locks *locks, struct engine_claim *claim,
                               struct engine_grant *grant, const struct engine_result *answer);
void local_wake_first(struct engine_locks *locks, const struct engine_name *name, uint64_t lease);
// The grant or the queue of this name has changed.
static inline void local_wake_next(struct engine_locks *locks, const struct engine_name *name,
                                   uint64_t lease) {
    if (locks->kept.local_claims > 0) local_wake_first(locks, name, lease);
}

// ---- convert.c
// Converts a wanted grant down if its users only read, so that other readers need not wait for
// them. A child process leaves that to its parent.
void convert_for_readers(struct engine_locks *locks, struct engine_grant *grant);
// A conversion up is about to end with this result, which the function may change.
void convert_ended(struct engine_locks *locks, const struct engine_claim *claim,
                   struct engine_result *result);
// After convert_ended(). True: a new claim has taken over the caller, who gets no result yet.
bool convert_begin_again(struct engine_locks *locks, const struct engine_claim *claim,
                         struct engine_result *result);

#endif
