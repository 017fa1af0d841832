// libconclave: locks, semaphores, leader elections, keys, decisions and watches of a Conclave
// cluster, for C and C++. This header declares handles, leases and locks, and includes the others:
//
//     conclave/election.h  leader elections             conclave/watch.h  streams of changes
//     conclave/keys.h      keys, decisions, transactions
//     conclave/commit.h    large values, long transactions, ranges, keys that expire, names with any bytes
//     conclave/kept.h      locks that a handle keeps until they are wanted; upgrades and downgrades
//     conclave/proof.h     signed proofs of locks, from a cluster in the Byzantine mode
//     conclave/groups.h    clusters that divide their names among several Raft groups
//     conclave/recipes.h   barriers, latches, membership, rate limits, guards for fenced resources
//     conclave/trace.h     where a node spends the time of a request
//     conclave/holders.h   who holds what: host, process, user and a note
//     conclave/call.h      one function for most operations, for bindings and gateways
//     conclave/admin.h     members and backups
//     conclave/access.h    roles, identities and quotas
//
// A complete program that works while it holds the lock "backup":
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
//     static void on_lost(void *context, uint64_t lease, enum conclave_status reason) {
//         (void)context;
//         fprintf(stderr, "lease %llu: ", (unsigned long long)lease);
//         fprintf(stderr, "%s\n", conclave_status_sentence(reason));
//     }
//
//     int main(void) {
//         char error[CONCLAVE_ERROR_BYTES];
//         struct conclave_options options = {.endpoints = "127.0.0.1:7100", .background = true};
//         conclave_t *c = NULL;
//         if (conclave_open(&options, &c, error) != CONCLAVE_OK) return puts(error), 1;
//
//         uint64_t lease = 0, token = 0;
//         struct conclave_lease_options keep = {.ttl_ms = 5000, .on_lost = on_lost};
//         enum conclave_status s = conclave_lease_open(c, &keep, &lease);
//         if (s == CONCLAVE_OK) s = conclave_lock_acquire(c, "backup", lease, 10000, &token);
//         if (s == CONCLAVE_OK) {
//             while (conclave_lock_held(c, "backup", NULL) && work(token)) continue;
//             s = conclave_lock_release(c, "backup", token);
//         }
//         if (s != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(s));
//         conclave_lease_close(c, lease);
//         conclave_close(c);
//         return s != CONCLAVE_OK;
//     }
//
// Threads. There are two kinds of handles. The library installs no signal handler for either.
//
// With conclave_options.background, a thread of the library renews leases, retries requests and
// calls all callbacks. Any number of your threads may use the handle at the same time, except for
// conclave_close(). While a callback runs, the handle does nothing else, so keep callbacks short. A
// callback can run before the call that started the operation has returned. Callbacks may use
// other handles. If two callbacks would wait for each other because of that, the call of one is executed
// while the other waits, as if the waiting callback had made it.
//
// Without it, the library starts no such thread, and calls are faster. The handle works only inside
// conclave_process(), conclave_pump() and the blocking calls. A program that calls none of these
// for two thirds of a TTL loses its leases. Only one thread at a time may use the handle. A call of
// a second thread does nothing and returns CONCLAVE_OTHER_THREAD. If it returns no status,
// conclave_problem() reports the mistake. Functions that take a const handle do not check this.
//
// The result of conclave_lease_remaining_ms() is always correct, even if on_lost could not run yet.
//
// Signals. A signal does not end a blocking call. Its handler can call conclave_interrupt() for that, but
// no other function of the library.
//
// Cancellation. Blocking calls, conclave_pump() and conclave_process() are cancellation points for
// pthread_cancel(), and act within about 0.1 s. The handle stays usable. It gives up the acquire that the
// thread was waiting for, and does not renew a lease that it was opening. Other operations may still
// happen. A member that was entering a double barrier stays until its lease ends. Callbacks, backups, and
// calls that open or close a handle are not cancelled. Don't cancel a thread that uses a DPDK port.
//
// Exit. A program may exit while handles are open, also from a callback, and an atexit() handler may close
// them then. The library turns off OpenSSL's cleanup at exit, unless the program has used OpenSSL before.
// In that case, stop your own threads from using handles without `background` before you exit.
//
// Processes. After fork() the child can use the handles that it inherited. With its first call a
// handle gets a session and a socket of its own, and a new background thread if it had one. The
// descriptor keeps its number. The parent keeps all leases and locks. In the child they are lost
// from the start: on_lost runs there with CONCLAVE_UNKNOWN. Open operations also end there with
// CONCLAVE_UNKNOWN, because the parent completes them. Watches continue in both processes. So the
// contexts of callbacks must not be on the stack of another thread, which the child does not have.
// If another thread was using a handle without `background` during fork(), the child cannot use
// it. fork() waits for callbacks that run in background threads, but for a second at most.
//
// Structs. Those that you fill in have a field `size`, and later releases may add fields after it.
// Set it to the size of the struct; 0 means the fields of this header. Start with zeros, which
// select the defaults. A larger struct from a later release is accepted if its new fields are 0.
// Otherwise the call returns CONCLAVE_BAD_REQUEST. Functions that take such a struct have a symbol
// that ends in _v1: use that one in bindings. Their plain names are for programs that were built
// before `size` existed. When a struct grows, its functions also get a symbol that ends in _v2. The two
// differ only in the fields that size 0 stands for.
//
// Memory. The handle owns everything that it returns. A result, and everything it points to, is
// valid only during the callback that receives it. The library copies the strings and values that
// you pass, except for a commit. It allocates all memory in conclave_open() and frees it in conclave_close(). Only the TLS
// handshake with a secure cluster allocates in between.
//
// Units. Names that end in _ms are milliseconds of CLOCK_MONOTONIC_RAW, which no time daemon slews,
// plus the time in which the machine was suspended.
//
// Errors. Every call reports an enum conclave_status. Two values matter most: CONCLAVE_UNKNOWN
// means that the change may have happened, or may still happen. CONCLAVE_TIMEOUT means that nothing
// was changed. Below, "CONCLAVE_OK, _FULL" is short for CONCLAVE_OK and CONCLAVE_FULL.
#ifndef CONCLAVE_H
#define CONCLAVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_SIZED(name)   __asm__(#name "_v1") // see "Structs" above
#define CONCLAVE_SIZED_2(name) __asm__(#name "_v2")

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

