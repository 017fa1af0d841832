// Builds a short transaction of compat.h. Its parts are stored one after the other, in the format
// of the network. The first mistake is remembered, and conclave_txn_start() returns it.
#include "blocking.h"

static_assert(sizeof((struct conclave_txn *)0)->bytes == WIRE_VALUE_MAX, "a value");

static void note_mistake(struct conclave_txn *txn) {
    if (txn->status == CONCLAVE_OK) txn->status = CONCLAVE_BAD_REQUEST;
}

// Appends a compare or an action with its texts. False: it does not fit, or there was a mistake
// before.
static bool add_part(struct conclave_txn *txn, const void *head, uint32_t head_bytes,
                     const char *name, uint32_t name_length, const void *value,
                     uint32_t value_length) {
    if (txn->status != CONCLAVE_OK) return false;
    if (txn->length == 0) txn->length = sizeof(struct wire_txn);
    uint32_t count = txn->compares + txn->thens + txn->elses;
    uint64_t bytes = PADDED((uint64_t)head_bytes + name_length + value_length);
    if (count >= WIRE_TXN_MAX || txn->length + bytes > sizeof txn->bytes) {
        txn->status = CONCLAVE_TOO_LARGE;
        return false;
    }
    uint8_t *part = (uint8_t *)txn->bytes + txn->length;
    memset(part, 0, bytes);
    memcpy(part, head, head_bytes);
    memcpy(part + head_bytes, name, name_length);
    if (value_length) memcpy(part + head_bytes + name_length, value, value_length);
    txn->length += (uint32_t)bytes;
    return true;
}

// ---------------------------------------------------------------- compares

static void add_compare(struct conclave_txn *txn, struct wire_compare compare, const char *name,
                        const void *value, uint32_t value_length) {
    uint32_t length;
    bool late = txn->thens || txn->in_else; // conditions come first
    if (!handle_take_name(name, &length) || late || compare.relation >= WIRE_RELATIONS)
        note_mistake(txn);
    compare.name_length = (uint8_t)length;
    compare.value_length = (uint16_t)value_length;
    if (add_part(txn, &compare, sizeof compare, name, length, value, value_length)) txn->compares++;
}

void conclave_txn_if_version(struct conclave_txn *txn, const char *name,
                             enum conclave_relation relation, uint64_t version) {
    struct wire_compare part = {
        .what = WIRE_COMPARE_VERSION, .relation = (uint8_t)relation, .number = version};
    add_compare(txn, part, name, NULL, 0);
}

void conclave_txn_if_revision(struct conclave_txn *txn, const char *name,
                              enum conclave_relation relation, uint64_t revision) {
    struct wire_compare part = {
        .what = WIRE_COMPARE_REVISION, .relation = (uint8_t)relation, .number = revision};
    add_compare(txn, part, name, NULL, 0);
}

void conclave_txn_if_value(struct conclave_txn *txn, const char *name,
                           enum conclave_relation relation, const void *value,
                           uint32_t value_length) {
    struct wire_compare part = {.what = WIRE_COMPARE_VALUE, .relation = (uint8_t)relation};
    add_compare(txn, part, name, value, value_length);
}

void conclave_txn_if_lock(struct conclave_txn *txn, const char *name, uint64_t token) {
    struct wire_compare part = {.what = WIRE_COMPARE_LOCK, .number = token};
    add_compare(txn, part, name, NULL, 0);
}

void conclave_txn_if_leader(struct conclave_txn *txn, const char *name, uint64_t token) {
    struct wire_compare part = {.what = WIRE_COMPARE_LEADER, .number = token};
    add_compare(txn, part, name, NULL, 0);
}

// ---------------------------------------------------------------- actions

static void add_action(struct conclave_txn *txn, struct wire_action action, const char *name,
                       const void *value, uint32_t value_length) {
    uint32_t length;
    if (!handle_take_name(name, &length)) note_mistake(txn);
    action.name_length = (uint8_t)length;
    action.value_length = (uint16_t)value_length;
    if (!add_part(txn, &action, sizeof action, name, length, value, value_length)) return;
    if (txn->in_else) {
        txn->elses++;
    } else {
        txn->thens++;
    }
}

void conclave_txn_get(struct conclave_txn *txn, const char *name) {
    add_action(txn, (struct wire_action){.op = WIRE_OP_GET}, name, NULL, 0);
}

void conclave_txn_put(struct conclave_txn *txn, const char *name, const void *value,
                      uint32_t value_length, const struct conclave_put_options *options) {
    struct wire_action action = {.op = WIRE_OP_PUT};
    if (options) {
        action.mode = (uint8_t)options->how;
        action.lease = options->lease;
        bool possible =
            SIZED_FITS(options) && options->how < CONCLAVE_PUT_SEQUENTIAL && options->version == 0;
        if (!possible) note_mistake(txn);
    }
    add_action(txn, action, name, value, value_length);
}

void conclave_txn_delete(struct conclave_txn *txn, const char *name) {
    add_action(txn, (struct wire_action){.op = WIRE_OP_DELETE}, name, NULL, 0);
}

void conclave_txn_add(struct conclave_txn *txn, const char *name, int64_t addend) {
    add_action(txn, (struct wire_action){.op = WIRE_OP_ADD, .amount = (uint64_t)addend}, name, NULL,
               0);
}

void conclave_txn_else(struct conclave_txn *txn) {
    if (txn->in_else) note_mistake(txn);
    txn->in_else = 1;
}

enum conclave_status conclave_txn_start(conclave_t *handle, const struct conclave_txn *txn,
                                        conclave_done_fn done, void *context) {
    const struct conclave_request request = {.operation = CONCLAVE_OP_TXN, .txn = txn};
    return conclave_call(handle, &request, done, context);
}

enum conclave_status conclave_txn_run(conclave_t *handle, const struct conclave_txn *txn,
                                      bool *succeeded, struct conclave_txn_result *results,
                                      uint32_t max, void *room, size_t room_bytes,
                                      uint32_t *listed) {
    struct blocking_waiter waiter = {
        .list = results, .max = max, .room = room, .room_bytes = room_bytes};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_txn_start, handle, txn);
    if (status != CONCLAVE_OK) return status;
    if (succeeded) *succeeded = waiter.result.succeeded;
    if (listed) *listed = waiter.result.listed;
    return status;
}
