// A process that runs the short requests of `conclave shell`, one after the other, with one handle
// and one session. With a process for each line, every line would leave a session behind, and be
// slower. Without a terminal, the shell runs these lines itself.
#ifndef CONCLAVE_CLI_WORKER_H
#define CONCLAVE_CLI_WORKER_H

#include <sys/types.h>

#include "cli.h"

#define LINE_WORDS_MAX 256

struct worker {
    pid_t process; // 0: not running
    int socket;    // sends lines, and receives exit statuses
};

// Can the worker run this line? Not if it waits, holds something, runs a command or uses DPDK.
bool worker_takes(char **words, int count);
// Runs such a line in this process. `pipeline` may be NULL. Returns the exit status, or CHANGE_PENDING.
int worker_run_here(const struct cli *shell, struct kept_handles *kept, struct pipeline *pipeline,
                    char **words, int count);
// Runs the line, and starts the worker if necessary. False: no process could be started. *status is
// in the format of waitpid().
bool worker_run(struct worker *worker, const struct cli *cli, char **words, int count, int *status);
void worker_end(struct worker *worker);

// For processes that the shell starts: replaces standard input with an empty one, and drops what
// was read ahead.
void take_input_away(void);

#endif
