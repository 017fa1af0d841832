// Executes log entries and reads (machine.c), and contains what spans several parts:
//
//   txn.c       transactions
//   commit.c    commits: reads and checks their steps
//   action.c    the actions of commits
//   growth.c    what continues while the disks are full
//   level.c     the feature level, birth id and first number of the cluster
//   rebuild.c   a new cluster with an old state
//   digest.c    a hash of the whole state
//   warm.c      loads data into the CPU's cache before a burst of requests
//
// This part changes m->head, m->cluster, m->members and the ring of hashes. It reads all tables, and
// changes them through the other parts. There are two exceptions: growth.c lowers the limits of the
// pools during a command, and rebuild.c gives leases new ids. No other part uses this one.
#ifndef CONCLAVE_MACHINE_APPLY_H
#define CONCLAVE_MACHINE_APPLY_H

#include "machine/state/state.h"

// txn.c
command_fn txn_run;

// commit.c
command_fn commit_run;
struct commit { // while it runs. Its steps are in m->commit
    uint32_t stamp;
    uint32_t count, guards; // steps
    uint32_t upload;        // slot of the steps' upload; 0: none
    uint32_t mask;          // of the table of names
};
static inline const uint8_t *step_name(const struct wire_step *step) {
    return (const uint8_t *)(step + 1);
}
static inline const uint8_t *step_value(const struct wire_step *step) {
    return step_name(step) + step->name_length;
}

// action.c. False: the reply has the refusal.
bool actions_prepare(struct machine *m, struct commit *commit, struct machine_reply *reply);
bool actions_plan(struct machine *m, const struct commit *commit, struct machine_reply *reply);
uint32_t actions_execute(struct machine *m,
                         const struct commit *commit); // returns the keys that changed
// Like access_check_step(), and remembers the name for the audit log.
uint16_t step_denial(struct machine *m, const struct commit *commit, const struct wire_step *step,
                     bool exists);
struct tree_span step_span(const struct machine *m, const struct wire_step *range);

// growth.c
command_fn growth_set_limit;
bool growth_has_stopped(const struct machine *m); // has the state reached its limit?
void growth_execute(struct machine *m, const struct wire_request *request,
                    struct machine_reply *reply, command_fn *execute);
command_fn growth_open_session;
command_fn growth_upload;
// For a branch that adds so many keys and pieces, or frees them. It may remove an idle session.
bool growth_allows_txn(struct machine *m, int64_t keys, int64_t pieces, uint32_t result_pieces);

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

#endif
