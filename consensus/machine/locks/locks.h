// Locks, semaphores and elections, and the claims of their holders and waiters.
//
// This module changes the tables of locks and claims, their indexes, the wheel of waits, the list
// of locks that await lock_settle(), m->writers and m->closed_until_ns. In a lease it changes only
// the list of claims and the counts `taken` and `released`. It uses access/, and knows nothing of
// the tables of keys and sessions.
#ifndef CONCLAVE_MACHINE_LOCKS_H
#define CONCLAVE_MACHINE_LOCKS_H

#include "machine/access/access.h"

// What a client requests for one name, from LOCK_ACQUIRE, ACQUIRE_ALL or CAMPAIGN.
struct claim_request {
    const void *name;  // in the wire_request, like the value
    const void *value; // of a candidate
    uint64_t hash;     // of space and name
    uint64_t session;
    uint64_t wait_ms;
    uint32_t lease; // slot
    uint32_t priority;
    uint16_t value_length;
    uint16_t limit;                                                      // total permits
    uint8_t space, name_length, mode, policy, name_index, acquire_flags; // as in struct claim, lock
};

struct claim_requests { // for the names of a request, in their order
    uint32_t count;
    struct claim_request requests[WIRE_WANTED_MAX];
    uint32_t locks[WIRE_WANTED_MAX]; // slots; 0: the name has no holder and no waiter
};

// lock.c
// `hash` is label_hash() of the name.
uint32_t lock_search(const struct machine *m, uint64_t hash, uint8_t space, const void *name,
                     uint32_t length);
static inline uint32_t lock_find(const struct machine *m, uint8_t space, const void *name,
                                 uint32_t length) {
    return lock_search(m, label_hash(space, name, length), space, name, length);
}
static inline uint32_t lock_find_requested(const struct machine *m,
                                           const struct claim_request *request) {
    return lock_search(m, request->hash, request->space, request->name, request->name_length);
}
// The caller has checked that there is room. The same applies to claim_create().
uint32_t lock_create(struct machine *m, const struct claim_request *request);
void lock_index(struct machine *m, uint32_t slot);
static inline bool locks_are_closed(const struct machine *m) { // no grants yet after a restore
    return m->head.time_ns < m->closed_until_ns;
}
// Could a client hold the lock in this mode, together with its current holders?
bool lock_admits(const struct machine *m, const struct lock *lock, uint8_t mode);
// The claim of this lease on the lock. A lease has at most one, beside a conversion that waits.
uint32_t lock_find_by_lease(const struct machine *m, uint32_t slot, uint32_t lease_slot);
bool lock_is_exclusive(const struct machine *m, uint32_t slot); // it must have a holder
// Makes the claim a holder. The claim must not be in the queue.
void lock_grant(struct machine *m, uint32_t slot);
// Reports to watches what happened to the lock of this claim.
void lock_journal_event(struct machine *m, uint32_t slot, enum wire_what what);
static inline void lock_write_event(struct machine *m, uint32_t slot, enum wire_what what) {
    if (m->journal != NULL) lock_journal_event(m, slot, what);
}
// These functions end a claim. After them, the caller must call lock_settle().
void lock_drop_holder(struct machine *m, uint32_t slot); // without a notice to its client
// `what` is FORCED or PREEMPTED. The client gets a notice, and learns it again from the reply to
// the next keepalive of its lease, in case the notice is lost.
void lock_take_away(struct machine *m, uint32_t slot, enum wire_what what);
// The waiter's client gets `status`.
void lock_end_waiter(struct machine *m, uint32_t slot, enum wire_status_code status);
// Grants the lock to the next waiters that can have it. Deletes the lock if it has no claims left.
// It must be the last step of its command, because later slices may finish it.
void lock_settle(struct machine *m, uint32_t slot);
// The same in the middle of a command. False: the slice has ended, and the next one must begin with
// lock_settle_rest().
bool lock_settle_some(struct machine *m, uint32_t slot);
static inline bool lock_settle_rest(struct machine *m) {
    return m->unfinished.settling == 0 || lock_settle_some(m, m->unfinished.settling);
}

