// What the table of operations says, for client, server and tests: the rules of requests, and the
// meaning of answers. No system calls, so the consensus core uses it too.
#ifndef CONCLAVE_OPERATIONS_H
#define CONCLAVE_OPERATIONS_H

#include <string.h>

#include "base.h"
#include "commit.h"
#include "conclave_ops.h"
#include "feature_levels.h"

enum wire_field { // of a request: present means not 0 and not empty
    WIRE_FIELD_SESSION = 1,
    WIRE_FIELD_NAME = 2,
    WIRE_FIELD_VALUE = 4,
    WIRE_FIELD_COUNT = 8,
    WIRE_FIELD_LEASE = 16,
    WIRE_FIELD_TOKEN = 32,
    WIRE_FIELD_AMOUNT = 64,
};

enum wire_tells { // what a field of a successful reply is
    TELL_NOTHING = 0,
    // Numbers.
    TELL_TOKEN,
    TELL_LEASE,
    TELL_TTL,
    TELL_REMAINING, // time until the lease expires
    TELL_REVISION,
    TELL_VERSION,
    TELL_SUM,
    TELL_COUNT,
    TELL_NEXT,         // where the next page begins
    TELL_OURS,         // 1: this request made the decision
    TELL_RENEWED,      // a bit for each of the first 64 leases
    TELL_RENEWED_MORE, // the same for the other leases
    // Values.
    TELL_VALUE,
    TELL_NAME, // none in the reply: the name that was written
    TELL_KEY,
    TELL_KEYS,
    TELL_CLAIMS,
    TELL_LEASES,
    TELL_STATUS,
    TELL_COUNTERS,
    TELL_TRACES,
    TELL_PLACES, // claims with their names
    TELL_NOTE,
};

enum wire_served_by : uint8_t {
    WIRE_BY_LOG = 1,       // the leader proposes it, and all nodes apply it
    WIRE_BY_READ,          // the leader confirms that it leads, and asks the state machine
    WIRE_BY_MEMBERS,       // the leader's code that changes members
    WIRE_BY_BACKUP,        // the leader's code that reads snapshots
    WIRE_BY_UPGRADE,       // the leader's code that raises the feature level
    WIRE_BY_WATCH,         // any member, from its journal
    WIRE_BY_NODE,          // any node, from its own memory
    WIRE_BY_NODE_FOR_ALL,  // the same, even for a denied caller: clients find the leader with it
    WIRE_BY_LEADER_ITSELF, // the leader proposes it; it is refused if it comes from the network
};

enum wire_growth { // what a command may do while the disks are full (WIRE_OP_LIMIT_STATE)
    // The operation runs as if all tables were full. Refused before FEATURE_GROWTH_RULES.
    WIRE_MAY_GROW = 1,
    WIRE_FREES, // the operation frees or renews: the same, but it also runs before that feature
    WIRE_CHECKS_GROWTH, // the operation's function decides. Refused before FEATURE_GROWTH_RULES
    // The operation runs if its decision exists. Refused before FEATURE_GROWTH_RULES.
    WIRE_GROWS_IF_UNDECIDED,
    WIRE_IGNORES_LIMIT, // the operation always runs, and has all the room of the tables
};

enum wire_retry {           // what the answer to a retry has apart from the status and the numbers
    WIRE_RETRY_NUMBERS = 1, // nothing, so the first answer must not have a value
    WIRE_RETRY_CLAIM,       // the client's claim on the name
    WIRE_RETRY_CLAIMS,      // the first of the claims that wait together
    WIRE_RETRY_VALUE,       // the value, which the session stores
    WIRE_RETRY_DECISION,    // the value of the decision, which is read again
};

enum wire_reading : uint8_t { // what the node must know about a read
    WIRE_TIMED = 1,           // the read's status may depend on whether a lease has expired
    WIRE_TIMELESS,            // the read's status never does
    WIRE_PAGES_BY_COUNT,      // timed, and it passes over `skip` claims, which takes time
    WIRE_PAGES_BY_SLOT,       // timed, and its pages are numbered by the slots of one node's tables
};

