// Runs the gateway of `conclave dev` as a child. Its log says when it is ready, and on which port.
#include "dev_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "program_path.h"

#define PROGRAM    "conclave-gateway"
#define NOT_FOUND  127 // as in a shell
#define LIST_BYTES 128

static const struct {
    const char *option;         // of the gateway
    const char *clients;        // in the hint
    const char *before, *after; // the port, in a command to try
} protocols[REGISTRY_PROTOCOLS] = {
    [REGISTRY_ETCD] = {"--listen", "etcd's clients",
                       "etcdctl --endpoints 127.0.0.1:", "put greeting hello"},
    [REGISTRY_REDIS] = {"--redis-listen", "Redis' clients", "redis-cli -p ",
                        "SET job me NX PX 30000"},
    [REGISTRY_ZOOKEEPER] = {"--zookeeper-listen", "ZooKeeper's clients",
                            "zkCli.sh -server 127.0.0.1:", "create /greeting hello"},
    [REGISTRY_CONSUL] = {"--consul-listen", "Consul's clients",
                         "consul kv put -http-addr=127.0.0.1:", "greeting hello"},
};

// Returns the first protocol from this one on that is to be served, or REGISTRY_PROTOCOLS.
static enum registry_protocol find_wanted(const struct dev_gateway *gateway, unsigned from) {
    while (from < REGISTRY_PROTOCOLS && gateway->ports[from].wanted == 0) from++;
    return from;
}

static bool is_last_wanted(const struct dev_gateway *gateway, enum registry_protocol protocol) {
    return find_wanted(gateway, protocol + 1) == REGISTRY_PROTOCOLS;
}

#define EACH_WANTED(gateway, protocol)                                                             \
    for (enum registry_protocol protocol = find_wanted(gateway, 0); protocol < REGISTRY_PROTOCOLS; \
         protocol = find_wanted(gateway, protocol + 1))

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
static void choose_port(struct dev_gateway *gateway, enum registry_protocol protocol) {
    struct dev_port *port = &gateway->ports[protocol];
    uint16_t usual = registry_protocols[protocol].port;
    uint32_t count = protocol == REGISTRY_REDIS ? gateway->instances : 1;
    bool takes_usual = port->wanted == DEV_ANY_PORT && gateway->stage == GATEWAY_NONE;
    for (uint32_t i = 0; takes_usual && i < count; i++)
        takes_usual = is_free((uint16_t)(usual + i));
    port->number = takes_usual ? usual : port->wanted == DEV_ANY_PORT ? 0 : (uint16_t)port->wanted;
    gateway->is_last_try &= !takes_usual;
}

struct gateway_command {
    char path[PATH_MAX], addresses[REGISTRY_PROTOCOLS][32], instances[16];
    const char *words[16 + 2 * REGISTRY_PROTOCOLS];
    size_t count;
};

static void add_option(struct gateway_command *command, const char *option, const char *value) {
    command->words[command->count++] = option;
    command->words[command->count++] = value;
}

static void write_command(const struct dev_gateway *gateway, struct gateway_command *command) {
    *command = (struct gateway_command){.words = {command->path}, .count = 1};
    program_path(PROGRAM, "../gateway/program", command->path);
    snprintf(command->instances, sizeof command->instances, "%u", gateway->instances);
    add_option(command, "--endpoints", gateway->endpoints);
    if (gateway->ports[REGISTRY_ETCD].wanted == 0) add_option(command, "--listen", "off");
    EACH_WANTED(gateway, protocol) {
        char *address = command->addresses[protocol];
        snprintf(address, sizeof *command->addresses, "127.0.0.1:%u",
                 gateway->ports[protocol].number);
        add_option(command, protocols[protocol].option, address);
    }
    add_option(command, "--redis-instances", command->instances);
    add_option(command, "--redis-flush", "on");
    add_option(command, "--prefix", gateway->prefix);
    add_option(command, "--data-dir", gateway->directory);
    if (gateway->credentials[0] == 0) return;
    add_option(command, "--credentials", gateway->credentials);
    add_option(command, "--identity", "gateway");
}

static void spawn(struct dev_gateway *gateway) {
    struct gateway_command command;
    gateway->is_last_try = true;
    EACH_WANTED(gateway, protocol) {
        choose_port(gateway, protocol);
    }
    write_command(gateway, &command);
    int ends[2] = {-1, -1};
    pid_t parent = getpid(), child = pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0 ? fork() : -1;
    if (child == 0) become_gateway(command.words, ends[1], parent);
    if (child < 0) fprintf(stderr, "conclave dev: cannot start the gateway: %s\n", strerror(errno));
    close(ends[1]);
    if (child < 0) close(ends[0]);
    gateway->stage = child < 0 ? GATEWAY_FAILED : GATEWAY_STARTING;
    gateway->process = child;
    gateway->log = ends[0];
}