// together.c
// Ends this claim and all that wait together with it. The caller must call lock_settle() for the
// lock of this claim, which also settles the locks of the others.
void lock_end_together(struct machine *m, uint32_t slot, enum wire_status_code status);
// Call this for a claim that is the first in its queue and admitted. If the same is true for all
// claims that wait together with it, they are granted, or end because their wait or lease is over.
// False: they continue to wait.
bool lock_grant_together(struct machine *m, uint32_t slot);
// Takes the next lock that still needs lock_settle(). There must be one.
uint32_t lock_next_unsettled(struct machine *m);
// The first of the claims that wait together with this one; itself if it waits alone.
uint32_t claim_first_together(const struct machine *m, uint32_t slot);

// recall.c. To *recall* a holder that listens is to tell it that another client wants the lock.
void claim_set_flags(struct machine *m, uint32_t slot, uint32_t flags);
void claim_count_flags(struct machine *m, const struct claim *claim, int32_t sign); // 1 or -1
void lock_recall_listeners(struct machine *m, uint32_t slot, uint32_t spared_lease);
bool lock_recall_some(struct machine *m, uint32_t slot); // spares none. False: the slice has ended
void lock_recall_for_waiters(struct machine *m, uint32_t slot); // if there are any
// A client wants the lock. `spared_lease` is a slot, or 0. Later slices may finish this, so the rest
// of the command must neither stop, nor depend on the recall, nor change the lock's holders.
static inline void lock_recall(struct machine *m, uint32_t slot, uint32_t spared_lease) {
    if (lock_at(m, slot)->has_listeners) lock_recall_listeners(m, slot, spared_lease);
}

// cache.c. A *writer* is a command, or the expiry of a lease or key. The result is at least 2.
static inline uint64_t cache_writer(uint64_t id, uint64_t sequence) {
    return (id * 0x9e3779b97f4a7c15ull + sequence) * 0xbf58476d1ce4e5b9ull | 2;
}
static inline uint64_t cache_writer_of(const struct machine_reply *reply) { // of a session
    return cache_writer(reply->session, reply->sequence);
}
command_fn cache_mark;
// Call this before the key with this name changes, unless m->caches is 0. True: it must not change
// now. Its caches have been recalled, except those under `spared_lease`, which is a slot or 0.
// It can stop: see lock_walk_has_stopped().
bool cache_recall(struct machine *m, uint64_t writer, const void *name, uint32_t length,
                  uint32_t spared_lease);
static inline void cache_postpone(struct machine_reply *reply) {
    reply->status = WIRE_BUSY;
    reply->detail = WIRE_BUSY_CACHED;
    reply->token = reply->amount = 0;
}
void cache_end_wait(struct machine *m, uint64_t writer); // it will not try again
void cache_forget_gone_writers(struct machine *m);
bool cache_writers_are_valid(const struct machine_writers *writers, uint64_t time_ns);

// convert.c
// The holder of a lock with the request's name, lease and token. 0: the reply says why there is none.
uint32_t lock_find_grant(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply);
command_fn lock_convert_up;
command_fn lock_convert_down;
static inline bool lock_is_converting(const struct machine *m, const struct lock *lock) {
    return lock->first_waiter != 0 && claim_at(m, lock->first_waiter)->flags & CLAIM_CONVERTS;
}
// Ends the waiting conversion to exclusive, or frees the lock for it. False: it still waits.
bool lock_settle_conversion(struct machine *m, uint32_t slot);

// acquire.c
// Is there room for this number of new locks, claims and pieces (of names and values), and can the
// lease have these claims? If not, the reply names the table that is full. Called before anything
// changes.
bool lock_has_room(const struct machine *m, uint32_t lease, uint32_t locks, uint32_t claims,
                   uint32_t pieces, struct machine_reply *reply);
void lock_grant_new(struct machine *m, const struct claim_request *request, uint32_t slot,
                    struct machine_reply *reply);
