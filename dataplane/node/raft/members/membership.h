// Who belongs to the cluster, and who may vote: changes of members, hello exchanges about what each
// disk contains, the readmission of nodes whose disks are new or copied, and the repair of a
// damaged log.
//
// This module sends through comms, and keeps its notes about other nodes in struct peer. It reads
// Raft and the state machine, and changes Raft only by events. It does not write to disk itself.
#ifndef CONCLAVE_NODE_MEMBERSHIP_H
#define CONCLAVE_NODE_MEMBERSHIP_H

#include "raft/io/raft_io.h"
#include "store.h"

struct membership;

// NULL: `error` says what to do.
struct membership *membership_open(struct stage_consensus *stage, struct raft_io *io,
                                   char error[256]);
// After the log has been read. If damage has cut it, this reads the entries behind the damage.
void membership_begin(struct membership *membership, struct store *store,
                      const struct store_recovered *found);

// ---- In the order of a round

// A ready leader reviews the members at this time, and takes the next step towards the operator's goals.
uint64_t membership_review_due_ns(const struct membership *membership);
void membership_review(struct membership *membership);
// Asks `to` to lead (0: any voter). False: that was just tried, so nothing happens.
bool membership_hand_over(struct membership *membership, uint16_t to);
// For a leader that has to go: the healthy member with the best rank. 0: there is none.
uint16_t membership_next_leader(const struct membership *membership);

// `peer` is NULL if this node does not accept the sender at this endpoint.
void membership_on_hello(struct membership *membership, const struct wire_hello *hello,
                         uint16_t source, uint64_t endpoint, struct peer *peer);
void membership_on_members(struct membership *membership,
                           const struct wire_members_message *message);
void membership_note_removed(struct membership *membership); // a member proved this node's removal
// False: Raft must not see this vote yet. First, its sender and this node have to tell each other
// what they know about the other one's disk.
bool membership_admit_vote(struct membership *membership, const struct wire_vote *vote,
                           struct peer *peer);
// The same check for entries and snapshots from a node that has not answered a hello yet.
bool membership_admit_unheard_leader(struct membership *membership, struct peer *peer);
void membership_on_repair(struct membership *membership, const struct wire_repair *in,
                          struct route back);

// Leader: answers a WIRE_OP_MEMBER_CHANGE. True: the table is already as requested. The caller then
// confirms that this node still leads, as for a read, and calls membership_send_list().
bool membership_change(struct membership *membership, uint64_t endpoint,
                       const struct wire_request *request);
void membership_send_list(struct membership *membership, uint64_t endpoint,
                          const struct wire_request *request);

void membership_stepped(struct membership *membership);           // after raft_step()
uint32_t membership_step(struct membership *membership);          // returns the work that was done
uint64_t membership_wake_ns(const struct membership *membership); // for membership_step()

// ---- The first start, and feature levels

// The next membership_step(), and no later one, may found a cluster in spite of never_founds.
void membership_order_founding(struct membership *membership);
struct wire_release membership_version(const struct membership *membership); // of this node
// The level to which a leader may raise the cluster without a confirmation. 0: none.
uint32_t membership_allowed_level(const struct membership *membership);
// A running member that does not support FEATURE_LEVEL_OLDEST_SERVED. 0: there is none.
uint16_t membership_find_too_old(const struct membership *membership);
// True: a member holds the feature level. Then the leader proposes nothing by itself that an older
// release lacks.
bool membership_level_is_held(const struct membership *membership);
struct release_survey {       // the feature levels that the members support
    uint32_t lowest, highest; // of those that have answered, and this node
    uint16_t oldest;          // a member that supports only `lowest`
    uint16_t silent;          // a member that has not answered. 0: none
};
// Asks all members anew. False: call it again, because more answers may come.
bool membership_survey(struct membership *membership, struct release_survey *survey);
void membership_end_first_start(struct membership *membership); // the cluster has its feature level

// ---- Questions

bool membership_is_removed(const struct membership *membership); // this node, from the cluster
// The table that the operator's goals come from. NULL: there is none yet.
const struct wire_members *membership_table(const struct membership *membership);
struct wire_progress membership_progress(const struct membership *membership,
                                         const struct wire_member *member); // only for the leader
void membership_health(const struct membership *membership, struct wire_health *health);
// For the leader's next tick: the newest entry that each voter has on its disk, the leader included.
// Returns their number.
uint32_t membership_list_seen(const struct membership *membership,
                              struct wire_seen seen[WIRE_SEEN_MAX]);
const char *membership_check(const struct membership *membership); // a broken invariant, or NULL

// For another thread. `first`: the members of the cluster's first group, which this group adopts.
void membership_follow(struct membership *membership, const struct wire_members *first);

#endif
