// Makes a gateway's directory, with its configuration and credentials. Also has the subcommands
// cluster gateway and cluster listener. See offline_internal.h.

#include <ctype.h>
#include <dirent.h>
#include <signal.h>

#include "gateway_identity.h"
#include "names.h"
#include "offline_internal.h"
#include "registry_protocols.h"

#define STATUS_PORT   "2381"
#define MIRROR_PREFIX "{etcd}/" // with several groups

// ---------------------------------------------------------------- the parameters

static bool add_host(struct authority_hosts *hosts, const char *text, size_t length) {
    const char *wrong = authority_add_host(hosts, text, length);
    if (!wrong) return true;
    char *shown = output_shown(text, length < 80 ? length : 80);
    output_error("usage", "'%s' %s.", shown, wrong);
    free(shown);
    return false;
}

// Finds the next item of a list with commas, without the blanks around it. False: there is none.
static bool next_item(const char **rest, const char **item, size_t *length) {
    if (!*rest) return false;
    *item = *rest + strspn(*rest, " \t");
    *length = strcspn(*item, ",");
    *rest = (*item)[*length] ? *item + *length + 1 : NULL;
    while (*length > 0 && isblank((unsigned char)(*item)[*length - 1])) --*length;
    return true;
}

static bool add_hosts(struct authority_hosts *hosts, const char *list) {
    const char *item;
    size_t length;
    while (next_item(&list, &item, &length))
        if (!add_host(hosts, item, length)) return false;
    return true;
}

static bool parse_gateway_item(struct gateway_parameters *wanted, const char *item, size_t length) {
    struct authority_hosts hosts = {0};
    size_t digits = strspn(item, "0123456789");
    unsigned long id = digits <= 5 ? strtoul(item, NULL, 10) : 0;
    if (digits == 0 || id == 0 || id > UINT16_MAX || item[digits] != '@' || item[digits + 1] == '*')
        return usage_refuse("Write each gateway as ID@HOST, with an ID from 1 to 65535, for "
                            "example 1@10.0.0.11.");
    if (!add_host(&hosts, item + digits + 1, length - digits - 1) ||
        !add_hosts(&hosts, wanted->names))
        return false;
    for (uint32_t i = 0; i < wanted->count; i++) {
        if (wanted->places[i].id != id && strcasecmp(wanted->places[i].host, hosts.list[0]) != 0)
            continue;
        return usage_refuse("Two gateways have the same id or host. On one machine, use "
                            "1@127.0.0.1,2@127.0.0.2.");
    }
    if (wanted->count == GATEWAYS_MAX)
        return usage_refuse("One command makes at most %u gateways.", GATEWAYS_MAX);
    struct gateway_place *place = &wanted->places[wanted->count++];
    place->id = (uint16_t)id;
    memcpy(place->host, hosts.list[0], sizeof place->host);
    return true;
}

// 0: there is no such word.
static uint32_t protocols_named(const char *word) {
    EACH_PROTOCOL(protocol) {
        if (strcmp(word, registry_protocols[protocol].name) == 0) return 1u << protocol;
    }
    return strcmp(word, "both") == 0 ? 1u << REGISTRY_ETCD | 1u << REGISTRY_REDIS : 0;
}

static bool parse_served_protocols(struct gateway_parameters *wanted) {
    const char *rest = wanted->serve ? wanted->serve : "both", *item;
    size_t length;
    while (next_item(&rest, &item, &length)) {
        uint32_t named = protocols_named(PATH("%.*s", (int)length, item));
        wanted->protocols |= named;
        if (named) continue;
        return usage_refuse("--serve takes one or more of " GATEWAY_SERVE_WORDS
                            ", separated by commas.");
    }
    return true;
}

static bool serves(const struct gateway_parameters *wanted, enum registry_protocol protocol) {
    return wanted->protocols >> protocol & 1;
}

bool gateway_files_check_logins(const struct gateway_parameters *wanted) {
    if (!wanted->pre_shared || !serves(wanted, REGISTRY_ZOOKEEPER)) return true;
    return usage_refuse("ZooKeeper's clients log in with certificates, but this cluster has "
                        "pre-shared keys. Leave zookeeper out of --serve. To serve them with the "
                        "gateway's identity, "
                        "add [zookeeper] listen and [users] identity = gateway to its file.");
}

