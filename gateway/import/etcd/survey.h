// Compares the cluster with the copy of etcd: values, leases, and the order of creations and last
// changes. It runs before an import, to find out what must be done, and afterwards as the proof.
#ifndef CONCLAVE_IMPORT_SURVEY_H
#define CONCLAVE_IMPORT_SURVEY_H

#include "copy.h"
#include "room.h"
#include "target.h"

struct import_survey {
    int64_t write_from; // all events from this revision of etcd on must be written. 0: none
    uint64_t extras;    // keys with the prefix that only the cluster has
};

// Replaces the differences of the kinds MISSING, CONTENT, ORDER and TOO_LARGE, and adds what the
// writes would take to `need`.
struct import_survey survey_run(struct target *target, struct copy *copy, const char *phase,
                                struct differences *differences, struct room_need *need);

#endif
