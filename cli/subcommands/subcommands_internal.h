// What the files of cli/subcommands share only with each other.
#ifndef CONCLAVE_CLI_SUBCOMMANDS_INTERNAL_H
#define CONCLAVE_CLI_SUBCOMMANDS_INTERNAL_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conclave/admin.h"
#include "health.h"
#include "names.h"
#include "subcommands.h"

// ---------------------------------------------------------------- access.c
// What the subcommands for roles, identities and revocations share.

#define ACCESS_EXITS (1u << EXIT_UNSURE | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED)

// Copies the name of `what` ("a role"). False: an error was printed.
bool access_take_name(const char *what, const char *text, char *name, size_t most);
// Makes the change in each group, and returns the exit status. A group that lacks what is removed
// is no failure, unless all lack it.
typedef enum conclave_status access_change_fn(conclave_t *handle, void *change);
int access_in_all_groups(struct cli *cli, const char *what, void *change, access_change_fn *make);

// ---------------------------------------------------------------- addresses.c
// Chooses one address for a host name that has several. The library tries all addresses when it
// looks for the leader, but a question for one node, and the table of members, need a single one.

#define ADDRESSES_TIMEOUT_MS 1000u // default; a running node answers much faster

struct address_choice {
    const char *given;                 // HOST:PORT
    char address[ENDPOINT_TEXT_BYTES]; // "": the name does not resolve
    bool silent; // the name has several addresses, and none of them has answered
    bool late;   // the name server has not answered in time
};
// Returns the address, or else the given text, so that the library says what is wrong with it.
const char *address_chosen(const struct address_choice *choice);

// Chooses for each endpoint of cli->handle the address that answers first. Returns their number.
uint32_t addresses_of_endpoints(struct cli *cli,
                                struct address_choice choices[CONCLAVE_ENDPOINTS_MAX]);
// Chooses a node's address, preferring the members' address family. The node need not run yet.
struct address_choice address_for_member(struct cli *cli, const char *given,
                                         const struct conclave_members *members);

// ---------------------------------------------------------------- put.c
// The options of put and del that let a write happen only while a fencing token is current.

#define FENCE_KINDS 3

struct fences { // a fence is a condition that a token still holds a lock or leads
    struct option_list given[FENCE_KINDS]; // NAME=TOKEN, in the order of the options below
    char names[CONCLAVE_FENCES_MAX][CONCLAVE_NAME_MAX + 1];
    struct conclave_step steps[CONCLAVE_FENCES_MAX];
};

// For a subcommand whose options are in `type`, which has a field `fences`.
// clang-format off
#define FENCE_OPTIONS(type)                                                                        \
    {0, "if-lock", "NAME=TOKEN", OPTION_LIST, offsetof(type, fences.given[0]), 0, 0,               \
     "only while this token holds this lock. You can give up to 32 fences, and all must hold"},    \
    {0, "if-exclusive", "NAME=TOKEN", OPTION_LIST, offsetof(type, fences.given[1]), 0, 0,          \
     "the same, and it must hold the lock exclusively"},                                           \
    {0, "if-leader", "NAME=TOKEN", OPTION_LIST, offsetof(type, fences.given[2]), 0, 0,             \
     "only while this token leads this election"}
// clang-format on

// Adds the given fences to `options`, which then points into `fences`. False: an error was
// printed.
bool fences_read(struct fences *fences, struct conclave_write_options *options);

// ---------------------------------------------------------------- gateways.c
// The gateways of a cluster, from their registry.

// Adds the gateways that are registered in the handle's group. Blocks.
enum conclave_status gateways_read(conclave_t *handle, struct health_gateways *gateways);
// Prints a table, or the simple format. JSON comes from view_gateways().
void gateways_print(const struct health_gateways *gateways);

// ---------------------------------------------------------------- holder.c
// Describes the program that holds a lease: its host, process, user, name and note, and its
// identity.

// The note comes last, because it can contain spaces.
// clang-format off
#define IDENTITY_COLUMN {"identity", "IDENTITY", COLUMN_TEXT, false, true}
#define HOLDER_COLUMNS                                                                             \
    {"host", "HOST", COLUMN_TEXT, false},                                                          \
    {"pid", "PID", COLUMN_NUMBER, false},                                                          \
    {"user", "USER", COLUMN_TEXT, false},                                                          \
    {"program", "PROGRAM", COLUMN_TEXT, false},                                                    \
    IDENTITY_COLUMN,                                                                               \
    {"note", "NOTE", COLUMN_TEXT, false}
