// The named pipe in a data directory with which `conclave capture` asks the node for its frames.
// See dataplane/capture/capture.h. The reader locks the pipe, so one that is not locked was left by
// a command that was killed.
#ifndef CONCLAVE_CLI_CAPTURE_PIPE_H
#define CONCLAVE_CLI_CAPTURE_PIPE_H

#include "cli.h"

struct capture_pipe {
    int directory;
    int fd; // for reading; it does not block
    bool removed;
};

// Unless it returns EXIT_DONE, an error was printed, and there is nothing to close.
enum exit_status capture_pipe_open(struct capture_pipe *pipe, const char *directory);
// Asks the node to finish. The rest of the capture can still be read.
void capture_pipe_remove(struct capture_pipe *pipe);
void capture_pipe_close(struct capture_pipe *pipe);

#endif