// For an ACQUIRE_ALL, or a request for one lock.
void lock_read_names(const struct machine *m, const struct wire_request *request, uint32_t lease,
                     struct claim_requests *all);
command_fn lock_acquire;
command_fn lock_acquire_all;
command_fn lock_campaign;

// release.c
// Does this request only give up a claim of its own identity, or ask about one?
bool lock_request_is_own(const struct machine *m, const struct wire_request *request);
command_fn lock_release;
command_fn lock_cancel;
command_fn lock_force_release;
command_fn lock_proclaim;
command_fn lock_expire_waits;
// Ends all claims of a lease. Their clients get `status`, see struct wire_event. `session` has
// asked for that, or is 0. False: the slice has ended.
bool lock_end_all_of_lease(struct machine *m, uint32_t lease, enum wire_status_code status,
                           uint64_t session);
// Warns a holder that another session is about to end its grant, and has named its lease.
void lock_warn_listener(const struct machine *m, uint32_t holder);

// fast_path.c, for a request that wire_request_is_plain_lock(). `hash` is label_hash() of its name.
// False: the request needs the general code. An acquire gets the token m->number.
bool lock_acquire_fast_path(struct machine *m, const struct wire_request *request, uint32_t hash);
bool lock_release_fast_path(struct machine *m, const struct wire_request *request, uint32_t hash);

// token.c
// The first holder with this token, even if its lease has ended. The others follow it in the list.
uint32_t lock_find_by_token(const struct machine *m, uint32_t slot, uint64_t token);
// Does this token hold the lock, with a lease that is alive?
bool lock_holds(const struct machine *m, uint32_t slot, uint64_t token, uint64_t time_ns);
// True: the slice has ended in lock_holds_now() or cache_recall(), whose result is not final then.
// The next slice must repeat that call, before any other of the two.
static inline bool lock_walk_has_stopped(const struct machine *m) {
    return m->unfinished.held != 0;
}
bool lock_holds_now(struct machine *m, uint32_t slot, uint64_t token); // lock_holds() in an entry
// Call these before and after the holder in front of this one changes.
void token_unindex(struct machine *m, uint32_t slot);
void token_index(struct machine *m, uint32_t slot);
uint32_t token_hash(const struct machine *m, uint32_t slot);

// claim.c
// The claims of an ACQUIRE_ALL share their id, and `name_index` tells them apart. For all others it
// is 0. Finds only claims for which claim_is_indexed() is true.
uint32_t claim_find(const struct machine *m, uint64_t id, uint32_t name_index);
uint32_t claim_find_on_lock(const struct machine *m, uint64_t id, uint32_t lock);
// Id of the claim's lease. 0: the lease has ended, and the lock-delay still runs.
static inline uint64_t claim_lease_id(const struct machine *m, uint32_t slot) {
    uint32_t lease = claim_at(m, slot)->lease;
    return lease != 0 ? lease_at(m, lease)->id : 0;
}
// The identity whose quotas count this claim, and a new claim under this lease. Every identity may use a
// lease without an owner, so such a claim counts for the one that requests it.
static inline uint32_t claim_owner(const struct machine *m, const struct claim *claim) {
    return claim->owner != 0 || claim->lease == 0 ? claim->owner : lease_at(m, claim->lease)->owner;
}
static inline uint32_t claim_new_owner(const struct machine *m, const struct lease *lease) {
    bool adopts = m->owner != 0 && lease->owner == 0 && quotas_are_whole(m);
    return adopts ? m->owner : lease->owner;
}
bool claim_alive(const struct machine *m, uint32_t slot, uint64_t time_ns); // is its lease alive?
// WIRE_OK, or the reason why this waiter can't get the lock any more.
enum wire_status_code claim_wait_status(const struct machine *m, uint32_t slot);
static inline bool claim_is_indexed(const struct machine *m, const struct claim *claim) {
    return claim->token != claim->id || claim->mode != WIRE_MODE_EXCLUSIVE || claim->lease == 0 ||
           claim->id <= m->restored_number;
}
static inline void claim_link_to_lease(struct machine *m, uint32_t slot) { // for a new claim
    struct claim *claim = claim_at(m, slot);
    struct lease *lease = lease_edit(m, claim->lease);
    claim->lease_next = lease->claims;
    if (lease->claims != 0) claim_edit_links(m, lease->claims)->lease_prev = slot;
    lease->claims = slot;
    lease->claim_count++;
}
static inline void claim_unlink_from_lease(struct machine *m, const struct claim *claim) {
    struct lease *lease = lease_edit(m, claim->lease);
    if (claim->lease_prev != 0)
        claim_edit_links(m, claim->lease_prev)->lease_next = claim->lease_next;
    else
        lease->claims = claim->lease_next;
    if (claim->lease_next != 0)
        claim_edit_links(m, claim->lease_next)->lease_prev = claim->lease_prev;
    lease->claim_count--;
}
// Adds the claim to the list of its lease. The caller then calls lock_grant() or claim_enqueue(),
// and after that claim_index_if_needed().
uint32_t claim_create(struct machine *m, const struct claim_request *request, uint32_t lock);
void claim_index_if_needed(struct machine *m, uint32_t slot);
void claim_set_value(struct machine *m, uint32_t slot, const void *value, uint16_t length);
void claim_unbind(struct machine *m, uint32_t slot); // removes it from its lease's list
// Removes the claim from all else, after the caller has removed it from the list of its lock.
void claim_destroy(struct machine *m, uint32_t slot);
void claim_enqueue(struct machine *m, uint32_t slot);
// Puts a new claim that waits alone into the queue, and replies with QUEUED.
void claim_begin_wait(struct machine *m, uint32_t slot, uint64_t wait_ms,
                      struct machine_reply *reply);