bool gateway_files_check(struct gateway_parameters *wanted) {
    const char *rest = wanted->list, *item;
    size_t length;
    if (!parse_served_protocols(wanted)) return false;
    if (!wanted->identity) wanted->identity = GATEWAY_IDENTITY;
    while (next_item(&rest, &item, &length))
        if (!parse_gateway_item(wanted, item, length)) return false;
    return true;
}

// ---------------------------------------------------------------- the files

static bool is_loopback(const char *host) {
    struct host_port address = {.port = 1};
    (void)snprintf(address.host, sizeof address.host, "%s", host);
    return strcasecmp(host, "localhost") == 0 || endpoint_is_loopback(host_port_literal(&address));
}

static bool has_ipv6(const struct authority_hosts *hosts) {
    bool found = false;
    for (uint32_t i = 0; i < hosts->count; i++) found |= strchr(hosts->list[i], ':') != NULL;
    return found;
}

// A gateway on the loopback address is for a trial: it takes only that address, so that several
// fit on one machine. The caller frees the text.
static char *config_text(const struct gateway_parameters *wanted,
                         const struct authority_hosts *hosts, const char *directory) {
    const bool local = is_loopback(hosts->list[0]);
    const char *host = PATH(strchr(hosts->list[0], ':') ? "[%s]" : "%s", hosts->list[0]);
    const char *listen = local ? host : has_ipv6(hosts) ? "[::]" : "0.0.0.0";
    char *text;
    size_t length;
    FILE *out = allocated(open_memstream(&text, &length));
    (void)fprintf(out, "[cluster]\nendpoints = %s\n", wanted->endpoints);
    if (wanted->cluster) (void)fprintf(out, "id = 0x%" PRIx64 "\n", wanted->cluster);
    (void)fprintf(out, "\n[security]\ncredentials = gateway.pem\n\n[mirror]\ndata_dir = \"%s\"\n%s",
                  local ? PATH("%s/data", directory) : "/var/lib/conclave-gateway",
                  wanted->groups > 1 ? "prefix = " MIRROR_PREFIX "\n" : "");
    if (!serves(wanted, REGISTRY_ETCD)) (void)fputs("\n[etcd]\nlisten = off\n", out);
    EACH_PROTOCOL(protocol) {
        const struct protocol_words *words = &registry_protocols[protocol];
        if (serves(wanted, protocol))
            (void)fprintf(out, "\n[%s]\nlisten = %s:%u\nadvertise = %s://%s:%u\n", words->name,
                          listen, words->port, words->schemes[true], host, words->port);
    }
    (void)fprintf(out, "\n[status]\nlisten = %s:" STATUS_PORT "\n", local ? host : "127.0.0.1");
    (void)fprintf(out, "\n[tls]\ncertificate = listener.pem\nkey = listener.pem\n%s",
                  wanted->pre_shared ? "" : "client_authority = clients.crt\n");
    if (fclose(out) != 0) output_no_memory();
    return text;
}

static bool make_credentials(const struct gateway_parameters *wanted, const char *root,
                             const char *directory, char error[256]) {
    const struct authority_parameters credentials = {
        wanted->identity, .valid_s = wanted->valid_ms / 1000, .for_gateway = true};
    const char *authority = PATH("%s/authority/" AUTHORITY_FILE, root),
               *path = PATH("%s/gateway.pem", directory);
    if (wanted->pre_shared)
        return authority_pre_share(PATH("%s/authority/" SECRET_FILE, root), &credentials, path,
                                   error);
    return authority_certify(authority, &credentials, path, error) &&
           authority_publish(authority, PATH("%s/clients.crt", directory), error);
}

static bool fill_directory(const struct gateway_parameters *wanted,
                           const struct gateway_place *place, const char *root, char error[256]) {
    const char *directory = PATH("%s/gateway-%u", root, place->id);
    struct authority_hosts hosts = {0};
    bool valid =
        add_host(&hosts, place->host, strlen(place->host)) && add_hosts(&hosts, wanted->names);
    assert(valid); // gateway_files_check() has tried it
    char *text = config_text(wanted, &hosts, directory);
    bool made = valid && files_write_text(PATH("%s/gateway.ini", directory), text, error) &&
                make_credentials(wanted, root, directory, error) &&
                authority_certify_listener(PATH("%s/authority/" LISTENERS_FILE, root), &hosts,
                                           wanted->valid_ms / 1000,
                                           PATH("%s/listener.pem", directory), error);
    free(text);
    return made;
}