void dev_gateway_start(struct dev_gateway *gateway) {
    signal(SIGCHLD, SIG_DFL); // if it was ignored, waitpid() would fail
    if (find_wanted(gateway, 0) < REGISTRY_PROTOCOLS) spawn(gateway);
}

static bool has_second_try(const struct dev_gateway *gateway) {
    return gateway->stage == GATEWAY_STARTING && !gateway->is_last_try;
}

// False: it is another line.
static bool read_port(struct dev_port *port, const char *line, enum registry_protocol protocol) {
    char introduction[64];
    snprintf(introduction, sizeof introduction, " ready for %s at ",
             registry_protocols[protocol].clients);
    const char *found = strstr(line, introduction),
               *host = found != NULL ? strstr(found, "127.0.0.1:") : NULL;
    if (host == NULL) return false;
    port->number = (uint16_t)strtoul(strchr(host, ':') + 1, NULL, 10);
    snprintf(port->urls, sizeof port->urls, "%s", found + strlen(introduction));
    return true;
}

// The gateway logs the protocols in their order.
static void read_line(struct dev_gateway *gateway, const char *line) {
    const char *level = strchr(line, ' ');
    EACH_WANTED(gateway, protocol) {
        if (read_port(&gateway->ports[protocol], line, protocol) &&
            is_last_wanted(gateway, protocol))
            gateway->stage = GATEWAY_READY;
    }
    if (level != NULL && strncmp(level, " info ", 6) != 0 && !has_second_try(gateway))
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

static void print_failure(const struct dev_gateway *gateway, bool is_missing) {
    char titles[LIST_BYTES] = "", options[LIST_BYTES] = "", why[2 * LIST_BYTES];
    EACH_WANTED(gateway, protocol) {
        const char *comma = titles[0] != 0 ? ", " : "";
        snprintf(titles + strlen(titles), sizeof titles - strlen(titles), "%s%s",
                 comma[0] != 0 && is_last_wanted(gateway, protocol) ? " and " : comma,
                 registry_protocols[protocol].title);
        snprintf(options + strlen(options), sizeof options - strlen(options), "%s--%s-port PORT",
                 comma, registry_protocols[protocol].name);
    }
    snprintf(why, sizeof why, "the gateway could not start (%s)", options);
    if (is_missing) strcpy(why, PROGRAM " is not installed (--etcd-port 0 turns this message off)");
    if (gateway->stage == GATEWAY_READY) strcpy(why, "the gateway has ended. The nodes go on");
    fprintf(stderr, "conclave dev: the clients of %s are not served: %s\n", titles, why);
}

void dev_gateway_poll(struct dev_gateway *gateway) {
    if (!is_running(gateway) || read_log(gateway)) return;
    int status = await_end(gateway);
    bool is_missing = WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND;
    if (!is_missing && has_second_try(gateway)) {
        spawn(gateway);
        return;
    }
    print_failure(gateway, is_missing);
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
    bool found = false;
    EACH_PROTOCOL(protocol) {
        found |= is_chosen(&gateway->ports[protocol]);
    }
    return found;
}

// Scripts read the standard output, so it has these lines only if an option has asked for them.
static void print_hint(const struct dev_gateway *gateway, enum registry_protocol protocol) {
    const struct dev_port *port = &gateway->ports[protocol];
    uint16_t usual = registry_protocols[protocol].port;
    FILE *out = is_chosen(port) ? stdout : stderr;
    fflush(stdout);
    fprintf(out, "With %s%s", protocols[protocol].clients,
            gateway->prefix[0] != 0 ? ", whose keys are stored under " DEV_GATEWAY_PREFIX : "");
    if (!is_chosen(port) && port->number != usual) fprintf(out, " (port %u is in use)", usual);
    fprintf(out, ":\n\n  %s%u %s\n\n", protocols[protocol].before, port->number,
            protocols[protocol].after);
    if (protocol == REGISTRY_REDIS && gateway->instances > 1)
        fprintf(out, "The instances for Redlock: %s\n\n", port->urls);
}

void dev_gateway_print(const struct dev_gateway *gateway) {
    EACH_WANTED(gateway, protocol) {
        print_hint(gateway, protocol);
    }
}
