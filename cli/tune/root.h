// The files of a host. Every path is the host's own, such as /sys/class/net, and is looked up below
// `root`: a directory without symbolic links in its name, or "" for this host.
#ifndef CONCLAVE_TUNE_ROOT_H
#define CONCLAVE_TUNE_ROOT_H

#include "facts.h"

const char *root_path(const char *root, const char *path); // for system calls
// The content of a file, without white space at its end.
struct fact root_read(const char *root, const char *path);
// The rest of each string in a binary file that begins with `prefix`. If `at` is NULL, the file
// cannot be read, and errno says why.
struct texts root_strings(const char *root, const char *path, const char *prefix);
// The last part of the target of a symbolic link.
struct fact root_link(const char *root, const char *path);
// The path without symbolic links.
struct fact root_resolve(const char *root, const char *path);
bool root_has(const char *root, const char *path);
// The names in a directory that match a pattern of the shell. Numbers in them are in order.
struct texts root_list(const char *root, const char *directory, const char *pattern);
// Writes a line to a file that exists. Returns 0 or an errno.
int root_write(const char *root, const char *path, const char *value);
// The directory above. NULL: there is none.
const char *root_parent(const char *path);

#endif
