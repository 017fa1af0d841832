// conclave dev: its defaults. The cluster itself is in cli/dev.
#include "dev.h"
#include "offline.h"

int dev_main(struct cli *cli, struct args *args) {
    struct dev_options dev = {
        .groups = 1,
        .base_port = 7100,
        .status_port = DEV_ANY_PORT,
        .gateway_ports = {[REGISTRY_ETCD] = DEV_ANY_PORT, [REGISTRY_REDIS] = DEV_ANY_PORT},
        .redis_instances = 1,
        .idle = DEV_SLEEP,
        .data = ""};
    struct words words;
    int ends = cli_read(cli, args, &dev, &words);
    if (ends >= 0) return ends;
    if (dev.nodes == 0) dev.nodes = dev.protocol == DEV_BFT ? 4 : 3;
    if (dev.protocol != DEV_BFT || (dev.nodes >= 4 && dev.groups == 1)) return dev_run(&dev);
    return usage_error("--protocol bft needs at least 4 nodes, and has only one group.");
}
