// An agent: what the clients for C++, Rust, Java and Go are built on. An agent has a handle for
// each group, opens the leases of locks, and checks all arguments. So a binding only converts
// types, and waits in the way of its language. Programs in C normally use the handles of conclave.h
// instead.
//
//     struct conclave_agent_call call = {.operation = CONCLAVE_AGENT_ACQUIRE, .context = (void *)7,
//                                        .name = {"backup", 6}, .wait_ms = 10000};
//     struct conclave_receipt receipt;
//     if (conclave_agent_start(agent, &call, &receipt) != CONCLAVE_OK) ...
//     next = conclave_agent_take(agent, CONCLAVE_WAIT_FOREVER); // next->context is 7
//     ... work while conclave_agent_check(agent, receipt.item) is CONCLAVE_OK ...
//     conclave_agent_end(agent, receipt.item);
//
// Each call that starts is an *item* with a number. Most items end with their result. After an
// acquire, an open lease or a watch, the item remains as that grant, lease or watch. One function
// ends an item in any state, so a cancellation can't race with a grant.
//
// A *shared* agent has the library's thread, and any thread may call any function at any time, also
// while another thread closes the agent. A *polled* agent belongs to one thread at a time, works
// only inside conclave_agent_poll(), and allocates memory only as docs/reference/c.md says for
// handles. In a child of fork(), an inherited agent acts as if it were closed, and its items get no
// completions. The child may free it, and opens an agent of its own.
#ifndef CONCLAVE_AGENT_H
#define CONCLAVE_AGENT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct conclave_agent conclave_agent_t;
struct conclave_dpdk; // conclave/dpdk.h

// Gets a completion of conclave/queue.h, which is valid until it returns. `context` and `item` of
// the completion are those of the call. The kinds:
//
//   DONE        `result` of a call. Each call but a watch has exactly one, unless
//               conclave_agent_end() returns CONCLAVE_CANCELLED for it
//   GRANT_LOST  with the reason as `status`: CONCLAVE_LEASE_EXPIRED, _NO_LEASE, _FORCED, _PREEMPTED
//   LEASE_LOST  or _CLOSED. At most one, after DONE
//   WANTED      another client or thread wants the lock
//   EVENT, END  of a watch
typedef void (*conclave_agent_fn)(void *context, const struct conclave_completion *completion);

// ---------------------------------------------------------------- opening and closing

// Zero or NULL selects the default of a field. The limits are for each group. `operations`, `waits`
// and `watches` may be 4,000 together.
struct conclave_agent_options {
    size_t size;
    const char *endpoints;   // default: the variable CONCLAVE_ENDPOINTS, or else `conclave dev`
    const char *credentials; // these four as in struct conclave_options
    uint64_t cluster;
    uint32_t timeout_ms;
    uint32_t accept_open;
    uint32_t operations; // calls in flight; default 512. conclave_agent_start() describes more
    uint32_t waits;      // the same for acquires, upgrades and leases that open; default 1,024
    uint32_t locks;      // locks held or asked for; default 8,192. Also leases, up to 8,192
    uint32_t watches;    // default 1,024
    uint32_t polled;
    uint32_t revoke_on_exit; // as in struct conclave_options
    // Only for a polled agent: gets all completions, inside conclave_agent_poll() and _close(). It
    // may call every function except _poll() and _free(). NULL: they go to conclave_agent_take().
    conclave_agent_fn deliver;
    void *context; // for `deliver`
    // Only for a polled agent: a DPDK port, and conclave_dpdk_handles_open.
    struct conclave_dpdk *port;
    enum conclave_status (*open_on_port)(struct conclave_dpdk *port,
                                         const struct conclave_options *options,
                                         conclave_handles_t **handles, char *error);
};

// Waits for the cluster, and has the statuses of conclave_handles_open().
enum conclave_status conclave_agent_open(const struct conclave_agent_options *options,
                                         conclave_agent_t **agent, char *error)
    CONCLAVE_SIZED(conclave_agent_open);
// Ends all items with CONCLAVE_CLOSED, as result, loss or end. The last completion in the queue is
// a POST with that status. All later calls return it too. Locks and leases that are still held
// expire after their TTL, because other threads may still work under them. It waits as
// conclave_close() does. A second call returns at once.
void conclave_agent_close(conclave_agent_t *agent);
// Closes the agent, and frees the rest, which is small. No other call may run or follow. NULL is
// allowed.
void conclave_agent_free(conclave_agent_t *agent);

// ---------------------------------------------------------------- calls

