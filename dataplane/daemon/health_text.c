// Explains why a node does not vote, and what to do. With durability = disk, no text may advise to
// remove or empty a directory, because it can be the last copy of some data. See daemon_internal.h.
#include "daemon_internal.h"

#include "names.h"

#define LIST_BYTES (WIRE_HEALTH_NODES * (ENDPOINT_TEXT_BYTES + 20))

// "node 2 (10.0.0.2:7100) and node 3 (10.0.0.3:7100)"
static const char *list(const struct node_options *options, const uint16_t on[WIRE_HEALTH_NODES],
                        char text[LIST_BYTES]) {
    int length = 0;
    for (uint32_t i = 0; i < WIRE_HEALTH_NODES && on[i] != 0; i++) {
        char address[ENDPOINT_TEXT_BYTES];
        const char *between = i == 0                                         ? ""
                              : i + 1 == WIRE_HEALTH_NODES || on[i + 1] == 0 ? " and "
                                                                             : ", ";
        length += sprintf(text + length, "%snode %u", between, on[i]);
        for (const struct node_peer *node = options->nodes;
             node < options->nodes + options->node_count; node++)
            if (node->id == on[i] && node->endpoint != 0)
                length += sprintf(text + length, " (%s)", endpoint_text(node->endpoint, address));
    }
    return length > 0 ? text : "the other nodes";
}

// A node hears nothing from a cluster that refuses its keys, and so takes it for a new one.
static const char *advise_on_keys(const struct node_options *options) {
    if (options->bft.keys != NULL)
        return "If they run already, this node may have a wrong certificate or the keys of another "
               "cluster: give it the files that were made together with theirs. ";
    if (options->security.handshakes == NULL) return "";
    return "If they run already, this node may have a wrong secret or certificate: make its files "
           "with 'conclave cluster extend', and do not start a new cluster. ";
}

static void state_is_lost(const char *how_many, char text[HEALTH_TEXT_BYTES]) {
    snprintf(text, HEALTH_TEXT_BYTES,
             "%s nodes have restarted, and with durability = memory this means that the state is "
             "lost. Before you restart any other node, save what is left with 'conclave snapshot "
             "save --without-leader'. Then start all nodes with empty data directories, and run "
             "'conclave cluster init'",
             how_many);
}

static void most_are_lost(const char *why, char text[HEALTH_TEXT_BYTES]) {
    snprintf(text, HEALTH_TEXT_BYTES,
             "most nodes have lost their data%s. The data that is left may be incomplete, so "
             "the cluster does not start by itself. Bring back the missing disks. If they are "
             "lost forever, stop all nodes and run 'conclave cluster recover DIR' on the "
             "newest data directory ('conclave cluster inspect' shows which one it is)",
             why);
}

static const char *what_it_lacks(const struct node_options *options, uint16_t disk) {
    if (disk == WIRE_DISK_BLANK) return "its data directory is empty, but other nodes have data";
    return options->memory ? "it has restarted, and so lost its log"
                           : "its disk may lack data that this node has acknowledged";
}

// `silent`: the nodes that do not answer; NULL: all do.
static void entries_are_missing(const char *silent, char text[HEALTH_TEXT_BYTES]) {
    if (silent != NULL)
        snprintf(
            text, HEALTH_TEXT_BYTES,
            "its log is damaged, and no node that runs has the missing entries. Start %s, which "
            "may have them",
            silent);
    else
        snprintf(text, HEALTH_TEXT_BYTES,
                 "its log is damaged, and no other node can send the missing entries. If the "
                 "cluster stays without a leader, stop all nodes and keep their directories. Then "
                 "restore a backup, or run 'conclave cluster recover DIR' on the one with the most "
                 "data ('conclave cluster inspect' shows what each has lost)");
}

static void explain_membership(uint16_t id, uint16_t wait, const char *on,
                               char text[HEALTH_TEXT_BYTES]) {
    if (wait == WIRE_WAIT_JOIN)
        snprintf(text, HEALTH_TEXT_BYTES,
                 "the cluster exists, and this node is not one of its members. To add it, run "
                 "'conclave member add %u@HOST:PORT'",
                 id);
    if (wait == WIRE_WAIT_REMOVED)
        snprintf(text, HEALTH_TEXT_BYTES,
                 "it has been removed from the cluster, and you can stop it. To join again, it "
                 "needs a new id and a new data directory");
    if (wait == WIRE_WAIT_ADDRESS)
        snprintf(text, HEALTH_TEXT_BYTES,
                 "%s expects it at another address. If it has moved, stop the process at the old "
                 "address, and run 'conclave member move %u HOST:PORT'",
                 on, id);
}

