// libconclave: locks, leader elections, keys and watches of a Conclave cluster, for C and C++.
// This complete program works while it holds the lock "backup":
//
//     #include <conclave.h>
//     #include <stdio.h>
//
//     // One short piece of your work. Send the token with everything you write. False: finished.
//     static bool work(uint64_t token) {
//         printf("working with token %llu\n", (unsigned long long)token);
//         return false;
//     }
//
//     int main(void) {
//         char error[CONCLAVE_ERROR_BYTES];
//         struct conclave_options options = {.endpoints = "127.0.0.1:7100"};
//         conclave_t *c = NULL;
//         if (conclave_open(&options, &c, error) != CONCLAVE_OK) return puts(error), 1;
//
//         struct conclave_lease_options lease = {.ttl_ms = 5000};
//         struct conclave_grant_options lock = {.wait_ms = 10000};
//         struct conclave_grant grant;
//         enum conclave_status s = conclave_lease_open(c, &lease, &lock.lease);
//         if (s == CONCLAVE_OK) s = conclave_grant_acquire(c, "backup", &lock, &grant);
//         if (s == CONCLAVE_OK) {
//             while (conclave_grant_held(&grant) && work(grant.token)) continue;
//             s = conclave_grant_release(&grant);
//         }
//         if (s != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(s));
//         conclave_lease_close(c, lock.lease);
//         conclave_close(c);
//         return s != CONCLAVE_OK;
//     }
//
// Most calls return an enum conclave_status. Two values matter most: CONCLAVE_UNKNOWN means that
// the change may have happened, or may still happen. CONCLAVE_TIMEOUT means that nothing was
// changed. Below, "CONCLAVE_OK, _FULL" is short for CONCLAVE_OK and CONCLAVE_FULL.
//
// Fill in structs from zeros, which select the defaults; `size` can stay 0. The library copies what
// you pass. What a callback gets is valid until it returns. docs/reference/c.md explains threads,
// signals, fork(), exit() and symbol versions.
//
// This header is the entry for programs in C. It has handles, leases and locks, and includes the
// others, except for the last four:
//
//     conclave/keys.h      keys, transactions, numbers and decisions
//     conclave/watch.h     streams of changes
//     conclave/election.h  who leads, and the leader's value
//     conclave/kept.h      locks that a handle keeps until they are wanted; upgrades and downgrades
//     conclave/recipes.h   barriers, latches, membership, rate limits, a cache
//     conclave/locks.h     locks of other clients: checking tokens, holders, forced releases
//     conclave/leases.h    leases of other clients, and those that you renew yourself
//     conclave/holders.h   who holds what: host, process, user and a note
//     conclave/groups.h    clusters that divide their names among several Raft groups
//     conclave/proof.h     signed proofs of locks, from a cluster in the Byzantine mode
//     conclave/nodes.h     the state of each node; conclave/trace.h says where it spends its time
//     conclave/queue.h     a completion queue instead of callbacks
//     conclave/call.h      one function for most single requests, by their numbers
//     conclave/agent.h     the entry for clients in other languages
//     conclave/admin.h     members and backups
//     conclave/access.h    roles, identities and quotas
//     conclave/dpdk.h      a DPDK port instead of a socket
#ifndef CONCLAVE_H
#define CONCLAVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_SIZED(name)   __asm__(#name "_v1") // docs/reference/c.md explains these
#define CONCLAVE_SIZED_2(name) __asm__(#name "_v2")

// A program that ignores the status of such a call may work without its lock, or lose a write.
#if (defined(__cplusplus) && __cplusplus >= 201703L) ||                                            \
    (defined(__STDC_VERSION__) && __STDC_VERSION__ >= 202311L)
#define CONCLAVE_MUST_CHECK [[nodiscard]]
#else
#define CONCLAVE_MUST_CHECK
#endif

// ---------------------------------------------------------------- status

