// The *worker* process runs the short requests of `conclave shell`. It gets each line through a
// socket: the length, and then the words, each followed by a zero. It inherits the terminal. Ctrl-C
// ends it while it runs a line, and the next line starts a new one. See shell_internal.h.
#include "shell_internal.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "subcommands.h"

static const struct subcommand *const quick[] = {
    &subcommand_holders,      &subcommand_queue,      &subcommand_check_token,
    &subcommand_leader,       &subcommand_proclaim,   &subcommand_resign,
    &subcommand_put,          &subcommand_get,        &subcommand_del,
    &subcommand_cas,          &subcommand_add,        &subcommand_raise,
    &subcommand_txn,          &subcommand_decide,     &subcommand_decided,
    &subcommand_forget,       &subcommand_lease_list, &subcommand_lease_grant,
    &subcommand_lease_revoke, &subcommand_lease_ttl,  &subcommand_locks,
    &subcommand_elections,    &subcommand_release,
};
static const struct subcommand *const pipelined[] = {&subcommand_put, &subcommand_del,
                                                     &subcommand_add, &subcommand_raise};

static bool is_one_of(const struct subcommand *const *list, size_t length, char **words,
                      int count) {
    for (size_t i = 0; i < length; i++) {
        const char *name = list[i]->name;
        size_t first = strcspn(name, " ");
        if (strlen(words[0]) != first || strncmp(words[0], name, first) != 0) continue;
        if (!name[first] || (count > 1 && strcmp(words[1], name + first + 1) == 0)) return true;
    }
    return false;
}

bool worker_can_run(char **words, int count) {
    for (int i = 1; i < count; i++) { // DPDK starts only once in a process
        if (strncmp(words[i], "--eal", strlen("--eal")) == 0) return false;
    }
    return is_one_of(quick, sizeof quick / sizeof *quick, words, count);
}

int worker_run_here(const struct cli *shell, struct kept_handles *kept, struct pipeline *pipeline,
                    char **words, int count) {
    const struct output_manner manner = output_manner; // a line can have output options of its own
    struct cli cli = {.subcommands = shell->subcommands,
                      .endpoints = shell->endpoints,
                      .timeout_ms = shell->timeout_ms,
                      .kept = kept,
                      .pipeline = pipeline};
    if (!is_one_of(pipelined, sizeof pipelined / sizeof *pipelined, words, count))
        pipeline_drain(pipeline);
    int status = cli_main(&cli, count, words);
    output_manner = manner;
    // Open new handles for the next line: the cluster may have been set up again, with another id.
    if (status == EXIT_UNSURE || status == EXIT_UNREACHABLE || (pipeline && pipeline->silent)) {
        pipeline_drain(pipeline);
        cli_close_kept(kept);
        if (pipeline) pipeline->silent = false;
    }
    return status;
}

void take_input_away(void) {
    int none = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (none < 0 || dup2(none, STDIN_FILENO) < 0) _exit(EXIT_SYSTEM);
    __fpurge(stdin);
    values_forbid_input();
}

// False: the other process has ended.
static bool read_all(int fd, void *to, size_t bytes) {
    for (size_t at = 0; at < bytes;) {
        ssize_t got = recv(fd, (char *)to + at, bytes - at, 0);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return false;
        at += (size_t)got;
    }
    return true;
}

static bool write_all(int fd, const void *from, size_t bytes) {
    for (size_t at = 0; at < bytes;) {
        ssize_t put = send(fd, (const char *)from + at, bytes - at, MSG_NOSIGNAL);
        if (put < 0 && errno == EINTR) continue;
        if (put <= 0) return false;
        at += (size_t)put;
    }
    return true;
}

// ---------------------------------------------------------------- in the worker

static int run_line(const struct cli *shell, struct kept_handles *kept, char *text,
                    uint32_t length) {
    char *words[LINE_WORDS_MAX + 1];
    int count = 0;
    for (char *word = text; word < text + length; word += strlen(word) + 1) words[count++] = word;
    words[count] = NULL;
    (void)signal(SIGINT, SIG_DFL);
    int status = worker_run_here(shell, kept, NULL, words, count);
    (void)signal(SIGINT, SIG_IGN);
    (void)fflush(stdout);
    return status;
}

static _Noreturn void work(const struct cli *shell, int socket) {
    struct kept_handles kept = {0};
    uint32_t length;
    (void)signal(SIGINT, SIG_IGN);
    while (read_all(socket, &length, sizeof length) && length > 0) {
        char *text = allocated(malloc(length));
        if (!read_all(socket, text, length)) break;
        int status = run_line(shell, &kept, text, length);
        free(text);
        if (!write_all(socket, &status, sizeof status)) break;
    }
    cli_close_kept(&kept);
    _exit(EXIT_DONE);
}

// ---------------------------------------------------------------- in the shell

static bool start_worker(struct worker *worker, const struct cli *cli) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return false;
    pid_t process = fork();
    if (process == 0) {
        (void)close(ends[0]);
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
        work(cli, ends[1]);
    }
    (void)close(ends[1]);
    if (process < 0) (void)close(ends[0]);
    *worker = (struct worker){.process = process > 0 ? process : 0, .socket = ends[0]};
    return process > 0;
}

static int reap_worker(struct worker *worker) {
    int status = 0;
    (void)close(worker->socket);
    while (waitpid(worker->process, &status, 0) < 0 && errno == EINTR) continue;
    worker->process = 0;
    return status;
}

static bool send_line(const struct worker *worker, char **words, int count) {
    uint32_t length = 0;
    for (int i = 0; i < count; i++) length += (uint32_t)strlen(words[i]) + 1;
    bool sent = write_all(worker->socket, &length, sizeof length);
    for (int i = 0; i < count && sent; i++)
        sent = write_all(worker->socket, words[i], strlen(words[i]) + 1);
    return sent;
}

bool worker_run(struct worker *worker, const struct cli *cli, char **words, int count,
                int *status) {
    int exit_status;
    bool sent = worker->process && send_line(worker, words, count);
    if (worker->process && !sent) (void)reap_worker(worker); // the worker has ended
    if (!sent) {
        if (!start_worker(worker, cli)) return false;
        (void)send_line(worker, words, count);
    }
    if (read_all(worker->socket, &exit_status, sizeof exit_status))
        *status = W_EXITCODE(exit_status, 0);
    else
        *status = reap_worker(worker);
    return true;
}

void worker_end(struct worker *worker) {
    const uint32_t end = 0; // needed because others may have the socket open
    if (worker->process == 0) return;
    (void)write_all(worker->socket, &end, sizeof end);
    (void)reap_worker(worker);
}
