// The reference model: what the service must do, written from docs/reference/semantics.md and
// conclave_ops.h with plain arrays and loops. It applies committed entries (history.h) and returns
// the answer that each of them must get. It knows nothing of how the product stores its state.
//
// The simulator's replay checker and the random test of the state machine use it; oracle.h compares
// answers with it.
//
//   model.c         the table of operations; sessions and leases
//   model_claims.c  locks, semaphores and elections; caches
//   model_keys.c    keys, decisions and transactions
//   model_commit.c  commits, and keys that expire
//   model_upload.c  uploads
//
// To add an operation, write its function and add it to `operations` in model.c. A read gets its
// function in oracle_reads.c instead.
#ifndef CONCLAVE_TEST_MODEL_H
#define CONCLAVE_TEST_MODEL_H

#include "feed.h"
#include "history.h"

#define MODEL_SESSIONS 256u
#define MODEL_LEASES   1024u
#define MODEL_CLAIMS   1024u
#define MODEL_KEYS     1024u
#define MODEL_UPLOADS  1024u
#define MODEL_PARTS    8192u
#define MODEL_NOTICES  1024u
#define MODEL_RESULTS  65536u
#define MODEL_EVENTS   65536u
#define MODEL_TEXT     (1u << 20)

struct model_text {
    const char *bytes;
    uint32_t length;
};

struct model_answer {
    uint16_t status;
    uint16_t released; // LEASE_KEEPALIVE
    bool repeated;     // the session's stored answer: nothing was executed
    bool misdated;     // the client must get this answer with the index of the first execution
    WIRE_REPLY_NUMBERS;
    struct model_text value;
    uint32_t first_result, result_count; // TXN
    uint32_t full;                       // WIRE_FULL: 1 << enum wire_table for each full table
};

struct model_claim {
    uint64_t claim, lease, token, session; // token 0: it waits. lease 0: lost, lock-delay runs
    uint64_t since_ns;                     // it holds or waits since then
    uint64_t until_ns;                     // end of the wait or of the lock-delay
    struct model_text value;               // of a candidate
    uint32_t priority;
    uint16_t limit, name;
    uint8_t mode;     // of a candidate: its policy
    uint8_t together; // number of claims that wait as one, with one claim number; else 0
    uint8_t place;    // among them; the first one has the end of the wait
    bool listens, keeps, recalled, caches;
    bool converts; // it waits to replace the shared grant of its lease
};

struct model_session {
    uint64_t id, nonce, highest;
    uint64_t last_index, last_ns; // of its newest command
    struct {
        uint64_t sequence;
        const struct history_request *asked;
        uint32_t level; // at which it was executed
        struct model_answer answer;
    } cache[WIRE_SESSION_WINDOW];
};

struct model_lease {
    uint64_t id, ttl_ms, delay_ms, deadline_ns, renewals;
    uint64_t taken;    // grants under it that were forced or preempted
    uint16_t released; // those that another session than their own released
    bool pausable;
    uint64_t run_out_ns; // if it is: its deadline if outages had only stopped its time
};

struct model_key {
    struct model_text name, value;
    uint64_t created, modified, version, lease;
    uint64_t forgotten_ns; // a decision whose name stays closed since then; else 0
    uint64_t deadline_ns;  // 0: none
    uint64_t upload;       // that has its large value; `value` is then the struct wire_large
    uint8_t tag;
};

struct model_upload {
    uint64_t id, deadline_ns; // no deadline: a key has it
    struct model_text name;
    uint32_t total, parts, freed;
    uint64_t promised_ns; // a get has named it, so it stays until then if it is retired
    uint8_t kind;         // stored results are like an operand
    bool ended;
    bool retired; // it has ended, but can still be read
};

struct model_part {
    uint64_t upload;
    uint32_t number;
    struct model_text bytes;
};

struct model_result { // of one action of a transaction
    uint64_t revision, number;
    struct model_text value;
    uint16_t status;
};

