// See dev_gateway.h. The gateway's log says when it is ready, and on which port.
#include "dev_gateway.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dev.h"
#include "program_path.h"

#define PROGRAM    "conclave-gateway"
#define ETCD_LINE  " ready for etcd's clients at "
#define REDIS_LINE " ready for Redis clients at "
#define ETCD_PORT  2379
#define REDIS_PORT 6379
#define NOT_FOUND  127 // as in a shell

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

static bool is_free(uint16_t port) {
    const struct sockaddr_in address = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                    bind(probe, (const struct sockaddr *)&address, sizeof address) == 0;
    close(probe);
    return is_bound;
}

// Another program can still take a usual port first. Then the gateway gets a second try, on any ports.
static void choose_port(struct dev_gateway *gateway, struct dev_port *port, uint16_t usual,
                        uint32_t count) {
    bool takes_usual = port->wanted == DEV_ANY_PORT && gateway->stage == GATEWAY_NONE;
    for (uint32_t i = 0; takes_usual && i < count; i++)
        takes_usual = is_free((uint16_t)(usual + i));
    port->number = takes_usual ? usual : port->wanted == DEV_ANY_PORT ? 0 : (uint16_t)port->wanted;
    gateway->is_last_try &= !takes_usual;
}

static const char *address_of(const struct dev_port *port, char text[32]) {
    snprintf(text, 32, "127.0.0.1:%u", port->number);
    return port->wanted != 0 ? text : "off";
}

static void spawn(struct dev_gateway *gateway) {
    char path[PATH_MAX], etcd[32], redis[32], instances[16];
    program_path(PROGRAM, "../gateway/program", path);
    gateway->is_last_try = true;
    choose_port(gateway, &gateway->etcd, ETCD_PORT, 1);
    choose_port(gateway, &gateway->redis, REDIS_PORT, gateway->instances);
    snprintf(instances, sizeof instances, "%u", gateway->instances);
    const char *const words[] = {path,
                                 "--endpoints",
                                 gateway->endpoints,
                                 "--listen",
                                 address_of(&gateway->etcd, etcd),
                                 "--redis-listen",
                                 address_of(&gateway->redis, redis),
                                 "--redis-instances",
                                 instances,
                                 "--redis-flush",
                                 "on",
                                 "--prefix",
                                 gateway->prefix,
                                 "--data-dir",
                                 gateway->directory,
                                 gateway->credentials[0] != 0 ? "--credentials" : NULL,
                                 gateway->credentials,
                                 "--identity",
                                 "gateway",
                                 NULL};
    int ends[2] = {-1, -1};
    pid_t parent = getpid(), child = pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0 ? fork() : -1;
    if (child == 0) become_gateway(words, ends[1], parent);
    if (child < 0) fprintf(stderr, "conclave dev: cannot start the gateway: %s\n", strerror(errno));
    close(ends[1]);
    if (child < 0) close(ends[0]);
    gateway->stage = child < 0 ? GATEWAY_FAILED : GATEWAY_STARTING;
    gateway->process = child;
    gateway->log = ends[0];
}

void dev_gateway_start(struct dev_gateway *gateway) {
    signal(SIGCHLD, SIG_DFL); // if it was ignored, waitpid() would fail
    if (gateway->etcd.wanted != 0 || gateway->redis.wanted != 0) spawn(gateway);
}

static bool has_second_try(const struct dev_gateway *gateway) {
    return gateway->stage == GATEWAY_STARTING && !gateway->is_last_try;
}

// Returns the URLs, or NULL if it is another line.
static const char *read_port(struct dev_port *port, const char *line, const char *introduction) {
    const char *found = strstr(line, introduction),
               *host = found != NULL ? strstr(found, "127.0.0.1:") : NULL;
    if (host == NULL) return NULL;
    port->number = (uint16_t)strtoul(strchr(host, ':') + 1, NULL, 10);
    return found + strlen(introduction);
}

// The line about Redis is the last.
static void read_line(struct dev_gateway *gateway, const char *line) {
    const char *urls = read_port(&gateway->redis, line, REDIS_LINE), *level = strchr(line, ' ');
    if (urls != NULL) snprintf(gateway->redis_urls, sizeof gateway->redis_urls, "%s", urls);
    if (urls != NULL ||
        (read_port(&gateway->etcd, line, ETCD_LINE) != NULL && gateway->redis.wanted == 0))
        gateway->stage = GATEWAY_READY;
    else if (level != NULL && strncmp(level, " info ", 6) != 0 && !has_second_try(gateway))
        fprintf(stderr, "conclave dev: gateway: %s\n", line[0] == '2' ? level + 1 : line);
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
    if (!is_missing && has_second_try(gateway)) {
        spawn(gateway);
        return;
    }
    const char *why = "the gateway could not start (--etcd-port PORT, --redis-port PORT)";
    if (is_missing) why = PROGRAM " is not installed (--etcd-port 0 turns this message off)";
    if (gateway->stage == GATEWAY_READY) why = "the gateway has ended. The nodes go on";
    fprintf(stderr, "conclave dev: the clients of etcd and Redis are not served: %s\n", why);
    gateway->stage = GATEWAY_FAILED;
}

void dev_gateway_stop(struct dev_gateway *gateway) {
    if (!is_running(gateway)) return;
    kill(gateway->process, SIGTERM);
    kill(gateway->process, SIGCONT);
    await_end(gateway);
    gateway->stage = GATEWAY_NONE;
}

// ---------------------------------------------------------------- commands to try

static bool is_chosen(const struct dev_port *port) {
    return port->wanted != 0 && port->wanted != DEV_ANY_PORT;
}

bool dev_gateway_is_chosen(const struct dev_gateway *gateway) {
    return is_chosen(&gateway->etcd) || is_chosen(&gateway->redis);
}

// Scripts read the standard output, so it has these lines only if an option has asked for them.
static FILE *introduce(const struct dev_gateway *gateway, const struct dev_port *port,
                       const char *clients, uint16_t usual) {
    FILE *out = is_chosen(port) ? stdout : stderr;
    fflush(stdout);
    fprintf(out, "With %s%s", clients,
            gateway->prefix[0] != 0 ? ", whose keys are stored under " DEV_GATEWAY_PREFIX : "");
    if (!is_chosen(port) && port->number != usual) fprintf(out, " (port %u is in use)", usual);
    fputs(":\n\n", out);
    return out;
}

void dev_gateway_print(const struct dev_gateway *gateway) {
    if (gateway->etcd.wanted != 0)
        fprintf(introduce(gateway, &gateway->etcd, "etcd's clients", ETCD_PORT),
                "  etcdctl --endpoints 127.0.0.1:%u put greeting hello\n\n", gateway->etcd.number);
    if (gateway->redis.wanted == 0) return;
    FILE *out = introduce(gateway, &gateway->redis, "Redis' clients", REDIS_PORT);
    fprintf(out, "  redis-cli -p %u SET job me NX PX 30000\n\n", gateway->redis.number);
    if (gateway->instances > 1)
        fprintf(out, "The instances for Redlock: %s\n\n", gateway->redis_urls);
}
