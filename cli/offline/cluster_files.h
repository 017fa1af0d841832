// Reads and writes the directory that `conclave cluster new` makes.
#ifndef CONCLAVE_CLI_CLUSTER_FILES_H
#define CONCLAVE_CLI_CLUSTER_FILES_H

#include <limits.h>

#include "authority.h"
#include "cli.h"
#include "config.h"
#include "key_subcommands.h"

#define ADMINISTRATOR "admin" // the first administrator's name, and directory

// The files in the subdirectory "authority".
#define AUTHORITY_FILE "authority.pem"
#define LISTENERS_FILE "listeners.pem"
#define SECRET_FILE    "cluster.secret"

// Formats a path, which is valid until the end of the caller's block.
#define PATH(...) files_format((char[PATH_MAX]){0}, __VA_ARGS__)
__attribute__((format(printf, 2, 3))) const char *files_format(char path[PATH_MAX],
                                                               const char *format, ...);
bool files_exist(const char *path);

// These return false with a reason in `error`, which files_failed() prints.
bool files_make_directory(const char *path, const char *option, char error[256]);
bool files_write_text(const char *path, const char *text, char error[256]);
// Adds what a directory of an older release lacks: the authority of listeners, and the public
// certificates of both authorities.
bool files_complete(const char *root, char error[256]);
int files_failed(const char *error); // returns the exit status

// Removes a directory with the files in it. Only for a directory that this program has made.
void files_remove_directory(const char *path);
// Prints the names of files that were made. The list ends with NULL. Returns the exit status.
int files_print(const char *const *paths);

// These return false after they have printed an error.
bool files_take_root(const char *directory, char root[PATH_MAX]); // makes the path absolute
bool files_check_authority(const char *directory);                // has `cluster new` made it?
// Reads the model for new files: the configuration of the node with the highest id, which is
// usually the newest.
bool files_read_model(const char *directory, struct config *model);
bool files_have_model(const char *directory); // is there such a file? Prints nothing

// The caller frees these lists.
char *files_nodes_of(const struct config *config); // as in [cluster] nodes
char *files_endpoints_of(const char *nodes);       // the same without the ids

#endif
