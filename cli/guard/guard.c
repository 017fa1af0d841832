// Runs conclave -> *reaper* (kills everything if the guard dies) -> *guard* (holds the lease) ->
// command; see guard.h. The first three talk through one real-time signal. The kernel delivers it
// after all standard signals that are pending. Its value is
//
//   a signal              conclave has got it                  conclave -> reaper -> guard
//   a signal | OF_REAPER  the reaper has got it                reaper -> guard
//   a signal | FLUSH      see relay.h                          guard -> conclave -> reaper -> guard
//   0                     the parent has died                  reaper -> guard, or from the kernel
//   an exit status        conclave returns, the guard stays    guard -> conclave
//   LEAVE                 the remaining processes may run on   guard -> reaper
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

#include "decisions.h"
#include "descendants.h"
#include "relay.h"

#define MESSAGE     SIGRTMIN
#define REAPER_NAME "lock-reaper"

static struct {
    sigset_t passed_on; // the signals that conclave passes on
    sigset_t awaited;   // these, SIGCHLD and MESSAGE
    sigset_t mask;      // that conclave was started with
    pid_t conclave, reaper;
    pid_t session;
    struct posix_job job;
    enum guard_phase phase;
    struct relay relay;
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

static void adopt_orphans(pid_t parent) { // and get MESSAGE when `parent` dies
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

static void drop_stderr_and_cwd(void) { // so that no pipe or mount stays busy
    if (fcntl(STDERR_FILENO, F_GETFD) == 0) replace_by_null(STDERR_FILENO);
    (void)!chdir("/");
}

// ---------------------------------------------------------------- the guard

static int read_signal(const struct signalfd_siginfo *info) { // 0: ignored, or kept by the relay
    bool message = info->ssi_signo == (uint32_t)MESSAGE;
    struct guard_signal came =
        guard_classify_signal(guard.phase, message, message ? info->ssi_int : (int)info->ssi_signo);
    if (!came.source) return came.number;
    if (!message && !ancestors_include(info->ssi_pid)) came.source = RELAY_STRANGER;
    relay_note(&guard.relay, came.number, came.source, loop_now_ms());
    return 0;
}

bool guard_loop_begin(struct loop *loop, conclave_t *handle) {
    if (!loop_begin_with(loop, handle, &guard.awaited)) return false;
    loop->read_signal = read_signal;
    return true;
}

static void leave_the_job(void) { // so that signals to the job no longer reach the guard
    sigset_t pending;
    (void)setsid();
    guard.phase = GUARD_RUNNING;
    (void)sigpending(&pending);
    for (int number = 1; number < RELAY_SIGNALS; number++)
        if (sigismember(&pending, number) && sigismember(&guard.passed_on, number))
            relay_note(&guard.relay, number, RELAY_EARLY, loop_now_ms());
}

int guard_start_command(char **words, pid_t *process) {
    guard.job = job_of_this_process();
    guard.session = getsid(0);
    int error = command_start(words, &guard.mask, leave_the_job, process);
    close_inherited();
    return error;
}

uint64_t guard_flush_signals(void) {
    uint64_t next_ms;
    for (int number; (number = relay_next_flush(&guard.relay, loop_now_ms(), &next_ms));)
        send_message(guard.phase == GUARD_STAYING ? guard.reaper : guard.conclave,
                     number | MESSAGE_FLUSH);
    return next_ms;
}

bool guard_has_signals(void) {
    return !relay_is_idle(&guard.relay);
}

void guard_pass_on(int number, pid_t command) {
    enum relay_missed_by missed_by = relay_decide(&guard.relay, number);
    if (missed_by == RELAY_NOBODY) return;
    enum descendants_reach reach =
        guard_reach(guard.phase, missed_by, command && getsid(command) != guard.session);
    if (!descendants_signal(number, reach, &guard.job) && command && missed_by == RELAY_EVERYBODY)
        (void)kill(command, number);
}

void guard_wake_at(uint64_t time_ms, uint64_t latest_ms) {
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
    if (!guard.has_timer) guard.has_timer = timer_create(CLOCK_BOOTTIME, &event, &guard.timer) == 0;
    uint64_t now_ms = loop_now_ms(), ms = time_ms > now_ms ? time_ms - now_ms : 0;
    uint64_t safe_ms = loop_safe_wait_ms(latest_ms);
    if (ms > safe_ms) ms = safe_ms;
    // A time of 0 would stop the timer.
    struct itimerspec time = {.it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000 + 1}};
    if (guard.has_timer) (void)timer_settime(guard.timer, 0, &time, NULL);
}

bool guard_can_stay(void) {
    return guard.conclave != 1;
}

void guard_let_return(int exit_status) {
    drop_stderr_and_cwd();
    output_manner.syslog = true;
    guard.phase = GUARD_STAYING;
    send_message(guard.conclave, exit_status);
}

void guard_leave_processes(void) {
    send_message(guard.reaper, MESSAGE_LEAVE);
}

static _Noreturn void guard_main(const struct guard_calls *calls) {
    sigset_t set = signal_set((const int[]){SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, 0});
    (void)sigprocmask(SIG_UNBLOCK, &set, NULL); // a job that is stopped must not get the lock
    (void)prctl(PR_SET_NAME, "conclave-guard");
    adopt_orphans(guard.reaper);
    _exit(calls->work(calls->context));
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

static bool is_leave_message(const siginfo_t *info) {
    return info->si_signo == MESSAGE && info->si_code == SI_QUEUE && info->si_int == MESSAGE_LEAVE;
}

// Passes on signals and messages until the guard has ended. True: it has sent MESSAGE_LEAVE.
static bool relay_to_guard(pid_t child, int *status) {
    siginfo_t info;
    bool leaves = false;
    while (!reap(child, status)) {
        int came = sigwaitinfo(&guard.awaited, &info);
        if (came <= 0 || came == SIGCHLD) continue;
        if (is_leave_message(&info))
            leaves = true;
        else if (came == MESSAGE)
            send_message(child, info.si_code == SI_QUEUE ? info.si_int : 0);
        else
            send_message(child, came | MESSAGE_OF_REAPER);
    }
    while (sigtimedwait(&guard.awaited, &info, &(struct timespec){0}) > 0)
        leaves |= is_leave_message(&info);
    return leaves;
}

static _Noreturn void reaper_main(const struct guard_calls *calls) {
    sigset_t set;
    (void)sigfillset(&set);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    adopt_orphans(guard.conclave);
    guard.reaper = getpid();
    pid_t child = fork();
    if (child == 0) guard_main(calls);
    if (child < 0) {
        output_error("system", "Cannot start a process: %s.", strerror(errno));
        _exit(EXIT_SYSTEM);
    }
    rename_process();
    close_inherited();
    drop_stderr_and_cwd();
    int status;
    bool none_left = !relay_to_guard(child, &status) && descendants_kill();
    if (none_left && WIFSIGNALED(status)) calls->killed(calls->context);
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

static int wait_for_command(pid_t reaper, const struct guard_calls *calls) {
    bool typed = false, interrupted = false;
    int exit_status, status;
    for (siginfo_t info;;) {
        int came = sigwaitinfo(&guard.awaited, &info);
        if (came == SIGCHLD && reap(reaper, &status)) {
            exit_status = WIFSIGNALED(status) ? GUARD_KILLED : WEXITSTATUS(status);
            break;
        }
        bool message = came == MESSAGE && info.si_code == SI_QUEUE;
        if (message && info.si_int & MESSAGE_FLUSH) {
            send_message(reaper, info.si_int);
        } else if (message) {
            exit_status = info.si_int;
            (void)signal(SIGPIPE,
                         SIG_IGN); // a message that nobody reads must not change the status
            calls->stays(calls->context, info.si_pid);
            break;
        }
        if (came > 0 && sigismember(&guard.passed_on, came)) send_message(reaper, came);
        interrupted |= came == SIGINT;
        typed |= came == SIGINT && info.si_code == SI_KERNEL;
    }
    if (typed || (interrupted && exit_status == EXIT_SIGNAL_BASE + SIGINT)) die_of_interrupt();
    return exit_status;
}

int guard_run(const struct guard_calls *calls) {
    guard.passed_on =
        loop_signals((const int[]){SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, 0});
    guard.conclave = getpid();
    guard.awaited = guard.passed_on;
    (void)sigaddset(&guard.awaited, SIGCHLD);
    (void)sigaddset(&guard.awaited, MESSAGE);
    (void)signal(SIGCHLD, SIG_DFL); // ignoring it would lose exit statuses
    (void)sigprocmask(SIG_BLOCK, &guard.awaited, &guard.mask);
    (void)fflush(stdout);
    pid_t reaper = fork();
    if (reaper == 0) reaper_main(calls);
    if (reaper > 0) return wait_for_command(reaper, calls);
    return fail_with(EXIT_SYSTEM, "system", "Cannot start a process: %s.", strerror(errno));
}