// Zero or NULL selects the default of a field. A handle with default limits uses 690 KB of memory.
// Each additional operation takes 4.3 KB, each lease 1.0, each lock 0.4, each watch 2.2. Under
// heavy load, buffers for packets take up to 300 KB more.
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
    // The handle then no longer counts it as held. Leaders usually hear of it at once. Holders of a
    // lock, and leaders that missed the message, hear of it when the lease is next renewed. It runs
    // only for leases that this handle keeps alive.
    void (*on_taken)(void *context, const char *name, uint64_t token, enum conclave_status reason);
    void *context; // for both callbacks
    size_t size;
    uint32_t background; // true: a thread of the library drives the handle, see "Threads" above
    uint32_t reserved;
    // For a secure cluster: the file with this client's certificate and key, or its pre-shared key. Default:
    // the variable CONCLAVE_CREDENTIALS. "", or neither: frames are not sealed. You can replace the file
    // while the program runs: a handle in use notices that within a second. A file with another identity is
    // used only when the old credentials must be replaced, and the handle's leases are then lost.
    const char *credentials;
    // true, or CONCLAVE_ACCEPT=both: nodes that do not answer sealed frames get plain ones. This gives no
    // protection. Use it only while you secure an open cluster, so that the program keeps its leases.
    uint32_t accept_open;
    uint32_t reserved2;
};

// Opens a handle: resolves the names and creates a socket, but sends nothing yet. Returns
// CONCLAVE_OK, _BAD_REQUEST (an option is wrong) or _SYSTEM. After an error, *handle is NULL and
// `error` contains a sentence. `error` has CONCLAVE_ERROR_BYTES bytes, or is NULL. With _BAD_REQUEST, errno
// is EHOSTUNREACH if no name resolves at the moment, and otherwise EINVAL.
// It waits at most timeout_ms for the name server, and at most 250 ms once one endpoint has an address. Slower
// names are resolved in the background.
enum conclave_status conclave_open(const struct conclave_options *options, conclave_t **handle,
                                   char *error) CONCLAVE_SIZED_2(conclave_open);