enum conclave_status {
    // Answers of the cluster. The numbers never change.
    CONCLAVE_OK = 0,
    CONCLAVE_QUEUED = 1,
    CONCLAVE_NOT_LEADER = 2,
    CONCLAVE_BUSY = 3,
    CONCLAVE_NO_LEASE = 4,
    CONCLAVE_LEASE_EXPIRED = 5,
    CONCLAVE_NOT_HOLDER = 6,
    CONCLAVE_WOULD_BLOCK = 7,
    CONCLAVE_WAIT_TIMEOUT = 8,
    CONCLAVE_STALE_TOKEN = 9,
    CONCLAVE_TOO_LARGE = 10,
    CONCLAVE_FULL = 11,
    CONCLAVE_COMPACTED = 12,
    CONCLAVE_BAD_REQUEST = 13,
    CONCLAVE_UNAUTHENTICATED = 14,
    CONCLAVE_DENIED = 15,
    CONCLAVE_UNKNOWN = 16, // no final answer in time: the change may have happened, or still may
    CONCLAVE_NO_SESSION = 17,
    CONCLAVE_STALE_SEQUENCE = 18,
    CONCLAVE_MISMATCH = 19,
    CONCLAVE_CONFLICT = 20,
    CONCLAVE_NOT_FOUND = 21,
    CONCLAVE_CANCELLED = 22,
    CONCLAVE_PREEMPTED = 23,
    CONCLAVE_FORCED = 24,
    CONCLAVE_OTHER_GROUP = 25, // conclave/groups.h
    // Results of the library itself.
    CONCLAVE_TIMEOUT = 64,      // no answer in time, and nothing was changed
    CONCLAVE_CLOSED = 65,       // the handle was closed during the operation; it may have happened
    CONCLAVE_LIMIT = 66,        // a limit of conclave_options is reached; nothing happened
    CONCLAVE_SYSTEM = 67,       // the operating system refused a call; errno says why
    CONCLAVE_OTHER_THREAD = 68, // another thread is using the handle; nothing happened
};

// Short name for logs and scripts, such as "wait_timeout". Never NULL; valid forever.
const char *conclave_status_name(enum conclave_status status);
// What happened and what to do, in one or two English sentences. Never NULL; valid forever.
const char *conclave_status_sentence(enum conclave_status status);

// ---------------------------------------------------------------- handle

typedef struct conclave conclave_t;

#define CONCLAVE_ERROR_BYTES   256
#define CONCLAVE_NAME_MAX      255        // bytes of a name, without the terminating zero
#define CONCLAVE_VALUE_MAX     1024       // bytes of a value
#define CONCLAVE_NOTE_MAX      255        // bytes of a note, without the terminating zero
#define CONCLAVE_TTL_MS_MIN    10         // of a lease
#define CONCLAVE_TTL_MS_MAX    86400000   // 24 h
#define CONCLAVE_DELAY_MS_MAX  60000      // of a lock-delay
#define CONCLAVE_WAIT_FOREVER  UINT64_MAX // for wait_ms; other values: up to CONCLAVE_TTL_MS_MAX
#define CONCLAVE_ENDPOINTS_MAX 9
#define CONCLAVE_LIST_MAX      48 // most records in one answer

// Events worth a log line, reported through conclave_options.on_notice.
enum conclave_notice {
    CONCLAVE_NOTICE_SESSION_OPENED = 1, // value: the session
    CONCLAVE_NOTICE_SESSION_LOST = 2,   // value: the session; the library opens another if needed
    CONCLAVE_NOTICE_LEADER = 3,         // value: address << 16 | port of the new leader
};

