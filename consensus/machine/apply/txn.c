// Transactions: if all comparisons are true, the `then` branch is executed, otherwise the `else`
// branch.
//
// Either all actions of a branch are executed, or none. So the machine first plans the branch: it
// checks each action, and reserves room for it. It can check each action against the current state,
// because a branch changes each name only once (wire/txn.c). After that, executing the actions
// can't fail.
//
// A slice (machine.h) can end among the holders of a lock, for a comparison or a key's caches. The
// plan refers to the caller's bytes, so each later slice makes it again, with the same result.
#include "machine/apply/apply.h"
#include "machine/locks/locks.h"

struct txn_step {
    struct key_change change;     // GET: value_length is the length of the value in the result
    enum wire_status_code status; // in the result
};

struct txn_plan {
    struct txn_step steps[WIRE_TXN_MAX];
    uint32_t count; // actions in the branch
    uint32_t done;  // actions that have been planned
    uint32_t bytes; // length of their results
};

static bool compare_holds(struct machine *m, const struct wire_compare *compare) {
    return condition_holds(m, &(struct condition){.what = compare->what,
                                                  .relation = compare->relation,
                                                  .space = WIRE_SPACE_KEY,
                                                  .name = (const uint8_t *)(compare + 1),
                                                  .name_length = compare->name_length,
                                                  .value_length = compare->value_length,
                                                  .number = compare->number});
}

// Returns the first action, or NULL if the slice has ended.
static const uint8_t *compare_all(struct machine *m, const struct wire_txn *txn) {
    struct running_txn *running = &m->unfinished.txn;
    const uint8_t *at = (const uint8_t *)(txn + 1);
    for (uint32_t i = 0; i < txn->compares; i++) {
        const struct wire_compare *compare = (const struct wire_compare *)(const void *)at;
        at += wire_part_bytes(at, sizeof *compare);
        if (i < running->compared || running->has_failed) continue;
        bool holds = compare_holds(m, compare);
        if (lock_walk_has_stopped(m)) return NULL;
        running->has_failed = !holds;
        running->compared++;
    }
    return at;
}

// ---------------------------------------------------------------- planning

static bool have_same_name(const struct key_change *a, const struct key_change *b) {
    return a->name_length == b->name_length && memcmp(a->name, b->name, a->name_length) == 0;
}

// Would the change remove a value that an earlier GET cannot return?
static bool loses_value(const struct txn_plan *plan, const struct key_change *change) {
    for (const struct txn_step *step = plan->steps; step < plan->steps + plan->done; step++)
        if (step->status == WIRE_TOO_LARGE && have_same_name(&step->change, change)) return true;
    return false;
}

// Finds out what a GET will read: the key as it is now, or as earlier actions of the branch will
// leave it.
static void plan_get(const struct machine *m, const struct txn_plan *plan, struct txn_step *step) {
    struct key_change *get = &step->change;
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, get->name, get->name_length);
    bool there = slot != 0, large = there && key_at(m, slot)->form & WIRE_FORM_LARGE;
    get->value_length = there ? key_at(m, slot)->value_length : 0;
    for (uint32_t i = 0; i < plan->done; i++) {
        const struct key_change *change = &plan->steps[i].change;
        if (change->op == WIRE_OP_GET || !have_same_name(change, get)) continue;
        there = change->op != WIRE_OP_DELETE;
        large = false;
        get->value_length = there ? change->value_length : 0;
    }
    // The results of this action and of all later ones need at least a header.
    uint32_t heads = (plan->count - plan->done) * (uint32_t)sizeof(struct wire_result);
    step->status = there ? WIRE_OK : WIRE_NOT_FOUND;
    if (!large && plan->bytes + heads + PADDED(get->value_length) <= WIRE_VALUE_MAX) return;
    step->status = WIRE_TOO_LARGE;
    get->value_length = 0;
}

// Returns WIRE_OK, or the reason why the branch can't be executed. With WIRE_FULL, *full is the
// table.
static enum wire_status_code plan_step(const struct machine *m, struct txn_plan *plan,
                                       struct key_room *room, uint16_t *full) {
    struct txn_step *step = &plan->steps[plan->done];
    uint32_t value_length = 0;
    if (step->change.op == WIRE_OP_GET) {
        plan_get(m, plan, step);
        value_length = step->change.value_length;
    } else if (machine_has(m, FEATURE_PINNED_VALUES) && loses_value(plan, &step->change)) {
        return WIRE_TOO_LARGE;
    } else {
        step->status = key_check_change(m, &step->change);
        bool nothing = step->change.op == WIRE_OP_DELETE && step->status == WIRE_NOT_FOUND;
        if (step->status != WIRE_OK && !nothing) return step->status;
        *full = nothing ? 0 : key_reserve(m, &step->change, room);
        if (*full != 0) return WIRE_FULL;
    }
    plan->bytes += (uint32_t)sizeof(struct wire_result) + PADDED(value_length);
    plan->done++;
    return WIRE_OK;
}

