// conclave cluster new and extend, conclave credentials: make the files of a secure cluster. No cluster is contacted.
#include <conclave/access.h>
#include <ctype.h>
#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "authority.h"
#include "cli.h"
#include "config.h"
#include "offline.h"

#define DAY_MS         86400000ull
#define VALID_MS       (3650 * DAY_MS)
#define AUTHORITY_FILE "authority.pem"
#define SECRET_FILE    "cluster.secret"
#define VOTER_FILE     "voter.key"
#define VOTERS_FILE    "voters.pem"
#define BFT_SETTINGS                                                                               \
    "[consensus]\nprotocol = bft\nkey = " VOTER_FILE "\n\n[raft]\nlog_size = 64MiB\n\n"
#define ADMINISTRATOR   "admin"
#define DIRECTORY_BYTES 400u // so that data_dir fits
#define EXITS           (1u << EXIT_SYSTEM)

struct order {
    const char *nodes, *id, *directory, *data_dir, *out;
    uint64_t groups, valid_ms;
    bool pre_shared;
    unsigned bft; // the place in "raft|bft"
    struct new_voters voters;
    char error[256];
};
#define AT(field) offsetof(struct order, field)
#define VALID_OPTION                                                                               \
    {                                                                                              \
        0, "valid", "DURATION", OPTION_MS, AT(valid_ms), 1000, 2 * VALID_MS,                       \
            "how long the credentials are valid (default 3650d)"                                   \
    }

// Valid until the end of the block.
#define PATH(...) format_path((char[PATH_MAX]){0}, __VA_ARGS__)
__attribute__((format(printf, 2, 3))) static const char *format_path(char path[PATH_MAX],
                                                                     const char *format, ...) {
    va_list list;
    va_start(list, format);
    (void)vsnprintf(path, PATH_MAX, format, list);
    va_end(list);
    return path;
}

static int failed(const struct order *order) {
    output_error("system", "%c%s.", toupper((unsigned char)order->error[0]), order->error + 1);
    return EXIT_SYSTEM;
}

