// Asks all endpoints in parallel, each through a client handle of its own. See fanout.h.
#include "fanout.h"

#include <poll.h>

static void on_status(void *context, const struct conclave_result *result) {
    struct fanout_node *node = context;
    node->open = false;
    node->status = result->status;
    if (result->node) node->node = *result->node;
    if (result->health) node->health = *result->health;
    if (result->release) node->release = *result->release;
    (void)snprintf(node->links, sizeof node->links, "%s",
                   result->value ? (const char *)result->value : "");
}

void ask_for_status(struct fanout_node *node) {
    node->status = conclave_node_status_start(node->handle, 0, on_status, node);
    node->open = node->status == CONCLAVE_OK;
}

// ---------------------------------------------------------------- endpoints

// `cluster`: only nodes of this cluster may answer. 0: any
static enum exit_status add_node(struct cli *cli, struct fanout *fanout,
                                 const struct address_choice *choice, uint64_t cluster) {
    struct conclave_options options = {
        .endpoints = address_chosen(choice),
        .cluster = cluster,
        .group = fanout->group,
        .timeout_ms = cli_timeout_ms(cli, FANOUT_TIMEOUT_MS),
        .operations = 1,
        .leases = 1,
        .locks = 1,
    };
    struct fanout_node *node = &fanout->nodes[fanout->count++];
    *node = (struct fanout_node){
        .endpoint = allocated(strdup(choice->given)), .named = true, .status = CONCLAVE_TIMEOUT};
    memcpy(node->address, choice->address, sizeof node->address);
    if (choice->silent || choice->late) return EXIT_DONE;
    // The whole list has been checked, so a bad endpoint is a name that does not resolve at the moment.
    enum exit_status opened = network_open(&cli->network, &options, &node->handle);
    return opened == EXIT_USAGE ? EXIT_DONE : opened;
}

static void close_node(struct fanout_node *node) {
    conclave_close(node->handle);
    free(node->endpoint);
    records_end(&node->records);
}

void fanout_wait(struct fanouts *fanouts) {
    for (;;) {
        struct pollfd fds[CONCLAVE_GROUPS_MAX * FANOUT_NODES_MAX];
        conclave_t *handles[CONCLAVE_GROUPS_MAX * FANOUT_NODES_MAX];
        int timeout_ms = -1;
        nfds_t open = 0;
        for (const struct fanout *f = fanouts->list; f < fanouts->list + fanouts->count; f++) {
            for (const struct fanout_node *node = f->nodes; node < f->nodes + f->count; node++) {
                if (!node->open) continue;
                handles[open] = node->handle;
                fds[open++] = (struct pollfd){.fd = conclave_fd(node->handle), .events = POLLIN};
                int ms = conclave_timeout_ms(node->handle);
                if (ms >= 0 && (timeout_ms < 0 || ms < timeout_ms)) timeout_ms = ms;
            }
        }
        if (open == 0) return;
        (void)poll(fds, open, timeout_ms);
        for (nfds_t i = 0; i < open; i++) conclave_process(handles[i]);
    }
}

static uint32_t most_groups(const struct fanout *fanout) { // that a node reported
    uint32_t most = 1;
    for (uint32_t i = 0; i < fanout->count; i++) {
        uint32_t groups = fanout->nodes[i].handle ? conclave_groups(fanout->nodes[i].handle) : 0;
        if (groups > most) most = groups;
    }
    return most;
}

enum exit_status fanout_ask(struct cli *cli, struct fanouts *fanouts,
                            void (*start)(struct fanout_node *node)) {
    fanouts->count = 0;
    uint32_t first = 0, groups = 1;
    enum exit_status exit_status = cli_open(cli); // also checks the list of endpoints
    if (exit_status == EXIT_DONE && !cli_take_group(cli, &first)) exit_status = EXIT_USAGE;
    struct address_choice choices[CONCLAVE_ENDPOINTS_MAX];
    uint32_t count = exit_status == EXIT_DONE ? addresses_of_endpoints(cli, choices) : 0;
    while (exit_status == EXIT_DONE && fanouts->count < groups) {
        struct fanout *fanout = &fanouts->list[fanouts->count];
        fanout->group = first + fanouts->count++;
        fanout->count = 0;
        while (exit_status == EXIT_DONE && fanout->count < count)
            exit_status = add_node(cli, fanout, &choices[fanout->count], 0);
        if (exit_status != EXIT_DONE) break;
        for (uint32_t i = 0; i < fanout->count; i++)
            if (fanout->nodes[i].handle) start(&fanout->nodes[i]);
        if (fanouts->count == 1) fanout_wait(fanouts); // its nodes tell the number of groups
        if (!cli->group) groups = most_groups(&fanouts->list[0]);
    }
    fanout_wait(fanouts);
    return exit_status;
}

