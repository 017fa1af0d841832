// The header of a response.
#include "service.h"

Etcd__ResponseHeader etcd_header(const struct etcd *etcd, uint64_t revision) {
    Etcd__ResponseHeader header = ETCD__RESPONSE_HEADER__INIT;
    header.cluster_id = engine_cluster(etcd->keyspace->own->engine);
    header.member_id = etcd->member_id;
    header.revision = (int64_t)revision;
    header.raft_term = etcd->keyspace->barrier.term;
    return header;
}

uint64_t etcd_revision(const struct etcd *etcd) {
    return max_u64(mirror_state(etcd->mirror)->revision, etcd->keyspace->acknowledged);
}
