// For a build without the server's dependencies (-Dserver=disabled): these verbs only say so.
#include "cli.h"
#include "offline.h"
#include "qualify.h"
#include "tune.h"

static int refuse(struct cli *cli, struct args *args) {
    output_error("unsupported", "conclave %s is not available, because " WITHOUT_SERVER,
                 cli->verb->name);
    return EXIT_REFUSED;
}

#define MISSING(text)                                                                              \
    { .name = (text), .summary = "not in this build", .run = refuse }
const struct verb verb_upgrade_hold = MISSING("upgrade hold"), verb_capture = MISSING("capture");
const struct verb verb_qualify = MISSING("qualify");
const struct verb verb_dev = MISSING("dev"), verb_doctor = MISSING("doctor"),
                  verb_wal_inspect = MISSING("wal inspect"),
                  verb_cluster_inspect = MISSING("cluster inspect"),
                  verb_cluster_recover = MISSING("cluster recover"),
                  verb_cluster_new = MISSING("cluster new"),
                  verb_cluster_extend = MISSING("cluster extend"),
                  verb_cluster_gateway = MISSING("cluster gateway"),
                  verb_cluster_listener = MISSING("cluster listener"),
                  verb_cluster_rotate = MISSING("cluster rotate"),
                  verb_credentials_renew = MISSING("credentials renew"),
                  verb_credentials_new = MISSING("credentials new"),
                  verb_credentials_node = MISSING("credentials node"),
                  verb_credentials_secret = MISSING("credentials secret"),
                  verb_credentials_show = MISSING("credentials show"),
                  verb_snapshot_inspect = MISSING("snapshot inspect"),
                  verb_snapshot_restore = MISSING("snapshot restore"), verb_tune = MISSING("tune");
