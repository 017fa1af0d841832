// Tells the guard of `conclave elect` (guard.h) that its own command is about to resign. The guard
// stops the command if anybody else does that, and the cluster cannot tell the two apart.
//
// The guard listens on an abstract Unix socket that is named after the election and the token.
// `conclave resign` connects to it, and waits until the guard closes the connection. The kernel
// says which process has connected, so this works for other users and without any variable.
#ifndef CONCLAVE_CLI_RESIGNATION_H
#define CONCLAVE_CLI_RESIGNATION_H

#include <stdbool.h>
#include <stdint.h>

// Returns a descriptor that becomes readable for resignation_take(), or -1.
int resignation_listen(const char *name, uint64_t token);
// Never blocks. True: a descendant of this process has announced that it resigns.
bool resignation_take(int listener);

// Returns at once if no guard on this machine holds this leadership.
void resignation_announce(const char *name, uint64_t token);

#endif
