// The processes of `conclave lock -- CMD`. They make sure that nothing that CMD starts outlives the lock.
//
//   conclave          returns when CMD ends, with its exit status, and passes on signals
//   `- reaper         kills everything if the guard dies
//      `- guard       holds the lease until the last process below it has ended
//         `- CMD      and all that it starts; orphans become children of the guard
//
// All but the guard stay in the caller's process group. So the terminal, job control and pipelines
// work as with flock(1). The guard leaves the session when CMD starts, and nothing that stops or kills
// the job reaches it from then on.
//
//   conclave is killed     the guard kills everything, and gives up the lock
//   the guard is killed    the reaper kills everything, and then calls `killed`. The reaper has
//                          another name, so that `pkill conclave` does not match it
//   the guard is stopped   a timer continues it with SIGCONT when the lease is about to be lost
//
// CMD gets each signal once, even if the sender has signalled several of these processes (relay.h).
#ifndef CONCLAVE_CLI_GUARD_H
#define CONCLAVE_CLI_GUARD_H

#include <stdint.h>
#include <sys/types.h>

#include "cli.h"

#define GUARD_KILLED (-1)

// guard_run() calls `work` in the guard, and returns its result, or the status given to
// guard_let_return(). After Ctrl-C it does not return, but ends this process with SIGINT, so that a
// calling script ends too. GUARD_KILLED: the guard or the reaper was killed, and everything else is
// stopped.
struct guard_calls {
    int (*work)(void *context);
    // Runs in conclave before that returns and leaves the guard behind. It may block.
    void (*stays)(void *context, pid_t guard);
    // Runs in the reaper when the guard was killed, and no process is left. The arguments of the
    // command line are gone there.
    void (*killed)(void *context);
    void *context;
};
int guard_run(const struct guard_calls *calls);

// ---- only in the guard

// Like loop_begin(). The loop returns the signals for conclave, and SIGKILL if conclave has died.
bool guard_loop_begin(struct loop *loop, conclave_t *handle);
// As command_start(). The guard then closes the descriptors that it has inherited, except for stderr.
int guard_start_command(char **words, pid_t *process);
// Sends the markers of relay.h that are due. Call this before each wait while the command runs, or
// the loop returns no signals for it. Returns the time at which to call it again, or UINT64_MAX.
uint64_t guard_flush_signals(void);
bool guard_has_signals(void); // has a signal arrived that the loop has yet to return?
// Sends the signal that the loop has just returned to the processes that have not got it.
void guard_pass_on(int number, pid_t command);
// Makes sure that the guard runs at about time_ms (loop_now_ms), and by latest_ms, even if it is stopped.
void guard_wake_at(uint64_t time_ms, uint64_t latest_ms);
// Can conclave return while the guard continues? Not as the first process of a container, whose end
// kills all others.
bool guard_can_stay(void);
// conclave returns with this status now. Later errors of the guard go to syslog.
void guard_let_return(int exit_status);
// The processes that still run are not killed when the guard ends.
void guard_leave_processes(void);

#endif
