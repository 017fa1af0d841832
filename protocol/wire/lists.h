// Lists that are the state of one revision, and reads with answers of many frames (FEATURE_LISTS).
//
// LIST names what to list. Its answer is a wire_list_head, and has the records too if they fit.
// Otherwise the leader keeps the list as a stream of bytes, and the client reads its numbered
// *parts* with READ_LIST. The stream has each record once, as it was at the list's revision.
// Keys come in the order of their names, except those that a writer changes meanwhile.
//
// A list exists only in the memory of the node that has begun it. READ_LIST answers COMPACTED if
// the list is gone, and the client then begins again. That happens in these cases:
//   - Another node leads, or the node has adopted larger limits or a snapshot.
//   - The client has asked for nothing for WIRE_LIST_IDLE_MS.
//   - Roles have changed, and they limit the client.
//   - Other lists need the memory. The oldest list never gives way, so all finish in the end.
#ifndef CONCLAVE_WIRE_LISTS_H
#define CONCLAVE_WIRE_LISTS_H

#include "feed.h"

// The `mode` of LIST. Its `name` is a prefix unless this says otherwise.
enum wire_listing : uint8_t {
    WIRE_LISTING_LOCKS = 0,     // wire_place[], in no order
    WIRE_LISTING_ELECTIONS = 1, // the same
    // These four have wire_key[] as SCAN does. But a large value follows its key, padded to 8.
    WIRE_LISTING_KEYS = 2,      // value: leave out the keys up to this name
    WIRE_LISTING_DECISIONS = 3, // the same
    WIRE_LISTING_RANGE,         // from `name` up to `value`, as in SCAN
    WIRE_LISTING_INTERNAL = 5,  // the same
    WIRE_LISTING_LEASES,        // wire_lease[], in no order. It has no name
    WIRE_LISTINGS
};
static_assert(WIRE_LISTING_LOCKS == (int)WIRE_SPACE_LOCK &&
                  WIRE_LISTING_ELECTIONS == (int)WIRE_SPACE_ELECTION &&
                  WIRE_LISTING_KEYS == (int)WIRE_SPACE_KEY &&
                  WIRE_LISTING_DECISIONS == (int)WIRE_SPACE_DECISION &&
                  WIRE_LISTING_INTERNAL == (int)WIRE_SPACE_INTERNAL,
              "a listing of one space has its number");

static inline bool wire_listing_has_keys(uint8_t listing) {
    return listing >= WIRE_LISTING_KEYS && listing <= WIRE_LISTING_INTERNAL;
}
static inline bool wire_listing_is_range(uint8_t listing) {
    return listing == WIRE_LISTING_RANGE || listing == WIRE_LISTING_INTERNAL;
}

// Flags in the `count` of LIST. They are only for keys.
#define WIRE_LISTING_NAMES    1u // leave out the values
#define WIRE_LISTING_NO_LARGE 2u // leave out the large values
#define WIRE_LISTING_AFTER    4u // of a range: leave out the key `name` itself
// The list may end early, when it has some hundred KiB. Its keys are then all in order.
#define WIRE_LISTING_PAGE  8u
#define WIRE_LISTING_FLAGS 15u

struct wire_list_head { // the answer to LIST
    uint64_t id;        // for READ_LIST. 0: all records follow
    uint64_t revision;
    uint64_t total; // all keys with the prefix, the keys of the range, or leases. 0 for claims
    uint32_t parts; // 0: not known yet
    uint32_t more;  // 1: `most` or WIRE_LISTING_PAGE leaves keys out
};
static_assert(sizeof(struct wire_list_head) == 32, "no padding");

// Each part is full, except the last one, which may be empty. All parts after it are empty.
#define WIRE_LIST_PART_BYTES WIRE_ANSWER_MAX
// The `count` of READ_LIST is below this, so a list needs little memory at its node.
#define WIRE_LIST_PARTS_AHEAD 256u
#define WIRE_LIST_IDLE_MS     30000u

// ---------------------------------------------------------------- answers of many frames
//
// READ_LIST, READ_PART and READ_RESULTS read the part `first_part` + `count`. Their `mode` allows
// that many further replies, for the following parts. Each has its `part`, and all but the last
// have WIRE_PART_MORE. The node may send fewer.
//
// It sends only one unless the request came over a sealed channel or has the `proof` of a recent
// reply, which shows that the client receives at its address. So a forged address gains no more
// than with any other read. Replies to these three and to LIST have a proof if the node can send
// several. Below FEATURE_LISTS and in the Byzantine mode, `proof` and `part` are 0.
#define WIRE_PART_FRAMES_MAX WIRE_FEED_FRAMES_MAX

// Flags in the `detail` of such a reply with WIRE_OK. With the last two, it has no value.
#define WIRE_PART_MORE  1u
#define WIRE_PART_LATER 2u // the node has not found enough records yet: ask again
#define WIRE_PART_FREED 4u // an earlier `first_part` has said that this part has arrived

static inline bool wire_op_reads_parts(uint16_t op) {
    return op == WIRE_OP_READ_LIST || op == WIRE_OP_READ_PART || op == WIRE_OP_READ_RESULTS;
}

#endif
