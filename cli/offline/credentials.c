// conclave cluster new and extend, conclave credentials: make the files of a secure cluster.
#include <conclave/access.h>
#include <signal.h>
#include <sys/random.h>

#include "gateway_identity.h"
#include "offline_internal.h"

#define VOTER_FILE  "voter.key"
#define VOTERS_FILE "voters.pem"
#define BFT_SETTINGS                                                                               \
    "[consensus]\nprotocol = bft\nkey = " VOTER_FILE "\n\n[raft]\nlog_size = 64MiB\n\n"

static int print_file(bool made, const struct credentials_parameters *wanted, const char *path) {
    return made ? files_print((const char *[]){path, NULL}) : files_failed(wanted->error);
}

// ---------------------------------------------------------------- a new cluster

static bool make_directory(struct credentials_parameters *wanted, const char *path) {
    return files_make_directory(path, "--dir", wanted->error);
}

static bool has_secret(const struct credentials_parameters *wanted) {
    return wanted->pre_shared || wanted->adds_secret;
}

// The file has both switches that release 0.8.0 turns on by default, in case a node returns to it.
// The status port gets the number of the node's UDP port, so that nodes on one machine have
// different ones.
static char *config_text(const struct credentials_parameters *wanted, unsigned node,
                         const char *data_dir, uint16_t port) {
    char *text;
    if (asprintf(&text,
                 "[cluster]\nid = %s\nnodes = %s\ngroups = %" PRIu64
                 "\nbootstrap = off\n\n[node]\nid = %u\ndata_dir = \"%s\"\n\n[status]\nlisten = "
                 "127.0.0.1:%u\n\n"
                 "[limits]\nhistory = 64MiB\n\n[wal]\nsubmit = worker\n\n"
                 "%s[security]\n%s%sadministrators = " ADMINISTRATOR "\n%s",
                 wanted->id, wanted->nodes, wanted->groups, node, data_dir, port,
                 wanted->bft ? BFT_SETTINGS : "",
                 has_secret(wanted) ? "secret = " SECRET_FILE "\n" : "",
                 wanted->pre_shared    ? ""
                 : wanted->adds_secret ? "credentials = node.pem\npre_shared = on\n"
                                       : "credentials = node.pem\npre_shared = off\n",
                 wanted->gateway_names ? PATH("gateways = %s\n", wanted->gateway_names) : "") < 0)
        output_no_memory();
    return text;
}

static uint16_t port_of_node(const struct config *config, uint16_t id) {
    uint32_t i = 0;
    while (i + 1 < config->node.node_count && config->node.nodes[i].id != id) i++;
    return config->hosts[i].port;
}

// Checks the options with conclaved's own parser.
static bool check_parameters(const struct credentials_parameters *wanted, unsigned node,
                             struct config *config) {
    static struct config_errors errors;
    char *text = config_text(wanted, node, wanted->data_dir ? wanted->data_dir : "data", 1);
    bool valid = config_parse(config, "options", text, strlen(text), &errors);
    free(text);
    if (valid) return true;
    const char *why = strchr(errors.list[0].text, '[');
    return usage_refuse("No node would start with these options: %s.",
                        why ? why : errors.list[0].text);
}

static bool is_local(const struct config *config) {
    bool local = true;
    for (uint32_t i = 0; i < config->node.node_count; i++)
        local &= config->node.nodes[i].endpoint >> 40 == 127 ||
                 strcmp(config->hosts[i].host, "localhost") == 0 ||
                 strcmp(config->hosts[i].host, "::1") == 0;
    return local;
}

static bool make_node(struct credentials_parameters *wanted, const struct config *config,
                      const char *root, uint16_t id) {
    const char *directory = PATH("%s/node-%u", root, id);
    const char *data_dir = wanted->data_dir   ? wanted->data_dir
                           : is_local(config) ? PATH("%s/data", directory)
                                              : "/var/lib/conclave/data";
    const struct authority_parameters certificate = {.node = id,
                                                     .valid_s = wanted->valid_ms / 1000};
    char *text = config_text(wanted, id, data_dir, port_of_node(config, id));
    bool made =
        make_directory(wanted, directory) &&
        files_write_text(PATH("%s/node.ini", directory), text, wanted->error) &&
        (!wanted->bft || authority_write_voter(&wanted->voters, id,
                                               PATH("%s/" VOTER_FILE, directory), wanted->error)) &&
        (!has_secret(wanted) ||
         authority_copy_secret(PATH("%s/authority/" SECRET_FILE, root),
                               PATH("%s/" SECRET_FILE, directory), wanted->error)) &&
        (wanted->pre_shared ||
         authority_certify(PATH("%s/authority/" AUTHORITY_FILE, root), &certificate,
                           PATH("%s/node.pem", directory), wanted->error));
    free(text);
    return made;
}

