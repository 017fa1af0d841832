// conclave: the command line of a Conclave cluster. It contains neither a node nor DPDK, and starts
// other programs for the subcommands that need them (base/program.h). list.c lists the subcommands.
#include "list.h"

int main(int argc, char **argv) {
    struct cli cli = {.subcommands = all_subcommands};
    return program_main(&cli, argc, argv);
}