struct model_event { // what watches report
    uint64_t revision, lease, token;
    struct model_text name, value;
    uint8_t what, space, form;
};

struct model_notice { // what a client is told about its claim without asking
    uint64_t claim, session, lease, token;
    uint16_t status;
};

struct model_keys { // sorted by name
    uint32_t count;
    struct model_key key[MODEL_KEYS];
};

struct model {
    const struct history *history;
    uint64_t index; // number of the newest entry, see history.h
    uint64_t term, time_ns;
    struct history_state limits; // the first entry sets them
    uint32_t session_count, lease_count, claim_count, lock_count, result_count, event_count;
    uint32_t notice_count, upload_count, part_count;
    uint64_t changed, touched; // see feed.h
    uint32_t text_bytes;
    uint32_t level; // feature level
    bool beyond;    // the model's own arrays are full: nothing is checked from here on
    bool no_room;   // on the disks
    bool watched;   // record events
    bool fed;       // as FEED reports them
    // The caller removes the retired values that the service has given up for their room. Otherwise
    // each of them may be gone.
    bool knows_retired;
    // The model does not count every table, for example the space for values. If the service says
    // that such a table is full, the caller sets this, and the change gets WIRE_FULL if it needs
    // room at all. Transactions: the number of the action that lacks room. MODEL_ROOM: none does.
    uint64_t full_at;
    bool in_txn;
    uint64_t action;                           // being executed
    struct model_keys keys, decisions, before; // before a transaction
    struct model_keys internal;
    struct model_upload uploads[MODEL_UPLOADS];
    struct model_part parts[MODEL_PARTS];
    struct {
        uint64_t created; // index at which the name came into use
        uint32_t claims;  // holders and waiters
    } locks[HISTORY_NAMES];
    struct model_session sessions[MODEL_SESSIONS];
    struct model_lease leases[MODEL_LEASES];
    struct model_claim claims[MODEL_CLAIMS];    // in the order in which they came
    struct model_notice notices[MODEL_NOTICES]; // of the newest entry
    struct model_result results[MODEL_RESULTS];
    struct model_event events[MODEL_EVENTS];
    char text[MODEL_TEXT]; // names and values that the service makes itself
};
#define MODEL_ROOM UINT64_MAX

// From level 7 on, a command on full disks is refused only if it needs more memory than it frees.
static inline bool model_cannot_grow(const struct model *m) {
    return m->no_room && m->level >= 7;
}
static inline uint32_t model_pieces(uint32_t bytes) { // of a value
    return (bytes + 59) / 60;
}
#define MODEL_DISK_FULL (1u << WIRE_TABLE_DISK)

struct model *model_create(const struct history *history);
void model_destroy(struct model *model);
// Applies the next entry.
struct model_answer model_apply(struct model *model, const struct history_entry *entry);

struct model_lease *model_lease(struct model *model, uint64_t id); // NULL: no such lease
bool model_is_alive(const struct model *model, const struct model_lease *lease);
struct model_text model_name(const struct model *model, uint16_t name); // HISTORY_NO_NAME: empty
struct model_text model_text(const struct model *model, struct history_text text);
int model_compare(struct model_text a, struct model_text b); // as bytes; a prefix comes first
bool model_begins(struct model_text text, struct model_text prefix);
struct model_text model_keep(struct model *model, const char *bytes, uint32_t length);
void model_happened(struct model *model, struct model_event event);
struct model_answer model_refusal(uint16_t status);
// WIRE_OK, or why this lease cannot be used.
uint16_t model_lease_status(struct model *model, uint64_t id);
// True if the service lacks room, as far as it says so itself (`full_at`).
bool model_lacks_room(const struct model *model);

// An operation of the service. The session, the lease and the retry have been checked.
typedef struct model_answer (*model_operation)(struct model *model,
                                               const struct history_request *request);
