// An agent is the interface that the language bindings are built on. An *item* is one of its calls,
// or the grant, lease or watch that the call has left. Begin with conclave/agent.h, and then
// agent.c. The parts:
//
//   agent.c      opening, closing, driving, and the functions that take an item
//   arguments.c  checks a call, and finds its group
//   items.c      the table of items, and their completions
//   pool.c       the leases
//   holding.c    acquires, and the grants and leases that the program holds
//   waiting.c    queues the acquires that the handle has no room for
//   running.c    runs all other calls, and queues them beyond the limit
//   sending.c    converts those calls to calls of a handle
//   watching.c   watches and observers
//   failures.c   what counts as an error, and its text
//   extension.c  what only Python's package needs
//
// The lock of the first handle (HANDLE_USE) protects all of the agent's state. Callbacks of the
// handles may run the program's `deliver`, which may start and end items. So a part finishes its
// changes before it reports a completion.
#ifndef CONCLAVE_CLIENT_AGENT_PARTS_H
#define CONCLAVE_CLIENT_AGENT_PARTS_H

#include "common/list.h"
#include "common/timers.h"
#include "conclave/agent.h"
#include "handle.h"

#define AGENT_COMPARISONS (CONCLAVE_AGENT_IF_REVISION | CONCLAVE_AGENT_IF_VERSION)

#define AGENT_CLOSED      (1u << 31) // in conclave_agent.gate
#define AGENT_CHUNK_ITEMS 256u
#define AGENT_INDEX_BITS  20u
#define AGENT_CHUNKS_MAX  ((1u << AGENT_INDEX_BITS) / AGENT_CHUNK_ITEMS)
#define AGENT_TRIES       32u // further places for acquires that don't wait, beyond `waits`

struct agent_terms { // the options of a lease. Locks with equal terms share one
    uint64_t ttl_ms, margin_ms, delay_ms;
    struct conclave_bytes note;
    uint64_t adopted; // the number of a lease that exists already; or 0
};

enum agent_lease_state : uint8_t { AGENT_LEASE_OPENING, AGENT_LEASE_OPEN, AGENT_LEASE_ENDED };

struct agent_lease {
    struct list_link link; // in its group's `pool` or `free_leases`
    struct list_link idle; // in `idle_leases` or `keeping_leases`
    struct list waiters;   // items that wait for the lease to open
    struct agent_group *group;
    struct agent_item *owner; // the item as which the program has opened the lease
    uint64_t number;
    uint32_t users; // items that point to the lease
    enum agent_lease_state state;
    bool pooled; // acquires may choose the lease
    bool sole;   // the lease serves one grant at a time
    bool keeps;  // the lease may have locks that were released, but are kept for reuse
    struct agent_terms terms;
    char note[CONCLAVE_NOTE_MAX + 1];
};

enum agent_state : uint8_t {
    AGENT_FREE,
    AGENT_PARKED,    // waits until fewer than `operations` calls run
    AGENT_RUNNING,   // the item's handle has the operation
    AGENT_DROPPED,   // the same, but nobody wants the result
    AGENT_QUEUED,    // an acquire that waits for a place in the handle
    AGENT_LEASING,   // waits for its lease
    AGENT_ACQUIRING, // the item's handle has the acquire
    AGENT_HELD,      // a grant or a lease
    AGENT_PARTLY,    // a grant that has lost one of several names
    AGENT_LOST,      // only the reason is left
    AGENT_WATCHING,
};

struct agent_claim { // what an acquire needs to begin again
    struct conclave_grant_options options;
    uint64_t end_ns;    // of the wait; 0: the acquire does not wait
    uint64_t subject;   // the item of the program's lease, or of the grant to upgrade; or 0
    bool only_tries;    // for now it does not wait, whatever end_ns is
    bool chooses_lease; // from the pool
    bool has_new_lease; // the claim has waited for a lease to open
    const char *more_names[CONCLAVE_ALL_MAX];
    char name[CONCLAVE_NAME_MAX + 1];
    char text[CONCLAVE_VALUE_MAX]; // the further names, or the value
};

struct agent_caller {      // a thread in conclave_agent_run()
    struct list_link link; // in the agent's `callers`
    pthread_t thread;
    struct agent_item *item;               // NULL: the wait is over
    const struct conclave_result **result; // NULL: it goes to `done` or to the queue
};

