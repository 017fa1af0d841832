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
//
// What is marked (13) or (14) needs that level. Below it, and on older nodes, each request that
// contains such a thing gets BAD_REQUEST with the index 0: it is not in the log. That request can
// be a part of the steps, or the commit. BAD_REQUEST with another index means malformed steps.
#ifndef CONCLAVE_WIRE_COMMIT_H
#define CONCLAVE_WIRE_COMMIT_H

#include "conclave_ops.h"

#define WIRE_LARGE_MAX         (1536u * 1024u) // bytes of a value
#define WIRE_STEPS_MAX         1024u           // of a commit, and parts of an upload of steps
#define WIRE_RANGE_KEYS_MAX    65536u // that a commit's ranges guard, and as many that they delete
#define WIRE_OPERAND_BYTES_MAX (32u << 20) // that a commit's guards take from uploads: TOO_LARGE
#define WIRE_UPLOAD_IDLE_MS    60000u
// The longest TTL of a key, and of a lease from FEATURE_COMMITS on: 136 years. The TTL of a lease is
// rounded up to whole seconds if it is above WIRE_TTL_MS_MAX.
#define WIRE_LONG_TTL_MS_MAX (UINT32_MAX * 1000ull)

// (13) A commit with a `count` is *long*. Its steps are in that many uploads with consecutive ids.
#define WIRE_LONG_STEPS_MAX   8192u
#define WIRE_STEP_UPLOADS_MAX (WIRE_LONG_STEPS_MAX / WIRE_STEPS_MAX)
// The sum of wire_step_length(), or the answer is TOO_LARGE. The default history has room for the
// events of that many bytes.
#define WIRE_STEPS_BYTES_MAX (3u << 20)

// ---------------------------------------------------------------- the form of a key

// The field `form` of wire_key and wire_happened. It is 0 in the answers to GET, RANGE and WATCH.
#define WIRE_FORM_TAG     0x0fu // chosen by the writer, and only stored. 0: plain bytes
#define WIRE_FORM_LARGE   0x10u // the value is a struct wire_large
#define WIRE_FORM_EXPIRES 0x20u // `lease` is not a lease, but the key's deadline in cluster time

struct wire_large { // stands for a value that is stored in parts
    uint64_t upload;
    uint32_t length; // of the whole value
    uint32_t reserved;
};
static_assert(sizeof(struct wire_large) == 16, "no padding");

static inline uint32_t wire_large_parts(uint32_t length) {
    return (length + WIRE_VALUE_MAX - 1) / WIRE_VALUE_MAX;
}

// The head and each part of an upload take a record. A cluster has one for so many [limits] pieces.
#define WIRE_PIECES_PER_RECORD 8u

// (13) A large value is *retired* when its key changes or is deleted. READ_PART still reads it,
// with the key's name, for wire_retired_ms(). It also stays for WIRE_UPLOAD_IDLE_MS after a GET of
// a commit has named it. The cluster frees retired values earlier, those that end soonest first,
// in three cases. READ_PART then answers NOT_FOUND.
//   - A command may need their room in a table or on the disks.
//   - There are more than WIRE_RETIRED_MAX of them.
//   - They take more than WIRE_RETIRED_BYTES. This rule spares a value for 30 s after a GET.
//
// (14) A value is *pinned* while a client is to read it, see WIRE_COMMIT_PINNED. It then counts as
// used, and is retired only afterwards.
#define WIRE_RETIRED_MAX   4096u
#define WIRE_RETIRED_BYTES (32u << 20)
static inline uint32_t wire_retired_ms(uint32_t length) { // 5 s, and 1 s for each 64 KiB
    return 5000 + length / 65536 * 1000;
}

