// Describes a subcommand of `conclave`. --help, completion, the shell and the dispatcher all use
// this description.
//
// Each subcommand is a constant next to its code, and list.c lists them all. To run, a subcommand
// reads its arguments, opens the cluster, does its work, prints the result in the requested format,
// and returns its exit status.
#ifndef CONCLAVE_CLI_SUBCOMMAND_H
#define CONCLAVE_CLI_SUBCOMMAND_H

#include <stdint.h>

#include "args.h"
#include "program.h"

struct cli;

// What a subcommand's arguments are, for completion.
enum name_of { NAMES_NOTHING, NAMES_SUBCOMMANDS, NAMES_KEYS, NAMES_DIRECTORIES, NAMES_FILES };

struct subcommand {
    const char *name; // "lock", or two words: "lease grant"
    // The arguments: "NAME VALUE", "NAME...", "[NAME]" if optional, and "-- CMD" if a command can
    // follow. Parsed by cli_read(), and shown by --help.
    const char *words;
    const char *summary;               // the subcommand's line in `conclave --help`
    const struct option_spec *options; // NULL: no options of its own
    const char *help;                  // further explanation; --help wraps its lines
    const char *example;               // "$ conclave ...\n" and what it prints
    uint32_t exits;                    // 1 << EXIT_...: the exit statuses that its help lists
    enum name_of names;                // what its arguments complete to
    const struct program *program;     // does the work, if it is installed. NULL: no other one
    // One of these is set, unless only `program` has the code. `run` calls cli_read() itself.
    // `run_words` is for a subcommand without options of its own: its command line has already been
    // read and checked.
    int (*run)(struct cli *cli, struct args *args);
    int (*run_words)(struct cli *cli, const struct words *words);
};

struct subcommand_work { // in the subcommand's `program`: the code that its description lacks
    const struct subcommand *subcommand; // NULL ends the list
    int (*run)(struct cli *cli, struct args *args);
    int (*run_words)(struct cli *cli, const struct words *words);
};

struct subcommand_entry {
    const char *heading; // heading before this subcommand in `conclave --help`, or NULL
    const struct subcommand *subcommand; // NULL ends the list
};

// Finds the subcommand at args->at, which has one word or two, and moves args->at behind it. NULL:
// an error was printed.
const struct subcommand *subcommand_find(const struct subcommand_entry *subcommands,
                                         struct args *args);
// Runs the subcommand. args->at must be behind its name. Returns the exit status.
int subcommand_run(const struct subcommand *subcommand, struct cli *cli, struct args *args);

// Describes the n-th argument in subcommand->words, without "..." and brackets. False: there is
// none.
struct subcommand_word {
    const char *name; // not terminated with a zero
    int length;
    bool optional, many;
};
bool subcommand_word(const struct subcommand *subcommand, int n, struct subcommand_word *word);
bool subcommand_takes_command(const struct subcommand *subcommand);

extern const struct subcommand subcommand_help, subcommand_complete;

// ---------------------------------------------------------------- help.c
// Prints the help texts from the tables of the subcommands.

void help_overview(const struct subcommand_entry *subcommands);
void help_subcommand(const struct subcommand *subcommand);
// Prints all subcommands that begin with this word, such as "lease". False: there are none.
bool help_group(const struct subcommand_entry *subcommands, const char *first);

// ---------------------------------------------------------------- complete.c
// Lists what the user can type next, for `conclave shell` and for bash. Bash calls `conclave
// complete` (scripts/completion.bash), so its completion always fits the installed program.

typedef void (*complete_fn)(void *context, const char *candidate);
// Calls `found` for each possible last word. `words` are the words after "conclave". The last one
// is being typed, and may be empty.
void complete(struct cli *cli, char **words, int count, complete_fn found, void *context);

#endif