struct model_answer model_acquire(struct model *model, const struct history_request *request);
struct model_answer model_acquire_all(struct model *model, const struct history_request *request);
struct model_answer model_release(struct model *model, const struct history_request *request);
struct model_answer model_cancel(struct model *model, const struct history_request *request);
struct model_answer model_convert(struct model *model, const struct history_request *request);
struct model_answer model_cache(struct model *model, const struct history_request *request);
// Recalls the living caches of this key, except those under `spared_lease`. True: there are some.
bool model_is_cached(struct model *model, struct model_text key, uint64_t spared_lease);
uint32_t model_recall_sum(const struct model *model, uint64_t lease);
struct model_answer model_force(struct model *model, const struct history_request *request);
struct model_answer model_proclaim(struct model *model, const struct history_request *request);
struct model_answer model_expire_waits(struct model *model, const struct history_request *request);
struct model_answer model_put(struct model *model, const struct history_request *request);
struct model_answer model_delete(struct model *model, const struct history_request *request);
struct model_answer model_add(struct model *model, const struct history_request *request);
struct model_answer model_raise(struct model *model, const struct history_request *request);
struct model_answer model_txn(struct model *model, const struct history_request *request);
struct model_answer model_decide(struct model *model, const struct history_request *request);
struct model_answer model_forget(struct model *model, const struct history_request *request);
struct model_answer model_forget_prefix(struct model *model, const struct history_request *request);
struct model_answer model_commit(struct model *model, const struct history_request *request);
struct model_answer model_upload(struct model *model, const struct history_request *request);
struct model_answer model_expire_keys(struct model *model, const struct history_request *request);
// Frees the name of the decision that was forgotten first, as the service does when it needs room
// for new ones. False: none was forgotten a minute ago.
bool model_free_name(struct model *model);

// Everything that ends with a lease.
void model_end_claims(struct model *model, const struct model_lease *lease, uint16_t status,
                      uint64_t session); // that has revoked it, or 0
void model_end_keys(struct model *model, uint64_t lease);

// The holders of a name, or the clients that wait for it, in order. Returns their number.
uint32_t model_list(const struct model *model, uint16_t name, bool holders,
                    const struct model_claim *list[MODEL_CLAIMS]);
struct model_key *model_key(struct model_keys *keys, struct model_text name); // NULL: no such key
uint8_t model_form(const struct model_key *key);
// Under a lease that is alive.
bool model_token_holds(struct model *model, uint16_t name, uint64_t token, bool exclusively);
bool model_relates(int order, uint8_t relation);
// Compares the key's value with `other`, or with the upload `operand` unless that is 0.
int model_compare_value(struct model *model, const struct model_key *key, struct model_text other,
                        uint64_t operand);
bool model_read_number(struct model_text text, int64_t *number); // a decimal, and nothing else
struct model_text model_number(struct model *model, int64_t number);
uint64_t model_key_bytes(struct model_text name, uint32_t value_length); // as full disks count them
// These two change a key or an internal key, and report that. `to` has the name, value, lease and form.
struct model_key *model_write_key(struct model *model, struct model_keys *keys,
                                  struct model_key to);
void model_remove_key(struct model *model, struct model_keys *keys, struct model_key *key,
                      uint8_t what);

struct model_upload *model_find_upload(struct model *model, uint64_t id); // NULL: there is none
const struct model_part *model_find_part(const struct model *model, uint64_t id, uint32_t number);
// Renews it if it is of this kind. NULL: it is not open, or lacks a part.
struct model_upload *model_claim_upload(struct model *model, uint64_t id, enum wire_upload kind);
void model_end_upload(struct model *model, struct model_upload *upload);      // or retires it
uint64_t model_store_results(struct model *model, struct model_text results); // returns the id
void model_free_upload(struct model *model, struct model_upload *upload, uint32_t *budget);
#define MODEL_FREED_AT_ONCE 64u // parts

#endif