static void explain_first_start(const struct node_options *options, uint16_t wait, const char *on,
                                bool silent, char text[HEALTH_TEXT_BYTES]) {
    if (wait == WIRE_WAIT_BOOTSTRAP)
        snprintf(
            text, HEALTH_TEXT_BYTES,
            "its data directory is empty. If this is a new cluster, run 'conclave cluster "
            "init' once, when all its nodes run. Otherwise check [node] data_dir and [cluster] "
            "nodes, and start the nodes that have data. %s%s",
            silent ? advise_on_keys(options) : "",
            options->memory ? "If none has, the state is lost" : "If none has, restore a backup");
    else
        snprintf(text, HEALTH_TEXT_BYTES,
                 "its data directory is new, and a new cluster starts only when all its nodes run. "
                 "Waiting for %s. %s%s",
                 on, advise_on_keys(options),
                 options->bft.keys != NULL
                     ? "The Byzantine mode cannot start without them"
                     : "To start the cluster without them, restart every remaining node with "
                       "--first-start, but only if no node of this cluster has ever had data");
}

void health_text_wait(const struct node_options *options, const struct wire_health *health,
                      const char *trouble, char text[HEALTH_TEXT_BYTES]) {
    char nodes[LIST_BYTES], why[STORE_TROUBLE_BYTES + 8] = "";
    const char *on = list(options, health->on, nodes);
    if (trouble[0] != 0) snprintf(why, sizeof why, " (%s)", trouble);
    text[0] = 0;
    if (options->memory &&
        (health->wait == WIRE_WAIT_OPERATOR || health->wait == WIRE_WAIT_RESTORE)) {
        state_is_lost(health->wait == WIRE_WAIT_OPERATOR ? "most" : "too many", text);
        return;
    }
    switch (health->wait) {
    case WIRE_WAIT_FIRST_START:
    case WIRE_WAIT_BOOTSTRAP:
        explain_first_start(options, health->wait, on, health->on[0] != 0, text);
        break;
    case WIRE_WAIT_COPY:
        snprintf(text, HEALTH_TEXT_BYTES,
                 "its data directory was copied, restored or damaged, so it may lack entries that "
                 "this node has acknowledged. The node votes again when a leader has brought it up "
                 "to date, or when all nodes run. Waiting for %s",
                 on);
        break;
    case WIRE_WAIT_LEADER:
        snprintf(text, HEALTH_TEXT_BYTES,
                 "%s%s. The node votes again when a leader has brought it up to date. This happens "
                 "automatically when %s",
                 what_it_lacks(options, health->state), why,
                 options->bft.keys != NULL ? "more than two thirds of all nodes vote"
                                           : "most of the other nodes run");
        break;
    case WIRE_WAIT_OPERATOR:
        most_are_lost(why, text);
        break;
    case WIRE_WAIT_ENTRIES:
        entries_are_missing(health->on[0] != 0 ? on : NULL, text);
        break;
    case WIRE_WAIT_SETTINGS:
        snprintf(text, HEALTH_TEXT_BYTES,
                 "[raft] log_size is different on %s. Set the same on all nodes, then restart them",
                 on);
        break;
    case WIRE_WAIT_RESTORE:
        snprintf(text, HEALTH_TEXT_BYTES,
                 "too many nodes have lost their data for the Byzantine mode. See "
                 "docs/operating/byzantine.md");
        break;
    case WIRE_WAIT_MEMBERS:
        snprintf(
            text, HEALTH_TEXT_BYTES,
            "[cluster] nodes is different on %s. Set the same list on all nodes, then restart them",
            on);
        break;
    case WIRE_WAIT_CLUSTER_UID:
        snprintf(text, HEALTH_TEXT_BYTES,
                 "%s has the data of a different cluster, which has the same [cluster] id but was "
                 "started separately. Check [node] data_dir on both nodes. Neither node changes "
                 "the data of the other",
                 on);
        break;
    default:
        explain_membership(options->id, health->wait, on, text);
    }
}
