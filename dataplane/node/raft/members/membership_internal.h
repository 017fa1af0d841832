// The state of membership.h, and the files that share it:
//
//   changes.c      members that come and go
//   ranking.c      the preferred leader (preference.c decides)
//   hello.c    what the disks of all nodes contain
//   readmission.c  whether this node may vote again (verdict.c decides), and what it waits for
//   rollback.c      what other nodes are known to have had
//   release.c      whether the feature level may rise
//   repair.c       repair of a damaged log, with remnants.c
#ifndef CONCLAVE_NODE_MEMBERSHIP_INTERNAL_H
#define CONCLAVE_NODE_MEMBERSHIP_INTERNAL_H

#include <string.h>

#include "members.h"
#include "membership.h"
#include "preference.h"

// ---------------------------------------------------------------- remnants.c
// A table of single entries by index, with gaps: what is left of a damaged log, and what other
// nodes have sent for it (repair.c). The caller owns the memory.

#define REMNANT_CONFIRMED UINT64_MAX // store_remnant.written: another node has sent the entry

struct remnants {
    uint64_t base, last;         // the table is for the entries after `base`, up to `last`
    struct store_remnant *slots; // index 0: empty
    uint8_t *free, *end;         // for the data of the entries
};

// For `count` entries, in a log of `log_bytes`.
size_t remnants_bytes(uint64_t count, uint32_t log_bytes);
void remnants_create(struct remnants *table, void *memory, uint64_t base, uint64_t count,
                     uint32_t log_bytes);
// Copies the entry. Of two entries with one index, the one that was written later stays. False: the
// table has learned nothing.
bool remnants_add(struct remnants *table, const struct store_remnant *remnant);
void remnants_remove(struct remnants *table, uint64_t index);
const struct store_remnant *remnants_at(const struct remnants *table, uint64_t index); // or NULL
uint64_t remnants_term(const struct remnants *table, uint64_t index);                  // or 0

// ---------------------------------------------------------------- verdict.c
// May a node whose disk is blank or moved vote again without a leader? This is a pure decision from
// the answers to its hellos. hello.c lists the cases.

struct readmission_facts { // what a node knows about itself and the other voters
    enum wire_disk disk;
    uint64_t term;
    struct raft_log_end newest;
    bool table_known;  // another node has sent a newer table of members
    bool all_new;      // the operator says that silent nodes have never had data
    bool never_founds; // bootstrap = off, and no order: it votes only in a cluster that has data
    uint32_t count;
    struct hello_answer {
        uint16_t id;
        bool fresh;                    // it has answered within the last second
        enum wire_wait disagreement;   // what contradicts this node's knowledge
        const struct wire_hello *said; // the node's last answer
    } answers[PEERS_MAX];
};

struct answer_counts {                                               // of the other voters
    uint32_t all, silent, whole, lost, blank, with_data, seed_nodes; // third to fifth: by wire_disk
    uint64_t term;                                                   // the highest
    struct raft_log_end newest;                                      // including this node's
    struct raft_log_end seed_node; // the end of the seed node's log
    uint16_t odd;                  // id of a node that disagrees with this one. 0: none
    enum wire_wait disagreement;
};

// `recent`: ignore disagreements of nodes that have been silent since.
struct answer_counts readmission_count(const struct readmission_facts *facts, bool recent);

struct readmission {
    bool votes;       // the node votes from now on. If not, the other fields are 0
    bool first_start; // no node has ever had an entry
    // The highest term and the newest log of all nodes. The node votes only for logs that reach
    // this end.
    uint64_t term;
    struct raft_log_end newest;
};
struct readmission readmission_verdict(const struct readmission_facts *facts);

// ---------------------------------------------------------------- the state

struct member_changes {
    bool proposed;           // `next` is in an event of this round
    bool own_is_recorded;    // a table has had this node's address since its start
    bool removed;            // this node, from the cluster
    uint64_t due_ns;         // of the next step
    uint64_t transferred_ns; // when this leader last tried to hand over
    struct wire_members next;
    // The first group's table, for the other groups. Another thread writes `offered` while
    // offered_is_full is false.
    struct wire_members first, offered;
    atomic_bool offered_is_full;
};

