// Asks the running cluster for its current members and settings. See offline_internal.h.
#include "offline_internal.h"

#include <conclave/admin.h>

#include "names.h"

#define TIMEOUT_MS 2000u // default. That is enough for an election

static bool open_handle(struct cli *cli, const struct config *model, const char *endpoints) {
    const struct conclave_options options = {.endpoints = endpoints,
                                             .cluster = model->node.cluster,
                                             .timeout_ms = cli_timeout_ms(cli, TIMEOUT_MS)};
    cli_close(cli);
    return network_open(&cli->network, &options, &cli->handle) == EXIT_DONE;
}

static bool resolves_to(const struct host_port *name, const char *address) {
    struct names_lookup lookup = {0};
    struct resolved found = {0};
    bool same = false;
    names_await(&lookup, name, 1, (struct names_timeout){TIMEOUT_MS * MS_NS}, &found);
    names_end(&lookup);
    for (uint32_t i = 0; i < found.count; i++)
        same |=
            strcmp(endpoint_text(found.endpoints[i], (char[ENDPOINT_TEXT_BYTES]){0}), address) == 0;
    return same;
}

// The cluster knows only addresses. A member keeps its name in the model, if that is still right.
static bool find_host(const struct conclave_member *member, const struct config *model,
                      struct host_port *host) {
    for (uint32_t i = 0; i < model->node.node_count; i++) {
        *host = model->hosts[i];
        if (model->node.nodes[i].id == member->id &&
            (member->address[0] == 0 || resolves_to(host, member->address)))
            return true;
    }
    return host_port_parse(member->address, host) == HOST_PORT_GOOD;
}

// A cluster can have more members than a file can list, so the voters come first.
static char *list_members(const struct conclave_members *members, const struct config *model,
                          unsigned without) {
    static struct config listed;
    uint16_t count = 0;
    for (int votes = 1; votes >= 0; votes--)
        for (const struct conclave_member *member = members->list;
             member < members->list + members->count && count < RAFT_NODES_MAX - 1; member++)
            if (member->votes == votes && member->id != without &&
                member->goal != CONCLAVE_GOAL_GONE &&
                find_host(member, model, &listed.hosts[count]))
                listed.node.nodes[count++].id = member->id;
    listed.node.node_count = count;
    return files_nodes_of(&listed);
}

static void read_settings(void *context, const struct conclave_result *result) {
    struct running_cluster *cluster = context;
    (void)snprintf(cluster->settings, sizeof cluster->settings, "%.*s", (int)result->value_length,
                   (const char *)result->value);
}

static uint16_t find_retired(const struct conclave_members *members, unsigned id) {
    for (uint32_t i = 0; i < members->count; i++)
        if (members->list[i].id == id) return 0;
    return id <= members->retired ? members->retired : 0;
}

static void ask_leader(struct cli *cli, const struct config *model,
                       const struct conclave_members *members, struct running_cluster *cluster) {
    struct answer answer = {read_settings, cluster};
    for (const struct conclave_member *member = members->list;
         member < members->list + members->count; member++) {
        if (member->state != CONCLAVE_MEMBER_LEADS || member->address[0] == 0 ||
            !open_handle(cli, model, member->address))
            continue;
        cluster->leader = member->id;
        (void)answer_wait(cli, &answer,
                          conclave_node_settings_start(cli->handle, 0, answer_told, &answer));
    }
}

enum conclave_status running_cluster_ask(struct cli *cli, const char *directory,
                                         const struct config *model, unsigned without,
                                         struct running_cluster *cluster) {
    const char *given = cli->network.credentials,
               *administrator = PATH("%s/" ADMINISTRATOR "/" ADMINISTRATOR ".pem", directory);
    char *nodes = files_nodes_of(model), *endpoints = files_endpoints_of(nodes);
    struct conclave_members members;
    if (!network_has_credentials(&cli->network) && files_exist(administrator))
        cli->network.credentials = administrator;
    enum conclave_status status = open_handle(cli, model, cli->endpoints ?: endpoints)
                                      ? conclave_member_list(cli->handle, &members)
                                      : CONCLAVE_BAD_REQUEST;
    if (status == CONCLAVE_OK) {
        cluster->nodes = list_members(&members, model, without);
        cluster->retired = find_retired(&members, without);
        ask_leader(cli, model, &members, cluster);
    }
    cli_close(cli);
    cli->network.credentials = given;
    free(endpoints);
    free(nodes);
    return status;
}