// Zero or NULL selects the default of a field. A handle with default limits uses 1.1 MB of memory.
// Each additional operation takes 10 KB (only keys touch 6 of them), each lease 1.1, each lock 0.6,
// each watch 2.2. Under heavy load, buffers for packets take up to 300 KB more.
struct conclave_options {
    // Required: "HOST:PORT,HOST:PORT,...", one to CONCLAVE_ENDPOINTS_MAX nodes of one cluster. A
    // host is an IPv4 address, an IPv6 address in brackets, or a name. At least one must resolve.
    // The handle learns the other members from the nodes.
    const char *endpoints;
    uint64_t cluster; // cluster id; 0: the id of the first node that answers
    // Only for clusters with several groups, see conclave/groups.h. A handle works with one group:
    // the one that `name` belongs to, or group number `group` if name is NULL. Default: group 0.
    const char *name;
    uint32_t group;
    uint32_t groups;     // number of groups in the cluster; 0: ask the cluster
    uint32_t timeout_ms; // for one operation with its retries; default 5000. The time that a call
                         // waits for a lock is added.
    uint32_t operations; // most operations open at once; default 64, at most 4096
    uint32_t leases;     // most leases kept alive at once; default 64
    uint32_t locks;      // most locks and leaderships held or waited for at once; default 256
    uint32_t watches;    // most watches open at once; default 64
    void (*on_notice)(void *context, enum conclave_notice notice, uint64_t value);
    // Runs when this handle loses a lock or a leadership although the lease is still alive:
    // CONCLAVE_FORCED (by an operator, or because another handle has released it with its token) or
    // CONCLAVE_PREEMPTED (by a candidate with higher priority).
    // The handle then no longer counts it as held. It usually hears of the loss at once, and at the
    // latest when the lease is next renewed. The callback runs only for leases that this handle
    // keeps alive.
    void (*on_taken)(void *context, const char *name, uint64_t token, enum conclave_status reason);
    void *context; // for both callbacks
    size_t size;
    uint32_t background; // true: a thread of the library drives the handle, for any thread to use
    // true: the library starts no thread, so it renews leases only while you drive the handle.
    // Otherwise a thread renews them whenever you are busy, or a callback is.
    uint32_t polled;
    // For a secure cluster: the file with this client's certificate and key, or its pre-shared key.
    // Default: the variable CONCLAVE_CREDENTIALS. "", or neither: frames are not sealed. You can
    // replace the file while the program runs: a handle in use notices that within a second. A file
    // with another identity is used only when the old credentials must be replaced, and the
    // handle's leases are then lost.
    const char *credentials;
    // true, or CONCLAVE_ACCEPT=both: nodes that do not answer sealed frames get unencrypted ones.
    // This gives no protection. Use it only while you secure an open cluster, so that the program
    // keeps its leases.
    uint32_t accept_open;
    // true: if this process ends without closing the handle, its locks move at once, not after the
    // TTL. The library starts a small process that waits until this process and its children have
    // ended. The small process then revokes the leases that the handle has opened and still renews.
    // So forget a lease before another handle adopts it. docs/reference/c.md has the conditions.
    uint32_t revoke_on_exit;
};

// Opens a handle: resolves the names and creates a socket, but sends nothing yet. Returns
// CONCLAVE_OK, _BAD_REQUEST (an option is wrong) or _SYSTEM. After an error, *handle is NULL and
// `error` contains a sentence. `error` has CONCLAVE_ERROR_BYTES bytes, or is NULL. With
// _BAD_REQUEST, errno is EHOSTUNREACH if no name resolves at the moment, and otherwise EINVAL.
// It waits at most timeout_ms for the name server, and at most 250 ms once one endpoint has an
// address. Slower names are resolved in the background.
enum conclave_status conclave_open(const struct conclave_options *options, conclave_t **handle,
                                   char *error) CONCLAVE_SIZED_2(conclave_open);
// Runs on_lost with CONCLAVE_CLOSED for the leases and grants that you still hold, ends open
// operations and watches with that status, and frees everything. Those leases expire at the cluster
// after their TTL, and their locks with them. It waits only while locks that you have released are
// still going back, such as kept ones: for 250 ms at most if the cluster is silent. NULL is allowed.
//
// Call it from a callback only through exit(): while a callback or a blocking call uses the handle,
// it ends the handle's work, but can't free it.
void conclave_close(conclave_t *handle);