// Each comment lists the fields of the call, optional ones in brackets, and then those of the
// result. Flags are in capitals. Statuses are those of the function in parentheses.
// clang-format off
enum conclave_agent_operation {
    // name [kind, permits, more_names, policy, priority, value, wait_ms, keep_ms, TELL_WANTED], and
    // [ttl_ms, margin_ms, delay_ms, note] or [lease]: token (conclave_grant_acquire).
    // Locks with the same terms share a lease. Until wait_ms is over, the acquire outlasts a
    // cluster that is silent and a lease that ends. After wait_ms, both give CONCLAVE_TIMEOUT.
    CONCLAVE_AGENT_ACQUIRE = 1,
    // item: a grant or a lease, which ends whatever the status is. If it was lost, the status is
    // the reason (conclave_grant_release, conclave_lease_close).
    CONCLAVE_AGENT_RELEASE = 2,
    CONCLAVE_AGENT_UPGRADE = 3,    // item [wait_ms]: token (conclave_grant_upgrade)
    CONCLAVE_AGENT_DOWNGRADE = 4,  // item (conclave_grant_downgrade)
    CONCLAVE_AGENT_PROCLAIM = 5,   // item [value] (conclave_proclaim)
    // name (for its group) [ttl_ms, margin_ms, delay_ms, note]: lease (conclave_lease_open)
    CONCLAVE_AGENT_OPEN_LEASE = 6,
    CONCLAVE_AGENT_LEADER = 7,     // name: token, lease, value (conclave_leader)
    CONCLAVE_AGENT_CHECK = 8,      // name, token [ELECTION] (conclave_lock_check)
    CONCLAVE_AGENT_GET = 9,        // name: entries[0] (conclave_key_get)
    // [name (a prefix), or RANGE with name and value; after, permits (most keys), NO_VALUES]:
    // entries, listed, more, count, index (conclave_keys_list)
    CONCLAVE_AGENT_LIST = 10,
    // name [value, item (a fence), IF_REVISION with revision or IF_VERSION with version (0: only a
    // new key), SEQUENTIAL, lease or ttl_ms]: revision, version, and name if it is sequential
    // (conclave_key_put)
    CONCLAVE_AGENT_PUT = 11,
    // name [item (a fence), IF_REVISION with revision or IF_VERSION with version]:
    // revision, version (conclave_key_delete)
    CONCLAVE_AGENT_DELETE = 12,
    CONCLAVE_AGENT_ADD = 13,       // name, addend [item (a fence)]: sum, revision (conclave_add)
    // steps: succeeded, step, results, listed, count, revision (conclave_transact)
    CONCLAVE_AGENT_TRANSACT = 14,
    // The same without ELSE. A false condition gives CONCLAVE_CONFLICT, and a false fence
    // CONCLAVE_STALE_TOKEN, with `step`. It has at most CONCLAVE_FENCES_MAX fences.
    CONCLAVE_AGENT_COMMIT = 15,
    CONCLAVE_AGENT_DECIDE = 16,    // name [value]: value, ours, revision (conclave_decide)
    CONCLAVE_AGENT_DECIDED = 17,   // name: value, revision (conclave_decided)
    // space, name [PREFIX, REQUIRE_QUORUM; revision (the first one to report) or, for keys,
    // PRESENT]. It has no result (conclave_keys_watch, conclave_watch_open).
    CONCLAVE_AGENT_WATCH = 18,
    // name [REQUIRE_QUORUM]. A watch whose events are the states of an election, beginning with the
    // present one: CONCLAVE_GRANTED with the leader's token, lease and value, and with token 0
    // CONCLAVE_RELEASED if nobody leads, or CONCLAVE_LEADER_UNKNOWN. They have no revision
    // (conclave_observer_start).
    CONCLAVE_AGENT_OBSERVE = 19,
};
// clang-format on

enum conclave_agent_flag {
    CONCLAVE_AGENT_TELL_WANTED = 1,
    CONCLAVE_AGENT_ELECTION = 2,
    CONCLAVE_AGENT_RANGE = 4, // from `name` up to, but not including, `value`. Empty: no bound
    CONCLAVE_AGENT_NO_VALUES = 8,
    CONCLAVE_AGENT_IF_VERSION = 16,
    CONCLAVE_AGENT_SEQUENTIAL = 32,
    CONCLAVE_AGENT_PREFIX = 64,
    CONCLAVE_AGENT_PRESENT = 128,
    CONCLAVE_AGENT_REQUIRE_QUORUM = 256, // see conclave_watch_require_quorum()
    CONCLAVE_AGENT_IF_REVISION = 512,
};

// The name of a key, and a value, may have any bytes. Other names and notes are UTF-8 without a
// zero byte. With several groups, a prefix or a range needs a part in braces.
struct conclave_bytes {
    const void *data;
    size_t length;
};

struct conclave_agent_step { // as struct conclave_step, but with items and without unions
    uint8_t kind;            // enum conclave_step_kind
    uint8_t flags;
    uint8_t relation; // of a condition; of a put: enum conclave_put
    uint8_t reserved[5];
    struct conclave_bytes name;
    struct conclave_bytes value;
    uint64_t number; // revision, version or token; the item of IF_GRANT, or of a put's lease
    int64_t amount;  // count, ttl_ms or addend
};

