// Holds locks or a leadership (the *names*) under a lease, for `conclave lock` and `elect`. With a
// command, a separate process holds them: the *guard*. See hold.h.
#include <sys/mman.h>

#include "guard.h"
#include "hold_internal.h"

#define TTL_MS          5000u
#define DETACHED_TTL_MS (3600u * 1000u)
#define NO_SUCH_LEASE   UINT64_MAX // every identity may ask about it

const char hold_help[] =
    "CMD gets the fencing token in the environment variable CONCLAVE_TOKEN. The token rises with "
    "every grant. Send it with every write, and let the resource refuse tokens that are lower than "
    "the highest it has seen. CMD also gets CONCLAVE_LOCK or CONCLAVE_ELECTION (the name), "
    "CONCLAVE_LEASE and CONCLAVE_ENDPOINTS.\n"
    "\n"
    "conclave returns when CMD ends. If CMD has left processes running, a guard process keeps the "
    "lock or leadership until the last of them has ended, unless you give --close. The terminal, "
    "Ctrl-C and Ctrl-Z work as "
    "with flock(1): a stopped job keeps its lock. conclave passes SIGINT, SIGTERM, SIGHUP, "
    "SIGQUIT, SIGUSR1 and SIGUSR2 on to CMD and its processes. If conclave is killed, they are "
    "killed too.\n"
    "\n"
    "The guard renews the lease every third of its TTL. If that fails, it stops all these "
    "processes before the cluster can give the lock or leadership to another client: it sends "
    "SIGTERM first, "
    "and SIGKILL at the end of the grace time (--grace). If the cluster reports that the lease or "
    "lock is already lost, it sends SIGKILL at once. It cannot stop processes of another user: run "
    "`sudo conclave ... -- CMD`, not `conclave ... -- sudo CMD`.\n"
    "\n"
    "Without CMD, conclave prints the token and holds the lock or leadership until SIGINT, SIGTERM "
    "or SIGHUP. The exit status is then 0.\n"
    "\n"
    "conclave also waits for a cluster that does not answer yet. --try, --wait or --timeout limits "
    "that.";

int hold_exit(const struct hold *hold, int status) {
    bool ours = status != EXIT_DONE && status < EXIT_NOT_RUN;
    return ours ? status + (int)hold->exit_base : status;
}

// ---------------------------------------------------------------- command line

static bool options_fit(struct hold *hold) {
    if (hold->tries && hold->wait_ms != CONCLAVE_WAIT_FOREVER)
        return usage_refuse("--try and --wait cannot be combined: --try does not wait.");
    if (hold->detach && hold->command)
        return usage_refuse("--detach and a command cannot be combined: run the command in a "
                            "later step, or leave out --detach.");
    if (hold->detach && hold->revokes)
        return usage_refuse("--detach and --revoke-on-exit cannot be combined: with --detach, "
                            "the lease must outlive conclave.");
    if (hold->revokes && getpid() == 1)
        return usage_refuse("--revoke-on-exit cannot work in process 1, whose end kills all "
                            "others: give the container an init process that outlives conclave.");
    if (hold->leaves_processes && !hold->command)
        return usage_refuse("--close needs a command: add -- CMD, or leave out --close.");
    if (hold->note && strlen(hold->note) > CONCLAVE_NOTE_MAX)
        return usage_refuse("--note is too long: use at most %d bytes.", CONCLAVE_NOTE_MAX);
    if (hold->tries) hold->wait_ms = 0;
    if (hold->ttl_ms == 0) hold->ttl_ms = hold->detach ? DETACHED_TTL_MS : TTL_MS;
    if (hold->grace_ms == 0) hold->grace_ms = hold->ttl_ms / 4;
    if (hold->grace_ms > hold->ttl_ms / 2)
        return usage_refuse("--grace is more than half of --ttl, which leaves too little time to "
                            "renew the lease: lower --grace, or raise --ttl.");
    return true;
}

int hold_read(struct hold *hold, struct args *args, struct words *words) {
    int ends = cli_read(hold->cli, args, hold, words);
    if (ends >= 0) return hold_exit(hold, ends);
    hold->command = words->command;
    return options_fit(hold) ? -1 : hold_exit(hold, EXIT_USAGE);
}

// ---------------------------------------------------------------- releasing

// With a lock-delay, the end of a lease counts as a loss and keeps others out. So release the grant
// first, unless conclave was killed: then writes of the command may still be on their way.
static void release_all(struct hold *hold, uint64_t until_ms, int *end_signal) {
    if (hold->delay_ms == 0 || hold->grant.id == 0 || hold->end_signal == SIGKILL) return;
    hold->getting = (struct outcome){0};
    enum conclave_status started =
        conclave_grant_release_start(&hold->grant, outcome_told, &hold->getting);
    (void)outcome_wait(&hold->getting, &hold->loop, started, until_ms, end_signal);
}

