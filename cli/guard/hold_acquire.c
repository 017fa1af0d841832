// Waits for the cluster, opens a lease, and waits for the locks or the leadership (the *names*).

#include "hold_internal.h"

#define WAIT_NOTE_MS 1000u
#define ADVICE_MS    200u
#define ANSWER_MS    1000u // a cluster that works gets this long to answer, even with a shorter --wait

void hold_note_loss(struct hold *hold, enum conclave_status reason) {
    if (!hold->lost) hold->lost_reason = reason;
    hold->lost = true;
}

static struct { // an answer may come late
    struct outcome outcome;
    uint32_t closed_ms;
} asked;

static void on_node_status(void *context, const struct conclave_result *result) {
    if (!result->health || strcmp(result->node->role, "leader") != 0) return; // others don't know
    asked.closed_ms = result->health->closed_ms;
    outcome_told(&asked.outcome, result);
}

const char *hold_advice(struct hold *hold, const char *name, char text[HOLD_ADVICE_BYTES]) {
    memset(&asked, 0, sizeof asked);
    uint32_t count = 0;
    while (conclave_node_status_start(hold->cli->handle, count, on_node_status, NULL) ==
           CONCLAVE_OK)
        count++;
    if (count > 0)
        (void)outcome_wait(&asked.outcome, &hold->loop, CONCLAVE_OK, loop_now_ms() + ADVICE_MS,
                           &hold->end_signal);
    if (asked.closed_ms != 0)
        (void)snprintf(text, HOLD_ADVICE_BYTES,
                       "All locks are closed after a restore, for another %u s.",
                       (asked.closed_ms + 999) / 1000);
    else
        (void)snprintf(text, HOLD_ADVICE_BYTES, "To see the holder: conclave %s '%s'.",
                       hold->holder_subcommand, name);
    return text;
}

// A handle is closed only at the end, or before the next attempt, which that must not spoil.
static void on_lost(void *context, uint64_t lease, enum conclave_status reason) {
    if (reason != CONCLAVE_CLOSED) hold_note_loss(context, reason);
}

static void on_taken(void *context, const char *name, uint64_t token, enum conclave_status reason) {
    hold_note_release(context, name, reason);
}

struct conclave_lease_options hold_lease_options(struct hold *hold) {
    return (struct conclave_lease_options){
        .ttl_ms = hold->ttl_ms,
        .margin_ms = hold->grace_ms,
        .delay_ms = (uint32_t)hold->delay_ms,
        .on_lost = on_lost,
        .context = hold,
        .note = hold->note,
        .program = hold->command  ? basename(hold->command[0])
                   : hold->detach ? HOLD_DETACHED
                                  : NULL,
        .process = (uint32_t)hold->process,
    };
}

static enum conclave_status open_lease(struct hold *hold, uint64_t end_ms) {
    struct conclave_lease_options keep = hold_lease_options(hold);
    uint64_t least_ms = hold->began_ms + cli_timeout_ms(hold->cli, ANSWER_MS);
    uint64_t until_ms = hold->wait_ms == 0 ? UINT64_MAX : end_ms > least_ms ? end_ms : least_ms;
    hold->lost = false;
    hold->opening = (struct outcome){0};
    enum conclave_status started =
        conclave_lease_open_start(hold->cli->handle, &keep, outcome_told, &hold->opening);
    enum conclave_status status =
        outcome_wait(&hold->opening, &hold->loop, started, until_ms, &hold->end_signal);
    hold->lease = status == CONCLAVE_OK ? hold->opening.result.lease : 0;
    if (hold->guarded)
        *hold->guarded = (struct guarded_lease){conclave_cluster(hold->cli->handle), hold->lease};
    // A lease that we have heard of too late, or not at all, holds nothing and expires.
    return status == CONCLAVE_LEASE_EXPIRED || status == CONCLAVE_UNKNOWN ? CONCLAVE_TIMEOUT
                                                                          : status;
}

static enum conclave_status start_acquire(struct hold *hold, uint64_t wait_ms) {
    struct conclave_grant_options options = hold->wanted;
    options.lease = hold->lease;
    options.wait_ms = wait_ms;
    options.more_names = (const char *const *)hold->names + 1;
    options.more_count = (uint32_t)hold->name_count - 1;
    hold->getting = (struct outcome){0};
    return conclave_grant_acquire_start(hold->cli->handle, hold->names[0], &options, outcome_told,
                                        &hold->getting);
}