void claim_make_shared(struct machine *m, uint32_t slot);
void claim_dequeue(struct machine *m, uint32_t slot);
void claim_time_wait(struct machine *m, uint32_t slot); // in the wheel, by its until_ns
void claim_set_wait(struct machine *m, uint32_t slot, uint64_t wait_ms);
// Replies with the current state of the claim: OK and the token, or QUEUED and the claim's id.
void claim_reply(const struct machine *m, uint32_t slot, struct machine_reply *reply);
void claim_notify(const struct machine *m, uint32_t slot,
                  enum wire_status_code status); // sends a notice
void claim_index(struct machine *m, uint32_t slot);
command_fn lock_open_all;

// invariants.c: what is wrong with this object, or NULL. Its references may be any numbers.
const char *lock_check_claims(const struct machine *m, uint32_t slot);
const char *lease_check_claims(const struct machine *m, uint32_t slot);
const char *claim_check_together(const struct machine *m, uint32_t slot);

// listing.c. Lists with fewer claims have no cursors.
#define LIST_CURSOR_MIN 64u
// The claim at this position among the holders or waiters, which must have that many.
uint32_t listing_seek(const struct machine *m, uint32_t lock, bool of_holders, uint32_t position);
// The page that listing_seek() has begun ends before this claim and position. 0: with the list.
void listing_end_page(const struct machine *m, uint32_t lock, bool of_holders, uint32_t claim,
                      uint32_t position);
// For a claim that has just joined a list, or is about to leave it. With the claim, the list has
// `count` claims, at least LIST_CURSOR_MIN.
void listing_note_added(struct machine *m, uint32_t slot);
void listing_note_removal(struct machine *m, uint32_t slot, uint32_t count);

// read_lock.c
query_fn lock_list_places; // the holders and waiters of all names with a prefix
// Has the claim's name this space and prefix, and may the stamp read it?
bool claim_is_listed(const struct machine *m, uint32_t slot, uint32_t stamp, uint8_t space,
                     struct prefix prefix);
// Writes a wire_place with its texts. Returns the length, or 0 if it does not fit.
uint32_t claim_write_place(const struct machine *m, uint64_t time_ns, uint32_t slot, uint8_t *out,
                           uint32_t room);
query_fn lock_list_claims;
query_fn lock_read_claim;
query_fn lock_check_token, lock_state_holder;
query_fn lock_read_leader;

#endif
