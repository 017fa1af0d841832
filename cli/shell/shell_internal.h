// What the files of cli/shell share only with each other.
#ifndef CONCLAVE_CLI_SHELL_INTERNAL_H
#define CONCLAVE_CLI_SHELL_INTERNAL_H

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <unistd.h>

#include "cli.h"

// ---------------------------------------------------------------- input.c
// Reads lines from a file or a pipe, and calls `idle` before waiting for more input.

#define INPUT_LINE_MIB 64u // the longest line. `conclave txn` reads as much

struct input { // start with `fd`, `idle` and zeros
    int fd;
    void (*idle)(void);
    char *bytes;
    size_t room, begin, end; // the size of `bytes`, and the range that is still to be returned
    bool ended;
    bool has_long_line; // that has ended the input
    int error;          // errno of the read that has ended the input, or 0
};

// The next line, without its newline and followed by a zero; valid until the next call. NULL: the end of
// the input, an error, a signal, or a line that is too long.
const char *input_line(struct input *input, size_t *length);
void input_end(struct input *input);

// ---------------------------------------------------------------- worker.c
// A process that runs the short requests of `conclave shell`, one after the other, with one handle
// and one session. With a process for each line, every line would leave a session behind, and be
// slower. Without a terminal, the shell runs these lines itself.

#define LINE_WORDS_MAX 256

struct worker {
    pid_t process; // 0: not running
    int socket;    // sends lines, and receives exit statuses
};

// Can the worker run this line? Not if the line waits, holds something, runs a command or uses
// DPDK.
bool worker_can_run(char **words, int count);
// Runs such a line in this process. `pipeline` may be NULL. Returns the exit status,
// or CHANGE_PENDING.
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