// Internal keys (WIRE_SPACE_INTERNAL) are for gateways. Only COMMIT, SCAN and FEED reach them, and they
// can belong to any group. Their values are never large. They need the same permissions as keys of the
// same name, unless the name begins with this byte: every identity may read such a key, and may create it
// if it binds it to a lease of its own.
#define WIRE_INTERNAL_SHARED 0u
// (13) An identity may also delete a shared key that is bound to one of its leases, and put it
// again under such a lease. Only `write` for the empty prefix changes the keys of others.
//
// (13) If the second byte of the name is one of these, the key has a *scope*: the third byte is a
// length, and a prefix of that length follows. Only those who have `read` for that whole prefix may
// change the key, and only if they also have `write` for it or are gateways ([security] gateways).
// So gateways can trust it, although their identities may only read. An identity without `lock` and
// `write` can change no other shared keys.
enum wire_shared {
    WIRE_SHARED_OWN = 1,    // under its own lease, as above
    WIRE_SHARED_COMMON = 2, // without a lease. Each of them may replace and delete it
};
// (13) If the name of any other internal key ends with these bytes, that name is its scope, and it
// is changed like WIRE_SHARED_OWN. Only those who may read the name see it.
#define WIRE_INTERNAL_OWN       "\377own"
#define WIRE_INTERNAL_OWN_BYTES 4u
// The quotas of an identity without `lock` and `write`, unless it has others.
#define WIRE_READER_LEASES 256u
#define WIRE_READER_KEYS   16384u

// ---------------------------------------------------------------- uploads

enum wire_upload { // the `mode` of UPLOAD
    // name: of the key that it is for. total: the value's length. All parts but the last are full.
    WIRE_UPLOAD_VALUE = 0,
    WIRE_UPLOAD_STEPS = 1, // total: the number of parts. Each part is a list of whole steps
    WIRE_UPLOAD_DROP = 2,  // frees an upload that no key has. It needs only the id
    // (13) Like WIRE_UPLOAD_VALUE, but for WIRE_GUARD_VALUE. It needs `read` instead of `write`,
    // and the feed does not report it.
    WIRE_UPLOAD_OPERAND = 3,
    WIRE_UPLOAD_UNPIN = 4, // (14) ends one pin of a large value. It needs only the id
    WIRE_UPLOADS
};

static inline int wire_upload_only_frees(uint8_t mode) {
    return mode == WIRE_UPLOAD_DROP || mode == WIRE_UPLOAD_UNPIN;
}

// EXPIRE_KEYS: has no effect unless the deadline has passed. The space of an upload is WIRE_SPACE_UPLOAD.
struct wire_key_expiry { // followed by the name, no padding
    uint8_t space;
    uint8_t name_length;
};
#define WIRE_SPACE_UPLOAD 6u // no client can name it

// ---------------------------------------------------------------- steps

// A range goes from `name` up to, but not including, `value`. Either may be empty, which means no bound.
// It covers only keys of the group that gets the request, and no internal ones.
enum wire_step_kind : uint8_t {
    WIRE_GUARD_MODIFIED = 1,  // the key's last change has the revision `number`; 0: it is missing
    WIRE_GUARD_VERSION,       // the key has the version `number`; 0: it is missing
    WIRE_GUARD_RANGE,         // the range has `amount` keys, and none is newer than `number`
    WIRE_GUARD_LOCK,          // the token `number` holds this lock
    WIRE_GUARD_LEADER,        // the same for an election
    WIRE_ACTION_PUT,          // with the lease `number`, or the TTL `amount` in ms, or neither
    WIRE_ACTION_DELETE,       // a missing key is no error
    WIRE_ACTION_DELETE_RANGE, // leaves out the keys that other actions of the commit name
    // (13) The kinds from here on. Use wire_step_is_guard(): the order of kinds tells nothing.
    WIRE_GUARD_EXCLUSIVE, // the token `number` holds this lock in WIRE_MODE_EXCLUSIVE
    WIRE_GUARD_VALUE,     // the key has this value. A missing key fails with every relation
    WIRE_ACTION_GET,      // only with WIRE_COMMIT_RESULTS. A missing key is no error
    WIRE_ACTION_ADD,      // like WIRE_OP_ADD, with the addend `amount`. It can refuse: MISMATCH
    WIRE_STEP_KINDS
};

