// See dev_gateway.h. The gateway's log says when it is ready, and on which port.
#include "dev_gateway.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dev.h"

#define PROGRAM    "conclave-gateway"
#define READY_LINE " ready for etcd's clients at http://127.0.0.1:"
#define NOT_FOUND  127 // as in a shell

// Beside this program, where a build has it, or else on the PATH.
static void find_program(char path[PATH_MAX]) {
    static const char *const places[] = {"", "/../gateway/program"};
    char own[PATH_MAX - 64] = "";
    const char *directory =
        readlink("/proc/self/exe", own, sizeof own - 1) > 0 ? dirname(own) : NULL;
    for (size_t i = 0; directory != NULL && i < sizeof places / sizeof places[0]; i++) {
        snprintf(path, PATH_MAX, "%s%s/" PROGRAM, directory, places[i]);
        if (access(path, X_OK) == 0) return;
    }
    strcpy(path, PROGRAM);
}

// In the child. Its own process group keeps Ctrl-C away, so that it stops in order.
static _Noreturn void become_gateway(const char *const words[], int log, pid_t parent) {
    sigset_t none;
    sigemptyset(&none);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && setpgid(0, 0) == 0 &&
        dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        execvp(words[0], (char *const *)(uintptr_t)words);
    _exit(NOT_FOUND);
}

static void spawn(struct dev_gateway *gateway, uint16_t port) {
    char path[PATH_MAX], listen[32];
    find_program(path);
    snprintf(listen, sizeof listen, "127.0.0.1:%u", port);
    const char *const words[] = {
        path,       "--endpoints",   gateway->endpoints, "--listen",         listen,
        "--prefix", gateway->prefix, "--data-dir",       gateway->directory, NULL};
    int ends[2] = {-1, -1};
    pid_t parent = getpid(), child = pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0 ? fork() : -1;
    if (child == 0) become_gateway(words, ends[1], parent);
    if (child < 0) fprintf(stderr, "conclave dev: cannot start the gateway: %s\n", strerror(errno));
    close(ends[1]);
    if (child < 0) close(ends[0]);
    gateway->stage = child < 0 ? GATEWAY_FAILED : GATEWAY_STARTING;
    gateway->process = child;
    gateway->log = ends[0];
    gateway->port = port;
}

void dev_gateway_start(struct dev_gateway *gateway) {
    uint64_t wanted = gateway->wanted_port;
    signal(SIGCHLD, SIG_DFL); // if it was ignored, waitpid() would fail
    if (wanted != 0) spawn(gateway, wanted == DEV_ANY_PORT ? DEV_ETCD_PORT : (uint16_t)wanted);
}

// Then it gets a second try, on any port.
static bool tries_usual_port(const struct dev_gateway *gateway) {
    return gateway->stage == GATEWAY_STARTING && gateway->wanted_port == DEV_ANY_PORT &&
           gateway->port != 0;
}

static void read_line(struct dev_gateway *gateway, const char *line) {
    const char *ready = strstr(line, READY_LINE), *level = strchr(line, ' ');
    if (ready != NULL) {
        gateway->port = (uint16_t)strtoul(ready + strlen(READY_LINE), NULL, 10);
        gateway->stage = GATEWAY_READY;
    } else if (level != NULL && strncmp(level, " info ", 6) != 0 && !tries_usual_port(gateway)) {
        fprintf(stderr, "conclave dev: gateway: %s\n", line[0] == '2' ? level + 1 : line);
    }
}

// False: the gateway has ended.
static bool read_log(struct dev_gateway *gateway) {
    char c;
    ssize_t result;
    while ((result = read(gateway->log, &c, 1)) == 1) {
        if (c != '\n' && gateway->line_bytes < sizeof gateway->line - 1)
            gateway->line[gateway->line_bytes++] = c;
        if (c != '\n') continue;
        gateway->line[gateway->line_bytes] = 0;
        gateway->line_bytes = 0;
        read_line(gateway, gateway->line);
    }
    return result != 0;
}

static bool is_running(const struct dev_gateway *gateway) {
    return gateway->stage == GATEWAY_STARTING || gateway->stage == GATEWAY_READY;
}

// Returns its status.
static int await_end(struct dev_gateway *gateway) {
    int status = 0;
    waitpid(gateway->process, &status, 0);
    close(gateway->log);
    return status;
}

void dev_gateway_tend(struct dev_gateway *gateway) {
    if (!is_running(gateway) || read_log(gateway)) return;
    int status = await_end(gateway);
    bool is_missing = WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND;
    if (!is_missing && tries_usual_port(gateway)) {
        spawn(gateway, 0);
        return;
    }
    const char *why = "the gateway could not start (--etcd-port PORT)";
    if (is_missing) why = PROGRAM " is not installed (--etcd-port 0 turns this message off)";
    if (gateway->stage == GATEWAY_READY) why = "the gateway has ended. The nodes go on";
    fprintf(stderr, "conclave dev: etcd's clients are not served: %s\n", why);
    gateway->stage = GATEWAY_FAILED;
}

void dev_gateway_stop(struct dev_gateway *gateway) {
    if (!is_running(gateway)) return;
    kill(gateway->process, SIGTERM);
    kill(gateway->process, SIGCONT);
    await_end(gateway);
    gateway->stage = GATEWAY_NONE;
}