// Does nothing, and returns CONCLAVE_OK: every handle reports all losses.
enum conclave_status conclave_report_all_losses(conclave_t *handle);

// The number of this release, such as "0.8.0".
const char *conclave_version(void);

// ---------------------------------------------------------------- calls
//
// Most operations have two functions. The function that ends in _start returns at once.
// CONCLAVE_OK: the operation was started, and `done` will receive its result. Otherwise `done` is
// never called: CONCLAVE_BAD_REQUEST (an argument is out of range), _TOO_LARGE (a value is too
// long), _LIMIT (too many operations are open). `done` may be NULL. Comments list the statuses that
// `done` can receive.
//
// The other function waits, and returns that status. It writes results through pointers, which may
// be NULL, and only with CONCLAVE_OK unless a comment says otherwise. A call that lists writes up
// to `max` records: *listed is their number, and *count the number that exist. CONCLAVE_LIST_MAX
// records are enough for every answer. *next is the page to read, and then the next one, or 0 after
// the last.

struct conclave_result; // below

// Called exactly once for each operation that was started and not abandoned, and never inside the
// starting call. It may start operations. Blocking calls return CONCLAVE_BAD_REQUEST there. It must
// not call conclave_process(), conclave_pump() or conclave_close().
typedef void (*conclave_done_fn)(void *context, const struct conclave_result *result);

// After a blocking call has failed: the reason, as in conclave_result.reason. NULL: its status says
// it all. The sentence belongs to this thread, and is valid until its next blocking call.
const char *conclave_reason(void);

// Gives up the open operation that was started with this context: `done` does not run, and the
// library no longer uses your buffers. If an acquire or conclave_lease_open_start() still succeeds,
// the handle ends the grant or lease. Releases and revocations go on. Other changes are never sent
// again. A change that was sent may still happen, but not after the cluster has acknowledged a
// change that you start later. The call also removes a result that waits in a queue
// (conclave/queue.h). It never waits for the cluster. CONCLAVE_OK, or _NOT_FOUND if you have got
// the result, or will get it. One call gives up only one operation, so use unique contexts.
enum conclave_status conclave_abandon(conclave_t *handle, const void *context);

// ---------------------------------------------------------------- leases

// on_lost: a lease that this handle keeps alive is lost. Stop the work that it protects.
//
// The handle renews a lease every third of its TTL. It gives the lease up at
//     (time when the last acknowledged renewal was first sent) + TTL * (1 - 1/1000) - margin.
// The cluster ends the lease no earlier than (receipt of that renewal) + TTL * (1 + 1/1000). So if
// clock rates differ by at most 1/1000, on_lost runs at least `margin` before another client can
// get your locks. It also runs when the cluster reports that the lease is gone.
//
// The callback runs exactly once, before all other callbacks for what the same round received. The
// locks of the lease then count as not held, and waits under it end with CONCLAVE_LEASE_EXPIRED.
// The reason is CONCLAVE_UNKNOWN (not renewed in time, or a copy of this process also renews it),
// _LEASE_EXPIRED, _NO_LEASE (revoked) or _CLOSED. It does not run after conclave_lease_close().
//
// Neither your work nor another callback delays an on_lost: it then runs beside them on a thread of
// the library, of which there are up to 256. The exception is a handle that you drive yourself
// (see the end of this header), whose callbacks all run on your thread.
//
// You need not close a lost lease: it no longer counts towards conclave_options.leases. Later
// requests under it are refused with CONCLAVE_LEASE_EXPIRED or CONCLAVE_NO_LEASE.
typedef void (*conclave_lost_fn)(void *context, uint64_t lease, enum conclave_status reason);