static enum authority_key key_of(const struct credentials_parameters *wanted,
                                 enum authority_key fallback) {
    return wanted->key != AUTHORITY_KEYS ? wanted->key : fallback;
}

static bool make_client(struct credentials_parameters *wanted, const char *authority,
                        const char *name, const char *path) {
    const struct authority_parameters credentials = {
        .name = name, .valid_s = wanted->valid_ms / 1000, .key = key_of(wanted, AUTHORITY_ED25519)};
    const char *certifier = PATH("%s/" AUTHORITY_FILE, authority);
    if (wanted->pre_shared && files_exist(certifier) &&
        !files_exist(PATH("%s/" SECRET_FILE, authority))) {
        (void)snprintf(wanted->error, sizeof wanted->error,
                       "%.100s has no " SECRET_FILE ", because the cluster uses only certificates. "
                       "To add passwords, see docs/operating/gateway-users.md",
                       authority);
        return false;
    }
    if (wanted->pre_shared && files_exist(certifier))
        output_error("warning",
                     "The nodes accept this key only with pre_shared = on in [security]. 'cluster "
                     "new' writes off.");
    if (wanted->pre_shared || (wanted->key == AUTHORITY_KEYS && !files_exist(certifier) &&
                               files_exist(PATH("%s/" SECRET_FILE, authority))))
        return authority_pre_share(PATH("%s/" SECRET_FILE, authority), &credentials, path,
                                   wanted->error);
    return authority_certify(certifier, &credentials, path, wanted->error);
}

static bool make_voters(struct credentials_parameters *wanted, const struct config *config,
                        const char *root) {
    for (uint32_t i = 0; i < config->node.node_count; i++)
        if (!authority_add_voter(&wanted->voters, config->node.nodes[i].id, wanted->error))
            return false;
    return authority_write_voter(&wanted->voters, 0, PATH("%s/" VOTERS_FILE, root), wanted->error);
}

static bool make_cluster(struct credentials_parameters *wanted, const struct config *config,
                         const char *root, const char *endpoints) {
    const char *authority = PATH("%s/authority", root),
               *pem = PATH("%s/" ADMINISTRATOR "/" ADMINISTRATOR ".pem", root);
    wanted->voters.list.cluster = config->node.cluster;
    bool made = make_directory(wanted, authority) &&
                (!wanted->bft || make_voters(wanted, config, root)) &&
                (!wanted->pre_shared ||
                 authority_new_secret(PATH("%s/" SECRET_FILE, authority), wanted->error)) &&
                (wanted->pre_shared ||
                 authority_new_with(PATH("%s/" AUTHORITY_FILE, authority), &wanted->voters.list,
                                    key_of(wanted, AUTHORITY_ED25519), wanted->error));
    for (uint32_t i = 0; made && i < config->node.node_count; i++)
        made = make_node(wanted, config, root, config->node.nodes[i].id);
    return made && make_directory(wanted, PATH("%s/" ADMINISTRATOR, root)) &&
           make_client(wanted, authority, ADMINISTRATOR, pem) &&
           files_write_text(
               PATH("%s/" ADMINISTRATOR "/env", root),
               PATH("export CONCLAVE_ENDPOINTS='%s'\nexport CONCLAVE_CREDENTIALS='%s'\n", endpoints,
                    pem),
               wanted->error) &&
           files_complete(root, wanted->error) &&
           gateway_files_make(&wanted->gateways, root, wanted->error);
}

static void print_cluster(const struct credentials_parameters *wanted, const struct config *config,
                          const char *endpoints) {
    const char *directory = wanted->directory;
    if (output_manner.format == OUTPUT_JSON) {
        json_t *gateways =
            wanted->gateways.count ? gateway_files_json(&wanted->gateways, directory) : NULL;
        output_json(json_pack("{s:s, s:s, s:s, s:o*}", "cluster", wanted->id, "directory",
                              directory, "endpoints", endpoints, "gateways", gateways));
        return;
    }
    (void)printf("Created the files of cluster %s in %s.\n\n1. %s:\n", wanted->id, directory,
                 is_local(config) ? "Start the nodes"
                                  : "Copy each node's directory to its host, and start it there");
    for (uint32_t i = 0; i < config->node.node_count; i++)
        (void)printf("     conclaved --config %s/node-%u/node.ini\n", directory,
                     config->node.nodes[i].id);
    (void)printf("2. Found the cluster once, as its administrator:\n     . %s/" ADMINISTRATOR
                 "/env && conclave cluster init\n",
                 directory);
    if (wanted->gateways.count) gateway_files_print(&wanted->gateways, directory, 3);
    (void)printf("\nKeep %s/authority safe: whoever has it can make credentials.\n", directory);
    if (wanted->bft)
        (void)puts("The Byzantine mode is experimental. When the nodes have their directories, "
                   "move these off\nthis machine: together they speak for the cluster, and a "
                   "stolen " VOTER_FILE " cannot be replaced.");
}

