// Finds another program of Conclave.
#ifndef CONCLAVE_PROGRAM_PATH_H
#define CONCLAVE_PROGRAM_PATH_H

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

// Writes a path for execvp(). It looks beside the running program, and in `in_build`, which is
// relative to that. Otherwise the path is only the name, so the PATH decides.
static inline void program_path(const char *name, const char *in_build, char path[PATH_MAX]) {
    const char *const places[] = {".", in_build};
    char own[PATH_MAX - 128] = "";
    const char *directory =
        readlink("/proc/self/exe", own, sizeof own - 1) > 0 ? dirname(own) : NULL;
    for (size_t i = 0; directory != NULL && i < sizeof places / sizeof places[0]; i++) {
        snprintf(path, PATH_MAX, "%s/%s/%s", directory, places[i], name);
        if (access(path, F_OK) == 0) return;
    }
    snprintf(path, PATH_MAX, "%s", name);
}

#endif