struct conclave_lease_options {
    uint64_t ttl_ms;    // not used by lease_adopt
    uint64_t margin_ms; // at most half the TTL; 0: 1 ms + TTL/20, at most 1 s
    // Lock-delay, 0 to CONCLAVE_DELAY_MS_MAX: if the lease expires or is revoked, its locks and
    // leaderships stay closed for this long. After a release there is no delay. Use it when the
    // protected resource can't check tokens. Not used by lease_adopt.
    uint32_t delay_ms;
    conclave_lost_fn on_lost; // may be NULL
    void *context;            // for on_lost
    size_t size;
    // lease_open tells the cluster the host, process and user of this program, and this note.
    // Others can then see who holds a lock: conclave/holders.h. May be NULL.
    const char *note;
    const char *program; // the program's name to show, of which 32 bytes count; NULL: its own
    uint32_t process;    // the process id to show; 0: this process
    uint32_t reserved;
};

// Grants a lease and keeps it alive. CONCLAVE_OK, _FULL, _UNKNOWN, _TIMEOUT, _LEASE_EXPIRED: the
// answer took longer than the TTL.
enum conclave_status conclave_lease_open_start(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_open_start);
enum conclave_status conclave_lease_open(conclave_t *handle,
                                         const struct conclave_lease_options *options,
                                         uint64_t *lease) CONCLAVE_SIZED(conclave_lease_open);
// Stops renewing a lease and revokes it. From this call on its locks count as not held. Open
// acquires under it end with CONCLAVE_LEASE_EXPIRED or _NO_LEASE. CONCLAVE_OK, _NO_LEASE,
// _LEASE_EXPIRED, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_lease_close_start(conclave_t *handle, uint64_t lease,
                                                conclave_done_fn done, void *context);
enum conclave_status conclave_lease_close(conclave_t *handle, uint64_t lease);
// For how long the lease is certainly still yours, by the formula above. 0: it is lost, or this
// handle does not keep it alive.
uint64_t conclave_lease_remaining_ms(const conclave_t *handle, uint64_t lease);

// A liveness signal: the handle renews its leases only for the next limit_ms, so call it again
// before then. A program that is stuck then loses its locks at most a TTL later. 0, the default: no
// limit. A new lease, and its first lock, get the whole limit. A lease that only waits for locks is
// always renewed. The call also counts for the other groups' handles. It never waits, in any
// thread.
void conclave_watchdog(conclave_t *handle, uint32_t limit_ms);

// ---------------------------------------------------------------- locks and leaderships
//
// A name is a C string of 1 to 255 bytes. Each grant has a fencing token, and each new grant of a
// name has a higher one. Send the token to the resource that the lock protects, and let the
// resource refuse lower tokens.
//
// A name is either a lock, with exclusive and shared holders, or a semaphore with a fixed number of
// permits. Requests are served in order, so readers and writers can't starve each other. Grants
// exclude each other even if they have the same lease. So one lease is enough for all threads and
// locks of a program.

// A plain value: copy it freely. If it is all zeros, or the grant has ended, calls on it change
// nothing. Don't use it after conclave_close().
struct conclave_grant {
    conclave_t *handle;
    uint64_t id; // tells apart grants with the same token
    uint64_t token;
};

enum conclave_grant_kind {
    CONCLAVE_EXCLUSIVE = 0,
    CONCLAVE_SHARED = 1,
    CONCLAVE_PERMIT = 2,     // of a semaphore. A lease has one at a time; further acquires wait
    CONCLAVE_LEADERSHIP = 3, // conclave/election.h. Elections have names of their own
};

enum conclave_policy {     // selects the next leader; all candidates must use the same policy
    CONCLAVE_FIFO = 0,     // the candidate that has waited longest
    CONCLAVE_PRIORITY = 1, // the highest priority; among equals, the one that has waited longest
    CONCLAVE_PREEMPT = 2,  // like PRIORITY, and a higher priority replaces the leader at once
};

#define CONCLAVE_KEEP_FOREVER UINT64_MAX // for keep_ms; other values: up to CONCLAVE_TTL_MS_MAX
#define CONCLAVE_ALL_MAX      16         // names of one grant