#define WIRE_STEP_INTERNAL   1u // the name is in WIRE_SPACE_INTERNAL
#define WIRE_STEP_KEEP_VALUE 2u // PUT: keeps value and tag, and has neither. NOT_FOUND: no key
#define WIRE_STEP_KEEP_LEASE 4u // PUT: a lease or deadline of the key stays, whatever it names
#define WIRE_STEP_ANEW       8u // PUT: this revision creates the key, even if it exists
// (13) The action belongs to the `else` branch. Only with WIRE_COMMIT_RESULTS.
#define WIRE_STEP_ELSE 16u
// (14) PUT, which names no lease: in two cases the key counts for another identity than the writer,
// and no quota can refuse it. In all others the flag has no effect.
//   - The key exists, and its value does not get longer. It stays with its owner.
//   - The key is new, internal and empty, and has a TTL. It goes to the owner of the key that the
//     action before it replaces or deletes. An identity that has such a key and is above a quota
//     gets no further key, not even in exchange for one that it deletes.
// With a TTL or without WIRE_STEP_KEEP_LEASE, the owner may have to pay for more keys or for a
// longer time. So only gateways ([security] gateways) and administrators may send such a step.
#define WIRE_STEP_KEEP_OWNER 128u

// The guards come first, then the actions without WIRE_STEP_ELSE, and then those with it. Each of
// the three lists may be empty. Actions run in their order. No two PUT, DELETE or ADD of a branch
// have the same name, and its ranges leave out these names. GET can have any name, and sees what
// earlier actions of its branch have done.
//
// A step takes at most WIRE_VALUE_MAX bytes. A PUT or a GUARD_VALUE with a longer value names an
// upload for the same name, with WIRE_FORM_LARGE: a WIRE_UPLOAD_VALUE for a PUT, and a
// WIRE_UPLOAD_OPERAND for a guard. No two steps of a commit name the same upload. If the upload of
// a put has only one part, the key gets an ordinary value, which every client can read. All
// uploads must be complete, whichever branch runs. A commit that answers OK frees those that no key
// has got.
struct wire_step { // followed by name, then value, then zero padding to 8
    enum wire_step_kind kind;
    uint8_t flags;
    uint8_t name_length;
    uint8_t form; // PUT: the tag, and WIRE_FORM_LARGE. GUARD_VALUE: WIRE_FORM_LARGE
    uint16_t value_length;
    // (13) unless 0. As in wire_compare: MODIFIED, VERSION and VALUE take all four relations, and
    // the guards with a token also WIRE_NOT_EQUAL.
    enum wire_relation relation;
    // (13) unless 0. PUT: WIRE_PUT_CREATE refuses the commit with CONFLICT if the key exists, and
    // WIRE_PUT_REPLACE with NOT_FOUND if it is missing.
    enum wire_put mode;
    uint64_t number;
    uint64_t amount;
};
static_assert(sizeof(struct wire_step) == 24, "no padding");

static inline uint32_t wire_step_length(const struct wire_step *step) { // with the padding
    return PADDED((uint32_t)sizeof *step + step->name_length + step->value_length);
}
static inline int wire_step_is_guard(const struct wire_step *step) {
    return step->kind < WIRE_ACTION_PUT || step->kind == WIRE_GUARD_EXCLUSIVE ||
           step->kind == WIRE_GUARD_VALUE;
}
static inline int wire_step_only_reads(const struct wire_step *step) {
    return wire_step_is_guard(step) || step->kind == WIRE_ACTION_GET;
}
enum wire_list_of_steps { WIRE_GUARDS, WIRE_THENS, WIRE_ELSES }; // in their order
static inline enum wire_list_of_steps wire_step_list(const struct wire_step *step) {
    if (wire_step_is_guard(step)) return WIRE_GUARDS;
    return step->flags & WIRE_STEP_ELSE ? WIRE_ELSES : WIRE_THENS;
}
static inline int wire_step_is_range(const struct wire_step *step) {
    return step->kind == WIRE_GUARD_RANGE || step->kind == WIRE_ACTION_DELETE_RANGE;
}
static inline uint8_t wire_step_space(const struct wire_step *step) {
    if (step->kind == WIRE_GUARD_LOCK || step->kind == WIRE_GUARD_EXCLUSIVE) return WIRE_SPACE_LOCK;
    if (step->kind == WIRE_GUARD_LEADER) return WIRE_SPACE_ELECTION;
    return step->flags & WIRE_STEP_INTERNAL ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
}

