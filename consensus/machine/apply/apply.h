// Executes log entries and reads (machine.c), and contains what spans several modules:
//
//   condition.c the comparisons of transactions and the guards of commits
//   txn.c       transactions
//   commit.c    commits: reads and checks their steps
//   action.c    the actions of commits
//   outcome.c   the results of commits
//   growth.c    what continues while the disks are full, and when superseded values are freed
//   level.c     the feature level, cluster UID and first number of the cluster
//   rebuild.c   a new cluster with an old state
//   digest.c    a hash of the whole state
//   weight.c    estimates the work of a command
//   warm.c      loads data into the CPU's cache before a burst of requests
//
// This module changes m->head, m->cluster, m->members and the ring of hashes. It reads all tables,
// and changes them through the other modules. There are two exceptions: growth.c lowers the limits
// of the pools during a command, and rebuild.c gives leases new ids. No other module uses this one.
#ifndef CONCLAVE_MACHINE_APPLY_H
#define CONCLAVE_MACHINE_APPLY_H

#include "machine/keys/keys.h"

// condition.c
struct condition {
    enum wire_compare_what what;
    enum wire_relation relation;
    uint8_t space; // of a key
    uint8_t name_length;
    uint32_t value_length;
    const uint8_t *name; // followed by the value
    uint32_t operand;    // slot of an upload that has the value instead; else 0
    uint64_t number;
};
// It can stop: see lock_walk_has_stopped().
bool condition_holds(struct machine *m, const struct condition *condition);

// txn.c
command_fn txn_run;

// commit.c
command_fn commit_run;
static inline const uint8_t *step_name(const struct wire_step *step) {
    return (const uint8_t *)(step + 1);
}
static inline const uint8_t *step_value(const struct wire_step *step) {
    return step_name(step) + step->name_length;
}
static inline uint8_t step_key_space(const struct wire_step *step) { // for a step that names a key
    return step->flags & WIRE_STEP_INTERNAL ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
}

// action.c
// Sets one->upload for a step with WIRE_FORM_LARGE. False: the reply has the refusal.
bool step_claim_upload(struct machine *m, struct commit_step *one, struct machine_reply *reply);
// These four are stages, and go on from commit->step. False: the slice has ended. A refusal is in
// the reply. The first is for both branches, and the others for the chosen one.
bool actions_prepare(struct machine *m, struct commit *commit, struct machine_reply *reply);
bool actions_plan(struct machine *m, struct commit *commit, struct machine_reply *reply);
// Like key_recall_change(), for all keys that the branch would change.
bool actions_recall_caches(struct machine *m, struct commit *commit, struct machine_reply *reply);
bool actions_execute(struct machine *m, struct commit *commit);
// The planned change that comes before this action of the branch and has its name. NULL: none.
const struct key_change *actions_change_before(const struct machine *m, const struct commit *commit,
                                               uint32_t index);
// Like access_check_step(), and remembers the name for the audit log.
uint16_t step_denial(struct machine *m, const struct commit *commit, const struct wire_step *step,
                     const struct key *key);
struct tree_span step_span(const struct machine *m, const struct wire_step *range);

// outcome.c, for a commit with results
// `room` is what the planned branch leaves. The reply gets any refusal.
void outcome_reserve(struct machine *m, const struct commit *commit, struct key_room *room,
                     struct machine_reply *reply);
// Adds the result of an action that has just run, and has changed so many keys.
void outcome_add(struct machine *m, struct commit *commit, const struct commit_step *action,
                 uint32_t changed);
void outcome_reply(struct machine *m, const struct commit *commit, struct machine_reply *reply);

// growth.c
command_fn growth_set_limit;
bool growth_has_stopped(const struct machine *m); // has the state reached its limit?
void growth_execute(struct machine *m, const struct wire_request *request,
                    struct machine_reply *reply, command_fn *execute);
command_fn growth_open_session;
command_fn growth_upload;
// Frees retired (superseded) values until this request has the room that it would have without
// them. A commit can need more room, and asks for it itself.
void growth_make_room(struct machine *m, const struct wire_request *request);
// For a planned branch that leaves this room, and whose reply has a value of this length. Returns
// 0, or the table that is full. May remove an idle session.
uint16_t growth_check_branch(struct machine *m, const struct key_room *left, uint32_t reply_bytes);

// level.c
enum machine_fault level_check(const struct wire_request *request); // checks a RAISE_LEVEL
enum machine_fault level_check_members(const struct machine *m, uint8_t type, const void *data,
                                       uint32_t length);
void level_reach(struct machine *m, uint32_t level); // unless the level is higher already
command_fn level_raise;
command_fn level_store_acknowledged;
// Later numbers are `skip` higher. A watch from a revision before `complete_from` may have missed
// events, so its client gets WIRE_COMPACTED.
void level_skip_numbers(struct machine *m, uint64_t skip, uint64_t complete_from);

// list.c
query_fn list_answer, list_answer_part;

#endif
