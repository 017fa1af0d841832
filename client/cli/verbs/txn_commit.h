// Runs the parts of a transaction as a commit, which can be much longer, but has no `else`, get or add.
#ifndef CONCLAVE_CLI_TXN_COMMIT_H
#define CONCLAVE_CLI_TXN_COMMIT_H

#include "txn_text.h"

struct txn_outcome {
    enum conclave_status status; // CONCLAVE_CONFLICT also for a condition that does not hold
    uint64_t revision, changed;  // with CONCLAVE_OK
    int refused;                 // otherwise the part that was refused; -1: none in particular
};

// Conditions come first. Waits for the result.
struct txn_outcome txn_commit(conclave_t *handle, const struct txn_part *parts, int count);
// As cli_failed(), but it also explains a cluster that is too old for commits.
enum exit_status txn_commit_failed(const struct cli *cli, const char *what,
                                   enum conclave_status status);

#endif