enum conclave_status hold_close_lease(struct hold *hold, uint64_t wait_limit_ms) {
    if (hold->lease == 0) return CONCLAVE_OK;
    int second = 0; // another signal ends the wait, unless it was meant for the command
    int *end_signal = hold->command ? NULL : &second;
    release_all(hold, loop_now_ms() + wait_limit_ms, end_signal);
    hold->closing = (struct outcome){0};
    enum conclave_status started =
        conclave_lease_close_start(hold->cli->handle, hold->lease, outcome_told, &hold->closing);
    enum conclave_status status = outcome_wait(&hold->closing, &hold->loop, started,
                                               loop_now_ms() + wait_limit_ms, end_signal);
    bool silent = status == CONCLAVE_UNKNOWN || status == CONCLAVE_TIMEOUT;
    bool unsure = silent || status == CONCLAVE_CLOSED;
    char ttl[DURATION_BYTES];
    if (unsure && hold->token != 0)
        output_error(
            "unknown",
            "%s: The cluster did not confirm the release. Others can get it after at most %s.",
            hold->what, duration_text(hold->ttl_ms, ttl));
    if (unsure && hold->token == 0)
        output_error("unknown",
                     "%s: Stopped waiting, but the cluster did not confirm that. If it was granted "
                     "meanwhile, others can get it after at most %s.",
                     hold->what, duration_text(hold->ttl_ms, ttl));
    hold->lease = 0;
    return status;
}

// If there are several names, the one that was not free.
static const char *name_not_free(const struct hold *hold) {
    uint64_t place = hold->getting.result.count;
    return hold->names[hold->name_count > 1 && place < (uint64_t)hold->name_count ? place : 0];
}

static int report_refusal(struct hold *hold, enum conclave_status status) {
    int exit_status = (int)exit_status_of(status);
    const char *name = name_not_free(hold);
    if (!hold->end_signal && status == CONCLAVE_WOULD_BLOCK && hold->token == 0) {
        output_error("would_block",
                     "%s '%s' is free, but reserved for a client that waits for several locks, or "
                     "closed after a restore. To wait for it, leave out --try.",
                     hold->kind, name);
    } else if (!hold->end_signal && status == CONCLAVE_WOULD_BLOCK) {
        output_error("would_block",
                     "%s '%s' is held by another client, with token %ju. To see the holder: "
                     "conclave %s '%s'. To wait for it, leave out --try.",
                     hold->kind, name, (uintmax_t)hold->token, hold->holder_subcommand, name);
    } else if (!hold->end_signal && status == CONCLAVE_MISMATCH) {
        output_error("mismatch",
                     "%s '%s' is in use with another %s, so nothing was changed. To see it: "
                     "conclave %s '%s'.",
                     hold->kind, name, hold->settings, hold->settings_subcommand, name);
    } else if (!hold->end_signal && status == CONCLAVE_WAIT_TIMEOUT) {
        char wait[DURATION_BYTES], advice[HOLD_ADVICE_BYTES];
        const char *problem = conclave_problem(hold->cli->handle);
        if (problem) {
            output_error("wait_timeout", "%s was not granted within %s. %s", hold->what,
                         duration_text(hold->wait_ms, wait), problem);
        } else {
            output_error("wait_timeout", "%s '%s' was not granted within %s. %s", hold->kind, name,
                         duration_text(hold->wait_ms, wait), hold_advice(hold, name, advice));
        }
    } else if (!hold->end_signal) {
        hold->cli->failure = hold->getting.failure; // a renewal may have been answered since
        exit_status = (int)cli_failed(hold->cli, hold->what, status);
    }
    (void)hold_close_lease(hold, GIVE_UP_MS);
    return hold->end_signal ? EXIT_SIGNAL_BASE + hold->end_signal : hold_exit(hold, exit_status);
}

static const char *loss_text(enum conclave_status reason) {
    switch (reason) {
    case CONCLAVE_UNKNOWN:
        return "The lease could not be renewed in time: check that the nodes run and can be "
               "reached, or use a longer --ttl.";
    case CONCLAVE_FORCED:
        return "It was released by force, or by another client with its token.";
    case CONCLAVE_STALE_TOKEN:
        return "Its token is no longer valid: the cluster was restored from a backup or set up "
               "again, or another client has taken it away.";
    case CONCLAVE_TIMEOUT:
        return "The nodes belong to another cluster now.";
    case CONCLAVE_PREEMPTED:
        return "A candidate with a higher priority leads now.";
    case CONCLAVE_NO_LEASE:
    case CONCLAVE_LEASE_EXPIRED:
        return "Its lease was revoked, or expired while this machine was paused, or the cluster "
               "was restored without it.";
    default:
        return conclave_status_sentence(reason);
    }
}