// Ends open operations with CONCLAVE_CLOSED and frees everything. Never waits: it only sends
// a request to close each session. Leases that are still open expire at the cluster after
// their TTL, and their locks with them. NULL is allowed. Call it from a callback only through exit():
// while a callback or a blocking call uses the handle, it ends the handle's work, but can't free it.
void conclave_close(conclave_t *handle);

// Ends the waits of blocking calls with CONCLAVE_CANCELLED: acquires, campaigns, and recipes that wait.
// Present waits end within about 0.1 s, and later ones at once, until conclave_resume(). The handle settles
// such an acquire like one that has ended with CONCLAVE_UNKNOWN. All other calls work as usual, so you can
// still release locks and close leases. Any thread and any signal handler may call these two functions.
// A recipe gives the cluster another 0.1 s to answer. If it does not, entering or leaving a double barrier
// may end with CONCLAVE_UNKNOWN instead.
void conclave_interrupt(conclave_t *handle); // NULL is allowed
void conclave_resume(conclave_t *handle);

// The cluster's id, as configured or learned; 0 while it is not known.
uint64_t conclave_cluster(const conclave_t *handle);
// The endpoints in the order of conclave_options. A name is the text given there; it is valid until
// the handle is closed.
uint32_t conclave_endpoint_count(const conclave_t *handle);
const char *conclave_endpoint_name(const conclave_t *handle, uint32_t endpoint);
// One sentence about the current problem, NULL while the cluster answers. Print it together with
// CONCLAVE_TIMEOUT, _UNKNOWN, _UNAUTHENTICATED, _FULL (it then names the full table or quota), _DENIED (it
// then names the missing permission) and _BAD_REQUEST from a callback (the cluster may be too old).
const char *conclave_problem(const conclave_t *handle);

// The library's own counters: packets, retries, drops by reason, and so on. Indices start at 0; the
// name is NULL after the last counter.
const char *conclave_client_counter_name(uint32_t index);
uint64_t conclave_client_counter(const conclave_t *handle, uint32_t index);

// ---------------------------------------------------------------- driving a handle
//
// With an event loop: wait until conclave_fd() is readable or conclave_timeout_ms() has passed,
// then call conclave_process(). Ask for the timeout again after every call into the library. A handle
// with `background` needs none of this: its descriptor and its timeout are -1, and conclave_pump()
// only sleeps.

// The socket, for poll(2) and similar calls. Don't read from it or write to it. It is valid until
// the handle is closed.
int conclave_fd(const conclave_t *handle);
// Milliseconds until conclave_process() must run even if no packet arrives. 0: now; -1: never. It is
// shorter than necessary, and at most 1000, because poll(2) follows a clock that may be slewed or stopped.
int conclave_timeout_ms(const conclave_t *handle);
// Receives packets, retries requests, renews leases and calls callbacks. Never waits. Don't call it
// from a callback.
void conclave_process(conclave_t *handle);
// For programs without an event loop: processes for wait_ms and sleeps in between. With 0 it
// processes once, without waiting. It returns early if a signal arrives. Don't call it from a
// callback.
void conclave_pump(conclave_t *handle, uint32_t wait_ms);

// Operations that share packets cost much less. So those that you start between these two calls are
// sent together: at the end, or whenever 256 have gathered. conclave_process(), conclave_pump() and
// blocking calls also end a batch. You don't need one in callbacks, or for changes while 32 or more
// are in flight: the handle gathers those by itself, until conclave_process() at the latest.
void conclave_batch_begin(conclave_t *handle);
void conclave_batch_end(conclave_t *handle);

// ---------------------------------------------------------------- results of asynchronous calls

struct conclave_claim { // a holder or waiter of a lock, or a leader or candidate of an election
    uint64_t claim;     // rises in the order of the requests
    uint64_t lease;     // 0: the holder's lease has ended, and its lock-delay still runs
    uint64_t token;     // 0 while waiting
    uint64_t session;
    uint64_t since_ms; // for how long it has held or waited
    const char
        *mode; // lock: "exclusive", "shared", "permit"; election: "fifo", "priority", "preempt"
    uint32_t permits;  // of a semaphore: permits in total; else 0
    uint32_t priority; // of a candidate
};

