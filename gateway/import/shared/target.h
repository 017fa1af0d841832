// The cluster that an import writes to, and the form in which gateways expect keys there.
#ifndef CONCLAVE_IMPORT_TARGET_H
#define CONCLAVE_IMPORT_TARGET_H

#include "copy.h"
#include "mirror/names.h"
#include "room.h"

#define TARGET_OPERATIONS 1024u // that can be open at once

struct target {
    struct cli *cli;
    conclave_t *handle;
    struct bytes mirror_prefix;
    struct stored_name prefix;    // of all imported keys: that of the mirror, and then --prefix
    uint64_t start;               // a revision from before the import has read or written any key
    uint32_t open;                // operations
    enum conclave_status failure; // the first one since the last wait
    char *reason;                 // for it
};

void target_open(struct target *target, struct cli *cli, const struct import_options *options);
// Ends the program unless the status is CONCLAVE_OK. For blocking calls.
void target_require(const char *what, enum conclave_status status);

// Give the first one the status of each _start function, and call the second one in its callback.
// NULL stands for a result that is no failure.
void target_started(struct target *target, enum conclave_status status);
void target_ended(struct target *target, const struct conclave_result *result);
// Waits for all open operations, and ends the program if one has failed.
void target_wait(struct target *target, const char *what);

bool target_read_fills(struct target *target,
                       struct wire_fill fills[WIRE_ALL_FILLS]); // false: unknown

// Lets gateways answer "compacted" for all revisions that clients can know from etcd. They would
// otherwise take them for a time at which the cluster was empty. Warns if that is not possible.
void target_retire_revisions(struct target *target, int64_t newest);
void target_count_retirement(struct target *target, struct room_need *need); // it takes a key

struct stored_key { // a key of the copy as the cluster has it
    struct etcd_key *from;
    struct stored_name name;
    struct bytes value;
    uint8_t tag;
    uint64_t lease; // 0 also if the cluster does not have its lease yet
    uint8_t *memory;
};
struct stored_key stored_key_read(const struct target *target, struct copy *copy, uint64_t place);
void stored_key_clear(struct stored_key *key);

#endif
