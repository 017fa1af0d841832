// Describes a verb of `conclave`. --help, completion, the shell and the dispatcher all use this
// description.
//
// Each verb is a constant next to its code, and main.c lists them all. To run, a verb reads its
// arguments, opens the cluster, does its work, prints the result in the requested format, and
// returns its exit status.
#ifndef CONCLAVE_CLI_VERB_H
#define CONCLAVE_CLI_VERB_H

#include <stdbool.h>
#include <stdint.h>

#include "args.h"

struct cli;

enum name_of {
    NAMES_NOTHING,
    NAMES_VERBS,
    NAMES_KEYS,
    NAMES_DIRECTORIES,
    NAMES_FILES
}; // what its arguments are, for completion

struct verb {
    const char *name; // "lock", or two words: "lease grant"
    // The arguments: "NAME VALUE", "NAME...", "[NAME]" if optional, and "-- CMD" if a command can
    // follow. Parsed by cli_read(), and shown by --help.
    const char *words;
    const char *summary;               // its line in `conclave --help`
    const struct option_spec *options; // NULL: no options of its own
    const char *help;    // more than summary and options say; printed with line breaks added
    const char *example; // "$ conclave ...\n" and what it prints
    uint32_t exits;      // 1 << EXIT_...: the exit statuses that its help lists
    enum name_of names;
    int (*run)(struct cli *cli, struct args *args);
};

struct verb_entry {
    const char *heading;     // heading before this verb in `conclave --help`, or NULL
    const struct verb *verb; // NULL ends the list
};

// Finds the verb at args->at, which has one word or two, and moves args->at behind it. NULL: an
// error was printed.
const struct verb *verb_find(const struct verb_entry *verbs, struct args *args);
// Runs the verb. args->at must be behind its name. Returns the exit status.
int verb_run(const struct verb *verb, struct cli *cli, struct args *args);

// Describes the n-th argument in verb->words, without "..." and brackets. False: there is none.
struct verb_word {
    const char *name; // not terminated with a zero
    int length;
    bool optional, many;
};
bool verb_word(const struct verb *verb, int n, struct verb_word *word);
bool verb_takes_command(const struct verb *verb);

extern const struct verb verb_lock, verb_locks, verb_release, verb_elections, verb_holders,
    verb_queue, verb_check_token, verb_force_release, verb_elect, verb_leader, verb_observe,
    verb_proclaim, verb_resign, verb_put, verb_get, verb_del, verb_cas, verb_add, verb_raise,
    verb_txn, verb_decide, verb_decided, verb_forget, verb_watch, verb_lease_list, verb_lease_grant,
    verb_lease_keepalive, verb_lease_revoke, verb_lease_ttl, verb_status, verb_cluster_inspect,
    verb_cluster_recover, verb_counters, verb_trace, verb_dev, verb_member_list, verb_member_add,
    verb_member_remove, verb_member_replace, verb_member_move, verb_member_promote,
    verb_member_lead, verb_snapshot_save, verb_snapshot_inspect, verb_snapshot_restore, verb_doctor,
    verb_wal_inspect, verb_cluster_new, verb_credentials_new, verb_credentials_node,
    verb_credentials_secret, verb_role_set, verb_role_list, verb_role_remove, verb_identity_set,
    verb_identity_list, verb_identity_remove, verb_identity_revoke, verb_shell, verb_help,
    verb_complete;

#endif
