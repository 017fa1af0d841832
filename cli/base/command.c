// Finds and starts the user's command, which follows "--". See command.h.
#include "command.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core_dumps.h"
#include "exit_status.h"
#include "output.h"

static int check_file(const char *path) {
    struct stat file;
    if (stat(path, &file) != 0) return errno;
    if (S_ISDIR(file.st_mode)) return EACCES;
    return access(path, X_OK) == 0 ? 0 : errno;
}

int command_find(const char *name) {
    if (!*name) return ENOENT;
    if (strchr(name, '/')) return check_file(name);
    const char *path = getenv("PATH");
    if (!path) path = "/bin:/usr/bin"; // execvp's own default
    int found = ENOENT;
    for (const char *at = path;;) {
        size_t length = strcspn(at, ":");
        char *file = NULL;
        if (asprintf(&file, "%.*s%s%s", (int)length, at, length ? "/" : "", name) < 0)
            return ENOMEM;
        int error = check_file(file);
        free(file);
        if (error == 0) return 0;
        if (error == EACCES) found = EACCES;
        if (!at[length]) return found;
        at += length + 1;
    }
}

int command_refuse(const char *name, int error) {
    if (error == ENOENT)
        return fail_with(EXIT_NOT_FOUND, "usage",
                         "Command '%s' not found: check its spelling and PATH; if it is a script, "
                         "also its first line.",
                         name);
    return fail_with(EXIT_NOT_RUN, "usage", "Cannot run command '%s': %s.", name, strerror(error));
}

// The child reports a failure itself. So the parent, which may have a lease to renew, never waits for
// a child that is stopped or slow.
static _Noreturn void exec_command(char **words, const sigset_t *mask, int gate) {
    char go;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (read(gate, &go, 1) != 1) _exit(EXIT_NOT_RUN); // the parent has died
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    core_dumps_restore();
    (void)execvp(words[0], words);
    _exit(command_refuse(words[0], errno));
}

int command_start(char **words, const sigset_t *mask, void (*forked)(void), pid_t *process) {
    int gate[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, gate) != 0) return errno;
    (void)fflush(stdout);
    *process = fork();
    if (*process == 0) {
        (void)close(gate[0]);
        exec_command(words, mask, gate[1]);
    }
    int error = *process < 0 ? errno : 0;
    if (*process > 0 && forked) forked();
    (void)send(gate[0], "", 1, MSG_NOSIGNAL);
    (void)close(gate[0]);
    (void)close(gate[1]);
    return error;
}

int command_exit_status(int status) {
    return WIFSIGNALED(status) ? EXIT_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
}
