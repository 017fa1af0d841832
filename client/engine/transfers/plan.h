// Chooses the form in which a transaction is sent, and encodes it. All these functions are pure.
//
// The transactions' steps have passed steps_check(): conditions, then actions, then those of
// `else`.
//
// A *plain* commit returns no results, and is refused with WIRE_CONFLICT if a condition fails. It
// is chosen if the caller needs no results, or if the cluster's tables are too full for them.
#ifndef CONCLAVE_CLIENT_TRANSFERS_PLAN_H
#define CONCLAVE_CLIENT_TRANSFERS_PLAN_H

#include "common/types.h"

enum plan_form {  // the kind of request that carries a transaction
    PLAN_TXN,     // WIRE_OP_TXN: at most one condition, and neither gets nor `else`
    PLAN_RESULTS, // a commit with WIRE_COMMIT_RESULTS
    PLAN_PLAIN,   // a plain commit, which returns no results
};

struct plan_shape { // what a transaction contains, as far as its form depends on that
    uint32_t conditions, thens, elses;
    uint32_t ifs_of_puts;      // puts that only create or only replace
    uint32_t ends_bytes;       // of the range ends that plan_write_plain() puts in `ends`
    bool fits_txn, fits_plain; // can be sent as PLAN_TXN, or as PLAN_PLAIN
    bool has_gets, has_puts;
    bool gets_if_false;    // a TXN also reads the key of its only condition, if that is false
    bool lacks_room;       // the caller sets it if the cluster is too full for the results
    bool needs_no_results; // ... and this if the program does not want them
};

// is_single: the steps are those of one put or delete (single.c).
struct plan_shape plan_shape_of(const struct conclave_step *steps, uint32_t count, bool is_single);
enum plan_form plan_choose(const struct plan_shape *shape);
// For at most WIRE_TXN_MAX steps: finds an action whose key an earlier action of the same list
// changes, or returns CONCLAVE_NO_STEP.
uint32_t plan_find_repeated_name(const struct conclave_step *steps, const struct plan_shape *shape);

// Writes at most WIRE_VALUE_MAX bytes, aligned to 8, and returns their number.
uint16_t plan_write_txn(const struct conclave_step *steps, const struct plan_shape *shape,
                        void *txn);

// A plain commit has the conditions, then one more for each put with `how`, and then the actions.
// Such a commit can only test for equality. So where plan_must_read() is true, the caller must read
// the condition's key, test it with plan_holds(), and fill in the `revision` that it has seen.
static inline uint32_t plan_plain_count(const struct plan_shape *shape) {
    return shape->conditions + shape->ifs_of_puts + shape->thens;
}
void plan_write_plain(const struct conclave_step *steps, const struct plan_shape *shape,
                      struct conclave_step *plain, char *ends);
bool plan_must_read(const struct conclave_step *condition);
// Is the condition true for this key? `key` is NULL if the key is missing.
bool plan_holds(const struct conclave_step *condition, const struct conclave_entry *key);

// The step that this refusal is about, or CONCLAVE_NO_STEP.
uint32_t plan_find_refused(const struct conclave_step *steps, const struct plan_shape *shape,
                           enum plan_form form, const struct engine_result *refusal);
// True: the transaction was refused only for lack of room for its results, and can omit them.
bool plan_can_omit_results(const struct plan_shape *shape, enum plan_form form,
                           const struct engine_result *refusal);

#endif