static bool check_key(const struct credentials_parameters *wanted) {
    if (!wanted->pre_shared || (wanted->key == AUTHORITY_KEYS && !wanted->split)) return true;
    return usage_refuse("%s is for certificates, so it does not go with --pre-shared.",
                        wanted->split ? "--split" : "--key-type");
}

static bool check_gateways(struct credentials_parameters *wanted) {
    struct gateway_parameters *gateways = &wanted->gateways;
    if (gateways->list && !wanted->pre_shared) wanted->gateway_names = GATEWAY_IDENTITY;
    gateways->valid_ms = wanted->valid_ms;
    gateways->groups = wanted->groups;
    gateways->pre_shared = wanted->pre_shared;
    if (gateways->list || (!gateways->names && !gateways->serve))
        return gateway_files_check(gateways) && gateway_files_check_logins(gateways);
    return usage_refuse("--names and --serve are for gateways: add --gateways ID@HOST,...");
}

int cluster_new_main(struct cli *cli, struct args *args) {
    static struct config config;
    struct credentials_parameters wanted = {
        .directory = "cluster", .groups = 1, .valid_ms = VALID_MS, .key = AUTHORITY_KEYS};
    struct words words;
    char id[24], root[PATH_MAX];
    uint64_t random = 0;
    int ends = cli_read(cli, args, &wanted, &words);
    if (ends >= 0) return ends;
    if (!wanted.nodes || strpbrk(wanted.nodes, "\n\r#;"))
        return usage_error("--nodes needs the list of nodes. Example: --nodes "
                           "1@10.0.0.1:7100,2@10.0.0.2:7100,3@10.0.0.3:7100.");
    if (getrandom(&random, sizeof random, 0) != sizeof random) random = (uint64_t)getpid();
    (void)snprintf(id, sizeof id, "0x%" PRIx64, random | 1);
    if (!wanted.id) wanted.id = id;
    if (!check_key(&wanted) || !check_gateways(&wanted) ||
        !check_parameters(&wanted, (unsigned)strtoul(wanted.nodes, NULL, 10), &config) ||
        !files_take_root(wanted.directory, root))
        return EXIT_USAGE;
    char *endpoints = files_endpoints_of(wanted.nodes);
    wanted.gateways.endpoints = endpoints;
    wanted.gateways.cluster = config.node.cluster;
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); // a signal must not leave half of the files
    bool made = make_directory(&wanted, wanted.directory) &&
                make_cluster(&wanted, &config, root, endpoints);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    explicit_bzero(&wanted.voters, sizeof wanted.voters);
    if (made) print_cluster(&wanted, &config, endpoints);
    if (made && wanted.id != id && output_manner.format != OUTPUT_JSON)
        output_error("warning",
                     "These keys are new, so nodes that already have keys refuse them. %s",
                     wanted.bft ? "A cluster in the Byzantine mode cannot get further nodes."
                                : "For a further node of a secure cluster, use 'conclave cluster "
                                  "extend'.");
    free(endpoints);
    return made ? EXIT_DONE : files_failed(wanted.error);
}

// ---------------------------------------------------------------- a further node

// The members, and then the new node. The caller frees it.
static char *nodes_with(const char *members, const struct config *model, const char *node) {
    char *text, *listed = files_nodes_of(model);
    if (asprintf(&text, "%s%s%s", members ?: listed, members && !*members ? "" : ",", node) < 0)
        output_no_memory();
    free(listed);
    return text;
}

// A node adopts larger limits of tables. `ours` has a line with the same key.
static bool is_adopted(const char *line, const char *ours) {
    int key = (int)strcspn(line, "=") + 1;
    const char *own = strstr(ours, PATH("\n%.*s", key, line));
    return strstr(line, "[limits]") == line && !strstr(line, "history") &&
           !strstr(line, "watches") && own && atol(line + key) > atol(own + 1 + key);
}

