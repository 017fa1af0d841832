// Where the two protocols meet: what the shared parts of a node may ask of either core. raft.h describes
// each question. In the Byzantine mode, the term is the view and the leader is its primary.
#ifndef CONCLAVE_REPLICA_H
#define CONCLAVE_REPLICA_H

#include "bft/bft.h"
#include "raft/raft.h"

struct replica {
    struct raft *raft; // one of these two is NULL
    struct bft *bft;
    uint32_t voter;             // only with `bft`: this node's,
    struct wire_members voters; // among these. They never change
};

#define REPLICA_ASKS(replica, of_raft, of_bft, ...)                                                \
    ((replica)->bft == NULL ? of_raft((replica)->raft, ##__VA_ARGS__)                              \
                            : of_bft((replica)->bft, ##__VA_ARGS__))

static inline uint64_t replica_term(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_term, bft_view);
}
static inline uint64_t replica_first(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_first, bft_first);
}
static inline uint64_t replica_last(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_last, bft_last);
}
static inline uint64_t replica_commit(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_commit, bft_commit);
}
static inline uint64_t replica_durable(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_durable, bft_durable);
}
static inline struct raft_entry replica_entry_at(const struct replica *replica, uint64_t index) {
    return REPLICA_ASKS(replica, raft_entry_at, bft_entry_at, index);
}
static inline uint64_t replica_term_at(const struct replica *replica, uint64_t index) {
    return REPLICA_ASKS(replica, raft_term_at, bft_view_at, index);
}
static inline uint64_t replica_time(const struct replica *replica, uint64_t now_ns) {
    return REPLICA_ASKS(replica, raft_time, bft_time, now_ns);
}
static inline bool replica_recovering(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_recovering, bft_recovering);
}
static inline struct raft_hard_state replica_hard_state(const struct replica *replica) {
    return REPLICA_ASKS(replica, raft_hard_state, bft_hard_state);
}
static inline uint64_t replica_hard_sequence(const struct replica *replica) {
    return replica->bft == NULL ? raft_hard_sequence(replica->raft)
                                : bft_hard_state(replica->bft).sequence;
}
static inline const struct wire_members *replica_members(const struct replica *replica) {
    return replica->bft == NULL ? raft_members(replica->raft) : &replica->voters;
}

static inline uint16_t replica_leader(const struct replica *replica) {
    if (replica->bft == NULL) return raft_leader(replica->raft);
    return bft_has_leader(replica->bft) ? replica->voters.list[bft_primary(replica->bft)].id : 0;
}
static inline enum wire_role replica_role(const struct replica *replica) {
    if (replica->bft == NULL) return raft_role(replica->raft);
    return bft_primary(replica->bft) == replica->voter && bft_has_leader(replica->bft)
               ? WIRE_ROLE_LEADER
               : WIRE_ROLE_FOLLOWER;
}
static inline bool replica_leader_ready(const struct replica *replica) {
    if (replica->bft == NULL) return raft_leader_ready(replica->raft);
    return replica_role(replica) == WIRE_ROLE_LEADER && bft_view_works(replica->bft);
}

// Do clients expect replies and events from this node?
static inline bool replica_serves(const struct replica *replica) {
    return replica->bft != NULL || raft_role(replica->raft) == WIRE_ROLE_LEADER;
}

#endif
