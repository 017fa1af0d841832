// What the files of cli/offline share only with each other.
#ifndef CONCLAVE_CLI_OFFLINE_INTERNAL_H
#define CONCLAVE_CLI_OFFLINE_INTERNAL_H

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster_files.h"
#include "data_subcommands.h"
#include "offline.h"
#include "stored.h"

// ---------------------------------------------------------------- capture_pipe.c
// The named pipe in a data directory with which `conclave capture` asks the node for its frames.
// See dataplane/capture/capture.h. The reader locks the pipe, so an unlocked pipe was left by a
// command that was killed.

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

// ---------------------------------------------------------------- gateway_files.c
// The directory of a gateway: its configuration, its credentials, the certificate of its listeners,
// and the authorities of its clients. The directory never has the key of a CA.

// Reads `list`, `names` and `serve`. False: an error was printed.
bool gateway_files_check(struct gateway_parameters *wanted);
// Checks that all clients could log in. Set `pre_shared` first. False: an error was printed.
bool gateway_files_check_logins(const struct gateway_parameters *wanted);
// Makes each ROOT/gateway-ID, after files_complete(). False: see `error`; no directory is left.
bool gateway_files_make(const struct gateway_parameters *wanted, const char *root, char error[256]);
// Prints what to do next, as two numbered steps from `step` on.
void gateway_files_print(const struct gateway_parameters *wanted, const char *directory, int step);
json_t *gateway_files_json(const struct gateway_parameters *wanted, const char *directory);

// ---------------------------------------------------------------- running_cluster.c
// Asks the running cluster for its members and settings, which may have changed since `cluster
// new`.

struct running_cluster {
    char *nodes; // as in [cluster] nodes, with room for one more. The caller frees it
    uint16_t leader;
    uint16_t retired; // not 0: the node `without` is no member, and a new node needs a higher id
    char settings[CONCLAVE_VALUE_MAX + 1]; // the leader's config_shared_settings(). "": not known
};

// Uses the command's endpoints and credentials, or else the nodes of `model` and the administrator
// in `directory`. The list lacks the node `without`, and nodes that are leaving. Returns
// CONCLAVE_OK, or why the members are not known.
enum conclave_status running_cluster_ask(struct cli *cli, const char *directory,
                                         const struct config *model, unsigned without,
                                         struct running_cluster *cluster);

#endif
