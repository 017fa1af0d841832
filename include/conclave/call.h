// One function for most single requests, by their numbers. Its names have lengths, so they need no
// terminating zero. Programs in C rarely need it: they begin with conclave.h. A client for another
// language is built on agent.h.
//
//     struct conclave_request put = {.operation = CONCLAVE_OP_PUT, .name = key, .name_length = 4,
//                                    .value = "green", .value_length = 5};
//     enum conclave_status status = conclave_call(handle, &put, done, context);
//
// Each operation has the results and statuses of its _start function, and the handle keeps track of its
// locks in the same way. Leases that the handle renews, grants, watches, and the calls of admin.h
// and access.h have only their own functions. PUT, GET, DELETE and RANGE know only values of up to
// CONCLAVE_VALUE_MAX bytes, and keys come in result.entries. For any size, use keys.h.
//
// LOCK_ACQUIRE and CAMPAIGN return only a token: result.token. RELEASE ends it. If the handle holds
// the name in this way under the same lease, they return the same token without asking the cluster,
// and you need one more release. While it acquires the name, they return CONCLAVE_BUSY. Their
// other statuses are those of conclave_grant_acquire().
#ifndef CONCLAVE_CALL_H
#define CONCLAVE_CALL_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// The numbers never change. Each comment lists the fields of the request, and optional ones in brackets.
// `space` is that of locks or of elections, unless the comment names others.
// clang-format off
enum conclave_operation {
    CONCLAVE_OP_LEASE_GRANT = 2, // ttl_ms [delay_ms]
    CONCLAVE_OP_LEASE_KEEPALIVE = 3, // lease
    CONCLAVE_OP_LEASE_REVOKE = 4, // lease
    CONCLAVE_OP_LOCK_ACQUIRE = 5, // name, lease [mode (enum conclave_lock_mode), count, wait_ms]
    CONCLAVE_OP_RELEASE = 6, // name, token [space, lease]
    CONCLAVE_OP_FORCE_RELEASE = 8, // name [space, token]
    CONCLAVE_OP_CAMPAIGN = 10, // name, lease [mode (enum conclave_policy), priority, value, wait_ms]
    CONCLAVE_OP_PROCLAIM = 11, // name, token [value]
    CONCLAVE_OP_DECIDE = 12, // name [value]
    CONCLAVE_OP_PUT = 13, // name [mode (enum conclave_put), value, version, lease]
    CONCLAVE_OP_DELETE = 14, // name [version]
    CONCLAVE_OP_ADD = 15, // name [addend]
    CONCLAVE_OP_LEASE_KEEPALIVE_MANY = 17, // value (an array of leases)
    CONCLAVE_OP_FORGET = 19, // name [revision]
    CONCLAVE_OP_RAISE = 20, // name [least]
    CONCLAVE_OP_CACHE = 28, // name, lease, token. Writes of the key wait until this kept grant is back
    // Forgets up to 1,024 decisions: result.count. Repeat it while result.next is 1. Needs level 15.
    CONCLAVE_OP_FORGET_PREFIX = 29, // [name (the prefix)]
    CONCLAVE_OP_LEASE_TTL = 64, // lease
    CONCLAVE_OP_HOLDERS = 65, // name [space, skip]
    CONCLAVE_OP_QUEUE = 66, // name [space, skip]
    CONCLAVE_OP_CHECK = 68, // name, token [space]
    CONCLAVE_OP_LEADER = 69, // name
    CONCLAVE_OP_GET = 70, // name, space (keys or decisions)
    CONCLAVE_OP_RANGE = 71, // [name (the prefix), value (start after this name), count, mode]
    CONCLAVE_OP_LEASE_LIST = 72, // [page]
    CONCLAVE_OP_PLACES = 75, // [name (the prefix), space, page]
    CONCLAVE_OP_LEASE_HOLDER = 76, // lease
    CONCLAVE_OP_LEASE_IDENTITIES = 78, // value (the ids, as uint64_t)
    CONCLAVE_OP_SCAN = 89, // [name (the first key), value (the end of the range), count, skip, mode]
    CONCLAVE_OP_NODE_STATUS = 96, // [endpoint]
    CONCLAVE_OP_NODE_COUNTERS = 97, // [endpoint, skip]
    CONCLAVE_OP_NODE_TRACES = 98, // [endpoint, first_trace]
    CONCLAVE_OP_NODE_SETTINGS = 100, // [endpoint]
    // For `conclave top`. The values of their results are structs of protocol/wire/node_report.h.
    CONCLAVE_OP_NODE_REPORT = 104, // [endpoint]
    CONCLAVE_OP_NODE_WAITS = 105, // [endpoint]
    // For `conclave cluster init`. CONCLAVE_MISMATCH: a member has data, or is silent.
    CONCLAVE_OP_NODE_INIT = 108, // [endpoint]
    // For `conclave status`, with a struct of the same header. result.count is the number of cards.
    CONCLAVE_OP_NODE_CARD = 110, // [endpoint] [skip]
};
// clang-format on

enum conclave_lock_mode {
    CONCLAVE_LOCK_EXCLUSIVE = 0,
    CONCLAVE_LOCK_SHARED = 1,
    CONCLAVE_LOCK_PERMIT = 2, // one permit of a semaphore that has `count` of them
};
// Flags in `mode` of CONCLAVE_OP_RANGE.
#define CONCLAVE_RANGE_NAMES     1u // leave out the values
#define CONCLAVE_RANGE_DECISIONS 2u // list decisions instead of keys
// A flag in `mode` of CONCLAVE_OP_SCAN, whose result.count includes the keys that it skips.
#define CONCLAVE_SCAN_NAMES 2u // leave out the values
// A flag in `mode` of PUT, DELETE, ADD, RAISE, GET, RANGE, SCAN and FORGET: the name may contain
// zeros. The results have such names in `entries` (conclave/keys.h); other fields are C strings.
#define CONCLAVE_ANY_BYTES 0x8000u

// Start with zeros, and set only the fields of the operation. The fields of a union share one place.
struct conclave_request {
    size_t size;        // see docs/reference/c.md
    uint32_t operation; // enum conclave_operation
    uint16_t mode;
    uint16_t space;   // enum conclave_space. Only for the operations that list it
    const char *name; // without zero bytes, unless `mode` has CONCLAVE_ANY_BYTES
    size_t name_length;
    const void *value;
    size_t value_length;
    const void *reserved;
    uint32_t count;    // at most 65535: the permits of a semaphore, or the most keys to list
    uint32_t endpoint; // the node to ask, in the order of conclave_options
    uint64_t lease;
    union {
        uint64_t token;
        uint64_t delay_ms;
        uint64_t priority; // at most UINT32_MAX
        uint64_t version;
        uint64_t revision;
        uint64_t page; // result.next of the previous page; 0: the first one
    };
    union {
        uint64_t ttl_ms;
        uint64_t wait_ms;
        int64_t addend;
        int64_t least;
        uint64_t skip;
        uint64_t first_trace;
    };
};

// Starts the operation, like a _start function, and copies all that the request points to. CONCLAVE_OK:
// `done` will receive the result. Otherwise `done` is never called: CONCLAVE_BAD_REQUEST (the operation is
// unknown, or a field is missing, out of range or not expected), _TOO_LARGE (the value is too long), or
// what the _start function of the operation returns, such as _LIMIT, _BUSY, _OTHER_THREAD or _CLOSED.
CONCLAVE_MUST_CHECK enum conclave_status conclave_call(conclave_t *handle,
                                                       const struct conclave_request *request,
                                                       conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_call);

#ifdef __cplusplus
}
#endif

#endif
