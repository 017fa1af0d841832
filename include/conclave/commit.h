// Commits: long transactions, large values, ranges, keys that expire, and names with any bytes.
#ifndef CONCLAVE_COMMIT_H
#define CONCLAVE_COMMIT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_LARGE_MAX      1572864 // bytes of a value in a commit: 1.5 MiB
#define CONCLAVE_STEPS_MAX      1024
#define CONCLAVE_RANGE_KEYS_MAX 65536 // that a commit's ranges guard, and as many that they delete
#define CONCLAVE_TAG_MAX        15

// A range goes from `name` up to, but not including, `value`. Either may be empty, which means no bound.
enum conclave_step_kind {
    CONCLAVE_IF_MODIFIED = 1, // the key's last change has this `revision`; 0: it is missing
    CONCLAVE_IF_VERSION,      // the key has this `version`; 0: it is missing
    CONCLAVE_IF_RANGE,        // the range has `count` keys, and none is newer than `revision`
    CONCLAVE_IF_LOCK,         // `token` holds this lock
    CONCLAVE_IF_LEADER,       // `token` leads this election
    CONCLAVE_DO_PUT,          // value [tag, and lease or ttl_ms]
    CONCLAVE_DO_DELETE,       // a missing key is no error
    CONCLAVE_DO_DELETE_RANGE, // leaves out the keys that other actions of the commit name
};

#define CONCLAVE_STEP_INTERNAL   1u // for gateways: a key that lists and watches don't show
#define CONCLAVE_STEP_KEEP_VALUE 2u // put: keep value and tag; the key must exist
#define CONCLAVE_STEP_KEEP_LEASE 4u // put: keep the lease or the deadline

struct conclave_step { // start with zeros
    uint8_t kind;      // enum conclave_step_kind
    uint8_t flags;
    uint8_t tag; // stored with the value. Gateways mark their own formats with it
    uint8_t reserved[5];
    const void *name;
    size_t name_length;
    const void *value;
    size_t value_length;
    union {
        uint64_t revision;
        uint64_t version;
        uint64_t token;
        uint64_t lease;
    };
    union {
        uint64_t count;
        uint64_t ttl_ms;
    };
};

#ifdef __cplusplus
}
#endif

#endif