struct ranking {
    bool active;     // some member has a rank. Otherwise only `preference` is used
    bool declines;   // the last step has seen core->declines_lead
    uint64_t due_ns; // of the next step
    struct preference preference;
    uint64_t looked_ns, backup_bytes; // leader: its last look at the members; backup bytes sent
    uint64_t backup_until_ns;         // a backup counts as running until then
    struct commit_mark {              // leader: an entry that the member has yet to store
        uint64_t index, committed_ns;
    } marks[WIRE_MEMBERS_MAX];
};

struct hello_exchange {
    uint64_t due_ns;     // nothing to ask or to decide before this time
    uint64_t disk_id;    // of this node's disk
    enum wire_disk disk; // what the node found at its start, or learned since
    bool first_start; // the cluster has begun since this node started, and has no feature level yet
    bool is_ordered;  // to found a cluster, in this step
    // The table from the node with the newest log, among those that have sent one. Version 0: none.
    struct wire_members_message other;
};

struct rollback {
    struct raft_log_end read; // the ticks in the log have been read up to this entry
};

struct log_repair {
    bool active; // at start, damage had cut the log below its former end (*floor*); no leader since
    struct remnants remnants; // up to the floor. Without slots if the memory was not enough
    // The wanted log has an entry `next` of this term, and the remnants have all its later entries.
    uint64_t next, next_term;
    bool joined;          // the present log has that entry too, so nothing is missing
    uint64_t end;         // end of the log after the last step
    uint64_t due_ns;      // the time of the next step, if the log has not changed before
    uint64_t write_ns;    // the repair does not write to the log before this time
    uint64_t progress_ns; // when the last missing entry arrived, or the start
};

struct membership {
    struct core *core;
    struct comms *comms;
    struct audit *audit;
    struct raft_io *io;
    const struct raft *raft;
    const struct machine *machine;
    const struct snapshots *snapshots;
    struct log_repair repair;
    struct rollback rollback;
    struct hello_exchange hello_exchange;
    struct member_changes changes;
    struct ranking ranking;
    uint64_t survey_ns; // when membership_survey() began to ask. 0: it does not ask
};

void changes_follow_table(struct membership *membership);

void ranking_follow_table(struct membership *membership);
uint32_t ranking_step(struct membership *membership); // only while ranking.active

void hello_begin(struct membership *membership, const struct store_recovered *found);
uint32_t hello_step(struct membership *membership);
uint32_t hello_hash(const struct wire_members *members); // for a WIRE_HELLO. Only the voters count
uint16_t hello_own_disk(const struct membership *membership);              // enum wire_disk
struct raft_log_end hello_own_newest(const struct membership *membership); // or its floor
struct raft_log_end hello_log_end(const struct membership *membership);
bool hello_is_fresh(const struct membership *membership, const struct peer *peer);
// Has the peer answered since `since_ns`? If not, this asks the peer.
bool hello_answered_since(struct membership *membership, struct peer *peer, uint64_t since_ns);
// The table of another node whose log is newer than this node's. NULL: none is known.
const struct wire_members *hello_newer_table(const struct membership *membership);
// Lets this node vote again if its disk is blank or moved and the answers allow it. True: it has.
bool readmit_if_due(struct membership *membership);

bool release_has_hold(const struct membership *membership); // is a hold set, whatever the level is?

// The newest entry that this other node is known to have had on its disk. That node's log must
// never end before this entry. Don't call this while a snapshot is being restored, because the
// older ticks are in the state.
struct raft_log_end rollback_known_end(struct membership *membership, uint16_t node);

void repair_begin(struct membership *membership, struct store *store);
uint32_t repair_step(struct membership *membership); // only while repair.active
// For operators: all nodes have had time to repair their logs, but this one still lacks entries.
bool repair_is_stuck(const struct membership *membership);

#endif
