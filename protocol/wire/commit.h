// Commits and uploads (FEATURE_COMMITS): values of up to 1.5 MiB, and long transactions.
//
// A log entry always fits into one frame. So whatever is larger travels first as an *upload*: a random
// id, and parts of at most WIRE_VALUE_MAX bytes, each in an entry of its own (WIRE_OP_UPLOAD). A *commit*
// (WIRE_OP_COMMIT) then names the upload. It is a list of *steps*: guards, which must all hold, and then
// actions, which all happen in one revision.
//
// An upload belongs to the identity that began it. The cluster frees it when its key has changed, when its
// steps have run or failed, when its client drops it, or after WIRE_UPLOAD_IDLE_MS without use. The values
// of a refused commit stay, so that another commit can use them.
#ifndef CONCLAVE_WIRE_COMMIT_H
#define CONCLAVE_WIRE_COMMIT_H

#include "conclave_ops.h"

#define WIRE_LARGE_MAX      (1536u * 1024u) // bytes of a value
#define WIRE_STEPS_MAX      1024u           // of a commit
#define WIRE_RANGE_KEYS_MAX 65536u // that a commit's ranges guard, and as many that they delete
#define WIRE_UPLOAD_IDLE_MS 60000u
// The longest TTL of a key, and of a lease from FEATURE_COMMITS on: 136 years. The TTL of a lease is
// rounded up to whole seconds if it is above WIRE_TTL_MS_MAX.
#define WIRE_LONG_TTL_MS_MAX (UINT32_MAX * 1000ull)

// ---------------------------------------------------------------- the form of a key

// The field `form` of wire_key and wire_happened. It is 0 in the answers to GET, RANGE and WATCH.
#define WIRE_FORM_TAG     0x0fu // chosen by the writer, and only stored. 0: plain bytes
#define WIRE_FORM_LARGE   0x10u // the value is a struct wire_large
#define WIRE_FORM_EXPIRES 0x20u // `lease` is not a lease, but the key's deadline in cluster time

struct wire_large {
    uint64_t upload;
    uint32_t length; // of the whole value
    uint32_t reserved;
};
static_assert(sizeof(struct wire_large) == 16, "no padding");

static inline uint32_t wire_large_parts(uint32_t length) {
    return (length + WIRE_VALUE_MAX - 1) / WIRE_VALUE_MAX;
}

// Internal keys (WIRE_SPACE_INTERNAL) are for gateways. Only COMMIT, SCAN and FEED reach them, and they
// can belong to any group. Their values are never large. They need the same permissions as keys of the
// same name, unless the name begins with this byte: every identity may read such a key, and may create it
// if it binds it to a lease of its own.
#define WIRE_INTERNAL_SHARED 0u

// ---------------------------------------------------------------- uploads

enum wire_upload { // the `mode` of UPLOAD
    // name: of the key that it is for. total: the value's length. All parts but the last are full.
    WIRE_UPLOAD_VALUE = 0,
    WIRE_UPLOAD_STEPS = 1, // total: the number of parts. Each part is a list of whole steps
    WIRE_UPLOAD_DROP = 2,  // frees an upload that no key has. It needs only the id
    WIRE_UPLOADS
};

// EXPIRE_KEYS: has no effect unless the deadline has passed. The space of an upload is WIRE_SPACE_UPLOAD.
struct wire_key_expiry { // followed by the name, no padding
    uint8_t space;
    uint8_t name_length;
};
#define WIRE_SPACE_UPLOAD 6u // no client can name it

// ---------------------------------------------------------------- steps

// A range goes from `name` up to, but not including, `value`. Either may be empty, which means no bound.
// It covers only keys of the group that gets the request, and no internal ones.
enum wire_step_kind {
    WIRE_GUARD_MODIFIED = 1,  // the key's last change has the revision `number`; 0: it is missing
    WIRE_GUARD_VERSION,       // the key has the version `number`; 0: it is missing
    WIRE_GUARD_RANGE,         // the range has `amount` keys, and none is newer than `number`
    WIRE_GUARD_LOCK,          // the token `number` holds this lock
    WIRE_GUARD_LEADER,        // the same for an election
    WIRE_ACTION_PUT,          // with the lease `number`, or the TTL `amount` in ms, or neither
    WIRE_ACTION_DELETE,       // a missing key is no error
    WIRE_ACTION_DELETE_RANGE, // leaves out the keys that other actions of the commit name
    WIRE_STEP_KINDS
};

#define WIRE_STEP_INTERNAL   1u // the name is in WIRE_SPACE_INTERNAL
#define WIRE_STEP_KEEP_VALUE 2u // PUT: keeps value and tag, and has neither. NOT_FOUND: no key
#define WIRE_STEP_KEEP_LEASE 4u // PUT: a lease or deadline of the key stays, whatever it names
#define WIRE_STEP_ANEW       8u // PUT: this revision creates the key, even if it exists

// Guards come before actions. Actions run in their order, and no two of them have the same name. A step
// takes at most WIRE_VALUE_MAX bytes. A put with a longer value names an upload with WIRE_FORM_LARGE. If that
// has only one part, the key gets an ordinary value, which every client can read.
struct wire_step { // followed by name, then value, then zero padding to 8
    uint8_t kind;  // enum wire_step_kind
    uint8_t flags;
    uint8_t name_length;
    uint8_t form; // PUT: the tag, and WIRE_FORM_LARGE
    uint16_t value_length;
    uint16_t reserved;
    uint64_t number;
    uint64_t amount;
};
static_assert(sizeof(struct wire_step) == 24, "no padding");

static inline uint32_t wire_step_length(const struct wire_step *step) { // with the padding
    return PADDED((uint32_t)sizeof *step + step->name_length + step->value_length);
}
static inline int wire_step_is_guard(const struct wire_step *step) {
    return step->kind < WIRE_ACTION_PUT;
}
static inline int wire_step_is_range(const struct wire_step *step) {
    return step->kind == WIRE_GUARD_RANGE || step->kind == WIRE_ACTION_DELETE_RANGE;
}
static inline uint8_t wire_step_space(const struct wire_step *step) {
    if (step->kind == WIRE_GUARD_LOCK) return WIRE_SPACE_LOCK;
    if (step->kind == WIRE_GUARD_LEADER) return WIRE_SPACE_ELECTION;
    return step->flags & WIRE_STEP_INTERNAL ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
}

#define WIRE_DETAIL_UPLOAD 1u // of NOT_FOUND from COMMIT: an upload lacks a part, or is gone

#endif
