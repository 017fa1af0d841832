// Keys with versions, transactions, and decisions that are made once and never change.
//
// Each change in the cluster has a revision, and later changes have higher ones. A key's version
// counts the changes of this key since it was created. Reads are linearizable: a read sees every
// change that was acknowledged before the read started.
#ifndef CONCLAVE_KEYS_H
#define CONCLAVE_KEYS_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

struct conclave_key {  // a key as it was read
    const char *name;  // zero-terminated
    const void *value; // a zero byte follows that does not count
    uint32_t value_length;
    uint64_t created;  // revision that created it
    uint64_t modified; // revision that changed it last
    uint64_t version;  // 1 after creation; each change adds 1
    uint64_t lease;    // the key is deleted when this lease ends; 0: none
};

enum conclave_put {
    CONCLAVE_PUT_ANY = 0,        // whether the key exists or not
    CONCLAVE_PUT_CREATE = 1,     // only if the key does not exist, else CONCLAVE_CONFLICT
    CONCLAVE_PUT_REPLACE = 2,    // only if the key exists, else CONCLAVE_NOT_FOUND
    CONCLAVE_PUT_SEQUENTIAL = 3, // creates a key and appends the revision to its name, in
                                 // CONCLAVE_SEQUENTIAL_DIGITS digits, so names sort by age
};
#define CONCLAVE_SEQUENTIAL_DIGITS 20

struct conclave_put_options { // zeros: write in any case, without a lease
    enum conclave_put how;
    uint64_t version; // write only if the key has this version (compare and swap); 0: any
    uint64_t lease;   // delete the key when this lease ends; 0: keep it
    size_t size;
};

// Writes a key. The value has at most CONCLAVE_VALUE_MAX bytes; `options` may be NULL. Results:
// result.revision, .version, .name. CONCLAVE_OK, _CONFLICT (result.revision and .version are those
// of the existing key), _NOT_FOUND, _NO_LEASE, _LEASE_EXPIRED, _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status
conclave_put_start(conclave_t *handle, const char *name, const void *value, uint32_t value_length,
                   const struct conclave_put_options *options, conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_put_start);
// Reads a key: result.keys[0]. CONCLAVE_OK, _NOT_FOUND, _TOO_LARGE (use conclave_read()), _TIMEOUT.
enum conclave_status conclave_get_start(conclave_t *handle, const char *name, conclave_done_fn done,
                                        void *context);
// Deletes a key, if it has this version; 0: any version. Results: result.revision, and .version,
// the last one of the key. CONCLAVE_OK, _NOT_FOUND, _CONFLICT (as for put), _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_delete_start(conclave_t *handle, const char *name, uint64_t version,
                                           conclave_done_fn done, void *context);
// Adds to a key whose value is a decimal number. A missing key is created and counts as 0. Results:
// result.sum, .revision. CONCLAVE_OK, _MISMATCH (the value is not a number, or the sum does not fit
// into 64 bits), _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_add_start(conclave_t *handle, const char *name, int64_t addend,
                                        conclave_done_fn done, void *context);
// Sets a key whose value is a decimal number to `least`, unless the number is higher already. A
// missing key is created. The number never falls, so it can be an epoch, a checkpoint, or the
// highest token that a storage has seen. Results: result.sum, the number now, and .revision, its
// last change. CONCLAVE_OK, _MISMATCH (the value is not a number), _FULL, _UNKNOWN, _TIMEOUT;
// _BAD_REQUEST while some nodes of the cluster still run an older release.
enum conclave_status conclave_raise_start(conclave_t *handle, const char *name, int64_t least,
                                          conclave_done_fn done, void *context);
// Lists the keys whose names begin with `prefix` ("": all keys), sorted by name. It starts after
// the name `after` ("": with the first key) and returns at most `max` keys (0: as many as fit into
// one packet). names_only leaves out the values, so more keys fit. Results: result.keys, .listed,
// and .count, the number of all keys with this prefix. For the next page, pass the last name as
// `after`, until you have .count keys or a page is empty. Each page is read at its own revision,
// result.index. A watch from that of the first page + 1 reports every change that the list lacks.
// conclave_follower_start() does both for you. CONCLAVE_OK, _TOO_LARGE (the next key has a large value: see
// conclave/commit.h), _TIMEOUT.
enum conclave_status conclave_range_start(conclave_t *handle, const char *prefix, const char *after,
                                          uint32_t max, bool names_only, conclave_done_fn done,
                                          void *context);