struct agent_item {
    struct list_link link; // in `free_items`, `lost_items`, `parked` or a lease's `waiters`
    struct conclave_agent *agent;
    struct agent_group *group;
    uint64_t id;
    enum agent_state state;
    uint8_t operation;         // enum conclave_agent_operation
    uint8_t weight;            // with AGENT_RUNNING: its share of the group's `running`
    enum conclave_status loss; // the reason, with AGENT_PARTLY and AGENT_LOST
    void *context;
    conclave_agent_fn done;
    struct agent_caller *caller; // or NULL
    struct agent_lease *lease;
    struct conclave_grant grant;
    struct agent_waiter *waiter; // these three belong to waiting.c
    struct list dependents;      // waiters that end with this lease or grant
    uint64_t line_key;           // the hash of the line in which it has waited. 0: none
    union {
        struct agent_claim claim;
        struct {
            struct conclave_agent_call *call; // a copy
            size_t bytes;
            uint64_t since_ns;
        } parked;
        struct { // the steps whose failure is CONCLAVE_STALE_TOKEN
            uint32_t count;
            uint16_t steps[CONCLAVE_FENCES_MAX];
        } fences;
        struct {
            uint64_t id;
            size_t unread_bytes;
            struct conclave_observer observer; // instead of `id`
        } watch;
    };
};

struct agent_waits {               // acquires that wait for room (a *place*) in the handle
    struct hash_table lines;       // a *line* is the queue for one name
    struct list untried, rotating; // lines without a place: not tried yet, or found taken
    struct list placed;            // the other lines
    struct list tries;             // waiters without a line
    struct timers timers;
    uint32_t count;          // waiters
    uint32_t queued, trying; // waiters outside the handle, and waiters that only try there
    uint32_t rotation_left;  // tries until rotation_ns
    bool was_silent;         // an acquire has just got no answer
    uint64_t seed, arrivals, rotation_ns, refused_since_ns, paused_until_ns;
};

struct agent_group {
    struct conclave_agent *agent;
    conclave_t *handle;
    uint32_t running, waiting, watching; // count towards `operations`, `waits` and `watches`
    struct list parked;
    struct agent_waits waits;
    struct list pool;           // leases that an acquire can use now, the newest last
    struct list idle_leases;    // the pool's leases without users, the oldest first
    struct list keeping_leases; // the same, for leases that may have kept locks
    struct list free_leases;
    struct agent_lease *leases;
    uint32_t leases_made;
};

struct conclave_agent {
    _Atomic uint32_t gate;                 // the number of calls in progress, and AGENT_CLOSED
    bool has_ended;                        // the items are gone, so callbacks do nothing
    bool is_abandoned;                     // it was closed in the middle of a call, and stays
    struct conclave_agent_options options; // with their defaults
    _Atomic uint32_t watchdog_ms;          // 0: none
    atomic_bool program_gives_signs;       // the program has called conclave_agent_alive()
    conclave_handles_t *handles;
    conclave_queue_t *queue; // NULL: options.deliver
    uint32_t group_count, leases_max;
    struct agent_group groups[CONCLAVE_GROUPS_MAX];
    uint64_t serial; // is part of each id, so that other agents refuse the id
    struct list callers;
    struct list free_items, lost_items;
    struct agent_item **chunks; // arrays of AGENT_CHUNK_ITEMS
    uint32_t chunk_count;
    size_t parked_bytes;
    struct conclave_step *steps; // room for one transaction
    bool is_extended;            // see extension.h
    char program[33];            // the name that its leases show. Empty: that of the process
};

// ---- arguments.c
// Sets *group with CONCLAVE_OK, and perhaps *reason otherwise.
enum conclave_status agent_check_call(conclave_agent_t *agent,
                                      const struct conclave_agent_call *call,
                                      struct agent_group **group, const char **reason);
// The quick check of conclave_agent_reuse(). NULL: no kept lock can serve this call.
struct agent_group *agent_check_reuse(conclave_agent_t *agent,
                                      const struct conclave_agent_call *call);
static inline bool agent_bytes_equal(struct conclave_bytes a, struct conclave_bytes b) {
    return a.length == b.length && (a.length == 0 || memcmp(a.data, b.data, a.length) == 0);
}
static inline char *agent_copy_text(char *to, struct conclave_bytes text) {
    if (text.length > 0) memcpy(to, text.data, text.length);
    to[text.length] = 0;
    return to;
}

// ---- items.c
bool agent_items_open(conclave_agent_t *agent); // false: there is no memory
void agent_items_close(conclave_agent_t *agent);
// NULL: there is no room.
struct agent_item *agent_item_new(struct agent_group *group,
                                  const struct conclave_agent_call *call);