// NULL: the credentials are not the reason why a renewal has failed.
static const char *problem_of_credentials(const struct hold *hold) {
    const char *problem = conclave_problem(hold->cli->handle);
    return problem && (strstr(problem, "credentials") || strstr(problem, "handshake")) ? problem
                                                                                       : NULL;
}

int hold_report_loss(struct hold *hold, const char *then, enum conclave_status reason) {
    // In these cases the lease can still be valid, and may hold more.
    if (reason == CONCLAVE_FORCED || reason == CONCLAVE_PREEMPTED)
        (void)hold_close_lease(hold, GIVE_UP_MS);
    // A lease that is gone explains the stale token. A renewal could have told that first.
    if (reason == CONCLAVE_STALE_TOKEN && hold_close_lease(hold, GIVE_UP_MS) == CONCLAVE_NO_LEASE)
        reason = CONCLAVE_NO_LEASE;
    const char *problem = reason == CONCLAVE_UNKNOWN ? problem_of_credentials(hold) : NULL;
    output_error("lost", "%s was lost %s. %s%s", hold->what, then,
                 problem ? "The lease could not be renewed. " : loss_text(reason),
                 problem ? problem : "");
    return hold_exit(hold, EXIT_LOST);
}

// ---------------------------------------------------------------- while it is held