static enum conclave_status acquire_names(struct hold *hold, uint64_t end_ms) {
    enum conclave_status ready = hold->prepare ? hold->prepare(hold, end_ms) : CONCLAVE_OK;
    if (ready != CONCLAVE_OK || hold->end_signal) return ready;
    uint64_t wait_ms = hold->wait_ms;
    if (end_ms != UINT64_MAX && wait_ms > 0) {
        uint64_t now_ms = loop_now_ms();
        wait_ms = end_ms > now_ms ? end_ms - now_ms : 0;
    }
    enum conclave_status started = start_acquire(hold, wait_ms);
    bool watched = wait_ms > 0 && isatty(STDERR_FILENO); // a person may wonder why nothing happens
    uint64_t note_ms = watched ? loop_now_ms() + WAIT_NOTE_MS : UINT64_MAX;
    enum conclave_status status =
        outcome_wait(&hold->getting, &hold->loop, started, note_ms, &hold->end_signal);
    if (started == CONCLAVE_OK && !hold->getting.told && !hold->end_signal) {
        char advice[HOLD_ADVICE_BYTES];
        (void)hold_advice(hold, hold->names[0], advice);
        if (loop_can_write(STDERR_FILENO))
            output_error("queued", "%s is not free yet. %s To stop waiting: Ctrl-C.", hold->what,
                         advice);
        status =
            hold->end_signal && !hold->getting.told
                ? CONCLAVE_CLOSED
                : outcome_wait(&hold->getting, &hold->loop, started, UINT64_MAX, &hold->end_signal);
    }
    hold->grant = hold->getting.result.grant;
    hold->token = hold->getting.result.token;
    // The start took the whole wait, so the request was only a try.
    return status == CONCLAVE_WOULD_BLOCK && hold->wait_ms != 0 ? CONCLAVE_WAIT_TIMEOUT : status;
}

enum exit_status hold_open_handle(struct hold *hold) {
    struct conclave_options options = {
        .name = hold->names[0], .locks = CONCLAVE_ALL_MAX, .on_taken = on_taken, .context = hold};
    options.revoke_on_exit = hold->revokes && !hold->command; // otherwise the reaper revokes
    return cli_open_with(hold->cli, options);
}

// Opens the cluster again, while nothing is held: the nodes may have new addresses, or may belong
// to a cluster that was set up again and has another id.
static void reopen_cluster(struct hold *hold) {
    conclave_t *before = hold->cli->handle;
    if (hold_open_handle(hold) != EXIT_DONE) hold->cli->handle = before;
    if (hold->cli->handle != before) conclave_close(before);
    hold->loop.handle = hold->cli->handle;
}

// A waiter that loses its lease also loses its place in the queue. It then waits again, at the end
// of the queue, until its --wait is over.
enum conclave_status hold_acquire(struct hold *hold) {
    bool forever = hold->wait_ms == CONCLAVE_WAIT_FOREVER;
    uint64_t end_ms = forever ? UINT64_MAX : hold->began_ms + hold->wait_ms;
    bool reached = false, told = false;
    for (;;) {
        enum conclave_status status = open_lease(hold, end_ms);
        bool silent = status == CONCLAVE_TIMEOUT, lost = false;
        if (status == CONCLAVE_OK && !hold->end_signal) {
            reached = true;
            status = acquire_names(hold, end_ms);
            lost = status == CONCLAVE_LEASE_EXPIRED || status == CONCLAVE_NO_LEASE;
        }
        if (lost) {
            (void)conclave_lease_forget(hold->cli->handle, hold->lease);
            hold->lease = 0;
        }
        if (hold->end_signal || hold->wait_ms == 0 || !(lost || silent)) return status;
        if (loop_now_ms() >= end_ms) return reached ? CONCLAVE_WAIT_TIMEOUT : status;
        if (!reached && forever && hold->cli->timeout_ms)
            return status; // --timeout is the only limit
        if (!reached && !told) cli_tell_waiting(hold->cli);
        told = true;
        if (silent) reopen_cluster(hold);
        if (lost) {
            output_error(
                "lost",
                "%s: The lease was lost while waiting. Waiting again, at the end of the queue.",
                hold->what);
        }
    }
}