bool gateway_files_make(const struct gateway_parameters *wanted, const char *root,
                        char error[256]) {
    uint32_t begun = 0;
    bool made = true;
    while (made && begun < wanted->count) {
        const struct gateway_place *place = &wanted->places[begun];
        made = files_make_directory(PATH("%s/gateway-%u", root, place->id), "another id", error);
        begun += made;
        made = made && fill_directory(wanted, place, root, error);
    }
    while (!made && begun > 0)
        files_remove_directory(PATH("%s/gateway-%u", root, wanted->places[--begun].id));
    return made;
}

static bool has_line(const char *path, const char *wanted) {
    char line[64];
    bool found = false;
    FILE *file = fopen(path, "re");
    if (!file) return false;
    while (!found && fgets(line, sizeof line, file))
        found = strncasecmp(line, wanted, strlen(wanted)) == 0;
    (void)fclose(file);
    return found;
}

// Earlier gateways count too: they share the role, and must not lose a rule to later ones.
static bool has_gateway_for_consul(const char *directory) {
    bool found = false;
    DIR *list = opendir(directory);
    if (!list) return false;
    for (const struct dirent *each; !found && (each = readdir(list));)
        found = has_line(PATH("%s/%s/gateway.ini", directory, each->d_name), "[consul]");
    (void)closedir(list);
    return found;
}

static void print_role(const struct gateway_parameters *wanted, const char *directory, int step) {
    bool releases = has_gateway_for_consul(directory);
    (void)printf("%d. Let the gateways read the keys%s:\n     conclave role set mirror read:", step,
                 releases ? ", and release the locks of Consul's ended sessions" : "");
    if (releases) (void)printf(" read,write:%sconsul/", wanted->groups > 1 ? MIRROR_PREFIX : "");
    (void)printf("\n     conclave identity set '%s' mirror\n", wanted->identity);
}

void gateway_files_print(const struct gateway_parameters *wanted, const char *directory, int step) {
    print_role(wanted, directory, step);
    (void)printf("%d. %s:\n", step + 1,
                 is_loopback(wanted->places[0].host)
                     ? "Start each gateway"
                     : "Copy each gateway's directory to its host, and start it there");
    for (uint32_t i = 0; i < wanted->count; i++)
        (void)printf("     conclave-gateway --config %s/gateway-%u/gateway.ini\n", directory,
                     wanted->places[i].id);
    (void)printf("   Their clients trust %s/listeners.crt, and get %s.\n", directory,
                 wanted->pre_shared ? "passwords from 'conclave credentials new NAME'"
                                    : "their files from 'conclave credentials new NAME --split'");
}

json_t *gateway_files_json(const struct gateway_parameters *wanted, const char *directory) {
    json_t *list = json_array();
    for (const struct gateway_place *at = wanted->places; at < wanted->places + wanted->count; at++)
        (void)json_array_append_new(list,
                                    json_pack("{s:i, s:s, s:s, s:s}", "gateway", at->id, "host",
                                              at->host, "identity", wanted->identity, "directory",
                                              PATH("%s/gateway-%u", directory, at->id)));
    return list;
}

// ---------------------------------------------------------------- cluster gateway

static bool check_nodes(const char *nodes) {
    const char *item;
    size_t length;
    for (uint32_t count = 1; next_item(&nodes, &item, &length); count++) {
        const char *text = PATH("%.*s", (int)length, item), *at = strchr(text, '@');
        if (count <= CONCLAVE_ENDPOINTS_MAX && at && !strpbrk(text, "\n\r#;\"") &&
            host_port_parse(at + 1, &(struct host_port){0}) == HOST_PORT_GOOD)
            continue;
        return usage_refuse("--nodes: write 1 to %u nodes as ID@HOST:PORT, separated by commas.",
                            CONCLAVE_ENDPOINTS_MAX);
    }
    return true;
}

static bool check_identity(const struct gateway_parameters *wanted, const struct config *model) {
    const char *prefix = wanted->pre_shared ? "" : model->security.uri_prefix;
    if (!check_name(wanted->identity)) return false;
    if (strlen(wanted->identity) > WIRE_IDENTITY_MAX)
        return usage_refuse("--identity can have at most 128 bytes.");
    if (strncmp(wanted->identity, prefix, strlen(prefix)) == 0) return true;
    return usage_refuse(
        "The nodes have [security] uri_prefix: choose a name that begins with '%s', "
        "and give it to --identity.",
        prefix);
}