// Proposes a value for a decision. The first proposal for a name becomes the decision and never
// changes; every client that proposes receives it. Results: result.value, .revision, and .ours
// (this call decided). CONCLAVE_OK, _FULL, _UNKNOWN (propose again to get the decision), _TIMEOUT.
enum conclave_status conclave_decide_start(conclave_t *handle, const char *name, const void *value,
                                           uint32_t value_length, conclave_done_fn done,
                                           void *context);
// Reads a decision without proposing a value: result.value, .revision. CONCLAVE_OK, _NOT_FOUND,
// _TIMEOUT.
enum conclave_status conclave_decided_start(conclave_t *handle, const char *name,
                                            conclave_done_fn done, void *context);
// Lists decisions, as conclave_range_start() lists keys.
enum conclave_status conclave_decisions_start(conclave_t *handle, const char *prefix,
                                              const char *after, uint32_t max, bool names_only,
                                              conclave_done_fn done, void *context);
// Deletes an old decision to make room for others, if it has this revision; 0: any revision. The
// name stays closed for a while: clients that propose a value for it, or read it, get
// CONCLAVE_COMPACTED (see docs/semantics.md). Result: result.revision. CONCLAVE_OK, _NOT_FOUND,
// _CONFLICT (result.revision is the decision's revision), _BAD_REQUEST (upgrade all nodes of the
// cluster first), _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_forget_start(conclave_t *handle, const char *name, uint64_t revision,
                                           conclave_done_fn done, void *context);

// ---------------------------------------------------------------- transactions
//
// A transaction has comparisons and two lists of actions. If all comparisons are true, the cluster
// executes the first list, otherwise the second. It executes a whole list or nothing. This one
// updates a key if it has version 3 and we still lead, and reads it otherwise:
//
//     struct conclave_txn txn = {0};
//     conclave_txn_if_version(&txn, "config", CONCLAVE_EQUAL, 3);
//     conclave_txn_if_leader(&txn, "scheduler", token);
//     conclave_txn_put(&txn, "config", "new", 3, NULL);
//     conclave_txn_else(&txn);
//     conclave_txn_get(&txn, "config");
//     conclave_txn_start(c, &txn, done, context); // result.succeeded, .results
//
// You provide the memory of the transaction, and there is nothing to free. If a part is invalid or
// does not fit, conclave_txn_start() returns the error. A transaction has at most 32 comparisons
// and actions, and about 1000 bytes: 16 for each comparison, 24 for each action, and their names
// and values. A list of actions can change each key only once.

enum conclave_relation { // the current version, revision or value is ... the given one
    CONCLAVE_EQUAL = 0,
    CONCLAVE_NOT_EQUAL = 1,
    CONCLAVE_LESS = 2,
    CONCLAVE_GREATER = 3,
};

struct conclave_txn {            // start with zeros; don't use the fields
    enum conclave_status status; // the first error while it was built
    uint8_t compares, thens, elses, in_else;
    uint32_t length;
    uint64_t bytes[CONCLAVE_VALUE_MAX / 8];
};

struct conclave_txn_result {     // result of one action
    enum conclave_status status; // CONCLAVE_OK, _NOT_FOUND (get, delete), _TOO_LARGE (get: the
                                 // value did not fit into the answer)
    uint64_t revision;
    uint64_t version;
    int64_t sum;       // add, raise
    const void *value; // get; a zero byte follows that does not count
    uint32_t value_length;
};

// Comparisons. A missing key has version 0 and revision 0. It has no value, so every comparison of
// its value is false.
void conclave_txn_if_version(struct conclave_txn *txn, const char *name,
                             enum conclave_relation relation, uint64_t version);
void conclave_txn_if_revision(struct conclave_txn *txn, const char *name,
                              enum conclave_relation relation, uint64_t revision);
void conclave_txn_if_value(struct conclave_txn *txn, const char *name,
                           enum conclave_relation relation, const void *value,
                           uint32_t value_length);