struct conclave_lease { // one lease in the answer of lease_list
    uint64_t lease;
    uint64_t remaining_ms; // 0: expired, and about to be removed
    uint32_t ttl_ms;
    uint32_t delay_ms; // lock-delay
    uint32_t claims;   // locks and leaderships held or waited for under it
    uint32_t keys;     // keys that are deleted when it ends
};

struct conclave_node { // what one node reports about itself
    uint64_t cluster;
    uint16_t node;    // its id
    uint16_t leader;  // id of the leader, 0: unknown
    uint16_t nodes;   // number of voters
    const char *role; // "follower", "precandidate", "candidate", "leader"
    bool memory;      // durability = memory: nothing is on disk
    bool recovering;  // does not vote yet
    uint64_t term;
    uint64_t commit;   // log index, as are the next four
    uint64_t applied;  // executed up to here
    uint64_t durable;  // on this node's disk up to here
    uint64_t first;    // oldest entry in the log
    uint64_t snapshot; // newest snapshot, 0: none
    uint64_t uptime_ms;
    uint32_t sessions;
    uint32_t leases;
    uint32_t locks;
    uint32_t claims;
    uint32_t keys;
    uint32_t watches; // requests of watches that wait at this node
    uint64_t state_hash;
};

#define CONCLAVE_NODES_MAX 9u
struct conclave_health { // what a node reports about its disk and the other nodes
    uint64_t birth;      // id of the cluster's first start, 0: unknown
    uint64_t disk;       // id of the node's data directory
    uint32_t level;      // feature level of the cluster: rises when all nodes support it
    // Why the node does not vote: "first_start", "copied_disk", "needs_leader", "most_disks_lost",
    // "other_nodes" (the nodes are configured with different lists), "other_cluster", "not_added", "removed",
    // "other_address" or "damaged_entries". NULL: none of these.
    const char *waits;
    uint16_t waits_for[CONCLAVE_NODES_MAX]; // nodes it waits for or disagrees with; 0: end
    uint16_t repairs[CONCLAVE_NODES_MAX];   // leader only: ids of nodes that it brings up to date
    bool disk_full;                         // its disk has no room for a larger state
    bool certificate_ends_soon; // within 30 days and a quarter of its life, or within an hour
    const char *security;       // "open", "both" or "sealed": the frames that it serves
    uint32_t closed_ms;         // leader only: after a restore, no lock is granted for this time
    uint32_t certificate_end_s; // in seconds since 1970. 0: it has none, or runs an older release
};

struct conclave_release { // the program that a node runs
    char version[16];     // such as "0.2.0". Nodes that do not say it run "0.1.0"
    // The highest feature level that it supports, and the level up to which it lets the cluster rise.
    // Both are 0 for "0.1.0".
    uint32_t level_newest, level_allowed;
    bool holds; // it keeps the cluster at its feature level until an operator confirms the upgrade
};

struct conclave_counter {
    uint64_t value;
    char name[41]; // zero-terminated
};

struct conclave_key;        // conclave/keys.h
struct conclave_txn_result; // conclave/keys.h
struct conclave_entry;      // conclave/commit.h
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
    const struct conclave_claim *claims;       // holders, queue
    const struct conclave_lease *leases;       // lease_list
    const struct conclave_key *keys;           // get, range
    const struct conclave_txn_result *results; // txn: one for each action of the executed branch
    const struct conclave_counter *counters;   // node_counters
    const struct conclave_node *node;          // node_status
    const struct conclave_trace *traces;       // node_traces
    uint64_t round_trip_us; // time from request to answer; 0 after a retry, or without a packet
    const struct conclave_health *health;   // node_status; NULL: the node runs an older release
    const struct conclave_place *places;    // places
    const struct conclave_holder *holder;   // lease_holder
    const struct conclave_release *release; // node_status
    const struct conclave_entry *entries;   // read, scan; with get and range, the same as `keys`
    uint64_t time_ms;                       // time
};

// Called exactly once for each operation that was started, and never inside the starting call.
// It may start operations. It must not call blocking functions, conclave_process(),
// conclave_pump() or conclave_close().
typedef void (*conclave_done_fn)(void *context, const struct conclave_result *result);

// Functions that end in _start return at once. CONCLAVE_OK: the operation was started, and `done`
// will receive its result. Otherwise `done` is never called: CONCLAVE_BAD_REQUEST (an argument is
// out of range), _TOO_LARGE (a value is too long), _LIMIT (too many operations are open). `done`
// may be NULL if you don't need the result. Comments list the statuses that `done` can receive.
// Most functions have a blocking variant without _start, which returns that status.

