// Finds out how far the cluster has the events of etcd (events.h) in their order. The cluster is
// the only record of an earlier run, so this also says where an import continues. The code is pure.
#ifndef CONCLAVE_IMPORT_ORDER_H
#define CONCLAVE_IMPORT_ORDER_H

#include <stdint.h>

struct order_event {
    int64_t revision, created, modified; // of the event, and of its key in etcd
    struct {
        uint64_t created, modified; // 0: the cluster lacks the key
        bool is_equal;              // in value and lease
    } cluster;
};

struct order_check {      // all zeros at the beginning
    int64_t broken_at;    // the revision in etcd of the first event that is not in place. 0: none
    int64_t last_in_etcd; // the revision of the previous event in etcd ...
    uint64_t last_in_cluster; // ... and in the cluster
};

// Takes the events in their order. True: this is the first event that is not in place.
//
// An event is in place if the cluster has it at a later revision than the event before. Events of
// one revision of etcd need not share a revision in the cluster, because a commit may have had no
// room for all of them. The content of a key counts only at its last event, so a key that has
// changed since an earlier run need not be created again.
bool order_check_event(struct order_check *check, const struct order_event *event);

#endif
