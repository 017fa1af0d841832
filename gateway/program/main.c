// The command line of conclave-gateway.
#include <getopt.h>
#include <sys/prctl.h>

#include "log_output.h"
#include "program/program_internal.h"
#include "standard_files.h"

static const char help[] =
    "conclave-gateway: serves the clients of etcd, Redis, ZooKeeper and Consul from Conclave\n"
    "\n"
    "  conclave-gateway --config FILE          run the gateway\n"
    "  conclave-gateway --config FILE --check  check FILE, print all settings, and exit\n"
    "  conclave-gateway --version | --help\n"
    "\n"
    "These options replace the values of the file. For a try, you need no file:\n"
    "\n"
    "  --endpoints HOST:PORT,...  the nodes (default 127.0.0.1:7100; without a file,\n"
    "                             CONCLAVE_ENDPOINTS comes first)\n"
    "  --listen HOST:PORT,...     for etcd's clients, or off (default 127.0.0.1:2379)\n"
    "  --redis-listen HOST:PORT   for Redis' clients (default off)\n"
    "  --redis-instances N        for Redlock: N instances, at PORT, PORT + 1 and so on\n"
    "  --redis-flush on|off       allow FLUSHDB and FLUSHALL (default off)\n"
    "  --zookeeper-listen HOST:PORT\n"
    "                             for ZooKeeper's clients (default off)\n"
    "  --consul-listen HOST:PORT  for Consul's clients (default off)\n"
    "  --status-listen HOST:PORT  only for health, probes and metrics (default off)\n"
    "  --prefix PREFIX            store the clients' keys under this prefix\n"
    "  --credentials FILE         of the gateway, for a secure cluster\n"
    "  --identity gateway         all clients act with these credentials\n"
    "  --open                     serve clients on other machines without credentials\n"
    "  --data-dir DIR             keep the history of keys across restarts\n"
    "\n"
    "A configuration for clients on other machines:\n"
    "\n"
    "  [cluster]\n"
    "  endpoints = 10.0.0.1:7100, 10.0.0.2:7100, 10.0.0.3:7100\n"
    "\n"
    "  [mirror]\n"
    "  data_dir = /var/lib/conclave-gateway\n"
    "\n"
    "  [etcd]\n"
    "  listen = 0.0.0.0:2379\n"
    "\n"
    "  [redis]\n"
    "  listen = 0.0.0.0:6379\n"
    "\n"
    "  [zookeeper]\n"
    "  listen = 0.0.0.0:2181\n"
    "\n"
    "  [consul]\n"
    "  listen = 0.0.0.0:8500\n"
    "\n"
    "  [status]\n"
    "  listen = 0.0.0.0:2381\n"
    "\n"
    "  [tls]\n"
    "  certificate = server.crt\n"
    "  key = server.key\n"
    "  client_authority = clients.crt\n"
    "\n"
    "All settings: docs/reference/settings.md. To try it with a cluster: conclave dev\n"
    "\n"
    "Signals   TERM, INT  stop cleanly          USR1  write all counters to the log\n"
    "          HUP        read the files of [tls] again\n"
    "          USR2       set the time of day of all gateways to this machine's\n"
    "Exit      0 stopped by a signal            1 cannot start\n"
    "          2 usage or configuration error   3 gateway failed\n";

enum {
    ENDPOINTS,
    LISTEN,
    REDIS_LISTEN,
    REDIS_INSTANCES,
    REDIS_FLUSH,
    ZOOKEEPER_LISTEN,
    CONSUL_LISTEN,
    STATUS_LISTEN,
    PREFIX,
    CREDENTIALS,
    DATA_DIR,
    IDENTITY,
    OPEN,
    FLAGS
};

static const struct option options[] = {
    {"endpoints", required_argument, NULL, ENDPOINTS},
    {"listen", required_argument, NULL, LISTEN},
    {"redis-listen", required_argument, NULL, REDIS_LISTEN},
    {"redis-instances", required_argument, NULL, REDIS_INSTANCES},
    {"redis-flush", required_argument, NULL, REDIS_FLUSH},
    {"zookeeper-listen", required_argument, NULL, ZOOKEEPER_LISTEN},
    {"consul-listen", required_argument, NULL, CONSUL_LISTEN},
    {"status-listen", required_argument, NULL, STATUS_LISTEN},
    {"prefix", required_argument, NULL, PREFIX},
    {"credentials", required_argument, NULL, CREDENTIALS},
    {"identity", required_argument, NULL, IDENTITY},
    {"open", no_argument, NULL, OPEN},
    {"data-dir", required_argument, NULL, DATA_DIR},
    {"config", required_argument, NULL, 'c'},
    {"check", no_argument, NULL, 'k'},
    {"version", no_argument, NULL, 'v'},
    {"help", no_argument, NULL, 'h'},
    {0}};

