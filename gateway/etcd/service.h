// What the files of etcd's service share.
//   etcd.c     the table of methods          long_call.h    calls that stay open
//   kv.c       Range, Put and Txn            watch.c        Watch
//   txn.c      runs all of these             lease_calls.c  leases; keepalive.c renews them
//   check.c    is a request valid, allowed?  lock.c         Lock and Campaign
//   view.c     what a request sees           election.c     the other methods of elections
//   planner.c  chooses branches and actions  reading.c      reads one range
//   login.c    who a call is from            auth.c         users and roles
#ifndef CONCLAVE_GATEWAY_ETCD_SERVICE_H
#define CONCLAVE_GATEWAY_ETCD_SERVICE_H

#include "commit/denials.h"
#include "commit/job.h"
#include "commit/leases.h"
#include "commit/plan.h"
#include "etcd.h"
#include "etcd.pb-c.h"
#include "mirror/work.h"

// Kubernetes and Patroni choose features by this number.
#define ETCD_VERSION       "3.7.0"
#define ETCD_REQUEST_BYTES WIRE_LARGE_MAX

enum etcd_error {
    ETCD_OK = 0,
#define ERROR(symbol, code, text) ETCD_##symbol,
#include "errors.def"
#undef ERROR
};

// ---------------------------------------------------------------- counts.c
// Remembers how many keys follow the last page of a range.
//
// The response to each page has the number of all keys up to the end of the range. Counting them
// each time would make a client that reads N keys page by page cost N * N. The keys of a revision
// never change, so a count stays right.

#define COUNTS 64u // ranges that can be read at the same time

struct counted { // the keys of a range whose first name exists
    uint64_t generation, revision;
    struct range range;
};

struct counts { // start with zeros
    struct {
        uint64_t generation, revision;
        struct bytes *from, *to;
        int64_t count;
    } known[COUNTS];
    uint32_t next;
};

void counts_add(struct counts *counts, struct counted keys, int64_t count);
int64_t counts_find(const struct counts *counts, struct counted keys); // 0: not known
void counts_clear(struct counts *counts);

// ---------------------------------------------------------------- the service

struct etcd {
    const struct etcd_options *options;
    struct keyspace *keyspace;
    struct mirror *mirror;
    struct rpc_service service;
    uint64_t member_id;
    struct counts counts;
    GQueue long_calls, unfinished, ended; // open; to be stopped again; to be freed
    struct event *tick, *sweep;           // `sweep` frees those in `ended`
    struct users *users;
    GQueue changes;      // of roles and users, which run one at a time
    struct task *change; // the one that runs, or NULL
    bool starts_changes; // the loop that starts them is running
    bool has_snapshot;   // the snapshot's file exists
};

// errors.c
enum etcd_error etcd_error_of(enum wire_status_code status); // of the cluster or the engine
const char *etcd_error_text(enum etcd_error error);
enum rpc_code etcd_error_code(enum etcd_error error);

// etcd.c
void etcd_finish(struct rpc_call *call, enum etcd_error error);
// Replies with the message, or with the error if there is one.
void etcd_answer(struct rpc_call *call, enum etcd_error error, const ProtobufCMessage *response);
// For a change that has run: replies with a header behind a barrier, even if that fails.
void etcd_reply_after_sync(struct rpc_call *call);
// Calls `then` behind a barrier, with current rights. A failure finishes the call instead.
void etcd_sync(struct rpc_call *call, const ProtobufCMessage *request,
               void (*then)(struct rpc_call *call, const ProtobufCMessage *request));

static inline struct bytes etcd_bytes(ProtobufCBinaryData data) {
    return (struct bytes){data.data, data.len};
}
static inline ProtobufCBinaryData etcd_data(struct bytes bytes) { // for a message that is only read
    return (ProtobufCBinaryData){bytes.length, (uint8_t *)(uintptr_t)bytes.data};
}

// The handlers of the methods.
typedef void etcd_handler(struct rpc_call *call, const ProtobufCMessage *request);
etcd_handler etcd_reply_with_header; // and nothing else
etcd_handler kv_range, kv_put, kv_txn, kv_delete, kv_compact, kv_range_stream, watch_on_request;
etcd_handler lease_grant_call, lease_revoke_call, lease_read_call, lease_list_call,
    keepalive_on_request;
etcd_handler lock_acquire_call, lock_release_call, election_campaign, election_proclaim,
    election_resign, election_leader, election_observe;
etcd_handler members_list, members_refuse;
etcd_handler maintenance_status, maintenance_alarm, maintenance_hash, maintenance_hash_kv,
    maintenance_downgrade, health_check;
etcd_handler snapshot_call, login_authenticate, login_status, login_enable, login_disable;
etcd_handler auth_list_users, auth_get_user, auth_add_user, auth_delete_user, auth_change_password,
    auth_grant_role, auth_revoke_role, auth_list_roles, auth_get_role, auth_add_role,
    auth_delete_role, auth_grant_permission, auth_revoke_permission;

