// conclave-import: does the work of `conclave import`, and takes the same command line.
// Continue with etcd/from_etcd.c or zookeeper/from_zookeeper.c, which list the steps of an import.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etcd/from_etcd.h"
#include "zookeeper/from_zookeeper.h"

static const char *usage_problem(const struct cli *cli, const struct import_options *options) {
    if (options->endpoints == NULL || options->endpoints[0] == 0)
        return options->system == IMPORT_ZOOKEEPER
                   ? "Name the servers of ZooKeeper. Example: conclave import zookeeper "
                     "10.0.0.5:2181."
                   : "Name the etcd, or set ETCDCTL_ENDPOINTS. Example: conclave import etcd "
                     "https://10.0.0.5:2379.";
    if (options->compare && (options->dry_run || options->overwrite || options->delete_others))
        return "--compare changes nothing: leave out --dry-run, --overwrite and --delete.";
    if (cli->network.options.eal != NULL) return "An import uses a socket: leave out --eal.";
    return NULL;
}

static bool is_empty(const char *option) { // as from a variable that is not set
    return option != NULL && option[0] == 0;
}

static int run_import(struct cli *cli, struct args *args) {
    bool is_etcd = cli->subcommand == &subcommand_import_etcd;
    struct import_arguments given = {{is_etcd ? IMPORT_ETCD : IMPORT_ZOOKEEPER}};
    struct import_options *options = &given.options;
    struct words words;
    int ends = cli_read(cli, args, &given, &words);
    if (ends >= 0) return ends;
    options->endpoints = words.count > 0 ? words.word[0]
                         : is_etcd       ? getenv("ETCDCTL_ENDPOINTS")
                                         : NULL;
    if (options->delete_others && (is_empty(given.prefix) || is_empty(given.mirror_prefix)))
        return usage_error("A prefix is empty, so --delete could remove any key of the cluster. "
                           "Nothing was changed. If you mean that, leave the empty option out.");
    if (!key_name_read(given.prefix
                           ?: is_etcd ? ""
                                      : "zookeeper/",
                       true, &options->prefix) ||
        !key_name_read(given.mirror_prefix ?: "", true, &options->mirror_prefix))
        return EXIT_USAGE;
    const char *problem = usage_problem(cli, options);
    if (problem != NULL) return usage_error("%s", problem);
    return (is_etcd ? from_etcd_run : from_zookeeper_run)(cli, options);
}

int main(int argc, char **argv) {
    static const struct subcommand_entry subcommands[] = {
        {NULL, &subcommand_import_etcd}, {NULL, &subcommand_import_zookeeper}, {NULL, NULL}};
    static const struct subcommand_work work[] = {
        {&subcommand_import_etcd, run_import}, {&subcommand_import_zookeeper, run_import}, {}};
    (void)signal(SIGPIPE, SIG_IGN); // for TLS
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        puts("conclave-import: moves the data of etcd or ZooKeeper into a Conclave cluster.\n\n"
             "The program conclave starts this one, with its own arguments.\n");
        help_subcommand(&subcommand_import_etcd);
        putchar('\n');
        help_subcommand(&subcommand_import_zookeeper);
        return output_flush() ? EXIT_DONE : EXIT_SYSTEM;
    }
    struct cli cli = {.subcommands = subcommands, .program = &program_import, .work = work};
    return program_main(&cli, argc, argv);
}
