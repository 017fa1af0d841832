// Sends signals to the processes that this one has started, directly or not. This process must be a
// subreaper (PR_SET_CHILD_SUBREAPER), or orphans are missed. Descendants are found in /proc, which
// may belong to an outer PID namespace.
#ifndef CONCLAVE_CLI_DESCENDANTS_H
#define CONCLAVE_CLI_DESCENDANTS_H

struct posix_job { // the session and the process group of a process, as /proc shows them
    long session, group;
};
struct posix_job job_of_this_process(void);

enum descendants_reach {
    REACH_ALL,
    REACH_SESSION,      // descendants in the job's session: not services that have left it
    REACH_OTHER_GROUPS, // descendants in the job's session, but not in its process group
};
// Parents get the signal before their children. `job` may be NULL for REACH_ALL. False: /proc is not
// available.
bool descendants_signal(int number, enum descendants_reach reach, const struct posix_job *job);
// Is the process `id` a descendant? If /proc cannot tell, every process of our PID namespace
// counts.
bool descendants_include(long id);
// Has the process `id` started ours, directly or not? 0, a process outside our PID namespace,
// counts too.
bool ancestors_include(long id);
// Kills and reaps all descendants. False: some have not ended within about two seconds, because
// they belong to another user or hang in the kernel. The call blocks, so a process that renews a
// lease must not make it.
bool descendants_kill(void);

#endif