static int print_file(bool made, const struct order *order, const char *path) {
    static const struct column columns[] = {{"file", "FILE", COLUMN_TEXT, true},
                                            {NULL, NULL, COLUMN_TEXT, false}};
    struct records records;
    if (!made) return failed(order);
    if (strcmp(path, "-") == 0) return EXIT_DONE; // standard output has the content
    records_begin(&records, columns);
    cell_text(records_add(&records), path);
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

// ---------------------------------------------------------------- a new cluster

static bool make_directory(struct order *order, const char *path) {
    if (mkdir(path, 0700) == 0) return true;
    (void)snprintf(order->error, sizeof order->error, "cannot create the directory %.150s: %s%s",
                   path, strerror(errno), errno == EEXIST ? ". Choose another one with --dir" : "");
    return false;
}

static bool write_text(struct order *order, const char *path, const char *text) {
    FILE *file = fopen(path, "wxe");
    bool written = file && fputs(text, file) >= 0;
    if (file) written &= fclose(file) == 0;
    if (!written)
        (void)snprintf(order->error, sizeof order->error, "cannot write %.150s: %s", path,
                       strerror(errno));
    return written;
}

// The status port gets the number of the node's UDP port, so that nodes on one machine have different ones.
static char *config_text(const struct order *order, unsigned node, const char *data_dir,
                         uint16_t port) {
    char *text;
    if (asprintf(&text,
                 "[cluster]\nid = %s\nnodes = %s\ngroups = %" PRIu64
                 "\n\n[node]\nid = %u\ndata_dir = \"%s\"\n\n[status]\nlisten = 127.0.0.1:%u\n\n"
                 "[limits]\nhistory = 64MiB\n\n[wal]\nsubmit = worker\n\n"
                 "%s[security]\n%s%sadministrators = " ADMINISTRATOR "\n",
                 order->id, order->nodes, order->groups, node, data_dir, port,
                 order->bft ? BFT_SETTINGS : "",
                 order->bft && !order->pre_shared ? "" : "secret = " SECRET_FILE "\n",
                 order->pre_shared ? "" : "credentials = node.pem\npre_shared = off\n") < 0)
        output_no_memory();
    return text;
}

static uint16_t port_of_node(const struct config *config, uint16_t id) {
    uint32_t i = 0;
    while (i + 1 < config->node.node_count && config->node.nodes[i].id != id) i++;
    return config->hosts[i].port;
}

// The parser of conclaved judges the options.
static bool check_order(const struct order *order, unsigned node, struct config *config) {
    static struct config_errors errors;
    char *text = config_text(order, node, order->data_dir ? order->data_dir : "data", 1);
    bool valid = config_parse(config, "options", text, strlen(text), &errors);
    free(text);
    const char *why = valid ? NULL : strchr(errors.list[0].text, '[');
    if (!valid)
        output_error("usage", "No node would start with these options: %s.",
                     why ? why : errors.list[0].text);
    return valid;
}

static bool is_local(const struct config *config) {
    bool local = true;
    for (uint32_t i = 0; i < config->node.node_count; i++)
        local &= config->node.nodes[i].endpoint >> 40 == 127 ||
                 strcmp(config->hosts[i].host, "localhost") == 0 ||
                 strcmp(config->hosts[i].host, "::1") == 0;
    return local;
}

static bool make_node(struct order *order, const struct config *config, const char *root,
                      uint16_t id) {
    const char *directory = PATH("%s/node-%u", root, id);
    const char *data_dir = order->data_dir    ? order->data_dir
                           : is_local(config) ? PATH("%s/data", directory)
                                              : "/var/lib/conclave/data";
    const struct authority_order certificate = {.node = id, .valid_s = order->valid_ms / 1000};
    char *text = config_text(order, id, data_dir, port_of_node(config, id));
    bool made =
        make_directory(order, directory) &&
        write_text(order, PATH("%s/node.ini", directory), text) &&
        (order->bft ? authority_write_voter(&order->voters, id, PATH("%s/" VOTER_FILE, directory),
                                            order->error)
                    : authority_copy_secret(PATH("%s/authority/" SECRET_FILE, root),
                                            PATH("%s/" SECRET_FILE, directory), order->error)) &&
        (order->pre_shared ||
         authority_certify(PATH("%s/authority/" AUTHORITY_FILE, root), &certificate,
                           PATH("%s/node.pem", directory), order->error));
    free(text);
    return made;
}

static bool make_client(struct order *order, const char *authority, const char *name,
                        const char *path) {
    const struct authority_order credentials = {.name = name, .valid_s = order->valid_ms / 1000};
    const char *certifier = PATH("%s/" AUTHORITY_FILE, authority);
    if (order->pre_shared && access(certifier, F_OK) == 0)
        output_error("warning",
                     "The nodes accept this key only with pre_shared = on in [security]. 'cluster "
                     "new' writes off.");
    if (order->pre_shared ||
        (access(certifier, F_OK) != 0 && access(PATH("%s/" SECRET_FILE, authority), F_OK) == 0))
        return authority_pre_share(PATH("%s/" SECRET_FILE, authority), &credentials, path,
                                   order->error);
    return authority_certify(certifier, &credentials, path, order->error);
}

// The list of nodes without their ids. The caller frees it.
static char *endpoints_of(const char *nodes) {
    char *list = strdup(nodes), *to = list;
    if (!list) output_no_memory();
    for (const char *at = nodes; (at = strchr(at, '@')) != NULL;) {
        size_t length = strcspn(++at, ", \t");
        to += sprintf(to, "%s%.*s", to == list ? "" : ",", (int)length, at);
    }
    return list;
}

static bool make_voters(struct order *order, const struct config *config, const char *root) {
    for (uint32_t i = 0; i < config->node.node_count; i++)
        if (!authority_add_voter(&order->voters, config->node.nodes[i].id, order->error))
            return false;
    return authority_write_voter(&order->voters, 0, PATH("%s/" VOTERS_FILE, root), order->error);
}

static bool make_cluster(struct order *order, const struct config *config, const char *root,
                         const char *endpoints) {
    const char *authority = PATH("%s/authority", root),
               *pem = PATH("%s/" ADMINISTRATOR "/" ADMINISTRATOR ".pem", root);
    order->voters.list.cluster = config->node.cluster;
    bool made =
        make_directory(order, authority) &&
        (order->bft ? make_voters(order, config, root)
                    : authority_new_secret(PATH("%s/" SECRET_FILE, authority), order->error)) &&
        (order->pre_shared || authority_new_for(PATH("%s/" AUTHORITY_FILE, authority),
                                                &order->voters.list, order->error));
    for (uint32_t i = 0; made && i < config->node.node_count; i++)
        made = make_node(order, config, root, config->node.nodes[i].id);
    return made && make_directory(order, PATH("%s/" ADMINISTRATOR, root)) &&
           make_client(order, authority, ADMINISTRATOR, pem) &&
           write_text(order, PATH("%s/" ADMINISTRATOR "/env", root),
                      PATH("export CONCLAVE_ENDPOINTS='%s'\nexport CONCLAVE_CREDENTIALS='%s'\n",
                           endpoints, pem));
}

static void print_cluster(const struct order *order, const struct config *config,
                          const char *endpoints) {
    const char *directory = order->directory;
    if (output_manner.format == OUTPUT_JSON) {
        output_json(json_pack("{s:s, s:s, s:s}", "cluster", order->id, "directory", directory,
                              "endpoints", endpoints));
        return;
    }
    (void)printf("Created the files of cluster %s in %s.\n\n1. %s:\n", order->id, directory,
                 is_local(config) ? "Start the nodes"
                                  : "Copy each node's directory to its host, and start it there");
    for (uint32_t i = 0; i < config->node.node_count; i++)
        (void)printf("     conclaved --config %s/node-%u/node.ini\n", directory,
                     config->node.nodes[i].id);
    (void)printf("2. Use the cluster as its administrator:\n     . %s/" ADMINISTRATOR
                 "/env && conclave status -w table\n\n"
                 "Keep %s/authority safe: whoever has it can make credentials.\n",
                 directory, directory);
}

// The files name it in quotes.
static bool take_directory(const struct order *order, char root[PATH_MAX]) {
    char here[PATH_MAX] = "";
    if (order->directory[0] != '/' && !getcwd(here, sizeof here)) here[0] = 0;
    (void)format_path(root, "%s%s%s", here, *here ? "/" : "", order->directory);
    if (!check_prefix(order->directory)) return false;
    if (strlen(root) < DIRECTORY_BYTES && !strpbrk(root, "'\"\n")) return true;
    output_error(
        "usage",
        "The directory's path is too long, or has a quote in it: choose another one with --dir.");
    return false;
}

static int run_cluster_new(struct cli *cli, struct args *args) {
    static struct config config;
    struct order order = {.directory = "cluster", .groups = 1, .valid_ms = VALID_MS};
    struct words words;
    char id[24], root[PATH_MAX];
    uint64_t random = 0;
    int ends = cli_read(cli, args, &order, &words);
    if (ends >= 0) return ends;
    if (!order.nodes || strpbrk(order.nodes, "\n\r#;")) {
        output_error("usage", "--nodes needs the list of nodes. Example: --nodes "
                              "1@10.0.0.1:7100,2@10.0.0.2:7100,3@10.0.0.3:7100.");
        return EXIT_USAGE;
    }
    if (getrandom(&random, sizeof random, 0) != sizeof random) random = (uint64_t)getpid();
    (void)snprintf(id, sizeof id, "0x%" PRIx64, random | 1);
    if (!order.id) order.id = id;
    if (!check_order(&order, (unsigned)strtoul(order.nodes, NULL, 10), &config) ||
        !take_directory(&order, root))
        return EXIT_USAGE;
    char *endpoints = endpoints_of(order.nodes);
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); // a signal must not leave half of the files
    bool made =
        make_directory(&order, order.directory) && make_cluster(&order, &config, root, endpoints);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    explicit_bzero(&order.voters, sizeof order.voters);
    if (made) print_cluster(&order, &config, endpoints);
    if (made && order.id != id && output_manner.format != OUTPUT_JSON)
        output_error("warning",
                     "These keys are new, so nodes that already have keys refuse them. For a "
                     "further node of a secure cluster, use 'conclave cluster extend'.");
    free(endpoints);
    return made ? EXIT_DONE : failed(&order);
}