// login.c: admits the call with the upstream of its token or certificate, or finishes it.
void login_admit(struct rpc_call *call);
// members.c
uint64_t members_leader(const struct rpc_call *call); // the oldest member that the client knows
// pages.c
bool pages_get(void *etcd, const char *path, const char *query, struct rpc_page *page);
enum etcd_error pages_trouble(const struct etcd *etcd); // why linearizable reads cannot be served

// ---------------------------------------------------------------- view.c
// What the operations of one request see, and the messages that report it.
//
// A request that changes keys has one revision, `after`, and changes each key at most once. So an
// operation sees the keys that earlier operations have written at `after`, and all others at
// `before`.

struct view {
    const struct mirror *mirror;
    uint64_t before, after;
    struct counts *counts;    // only for reading.c
    struct range_set written; // by earlier operations
    GPtrArray *memory;        // of the messages
    uint64_t bytes;           // about what the messages and their encoding take
};

void view_clear(struct view *view);
void *view_alloc(struct view *view, size_t bytes); // memory until view_clear()
// The names that etcd's `key` and `range_end` stand for.
struct range view_range(struct view *view, ProtobufCBinaryData key, ProtobufCBinaryData end);

// The version of the key that the current operation sees. NULL: the key is missing.
const struct version *view_see(const struct view *view, const struct mirror_key *key);
Etcd__KeyValue view_key_value(const struct version *version);
Etcd__ResponseHeader etcd_header(const struct etcd *etcd, uint64_t revision);
uint64_t etcd_revision(const struct etcd *etcd); // the newest that this gateway has heard of
Etcd__ResponseHeader etcd_current_header(const struct etcd *etcd); // at etcd_revision()

// Can the mirror be read at this revision of a request? 0 and below mean the newest.
enum etcd_error view_check_revision(const struct mirror *mirror, int64_t revision);

// ---------------------------------------------------------------- txn.c
// Runs one operation of etcd: a range, a put, a deletion, or a transaction of any of these.
//
// All comparisons see the keys as they were before the request. So they choose the branches first,
// and the operations of those branches become the actions of one commit. Large ranges are compared
// and read in slices, at a pinned revision.

// `response` is NULL after an error, and is valid during the call.
typedef void txn_done_fn(void *context, enum etcd_error error, const Etcd__ResponseOp *response);

// The operation must have passed check_form(). Its request must stay valid until `done`, which
// may be called at once.
void txn_start(struct etcd *etcd, struct upstream *upstream, Etcd__RequestOp op, txn_done_fn *done,
               void *context);

struct txn_hooks {
    txn_done_fn *done;
    // Gets the whole response before `done`, and works on it for about a millisecond. False: the
    // hook is called again in a later slice. `done` can still have an error then.
    bool (*on_response)(void *context, const Etcd__ResponseOp *response);
    bool (*is_abandoned)(void *context); // true: long work ends with ETCD_CANCELED
};
// The same, for a response that can be large. Only `done` must be set.
void txn_start_large(struct etcd *etcd, struct upstream *upstream, Etcd__RequestOp op,
                     struct txn_hooks hooks, void *context);

// These wrap a request. They do not copy it.
Etcd__RequestOp txn_op_of_range(const Etcd__RangeRequest *request);
Etcd__RequestOp txn_op_of_put(const Etcd__PutRequest *request);
Etcd__RequestOp txn_op_of_delete(const Etcd__DeleteRangeRequest *request);
Etcd__RequestOp txn_op_of_txn(const Etcd__TxnRequest *request);

// ---------------------------------------------------------------- check.c
// Checks of a request that do not depend on the keys. They look at all its branches, as etcd does.

// `most` limits the length of each list of a transaction, together with those of the transactions
// around it.
enum etcd_error check_form(const Etcd__RequestOp *op, size_t most);
bool check_permissions(struct upstream *upstream, const Etcd__RequestOp *op);   // true: allowed
void check_report_denial(struct upstream *upstream, const Etcd__RequestOp *op); // to the audit log
bool check_only_reads(const Etcd__RequestOp *op);
bool check_is_serializable(const Etcd__RequestOp *op);

// ---------------------------------------------------------------- kv.c

// Checks the form and size of the call's request. False: the call has been finished with an error.
bool kv_accept(struct rpc_call *call, Etcd__RequestOp op);

// ---------------------------------------------------------------- planner.c
// Makes the plan of a job for one operation of etcd, in slices. All comparisons see the revision
// job->before, and choose the branches. The operations of those branches become the actions.

struct etcd_planner { // start with zeros
    enum etcd_error error;
    GByteArray *branches; // whether each transaction has succeeded, outer ones before inner ones

