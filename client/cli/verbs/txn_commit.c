// See txn_commit.h. The guards of a commit only test for equality. So this file tests other conditions itself:
// it reads the key, and guards its revision. If the key changes in between, it starts again.
#include "txn_commit.h"

#include <stdlib.h>
#include <string.h>

#include "keys.h"

#define TRIES_MAX 16

struct plan {
    uint32_t count;
    struct conclave_step steps[CONCLAVE_STEPS_MAX];
    int parts[CONCLAVE_STEPS_MAX]; // that each step comes from
    char ends[CONCLAVE_STEPS_MAX][CONCLAVE_NAME_MAX];
};

static struct conclave_step *add_step(struct plan *plan, const struct txn_part *parts, int part,
                                      enum conclave_step_kind kind) {
    plan->parts[plan->count] = part;
    plan->steps[plan->count] = (struct conclave_step){
        .kind = (uint8_t)kind, .name = parts[part].name, .name_length = parts[part].name_length};
    return &plan->steps[plan->count++];
}

static void set_end(struct plan *plan, struct conclave_step *step,
                    size_t (*end_of)(const void *, size_t, char[CONCLAVE_NAME_MAX])) {
    char *end = plan->ends[step - plan->steps];
    step->value = end;
    step->value_length = end_of(step->name, step->name_length, end);
}

// ---------------------------------------------------------------- guards

static bool must_be_read(const struct txn_part *part) {
    return part->kind == TXN_VALUE || ((part->kind == TXN_VERSION || part->kind == TXN_REVISION) &&
                                       part->relation != CONCLAVE_EQUAL);
}

// Below, at or above 0 as the key is less than, equal to or greater than the operand.
static int compare(const struct txn_part *part, const struct conclave_entry *key) {
    uint64_t ours = part->kind == TXN_VERSION ? key->version : key->modified, given = part->number;
    if (part->kind == TXN_VALUE) {
        ours = key->value_length;
        given = part->value_length;
        int order = memcmp(key->value, part->value, ours < given ? ours : given);
        if (order != 0) return order;
    }
    return (ours > given) - (ours < given);
}

// CONCLAVE_CONFLICT: the condition does not hold.
static enum conclave_status test(conclave_t *handle, const struct txn_part *part,
                                 uint64_t *revision) {
    struct conclave_entry key = {0};
    bool valued = part->kind == TXN_VALUE;
    enum conclave_status status =
        (valued ? key_read : key_look_up)(handle, part->name, part->name_length, &key);
    if (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND) return status;
    if (valued && status == CONCLAVE_NOT_FOUND) return CONCLAVE_CONFLICT;
    *revision = key.modified;
    int order = compare(part, &key);
    const bool holds[] = {[CONCLAVE_EQUAL] = order == 0,
                          [CONCLAVE_NOT_EQUAL] = order != 0,
                          [CONCLAVE_LESS] = (order < 0),
                          [CONCLAVE_GREATER] = (order > 0)};
    return holds[part->relation] ? CONCLAVE_OK : CONCLAVE_CONFLICT;
}

static enum conclave_status add_guard(conclave_t *handle, struct plan *plan,
                                      const struct txn_part *parts, int i) {
    static const uint8_t guards[TXN_KINDS] = {
        [TXN_VERSION] = CONCLAVE_IF_VERSION, [TXN_REVISION] = CONCLAVE_IF_MODIFIED,
        [TXN_LOCK] = CONCLAVE_IF_LOCK,       [TXN_LEADER] = CONCLAVE_IF_LEADER,
        [TXN_MISSING] = CONCLAVE_IF_VERSION, [TXN_CREATE] = CONCLAVE_IF_VERSION,
        [TXN_EXISTS] = CONCLAVE_IF_RANGE,    [TXN_REPLACE] = CONCLAVE_IF_RANGE};
    const struct txn_part *part = &parts[i];
    if (must_be_read(part))
        return test(handle, part, &add_step(plan, parts, i, CONCLAVE_IF_MODIFIED)->revision);
    if (guards[part->kind] == 0) return CONCLAVE_OK;
    struct conclave_step *step = add_step(plan, parts, i, guards[part->kind]);
    step->revision = part->number;
    if (step->kind != CONCLAVE_IF_RANGE) return CONCLAVE_OK;
    set_end(plan, step, conclave_name_end);
    step->revision = UINT64_MAX;
    step->count = 1;
    return CONCLAVE_OK;
}