struct conclave_agent_call { // start with zeros
    size_t size;
    uint32_t operation; // enum conclave_agent_operation
    uint32_t flags;     // enum conclave_agent_flag
    void *context;
    // Not NULL: gets the DONE of this call, instead of the queue. A binding wakes a blocked thread
    // with it. It runs on the library's thread, or on any thread in conclave_agent_run(). So it
    // must be short, must run no code of the program, and must not call the agent. It may run
    // before the call that starts it returns.
    conclave_agent_fn done;
    struct conclave_bytes name;
    struct conclave_bytes value;
    struct conclave_bytes after;
    struct conclave_bytes note;
    uint64_t item;  // a grant of this agent
    uint64_t lease; // the item of a lease of this agent
    uint64_t token;
    uint64_t version;
    uint64_t revision;
    int64_t addend;
    uint64_t ttl_ms; // of a lease: default 5000
    uint64_t margin_ms;
    uint64_t delay_ms;
    uint64_t wait_ms;
    uint64_t keep_ms;
    uint32_t kind;   // enum conclave_grant_kind
    uint32_t policy; // enum conclave_policy
    uint32_t permits;
    uint32_t priority;
    uint32_t space; // enum conclave_space
    uint32_t reserved;
    const struct conclave_bytes *more_names;
    size_t more_count;
    const struct conclave_agent_step *steps;
    size_t step_count;
};

struct conclave_receipt {
    uint64_t item;      // never 0 after CONCLAVE_OK
    uint64_t token;     // only from conclave_agent_reuse()
    const char *reason; // after a refusal, as in conclave_result.reason, but valid for ever
};

// Starts a call, and copies all that it points to. It never waits for the cluster. After any status
// but CONCLAVE_OK, no completion follows. Beyond `operations` or `waits`, a polled agent returns
// CONCLAVE_LIMIT. A shared agent lets up to a million calls, or 256 MiB, wait in their order. An
// acquire waits only behind acquires of the same name. If the cluster is silent, calls end with
// CONCLAVE_TIMEOUT at most twice the timeout after their wait_ms.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_agent_start(conclave_agent_t *agent, const struct conclave_agent_call *call,
                     struct conclave_receipt *receipt) CONCLAVE_SIZED(conclave_agent_start);
// Starts a call like conclave_agent_start(), with the same status, and then waits for its DONE. One
// thread at a time receives the cluster's answers itself, which saves two thread switches.
//   - If the call ends during the wait, *result is its result, and the queue gets no DONE. Free the
//     result with conclave_free(). A loss of the new grant may be in the queue already.
//   - Otherwise *result is NULL, and the call goes on as after conclave_agent_start(). The wait
//     ends after wait_ms, with the item or the agent, and if a signal interrupts its sleep.
//   - If the call has `done`, that gets the result, and `result` may be NULL. The thread then waits
//     only while it receives, which is at most 0.1 s. So wait for `done` afterwards.
// A polled agent and a watch never wait. The function is no cancellation point.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_agent_run(conclave_agent_t *agent, const struct conclave_agent_call *call,
                   uint32_t wait_ms, struct conclave_receipt *receipt,
                   const struct conclave_result **result) CONCLAVE_SIZED(conclave_agent_run);
// Try this before you start an acquire with keep_ms. CONCLAVE_OK: the lock was kept, and the item
// is a grant already, without a DONE. After any other status, nothing has happened.
enum conclave_status conclave_agent_reuse(conclave_agent_t *agent,
                                          const struct conclave_agent_call *call,
                                          struct conclave_receipt *receipt)
    CONCLAVE_SIZED(conclave_agent_reuse);

// ---------------------------------------------------------------- items

// Ends an item without waiting, and no limit can refuse it. It cancels a call, releases a grant, or
// closes a lease or a watch. Use it instead of CONCLAVE_AGENT_RELEASE for a lock with keep_ms.
// Completions that are in the queue already stay there.
//   CONCLAVE_CANCELLED   the call was open. You hold nothing, but a write may still happen
//   CONCLAVE_OK          a watch, or a grant or lease that was yours until now
//   otherwise            as conclave_agent_check()
enum conclave_status conclave_agent_end(conclave_agent_t *agent, uint64_t item);
// CONCLAVE_OK while a grant or lease is certainly yours, by the clock. Otherwise the reason of its
// loss, or CONCLAVE_NOT_HOLDER if it has ended. A lost item need not be ended, and the agent
// remembers the reasons of the last 1,024. But a grant that has lost one of several names holds the
// others until you end it.
enum conclave_status conclave_agent_check(conclave_agent_t *agent, uint64_t item);
// The present token of a grant, which an upgrade changes, even one that was cancelled. 0: not held.
uint64_t conclave_agent_token(conclave_agent_t *agent, uint64_t item);
// As conclave_lease_remaining_ms(), for a grant or a lease.
uint64_t conclave_agent_remaining_ms(conclave_agent_t *agent, uint64_t item);
// As conclave_lock_give_back(), for a grant. Call it before the end of the item.
void conclave_agent_give_back(conclave_agent_t *agent, uint64_t item);
// A watch of a shared agent pauses while CONCLAVE_QUEUE_BYTES of its events are unread. So report
// the `bytes` of those completions when the program has got them. You may add up to 64 KiB first.
void conclave_agent_read(conclave_agent_t *agent, uint64_t item, size_t bytes);