    // Only planner.c uses these.
    struct job *job;
    const Etcd__RequestOp *root, *op; // `op` is being planned. NULL: the top frame has the next
    GArray *frames;                   // transactions that have begun
    uint64_t keys;                    // in all ranges, or more
    struct view view;                 // only for its memory
    struct planner_survey {           // a walk over the range of a comparison or an operation
        // To *charge* is to count the range's keys against the limit for a transaction.
        enum { SURVEY_NEW, SURVEY_CHARGES, SURVEY_CHARGED, SURVEY_COMPARES } stage;
        struct range range;
        struct walk walk;
        uint64_t keys;                 // in the range that the cluster guards
        bool has_compared, has_failed; // some key was compared; the comparison is false for one
    } survey;
};

void planner_begin(struct etcd_planner *planner, struct job *job, const Etcd__RequestOp *op);
// True: planning has ended. After an error the plan is empty.
bool planner_continue(struct etcd_planner *planner, struct slice *slice);
void planner_clear(struct etcd_planner *planner);

// ---------------------------------------------------------------- reading.c
// Answers one RangeRequest from a view, in slices. The view's revisions must stay pinned.
//
// A sorted range is kept in a heap that never grows beyond the limit. So the newest of N keys
// costs one visit of each, and no memory.

struct reading { // all zeros: none. Only reading.c uses the fields
    struct view *view;
    const Etcd__RangeRequest *request;
    Etcd__RangeResponse *response;
    enum { READING_GATHERS, READING_COUNTS, READING_SORTS, READING_DESCRIBES } stage;
    struct walk walk;
    GArray *found;
    uint64_t passed;                    // keys that the filters have let through
    const struct version *first, *next; // of this page, and of the next one
    guint unsorted;                     // the first entries of `found`, which are a heap
    Etcd__KeyValue *messages;
};

// The request and the response must stay until the reading is cleared.
void reading_begin(struct reading *reading, struct view *view, const Etcd__RangeRequest *request,
                   Etcd__RangeResponse *response);
// True: the response is complete but for its header, and points into the mirror and the view's
// memory.
bool reading_continue(struct reading *reading, struct slice *slice);
void reading_clear(struct reading *reading);

bool reading_is_sorted(const Etcd__RangeRequest *request); // in another order than by key
bool reading_is_filtered(const Etcd__RangeRequest *request);

// ---------------------------------------------------------------- small_txn.c
// What locks and elections share. They use the same keys as etcd's package `concurrency`, so both
// kinds of clients can compete: NAME/LEASE for each waiter. The oldest key holds the lock.

// A transaction with one comparison and operations on the same key. It points into itself, so don't
// move it.
struct small_txn {
    Etcd__TxnRequest txn;
    Etcd__Compare compare, *compares[1];
    Etcd__PutRequest put;
    Etcd__DeleteRangeRequest deletion;
    Etcd__RangeRequest read;
    Etcd__RequestOp write, read_op, *ops[2];
};
// These write the key if it was created at this revision, and then read it.
Etcd__RequestOp small_txn_put(struct small_txn *txn, struct bytes key, int64_t created,
                              struct bytes value, int64_t lease);
Etcd__RequestOp small_txn_delete(struct small_txn *txn, struct bytes key, int64_t created);
// These change the transaction's condition: to none, or to the key's revision of modification.
void small_txn_always(struct small_txn *txn);
void small_txn_if_modified(struct small_txn *txn, int64_t modified);
// These only read, behind a barrier. They find the name and the revisions of the first key of a
// queue, and of the last one before a key. The second fails unless that key has this `created`.
Etcd__RequestOp small_txn_find_first(struct small_txn *txn, struct range queue);
Etcd__RequestOp small_txn_find_ahead(struct small_txn *txn, struct range queue, struct bytes key,
                                     int64_t created);
// The key as the transaction has left it, or the key that a search has found. NULL: none.
const Etcd__KeyValue *small_txn_key(const Etcd__ResponseOp *response);
static inline uint64_t small_txn_revision(const Etcd__ResponseOp *response) {
    return (uint64_t)response->response_txn->header->revision;
}
// After this error, can the same request succeed later?
bool small_txn_may_retry(enum etcd_error error);

struct range queue_range(struct view *view, ProtobufCBinaryData name); // all keys of a lock

// ---------------------------------------------------------------- leases
// etcd's rules for the leases of commit/leases.h.

#define ETCD_TTL_S_MIN 2 // as in etcd with its default timing

// Grants a lease. The id 0 stands for a random id. `host` may be NULL.
static inline void lease_grant_id(struct upstream *upstream, int64_t id, int64_t ttl_s,
                                  const char *host, lease_granted_fn *done, void *context) {
    ttl_s = CLAMP(ttl_s, ETCD_TTL_S_MIN, (int64_t)(WIRE_LONG_TTL_MS_MAX / 1000));
    const struct lease_parameters parameters = {
        names_of_etcd(id != 0 ? id : lease_draw_id()), (uint64_t)ttl_s * 1000,
        bytes_of_text(upstream->identity), "etcd lease", host};
    lease_grant_named(upstream, &parameters, done, context);
}

#endif
