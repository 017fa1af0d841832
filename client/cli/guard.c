// See guard.h. The three processes talk through one real-time signal, whose value is
//   to the reaper and the guard   the number of a signal, perhaps with TO_GROUP; 0: the parent has died
//   to conclave                   the exit status
#include "guard.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "command.h"
#include "descendants.h"
#include "exit_status.h"
#include "output.h"

#define MESSAGE     SIGRTMIN
#define TO_GROUP    0x100
#define REAPER_NAME "lock-reaper"

static struct {
    sigset_t passed_on; // the signals that conclave passes on
    sigset_t mask;      // that conclave was started with
    pid_t conclave;
    pid_t session;
    struct job job;
    enum { WAITING, RUNNING, STAYING } phase;
    bool to_group; // the last signal has reached the job's process group
    bool has_timer;
    timer_t timer;
} guard;

// The list ends with 0. Unlike loop_signals(), this includes signals that are ignored.
static sigset_t signal_set(const int *numbers) {
    sigset_t set;
    (void)sigemptyset(&set);
    for (; *numbers; numbers++) (void)sigaddset(&set, *numbers);
    return set;
}

static void send_message(pid_t process, int value) {
    (void)sigqueue(process, MESSAGE, (union sigval){.sival_int = value});
}

static void adopt_orphans(pid_t parent) {
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)prctl(PR_SET_PDEATHSIG, MESSAGE);
    if (getppid() != parent) _exit(EXIT_SYSTEM);
}

// Reaps all children that have ended. True: `child` was among them.
static bool reap(pid_t child, int *status) {
    for (pid_t ended; (ended = waitpid(-1, status, WNOHANG)) > 0;)
        if (ended == child) return true;
    return false;
}

// ---------------------------------------------------------------- descriptors

static void replace_by_null(int fd) {
    int null = open("/dev/null", O_RDWR);
    if (null < 0) (void)close(fd);
    if (null < 0 || null == fd) return;
    (void)dup2(null, fd);
    (void)close(null);
}

// A reader of a pipe waits until all processes have closed it. Our own descriptors have FD_CLOEXEC.
static void close_inherited(void) {
    if (fcntl(STDIN_FILENO, F_GETFD) == 0) replace_by_null(STDIN_FILENO);
    if (fcntl(STDOUT_FILENO, F_GETFD) == 0) replace_by_null(STDOUT_FILENO);
    DIR *open_ones = opendir("/proc/self/fd");
    for (const struct dirent *entry; open_ones && (entry = readdir(open_ones));) {
        int fd = atoi(entry->d_name);
        if (fd > STDERR_FILENO && fcntl(fd, F_GETFD) == 0) (void)close(fd);
    }
    if (open_ones) (void)closedir(open_ones);
}

static void let_go_of_the_rest(void) {
    if (fcntl(STDERR_FILENO, F_GETFD) == 0) replace_by_null(STDERR_FILENO);
    (void)!chdir("/");
}

// ---------------------------------------------------------------- the guard

static int read_signal(const struct signalfd_siginfo *info) {
    bool message = info->ssi_signo == (uint32_t)MESSAGE;
    guard.to_group = message && (info->ssi_int & TO_GROUP) != 0;
    if (!message) return (int)info->ssi_signo;
    // While the guard waits, it is in the group itself.
    if (guard.phase == STAYING || (guard.phase == WAITING && guard.to_group)) return 0;
    return info->ssi_int == 0 ? SIGKILL : info->ssi_int & ~TO_GROUP;
}

bool guard_loop_begin(struct loop *loop, conclave_t *handle) {
    sigset_t set = guard.passed_on;
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, MESSAGE);
    if (!loop_begin_with(loop, handle, &set)) return false;
    loop->read_signal = read_signal;
    return true;
}

static void leave_the_job(void) {
    (void)setsid();
    guard.phase = RUNNING;
}

int guard_start_command(char **words, pid_t *process) {
    guard.job = job_of_this_process();
    guard.session = getsid(0);
    int error = command_start(words, &guard.mask, leave_the_job, process);
    close_inherited();
    return error;
}

void guard_pass_on(int number, pid_t command) {
    bool all = guard.phase == STAYING || getsid(command) != guard.session;
    enum descendants_reach reach = all              ? REACH_ALL
                                   : guard.to_group ? REACH_OTHER_GROUPS
                                                    : REACH_SESSION;
    if (!descendants_signal(number, reach, &guard.job) && command && !guard.to_group)
        (void)kill(command, number);
}

void guard_wake_at(uint64_t time_ms) {
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
    if (!guard.has_timer) guard.has_timer = timer_create(CLOCK_BOOTTIME, &event, &guard.timer) == 0;
    struct itimerspec time = {
        .it_value = {(time_t)(time_ms / 1000), (long)(time_ms % 1000) * 1000000}};
    if (guard.has_timer) (void)timer_settime(guard.timer, TIMER_ABSTIME, &time, NULL);
}

