// See history.h: takes requests, answers, events and log entries apart into the parts of a history.
#include <string.h>

#include "history.h"
#include "machine/machine.h"
#include "raft/raft.h"

struct cursor {
    const uint8_t *at;
    uint32_t left;
};

static bool take_bytes(struct cursor *from, void *into, uint32_t bytes) {
    if (from->left < bytes) return false;
    memcpy(into, from->at, bytes);
    from->at += bytes;
    from->left -= bytes;
    return true;
}

static void skip_bytes(struct cursor *from, uint32_t bytes) {
    if (bytes > from->left) bytes = from->left;
    from->at += bytes;
    from->left -= bytes;
}

static void take_name(struct history *history, struct cursor *from, struct history_part *part,
                      uint8_t space, uint32_t length) {
    if (length <= from->left) part->name = history_name(history, space, from->at, length);
    skip_bytes(from, length);
}

static void take_text(struct history *history, struct cursor *from, struct history_part *part,
                      uint32_t length) {
    if (length <= from->left) part->text = history_text(history, from->at, length);
    skip_bytes(from, length);
}

static uint32_t padding(uint32_t length) {
    return (8u - length % 8u) % 8u;
}

// ---------------------------------------------------------------- what is asked

static void take_compare(struct history *history, struct cursor *from, struct history_part *part) {
    struct wire_compare compare;
    if (!take_bytes(from, &compare, sizeof compare)) return;
    part->what = compare.what;
    part->how = compare.relation;
    part->a = compare.number;
    take_name(history, from, part, history_part_space(WIRE_OP_TXN, part), compare.name_length);
    take_text(history, from, part, compare.value_length);
    skip_bytes(from, padding(compare.name_length + compare.value_length));
}

static void take_action(struct history *history, struct cursor *from, struct history_part *part,
                        bool otherwise) {
    struct wire_action action;
    if (!take_bytes(from, &action, sizeof action)) return;
    part->what = action.op;
    part->how = action.mode;
    part->more = otherwise;
    part->a = action.lease;
    part->b = action.amount;
    take_name(history, from, part, WIRE_SPACE_KEY, action.name_length);
    take_text(history, from, part, action.value_length);
    skip_bytes(from, padding(action.name_length + action.value_length));
}

static void take_txn(struct history *history, struct cursor *from, struct history_list *list) {
    struct wire_txn txn;
    if (!take_bytes(from, &txn, sizeof txn)) return;
    uint32_t otherwise = txn.compares + txn.thens, count = otherwise + txn.elses;
    for (uint32_t i = 0; i < count; i++) {
        struct history_part *part = history_add_part(history, list);
        if (part == NULL) return;
        if (i < txn.compares)
            take_compare(history, from, part);
        else
            take_action(history, from, part, i >= otherwise);
    }
}

static void take_wanted(struct history *history, struct cursor *from, struct history_list *list) {
    struct wire_wanted wanted;
    while (take_bytes(from, &wanted, sizeof wanted)) {
        struct history_part *part = history_add_part(history, list);
        if (part == NULL) return;
        part->what = wanted.mode;
        part->count = wanted.count;
        take_name(history, from, part, WIRE_SPACE_LOCK, wanted.name_length);
    }
}

// Expiries, ends of waits, or leases to renew: records of `count` numbers.
static void take_numbers(struct history *history, struct cursor *from, struct history_list *list,
                         uint32_t count) {
    uint64_t numbers[3] = {0};
    while (take_bytes(from, numbers, count * (uint32_t)sizeof numbers[0])) {
        struct history_part *part = history_add_part(history, list);
        if (part == NULL) return;
        part->a = numbers[0], part->b = numbers[1], part->c = numbers[2];
    }
}

void history_take_request(struct history *history, struct history_request *r,
                          const struct wire_request *request) {
    const uint8_t *name = (const uint8_t *)(request + 1);
    struct cursor value = {name + request->name_length, request->value_length};
    uint8_t space = history_space(request->op, request->mode);
    r->op = request->op;
    r->mode = request->mode;
    r->count = request->count;
    r->session = request->session;
    r->sequence = request->sequence;
    r->lease = request->lease;
    r->token = request->token;
    r->amount = request->amount;
    r->name = HISTORY_NO_NAME;
    if (request->name_length > 0 && space < WIRE_SPACES)
        r->name = history_name(history, space, name, request->name_length);
    switch (request->op) {
    case WIRE_OP_TXN:
        take_txn(history, &value, &r->list);
        return;
    case WIRE_OP_ACQUIRE_ALL:
        take_wanted(history, &value, &r->list);
        return;
    case WIRE_OP_KEEPALIVE_MANY:
        take_numbers(history, &value, &r->list, 1);
        return;
    case WIRE_OP_EXPIRE_LEASES:
    case WIRE_OP_EXPIRE_WAITS:
        take_numbers(history, &value, &r->list, 3);
        static_assert(sizeof(struct wire_expiry) == 24, "three numbers");
        static_assert(sizeof(struct wire_wait_expiry) == 24, "three numbers");
        return;
    default:
        r->value = history_text(history, value.at, value.left);
    }
}

// ---------------------------------------------------------------- what is answered

static bool take_claim(struct cursor *from, struct history_part *part, bool candidate) {
    struct wire_claim claim;
    if (!take_bytes(from, &claim, sizeof claim)) return false;
    part->a = claim.claim;
    part->b = claim.lease;
    part->c = claim.token;
    part->d = claim.session;
    part->count = candidate ? claim.priority : claim.limit;
    part->more = (uint32_t)claim.since_ms;
    part->what = claim.mode;
    return true;
}