// ---------------------------------------------------------------- leases

// on_lost: a lease that this handle keeps alive is lost. Stop the work that it protects.
//
// The handle renews a lease every third of its TTL. It gives the lease up at
//     (time when the last acknowledged renewal was first sent) + TTL * (1 - 1/1000) - margin.
// The cluster ends the lease no earlier than (receipt of that renewal) + TTL * (1 + 1/1000). So if
// clock rates differ by at most 1/1000, on_lost runs at least `margin` before another client can
// get your locks. It also runs when the cluster reports that the lease is gone.
//
// It runs exactly once, before all other callbacks for what the same round received. The locks of
// the lease then count as not held, and waits under it end with CONCLAVE_LEASE_EXPIRED. The reason
// is CONCLAVE_UNKNOWN (not renewed in time, or a copy of this process also renews it),
// _LEASE_EXPIRED or _NO_LEASE (revoked). It does not run after conclave_lease_close() or
// conclave_close().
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
    // lease_open tells the cluster the host, process and user of this program, and this note. Others
    // can then see who holds a lock: conclave/holders.h. May be NULL.
    const char *note;
    const char *program; // the program's name to show, of which 32 bytes count; NULL: its own
    uint32_t process;    // the process id to show; 0: this process
    uint32_t reserved;
};

// Grants a lease of ttl_ms (10 ms to 24 h; conclave/commit.h allows more) that you renew yourself.
// CONCLAVE_OK, _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_lease_grant_start(conclave_t *handle, uint64_t ttl_ms,
                                                conclave_done_fn done, void *context);
// Like lease_grant, with a lock-delay. It uses only ttl_ms and delay_ms.
enum conclave_status conclave_lease_grant_with_start(conclave_t *handle,
                                                     const struct conclave_lease_options *options,
                                                     conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_grant_with_start);
// Renews a lease once, for its full TTL. CONCLAVE_OK, _NO_LEASE, _LEASE_EXPIRED, _UNKNOWN,
// _TIMEOUT.
enum conclave_status conclave_lease_keepalive_start(conclave_t *handle, uint64_t lease,
                                                    conclave_done_fn done, void *context);
// Ends a lease now, with everything held under it. Statuses as for lease_keepalive.
enum conclave_status conclave_lease_revoke_start(conclave_t *handle, uint64_t lease,
                                                 conclave_done_fn done, void *context);
// Reads a lease's remaining time. CONCLAVE_OK, _NO_LEASE, _LEASE_EXPIRED, _TIMEOUT.
enum conclave_status conclave_lease_ttl_start(conclave_t *handle, uint64_t lease,
                                              conclave_done_fn done, void *context);
// Renews 1 to CONCLAVE_KEEPALIVE_MAX leases with one packet, for programs that keep thousands of
// leases for others. CONCLAVE_OK: result.renewed shows which were renewed; the others no longer
// exist. _UNKNOWN, _TIMEOUT.
#define CONCLAVE_KEEPALIVE_MAX 128
enum conclave_status conclave_lease_keepalive_many_start(conclave_t *handle, const uint64_t *leases,
                                                         uint32_t count, conclave_done_fn done,
                                                         void *context);
// Lists the cluster's leases page by page. Start with next = 0, continue with result.next until it
// is 0. CONCLAVE_OK, _COMPACTED (the leader has changed: start again), _TIMEOUT.
enum conclave_status conclave_lease_list_start(conclave_t *handle, uint64_t next,
                                               conclave_done_fn done, void *context);

// Grants a lease and keeps it alive. Statuses as for lease_grant, and CONCLAVE_LEASE_EXPIRED: the
// answer took longer than the TTL.
enum conclave_status conclave_lease_open_start(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_open_start);
// Keeps an existing lease alive: renews it at once and learns its TTL. Statuses as for
// lease_keepalive, and CONCLAVE_BAD_REQUEST if margin_ms is more than half the TTL.
enum conclave_status conclave_lease_adopt_start(conclave_t *handle, uint64_t lease,
                                                const struct conclave_lease_options *options,
                                                conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_adopt_start);