// `theirs` are the settings of this node.
static void warn_of_other_settings(uint16_t node, char *theirs, const struct config *config) {
    char ours[WIRE_VALUE_MAX];
    config_shared_settings(config, ours, sizeof ours);
    const char *lines = PATH("%s\n", ours);
    // The first line lists the nodes.
    for (char *rest = strchr(theirs, '\n'), *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (!*line || strstr(lines, PATH("\n%s\n", line)) || is_adopted(line, lines)) continue;
        int key = (int)strcspn(line, ":="); // the settings of [security] have a colon
        output_error("warning", "Node %u has '%.*s%s%s'. Set the same in the new node.ini.", node,
                     key, line, line[key] == ':' ? " =" : "=", line + key + (line[key] != 0));
    }
}

static void print_node(const struct credentials_parameters *wanted, uint16_t id, const char *node) {
    const char *directory = PATH("%s/node-%u", wanted->directory, id);
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:s, s:i, s:s}", "cluster", wanted->id, "node", id, "directory",
                              directory));
    else
        (void)printf("Created the files of node %u in %s.\n\n"
                     "1. Copy the directory to its host, and start it there:\n"
                     "     conclaved --config %s/node.ini\n"
                     "2. Add it to the cluster:\n     conclave member add %s --wait 1m\n",
                     id, directory, directory, node);
}

static int make_further_node(struct credentials_parameters *wanted, const struct config *model,
                             struct running_cluster *cluster, const char *root, unsigned id,
                             const char *node) {
    static struct config config;
    if (!check_parameters(wanted, id, &config)) return EXIT_USAGE;
    if (!make_node(wanted, &config, root, config.node.id)) {
        files_remove_directory(
            PATH("%s/node-%u", root, config.node.id)); // so that it can be repeated
        return files_failed(wanted->error);
    }
    print_node(wanted, config.node.id, node);
    if (cluster->settings[0] == 0) {
        cluster->leader = model->node.id;
        config_shared_settings(model, cluster->settings, sizeof cluster->settings);
    }
    warn_of_other_settings(cluster->leader, cluster->settings, &config);
    return EXIT_DONE;
}

static int extend_cluster(struct cli *cli, struct credentials_parameters *wanted,
                          const struct config *model, const char *node) {
    struct running_cluster cluster = {0};
    char root[PATH_MAX];
    unsigned id = (unsigned)strtoul(node, NULL, 10);
    if (!files_take_root(wanted->directory, root)) return EXIT_USAGE;
    if (files_exist(PATH("%s/node-%u", root, id)))
        return usage_error("%s/node-%u exists: choose another id, or remove that directory.",
                           wanted->directory, id);
    enum conclave_status asked =
        wanted->nodes ? CONCLAVE_OK
                      : running_cluster_ask(cli, wanted->directory, model, id, &cluster);
    char *nodes = nodes_with(wanted->nodes ?: cluster.nodes, model, node);
    wanted->nodes = nodes;
    wanted->adds_secret =
        model->security.pre_shared || (strstr(cluster.settings, "[security] pre_shared: on") &&
                                       files_exist(PATH("%s/authority/" SECRET_FILE, root)));
    int ends = make_further_node(wanted, model, &cluster, root, id, node);
    if (ends == EXIT_DONE && asked != CONCLAVE_OK)
        output_error("warning",
                     "The cluster has not told its members (%s), so [cluster] nodes comes from the "
                     "file of node %u. If the members have changed since, correct that line.",
                     conclave_status_name(asked), model->node.id);
    if (ends == EXIT_DONE && cluster.retired != 0)
        output_error("warning",
                     "The cluster will not add node %u, because it has removed node %u. Make the "
                     "files again with a higher id than that.",
                     id, cluster.retired);
    free(nodes);
    free(cluster.nodes);
    return ends;
}

