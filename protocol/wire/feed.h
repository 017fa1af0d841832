// What a copy of the keys needs from the cluster (FEATURE_COMMITS): a barrier, a scan, and a feed of events.
//
// The replicated state has three numbers for this. Each is the number of a log entry:
//   changed   the newest change: the last entry that changed a key. Internal keys do not count
//   access    the last entry that changed a role, an identity or a revocation
//   touched   the last entry that did either, or changed an internal key
// When a cluster reaches the feature level or is rebuilt, all three get the number of that moment. A copy
// that has all events up to `touched` is up to date.
#ifndef CONCLAVE_WIRE_FEED_H
#define CONCLAVE_WIRE_FEED_H

#include "commit.h"

struct wire_barrier { // the answer to BARRIER
    uint64_t changed, access, touched;
    uint64_t birth;   // id of the cluster's first start
    uint64_t term;    // of the last applied entry
    uint64_t time_ns; // cluster time
    uint64_t state_bytes;
    uint32_t flags;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_barrier) == 64, "no padding");
#define WIRE_BARRIER_FULL 1u // flags: there is no room for more keys or values

// Bits in `mode` of SCAN.
#define WIRE_SCAN_INTERNAL 1u // WIRE_SPACE_INTERNAL instead of WIRE_SPACE_KEY
#define WIRE_SCAN_NAMES    2u // leave out the values
#define WIRE_SCAN_AFTER    4u // leave out the key `name` itself

// An event with WIRE_WHAT_PART reports a part of a value's upload, before the commit that may use it. Its space
// is WIRE_SPACE_KEY, and its name is that of the key. `lease` is the upload, and `token` is the value's
// length << 32 | the number of the part. WIRE_WHAT_DROPPED says in the same way that no key will get
// the upload. Only FEED reports these two, and only for uploads with several parts.
// A key that expires reports WIRE_WHAT_ENDED.
static inline uint64_t wire_part_pack(uint32_t length, uint32_t part) {
    return (uint64_t)length << 32 | part;
}

#endif