bool guard_can_stay(void) {
    return guard.conclave != 1;
}

void guard_let_return(int exit_status) {
    let_go_of_the_rest();
    output_manner.syslog = true;
    guard.phase = STAYING;
    send_message(guard.conclave, exit_status);
}

static _Noreturn void be_guard(pid_t reaper, int (*work)(void *context), void *context) {
    sigset_t set = signal_set((const int[]){SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, 0});
    (void)sigprocmask(SIG_UNBLOCK, &set, NULL); // a job that is stopped must not get the lock
    (void)prctl(PR_SET_NAME, "conclave-guard");
    adopt_orphans(reaper);
    _exit(work(context));
}

// ---------------------------------------------------------------- the reaper

// ps and pkill read the command line from the memory of the arguments.
static void rename_process(void) {
    char part[4096];
    size_t length = 0;
    int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    for (ssize_t got; fd >= 0 && (got = read(fd, part, sizeof part)) > 0;) length += (size_t)got;
    if (fd >= 0) (void)close(fd);
    (void)prctl(PR_SET_NAME, REAPER_NAME);
    char *end = program_invocation_name + length;
    if (length < sizeof REAPER_NAME || (environ[0] && environ[0] != end))
        return; // not the usual layout
    memset(program_invocation_name, 0, length);
    memcpy(program_invocation_name, REAPER_NAME, sizeof REAPER_NAME);
}

static bool take_pending(int number) {
    sigset_t set;
    (void)sigemptyset(&set);
    return sigaddset(&set, number) == 0 &&
           sigtimedwait(&set, NULL, &(struct timespec){0}) == number;
}

static _Noreturn void be_reaper(int (*work)(void *context), void *context) {
    sigset_t set;
    (void)sigfillset(&set);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    adopt_orphans(guard.conclave);
    pid_t reaper = getpid(), child = fork();
    if (child == 0) be_guard(reaper, work, context);
    if (child < 0) {
        output_error("system", "Cannot start a process: %s.", strerror(errno));
        _exit(EXIT_SYSTEM);
    }
    rename_process();
    close_inherited();
    let_go_of_the_rest();
    set = signal_set((const int[]){SIGCHLD, MESSAGE, 0});
    int status;
    for (siginfo_t info; !reap(child, &status);) {
        if (sigwaitinfo(&set, &info) != MESSAGE) continue;
        int number = info.si_code == SI_QUEUE ? info.si_int : 0;
        send_message(child, number | (take_pending(number) ? TO_GROUP : 0));
    }
    (void)descendants_kill();
    if (WIFSIGNALED(status)) (void)raise(SIGKILL);
    _exit(WEXITSTATUS(status));
}

// ---------------------------------------------------------------- conclave

// A shell ends a script after Ctrl-C only if the current program has died of it.
static void die_of_interrupt(void) {
    sigset_t set = signal_set((const int[]){SIGINT, 0});
    (void)signal(SIGINT, SIG_DFL);
    (void)raise(SIGINT);
    (void)sigprocmask(SIG_UNBLOCK, &set, NULL);
}

static int wait_for_command(pid_t reaper, const sigset_t *set) {
    bool typed = false, interrupted = false;
    int exit_status, status;
    for (siginfo_t info;;) {
        int came = sigwaitinfo(set, &info);
        if (came == SIGCHLD && reap(reaper, &status)) {
            exit_status = WIFSIGNALED(status) ? GUARD_KILLED : WEXITSTATUS(status);
            break;
        }
        if (came == MESSAGE && info.si_code == SI_QUEUE) {
            exit_status = info.si_int;
            break;
        }
        if (came > 0 && sigismember(&guard.passed_on, came)) send_message(reaper, came);
        interrupted |= came == SIGINT;
        typed |= came == SIGINT && info.si_code == SI_KERNEL;
    }
    if (typed || (interrupted && exit_status == EXIT_SIGNAL_BASE + SIGINT)) die_of_interrupt();
    return exit_status;
}

int guard_run(int (*work)(void *context), void *context) {
    guard.passed_on =
        loop_signals((const int[]){SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, 0});
    guard.conclave = getpid();
    sigset_t set = guard.passed_on;
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, MESSAGE);
    (void)signal(SIGCHLD, SIG_DFL); // ignoring it would lose exit statuses
    (void)sigprocmask(SIG_BLOCK, &set, &guard.mask);
    (void)fflush(stdout);
    pid_t reaper = fork();
    if (reaper == 0) be_reaper(work, context);
    if (reaper > 0) return wait_for_command(reaper, &set);
    output_error("system", "Cannot start a process: %s.", strerror(errno));
    return EXIT_SYSTEM;
}