static void warn_of_listing(const struct gateway_parameters *wanted, const struct config *model) {
    const struct node_security *nodes = &model->node.security;
    if (wanted->pre_shared || identity_find(nodes->gateways, nodes->gateway_count, wanted->identity,
                                            (uint32_t)strlen(wanted->identity)) >= 0)
        return;
    if (strcmp(wanted->identity, GATEWAY_IDENTITY) == 0) return;
    output_error("warning",
                 "All nodes need '%s' in [security] gateways, and a restart after that change.",
                 wanted->identity);
}

static int add_gateways(const struct gateway_addition *addition, const struct config *model) {
    const struct gateway_parameters *wanted = &addition->gateways;
    char root[PATH_MAX], error[256];
    sigset_t all, before;
    if (!files_take_root(addition->directory, root) || !check_identity(wanted, model) ||
        !gateway_files_check_logins(wanted))
        return EXIT_USAGE;
    for (const struct gateway_place *at = wanted->places; at < wanted->places + wanted->count;
         at++) {
        if (!files_exist(PATH("%s/gateway-%u", root, at->id))) continue;
        return usage_error("%s/gateway-%u exists: choose another id, or remove that directory.",
                           addition->directory, at->id);
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); // a signal must not leave half of the files
    bool made = files_complete(root, error) && gateway_files_make(wanted, root, error);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    if (!made) return files_failed(error);
    if (output_manner.format == OUTPUT_JSON) {
        output_json(
            json_pack("{s:o}", "gateways", gateway_files_json(wanted, addition->directory)));
    } else {
        (void)printf("Created the files of %u gateway%s in %s.\n\n", wanted->count,
                     wanted->count == 1 ? "" : "s", addition->directory);
        gateway_files_print(wanted, addition->directory, 1);
    }
    (void)fflush(stdout);
    warn_of_listing(wanted, model);
    return EXIT_DONE;
}

int cluster_gateway_main(struct cli *cli, struct args *args) {
    static struct config model;
    struct gateway_addition addition = {"cluster", .gateways.valid_ms = VALID_MS};
    struct gateway_parameters *wanted = &addition.gateways;
    struct words words;
    int ends = cli_read(cli, args, &addition, &words);
    if (ends >= 0) return ends;
    wanted->list = words.word[0];
    if (!gateway_files_check(wanted) || (addition.nodes && !check_nodes(addition.nodes)) ||
        !files_check_authority(addition.directory))
        return EXIT_USAGE;
    const bool has_model = files_have_model(addition.directory);
    if (!has_model && !addition.nodes)
        return usage_error("%s has no node-ID/node.ini: name the nodes with --nodes.",
                           addition.directory);
    memset(&model, 0, sizeof model);
    if (has_model && !files_read_model(addition.directory, &model)) return EXIT_USAGE;
    struct running_cluster cluster = {0};
    if (cli->endpoints && !addition.nodes && !model.consensus.bft)
        (void)running_cluster_ask(cli, addition.directory, &model, 0, &cluster);
    char *nodes = cluster.nodes ?: files_nodes_of(&model),
         *endpoints = files_endpoints_of(addition.nodes ? addition.nodes : nodes);
    wanted->endpoints = endpoints;
    wanted->cluster = model.node.cluster;
    wanted->groups = model.groups;
    wanted->pre_shared =
        has_model ? model.security.credentials[0] == 0
                  : !files_exist(PATH("%s/authority/" AUTHORITY_FILE, addition.directory));
    ends = add_gateways(&addition, &model);
    free(nodes);
    free(endpoints);
    return ends;
}

// ---------------------------------------------------------------- cluster listener

int cluster_listener_main(struct cli *cli, struct args *args) {
    struct gateway_addition addition = {"cluster", .out = "listener.pem",
                                        .gateways.valid_ms = VALID_MS};
    struct authority_hosts hosts = {0};
    struct words words;
    char error[256];
    int ends = cli_read(cli, args, &addition, &words);
    if (ends >= 0) return ends;
    for (int i = 0; i < words.count; i++)
        if (!add_hosts(&hosts, words.word[i])) return EXIT_USAGE;
    if (!files_check_authority(addition.directory)) return EXIT_USAGE;
    bool made =
        files_complete(addition.directory, error) &&
        authority_certify_listener(PATH("%s/authority/" LISTENERS_FILE, addition.directory), &hosts,
                                   addition.gateways.valid_ms / 1000, addition.out, error);
    return made ? files_print((const char *[]){addition.out, NULL}) : files_failed(error);
}