struct agent_item *agent_item_find(const conclave_agent_t *agent, uint64_t id); // or NULL
bool agent_item_is_foreign(const conclave_agent_t *agent, uint64_t id);         // of another agent
void agent_item_end_wait(struct agent_item *item); // wakes the item's caller, if it has one
void agent_item_leave_lease(struct agent_item *item);
void agent_item_free(struct agent_item *item);     // the item also leaves its lease
void agent_item_remember(struct agent_item *item); // the same, but the item stays as AGENT_LOST
// A completion with the context and the number of the item.
struct conclave_completion agent_completion(const struct agent_item *item,
                                            enum conclave_completion_kind kind,
                                            enum conclave_status status);
void agent_tell(conclave_agent_t *agent, const struct conclave_completion *completion);
// Reports the result. The item is freed first, unless it is AGENT_HELD.
void agent_finish(struct agent_item *item, const struct conclave_result *result);

// ---- pool.c
struct agent_terms agent_terms_of(const struct conclave_agent_call *call);
// A lease of the pool that an acquire can use, or NULL. The lease may still be opening.
struct agent_lease *agent_pool_find(struct agent_group *group, const struct agent_terms *terms,
                                    bool sole);
// Begins to open a lease, which the caller must use at once. NULL: a limit is reached.
struct agent_lease *agent_pool_open(struct agent_group *group, const struct agent_terms *terms,
                                    bool sole, struct agent_item *owner);
void agent_pool_use(struct agent_lease *lease);
void agent_pool_leave(struct agent_lease *lease);
void agent_pool_retire(struct agent_lease *lease); // no further acquire gets it
// Revokes the lease. Without `done`, no limit can refuse the call.
enum conclave_status agent_pool_revoke(struct agent_lease *lease, conclave_done_fn done,
                                       void *context);
void agent_pool_revoke_idle(struct agent_group *group);

// ---- holding.c
// For ACQUIRE, UPGRADE and OPEN_LEASE. After a refusal, the caller frees the item.
enum conclave_status agent_hold_start(struct agent_item *item,
                                      const struct conclave_agent_call *call, const char **reason);
// Hands an acquire that was AGENT_QUEUED to the handle.
void agent_hold_admit(struct agent_item *item, const struct agent_terms *terms, bool only_tries);
// The status with which an acquire fails because its subject has ended, or CONCLAVE_OK.
enum conclave_status agent_hold_check_subject(const struct agent_item *item);
// True: the item has got a kept lock at once. False: nothing has happened.
bool agent_hold_reuse(struct agent_item *item, const struct conclave_agent_call *call);
// The pool calls this for each waiter, when their lease is open or has failed.
void agent_hold_proceed(struct agent_item *item, const struct conclave_result *lease);
void agent_hold_lose(struct agent_item *item, enum conclave_status reason);
void agent_hold_cancel(struct agent_item *item); // the item is AGENT_QUEUED, _LEASING or _ACQUIRING
// These three take any item, or NULL.
enum conclave_status agent_hold_check(const struct agent_item *item);
enum conclave_status agent_hold_end(struct agent_item *item);
// With CONCLAVE_OK, `done` gets the result with `release` as its context.
enum conclave_status agent_hold_release(struct agent_item *item, conclave_done_fn done,
                                        struct agent_item *release);

// ---- waiting.c
// Must a new acquire queue in waiting.c?
bool agent_wait_is_needed(const struct agent_group *group);
// Are earlier acquires of this name queued?
bool agent_wait_has_line(const struct agent_group *group, const struct conclave_agent_call *call);
enum conclave_status agent_wait_begin(struct agent_item *item,
                                      const struct conclave_agent_call *call);
// An acquire that was queued has got this status from the handle. True: it is queued again.
bool agent_wait_resume(struct agent_item *item, enum conclave_status status);
void agent_wait_leave(struct agent_item *item);    // call this at the end of every acquire
void agent_wait_note_end(struct agent_item *item); // the item is about to be freed, or is lost
void agent_wait_close(struct agent_group *group);  // after all its items have ended

// ---- running.c
// After a refusal, the caller frees the item.
enum conclave_status agent_run_start(struct agent_item *item,
                                     const struct conclave_agent_call *call, const char **reason);
void agent_run_cancel(struct agent_item *item); // the item is AGENT_PARKED or _RUNNING

// ---- sending.c
// Hands the call to its handle. `done` gets the item as its context.
enum conclave_status agent_send(struct agent_item *item, const struct conclave_agent_call *call,
                                conclave_done_fn done, const char **reason);

// ---- failures.c
// Converts the handle's result to the result of the item's operation.
void agent_adapt_result(const struct agent_item *item, struct conclave_result *result);

// ---- watching.c
enum conclave_status agent_watch_start(struct agent_item *item,
                                       const struct conclave_agent_call *call);
void agent_watch_read(struct agent_item *item, size_t bytes); // the program has consumed them
void agent_watch_end(struct agent_item *item);

#endif