// ---------------------------------------------------------------- the commit

static void add_action(struct plan *plan, const struct txn_part *parts, int i) {
    const struct txn_part *part = &parts[i];
    bool ranged = part->kind == TXN_DEL_PREFIX || part->kind == TXN_DEL_RANGE;
    struct conclave_step *step = add_step(plan, parts, i,
                                          ranged                  ? CONCLAVE_DO_DELETE_RANGE
                                          : part->kind == TXN_DEL ? CONCLAVE_DO_DELETE
                                                                  : CONCLAVE_DO_PUT);
    step->value = part->value;
    step->value_length = part->value_length;
    step->lease = part->lease;
    step->ttl_ms = part->ttl_ms;
    if (part->kind == TXN_DEL_PREFIX) set_end(plan, step, conclave_prefix_end);
}

static bool concerns_a_step(enum conclave_status status) {
    return status == CONCLAVE_CONFLICT || status == CONCLAVE_NO_LEASE ||
           status == CONCLAVE_LEASE_EXPIRED || status == CONCLAVE_FULL ||
           status == CONCLAVE_DENIED || status == CONCLAVE_TOO_LARGE;
}

// CONCLAVE_BUSY: a key has changed since it was read.
static struct txn_outcome try_once(conclave_t *handle, struct plan *plan,
                                   const struct txn_part *parts, int count) {
    struct txn_outcome outcome = {.refused = -1};
    plan->count = 0;
    for (int i = 0; i < count; i++) {
        outcome.status = add_guard(handle, plan, parts, i);
        if (concerns_a_step(outcome.status)) outcome.refused = i;
        if (outcome.status != CONCLAVE_OK) return outcome;
    }
    for (int i = 0; i < count; i++) {
        if (txn_is_action(parts[i].kind)) add_action(plan, parts, i);
    }
    outcome.status =
        conclave_commit(handle, plan->steps, plan->count, &outcome.revision, &outcome.changed);
    if (!concerns_a_step(outcome.status) || outcome.changed >= plan->count) return outcome;
    const struct txn_part *refused = &parts[plan->parts[outcome.changed]];
    if (outcome.status == CONCLAVE_CONFLICT && must_be_read(refused))
        return (struct txn_outcome){.status = CONCLAVE_BUSY, .refused = -1};
    if (outcome.status == CONCLAVE_CONFLICT && refused->kind == TXN_REPLACE)
        outcome.status = CONCLAVE_NOT_FOUND;
    outcome.refused = (int)(refused - parts);
    return outcome;
}

struct txn_outcome txn_commit(conclave_t *handle, const struct txn_part *parts, int count) {
    static struct plan plan;
    struct txn_outcome outcome = {.status = CONCLAVE_BUSY};
    for (int tries = 0; tries < TRIES_MAX && outcome.status == CONCLAVE_BUSY; tries++)
        outcome = try_once(handle, &plan, parts, count);
    return outcome;
}

enum exit_status txn_commit_failed(const struct cli *cli, const char *what,
                                   enum conclave_status status) {
    if (status == CONCLAVE_BAD_REQUEST && conclave_problem(cli->handle))
        return cli_admin_failed(cli, what, status);
    if (status == CONCLAVE_BAD_REQUEST) {
        output_error("bad_request",
                     "%s changes a key twice, so nothing was changed: name each key once.", what);
    } else if (status == CONCLAVE_TOO_LARGE) {
        output_error("too_large",
                     "%s deletes more than %d keys at once, so nothing was changed: use smaller "
                     "ranges, or conclave del --prefix without --atomic.",
                     what, CONCLAVE_RANGE_KEYS_MAX);
    } else {
        return cli_failed(cli, what, status);
    }
    return exit_status_of(status);
}
