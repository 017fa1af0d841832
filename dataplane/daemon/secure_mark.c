// Reads and writes the file by which a data directory remembers its security. See secure_mark.h.
#include "secure_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "handshaker.h"

static bool has_file(const char *directory, const char *name) {
    char path[PATH_MAX];
    struct stat ignored;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return lstat(path, &ignored) == 0;
}

enum secure_mark secure_mark_read(const char *directory) {
    if (has_file(directory, SECURE_MARK_FILE)) return SECURE_MARK_SET;
    return has_file(directory, KEYRING_FILE) ? SECURE_MARK_TRACE : SECURE_MARK_NONE;
}

// O_EXCL follows no link, because root may run this in a directory of the service's user.
static bool create_mark(int directory) {
    int file = openat(directory, SECURE_MARK_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return file >= 0 ? close(file) == 0 : errno == EEXIST;
}

static bool delete_mark(int directory) {
    return unlinkat(directory, SECURE_MARK_FILE, 0) == 0 || errno == ENOENT;
}

static int change_durably(const char *path, bool (*change)(int directory)) {
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) return errno;
    int failure = change(directory) && fsync(directory) == 0 ? 0 : errno;
    close(directory);
    return failure;
}

int secure_mark_set(const char *directory) {
    return change_durably(directory, create_mark);
}

int secure_mark_remove(const char *directory) {
    return change_durably(directory, delete_mark);
}
