// conclave-tools: the command line together with the server's code and DPDK. `conclave` becomes
// this program for the subcommands below, and for any subcommand with --eal.
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

#include "data_subcommands.h"
#include "host_subcommands.h"
#include "key_subcommands.h"
#include "list.h"
#include "offline.h"
#include "qualify.h"
#include "tune.h"

static const struct subcommand_work work[] = {
    {&subcommand_capture, .run = capture_main},
    {&subcommand_cluster_extend, .run = cluster_extend_main},
    {&subcommand_cluster_gateway, .run = cluster_gateway_main},
    {&subcommand_cluster_inspect, .run_words = cluster_inspect_main},
    {&subcommand_cluster_listener, .run = cluster_listener_main},
    {&subcommand_cluster_new, .run = cluster_new_main},
    {&subcommand_cluster_recover, .run = cluster_recover_main},
    {&subcommand_cluster_rotate, .run = cluster_rotate_main},
    {&subcommand_credentials_new, .run = credentials_new_main},
    {&subcommand_credentials_node, .run = credentials_node_main},
    {&subcommand_credentials_renew, .run = credentials_renew_main},
    {&subcommand_credentials_secret, .run_words = credentials_secret_main},
    {&subcommand_dev, .run = dev_main},
    {&subcommand_doctor, .run_words = doctor_main},
    {&subcommand_qualify, .run = qualify_main},
    {&subcommand_snapshot_inspect, .run_words = snapshot_inspect_main},
    {&subcommand_snapshot_restore, .run = snapshot_restore_main},
    {&subcommand_tune, .run = tune_main},
    {&subcommand_upgrade_hold, .run_words = upgrade_hold_main},
    {&subcommand_wal_inspect, .run = wal_inspect_main},
    {},
};

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        puts("conclave-tools: the part of the command line that needs the server's code or DPDK.\n"
             "\n"
             "The program conclave starts this one, with its own arguments. See conclave --help.");
        return output_flush() ? EXIT_DONE : EXIT_SYSTEM;
    }
    (void)prctl(PR_SET_NAME, "conclave"); // so that ps and pgrep show what the user has started
    struct cli cli = {.subcommands = all_subcommands,
                      .program = &program_tools,
                      .work = work,
                      .network.driver = &network_dpdk};
    return program_main(&cli, argc, argv);
}
