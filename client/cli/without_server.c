// For a build without the server's dependencies (-Dserver=disabled): what needs them only says so.
#include <stdio.h>

#include "cli.h"

#define ADVICE "this conclave was built without the server. Build it with -Dserver=enabled."

static int refuse(struct cli *cli, struct args *args) {
    output_error("unsupported", "conclave %s is not available, because " ADVICE, cli->verb->name);
    return EXIT_REFUSED;
}

#define MISSING(text)                                                                              \
    { .name = (text), .summary = "not in this build", .run = refuse }
const struct verb verb_dev = MISSING("dev"), verb_doctor = MISSING("doctor"),
                  verb_wal_inspect = MISSING("wal inspect"),
                  verb_cluster_inspect = MISSING("cluster inspect"),
                  verb_cluster_recover = MISSING("cluster recover"),
                  verb_cluster_new = MISSING("cluster new"),
                  verb_credentials_new = MISSING("credentials new"),
                  verb_credentials_node = MISSING("credentials node"),
                  verb_credentials_secret = MISSING("credentials secret"),
                  verb_snapshot_save = MISSING("snapshot save"),
                  verb_snapshot_inspect = MISSING("snapshot inspect"),
                  verb_snapshot_restore = MISSING("snapshot restore");

enum conclave_status network_open_dpdk(struct network *network,
                                       const struct conclave_options *options, conclave_t **handle,
                                       char *error) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "--eal is not available, because " ADVICE);
    return CONCLAVE_BAD_REQUEST;
}

void network_end(struct network *network) {}