static void read_actions(struct txn_plan *plan, const uint8_t *at, uint32_t count) {
    plan->count = count;
    for (uint32_t i = 0; i < count; i++) {
        const struct wire_action *action = (const struct wire_action *)(const void *)at;
        const uint8_t *name = (const uint8_t *)(action + 1);
        plan->steps[i].change = (struct key_change){
            .name = name,
            .value = name + action->name_length,
            .lease = action->lease,
            .addend = action->amount,
            .op = action->op,
            .value_length = action->value_length,
            .name_length = action->name_length,
            .mode = action->mode,
            .space = WIRE_SPACE_KEY,
        };
        at += wire_part_bytes(at, sizeof *action);
    }
}

// False: the reply has the refusal.
static bool plan_branch(struct machine *m, struct txn_plan *plan, struct machine_reply *reply) {
    bool is_first = !m->unfinished.txn.is_planned;
    enum wire_status_code status = WIRE_OK;
    uint16_t full = 0;
    if (is_first) decision_update_quotas(m);
    struct key_room room = key_room(m);
    while (plan->done < plan->count && status == WIRE_OK) status = plan_step(m, plan, &room, &full);
    assert(is_first || status == WIRE_OK);
    if (!is_first) return true;
    if (status == WIRE_OK && (full = growth_check_branch(m, &room, plan->bytes)) != 0)
        status = WIRE_FULL;
    reply->status = status;
    reply->detail = full;
    reply->blocking = plan->done;
    m->unfinished.txn.is_planned = true;
    return status == WIRE_OK;
}

// False: the slice has ended.
static bool recall_caches(struct machine *m, const struct txn_plan *plan,
                          struct machine_reply *reply) {
    for (uint32_t *done = &m->unfinished.txn.recalled; *done < plan->count; ++*done) {
        const struct txn_step *step = &plan->steps[*done];
        if (step->change.op != WIRE_OP_GET && step->status == WIRE_OK)
            (void)key_recall_change(m, &step->change, reply);
        if (lock_walk_has_stopped(m)) return false;
    }
    return true;
}

// ---------------------------------------------------------------- execution

static void execute_get(const struct machine *m, struct key_change *change, uint8_t *value) {
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, change->name, change->name_length);
    const struct key *key = key_at(m, slot);
    change->revision = key->modified;
    change->number = key->version;
    text_copy(m, key->value, value, change->value_length);
}

static uint32_t execute_step(struct machine *m, struct txn_step *step, uint8_t *out) {
    struct key_change *change = &step->change;
    struct wire_result result = {.status = step->status};
    uint32_t bytes = sizeof result;
    if (change->op == WIRE_OP_GET) {
        result.value_length = change->value_length;
        bytes += PADDED(change->value_length);
        memset(out, 0, bytes);
        if (step->status != WIRE_NOT_FOUND) execute_get(m, change, out + sizeof result);
    } else if (step->status == WIRE_OK) {
        key_change(m, change);
    }
    result.revision = change->revision;
    result.number = change->number;
    memcpy(out, &result, sizeof result);
    return bytes;
}

// False: the slice has ended. Otherwise the reply is complete.
static bool run_txn(struct machine *m, const struct wire_txn *txn, struct machine_reply *reply) {
    const uint8_t *at = compare_all(m, txn);
    if (at == NULL || slice_has_ended(m)) return false; // the plan may search the sessions
    bool holds = !m->unfinished.txn.has_failed;
    for (uint32_t i = 0; i < txn->thens && !holds; i++)
        at += wire_part_bytes(at, sizeof(struct wire_action));

    struct txn_plan plan = {0};
    read_actions(&plan, at, holds ? txn->thens : txn->elses);
    if (!plan_branch(m, &plan, reply)) return true;
    if (m->caches != 0 && !recall_caches(m, &plan, reply)) return false;
    if (reply->status == WIRE_BUSY) return true;

    reply->revision = m->number;
    reply->succeeded = holds;
    reply->value = m->answer;
    for (uint32_t i = 0; i < plan.count; i++)
        reply->value_length += execute_step(m, &plan.steps[i], m->answer + reply->value_length);
    assert(reply->value_length == plan.bytes);
    return true;
}

void txn_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    if (run_txn(m, (const struct wire_txn *)(request + 1), reply))
        m->unfinished.txn = (struct running_txn){0};
    else
        m->unfinished.next = txn_run;
}
