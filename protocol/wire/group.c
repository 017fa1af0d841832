// Computes to which Raft group a name belongs. Clients and nodes must use the same rule, so it
// never changes. docs/reference/semantics.md describes it.
//
// If the name contains text in braces, only the first such text counts, as in Redis Cluster. So
// "{job7}/input" and "{job7}/output" belong to the same group, and one request can contain both.
#include "operations.h"
#include "wire.h"

// Finds the text in the first braces. Returns its length, or 0 if there is none.
static uint32_t find_tag(const char *name, uint32_t length, const char **tag) {
    const char *open = memchr(name, '{', length);
    if (open == NULL) return 0;
    const char *close = memchr(open, '}', length - (uint32_t)(open - name));
    *tag = open + 1;
    return close != NULL ? (uint32_t)(close - open) - 1 : 0;
}

// FNV-1a does not mix the low bits well. So its result goes through the last steps of MurmurHash3's
// 64-bit finalizer.
uint64_t wire_name_hash(const void *name, uint32_t length) {
    const char *counts = name, *tag;
    uint32_t tag_length = find_tag(name, length, &tag);
    if (tag_length > 0) {
        counts = tag;
        length = tag_length;
    }
    uint64_t hash = 0xcbf29ce484222325u;
    for (uint32_t i = 0; i < length; i++) hash = (hash ^ (uint8_t)counts[i]) * 0x100000001b3u;
    hash = (hash ^ hash >> 33) * 0xff51afd7ed558ccdu;
    return hash ^ hash >> 33;
}

// ---------------------------------------------------------------- requests

static bool belongs_to(const void *name, uint32_t length, uint32_t group) {
    return wire_name_hash(name, length) % wire_group_count(group) == wire_group_number(group);
}

static bool wanted_belong_to(const struct wire_request *request, uint32_t group) {
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    while (at < end) {
        struct wire_wanted one;
        memcpy(&one, at, sizeof one);
        at += sizeof one;
        if (!belongs_to(at, one.name_length, group)) return false;
        at += one.name_length;
    }
    return true;
}

static bool parts_belong_to(const struct wire_request *request, uint32_t group) {
    const uint8_t *at = wire_request_value(request);
    struct wire_txn txn;
    memcpy(&txn, at, sizeof txn);
    at += sizeof txn;
    for (uint32_t i = 0; i < (uint32_t)txn.compares + txn.thens + txn.elses; i++) {
        uint32_t head = i < txn.compares ? sizeof(struct wire_compare) : sizeof(struct wire_action);
        if (!belongs_to(at + head, at[WIRE_PART_NAME_LENGTH_AT], group)) return false;
        at += wire_part_bytes(at, head);
    }
    return true;
}

static bool steps_belong_to(const struct wire_request *request, uint32_t group) {
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    for (struct wire_step step; at < end; at += wire_step_length(&step)) {
        memcpy(&step, at, sizeof step);
        bool anywhere = wire_step_is_range(&step) || step.flags & WIRE_STEP_INTERNAL;
        if (!anywhere && !belongs_to(at + sizeof step, step.name_length, group)) return false;
    }
    return true;
}

bool wire_request_is_of(const struct wire_request *request, uint32_t group) {
    const char *name = wire_request_name(request), *tag;
    switch (wire_operation(request->op)->names) {
    case WIRE_CLUSTER:
    case WIRE_MEMBER_TABLE:
    case WIRE_OWN_LEASE:
    case WIRE_OWN_LEASES:
    case WIRE_INSPECTED_LEASE:
    case WIRE_KEY_PREFIX:
    case WIRE_CLAIM_PREFIX:
    case WIRE_LISTED:
        return true;
    case WIRE_WANTED_LOCKS:
        return wanted_belong_to(request, group);
    case WIRE_TXN_PARTS:
        return parts_belong_to(request, group);
    case WIRE_COMMIT_STEPS:
        return steps_belong_to(request, group);
    case WIRE_UPLOADED:
        if (request->mode == WIRE_UPLOAD_STEPS) return steps_belong_to(request, group);
        if (request->total <= WIRE_VALUE_MAX) return true; // it may be for an internal key
        break;
    case WIRE_WATCHED:
        if (request->mode & WIRE_WATCH_PREFIX) return true;
        break;
    case WIRE_NAME_OR_SEQUENCE: // the digits of a sequential key must not change its group
        if (request->mode == WIRE_PUT_SEQUENTIAL && find_tag(name, request->name_length, &tag) == 0)
            return false;
        break;
    case WIRE_ONE_NAME:
        break;
    }
    return request->name_length == 0 || belongs_to(name, request->name_length, group);
}