// True while this token holds the lock, or leads. It makes the transaction a fenced write: keys in
// Conclave need no guard of their own.
void conclave_txn_if_lock(struct conclave_txn *txn, const char *name, uint64_t token);
void conclave_txn_if_leader(struct conclave_txn *txn, const char *name, uint64_t token);
// Actions.
void conclave_txn_get(struct conclave_txn *txn, const char *name);
// `options` may be NULL. CONCLAVE_PUT_SEQUENTIAL and options.version are not allowed here: compare
// the version with conclave_txn_if_version().
void conclave_txn_put(struct conclave_txn *txn, const char *name, const void *value,
                      uint32_t value_length, const struct conclave_put_options *options)
    CONCLAVE_SIZED(conclave_txn_put);
void conclave_txn_delete(struct conclave_txn *txn, const char *name);
void conclave_txn_add(struct conclave_txn *txn, const char *name, int64_t addend);
// The actions after this call are executed if a comparison is false.
void conclave_txn_else(struct conclave_txn *txn);

// Runs a transaction. CONCLAVE_OK: one list of actions was executed. result.succeeded shows which
// one (true: the first), .results has one result for each action, .revision is that of the changes.
// _CONFLICT, _NOT_FOUND, _MISMATCH, _NO_LEASE, _LEASE_EXPIRED, _FULL: nothing was changed, and
// result.count is the index of the refused action. _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_txn_start(conclave_t *handle, const struct conclave_txn *txn,
                                        conclave_done_fn done, void *context);

// ---------------------------------------------------------------- blocking calls
//
// The rules for blocking calls in conclave.h apply. Names and values that are read are copied to
// your buffer `room`, and the results point into it. CONCLAVE_ROOM_BYTES are enough for every
// answer. A smaller buffer can be too small: then the call returns CONCLAVE_TOO_LARGE.
#define CONCLAVE_ROOM_BYTES 2048

// With CONCLAVE_CONFLICT, *revision and *version are those of the existing key.
enum conclave_status conclave_put(conclave_t *handle, const char *name, const void *value,
                                  uint32_t value_length, const struct conclave_put_options *options,
                                  uint64_t *revision, uint64_t *version)
    CONCLAVE_SIZED(conclave_put);
// Creates a key with CONCLAVE_PUT_SEQUENTIAL. `created` receives its name, or is NULL. The key is
// deleted when `lease` ends; 0: it stays.
enum conclave_status conclave_put_sequential(conclave_t *handle, const char *prefix,
                                             const void *value, uint32_t value_length,
                                             uint64_t lease, char created[CONCLAVE_NAME_MAX + 1]);
enum conclave_status conclave_get(conclave_t *handle, const char *name, struct conclave_key *key,
                                  void *room, size_t room_bytes);
enum conclave_status conclave_delete(conclave_t *handle, const char *name, uint64_t version,
                                     uint64_t *revision);
enum conclave_status conclave_add(conclave_t *handle, const char *name, int64_t addend,
                                  int64_t *sum);
enum conclave_status conclave_raise(conclave_t *handle, const char *name, int64_t least,
                                    int64_t *number);
// `keys` has room for `max` keys, 1 to CONCLAVE_LIST_MAX.
enum conclave_status conclave_range(conclave_t *handle, const char *prefix, const char *after,
                                    bool names_only, struct conclave_key *keys, uint32_t max,
                                    void *room, size_t room_bytes, uint32_t *listed,
                                    uint64_t *count);
// The same, and *revision receives the revision at which this page was read.
enum conclave_status conclave_range_with_revision(conclave_t *handle, const char *prefix,
                                                  const char *after, bool names_only,
                                                  struct conclave_key *keys, uint32_t max,
                                                  void *room, size_t room_bytes, uint32_t *listed,
                                                  uint64_t *count, uint64_t *revision);
// *decided_length: set it to the size of your buffer `decided`. The call replaces it with the
// length of the decision. A decision that does not fit is cut off. *ours: this call decided; may be
// NULL.
enum conclave_status conclave_decide(conclave_t *handle, const char *name, const void *value,
                                     uint32_t value_length, void *decided, uint32_t *decided_length,
                                     bool *ours);
enum conclave_status conclave_decided(conclave_t *handle, const char *name, void *decided,
                                      uint32_t *decided_length);
enum conclave_status conclave_forget(conclave_t *handle, const char *name, uint64_t revision);
// Writes up to `max` results; *listed is the number written.
enum conclave_status conclave_txn_run(conclave_t *handle, const struct conclave_txn *txn,
                                      bool *succeeded, struct conclave_txn_result *results,
                                      uint32_t max, void *room, size_t room_bytes,
                                      uint32_t *listed);

#ifdef __cplusplus
}
#endif

#endif