#define WIRE_DETAIL_UPLOAD 1u // of NOT_FOUND from COMMIT: an upload lacks a part, or is gone

// ---------------------------------------------------------------- branches and results (13)

enum wire_commit : uint8_t { // the `mode` of COMMIT
    // A guard that fails refuses the commit with CONFLICT. The answer has no value. This needs no
    // room for results, so it can delete keys even if the tables are completely full.
    WIRE_COMMIT_PLAIN = 0,
    // (13) A guard that fails chooses the `else` branch, and the answer is OK. Its value is a
    // wire_outcome. Its two numbers, and all other refusals, are those of a plain commit: nothing
    // has changed, and `blocking` is the step, counted over all three lists. If there is no room
    // for the results, the answer is FULL, and `blocking` is the number of steps. It is TOO_LARGE
    // if they could be longer than WIRE_RESULTS_MAX, which takes a long commit.
    WIRE_COMMIT_RESULTS = 1,
    // (14) The same. If the branch has any action but GET, the client cannot repeat it. So each GET
    // of a large value pins that value, until WIRE_UPLOAD_UNPIN or for WIRE_UPLOAD_IDLE_MS.
    WIRE_COMMIT_PINNED = 2,
    WIRE_COMMITS
};

// A retry gets the same outcome. The results are a wire_result for each action of the branch that
// has run, in their order:
//
//                  status         revision                    number
//   PUT            OK             that of the commit          the new version
//   ADD            OK             that of the commit          the sum
//   DELETE         OK             that of the commit          the last version
//   DELETE_RANGE   OK             the same, or 0 if no keys   the keys that it has deleted
//   GET            OK             of the key's last change    its version
//   DELETE, GET    NOT_FOUND      0                           0
//
// The revision of the commit is the `index` of its reply. Only a GET with OK has a value, padded to
// 8: a wire_key as SCAN gives it but with name_length 0, followed by the key's value. With
// WIRE_FORM_LARGE that is a wire_large, which READ_PART reads. See "retired" above.
//
// If the results are longer than WIRE_RESULTS_INLINE_MAX, the cluster stores them as an upload of
// the commit's identity. The client reads its wire_large_parts(length) parts with READ_RESULTS,
// joins them, and then frees the upload with WIRE_UPLOAD_DROP. Otherwise it is freed
// WIRE_UPLOAD_IDLE_MS after the commit, and never earlier.
struct wire_outcome { // followed by the results if `upload` is 0
    uint32_t failed;  // the first guard that has failed, so `else` has run; or WIRE_NONE_FAILED
    uint32_t length;  // of the results, at most WIRE_RESULTS_MAX
    uint64_t upload;  // the cluster chooses it
};
static_assert(sizeof(struct wire_outcome) == 16, "no padding");
#define WIRE_NONE_FAILED        UINT32_MAX
#define WIRE_RESULTS_INLINE_MAX (WIRE_VALUE_MAX - 16u)
#define WIRE_RESULTS_MAX        WIRE_LARGE_MAX
static_assert(WIRE_STEPS_MAX * (24u + 40u + WIRE_VALUE_MAX) <= WIRE_RESULTS_MAX, "any gets fit");

// Operands, stored results, and the steps of an identity that may write nothing are *private*
// uploads. Each counts as one key with its length. An identity has its quotas a second time for
// them, but at least these amounts. One that may write nothing and has no quota has these amounts.
// (15) A pinned value that its key no longer has counts like them, for the identity that pinned it
// first. While an identity has used these amounts up, its commits that would pin a value get FULL.
#define WIRE_PRIVATE_KEYS  256u
#define WIRE_PRIVATE_BYTES (4u << 20)

#endif