enum wire_names : uint8_t { // what a request refers to
    WIRE_CLUSTER = 1,       // no name in a space, and no lease. Every group serves it
    WIRE_MEMBER_TABLE,      // the same, but WIRE_CHANGE_NOTHING needs only `monitor`
    WIRE_OWN_LEASE,         // a lease of the caller
    WIRE_OWN_LEASES,        // leases of the caller, in the value
    WIRE_INSPECTED_LEASE,   // a lease of the caller, or with `monitor` any lease
    WIRE_ONE_NAME,          // the request's name; and a lease of the caller, if it has one
    WIRE_NAME_OR_SEQUENCE,  // the same, but with WIRE_PUT_SEQUENTIAL digits are appended
    WIRE_WANTED_LOCKS,      // the locks in the value, which need `lock`; and a lease of the caller
    WIRE_TXN_PARTS,         // the names and leases of a transaction's comparisons and actions
    WIRE_UPLOADED,          // the key that a value is for, or the names of steps
    WIRE_COMMIT_STEPS,      // the names and leases of steps. The commit checks their permissions
    WIRE_KEY_PREFIX,        // the keys with a prefix that the caller may read
    WIRE_CLAIM_PREFIX,      // the same for the space in `mode`
    WIRE_WATCHED,           // a name or a prefix, as `mode` says, that the caller may read
    WIRE_LISTED,            // what the enum wire_listing in `mode` says
};

enum wire_urgency : uint8_t {
    WIRE_ORDINARY = 1,
    WIRE_VITAL,   // the operation has room of its own when a node refuses other requests
    WIRE_RENEWAL, // vital, with a budget of its own, and it never waits for a slow snapshot
};

enum wire_audit : uint8_t {
    WIRE_UNAUDITED = 1, // only denials, and what the node's code or the reply asks for
    WIRE_AUDITED,       // each time that it is applied
};

enum wire_call : uint8_t {
    WIRE_PLAIN_CALL = 1, // one request, which a program starts with engine_start()
    WIRE_ACQUIRING_CALL, // the call may wait, and results in a grant
    WIRE_ENGINE_CALL,    // the client's engine sends it as a step of its own work
    WIRE_NO_CALL,        // clients don't send it
};

#define WIRE_IN_MODE 0xffu // the field `mode` contains the space of the name

struct wire_operation { // the rules for one operation: a row of operations.def
    const char *name;
    uint8_t must, may; // enum wire_field: the fields that a request must and may have
    uint8_t modes;     // the field `mode` is below this. 0: it is not used
    uint8_t space;     // of a name that must be there: enum wire_space, or WIRE_IN_MODE
    uint8_t unit;      // the value is a list of elements of this size. 0: any length
    uint8_t feature;   // enum feature
    enum wire_served_by served_by;
    uint8_t growth, retry; // enum wire_growth and enum wire_retry; 0 unless it runs in a session
    enum wire_reading reading; // 0 unless it is a query
    enum wire_names names;
    uint8_t needs; // enum wire_permission
    enum wire_urgency urgency;
    enum wire_audit audit;
    enum wire_call call;
    struct {
        uint8_t feature;
        uint8_t fields; // enum wire_field
        uint8_t mode_bits;
    } later; // fields and bits of `mode` that came with a later feature
    struct {
        uint8_t token, amount, value; // enum wire_tells
    } tells;                          // what these fields of a successful reply are
    // Called when the other rules hold. `value` has value_length bytes.
    bool (*fits)(const struct wire_request *request, const uint8_t *value);
};

// Internal operations come after the others: 0x8001 is row 129.
#define WIRE_OPERATION_ROW(op) (uint8_t)((op) ^ (op) >> 8)
__attribute__((visibility("hidden"))) extern const struct wire_operation wire_operations[256];