// The grant has ended without your release. Stop the work that it protects. The reason is that of
// its lease, CONCLAVE_FORCED, _PREEMPTED, or _NO_LEASE if you have closed or forgotten the lease.
// It runs at most once, and never after the release. The rules of conclave_done_fn apply.
typedef void (*conclave_grant_lost_fn)(void *context, const struct conclave_grant *grant,
                                       enum conclave_status reason);
// Another client or thread wants the lock. It runs at most once, and once more after a conversion.
typedef void (*conclave_grant_wanted_fn)(void *context, const struct conclave_grant *grant);

struct conclave_grant_options { // zeros: exclusive, and don't wait
    size_t size;
    uint64_t lease;   // required: one that this handle renews
    uint64_t wait_ms; // CONCLAVE_WAIT_FOREVER: for as long as the lease lasts
    enum conclave_grant_kind kind;
    uint32_t permits;               // CONCLAVE_PERMIT: how many the semaphore has, 1 to 65535
    conclave_grant_lost_fn on_lost; // may be NULL
    void *context;                  // for both callbacks
    // Only for one exclusive or shared lock, see conclave/kept.h.
    conclave_grant_wanted_fn on_wanted;
    uint64_t keep_ms; // keep the lock for this time after its release, or until it is wanted
    // Further exclusive locks. All are granted at the same moment and with one token, or none, so
    // their order can't cause a deadlock. Each name takes 4 bytes more than its length, of
    // CONCLAVE_VALUE_MAX. If one of them is lost, release the grant to free the others.
    const char *const *more_names;
    uint32_t more_count;
    // Only for CONCLAVE_LEADERSHIP.
    enum conclave_policy policy;
    uint32_t priority; // a higher number wins
    uint32_t value_length;
    const void *value; // what other clients read while this candidate leads
};

// Acquires a lock, a permit or a leadership: result.grant. CONCLAVE_OK, _WOULD_BLOCK (wait_ms is 0,
// and result.token is a holder's), _WAIT_TIMEOUT, _MISMATCH (others use the name as another kind),
// _FORCED (an operator has ended the wait), _NO_LEASE, _LEASE_EXPIRED, _FULL, _LIMIT, _TIMEOUT,
// _UNKNOWN. With several names, result.count is the index of one that was not free; `name` has
// index 0.
//
// After every status but CONCLAVE_OK you hold nothing, and *grant counts as ended. If the
// cluster has granted it all the same, the handle releases it. `done` and `grant` must not be NULL.
//
// Under one lease, a leadership or several names can't wait for a grant or another acquire of the
// same name, and nothing can wait for their acquire. The call returns CONCLAVE_BUSY then.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_grant_acquire_start(conclave_t *handle, const char *name,
                             const struct conclave_grant_options *options, conclave_done_fn done,
                             void *context) CONCLAVE_SIZED(conclave_grant_acquire_start);
CONCLAVE_MUST_CHECK enum conclave_status
conclave_grant_acquire(conclave_t *handle, const char *name,
                       const struct conclave_grant_options *options, struct conclave_grant *grant)
    CONCLAVE_SIZED(conclave_grant_acquire);
// True while the grant is certainly yours, by the clock, unless an operator has just taken it away.
// It never waits for the cluster or for a callback.
bool conclave_grant_held(const struct conclave_grant *grant);
// The present token of the name with this index (0 for the first), or 0 if that name is not held.
// It shows which of several names is lost, and the token after an upgrade that you have abandoned.
uint64_t conclave_grant_token(const struct conclave_grant *grant, uint32_t index);
// Ends the grant. CONCLAVE_OK, _UNKNOWN (the handle goes on releasing it), _NOT_HOLDER (it was lost
// or released before; the call itself may return this). Without `done`, no limit can refuse the
// call. With several names, result.count is the index of one that has failed.
enum conclave_status conclave_grant_release_start(const struct conclave_grant *grant,
                                                  conclave_done_fn done, void *context);
enum conclave_status conclave_grant_release(const struct conclave_grant *grant);

// ---------------------------------------------------------------- results

