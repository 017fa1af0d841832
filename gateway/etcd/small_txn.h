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
// These only read, behind a barrier. They find the name and the revisions of the first key of a
// queue, and of the last one before a key. The second fails unless that key has this `created`.
Etcd__RequestOp small_txn_find_first(struct small_txn *txn, struct range queue);
Etcd__RequestOp small_txn_find_ahead(struct small_txn *txn, struct range queue, struct bytes key,
                                     int64_t created);
// The key as the transaction has left it, or the one that it has found. NULL: there is none.
const Etcd__KeyValue *small_txn_key(const Etcd__ResponseOp *response);
static inline uint64_t small_txn_revision(const Etcd__ResponseOp *response) {
    return (uint64_t)response->response_txn->header->revision;
}
// Can the same request succeed later?
bool small_txn_may_pass(enum etcd_error error);

struct range queue_range(struct view *view, ProtobufCBinaryData name); // all keys of a lock

#endif
