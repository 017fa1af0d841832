// What locks and elections share. They are the same keys as those of etcd's package `concurrency`, so both kinds of
// clients can meet: NAME/LEASE for each who waits. The key that was created first holds the lock.
#ifndef CONCLAVE_GATEWAY_ETCD_SMALL_TXN_H
#define CONCLAVE_GATEWAY_ETCD_SMALL_TXN_H

#include "txn.h"
#include "view.h"

// A transaction with one comparison and operations on the same key. It points into itself, so don't move it.
struct small_txn {
    Etcd__TxnRequest txn;
    Etcd__Compare compare, *compares[1];
    Etcd__PutRequest put;
    Etcd__DeleteRangeRequest deletion;
    Etcd__RangeRequest read;
    Etcd__RequestOp write, read_op, *ops[2];
};
// These write the key if it was created at this revision, and then read it.
Etcd__RequestOp small_txn_put(struct small_txn *txn, struct bytes key, int64_t created,
                              struct bytes value, int64_t lease);
Etcd__RequestOp small_txn_delete(struct small_txn *txn, struct bytes key, int64_t created);
// These two change the condition of the last one: to none, or to the revision of the key's last change.
void small_txn_always(struct small_txn *txn);
void small_txn_if_modified(struct small_txn *txn, int64_t modified);
// The key as the transaction has left it. NULL: it is missing.
const Etcd__KeyValue *small_txn_key(const Etcd__ResponseOp *response);

struct range queue_range(struct view *view, ProtobufCBinaryData name); // all keys of a lock

#endif
