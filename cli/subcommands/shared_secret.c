// Warns if a removed node's copy of the cluster's secret still gives access.

#include "fanout.h"

#define COUNTERS_AT_ONCE 64u

static bool accepts_secret(conclave_t *handle) {
    struct conclave_counter counters[COUNTERS_AT_ONCE];
    uint32_t listed = 1;
    for (uint64_t skip = 0, all = 1; listed > 0 && skip < all; skip += listed) {
        if (conclave_node_counters(handle, 0, skip, counters, COUNTERS_AT_ONCE, &listed, &all) !=
            CONCLAVE_OK)
            return false;
        for (uint32_t i = 0; i < listed; i++) {
            if (strcmp(counters[i].name, "security.pre_shared") == 0) return counters[i].value != 0;
        }
    }
    return false;
}

static bool member_accepts_secret(struct cli *cli, const struct conclave_member *member) {
    struct conclave_options options = {.endpoints = member->address,
                                       .timeout_ms = FANOUT_TIMEOUT_MS,
                                       .operations = 1,
                                       .leases = 1,
                                       .locks = 1};
    conclave_t *handle = NULL;
    bool accepts =
        network_open(&cli->network, &options, &handle) == EXIT_DONE && accepts_secret(handle);
    conclave_close(handle);
    return accepts;
}

void shared_secret_warn(struct cli *cli, const struct conclave_members *members, uint16_t leaves) {
    if (!network_has_credentials(&cli->network)) return;
    for (const struct conclave_member *member = members->list;
         member < members->list + members->count; member++) {
        if (member->id == leaves || member->state == CONCLAVE_MEMBER_SILENT ||
            member->address[0] == 0 || !member_accepts_secret(cli, member))
            continue;
        output_error("warning",
                     "The files of node %u are still a key to the cluster, because node %u accepts "
                     "the cluster's secret. Set pre_shared = off on all nodes, or rotate the "
                     "secret: see docs/operating/rotating.md.",
                     leaves, member->id);
        return;
    }
}
