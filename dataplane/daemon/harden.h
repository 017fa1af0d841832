// Drops the privileges of a node with [security], so that a bug in the node can do less harm.
#ifndef CONCLAVE_HARDEN_H
#define CONCLAVE_HARDEN_H

#include <signal.h>

// Tells a thread to drop its capabilities. No thread may block it before harden_process().
#define HARDEN_SIGNAL SIGRTMIN

// Switches to the ids and groups of the user in [security] user. Call it before the node opens
// files or creates threads. The process keeps the capabilities for its ports until
// harden_process(), but not those for files. So a file that the node could not use later already
// fails at the start. False: see `error`.
bool user_become(const char *name, char error[256]);
// Forbids core dumps and unprivileged debuggers. Call it before any key is read. False: see errno.
bool harden_memory(void);
// Drops the capabilities of all threads, sets no_new_privs, and installs a seccomp filter. Call it
// when all threads run. False: `why` says which step the system refused. The other steps were done.
bool harden_process(char why[256]);

#endif
