// The context of a running subcommand, and functions that read its arguments, open the cluster, and
// print errors.
#ifndef CONCLAVE_CLI_CONTEXT_H
#define CONCLAVE_CLI_CONTEXT_H

#include <stdint.h>

#include "args.h"
#include "conclave.h"
#include "exit_status.h"
#include "network.h"
#include "output.h"
#include "subcommand.h"
#include "values.h"

#define CLI_ENDPOINTS_DEFAULT "127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102"

// Handles that the shell keeps open, so that the next line can use the same session.
#define KEPT_HANDLES (2 * CONCLAVE_GROUPS_MAX)
struct kept_handles {
    uint32_t count;
    struct {
        conclave_t *handle;
        char *endpoints;
        uint32_t timeout_ms;
    } list[KEPT_HANDLES];
};
void cli_close_kept(struct kept_handles *kept);

// A handle knows only why its latest request has failed. So if several requests are open at a time,
// each failure must keep its own reason.
struct failure {
    enum conclave_status status; // CONCLAVE_OK: nothing has failed
    char reason[512];            // "": the status says it all
};
void failure_note(struct failure *failure, const struct conclave_result *result);

struct cli {
    const char *endpoints; // from -e or CONCLAVE_ENDPOINTS; NULL: the default
    uint64_t timeout_ms;   // 0: the subcommand's default
    const char *group;     // from --group; NULL: the subcommand chooses it
    bool help;             // --help was given
    struct network network;
    const struct subcommand_entry *subcommands; // all subcommands of the program
    const struct program *program;              // the running one. NULL: conclave
    const struct subcommand_work *work;         // what it adds to the subcommands. NULL: nothing
    const struct subcommand *subcommand;
    char **line;               // all words in their first order, and NULL. cli_read() reorders them
    bool is_shell_line;        // the shell has started this process for one line
    conclave_t *handle;        // opened by cli_open()
    struct kept_handles *kept; // NULL: each subcommand opens its own handle
    struct pipeline *pipeline; // NULL: each write waits for its answer (change.h)
    struct failure failure;    // cli_failed() prints this reason if the status matches
    bool one_group;            // the prefix can only occur in the group that is open
};

// The options of every subcommand. Their values are stored in struct cli and in output_manner.
extern const struct option_spec cli_options[], output_options[];

// Runs one command line. `words` are options and a subcommand with its arguments, without the
// program's name. Returns the exit status.
int cli_main(struct cli *cli, int count, char **words);

// Reads the rest of a subcommand's command line: options into `into`, which holds the defaults, and
// as many words as subcommand->words requires. Returns -1 to continue, or the exit status to end
// with. It does not return if another program takes over (program.h), so call it first.
int cli_read(struct cli *cli, struct args *args, void *into, struct words *words);

// Opens cli->handle. Returns EXIT_DONE, or prints an error and returns the exit status. If the
// cluster has several groups, cli_open() connects to the group that the user named, or else to the
// first one ...
enum exit_status cli_open(struct cli *cli);
// ... cli_open_for() to the group of this name ...
enum exit_status cli_open_for(struct cli *cli, const char *name);
// ... and cli_open_prefix() to the groups that names with this prefix can belong to, one after the
// other: cli_next_group() replaces cli->handle with a handle for the next group. False: there are
// no more groups.
enum exit_status cli_open_prefix(struct cli *cli, const char *prefix);
bool cli_next_group(struct cli *cli);
// As cli_open(), with the subcommand's own options. Endpoints, timeout and all options that are 0
// are filled in.
enum exit_status cli_open_with(struct cli *cli, struct conclave_options options);
bool cli_keeps_handle(const struct cli *cli); // does the shell keep cli->handle open?
// Do the credentials of the open cli->handle have a list of voters? No node is asked.
bool cli_is_byzantine(const struct cli *cli);
// Closes cli->handle, unless the shell keeps it.
void cli_close(struct cli *cli);
const char *cli_endpoints(const struct cli *cli);
// Sets *group to the value of --group, if there is one. False: an error was printed.
bool cli_take_group(const struct cli *cli, uint32_t *group);
uint32_t cli_timeout_ms(const struct cli *cli, uint32_t otherwise);
// Prints that `what` ("Lock 'demo'") failed, why, and what to do. Returns the exit status.
enum exit_status cli_failed(const struct cli *cli, const char *what, enum conclave_status status);
enum exit_status cli_failed_with(const struct cli *cli, const conclave_t *handle, const char *what,
                                 enum conclave_status status);
// The same for a request with checked arguments, which is bad only if the cluster is too old.
enum exit_status cli_admin_failed(const struct cli *cli, const char *what,
                                  enum conclave_status status);
// Prints that the cluster does not answer, and that the subcommand continues to wait for it.
void cli_tell_waiting(const struct cli *cli);
// Returns advice for an error about silence, for example that the default endpoints were used, or
// "".
const char *cli_endpoints_hint(const struct cli *cli);
// Prints the records (rows) in the requested format, and frees them and `object`. With JSON, the
// records become the member `key` of `object`. Without an object, one record is printed as an
// object, and several as a list.
void cli_print(struct records *records, json_t *object, const char *key);
// For streams: prints each record on its own line, without delay.
void cli_print_lines(struct records *records);

// ---------------------------------------------------------------- one operation
// Waits for the result of one operation. `read` is called from the operation's callback,
// while all pointers in the result are still valid. So keys, claims and values need not be copied.

struct answer {
    conclave_done_fn read; // called only with CONCLAVE_OK; may be NULL
    void *context;
    bool told;                     // the result has arrived
    struct conclave_result result; // a copy, whose pointers are not valid
};

void answer_told(void *answer, const struct conclave_result *result); // a conclave_done_fn
// Waits for the operation. `started` is what its _start function returned. Returns the status.
enum conclave_status answer_wait(struct cli *cli, struct answer *answer,
                                 enum conclave_status started);

#endif
