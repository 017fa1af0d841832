// Removes the files that a failed restore has created in one directory, and no others.
#ifndef CONCLAVE_LEFTOVERS_H
#define CONCLAVE_LEFTOVERS_H

#include <dirent.h>

struct leftovers {
    struct dirent **before; // the names that the directory had
    int count;              // -1: they are not known, so nothing is removed
};

void leftovers_begin(struct leftovers *leftovers, const char *directory); // it need not exist
// The caller must hold the lock of the node's directory.
void leftovers_remove(const struct leftovers *leftovers, const char *directory);
void leftovers_end(struct leftovers *leftovers);

#endif
