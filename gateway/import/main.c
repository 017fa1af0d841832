// conclave-import: does the work of `conclave import`, and takes the same command line.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "import.h"
#include "standard_files.h"

int main(int argc, char **argv) {
    static const struct verb_entry verbs[] = {{NULL, &verb_import_etcd}, {NULL, NULL}};
    standard_files_reserve();
    (void)signal(SIGPIPE, SIG_IGN); // for TLS
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        puts("conclave-import: moves the data of etcd into a Conclave cluster.\n\n"
             "The program conclave starts this one, with its own arguments.\n");
        help_verb(&verb_import_etcd);
        return output_flush() ? EXIT_DONE : EXIT_SYSTEM;
    }
    const char *endpoints = getenv("CONCLAVE_ENDPOINTS");
    struct cli cli = {.verbs = verbs, .endpoints = endpoints && *endpoints ? endpoints : NULL};
    return cli_main(&cli, argc - 1, argv + 1);
}