// ---------------------------------------------------------------- a further node

// Reads the configuration of the node with the highest id, which is usually the newest. False: an error
// was printed.
static bool read_model(const struct order *order, struct config *model) {
    static struct config_errors errors;
    glob_t found = {0};
    const char *path = NULL;
    (void)glob(PATH("%s/node-[0-9]*/node.ini", order->directory), 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (!path || strverscmp(found.gl_pathv[i], path) > 0) path = found.gl_pathv[i];
    bool valid = path && config_read(model, path, &errors);
    if (!path)
        output_error("usage",
                     "%s has no node-ID/node.ini: give --dir the directory that 'conclave cluster "
                     "new' has made.",
                     order->directory);
    else if (!valid)
        output_error("usage", "%s", errors.list[0].text);
    globfree(&found);
    return valid;
}

// The members, and then the new node. The caller frees it.
static char *nodes_with(const char *members, const struct config *model, const char *node) {
    char *text;
    size_t length;
    FILE *out = open_memstream(&text, &length);
    if (!out) output_no_memory();
    if (members) (void)fprintf(out, "%s,", members);
    for (uint32_t i = 0; !members && i < model->node.node_count; i++) {
        const struct host_port *at = &model->hosts[i];
        (void)fprintf(out, strchr(at->host, ':') ? "%u@[%s]:%u," : "%u@%s:%u,",
                      model->node.nodes[i].id, at->host, at->port);
    }
    (void)fputs(node, out);
    if (fclose(out) != 0) output_no_memory();
    return text;
}

static void warn_of_other_settings(const struct config *model, const struct config *config) {
    char theirs[WIRE_VALUE_MAX], ours[WIRE_VALUE_MAX];
    config_shared_settings(model, theirs, sizeof theirs);
    config_shared_settings(config, ours, sizeof ours);
    const char *lines = PATH("%s\n", ours);
    // The first line lists the nodes.
    for (char *rest = strchr(theirs, '\n'), *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (!*line || strstr(lines, PATH("\n%s\n", line))) continue;
        int key = (int)strcspn(line, ":="); // the settings of [security] have a colon
        output_error("warning", "Node %u has '%.*s%s%s'. Set the same in the new node.ini.",
                     model->node.id, key, line, line[key] == ':' ? " =" : "=",
                     line + key + (line[key] != 0));
    }
}

static void print_node(const struct order *order, uint16_t id, const char *node) {
    const char *directory = PATH("%s/node-%u", order->directory, id);
    if (output_manner.format == OUTPUT_JSON)
        output_json(
            json_pack("{s:s, s:i, s:s}", "cluster", order->id, "node", id, "directory", directory));
    else
        (void)printf("Created the files of node %u in %s.\n\n"
                     "1. Copy the directory to its host, and start it there:\n"
                     "     conclaved --config %s/node.ini\n"
                     "2. Add it to the cluster:\n     conclave member add %s --wait 1m\n",
                     id, directory, directory, node);
}

// So that the command can be repeated.
static void remove_node(const char *root, uint16_t id) {
    (void)unlink(PATH("%s/node-%u/node.ini", root, id));
    (void)unlink(PATH("%s/node-%u/" SECRET_FILE, root, id));
    (void)rmdir(PATH("%s/node-%u", root, id));
}

static int extend_cluster(struct order *order, const struct config *model, const char *node) {
    static struct config config;
    char root[PATH_MAX];
    unsigned id = (unsigned)strtoul(node, NULL, 10);
    if (!take_directory(order, root)) return EXIT_USAGE;
    if (access(PATH("%s/node-%u", root, id), F_OK) == 0) {
        output_error("usage", "%s/node-%u exists: choose another id, or remove that directory.",
                     order->directory, id);
        return EXIT_USAGE;
    }
    if (!check_order(order, id, &config)) return EXIT_USAGE;
    if (!make_node(order, &config, root, config.node.id)) {
        remove_node(root, config.node.id);
        return failed(order);
    }
    print_node(order, config.node.id, node);
    warn_of_other_settings(model, &config);
    return EXIT_DONE;
}

static int run_cluster_extend(struct cli *cli, struct args *args) {
    static struct config model;
    struct order order = {.directory = "cluster", .valid_ms = VALID_MS};
    struct words words;
    char id[24];
    int ends = cli_read(cli, args, &order, &words);
    if (ends >= 0) return ends;
    const char *node = words.word[0];
    if (!strchr(node, '@') || strpbrk(node, "\n\r#;, ") ||
        (order.nodes && strpbrk(order.nodes, "\n\r#;"))) {
        output_error("usage", "Write each node as ID@HOST:PORT, for example 4@10.0.0.4:7100.");
        return EXIT_USAGE;
    }
    if (!read_model(&order, &model)) return EXIT_USAGE;
    if (model.consensus.bft) {
        output_error("usage", "The members of a cluster in the Byzantine mode cannot change: "
                              "restore a backup into a new one.");
        return EXIT_USAGE;
    }
    char *nodes = nodes_with(order.nodes, &model, node);
    (void)snprintf(id, sizeof id, "0x%" PRIx64, model.node.cluster);
    order.id = id;
    order.nodes = nodes;
    order.groups = model.groups;
    order.pre_shared = model.security.credentials[0] == 0;
    if (!order.data_dir && !is_local(&model)) order.data_dir = model.data_dir;
    ends = extend_cluster(&order, &model, node);
    free(nodes);
    return ends;
}

// ---------------------------------------------------------------- single files

static int run_credentials_new(struct cli *cli, struct args *args) {
    struct order order = {.directory = "cluster/authority", .valid_ms = VALID_MS};
    struct words words;
    int ends = cli_read(cli, args, &order, &words);
    if (ends >= 0) return ends;
    const char *name = words.word[0], *path = order.out ? order.out : PATH("%s.pem", name);
    if (!check_name(name)) return EXIT_USAGE;
    if (strlen(name) <= CONCLAVE_IDENTITY_MAX && (order.out || !strchr(name, '/')))
        return print_file(make_client(&order, order.directory, name, path), &order, path);
    output_error("usage",
                 "NAME can have at most 128 bytes. If it has a slash, name the file with --out.");
    return EXIT_USAGE;
}

static int run_credentials_node(struct cli *cli, struct args *args) {
    struct order order = {
        .directory = "cluster/authority", .out = "node.pem", .valid_ms = VALID_MS};
    struct words words;
    uint64_t id;
    int ends = cli_read(cli, args, &order, &words);
    if (ends >= 0) return ends;
    if (!parse_number("ID", words.word[0], 1, UINT16_MAX, &id)) return EXIT_USAGE;
    const struct authority_order certificate = {.node = (uint16_t)id,
                                                .valid_s = order.valid_ms / 1000};
    return print_file(authority_certify(PATH("%s/" AUTHORITY_FILE, order.directory), &certificate,
                                        order.out, order.error),
                      &order, order.out);
}

static int run_credentials_secret(struct cli *cli, struct args *args) {
    struct order order = {0};
    struct words words;
    int ends = cli_read(cli, args, NULL, &words);
    return ends >= 0 ? ends
                     : print_file(authority_new_secret(words.word[0], order.error), &order,
                                  words.word[0]);
}

// ---------------------------------------------------------------- verbs

static const struct option_spec cluster_options[] = {
    {0, "nodes", "ID@HOST:PORT,...", OPTION_TEXT, AT(nodes), 0, 0,
     "the nodes, as in [cluster] nodes"},
    {0, "dir", "DIR", OPTION_TEXT, AT(directory), 0, 0,
     "the directory to create (default: cluster)"},
    {0, "id", "ID", OPTION_TEXT, AT(id), 0, 0,
     "the cluster's id (default: a random one). Give it to make keys for an open cluster that "
     "exists"},
    {0, "protocol", "raft|bft", OPTION_CHOICE, AT(bft), 0, 0,
     "raft (default) survives crashes; bft also survives nodes that lie, and needs at least 4"},
    {0, "groups", "N", OPTION_NUMBER, AT(groups), 1, CONCLAVE_GROUPS_MAX,
     "number of Raft groups (default 1)"},
    {0, "data-dir", "DIR", OPTION_TEXT, AT(data_dir), 0, 0,
     "of each node (default: /var/lib/conclave/data; on the loopback address, one below --dir)"},
    {0, "pre-shared", NULL, OPTION_FLAG, AT(pre_shared), 0, 0,
     "use pre-shared keys only, and no certificates"},
    VALID_OPTION,
    {0},
};
const struct verb verb_cluster_new = {
    .name = "cluster new",
    .summary = "create the configurations and keys of a secure cluster",
    .options = cluster_options,
    .help = "It creates a directory for each node, one for the first administrator, and one for "
            "the authority that issues further credentials.",
    .example = "  $ conclave cluster new --nodes 1@10.0.0.1:7100,2@10.0.0.2:7100,3@10.0.0.3:7100\n",
    .exits = EXITS,
    .run = run_cluster_new,
};

static const struct option_spec extend_options[] = {
    {0, "dir", "DIR", OPTION_TEXT, AT(directory), 0, 0, "made by cluster new (default: cluster)"},
    {0, "nodes", "ID@HOST:PORT,...", OPTION_TEXT, AT(nodes), 0, 0,
     "the present members (default: the list of the node in DIR with the highest id)"},
    {0, "data-dir", "DIR", OPTION_TEXT, AT(data_dir), 0, 0,
     "of the new node (default: as that node has it; on the loopback address, one below --dir)"},
    VALID_OPTION,
    {0},
};
const struct verb verb_cluster_extend = {
    .name = "cluster extend",
    .words = "ID@HOST:PORT",
    .summary = "create the configuration and keys of a further node of a secure cluster",
    .options = extend_options,
    .help =
        "It creates DIR/node-ID, with the cluster's own secret and a certificate of its authority. "
        "No cluster is contacted: start the node, and run 'conclave member add'.",
    .example = "  $ conclave cluster extend 4@10.0.0.4:7100\n",
    .exits = EXITS,
    .run = run_cluster_extend,
};

static const struct option_spec file_options[] = {
    {0, "pre-shared", NULL, OPTION_FLAG, AT(pre_shared), 0, 0,
     "make a pre-shared key, even if the authority has a certificate"},
    {0, "authority", "DIR", OPTION_TEXT, AT(directory), 0, 0,
     "made by cluster new (default: cluster/authority)"},
    {0, "out", "FILE", OPTION_TEXT, AT(out), 0, 0,
     "the file to create, or - for standard output (default: NAME.pem, or node.pem)"},
    VALID_OPTION,
    {0},
};
const struct verb verb_credentials_new = {
    .name = "credentials new",
    .words = "NAME",
    .summary = "create a file with credentials for a client",
    .options = file_options,
    .help = "The client names the file in CONCLAVE_CREDENTIALS. It may do nothing until 'conclave "
            "identity set' gives NAME a role.",
    .example = "  $ conclave credentials new billing\n  billing.pem\n",
    .exits = EXITS,
    .run = run_credentials_new,
};
const struct verb verb_credentials_node = {
    .name = "credentials node",
    .words = "ID",
    .summary = "create the certificate of a further node, or renew one",
    .options = file_options + 1,
    .help = "A running node reads the file again when it is replaced. 'conclave cluster extend' "
            "creates all files of a new node.",
    .example = "  $ conclave credentials node 4\n  node.pem\n",
    .exits = EXITS,
    .run = run_credentials_node,
};
const struct verb verb_credentials_secret = {
    .name = "credentials secret",
    .words = "FILE",
    .summary = "create a new secret for the nodes of a cluster",
    .help =
        "docs/operating/security.md explains how it replaces the old one while the cluster serves.",
    .example = "  $ conclave credentials secret new.secret\n  new.secret\n",
    .exits = EXITS,
    .run = run_credentials_secret,
    .names = NAMES_FILES,
};