// Stops renewing a lease and revokes it. From this call on its locks count as not held. Open
// acquires under it end with CONCLAVE_LEASE_EXPIRED or _NO_LEASE. Statuses as for lease_revoke.
enum conclave_status conclave_lease_close_start(conclave_t *handle, uint64_t lease,
                                                conclave_done_fn done, void *context);
// Stops renewing a lease, which then expires at the cluster. CONCLAVE_OK, or _NO_LEASE if this
// handle does not keep it alive. You may call it from callbacks.
enum conclave_status conclave_lease_forget(conclave_t *handle, uint64_t lease);
// For how long the lease is certainly still yours, by the formula above. 0: it is lost, or this
// handle does not keep it alive.
uint64_t conclave_lease_remaining_ms(const conclave_t *handle, uint64_t lease);

// ---------------------------------------------------------------- locks
//
// A name is a C string of 1 to 255 bytes. Each grant has a fencing token, and each new grant of a
// name has a higher one. Send the token to the resource that the lock protects, and let the
// resource refuse lower tokens.
//
// A name is either a lock, with exclusive and shared holders, or a semaphore with a fixed number of
// permits. While a client holds it or waits for it, another use is refused with CONCLAVE_MISMATCH.
// Requests are served in order, so shared holders can't starve an exclusive one.
//
// Re-entry: if this handle already holds the name under the same lease, acquire returns CONCLAVE_OK
// and the same token without asking the cluster. You then need one more release. So a lease can
// hold only one permit of a semaphore: for two permits, use two leases. An exclusive acquire of a
// lock that you share returns CONCLAVE_MISMATCH: release it first, or use conclave_lock_upgrade().
//
// If an acquire of any kind, or a campaign, ends with CONCLAVE_UNKNOWN, you don't hold the name, but
// the cluster may have granted it. The handle settles this as soon as it reaches the cluster again: it
// voids the request, gives up its place in the queue, and releases its grant. It never releases a grant
// that it has reported to you. You can keep the lease and acquire again at once: the new request is
// sent after the settling, so its answer is final. Use the same handle for that. If handles that share
// a lease acquire the same name at the same time, one may release what the other has just got. After
// conclave_close() nothing is settled any more, so close the lease first.

// Acquires a lock exclusively. wait_ms 0: don't wait; CONCLAVE_WAIT_FOREVER: wait while the lease
// lives. CONCLAVE_OK, _WOULD_BLOCK (wait_ms is 0 and the lock is held), _WAIT_TIMEOUT, _MISMATCH,
// _CANCELLED, _FORCED (an operator ended the wait), _NO_LEASE, _LEASE_EXPIRED, _FULL, _TIMEOUT,
// _UNKNOWN (see above). The call itself returns CONCLAVE_BUSY while this handle is already acquiring
// the same name under the same lease.
enum conclave_status conclave_lock_acquire_start(conclave_t *handle, const char *name,
                                                 uint64_t lease, uint64_t wait_ms,
                                                 conclave_done_fn done, void *context);
// Like lock_acquire, but shares the lock with other shared holders.
enum conclave_status conclave_lock_share_start(conclave_t *handle, const char *name, uint64_t lease,
                                               uint64_t wait_ms, conclave_done_fn done,
                                               void *context);
// Like lock_acquire, for one permit of a semaphore that has `permits` (1 to 65535) in total.
enum conclave_status conclave_semaphore_acquire_start(conclave_t *handle, const char *name,
                                                      uint32_t permits, uint64_t lease,
                                                      uint64_t wait_ms, conclave_done_fn done,
                                                      void *context);
// Acquires 2 to CONCLAVE_ALL_MAX different locks exclusively, all at the same moment and with one
// token, or none of them. While it waits it has a place in each queue, and it gets the locks when
// it is first in all of them. So two clients that list the same names in a different order can't
// deadlock. Until then, names that are free stay reserved for it. Statuses as for lock_acquire;
// with CONCLAVE_WOULD_BLOCK and _WAIT_TIMEOUT, result.count is the index of the first name that was
// not free. The call itself returns CONCLAVE_TOO_LARGE if the names have more than
// CONCLAVE_VALUE_MAX - 4 * count bytes in total, and CONCLAVE_BUSY if this handle already holds or
// acquires one of them under this lease. Release each name separately.
#define CONCLAVE_ALL_MAX 16
enum conclave_status conclave_lock_acquire_all_start(conclave_t *handle, const char *const *names,
                                                     uint32_t count, uint64_t lease,
                                                     uint64_t wait_ms, conclave_done_fn done,
                                                     void *context);