// ZooKeeper's clients send passwords also to an open gateway.
static bool handles_secrets(const struct configuration *configuration) {
    return configuration->security.credentials[0] != 0 || configuration->tls.key[0] != 0 ||
           configuration_serves(configuration, REGISTRY_ZOOKEEPER);
}

static bool has_lost_security(const struct configuration *configuration) {
    const char *directory = configuration->mirror.data_dir;
    if (configuration->security.credentials[0] != 0 || configuration->security.is_open ||
        directory[0] == 0 || !cluster_mirror_was_secure(directory))
        return false;
    fprintf(stderr,
            "conclave-gateway: [mirror] data_dir: %s has the keys of a secure cluster, but "
            "[security] credentials is missing; set it again, or delete these keys with "
            "[security] open = on or --open\n",
            directory);
    return true;
}

static enum gateway_exit run(const struct configuration_source *source, bool only_check) {
    static struct configuration configuration;
    static struct config_errors errors;
    if (!configuration_read(&configuration, source, &errors)) {
        config_print_errors(&errors, stderr);
        return EXIT_USAGE;
    }
    if (has_lost_security(&configuration)) return EXIT_USAGE;
    // No core dumps with keys or passwords, and no debugger without privileges.
    if (handles_secrets(&configuration)) (void)prctl(PR_SET_DUMPABLE, 0);
    if (only_check) {
        if (!gateway_check_files(&configuration)) return EXIT_USAGE;
        configuration_warn(&configuration);
        configuration_print(&configuration, stdout);
        return EXIT_OK;
    }
    log_begin();
    log_line(LEVEL_INFO, "conclave-gateway %s", CONCLAVE_VERSION_TEXT);
    configuration_warn(&configuration);
    return gateway_run(&configuration);
}

int main(int argc, char **argv) {
    struct flag flags[FLAGS] = {[ENDPOINTS] = {"cluster", "endpoints"},
                                [LISTEN] = {"etcd", "listen"},
                                [REDIS_LISTEN] = {"redis", "listen"},
                                [REDIS_INSTANCES] = {"redis", "instances"},
                                [REDIS_FLUSH] = {"redis", "flush"},
                                [PREFIX] = {"mirror", "prefix"},
                                [CREDENTIALS] = {"security", "credentials"},
                                [DATA_DIR] = {"mirror", "data_dir"},
                                [IDENTITY] = {"users", "identity"},
                                [STATUS_LISTEN] = {"status", "listen"},
                                [ZOOKEEPER_LISTEN] = {"zookeeper", "listen"},
                                [CONSUL_LISTEN] = {"consul", "listen"},
                                [OPEN] = {"security", "open"}};
    struct configuration_source source = {.flags = flags, .flag_count = FLAGS};
    bool only_check = false;
    standard_files_reserve();
    for (int option; (option = getopt_long(argc, argv, "c:h", options, NULL)) != -1;) {
        if (option < FLAGS) {
            flags[option].value = option == OPEN ? "on" : optarg;
        } else if (option == 'c') {
            source.path = optarg;
        } else if (option == 'k') {
            only_check = true;
        } else if (option == 'v' || option == 'h') {
            fputs(option == 'h' ? help : "conclave-gateway " CONCLAVE_VERSION_TEXT "\n", stdout);
            return EXIT_OK;
        } else { // getopt has printed the reason
            fputs("conclave-gateway: invalid command line; see conclave-gateway --help\n", stderr);
            return EXIT_USAGE;
        }
    }
    if (optind < argc) {
        fprintf(stderr, "conclave-gateway: unexpected argument '%s'; use --config FILE\n",
                argv[optind]);
        return EXIT_USAGE;
    }
    const char *endpoints = getenv("CONCLAVE_ENDPOINTS");
    if (source.path == NULL && flags[ENDPOINTS].value == NULL && g_strcmp0(endpoints, "") > 0)
        flags[ENDPOINTS].value = endpoints;
    return run(&source, only_check);
}
