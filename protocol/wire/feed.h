// What a copy of the keys needs from the cluster (FEATURE_COMMITS): a barrier, a scan, and a feed of events.
//
// The replicated state has three revisions (numbers of log entries) for this, not flags or times:
//   changed   of the last change to a user's key. Internal keys, which gateways use, do not count
//   access    of the last change to access control: a role, an identity or a revocation
//   touched   the highest of `changed`, `access` and the last change to an internal key
// When a cluster reaches the feature level or is rebuilt, all three get the number of that moment. A copy
// that has all events up to `touched` is up to date.
#ifndef CONCLAVE_WIRE_FEED_H
#define CONCLAVE_WIRE_FEED_H

#include <string.h>

#include "commit.h"
#include "feature_levels.h"

struct wire_barrier {                  // the answer to BARRIER
    uint64_t changed, access, touched; // revisions, see above
    uint64_t cluster_uid;              // random, chosen when the cluster began
    uint64_t term;                     // of the last applied entry
    uint64_t time_ns;                  // cluster time
    uint64_t state_bytes;
    uint32_t flags;
    uint32_t level; // the cluster's feature level. 0 below WIRE_BARRIER_LEVEL_MIN
};
static_assert(sizeof(struct wire_barrier) == 64, "no padding");
#define WIRE_BARRIER_FULL   1u // flags: no room for another key, or value of a size in use
#define WIRE_BARRIER_CLOSED 2u // flags: no lock is granted yet, after a restore with a lock-delay
#define WIRE_BARRIER_ANEW   4u // flags: FEATURE_PUT_ANEW. Only the gateways of 0.8.0 read it
// In the Byzantine mode, nodes of two releases must give the same answer.
#define WIRE_BARRIER_LEVEL_MIN 13u

// Bits in `mode` of SCAN.
#define WIRE_SCAN_INTERNAL 1u // WIRE_SPACE_INTERNAL instead of WIRE_SPACE_KEY
#define WIRE_SCAN_NAMES    2u // leave out the values
#define WIRE_SCAN_AFTER    4u // leave out the key `name` itself

// ---------------------------------------------------------------- the feed
//
// A question of FEED has the fields of WATCH, and `count` allows that many replies, called frames here. They all
// repeat its sequence. A frame has a wire_feed and then all matching events between two places: its own, and the
// one in the reply's `revision` and `next_event`. The next frame begins there. So a client notices a lost frame,
// and asks again from the end of the last one that it has. A refusal has no value, and ends the answer.
//
// An ordinary answer ends when it has reached the node's newest entry. That for a *mirror* (a
// gateway's copy of the keys) goes on until its frames or its `wait_ms` are used up, so that new
// events need not wait for the next question.
//
// A question waits at the node behind the requests of all writers, and a value of 1 KiB fills a
// frame. So a feed needs many frames to keep up. A socket with Linux's default limit still has room
// for these.
#define WIRE_FEED_FRAMES_MAX 128u

struct wire_feed_question { // the value of FEED
    // From an earlier frame of this node. The proof shows that the client receives at its address.
    // Without that, or a sealed channel, the answer has only one frame. So a forged address gains
    // no more than with WATCH.
    uint64_t proof;
    uint32_t flags;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_feed_question) == 16, "no padding");
#define WIRE_FEED_PARTS 1u // flags: also WIRE_WHAT_PART and WIRE_WHAT_DROPPED
// flags, only for WIRE_SPACE_KEY: also all internal keys, and a frame whenever `touched` has advanced. The answer
// is BUSY while the node has not reached FEATURE_COMMITS.
#define WIRE_FEED_MIRROR 2u

static inline struct wire_feed_question wire_feed_question_of(const struct wire_request *request) {
    struct wire_feed_question question;
    memcpy(&question, wire_request_value(request), sizeof question);
    return question;
}

struct wire_feed {          // followed by wire_happened[], with their `form`
    uint64_t from_revision; // where the frame begins
    uint32_t from_number;
    uint32_t flags;
    uint64_t changed; // revision of the last change to a key. 0 without WIRE_FEED_NEWEST
    uint64_t access;  // the node's newest revision of access control, even if the mirror lags
    uint64_t time_ns; // cluster time of the node's newest entry
    uint64_t proof;   // for later questions to this node
};
static_assert(sizeof(struct wire_feed) + PADDED(40u + WIRE_NAME_MAX + WIRE_VALUE_MAX) <=
                  WIRE_ANSWER_MAX,
              "the largest event fits");
#define WIRE_FEED_FIRST  1u  // flags: the frame begins where the question does, even at revision 1
#define WIRE_FEED_LAST   2u  // flags: no frame follows
#define WIRE_FEED_NEWEST 4u  // flags: the frame ends after the node's newest applied entry
#define WIRE_FEED_LEADS  8u  // flags: the node is the leader
#define WIRE_FEED_HIDDEN 16u // flags, for a mirror: keys that the caller may not read are left out

// An event with WIRE_WHAT_PART reports a part of a value's upload, before the commit that may use it. Its space
// is WIRE_SPACE_KEY, and its name is that of the key. `lease` is the upload, and `token` is the value's
// length << 32 | the number of the part. WIRE_WHAT_DROPPED says in the same way that no key will get
// the upload. Only FEED reports these two, and only for uploads with several parts.
// A key that expires reports WIRE_WHAT_ENDED.
static inline uint64_t wire_part_encode(uint32_t length, uint32_t part) {
    return (uint64_t)length << 32 | part;
}

#endif