// ---------------------------------------------------------------- the watchdog

// Leases are renewed only for limit_ms after the last liveness signal, as with conclave_watchdog().
// At first, each conclave_agent_take() is such a signal, and it returns NULL after a quarter of the
// limit. So take from the binding's language, and call this function before. CONCLAVE_OK (also for
// 0: no watchdog), _BAD_REQUEST (the limit is 10 ms to 24 hours), _CLOSED.
enum conclave_status conclave_agent_use_watchdog(conclave_agent_t *agent, uint64_t limit_ms);
// A liveness signal from the program. From the first call on, no other signals count. It never
// waits, and does nothing without a watchdog.
void conclave_agent_alive(conclave_agent_t *agent);

// ---------------------------------------------------------------- completions

// As conclave_queue_take() and _post(), and also after the close. Not for an agent with `deliver`.
// A binding keeps the contract in docs/reference/clients.md#the-notice-of-a-loss like this:
//   - The thread that takes runs no code of the program, and never waits for such code.
//   - A completion is valid until the next take. So if memory or a thread is lacking, the binding
//     pauses, and delivers the same completion again.
//   - The program's code for a loss gets a thread that runs nothing else meanwhile.
const struct conclave_completion *conclave_agent_take(conclave_agent_t *agent, uint64_t wait_ms);
void conclave_agent_post(conclave_agent_t *agent, void *context);

// Drives a polled agent once, as conclave_process() does. If nothing is due, it first sleeps until
// a packet arrives, for at most wait_ms. CONCLAVE_OK, _CLOSED, _OTHER_THREAD, _BAD_REQUEST (the
// agent is shared, or this is a call from `deliver`).
enum conclave_status conclave_agent_poll(conclave_agent_t *agent, uint32_t wait_ms);
// For a polled agent: conclave_batch_begin() if `begins`, and otherwise conclave_batch_end().
void conclave_agent_batch(conclave_agent_t *agent, bool begins);
// For an event loop around a polled agent: conclave_fd() of each group, and -1 after the last; and
// the shortest conclave_timeout_ms().
int conclave_agent_fd(conclave_agent_t *agent, uint32_t group);
int conclave_agent_timeout_ms(conclave_agent_t *agent);

// The sum of conclave_client_counter() over all groups.
uint64_t conclave_agent_counter(conclave_agent_t *agent, uint32_t index);

// ---------------------------------------------------------------- errors

enum conclave_failure { // what a program must tell apart. The numbers never change
    CONCLAVE_FAILURE_NONE = 0,
    CONCLAVE_FAILURE_INVALID_ARGUMENT = 1, // nothing was changed
    CONCLAVE_FAILURE_BUSY = 2,             // the time to wait is over, and the lock is not free
    CONCLAVE_FAILURE_LOCK_LOST = 3,        // a lock, leadership or lease is lost or released
    CONCLAVE_FAILURE_UNAVAILABLE = 4,      // no answer in time; nothing was changed
    CONCLAVE_FAILURE_UNKNOWN_OUTCOME = 5,  // no final answer; the change may have happened
    CONCLAVE_FAILURE_CONFLICT = 6,
    CONCLAVE_FAILURE_NOT_FOUND = 7,
    CONCLAVE_FAILURE_MISMATCH = 8,
    CONCLAVE_FAILURE_FULL = 9, // a table of the cluster, a quota or a limit of the agent
    CONCLAVE_FAILURE_COMPACTED = 10,
    CONCLAVE_FAILURE_DENIED = 11,
    CONCLAVE_FAILURE_CLOSED = 12,    // a change that was open may have happened
    CONCLAVE_FAILURE_CANCELLED = 13, // the same
    CONCLAVE_FAILURE_OTHER = 14,
};
enum conclave_failure conclave_failure_of(enum conclave_status status);

#define CONCLAVE_MESSAGE_BYTES 768
// Writes the text of an error, in words that fit every language. `reason` may be NULL.
void conclave_failure_message(enum conclave_status status, const char *reason,
                              char message[CONCLAVE_MESSAGE_BYTES]);

#ifdef __cplusplus
}
#endif

#endif