// Cancels an open acquire of any kind; for acquire_all, pass any of its names. The acquire then
// ends in its own callback. CONCLAVE_CANCELLED: nothing is held or waited for. Any other status:
// the result was already on its way. If that is CONCLAVE_OK, you hold the lock and must release it.
// Returns CONCLAVE_OK, or _NOT_FOUND if no such acquire is open. You may call it from callbacks.
enum conclave_status conclave_lock_cancel(conclave_t *handle, const char *name, uint64_t lease);

// Releases the grant with this token, of any kind, and no other grant. After re-entry only the last
// release reaches the cluster. From that call on, the handle counts the lock as not held.
// CONCLAVE_OK, _NOT_HOLDER, _UNKNOWN (the library keeps retrying the release), _MISMATCH: several
// shared holders were granted at the same moment and have the same token, so the handle does not
// know which lease you mean. Nothing was released: use lock_release_under.
enum conclave_status conclave_lock_release_start(conclave_t *handle, const char *name,
                                                 uint64_t token, conclave_done_fn done,
                                                 void *context);
enum conclave_status conclave_lock_release_under_start(conclave_t *handle, const char *name,
                                                       uint64_t token, uint64_t lease,
                                                       conclave_done_fn done, void *context);
// Asks whether this token still holds the lock. CONCLAVE_OK: yes. _STALE_TOKEN: no; result.token is
// the newest holder's token, or 0 if the lock is free. _TIMEOUT.
enum conclave_status conclave_lock_check_start(conclave_t *handle, const char *name, uint64_t token,
                                               conclave_done_fn done, void *context);
// For operators: takes the lock from the holder with this token, or from all holders if token is 0.
// A holder may still be working: only a resource that checks tokens can refuse its writes. Every
// node logs the call. CONCLAVE_OK: result.count holders lost the lock, perhaps 0. _UNKNOWN,
// _TIMEOUT.
enum conclave_status conclave_lock_force_release_start(conclave_t *handle, const char *name,
                                                       uint64_t token, conclave_done_fn done,
                                                       void *context);
// Lists the holders. CONCLAVE_OK (count 0: the lock is free), _TIMEOUT.
enum conclave_status conclave_lock_holders_start(conclave_t *handle, const char *name,
                                                 conclave_done_fn done, void *context);
// Lists the waiting clients in order, after skipping the first `skip`. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_lock_queue_start(conclave_t *handle, const char *name, uint64_t skip,
                                               conclave_done_fn done, void *context);
// True if this handle holds the name, in any mode, under a lease that is certainly alive. *token
// receives the token, the newest one if there are several. `token` may be NULL.
bool conclave_lock_held(const conclave_t *handle, const char *name, uint64_t *token);

// ---------------------------------------------------------------- nodes

// Asks one node for its own state, whether it leads or not. `endpoint` is an index into
// conclave_options.endpoints. Of a name with several addresses, the handle uses the first one that has
// answered. If the node has a DPDK port, result.value lists its links as "NAME=STATE,NAME=STATE", with
// the states up, down, silent, conflict and failed. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_node_status_start(conclave_t *handle, uint32_t endpoint,
                                                conclave_done_fn done, void *context);
// Reads a node's counters, after skipping the first `skip`. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_node_counters_start(conclave_t *handle, uint32_t endpoint,
                                                  uint64_t skip, conclave_done_fn done,
                                                  void *context);

// Reads the settings that should be the same on all nodes. result.value has one line for each, such
// as "[raft] election = 150ms". CONCLAVE_OK, _BAD_REQUEST (the node runs an older release), _TIMEOUT.
enum conclave_status conclave_node_settings_start(conclave_t *handle, uint32_t endpoint,
                                                  conclave_done_fn done, void *context);

// ---------------------------------------------------------------- blocking calls
//
// These calls start the operation described above and wait for its result. Results are written
// through pointers, which may be NULL, and only with CONCLAVE_OK unless a comment says otherwise.
// Other callbacks of the handle run during the wait. From a callback these calls return
// CONCLAVE_BAD_REQUEST.