struct conclave_claim { // a holder or waiter of a lock, or a leader or candidate of an election
    uint64_t claim;     // rises in the order of the requests
    uint64_t lease;     // 0: the holder's lease has ended, and its lock-delay still runs
    uint64_t token;     // 0 while waiting
    uint64_t session;
    uint64_t since_ms; // for how long it has held or waited
    // Of a lock: "exclusive", "shared", "permit". Of an election: "fifo", "priority", "preempt".
    const char *mode;
    uint32_t permits;  // of a semaphore: permits in total; else 0
    uint32_t priority; // of a candidate
};

struct conclave_lease; // conclave/leases.h
struct conclave_node;  // conclave/nodes.h, as are the next three
struct conclave_health;
struct conclave_release;
struct conclave_counter;
struct conclave_txn_result; // conclave/keys.h
struct conclave_entry;      // conclave/keys.h
struct conclave_trace;      // conclave/trace.h
struct conclave_holder;     // conclave/holders.h
struct conclave_place;      // conclave/holders.h

// Each comment names the operations that set the field.
struct conclave_result {
    enum conclave_status status;
    const char *table; // with CONCLAVE_FULL: the full table, or the limit of the lease; else NULL
    uint64_t lease;    // lease_grant, lease_open, lease_adopt; leader: the leader's lease
    uint64_t ttl_ms;   // lease_grant, lease_open, lease_adopt, lease_keepalive, lease_ttl
    uint64_t remaining_ms; // lease_ttl
    uint64_t renewed[2];   // lease_keepalive_many: bit i % 64 of renewed[i / 64] is for leases[i]
    uint64_t token;        // of the grant; with CONCLAVE_WOULD_BLOCK and _STALE_TOKEN: a holder's
    uint64_t index;        // the answer describes the state at this revision; 0: no revision
    uint64_t revision;     // put, delete, add, txn, decide, decided; _CONFLICT: the present one
    uint64_t version;      // put, delete: of the key; with CONCLAVE_CONFLICT: the present one
    int64_t sum;           // add
    bool ours;             // decide: this call made the decision
    bool succeeded;        // txn: all comparisons were true
    const char *name;      // put: name of the key, completed by CONCLAVE_PUT_SEQUENTIAL
    const void *value;     // leader, decide, decided; a zero byte follows that does not count
    uint32_t value_length;
    uint32_t listed; // number of records in the list below
    uint64_t count;  // number of records that exist; force_release: holders that lost the lock;
                     // acquire_all: index of the name that is not free; txn: of the refused action
    uint64_t next;   // lease_list, node_traces: where to continue; lease_list: 0 after the last
    const struct conclave_claim *claims; // holders, queue
    const struct conclave_lease *leases; // lease_list
    const void *reserved;
    const struct conclave_txn_result *results; // txn: one for each action of the executed branch
    const struct conclave_counter *counters;   // node_counters
    const struct conclave_node *node;          // node_status
    const struct conclave_trace *traces;       // node_traces
    uint64_t round_trip_us; // time from request to answer; 0 after a retry, or without a packet
    const struct conclave_health *health;   // node_status
    const struct conclave_place *places;    // places
    const struct conclave_holder *holder;   // lease_holder
    const struct conclave_release *release; // node_status
    const struct conclave_entry *entries;   // key_get, keys_list, decisions
    uint64_t time_ms;                       // time
    struct conclave_grant grant;            // grant_acquire, grant_upgrade
    // Why the operation has failed, in one sentence, if its status does not say it all: the full
    // table, the missing permission, or why no answer came. Otherwise NULL.
    const char *reason;
    uint32_t step; // transact, key_put, key_delete: what was false or refused
    uint32_t more; // keys_list: true if another page may follow
};

// ---------------------------------------------------------------- driving a handle
//
// With an event loop: wait until conclave_fd() is readable or conclave_timeout_ms() has passed,
// then call conclave_process(). Ask for the timeout again after every call into the library. A
// handle with `background` needs none of this: its descriptor and its timeout are -1, and
// conclave_pump() only sleeps. Once you have called one of these four functions for another handle,
// its callbacks run only inside your calls.