int cluster_extend_main(struct cli *cli, struct args *args) {
    static struct config model;
    struct credentials_parameters wanted = {.directory = "cluster", .valid_ms = VALID_MS};
    struct words words;
    char id[24];
    int ends = cli_read(cli, args, &wanted, &words);
    if (ends >= 0) return ends;
    const char *node = words.word[0];
    if (!strchr(node, '@') || strpbrk(node, "\n\r#;, ") ||
        (wanted.nodes && strpbrk(wanted.nodes, "\n\r#;")))
        return usage_error("Write each node as ID@HOST:PORT, for example 4@10.0.0.4:7100.");
    if (!files_read_model(wanted.directory, &model)) return EXIT_USAGE;
    if (model.consensus.bft)
        return usage_error("The members of a cluster in the Byzantine mode cannot change: "
                           "restore a backup into a new one.");
    (void)snprintf(id, sizeof id, "0x%" PRIx64, model.node.cluster);
    wanted.id = id;
    wanted.groups = model.groups;
    wanted.pre_shared = model.security.credentials[0] == 0;
    wanted.gateway_names = model.security.gateways[0] ? model.security.gateways : NULL;
    if (!wanted.data_dir && !is_local(&model)) wanted.data_dir = model.data_dir;
    return extend_cluster(cli, &wanted, &model, node);
}

// ---------------------------------------------------------------- single files

// The names of the files are those that Kubernetes gives to the parts of a secret for TLS.
static int make_split(struct credentials_parameters *wanted, const char *name,
                      const char *directory) {
    const struct authority_parameters credentials = {
        .name = name, .valid_s = wanted->valid_ms / 1000, .key = key_of(wanted, AUTHORITY_P256)};
    const char *authority = PATH("%s/" AUTHORITY_FILE, wanted->directory),
               *listeners = PATH("%s/" LISTENERS_FILE, wanted->directory);
    if (!files_exist(listeners)) listeners = NULL;
    // A TLS client that trusted the cluster's authority would take any node for a gateway.
    const char *paths[] = {PATH("%s/tls.key", directory), PATH("%s/tls.crt", directory),
                           PATH("%s/authority.crt", directory),
                           listeners ? PATH("%s/ca.crt", directory) : NULL, NULL};
    if (strcmp(directory, "-") == 0 || strlen(name) > TICKET_GATEWAY_NAME_MAX)
        return usage_error("%s.", strlen(name) > TICKET_GATEWAY_NAME_MAX
                                      ? "The name of a gateway's client can have at most 104 bytes"
                                      : "--split makes several files: give --out a directory");
    if (!files_make_directory(directory, "--out", wanted->error))
        return files_failed(wanted->error);
    if (!authority_certify_apart(authority, &credentials, paths[0], paths[1], wanted->error) ||
        !authority_publish(authority, paths[2], wanted->error) ||
        (listeners && !authority_publish(listeners, paths[3], wanted->error))) {
        files_remove_directory(directory);
        return files_failed(wanted->error);
    }
    if (!listeners)
        output_error("warning",
                     "%s has no ca.crt, because %s has no " LISTENERS_FILE
                     ". Put the authority that has signed the gateways' certificates there.",
                     directory, wanted->directory);
    return files_print(paths);
}

int credentials_new_main(struct cli *cli, struct args *args) {
    struct credentials_parameters wanted = {
        .directory = "cluster/authority", .valid_ms = VALID_MS, .key = AUTHORITY_KEYS};
    struct words words;
    int ends = cli_read(cli, args, &wanted, &words);
    if (ends >= 0) return ends;
    const char *name = words.word[0],
               *path = wanted.out ? wanted.out : PATH("%s%s", name, wanted.split ? "" : ".pem");
    if (!check_name(name) || !check_key(&wanted)) return EXIT_USAGE;
    if (strlen(name) > CONCLAVE_IDENTITY_MAX || (!wanted.out && strchr(name, '/')))
        return usage_error(
            "NAME can have at most 128 bytes. If it has a slash, name the file with --out.");
    if (wanted.split) return make_split(&wanted, name, path);
    return print_file(make_client(&wanted, wanted.directory, name, path), &wanted, path);
}

int credentials_node_main(struct cli *cli, struct args *args) {
    struct credentials_parameters wanted = {
        .directory = "cluster/authority", .out = "node.pem", .valid_ms = VALID_MS};
    struct words words;
    uint64_t id;
    int ends = cli_read(cli, args, &wanted, &words);
    if (ends >= 0) return ends;
    if (!parse_number("ID", words.word[0], 1, UINT16_MAX, &id)) return EXIT_USAGE;
    const struct authority_parameters certificate = {.node = (uint16_t)id,
                                                     .valid_s = wanted.valid_ms / 1000};
    return print_file(authority_certify(PATH("%s/" AUTHORITY_FILE, wanted.directory), &certificate,
                                        wanted.out, wanted.error),
                      &wanted, wanted.out);
}

int credentials_secret_main(struct cli *cli, const struct words *words) {
    struct credentials_parameters wanted = {0};
    return print_file(authority_new_secret(words->word[0], wanted.error), &wanted, words->word[0]);
}