// clang-format on
enum { HOLDER_HOST, HOLDER_PID, HOLDER_USER, HOLDER_PROGRAM, HOLDER_IDENTITY, HOLDER_NOTE };

// `cells` are those of HOLDER_COLUMNS. What is not known stays absent.
void holder_fill(struct cell *cells, const struct conclave_holder *holder);
// Asks the cluster, and fills the cells. *held, if not NULL: how many locks, waits and keys the
// lease has.
enum conclave_status holder_ask(struct cli *cli, uint64_t lease, struct cell *cells,
                                uint64_t *held);
// For the records from `first` on: asks the current group who owns the lease in column `lease`, and
// fills column `identity`. The cells stay absent if the cluster does not tell. Returns CONCLAVE_OK,
// or CONCLAVE_TIMEOUT if it does not answer.
enum conclave_status holder_identify(struct cli *cli, struct records *records, size_t first,
                                     size_t lease, size_t identity);
// "backup.sh (process 4711 of root on db1, note: nightly)". The caller frees it.
char *holder_text(const struct cell *cells);

// ---------------------------------------------------------------- internal_kind.c
// Tells from an internal key what gateways use it for. docs/internals/gateway-design.md lists their
// formats.
//
// Every writer can imitate these keys. So a kind says only that a gateway may need the key.

enum internal_kind {
    INTERNAL_LEASE,       // maps a client's lease id to the cluster's lease
    INTERNAL_GATEWAY,     // a running gateway's entry in the registry
    INTERNAL_MARKER,      // outlives that entry, unless the gateway stops gracefully
    INTERNAL_SUBSCRIBERS, // of Redis
    INTERNAL_COMPACTION,  // the revision of the last compaction
    INTERNAL_CLOCK,       // the gateways' time of day
    INTERNAL_TRANSFER,    // for a state transfer between gateways
    INTERNAL_RESERVATION, // a gateway's position in the queue for writing a key
    INTERNAL_MESSAGE,     // of Redis
    INTERNAL_SESSION,     // of ZooKeeper or Consul
    INTERNAL_ZNODE,       // the record of a node of ZooKeeper, or a part of its ACL
    INTERNAL_CONSUL,      // the record of an entry of Consul, with its flags and its lock
    INTERNAL_DELAY,       // the lock-delay of an entry of Consul
    INTERNAL_IMPORT,      // the record of a complete import
    INTERNAL_OTHER,       // no gateway writes such a key
    INTERNAL_KINDS
};

// The function looks at the name, at the value, and at whether the key has a lease or a deadline.
enum internal_kind internal_kind_of(const struct conclave_entry *key);
const char *internal_kind_name(enum internal_kind kind);

// Is this a shared key whose scope, or the prefix of whose gateway, begins with these bytes?
bool internal_is_shared_for(const struct conclave_entry *key, const char *prefix, size_t length);

// ---------------------------------------------------------------- keys
// Functions for keys and decisions: put.c writes keys, get.c reads them, del.c deletes them, and
// decide.c uses the same functions for decisions.

// Prints why `name` was not read or written. Returns the exit status.
int key_failed(struct cli *cli, const char *name, enum conclave_status status);

// The same for a transaction. `result` may be NULL, and `what` begins the message.
int transaction_failed(struct cli *cli, const char *what, enum conclave_status status,
                       const struct conclave_result *result);

// Prints the result of put or del: their `finish` in struct change.
int key_changed(struct cli *cli, const struct change *change);

// decisions_list() prints all decisions that begin with the prefix. keys_delete() deletes such keys
// (or forgets decisions) one by one, and prints how many. Both return the exit status.
int decisions_list(struct cli *cli, const char *prefix);
int keys_delete(struct cli *cli, const char *prefix, size_t length, bool decisions);

// Warns if the open group has internal keys with this prefix that no gateway needs (internal.c).
// True: it has warned.
bool internal_tell_leftovers(struct cli *cli, const char *prefix, size_t length);

// ---------------------------------------------------------------- shared_secret.c
// Finds out whether the files of a removed node would still give access to the cluster.

// Prints a warning if a working member, other than the one that leaves, accepts the cluster's
// secret.
void shared_secret_warn(struct cli *cli, const struct conclave_members *members, uint16_t leaves);

// ---------------------------------------------------------------- top_screen.c
// Prints one screen of `conclave top`, with no system call apart from writing to `out`.

struct top_screen {
    FILE *out;
    unsigned width; // sentences are broken to fit; the rows of tables are not
    bool colours;
};

// `view` comes from view_cluster(), so its texts have no control characters.
void top_screen_print(const struct top_screen *screen, const json_t *view);

#endif
