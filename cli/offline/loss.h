// A restore or a recovery cannot know what happened after its data was written: which locks were
// granted, and which credentials revoked. It never guesses, but makes the operator choose.
#ifndef CONCLAVE_CLI_LOSS_H
#define CONCLAVE_CLI_LOSS_H

#include "offline_internal.h"

struct loss { // of one restore or recovery
    struct loss_options given;
    const struct recovery_group *groups;
    uint32_t group_count;
    int64_t written_s;      // of the data. 0: not known
    bool may_be_secure;     // false: neither the old cluster nor the new one checks credentials
    bool may_be_outdated;   // a backup without a leader
    bool has_small_numbers; // the new tokens are not to come from the date
    bool lacks_yes;         // the printed commands need --yes
};

// ---------------------------------------------------------------- choices.c

// Returns EXIT_DONE, or explains all choices that are missing, and prints the complete commands.
enum exit_status choices_require(const struct cli *cli, const struct loss *loss);
void choices_preview(const struct loss *loss); // for a dry run: names the missing options
// After choices_require(), and when the old cluster has stopped. Blocks until the clock has reached
// the first token (first_number.h), usually for half a second. The plan has no nodes yet.
struct recovery_plan choices_make_plan(const struct loss *loss);

// ---------------------------------------------------------------- undone.c
// Tells the operator on standard error what a restore or a recovery takes back.

void undone_list_revocations(const struct loss *loss); // those that the data still has
// At the end. If the plan revokes, this blocks until the cluster would accept new credentials.
void undone_tell(const struct loss *loss, const struct recovery_plan *plan);

#endif
