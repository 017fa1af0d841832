// Transactions: if all comparisons are true, the `then` branch is executed, otherwise the `else`
// branch.
//
// Either all actions of a branch are executed, or none. So the machine first plans the branch: it
// checks each action, and reserves room for it. It can check each action against the current state,
// because a branch changes each name only once (wire/txn.c). After that, executing the actions
// can't fail.
//
// A comparison can also ask whether a fencing token still holds a lock or a leadership. So a client
// can write only while it holds the lock, with one request.
#include "machine/apply/apply.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"

struct step {
    struct key_change change; // GET: value_length is the length of the value in the result
    uint16_t status;          // in the result
};

struct plan {
    struct step steps[WIRE_TXN_MAX];
    uint32_t count; // actions in the branch
    uint32_t done;  // actions that have been planned
    uint32_t bytes; // length of their results
};

// ---------------------------------------------------------------- compares

static int compare_numbers(uint64_t a, uint64_t b) {
    return (a > b) - (a < b);
}

static bool relation_holds(uint8_t relation, int order) {
    switch (relation) {
    case WIRE_EQUAL:
        return order == 0;
    case WIRE_NOT_EQUAL:
        return order != 0;
    case WIRE_LESS:
        return order < 0;
    default:
        return order > 0;
    }
}

static int compare_value(const struct machine *m, const struct key *key, const void *value,
                         uint32_t length) {
    uint8_t ours[WIRE_VALUE_MAX];
    if (key->form & WIRE_FORM_LARGE) { // its first part is at least as long as the other value
        (void)upload_copy_part(m, upload_find(m, key_large(m, key).upload, UPLOAD_HEAD), 0, ours);
        return memcmp(ours, value, length) < 0 ? -1 : 1;
    }
    uint32_t shorter = key->value_length < length ? key->value_length : length;
    text_copy(m, key->value, ours, key->value_length);
    int order = memcmp(ours, value, shorter);
    return order != 0 ? order : compare_numbers(key->value_length, length);
}

static bool compare_holds(const struct machine *m, const struct wire_compare *compare) {
    uint8_t what = compare->what, relation = compare->relation;
    const uint8_t *name = (const uint8_t *)(compare + 1);
    if (what == WIRE_COMPARE_LOCK || what == WIRE_COMPARE_LEADER) {
        uint8_t space = what == WIRE_COMPARE_LOCK ? WIRE_SPACE_LOCK : WIRE_SPACE_ELECTION;
        uint32_t lock = lock_find(m, space, name, compare->name_length);
        bool holds = lock != 0 && lock_holds(m, lock, compare->number, m->head.time_ns);
        return holds == (relation == WIRE_EQUAL);
    }
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, name, compare->name_length);
    const struct key *key = slot != 0 ? key_at(m, slot) : NULL;
    if (what == WIRE_COMPARE_VALUE)
        return key != NULL &&
               relation_holds(relation, compare_value(m, key, name + compare->name_length,
                                                      compare->value_length));
    uint64_t number = 0;
    if (key != NULL) number = what == WIRE_COMPARE_VERSION ? key->version : key->modified;
    return relation_holds(relation, compare_numbers(number, compare->number));
}

// ---------------------------------------------------------------- planning

// Finds out what a GET will read: the key as it is now, or as earlier actions of the branch will
// leave it.
static void plan_get(const struct machine *m, const struct plan *plan, struct step *step) {
    struct key_change *get = &step->change;
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, get->name, get->name_length);
    bool there = slot != 0, large = there && key_at(m, slot)->form & WIRE_FORM_LARGE;
    get->value_length = there ? key_at(m, slot)->value_length : 0;
    for (uint32_t i = 0; i < plan->done; i++) {
        const struct key_change *change = &plan->steps[i].change;
        if (change->op == WIRE_OP_GET || change->name_length != get->name_length ||
            memcmp(change->name, get->name, get->name_length) != 0)
            continue;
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
static uint16_t plan_step(const struct machine *m, struct plan *plan, struct key_room *room,
                          uint16_t *full) {
    struct step *step = &plan->steps[plan->done];
    uint32_t value_length = 0;
    if (step->change.op == WIRE_OP_GET) {
        plan_get(m, plan, step);
        value_length = step->change.value_length;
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

static void read_actions(struct plan *plan, const uint8_t *at, uint32_t count) {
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

// ---------------------------------------------------------------- execution

static void execute_get(const struct machine *m, struct key_change *change, uint8_t *value) {
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, change->name, change->name_length);
    const struct key *key = key_at(m, slot);
    change->revision = key->modified;
    change->number = key->version;
    text_copy(m, key->value, value, change->value_length);
}

static uint32_t execute_step(struct machine *m, struct step *step, uint8_t *out) {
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

// `room` is what the planned branch leaves. Returns 0, or the table that is full.
static uint16_t reserve_results(struct machine *m, const struct plan *plan,
                                const struct key_room *room) {
    uint32_t results = text_pieces(plan->bytes); // the session has to store them for retries
    if (room->pieces < results) return WIRE_TABLE_PIECE;
    if (m->cluster.room_kib == 0) return 0;
    struct key_room before = key_room(m);
    return growth_allows_txn(m, (int64_t)before.keys - room->keys,
                             (int64_t)before.pieces - room->pieces, results)
               ? 0
               : WIRE_TABLE_DISK;
}

void txn_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    const struct wire_txn *txn = (const struct wire_txn *)(request + 1);
    const uint8_t *at = (const uint8_t *)(txn + 1);
    bool holds = true;
    for (uint32_t i = 0; i < txn->compares; i++) {
        const struct wire_compare *compare = (const struct wire_compare *)(const void *)at;
        holds = holds && compare_holds(m, compare);
        at += wire_part_bytes(at, sizeof *compare);
    }
    for (uint32_t i = 0; i < txn->thens && !holds; i++)
        at += wire_part_bytes(at, sizeof(struct wire_action));

    decision_update_quotas(m);
    struct plan plan = {0};
    struct key_room room = key_room(m);
    read_actions(&plan, at, holds ? txn->thens : txn->elses);
    while (plan.done < plan.count && reply->status == WIRE_OK)
        reply->status = plan_step(m, &plan, &room, &reply->detail);
    if (reply->status == WIRE_OK && (reply->detail = reserve_results(m, &plan, &room)) != 0)
        reply->status = WIRE_FULL;
    reply->blocking = plan.done;
    if (reply->status != WIRE_OK) return;

    reply->revision = m->number;
    reply->succeeded = holds;
    reply->value = m->answer;
    for (uint32_t i = 0; i < plan.count; i++)
        reply->value_length += execute_step(m, &plan.steps[i], m->answer + reply->value_length);
    assert(reply->value_length == plan.bytes);
}