// The row of an existing operation.
static inline const struct wire_operation *wire_operation(uint16_t op) {
    return &wire_operations[WIRE_OPERATION_ROW(op)];
}
static inline bool wire_operation_exists(uint16_t op) {
    return !(op & 0x7f80u) && wire_operation(op)->name != NULL;
}
const char *wire_operation_name(uint16_t op); // "unknown" if there is none
bool wire_operation_by_name(const char *name, uint16_t *op);

// Do followers serve this operation too? This and the next function take an existing operation.
static inline bool wire_op_is_for_any_node(uint16_t op) {
    uint8_t by = wire_operation(op)->served_by;
    return by == WIRE_BY_WATCH || by == WIRE_BY_NODE || by == WIRE_BY_NODE_FOR_ALL;
}
static inline bool wire_op_watches(uint16_t op) {
    return op == WIRE_OP_WATCH || op == WIRE_OP_FEED;
}
static inline bool wire_op_is_for_backups(uint16_t op) {
    return wire_operation(op)->needs == WIRE_MAY_BACKUP;
}
// Does the state machine run the operation and check its permissions? If not, the node checks them.
static inline bool wire_op_runs_in_machine(uint16_t op) {
    uint8_t by = wire_operation(op)->served_by;
    return by == WIRE_BY_LOG || by == WIRE_BY_READ || by == WIRE_BY_LEADER_ITSELF;
}

// The space of the request's name, or WIRE_SPACES if it has none. The request has been checked.
static inline uint8_t wire_request_space(const struct wire_request *request) {
    const struct wire_operation *operation = wire_operation(request->op);
    if (!(operation->must & WIRE_FIELD_NAME)) return WIRE_SPACES; // or a prefix
    return operation->space == WIRE_IN_MODE ? request->mode : operation->space;
}

// ---------------------------------------------------------------- checking
// Inline, because each command is checked on its way into the log and again when it is applied.

// One bit for each field that is present apart from the session, in the order of enum wire_field.
static inline uint32_t wire_request_fields(const struct wire_request *r) {
    uint32_t absent = r->amount == 0;
    absent = 2 * absent + (r->token == 0);
    absent = 2 * absent + (r->lease == 0);
    absent = 2 * absent + (r->count == 0);
    absent = 2 * absent + (r->value_length == 0);
    absent = 2 * absent + (r->name_length == 0);
    return 2 * (absent ^ 0x3f);
}

// The feature level that the operation and the fields of a checked request need.
static inline uint32_t wire_request_level(const struct wire_request *request) {
    const struct wire_operation *operation = wire_operation(request->op);
    bool later = (wire_request_fields(request) & operation->later.fields) != 0 ||
                 (request->mode & operation->later.mode_bits) != 0;
    return later ? operation->later.feature : operation->feature;
}

// Are all fields of this request as the table demands, apart from the session? The operation
// exists. The value may lie anywhere.
static inline bool wire_request_fits(const struct wire_request *request, const void *value) {
    const struct wire_operation *rule = wire_operation(request->op);
    uint32_t optional = rule->may | WIRE_FIELD_SESSION;
    if ((wire_request_fields(request) ^ rule->must) & ~optional) return false;
    if (request->mode != 0 && request->mode >= rule->modes) return false;
    if (rule->unit != 0 && request->value_length % rule->unit != 0) return false;
    return rule->fits == NULL || rule->fits(request, (const uint8_t *)value);
}

// `bytes` of the request are used. The padding is the end of its last 8 bytes.
static inline bool wire_padding_is_zero(const struct wire_request *request, uint32_t bytes,
                                        uint32_t length) {
    uint64_t last;
    memcpy(&last, (const uint8_t *)request + length - sizeof last, sizeof last);
    return bytes == length || last >> (64 - 8 * (length - bytes)) == 0;
}

