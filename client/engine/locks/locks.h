// Leases that the engine renews, and the locks and leaderships under them.
//
//   locks.c        creates and ticks the part
//   lease.c        leases that the engine renews
//   claim.c        locks and leaderships that the caller waits for
//   acquire_all.c  waits for several locks at once
//   orphan.c       withdraws an acquire that the caller has given up without an answer
//   grant.c        locks and leaderships that the caller holds
//   keep.c         locks that stay after their release
//   wanted.c       how a holder learns that its lock is wanted
//   local.c        acquires that queue inside the engine
//   convert.c      from shared to exclusive, and back
//   hold.c         holds: acquires that have an id of their own
//   fence.c        writes that must not outlast their hold of a kept lock
//   cover.c        what a deputy does while nobody drives the engine
//   invariants.c   checks for the simulator and the tests
//
// engine.h describes the functions without a comment, under similar names: lease_keep() is
// engine_lease_keep(), and keep_no_longer() is engine_give_back().
#ifndef CONCLAVE_CLIENT_LOCKS_LOCKS_H
#define CONCLAVE_CLIENT_LOCKS_LOCKS_H

#include "state.h"

// For a new engine: the requests and blocks to reserve for this part, and its tables in `layout`.
struct requests_room locks_room(const struct engine_options *options);
void locks_place(struct engine_locks *locks, struct layout *layout,
                 struct engine_requests *requests);
void locks_begin(struct engine_locks *locks);
void locks_tick(struct engine_locks *locks);
static inline uint64_t locks_next_ns(const struct engine_locks *locks) {
    return min_u64(
        min_u64(timers_next_ns(&locks->lease_timers), timers_next_ns(&locks->claim_timers)),
        timers_next_ns(&locks->kept.timers));
}
static inline bool locks_expect_events(const struct engine_locks *locks) {
    // A claim whose poll is delayed may have no timer.
    return (locks->lease_timers.count | locks->claim_timers.count | locks->held_polls.count) != 0;
}
void locks_close(struct engine_locks *locks);
const char *locks_check(const struct engine_locks *locks); // the first broken invariant, or NULL

// For struct requests_hooks.
void locks_leader_changed(struct engine_locks *locks);
void locks_copied(struct engine_locks *locks); // by fork(), or with a cloned machine
bool locks_event(struct engine_locks *locks, const struct wire_event *event); // false: unexpected
// True: the request has to wait for an orphan, and is now in the orphan's queue.
bool orphan_blocks(struct engine_locks *locks, struct engine_request *acquire);
void orphan_start_steps(struct engine_locks *locks);
// In a child after fork(): leaves all open acquires to the parent, and tells the cluster nothing.
void claim_abandon_all(struct engine_locks *locks);

enum wire_status_code lease_keep(struct engine_locks *locks,
                                 const struct engine_lease_options *options, engine_done_fn done,
                                 void *context);
void lease_give_up(struct engine_locks *locks, const void *context);
enum wire_status_code lease_close(struct engine_locks *locks, uint64_t id, engine_done_fn done,
                                  void *context);
bool lease_forget(struct engine_locks *locks, uint64_t id);
void lease_tell_losses(struct engine_locks *locks, bool closes);
struct engine_cover cover_run(struct engine_locks *locks, struct engine_requests *deputy);
uint64_t lease_remaining_ns(const struct engine_locks *locks, uint64_t now_ns, uint64_t id);

enum wire_status_code claim_start(struct engine_locks *locks,
                                  const struct engine_acquire_options *options, engine_done_fn done,
                                  void *context);
enum wire_status_code acquire_all_start(struct engine_locks *locks, const void *list,
                                        uint32_t length, uint64_t lease, uint64_t wait_ms,
                                        const struct engine_user *user, engine_done_fn done,
                                        void *context);
bool claim_give_up(struct engine_locks *locks, const void *context);

enum wire_status_code grant_release(struct engine_locks *locks,
                                    const struct engine_release_options *options,
                                    engine_done_fn done, void *context);
uint32_t grant_count_of_lease(const struct engine_locks *locks, uint64_t lease);
enum wire_status_code convert_start(struct engine_locks *locks,
                                    const struct engine_convert_options *options,
                                    engine_done_fn done, void *context);
uint64_t keep_reuse(struct engine_locks *locks, const struct engine_acquire_options *options,
                    uint64_t *hold);
bool hold_is_held(const struct engine_locks *locks, uint64_t now_ns, uint64_t id);
uint64_t hold_token(const struct engine_locks *locks, uint64_t now_ns, uint64_t id, uint32_t index);
// Describes one lock of the hold, with its present token. The name is valid until the next call
// into the engine. False: the hold has no more locks, or was lost or released.
bool hold_describe(const struct engine_locks *locks, uint64_t id, uint32_t index,
                   struct engine_release_options *grant);
enum wire_status_code hold_release(struct engine_locks *locks, uint64_t id, engine_done_fn done,
                                   void *context);
bool hold_release_kept(struct engine_locks *locks, uint64_t id, bool *goes_back);
// Before a write that `token` fences. Returns how the caller holds the lock.
enum engine_standing fence_begin(struct engine_locks *locks, const char *name, uint32_t length,
                                 uint64_t token, struct grant_reference *fence);
void fence_end(struct engine_locks *locks, struct grant_reference fence,
               enum wire_status_code status);
static inline uint32_t holds_max(const struct engine_options *options) {
    return options->locks + options->operations;
}
void keep_nothing(struct engine_locks *locks); // gives back all locks that are only kept
uint32_t keep_returns_left(const struct engine_locks *locks); // see engine_give_back_all()
enum wire_status_code keep_no_longer(struct engine_locks *locks, const char *name,
                                     uint32_t name_length, uint64_t lease);

#endif