enum conclave_status conclave_lease_grant(conclave_t *handle, uint64_t ttl_ms, uint64_t *lease);
enum conclave_status conclave_lease_grant_with(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               uint64_t *lease)
    CONCLAVE_SIZED(conclave_lease_grant_with);
enum conclave_status conclave_lease_keepalive(conclave_t *handle, uint64_t lease, uint64_t *ttl_ms);
enum conclave_status conclave_lease_keepalive_many(conclave_t *handle, const uint64_t *leases,
                                                   uint32_t count, uint64_t renewed[2]);
enum conclave_status conclave_lease_revoke(conclave_t *handle, uint64_t lease);
enum conclave_status conclave_lease_ttl(conclave_t *handle, uint64_t lease, uint64_t *remaining_ms,
                                        uint64_t *ttl_ms);
enum conclave_status conclave_lease_open(conclave_t *handle,
                                         const struct conclave_lease_options *options,
                                         uint64_t *lease) CONCLAVE_SIZED(conclave_lease_open);
enum conclave_status conclave_lease_adopt(conclave_t *handle, uint64_t lease,
                                          const struct conclave_lease_options *options,
                                          uint64_t *ttl_ms) CONCLAVE_SIZED(conclave_lease_adopt);
enum conclave_status conclave_lease_close(conclave_t *handle, uint64_t lease);
// Calls that list write up to `max` records to your array. *listed is the number written, *count
// the number that exist. An array of CONCLAVE_LIST_MAX has room for every answer. *next: the page
// to read; the call replaces it with the next page, 0 after the last.
enum conclave_status conclave_lease_list(conclave_t *handle, uint64_t *next,
                                         struct conclave_lease *leases, uint32_t max,
                                         uint32_t *listed, uint64_t *count);
// With CONCLAVE_WOULD_BLOCK, *token is a holder's token.
enum conclave_status conclave_lock_acquire(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t wait_ms, uint64_t *token);
enum conclave_status conclave_lock_share(conclave_t *handle, const char *name, uint64_t lease,
                                         uint64_t wait_ms, uint64_t *token);
enum conclave_status conclave_semaphore_acquire(conclave_t *handle, const char *name,
                                                uint32_t permits, uint64_t lease, uint64_t wait_ms,
                                                uint64_t *token);
// With CONCLAVE_WOULD_BLOCK and _WAIT_TIMEOUT, *blocking is the index of the first name that was
// not free.
enum conclave_status conclave_lock_acquire_all(conclave_t *handle, const char *const *names,
                                               uint32_t count, uint64_t lease, uint64_t wait_ms,
                                               uint64_t *token, uint32_t *blocking);
enum conclave_status conclave_lock_release(conclave_t *handle, const char *name, uint64_t token);
enum conclave_status conclave_lock_release_under(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t lease);
// With CONCLAVE_STALE_TOKEN, *newest is the newest holder's token, or 0 if the lock is free.
enum conclave_status conclave_lock_check(conclave_t *handle, const char *name, uint64_t token,
                                         uint64_t *newest);
// *lost: number of holders that lost the lock.
enum conclave_status conclave_lock_force_release(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t *lost);
enum conclave_status conclave_lock_holders(conclave_t *handle, const char *name,
                                           struct conclave_claim *claims, uint32_t max,
                                           uint32_t *listed, uint64_t *count);
enum conclave_status conclave_lock_queue(conclave_t *handle, const char *name, uint64_t skip,
                                         struct conclave_claim *claims, uint32_t max,
                                         uint32_t *listed, uint64_t *count);
enum conclave_status conclave_node_status(conclave_t *handle, uint32_t endpoint,
                                          struct conclave_node *node);
enum conclave_status conclave_node_counters(conclave_t *handle, uint32_t endpoint, uint64_t skip,
                                            struct conclave_counter *counters, uint32_t max,
                                            uint32_t *listed, uint64_t *count);

#ifdef __cplusplus
}
#endif

#include "conclave/call.h"
#include "conclave/commit.h"
#include "conclave/election.h"
#include "conclave/groups.h"
#include "conclave/holders.h"
#include "conclave/kept.h"
#include "conclave/keys.h"
#include "conclave/proof.h"
#include "conclave/recipes.h"
#include "conclave/trace.h"
#include "conclave/watch.h"

#endif