static bool take_key(struct history *history, struct cursor *from, struct history_part *part,
                     uint8_t space) {
    struct wire_key key;
    if (!take_bytes(from, &key, sizeof key)) return false;
    part->a = key.created;
    part->b = key.modified;
    part->c = key.version;
    part->d = key.lease;
    take_name(history, from, part, space, key.name_length);
    take_text(history, from, part, key.value_length);
    skip_bytes(from, padding(key.name_length + key.value_length));
    return true;
}

static bool take_result(struct history *history, struct cursor *from, struct history_part *part) {
    struct wire_result result;
    if (!take_bytes(from, &result, sizeof result)) return false;
    part->what = (uint8_t)result.status;
    part->a = result.revision;
    part->b = result.number;
    take_text(history, from, part, result.value_length);
    skip_bytes(from, padding(result.value_length));
    return true;
}

static bool take_lease(struct cursor *from, struct history_part *part) {
    struct wire_lease lease;
    if (!take_bytes(from, &lease, sizeof lease)) return false;
    part->a = lease.lease;
    part->b = lease.remaining_ms;
    part->c = lease.ttl_ms;
    part->d = lease.delay_ms;
    part->count = lease.claims;
    part->more = lease.keys;
    return true;
}

static bool take_part(struct history *history, const struct history_request *asked,
                      struct cursor *value, struct history_part *part) {
    switch (asked->op) {
    case WIRE_OP_HOLDERS:
    case WIRE_OP_QUEUE:
        return take_claim(value, part, asked->mode == WIRE_SPACE_ELECTION);
    case WIRE_OP_GET:
        return take_key(history, value, part, asked->mode);
    case WIRE_OP_RANGE:
        return take_key(history, value, part, history_space(asked->op, asked->mode));
    case WIRE_OP_TXN:
        return take_result(history, value, part);
    default:
        return take_lease(value, part);
    }
}

static void take_answer(struct history *history, struct history_operation *o, const void *bytes,
                        uint32_t length) {
    struct cursor value = {bytes, length};
    switch (o->asked.op) {
    case WIRE_OP_HOLDERS:
    case WIRE_OP_QUEUE:
    case WIRE_OP_GET:
    case WIRE_OP_RANGE:
    case WIRE_OP_TXN:
    case WIRE_OP_LEASE_LIST:
        while (value.left > 0) {
            struct history_part *part = history_add_part(history, &o->list);
            if (part == NULL || !take_part(history, &o->asked, &value, part)) return;
        }
        return;
    default:
        o->value = history_text(history, bytes, length);
    }
}

void history_take_answer(struct history *history, struct history_operation *o, const void *bytes,
                         uint32_t length) {
    uint64_t lost = history->lost;
    take_answer(history, o, bytes, length);
    o->is_cut = history->lost != lost;
}

// ---------------------------------------------------------------- what happened

void history_take_happened(struct history *history, struct history_part *part,
                           const struct wire_happened *happened) {
    const uint8_t *name = (const uint8_t *)(happened + 1);
    part->a = happened->revision;
    part->b = happened->lease;
    part->c = happened->token;
    part->d = happened->number;
    part->more = happened->form;
    part->what = happened->what;
    part->how = happened->space;
    part->name = history_name(history, happened->space, name, happened->name_length);
    part->text = history_text(history, name + happened->name_length, happened->value_length);
}

// ---------------------------------------------------------------- the log

static void take_limits(struct history_request *asked, const void *data) {
    struct machine_limits limits;
    memcpy(&limits, data, sizeof limits);
    asked->session = limits.sessions;
    asked->lease = limits.leases;
    asked->token = limits.locks;
    asked->amount = limits.claims;
    asked->sequence = limits.keys;
}

// Numbers jump once, and only before the first session. The entry's `token` is by how much.
static void take_level(struct history *history, struct history_request *asked,
                       const struct wire_request *request) {
    struct wire_level level;
    memcpy(&level, request + 1, sizeof level);
    asked->op = request->op;
    asked->amount = request->amount;
    asked->token = history->named ? 0 : level.first_number;
    history->named = true;
    history->first_number += asked->token;
}

void history_commit(struct history *history, uint64_t index, uint64_t term, uint64_t time_ns,
                    uint8_t type, const void *data) {
    struct history_entry *e = history_put_entry(history, index);
    if (e == NULL) return;
    e->term = term;
    e->time_ns = time_ns;
    const struct wire_request *request = data;
    if (type == RAFT_ENTRY_NOOP) {
        take_limits(&e->asked, data);
        return;
    }
    if (type != RAFT_ENTRY_COMMAND) { // changes nothing that clients can see
        e->asked.op = WIRE_OP_TICK;
        return;
    }
    if (request->op == WIRE_OP_RAISE_LIMITS) {
        e->asked.op = request->op;
        take_limits(&e->asked, request + 1);
        return;
    }
    if (request->op == WIRE_OP_RAISE_LEVEL) {
        take_level(history, &e->asked, request);
        return;
    }
    history->named |= request->op == WIRE_OP_SESSION_OPEN;
    uint64_t lost = history->lost;
    history_take_request(history, &e->asked, data);
    if (history->lost != lost) e->term = 0; // it does not fit: the replay stops here
}