// Checks a request in a buffer of `length` bytes, as it came from the network or the log. Only the
// log has internal operations, and stamps (the sender's identity in head.flags). WIRE_OK,
// WIRE_BAD_REQUEST or WIRE_TOO_LARGE.
static inline enum wire_status_code wire_request_check(const struct wire_request *request,
                                                       uint32_t length, bool internal) {
    if (length < sizeof *request) return WIRE_BAD_REQUEST;
    if (length > WIRE_COMMAND_MAX || request->value_length > WIRE_VALUE_MAX) return WIRE_TOO_LARGE;
    const struct wire_head head = {.type = WIRE_REQUEST,
                                   .length = (uint16_t)length,
                                   .flags = internal ? request->head.flags : 0};
    uint32_t bytes = (uint32_t)sizeof *request + request->name_length + request->value_length;
    if (memcmp(&request->head, &head, sizeof head) != 0 || PADDED(bytes) != length ||
        !wire_padding_is_zero(request, bytes, length) || !wire_operation_exists(request->op) ||
        (wire_op_is_internal(request->op) && !internal))
        return WIRE_BAD_REQUEST;
    if (wire_operation(request->op)->must & WIRE_FIELD_SESSION) {
        if (request->session == 0 || request->sequence == 0) return WIRE_BAD_REQUEST;
    } else if (request->session != 0) {
        return WIRE_BAD_REQUEST;
    }
    return wire_request_fits(request, wire_request_value(request)) ? WIRE_OK : WIRE_BAD_REQUEST;
}

// The usual acquire and release: of an exclusive lock, and without acquire flags. If its head and
// its padding are correct, such a request passes wire_request_check().
static inline bool wire_request_is_plain_lock(const struct wire_request *r) {
    static_assert(WIRE_MODE_EXCLUSIVE == 0 && WIRE_SPACE_LOCK == 0, "both operations have mode 0");
    if ((r->mode | r->count | r->value_length) != 0 || r->name_length == 0 || r->session == 0 ||
        r->sequence == 0)
        return false;
    if (r->op == WIRE_OP_RELEASE) return r->token != 0 && r->amount == 0;
    return r->op == WIRE_OP_LOCK_ACQUIRE && r->lease != 0 && r->acquire_flags == 0 &&
           (r->wait_ms <= WIRE_WAIT_MS_MAX || r->wait_ms == WIRE_WAIT_FOREVER);
}

// Is this the value of a role or an identity (enum wire_access)?
bool wire_principal_fits(uint8_t kind, uint32_t name_length, const uint8_t *value, uint32_t length);

// ---------------------------------------------------------------- commits (steps.c)

// Is this value a list of well-formed steps, in the order of wire_step_list()?
bool wire_steps_fit(const uint8_t *value, uint32_t length);
uint32_t wire_steps_level(const uint8_t *value, uint32_t length); // that well-formed steps need
bool wire_upload_fits(const struct wire_request *request, const uint8_t *value);

// ---------------------------------------------------------------- transactions (txn.c)

// Is this value a well-formed transaction (struct wire_txn)?
bool wire_txn_fits(const void *value, uint32_t length);
uint32_t wire_txn_level(const void *value); // the feature level that a well-formed one needs

// A transaction's comparisons and actions are parts: a head, then name and value. Both kinds of
// heads have the lengths at the same places.
#define WIRE_PART_NAME_LENGTH_AT  2u
#define WIRE_PART_VALUE_LENGTH_AT 4u
static_assert(offsetof(struct wire_compare, name_length) == WIRE_PART_NAME_LENGTH_AT &&
                  offsetof(struct wire_action, name_length) == WIRE_PART_NAME_LENGTH_AT &&
                  offsetof(struct wire_compare, value_length) == WIRE_PART_VALUE_LENGTH_AT &&
                  offsetof(struct wire_action, value_length) == WIRE_PART_VALUE_LENGTH_AT,
              "comparisons and actions have the same layout up to value_length");
static inline uint32_t wire_part_end(const uint8_t *part, uint32_t head_bytes) { // before padding
    uint16_t value_length;
    memcpy(&value_length, part + WIRE_PART_VALUE_LENGTH_AT, sizeof value_length);
    return head_bytes + part[WIRE_PART_NAME_LENGTH_AT] + value_length;
}
static inline uint32_t wire_part_bytes(const uint8_t *part, uint32_t head_bytes) {
    return PADDED(wire_part_end(part, head_bytes));
}

#endif