void fanout_close(struct fanouts *fanouts) {
    for (struct fanout *f = fanouts->list; f < fanouts->list + fanouts->count; f++)
        for (uint32_t i = 0; i < f->count; i++) close_node(&f->nodes[i]);
}

const struct fanout_node *fanout_find_refusal(const struct fanouts *fanouts) {
    const struct fanout *fanout = &fanouts->list[0];
    for (const struct fanout_node *node = fanout->nodes; node < fanout->nodes + fanout->count;
         node++)
        if (node->status == CONCLAVE_UNAUTHENTICATED || node->status == CONCLAVE_DENIED)
            return node;
    return NULL;
}

enum exit_status fanout_reached(const struct cli *cli, const struct fanouts *fanouts) {
    const struct fanout *fanout = &fanouts->list[0]; // all groups of a node run in one process
    for (uint32_t i = 0; i < fanout->count; i++) {
        if (fanout->nodes[i].status == CONCLAVE_OK) return EXIT_DONE;
    }
    const struct fanout_node *node = fanout_find_refusal(fanouts);
    if (node) return cli_failed_with(cli, node->handle, node->endpoint, node->status);
    return fail_with(EXIT_UNREACHABLE, "timeout",
                     "No node answered within %u ms: check that the nodes run, that the endpoints "
                     "are right, and that no firewall blocks UDP.%s%s",
                     cli_timeout_ms(cli, FANOUT_TIMEOUT_MS),
                     network_has_credentials(&cli->network)
                         ? " An open cluster does not answer a client with credentials."
                         : "",
                     cli_endpoints_hint(cli));
}

// ---------------------------------------------------------------- members

static uint16_t member_at(const struct conclave_members *members, const char *address) {
    for (uint32_t i = 0; i < members->count && address[0]; i++)
        if (strcmp(members->list[i].address, address) == 0) return members->list[i].id;
    return 0;
}

static void drop_former_members(struct fanout *fanout, const struct conclave_members *members) {
    uint32_t kept = 0;
    for (struct fanout_node *node = fanout->nodes; node < fanout->nodes + fanout->count; node++) {
        node->member = member_at(members, node->address);
        if (node->named || node->member != 0)
            fanout->nodes[kept++] = *node;
        else
            close_node(node);
    }
    fanout->count = kept;
}

static bool has_member(const struct fanout *fanout, uint16_t id) {
    for (const struct fanout_node *n = fanout->nodes; n < fanout->nodes + fanout->count; n++)
        if (n->member == id || n->node.node == id) return true;
    return false;
}

static void add_member(struct cli *cli, struct fanout *fanout, uint64_t cluster,
                       const struct conclave_member *member) {
    struct address_choice choice = {.given = member->address};
    memcpy(choice.address, member->address, sizeof choice.address);
    (void)add_node(cli, fanout, &choice, cluster); // without a handle, it counts as silent
    struct fanout_node *node = &fanout->nodes[fanout->count - 1];
    node->named = false;
    node->member = member->id;
    if (node->handle) ask_for_status(node);
}

void fanout_follow_members(struct cli *cli, struct fanouts *fanouts, uint64_t cluster,
                           const struct conclave_members *members) {
    for (struct fanout *f = fanouts->list; f < fanouts->list + fanouts->count; f++) {
        drop_former_members(f, members);
        for (const struct conclave_member *m = members->list; m < members->list + members->count;
             m++)
            if (m->address[0] && !has_member(f, m->id) && f->count < FANOUT_NODES_MAX)
                add_member(cli, f, cluster, m);
    }
    fanout_wait(fanouts);
}