// The socket, for poll(2) and similar calls. Don't read from it or write to it. It is valid until
// the handle is closed.
int conclave_fd(const conclave_t *handle);
// Milliseconds until conclave_process() must run even if no packet arrives. 0: now; -1: never. The
// time is shorter than necessary, and at most 1000, because poll(2) follows a clock that may be
// slewed or stopped. docs/reference/c.md says how a loop wakes at once after a pause of the
// process.
int conclave_timeout_ms(const conclave_t *handle);
// Receives packets, retries requests, renews leases and calls callbacks. Never waits. Don't call it
// from a callback.
void conclave_process(conclave_t *handle);
// For programs without an event loop: processes for wait_ms and sleeps in between. With 0 it
// processes once, without waiting. It returns early if a signal arrives. Don't call it from a
// callback.
void conclave_pump(conclave_t *handle, uint32_t wait_ms);

// Operations that share packets cost much less. So the operations that you start between these two
// calls are sent together: at the end, or whenever 256 have gathered. conclave_process(),
// conclave_pump() and blocking calls also end a batch. You don't need a batch in callbacks, or for
// changes while 32 or more are in flight: the handle gathers those by itself, until
// conclave_process() at the latest. Operations that are sent together share one reading of the
// clock, so a timeout of a second or more may begin up to one kernel tick (1 to 10 ms) early.
void conclave_batch_begin(conclave_t *handle);
void conclave_batch_end(conclave_t *handle);

// ---------------------------------------------------------------- more about a handle

// Ends the waits of blocking calls with CONCLAVE_CANCELLED: acquires, campaigns, and recipes that
// wait. Present waits end within about 0.1 s, and later ones at once, until conclave_resume(). The
// handle settles such an acquire like one that has ended with CONCLAVE_UNKNOWN. All other calls
// work as usual, so you can still release locks and close leases. Any thread and any signal handler
// may call these two functions. A recipe gives the cluster another 0.1 s to answer. If it does not,
// entering or leaving a double barrier may end with CONCLAVE_UNKNOWN instead.
void conclave_interrupt(conclave_t *handle); // NULL is allowed
void conclave_resume(conclave_t *handle);

// The cluster's id, as configured or learned; 0 while it is not known.
uint64_t conclave_cluster(const conclave_t *handle);
// The endpoints in the order of conclave_options. A name is the text given there; it is valid until
// the handle is closed.
uint32_t conclave_endpoint_count(const conclave_t *handle);
const char *conclave_endpoint_name(const conclave_t *handle, uint32_t endpoint);
// One sentence about the current problem, NULL while the cluster answers. The next reply
// replaces it. For the failure of one operation, use conclave_reason() or conclave_result.reason.
const char *conclave_problem(const conclave_t *handle);

// The library's own counters: packets, retries, drops by reason, and so on. Indices start at 0; the
// name is NULL after the last counter.
const char *conclave_client_counter_name(uint32_t index);
uint64_t conclave_client_counter(const conclave_t *handle, uint32_t index);

#ifdef __cplusplus
}
#endif

#include "conclave/call.h"
#include "conclave/election.h"
#include "conclave/groups.h"
#include "conclave/holders.h"
#include "conclave/kept.h"
#include "conclave/keys.h"
#include "conclave/leases.h"
#include "conclave/locks.h"
#include "conclave/nodes.h"
#include "conclave/proof.h"
#include "conclave/queue.h"
#include "conclave/recipes.h"
#include "conclave/trace.h"
#include "conclave/watch.h"

// The release of these headers. A program may run with a later library: see conclave_version().
#define CONCLAVE_VERSION_MAJOR 0
#define CONCLAVE_VERSION_MINOR 8
#define CONCLAVE_VERSION_PATCH 0
#define CONCLAVE_VERSION       "0.8.0"

#endif
