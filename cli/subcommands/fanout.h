// Asks all endpoints in parallel.
//
// Each endpoint has its own handle. So a silent node does not delay the others, and a node of
// another cluster can answer. (A shared handle drops packets from other clusters.)
#ifndef CONCLAVE_CLI_FANOUT_H
#define CONCLAVE_CLI_FANOUT_H

#include "subcommands_internal.h"

#define FANOUT_TIMEOUT_MS 1000u // default; a running node answers much faster
#define FANOUT_NODES_MAX  (CONCLAVE_ENDPOINTS_MAX + CONCLAVE_MEMBERS_MAX)

struct fanout_node {
    char *endpoint;                    // as given
    char address[ENDPOINT_TEXT_BYTES]; // the endpoint resolves to this
    bool named;         // the user has named the endpoint. False: the table of members has
    uint16_t member;    // the id of the member at this address. 0: not known
    conclave_t *handle; // NULL: the name does not resolve, or its several addresses are all silent
    bool open;          // still waiting for an answer; the caller clears it
    enum conclave_status status;
    struct conclave_node node;
    struct conclave_health health;
    struct conclave_release release;
    char links[CONCLAVE_VALUE_MAX + 1]; // the state of its network links, as text
    struct records records;             // rows of output, for the caller
};
struct fanout { // the nodes of one group, and their answers
    uint32_t group;
    uint32_t count;
    struct fanout_node nodes[FANOUT_NODES_MAX]; // the named ones first
};

struct fanouts { // one for each group of the cluster, usually just one
    uint32_t count;
    struct fanout list[CONCLAVE_GROUPS_MAX];
};

// Opens a handle for each endpoint, calls `start` for it (which sets `open` and `status`), and
// waits until no node is open. If the cluster has several groups, repeats this for each group.
// Returns EXIT_DONE, or prints an error and returns the exit status. Always call fanout_close()
// afterwards.
enum exit_status fanout_ask(struct cli *cli, struct fanouts *fanouts,
                            void (*start)(struct fanout_node *node));
// Waits until no node is open, after the caller has asked again.
void fanout_wait(struct fanouts *fanouts);
// Adds the members of this cluster that no endpoint names, and asks them for their status. Drops the nodes
// that were added earlier, but are no longer members at that address.
void fanout_follow_members(struct cli *cli, struct fanouts *fanouts, uint64_t cluster,
                           const struct conclave_members *members);
void fanout_close(struct fanouts *fanouts);
// Returns a node that has refused the caller's credentials. NULL: none has.
const struct fanout_node *fanout_find_refusal(const struct fanouts *fanouts);
// Returns EXIT_DONE if any node answered. Otherwise prints an error, and returns EXIT_UNREACHABLE
// or the exit status for refused credentials.
enum exit_status fanout_reached(const struct cli *cli, const struct fanouts *fanouts);

void ask_for_status(struct fanout_node *node); // for fanout_ask()
static inline bool node_answered(const struct fanout_node *node) {
    return node->status == CONCLAVE_OK;
}

#endif