static bool print_held(const struct hold *hold) {
    static const struct column columns[] = {
        {"token", "TOKEN", COLUMN_NUMBER, true}, {"lease", "LEASE", COLUMN_NUMBER, false},
        {"ttl_ms", "TTL", COLUMN_MS, false},     {"name", "NAME", COLUMN_TEXT, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    if (hold->detach && output_manner.format == OUTPUT_SIMPLE) { // only the token, for $( )
        (void)printf("%ju\n", (uintmax_t)hold->token);
        return output_flush();
    }
    struct records records;
    records_begin(&records, columns);
    for (int i = 0; i < hold->name_count; i++) {
        struct cell *cells = records_add(&records);
        cell_number(&cells[0], hold->token);
        cell_number(&cells[1], hold->lease);
        cell_number(&cells[2], hold->ttl_ms);
        cell_text(&cells[3], hold->names[i]);
    }
    output_manner.one_line = true; // the reader cannot wait for the end of the output
    cli_print(&records, NULL, NULL);
    return output_flush();
}

static int hold_until_signal(struct hold *hold) {
    hold->end_signal = loop_await_output(&hold->loop, STDOUT_FILENO, &hold->lost);
    // A program that waits for the token would wait forever.
    if (!hold->lost && !hold->end_signal && !print_held(hold)) {
        (void)hold_close_lease(hold, hold->ttl_ms);
        return hold_exit(hold, EXIT_SYSTEM);
    }
    while (!hold->lost && !hold->end_signal) {
        int came = hold_wait(hold, UINT64_MAX);
        if (came != SIGCHLD) hold->end_signal = came;
    }
    if (hold->lost)
        return hold_report_loss(hold, "while it was held: stop the work that it protects",
                                hold->lost_reason);
    enum conclave_status status = hold_close_lease(hold, hold->ttl_ms);
    if (status == CONCLAVE_NO_LEASE || status == CONCLAVE_LEASE_EXPIRED) {
        return hold_report_loss(hold, "while it was held: stop the work that it protects", status);
    }
    return EXIT_DONE;
}

// Nobody renews the lease afterwards, so it gets its whole TTL once more.
static int detach(struct hold *hold) {
    hold->end_signal = loop_await_output(&hold->loop, STDOUT_FILENO, &hold->lost);
    if (hold->end_signal) return report_refusal(hold, CONCLAVE_CLOSED);
    if (hold->lost) return hold_report_loss(hold, "before its token was read", hold->lost_reason);
    hold->closing = (struct outcome){0};
    enum conclave_status started = conclave_lease_keepalive_start(hold->cli->handle, hold->lease,
                                                                  outcome_told, &hold->closing);
    enum conclave_status status =
        outcome_wait(&hold->closing, &hold->loop, started, UINT64_MAX, &hold->end_signal);
    if (status != CONCLAVE_OK || hold->end_signal) return report_refusal(hold, status);
    if (print_held(hold)) return EXIT_DONE;
    (void)hold_close_lease(hold, GIVE_UP_MS);
    return hold_exit(hold, EXIT_SYSTEM);
}

static int get_and_hold(struct hold *hold) {
    if (!(hold->command ? guard_loop_begin : loop_begin)(&hold->loop, hold->cli->handle))
        return hold_exit(hold, EXIT_SYSTEM);
    enum conclave_status status = hold_acquire(hold);
    if (status != CONCLAVE_OK || hold->end_signal) return report_refusal(hold, status);
    hold_watch_begin(hold);
    return hold->command  ? hold_run_command(hold)
           : hold->detach ? detach(hold)
                          : hold_until_signal(hold);
}

static int open_and_hold(void *context) {
    struct hold *hold = context;
    enum exit_status opened = hold_open_handle(hold);
    int exit_status = opened == EXIT_DONE ? get_and_hold(hold) : hold_exit(hold, (int)opened);
    cli_close(hold->cli); // here, because open operations still use `hold`
    network_end(&hold->cli->network);
    return exit_status;
}

// "Lock 'a'", "Lock 'a', 'b'"
static void describe_names(struct hold *hold) {
    size_t room = sizeof hold->what;
    int used = snprintf(hold->what, room, "%s", hold->kind);
    for (int i = 0; i < hold->name_count && (size_t)used < room; i++) {
        used += snprintf(hold->what + used, room - (size_t)used, "%s '%s'", i ? "," : "",
                         hold->names[i]);
    }
}

static void warn_still_held(void *context, pid_t guard) {
    const struct hold *hold = context;
    output_error("held",
                 "%s stays held, because the command has left processes running. To end them: kill "
                 "%d. If they do not need it, run the command with --close.",
                 hold->what, (int)guard);
}

// The library's revoker would not know all processes of the command, but the reaper does. Its
// handle has a socket, because a DPDK port ends with the guard.
static enum exit_status prepare_reaper(struct hold *hold) {
    char error[CONCLAVE_ERROR_BYTES];
    const struct conclave_options options = {.endpoints = cli_endpoints(hold->cli),
                                             .name = hold->names[0],
                                             .timeout_ms = cli_timeout_ms(hold->cli, GIVE_UP_MS),
                                             .credentials = hold->cli->network.credentials};
    hold->guarded = mmap(NULL, sizeof *hold->guarded, PROT_READ | PROT_WRITE,
                         MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (hold->guarded == MAP_FAILED) output_no_memory();
    enum conclave_status status = conclave_open(&options, &hold->spare, error);
    if (status != CONCLAVE_OK)
        return fail_with(exit_status_of(status), conclave_status_name(status), "%s", error);
    if (!hold->cli->network.options.eal ||
        conclave_lease_ttl(hold->spare, NO_SUCH_LEASE, NULL, NULL) != CONCLAVE_TIMEOUT)
        return EXIT_DONE;
    return fail_with(EXIT_UNREACHABLE, "timeout",
                     "No node answers through the kernel's network, which --revoke-on-exit needs: "
                     "add a route, or leave the option out.");
}

// The first question tells the handle which cluster it has. In another one, the id is not ours.
static void revoke_for_guard(void *context) {
    const struct hold *hold = context;
    uint64_t lease = hold->guarded ? hold->guarded->lease : 0;
    if (lease != 0 && conclave_lease_ttl(hold->spare, lease, NULL, NULL) == CONCLAVE_OK &&
        conclave_cluster(hold->spare) == hold->guarded->cluster)
        (void)conclave_lease_revoke(hold->spare, lease);
    conclave_close(hold->spare);
}

static int run_guarded(struct hold *hold) {
    const struct guard_calls calls = {open_and_hold, warn_still_held, revoke_for_guard, hold};
    enum exit_status prepared = hold->revokes ? prepare_reaper(hold) : EXIT_DONE;
    int exit_status = prepared == EXIT_DONE ? guard_run(&calls) : hold_exit(hold, (int)prepared);
    conclave_close(hold->spare);
    return exit_status;
}

int hold_run(struct hold *hold) {
    describe_names(hold);
    hold->process = hold->detach ? getppid() : getpid();
    hold->began_ms = loop_now_ms();
    if (hold->wait_ms != 0 && hold->wait_ms != CONCLAVE_WAIT_FOREVER)
        network_await_names(cli_endpoints(hold->cli), hold->began_ms + hold->wait_ms);
    int exit_status = hold->command ? run_guarded(hold) : open_and_hold(hold);
    if (exit_status != GUARD_KILLED) return exit_status;
    output_error(
        "lost",
        "%s was lost, because a process that guards it was killed. The command was stopped.",
        hold->what);
    return hold_exit(hold, EXIT_LOST);
}
